//! Conformance checks are told apart from safety violations, and `--generic-only` leaves out a system's own checks.

use super::{assert_contains, folder, squall, squall_unsaved};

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
    let early = ["run", "gusts", "--bug", "D1", "--seed", "2", "--format", "json"];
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

#[test]
fn a_sweep_checks_conformance_on_the_sample_that_it_names() {
    let out = folder("conformance-sample");
    let sweep = |name: &str, more: &[&str]| {
        let common = ["--max-fail", "0", "--shrink", "off", "--format", "json", "--out"];
        let out = out.join(name);
        let json = squall_unsaved(&[&["sweep"], more, &common, &[out.to_str().unwrap()]].concat()).json();
        let failures = json["failures"].as_array().unwrap().iter();
        let changed = failures.filter(|group| group.to_string().contains("contract/"));
        let changed: u64 = changed.map(|group| group["count"].as_u64().unwrap()).sum();
        (changed, json["conformance_every"].as_u64())
    };
    let changed = |name, more: &[&str]| sweep(name, &[&CHANGED[..], more].concat());
    assert_eq!(changed("all", &["--seeds", "0..1"]), (1, None));
    let (all, _) = changed("eight", &["--seeds", "0..8"]);
    for (name, more) in [("sample", &[][..]), ("isolated", &["--isolate"])] {
        let (some, every) = changed(name, &[&["--seeds", "0..8", "--conformance", "1/8"], more].concat());
        assert!(all > 1 && (some, every) == (1, Some(8)), "{all} {some} {every:?}");
    }
    assert_eq!(
        changed("off", &["--seeds", "0..8", "--conformance", "off"]),
        (0, Some(0))
    );

    let (seven, _) = changed("seven", &["--seeds", "1..8"]);
    let (first, _) = changed("first", &["--seeds", "1..8", "--conformance", "1/8"]);
    assert!(seven > 1 && first == 1, "the first seed is checked: {seven} {first}");

    let sound = |name, more: &[&str]| sweep(name, &[&["gusts", "--set", "time.chaos=100ms"], more].concat()).1;
    assert_eq!(sound("short", &["--seeds", "0..100"]), None);
    assert_eq!(sound("long", &["--seeds", "100..201"]), Some(20));
    assert_eq!(sound("shard", &["--seeds", "0..101", "--shard", "1/50"]), Some(20));
    let path = |name: &str| out.join(name).to_str().unwrap().to_owned();
    let merged = squall(&["merge", &path("short"), &path("long"), "--out", &path("merged")]);
    assert_contains(&merged.out, &["conformance checked on some seeds only"]);
    let twice = squall(&["merge", &path("off"), &path("eight"), "--out", &path("merged")]);
    assert_contains(&twice.err, &["off (off) and", "eight (all) have"]);
    assert_eq!(sound("between", &["--seeds", "0..120", "--shard", "10/60"]), Some(0));
    assert_eq!(sound("across", &["--seeds", "0..120", "--shard", "7/40"]), Some(20));
    let gap = squall(&["merge", &path("between"), "--out", &path("merged")]);
    let said = ["conformance not checked", "1/20"];
    assert!(said.iter().all(|words| gap.out.contains(words)), "{gap:?}");
    let failed = squall(&[
        "merge",
        &path("sample"),
        "--out",
        &path("merged"),
        "--format",
        "markdown",
    ]);
    assert!(failed.out.contains("sampled at 1 seed in 8"), "{failed:?}");
    let only = ["--seeds", "0..101", "--set", "expect.properties=['contract']"];
    assert_eq!(sound("only", &only), None);
    let nothing = squall(&[&["sweep", "gusts", "--conformance", "off"], &only[..]].concat());
    nothing.assert_err(2, &["check no property"]);
    let resumed = squall(&["sweep", "--resume", &path("long"), "--conformance", "all"]);
    assert!(resumed.err.contains("--conformance"), "{resumed:?}");
}
