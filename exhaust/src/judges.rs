//! Judges, each state of one once. A judge may be large, so only those are kept whole that a state of the frontier
//! still needs; of the others their numbers are.

use crate::System;
use crate::table::{Map, fingerprint, number_of};

/// Every state in which a judge was.
pub struct Judges<S: System> {
    numbers: Map<u128, u32>,
    judges: Vec<Option<S::Judge>>,
    /// (judge, notes) → judge.
    heard: Map<(u32, u32), u32>,
    /// How often a judge was told something.
    hearings: u64,
}

impl<S: System> Judges<S> {
    pub fn new() -> Self {
        Self {
            numbers: Map::default(),
            judges: Vec::new(),
            heard: Map::default(),
            hearings: 0,
        }
    }

    /// The number of a judge, who is kept.
    pub fn admit(&mut self, judge: S::Judge) -> u32 {
        let next = number_of(self.judges.len());
        let number = *self.numbers.entry(fingerprint(&judge)).or_insert(next);
        if number == next {
            self.judges.push(Some(judge));
        } else {
            self.judges[number as usize].get_or_insert(judge);
        }
        number
    }

    /// The judge that this one becomes by hearing these notes, the `number`-th, of a node.
    pub fn hear(
        &mut self,
        system: &S,
        judge: u32,
        node: usize,
        number: u32,
        notes: &S::Notes,
    ) -> Result<u32, S::Violation> {
        if let Some(after) = self.heard.get(&(judge, number))
            && self.judges[*after as usize].is_some()
        {
            return Ok(*after);
        }
        self.hearings += 1;
        let before = &self.judges[judge as usize];
        let mut after = before.clone().expect("the judge of a state of the frontier is kept");
        system.hear(&mut after, self.hearings, node, notes)?;
        let after = self.admit(after);
        self.heard.insert((judge, number), after);
        Ok(after)
    }

    /// Keeps only these judges whole.
    pub fn keep(&mut self, needed: impl Iterator<Item = u32>) {
        let mut is_needed = vec![false; self.judges.len()];
        needed.for_each(|judge| is_needed[judge as usize] = true);
        for (judge, is_needed) in self.judges.iter_mut().zip(is_needed) {
            if !is_needed {
                *judge = None;
            }
        }
    }

    pub fn len(&self) -> usize {
        self.judges.len()
    }
}
