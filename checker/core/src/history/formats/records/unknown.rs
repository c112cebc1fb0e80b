//! Accounts for the fields that have no role. Each is known to be irrelevant, or is named in a note, or refuses the
//! file because it could change the verdict.
//!
//! A field could do that in two ways. It may say that an operation did not succeed, which its name and value show at
//! once. Or it may be one of our fields under another name. That shows in the whole file: it is there where ours is
//! missing, never beside it, and its values behave as ours would.

use std::hash::BuildHasher;

use hashbrown::{HashMap, HashSet};
use rustc_hash::FxBuildHasher;

use super::failure::{ERRORS, describe_failure, is_among, look_at, reports_failure, spell};
use super::outliers::Outliers;
use super::{Dialect, Moment, Problem, Record, Role, shorten};
use crate::history::formats::ReadOptions;
use crate::history::formats::edn::Form;
use crate::history::{Doubt, HistoryError, Note, OPERATIONS, OperationId, Place};

/// The most names that are watched. A file with more is refused.
const NAMES_MAX: usize = 256;

/// What Jepsen and its libraries add to an event, whose type already gives the outcome.
const IRRELEVANT_IN_EVENTS: &str = "error exception node debug poll-ms";

/// Fields that may hold the condition of a write.
const CONDITIONS: &str = "expected expect compare condition if if-match if-value if-version";

/// Fields that are known to be neither the object of an operation nor its time nor, unless it says so, its outcome.
const CIRCUMSTANCES: &str = "node host hostname server replica leader endpoint addr address port region zone dc thread \
    thread-id tid worker pid client client-id process session conn connection attempt attempts retry retries try term \
    level seq sequence msg-id timeout consistency revision version";

/// What a record stands for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::history) enum Step {
    Invocation,
    Completion,
    Whole,
}

/// What an importer needed of a record, and what it found.
#[derive(Clone, Copy)]
pub(in crate::history) struct Usage {
    client: u32,
    step: Step,
    /// Whether the record is of a plain write.
    pub(in crate::history) is_write: bool,
    /// The operation that the record begins.
    pub(in crate::history) begins: Option<OperationId>,
    /// The operation and its row in [`OPERATIONS`], if the record says that it has a known result.
    pub(in crate::history) result: Option<(OperationId, usize)>,
    /// A bit for each role that would matter and is missing, and for each that rules out a stand-in.
    lacks: u16,
    has: u16,
}

impl Usage {
    pub(in crate::history) fn new(client: u32, step: Step) -> Self {
        Usage {
            client,
            step,
            is_write: false,
            begins: None,
            result: None,
            lacks: 0,
            has: 0,
        }
    }

    /// Notes that the record lacks `role`, or else that no other field of it can stand for that.
    pub(in crate::history) fn set(&mut self, role: Role, is_lacking: bool) {
        *(if is_lacking { &mut self.lacks } else { &mut self.has }) |= 1 << role as u16;
    }

    fn lacks(self, role: Role) -> bool {
        self.lacks & (1 << role as u16) != 0
    }
}

/// The roles that a record may lack or have null in, in the order in which a stand-in is looked for.
const OPTIONAL: [Role; 9] = [
    Role::Value,
    Role::From,
    Role::To,
    Role::Return,
    Role::Output,
    Role::Ok,
    Role::Client,
    Role::Key,
    Role::Time,
];

/// One field without a role.
struct Watched {
    name: String,
    plain: String,
    /// The first line in which it was watched, or 0.
    line: u64,
    is_irrelevant: bool,
    /// Whether it is among [`CIRCUMSTANCES`].
    is_circumstance: bool,
    /// For each of [`OPTIONAL`], the first record that lacks the role and has a fitting value here.
    stands_in: [Option<Place>; OPTIONAL.len()],
    /// The roles that it was seen beside.
    beside: u16,
    as_key: KeySigns,
    as_time: TimeSigns,
    outliers: Outliers,
}

