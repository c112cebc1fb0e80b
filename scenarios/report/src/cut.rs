//! Runs that have no end, because they are stuck or were cut off: alone, or in a sweep or an exploration.

use crate::ci::{Case, CaseFailure, Remark, Suite};
use crate::headline::headline;
use crate::run::render_failure;
use serde::Serialize;
use squall_base::seed::format_seed;
use squall_base::text::layout::Layout;
use squall_base::text::style::CAUTION;
use squall_base::{TOOL, plain};
use squall_engine::internal::judge::{CutOff, Evidence, Judgement, Policy, judge};
use squall_run::verdict::{Failure, FailureKind};
use squall_run::watchdog::Position;
use squall_search::code::Code;
use squall_search::subject::Subject;
use squall_search::sweep::UnfinishedRun;
use std::borrow::Cow;
use std::time::Duration;

/// The JSON output of a command whose single run has no end. It has those keys of a run's result that are known.
#[derive(Debug, Serialize)]
pub struct CutRunResult {
    /// `squall-run/1`.
    schema: &'static str,
    tool: &'static str,
    scenario: String,
    seed: String,
    /// `fail`, `incomplete` or `interrupted`.
    verdict: &'static str,
    /// The process exit code.
    pub exit_code: u8,
    #[serde(skip)]
    judgement: Judgement,
    /// Where the run was, and why it was given up.
    failure: Failure,
    replay: String,
}

impl CutRunResult {
    /// Builds the result. `signal` is the exit code of the signal that cut the run off, if one did.
    pub fn new(scenario: &str, seed: &str, replay: &str, failure: Failure, signal: Option<u8>) -> Self {
        let mut evidence = Evidence::default();
        evidence.failures.push(failure.kind);
        evidence.signal = signal;
        let judgement = judge(&evidence, Policy::Particular);
        Self {
            schema: "squall-run/1",
            tool: TOOL,
            scenario: scenario.to_owned(),
            seed: seed.to_owned(),
            verdict: judgement.status(),
            exit_code: judgement.exit_code(),
            judgement,
            failure,
            replay: replay.to_owned(),
        }
    }

    /// Renders the result for the terminal.
    pub fn text(&self, layout: Layout) -> String {
        let Self { seed, failure, .. } = self;
        let head = if let Judgement::Interrupted(_) = self.judgement {
            let scenario = plain::line(&self.scenario);
            format!(
                "{} {seed}  {scenario}\n     {}",
                headline(self.judgement),
                failure.message
            )
        } else {
            render_failure(seed, &self.scenario, failure, layout)
        };
        format!("{}\n     replay: {}\n", head.trim_end(), self.replay)
    }

    /// Builds the CI suite, whose one case has failed.
    pub fn suite(&self, name: Cow<'static, str>) -> Suite {
        let word = self.judgement.headline();
        Suite {
            name,
            verdict: format!("{word} {}  {}  {}", self.seed, self.scenario, self.failure),
            account: String::new(),
            of: "scenario",
            code: Code::here(None),
            cases: vec![Case {
                scenario: self.scenario.clone(),
                extent: format!("seed {}", self.seed),
                failed: Some(CaseFailure {
                    failure: self.failure.clone(),
                    seed: Some(self.seed.clone()),
                    replay: Some(self.replay.clone()),
                    artefacts: None,
                    story: None,
                }),
                ..Case::default()
            }],
        }
    }
}

/// One of many runs, which a signal or `--time` cut off. It is not counted.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct UnfinishedRow {
    /// The run's scenario.
    pub(crate) scenario: String,
    /// The run's seed.
    seed: String,
    /// Its latest event, as numbered in the trace; null before the first.
    event: Option<u64>,
    /// The node of that event, if it has one.
    node: Option<u32>,
    /// The wall time that it had run, in milliseconds.
    wall_ms: u64,
    /// Whether it had stayed in that event for a second of CPU time, or its cluster had stalled.
    may_be_stuck: bool,
    /// The command line that makes the run again.
    replay: String,
    #[serde(skip)]
    position: Position,
    #[serde(skip)]
    is_required: bool,
}

