//! What a run notes beside its trace, and what outlives a crash: verdicts, assertions and logs.

use crate::assertions::{Assertion, Outcome};
use simulator::{Endpoint, Exposure};
use squall_base::names::intern;
use squall_engine::prelude::Broken;
use squall_engine::run::activity::Counter;
use squall_engine::verdict::{Failure, FailureKind};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

pub(crate) const KEEPS_RUNNING: &str = "keeps-running";
pub(crate) const TEST: &str = "test";
pub(crate) const ASSERTION: &str = "assertion";

/// A program may put a counter into the message of an assertion, and each would stay in a sweep's memory.
const ASSERTIONS_MAX: usize = 2_000;
/// How much of the end of each machine's log is kept.
const LOG_BYTES_MAX: usize = 8 << 20;

#[derive(Clone, Default)]
pub(crate) struct Record {
    /// The first violation of each property.
    pub broken: BTreeMap<&'static str, Broken>,
    /// What ends the run although no property is violated: a panic, or something that cannot be simulated.
    pub halt: Option<Failure>,
    /// Whether all processes have ever been ready at once, and whether the tests of `setup` have passed.
    pub was_ready: bool,
    pub is_set_up: bool,
    /// Whether a driven client has had a result.
    pub has_served: bool,
    /// What last went wrong in a driven client.
    pub client_error: String,
    /// Whether a test has passed after the setup, or an assertion has held.
    pub has_checked: bool,
    /// For each test, how often it was started and how often it passed.
    pub tests: BTreeMap<&'static str, (u64, u64)>,
    /// The assertions that are meant to be reached, each with whether it was.
    assertions: BTreeMap<String, bool>,
    pub logs: BTreeMap<Endpoint, Log>,
    /// The patterns of the lines of the warm-up. Later lines like them say nothing about a fault.
    pub routine: BTreeSet<String>,
    /// The real files that have been read, each with whether it is declared.
    pub real_files: Vec<(String, bool)>,
}

#[derive(Clone, Default)]
pub(crate) struct Log {
    pub lines: VecDeque<String>,
    bytes: usize,
    /// The bytes of all lines, with those that are gone.
    pub all_bytes: usize,
}

impl Log {
    pub(crate) fn add(&mut self, line: String) {
        self.bytes += line.len();
        self.all_bytes += line.len();
        self.lines.push_back(line);
        while self.bytes > LOG_BYTES_MAX
            && let Some(oldest) = self.lines.pop_front()
        {
            self.bytes -= oldest.len();
        }
    }
}

impl Record {
    pub(crate) fn violate(&mut self, property: &'static str, broken: Broken) {
        self.broken.entry(property).or_insert(broken);
    }

    pub(crate) fn halt(&mut self, failure: Failure) {
        self.halt.get_or_insert(failure);
    }

    pub(crate) fn has_failed(&self) -> bool {
        self.halt.is_some() || !self.broken.is_empty()
    }

    /// Notes an assertion of the job `who`, which runs on the machine `at`.
    pub(crate) fn note_assertion(&mut self, assertion: Assertion, who: &str, at: Endpoint) {
        let Assertion {
            id, outcome, details, ..
        } = assertion;
        self.has_checked |= outcome == Outcome::Reached;
        if assertion.is_wanted && (self.assertions.len() < ASSERTIONS_MAX || self.assertions.contains_key(&id)) {
            *self.assertions.entry(id.clone()).or_default() |= outcome != Outcome::NotReached;
        }
        let message = match outcome {
            Outcome::NotReached | Outcome::Reached => return,
            Outcome::IsFalse => format!("the assertion \"{id}\" is false in {who} on {at}"),
            Outcome::IsUnreachable => format!("{who} on {at} has reached \"{id}\", which it calls unreachable"),
        };
        if !self.broken.contains_key(ASSERTION) {
            let mut broken = Broken::new(intern(&id), message).reported_as(FailureKind::Safety, details);
            broken.nodes.extend(at.node());
            self.violate(ASSERTION, broken);
        }
    }

    /// Adds the tests, as kinds of operation, and the assertions to a run's activity.
    pub(crate) fn count(&self, counts: &mut Exposure) {
        for (name, (started, passed)) in &self.tests {
            let kind = format!("test {name}");
            Counter::Tried.add(counts, &kind, *started);
            Counter::Succeeded.add(counts, &kind, *passed);
        }
        for (id, is_reached) in &self.assertions {
            Counter::Declared.add(counts, id, 1);
            Counter::Reached.add(counts, id, (*is_reached).into());
        }
    }
}
