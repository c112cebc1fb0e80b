//! `squall fleet`: a sweep on many machines. Owns what is swept and the size of the shards. Running, waiting and
//! starting again belong to Slurm, Kubernetes or the job queue.

mod kubernetes;
#[cfg(feature = "queue")]
mod queue;
mod slurm;

use super::error::CliError;
use super::isolate::{self, IsolateArgs};
use super::journal::{Header, line_of};
use super::output::counted;
use super::subject::{Changes, Subject, quoted};
use super::sweep::VERIFY_DEFAULT;
use super::{Done, Global, seed};
use crate::scenario::Scenario;
use crate::sweep::{Group, Observer, Progress, Seeds, Sweep, sweep};
use clap::{Args, Subcommand};
use std::sync::atomic::AtomicBool;
use std::time::Duration;
use xxhash_rust::xxh3::xxh3_64;

/// How long the sample takes by which shards are sized.
const SAMPLE: Duration = Duration::from_secs(3);
/// How long a job of Slurm or Kubernetes takes unless the user says otherwise: starting one costs about a second.
const JOB_TIME: Duration = Duration::from_secs(60);

/// Arguments of `squall fleet`.
#[derive(Args, Debug)]
pub struct FleetArgs {
    #[command(subcommand)]
    what: What,
}

#[derive(Debug, Subcommand)]
enum What {
    /// Sweep with an array of Slurm jobs
    Slurm(slurm::SlurmArgs),
    /// Print a manifest that sweeps with an indexed Kubernetes Job
    Kubernetes(kubernetes::KubernetesArgs),
    #[cfg(feature = "queue")]
    #[command(flatten)]
    Queue(queue::QueueCommand),
    /// Sweep through a queue in PostgreSQL or SQLite; this needs a build with the feature `queue`
    #[cfg(not(feature = "queue"))]
    #[command(aliases = ["work", "status", "report", "pause", "resume", "priority"])]
    Submit {
        #[arg(trailing_var_arg = true, allow_hyphen_values = true, hide = true)]
        arguments: Vec<String>,
    },
}

impl FleetArgs {
    /// Whether the command gives a verdict, of which continuous integration may be told.
    pub fn reports(&self) -> bool {
        #[cfg(feature = "queue")]
        return matches!(self.what, What::Queue(queue::QueueCommand::Report(_)));
        #[cfg(not(feature = "queue"))]
        false
    }
}

/// Carries out `squall fleet`.
pub fn fleet(args: &FleetArgs, global: &Global) -> Done {
    match &args.what {
        What::Slurm(args) => slurm::slurm(args, global),
        What::Kubernetes(args) => kubernetes::kubernetes(args, global),
        #[cfg(feature = "queue")]
        What::Queue(command) => command.run(global),
        #[cfg(not(feature = "queue"))]
        What::Submit { .. } => Err(CliError::Usage(
            "this program was built without the queue: switch on the feature `queue` of squall, as in `cargo install \
             --path squall --features queue`"
                .to_owned(),
        )),
    }
}

/// What is swept, and in how many parts.
#[derive(Args, Debug)]
struct Parting {
    /// Built-in scenarios or paths to .toml files; all built-in ones if none are named
    #[arg(value_name = "SCENARIO")]
    scenarios: Vec<String>,
    /// Of these, only the scenarios with this tag (`squall list tags`); may be repeated: then with all of them
    #[arg(long, value_name = "TAG")]
    tag: Vec<String>,
    /// The seeds of each scenario: A..B (without B) or A+N
    #[arg(long, value_parser = seed::parse_set)]
    seeds: Seeds,
    /// How many jobs; if not given, as many as make each take about --shard-time, by a sample of some seconds
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    shards: Option<u64>,
    /// How long a job should take on one thread; 10s in the queue and 60s elsewhere if not given
    #[arg(long, value_name = "TIME", value_parser = seed::parse_time, conflicts_with = "shards")]
    shard_time: Option<Duration>,
    #[command(flatten)]
    isolate: IsolateArgs,
    #[command(flatten)]
    changes: Changes,
}

/// A sweep before it is cut into shards.
struct Whole {
    subjects: Vec<Subject>,
    header: Header,
    /// The arguments that make `squall sweep` run it.
    arguments: String,
    /// A name for just this sweep, so that what another sweep or build has left is not taken for a part of it.
    id: String,
}

