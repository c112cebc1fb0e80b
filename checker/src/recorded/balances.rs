//! Infers a bank's initial balances when none are given, by taking the first read and undoing the transfers that it may
//! have seen.

use crate::history::{History, Op, Operation, Output, OwnedValue, Value};
use crate::internal::models::other_name;
use crate::linearizability::{Guide, Options, check_history_guided};
use crate::sort;
use std::collections::BTreeMap;

/// The maximum number of subsets of in-flight transfers to try as seen by the first read, smallest first.
const WAYS_MAX: usize = 1_000;

/// The number of leading operations used to tell the candidate subsets apart.
const PREFIX_OPERATIONS: usize = 200;

/// The maximum number of candidates that are held against the whole history.
const TRIED_MAX: usize = 16;

/// Returns the first read and its balances. Money is conserved, so a read whose total differs from that of most early
/// reads is itself wrong and is skipped.
fn first_read(history: &History) -> Option<(Operation, BTreeMap<OwnedValue, i64>)> {
    let is_read = |operation: &Operation| {
        matches!(
            (operation.op, operation.output),
            (Op::Read { .. }, Some(Output::Value(_)))
        )
    };
    let mut reads: Vec<Operation> = history.operations().filter(is_read).collect();
    sort::by_any_key(&mut reads, |read| read.returned);
    let shown = |read: Operation| match read.output {
        Some(Output::Value(shown)) => Some((read, balances(history.value(shown))?)),
        _ => None,
    };
    let first: Vec<_> = reads.into_iter().take(PREFIX_OPERATIONS).filter_map(shown).collect();
    let sums: Vec<i128> = first
        .iter()
        .map(|(_, shown)| shown.values().copied().map(i128::from).sum())
        .collect();
    let as_many = |sum: &i128| sums.iter().filter(|other| *other == sum).count();
    let most = sums.iter().map(as_many).max()?;
    let usual = sums.iter().position(|sum| as_many(sum) == most)?;
    first.into_iter().nth(usual)
}

/// Whether the first read shows an account below zero.
pub fn are_overdrawn(history: &History) -> bool {
    first_read(history).is_some_and(|(_, shown)| shown.into_values().any(|balance| balance < 0))
}

/// Returns the initial balances in the form that `model` expects, or `None` if they cannot be inferred. If the history
/// is not linearizable from these, then it is from none. Each check on the way takes at most `memory_max` bytes.
pub fn at_start(history: &History, model: &str, memory_max: u64, should_stop: &dyn Fn() -> bool) -> Option<OwnedValue> {
    let (first, shown) = first_read(history)?;
    let (mut before, mut seen) = (shown, Vec::new());
    for other in history.operations() {
        let Op::Transfer { value, .. } = other.op else { continue };
        if Some(other.call) > first.returned || other.output == Some(Output::Done(false)) {
            continue;
        }
        let moved = transfer(history.value(value))?;
        if other.returned.is_some_and(|returned| returned < first.call) {
            undo(&mut before, &moved)?;
        } else {
            seen.push(moved);
        }
    }
    let beginning = beginning(history);
    let ways = ways(seen.len());
    let (is_only_way, mut is_every_way) = (ways.len() == 1, ways.len() < WAYS_MAX);
    let is_refuted = |history: &History, initial: &OwnedValue, steps_max| {
        let options = Options {
            initial: Some(initial.clone()),
            steps_max,
            core_steps_max: 0,
            ..Options::default()
        };
        let guide = Guide {
            should_stop: Some(should_stop),
            memory_max: Some(memory_max),
            order: None,
        };
        let checked = check_history_guided(history, model, &options, guide);
        checked.ok().map(|report| report.refusal().is_some())
    };
    // The candidates that explain the beginning, and the first that does not.
    let (mut tried, mut otherwise) = (Vec::new(), None);
    for way in ways {
        let mut before = before.clone();
        if way.into_iter().any(|place| undo(&mut before, &seen[place]).is_none()) {
            continue;
        }
        let account = |(name, balance): (OwnedValue, i64)| OwnedValue::List(vec![name, OwnedValue::Integer(balance)]);
        let initial = OwnedValue::List(before.into_iter().map(account).collect());
        match is_refuted(&beginning, &initial, 100_000) {
            // An account would have begun below zero.
            None => {}
            Some(true) => otherwise = otherwise.or(Some(initial)),
            // Reads of different totals refute every candidate.
            Some(false) if is_only_way || has_two_totals(history) => return Some(initial),
            Some(false) if tried.contains(&initial) => {}
            Some(false) if tried.len() == TRIED_MAX => {
                is_every_way = false;
                break;
            }
            Some(false) if is_refuted(history, &initial, Options::steps_for(history)) == Some(true) => {
                tried.push(initial);
            }
            Some(false) => return Some(initial),
        }
    }
    let refuted = tried.into_iter().next().or(otherwise);
    refuted.filter(|_| is_every_way || has_two_totals(history))
}

