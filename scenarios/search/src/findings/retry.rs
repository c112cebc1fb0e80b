//! Retries a stored finding under the limits that it was found with, and records the result. `sweep --failed` and a
//! campaign's night both do that here. The search itself is `squall_engine::internal::retry`.
//!
//! The retry of a finding follows its record, except that it uses:
//!
//! - The current code and system file, and any `--program`, `--run-time`, `--run-memory` or `--stuck-after` that you
//!   give.
//! - The properties that the scenario's file now skips. A finding of such a property passes, but stays open.
//! - The current scenario, without the capsule, if the run was inconclusive or the system file has changed a setting.

use super::record::Record;
use super::{Findings, StoredFinding, capsule_beside, traced};
use crate::campaign::FailureStatus;
use crate::error::LoadError;
use crate::store::header::identify_code;
use crate::store::{failures, files};
use crate::subject::{Subject, format_command};
use crate::sweep::isolate::{GivenLimits, PROCESS};
use crate::workers;
use serde::Serialize;
use squall_base::clock::Stopwatch;
use squall_base::notices::{Notices, attempt};
use squall_base::signatures;
use squall_engine::internal::capsule::{Capsule, Expectation};
use squall_engine::internal::judge::Evidence;
use squall_engine::internal::retry::{self, Attempt, EndedAttempt, Finding, Hit, Outcome, Retry};
use squall_engine::internal::tally::Tally;
use squall_run::binding;
use squall_run::run::registry::Info;
use squall_run::verdict::{Failure, FailureKind};
use squall_run::watchdog::{self, Cut, PoolOptions, Position};
use squall_scenario::scenario::Scenario;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// The result of retrying a failure.
#[derive(Clone, Debug, Serialize)]
pub struct RetryResult {
    /// The failure's signature.
    pub signature: String,
    /// The current status; null if the failure could not be retried.
    pub now: Option<FailureStatus>,
    /// The command line that replays the run that has failed, or else the finding's own.
    pub replay: String,
    /// The reason the failure could not be retried.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub why: Option<String>,
    /// The runs that were made.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tried: Option<String>,
    /// What else the user should know.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<String>,
    /// The file of the finding.
    pub finding: PathBuf,
    /// The run that has failed, if one has. It may be of a new failure, even if this one is fixed.
    #[serde(skip)]
    pub failed: Option<FailedRun>,
    /// Whether the code and the scenario are those that it was found with, so that its seed is still the same run.
    #[serde(skip)]
    pub is_unchanged: bool,
    /// What was run, and the totals of the runs.
    #[serde(skip)]
    pub ran: Option<(Subject, Tally)>,
}

/// A run of a retry that has failed.
#[derive(Clone, Debug)]
pub struct FailedRun {
    /// Its failure.
    pub failure: Failure,
    /// Its seed, or the seed from which its capsule descends.
    pub seed: u64,
    /// Whether that seed gives the run in the scenario that its name stands for today.
    pub is_seed: bool,
    /// Whether this is a finding of its own, which has just been opened.
    pub is_new: bool,
}

impl RetryResult {
    /// Describes a finding that could not be retried, and so stays as it is.
    pub fn untried(finding: &StoredFinding, why: String) -> Self {
        Self {
            signature: finding.record.signature.clone(),
            now: None,
            replay: String::new(),
            why: Some(why),
            tried: None,
            notes: Vec::new(),
            finding: finding.path.clone(),
            failed: None,
            is_unchanged: false,
            ran: None,
        }
    }

    /// Adds this result to what a command is judged by.
    pub fn add_to(&self, evidence: &mut Evidence<'_>) {
        evidence
            .failures
            .extend(self.failed.as_ref().map(|run| run.failure.kind));
        match self.now {
            Some(FailureStatus::Flaky) => evidence.failures.push(FailureKind::NonDeterminism),
            // Nobody knows whether it is fixed.
            None => evidence.is_part_missing = true,
            Some(_) => {}
        }
    }
}

/// When to give a retry up.
#[derive(Clone, Copy, Debug)]
pub struct Patience<'a> {
    /// The wall time that is left.
    pub time: Option<Duration>,
    /// Ends the retry when it is set.
    pub interrupted: &'a AtomicBool,
}

impl Patience<'_> {
    /// Returns what is left once `spent` has passed.
    #[must_use]
    pub fn after(self, spent: Duration) -> Self {
        Self {
            time: self.time.map(|time| time.saturating_sub(spent)),
            ..self
        }
    }

    /// Does `work`, which makes runs, on a watched thread.
    ///
    /// # Errors
    /// Fails if a run is stuck, or if a signal or the end of the time comes first.
    pub fn watch<T: Send + 'static>(self, work: impl FnOnce() -> T + Send + 'static) -> Result<T, Cut> {
        if self.time == Some(Duration::ZERO) || self.interrupted.load(Ordering::Relaxed) {
            return Err(Cut::Stopped(Position::default()));
        }
        let options = PoolOptions {
            time: self.time,
            ..PoolOptions::new(self.interrupted)
        };
        watchdog::watch(options, work, |_| {})
    }
}

