//! What a scenario can demand of a run whose history is correct: availability, and figures below their thresholds.
//!
//! The figures are messages per operation, latency, and *stable latency*: the time until all reads of a set have a new
//! element. The ledger is the nodes' record of what they did with each request.

use super::ledger::Ledger;
use crate::settings::{Settings, Thresholds};
use crate::text::format_share;
use squall_base::counts::grouped;
use squall_base::names::THRESHOLD;
use squall_base::text::span;
use squall_engine::internal::account::NOT_EXERCISED;
use squall_hosting::workload::figures::{Costs, Sample};
use squall_hosting::workload::to_body;
use squall_run::run::activity::Counter;
use squall_run::system::own_workload::{FinishedRun, OperationRecord};
use squall_run::verdict::{Failure, FailureKind, LINE_PROTOCOL};

/// All requests, in parts per million.
const TOTAL: u64 = 1_000_000;

/// Returns the first demand that a run has missed: replies that Maelstrom accepts, availability, a result for each kind
/// of request, and the thresholds.
pub(crate) fn grade(settings: &Settings, ledger: &Ledger, run: &FinishedRun<'_>) -> Option<Failure> {
    if settings.is_strict
        && let Some(message) = ledger.find_always_rejected()
    {
        return Some(Failure::new(FailureKind::Safety, LINE_PROTOCOL, "rejected", message));
    }
    let unavailable = settings
        .availability
        .and_then(|demanded| check_availability(demanded, ledger, run.records));
    unavailable
        .or_else(|| check_kinds(settings, run))
        .or_else(|| check_thresholds(settings, ledger, run))
}

/// As in Maelstrom, a test is no pass if a kind of request has never had a result.
fn check_kinds(settings: &Settings, run: &FinishedRun<'_>) -> Option<Failure> {
    // Strict scenarios stand for Maelstrom's long tests. Other runs are too short to demand this of each, so it is
    // checked over all their seeds together.
    if !settings.is_strict {
        return None;
    }
    // A compare-and-set that found another value is `Mismatched`, which is a result too.
    let (kind, tried) = Counter::Tried.list(run.activity).find(|(kind, _)| {
        Counter::Succeeded.get(run.activity, kind) + Counter::Mismatched.get(run.activity, kind) == 0
    })?;
    let message = format!(
        "no `{kind}` succeeded: all {} were refused, failed or timed out. `run --trace FILE` records the answers",
        grouped(tried)
    );
    Some(Failure::new(FailureKind::Inconclusive, NOT_EXERCISED, kind, message))
}

/// Fails if fewer than `demanded` in a million requests succeeded, of those for which the program was responsible.
fn check_availability(demanded: u64, ledger: &Ledger, records: &[OperationRecord]) -> Option<Failure> {
    let mut succeeded = 0;
    let mut failed = Vec::new();
    for record in records {
        let has_result = record.returned.is_some() && !record.is_refused();
        match ledger.find_blame(record.command, has_result) {
            Some(blame) => failed.push((record, blame)),
            // With no blame and no result, a fault cut the client off or stopped its node. That counts neither way.
            None => succeeded += u64::from(has_result),
        }
    }
    let all = succeeded + failed.len() as u64;
    let (first, blame) = failed.first()?;
    if succeeded * TOTAL >= demanded * all {
        return None;
    }
    // Rounded down to a hundredth of a percent.
    let achieved = succeeded * TOTAL / all / 100 * 100;
    let (client, _) = first.command;
    let request = to_body(&first.operation).unwrap_or_default();
    let message = format!(
        "{} of {} requests succeeded ({}), but `system.availability` demands {}. The first to fail was a `{}` of \
         c{}: {blame}",
        grouped(succeeded),
        grouped(all),
        format_share(achieved),
        format_share(demanded),
        request["type"].as_str().unwrap_or_default(),
        client,
    );
    // A missed threshold is a statistic of the whole run. But one request is enough to break total availability, so
    // that failure has a name of its own, under which the run can be minimized.
    let failure = match demanded {
        TOTAL => Failure::new(FailureKind::Liveness, "availability", "total", message),
        _ => Failure::new(FailureKind::Liveness, THRESHOLD, "availability", message),
    };
    Some(point_at(first, failure))
}

/// Makes a failure cite this operation, and dates it to the operation's end.
fn point_at(record: &OperationRecord, failure: Failure) -> Failure {
    Failure {
        event: record.end,
        time: record.returned.as_ref().map(|(time, _)| time.0),
        operations: vec![record.event],
        ..failure
    }
}

/// A figure that is not below its threshold.
struct Miss {
    setting: &'static str,
    sentence: String,
    sample: Option<Sample>,
}

