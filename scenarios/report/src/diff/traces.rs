//! Compares two traces: their events up to the first difference, and their headers and footers.

use crate::diff::states::StateDifference;
use crate::diff::{DETAIL, DiffResult, LISTED, cut};
use serde_json::{Map, Value, json};
use similar::algorithms::{Capture, Compact, Replace, myers};
use simulator::trace::format::{Reader, TraceError, TraceFooter, TraceHeader};
use simulator::{Digest, TraceEvent};
use squall_base::text::style::{BAD, DIM, GOOD};
use squall_story::timeline::{cut_short, place};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt::Write as _;
use std::io::BufRead;

/// The maximum number of characters shown for a name.
const NAME: usize = 40;

/// The excerpt of one trace at the point of divergence.
struct TraceExcerpt {
    /// The first event that differs and those after it; empty if the trace has ended.
    events: Vec<TraceEvent>,
    header: TraceHeader,
    footer: TraceFooter,
    /// Where the trace ends, if it is truncated.
    cut_short: Option<String>,
}

/// One of the two traces is invalid.
#[derive(Debug)]
pub struct DiffError {
    /// Which of them it is.
    pub is_second: bool,
    /// What is wrong with it.
    pub error: TraceError,
}

/// A reader whose errors say which of the two traces it reads.
struct Side<R> {
    reader: Reader<R>,
    is_second: bool,
}

impl<R: BufRead> Side<R> {
    fn next_line(&mut self) -> Result<Option<&str>, DiffError> {
        let is_second = self.is_second;
        self.reader.next_line().map_err(|error| DiffError { is_second, error })
    }

    fn next_event(&mut self) -> Result<Option<TraceEvent>, DiffError> {
        let is_second = self.is_second;
        self.reader.next_event().map_err(|error| DiffError { is_second, error })
    }

    /// Returns the next event of a kind that every schema records.
    fn next_step(&mut self) -> Result<Option<TraceEvent>, DiffError> {
        const STEPS: [&str; 10] = [
            "boot", "crash", "restart", "timer", "send", "deliver", "request", "response", "drop", "sync",
        ];
        while let Some(event) = self.next_event()? {
            if STEPS.contains(&&*event.kind) {
                return Ok(Some(event));
            }
        }
        Ok(None)
    }
}

/// Reads both traces in lockstep, keeping only the `context` events to display on each side of the first difference.
/// Returns the result with its text.
///
/// # Errors
/// Fails if a trace is invalid.
pub fn compare_traces<R: BufRead>(
    context: usize,
    a: Reader<R>,
    b: Reader<R>,
) -> Result<(DiffResult, String), DiffError> {
    let mut a = Side {
        reader: a,
        is_second: false,
    };
    let mut b = Side {
        reader: b,
        is_second: true,
    };
    if a.reader.header().schema != b.reader.header().schema {
        return compare_across_schemas(context, a, b);
    }
    let mut equal = 0;
    let mut before = VecDeque::new();
    let mut states = StateDifference::default();
    let (first_of_a, first_of_b) = loop {
        let one = a.next_line()?;
        let other = b.next_line()?;
        let (Some(one), Some(other)) = (one, other) else {
            break (one.map(parse_event), other.map(parse_event));
        };
        if one != other {
            // Different lines can be the same event: a node's state and its log records do not count.
            let one = parse_event(one);
            let other = parse_event(other);
            if one != other {
                break (Some(one), Some(other));
            }
            states.take([&one, &other]);
        } else {
            states.take_same(one);
        }
        equal += 1;
        if context > 0 {
            if before.len() == context {
                before.pop_front();
            }
            before.push_back(one.to_owned());
        }
    };
    let before: Vec<TraceEvent> = before.iter().map(|line| parse_event(line)).collect();
    let a = read_excerpt(first_of_a, context, a)?;
    let b = read_excerpt(first_of_b, context, b)?;
    let (result, text) = render_diff(equal, &before, &a, &b);
    Ok((result, states.text + &text))
}

