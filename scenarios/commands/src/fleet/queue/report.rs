//! `squall fleet report`: merges the results of a sweep in the queue.
//!
//! Workers store counts and seeds only. Traces, stories and capsules are made here, once for each signature, by running
//! the seed again. A sweep of another build is reported without them.

use crate::error::{CliError, Done};
use crate::fleet::queue::database::{Database, SweepSelection};
use crate::fleet::queue::stored;
use crate::shared::args::{AutoShrinkArgs, processors};
use crate::shared::ending::EndedSweep;
use crate::shared::publish::Reports;
use crate::terminal::options::Global;
use crate::terminal::output;
use clap::Args;
use squall_base::text::{counted, grouped};
use squall_queue::{State, Sweep};
use squall_report::sweep::circumstances::Circumstances;
use squall_search::shard::Shard;
use squall_search::shard_folders;
use squall_search::store::header::Header;
use squall_search::sweep::merge::MergedSweep;
use std::path::PathBuf;

/// Arguments of `squall fleet report`.
#[derive(Args, Debug)]
pub(crate) struct ReportArgs {
    #[command(flatten)]
    selection: SweepSelection,
    /// Directory for report.html, results.json and failures/SIGNATURE/
    #[arg(long, value_name = "DIR", default_value = "target/squall")]
    out: PathBuf,
    #[command(flatten)]
    shrink: AutoShrinkArgs,
    #[command(flatten)]
    reports: Reports,
}

/// Runs `squall fleet report`.
pub(crate) fn report(args: &ReportArgs, global: &Global) -> Done {
    let (database, queued) = args.selection.open()?;
    let id = &queued.id;
    let header = stored::header_of_any_build(&database, id, &database.call(|queue| queue.plan(id))?)?;
    let subjects = header.subjects(global.system())?;
    output::notice(global, &format_args!("sweep {id}  {}", queued.title));
    let findings = database.call(|queue| queue.findings(id))?;
    let found: Result<Vec<_>, _> = findings
        .iter()
        .map(|finding| serde_json::from_str(&finding.record))
        .collect();
    let found = found.map_err(|error| damaged(&database, &queued, &format!("a failure cannot be read: {error}")))?;
    let (mut merged, missing) = read(&database, &queued, &header, subjects.len())?;
    shard_folders::rescue(global, &mut merged, &found);
    let parts = merged.parts();
    let scenarios: Vec<_> = subjects.iter().map(|subject| subject.scenario.clone()).collect();
    let report = merged.report(&scenarios);
    let runs: u64 = report.scenarios.iter().map(|tally| tally.runs).sum();
    if missing.is_empty() && Some(runs) < header.runs() {
        return Err(damaged(&database, &queued, "its shards have fewer runs than its plan"));
    }
    let ended = EndedSweep {
        subjects: &subjects,
        report: &report,
        circumstances: Circumstances::of_parts(parts, missing, &header, &subjects),
        shrink: args.shrink.options(true, processors()),
        out: &args.out,
        drafts: args.reports.drafts(global),
    };
    Ok(ended.publish(global, &|_| None, |result| {
        result.with_conformance([header.conformance_every])
    }))
}

/// Merges the shard results in seed order, and lists the missing ones.
fn read(
    database: &Database,
    sweep: &Sweep,
    header: &Header,
    scenarios: usize,
) -> Result<(MergedSweep, Vec<String>), CliError> {
    let resume = database.line(&format!("resume {}", sweep.id));
    let (mut merged, mut missing) = (MergedSweep::new(scenarios), Vec::new());
    let (mut after, mut unfinished) = (0, sweep.shards);
    loop {
        let page = database.call(|queue| queue.results(&sweep.id, after))?;
        let Some(last) = page.last() else { break };
        after = last.shard;
        for result in &page {
            let shard = Shard::new(result.shard, sweep.shards);
            let Some(seeds) = shard.and_then(|shard| shard.part(&header.seeds).ok()) else {
                return Err(damaged(
                    database,
                    sweep,
                    &format!("it has a result for shard {}, but no such shard", result.shard),
                ));
            };
            match stored::unpack(&result.journal, scenarios) {
                Ok(part) => {
                    unfinished -= u64::from(part.took.is_some());
                    merged.add(&seeds, part);
                }
                Err(error) => {
                    unfinished -= 1;
                    missing.push(format!(
                        "the result of shard {} is damaged ({error}): delete its row in squall_shards, and `{resume}` \
                         queues it again",
                        result.shard
                    ));
                }
            }
        }
    }
    if unfinished > 0 {
        let backlog = database.call(|queue| queue.backlog(&sweep.id))?;
        let work = database.line("work");
        let remedy = match sweep.state == State::Active && backlog.waiting + backlog.leased > 0 && backlog.dead == 0 {
            true => format!("`{work}` runs the rest"),
            false => format!("`{resume}` queues the rest, and `{work}` runs it"),
        };
        missing.push(format!(
            "{} of {}: {remedy}",
            grouped(unfinished),
            counted(sweep.shards, "shard")
        ));
    }
    Ok((merged, missing))
}

fn damaged(database: &Database, sweep: &Sweep, what: &str) -> CliError {
    CliError::BadDatabase(format!(
        "{}: sweep {} is damaged: {what}; submit it to another database",
        database.address, sweep.id
    ))
}
