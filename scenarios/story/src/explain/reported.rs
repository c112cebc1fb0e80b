//! What a system says of its own nodes: its events, the changes of its state and its log records. This module puts
//! them into a step's sentence, and collects them as data.

use super::changes::{Change, describe_group, read_changes};
use super::sentence::LEADS;
use super::steps::Steps;
use super::table::IngredientColumn;
use super::witnesses::Witness;
use super::{Explanation, phrases};
use crate::chronicle::Chronicle;
use crate::timeline::{Row, Timeline};
use crate::values;
use checker::sort;
use serde::Serialize;
use serde_json::{Map, Value};
use simulator::trace::{LogLevel, LogRecord};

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
#[non_exhaustive]
pub struct Reported {
    /// Sentences that point to the steps that matter most, such as those by which a value at fault travelled. Only
    /// [`explain_within`](super::explain_within) finds them.
    pub leads: Vec<String>,
    /// The steps that show the failure, from which the story is traced back. Like `leads`, they may be missing.
    pub witnesses: Vec<Witness>,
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
#[non_exhaustive]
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
#[non_exhaustive]
pub struct ReportedEvent {
    /// Its name.
    pub name: String,
    /// Its fields.
    pub fields: Map<String, Value>,
}

/// Collects what the system reports of the moment and the steps of an explanation of this timeline.
pub fn collect_reported(timeline: &Timeline<'_>, explanation: &Explanation) -> Reported {
    collect(&Steps::new(&timeline.chronicle), explanation)
}

/// Like [`collect_reported`].
pub(super) fn collect(steps: &Steps<'_>, explanation: &Explanation) -> Reported {
    let timeline = steps.timeline;
    let row_of = |seq: u64| timeline.events.iter().position(|event| event.seq == seq);
    let report = |root: Row| {
        let events = steps.rows(root).filter_map(|row| timeline.events[row].to_own());
        let events = events.map(|own| ReportedEvent {
            name: own.name,
            fields: own.fields,
        });
        ReportedStep {
            seq: timeline.events[root].seq,
            events: events.collect(),
            changes: read_changes(timeline, root).list,
            log: timeline.events[root].log_records(),
        }
    };
    let steps = explanation.story.iter().filter_map(|one| row_of(one.seq)).map(report);
    let is_silent = |step: &ReportedStep| step.events.is_empty() && step.changes.is_empty() && step.log.is_empty();
    let moment = explanation.moment.as_ref().and_then(|moment| row_of(moment.seq));
    Reported {
        leads: Vec::new(),
        witnesses: Vec::new(),
        hint: None,
        state: moment.map_or_else(Vec::new, |root| tabulate(timeline, root)),
        steps: steps.filter(|step| !is_silent(step)).collect(),
    }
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
    // The keys of a map are data, and a capital begins the name of a variant.
    let is_struct = |value: &&Value| {
        let fields = value.as_object().filter(|fields| !fields.is_empty());
        fields.is_some_and(|fields| fields.keys().all(|name| name.starts_with(char::is_lowercase)))
    };
    let is_long = |value: &&Value| values::describe(value, usize::MAX).chars().count() > CELL_MAX;
    if known().all(is_struct) && (path.is_empty() || !path.contains('.') && known().any(is_long)) {
        let names = known().filter_map(|value| value.as_object()).flat_map(Map::keys);
        for name in names.collect::<std::collections::BTreeSet<_>>() {
            let inner: Vec<Option<&Value>> = values.iter().map(|value| (*value)?.get(name)).collect();
            let dot = if path.is_empty() { "" } else { "." };
            add_columns(&format!("{path}{dot}{name}"), &inner, columns);
        }
        return;
    }
    let own_name = path.rsplit('.').next().unwrap_or(path);
    let cell = |value: &Option<&Value>| {
        Some(phrases::plain(&values::describe(
            values::unwrap(own_name, (*value)?),
            CELL_MAX,
        )))
    };
    let name: String = path.chars().take(CELL_MAX).collect();
    columns.push(IngredientColumn {
        name: phrases::plain(if name.is_empty() { "shows" } else { &name }),
        cells: values.iter().map(cell).collect(),
    });
}

/// Returns whether a library that only carries bytes reports its routine. Each message brings several such records,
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
    let scenario = timeline.header.run.as_ref()?.get("toml")?.as_str()?;
    if !timeline.failed() || timeline.events.iter().any(|event| event.state_update().is_some()) {
        return None;
    }
    // A program has no adapter, and can only log.
    if scenario.lines().any(|line| line == "name = \"program\"") {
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
    pub(crate) fn describe_reported(&self, root: Row) -> String {
        let [state, log] = LEADS;
        let mut text = String::new();
        if let Some(changes) = self.describe_changes(root) {
            let is_restart = self.timeline.events[root].kind == "restart";
            let since = if is_restart { "since before it stopped, " } else { "" };
            text += &format!("{state}{since}{changes}");
        }
        let records = self.list_telling_records(root).into_iter().map(|record| {
            // A program's standard error has no levels.
            let text = record.to_string();
            (
                record.level,
                phrases::plain(text.strip_prefix("INFO stderr: ").unwrap_or(&text)),
            )
        });
        let (records, more) = keep_first_by(count_equal(records), RECORDS_MAX);
        text.extend(records.iter().map(|record| format!("{log}{record}")));
        if more > 0 {
            text += &format!(" (and {})", squall_base::text::counted(more as u64, "more record"));
        }
        text
    }

    /// Lists a step's changes. If there are too many, those that bear on the failure are kept.
    pub(crate) fn describe_changes(&self, root: Row) -> Option<String> {
        let changes = read_changes(self.timeline, root);
        let rank = |change: &Change| {
            let has_text = self.values_at_fault.iter().any(|text| change.has_text(text));
            // A field at the top, such as a view or a commit number, sums up what lies deeper.
            let depth = change.path.matches(['.', '[']).count();
            (!has_text, depth, !change.is_backward())
        };
        let mut groups: Vec<Vec<&Change>> = Vec::new();
        for change in &changes.list {
            // A value at fault is told with its content, and not as one of several new items.
            let is_apart = |one: &Change| one.name_group().1.is_some() && !rank(one).0;
            let joins = |group: &&mut Vec<&Change>| group[0].name_group() == change.name_group() && !is_apart(group[0]);
            match groups.iter_mut().find(joins).filter(|_| !is_apart(change)) {
                Some(group) => group.push(change),
                None => groups.push(vec![change]),
            }
        }
        let describe = |group: &Vec<&Change>| {
            (
                group.iter().map(|one| rank(one)).min(),
                phrases::plain(&describe_group(group)),
            )
        };
        let described: Vec<_> = groups.iter().map(describe).collect();
        let room = if self.terse.contains(&root) {
            CHANGES_ROOM_TERSE
        } else {
            CHANGES_ROOM
        };
        let selections = (1..=CHANGES_MAX)
            .rev()
            .map(|most| keep_first_by(described.clone(), most));
        let mut selections = selections.filter(|(kept, _)| kept.len() == 1 || kept.join(", ").chars().count() <= room);
        let (mut kept, more) = selections.next().filter(|(kept, _)| !kept.is_empty())?;
        let more = changes.more.saturating_add(more as u64);
        kept.extend((more > 0).then(|| format!("and {more} more")));
        Some(kept.join(", "))
    }
}

/// Replaces equal texts with the first of them and a count.
fn count_equal<R>(items: impl Iterator<Item = (R, String)>) -> Vec<(R, String)> {
    let mut counted: Vec<(R, String, usize)> = Vec::new();
    for (rank, text) in items {
        match counted.iter_mut().find(|(_, known, _)| *known == text) {
            Some((_, _, count)) => *count += 1,
            None => counted.push((rank, text, 1)),
        }
    }
    let label = |(rank, text, count)| match count {
        1 => (rank, text),
        _ => (rank, format!("{text} ({count} times)")),
    };
    counted.into_iter().map(label).collect()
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
