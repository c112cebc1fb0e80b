//! Parses the claims out of a refusal's sentence and checks them against the history.
//!
//! Every sentence must match a known pattern word for word; one that [`Claims::hold`] does not know is unverified and
//! counts as a failure. The operations that it mentions are identified by client, times and description.

mod kinds;

pub use kinds::KINDS;

use checker::history::{Atom, History, Op, Operation, OperationId, Output, OwnedValue, Value};
use checker::internal::linearizability::check_history;
use checker::linearizability::{Options, Refusal};

use super::oracle;

/// The placeholder for an operation that was identified in a sentence.
const OPERATION: &str = "§";

/// The sentences that may follow one about something missing, each with whether it claims a loss.
const FATES: [(&str, bool); 3] = [
    (" The last read lacks it too, so it is lost.", true),
    (" A later read holds it, so this is a stale read.", false),
    (" It was taken later, so this answer is stale.", false),
];

/// A sentence, and the history as known at the return of the stuck operation.
pub struct Claims<'a> {
    history: &'a History,
    refusal: &'a Refusal,
    model: &'a str,
    /// The sentence with `§` for each operation.
    words: String,
    /// The operations, in the order in which the sentence mentions them.
    spoken: Vec<OperationId>,
    /// All called operations except the stuck one, as known at its return.
    others: Vec<(OperationId, Operation)>,
}

impl<'a> Claims<'a> {
    pub fn new(history: &'a History, model: &'a str, refusal: &'a Refusal) -> Self {
        let stuck = history.operation(refusal.stuck.id);
        let last = (stuck.returned.expect("what is stuck has returned"), refusal.stuck.id);
        let called: Vec<OperationId> = history
            .ids()
            .filter(|&id| history.operation(id).op.key() == stuck.op.key() && history.operation(id).call <= last.0)
            .collect();
        let known = |id: OperationId| {
            let mut operation = history.operation(id);
            if operation.returned.is_none_or(|returned| (returned, id) > last) {
                (operation.returned, operation.output) = (None, None);
            }
            operation
        };
        let mut words = refusal.sentence.clone();
        let mut spoken = Vec::new();
        for &id in &called {
            let said = said(history, id);
            while let Some(place) = words.find(&said) {
                words.replace_range(place..place + said.len(), &format!("{OPERATION}{} ", id.index()));
            }
        }
        let mut from = 0;
        while let Some(place) = words[from..].find(OPERATION) {
            let start = from + place + OPERATION.len();
            let length = words[start..].find(' ').expect("a blank follows the index");
            let index: usize = words[start..start + length].parse().expect("an index");
            words.replace_range(start..=start + length, "");
            spoken.push(history.id(index).expect("an operation"));
            from = start;
        }
        Claims {
            others: called
                .iter()
                .filter(|&&id| id != last.1)
                .map(|&id| (id, known(id)))
                .collect(),
            history,
            refusal,
            model,
            words,
            spoken,
        }
    }

    /// Returns the sentence's pattern, and each claim with whether it is true.
    pub fn hold(&self) -> (Option<&'static str>, Vec<(String, bool)>) {
        let (words, even_if) = match self.words.split_once(" That is so even if ") {
            Some((words, even_if)) => (words, Some(even_if)),
            None => (&self.words[..], None),
        };
        let mut held: Vec<(String, bool)> = Vec::new();
        let mut words = words;
        for (fate, is_lost) in FATES {
            if let Some(rest) = words.strip_suffix(fate) {
                let element = brings(&self.spoken(1)).map(|element| self.history.value(element).into());
                held.push((
                    fate.to_owned(),
                    element.is_some_and(|element| self.has_fate(&element, is_lost)),
                ));
                words = rest;
            }
        }
        let kind = KINDS
            .iter()
            .find_map(|&(pattern, is_so)| matched(pattern, words).map(|parts| (pattern, is_so(self, &parts))));
        held.push((self.refusal.sentence.clone(), kind.is_some_and(|(_, is_so)| is_so)));
        if let Some(even_if) = even_if {
            held.push((format!("even if {even_if}"), self.was_open(even_if)));
        }
        (kind.map(|(pattern, _)| pattern), held)
    }

    fn stuck(&self) -> Operation {
        self.history.operation(self.refusal.stuck.id)
    }

    /// Returns all operations of the key, with their responses.
    fn ever(&self) -> Vec<Operation> {
        let of_key = |other: &Operation| other.op.key() == self.stuck().op.key();
        self.history.operations().filter(of_key).collect()
    }

