//! Stops a run before its data fills the machine's memory.
//!
//! Each disk has a limit, but a cluster may have 64 of them, and the clients' history keeps every value. The sum is
//! calculated and not measured, so a run stops at the same event on every machine. It leaves out what the nodes keep
//! in their own memory, which is usually no more than they have on their disks.

use super::{Checked, Run};
use crate::system::System;
use crate::verdict::{Failure, FailureKind};

/// The most that a run may hold. If its nodes keep as much again, the process still needs less than 2 GB.
const HELD_BYTES_MAX: u64 = 768 << 20;
/// The values in the history count three times, because its check copies them into a buffer that grows by doubling.
const HISTORY_COPIES: u64 = 3;
/// The sum is taken again after this many bytes of messages and writes. That is about a thousand small events, or one
/// large write.
const COUNT_EVERY_BYTES: u64 = 64 << 10;

impl<S: System> Run<'_, S> {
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
        check_sum(self.world.count_held_bytes(), HISTORY_COPIES * values)
    }
}

/// Checks the bytes on all `disks` and in the `history` against the limit. The advice is for the larger of the two.
fn check_sum(disks: u64, history: u64) -> Checked {
    if disks + history <= HELD_BYTES_MAX {
        return Ok(());
    }
    let keys = if disks > history {
        "`workload.value_bytes`, `workload.operations` or `cluster.nodes`"
    } else {
        "`workload.value_bytes`, `workload.operations` or `workload.clients`"
    };
    let message = format!(
        "the run stopped at its limit of {} MiB of data: the nodes' disks take {} MiB, and the clients' history \
         {} MiB. Lower {keys}",
        HELD_BYTES_MAX >> 20,
        disks >> 20,
        history >> 20
    );
    let failure = Failure::new(FailureKind::Inconclusive, "run", "memory", message);
    Err(Box::new(failure))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn disks_and_history_share_one_limit_and_the_advice_is_for_the_larger() {
        let third = HELD_BYTES_MAX / 3;
        assert_eq!(check_sum(2 * third, third), Ok(()));
        let by_disks = check_sum(2 * third, third + 1).unwrap_err();
        assert!(by_disks.is_at_limit() && by_disks.message.ends_with("`cluster.nodes`"));
        let by_history = check_sum(third + 1, 2 * third).unwrap_err();
        assert!(by_history.message.ends_with("`workload.clients`"));
    }
}
