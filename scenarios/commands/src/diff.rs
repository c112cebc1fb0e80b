//! `squall diff`: finds where two traces or two digest files diverge.

use super::error::CliError;
use super::files::TraceReader;
use super::output::{self, BAD, DIM, GOOD};
use super::{Done, Global, exit, files, run};
use anstyle::Style;
use clap::Args;
use serde::Serialize;
use serde_json::{Map, Value, json};
use simulator::DigestAlgorithm;
use simulator::TraceEvent;
use simulator::trace::format::{TraceError, TraceFooter, TraceHeader};
use squall_engine::verdict::FailureKind;
use squall_story::timeline::{cut_short, place};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt::Write as _;
use std::path::{Path, PathBuf};

const EXAMPLES: &str = "\
Exit code 0 if they are the same, 103 if they are not, 98 if a trace is cut short before they diverge or
lists of digests were made with different hash functions.

A file whose lines are `SCENARIO SEED DIGEST`, such as `squall/tests/digests.txt`, is compared line by line.

Examples:
  squall diff before.jsonl.zst after.jsonl.zst
  squall diff before.jsonl after.jsonl --context 20
  squall diff squall/tests/digests.txt /tmp/digests.txt";

/// The maximum number of characters shown for a value.
const DETAIL: usize = 110;
/// The maximum number of characters shown for a name.
const NAME: usize = 40;
/// The maximum number of differences listed, whether between digests, headers or two events.
const LISTED: usize = 20;
/// The number of digits in a digest that folds many runs together.
const FOLDED: usize = 16;

/// Arguments of `squall diff`.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub struct DiffArgs {
    /// A trace (optionally compressed), a capsule (.json) to run for its trace, or a digest file
    a: PathBuf,
    /// The file to compare it with
    b: PathBuf,
    /// Number of events to show before and after the first difference
    #[arg(long, value_name = "EVENTS", default_value_t = 6, value_parser = clap::value_parser!(u16).range(0..=10_000))]
    context: u16,
}

/// Runs `squall diff`.
pub fn diff(args: &DiffArgs, global: &Global) -> Done {
    let result = match (read(&args.a)?, read(&args.b)?) {
        (DiffInput::Trace(a), DiffInput::Trace(b)) => traces(args.context.into(), *a, *b)?,
        (DiffInput::Digests(a), DiffInput::Digests(b)) => digests(&a, &b),
        _ => {
            let what = "one file is a trace and the other a list of digests: pass two of the same kind".to_owned();
            return Err(CliError::Usage(what));
        }
    };
    let (line, code) = match result.0.same {
        Some(true) => ("SAME", exit::PASSED),
        Some(false) => ("DIFFERENT", FailureKind::NonDeterminism.exit_code()),
        None => ("INCONCLUSIVE", FailureKind::Inconclusive.exit_code()),
    };
    output::verdict(global, &result.0, line, || result.1);
    Ok(code)
}

enum DiffInput {
    Trace(Box<TraceReader>),
    Digests(BTreeMap<String, String>),
}

/// Opens a file as a trace, or as a list of digests if its first line is not JSON.
fn read(path: &Path) -> Result<DiffInput, CliError> {
    let error = match run::reader_of(path) {
        Ok(trace) => return Ok(DiffInput::Trace(Box::new(trace.allow_truncated()))),
        Err(error) => error,
    };
    let is_other = matches!(&error, CliError::Trace { error, .. } if matches!(**error, TraceError::Header { .. }));
    match is_other
        .then(|| files::scenario(path).ok().and_then(|text| listed(&text)))
        .flatten()
    {
        Some(digests) => Ok(DiffInput::Digests(digests)),
        None => Err(error),
    }
}

/// Parses a list of digests, keyed by run. Returns `None` if any line is malformed.
fn listed(text: &str) -> Option<BTreeMap<String, String>> {
    let run = |line: &str| {
        let (run, digest) = line.rsplit_once(' ')?;
        let number = digest.strip_prefix("0x").unwrap_or(digest);
        let is_digest = [FOLDED, 32, 64].contains(&number.len()) && number.bytes().all(|byte| byte.is_ascii_hexdigit());
        is_digest.then(|| (run.to_owned(), digest.to_owned()))
    };
    let digests: Option<BTreeMap<_, _>> = text.lines().filter(|line| !line.trim().is_empty()).map(run).collect();
    digests.filter(|digests| !digests.is_empty())
}

