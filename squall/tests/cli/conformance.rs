//! Conformance checks are told apart from safety violations, and `--generic-only` leaves out a system's own checks.

use super::{folder, squall};

/// With this bug a leader sends fewer heartbeats, which harms nobody.
const CHANGED: [&str; 5] = ["gusts", "--bug", "F3", "--set", "time.chaos=500ms"];

#[test]
fn a_breach_of_conformance_is_a_change_in_behaviour_in_every_output() {
    let out = folder("conformance-outputs");
    let (junit, results) = (out.join("junit.xml"), out.join("sweep"));
    let paths = ["--junit", junit.to_str().unwrap(), "--out", results.to_str().unwrap()];
    let swept = squall(
        &[
            &["sweep"],
            &CHANGED[..],
            &["--seeds", "0..1", "--shrink", "off"],
            &paths,
        ]
        .concat(),
    );
    assert_eq!(swept.code, Some(100), "{swept:?}");
    let failure = results.join("failures/contract--heartbeat-missing");
    let files = [junit, failure.join("summary.md"), failure.join("explained.txt")];
    let texts = files.map(|path| std::fs::read_to_string(path).unwrap());
    for text in texts.iter().chain([&swept.out]) {
        assert!(text.contains("behaviour changed") && !text.contains("violat"), "{text}");
    }
    let ran = squall(&[&["run"], &CHANGED[..], &["--seed", "0", "--format", "json"]].concat()).json();
    assert_eq!(ran["failure"]["conformance"], true, "{ran}");
}

#[test]
fn a_generic_property_outranks_the_contract_and_needs_none_of_it() {
    let early = ["run", "gusts", "--bug", "D1", "--seed", "0", "--format", "json"];
    for more in [&[][..], &["--generic-only"]] {
        let failure = &squall(&[&early, more].concat()).json()["failure"];
        assert_eq!(failure["signature"], "acknowledged-durable/acknowledged-early");
        assert!(failure.get("conformance").is_none(), "{failure}");
    }
}

#[test]
fn generic_only_leaves_out_the_own_properties_and_the_replay_line_says_so() {
    let passed = squall(&[&["run"], &CHANGED[..], &["--seed", "0", "--generic-only"]].concat());
    let said = [
        "not checked: contract, loss-detected, no-spinning",
        " --skip-property contract",
    ];
    assert!(said.iter().all(|words| passed.out.contains(words)), "{passed:?}");
    assert_eq!(passed.code, Some(0));
}

#[test]
fn a_change_in_behaviour_is_no_bug_found() {
    let few = ["--scenario", "gusts", "--runs", "1", "--ranges", "1", "--no-blind"];
    let measured = squall(
        &[
            &["bugs", "run", "F3"],
            &few[..],
            &["--must-find", "--format", "markdown"],
        ]
        .concat(),
    );
    let said = ["0 of 1 bug found", "contract (behaviour changed)", "searches on): F3"];
    assert!(said.iter().all(|words| measured.out.contains(words)), "{measured:?}");
    assert_eq!(measured.code, Some(0));
}

#[test]
fn the_list_of_properties_marks_the_conformance_checks() {
    let listed = squall(&["list", "properties", "--format", "json"]).json();
    let marked = listed
        .as_array()
        .unwrap()
        .iter()
        .filter(|item| item["conformance"] == true);
    assert_eq!(marked.map(|item| &item["name"]).collect::<Vec<_>>(), ["contract"]);
}