/// Whether a field behaves as a key: several values, each used many times, the same in both events of an operation.
#[derive(Default)]
struct KeySigns {
    /// Hashes of its first values.
    values: HashSet<u64, FxBuildHasher>,
    repeats: bool,
    /// The hash of each client's latest value, and the value if it is an integer.
    latest: HashMap<u32, (u64, Option<i64>), FxBuildHasher>,
    /// Whether some client's value was not greater than its last, as it would be if the field counted operations.
    does_not_count: bool,
    changes_in_operation: bool,
    invocations: u64,
    /// A hash of the value of each operation.
    parts: Vec<(OperationId, u32)>,
}

/// Whether a field behaves as a time, and would then change the order.
#[derive(Default)]
struct TimeSigns {
    previous: Option<(u32, Moment)>,
    is_ruled_out: bool,
    grows_in_operation: bool,
    runs_backwards: bool,
}

/// The most values and clients that [`KeySigns`] remembers.
const REMEMBERED_MAX: usize = 4_096;

impl KeySigns {
    fn watch(&mut self, value: &Form<'_>, usage: Usage) {
        let (hash, integer) = match value {
            Form::Integer(integer) => (FxBuildHasher.hash_one(integer), Some(*integer)),
            Form::Text(text) => (FxBuildHasher.hash_one(text), None),
            _ => (FxBuildHasher.hash_one(format!("{value:?}")), None),
        };
        let latest = self.latest.get(&usage.client).copied();
        let is_new = self.values.len() < REMEMBERED_MAX && self.values.insert(hash);
        if usage.step == Step::Completion {
            self.changes_in_operation |= latest.is_some_and(|(latest, _)| latest != hash);
            return;
        }
        self.invocations += 1;
        self.parts
            .extend(usage.begins.map(|id| (id, (hash ^ hash >> 32) as u32)));
        self.repeats |= !is_new && self.values.contains(&hash);
        self.does_not_count |= integer.is_none() || latest.is_some_and(|(_, latest)| latest >= integer);
        if latest.is_some() || self.latest.len() < REMEMBERED_MAX {
            self.latest.insert(usage.client, (hash, integer));
        }
    }
}

impl TimeSigns {
    fn watch(&mut self, value: &Form<'_>, usage: Usage) {
        let Some(time) = Moment::parse(value) else {
            self.is_ruled_out = true;
            return;
        };
        if let Some((client, previous)) = self.previous.replace((usage.client, time)) {
            let is_own = client == usage.client;
            self.is_ruled_out |= is_own && time < previous;
            self.grows_in_operation |= is_own && time > previous && usage.step == Step::Completion;
            self.runs_backwards |= time < previous;
        }
    }
}

/// The fields without a role in one file.
pub(in crate::history) struct Unknown {
    dialect: Dialect,
    fields: Vec<Watched>,
    /// The invocations that were watched and had no key.
    keyless: u64,
    /// The operations with a known result in each row of [`OPERATIONS`].
    pub(in crate::history) results: [u64; OPERATIONS.len()],
    /// The number of values that were watched.
    watched: usize,
    /// Whether any record had a key other than null, and whether any had a time of its own.
    pub(in crate::history) has_keys: bool,
    pub(in crate::history) has_times: bool,
    /// Whether any operation had a field for its key.
    pub(in crate::history) has_key_field: bool,
}

impl Unknown {
    pub(super) fn new(dialect: Dialect) -> Self {
        Unknown {
            dialect,
            fields: Vec::new(),
            keyless: 0,
            results: [0; OPERATIONS.len()],
            watched: 0,
            has_keys: false,
            has_times: false,
            has_key_field: false,
        }
    }

