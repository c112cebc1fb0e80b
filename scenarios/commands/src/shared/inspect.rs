//! What `replay --exec` and `debug` share: the moment, and the run as something that can be made again and again.

use crate::error::CliError;
use crate::parse::parse_time;
use crate::shared::repeat::Recorded;
use crate::terminal::options::Global;
use crate::terminal::{output, watchdog};
use simulator::Time;
use squall_base::plain;
use squall_base::seed::format_seed;
use squall_engine::internal::capsule::is_same_digest;
use squall_run::run::inspection::{Inspect, Moment, Replay, Visit};
use squall_run::run::sandbox::Sandbox;
use squall_run::run::{RunOptions, RunReport, RunRequest, find_sandbox};
use std::sync::Arc;

/// Parses the number of an event, or a time with its unit.
pub(crate) fn parse_moment(text: &str) -> Result<Moment, String> {
    const SYNTAX: &str = "write the number of an event, as in 57, or a time with its unit, as in 2.5s or 300ms";
    if let Ok(event) = text.strip_prefix('#').unwrap_or(text).parse() {
        return if event > 0 {
            Ok(Moment::Event(event))
        } else {
            Err("the first event is 1".to_owned())
        };
    }
    let nanoseconds = parse_time(text).ok().and_then(|time| time.as_nanos().try_into().ok());
    nanoseconds
        .map(|it| Moment::Time(Time(it)))
        .ok_or_else(|| SYNTAX.to_owned())
}

/// Returns what can look into a run, and where. `remedy` is for a system that has no such thing.
pub(crate) fn open(
    recorded: Recorded,
    moment: Option<Moment>,
    node: Option<String>,
    global: &Global,
    remedy: &str,
) -> Result<(&'static dyn Inspect, Visit), CliError> {
    let scenario = match &recorded {
        Recorded::Capsule { capsule, .. } => &capsule.scenario,
        Recorded::Seed { subject, .. } => &subject.scenario,
    };
    let inspector = find_sandbox(scenario).and_then(Sandbox::find_inspector);
    let inspector = inspector.ok_or_else(|| CliError::Usage(remedy.to_owned()))?;
    // An event now lasts as long as a person looks at it. A kernel still ends a thread that computes for ever.
    watchdog::overlook_stuck_runs();
    let is_quiet = global.quiet;
    let notify = move |text: &str| {
        if !is_quiet {
            output::print_aside(text);
        }
    };
    let visit = Visit {
        replay: Arc::new(recorded),
        moment: moment.unwrap_or(Moment::Failure),
        node,
        notify: Arc::new(notify),
    };
    Ok((inspector, visit))
}

impl Replay for Recorded {
    fn run(&self) -> RunReport {
        match self {
            Self::Capsule { capsule, .. } => capsule.run_recorded(RunOptions::default(), None),
            Self::Seed { subject, seed, .. } => {
                RunRequest::new(&subject.scenario, *seed, RunOptions::default()).execute_guarded()
            }
        }
    }

    fn summarize(&self, report: &RunReport) -> String {
        let digest = report.digest.to_string();
        let (name, recorded) = match self {
            Self::Capsule { capsule, .. } => ("the capsule".to_owned(), Some(&capsule.outcome.digest)),
            Self::Seed { seed, trace, .. } => (
                format!("seed {}", format_seed(*seed)),
                trace.as_ref().map(|ends| &ends.1.digest),
            ),
        };
        let end = match &report.failure {
            Some(failure) => format!("fails as {}", plain::line(&failure.signature)),
            None => "passes".to_owned(),
        };
        let comparison = match recorded {
            Some(recorded) if is_same_digest(&digest, recorded) => ": every event is the same",
            Some(_) => ": stale, as this run's events differ",
            None => "",
        };
        format!("{name} {end}, with digest {digest}{comparison}")
    }
}
