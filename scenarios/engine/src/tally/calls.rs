//! Bounds the table of calls of many runs. Each run bounds its own, but names may differ from seed to seed.

use checker::internal::sort;
use squall_run::call_table::CallRow;
use squall_run::run::activity::{Activity, Counter};

/// The most calls that a tally keeps.
pub const CALLS_MAX: usize = 1_000;

/// Keeps the calls with the shortest names, since a long one most likely has an identifier in it.
///
/// The choice must not depend on counts. A name that stays in the whole sweep then stays in each part of it, so its
/// counts are exact in whichever order runs and shards are added up.
pub(super) fn bound_calls(activity: &mut Activity) {
    if Counter::CallMade.list(activity).count() <= CALLS_MAX {
        return;
    }
    let mut rows = CallRow::list(activity);
    // The sort is stable, and the rows are in alphabetical order.
    sort::by_any_key(&mut rows, |row| row.name.len());
    let mut bounded = Activity::default();
    for (counter, subject, count) in activity.iter() {
        if !matches!(counter, Counter::CallMade | Counter::CallAnswered | Counter::CallStruck) {
            counter.add(&mut bounded, subject, count);
        }
    }
    for row in &rows[..CALLS_MAX] {
        row.count(&mut bounded);
    }
    *activity = bounded;
}
