//! Has a child process write a failure's artifacts and shrink it. Whatever happens to that process, the sweep and its
//! verdict are unaffected. The child is this same binary, as `worker keep`.

use crate::error::CliError;
use crate::shared::args::ShrinkTime;
use crate::terminal::options::{Global, ProgressMode};
use crate::terminal::{output, signals};
use serde::{Deserialize, Serialize};
use squall_base::deadlines;
use squall_base::json_log::line_of;
use squall_report::artifacts::PageStory;
use squall_report::shrink::ShrinkSummary;
use squall_report::sweep::stored::SavedFailure;
use squall_search::findings::Findings;
use squall_search::findings::record::Record;
use squall_search::store::header::{Header, SweepRules};
use squall_search::subject::Subject;
use squall_search::sweep::isolate::Limits;
use squall_search::sweep::{Group, Seeds};
use std::io::{self, BufRead as _, BufReader, Write as _};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{RecvTimeoutError, sync_channel};
use std::time::Duration;

/// The interval for polling signals while a failure is being saved.
const TICK: Duration = Duration::from_millis(20);

/// How long after a signal failures are still saved. The reports must be written within two seconds.
const GRACE: Duration = Duration::from_millis(1400);

/// How long a worker has to remove its temporary files before it is killed.
const CLEAN_UP: Duration = Duration::from_millis(200);

const TOO_LATE: &str = "a signal left no time for it";

/// A request to write a failure's artifacts.
#[derive(Serialize, Deserialize)]
pub(crate) struct SaveRequest {
    pub(crate) header: Header,
    pub(crate) group: Group,
    pub(crate) seed: u64,
    pub(crate) out: PathBuf,
    /// The time limit and thread count for shrinking, or `None` to skip it.
    pub(crate) shrink: Option<(Duration, usize)>,
    pub(crate) limits: Option<Limits>,
    pub(crate) stuck_after: Duration,
    /// The finding, which gets a copy of the capsule.
    pub(crate) record: Record,
}

/// A reply from the worker, sent as one line as soon as each result is ready.
#[derive(Serialize, Deserialize)]
pub(crate) enum SaveReply {
    Artefacts(PathBuf),
    Shrunk(ShrinkSummary),
    Story(PageStory),
}

/// Saves the failures of a sweep.
pub(crate) struct Saver<'a> {
    pub(crate) global: &'a Global,
    /// The directory that holds `failures/`.
    pub(crate) out: &'a Path,
    /// The time limit and thread count for shrinking, or `None` to skip it.
    pub(crate) shrink: Option<(ShrinkTime, usize)>,
    pub(crate) interrupted: &'a AtomicBool,
}

impl Saver<'_> {
    /// Records a failure as open. Then writes its artifacts and shrinks it, both in a child process.
    pub(crate) fn save(&self, subject: &Subject, group: &Group, seed: u64) -> SavedFailure {
        let record = Record::new(subject, seed, &group.failure);
        Findings::at(self.out, self.global).open(&record);
        if are_artifacts_off() {
            return SavedFailure::default();
        }
        let failure = &group.failure;
        // The trace, the capsule and the shrinker then need no timer.
        let subject = &*subject.with_loops(failure.spin_loops.as_deref());
        let is_worthwhile = failure.why_not_recorded().is_none()
            && !failure.is_endless()
            && !failure.is_missed_threshold()
            && !failure.is_failed_boot()
            && !failure.is_undecided();
        // After a signal, nobody waits for one.
        let is_shrunk = is_worthwhile && !self.interrupted.load(Ordering::Relaxed);
        let shrink = self.shrink.filter(|_| is_shrunk);
        let order = SaveRequest {
            header: Header::transient(
                std::slice::from_ref(subject),
                &Seeds::List(vec![seed]),
                SweepRules::default(),
            ),
            group: group.clone(),
            seed,
            out: self.out.to_owned(),
            shrink: shrink.map(|(time, jobs)| (time.for_scenario(&subject.scenario), jobs)),
            limits: subject.isolated,
            stuck_after: subject.stuck_after,
            record,
        };
        let mut made = SavedFailure::default();
        let lost = |why: String| {
            let signature = group.failure.signature.clone();
            output::warn(&CliError::NotKept { signature, why });
        };
        if is_overdue(Duration::ZERO) {
            lost(TOO_LATE.to_owned());
            return made;
        }
        match ask(self.global, &order, self.interrupted, &mut made) {
            Ok(None) => {}
            Ok(Some(why)) => lost(why),
            Err(error) => lost(error.to_string()),
        }
        made
    }
}

