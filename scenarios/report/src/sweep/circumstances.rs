//! What a sweep is judged by, apart from the runs that have ended.

use crate::cut::UnfinishedRow;
use squall_engine::internal::judge::{Evidence, Policy};
use squall_scenario::scenario::Scenario;
use squall_search::code::Code;
use squall_search::findings::retry::RetryResult;
use squall_search::store::header::Header;
use squall_search::subject::Subject;
use squall_search::sweep::{Seeds, SweepReport};

/// How a sweep was made, and how it has ended.
#[derive(Debug)]
pub struct Circumstances {
    /// What the runs must have exercised.
    pub policy: Policy,
    /// The number of threads, or of merged parts.
    pub jobs: usize,
    /// Whether the sweep was merged from parts.
    pub is_merged: bool,
    /// The build that made the runs, if it is not this one.
    pub run_by: Option<String>,
    /// The code that made the runs. Without it, a report names the code that is here now.
    pub code: Option<Code>,
    /// The seeds of each part, in ascending order. A campaign and a retry have none, since each scenario has its own.
    pub seeds: Vec<Seeds>,
    /// The runs that were cut off.
    pub unfinished: Vec<UnfinishedRow>,
    /// A line for each part that should have run and did not.
    pub missing: Vec<String>,
    /// The retries of earlier failures.
    pub retried: Vec<RetryResult>,
    /// The exit code of the signal that ended the runs.
    pub signal: Option<u8>,
}

impl Circumstances {
    /// Describes a sweep on `jobs` threads of which there is nothing more to say.
    pub fn new(policy: Policy, jobs: usize) -> Self {
        Self {
            policy,
            jobs,
            is_merged: false,
            run_by: None,
            code: None,
            unfinished: Vec::new(),
            missing: Vec::new(),
            retried: Vec::new(),
            signal: None,
            seeds: Vec::new(),
        }
    }

    /// Describes a sweep that was merged from `parts` parts, the first of which has `header`.
    pub fn of_parts(parts: usize, missing: Vec<String>, header: &Header, subjects: &[Subject]) -> Self {
        Self {
            is_merged: true,
            missing,
            seeds: vec![header.seeds.clone()],
            run_by: header.other_writer(),
            code: Some(header.code(subjects)),
            ..Self::new(Policy::Sweep, parts)
        }
    }

    /// Returns all that the judge needs to know of the sweep of `scenarios` that has this `report`.
    pub fn to_evidence<'a>(&self, scenarios: &'a [Scenario], report: &'a SweepReport) -> Evidence<'a> {
        let mut evidence = report.to_evidence(scenarios);
        evidence.unfinished = self.unfinished.iter().map(UnfinishedRow::assess).collect();
        evidence.is_part_missing = !self.missing.is_empty();
        evidence.signal = self.signal;
        for result in &self.retried {
            result.add_to(&mut evidence);
        }
        evidence
    }
}
