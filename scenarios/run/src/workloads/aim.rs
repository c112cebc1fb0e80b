//! `workload.aimed`: chooses when and where clients send requests, by what happens to the leaders.
//!
//! While leaders change all the time, most requests at random moments reach a node that refuses them. The few that
//! matter come at these moments:
//!
//! | when | request | what it can show |
//! |---|---|---|
//! | a node begins to lead | a few of any kind | work that is half done when the leader falls |
//! | | a read of the key that was last updated | a leader that lacks that update, or has not applied it yet |
//! | a leader is cut off | a few of any kind | a tail of entries that must be discarded later |
//! | a request gets a result | another one | a long reign, with a busy log |
//! | an update succeeds | a read of its key, at the former leader | a deposed leader that still answers |
//!
//! Each is drawn, since some bugs need a reign without any request. This only guides the clients: the history is judged
//! as ever. `client::aimed` carries the prompts out.

use crate::operation::record::OperationRecord;
use crate::operation::{Key, Operation, Reply};
use simulator::{Duration, NodeId, Stream, Time};
use squall_scenario::scenario::Scenario;

/// A group of requests, with the chance that it is sent at all.
#[derive(Clone, Copy)]
struct Burst {
    percent: u64,
    requests_max: u64,
}

const AT_NEW_LEADER: Burst = Burst {
    percent: 85,
    requests_max: 5,
};
/// It is larger, so that a deposed leader's log is often longer than its successor's.
const AT_DEPOSED_LEADER: Burst = Burst {
    percent: 70,
    requests_max: 9,
};
const READ_AT_NEW_LEADER_PERCENT: u64 = 25;
const READ_AT_FORMER_LEADER_PERCENT: u64 = 30;
/// Each reign draws one of these as the chance that a result is followed by another request.
const FOLLOW_UP_PERCENTS: [u64; 4] = [0, 30, 60, 85];

/// Asks any client of `node` to begin an operation.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Prompt {
    pub node: NodeId,
    pub at: Time,
    /// If present, the operation is a read of this key. Otherwise the client draws it as usual.
    pub read: Option<Key>,
}

/// Turns the events of one run into prompts.
#[derive(Clone, Debug)]
pub(crate) struct Aim {
    stream: Stream,
    /// The longest time from an event to its requests.
    span: Duration,
    /// Whether the workload has reads.
    may_read: bool,
    leader: Option<NodeId>,
    former_leader: Option<NodeId>,
    follow_up_percent: u64,
    /// The key of the latest update that has succeeded.
    updated: Option<Key>,
    prompts: Vec<Prompt>,
}

impl Aim {
    pub(crate) fn new(scenario: &Scenario, seed: u64) -> Self {
        Self {
            stream: Stream::new(seed, "aim", 0),
            span: Duration(scenario.workload.aimed_ns),
            may_read: scenario.workload.mix.read > 0,
            leader: None,
            former_leader: None,
            follow_up_percent: 0,
            updated: None,
            prompts: Vec::new(),
        }
    }

    pub(crate) fn has_prompts(&self) -> bool {
        !self.prompts.is_empty()
    }

    pub(crate) fn take_prompt(&mut self) -> Option<Prompt> {
        self.prompts.pop()
    }

    pub(crate) fn note_new_leader(&mut self, now: Time, node: NodeId) {
        if self.leader != Some(node) {
            self.former_leader = self.leader.replace(node);
        }
        self.follow_up_percent = *self.stream.pick(&FOLLOW_UP_PERCENTS).expect("there are some");
        self.draw_burst(now, AT_NEW_LEADER);
        self.draw_read(now, node, READ_AT_NEW_LEADER_PERCENT);
    }

    /// Takes in the start of a fault that may have cut the leader off.
    pub(crate) fn note_cut(&mut self, now: Time) {
        self.draw_burst(now, AT_DEPOSED_LEADER);
    }

    /// Takes in an operation that has just ended.
    pub(crate) fn note_end(&mut self, record: &OperationRecord) {
        let Some((now, reply)) = record.returned.as_ref().filter(|_| !record.is_refused()) else {
            return;
        };
        let follow_up = Burst {
            percent: self.follow_up_percent,
            requests_max: 1,
        };
        self.draw_burst(*now, follow_up);
        if let (Operation::Write { key, .. }, Reply::Done)
        | (Operation::Cas { key, .. }, Reply::Swapped { swapped: true }) = (&record.operation, reply)
        {
            self.updated = Some(*key);
            if let Some(former_leader) = self.former_leader {
                self.draw_read(*now, former_leader, READ_AT_FORMER_LEADER_PERCENT);
            }
        }
    }

    fn draw_burst(&mut self, now: Time, burst: Burst) {
        let Some(node) = self.leader else { return };
        if self.stream.below(100) >= burst.percent {
            return;
        }
        // Some bursts arrive within one round trip, and others over several.
        let span = self.span.0 >> self.stream.below(4);
        // Drawing twice makes small bursts the most frequent.
        let most = self.stream.range(1, burst.requests_max);
        for _ in 0..self.stream.range(1, most) {
            let at = just_after(now) + Duration(self.stream.range(0, span));
            self.prompts.push(Prompt { node, at, read: None });
        }
    }

    fn draw_read(&mut self, now: Time, node: NodeId, percent: u64) {
        if self.may_read && self.updated.is_some() && self.stream.below(100) < percent {
            self.prompts.push(Prompt {
                node,
                at: just_after(now),
                read: self.updated,
            });
        }
    }
}

/// A replay knows only the time of a request. Within one instant it could not tell which event has to come first.
fn just_after(now: Time) -> Time {
    now + Duration(1)
}
