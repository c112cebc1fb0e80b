//! Records the history of the workload, and turns what the checker finds in it into failures such as
//! `effect/shipped/missing`.

use super::Effect;
use crate::workload::effect::PROPERTY;
use crate::workload::history::{Exchange, to_owned};
use crate::workload::judge::{Finding, combine, read_finding};
use crate::workload::{Settings, Workload, list_items};
use checker::findings::Verdict;
use checker::history::{Clock, History, Op, Output, Value as Atom};
use checker::internal::effects::{self, Key, MISSING};
use checker::internal::sort;
use simulator::Time;
use squall_base::names::intern;
use squall_run::system::own_workload::OperationRecord;
use squall_run::verdict::{Failure, FailureKind};

/// Returns whether a failure says that an effect has not happened, as it need not if a server was down.
pub fn is_missing(failure: &Failure) -> bool {
    failure.property == PROPERTY && failure.rule().rsplit('/').next() == Some(MISSING)
}

/// Returns a history with one operation for each record. The effects of the requests that began until `lost_until`
/// may be missing in it.
pub(in crate::workload) fn record(
    settings: &Settings,
    records: &[&OperationRecord],
    lost_until: Option<Time>,
) -> History {
    let mut history = History::new();
    history.set_clock(Clock::Nanoseconds);
    for record in records {
        let Exchange { request, response } = Exchange::read(record);
        let effect = settings.effects.iter().find(|it| request["effect"] == it.name);
        let key = effect.map(|effect| write_key(effect, lost_until));
        let identifier = to_owned(&request["id"]);
        let op = match &key {
            Some(key) => Op::read(key.as_str()),
            None => Op::add(Atom::Null, identifier.as_value()),
        };
        let id = history.invoke(record.client(), record.call.0, op);
        if response["final"] == true {
            history.mark_last_as_final();
        }
        let Some((time, _)) = record.returned else { continue };
        let seen = to_owned(&response["value"]);
        let output = match effect {
            Some(_) => Output::Value(seen.as_value()),
            None => Output::Done(!record.is_refused()),
        };
        history.complete(id, time.0, output);
    }
    history
}

fn write_key(effect: &Effect, lost_until: Option<Time>) -> String {
    let key = Key {
        name: &effect.name,
        rule: effect.rule,
        lost_until: lost_until.map(|time| time.0),
    };
    key.to_string()
}

/// Checks each effect.
pub(in crate::workload) fn judge(
    workload: &Workload,
    records: &[&OperationRecord],
    history: &History,
) -> Option<Failure> {
    let mut findings = Vec::new();
    for effect in workload.settings.effects {
        let report =
            effects::check(history, Some(&effect.name)).expect("the history has only requests and observations");
        if let Verdict::Unknown { reason, .. } = &report.verdict {
            findings.push(describe_unobserved(workload, effect, reason));
        }
        for found in report.findings {
            let hint = choose_hint(effect, found.name, records);
            let mut finding = read_finding(found);
            finding.details += &hint;
            finding.rule = intern(&format!("{}/{}", effect.name, finding.rule));
            findings.push(finding);
        }
    }
    // No restart and no outage excuses an excess, so that comes first.
    sort::by_any_key(&mut findings, |finding| {
        finding.rule.rsplit('/').next() == Some(MISSING)
    });
    combine(workload, records, findings)
}

fn describe_unobserved(workload: &Workload, effect: &Effect, reason: &str) -> Finding {
    let name = effect.name.as_str();
    let details = match workload.ledger.lock().errors.get(name) {
        Some(error) => format!("The last error of its observer: {error}\n"),
        None => "Its observer must answer within `workload.timeout`.\n".to_owned(),
    };
    let message = format!("{reason}, so it is not known whether `{name}` has happened as it must");
    Finding {
        kind: FailureKind::Inconclusive,
        details,
        ..Finding::new(intern(&format!("{name}/unobserved")), message, Vec::new())
    }
}

/// Returns the line that names what else would cause a finding, apart from a bug.
fn choose_hint(effect: &Effect, finding: &str, records: &[&OperationRecord]) -> String {
    let Effect { name, within, .. } = effect;
    let mut exchanges = records.iter().map(|record| Exchange::read(record));
    let has_any = exchanges.any(|it| it.request["effect"] == *name && !list_items(&it.response["value"]).is_empty());
    match finding {
        MISSING if !has_any => {
            format!("`{name}` has not happened for any identifier. Does its observer look in the right place?\n")
        }
        MISSING => {
            format!("It had {within} after the faults and the last request. If it needs longer, raise its `within`.\n")
        }
        "unexpected" => {
            "An observer must list only this run's identifiers, and a refusal must be certain.\n".to_owned()
        }
        _ => String::new(),
    }
}
