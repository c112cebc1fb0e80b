//! Lowers and measures the running task's [budget](tokio::task::coop), for which Tokio has no functions.

use std::cell::RefCell;
use std::task::{Context, Poll};
use tokio::task::coop::{RestoreOnPending, has_budget_remaining, poll_proceed};

/// The operations that Tokio allows a task in one poll.
const FULL: usize = 128;

thread_local! {
    /// For each number of operations, the permit whose taking has left a task with that many. Dropping a permit sets
    /// the budget to what it was before, which is much faster than spending it one by one.
    static PERMITS: RefCell<[Option<RestoreOnPending>; FULL]> = const { RefCell::new([const { None }; FULL]) };
}

/// Leaves a task that has its full budget with exactly `operations`, which must be less than that.
pub fn lower_to(operations: u64, context: &mut Context<'_>) {
    PERMITS.with_borrow_mut(|permits| {
        let kept = &mut permits[operations as usize];
        // Both arms leave `operations + 1`. Taking a new permit, to keep for next time, uses up the extra one.
        match kept.take() {
            Some(permit) => drop(permit),
            None => _ = spend(FULL as u64 - operations - 1, context),
        }
        *kept = take_permit(context);
    });
}

/// Uses up to `most` of the budget, and returns how much there was of that.
pub fn spend(most: u64, context: &mut Context<'_>) -> u64 {
    let mut spent = 0;
    while spent < most
        && let Some(permit) = take_permit(context)
    {
        permit.made_progress();
        spent += 1;
    }
    spent
}

fn take_permit(context: &mut Context<'_>) -> Option<RestoreOnPending> {
    // Asking for more than is left would wake the task.
    if has_budget_remaining()
        && let Poll::Ready(permit) = poll_proceed(context)
    {
        return Some(permit);
    }
    None
}
