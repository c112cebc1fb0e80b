//! What the strikes at calls mean for a node's supervisor: the kills to carry out, and the errors that excuse an exit.

use super::state::{State, Step, StruckError};
use super::{READY_WITHIN, Servers, Slot, find_slot};
use crate::calls::Setback;
use simulator::internal::call::CallEffect;
use simulator::internal::supervisor::StopSignal;
use simulator::{Duration, FaultClass, LocalTime};
use squall_hosting::GRACE;
use squall_hosting::hosted::MachineContext;

impl Servers {
    /// Notes the errors and the waits that strikes have caused in this event, before any verdict on its exits.
    pub(super) fn note_setbacks(&mut self) {
        let now = self.moment.now;
        for (job, setback) in self.machine.setup.calls().take_setbacks() {
            let slot = find_slot(&mut self.slots, job);
            let error = match setback {
                Setback::Wait(length) => {
                    slot.allow_for_wait(length, now);
                    continue;
                }
                Setback::ShortWrite => StruckError::ShortWrite,
                _ if slot.is_stopped() => StruckError::FailureInShutdown,
                Setback::FailedChange | Setback::FailedCall => StruckError::Failure,
            };
            let life = &mut slot.life;
            life.struck_error = life.struck_error.max(Some(error));
            life.may_exit_until = life.may_exit_until.max(Some(LocalTime(now.0 + GRACE.0)));
            life.has_failed_change |= setback == Setback::FailedChange;
        }
    }

    /// Kills the processes that have made their last call. The next event does that before any code runs.
    pub(super) fn kill_struck_processes(&mut self, context: &mut dyn MachineContext) {
        for slot in &mut self.slots {
            if !self.machine.kernel.is_struck(slot.job) {
                continue;
            }
            let who = (self.machine.me, slot.job);
            let Some((effect, downtime)) = self.machine.setup.calls().take_kill(who, &slot.process.name, context)
            else {
                continue;
            };
            if effect == CallEffect::PowerCut {
                return context.cut_power(downtime);
            }
            let (_, exposure) = context.call_faults();
            exposure.add(FaultClass::Crash);
            exposure.add(FaultClass::Restart);
            // A process that is shutting down stays down for as long as its stop says.
            if !slot.is_stopped() {
                slot.life.downtime = Some(downtime);
            }
            slot.state.stop(Step::Ordered(StopSignal::Kill));
        }
    }
}

impl Slot {
    /// Moves the deadlines of a process that a strike keeps waiting, since that time does not count against it.
    fn allow_for_wait(&mut self, length: Duration, now: LocalTime) {
        if let Some(until) = self.life.may_exit_until.as_mut().filter(|until| now <= **until) {
            until.0 += length.0;
        }
        if let State::Stopping {
            step: Step::Terminated { killed_at, .. },
            ..
        } = &mut self.state
        {
            killed_at.0 += length.0;
        }
    }

    /// Returns whether an exit at this time may be its answer to an error that a strike has given it.
    pub(super) fn follows_failed_call(&self, now: LocalTime) -> bool {
        // A start may take long to give up. If it fails for another reason, the next one will too. But a process
        // need not print its `ready` line twice.
        let is_starting = matches!(self.state, State::Starting { .. }) && self.life.find_age(now) <= READY_WITHIN;
        let has_failed_start = is_starting && self.life.struck_error > Some(StruckError::ShortWrite);
        has_failed_start || self.life.may_exit_until.is_some_and(|until| now <= until)
    }
}
