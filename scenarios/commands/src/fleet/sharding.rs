//! Defines a sweep for many machines, and decides how many shards it has.

use crate::error::CliError;
use crate::parse;
use crate::shared::args::{Changes, IsolateArgs};
use crate::terminal::options::Global;
use crate::terminal::output;
use clap::Args;
use squall_base::json_log::line_of;
use squall_base::shell::quote;
use squall_base::text::counted;
use squall_search::shard::count_shards;
use squall_search::store::header::{Header, SweepRules, VERIFY_DEFAULT, format_sample};
use squall_search::subject::{self, Subject, format_limits};
use squall_search::sweep::Seeds;
use squall_search::sweep::isolate::Limits;
use std::time::Duration;
use xxhash_rust::xxh3::xxh3_64;

/// The default duration of a Slurm or Kubernetes job. Starting one costs about a second.
pub(super) const JOB_TIME: Duration = Duration::from_secs(60);

/// Arguments that define a sweep and how it is sharded.
#[derive(Args, Debug)]
pub(super) struct ShardingArgs {
    /// Built-in scenarios or paths to .toml files (default: all built-in ones that apply to the system)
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
    pub(super) shards: Option<u64>,
    /// Target duration of a job on one thread (default: 10s in the queue, 60s elsewhere)
    #[arg(long, value_name = "TIME", value_parser = parse::parse_time, conflicts_with = "shards")]
    shard_time: Option<Duration>,
    /// Share of seeds that get conformance checks: 1/N, all or off (default: 1/20; all with --bug or up to 100 seeds)
    #[arg(long, value_name = "SAMPLE", value_parser = parse::parse_sample)]
    conformance: Option<u64>,
    #[command(flatten)]
    isolate: IsolateArgs,
    #[command(flatten)]
    changes: Changes,
}

/// A sweep before it is cut into shards.
pub(super) struct FleetSweep {
    pub(super) subjects: Vec<Subject>,
    pub(super) header: Header,
    /// The `squall sweep` arguments that run this sweep.
    pub(super) arguments: String,
    /// The end of `arguments`, which follows the choice of scenarios.
    pub(super) options: String,
    /// Identifies this sweep, so that leftovers of a different sweep or build are not mistaken for its shards.
    pub(super) id: String,
}

impl FleetSweep {
    /// Describes the number of seeds and scenarios.
    pub(super) fn extent(&self) -> String {
        let scenarios = counted(self.subjects.len() as u64, "scenario");
        format!("{} of {scenarios}", counted(self.header.seeds.count(), "seed"))
    }
}

impl ShardingArgs {
    /// The limits of a run that the command line asks for, if runs are isolated.
    pub(super) fn limits(&self) -> Option<Limits> {
        self.isolate.limits()
    }

    /// Whether the memory in [`limits`](Self::limits) is the user's choice and not the default.
    pub(super) fn has_run_memory(&self) -> bool {
        self.isolate.run_memory.is_some()
    }

    /// Loads the sweep, whose runs have these `limits`.
    ///
    /// # Errors
    /// Fails if a scenario is invalid, or the seeds are not a range.
    pub(super) fn whole(&self, global: &Global, limits: Option<Limits>) -> Result<FleetSweep, CliError> {
        let subjects = self.changes.loader(global).load_tagged(&self.scenarios, &self.tag)?;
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
        let names = self.scenarios.iter().map(|name| quote(name) + " ");
        let tags = self.tag.iter().map(|tag| format!("--tag {} ", quote(tag)));
        let sample = |every| format!(" --conformance {}", format_sample(every));
        let options = format!(
            "--seeds {first}+{count}{}{}{}",
            subjects[0].changes_line() + &subject::system_option(&subjects[0].scenario),
            self.conformance.map(sample).unwrap_or_default(),
            limits.map(format_limits).unwrap_or_default()
        );
        let arguments = names.chain(tags).collect::<String>() + &options;
        let mut header = Header::new(
            &subjects,
            &self.seeds,
            SweepRules {
                verify_every: VERIFY_DEFAULT,
                max_fail: 0,
                isolated: limits,
            },
        );
        header.sample_conformance(&subjects, self.conformance)?;
        let id = short_hash(&(line_of(&header.without_commits()) + &arguments));
        Ok(FleetSweep {
            subjects,
            header,
            arguments,
            options,
            id,
        })
    }

    /// Returns the number of jobs, up to `most`. By default each takes about `usual`.
    ///
    /// # Errors
    /// Fails if the user asks for too many jobs.
    pub(super) fn shards(&self, whole: &FleetSweep, most: u64, usual: Duration) -> Result<u64, CliError> {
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
pub(super) fn short_hash(text: &str) -> String {
    format!("{:012x}", xxh3_64(text.as_bytes()) >> 16)
}
