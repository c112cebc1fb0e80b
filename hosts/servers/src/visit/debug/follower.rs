//! Follows one process through one replay, on the thread of the run, and carries out the debugger's errands.
//!
//! At a stop, this thread waits for the next errand. It is the only one of the run, so the whole cluster stands still.

use super::position::{Cause, Ending, Errand, Hit, Hop, Position, Stop};
use crate::machine::Machine;
use crate::visit::survey::Candidate;
use crate::visit::ticks::{Tick, Ticks};
use crate::visit::{Machines, Visitor, lock};
use simulator::Time;
use simulator::internal::pulse::Pulse;
use squall_hosting::hosted::PausedWorld;
use squall_linux::{Debuggee, Debugger, End, JobId, Observer, Point, ThreadView, Tracee, Traps};
use squall_run::run::RunReport;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::rc::Rc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::mpsc::{Receiver, Sender};
use std::sync::{Arc, Mutex};

const FIRST_BOUNDARY: Tick = Tick { boundary: 1, index: 0 };

/// What a replay tells the debugger.
pub(super) enum Report {
    Stopped(Box<Stop>),
    /// The process has ended, and before this event another runs in its place.
    Replaced(u64),
    Finished(Box<RunReport>),
}

/// What a follower shares with the debugger.
pub(super) struct Link {
    pub subject: Candidate,
    pub reports: Sender<Report>,
    pub errands: Mutex<Receiver<Errand>>,
    /// Whether the user wants a process that runs forward to stop.
    pub is_interrupted: Arc<AtomicBool>,
}

pub(super) struct Follower(RefCell<State>);

struct State {
    link: Arc<Link>,
    errand: Errand,
    ticks: Ticks,
    phase: Phase,
    /// The process, as it was last seen.
    sight: Option<Sight>,
    /// Its latest stretch.
    stretch: Stretch,
    /// The latest stretch of each thread before that.
    earlier: BTreeMap<i32, Tick>,
    faults: Vec<String>,
    /// The last hit of a search. If it is in the latest stretch, only the length of its path is known yet.
    found: Option<(Hit, Option<usize>)>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Phase {
    /// The process has not ended, and may not have started.
    Alive,
    Ended,
    Replaced,
}

struct Sight {
    real_id: u32,
    job: Option<JobId>,
    auxiliary_vector: Arc<[[u64; 2]]>,
    threads: Vec<ThreadView>,
}

#[derive(Default)]
struct Stretch {
    tick: Tick,
    thread: i32,
    path: Vec<Hop>,
    /// How many hops of the errand's goal it has made.
    hops_done: usize,
    traps: Rc<Traps>,
}

impl Follower {
    pub(super) fn new(link: Arc<Link>, errand: Errand) -> Self {
        Self(RefCell::new(State {
            link,
            errand,
            ticks: Ticks::default(),
            phase: Phase::Alive,
            sight: None,
            stretch: Stretch::default(),
            earlier: BTreeMap::new(),
            faults: Vec::new(),
            found: None,
        }))
    }
}

impl State {
    fn is_subject(&self, process: Debuggee<'_>) -> bool {
        self.phase == Phase::Alive && self.ticks.identify(process) == self.link.subject.life
    }

    fn find_goal(&self) -> Option<&Position> {
        match &self.errand {
            Errand::Go(goal) | Errand::Search { until: goal, .. } => Some(goal),
            Errand::Forward(_) | Errand::Finish | Errand::Leave => None,
        }
    }

    /// Returns the next hop to the goal, if that is further on in this stretch.
    fn find_next_hop(&self) -> Option<Hop> {
        let goal = self.find_goal().filter(|goal| goal.tick == self.ticks.now)?;
        goal.path.get(self.stretch.hops_done).copied()
    }

    /// The rounds of a spin loop differ between replays, so a goal within one may be missed. The next tick stands in.
    fn has_arrived(&self) -> bool {
        self.find_goal().is_some_and(|goal| goal.tick <= self.ticks.now) && self.find_next_hop().is_none()
    }

    fn look_at(&mut self, process: Debuggee<'_>) {
        let threads = process.list_threads();
        match &mut self.sight {
            // A process may go on as a copy after its boot.
            Some(sight) if sight.real_id == process.real_id() => sight.threads = threads,
            _ => {
                self.sight = Some(Sight {
                    real_id: process.real_id(),
                    job: process.job(),
                    auxiliary_vector: process.read_auxiliary_vector().unwrap_or_default().into(),
                    threads,
                });
            }
        }
    }

    /// Completes what is known of the latest stretch, which is over.
    fn close_stretch(&mut self) {
        self.complete_hit();
        if self.stretch.thread != 0 {
            self.earlier.insert(self.stretch.thread, self.stretch.tick);
        }
        self.stretch.path.clear();
        self.stretch.hops_done = 0;
    }

