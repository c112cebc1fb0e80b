//! State hashing, which lets an exhaustive search explore only one of several equivalent states.
//!
//! The hash of [`Properties`](super::Properties) covers everything that a later verdict may depend on. Most of it is
//! derived. The manual implementations here ignore the order of maps, and the event in which a node last changed its
//! configuration, which only matters within that event.

use std::hash::{BuildHasher, Hash, Hasher};

use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;

use super::configuration::Membership;
use super::exactly_once::ExactlyOnce;
use super::log_matching::LogMatching;
use super::read_freshness::ReadFreshness;

impl Hash for Membership {
    fn hash<H: Hasher>(&self, state: &mut H) {
        (self.placed(), self.active(), self.told()).hash(state);
    }
}

impl Hash for LogMatching {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.latest.hash(state);
        hash_map(&self.older, state);
    }
}

impl Hash for ReadFreshness {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.asked.iter().for_each(|asked| hash_map(asked, state));
    }
}

impl Hash for ExactlyOnce {
    fn hash<H: Hasher>(&self, state: &mut H) {
        hash_map(&self.commands, state);
    }
}

/// Hashes a map independently of its iteration order.
fn hash_map<K: Hash, V: Hash, H: Hasher>(map: &HashMap<K, V, FxBuildHasher>, state: &mut H) {
    let sum = map
        .iter()
        .fold(0u64, |sum, entry| sum.wrapping_add(FxBuildHasher.hash_one(entry)));
    (map.len(), sum).hash(state);
}
