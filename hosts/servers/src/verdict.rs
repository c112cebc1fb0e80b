//! The end of a run: whether a pass rests on anything, whose fault a failure is, and what the nodes know of it.

use crate::driven::{describe_slow, describe_unserved};
use crate::endings::TEST;
use crate::servers::Servers;
use crate::settings::has_first_boot_faults;
use crate::setup::Setup;
use crate::{boot, loops, lost_effects, races};
use simulator::internal::supervisor::Restart;
use simulator::{Duration, NodeId};
use squall_base::plain;
use squall_base::signatures::covers;
use squall_engine::internal::account::NOT_EXERCISED;
use squall_fs::Volume;
use squall_hosting::add_lines;
use squall_hosting::endings::KEEPS_RUNNING;
use squall_hosting::incidents::Excuse;
use squall_hosting::workload::{Durability, effects};
use squall_linux::JobId;
use squall_run::verdict::{Failure, FailureKind, LINE_PROTOCOL, RECOVERS};

/// How many of each process's last lines the failure of a stalled cluster shows.
const LAST_LINES: usize = 3;

const NOT_DURABLE: &str = "A process was restarted in this run. If it keeps its data only in memory, and may lose \
                           them, the test must allow for that.";

/// Returns why a run in which nothing has failed is no pass.
pub(crate) fn find_doubt(setup: &Setup, are_servers_ready: bool) -> Option<Failure> {
    // A server that never gets ready, or whose exits are known or unchecked, fails nothing by itself.
    if let Some(of_boot) = find_failed_boot(setup) {
        return Some(of_boot);
    }
    let record = setup.record();
    // Another property is about to fail the run.
    if !record.broken.is_empty() {
        return None;
    }
    if let Some(lost) = record.dependencies.find_lost() {
        return Some(lost.clone());
    }
    if !record.was_ready && !are_servers_ready && !record.has_process_failed {
        let message = "after faults in their first start, the servers have never all been ready".to_owned();
        return Some(Failure::new(
            FailureKind::Inconclusive,
            NOT_EXERCISED,
            "not-ready",
            message,
        ));
    }
    if let Some(unknown) = record.watches.find_doubt(setup.file) {
        return Some(unknown);
    }
    // A known failure may have kept the tests from starting. The sweep is inconclusive if it always does.
    if record.doubt.is_some() || record.has_served || record.has_checked || !record.known_outages.is_empty() {
        return record.doubt.clone();
    }
    let message = "the servers got ready and kept running, but nothing was checked. Add a [client], or a [[test]] of \
                   the phase \"faults\" or \"end\"";
    Some(Failure::new(
        FailureKind::Inconclusive,
        NOT_EXERCISED,
        "nothing",
        message.to_owned(),
    ))
}

/// Replaces a failure that is no new bug of the servers. Returns whether the nodes have nothing to add to it.
pub(crate) fn reconsider(setup: &Setup, failure: &mut Failure) -> bool {
    if failure.property == LINE_PROTOCOL {
        failure.kind = FailureKind::Inconclusive;
        failure.details = "That is a mistake of the [client], and says nothing about the servers.".to_owned();
        return true;
    }
    if let Some(of_boot) = find_failed_boot(setup) {
        *failure = Failure {
            event: failure.event,
            time: failure.time,
            ..of_boot
        };
    } else if let Some(of_dependency) = blame_dependency(setup, failure) {
        *failure = of_dependency;
        return true;
    } else if failure.property == RECOVERS
        && let Some(other) = find_cause_of_stall(setup, failure)
    {
        *failure = other;
    } else if effects::is_missing(failure)
        // Nobody calls a worker, but its effects are missed all the same.
        && let Some(known) = find_known_outage(setup, "a missing effect", |_| true)
    {
        *failure = known;
    }
    if failure.signature.ends_with("/unobserved")
        && let Some(mistake) = setup.record().doubts.find_mistake("effect")
    {
        *failure = mistake;
        return true;
    }
    // Each node that is up asks.
    if std::mem::replace(&mut setup.record().has_hints, true) {
        return failure.is_failed_boot();
    }
    if !setup.record().has_undefined_behaviour {
        races::add_hint(failure, setup.file, &setup.scenario);
    }
    lost_effects::add_hint(setup, failure);
    if effects::is_missing(failure) || failure.property == TEST || failure.kind == FailureKind::Liveness {
        setup.record().unknown_names.add_hint(failure);
    }
    // An application keeps its data in its dependency, which loses nothing.
    let has_dependency = setup.file.processes.iter().any(|process| process.is_dependency);
    let durability = Durability::of(&setup.scenario);
    let is_unclaimed = |(restart, _): &(Restart, _)| !durability.survives(restart.shutdown);
    let may_have_forgotten = setup.restarts.borrow().iter().any(is_unclaimed) && !has_dependency;
    if failure.property == TEST && may_have_forgotten {
        failure.details = format!("{}\n{NOT_DURABLE}", failure.details).trim().to_owned();
    }
    failure.is_failed_boot()
}

