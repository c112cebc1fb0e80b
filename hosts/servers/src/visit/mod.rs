//! Looks into a replay: `replay --exec` and `squall debug`.
//!
//! Both replay a run several times, and each replay has a [`Visitor`]. The world shows itself to that between any two
//! steps, at a *boundary*, and the kernels show it what their processes do. No visitor changes a run, until `exec`
//! starts its command.
//!
//! | module | what it owns |
//! |---|---|
//! | `ticks` | the names of places in a run, which are the same in each replay |
//! | `survey` | the first replay, which finds the user's moment and the processes that run then |
//! | `exec` | running a command at a boundary |
//! | `debug` | moving through the life of a process, and GDB's protocol |

mod debug;
mod exec;
mod survey;
mod ticks;

use crate::file::File;
use crate::machine::Machine;
use squall_hosting::hosted::PausedWorld;
use squall_linux::{Debugger, set_debugger};
use squall_run::run::RunReport;
use squall_run::run::inspection::{Frontend, Inspect, Replay, Visit};
use squall_run::verdict::{Failure, FailureKind};
use std::cell::RefCell;
use std::ops::ControlFlow;
use std::rc::Rc;
use std::sync::{Mutex, MutexGuard, PoisonError};

/// Calls its argument with each machine that is up.
pub(crate) type Machines<'a> = &'a dyn Fn(&mut dyn FnMut(&mut Machine));

/// Follows one run, on its thread.
trait Visitor {
    /// Returns what is to follow the kernels.
    fn into_debugger(self: Rc<Self>) -> Option<Rc<dyn Debugger>> {
        None
    }

    /// Looks at a boundary, and says whether the run is to go on.
    fn pass_boundary(&self, world: &mut dyn PausedWorld, machines: Machines<'_>) -> ControlFlow<()>;

    /// Looks at a node that is about to lose all its processes.
    fn note_crash(&self, _machine: &Machine) {}

    /// Looks at the machines when the run is over.
    fn note_end_of_run(&self, _machines: Machines<'_>) {}
}

/// A run that finds a spin loop starts again, and so may need several visitors.
type MakeVisitor = Box<dyn Fn(&'static File) -> Rc<dyn Visitor> + Send>;

/// It is set during a replay. A command that visits makes one run at a time.
static MAKE_VISITOR: Mutex<Option<MakeVisitor>> = Mutex::new(None);

thread_local! {
    static VISITOR: RefCell<Option<Rc<dyn Visitor>>> = const { RefCell::new(None) };
}

pub(crate) struct Inspector;

impl Inspect for Inspector {
    fn exec(&self, visit: &Visit, command: &str) -> Result<u8, String> {
        exec::run(visit, command)
    }

    fn debug(&self, visit: &Visit, process: Option<&str>, frontend: &Frontend) -> Result<u8, String> {
        debug::run(visit, process, frontend)
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Makes the run once, with a visitor.
fn replay_with(replay: &dyn Replay, make: impl Fn(&'static File) -> Rc<dyn Visitor> + Send + 'static) -> RunReport {
    *lock(&MAKE_VISITOR) = Some(Box::new(make));
    let report = replay.run();
    *lock(&MAKE_VISITOR) = None;
    report
}

fn set_visitor(visitor: Option<Rc<dyn Visitor>>) {
    set_debugger(visitor.clone().and_then(Visitor::into_debugger));
    VISITOR.set(visitor);
}

/// Gives a new run of this thread its visitor, if it is to have one.
pub(crate) fn begin(file: &'static File) {
    set_visitor(lock(&MAKE_VISITOR).as_ref().map(|make| make(file)));
}

/// Takes a boundary.
///
/// # Errors
/// Returns the end of a run that its visitor has left.
pub(crate) fn pass_boundary(world: &mut dyn PausedWorld, machines: Machines<'_>) -> Result<(), Box<Failure>> {
    let visitor = VISITOR.with_borrow(Clone::clone);
    if visitor.is_none_or(|it| it.pass_boundary(world, machines).is_continue()) {
        return Ok(());
    }
    set_visitor(None);
    let message = "the user has left this replay".to_owned();
    Err(Box::new(Failure::new(
        FailureKind::Inconclusive,
        "run",
        "left",
        message,
    )))
}

/// Takes a node that is about to lose all its processes.
pub(crate) fn note_crash(machine: &Machine) {
    if let Some(visitor) = VISITOR.with_borrow(Clone::clone) {
        visitor.note_crash(machine);
    }
}

/// Takes the end of a run, whose machines are still there.
pub(crate) fn end(machines: Machines<'_>) {
    if let Some(visitor) = VISITOR.with_borrow(Clone::clone) {
        visitor.note_end_of_run(machines);
        set_visitor(None);
    }
}
