//! Finds our fields and operations under the names that a driver has for them, from the first records of its file.
//!
//! The operation and the type of an event are found by their values. Any other field needs values that fit and no
//! rival. A usual name decides among rivals. Without one, `frame` finds the times and the client by how operations
//! overlap, and `flows` the arguments and answers by how values travel.
//!
//! The result is only a proposal of options, beside those of the user, which stand unless `unused` finds that they
//! match nothing. For a file that is refused all the same, `draft` makes a bolder one, which the user must confirm.

mod draft;
mod flows;
mod frame;
mod operations;
mod previous;
mod replies;
mod sample;
mod sources;
mod spellings;
mod statements;
mod transactions;
mod unused;
mod values;

use checker_core::history::{HistoryError, Note, OpInfo, ReadOptions};
use checker_core::internal::formats::{
    Adapter, Dialect, Files, Function, Meaning, Naming, RECORDS_FIELD, Role, find_format, is_same_name, path_below,
    words,
};

use crate::mapping::folded::is_variant;
use crate::mapping::reshape::Reshaper;
use crate::mapping::shape::{Reshape, describe_assumed, describe_field};
use crate::verbs;
pub use draft::{Draft, draft};
use sample::{RECORDS_MAX, STATED_TYPE, Sample, Seen, SeenField};
pub use spellings::list_exact_names;
pub use unused::{UnmatchedField, Unused, drop_unused};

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
    has_several_files: bool,
}

/// Adds to `options` the names and shapes that the start of `files` shows. Returns them in words, if any.
pub fn propose(files: &mut Files<'_>, options: &mut ReadOptions) -> Result<Option<Note>, HistoryError> {
    options.weighs_readings = true;
    let given = options.clone();
    if !find_format(files, options, None)?.is_of_driver {
        return Ok(None);
    }
    let mut reshape = Reshape::parse(options, Dialect::Operations);
    let mut sample = take_sample(files, options, &Reshaper::new(reshape.clone()))?;
    if let Some(name) = sample.find_wrapped(files.count())
        && options.find_field(RECORDS_FIELD).is_none()
    {
        options.fields.push((RECORDS_FIELD.to_owned(), name.to_owned()));
        sample = take_sample(files, options, &Reshaper::new(reshape.clone()))?;
    }
    let mut folded = sample.list_folded();
    folded.extend(list_opened_variants(&sample, options));
    // An object that the user has named as a value is data. A name for the operation may have its arguments in it.
    folded.retain(|name| {
        let uses: Vec<&str> = Naming::new(None, options).list_uses(name).collect();
        uses.is_empty() || uses.contains(&"op") || uses.contains(&"f")
    });
    if !folded.is_empty() {
        reshape.folded.extend_from_slice(&folded);
        sample = take_sample(files, options, &Reshaper::new(reshape))?;
    }
    let mut finder = Finder::new(&sample, options, files.count());
    finder.reshape.folded.extend(folded);
    if finder.find_all().is_some() && !finder.has_row_for_header() {
        *options = finder.into_options();
    }
    Ok(describe(&given, options))
}

/// Returns whether a field called `name` would be taken for the time of an event or an operation.
pub fn may_be_time(name: &str) -> bool {
    [Role::Time, Role::Call, Role::Return]
        .iter()
        .any(|role| role.rank_name(name).is_some())
}

/// Returns the fields that hold a variant, and into which a path of the user's leads. `op.key` opens `{"Put": {…}}` as
/// a plain object, so the sample has only `op.Put`, and does not show that `op` must be taken apart.
fn list_opened_variants(sample: &Sample, options: &ReadOptions) -> Vec<String> {
    let mut variants = Vec::new();
    for (_, path) in &options.fields {
        let Some((outer, _)) = path.split_once('.') else {
            continue;
        };
        let mut names = sample.fields.iter().map(|field| &field.name);
        let is_found = names.clone().any(|name| is_same_name(name, path));
        let has_variant = names.any(|name| path_below(name, outer).is_some_and(|tag| is_variant(outer, tag)));
        if has_variant && !is_found && !variants.iter().any(|known| known == outer) {
            variants.push(outer.to_owned());
        }
    }
    variants
}

