//! What a run notes beside its trace, and what outlives a crash: verdicts, assertions and logs.

use crate::assertions::{Assertion, Outcome};
use crate::basis::Coverage;
use crate::contacts::Contacts;
use crate::dependencies::Dependencies;
use crate::doubts::Doubts;
use crate::endings::{TEST, place_on};
use crate::functions::Watches;
use crate::order::Order;
use crate::races::Reach;
use crate::secrets;
use crate::shared_volumes::WrittenVolumes;
use crate::unknown_names::UnknownNames;
use simulator::{Endpoint, NodeId};
use squall_hosting::endings::KEEPS_RUNNING;
use squall_hosting::incidents::Incidents;
use squall_linux::{JobId, Observation};
use squall_run::run::activity::{Activity, Basis, Counter};
use squall_run::verdict::{Failure, FailureKind};
use squall_scenario::scenario::Scenario;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::rc::Rc;

pub(crate) const ASSERTION: &str = "assertion";
/// The properties that a scenario can leave out.
const PROPERTIES: [&str; 3] = [KEEPS_RUNNING, ASSERTION, TEST];

/// A program may put a counter into the message of an assertion, and each would stay in a sweep's memory.
const ASSERTIONS_MAX: usize = 2_000;
/// How much of the end of each machine's log is kept.
const LOG_BYTES_MAX: usize = 8 << 20;

#[derive(Clone, Default)]
pub(crate) struct Record {
    /// The first violation of each of the [`PROPERTIES`].
    pub broken: BTreeMap<&'static str, Failure>,
    /// What ends the run although none of those is violated: a panic, or something that cannot be simulated.
    pub halt: Option<Failure>,
    /// What makes the run inconclusive, unless it fails.
    pub doubt: Option<Failure>,
    /// Whether a server has failed the run with an invalid address or the like, or with the report of a sanitizer.
    pub has_undefined_behaviour: bool,
    pub incidents: Incidents,
    /// The processes that a known failure has ended and that are not ready again, each with that failure.
    pub known_outages: BTreeMap<(NodeId, JobId), Failure>,
    /// The process of each of those that there have been.
    pub known_endings: Vec<JobId>,
    pub contacts: Contacts,
    pub unknown_names: UnknownNames,
    /// The processes that have opened a socket, on any node.
    pub with_sockets: BTreeSet<JobId>,
    pub coverage: Coverage,
    pub reach_of_holds: Reach,
    /// The threads that were still in a loop without calls at the end.
    pub looping: BTreeSet<String>,
    pub crashed_nodes: BTreeSet<NodeId>,
    pub written_volumes: WrittenVolumes,
    pub watches: Watches,
    pub order: Order,
    pub dependencies: Dependencies,
    /// Whether all processes have ever been ready at once, and whether the tests of `setup` have passed.
    pub was_ready: bool,
    pub is_set_up: bool,
    /// Whether a server has crashed or exited without an excuse, even if that is known or unchecked.
    pub has_process_failed: bool,
    /// Whether a cluster that has not come up under faults was booted once more without them.
    pub was_tried: bool,
    /// Whether the run's failure has got its hints.
    pub has_hints: bool,
    /// Whether the cluster has recovered, and its processes were looked at for the last time.
    pub is_at_rest: bool,
    /// Whether a driven client has had a result in time.
    pub has_served: bool,
    /// When a driven client has last had a result after `workload.timeout`, and how long that took, in nanoseconds.
    pub late_result: Option<(u64, u64)>,
    /// What last went wrong in a driven client.
    pub client_error: String,
    pub doubts: Doubts,
    /// Whether a test has ended after the setup, or an assertion was evaluated.
    pub has_checked: bool,
    /// For each test, how often it was started and how often it passed. A start that a known failure has spoilt does
    /// not count.
    pub tests: BTreeMap<&'static str, (u64, u64)>,
    /// The assertions that are meant to be reached, each with whether it was.
    assertions: BTreeMap<String, bool>,
    pub logs: BTreeMap<Endpoint, Log>,
    /// The patterns of the lines of the boot. Later lines like them say nothing about a fault.
    pub routine: BTreeSet<String>,
    /// The real files that have been read, each with whether it is declared.
    pub real_files: Vec<(String, bool)>,
    /// What the programs of the boot have learnt of real files. Each copy of the boot shares them.
    pub observations: Vec<Rc<Observation>>,
    /// How programs have ended in the boot, whose world is not that of the run's digest.
    pub outcomes_of_boot: String,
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
    /// Fails the run, unless the failure is known. Returns whether it is, and the run goes on.
    pub(crate) fn fail(&mut self, mut failure: Failure, scenario: &Scenario) -> bool {
        // A signature has a program's own words, and ends up in the names of folders.
        failure.signature = secrets::mask(&failure.signature).into_owned();
        if self.incidents.admit(&failure, &scenario.expect.known_failures) {
            return true;
        }
        match PROPERTIES.into_iter().find(|name| *name == failure.property) {
            // Nobody would take the violation of a property that is left out, and the run would seem to have failed.
            Some(property) if !scenario.expect.properties.iter().any(|listed| listed == property) => {}
            Some(property) => _ = self.broken.entry(property).or_insert(failure),
            None => self.halt(failure),
        }
        false
    }

