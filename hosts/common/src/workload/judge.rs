//! The rule of each workload. A failure's signature is the workload's name and the kind of anomaly.

use super::history::Exchange;
use super::{Service, Workload, current, levels, list_items};
use checker::eventual;
use checker::findings::{self, Report, Verdict};
use checker::history::{History, Op, OperationId};
use checker::internal::duplicates::find_duplicates;
use checker::internal::kafka;
use checker::internal::sort;
use checker::transactions::{Anomaly, IsolationVerdict, Level, check_isolation};
use serde_json::Value;
use simulator::trace::format_value;
use squall_base::plain;
use squall_run::system::own_workload::OperationRecord;
use squall_run::verdict::{Failure, FailureKind};
use std::collections::{BTreeMap, BTreeSet};

/// The most steps of a search for an order of transactions.
const STEPS_MAX: u64 = 2_000_000;

/// The most adds that a counter's history may have for a failure to point at them.
const ADDS_SHOWN: usize = 6;

/// The rule of `system.current_reads`.
pub(super) const STALE_READ: &str = "stale-read";

/// The rule of `system.duplicates`.
pub(super) const DUPLICATED: &str = "duplicated";

/// The findings that blame a read which is then stale too.
const WORSE_THAN_STALE: [&str; 4] = ["lost", "diverged", "wrong-final-read", "impossible-read"];

/// What is wrong with a history, or why it was not decided.
pub(super) struct Finding {
    pub kind: FailureKind,
    pub rule: &'static str,
    pub message: String,
    pub details: String,
    /// The indexes in the history of the operations that show it.
    pub shown_by: Vec<usize>,
}

impl Finding {
    pub(super) fn new(rule: &'static str, message: String, shown_by: Vec<usize>) -> Self {
        Self {
            kind: FailureKind::Safety,
            rule,
            message,
            details: String::new(),
            shown_by,
        }
    }

    fn undecided(why: String) -> Self {
        Self {
            kind: FailureKind::Inconclusive,
            ..Self::new("undecided", why, Vec::new())
        }
    }
}

/// Checks a history by its workload's rule. The failure is the worst finding, and has one of each other kind in it.
pub(super) fn judge(workload: &Workload, records: &[&OperationRecord], history: &History) -> Option<Failure> {
    let service = workload.settings.service;
    let mut findings = match service {
        Service::Echo => Vec::from_iter(find_wrong_echo(&read_exchanges(records))),
        Service::UniqueIds => Vec::from_iter(find_repeated_id(&read_exchanges(records))),
        Service::TxnRegister | Service::TxnList => judge_levels(workload, history),
        Service::Kafka => judge_kafka(records, history),
        Service::Effects => unreachable!("`effects` has a judge of its own"),
        _ if workload.settings.has_current_reads => judge_current(service, records, history),
        _ => judge_eventual(service, records, history),
    };
    if workload.settings.forbids_duplicates {
        findings.extend(
            find_duplicates(history)
                .into_iter()
                .flat_map(|report| read_report(Ok(report))),
        );
    }
    combine(workload, records, findings)
}

/// Returns the failure for the first of `findings`, with one of each other kind in it.
pub(super) fn combine(
    workload: &Workload,
    records: &[&OperationRecord],
    mut findings: Vec<Finding>,
) -> Option<Failure> {
    // A violation outweighs a check that is undecided.
    if findings.iter().any(|finding| finding.kind == FailureKind::Safety) {
        findings.retain(|finding| finding.kind == FailureKind::Safety);
    }
    let mut rules = BTreeSet::new();
    findings.retain(|finding| rules.insert(finding.rule));
    let mut failures = findings.into_iter().map(|it| to_failure(workload, records, it));
    let worst = failures.next()?;
    Some(Failure {
        others: failures.collect(),
        ..worst
    })
}

/// Returns the failure for a finding, and points it at the operations that show it.
fn to_failure(workload: &Workload, records: &[&OperationRecord], mut finding: Finding) -> Failure {
    let mut shown_by: Vec<&OperationRecord> = finding.shown_by.iter().map(|place| records[*place]).collect();
    // A slow program and a wrong one look the same at the last reads, and only the user knows which it is.
    if ["diverged", "wrong-final-read", "unseen"].contains(&finding.rule) && !workload.settings.has_current_reads {
        finding.details += &format!(
            "The nodes had {} ms to converge. If yours need longer, raise `system.converge`.\n",
            squall_base::counts::grouped(workload.settings.wait().0 / 1_000_000)
        );
    }
    // The failure is dated to the last of these operations to return, which is sorted to the front. Those with an
    // unknown outcome go to the back.
    sort::by_any_key(&mut shown_by, |record| {
        std::cmp::Reverse(record.returned.as_ref().and(record.end))
    });
    let last = shown_by
        .first()
        .and_then(|record| Some((record.end?, record.returned.as_ref()?.0)));
    let message = plain::line(&finding.message).into_owned();
    Failure {
        event: last.map(|(event, _)| event),
        time: last.map(|(_, time)| time.0),
        operations: shown_by.iter().map(|record| record.event).collect(),
        details: plain::block(&finding.details).into_owned(),
        ..Failure::new(
            finding.kind,
            workload.settings.service.name_property(),
            finding.rule,
            message,
        )
    }
}

