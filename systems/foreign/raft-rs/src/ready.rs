//! Handles the library's output, following the numbered steps of "Processing the `Ready` State" in
//! <https://docs.rs/raft/0.7.0/raft/>, in the asynchronous form described there. A write counts only once a sync covers
//! it, and messages that depend on it wait until then.

use super::log::{Saved, decoded, encoded, mark, mark_of, node_of};
use super::members::{self, told};
use super::message::RaftMessage;
use super::mutants::Mutant;
use super::node::{Ctx, PendingReady, Server, bytes, restored};
use raft::StateRole;
use raft::prelude::*;
use squall::checker::properties::Role;
use squall::logbook::{LogWrite, digest};
use squall::prelude::*;
use squall::simulator::trace::events::LogMark;
use std::collections::BTreeMap;

impl Server {
    /// Processes each `Ready` until the library has none left.
    pub(super) fn ready(&mut self, ctx: &mut Ctx<'_>) {
        self.persisted(ctx);
        while self.raft.has_ready() {
            let mut ready = self.raft.ready();
            self.note(&ready, ctx);
            // 1. Messages that need not wait.
            self.send(ready.take_messages(), ctx);
            // 2. A leader's snapshot.
            if !ready.snapshot().is_empty() {
                self.install(ready.snapshot(), ctx);
            }
            let entries: Vec<EntryMark> = ready.entries().iter().map(mark).collect();
            self.book.appended(&entries, ctx);
            self.hold(ready.entries());
            self.book.committed(self.raft.raft.raft_log.committed, ctx);
            self.handle_read_states(ready.take_read_states(), ctx);
            // 3. Entries that are committed, and durable here.
            self.apply(ready.take_committed_entries(), ctx);
            // 4. and 5. New entries and the hard state.
            self.write(&ready, ctx);
            // 6. Messages that wait until all of that is durable.
            let until = match self.config.skips_syncs && !ready.must_sync() {
                true => SyncToken(0),
                false => self.disk.sync(ctx),
            };
            if self.has(Mutant::ReadyOutOfOrder) && !ready.must_sync() {
                self.send(ready.take_persisted_messages(), ctx);
            }
            self.waiting.push_back(PendingReady {
                number: ready.number(),
                until,
                messages: ready.take_persisted_messages(),
                written: Saved::told(&ready),
            });
            // 7. Advance to the next `Ready`.
            self.raft.advance_append_async(ready);
            self.quit_if_removed();
            self.persisted(ctx);
        }
        self.take_snapshot(ctx);
    }

    /// Makes a removed leader step down. The library would keep leading after applying the removal, and panic at its
    /// next commit. So does a leader that has become the learner of a sole voter: it would confirm reads by itself.
    pub(super) fn quit_if_removed(&mut self) {
        let (raft, members) = (&mut self.raft.raft, &self.members);
        let has_sole_voter = members.voters.len() == 1 && members.voters_outgoing.is_empty();
        let quits = match raft.prs().get(raft.id) {
            None => self.config.removed_leader_quits,
            Some(_) => self.config.demoted_leader_quits && has_sole_voter && !raft.promotable(),
        };
        if quits && raft.state == StateRole::Leader {
            raft.become_follower(raft.term, raft::INVALID_ID);
        }
    }

    /// Sends the messages whose writes are now durable.
    pub(super) fn persisted(&mut self, ctx: &mut Ctx<'_>) {
        while let Some(first) = self.waiting.front()
            && (self.disk.is_durable(first.until) || self.has(Mutant::SentBeforeSync))
        {
            let first = self.waiting.pop_front().expect("there is a first");
            self.book.durable(first.written);
            self.send(first.messages, ctx);
            self.raft.on_persist_ready(first.number);
        }
        // The library must learn that a leader's snapshot is durable before it learns that it is applied.
        let persisted = self.raft.raft.raft_log.persisted;
        self.raft.advance_apply_to(self.applied.index.min(persisted));
    }

