//! Flow control towards one follower (thesis, section 10.2.2; [`raft_core::ProgressState`]). Batches, windows and
//! chunks stay within their limits and are filled up to them. Nothing is sent twice without a rejection or a timeout,
//! and a snapshot only when the log no longer serves. If replication is paced, `paced` checks the messages instead.

use super::super::benefits;
use super::paced::PacedFlow;
use super::refusals::size;
use super::words::Words;
use super::{Turn, Verdict};
use raft_core::{Body, Entry, EntryId, Index, NodeId, Progress};
use std::collections::VecDeque;

#[derive(Clone, Debug, Default)]
pub struct Flow {
    pub acknowledged: Index,
    /// Whether the follower has replied in this turn.
    pub has_replied: bool,
    mode: Mode,
    /// The next entry to send. When probing, the leader chooses it.
    next: Index,
    /// The last entry and the size of each unacknowledged message.
    window: VecDeque<(Index, usize)>,
    /// The heartbeat intervals without progress while something was in flight.
    stalled: u8,
    /// Whether the follower has not replied since the snapshot began, or its chunks were last sent again.
    is_silent: bool,
    /// After a rejection in this turn: the last entry at which the logs may agree.
    hint: Option<EntryId>,
    paced: PacedFlow,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
enum Mode {
    #[default]
    ProbeDue,
    ProbeSent,
    Replicate,
    Snapshot {
        last: EntryId,
        received: u64,
        sent: u64,
        total: u64,
    },
}

impl Flow {
    fn enter(&mut self, mode: Mode) {
        self.window.clear();
        (self.mode, self.stalled) = (mode, 0);
    }

    /// Records a reply, and returns whether it acknowledges new entries.
    pub fn replied(&mut self, turn: &Turn<'_>, reply: &Body) -> bool {
        self.has_replied = true;
        self.paced.may_go_back = true;
        self.is_silent = false;
        match (reply, &mut self.mode) {
            (&Body::AppendAccepted { match_index, .. }, _) => return self.accepted(match_index),
            (
                &Body::SnapshotProgress {
                    last: of,
                    received: has,
                    ..
                },
                Mode::Snapshot {
                    last, received, sent, ..
                },
            ) if of == *last && has != *received => {
                let goes_back = has < *received && !turn.raft.options().resend_chunks_sparingly;
                *sent = if goes_back { has } else { has.max(*sent) };
                (*received, self.stalled) = (has, 0);
            }
            (
                &Body::AppendRejected { prev_index, hint, .. },
                mode @ (Mode::ProbeDue | Mode::ProbeSent | Mode::Replicate),
            ) => {
                let is_awaited = *mode == Mode::Replicate || prev_index < self.next;
                if is_awaited && prev_index > self.acknowledged {
                    self.enter(Mode::ProbeDue);
                    self.hint = Some(EntryId {
                        index: hint.index.min(prev_index - 1),
                        ..hint
                    });
                }
            }
            _ => {}
        }
        false
    }

    fn accepted(&mut self, index: Index) -> bool {
        match self.mode {
            Mode::ProbeDue | Mode::ProbeSent if index + 1 < self.next => self.mode = Mode::ProbeDue,
            Mode::Snapshot { last, .. } if index < last.index => {}
            Mode::Replicate => while self.window.pop_front_if(|(last, _)| *last <= index).is_some() {},
            _ => self.enter(Mode::Replicate),
        }
        let is_progress = index > self.acknowledged;
        if is_progress {
            (self.acknowledged, self.next, self.stalled) = (index, self.next.max(index + 1), 0);
        }
        is_progress
    }

    /// Works out how the leader must serve the follower in this turn.
    #[inline]
    pub fn begin_turn(&mut self, turn: &Turn<'_>, peer: &Progress, has_ticked: bool) -> Verdict {
        if turn.raft.options().pace_replication {
            return Ok(());
        }
        if turn.wakes() {
            self.is_silent = false;
        }
        if has_ticked {
            self.tick(turn);
        }
        if matches!(self.mode, Mode::Snapshot { .. }) && self.next >= turn.after.first_index {
            self.enter(Mode::ProbeDue);
        }
        if self.mode == Mode::ProbeDue {
            self.next = peer.next_index();
        }
        if let Some(hint) = self.hint.take() {
            let may_agree =
                self.next <= hint.index && turn.raft.log().term(self.next).is_none_or(|term| term <= hint.term);
            require!(
                !may_agree,
                "backed-up-too-far",
                "probes n{} at entry {}, although their logs may agree up to {}",
                peer.id.0,
                self.next,
                hint.words()
            );
        }
        if self.next < turn.after.first_index
            && !matches!(self.mode, Mode::Snapshot { .. })
            && let Some(snapshot) = turn.raft.snapshot()
        {
            self.enter(Mode::Snapshot {
                last: snapshot.last,
                received: 0,
                sent: 0,
                total: snapshot.data.len() as u64,
            });
            self.is_silent = true;
        }
        Ok(())
    }

    fn tick(&mut self, turn: &Turn<'_>) {
        let waits = !self.window.is_empty() || matches!(self.mode, Mode::Snapshot { .. });
        self.stalled = if waits { self.stalled + 1 } else { 0 };
        match &mut self.mode {
            _ if self.stalled < Progress::MAX_STALLED => {}
            Mode::Snapshot { .. } if self.is_silent && turn.raft.options().resend_chunks_sparingly => self.stalled -= 1,
            Mode::Snapshot { received, sent, .. } => {
                (*sent, self.stalled) = (*received, 0);
                self.is_silent = true;
                turn.reach_if(*received > 0, benefits::SNAPSHOT_RESUMED);
            }
            _ => self.enter(Mode::ProbeDue),
        }
    }

