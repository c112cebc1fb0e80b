//! `squall corpus`: a directory of saved capsules that are replayed whenever the code changes.

mod row;
mod verify;

use crate::error::Done;
use crate::terminal::options::Global;
use crate::terminal::output;
use crate::terminal::signals::{self, interruption};
use clap::builder::{PathBufValueParser, TypedValueParser};
use clap::parser::ValueSource;
use clap::{Arg, Args, Command, Subcommand, ValueHint};
use row::{CorpusRow, table};
use squall_base::exit;
use squall_base::text::counted;
use squall_search::corpus::{Removed, add, read_entries, remove_needless};
use squall_search::findings::retry::Patience;
use std::ffi::OsStr;
use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;
use verify::{VerifyArgs, verify};

const EXAMPLES: &str = "\
The default directory is corpus. Directories within it are not read.

A capsule's `outcome` holds its expectation: a planted bug must keep failing, and a fixed bug's capsule must pass (`add
--expect-pass`). If a capsule's run has changed and passes, its bug is also looked for in its original seed, in runs
near it and in a few more seeds.

Examples:
  squall corpus add target/squall/failures/linearizable--kv/capsule.json
  squall corpus verify                                 replay all capsules, and search near those that have changed
  squall corpus verify --time 1m                       the same within a minute, for a pull request
  squall corpus prune                                  keep the smallest of each signature and bug";

/// Arguments of `squall corpus`.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(crate) struct CorpusArgs {
    #[command(subcommand)]
    what: CorpusCommand,
}

#[derive(Debug, Subcommand)]
enum CorpusCommand {
    /// Copy capsules into the corpus, unless it has a smaller one for the same failure
    Add {
        /// The capsules to add
        #[arg(value_name = "CAPSULE", required = true)]
        capsules: Vec<PathBuf>,
        /// The corpus directory
        #[arg(long, value_name = "DIR", default_value = DEFAULT, value_parser = DirParser, value_hint = ValueHint::AnyPath)]
        dir: CorpusDir,
        /// Mark the bug as fixed: the run must pass, now and from now on
        #[arg(long)]
        expect_pass: bool,
    },
    /// List the capsules in the corpus
    List {
        /// The corpus directory
        #[arg(value_name = "DIR", default_value = DEFAULT, value_parser = DirParser, value_hint = ValueHint::AnyPath)]
        dir: CorpusDir,
    },
    /// Replay each capsule and check that it ends as expected
    Verify {
        /// The corpus directory
        #[arg(value_name = "DIR", default_value = DEFAULT, value_parser = DirParser, value_hint = ValueHint::AnyPath)]
        dir: CorpusDir,
        #[command(flatten)]
        args: VerifyArgs,
    },
    /// Remove capsules whose expected failure is gone, or that are not the smallest for their failure
    Prune {
        /// The corpus directory
        #[arg(value_name = "DIR", default_value = DEFAULT, value_parser = DirParser, value_hint = ValueHint::AnyPath)]
        dir: CorpusDir,
    },
}

impl CorpusArgs {
    /// Returns whether the subcommand is `verify`.
    pub(crate) fn verifies(&self) -> bool {
        matches!(self.what, CorpusCommand::Verify { .. })
    }
}

/// The default corpus directory.
const DEFAULT: &str = "corpus";

/// The default directory of the first release. A project that has only this one goes on using it.
const FORMER_DEFAULT: &str = "scenarios/corpus";

/// The corpus directory on the command line.
#[derive(Clone, Debug)]
struct CorpusDir {
    path: PathBuf,
    /// Whether the user named it.
    is_named: bool,
}

impl CorpusDir {
    /// Returns the directory to use.
    fn locate(&self, global: &Global) -> &Path {
        let former = Path::new(FORMER_DEFAULT);
        if self.is_named || !former.is_dir() {
            return &self.path;
        }
        if self.path.exists() {
            let text = format_args!("corpus: {DEFAULT}; {FORMER_DEFAULT} is left out unless you name it");
            output::notice(global, &text);
            return &self.path;
        }
        output::notice(global, &format_args!("corpus: {FORMER_DEFAULT}"));
        former
    }
}

/// Parses a [`CorpusDir`], which needs to know where its value came from.
#[derive(Clone)]
struct DirParser;

impl TypedValueParser for DirParser {
    type Value = CorpusDir;

    fn parse_ref(&self, command: &Command, arg: Option<&Arg>, value: &OsStr) -> Result<CorpusDir, clap::Error> {
        self.parse_ref_(command, arg, value, ValueSource::CommandLine)
    }

    fn parse_ref_(
        &self,
        command: &Command,
        arg: Option<&Arg>,
        value: &OsStr,
        source: ValueSource,
    ) -> Result<CorpusDir, clap::Error> {
        Ok(CorpusDir {
            path: PathBufValueParser::new().parse_ref(command, arg, value)?,
            is_named: source != ValueSource::DefaultValue,
        })
    }
}

/// Runs `squall corpus`.
pub(crate) fn corpus(args: &CorpusArgs, global: &Global) -> Done {
    match &args.what {
        CorpusCommand::Add {
            capsules,
            dir,
            expect_pass,
        } => {
            let text = add(capsules, dir.locate(global), *expect_pass, patience(&interruption()));
            // A capsule whose retry was cut off is refused, but that is no fault of the file.
            if let Some(code) = signals::ended_early().filter(|_| text.is_err()) {
                output::notice(global, &"interrupted: nothing was added");
                return Ok(code);
            }
            let text = text?;
            output::result(global, &text, || text.clone())?;
            Ok(signals::override_code(exit::PASSED))
        }
        CorpusCommand::List { dir } => list(dir.locate(global), global),
        CorpusCommand::Verify { dir, args } => verify(dir.locate(global), args, global),
        CorpusCommand::Prune { dir } => prune(dir.locate(global), global),
    }
}

fn list(dir: &Path, global: &Global) -> Done {
    let lines: Vec<CorpusRow> = read_entries(dir)?.iter().map(CorpusRow::new).collect();
    output::result(global, &lines, || table(&lines))?;
    Ok(exit::PASSED)
}

/// `add` and `prune` change the corpus, so they never cut a search short.
fn patience(interrupted: &AtomicBool) -> Patience<'_> {
    Patience {
        time: None,
        interrupted,
    }
}

fn prune(dir: &Path, global: &Global) -> Done {
    let entries = read_entries(dir)?;
    let removed = remove_needless(&entries, patience(&interruption()))?;
    let mut text = String::new();
    for Removed { name, why } in &removed {
        let _ = writeln!(text, "removed {name}: {why}");
    }
    let capsules = counted(entries.len() as u64, "capsule");
    let _ = writeln!(text, "{} of {capsules} removed", removed.len());
    let names: Vec<&String> = removed.iter().map(|removed| &removed.name).collect();
    output::result(global, &names, || text)?;
    // After a signal, the capsules that were not retried have all stayed.
    Ok(signals::override_code(exit::PASSED))
}
