//! Handles the library's output, following the numbered steps of "Processing the `Ready` State" in
//! <https://docs.rs/raft/0.7.0/raft/>, in the asynchronous form described there.

use super::log::{decoded, encoded, mark, node_of, pack_snapshot};
use super::members::{self, told};
use super::message::RaftMessage;
use super::node::{Ctx, Server};
use super::settings::Mutant;
use raft::StateRole;
use raft::prelude::*;
use squall::kit::{self, Change};
use squall::logbook::Role;
use squall::prelude::*;

/// A `Ready` that was written, and waits for its sync. The library numbers them from 1.
#[derive(Default)]
pub(super) struct PendingReady {
    pub number: u64,
    pub has_entries: bool,
}

impl Server {
    /// Processes each `Ready` until the library has none left.
    pub(super) fn ready(&mut self, ctx: &mut Ctx<'_>) {
        self.release(ctx);
        while self.raft.has_ready() {
            let mut ready = self.raft.ready();
            self.report_role(ctx);
            // 1. Messages that need not wait. A sole voter's would show its win to any learner (raft-rs-1).
            self.log.book.reveal_win();
            let messages = self.address(ready.take_messages());
            self.log.send(messages, ctx);
            // 2., 4. and 5. A leader's snapshot, new entries and the hard state.
            self.stage(&ready, ctx);
            self.log.book.committed(self.raft.raft.raft_log.committed, ctx);
            for state in ready.take_read_states() {
                let read = u64::from_le_bytes(state.request_ctx.try_into().expect("as it was given"));
                self.service.confirm_read(read, state.index);
            }
            self.service.serve_reads(&mut self.log.book, ctx);
            // 3. Entries that are committed, and durable here.
            for entry in ready.take_committed_entries() {
                self.apply(&entry, ctx);
            }
            self.service.serve_reads(&mut self.log.book, ctx);
            // 6. Messages that wait until all of that is durable.
            let mut messages = self.address(ready.take_persisted_messages());
            if self.has(Mutant::ReadyOutOfOrder) && !ready.must_sync() {
                self.log.send(std::mem::take(&mut messages), ctx);
            }
            let (number, has_entries) = (ready.number(), !ready.entries().is_empty());
            match self.config.settings.skips_syncs && !ready.must_sync() {
                true => self.log.defer(messages, PendingReady { number, has_entries }, ctx),
                false => self.log.flush(messages, PendingReady { number, has_entries }, ctx),
            }
            // 7. Advance to the next `Ready`.
            self.raft.advance_append_async(ready);
            self.quit_if_removed();
            self.release(ctx);
        }
        self.take_snapshot(ctx);
    }

    /// Tells the library which writes are now durable.
    fn release(&mut self, ctx: &mut Ctx<'_>) {
        while let Some(pending) = self.log.release(ctx) {
            self.raft.on_persist_ready(pending.number);
        }
        // The library must learn that a leader's snapshot is durable before it learns that it is applied.
        let persisted = self.raft.raft.raft_log.persisted;
        self.raft.advance_apply_to(self.service.applied().min(persisted));
    }

    fn report_role(&mut self, ctx: &mut Ctx<'_>) {
        let (raft, book) = (&self.raft.raft, &mut self.log.book);
        let vote = node_of(raft.vote).map(|node| node.0.into());
        let role = match raft.state {
            StateRole::Follower => Role::Follower,
            StateRole::PreCandidate => Role::PreCandidate,
            StateRole::Candidate => Role::Candidate,
            StateRole::Leader => Role::Leader,
        };
        if role == Role::Leader && matches!(book.role(), Role::Follower | Role::PreCandidate) {
            // A sole voter elects itself, passing through all roles at once.
            book.set_role(Role::PreCandidate, book.term(), None, ctx);
            book.set_role(Role::Candidate, raft.term, vote, ctx);
        }
        book.set_role(role, raft.term, vote, ctx);
    }

    fn address(&mut self, messages: Vec<Message>) -> Vec<(NodeId, RaftMessage)> {
        // "If it contains a MsgSnap message, the application MUST report back": `node` does.
        let snapshots = messages.iter().filter(|message| message.has_snapshot());
        self.snapshots.extend(snapshots.map(|message| (message.to, 0)));
        let address = |message: Message| Some((node_of(message.to)?, RaftMessage(message)));
        messages.into_iter().filter_map(address).collect()
    }

