//! Stops a run before its data fills the machine's memory.
//!
//! Each disk has a limit, but a cluster may have 64 of them, and the clients' history keeps every value. The sum is
//! calculated and not measured, so on one machine a run always stops at the same event. It leaves out what the nodes
//! keep in their own memory, which is usually no more than they have on their disks.
//!
//! The limit follows from the memory that the process may use. A fixed one would refuse runs that fit.
//!
//! Concurrent runs share about two fifths of what the machine, its container or `ulimit -v` allows beyond 256 MiB, and
//! each may use at least 64 MiB. Messages in flight and the nodes' own memory are not counted.

use super::{Checked, Run};
use crate::system::Runnable;
use crate::verdict::{Failure, FailureKind};
use crate::watchdog::count_most_threads;
use std::sync::LazyLock;

/// A run that holds no more than this is never stopped, so ordinary runs do not depend on the machine at all.
const ALWAYS_ALLOWED: u64 = 64 << 20;
/// What the process needs apart from its runs: its code, its stacks, and what the allocator reserves.
const RESERVED: u64 = 256 << 20;
/// The values in the history count three times, because its check copies them into a buffer that grows by doubling.
const HISTORY_COPIES: u64 = 3;
/// The sum is taken again after this many bytes of messages and writes. That is about a thousand small events, or one
/// large write.
const COUNT_EVERY_BYTES: u64 = 64 << 10;

static AVAILABLE: LazyLock<u64> = LazyLock::new(find_available_memory);

/// Returns the most bytes that one run may hold.
pub(super) fn find_limit() -> u64 {
    share_out(*AVAILABLE, count_most_threads() as u64)
}

fn share_out(available: u64, threads: u64) -> u64 {
    // The process may take a good twice of what is counted.
    (available.saturating_sub(RESERVED) / 7 * 3 / threads).max(ALWAYS_ALLOWED)
}

impl<S: Runnable> Run<'_, S> {
    /// Ends the run as inconclusive if it holds too much data.
    #[inline(always)]
    pub(super) fn check_memory(&mut self) -> Checked {
        if self.world.count_digested_bytes() < self.next_memory_check {
            return Ok(());
        }
        self.count_memory()
    }

    #[cold]
    #[inline(never)]
    fn count_memory(&mut self) -> Checked {
        self.next_memory_check = self.world.count_digested_bytes() + COUNT_EVERY_BYTES;
        let mut values = 0;
        for id in self.world.clients() {
            if let Some(client) = self.world.client(id).client() {
                values += client.count_value_bytes();
            }
        }
        let disks = self.world.count_held_bytes();
        let history = HISTORY_COPIES * values;
        if disks + history <= ALWAYS_ALLOWED {
            return Ok(());
        }
        check_sum(disks, history, *AVAILABLE, count_most_threads() as u64)
    }
}

/// Returns the bytes that this process may use, or `u64::MAX` if the system does not say, as outside Linux.
fn find_available_memory() -> u64 {
    let limits = [
        read_number("/proc/self/limits", "Max address space"),
        read_number("/proc/meminfo", "MemTotal:").map(|kibibytes| kibibytes << 10),
        // That of a container.
        read_number("/sys/fs/cgroup/memory.max", ""),
    ];
    limits.into_iter().flatten().min().unwrap_or(u64::MAX)
}

/// Returns the number that follows `label` in a file. Where there is no limit, a word stands in its place.
fn read_number(path: &str, label: &str) -> Option<u64> {
    let text = std::fs::read_to_string(path).ok()?;
    let rest = text.lines().find_map(|line| line.strip_prefix(label))?;
    rest.split_whitespace().next()?.parse().ok()
}

/// Checks the bytes on all `disks` and in the `history` against one thread's share of the `available` memory. The
/// advice is for the larger of the two.
fn check_sum(disks: u64, history: u64, available: u64, threads: u64) -> Checked {
    if disks + history <= share_out(available, threads) {
        return Ok(());
    }
    let keys = if disks > history {
        "`workload.value_bytes`, `workload.operations` or `cluster.nodes`"
    } else {
        "`workload.value_bytes`, `workload.operations` or `workload.clients`"
    };
    let fewer_threads = if threads > 1 { ", or use fewer threads" } else { "" };
    let message = format!(
        "the run stopped before its data would fill the {} MiB of memory that are available: the nodes' disks take {} \
         MiB, and the clients' history {} MiB. Lower {keys}{fewer_threads}",
        available >> 20,
        disks >> 20,
        history >> 20
    );
    let failure = Failure::new(FailureKind::Inconclusive, "run", "memory", message);
    Err(Box::new(failure))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// One thread's share of this is 3 GiB.
    const AVAILABLE: u64 = RESERVED + (7 << 30);
    const THIRD: u64 = 1 << 30;

    #[test]
    fn disks_and_history_share_one_limit_and_the_advice_is_for_the_larger() {
        assert_eq!(check_sum(2 * THIRD, THIRD, AVAILABLE, 1), Ok(()));
        let by_disks = check_sum(2 * THIRD, THIRD + 1, AVAILABLE, 1).unwrap_err();
        assert!(by_disks.is_at_limit() && by_disks.message.ends_with("`cluster.nodes`"));
        let by_history = check_sum(THIRD + 1, 2 * THIRD, AVAILABLE, 1).unwrap_err();
        assert!(by_history.message.ends_with("`workload.clients`"));
    }

    #[test]
    fn threads_share_the_memory() {
        assert_eq!(check_sum(THIRD, 0, AVAILABLE, 3), Ok(()));
        let stopped = check_sum(THIRD, 0, AVAILABLE, 4).unwrap_err();
        assert!(stopped.message.ends_with("fewer threads"), "{}", stopped.message);
    }
}
