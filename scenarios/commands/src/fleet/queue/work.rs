//! `squall fleet work`: claims shards from the queue, runs them and stores their results.
//!
//! A failure is stored the moment it is found, with the runs before it. A shard is acknowledged only after its whole
//! result is stored. So a worker may be killed at any moment: that costs the time of one shard, and nothing else.

use crate::error::{CliError, Done};
use crate::fleet::queue::database::{Database, DatabaseArgs};
use crate::fleet::queue::stored;
use crate::parse;
use crate::shared::args::processors;
use crate::terminal::options::{Global, ProgressMode};
use crate::terminal::output;
use crate::terminal::progress::SweepDisplay;
use crate::terminal::signals::{self, interruption};
use clap::Args;
use serde::Serialize;
use squall_base::clock::Stopwatch;
use squall_base::exit;
use squall_base::json_log::line_of;
use squall_base::text::{counted, grouped, span};
use squall_queue::{Event, Finding, Job, Outlook, Queue, ShardResult, Worker};
use squall_run::verdict::FailureKind;
use squall_scenario::scenario::Scenario;
use squall_search::code::build;
use squall_search::error::LoadError;
use squall_search::host;
use squall_search::shard::Shard;
use squall_search::store::header::Header;
use squall_search::subject::Subject;
use squall_search::sweep::isolate::{NOT_STARTED, PROCESS};
use squall_search::sweep::journal::Record;
use squall_search::sweep::{Group, Sweep, SweepObserver, SweepProgress, SweepReport, SweepState, resume};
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

/// An idle worker asks whether work may still come after its first tick, then at the first of these intervals in ticks,
/// and once it has been idle for the second, at that one.
const TICKS_PER_LOOK: [u64; 2] = [8, 20];

/// Arguments of `squall fleet work`.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(crate) struct WorkArgs {
    /// Number of threads (default: one per CPU)
    #[arg(short, long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=1024), env = "SQUALL_JOBS")]
    jobs: Option<u16>,
    /// Wait for more sweeps when the queue is empty
    #[arg(long)]
    wait: bool,
    /// This machine's name in `fleet status` (default: its host name)
    #[arg(long, value_name = "NAME")]
    host: Option<String>,
    /// Give up when the database has been failing for this long
    #[arg(long, value_name = "TIME", value_parser = parse::parse_time, default_value = "10m")]
    patience: Duration,
    #[command(flatten)]
    database: DatabaseArgs,
}

/// The JSON output of `squall fleet work`.
#[derive(Debug, Default, Serialize)]
struct WorkResult {
    /// `squall-worked/1`.
    schema: &'static str,
    /// The number of shards completed and stored.
    shards: u64,
    /// The number of runs, including those of an interrupted shard.
    runs: u64,
    /// Runs that failed.
    failed: u64,
    /// The most severe kind of failure.
    gravest: Option<FailureKind>,
}

/// Runs `squall fleet work`.
pub(crate) fn work(args: &WorkArgs, global: &Global) -> Done {
    let shift = WorkerSession {
        args,
        global,
        database: args
            .database
            .connect(if args.wait { Queue::create } else { Queue::open })?,
        host: args
            .host
            .clone()
            .or_else(host::name)
            .unwrap_or_else(|| "unknown".to_owned()),
        interrupted: interruption(),
    };
    shift.check_build()?;
    let name = format!("{}-{:016x}", shift.host, squall_base::clock::fresh_seed());
    let mut worked = WorkResult {
        schema: "squall-worked/1",
        ..WorkResult::default()
    };
    let trouble = shift
        .take_all(&shift.database.queue.worker(&build(), &name, LEASE), &mut worked)
        .err();
    trouble.iter().for_each(output::print_error);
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

/// The context of one worker process.
struct WorkerSession<'a> {
    args: &'a WorkArgs,
    global: &'a Global,
    database: Database,
    host: String,
    interrupted: Arc<AtomicBool>,
}

/// A sweep of the queue, ready to run.
struct LoadedSweep {
    id: String,
    header: Header,
    subjects: Vec<Subject>,
    scenarios: Vec<Scenario>,
}

/// The failures that this worker has printed, by sweep and signature.
type Printed = BTreeSet<(String, String)>;

