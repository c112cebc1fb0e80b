//! Primary-backup survives storms, and each of its planted bugs is found.

mod told;

use primary_backup::{PrimaryBackup, info};
use squall::run::{RunOptions, run};
use squall::scenario::{self, Model, Scenario};

squall::check! {
    /// Whatever happens, clients see one copy of the data.
    it_survives_storms(PrimaryBackup, "tests/storm.toml", cases = 24)
}

fn parsed(name: &str, text: &str, overrides: &[(String, String)]) -> Scenario {
    scenario::parse(name, text, overrides, &info().known).unwrap_or_else(|error| panic!("{error}"))
}

#[test]
fn it_serves_every_model_in_every_scenario_for_any_system() {
    for (builtin, model) in info().scenarios.iter().zip(info().models.iter().cycle()) {
        let name = Model::ALL.iter().find(|(_, other)| other == model);
        let model = ("workload.model".to_owned(), name.expect("it has a name").0.to_owned());
        let scenario = parsed(builtin.name, builtin.text, std::slice::from_ref(&model));
        let failure = run(&scenario, 1, RunOptions::default()).failure;
        assert_eq!(failure, None, "{} with {model:?}", builtin.name);
    }
}

#[test]
fn each_mutant_is_found_and_the_code_without_it_passes_the_same_seed() {
    let storm = parsed("storm.toml", include_str!("../storm.toml"), &[]);
    let mut told = std::collections::BTreeSet::new();
    for bug in info().bugs {
        let options = RunOptions {
            bug: Some(bug),
            ..RunOptions::default()
        };
        let found = (0..300).find_map(|seed| Some((seed, run(&storm, seed, options).failure?)));
        let (seed, failure) = found.unwrap_or_else(|| panic!("`{}` is not found in 300 seeds", bug.id));
        assert_eq!(Some(failure.property.as_str()), bug.breaks, "{}: {failure}", bug.id);
        assert_eq!(run(&storm, seed, RunOptions::default()).failure, None, "{}", bug.id);
        // A story costs more than the search, so only the first of each signature is read.
        let flaws = match told.insert(failure.signature) {
            true => squall::wording::find_flaws_of_run(&storm, seed, Some(bug)),
            false => squall::wording::find_flaws(&format!("{} {}", failure.message, failure.details)),
        };
        assert!(flaws.is_empty(), "{}: {}", bug.id, flaws.join("\n"));
    }
}

#[test]
fn it_runs_on_the_largest_cluster() {
    let text = "schema = 'squall-scenario/1'
        name = 'large'
        cluster.nodes = 64
        time.chaos = '1s'
        workload = { clients = 2, keys = 1 }
        fault = [{ kind = 'partition', at = '500ms', for = '200ms' }]";
    let scenario = scenario::parse("large", text, &[], &info().known).unwrap();
    assert_eq!(run(&scenario, 1, RunOptions::default()).failure, None);
}
