//! Finds the commit that introduced a failure. Git chooses the commits. Each is built in a separate worktree and
//! replays the failure's *capsule*, a file with all inputs of its run, since a seed may give another run there.

use crate::commit::{git, short};
use crate::error::LoadError;
use crate::store::draft::Draft;
use crate::store::files;
use serde::Serialize;
use squall_base::file_error::FileError;
use squall_base::notices::Notices;
use squall_base::shell::quote;
use squall_run::verdict::FailureKind;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// The outcomes of replaying the capsule at a commit.
const PASSES: &str = "its capsule passes there";

const FAILS: &str = "its capsule fails there";

/// The exit code that makes `git bisect run` skip a commit.
const SKIP: u8 = 125;

/// The interval between looks at a build or a replay.
const TICK: Duration = Duration::from_millis(20);

/// A commit and its description.
#[derive(Debug, Serialize)]
pub struct Commit {
    /// The full hash.
    pub commit: String,
    /// The subject line, author and date.
    pub about: String,
}

/// A bisection in a temporary worktree, separate from the user's checkout.
pub struct Bisection {
    folder: tempfile::TempDir,
    /// The shell command that builds `program`. The `replay` command then runs the capsule with it.
    build: String,
    program: PathBuf,
    replay: String,
    interrupted: Arc<AtomicBool>,
}

/// Copies a capsule into `folder`, without its original scenario and its real files. A commit that uses an earlier
/// release of Squall would refuse those fields, and a replay does not need them.
fn copy_without_source(capsule: &Path, folder: &Path) -> Result<PathBuf, FileError> {
    let Some(mut copy) = files::read_earlier_capsule(capsule) else {
        // This build cannot read it, but those of other commits may.
        return Ok(capsule.to_owned());
    };
    copy.source = None;
    copy.real_files = [].into();
    copy.real_view = None;
    Draft::create(&folder.join("capsule.json"))?.write_capsule(&copy)
}

impl Bisection {
    /// Checks out `good` in a new worktree. The shell command `build` makes `program` there, which replays `capsule`.
    /// Once `interrupted` is set, the build or replay under way is killed.
    ///
    /// # Errors
    /// Fails if the worktree cannot be created.
    pub fn begin(
        build: &str,
        program: &Path,
        capsule: &Path,
        good: &str,
        interrupted: Arc<AtomicBool>,
    ) -> Result<Self, LoadError> {
        let folder = tempfile::tempdir().map_err(|error| FileError::NotCreatable {
            path: std::env::temp_dir(),
            error,
        })?;
        let capsule = copy_without_source(capsule, folder.path())?;
        let worktree = folder.path().join("commit").display().to_string();
        git(Path::new("."), &["worktree", "add", "--detach", &worktree, good])?;
        // The script turns the replay's exit code into one for `git bisect run`: 0 (good) if the run passes, 1 (bad) if
        // it fails in one of these ways, and `SKIP` otherwise, as when the commit cannot read the capsule.
        let kinds = [
            FailureKind::Safety,
            FailureKind::Panic,
            FailureKind::Liveness,
            FailureKind::NonDeterminism,
        ];
        let codes = kinds.map(|kind| kind.exit_code().to_string()).join("|");
        let replay = format!(
            "./{} replay {} --expect pass --quiet >/dev/null\ncase $? in 0) exit 0;; {codes}) exit 1;; *) exit {SKIP};; esac",
            quote(&program.display().to_string()),
            quote(&capsule.display().to_string()),
        );
        Ok(Self {
            folder,
            build: build.to_owned(),
            program: program.to_owned(),
            replay,
            interrupted,
        })
    }

    fn worktree(&self) -> PathBuf {
        self.folder.path().join("commit")
    }

    /// Runs a script in the worktree and returns its exit code. Death by a signal says nothing, and counts as [`SKIP`].
    fn run_shell(&self, script: &str) -> Result<i32, LoadError> {
        let mut command = Command::new("sh");
        let status = self.run(command.args(["-c", script])).map_err(LoadError::NoProcess)?;
        Ok(status.code().unwrap_or(SKIP.into()))
    }

    /// Has Git try commits with the script `test`.
    fn run_bisect(&self, test: &str) -> Result<(), LoadError> {
        let log = self.folder.path().join("bisect.log");
        let mut command = Command::new("git");
        command.args(["bisect", "run", "sh", "-c", test]);
        command.stderr(File::create(&log).map_err(LoadError::NoProcess)?);
        if self.run(&mut command).map_err(LoadError::NoProcess)?.success() {
            return Ok(());
        }
        let message = fs::read(&log).map_err(LoadError::NoProcess)?;
        let message = String::from_utf8_lossy(&message);
        Err(LoadError::Usage(format!("git bisect run: {}", message.trim())))
    }

