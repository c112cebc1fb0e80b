//! Formats results as JSON or text, including tables and numbers. Every write to standard output goes through this
//! module.
//!
//! [`result`] is for commands whose only product is their output, and which fail if it cannot be written. [`verdict`]
//! is for commands that reach a verdict, which stands even if it cannot be printed.

use crate::error::CliError;
use crate::terminal::options::{Global, OutputFormat};
use serde::Serialize;
use squall_base::atomic_file::fault::{self, Call};
use squall_base::notices::{self, Notices};
use squall_base::seed::format_seed;
use squall_base::text::layout::Layout;
use squall_base::text::style::{BAD, CAUTION, strip_str};
use squall_base::{originals, plain};
use squall_run::run::registry;
use squall_search::findings::retry::RetryResult;
use squall_search::subject::Subject;
use std::fmt::Display;
use std::io::{self, IsTerminal as _, Write};
use std::sync::{Mutex, PoisonError};

/// The narrowest and the widest terminal that text is laid out for.
const WIDTH_LEAST: usize = 60;

const WIDTH_MOST: usize = 140;

/// Returns the text width in columns, within bounds: the terminal's width, or else `COLUMNS`, or else 100.
fn width() -> usize {
    let terminal = terminal_size::terminal_size_of(io::stdout()).map(|(columns, _)| usize::from(columns.0));
    #[expect(clippy::disallowed_methods, reason = "the width changes only how text is wrapped")]
    let columns = terminal.or_else(|| std::env::var("COLUMNS").ok()?.parse().ok());
    columns.map_or(Layout::PLAIN.width, |columns| columns.clamp(WIDTH_LEAST, WIDTH_MOST))
}

/// Returns the layout of this process's output.
pub(crate) fn layout() -> Layout {
    Layout {
        width: width(),
        folds: io::stdout().is_terminal() && io::stderr().is_terminal(),
    }
}

/// Writes a result in the requested format. A broken pipe is not an error.
///
/// # Errors
/// Fails if standard output cannot be written.
pub(crate) fn result(global: &Global, json: &impl Serialize, human: impl FnOnce() -> String) -> Result<(), CliError> {
    put(&render(global, json, human))
}

/// Writes bytes to standard output verbatim.
///
/// # Errors
/// Fails if standard output cannot be written.
pub(crate) fn raw(bytes: &[u8]) -> Result<(), CliError> {
    ignore_broken_pipe(FallibleStdout.write_all(bytes).and_then(|()| FallibleStdout.flush()))
}

/// Writes a result that carries a verdict. If that fails, prints the error and the one-line verdict to standard error.
/// The exit code is unaffected.
pub(crate) fn verdict(global: &Global, json: &impl Serialize, line: &str, human: impl FnOnce() -> String) {
    print_or_fall_back(line, || put(&render(global, json, human)));
}

/// Like [`verdict`], for preformatted text.
pub(crate) fn raw_verdict(line: &str, text: impl FnOnce() -> String) {
    print_or_fall_back(line, || raw(text().as_bytes()));
}

fn print_or_fall_back(line: &str, print: impl FnOnce() -> Result<(), CliError>) {
    if let Err(error) = notices::catch_panic(print) {
        warn(&error);
        let _ = writeln!(anstream::stderr(), "{}", plain::output(line));
    }
}

/// Prints part of a text result ahead of the rest.
pub(crate) fn ahead(text: &str) {
    if notices::catch_panic(|| put(&plain::output(text))).is_err() {
        let _ = write!(anstream::stderr(), "{}", plain::output(text));
    }
}

/// Reports a failure as soon as it is found, whatever happens to the command later. Text output goes to standard
/// output. The other formats are a single document, so they use standard error.
pub(crate) fn found(global: &Global, seed: Option<u64>, scenario: &str, failure: &dyn Display, replay: &str) {
    let seed = seed.map_or_else(|| "(whole sweep)".to_owned(), format_seed);
    found_in(global, &seed, scenario, failure, replay);
}

