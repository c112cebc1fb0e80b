//! Which restarts may have lost a write or an effect: those that excuse it, and those that a user should hear of.
//!
//! The files of a dependency lose nothing, so its restart excuses no loss in any workload.

use crate::binding::read_workload;
use crate::file::{File, Observer, Process};
use crate::setup::Setup;
use simulator::NodeId;
use simulator::internal::supervisor::Shutdown;
use squall_hosting::workload::{Durability, effects};
use squall_run::verdict::{Failure, FailureKind, LINEARIZABLE};

/// Lists the nodes that have only dependencies.
pub(crate) fn list_lossless_nodes(file: &File) -> Vec<NodeId> {
    let nodes = file.processes.iter().flat_map(|process| &process.nodes).copied();
    nodes
        .filter(|node| file.list_processes(*node).all(|(_, process)| process.is_dependency))
        .collect()
}

/// Tells of the restart of a process that may have kept in memory what is now missing.
pub(crate) fn add_hint(setup: &Setup, failure: &mut Failure) {
    if let Some(hint) = describe_observed(setup, failure).or_else(|| describe_dependency(setup, failure)) {
        failure.details = format!("{}\n{hint}", failure.details.trim_end()).trim().to_owned();
    }
}

/// Tells why a restart that `system.durable` does not cover has not excused a wrong history.
fn describe_dependency(setup: &Setup, failure: &Failure) -> Option<String> {
    let service = read_workload(setup.file, &setup.scenario).ok()?.service;
    if failure.kind != FailureKind::Safety || ![LINEARIZABLE, service.name()].contains(&failure.property.as_str()) {
        return None;
    }
    let claim = Durability::of(&setup.scenario);
    let mut dependencies = setup.file.processes.iter().filter(|process| process.is_dependency);
    let process = dependencies.find(|it| find_harshest_end(setup, it).is_some_and(|end| !claim.survives(end)))?;
    Some(format!(
        "The dependency {} was restarted in this run, which excuses no loss. If it keeps its data in memory, have it \
         write files, or give it `fixture = true`.",
        process.name
    ))
}

/// Tells of a restart of the process that the observer of a missing effect asks. A mock forgets its records there.
fn describe_observed(setup: &Setup, failure: &Failure) -> Option<String> {
    let name = failure.rule().split('/').next();
    let mut observers = setup.file.effects.iter().zip(&setup.file.observers);
    let observer = observers.find(|(effect, _)| effects::is_missing(failure) && name == Some(&effect.name));
    let (_, observer) = observer?;
    let mut asked = setup
        .file
        .processes
        .iter()
        .filter(|process| is_asked(observer, process));
    let Process { name, .. } = asked.find(|process| find_harshest_end(setup, process).is_some())?;
    Some(format!(
        "Its observer asks {name}, which was restarted in this run. If that is a mock that keeps its records in \
         memory, give it `fixture = true`."
    ))
}

/// Returns whether the URL or the command of an observer has a host name of a process.
fn is_asked(observer: &Observer, process: &Process) -> bool {
    let text = match observer {
        Observer::Request(request) => request.url.clone(),
        Observer::Command(observer) => Vec::from_iter(observer.command.list_texts()).join(" "),
    };
    let mut words = text.split(|it: char| !it.is_ascii_alphanumeric() && !"-_.".contains(it));
    words.any(|word| {
        word == process.name
            || process.hosts.iter().any(|host| host == word)
            || process.nodes.iter().any(|node| node.to_string() == word)
    })
}

/// Returns the harshest way in which a process has ended so far. A crash of its node counts as a power cut.
fn find_harshest_end(setup: &Setup, process: &Process) -> Option<Shutdown> {
    if process
        .nodes
        .iter()
        .any(|node| setup.record().crashed_nodes.contains(node))
    {
        return Some(Shutdown::PowerCut);
    }
    let restarts = setup.restarts.borrow();
    let own = restarts.iter().filter(|(_, restarted)| restarted.name == process.name);
    own.map(|(restart, _)| restart.shutdown).max()
}
