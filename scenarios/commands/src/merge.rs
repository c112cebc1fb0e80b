//! `squall merge`: combines the sweeps of several machines, complete or not, into one report.
//!
//! The sweeps must be of one build, which need not be this one. The results of another build are only read: none of its
//! seeds is run again, since this build may run it differently.

use crate::error::Done;
use crate::shared::args::{AutoShrinkArgs, processors};
use crate::shared::ending::EndedSweep;
use crate::shared::publish::Reports;
use crate::terminal::options::{Global, OutputFormat};
use crate::terminal::output;
use clap::Args;
use squall_report::sweep::circumstances::Circumstances;
use squall_report::sweep::stored;
use squall_search::findings::OUT_DEFAULT;
use squall_search::shard_folders::{self, MergedShards};
use squall_search::sweep::Group;
use std::path::PathBuf;

const EXAMPLES: &str = "\
Each DIR is the --out directory of a sweep. All must have the same scenarios, settings and build, but different seeds. A shard that appears
twice because its job was restarted counts once. Missing seeds are listed with the command that runs them. A shard that
was stopped by --time does not count as missing. The summary says how many runs it had no time for.

Examples:
  squall sweep --seeds 0..100000 --shard 1/4 --out shard-1      on the first of four machines
  squall merge shard-1 shard-2 shard-3 shard-4 --out all        the report of a sweep --seeds 0..100000
  squall merge shard-* --format json";

/// Arguments of `squall merge`.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(crate) struct MergeArgs {
    /// Output directories of the sweeps
    #[arg(value_name = "DIR", required = true)]
    folders: Vec<PathBuf>,
    /// Directory for report.html, results.json and failure artifacts
    #[arg(long, value_name = "DIR", default_value = OUT_DEFAULT)]
    out: PathBuf,
    #[command(flatten)]
    shrink: AutoShrinkArgs,
    #[command(flatten)]
    reports: Reports,
}

/// Runs `squall merge`.
pub(crate) fn merge(args: &MergeArgs, global: &Global) -> Done {
    let drafts = args.reports.drafts(global);
    let MergedShards {
        shards,
        subjects,
        report,
        missing,
    } = shard_folders::merge_folders(&args.folders, global.system(), global)?;
    let header = &shards[0].kept.header;
    // In the formats for CI these are easily overlooked, and they say what to run next.
    if !matches!(global.format, OutputFormat::Human | OutputFormat::Json) {
        for gap in &missing {
            output::notice(global, &format_args!("missing: {gap}"));
        }
    }
    let headers = || shards.iter().map(|shard| &shard.kept.header);
    let has_none = headers().all(|header| header.own_sample() == Some(0));
    let samples = headers().map(|header| if has_none { Some(0) } else { header.conformance_every });
    let ended = EndedSweep {
        subjects: &subjects,
        report: &report,
        circumstances: Circumstances {
            seeds: headers().map(|header| header.seeds.clone()).collect(),
            ..Circumstances::of_parts(shards.len(), missing, header, &subjects)
        },
        shrink: args.shrink.options(header.shrinks, processors()),
        out: &args.out,
        drafts,
    };
    let copy = |group: &Group| stored::copy_failure(&shards, group, &args.out, global);
    Ok(ended.publish(global, &copy, |result| result.with_conformance(samples)))
}
