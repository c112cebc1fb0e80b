//! The messages in flight, stored as sets that many states share.
//!
//! A message that is never delivered is lost, so loss needs no step of its own. [`Repeats`] controls duplication.

use crate::growth;
use crate::table::{Map, Table, number_of};

/// How often a message may arrive.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Repeats {
    /// Any number of times: a sent message stays in flight forever.
    Unlimited,
    /// Once, plus at most this many duplicate deliveries in the whole run.
    AtMost(u8),
}

/// The id of the empty set, which also represents a step that sends nothing.
pub const NONE: u32 = 0;

/// Every set of messages that was ever in flight or sent in one step. Messages are represented by ids.
#[derive(Debug)]
pub struct Network {
    repeats: Repeats,
    sets: Table<Box<[u32]>>,
    /// (set, delivered message to remove, sent set) → set.
    changes: Map<(u32, u32, u32), u32>,
}

impl Network {
    /// Creates a network with nothing in flight.
    pub fn new(repeats: Repeats) -> Self {
        let mut sets = Table::new();
        sets.number(Box::default());
        Self {
            repeats,
            sets,
            changes: Map::default(),
        }
    }

    /// Returns whether delivered messages stay in flight.
    pub fn keeps(&self) -> bool {
        self.repeats == Repeats::Unlimited
    }

    /// Returns the id of the set of `messages`, which may be in any order.
    pub fn set(&mut self, mut messages: Vec<u32>) -> u32 {
        messages.sort_unstable();
        if self.keeps() {
            messages.dedup();
        }
        self.sets.number(messages.into()).0
    }

    pub fn messages(&self, set: u32) -> &[u32] {
        self.sets.get(set)
    }

    /// Returns `set` with `arrived` removed and `sent` added.
    pub fn after(&mut self, set: u32, arrived: Option<u32>, sent: u32) -> u32 {
        if arrived.is_none() && sent == NONE {
            return set;
        }
        let key = (set, arrived.unwrap_or(u32::MAX), sent);
        if let Some(after) = self.changes.get(&key) {
            return *after;
        }
        let mut messages = self.messages(set).to_vec();
        if let Some(at) = arrived.and_then(|arrived| messages.iter().position(|message| *message == arrived)) {
            messages.remove(at);
        }
        messages.extend_from_slice(self.messages(sent));
        let after = self.set(messages);
        self.changes.insert(key, after);
        after
    }

    /// Forgets all results of [`after`](Self::after) if there are more than `most`.
    pub fn trim_cache(&mut self, most: usize) {
        if self.changes.len() > most {
            self.changes.clear();
        }
    }

    /// See [`growth`].
    pub fn foresee_growth(&self) -> usize {
        self.sets.foresee_growth() + growth::of_map(&self.changes)
    }

    /// Returns the number of distinct sets seen.
    pub fn len(&self) -> u32 {
        number_of(self.sets.len())
    }
}
