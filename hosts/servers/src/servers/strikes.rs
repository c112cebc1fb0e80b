//! What the strikes at calls mean for a node's supervisor: the kills to carry out, and the errors that excuse an exit.

use super::state::{State, Step};
use super::{Servers, Slot, find_slot};
use crate::calls::Setback;
use simulator::internal::call::CallEffect;
use simulator::internal::supervisor::StopSignal;
use simulator::{FaultClass, LocalTime};
use squall_hosting::GRACE;
use squall_hosting::hosted::MachineContext;

impl Servers {
    /// Notes the errors and the waits that strikes have caused in this event, before any verdict on its exits.
    pub(super) fn note_setbacks(&mut self) {
        let now = self.moment.now;
        for (job, setback) in self.machine.setup.calls().take_setbacks() {
            let life = &mut find_slot(&mut self.slots, job).life;
            let until = life.may_exit_until.unwrap_or(LocalTime::ZERO);
            life.may_exit_until = match setback {
                Setback::FailedChange | Setback::FailedCall => Some(until.max(LocalTime(now.0 + GRACE.0))),
                // The time in which a strike keeps the process from exiting does not count against it.
                Setback::Wait(length) if now <= until => Some(LocalTime(until.0 + length.0)),
                Setback::Wait(_) => life.may_exit_until,
            };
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
    /// Returns whether an exit at this time may be its answer to an error that a strike has given it.
    pub(super) fn follows_failed_call(&self, now: LocalTime) -> bool {
        // A start may take any time to give up. If it fails for another reason, the next one will too.
        let is_starting = matches!(self.state, State::Starting { .. });
        self.life
            .may_exit_until
            .is_some_and(|until| now <= until || is_starting)
    }
}
