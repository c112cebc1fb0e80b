//! Finds the field that names the operations, and what each of its words means in this file.

use checker_core::internal::formats::{Function, Role, Tone, is_outcome, is_same_name, stem, words};
use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;

use super::sample::{Seen, SeenField};
use super::{Finder, only};
use crate::verbs;

impl Finder<'_> {
    pub(super) fn find_verbs(&mut self) {
        // A `call` may say what was called, and not when.
        let call = self
            .field(Role::Call)
            .filter(|field| field.has_stem("call") && self.naming().list_uses(&field.name).next().is_none());
        let verbs = self.list_free().into_iter().chain(call).filter(|field| {
            let is_verb = |seen: &&Seen| self.naming().function(&seen.word).is_ok() || verbs::is_verb(&seen.word);
            // A level of isolation may be called "snapshot".
            2 * field.given().filter(is_verb).count() > field.given().count()
                && !stem(&field.name).starts_with("isolation")
        });
        let verbs: Vec<_> = verbs.collect();
        let best = verbs
            .iter()
            .filter_map(|field| Some((Role::Op.rank_name(&field.name)?, *field)))
            .min_by_key(|(rank, _)| *rank);
        self.assign(Role::Op, best.map(|(_, field)| field).or(only(verbs.iter().copied())));
    }

    pub(super) fn find_operations(&mut self) -> Option<()> {
        let Some(field) = self.field(Role::Op) else {
            self.functions = vec![Some(Function::txn()); self.sample.records];
            return self.reshape.accesses.is_some().then_some(());
        };
        let words = checker_core::sort::distinct(field.given().map(|seen| &*seen.word));
        let mut company: Vec<String> = words.iter().map(|word| verbs::strip(word)).collect();
        company.extend(
            self.sample
                .fields
                .iter()
                .map(|field| format!("field {}", stem(&field.name))),
        );
        let has_lists = self
            .field(Role::Value)
            .is_some_and(|field| field.given().any(|seen| seen.items.is_some()));
        company.extend(has_lists.then(|| "lists".to_owned()));
        company.extend(self.types.map(|_| "of events".to_owned()));
        if !self.has_modifier(field) {
            company.extend(self.options.model.iter().map(|model| format!("model {model}")));
        }
        if self
            .sample
            .fields
            .iter()
            .flat_map(SeenField::given)
            .any(|seen| seen.items.is_some())
        {
            company.push("any lists".to_owned());
        }
        // Only queues have Python's `put_nowait` and `get_nowait`.
        if words.iter().any(|word| words::PYTHON_QUEUE_VERBS.contains(word)) {
            company.push("field queue".to_owned());
        }
        // `get_user` and `get_order` read different things, even under one key.
        let has_two_subjects =
            checker_core::sort::distinct(words.iter().filter_map(|word| verbs::find_subject(word))).len() > 1;
        let named = |role: Role| {
            self.sample
                .fields
                .iter()
                .find(|field| role.rank_name(&field.name).is_some())
        };
        // Items that are put and got, with neither a key nor a value beside them, are those of a queue.
        let values = self
            .sample
            .fields
            .iter()
            .filter(|field| Role::Value.rank_name(&field.name).is_some());
        if named(Role::Key).is_none()
            && only(values).is_some_and(|field| stem(&field.name) == "item")
            && words.iter().all(|word| matches!(&*verbs::strip(word), "put" | "get"))
            && self.is_each_got_once(field)
        {
            company.push("field queue".to_owned());
        }
        let answers = named(Role::Output).or(named(Role::Value));
        for word in &words {
            let verb = verbs::strip(word);
            let own = || field.given().filter(|seen| seen.word == *word);
            let count_with = |role| named(role).map(|other| own().filter_map(|seen| other.at(seen.record)).count());
            let requests = own().filter(|seen| self.is_request(seen.record)).count();
            // The other verbs may expect null, but a `replace` without an expected value takes any.
            let is_expecting = count_with(Role::From) >= Some(if verb == "replace" { requests } else { 1 });
            company.extend(is_expecting.then(|| format!("expecting {verb}")));
            let says = |tone| own().any(|seen| answers.and_then(|it| Some(it.at(seen.record)?.tone)) == Some(tone));
            // A `remove` that is told no element takes one, and such a `lookup` reads, unless they answer yes or no.
            let is_bare = count_with(Role::Value) == Some(0) && !says(Tone::True) && !says(Tone::False);
            company.extend(is_bare.then(|| format!("bare {verb}")));
            let is_replacing = self.types.is_none()
                && !is_expecting
                && named(Role::Output).is_some()
                && [Tone::Number, Tone::Label, Tone::Word].into_iter().any(says)
                && named(Role::Ok).is_none();
            company.extend(is_replacing.then(|| format!("replacing {verb}")));
            company.extend(says(Tone::Number).then(|| format!("numeric {verb}")));
        }
        self.reshape.fetches_first = company.iter().any(|word| words::FETCHING.contains(word));
        self.reshape.sets_if_absent = company.iter().any(|word| words::IF_ABSENT.contains(word));
        let meanings: Vec<_> = words
            .iter()
            .map(|word| {
                self.naming()
                    .function(verbs::find(word, &company).unwrap_or(&verbs::strip(word)))
                    .ok()
            })
            .collect();
        for (word, meaning) in words.into_iter().zip(&meanings) {
            // Beside a plain `read`, `get_status` reads something else.
            let has_twin = meanings.iter().filter(|other| *other == meaning).count() > 1;
            if (has_two_subjects || has_twin) && verbs::find_subject(word).is_some() {
                continue;
            }
            let is_named = self
                .options
                .operations
                .iter()
                .any(|(_, theirs)| is_same_name(theirs, word));
            let known = self.naming().function(word).ok();
            let verb = verbs::strip(word);
            if known.is_none() && words::IDLE.contains(&verb) {
                self.options.ignored_operations.push(word.to_owned());
            }
            if let Some(ours) = verbs::find(word, &company)
                .or(known.is_none().then_some(&*verb))
                .filter(|_| !is_named && known != Some(Function::Ignored))
                && known != self.naming().function(ours).ok()
                && !self.options.ignored_operations.iter().any(|own| own == word)
            {
                self.options.operations.push((ours.to_owned(), word.to_owned()));
                self.reshape.pops_greatest |= words::POP_MAX.contains(&verb);
                self.reshape.marks_peeks |= words::PEEKS.contains(&verb);
                self.reshape.marks_finals |= words::FINAL_READS.contains(&verb);
            }
        }
        self.functions = vec![None; self.sample.records];
        for seen in field.given() {
            self.functions[seen.record] = self.naming().function(&seen.word).ok();
        }
        // A completion need not repeat what its client has invoked.
        let mut latest = HashMap::with_hasher(FxBuildHasher);
        for client in self.field(Role::Client).into_iter().flat_map(SeenField::given) {
            if let Some(call) = latest.insert(client.number, client.record)
                && field.at(client.record).is_none()
                && !self.is_request(client.record)
            {
                self.functions[client.record] = self.functions[call];
            }
        }
        Some(())
    }

    /// Returns whether one operation has a field of words to itself, as a `pop` may have `end: max`. Then the model
    /// alone does not say what the verb means.
    fn has_modifier(&self, operations: &SeenField) -> bool {
        self.list_unnamed().into_iter().any(|field| {
            let bearers = field
                .given()
                .filter_map(|seen| Some(operations.at(seen.record)?.number));
            [Role::Value, Role::Output, Role::From, Role::To]
                .iter()
                .all(|role| role.rank_name(&field.name).is_none())
                && !is_outcome(&field.name)
                && field.repeats()
                && field.given().all(|seen| seen.tone == Tone::Word)
                && checker_core::sort::distinct(bearers).len() == 1
        })
    }

    /// Returns whether several items are got, and none twice. Reads of a register or of a map soon repeat.
    fn is_each_got_once(&self, operations: &SeenField) -> bool {
        let Some(items) = self.find_named(Role::Value, &|_| true) else {
            return false;
        };
        let mut got = Vec::new();
        let mut has_emptied = false;
        for get in operations.given().filter(|seen| verbs::strip(&seen.word) == "get") {
            match items.at(get.record) {
                Some(item) => got.push(item.number),
                None => has_emptied |= !got.is_empty(),
            }
        }
        got.len() + usize::from(has_emptied) > 2 && checker_core::sort::distinct(got.iter().copied()).len() == got.len()
    }
}
