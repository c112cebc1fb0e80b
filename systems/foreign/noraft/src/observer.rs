//! Reports a server's actions to the checkers and the trace, by inspecting the library after each input.

use super::log::describe;
use super::node::{Ctx, Server};
use noraft::LogIndex;
use squall::logbook::Role;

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
}
