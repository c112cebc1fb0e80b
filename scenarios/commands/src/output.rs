//! Formats results as JSON or text, including tables and numbers. Every write to standard output goes through this
//! module.
//!
//! [`result`] is for commands whose only product is their output, and which fail if it cannot be written. [`verdict`]
//! is for commands that reach a verdict, which stands even if it cannot be printed.

use super::error::CliError;
use super::{Global, OutputFormat, seed};
use anstyle::{AnsiColor, Style};
use serde::Serialize;
use squall_base::atomic_file::fault::{self, Call};
use squall_base::plain;
use std::fmt::{Display, Write as _};
use std::io::{self, IsTerminal, Write};
use std::panic::{AssertUnwindSafe, catch_unwind};

/// The text width in columns when the output is not a terminal.
const WIDTH: usize = 100;
/// The narrowest and the widest terminal that text is laid out for.
const WIDTH_LEAST: usize = 60;
const WIDTH_MOST: usize = 140;

/// The style for passes.
pub const GOOD: Style = AnsiColor::Green.on_default().bold();
/// The style for failures.
pub const BAD: Style = AnsiColor::Red.on_default().bold();
/// The style for warnings.
const CAUTION: Style = AnsiColor::Yellow.on_default().bold();
/// The style for secondary text.
pub const DIM: Style = Style::new().dimmed();

/// Returns the text width in columns, within bounds: the terminal's width, or else `COLUMNS`, or else 100.
pub fn width() -> usize {
    let terminal = terminal_size::terminal_size_of(io::stdout()).map(|(columns, _)| usize::from(columns.0));
    #[expect(clippy::disallowed_methods, reason = "the width changes only how text is wrapped")]
    let columns = terminal.or_else(|| std::env::var("COLUMNS").ok()?.parse().ok());
    columns.map_or(WIDTH, |columns| columns.clamp(WIDTH_LEAST, WIDTH_MOST))
}

/// On a terminal, breaks overlong lines between words and indents the rest. Elsewhere lines stay whole, for `grep`.
pub fn fitted(text: &str, indent: usize) -> String {
    if io::stdout().is_terminal() && io::stderr().is_terminal() {
        text.split_inclusive('\n')
            .map(|line| folded(line, indent, width()))
            .collect()
    } else {
        text.to_owned()
    }
}

/// Breaks one line at spaces. Text in backticks stays whole so that it can be copied, and so does a quoted source line.
fn folded(line: &str, indent: usize, width: usize) -> String {
    if line
        .trim_start_matches(|c: char| c == ' ' || c.is_ascii_digit())
        .starts_with('|')
    {
        return line.to_owned();
    }
    let visible = |text: &str| columns(&anstream::adapter::strip_str(text).to_string());
    let (mut text, mut column, mut is_quoted) = (String::new(), 0, false);
    let words = line.split_inclusive(|c| {
        is_quoted ^= c == '`';
        c == ' ' && !is_quoted
    });
    for word in words {
        let length = visible(word.trim_end());
        if length > 0 && column > indent && column + length > width {
            text.truncate(text.trim_end().len());
            let _ = write!(text, "\n{:indent$}", "");
            column = indent;
        }
        text += word;
        column += visible(word);
    }
    text
}

/// Writes a result in the requested format. A broken pipe is not an error.
///
/// # Errors
/// Fails if standard output cannot be written.
pub fn result(global: &Global, json: &impl Serialize, human: impl FnOnce() -> String) -> Result<(), CliError> {
    put(&text_of(global, json, human))
}

/// Writes bytes to standard output verbatim.
///
/// # Errors
/// Fails if standard output cannot be written.
pub fn raw(bytes: &[u8]) -> Result<(), CliError> {
    unless_gone(FallibleStdout.write_all(bytes).and_then(|()| FallibleStdout.flush()))
}

