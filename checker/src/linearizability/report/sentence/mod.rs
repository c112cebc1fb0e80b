//! States the reason for a refusal in one English sentence, based on the shape of the core.
//!
//! The recognized patterns are a value read after it was overwritten; a value that was never written; a compare-and-set
//! that should have succeeded; an element removed twice, out of turn or not at all; and a list that lacks an item. Each
//! is *proven* from the history before it is stated (no other operation on the key could explain it), so a sentence is
//! never a guess. Anything else gets a generic sentence. `taken` covers queues, stacks and priority queues,
//! `listed` covers lists, and `fate` tells a stale response from a loss.

mod fate;
mod listed;
mod taken;

use crate::history::{Atom, History, Op, Operation, OperationId, Output, TextId, Value};
use crate::internal::models;
use crate::linearizability::core::excerpt::Cut;
use crate::models::{KeyValue, Kind, Model};
use crate::sort;
use checker_core::history::OPERATIONS;
use checker_core::internal::{Access, accesses};
use checker_core::linearizability::search::erased::AnyModel;

use taken::taken;

/// The maximum number of operations of unknown outcome that a sentence mentions.
const UNKNOWN_SPOKEN_MAX: usize = 3;

/// The parts of a refusal that are needed to word its sentence.
pub(crate) struct Case<'a> {
    pub(crate) history: &'a History,
    pub(crate) stuck: OperationId,
    /// The return of `stuck`.
    pub(crate) cut: Cut,
    pub(crate) core: &'a [OperationId],
    pub(crate) context: &'a [OperationId],
    /// Values that the key has after the nearest orders.
    pub(crate) states: &'a [String],
    /// The model's remark on the stuck operation's response.
    pub(crate) remark: Option<String>,
    pub(crate) start: Start,
}

/// The state before the first operation.
pub(crate) struct Start {
    held: Vec<StoredValue>,
    /// Whether the initial state is empty and `--initial` could override it.
    may_differ: bool,
    /// Whether the object is a register, in which case a list is a plain value and not a collection.
    is_register: bool,
    /// Whether null and the empty string are one value, as in a string map.
    is_null_empty: bool,
    /// Whether the stuck operation's response would be right in the initial state.
    fits_stuck: bool,
    /// Whether the object may have started with any value.
    is_unknown: bool,
}

impl Start {
    pub(crate) fn new(history: &History, model: &dyn AnyModel, stuck: OperationId) -> Self {
        let held = match model.kind(history) {
            Kind::Register { initial } => initial.map(|initial| (None, initial)).into_iter().collect(),
            Kind::Transactions => {
                let held = model.registers().into_iter().filter_map(|(register, value)| {
                    let register = history.atom(register.as_value())?;
                    Some(with_items(history, register, history.atom(value.as_value())?))
                });
                held.flatten().collect()
            }
            _ => Vec::new(),
        };
        let is_nothing = match model.kind(history) {
            Kind::Register { initial } => initial == Some(Atom::Null),
            Kind::Transactions => model.registers().is_empty(),
            _ => false,
        };
        Start {
            held,
            is_unknown: false,
            may_differ: is_nothing && models::find(model.name()).is_some_and(|info| info.has_initial),
            is_register: matches!(model.kind(history), Kind::Register { .. }),
            is_null_empty: model.name() == Model::name(&KeyValue),
            fits_stuck: model.start(history).accepts(&history.operation(stuck)),
        }
    }
}

