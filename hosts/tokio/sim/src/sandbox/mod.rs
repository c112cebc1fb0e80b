//! Keeps what one run leaves in statics and thread-locals away from the next.
//!
//! Under the command line, `check!` and [`Sim`](super::Sim), each run is made by a `forked` process. `report` carries
//! its result back, and `output` what it prints. A test first moves to a process of its own (`test_process`). A program
//! that calls the engine itself may share memory with its nodes, so there a run only gets a new thread.

#[cfg(unix)]
mod forked;
#[cfg(unix)]
mod output;
#[cfg(unix)]
mod report;
mod test_process;

use simulator::internal::pulse::Pulse;
use squall_base::clock::{ThreadHandle, ThreadStopwatch, add_delegated_time};
use squall_engine::internal::real_files::{self, FilesRead};
use squall_run::panics::FirstPanic;
use squall_run::run::Steering;
use squall_run::run::sandbox::{Job, JobResult, MakeRun, Sandbox};
use squall_run::watchdog;
use std::hash::BuildHasher;
use std::io::Write as _;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::sync::{Once, OnceLock};
use std::time::Duration;

/// If this variable is `off`, all runs stay in the process that the user has started, as a debugger needs.
const FORK: &str = "SQUALL_FORK";
/// How often the watchdog is told how far a run has come.
const TICK: Duration = Duration::from_millis(20);
const STACK_BYTES: usize = 8 << 20;

const NOT_COVERED: &str = "note: on this platform Squall cannot stand in for the C library. The order of a HashMap, \
    random numbers, the clocks of std, threads, and the sockets and files of std are real, and runs share their \
    statics. Linux with glibc covers them.\n";

const NO_HASH_KEYS: &str = "note: Squall cannot find where this version of Rust keeps the keys of HashMap. The order \
    of a map may differ between a run and its replay. Use BTreeMap, or an older Rust, or a newer Squall.\n";

/// Whether runs are made in forked processes.
static FORKS: AtomicBool = AtomicBool::new(false);

pub(crate) struct TokioSandbox;

impl Sandbox for TokioSandbox {
    /// Makes the run in a forked process if possible, and otherwise on a new thread.
    fn execute(&self, job: &Job<'_>, mut steering: Steering<'_>) -> JobResult {
        static NOTE: Once = Once::new();
        NOTE.call_once(|| {
            if let Some(note) = describe_gap() {
                _ = std::io::stderr().write_all(note.as_bytes());
            }
        });
        // A probe is a callback that inspects each step. In another process, what it finds would be lost to the caller.
        #[cfg(unix)]
        if FORKS.load(Relaxed)
            && steering.probe.is_none()
            && let Some(result) = forked::execute(job, &mut steering)
        {
            return Ok(result);
        }
        execute_on_thread(job, std::mem::take(&mut steering))
    }

    fn take_process(&self) {
        if may_fork() {
            #[cfg(unix)]
            restart_with_fixed_addresses();
            begin_forking();
        }
    }

    fn stay_in_process(&self) {
        FORKS.store(false, Relaxed);
    }

    fn run_test(&self, test: &dyn Fn() -> Result<(), String>) -> Result<(), String> {
        if !may_fork() {
            return test();
        }
        test_process::run(&|| {
            begin_forking();
            test()
        })
    }
}

/// Says what cannot be simulated in this build, if anything.
fn describe_gap() -> Option<&'static str> {
    if !squall_libc::is_available() {
        return Some(NOT_COVERED);
    }
    // On a thread of its own, which leaves the keys of the caller random.
    let keys_hold = squall_libc::on_frozen_thread(|| hash_with_set_keys() == hash_with_set_keys());
    (keys_hold == Some(false)).then_some(NO_HASH_KEYS)
}

#[expect(clippy::disallowed_types, reason = "it tries the hasher")]
fn hash_with_set_keys() -> u64 {
    squall_libc::set_hash_keys([0, 0]);
    std::hash::RandomState::new().hash_one(())
}

fn may_fork() -> bool {
    squall_libc::is_available() && std::env::var_os(FORK).is_none_or(|value| value != "off")
}

fn begin_forking() {
    // hashbrown's hasher may take its seed from an address on the heap, which varies from fork to fork. So have it
    // take the seed now, for all forks to inherit.
    squall_libc::on_frozen_thread(|| {
        foldhash::SharedSeed::global_random();
        foldhash_01::SharedSeed::global_random();
    });
    FORKS.store(true, Relaxed);
}

/// Starts the program again so that its addresses, and the hashers that are seeded with them, are the same each time.
/// Returns if they are already, or if it cannot be done.
#[cfg(unix)]
fn restart_with_fixed_addresses() {
    use std::os::unix::process::CommandExt;
    // A privileged program gets random addresses whatever it asks for, and would restart for ever.
    const RESTARTED: &str = "SQUALL_RESTARTED";
    let mut arguments = std::env::args_os();
    if std::env::var_os(RESTARTED).is_none()
        && let (Ok(program), Some(name)) = (std::env::current_exe(), arguments.next())
        && squall_libc::fix_addresses()
    {
        _ = std::process::Command::new(program)
            .arg0(name)
            .args(arguments)
            .env(RESTARTED, "1")
            .exec();
    }
}

/// Makes the run on the calling thread, which must be a new one. Also returns the real files that it has read.
fn execute_here(run: &MakeRun, steering: Steering<'_>) -> (JobResult, FilesRead) {
    FirstPanic::default().watch_this_thread();
    real_files::collect(|| run(steering))
}

/// Makes the run on a new thread. The calling thread shows its progress to the watchdog meanwhile.
#[expect(clippy::disallowed_methods, reason = "the run still has one thread")]
fn execute_on_thread(job: &Job<'_>, steering: Steering<'_>) -> JobResult {
    // The new thread puts its handle here, and its pulse, from which another thread can read its progress.
    let started = &OnceLock::new();
    // Nothing is ever sent. The channel closes when the thread ends, and unlike a join it has a timeout.
    let (alive, ended) = channel::<()>();
    let run = &*job.run;
    std::thread::scope(|scope| {
        let builder = std::thread::Builder::new()
            .name("run".to_owned())
            .stack_size(STACK_BYTES);
        let thread = builder.spawn_scoped(scope, move || {
            let _alive = alive;
            let watch = ThreadStopwatch::start();
            started.get_or_init(|| (ThreadHandle::current(), Pulse::of_this_thread()));
            let (result, files_read) = execute_here(run, steering);
            super::os::finish_threads();
            (result, files_read, watch.cpu())
        });
        while ended.recv_timeout(TICK) == Err(RecvTimeoutError::Timeout) {
            if let Some((handle, pulse)) = started.get() {
                job.watched.follow(handle, pulse.read());
                // The watchdog has given up on the calling thread. Pass that on to the one that makes the run.
                if watchdog::is_abandoned() {
                    pulse.abandon();
                }
            }
        }
        let joined = thread.expect("cannot start a thread for a run").join();
        let (result, files_read, cpu) = joined.unwrap_or_else(|panic| std::panic::resume_unwind(panic));
        // The run's CPU time counts as the calling thread's.
        add_delegated_time(cpu);
        files_read.adopt();
        result
    })
}
