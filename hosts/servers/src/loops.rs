//! Starts a run again when one of its threads turns out to be in an endless loop, with the remedy for that loop.
//!
//! The kernel's `loops` says why. A run begins with only the loops of its `system.loops`, whatever earlier runs have
//! met. Its last try is the run that it would be with all loops in that setting, which its report therefore carries.

use crate::endings::place_on;
use crate::file::File;
use simulator::Endpoint;
use simulator::trace::{EventLine, HeldLines, TraceSink};
use squall_base::names::PROCESS;
use squall_base::plain;
use squall_engine::internal::account::describe_timer;
use squall_linux::{BadLoop, Kernel, KnownLoop, KnownLoops, Loop, Remedy};
use squall_run::run::RunReport;
use squall_run::run::activity::Basis;
use squall_run::verdict::{Failure, FailureKind};
use squall_run::{binding, watchdog};
use squall_scenario::scenario::{Scenario, SettingValue};
use std::cell::RefCell;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// Each loop costs one, after a wait for the whole limit on computing.
const RESTARTS_MAX: usize = 16;

/// In simulated time: a report names a loop that has lasted for the first, and a request must not stay in one for the
/// second.
const LASTING: Duration = Duration::from_secs(1);
const UNANSWERED_MAX: Duration = Duration::from_secs(3);

const MIXED_TRACE: &str = "a spin loop has changed the run before the timer found it, so the trace begins with another \
                           run than it ends with. Record it again with the command of the line `replay`";

thread_local! {
    /// `None` outside [`run_until_settled`].
    static CURRENT: RefCell<Option<Tries>> = const { RefCell::new(None) };
}

#[derive(Default)]
struct Tries {
    /// The loops of the run's scenario.
    given: KnownLoops,
    /// Those that the timer has found, in that order.
    found: Vec<KnownLoop>,
    /// Whether the current try has found one more, and so is void.
    is_void: Arc<AtomicBool>,
}

/// Passes on the lines of a trace that no earlier try has passed on. All tries are the same up to the loop, unless an
/// earlier computation has run the loop's code too.
struct Splice {
    shared: Arc<Mutex<Spliced>>,
    own: Prefix,
    is_void: Arc<AtomicBool>,
}

struct Spliced {
    sink: Box<dyn TraceSink>,
    passed_on: Prefix,
}

/// The beginning of a trace.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
struct Prefix {
    lines: u64,
    checksum: u64,
}

impl Tries {
    fn list_all(&self) -> KnownLoops {
        let mut all = self.given.clone();
        for found in &self.found {
            all.add(found.clone());
        }
        all
    }
}

fn read(scenario: &Scenario) -> Result<KnownLoops, BadLoop> {
    match scenario.setting(&watchdog::LOOPS) {
        SettingValue::Word(text) => text.parse(),
        _ => Ok(KnownLoops::default()),
    }
}

/// Checks the `system.loops` of a scenario.
pub(crate) fn check(file: &File, scenario: &Scenario) -> Result<(), String> {
    read(scenario).map(drop).map_err(|BadLoop(word)| {
        let what = format!("`{}` in `system.loops` names no loop", plain::line(&word));
        let remedy = "copy the text as a report has printed it, or remove it and let a run find the loop again";
        file.locate("system.loops", what, remedy)
    })
}

/// Returns the loops of the current try of a run of `scenario`.
pub(crate) fn list(scenario: &Scenario) -> KnownLoops {
    let given = read(scenario).expect("a scenario is bound before it runs");
    CURRENT.with_borrow_mut(|tries| match tries {
        Some(tries) => {
            tries.given = given;
            tries.list_all()
        }
        None => given,
    })
}

/// Calls `run` until it meets no new loop. It gets the `sink` of the trace. Also returns all loops of the last try, if
/// the timer has found any of them.
pub(crate) fn run_until_settled<T>(
    sink: Option<Box<dyn TraceSink>>,
    mut run: impl FnMut(Option<Box<dyn TraceSink>>) -> T,
) -> (T, Option<KnownLoops>) {
    let passed_on = Prefix::default();
    let shared = sink.map(|sink| Arc::new(Mutex::new(Spliced { sink, passed_on })));
    let tries = Tries::default();
    let is_void = Arc::clone(&tries.is_void);
    CURRENT.set(Some(tries));
    // A try is void only if `adopt` has taken its loop, which it does at most `RESTARTS_MAX` times.
    loop {
        let splice = shared.as_ref().map(|shared| Splice {
            shared: Arc::clone(shared),
            own: Prefix::default(),
            is_void: Arc::clone(&is_void),
        });
        let result = run(splice.map(|it| Box::new(it) as Box<dyn TraceSink>));
        if !is_void.swap(false, Relaxed) {
            let tries = CURRENT.take().filter(|tries| !tries.found.is_empty());
            return (result, tries.map(|tries| tries.list_all()));
        }
    }
}