impl WorkerSession<'_> {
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

    fn take_all(&self, worker: &Worker<'_>, worked: &mut WorkResult) -> Result<(), CliError> {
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
                    let [often, seldom] = TICKS_PER_LOOK;
                    if idle_ticks % if idle_ticks < seldom { often } else { seldom } == 0 {
                        let Some(reason) = self.with_retries(reason_to_wait)? else {
                            break;
                        };
                        let is_news = idle_ticks > 0 && std::mem::replace(&mut awaited, reason) != reason;
                        // Whether a worker is ever idle depends on timing, so this is a line of progress.
                        if is_news && self.global.progress != ProgressMode::None {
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
            output::warn(&CliError::Database(format!("{error}; retrying for {patience}")));
            Stopwatch::start()
        });
        if since.elapsed() >= self.args.patience || self.is_interrupted() {
            Err(error)
        } else {
            Ok(())
        }
    }

    /// Retries a call until the database answers or `--patience` runs out.
    fn with_retries<T>(&self, call: impl Fn(&Queue) -> Result<T, squall_queue::Error>) -> Result<T, CliError> {
        let mut outage = None;
        loop {
            match self.database.call(&call) {
                Ok(answer) => return Ok(answer),
                Err(error) => self.endure(&mut outage, error)?,
            }
            self.database.queue.sleep(TICK);
        }
    }

    fn load(&self, job: &Job) -> Result<LoadedSweep, CliError> {
        let plan = self.with_retries(|queue| queue.plan(&job.sweep))?;
        let header = stored::header(&self.database, &job.sweep, &plan)?;
        let subjects = header.subjects_to_run(self.global.system())?;
        Ok(LoadedSweep {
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
        last: &mut Option<LoadedSweep>,
        printed: &mut Printed,
        worked: &mut WorkResult,
    ) -> Result<bool, CliError> {
        if self.with_retries(|queue| queue.is_complete(job))? {
            return Ok(true);
        }
        let loaded = match last {
            Some(loaded) if loaded.id == job.sweep => loaded,
            _ => last.insert(self.load(job)?),
        };
        let report = self.run(job, loaded, printed)?;
        if let Some(group) = report.groups.iter().find(|group| is_of_this_host(group)) {
            return Err(LoadError::NoProcess(std::io::Error::other(group.failure.message.clone())).into());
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
        self.with_retries(|queue| {
            found().try_for_each(|group| queue.add_finding(&job.sweep, &loaded.finding(group)))?;
            queue.store(&job.sweep, &result)
        })?;
        worked.shards += 1;
        if self.global.progress != ProgressMode::None {
            let (runs, took) = (counted(runs, "run"), span(report.wall.as_nanos()));
            let shard = format!("sweep {} shard {}/{}", job.sweep, job.shard, job.shards);
            output::notice(
                self.global,
                &format_args!("{shard}: {runs} in {took}, {} failed", grouped(failed)),
            );
        }
        Ok(true)
    }

    fn run(&self, job: &Job, loaded: &LoadedSweep, printed: &mut Printed) -> Result<SweepReport, CliError> {
        let mut header = loaded.header.clone();
        let seeds = Shard::new(job.shard, job.shards).and_then(|shard| shard.part(&header.seeds).ok());
        let no_such = || CliError::BadDatabase(format!("sweep {} has no shard {}", job.sweep, job.shard));
        header.whole = Some(std::mem::replace(&mut header.seeds, seeds.ok_or_else(no_such)?));
        let (isolation, begun) = (header.isolation()?, header.begin());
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
            so_far: SweepState::new(loaded.scenarios.len()),
            display: SweepDisplay::new(self.global, &loaded.subjects, None, None),
        };
        let ended = resume(&plan, begun, &self.interrupted, &mut observer);
        observer.display.finish();
        Ok(ended)
    }
}

/// Returns whether a run failed because this host could not start its process. Such a host must not drain the queue.
fn is_of_this_host(group: &Group) -> bool {
    group.failure.property == PROCESS && group.failure.rule() == NOT_STARTED
}

/// Returns the reason an idle worker may still get a shard, or `None` if it will not.
fn reason_to_wait(queue: &Queue) -> Result<Option<&'static str>, squall_queue::Error> {
    Ok(match queue.outlook(&build())? {
        Outlook::Nothing => None,
        Outlook::Paused => Some("a sweep is paused"),
        Outlook::Leased => Some("the last shards are leased, and come back if their workers have died"),
        _ => Some("the queue has not handed out a shard yet"),
    })
}

impl LoadedSweep {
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
    shift: &'a WorkerSession<'a>,
    loaded: &'a LoadedSweep,
    shard: u64,
    printed: &'a mut Printed,
    records: Vec<Record>,
    /// The sum of `records`.
    so_far: SweepState,
    display: SweepDisplay<'a>,
}

impl SweepObserver for Recorder<'_> {
    fn progress(&mut self, progress: &SweepProgress) {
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
        // Print first, since the database may be down. In that case the failure is stored when the shard ends, or by
        // the shard's next worker.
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
        if let Err(error) = stored {
            output::warn(&error);
        }
    }
}
