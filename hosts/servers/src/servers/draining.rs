//! Judges the requests that a process has left unanswered in its shutdown.

use super::Slot;
use super::reports::Moment;
use super::state::{State, Step};
use crate::endings::place_on;
use crate::machine::Machine;
use simulator::internal::supervisor::Shutdown;
use simulator::{Duration, Exposure, FaultClass};
use squall_base::counts::counted;
use squall_base::plain;
use squall_hosting::endings::{JobEnd, describe_exit, quote_output_tail};
use squall_run::verdict::{Failure, FailureKind};

/// The first part of the signature.
const DRAINS: &str = "drains";
/// A process that has waited this long has tried to drain, and may give up a request that another fault holds up.
const PATIENCE: Duration = Duration::from_millis(1_000);

/// Returns whether anything but a stop may have kept a process from answering.
fn has_other_fault(faults: &Exposure) -> bool {
    let is_of_stop = |class| [FaultClass::Crash, FaultClass::Restart, FaultClass::Upgrade].contains(&class);
    let mut struck = faults.iter().filter(|(_, count)| *count > 0);
    struck.any(|(class, _)| !is_of_stop(class) && !crate::basis::NOISE.contains(&class))
}

impl Slot {
    /// Counts the requests that a process which has just ended has dropped, and fails the run if it `drains`.
    pub(super) fn judge_requests(
        &mut self,
        ended: &JobEnd,
        machine: &Machine,
        moment: Moment,
        faults: Option<&Exposure>,
    ) {
        let (State::Stopping { step, .. }, Some((signal, signalled_at))) = (self.state, self.life.signalled) else {
            return;
        };
        let how = match step {
            Step::Terminated { .. } => format!("has {} after SIG{signal}", describe_exit(&ended.end)),
            Step::Killed(Shutdown::Overdue) => {
                format!("has not ended within its `stop_grace` after SIG{signal}, and was killed")
            }
            // A fault has cut its shutdown short.
            Step::Ordered(_) | Step::Killed(_) => return,
        };
        let dropped = machine.requests.list_unanswered(self.job);
        let Some(first) = dropped.first() else { return };
        let name = &self.process.name;
        let mut record = machine.setup.record();
        let is_other_down = !record
            .order
            .list_unready(machine.setup.file)
            .iter()
            .all(|(_, job, _)| *job == self.job);
        let has_waited = moment.now.0 >= signalled_at.0 + PATIENCE.0;
        let is_excused = has_waited && (is_other_down || faults.is_some_and(has_other_fault))
            || self.life.struck_error.is_some()
            || self.life.lost_child_at.is_some()
            || self.follows_disk_error(machine, moment);
        if !self.process.drains || is_excused {
            return record.incidents.drop_requests(name, dropped.len() as u64);
        }
        drop(record);
        let message = format!(
            "{name} on {} {how}, with {} read and not answered: {}",
            moment.node,
            counted(dropped.len() as u64, "request"),
            plain::line(first)
        );
        let failure = Failure {
            details: quote_output_tail(&ended.output_tail),
            ..Failure::new(FailureKind::Safety, DRAINS, name, message)
        };
        let is_mistake = true;
        self.fail(place_on(failure, machine.me), is_mistake, moment.node, machine);
    }
}
