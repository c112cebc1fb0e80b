//! Makes a thread give way in a loop that has no system call and changes its state, such as one that counts its rounds.
//!
//! Only a real timer can notice such a loop, and by then the real machine has decided how many rounds it has made. So
//! the timer ends the run. `explore` examines the loop, and the host starts the run again with a [`Loop`]. That names a
//! *stretch* of the thread, which is what it runs between two calls or turns, and a [`Remedy`] that holds from there
//! on. In the new run only counts decide.
//!
//! The timer waits for the whole limit on computing, since a finite computation must never be slowed by a remedy. It
//! waits less only for a loop that an earlier run has seen to be endless.

mod explore;
mod give_way;

pub use give_way::LoopingThread;
pub(crate) use give_way::{Looping, Progress};

use crate::fs::address_space::list_mappings;
use crate::host::{End, Host};
use crate::kernel::Kernel;
use crate::outcome::lose_control;
use crate::process::{Pid, Process};
use crate::thread::ThreadId;
use explore::{Patience, Shape};
use squall_base::clock::cpu_time_of;
use squall_tracer::{BREAKPOINT, Stop, Tracee};
use std::time::Duration;

/// A loop that an earlier run has met in the same stretch is recognised after this fraction of the limit on computing.
const KNOWN_AFTER: u32 = 32;
/// In another stretch it takes this fraction, since the same code may be there for a finite computation.
const SIMILAR_AFTER: u32 = 8;
/// A thread that has read the clock this often in one stretch is taken to measure its work.
const CALIBRATION_READINGS_MIN: u64 = 10;
/// A thread with this many places that is stuck again probably has a loop that never passes the same one twice.
const PLACES_MAX: usize = 4;
/// The signals that a thread causes by itself. Any other may be sent to end its wait.
const OWN_SIGNALS: [i32; 6] = [
    libc::SIGSEGV,
    libc::SIGBUS,
    libc::SIGFPE,
    libc::SIGILL,
    libc::SIGABRT,
    libc::SIGPIPE,
];

/// An endless loop that a run has met.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Loop {
    /// The name of the process.
    pub process: String,
    /// Such as `its thread 3`.
    pub thread_name: String,
    /// Such as `poll+0x12 (queue.c:7)`.
    pub function: String,
    /// What the host must do about it.
    pub remedy: Remedy,
    program: String,
    thread: ThreadId,
    stretch: u64,
    /// An instruction that it passes in each round.
    place: Option<LoopPlace>,
}

/// What can be done about a loop.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Remedy {
    /// The thread gives way whenever it has passed a place of the loop a few times.
    GiveWay,
    /// The loop measures its own work, so each of its readings of the clock takes time.
    SlowClock,
    /// Nothing else could end the loop. That is a bug of the program.
    None,
    /// Something else may end the loop, but the thread cannot be made to give way. That is a gap of Squall.
    Unknown,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct LoopPlace {
    address: u64,
    /// The code there. A JIT compiler or another program may have put other code at the address.
    code: [u8; 8],
    /// The stack pointer within its page. It tells this loop from other callers of the same code, on any thread.
    depth: u64,
    /// Whether the loop has a way out, and reads any memory that could make it take that.
    has_exit: bool,
    /// Whether the loop reads what another thread could be meant to change.
    polls: bool,
    /// Whether the place is in an interpreter, which all its threads pass all the time.
    is_interpreted: bool,
}

/// The loops that a kernel has been told of.
#[derive(Clone, Default)]
pub(crate) struct Loops {
    /// Those that this boot will meet.
    expected: Vec<Loop>,
    /// Those that any run has met.
    known: Vec<Loop>,
    /// The places at which threads of a process have begun to give way. After the second time, all its new threads do.
    in_use: Vec<(Pid, LoopPlace)>,
}

/// What the timer has seen since a thread last stopped by itself.
#[derive(Default)]
pub(crate) struct Computation {
    cpu_at_start: Option<Duration>,
    /// The CPU time at which known loops were last looked for.
    looked_at: Duration,
}