/// Returns the failed boot of a cluster that has started under faults, if it would not get ready without them either.
fn find_failed_boot(setup: &Setup) -> Option<Failure> {
    let mut record = setup.record();
    let is_in_doubt = !record.was_ready || record.has_process_failed;
    // Each node that is up asks, and one boot is enough.
    if !has_first_boot_faults(&setup.scenario) || !is_in_doubt || std::mem::replace(&mut record.was_tried, true) {
        return None;
    }
    boot::try_without_faults(setup)
}

/// Returns what ends the run in place of a stall of the whole cluster, if a dependency is missing.
fn blame_dependency(setup: &Setup, failure: &Failure) -> Option<Failure> {
    // The failures of one test or process were judged when they happened.
    if failure.kind != FailureKind::Liveness || [TEST, KEEPS_RUNNING].contains(&failure.property.as_str()) {
        return None;
    }
    Some(Failure {
        event: failure.event,
        time: failure.time,
        ..setup.record().dependencies.take_blame()?.clone()
    })
}

/// Returns the known failure that keeps down a process which `is_needed`, and counts it as the excuse of `check`.
fn find_known_outage(setup: &Setup, check: &'static str, is_needed: impl Fn(JobId) -> bool) -> Option<Failure> {
    let outages = setup.record().known_outages.clone();
    let (_, known) = outages.into_iter().find(|((_, job), _)| is_needed(*job))?;
    setup.record().incidents.excuse(check, Excuse::KnownOutage);
    Some(known)
}

/// Returns what ends the run in place of a missed recovery, if that is no new bug of the servers.
fn find_cause_of_stall(setup: &Setup, stall: &Failure) -> Option<Failure> {
    let scenario = &setup.scenario;
    if let Some(known) = find_known_outage(setup, "the recovery", |job| setup.record().contacts.may_be_missed(job)) {
        return Some(known);
    }
    let record = setup.record();
    // If a fault in the first boot has kept the servers from ever getting ready, no client was at fault.
    if setup.file.client.is_none() || !record.was_ready {
        return None;
    }
    if let Some(mistake) = record.doubts.find_mistake("client") {
        return Some(mistake);
    }
    // A result that a fault has held up says nothing, so the servers must have been slow to the end.
    let midway = u64::midpoint(scenario.time.chaos_ns, stall.time.unwrap_or(0));
    match record.late_result {
        Some((at, took)) if at >= midway || !record.has_served => {
            Some(describe_slow(Duration(took), Duration(scenario.workload.timeout_ns)))
        }
        _ => (!record.has_served).then(|| describe_unserved(&record.client_error)),
    }
}

/// Adds what a node knows to a failure, if that is on the node or of the whole cluster.
pub(crate) fn add_evidence(node: NodeId, servers: Option<&Servers>, volume: &Volume, failure: &mut Failure) {
    let is_stalled = failure.kind == FailureKind::Liveness && failure.property != KEEPS_RUNNING
        || failure.signature == "not-exercised/client";
    let is_own = failure.node == Some(node.0.into());
    if is_own || is_stalled {
        let torn: Vec<String> = volume.list_torn().iter().map(|path| plain::line(path).into()).collect();
        add_lines(
            &mut failure.details,
            &format!("A write was torn, or left only zeros, in these files of {node}"),
            &torn,
        );
    }
    let Some(servers) = servers else { return };
    if is_stalled || failure.property == TEST {
        add_unready(node, servers, &mut failure.details);
        let heading = format!("These threads of {node} have been in a loop without a system call for over a second");
        let looping = loops::list_lasting(&servers.machine.kernel);
        add_lines(&mut failure.details, &heading, &looping);
    }
    if is_stalled {
        add_last_lines(node, servers, &mut failure.details);
    }
    if is_stalled || is_own && covers("keeps-running/stops", &failure.signature) {
        let kernel = &servers.machine.kernel;
        let gaps = if is_stalled {
            let tails = servers.list_output_tails().map(|(_, tail)| tail);
            kernel.describe_gaps_of_hang(&Vec::from_iter(tails).join("\n"))
        } else {
            kernel.describe_gaps()
        };
        add_lines(&mut failure.details, &format!("What may have troubled {node}"), &gaps);
    }
}

fn add_unready(node: NodeId, servers: &Servers, details: &mut String) {
    // A process that waits for its `after` has never been started.
    if let Some(slot) = servers.find_unready().filter(|slot| !slot.is_waiting()) {
        let name = &slot.process.name;
        let how = match slot.find_upgrade(&servers.machine) {
            _ if slot.is_stopped() => "has been stopped by a fault",
            Some(_) => "has not got ready since it was started with the command of its `upgrade`",
            None => "has not got ready since it was last started",
        };
        *details = format!("{details}\n{name} on {node} {how}.").trim().to_owned();
    }
}

fn add_last_lines(node: NodeId, servers: &Servers, details: &mut String) {
    for (name, tail) in servers.list_output_tails() {
        let lines: Vec<String> = tail.lines().map(|line| plain::line(line).into()).collect();
        let last = &lines[lines.len().saturating_sub(LAST_LINES)..];
        add_lines(details, &format!("{name} on {node} last printed"), last);
    }
}
