//! The table that `corpus list` and `corpus verify` print, and its rows in JSON.

use serde::Serialize;
use squall_base::text::grouped;
use squall_base::text::table::Table;
use squall_engine::internal::capsule::Expectation;
use squall_engine::internal::retry::{Outcome, Retry};
use squall_search::corpus::CorpusEntry;
use squall_search::corpus::turns::Progress;
use std::fmt::Write as _;

/// The part of a capsule's retry that has not ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Unfinished {
    Replay,
    Search,
}

/// One row in the output of `list` and `verify`.
#[derive(Debug, Serialize)]
pub(super) struct CorpusRow {
    /// The file's name.
    pub capsule: String,
    /// The planted bug.
    bug: Option<&'static str>,
    /// The signature of the recorded failure.
    signature: Option<String>,
    /// The expected outcome.
    expect: Expectation,
    faults: usize,
    operations: usize,
    events: u64,
    /// The outcome of the replay.
    #[serde(skip_serializing_if = "Option::is_none")]
    now: Option<String>,
    /// Whether the events differ from the recorded ones.
    #[serde(skip_serializing_if = "Option::is_none")]
    stale: Option<bool>,
    /// The runs that were made, if one replay was not enough.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tried: Option<String>,
    /// The run that failed, if it is not the capsule's own.
    #[serde(skip_serializing_if = "Option::is_none")]
    found_in: Option<String>,
    /// What `--time` was too short for.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unfinished: Option<Unfinished>,
    /// Whether it expects a failure, which a run has had.
    #[serde(skip)]
    fails_as_expected: bool,
}

impl CorpusRow {
    pub(super) fn new(entry: &CorpusEntry) -> Self {
        let size = entry.capsule.size();
        Self {
            capsule: entry.name(),
            bug: entry.capsule.bug.map(|bug| bug.id),
            signature: entry.capsule.signature().map(str::to_owned),
            expect: entry.capsule.outcome.verdict,
            faults: size.faults,
            operations: size.operations,
            events: size.events,
            now: None,
            stale: None,
            tried: None,
            found_in: None,
            unfinished: None,
            fails_as_expected: false,
        }
    }

    pub(super) fn of_retry(entry: &CorpusEntry, retry: &Retry, progress: Progress) -> Self {
        if progress == Progress::NotReplayed {
            return Self {
                now: Some("not replayed".to_owned()),
                unfinished: Some(Unfinished::Replay),
                ..Self::new(entry)
            };
        }
        let unfinished = (progress != Progress::Settled).then_some(Unfinished::Search);
        let hit = retry.outcome.hit();
        let is_expected =
            entry.capsule.outcome.verdict == Expectation::Fail && matches!(retry.outcome, Outcome::Fails(_));
        let found = hit.filter(|hit| hit.attempt.capsule().is_none());
        Self {
            now: Some(match hit {
                None => retry.find_doubt().map_or("passes".to_owned(), |doubt| doubt.signature),
                Some(_) if is_expected => "fails as expected".to_owned(),
                Some(hit) => hit.failure.signature.clone(),
            }),
            stale: Some(retry.tried.is_capsule_unchanged != Some(true)),
            tried: (retry.tried.tally.runs > 1 || unfinished.is_some()).then(|| retry.tried.to_string()),
            found_in: found.map(|hit| hit.attempt.describe()),
            unfinished,
            fails_as_expected: is_expected,
            ..Self::new(entry)
        }
    }

    /// Returns the signature of a failure that is expected, and still there.
    pub(super) fn find_open_failure(&self) -> Option<&str> {
        self.signature.as_deref().filter(|_| self.fails_as_expected)
    }

    /// Says how the capsule has ended.
    pub(super) fn describe(&self) -> String {
        let mut text = self.now.clone().unwrap_or_default();
        if let Some(run) = &self.found_in {
            let _ = write!(text, " in {run}");
        }
        if self.stale == Some(true) {
            text += ", stale";
        }
        text
    }
}

pub(super) fn table(lines: &[CorpusRow]) -> String {
    let mut table = Table::new(4, ["capsule", "bug", "expect", "now", "faults", "operations", "events"]);
    for line in lines {
        let expect = match line.expect {
            Expectation::Pass => "pass",
            Expectation::Fail => "fail",
        };
        table.row([
            line.capsule.clone(),
            line.bug.unwrap_or("").to_owned(),
            expect.to_owned(),
            line.describe(),
            line.faults.to_string(),
            line.operations.to_string(),
            grouped(line.events),
        ]);
    }
    table.text()
}
