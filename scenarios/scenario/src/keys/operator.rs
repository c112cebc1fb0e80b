//! The keys of `[operator]`, which issues random commands, and of an `[[operator]]` with one scripted command.
//!
//! Commands must begin before `end_ns`, which is usually the end of the fault phase.

use crate::keys::blank::BLANK_OPERATOR;
use crate::keys::key::Key;
use crate::keys::pass::{Described, Keys, Pass, list_names};
use crate::keys::time::{in_time, soon};
use crate::keys::weights::{NameCache, Weight};
use crate::spec::limits::MAX_NODES;
use crate::spec::named::{node_names, parse_node};
use crate::spec::range::millis;
use crate::spec::sections::{Cluster, Operator, Order, OrderMix, ScriptedOrder};
use crate::syntax::error::{ReadError, Result};
use crate::syntax::quantity::duration;
use crate::syntax::section::Section;
use crate::syntax::units::{HOUR, MILLISECOND, MINUTE, SECOND};
use std::mem::discriminant;

/// A key that says what a scripted command does.
struct Action {
    name: &'static str,
    about: &'static str,
    /// The command, with placeholders for its nodes.
    blank: Order,
}

static ACTIONS: [Action; 6] = [
    Action {
        name: "add",
        about: "adds this node, such as \"n3\", as a voter",
        blank: Order::Add(0),
    },
    Action {
        name: "add_learner",
        about: "adds this node as a learner, or demotes it if it is a voter",
        blank: Order::AddLearner(0),
    },
    Action {
        name: "remove",
        about: "removes this node from the cluster",
        blank: Order::Remove(0),
    },
    Action {
        name: "members",
        about: "replaces the membership with these voters",
        blank: Order::Members {
            voters: Vec::new(),
            learners: Vec::new(),
        },
    },
    Action {
        name: "transfer",
        about: "transfers leadership to this node",
        blank: Order::Transfer(0),
    },
    Action {
        name: "campaign",
        about: "makes this node start an election",
        blank: Order::Campaign(0),
    },
];

/// Declares the keys of the operator that issues random commands.
pub(crate) fn declare_operator(keys: &mut Keys<'_>, operator: &mut Operator) -> Result<()> {
    keys.key(
        "every",
        "the interval before each random command; without an [operator] section there are none",
    )
    .durations(&mut operator.every, millis(1_000, 3_000), MILLISECOND..=HOUR)?;
    declare_mix(keys, &mut operator.mix)?;
    keys.key("min_voters", "the fewest voters that a random command may ask for")
        .count(&mut operator.min_voters, 1, 1..=MAX_NODES)?;
    keys.key(
        "timeout",
        "how long the operator waits before it treats an outcome as unknown",
    )
    .duration(&mut operator.timeout_ns, 2 * SECOND, MILLISECOND..=10 * MINUTE)
}

fn declare_mix(keys: &mut Keys<'_>, mix: &mut OrderMix) -> Result<()> {
    static NAMES: NameCache = NameCache::new();
    let mut weights = [
        Weight {
            name: "change",
            about: "the weight of changes to a random set of voters and learners",
            field: &mut mix.change,
            usual: 3,
        },
        Weight {
            name: "replace",
            about: "the weight of changes that replace as many voters as possible",
            field: &mut mix.replace,
            usual: 1,
        },
        Weight {
            name: "transfer",
            about: "the weight of leadership transfers to a random voter",
            field: &mut mix.transfer,
            usual: 2,
        },
        Weight {
            name: "campaign",
            about: "the weight of making a random node start an election",
            field: &mut mix.campaign,
            usual: 1,
        },
        Weight {
            name: "single",
            about: "the weight of single-step changes, which add or remove one voter",
            field: &mut mix.single,
            usual: 0,
        },
    ];
    let example = "mix = { change = 3, replace = 1, transfer = 2, campaign = 1 }";
    keys.mix(&mut weights, &NAMES, example)?;
    if let Some(node) = keys.section.get("mix")
        && mix.total() == 0
    {
        let remedy = "give at least one kind of command a weight, such as { transfer = 1 }, or leave [operator] out";
        return Err(ReadError::unfit(
            node.mark,
            format!("`{}` leaves nothing to do", keys.section.path("mix")),
            remedy,
        ));
    }
    Ok(())
}