/// Compares traces in two versions of the format. They number and describe the same run differently, so only *steps*
/// count: the kinds of event that both record, each by its time, place, kind and peer. Equal steps may still carry
/// different data, which shows in the digests, the hashes of the whole runs.
fn compare_across_schemas<R: BufRead>(
    context: usize,
    mut a: Side<R>,
    mut b: Side<R>,
) -> Result<(DiffResult, String), DiffError> {
    let mut equal = 0;
    let mut before = VecDeque::new();
    let (one, other) = loop {
        match (a.next_step()?, b.next_step()?) {
            (Some(one), Some(other)) if is_same_step(&one, &other) => before.push_back(one),
            different_or_ended => break different_or_ended,
        }
        equal += 1;
        if before.len() > context {
            before.pop_front();
        }
    };
    let a = read_excerpt(one, context, a)?;
    let b = read_excerpt(other, context, b)?;
    let (mut result, mut text) = render_diff(equal, before.make_contiguous(), &a, &b);
    if result.same == Some(true) && !has_same_hash_function(&a, &b) {
        result.same = None;
        text = format!(
            "{BAD}INCONCLUSIVE{BAD:#} the {equal} steps are equal, but the digests have different hash functions: \
             the data may differ\n"
        );
    }
    let note = "the schemas differ: only starts, crashes, timers, syncs and messages are compared, without their data";
    Ok((result, format!("{note}\n{text}")))
}

/// Returns whether two events have the same time, place, kind, peers and type of message.
fn is_same_step(one: &TraceEvent, other: &TraceEvent) -> bool {
    one.t == other.t
        && place(one) == place(other)
        && one.kind == other.kind
        && ["from", "to", "type"]
            .iter()
            .all(|name| one.fields.value(name) == other.fields.value(name))
}

fn has_same_hash_function(a: &TraceExcerpt, b: &TraceExcerpt) -> bool {
    Digest::is_of_first_release(&a.footer.digest) == Digest::is_of_first_release(&b.footer.digest)
}

/// Parses a line that the reader has already validated.
fn parse_event(line: &str) -> TraceEvent {
    TraceEvent::of_line(line).expect("the reader has seen that it is an event")
}

/// Reads `context` events from the `first` that differs, and then skips to the end of the trace for its footer.
fn read_excerpt(
    first: Option<TraceEvent>,
    context: usize,
    mut trace: Side<impl BufRead>,
) -> Result<TraceExcerpt, DiffError> {
    let mut events: Vec<TraceEvent> = first.into_iter().collect();
    while !events.is_empty()
        && events.len() < context
        && let Some(event) = trace.next_event()?
    {
        events.push(event);
    }
    while trace.next_line()?.is_some() {}
    let last = trace.reader.last_seq();
    let (header, footer) = trace.reader.ends();
    Ok(TraceExcerpt {
        events,
        header,
        cut_short: cut_short(&footer, last),
        footer,
    })
}

