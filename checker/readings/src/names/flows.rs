//! Finds arguments and answers whose names say nothing: by which operations have them, and by what is read back.

use checker_core::internal::formats::{Dialect, Role, Tone, is_circumstance, separate_words, stem, words};

use super::sample::{Seen, SeenField};
use super::{Finder, only};
use crate::verbs;
use checker_core::history::OpInfo;
use checker_core::sort;

pub(super) fn takes_value(info: &OpInfo) -> bool {
    info.arguments == ["value"] && info.name != "release"
}

pub(super) fn is_read(info: &OpInfo) -> bool {
    info.arguments.is_empty() && !info.answers_done
}

fn has_elements(info: &OpInfo) -> bool {
    ["enqueue", "push", "insert", "contains", "remove", "txn", "transfer"].contains(&info.name)
}

pub(super) fn is_swap(info: &OpInfo) -> bool {
    info.name == "cas"
}

impl<'s> Finder<'s> {
    pub(super) fn count(&self, wanted: fn(&OpInfo) -> bool) -> usize {
        self.functions.iter().flatten().filter(|it| wanted(it.info())).count()
    }

    pub(super) fn list_data<'f>(&self, field: &'f SeenField, wanted: fn(&OpInfo) -> bool) -> Vec<&'f Seen> {
        let mut values = self.list_values(field, wanted);
        values.retain(|seen| seen.is_data());
        values
    }

    /// Returns the free fields whose names suggest no other meaning.
    pub(super) fn list_unnamed(&self) -> Vec<&'s SeenField> {
        let mut fields = self.list_free();
        fields.retain(|field| {
            !is_circumstance(&field.name)
                && Tone::of_text(&field.name) < Tone::Terms
                && Role::Key.rank_name(&field.name).is_none()
        });
        fields
    }

    /// Returns whether most of what reads have in `answers` was written in `values`, or by a compare-and-set.
    pub(super) fn is_read_back(&self, values: &SeenField, answers: &SeenField) -> bool {
        let fields = [Some(values), self.field(Role::To)].into_iter().flatten();
        let written = fields.flat_map(|field| self.list_data(field, |info| !info.arguments.is_empty()));
        let written = sort::distinct(written.map(|seen| seen.number));
        let read = self.list_data(answers, is_read);
        let found = read
            .iter()
            .filter(|seen| written.binary_search(&seen.number).is_ok())
            .count();
        found > 0 && 2 * found >= read.len()
    }

    /// A struct for all operations may never set the fields that have our names, and use `Amount` or `Old` and `New`.
    pub(super) fn ignore_unset(&mut self) {
        for roles in [&[Role::Value][..], &[Role::From, Role::To]] {
            let own: Vec<_> = roles.iter().filter_map(|&role| self.field(role)).collect();
            let is_used = |field: &SeenField| !field.is_unset() && !is_circumstance(&field.name);
            let is_unset = |field: &&SeenField| {
                field.is_unset()
                    && field.mentions == self.sample.records
                    && self.options.fields.iter().all(|(_, theirs)| *theirs != field.name)
            };
            // Reads need `value` if they have no other field for their answer.
            let has_answers = roles.len() > 1
                || self
                    .sample
                    .fields
                    .iter()
                    .any(|field| Role::Output.rank_name(&field.name).is_some() || field.has_stem("balances"));
            if has_answers && own.iter().all(is_unset) && self.find_named(roles[roles.len() - 1], &is_used).is_some() {
                // To ignore `value` would also ignore the field that takes its role, so it gets a name without one.
                self.options
                    .fields
                    .extend(own.iter().map(|field| ("unused".to_owned(), field.name.clone())));
            }
        }
    }

    pub(super) fn infer_value(&self) -> Option<&'s SeenField> {
        let writes = self.count(takes_value);
        if self.field(Role::Value).is_some() || writes == 0 {
            return None;
        }
        // Of two events, only the invocation need have it.
        let copies = if self.dialect == Dialect::Events { 2 } else { 1 };
        let mut fields = self.list_unnamed();
        fields.retain(|field| {
            Role::Output.rank_name(&field.name).is_none()
                && !field.is_named(words::POSITIONS_OR_INDEX)
                && copies * self.list_values(field, takes_value).len() >= writes
        });
        let travelling = fields.iter().copied().filter(|field| {
            if self.list_data(field, is_read).is_empty() {
                return self
                    .list_candidates(Role::Output)
                    .iter()
                    .any(|answers| self.may_answer(answers) && self.is_read_back(field, answers));
            }
            // Reads share the key with writes too, but a key is written more than once.
            let written = sort::distinct(self.list_data(field, takes_value).iter().map(|seen| seen.number));
            written.len() > 3
                && self.count(|info| info.name == "add") == 0
                && copies * written.len() >= writes
                && self.is_read_back(field, field)
        });
        // The amounts of a counter do not travel. An increment needs none, so there a field is no proof of one.
        let add = self.naming().function("add").ok();
        let amounts = fields.iter().copied().filter(|field| {
            (self.functions.contains(&add) || words::STEPS.contains(&stem(&field.name)))
                && self.count(is_read) > 0
                && self.list_data(field, is_read).is_empty()
                && field.given().all(|seen| matches!(seen.tone, Tone::Zero | Tone::Number))
        });
        // Nor need the elements of a set. These names may also be those of a log's text, which reads would have too.
        let named = fields
            .iter()
            .copied()
            .filter(|field| words::CONTENTS.contains(&stem(&field.name)) && self.list_data(field, is_read).is_empty());
        // What goes through a queue or a log is often put and taken in one field.
        let queued = fields.iter().copied().filter(|field| {
            field.is_named(words::ELEMENT_PAYLOADS)
                && self.count(|info| matches!(info.name, "enqueue" | "append" | "push" | "insert")) > 0
                && copies * field.count_distinct() >= writes.max(2 * copies)
                && (self.is_read_back(field, field) || self.list_data(field, is_read).is_empty())
        });
        only(travelling).or(only(amounts)).or(only(named)).or(only(queued))
    }

    /// Returns whether `-` is the driver's word for no value: operations that take none have it, and nobody writes it.
    pub(super) fn has_null_dashes(&self) -> bool {
        let dashes = self.field(Role::Value).into_iter().flat_map(|field| &field.dashes);
        let requests: Vec<_> = dashes
            .filter(|&&record| self.is_request(record))
            .filter_map(|&record| self.functions[record])
            .collect();
        requests.iter().any(|it| it.info().arguments.is_empty())
            && (self.types.is_some() || requests.iter().all(|it| !takes_value(it.info())))
    }

    /// Returns whether the file is of a set of keys, whose operations have no other argument.
    pub(super) fn has_elements_as_keys(&self) -> bool {
        self.dialect == Dialect::Operations
            && self.field(Role::Value).is_none()
            && self
                .field(Role::Key)
                .is_some_and(|field| field.is_named(words::PLAIN_KEYS) && !field.is_constant())
            && self.count(|info| matches!(info.name, "contains" | "remove")) > 0
            && self.count(|info| !matches!(info.name, "add" | "contains" | "remove")) == 0
            && self.list_unnamed().iter().all(|field| {
                Role::Output.rank_name(&field.name).is_some()
                    || !field.repeats()
                    || field.given().all(|seen| !seen.is_data())
            })
    }

    pub(super) fn may_answer(&self, field: &SeenField) -> bool {
        self.list_data(field, |info| !info.answers_value && !info.answers_done)
            .is_empty()
    }

    pub(super) fn infer_output(&self) -> Option<&'s SeenField> {
        let values = self.field(Role::Value);
        if self.field(Role::Output).is_some() || values.is_some_and(|field| !self.list_data(field, is_read).is_empty())
        {
            return None;
        }
        let has_totals = self.count(|info| matches!(info.name, "add" | "append")) > 0;
        only(self.list_unnamed().into_iter().filter(|field| {
            // What every record has alike is no answer.
            if field.is_constant() && field.given().len() == self.sample.records {
                return false;
            }
            if !has_totals {
                return self.may_answer(field) && values.is_some_and(|values| self.is_read_back(values, field));
            }
            let read = self.list_data(field, is_read);
            self.list_data(field, takes_value).is_empty()
                && !read.is_empty()
                && read
                    .iter()
                    .all(|seen| seen.tone == Tone::Number || seen.items.is_some())
        }))
    }

    /// Returns whether the file has no field for answers because no read had a value to find: each was called before a
    /// write to its key returned.
    pub(super) fn has_only_early_reads(&self) -> bool {
        let [Some(call), Some(end), Some(values), None] =
            [Role::Call, Role::Return, Role::Value, Role::Output].map(|role| self.field(role))
        else {
            return false;
        };
        let keys = self.field(Role::Key);
        let key = |seen: &Seen| Some(keys?.at(seen.record)?.number);
        let writes = self.list_values(end, |info| !info.arguments.is_empty());
        let reads = self.list_values(call, is_read);
        !reads.is_empty()
            && !self.sample.is_cut
            && self.reshape.sources.iter().all(|source| source.role == Role::Value)
            && self.list_values(values, is_read).is_empty()
            && reads.iter().all(|read| {
                writes
                    .iter()
                    .all(|write| key(write) != key(read) || read.time < write.time)
            })
    }

    /// Finds the two values of a compare-and-set. Where each value is written once, only the expected one was before.
    pub(super) fn infer_ends(&mut self) {
        let Some(values) = self.field(Role::Value) else { return };
        if self.dialect == Dialect::Events || self.field(Role::From).is_some() {
            return;
        }
        let mut fields = self.list_free();
        fields.retain(|field| {
            Role::Output.rank_name(&field.name).is_none() && self.list_data(field, |info| !is_swap(info)).is_empty()
        });
        fields.extend([values].into_iter().chain(self.field(Role::To)));
        fields.retain(|field| !self.list_data(field, is_swap).is_empty());
        let written = sort::distinct(self.list_data(values, takes_value).iter().map(|seen| seen.number));
        let (old, new): (Vec<_>, Vec<_>) = fields.into_iter().partition(|field| {
            self.list_data(field, is_swap)
                .iter()
                .any(|seen| written.binary_search(&seen.number).is_ok())
        });
        let ([old], [new]) = (&old[..], &new[..]) else { return };
        if written.len() < self.count(takes_value) || self.naming().role(&old.name) == Some(Role::To) {
            return;
        }
        self.reshape.expects_value = old.name == values.name;
        self.assign(Role::From, (old.name != values.name).then_some(old));
        self.assign(Role::To, (new.name != values.name).then_some(new));
    }

    /// Returns the only flag of the operations that must answer yes or no.
    pub(super) fn infer_flag(&self) -> Option<&'s SeenField> {
        let must_answer: fn(&OpInfo) -> bool = |info| matches!(info.name, "cas" | "contains" | "transfer");
        only(self.list_unnamed().into_iter().filter(|field| {
            field.given().all(|seen| matches!(seen.tone, Tone::True | Tone::False))
                && 2 * self.list_values(field, must_answer).len() > self.count(must_answer)
                && self
                    .list_values(field, |info| !info.answers_done)
                    .iter()
                    .all(|seen| seen.tone == Tone::False)
        }))
    }

    /// Counts the reads that share their value of `field` with a writer of what they found, and those that do not.
    pub(super) fn count_travel(&self, field: &SeenField) -> [usize; 2] {
        let mut counts = [0; 2];
        let Some(values) = self.field(Role::Value) else {
            return counts;
        };
        let part = |seen: &Seen| field.at(seen.record).map(|own| own.number);
        let writes = self.list_data(values, |info| takes_value(info) && info.name != "add");
        for read in self.list_data(self.field(Role::Output).unwrap_or(values), is_read) {
            let mut writers = writes.iter().filter(|write| write.number == read.number).peekable();
            if writers.peek().is_some() && (self.is_request(read.record) || part(read).is_some()) {
                counts[usize::from(!writers.any(|write| part(write) == part(read)))] += 1;
            }
        }
        counts
    }

    /// Returns whether `field` is named as the identifier of what the operations work on, as `pk` and `order_id` are.
    fn names_object(&self, field: &SeenField) -> bool {
        let words = separate_words(&field.name);
        let Some((noun, _)) = words
            .rsplit_once(' ')
            .filter(|(_, last)| words::KEY_SUFFIXES.contains(last))
        else {
            let is_memory = field.is_named(words::ADDRESSES) && field.given().all(|seen| seen.word.starts_with("0x"));
            return (is_memory || words::PRIMARY_KEYS.contains(&words)) && self.count(has_elements) == 0;
        };
        match noun {
            word if words::KEYED_OBJECTS.contains(word) => true,
            // As an ID, this numbers the requests.
            word if words::SEQUENCES.contains(word) => words.ends_with("name"),
            // In a collection these are the elements, and under a lock they are what its holder works on.
            word if words::ENTITIES.contains(word) => {
                self.count(has_elements) == 0 && self.count(|info| matches!(info.name, "acquire" | "generate")) == 0
            }
            word if words::STORES.contains(word) => words.ends_with("key"),
            _ => Role::Key.rank_name(noun).is_some(),
        }
    }

    /// Finds the key under a name that may also mean something else. Values must stay within it.
    pub(super) fn infer_key(&mut self) {
        if self.dialect == Dialect::Events && !self.reshape.has_own_events {
            return;
        }
        let requests = self.list_requests();
        let is_store = self.count(|info| !matches!(info.name, "read" | "write" | "cas" | "delete")) == 0;
        let key = only(self.list_free().into_iter().filter(|field| {
            // `name` and `id` have no stem.
            let is_named = stem(&field.name).is_empty() || field.is_named(words::POSSIBLE_KEYS);
            let names_object = self.names_object(field);
            if !is_named && !names_object
                || requests.iter().any(|&record| {
                    field
                        .at(record)
                        .is_none_or(|seen| seen.word.is_empty() && !names_object)
                })
            {
                return false;
            }
            let [within, across] = self.count_travel(field);
            // In a store, a path that names no operation names the object, however short the file.
            let is_path = |seen: &Seen| {
                seen.word.starts_with('/') && !seen.word.contains('?') && !seen.word.split('/').any(verbs::is_verb)
            };
            if is_store && across == 0 && field.given().all(is_path) {
                return true;
            }
            if !field.repeats() {
                return false;
            }
            // It may be the name of the client or of the operation.
            let follows = [Role::Client, Role::Op]
                .into_iter()
                .filter_map(|role| self.field(role))
                .any(|other| field.count_pairs(other) == other.count_distinct());
            let is_shown = within > 0
                || names_object && 2 * field.count_distinct() <= requests.len()
                || self.field(Role::Client).is_some() && 4 * field.count_distinct() <= self.sample.records;
            field.is_constant()
                || !follows && is_shown && 4 * across <= within && (within > 1 || self.field(Role::Client).is_some())
        }));
        self.assign(Role::Key, key);
    }
}