    /// Returns whether the last read lacks `element` if `is_lost`, and otherwise whether a later operation shows it.
    fn has_fate(&self, element: &OwnedValue, is_lost: bool) -> bool {
        let holds = |other: &Operation| match (other.op, other.output) {
            (Op::Contains { value, .. }, Some(Output::Done(true))) => *element == self.history.value(value).into(),
            (_, Some(Output::Value(shown))) => match (self.history.value(shown).into(), element) {
                (OwnedValue::List(items), _) => items.contains(element),
                (OwnedValue::Text(text), OwnedValue::Text(piece)) => text.contains(piece),
                (shown, _) => shown == *element,
            },
            _ => false,
        };
        let ever = self.ever();
        if is_lost {
            let reads = ever
                .iter()
                .filter(|other| matches!(other.op, Op::Read { .. }) && other.returned.is_some());
            return reads.max_by_key(|read| read.call).is_some_and(|last| !holds(last));
        }
        ever.iter().any(|other| other.call > self.stuck().call && holds(other))
    }

    fn end(&self) -> String {
        self.history
            .clock()
            .time(self.stuck().returned.expect("it has returned"))
    }

    /// Returns whether the sentence begins with the stuck operation.
    fn is_about_stuck(&self) -> bool {
        self.spoken
            .first()
            .is_some_and(|&id| said(self.history, id) == said(self.history, self.refusal.stuck.id))
    }

    fn spoken(&self, place: usize) -> Operation {
        self.history.operation(self.spoken[place])
    }

    fn precedes(&self, earlier: &Operation, later: &Operation) -> bool {
        earlier.returned.is_some_and(|returned| returned < later.call)
    }

    /// Returns whether the stuck operation alone would be correct with the initial state `initial`.
    fn may_begin_so(&self, initial: &str) -> bool {
        self.is_right_from(initial.trim_matches('\'').parse().ok())
    }

    fn is_right_from(&self, initial: Option<OwnedValue>) -> bool {
        let (stuck, mut alone) = (self.stuck(), History::new());
        let value = |atom| self.history.value(atom);
        let id = alone.invoke(stuck.client, stuck.call, stuck.op.map(value));
        let (returned, output) = stuck.returned.zip(stuck.output).expect("it has returned");
        alone.complete(id, returned, output.map(value));
        let options = Options {
            initial,
            ..Options::default()
        };
        check_history(&alone, self.model, &options).is_ok_and(|report| report.is_linearizable())
    }

    fn found(&self) -> Option<Atom> {
        match (self.stuck().op, self.stuck().output) {
            (Op::Cas { from, .. }, Some(Output::Done(true))) => Some(from),
            (_, Some(Output::Value(value))) => Some(value),
            _ => None,
        }
    }

    /// Returns whether two values may be equal. A string map treats null as the empty string.
    fn same(&self, one: Atom, other: Atom) -> bool {
        let is_empty = |atom: Atom| matches!(self.history.value(atom), Value::Null | Value::Text(""));
        one == other || is_empty(one) && is_empty(other)
    }

    /// Returns the other operations that may have written the observed value.
    fn bringers(&self) -> Vec<Operation> {
        let Some(found) = self.found() else {
            return Vec::new();
        };
        let brings = |operation: &&Operation| {
            operation.output != Some(Output::Done(false))
                && brings(operation).is_some_and(|value| self.same(value, found))
        };
        self.others
            .iter()
            .map(|(_, operation)| operation)
            .filter(brings)
            .copied()
            .collect()
    }

    /// Returns whether `parts` names the observed value and the time of the stuck return.
    fn tells_found(&self, parts: &[&str]) -> bool {
        self.is_about_stuck()
            && self
                .found()
                .is_some_and(|found| self.history.value(found).to_string() == parts[0])
            && parts.get(1).is_none_or(|end| *end == self.end())
    }

    fn list(&self, operation: &Operation) -> Vec<Atom> {
        match operation.output {
            Some(Output::Value(Atom::List(list))) => self.history.list(list).to_vec(),
            _ => Vec::new(),
        }
    }

    fn is_take(operation: &Operation) -> bool {
        matches!(operation.op, Op::Dequeue { .. } | Op::Pop { .. } | Op::PopMin { .. })
    }

    /// Returns whether another operation may have removed `value`.
    fn may_be_taken(&self, value: Atom) -> bool {
        self.others.iter().any(|(_, operation)| {
            Self::is_take(operation) && operation.output.is_none_or(|output| output == Output::Value(value))
        })
    }

    /// Returns whether the stuck operation reports the membership of `element` as `is_in`.
    fn shows_element(&self, element: &str, is_in: bool) -> bool {
        let stuck = self.stuck();
        let (value, says) = match (stuck.op, stuck.output) {
            (Op::Contains { value, .. } | Op::Remove { value, .. }, Some(Output::Done(says))) => (value, says),
            (Op::Add { value, .. }, Some(Output::Done(says))) => (value, !says),
            _ => return false,
        };
        self.is_about_stuck() && says == is_in && self.history.value(value).to_string() == element
    }