/// The JSON output of `squall diff`.
#[derive(Debug, Serialize)]
struct DiffResult {
    /// `squall-diff/1`.
    schema: &'static str,
    /// Whether the inputs are the same; null if a trace is truncated before any difference, or if the only digests
    /// that differ are by different hash functions.
    same: Option<bool>,
    /// The number of equal events before the first difference, or the total number of equal digests.
    equal: usize,
    /// The first differing event of each trace; null for a trace that has ended.
    events: Option<(Value, Value)>,
    /// The fields in which those events differ, or the runs whose digests differ.
    differing: Vec<String>,
    /// The header and footer fields that differ, each with its name and both values.
    described: Vec<(String, Value, Value)>,
    /// The number of differences omitted from `described`.
    described_left_out: usize,
    /// For each truncated trace, a sentence that says where it ends.
    cut_short: [Option<String>; 2],
}

/// The excerpt of one trace at the point of divergence.
struct TraceExcerpt {
    /// The first event that differs and those after it; empty if the trace has ended.
    events: Vec<TraceEvent>,
    header: TraceHeader,
    footer: TraceFooter,
    /// Where the trace ends, if it is truncated.
    cut_short: Option<String>,
}

/// Reads both traces in lockstep, keeping only the events to display.
fn traces(context: usize, mut a: TraceReader, mut b: TraceReader) -> Result<(DiffResult, String), CliError> {
    if a.header().schema != b.header().schema {
        return traces_of_two_schemas(context, a, b);
    }
    let (mut equal, mut before) = (0, VecDeque::new());
    let mut first = loop {
        let (one, other) = (a.next_line()?, b.next_line()?);
        let (Some(one), Some(other)) = (one, other) else {
            break (one.map(parsed), other.map(parsed));
        };
        if one != other {
            let (one, other) = (parsed(one), parsed(other));
            if one != other {
                break (Some(one), Some(other));
            }
        }
        equal += 1;
        if context > 0 {
            if before.len() == context {
                before.pop_front();
            }
            before.push_back(one.to_owned());
        }
    };
    let before: Vec<TraceEvent> = before.iter().map(|line| parsed(line)).collect();
    let a = shown(first.0.take(), context, a)?;
    let b = shown(first.1.take(), context, b)?;
    Ok(render_diff(equal, &before, &a, &b))
}

