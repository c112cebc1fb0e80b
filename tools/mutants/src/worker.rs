//! A worker process as the tool sees it. A mutant may hang or abort it, and it is then replaced.

use std::io::{BufRead, BufReader, Write};
use std::path::PathBuf;
use std::process::{Child, ChildStdout, Command, Stdio};
use std::sync::atomic::{AtomicUsize, Ordering};

use anyhow::{Context, Result, bail};
use indicatif::ProgressBar;

use crate::protocol::{Finding, HUNG, Kind, RUN_PATIENCE, Request, Response, SLOW, Scenario};

/// The signals with which a process ends itself: an abort, and a stack overflow.
const OWN_SIGNALS: [i32; 2] = [6, 11];

/// How to start workers.
#[derive(Clone, Debug)]
pub struct Pool {
    /// The binary that contains all mutants.
    pub binary: PathBuf,
    /// The CPU time after which one event counts as a hang, in milliseconds.
    pub patience_ms: u64,
    /// The number of workers.
    pub jobs: usize,
}

impl Pool {
    /// Starts one worker.
    ///
    /// # Errors
    /// Fails if the worker does not start.
    pub fn start(&self) -> Result<Worker<'_>> {
        let mut command = Command::new(&self.binary);
        command
            .arg(self.patience_ms.to_string())
            .stdin(Stdio::piped())
            .stdout(Stdio::piped());
        let mut child = command.spawn().with_context(|| self.binary.display().to_string())?;
        let (mut output, mut line) = (BufReader::new(child.stdout.take().expect("it is piped")), String::new());
        output.read_line(&mut line)?;
        let scenarios = serde_json::from_str(&line).context("the worker did not list its scenarios")?;
        Ok(Worker {
            pool: self,
            child,
            output,
            scenarios,
        })
    }

    /// Calls `work` for every item, in parallel.
    ///
    /// # Errors
    /// Returns an error of `work`.
    pub fn for_each<T: Sync>(
        &self,
        items: &[T],
        work: impl Fn(&mut Worker<'_>, &T) -> Result<()> + Sync,
    ) -> Result<()> {
        let (next, bar) = (AtomicUsize::new(0), ProgressBar::new(items.len() as u64));
        let thread = || {
            let mut worker = self.start()?;
            while let Some(item) = items.get(next.fetch_add(1, Ordering::Relaxed)) {
                work(&mut worker, item).inspect_err(|_| next.store(items.len(), Ordering::Relaxed))?;
                bar.inc(1);
            }
            Ok(())
        };
        #[expect(clippy::disallowed_methods, reason = "each thread only waits for a worker process")]
        std::thread::scope(|scope| {
            let threads: Vec<_> = (0..self.jobs).map(|_| scope.spawn(thread)).collect();
            threads
                .into_iter()
                .try_for_each(|thread| thread.join().expect("the tool does not panic"))
        })
    }
}

/// A running worker.
pub struct Worker<'p> {
    pool: &'p Pool,
    child: Child,
    output: BufReader<ChildStdout>,
    /// The built-in scenarios.
    pub scenarios: Vec<Scenario>,
}

impl Worker<'_> {
    /// Executes one run. A run that is merely slow is abandoned without a finding.
    ///
    /// # Errors
    /// Fails if something other than the mutant ends the worker.
    pub fn execute(&mut self, request: Request) -> Result<Response> {
        let input = self.child.stdin.as_mut().expect("it is piped");
        input.write_all((serde_json::to_string(&request)? + "\n").as_bytes())?;
        let mut line = String::new();
        if self.output.read_line(&mut line)? > 0 {
            return Ok(serde_json::from_str(&line)?);
        }
        let status = self.child.wait()?;
        let signal = std::os::unix::process::ExitStatusExt::signal(&status);
        let (found, patiences) = match status.code() {
            Some(HUNG) => (Some((Kind::Hang, "hang/event")), 1),
            Some(SLOW) => (None, RUN_PATIENCE),
            _ if signal.is_some_and(|signal| OWN_SIGNALS.contains(&signal)) => (Some((Kind::Panic, "panic/abort")), 0),
            _ => bail!("a worker ended with {status} in {request:?}; run the command again to resume"),
        };
        *self = self.pool.start()?;
        Ok(Response {
            micros: self.pool.patience_ms * 1_000 * u64::from(patiences),
            finding: found.map(|(kind, signature)| Finding {
                kind,
                signature: signature.to_owned(),
                message: status.to_string(),
            }),
            ..Response::default()
        })
    }
}

impl Drop for Worker<'_> {
    fn drop(&mut self) {
        // Waiting closes the worker's input, which ends it.
        let _ = self.child.wait();
    }
}
