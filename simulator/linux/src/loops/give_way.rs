//! Applies the remedy of a known loop. Only counts decide here, so the thread gives way at the same pass in every run.

use super::{LoopPlace, Loops, Remedy};
use crate::clock::KernelTime;
use crate::host::{End, Host};
use crate::kernel::Kernel;
use crate::outcome::lose_control;
use crate::thread::{State, Thread, ThreadId, Wait};
use squall_tracer::{BREAKPOINT, Stop};
use std::time::Duration;

/// The passes after a call that take no time. The place may be in an interpreter, and other work passes it too.
const FREE_PASSES: u32 = 256;
/// Then the thread pauses after every so many passes.
const PASSES_PER_TURN: u32 = 8;
/// The pause begins at this, and doubles after every fourth turn, so that a long wait takes few events.
const PAUSE: Duration = Duration::from_micros(10);
const DOUBLINGS_MAX: u32 = 8;
/// The most instructions by which a thread goes beyond its place before it gives way.
const OVERSHOOT_MAX: u32 = 128;
/// A loop that has lasted this long, and has nothing that it could be waiting for, is a bug.
const UNEXPLAINED_MAX: Duration = Duration::from_secs(5);
/// The first reading of a slow clock takes this long, and each further one four times as long. After about a second the
/// series begins anew, with the longest reading at the other end of the program's measurement.
const READING_TIME: Duration = Duration::from_micros(1);
const READINGS_PER_SERIES: u32 = 11;
/// A loop that goes on after this many such readings measures nothing.
const SLOW_READINGS_MAX: u32 = 4 * READINGS_PER_SERIES;

/// A thread that has made no call for some time, because it is in a loop.
#[derive(Clone, Debug)]
pub struct LoopingThread {
    /// Its process, its name and its function.
    pub description: String,
    /// Whether its last call has read from a socket. It has not answered that.
    pub has_received: bool,
    /// For how long it has been in the loop.
    pub duration: Duration,
}

/// What a thread keeps about its loops.
#[derive(Clone, Default)]
pub(crate) struct Looping {
    /// How many stretches it has begun.
    stretch: u64,
    places: Vec<LoopPlace>,
    /// Its passes of those since its last call.
    passes: u32,
    /// When it first gave way since that call, and at which place it last did.
    waiting: Option<(KernelTime, LoopPlace)>,
    /// Its readings of the clock since that call, if they take time.
    slow_readings: Option<u32>,
    /// Whether that call has read from a socket.
    has_received: bool,
}

impl Looping {
    pub(super) fn stretch(&self) -> u64 {
        self.stretch
    }

    pub(super) fn places(&self) -> &[LoopPlace] {
        &self.places
    }

    pub(crate) fn has_places(&self) -> bool {
        !self.places.is_empty()
    }

    pub(crate) fn has_slow_clock(&self) -> bool {
        self.slow_readings.is_some()
    }

    /// Returns how long this reading of the clock takes, if any time.
    pub(crate) fn time_reading(&mut self) -> Option<Duration> {
        let readings = self.slow_readings.as_mut()?;
        *readings += 1;
        Some(READING_TIME * 4_u32.pow(*readings % READINGS_PER_SERIES))
    }

    /// Notes a call that is not private, with which the thread has left its loop.
    pub(crate) fn note_call(&mut self, has_received: bool) {
        self.has_received = has_received;
        self.passes = 0;
        self.waiting = None;
        self.slow_readings = None;
    }

    /// Forgets the places, which were those of the program before an `execve`.
    pub(crate) fn forget_places(&mut self) {
        self.places.clear();
    }
}

/// Where a thread with places has come.
pub(crate) enum Progress {
    Stop(Stop),
    /// It must wait until this time.
    Pause(KernelTime),
}

impl Kernel {
    /// Begins a stretch of a thread, after a call that is not private or at the start of its turn.
    pub(crate) fn begin_stretch(&mut self, id: ThreadId) {
        let Thread { looping, pid, .. } = self.threads.get(id);
        let Loops { expected, in_use, .. } = &mut self.loops;
        looping.stretch += 1;
        // A server that starts a polling thread for each job would otherwise cost a restart for each.
        for (index, (of, place)) in in_use.iter().enumerate().filter(|_| looping.stretch == 1) {
            let is_common = in_use[..index].contains(&(*of, *place)) && !place.is_interpreted;
            if of == pid && is_common && !looping.places.contains(place) {
                looping.places.push(*place);
            }
        }
        for found in expected
            .iter()
            .filter(|it| it.thread == id && it.stretch == looping.stretch)
        {
            match (found.remedy, found.place) {
                (Remedy::GiveWay, Some(place)) => {
                    looping.places.push(place);
                    in_use.push((*pid, place));
                }
                (Remedy::SlowClock, _) => looping.slow_readings = Some(0),
                _ => {}
            }
        }
        self.renew_readings(id);
        self.clock.begin_stretch();
    }

