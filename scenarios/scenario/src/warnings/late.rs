//! Warns of faults and commands whose time lies after the fault phase. `spec/late` says when that is allowed.

use crate::spec::late::list_starts;
use crate::spec::scenario::Scenario;
use crate::syntax::quantity::duration;
use crate::syntax::warning::Warning;

/// Returns a warning for each fault or command that never happens.
pub(crate) fn find_late(scenario: &Scenario) -> Vec<Warning> {
    let chaos_ns = scenario.time.chaos_ns;
    let warn = |(path, start_ns): (String, u64)| {
        let start = duration(start_ns);
        let chaos = duration(chaos_ns);
        let what = format!("`{path}` starts at {start} and never fires: `time.chaos` is {chaos}");
        let remedy = format!(
            "the runs go on without it, and `expect.fired` and `expect.reach` are not checked; to keep it, make \
             `time.chaos` longer than {start}"
        );
        Warning::new(&path, &what, &remedy)
    };
    list_starts(scenario)
        .filter(|(_, start_ns)| *start_ns >= chaos_ns)
        .map(warn)
        .collect()
}
