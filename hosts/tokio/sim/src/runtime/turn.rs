//! The harness's turn, while all tasks wait: it delivers what has arrived, and carries out what the tasks have done.

use super::{Owner, delays};
use crate::machine::Machine;
use crate::machine::packet::Packet;
use crate::os::Os;
use simulator::Endpoint;
use simulator::internal::delays::Delays;

/// What a turn works on.
pub(super) struct Turn<'a> {
    pub machine: &'a Machine,
    pub os: &'a Os,
    pub delays: Delays,
    pub now: u64,
}

impl Turn<'_> {
    /// Wakes the tasks that the event is for.
    #[inline]
    pub(super) fn deliver(&self, packet: &mut Option<(Endpoint, Packet)>, owner: &mut impl Owner) {
        let state = &mut *self.machine.lock();
        state.late_tasks.release(self.now, &mut state.late_notes);
        state.sockets.expire(self.now, owner);
        if let Some((from, packet)) = packet.take() {
            state.sockets.receive(from, packet, self.now, owner);
        }
    }

    /// Carries out the tasks' effects, and returns whether they may have more to do.
    #[inline]
    pub(super) fn flush(&self, owner: &mut impl Owner) -> bool {
        // A task has blocked its thread, as with `thread::sleep`. What it did next must wait for the world's time.
        if self.os.time.is_ahead_of(self.now) {
            return false;
        }
        let mut state = self.machine.lock();
        if state.has_reports() {
            drop(state);
            self.pass_on_reports(owner);
            state = self.machine.lock();
        }
        // Tasks cannot draw, so draw ahead whether their next read or write is cut short.
        state.cuts.refill(owner.stream());
        let has_delivered = state.sockets.flush(self.now, owner);
        let has_jobs = state.has_jobs();
        drop(state);
        let has_served = owner.serve_disk(self.machine, has_jobs);
        // A disk operation may have cut the power. No task may run after that: it could see its writes vanish.
        if owner.has_lost_power() {
            return false;
        }
        let have_threads_run = self
            .os
            .threads
            .run_due(self.now, &mut || delays::draw_for_thread(self.delays, owner));
        has_delivered || has_served || have_threads_run
    }

    #[inline(never)]
    fn pass_on_reports(&self, owner: &mut impl Owner) {
        let mut state = self.machine.lock();
        for note in state.late_notes.drain(..) {
            delays::tell_late_task(note, owner);
        }
        // A report may hold a closure of the code under test, which must not run under the machine's lock.
        let reports = std::mem::take(&mut state.reports);
        drop(state);
        for report in reports {
            owner.report(*report.downcast().expect("only a host reports"));
        }
        for (kind, fields) in self.machine.lock().notes.drain(..) {
            owner.note(kind, fields);
        }
    }
}
