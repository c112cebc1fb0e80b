//! `squall merge`: one report of the sweeps that several machines have made, complete or not.

use super::ci::{self, Reports};
use super::error::CliError;
use super::journal::{Journal, Kept};
use super::shrink::Smallest;
use super::signals::interruption;
use super::subject::Subject;
use super::sweep::{self, Kept as KeptFailure, ShrinkArgs};
use super::{Done, Global, artefacts, isolate, output, seed};
use crate::program;
use crate::sweep::merge::{Merged, Part};
use crate::sweep::{Group, Seeds};
use clap::Args;
use serde::Deserialize;
use std::path::{Path, PathBuf};

const EXAMPLES: &str = "\
Each folder is that of a sweep with --out. They must have the same scenarios, settings and build, and other seeds; a folder that is there
twice, from a job that was started again, counts once. What is missing is named with the line that makes it.

Examples:
  squall sweep --seeds 0..100000 --shard 1/4 --out shard-1      on the first of four machines
  squall merge shard-1 shard-2 shard-3 shard-4 --out all        the report of a sweep --seeds 0..100000
  squall merge shard-* --format json";

/// Arguments of `squall merge`.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub struct MergeArgs {
    /// Folders of sweeps
    #[arg(value_name = "DIR", required = true)]
    folders: Vec<PathBuf>,
    /// Where report.html, results.json and what is kept of failures go
    #[arg(long, value_name = "DIR", default_value = "target/squall")]
    out: PathBuf,
    #[command(flatten)]
    shrink: ShrinkArgs,
    #[command(flatten)]
    reports: Reports,
}

/// A sweep in a folder.
struct Shard {
    folder: PathBuf,
    first: u64,
    count: u64,
    kept: Kept,
}

impl Shard {
    /// What is in a folder; `None` if it was left before anything was written down.
    fn read(folder: &Path) -> Result<Option<Self>, CliError> {
        let Some(kept) = Journal::kept(folder)? else {
            return Ok(None);
        };
        let Seeds::Range { first, count } = kept.header.seeds else {
            return Err(CliError::BadFile {
                path: folder.to_owned(),
                what: "its seeds are a list, and only ranges can be put together".to_owned(),
            });
        };
        Ok(Some(Self {
            folder: folder.to_owned(),
            first,
            count,
            kept,
        }))
    }

    /// The seeds, for a message.
    fn seeds(&self) -> String {
        format!("{}+{}", seed::shown(self.first), self.count)
    }

    fn begin(&self) -> u128 {
        u128::from(self.first)
    }

    fn end(&self) -> u128 {
        u128::from(self.first) + u128::from(self.count)
    }

    /// What is missing of it: it was killed, or a limit ended it before its last run.
    fn missing(&self) -> Option<String> {
        if self.kept.took.is_none() {
            let folder = super::subject::quoted(&self.folder.display().to_string());
            let program = program::name();
            return Some(format!(
                "{} did not end: `{program} sweep --resume {folder}` goes on with it",
                self.folder.display()
            ));
        }
        let header = &self.kept.header;
        let (folder, made) = (self.folder.display(), self.kept.begun.runs());
        match header.runs() {
            Some(all) if made < all => Some(format!(
                "{folder} ended after {made} of its {all} runs (--time or --max-fail)"
            )),
            // It was to run until its time was up.
            None if self.kept.begun.is_over(header.max_fail) => Some(format!(
                "{folder} ended after {made} runs (--max-fail), before its time was up"
            )),
            _ => None,
        }
    }
}

/// Carries out `squall merge`.
pub fn merge(args: &MergeArgs, global: &Global) -> Done {
    let drafts = args.reports.drafts();
    let mut shards = Vec::with_capacity(args.folders.len());
    let mut empty = Vec::new();
    for folder in &args.folders {
        match Shard::read(folder)? {
            Some(shard) => shards.push(shard),
            None => empty.push(format!(
                "{}: it has no journal of a sweep, and is left out",
                folder.display()
            )),
        }
    }
    if shards.is_empty() {
        return Err(CliError::Nothing(
            "no folder has a sweep in it that has begun".to_owned(),
        ));
    }
    of_one_sweep(&shards)?;
    // Of a job that ran twice, what went farthest.
    let farthest = |shard: &Shard| std::cmp::Reverse((shard.kept.begun.runs(), shard.kept.took.is_some()));
    shards.sort_by_key(|shard| (shard.first, shard.count, farthest(shard)));
    let found: Vec<Group> = shards
        .iter()
        .flat_map(|shard| shard.kept.begun.groups())
        .cloned()
        .collect();
    shards.dedup_by_key(|shard| (shard.first, shard.count));
    let mut missing = missing(&shards)?;
    // Shards know the seeds of the whole. Without that, nobody can tell that an empty folder stood for nothing more.
    if shards.iter().any(|shard| shard.kept.header.whole.is_some()) {
        empty.iter().for_each(|line| output::notice(global, line));
    } else {
        empty.sort();
        missing.extend(empty);
    }
    let subjects = shards[0].kept.header.subjects()?;
    let scenarios: Vec<_> = subjects.iter().map(|subject| subject.scenario.clone()).collect();
    let mut merged = Merged::new(scenarios.len());
    for Shard { kept, .. } in &shards {
        merged.add(
            &kept.header.seeds,
            Part {
                begun: kept.begun.clone(),
                took: kept.took,
            },
        );
    }
    rescue(global, &mut merged, &found);
    let report = merged.report(&scenarios);
    let interrupted = interruption();
    let shrinking = args.shrink.options(shards[0].kept.header.shrinks, sweep::processors());
    let keep = |subject: &Subject, group: &Group, of: u64| {
        kept(&shards, group, of, &args.out).unwrap_or_else(|| {
            sweep::announce(global, &subjects, std::slice::from_ref(group));
            isolate::kept(
                global,
                subject,
                (group, of),
                &args.out,
                (shrinking.as_ref(), &interrupted),
            )
        })
    };
    let failures = sweep::failures(&subjects, &report, keep);
    let result = sweep::SweepResult::of_parts(&subjects, &report, failures, shards.len(), missing);
    let suite = result.suite(&subjects);
    ci::result(global, drafts, &result, &suite, || result.text(global.verbose));
    sweep::write(global, &args.out, &result);
    Ok(result.exit_code)
}