/// Decides the verdict and writes its text. `equal` events precede the excerpts, and `before` has the last of those.
fn render_diff(equal: usize, before: &[TraceEvent], a: &TraceExcerpt, b: &TraceExcerpt) -> (DiffResult, String) {
    let one = a.events.first();
    let other = b.events.first();
    let mut described = compare_metadata(a, b);
    // If a trace is truncated before it diverges, the comparison is inconclusive.
    let is_inconclusive = one.is_none() && a.cut_short.is_some() || other.is_none() && b.cut_short.is_some();
    let diverges = !is_inconclusive && (one.is_some() || other.is_some());
    // Identical runs can have different metadata: the name, the invocation and the tool version.
    let has_other_outcome = described.iter().any(|(name, ..)| is_outcome_field(name));
    let same = if diverges || has_other_outcome {
        Some(false)
    } else if is_inconclusive {
        None
    } else {
        Some(true)
    };
    let described_left_out = described.len().saturating_sub(LISTED);
    described.truncate(LISTED);
    let differing = match (one, other) {
        (Some(one), Some(other)) => list_differing_fields(&json_of(one), &json_of(other)),
        _ => Vec::new(),
    };
    let mut text = render_metadata(&described);
    if described_left_out > 0 {
        let _ = writeln!(text, "and {described_left_out} more lines of differing metadata");
    }
    for (which, sentence) in [("first", &a.cut_short), ("second", &b.cut_short)] {
        if let Some(sentence) = sentence {
            let _ = writeln!(text, "{which}: {sentence}");
        }
    }
    if diverges {
        let _ = writeln!(text, "{equal} equal trace lines, then");
        text.push_str(&side_by_side(before, a, b));
        if !differing.is_empty() {
            let more = differing.len().saturating_sub(LISTED);
            let mut names: Vec<String> = differing.iter().take(LISTED).map(|name| cut(name, NAME)).collect();
            if more > 0 {
                names.push(format!("{more} more"));
            }
            let _ = writeln!(text, "They differ in {}.", names.join(", "));
        }
        let _ = writeln!(
            text,
            "{BAD}DIFFERENT{BAD:#} from event {} on",
            one.or(other).map_or(0, |event| event.seq)
        );
    } else if same.is_none() {
        let _ = writeln!(
            text,
            "{BAD}INCONCLUSIVE{BAD:#} the {equal} trace lines that both have are equal"
        );
    } else if same == Some(true) {
        let others = if described.is_empty() {
            ""
        } else {
            "; only the metadata differs"
        };
        let _ = writeln!(
            text,
            "{GOOD}SAME{GOOD:#} {equal} trace lines, digest {}{others}",
            cut(&a.footer.digest, DETAIL)
        );
    } else {
        let _ = writeln!(text, "{BAD}DIFFERENT{BAD:#} though all {equal} trace lines are equal");
    }
    let result = DiffResult {
        schema: "squall-diff/1",
        same,
        equal,
        events: diverges.then(|| (one.map_or(Value::Null, json_of), other.map_or(Value::Null, json_of))),
        differing,
        described,
        described_left_out,
        cut_short: [a.cut_short.clone(), b.cut_short.clone()],
    };
    (result, text)
}

/// Renders each differing field of the metadata as its name, with a line for each of its two values.
fn render_metadata(differences: &[(String, Value, Value)]) -> String {
    let mut text = String::new();
    let widths = differences.iter().map(|(name, ..)| cut(name, NAME).chars().count());
    // The column of names is at least 12 characters wide.
    let width = widths.fold(12, usize::max);
    for (name, a, b) in differences {
        let mut label = cut(name, NAME);
        // A name such as `run.toml:7` stands for one line of a longer text.
        let is_line = name.contains(':');
        for (style, mark, value) in [(BAD, '-', a), (GOOD, '+', b)] {
            // A line that only one text has is shown once.
            if is_line && value.is_null() {
                continue;
            }
            let _ = writeln!(text, "{label:<width$} {style}{mark}{style:#} {}", format_value(value));
            // Only the first of the two lines shows the name.
            label.clear();
        }
    }
    text
}

/// The footer fields that are compared. They describe the run's outcome.
const OUTCOME: [&str; 3] = ["verdict", "digest", "end"];

/// Returns whether `name` is one of the [`OUTCOME`] fields or is nested in one.
fn is_outcome_field(name: &str) -> bool {
    let field = name.split(['.', ':']).next().unwrap_or_default();
    OUTCOME.contains(&field)
}

fn json_of(event: &TraceEvent) -> Value {
    serde_json::to_value(event).expect("a trace event is JSON")
}

