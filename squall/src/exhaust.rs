//! `squall exhaust`: an exhaustive search over the runs of a few `raft-core` nodes.

use exhaust::{Bounds, Ending, Progress, Repeats, Search};
use raft_kv::internal::{QUOTA_NAMES, Scope, sentences};
use serde_json::{Value, json};
use squall::checker::properties::Violation;
use squall::clap::{Arg, ArgAction, ArgMatches, Command, value_parser};
use squall::command::{self, CommandContext, CommandOutcome, CustomCommand};
use squall::system::PlantedBug;
use squall_base::clock::Stopwatch;
use squall_base::text::style::{BAD, GOOD};
use squall_base::text::{grouped, span};
use squall_commands::command::{parse_size, parse_time};
use std::fmt::Write as _;
use std::time::Duration;

/// The maximum number of states to search for a shorter counterexample, once one has been found.
const STATES_FOR_SHORTER: u64 = 1_000_000;

/// The bytes kept free for the states that are added between two looks at the memory.
const HEADROOM: u64 = 8 << 20;

/// The command for `squall::main_with`.
pub const COMMAND: CustomCommand = CustomCommand { arguments, carry_out };

const ABOUT: &str = "Exhaustively search the runs of a few raft-core nodes for a property violation";

const EXAMPLES: &str = "\
Examples:
  squall exhaust                                   two nodes, two terms, one entry, one crash
  squall exhaust --nodes 3 --terms 1 --crashes 0   three nodes, and a million states
  squall exhaust --bug D1                          the shortest run that exposes a planted bug
  squall exhaust --nodes 3 --time 10m              search for at most ten minutes

Messages may be lost, delayed, reordered and duplicated without limit, unless --duplicates bounds duplication.

Exit code 0 if no run within the bounds violates a property, 100 if one does, 98 if the search stopped early.";

fn arguments() -> Command {
    let number =
        |name: &'static str, default: &'static str, range: std::ops::RangeInclusive<i64>, help: &'static str| {
            Arg::new(name)
                .long(name)
                .value_name("N")
                .default_value(default)
                .value_parser(value_parser!(u8).range(range))
                .help(help)
        };
    let flag = |name: &'static str, help: &'static str| Arg::new(name).long(name).action(ArgAction::SetTrue).help(help);
    let unset = |name: &'static str, value: &'static str, help: &'static str| {
        Arg::new(name).long(name).value_name(value).help(help)
    };
    Command::new("exhaust").about(ABOUT).after_help(EXAMPLES).args([
        number("nodes", "2", 1..=5, "Nodes, all of which vote at first"),
        number("terms", "2", 1..=100, "The highest term that a node enters"),
        number("entries", "1", 0..=100, "Entries that clients propose"),
        number("crashes", "1", 0..=100, "Crashes, each followed by a restart from disk"),
        number("writes", "2", 1..=100, "Writes that a node may have in flight at once"),
        number(
            "heartbeats",
            "0",
            0..=100,
            "Heartbeat intervals, not counting the heartbeats sent on election",
        ),
        number("reads", "0", 0..=100, "Reads that clients send to leaders"),
        number("transfers", "0", 0..=100, "Leadership transfer requests"),
        number(
            "changes",
            "0",
            0..=100,
            "Requests to change the voters and learners in any way",
        ),
        number("write-errors", "0", 0..=100, "Writes that fail and are retried"),
        unset("batch", "N", "The most entries in one message").value_parser(value_parser!(u8).range(1..)),
        unset("duplicates", "N", "Duplicate deliveries per run; unlimited by default").value_parser(value_parser!(u8)),
        unset("snapshots", "N", "Take a snapshot every N entries, and compact the log")
            .value_parser(value_parser!(u8).range(1..)),
        flag("pre-vote", "Ask for pre-votes before elections"),
        flag("check-quorum", "Ignore candidates while a leader is active"),
        unset(
            "depth",
            "N",
            "Stop when all runs of this many steps are covered; some longer ones are too",
        )
        .value_parser(value_parser!(u32)),
        unset("time", "TIME", "Stop after this time").value_parser(parse_time),
        unset("memory", "SIZE", "Stop before the process uses more memory than this")
            .default_value("4GiB")
            .value_parser(parse_size),
        unset(
            "bug",
            "NAME",
            "Switch on a planted bug of the core (`squall list bugs`)",
        )
        .value_parser(parse_bug),
    ])
}

