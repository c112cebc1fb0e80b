//! Finds out what the numbers mean with which a lock or a compare-and-set answers.

use checker_core::internal::formats::{Dialect, Role, Tone};
use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;

use super::Finder;
use super::flows::{is_swap, takes_value};
use super::sample::{Seen, SeenField};
use crate::mapping::replies::Reply;

fn is_bit(seen: &Seen) -> bool {
    matches!((seen.tone, seen.number), (Tone::Zero, _) | (Tone::Number, 1))
}

impl Finder<'_> {
    pub(super) fn find_reply(&self) -> Option<Reply> {
        let outputs = self
            .field(Role::Output)
            .filter(|_| self.dialect == Dialect::Operations)?;
        self.find_granted(outputs)
            .or_else(|| self.find_found(outputs))
            .or_else(|| self.find_found_of_pairs(outputs))
    }

    fn find_granted(&self, outputs: &SeenField) -> Option<Reply> {
        let has_tokens = self.field(Role::Value).is_some_and(|values| values.given().len() > 0);
        let answers = self.list_values(outputs, |info| info.name == "acquire");
        // A semaphore may answer with the permits that are left.
        if has_tokens
            || self.options.model.as_deref().is_some_and(|model| model != "mutex")
            || !answers.iter().all(|seen| is_bit(seen) || seen.tone.is_adverse())
        {
            return None;
        }
        // In C and in a shell, 0 is success. The answer after which clients release shows which it is.
        let mut latest = HashMap::with_hasher(FxBuildHasher);
        let mut released = [0; 2];
        for client in self.field(Role::Client)?.given() {
            let name = self.functions[client.record]?.info().name;
            let answer = outputs
                .at(client.record)
                .filter(|seen| name == "acquire" && is_bit(seen));
            if let (Some(Some(before)), "release") = (latest.insert(client.number, answer), name) {
                released[usize::from(before.number == 1)] += 1;
            }
        }
        (released[1] > 4 * released[0]).then_some(Reply::Granted)
    }

    /// As `find_found`, where the expected and the new value are a list.
    fn find_found_of_pairs(&self, outputs: &SeenField) -> Option<Reply> {
        let [Some(values), None, None] = [Role::Value, Role::From, Role::Ok].map(|role| self.field(role)) else {
            return None;
        };
        let answers = self.list_values(outputs, is_swap);
        let is_expected = |seen: &Seen| {
            values
                .at(seen.record)
                .and_then(|own| own.pair)
                .is_some_and(|[from, to]| from == seen.number && from != to)
        };
        let is_named = self
            .list_values(self.field(Role::Op)?, is_swap)
            .iter()
            .all(|seen| crate::verbs::strip(&seen.word) == "compareexchange");
        (answers
            .iter()
            .all(|seen| matches!(seen.tone, Tone::Zero | Tone::Number) && !seen.is_result)
            && answers
                .iter()
                .any(|seen| !seen.is_flag && (is_named || is_expected(seen))))
        .then_some(Reply::Found)
    }

    fn find_found(&self, outputs: &SeenField) -> Option<Reply> {
        let [Some(from), None] = [Role::From, Role::Ok].map(|role| self.field(role)) else {
            return None;
        };
        let answers = self.list_values(outputs, is_swap);
        let is_expected = |seen: &Seen| from.at(seen.record).is_some_and(|own| own.number == seen.number);
        let mut written = self
            .field(Role::Value)
            .map_or(Vec::new(), |values| self.list_values(values, takes_value));
        if answers.iter().all(|seen| is_bit(seen)) {
            // Where the register has other values too, some answer would have shown one.
            let is_open = written.into_iter().chain(from.given()).all(is_bit)
                && answers.iter().any(|seen| seen.number == 0 && is_expected(seen));
            return is_open.then_some(Reply::FoundOrFlag);
        }
        written.extend(self.list_values(self.field(Role::To).or(self.field(Role::Value))?, is_swap));
        let was_written = |seen: &Seen| seen.is_data() && written.iter().any(|own| own.number == seen.number);
        // The value after the swap would not be the expected one, and a version or a code would not have been written.
        // Where null is expected, an answer of null may be a success or none at all.
        (self.list_values(from, is_swap).len() == self.count(is_swap)
            && answers.iter().any(|seen| is_expected(seen) && !seen.is_flag)
            && answers.iter().all(|seen| seen.tone == Tone::Zero || was_written(seen)))
        .then_some(Reply::Found)
    }
}
