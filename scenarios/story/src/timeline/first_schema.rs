//! Reads a trace of `squall-trace/1`, in which nodes reported less than they do now.
//!
//! The reader has migrated what it can event by event. This module owns what takes the whole trace: the violation,
//! whose rule is in the footer; the terms of a log, which follow from the entries delivered; and the length of a
//! recovered log, which its next change tells. `caveats` tells the user where the trace is silent.

use super::Row;
use super::life::Life;
use super::state::{self, DisplayStatus, Node, NodeState, ReportedState, term_at};
use crate::chronicle::{Chronicle, Event};
use serde_json::Value;
use simulator::trace::events::{LogMark, RetainedLog, TracedRole, Violated};
use simulator::trace::format::NO_VOTE;

/// What such a trace lacks, for the user.
pub const CAVEAT: &str = "this trace has the schema squall-trace/1, which records no members, leases, compactions, \
    recovered state or check of the history: the terms in a log are worked out from the entries delivered, and a \
    restarted node may be shown as it last reported; replay it with --trace for a full one";

/// Returns [`CAVEAT`], and a sentence for each node whose term and vote at `focus` date from before its restart.
pub(crate) fn caveats(timeline: &Chronicle, focus: Row) -> Vec<String> {
    let stale = |lane: usize| {
        let mut events = timeline.events[..=focus].iter().rev();
        let tells = |event: &&Event| matches!(&*event.kind, "role" | "restart" | "crash");
        let last = events.find(|event| tells(event) && timeline.lane_of(event) == Some(lane))?;
        (last.kind == "restart").then(|| {
            format!(
                "{} has not reported its term since it restarted (#{}): it may have recovered an older term, vote or log",
                timeline.lanes[lane], last.seq
            )
        })
    };
    let mut caveats = vec![CAVEAT.to_owned()];
    caveats.extend((0..timeline.nodes()).filter_map(stale));
    caveats
}

/// Returns whether the trace has the first schema and a node has reported nothing between its restart and `focus`.
pub(crate) fn is_unknown(timeline: &Chronicle, lane: usize, focus: Row) -> bool {
    const REPORTS: [&str; 8] = [
        "restart", "role", "vote", "append", "truncate", "install", "commit", "apply",
    ];
    let is_report = |event: &&Event| REPORTS.contains(&&*event.kind) && timeline.lane_of(event) == Some(lane);
    let last = || timeline.events[..=focus].iter().rev().find(is_report);
    timeline.header.is_first_schema() && last().is_some_and(|event| event.kind == "restart")
}

/// Returns the first event of the step that a violation judged. It was noted right after that step, without a cause.
pub(crate) fn find_judged(timeline: &Chronicle, violation: Row) -> Option<Row> {
    let events = &timeline.events;
    let node = events[violation].node;
    // The violation of a client's view has no place, and follows the response that showed it.
    let mut row = events[..violation]
        .iter()
        .rposition(|event| node.is_none() || event.node == node)?;
    while let Some(cause) = timeline.cause(row) {
        let event = &events[row];
        let starts_step = matches!(
            &*event.kind,
            "deliver" | "request" | "response" | "restart" | "sync" | "sync-failed" | "worked"
        ) || (event.kind == "timer" && event.node.is_some());
        if starts_step || events[cause].t != event.t || events[cause].place() != event.place() {
            break;
        }
        row = cause;
    }
    Some(row)
}

/// Returns the violation. It names no entries, no operations and no node but the one that was judged.
pub(crate) fn read_violation(timeline: &Chronicle) -> Option<Violated> {
    let row = timeline.events.iter().rposition(|event| event.kind == "violation")?;
    let event = &timeline.events[row];
    let property = event.fields.text("property")?;
    let rule = timeline.footer.verdict.strip_prefix(&format!("{property}/"));
    Some(Violated {
        // A trace that is cut short has no footer.
        rule: rule.unwrap_or("?").to_owned(),
        property,
        message: event.fields.text("message")?,
        event: timeline.events[timeline.cause(row).unwrap_or(row)].seq,
        at: event.t,
        nodes: event.node.map(u64::from).into_iter().collect(),
        entries: Vec::new(),
        operations: Vec::new(),
    })
}

/// Returns the state changes of all nodes, indexed by lane.
pub(super) fn lives(timeline: &Chronicle) -> Vec<Life> {
    // Nodes did not report that they start as followers.
    let started = match ReportedState::detect(timeline).roles {
        true => DisplayStatus::Role(TracedRole::Follower),
        false => DisplayStatus::Up,
    };
    let mut lives = vec![Life::default(); timeline.nodes()];
    let mut nodes = vec![Node::default(); lives.len()];
    for (row, event) in timeline.events.iter().enumerate() {
        let Some(lane) = timeline.lane_of(event).filter(|lane| *lane < lives.len()) else {
            continue;
        };
        let node = &mut nodes[lane];
        match &*event.kind {
            "boot" => node.state.stand = started,
            "restart" => {
                restart(node, &lives[lane], &timeline.events[row..]);
                node.state.stand = started;
            }
            _ => take(node, event, timeline.cause(row).map(|cause| &timeline.events[cause])),
        }
        node.state.last = node.log.last();
        lives[lane].note(row, node);
    }
    lives
}

