//! Counts the times that the core's features have their intended effect. A feature that has silently stopped working
//! violates no property; it just stops helping. So scenarios that enable a feature require one of these situations to
//! occur.

use raft_core::{Body, Message, Outcome, Output, Progress, Raft, RequestId, Role, Term};
use squall_run::situations::Sometimes;
use std::hint::cold_path;

pub(super) const TRANSFERRED: Sometimes = Sometimes {
    name: "transfer-succeeded",
    about: "a node that its leader had told to take over became leader",
};
pub(super) const CAMPAIGNED: Sometimes = Sometimes {
    name: "campaigned-by-order",
    about: "a node campaigned at an operator's command",
};
pub(super) const QUIET: Sometimes = Sometimes {
    name: "group-quiet",
    about: "an idle group went quiet: its leader stopped sending heartbeats",
};
pub(super) const WOKEN: Sometimes = Sometimes {
    name: "group-woken",
    about: "a node of a quiet group woke up",
};
pub(super) const READ_BY_LEASE: Sometimes = Sometimes {
    name: "read-by-lease",
    about: "a leader answered a read directly from its lease (counted once per node incarnation)",
};
pub(super) const FOLLOWER_READ: Sometimes = Sometimes {
    name: "read-by-follower",
    about: "a node that does not lead answered a read (counted once per node incarnation)",
};
pub(super) const BATCHED: Sometimes = Sometimes {
    name: "entries-batched",
    about: "a leader sent several entries in one message (counted once per node incarnation)",
};
pub(super) const WINDOW_FILLED: Sometimes = Sometimes {
    name: "window-filled",
    about: "a follower's window of in-flight appends was full (counted once per node incarnation)",
};
pub(super) const COMPACTED: Sometimes = Sometimes {
    name: squall_scenario::scenario::log::COMPACTED,
    about: "a node discarded entries that its snapshot covers",
};

// The contract detects the following, and counts each once per node incarnation.
pub(super) const PRIORITY_YIELDED: Sometimes = Sometimes {
    name: "priority-yielded",
    about: "a node of low priority let an election timeout pass, and another was elected",
};
pub(super) const DISRUPTION_PREVENTED: Sometimes = Sometimes {
    name: "disruption-prevented",
    about: "a leader kept its term when a node asked for a pre-vote for a later one",
};
pub(super) const CANDIDATE_IGNORED: Sometimes = Sometimes {
    name: "candidate-ignored",
    about: "a node that has a leader ignored a request for its vote",
};
pub(super) const READS_BATCHED: Sometimes = Sometimes {
    name: "reads-batched",
    about: "one round of heartbeats confirmed several reads",
};
pub(super) const HEARTBEAT_SAVED: Sometimes = Sometimes {
    name: "heartbeat-saved",
    about: "a leader left out a heartbeat after another message",
};
pub(super) const HEARTBEAT_BACKED_OFF: Sometimes = Sometimes {
    name: "heartbeat-backed-off",
    about: "a leader left out a heartbeat to a silent follower",
};
pub(super) const SNAPSHOT_RESUMED: Sometimes = Sometimes {
    name: "snapshot-resumed",
    about: "a stalled snapshot was continued where it had stopped",
};
pub(super) const SERVED_FROM_TAIL: Sometimes = Sometimes {
    name: "served-from-tail",
    about: "a follower got entries in place of the snapshot that covers them",
};
pub(super) const WRITE_RETRIED: Sometimes = Sometimes {
    name: "write-retried",
    about: "a node took part again after a failed write, without a restart",
};
pub(super) const ENTRIES_REGAINED: Sometimes = Sometimes {
    name: "entries-regained",
    about: "a node got back the entries that its disk had lost, and may vote again",
};
pub(super) const VOUCHED: Sometimes = Sometimes {
    name: "last-write-vouched",
    about: "an idle node appended an empty record, so that damage to its last write can be detected",
};
pub(super) const COMPRESSED: Sometimes = Sometimes {
    name: "frame-compressed",
    about: "compression halved a message of 1 KiB or more",
};
pub(super) const SNAPSHOT_OVERTAKEN: Sometimes = Sometimes {
    name: "snapshot-overtaken",
    about: "a node installed a leader's snapshot while it was taking its own",
};
pub(super) const AMNESIA: Sometimes = Sometimes {
    name: "started-with-amnesia",
    about: "a node started without being sure of its term and vote, and so never votes again",
};

/// The state that a node needs to detect these situations.
#[derive(Clone, Debug, Default)]
pub(super) struct Benefits {
    /// The term of the leader that has told the node to take over.
    told_to_take_over: Option<Term>,
    /// An operator has just told the node to campaign.
    told_to_campaign: bool,
    /// The read that has just been requested.
    asked: Option<RequestId>,
    was_quiet: bool,
    /// The index of the last compacted entry.
    start: u64,
    has_read_by_lease: bool,
    has_read_as_follower: bool,
    has_batched: bool,
    has_filled_window: bool,
}

