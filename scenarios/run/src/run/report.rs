//! The result of a run, and the header and footer of its trace.

use super::activity::{Activity, Counter};
use super::outage::Outage;
use super::{DigestMark, Run};
use crate::recovery::Reached;
use crate::run_plan::RunPlan;
use crate::situations::{Sighting, Situation, Situations};
use crate::system::Runnable;
use crate::system::own_workload::{Figures, MeasuredRun, OwnWorkload};
use crate::timetable::Timetable;
use crate::verdict::Failure;
use checker::history::History;
use simulator::internal::volume::FileRule;
use simulator::trace::format::{TraceFooter, TraceHeader};
use simulator::{Digest, Exposure, Time, TraceEvent};
use squall_scenario::mixing;
use squall_scenario::parameters::Parameters;
use squall_scenario::scenario::Scenario;
use std::collections::BTreeMap;

/// The result of a run.
#[derive(Clone, Debug)]
pub struct RunReport {
    /// The seed that was run.
    pub seed: u64,
    /// The scenario parameters drawn from the seed.
    pub draw: Parameters,
    /// The scenario as resolved for this seed, if it has a `[swarm]` section.
    pub resolved: Option<Box<Scenario>>,
    /// Why the run did not pass; `None` if it did.
    pub failure: Option<Failure>,
    /// The run plan, if requested. It holds the inputs from which the rest of the run follows.
    pub run_plan: Option<Box<RunPlan>>,
    /// Digest samples, at the requested interval.
    pub marks: Vec<DigestMark>,
    /// The digest of all events.
    pub digest: Digest,
    /// How often each fault fired.
    pub exposure: Exposure,
    /// What else the run has exercised, such as each kind of operation.
    pub activity: Activity,
    /// The longest time without a successful write, or `None` if no client has tried to write.
    pub outage: Option<Outage>,
    /// Whether each `[[fault]]` had an effect. Empty if the faults did not come from the scenario.
    pub effective: Vec<bool>,
    /// How often each situation was reached.
    pub situations: Situations,
    /// The landmarks that the run passed, in order; empty unless [`RunOptions::sightings`](super::RunOptions) is set.
    pub sightings: Vec<Sighting>,
    /// The time from the end of the faults to each [`Milestone`](crate::recovery::Milestone), in thousandths of the
    /// maximum election timeout, rounded up. `None` if the run did not reach it.
    pub recovered: [Option<u64>; 4],
    /// Events handled.
    pub events: u64,
    /// True time at the end.
    pub end: Time,
    /// The number of operations that clients started, including those with an unknown outcome.
    pub operations: usize,
    /// The number of operations with an unknown outcome.
    pub unknown_outcomes: usize,
    /// The highest log index that was committed.
    pub committed: u64,
    /// The history of client operations.
    pub history: History,
    /// The in-memory trace, if requested.
    pub trace: Vec<TraceEvent>,
    /// The number of trace events, whether kept in memory or sent to a sink.
    pub trace_events: u64,
    /// How many events did not fit into the trace.
    pub trace_left_out: u64,
    /// If a real timer has found a spin loop, the value of `system.loops` with which the run needs no timer.
    pub spin_loops: Option<String>,
    /// When the operations, crashes and elections happened; empty unless the run has failed and has a `run_plan`.
    pub timetable: Timetable,
    /// The rules of the file system that have had an effect; empty unless the run has failed.
    pub file_rules: Vec<FileRule>,
}

