//! Why a boot has failed, and what the user can do about it.
//!
//! A process that does not get ready without any fault says nothing about the servers under faults, and most often
//! shows a mistake in the system file. So whatever the seed, the run has no verdict, and the exit code of a bad file.

use crate::file::{File, Phase, Readiness, Step};
use crate::record::{ASSERTION, Record};
use crate::servers::{Servers, Slot};
use simulator::{Duration, Endpoint};
use squall_base::names::{BOOT, MUST_NOT_HAPPEN};
use squall_base::signatures::covers;
use squall_engine::internal::account::NOT_EXERCISED;
use squall_hosting::add_lines;
use squall_hosting::endings::{KEEPS_RUNNING, describe_exit, quote_output_tail};
use squall_linux::End;
use squall_run::verdict::{Failure, FailureKind};

const STAY_IN_FOREGROUND: &str = "it must stay in the foreground, so turn off any option like `daemonize`. If it is \
    meant to end, make it a [[test]]";
const READ_ITS_OUTPUT: &str = "read what it has printed, and check its options. Without `directory` it starts in an \
    empty folder, so write {here}/NAME for a file beside this one";
const SET_READY: &str = "set `ready` to a pattern of a line that it prints, or to \"\" if it needs no wait. If it \
    waits for other nodes, check their addresses, and that it does not listen on 127.0.0.1 alone. If it is only \
    slow, raise `time.settle`";
const MEND_CHECK: &str = "try its health check where the process runs, name another in `health`, or turn it off with \
                          health = \"\". If the process is only slow, raise `time.settle`";
const FLUSH_OUTPUT: &str = "have it log to its standard output and flush that, as `python3 -u` does. Without `ready`, \
                            Squall waits for its port. If it is only slow, raise `time.settle`";
const NAME_THE_FOLDER: &str = "install what it lacks. A program in the folder of this file is {here}/NAME. To start a \
    command there, set directory = \"{here}\"";
const OUR_GAP: &str =
    "that is a gap of Squall, and no bug of the server. Turn the feature off, if the server has an option";
const FIX_PROGRAM: &str = "give it what it lacks, or name another program in `command`";
const USE_LESS: &str = "that is a limit of every simulated machine. Have the server stay below it";
const REAL_LIMIT: &str = "that is a limit of this machine, and no bug of the server";

/// Why a process is not ready. A failure is the one that a run would have ended with.
#[derive(Debug)]
enum Unready {
    Exited(End),
    /// It has panicked, aborted or spun.
    Crashed(Failure),
    /// No line has matched `ready` in this time.
    NoReadyLine(Duration),
    /// It has printed nothing at all in this time.
    Silent(Duration),
    /// It has listened on no port in this time.
    NoPort(Duration),
    /// Its health check has not passed in this time, and has last failed like this.
    Unhealthy(Duration, String),
    MissingTool(Failure),
    /// Linux could not start its program either.
    Unstartable(Failure),
    /// It needs something that Squall does not simulate.
    Gap(Failure),
    /// It has used more memory, or printed more, than a simulated machine may.
    Excess(Failure),
    /// It has met a limit of the real machine, or that machine starts no traced process at all.
    Limit(Failure),
}

impl Unready {
    /// Tells the kinds of failure apart by their properties and rules, and never by what a process has printed.
    fn of_failure(failure: Failure) -> Self {
        let is_limit = failure.is_unsupported() && ["limit", "ptrace", "reading"].contains(&failure.rule());
        if is_limit || failure.is_failed_boot() {
            Self::Limit(failure)
        } else if failure.is_unsupported() && ["memory", "output"].contains(&failure.rule()) {
            Self::Excess(failure)
        } else if failure.is_unsupported() && failure.rule() == "exec" {
            Self::Unstartable(failure)
        } else if failure.is_unsupported() {
            Self::Gap(failure)
        } else if failure.property == NOT_EXERCISED {
            Self::MissingTool(failure)
        } else {
            Self::Crashed(failure)
        }
    }

    /// Returns the key of the process to look at, and the remedy.
    fn advise(&self) -> (&'static str, &'static str) {
        match self {
            Self::Exited(End::Exited(0)) => ("command", STAY_IN_FOREGROUND),
            Self::Exited(_) | Self::Crashed(_) => ("command", READ_ITS_OUTPUT),
            Self::NoReadyLine(_) | Self::NoPort(_) => ("ready", SET_READY),
            Self::Unhealthy(..) => ("health", MEND_CHECK),
            Self::Silent(_) => ("ready", FLUSH_OUTPUT),
            Self::MissingTool(_) => ("command", NAME_THE_FOLDER),
            Self::Unstartable(_) => ("command", FIX_PROGRAM),
            Self::Gap(_) => ("command", OUR_GAP),
            Self::Excess(_) => ("command", USE_LESS),
            Self::Limit(_) => ("command", REAL_LIMIT),
        }
    }
}

