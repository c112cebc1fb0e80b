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

pub(crate) use give_way::{Looping, Progress};

use crate::fs::address_space::list_mappings;
use crate::host::{End, Host};
use crate::kernel::Kernel;
use crate::outcome::lose_control;
use crate::process::Process;
use crate::thread::ThreadId;
use explore::Shape;
use squall_base::clock::cpu_time_of;
use squall_tracer::{BREAKPOINT, Stop, Tracee};
use std::time::Duration;

/// A loop that an earlier run has found is recognised after this fraction of the limit on computing.
const KNOWN_AFTER: u32 = 32;
/// A thread with this many places that is stuck again probably has a loop that never passes the same one twice.
const PLACES_MAX: usize = 4;
/// The signals by which a program usually ends a wait of its own.
const WAKING: [i32; 6] = [
    libc::SIGALRM,
    libc::SIGUSR1,
    libc::SIGUSR2,
    libc::SIGCHLD,
    libc::SIGHUP,
    libc::SIGTERM,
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
    /// Whether the loop reads a value that stays the same, as one does that waits for another thread.
    polls: bool,
}

/// The loops that a kernel has been told of.
#[derive(Clone, Default)]
pub(crate) struct Loops {
    /// Those that this boot will meet.
    expected: Vec<Loop>,
    /// Those that any run has met.
    known: Vec<Loop>,
}

/// What the timer has seen since a thread last made a call. Readings of the clock do not count as calls.
#[derive(Clone, Copy, Default)]
pub(crate) struct Computation {
    cpu_at_start: Option<Duration>,
    /// The CPU time at which known loops were last looked for.
    looked_at: Duration,
    /// The readings at which the thread has stopped.
    readings: u64,
    /// At the last look: that number, and how many readings the page had left.
    last_counts: Option<(u64, u64)>,
    /// The CPU time at which those have last changed.
    read_clock_at: Duration,
}

impl Computation {
    pub(crate) fn note_reading(&mut self) {
        self.readings += 1;
    }

    pub(crate) fn readings(&self) -> u64 {
        self.readings
    }
}

impl Loop {
    /// Returns whether a run that is told of `other` has no need to be told of this one.
    pub fn is_recognised_by(&self, other: &Self) -> bool {
        let is_same = match self.place {
            Some(place) => other.place == Some(place),
            None => other.place.is_none() && other.stretch == self.stretch,
        };
        is_same && self.program == other.program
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
        self.loops = Loops { expected, known };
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
        let counts = (seen.readings, self.clock.count_readings_left(&self.clock_page));
        if seen.last_counts.replace(counts).is_some_and(|before| before != counts) {
            seen.read_clock_at = spent;
        }
        // A loop that doubles its work between two readings has made its last one a good part of the way.
        let is_calibrating = seen.read_clock_at > spent / 16 && !self.threads[id].looping.has_slow_clock();
        if spent > limit {
            host.note_examining(true);
            let end = self.examine_loop(id, is_calibrating, limit);
            host.note_examining(false);
            return Err(end?);
        }
        if spent > (limit / KNOWN_AFTER).max(2 * seen.looked_at) {
            seen.looked_at = spent;
            return self.recognise_loop(id, is_calibrating, limit);
        }
        Ok(None)
    }

    fn find_real_process(&self, id: ThreadId) -> u32 {
        let leader = self.processes[self.threads[id].pid].leader;
        self.threads[leader].tracee.id()
    }

    /// Returns the end of a run whose thread has computed for the whole limit.
    fn examine_loop(&mut self, id: ThreadId, is_calibrating: bool, limit: Duration) -> Result<End, End> {
        if is_calibrating {
            return Ok(self.report_loop(id, None, Remedy::SlowClock));
        }
        let process = self.find_real_process(id);
        let tracee = &mut self.threads.get(id).tracee;
        let shape = explore::explore(tracee, process, limit / KNOWN_AFTER).map_err(lose_control)?;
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
        let has_handler = WAKING.iter().any(|signal| process.actions.get(*signal).has_handler());
        // The page of the clocks is one shared mapping.
        let mappings = list_mappings(&thread.tracee).into_iter();
        let shared = mappings.filter(|it| it.is_shared() && it.path.starts_with("/memfd:"));
        self.threads.list_of(thread.pid).count() > 1 || shared.count() > 1 || has_timer || has_peers && has_handler
    }

    /// Ends the run if the thread is in a loop that an earlier run has met.
    fn recognise_loop(&mut self, id: ThreadId, is_calibrating: bool, limit: Duration) -> Result<Option<Stop>, End> {
        let thread = &self.threads[id];
        let program = &self.processes[thread.pid].program.path;
        let known = self.loops.known.iter().filter(|it| it.program == *program);
        let mut places = Vec::new();
        for earlier in known {
            let is_alike = (earlier.remedy == Remedy::SlowClock) == is_calibrating;
            match earlier.place {
                Some(place) if !is_calibrating && place.is_mapped(&thread.tracee) => places.push(place),
                None if is_alike && earlier.stretch == thread.looping.stretch() => {
                    return Err(self.report_loop(id, None, earlier.remedy));
                }
                _ => {}
            }
        }
        if places.is_empty() {
            return Ok(None);
        }
        let process = self.find_real_process(id);
        let addresses: Vec<u64> = places.iter().map(|place| place.address).collect();
        let tracee = &mut self.threads.get(id).tracee;
        let reached = explore::run_to(tracee, &addresses, process, limit / KNOWN_AFTER).map_err(lose_control)?;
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