/// One of a run's latencies, with the bound that the scenario sets on it, if any.
struct Latency {
    setting: &'static str,
    /// What messages call it.
    figure: &'static str,
    bound: Option<u64>,
    /// `None` if no operation of the run shows it.
    sample: Option<Sample>,
}

fn list_latencies(bounds: &Thresholds, costs: &Costs) -> [Latency; 4] {
    [
        Latency {
            setting: "stable_median",
            figure: "median stable latency",
            bound: bounds.stable_median,
            sample: costs.stable.map(|it| it.median),
        },
        Latency {
            setting: "stable_max",
            figure: "longest stable latency",
            bound: bounds.stable_max,
            sample: costs.stable.map(|it| it.max),
        },
        Latency {
            setting: "latency_median",
            figure: "median latency",
            bound: bounds.latency_median,
            sample: costs.latency.map(|it| it.median),
        },
        Latency {
            setting: "latency_max",
            figure: "longest latency",
            bound: bounds.latency_max,
            sample: costs.latency.map(|it| it.max),
        },
    ]
}

/// Fails a run whose figures, such as its median latency, are not all below the scenario's thresholds. If a figure with
/// a threshold could not be measured, the run is inconclusive.
fn check_thresholds(settings: &Settings, ledger: &Ledger, run: &FinishedRun<'_>) -> Option<Failure> {
    let bounds = settings.thresholds;
    if bounds == Thresholds::default() {
        return None;
    }
    let costs = Costs::measure(&settings.workload, run.history, run.situations, run.activity);
    let mut misses = Vec::new();
    if let Some(bound) = bounds
        .messages_per_op
        .filter(|bound| costs.messages >= bound * costs.operations)
    {
        let sentence = format!(
            "the nodes needed {}, but must stay below {bound}",
            costs.describe_messages()
        );
        misses.push(Miss {
            setting: "messages_per_op",
            sentence,
            sample: None,
        });
    }
    for Latency {
        setting,
        figure,
        bound,
        sample,
    } in list_latencies(&bounds, &costs)
    {
        let Some(bound) = bound else { continue };
        let Some(Sample { time, .. }) = sample else {
            let message = format!("no operation of this run shows the {figure}: raise `time.chaos`");
            return Some(Failure::new(
                FailureKind::Inconclusive,
                NOT_EXERCISED,
                THRESHOLD,
                message,
            ));
        };
        if time >= bound {
            let sentence = format!(
                "the {figure} is {}, but must be below {}",
                span(time.into()),
                span(bound.into())
            );
            misses.push(Miss {
                setting,
                sentence,
                sample,
            });
        }
    }
    if misses.is_empty() {
        return doubt_stable_latency(settings);
    }
    Some(describe_misses(&misses, &costs, ledger, run))
}

/// Returns one failure that lists all `misses`, and is named after the first.
fn describe_misses(misses: &[Miss], costs: &Costs, ledger: &Ledger, run: &FinishedRun<'_>) -> Failure {
    let first = &misses[0];
    let sentences: Vec<String> = misses
        .iter()
        .map(|miss| format!("{} (`system.{}`)", miss.sentence, miss.setting))
        .collect();
    let failure = Failure {
        details: format!(
            "The history is correct. All figures: {}.\n{}",
            costs.list_phrases().join("; "),
            ledger.describe_messages()
        ),
        ..Failure::new(
            FailureKind::Liveness,
            THRESHOLD,
            &first.setting.replace('_', "-"),
            sentences.join("; "),
        )
    };
    // A latency belongs to one operation, which is found by the time of its call.
    let example = first
        .sample
        .and_then(|sample| run.records.iter().find(|record| record.call.0 == sample.call));
    match example {
        Some(record) => point_at(record, failure),
        None => failure,
    }
}

/// Makes a run inconclusive if it may have met a bound on stable latency only for lack of reads: because it was too
/// short, or because no client read from some node.
fn doubt_stable_latency(settings: &Settings) -> Option<Failure> {
    let Thresholds {
        stable_median,
        stable_max,
        ..
    } = settings.thresholds;
    // The clients must work for twice the bound on the maximum. The median needs twice that again, since half of the
    // elements are only added in the second half of the run. Without either bound, there is nothing to doubt.
    let needed = stable_median
        .map(|bound| 4 * bound)
        .max(stable_max.map(|bound| 2 * bound))?;
    let remedy = if settings.workload.faults_end.0 < needed {
        format!(
            "the run is too short: raise --time-limit to {} or more",
            needed.div_ceil(1_000_000_000)
        )
    } else if !settings.workload.has_client_per_node {
        "some nodes have no client: add --concurrency 1n".to_owned()
    } else {
        return None;
    };
    let message = format!("no check has failed, but the stable latency cannot be judged, because {remedy}");
    Some(Failure::new(
        FailureKind::Inconclusive,
        NOT_EXERCISED,
        THRESHOLD,
        message,
    ))
}