/// Applies an event of a node other than its start.
fn take(node: &mut Node, event: &Event, cause: Option<&Event>) {
    let number = |name| event.fields.number(name);
    match &*event.kind {
        "role" => {
            // A vote was reported when its candidate changed, so the same candidate in the next term has no event.
            let vote = node.state.vote;
            node.take(&event.restore());
            node.state.vote = vote;
        }
        NO_VOTE => node.state.vote = None,
        "wiped" => {
            node.log = RetainedLog::default();
            node.state = NodeState {
                stand: node.state.stand,
                ..NodeState::default()
            };
        }
        "snapshot" => node.state.snapshot = number("index").unwrap_or(node.state.snapshot),
        "install" => {
            let (Some(index), Some(term)) = (number("index"), number("term")) else {
                return;
            };
            if term_at(&node.log, index) != Some(term) {
                node.log = end_at(LogMark { index, term });
            }
            (node.state.snapshot, node.state.commit, node.state.applied) = (index, index, index);
        }
        // Entries that replace as many others change no length, so only their write shows that they were accepted.
        "write" => {
            if let Some(delivered) = cause
                .and_then(Delivered::read)
                .filter(|delivered| delivered.replaces(node))
            {
                delivered.entries.iter().for_each(|entry| put(&mut node.log, *entry));
            }
        }
        "append" | "truncate" => {
            let Some(last) = number("last") else { return };
            let entries = cause.and_then(Delivered::read).map(|delivered| delivered.entries);
            let entries = entries.unwrap_or_default();
            entries.iter().for_each(|entry| put(&mut node.log, *entry));
            if let Some(term) = number("term") {
                // What a node appends without having been sent it, it appends as the leader of one term.
                if entries.is_empty() && number("was") == Some(node.log.last()) {
                    let was = node.log.last();
                    state::append(&mut node.log, was, vec![(term, last)]);
                }
                put(&mut node.log, LogMark { index: last, term });
            }
            state::truncate(&mut node.log, last);
        }
        _ if state::is_traffic(event) => {}
        _ => node.take(&event.restore()),
    }
}

/// Restarts a node with what it last reported, corrected by what it reports next. `events` starts with the restart.
fn restart(node: &mut Node, life: &Life, events: &[Event]) {
    let own = events.iter().filter(|event| event.node == events[0].node);
    let until_crash = || own.clone().take_while(|event| event.kind != "crash");
    // The first change of a number says what it was before, unless a snapshot was installed first.
    let recovered = |kinds: &[&str]| {
        let first = until_crash().find(|event| event.kind == "install" || kinds.contains(&&*event.kind))?;
        first.fields.number("was")
    };
    let snapshot = recovered(&["commit"]).unwrap_or(node.state.snapshot);
    (node.state.snapshot, node.state.commit, node.state.applied) = (snapshot, snapshot, snapshot);
    if let Some(last) = recovered(&["append", "truncate"]) {
        // The log may be longer than before the crash, if its truncation was not durable.
        let mut logs = life.logs_until(Row::MAX).rev().map(|(_, log)| log);
        let fitting = logs.find(|log| (log.start.index..=log.last()).contains(&last));
        node.log = fitting.unwrap_or_else(|| end_at(LogMark { index: last, term: 0 }));
        state::truncate(&mut node.log, last);
    }
}

/// Returns a log of which only the last entry is known.
fn end_at(start: LogMark) -> RetainedLog {
    RetainedLog {
        start,
        terms: Vec::new(),
    }
}

/// Puts an entry into a log as Raft does: an entry that conflicts with it goes, with all that follow.
fn put(log: &mut RetainedLog, entry: LogMark) {
    if entry.index <= log.start.index || term_at(log, entry.index) == Some(entry.term) {
        return;
    }
    if entry.index - 1 > log.last() {
        *log = end_at(entry);
    } else {
        state::append(log, entry.index - 1, vec![(entry.term, entry.index)]);
    }
}

/// The entries that a leader's message delivered.
struct Delivered {
    term: u64,
    previous: LogMark,
    entries: Vec<LogMark>,
}

impl Delivered {
    fn read(event: &Event) -> Option<Self> {
        let message = (event.kind == "deliver").then(|| event.fields.value("message"))??;
        let mark = |value: &Value| {
            Some(LogMark {
                index: value["index"].as_u64()?,
                term: value["term"].as_u64()?,
            })
        };
        Some(Self {
            term: message["term"].as_u64()?,
            previous: mark(&message["body"]["prev"])?,
            entries: message["body"]["entries"].as_array()?.iter().filter_map(mark).collect(),
        })
    }

    /// Returns whether Raft makes the node replace entries by these.
    fn replaces(&self, node: &Node) -> bool {
        let LogMark { index, term } = self.previous;
        let follows = index == 0 || term_at(&node.log, index) == Some(term);
        let conflicts = |entry: &LogMark| term_at(&node.log, entry.index).is_some_and(|own| own != entry.term);
        self.term >= node.state.term && follows && self.entries.iter().any(conflicts)
    }
}