fn read_exchanges(records: &[&OperationRecord]) -> Vec<Exchange> {
    records.iter().map(|record| Exchange::read(record)).collect()
}

/// Checks the logs, and then where each poll began.
fn judge_kafka(records: &[&OperationRecord], history: &History) -> Vec<Finding> {
    let checked = kafka::check(history).map_err(|error| error.to_string());
    let mut findings = read_report(checked);
    findings.extend(list_misplaced_polls(&read_exchanges(records)));
    findings
}

/// Returns the element, as JSON, that the failure `unexpected` of a set is about.
pub(super) fn find_unexpected_element(history: &History) -> Option<String> {
    let report = eventual::check(history, Some("set"), None, Some(&history.import().final_reads)).ok()?;
    let element = report.findings.iter().find_map(|finding| finding.element)?;
    Some(history.value(element).to_string())
}

/// Checks every read of a set or a counter.
fn judge_current(service: Service, records: &[&OperationRecord], history: &History) -> Vec<Finding> {
    let mut findings = judge_eventual(service, records, history);
    if history.import().final_reads.is_empty() {
        // The checker has taken the last read for a final one. What that lacks may have come back later.
        findings.retain(|finding| finding.rule != "lost");
    }
    if !findings.iter().any(|finding| WORSE_THAN_STALE.contains(&finding.rule))
        && let Some(stale) = current::find_stale_read(service, records, history)
    {
        findings.push(Finding {
            details: "`system.current_reads` lets no read lag.\n".to_owned(),
            ..Finding::new(STALE_READ, stale.message, stale.shown_by)
        });
    }
    findings
}

/// Checks that a set or a counter has converged by the final reads.
fn judge_eventual(service: Service, records: &[&OperationRecord], history: &History) -> Vec<Finding> {
    let model = if service.is_set() { "set" } else { "counter" };
    let checked = eventual::check(history, Some(model), None, Some(&history.import().final_reads));
    let mut findings = read_report(checked.map_err(|error| error.to_string()));
    // For a wrong sum, the checker cites only the read. If there are few adds, as in a minimized run, those that ended
    // before the read are cited too.
    let adds: Vec<usize> = history
        .ids()
        .filter(|id| matches!(history.operation(*id).op, Op::Add { .. }))
        .map(OperationId::index)
        .collect();
    for finding in &mut findings {
        if service.is_counter()
            && adds.len() <= ADDS_SHOWN
            && let [read] = finding.shown_by[..]
            && let Some(read_end) = records[read].end
        {
            let earlier = adds
                .iter()
                .filter(|add| records[**add].end.is_some_and(|end| end < read_end));
            finding.shown_by.extend(earlier);
        }
    }
    findings
}

fn show(value: &Value) -> String {
    format_value(value, 80)
}

fn find_wrong_echo(exchanges: &[Exchange]) -> Option<Finding> {
    let is_wrong = |it: &Exchange| !it.response.is_null() && it.response["echo"] != it.request["echo"];
    let place = exchanges.iter().position(is_wrong)?;
    let Exchange { request, response } = &exchanges[place];
    let message = format!("{} was echoed as {}", show(&request["echo"]), show(&response["echo"]));
    Some(Finding::new("differs", message, vec![place]))
}

fn find_repeated_id(exchanges: &[Exchange]) -> Option<Finding> {
    let mut seen = BTreeMap::new();
    let mut answered = exchanges.iter().enumerate().filter(|(_, it)| !it.response.is_null());
    answered.find_map(|(place, Exchange { response, .. })| {
        let first = seen.insert(response["id"].to_string(), place)?;
        let message = format!("the ID {} was handed out twice", show(&response["id"]));
        Some(Finding::new("duplicate", message, vec![first, place]))
    })
}

