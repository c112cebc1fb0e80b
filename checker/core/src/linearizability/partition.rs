//! Partitions a history by key, so that each key is checked separately (Herlihy and Wing 1990, theorem 1:
//! linearizability is local).

use super::methods::lowering::NONE;
use crate::history::{History, OperationId};

/// The operations of each key.
pub struct Partitions {
    /// Grouped by key, in history order within each key.
    ids: Vec<OperationId>,
    /// End of each key in `ids`; keys in the order of their first operation.
    ends: Vec<u32>,
    /// For each key of the history, its index in `ends`.
    places: Vec<u32>,
}

impl Partitions {
    pub fn new(history: &History) -> Self {
        let mut places = vec![NONE; history.keys().len()];
        // Holds first each key's operation count, then its next free position, and finally its end.
        let mut ends: Vec<u32> = Vec::new();
        for key in history.key_places() {
            let place = &mut places[key as usize];
            if *place == NONE {
                *place = ends.len() as u32;
                ends.push(0);
            }
            ends[*place as usize] += 1;
        }
        if ends.len() < 2 {
            let ids = history.ids().collect();
            return Partitions { ids, ends, places };
        }
        let mut start = 0;
        for end in &mut ends {
            start += std::mem::replace(end, start);
        }
        let Some(first) = history.ids().next() else {
            unreachable!("a history of several keys has operations")
        };
        let mut ids = vec![first; history.len()];
        for (id, key) in history.ids().zip(history.key_places()) {
            let next = &mut ends[places[key as usize] as usize];
            ids[*next as usize] = id;
            *next += 1;
        }
        Partitions { ids, ends, places }
    }

    /// Returns the number of keys.
    #[expect(clippy::len_without_is_empty, reason = "no caller asks that")]
    pub fn len(&self) -> usize {
        self.ends.len()
    }

    /// The operations of the key at `index`.
    pub fn get(&self, index: usize) -> &[OperationId] {
        let start = index.checked_sub(1).map_or(0, |before| self.ends[before]);
        &self.ids[start as usize..self.ends[index] as usize]
    }

    /// Returns the index of the partition that contains `id`.
    pub fn of(&self, history: &History, id: OperationId) -> usize {
        self.places[history.key_place(id) as usize] as usize
    }
}