/// What a command asks of the retry of a stored finding.
#[derive(Clone, Copy)]
pub struct RetryRequest<'a> {
    /// The system of a finding that names none.
    pub system: &'static Info,
    /// The limits on the command line.
    pub limits: GivenLimits,
    /// When to give up.
    pub patience: Patience<'a>,
    /// The signatures of the failures that are open in the same directory.
    pub open: &'a [String],
    /// See [`Finding::begins_with_seed`].
    pub begins_with_seed: bool,
    /// Whether nothing that could have fixed the failure has changed, so that any other outcome is non-determinism.
    pub must_recur: bool,
}

/// A stored finding that is ready to run.
struct Loaded {
    subject: Subject,
    finding: Finding,
    /// Whether the scenario's file is gone or differs, so that a command which names it would give other runs.
    has_scenario_changed: bool,
    /// A key that the system file has changed, so that the retry has today's scenario and no capsule.
    edited_key: Option<&'static str>,
    /// Why a pass would show no fix, so that the finding stays open.
    caveat: Option<String>,
}

impl Loaded {
    fn is_unchanged(&self, record: &Record) -> bool {
        let traits = binding::traits_of(self.subject.scenario.known.system);
        traits.hashes_all_code
            && !self.has_scenario_changed
            && record.code == Some(identify_code([&self.subject.scenario]))
    }
}

impl Findings<'_> {
    /// Retries a finding, and closes it or opens it again. A new failure that turns up becomes a finding too.
    pub fn retry(self, stored: &StoredFinding, request: RetryRequest<'_>) -> RetryResult {
        let stored = &self.keep_traced_run(stored, request.system);
        let mut loaded = match load(stored, request, self.notices) {
            Ok(loaded) => loaded,
            Err(error) => return RetryResult::untried(stored, error.to_string()),
        };
        // Two open findings may have one signature. Either is then as good as the other's failure.
        let mut others = request.open.to_vec();
        others.retain(|signature| *signature != loaded.finding.signature);
        let usual_limit = watchdog::limit();
        watchdog::set_limit(loaded.subject.stuck_after);
        let Retry {
            outcome, tried, also, ..
        } = search(&loaded.finding, &others, Some(&loaded.subject), request.patience);
        watchdog::set_limit(usual_limit);
        if tried.is_mostly_excused() {
            let caveat = "a failure of `expect.known` may have hidden it in most runs";
            loaded.caveat.get_or_insert_with(|| caveat.to_owned());
        }
        let Loaded { subject, finding, .. } = &loaded;

        let now = match outcome {
            Outcome::Fails(_) => Some(FailureStatus::Fails),
            Outcome::Unfinished => None,
            _ if request.must_recur && !loaded.has_scenario_changed => Some(FailureStatus::Flaky),
            Outcome::FoundAnother(_) | Outcome::Passes => Some(FailureStatus::Passes),
            _ => Some(FailureStatus::Otherwise),
        };
        let mut result = RetryResult {
            now,
            replay: match &stored.capsule {
                Some(path) => format_command("replay", &path.display().to_string()),
                None => subject.replay_line(finding.seed),
            },
            tried: Some(tried.to_string()),
            notes: list_notes(stored, &loaded, now),
            is_unchanged: loaded.is_unchanged(&stored.record),
            ran: Some((subject.clone(), tried.tally)),
            ..RetryResult::untried(stored, "the time was up, or a signal came".to_owned())
        };
        if let Some(hit) = &also {
            let (replay, _) = self.keep_hit(hit, true, &loaded);
            let signature = &hit.failure.signature;
            result.notes.push(format!(
                "also found {signature}, which is now open too: {}",
                replay.unwrap_or_default()
            ));
        }
        if let Some(hit) = outcome.hit() {
            let is_new = matches!(outcome, Outcome::FoundAnother(_));
            let (replay, failed) = self.keep_hit(hit, is_new, &loaded);
            result.replay = replay.unwrap_or(result.replay);
            result.failed = Some(failed);
        }
        // This comes last: a finding is not closed before the one that may have taken its place is open.
        if let Some(status) = now {
            result.why = None;
            let is_fixed = status == FailureStatus::Passes && loaded.caveat.is_none();
            if is_fixed && stored.record.is_open {
                self.mark_capsule_fixed(stored, finding);
            }
            self.set_open(stored, !is_fixed);
        }
        result
    }

    /// Gives a finding without a capsule that of its trace, if its seed has come to draw another run.
    fn keep_traced_run(self, stored: &StoredFinding, system: &'static Info) -> StoredFinding {
        let mut stored = stored.clone();
        if stored.capsule.is_none()
            && let Some(capsule) = traced::capture(self.out, &stored.record, system)
        {
            let path = capsule_beside(&stored.path);
            stored.capsule = attempt(self.notices, || self.write(&path, &capsule.to_json())).map(|()| path);
        }
        stored
    }

    /// Records the run that a capsule gives on the fixed code. While it stays the same, a later night only replays it.
    fn mark_capsule_fixed(self, stored: &StoredFinding, finding: &Finding) {
        if let Some(mut capsule) = finding.capsule.clone()
            && capsule.mark_fixed().is_ok()
        {
            let path = capsule_beside(&stored.path);
            attempt(self.notices, || self.write(&path, &capsule.to_json()));
        }
    }

    /// Keeps a run that has failed, and makes it a finding if it `is_new`. Returns the command that replays it, unless
    /// that is the finding's own capsule.
    fn keep_hit(self, hit: &Hit, is_new: bool, loaded: &Loaded) -> (Option<String>, FailedRun) {
        let seed = hit.attempt.seed().unwrap_or(loaded.finding.seed);
        let record = Record {
            is_capsule_only: loaded.finding.original.is_none(),
            ..Record::new(&loaded.subject, seed, &hit.failure)
        };
        if is_new {
            self.open(&record);
        }
        let has_capsule = hit.failure.why_not_recorded().is_none();
        let is_seed = hit.attempt.seed().is_some() && !(loaded.has_scenario_changed && has_capsule);
        let mut replay = None;
        if is_seed {
            replay = Some(loaded.subject.replay_of(seed, &hit.failure));
        } else if hit.attempt.capsule().is_some() {
            // The failure's directory gets a copy of the finding's own capsule only if it has none.
            let folder = failures::folder_of(self.out, &hit.failure.signature);
            if has_capsule && !folder.join("capsule.json").exists() {
                write_hit(self.out, hit, self.notices);
            }
        } else if let Some((capsule, path)) = write_hit(self.out, hit, self.notices) {
            replay = Some(format_command("replay", &path.display().to_string()));
            if is_new {
                self.attach(&record, &capsule);
            }
        }
        let failed = FailedRun {
            failure: hit.failure.clone(),
            seed,
            is_seed,
            is_new,
        };
        (replay, failed)
    }
}

