//! Checks that reports about a run match what really happened.
//!
//! A probe inspects the live world after each step: every node's role, log and configuration, and which nodes are down,
//! paused or cut off. The page, `explain` and the exports derive the same facts from the trace, through independent
//! code, and are checked against the probe step by step. What a story counts is counted again in the trace.
//!
//! A small sample runs with every `cargo test`. `make truth` runs one hundred seeds of every scenario and one failure
//! of every planted bug.

#[path = "truth/counted.rs"]
mod counted;
#[path = "truth/held.rs"]
mod held;
#[path = "truth/said.rs"]
mod said;

use held::run_with_probe;
use said::Findings;
use squall::run::RunReport;
use squall::scenario::{self, Scenario};
use squall::system::PlantedBug;
use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};

fn builtin(name: &str) -> Scenario {
    let builtin = raft_kv::find(name).expect("a built-in scenario");
    scenario::parse(builtin.name, builtin.text, &[], &raft_kv::known()).expect("it is valid")
}

/// One run to be checked.
#[derive(Clone, Debug)]
struct Subject {
    scenario: String,
    seed: u64,
    bug: Option<&'static PlantedBug>,
    /// Whether to check the page and the exports too, which is slow.
    thorough: bool,
}

/// Runs the subject and returns its report and any discrepancies.
fn checked(subject: &Subject) -> (RunReport, Findings) {
    let scenario = builtin(&subject.scenario);
    let (mut report, seen) = run_with_probe(&scenario, subject.seed, subject.bug);
    let found = said::check(&mut report, &seen, &subject.scenario, subject.thorough);
    (report, found)
}

/// Checks all subjects with one thread per CPU. Returns the number of failing runs and all discrepancies.
#[expect(
    clippy::disallowed_methods,
    reason = "each run has its own world; only the runs are dealt out to threads"
)]
fn all_of(subjects: &[Subject], jobs: usize) -> (usize, Findings) {
    let (next, failed) = (AtomicUsize::new(0), AtomicUsize::new(0));
    let all = Mutex::new(Findings::default());
    std::thread::scope(|scope| {
        for _ in 0..jobs {
            scope.spawn(|| {
                loop {
                    let number = next.fetch_add(1, Ordering::Relaxed);
                    let Some(subject) = subjects.get(number) else { break };
                    // Report progress, since this can take hours or be interrupted.
                    if number > 0 && number % 100 == 0 {
                        println!("{number} of {} runs were begun", subjects.len());
                    }
                    let (report, found) = checked(subject);
                    failed.fetch_add(usize::from(report.failure.is_some()), Ordering::Relaxed);
                    let mut all = all.lock().unwrap();
                    for (sort, count) in found.claims {
                        *all.claims.entry(sort).or_default() += count;
                    }
                    if !found.wrong.is_empty() {
                        let bug = subject.bug.map_or("", |bug| bug.id);
                        let head = format!("{} seed {} {bug}", subject.scenario, subject.seed);
                        let lines = found.wrong.into_iter().take(5).map(|line| format!("{head}: {line}"));
                        all.wrong.extend(lines.inspect(|line| println!("{line}")));
                    }
                }
            });
        }
    });
    (failed.into_inner(), all.into_inner().unwrap())
}

fn of_scenarios(seeds: std::ops::Range<u64>, thorough: u64, names: &[&str]) -> Vec<Subject> {
    let subject = |seed, name: &&str| Subject {
        scenario: (*name).to_owned(),
        seed,
        bug: None,
        thorough: seed % thorough == 0,
    };
    seeds
        .flat_map(|seed| names.iter().map(move |name| subject(seed, name)))
        .collect()
}

fn all_names() -> Vec<&'static str> {
    raft_kv::builtin().iter().map(|builtin| builtin.name).collect()
}

fn assert_true(Findings { wrong, claims }: &Findings) {
    println!("claims that were counted again: {claims:?}");
    assert!(
        wrong.is_empty(),
        "{} wrong words, such as\n{}",
        wrong.len(),
        wrong[..wrong.len().min(20)].join("\n")
    );
}

#[test]
fn what_is_said_of_passing_runs_is_true() {
    // Each scenario adds something: disk crashes, membership changes, snapshots, leases or slow state machines.
    let names = [
        "storm",
        "membership-churn",
        "snapshot-under-fire",
        "wiped-disks",
        "lease-reads",
        "failing-disks",
        "bank-sagas",
    ];
    let (failed, found) = all_of(&of_scenarios(0..1, 1, &names), 2);
    assert_true(&found);
    assert_eq!(failed, 0, "these runs pass");
    // A claim whose wording has changed would go unchecked. Only a stall has "such steps".
    for sort in counted::SORTS {
        assert!(
            sort == "such" || found.claims.contains_key(sort),
            "no sentence has `{sort}`"
        );
    }
}

