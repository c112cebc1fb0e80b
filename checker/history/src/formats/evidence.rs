//! What an importer keeps of a file beside its operations, without judging it.

use super::edn::Form;
use super::records::role::Role;
use super::text::form::spell;
use super::text::name::separate_words;
use super::text::tone::{Tone, is_circumstance};
use super::words::{self, Words};
use crate::op::Output;
use crate::operation::{Operation, OperationId};
use crate::value::{Atom, SHOWN_CHARS_MAX};

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Evidence {
    /// The line in which each operation begins.
    pub lines: Vec<u32>,
    pub columns: Vec<Column>,
    pub signs: Vec<(OperationId, Sign)>,
    /// The words that a table has in cells which its operations do not use. They can only mean null.
    pub fillers: Vec<Atom>,
    /// If puts name a version: the same operations on a register that holds `[version, value]`.
    pub versioned: Vec<Operation>,
    /// The failed operations whose error is a timeout: their index among the failed ones, and their line.
    pub timeouts: Vec<(usize, u64)>,
    /// Whether the file has events in a syntax that is not Jepsen's, so that Jepsen's conventions need not hold.
    pub has_foreign_events: bool,
    /// Whether the file has events with Jepsen's types, which say how an operation ended.
    pub has_typed_outcomes: bool,
    pub has_events: bool,
    /// Whether the user has said which outcomes are unknown or failed.
    pub has_stated_outcomes: bool,
    pub is_table: bool,
    /// Whether the answers yes and no come from a flag whose name does not say which is which.
    pub has_guessed_flags: bool,
    /// Whether an operation is called `put`, as those of maps and of queues are.
    pub has_puts: bool,
    /// Whether a client may call an operation in the tick in which its last one returned.
    pub may_have_ties: bool,
    /// The line of the first read of nil in a file of events.
    pub nil_read_line: Option<u64>,
    /// Whether nothing but the order of the lines tells the time.
    pub is_untimed: bool,
    /// Whether the lines give only each client's own order.
    pub has_no_times: bool,
    /// Whether a reading has replaced tokens or offsets by their ranks.
    pub is_ranked: bool,
    /// Whether a reading has left out what it cannot check.
    pub is_partial: bool,
    /// Whether what was imported as `pop-min` takes the greatest element.
    pub pops_greatest: bool,
    /// The first line whose time does not follow the order of the file.
    pub disordered_line: u64,
    /// Whether `ok` is true where it can only mean "no error", on any read, and on a read that found nothing.
    pub has_needless_ok: bool,
    pub has_ok_on_reads: bool,
    pub has_ok_without_value: bool,
}

/// The values of one field without a role.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Column {
    pub name: String,
    /// Whether its name says where, how often or how fast an operation was served.
    pub is_circumstance: bool,
    /// Whether its name is a usual one for a key.
    pub is_named_as_key: bool,
    /// Whether its name says that it tells how an operation ended.
    pub is_named_as_outcome: bool,
    /// In the order of the file. An operation has two if both of its events have the field.
    pub cells: Vec<Cell>,
    /// Its first few values as a condition would spell them, by the number of their cells.
    pub spellings: Vec<(i64, String)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Cell {
    pub id: OperationId,
    pub tone: Tone,
    /// The integer, or a hash of any other value.
    pub number: i64,
    /// Whether it came with the answer, so that it is no part of the request.
    pub is_late: bool,
}

/// Something about one operation that only the whole file explains.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Sign {
    /// The cell of this role was read as null, but holds this text.
    NullWord(Role, Atom),
    /// The completion's value would be this answer, unless it only repeats or acknowledges the request.
    Echo(Output<Atom>),
    /// The invocation of an increment names no amount.
    NoAmount,
    /// A decrement has a negative amount, and was read as an increment.
    NegativeDecrement,
    /// The answer was taken from `ok`, although the operation needs none.
    AnswerInOk,
    /// It ended at this time with an error, and its outcome was made unknown.
    Error(Option<u64>),
    /// It is an event's read of nil, and was kept as a read of null.
    NilRead,
    /// A read has `ok` false and a zero value.
    BlankWithoutOk,
    /// It has returned without the field for its answer, which was read as null or as no.
    NoOutput,
}

impl Column {
    pub(super) fn keep_spelling(&mut self, number: i64, value: &Form<'_>) {
        const SPELLINGS_MAX: usize = 16;
        if self.spellings.len() < SPELLINGS_MAX
            && self.spellings.iter().all(|(own, _)| *own != number)
            && let Some(text) = spell(value)
                .filter(|text| text.len() <= SHOWN_CHARS_MAX && !text.contains(['&', '*', '|', '`', '\'', '\n']))
        {
            self.spellings.push((number, text.into_owned()));
        }
    }

    /// A known field is a column only where its operation has no use for it, so the user cannot have it ignored.
    pub fn is_of_known_field(&self) -> bool {
        matches!(self.name.split('.').next(), Some("ok" | "output" | "value"))
    }

    /// Unlike `is_circumstance`, this does not go by values that look like the names of machines.
    pub fn is_named_as_circumstance(&self) -> bool {
        is_circumstance(&self.name)
    }

    pub fn is_named_as_lifetime(&self) -> bool {
        self.is_named(words::LIFETIMES)
    }

    /// Returns whether its name has one of `words`.
    pub fn is_named(&self, words: Words) -> bool {
        separate_words(&self.name).split(' ').any(|word| words.contains(word))
    }

    /// Returns whether its name has `word`.
    pub fn has_word(&self, word: &str) -> bool {
        separate_words(&self.name).split(' ').any(|own| own == word)
    }
}

impl Evidence {
    /// Returns whether Jepsen wrote the file. Its values then have the types that the system gave them.
    pub fn is_of_jepsen(&self) -> bool {
        self.has_typed_outcomes && !self.has_foreign_events
    }

    #[inline]
    pub fn bytes(&self) -> usize {
        let cells: usize = self.columns.iter().map(|column| size_of_val(&column.cells[..])).sum();
        cells + size_of_val(&self.lines[..]) + size_of_val(&self.signs[..]) + size_of_val(&self.versioned[..])
    }

    pub fn list_signed(&self, sign: Sign) -> Vec<OperationId> {
        let signed = self.signs.iter().filter(|(_, own)| *own == sign);
        signed.map(|(id, _)| *id).collect()
    }
}