    pub(super) fn write(&mut self, ready: &Ready, ctx: &mut Ctx<'_>) {
        let mut saved = Saved::of(ready);
        let log = self.raft.mut_store();
        log.append(ready.entries());
        if let Some(hard) = ready.hs() {
            log.hard = hard.clone();
        }
        if self.has(Mutant::SnapshotNotWritten) {
            saved.snapshot = None;
        }
        if self.has(Mutant::VoteForgotten)
            && let Some((_, vote, _)) = &mut saved.hard
        {
            *vote = 0;
        }
        if saved != Saved::default() {
            self.disk.append(&saved, ctx);
        }
    }

    pub(super) fn send(&mut self, messages: Vec<Message>, ctx: &mut Ctx<'_>) {
        for message in messages {
            match message.get_msg_type() {
                // "If it contains a MsgSnap message, the application MUST report back": see `on_message` and
                // `expire_snapshots`.
                MessageType::MsgSnapshot => {
                    self.snapshots.insert(message.to, 0);
                }
                MessageType::MsgRequestVote => self.vote_leaves(message.term, message.from),
                MessageType::MsgRequestVoteResponse if !message.reject => self.vote_leaves(message.term, message.to),
                _ => {}
            }
            ctx.send(NodeId(message.to as u16 - 1), RaftMessage(message));
        }
    }

    /// Reports snapshots as failed if they are unacknowledged after two election timeouts.
    pub(super) fn expire_snapshots(&mut self) {
        let timeout = 2 * self.config.raft.election_tick;
        if self.has(Mutant::SnapshotUnreported) {
            return;
        }
        self.snapshots.values_mut().for_each(|ticks| *ticks += 1);
        let lost = self.snapshots.extract_if(.., |_, ticks| *ticks > timeout);
        lost.for_each(|(to, _)| self.raft.report_snapshot(to, SnapshotStatus::Failure));
    }

    pub(super) fn install(&mut self, snapshot: &Snapshot, ctx: &mut Ctx<'_>) {
        self.raft.mut_store().install(snapshot.clone());
        self.state = restored(snapshot);
        self.applied = mark_of(snapshot);
        self.members = snapshot.get_metadata().get_conf_state().clone();
        self.begin(ctx);
    }

    /// Step 3, except that empty entries are processed too, because the library uses one to leave a joint
    /// configuration.
    pub(super) fn apply(&mut self, entries: Vec<Entry>, ctx: &mut Ctx<'_>) {
        for entry in entries {
            let mut answer = None;
            if entry.get_entry_type() != EntryType::EntryNormal {
                if !(entry.data.is_empty() && self.has(Mutant::EmptyEntriesSkipped)) {
                    let change: ConfChangeV2 = decoded(&entry.data);
                    self.members = self.raft.apply_conf_change(&change).expect("the leader has checked it");
                    let order = postcard::from_bytes::<(u32, u64)>(change.get_context()).ok();
                    answer = order.map(|order| (order, Reply::Done));
                }
            } else if !entry.data.is_empty() {
                let command: Command = postcard::from_bytes(&entry.data).expect("a server of this service proposed it");
                let reply = self.state.store.apply(&command);
                answer = reply.map(|reply| ((command.session, command.sequence), reply));
            }
            self.applied = LogMark {
                index: entry.index,
                term: entry.term,
            };
            self.state.hash = digest(&bytes(&answer), self.state.hash ^ entry.index);
            self.book.applied(mark(&entry), self.state.hash, ctx);
            if entry.get_entry_type() != EntryType::EntryNormal {
                self.book.acts_under(entry.index, &told(&self.members), ctx);
            }
            if let Some(((session, sequence), reply)) = answer
                && let Some((_, client)) = self.clients.remove(&session).filter(|(waits, _)| *waits == sequence)
            {
                self.respond(client, sequence, reply, ctx);
            }
        }
        self.serve_reads(ctx);
    }

