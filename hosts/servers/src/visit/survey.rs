//! The first replay of a visit. It finds the boundary of the user's moment, the processes that run there, and those
//! that crash.

use super::ticks::{Life, Tick, Ticks};
use super::{Machines, Visitor, lock, replay_with};
use crate::file::File;
use crate::machine::Machine;
use crate::{driven, observer};
use simulator::internal::pulse::Pulse;
use simulator::{ClientId, Endpoint, NodeId, Time};
use squall_hosting::hosted::PausedWorld;
use squall_linux::{Debuggee, Debugger, End, JobId, Observer, Point, Tracee, Traps};
use squall_run::run::inspection::{Moment, Visit};
use squall_run::verdict::Failure;
use std::cell::RefCell;
use std::ops::ControlFlow;
use std::rc::Rc;
use std::sync::{Arc, Mutex};

pub(super) const SIGKILL: i32 = 9;

/// A process that a debugger could be given.
#[derive(Clone, Debug)]
pub(super) struct Candidate {
    pub life: Life,
    pub machine: Endpoint,
    /// The name of its `[[process]]` or `[[test]]`.
    pub job: &'static str,
    /// The file name of its executable.
    pub program: String,
    /// The ID that it sees.
    pub number: i32,
}

pub(super) struct Boundary {
    pub tick: Tick,
    pub last_event: u64,
    time: Time,
    pub running: Arc<[Candidate]>,
}

