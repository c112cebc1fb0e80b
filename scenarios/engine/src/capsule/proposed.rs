//! What a capsule needs to know of a run that a search proposed. The search itself is in another crate.

use squall_run::run::{RunOptions, RunReport};
use squall_scenario::scenario::Scenario;

/// A run that starts from a seed and may leave it later, such as a `Candidate` of `explore`.
pub trait ProposedRun {
    /// Returns the seed that the run starts from.
    fn seed(&self) -> u64;

    /// Returns whether the seed alone reproduces the run.
    fn is_plain(&self) -> bool;

    /// Returns `scenario` as this run draws it.
    fn resolve(&self, scenario: &Scenario) -> Scenario;

    /// Carries out the run. The result is the same every time.
    fn run(&self, scenario: &Scenario, options: RunOptions) -> RunReport;
}
