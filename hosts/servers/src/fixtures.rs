//! Refuses a scripted fault that names a fixture. A fault that draws its target passes a fixture by on its own.

use crate::file::{File, Process};
use simulator::internal::call::CallEffect;
use simulator::{Domain, NodeId};
use squall_base::plain;
use squall_scenario::mixing::list_added;
use squall_scenario::scenario::{FaultKind, Rolled, Scenario, Target};

/// A scenario that `is_builtin` calls a lone server `n0`, and does not mean the fixture beside that server.
pub(crate) fn check(file: &File, scenario: &Scenario, is_builtin: bool) -> Result<(), String> {
    for (index, fault) in scenario.faults.iter().enumerate() {
        if list_added(scenario).any(|(added, _)| added == index) {
            continue;
        }
        let by_node = find_by_node(file, &fault.kind).filter(|_| !is_builtin || file.nodes > 1);
        let Some(fixture) = find_by_name(file, &fault.kind).or(by_node) else {
            continue;
        };
        let place = file.processes.iter().take_while(|it| !std::ptr::eq(*it, fixture));
        let what = format!(
            "`fault.{index}` ({}) of `{}` would hit the fixture {}, of which only the links and the calls fail",
            fault.kind.name(),
            plain::line(&scenario.name),
            fixture.name
        );
        let remedy = "aim it at another process or node, cut the fixture off with kind = \"isolate\", or write \
                      `dependency = true` here instead";
        return Err(file.locate(&format!("process.{}.fixture", place.count()), what, remedy));
    }
    Ok(())
}

fn find_by_name<'a>(file: &'a File, kind: &FaultKind) -> Option<&'a Process> {
    use CallEffect as E;
    let name = match *kind {
        FaultKind::Stop { target, .. } => target.process,
        FaultKind::RollingRestart {
            rolled: Rolled::Process(name),
            ..
        }
        | FaultKind::Upgrade {
            rolled: Rolled::Process(name),
            ..
        } => Some(name),
        FaultKind::Call { from, to, effect, .. } => match effect? {
            E::KillCallee | E::KillCalleeAfterReply => to,
            effect if harms_caller(effect) => from,
            _ => None,
        },
        _ => None,
    }?;
    // Processes on different nodes may share a name, and the fault is then for those that it can hit.
    let mut named = file.processes.iter().filter(|process| process.name == name);
    named.clone().next().filter(|_| named.all(|process| process.is_fixture))
}

/// Returns whether an effect strikes the process that makes a call, or its files, and not the link that the call takes.
pub(crate) fn harms_caller(effect: CallEffect) -> bool {
    use CallEffect as E;
    matches!(
        effect,
        E::Kill
            | E::KillAfterReply
            | E::PowerCut
            | E::Hold
            | E::Delay
            | E::IoError
            | E::NoSpace
            | E::ShortWrite
            | E::TooManyFiles
    )
}

fn find_by_node<'a>(file: &'a File, kind: &FaultKind) -> Option<&'a Process> {
    let spares_fixture = match (kind, kind.describe().domain) {
        (_, Domain::Network) => return None,
        (FaultKind::DiskStall { .. }, _) => false,
        (FaultKind::Crash { .. } | FaultKind::Stop { .. } | FaultKind::HoldThread { .. }, _) | (_, Domain::Disk) => {
            true
        }
        _ => false,
    };
    let nodes: Vec<NodeId> = match kind.target().or_else(|| kind.victims())? {
        Target::Node(node) => vec![NodeId(node as u16)],
        Target::Group(nodes) | Target::Process { nodes, .. } => nodes.nodes().collect(),
        _ => return None,
    };
    nodes.into_iter().find_map(|node| {
        let has_other_victim = spares_fixture && !file.has_only_fixtures(node);
        file.find_fixture(node).filter(|_| !has_other_victim)
    })
}
