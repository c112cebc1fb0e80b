//! Starts this same program as `worker run`, for runs that may crash or hang.

use crate::error::LoadError;
use crate::store::header::{Header, SweepRules};
use crate::subject::Subject;
use crate::sweep::isolate::{Isolation, Limits, PROCESS, one};
use crate::sweep::{Seeds, Sweep};
use serde::{Deserialize, Serialize};
use squall_engine::system::binding;
use squall_engine::verdict::Failure;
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
    /// Returns how the sweep's worker processes are started. If its runs are not isolated, the workers have no limits
    /// and stand by until a run is stuck; then there may also be none.
    ///
    /// # Errors
    /// Fails if runs are isolated and the path of the current executable is unknown.
    pub fn isolation(&self) -> Result<Option<Isolation>, LoadError> {
        let program = match std::env::current_exe() {
            Err(_) if self.isolated.is_none() => return Ok(None),
            program => program.map_err(LoadError::NoProcess)?,
        };
        let limits = self.isolated.unwrap_or(Limits::NONE);
        let brief = WorkerConfig {
            header: self.clone(),
            memory: limits.memory,
        };
        Ok(Some(Isolation {
            program,
            arguments: ["worker", "run"]
                .map(OsString::from)
                .into_iter()
                .chain(binding::pass_on())
                .collect(),
            brief: serde_json::to_string(&brief).expect("strings and numbers are JSON"),
            limits,
        }))
    }
}

/// Runs a seed in a child process and returns its process-level failure. Returns `None` if there is none or isolation
/// is off.
///
/// # Errors
/// Fails if the path of the current executable is unknown.
pub fn process_failure(subject: &Subject, seed: u64) -> Result<Option<Failure>, LoadError> {
    if subject.isolated.is_none() {
        return Ok(None);
    }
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
        max_fail: 0,
        verify_every: 0,
        isolation: isolation.as_ref(),
    };
    let failure = one(&plan);
    Ok(failure.filter(|failure| failure.property == PROCESS))
}
