//! The trace file format: JSON Lines, with a header, one line per event, and a footer.
//!
//! Read errors give a position and a remedy. The events of earlier releases are migrated. A file with an
//! unknown schema version is rejected, naming that version, before anything else is parsed. Blank lines, `#` comments
//! and byte order marks are skipped.

use super::lines::Lines;
use super::migration::Migration;
use super::{Outline, RNG, TraceEvent, scan};
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeMap;
use std::io::{self, BufRead, Write};

/// The schema that this version reads and writes.
pub const SCHEMA: &str = "squall-trace/2";

/// The schema of the first release, which this version only reads.
const FIRST_SCHEMA: &str = "squall-trace/1";

/// The kind that the migration gives to a `vote` of `squall-trace/1` that only says that a new term has no vote yet.
pub const NO_VOTE: &str = "no-vote-yet";

/// The maximum line length in bytes that a reader accepts. When a line would be longer, the writer truncates the long
/// strings and lists in its message.
pub const LINE_LIMIT: usize = 16 << 20;

/// The first line: what was run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct TraceHeader {
    /// `squall-trace/2`, unless the trace was read from a file of `squall-trace/1`.
    #[cfg_attr(feature = "schema", schemars(extend("const" = SCHEMA)))]
    pub schema: String,
    /// The name and version of the tool that wrote the trace.
    pub tool: String,
    /// The name of the scenario.
    pub scenario: String,
    /// The seed as `0x` and 16 hexadecimal digits, because not all JSON parsers preserve 64-bit integers.
    #[cfg_attr(feature = "schema", schemars(pattern("^0x[0-9a-f]{16}$")))]
    pub seed: String,
    /// The number of nodes.
    pub nodes: u16,
    /// The number of clients.
    pub clients: u16,
    /// The unit of time, always `ns`.
    #[cfg_attr(feature = "schema", schemars(extend("const" = "ns")))]
    pub clock: String,
    /// The random generator and the derivation of its streams.
    pub rng: String,
    /// The data needed to repeat the run. Its format belongs to the harness and is opaque to this crate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub run: Option<Value>,
}

impl TraceHeader {
    /// Creates a header with the current schema version.
    pub fn new(tool: &str, scenario: &str, seed: u64, nodes: u16, clients: u16) -> Self {
        Self {
            schema: SCHEMA.to_owned(),
            tool: tool.to_owned(),
            scenario: scenario.to_owned(),
            seed: format!("{seed:#018x}"),
            nodes,
            clients,
            clock: "ns".to_owned(),
            rng: RNG.to_owned(),
            run: None,
        }
    }

    /// Returns whether the trace was recorded as `squall-trace/1`. The same run then has fewer events, numbered
    /// differently: there is no `recovered`, `configuration`, `compact`, `lease` or `history`. An `append` of several
    /// entries has no terms, and `snapshot`, `install` and `violation` lack fields.
    pub fn is_first_schema(&self) -> bool {
        self.schema == FIRST_SCHEMA
    }

    /// Parses the seed, or returns `None` if it is malformed.
    pub fn seed(&self) -> Option<u64> {
        u64::from_str_radix(self.seed.strip_prefix("0x")?, 16).ok()
    }
}

/// The last line of a trace, with the run's result. Unlike an event, it has a `verdict` and no `seq`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct TraceFooter {
    /// `pass`, or the signature of the failure: property/rule.
    pub verdict: String,
    /// The digest of the world, in hexadecimal.
    pub digest: String,
    /// The number of event lines.
    pub events: u64,
    /// The true time at the end, in nanoseconds.
    pub end: u64,
    /// How often each fault and situation occurred, and the run's `exit-code`.
    #[serde(default)]
    pub counts: BTreeMap<String, u64>,
}

/// The placeholder verdict for a truncated trace, which has no footer.
pub const CUT_SHORT: &str = "cut-short";