/// Writes a result that carries a verdict. If that fails, prints the error and the one-line verdict to standard error.
/// The exit code is unaffected.
pub fn verdict(global: &Global, json: &impl Serialize, line: &str, human: impl FnOnce() -> String) {
    printed(line, || put(&text_of(global, json, human)));
}

/// Like [`verdict`], for preformatted text.
pub fn raw_verdict(line: &str, text: impl FnOnce() -> String) {
    printed(line, || raw(text().as_bytes()));
}

fn printed(line: &str, print: impl FnOnce() -> Result<(), CliError>) {
    if let Err(error) = catch_panic(print) {
        warn(&error);
        let _ = writeln!(anstream::stderr(), "{}", plain::output(line));
    }
}

/// Runs work that must not affect the verdict, converting a panic into an error.
///
/// # Errors
/// Fails if `decoration` fails or panics.
pub fn catch_panic<T>(decoration: impl FnOnce() -> Result<T, CliError>) -> Result<T, CliError> {
    catch_unwind(AssertUnwindSafe(decoration)).unwrap_or(Err(CliError::OurPanic))
}

/// Prints part of a text result ahead of the rest.
pub fn ahead(text: &str) {
    if catch_panic(|| put(&plain::output(text))).is_err() {
        let _ = write!(anstream::stderr(), "{}", plain::output(text));
    }
}

/// Reports a failure as soon as it is found, whatever happens to the command later. Text output goes to standard
/// output. The other formats are a single document, so they use standard error.
pub fn found(global: &Global, of: Option<u64>, scenario: &str, failure: &dyn Display, replay: &str) {
    let seed = of.map_or_else(|| "(whole sweep)".to_owned(), seed::shown);
    found_in(global, &seed, scenario, failure, replay);
}

/// Like [`found`], for a run that has another name than its seed.
pub fn found_in(global: &Global, run: &str, scenario: &str, failure: &dyn Display, replay: &str) {
    let (scenario, failure) = (plain::line(scenario), failure.to_string());
    let failure = plain::line(&failure);
    let head = fitted(
        &format!("{BAD}found{BAD:#} {run}  {scenario}  {BAD}{failure}{BAD:#}"),
        6,
    );
    let text = format!("{head}\n      replay: {}\n", plain::line(replay));
    if global.format == OutputFormat::Human {
        ahead(&text);
    } else {
        let _ = write!(anstream::stderr(), "{}", plain::output(&text));
    }
}

fn text_of(global: &Global, json: &impl Serialize, human: impl FnOnce() -> String) -> String {
    match global.format {
        OutputFormat::Json => {
            serde_json::to_string_pretty(json).expect("results are JSON: their keys are strings") + "\n"
        }
        // `ci` renders the other formats for the commands that support them.
        OutputFormat::Human | OutputFormat::Markdown | OutputFormat::Junit | OutputFormat::Github => {
            plain::output(&human())
        }
    }
}

/// Writes text to standard output, stripping colours unless they are enabled.
fn put(text: &str) -> Result<(), CliError> {
    let is_plain = anstream::AutoStream::choice(&io::stdout()) == anstream::ColorChoice::Never;
    let written = if is_plain {
        FallibleStdout.write_all(anstream::adapter::strip_str(text).to_string().as_bytes())
    } else {
        FallibleStdout.write_all(text.as_bytes())
    };
    unless_gone(written.and_then(|()| FallibleStdout.flush()))
}

fn unless_gone(written: io::Result<()>) -> Result<(), CliError> {
    match written {
        Err(error) if error.kind() != io::ErrorKind::BrokenPipe => Err(CliError::Stdout(error)),
        _ => Ok(()),
    }
}

/// Standard output with fault injection on every write.
struct FallibleStdout;

impl Write for FallibleStdout {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        io::stdout().write(fault::gate_write(Call::Stdout, bytes)?)
    }

    fn flush(&mut self) -> io::Result<()> {
        io::stdout().flush()
    }
}

