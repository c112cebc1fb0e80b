//! Breakpoints in unmodified programs, at which a thread is held while the others run.
//!
//! | module | what it owns |
//! |---|---|
//! | `code` | which files a process has mapped where, and planting breakpoints in them |
//! | `reached` | the functions that the run has reached, and drawing a place among them |
//! | `holds` | ambushes at places, and the threads that they have caught |
//! | `sites` | calls that are slow every time |
//! | `functions` | the functions that the host wants to hear of |
//!
//! A breakpoint takes no simulated time and is no call, so only counts of hits decide. The byte that one replaces is
//! taken from the file. So a child of `fork` needs no books, and a breakpoint that nothing needs any more stays until
//! it is next hit.

mod code;
mod functions;
mod holds;
mod reached;
mod sites;

pub(crate) use code::{MappedCode, describe_address, name_function_at};

use crate::clock::KernelTime;
use crate::host::{End, Host};
use crate::kernel::Kernel;
use crate::outcome::lose_control;
use crate::thread::ThreadId;
use code::{CodeFile, Place};
use squall_tracer::{BREAKPOINT, Stop};
use std::time::Duration;

/// How often places are drawn.
const TICK: Duration = Duration::from_millis(25);

const COPIED_BREAKPOINT: &str = "a thread has run into a breakpoint in generated code. If the program copies its own \
                                 code, that is one of Squall's: set `system.holds = false`";

/// How a kernel draws holds and slow sites.
#[derive(Clone, Copy, Debug)]
pub struct Races {
    /// Most holds are shorter than this.
    pub usual_hold_max: Duration,
}

#[derive(Clone, Default)]
pub(crate) struct Places {
    /// The files that its processes have mapped as code. A [`Place`] has an index into this.
    files: Vec<CodeFile>,
    drawing: Option<Drawing>,
    holds: holds::Holds,
    sites: sites::Sites,
    functions: functions::Functions,
}

#[derive(Clone, Copy)]
struct Drawing {
    races: Races,
    /// The time of the next draw. `None` before the first event.
    next: Option<KernelTime>,
    ticks: u64,
}

/// What becomes of a thread at a breakpoint.
pub(crate) enum Hit {
    GoesOn,
    /// The event is over, and the thread goes on in the next.
    EndsEvent,
    Held(KernelTime),
    /// The thread has stopped again. That includes a breakpoint of the program's own.
    Stopped(Stop),
}

impl Places {
    /// Returns whether the code of any process may have breakpoints.
    pub(crate) fn is_active(&self) -> bool {
        self.drawing.is_some() || self.functions.is_active() || !self.files.is_empty()
    }
}

impl Kernel {
    /// Draws holds and slow sites from the next event on. Do not copy the kernel afterwards.
    pub fn draw_races(&mut self, races: Races) {
        self.places.drawing = Some(Drawing {
            races,
            next: None,
            ticks: 0,
        });
    }

    /// Ends the draws, the ambushes and the slow sites. Returns whether there were any draws.
    pub fn end_races(&mut self) -> bool {
        self.places.sites.clear();
        self.places.holds.disarm();
        self.places.drawing.take().is_some()
    }

    /// Makes the draws that are due, and ends the holds that are over. It is called once in each event.
    pub(crate) fn advance_places(&mut self, host: &mut dyn Host) {
        self.begin_ordered_hold(host);
        self.end_holds(host);
        let now = self.clock.now();
        let Some(mut drawing) = self.places.drawing else {
            return;
        };
        if drawing.next.is_none() {
            // A replay has its first ambush before any thread has run.
            let leaders: Vec<ThreadId> = self.processes.list().map(|process| process.leader).collect();
            leaders.into_iter().for_each(|id| self.find_new_code(id));
        }
        let mut next = drawing.next.unwrap_or(now);
        // The number of a decision follows from its time, so shrinking can remove one without moving the others.
        while next <= now {
            self.draw_ambushes(drawing.races, host);
            self.draw_slow_site(drawing.ticks, host);
            drawing.ticks += 1;
            next = next + TICK;
        }
        drawing.next = Some(next);
        self.places.drawing = Some(drawing);
    }

    /// Prepares a thread's process for running: its new code gets its breakpoints.
    pub(crate) fn prepare_places(&mut self, id: ThreadId) {
        self.find_new_code(id);
        if self.places.drawing.is_some() {
            self.reach_callers(id);
        }
        if self.places.holds.is_any_in_force()
            && let Some(place) = self.find_own_frame(id)
        {
            self.places.holds.note_running(id, place);
        }
    }

    /// Takes a `SIGTRAP`.
    pub(crate) fn take_breakpoint(&mut self, id: ThreadId, host: &mut dyn Host) -> Result<Hit, End> {
        let tracee = &self.threads[id].tracee;
        let address = tracee.instruction_pointer() - 1;
        let is_breakpoint = tracee.memory().read_byte(address) == Some(BREAKPOINT);
        let place = self.find_place(id, address).filter(|_| is_breakpoint);
        // Whether the program has put it there or has copied it with some code of its file, nobody can tell.
        if is_breakpoint
            && place.is_none()
            && !self.processes[self.threads[id].pid]
                .actions
                .get(libc::SIGTRAP)
                .has_handler()
        {
            return Err(End::Refused("int3", COPIED_BREAKPOINT.to_owned()));
        }
        let original = place.and_then(|place| self.places.find_original(place));
        let Some((place, original)) = place.zip(original) else {
            return Ok(Hit::Stopped(Stop::Fault(libc::SIGTRAP)));
        };
        self.threads.get(id).tracee.rewind();
        self.places.files[place.file].reach(place.offset);
        if let Some(until) = self.meet_holds(id, address, host) {
            return Ok(Hit::Held(until));
        }
        if self.report_function(id, place, host) {
            return Ok(Hit::EndsEvent);
        }
        if let Some(until) = self.spring_ambush(id, place, host) {
            return Ok(Hit::Held(until));
        }
        let pid = self.threads[id].pid;
        let is_needed = self.places.holds.needs(pid, address, place) || self.watches(id, place);
        let tracee = &mut self.threads.get(id).tracee;
        tracee.memory().patch_byte(address, original).map_err(lose_control)?;
        if !is_needed {
            return Ok(Hit::GoesOn);
        }
        let stop = tracee.single_step().map_err(lose_control)?;
        // That fails only if the instruction has ended the process.
        _ = tracee.memory().patch_byte(address, BREAKPOINT);
        Ok(stop.map_or(Hit::GoesOn, Hit::Stopped))
    }
}

impl Places {
    /// Returns the program's own byte at a place, unless that is a breakpoint too.
    fn find_original(&self, place: Place) -> Option<u8> {
        let code = self.files[place.file].executable.code_at(place.offset);
        code.first().copied().filter(|byte| *byte != BREAKPOINT)
    }
}
