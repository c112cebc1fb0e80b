//! A run's report in a form that a forked process can send. Both ends are the same program, so this is no format.

use serde::{Deserialize, Serialize};
use simulator::{Digest, Exposure, FaultClass, Time, TraceEvent};
use squall_engine::checker::history::{Clock, History, Op, Output, OwnedValue};
use squall_run::panics::{add_backtrace, find_new_backtrace};
use squall_run::run::activity::Activity;
use squall_run::run::outage::Outage;
use squall_run::run::sandbox::Job;
use squall_run::run::{Deviation, DigestMark, RunReport, Timetable};
use squall_run::run_plan::RunPlan;
use squall_run::situations::{ClusterShape, Landmark, Sighting, Situation, Situations};
use squall_run::verdict::Failure;

#[derive(Serialize, Deserialize)]
pub(super) struct SentReport {
    failure: Option<Failure>,
    backtrace: Option<String>,
    run_plan: Option<Box<RunPlan>>,
    marks: Vec<(u64, u16)>,
    digest: [u8; 16],
    exposure: SentExposure,
    activity: Activity,
    outage: Option<Outage>,
    effective: Vec<bool>,
    situations: Vec<(String, u64)>,
    sightings: Vec<(SentLandmark, Time)>,
    recovered: [Option<u64>; 4],
    events: u64,
    end: Time,
    committed: u64,
    history: SentHistory,
    trace: Vec<TraceEvent>,
    trace_events: u64,
    trace_left_out: u64,
    timetable: Timetable,
    file_rules: Vec<simulator::internal::volume::FileRule>,
    deviations: Vec<Deviation>,
}

impl SentReport {
    /// Packs a report, and the faults and commands that did not happen as the scenario has them (`deviations`).
    pub(super) fn new(report: RunReport, deviations: Vec<Deviation>) -> Self {
        let situations = report.situations.iter();
        Self {
            backtrace: report.failure.as_ref().and_then(find_new_backtrace),
            failure: report.failure,
            run_plan: report.run_plan,
            marks: report.marks.iter().map(|mark| (mark.seq, mark.digest)).collect(),
            digest: report.digest.0,
            exposure: SentExposure::new(&report.exposure),
            activity: report.activity,
            outage: report.outage,
            effective: report.effective,
            situations: situations
                .map(|(situation, count)| (situation.name().to_owned(), count))
                .collect(),
            sightings: report
                .sightings
                .iter()
                .map(|seen| (SentLandmark::new(seen.landmark), seen.at))
                .collect(),
            recovered: report.recovered,
            events: report.events,
            end: report.end,
            committed: report.committed,
            history: SentHistory::new(&report.history),
            trace: report.trace,
            trace_events: report.trace_events,
            trace_left_out: report.trace_left_out,
            timetable: report.timetable,
            file_rules: report.file_rules,
            deviations,
        }
    }

    /// Rebuilds the report in the parent. What the parent knows from `job`, or can count, was not sent.
    pub(super) fn into_report(self, job: &Job<'_>) -> (RunReport, Vec<Deviation>) {
        if let (Some(failure), Some(backtrace)) = (&self.failure, self.backtrace) {
            add_backtrace(failure, backtrace);
        }
        // Situations are states of the cluster that a run counts. Each is marked as reachable, even if never seen.
        let mut situations = Situations::default();
        for (name, count) in self.situations {
            let situation = find_situation(&name);
            situations.admit(&[situation]);
            situations.reached(situation, count);
        }
        let sightings = self.sightings.into_iter();
        let history = self.history.into_history();
        let report = RunReport {
            seed: job.seed,
            draw: job.draw,
            resolved: None,
            failure: self.failure,
            run_plan: self.run_plan,
            marks: self
                .marks
                .into_iter()
                .map(|(seq, digest)| DigestMark { seq, digest })
                .collect(),
            digest: Digest(self.digest),
            exposure: self.exposure.into_exposure(),
            activity: self.activity,
            outage: self.outage,
            effective: self.effective,
            situations,
            sightings: sightings
                .map(|(landmark, at)| Sighting {
                    landmark: landmark.into_landmark(),
                    at,
                })
                .collect(),
            recovered: self.recovered,
            events: self.events,
            end: self.end,
            operations: history.len(),
            unknown_outcomes: history.unknown_outcomes(),
            committed: self.committed,
            history,
            trace: self.trace,
            trace_events: self.trace_events,
            trace_left_out: self.trace_left_out,
            timetable: self.timetable,
            file_rules: self.file_rules,
            spin_loops: None,
        };
        (report, self.deviations)
    }
}

