//! Looks for alarms without a bug: runs generated scenario files on systems in which no bug is planted.
//!
//! ```sh
//! cargo run --release -p squall-generators -- alarms 20000
//! ```
//!
//! A failure is in order only if the harness announced it: the file gets a warning about an assumption, and the failure
//! names one. Every failure's capsule must end as its seed does. `file` writes the files, by the `rules`.

mod file;
mod rules;

pub use file::{Generated, Generator};

use simulator::{DecisionSource, TraceEvent};
use squall::run::{RunOptions, RunReport, guarded};
use squall::scenario::{Scenario, Verdict};
use squall::system::Info;
use squall::verdict::{Failure, FailureKind};
use squall_engine::internal::capsule::fix_choices;
use squall_run::run::{MUST_NOT_HAPPEN, RunRequest};
use squall_scenario::scenario::find_breach_warnings;
use std::collections::BTreeMap;
use std::fmt;

/// One file in this many also has the capsule of its first seed compared if that passes.
const COMPARED_EVERY: u64 = 9;

/// Registers `raft-kv`, which thus stays the default, Paxos and the register.
pub fn register_systems() -> [&'static Info; 3] {
    let raft_kv = squall_run::run::registry::find(raft_kv::known().system).expect("it was just registered");
    [raft_kv, paxos::info(), abd_register::info()]
}

/// Returns a generator for each turn. `raft-kv` has two, since it has most of the keys.
pub fn list_generators() -> [Generator; 4] {
    let [raft_kv, paxos, register] = register_systems();
    [raft_kv, paxos, raft_kv, register].map(Generator::new)
}

/// How the runs ended.
#[derive(Debug, Default)]
pub struct Counts {
    /// The number of files, by system.
    pub files: BTreeMap<&'static str, u64>,
    /// The files that got a warning about an assumption.
    pub warned: u64,
    /// The number of runs.
    pub runs: u64,
    /// The events of all runs.
    pub events: u64,
    /// The runs in which a fault had an effect.
    pub with_faults: u64,
    /// The runs that passed.
    pub passed: u64,
    /// The failures that were announced, by a warning or by the file's own `[expect]`.
    pub announced: u64,
    /// The inconclusive runs, by signature.
    pub inconclusive: BTreeMap<String, u64>,
    /// The runs whose capsule was compared with them.
    pub compared: u64,
    /// A line for each alarm that was not announced, and for each capsule that ended otherwise than its seed.
    pub findings: Vec<String>,
}

impl Counts {
    /// Runs the first `seeds` seeds of a file, and counts how they end.
    pub fn add_file(&mut self, file: &Generated, seeds: u64) {
        let scenario = &file.scenario;
        let is_warned = !find_breach_warnings(scenario).is_empty();
        *self.files.entry(scenario.known.system).or_default() += 1;
        self.warned += u64::from(is_warned);
        for seed in 0..seeds {
            let report = guarded(scenario, seed, RunOptions::default());
            self.runs += 1;
            self.events += report.events;
            self.with_faults += u64::from(!report.exposure.is_zero());
            let name = format!("{} on {}, seed {seed}", scenario.name, scenario.known.system);
            match &report.failure {
                None => self.passed += 1,
                // A valid file whose seed cannot be drawn has met a fault of the harness, not a limit.
                Some(failure) if failure.kind == FailureKind::Inconclusive && failure.property != "swarm" => {
                    *self.inconclusive.entry(failure.signature.clone()).or_default() += 1;
                }
                Some(failure) if is_announced(scenario, failure, is_warned) => self.announced += 1,
                Some(failure) => self.findings.push(format!("{name}: {failure}: {}", failure.message)),
            }
            // A run that was cut off is long, and has no verdict that a capsule could lose.
            let is_alarm = report
                .failure
                .as_ref()
                .is_some_and(|failure| failure.kind != FailureKind::Inconclusive);
            if is_alarm || report.failure.is_none() && seed == 0 && file.number.is_multiple_of(COMPARED_EVERY) {
                self.compared += 1;
                let difference = compare_capsule(scenario, seed);
                self.findings
                    .extend(difference.map(|difference| format!("{name}: {difference}")));
            }
        }
    }
}

fn is_announced(scenario: &Scenario, failure: &Failure, is_warned: bool) -> bool {
    let is_expected = matches!(
        scenario.expect.verdict,
        Verdict::SafetyViolation | Verdict::LivenessViolation
    );
    let names_assumption = [&failure.message, &failure.details]
        .iter()
        .any(|text| text.contains("broke an assumption"));
    failure.property == MUST_NOT_HAPPEN || names_assumption && (is_warned || is_expected)
}

/// Runs a seed and its capsule, and says how they differ if they do not end alike.
pub fn compare_capsule(scenario: &Scenario, seed: u64) -> Option<String> {
    let end = |report: &RunReport| {
        let verdict = report.failure.as_ref().map_or("pass", |failure| &failure.signature);
        format!("{verdict} at {} after {} operations", report.end, report.operations)
    };
    let Some([of_seed, of_capsule]) = run_both(scenario, seed, false) else {
        return Some("the run has no capsule".to_owned());
    };
    if end(&of_seed) == end(&of_capsule) {
        return None;
    }
    // A capsule has no skipped faults and no triggers, and it has resolved the targets and the healed majority.
    let list = |report: RunReport| {
        let events = report
            .trace
            .into_iter()
            .filter(|event| !["skip", "trigger", "majority-healed"].contains(&&*event.kind));
        events.map(|TraceEvent { t, node, kind, .. }| format!("{kind} on {node:?} at {t} ns"))
    };
    let [first, second] = run_both(scenario, seed, true)?.map(list);
    let parting = first.zip(second).find(|(one, other)| one != other);
    Some(format!(
        "the seed ends with {}, and its capsule with {}; they part at {parting:?}",
        end(&of_seed),
        end(&of_capsule)
    ))
}

/// Returns the reports of a seed and of its capsule.
fn run_both(scenario: &Scenario, seed: u64, trace: bool) -> Option<[RunReport; 2]> {
    let options = RunOptions {
        trace,
        ..RunOptions::default()
    };
    let mut of_seed = guarded(
        scenario,
        seed,
        RunOptions {
            run_plan: true,
            ..options
        },
    );
    let run_plan = of_seed.run_plan.take()?;
    let resolved = of_seed.resolved.as_deref().unwrap_or(scenario).clone();
    // A capsule holds its scenario as text.
    let text = fix_choices(resolved, &of_seed.draw).to_toml();
    let fixed = squall::scenario::parse("the capsule", &text, &[], &scenario.known).ok()?;
    let given = DecisionSource::Given(run_plan.decisions.clone());
    let of_capsule = RunRequest::new(&fixed, 0, options)
        .with_plan(&run_plan, &given)
        .try_execute()
        .ok()?;
    Some([of_seed, of_capsule])
}

impl fmt::Display for Counts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (files, inconclusive) = (
            self.files.values().sum::<u64>(),
            self.inconclusive.values().sum::<u64>(),
        );
        writeln!(
            f,
            "files     {files} {:?}, {} with a warning about an assumption",
            self.files, self.warned
        )?;
        writeln!(
            f,
            "runs      {}, {} with faults, {} events",
            self.runs, self.with_faults, self.events
        )?;
        writeln!(
            f,
            "verdicts  {} passed, {} announced, {inconclusive} inconclusive {:?}",
            self.passed, self.announced, self.inconclusive
        )?;
        writeln!(f, "capsules  {} compared with their seeds", self.compared)?;
        write!(f, "findings  {}", self.findings.len())
    }
}
