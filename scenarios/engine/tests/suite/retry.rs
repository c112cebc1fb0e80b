//! What a retry tries, and what it concludes. The runner stands in for changed code, by choosing which runs fail.

use crate::load;
use squall_engine::internal::capsule::Capsule;
use squall_engine::internal::retry::{Attempt, EndedAttempt, Finding, Outcome, Retry, Search, retry};
use squall_engine::verdict::{Failure, FailureKind};
use squall_run::watchdog::{Cut, Position};

const SCENARIO: &str = "schema = 'squall-scenario/1'\nname = 'short'\ntime.chaos = '600ms'\nworkload.clients = 1";

/// Returns a capsule that has failed, and whose bug is gone.
fn capture_mended() -> Capsule {
    let scenario = load("short", SCENARIO, &[("cluster.nodes", "3")]);
    let capsule = Capsule::of_seed("short.toml", &scenario, 0, raft_kv::bug("E4").ok()).unwrap();
    assert!(capsule.signature().is_some());
    // Through its file, which must have all that a retry needs.
    let mut capsule = Capsule::parse("the capsule", &capsule.to_json()).unwrap();
    assert_eq!(Finding::of_capsule(capsule.clone()).unwrap().original, Some(scenario));
    capsule.bug = None;
    capsule
}

/// Retries a capsule on code in which `ends` says how each run fails. Also returns the number of runs.
fn retry_where(capsule: &Capsule, open: &[String], ends: impl Fn(&Attempt) -> Option<Failure>) -> (Retry, usize) {
    let mut runs = 0;
    let mut runner = |attempt: &Attempt| {
        runs += 1;
        Ok(ends(attempt).map_or_else(|| attempt.run(), EndedAttempt::without_events))
    };
    let retried = retry(&Finding::of_capsule(capsule.clone()).unwrap(), open, &mut runner);
    (retried, runs)
}

fn fail_as(kind: FailureKind, signature: &str) -> Failure {
    let (property, rule) = signature.split_once('/').unwrap();
    Failure::new(kind, property, rule, String::new())
}

#[test]
fn a_pass_is_searched_unless_it_is_the_recorded_one() {
    let mut capsule = capture_mended();
    let (searched, runs) = retry_where(&capsule, &[], |_| None);
    assert!(matches!(searched.outcome, Outcome::Passes), "{searched:?}");
    let tried = searched.tried.to_string();
    for part in [
        "the capsule, the original seed, ",
        "runs near the capsule and ",
        "more seeds",
    ] {
        assert!(tried.contains(part), "{tried}");
    }
    assert!((10..=200).contains(&runs), "{runs}");

    capsule.mark_fixed().unwrap();
    let (replayed, runs) = retry_where(&capsule, &[], |_| None);
    assert!(matches!(replayed.outcome, Outcome::Passes));
    assert_eq!(
        (runs, &*replayed.tried.to_string()),
        (1, "the capsule, whose run is unchanged")
    );
}

#[test]
fn each_step_of_the_search_can_find_the_bug() {
    let capsule = capture_mended();
    let own = fail_as(FailureKind::Safety, capsule.signature().unwrap());
    let steps = [
        "the capsule",
        "seed 0x0000000000000000 of short.toml",
        "a run near the capsule",
    ];
    for step in steps.into_iter().chain(["seed 0x0000000000000002 of short.toml"]) {
        let (retried, _) = retry_where(&capsule, &[], |run| (run.describe() == step).then(|| own.clone()));
        assert!(
            matches!(&retried.outcome, Outcome::Fails(hit) if hit.attempt.describe() == step),
            "{step}: {retried:?}"
        );
    }
}

#[test]
fn runs_near_the_capsule_and_new_seeds_take_turns() {
    let capsule = capture_mended();
    let own = fail_as(FailureKind::Safety, capsule.signature().unwrap());
    let (retried, _) = retry_where(&capsule, &[], |run| (run.seed() == Some(3)).then(|| own.clone()));
    assert_eq!(
        retried.tried.to_string(),
        "the capsule, the original seed, 3 runs near the capsule and 3 more seeds"
    );
}

#[test]
fn another_failure_is_reported_unless_it_is_known_or_no_bug() {
    let capsule = capture_mended();
    let other = fail_as(FailureKind::Safety, "other/bug");
    let in_search = |failure: Failure| move |run: &Attempt| run.capsule().is_none().then(|| failure.clone());

    let (hidden, runs) = retry_where(&capsule, &[], |_| Some(other.clone()));
    assert!(matches!(hidden.outcome, Outcome::FailsOtherwise(_)) && runs == 1);
    let (new, _) = retry_where(&capsule, &[], in_search(other.clone()));
    assert!(matches!(new.outcome, Outcome::FoundAnother(_)));

    let (known, _) = retry_where(&capsule, &["other/bug".to_owned()], in_search(other));
    let (at_limit, _) = retry_where(
        &capsule,
        &[],
        in_search(fail_as(FailureKind::Inconclusive, "run/events")),
    );
    for retried in [known, at_limit] {
        assert!(matches!(retried.outcome, Outcome::Passes));
        assert!(retried.tried.to_string().contains("showed nothing"));
        assert_eq!(retried.tried.tally.failed, 0);
    }
}

#[test]
fn a_search_that_is_cut_off_is_no_pass() {
    let mut runner = |attempt: &Attempt| match attempt.seed() {
        Some(2) => Err(Cut::Stopped(Position::default())),
        _ => Ok(attempt.run()),
    };
    let retried = retry(&Finding::of_capsule(capture_mended()).unwrap(), &[], &mut runner);
    assert!(matches!(retried.outcome, Outcome::Unfinished));
}

#[test]
fn a_search_that_is_cut_off_keeps_the_other_failure_and_counts_only_the_runs_that_ended() {
    let mut runner = |attempt: &Attempt| match attempt.seed() {
        Some(2) => Err(Cut::Stopped(Position::default())),
        Some(_) => Ok(EndedAttempt::without_events(fail_as(FailureKind::Safety, "other/bug"))),
        None => Ok(attempt.run()),
    };
    let mut search = Search::new(Finding::of_capsule(capture_mended()).unwrap(), Vec::new());
    while search.advance(&mut runner).is_ok() {
        assert!(!search.is_settled());
    }
    let retried = search.conclude();
    assert!(matches!(retried.outcome, Outcome::FoundAnother(_)));
    let tried = "the capsule, the original seed, 2 runs near the capsule and 1 more seed";
    assert_eq!(retried.tried.to_string(), tried);
}
