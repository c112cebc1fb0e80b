//! `squall diff`: finds where two traces or two digest files diverge.

use crate::error::{CliError, Done};
use crate::shared::args;
use crate::terminal::options::Global;
use crate::terminal::output;
use clap::Args;
use squall_base::exit;
use squall_base::file_error::FileError;
use squall_report::diff::digests::{self, compare_digests};
use squall_report::diff::traces::{DiffError, compare_traces};
use squall_run::verdict::FailureKind;
use squall_search::error::LoadError;
use squall_search::store::trace::TraceReader;
use squall_search::store::{files, rerun};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

const EXAMPLES: &str = "\
Exit code 0 if they are the same, 103 if they are not, 98 if a trace is cut short before they diverge or
lists of digests were made with different hash functions.

A file whose lines are `SCENARIO SEED DIGEST`, such as `squall/tests/digests.txt`, is compared line by line.

Examples:
  squall diff before.jsonl.zst after.jsonl.zst
  squall diff before.jsonl after.jsonl --context 20
  squall diff squall/tests/digests.txt /tmp/digests.txt";

/// Arguments of `squall diff`.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(crate) struct DiffArgs {
    /// A trace, a capsule to run for its trace, a failure directory from a sweep, or a digest file
    #[arg(value_parser = args::failure_parser())]
    a: PathBuf,
    /// The file to compare it with
    #[arg(value_parser = args::failure_parser())]
    b: PathBuf,
    /// Number of events to show before and after the first difference
    #[arg(long, value_name = "EVENTS", default_value_t = 6, value_parser = clap::value_parser!(u16).range(0..=10_000))]
    context: u16,
}

/// Runs `squall diff`.
pub(crate) fn diff(args: &DiffArgs, global: &Global) -> Done {
    let result = match (open_input(&args.a, global)?, open_input(&args.b, global)?) {
        (DiffInput::Trace(a), DiffInput::Trace(b)) => {
            let [(first, a), (second, b)] = [a, b].map(|trace| trace.into_parts());
            compare_traces(args.context.into(), a, b).map_err(|DiffError { is_second, error }| LoadError::Trace {
                path: if is_second { second } else { first },
                error: Box::new(error),
            })?
        }
        (DiffInput::Digests(a), DiffInput::Digests(b)) => compare_digests(&a, &b),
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

/// Opens a file as a trace or a capsule if it is JSON, and otherwise as a list of digests.
fn open_input(path: &Path, global: &Global) -> Result<DiffInput, CliError> {
    let input = rerun::open_run(path)?;
    if matches!(input.first_byte(), None | Some(b'{')) {
        let reader = rerun::reader_of(input, global)?;
        return Ok(DiffInput::Trace(Box::new(reader.allow_truncated())));
    }
    let digests = digests::parse_digests(&files::read_list(input, "a list of digests")?);
    Ok(DiffInput::Digests(digests.map_err(|what| FileError::bad(path, what))?))
}
