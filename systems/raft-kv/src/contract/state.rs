//! The hash of the state machine and the codes of its replies can be trusted. The properties `state-determinism` and
//! `exactly-once` compare nothing else, so a hash that misses a difference would blind them on all nodes alike.

use super::super::store::{Store, code};
use super::{Applied, Verdict};
use raft_core::Index;
use squall_run::operation::{Key, Value};
use std::collections::BTreeMap;

/// The whole store is read at this entry, and whenever the log has doubled. An error in the hash stays in it.
const FIRST_AUDIT: Index = 32;

#[derive(Clone, Debug, Default)]
pub struct State {
    /// The hash after the last command, unless the state machine was restored since.
    hash: Option<u64>,
    /// Each value with its hash at the last audit.
    values: BTreeMap<Key, (Value, u64)>,
}

impl State {
    pub fn check(&mut self, index: Index, applied: &Applied, store: &Store) -> Verdict {
        let before = self.hash.replace(store.hash());
        require!(
            !applied.effect || before != self.hash,
            "hash-blind",
            "has the same hash after executing entry {index}"
        );
        if index >= FIRST_AUDIT && index.is_power_of_two() {
            self.audit(store)?;
        }
        Ok(())
    }

    #[cold]
    fn audit(&mut self, store: &Store) -> Verdict {
        let (hash, due) = (store.hash(), store.rehash());
        require!(
            hash == due,
            "hash-stale",
            "has the hash {hash:#x} for a state that hashes to {due:#x}"
        );
        for (key, value, hash) in store.hashed_values() {
            let before = self.values.insert(key, (value.clone(), hash));
            require!(
                before.is_none_or(|before| before.1 != hash || before.0 == *value),
                "hash-blind",
                "has one hash for two values of k{key}"
            );
        }
        for ((one, hash), (next, next_hash)) in store.hashed_sessions().zip(store.hashed_sessions().skip(1)) {
            require!(
                hash != next_hash,
                "hash-blind",
                "has two sessions whose hashes cancel out"
            );
            require!(
                one == next || code(one) != code(next),
                "hash-blind",
                "has one code for the replies \"{one}\" and \"{next}\""
            );
        }
        Ok(())
    }
}
