//! Applies the remedy of a known loop. Only counts decide here, so the thread gives way at the same pass in every run.
//!
//! A known loop has an address. A thread that passes that address 256 times without a system call is preempted, at the
//! same iteration on any machine, and makes about 3,000 iterations in a simulated second. A calibration loop sees its
//! work take time, if it reads the clock ten times before one attempt exceeds `--stuck-after`.
//!
//! A short computation is slowed too if it shares its code with a known spin loop, and its process has another thread,
//! shared memory or a signal.

use super::known::{PATIENCE_MAX, Spin, name_file};
use super::rounds::{self, Look};
use super::{Remedy, is_code_with_name};
use crate::clock::KernelTime;
use crate::fs::address_space::list_mappings;
use crate::host::{End, Host};
use crate::kernel::Kernel;
use crate::outcome::lose_control;
use crate::thread::{State, ThreadId, Wait};
use squall_tracer::{BREAKPOINT, Stop, Tracee};
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

/// The passes after a call that take no time. A short wait or a short computation is over by then.
const FREE_PASSES: u32 = 256;
/// In an interpreter, the loop is then looked at, and again whenever the passes have doubled. This is after how many
/// passes the looks end, for each level of [patience](Spin::patience). The thread then runs at full speed.
const LAST_LOOKS: [u32; 3] = [FREE_PASSES, 1 << 14, 1 << 20];
/// An interpreter may go on to another loop without a call. So a thread that waits is looked at every so many turns.
const TURNS_PER_LOOK: u32 = 8;
/// A thread that waits pauses after every so many passes.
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

/// A known spin loop in the memory of a process.
#[derive(Clone)]
pub(crate) struct MappedSpin {
    address: u64,
    spin: Spin,
}

/// What a thread keeps about its loops.
#[derive(Clone, Default)]
pub(crate) struct Looping {
    /// The calls that it has made in its program, without the private ones.
    calls: u64,
    /// What it has done at each place since its last call.
    visits: BTreeMap<u64, Visit>,
    /// When it first gave way since that call, and at which address it last did.
    waiting: Option<(KernelTime, u64)>,
    has_given_way: bool,
    /// Its readings of the clock since that call, if they take time.
    slow_readings: Option<u32>,
    /// Whether that call has read from a socket.
    has_received: bool,
}

#[derive(Clone, Copy)]
enum Visit {
    /// It is not known yet whether the thread waits.
    Undecided { passes: u32, next_look: u32 },
    /// The thread is in the spin loop, and has made this many passes since that was decided.
    Waiting { passes: u32, polls: bool },
    /// The thread is in another loop, so the place has no breakpoint.
    Computing,
}

impl Visit {
    const FIRST: Self = Self::Undecided {
        passes: 0,
        next_look: FREE_PASSES,
    };
}

impl MappedSpin {
    fn is_in_place(&self, tracee: &Tracee) -> bool {
        let mut code = [0; 8];
        let is_readable = tracee.memory().read(self.address, &mut code).is_ok();
        // A breakpoint of a hold may lie on a later instruction.
        let mut pairs = code.into_iter().zip(self.spin.code);
        is_readable
            && code[0] != BREAKPOINT
            && code[0] == self.spin.code[0]
            && pairs.all(|(now, then)| now == then || [now, then].contains(&BREAKPOINT))
    }
}

impl Looping {
    pub(super) fn count_calls(&self) -> u64 {
        self.calls
    }

    /// Returns whether it has ever given way in a loop of its program.
    pub(crate) fn has_given_way(&self) -> bool {
        self.has_given_way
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
        self.calls += 1;
        self.visits.clear();
        self.waiting = None;
        self.slow_readings = None;
    }
}

/// Where a thread has come.
pub(crate) enum Progress {
    Stop(Stop),
    /// It must wait until this time.
    Pause(KernelTime),
}

impl Kernel {
    /// Begins a stretch of a thread, after a call that is not private or at the start of its turn.
    pub(crate) fn begin_stretch(&mut self, id: ThreadId) {
        let thread = self.threads.get(id);
        let program = &self.processes[thread.pid].program.path;
        if self.loops.has_calibration(program, thread.looping.calls) {
            thread.looping.slow_readings.get_or_insert(0);
        }
        self.renew_readings(id);
        self.clock.begin_stretch();
    }

    /// Ends the run if a thread keeps reading a slow clock, and nothing else could end its loop.
    pub(crate) fn check_slow_clock(&self, id: ThreadId) -> Result<(), End> {
        let readings = self.threads[id].looping.slow_readings;
        if readings == Some(SLOW_READINGS_MAX) && !self.can_be_woken(id) {
            return Err(End::Stuck(Box::new(self.describe_loop(id, None, Remedy::None))));
        }
        Ok(())
    }

