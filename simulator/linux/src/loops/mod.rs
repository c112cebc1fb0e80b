//! Makes a thread give way in a loop that has no system call and changes its state, such as one that counts its rounds.
//!
//! Only a real timer can notice such a loop, and by then the real machine has decided how many rounds it has made. So
//! the timer ends the run. `explore` examines the loop, and the host starts the run again with a [`KnownLoop`] among
//! its inputs. In that run only counts decide, and the run is the same if the user has named the loop.
//!
//! The timer always waits for the whole limit on computing, since a finite computation must not be taken for a loop.
//!
//! | module | what it owns |
//! |---|---|
//! | `known` | the loops that a run is told of, and their text |
//! | `explore` | finding the instructions of a new loop |
//! | `rounds` | telling apart the loops of an interpreter |
//! | `give_way` | what happens to a thread in a known loop |
//!
//! A loop without system calls ends the run as `process/timeout` if it:
//!
//! - has no exit, or its process has no other thread, shared memory or signal to end it;
//! - reads only its own counters or walks a cyclic list, for five simulated seconds;
//! - follows a read from a socket, and still runs after the recovery.

mod explore;
mod give_way;
mod known;
mod rounds;

pub use give_way::LoopingThread;
pub(crate) use give_way::{Looping, MappedSpin, Progress};
pub use known::{BadLoop, KnownLoop, KnownLoops};

use crate::fs::address_space::{Mapping, list_mappings};
use crate::host::{End, Host};
use crate::kernel::Kernel;
use crate::outcome::lose_control;
use crate::process::Process;
use crate::thread::ThreadId;
use explore::{LoopPlace, Patience, Shape};
use known::{Kind, PATIENCE_MAX, Spin, name_file};
use squall_base::clock::cpu_time_of;
use std::time::Duration;

/// A branch that a loop does not take within this fraction of the limit on computing is no part of it.
const EXPLORED_FOR: u32 = 32;
/// A thread that has read the clock this often since its last call or turn is taken to measure its work.
const CALIBRATION_READINGS_MIN: u64 = 10;
/// Generated code that is stuck at this many places probably never has the same one twice.
const GENERATED_PLACES_MAX: usize = 4;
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
    /// Whether the real timer has ended the run. Otherwise a known loop has gone on for too long.
    pub is_timed: bool,
}

/// What can be done about a loop.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Remedy {
    /// Start the run again with this. The thread then gives way whenever it has passed a place a few times.
    GiveWay(KnownLoop),
    /// Start the run again with this. The loop measures its own work, so its readings of the clock then take time.
    SlowClock(KnownLoop),
    /// Nothing else could end the loop. That is a bug of the program.
    None,
    /// Something else may end the loop, but the thread cannot be made to give way. That is a gap of Squall.
    Unknown,
}

/// What the timer has seen since a thread last stopped by itself.
#[derive(Default)]
pub(crate) struct Computation {
    cpu_at_start: Option<Duration>,
}

/// Returns whether a mapping is code of a file. That may be a copy in memory, as of a program on the simulated disk.
fn is_code_with_name(mapping: &Mapping) -> bool {
    mapping.access.contains('x') && mapping.path.starts_with('/')
}

impl Kernel {
    /// Tells the kernel the loops that are an input of its run. Call it before any job starts.
    pub fn expect_loops(&mut self, known: KnownLoops) {
        self.loops = known;
    }

    /// Looks at a thread that the timer has interrupted.
    ///
    /// # Errors
    /// Ends the run if the thread has computed for the whole limit. Otherwise the run must not notice this call.
    pub(crate) fn check_computing(
        &mut self,
        id: ThreadId,
        limit: Duration,
        seen: &mut Computation,
        host: &mut dyn Host,
    ) -> Result<(), End> {
        let Some(cpu) = cpu_time_of(self.find_real_process(id)) else {
            return Ok(());
        };
        if cpu.saturating_sub(*seen.cpu_at_start.get_or_insert(cpu)) > limit {
            let found = self.examine_loop(id, limit, host)?;
            return Err(End::Stuck(Box::new(Loop {
                is_timed: true,
                ..found
            })));
        }
        Ok(())
    }

