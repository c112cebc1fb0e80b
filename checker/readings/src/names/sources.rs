//! Finds the arguments and answers that have another field for each operation, as in `add delta` and `read total`.
//!
//! This runs last, and only for an operation to which the fields of the whole file give none.

use checker_core::internal::formats::{Dialect, Function, Role, Tone, is_outcome, stem, words};

use super::flows::{is_read, takes_value};
use super::sample::{Seen, SeenField};
use super::{Finder, only};
use crate::mapping::shape::Source;

fn is_integer(seen: &Seen) -> bool {
    matches!(seen.tone, Tone::Zero | Tone::Number)
}

impl<'s> Finder<'s> {
    pub(super) fn find_sources(&mut self) {
        let mut functions = Vec::new();
        for &function in self.functions.iter().flatten() {
            if matches!(function, Function::Row(_) | Function::Step(_)) && !functions.contains(&function) {
                functions.push(function);
            }
        }
        for role in [Role::Value, Role::From, Role::Output] {
            for &function in &functions {
                // The user's own field for this operation stands, and so does one for all that this operation has.
                let is_stated = self
                    .reshape
                    .sources
                    .iter()
                    .any(|own| own.function == function && own.role == role)
                    || self.is_stated(role)
                        && self.field(role).is_some_and(|field| {
                            self.list_own(field, function)
                                .iter()
                                .any(|seen| self.is_request(seen.record))
                        });
                let field = match role {
                    _ if is_stated => None,
                    Role::Value => self.find_argument(function),
                    Role::From => self.find_offset(function),
                    _ => self.find_answer(function),
                };
                // A flag that is never false is left out when it would be, as Go's `omitempty` has it.
                if let Some(flag) = field
                    && self.dialect == Dialect::Events
                    && function.info().name == "cas"
                    && flag.given().all(|seen| seen.tone == Tone::True)
                {
                    self.reshape.flag.get_or_insert_with(|| flag.name.clone());
                } else if let Some(name) = field.map(|field| field.name.clone()) {
                    self.reshape
                        .unanswered
                        .retain(|own| role == Role::Value || *own != function.info().name);
                    self.reshape.sources.push(Source { function, role, name });
                }
            }
        }
    }