    fn stage(&mut self, ready: &Ready, ctx: &mut Ctx<'_>) {
        let convert = |hard: &HardState| kit::HardState::new(hard.term, node_of(hard.vote), hard.commit);
        let snapshot = Some(ready.snapshot()).filter(|snapshot| !snapshot.is_empty());
        let entries = ready.entries().iter().map(encoded).collect();
        let change = Change::new(ready.hs().map(convert), snapshot.map(encoded), entries);
        self.raft.mut_store().memory.apply(&change);
        self.log.stage(change, ctx);
        if let Some(snapshot) = snapshot {
            self.restore(snapshot, ctx);
        }
        if let Some(first) = ready.entries().iter().find(|entry| members::is_change(entry)) {
            self.report_configurations(first.index);
        }
    }

    /// Replaces the state and the configuration with those of a snapshot.
    pub(super) fn restore(&mut self, snapshot: &Snapshot, ctx: &mut Ctx<'_>) {
        let meta = snapshot.get_metadata();
        let state = (!snapshot.data.is_empty()).then(|| kit::decode(&snapshot.data));
        self.service.restore(meta.index, state.unwrap_or_default());
        self.members = meta.get_conf_state().clone();
        self.log.book.configured(meta.index, &told(&self.members), ctx);
    }

    /// Reports the configurations in the log, from index `first` on.
    pub(super) fn report_configurations(&mut self, first: u64) {
        for (index, members) in members::list(&self.raft.store().memory).range(first..) {
            self.log.book.holds(*index, &told(members));
        }
    }

    /// Step 3, except that an empty entry is processed too, because the library uses one to leave a joint
    /// configuration.
    fn apply(&mut self, entry: &Entry, ctx: &mut Ctx<'_>) {
        let mut answer = None;
        if members::is_change(entry) {
            if !(entry.data.is_empty() && self.has(Mutant::EmptyEntriesSkipped)) {
                let change: ConfChangeV2 = decoded(&entry.data);
                self.members = kit::require(self.raft.apply_conf_change(&change), "the members cannot change");
                answer = (!change.context.is_empty()).then(|| (kit::decode(&change.context), Reply::Done));
            }
        } else if !entry.data.is_empty() {
            let command: Command = kit::decode(&entry.data);
            answer = Some((command.session, command.sequence)).zip(self.service.execute(&command));
        }
        self.service.advance(mark(entry), &answer, &mut self.log.book, ctx);
        if members::is_change(entry) {
            self.log.book.acts_under(entry.index, &told(&self.members), ctx);
        }
        if let Some(((session, sequence), reply)) = answer
            && let Some((client, request)) = self.service.take(&session)
            && request.sequence == sequence
        {
            self.service.respond(client, &request, reply, ctx);
        }
    }

    /// Makes a removed leader step down. The library would keep leading after applying the removal, and panic at its
    /// next commit. So does a leader that has become the learner of a sole voter: it would confirm reads by itself.
    fn quit_if_removed(&mut self) {
        let (raft, members, settings) = (&mut self.raft.raft, &self.members, &self.config.settings);
        let has_sole_voter = members.voters.len() == 1 && members.voters_outgoing.is_empty();
        let quits = match raft.prs().get(raft.id) {
            None => settings.removed_leader_quits,
            Some(_) => settings.demoted_leader_quits && has_sole_voter && !raft.promotable(),
        };
        if quits && raft.state == StateRole::Leader {
            raft.become_follower(raft.term, raft::INVALID_ID);
        }
    }

    /// Takes a snapshot if one is due, including the configuration as of the applied index.
    fn take_snapshot(&mut self, ctx: &mut Ctx<'_>) {
        let (log, applied) = (self.raft.mut_store(), self.service.applied());
        let before = log.memory.covered().index;
        if log.is_newer_wanted.take() && applied > before || self.service.is_snapshot_due(before) {
            let members = match self.config.mutant {
                Some(Mutant::SnapshotOfFounders) => members::founders(&self.config.kit),
                _ => self.members.clone(),
            };
            let term = log.memory.term(applied).expect("what is applied is stored");
            let snapshot = pack_snapshot(applied, term, members, Some(&self.service.snapshot()));
            self.log.compact(&snapshot, ctx);
            log.memory.compact(snapshot, self.config.settings.snapshot_tail);
        }
    }
}
