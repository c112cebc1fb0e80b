//! A screened run ends as the full run of its seed does, unless only a skipped conformance check would fail.

use crate::{load_builtin, with_bug};
use squall_engine::run::{RunOptions, RunReport, guarded};
use squall_engine::scenario::Scenario;
use squall_run::run::{Conformance, screen};
use squall_scenario::parameters::Parameters;
use std::borrow::Cow;

fn name_property(report: &RunReport) -> Option<&str> {
    report.failure.as_ref().map(|failure| &*failure.property)
}

#[test]
fn a_passing_run_has_the_same_report() {
    for (name, seed) in [("storm", 1), ("swarm", 1), ("pairwise", 2), ("queue-crashes", 0)] {
        let (scenario, options) = (load_builtin(name, &[]), RunOptions::default());
        let full = guarded(&scenario, seed, options);
        assert_eq!(full.failure, None);
        let checked = screen(&scenario, seed, options, Conformance::Checked);
        assert_eq!((checked.digest, checked.situations), (full.digest, full.situations));
        let skipped = screen(&scenario, seed, options, Conformance::Skipped);
        assert_eq!((skipped.digest, skipped.failure), (full.digest, None));
        assert_eq!((&checked.resolved, &skipped.resolved), (&full.resolved, &full.resolved));
    }
}

#[test]
fn a_scenario_is_copied_only_if_a_draw_changes_it() {
    let mut single = load_builtin("storm", &[]);
    let draw = Parameters::new(&single, 1);
    draw.fix(&mut single);
    assert!(matches!(draw.to_fixed(&single), Cow::Borrowed(_)));
    let changes: [fn(&mut Parameters); 7] = [
        |draw| draw.nodes += 1,
        |draw| draw.spares += 1,
        |draw| draw.clients += 1,
        |draw| draw.keys += 1,
        |draw| draw.operations += 1,
        |draw| draw.value_bytes += 1,
        |draw| draw.sticky = !draw.sticky,
    ];
    for change in changes {
        let mut other = draw;
        change(&mut other);
        let mut expected = single.clone();
        other.fix(&mut expected);
        assert_eq!(*other.to_fixed(&single), expected);
    }
}

#[test]
fn an_impossible_reply_still_ends_the_run_at_once() {
    let only_clients = ("expect.properties", r#"["linearizable"]"#);
    let scenario = load_builtin("leader-isolation", &[only_clients]);
    let late = load_builtin("leader-isolation", &[only_clients, ("expect.online", "false")]);
    let failing = |seed: &u64| guarded(&scenario, *seed, with_bug("L2")).failure.is_some();
    let seed = (0..20).find(failing).unwrap();
    let full = guarded(&scenario, seed, with_bug("L2"));
    assert!(guarded(&late, seed, with_bug("L2")).events > full.events);
    let screened = screen(&scenario, seed, with_bug("L2"), Conformance::Skipped);
    assert_eq!((screened.failure, screened.digest), (full.failure, full.digest));
}

#[test]
fn only_conformance_checks_are_skipped() {
    let gusts = load_builtin("gusts", &[("time.chaos", "500ms")]);
    let changed = |conformance| screen(&gusts, 0, with_bug("F3"), conformance);
    assert_eq!(name_property(&changed(Conformance::Checked)), Some("contract"));
    assert_eq!(changed(Conformance::Skipped).failure, None);

    let decay = load_builtin(
        "decaying-disks",
        &[("expect.properties", r#"["contract", "loss-detected"]"#)],
    );
    let detects = |seed: &u64| name_property(&guarded(&decay, *seed, with_bug("D10"))) == Some("loss-detected");
    let seed = (0..40).find(detects).unwrap();
    let lean = screen(&decay, seed, with_bug("D10"), Conformance::Skipped);
    assert_eq!(name_property(&lean), Some("loss-detected"));
}

#[test]
fn a_situation_that_a_scenario_needs_is_counted_without_the_conformance_checks() {
    let mut missed = 0;
    for name in [
        "storm",
        "tight-limits",
        "session-expiry",
        "disk-full",
        "wiped-disks",
        "preferred-leader",
    ] {
        let short = [("time.chaos", "6s"), ("expect.reach", "[]")];
        let skip = |scenario: &Scenario| screen(scenario, 0, RunOptions::default(), Conformance::Skipped).situations;
        let full = guarded(&load_builtin(name, &short), 0, RunOptions::default()).situations;
        let lean = skip(&load_builtin(name, &short));
        for (situation, count) in full
            .iter()
            .filter(|(situation, count)| lean.count(*situation) != *count)
        {
            let reach = format!("[{:?}]", situation.name());
            let needed = skip(&load_builtin(name, &[short[0], ("expect.reach", &reach)]));
            assert_eq!(needed.count(situation), count, "{situation:?} in {name}");
            missed += 1;
        }
    }
    assert!(missed > 5, "{missed}");
}

#[test]
fn a_limit_does_not_hide_a_violation_in_the_history_so_far() {
    let only_clients = ("expect.properties", r#"["linearizable"]"#);
    let online = load_builtin("leader-isolation", &[only_clients]);
    let mut reports = (0..20).map(|seed| guarded(&online, seed, with_bug("L2")));
    let found = reports.find(|report| report.failure.is_some()).unwrap();

    let mut limited = load_builtin("leader-isolation", &[only_clients, ("expect.online", "false")]);
    limited.time.max_events = found.events as u32 + 10;
    let broken = guarded(&limited, found.seed, with_bug("L2"));
    assert_eq!(broken.events, found.events + 11);
    assert_eq!(name_property(&broken), Some("linearizable"));

    // Operations in flight at the limit are no violation.
    for limit in (100..2_000).step_by(97) {
        limited.time.max_events = limit;
        let correct = guarded(&limited, found.seed, RunOptions::default());
        assert_eq!(correct.failure.unwrap().signature, "run/events");
    }
}