    /// Ends the run if a thread keeps reading a slow clock, and nothing else could end its loop.
    pub(crate) fn check_slow_clock(&self, id: ThreadId) -> Result<(), End> {
        let readings = self.threads[id].looping.slow_readings;
        if readings == Some(SLOW_READINGS_MAX) && !self.can_be_woken(id) {
            return Err(self.report_loop(id, None, Remedy::None));
        }
        Ok(())
    }

    /// Lets the page of the clock answer a thread's next readings, unless those are to take time.
    pub(crate) fn renew_readings(&mut self, id: ThreadId) {
        if self.threads[id].looping.has_slow_clock() {
            self.clock.allow_readings(&self.clock_page, 0);
        } else if self.rules.preempts_anywhere {
            self.clock.renew_readings(&self.clock_page);
        }
    }

    /// Resumes a thread that has places, and counts its passes of them.
    pub(crate) fn resume_in_loop(&mut self, id: ThreadId, host: &mut dyn Host) -> Result<Progress, End> {
        loop {
            let (stop, passed) = self.run_to_place(id, host)?;
            let Some(place) = passed else {
                return Ok(Progress::Stop(stop));
            };
            // The breakpoint is gone until the thread is resumed again, by when it must be beyond its place.
            let thread = self.threads.get(id);
            if let Some(stop) = thread.tracee.single_step().map_err(lose_control)? {
                return Ok(Progress::Stop(stop));
            }
            thread.looping.passes = thread.looping.passes.saturating_add(1);
            if let Some(paid) = thread.looping.passes.checked_sub(FREE_PASSES)
                && paid.is_multiple_of(PASSES_PER_TURN)
            {
                return self.pause_in_loop(id, place, paid / PASSES_PER_TURN);
            }
        }
    }

    /// Runs a thread to its next stop. Returns the place too, if the stop is only the breakpoint of one.
    ///
    /// The breakpoints are there only while this thread runs, so they cost the other threads nothing.
    fn run_to_place(&mut self, id: ThreadId, host: &mut dyn Host) -> Result<(Stop, Option<LoopPlace>), End> {
        let thread = &self.threads[id];
        let mut armed = thread.looping.places.clone();
        armed.retain(|place| place.is_mapped(&thread.tracee));
        armed.retain(|place| thread.tracee.memory().patch_byte(place.address, BREAKPOINT).is_ok());
        let stop = self.resume(id, host)?;
        let tracee = &mut self.threads.get(id).tracee;
        for place in &armed {
            // Code that has been replaced meanwhile has no breakpoint any more.
            if tracee.memory().read_byte(place.address) == Some(BREAKPOINT) {
                _ = tracee.memory().patch_byte(place.address, place.code[0]);
            }
        }
        let is_trap = matches!(stop, Stop::Fault(libc::SIGTRAP));
        let behind = tracee.instruction_pointer();
        let passed = armed.into_iter().find(|place| is_trap && place.address + 1 == behind);
        if passed.is_some() {
            tracee.rewind();
        }
        Ok((stop, passed))
    }

    fn pause_in_loop(&mut self, id: ThreadId, place: LoopPlace, turns: u32) -> Result<Progress, End> {
        let now = self.clock.now();
        let looping = &mut self.threads.get(id).looping;
        let since = looping.waiting.map_or(now, |(since, _)| since);
        looping.waiting = Some((since, place));
        if !place.polls && now.since(since) > UNEXPLAINED_MAX {
            return Err(self.report_loop(id, Some(place), Remedy::None));
        }
        // At its place, the thread may always hold the spin lock for which another one waits.
        let is_awaited = self.threads.list().any(|(other, thread)| {
            let is_spinning = matches!(thread.schedule.state(), State::Waiting(Wait::Memory));
            other != id && (is_spinning || thread.looping.waiting.is_some())
        });
        let overshoot = if is_awaited { turns * 37 % OVERSHOOT_MAX } else { 0 };
        let tracee = &mut self.threads.get(id).tracee;
        let mut steps = 0;
        while (steps < overshoot || tracee.is_reading_clock() && steps < 2 * OVERSHOOT_MAX)
            && !tracee.is_at_breakpoint()
        {
            steps += 1;
            if let Some(stop) = tracee.single_step().map_err(lose_control)? {
                return Ok(Progress::Stop(stop));
            }
        }
        Ok(Progress::Pause(now + PAUSE * (1 << (turns / 4).min(DOUBLINGS_MAX))))
    }

    /// Returns the threads that are giving way in a loop.
    pub fn list_looping_threads(&self) -> Vec<LoopingThread> {
        let mut all = Vec::new();
        for (id, thread) in self.threads.list() {
            if let Some((since, place)) = thread.looping.waiting {
                let process = self.processes[thread.pid].name();
                let function = crate::places::describe_address(&thread.tracee, place.address);
                all.push(LoopingThread {
                    description: format!("{process}, in {function} on {}", self.threads.describe(id)),
                    has_received: thread.looping.has_received,
                    duration: self.clock.now().since(since),
                });
            }
        }
        all
    }
}