pub(crate) fn describe_operator() -> Vec<Described> {
    let mut operator = BLANK_OPERATOR;
    Keys::describe("operator.", &mut |keys| declare_operator(keys, &mut operator))
}

pub(crate) fn read_operator(section: Section<'_>, cluster: &Cluster, end_ns: u64) -> Result<Operator> {
    static NAMES: NameCache = NameCache::new();
    section.only(NAMES.get_or_init(|| list_names(describe_operator())))?;
    let mut operator = BLANK_OPERATOR;
    declare_operator(&mut Keys::reader(section), &mut operator)?;
    if operator.every.min_ns >= end_ns {
        let every = duration(operator.every.min_ns);
        let chaos = duration(end_ns);
        return Err(ReadError::unfit(
            section.mark_of(&["every"]),
            format!(
                "`{}` starts at {every} and no command is issued: `time.chaos` is {chaos}",
                section.path("every")
            ),
            in_time(
                "start the commands",
                &section.path("every"),
                operator.every.min_ns,
                &soon(end_ns),
            ),
        ));
    }
    let nodes = cluster.nodes.smallest();
    let spares = cluster.spares.smallest();
    if operator.min_voters > nodes + spares {
        return Err(ReadError::unfit(
            section.mark_of(&["min_voters"]),
            format!(
                "`{}` is {}, but `cluster.nodes` may be {nodes} and `cluster.spares` {spares}",
                section.path("min_voters"),
                operator.min_voters
            ),
            format!(
                "write at most {}, or raise the smallest values of `nodes` and `spares`",
                nodes + spares
            ),
        ));
    }
    Ok(operator)
}

/// Declares the keys of a scripted command.
pub(crate) fn declare_command(
    keys: &mut Keys<'_>,
    command: &mut ScriptedOrder,
    cluster: &Cluster,
    end_ns: u64,
) -> Result<()> {
    keys.key(
        "at",
        "when the command of this [[operator]] section is first tried (required)",
    )
    .without_default()
    .required("at = \"2s\", when the command is issued")?
    .duration(&mut command.at_ns, 0, 0..=HOUR)?;
    if let Some(section) = keys.reading() {
        check_start(&section, command.at_ns, end_ns)?;
        command.order = find_action(&section)?.blank.clone();
    }
    declare_action(keys, &mut command.order, cluster)?;
    keys.key("timeout", "how long to wait for a response before trying another node")
        .duration(&mut command.timeout_ns, 2 * SECOND, MILLISECOND..=10 * MINUTE)
}

fn declare_action(keys: &mut Keys<'_>, order: &mut Order, cluster: &Cluster) -> Result<()> {
    let section = keys.section;
    let action = ACTIONS
        .iter()
        .find(|action| discriminant(&action.blank) == discriminant(order));
    let action = action.expect("every command has its key");
    let key = keys.key(action.name, action.about);
    match order {
        Order::Members { voters, learners } => {
            key.nodes(voters, cluster)?;
            keys.key("learners", "the learners that go with `members`")
                .nodes(learners, cluster)?;
            if keys.pass == Pass::Read {
                check_members(&section, voters, learners)?;
            }
        }
        Order::Add(node)
        | Order::AddLearner(node)
        | Order::Remove(node)
        | Order::Transfer(node)
        | Order::Campaign(node) => {
            if let Some((name, mark)) = key.text(Some(&format!("n{node}")), "\"n1\"")? {
                *node = parse_node(mark, &section.path(action.name), name, cluster)? as u16;
            }
            if keys.is_given("learners") {
                return Err(ReadError::unfit(
                    section.mark_of(&["learners"]),
                    format!("`{}` belongs to `members`", section.path("learners")),
                    "write `members` with the voters, or `add_learner`",
                ));
            }
        }
    }
    Ok(())
}

