//! Finds the key, the arguments and the answers.

use checker_core::history::OpInfo;
use checker_core::internal::formats::{Dialect, Meaning, Role, Tone, is_circumstance, is_outcome, stem, words};

use super::flows::is_read;
use super::sample::{Seen, SeenField};
use super::{Finder, only};
use crate::verbs;

impl Finder<'_> {
    pub(super) fn find_arguments(&mut self) {
        let operations = self
            .functions
            .iter()
            .flatten()
            .filter(|it| !matches!(it.info().name, "txn" | "transfer"))
            .count();
        let is_on_all = |field: &SeenField| {
            operations > 0
                && 2 * field.given().count() >= self.sample.records
                && (self.dialect == Dialect::Events || field.given().count() == operations)
        };
        let has_pairs = self.dialect == Dialect::Events && !self.reshape.has_own_events;
        // Any further one is read as a part of the key.
        let keys = self
            .list_free()
            .into_iter()
            .filter(|field| is_on_all(field) && !has_pairs && !self.may_be_replica(field));
        let keys = keys.filter_map(|field| Some((Role::Key.rank_name(&field.name)?, field)));
        // A count that differs in every record is no key, whatever it is called.
        let key = keys.filter(|(_, field)| field.repeats()).min_by_key(|(rank, _)| *rank);
        self.assign(Role::Key, key.map(|(_, field)| field));

        let has_ends = |info: &OpInfo| info.arguments.len() == 2 || info.name == "transfer";
        for (role, index) in [(Role::From, 0), (Role::To, 1)] {
            let field = self.find_named(role, &|field| {
                let is_needed = self.functions.iter().flatten().any(|it| has_ends(it.info()));
                is_needed
                    && field.given().filter(|seen| seen.tone != Tone::Zero).count()
                        <= self.list_values(field, has_ends).len()
            });
            let field = field.or_else(|| {
                only(self.list_free().into_iter().filter(|field| {
                    let is_named = match &*stem(&field.name) {
                        word if words::NEXT_VALUES.contains(word) => role == Role::To,
                        // Rust's atomics call it so. Elsewhere it is the value that was found.
                        "current" => {
                            role == Role::From
                                && self.field(Role::Op).is_some_and(|verbs| {
                                    verbs.given().any(|seen| verbs::strip(&seen.word) == "compareexchange")
                                })
                        }
                        // Only an invocation shows that this is no answer.
                        word if words::EXPECTED_VALUES.contains(word) => {
                            role == Role::From
                                && self.types.is_some()
                                && field.given().any(|seen| self.is_request(seen.record))
                        }
                        _ => false,
                    };
                    is_named && (1..=self.list_values(field, has_ends).len()).contains(&field.given().len())
                }))
            });
            match self.dialect {
                Dialect::Operations => self.assign(role, field),
                Dialect::Events => {
                    self.reshape.ends[index] = self.reshape.ends[index]
                        .take()
                        .or(field.map(|field| field.name.clone()));
                }
            }
        }
        let value = self.find_named(Role::Value, &|field| {
            // What reads are invoked with, such as the `member` of a cluster, is no value.
            let is_asked = |seen: &&Seen| self.types.is_some() && self.is_request(seen.record) && !seen.word.is_empty();
            let is_server = is_circumstance(&field.name)
                && self.list_data(field, is_read).iter().any(|seen| !seen.word.is_empty())
                && self.count(|info| matches!(info.name, "dequeue" | "pop" | "pop-min")) == 0;
            !is_server
                && !self.list_values(field, |info| !info.arguments.is_empty()).is_empty()
                && !self.list_data(field, is_read).iter().any(is_asked)
        });
        // The new value of a compare-and-set may share its field with that of a write.
        let new = self.find_named(Role::To, &|field| {
            !self.list_values(field, |info| info.name == "write").is_empty()
        });
        self.assign(Role::Value, value.or(new));
        self.assign(Role::Value, self.infer_value());
        self.infer_ends();
        self.reshape.has_null_dashes = self.has_null_dashes();
        self.reshape.has_elements_as_keys = self.has_elements_as_keys();
        if let Some(field) = self
            .field(Role::Value)
            .filter(|field| words::ARGUMENT_LISTS.contains(&stem(&field.name)))
            && field.given().all(|seen| seen.items.is_some())
        {
            self.reshape.lists_arguments = true;
        }
        let swaps = self
            .functions
            .iter()
            .flatten()
            .filter(|it| it.info().name == "cas")
            .count();
        self.reshape.omits_from = self
            .field(Role::From)
            .is_some_and(|field| field.mentions < swaps && field.mentions == field.given().len());
        self.reshape.joins_ends = self.field(Role::From).is_none()
            && self.reshape.ends[0].is_none()
            && self.field(Role::Value).is_some_and(|field| {
                self.list_values(field, |info| info.name == "cas")
                    .iter()
                    .any(|seen| seen.has_ends)
                    && !self
                        .list_values(field, |info| info.name == "write")
                        .iter()
                        .any(|seen| seen.has_ends)
            });
        self.reshape.swaps_in_value = self.field(Role::From).is_some()
            && self.field(Role::To).is_none()
            && self.functions.iter().flatten().any(|it| it.info().name == "cas");
    }

    pub(super) fn find_answers(&mut self) {
        // A `result` that says "ok" of reads is a status.
        let output = self.find_named(Role::Output, &|field| {
            if self.count(|info| info.name == "txn") == self.sample.records {
                // So is one that has words for transactions, whose results are lists.
                return field
                    .given()
                    .any(|seen| seen.word.is_empty() || seen.word.starts_with(['[', '{']) || seen.is_result);
            }

            !self
                .list_values(field, is_read)
                .iter()
                .any(|seen| seen.tone == Tone::Success)
        });
        let output = output.or_else(|| self.infer_output());
        let is_flag = |field: &SeenField| field.given().all(|seen| seen.is_flag);
        let found = only(
            self.list_free()
                .into_iter()
                .filter(|field| words::FOUND_FLAGS.contains(&stem(&field.name)) && is_flag(field)),
        );
        self.reshape.found = found
            .filter(|flag| !self.options.has_rule(Meaning::Absent) && !self.denies_answer(flag, output))
            .map(|field| field.name.clone());
        let is_wrapped = output
            .or(self.field(Role::Output))
            .is_some_and(|field| field.given().any(|seen| seen.is_result));
        self.reshape.unwraps_results = is_wrapped;
        let has_answers_in_value = self.field(Role::Value).is_some_and(|field| {
            self.list_values(field, is_read)
                .iter()
                .any(|seen| seen.tone != Tone::Zero && !self.reshape.lists_arguments)
        });
        let has_answers = |field: &SeenField| !self.list_values(field, is_read).is_empty();
        if has_answers_in_value && output.is_some_and(has_answers) {
            return;
        }
        if self.dialect == Dialect::Events {
            self.reshape.answer = self.reshape.answer.take().or(output.map(|field| field.name.clone()));
            return;
        }
        self.reshape.answers_in_value = has_answers_in_value
            && output
                .or(self.field(Role::Output))
                .is_some_and(|field| !has_answers(field));
        self.assign(Role::Output, output);
        self.reshape.answer_previous = self.list_answering_previous();
        let must_answer: fn(&OpInfo) -> bool = |info| info.answers_done && !info.answers_ok && info.name != "txn";
        let has_flags = self.field(Role::Output).is_some_and(|field| {
            self.list_values(field, must_answer)
                .iter()
                .any(|seen| seen.tone == Tone::False)
        });
        let ok = self.find_named(Role::Ok, &|field| {
            is_flag(field) && !self.list_values(field, must_answer).is_empty()
        });
        self.assign(Role::Ok, ok.filter(|_| !has_flags));

        // A lock that blocks has no answer. Other operations may have theirs in a status, which the readings judge.
        let has_status = self
            .list_free()
            .iter()
            .any(|field| is_outcome(&field.name) && !self.has_states(field));
        if !has_status
            && self.field(Role::Ok).is_none()
            && self
                .field(Role::Output)
                .is_none_or(|field| self.list_values(field, must_answer).is_empty())
        {
            let flag = self.infer_flag();
            // These names say which value is yes.
            self.reshape.has_guessed_flags = flag.is_some_and(|flag| !flag.is_named(words::CREATED_FLAGS));
            self.assign(Role::Ok, flag);
        }
        let answers = [Role::Ok, Role::Output]
            .into_iter()
            .filter_map(|role| self.field(role))
            .flat_map(SeenField::given);
        let answered: Vec<_> = answers
            .filter(|seen| !seen.tone.is_adverse())
            .map(|seen| self.functions[seen.record])
            .collect();
        for name in ["acquire", "release", "cas", "transfer", "transition"] {
            let may_block = !matches!(name, "cas" | "transition");
            let function = self.naming().function(name).ok();
            if self.functions.contains(&function) && !answered.contains(&function) && (has_status || may_block) {
                self.reshape.unanswered.push(name);
            }
        }
    }

    /// Returns whether `flag` is false on a read that has a value. What that means is for the readings to weigh.
    fn denies_answer(&self, flag: &SeenField, output: Option<&SeenField>) -> bool {
        let Some(answers) = output.or(self.field(Role::Output)).or(self.field(Role::Value)) else {
            return false;
        };
        self.list_values(flag, is_read)
            .iter()
            .any(|seen| seen.number == 0 && answers.at(seen.record).is_some_and(Seen::is_data))
    }

    /// Returns whether `field` groups keys, as a database does, and one of its values is only ever read. As the key it
    /// would hide a replica that gets no write, so the readings must weigh it.
    fn may_be_replica(&self, field: &SeenField) -> bool {
        let written = self.list_values(field, |info| !info.arguments.is_empty());
        field.is_named(words::NAMESPACES)
            && self
                .list_values(field, is_read)
                .iter()
                .any(|read| written.iter().all(|seen| seen.number != read.number))
    }
}
