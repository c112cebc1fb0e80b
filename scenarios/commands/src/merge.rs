//! `squall merge`: combines the sweeps of several machines, complete or not, into one report.
//!
//! The sweeps must be of one build, which need not be this one. The results of another build are only read: none of its
//! seeds is run again, since this build may run it differently.

use super::ci::{self, Reports};
use super::error::CliError;
use super::journal::{Journal, JournalContents};
use super::shrink::ShrinkSummary;
use super::signals::interruption;
use super::subject::Subject;
use super::sweep::{self, AutoShrinkArgs, SavedFailure};
use super::{Done, Global, artifacts, isolate, output, seed};
use clap::Args;
use serde::Deserialize;
use squall_base::program;
use squall_search::sweep::merge::{MergedSweep, SweepPart};
use squall_search::sweep::{Group, Seeds};
use std::path::{Path, PathBuf};

const EXAMPLES: &str = "\
Each DIR is the --out directory of a sweep. All must have the same scenarios, settings and build, but different seeds. A shard that appears
twice because its job was restarted counts once. Missing seeds are listed with the command that runs them.

Examples:
  squall sweep --seeds 0..100000 --shard 1/4 --out shard-1      on the first of four machines
  squall merge shard-1 shard-2 shard-3 shard-4 --out all        the report of a sweep --seeds 0..100000
  squall merge shard-* --format json";

/// Arguments of `squall merge`.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub struct MergeArgs {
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

/// One shard's output directory and journal.
struct ShardOutput {
    folder: PathBuf,
    first: u64,
    count: u64,
    kept: JournalContents,
}

impl ShardOutput {
    /// Reads a shard's directory. Returns `None` if the sweep stopped before writing anything.
    fn read(folder: &Path) -> Result<Option<Self>, CliError> {
        let Some(kept) = Journal::contents(folder)? else {
            return Ok(None);
        };
        let Seeds::Range { first, count } = kept.header.seeds else {
            return Err(CliError::BadFile {
                path: folder.to_owned(),
                what: "its seeds are a list, and only ranges can be merged".to_owned(),
            });
        };
        Ok(Some(Self {
            folder: folder.to_owned(),
            first,
            count,
            kept,
        }))
    }

    /// Formats the seed range for messages.
    fn seeds(&self) -> String {
        format!("{}+{}", seed::shown(self.first), self.count)
    }

    fn begin(&self) -> u128 {
        u128::from(self.first)
    }

    fn end(&self) -> u128 {
        u128::from(self.first) + u128::from(self.count)
    }

    /// Describes why the shard is incomplete, if it was killed or a limit stopped it early.
    fn missing(&self) -> Option<String> {
        if self.kept.took.is_none() {
            let folder = super::subject::quoted(&self.folder.display().to_string());
            let program = program::name();
            return Some(format!(
                "{} did not end: `{program} sweep --resume {folder}` resumes it",
                self.folder.display()
            ));
        }
        let header = &self.kept.header;
        let (folder, made) = (self.folder.display(), self.kept.begun.runs());
        match header.runs() {
            Some(all) if made < all => Some(format!(
                "{folder} ended after {made} of its {all} runs (--time or --max-fail)"
            )),
            // The shard was meant to run until its time limit.
            None if self.kept.begun.is_over(header.max_fail) => Some(format!(
                "{folder} ended after {made} runs (--max-fail), before its time was up"
            )),
            _ => None,
        }
    }
}

/// Runs `squall merge`.
pub fn merge(args: &MergeArgs, global: &Global) -> Done {
    let drafts = args.reports.drafts();
    let mut shards = Vec::with_capacity(args.folders.len());
    let mut empty = Vec::new();
    for folder in &args.folders {
        match ShardOutput::read(folder)? {
            Some(shard) => shards.push(shard),
            None => empty.push(format!("{}: it has no sweep journal and is skipped", folder.display())),
        }
    }
    if shards.is_empty() {
        return Err(CliError::Nothing(
            "no directory holds a sweep that has started".to_owned(),
        ));
    }
    of_one_sweep(&shards)?;
    // If a job ran twice, keep the attempt that got furthest.
    let farthest = |shard: &ShardOutput| std::cmp::Reverse((shard.kept.begun.runs(), shard.kept.took.is_some()));
    shards.sort_by_key(|shard| (shard.first, shard.count, farthest(shard)));
    let found: Vec<Group> = shards
        .iter()
        .flat_map(|shard| shard.kept.begun.groups())
        .cloned()
        .collect();
    shards.dedup_by_key(|shard| (shard.first, shard.count));
    let mut missing = missing(&shards)?;
    // Shards record the full seed range. Without it, an empty directory might stand for missing seeds.
    if shards.iter().any(|shard| shard.kept.header.whole.is_some()) {
        empty.iter().for_each(|line| output::notice(global, line));
    } else {
        empty.sort();
        missing.extend(empty);
    }
    let subjects = shards[0].kept.header.subjects()?;
    let scenarios: Vec<_> = subjects.iter().map(|subject| subject.scenario.clone()).collect();
    let mut merged = MergedSweep::new(scenarios.len());
    for ShardOutput { kept, .. } in &shards {
        merged.add(
            &kept.header.seeds,
            SweepPart {
                begun: kept.begun.clone(),
                took: kept.took,
            },
        );
    }
    rescue(global, &mut merged, &found);
    let report = merged.report(&scenarios);
    let interrupted = interruption();
    let shrinking = args.shrink.options(shards[0].kept.header.shrinks, sweep::processors());
    let run_by = shards[0].kept.header.other_writer();
    if let Some(writer) = &run_by {
        notice_other_build(global, writer);
    }
    let keep = |subject: &Subject, group: &Group, of: u64| {
        kept(&shards, group, of, &args.out).unwrap_or_else(|| {
            sweep::announce(global, &subjects, std::slice::from_ref(group));
            if run_by.is_some() {
                return (None, None);
            }
            isolate::save_failure(
                global,
                subject,
                (group, of),
                &args.out,
                (shrinking.as_ref(), &interrupted),
            )
        })
    };
    let failures = sweep::failures(&subjects, &report, keep);
    let mut result = sweep::SweepResult::of_parts(&subjects, &report, failures, shards.len(), missing);
    result.run_by = run_by;
    let suite = result.suite(&subjects);
    ci::result(global, drafts, &result, &suite, || result.text(global.verbose));
    sweep::write(global, &args.out, &result);
    Ok(result.exit_code)
}

