//! Names the key at fault if a scripted fault `call` is meant for a call on a file, but has a key for requests.
//!
//! The scenario's reader cannot refuse that: `match = "create"` may just as well be a part of a URL. Only the calls
//! that the runs have made show which one is meant.

use simulator::internal::call::CallEffect;
use squall_base::plain;
use squall_engine::internal::tally::Tally;
use squall_run::call_table::CallRow;
use squall_scenario::scenario::{FaultKind, Scenario};

/// The effects that a call on a file can have.
const FILE_EFFECTS: [CallEffect; 8] = [
    CallEffect::Kill,
    CallEffect::PowerCut,
    CallEffect::Hold,
    CallEffect::Delay,
    CallEffect::IoError,
    CallEffect::NoSpace,
    CallEffect::ShortWrite,
    CallEffect::TooManyFiles,
];

/// Returns a warning for each such fault that has struck in none of the tallied runs.
pub(crate) fn list_misfits(scenario: &Scenario, tally: &Tally) -> Vec<String> {
    let mut warnings = Vec::new();
    for (index, fault) in scenario.faults.iter().enumerate() {
        let has_struck = tally.runs_with_effect.get(index).is_some_and(|runs| *runs > 0);
        if !has_struck && let Some((key, why)) = explain_misfit(fault.kind, tally) {
            let name = plain::line(&scenario.name);
            warnings.push(format!("in scenario `{name}`, `fault.{index}.{key}` {why}"));
        }
    }
    warnings
}

/// Returns the key at fault, and the problem with its remedy.
fn explain_misfit(kind: FaultKind, tally: &Tally) -> Option<(&'static str, String)> {
    let FaultKind::Call {
        to,
        text: Some(text),
        effect,
        ..
    } = kind
    else {
        return None;
    };
    let mut calls = CallRow::list(&tally.activity);
    calls.retain(|call| call.name.contains(text));
    // A request is named after both parties, and a call on a file only after its caller.
    if calls.iter().any(|call| call.name.contains(" → ")) {
        return None;
    }
    let call = plain::line(&calls.first()?.name);
    if let Some(to) = to {
        let why = format!("selects requests, but `{call}` is a call on a file. Write from = {to:?} instead");
        return Some(("to", why));
    }
    let effect = effect.filter(|effect| !FILE_EFFECTS.contains(effect))?;
    let why = format!(
        "is {}, which is for requests, but `{call}` is a call on a file. Write one of {}",
        effect.name(),
        FILE_EFFECTS.map(CallEffect::name).join(", ")
    );
    Some(("do", why))
}
