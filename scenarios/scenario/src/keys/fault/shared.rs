//! The keys that several kinds of fault have.

use crate::keys::key::Key;
use crate::keys::pass::{Keys, Pass};
use crate::spec::group::{NodeGroup, is_group, parse_group};
use crate::spec::limits::MAX_NODES;
use crate::spec::range::DurationRange;
use crate::spec::sections::Cluster;
use crate::spec::target::{Side, Target};
use crate::syntax::error::{Problem, ReadError, Result, SourceMark, shown};
use crate::syntax::nearest::nearest;
use crate::syntax::units::{HOUR, MICROSECOND};
use crate::syntax::words::{list_words, meaning_of};

const SIDES: [(&str, Side); 3] = [("both", Side::Both), ("in", Side::In), ("out", Side::Out)];

const TARGETS: [(&str, Target); 4] = [
    ("leader", Target::Leader),
    ("backup", Target::Backup),
    ("any", Target::Any),
    ("observed", Target::Observed),
];

/// The usual default of `max_down`.
pub(super) const HALF_OF_THE_NODES: &str = "half of the nodes, at least 1";

pub(super) fn declare_for(keys: &mut Keys<'_>, lasts: &mut DurationRange) -> Result<()> {
    keys.key("for", "how long the fault lasts (required without `until`)")
        .lasts(lasts)
}

pub(super) fn declare_max_down(keys: &mut Keys<'_>, max_down: &mut Option<u32>, default: &str) -> Result<()> {
    keys.key(
        "max_down",
        "skips a crash that would leave more nodes down than this; the largest limit of any fault applies",
    )
    .default_in_words(default)
    .optional_count(max_down, 1, 1..=MAX_NODES)
}

/// Declares the `target` of a fault of links, which is one node.
pub(super) fn declare_target(keys: &mut Keys<'_>, target: &mut Target, cluster: &Cluster) -> Result<()> {
    let mut group = NodeGroup::default();
    keys.key(
        "target",
        "the node to hit: leader (any node if none leads), backup, any, observed (where `when` was \
         reached) or a name such as n2",
    )
    .target(target, &mut group, cluster)?;
    if group.is_empty() {
        return Ok(());
    }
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
pub(super) fn declare_targets(
    keys: &mut Keys<'_>,
    target: &mut Target,
    group: &mut NodeGroup,
    cluster: &Cluster,
) -> Result<()> {
    keys.key(
        "target",
        "the node to hit: leader (any node if none leads), backup, any, observed (where `when` was \
         reached), a name such as n2, or several at once, such as \"n0 n1\"",
    )
    .target(target, group, cluster)
}

pub(super) fn declare_side(keys: &mut Keys<'_>, side: &mut Side, default: Side) -> Result<()> {
    keys.key("side", "which of the node's messages are affected")
        .word(side, default, &SIDES)
}

pub(super) fn declare_clients(keys: &mut Keys<'_>, clients: &mut bool) -> Result<()> {
    keys.key("clients", "whether the node's links to clients are affected too")
        .flag(clients, false)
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
    pub(super) fn target(self, field: &mut Target, group: &mut NodeGroup, cluster: &Cluster) -> Result<()> {
        let path = self.path();
        let pass = self.pass();
        let key = self.default_in_words("any");
        let current = if group.is_empty() {
            field.to_string()
        } else {
            group.to_string()
        };
        match key.text(Some(&current), "\"leader\", or \"n0 n1\" for a group")? {
            Some((text, mark)) => (*field, *group) = parse_nodes(mark, &path, text, cluster)?,
            None if pass == Pass::Read => *field = Target::Any,
            None => {}
        }
        Ok(())
    }
}

pub(super) fn is_role(word: &str) -> bool {
    meaning_of(&TARGETS, word).is_some()
}

/// Reads a role, a node or a group. The target of a group is its last node.
pub(super) fn parse_nodes(mark: SourceMark, path: &str, text: &str, cluster: &Cluster) -> Result<(Target, NodeGroup)> {
    if !is_group(text) {
        return Ok((
            parse_target(mark, path.to_owned(), text, cluster)?,
            NodeGroup::default(),
        ));
    }
    let group = parse_group(mark, path, text, cluster)?;
    Ok((group.last().map_or(Target::Any, Target::Node), group))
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