impl Loop {
    /// Returns whether a run that is told of `other` recognises this one just as soon.
    pub fn is_recognised_by(&self, other: &Self) -> bool {
        let is_same = (self.place, self.stretch, &self.program) == (other.place, other.stretch, &other.program);
        is_same && (self.place.is_some() || self.thread == other.thread)
    }
}

impl LoopPlace {
    fn is_mapped(&self, tracee: &Tracee) -> bool {
        let mut code = [0; 8];
        let is_readable = tracee.memory().read(self.address, &mut code).is_ok();
        // A breakpoint of a hold may lie on a later instruction.
        let mut pairs = code.into_iter().zip(self.code);
        is_readable
            && code[0] != BREAKPOINT
            && pairs.all(|(now, then)| now == then || [now, then].contains(&BREAKPOINT))
    }
}

impl Kernel {
    /// Tells the kernel the loops that earlier tries of this run have met in this boot, and those of all runs.
    pub fn expect_loops(&mut self, expected: Vec<Loop>, known: Vec<Loop>) {
        self.loops.expected = expected;
        self.loops.known = known;
    }

    /// Looks at a thread that the timer has interrupted. Returns a stop that the thread has come to meanwhile.
    ///
    /// # Errors
    /// Ends the run if the thread is in an endless loop. Otherwise the run must not notice this call.
    pub(crate) fn check_computing(
        &mut self,
        id: ThreadId,
        limit: Duration,
        seen: &mut Computation,
        host: &mut dyn Host,
    ) -> Result<Option<Stop>, End> {
        let Some(cpu) = cpu_time_of(self.find_real_process(id)) else {
            return Ok(None);
        };
        let spent = cpu.saturating_sub(*seen.cpu_at_start.get_or_insert(cpu));
        let readings = self.clock.count_stretch_readings(&self.clock_page);
        let is_calibrating = readings >= CALIBRATION_READINGS_MIN && !self.threads[id].looping.has_slow_clock();
        if spent > limit {
            return Err(self.examine_loop(id, is_calibrating, limit, host)?);
        }
        // An earlier try has come further, so this computation ends.
        if spent <= (limit / KNOWN_AFTER).max(2 * seen.looked_at) || self.expects_later_loop() {
            return Ok(None);
        }
        seen.looked_at = spent;
        let thread = &self.threads[id];
        let program = &self.processes[thread.pid].program.path;
        let is_candidate = |it: &&Loop| {
            let is_alike = it.program == *program && (it.remedy == Remedy::SlowClock) == is_calibrating;
            let is_same_stretch = it.stretch == thread.looping.stretch();
            match it.place {
                Some(_) => is_alike && (is_same_stretch || spent > limit / SIMILAR_AFTER),
                // Without a place to look for, this is only a guess. So it must not lead to a violation.
                None => is_alike && is_same_stretch && it.thread == id && it.remedy != Remedy::None,
            }
        };
        let candidates: Vec<Loop> = self.loops.known.iter().filter(is_candidate).cloned().collect();
        self.recognise_loop(id, &candidates, limit, host)
    }

    fn expects_later_loop(&self) -> bool {
        self.loops.expected.iter().any(|it| {
            let is_ahead = self.threads.has(it.thread) && self.threads[it.thread].looping.stretch() < it.stretch;
            is_ahead || self.threads.is_to_come(it.thread)
        })
    }

    fn find_real_process(&self, id: ThreadId) -> u32 {
        let leader = self.processes[self.threads[id].pid].leader;
        self.threads[leader].tracee.id()
    }

    fn make_patience(&self, id: ThreadId, limit: Duration) -> Patience {
        Patience {
            process: self.find_real_process(id),
            cpu: limit / KNOWN_AFTER,
        }
    }

    /// Returns the end of a run whose thread has computed for the whole limit.
    fn examine_loop(
        &mut self,
        id: ThreadId,
        is_calibrating: bool,
        limit: Duration,
        host: &mut dyn Host,
    ) -> Result<End, End> {
        if is_calibrating {
            return Ok(self.report_loop(id, None, Remedy::SlowClock));
        }
        let patience = self.make_patience(id, limit);
        let shape = explore::explore(&mut self.threads.get(id).tracee, patience, host).map_err(lose_control)?;
        Ok(match shape {
            Shape::Loop(place) => self.report_loop(id, Some(place), self.choose_remedy(id, place)),
            Shape::Unreadable if self.can_be_woken(id) => self.report_loop(id, None, Remedy::Unknown),
            Shape::Finite | Shape::Unreadable => self.report_loop(id, None, Remedy::None),
        })
    }

