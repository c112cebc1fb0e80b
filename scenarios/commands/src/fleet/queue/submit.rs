//! `squall fleet submit`: puts a sweep into the queue.

use crate::error::{CliError, Done};
use crate::fleet::queue::database::DatabaseArgs;
use crate::fleet::sharding::{ShardingArgs, short_hash};
use crate::terminal::options::Global;
use crate::terminal::output;
use clap::Args;
use serde_json::json;
use squall_base::exit;
use squall_base::json_log::line_of;
use squall_base::text::counted;
use squall_queue::{Queue, State, Sweep};
use squall_search::code::build;
use squall_search::{commit, host};
use std::time::Duration;

const EXAMPLES: &str = "\
The scenarios are stored with the sweep. A worker needs only the database and a copy of this exact binary.
Submitting the same sweep of the same commit again adds nothing.

Examples:
  squall fleet submit --seeds 0..10000             into an SQLite file, for workers on this machine
  squall fleet submit storm --seeds 0..1000000 --max-fail 5 --database postgres://ci@db/squall";

/// The maximum number of shards in one sweep.
const SHARDS_MAX: u64 = 100_000;

/// The default duration of a shard on one thread.
const SHARD_TIME: Duration = Duration::from_secs(10);

/// Arguments of `squall fleet submit`.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(crate) struct SubmitArgs {
    #[command(flatten)]
    sharding: ShardingArgs,
    /// Stop handing out shards after this many distinct failure signatures; 0 for no limit
    #[arg(long, value_name = "N", default_value_t = 0)]
    max_fail: u32,
    /// Sweeps with a higher priority run first
    #[arg(long, value_name = "N", default_value_t = 100)]
    priority: u16,
    /// The commit of the code under test (default: Git's HEAD in the current directory)
    #[arg(long, value_name = "COMMIT")]
    commit: Option<String>,
    #[command(flatten)]
    database: DatabaseArgs,
}

/// Runs `squall fleet submit`.
pub(crate) fn submit(args: &SubmitArgs, global: &Global) -> Done {
    let whole = args.sharding.whole(global, args.sharding.limits())?;
    let database = args.database.connect(Queue::create)?;
    let commit = args.commit.clone().or_else(commit::here);
    let sweep = Sweep {
        id: short_hash(&format!("{} {commit:?}", whole.id)),
        build: build(),
        revision: commit.unwrap_or_else(|| format!("build-{}", build())),
        title: whole.arguments.clone(),
        shards: args.sharding.shards(&whole, SHARDS_MAX, SHARD_TIME)?,
        max_fail: args.max_fail.into(),
        priority: args.priority,
        state: State::Active,
        submitted: host::now(),
    };
    let is_new = database.call(|queue| queue.submit(&sweep, &line_of(&whole.header)))?;
    // The sweep is in the queue either way.
    if let Err(error) = database.call(Queue::prune) {
        output::warn(&CliError::Database(format!("finished jobs were not pruned: {error}")));
    }
    let sweep = database.sweep(Some(&sweep.id))?;
    let document = json!({ "schema": "squall-submitted/1", "is_new": is_new, "sweep": sweep });
    output::result(global, &document, || {
        let (id, shards, extent) = (&sweep.id, counted(sweep.shards, "shard"), whole.extent());
        let what = if is_new {
            "submitted"
        } else {
            "is in the queue already, and keeps its shards, --priority and --max-fail"
        };
        let (mut work, report) = (database.line("work"), database.line(&format!("report {id}")));
        if sweep.state != State::Active {
            work = format!("{} && {work}", database.line(&format!("resume {id}")));
        }
        format!("sweep {id} {what}: {shards} for {extent}\nrun it:     {work}\nits report: {report}\n")
    })?;
    Ok(exit::PASSED)
}
