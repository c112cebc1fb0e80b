//! The messages under way, as sets that many states share.
//!
//! A message that nobody ever delivers is a lost one, so losses need no step of their own. What else a network may do,
//! the [`Repeats`] say.

use crate::table::{Map, Table, number_of};

/// How often a message may arrive.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Repeats {
    /// Any number of times: what was sent once stays under way for ever.
    Unlimited,
    /// Once, but for so many repetitions in the whole run.
    AtMost(u8),
}

/// The empty set, and a step that sends nothing.
pub const NONE: u32 = 0;

/// Every set of messages that was ever under way, or sent in one step. Messages are numbers here.
#[derive(Debug)]
pub struct Network {
    repeats: Repeats,
    sets: Table<Box<[u32]>>,
    /// (set, message that arrives and is gone, set that is sent) → set.
    changes: Map<(u32, u32, u32), u32>,
}

impl Network {
    /// Nothing is under way.
    pub fn new(repeats: Repeats) -> Self {
        let mut sets = Table::new();
        sets.number(Box::default());
        Self {
            repeats,
            sets,
            changes: Map::default(),
        }
    }

    /// Whether what has arrived stays under way.
    pub fn keeps(&self) -> bool {
        self.repeats == Repeats::Unlimited
    }

    /// The number of this set, whose messages are in any order.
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

    /// What is under way after `set` when `arrived` is gone and `sent` has joined.
    pub fn after(&mut self, set: u32, arrived: Option<u32>, sent: u32) -> u32 {
        if arrived.is_none() && sent == NONE {
            return set;
        }
        let key = (set, arrived.map_or(u32::MAX, |arrived| arrived), sent);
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

    /// How many different sets there were.
    pub fn len(&self) -> u32 {
        number_of(self.sets.len())
    }
}
