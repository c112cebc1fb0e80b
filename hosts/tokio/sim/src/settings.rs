//! The keys of `[system]` that every Tokio service has.

use crate::machine::clock::DATE;
use squall_engine::internal::machine;
use squall_hosting::settings::{ACCEPT_ERRORS, FEW_CORES, PARTIAL_IO, RESETS, TASK_DELAYS, TIMER_SLACK};
use squall_scenario::scenario::Setting;

/// Returns them for a service whose nodes may have processes of their own, or for one whose nodes share one.
pub(crate) fn list(has_own_processes: bool) -> [Setting; 7] {
    let cores = if has_own_processes { FEW_CORES } else { machine::CORES };
    [
        PARTIAL_IO,
        RESETS,
        ACCEPT_ERRORS,
        TASK_DELAYS,
        machine::date(DATE),
        cores,
        TIMER_SLACK,
    ]
}