/// A fault or an end of a process.
pub(super) struct Incident {
    pub tick: Tick,
    /// That of the run, or of its boot.
    pub time: Time,
    pub process: Candidate,
    pub kind: IncidentKind,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum IncidentKind {
    /// A thread has caused a signal.
    Fault,
    /// It has died of a signal, or exited with an error.
    Crash,
    /// It has exited with 0, or was killed.
    End,
}

/// What the survey has found.
pub(super) struct Survey {
    /// The last boundary before the moment.
    pub boundary: Boundary,
    /// In their order. They go to the end of the run if the moment is its failure.
    pub incidents: Vec<Incident>,
    /// The run's failure, if the moment is that.
    pub failure: Option<Failure>,
}

#[derive(Default)]
struct Notes {
    boundaries: Vec<Boundary>,
    incidents: Vec<Incident>,
}

struct Surveyor {
    file: &'static File,
    moment: Moment,
    ticks: RefCell<Ticks>,
    notes: Arc<Mutex<Notes>>,
}

/// Replays the run as far as the moment.
pub(super) fn survey(visit: &Visit) -> Result<Survey, String> {
    let notes: Arc<Mutex<Notes>> = Arc::default();
    let moment = visit.moment;
    let shared = Arc::clone(&notes);
    let report = replay_with(&*visit.replay, move |file| {
        *lock(&shared) = Notes::default();
        Rc::new(Surveyor {
            file,
            moment,
            ticks: RefCell::default(),
            notes: Arc::clone(&shared),
        })
    });
    let Notes {
        mut boundaries,
        incidents,
    } = std::mem::take(&mut *lock(&notes));
    let Some(last) = boundaries.last() else {
        return Err(format!("the run has not begun: {}", visit.replay.summarize(&report)));
    };
    let failed_at = report.failure.as_ref().and_then(|failure| failure.event);
    let last_event = failed_at.unwrap_or_default().max(last.last_event + 1);
    let before = match moment {
        Moment::Event(event) if event > last_event => {
            return Err(format!(
                "--at {event}: the last moment of this run is event {last_event}. Take the number from the story or \
                 the trace of the same capsule or seed"
            ));
        }
        Moment::Time(time) if time > report.end => {
            return Err(format!("--at: this run ends at {}. Name an earlier time", report.end));
        }
        Moment::Event(event) => boundaries.partition_point(|it| it.last_event < event),
        Moment::Time(time) => boundaries.partition_point(|it| it.time <= time),
        Moment::Failure => {
            (visit.notify)(&visit.replay.summarize(&report));
            boundaries.partition_point(|it| failed_at.is_none_or(|event| it.last_event < event))
        }
    };
    if before == 0 && moment != Moment::Failure {
        let first = boundaries[0].last_event + 1;
        (visit.notify)(&format!(
            "that event is in the boot, so this is its end, before event {first}"
        ));
    }
    Ok(Survey {
        boundary: boundaries.swap_remove(before.saturating_sub(1)),
        incidents,
        failure: report.failure.filter(|_| moment == Moment::Failure),
    })
}

/// Returns the name of a job. That of a health check has none.
fn name_job(file: &'static File, machine: Endpoint, job: JobId) -> Option<&'static str> {
    match machine {
        Endpoint::Node(_) => file.processes.get(usize::from(job)).map(|it| it.name.as_str()),
        Endpoint::Client(_) if job == driven::JOB => Some("client"),
        Endpoint::Client(_) if job == observer::JOB => Some("observer"),
        Endpoint::Client(_) => {
            let tests = file.tests.iter();
            let mut copies = tests.flat_map(|test| std::iter::repeat_n(test.name.as_str(), test.copies.into()));
            copies.nth(usize::from(job - driven::JOB - 1))
        }
    }
}

impl Surveyor {
    fn describe(&self, process: Debuggee<'_>) -> Option<Candidate> {
        let life = self.ticks.borrow().identify(process);
        let machine = match life.id.machine.checked_sub(self.file.nodes) {
            Some(client) => ClientId(client).into(),
            None => NodeId(life.id.machine).into(),
        };
        Some(Candidate {
            life,
            machine,
            job: name_job(self.file, machine, process.job()?)?,
            program: process.name(),
            number: process.number(),
        })
    }

    fn note(&self, process: Debuggee<'_>, kind: IncidentKind) {
        let Some(process) = self.describe(process) else {
            return;
        };
        let incidents = &mut lock(&self.notes).incidents;
        // The kernel tells of an end twice.
        let is_known = |last: &Incident| last.process.life == process.life && last.kind != IncidentKind::Fault;
        if !incidents.last().is_some_and(is_known) {
            incidents.push(Incident {
                tick: self.ticks.borrow().now,
                time: Pulse::of_this_thread().read().time,
                process,
                kind,
            });
        }
    }
}

impl Visitor for Surveyor {
    fn into_debugger(self: Rc<Self>) -> Option<Rc<dyn Debugger>> {
        Some(self)
    }

    fn pass_boundary(&self, world: &mut dyn PausedWorld, machines: Machines<'_>) -> ControlFlow<()> {
        self.ticks.borrow_mut().pass_boundary();
        let mut running = Vec::new();
        machines(&mut |machine| running.extend(machine.kernel.list_debuggees().filter_map(|it| self.describe(it))));
        let boundaries = &mut lock(&self.notes).boundaries;
        // Most steps start and end no process, and a run may have millions.
        let is_same = |known: &&Arc<[Candidate]>| known.iter().map(|it| it.life).eq(running.iter().map(|it| it.life));
        let same = boundaries.last().map(|last| &last.running).filter(is_same).cloned();
        boundaries.push(Boundary {
            tick: self.ticks.borrow().now,
            last_event: world.last_event(),
            time: world.now(),
            running: same.unwrap_or_else(|| running.into()),
        });
        match self.moment {
            Moment::Event(event) if world.last_event() + 1 >= event => ControlFlow::Break(()),
            Moment::Time(time) if world.now() > time => ControlFlow::Break(()),
            _ => ControlFlow::Continue(()),
        }
    }

    fn note_crash(&self, machine: &Machine) {
        self.ticks.borrow_mut().advance();
        for process in machine.kernel.list_debuggees() {
            self.note(process, IncidentKind::End);
        }
        self.ticks.borrow_mut().count_crash(machine);
    }
}

impl Debugger for Surveyor {
    fn begin_stretch(&self, _: Debuggee<'_>, _: i32) -> bool {
        self.ticks.borrow_mut().advance();
        false
    }

    fn note_fault(&self, process: Debuggee<'_>, _: i32, _: i32) {
        self.ticks.borrow_mut().advance();
        self.note(process, IncidentKind::Fault);
    }

    fn note_end(&self, process: Debuggee<'_>, end: &End) {
        self.ticks.borrow_mut().advance();
        match end {
            End::Exited(0) | End::Killed(SIGKILL) => self.note(process, IncidentKind::End),
            _ => self.note(process, IncidentKind::Crash),
        }
    }
}

impl Observer for Surveyor {
    fn traps(&self) -> Rc<Traps> {
        Rc::default()
    }

    fn pause(&self, _: &Tracee, _: Point) {}
}