/// Flattens the fields of a trace's header and footer that can be compared with those of `other`.
fn comparable_metadata(trace: &TraceExcerpt, other: &TraceExcerpt) -> BTreeMap<String, Value> {
    let mut all = BTreeMap::new();
    let header = serde_json::to_value(&trace.header).expect("a header is JSON");
    flatten("", &header, &mut all);
    // The footer of a truncated trace is only a placeholder.
    if trace.cut_short.is_none() && other.cut_short.is_none() {
        let footer = json!({ "verdict": trace.footer.verdict, "digest": trace.footer.digest, "end": trace.footer.end });
        flatten("", &footer, &mut all);
    }
    // Digests by different hash functions differ even for the same run.
    if !has_same_hash_function(trace, other) {
        all.remove("digest");
    }
    all
}

/// Returns the lines of a value, if it is a string.
fn split_lines(value: Option<&Value>) -> Option<Vec<String>> {
    Some(value?.as_str()?.lines().map(str::to_owned).collect())
}

/// Compares the headers and footers leaf by leaf. Multi-line strings present in both are compared line by line.
fn compare_metadata(a: &TraceExcerpt, b: &TraceExcerpt) -> Vec<(String, Value, Value)> {
    let one = comparable_metadata(a, b);
    let other = comparable_metadata(b, a);
    let names: BTreeSet<&String> = one.keys().chain(other.keys()).collect();
    let mut changed = Vec::new();
    for name in names.into_iter().filter(|name| one.get(*name) != other.get(*name)) {
        match (split_lines(one.get(name)), split_lines(other.get(name))) {
            (Some(one), Some(other)) if one.len() > 1 || other.len() > 1 => {
                changed.extend(compare_lines(name, &one, &other));
            }
            _ => {
                let first = one.get(name).map_or(Value::Null, summarize);
                let second = other.get(name).map_or(Value::Null, summarize);
                changed.push((name.clone(), first, second));
            }
        }
    }
    changed
}

/// Returns the lines that were changed, removed or added, each with its number in the first text that has it.
fn compare_lines(name: &str, one: &[String], other: &[String]) -> Vec<(String, Value, Value)> {
    /// How many lines are aligned at a time. The work grows with the square of this.
    const BLOCK: usize = 2_000;
    let mut changed = Vec::new();
    for start in (0..one.len().max(other.len())).step_by(BLOCK) {
        let old_block = start.min(one.len())..(start + BLOCK).min(one.len());
        let new_block = start.min(other.len())..(start + BLOCK).min(other.len());
        // `similar::capture_diff` does the same, but compiles all six of its algorithms.
        let mut edits = Compact::new(Replace::new(Capture::new()), one, other);
        let Ok(()) = myers::diff(&mut edits, one, old_block, other, new_block);
        for edit in edits.into_inner().into_inner().into_ops() {
            let (tag, mut old, mut new) = edit.as_tag_tuple();
            if tag == similar::DiffTag::Equal {
                continue;
            }
            // Pair the removed lines with the added ones. The side that runs out first goes on with nulls.
            loop {
                let old_index = old.next();
                let new_index = new.next();
                let Some(index) = old_index.or(new_index) else { break };
                let old_line = Value::from(old_index.map(|at| one[at].as_str()));
                let new_line = Value::from(new_index.map(|at| other[at].as_str()));
                changed.push((format!("{name}:{}", index + 1), old_line, new_line));
            }
        }
    }
    changed
}

/// Replaces a multi-line string with its line count, and leaves other values unchanged.
fn summarize(value: &Value) -> Value {
    match value.as_str().map(|text| text.lines().count()) {
        Some(lines) if lines > 1 => format!("({lines} lines)").into(),
        _ => value.clone(),
    }
}

/// Flattens a JSON value into a map from dotted paths to leaves.
fn flatten(path: &str, value: &Value, all: &mut BTreeMap<String, Value>) {
    let dot = if path.is_empty() { "" } else { "." };
    match value {
        Value::Object(fields) => {
            for (name, value) in fields {
                flatten(&format!("{path}{dot}{name}"), value, all);
            }
        }
        Value::Array(items) => {
            for (index, value) in items.iter().enumerate() {
                flatten(&format!("{path}{dot}{index}"), value, all);
            }
        }
        leaf => {
            all.insert(path.to_owned(), leaf.clone());
        }
    }
}

