//! Readings of a bank: which accounts a read lists, and what they start with.

use super::edits::Edits;
use super::survey::Survey;
use super::{Outcome, Reading};
use checker_core::history::{Atom, History, Op, Output, OwnedValue};
use checker_core::sort;

/// The most transfers before the first read of which every subset is tried.
const EARLY_MAX: usize = 12;

/// A bank whose accounts are numbered may be read as a plain list of balances.
pub(super) fn list_accounts(survey: &Survey<'_>) -> Vec<Reading> {
    let history = survey.history;
    if survey.shapes.arguments("transfer") == 0 {
        return Vec::new();
    }
    let mut accounts = Vec::new();
    let mut reads = Vec::new();
    for (id, operation) in history.ids().zip(history.operations()) {
        match (operation.op, operation.output) {
            (Op::Transfer { value, .. }, _) => accounts.extend(history.items(value).iter().take(2).copied()),
            (_, Some(Output::Value(balances))) if matches!(history.items(balances), [Atom::Integer(_), ..]) => {
                reads.push((id, balances));
            }
            (_, Some(_)) => return Vec::new(),
            _ => {}
        }
    }
    let count = reads
        .first()
        .map_or(0, |&(_, balances)| history.items(balances).len() as i64);
    // Only a transfer with the first or the last account shows where the numbers start.
    let first = match sort::distinct(accounts.into_iter())[..] {
        [Atom::Integer(0), .., Atom::Integer(last)] if last < count => 0,
        [Atom::Integer(1..), .., Atom::Integer(last)] if last == count => 1,
        _ => return Vec::new(),
    };
    let reading = Reading::new("accounts", "numbered", move |history| {
        for &(id, balances) in &reads {
            let mut pairs = history.items(balances).to_vec();
            for (item, account) in pairs.iter_mut().zip(first..) {
                *item = history.intern_list(&[Atom::Integer(account), *item]).unwrap_or(*item);
            }
            let answer = history.intern_list(&pairs).unwrap_or(balances);
            history.set_outputs(&[id], Some(Output::Value(answer)));
        }
    });
    let says = format!("a read lists the balances of the accounts from {first} on");
    vec![reading.worded("a read names its accounts", &says).certain_if(true)]
}

/// The balances at the start are inferred from the first read, which hides a transfer that was lost before it. That is
/// in doubt if the read shows equal balances, changed by only some of the transfers.
pub(super) fn list_starts(survey: &Survey<'_>) -> Vec<Reading> {
    let is_inferred = survey.shapes.arguments("transfer") != 0 && survey.context.initial.is_none();
    Vec::from_iter(is_inferred.then(|| read_as_equal(survey.history)).flatten())
}

fn read_as_equal(history: &History) -> Option<Reading> {
    let reads = history
        .ids()
        .zip(history.operations())
        .filter_map(|(id, it)| match (it.op, it.output?) {
            (Op::Read { .. }, Output::Value(shown)) => Some((it.returned?, id, shown)),
            _ => None,
        });
    let (end, first, shown) = reads.min()?;
    let (mut accounts, mut balances) = (Vec::new(), Vec::new());
    for &pair in history.items(shown) {
        let [account, Atom::Integer(balance)] = *history.items(pair) else {
            return None;
        };
        accounts.push(history.value(account));
        balances.push(i128::from(balance));
    }
    // JSON has to write the number of an account as a string.
    let place = |name| {
        let name = history.value(name).to_string();
        accounts
            .iter()
            .position(|own| own.to_string().trim_matches('"') == name.trim_matches('"'))
    };
    let mut transfers = Vec::new();
    for operation in history
        .operations()
        .filter(|it| it.call <= end && it.output != Some(Output::Done(false)))
    {
        if let Op::Transfer { value, .. } = operation.op
            && let [from, to, Atom::Integer(amount)] = *history.items(value)
        {
            if transfers.len() == EARLY_MAX {
                return None;
            }
            transfers.push((
                place(from)?,
                place(to)?,
                i128::from(amount),
                operation.returned.is_some_and(|end| end < history.call(first)),
            ));
        }
    }
    let share = (0..1_u32 << transfers.len()).find_map(|seen| {
        let mut start = balances.clone();
        let mut has_loss = false;
        for (bit, &(from, to, amount, is_due)) in transfers.iter().enumerate() {
            if seen & 1 << bit == 0 {
                has_loss |= is_due;
            } else {
                start[from] += amount;
                start[to] -= amount;
            }
        }
        (has_loss && start.iter().all(|&own| own == start[0])).then(|| start[0])
    })?;
    let share = i64::try_from(share).ok()?;
    let pairs = accounts
        .into_iter()
        .map(|account| OwnedValue::List(vec![account.into(), OwnedValue::Integer(share)]));
    let mut reading = Reading::new("initial", "equal", |_| {}).worded(
        "the accounts start as this read implies",
        &format!("each starts with {share}"),
    );
    reading.variation.initial = Some(OwnedValue::List(pairs.collect()));
    Some(reading.at(history, first).against(Outcome::Passes))
}