fn parse_bug(name: &str) -> Result<&'static PlantedBug, String> {
    let bug = raft_kv::bug(name).map_err(|error| error.to_string())?;
    if Scope::has(bug) {
        Ok(bug)
    } else if bug.is_gated() {
        Err("this bug waits for situations, which are not tracked here; use `squall explore --bug`".to_owned())
    } else {
        Err("this bug is in the service around the core, which is not searched; use `squall run --bug`".to_owned())
    }
}

fn carry_out(arguments: &ArgMatches, context: &CommandContext<'_>) -> CommandOutcome {
    let scope = scope(arguments);
    let bounds = Bounds {
        quotas: scope.quotas(),
        repeats: arguments
            .get_one("duplicates")
            .map_or(Repeats::Unlimited, |times| Repeats::AtMost(*times)),
        depth: arguments.get_one("depth").copied(),
        is_exact: false,
    };
    let (time, memory) = (
        arguments.get_one::<Duration>("time"),
        arguments.get_one::<u64>("memory"),
    );
    let watch = Stopwatch::start();
    let mut last_notice = Duration::ZERO;
    let mut stopped_by = "--depth";
    let mut keep_going = |progress: &Progress, jump: u64| {
        let elapsed = watch.elapsed();
        if elapsed > last_notice + Duration::from_secs(10) {
            last_notice = elapsed;
            let (states, depth) = (grouped(progress.states), progress.depth);
            context.progress(&format_args!("{states} states, runs of {depth} steps"));
        }
        let reasons = [
            (context.is_interrupted(), "a signal"),
            (time.is_some_and(|time| elapsed >= *time), "--time"),
            (
                memory.is_some_and(|most| memory_used().is_some_and(|used| used + jump + HEADROOM > *most)),
                "--memory",
            ),
        ];
        let reason = reasons.iter().find(|(holds, _)| *holds);
        reason.inspect(|(_, by)| stopped_by = by);
        reason.is_none()
    };
    let mut search = Search::new(&scope, bounds);
    let mut ending = search.run_foreseeing(&mut keep_going);
    let mut path = sentences(&search.path());
    let progress = search.progress();
    match ending {
        Ending::Violated(_) => drop(search),
        // The process is about to end, and freeing millions of states would keep a signal waiting for seconds.
        _ => std::mem::forget(search),
    }
    let mut is_shortest = false;
    if matches!(ending, Ending::Violated(_)) {
        let shorter = Bounds {
            depth: u32::try_from(path.len()).ok().map(|steps| steps - 1),
            is_exact: true,
            ..bounds
        };
        let mut search = Search::new(&scope, shorter);
        let found =
            search.run_foreseeing(|progress, jump| progress.states < STATES_FOR_SHORTER && keep_going(progress, jump));
        is_shortest = match &found {
            Ending::Stopped { .. } => Some(search.progress().depth) == shorter.depth,
            Ending::Complete | Ending::Violated(_) => true,
        };
        if matches!(found, Ending::Violated(_)) {
            path = sentences(&search.path());
            ending = found;
        }
    }
    let result = SearchReport {
        scope,
        bounds,
        progress,
        path,
        is_shortest,
        wall: watch.elapsed(),
        cpu: watch.cpu(),
        stopped_by,
        is_interrupted: context.is_interrupted(),
        ending,
    };
    CommandOutcome {
        ending: result.ended(),
        json: result.json(),
        text: result.text(),
    }
}

fn scope(arguments: &ArgMatches) -> Scope {
    let number = |name: &str| *arguments.get_one::<u8>(name).expect("it has a default");
    Scope {
        nodes: number("nodes").into(),
        terms: number("terms").into(),
        entries: number("entries"),
        heartbeats: number("heartbeats"),
        crashes: number("crashes"),
        writes: number("writes").into(),
        reads: number("reads"),
        transfers: number("transfers"),
        changes: number("changes"),
        write_errors: number("write-errors"),
        batch: arguments.get_one::<u8>("batch").copied().map(usize::from),
        pre_vote: arguments.get_flag("pre-vote"),
        check_quorum: arguments.get_flag("check-quorum"),
        snapshots: arguments.get_one::<u8>("snapshots").copied().map(u64::from),
        bug: arguments.get_one("bug").copied(),
    }
}

