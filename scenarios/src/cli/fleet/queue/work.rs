//! `squall fleet work`: takes shards from the queue, runs them, and stores what they came to.
//!
//! A failure is stored the moment it is found, with the runs before it. A shard is acknowledged only after its whole
//! result is stored. So a worker may be killed at any moment: that costs the time of one shard, and nothing else.

use super::{Database, DatabaseArgs, stored};
use crate::cli::error::CliError;
use crate::cli::fleet::counted;
use crate::cli::journal::{Header, build, line_of};
use crate::cli::output::{self, grouped, span};
use crate::cli::progress::Display;
use crate::cli::shard::Shard;
use crate::cli::signals::{self, interruption};
use crate::cli::subject::Subject;
use crate::cli::sweep::processors;
use crate::cli::{Done, Global, ProgressStyle, exit, isolate, seed};
use crate::clock::{self, Stopwatch};
use crate::program;
use crate::scenario::Scenario;
use crate::sweep::isolate::{NOT_STARTED, PROCESS};
use crate::sweep::journal::Record;
use crate::sweep::{Begun, Group, Observer, Progress, Sweep, SweepReport, sweep};
use crate::verdict::FailureKind;
use clap::Args;
use serde::Serialize;
use squall_queue::{Event, Finding, Job, Queue, ShardResult, State, Worker};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

const EXAMPLES: &str = "\
Start workers on as many hosts as you like, and stop them whenever you like. The shard of a worker that is silent for
20 s goes to another. A worker takes only the sweeps that were submitted by a copy of its own binary.

Examples:
  squall fleet work                                the queue of this machine, on all cores
  squall fleet work --wait --database postgres://ci@db/squall";

/// The shard of a worker that is silent for this long is handed out again.
const LEASE: Duration = Duration::from_secs(20);
/// How soon an idle worker notices a signal, and how long it waits between two attempts at the database.
const TICK: Duration = Duration::from_millis(250);
/// An idle worker counts what is left after its first tick, and then once in this many.
const TICKS_PER_COUNT: u64 = 8;

/// Arguments of `squall fleet work`.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub struct WorkArgs {
    /// Threads; as many as there are processors if not given
    #[arg(short, long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=1024), env = "SQUALL_JOBS")]
    jobs: Option<u16>,
    /// Wait for more sweeps when the queue is empty
    #[arg(long)]
    wait: bool,
    /// What this machine is called in `fleet status`; its host name if not given
    #[arg(long, value_name = "NAME")]
    host: Option<String>,
    /// Give up when the database has been failing for this long
    #[arg(long, value_name = "TIME", value_parser = seed::parse_time, default_value = "10m")]
    patience: Duration,
    #[command(flatten)]
    database: DatabaseArgs,
}

/// The document of `squall fleet work`.
#[derive(Debug, Default, Serialize)]
struct Worked {
    /// `squall-worked/1`.
    schema: &'static str,
    /// Shards that were run to their end and stored.
    shards: u64,
    /// Runs, those of an interrupted shard included.
    runs: u64,
    /// Runs that failed.
    failed: u64,
    /// The gravest kind among them.
    gravest: Option<FailureKind>,
}

/// Carries out `squall fleet work`.
pub fn work(args: &WorkArgs, global: &Global) -> Done {
    let shift = Shift {
        args,
        global,
        database: args
            .database
            .connect(if args.wait { Queue::create } else { Queue::open })?,
        host: args
            .host
            .clone()
            .or_else(program::host)
            .unwrap_or_else(|| "unknown".to_owned()),
        interrupted: interruption(),
    };
    shift.check_build()?;
    let name = format!("{}-{:016x}", shift.host, clock::fresh_seed());
    let mut worked = Worked {
        schema: "squall-worked/1",
        ..Worked::default()
    };
    let trouble = shift
        .take_all(&shift.database.queue.worker(&build(), &name, LEASE), &mut worked)
        .err();
    trouble.iter().for_each(output::complain);
    let (shards, runs) = (counted(worked.shards, "shard"), counted(worked.runs, "run"));
    let line = format!(
        "this worker completed {shards}: {runs}, {} failed",
        grouped(worked.failed)
    );
    output::verdict(global, &worked, &line, || format!("{line}\n"));
    let code = signals::ended_early().or(worked.gravest.map(FailureKind::exit_code));
    Ok(code
        .or(trouble.as_ref().map(CliError::exit_code))
        .unwrap_or(exit::PASSED))
}

/// One worker from its start to its end.
struct Shift<'a> {
    args: &'a WorkArgs,
    global: &'a Global,
    database: Database,
    host: String,
    interrupted: Arc<AtomicBool>,
}

/// A sweep of the queue, ready to run.
struct Loaded {
    id: String,
    header: Header,
    subjects: Vec<Subject>,
    scenarios: Vec<Scenario>,
}

/// The failures that this worker has printed, by sweep and signature.
type Printed = BTreeSet<(String, String)>;

