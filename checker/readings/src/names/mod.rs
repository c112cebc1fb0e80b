//! Finds our fields and operations under the names that a driver has for them, from the first records of its file.
//!
//! The operation and the type of an event are found by their values. Any other field needs values that fit and no
//! rival. A usual name decides among rivals. Without one, `frame` finds the times and the client by how operations
//! overlap, and `flows` the arguments and answers by how values travel.
//!
//! The result is what `--field` and `--op` would say, so the importer holds the whole file to it, and refuses the file
//! where nothing is found. `sources`, `reshape`, `folded`, `transactions` and `statements` do what those options
//! cannot.

mod flows;
mod folded;
mod frame;
mod note;
mod operations;
mod previous;
mod replies;
mod reshape;
mod results;
mod sample;
mod sources;
mod statements;
mod transactions;
mod verbs;

use std::sync::Arc;

use reshape::{Reshape, Reshaper};

use checker_core::history::{HistoryError, Note, OpInfo, ReadOptions};
use checker_core::internal::formats::{
    Dialect, Function, Named, Naming, Preview, Role, Tone, is_circumstance, is_outcome, stem,
};
use flows::is_read;
use sample::{Sample, Seen, SeenField};

struct Finder<'s> {
    sample: &'s Sample,
    options: ReadOptions,
    dialect: Dialect,
    /// The field that has the type of an event.
    types: Option<&'s SeenField>,
    reshape: Reshape,
    /// What each record of the sample does, if that is known.
    functions: Vec<Option<Function>>,
    /// How many of the fields in `options` the user has named.
    given_fields: usize,
}

/// Returns the names and shapes that the start of `file` shows, unless they are all ours.
pub(super) fn find(file: &mut Preview<'_>, options: &ReadOptions) -> Result<Option<Named>, HistoryError> {
    let mut sample = take_sample(file, options)?;
    if let Some(place) = sample.find_wrapped() {
        file.enter_array(place);
        sample = take_sample(file, options)?;
    }
    let mut reshape = Reshape {
        folded: sample.list_folded(),
        ..Reshape::default()
    };
    if !reshape.folded.is_empty() {
        let mut unfolding = options.clone();
        unfolding.adapter = Some(Arc::new(Reshaper::new(reshape.clone())));
        sample = take_sample(file, &unfolding)?;
    }
    reshape.skips_remarks = sample.has_remarks;
    Ok(find_in(&sample, options, reshape))
}

fn take_sample(file: &mut Preview<'_>, options: &ReadOptions) -> Result<Sample, HistoryError> {
    let mut sample = Sample::default();
    file.look(options, &mut |record| sample.add(record))?;
    Ok(sample)
}

/// Returns the field that says whether a record is a call or a return.
fn find_types(sample: &Sample) -> Option<&SeenField> {
    let kinds = |field: &SeenField| {
        field
            .given()
            .map(|seen| verbs::find_type(&seen.word))
            .collect::<Vec<_>>()
    };
    let fields = sample.fields.iter().filter(|field| {
        // As operations, `send` and `recv` are those of a channel.
        let is_of_channel =
            field.given().all(|seen| verbs::is_verb(&seen.word)) && field.is_named("op operation method action");
        let kinds = kinds(field);
        !is_of_channel
            && !kinds.contains(&None)
            && kinds.contains(&Some("invoke"))
            && kinds.iter().any(|kind| *kind != Some("invoke"))
    });
    let mut fields: Vec<_> = fields.collect();
    // A log's message may say the same in other words.
    fields.dedup_by(|one, other| kinds(one) == kinds(other));
    only(fields.into_iter())
}

