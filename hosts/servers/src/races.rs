//! Turns on the holds and slow sites that a node's kernel draws, and says what they cannot reach.

use crate::file::File;
use crate::settings::HOLDS;
use squall_hosting::endings::KEEPS_RUNNING;
use squall_linux::{Injection, Kernel, Races};
use squall_run::run::activity::{Activity, Basis};
use squall_run::verdict::Failure;
use squall_scenario::scenario::{Scenario, SettingValue};
use std::collections::BTreeSet;
use std::time::Duration;

const MAY_CHECK_ITSELF: &str = "This run has put breakpoints into the servers' code. If a program checks its own \
                                code, set `system.holds = false`.";

/// What the holds of a run have covered.
#[derive(Clone, Default)]
pub(crate) struct Reach {
    has_held: bool,
    /// The processes with code in which no hold can be placed.
    with_generated_code: BTreeSet<String>,
}

/// The file wins over a capsule too, which was stored before the user turned holds off.
pub(crate) fn are_drawn(file: &File, scenario: &Scenario) -> bool {
    scenario.setting(&HOLDS) == SettingValue::Flag(true) && !file.forbids_holds()
}

pub(crate) fn begin(kernel: &mut Kernel, scenario: &Scenario, nodes: u16) {
    // A leader that is held for longer loses its place, and other scenarios test that at a lower price.
    let of_cluster = Duration::from_nanos(scenario.cluster.election.min_ns / 8);
    kernel.draw_races(Races {
        usual_hold_max: if nodes > 1 { of_cluster } else { Duration::MAX },
    });
}

/// Returns the name under which reports count a fault.
pub(crate) fn name(injection: Injection) -> &'static str {
    match injection {
        Injection::Hold => "thread-held",
        Injection::SlowSite => "slow-site",
    }
}

/// Adds a hint to the failure of a server that has chosen to stop, as one would that has noticed the breakpoints.
pub(crate) fn add_hint(failure: &mut Failure, file: &File, scenario: &Scenario) {
    if failure.property == KEEPS_RUNNING && are_drawn(file, scenario) {
        failure.details = format!("{}\n{MAY_CHECK_ITSELF}", failure.details).trim().to_owned();
    }
}

impl Reach {
    pub(crate) fn note(&mut self, injection: Injection) {
        self.has_held |= injection == Injection::Hold;
    }

    /// Looks at the processes of a kernel whose holds have just ended.
    pub(crate) fn examine(&mut self, kernel: &Kernel) {
        self.with_generated_code
            .extend(kernel.list_processes_with_generated_code());
    }

    pub(crate) fn count(&self, file: &File, scenario: &Scenario, counts: &mut Activity) {
        // Generated code is the better reason for a run without a hold.
        let is_explained = !self.has_held && !self.with_generated_code.is_empty();
        if (are_drawn(file, scenario) || scenario.name == "races") && !is_explained {
            Basis::Hold.count(counts, "the servers", self.has_held);
        }
        for name in &self.with_generated_code {
            Basis::PlainCode.count(counts, name, false);
        }
    }
}