    /// Returns whether there is something to send, and room for it.
    #[inline(always)]
    fn is_open(&self, turn: &Turn<'_>) -> bool {
        let (config, has_entries) = (turn.config, self.next <= turn.after.last_index);
        match self.mode {
            Mode::ProbeDue => has_entries,
            Mode::ProbeSent => false,
            Mode::Replicate => {
                let bytes = || self.window.iter().map(|(_, bytes)| bytes).sum::<usize>();
                has_entries && self.window.len() < config.max_inflight && bytes() < config.max_inflight_bytes.max(1)
            }
            Mode::Snapshot {
                received, sent, total, ..
            } => {
                sent < total
                    && sent < received + (config.snapshot_chunk_bytes * config.max_snapshot_chunks_inflight) as u64
            }
        }
    }

    /// Checks a message with entries or with a chunk.
    #[inline(never)]
    pub fn sent(&mut self, turn: &Turn<'_>, to: NodeId, body: &Body) -> Verdict {
        if turn.raft.options().pace_replication {
            return self.paced.sent(turn, to, body);
        }
        require!(
            self.is_open(turn),
            "window-exceeded",
            "sends {to} {} although it should {}, and has {} in flight",
            body.words(),
            self.describe_duty(),
            self.describe_window()
        );
        let is_next = match (body, &mut self.mode) {
            (
                Body::InstallSnapshot {
                    last: of,
                    offset,
                    chunk,
                    ..
                },
                Mode::Snapshot { last, sent, total, .. },
            ) => {
                let due = (*total - *sent).min(turn.config.snapshot_chunk_bytes as u64);
                require!(
                    chunk.len() as u64 == due || offset != sent,
                    "chunk-size",
                    "sends {to} a chunk of {} bytes instead of {due}",
                    chunk.len()
                );
                std::mem::replace(sent, *sent + due) == *offset && of == last
            }
            (Body::AppendEntries { prev, entries, .. }, Mode::ProbeDue | Mode::Replicate)
                if prev.index + 1 == self.next =>
            {
                return self.sent_entries(turn, to, entries);
            }
            _ => false,
        };
        require!(
            is_next,
            "out-of-sequence",
            "sends {to} {} although it should {}",
            body.words(),
            self.describe_duty()
        );
        Ok(())
    }

    fn sent_entries(&mut self, turn: &Turn<'_>, to: NodeId, entries: &[Entry]) -> Verdict {
        let (count, bytes) = (entries.len(), entries.iter().map(size).sum());
        let fits =
            |count, bytes| count <= turn.config.max_entries_per_append && bytes <= turn.config.max_bytes_per_append;
        require!(
            count == 1 || fits(count, bytes),
            "batch-too-large",
            "sends {to} {count} entries of {bytes} bytes in one message"
        );
        let end = self.next + count as Index;
        let has_room = turn
            .raft
            .log()
            .entry(end)
            .is_some_and(|entry| fits(count + 1, bytes + size(entry)));
        require!(
            !has_room,
            "batch-too-small",
            "leaves entry {end} out of a message to {to} that has room for it"
        );
        turn.reach_if(self.next <= turn.after.snapshot_index, benefits::SERVED_FROM_TAIL);
        if self.mode == Mode::Replicate {
            self.window.push_back((end - 1, bytes));
            self.next = end;
        } else {
            self.mode = Mode::ProbeSent;
        }
        Ok(())
    }

    /// Says what the leader has to do for the follower.
    #[cold]
    fn describe_duty(&self) -> String {
        match self.mode {
            Mode::ProbeDue => format!("probe at entry {}", self.next),
            Mode::ProbeSent => format!("wait for the reply to its probe at entry {}", self.next),
            Mode::Replicate => format!("replicate from entry {} within its limits", self.next),
            Mode::Snapshot { last, sent, total, .. } => {
                format!("go on at byte {sent} of {total} of the snapshot up to {}", last.words())
            }
        }
    }

    #[cold]
    fn describe_window(&self) -> String {
        let bytes: usize = self.window.iter().map(|(_, bytes)| bytes).sum();
        match (self.mode, self.window.len()) {
            (Mode::Snapshot { received, sent, .. }, _) => format!("{} bytes", sent.saturating_sub(received)),
            (Mode::ProbeSent, _) => "that probe".to_owned(),
            (_, 0) => "nothing".to_owned(),
            (_, 1) => format!("one append of {bytes} bytes"),
            (_, appends) => format!("{appends} appends of {bytes} bytes"),
        }
    }

    #[inline]
    pub fn end_turn(&mut self, turn: &Turn<'_>, peer: &Progress) -> Verdict {
        self.has_replied = false;
        let id = peer.id.0;
        if turn.raft.options().pace_replication {
            PacedFlow::end_turn(turn, peer)?;
        } else {
            require!(
                !self.is_open(turn),
                "window-unused",
                "sends n{id} nothing more although it should {}, and has {} in flight",
                self.describe_duty(),
                self.describe_window()
            );
        }
        require!(
            peer.match_index() == self.acknowledged,
            "match-index",
            "has the match index {} for n{id}, which has acknowledged up to entry {}",
            peer.match_index(),
            self.acknowledged
        );
        Ok(())
    }
}
