//! `squall campaign bisect`: which commit brought a failure. Git chooses the commits; each is built in a folder of its
//! own, and runs the failure's capsule, which needs no seed that means the same on all of them.

use super::book::Book;
use crate::campaign::{Bisected, Entry, Known, Ledger};
use crate::cli::commit::{git, short};
use crate::cli::error::CliError;
use crate::cli::output;
use crate::cli::signals::{self, interruption};
use crate::cli::subject::quoted;
use crate::cli::{Done, Global, artefacts, exit};
use crate::scenario::nearest;
use crate::verdict::FailureKind;
use clap::Args;
use serde::Serialize;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::atomic::Ordering;

/// What becomes of a capsule.
const PASSES: &str = "its capsule passes there";
const FAILS: &str = "its capsule fails there";
/// With this code `git bisect run` is told that a commit says nothing.
const SKIP: u8 = 125;

/// Arguments of `squall campaign bisect`.
#[derive(Args, Debug)]
pub struct BisectArgs {
    /// The campaign's folder
    #[arg(value_name = "DIR")]
    folder: PathBuf,
    /// The failure, as `squall campaign report` names it
    #[arg(value_name = "SIGNATURE")]
    signature: String,
    /// A commit that does not have it
    #[arg(long, value_name = "COMMIT")]
    good: String,
    /// A commit that has it; that of the last night that saw it if not given
    #[arg(long, value_name = "COMMIT")]
    bad: Option<String>,
    /// What builds a commit, as a shell command
    #[arg(long, value_name = "COMMAND")]
    build: String,
    /// The program that the build makes, from the top of the repository
    #[arg(long, value_name = "FILE")]
    program: PathBuf,
}

/// Carries out `squall campaign bisect`.
pub fn bisect(args: &BisectArgs, global: &Global) -> Done {
    let ledger = Book::read(&args.folder)?;
    let known = known(&ledger, &args.signature)?;
    let name = artefacts::folder_name(&args.signature);
    let capsule = args.folder.join("failures").join(name).join("capsule.json");
    let capsule = std::path::absolute(&capsule).unwrap_or(capsule);
    if !capsule.is_file() {
        return Err(CliError::BadFile {
            path: capsule,
            what: "it has no capsule, and a seed means something else on each commit: make one with `shrink`"
                .to_owned(),
        });
    }
    let last = ledger.nights[known.last].night.commit.as_deref();
    let bad = args
        .bad
        .as_deref()
        .or_else(|| last.map(|commit| commit.trim_end_matches('+')));
    let bad = bad.ok_or_else(|| {
        CliError::Usage("that night named no commit: say with --bad which has the failure".to_owned())
    })?;
    // What a name stands for here is something else in a folder of its own.
    let commit = |name: &str| {
        git(
            Path::new("."),
            &["rev-parse", "--verify", &format!("{name}^{{commit}}")],
        )
    };
    let (good, bad) = (commit(&args.good)?, commit(bad)?);
    let interrupted = interruption();
    let found = Search::begin(args, &capsule, &good)?.first_bad(&good, &bad, global);
    if interrupted.load(Ordering::Relaxed) {
        return Ok(signals::exit_code());
    }
    let brought = found?;
    if let [commit] = &brought[..] {
        let mut book = Book::open(&args.folder)?;
        book.add(Entry::Bisected(Bisected {
            signature: args.signature.clone(),
            commit: commit.commit.clone(),
        }));
    }
    let told = Told {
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

/// The document of `squall campaign bisect`.
#[derive(Debug, Serialize)]
struct Told<'a> {
    /// `squall-bisect/1`.
    schema: &'static str,
    /// The failure.
    signature: &'a str,
    /// The first commit that has it; several if those between cannot be tried.
    brought_by: &'a [Commit],
}

/// A commit, and what it says of itself.
#[derive(Debug, Serialize)]
struct Commit {
    /// Its hash.
    commit: String,
    /// Its first line, who made it and when.
    about: String,
}

impl Told<'_> {
    fn text(&self) -> String {
        let line = |commit: &Commit| format!("{} {}", short(&commit.commit), commit.about);
        let lines: Vec<String> = self.brought_by.iter().map(line).collect();
        match &lines[..] {
            [one] => format!("{} was brought by {one}\n", self.signature),
            all => format!(
                "{} was brought by one of these, of which some cannot be tried:\n{}",
                self.signature,
                output::indented(&all.join("\n"), 2)
            ),
        }
    }
}