impl Shift<'_> {
    fn is_interrupted(&self) -> bool {
        self.interrupted.load(Ordering::Relaxed)
    }

    /// A worker of the wrong build must not look like one that has found nothing.
    fn check_build(&self) -> Result<(), CliError> {
        let sweeps = self.database.call(Queue::sweeps)?;
        if sweeps.iter().any(|sweep| sweep.build == build()) {
            return Ok(());
        }
        let mut message = format!("{}: the queue has no sweep", self.database.address);
        if !sweeps.is_empty() {
            message += " of this build; copy the binary that submitted them to this machine";
        }
        if !self.args.wait {
            return Err(CliError::Nothing(message));
        }
        output::notice(self.global, &message);
        Ok(())
    }

    fn take_all(&self, worker: &Worker<'_>, worked: &mut Worked) -> Result<(), CliError> {
        let (mut loaded, mut printed) = (None, Printed::new());
        let (mut idle_ticks, mut awaited) = (0, "");
        let mut outage: Option<Stopwatch> = None;
        while !self.is_interrupted() {
            match worker.next(TICK) {
                Some(Event::Leased(lease)) => {
                    (idle_ticks, awaited, outage) = (0, "", None);
                    let is_stored = self.shard(&lease.job, &mut loaded, &mut printed, worked);
                    if !matches!(is_stored, Ok(true)) {
                        worker.stop();
                        return is_stored.map(drop);
                    }
                    lease.complete();
                }
                Some(Event::Disconnected { why, is_first }) => {
                    outage = outage.filter(|_| !is_first);
                    self.endure(
                        &mut outage,
                        CliError::Database(format!("{}: {why}", self.database.address)),
                    )?;
                }
                None if self.args.wait => {}
                None => {
                    if idle_ticks % TICKS_PER_COUNT == 0 {
                        let Some(reason) = self.patiently(reason_to_wait)? else {
                            break;
                        };
                        if idle_ticks > 0 && std::mem::replace(&mut awaited, reason) != reason {
                            output::notice(self.global, &format_args!("waiting: {reason}"));
                        }
                    }
                    idle_ticks += 1;
                }
            }
        }
        Ok(())
    }

    /// Warns of the first error of an outage, and returns the error once the outage has lasted too long.
    fn endure(&self, outage: &mut Option<Stopwatch>, error: CliError) -> Result<(), CliError> {
        let since = outage.get_or_insert_with(|| {
            let patience = span(self.args.patience.as_nanos());
            output::lost(&CliError::Database(format!("{error}; retrying for {patience}")));
            Stopwatch::start()
        });
        if since.elapsed() >= self.args.patience || self.is_interrupted() {
            Err(error)
        } else {
            Ok(())
        }
    }

    /// Repeats a call until the database answers it.
    fn patiently<T>(&self, call: impl Fn(&Queue) -> Result<T, squall_queue::Error>) -> Result<T, CliError> {
        let mut outage = None;
        loop {
            match self.database.call(&call) {
                Ok(answer) => return Ok(answer),
                Err(error) => self.endure(&mut outage, error)?,
            }
            self.database.queue.sleep(TICK);
        }
    }

    fn load(&self, job: &Job) -> Result<Loaded, CliError> {
        let plan = self.patiently(|queue| queue.plan(&job.sweep))?;
        let header = stored::header(&self.database, &job.sweep, &plan)?;
        let subjects = header.subjects()?;
        Ok(Loaded {
            id: job.sweep.clone(),
            scenarios: subjects.iter().map(|subject| subject.scenario.clone()).collect(),
            header,
            subjects,
        })
    }

    /// Runs a shard unless it has a result. Returns whether it has one now.
    fn shard(
        &self,
        job: &Job,
        last: &mut Option<Loaded>,
        printed: &mut Printed,
        worked: &mut Worked,
    ) -> Result<bool, CliError> {
        if self.patiently(|queue| queue.is_complete(job))? {
            return Ok(true);
        }
        let loaded = match last {
            Some(loaded) if loaded.id == job.sweep => loaded,
            _ => last.insert(self.load(job)?),
        };
        let report = self.run(job, loaded, printed)?;
        if let Some(group) = report.groups.iter().find(|group| is_of_this_host(group)) {
            return Err(CliError::NoProcess(std::io::Error::other(
                group.failure.message.clone(),
            )));
        }
        let found = || report.groups.iter().filter(|group| group.seed.is_some());
        let runs = report.scenarios.iter().map(|tally| tally.runs).sum();
        let failed = found().map(|group| group.count).sum();
        worked.runs += runs;
        worked.failed += failed;
        worked.gravest = worked.gravest.max(found().map(|group| group.failure.kind).max());
        if report.interrupted {
            return Ok(false);
        }
        let result = ShardResult {
            shard: job.shard,
            host: self.host.clone(),
            is_complete: true,
            runs,
            failed,
            journal: stored::pack(&[Record::of(&report), Record::End(report.took())]),
        };
        self.patiently(|queue| {
            found().try_for_each(|group| queue.add_finding(&job.sweep, &loaded.finding(group)))?;
            queue.store(&job.sweep, &result)
        })?;
        worked.shards += 1;
        if self.global.progress != ProgressStyle::None {
            let (runs, took) = (counted(runs, "run"), span(report.wall.as_nanos()));
            let shard = format!("sweep {} shard {}/{}", job.sweep, job.shard, job.shards);
            output::notice(
                self.global,
                &format_args!("{shard}: {runs} in {took}, {} failed", grouped(failed)),
            );
        }
        Ok(true)
    }

    fn run(&self, job: &Job, loaded: &Loaded, printed: &mut Printed) -> Result<SweepReport, CliError> {
        let mut header = loaded.header.clone();
        let seeds = Shard::new(job.shard, job.shards).and_then(|shard| shard.part(&header.seeds).ok());
        let no_such = || CliError::BadDatabase(format!("sweep {} has no shard {}", job.sweep, job.shard));
        header.seeds = seeds.ok_or_else(no_such)?;
        let isolation = header
            .isolated
            .map(|limits| isolate::isolation(&header, limits))
            .transpose()?;
        let plan = Sweep {
            scenarios: &loaded.scenarios,
            seeds: header.seeds,
            bug: loaded.subjects.iter().find_map(|subject| subject.bug),
            jobs: self.args.jobs.map_or_else(processors, usize::from),
            time: None,
            max_fail: 0,
            verify_every: header.verify_every,
            isolation: isolation.as_ref(),
        };
        let mut observer = Recorder {
            shift: self,
            loaded,
            shard: job.shard,
            printed,
            records: Vec::new(),
            so_far: Begun::new(loaded.scenarios.len()),
            display: Display::new(self.global, &loaded.subjects, None, None),
        };
        let report = sweep(&plan, &self.interrupted, &mut observer);
        observer.display.finish();
        Ok(report)
    }
}