fn find_in(sample: &Sample, options: &ReadOptions, reshape: Reshape) -> Option<Named> {
    let types = find_types(sample);
    let mut finder = Finder {
        sample,
        options: options.clone(),
        dialect: if types.is_some() {
            Dialect::Events
        } else {
            Dialect::Operations
        },
        types,
        reshape,
        functions: Vec::new(),
        given_fields: options.fields.len(),
    };
    finder.assign(Role::Type, types);
    finder.ignore_unset();
    finder.find_frame()?;
    // A driver that has its own words for events does not follow Knossos in what a read of null means.
    let has_own_types = types.is_some_and(|field| {
        field
            .given()
            .any(|seen| verbs::find_type(&seen.word) != Some(&seen.word.to_ascii_lowercase()))
    });
    finder.reshape.has_own_events =
        has_own_types || types.is_some() && finder.options.fields.len() > options.fields.len();
    finder.find_operations()?;
    finder.find_arguments();
    finder.find_answers();
    finder.infer_key();
    finder.infer_client();
    finder.find_sources();
    finder.reshape.reply = finder.find_reply();
    finder.reshape.transaction_id = finder.find_transaction_id();
    finder.reshape.omits_answers = finder.has_only_early_reads();
    let unit = finder.find_unit();
    // In a map, null is an answer like any other. Knossos's registers have no field for a key, and no deletes.
    let has_deletes = finder.functions.iter().flatten().any(|it| it.info().name == "delete");
    let is_of_log = finder.count(|info| info.name == "append") > 0
        && finder
            .list_free()
            .iter()
            .any(|field| field.is_named("offset position pos lsn from"));
    let is_of_map = types.is_some() && (finder.field(Role::Key).is_some() || has_deletes || is_of_log);

    let Finder {
        options: mut found,
        reshape,
        ..
    } = finder;
    let fields = found.fields.iter().skip(options.fields.len());
    let pairs = fields.chain(found.operations.iter().skip(options.operations.len()));
    let mut parts: Vec<String> = pairs.map(|(ours, theirs)| format!("`{theirs}` is `{ours}`")).collect();
    parts.extend(
        found
            .ignored_operations
            .iter()
            .skip(options.ignored_operations.len())
            .map(|name| format!("`{name}` changes nothing")),
    );
    parts.extend(reshape.describe());
    if let Some((unit, name)) = unit {
        found.unit = Some(unit);
        parts.push(format!("times are in {name} unless `--unit` is given"));
    }
    if (reshape.has_own_events || is_of_map) && !found.drops_nil_reads && !found.keeps_nil_reads {
        found.keeps_nil_reads = true;
        parts.push("a read of null found no value".to_owned());
    }
    let note = Note::new(
        "names",
        parts.join(", ") + " (`--field`, `--ignore-field` and `--op` override)",
    );

    if reshape != Reshape::default() {
        found.adapter = Some(Arc::new(Reshaper::new(reshape)));
    }
    (!parts.is_empty()).then(|| Named {
        options: found,
        note: note.guessed(),
    })
}

fn only<T>(mut items: impl Iterator<Item = T>) -> Option<T> {
    items.next().filter(|_| items.next().is_none())
}

