//! Routes each observation to the properties, in a fixed order, and updates the ghost state.
//!
//! Every check sees the state before the observation, and the ghost state is updated once all have passed. Violations
//! of disabled properties are ignored, except for `index-order`, which is never wrapped in `pass`. The ghost state
//! cannot represent what it rejects, so [`Properties::observe`] stops checking at that point.

use super::bounded_catch_up::AppendRejection;
use super::configuration::{ConfigurationId, Members};
use super::exactly_once::SessionCommand;
use super::ghost::{HardState, LogPosition};
use super::leader_progress::ProgressView;
use super::nothing_under_way::InFlightCounters;
use super::observation::{EntryMark, Observation, Role};
use super::violation::{PropertyResult, Step};
use super::{
    Properties, apply_order, commit_own_term, committed_durable, committed_immutable, configuration_of_log,
    elected_by_quorum, heartbeat_pause, index_order, leader_append_only, leader_completeness, monotonic_commit,
    monotonic_term, nothing_under_way, quiet_when_settled, state_machine_safety, transfer_when_caught_up,
};

impl Properties {
    /// Runs the checks deferred by events before `event`.
    #[inline(always)]
    pub(super) fn settle(&mut self, event: u64) -> PropertyResult {
        let verdict = self.configuration_of_log.settle(&self.ghost, event);
        self.enabled.pass(verdict)?;
        let verdict = self.one_change_at_a_time.settle(&self.ghost, event);
        self.enabled.pass(verdict)?;
        let verdict = self.transfer_holds_writes.settle(event);
        self.enabled.pass(verdict)
    }

    #[inline(always)]
    pub(super) fn check(&mut self, step: Step, observation: &Observation<'_>) -> PropertyResult {
        match *observation {
            Observation::Booted {
                term,
                voted_for,
                snapshot,
                entries,
            } => self.booted(step, HardState { term, voted_for }, snapshot, entries),
            Observation::Crashed => {
                self.ghost.node_mut(step.node).up = false;
                self.read_freshness.restarted(step);
                Ok(())
            }
            Observation::Damaged => {
                self.ghost.node_mut(step.node).damaged = true;
                self.leader_progress.damaged(step);
                Ok(())
            }
            Observation::Term { term } => self.term(step, term),
            Observation::Role { role, term } => self.role(step, role, term),
            Observation::Truncated { from } => self.truncated(step, from),
            Observation::Appended(entry) => self.appended(step, &entry),
            Observation::DurableHardState { term, voted_for } => {
                self.durable_hard_state(step, HardState { term, voted_for })
            }
            Observation::DurableTruncated { from } => {
                self.ghost.node_mut(step.node).durable_log.truncate(from);
                Ok(())
            }
            Observation::DurableAppended(entry) => self.durable_appended(step, &entry),
            Observation::VoteCast { term, candidate } => {
                let verdict = self.one_durable_vote.cast(&self.ghost, step, term, candidate);
                self.enabled.pass(verdict)?;
                self.enabled
                    .pass(self.election_restriction.voted(step, term, candidate))?;
                let ends = &self.election_restriction;
                self.pass_or_defer(self.fit_after_loss.voted(&self.ghost, ends, step, term, candidate))
            }
            Observation::Committed { index } => self.committed_up_to(step, index),
            Observation::Applied { entry, state_hash } => self.applied(step, &entry, state_hash),
            Observation::Installed { term, index } => self.installed(step, index, term),
            Observation::DurableInstalled { term, index } => self.durable_installed(step, index, term),
            Observation::ConfigurationAppended {
                index,
                voters,
                outgoing,
                learners,
            } => {
                let members = Members {
                    voters,
                    outgoing,
                    learners,
                };
                self.configuration_appended(step, index, members)
            }
            Observation::ConfigurationActive { index } => self.configuration_active(step, index),
            Observation::LeaderHeard { .. }
            | Observation::VoteAsked { .. }
            | Observation::PreVoteGranted { .. }
            | Observation::PreVoteReceived { .. } => self.check_hearing(step, observation),
            Observation::MemberSilent { .. }
            | Observation::MemberUnheard { .. }
            | Observation::MemberLost { .. }
            | Observation::MemberProgress { .. }
            | Observation::MemberRefused { .. }
            | Observation::Uncommitted { .. }
            | Observation::TransferBegun
            | Observation::TransferEnded
            | Observation::TransferOrdered { .. }
            | Observation::QuietOrdered { .. } => self.check_leader(step, observation),
            _ => self.check_client(step, observation),
        }
    }

