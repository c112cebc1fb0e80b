//! Starts this same program as `worker run`, for runs that may crash or hang.
//!
//! The runs of a sweep are *isolated* if the user has asked for all of them to be made in such worker processes, with
//! limits on time and memory.

use crate::error::LoadError;
use crate::store::header::{Header, SweepRules};
use crate::subject::Subject;
use crate::sweep::isolate::{self, Isolation, Limits, PROCESS};
use crate::sweep::{Seeds, Sweep};
use serde::{Deserialize, Serialize};
use squall_run::verdict::Failure;
use squall_run::{binding, watchdog};
use std::ffi::OsString;

/// The first message that a sweep sends to each worker.
#[derive(Serialize, Deserialize)]
pub struct WorkerConfig {
    /// The sweep.
    pub header: Header,
    /// The address space that a run may use, in bytes.
    pub memory: u64,
}

impl Header {
    /// Returns how the sweep's worker processes are started.
    ///
    /// A sweep that is not isolated gets workers too, without limits, as a fallback once one of its threads is stuck.
    /// It can do without them, so the result is `None` if their executable cannot be found.
    ///
    /// # Errors
    /// Fails if runs are isolated and the path of the current executable is unknown.
    pub fn isolation(&self) -> Result<Option<Isolation>, LoadError> {
        let program = match std::env::current_exe() {
            Ok(program) => program,
            Err(_) if self.isolated.is_none() => return Ok(None),
            Err(error) => return Err(LoadError::NoProcess(error)),
        };
        let limits = self.isolated.unwrap_or(Limits::NONE);
        let config = WorkerConfig {
            header: self.clone(),
            memory: limits.memory,
        };
        Ok(Some(Isolation {
            program,
            arguments: ["worker", "run"]
                .map(OsString::from)
                .into_iter()
                // The worker itself decides when a node in a child process is stuck.
                .chain([format!("--stuck-after={}ms", watchdog::limit().as_millis()).into()])
                // The user's options for the system under test, such as `--program`.
                .chain(binding::pass_on())
                .collect(),
            brief: serde_json::to_string(&config).expect("strings and numbers are JSON"),
            limits,
        }))
    }
}

/// Runs a seed in a child process, and returns a failure if that process dies, hangs or cannot be started. Returns
/// `None` if the run ends in any other way, even with a failed check, or if the subject is not isolated.
///
/// # Errors
/// Fails if the path of the current executable is unknown.
pub fn process_failure(subject: &Subject, seed: u64) -> Result<Option<Failure>, LoadError> {
    Ok(run_in_worker(subject, seed)?.filter(|failure| failure.property == PROCESS))
}

/// Like [`process_failure`], but also returns any other failure that the limits may have caused. This is for a caller
/// that lacks those limits, and might see the run pass if it repeated it.
pub(crate) fn failure_within_limits(subject: &Subject, seed: u64) -> Result<Option<Failure>, LoadError> {
    Ok(run_in_worker(subject, seed)?.filter(|failure| subject.find_limits_behind(failure).is_some()))
}

fn run_in_worker(subject: &Subject, seed: u64) -> Result<Option<Failure>, LoadError> {
    if subject.isolated.is_none() {
        return Ok(None);
    }
    // A worker runs only the jobs of a sweep, so describe a sweep of this one seed.
    let rules = SweepRules {
        isolated: subject.isolated,
        ..SweepRules::default()
    };
    let header = Header::transient(std::slice::from_ref(subject), &Seeds::List(vec![seed]), rules);
    let isolation = header.isolation()?;
    let plan = Sweep {
        scenarios: std::slice::from_ref(&subject.scenario),
        seeds: header.seeds.clone(),
        bug: subject.bug,
        jobs: 1,
        time: None,
        // No limit on failures, and no second run to verify determinism.
        max_fail: 0,
        verify_every: 0,
        isolation: isolation.as_ref(),
    };
    Ok(isolate::one(&plan))
}
