//! Retries the capsules that a test has saved. All tests of a crate share their folder.

use super::{Check, describe};
use crate::capsule::{Capsule, is_same_digest};
use crate::real_files;
use crate::retry::{Attempt, EndedAttempt, Finding, Hit, retry};
use checker::internal::sort;
use serde_json::Value;
use squall_base::recorded_scenario::RecordedScenario;
use squall_run::run::registry;
use squall_run::verdict::Failure;
use squall_run::watchdog::{Cut, PROCESS};
use squall_scenario::scenario::to_source;
use std::fs;
use std::io::Write as _;
use std::path::{Path, PathBuf};

impl Check {
    /// Retries the saved capsules of this scenario and system. None may fail, and neither may the runs near one whose
    /// own run has changed.
    ///
    /// # Errors
    /// Returns a description of the first failure, with the command that replays it.
    pub fn kept(&self) -> Result<(), String> {
        let findings = self.read_findings()?;
        // All capsules come before any search. That saves what it finds, and would do so again in every `cargo test`.
        let mut replays = Vec::new();
        for (path, finding) in &findings {
            let attempt = finding.attempt_capsule().expect("it was read from a capsule");
            let replay = self.make_attempt(path, &attempt);
            let replay = replay.unwrap_or_else(|stuck| EndedAttempt::without_events(*stuck));
            let changes = describe_changed_files(path, &attempt, &replay);
            if let Some(failure) = replay.failure {
                return Err(self.report_hit(path, &Hit { attempt, failure }) + &changes);
            }
            if !changes.is_empty() {
                // Not `eprintln!`, which the test harness hides if the test passes.
                let _ = writeln!(std::io::stderr(), "{}", changes.trim_start());
            }
            replays.push(replay);
        }
        for ((path, finding), replay) in findings.iter().zip(replays) {
            // A retry begins with the capsule, whose run has been made.
            let mut first = Some(replay);
            let mut runner = |attempt: &Attempt| match first.take() {
                Some(replay) => Ok(replay),
                None => self.make_attempt(path, attempt).map_err(Cut::Stuck),
            };
            let retried = retry(finding, &[], &mut runner);
            match retried.outcome.hit() {
                Some(hit) => return Err(self.report_hit(path, hit)),
                None => self
                    .memory()
                    .retried
                    .push(format!("{}: tried {}", path.display(), retried.tried)),
            }
        }
        Ok(())
    }

    fn make_attempt(&self, path: &Path, attempt: &Attempt) -> Result<EndedAttempt, Box<Failure>> {
        let what = match attempt.capsule() {
            Some(_) => format!("the capsule {}", path.display()),
            None => format!("{}, in the retry of {}", attempt.describe(), path.display()),
        };
        let attempt = attempt.clone();
        self.watch(&what, move || attempt.run())
    }

    /// Describes a failure in the retry of the capsule at `path`. One that the search has found is shrunk and saved.
    fn report_hit(&self, path: &Path, hit: &Hit) -> String {
        let failure = describe(&hit.failure);
        // Telling a story or shrinking would make the run again, and get stuck too.
        let is_stuck = hit.failure.property == PROCESS;
        if hit.attempt.capsule().is_some() {
            let story = if is_stuck { String::new() } else { self.tell_story(path) };
            return format!("{failure}\n{story}kept from before; {}", self.advise_replay(path));
        }
        let found = format!(
            "{failure}\nkept from before: {} passes now, but {} fails",
            path.display(),
            hit.attempt.describe()
        );
        if is_stuck {
            return found;
        }
        let attempt = hit.attempt.clone();
        let saved = match self.watch(&hit.attempt.describe(), move || attempt.capture()) {
            Ok(Some(capsule)) => self.save(&capsule),
            Ok(None) | Err(_) => "not kept: the run does not repeat".to_owned(),
        };
        format!("{found}\n{saved}")
    }

    /// Reads this test's capsules, in the order of their names.
    fn read_findings(&self) -> Result<Vec<(PathBuf, Finding)>, String> {
        // The folder does not exist until a first failure is saved.
        let Ok(folder) = fs::read_dir(&self.folder) else {
            return Ok(Vec::new());
        };
        let mut paths: Vec<PathBuf> = folder.flatten().map(|entry| entry.path()).collect();
        paths.retain(|path| path.extension().is_some_and(|extension| extension == "json"));
        sort::ascending(&mut paths);
        let mut findings = Vec::new();
        for path in paths {
            let shown = path.display();
            let text = fs::read_to_string(&path).map_err(|error| format!("{shown}: cannot be read: {error}"))?;
            // Another test's capsule may not even parse here. One too damaged to name its owner fails every test.
            if Owner::read(&text).is_some_and(|owner| !self.is_owner(&owner, &path)) {
                continue;
            }
            let mut capsule = Capsule::parse("the capsule", &text).map_err(|error| format!("{shown}: {error}"))?;
            // The test's own scenario says what must hold today. The recorded one may have faults that the user has
            // since ruled out, and its seeds would then fail on correct code.
            capsule.source = Some(to_source(&self.scenario).into());
            let mut finding = Finding::of_capsule(capsule).map_err(|error| format!("{shown}: {error}"))?;
            finding.skip_properties_like(&self.scenario);
            findings.push((path, finding));
        }
        Ok(findings)
    }

    /// Returns whether the capsule at `path` is one for this test to replay.
    fn is_owner(&self, owner: &Owner, path: &Path) -> bool {
        if owner.scenario != self.name {
            return false;
        }
        // Several systems may be tested with one scenario file.
        if let Some(other) = owner
            .system
            .as_deref()
            .filter(|name| *name != self.scenario.known.system)
        {
            // If the system was renamed, no test replays the capsule any more, and the user should know.
            if registry::find(other).is_err() {
                let path = path.display();
                let _ = writeln!(
                    std::io::stderr(),
                    "note: {path} is left to a test of the system `{other}`"
                );
            }
            return false;
        }
        // A capsule enables its planted bug again, so it would fail a test of the correct code for ever.
        owner.bug.is_none() || owner.bug.as_deref() == self.bug.map(|bug| bug.id)
    }
}

/// Names each real file that has changed since the capsule at `path` was saved, each after a line break.
fn describe_changed_files(path: &Path, attempt: &Attempt, replay: &EndedAttempt) -> String {
    let mut text = String::new();
    let Some(capsule) = attempt.capsule() else {
        return text;
    };
    let is_run_same = is_same_digest(&replay.digest, &capsule.outcome.digest);
    for file in real_files::find_changes(&capsule.real_files) {
        text += &format!("\nsquall: {}: {}", path.display(), file.describe(is_run_same));
    }
    text
}

/// What a capsule says of the test that saved it.
struct Owner {
    scenario: String,
    /// `None` if the capsule is too old to name it, or was edited.
    system: Option<String>,
    /// The ID of the planted bug, if one was enabled.
    bug: Option<String>,
}

impl Owner {
    /// Reads the owner from a capsule's text. Unlike `Capsule::parse`, this needs no registered system.
    fn read(text: &str) -> Option<Self> {
        let file: Value = serde_json::from_str(text).ok()?;
        Some(Self {
            scenario: file["origin"]["scenario"].as_str()?.to_owned(),
            system: file["scenario"]
                .as_str()
                .and_then(|text| RecordedScenario::read(text).system),
            bug: file["bug"].as_str().map(str::to_owned),
        })
    }
}
