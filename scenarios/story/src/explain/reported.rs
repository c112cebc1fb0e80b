//! What a system says of its own nodes: its events, the changes of its state and its log records. This module puts
//! them into a step's sentence, and collects them as data.

use super::changes::{Change, Group, describe_group, read_changes};
use super::sentence::Sentence;
use super::steps::Steps;
use super::table::IngredientColumn;
use super::witnesses::Witness;
use super::{Explanation, phrases};
use crate::chronicle::Chronicle;
use crate::timeline::Row;
use crate::values;
use checker::internal::sort;
use serde::Serialize;
use serde_json::{Map, Value};
use simulator::trace::{LogLevel, LogRecord, OwnEvent};

/// The most changes, and log records, in one sentence.
const CHANGES_MAX: usize = 5;
const RECORDS_MAX: usize = 3;
/// The characters after which no further change is told: in a step that matters, and in one that is only context.
const CHANGES_ROOM: usize = 105;
const CHANGES_ROOM_TERSE: usize = 44;
/// The most fields of the state in the table of nodes, and the most characters of each.
const FIELDS_MAX: usize = 12;
const CELL_MAX: usize = 44;

/// What the system itself reports of the nodes and steps in an [`Explanation`].
#[derive(Clone, Debug, Default, Serialize)]
pub struct Reported {
    /// Sentences that point to the steps that matter most, such as those by which a value at fault travelled.
    pub leads: Vec<String>,
    /// The steps that show the failure, from which the story is traced back.
    pub witnesses: Vec<Witness>,
    /// Whether the story omits any step, even one that does not seem to matter.
    pub story_is_abridged: bool,
    /// The length in lines that the story was allowed.
    #[serde(skip)]
    pub lines_allowed: usize,
    /// The last lines that each real server has printed.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub last_lines: Vec<Sentence>,
    /// The numbers of the sends of real servers that the story quotes, each with a short text.
    #[serde(skip)]
    pub(crate) messages: Vec<(u64, String)>,
    /// What the system could report to get a better story.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub hint: Option<&'static str>,
    /// The state that the system shows at the explained moment: one column per field, with a short text per node.
    pub state: Vec<IngredientColumn>,
    /// The steps of the story in which the system reports anything.
    #[serde(rename = "reported")]
    pub steps: Vec<ReportedStep>,
}

/// What the system reports in one step.
#[derive(Clone, Debug, Serialize)]
pub struct ReportedStep {
    /// The sequence number of the step's first event, as in the story.
    pub seq: u64,
    /// The system's own events.
    pub events: Vec<ReportedEvent>,
    /// The changes in the node's state. For a restart, they are the differences from before the crash.
    pub changes: Vec<Change>,
    /// The records of the `log` and `tracing` crates.
    pub log: Vec<LogRecord>,
}

/// An event that the system named itself.
#[derive(Clone, Debug, Serialize)]
pub struct ReportedEvent {
    /// Its name.
    pub name: String,
    /// Its fields.
    pub fields: Map<String, Value>,
}

/// Collects the state at the explained moment, and what the system reports in each step of the story.
pub(super) fn collect(steps: &Steps<'_>, explanation: &Explanation) -> Reported {
    let timeline = steps.timeline;
    let row_of = |seq: u64| timeline.events.iter().position(|event| event.seq == seq);
    let mut reported = Reported::default();
    for root in explanation.story.iter().filter_map(|sentence| row_of(sentence.seq)) {
        let events = steps.rows(root).filter_map(|row| timeline.events[row].to_own());
        let events = events.map(|OwnEvent { name, fields, .. }| ReportedEvent { name, fields });
        let step = ReportedStep {
            seq: timeline.events[root].seq,
            events: events.collect(),
            changes: read_changes(timeline, root).list,
            log: timeline.events[root].log_records(),
        };
        if !(step.events.is_empty() && step.changes.is_empty() && step.log.is_empty()) {
            reported.steps.push(step);
        }
    }
    if let Some(root) = explanation.moment.as_ref().and_then(|moment| row_of(moment.seq)) {
        reported.state = tabulate(timeline, root);
    }
    reported
}

