//! Every kind of evidence under every policy. A cell differs from the sweep's only where its policy says so.

use crate::load_body;
use squall_engine::internal::judge::{CutOff, Doubt, Evidence, Judgement, Policy, judge};
use squall_engine::internal::tally::Tally;
use squall_engine::scenario::Scenario;
use squall_engine::simulator::{Exposure, FaultClass};
use squall_engine::verdict::FailureKind;
use squall_run::run::activity::Counter;

use Judgement::{Failed, Inconclusive, Interrupted, NotReproduced, Passed};
use Policy::{Particular, Script, Search, Shard, Sweep};

/// Two scenarios with one good run each, before a row changes something.
struct Row {
    scenarios: Vec<Scenario>,
    tallies: Vec<Tally>,
    rest: Evidence<'static>,
}

fn judge_row(change: fn(&mut Row), policy: Policy) -> Judgement {
    let mut tally = Tally {
        runs: 1,
        ..Tally::default()
    };
    tally.exposure = Exposure::of([(FaultClass::Crash, 1)], 0, 0);
    let mut row = Row {
        scenarios: vec![load_body("row", ""); 2],
        tallies: vec![tally; 2],
        rest: Evidence::default(),
    };
    change(&mut row);
    let mut evidence = row.rest.clone();
    evidence.scenarios = &row.scenarios;
    evidence.tallies = &row.tallies;
    judge(&evidence, policy)
}

#[test]
fn each_kind_of_evidence_has_one_verdict_but_for_the_policies() {
    /// The evidence, its verdict, and the policies that pass it all the same.
    type Line = (&'static str, fn(&mut Row), Judgement, &'static [Policy]);
    let omitted = Inconclusive(Doubt::Omission);
    let table: [Line; 14] = [
        ("nothing wrong", |_| {}, Passed, &[]),
        (
            "the gravest failure counts",
            |row| row.rest.failures = vec![FailureKind::Inconclusive, FailureKind::Liveness, FailureKind::Safety],
            Failed(FailureKind::Liveness),
            &[],
        ),
        (
            "a run without a verdict",
            |row| row.rest.failures = vec![FailureKind::Inconclusive],
            Inconclusive(Doubt::RunWithoutVerdict),
            &[],
        ),
        (
            "a lost failure",
            |row| row.rest.has_lost_failure = true,
            NotReproduced,
            &[],
        ),
        (
            "a signal after a failure",
            |row| {
                row.rest.failures = vec![FailureKind::Safety];
                row.rest.signal = Some(143);
            },
            Interrupted(143),
            &[],
        ),
        (
            "a failure beside a missing part",
            |row| {
                row.rest.failures = vec![FailureKind::Safety];
                row.rest.is_part_missing = true;
            },
            Failed(FailureKind::Safety),
            &[],
        ),
        (
            "a missing part",
            |row| row.rest.is_part_missing = true,
            Inconclusive(Doubt::MissingPart),
            &[],
        ),
        (
            "a run cut off",
            |row| row.rest.unfinished = vec![CutOff::Harmless],
            Passed,
            &[],
        ),
        (
            "a suspect run cut off",
            |row| row.rest.unfinished = vec![CutOff::Harmless, CutOff::Suspect],
            Inconclusive(Doubt::Unfinished),
            &[],
        ),
        (
            "a scenario without a run",
            |row| row.tallies[1].runs = 0,
            omitted,
            &[Shard, Search, Particular],
        ),
        (
            "an operation that never succeeds",
            |row| Counter::Tried.add(&mut row.tallies[0].activity, "read", 5),
            omitted,
            &[Shard, Particular],
        ),
        (
            "a goal that every run should meet",
            |row| row.scenarios[0] = load_body("row", "[expect]\nreach = [{ name = 'two-leaders', rate = '100%' }]"),
            omitted,
            &[Particular],
        ),
        (
            "a goal that chance may have missed",
            |row| row.scenarios[0] = load_body("row", "[expect]\nreach = [{ name = 'two-leaders', rate = '1/10' }]"),
            Passed,
            &[],
        ),
        (
            "no fault struck",
            |row| row.tallies[0].exposure = Exposure::default(),
            omitted,
            &[Sweep, Shard, Search, Particular],
        ),
    ];
    for (name, change, verdict, lenient) in table {
        for policy in [Sweep, Shard, Search, Script, Particular] {
            let expected = if lenient.contains(&policy) { Passed } else { verdict };
            assert_eq!(judge_row(change, policy), expected, "{name}, under {policy:?}");
        }
    }
}
