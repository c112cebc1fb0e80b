//! Names what a run has tested, for a sweep's counts of pairs.
//!
//! The counts are in `squall-engine`. This part is needed after every run, so it lies in a crate that is optimised.

use super::RunReport;
use checker::internal::sort;
use squall_scenario::features::Feature;
use squall_scenario::scenario::Scenario;
use std::borrow::Cow;

impl RunReport {
    /// Returns the features of this run of `scenario`, the fault classes that had an effect, and the situations that
    /// it reached. Each list is sorted, and has no name twice.
    #[doc(hidden)]
    pub fn list_tested(&self, scenario: &Scenario) -> [Vec<Cow<'static, str>>; 3] {
        let mut features = Vec::new();
        for feature in Feature::of_run(self.resolved.as_deref().unwrap_or(scenario), &self.draw) {
            features.push(feature.name().into());
        }
        let mut faults = Vec::new();
        for (class, count) in self.exposure.iter() {
            if count > 0 {
                faults.push(class.name().into());
            }
        }
        let mut situations = Vec::new();
        for (situation, count) in self.situations.iter() {
            if count > 0 {
                situations.push(situation.name().into());
            }
        }
        let mut lists = [features, faults, situations];
        for names in &mut lists {
            sort::ascending(names);
            names.dedup();
        }
        lists
    }
}