    /// Handles observations of messages from leaders and candidates.
    fn check_hearing(&mut self, step: Step, observation: &Observation<'_>) -> PropertyResult {
        match *observation {
            Observation::LeaderHeard { term, clock } => self.no_disruption.leader_heard(step, term, clock),
            Observation::VoteAsked { term, clock } => self.no_disruption.vote_asked(&self.ghost, step, term, clock),
            Observation::PreVoteGranted { term, clock } => {
                let verdict = self.no_disruption.pre_vote_granted(&self.ghost, step, term, clock);
                return self.enabled.pass(verdict);
            }
            Observation::PreVoteReceived { term, from } => self.no_disruption.pre_vote_received(step, term, from),
            _ => unreachable!("these are all that a node hears"),
        }
        Ok(())
    }

    /// Handles observations of how a leader serves and tracks its members.
    fn check_leader(&mut self, step: Step, observation: &Observation<'_>) -> PropertyResult {
        match *observation {
            Observation::MemberSilent {
                member,
                silence,
                answered,
            } => self.enabled.pass(heartbeat_pause::silent(
                &self.ghost,
                step,
                self.timing,
                member,
                silence,
                answered,
            )),
            Observation::MemberUnheard { member, unheard, clock } => {
                let told = (member, unheard, clock);
                let verdict = self.check_quorum.unheard(&self.ghost, step, self.timing, told);
                self.enabled.pass(verdict)
            }
            Observation::MemberLost { member } => {
                self.leads_until_removed.lost(step, member);
                Ok(())
            }
            Observation::MemberProgress {
                member,
                acquaintance,
                match_index,
                next_index,
                messages,
                bytes,
            } => {
                let belief = ProgressView {
                    member,
                    acquaintance,
                    match_index,
                    next_index,
                };
                let verdict = self.leader_progress.believed(&self.ghost, step, belief);
                self.enabled.pass(verdict)?;
                let in_flight = InFlightCounters {
                    member,
                    messages,
                    bytes,
                    acknowledged: next_index == match_index + 1,
                };
                self.enabled
                    .pass(nothing_under_way::counted(&self.ghost, step, in_flight))
            }
            Observation::MemberRefused {
                member,
                acquaintance,
                prev_index,
                match_index,
                next_index,
            } => {
                let refused = AppendRejection {
                    member,
                    acquaintance,
                    prev_index,
                    match_index,
                    next_index,
                };
                let verdict = self.bounded_catch_up.refused(&self.ghost, step, refused);
                self.enabled.pass(verdict)
            }
            Observation::Uncommitted { bytes } => {
                self.enabled
                    .pass(nothing_under_way::uncommitted(&self.ghost, step, bytes))
            }
            Observation::TransferBegun => {
                self.transfer_holds_writes.begun(&self.ghost, step);
                Ok(())
            }
            Observation::TransferEnded => {
                self.transfer_holds_writes.ended(step);
                Ok(())
            }
            Observation::TransferOrdered { term, member } => {
                self.lease_promise.ordered(step, term);
                let verdict = transfer_when_caught_up::ordered(&self.ghost, &self.leader_progress, step, term, member);
                self.enabled.pass(verdict)
            }
            Observation::QuietOrdered { term, member } => {
                let verdict = quiet_when_settled::ordered(&self.ghost, &self.leader_progress, step, term, member);
                self.enabled.pass(verdict)
            }
            _ => unreachable!("these are all that a leader does for its members"),
        }
    }

    /// Handles observations of leases, reads and sessions, which do not affect the log.
    fn check_client(&mut self, step: Step, observation: &Observation<'_>) -> PropertyResult {
        let verdict = match *observation {
            Observation::LeaseHeld { until } => {
                self.enabled
                    .pass(self.lease_disjointness.held(&self.ghost, step, until))?;
                return self.pass_or_defer(self.lease_promise.held(&self.ghost, step, until));
            }
            Observation::LeaseDropped => {
                self.lease_disjointness.dropped(step);
                Ok(())
            }
            Observation::ReadAsked { read } => {
                self.read_freshness.asked(&self.ghost, step, read);
                Ok(())
            }
            Observation::ReadServed { read, index } => self.read_freshness.served(&self.ghost, step, read, index),
            Observation::SessionApplied {
                session,
                sequence,
                effect,
                reply,
            } => {
                let processed = SessionCommand {
                    session,
                    sequence,
                    effect,
                    reply,
                };
                self.session_applied(step, processed)
            }
            Observation::TransferReceived { term } => {
                let node = self.ghost.node_mut(step.node);
                node.transfer = node.transfer.max(Some(term));
                Ok(())
            }
            _ => unreachable!("what concerns logs, terms and roles was checked before"),
        };
        self.enabled.pass(verdict)
    }

