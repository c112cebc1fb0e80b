//! The first edits of a slow run, such as one of real servers, of which a shrinker can afford only a hundred or so.
//!
//! An attempt costs a whole run, so these edits make the run short before anything else. They are bold guesses from
//! what the run has shown, where the usual passes remove lists by halves.
//!
//! A run's delays are numbered by message, so one operation less shifts all later delays, and the rest is another run.
//! Two things keep it in place. Most edits drop the *noise*, which is every decision about a delay. And all that is
//! kept has the time that it had, relative to its neighbours. If the failure needs noise, fresh seeds supply it.
//!
//! | module | owns |
//! |---|---|
//! | `stretches`, `timeline` | keeping only some faults, operations and stretches of time |
//! | `episodes` | a few faults with their operations, moved to the start |
//! | `strikes` | a few strikes at calls, which wait from the start |
//! | `holds`, `noise`, `operations`, `time` | the edits that remove those in place |

pub(super) mod episodes;
pub(super) mod holds;
pub(super) mod noise;
pub(super) mod operations;
mod stretches;
pub(super) mod strikes;
pub(super) mod time;
mod timeline;

use super::limits::Limits;
use crate::capsule::Capsule;
use squall_run::run::find_sandbox;
use squall_run::timetable::{Call, Timetable};
use squall_scenario::scenario::Scenario;

/// The events from which a run of a Tokio service or of a program is slow. One of real servers always is.
const SLOW_RUN: u64 = 3_000;

/// What the edits of a slow run are chosen from.
pub(super) struct Evidence<'a> {
    pub capsule: &'a Capsule,
    /// That of the capsule's run.
    pub timetable: &'a Timetable,
    pub limits: &'a Limits,
}

impl Evidence<'_> {
    /// Lists the operations that are in the capsule's plan.
    fn list_tasks(&self) -> Vec<Call> {
        let clients = &self.capsule.run_plan.clients;
        let is_task = |call: &Call| clients.get(call.client).is_some_and(|it| call.task < it.tasks.len());
        self.timetable.calls.iter().copied().filter(is_task).collect()
    }

    /// Lists those of them that the capsule's failure names.
    fn list_named(&self) -> Vec<Call> {
        let judged = self.capsule.outcome.judged.as_ref();
        let mut tasks = self.list_tasks();
        tasks.retain(|call| judged.is_some_and(|judged| judged.operations.contains(&call.seq)));
        tasks
    }
}

pub(super) fn is_slow(capsule: &Capsule) -> bool {
    has_real_servers(&capsule.scenario)
        || find_sandbox(&capsule.scenario).is_some() && capsule.outcome.events >= SLOW_RUN
}

/// Returns whether a scenario is of real servers, which have a measure of size and time limits of their own.
pub fn has_real_servers(scenario: &Scenario) -> bool {
    squall_run::binding::traits_of(scenario.known.system).has_real_servers
}