fn known<'l>(ledger: &'l Ledger, signature: &str) -> Result<&'l Known, CliError> {
    ledger.find(signature).ok_or_else(|| {
        let all: Vec<&str> = ledger
            .known
            .iter()
            .map(|known| known.failure.signature.as_str())
            .collect();
        let meant = nearest(signature, &all).map_or_else(String::new, |near| format!("; did you mean `{near}`?"));
        CliError::Usage(format!("no night has found `{signature}`{meant}"))
    })
}

/// A checkout beside the user's own.
struct Search {
    folder: tempfile::TempDir,
    /// Shell commands: what builds a commit, the program that comes of it, and what runs the capsule.
    build: String,
    program: PathBuf,
    replay: String,
}

impl Search {
    fn begin(args: &BisectArgs, capsule: &Path, good: &str) -> Result<Self, CliError> {
        let folder = tempfile::tempdir().map_err(|error| CliError::NotCreatable {
            path: std::env::temp_dir(),
            error,
        })?;
        let at = folder.path().join("commit").display().to_string();
        git(Path::new("."), &["worktree", "add", "--detach", &at, good])?;
        // What fails as such is bad, what passes good; a program that cannot read the capsule says nothing.
        let kinds = [
            FailureKind::Safety,
            FailureKind::Panic,
            FailureKind::Liveness,
            FailureKind::NonDeterminism,
        ];
        let codes = kinds.map(|kind| kind.exit_code().to_string()).join("|");
        let replay = format!(
            "./{} replay {} --expect pass --quiet >/dev/null\ncase $? in 0) exit 0;; {codes}) exit 1;; *) exit {SKIP};; esac",
            quoted(&args.program.display().to_string()),
            quoted(&capsule.display().to_string()),
        );
        Ok(Self {
            folder,
            build: args.build.clone(),
            program: args.program.clone(),
            replay,
        })
    }

    fn at(&self) -> PathBuf {
        self.folder.path().join("commit")
    }

    fn shell(&self, script: &str) -> Result<i32, CliError> {
        let mut command = Command::new("sh");
        command
            .args(["-c", script])
            .current_dir(self.at())
            .stdout(Stdio::null());
        let status = command.status().map_err(CliError::NoProcess)?;
        Ok(status.code().unwrap_or(SKIP.into()))
    }

    /// What becomes of the capsule at a commit.
    fn tried(&self, commit: &str) -> Result<&'static str, CliError> {
        git(&self.at(), &["checkout", "--quiet", "--detach", commit])?;
        if self.shell(&self.build)? != 0 {
            return Ok("the build fails there");
        }
        if !self.at().join(&self.program).is_file() {
            return Ok("the build makes no such --program there");
        }
        Ok(match self.shell(&self.replay)? {
            0 => PASSES,
            1 => FAILS,
            _ => "the program there cannot run this capsule",
        })
    }

    /// The first commit with the failure; several where those between cannot be tried.
    fn first_bad(&self, good: &str, bad: &str, global: &Global) -> Result<Vec<Commit>, CliError> {
        for (commit, wanted, what) in [(good, PASSES, "does not have"), (bad, FAILS, "has")] {
            output::notice(global, &format_args!("trying {}", short(commit)));
            let is = self.tried(commit)?;
            if is != wanted {
                return Err(CliError::Usage(format!(
                    "{} should be a commit that {what} this failure, and {is}",
                    short(commit)
                )));
            }
        }
        let at = self.at();
        git(&at, &["bisect", "start", bad, good])?;
        let test = format!("({}) || exit {SKIP}\n{}", self.build, self.replay);
        // Where it cannot say which of several it is, it fails, and what it knows is in its references.
        let run = git(&at, &["bisect", "run", "sh", "-c", &test]);
        let left = git(
            &at,
            &["rev-list", "refs/bisect/bad", "--not", "--glob=refs/bisect/good-*"],
        );
        let _ = git(&at, &["bisect", "reset"]);
        let left = left?;
        let commits: Vec<&str> = if run.is_ok() {
            left.lines().take(1).collect()
        } else {
            left.lines().collect()
        };
        if commits.is_empty() {
            run?;
        }
        let told = |commit: &str| {
            let about = git(&at, &["log", "-1", "--format=%s (%an, %as)", commit])?;
            let commit = commit.to_owned();
            Ok(Commit { commit, about })
        };
        commits.into_iter().map(told).collect()
    }
}

impl Drop for Search {
    fn drop(&mut self) {
        // The folder goes with its owner; Git forgets it on its own if this fails.
        let _ = git(
            Path::new("."),
            &["worktree", "remove", "--force", &self.at().display().to_string()],
        );
    }
}
