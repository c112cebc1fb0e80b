//! Functions that are situations: for how long a run watches them. `unknown` words a function that no program has.
//!
//! An entry that is reported ends its node's event, so that a fault can strike before the thread goes on. That is too
//! dear for a function with a million calls, so its breakpoint is removed once no fault can fire for it any more.

mod unknown;

use crate::file::{File, Function};
use simulator::{Ratio, Stream, Time, Topic};
use squall_base::plain;
use squall_engine::internal::account::NOT_EXERCISED;
use squall_linux::JobId;
use squall_run::run::activity::{Activity, Basis};
use squall_run::verdict::{Failure, FailureKind};
use squall_scenario::scenario::{Fault, Fires, Scenario, When};
use std::collections::{BTreeMap, BTreeSet};

/// So many entries of each situation are reported in any run, which is enough for most faults and those of a search.
const REPORTS_MIN: u64 = 300;

/// What one run knows of the functions of its system file.
#[derive(Clone, Default)]
pub(crate) struct Watches {
    /// By the names of the situations. It is filled in the first event after the boot.
    watches: BTreeMap<&'static str, Watch>,
    /// The keys of the functions that have been entered.
    entered: BTreeSet<&'static str>,
    /// The programs and libraries that each process has loaded, on any node.
    code_files: BTreeMap<JobId, BTreeSet<String>>,
    /// Whether a `hold-thread` has found no thread. In a capsule, only that shows that a fault has waited.
    has_missed_hold: bool,
}

#[derive(Clone, Copy)]
struct Watch {
    reports: u64,
    /// How many entries the faults may need beyond [`REPORTS_MIN`].
    further_reports: u64,
    /// Whether a fault that is expected to fire waits for it.
    is_scripted: bool,
}

impl Watches {
    /// Works out what the scenario's faults need, unless that has been done.
    pub(crate) fn plan(&mut self, file: &File, scenario: &Scenario, stream: &mut Stream) {
        if !self.watches.is_empty() {
            return;
        }
        for (_, function) in file.list_functions() {
            let name = function.situation.name;
            let further_reports = count_needed_reports(name, scenario).saturating_sub(REPORTS_MIN);
            let is_scripted = |fault: &Fault| fault.fires != Fires::Off && waits_for(fault, name);
            let is_scripted = scenario.faults.iter().any(is_scripted);
            // A capsule's scenario has no faults, and its replay must still end the same events.
            let watch = stream.on(Topic::Process, |stream| Watch {
                reports: 0,
                further_reports: stream.pin(further_reports),
                is_scripted: stream.pin(is_scripted.into()) != 0,
            });
            self.watches.insert(name, watch);
        }
    }

    /// Notes an entry of a function. Returns whether it is to be reported as its situation.
    pub(crate) fn note_entry(&mut self, function: &'static Function, now: Time, scenario: &Scenario) -> bool {
        self.entered.insert(&function.key);
        let watch = self.watches.get_mut(function.situation.name);
        let watch = watch.expect("the watches are planned before a node runs");
        let further = if now.0 < scenario.time.chaos_ns {
            watch.further_reports
        } else {
            0
        };
        let is_reported = watch.reports < REPORTS_MIN.saturating_add(further);
        watch.reports += u64::from(is_reported);
        is_reported
    }

    pub(crate) fn note_missed_hold(&mut self) {
        self.has_missed_hold = true;
    }

    pub(crate) fn note_code_files(&mut self, job: JobId, paths: Vec<String>) {
        self.code_files.entry(job).or_default().extend(paths);
    }

    /// Says what is wrong if the process at `place` has no such function. That shows only at the end of a run, since a
    /// library may be loaded at any time.
    fn find_mistake(&self, file: &File, place: usize, function: &Function) -> Option<String> {
        if self.entered.contains(function.key.as_str()) {
            return None;
        }
        // A process that has never run says nothing.
        let paths = self
            .code_files
            .get(&(place as JobId))
            .filter(|paths| !paths.is_empty())?;
        let words = unknown::describe(&function.name, &file.processes[place].name, paths)?;
        Some(format!("{}: {words}", file.name_place(&function.key)))
    }

    /// Returns why the run is no pass, if a fault has waited for a situation that could never be reached.
    pub(crate) fn find_doubt(&self, file: &File) -> Option<Failure> {
        for (situation, _) in self
            .watches
            .iter()
            .filter(|(_, it)| it.is_scripted || self.has_missed_hold)
        {
            let own = file.list_functions().filter(|(_, it)| it.situation.name == *situation);
            let mistakes: Vec<String> = own
                .filter_map(|(place, it)| self.find_mistake(file, place, it))
                .collect();
            // Another process may have the same situation, and reach it.
            let all = file.processes.iter().flat_map(|process| process.situations.iter());
            if mistakes.len() == all.filter(|it| it.name == *situation).count() {
                let message = format!("a fault waits in vain for `{situation}`. {}", mistakes[0]);
                let mut failure = Failure::new(FailureKind::Inconclusive, NOT_EXERCISED, "unknown-function", message);
                failure.details = "If only some runs load its library, give that fault `fires = \"off\"`.".to_owned();
                return Some(failure);
            }
        }
        None
    }

    /// Counts whether each function exists, and whether it has been called.
    pub(crate) fn count(&self, file: &File, scenario: &Scenario, counts: &mut Activity) {
        for (place, function) in file.list_functions() {
            if let Some(mistake) = self.find_mistake(file, place, function) {
                Basis::Function.count(counts, &mistake, false);
                continue;
            }
            let is_entered = self.entered.contains(function.key.as_str());
            if !is_entered && self.code_files.get(&(place as JobId)).is_none_or(BTreeSet::is_empty) {
                continue;
            }
            Basis::Function.count(counts, &file.name_place(&function.key), true);
            let situation = function.situation.name;
            if !scenario.expect.never.iter().any(|name| name == situation) {
                let name = plain::line(&function.name);
                let subject = format!("the function `{name}` of the situation `{situation}`");
                Basis::Call.count(counts, &subject, is_entered);
            }
        }
    }
}

fn waits_for(fault: &Fault, situation: &str) -> bool {
    fault.until == Some(situation) || matches!(fault.when, When::Reached(trigger) if trigger.situation == situation)
}

/// Returns after how many reports of a situation no fault of the scenario can fire or end for it any more.
fn count_needed_reports(situation: &str, scenario: &Scenario) -> u64 {
    let mut needed = 0;
    for fault in &scenario.faults {
        let own = match fault.when {
            _ if !waits_for(fault, situation) => 0,
            // Any entry may be the one that ends the fault, or at which it has its turn.
            _ if fault.until == Some(situation) || fault.is_exclusive => u64::MAX,
            When::Reached(trigger) if trigger.probability_ppm == Ratio::ONE.ppm() => trigger.limit.into(),
            // With so many chances, a fault stays below its limit in fewer than one of a billion runs.
            When::Reached(trigger) => {
                let expected_firings = 2 * u64::from(trigger.limit) + 30;
                expected_firings * u64::from(Ratio::ONE.ppm()) / u64::from(trigger.probability_ppm.max(1))
            }
            When::At { .. } | When::Every(_) => 0,
        };
        needed = needed.max(own);
    }
    needed
}