pub(super) struct FailedBoot {
    why: Box<Unready>,
    /// `None` if no process could be started.
    culprit: Option<Box<Culprit>>,
}

struct Culprit {
    name: &'static str,
    /// Its place among the processes of the file.
    place: usize,
    node: Endpoint,
    /// Its last lines, and what its machine has missed.
    details: String,
    /// What it might have needed first, as advice.
    order: Option<String>,
}

/// Returns why the boot has failed after it has `waited` for the `nodes`, unless it has not or has found a bug.
pub(super) fn find(file: &File, nodes: &[Servers], record: &Record, waited: Duration) -> Option<FailedBoot> {
    // A wrong option often ends in a panic or an abort, but never in one of these.
    let is_ruled_out = record
        .halt
        .as_ref()
        .is_some_and(|halt| halt.property == MUST_NOT_HAPPEN);
    let is_bug = is_ruled_out || record.has_undefined_behaviour || record.broken.contains_key(ASSERTION);
    // The failure of a test, or of a process that has come up, is a bug too, however far the others have come.
    if record.has_failed()
        && (is_bug || record.order.has_test_failed || nodes.iter().any(Servers::has_failed_after_start))
    {
        return None;
    }
    let unready = nodes
        .iter()
        .flat_map(|node| node.list_awaited().map(move |slot| (node, slot)))
        // One that has not been started only waits for the true cause.
        .filter(|(_, slot)| !slot.is_waiting());
    // A process that has failed may be why the others are not ready.
    let (node, slot) = unready.min_by_key(|(_, slot)| (!slot.has_failed_run, slot.last_end.is_none()))?;
    let death = record.broken.get(KEEPS_RUNNING);
    let death = death.filter(|failure| covers("keeps-running/dies", &failure.signature));
    let why = match (record.halt.as_ref().or(death), &slot.last_end, &slot.process.ready) {
        (Some(failure), ..) => Unready::of_failure(failure.clone()),
        (None, Some((end, _)), _) => Unready::Exited(end.clone()),
        _ if let Some(how) = slot.find_failed_check() => Unready::Unhealthy(waited, how.to_owned()),
        (None, None, Readiness::Prints(_)) if node.find_output_tail(slot).is_empty() => Unready::Silent(waited),
        (None, None, Readiness::Prints(_)) => Unready::NoReadyLine(waited),
        (None, None, _) => Unready::NoPort(waited),
    };
    // A process that exits with 0 has missed nothing: it is a job, or has gone into the background.
    let has_stopped = match &why {
        Unready::Exited(End::Exited(0)) => false,
        other => matches!(other, Unready::Exited(_) | Unready::Crashed(_)),
    };
    let is_late = matches!(
        why,
        Unready::NoReadyLine(_) | Unready::Silent(_) | Unready::NoPort(_) | Unready::Unhealthy(..)
    );
    let order = advise_order(file, record, slot.job.into(), has_stopped).filter(|_| has_stopped || is_late);
    Some(FailedBoot {
        why: Box::new(why),
        culprit: Some(Box::new(Culprit::new(node, slot, is_late, order))),
    })
}

/// Returns advice on `after`, if the process at `place` may have been started before something that it needs.
fn advise_order(file: &File, record: &Record, place: usize, has_stopped: bool) -> Option<String> {
    let name = &file.processes[place].name;
    let mut advice = Vec::new();
    // A process that is only late has had the time to wait for the others.
    if has_stopped && let Some(other) = find_unawaited_process(file, record, place) {
        advice.push(format!(
            "{name} does not wait for {other}. If it needs that, give it after = [\"{other}\"]"
        ));
    }
    if let Some(test) = find_unawaited_test(file, record, place) {
        advice.push(format!(
            "The test {test} has not run yet. If {name} needs that, give it after = [\"{test}\"], and give the test \
             an `after` with only what it needs"
        ));
    }
    (!advice.is_empty()).then(|| advice.join("\n"))
}

/// Returns the process that the one at `place` has most likely missed.
fn find_unawaited_process<'a>(file: &'a File, record: &Record, place: usize) -> Option<&'a str> {
    let own = &file.processes[place];
    let mut found = None;
    for (other_place, other) in file.processes.iter().enumerate() {
        let [own_step, other_step] = [place, other_place].map(Step::Process);
        if other.name == own.name || file.waits_for(own_step, other_step) || file.waits_for(other_step, own_step) {
            continue;
        }
        if !record.order.is_done(file, other_step) {
            return Some(&other.name);
        }
        // It may have got ready just too late. But a supervised process has been started again since.
        if !own.is_supervised {
            found.get_or_insert(other.name.as_str());
        }
    }
    found
}