/// Returns the state of all nodes after a step, with one column per field.
fn tabulate(timeline: &Chronicle, root: Row) -> Vec<IngredientColumn> {
    let states: Vec<Option<Value>> = (0..timeline.nodes())
        .map(|node| timeline.state_at(node, root))
        .collect();
    let mut columns = Vec::new();
    add_columns("", &states.iter().map(Option::as_ref).collect::<Vec<_>>(), &mut columns);
    columns.retain(|column| column.cells.iter().flatten().any(|cell| cell != "empty"));
    if columns.len() > FIELDS_MAX {
        // What all nodes agree on is the least likely to explain a failure.
        sort::by_any_key(&mut columns, |column| {
            let mut cells = column.cells.iter().flatten();
            let first = cells.next();
            cells.all(|cell| Some(cell) == first)
        });
        columns.truncate(FIELDS_MAX);
    }
    columns
}

/// Adds a column for these values of the nodes, or one for each of their fields if they are structs too large for it.
fn add_columns(path: &str, values: &[Option<&Value>], columns: &mut Vec<IngredientColumn>) {
    let known = || values.iter().flatten();
    // The fields of a struct begin with a small letter, unlike the name of a variant or the numbers that key a map.
    let is_struct = |value: &&Value| {
        let fields = value.as_object().filter(|fields| !fields.is_empty());
        fields.is_some_and(|fields| fields.keys().all(|name| name.starts_with(char::is_lowercase)))
    };
    let is_long = |value: &&Value| values::describe(value, usize::MAX).chars().count() > CELL_MAX;
    // The whole state is always split into its fields, one of those only if it is long, and nothing below that.
    if known().all(is_struct) && (path.is_empty() || !path.contains('.') && known().any(is_long)) {
        let names = known().filter_map(|value| value.as_object()).flat_map(Map::keys);
        for name in sort::distinct(names) {
            let inner: Vec<Option<&Value>> = values.iter().map(|value| (*value)?.get(name)).collect();
            let dot = if path.is_empty() { "" } else { "." };
            add_columns(&format!("{path}{dot}{name}"), &inner, columns);
        }
        return;
    }
    let own_name = path.rsplit('.').next().unwrap_or(path);
    let cell = |value| phrases::plain(&values::describe(values::unwrap(own_name, value), CELL_MAX));
    let name: String = path.chars().take(CELL_MAX).collect();
    columns.push(IngredientColumn {
        name: phrases::plain(if name.is_empty() { "shows" } else { &name }),
        cells: values.iter().map(|value| value.map(cell)).collect(),
    });
}

/// Returns whether a record is debug output of a network library. Each message brings several such records,
/// which would take the room of the steps. The page and JSON have them.
fn is_chatter(record: &LogRecord) -> bool {
    const TRANSPORTS: [&str; 9] = [
        "axum",
        "h2",
        "hyper",
        "hyper_util",
        "reqwest",
        "rustls",
        "tokio_util",
        "tonic",
        "tower",
    ];
    let package = record.target.split("::").next().unwrap_or_default();
    record.level >= LogLevel::Debug && TRANSPORTS.contains(&package)
}

/// Returns whether a record only prints a message, as in `Sent {"type": "read"}`. The step's sentence has that already.
fn is_echo(record: &LogRecord) -> bool {
    const WORDS_MAX: usize = 2;
    let Some((before, rest)) = record.text.split_once('{') else {
        return false;
    };
    let (message, after) = rest.rsplit_once('}').unwrap_or((rest, ""));
    // Times and the names of nodes have digits, and are no words.
    let words = before.split_whitespace().chain(after.split_whitespace());
    let words = words.filter(|word| word.contains(char::is_alphabetic) && !word.contains(char::is_numeric));
    record.level >= LogLevel::Info && message.contains("type") && words.count() <= WORDS_MAX
}

/// Says how a failing system that shows nothing of its state could get a better story.
pub(super) fn suggest_reports(timeline: &Chronicle) -> Option<&'static str> {
    // A trace that another tool has written has no scenario, and Squall's advice does not apply to it.
    timeline.header.run.as_ref()?.get("toml")?;
    if !timeline.failed() || timeline.events.iter().any(|event| event.state_update().is_some()) {
        return None;
    }
    // A program or a real server has no adapter, and can only log.
    if timeline.scenario.system.as_deref() == Some("program") || timeline.scenario.is_of_servers() {
        let is_silent = timeline
            .events
            .iter()
            .all(|event| event.log_records().iter().all(is_echo));
        return is_silent.then_some("a step would also show what its node writes to standard error");
    }
    Some("`inspect` (with Tokio, `Host::set_state`) would show what each step changed")
}

