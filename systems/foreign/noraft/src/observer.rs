//! Reports a server's actions to the checkers and the trace, by inspecting the library after each input.

use super::log::{Commands, Configuration, Entries, mark};
use super::node::Snapshot;
use noraft::{Log, LogEntries, LogIndex, LogPosition, Node};
use squall::checker::properties::Role;
use squall::logbook::{LogWrite, Logbook, RecoveredState};
use squall::prelude::*;
use std::collections::BTreeSet;

pub(crate) struct Observer {
    pub(crate) book: Logbook,
    /// The log as last reported, and the indices of its configurations.
    entries: LogEntries,
    configurations: BTreeSet<u64>,
    /// The last entry that is durable.
    durable: u64,
}

impl Observer {
    /// Reports that a server has started with this log.
    pub(crate) fn new<P: Process>(term: u64, log: &Log, commands: &Commands, ctx: &mut Context<'_, P>) -> Self {
        let (snapshot, entries) = (mark(log.snapshot_position()), Entries::of(log.entries(), commands));
        let found = RecoveredState {
            term,
            vote: None,
            snapshot,
            entries: entries.marks(),
            commit: snapshot.index,
        };
        let mut told = Self {
            book: Logbook::new(found, ctx),
            entries: log.entries().clone(),
            configurations: BTreeSet::new(),
            durable: log.last_position().index.get(),
        };
        let first = (snapshot.index > 0).then(|| (snapshot.index, Configuration::of(log.snapshot_config())));
        let first = first.iter().map(|(index, members)| (*index, members));
        told.holds(first.chain(entries.configurations()), ctx);
        told
    }

    /// Reports the changes caused by an input. A leader's commit is reported only once durable, because it is not
    /// visible earlier.
    pub(crate) fn tell<P: Process>(&mut self, node: &Node, commands: &Commands, ctx: &mut Context<'_, P>) {
        let (role, term, commit) = (node.role(), node.current_term().get(), node.commit_index().get());
        if self.book.role() == Role::Leader && self.book.term() == term && !role.is_leader() {
            // It has committed its own removal.
            self.log(node.log().entries(), node, commands, ctx);
            self.book.committed(commit, ctx);
        }
        if role.is_leader() && self.book.role() != Role::Leader {
            // The entries of earlier terms predate the election. With a single voter, that includes the founding entry.
            let mut before = node.log().entries().clone();
            while before.last_position().term.get() == term {
                before.truncate(before.len() - 1);
            }
            self.log(&before, node, commands, ctx);
        }
        if role != noraft::Role::Follower && (self.book.role() == Role::Follower || self.book.term() != term) {
            // The properties expect a pre-vote before each election.
            self.book.note(Observation::Role {
                role: Role::PreCandidate,
                term: self.book.term(),
            });
            self.book.set_role(Role::Candidate, term, None, ctx);
        }
        let role = match role {
            noraft::Role::Follower => Role::Follower,
            noraft::Role::Candidate => Role::Candidate,
            noraft::Role::Leader => Role::Leader,
        };
        self.book.set_role(role, term, None, ctx);
        let before = self.configurations.last().copied();
        let config = before.and_then(|index| node.log().get_position_and_config(LogIndex::new(index)));
        let was_joint = config.is_some_and(|(_, config)| config.is_joint_consensus());
        self.log(node.log().entries(), node, commands, ctx);
        if role == Role::Leader && commit <= self.durable {
            self.book.committed(commit, ctx);
        } else if role == Role::Leader && before != self.configurations.last().copied() {
            // It has become the sole voter: one input committed the joint configuration, and then the new one.
            let own = |index: &u64| node.log().entries().get_term(LogIndex::new(*index)) == Some(node.current_term());
            if let Some(joint) = before.filter(|_| was_joint).and_then(|joint| (joint..commit).find(own)) {
                self.book.committed(joint, ctx);
            }
        }
    }

    fn log<P: Process>(&mut self, now: &LogEntries, node: &Node, commands: &Commands, ctx: &mut Context<'_, P>) {
        let mut last = now.last_position().index.min(self.entries.last_position().index);
        while now.get_term(last) != self.entries.get_term(last) {
            last = LogIndex::new(last.get() - 1);
        }
        self.book.truncated(last.get(), ctx);
        let gone = self.configurations.split_off(&(last.get() + 1));
        let term = now.get_term(last).expect("both have this entry");
        let behind = now.since(LogPosition::new(term, last)).expect("it has this entry");
        let behind = Entries::of(&behind, commands);
        self.book.appended(&behind.marks(), ctx);
        self.holds(behind.configurations(), ctx);
        if !gone.is_empty() && behind.configurations().next().is_none() {
            // The server reverts to the previous configuration.
            let index = self.configurations.last().copied().unwrap_or_default();
            self.book
                .acts_under(index, &Configuration::of(node.config()).told(), ctx);
        }
        self.entries = now.clone();
    }

    /// Reports that the log holds these configurations, and that the last is active.
    fn holds<'a, P: Process>(
        &mut self,
        configurations: impl Iterator<Item = (u64, &'a Configuration)>,
        ctx: &mut Context<'_, P>,
    ) {
        for (index, members) in configurations {
            self.book.holds(index, &members.told());
            self.configurations.insert(index);
            self.book.acts_under(index, &members.told(), ctx);
        }
    }

    /// Reports that a leader's snapshot replaced the state and the log.
    pub(crate) fn installed<P: Process>(&mut self, snapshot: &Snapshot, ctx: &mut Context<'_, P>) {
        self.book.installed(snapshot.last, ctx);
        self.entries = LogEntries::new(super::log::position(snapshot.last));
        self.configurations.clear();
        self.holds([(snapshot.last.index, &snapshot.members)].into_iter(), ctx);
    }

    /// Reports that `written` is durable.
    pub(crate) fn durable(&mut self, written: LogWrite) {
        let last = written.entries.last().map(|entry| entry.index);
        let installed = written.installed.map(|last| last.index);
        self.durable = last.or(installed).unwrap_or(self.durable);
        self.book.durable(written);
    }
}
