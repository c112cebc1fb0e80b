//! `expect.steady`: while nothing has gone wrong, a system must keep what its [`Steadiness`] promises.
//!
//! The check begins one election timeout after the first operation was served, since rivals of the first leader may
//! still be under way until then. It ends with the first fault of any class. With a random operator, only its
//! `commands` are checked, since they disturb the service. `gaps` says what a scenario leaves unchecked.

mod commands;
pub(super) mod gaps;

use super::{Checked, Run};
use crate::system::{Cluster, Runnable, Steadiness};
use crate::verdict::{Failure, FailureKind};
use crate::workloads::operator::RandomOperator;
use commands::{CommandEvent, CommandWatch};
use gaps::CheckedPromises;
use litemap::LiteMap;
use simulator::{ClientId, Duration, NodeId, Step, StepKind, Time};

/// The property's name in a failure.
const STEADY: &str = "steady";

/// What is known of a run that is held to its system's promises.
#[derive(Clone, Debug)]
pub(super) struct SteadyWatch {
    promised: Steadiness,
    /// The longest time from a request's arrival to that of its response.
    patience: Option<Duration>,
    election: Duration,
    /// When the check begins, once an operation has been served.
    from: Option<Time>,
    leader: Option<NodeId>,
    /// The arrival of each client's unanswered request.
    waiting: LiteMap<ClientId, Step>,
    /// When a request or a response last arrived.
    busy: Time,
    /// Present if there is an operator.
    commands: Option<CommandWatch>,
}

impl SteadyWatch {
    /// Returns the watch of a run, or `None` if there is nothing to check.
    pub(super) fn new<S: Runnable>(system: &S, cluster: &Cluster<'_>) -> Option<Box<Self>> {
        let scenario = cluster.scenario;
        if !scenario.expect.is_steady {
            return None;
        }
        let CheckedPromises { promised, timeouts, .. } = gaps::find_checked_promises(system, cluster);
        let round_trip = gaps::measure_round_trip(scenario);
        let sync = scenario.disk.sync.max_ns;
        // The way back to the client, and one sync for each client, since their writes may queue.
        let extra = scenario.network.client_latency.max_ns + sync * u64::from(cluster.clients());
        let allow = |trips: u32| round_trip.saturating_mul(trips.into()).saturating_add(extra);
        let election = Duration(timeouts.max_ns);
        (promised != Steadiness::default()).then(|| {
            Box::new(Self {
                promised,
                patience: promised.round_trips.map(allow).map(Duration),
                election,
                from: None,
                leader: None,
                waiting: LiteMap::new(),
                busy: Time(0),
                commands: scenario
                    .operator
                    .map(|_| CommandWatch::new(promised, election, cluster.founders())),
            })
        })
    }

    /// Returns the failure of a request that has waited too long when `step` comes. Otherwise updates `waiting`.
    fn find_late_answer(&mut self, step: &Step) -> Option<Failure> {
        let mut waiting = self.waiting.iter();
        if let Some(patience) = self.patience
            && let Some((client, request)) = waiting.find(|(_, request)| step.time.0 - request.time.0 > patience.0)
        {
            let node = request.node?;
            let trips = self.promised.round_trips?;
            let message = format!(
                "{client} had no answer {patience} after its request reached {node} in event {}. No fault has been \
                 injected, and the system promises an answer within {trips} round trips",
                request.seq
            );
            return Some(blame(node, "late-answer", message));
        }
        match step.kind {
            // A retry does not restart the wait.
            StepKind::Request { from } => _ = self.waiting.entry(from).or_insert(*step),
            StepKind::Response { client, .. } => _ = self.waiting.remove(&client),
            _ => {}
        }
        None
    }

    /// Returns the failure of a sync or a message that comes when the cluster should have come to rest.
    fn find_idle_work(&mut self, step: &Step) -> Option<Failure> {
        let (limit, place, deed, promise) = match step.kind {
            StepKind::Synced { .. } => (self.promised.syncs_for?, "idle-sync", "finished a sync", "syncing"),
            StepKind::Delivered { .. } => (self.promised.sends_for?, "idle-message", "got a message", "sending"),
            StepKind::Request { .. } | StepKind::Response { .. } => {
                self.busy = step.time;
                return None;
            }
            _ => return None,
        };
        let node = step.node?;
        let idle = Duration(step.time.0 - self.busy.max(self.from?).0);
        // A node that still owes an answer is not idle.
        (idle > limit && self.waiting.is_empty()).then(|| {
            let message = format!(
                "{node} {deed} although the clients have been idle for {idle}. No fault has been injected, and the \
                 system promises to stop {promise} after {limit}"
            );
            blame(node, place, message)
        })
    }

    /// Returns the failure of a change of leader, given whether `node` leads after its step.
    fn find_lost_leader(&mut self, node: NodeId, leads: bool) -> Option<Failure> {
        // The first leader seen is the one to keep. Without that promise, none is recorded and nothing is checked.
        if self.leader.is_none() && leads && self.promised.keeps_leader {
            self.leader = Some(node);
        }
        let leader = self.leader?;
        let change = match (node == leader, leads) {
            (true, false) => format!("{leader} no longer leads"),
            (false, true) => format!("{node} has taken the lead from {leader}"),
            _ => return None,
        };
        let message = format!("{change}. No fault has been injected, and the system promises to keep its leader");
        Some(blame(node, "leader-lost", message))
    }
}

/// Returns the failure `steady/PLACE` of a node.
fn blame(node: NodeId, place: &str, message: String) -> Failure {
    Failure {
        node: Some(node.0.into()),
        nodes: vec![node.0.into()],
        ..Failure::new(FailureKind::Liveness, STEADY, place, message)
    }
}

