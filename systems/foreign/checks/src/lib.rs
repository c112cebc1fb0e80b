//! The checks that the adapters' tests share.

use squall::run::{RunOptions, guarded, run};
use squall::scenario::{Scenario, parse};
use squall::system::Info;
use std::ops::Range;
use std::process::Command;

/// Returns a built-in scenario with these keys set.
pub fn scenario(system: &Info, name: &str, set: &[(&str, &str)]) -> Scenario {
    let set: Vec<_> = set
        .iter()
        .map(|(key, value)| (key.to_string(), value.to_string()))
        .collect();
    parse(name, system.scenario(name).unwrap().text, &set, &system.known).unwrap()
}

/// Asserts that each seed passes, and is the same run twice.
pub fn assert_repeats(scenario: &Scenario, seeds: Range<u64>) {
    for seed in seeds {
        let [one, other] = [(); 2].map(|()| run(scenario, seed, RunOptions::default()));
        assert_eq!(one.digest, other.digest, "{} {seed}", scenario.name);
        assert!(one.failure.is_none(), "{} {seed}: {:?}", scenario.name, one.failure);
    }
}

/// Asserts that some seed of some scenario finds each planted bug but the `slow` ones, and words it well.
pub fn assert_bugs_are_found(system: &Info, scenarios: &[Scenario], seeds: Range<u64>, slow: &[&str]) {
    for bug in system.bugs.iter().filter(|bug| !slow.contains(&bug.id)) {
        let options = RunOptions {
            bug: Some(bug),
            ..RunOptions::default()
        };
        let fail = |seed| {
            scenarios
                .iter()
                .find_map(|scenario| guarded(scenario, seed, options).failure)
        };
        let failure = seeds
            .clone()
            .find_map(fail)
            .unwrap_or_else(|| panic!("{} is not found", bug.id));
        // A panic in a library, whose folder has a version, is in the library's words.
        let flaws = squall_report::wording::find_flaws(&failure.message);
        assert!(
            flaws.is_empty() || failure.signature.contains("-0."),
            "{}: {flaws:?}",
            bug.id
        );
    }
}

/// Asserts that a capsule ends as `expected`, and returns the report.
pub fn replay(binary: &str, capsule: &str, expected: &str) -> String {
    let arguments = ["replay", capsule, "--expect", expected, "--format", "json"];
    let output = Command::new(binary).args(arguments).output().unwrap();
    assert!(output.status.success(), "{capsule}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// Asserts that the capsules of these defects fail, in the very runs that were recorded.
pub fn assert_capsules_fail(binary: &str, system: &str, defects: impl IntoIterator<Item = u32>) {
    for defect in defects {
        let report = replay(binary, &format!("../capsules/{system}-{defect}.capsule.json"), "fail");
        assert!(report.contains("\"stale\": false"), "{system}-{defect}: {report}");
    }
}

/// Asserts that a capsule passes once the setting `new` stands in place of `old`.
pub fn assert_mended(binary: &str, defect: &str, old: &str, new: &str) {
    let text = std::fs::read_to_string(format!("../capsules/{defect}.capsule.json")).unwrap();
    let folder = tempfile::tempdir().unwrap();
    let mended = format!("{}/{defect}-mended.capsule.json", folder.path().display());
    std::fs::write(&mended, text.replace(old, new)).unwrap();
    replay(binary, &mended, "pass");
}
