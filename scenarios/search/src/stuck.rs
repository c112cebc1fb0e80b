//! Goes on after a run that is stuck in this process.
//!
//! A thread cannot be killed. One whose run is stuck is *left behind*: nobody waits for it, but it may still use a CPU.
//!
//! A loop that also allocates needs `--isolate`. `--run-memory` then also holds when a failing seed is repeated or
//! shrunk, but not when a capsule or a trace is replayed.
//!
//! After a stuck run, `sweep`, `campaign` and `fleet work` give the remaining runs to worker processes, which can be
//! killed. `explore`, `bugs run` and retries count a failure and go on, and `shrink` stops after three stuck attempts.

use squall_run::watchdog::WorkerPool;

/// Makes the threads that were left behind give way to all others, and starts a new one for the pool. Returns `false`
/// if too many are stuck for the pool to go on.
pub(crate) fn replace_thread<J: Clone + Send + 'static, T: Send + 'static>(pool: &mut WorkerPool<'_, J, T>) -> bool {
    // Only on Linux does each thread have a priority of its own.
    #[cfg(target_os = "linux")]
    for thread in squall_run::watchdog::left_behind() {
        use rustix::process::{Pid, setpriority_process};
        const LOWEST: i32 = 19;
        if let Some(thread) = thread.id().and_then(Pid::from_raw) {
            // If this fails, the other runs are only slower.
            let _ = setpriority_process(Some(thread), LOWEST);
        }
    }
    pool.replace()
}