/// Returns buffered standard output for streaming raw data.
pub fn pieces() -> io::BufWriter<io::StdoutLock<'static>> {
    io::BufWriter::new(io::stdout().lock())
}

/// Prints a line to standard error unless `--quiet` is set.
pub fn notice(global: &Global, text: &dyn Display) {
    if !global.quiet {
        // There is nowhere to report a failure of standard error.
        let _ = writeln!(anstream::stderr(), "{}", plain::output(&text.to_string()));
    }
}

/// Writes an error to standard error.
pub fn print_error(error: &CliError) {
    let text = format!("{BAD}error{BAD:#}: {}", plain::output(&error.to_string()));
    let _ = writeln!(anstream::stderr(), "{}", fitted(&text, 5));
}

/// Prints an error that does not affect the verdict as a warning.
pub fn warn(error: &CliError) {
    let text = format!("{CAUTION}warning{CAUTION:#}: {}", plain::output(&error.to_string()));
    let _ = writeln!(anstream::stderr(), "{}", fitted(&text, 5));
}

/// Formats a count with its noun, pluralized as needed.
pub fn counted(count: u64, noun: &str) -> String {
    format!("{} {noun}{}", grouped(count), if count == 1 { "" } else { "s" })
}

/// Formats `1234567` as `1,234,567`.
pub fn grouped(number: impl Into<u128>) -> String {
    let digits = number.into().to_string();
    let mut text = String::with_capacity(digits.len() * 2);
    for (index, digit) in digits.chars().enumerate() {
        if index > 0 && (digits.len() - index).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

/// Formats a count in at most six columns: `99999`, `1234k`, `1234M`, or a dot for zero.
pub fn compact(count: u64) -> String {
    match count {
        0 => "·".to_owned(),
        1..100_000 => count.to_string(),
        100_000..100_000_000 => format!("{}k", count / 1_000),
        _ => format!("{}M", count / 1_000_000),
    }
}

/// Formats nanoseconds with one decimal, in the largest unit that gives a value of at least two.
pub fn span(ns: u128) -> String {
    const UNITS: [(u128, &str); 4] = [
        (86_400_000_000_000, "d"),
        (3_600_000_000_000, "h"),
        (60_000_000_000, "min"),
        (1_000_000_000, "s"),
    ];
    let (unit, name) = UNITS
        .into_iter()
        .find(|(unit, _)| ns >= 2 * unit)
        .unwrap_or((1_000_000, "ms"));
    let tenths = ns * 10 / unit;
    format!("{}.{} {name}", grouped(tenths / 10), tenths % 10)
}

/// Indents each non-empty line by `indent` spaces.
pub fn indented(text: &str, indent: usize) -> String {
    text.lines()
        .map(|line| {
            if line.is_empty() {
                "\n".to_owned()
            } else {
                format!("{:indent$}{line}\n", "")
            }
        })
        .collect()
}

/// Wraps text at spaces into lines of at most `width` columns. Longer words are not split.
pub fn wrapped(text: &str, width: usize) -> Vec<String> {
    let mut lines = vec![String::new()];
    for word in text.split_whitespace() {
        let line = lines.last_mut().expect("there is always a last line");
        if !line.is_empty() && line.chars().count() + 1 + word.chars().count() > width {
            lines.push(word.to_owned());
        } else {
            line.push_str(if line.is_empty() { "" } else { " " });
            line.push_str(word);
        }
    }
    lines
}

/// Formats a label followed by items, wrapping with a hanging indent.
pub fn labelled(label: &str, words: &[String]) -> String {
    const LABEL: usize = 12;
    let (mut text, mut column) = (format!("{label:<LABEL$}"), LABEL);
    let most = width();
    for (index, word) in words.iter().enumerate() {
        let width = columns(word);
        if index > 0 && column + 2 + width > most {
            let _ = write!(text, "\n{:LABEL$}", "");
            column = LABEL;
        } else if index > 0 {
            text.push_str("  ");
            column += 2;
        }
        text.push_str(word);
        column += width;
    }
    text.push('\n');
    text
}

/// Returns the display width of `text`. Every character printed here is one column wide.
fn columns(text: &str) -> usize {
    text.chars().count()
}

/// A text table with a header. The first `left` columns are left-aligned and the rest right-aligned.
#[derive(Debug)]
pub struct Table {
    left: usize,
    rows: Vec<Vec<String>>,
}

impl Table {
    /// Creates a table with the given header.
    pub fn new<T: Into<String>>(left: usize, head: impl IntoIterator<Item = T>) -> Self {
        Self {
            left,
            rows: vec![head.into_iter().map(Into::into).collect()],
        }
    }

    /// Adds a row, which must have as many cells as the header.
    pub fn row<T: Into<String>>(&mut self, cells: impl IntoIterator<Item = T>) {
        let cells: Vec<String> = cells.into_iter().map(Into::into).collect();
        assert_eq!(
            cells.len(),
            self.rows[0].len(),
            "every row of a table has as many cells as its header"
        );
        self.rows.push(cells);
    }

    /// Renders the table.
    pub fn text(&self) -> String {
        let all = 0..self.rows[0].len();
        let column_width = |column: usize| {
            self.rows
                .iter()
                .map(|row: &Vec<String>| columns(&row[column]))
                .max()
                .unwrap_or(0)
        };
        let widths: Vec<usize> = all.map(column_width).collect();
        let mut text = String::new();
        for (number, row) in self.rows.iter().enumerate() {
            let mut line = String::new();
            for (column, (cell, width)) in row.iter().zip(&widths).enumerate() {
                let gap = if column == 0 { "" } else { "  " };
                let _ = match column < self.left {
                    true => write!(line, "{gap}{cell:<width$}"),
                    false => write!(line, "{gap}{cell:>width$}"),
                };
            }
            let line = line.trim_end();
            let _ = if number == 0 {
                writeln!(text, "{DIM}{line}{DIM:#}")
            } else {
                writeln!(text, "{line}")
            };
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_read_well() {
        assert_eq!(grouped(0_u64), "0");
        assert_eq!(grouped(1_234_567_u64), "1,234,567");
        assert_eq!(grouped(123_u64), "123");
        assert_eq!(
            (compact(0), compact(99_999), compact(100_000)),
            ("·".into(), "99999".into(), "100k".into())
        );
        assert_eq!(compact(u64::MAX), "18446744073709M");
        assert_eq!(span(26_150_000_000), "26.1 s");
        assert_eq!(span(7_200_000_000_000), "2.0 h");
        assert_eq!(span(0), "0.0 ms");
    }

    #[test]
    fn a_table_is_aligned_by_characters() {
        let mut table = Table::new(1, ["name", "count"]);
        table.row(["a", "5"]);
        table.row(["größte …", "1,000"]);
        let plain = anstream::adapter::strip_str(&table.text()).to_string();
        assert_eq!(plain, "name      count\na             5\ngrößte …  1,000\n");
    }

    #[test]
    fn words_wrap_below_their_label() {
        let words: Vec<String> = (0..30).map(|n| format!("word-{n} {n}")).collect();
        let text = labelled("faults", &words);
        assert!(
            text.lines().count() > 2 && text.lines().all(|line| line.chars().count() <= width()),
            "{text}"
        );
        assert!(
            text.lines().skip(1).all(|line| line.starts_with("            word-")),
            "{text}"
        );
    }

    #[test]
    fn long_lines_break_between_words_but_not_in_commands_or_source() {
        assert_eq!(folded("one  two  three\n", 2, 8), "one  two\n  three\n");
        assert_eq!(folded("try `a b c` now", 0, 8), "try\n`a b c`\nnow");
        for whole in ["13 | los = 1 or 2".to_owned(), format!("{BAD}one{BAD:#} two")] {
            assert_eq!(folded(&whole, 2, 8), whole);
        }
    }
}