/// Whether a run failed because this host could start no process for it. Such a host must not use the shards up.
fn is_of_this_host(group: &Group) -> bool {
    group.failure.property == PROCESS && group.failure.rule() == NOT_STARTED
}

/// Says why a worker without a shard may still get one; `None` if it will not.
fn reason_to_wait(queue: &Queue) -> Result<Option<&'static str>, squall_queue::Error> {
    let mut reason = None;
    for sweep in queue.sweeps()?.iter().filter(|sweep| sweep.build == build()) {
        let backlog = queue.backlog(&sweep.id)?;
        match sweep.state {
            _ if backlog.waiting + backlog.leased == 0 => {}
            State::Stopped => {}
            State::Paused => reason = Some("a sweep is paused"),
            State::Active if backlog.waiting > 0 => return Ok(Some("the queue has not handed out a shard yet")),
            State::Active => {
                return Ok(Some(
                    "the last shards are leased, and come back if their workers have died",
                ));
            }
        }
    }
    Ok(reason)
}

impl Loaded {
    fn finding(&self, group: &Group) -> Finding {
        let replay = |seed| self.subjects[group.scenario].replay_of(seed, &group.failure);
        Finding {
            signature: group.failure.signature.clone(),
            message: group.failure.message.clone(),
            replay: group.seed.map(replay).unwrap_or_default(),
            record: line_of(group),
        }
    }
}

/// Shows the progress of a shard, and stores its failures as they are found.
struct Recorder<'a> {
    shift: &'a Shift<'a>,
    loaded: &'a Loaded,
    shard: u64,
    printed: &'a mut Printed,
    records: Vec<Record>,
    /// The sum of `records`.
    so_far: Begun,
    display: Display<'a>,
}

impl Observer for Recorder<'_> {
    fn progress(&mut self, progress: &Progress) {
        self.display.progress(progress);
    }

    fn keep(&mut self, record: &Record) {
        self.records.push(record.clone());
        self.so_far
            .add(record.clone())
            .expect("the records of a sweep follow each other");
    }

    fn found(&mut self, group: &Group) {
        let sweep = &self.loaded.id;
        if is_of_this_host(group) || !self.printed.insert((sweep.clone(), group.failure.signature.clone())) {
            return;
        }
        // Printing comes first, since the database may be away. Then the end of the shard stores it, or its next
        // worker.
        self.display.found(group);
        let result = ShardResult {
            shard: self.shard,
            host: self.shift.host.clone(),
            is_complete: false,
            runs: self.so_far.runs(),
            failed: self.so_far.failed(),
            journal: stored::pack(&self.records),
        };
        let stored = self.shift.database.call(|queue| {
            queue.store(sweep, &result)?;
            queue.add_finding(sweep, &self.loaded.finding(group))
        });
        stored.err().iter().for_each(output::lost);
    }
}