impl TraceFooter {
    /// Creates a placeholder footer for `events` events, the last of them at `end`.
    fn missing(events: u64, end: u64) -> Self {
        Self {
            verdict: CUT_SHORT.to_owned(),
            digest: String::new(),
            events,
            end,
            counts: BTreeMap::new(),
        }
    }

    /// Returns whether this is a placeholder for a missing footer (see [`Reader::allow_truncated`]), in which case the
    /// verdict and digest are unknown.
    pub fn is_missing(&self) -> bool {
        self.verdict == CUT_SHORT && self.digest.is_empty()
    }
}

/// A whole trace in memory.
#[derive(Clone, Debug, PartialEq)]
pub struct Trace {
    /// The description of the run.
    pub header: TraceHeader,
    /// The events, in order.
    pub events: Vec<TraceEvent>,
    /// The run's result, which may be a placeholder ([`TraceFooter::is_missing`]).
    pub footer: TraceFooter,
}

/// Why a trace could not be read.
#[derive(Debug, thiserror::Error)]
pub enum TraceError {
    /// The file could not be read, or is not text.
    #[error(
        "line {line}: {error}; a trace is UTF-8 text, one JSON object on each line, plain or compressed with zstd or gzip"
    )]
    Io {
        /// The 1-based line number.
        line: u64,
        /// The underlying I/O error.
        error: io::Error,
    },
    /// The file is empty.
    #[error("the trace is empty; its first line must be a header with \"schema\":\"{SCHEMA}\"")]
    Empty,
    /// The first line is not a header.
    #[error(
        "line 1, column {column}: this is not a trace header: {what}; the first line must have \"schema\":\"{SCHEMA}\""
    )]
    Header {
        /// The 1-based column.
        column: usize,
        /// The parser's message.
        what: String,
    },
    /// The trace has a different schema version.
    #[error(
        "line 1: the trace has the schema `{found}`, and this version reads `{FIRST_SCHEMA}` and `{SCHEMA}`; use the version that wrote it, or record it again from its seed"
    )]
    Version {
        /// The schema named in the file.
        found: String,
    },
    /// A line is neither an event nor a footer.
    #[error(
        "line {line}, column {column}: this is not a trace event: {what}; the file is damaged: record it again from its seed"
    )]
    Event {
        /// The 1-based line number.
        line: u64,
        /// The 1-based column.
        column: usize,
        /// The parser's message.
        what: String,
    },
    /// A line is longer than [`LINE_LIMIT`].
    #[error("line {line} is longer than {LINE_LIMIT} bytes; no trace has such lines: is this the right file?")]
    LongLine {
        /// The 1-based line number.
        line: u64,
    },
    /// There is no footer.
    #[error("the trace ends after line {line} without its footer; it was cut short: record it again from its seed")]
    NoFooter {
        /// The last line, 1-based.
        line: u64,
    },
    /// There is something after the footer.
    #[error(
        "line {line}: there is more after the footer; delete what follows it, or record the trace again from its seed"
    )]
    AfterFooter {
        /// The 1-based line number.
        line: u64,
    },
    /// The footer's event count does not match the file.
    #[error(
        "the footer counts {counted} events but there are {found}; lines are missing or added: record the trace again from its seed"
    )]
    Count {
        /// The count in the footer.
        counted: u64,
        /// The number of events in the file.
        found: u64,
    },
}

/// Writes a whole trace.
///
/// # Errors
///
/// Returns any error from `out`.
pub fn write(mut out: impl Write, header: &TraceHeader, events: &[TraceEvent], footer: &TraceFooter) -> io::Result<()> {
    write_line(&mut out, header)?;
    for event in events {
        write_line(&mut out, event)?;
    }
    write_line(&mut out, footer)
}

/// Writes one line of a trace: its header, an event or its footer.
///
/// # Errors
///
/// Returns any error from `out`.
pub fn write_line(out: &mut impl Write, line: &impl Serialize) -> io::Result<()> {
    serde_json::to_writer(&mut *out, line)?;
    out.write_all(b"\n")
}

