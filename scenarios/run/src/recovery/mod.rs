//! The second phase of a run. After the faults end, the cluster must elect a leader, serve every client and converge.
//! This module tracks that and diagnoses failures.
//!
//! Within `time.settle` the cluster must elect a leader, catch up all members, serve each client a new operation and
//! read every key again. Each of these `milestones` has its own bound in election timeouts. With `[recovery] lasting`,
//! some nodes never return (`losses`), and the rest, still a quorum, must recover alone.
//!
//! Bounds must be achievable. `Pace` estimates how long elections and operations may take, given the scenario's
//! latencies, sync times and timeouts. A bound below the low estimate is rejected at load, and no deadline precedes the
//! high estimate. Nor does one precede the end of a delay that outlasts the faults (`World::backlog_until`). A deadline
//! is extended by the round trips that the member furthest behind needs, and while the `remaining` work shrinks. A
//! livelock is not progress: a stalled run fails, and the failure names what is missing.

mod losses;
mod milestones;
mod remaining;
mod unanswered;

pub use crate::system::quorums::keeps_majority;
pub(crate) use losses::LossChooser;
pub use losses::losses;
pub use milestones::{Milestone, Reached, RecoveryProgress};

use crate::system::{Cluster, Inspector, Obstacle, Runnable, Survivors};
use crate::verdict::{Failure, FailureKind};
use crate::workloads::WorldOf;
use crate::workloads::client::Client;
use simulator::{Duration, NodeId, Time};
use squall_base::counts::{counted, grouped};
use squall_scenario::parameters::Parameters;
use squall_scenario::scenario::{DurationRange, Scenario};
use std::collections::BTreeSet;

pub use crate::verdict::RECOVERS;

/// A node that stopped itself restarts within this time.
pub(crate) const BACK_WITHIN: Duration = Duration::from_millis(1_000);

/// Returns a failure that explains why the cluster missed a milestone's deadline.
pub fn why_not<S: Runnable>(
    system: &S,
    world: &WorldOf<S>,
    lost: &BTreeSet<NodeId>,
    scenario: &Scenario,
    (milestone, faults_end, deadline): (Milestone, Time, Time),
) -> Failure {
    let survivors = Survivors::of(world, lost);
    // An obstacle is the system's own account of why its nodes have not converged. It `is_late` if clients can be
    // served in spite of it, as when a follower lags.
    let mut obstacle = system.inspector().obstacle(&survivors);
    if obstacle.is_none() && !system.inspector().is_led(&survivors) {
        obstacle = Some(Obstacle {
            place: "no-primary",
            sentence: "no node considers itself the leader".to_owned(),
            is_late: false,
        });
    }

    let is_about_clients = matches!(milestone, Milestone::Serve | Milestone::Durable);
    if is_about_clients && obstacle.as_ref().is_none_or(|obstacle| obstacle.is_late) {
        let clients: Vec<&Client> = world.clients().filter_map(|id| world.client(id).client()).collect();
        if let Some(failure) = unanswered::find_unanswered_kind(&clients, faults_end) {
            return Failure {
                time: Some(deadline.0),
                ..failure
            };
        }
    }
    let cause = match obstacle {
        // If there is no leader, or it cannot commit, report that as the cause rather than the waiting client.
        Some(obstacle) if !is_about_clients || !obstacle.is_late => Some(obstacle),
        harmless_to_clients => find_waiting_client::<S>(world, faults_end)
            .or(harmless_to_clients)
            .or_else(|| find_unfinished_client::<S>(world)),
    };
    let Some(Obstacle {
        place,
        sentence: reason,
        ..
    }) = cause
    else {
        let message = format!(
            "the deadline for `{}` has passed, but nothing seems to be missing",
            milestone.name()
        );
        return Failure::new(FailureKind::Inconclusive, RECOVERS, "unexplained", message);
    };
    let waited = Duration(deadline.0 - faults_end.0);
    let timeout = find_own_timeout(system, scenario).unwrap_or(scenario.cluster.election);
    let timeouts = waited.0.div_ceil(timeout.max_ns);
    let milestone = milestone.name();
    let message = if world.exposure().is_zero() {
        let nodes = counted(world.nodes().count() as u64, "node");
        format!(
            "`{milestone}` missed: after {} with {nodes} and no fault, {reason}",
            Duration(deadline.0)
        )
    } else {
        // Only a system with a replicated log is known to have elections: a primary may be fixed or appointed.
        // Any program may report a log, so its properties alone do not show that it keeps one.
        let has_entries = survivors
            .up()
            .any(|(_, process)| system.inspector().progress(process).has > 0);
        let keeps_log =
            !system.description().log_properties.is_empty() && (has_entries || !system.inspector().is_led(&survivors));
        let in_timeouts = if keeps_log {
            format!(" ({timeouts} election timeouts)")
        } else {
            String::new()
        };
        format!("`{milestone}` missed: {waited}{in_timeouts} after the faults ended, {reason}")
    };
    let failure = Failure::new(
        FailureKind::Liveness,
        RECOVERS,
        &format!("{milestone}-{place}"),
        message,
    );
    Failure {
        time: Some(deadline.0),
        ..failure
    }
}

/// Describes the first client that still waits for a result.
fn find_waiting_client<S: Runnable>(world: &WorldOf<S>, faults_end: Time) -> Option<Obstacle> {
    let (client, operation) = world
        .clients()
        .find_map(|id| Some((id, world.client(id).client()?.describe_request()?)))?;
    let actor = world.client(client);
    let has_commands = actor.client()?.has_own_commands();
    if let Some(error) = actor.find_lasting_error() {
        let last = if has_commands {
            format!(", the last for `{operation}`")
        } else {
            String::new()
        };
        return Some(not_served(format!(
            "{client}'s calls keep failing with \"{error}\"{last}"
        )));
    }
    let request = if has_commands {
        format!("command `{operation}`")
    } else {
        format!("request to {operation}")
    };
    let refusals = actor.client()?.count_refusals();
    let sentence = match actor.client()?.recorded().last() {
        _ if refusals > 1 => format!("{client}'s {request} has been refused {} times", grouped(refusals)),
        // Only a client that sends each request once records a refusal during recovery.
        Some(last) if last.is_refused() && last.call >= faults_end => {
            format!("{client} has still had no result for its {request}; its last answer was a refusal")
        }
        _ => format!("{client} still waits for an answer to its {request}"),
    };
    Some(not_served(sentence))
}

/// Describes the first client that has operations left, when none has one in flight.
fn find_unfinished_client<S: Runnable>(world: &WorldOf<S>) -> Option<Obstacle> {
    let client = world
        .clients()
        .find(|id| world.client(*id).client().is_some_and(|client| !client.has_served()))?;
    Some(not_served(format!(
        "{client} has operations left but has not begun the next"
    )))
}

fn not_served(sentence: String) -> Obstacle {
    Obstacle {
        place: "not-served",
        sentence,
        is_late: false,
    }
}

/// Returns the election timeout of a system that does not take it from the scenario.
fn find_own_timeout<S: Runnable>(system: &S, scenario: &Scenario) -> Option<DurationRange> {
    system
        .assumptions(&Cluster::new(scenario, &Parameters::new(scenario, 0)))
        .election()
}

fn clients_are_served<S: Runnable>(world: &WorldOf<S>) -> bool {
    world
        .clients()
        .all(|client| world.client(client).client().is_none_or(Client::has_served))
}