    fn complete_hit(&mut self) {
        if let Some((hit, len)) = &mut self.found
            && let Some(len) = len.take()
        {
            hit.position.path = self.stretch.path[..len].to_vec();
        }
    }

    fn note_hit(&mut self, cause: Cause) {
        let hit = Hit {
            position: Position {
                tick: self.ticks.now,
                path: Vec::new(),
            },
            cause,
            earlier: self.earlier.get(&self.stretch.thread).copied(),
        };
        // A hot breakpoint would otherwise copy a long path at each hit.
        self.found = Some((hit, Some(self.stretch.path.len())));
    }

    /// Decides where the running thread pauses next.
    fn choose_traps(&mut self) {
        let thread = self.stretch.thread;
        let mut traps = match &self.errand {
            Errand::Forward(motion) if motion.only.as_ref().is_none_or(|only| only.contains(&thread)) => Traps {
                steps: motion.stepping == Some(thread) || self.link.is_interrupted.load(Relaxed),
                ..motion.traps.clone()
            },
            Errand::Search { until, traps, stretch } => {
                // The instruction before the goal is within the last hop to it.
                let is_near = until.tick != self.ticks.now || self.stretch.hops_done + 1 >= until.path.len();
                Traps {
                    steps: *stretch == Some(self.ticks.now) && is_near,
                    ..traps.clone()
                }
            }
            _ => Traps::default(),
        };
        traps.steps |= self.has_arrived();
        if let Some(hop) = self.find_next_hop() {
            hop.add_to(&mut traps);
        }
        self.stretch.traps = Rc::new(traps);
    }

    /// Returns why the replay stops at a point, if it does.
    fn judge_point(&mut self, address: u64, point: &Point) -> Option<Cause> {
        let has_arrived = self.has_arrived();
        let find_watch = |traps: &Traps| {
            let fired = point.fired.iter().find(|it| traps.watchpoints.contains(it));
            fired.copied().map(Cause::Watch)
        };
        match &self.errand {
            Errand::Forward(motion) => find_watch(&motion.traps).or_else(|| {
                if motion.stepping == Some(self.stretch.thread) {
                    Some(Cause::Step)
                } else if motion.traps.breakpoints.contains(&address) {
                    Some(Cause::Breakpoint)
                } else {
                    self.link.is_interrupted.load(Relaxed).then_some(Cause::Interrupt)
                }
            }),
            Errand::Search { traps, stretch, .. } => {
                // A watchpoint has fired before this point, and so counts at the goal too.
                let hit = if has_arrived {
                    find_watch(traps)
                } else if *stretch == Some(self.ticks.now) {
                    Some(Cause::Step)
                } else if traps.breakpoints.contains(&address) {
                    Some(Cause::Breakpoint)
                } else {
                    find_watch(traps)
                };
                if let Some(cause) = hit {
                    self.note_hit(cause);
                }
                has_arrived.then_some(Cause::Step)
            }
            _ => has_arrived.then_some(Cause::Step),
        }
    }

    /// Takes a tick that is no stretch. A process that runs forward stops there if the tick `is_notable`.
    fn pass_tick(&mut self, process: Debuggee<'_>, cause: Cause, is_notable: bool) {
        self.close_stretch();
        let is_forward = matches!(self.errand, Errand::Forward(_));
        if self.find_goal().is_some_and(|goal| goal.tick <= self.ticks.now) || is_forward && is_notable {
            self.look_at(process);
            self.stop(cause);
        }
    }

    fn pass_end(&mut self, process: Debuggee<'_>, ending: Ending) {
        if self.is_subject(process) {
            self.pass_tick(process, Cause::End(ending), true);
            self.phase = Phase::Ended;
        }
    }

    /// Tells the debugger of a stop, and waits for its next errand.
    fn stop(&mut self, cause: Cause) {
        self.complete_hit();
        let sight = self.sight.as_ref().expect("the process has been looked at");
        let with_vectors = |thread: &ThreadView| (thread.clone(), thread.read_vector_registers());
        let mut threads: Vec<_> = sight.threads.iter().map(with_vectors).collect();
        let latest = threads.iter().position(|(it, _)| it.id == self.stretch.thread);
        threads[..=latest.unwrap_or_default()].rotate_right(1);
        let beat = Pulse::of_this_thread().read();
        let stop = Stop {
            position: Position {
                tick: self.ticks.now,
                path: self.stretch.path.clone(),
            },
            cause,
            real_id: sight.real_id,
            auxiliary_vector: Arc::clone(&sight.auxiliary_vector),
            threads,
            earlier: self.earlier.clone(),
            // The pulse still shows the boot at the first boundary.
            time: if self.ticks.now == FIRST_BOUNDARY {
                Time::ZERO
            } else {
                beat.time
            },
            event: beat.event,
            faults: self.faults.clone(),
            found: self.found.take().map(|(hit, _)| hit),
        };
        _ = self.link.reports.send(Report::Stopped(Box::new(stop)));
        self.errand = lock(&self.link.errands).recv().unwrap_or(Errand::Leave);
    }