#[test]
fn what_is_said_of_more_storms_is_true() {
    for seed in [7, 12, 18, 21, 27, 37] {
        let subject = Subject {
            scenario: "storm".to_owned(),
            seed,
            bug: None,
            thorough: false,
        };
        let (report, found) = checked(&subject);
        assert_eq!(report.failure, None);
        assert_true(&found);
    }
}

/// Quickly reproduced failures of planted bugs, as (scenario, seed, bug).
#[cfg_attr(not(feature = "bugs"), expect(dead_code, reason = "only planted bugs fail"))]
const FOUND: [(&str, u64, &str); 8] = [
    ("calm", 0, "E19"),
    ("steady-operator", 0, "R2"),
    ("calm", 0, "E12"),
    ("leader-isolation", 1, "L2"),
    ("gusts", 0, "E4"),
    ("figure-eight", 0, "R1"),
    ("power-loss", 0, "A1"),
    ("membership-churn", 2, "M6"),
];

#[cfg(feature = "bugs")]
#[test]
fn what_is_said_of_failing_runs_is_true() {
    for (scenario, first_seed, bug) in FOUND {
        let bug = raft_kv::bug(bug).expect("a planted bug");
        let failing = (first_seed..first_seed + 200).find(|seed| said::fails(&builtin(scenario), *seed, bug));
        let subject = Subject {
            scenario: scenario.to_owned(),
            seed: failing.expect("it is soon found"),
            bug: Some(bug),
            thorough: true,
        };
        let (report, found) = checked(&subject);
        let is_stall = report.failure.expect("it fails again").property == "recovers";
        assert_eq!(found.claims.contains_key("such"), is_stall, "{subject:?}");
        assert_true(&found);
    }
}

#[expect(clippy::disallowed_methods, reason = "how much is checked, and not what a run does")]
fn setting(name: &str, default: u64) -> u64 {
    std::env::var(name)
        .ok()
        .and_then(|text| text.parse().ok())
        .unwrap_or(default)
}

/// Runs one hundred seeds of every scenario. `TRUTH_FIRST`, `TRUTH_SEEDS` and `TRUTH_JOBS` override the defaults.
#[test]
#[ignore = "takes an hour or so: make truth"]
fn what_is_said_of_one_hundred_seeds_of_every_scenario_is_true() {
    let (first, seeds) = (setting("TRUTH_FIRST", 0), setting("TRUTH_SEEDS", 100));
    let jobs = setting("TRUTH_JOBS", 2) as usize;
    let subjects = of_scenarios(first..first + seeds, 10, &all_names());
    let (failed, found) = all_of(&subjects, jobs);
    println!(
        "{} runs, {failed} failed, {} wrong words",
        subjects.len(),
        found.wrong.len()
    );
    assert_true(&found);
}

/// One failure of every planted bug that is found within `TRUTH_BUDGET` seconds of processor time.
#[cfg(feature = "bugs")]
#[test]
#[ignore = "takes an hour or so: make truth"]
fn what_is_said_of_a_failure_of_every_planted_bug_is_true() {
    use squall_search::bugs::{Plan, measure};

    let jobs = setting("TRUTH_JOBS", 2) as usize;
    let bugs: Vec<&'static PlantedBug> = raft_kv::info().bugs.iter().collect();
    let scenarios: Vec<Scenario> = all_names().into_iter().map(builtin).collect();
    let plan = Plan {
        bugs: &bugs,
        scenarios: &scenarios,
        strategy: None,
        ablation: None,
        budget: std::time::Duration::from_secs(setting("TRUTH_BUDGET", 120)),
        blind_budget: std::time::Duration::ZERO,
        runs: u64::MAX,
        ranges: 1,
        first_range: 0,
        blind: false,
        jobs,
    };
    let reports = measure(&plan, &std::sync::atomic::AtomicBool::new(false), |_| {});
    let (mut subjects, mut silent) = (Vec::new(), Vec::new());
    for (report, bug) in reports.iter().zip(&bugs) {
        match report.typical() {
            Some(finding) => subjects.push(Subject {
                scenario: finding.scenario.clone(),
                seed: finding.seed,
                bug: Some(bug),
                thorough: true,
            }),
            None => silent.push(bug.id),
        }
    }
    let (failed, found) = all_of(&subjects, jobs);
    println!(
        "{} bugs, {} found, {failed} failed again, {} wrong words; not found: {}",
        bugs.len(),
        subjects.len(),
        found.wrong.len(),
        silent.join(" ")
    );
    assert_eq!(failed, subjects.len(), "a failure is found again");
    assert_true(&found);
}