    #[cold]
    #[inline(never)]
    fn booted(&mut self, step: Step, hard_state: HardState, snapshot: u64, entries: &[EntryMark]) -> PropertyResult {
        let damaged = std::mem::take(&mut self.ghost.node_mut(step.node).damaged);
        if !damaged {
            self.enabled
                .pass(monotonic_term::booted(&self.ghost, step, hard_state.term))?;
            let verdict = self.one_durable_vote.booted(&self.ghost, step, hard_state);
            self.enabled.pass(verdict)?;
        }
        index_order::booted(&self.ghost, step, snapshot, entries)?;
        let survivor = committed_immutable::survivor(&self.ghost, step).filter(|_| !damaged);

        self.fit_after_loss
            .boots(&self.ghost, step, snapshot + entries.len() as u64, damaged);
        if damaged {
            self.ghost.forfeit(step.node);
        }
        let base = self.committed_mark(snapshot);
        self.read_freshness.restarted(step);
        self.no_disruption.restarted(step);
        self.bounded_catch_up.restarted(step);
        self.proposal_outcome.restarted(step);
        self.lease_promise.booted(step, hard_state.term);
        self.transfer_holds_writes.ended(step);
        self.ghost.boot(step.node, hard_state, snapshot, base);
        // While the log repeats the committed one, it was checked before. Only the node's term is new.
        let repeated = entries
            .iter()
            .take_while(|entry| entry.term <= hard_state.term && self.repeats.find_state_after(entry).is_some())
            .count();
        for entry in &entries[..repeated] {
            self.ghost.recover_entry(step.node, self.committed_mark(entry.index));
        }
        for entry in &entries[repeated..] {
            self.enabled.pass(monotonic_term::appended(&self.ghost, step, entry))?;
            let mark = self.ghost.node(step.node).log.mark_next(entry);
            let verdict = self.log_matching.appended(&self.ghost, step, entry.index, mark);
            self.enabled.pass(verdict)?;
            self.ghost.recover_entry(step.node, mark);
        }
        self.configuration_of_log.changed(&self.ghost, step);
        self.election_restriction.booted(&self.ghost, step, hard_state.term);
        self.enabled
            .pass(committed_immutable::booted(&self.ghost, step, survivor))
    }

    #[cold]
    #[inline(never)]
    fn term(&mut self, step: Step, term: u64) -> PropertyResult {
        self.enabled.pass(monotonic_term::entered(&self.ghost, step, term))?;
        let verdict = self.no_disruption.entered(&self.ghost, step, term);
        self.enabled.pass(verdict)?;
        self.election_restriction.entered(&self.ghost, step, term);
        self.ghost.node_mut(step.node).term = term;
        Ok(())
    }

    #[cold]
    #[inline(never)]
    fn role(&mut self, step: Step, role: Role, term: u64) -> PropertyResult {
        self.enabled.pass(monotonic_term::entered(&self.ghost, step, term))?;
        let before = self.ghost.node(step.node);
        if (before.role, before.role_term) == (role, term) {
            return Ok(());
        }
        let verdict = self.no_disruption.entered(&self.ghost, step, term);
        self.enabled.pass(verdict)?;
        self.election_restriction.entered(&self.ghost, step, term);
        if role == Role::Candidate {
            self.election_restriction.campaigns(&self.ghost, step, term);
            let verdict = self.no_disruption.campaigns(&self.ghost, step, term);
            self.enabled.pass(verdict)?;
        }
        let verdict = self.leads_until_removed.changed(&self.ghost, step, role, term);
        self.enabled.pass(verdict)?;
        let verdict = self.legal_roles.changed(&self.ghost, step, role, term);
        self.enabled.pass(verdict)?;
        if role == Role::Leader {
            let verdict = self.election_safety.won(step, term);
            self.enabled.pass(verdict)?;
            if self.timing.is_some() {
                self.enabled
                    .pass(elected_by_quorum::won(&self.ghost, &self.one_durable_vote, step, term))?;
            }
            self.enabled.pass(leader_completeness::won(&self.ghost, step, term))?;
            let verdict = self.quorum_overlap.won(&self.ghost, step, term);
            self.enabled.pass(verdict)?;
        }
        let node = self.ghost.node_mut(step.node);
        node.term = term;
        node.role = role;
        node.role_term = term;
        Ok(())
    }

