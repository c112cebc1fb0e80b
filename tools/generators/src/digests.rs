//! Generates `tests/digests.txt`: the digests of a few seeds of every built-in scenario.
//!
//! Run this after an intentional change in behaviour:
//!
//! ```sh
//! cargo run -p squall-generators -- digests > squall/tests/digests.txt
//! ```

use raft_kv::{builtin, find};
use squall::run::{RunOptions, run};
use squall::scenario::{Builtin, Scenario, parse};
use squall_search::sweep::{Group, Seeds, Sweep, SweepObserver, SweepProgress};
use std::fmt::Write;
use std::sync::atomic::AtomicBool;

/// Seeds `0..SEEDS` of each scenario.
const SEEDS: u64 = 5;

/// One line for each run: scenario, seed, digest.
#[expect(
    clippy::disallowed_methods,
    reason = "each run has its own world; only the runs are dealt out to threads"
)]
pub fn lines() -> String {
    let half = builtin().len() / 2;
    let (first, second) = std::thread::scope(|scope| {
        let first = scope.spawn(|| of_scenarios(&builtin()[..half]));
        let second = of_scenarios(&builtin()[half..]);
        (first.join().expect("no run panics"), second)
    });
    first + &second + &thousand()
}

fn of_scenarios(scenarios: &[Builtin]) -> String {
    let mut text = String::new();
    for builtin in scenarios {
        let scenario = parse(builtin.name, builtin.text, &[], &raft_kv::known()).expect("a built-in scenario is valid");
        for seed in 0..SEEDS {
            let report = run(&scenario, seed, RunOptions::default());
            let _ = writeln!(text, "{} {seed:#018x} {}", builtin.name, report.digest);
        }
    }
    text
}

/// Returns one line with the combined digest of a thousand swarm seeds, each limited to six seconds of faults.
pub fn thousand() -> String {
    let overrides = [("time.chaos".to_owned(), "6s".to_owned())];
    let swarm = find("swarm").expect("a built-in scenario");
    let swarm = parse(swarm.name, swarm.text, &overrides, &raft_kv::known()).expect("a built-in scenario is valid");
    format!("swarm 0..1000 {:#018x}\n", folded(&swarm, 1000, 2))
}

/// Folds the digests of a scenario's first `count` seeds in seed order, using `jobs` threads.
pub fn folded(scenario: &Scenario, count: u64, jobs: usize) -> u64 {
    let sweep = Sweep {
        scenarios: std::slice::from_ref(scenario),
        seeds: Seeds::Range { first: 0, count },
        bug: None,
        jobs,
        time: None,
        max_fail: 0,
        verify_every: 0,
        isolation: None,
    };
    let report = squall_search::sweep::sweep(&sweep, &AtomicBool::new(false), &mut Silent);
    report.scenarios[0].digests
}

struct Silent;

impl SweepObserver for Silent {
    fn progress(&mut self, _: &SweepProgress) {}
    fn found(&mut self, group: &Group) {
        eprintln!("seed {:?}: {}", group.seed, group.failure);
    }
}
