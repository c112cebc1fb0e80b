//! Moves through the life of a process. A replay only goes forward, so each move backwards is made of new replays: one
//! searches for the last hit before the present position, and another goes there.

use super::follower::{Follower, Link, Report};
use super::position::{Cause, Errand, Hit, Hop, Motion, Position, Stop};
use crate::visit::replay_with;
use crate::visit::survey::Candidate;
use crate::visit::ticks::Tick;
use squall_linux::Traps;
use squall_run::run::inspection::Visit;
use squall_run::run::sandbox::from_nothing;
use std::rc::Rc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// How often the user's Ctrl-C is looked for while a process runs.
const POLL: Duration = Duration::from_millis(50);

const LOST: &str = "a replay has ended before the place that the one before it had reached, so the run is not \
                    deterministic. `squall sweep --verify-determinism all` says why";

pub(super) struct Traveller {
    visit: Visit,
    subject: Candidate,
    replay: Option<Running>,
    is_interrupted: Arc<AtomicBool>,
}

struct Running {
    errands: Sender<Errand>,
    reports: Receiver<Report>,
}

/// How a replay begins.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Start {
    /// From a snapshot of the booted cluster, if there is one.
    AfterBoot,
    WithBoot,
}

impl Start {
    fn before(tick: Tick) -> Self {
        if tick.is_in_boot() {
            Self::WithBoot
        } else {
            Self::AfterBoot
        }
    }
}

impl Traveller {
    pub(super) fn new(visit: &Visit, subject: Candidate) -> Self {
        Self {
            visit: visit.clone(),
            subject,
            replay: None,
            is_interrupted: Arc::default(),
        }
    }

    /// Goes to a position in a new replay.
    pub(super) fn go(&mut self, position: Position) -> Result<Stop, String> {
        let start = Start::before(position.tick);
        self.replay(Errand::Go(position), start)
    }

    /// Ends the present replay, and carries out an errand in a new one.
    fn replay(&mut self, errand: Errand, start: Start) -> Result<Stop, String> {
        self.leave();
        let (errands, of_follower) = channel();
        let (to_debugger, reports) = channel();
        let link = Arc::new(Link {
            subject: self.subject.clone(),
            reports: to_debugger.clone(),
            errands: Mutex::new(of_follower),
            is_interrupted: Arc::clone(&self.is_interrupted),
        });
        let replay = Arc::clone(&self.visit.replay);
        let run = move || {
            replay_with(&*replay, move |_| {
                Rc::new(Follower::new(Arc::clone(&link), errand.clone()))
            })
        };
        let work = move || {
            let report = if start == Start::WithBoot {
                from_nothing(run)
            } else {
                run()
            };
            _ = to_debugger.send(Report::Finished(Box::new(report)));
        };
        let spawned = std::thread::Builder::new().name("replay".to_owned()).spawn(work);
        spawned.map_err(|error| format!("no thread can be started for a replay: {error}"))?;
        let running = self.replay.insert(Running { errands, reports });
        match running.reports.recv() {
            Ok(Report::Stopped(stop)) => Ok(*stop),
            _ => Err(LOST.to_owned()),
        }
    }

    /// Ends the present replay, and waits for that: only one run at a time can have a visitor.
    pub(super) fn leave(&mut self) {
        if let Some(Running { errands, reports }) = self.replay.take() {
            drop(errands);
            while reports
                .recv()
                .is_ok_and(|report| !matches!(report, Report::Finished(_)))
            {}
        }
    }

    /// Lets the run come to its end, and tells the user how it has ended.
    pub(super) fn finish(&mut self) {
        self.send(Errand::Finish, &mut || false);
    }

    /// Goes forward, until `is_interrupted` at the latest. Returns `None` if the run has ended without a stop.
    pub(super) fn advance(&mut self, motion: Motion, is_interrupted: &mut dyn FnMut() -> bool) -> Option<Stop> {
        let stop = self.send(Errand::Forward(motion), is_interrupted);
        self.is_interrupted.store(false, Relaxed);
        stop
    }