fn find_situation(name: &str) -> Situation {
    Situation::from_name(name).expect("a system declares its situations before its first run")
}

#[derive(Serialize, Deserialize)]
enum SentLandmark {
    Situation(String),
    Shape(ClusterShape),
}

impl SentLandmark {
    fn new(landmark: Landmark) -> Self {
        match landmark {
            Landmark::Situation(situation) => Self::Situation(situation.name().to_owned()),
            Landmark::Shape(shape) => Self::Shape(shape),
        }
    }

    fn into_landmark(self) -> Landmark {
        match self {
            Self::Situation(name) => Landmark::Situation(find_situation(&name)),
            Self::Shape(shape) => Landmark::Shape(shape),
        }
    }
}

#[derive(Serialize, Deserialize)]
struct SentExposure {
    /// In the order of [`FaultClass::ALL`].
    counts: Vec<u64>,
    skipped: u64,
    undetected: u64,
    late_requests: u64,
    duplicated_requests: u64,
}

impl SentExposure {
    fn new(exposure: &Exposure) -> Self {
        Self {
            counts: FaultClass::ALL.map(|class| exposure.count(class)).into(),
            skipped: exposure.skipped(),
            undetected: exposure.undetected(),
            late_requests: exposure.late_requests,
            duplicated_requests: exposure.duplicated_requests,
        }
    }

    fn into_exposure(self) -> Exposure {
        let mut exposure = Exposure::of(
            FaultClass::ALL.into_iter().zip(self.counts),
            self.skipped,
            self.undetected,
        );
        exposure.late_requests = self.late_requests;
        exposure.duplicated_requests = self.duplicated_requests;
        exposure
    }
}

/// The operations refer to their values by the place in `values`.
#[derive(Serialize, Deserialize)]
struct SentHistory {
    clock: Clock,
    operations: Vec<SentOperation>,
    values: Vec<OwnedValue>,
}

#[derive(Serialize, Deserialize)]
struct SentOperation {
    client: u32,
    call: u64,
    op: Op<usize>,
    returned: Option<(u64, Output<usize>)>,
}

impl SentHistory {
    /// Copies the operations and their values, for which a history's operations hold only handles (atoms).
    fn new(history: &History) -> Self {
        let mut values = Vec::new();
        let mut operations = Vec::new();
        let mut store = |atom| {
            values.push(OwnedValue::from(history.value(atom)));
            values.len() - 1
        };
        for operation in history.operations() {
            operations.push(SentOperation {
                client: operation.client,
                call: operation.call,
                op: operation.op.map(&mut store),
                returned: operation
                    .returned
                    .zip(operation.output.map(|output| output.map(&mut store))),
            });
        }
        Self {
            clock: history.clock(),
            operations,
            values,
        }
    }

    fn into_history(self) -> History {
        let mut history = History::new();
        history.set_clock(self.clock);
        for operation in self.operations {
            let op = operation.op.map(|place| self.values[place].as_value());
            let id = history.invoke(operation.client, operation.call, op);
            if let Some((time, output)) = operation.returned {
                history.complete(id, time, output.map(|place| self.values[place].as_value()));
            }
        }
        history
    }
}
