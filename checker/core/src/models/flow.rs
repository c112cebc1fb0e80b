//! What an operation supplies and what its response uses up or shows, in terms that can be counted without an order.
//!
//! Each model keeps *stocks* of [`Token`]s, all of which start at zero. In every order that the model accepts, a stock
//! is at most what was given minus what was taken. The `refutation` module of
//! [`linearizability`](crate::linearizability) does the counting.

use crate::history::{Atom, History, Op, Operation, Output, TextId, Value};

/// Something that a model counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Token {
    /// A value at a place, such as a register of a transaction. The place of the object itself is null.
    Value(Atom, Atom),
    /// The absence of a value, or the right to issue it.
    Gap(Atom),
    /// The money in the account with this index.
    Money(usize),
    /// A size: a length, a total, a version, or the permits that are held.
    Size,
    /// The opposite of [`Size`](Self::Size). What enlarges the object takes room, which bounds the size from below.
    Room,
}

impl Token {
    /// Returns the token for a value in the object itself.
    pub fn value(value: Atom) -> Self {
        Token::Value(Atom::Null, value)
    }
}

/// One fact about an operation and the stocks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Flow<'h> {
    /// The operation may add this much. A response leaves all of its gifts as they are, or drops them all.
    Gives(Token, i128),
    /// The operation certainly removed this much. Ignored until it returns, like all flows that do not add.
    Takes(Token, i128),
    /// The stock is never below this amount. It follows the operation's take.
    Floor(Token, i128),
    /// The response shows that the stock was at least this amount.
    Shows(Token, i128),
    /// The response shows each of these values at this place, as often as it is listed.
    ShowsEach(Atom, &'h [Atom]),
    /// The object holds this value from now on, unless something gives its [gap](Token::Gap).
    Keeps(Atom),
    /// Like [`ShowsEach`](Self::ShowsEach) for the object itself, which holds nothing else.
    ShowsAll(&'h [Atom]),
    /// The response is wrong in every state.
    Never,
    /// The operation may replace a string by this one.
    Writes(TextId),
    /// The operation may append this to a string.
    Appends(TextId),
    /// The response shows this string, which must be empty or written, followed by what was appended.
    Reads(TextId),
}

/// Adds the flows of a read, write, compare-and-set or transition of a register that starts as `initial`.
pub(super) fn push_register(flows: &mut Vec<Flow<'_>>, history: &History, operation: &Operation, initial: Value<'_>) {
    let (found, written) = match (operation.op, operation.output) {
        (Op::Read { .. }, Some(Output::Value(value))) => (Some(value), None),
        (Op::Write { value, .. }, _) => (None, Some(value)),
        (Op::Cas { from, to, .. } | Op::Transition { from, to, .. }, output) if output != Some(Output::Done(false)) => {
            ((output == Some(Output::Done(true))).then_some(from), Some(to))
        }
        _ => (None, None),
    };
    flows.extend(written.map(|value| Flow::Gives(Token::value(value), 1)));
    let found = found.filter(|&value| history.value(value) != initial);
    flows.extend(found.map(|value| Flow::Shows(Token::value(value), 1)));
}

/// Adds the flows of an attempt to acquire or release one of `permits`. `done` is its outcome, if known.
pub(super) fn push_permit(flows: &mut Vec<Flow<'_>>, permits: i64, is_acquire: bool, done: Option<bool>) {
    let permits = i128::from(permits);
    // `Size` counts the permits that are held, and `Room` the free ones minus `permits`.
    let (gained, spent, floor, full) = if is_acquire {
        (Token::Size, Token::Room, -permits, permits)
    } else {
        (Token::Room, Token::Size, 0, 0)
    };
    match done {
        None => flows.push(Flow::Gives(gained, 1)),
        Some(true) => flows.extend([Flow::Gives(gained, 1), Flow::Takes(spent, 1), Flow::Floor(spent, floor)]),
        Some(false) => flows.push(Flow::Shows(gained, full)),
    }
}

/// Returns the flows of a response that shows a size of exactly `size`.
pub(super) fn show_size(size: i128) -> [Flow<'static>; 2] {
    [Flow::Shows(Token::Size, size), Flow::Shows(Token::Room, -size)]
}