/// Reads a whole trace into memory. Use [`Reader`] to stream a large one.
///
/// # Errors
///
/// Returns a [`TraceError`] with the line number if the input is not a complete trace of this version.
pub fn read(input: impl BufRead) -> Result<Trace, TraceError> {
    let mut reader = Reader::new(input)?;
    let mut events = Vec::new();
    while let Some(event) = reader.next_event()? {
        events.push(event);
    }
    let (header, footer) = reader.ends();
    Ok(Trace { header, events, footer })
}

/// Reads a trace event by event, holding only one line in memory.
///
/// ```
/// use simulator::internal::trace::format::{Reader, TraceHeader};
/// let header = serde_json::to_string(&TraceHeader::new("a tool", "calm", 7, 3, 2)).unwrap();
/// let event = r#"{"seq":1,"t":0,"node":0,"kind":"boot","bytes":0}"#;
/// let footer = r#"{"verdict":"pass","digest":"00","events":1,"end":5}"#;
/// let text = format!("{header}\n{event}\n{footer}\n");
/// let mut reader = Reader::new(text.as_bytes()).unwrap();
/// assert_eq!(reader.header().scenario, "calm");
/// assert_eq!(reader.next_event().unwrap().map(|event| event.seq), Some(1));
/// assert_eq!(reader.next_event().unwrap(), None);
/// assert_eq!(reader.footer().map(|footer| &*footer.verdict), Some("pass"));
/// ```
#[derive(Debug)]
pub struct Reader<R> {
    lines: Lines<R>,
    header: TraceHeader,
    events: u64,
    footer: Option<TraceFooter>,
    abbreviates: bool,
    /// Whether a truncated trace is accepted.
    is_lenient: bool,
    /// Number and time of the last event.
    last: Option<(u64, u64)>,
    migration: Migration,
}

impl<R: BufRead> Reader<R> {
    /// Reads the header.
    ///
    /// # Errors
    ///
    /// Returns a [`TraceError`] if the input does not start with a header of this version.
    pub fn new(input: R) -> Result<Self, TraceError> {
        let mut lines = Lines::new(input);
        let header = parse_header(lines.next()?.ok_or(TraceError::Empty)?)?;
        Ok(Self {
            lines,
            migration: Migration::new(&header),
            header,
            events: 0,
            footer: None,
            abbreviates: false,
            is_lenient: false,
            last: None,
        })
    }

    /// Accepts a trace that was truncated, for example by a kill or a full disk. Reading ends at the last complete
    /// event, and the footer is then [missing](TraceFooter::is_missing). Corruption before the end is still an error.
    pub fn allow_truncated(mut self) -> Self {
        self.is_lenient = true;
        self
    }

    /// Makes [`Reader::next_event`] abbreviate long messages, keeping only a prefix and a count for long strings and
    /// lists of numbers. Memory use is then proportional to the number of events.
    pub fn abbreviating(mut self) -> Self {
        self.abbreviates = true;
        self
    }

    /// Returns the header.
    pub fn header(&self) -> &TraceHeader {
        &self.header
    }

    /// Returns the footer, which is available once all events have been read.
    pub fn footer(&self) -> Option<&TraceFooter> {
        self.footer.as_ref()
    }

    /// Returns the number of the last event read.
    pub fn last_seq(&self) -> Option<u64> {
        self.last.map(|(seq, _)| seq)
    }

    /// Returns the header and footer of a fully read trace.
    ///
    /// # Panics
    ///
    /// Panics if neither [`Reader::next_event`] nor [`Reader::next_line`] has returned `None` yet.
    pub fn ends(self) -> (TraceHeader, TraceFooter) {
        let footer = self.footer.expect("trace: it was read to its end");
        (self.header, footer)
    }

    /// Returns the next event, or `None` after the last.
    ///
    /// # Errors
    ///
    /// Returns a [`TraceError`] with the line number if the input is neither an event nor a valid end of the trace.
    pub fn next_event(&mut self) -> Result<Option<TraceEvent>, TraceError> {
        let Some(line) = self.advance()? else { return Ok(None) };
        match TraceEvent::of_line(self.text()) {
            Ok(mut event) => {
                self.note_event(event.seq, event.t)?;
                self.migration.migrate(&mut event);
                if self.abbreviates {
                    event.abbreviate_long();
                }
                Ok(Some(event))
            }
            Err(error) => self.torn(line, &error).map(|()| None),
        }
    }