fn take_sample(files: &mut Files<'_>, options: &ReadOptions, adapter: &dyn Adapter) -> Result<Sample, HistoryError> {
    let mut sample = Sample::new(options.has_rule(Meaning::Invoke));
    // One client may only write, and another only read.
    let each_max = if files.count() == 1 {
        usize::MAX
    } else {
        (RECORDS_MAX / files.count()).max(20)
    };
    files.look(Naming::new(None, options), Some(adapter), each_max, &mut |record| {
        sample.add(record)
    })?;
    sample.is_cut |= sample.records >= each_max;
    let operations = options.find_field("op").or(options.find_field("f")).unwrap_or("op");
    if options.find_field("output") == Some(operations) {
        let requests = Finder::new(&sample, options, 1).list_requests();
        sample.confine(operations, &requests);
    }
    sample.spell_codes(operations);
    Ok(sample)
}

/// Says what `found` has beyond `given`.
fn describe(given: &ReadOptions, found: &ReadOptions) -> Option<Note> {
    let mut parts = Vec::new();
    for (ours, theirs) in &found.fields[given.fields.len()..] {
        parts.push(describe_field(ours, theirs));
    }
    for (ours, theirs) in &found.operations[given.operations.len()..] {
        parts.push(format!("`{theirs}` is `{ours}`"));
    }
    for name in &found.ignored_operations[given.ignored_operations.len()..] {
        parts.push(format!("`{name}` changes nothing"));
    }
    for (subject, meaning) in &found.assumed[given.assumed.len()..] {
        parts.push(describe_assumed(subject, meaning));
    }
    if let (None, Some(unit)) = (given.unit, found.unit) {
        parts.push(format!("times are in {unit:?} unless `--unit` is given").to_lowercase());
    }
    if found.keeps_nil_reads && !given.keeps_nil_reads {
        parts.push("a read of null found no value".to_owned());
    }
    parts.dedup();
    let text = parts.join(", ") + " (`--field`, `--ignore-field` and `--op` override)";
    (!parts.is_empty()).then(|| Note::new("names", text).guessed())
}

/// Returns the field that says whether a record is a call or a return.
fn find_types<'s>(sample: &'s Sample, options: &ReadOptions) -> Option<&'s SeenField> {
    let naming = Naming::new(None, options);
    let stated = sample
        .fields
        .iter()
        .find(|field| field.name == STATED_TYPE)
        .or_else(|| {
            sample.fields.iter().find(|field| {
                naming.list_uses(&field.name).any(|ours| ours == "type")
                    && field.given().any(|seen| verbs::find_type(&seen.word) == Some("invoke"))
            })
        });
    if stated.is_some() {
        return stated;
    }
    let kinds = |field: &SeenField| {
        field
            .given()
            .map(|seen| verbs::find_type(&seen.word))
            .collect::<Vec<_>>()
    };
    let fields = sample.fields.iter().filter(|field| {
        // As operations, `send` and `recv` are those of a channel.
        let is_of_channel = field.given().all(|seen| verbs::is_verb(&seen.word)) && field.is_named(words::VERB_FIELDS);
        let kinds = kinds(field);
        !is_of_channel
            && naming.list_uses(&field.name).next().is_none()
            && !kinds.contains(&None)
            && kinds.contains(&Some("invoke"))
            && kinds.iter().any(|kind| *kind != Some("invoke"))
    });
    let mut fields: Vec<_> = fields.collect();
    // A log's message may say the same in other words.
    fields.dedup_by(|one, other| kinds(one) == kinds(other));
    only(fields.into_iter())
}

fn only<T>(mut items: impl Iterator<Item = T>) -> Option<T> {
    items.next().filter(|_| items.next().is_none())
}

impl<'s> Finder<'s> {
    fn new(sample: &'s Sample, options: &ReadOptions, files: usize) -> Self {
        let types = find_types(sample, options);
        let dialect = if types.is_some() {
            Dialect::Events
        } else {
            Dialect::Operations
        };
        let mut reshape = Reshape::parse(options, dialect);
        reshape.skips_remarks |= sample.has_remarks;
        Finder {
            sample,
            options: options.clone(),
            dialect,
            types,
            reshape,
            functions: Vec::new(),
            given_fields: options.fields.len(),
            has_several_files: files > 1,
        }
    }

