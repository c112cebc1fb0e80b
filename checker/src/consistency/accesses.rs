//! Lowers a history of registers to accesses that name the write they saw.
//!
//! That write is known if only one operation can have put the value there. What depends on any other value is left
//! out, as are keys with operations such as `append`. Leaving out only removes constraints, so accesses that have no
//! order prove that the history has none.

use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;

use crate::history::{Atom, History, OperationId};
use crate::models::{Action, Kind};
use crate::sort;
use checker_core::internal::DataType;

/// Where a value came from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Source {
    Initial,
    /// The access with this index.
    Write(u32),
    Nobody,
}

/// One operation on a register. A successful compare-and-set both reads and writes.
#[derive(Clone, Copy, Debug)]
pub(super) struct Access {
    pub(super) id: OperationId,
    pub(super) client: u32,
    /// Keys are numbered from 0.
    pub(super) key: u32,
    /// When it probably took effect. This guides the search and decides nothing.
    pub(super) time: u64,
    pub(super) is_completed: bool,
    pub(super) reads: Option<Source>,
    /// For a refused compare-and-set, the value that the register did not hold.
    pub(super) refuses: Option<Source>,
    pub(super) writes: bool,
}

/// Returns the accesses, sorted by client and then in each client's order, or `None` if the model is no register.
pub(super) fn lower(history: &History, model: &dyn DataType) -> Option<Vec<Access>> {
    let Kind::Register { initial } = model.kind(history) else {
        return None;
    };
    let mut is_left_out = vec![false; history.keys().len()];
    let mut actions: Vec<(OperationId, Action<'_>)> = Vec::with_capacity(history.len());
    for id in history.ids() {
        match model.action(history, &history.operation(id)) {
            Some(Action::Nothing) => {}
            Some(action @ (Action::Read(_) | Action::Write(_) | Action::Cas { .. })) => actions.push((id, action)),
            _ => is_left_out[history.key_place(id) as usize] = true,
        }
    }
    actions.retain(|&(id, _)| !is_left_out[history.key_place(id) as usize]);
    sort::by_key(&mut actions, |&(id, _)| {
        (u64::from(history.operation(id).client), history.call(id))
    });
    // `None` stands for several sources.
    let mut sources: HashMap<(u32, Atom), Option<Source>, FxBuildHasher> = HashMap::default();
    for (index, &(id, action)) in (0..).zip(&actions) {
        if let Some(value) = find_written(action) {
            let source = (Some(value) != initial).then_some(Source::Write(index));
            let entry = sources.entry((history.key_place(id), value));
            entry.and_modify(|several| *several = None).or_insert(source);
        }
    }
    let lower_one = |&(id, action): &(OperationId, Action<'_>)| {
        let (operation, key) = (history.operation(id), history.key_place(id));
        let find_source = |value: Atom| {
            let unwritten = if Some(value) == initial {
                Source::Initial
            } else {
                Source::Nobody
            };
            sources.get(&(key, value)).copied().unwrap_or(Some(unwritten))
        };
        let (reads, refuses) = match action {
            Action::Cas {
                from,
                done: Some(false),
                ..
            } => (None, find_source(from)),
            Action::Read(value) | Action::Cas { from: value, .. } => (find_source(value), None),
            _ => (None, None),
        };
        Access {
            id,
            client: operation.client,
            key,
            time: operation.call.midpoint(operation.returned.unwrap_or(operation.call)),
            is_completed: operation.returned.is_some(),
            reads,
            refuses,
            writes: find_written(action).is_some(),
        }
    };
    Some(actions.iter().map(lower_one).collect())
}

/// Returns the value to which `action` may change the register.
fn find_written(action: Action<'_>) -> Option<Atom> {
    match action {
        Action::Write(value) => Some(value),
        Action::Cas { from, to, done } if from != to && done != Some(false) => Some(to),
        _ => None,
    }
}

/// Returns the accesses that `is_kept` selects by index, renumbered, such that they have an order if all of them do.
pub(super) fn restrict(accesses: &[Access], is_kept: &dyn Fn(usize) -> bool) -> Vec<Access> {
    let mut has_refusal = vec![false; count_keys(accesses)];
    for (index, access) in accesses.iter().enumerate() {
        has_refusal[access.key as usize] |= access.refuses.is_some() && is_kept(index);
    }
    let (mut kept, mut indices) = (Vec::new(), vec![None; accesses.len()]);
    let mut keys: HashMap<u32, u32, FxBuildHasher> = HashMap::default();
    for (index, access) in accesses.iter().enumerate() {
        // Any write to its key can be what explains a refusal.
        if is_kept(index) || access.writes && has_refusal[access.key as usize] {
            indices[index] = Some(kept.len() as u32);
            let next = keys.len() as u32;
            let key = *keys.entry(access.key).or_insert(next);
            kept.push(Access { key, ..*access });
        }
    }
    let renumber = |source| match source {
        Source::Write(index) => indices[index as usize].map(Source::Write),
        Source::Initial | Source::Nobody => Some(source),
    };
    for access in &mut kept {
        (access.reads, access.refuses) = (access.reads.and_then(renumber), access.refuses.and_then(renumber));
    }
    kept
}

pub(super) fn count_keys(accesses: &[Access]) -> usize {
    accesses.iter().map(|access| access.key as usize + 1).max().unwrap_or(0)
}