    /// Takes a snapshot if one is due, including the configuration as of the applied index.
    pub(super) fn take_snapshot(&mut self, ctx: &mut Ctx<'_>) {
        let (every, tail) = self.config.snapshots;
        let before = self.raft.store().snapshot.get_metadata().index;
        let is_wanted = self.raft.store().is_newer_wanted.take() && self.applied.index > before;
        if !is_wanted && (every == 0 || self.applied.index < before + every) {
            return;
        }
        let mut snapshot = Snapshot::default();
        if self.has(Mutant::SnapshotWithoutSessions) {
            self.state.store.forget_sessions();
        }
        let data = bytes(&self.state);
        self.book.snapshot(self.applied, data.len() as u64, ctx);
        snapshot.data = data.into();
        let members = match (&self.config.founding, self.config.mutant) {
            (Some(founding), Some(Mutant::SnapshotOfFounders)) => founding.get_metadata().get_conf_state().clone(),
            _ => self.members.clone(),
        };
        let meta = snapshot.mut_metadata();
        (meta.index, meta.term) = (self.applied.index, self.applied.term);
        meta.set_conf_state(members);
        let saved = Saved {
            snapshot: Some(encoded(&snapshot)),
            is_own: true,
            ..Saved::default()
        };
        self.disk.append(&saved, ctx);
        self.raft.mut_store().compact(snapshot, tail);
    }

    /// Persists a new term at restart, and blocks campaigning until it is durable. A sole voter leads and sends entries
    /// before its vote is durable, so after a crash it could otherwise win the same term again with different entries.
    pub(super) fn begin_new_term(&mut self, hard: &HardState, ctx: &mut Ctx<'_>) {
        let saved = Saved {
            hard: Some((hard.term, hard.vote, hard.commit)),
            ..Saved::default()
        };
        self.disk.append(&saved, ctx);
        self.begins = self.disk.sync(ctx);
        self.book.set_role(Role::Follower, hard.term, None, ctx);
        self.waiting.push_back(PendingReady {
            number: 0,
            until: self.begins,
            messages: Vec::new(),
            written: LogWrite {
                hard: Some((hard.term, None)),
                ..LogWrite::default()
            },
        });
    }

    /// Resets the tracked configurations to that of the current snapshot.
    pub(super) fn begin(&mut self, ctx: &mut Ctx<'_>) {
        let index = self.applied.index;
        self.held = BTreeMap::from([(index, self.members.clone())]);
        self.book.holds(index, &told(&self.members));
        self.book.acts_under(index, &told(&self.members), ctx);
    }

    /// Tracks the configurations in `entries`, which are now the end of the log.
    pub(super) fn hold(&mut self, entries: &[Entry]) {
        let Some(first) = entries.first() else { return };
        self.held.split_off(&first.index);
        for entry in entries
            .iter()
            .filter(|entry| entry.get_entry_type() != EntryType::EntryNormal)
        {
            let before = self
                .held
                .last_key_value()
                .map(|(_, members)| members.clone())
                .unwrap_or_default();
            let members = members::after(&before, &decoded(&entry.data));
            self.book.holds(entry.index, &told(&members));
            self.held.insert(entry.index, members);
        }
    }

    /// Reports the library's changes since the last `Ready` to the logbook.
    pub(super) fn note(&mut self, ready: &Ready, ctx: &mut Ctx<'_>) {
        let raft = &self.raft.raft;
        let (term, vote, book) = (raft.term, node_of(raft.vote), &mut self.book);
        let role = match raft.state {
            StateRole::Follower => Role::Follower,
            StateRole::PreCandidate => Role::PreCandidate,
            StateRole::Candidate => Role::Candidate,
            StateRole::Leader => Role::Leader,
        };
        if role == Role::Leader && matches!(book.role(), Role::Follower | Role::PreCandidate) {
            // A sole voter elects itself, passing through all roles at once.
            book.set_role(Role::PreCandidate, book.term(), None, ctx);
            book.set_role(Role::Candidate, term, vote, ctx);
        }
        book.set_role(role, term, vote, ctx);
        if !ready.snapshot().is_empty() {
            book.installed(mark_of(ready.snapshot()), ctx);
        }
    }

    pub(super) fn vote_leaves(&mut self, term: u64, candidate: u64) {
        let candidate = node_of(candidate).expect("a vote is for somebody");
        self.book.note(Observation::VoteCast { term, candidate });
    }
}
