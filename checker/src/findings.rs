//! The report of the checks that count anomalies by kind and search for no order: [`eventual`](crate::eventual),
//! `kafka` and `effects`.

use crate::sort;
use serde::Serialize;

use crate::history::{Atom, History, Operation, OperationId, Output};

/// The maximum number of examples of one kind of finding. The rest are only counted.
pub const EXAMPLES_MAX: usize = 4;

/// The result of a check.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Report {
    /// What the history was checked as: `set`, `counter`, `kafka` or `effects`.
    pub model: &'static str,
    /// Inconsistent exactly if a finding is forbidden.
    pub verdict: Verdict,
    /// The kinds that occurred, worst first.
    pub findings: Vec<Finding>,
    /// How much was checked.
    pub totals: Vec<Total>,
    /// Sentences on what the check assumed or left out. Show them with every verdict.
    pub notes: Vec<String>,
}

impl Report {
    pub(crate) fn out_of_memory(model: &'static str) -> Self {
        let mut tally = Tally::new(model, &[], &[]);
        tally.doubt("raise it with `--memory`", || {
            "the check would exceed its limit of memory".to_owned()
        });
        tally.finish()
    }

    /// Returns the finding called `name`, if it occurred.
    pub fn finding(&self, name: &str) -> Option<&Finding> {
        self.findings.iter().find(|finding| finding.name == name)
    }

    /// Returns the total called `name`, if the check keeps one.
    pub fn total(&self, name: &str) -> Option<usize> {
        let total = self.totals.iter().find(|total| total.name == name)?;
        Some(total.count)
    }
}

/// Whether a history keeps the guarantee.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "kind", rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Verdict {
    /// Nothing forbidden happened, and the history holds the reads that would have shown it.
    Consistent,
    /// Something forbidden happened.
    Inconsistent,
    /// Nothing forbidden is proven, but the history does not show that the guarantee held.
    Unknown {
        /// What the history leaves open, as a clause without a full stop.
        reason: String,
        /// What would decide it, as a clause without a full stop.
        remedy: &'static str,
    },
}

/// All occurrences of one kind of anomaly.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Finding {
    /// A stable name in kebab case.
    pub name: &'static str,
    /// What `count` counts, as a plural noun phrase.
    pub meaning: &'static str,
    /// Whether it makes the history inconsistent.
    pub is_forbidden: bool,
    /// The number of occurrences.
    pub count: usize,
    /// A sentence for each of the first [`EXAMPLES_MAX`] occurrences.
    pub examples: Vec<String>,
    /// The operations that the first example cites, in ascending order.
    #[serde(skip)]
    pub shown_by: Vec<OperationId>,
    /// For a set's unexpected elements, that of the first example.
    #[serde(skip)]
    pub element: Option<Atom>,
}

/// A named count.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Total {
    /// A stable name in kebab case.
    pub name: &'static str,
    /// The count, over all keys.
    pub count: usize,
}

/// A kind of finding.
#[derive(Clone, Copy)]
pub(crate) struct Kind {
    name: &'static str,
    meaning: &'static str,
    is_forbidden: bool,
}

impl Kind {
    pub(crate) const fn forbidden(name: &'static str, meaning: &'static str) -> Self {
        Kind {
            name,
            meaning,
            is_forbidden: true,
        }
    }

    pub(crate) const fn allowed(name: &'static str, meaning: &'static str) -> Self {
        Kind {
            name,
            meaning,
            is_forbidden: false,
        }
    }
}

/// A report under construction.
pub(crate) struct Tally(Report);

impl Tally {
    /// Starts a report that can hold `kinds`, which are listed worst first, and `totals`.
    pub(crate) fn new(model: &'static str, kinds: &[Kind], totals: &[&'static str]) -> Self {
        let empty = |kind: &Kind| Finding {
            name: kind.name,
            meaning: kind.meaning,
            is_forbidden: kind.is_forbidden,
            count: 0,
            examples: Vec::new(),
            shown_by: Vec::new(),
            element: None,
        };
        Tally(Report {
            model,
            verdict: Verdict::Consistent,
            findings: kinds.iter().map(empty).collect(),
            totals: totals.iter().map(|&name| Total { name, count: 0 }).collect(),
            notes: Vec::new(),
        })
    }

    pub(crate) fn finding(&mut self, kind: Kind) -> &mut Finding {
        let mut findings = self.0.findings.iter_mut();
        let finding = findings.find(|finding| finding.name == kind.name);
        finding.expect("the check listed its kinds")
    }

    /// Counts an occurrence of `kind`. `example` cites the operations `shown_by`, and is called only if it is kept.
    pub(crate) fn record(&mut self, kind: Kind, shown_by: &[OperationId], example: impl FnOnce() -> String) {
        let finding = self.finding(kind);
        if finding.count == 0 {
            finding.shown_by = sort::distinct(shown_by.iter().copied());
        }
        finding.count += 1;
        if finding.examples.len() < EXAMPLES_MAX {
            finding.examples.push(example());
        }
    }

    /// Allows `kind` in this history.
    pub(crate) fn allow(&mut self, kind: Kind) {
        self.finding(kind).is_forbidden = false;
    }

    /// Adds `count` to the total `name`.
    pub(crate) fn add(&mut self, name: &str, count: usize) {
        let total = self.0.totals.iter_mut().find(|total| total.name == name);
        total.expect("the check listed its totals").count += count;
    }

    pub(crate) fn total(&self, name: &str) -> usize {
        self.0.total(name).expect("the check listed its totals")
    }

    /// Rules out the verdict *consistent*. The first reason is kept.
    pub(crate) fn doubt(&mut self, remedy: &'static str, reason: impl FnOnce() -> String) {
        if self.0.verdict == Verdict::Consistent {
            let reason = reason();
            self.0.verdict = Verdict::Unknown { reason, remedy };
        }
    }

    pub(crate) fn note(&mut self, note: impl Into<String>) {
        self.0.notes.push(note.into());
    }

    pub(crate) fn finish(self) -> Report {
        let mut report = self.0;
        report.findings.retain(|finding| finding.count > 0);
        sort::by_any_key(&mut report.findings, |finding| !finding.is_forbidden);
        if report.findings.iter().any(|finding| finding.is_forbidden) {
            report.verdict = Verdict::Inconsistent;
        }
        report
    }
}

/// Names an operation within a sentence: `` `read -> [1]` by client 2 [3, 4] ``.
pub(crate) fn cite(history: &History, id: OperationId) -> String {
    cite_operation(history, &history.operation(id))
}

/// Like [`cite`], for an operation that failed and so has no ID.
pub(crate) fn cite_failed(history: &History, failed: &Operation) -> String {
    // With a bare acknowledgement, only the request is described.
    let output = Some(Output::Ok);
    cite_operation(history, &Operation { output, ..*failed })
}

fn cite_operation(history: &History, operation: &Operation) -> String {
    let interval = history.clock().interval(operation.call, operation.returned);
    let described = history.describe_as(operation);
    format!("`{described}` by {} {interval}", history.name_client(operation.client))
}