    /// Watches the other fields of a client's record.
    pub(super) fn watch(&mut self, record: &Record<'_>, usage: Usage, options: &ReadOptions) -> Result<(), Problem> {
        self.keyless += u64::from(usage.lacks(Role::Key) && usage.step != Step::Completion);
        let dialect = self.dialect;
        let is_refused = matches!(record.given(Role::Ok), Some(Form::Boolean(false) | Form::Integer(0)));
        for other in &record.fields.others {
            let (name, value) = (&*other.name, &other.value);
            if *value == Form::Nil || options.ignores_field(name) {
                continue;
            }
            let field = self.find(name)?;
            if field.is_irrelevant {
                continue;
            }
            if let Some((id, row)) = usage.result {
                if reports_failure(&field.plain, value, is_refused) {
                    return Err(describe_failure(&field.name, dialect));
                }
                if !field.is_circumstance {
                    field.outliers.add(id, row, look_at(value), record.place);
                }
            }
            if field.line == 0 {
                field.line = record.place.line;
            }
            field.beside |= usage.has;
            for (first, role) in field.stands_in.iter_mut().zip(OPTIONAL) {
                if first.is_none() && usage.lacks(role) && fits(role, value, record) {
                    *first = Some(record.place);
                }
            }
            if usage.lacks(Role::Key) || !field.is_circumstance {
                field.as_key.watch(value, usage);
            }
            if usage.lacks(Role::Time) && !field.as_time.is_ruled_out {
                field.as_time.watch(value, usage);
            }
            if usage.is_write && is_among(&field.plain, CONDITIONS) {
                return Err(Problem::whole(format!(
                    "the unknown field `{0}` may make this write conditional, which would change the verdict; record \
                     it as a `cas`, or give `--ignore-field {0}`",
                    field.name
                )));
            }
            self.watched += 1;
        }
        Ok(())
    }

    /// Returns a bound on the memory that grows with the file.
    pub(super) fn bytes(&self) -> usize {
        20 * self.watched
    }

    /// Returns the operations that each field singles out, or sorts into groups as a part of their key would.
    pub(super) fn take_doubts(&mut self) -> Vec<Doubt> {
        let take = |field: &mut Watched| {
            let (outliers, key) = (field.outliers.find(&self.results), &mut field.as_key);
            let is_like_key =
                key.values.len() > 1 && key.repeats && !key.changes_in_operation && !field.is_circumstance;
            let parts = if is_like_key {
                std::mem::take(&mut key.parts)
            } else {
                Vec::new()
            };
            (outliers.is_some() || is_like_key).then(|| Doubt {
                field: field.name.clone(),
                line: outliers.as_ref().map_or(field.line, |(place, _)| place.line),
                operations: outliers.map(|(_, operations)| operations).unwrap_or_default(),
                parts,
            })
        };
        self.fields.iter_mut().filter_map(take).collect()
    }

    /// Notes a field that an importer has found to be harmless but does not know.
    pub(super) fn add(&mut self, name: &str) -> Result<(), Problem> {
        self.find(name).map(drop)
    }

    fn find(&mut self, name: &str) -> Result<&mut Watched, Problem> {
        let short = || shorten(name);
        let known = self.fields.iter().position(|field| field.name == name);
        let place = known.or_else(|| {
            let name = short();
            self.fields.iter().position(|field| field.name == name)
        });
        if let Some(place) = place {
            return Ok(&mut self.fields[place]);
        }
        if self.fields.len() == NAMES_MAX {
            return Err(Problem::whole(format!(
                "the file has more than {NAMES_MAX} different fields that are not known; put them into one object"
            )));
        }
        let plain = spell(&short());
        // A data frame writes the number of each row under no name.
        let is_irrelevant =
            plain.is_empty() || self.dialect == Dialect::Events && is_among(&plain, IRRELEVANT_IN_EVENTS);
        self.fields.push(Watched {
            name: short(),
            line: 0,
            is_circumstance: is_among(&plain, CIRCUMSTANCES),
            plain,
            is_irrelevant,
            stands_in: [None; OPTIONAL.len()],
            beside: 0,
            as_key: KeySigns::default(),
            as_time: TimeSigns::default(),
            outliers: Outliers::default(),
        });
        Ok(self.fields.last_mut().expect("it was just added"))
    }

