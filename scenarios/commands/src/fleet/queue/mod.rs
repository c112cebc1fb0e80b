//! The queue commands. Sweeps wait in a database, and workers on any number of hosts claim their shards.
//!
//! The `squall_queue` crate owns the database. This module holds the commands that only modify a sweep.

mod database;
mod report;
mod status;
mod stored;
mod submit;
mod work;

use crate::error::Done;
use crate::fleet::queue::database::SweepSelection;
use crate::fleet::queue::report::ReportArgs;
use crate::fleet::queue::status::StatusArgs;
use crate::fleet::queue::submit::SubmitArgs;
use crate::fleet::queue::work::WorkArgs;
use crate::terminal::options::Global;
use crate::terminal::output;
use clap::Subcommand;
use squall_base::text::counted;
use squall_queue::Queue;

#[derive(Debug, Subcommand)]
pub(crate) enum QueueCommand {
    /// Submit a sweep to a queue in PostgreSQL or SQLite
    Submit(SubmitArgs),
    /// Run shards from the queue until none are left
    Work(WorkArgs),
    /// Show the progress and the failures of the sweeps in the queue
    Status(StatusArgs),
    /// Merge the results of a sweep in the queue, finished or not
    Report(ReportArgs),
    /// Stop handing out a sweep's shards
    Pause(SweepSelection),
    /// Resume a paused sweep, or a stopped one without its --max-fail, and retry abandoned shards
    Resume(SweepSelection),
    /// Set the priority of a sweep: higher ones run first
    Priority {
        /// From 0 to 65535; sweeps are submitted with 100
        #[arg(value_name = "N")]
        priority: u16,
        #[command(flatten)]
        selection: SweepSelection,
    },
}

impl QueueCommand {
    /// Runs the command.
    pub(crate) fn run(&self, global: &Global) -> Done {
        match self {
            Self::Submit(args) => submit::submit(args, global),
            Self::Work(args) => work::work(args, global),
            Self::Status(args) => status::status(args, global),
            Self::Report(args) => report::report(args, global),
            Self::Pause(selection) => change_sweep(selection, global, Queue::pause),
            Self::Resume(selection) => change_sweep(selection, global, |queue, id| {
                let revived = queue.revive(id)?;
                if revived > 0 {
                    output::notice(global, &format_args!("queued {} again", counted(revived, "shard")));
                }
                queue.resume(id)
            }),
            Self::Priority { priority, selection } => {
                change_sweep(selection, global, |queue, id| queue.prioritize(id, *priority))
            }
        }
    }
}

/// Modifies the sweep and prints its new status.
fn change_sweep(
    selection: &SweepSelection,
    global: &Global,
    change: impl FnOnce(&Queue, &str) -> Result<(), squall_queue::Error>,
) -> Done {
    let (database, sweep) = selection.open()?;
    database.call(|queue| change(queue, &sweep.id))?;
    status::show(&database, vec![database.sweep(Some(&sweep.id))?], global)
}
