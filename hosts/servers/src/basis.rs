//! Notes what a pass would rest on: who has reached a server, which tests have met a fault, and which patterns have
//! matched. The engine's account turns the counts of all runs into warnings, or into an inconclusive sweep.

use crate::file::{File, Phase};
use simulator::{Exposure, FaultClass};
use squall_run::run::activity::{Activity, Basis, Counter};
use squall_scenario::scenario::Scenario;
use std::collections::{BTreeMap, BTreeSet};

/// With fewer operations of a kind, a run says nothing about how they fare.
const OPERATIONS_MIN: u64 = 4;
/// These are the noise of any network, disk or clock. A test that has met only them has met no fault.
pub(crate) const NOISE: [FaultClass; 7] = [
    FaultClass::ClockDrift,
    FaultClass::ClockOffset,
    FaultClass::DelayTail,
    FaultClass::Duplicate,
    FaultClass::FarLatency,
    FaultClass::Reorder,
    FaultClass::SlowSync,
];

#[derive(Clone, Default)]
pub(crate) struct Coverage {
    /// The tests during which their machine has heard from a server. Tests that run side by side cannot be told apart.
    pub tests_in_contact: BTreeSet<&'static str>,
    /// Whether the machine of a driven client has, after the setup.
    pub is_client_in_contact: bool,
    /// The datagrams of clients that have arrived at a node, less those that no socket took. They need no answer.
    pub datagrams: i64,
    /// Whether a server has evaluated an assertion.
    pub has_server_asserted: bool,
    /// The tests of `faults` whose latest end was before the first fault.
    pub tests_before_faults: BTreeSet<&'static str>,
    /// The tests during which their machine has sent anything after the first fault.
    pub tests_strained: BTreeSet<&'static str>,
    /// The tests that have failed while a known failure kept a server down, and those that have had a result otherwise.
    pub tests_excused: BTreeSet<&'static str>,
    pub tests_with_verdict: BTreeSet<&'static str>,
    /// The patterns of roles that have matched, each as its process and its key, and those of situations.
    pub roles: BTreeSet<(&'static str, &'static str)>,
    pub situations: BTreeSet<&'static str>,
    /// The processes that have had their stop signal, each with whether it has then had a request to answer.
    pub drains: BTreeMap<&'static str, bool>,
}

/// Returns whether a fault has struck in a run.
pub(crate) fn has_fault_struck(faults: &Exposure) -> bool {
    faults.iter().any(|(class, count)| count > 0 && !NOISE.contains(&class))
}

impl Coverage {
    /// Adds itself to the counts of a run, which must have its operations and what its host has injected.
    pub(crate) fn count(&self, file: &File, scenario: &Scenario, faults: &Exposure, counts: &mut Activity) {
        self.count_contact(file, counts);
        if has_fault_struck(faults) {
            for test in file.tests.iter().filter(|test| test.phase == Phase::Faults) {
                let has_met = !self.tests_before_faults.contains(test.name.as_str());
                let name = format!("the test {}", test.name);
                Basis::Overlap.count(counts, &name, has_met);
                Basis::Strain.count(counts, &name, self.tests_strained.contains(test.name.as_str()));
            }
        }
        for name in self.tests_excused.union(&self.tests_with_verdict) {
            Basis::Verdict.count(
                counts,
                &format!("the test {name}"),
                self.tests_with_verdict.contains(name),
            );
        }
        for process in file.processes.iter().filter(|it| it.drains) {
            if let Some(has_met_request) = self.drains.get(process.name.as_str()) {
                Basis::Drain.count(counts, &process.name, *has_met_request);
            }
        }
        self.count_patterns(file, scenario, counts);
        if faults.is_zero() && Counter::Injected.list(counts).all(|(_, count)| count == 0) {
            count_service(counts);
        }
    }

    fn count_contact(&self, file: &File, counts: &mut Activity) {
        let is_in_contact = |name: &str| self.datagrams > 0 || self.tests_in_contact.contains(name);
        // The setup may start work that the servers then check by themselves.
        let mut setup = file.tests.iter().filter(|test| test.phase == Phase::Setup);
        if self.has_server_asserted && setup.any(|test| is_in_contact(&test.name)) {
            Basis::Contact.count(counts, "the setup", true);
        }
        if file.client.is_some() {
            Basis::Contact.count(counts, "the [client]", self.datagrams > 0 || self.is_client_in_contact);
        }
        for test in file.tests.iter().filter(|test| test.phase != Phase::Setup) {
            let name = format!("the test {}", test.name);
            Basis::Contact.count(counts, &name, is_in_contact(&test.name));
            if test.phase == Phase::Faults {
                Basis::Load.count(counts, &name, is_in_contact(&test.name));
            }
        }
    }

    fn count_patterns(&self, file: &File, scenario: &Scenario, counts: &mut Activity) {
        for process in &file.processes {
            for (key, pattern) in [("leader", &process.leader), ("follower", &process.follower)] {
                if pattern.is_some() {
                    let name = format!("the pattern `{key}` of {}", process.name);
                    Basis::Role.count(counts, &name, self.roles.contains(&(process.name.as_str(), key)));
                }
            }
        }
        for situation in file.list_situations() {
            // `functions` counts those that are no line.
            let mut lines = file.processes.iter().flat_map(|process| &process.situations.lines);
            let has_pattern = lines.any(|(own, _)| own.name == situation.name);
            if has_pattern && !scenario.expect.never.iter().any(|name| name == situation.name) {
                let name = format!("the pattern of the situation `{}`", situation.name);
                Basis::Situation.count(counts, &name, self.situations.contains(situation.name));
            }
        }
    }
}

/// Counts for each kind of operation in a run without faults whether most of them have had a result.
fn count_service(counts: &mut Activity) {
    let tried: Vec<(String, u64)> = Counter::Tried
        .list(counts)
        .map(|(kind, n)| (kind.to_owned(), n))
        .collect();
    for (kind, tried) in tried.into_iter().filter(|(_, tried)| *tried >= OPERATIONS_MIN) {
        let results = Counter::Succeeded.get(counts, &kind) + Counter::Mismatched.get(counts, &kind);
        Basis::Service.count(counts, &format!("the operation `{kind}`"), 2 * results >= tried);
    }
}
