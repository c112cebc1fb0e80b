//! Compares two traces: their events up to the first difference, and their headers and footers.

use crate::diff::states::StateDifference;
use crate::diff::{DETAIL, DiffResult, LISTED, cut};
use crate::timeline::{cut_short, place};
use serde_json::{Map, Value, json};
use similar::algorithms::{Capture, Compact, Replace, myers};
use simulator::trace::format::{Reader, TraceError, TraceFooter, TraceHeader};
use simulator::{DigestAlgorithm, TraceEvent};
use squall_base::text::style::Style;
use squall_base::text::style::{BAD, DIM, GOOD};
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
    let [mut a, mut b] = [(a, false), (b, true)].map(|(reader, is_second)| Side { reader, is_second });
    if a.reader.header().schema != b.reader.header().schema {
        return compare_across_schemas(context, a, b);
    }
    let (mut equal, mut before) = (0, VecDeque::new());
    let mut states = StateDifference::default();
    let mut first = loop {
        let (one, other) = (a.next_line()?, b.next_line()?);
        let (Some(one), Some(other)) = (one, other) else {
            break (one.map(parse_event), other.map(parse_event));
        };
        if one != other {
            let (one, other) = (parse_event(one), parse_event(other));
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
    let a = read_excerpt(first.0.take(), context, a)?;
    let b = read_excerpt(first.1.take(), context, b)?;
    let (result, text) = render_diff(equal, &before, &a, &b);
    Ok((result, states.text + &text))
}

/// Compares traces of two schemas. They number and describe the same run differently, so only the steps of the world
/// count, each by its time, place, kind and peer. Equal steps may still carry different data, which the digests show.
fn compare_across_schemas<R: BufRead>(
    context: usize,
    mut a: Side<R>,
    mut b: Side<R>,
) -> Result<(DiffResult, String), DiffError> {
    const STEPS: [&str; 10] = [
        "boot", "crash", "restart", "timer", "send", "deliver", "request", "response", "drop", "sync",
    ];
    let next_step = |trace: &mut Side<R>| loop {
        match trace.next_event()? {
            Some(event) if !STEPS.contains(&&*event.kind) => {}
            step => return Ok::<_, DiffError>(step),
        }
    };
    let outline = |event: &TraceEvent| {
        let peers = ["from", "to", "type"].map(|name| event.fields.value(name));
        (event.t, place(event), event.kind.clone(), peers)
    };
    let (mut equal, mut before) = (0, VecDeque::new());
    let (one, other) = loop {
        match (next_step(&mut a)?, next_step(&mut b)?) {
            (Some(one), Some(other)) if outline(&one) == outline(&other) => before.push_back(one),
            parted => break parted,
        }
        equal += 1;
        if before.len() > context {
            before.pop_front();
        }
    };
    let (a, b) = (read_excerpt(one, context, a)?, read_excerpt(other, context, b)?);
    let (mut result, mut text) = render_diff(equal, before.make_contiguous(), &a, &b);
    let algorithm = |trace: &TraceExcerpt| DigestAlgorithm::of_recorded(&trace.footer.digest);
    if result.same == Some(true) && algorithm(&a) != algorithm(&b) {
        result.same = None;
        text = format!(
            "{BAD}INCONCLUSIVE{BAD:#} the {equal} steps are equal, but the digests have different hash functions: \
             compare with a replay of the older trace\n"
        );
    }
    let note = "the schemas differ: only starts, crashes, timers, syncs and messages are compared, without their data";
    Ok((result, format!("{note}\n{text}")))
}

/// Parses a line that the reader has already validated.
fn parse_event(line: &str) -> TraceEvent {
    TraceEvent::of_line(line).expect("the reader has seen that it is an event")
}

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

fn render_diff(equal: usize, before: &[TraceEvent], a: &TraceExcerpt, b: &TraceExcerpt) -> (DiffResult, String) {
    let (one, other) = (a.events.first(), b.events.first());
    let mut described = described(a, b);
    // If a trace is truncated before it diverges, the comparison is inconclusive.
    let is_open = one.is_none() && a.cut_short.is_some() || other.is_none() && b.cut_short.is_some();
    let parts = !is_open && (one.is_some() || other.is_some());
    // Identical runs can have different metadata: the name, the invocation and the tool version.
    let came_out_otherwise = described.iter().any(|(name, ..)| is_of_end(name));
    let same = !parts && !came_out_otherwise;
    let same = (!(same && is_open)).then_some(same);
    let described_left_out = described.len().saturating_sub(LISTED);
    described.truncate(LISTED);
    let value = |event: Option<&TraceEvent>| event.map_or(Value::Null, json_of);
    let differing = match (one, other) {
        (Some(one), Some(other)) => differing(&json_of(one), &json_of(other)),
        _ => Vec::new(),
    };
    let mut text = String::new();
    let widths = described.iter().map(|(name, ..)| cut(name, NAME).chars().count());
    let width = widths.fold(12, usize::max);
    for (name, a, b) in &described {
        let mut label = cut(name, NAME);
        let is_line = name.contains(':');
        for (style, mark, value) in [(BAD, '-', a), (GOOD, '+', b)] {
            // A line that only one text has is shown once.
            if !(is_line && value.is_null()) {
                let label = std::mem::take(&mut label);
                let _ = writeln!(text, "{label:<width$} {style}{mark}{style:#} {}", brief(value));
            }
        }
    }
    if described_left_out > 0 {
        let _ = writeln!(text, "and {described_left_out} more lines of differing metadata");
    }
    for (which, sentence) in [("first", &a.cut_short), ("second", &b.cut_short)] {
        if let Some(sentence) = sentence {
            let _ = writeln!(text, "{which}: {sentence}");
        }
    }
    if parts {
        let _ = writeln!(text, "{equal} equal events, then");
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
            "{BAD}INCONCLUSIVE{BAD:#} the {equal} events that both have are equal"
        );
    } else if same == Some(true) {
        let others = if described.is_empty() {
            ""
        } else {
            "; only the metadata differs"
        };
        let _ = writeln!(
            text,
            "{GOOD}SAME{GOOD:#} {equal} events, digest {}{others}",
            cut(&a.footer.digest, DETAIL)
        );
    } else {
        let _ = writeln!(text, "{BAD}DIFFERENT{BAD:#} though all {equal} events are equal");
    }
    let result = DiffResult {
        schema: "squall-diff/1",
        same,
        equal,
        events: parts.then(|| (value(one), value(other))),
        differing,
        described,
        described_left_out,
        cut_short: [a.cut_short.clone(), b.cut_short.clone()],
    };
    (result, text)
}

