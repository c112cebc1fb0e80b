//! Explains obvious errors in a set's responses, such as missing elements and elements that were never added.

use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;

use super::fate::sort_missing;
use crate::history::{Atom, History, Op, Operation, Output};

/// A summary of the operations on one element that were invoked before a read returned.
#[derive(Clone, Copy, Default)]
struct ElementSummary {
    /// Whether an addition had returned before the read began.
    is_kept: bool,
    /// The response time of the last addition, or `u64::MAX` if one never returned.
    added_until: Option<u64>,
    is_removed: bool,
    /// The invocation time of the last removal that returned before the read began.
    removed_from: Option<u64>,
}

/// The maximum number of elements named in a remark.
const ELEMENTS_NAMED_MAX: usize = 5;

/// Explains what is wrong with the response of `operation`, if individual elements show it. See
/// [`Model::remark`](crate::models::Model::remark) for `called`.
#[inline]
pub(super) fn remark(
    history: &History,
    operation: &Operation,
    called: &mut dyn Iterator<Item = Operation>,
) -> Option<String> {
    let (Op::Read { .. }, Some(Output::Value(read))) = (operation.op, operation.output) else {
        return of_element(history, operation, called);
    };
    let listed = history.items(read);
    let mut sorted = listed.to_vec();
    sorted.sort_unstable();
    let mut read = sorted.clone();
    read.dedup();
    let mut added: Vec<Atom> = Vec::new();
    let mut asked: HashMap<Atom, ElementSummary, FxBuildHasher> = HashMap::default();
    for other in called {
        let returned = other.returned.unwrap_or(u64::MAX);
        let is_before = returned < operation.call;
        match other.op {
            Op::Add { value, .. } => {
                let of = asked.entry(value).or_default();
                added.push(value);
                of.is_kept |= is_before;
                of.added_until = of.added_until.max(Some(returned));
            }
            Op::Remove { value, .. } => {
                let of = asked.entry(value).or_default();
                of.is_removed = true;
                of.removed_from = of.removed_from.max(is_before.then_some(other.call));
            }
            _ => {}
        }
    }
    let failed = history.import().failed.iter().map(|failed| failed.op);
    let failed = failed.filter(|op| op.key() == operation.op.key());
    let mut failed: Vec<Atom> = failed
        .filter_map(|op| match op {
            Op::Add { value, .. } => Some(value),
            _ => None,
        })
        .collect();
    failed.sort_unstable();
    added.sort_unstable();
    added.dedup();
    let of = |element: &Atom| asked.get(element).copied().unwrap_or_default();
    let is_missing =
        |element: &&Atom| of(element).is_kept && !of(element).is_removed && read.binary_search(element).is_err();
    let is_strange = |element: &&Atom| of(element).added_until.is_none() && failed.binary_search(element).is_err();
    let is_back = |element: &&Atom| {
        of(element)
            .added_until
            .is_some_and(|until| Some(until) < of(element).removed_from)
    };
    let missing: Vec<Atom> = added.iter().filter(is_missing).copied().collect();
    let fates = sort_missing(history, operation, &missing);
    let strange: Vec<Atom> = read.iter().filter(is_strange).copied().collect();
    let back: Vec<Atom> = read.iter().filter(is_back).copied().collect();
    let named = |elements: &[Atom], one: &str, many: &str| {
        let shown = elements
            .iter()
            .take(ELEMENTS_NAMED_MAX)
            .map(|&element| history.value(element).to_string());
        let shown = shown.collect::<Vec<_>>().join(", ");
        match elements.len() {
            0 => None,
            1 => Some(format!("{shown} {one}")),
            count if count > ELEMENTS_NAMED_MAX => {
                Some(format!("{shown} and {} more {many}", count - ELEMENTS_NAMED_MAX))
            }
            _ => Some(format!("{shown} {many}")),
        }
    };
    let mut twice: Vec<Atom> = sorted
        .windows(2)
        .filter(|pair| pair[0] == pair[1])
        .map(|pair| pair[0])
        .collect();
    twice.dedup();
    let parts = [
        named(
            &fates.lost,
            "is lost: it was added before this read began, nobody removed it, and the last read lacks it",
            "are lost: they were added before this read began, nobody removed them, and the last read lacks them",
        ),
        named(
            &fates.stale,
            "is missing from a stale read: it was added before this read began, and a later read holds it",
            "are missing from a stale read: they were added before this read began, and later reads hold them",
        ),
        named(
            &fates.open,
            "is missing: it was added before this read began, and nobody had removed it",
            "are missing: they were added before this read began, and nobody had removed them",
        ),
        named(
            &strange,
            "is there, and nobody had added it",
            "are there, and nobody had added them",
        ),
        named(
            &back,
            "is back: it was removed before this read began, after all that had added it",
            "are back: they were removed before this read began, after all that had added them",
        ),
        named(
            &twice,
            "is listed more than once, and a set has each element once",
            "are listed more than once, and a set has each element once",
        ),
    ];
    let parts: Vec<String> = parts.into_iter().flatten().collect();
    (!parts.is_empty()).then(|| parts.join("; "))
}

/// Returns the element that `operation` observed, and whether it was present.
#[inline]
fn shown(operation: &Operation) -> Option<(Atom, bool)> {
    match (operation.op, operation.output) {
        (Op::Contains { value, .. } | Op::Remove { value, .. }, Some(Output::Done(is_in))) => Some((value, is_in)),
        (Op::Add { value, .. }, Some(Output::Done(is_new))) => Some((value, !is_new)),
        _ => None,
    }
}

/// Like [`remark`], for a single-element operation that contradicts the last change made before it began.
#[inline]
fn of_element(history: &History, operation: &Operation, called: &mut dyn Iterator<Item = Operation>) -> Option<String> {
    let (element, is_in) = shown(operation)?;
    let (mut made, mut undone): (Vec<Operation>, Vec<Operation>) = (Vec::new(), Vec::new());
    let mut is_met = false;
    let mut is_itself = |other: &Operation| other == operation && !std::mem::replace(&mut is_met, true);
    for other in called.filter(|other| !is_itself(other)) {
        let adds = match other.op {
            Op::Add { value, .. } if value == element => true,
            Op::Remove { value, .. } if value == element => false,
            _ => continue,
        };
        // Skip operations that reported no change.
        if other.output != Some(Output::Done(false)) {
            let of = if adds == is_in { &mut made } else { &mut undone };
            of.push(other);
        }
    }
    let shown = history.value(element);
    if is_in && made.is_empty() {
        return Some(format!("nobody had added {shown}"));
    }
    let precedes = |one: &Operation, other: &Operation| one.returned.is_some_and(|returned| returned < other.call);
    let is_last = |last: &&Operation| precedes(last, operation) && made.iter().all(|one| precedes(one, last));
    undone.iter().find(is_last)?;
    Some(if is_in {
        format!("{shown} was removed before it began, after all that had added it")
    } else if made.is_empty() {
        format!("{shown} was added before it began, and nobody had removed it")
    } else {
        format!("{shown} was added before it began, after all that had removed it")
    })
}