/// Holds transactions to each level that is demanded.
///
/// The checker lacks some isolation levels. So each comes with the nearest `stronger` and `weaker` one that it has.
fn judge_levels(workload: &Workload, history: &History) -> Vec<Finding> {
    let mut findings = Vec::new();
    for level in levels::parse_list(workload.settings.isolation).expect("the settings have valid levels") {
        for finding in list_anomalies(history, level.stronger, level.name) {
            if level.forbids(finding.rule) {
                findings.push(finding);
                continue;
            }
            // The demanded level may allow this anomaly. It is surely broken only if a weaker one is too.
            findings.extend(list_anomalies(history, level.weaker, level.name));
            findings.push(Finding::undecided(format!(
                "the transactions are {}, but were not found to be {} ({}). Squall cannot decide {}, which lies \
                 between these levels: ask for one of them",
                level.weaker, level.stronger, finding.rule, level.name
            )));
        }
    }
    findings
}

/// Lists the anomalies that `level` forbids, worst first. Messages name `demanded`, the level that the user asked for.
fn list_anomalies(history: &History, level: Level, demanded: &str) -> Vec<Finding> {
    // No key has an initial value, and only steps limit the search: neither memory nor a signal to stop.
    let checked = check_isolation(history, &[], level, STEPS_MAX, u64::MAX, None);
    match checked.map(|found| found.verdict) {
        Ok(IsolationVerdict::Consistent) => Vec::new(),
        Ok(IsolationVerdict::Inconsistent(anomalies)) => {
            anomalies.iter().map(|it| read_anomaly(it, demanded)).collect()
        }
        Ok(IsolationVerdict::Unknown(why)) => vec![Finding::undecided(why)],
        Err(mismatch) => vec![Finding::undecided(mismatch.to_string())],
    }
}

fn read_anomaly(anomaly: &Anomaly, demanded: &str) -> Finding {
    let message = format!(
        "the transactions are not {demanded} (`system.isolation`): {}. {}",
        anomaly.about, anomaly.sentence
    );
    let links = anomaly
        .cycle
        .iter()
        .map(|link| format!("{}\n  comes before the next: {}\n", link.transaction, link.because));
    let shown_by = anomaly.transactions.iter().map(|id| id.index()).collect();
    Finding {
        details: links.collect(),
        ..Finding::new(anomaly.name, message, shown_by)
    }
}

/// Takes the forbidden findings from a check that counts anomalies, worst first.
fn read_report(checked: Result<Report, String>) -> Vec<Finding> {
    let report = match checked {
        Ok(report) => report,
        Err(why) => return vec![Finding::undecided(why)],
    };
    if let Verdict::Unknown { reason, .. } = report.verdict {
        return vec![Finding::undecided(reason)];
    }
    let forbidden = report.findings.into_iter().filter(|finding| finding.is_forbidden);
    forbidden.map(read_finding).collect()
}

pub(super) fn read_finding(finding: findings::Finding) -> Finding {
    let example = finding.examples.into_iter().next().unwrap_or_default();
    let cited = finding.shown_by.into_iter().map(OperationId::index).collect();
    Finding {
        details: format!("Count of {}: {}.\n", finding.meaning, finding.count),
        ..Finding::new(finding.name, example, cited)
    }
}

/// Lists the polls that do not begin at the first message from the offset that they asked for.
fn list_misplaced_polls(exchanges: &[Exchange]) -> Vec<Finding> {
    let mut findings = Vec::new();
    // The key, offset and index of each acknowledged send, sorted so that a range of a key's offsets can be looked up.
    let sends = exchanges
        .iter()
        .enumerate()
        .filter_map(|(place, it)| Some((it.request["key"].as_str()?, it.response["offset"].as_u64()?, place)));
    let sends: BTreeSet<(&str, u64, usize)> = sends.collect();
    let polls = exchanges
        .iter()
        .enumerate()
        .filter(|(_, it)| it.request["type"] == "poll");
    for (place, Exchange { request, response }) in polls {
        for (key, from) in request["offsets"].as_object().into_iter().flatten() {
            let first = list_items(&response["msgs"][key])
                .first()
                .and_then(|pair| pair[0].as_u64());
            // A poll may return nothing for a key.
            let Some((from, first)) = from.as_u64().zip(first) else {
                continue;
            };
            let poll = format!("a poll of key {key} from offset {from} began at offset {first}");
            if first < from {
                findings.push(Finding::new("poll-too-early", poll, vec![place]));
                continue;
            }
            // Offsets may have gaps, so a later start is wrong only if a message is known to lie in between.
            let mut skipped = sends.range((key.as_str(), from, 0)..(key.as_str(), first, 0));
            if let Some((_, offset, send)) = skipped.next() {
                let message = format!("{poll}, and passed over the message at offset {offset}");
                findings.push(Finding::new("poll-skip", message, vec![place, *send]));
            }
        }
    }
    findings
}
