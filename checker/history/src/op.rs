//! Requests and responses. A single table of operations generates the [`Op`] type and the names used in files and
//! reports.
//!
//! `checker::models` defines which operations each model accepts and what they do.

use super::{OwnedValue, Value};

/// The name and signature of an operation: one row of [`OPERATIONS`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OpInfo {
    /// The name used in files and messages.
    pub name: &'static str,
    /// The names of its arguments after the key: `value`, or `from` and `to`.
    pub arguments: &'static [&'static str],
    /// Whether the response may be a bare acknowledgement.
    pub answers_ok: bool,
    /// Whether the response may be a boolean.
    pub answers_done: bool,
    /// Whether the response may be a value.
    pub answers_value: bool,
}

/// The maximum number of arguments of an operation, excluding the key.
pub(super) const ARGUMENTS_MAX: usize = 2;

macro_rules! operations {
    ($($(#[doc = $about:literal])* $variant:ident $function:ident $name:literal
        ($($(#[doc = $meaning:literal])* $argument:ident),*) $($answer:ident)|+;)*) => {
        /// A client's request. `V` is [`Value`] on input and [`Atom`](super::Atom) inside a history.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, serde::Serialize, serde::Deserialize)]
        pub enum Op<V> {
            $($(#[doc = $about])* $variant {
                /// The object that the operation acts on. Each object is checked independently.
                key: V,
                $($(#[doc = $meaning])* $argument: V,)*
            },)*
        }

        /// The index of each operation in the table.
        enum Row { $($variant,)* }

        /// Every operation, in the order of the variants of [`Op`].
        pub const OPERATIONS: &[OpInfo] = &[$(OpInfo {
            name: $name,
            arguments: &[$(stringify!($argument)),*],
            answers_ok: OutputKind::contains(&[$(OutputKind::$answer),+], OutputKind::Ok),
            answers_done: OutputKind::contains(&[$(OutputKind::$answer),+], OutputKind::Done),
            answers_value: OutputKind::contains(&[$(OutputKind::$answer),+], OutputKind::Value),
        },)*];

        impl<'a> Op<Value<'a>> {
            $(
                #[doc = concat!("[`Op::", stringify!($variant), "`].")]
                pub fn $function(key: impl Into<Value<'a>>, $($argument: impl Into<Value<'a>>),*) -> Self {
                    Op::$variant { key: key.into(), $($argument: $argument.into(),)* }
                }
            )*
        }

        impl<V> Op<V> {
            /// The name of the operation in files and messages.
            pub fn name(&self) -> &'static str {
                self.info().name
            }

            /// Returns the operation's row in [`OPERATIONS`].
            pub fn info(&self) -> &'static OpInfo {
                &OPERATIONS[self.index()]
            }

            /// Returns the operation's index in [`OPERATIONS`].
            pub fn index(&self) -> usize {
                match self {
                    $(Op::$variant { .. } => Row::$variant as usize,)*
                }
            }
        }

        impl Op<OwnedValue> {
            /// Borrows the operation's key and arguments.
            pub fn borrowed(&self) -> Op<Value<'_>> {
                match self {
                    $(Op::$variant { key, $($argument),* } => Op::$variant {
                        key: key.as_value(),
                        $($argument: $argument.as_value(),)*
                    },)*
                }
            }
        }

        impl<V: Copy> Op<V> {
            /// Builds the operation at `row` in [`OPERATIONS`], ignoring any extra `arguments`.
            #[inline(always)]
            #[doc(hidden)]
            pub fn of(row: usize, key: V, arguments: [V; ARGUMENTS_MAX]) -> Op<V> {
                let mut arguments = arguments.into_iter();
                let mut argument = || arguments.next().expect("no row takes more");
                let _ = &mut argument;
                $(
                    if row == Row::$variant as usize {
                        return Op::$variant { key, $($argument: argument(),)* };
                    }
                )*
                unreachable!("row {row} of {}", OPERATIONS.len())
            }

            /// Returns the object that the operation acts on.
            pub fn key(&self) -> V {
                match *self {
                    $(Op::$variant { key, .. } => key,)*
                }
            }

            /// Iterates over the arguments after the key, in declaration order.
            pub fn arguments(&self) -> impl Iterator<Item = V> + use<V> {
                let arguments: [Option<V>; ARGUMENTS_MAX] = match *self {
                    $(Op::$variant { $($argument,)* .. } => padded([$($argument),*]),)*
                };
                arguments.into_iter().flatten()
            }

            /// Applies `map` to the key and each argument.
            pub fn map<W>(self, mut map: impl FnMut(V) -> W) -> Op<W> {
                match self {
                    $(Op::$variant { key, $($argument),* } => Op::$variant {
                        key: map(key),
                        $($argument: map($argument),)*
                    },)*
                }
            }

            pub(super) fn try_map<W>(self, mut map: impl FnMut(V) -> Option<W>) -> Option<Op<W>> {
                Some(match self {
                    $(Op::$variant { key, $($argument),* } => Op::$variant {
                        key: map(key)?,
                        $($argument: map($argument)?,)*
                    },)*
                })
            }
        }
    };
}

/// A kind of response that the table can allow.
#[derive(Clone, Copy)]
enum OutputKind {
    Ok = 0,
    Done = 1,
    Value = 2,
}

impl OutputKind {
    const fn contains(answers: &[OutputKind], answer: OutputKind) -> bool {
        let mut index = 0;
        while index < answers.len() {
            if answers[index] as u8 == answer as u8 {
                return true;
            }
            index += 1;
        }
        false
    }
}

fn padded<V: Copy, const N: usize>(arguments: [V; N]) -> [Option<V>; ARGUMENTS_MAX] {
    std::array::from_fn(|index| arguments.get(index).copied())
}

operations! {
    /// Return the value of a register, the total of a counter, all elements of a set or list, the balances of a bank,
    /// the state of an order.
    Read read "read" () Value;
    /// Set to `value`.
    Write write "write" (
        /// The new value.
        value
    ) Ok;
    /// Compare and set: set to `to` if the value is `from`, and report whether it was.
    Cas cas "cas" (
        /// The expected value.
        from,
        /// The new value.
        to
    ) Done;
    /// Append `value` to a string, list or log. A log returns the offset.
    Append append "append" (
        /// The suffix, item or record to append.
        value
    ) Ok | Value;
    /// Remove the key's value, optionally reporting whether there was one.
    Delete delete "delete" () Ok | Done;
    /// Add `value` to a counter, which may return the new total, or to a set, which may report whether it is new.
    Add add "add" (
        /// The amount, or the element.
        value
    ) Ok | Done | Value;
    /// Remove `value` from a set, optionally reporting whether it was present.
    Remove remove "remove" (
        /// The element to remove.
        value
    ) Ok | Done;
    /// Return whether `value` is in a set.
    Contains contains "contains" (
        /// The element to look for.
        value
    ) Done;
    /// Put `value` at the end of a queue.
    Enqueue enqueue "enqueue" (
        /// The element to enqueue.
        value
    ) Ok;
    /// Remove and return the head of a queue, or null if it is empty.
    Dequeue dequeue "dequeue" () Value;
    /// Put `value` on a stack.
    Push push "push" (
        /// The element to push.
        value
    ) Ok;
    /// Remove and return the top of a stack, or null if it is empty.
    Pop pop "pop" () Value;
    /// Put `value` into a priority queue.
    Insert insert "insert" (
        /// The element, which is its own priority.
        value
    ) Ok;
    /// Remove and return the minimum of a priority queue, or null if it is empty.
    PopMin pop_min "pop-min" () Value;
    /// Atomically execute a list of `["r", register]` and `["w", register, value]`. Returns the results of the reads,
    /// or `false` if the transaction aborted.
    Txn txn "txn" (
        /// The accesses, in execution order.
        value
    ) Value | Done;
    /// Move money: `[from, to, amount]`. Refused if `from` has insufficient funds or either account is unknown.
    Transfer transfer "transfer" (
        /// The list `[from, to, amount]`.
        value
    ) Done;
    /// Begin a saga: `[saga, from, to, amount]` takes the money from `from` and holds it.
    Reserve reserve "reserve" (
        /// The list `[saga, from, to, amount]`.
        value
    ) Done;
    /// Complete a saga: the money that it holds goes to its destination.
    Confirm confirm "confirm" (
        /// The ID of the saga to complete.
        value
    ) Done;
    /// Compensate a saga: the money that it holds is refunded.
    Cancel cancel "cancel" (
        /// The ID of the saga to compensate.
        value
    ) Done;
    /// Acquire a lock. Returns the fencing token, or null if the lock is held. A lock without tokens returns whether it
    /// was acquired.
    Acquire acquire "acquire" () Value | Done;
    /// Release the lock held with the token `value`, which is null for a lock without tokens.
    Release release "release" (
        /// The fencing token.
        value
    ) Done;
    /// Access the protected resource with the fencing token `value`. Refused once a later token has been used.
    Guard guard "guard" (
        /// The fencing token.
        value
    ) Done;
    /// Move an order between states. Refused if it is not in `from` or the table forbids the transition.
    Transition transition "transition" (
        /// The expected state.
        from,
        /// The new state.
        to
    ) Done;
    /// Return the records of a log, starting at an offset.
    Fetch fetch "fetch" (
        /// The 0-based offset of the first record.
        from
    ) Value;
    /// Return a unique identifier.
    Generate generate "generate" () Value;
}

impl<V: Copy> Op<V> {
    /// Returns the value that the operation stores under its key if it takes effect. A transaction has none of its own.
    pub fn written(&self) -> Option<V> {
        match *self {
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
}

impl OpInfo {
    /// Returns the index of the operation called `name`.
    pub fn find(name: &str) -> Option<usize> {
        OPERATIONS.iter().position(|info| info.name == name)
    }
}

/// The response to a request. `V` is [`Value`] on input and [`Atom`](super::Atom) inside a history.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, serde::Serialize, serde::Deserialize)]
pub enum Output<V> {
    /// A value, such as the result of a read, a removed element, a token or an offset.
    Value(V),
    /// A bare acknowledgement.
    Ok,
    /// Whether the operation succeeded or the predicate holds. An unsuccessful operation changes nothing.
    Done(bool),
}

impl<'a> Output<Value<'a>> {
    /// Creates an [`Output::Value`]. Pass `Value::Null` for a read that found nothing.
    pub fn value(value: impl Into<Value<'a>>) -> Self {
        Output::Value(value.into())
    }
}

impl Output<OwnedValue> {
    /// Borrows the response's value.
    pub fn borrowed(&self) -> Output<Value<'_>> {
        match self {
            Output::Value(value) => Output::Value(value.as_value()),
            Output::Ok => Output::Ok,
            Output::Done(done) => Output::Done(*done),
        }
    }
}

impl<V> Output<V> {
    /// Applies `map` to the response's value, if it has one.
    pub fn map<W>(self, mut map: impl FnMut(V) -> W) -> Output<W> {
        self.try_map(|value| Some(map(value))).expect("no value is refused")
    }

    pub(super) fn try_map<W>(self, mut map: impl FnMut(V) -> Option<W>) -> Option<Output<W>> {
        Some(match self {
            Output::Value(value) => Output::Value(map(value)?),
            Output::Ok => Output::Ok,
            Output::Done(done) => Output::Done(done),
        })
    }
}