impl Steps<'_> {
    /// Returns the records of a step that say more than its messages do.
    pub(crate) fn list_telling_records(&self, root: Row) -> Vec<LogRecord> {
        let mut records = self.timeline.events[root].log_records();
        records.retain(|record| !is_chatter(record) && !is_echo(record));
        records
    }

    /// Returns the end of a step's sentence: what it changed in the node's state, and what it logged.
    pub(crate) fn describe_reported(&self, root: Row) -> Vec<String> {
        let mut parts = Vec::new();
        if let Some(changes) = self.describe_changes(root) {
            let is_restart = self.timeline.events[root].kind == "restart";
            let since = if is_restart { "since before it stopped, " } else { "" };
            parts.push(format!("state: {since}{changes}"));
        }
        let all = self.list_telling_records(root);
        let mut distinct = Vec::new();
        for (place, record) in all.iter().enumerate() {
            if !all[..place].contains(record) {
                let times = all.iter().filter(|other| *other == record).count();
                distinct.push((record.level, describe_record(record, times)));
            }
        }
        let (records, more) = keep_first_by(distinct, RECORDS_MAX);
        parts.extend(records.iter().map(|record| format!("log: {record}")));
        if let Some(last) = parts.last_mut().filter(|_| more > 0) {
            *last += &format!(" (and {})", squall_base::text::counted(more as u64, "more record"));
        }
        parts
    }

    /// Lists a step's changes. If there are too many, those that bear on the failure are kept.
    pub(crate) fn describe_changes(&self, root: Row) -> Option<String> {
        let changes = read_changes(self.timeline, root);
        let mut clauses = Vec::new();
        for group in self.group_changes(&changes.list) {
            // Values at fault come first. Then come the fields at the top, such as a view, which sum up what lies
            // deeper. Of equally deep ones, what fell or was removed comes first.
            let ranks = group.iter().map(|change| {
                let depth = change.path.matches(['.', '[']).count();
                (!self.has_value_at_fault(change), depth, !change.is_backward())
            });
            clauses.push((ranks.min(), phrases::plain(&describe_group(&group))));
        }
        let is_terse = self.terse.contains(&root);
        let room = if is_terse { CHANGES_ROOM_TERSE } else { CHANGES_ROOM };
        // Keep as many clauses as fit, and at least one.
        let (mut kept, more) = (1..=CHANGES_MAX.min(clauses.len()))
            .map(|count| keep_first_by(clauses.clone(), count))
            .rfind(|(kept, _)| kept.len() == 1 || kept.join(", ").chars().count() <= room)?;
        let more = changes.more.saturating_add(more as u64);
        kept.extend((more > 0).then(|| format!("and {more} more")));
        Some(kept.join(", "))
    }

    /// Groups the changes that share a clause: those within one item, and those that add to or take from a collection.
    fn group_changes<'c>(&self, changes: &'c [Change]) -> Vec<Vec<&'c Change>> {
        // A clause on several items has only their keys, so an item with a value at fault gets a clause of its own.
        let stands_alone =
            |change: &Change| !matches!(change.name_group(), Group::PartsOf(_)) && self.has_value_at_fault(change);
        let mut groups: Vec<Vec<&Change>> = Vec::new();
        for change in changes {
            let mut open = groups.iter_mut().filter(|group| !stands_alone(group[0]));
            match open.find(|group| group[0].name_group() == change.name_group()) {
                Some(group) if !stands_alone(change) => group.push(change),
                _ => groups.push(vec![change]),
            }
        }
        groups
    }

    /// Returns whether a change involves a value that the failure is about, such as that of a lost write.
    fn has_value_at_fault(&self, change: &Change) -> bool {
        let mut sides = change.before.iter().chain(&change.after);
        sides.any(|side| self.values_at_fault.iter().any(|text| values::has_text(side, text)))
    }
}

fn describe_record(record: &LogRecord, times: usize) -> String {
    // A program's standard error has no levels.
    let text = match (record.level, record.target.as_str()) {
        (LogLevel::Info, "stderr") => phrases::plain(&record.format_text()),
        _ => phrases::plain(&record.to_string()),
    };
    match times {
        1 => text,
        _ => format!("{text} ({times} times)"),
    }
}

/// Returns the `most` texts of the lowest ranks in their original order, and the number of the others.
fn keep_first_by<R: Ord>(items: Vec<(R, String)>, most: usize) -> (Vec<String>, usize) {
    let more = items.len().saturating_sub(most);
    let mut items: Vec<_> = items.into_iter().enumerate().collect();
    sort::by(&mut items, &|(_, (one, _)), (_, (other, _))| one.cmp(other));
    items.truncate(most);
    sort::by_any_key(&mut items, |(place, _)| *place);
    (items.into_iter().map(|(_, (_, text))| text).collect(), more)
}
