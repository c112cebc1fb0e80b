//! `squall campaign bisect`: finds the commit that introduced a failure, and records it in the ledger.

use crate::error::{CliError, Done};
use crate::terminal::options::Global;
use crate::terminal::output;
use crate::terminal::signals::{self, interruption};
use clap::Args;
use serde::Serialize;
use squall_base::exit;
use squall_base::file_error::FileError;
use squall_base::signatures::was_once;
use squall_base::text::indented;
use squall_run::verdict::FailureKind;
use squall_scenario::scenario::nearest;
use squall_search::campaign::{Bisected, Entry, KnownFailure, Ledger};
use squall_search::commit::{git, short};
use squall_search::night::bisect::{Bisection, Commit};
use squall_search::store::failures;
use squall_search::store::ledger::LedgerFile;
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;

/// Arguments of `squall campaign bisect`.
#[derive(Args, Debug)]
pub(crate) struct BisectArgs {
    /// The campaign directory
    #[arg(value_name = "DIR")]
    folder: PathBuf,
    /// The failure's signature, as shown by `squall campaign report`
    #[arg(value_name = "SIGNATURE")]
    signature: String,
    /// A commit without the failure
    #[arg(long, value_name = "COMMIT")]
    good: String,
    /// A commit with the failure (default: the commit of the last night that saw it)
    #[arg(long, value_name = "COMMIT")]
    bad: Option<String>,
    /// Shell command that builds a commit
    #[arg(long, value_name = "COMMAND")]
    build: String,
    /// Path of the built program, relative to the repository root
    #[arg(long, value_name = "FILE")]
    program: PathBuf,
}

/// Runs `squall campaign bisect`.
pub(crate) fn bisect(args: &BisectArgs, global: &Global) -> Done {
    let ledger = LedgerFile::read(&args.folder)?;
    let known = find_known(&ledger, &args.signature)?;

    let capsule = failures::folder_of(&args.folder, &known.failure.signature).join("capsule.json");
    let capsule = std::path::absolute(&capsule).unwrap_or(capsule);
    if !capsule.is_file() {
        return Err(FileError::BadFile {
            path: capsule,
            what: "it has no capsule, and a seed means something else on each commit: make one with `shrink`"
                .to_owned(),
        }
        .into());
    }
    let last = ledger.nights[known.last].night.commit.as_deref();
    let bad = args
        .bad
        .as_deref()
        .or_else(|| last.map(|commit| commit.trim_end_matches('+')));
    let bad =
        bad.ok_or_else(|| CliError::Usage("that night recorded no commit: pass a failing one with --bad".to_owned()))?;
    // Resolve names here, because they can mean something else in the temporary worktree.
    let commit = |name: &str| {
        git(
            Path::new("."),
            &["rev-parse", "--verify", &format!("{name}^{{commit}}")],
        )
    };
    let (good, bad) = (commit(&args.good)?, commit(bad)?);
    let interrupted = interruption();
    let found =
        Bisection::begin(&args.build, &args.program, &capsule, &good, interruption())?.first_bad(&good, &bad, global);
    if interrupted.load(Ordering::Relaxed) {
        return Ok(signals::exit_code());
    }
    let brought = found?;
    if let [commit] = &brought[..] {
        let mut ledger_file = LedgerFile::open(&args.folder)?;
        ledger_file.add(
            Entry::Bisected(Bisected {
                signature: known.failure.signature.clone(),
                commit: commit.commit.clone(),
            }),
            global,
        );
    }
    let told = BisectResult {
        schema: "squall-bisect/1",
        signature: &args.signature,
        brought_by: &brought,
    };
    output::result(global, &told, || told.text())?;
    Ok(match brought.len() {
        1 => exit::PASSED,
        _ => FailureKind::Inconclusive.exit_code(),
    })
}

/// The JSON output of `squall campaign bisect`.
#[derive(Debug, Serialize)]
struct BisectResult<'a> {
    /// `squall-bisect/1`.
    schema: &'static str,
    signature: &'a str,
    /// The first bad commit, or several candidates if some commits cannot be tested.
    brought_by: &'a [Commit],
}

impl BisectResult<'_> {
    fn text(&self) -> String {
        let line = |commit: &Commit| format!("{} {}", short(&commit.commit), commit.about);
        let lines: Vec<String> = self.brought_by.iter().map(line).collect();
        match &lines[..] {
            [one] => format!("{} was introduced by {one}\n", self.signature),
            all => format!(
                "{} was introduced by one of these, some of which cannot be tested:\n{}",
                self.signature,
                indented(&all.join("\n"), 2)
            ),
        }
    }
}

fn find_known<'l>(ledger: &'l Ledger, signature: &str) -> Result<&'l KnownFailure, CliError> {
    // A release may have printed a shorter signature, which will do if it stands for only one failure.
    let all = ledger.known.iter();
    let renamed: Vec<&KnownFailure> = all.filter(|it| was_once(signature, &it.failure.signature)).collect();
    let only = renamed.first().copied().filter(|_| renamed.len() == 1);
    ledger.find(signature).or(only).ok_or_else(|| {
        let all: Vec<&str> = ledger
            .known
            .iter()
            .map(|known| known.failure.signature.as_str())
            .collect();
        let meant = nearest(signature, &all).map_or_else(String::new, |near| format!("; did you mean `{near}`?"));
        CliError::Usage(format!("no night has found `{signature}`{meant}"))
    })
}
