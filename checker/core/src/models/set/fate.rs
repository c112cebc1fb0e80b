//! Sorts the elements that a read of a set lacks into lost and stale ones, by what later operations show.
//!
//! As in Jepsen's `set-full`, an element is lost if the last read lacks it, and stale if it turns up again.

use crate::history::{Atom, History, Op, Operation, Output};

/// The elements that a read lacks, although they were added before it began and nobody had removed them. Each list is
/// ascending.
#[derive(Default)]
pub(super) struct Fates {
    /// Nobody ever removed these, and nothing shows them once the last read has begun.
    pub(super) lost: Vec<Atom>,
    /// A later read holds these, and nobody added them again.
    pub(super) stale: Vec<Atom>,
    /// Later additions, removals or concurrent reads leave it open.
    pub(super) open: Vec<Atom>,
}

/// What the rest of the history says about one element.
#[derive(Clone, Copy, Default)]
struct Later {
    is_added: bool,
    is_removed: bool,
    /// Whether an operation that began after the read shows it.
    is_seen: bool,
    /// Whether an operation shows it that had not returned when the last read began.
    is_seen_last: bool,
}

/// Sorts `missing` (ascending), the elements that `read` should have listed.
#[inline]
pub(super) fn sort_missing(history: &History, read: &Operation, missing: &[Atom]) -> Fates {
    let mut fates = Fates::default();
    if missing.is_empty() {
        return fates;
    }
    let is_later = |other: &Operation| other.returned.is_none_or(|returned| returned >= read.call);
    let of_key = history.operations().filter(|other| other.op.key() == read.op.key());
    let others: Vec<Operation> = of_key.filter(is_later).collect();
    let is_read = |other: &&Operation| matches!(other.op, Op::Read { .. }) && other.returned.is_some();
    let last = others.iter().filter(is_read).map(|other| other.call).max();
    let mut later = vec![Later::default(); missing.len()];
    let mut unseen = missing.len();
    for other in &others {
        let (is_after, is_last) = (other.call > read.call, other.returned >= last);
        let shown = match (&other.op, other.output) {
            // Long reads are skipped when they have nothing to add.
            (Op::Read { .. }, Some(Output::Value(Atom::List(list)))) if is_last || unseen > 0 => history.list(list),
            (Op::Contains { value, .. }, Some(Output::Done(true)))
            | (Op::Add { value, .. }, Some(Output::Done(false))) => std::slice::from_ref(value),
            (Op::Add { value, .. } | Op::Remove { value, .. }, output) if output != Some(Output::Done(false)) => {
                if let Ok(place) = missing.binary_search(value) {
                    let is_add = matches!(other.op, Op::Add { .. });
                    later[place].is_added |= is_add;
                    later[place].is_removed |= !is_add;
                }
                continue;
            }
            _ => continue,
        };
        for place in shown.iter().filter_map(|element| missing.binary_search(element).ok()) {
            let of = &mut later[place];
            let is_seen = is_after && !matches!(other.op, Op::Add { .. });
            unseen -= usize::from(is_seen && !of.is_seen);
            of.is_seen |= is_seen;
            of.is_seen_last |= is_last;
        }
    }
    for (&element, later) in missing.iter().zip(later) {
        if !later.is_removed && !later.is_seen_last {
            fates.lost.push(element);
        } else if later.is_seen && !later.is_added {
            fates.stale.push(element);
        } else {
            fates.open.push(element);
        }
    }
    fates
}
