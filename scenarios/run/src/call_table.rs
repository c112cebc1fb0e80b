//! The calls that real programs have made during the faults, with their answers and the effects that they were given.
//!
//! A *pair* is a call and an effect that it could get. The table is kept among the counts of an [`Activity`], so the
//! tables of many runs add up like all else.

use crate::activity::{Activity, Counter};
use simulator::internal::call::CallEffect;

/// Stands between the name of a call and an answer or an effect. No name has it.
const SEPARATOR: char = '\t';

/// What runs have seen of one call.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CallRow {
    /// Such as `api → db: COMMIT`, or `db: rename log-#.tmp`.
    pub name: String,
    /// How often it was made.
    pub made: u64,
    /// Each kind of answer that it has got, such as a status of HTTP, with its count.
    pub answers: Vec<(String, u64)>,
    /// Each effect that it could get, with how often it has.
    pub effects: Vec<(CallEffect, u64)>,
}

impl CallRow {
    /// Adds the row to a run's counts.
    pub fn count(&self, counts: &mut Activity) {
        let name = &self.name;
        Counter::CallMade.add(counts, name, self.made);
        for (answer, count) in &self.answers {
            Counter::CallAnswered.add(counts, &format!("{name}{SEPARATOR}{answer}"), *count);
        }
        for (effect, count) in &self.effects {
            Counter::CallStruck.add(counts, &format!("{name}{SEPARATOR}{}", effect.name()), *count);
        }
    }

    /// Returns the rows of all calls, in alphabetical order.
    pub fn list(counts: &Activity) -> Vec<Self> {
        let mut rows = Vec::new();
        for (name, made) in Counter::CallMade.list(counts) {
            rows.push(Self {
                name: name.to_owned(),
                made,
                ..Self::default()
            });
        }
        for (counter, subject, count) in counts.iter() {
            let Some((name, detail)) = subject.split_once(SEPARATOR) else {
                continue;
            };
            let Ok(index) = rows.binary_search_by(|row| row.name.as_str().cmp(name)) else {
                continue;
            };
            let row = &mut rows[index];
            match (counter, CallEffect::from_name(detail)) {
                (Counter::CallAnswered, _) => row.answers.push((detail.to_owned(), count)),
                (Counter::CallStruck, Some(effect)) => {
                    let place = row.effects.partition_point(|(other, _)| *other < effect);
                    row.effects.insert(place, (effect, count));
                }
                _ => {}
            }
        }
        rows
    }
}
