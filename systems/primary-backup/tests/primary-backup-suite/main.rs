//! Primary-backup survives storms, and each of its planted bugs is found.

mod told;

use primary_backup::{PrimaryBackup, info};
use squall_test_support::systems;

squall::check! {
    /// Whatever happens, clients see one copy of the data.
    it_survives_storms(PrimaryBackup, "tests/storm.toml", cases = 24)
}

#[test]
fn it_serves_every_model_in_every_scenario_for_any_system() {
    systems::assert_passes_every_scenario(info());
}

#[test]
fn each_mutant_is_found_and_the_code_without_it_passes_the_same_seed() {
    let storm = systems::parse(info(), "storm.toml", include_str!("../storm.toml"), &[]);
    for (bug, failure) in systems::find_mutants(info(), &storm, |_| 0) {
        assert_eq!(Some(failure.property.as_str()), bug.breaks, "{}: {failure}", bug.id);
    }
}

#[test]
fn it_runs_on_the_largest_cluster() {
    systems::assert_passes_on_the_largest_cluster(info());
}