    /// Lets the page of the clock answer a thread's next readings, unless those are to take time.
    pub(crate) fn renew_readings(&mut self, id: ThreadId) {
        if self.threads[id].looping.has_slow_clock() {
            self.clock.allow_readings(&self.clock_page, 0);
        } else {
            self.clock.renew_readings(&self.clock_page);
        }
    }

    /// Resumes a thread, and counts its passes of the known spin loops.
    pub(crate) fn resume_among_loops(&mut self, id: ThreadId, host: &mut dyn Host) -> Result<Progress, End> {
        // A thread that nothing could wake does not wait, even in the code of a spin loop.
        let Some(spins) = self.find_spins(id).filter(|_| self.can_be_woken(id)) else {
            return self.resume(id, host).map(Progress::Stop);
        };
        loop {
            let (stop, passed) = self.run_to_place(id, &spins, host)?;
            let Some(address) = passed else {
                return Ok(Progress::Stop(stop));
            };
            let here: Vec<&Spin> = spins
                .iter()
                .filter(|it| it.address == address)
                .map(|it| &it.spin)
                .collect();
            host.note_computing();
            if let Some(progress) = self.pass_place(id, address, &here)? {
                return Ok(progress);
            }
        }
    }

    /// Returns the known spin loops whose files a thread's process has mapped, if there are any.
    fn find_spins(&self, id: ThreadId) -> Option<Rc<[MappedSpin]>> {
        let thread = &self.threads[id];
        let process = &self.processes[thread.pid];
        // Until its `execve`, the first process of a job is a copy of Squall.
        if self.loops.list_spins().next().is_none() || process.program.content.is_none() {
            return None;
        }
        let mut code = process.space.code.borrow_mut();
        let spins = code
            .spins
            .get_or_insert_with(|| self.locate_spins(&thread.tracee).into());
        (!spins.is_empty()).then(|| Rc::clone(spins))
    }

    fn locate_spins(&self, tracee: &Tracee) -> Vec<MappedSpin> {
        let mappings = list_mappings(tracee);
        let mut found = Vec::new();
        for spin in self.loops.list_spins() {
            let mut addresses = Vec::new();
            if spin.file.is_empty() {
                addresses.push(spin.offset);
            }
            for mapping in mappings
                .iter()
                .filter(|it| is_code_with_name(it) && name_file(&it.path) == spin.file)
            {
                let distance = spin.offset.checked_sub(mapping.offset);
                let address = distance.and_then(|it| mapping.addresses.start.checked_add(it));
                addresses.extend(address.filter(|it| mapping.addresses.contains(it)));
            }
            for address in addresses {
                let spin = spin.clone();
                found.push(MappedSpin { address, spin });
            }
        }
        found
    }

    /// Runs a thread to its next stop. Returns the address too, if the stop is only the breakpoint of a spin loop.
    ///
    /// The breakpoints are there only while this thread runs, so no copy of its process has them.
    fn run_to_place(
        &mut self,
        id: ThreadId,
        spins: &[MappedSpin],
        host: &mut dyn Host,
    ) -> Result<(Stop, Option<u64>), End> {
        let thread = &self.threads[id];
        let mut armed = Vec::new();
        for mapped in spins {
            // A second loop at the same place finds the breakpoint there, and so is not in place.
            if !matches!(thread.looping.visits.get(&mapped.address), Some(Visit::Computing))
                && mapped.is_in_place(&thread.tracee)
                && thread.tracee.memory().patch_byte(mapped.address, BREAKPOINT).is_ok()
            {
                armed.push(mapped);
            }
        }
        let stop = self.resume(id, host)?;
        let tracee = &mut self.threads.get(id).tracee;
        for mapped in &armed {
            // Code that has been replaced meanwhile has no breakpoint any more.
            if tracee.memory().read_byte(mapped.address) == Some(BREAKPOINT) {
                _ = tracee.memory().patch_byte(mapped.address, mapped.spin.code[0]);
            }
        }
        let is_trap = matches!(stop, Stop::Fault(libc::SIGTRAP));
        let behind = tracee.instruction_pointer();
        let passed = armed
            .iter()
            .map(|it| it.address)
            .find(|address| is_trap && address + 1 == behind);
        if passed.is_some() {
            tracee.rewind();
        }
        Ok((stop, passed))
    }

