//! Looks for cues in each step of the fault phase. A cue is something that a fault can wait for in any system, such as
//! a restart. Each occurrence, called a sign, goes to `triggers`, which holds the waiting faults.

use super::Run;
use crate::system::Runnable;
use simulator::{NodeId, Process, Step, StepKind};
use squall_scenario::scenario::Cue;

impl<S: Runnable> Run<'_, S> {
    #[inline(always)]
    pub(super) fn look_for_cues(&mut self, step: &Step) {
        if self.cues.is_some() {
            self.pass_on_cues(step);
        }
    }

    /// Returns whether a node considers itself the primary. A system tells so through its process or its status.
    pub(super) fn leads(&self, node: NodeId) -> bool {
        let status = self.statuses[node.index()];
        self.world.process(node).is_some_and(Process::is_primary)
            || status.is_some_and(|status| status.is_primary == Some(true))
    }

    /// For a system that reports no roles, faults that target the leader hit the guessed one. Updates that guess, and
    /// returns whether it is the node of the step, which may also say that it `leads`.
    #[inline(never)]
    fn guess_leader(&mut self, step: &Step, leads: bool) -> bool {
        let traffic = self.world.take_traffic();
        let (Some(guess), Some(cues)) = (&mut self.leader, &mut self.cues) else {
            return false;
        };
        guess.observe(step, leads, &traffic);
        self.world.presume_primary(guess.leader());
        let is_guessed = guess.leader() == step.node;
        if let Some(candidate) = guess.take_candidate() {
            cues.note_candidate(candidate);
        }
        is_guessed
    }

    /// Finds the cues in one step, such as a new leader or a message of some kind, and triggers their faults.
    #[inline(never)]
    fn pass_on_cues(&mut self, step: &Step) {
        let mut leads = step.node.is_some_and(|node| self.leads(node));
        if self.leader.is_some() {
            leads |= self.guess_leader(step, leads);
        }
        let Some(cues) = &mut self.cues else { return };
        // A hold is a fault that keeps messages back. The first message that it catches is a cue.
        cues.find_catches(self.world.count_effective(), |id| self.world.is_effective(id));
        match (step.kind, step.node) {
            (StepKind::Restarted, Some(node)) => cues.note_restart(node, self.world.broken_promises(node)),
            (StepKind::Held { id }, Some(node)) => cues.note_hold(id, node),
            (StepKind::Released { id }, _) => cues.note_release(id),
            _ => {}
        }
        if let Some(node) = step.node {
            // A system reports its term, or epoch, either in its status or in its log observations. The source that
            // it does not use gives 0, so the larger of the two is the term.
            let epoch = self.statuses[node.index()].map_or(0, |status| status.epoch);
            cues.note_standing(node, leads, epoch.max(self.watcher.term_of(node.index())));
        }
        if let StepKind::Response { from, client } = step.kind
            && let Some(client) = self.world.client(client).client()
            && client.has_updated_since(step.seq)
        {
            cues.note_answer(from);
        }
        self.world.take_departures(|departure| cues.note_departure(departure));
        for &sign in cues.signs() {
            self.triggers.take_sign(step.time, sign);
            if let (Some(aim), Cue::NewLeader) = (&mut self.aim, sign.cue) {
                aim.note_new_leader(step.time, sign.node);
            }
        }
        cues.end_step();
        if self.aim.as_ref().is_some_and(|aim| aim.has_prompts()) {
            self.schedule_calls();
        }
    }
}
