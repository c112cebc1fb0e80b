//! `squall fleet`: runs a sweep on many machines. This module defines the sweep and sizes the shards. Slurm, Kubernetes
//! or the job queue handle scheduling, waiting and retries.

mod kubernetes;
#[cfg(feature = "queue")]
mod queue;
mod slurm;

use crate::error::{CliError, Done};
use crate::fleet::kubernetes::KubernetesArgs;
#[cfg(feature = "queue")]
use crate::fleet::queue::QueueCommand;
use crate::fleet::slurm::SlurmArgs;
use crate::shared::args::{Changes, IsolateArgs};
use crate::shared::parse;
use crate::terminal::options::Global;
use crate::terminal::output;
use clap::{Args, Subcommand};
use squall_base::json_log::line_of;
use squall_base::shell::quote;
use squall_base::text::counted;
use squall_search::shard::count_shards;
use squall_search::store::header::{Header, SweepRules, VERIFY_DEFAULT};
use squall_search::subject::{self, Subject, format_limits};
use squall_search::sweep::Seeds;
use std::time::Duration;
use xxhash_rust::xxh3::xxh3_64;

/// The default duration of a Slurm or Kubernetes job. Starting one costs about a second.
const JOB_TIME: Duration = Duration::from_secs(60);

/// Arguments of `squall fleet`.
#[derive(Args, Debug)]
pub(crate) struct FleetArgs {
    #[command(subcommand)]
    what: FleetCommand,
}

#[derive(Debug, Subcommand)]
enum FleetCommand {
    /// Sweep with a Slurm job array
    Slurm(SlurmArgs),
    /// Print a manifest that sweeps with an indexed Kubernetes Job
    Kubernetes(KubernetesArgs),
    #[cfg(feature = "queue")]
    #[command(flatten)]
    Queue(QueueCommand),
    /// Sweep through a queue in PostgreSQL or SQLite; requires a build with the `queue` feature
    #[cfg(not(feature = "queue"))]
    #[command(aliases = ["work", "status", "report", "pause", "resume", "priority"])]
    Submit {
        #[arg(trailing_var_arg = true, allow_hyphen_values = true, hide = true)]
        arguments: Vec<String>,
    },
}

impl FleetArgs {
    /// Returns whether the subcommand produces a verdict that can be reported to CI.
    pub(crate) fn reports(&self) -> bool {
        #[cfg(feature = "queue")]
        return matches!(self.what, FleetCommand::Queue(QueueCommand::Report(_)));
        #[cfg(not(feature = "queue"))]
        false
    }
}

/// Runs `squall fleet`.
pub(crate) fn fleet(args: &FleetArgs, global: &Global) -> Done {
    match &args.what {
        FleetCommand::Slurm(args) => slurm::slurm(args, global),
        FleetCommand::Kubernetes(args) => kubernetes::kubernetes(args, global),
        #[cfg(feature = "queue")]
        FleetCommand::Queue(command) => command.run(global),
        #[cfg(not(feature = "queue"))]
        FleetCommand::Submit { .. } => Err(CliError::Usage(
            "this program was built without the queue: enable the feature `queue` of squall, as in `cargo install \
             --path squall --features queue`"
                .to_owned(),
        )),
    }
}

/// Arguments that define a sweep and how it is sharded.
#[derive(Args, Debug)]
struct ShardingArgs {
    /// Built-in scenarios or paths to .toml files (default: all built-in scenarios)
    #[arg(value_name = "SCENARIO")]
    scenarios: Vec<String>,
    /// Run only the scenarios with this tag (`squall list tags`); if repeated, all tags must match
    #[arg(long, value_name = "TAG")]
    tag: Vec<String>,
    /// Seeds to run for each scenario: A..B (excluding B) or A+N
    #[arg(long, value_parser = parse::parse_set)]
    seeds: Seeds,
    /// Number of jobs (default: enough for each to take about --shard-time, estimated from a sample of a few seconds)
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    shards: Option<u64>,
    /// Target duration of a job on one thread (default: 10s in the queue, 60s elsewhere)
    #[arg(long, value_name = "TIME", value_parser = parse::parse_time, conflicts_with = "shards")]
    shard_time: Option<Duration>,
    #[command(flatten)]
    isolate: IsolateArgs,
    #[command(flatten)]
    changes: Changes,
}

/// A sweep before it is cut into shards.
struct FleetSweep {
    subjects: Vec<Subject>,
    header: Header,
    /// The `squall sweep` arguments that run this sweep.
    arguments: String,
    /// Identifies this sweep, so that leftovers of a different sweep or build are not mistaken for its shards.
    id: String,
}

impl FleetSweep {
    /// Describes the number of seeds and scenarios.
    fn extent(&self) -> String {
        let scenarios = counted(self.subjects.len() as u64, "scenario");
        format!("{} of {scenarios}", counted(self.header.seeds.count(), "seed"))
    }
}

impl ShardingArgs {
    /// Loads the sweep. `path` maps a scenario's file to the path where the jobs will find it.
    ///
    /// # Errors
    /// Fails if a scenario is invalid, or the seeds are not a range.
    fn whole(&self, global: &Global, path: impl Fn(&str) -> String) -> Result<FleetSweep, CliError> {
        let subjects = Subject::keep_tagged(self.changes.loader(global).load_all(&self.scenarios)?, &self.tag)?;
        subjects
            .iter()
            .for_each(|subject| output::print_warnings(global, subject));
        let Seeds::Range { first, count } = self.seeds else {
            return Err(CliError::Usage(
                "shards need a range of seeds: give one with --seeds A..B".to_owned(),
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
        let names = self.scenarios.iter().map(|name| quote(&path(name)) + " ");
        let tags = self.tag.iter().map(|tag| format!("--tag {} ", quote(tag)));
        let limits = self.isolate.limits();
        let arguments = format!(
            "{}--seeds {first}+{count}{}{}",
            names.chain(tags).collect::<String>(),
            subjects[0].changes_line() + &subject::system_option(&subjects[0].scenario),
            limits.map(format_limits).unwrap_or_default()
        );
        let header = Header::new(
            &subjects,
            &self.seeds,
            SweepRules {
                verify_every: VERIFY_DEFAULT,
                max_fail: 0,
                isolated: limits,
            },
        );
        let id = short_hash(&(line_of(&header) + &arguments));
        Ok(FleetSweep {
            subjects,
            header,
            arguments,
            id,
        })
    }

    /// Returns the number of jobs, up to `most`. By default each takes about `usual`.
    ///
    /// # Errors
    /// Fails if the user asks for too many jobs.
    fn shards(&self, whole: &FleetSweep, most: u64, usual: Duration) -> Result<u64, CliError> {
        let most = most.min(self.seeds.count());
        match self.shards {
            Some(shards) if shards > most => Err(CliError::Usage(format!(
                "{shards} jobs are too many for {}: at most {most}",
                counted(self.seeds.count(), "seed")
            ))),
            Some(shards) => Ok(shards),
            None => Ok(count_shards(&whole.subjects, &whole.header, self.shard_time.unwrap_or(usual))?.clamp(1, most)),
        }
    }
}

/// Hashes `text` to twelve hexadecimal digits.
fn short_hash(text: &str) -> String {
    format!("{:012x}", xxh3_64(text.as_bytes()) >> 16)
}