/// Says that the results are those of `writer`, a build other than this one.
pub fn notice_other_build(global: &Global, writer: &str) {
    output::notice(
        global,
        &format_args!(
            "these runs were made by another build, {writer}: none is run again here, and only that binary can add \
             missing seeds or a failure's missing files"
        ),
    );
}

/// Adds and reports each failure in `found` that the merged parts do not contain.
pub fn rescue(global: &Global, merged: &mut MergedSweep, found: &[Group]) {
    for group in found.iter().filter(|group| merged.rescue(group)) {
        let signature = &group.failure.signature;
        output::notice(
            global,
            &format_args!("{signature}: no merged result shows this failure, so it is added as one more run"),
        );
    }
}

/// Checks that all shards belong to the same sweep.
fn of_one_sweep(shards: &[ShardOutput]) -> Result<(), CliError> {
    let first = &shards[0];
    for shard in &shards[1..] {
        if let Some(difference) = first.kept.header.apart_from_seeds(&shard.kept.header) {
            return Err(CliError::Usage(format!(
                "{} and {} are not parts of one sweep: the second is a sweep {difference}",
                first.folder.display(),
                shard.folder.display()
            )));
        }
    }
    Ok(())
}

/// Lists the gaps around and within the shards, with the commands that fill them.
///
/// # Errors
/// Fails if the seeds of two shards overlap.
fn missing(shards: &[ShardOutput]) -> Result<Vec<String>, CliError> {
    let mut all = Vec::new();
    let mut gap = |from: u128, to: u128| {
        let first = u64::try_from(from).unwrap_or(u64::MAX);
        let seeds = format!("{}+{}", seed::shown(first), to - from);
        let line = shards[0].kept.header.line();
        all.push(format!(
            "no directory has the seeds {seeds}: `{line} --seeds {seeds} --out DIR` runs them"
        ));
    };
    // The whole sweep may start before the first shard and end after the last.
    let wholes = || {
        shards
            .iter()
            .filter_map(|shard| shard.kept.header.whole.as_ref())
            .filter_map(ends)
    };
    let (first, last) = (&shards[0], &shards[shards.len() - 1]);
    if let Some(begin) = wholes()
        .map(|(begin, _)| begin)
        .min()
        .filter(|begin| *begin < first.begin())
    {
        gap(begin, first.begin());
    }
    for (one, next) in shards.iter().zip(&shards[1..]) {
        if next.begin() < one.end() {
            return Err(CliError::Usage(format!(
                "{} and {} have some seeds in common, {} and {}: leave one of them out",
                one.folder.display(),
                next.folder.display(),
                one.seeds(),
                next.seeds()
            )));
        }
        if one.end() < next.begin() {
            gap(one.end(), next.begin());
        }
    }
    if let Some(end) = wholes().map(|(_, end)| end).max().filter(|end| *end > last.end()) {
        gap(last.end(), end);
    }
    all.extend(shards.iter().filter_map(ShardOutput::missing));
    Ok(all)
}

/// Returns the start and exclusive end of a seed range.
fn ends(seeds: &Seeds) -> Option<(u128, u128)> {
    match *seeds {
        Seeds::Range { first, count } => Some((u128::from(first), u128::from(first) + u128::from(count))),
        Seeds::List(_) => None,
    }
}

/// Copies a failure's artifacts from its shard to `out`. Returns `None` if the shard was killed before saving them.
fn kept(shards: &[ShardOutput], group: &Group, of: u64, out: &Path) -> Option<SavedFailure> {
    let name = artifacts::folder_name(&group.failure.signature);
    let has = |shard: &&ShardOutput| shard.kept.begun.groups().iter().any(|known| known.seed == Some(of));
    let shard = shards.iter().find(has)?;
    let (from, to) = (
        shard.folder.join("failures").join(&name),
        out.join("failures").join(&name),
    );
    // The results are written last.
    if !from.is_dir() || !shard.folder.join("results.json").is_file() {
        return None;
    }
    Some(match output::catch_panic(|| artifacts::copy(&from, &to)) {
        Ok(()) => (
            Some(to.clone()),
            smallest(shard, group).map(|smallest| smallest.moved(&to)),
        ),
        Err(error) => {
            output::warn(&error);
            (Some(from), smallest(shard, group))
        }
    })
}

/// Reads a failure's shrink result from a shard's `results.json`.
fn smallest(shard: &ShardOutput, group: &Group) -> Option<ShrinkSummary> {
    #[derive(Deserialize)]
    struct Results {
        failures: Vec<Failure>,
    }
    #[derive(Deserialize)]
    struct Failure {
        signature: String,
        shrunk: Option<ShrinkSummary>,
    }
    let text = std::fs::read_to_string(shard.folder.join("results.json")).ok()?;
    let results: Results = serde_json::from_str(&text).ok()?;
    let of = results
        .failures
        .into_iter()
        .find(|failure| failure.signature == group.failure.signature);
    of?.shrunk
}
