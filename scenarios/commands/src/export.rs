//! `squall export`: converts a trace to the formats of other tools.

use crate::error::{CliError, Done};
use crate::shared::args;
use crate::shared::chronicle::read_chronicle;
use crate::terminal::options::Global;
use crate::terminal::output;
use clap::{Args, ValueEnum};
use simulator::internal::trace::format;
use simulator::trace::format::TraceFooter;
use squall_base::exit;
use squall_base::file_error::FileError;
use squall_engine::internal::capsule::system_text;
use squall_search::error::LoadError;
use squall_search::store::draft::Draft;
use squall_search::store::rerun;
use squall_search::store::trace::TraceReader;
use squall_story::export::edn::EdnWriter;
use squall_story::export::{ExportError, csv, mermaid, perfetto, shiviz};
use squall_story::timeline;
use std::fs::File;
use std::io::{self, BufWriter, Seek, Write};
use std::path::{Path, PathBuf};

const EXAMPLES: &str = "\
perfetto  open the file at ui.perfetto.dev
shiviz    paste the file into ShiViz; its first line is the pattern
jsonl     the trace itself, uncompressed
csv       one line for each event
edn       what the clients saw of one key, as Jepsen records it (`squall check` reads it)
mermaid   the story that `squall explain` tells, as a sequence diagram

Examples:
  squall export trace.jsonl.zst --to perfetto -o run.json
  squall export trace.jsonl.zst --to edn --key k1 | squall check - --model kv";

/// Arguments of `squall export`.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(crate) struct ExportArgs {
    /// A trace, a capsule to run for its trace, or a failure directory from a sweep
    #[arg(value_name = "TRACE|CAPSULE", value_parser = args::failure_parser())]
    trace: PathBuf,
    /// The output format
    #[arg(long, value_enum, value_name = "FORMAT")]
    to: Format,
    /// Output file, compressed if the name ends in .zst (default: `-`, standard output)
    #[arg(short, long, value_name = "FILE")]
    output: Option<PathBuf>,
    /// With edn: the key whose history to export
    #[arg(long)]
    key: Option<String>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
enum Format {
    Perfetto,
    Shiviz,
    Jsonl,
    Csv,
    Edn,
    Mermaid,
}

impl ExportArgs {
    /// Returns the output file, or `None` for standard output.
    fn file(&self) -> Option<&Path> {
        self.output.as_deref().filter(|path| *path != Path::new("-"))
    }
}

/// Runs `squall export`.
pub(crate) fn export(args: &ExportArgs, global: &Global) -> Done {
    if args.key.is_some() && args.to != Format::Edn {
        return Err(CliError::Usage(
            "--key chooses a history, which only `--to edn` writes: leave it out".to_owned(),
        ));
    }
    let write = match args.to {
        Format::Perfetto => perfetto::write,
        Format::Shiviz => shiviz::write,
        Format::Mermaid => mermaid::write,
        Format::Jsonl | Format::Csv | Format::Edn => return line_by_line(args, global),
    };
    let chronicle = read_chronicle(&args.trace, global)?;
    report_truncation(&chronicle.footer, chronicle.seq_max(), global);
    if chronicle.header.is_first_schema() {
        output::notice(global, &timeline::first_schema::CAVEAT);
    }

    let Some(path) = args.file() else {
        let mut out = output::pieces();
        return match write(&chronicle, &mut out).and_then(|()| out.flush()) {
            Err(error) if error.kind() != io::ErrorKind::BrokenPipe => Err(CliError::Stdout(error)),
            _ => Ok(exit::PASSED),
        };
    };
    // A draft that is not finished leaves the file as it was.
    let mut writing = Draft::named(path)?.begin();
    if let Err(error) = write(&chronicle, &mut writing) {
        return Err(writing.failed(error).into());
    }
    output::notice(global, &writing.finish()?.display());
    Ok(exit::PASSED)
}