    /// Returns whether a process has taken the place of the one that has ended.
    fn is_successor(&self, process: Debuggee<'_>) -> bool {
        let subject = &self.link.subject;
        let is_of_job = self.sight.as_ref().is_some_and(|sight| sight.job == process.job());
        is_of_job
            && process.id().machine == subject.life.id.machine
            && (process.name() == subject.program || process.number() == subject.number)
    }
}

impl Visitor for Follower {
    fn into_debugger(self: Rc<Self>) -> Option<Rc<dyn Debugger>> {
        Some(self)
    }

    fn pass_boundary(&self, world: &mut dyn PausedWorld, machines: Machines<'_>) -> ControlFlow<()> {
        let state = &mut *self.0.borrow_mut();
        state.ticks.pass_boundary();
        state.faults = world.list_faults();
        let next = world.last_event() + 1;
        let mut is_alive = false;
        machines(&mut |machine| {
            for process in machine.kernel.list_debuggees() {
                if state.is_subject(process) {
                    is_alive = true;
                    let is_interrupted = state.link.is_interrupted.load(Relaxed);
                    state.pass_tick(process, Cause::Boundary(next), is_interrupted);
                } else if state.phase == Phase::Ended && state.is_successor(process) {
                    state.phase = Phase::Replaced;
                    _ = state.link.reports.send(Report::Replaced(next));
                }
            }
        });
        // A process that starts another program has no end of which the kernel tells.
        if !is_alive && state.phase == Phase::Alive && state.sight.is_some() {
            state.phase = Phase::Ended;
        }
        match state.errand {
            Errand::Leave => ControlFlow::Break(()),
            _ => ControlFlow::Continue(()),
        }
    }

    fn note_crash(&self, machine: &Machine) {
        let state = &mut *self.0.borrow_mut();
        state.ticks.advance();
        for process in machine.kernel.list_debuggees() {
            state.pass_end(process, Ending::Node);
        }
        state.ticks.count_crash(machine);
    }

    fn note_end_of_run(&self, machines: Machines<'_>) {
        let state = &mut *self.0.borrow_mut();
        state.ticks.advance();
        machines(&mut |machine| {
            for process in machine.kernel.list_debuggees() {
                state.pass_end(process, Ending::Run);
            }
        });
    }
}

impl Debugger for Follower {
    fn begin_stretch(&self, process: Debuggee<'_>, thread: i32) -> bool {
        let state = &mut *self.0.borrow_mut();
        state.ticks.advance();
        if !state.is_subject(process) {
            return false;
        }
        state.close_stretch();
        let is_first = state.stretch.thread == 0;
        state.stretch.tick = state.ticks.now;
        state.stretch.thread = thread;
        if is_first && matches!(state.errand, Errand::Search { .. }) && !state.has_arrived() {
            state.note_hit(Cause::Start);
        }
        state.choose_traps();
        if *state.stretch.traps != Traps::default() {
            state.look_at(process);
        }
        true
    }

    fn note_fault(&self, process: Debuggee<'_>, thread: i32, signal: i32) {
        let state = &mut *self.0.borrow_mut();
        state.ticks.advance();
        if state.is_subject(process) {
            let only = match &state.errand {
                Errand::Forward(motion) => motion.only.as_ref(),
                _ => None,
            };
            let may_stop = only.is_none_or(|only| only.contains(&thread));
            state.pass_tick(process, Cause::Fault(signal), may_stop);
        }
    }

    fn note_end(&self, process: Debuggee<'_>, end: &End) {
        let state = &mut *self.0.borrow_mut();
        state.ticks.advance();
        state.pass_end(process, Ending::Process(end.clone()));
    }
}

impl Observer for Follower {
    fn traps(&self) -> Rc<Traps> {
        Rc::clone(&self.0.borrow().stretch.traps)
    }

    fn pause(&self, tracee: &Tracee, point: Point) {
        let state = &mut *self.0.borrow_mut();
        let address = tracee.instruction_pointer();
        if !point.is_first {
            state.stretch.path.push(Hop::of(&state.stretch.traps, address, &point));
            if state.find_next_hop().is_some_and(|hop| hop.ends_at(address, &point)) {
                state.stretch.hops_done += 1;
            }
        }
        if let Some(cause) = state.judge_point(address, &point) {
            let mut threads = state.sight.iter_mut().flat_map(|sight| &mut sight.threads);
            if let Some(running) = threads.find(|thread| thread.real_id == tracee.id()) {
                running.registers = tracee.list_registers();
            }
            state.stop(cause);
        }
        state.choose_traps();
    }
}