/// Captures a run that a search has found, and writes its capsule.
fn write_hit(out: &Path, hit: &Hit, notices: &dyn Notices) -> Option<(Capsule, PathBuf)> {
    // A run that does not end cannot be recorded.
    if hit.failure.property == PROCESS {
        return None;
    }
    write_captured(out, hit, hit.attempt.capture(), notices)
}

/// Writes the capsule that was `captured` from a hit into its failure's directory under `out`.
pub fn write_captured(
    out: &Path,
    hit: &Hit,
    captured: Option<Capsule>,
    notices: &dyn Notices,
) -> Option<(Capsule, PathBuf)> {
    attempt(notices, || -> Result<_, Box<dyn std::error::Error>> {
        let capsule = captured.ok_or("the run that has failed does not repeat, so it has no capsule")?;
        let path = failures::write_capsule(out, &hit.failure.signature, &capsule)?;
        Ok((capsule, path))
    })
}

/// Reads a finding's capsule and scenario. Fails if this build, with these options, cannot run them.
fn load(stored: &StoredFinding, request: RetryRequest<'_>, notices: &dyn Notices) -> Result<Loaded, LoadError> {
    let record = &stored.record;
    let read_capsule = || stored.capsule.as_deref().map(files::read_capsule).transpose();
    let (mut subject, mut capsule) = if record.is_capsule_only || record.is_steered {
        let why = "only a capsule can repeat its run, and it has none: search again with `explore`";
        let capsule = read_capsule()?.ok_or_else(|| LoadError::Usage(why.to_owned()))?;
        match record.is_capsule_only {
            true => (Subject::of_capsule(&capsule), Some(capsule)),
            false => (record.load_subject(request.system)?, Some(capsule)),
        }
    } else if record.kind == Some(FailureKind::Inconclusive) {
        // Its capsule has the limit that the user may have raised since.
        (record.load_subject(request.system)?, None)
    } else {
        // If the capsule is damaged, the seed is still there.
        (
            record.load_subject(request.system)?,
            attempt(notices, read_capsule).flatten(),
        )
    };
    record.restore_limits(&mut subject, request.limits);
    // It may have been marked as fixed before the failure came back. One replay must not close it again.
    if let Some(capsule) = capsule.as_mut().filter(|_| record.is_open) {
        capsule.outcome.verdict = Expectation::Fail;
    }

    let mut finding = Finding::of_seed(&subject.name, subject.scenario.clone(), record.seed(), subject.bug);
    finding.capsule = capsule;
    finding.signature.clone_from(&record.signature);
    finding.message.clone_from(&record.message);
    finding.needs_two_runs = record.kind == Some(FailureKind::NonDeterminism);

    let mut has_scenario_changed = false;
    let mut edited_key = None;
    let mut caveat = None;
    if record.is_capsule_only {
        // Its overrides are unknown, so a seed of the scenario of that name might fail for a reason that they rule out.
        finding.original = None;
    } else if let Ok(current) = record.load_current(request.system) {
        has_scenario_changed = record.differs_from(&current.scenario);
        let property = record.signature.split('/').next().unwrap_or_default();
        let is_checked = |scenario: &Scenario| scenario.expect.properties.iter().any(|name| name == property);
        if is_checked(&subject.scenario) && !is_checked(&current.scenario) {
            caveat = Some(format!("{} now skips its property", subject.name));
        }
        let mut known = current.scenario.expect.known_failures.iter();
        if known.any(|it| signatures::accepts(it, &record.signature) || signatures::was_once(&record.signature, it)) {
            caveat = Some(format!(
                "it passes only because {} has it in `expect.known`",
                subject.name
            ));
        }
        finding.skip_properties_like(&current.scenario);
        // The fix may be that very edit, and the capsule has the old value too.
        edited_key = record.find_edited_key(&current.scenario);
        if edited_key.is_some() {
            finding.original = Some(current.scenario);
            finding.capsule = None;
            subject.set = current.set;
        }
        // So that the result says what was left unchecked.
        subject.scenario = finding.original.clone().expect("it was made from a seed");
    } else {
        has_scenario_changed = true;
    }
    if let Some(program) = record.find_replaced_program(&subject) {
        caveat = Some(format!("it was found in `{program}`, and this is another program"));
    }
    // A worker process takes only seeds. If the code has come to abort, that shows there before the capsule runs here.
    finding.begins_with_seed = request.begins_with_seed && !has_scenario_changed || subject.isolated.is_some();
    Ok(Loaded {
        subject,
        finding,
        has_scenario_changed,
        edited_key,
        caveat,
    })
}