/// Adds a loop that the timer has found to the run, and returns whether there was room for it. Only the kernels that
/// boot afterwards know of it.
pub(crate) fn adopt(found: KnownLoop) -> bool {
    CURRENT.with_borrow_mut(|tries| {
        let tries = tries.as_mut().filter(|tries| tries.found.len() < RESTARTS_MAX);
        tries.map(|tries| tries.found.push(found)).is_some()
    })
}

/// Returns the loop for which the run will start again, if the current try has found one.
pub(crate) fn find_cause_of_restart() -> Option<KnownLoop> {
    CURRENT.with_borrow(|tries| {
        let tries = tries.as_ref().filter(|tries| tries.is_void.load(Relaxed))?;
        tries.found.last().cloned()
    })
}

/// Takes the loop that has ended a run. Unless it has a remedy, that end stands.
pub(crate) fn note(found: Loop) {
    let (known, what, remedy) = match found.remedy {
        Remedy::GiveWay(known) => (known, "loops without a system call", "gives way there"),
        Remedy::SlowClock(known) => (known, "measures its work until that takes time", "sees time pass there"),
        Remedy::None | Remedy::Unknown => return,
    };
    // A second loop of a void try comes after something that the next try will do otherwise.
    if find_cause_of_restart().is_some() || !adopt(known) {
        return;
    }
    CURRENT.with_borrow(|tries| {
        let tries = tries.as_ref().expect("they have adopted the loop");
        tries.is_void.store(true, Relaxed);
    });
    binding::warn_once(&format!(
        "in {}, a thread of {} {what}. The run starts again, and the thread {remedy}",
        found.function, found.process
    ));
}

/// Makes the report of a run say that the real timer has found some of its `loops`.
pub(crate) fn admit_timer(report: &mut RunReport, loops: &KnownLoops) {
    for known in loops.list() {
        Basis::KnownLoop.count(&mut report.activity, &known.to_string(), false);
    }
    let text = loops.to_string();
    if let Some(failure) = &mut report.failure {
        let admission = describe_timer("this run", &text);
        failure.details = format!("{}\n{admission}", failure.details).trim().to_owned();
        failure.spin_loops = Some(text.clone());
    }
    report.spin_loops = Some(text);
}

/// Returns the threads of a kernel that have been in a loop for long.
pub(crate) fn list_lasting(kernel: &Kernel) -> Vec<String> {
    let lasting = kernel
        .list_looping_threads()
        .into_iter()
        .filter(|it| it.duration >= LASTING);
    lasting.map(|it| it.description).collect()
}

/// Returns the failure of a thread that has read a request, and is still in a loop although the cluster has recovered.
/// Its client has given up, which under faults fails no run.
pub(crate) fn find_unanswered(kernel: &Kernel, machine: Endpoint) -> Option<Failure> {
    let mut looping = kernel.list_looping_threads().into_iter();
    let thread = looping.find(|it| it.has_received && it.duration >= UNANSWERED_MAX)?;
    let message = format!(
        "a thread on {machine} has read from a socket, and has been in a loop without a system call ever since: {}",
        thread.description
    );
    let failure = Failure::new(FailureKind::Liveness, PROCESS, watchdog::TIMEOUT, message);
    Some(place_on(failure, machine))
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Prefix {
    fn add(&mut self, line: &str) {
        self.lines += 1;
        for byte in line.bytes() {
            self.checksum = (self.checksum ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3);
        }
    }
}

impl TraceSink for Splice {
    fn record(&mut self, event: EventLine<'_>) {
        if self.is_void.load(Relaxed) {
            return;
        }
        self.own.add(event.json);
        let mut shared = lock(&self.shared);
        if self.own.lines > shared.passed_on.lines {
            shared.passed_on = self.own;
            shared.sink.record(event);
        } else if self.own.lines == shared.passed_on.lines && self.own != shared.passed_on {
            binding::warn_once(MIXED_TRACE);
        }
    }

    fn wants_remarks(&self) -> bool {
        lock(&self.shared).sink.wants_remarks()
    }

    fn share_held(&mut self, held: HeldLines) {
        lock(&self.shared).sink.share_held(held);
    }
}
