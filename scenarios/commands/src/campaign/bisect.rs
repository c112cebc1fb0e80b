//! `squall campaign bisect`: finds the commit that introduced a failure. Git chooses the commits. Each is built in a
//! separate worktree and replays the failure's capsule, so a seed need not mean the same on every commit.

use super::ledger_file::LedgerFile;
use crate::commit::{git, short};
use crate::error::CliError;
use crate::output;
use crate::signals::{self, interruption};
use crate::subject::quoted;
use crate::{Done, Global, artifacts, exit};
use clap::Args;
use serde::Serialize;
use squall_engine::scenario::nearest;
use squall_engine::verdict::FailureKind;
use squall_search::campaign::{Bisected, Entry, KnownFailure, Ledger};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::atomic::Ordering;

/// The outcomes of replaying the capsule at a commit.
const PASSES: &str = "its capsule passes there";
const FAILS: &str = "its capsule fails there";
/// The exit code that makes `git bisect run` skip a commit.
const SKIP: u8 = 125;

/// Arguments of `squall campaign bisect`.
#[derive(Args, Debug)]
pub struct BisectArgs {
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
pub fn bisect(args: &BisectArgs, global: &Global) -> Done {
    let ledger = LedgerFile::read(&args.folder)?;
    let known = known(&ledger, &args.signature)?;
    let name = artifacts::folder_name(&args.signature);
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
    let found = Bisection::begin(args, &capsule, &good)?.first_bad(&good, &bad, global);
    if interrupted.load(Ordering::Relaxed) {
        return Ok(signals::exit_code());
    }
    let brought = found?;
    if let [commit] = &brought[..] {
        let mut book = LedgerFile::open(&args.folder)?;
        book.add(Entry::Bisected(Bisected {
            signature: args.signature.clone(),
            commit: commit.commit.clone(),
        }));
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

/// A commit and its description.
#[derive(Debug, Serialize)]
struct Commit {
    /// The full hash.
    commit: String,
    /// The subject line, author and date.
    about: String,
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
                output::indented(&all.join("\n"), 2)
            ),
        }
    }
}

fn known<'l>(ledger: &'l Ledger, signature: &str) -> Result<&'l KnownFailure, CliError> {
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

/// A bisection in a temporary worktree, separate from the user's checkout.
struct Bisection {
    folder: tempfile::TempDir,
    /// The shell command that builds `program`. The `replay` command then runs the capsule with it.
    build: String,
    program: PathBuf,
    replay: String,
}

impl Bisection {
    fn begin(args: &BisectArgs, capsule: &Path, good: &str) -> Result<Self, CliError> {
        let folder = tempfile::tempdir().map_err(|error| CliError::NotCreatable {
            path: std::env::temp_dir(),
            error,
        })?;
        let at = folder.path().join("commit").display().to_string();
        git(Path::new("."), &["worktree", "add", "--detach", &at, good])?;
        // A test failure marks the commit bad and a pass marks it good. Skip commits that cannot read the capsule.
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

    /// Builds a commit, replays the capsule and describes the outcome.
    fn tried(&self, commit: &str) -> Result<&'static str, CliError> {
        git(&self.at(), &["checkout", "--quiet", "--detach", commit])?;
        if self.shell(&self.build)? != 0 {
            return Ok("the build fails there");
        }
        if !self.at().join(&self.program).is_file() {
            return Ok("the build does not produce --program there");
        }
        Ok(match self.shell(&self.replay)? {
            0 => PASSES,
            1 => FAILS,
            _ => "the program there cannot run this capsule",
        })
    }

    /// Returns the first bad commit, or several candidates if some commits cannot be tested.
    fn first_bad(&self, good: &str, bad: &str, global: &Global) -> Result<Vec<Commit>, CliError> {
        for (commit, wanted, what) in [(good, PASSES, "does not have"), (bad, FAILS, "has")] {
            output::notice(global, &format_args!("trying {}", short(commit)));
            let is = self.tried(commit)?;
            if is != wanted {
                return Err(CliError::Usage(format!(
                    "{} should be a commit that {what} this failure, but {is}",
                    short(commit)
                )));
            }
        }
        let at = self.at();
        git(&at, &["bisect", "start", bad, good])?;
        let test = format!("({}) || exit {SKIP}\n{}", self.build, self.replay);
        // If Git cannot narrow the range to one commit, it fails and leaves the remaining range in its refs.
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

impl Drop for Bisection {
    fn drop(&mut self) {
        // `TempDir` removes the directory anyway, and Git eventually prunes the worktree if this fails.
        let _ = git(
            Path::new("."),
            &["worktree", "remove", "--force", &self.at().display().to_string()],
        );
    }
}