/// Adds those of all failures ever `found` that the merged parts do not show, and says so.
pub fn rescue(global: &Global, merged: &mut Merged, found: &[Group]) {
    for group in found.iter().filter(|group| merged.rescue(group)) {
        let signature = &group.failure.signature;
        output::notice(
            global,
            &format_args!("{signature}: no result that counts shows this failure, so it is added as one more run"),
        );
    }
}

/// Whether all are parts of one sweep.
fn of_one_sweep(shards: &[Shard]) -> Result<(), CliError> {
    let first = &shards[0];
    for shard in &shards[1..] {
        if let Some(difference) = first.kept.header.apart_from_seeds(&shard.kept.header) {
            return Err(CliError::Usage(format!(
                "{} and {} are no parts of one sweep: the second is one {difference}",
                first.folder.display(),
                shard.folder.display()
            )));
        }
    }
    Ok(())
}

/// What is missing beside the shards and in them, each with how it is made.
///
/// # Errors
/// When two have some of their seeds in common.
fn missing(shards: &[Shard]) -> Result<Vec<String>, CliError> {
    let mut all = Vec::new();
    let mut gap = |from: u128, to: u128| {
        let first = u64::try_from(from).unwrap_or(u64::MAX);
        let seeds = format!("{}+{}", seed::shown(first), to - from);
        let line = shards[0].kept.header.line();
        all.push(format!(
            "no folder has the seeds {seeds}: `{line} --seeds {seeds} --out DIR` makes them"
        ));
    };
    // The sweep that they are shards of may begin before the first of them and end after the last.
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
    all.extend(shards.iter().filter_map(Shard::missing));
    Ok(all)
}

/// Where a range of seeds begins, and the seed after its last.
fn ends(seeds: &Seeds) -> Option<(u128, u128)> {
    match *seeds {
        Seeds::Range { first, count } => Some((u128::from(first), u128::from(first) + u128::from(count))),
        Seeds::List(_) => None,
    }
}

/// What a shard has kept of a failure, copied into the folder of the whole; `None` if it was killed before that.
fn kept(shards: &[Shard], group: &Group, of: u64, out: &Path) -> Option<KeptFailure> {
    let name = artefacts::folder_name(&group.failure.signature);
    let has = |shard: &&Shard| shard.kept.begun.groups().iter().any(|known| known.seed == Some(of));
    let shard = shards.iter().find(has)?;
    let (from, to) = (
        shard.folder.join("failures").join(&name),
        out.join("failures").join(&name),
    );
    // The results are written last.
    if !from.is_dir() || !shard.folder.join("results.json").is_file() {
        return None;
    }
    Some(match output::spared(|| artefacts::copy(&from, &to)) {
        Ok(()) => (
            Some(to.clone()),
            smallest(shard, group).map(|smallest| smallest.moved(&to)),
        ),
        Err(error) => {
            output::lost(&error);
            (Some(from), smallest(shard, group))
        }
    })
}

/// What a shard made a failure smaller to.
fn smallest(shard: &Shard, group: &Group) -> Option<Smallest> {
    #[derive(Deserialize)]
    struct Results {
        failures: Vec<Failure>,
    }
    #[derive(Deserialize)]
    struct Failure {
        signature: String,
        shrunk: Option<Smallest>,
    }
    let text = std::fs::read_to_string(shard.folder.join("results.json")).ok()?;
    let results: Results = serde_json::from_str(&text).ok()?;
    let of = results
        .failures
        .into_iter()
        .find(|failure| failure.signature == group.failure.signature);
    of?.shrunk
}
