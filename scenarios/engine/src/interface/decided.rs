//! The agreement property of any replicated log, Raft or not: all nodes decide the same entry at each index, and a
//! decision is never undone.
//!
//! Each node keeps a [`Decided`] and pushes every entry that it considers decided. Register [`DecidedAgrees`] as a
//! custom property to check the nodes against each other:
//!
//! ```ignore
//! OwnProperty::new::<DecidedAgrees>(DecidedAgrees::NAME, DecidedAgrees::ABOUT)
//! ```

use crate::logbook::digest;
use crate::system::{Broken, Moment, Property};
use simulator::{NodeId, Process};
use std::collections::BTreeMap;

/// A node's decided log prefix, stored as a hash chain.
#[derive(Clone, Debug, Default)]
pub struct Decided {
    /// The number of entries covered by a snapshot. Only their final digest is known.
    start: u64,
    /// The digest of the log up to each entry. The first element is the snapshot's digest.
    chain: Vec<u64>,
}

/// For [`System::inspect`](crate::system::System::inspect): the number of decided entries.
impl serde::Serialize for Decided {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_u64(self.len())
    }
}

impl Decided {
    /// Returns the number of decided entries.
    pub fn len(&self) -> u64 {
        self.start + (self.chain.len() as u64).saturating_sub(1)
    }

    /// Returns whether no entry has been decided.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns the digest of all decided entries. Include it in snapshots.
    pub fn hash(&self) -> u64 {
        self.chain.last().copied().unwrap_or_default()
    }

    /// Records the content of the next decided entry.
    pub fn push(&mut self, content: &[u8]) {
        if self.chain.is_empty() {
            self.chain.push(0);
        }
        self.chain.push(digest(content, self.hash()));
    }

    /// Replaces the log with a snapshot that covers `len` entries whose digest is `hash`.
    pub fn install(&mut self, len: u64, hash: u64) {
        (self.start, self.chain) = (len, vec![hash]);
    }
}

/// The agreement property. For each log length, it remembers the digest from the first node that decided that far.
#[derive(Clone, Debug, Default)]
pub struct DecidedAgrees {
    first: BTreeMap<u64, u64>,
    /// The log length up to which each node has been checked.
    compared: BTreeMap<NodeId, u64>,
}

impl DecidedAgrees {
    /// The property's name in scenarios and reports.
    pub const NAME: &'static str = "decided-agrees";
    /// The property's one-line description.
    pub const ABOUT: &'static str = "all nodes decide the same entry at each index, and no decision is undone";
}

impl<P: Process + AsRef<Decided>> Property<P> for DecidedAgrees {
    fn judge(&mut self, moment: &Moment<'_, P>) -> Result<(), Broken> {
        let Some((node, process)) = moment.node() else {
            return Ok(());
        };
        let decided = process.as_ref();
        let (now, compared) = (decided.len(), self.compared.entry(node).or_default());
        if moment.has_restarted() {
            *compared = 0;
        }
        if now < *compared {
            let message = format!("{node} knew {compared} entries to be decided, and now {now}");
            return Err(Broken::new("moved-back", message).of(node));
        }
        let from = (*compared).max(decided.start);
        for (len, hash) in (from..).zip(&decided.chain[(from - decided.start) as usize..]) {
            if *self.first.entry(len).or_insert(*hash) != *hash {
                let message = format!(
                    "{node} takes another entry for decided at index {} than was decided there first",
                    len.saturating_sub(1)
                );
                return Err(Broken::new("another-entry", message).of(node));
            }
        }
        *compared = now;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_snapshot_stands_for_the_entries_that_it_covers() {
        let (mut one, mut other) = (Decided::default(), Decided::default());
        assert!(one.is_empty());
        one.push(b"a");
        one.push(b"b");
        other.install(one.len(), one.hash());
        one.push(b"c");
        other.push(b"c");
        assert_eq!((one.len(), one.hash()), (3, other.hash()));
        assert_eq!(other.len(), 3);
    }
}
