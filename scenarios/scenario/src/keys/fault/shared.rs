//! The keys `target` and `for`, which most kinds of fault have.

use crate::keys::key::Key;
use crate::keys::pass::Keys;
use crate::spec::group::{NodeGroup, is_group, parse_group};
use crate::spec::range::DurationRange;
use crate::spec::scenario::Scenario;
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
pub(super) fn declare_target(keys: &mut Keys<'_>, target: &mut Target, scenario: &Scenario) -> Result<()> {
    keys.key(
        "target",
        "the node to hit: leader (any node if none leads), backup, any, observed (where `when` was \
         reached), a name such as n2, or a process, for one of its nodes",
    )
    .target(target, scenario)?;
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
pub(super) fn declare_targets(keys: &mut Keys<'_>, target: &mut Target, scenario: &Scenario) -> Result<()> {
    keys.key(
        "target",
        "the node to hit: leader (any node if none leads), backup, any, observed (where `when` was \
         reached), a name such as n2, a process, for one of its nodes, or several at once, such as \"n0 n1\"",
    )
    .target(target, scenario)
}

/// Declares the `target` of a fault that destroys data.
pub(super) fn declare_victims(keys: &mut Keys<'_>, victims: &mut Target, scenario: &Scenario) -> Result<()> {
    keys.key(
        "target",
        "the nodes to hit, such as n2, \"n0 n1\" or a process, which then count towards `budget.damage`; or any within it",
    )
    .target(victims, scenario)?;
    if keys.reading().is_none() || !matches!(victims, Target::Leader | Target::Backup | Target::Observed) {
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
    fn target(self, field: &mut Target, scenario: &Scenario) -> Result<()> {
        let path = self.path();
        let key = self.default_in_words("any");
        if let Some((text, mark)) = key.text(Some(&field.to_string()), "\"leader\", or \"n0 n1\" for a group")? {
            *field = parse_nodes(mark, &path, text, scenario)?;
        }
        Ok(())
    }
}

pub(super) fn is_role(word: &str) -> bool {
    meaning_of(&TARGETS, word).is_some()
}

/// Reads a role, a node or a group.
pub(super) fn parse_nodes(mark: SourceMark, path: &str, text: &str, scenario: &Scenario) -> Result<Target> {
    if is_group(text) {
        let group = parse_group(mark, path, text, scenario.roster())?;
        // Several processes may all run on one node.
        Ok(match group.last() {
            Some(only) if group.len() == 1 => Target::Node(only),
            _ => Target::Group(group),
        })
    } else {
        parse_target(mark, path.to_owned(), text, scenario)
    }
}

fn parse_target(mark: SourceMark, path: String, word: &str, scenario: &Scenario) -> Result<Target> {
    if let Some(role) = meaning_of(&TARGETS, word) {
        return Ok(role);
    }
    if let Some((name, nodes)) = scenario.roster().find(word) {
        return Ok(Target::Process {
            name,
            nodes: NodeGroup(nodes),
        });
    }
    let digits = word
        .strip_prefix('n')
        .filter(|digits| digits.bytes().all(|b| b.is_ascii_digit()));
    let Some(number) = digits.filter(|digits| *digits == "0" || !digits.starts_with(['0', '+']) && !digits.is_empty())
    else {
        let mut known = [scenario.roster().list_names(), list_words(&TARGETS)].concat();
        let nearest = nearest(word, &known).map(str::to_owned);
        known.push("n0, n1, ... for one node");
        let problem = Problem::UnknownWord {
            path,
            word: shown(word),
            nearest,
            known: known.into_iter().map(str::to_owned).collect(),
        };
        return Err(ReadError::new(mark, problem));
    };
    let nodes = scenario.cluster.nodes.smallest();
    let spares = scenario.cluster.spares.smallest();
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