impl Case<'_> {
    /// Returns the first sentence whose pattern matches, or the generic one.
    pub(crate) fn sentence(&self) -> String {
        let kinds = [
            Case::aborted_read,
            Case::remarked,
            Case::stale_read,
            Case::false_miss,
            Case::missing_append,
            Case::wrong_take,
            Case::wrong_list,
        ];
        let sentence = kinds.iter().find_map(|kind| kind(self)).unwrap_or_else(|| self.plain());
        sentence + &self.unknown_outcomes()
    }

    /// Like [`sentence`](Self::sentence), but true whatever the initial value is. `is_empty_shown` admits the patterns
    /// that take every value to come from an operation.
    #[cfg(feature = "recorded")]
    pub(crate) fn sentence_for_any_start(mut self, is_empty_shown: bool) -> String {
        self.start.may_differ = false;
        self.start.is_unknown = true;
        if is_empty_shown {
            return self.sentence();
        }
        let kinds = [Case::stale_read, Case::false_miss, Case::missing_append];
        let sentence = kinds.iter().find_map(|kind| kind(&self));
        sentence.unwrap_or_else(|| self.plain()) + &self.unknown_outcomes()
    }

    /// Returns the operation as it was known when the stuck operation returned.
    fn operation(&self, id: OperationId) -> Operation {
        self.cut.known(self.history.operation(id), id)
    }

    /// Returns the operation's return time, even if it is after the cut.
    fn returned(&self, id: OperationId) -> u64 {
        self.history.returned(id).unwrap_or(u64::MAX)
    }

    fn precedes(&self, earlier: OperationId, later: OperationId) -> bool {
        self.returned(earlier) < self.operation(later).call
    }

    /// `` `read "k" -> 3` by client 4 [1797, 1803] ``
    fn said(&self, id: OperationId) -> String {
        let Operation {
            client, call, returned, ..
        } = self.history.operation(id);
        let interval = match returned {
            Some(_) => self.history.clock().interval(call, returned),
            None => format!("[{}, …]", self.history.clock().time(call)),
        };
        let client = self.history.name_client(client);
        format!("`{}` by {client} {interval}", self.history.describe(id))
    }

    /// Formats the return time of the stuck operation.
    fn end(&self) -> String {
        self.history.clock().time(self.returned(self.stuck))
    }

    /// The operations of the key that were called by the time at which the stuck one returned.
    fn by_then(&self) -> impl Iterator<Item = OperationId> {
        let (key, end) = (self.history.key_place(self.stuck), self.returned(self.stuck));
        let is_of_key = move |id: &OperationId| self.history.key_place(*id) == key && self.history.call(*id) <= end;
        self.history.ids().filter(is_of_key)
    }

    /// Core and context, the latest call first.
    fn shown(&self) -> Vec<OperationId> {
        let mut shown: Vec<OperationId> = self.core.iter().chain(self.context).copied().collect();
        sort::by_key(&mut shown, |&id| u64::MAX - self.operation(id).call);
        shown
    }

    /// Returns whether two values are equal in the model.
    fn same(&self, one: Atom, other: Atom) -> bool {
        one == other || self.start.is_null_empty && is_empty(one) && is_empty(other)
    }

    fn remarked(&self) -> Option<String> {
        let remark = self.remark.as_ref()?;
        Some(format!("{} cannot be right: {remark}.", self.said(self.stuck)))
    }

    /// Detects an aborted read (Adya 1999, G1a): only a failed operation wrote the observed value.
    fn aborted_read(&self) -> Option<String> {
        let stuck = self.operation(self.stuck);
        let key = stuck.op.key();
        let end = self.returned(self.stuck);
        let refused = |operation: &Operation| operation.output == Some(Output::Done(false));
        let is_failed = |&id: &OperationId| refused(&self.operation(id));
        let seen = self.seen(&stuck);
        let brings_more = |&id: &OperationId| {
            let stored = stored(self.history, &self.operation(id));
            stored.iter().any(|one| seen.contains(one))
        };
        // The core must show nothing besides the aborted read.
        let others = self.core.iter().filter(|id| **id != self.stuck);
        if !self.context.iter().all(brings_more) || !others.copied().all(|id| is_failed(&id)) {
            return None;
        }
        // Failed operations were either dropped on import or recorded as rejected.
        let dropped = self.history.import().failed.iter().copied();
        let dropped = dropped.filter(|failed| failed.op.key() == key && failed.call <= end);
        let in_history = self.by_then().map(|id| self.operation(id)).filter(refused);
        let failed: Vec<Operation> = dropped.chain(in_history).collect();
        if failed.is_empty() {
            return None;
        }
        let stored: Vec<StoredValue> = self
            .by_then()
            .filter(|id| *id != self.stuck && !is_failed(id))
            .flat_map(|id| stored(self.history, &self.operation(id)))
            .chain(self.start.held.iter().copied())
            .collect();
        seen.into_iter().find_map(|seen| {
            if is_empty(seen.1) || stored.contains(&seen) {
                return None;
            }
            // A counter's increment is not one of its values.
            let is_sum = matches!(stuck.output, Some(Output::Value(Atom::Integer(_))));
            let by = failed.iter().find(|failed| {
                let adds = matches!(failed.op, Op::Add { .. });
                !(adds && is_sum) && stored_if_done(self.history, failed).contains(&seen)
            })?;
            let value = self.history.value(seen.1);
            let did = match by.op {
                Op::Append { .. } => format!("appended {value}"),
                Op::Add { .. } => format!("added {value}"),
                Op::Enqueue { .. } | Op::Push { .. } | Op::Insert { .. } => format!("put in {value}"),
                Op::Cas { .. } => format!("was to set {value} by compare-and-set"),
                Op::Txn { value: asked, .. } => {
                    let register = seen.0.map_or(Value::Null, |register| self.history.value(register));
                    let is_append = |access: &Access| matches!(*access, Access::Append(to, item) if (Some(to), item) == seen);
                    if accesses(self.history, asked).is_some_and(|accesses| accesses.iter().any(is_append)) {
                        format!("appended {value} to list {register}")
                    } else {
                        format!("wrote {value} to register {register}")
                    }
                }
                _ => format!("wrote {value}"),
            };
            Some(format!(
                "{} has {value} from an operation that failed: {} {did} and was told that it failed {}; nobody else had supplied \
                 {value} by {} (an aborted read).",
                self.said(self.stuck),
self.history.name_client(by.client),
                self.history.clock().interval(by.call, by.returned),
                self.end(),
            ))
        })
    }

    /// Detects an observed value that had been overwritten or was never written.
    fn stale_read(&self) -> Option<String> {
        let found = self.found(&self.operation(self.stuck))?;
        let of_register: Vec<bool> = OPERATIONS
            .iter()
            .map(|info| matches!(info.name, "read" | "write" | "cas"))
            .collect();
        if !self.by_then().all(|id| of_register[self.history.row(id)]) {
            return None;
        }
        let writes = |&id: &OperationId| {
            (is_empty(found) || self.history.mentions(id, found))
                && written(&self.operation(id)).is_some_and(|value| self.same(value, found))
        };
        let writers: Vec<OperationId> = self.by_then().filter(|id| writes(id) && *id != self.stuck).collect();
        let (stuck, value) = (self.said(self.stuck), self.history.value(found));
        if writers.is_empty() && !self.start.fits_stuck && !self.start.is_unknown {
            let end = self.end();
            let unless = match as_json(value) {
                Some(initial) if self.core.len() == 1 && self.may_begin_with(found) => suggest_initial(&initial),
                _ => String::new(),
            };
            return Some(format!(
                "{stuck} found {value}, which nobody had written by {end}{unless}."
            ));
        }
        let other = |id: &OperationId| {
            let operation = self.operation(*id);
            let differs = |value: Option<Atom>| value.is_some_and(|value| !self.same(value, found));
            (differs(written(&operation)) || differs(self.found_by_now(&operation)))
                && self.precedes(*id, self.stuck)
                && writers.iter().all(|&writer| self.precedes(writer, *id))
        };
        let between = self.shown().into_iter().find(other)?;
        let between_said = self.said(between);
        Some(
            match writers.iter().max_by_key(|&&writer| self.operation(writer).call) {
                Some(&writer) => format!(
                    "{stuck} began after {between_said} had returned, which began after {} had returned; {}.",
                    self.said(writer),
                    self.again(found, between)
                ),
                None if self.start.is_unknown => format!(
                    "{stuck} began after {between_said} had returned; even if the key started as {value}, nothing had \
                     restored that by {}.",
                    self.end()
                ),
                None => format!(
                    "{stuck} began after {between_said} had returned; {value} is the initial value (a stale read)."
                ),
            },
        )
    }

    /// Says whether `value`, after `between` replaced it, was rewritten by a failed write or not at all.
    fn again(&self, value: Atom, between: OperationId) -> String {
        let (key, since) = (self.operation(self.stuck).op.key(), self.operation(between).call);
        let failed = self.history.import().failed.iter().find(|failed| {
            let may_be_later = failed.returned.is_none_or(|returned| returned >= since);
            may_be_later
                && failed.call <= self.returned(self.stuck)
                && failed.op.key() == key
                && matches!(failed.op, Op::Write { value: again, .. } if self.same(again, value))
        });
        let is_later = |other: Operation| {
            other.call > self.returned(self.stuck) && written(&other).is_some_and(|again| self.same(again, value))
        };
        let shown = self.history.value(value);
        match failed {
            Some(failed) => format!(
                "{shown} was written again only by failed writes, such as that of {} {} (an aborted read)",
                self.history.name_client(failed.client),
                self.history.clock().interval(failed.call, failed.returned)
            ),
            None if self.ever().any(is_later) => format!("{shown} was not written again by {}", self.end()),
            None => format!("{shown} was never written again"),
        }
    }

    /// Returns whether the other operations allow `value` as the register's initial value.
    fn may_begin_with(&self, value: Atom) -> bool {
        let speaks_against = |id: OperationId| {
            let operation = self.operation(id);
            let found = self.found(&operation);
            let is_other = match (operation.op, operation.output) {
                (Op::Cas { from, .. }, Some(Output::Done(false))) => from == value,
                _ => written(&operation).is_some() || found.is_some_and(|found| found != value),
            };
            found.is_some_and(is_empty) || is_other && self.precedes(id, self.stuck)
        };
        self.start.may_differ && !self.by_then().any(speaks_against)
    }

    /// Returns initial values for the registers that the stuck transaction read, if those alone would explain it.
    fn implied_initial_state(&self) -> Option<String> {
        let stuck = self.operation(self.stuck);
        let has_written = !stored_if_done(self.history, &stuck).is_empty();
        if !self.start.may_differ || self.core.len() != 1 || has_written {
            return None;
        }
        let others = || self.by_then().filter(|&id| id != self.stuck);
        let read = self.seen(&stuck);
        let mut begun: Vec<StoredValue> = Vec::new();
        for &seen in &read {
            let (register, value) = seen;
            if is_empty(value) || begun.contains(&seen) {
                continue;
            }
            let is_of = |other: &StoredValue| other.0 == register;
            let is_another = |other: &StoredValue| is_of(other) && *other != seen;
            let speaks_against = |id: OperationId| {
                let operation = self.operation(id);
                let stored = stored(self.history, &operation);
                stored.contains(&seen)
                    || self.precedes(id, self.stuck) && stored.iter().any(is_of)
                    || self.seen(&operation).iter().any(is_another)
            };
            if read.iter().any(is_another) || others().any(speaks_against) {
                return None;
            }
            begun.push(seen);
        }
        let pair = |&(register, value): &StoredValue| {
            let register = as_json(self.history.value(register?))?;
            Some(format!("[{register},{}]", as_json(self.history.value(value))?))
        };
        let pairs: Vec<String> = begun.iter().map(pair).collect::<Option<_>>()?;
        (!pairs.is_empty()).then(|| format!("[{}]", pairs.join(",")))
    }

    /// Detects a compare-and-set that failed although the register held the expected value.
    fn false_miss(&self) -> Option<String> {
        let operation = self.operation(self.stuck);
        let (Op::Cas { from, .. }, Some(Output::Done(false))) = (operation.op, operation.output) else {
            return None;
        };
        let sets = |id: &OperationId| written(&self.operation(*id)) == Some(from) && self.precedes(*id, self.stuck);
        let writer = self.shown().into_iter().find(sets)?;
        let interferes = |id: OperationId| {
            let operation = self.operation(id);
            let changes = match operation.op {
                Op::Write { .. } | Op::Cas { .. } => written(&operation).is_some_and(|value| value != from),
                op => !matches!(op, Op::Read { .. }),
            };
            changes && !self.precedes(id, writer)
        };
        if self.by_then().any(interferes) {
            return None;
        }
        Some(format!(
            "{} began after {} had returned, and nothing else was written in between, so it should have found {}.",
            self.said(self.stuck),
            self.said(writer),
            self.history.value(from)
        ))
    }

    /// Detects a read of a string that lacks an earlier append.
    fn missing_append(&self) -> Option<String> {
        let Some(Output::Value(Atom::Text(text))) = self.operation(self.stuck).output else {
            return None;
        };
        let read = self.history.text(text);
        let overwrites = |id: &OperationId| !matches!(self.operation(*id).op, Op::Read { .. } | Op::Append { .. });
        let added = |id: OperationId| match self.operation(id).op {
            Op::Append {
                value: Atom::Text(added),
                ..
            } => Some(self.history.text(added)),
            _ => None,
        };
        let is_missing = |id: &OperationId| {
            added(*id).is_some_and(|added| !read.contains(added))
                && self.precedes(*id, self.stuck)
                && self.by_then().filter(overwrites).all(|other| self.precedes(other, *id))
        };
        let missing = self.shown().into_iter().find(is_missing)?;
        let piece = added(missing)?;
        let holds = |read: &Operation| matches!(read.output, Some(Output::Value(Atom::Text(text))) if self.history.text(text).contains(piece));
        Some(format!(
            "{} lacks the text of {}, which had returned before it began; nothing was written over it since.{}",
            self.said(self.stuck),
            self.said(missing),
            self.tell_fate(missing, holds)
        ))
    }

    /// Returns the value that the register must have held at `operation`, or `None` for other kinds of object.
    fn found(&self, operation: &Operation) -> Option<Atom> {
        found(operation).filter(|value| self.start.is_register || !matches!(value, Atom::List(_)))
    }

    /// Like [`found`](Self::found), but only for operations that leave the value unchanged.
    fn found_by_now(&self, operation: &Operation) -> Option<Atom> {
        self.found(operation)
            .filter(|_| matches!(operation.op, Op::Read { .. }))
    }

    /// Returns the values that the response of `operation` shows to be present.
    fn seen(&self, operation: &Operation) -> Vec<StoredValue> {
        let history = self.history;
        if let Some(value) = self.found(operation).or_else(|| taken(operation)) {
            return vec![(None, value)];
        }
        match (operation.op, operation.output) {
            (Op::Read { .. }, Some(Output::Value(Atom::List(list)))) => {
                history.list(list).iter().map(|&item| (None, item)).collect()
            }
            (
                Op::Txn {
                    value: Atom::List(asked),
                    ..
                },
                Some(Output::Value(Atom::List(read))),
            ) => {
                let register = |&access: &Atom| match access {
                    Atom::List(parts) => match *history.list(parts) {
                        [_, register] => Some(register),
                        _ => None,
                    },
                    _ => None,
                };
                let registers = history.list(asked).iter().filter_map(register);
                let read = registers.zip(history.list(read));
                read.flat_map(|(register, &value)| with_items(history, register, value))
                    .collect()
            }
            _ => Vec::new(),
        }
    }

    fn plain(&self) -> String {
        let held = match self.states {
            [] => String::new(),
            [only] => format!("; the nearest orders leave the key holding {only}"),
            [first @ .., last] => format!(
                "; the nearest orders leave the key holding {} or {last}",
                first.join(", ")
            ),
        };
        let rest = if self.core.len() == 1 {
            let unless = self
                .implied_initial_state()
                .map_or_else(String::new, |initial| suggest_initial(&initial));
            format!("Nothing could have made it true, whichever of the other operations happened{unless}.")
        } else {
            let count = self.core.len();
            format!("The {count} operations of the core contradict each other, whichever of the others happened.")
        };
        format!(
            "No order of the operations begun by time {} makes the answer of {} true{held}. {rest}",
            self.end(),
            self.said(self.stuck)
        )
    }

    /// Mentions the operations of unknown outcome that a reader might suspect.
    fn unknown_outcomes(&self) -> String {
        let end = self.returned(self.stuck);
        let seen = self.seen(&self.operation(self.stuck));
        let is_open = |id: &OperationId| {
            let operation = self.operation(*id);
            // The response might be correct if this operation took effect; the problem is that it cannot have.
            let explains = stored_if_done(self.history, &operation)
                .iter()
                .any(|one| seen.contains(one));
            !explains
                && self.returned(*id) > end
                && !matches!(operation.op, Op::Read { .. } | Op::Contains { .. } | Op::Fetch { .. })
        };
        let open: Vec<String> = self
            .shown()
            .into_iter()
            .filter(is_open)
            .take(UNKNOWN_SPOKEN_MAX)
            .map(|id| {
                let operation = self.operation(id);
                let word = if self.history.returned(id).is_none() {
                    "timed-out"
                } else {
                    "unfinished"
                };
                // With a bare acknowledgement, only the request is described.
                let output = operation.output.or(Some(Output::Ok));
                let described = self.history.describe_as(&Operation { output, ..operation });
                format!(
                    "the {word} `{described}` of {}",
                    self.history.name_client(operation.client)
                )
            })
            .collect();
        match &open[..] {
            [] => String::new(),
            open => format!(" That is so even if {} took effect.", open.join(", or ")),
        }
    }
}