    fn find_real_process(&self, id: ThreadId) -> u32 {
        let leader = self.processes[self.threads[id].pid].leader;
        self.threads[leader].tracee.id()
    }

    /// Returns the loop of a thread that has computed for the whole limit.
    fn examine_loop(&mut self, id: ThreadId, limit: Duration, host: &mut dyn Host) -> Result<Loop, End> {
        let thread = &self.threads[id];
        let readings = self.clock.count_stretch_readings(&self.clock_page);
        if readings >= CALIBRATION_READINGS_MIN && !thread.looping.has_slow_clock() {
            let known = KnownLoop(Kind::Calibration {
                program: name_file(&self.processes[thread.pid].program.path),
                calls: thread.looping.count_calls(),
            });
            return Ok(self.describe_loop(id, None, Remedy::SlowClock(known)));
        }
        let patience = Patience {
            process: self.find_real_process(id),
            cpu: limit / EXPLORED_FOR,
        };
        let shape = explore::explore(&mut self.threads.get(id).tracee, patience, host).map_err(lose_control)?;
        Ok(match shape {
            Shape::Loop(place) if place.has_exit && self.can_be_woken(id) => {
                let spin = self.name_spin(id, place, host)?;
                self.describe_loop(id, Some(place.address), self.choose_remedy(spin))
            }
            Shape::Loop(place) => self.describe_loop(id, Some(place.address), Remedy::None),
            Shape::Unreadable if self.can_be_woken(id) => self.describe_loop(id, None, Remedy::Unknown),
            Shape::Finite | Shape::Unreadable => self.describe_loop(id, None, Remedy::None),
        })
    }

    /// Returns what another run needs to find the loop in which a thread is.
    fn name_spin(&mut self, id: ThreadId, place: LoopPlace, host: &mut dyn Host) -> Result<Spin, End> {
        let tracee = &mut self.threads.get(id).tracee;
        let round = if place.is_interpreted {
            rounds::find(tracee, place.stack, host).map_err(lose_control)?
        } else {
            None
        };
        let address = round.map_or(place.address, |(handler, _)| handler);
        let mut code = [0; 8];
        tracee.memory().read(address, &mut code).map_err(lose_control)?;
        let mut mappings = list_mappings(tracee).into_iter().filter(is_code_with_name);
        let (file, offset) = match mappings.find(|it| it.addresses.contains(&address)) {
            Some(it) => (name_file(&it.path), it.offset + (address - it.addresses.start)),
            None => (String::new(), address),
        };
        Ok(Spin {
            file,
            offset,
            code,
            round: round.map(|(_, hash)| hash),
            patience: 0,
            polls: place.polls,
        })
    }

    fn choose_remedy(&self, mut spin: Spin) -> Remedy {
        let generated = self.loops.list_spins().filter(|it| it.file.is_empty());
        if spin.file.is_empty() && generated.count() >= GENERATED_PLACES_MAX {
            return Remedy::Unknown;
        }
        match self.loops.list_spins().find(|known| known.is_same_loop(&spin)) {
            None => {}
            // The thread has run another loop of the interpreter first, and was no longer watched.
            Some(known) if known.round.is_some() && known.patience < PATIENCE_MAX => spin.patience = known.patience + 1,
            // The run has been told of this very loop, in vain.
            Some(_) => return Remedy::Unknown,
        }
        Remedy::GiveWay(KnownLoop(Kind::Spin(spin)))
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
        let shares_memory = || process.space.count_shared_backings(&thread.tracee) > 1;
        self.threads.list_of(thread.pid).count() > 1 || has_timer || has_peers && has_handler || shares_memory()
    }

    fn describe_loop(&self, id: ThreadId, address: Option<u64>, remedy: Remedy) -> Loop {
        let thread = &self.threads[id];
        let function = match address {
            Some(address) => crate::places::describe_address(&thread.tracee, address),
            // The timer has chosen the instruction, so name only its function.
            None => crate::places::name_function_at(&thread.tracee, thread.tracee.instruction_pointer()),
        };
        Loop {
            process: self.processes[thread.pid].name(),
            thread_name: self.threads.describe(id),
            function,
            remedy,
            is_timed: false,
        }
    }
}