    fn choose_remedy(&self, id: ThreadId, place: LoopPlace) -> Remedy {
        let places = self.threads[id].looping.places();
        if !place.has_exit || !self.can_be_woken(id) {
            Remedy::None
        } else if places.contains(&place) || places.len() >= PLACES_MAX {
            Remedy::Unknown
        } else {
            Remedy::GiveWay
        }
    }

    /// Returns whether anything but the thread itself can change its memory.
    fn can_be_woken(&self, id: ThreadId) -> bool {
        let thread = &self.threads[id];
        let process = &self.processes[thread.pid];
        let is_of_job = |other: &&Process| other.job == process.job;
        let has_peers = self.processes.list().filter(is_of_job).count() > 1;
        let has_timer = self.timers.signalling.keys().any(|(owner, _)| *owner == process.pid);
        let has_handler = (1..=libc::SIGRTMAX())
            .any(|signal| !OWN_SIGNALS.contains(&signal) && process.actions.get(signal).has_handler());
        // The page of the clocks is one shared mapping.
        let mappings = list_mappings(&thread.tracee).into_iter();
        let shared = mappings.filter(|it| it.is_shared() && it.path.starts_with("/memfd:"));
        self.threads.list_of(thread.pid).count() > 1 || shared.count() > 1 || has_timer || has_peers && has_handler
    }

    /// Ends the run if the thread is in one of these loops, which earlier runs have met.
    fn recognise_loop(
        &mut self,
        id: ThreadId,
        candidates: &[Loop],
        limit: Duration,
        host: &mut dyn Host,
    ) -> Result<Option<Stop>, End> {
        if let Some(earlier) = candidates.iter().find(|it| it.place.is_none()) {
            return Err(self.report_loop(id, None, earlier.remedy));
        }
        let places = candidates.iter().filter_map(|it| it.place);
        let places: Vec<LoopPlace> = places.filter(|it| it.is_mapped(&self.threads[id].tracee)).collect();
        if places.is_empty() {
            return Ok(None);
        }
        let patience = self.make_patience(id, limit);
        let addresses: Vec<u64> = places.iter().map(|place| place.address).collect();
        let tracee = &mut self.threads.get(id).tracee;
        let reached = explore::run_to(tracee, &addresses, patience, host).map_err(lose_control)?;
        let here = (tracee.instruction_pointer(), explore::measure_depth(tracee));
        match (reached, places.into_iter().find(|it| (it.address, it.depth) == here)) {
            (explore::Reached::Breakpoint, Some(place)) => {
                Err(self.report_loop(id, Some(place), self.choose_remedy(id, place)))
            }
            (explore::Reached::Stop(stop), _) => Ok(Some(stop)),
            _ => Ok(None),
        }
    }

    fn report_loop(&self, id: ThreadId, place: Option<LoopPlace>, remedy: Remedy) -> End {
        let thread = &self.threads[id];
        let process = &self.processes[thread.pid];
        let function = match place {
            Some(place) => crate::places::describe_address(&thread.tracee, place.address),
            // The timer has chosen the instruction, so name only its function.
            None => crate::places::name_function_at(&thread.tracee, thread.tracee.instruction_pointer()),
        };
        let found = Loop {
            process: process.name(),
            thread_name: self.threads.describe(id),
            function,
            remedy,
            program: process.program.path.clone(),
            thread: id,
            stretch: thread.looping.stretch(),
            place,
        };
        // The run has been started again for this very stretch, in vain.
        let is_repeated = self
            .loops
            .expected
            .iter()
            .any(|it| (it.thread, it.stretch, it.place, it.remedy) == (id, found.stretch, place, remedy));
        End::Stuck(Box::new(Loop {
            remedy: if is_repeated { Remedy::Unknown } else { remedy },
            ..found
        }))
    }
}
