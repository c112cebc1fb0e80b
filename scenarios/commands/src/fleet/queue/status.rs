//! `squall fleet status`: shows the status of the sweeps in a queue. Works from any build.

use crate::error::{CliError, Done};
use crate::fleet::queue::database::{Database, DatabaseArgs};
use crate::terminal::options::Global;
use crate::terminal::output::{self, layout};
use clap::Args;
use serde::Serialize;
use serde_json::json;
use squall_base::text::style::BAD;
use squall_base::text::{counted, grouped};
use squall_base::{exit, plain};
use squall_queue::{Backlog, Finding, Host, Queue, State, Sweep};
use squall_search::code::build;
use squall_search::commit;
use std::fmt::Write as _;

/// The maximum number of hosts listed by name without `--verbose`.
const HOSTS_NAMED_MAX: usize = 8;

/// Arguments of `squall fleet status`.
#[derive(Args, Debug)]
pub(crate) struct StatusArgs {
    /// A sweep's ID, or a prefix of it (default: all sweeps)
    #[arg(value_name = "SWEEP")]
    sweep: Option<String>,
    #[command(flatten)]
    database: DatabaseArgs,
}

/// One sweep in the JSON output of `squall fleet status`.
#[derive(Serialize)]
struct Status {
    #[serde(flatten)]
    sweep: Sweep,
    /// Shards with a complete result.
    complete: u64,
    #[serde(flatten)]
    backlog: Backlog,
    runs: u64,
    failed: u64,
    hosts: Vec<Host>,
    failures: Vec<Finding>,
}

/// Runs `squall fleet status`.
pub(crate) fn status(args: &StatusArgs, global: &Global) -> Done {
    let database = args.database.connect(Queue::open)?;
    let sweeps = match args.sweep.as_deref() {
        None => database.call(Queue::sweeps)?,
        prefix => vec![database.sweep(prefix)?],
    };
    show(&database, sweeps, global)
}

/// Prints the status of these sweeps.
pub(super) fn show(database: &Database, sweeps: Vec<Sweep>, global: &Global) -> Done {
    let read = sweeps.into_iter().map(|sweep| Status::read(database, sweep));
    let all = read.collect::<Result<Vec<_>, _>>()?;
    output::result(global, &json!({ "schema": "squall-queue/1", "sweeps": all }), || {
        let texts: Vec<String> = all.iter().map(|status| status.text(database, global.verbose)).collect();
        if texts.is_empty() {
            "the queue has no sweep\n".to_owned()
        } else {
            texts.join("\n")
        }
    })?;
    Ok(exit::PASSED)
}

impl Status {
    fn read(database: &Database, sweep: Sweep) -> Result<Self, CliError> {
        database.call(|queue| {
            let hosts = queue.hosts(&sweep.id)?;
            Ok(Self {
                complete: hosts.iter().map(|host| host.shards).sum(),
                runs: hosts.iter().map(|host| host.runs).sum(),
                failed: hosts.iter().map(|host| host.failed).sum(),
                hosts,
                backlog: queue.backlog(&sweep.id)?,
                failures: queue.findings(&sweep.id)?,
                sweep,
            })
        })
    }

    fn state(&self) -> &'static str {
        match self.sweep.state {
            _ if self.complete == self.sweep.shards => "finished",
            State::Paused => "paused",
            State::Stopped => "stopped",
            State::Active if self.backlog.leased > 0 => "leased to workers",
            State::Active if self.backlog.waiting > 0 => "waiting for a worker",
            State::Active => "incomplete",
        }
    }

    fn text(&self, database: &Database, is_verbose: bool) -> String {
        let Self { sweep, backlog, .. } = self;
        let mut text = format!("sweep {}  {}\n", sweep.id, plain::line(&sweep.title));
        let mut state = vec![
            self.state().to_owned(),
            format!("priority {}", sweep.priority),
            format!("commit {}", plain::line(&commit::short(&sweep.revision))),
        ];
        state.extend((sweep.max_fail > 0).then(|| format!("--max-fail {}", sweep.max_fail)));
        state.extend((sweep.build != build()).then(|| "from a different build".to_owned()));
        text += &layout().label("state", &state);
        let mut shards = vec![format!(
            "{} of {} complete",
            grouped(self.complete),
            grouped(sweep.shards)
        )];
        let rest = [
            (backlog.leased, "leased"),
            (backlog.waiting, "waiting"),
            (backlog.dead, "given up"),
        ];
        let rest = rest.into_iter().filter(|(count, _)| *count > 0);
        shards.extend(rest.map(|(count, state)| format!("{} {state}", grouped(count))));
        text += &layout().label("shards", &shards);
        if backlog.dead > 0 {
            let again = database.line(&format!("resume {}", sweep.id));
            let advice = [
                format!("`{again}` retries them;"),
                "if a run kills its worker, submit with --isolate".to_owned(),
            ];
            text += &layout().label("given up", &advice);
        }
        if !self.hosts.is_empty() {
            text += &layout().label(
                "ran",
                &[counted(self.runs, "run"), format!("{} failed", grouped(self.failed))],
            );
            let named = |host: &Host| format!("{} ({})", plain::line(&host.name), counted(host.shards, "shard"));
            let hosts = match is_verbose || self.hosts.len() <= HOSTS_NAMED_MAX {
                true => self.hosts.iter().map(named).collect(),
                false => vec![grouped(self.hosts.len() as u64)],
            };
            text += &layout().label("hosts", &hosts);
        }
        for failure in &self.failures {
            let (signature, replay) = (plain::line(&failure.signature), plain::line(&failure.replay));
            let _ = writeln!(
                text,
                "{BAD}found{BAD:#}       {signature}\n            replay: {replay}"
            );
        }
        text
    }
}
