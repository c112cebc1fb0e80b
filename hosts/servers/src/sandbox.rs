//! Makes each run on a thread that outlives it.
//!
//! A traced process belongs to the thread that has started it, and ends with it. The engine's own threads come and go,
//! as at each step of a shrinker, and would take the [booted clusters](crate::boot::cache) with them.

use crate::boot::cache;
use crate::boot::progress::Progress;
use crate::{dump, loops, visit};
use simulator::internal::pulse::Pulse;
use simulator::trace::TraceSink;
use squall_base::clock::{ThreadHandle, ThreadStopwatch, add_delegated_time};
use squall_engine::internal::real_files::{self, FilesRead};
use squall_linux::with_shared_traps;
use squall_run::run::Steering;
use squall_run::run::inspection::Inspect;
use squall_run::run::sandbox::{Job, JobResult, Sandbox};
use squall_run::watchdog;
use std::path::Path;
use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

/// How often the watchdog is told how far a run has come.
const TICK: Duration = Duration::from_millis(20);
const STACK_BYTES: usize = 8 << 20;

/// There are never more than runs have been under way at once.
static IDLE: Mutex<Vec<RunThread>> = Mutex::new(Vec::new());

pub(crate) struct OnLastingThread;

/// It ends when this is dropped.
struct RunThread {
    work: Sender<Box<dyn FnOnce() + Send>>,
    handle: ThreadHandle,
    pulse: Arc<Pulse>,
    boot: Progress,
}

struct Done {
    result: JobResult,
    has_copied: bool,
    files_read: FilesRead,
    cpu: Duration,
}

impl Sandbox for OnLastingThread {
    fn execute(&self, job: &Job<'_>, steering: Steering<'_>) -> JobResult {
        // A probe borrows from its caller.
        if steering.probe.is_some() {
            return (job.run)(steering);
        }
        let idle = IDLE.lock().unwrap_or_else(PoisonError::into_inner).pop();
        let thread = idle.unwrap_or_else(RunThread::start);
        let done = thread.execute(job, steering);
        // One that was given up stays so.
        if !thread.pulse.is_abandoned() {
            IDLE.lock().unwrap_or_else(PoisonError::into_inner).push(thread);
        }
        job.has_copied.set(done.has_copied);
        done.files_read.pass_on();
        add_delegated_time(done.cpu);
        done.result
    }

    fn take_process(&self) {}

    fn stay_in_process(&self) {}

    fn find_dumper(&self) -> Option<fn(&Path)> {
        Some(dump::request)
    }

    fn find_inspector(&self) -> Option<&'static dyn Inspect> {
        Some(&visit::Inspector)
    }

    fn keeps_boots(&self) -> bool {
        true
    }

    fn run_test(&self, test: &dyn Fn() -> Result<(), String>) -> Result<(), String> {
        test()
    }
}

impl RunThread {
    fn start() -> Self {
        let (work, orders) = channel::<Box<dyn FnOnce() + Send>>();
        let (introduce, introduction) = channel();
        let builder = std::thread::Builder::new().name("run".to_owned());
        let spawned = builder.stack_size(STACK_BYTES).spawn(move || {
            _ = introduce.send((
                ThreadHandle::current(),
                Pulse::of_this_thread(),
                Progress::of_this_thread(),
            ));
            for order in orders {
                order();
            }
            cache::forget_all();
        });
        spawned.expect("cannot start a thread for a run");
        let (handle, pulse, boot) = introduction.recv().expect("that is the first thing it does");
        Self {
            work,
            handle,
            pulse,
            boot,
        }
    }

    /// Has it make a run, and shows its progress to the watchdog meanwhile.
    fn execute(&self, job: &Job<'_>, steering: Steering<'_>) -> Done {
        let branches = steering.branches.to_vec();
        let sink = steering.sink;
        let run = Arc::clone(&job.run);
        let may_copy = job.may_copy;
        let (report, result) = channel();
        self.pulse.reset();
        let order = move || {
            let watch = ThreadStopwatch::start();
            let try_once = |sink: Option<Box<dyn TraceSink>>| {
                let steering = Steering {
                    branches: &branches,
                    sink,
                    probe: None,
                };
                real_files::collect(|| cache::keeping(may_copy, || run(steering)))
            };
            let (((mut result, has_copied), files_read), found) =
                with_shared_traps(|| loops::run_until_settled(sink, try_once));
            if let (Ok((report, _)), Some(found)) = (&mut result, found) {
                loops::admit_timer(report, &found);
            }
            _ = report.send(Done {
                result,
                has_copied,
                files_read,
                cpu: watch.cpu(),
            });
        };
        self.work.send(Box::new(order)).expect("it waits for work");
        loop {
            match result.recv_timeout(TICK) {
                Ok(done) => return done,
                Err(RecvTimeoutError::Timeout) => {
                    job.watched.show_awaited(self.boot.describe());
                    job.watched.follow(&self.handle, self.pulse.read());
                }
                Err(RecvTimeoutError::Disconnected) => unreachable!("a run does not panic"),
            }
            if watchdog::is_abandoned() {
                self.pulse.abandon();
            }
        }
    }
}
