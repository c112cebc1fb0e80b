//! Which restarts may have lost an effect: those that excuse it, and those that a user should hear of.

use crate::file::{File, Observer, Process};
use crate::setup::Setup;
use simulator::NodeId;
use squall_hosting::workload::effects;
use squall_run::verdict::Failure;

/// Returns whether no restart of a process excuses a missing effect. The files of a dependency lose nothing.
pub(crate) fn is_lossless(file: &File, process: &Process) -> bool {
    process.is_dependency && !file.effects.is_empty()
}

/// Lists the nodes that have only such processes.
pub(crate) fn list_lossless_nodes(file: &File) -> Vec<NodeId> {
    let nodes = file.processes.iter().flat_map(|process| &process.nodes).copied();
    nodes
        .filter(|node| {
            file.list_processes(*node)
                .all(|(_, process)| is_lossless(file, process))
        })
        .collect()
}

/// Tells of a restart of the process that the observer of a missing effect asks. A mock forgets its records there.
pub(crate) fn add_hint(setup: &Setup, failure: &mut Failure) {
    let name = failure.rule().split('/').next();
    let mut observers = setup.file.effects.iter().zip(&setup.file.observers);
    let observer = observers.find(|(effect, _)| effects::is_missing(failure) && name == Some(&effect.name));
    let Some((_, observer)) = observer else { return };
    let mut asked = setup
        .file
        .processes
        .iter()
        .filter(|process| is_asked(observer, process));
    if let Some(Process { name, .. }) = asked.find(|process| was_restarted(setup, process)) {
        let hint = format!(
            "Its observer asks {name}, which was restarted in this run. If that is a mock that keeps its records in \
             memory, give it `fixture = true`."
        );
        failure.details = format!("{}\n{hint}", failure.details.trim_end()).trim().to_owned();
    }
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

fn was_restarted(setup: &Setup, process: &Process) -> bool {
    let restarts = setup.restarts.borrow();
    restarts.iter().any(|(_, restarted)| restarted.name == process.name)
}
