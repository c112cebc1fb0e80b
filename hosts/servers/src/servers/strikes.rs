//! What the strikes at calls mean for a node's supervisor: the kills to carry out, and the errors that excuse an exit.

use super::state::Step;
use super::{Servers, find_slot};
use crate::calls::FailedCall;
use simulator::FaultClass;
use simulator::internal::call::CallEffect;
use simulator::internal::supervisor::StopSignal;
use squall_hosting::hosted::MachineContext;

impl Servers {
    /// Notes the errors that calls have got in this event. That comes before any verdict on the event's exits.
    pub(super) fn note_failed_calls(&mut self) {
        let now = self.moment.now;
        for (job, failure) in self.machine.setup.calls().take_errors() {
            let life = &mut find_slot(&mut self.slots, job).life;
            life.call_failed_at = Some(now);
            life.has_failed_change |= failure == FailedCall::Change;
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