    fn list_own<'f>(&self, field: &'f SeenField, function: Function) -> Vec<&'f Seen> {
        field
            .given()
            .filter(|seen| self.functions[seen.record] == Some(function))
            .collect()
    }

    /// Returns where a fetch begins. Ours reads to the end of the log, so it must have no limit.
    fn find_offset(&self, function: Function) -> Option<&'s SeenField> {
        if function.info().name != "fetch" || self.dialect == Dialect::Events || self.field(Role::From).is_some() {
            return None;
        }
        let mut fields = self.list_free();
        fields.retain(|field| !self.list_own(field, function).is_empty());
        if fields
            .iter()
            .any(|field| field.is_named(words::BATCH_SIZES) || stem(&field.name).starts_with("max"))
        {
            return None;
        }
        fields.retain(|field| field.is_named(words::FETCH_STARTS));
        fields.extend(self.field(Role::Value));
        only(fields.into_iter().filter(|field| {
            let own = self.list_own(field, function);
            !own.is_empty() && own.into_iter().all(is_integer)
        }))
    }

    /// Returns the tokens of a lock that cannot do without them. Those of any other are left to the readings.
    fn find_token(&self, function: Function, role: Role) -> Option<&'s SeenField> {
        let is_fenced = self.options.model.as_deref() == Some("lock") || self.count(|info| info.name == "guard") > 0;
        let is_given = self
            .field(role)
            .is_some_and(|field| !self.list_own(field, function).is_empty());
        only(self.list_free().into_iter().filter(|field| {
            is_fenced
                && !is_given
                && field.is_named(words::TOKEN_STEMS)
                && field.given().all(is_integer)
                && !self.list_own(field, function).is_empty()
        }))
    }

    /// Returns the identifiers that were generated. No other field may look like them, since `id` may be the request's.
    fn find_identifier(&self) -> Option<&'s SeenField> {
        let mut fields = self.list_unnamed();
        fields.retain(|field| 2 * field.count_distinct() > self.sample.records);
        let field = only(fields.into_iter())?;
        let is_row_number = field
            .given()
            .all(|seen| (0..=self.sample.records as i64).contains(&seen.number))
            && !field.repeats();
        let is_named = stem(&field.name).is_empty() || field.is_named(words::GENERATED_IDS);
        (is_named && !is_row_number).then_some(field)
    }

    /// Returns whether reads have in `field` the states between which transitions go.
    pub(super) fn has_states(&self, field: &SeenField) -> bool {
        let ends = [Role::From, Role::To].into_iter().filter_map(|role| self.field(role));
        let states: Vec<_> = ends
            .flat_map(|end| self.list_values(end, |info| info.name == "transition"))
            .collect();
        let read = self.list_values(field, is_read);
        2 * read
            .iter()
            .filter(|seen| states.iter().any(|state| state.number == seen.number))
            .count()
            > read.len()
    }

    fn find_argument(&self, function: Function) -> Option<&'s SeenField> {
        if matches!(function.info().name, "release" | "guard") {
            return self.find_token(function, Role::Value);
        }
        let (own, others): (Vec<_>, Vec<_>) = self
            .list_requests()
            .into_iter()
            .partition(|&record| self.functions[record] == Some(function));
        // In events, `value` may hold only answers, beside a field for the element of a set.
        let has_only_answers = self
            .field(Role::Value)
            .is_some_and(|field| field.given().all(|seen| !self.is_request(seen.record)));
        if has_only_answers
            && self.dialect == Dialect::Events
            && matches!(function, Function::Row(_))
            && matches!(function.info().name, "add" | "remove" | "contains")
            && let Some(element) =
                only(self.list_free().into_iter().filter(|field| {
                    field.is_named(words::MEMBERS) && own.iter().all(|&record| field.at(record).is_some())
                }))
        {
            return Some(element);
        }
        let mut fields = self.list_unnamed();
        // What every operation has is rather its key or its number.
        fields.retain(|field| {
            takes_value(function.info())
                && !(field.is_unset() && field.mentions == self.sample.records && self.field(Role::Value).is_some())
                && own.iter().all(|&record| field.at(record).is_some())
                && (field.has_stem("delta")
                    || others
                        .iter()
                        .any(|&record| field.at(record).is_none_or(|seen| !seen.is_data())))
        });
        let values = self
            .field(Role::Value)
            .map_or(Vec::new(), |field| self.list_own(field, function));
        // Beside an amount, a `value` is the total. An `n` that is always the same may count rows.
        let amount = only(fields.iter().copied().filter(|field| {
            function.info().name == "add"
                && (field.is_named(words::AMOUNTS) || field.has_stem("n") && field.given().any(|seen| seen.number > 1))
                && self.list_data(field, is_read).is_empty()
                && field.given().chain(values.iter().copied()).all(is_integer)
                && (values.is_empty()
                    || self.field(Role::Value).is_some_and(|values| {
                        self.list_values(values, is_read).into_iter().any(is_integer)
                            && own
                                .iter()
                                .any(|&at| values.at(at).map(|it| it.number) != field.at(at).map(|it| it.number))
                    }))
        }));
        if amount.is_some() || !values.is_empty() || matches!(function, Function::Step(_)) {
            return amount;
        }
        only(fields.into_iter().filter(|field| {
            Role::Value.rank_name(&field.name).is_some()
                || field.is_named(words::PAYLOADS)
                || self
                    .field(Role::Value)
                    .is_some_and(|answers| self.is_read_back(field, answers))
        }))
    }

    fn find_answer(&self, function: Function) -> Option<&'s SeenField> {
        let info = function.info();
        if info.name == "acquire"
            && let Some(token) = self.find_token(function, Role::Output)
        {
            return Some(token);
        }
        let is_answered = self.sample.fields.iter().any(|field| {
            let own = self.list_own(field, function);
            match self.naming().role(&field.name) {
                Some(Role::Ok) => info.answers_done && info.name != "add" && !own.is_empty(),
                Some(Role::Value) => info.arguments.is_empty() && !own.is_empty(),
                role => {
                    (role == Some(Role::Output) || self.reshape.answer.as_ref() == Some(&field.name)) && !own.is_empty()
                }
            }
        });
        only(self.list_free().into_iter().filter(|field| {
            let own = self.list_own(field, function);
            let is_asked = self.dialect == Dialect::Events && own.iter().any(|seen| self.is_request(seen.record));
            !is_answered && !own.is_empty() && !is_asked && self.is_answer(field, &own, function)
        }))
    }

    /// Returns whether `own`, the values of `field` in the records of `function`, are what that operation answers.
    fn is_answer(&self, field: &SeenField, own: &[&Seen], function: Function) -> bool {
        let are_integers = own.iter().all(|seen| is_integer(seen));
        let is_total = are_integers && field.is_named(words::TOTALS);
        let has_lists = self.sample.fields.iter().any(|field| {
            self.list_values(field, |info| is_read(info) || info.name == "fetch")
                .iter()
                .any(|seen| seen.items.is_some())
        });
        match function.info().name {
            "generate" => self.find_identifier().is_some_and(|found| found.name == field.name),
            "fetch" => own.iter().all(|seen| seen.items.is_some()) && !is_outcome(&field.name),
            "read" if self.has_states(field) => true,
            "read" if self.count(|info| info.name == "transfer") > 0 => {
                own.len() == field.given().len()
                    && own
                        .iter()
                        .all(|seen| !seen.entries.is_empty() || seen.items.is_some() && field.has_stem("balances"))
            }
            "cas" | "transition" | "transfer" if field.is_named(words::AFFECTED_ROWS) => {
                own.iter().all(|seen| seen.is_flag)
            }
            "remove" => field.has_stem("removed") && own.iter().all(|seen| seen.is_flag) && !field.is_constant(),
            // A flag that reads and writes have too says whether there was an error.
            "cas" | "contains" | "acquire" | "transition" | "transfer" | "guard" => {
                (Role::Ok.rank_name(&field.name).is_some()
                    || field.is_named(words::STORED_FLAGS)
                    || function.info().name == "contains" && field.is_named(words::FOUND_FLAGS))
                    && own.iter().all(|seen| matches!(seen.tone, Tone::True | Tone::False))
                    && self.list_values(field, |info| !info.answers_done).is_empty()
            }
            // These models have no use for a total or an offset.
            "add" | "append" if matches!(self.options.model.as_deref(), Some("set" | "append-list" | "kv")) => false,
            "add" => {
                is_total
                    && !has_lists
                    && !field.has_stem("count")
                    && self.count(|info| matches!(info.name, "contains" | "remove")) == 0
            }
            "append" => {
                has_lists && are_integers && field.has_stem("offset") && own.iter().any(|seen| seen.number == 0)
            }
            "read" if self.count(|info| matches!(info.name, "add" | "append")) > 0 => {
                is_total && !has_lists
                    || own.iter().all(|seen| seen.items.is_some())
                        && self.list_values(field, takes_value).is_empty()
                        && !is_outcome(&field.name)
            }
            _ => {
                is_read(function.info())
                    && self.sample.fields.iter().any(|values| {
                        self.reshape
                            .sources
                            .iter()
                            .any(|source| source.role == Role::Value && source.name == values.name)
                            && (values.name == field.name || self.may_answer(field) && self.is_read_back(values, field))
                    })
            }
        }
    }
}