impl Key<'_, '_> {
    /// A list of nodes.
    fn nodes(self, field: &mut Vec<u16>, cluster: &Cluster) -> Result<()> {
        let path = self.path();
        let given = self.texts(Some(&node_names(field)), "[\"n0\", \"n1\"]")?;
        for (name, mark) in given.unwrap_or_default() {
            field.push(parse_node(mark, &path, name, cluster)? as u16);
        }
        Ok(())
    }
}

/// Describes a scripted command once with each action, so the keys that all of them have are repeated.
pub(crate) fn describe_commands(prefix: &str, cluster: &Cluster) -> Vec<Described> {
    Keys::describe(prefix, &mut |keys| {
        for action in &ACTIONS {
            declare_command(keys, &mut blank_command(action), cluster, u64::MAX)?;
        }
        Ok(())
    })
}

/// Returns whether an `[[operator]]` holds a scripted command.
pub(crate) fn is_scripted(section: &Section<'_>) -> bool {
    section.get("at").is_some() || ACTIONS.iter().any(|action| section.get(action.name).is_some())
}

pub(crate) fn read_command(section: Section<'_>, cluster: &Cluster, end_ns: u64) -> Result<ScriptedOrder> {
    static NAMES: NameCache = NameCache::new();
    section.only(NAMES.get_or_init(|| list_names(describe_commands("", cluster))))?;
    let mut command = blank_command(&ACTIONS[0]);
    declare_command(&mut Keys::reader(section), &mut command, cluster, end_ns)?;
    Ok(command)
}

fn blank_command(action: &Action) -> ScriptedOrder {
    ScriptedOrder {
        at_ns: 0,
        timeout_ns: 0,
        order: action.blank.clone(),
    }
}

/// Returns the one action that a scripted command must have.
fn find_action(section: &Section<'_>) -> Result<&'static Action> {
    let mut all = Vec::new();
    let mut given = Vec::new();
    let mut found = None;
    for action in &ACTIONS {
        all.push(action.name);
        if section.get(action.name).is_some() {
            given.push(action.name);
            found = Some(action);
        }
    }
    let what = match found {
        Some(action) if given.len() == 1 => return Ok(action),
        Some(_) => format!("one command is allowed at a time, not {}", given.join(" and ")),
        None => format!("`{}` has no command", section.path("at")),
    };
    let remedy = format!("write one of {} in each [[operator]]", all.join(", "));
    Err(ReadError::unfit(section.mark_of(&given), what, remedy))
}

fn check_start(section: &Section<'_>, at_ns: u64, end_ns: u64) -> Result<()> {
    if at_ns >= end_ns {
        let at = duration(at_ns);
        let chaos = duration(end_ns);
        return Err(ReadError::unfit(
            section.mark_of(&["at"]),
            format!(
                "`{}` is {at}, but commands end with `time.chaos`, at {chaos}",
                section.path("at")
            ),
            in_time("issue the command", &section.path("at"), at_ns, &duration(end_ns / 2)),
        ));
    }
    Ok(())
}

fn check_members(section: &Section<'_>, voters: &[u16], learners: &[u16]) -> Result<()> {
    if voters.is_empty() {
        return Err(ReadError::unfit(
            section.mark_of(&["members"]),
            format!("`{}` names no nodes", section.path("members")),
            "name at least one node that votes",
        ));
    }
    if let Some(both) = learners.iter().find(|learner| voters.contains(learner)) {
        return Err(ReadError::unfit(
            section.mark_of(&["learners"]),
            format!("n{both} is both a voter and a learner"),
            "name it in `members` or in `learners`",
        ));
    }
    Ok(())
}
