//! When two states of the properties are the same: what a search over all runs has to know, to go on from one of them
//! only.
//!
//! The hash of [`Properties`](super::Properties) covers all that a later verdict may depend on. It is derived, field by
//! field; here is what cannot be: maps, whose order says nothing, and the event in which a node last changed its
//! configuration, which matters within that event alone.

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

/// The same for equal maps, in whichever order they were filled.
fn hash_map<K: Hash, V: Hash, H: Hasher>(map: &HashMap<K, V, FxBuildHasher>, state: &mut H) {
    let sum = map
        .iter()
        .fold(0u64, |sum, entry| sum.wrapping_add(FxBuildHasher.hash_one(entry)));
    (map.len(), sum).hash(state);
}
