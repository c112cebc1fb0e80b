//! Merges the sweeps that several machines have left in their output directories, and says which seeds are missing.
//!
//! A *sweep* runs many seeds, and a *shard* is one machine's range of them. Each shard leaves a *journal*: a header
//! with its arguments, its results so far (`begun`) and, only if it came to its end, the time that it took (`took`).

use crate::error::LoadError;
use crate::store::journal::{Journal, JournalContents};
use crate::subject::Subject;
use crate::sweep::merge::{MergedSweep, SweepPart};
use crate::sweep::{Group, Seeds, SweepReport};
use squall_base::file_error::FileError;
use squall_base::notices::Notices;
use squall_base::program;
use squall_base::seed::format_seed;
use squall_base::shell::quote;
use squall_engine::checker::internal::sort;
use squall_run::run::registry::Info;
use std::ops::Range;
use std::path::{Path, PathBuf};

/// One shard's output directory and journal.
pub struct ShardOutput {
    /// The directory.
    pub folder: PathBuf,
    first: u64,
    count: u64,
    /// What its journal says.
    pub kept: JournalContents,
}

impl ShardOutput {
    /// Reads a shard's directory. Returns `None` if the sweep stopped before writing anything.
    fn read(folder: &Path) -> Result<Option<Self>, LoadError> {
        let Some(kept) = Journal::contents(folder)? else {
            return Ok(None);
        };
        let Seeds::Range { first, count } = kept.header.seeds else {
            return Err(FileError::BadFile {
                path: folder.to_owned(),
                what: "its seeds are a list, and only ranges can be merged".to_owned(),
            }
            .into());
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
        format!("{}+{}", format_seed(self.first), self.count)
    }

    fn begin(&self) -> u128 {
        u128::from(self.first)
    }

    /// Returns the seed after the shard's last, which may not fit into 64 bits.
    fn end(&self) -> u128 {
        u128::from(self.first) + u128::from(self.count)
    }

    /// Returns a clause to append to a suggested command if another binary ran the shard, and otherwise nothing.
    fn name_other_binary(&self) -> String {
        let writer = self.kept.header.other_writer();
        writer.map_or_else(String::new, |writer| {
            format!(", but only in the binary that began the sweep, {writer}")
        })
    }

    /// Describes why the shard is incomplete, if it was killed or `--max-fail` stopped it early.
    fn describe_missing_runs(&self) -> Option<String> {
        let was_killed = self.kept.took.is_none();
        if was_killed {
            let folder = quote(&self.folder.display().to_string());
            let program = program::name();
            return Some(format!(
                "{} did not end: `{program} sweep --resume {folder}` resumes it{}",
                self.folder.display(),
                self.name_other_binary()
            ));
        }
        let header = &self.kept.header;
        let folder = self.folder.display();
        let made = self.kept.begun.runs();
        let has_reached_max_fail = self.kept.begun.is_over(header.max_fail);
        if !has_reached_max_fail {
            return None;
        }
        match header.runs() {
            Some(all) => (made < all).then(|| format!("{folder} ended after {made} of its {all} runs (--max-fail)")),
            // The shard was meant to run until its time limit.
            None => Some(format!(
                "{folder} ended after {made} runs (--max-fail), before its time was up"
            )),
        }
    }

    /// Counts the runs for which the shard's `--time` was too short. They are not missing: the shard did all that it
    /// was asked to, and passes by itself.
    fn count_out_of_time(&self) -> u64 {
        let JournalContents { header, begun, took } = &self.kept;
        match header.runs() {
            Some(all) if took.is_some() && !begun.is_over(header.max_fail) => {
                all.saturating_sub(begun.runs() + begun.count_early())
            }
            _ => 0,
        }
    }
}

/// The sum of several sweeps.
pub struct MergedShards {
    /// The sweeps that count, in the order of their seeds. There is at least one.
    pub shards: Vec<ShardOutput>,
    /// The scenarios that all of them have run.
    pub subjects: Vec<Subject>,
    /// The report that one sweep of all their seeds would have given.
    pub report: SweepReport,
    /// A sentence about each gap, with the command that fills it.
    pub missing: Vec<String>,
}

/// Merges the sweeps whose output directories are `folders`.
///
/// # Errors
/// Fails if a journal is unreadable, none has begun, or they are not disjoint parts of one sweep.
pub fn merge_folders(folders: &[PathBuf], system: &Info, notices: &dyn Notices) -> Result<MergedShards, LoadError> {
    let mut shards = Vec::with_capacity(folders.len());
    let mut skipped_notes = Vec::new();
    for folder in folders {
        match ShardOutput::read(folder)? {
            Some(shard) => shards.push(shard),
            None => skipped_notes.push(match Journal::explain_absence(folder) {
                Some(why) => format!("{} is skipped: {why}", folder.display()),
                None => format!("{}: it has no sweep journal and is skipped", folder.display()),
            }),
        }
    }
    if shards.is_empty() {
        let why = folders.iter().find_map(|folder| {
            let reason = Journal::explain_absence(folder)?;
            Some(format!("{}: {reason}", folder.display()))
        });
        let why = why.unwrap_or_else(|| "no directory holds a sweep that has started".to_owned());
        return Err(LoadError::Nothing(why));
    }
    check_one_sweep(&shards)?;
    // If a shard ran twice, the attempt that got furthest sorts first, and `dedup_by_key` below keeps that one.
    sort::by_any_key(&mut shards, |shard| {
        let has_ended = shard.kept.took.is_some();
        let progress = (shard.kept.begun.runs(), has_ended);
        (shard.first, shard.count, std::cmp::Reverse(progress))
    });
    // An attempt that is dropped may have had a failure that depends on its machine, so collect all failures first.
    let found: Vec<Group> = shards
        .iter()
        .flat_map(|shard| shard.kept.begun.groups())
        .cloned()
        .collect();
    check_attempts(&shards)?;
    shards.dedup_by_key(|shard| (shard.first, shard.count));
    let mut missing = list_gaps(&shards, system)?;
    // If a shard has recorded the seeds of the whole sweep, all gaps are listed by now, and a skipped directory only
    // gets a notice. Otherwise it may stand for seeds that nobody knows of, and counts as missing.
    if shards.iter().any(|shard| shard.kept.header.whole.is_some()) {
        for note in &skipped_notes {
            notices.notice(note);
        }
    } else {
        sort::ascending(&mut skipped_notes);
        missing.extend(skipped_notes);
    }
    let subjects = shards[0].kept.header.subjects(system)?;
    let report = sum_shards(&shards, &subjects, &found, notices);
    Ok(MergedShards {
        shards,
        subjects,
        report,
        missing,
    })
}

/// Adds up the shards' results. `found` has the failures of all attempts, including those that were dropped.
fn sum_shards(shards: &[ShardOutput], subjects: &[Subject], found: &[Group], notices: &dyn Notices) -> SweepReport {
    let scenarios: Vec<_> = subjects.iter().map(|subject| subject.scenario.clone()).collect();
    let mut merged = MergedSweep::new(scenarios.len());
    for ShardOutput { kept, .. } in shards {
        let mut begun = kept.begun.clone();
        // `--max-fail` ends a sweep at a definite run. Which later ones were done by then depends on the machine.
        if kept.took.is_some() && begun.is_over(kept.header.max_fail) {
            begun.drop_early();
        }
        merged.add(&kept.header.seeds, SweepPart { begun, took: kept.took });
    }
    rescue(notices, &mut merged, found);
    SweepReport {
        out_of_time: shards
            .iter()
            .map(ShardOutput::count_out_of_time)
            .fold(0, u64::saturating_add),
        ..merged.report(&scenarios)
    }
}

/// Adds and reports each failure in `found` that the merged parts do not contain.
pub fn rescue(notices: &dyn Notices, merged: &mut MergedSweep, found: &[Group]) {
    for group in found {
        let was_added = merged.rescue(group);
        if !was_added {
            continue;
        }
        let signature = &group.failure.signature;
        notices.notice(&format_args!(
            "{signature}: no merged result shows this failure, so it is added as one more run"
        ));
    }
}

/// Checks that all shards belong to the same sweep.
fn check_one_sweep(shards: &[ShardOutput]) -> Result<(), LoadError> {
    let first = &shards[0];
    for shard in &shards[1..] {
        if let Some(difference) = first.kept.header.apart_from_seeds(&shard.kept.header) {
            return Err(LoadError::Usage(format!(
                "{} and {} are not parts of one sweep: the second is a sweep {difference}",
                first.folder.display(),
                shard.folder.display()
            )));
        }
    }
    Ok(())
}

/// Checks that two attempts at the same seeds had the same `--conformance`, which says how many seeds get extra checks.
/// Only one attempt counts, and it might be the one that checked fewer. The shards are sorted by their seeds.
fn check_attempts(shards: &[ShardOutput]) -> Result<(), LoadError> {
    for (one, next) in shards.iter().zip(&shards[1..]) {
        let is_same_job = one.first == next.first && one.count == next.count;
        if is_same_job && one.kept.header.conformance_every != next.kept.header.conformance_every {
            return Err(LoadError::Usage(format!(
                "{} ({}) and {} ({}) have the same seeds but another --conformance: leave out the one that checked \
                 fewer",
                one.folder.display(),
                one.kept.header.format_conformance(),
                next.folder.display(),
                next.kept.header.format_conformance()
            )));
        }
    }
    Ok(())
}

/// Lists the gaps around and within the shards, with the commands that fill them. The shards are sorted by their seeds.
/// They have the same arguments otherwise, so the first serves as the model for each command.
///
/// # Errors
/// Fails if the seeds of two shards overlap.
fn list_gaps(shards: &[ShardOutput], system: &Info) -> Result<Vec<String>, LoadError> {
    let mut all = Vec::new();
    let first = &shards[0];
    let last = &shards[shards.len() - 1];
    // The whole sweep may start before the first shard and end after the last.
    let mut begin = first.begin();
    let mut end = last.end();
    for shard in shards {
        if let Some(Seeds::Range {
            first: first_seed,
            count,
        }) = shard.kept.header.whole
        {
            begin = begin.min(u128::from(first_seed));
            end = end.max(u128::from(first_seed) + u128::from(count));
        }
    }
    if begin < first.begin() {
        all.push(describe_gap(begin..first.begin(), first, system));
    }
    for (one, next) in shards.iter().zip(&shards[1..]) {
        if next.begin() < one.end() {
            return Err(LoadError::Usage(format!(
                "{} and {} have some seeds in common, {} and {}: leave one of them out",
                one.folder.display(),
                next.folder.display(),
                one.seeds(),
                next.seeds()
            )));
        }
        if one.end() < next.begin() {
            all.push(describe_gap(one.end()..next.begin(), first, system));
        }
    }
    if last.end() < end {
        all.push(describe_gap(last.end()..end, first, system));
    }
    all.extend(shards.iter().filter_map(ShardOutput::describe_missing_runs));
    Ok(all)
}

/// Says that the seeds of `gap` are missing, and which command runs them with the arguments that `shard` had.
fn describe_gap(gap: Range<u128>, shard: &ShardOutput, system: &Info) -> String {
    let first = u64::try_from(gap.start).unwrap_or(u64::MAX);
    let seeds = format!("{}+{}", format_seed(first), gap.end - gap.start);
    let command = shard.kept.header.line(system);
    let caveat = shard.name_other_binary();
    format!("no directory has the seeds {seeds}: `{command} --seeds {seeds} --out DIR` runs them{caveat}")
}