    /// Runs a command in the worktree. It may take hours, so neither it nor its children outlive Squall or a signal.
    fn run(&self, command: &mut Command) -> io::Result<ExitStatus> {
        // Outside the terminal's process group, a read of the terminal would stop it.
        command
            .current_dir(self.worktree())
            .stdin(Stdio::null())
            .stdout(Stdio::null());
        // The group and its reaper come first. Otherwise an early SIGKILL would leave the command running.
        #[cfg(unix)]
        let _reaper = {
            use std::os::unix::process::CommandExt;
            let mut idle = Command::new("/bin/sh");
            idle.args(["-c", "read -r line"]).stdin(Stdio::piped());
            let mut leader = idle.process_group(0).spawn()?;
            let mut reaper = squall_base::reaper::Reaper::start(&leader)?;
            reaper.set_busy(true);
            command.process_group(leader.id().cast_signed());
            // This closes the leader's input, which ends it. The reaper keeps the group alive.
            leader.wait()?;
            reaper
        };
        let mut child = command.spawn()?;
        while !self.interrupted.load(Ordering::Relaxed) {
            if let Some(status) = child.try_wait()? {
                return Ok(status);
            }
            std::thread::park_timeout(TICK);
        }
        child.kill()?;
        child.wait()?;
        Err(io::ErrorKind::Interrupted.into())
    }

    /// Builds a commit, replays the capsule and describes the outcome.
    fn try_commit(&self, commit: &str) -> Result<&'static str, LoadError> {
        git(&self.worktree(), &["checkout", "--quiet", "--detach", commit])?;
        if self.run_shell(&self.build)? != 0 {
            return Ok("the build fails there");
        }
        if !self.worktree().join(&self.program).is_file() {
            return Ok("the build does not produce --program there");
        }
        Ok(match self.run_shell(&self.replay)? {
            0 => PASSES,
            1 => FAILS,
            _ => "the program there cannot run this capsule",
        })
    }

    /// Returns the first bad commit, or several candidates if some commits cannot be tested.
    pub fn first_bad(&self, good: &str, bad: &str, notices: &dyn Notices) -> Result<Vec<Commit>, LoadError> {
        // Git takes both ends on trust, and would blame an innocent commit if one were wrong.
        for (commit, wanted, what) in [(good, PASSES, "does not have"), (bad, FAILS, "has")] {
            notices.notice(&format_args!("trying {}", short(commit)));
            let outcome = self.try_commit(commit)?;
            if outcome != wanted {
                return Err(LoadError::Usage(format!(
                    "{} should be a commit that {what} this failure, but {outcome}",
                    short(commit)
                )));
            }
        }
        let worktree = self.worktree();
        git(&worktree, &["bisect", "start", bad, good])?;
        let test = format!("({}) || exit {SKIP}\n{}", self.build, self.replay);
        // If Git cannot narrow the range to one commit, it fails and leaves the remaining range in its refs.
        let bisected = self.run_bisect(&test);
        let remaining = git(
            &worktree,
            &["rev-list", "refs/bisect/bad", "--not", "--glob=refs/bisect/good-*"],
        );
        // Clean up before either error is returned.
        let _ = git(&worktree, &["bisect", "reset"]);
        let remaining = remaining?;
        let commits: Vec<&str> = if bisected.is_ok() {
            // The list begins with `refs/bisect/bad`, which is now the first bad commit.
            remaining.lines().take(1).collect()
        } else {
            remaining.lines().collect()
        };
        // A failed bisection is an error only if it has left no candidates.
        if commits.is_empty() {
            bisected?;
        }
        commits.into_iter().map(|commit| self.describe(commit)).collect()
    }

    fn describe(&self, commit: &str) -> Result<Commit, LoadError> {
        Ok(Commit {
            commit: commit.to_owned(),
            about: git(&self.worktree(), &["log", "-1", "--format=%s (%an, %as)", commit])?,
        })
    }
}

impl Drop for Bisection {
    fn drop(&mut self) {
        // `TempDir` removes the directory anyway, and Git eventually prunes the worktree if this fails.
        let _ = git(
            Path::new("."),
            &["worktree", "remove", "--force", &self.worktree().display().to_string()],
        );
    }
}
