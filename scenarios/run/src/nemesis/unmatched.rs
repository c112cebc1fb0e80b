//! Says why a fault `call` has struck nothing, and names the calls that it may have meant.

use crate::activity::{Activity, Counter};
use checker::internal::sort;
use simulator::internal::call::CallEffect;
use squall_base::plain;
use squall_scenario::scenario::{Fault, FaultKind, When, suggest_file_effects};
use std::cmp::Reverse;

const NEAREST_MAX: usize = 3;

/// Describes a fault `call` that has struck none of the calls in `counts`. Returns `None` for any other kind.
/// `has_waited` is `false` if the fault is known never to have begun waiting for a call.
pub fn explain_unmatched(fault: &Fault, has_waited: bool, counts: &Activity) -> Option<String> {
    let FaultKind::Call {
        from,
        to,
        path,
        text,
        effect,
        ..
    } = fault.kind
    else {
        return None;
    };
    if !has_waited {
        let When::Reached(trigger) = fault.when else {
            return None;
        };
        let situation = trigger.situation;
        return Some(format!(
            "when = {situation:?} never fired during the faults, so it never waited for a call"
        ));
    }
    let mut names = Vec::from_iter(Counter::CallMade.list(counts).map(|(name, _)| name));
    if names.is_empty() {
        return Some("no program used a file or a connection during the faults".to_owned());
    }
    if let Some(why) = text.and_then(|text| explain_key_for_requests(text, to, effect, &names)) {
        return Some(why);
    }
    let mut keys = Vec::new();
    let mut parts = Vec::new();
    for (key, part) in [("from", from), ("to", to), ("path", path), ("match", text)] {
        keys.extend(part.map(|part| format!("{key} = {part:?}")));
        parts.extend(part);
    }
    sort::by_any_key(&mut names, |name| (Reverse(measure_likeness(&parts, name)), name.len()));
    let nearest = Vec::from_iter(
        names
            .iter()
            .take(NEAREST_MAX)
            .map(|name| format!("`{}`", plain::line(name))),
    );
    let with = if keys.is_empty() { "" } else { " with " };
    let effect = effect.map_or_else(|| "a fault".to_owned(), |effect| format!("`{}`", effect.name()));
    if let Some(own) = names
        .first()
        .filter(|name| !parts.is_empty() && parts.iter().all(|part| name.contains(part)))
    {
        return Some(format!(
            "`{}` was made, but not while it waited, or {effect} does not suit that call or its processes",
            plain::line(own)
        ));
    }
    Some(format!(
        "while it waited, no call{with}{} was made that can get {effect}. The nearest calls: {}",
        keys.join(", "),
        nearest.join(", ")
    ))
}

/// Names the key at fault, with its remedy, if `text` matches only calls on files but another key is for requests.
///
/// The scenario's reader cannot refuse that: `match = "create"` may just as well be a part of a URL. Only the calls
/// that were made show which one is meant.
fn explain_key_for_requests(
    text: &str,
    to: Option<&str>,
    effect: Option<CallEffect>,
    names: &[&str],
) -> Option<String> {
    let mut matching = names.iter().filter(|name| name.contains(text));
    // A request is named after both parties, and a call on a file only after its caller.
    if matching.clone().any(|name| name.contains(" → ")) {
        return None;
    }
    let call = plain::line(matching.next()?);
    if let Some(to) = to {
        return Some(format!(
            "`to` selects requests, but `{call}` is a call on a file. Write from = {to:?} instead"
        ));
    }
    let effect = effect?;
    Some(format!(
        "`do` is {}, which is for requests, but `{call}` is a call on a file. Write one of {}",
        effect.name(),
        suggest_file_effects(effect)?
    ))
}

/// Counts the pairs of adjacent letters in `parts` that a name has too. An edit distance would not do, since a pattern
/// is only a part of a name.
fn measure_likeness(parts: &[&str], name: &str) -> usize {
    let name = name.to_lowercase();
    let mut count = 0;
    for part in parts {
        let part = part.to_lowercase();
        let pairs = part.as_bytes().windows(2);
        count += pairs
            .filter(|pair| name.as_bytes().windows(2).any(|own| own == *pair))
            .count();
    }
    count
}