impl<S: Runnable> Run<'_, S> {
    /// Checks a step of the fault phase.
    #[inline(always)]
    pub(super) fn check_steadiness(&mut self, step: &Step) -> Checked {
        match self.steady {
            None => Ok(()),
            Some(_) => {
                std::hint::cold_path();
                self.hold_to_promises(step)
            }
        }
    }

    /// Checks one step of the fault phase against the system's promises.
    #[inline(never)]
    fn hold_to_promises(&mut self, step: &Step) -> Checked {
        let leadership = step.node.map(|node| (node, self.leads(node)));
        let Some(watch) = &mut self.steady else { return Ok(()) };
        // The first operation that is served sets the time from which the service is checked.
        if let (None, StepKind::Response { client, .. }) = (watch.from, step.kind) {
            let recorded = self
                .world
                .client(client)
                .client()
                .and_then(|client| client.recorded().last());
            let is_served = recorded.is_some_and(|last| last.returned.is_some() && !last.is_refused());
            watch.from = is_served.then(|| step.time + watch.election);
        }
        // The commands are followed from the start, since each may change the voters.
        if watch.commands.is_none() && watch.from.is_none_or(|from| step.time < from) {
            return Ok(());
        }
        let found = if let Some(commands) = &mut watch.commands {
            let event = match step.kind {
                StepKind::Request { from } => {
                    let asked = self.world.client(from).operator().and_then(RandomOperator::in_flight);
                    asked.map_or(CommandEvent::Nothing, |(number, command)| CommandEvent::Asked {
                        number,
                        command,
                    })
                }
                StepKind::Response { client, .. } => match self.world.client(client).operator() {
                    Some(operator) if operator.was_obeyed() => CommandEvent::Done,
                    _ => CommandEvent::Nothing,
                },
                _ => CommandEvent::Nothing,
            };
            commands.find_ignored(step, leadership.is_some_and(|(_, leads)| leads), event)
        } else {
            let lost = leadership.and_then(|(node, leads)| watch.find_lost_leader(node, leads));
            lost.or_else(|| watch.find_late_answer(step))
                .or_else(|| watch.find_idle_work(step))
        };
        let Some(failure) = found else { return Ok(()) };
        // Any fault so far excuses the system and ends the check. Testing this last keeps ordinary steps cheap.
        if !self.world.exposure().is_zero() || !self.world.applied().is_empty() {
            self.steady = None;
            return Ok(());
        }
        Err(Box::new(Failure {
            event: Some(step.seq),
            time: Some(step.time.0),
            ..failure
        }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn watch(promised: Steadiness) -> SteadyWatch {
        SteadyWatch {
            promised,
            patience: promised.round_trips.map(|_| Duration(10)),
            election: Duration::ZERO,
            from: Some(Time(0)),
            leader: None,
            waiting: LiteMap::new(),
            busy: Time(0),
            commands: None,
        }
    }

    #[test]
    fn a_cluster_must_rest_only_once_no_client_waits_or_has_asked() {
        let (client, from) = (ClientId(1), NodeId(2));
        let (request, response) = (StepKind::Request { from: client }, StepKind::Response { from, client });
        let (message, token) = (StepKind::Delivered { from }, simulator::SyncToken(1));
        let find_work = |steps: &[(u64, StepKind)]| {
            let mut watch = watch(Steadiness::default().stop_sending_after(Duration(10)));
            steps.iter().position(|&(seq, kind)| {
                let (time, node) = (Time(seq), Some(from));
                let step = Step { time, seq, node, kind };
                watch
                    .find_late_answer(&step)
                    .or_else(|| watch.find_idle_work(&step))
                    .is_some()
            })
        };
        assert_eq!(find_work(&[(5, response), (15, message), (16, message)]), Some(2));
        assert_eq!(find_work(&[(5, request), (99, message)]), None);
        assert_eq!(find_work(&[(99, StepKind::Synced { token })]), None);
    }

    #[test]
    fn a_request_waits_from_its_first_arrival_until_any_response() {
        let (client, from) = (ClientId(1), NodeId(2));
        let (request, response) = (StepKind::Request { from: client }, StepKind::Response { from, client });
        let find_late = |steps: &[(u64, StepKind)]| {
            let mut watch = watch(Steadiness::default().answer_within(1));
            steps.iter().position(|&(seq, kind)| {
                let (time, node) = (Time(seq), Some(from));
                watch.find_late_answer(&Step { time, seq, node, kind }).is_some()
            })
        };
        assert_eq!(find_late(&[(1, request), (11, response), (99, StepKind::Timer)]), None);
        assert_eq!(find_late(&[(1, request), (12, response)]), Some(1));
        assert_eq!(find_late(&[(1, request), (9, request), (12, StepKind::Timer)]), Some(2));
    }

    #[test]
    fn only_a_system_that_promises_so_must_keep_its_leader() {
        let find_change = |promised, standings: &[(u16, bool)]| {
            let mut watch = watch(promised);
            let mut all = standings.iter();
            all.position(|&(node, leads)| watch.find_lost_leader(NodeId(node), leads).is_some())
        };
        let keeps = Steadiness::default().keep_leader();
        assert_eq!(
            find_change(keeps, &[(0, false), (1, true), (0, false), (1, true)]),
            None
        );
        assert_eq!(find_change(keeps, &[(1, true), (1, false)]), Some(1));
        assert_eq!(find_change(keeps, &[(1, true), (0, true)]), Some(1));
        assert_eq!(find_change(Steadiness::default(), &[(1, true), (0, true)]), None);
    }
}
