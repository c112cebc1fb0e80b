//! Writes the witness, the picture and the page of `squall check`. A failure to write one does not change the verdict.

use crate::check::answer::Answer;
use crate::check::args::{CheckArgs, Consistency};
use crate::terminal::options::Global;
use crate::terminal::output::{self, notice};
use checker::internal::linearizability::{page, picture};
use checker::internal::transactions;
use checker::linearizability::{Report, Verdict};
use checker::transactions::IsolationVerdict;
use squall_base::file_error::FileError;
use squall_base::notices;
use squall_report::check::Checked;
use squall_search::store::draft::Draft;
use squall_search::store::history::write_witness;
use std::path::{Path, PathBuf};

pub(super) fn write(args: &CheckArgs, global: &Global, checked: &Checked<'_>, answer: &Answer) {
    match answer {
        Answer::Linearizability(report) => write_linearizability(args, global, checked, report),
        Answer::Isolation(findings) => {
            if args.witness.is_some() || args.html.is_some() {
                output::warn(&"--witness and --html are for linearizability; neither is written");
            }
            let draw = match &findings.verdict {
                IsolationVerdict::Inconsistent(anomalies) => Some(|| transactions::picture(anomalies)),
                IsolationVerdict::Consistent | IsolationVerdict::Unknown(_) => None,
            };
            write_picture(args, global, draw);
        }
        Answer::Witness(_) | Answer::Sequential(_) | Answer::Findings(_) => {
            if args.witness.is_some() || args.svg.is_some() || args.html.is_some() {
                output::warn(&"--witness, --svg and --html are for linearizability; nothing is written");
            }
        }
    }
}

fn write_linearizability(args: &CheckArgs, global: &Global, checked: &Checked<'_>, report: &Report) {
    let is_stale = matches!(args.consistency, Consistency::Stale(_));
    match (&args.witness, &report.verdict) {
        (Some(path), Verdict::Linearizable(witness)) => {
            let what = if is_stale {
                "witness, in which reads may be stale"
            } else {
                "witness"
            };
            announce(global, what, || write_witness(Draft::named(path)?, witness));
        }
        (Some(_), _) => notice(global, &"no witness is written: no order was found"),
        (None, _) => {}
    }
    write_picture(
        args,
        global,
        report
            .refusal()
            .map(|refusal| move || picture(checked.history, refusal)),
    );
    match &args.html {
        // The page would claim something about the history that holds only with its reads moved earlier.
        Some(_) if is_stale => notice(global, &"--html is for linearizability; no page is written"),
        Some(path) => announce(global, "page", || {
            write_text(path, &page(checked.history, report, checked.path))
        }),
        None => {}
    }
}

/// Writes the picture from `draw` to the `--svg` file, if one was requested and there is a refusal to draw.
fn write_picture(args: &CheckArgs, global: &Global, draw: Option<impl FnOnce() -> String>) {
    match (&args.svg, draw) {
        (Some(path), Some(draw)) => announce(global, "picture", || write_text(path, &draw())),
        (Some(_), None) => notice(global, &"no picture is drawn: there is no refusal"),
        (None, _) => {}
    }
}

fn write_text(path: &Path, text: &str) -> Result<PathBuf, FileError> {
    Draft::named(path)?.write(|out| out.write_all(text.as_bytes()))
}

/// Writes a file, and says where it is or why it is not there.
fn announce(global: &Global, what: &str, write: impl FnOnce() -> Result<PathBuf, FileError>) {
    match notices::catch_panic(write) {
        Ok(path) => notice(global, &format_args!("{what}: {}", path.display())),
        Err(error) => output::warn(&error),
    }
}