/// Like [`found`], for a run that has another name than its seed.
pub(crate) fn found_in(global: &Global, run: &str, scenario: &str, failure: &dyn Display, replay: &str) {
    let (scenario, failure) = (plain::line(scenario), failure.to_string());
    let failure = plain::line(&failure);
    let head = layout().fit(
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

/// Reports a retry as soon as it has ended, like [`found`].
pub(crate) fn print_retry(global: &Global, result: &RetryResult, was_fixed: bool) {
    let text = squall_report::retried::render(result, was_fixed, layout());
    if global.format == OutputFormat::Human {
        ahead(&text);
    } else if result.failed.is_some() || !global.quiet {
        let _ = write!(anstream::stderr(), "{}", plain::output(&text));
    }
}

fn render(global: &Global, json: &impl Serialize, human: impl FnOnce() -> String) -> String {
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
        FallibleStdout.write_all(strip_str(text).to_string().as_bytes())
    } else {
        FallibleStdout.write_all(text.as_bytes())
    };
    ignore_broken_pipe(written.and_then(|()| FallibleStdout.flush()))
}

fn ignore_broken_pipe(written: io::Result<()>) -> Result<(), CliError> {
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
pub(crate) fn pieces() -> io::BufWriter<io::StdoutLock<'static>> {
    io::BufWriter::new(io::stdout().lock())
}

/// Prints a line to standard error unless `--quiet` is set.
pub(crate) fn notice(global: &Global, text: &dyn Display) {
    if !global.quiet {
        // There is nowhere to report a failure of standard error.
        let _ = writeln!(anstream::stderr(), "{}", plain::output(&text.to_string()));
    }
}

/// Prints lines to standard error, also with `--quiet`, and does not wrap them.
pub(crate) fn print_aside(text: &str) {
    let _ = writeln!(anstream::stderr(), "{}", plain::output(text));
}

/// Prints the backtrace of a failure that is a panic, if `RUST_BACKTRACE` asks for one.
pub(crate) fn print_backtrace(failure: &squall_run::verdict::Failure) {
    if let Some(backtrace) = squall_run::panics::find_backtrace(failure) {
        print_aside(&backtrace);
    }
}

/// Writes an error to standard error.
pub(crate) fn print_error(error: &CliError) {
    // `checker` does not know the program's name, and suggests commands in this form. The rest may quote the user's
    // text.
    let error = error
        .to_string()
        .replace("(`squall ", &format!("(`{} ", squall_base::program::name()));
    let text = format!("{BAD}error{BAD:#}: {}", plain::output(&error));
    let _ = writeln!(anstream::stderr(), "{}", layout().fit(&text, 5));
}

/// Prints an error that does not affect the verdict as a warning.
pub(crate) fn warn(error: &dyn Display) {
    let text = format!("{CAUTION}warning{CAUTION:#}: {}", plain::output(&error.to_string()));
    let _ = writeln!(anstream::stderr(), "{}", layout().fit(&text, 5));
}

/// Says which files were copied because an output took their place.
pub(crate) fn warn_of_copies() {
    for warning in originals::take_warnings() {
        warn(&warning);
    }
}

impl Notices for Global {
    fn notice(&self, text: &dyn Display) {
        notice(self, text);
    }

    fn warn(&self, error: &dyn Display) {
        warn(error);
    }
}

/// Prints a scenario's warnings to standard error, also with `--quiet`: they change what a verdict means.
pub(crate) fn print_warnings(_: &Global, subject: &Subject) {
    static SAID: Mutex<Vec<String>> = Mutex::new(Vec::new());
    let mut said = SAID.lock().unwrap_or_else(PoisonError::into_inner);
    let is_built_in = registry::of(&subject.scenario).scenario(&subject.name).is_ok();
    for warning in &subject.warnings {
        // What is wrong with a system is so in each built-in scenario, and the user can mend it in none of them.
        let first_line = warning.lines().next().unwrap_or_default();
        let what = first_line.split_once(": ").map_or(first_line, |(_place, what)| what);
        if !(is_built_in && said.iter().any(|earlier| earlier == what)) {
            said.push(what.to_owned());
            warn(warning);
        }
    }
}