    /// Takes a thread beyond the place of these `spins`, at which it stands. Returns `None` if it simply goes on.
    fn pass_place(&mut self, id: ThreadId, address: u64, spins: &[&Spin]) -> Result<Option<Progress>, End> {
        let thread = self.threads.get(id);
        let before = thread.looping.visits.get(&address).copied().unwrap_or(Visit::FIRST);
        let (visit, mut stop) = count_pass(before, &mut thread.tracee, spins)?;
        thread.looping.visits.insert(address, visit);
        // The breakpoint is gone until the thread is resumed again, by when it must be beyond its place.
        if stop.is_none() && thread.tracee.instruction_pointer() == address {
            stop = thread.tracee.single_step().map_err(lose_control)?;
        }
        match (visit, stop) {
            (_, Some(stop)) => Ok(Some(Progress::Stop(stop))),
            (Visit::Waiting { passes, polls }, None) if passes.is_multiple_of(PASSES_PER_TURN) => self
                .pause_in_loop(id, address, polls, passes / PASSES_PER_TURN)
                .map(Some),
            (Visit::Waiting { .. }, None) => Ok(None),
            (Visit::Undecided { .. } | Visit::Computing, None) => {
                thread.looping.waiting.take_if(|(_, at)| *at == address);
                Ok(None)
            }
        }
    }

    fn pause_in_loop(&mut self, id: ThreadId, address: u64, polls: bool, turns: u32) -> Result<Progress, End> {
        let now = self.clock.now();
        let looping = &mut self.threads.get(id).looping;
        let since = looping.waiting.map_or(now, |(since, _)| since);
        looping.waiting = Some((since, address));
        looping.has_given_way = true;
        if !polls && now.since(since) > UNEXPLAINED_MAX {
            return Err(End::Stuck(Box::new(self.describe_loop(
                id,
                Some(address),
                Remedy::None,
            ))));
        }
        // At its place, the thread may always hold the spin lock for which another one waits.
        let is_awaited = self.threads.list().any(|(other, thread)| {
            let is_spinning = matches!(thread.schedule.state(), State::Waiting(Wait::Memory));
            other != id && (is_spinning || thread.looping.waiting.is_some())
        });
        let overshoot = if is_awaited {
            turns.wrapping_mul(37) % OVERSHOOT_MAX
        } else {
            0
        };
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
            if let Some((since, address)) = thread.looping.waiting {
                let process = self.processes[thread.pid].name();
                let function = crate::places::describe_address(&thread.tracee, address);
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

/// Counts a pass of a thread that stands at the place of these `spins`, and looks at its loop if that is due. Also
/// returns the stop to which the thread has come in the look.
fn count_pass(visit: Visit, tracee: &mut Tracee, spins: &[&Spin]) -> Result<(Visit, Option<Stop>), End> {
    let of_native_code = spins.iter().find(|spin| spin.round.is_none());
    let wanted: Vec<u32> = spins.iter().filter_map(|spin| spin.round).collect();
    match visit {
        Visit::Undecided { passes, next_look } if passes < next_look => {
            let passes = passes + 1;
            Ok((Visit::Undecided { passes, next_look }, None))
        }
        Visit::Undecided { passes, .. } => {
            if let Some(Spin { polls, .. }) = of_native_code {
                return Ok((
                    Visit::Waiting {
                        passes: 0,
                        polls: *polls,
                    },
                    None,
                ));
            }
            let (patience, stop) = match rounds::look(tracee, &wanted).map_err(lose_control)? {
                Look::Round(round) => {
                    let polls = spins.iter().any(|spin| spin.round == Some(round) && spin.polls);
                    return Ok((Visit::Waiting { passes: 0, polls }, None));
                }
                Look::Other => (spins.iter().map(|spin| spin.patience).max().unwrap_or_default(), None),
                // Such a look has shown nothing, so there must be another.
                Look::Interrupted(stop) => (PATIENCE_MAX, stop),
            };
            if passes >= LAST_LOOKS[patience as usize] {
                return Ok((Visit::Computing, stop));
            }
            let next_look = 2 * passes;
            Ok((Visit::Undecided { passes, next_look }, stop))
        }
        Visit::Waiting { passes, polls } => {
            let passes = passes.wrapping_add(1);
            let waiting = Visit::Waiting { passes, polls };
            if of_native_code.is_some() || !passes.is_multiple_of(TURNS_PER_LOOK * PASSES_PER_TURN) {
                return Ok((waiting, None));
            }
            Ok(match rounds::look(tracee, &wanted).map_err(lose_control)? {
                Look::Round(_) => (waiting, None),
                Look::Other => (Visit::FIRST, None),
                Look::Interrupted(stop) => (waiting, stop),
            })
        }
        Visit::Computing => unreachable!("such a place has no breakpoint"),
    }
}