/// Returns the resident memory of this process in bytes, if the operating system reports it.
fn memory_used() -> Option<u64> {
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:"))?;
    let kib: u64 = line.trim().strip_suffix(" kB")?.trim().parse().ok()?;
    Some(kib * 1024)
}

/// The result of a search, ready to be printed.
struct SearchReport {
    scope: Scope,
    bounds: Bounds,
    progress: Progress,
    path: Vec<String>,
    /// Whether no shorter run violates a property.
    is_shortest: bool,
    wall: Duration,
    cpu: Option<Duration>,
    stopped_by: &'static str,
    is_interrupted: bool,
    ending: Ending<Box<Violation>>,
}

impl SearchReport {
    fn ended(&self) -> command::Ending {
        match self.ending {
            Ending::Complete => command::Ending::Passed,
            Ending::Violated(_) => command::Ending::Violated,
            Ending::Stopped { .. } if self.is_interrupted => command::Ending::Interrupted,
            Ending::Stopped { .. } => command::Ending::Inconclusive,
        }
    }

    /// Describes the bounds of the search.
    fn within(&self) -> String {
        let Scope { nodes, terms, .. } = self.scope;
        let mut parts = vec![counted(nodes as u64, "nodes"), counted(terms, "terms")];
        let quotas = QUOTA_NAMES.iter().zip(self.bounds.quotas).filter(|(_, most)| *most > 0);
        parts.extend(quotas.map(|(what, most)| counted(most.into(), what)));
        parts.push(format!(
            "{} in flight per node",
            counted(self.scope.writes as u64, "writes")
        ));
        if let Some(depth) = self.bounds.depth {
            parts.push(format!("{} at least", counted(depth.into(), "steps")));
        }
        if let Repeats::AtMost(times) = self.bounds.repeats {
            parts.push(match times {
                0 => "no message twice".to_owned(),
                times => format!("{} twice", counted(times.into(), "messages")),
            });
        }
        if let Some(entries) = self.scope.batch {
            parts.push(format!("{} per message", counted(entries as u64, "entries")));
        }
        if let Some(entries) = self.scope.snapshots {
            parts.push(format!("a snapshot after {}", counted(entries, "entries")));
        }
        let features = [
            (self.scope.pre_vote, "pre-votes"),
            (self.scope.check_quorum, "check-quorum"),
        ];
        parts.extend(
            features
                .into_iter()
                .filter(|(is_on, _)| *is_on)
                .map(|(_, name)| name.to_owned()),
        );
        parts.join(", ")
    }

    /// Returns the number of steps that each bound pruned.
    fn kept_out(&self) -> Vec<(&'static str, u64)> {
        let beyond = ("terms or writes", self.progress.beyond);
        let over_quota = QUOTA_NAMES.into_iter().zip(self.progress.over_quota);
        std::iter::once(beyond)
            .chain(over_quota)
            .filter(|(_, times)| *times > 0)
            .collect()
    }