    /// Returns the raw line of the next event after validating it, or `None` after the last. It is not migrated.
    ///
    /// # Errors
    ///
    /// The same as for [`Reader::next_event`].
    pub fn next_line(&mut self) -> Result<Option<&str>, TraceError> {
        let Some(line) = self.advance()? else { return Ok(None) };
        match serde_json::from_str::<Outline<'_>>(self.text()).map(|outline| (outline.seq, outline.t)) {
            Ok((seq, t)) => {
                self.note_event(seq, t)?;
                Ok(Some(self.text()))
            }
            Err(error) => self.torn(line, &error).map(|()| None),
        }
    }

    /// Records that the current line is this event.
    fn note_event(&mut self, seq: u64, t: u64) -> Result<(), TraceError> {
        self.last = Some((seq, t));
        self.lines.note_event(seq)
    }

    fn text(&self) -> &str {
        &self.lines.text
    }

    /// Treats an unparsable line as the torn end of the trace, if that is allowed and possible.
    fn torn(&mut self, line: u64, error: &serde_json::Error) -> Result<(), TraceError> {
        if !(self.is_lenient && self.lines.is_torn) {
            return Err(TraceError::event(line, error));
        }
        self.events -= 1;
        self.footer = Some(TraceFooter::missing(self.events, self.last.map_or(0, |(_, t)| t)));
        Ok(())
    }

    /// Advances to the next non-footer line and returns its number. At the end, checks the footer against the events
    /// read.
    fn advance(&mut self) -> Result<Option<u64>, TraceError> {
        loop {
            if self.footer.as_ref().is_some_and(TraceFooter::is_missing) {
                return Ok(None);
            }
            match self.lines.next() {
                Ok(Some(_)) => {}
                Ok(None) => return self.end(),
                // A truncated compressed stream yields its data and then this error.
                Err(TraceError::Io { error, .. })
                    if self.is_lenient && error.kind() == io::ErrorKind::UnexpectedEof =>
                {
                    return self.end();
                }
                Err(error) => return Err(error),
            }
            let line = self.lines.line;
            if self.footer.is_some() {
                return Err(TraceError::AfterFooter { line });
            }
            match footer_of(&self.lines.text) {
                Ok(Some(footer)) => self.footer = Some(footer),
                Ok(None) => {
                    self.events += 1;
                    return Ok(Some(line));
                }
                Err(error) => {
                    self.events += 1;
                    return self.torn(line, &error).map(|()| None);
                }
            }
        }
    }

    fn end(&mut self) -> Result<Option<u64>, TraceError> {
        let line = self.lines.line;
        if self.footer.is_none() && self.is_lenient {
            self.footer = Some(TraceFooter::missing(self.events, self.last.map_or(0, |(_, t)| t)));
        }
        let footer = self.footer.as_ref().ok_or(TraceError::NoFooter { line })?;
        if footer.events == self.events {
            return Ok(None);
        }
        Err(TraceError::Count {
            counted: footer.events,
            found: self.events,
        })
    }
}

fn parse_header(text: &str) -> Result<TraceHeader, TraceError> {
    let refuse = |error: serde_json::Error| TraceError::Header {
        column: error.column().max(1),
        what: plain(&error),
    };
    if text.trim() == "{" || !scan::is_tree_small(text) {
        return Err(TraceError::Header {
            column: 1,
            what: "it is not one small object on one line (`jq -c` undoes indentation)".to_owned(),
        });
    }
    let value: Value = serde_json::from_str(text).map_err(refuse)?;
    match value.get("schema").and_then(Value::as_str) {
        None => Err(TraceError::Header {
            column: 1,
            what: "`schema` is missing or not a string".to_owned(),
        }),
        Some(SCHEMA | FIRST_SCHEMA) => serde_json::from_value(value).map_err(refuse),
        Some(found) => Err(TraceError::Version {
            found: found.chars().take(40).collect(),
        }),
    }
}

