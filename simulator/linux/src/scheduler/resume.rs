//! Runs the real thread to its next stop that is the same in every run, past the timer and our own breakpoints.

use crate::host::{End, Host};
use crate::kernel::Kernel;
use crate::loops::{Computation, Progress};
use crate::outcome::lose_control;
use crate::places::Hit;
use crate::thread::{Resumption, State, ThreadId};
use squall_tracer::Stop;

/// The memory is measured at every so many stops, and whenever a thread has computed for a while.
const STOPS_PER_MEASUREMENT: u64 = 4_096;

impl Kernel {
    /// Returns `None` if the thread has given way without a stop of its own.
    pub(crate) fn run_to_stop(&mut self, id: ThreadId, host: &mut dyn Host) -> Result<Option<Stop>, End> {
        let has_breakpoints = self.places.is_active();
        if has_breakpoints {
            self.prepare_places(id);
        }
        loop {
            let hit = match self.resume_among_loops(id, host)? {
                Progress::Stop(Stop::Fault(libc::SIGTRAP)) if has_breakpoints => self.take_breakpoint(id, host)?,
                Progress::Stop(stop) => return Ok(Some(stop)),
                Progress::Pause(until) => {
                    self.threads.get(id).schedule.state = State::Late(until, Resumption::Plain);
                    return Ok(None);
                }
            };
            match hit {
                Hit::GoesOn => continue,
                Hit::Stopped(stop) => return Ok(Some(stop)),
                Hit::EndsEvent => {
                    self.events.cut_short();
                    self.threads.make_ready(id, Resumption::Plain);
                }
                Hit::Held(until) => {
                    let schedule = &mut self.threads.get(id).schedule;
                    schedule.state = State::Late(until, Resumption::Plain);
                    schedule.is_at_hold = true;
                }
            }
            return Ok(None);
        }
    }

    /// Runs the real thread until it stops by itself, or at a breakpoint.
    pub(crate) fn resume(&mut self, id: ThreadId, host: &mut dyn Host) -> Result<Stop, End> {
        self.threads.stops += 1;
        if self.threads.stops.is_multiple_of(STOPS_PER_MEASUREMENT) {
            self.check_memory()?;
        }
        let nudges = if self.threads[id].looping.has_slow_clock() {
            0
        } else {
            self.clock.offer_nudges(&self.clock_page)
        };
        let stop = self.resume_past_timer(id, host);
        self.clock.withdraw_nudges(&self.clock_page, nudges);
        stop
    }

    fn resume_past_timer(&mut self, id: ThreadId, host: &mut dyn Host) -> Result<Stop, End> {
        let mut computation = Computation::default();
        loop {
            let stop = self.threads.get(id).tracee.resume().map_err(lose_control)?;
            if !matches!(stop, Stop::Computing) {
                return Ok(stop);
            }
            // The real machine decides when this stop comes, so it may end the run, but must change nothing in it.
            self.check_memory()?;
            let Some(limit) = self.threads.computing_max else {
                continue;
            };
            host.note_computing();
            self.check_computing(id, limit, &mut computation, host)?;
        }
    }
}
