//! What is measured.

use crate::{bare, ping};
use checker::{linearizability, models::KeyValue};
use serde::{Deserialize, Serialize};
use squall::run::{RunOptions, RunReport, run};
use squall::scenario::{self, Builtin, Scenario};
use squall_engine::internal::capsule::Capsule;
use squall_run::run::{Conformance, screen};
use std::collections::BTreeMap;

/// A workload. The first six are unchecked. Scenarios run as in a long sweep, but none of their seeds twice.
#[derive(Clone, Copy, Debug, clap::ValueEnum)]
pub enum Workload {
    /// The simulator alone
    Ping,
    /// Three idle Raft nodes
    Idle3,
    /// Five idle Raft nodes
    Idle5,
    /// Replication with up to 64 entries per message
    Batched,
    /// Replication with one entry per message
    Unbatched,
    /// The same through the wire codec
    Encoded,
    /// The scenario `storm` with five nodes and 30 s of faults
    Storm,
    /// The same as `squall run` runs it, with the contract and the online check of the history in every run
    Full,
    /// The scenario `storm` with 25 nodes
    Storm25,
    /// The scenario `swarm`
    Swarm,
    /// The generic scenarios on `abd-register`
    Register,
    /// The scenario `storm` on `abd-register` with five nodes
    Register5,
    /// The same with 25 nodes
    Register25,
    /// Crashes without snapshots, for ten simulated seconds times the scale
    Restarts,
    /// Every built-in scenario
    Catalogue,
    /// Replays of a capsule of `storm`, which is what shrinking does
    Replay,
    /// The linearizability check of a history of `storm`, without the log's order as a hint
    History,
}

/// One measurement. `once` prints it as JSON.
#[derive(Debug, Serialize, Deserialize)]
pub struct Sample {
    /// The CPU time taken, in nanoseconds.
    pub cpu_ns: u64,
    /// The work done, by unit.
    pub counts: BTreeMap<String, u64>,
}

impl Workload {
    /// Returns the name on the command line.
    pub fn name(self) -> String {
        format!("{self:?}").to_lowercase()
    }

    /// Does an amount of work that is proportional to `scale`.
    pub fn run(self, scale: u64) -> Sample {
        match self {
            Self::Ping => ping::ping(100_000 * scale),
            Self::Idle3 => bare::idle(3, 500 * scale),
            Self::Idle5 => bare::idle(5, 250 * scale),
            Self::Batched => bare::replication(64, false, 2 * scale),
            Self::Unbatched => bare::replication(1, false, 2 * scale),
            Self::Encoded => bare::replication(1, true, scale),
            Self::Storm => seeds(&[storm()], 2 * scale),
            Self::Full => {
                let storm = storm();
                runs((0..2 * scale).map(|seed| run(&storm, seed, RunOptions::default())))
            }
            Self::Storm25 => {
                let large = builtin("storm", &[("cluster.nodes", "25"), ("time.chaos", "30s")]);
                seeds(&[large], scale)
            }
            Self::Swarm => seeds(&[builtin("swarm", &[])], 4 * scale),
            Self::Register => {
                let info = abd_register::info();
                let parse = |one: &Builtin| scenario::parse(one.name, one.text, &[], &info.known);
                let all: Result<Vec<_>, _> = info.scenarios.iter().map(parse).collect();
                seeds(&all.expect("valid scenarios"), scale.div_ceil(4))
            }
            Self::Register5 => seeds(&[register_storm("5")], 2 * scale),
            Self::Register25 => seeds(&[register_storm("25")], scale),
            Self::Restarts => {
                let chaos = format!("{}s", 10 * scale);
                let settings = [
                    ("cluster.snapshot_threshold", "0"),
                    ("workload.operations", "100000"),
                    ("time.chaos", &chaos),
                ];
                seeds(&[builtin("crash-loop", &settings)], 1)
            }
            Self::Catalogue => {
                let all: Vec<_> = raft_kv::builtin().iter().map(|one| builtin(one.name, &[])).collect();
                seeds(&all, scale.div_ceil(10))
            }
            Self::Replay => {
                let capsule = Capsule::of_seed("storm", &storm(), 0, None).expect("the run can be captured");
                runs((0..scale).map(|_| capsule.run(RunOptions::default())))
            }
            Self::History => history(20 * scale),
        }
    }
}

/// Measures `work`, which returns what it did by unit.
pub fn timed<const N: usize>(work: impl FnOnce() -> [(&'static str, u64); N]) -> Sample {
    let cpu_ns = || {
        let time = nix::time::ClockId::CLOCK_PROCESS_CPUTIME_ID
            .now()
            .expect("the system counts CPU time");
        std::time::Duration::from(time).as_nanos() as u64
    };
    let start = cpu_ns();
    let counts = work().map(|(unit, count)| (unit.to_owned(), count));
    Sample {
        cpu_ns: cpu_ns() - start,
        counts: counts.into(),
    }
}

fn builtin(name: &str, settings: &[(&str, &str)]) -> Scenario {
    let text = raft_kv::find(name).expect("a built-in scenario").text;
    let settings: Vec<_> = settings
        .iter()
        .map(|&(key, value)| (key.into(), value.into()))
        .collect();
    scenario::parse(name, text, &settings, &raft_kv::known()).expect("a valid scenario")
}

fn storm() -> Scenario {
    builtin("storm", &[("cluster.nodes", "5"), ("time.chaos", "30s")])
}

/// A replica's work for one message hardly depends on the size of the cluster, so this shows whether Squall's does.
fn register_storm(nodes: &str) -> Scenario {
    let info = abd_register::info();
    let storm = info.scenario("storm").expect("a built-in scenario");
    let settings = [("cluster.nodes".to_owned(), nodes.to_owned())];
    scenario::parse(storm.name, storm.text, &settings, &info.known).expect("a valid scenario")
}

/// Runs the seeds below `count`. As in a sweep, every twentieth has the conformance checks.
fn seeds(scenarios: &[Scenario], count: u64) -> Sample {
    let run_seed = |scenario, seed: u64| {
        let conformance = match seed % 20 {
            0 => Conformance::Checked,
            _ => Conformance::Skipped,
        };
        screen(scenario, seed, RunOptions::default(), conformance)
    };
    let all = scenarios.iter();
    runs(all.flat_map(|scenario| (0..count).map(move |seed| run_seed(scenario, seed))))
}

fn runs(reports: impl Iterator<Item = RunReport>) -> Sample {
    timed(|| {
        let (runs, events) = reports.fold((0, 0), |(runs, events), report| (runs + 1, events + report.events));
        [("runs", runs), ("events", events)]
    })
}

fn history(times: u64) -> Sample {
    let history = run(&storm(), 0, RunOptions::default()).history;
    timed(|| {
        for _ in 0..times {
            let report = linearizability::check(&history, &KeyValue, &Default::default());
            assert!(report.expect("a history of the model").is_linearizable());
        }
        [("operations", times * history.len() as u64)]
    })
}
