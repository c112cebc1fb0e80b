//! The keys `target` and `for`, which most kinds of fault have.

use crate::keys::key::Key;
use crate::keys::pass::Keys;
use crate::spec::group::{is_group, parse_group};
use crate::spec::range::DurationRange;
use crate::spec::sections::Cluster;
use crate::spec::target::Target;
use crate::syntax::error::{Problem, ReadError, Result, SourceMark, shown};
use crate::syntax::nearest::nearest;
use crate::syntax::units::{HOUR, MICROSECOND};
use crate::syntax::words::{list_words, meaning_of};

const TARGETS: [(&str, Target); 4] = [
    ("leader", Target::Leader),
    ("backup", Target::Backup),
    ("any", Target::Any),
    ("observed", Target::Observed),
];

/// Declares the `target` of a fault of links, which is one node.
pub(super) fn declare_target(keys: &mut Keys<'_>, target: &mut Target, cluster: &Cluster) -> Result<()> {
    keys.key(
        "target",
        "the node to hit: leader (any node if none leads), backup, any, observed (where `when` was \
         reached) or a name such as n2",
    )
    .target(target, cluster)?;
    let (Some(_), Target::Group(group)) = (keys.reading(), *target) else {
        return Ok(());
    };
    Err(ReadError::unfit(
        keys.section.mark_of(&["target"]),
        format!(
            "`{}` names several nodes, and this kind of fault hits the links of one",
            keys.section.path("target")
        ),
        format!(
            "name one node; for the links of a group, write kind = \"partition\" with split = \"{group}\", or \
             kind = \"impair\" with between = \"{group}\""
        ),
    ))
}

/// Declares the `target` of a fault of a process, a disk or a clock, which may be a group of nodes.
pub(super) fn declare_targets(keys: &mut Keys<'_>, target: &mut Target, cluster: &Cluster) -> Result<()> {
    keys.key(
        "target",
        "the node to hit: leader (any node if none leads), backup, any, observed (where `when` was \
         reached), a name such as n2, or several at once, such as \"n0 n1\"",
    )
    .target(target, cluster)
}

/// Declares the `target` of a fault that destroys data.
pub(super) fn declare_victims(keys: &mut Keys<'_>, victims: &mut Target, cluster: &Cluster) -> Result<()> {
    keys.key(
        "target",
        "the nodes to hit, such as n2 or \"n0 n1\", which then count towards `budget.damage`; or any within it",
    )
    .target(victims, cluster)?;
    if keys.reading().is_none() || matches!(victims, Target::Any | Target::Node(_) | Target::Group(_)) {
        return Ok(());
    }
    let path = keys.section.path("target");
    Err(ReadError::unfit(
        keys.section.mark_of(&["target"]),
        format!("`{path}` is \"{victims}\", but the nodes that may lose data are fixed before the run"),
        "write \"any\" or a name such as \"n0\"; an [[operator]] with `transfer` can make that node the leader",
    ))
}

impl Key<'_, '_> {
    /// How long a fault lasts. The key is required, unless `until` ends the fault.
    pub(super) fn lasts(mut self, field: &mut DurationRange) -> Result<()> {
        if !self.keys.is_given("until") {
            self = self.required("for = \"500ms..2s\", how long it lasts")?;
        }
        // No fault phase lasts longer than this.
        let to_the_end = DurationRange {
            min_ns: HOUR,
            max_ns: HOUR,
        };
        self.without_default().durations(field, to_the_end, MICROSECOND..=HOUR)
    }

    /// A node, by its role or by its name, or a group of nodes.
    fn target(self, field: &mut Target, cluster: &Cluster) -> Result<()> {
        let path = self.path();
        let key = self.default_in_words("any");
        if let Some((text, mark)) = key.text(Some(&field.to_string()), "\"leader\", or \"n0 n1\" for a group")? {
            *field = parse_nodes(mark, &path, text, cluster)?;
        }
        Ok(())
    }
}

pub(super) fn is_role(word: &str) -> bool {
    meaning_of(&TARGETS, word).is_some()
}

/// Reads a role, a node or a group.
pub(super) fn parse_nodes(mark: SourceMark, path: &str, text: &str, cluster: &Cluster) -> Result<Target> {
    if is_group(text) {
        parse_group(mark, path, text, cluster).map(Target::Group)
    } else {
        parse_target(mark, path.to_owned(), text, cluster)
    }
}

fn parse_target(mark: SourceMark, path: String, word: &str, cluster: &Cluster) -> Result<Target> {
    if let Some(role) = meaning_of(&TARGETS, word) {
        return Ok(role);
    }
    let digits = word
        .strip_prefix('n')
        .filter(|digits| digits.bytes().all(|b| b.is_ascii_digit()));
    let Some(number) = digits.filter(|digits| *digits == "0" || !digits.starts_with(['0', '+']) && !digits.is_empty())
    else {
        let known = list_words(&TARGETS);
        let problem = Problem::UnknownWord {
            path,
            word: shown(word),
            nearest: nearest(word, &known).map(str::to_owned),
            known: ["leader", "backup", "any", "observed", "n0, n1, ... for one node"]
                .map(str::to_owned)
                .to_vec(),
        };
        return Err(ReadError::new(mark, problem));
    };
    let nodes = cluster.nodes.smallest();
    let spares = cluster.spares.smallest();
    let fewest = nodes + spares;
    number
        .parse()
        .ok()
        .filter(|number| *number < fewest)
        .map(Target::Node)
        .ok_or_else(|| {
            let word = shown(word);
            let more = match spares {
                0 => String::new(),
                _ => format!(", `cluster.spares` {spares},"),
            };
            let what =
                format!("`{path}` is \"{word}\", but `cluster.nodes` may be {nodes}{more} and numbers start at 0");
            ReadError::unfit(mark, what, format!("write one of \"n0\" to \"n{}\"", fewest - 1))
        })
}
