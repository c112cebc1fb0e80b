//! The runs of the original program. Each must pass, and tells which mutants it infects: any other mutant would repeat
//! the run exactly, and need not be tried on it.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard};

use anyhow::{Result, bail};

use crate::journal;
use crate::protocol::{Finding, Request, Response, Run, Scenario, View};
use crate::worker::Worker;

/// The runs of one binary without a mutant. Each is executed once.
pub struct Baseline {
    path: PathBuf,
    runs: Mutex<BTreeMap<Run, Arc<Response>>>,
}

impl Baseline {
    /// Loads the runs recorded at `path`.
    ///
    /// # Errors
    /// Fails if the file is malformed.
    pub fn open(path: PathBuf) -> Result<Self> {
        let runs = journal::read(&path)?
            .into_iter()
            .map(|(run, response)| (run, Arc::new(response)));
        Ok(Self {
            runs: Mutex::new(runs.collect()),
            path,
        })
    }

    /// Returns the runs executed so far.
    pub fn runs(&self) -> MutexGuard<'_, BTreeMap<Run, Arc<Response>>> {
        self.runs.lock().expect("the lock is not poisoned")
    }

    /// Returns the result of a run.
    ///
    /// # Errors
    /// Fails if the run does not pass.
    pub fn of(&self, worker: &mut Worker<'_>, run: Run) -> Result<Arc<Response>> {
        if let Some(known) = self.runs().get(&run) {
            return Ok(Arc::clone(known));
        }
        let response = worker.execute(Request {
            run,
            view: View::Harness,
            mutant: None,
            is_probed: true,
        })?;
        if let Some(Finding { signature, message, .. }) = response.finding {
            let (Scenario { system, name, .. }, seed) = (&worker.scenarios[run.scenario], run.seed);
            bail!("seed {seed} of {system}'s `{name}` fails without a mutant; fix that first: {signature}: {message}");
        }
        journal::append(&self.path, &(run, &response))?;
        Ok(Arc::clone(self.runs().entry(run).or_insert(Arc::new(response))))
    }
}