fn is_empty(value: Atom) -> bool {
    matches!(value, Atom::Null | Atom::Text(TextId::EMPTY))
}

/// A value with its location: a transaction's register, or `None` for the object itself.
type StoredValue = (Option<Atom>, Atom);

/// Returns the values that `operation` may have stored; none if it was rejected.
fn stored(history: &History, operation: &Operation) -> Vec<StoredValue> {
    if operation.output == Some(Output::Done(false)) {
        Vec::new()
    } else {
        stored_if_done(history, operation)
    }
}

/// Returns the values that `operation` would store if it succeeded.
fn stored_if_done(history: &History, operation: &Operation) -> Vec<StoredValue> {
    match operation.op {
        Op::Txn { value, .. } => {
            let accesses = accesses(history, value).unwrap_or_default().into_iter();
            let stored = accesses.map(|access| match access {
                Access::Read(_) => Vec::new(),
                Access::Write(register, value) => with_items(history, register, value),
                Access::Append(register, item) => vec![(Some(register), item)],
            });
            stored.flatten().collect()
        }
        op => Vec::from_iter(op.written().map(|value| (None, value))),
    }
}

/// Pairs `register` with `value` and, if that is a list, with each of its items.
fn with_items(history: &History, register: Atom, value: Atom) -> Vec<StoredValue> {
    let items = match value {
        Atom::List(list) => history.list(list),
        _ => &[],
    };
    let all = std::iter::once(&value).chain(items);
    all.map(|&value| (Some(register), value)).collect()
}