/// The footer fields that are compared. They describe the run's outcome.
const END: [&str; 3] = ["verdict", "digest", "end"];

/// Returns whether `name` is one of the [`END`] fields or is nested in one.
fn is_of_end(name: &str) -> bool {
    let field = name.split(['.', ':']).next().unwrap_or_default();
    END.contains(&field)
}

fn json_of(event: &TraceEvent) -> Value {
    serde_json::to_value(event).expect("a trace event is JSON")
}

/// Compares the headers and footers leaf by leaf. Multi-line strings present in both are compared line by line.
fn described(a: &TraceExcerpt, b: &TraceExcerpt) -> Vec<(String, Value, Value)> {
    let whole = |trace: &TraceExcerpt| {
        let mut all = BTreeMap::new();
        let header = serde_json::to_value(&trace.header).expect("a header is JSON");
        let footer = json!({ "verdict": trace.footer.verdict, "digest": trace.footer.digest, "end": trace.footer.end });
        leaves("", &header, &mut all);
        if a.cut_short.is_none() && b.cut_short.is_none() {
            leaves("", &footer, &mut all);
        }
        // Digests by different hash functions say nothing about each other.
        if DigestAlgorithm::of_recorded(&a.footer.digest) != DigestAlgorithm::of_recorded(&b.footer.digest) {
            all.remove("digest");
        }
        all
    };
    let (one, other) = (whole(a), whole(b));
    let names: BTreeSet<&String> = one.keys().chain(other.keys()).collect();
    let mut changed = Vec::new();
    for name in names.into_iter().filter(|name| one.get(*name) != other.get(*name)) {
        let lines = |all: &BTreeMap<String, Value>| Some(all.get(name)?.as_str()?.lines().map(str::to_owned).collect());
        let texts: (Option<Vec<String>>, Option<Vec<String>>) = (lines(&one), lines(&other));
        match texts {
            (Some(one), Some(other)) if one.len() > 1 || other.len() > 1 => {
                changed.extend(compare_lines(name, &one, &other));
            }
            _ => {
                let get = |all: &BTreeMap<String, Value>| all.get(name).map_or(Value::Null, summed_up);
                changed.push((name.clone(), get(&one), get(&other)));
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
        let block = |lines: &[String]| start.min(lines.len())..(start + BLOCK).min(lines.len());
        // `similar::capture_diff` does the same, but compiles all six of its algorithms.
        let mut edits = Compact::new(Replace::new(Capture::new()), one, other);
        let Ok(()) = myers::diff(&mut edits, one, block(one), other, block(other));
        for edit in edits.into_inner().into_inner().into_ops() {
            let (tag, mut old, mut new) = edit.as_tag_tuple();
            while tag != similar::DiffTag::Equal
                && let (old, new) = (old.next(), new.next())
                && let Some(at) = old.or(new)
            {
                let line = |lines: &[String], at: Option<usize>| at.map_or(Value::Null, |at| lines[at].as_str().into());
                changed.push((format!("{name}:{}", at + 1), line(one, old), line(other, new)));
            }
        }
    }
    changed
}

/// Replaces a multi-line string with its line count, and leaves other values unchanged.
fn summed_up(value: &Value) -> Value {
    match value.as_str().map(|text| text.lines().count()) {
        Some(lines) if lines > 1 => format!("({lines} lines)").into(),
        _ => value.clone(),
    }
}

/// Flattens a JSON value into a map from dotted paths to leaves.
fn leaves(path: &str, value: &Value, all: &mut BTreeMap<String, Value>) {
    let deeper = |name: &str| {
        if path.is_empty() {
            name.to_owned()
        } else {
            format!("{path}.{name}")
        }
    };
    match value {
        Value::Object(fields) => fields
            .iter()
            .for_each(|(name, value)| leaves(&deeper(name), value, all)),
        Value::Array(items) => {
            items
                .iter()
                .enumerate()
                .for_each(|(index, value)| leaves(&deeper(&index.to_string()), value, all));
        }
        leaf => {
            all.insert(path.to_owned(), leaf.clone());
        }
    }
}

/// The fields in which two events differ. Remarks are no fields.
fn differing(one: &Value, other: &Value) -> Vec<String> {
    let (mut a, mut b) = (BTreeMap::new(), BTreeMap::new());
    leaves("", one, &mut a);
    leaves("", other, &mut b);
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
    let mut add = |mark: &'static str, style: Style, events: &[TraceEvent]| {
        rows.extend(events.iter().map(|event| (mark, style, cells(event))));
    };
    add(" ", DIM, before);
    add("-", BAD, &a.events);
    add("+", GOOD, &b.events);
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
fn cells(event: &TraceEvent) -> [String; 6] {
    let mut fields = event.fields.to_map();
    let mut kind = cut(&event.kind, NAME);
    if let Some(Value::String(sort)) = fields.remove("type") {
        let _ = write!(kind, " {}", cut(&sort, NAME));
    }
    [
        format!("#{}", event.seq),
        format!("{}.{:06} ms", event.t / 1_000_000, event.t % 1_000_000),
        place(event).map_or_else(|| "–".to_owned(), |place| place.to_string()),
        kind,
        event.cause.map_or_else(String::new, |cause| format!("by #{cause}")),
        words(&fields),
    ]
}

fn words(fields: &Map<String, Value>) -> String {
    let words = fields.iter().map(|(name, value)| format!("{name}={value}"));
    // Skip the fields that cannot fit anyway.
    cut(&words.take(DETAIL).collect::<Vec<_>>().join(" "), DETAIL)
}

fn brief(value: &Value) -> String {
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