    /// Returns the refusal for a field that may be one of ours under another name, going by the records so far.
    /// What only the whole file shows, a key or a time, counts if `is_at_end`.
    pub(super) fn find_stand_in(&self, options: &ReadOptions, is_at_end: bool) -> Option<HistoryError> {
        let roles = OPTIONAL.into_iter().enumerate();
        let roles = roles.filter(|(_, role)| is_at_end || !matches!(role, Role::Key | Role::Time));
        let found = roles.flat_map(|(index, role)| {
            let fields = self
                .fields
                .iter()
                .filter(move |field| self.may_stand_for(field, role, options));
            fields.filter_map(move |field| Some((role, field, field.stands_in[index]?)))
        });
        let (role, field, place) =
            found.min_by_key(|(role, field, _)| !role.is_suggested_by(&field.name, self.dialect))?;
        let (ours, theirs) = (self.dialect.name(role), &field.name);
        Some(place.refuse(format!(
            "there is no `{ours}` here, but an unknown field `{theirs}`, which may stand for it and would change the \
             verdict; give `--field {ours}={theirs}` if it does, or `--ignore-field {theirs}` if not"
        )))
    }

    fn may_stand_for(&self, field: &Watched, role: Role, options: &ReadOptions) -> bool {
        let is_suggested = role.is_suggested_by(&field.name, self.dialect);
        let is_apart = field.beside & (1 << role as u16) == 0;
        let (key, time) = (&field.as_key, &field.as_time);
        match role {
            Role::Key if self.has_keys => is_apart && !field.is_circumstance,
            // With one value, there is one object either way.
            Role::Key if key.values.len() < 2 => false,
            Role::Key if self.has_key_field => is_suggested,
            Role::Return => {
                is_apart
                    && !field.is_circumstance
                    && !field.plain.starts_with("status")
                    && !is_among(&field.plain, ERRORS)
            }
            Role::Time if self.has_times => is_apart,
            Role::Key => {
                let behaves = key.repeats && key.does_not_count && !key.changes_in_operation;
                is_suggested || behaves && key.invocations == self.keyless && !field.is_circumstance
            }
            Role::Time => {
                let matters = time.runs_backwards && options.needs_real_time || options.needs_durations;
                let behaves = !time.is_ruled_out && time.grows_in_operation;
                is_apart && (is_suggested && (matters || time.is_ruled_out) || behaves && matters)
            }
            _ => is_apart && !field.is_circumstance || is_suggested,
        }
    }

    /// Returns the note that names the fields that were neither read nor known to be irrelevant.
    pub(super) fn note(&self) -> Option<Note> {
        const SHOWN_MAX: usize = 16;
        let fields = self.fields.iter().filter(|field| !field.is_irrelevant);
        let mut names: Vec<String> = fields.map(|field| format!("`{}`", field.name)).collect();
        if names.len() > SHOWN_MAX {
            let more = names.drain(SHOWN_MAX..).count();
            names.push(format!("and {more} more"));
        }
        (!names.is_empty()).then(|| Note::new("unknown fields", format!("{}; not read", names.join(", "))))
    }
}

/// Returns whether `value` could be the `role` that `record` lacks.
fn fits(role: Role, value: &Form<'_>, record: &Record<'_>) -> bool {
    let is_flag = matches!(value, Form::Boolean(_));
    match role {
        Role::Ok => *value == Form::Boolean(false),
        Role::Return => Moment::parse(value) >= record.given(Role::Call).and_then(Moment::parse),
        Role::Time => !is_flag,
        // Beside a null that is written out, a flag rather says why it is null.
        _ => !is_flag || record.field(Role::Value).is_none() && record.field(Role::Output).is_none(),
    }
}