/// Returns the fields in which two events differ. Those under `squall:`, a node's state and log records, do not count.
fn list_differing_fields(one: &Value, other: &Value) -> Vec<String> {
    let mut a = BTreeMap::new();
    let mut b = BTreeMap::new();
    flatten("", one, &mut a);
    flatten("", other, &mut b);
    let names: BTreeSet<&String> = a.keys().chain(b.keys()).collect();
    names
        .into_iter()
        .filter(|name| a.get(*name) != b.get(*name) && !name.starts_with("squall:"))
        .cloned()
        .collect()
}

/// Renders the last equal events and then the events of each side, in columns.
fn side_by_side(before: &[TraceEvent], a: &TraceExcerpt, b: &TraceExcerpt) -> String {
    let mut rows = vec![];
    for (mark, style, events) in [(" ", DIM, before), ("-", BAD, &a.events), ("+", GOOD, &b.events)] {
        rows.extend(events.iter().map(|event| (mark, style, to_cells(event))));
    }
    // The sixth and last column needs no padding.
    let widths: Vec<usize> = (0..5)
        .map(|column| {
            rows.iter()
                .map(|(.., cells)| cells[column].chars().count())
                .max()
                .unwrap_or(0)
        })
        .collect();
    let mut text = String::new();
    for (mark, style, [seq, time, place, kind, cause, detail]) in &rows {
        let line = format!(
            "{seq:>0$}  {time:>1$}  {place:<2$}  {kind:<3$}  {cause:>4$}  {detail}",
            widths[0], widths[1], widths[2], widths[3], widths[4]
        );
        let _ = writeln!(text, "{style}{mark} {}{style:#}", line.trim_end());
    }
    for (mark, trace) in [("-", a), ("+", b)] {
        if trace.events.is_empty() {
            let _ = writeln!(text, "{mark} (this trace ends)");
        }
    }
    text
}

/// Returns an event's sequence number, time, location, kind, cause and remaining fields.
fn to_cells(event: &TraceEvent) -> [String; 6] {
    let mut fields = event.fields.to_map();
    let mut kind = cut(&event.kind, NAME);
    if let Some(Value::String(message_type)) = fields.remove("type") {
        let _ = write!(kind, " {}", cut(&message_type, NAME));
    }
    [
        format!("#{}", event.seq),
        format!("{}.{:06} ms", event.t / 1_000_000, event.t % 1_000_000),
        place(event).map_or_else(|| "–".to_owned(), |place| place.to_string()),
        kind,
        event.cause.map_or_else(String::new, |cause| format!("by #{cause}")),
        format_fields(&fields),
    ]
}

/// Formats fields as `name=value`, as many as fit on a line.
fn format_fields(fields: &Map<String, Value>) -> String {
    let words = fields.iter().map(|(name, value)| format!("{name}={value}"));
    // Skip the fields that cannot fit anyway.
    cut(&words.take(DETAIL).collect::<Vec<_>>().join(" "), DETAIL)
}

/// Formats a value for one line. A string gets no quotes.
fn format_value(value: &Value) -> String {
    value
        .as_str()
        .map_or_else(|| cut(&value.to_string(), DETAIL), |text| cut(text, DETAIL))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_added_line_does_not_make_those_after_it_differ() {
        let lines = |text: &str| text.split(' ').map(str::to_owned).collect::<Vec<_>>();
        let changed = compare_lines("toml", &lines("a b c d e"), &lines("a new b c D e"));
        assert_eq!(json!(changed), json!([["toml:2", null, "new"], ["toml:4", "d", "D"]]));
    }
}