/// Returns whether `SQUALL_ARTIFACTS=off` is set. The variable is for those of our own tests that never open a
/// failure's files, which cost fifty times as much as its run. It is no stable interface.
fn are_artifacts_off() -> bool {
    std::env::var_os("SQUALL_ARTIFACTS").is_some_and(|value| value == "off")
}

/// Returns whether the time after a signal is up by `more` than its grace.
fn is_overdue(more: Duration) -> bool {
    signals::elapsed().is_some_and(|since| since >= deadlines::after(GRACE) + more)
}

/// Runs a request in a child process. Returns the reason if the child ended abnormally.
fn ask(
    global: &Global,
    order: &SaveRequest,
    interrupted: &AtomicBool,
    made: &mut SavedFailure,
) -> io::Result<Option<String>> {
    let mut command = Command::new(std::env::current_exe()?);
    command
        .args(["worker", "keep"])
        .args(squall_run::binding::pass_on())
        .envs(order.limits.and_then(Limits::bound_arenas))
        .stdin(Stdio::piped())
        .stdout(Stdio::piped());
    if global.quiet {
        command.arg("--quiet");
    }
    command.arg("--progress").arg(match global.progress {
        ProgressMode::Auto => "auto",
        ProgressMode::Plain => "plain",
        ProgressMode::None => "none",
    });
    command.arg(format!("--stuck-after={}ms", order.stuck_after.as_millis()));
    global.pass_on_faults(&mut command);
    #[cfg(unix)]
    std::os::unix::process::CommandExt::process_group(&mut command, 0);
    let was_interrupted = interrupted.load(Ordering::Relaxed);
    let mut child = command.spawn()?;
    // The worker gives up when this is closed.
    let mut stdin = child.stdin.take();
    if let Some(stdin) = &mut stdin {
        // If the child is already dead, its exit status reports that.
        let _ = stdin.write_all(line_of(order).as_bytes());
    }
    let (sender, lines) = sync_channel(1);
    if let Some(out) = child.stdout.take() {
        std::thread::Builder::new().name("kept".to_owned()).spawn(move || {
            for line in BufReader::new(out).lines() {
                if !line.is_ok_and(|line| sender.send(line).is_ok()) {
                    return;
                }
            }
        })?;
    }
    let mut is_told = was_interrupted;
    loop {
        match lines.recv_timeout(TICK) {
            Ok(line) => match serde_json::from_str(&line) {
                Ok(SaveReply::Artefacts(path)) => made.folder = Some(path),
                Ok(SaveReply::Shrunk(smallest)) => made.shrunk = Some(smallest),
                Ok(SaveReply::Story(story)) => made.story = Some(story),
                // Output from the code under test.
                Err(_) => {}
            },
            Err(RecvTimeoutError::Disconnected) => break,
            Err(RecvTimeoutError::Timeout) => {}
        }
        if !is_told && interrupted.load(Ordering::Relaxed) {
            is_told = true;
            interrupt(&child);
        }
        stdin.take_if(|_| is_overdue(Duration::ZERO));
        if is_overdue(CLEAN_UP) {
            child.kill()?;
            break;
        }
    }
    let status = child.wait()?;
    Ok((!status.success()).then(|| match stdin {
        Some(_) => format!("its process ended with {status}"),
        None => TOO_LATE.to_owned(),
    }))
}

fn interrupt(child: &Child) {
    #[cfg(unix)]
    {
        use rustix::process::{Pid, Signal, kill_process};
        let pid = i32::try_from(child.id()).ok().and_then(Pid::from_raw);
        if let Some(pid) = pid {
            // The child may have just exited.
            let _ = kill_process(pid, Signal::TERM);
        }
    }
    #[cfg(not(unix))]
    let _ = child;
}