impl<'s> Finder<'s> {
    fn naming(&self) -> Naming<'_> {
        Naming::new(Some(self.dialect), &self.options)
    }

    fn field(&self, role: Role) -> Option<&'s SeenField> {
        self.sample
            .fields
            .iter()
            .find(|field| self.naming().role(&field.name) == Some(role))
    }

    /// Returns the fields that have no role yet.
    fn list_free(&self) -> Vec<&'s SeenField> {
        let is_free =
            |field: &&SeenField| self.naming().role(&field.name).is_none() && !self.options.ignores_field(&field.name);
        self.sample.fields.iter().filter(is_free).collect()
    }

    /// Returns the one free field that has a usual name for `role`, and `fits`.
    fn find_named(&self, role: Role, fits: &dyn Fn(&SeenField) -> bool) -> Option<&'s SeenField> {
        let mut fields = self.list_free();
        fields.retain(|field| role.rank_name(&field.name).is_some() && fits(field));
        // One that is always null is no rival, and nor is an argument that is always 0.
        let is_argument = matches!(role, Role::Value | Role::From | Role::To);
        only(fields.iter().copied().filter(|field| is_argument && !field.is_unset()))
            .or(only(fields.iter().copied().filter(|field| field.given().len() > 0)))
            .or(only(fields.into_iter()))
    }

    fn assign(&mut self, role: Role, field: Option<&SeenField>) {
        if let Some(field) = field.filter(|_| self.field(role).is_none()) {
            self.options
                .fields
                .push((self.dialect.name(role).to_owned(), field.name.clone()));
        }
    }

    /// Returns the values that `field` has in the operations that are `wanted`.
    fn list_values<'f>(&self, field: &'f SeenField, wanted: fn(&OpInfo) -> bool) -> Vec<&'f Seen> {
        field
            .given()
            .filter(|seen| self.functions[seen.record].is_some_and(|it| wanted(it.info())))
            .collect()
    }

    /// Returns whether `record` is a whole operation or an invocation.
    fn is_request(&self, record: usize) -> bool {
        let kind = self.types.and_then(|field| field.at(record));
        kind.is_none_or(|seen| verbs::find_type(&seen.word) == Some("invoke"))
    }

    fn list_requests(&self) -> Vec<usize> {
        (0..self.sample.records)
            .filter(|&record| self.is_request(record))
            .collect()
    }

    /// Finds who did what, and when.
    fn find_frame(&mut self) -> Option<()> {
        self.find_verbs();
        // Beside a list of accesses, a `kind` or a `type` may be a label or the outcome, which the readings judge.
        if !self.find_transactions() {
            self.assign(Role::Op, self.find_named(Role::Op, &|_| true));
        }

        // A client that is too coarse has overlapping operations, which the importer refuses.
        let clients = self
            .list_free()
            .into_iter()
            .filter_map(|field| Some((Role::Client.rank_name(&field.name)?, field)));
        // A logger's `caller` is a line of source code.
        let clients: Vec<_> = clients
            .filter(|(_, field)| !(field.is_named("caller") && field.given().all(|seen| seen.word.contains(".go:"))))
            .collect();
        if clients.len() == 1 || !self.options.needs_sessions {
            let best = clients
                .into_iter()
                .min_by_key(|(rank, field)| (field.is_constant(), *rank));
            let best = best.map(|(_, field)| field);
            self.assign(
                Role::Client,
                best.map(|client| self.find_request_id(client).unwrap_or(client)),
            );
        }
        if self.dialect == Dialect::Events {
            self.replace_process();
            self.assign(Role::Time, self.find_named(Role::Time, &SeenField::is_time));
            return Some(());
        }
        self.find_times()
    }

    fn find_arguments(&mut self) {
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
            .filter(|field| is_on_all(field) && !has_pairs);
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
                        "update" | "next" => role == Role::To,
                        // Rust's atomics call it so. Elsewhere it is the value that was found.
                        "current" => {
                            role == Role::From
                                && self.field(Role::Op).is_some_and(|verbs| {
                                    verbs.given().any(|seen| verbs::strip(&seen.word) == "compareexchange")
                                })
                        }
                        // Only an invocation shows that this is no answer.
                        "prev" | "prevvalue" => {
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
                Dialect::Events => self.reshape.ends[index] = field.map(|field| field.name.clone()),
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
            .filter(|field| matches!(&*stem(&field.name), "args" | "arguments" | "params"))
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

    fn find_answers(&mut self) {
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
                .filter(|field| matches!(&*stem(&field.name), "found" | "exists" | "present") && is_flag(field)),
        );
        self.reshape.found = found.map(|field| field.name.clone());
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
            self.reshape.answer = output.map(|field| field.name.clone());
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
            self.reshape.has_guessed_flags = flag.is_some_and(|flag| !flag.is_named("inserted stored created"));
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
}
