//! Reports a server's actions to the checkers and the trace, by inspecting the library after each input.

use super::log::describe;
use super::node::{Ctx, Server};
use noraft::{LogIndex, Message};
use squall::{logbook::Role, prelude::*};

impl Server {
    /// Reports the changes caused by an input. A leader's commit is reported only once durable, because it is not
    /// visible earlier.
    pub(super) fn report(&mut self, ctx: &mut Ctx<'_>) {
        let (book, raft, log) = (&mut self.book, &self.raft, self.raft.log().entries());
        let role = match raft.role() {
            noraft::Role::Follower => Role::Follower,
            noraft::Role::Candidate => Role::Candidate,
            // A sole voter leads before its term is durable. Nobody can see that, so it is reported after the sync.
            noraft::Role::Leader if raft.actions().save_current_term => return,
            noraft::Role::Leader => Role::Leader,
        };
        let (term, commit) = (raft.current_term().get(), raft.commit_index().get());
        let last = log.last_position().index.get();
        let is_own = |index: &u64| log.get_term(LogIndex::new(*index)) == Some(raft.current_term());
        let entry_at = |index| describe(log, index, &self.commands);
        if book.role() == Role::Leader && role != Role::Leader && term == book.term() {
            // It has committed its own removal.
            book.mirror(last, entry_at, ctx);
            book.committed(commit, ctx);
        } else if book.role() != Role::Leader && role == Role::Leader {
            // The entries of earlier terms predate the election. With a single voter, that includes the founding entry.
            book.mirror(last - (1..=last).rev().take_while(is_own).count() as u64, entry_at, ctx);
        }
        book.set_role_without_pre_vote(role, term, None, ctx);
        let (before, was_joint) = (book.configuration_index(), !book.members().outgoing.is_empty());
        book.mirror(last, entry_at, ctx);
        if role == Role::Leader && commit <= book.durable_index() {
            book.committed(commit, ctx);
        } else if role == Role::Leader && was_joint && before != book.configuration_index() {
            // It has become the sole voter: one input committed the joint configuration, and then the new one.
            if let Some(joint) = (before..commit).find(is_own) {
                book.committed(joint, ctx);
            }
        }
    }

    /// Reports a vote or an acknowledgement that has left. A reply names the end of the log even if it does not match,
    /// or goes to a deposed leader. It can lead to a commit only if that entry is of the receiver's term.
    pub(super) fn report_sent(&mut self, to: NodeId, call: &Message) {
        let (term, book) = (call.term().get(), &mut self.book);
        let is_to_leader = term < book.term() || self.raft.voted_for() == Some(u64::from(to.0).into());
        let mut vote = |candidate| book.note(Observation::VoteCast { term, candidate });
        match call {
            Message::RequestVoteCall { from, .. } => vote(from.get() as u32),
            Message::RequestVoteReply { vote_granted: true, .. } => vote(to.0.into()),
            Message::AppendEntriesReply { last_position: at, .. } if !is_to_leader || at.term.get() < term => {}
            Message::AppendEntriesReply { last_position: at, .. } => book.acknowledged(to, term, at.index.get()),
            _ => {}
        }
    }
}