/// Returns whether a run that was cut off at `position` may have been about to fail.
pub fn may_be_stuck(position: &Position) -> bool {
    position.is_suspect() || position.beat.is_stalled
}

impl UnfinishedRow {
    /// Describes a run that had come to `position` after `lasted`.
    pub fn new(scenario: &str, seed: u64, position: Position, lasted: Duration, replay: String) -> Self {
        Self {
            scenario: scenario.to_owned(),
            seed: format_seed(seed),
            event: position.event(),
            node: position.node(),
            wall_ms: u64::try_from(lasted.as_millis()).unwrap_or(u64::MAX),
            may_be_stuck: may_be_stuck(&position),
            replay,
            position,
            is_required: false,
        }
    }

    /// Describes the runs that a sweep of `subjects` has left.
    pub fn list(runs: &[UnfinishedRun], subjects: &[Subject]) -> Vec<Self> {
        let mut rows = Vec::new();
        for run in runs {
            let subject = subjects[run.scenario].with_follow_up(run.follow_up.as_ref());
            let replay = subject.replay_line(run.seed);
            rows.push(Self::new(
                &subject.scenario.name,
                run.seed,
                run.position,
                run.lasted,
                replay,
            ));
        }
        rows
    }

    /// Notes that there can be no pass without this run's verdict.
    pub fn require_for_pass(&mut self) {
        self.is_required = true;
    }

    /// Returns what the judge should think of the run.
    pub fn assess(&self) -> CutOff {
        match self.may_be_stuck || self.is_required {
            true => CutOff::Suspect,
            false => CutOff::Harmless,
        }
    }

    /// Returns the end of a verdict's line, which names the first few runs, or nothing if there are none.
    pub fn summarize(rows: &[Self]) -> String {
        const NAMED: usize = 4;
        let name = |row: &Self| format!("{} of {}", row.seed, plain::line(&row.scenario));
        let names: Vec<String> = rows.iter().take(NAMED).map(name).collect();
        match rows.len() {
            0 => String::new(),
            1..=NAMED => format!("; unfinished: {}", names.join(", ")),
            all => format!("; unfinished: {} and {} more", names.join(", "), all - NAMED),
        }
    }

    /// Renders the run for the terminal.
    pub fn text(&self) -> String {
        let (seed, scenario, position) = (&self.seed, plain::line(&self.scenario), self.position);
        format!(
            "{CAUTION}unfinished{CAUTION:#} {seed}  {scenario}  {position}\n     replay: {}\n",
            self.replay
        )
    }

    /// Builds the run's case, which counts as skipped unless it `is_error`.
    pub(crate) fn case(&self, is_error: bool) -> Case {
        let message = format!("the run was cut off {}", self.position);
        let failure = Failure::new(FailureKind::Inconclusive, "run", "unfinished", message);
        Case {
            scenario: self.scenario.clone(),
            extent: format!("seed {}, unfinished", self.seed),
            failed: is_error.then(|| CaseFailure {
                failure: self.position.locate(failure),
                seed: Some(self.seed.clone()),
                replay: Some(self.replay.clone()),
                artefacts: None,
                story: None,
            }),
            remark: (!is_error).then_some(Remark::NotRun),
            ..Case::default()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_run_that_is_cut_off_spoils_a_pass_if_its_cluster_is_stalled() {
        for is_stalled in [false, true] {
            let mut position = Position::default();
            position.beat.is_stalled = is_stalled;
            let row = UnfinishedRow::new("swarm", 3, position, Duration::ZERO, String::new());
            assert_eq!(row.text().contains("stalled"), is_stalled);
            assert_eq!(row.assess() == CutOff::Suspect, is_stalled);
        }
    }

    #[test]
    fn a_required_run_spoils_a_pass_wherever_it_is_cut_off() {
        let mut row = UnfinishedRow::new("swarm", 3, Position::default(), Duration::ZERO, String::new());
        row.require_for_pass();
        assert_eq!(row.assess(), CutOff::Suspect);
    }
}