impl<S: Runnable> Run<'_, S> {
    /// Returns whether each of the scenario's faults had an effect.
    fn take_effective_faults(&mut self) -> Vec<bool> {
        let Some(mut effects) = self.fault_effects.take() else {
            return Vec::new();
        };
        // Triggered faults were recorded as they fired. The planned ones were fired by the world, so ask it.
        for (index, origin) in self.origins.iter().enumerate() {
            if let Some(origin) = origin.filter(|_| self.world.has_fired(index)) {
                effects.struck(origin);
            }
        }
        effects.of_faults(self.scenario.faults.len(), &self.world)
    }

    /// Turns a run that has its verdict into its report. The callers fill in `resolved` and `run_plan`.
    pub(super) fn into_report(mut self, failure: Option<Failure>, history: History) -> RunReport {
        let effective = self.take_effective_faults();
        let outage = self.find_longest_outage();
        let mut activity = self.count_activity();
        for name in mixing::list_effects(self.scenario, &effective) {
            Counter::Injected.add(&mut activity, name, 1);
        }
        let mut situations = *self.watcher.situations();
        situations.reached(Situation::OutcomeUnknown, history.unknown_outcomes() as u64);
        RunReport {
            timetable: Timetable::default(),
            file_rules: failure.as_ref().map_or_else(Vec::new, |_| self.list_file_rules()),
            seed: self.seed,
            draw: self.draw,
            resolved: None,
            failure,
            run_plan: None,
            marks: self.marks,
            digest: self.world.digest(),
            exposure: self.world.exposure().clone(),
            activity,
            outage,
            effective,
            situations,
            sightings: self.watcher.take_sightings(),
            recovered: self
                .phase
                .recovery()
                .map_or_else(Reached::default, |recovery| recovery.progress.reached())
                .in_timeouts(self.scenario),
            events: self.world.steps(),
            end: self.world.now(),
            operations: history.len(),
            unknown_outcomes: history.unknown_outcomes(),
            committed: self.properties.committed(),
            history,
            trace: self.world.take_trace(),
            trace_events: self.world.trace_events(),
            trace_left_out: self.world.trace_left_out(),
            spin_loops: None,
        }
    }
}

impl RunReport {
    /// Creates the report of a run that failed before its first event.
    pub fn without_events(seed: u64, draw: Parameters, failure: Failure) -> Self {
        Self {
            seed,
            draw,
            resolved: None,
            failure: Some(failure),
            run_plan: None,
            marks: Vec::new(),
            digest: Digest([0; 16]),
            exposure: Exposure::default(),
            activity: Activity::default(),
            outage: None,
            effective: Vec::new(),
            situations: Situations::default(),
            sightings: Vec::new(),
            recovered: [None; 4],
            events: 0,
            end: Time(0),
            operations: 0,
            unknown_outcomes: 0,
            committed: 0,
            history: History::new(),
            trace: Vec::new(),
            trace_events: 0,
            trace_left_out: 0,
            timetable: Timetable::default(),
            file_rules: Vec::new(),
            spin_loops: None,
        }
    }

    /// Returns what the run has cost by the measures of its `workload`, or `None` if no operation has completed.
    #[doc(hidden)]
    pub fn measure(&self, workload: &dyn OwnWorkload) -> Option<Figures> {
        workload.measure(&MeasuredRun {
            nodes: self.draw.all_nodes(),
            history: &self.history,
            situations: &self.situations,
            activity: &self.activity,
        })
    }

    /// The header of the run's trace.
    pub fn trace_header(&self, scenario: &str) -> TraceHeader {
        TraceHeader::new(
            squall_base::TOOL,
            scenario,
            self.seed,
            self.draw.nodes,
            self.draw.clients,
        )
    }

    /// The footer of the run's trace.
    #[inline]
    pub fn trace_footer(&self) -> TraceFooter {
        let mut counts = BTreeMap::new();
        counts.extend(
            self.exposure
                .iter()
                .map(|(class, count)| (class.name().to_owned(), count)),
        );
        counts.extend(
            self.situations
                .iter()
                .map(|(situation, count)| (situation.name().to_owned(), count)),
        );
        counts.insert("trace-left-out".to_owned(), self.trace_left_out);
        TraceFooter {
            verdict: self
                .failure
                .as_ref()
                .map_or("pass".to_owned(), |failure| failure.signature.clone()),
            digest: self.digest.to_string(),
            events: self.trace_events,
            end: self.end.0,
            counts,
        }
    }
}
