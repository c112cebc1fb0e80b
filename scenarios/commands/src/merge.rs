//! `squall merge`: combines the sweeps of several machines, complete or not, into one report.
//!
//! The sweeps must be of one build, which need not be this one. The results of another build are only read: none of its
//! seeds is run again, since this build may run it differently.

use crate::error::Done;
use crate::shared::args::{AutoShrinkArgs, processors};
use crate::shared::publish::{self, Reports, notice_other_build, publish_sweep};
use crate::shared::saving::Saver;
use crate::terminal::options::{Global, OutputFormat};
use crate::terminal::output;
use crate::terminal::signals::interruption;
use clap::Args;
use squall_report::sweep;
use squall_report::sweep::document::SweepResult;
use squall_report::sweep::stored::{self, SavedFailure};
use squall_search::shard_folders::{self, MergedShards};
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
    #[arg(long, value_name = "DIR", default_value = "target/squall")]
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
    let interrupted = interruption();
    let saver = Saver {
        global,
        out: &args.out,
        shrink: args.shrink.options(header.shrinks, processors()),
        interrupted: &interrupted,
    };
    let run_by = header.other_writer();
    if let Some(writer) = &run_by {
        notice_other_build(global, writer);
    }
    let failures = sweep::list_failures(&subjects, &report, |subject, group, seed| {
        match stored::copy_failure(&shards, group, &args.out, global) {
            Some(copied) => copied,
            // This build may run the seed differently.
            None if run_by.is_some() => SavedFailure::default(),
            None => {
                publish::announce(global, &subjects, std::slice::from_ref(group));
                saver.save(subject, group, seed)
            }
        }
    });
    // The formats for CI have no place for these.
    if !matches!(global.format, OutputFormat::Human | OutputFormat::Json) {
        for gap in &missing {
            output::notice(global, &format_args!("missing: {gap}"));
        }
    }
    let headers = || shards.iter().map(|shard| &shard.kept.header);
    let has_none = headers().all(|header| header.own_sample() == Some(0));
    let samples = headers().map(|header| if has_none { Some(0) } else { header.conformance_every });
    let mut result =
        SweepResult::of_parts(&subjects, &report, failures, shards.len(), missing).with_conformance(samples);
    result.run_by = run_by;
    Ok(publish_sweep(global, drafts, &args.out, &subjects, &result))
}