    /// Returns the operations that may have added `element` to a set, or removed it.
    fn changes(&self, element: &str, adds: bool) -> Vec<Operation> {
        let changes = |other: &Operation| {
            let value = match other.op {
                Op::Add { value, .. } if adds => value,
                Op::Remove { value, .. } if !adds => value,
                _ => return false,
            };
            other.output != Some(Output::Done(false)) && self.history.value(value).to_string() == element
        };
        self.others.iter().map(|(_, other)| *other).filter(changes).collect()
    }

    /// Returns whether one of `these` began after all of `those` returned, and returned before the stuck operation
    /// began.
    fn one_is_last(&self, these: &[Operation], those: &[Operation]) -> bool {
        let is_last =
            |one: &Operation| self.precedes(one, &self.stuck()) && those.iter().all(|other| self.precedes(other, one));
        these.iter().any(is_last)
    }

    /// Returns the accounts and balances that the stuck operation read.
    fn balances_shown(&self) -> Vec<(String, OwnedValue)> {
        let pair = |atom: Atom| match atom {
            Atom::List(pair) => match self.history.list(pair) {
                &[account, balance] => (
                    self.history.value(account).to_string(),
                    self.history.value(balance).into(),
                ),
                _ => (String::new(), OwnedValue::Null),
            },
            _ => (String::new(), OwnedValue::Null),
        };
        self.list(&self.stuck()).into_iter().map(pair).collect()
    }

    fn times_shown(&self, account: &str) -> usize {
        let shown = self.balances_shown();
        shown.iter().filter(|(name, _)| name == account).count()
    }

    /// Returns whether the bank's initial state has this account.
    fn is_account(&self, account: &str) -> bool {
        let Some(OwnedValue::List(accounts)) = oracle::initial(self.model) else {
            return false;
        };
        let names = |one: &OwnedValue| matches!(one, OwnedValue::List(pair) if pair[0].to_string() == account);
        accounts.iter().any(names)
    }

    /// ``the timed-out `write 3` of client 4, or the unfinished `add 1` of client 2 took effect.``
    fn was_open(&self, words: &str) -> bool {
        let shown: Vec<OperationId> = self
            .refusal
            .core
            .iter()
            .chain(&self.refusal.context)
            .map(|line| line.id)
            .collect();
        let Some(words) = words.strip_suffix(" took effect.") else {
            return false;
        };
        words.split(", or ").all(|one| {
            self.others.iter().any(|(id, operation)| {
                let word = match self.history.operation(*id).returned {
                    None => "timed-out",
                    Some(_) => "unfinished",
                };
                // It had no answer yet, so the sentence has only the beginning of its description.
                let request = one
                    .strip_prefix(&format!("the {word} `"))
                    .and_then(|rest| rest.strip_suffix(&format!("` of client {}", operation.client)));
                operation.returned.is_none()
                    && shown.contains(id)
                    && request.is_some_and(|request| self.history.describe(*id).starts_with(request))
            })
        })
    }
}

/// Returns the value that `operation` stores if it succeeds.
fn brings(operation: &Operation) -> Option<Atom> {
    match operation.op {
        Op::Write { value, .. }
        | Op::Cas { to: value, .. }
        | Op::Append { value, .. }
        | Op::Add { value, .. }
        | Op::Enqueue { value, .. }
        | Op::Push { value, .. }
        | Op::Insert { value, .. } => Some(value),
        _ => None,
    }
}

fn said(history: &History, id: OperationId) -> String {
    let operation = history.operation(id);
    let interval = match operation.returned {
        Some(_) => history.clock().interval(operation.call, operation.returned),
        None => format!("[{}, …]", history.clock().time(operation.call)),
    };
    format!("`{}` by client {} {interval}", history.describe(id), operation.client)
}

/// Returns the text at each `{}` if `words` match `pattern`. A `§` in the pattern matches one in the words, with the
/// space after it.
fn matched<'w>(pattern: &str, words: &'w str) -> Option<Vec<&'w str>> {
    let mut pieces = pattern.split("{}");
    let mut rest = words.strip_prefix(pieces.next()?)?;
    let mut parts = Vec::new();
    let pieces: Vec<&str> = pieces.collect();
    for (index, piece) in pieces.iter().enumerate() {
        let place = if index + 1 == pieces.len() {
            rest.len()
                .checked_sub(piece.len())
                .filter(|&place| rest.is_char_boundary(place) && rest[place..] == **piece)?
        } else {
            rest.find(piece)?
        };
        parts.push(&rest[..place]);
        rest = &rest[place + piece.len()..];
    }
    (rest.is_empty()).then_some(parts)
}
