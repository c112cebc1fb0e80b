//! What `time.heal_majority` does to the schedule: from then on no fault begins, and none ends by itself.
//!
//! Which nodes are healed is decided during the run, in `run/healing`, which ends their faults with actions of its own.

use simulator::{Duration, FaultAction, Time};
use squall_scenario::scenario::Scenario;

/// The last part of the fault phase, in which faults stay as they are.
#[derive(Clone, Copy, Debug)]
pub(super) struct Lasting {
    pub from: Time,
    until: Time,
}

impl Lasting {
    pub(super) fn of(scenario: &Scenario) -> Option<Self> {
        Some(Self {
            from: Time(scenario.majority_healed_ns()?),
            until: Time(scenario.time.chaos_ns),
        })
    }

    /// Prolongs an action at the time `at`, if its fault would still be on when the majority is healed. Returns whether
    /// the action is kept at all. The end of a cut is an action of its own, so leaving that out prolongs the cut.
    pub(super) fn keep_on(self, at: Time, action: &mut FaultAction) -> bool {
        if at >= self.from {
            return false;
        }
        if action.describe().may_outlast_healing
            && let Some(lasts) = action.length_mut()
            && at + *lasts >= self.from
        {
            *lasts = self.until.since(at);
        }
        match action {
            // No action ends a hold, and its node may be among the healed. So it has to be over by then.
            FaultAction::HoldThread(hold) => {
                hold.resume_after = hold.resume_after.map(|lasts| lasts.min(self.from.since(at)));
            }
            // The same holds for a crash loop.
            FaultAction::CrashLoop { times, up, down, .. } => {
                let cycle = (*up + *down).max(Duration(1));
                let fitting = self.from.since(at).0.div_ceil(cycle.0);
                *times = u32::try_from(fitting).unwrap_or(u32::MAX).min(*times);
            }
            _ => {}
        }
        true
    }
}