/// Compares traces of two schemas. They number and describe the same run differently, so only the steps of the world
/// count, each by its time, place, kind and peer. Equal steps may still carry different data, which the digests show.
fn traces_of_two_schemas(
    context: usize,
    mut a: TraceReader,
    mut b: TraceReader,
) -> Result<(DiffResult, String), CliError> {
    const STEPS: [&str; 10] = [
        "boot", "crash", "restart", "timer", "send", "deliver", "request", "response", "drop", "sync",
    ];
    let next_step = |trace: &mut TraceReader| loop {
        match trace.next_event()? {
            Some(event) if !STEPS.contains(&&*event.kind) => {}
            step => return Ok::<_, CliError>(step),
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
    let (a, b) = (shown(one, context, a)?, shown(other, context, b)?);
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
fn parsed(line: &str) -> TraceEvent {
    TraceEvent::of_line(line).expect("the reader has seen that it is an event")
}

fn shown(first: Option<TraceEvent>, context: usize, mut trace: TraceReader) -> Result<TraceExcerpt, CliError> {
    let mut events: Vec<TraceEvent> = first.into_iter().collect();
    while !events.is_empty()
        && events.len() < context
        && let Some(event) = trace.next_event()?
    {
        events.push(event);
    }
    while trace.next_line()?.is_some() {}
    let last = trace.last_seq();
    let (header, footer) = trace.ends()?;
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
    for (name, a, b) in &described {
        let _ = writeln!(
            text,
            "{:<12} {BAD}-{BAD:#} {}\n{:<12} {GOOD}+{GOOD:#} {}",
            cut(name, NAME),
            brief(a),
            "",
            brief(b)
        );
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
                let line = |lines: &[String], at: usize| lines.get(at).map_or(Value::Null, |line| line.as_str().into());
                let differ = (0..one.len().max(other.len())).filter(|at| one.get(*at) != other.get(*at));
                changed.extend(differ.map(|at| (format!("{name}:{}", at + 1), line(&one, at), line(&other, at))));
            }
            _ => {
                let get = |all: &BTreeMap<String, Value>| all.get(name).map_or(Value::Null, summed_up);
                changed.push((name.clone(), get(&one), get(&other)));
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

/// The fields in which two events differ.
fn differing(one: &Value, other: &Value) -> Vec<String> {
    let (mut a, mut b) = (BTreeMap::new(), BTreeMap::new());
    leaves("", one, &mut a);
    leaves("", other, &mut b);
    let names: BTreeSet<&String> = a.keys().chain(b.keys()).collect();
    names
        .into_iter()
        .filter(|name| a.get(*name) != b.get(*name))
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

/// Truncates `text` to `most` characters on one line, so that file contents cannot disturb the layout.
fn cut(text: &str, most: usize) -> String {
    let mut shown: String = text
        .chars()
        .take(most)
        .map(|c| if is_layout(c) { ' ' } else { c })
        .collect();
    if text.chars().nth(most).is_some() {
        shown.push('…');
    }
    shown
}

/// Returns whether `c` is a control character or changes the text direction.
fn is_layout(c: char) -> bool {
    c.is_control() || matches!(c, '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

fn digests(a: &BTreeMap<String, String>, b: &BTreeMap<String, String>) -> (DiffResult, String) {
    let runs: BTreeSet<&String> = a.keys().chain(b.keys()).collect();
    // Digests by different hash functions say nothing about each other. That includes those that fold many runs, whose
    // length does not show the function.
    let algorithm = |digest: &String| DigestAlgorithm::of_recorded(digest);
    let both = |run: &String| a.get(run).zip(b.get(run));
    let is_mixed = |run: &String| both(run).is_some_and(|(one, other)| algorithm(one) != algorithm(other));
    let is_folded = |run: &String| both(run).is_some_and(|(one, _)| one.trim_start_matches("0x").len() == FOLDED);
    let any_mixed = a.keys().any(is_mixed);
    let (open, differing): (Vec<String>, Vec<String>) = runs
        .iter()
        .filter(|run| a.get(**run) != b.get(**run))
        .map(|run| (*run).clone())
        .partition(|run| is_mixed(run) || any_mixed && is_folded(run));
    let equal = runs.len() - differing.len() - open.len();
    let same = (open.is_empty() || !differing.is_empty()).then_some(differing.is_empty());
    let mut text = String::new();
    let shown = |digest: Option<&String>| digest.map_or("(missing)".to_owned(), |digest| digest[..16].to_owned());
    let names: Vec<String> = differing.iter().take(LISTED).map(|run| cut(run, DETAIL)).collect();
    let width = names.iter().map(|run| run.chars().count()).max().unwrap_or(0);
    for (run, name) in differing.iter().zip(&names) {
        let (one, other) = (shown(a.get(run)), shown(b.get(run)));
        let _ = writeln!(text, "{name:<width$}  {BAD}{one:<16}{BAD:#}  {GOOD}{other}{GOOD:#}");
    }
    if differing.len() > LISTED {
        let _ = writeln!(text, "and {} more", differing.len() - LISTED);
    }
    if any_mixed {
        let _ = writeln!(
            text,
            "{} not compared, as the hash functions differ: make both lists with the same one",
            open.len()
        );
    }
    let _ = match same {
        None => writeln!(
            text,
            "{BAD}INCONCLUSIVE{BAD:#} {equal} of {} digests are known to be equal",
            runs.len()
        ),
        Some(true) => writeln!(text, "{GOOD}SAME{GOOD:#} {equal} digests"),
        Some(false) => writeln!(
            text,
            "{BAD}DIFFERENT{BAD:#} {} of {} digests",
            differing.len(),
            runs.len()
        ),
    };
    let result = DiffResult {
        schema: "squall-diff/1",
        same,
        equal,
        events: None,
        differing,
        described: Vec::new(),
        described_left_out: 0,
        cut_short: [None, None],
    };
    (result, text)
}