    fn json(&self) -> Value {
        let (verdict, frontier, violation) = match &self.ending {
            Ending::Complete => ("complete", 0, None),
            Ending::Violated(violation) => ("violated", 0, Some(violation)),
            Ending::Stopped { frontier } => ("stopped", *frontier, None),
        };
        let bounds: serde_json::Map<String, Value> = QUOTA_NAMES
            .iter()
            .zip(self.bounds.quotas)
            .map(|(what, most)| (what.replace(' ', "_"), most.into()))
            .chain([
                ("nodes".to_owned(), self.scope.nodes.into()),
                ("terms".to_owned(), self.scope.terms.into()),
                ("writes".to_owned(), self.scope.writes.into()),
                ("steps".to_owned(), self.bounds.depth.into()),
                ("batch".to_owned(), self.scope.batch.into()),
                ("snapshot_after".to_owned(), self.scope.snapshots.into()),
                ("pre_vote".to_owned(), self.scope.pre_vote.into()),
                ("check_quorum".to_owned(), self.scope.check_quorum.into()),
                (
                    "repeats".to_owned(),
                    match self.bounds.repeats {
                        Repeats::Unlimited => Value::Null,
                        Repeats::AtMost(times) => times.into(),
                    },
                ),
            ])
            .collect();
        let kept_out: serde_json::Map<String, Value> = self
            .kept_out()
            .into_iter()
            .map(|(what, times)| (what.to_owned(), times.into()))
            .collect();
        json!({
            "schema": "squall-exhaust/1",
            "tool": squall_base::TOOL,
            "exit_code": self.ended().code(),
            "verdict": verdict,
            "bug": self.scope.bug.map(|bug| bug.id),
            "bounds": bounds,
            "depth": self.progress.depth,
            "states": self.progress.states,
            "distinct": {
                "nodes": self.progress.node_states,
                "networks": self.progress.networks,
                "judges": self.progress.judges,
            },
            "steps": self.progress.steps,
            "slept": self.progress.slept,
            "frontier": frontier,
            "kept_out": kept_out,
            "violation": violation,
            "path": self.path,
            "is_shortest": violation.is_some().then_some(self.is_shortest),
            "wall_ns": self.wall.as_nanos() as u64,
            "cpu_ns": self.cpu.map(|cpu| cpu.as_nanos() as u64),
        })
    }

    fn text(&self) -> String {
        let mut text = String::new();
        for (number, step) in (1..).zip(&self.path) {
            let _ = writeln!(text, "{number:4}. {step}");
        }
        let (states, depth) = (grouped(self.progress.states), self.progress.depth);
        if let Ending::Violated(violation) = &self.ending {
            let _ = writeln!(text, "\n{}\n", violation.message);
        }
        let _ = writeln!(text, "within    {}", self.within());
        // Omit the counts for quotas of zero.
        let may_be = |(what, _): &(&str, u64)| {
            let most = QUOTA_NAMES
                .iter()
                .zip(self.bounds.quotas)
                .find(|(name, _)| *name == what);
            most.is_none_or(|(_, most)| most > 0)
        };
        let kept_out = self.kept_out().into_iter().filter(may_be);
        let kept_out: Vec<String> = kept_out
            .map(|(what, times)| format!("{what} ({})", grouped(times)))
            .collect();
        if !kept_out.is_empty() {
            let _ = writeln!(text, "pruned    steps over the limit on {}", kept_out.join(", "));
        }
        let _ = writeln!(text, "searched  {states} states in {}", span(self.wall.as_nanos()));
        if let (Some(bug), false) = (self.scope.bug, matches!(self.ending, Ending::Violated(_))) {
            let _ = writeln!(
                text,
                "planted   {} is exposed by: {}; --help lists wider bounds",
                bug.id, bug.exposed_by
            );
        }
        let _ = match &self.ending {
            Ending::Complete => writeln!(
                text,
                "{GOOD}PASS{GOOD:#} no run within these bounds breaks any of {} properties: all {states} states, to depth {depth}",
                Scope::properties().len()
            ),
            Ending::Violated(violation) => writeln!(
                text,
                "{BAD}FAIL{BAD:#} {} after {}{}",
                violation.signature(),
                counted(self.path.len() as u64, "steps"),
                if self.is_shortest {
                    "; no shorter run breaks anything"
                } else {
                    "; there may be a shorter run"
                }
            ),
            Ending::Stopped { frontier } => writeln!(
                text,
                "{BAD}INCONCLUSIVE{BAD:#} stopped by {}: no violation in {states} states, to depth {depth}; {} more were reached but not expanded",
                self.stopped_by,
                grouped(*frontier)
            ),
        };
        text
    }
}

fn counted(count: u64, things: &str) -> String {
    let thing = match (count, things) {
        (1, "entries") => "entry",
        (1, "crashes") => "crash",
        (1, things) => things.trim_end_matches('s'),
        (_, things) => things,
    };
    format!("{} {thing}", grouped(count))
}