impl Benefits {
    /// Records the core's state at boot.
    pub(super) fn booted(&mut self, raft: &Raft) {
        self.start = raft.log().start().index;
    }

    /// Records the arrival of a message from the current term or a later one.
    pub(super) fn received(&mut self, message: &Message) {
        if matches!(message.body, Body::TimeoutNow) {
            self.told_to_take_over = Some(message.term);
        }
    }

    /// Records that the core is about to be told to campaign.
    pub(super) fn campaign_asked(&mut self) {
        self.told_to_campaign = true;
    }

    /// Records that the core is about to be asked for a read.
    pub(super) fn read_asked(&mut self, id: RequestId) {
        self.asked = Some(id);
    }

    /// Records an outgoing message, and returns the situation to report, if any.
    pub(super) fn sent(&mut self, message: &Message) -> Option<Sometimes> {
        let is_batch = matches!(&message.body, Body::AppendEntries { entries, .. } if entries.len() > 1);
        first(&mut self.has_batched, is_batch).then_some(BATCHED)
    }

    /// Reports the situations that arose when the core handled an input and emitted `outputs`. `before` is its previous
    /// role.
    #[inline(always)]
    pub(super) fn handled(&mut self, raft: &Raft, outputs: &[Output], before: Role, report: impl FnMut(Sometimes)) {
        let has_news = self.told_to_campaign
            || self.told_to_take_over.is_some()
            || self.asked.is_some()
            || self.was_quiet != raft.is_quiet()
            || self.start != raft.log().start().index;
        // Without news, only a read that is served can show a situation, or a leader's message that fills a window.
        let may_fill_window = !self.has_filled_window && raft.role() == Role::Leader;
        let may_show = |output: &Output| match output {
            Output::Answer(answer) => matches!(answer.outcome, Outcome::Readable { .. }),
            _ => may_fill_window,
        };
        if has_news || outputs.iter().any(may_show) {
            self.look_for_situations(raft, outputs, before, report);
        }
    }

    #[inline(never)]
    fn look_for_situations(
        &mut self,
        raft: &Raft,
        outputs: &[Output],
        before: Role,
        mut report: impl FnMut(Sometimes),
    ) {
        let (role, term) = (raft.role(), raft.term());
        let mut report_if = |holds: bool, sometimes| {
            if holds {
                report(sometimes);
            }
        };
        if std::mem::take(&mut self.told_to_campaign) {
            cold_path();
            report_if(before == Role::Follower && role != before, CAMPAIGNED);
        }
        if let Some(leader) = self.told_to_take_over.filter(|leader| term > *leader) {
            cold_path();
            report_if(role == Role::Leader && term == leader + 1, TRANSFERRED);
            let is_over = term > leader + 1 || matches!(role, Role::Leader | Role::Follower);
            self.told_to_take_over = (!is_over).then_some(leader);
        }
        if self.was_quiet != raft.is_quiet() {
            cold_path();
            self.was_quiet = raft.is_quiet();
            report_if(raft.is_quiet() && role == Role::Leader, QUIET);
            report_if(!raft.is_quiet(), WOKEN);
        }
        let asked = self.asked.take();
        let mut has_sent = false;
        for output in outputs {
            match output {
                Output::Answer(answer) if matches!(answer.outcome, Outcome::Readable { .. }) => {
                    let is_leader = role == Role::Leader;
                    report_if(first(&mut self.has_read_as_follower, !is_leader), FOLLOWER_READ);
                    // Without a lease, only a single voter can answer a read in the turn in which it is asked.
                    let by_lease = is_leader
                        && asked == Some(answer.id)
                        && raft.lease_until().is_some()
                        && raft.configuration().1.voters.len() > 1;
                    report_if(first(&mut self.has_read_by_lease, by_lease), READ_BY_LEASE);
                }
                Output::Send(_) | Output::Persist(_) => has_sent = true,
                _ => {}
            }
        }
        // A window fills only by a message, which may wait for a write.
        if has_sent && !self.has_filled_window && role == Role::Leader {
            let is_full = |peer: &Progress| peer.in_flight().0 >= raft.config().max_inflight;
            let is_filled = raft.peers().iter().any(is_full);
            report_if(first(&mut self.has_filled_window, is_filled), WINDOW_FILLED);
        }

        let start = std::mem::replace(&mut self.start, raft.log().start().index);
        if self.start > start {
            cold_path();
            let installs = outputs.iter().any(|output| matches!(output, Output::Restore(_)));
            report_if(!installs, COMPACTED);
        }
    }
}

/// Returns `true` the first time that `holds` is true, and remembers this in `reported`.
fn first(reported: &mut bool, holds: bool) -> bool {
    let is_first = holds && !*reported;
    *reported |= holds;
    is_first
}