/// Returns the first test of `setup` that has not ended, unless the file says that the process comes before the tests.
fn find_unawaited_test<'a>(file: &'a File, record: &Record, place: usize) -> Option<&'a str> {
    let mut found = None;
    for (test_place, test) in file.tests.iter().enumerate() {
        let step = Step::Test(test_place);
        if test.phase != Phase::Setup || record.order.is_done(file, step) {
            continue;
        }
        if test.has_own_order && file.waits_for(step, Step::Process(place)) {
            return None;
        }
        found.get_or_insert(test.name.as_str());
    }
    found.filter(|_| !file.processes[place].is_dependency)
}

impl Culprit {
    fn new(node: &Servers, slot: &Slot, is_late: bool, order: Option<String>) -> Self {
        let tail = node.find_output_tail(slot);
        let kernel = &node.machine.kernel;
        let gaps = if is_late {
            kernel.describe_gaps_of_hang(&tail)
        } else {
            kernel.describe_gaps()
        };
        let mut details = quote_output_tail(&tail);
        add_lines(&mut details, "What may have troubled it", &gaps);
        Self {
            name: &slot.process.name,
            place: slot.job.into(),
            node: node.machine.me,
            details,
            order,
        }
    }
}

impl FailedBoot {
    pub(super) fn without_process(failure: Failure) -> Self {
        Self {
            why: Box::new(Unready::of_failure(failure)),
            culprit: None,
        }
    }

    /// Returns the end of a run whose cluster gets ready only if its clocks agree.
    pub(super) fn blame_clocks(self) -> Failure {
        let (who, details) = match self.culprit {
            Some(it) => (format!("{} on {}", it.name, it.node), it.details),
            None => ("the cluster".to_owned(), String::new()),
        };
        let message =
            format!("{who} did not get ready while the nodes' clocks differed, as it does without that fault");
        Failure {
            details,
            ..Failure::new(FailureKind::Inconclusive, NOT_EXERCISED, "not-ready", message)
        }
    }

    /// Returns the end of the run, with the place in the file and the remedy.
    pub(super) fn describe(self, file: &File) -> Failure {
        // The machine can trace no process at all. That failure has its remedy, and no place in the file.
        if let Unready::Limit(failure) = &*self.why
            && failure.is_failed_boot()
        {
            return failure.clone();
        }
        let (key, remedy) = self.why.advise();
        let (name, who) = match &self.culprit {
            Some(culprit) => (culprit.name, format!("{} on {}", culprit.name, culprit.node)),
            None => ("", String::new()),
        };
        let unready = format!("{who} did not get ready, although there was no fault");
        let (rule, mut what, own_details) = match *self.why {
            Unready::Exited(end) => {
                let what = format!("{unready}: it has {}", describe_exit(&end));
                (format!("exits/{name}"), what, None)
            }
            Unready::NoReadyLine(waited) | Unready::Silent(waited) => {
                let what = format!("{unready}: no line of it matched `ready` within {waited}");
                (format!("no-ready-line/{name}"), what, None)
            }
            Unready::Unhealthy(waited, how) => {
                let what = format!("{unready}: its health check did not pass within {waited}. The last one {how}");
                (format!("unhealthy/{name}"), what, None)
            }
            Unready::NoPort(waited) => {
                let what = format!("{unready}: it listened on no TCP port within {waited}");
                (format!("no-port/{name}"), what, None)
            }
            Unready::Crashed(it)
            | Unready::MissingTool(it)
            | Unready::Unstartable(it)
            | Unready::Gap(it)
            | Unready::Excess(it)
            | Unready::Limit(it) => (it.signature, it.message, Some(it.details)),
        };
        let mut details = String::new();
        if let Some(culprit) = self.culprit {
            what = format!(
                "{}: {what}",
                file.name_place(&format!("process.{}.{key}", culprit.place))
            );
            // A crash has the lines of the process that has crashed, which may be a child.
            let output = match own_details {
                Some(own) if !culprit.details.contains(&own) => own,
                _ if culprit.details.is_empty() => "it printed nothing".to_owned(),
                _ => culprit.details,
            };
            let order = culprit.order.map(|advice| advice + "\n").unwrap_or_default();
            details = format!("{order}{output}\nSQUALL_PRINT=all shows all lines of all processes");
        }
        Failure {
            details: format!("remedy: {remedy}\n{details}").trim_end().to_owned(),
            ..Failure::new(FailureKind::Inconclusive, BOOT, &rule, what)
        }
    }
}