impl Whole {
    /// How many seeds of how many scenarios, for people.
    fn extent(&self) -> String {
        let scenarios = counted(self.subjects.len() as u64, "scenario");
        format!("{} of {scenarios}", counted(self.header.seeds.count(), "seed"))
    }
}

impl Parting {
    /// Loads the sweep, for jobs that find a scenario's file where `path` says.
    ///
    /// # Errors
    /// When a scenario is invalid, or the seeds are not a range.
    fn whole(&self, global: &Global, path: impl Fn(&str) -> String) -> Result<Whole, CliError> {
        let subjects = Subject::tagged(Subject::load_all(&self.scenarios, &self.changes)?, &self.tag)?;
        subjects.iter().for_each(|subject| subject.warn(global));
        let Seeds::Range { first, count } = self.seeds else {
            return Err(CliError::Usage(
                "shards have ranges of seeds: give one with --seeds A..B".to_owned(),
            ));
        };
        if count == u64::MAX {
            return Err(CliError::Usage(
                "the range of seeds is too long for shards: give it an earlier end".to_owned(),
            ));
        }
        if count == 0 {
            return Err(CliError::Nothing(
                "the range of seeds is empty: there is nothing to run".to_owned(),
            ));
        }
        let names = self.scenarios.iter().map(|name| quoted(&path(name)) + " ");
        let tags = self.tag.iter().map(|tag| format!("--tag {} ", quoted(tag)));
        let limits = self.isolate.limits();
        let arguments = format!(
            "{}--seeds {first}+{count}{}{}",
            names.chain(tags).collect::<String>(),
            subjects[0].changes_line(),
            limits.map(isolate::options_of).unwrap_or_default()
        );
        let header = Header::new(&subjects, &self.seeds, (VERIFY_DEFAULT, 0), limits);
        let id = short_hash(&(line_of(&header) + &arguments));
        Ok(Whole {
            subjects,
            header,
            arguments,
            id,
        })
    }

    /// The number of jobs, up to `most`. Each takes about `usual` unless the user says otherwise.
    ///
    /// # Errors
    /// When the user asks for too many.
    fn shards(&self, whole: &Whole, most: u64, usual: Duration) -> Result<u64, CliError> {
        let most = most.min(self.seeds.count());
        match self.shards {
            Some(shards) if shards > most => Err(CliError::Usage(format!(
                "{shards} jobs are too many for {}: at most {most}",
                counted(self.seeds.count(), "seed")
            ))),
            Some(shards) => Ok(shards),
            None => Ok(sized(whole, self.shard_time.unwrap_or(usual))?.clamp(1, most)),
        }
    }
}

/// Twelve hexadecimal digits that stand for a text.
fn short_hash(text: &str) -> String {
    format!("{:012x}", xxh3_64(text.as_bytes()) >> 16)
}

/// So many jobs take the time that is wanted, by how long the first seeds take here.
fn sized(Whole { subjects, header, .. }: &Whole, time: Duration) -> Result<u64, CliError> {
    struct Silent;
    impl Observer for Silent {
        fn progress(&mut self, _: &Progress) {}
        fn found(&mut self, _: &Group) {}
    }
    let scenarios: Vec<Scenario> = subjects.iter().map(|subject| subject.scenario.clone()).collect();
    let isolation = header
        .isolated
        .map(|limits| isolate::isolation(header, limits))
        .transpose()?;
    let plan = Sweep {
        scenarios: &scenarios,
        seeds: header.seeds.clone(),
        bug: subjects.iter().find_map(|subject| subject.bug),
        jobs: 1,
        time: Some(SAMPLE),
        max_fail: 0,
        verify_every: 0,
        isolation: isolation.as_ref(),
    };
    let report = sweep(&plan, &AtomicBool::new(false), &mut Silent);
    let runs: u64 = report.scenarios.iter().map(|tally| tally.runs).sum();
    let took = report.cpu.unwrap_or(report.wall).as_millis();
    let all = u128::from(header.seeds.count()) * scenarios.len() as u128 * took / u128::from(runs.max(1));
    Ok(u64::try_from(all.div_ceil(time.as_millis().max(1))).unwrap_or(u64::MAX))
}