    /// Finds what it can. Returns `None` if there are no times or no operations.
    fn find_all(&mut self) -> Option<()> {
        self.assign(Role::Type, self.types.filter(|field| field.name != STATED_TYPE));
        self.ignore_unset();
        self.find_frame()?;
        // A driver that has its own words for events does not follow Knossos in what a read of null means.
        self.reshape.has_own_events |= self.types.is_some_and(|field| {
            field.name == STATED_TYPE
                || self.options.fields.len() > self.given_fields
                || field
                    .given()
                    .any(|seen| verbs::find_type(&seen.word) != Some(&seen.word.to_ascii_lowercase()))
        });
        self.find_operations()?;
        self.find_arguments();
        self.find_answers();
        self.infer_key();
        self.infer_client();
        self.find_sources();
        self.reshape.reply = self.find_reply();
        self.reshape.transaction_id = self.find_transaction_id();
        self.reshape.omits_answers = self.has_only_early_reads() && !self.is_stated(Role::Output);
        Some(())
    }

    fn into_options(mut self) -> ReadOptions {
        self.options.unit = self.options.unit.or(self.find_unit());
        // In a map, null is an answer like any other. Knossos's registers have no field for a key, and no deletes.
        let has_deletes = self.count(|info| info.name == "delete") > 0;
        let is_of_log = self.count(|info| info.name == "append") > 0
            && self
                .list_free()
                .iter()
                .any(|field| field.is_named(words::POSITIONS_OR_FROM));
        let is_of_map = self.types.is_some() && (self.field(Role::Key).is_some() || has_deletes || is_of_log);
        self.options.keeps_nil_reads |= (self.reshape.has_own_events || is_of_map) && !self.options.drops_nil_reads;
        // A path into a plain object opens it by itself. A command or a variant leaves a field of its name.
        self.reshape.folded.retain(|name| {
            self.sample.has_empty_objects
                || self
                    .sample
                    .fields
                    .iter()
                    .any(|field| field.name == *name && field.given().len() > 0)
                || !self
                    .options
                    .fields
                    .iter()
                    .any(|(_, path)| path_below(path, name).is_some())
        });
        self.reshape.state(&mut self.options);
        self.options
    }

    /// Returns whether the first row of a table has passed for its header: it has an operation, and a number.
    fn has_row_for_header(&self) -> bool {
        let names = || self.sample.fields.iter().map(|field| &field.name);
        names().any(|name| verbs::is_verb(name))
            && names().any(|name| name.parse::<f64>().is_ok())
            && self.field(Role::Op).is_some_and(|field| verbs::is_verb(&field.name))
    }

    /// Returns whether the user has named a field for `role`.
    fn is_stated(&self, role: Role) -> bool {
        let given = &self.options.fields[..self.given_fields];
        given
            .iter()
            .any(|(ours, _)| self.naming().parse_role(ours) == Some(role))
    }

    fn naming(&self) -> Naming<'_> {
        Naming::new(Some(self.dialect), &self.options)
    }

    fn field(&self, role: Role) -> Option<&'s SeenField> {
        let naming = self.naming();
        let fields = &self.sample.fields;
        // One that the user has named goes before one that happens to have our name.
        let stated = fields.iter().find(|field| {
            self.is_stated(role)
                && naming
                    .list_uses(&field.name)
                    .any(|ours| naming.parse_role(ours) == Some(role))
        });
        stated.or_else(|| fields.iter().find(|field| naming.role(&field.name) == Some(role)))
    }

    /// Returns the fields that have no role yet.
    fn list_free(&self) -> Vec<&'s SeenField> {
        let is_free = |field: &&SeenField| {
            self.naming().role(&field.name).is_none()
                && !self.options.ignores_field(&field.name)
                && field.name != STATED_TYPE
                && self
                    .naming()
                    .list_uses(&field.name)
                    .all(|ours| ours == "unused" || ours.contains('.'))
        };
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
        if let Some(field) = field.filter(|_| self.field(role).is_none() && !self.is_stated(role)) {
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
            .filter(|(_, field)| !(field.has_stem("caller") && field.given().all(|seen| seen.word.contains(".go:"))))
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
}