/// Returns whether two reads of a bank without sagas show different totals.
fn has_two_totals(history: &History) -> bool {
    let total = |operation: Operation| match (operation.op, operation.output?) {
        (Op::Read { .. }, Output::Value(shown)) => Some(
            balances(history.value(shown))?
                .into_values()
                .map(i128::from)
                .sum::<i128>(),
        ),
        _ => None,
    };
    let mut totals = history.operations().filter_map(total);
    let has_sagas = history
        .operations()
        .any(|operation| matches!(operation.op, Op::Reserve { .. }));
    !has_sagas && totals.next().is_some_and(|first| totals.any(|total| total != first))
}

/// Undoes a transfer. Returns `None` if it names an account that was not read, or if a balance overflows.
fn undo(balances: &mut BTreeMap<OwnedValue, i64>, (from, to, amount): &(OwnedValue, OwnedValue, i64)) -> Option<()> {
    let from = balance(balances, from)?;
    *from = from.checked_add(*amount)?;
    let to = balance(balances, to)?;
    *to = to.checked_sub(*amount)?;
    Some(())
}

fn balance<'b>(balances: &'b mut BTreeMap<OwnedValue, i64>, account: &OwnedValue) -> Option<&'b mut i64> {
    if balances.contains_key(account) {
        return balances.get_mut(account);
    }
    balances.get_mut(&other_name(account.as_value())?)
}

/// Returns up to `WAYS_MAX` subsets of `0..count`, smallest first.
fn ways(count: usize) -> Vec<Vec<usize>> {
    let mut ways = vec![Vec::new()];
    let mut next = 0;
    while let Some(way) = ways.get(next).cloned().filter(|_| ways.len() < WAYS_MAX) {
        next += 1;
        let first = way.last().map_or(0, |last| last + 1);
        ways.extend((first..count).map(|more| way.iter().copied().chain([more]).collect()));
    }
    ways.truncate(WAYS_MAX);
    ways
}

/// Returns the first operations of the history as they stood just before the next one was invoked.
fn beginning(history: &History) -> History {
    let mut first: Vec<Operation> = history.operations().collect();
    sort::by_any_key(&mut first, |operation| operation.call);
    // Later responses may depend on operations that are cut off here.
    let end = first
        .get(PREFIX_OPERATIONS)
        .map_or(u64::MAX, |next| next.call.saturating_sub(1));
    first.truncate(PREFIX_OPERATIONS);
    let mut beginning = History::new();
    for operation in first {
        let id = beginning.invoke(
            operation.client,
            operation.call,
            operation.op.map(|atom| history.value(atom)),
        );
        if let Some((returned, output)) = operation.returned.zip(operation.output)
            && returned <= end
        {
            beginning.complete(id, returned, output.map(|atom| history.value(atom)));
        }
    }
    beginning
}

fn balances(shown: Value<'_>) -> Option<BTreeMap<OwnedValue, i64>> {
    let Value::List(accounts) = shown else { return None };
    let account = |account: Value<'_>| match account {
        Value::List(pair) => match (pair.get(0), pair.get(1)) {
            (Some(name), Some(Value::Integer(balance))) => Some((name.into(), balance)),
            _ => None,
        },
        _ => None,
    };
    accounts.iter().map(account).collect()
}

fn transfer(value: Value<'_>) -> Option<(OwnedValue, OwnedValue, i64)> {
    let Value::List(parts) = value else { return None };
    match (parts.get(0), parts.get(1), parts.get(2)) {
        (Some(from), Some(to), Some(Value::Integer(amount))) => Some((from.into(), to.into(), amount)),
        _ => None,
    }
}