    fn send(&mut self, errand: Errand, is_interrupted: &mut dyn FnMut() -> bool) -> Option<Stop> {
        let running = self.replay.as_ref()?;
        let is_forward = matches!(errand, Errand::Forward(_));
        _ = running.errands.send(errand);
        loop {
            match running.reports.recv_timeout(POLL) {
                Ok(Report::Stopped(stop)) => return Some(*stop),
                Ok(Report::Replaced(event)) if is_forward => {
                    let Candidate { job, machine, .. } = self.subject;
                    let options = format!("--at {event} --process {job} --node {machine}");
                    (self.visit.notify)(&format!("{job} runs again as a new process. To debug that: {options}"));
                }
                Ok(Report::Replaced(_)) => {}
                Ok(Report::Finished(report)) => {
                    (self.visit.notify)(&self.visit.replay.summarize(&report));
                    break;
                }
                Err(RecvTimeoutError::Timeout) => _ = self.is_interrupted.fetch_or(is_interrupted(), Relaxed),
                Err(RecvTimeoutError::Disconnected) => break,
            }
        }
        self.replay = None;
        None
    }

    /// Goes back from `now` to the last breakpoint, or to before the last access of a watchpoint. Without any, it goes
    /// to the first instruction of the program.
    pub(super) fn continue_back(&mut self, now: &Stop, traps: &Traps) -> Result<Stop, String> {
        let search = Errand::Search {
            until: now.position.clone(),
            traps: traps.clone(),
            stretch: None,
        };
        let start = Start::before(now.position.tick);
        let mut stop = self.replay(search.clone(), start)?;
        // The first stretch after a snapshot is not the first of the process.
        if start == Start::AfterBoot && stop.found.as_ref().is_none_or(|hit| hit.cause == Cause::Start) {
            stop = self.replay(search, Start::WithBoot)?;
        }
        let Some(hit) = stop.found.take() else {
            return Ok(stop.because(Cause::Start));
        };
        let there = match hit.cause {
            Cause::Watch(_) => self.step_back_from(hit.position, hit.earlier)?,
            _ => self.go(hit.position)?,
        };
        Ok(there.because(hit.cause))
    }

    /// Goes back from `now` to before the last instruction of a thread.
    pub(super) fn step_back(&mut self, now: &Stop, thread: i32) -> Result<Stop, String> {
        let is_running = now.thread() == thread && !now.position.path.is_empty();
        if is_running {
            return self.step_back_from(now.position.clone(), None);
        }
        let earlier = match now.earlier.get(&thread) {
            Some(tick) => Some(*tick),
            // A replay from a snapshot has not seen the boot.
            None => {
                let here = self.replay(Errand::Go(now.position.clone()), Start::WithBoot)?;
                here.earlier.get(&thread).copied()
            }
        };
        self.find_last_step(now.position.clone(), earlier)
    }

    /// Goes one instruction back from a position in a stretch. The thread's previous stretch was `earlier`.
    fn step_back_from(&mut self, mut position: Position, earlier: Option<Tick>) -> Result<Stop, String> {
        match position.path.last() {
            Some(Hop::Step) => {
                position.path.pop();
                self.go(position)
            }
            Some(_) => {
                let stretch = Some(position.tick);
                self.find_last_step(position, stretch)
            }
            None => self.find_last_step(position, earlier),
        }
    }

    /// Goes to the last instruction of a stretch that is before `until`. Without one, it goes to `until`.
    fn find_last_step(&mut self, until: Position, stretch: Option<Tick>) -> Result<Stop, String> {
        let start = Start::before(stretch.unwrap_or(until.tick));
        let traps = Traps::default();
        let mut stop = self.replay(Errand::Search { until, traps, stretch }, start)?;
        match stop.found.take() {
            Some(Hit {
                position,
                cause: Cause::Step,
                ..
            }) => self.go(position),
            _ => Ok(stop.because(Cause::Start)),
        }
    }
}

impl Stop {
    fn because(self, cause: Cause) -> Self {
        Self { cause, ..self }
    }
}

impl Drop for Traveller {
    fn drop(&mut self) {
        self.leave();
    }
}
