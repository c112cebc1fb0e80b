//! What the tool and its workers exchange, as JSON lines. This file is compiled into both.

use serde::{Deserialize, Serialize};

/// The exit code of a worker in which one event did not end.
pub const HUNG: i32 = 99;
/// The exit code of a worker whose run went on for [`RUN_PATIENCE`] times as long as one event may take.
pub const SLOW: i32 = 98;
pub const RUN_PATIENCE: u32 = 5;

/// A built-in scenario. A worker's first line lists them all.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Scenario {
    pub system: String,
    pub name: String,
    /// How many of its seeds a round of a timed sweep has.
    pub share: u64,
    /// Whether each seed draws its own faults and settings.
    pub is_swarm: bool,
}

/// One seed of one scenario. Runs are ordered as a sweep executes them.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct Run {
    pub seed: u64,
    pub scenario: usize,
}

/// What judges a run.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum View {
    /// What any system gets: the properties of replicated logs, the clients' history, recovery, panics and hangs.
    Generic,
    /// Everything that a sweep checks.
    Harness,
    /// Only the clients' history, recovery after the faults, and that nodes neither panic nor hang.
    Clients,
}

/// A run for a worker to execute.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Request {
    pub run: Run,
    pub view: View,
    /// The mutant's site and number, or `None` for the original program.
    pub mutant: Option<(usize, usize)>,
    /// Whether to find the mutants that the original program infects, which makes its run slower by half.
    pub is_probed: bool,
}

/// What noticed a mutant.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Kind {
    /// A property that any system can have.
    Property,
    /// A property of the service's own, or a situation that the scenario rules out.
    OwnProperty,
    /// A conformance check, which shows that the behaviour has changed.
    Conformance,
    /// The check of the clients' history.
    History,
    /// The cluster did not recover.
    Liveness,
    /// An assertion, an overflow or an abort.
    Panic,
    /// An event or a run did not end.
    Hang,
    /// Something that the scenario demands never happened.
    UnmetGoal,
}

/// Why a run failed.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Finding {
    pub kind: Kind,
    pub signature: String,
    pub message: String,
}

/// The result of a run.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Response {
    /// CPU time, in microseconds.
    pub micros: u64,
    pub digest: String,
    pub finding: Option<Finding>,
    /// The coverage goals that the run missed, each with the number of runs after which a sweep fails for it.
    pub missed: Vec<(String, u64)>,
    /// For the original program: the mutants that would have behaved differently, in ascending order.
    pub infected: Vec<usize>,
}
