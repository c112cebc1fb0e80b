//! A machine's table of connections. Every read, write, packet and timer looks one up, so that takes no search.

use crate::connection::Connection;
use crate::packet::Link;
use slab::Slab;
use std::sync::atomic::Ordering::Relaxed;

/// Names one end of a connection. Keys are ordered by the connection's number, and then by the end.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Key {
    /// Twice the connection's number, plus the end. No two ends in a run have the same.
    pub(super) serial: u64,
    /// Its place in the table. That may since have gone to another connection, or belong to a process that has ended.
    slot: usize,
}

impl Key {
    /// `end` is 0 for the end that has connected, and 1 for the one that accepts.
    #[inline]
    pub(super) fn of(link: &Link, end: usize) -> Self {
        Self {
            serial: 2 * link.id + end as u64,
            slot: link.slots[end].load(Relaxed),
        }
    }

    /// Returns the connection's number, which traces show.
    pub fn id(self) -> u64 {
        self.serial / 2
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct Connections(Slab<(Key, Connection)>);

impl Connections {
    pub fn insert(&mut self, connection: Connection) -> Key {
        let entry = self.0.vacant_entry();
        connection.link.slots[connection.end].store(entry.key(), Relaxed);
        let key = Key::of(&connection.link, connection.end);
        entry.insert((key, connection));
        key
    }

    #[inline]
    pub fn get(&self, key: Key) -> Option<&Connection> {
        let (owner, connection) = self.0.get(key.slot)?;
        (owner.serial == key.serial).then_some(connection)
    }

    #[inline]
    pub fn get_mut(&mut self, key: Key) -> Option<&mut Connection> {
        let (owner, connection) = self.0.get_mut(key.slot)?;
        (owner.serial == key.serial).then_some(connection)
    }

    pub fn remove(&mut self, key: Key) {
        if self.get(key).is_some() {
            self.0.remove(key.slot);
        }
    }

    pub fn list_mut(&mut self) -> impl Iterator<Item = &mut Connection> {
        self.0.iter_mut().map(|(_, (_, connection))| connection)
    }

    pub fn list_by_slot(&self) -> impl Iterator<Item = &(Key, Connection)> {
        self.0.iter().map(|(_, entry)| entry)
    }

    /// Returns the connections in the order of their keys.
    pub fn list(&self) -> impl Iterator<Item = &Connection> {
        let mut entries: Vec<_> = self.list_by_slot().collect();
        entries.sort_unstable_by_key(|(key, _)| *key);
        entries.into_iter().map(|(_, connection)| connection)
    }
}