/// Streams the formats that need only one event at a time.
fn line_by_line(args: &ExportArgs, global: &Global) -> Done {
    let mut trace = rerun::reader_of(rerun::open_run(&args.trace)?, global)?.allow_truncated();
    // Only this format repeats the header.
    let run = trace.header().run.as_ref().filter(|_| args.to == Format::Jsonl);
    if run.is_some_and(|run| system_text::is_in(&run.to_string())) {
        output::warn(&format_args!("the export {}", system_text::WARNING));
    }
    let Some(path) = args.file() else {
        let mut out = output::pieces();
        let written = lines(&mut trace, args, &mut out).and_then(|last| {
            out.flush()?;
            Ok(last)
        });
        return match written {
            // A broken pipe just means that the reader has seen enough.
            Err(StreamError::Write(error)) if error.kind() != io::ErrorKind::BrokenPipe => Err(CliError::Stdout(error)),
            Err(StreamError::Read(error)) => Err(error.into()),
            Ok(last) => {
                report_truncation(footer(&trace), last, global);
                Ok(exit::PASSED)
            }
            Err(StreamError::Write(_)) => Ok(exit::PASSED),
        };
    };
    let mut writing = Draft::named(path)?.begin();
    match lines(&mut trace, args, &mut writing) {
        Ok(last) => {
            let path = writing.finish()?;
            output::notice(global, &format_args!("{}", path.display()));
            report_truncation(footer(&trace), last, global);
            Ok(exit::PASSED)
        }
        Err(StreamError::Read(error)) => Err(error.into()),
        Err(StreamError::Write(error)) => Err(writing.failed(error).into()),
    }
}

/// An error on either side of a streaming export.
enum StreamError {
    Read(LoadError),
    Write(io::Error),
}

impl From<LoadError> for StreamError {
    fn from(error: LoadError) -> Self {
        Self::Read(error)
    }
}

impl From<io::Error> for StreamError {
    fn from(error: io::Error) -> Self {
        Self::Write(error)
    }
}

/// Reports where a truncated trace ends.
fn report_truncation(footer: &TraceFooter, last: Option<u64>, global: &Global) {
    if let Some(sentence) = timeline::cut_short(footer, last) {
        output::notice(global, &sentence);
    }
}

fn footer(trace: &TraceReader) -> &TraceFooter {
    trace.footer().expect("it was read to its end")
}

/// Writes all lines and returns the sequence number of the last event.
fn lines(trace: &mut TraceReader, args: &ExportArgs, out: &mut dyn Write) -> Result<Option<u64>, StreamError> {
    if args.to == Format::Edn {
        io::copy(&mut spool_history(trace, args)?, out)?;
        return Ok(trace.last_seq());
    }
    let mut last = None;
    if args.to == Format::Csv {
        csv::head(out)?;
        while let Some(event) = trace.next_event()? {
            last = Some(event.seq);
            csv::line(&event, out)?;
        }
        return Ok(last);
    }
    let header = trace.header().clone();
    format::write_line(&mut &mut *out, &header)?;
    while let Some(line) = trace.next_line()? {
        out.write_all(line.as_bytes())?;
        out.write_all(b"\n")?;
    }
    last = trace.last_seq();
    // A missing footer stays missing.
    let footer = footer(trace);
    if !footer.is_missing() {
        format::write_line(&mut &mut *out, footer)?;
    }
    Ok(last)
}

/// Writes the history to a temporary file, since only the end of the trace shows whether the key was well chosen.
fn spool_history(trace: &mut TraceReader, args: &ExportArgs) -> Result<File, LoadError> {
    let mut spool = BufWriter::new(tempfile::tempfile().map_err(describe_spool_error)?);
    let mut writer = EdnWriter::new(args.key.as_deref(), &mut spool).map_err(describe_spool_error)?;
    let mut latest = 0;
    while let Some(event) = trace.next_event()? {
        if matches!(&*event.kind, "invoke" | "return") && event.t < std::mem::replace(&mut latest, event.t) {
            let what = format!("time runs backwards at event {}; record the trace again", event.seq);
            return Err(FileError::bad(&args.trace, what).into());
        }
        writer.push(event).map_err(describe_spool_error)?;
    }
    writer.finish().map_err(|error| match error {
        ExportError::Io(error) => describe_spool_error(error),
        error => FileError::bad(&args.trace, error.to_string()),
    })?;
    // Seeking flushes.
    spool.rewind().map_err(describe_spool_error)?;
    Ok(spool.into_parts().0)
}

fn describe_spool_error(error: io::Error) -> FileError {
    FileError::NotCreatable {
        path: std::env::temp_dir(),
        error,
    }
}