/// Returns what may surprise the user about the status that a finding has `now`.
fn list_notes(stored: &StoredFinding, loaded: &Loaded, now: Option<FailureStatus>) -> Vec<String> {
    let Loaded { subject, .. } = loaded;
    if let Some(caveat) = loaded.caveat.as_ref().filter(|_| now == Some(FailureStatus::Passes)) {
        return vec![format!(
            "{caveat}, so it stays open. To drop it, delete {}",
            stored.path.display()
        )];
    }
    if let Some(key) = loaded.edited_key {
        return vec![format!(
            "the system file has changed `{key}`, so this was retried with seeds of {} as it is now, without its capsule",
            subject.name
        )];
    }
    let note = match now {
        // A scenario has the hash of its system file, but a retry runs the file as it is now.
        Some(FailureStatus::Fails | FailureStatus::Otherwise)
            if loaded.has_scenario_changed
                && stored.record.kind != Some(FailureKind::Inconclusive)
                && binding::find_declaration(subject.scenario.known.system).is_none() =>
        {
            format!(
                "{} has changed or is gone, and this was retried as it was found. If the scenario was at fault, delete {}",
                subject.name,
                stored.path.display()
            )
        }
        Some(FailureStatus::Fails) if subject.bug.is_some() => {
            format!("it has a planted bug. To drop it, delete {}", stored.path.display())
        }
        Some(FailureStatus::Passes)
            if stored.record.is_open && loaded.is_unchanged(&stored.record) =>
        {
            "this binary and the files that --program names are as they were. Unless an imported file or a limit has changed, something \
             outside the simulation decides the run"
                .to_owned()
        }
        _ => return Vec::new(),
    };
    vec![note]
}

/// Looks for a finding's failure on watched threads. `open` is as in [`retry::retry`]. If there is a `subject` that is
/// isolated, each of its seeds is first made in a process of its own.
pub fn search(finding: &Finding, open: &[String], subject: Option<&Subject>, patience: Patience<'_>) -> Retry {
    let watch = Stopwatch::start();
    let mut runner = |attempt: &Attempt| {
        let attempt = attempt.clone();
        let isolated = subject.filter(|subject| subject.isolated.is_some()).cloned();
        let work = move || {
            let in_worker = isolated.zip(attempt.seed());
            match in_worker.map(|(subject, seed)| workers::failure_within_limits(&subject, seed)) {
                Some(Ok(Some(failure))) => EndedAttempt::without_events(failure),
                _ => attempt.run(),
            }
        };
        patience.after(watch.elapsed()).watch(work)
    };
    retry::retry(finding, open, &mut runner)
}