    /// Ends the run in this event.
    pub(crate) fn halt(&mut self, failure: Failure) {
        // One process may meet a gap in the event in which another crashes.
        let is_inconclusive = |failure: &Failure| failure.kind == FailureKind::Inconclusive;
        if self
            .halt
            .as_ref()
            .is_none_or(|earlier| is_inconclusive(earlier) && !is_inconclusive(&failure))
        {
            self.halt = Some(failure);
        }
    }

    /// Ends the run with a failure that takes the place of all others.
    pub(crate) fn halt_alone(&mut self, failure: Failure) {
        self.broken.clear();
        self.halt = Some(failure);
    }

    /// Returns what ends the run now, if anything does.
    pub(crate) fn take_halt(&mut self, scenario: &Scenario) -> Option<Failure> {
        let halt = self.halt.take()?;
        // The properties are asked only after the event, so a violation in it would be lost.
        let violation = self.broken.values().next().cloned();
        let is_minor = halt.kind == FailureKind::Inconclusive || halt.is_known(scenario);
        violation.filter(|_| is_minor).or(Some(halt))
    }

    pub(crate) fn has_failed(&self) -> bool {
        self.halt.is_some() || !self.broken.is_empty()
    }

    /// Notes an assertion of the job `who`, which runs on the machine `at`.
    pub(crate) fn note_assertion(&mut self, assertion: Assertion, who: &str, at: Endpoint, scenario: &Scenario) {
        let Assertion {
            id, outcome, details, ..
        } = assertion;
        self.has_checked |= outcome != Outcome::NotReached;
        self.coverage.has_server_asserted |= outcome != Outcome::NotReached && at.node().is_some();
        if assertion.is_wanted && (self.assertions.len() < ASSERTIONS_MAX || self.assertions.contains_key(&id)) {
            *self.assertions.entry(id.clone()).or_default() |= outcome != Outcome::NotReached;
        }
        let message = match outcome {
            Outcome::NotReached | Outcome::Reached => return,
            Outcome::IsFalse => format!("the assertion \"{id}\" is false in {who} on {at}"),
            Outcome::IsUnreachable => format!("{who} on {at} has reached \"{id}\", which it calls unreachable"),
        };
        let failure = Failure {
            details,
            ..Failure::new(FailureKind::Safety, ASSERTION, &format!("{id}/{who}"), message)
        };
        self.fail(place_on(failure, at), scenario);
    }

    /// Adds the tests, as kinds of operation, the assertions and the incidents to a run's activity.
    pub(crate) fn count(&self, counts: &mut Activity) {
        for (name, (started, passed)) in self.tests.iter().filter(|(_, (started, _))| *started > 0) {
            let kind = format!("test {name}");
            Counter::Tried.add(counts, &kind, *started);
            Counter::TestStarted.add(counts, &kind, *started);
            Counter::Succeeded.add(counts, &kind, *passed);
        }
        for (id, is_reached) in &self.assertions {
            Counter::Declared.add(counts, id, 1);
            Counter::Reached.add(counts, id, (*is_reached).into());
        }
        for thread in &self.looping {
            Basis::LoopEnd.count(counts, thread, false);
        }
        self.incidents.count(counts);
    }
}