    #[cold]
    #[inline(never)]
    fn truncated(&mut self, step: Step, from: u64) -> PropertyResult {
        if from > self.ghost.node(step.node).log.last() {
            return Ok(());
        }
        self.enabled
            .pass(leader_append_only::truncated(&self.ghost, step, from))?;
        self.enabled
            .pass(committed_immutable::truncated(&self.ghost, step, from))?;
        self.fit_after_loss.shortens(&self.ghost, step, from.saturating_sub(1));
        let node = self.ghost.node_mut(step.node);
        node.log.truncate(from);
        node.truncated_from = node.truncated_from.min(from);
        node.membership.truncate(from);
        self.election_restriction.shortened(&self.ghost, step);
        self.configuration_of_log.changed(&self.ghost, step);
        Ok(())
    }

    fn appended(&mut self, step: Step, entry: &EntryMark) -> PropertyResult {
        let node = self.ghost.node(step.node);
        index_order::appended(step, &node.log, entry.index)?;
        self.enabled.pass(leader_append_only::appended(node, step, entry))?;
        self.enabled.pass(monotonic_term::appended(&self.ghost, step, entry))?;
        let mark = node.log.mark_next(entry);
        let verdict = self.log_matching.appended(&self.ghost, step, entry.index, mark);
        self.enabled.pass(verdict)?;
        self.transfer_holds_writes.appended(&self.ghost, step, entry.index);
        self.ghost.node_mut(step.node).log.push(mark);
        Ok(())
    }

    #[cold]
    #[inline(never)]
    fn durable_hard_state(&mut self, step: Step, hard_state: HardState) -> PropertyResult {
        self.enabled
            .pass(monotonic_term::durable(&self.ghost, step, hard_state.term))?;
        let verdict = self.one_durable_vote.durable(&self.ghost, step, hard_state);
        self.enabled.pass(verdict)?;
        self.ghost.node_mut(step.node).durable = hard_state;
        Ok(())
    }

    fn durable_appended(&mut self, step: Step, entry: &EntryMark) -> PropertyResult {
        let node = self.ghost.node(step.node);
        index_order::appended(step, &node.durable_log, entry.index)?;
        let mark = node.durable_log.mark_next(entry);
        let verdict = self.log_matching.appended(&self.ghost, step, entry.index, mark);
        self.enabled.pass(verdict)?;
        self.ghost.node_mut(step.node).durable_log.push(mark);
        Ok(())
    }

    fn committed_up_to(&mut self, step: Step, index: u64) -> PropertyResult {
        self.enabled
            .pass(monotonic_commit::advanced(&self.ghost, step, index))?;
        if index <= self.ghost.node(step.node).commit {
            return Ok(());
        }
        index_order::committed(&self.ghost, step, index)?;
        self.enabled
            .pass(state_machine_safety::committed(&self.ghost, step, index))?;
        self.enabled
            .pass(commit_own_term::committed(&self.ghost, step, index))?;
        let under = self.decides_under(step, index);
        self.enabled
            .pass(committed_durable::committed(&self.ghost, step, index, under))?;
        self.enabled
            .pass(leader_completeness::committed(&self.ghost, step, index))?;
        self.enabled
            .pass(self.lease_disjointness.committed(&self.ghost, step))?;
        let node = self.ghost.node(step.node);
        let under = under.unwrap_or(node.membership.active());
        if node.leads() && index > self.ghost.committed_last() {
            let verdict = self.quorum_overlap.committed(&self.ghost, step, index, under);
            self.enabled.pass(verdict)?;
            self.pass_or_defer(self.committed_acknowledged.committed(&self.ghost, step, index))?;
        }
        self.ghost.commit(step.node, index, under);
        let verdict = self.proposal_outcome.committed(&self.ghost, step);
        self.pass_or_defer(verdict)
    }

    fn applied(&mut self, step: Step, entry: &EntryMark, state_hash: u64) -> PropertyResult {
        self.enabled
            .pass(apply_order::applied(&self.ghost, step, entry.index))?;
        if self.ghost.committed(entry.index).is_none() {
            // Only reachable when apply-order is disabled.
            return Ok(());
        }
        if self.repeats.find_state_after(entry) != Some(state_hash) {
            self.applied_first(step, entry, state_hash)?;
        }
        self.ghost.node_mut(step.node).applied = entry.index;
        Ok(())
    }