/// Parses a line as the footer, or returns `None` if it is not one.
fn footer_of(text: &str) -> Result<Option<TraceFooter>, serde_json::Error> {
    // Every event that this crate writes starts this way.
    if text.starts_with("{\"seq\":") {
        return Ok(None);
    }
    #[derive(Deserialize)]
    struct Keys {
        seq: Option<IgnoredAny>,
        verdict: Option<IgnoredAny>,
    }
    match serde_json::from_str(text)? {
        Keys {
            seq: None,
            verdict: Some(_),
        } => serde_json::from_str(text).map(Some),
        Keys { .. } => Ok(None),
    }
}

impl TraceError {
    fn event(line: u64, error: &serde_json::Error) -> Self {
        Self::Event {
            line,
            column: error.column().max(1),
            what: plain(error),
        }
    }
}

/// Returns the error message without its position, which refers to a one-line document.
fn plain(error: &serde_json::Error) -> String {
    let text = error.to_string();
    text.split(" at line ").next().unwrap_or(&text).to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn sample() -> String {
        let header = TraceHeader::new("squall 0.1.0", "calm", 1015, 3, 2);
        let event = r#"{"seq":1,"t":0,"node":0,"kind":"boot","bytes":0}"#;
        let footer = TraceFooter {
            verdict: "pass".to_owned(),
            digest: "00".to_owned(),
            events: 1,
            end: 5,
            counts: BTreeMap::from([("loss".to_owned(), 3)]),
        };
        format!(
            "{}\n{event}\n{}\n",
            serde_json::to_string(&header).unwrap(),
            serde_json::to_string(&footer).unwrap()
        )
    }

    fn error(text: &str) -> String {
        read(text.as_bytes()).unwrap_err().to_string()
    }

    #[test]
    fn a_trace_round_trips() {
        let trace = read(sample().as_bytes()).unwrap();
        assert_eq!(trace.header.seed, "0x00000000000003f7");
        assert_eq!(trace.header.seed(), Some(1015));
        let mut written = Vec::new();
        write(&mut written, &trace.header, &trace.events, &trace.footer).unwrap();
        assert_eq!(String::from_utf8(written).unwrap(), sample());
    }

    #[test]
    fn what_is_no_trace_is_refused_with_its_place_and_a_remedy() {
        let sample = sample();
        assert_eq!(
            error(""),
            "the trace is empty; its first line must be a header with \"schema\":\"squall-trace/2\""
        );
        assert_eq!(
            error(&sample.replace("trace/2", "trace/3")),
            "line 1: the trace has the schema `squall-trace/3`, and this version reads `squall-trace/1` and \
             `squall-trace/2`; use the version that wrote it, or record it again from its seed"
        );
        assert!(error("[]").contains("`schema` is missing"));
        assert!(error("{ \"").starts_with("line 1, column 3: this is not a trace header: EOF while parsing"));
        assert!(error("{\n").contains("`jq -c`"));
        assert!(
            error(&sample.replace("\"seq\"", "seq"))
                .starts_with("line 2, column 2: this is not a trace event: key must")
        );
        assert!(error(&sample.replace("\"events\":1", "\"events\":2")).contains("counts 2 events but there are 1"));
        let cut = sample.lines().take(2).collect::<Vec<_>>().join("\n");
        assert!(error(&cut).starts_with("the trace ends after line 2 without its footer"));
        assert!(error(&format!("{sample}{{}}")).starts_with("line 4: there is more after the footer"));
    }

    /// Returns the number of events read from `text`, and its footer.
    fn leniently(text: &[u8]) -> Result<(u64, TraceFooter), TraceError> {
        let mut reader = Reader::new(text)?.allow_truncated();
        let mut events = 0;
        while let Some(event) = reader.next_event()? {
            events += 1;
            assert_eq!(event.seq, events);
        }
        assert!(matches!(reader.next_event(), Ok(None)), "the end stays the end");
        let mut lines = Reader::new(text)?.allow_truncated();
        while lines.next_line()?.is_some() {}
        assert_eq!((lines.last_seq(), lines.footer()), (reader.last_seq(), reader.footer()));
        Ok((events, reader.ends().1))
    }

    #[test]
    fn a_trace_that_is_cut_anywhere_is_read_however_cut() {
        let sample = sample();
        let (head, rest) = sample.split_once("{\"seq\":1").unwrap();
        let second = "{\"seq\":2,\"t\":7,\"node\":1,\"kind\":\"boot\",\"what\":\"ä\"}\n";
        let (first, foot) = rest.split_once('\n').unwrap();
        let foot = foot.replace("\"events\":1", "\"events\":2");
        let whole = format!("{head}{{\"seq\":1{first}\n{second}{foot}");
        let ends: Vec<usize> = whole.match_indices('\n').map(|(at, _)| at).collect();
        for length in ends[0]..whole.len() - 1 {
            let (events, footer) = leniently(&whole.as_bytes()[..length]).unwrap();
            let complete = ends[1..3].iter().filter(|end| length >= **end).count() as u64;
            assert_eq!(events, complete, "cut after {length} bytes");
            assert!(footer.is_missing());
            assert_eq!(
                (footer.events, footer.end),
                (complete, if complete == 2 { 7 } else { 0 })
            );
            assert!(read(&whole.as_bytes()[..length]).is_err(), "it is not whole");
        }
        for length in [whole.len() - 1, whole.len()] {
            let (events, footer) = leniently(&whole.as_bytes()[..length]).unwrap();
            assert!(events == 2 && !footer.is_missing() && footer.verdict == "pass");
        }
        // Neither corruption nor a missing line counts as truncation.
        for bad in [
            whole.replacen("{\"seq\":1", "{\"seq:1", 1),
            whole.replacen(second, "", 1),
            whole.replacen(second, "{\"seq\":2,\n", 1),
            head[..head.len() / 2].to_owned(),
        ] {
            assert!(leniently(bad.as_bytes()).is_err(), "{bad}");
        }
        assert!(
            leniently(&[whole.as_bytes(), b"{}"].concat()).is_err(),
            "more after the footer"
        );
    }

    #[test]
    fn what_an_editor_adds_is_skipped() {
        let edited = format!(
            "\u{feff}# a note\n{}",
            sample().replace('\n', "\r\n \r\n  # more\n\u{feff}")
        );
        assert_eq!(read(edited.as_bytes()).unwrap(), read(sample().as_bytes()).unwrap());
        assert!(error(&edited.replace("\"seq\"", "seq")).starts_with("line 5, "));
    }

    #[test]
    fn a_file_that_says_nothing_new_is_not_read_to_its_end() {
        let sample = sample();
        let lines: Vec<&str> = sample.split_inclusive('\n').collect();
        for repeated in ["\n", "# a note\n", lines[1]] {
            let text = lines[0].to_owned() + &repeated.repeat((2 << 20) / repeated.len());
            let mut rest = text.as_bytes();
            let error = read(&mut rest).unwrap_err().to_string();
            assert!(error.contains("outweigh") && !rest.is_empty(), "{error}");
        }
    }

    #[test]
    fn binary_input_is_refused() {
        let error = read(&[0x28, 0xb5, 0x2f, 0xfd, 0xff][..]).unwrap_err().to_string();
        assert!(
            error.starts_with("line 1: stream did not contain valid UTF-8"),
            "{error}"
        );
    }

    proptest! {
        #[test]
        fn a_damaged_trace_never_panics(at in 0_usize..500, byte: u8) {
            let mut bytes = sample().into_bytes();
            let at = at % bytes.len();
            bytes[at] = byte;
            let _ = read(&bytes[..]);
            let _ = read(&bytes[..at]);
        }
    }
}