/// Returns `value` as JSON if it is short and simple.
fn as_json(value: Value<'_>) -> Option<String> {
    let is_plain = |text: &str| text.len() <= 32 && text.chars().all(|letter| letter.is_ascii_alphanumeric());
    match value {
        Value::Integer(integer) => Some(integer.to_string()),
        Value::Text(text) if is_plain(text) => Some(format!("\"{text}\"")),
        _ => None,
    }
}

/// Suggests `--initial` with the JSON `initial`, quoted for a shell.
fn suggest_initial(initial: &str) -> String {
    let quote = if initial.starts_with(['"', '[']) { "'" } else { "" };
    format!(", unless that was the initial state: --initial {quote}{initial}{quote}")
}

/// The value that an object must have held, if it is a register.
fn found(operation: &Operation) -> Option<Atom> {
    match (operation.op, operation.output) {
        (Op::Read { .. }, Some(Output::Value(value))) => Some(value),
        (Op::Cas { from, .. }, Some(Output::Done(true))) => Some(from),
        _ => None,
    }
}

/// The value that a register may have held afterwards.
fn written(operation: &Operation) -> Option<Atom> {
    match (operation.op, operation.output) {
        (Op::Write { value, .. }, _) => Some(value),
        (Op::Cas { to, .. }, None | Some(Output::Done(true))) => Some(to),
        _ => None,
    }
}
