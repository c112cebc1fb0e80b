//! When a run's operations, crashes and elections happened. A plan has only the pause before each operation, and the
//! time from which a crash waits for a disk operation. The shrinker needs the true times to move parts of a run.

use crate::situations::Watcher;
use crate::workloads::client::Client;
use checker::internal::sort;
use serde::{Deserialize, Serialize};
use simulator::NodeId;

/// All lists are in the order of their times, which are in nanoseconds.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Timetable {
    /// The operations of all clients, including those that were refused.
    pub calls: Vec<Call>,
    crashes: Vec<(u64, NodeId)>,
    leaders: Vec<(u64, NodeId)>,
}

/// One operation of a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Call {
    /// The number of its event.
    pub seq: u64,
    /// When it was invoked.
    pub from: u64,
    /// When the client had its result or gave it up. Equal to `from` if the run ended first.
    pub until: u64,
    /// The client's number.
    pub client: usize,
    /// Its place among the client's tasks. The last reads come after those.
    pub task: usize,
}

impl Timetable {
    /// Collects the times of a run that has ended.
    pub(crate) fn new(watcher: &Watcher, clients: &mut dyn Iterator<Item = &Client>) -> Self {
        let mut calls: Vec<Call> = Vec::new();
        for client in clients {
            let in_flight = client.in_flight();
            let mut gave_up_at = client.gave_up_at().iter();
            let first = calls.len();
            for (place, record) in client.recorded().iter().chain(&in_flight).enumerate() {
                let returned_at = record.returned.as_ref().map(|(time, _)| time);
                let until = returned_at.or_else(|| gave_up_at.next()).unwrap_or(&record.call).0;
                // A task lasts until its last repeat ends.
                if let Some(repeated) = calls.last_mut().filter(|_| client.is_repeat(place)) {
                    repeated.until = until;
                    continue;
                }
                calls.push(Call {
                    seq: record.event,
                    from: record.call.0,
                    until,
                    client: record.client() as usize,
                    task: calls.len() - first,
                });
            }
        }
        sort::by_any_key(&mut calls, |call| call.seq);
        Self {
            calls,
            crashes: watcher.crashes.clone(),
            leaders: watcher.primaries.clone(),
        }
    }

    /// Returns the time of a node's first crash from the time `from` on.
    pub fn find_crash(&self, node: NodeId, from: u64) -> Option<u64> {
        let crash = self.crashes.iter().find(|crash| crash.0 >= from && crash.1 == node);
        crash.map(|(time, _)| *time)
    }

    /// Returns the node that had last become the leader at `time`, or else the first leader.
    pub fn find_leader(&self, time: u64) -> Option<NodeId> {
        let latest = self.leaders.iter().rfind(|(since, _)| *since <= time);
        latest.or(self.leaders.first()).map(|(_, node)| *node)
    }
}
