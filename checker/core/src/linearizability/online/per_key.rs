//! What an online check remembers about each key.

use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;

use crate::history::Atom;

/// A map from keys to `T`. Only a list depends on `T`, so the map's code is compiled once and not for every model.
#[derive(Clone, Debug)]
pub(super) struct PerKey<T> {
    places: Places,
    values: Vec<T>,
}

/// Numbers the keys in the order of their first use.
#[derive(Clone, Debug, Default)]
struct Places(HashMap<Atom, u32, FxBuildHasher>);

impl Places {
    fn find_or_add(&mut self, key: Atom) -> usize {
        let next = u32::try_from(self.0.len()).expect("fewer than 2^32 keys");
        *self.0.entry(key).or_insert(next) as usize
    }

    fn find(&self, key: Atom) -> usize {
        *self.0.get(&key).expect("an operation on the key was called") as usize
    }
}

impl<T> PerKey<T> {
    pub(super) fn new() -> Self {
        PerKey {
            places: Places::default(),
            values: Vec::new(),
        }
    }

    /// Returns the value of `key`, which starts as `initial`.
    pub(super) fn get_or_add(&mut self, key: Atom, initial: impl FnOnce() -> T) -> &mut T {
        let place = self.places.find_or_add(key);
        if place == self.values.len() {
            self.values.push(initial());
        }
        &mut self.values[place]
    }

    /// Returns the value of `key`, which must have been added.
    pub(super) fn get_mut(&mut self, key: Atom) -> &mut T {
        &mut self.values[self.places.find(key)]
    }

    pub(super) fn values(&self) -> &[T] {
        &self.values
    }
}