    /// Checks an applied entry and a state that have not passed before.
    #[inline(never)]
    fn applied_first(&mut self, step: Step, entry: &EntryMark, state_hash: u64) -> PropertyResult {
        let is_committed = state_machine_safety::applied(&self.ghost, step, entry);
        let is_same_state = self.state_determinism.applied(step, entry.index, state_hash);
        // A violation that is ignored is no pass: a boot takes what is remembered for the committed log.
        if is_committed.is_ok() && is_same_state.is_ok() {
            self.repeats.remember_applied(entry, state_hash);
        }
        self.enabled.pass(is_committed)?;
        self.enabled.pass(is_same_state)
    }

    fn session_applied(&mut self, step: Step, command: SessionCommand) -> PropertyResult {
        let index = self.ghost.node(step.node).applied;
        if !self.repeats.has_command(index, command) {
            self.exactly_once.processed(&self.ghost, step, command)?;
            self.repeats.remember_command(index, command);
        }
        Ok(())
    }

    #[cold]
    #[inline(never)]
    fn installed(&mut self, step: Step, index: u64, term: u64) -> PropertyResult {
        index_order::installed(&self.ghost, step, index)?;
        self.enabled
            .pass(state_machine_safety::installed(&self.ghost, step, index, term))?;
        let node = self.ghost.node(step.node);
        self.enabled.pass(leader_append_only::installed(node, step, index))?;
        self.enabled
            .pass(monotonic_commit::advanced(&self.ghost, step, index))?;
        if index < self.ghost.node(step.node).commit {
            return Ok(());
        }
        let mark = self.committed_mark(index);
        self.fit_after_loss.shortens(&self.ghost, step, 0);
        self.ghost.install(step.node, index, mark);
        self.election_restriction.shortened(&self.ghost, step);
        self.configuration_of_log.changed(&self.ghost, step);
        Ok(())
    }

    #[cold]
    #[inline(never)]
    fn durable_installed(&mut self, step: Step, index: u64, term: u64) -> PropertyResult {
        index_order::installed(&self.ghost, step, index)?;
        self.enabled
            .pass(state_machine_safety::installed(&self.ghost, step, index, term))?;
        let mark = self.committed_mark(index);
        self.ghost.node_mut(step.node).durable_log.install(index, mark);
        Ok(())
    }

    #[cold]
    #[inline(never)]
    fn configuration_appended(&mut self, step: Step, index: u64, members: Members<'_>) -> PropertyResult {
        self.enabled
            .pass(configuration_of_log::told(&self.ghost, step, index, members))?;
        self.transfer_holds_writes.is_configuration(step, index);
        let node = self.ghost.node(step.node);
        let Some(mark) = node.log.mark(index) else {
            // Only reachable when configuration-of-log is disabled.
            return Ok(());
        };
        let base = node.membership.placed()[0].index;
        if index == 0 {
            let id = self.ghost.admit_configuration(members);
            self.ghost.configurations.found(id);
            self.ghost.node_mut(step.node).membership.set_base(id);
        } else if index > base && index != node.snapshot {
            let before = node.membership.at(index - 1);
            self.one_change_at_a_time.appended(&self.ghost, step, index, before);
            self.ghost.place_configuration(step.node, index, mark.chain, members);
            self.leads_until_removed.appended(&self.ghost, step, index);
        }
        self.configuration_of_log.changed(&self.ghost, step);
        Ok(())
    }

    #[cold]
    #[inline(never)]
    fn configuration_active(&mut self, step: Step, index: u64) -> PropertyResult {
        self.enabled
            .pass(configuration_of_log::activated(&self.ghost, step, index))?;
        let membership = &mut self.ghost.node_mut(step.node).membership;
        let id = membership.at(index).id;
        membership.activate(step.at.event, id);
        self.configuration_of_log.changed(&self.ghost, step);
        Ok(())
    }

    /// If the node is a leader, returns a configuration in which its entry at `index` has a quorum of copies.
    fn decides_under(&self, step: Step, index: u64) -> Option<ConfigurationId> {
        let node = self.ghost.node(step.node);
        if !node.leads() {
            return None;
        }
        let mark = node.log.mark(index);
        let mark = mark.expect("a commit index within the log was checked by index-order");
        self.ghost.decides_under(step.node, step.at.event, index, mark)
    }

    /// The position at `index` in the committed log.
    fn committed_mark(&self, index: u64) -> LogPosition {
        let mark = self.ghost.committed_mark(index);
        mark.expect("a snapshot of committed entries was checked by index-order")
    }
}
