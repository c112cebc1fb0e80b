//! Finds the changes that answer with the value that was there before.

use checker_core::internal::formats::{Role, Tone, words};

use super::Finder;
use crate::mapping::previous::is_if_absent;
use crate::verbs;

impl Finder<'_> {
    /// Returns the file's words for the operations that answer so. Only a write if absent shows that the map is of this
    /// kind; without one, the readings judge what writes answer.
    pub(super) fn list_answering_previous(&self) -> Vec<String> {
        let [Some(operations), Some(values), Some(outputs), None] =
            [Role::Op, Role::Value, Role::Output, Role::Ok].map(|role| self.field(role))
        else {
            return Vec::new();
        };
        let changes = self.list_values(operations, |info| matches!(info.name, "write" | "delete" | "cas"));
        let mut words = checker_core::sort::distinct(changes.iter().map(|seen| &*seen.word));
        let mut swaps = words.clone();
        swaps.retain(|word| words::SWAPPING.contains(&verbs::strip(word)));
        words.retain(|word| {
            let own = changes.iter().filter(|seen| seen.word == *word);
            let own_count = own.clone().count();
            let answers: Vec<_> = own.filter_map(|seen| outputs.at(seen.record)).collect();
            // Java's `putIfAbsent` has null for yes, so beside a null a 1 is a value.
            let has_nulls = verbs::strip(word) == "putifabsent" && own_count > answers.len();
            // Words for yes and no were never written, and some libraries answer with the new value.
            answers.iter().any(|seen| {
                (!seen.is_flag || has_nulls && seen.tone == Tone::Number)
                    && values.given().any(|value| value.number == seen.number)
            }) && answers
                .iter()
                .all(|seen| seen.is_data() && values.at(seen.record).is_none_or(|new| new.number != seen.number))
        });
        if !words.iter().any(|word| is_if_absent(word)) {
            words.clear();
        }
        words.into_iter().chain(swaps).map(str::to_owned).collect()
    }
}
