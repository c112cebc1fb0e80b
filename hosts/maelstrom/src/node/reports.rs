//! What a node may tell `squall`: its role, its state, its events, its decisions and its log.
//!
//! `docs/reference/programs.md` is the specification. The reports about a log go into a [`Logbook`], which turns them
//! into observations for the checkers of replicated logs.

use super::Shared;
use super::line::parse_name;
use serde::Deserialize;
use serde_json::{Map, Value};
use simulator::trace::events::LogMark;
use squall_engine::checker::properties::Fact;
use squall_run::logbook::{self, LogWrite, Logbook, Members, RecoveredState, Role};
use squall_run::prelude::*;
use std::collections::VecDeque;

/// The greatest index or term. The checkers keep an entry for each index.
const NUMBER_MAX: u64 = 1 << 24;

#[derive(Debug, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Report {
    Role {
        role: String,
        term: Option<u64>,
        vote: Option<String>,
        sync: Option<u64>,
    },
    State {
        state: Value,
    },
    Event {
        name: String,
        #[serde(flatten)]
        fields: Map<String, Value>,
    },
    Fail {
        text: String,
    },
    Decide {
        index: Option<u64>,
        /// Any JSON, since beside an index it is a spare field.
        key: Option<Value>,
        value: Option<Value>,
    },
    Recovered {
        #[serde(default)]
        term: u64,
        vote: Option<String>,
        #[serde(default)]
        snapshot: Mark,
        entries: Option<Vec<Mark>>,
    },
    Append {
        entries: Vec<Mark>,
        sync: Option<u64>,
    },
    Synced {
        sync: u64,
    },
    Commit {
        index: u64,
    },
    Apply {
        #[serde(flatten)]
        entry: Mark,
        #[serde(default)]
        state: Value,
    },
    Install {
        #[serde(flatten)]
        last: Mark,
        sync: Option<u64>,
    },
    Members {
        index: u64,
        voters: Vec<String>,
        learners: Option<Vec<String>>,
    },
}

/// What a decision is about.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Slot {
    Index(u64),
    Key(String),
}

/// An entry of a log, or the last one in a snapshot.
#[derive(Debug, Default, Deserialize)]
struct Mark {
    index: u64,
    term: u64,
    #[serde(default)]
    data: Value,
}

impl Mark {
    fn to_entry(&self) -> Result<EntryMark, Objection> {
        if !(1..=NUMBER_MAX).contains(&self.index) {
            return Err(Objection::Unfit(format!("an index lies between 1 and {NUMBER_MAX}")));
        }
        let index = self.index;
        let term = self.term;
        let digest = hash(&self.data);
        Ok(EntryMark { index, term, digest })
    }

    fn to_last(&self) -> Result<LogMark, Objection> {
        let EntryMark { index, term, .. } = self.to_entry()?;
        Ok(LogMark { index, term })
    }
}

fn hash(value: &Value) -> u64 {
    logbook::digest(value.to_string().as_bytes(), 0)
}

/// Converts entries. Their indexes must be consecutive, and the lowest must lie in the range `first`.
fn to_entries(marks: &[Mark], first: std::ops::RangeInclusive<u64>) -> Result<Vec<EntryMark>, Objection> {
    let entries: Vec<EntryMark> = marks.iter().map(Mark::to_entry).collect::<Result<_, _>>()?;
    let follows = entries.windows(2).all(|pair| pair[0].index + 1 == pair[1].index);
    if follows && entries.first().is_none_or(|entry| first.contains(&entry.index)) {
        Ok(entries)
    } else {
        Err(Objection::Unfit(format!(
            "entries must be consecutive, and begin at an index from {} to {}",
            first.start(),
            first.end()
        )))
    }
}

/// Why a report ends the run.
#[derive(Debug)]
pub(super) enum Objection {
    /// It breaks the protocol, as described.
    Unfit(String),
    /// The node says that something is wrong.
    Failed(String),
    /// The node has decided on another value than some node before it.
    Differs(String),
}

/// What a node has reported since it booted.
#[derive(Debug, Default)]
pub(crate) struct Reports {
    pub status: Option<NodeStatus>,
    pub state: Option<Value>,
    /// The last index that the node has decided or applied.
    reached: u64,
    book: Option<Logbook>,
    /// The writes that are not durable yet, each with the number of its sync.
    unsynced: VecDeque<(u64, LogWrite)>,
    /// The last index in the node's snapshot, or 0 if it has none.
    snapshot: u64,
    /// Whether the checkers have been told of this boot.
    is_announced: bool,
    /// Whether the node reported a log before this boot, so that only it knows what it has recovered.
    owes_recovery: bool,
}

impl Reports {
    pub(super) fn new(owes_recovery: bool) -> Self {
        Self {
            owes_recovery,
            ..Self::default()
        }
    }

    pub(crate) fn progress(&self) -> NodeProgress {
        let of_log = self.book.as_ref().map(Logbook::progress).unwrap_or_default();
        NodeProgress {
            has: of_log.has.max(self.reached),
            applied: of_log.applied.max(self.reached),
            decided: of_log.decided.max(self.reached),
            ..of_log
        }
    }

    /// Records that the node sends a message, from which others could learn that it leads.
    pub(super) fn note_message(&mut self) {
        self.book.iter_mut().for_each(Logbook::reveal_win);
    }

    /// Returns the members that the node has reported, if it has.
    pub(super) fn members(&self) -> Option<&Members> {
        self.book.as_ref().map(Logbook::members)
    }

    /// Handles one message to `squall`.
    pub(super) fn take<P: Process>(
        &mut self,
        body: Value,
        shared: &mut Shared,
        ctx: &mut Context<'_, P>,
    ) -> Result<(), Objection> {
        match serde_json::from_value(body).map_err(|error| Objection::Unfit(error.to_string()))? {
            Report::State { state } => self.state = Some(state),
            Report::Event { name, fields } => ctx.trace(shared.words.admit(&name, "event"), || fields),
            Report::Fail { text } => return Err(Objection::Failed(text)),
            Report::Decide {
                index: Some(index),
                value,
                ..
            } => {
                self.reached = self.reached.max(index);
                // Without a value, the report only shows progress, and there is nothing to compare with other nodes.
                return value.map_or(Ok(()), |value| shared.decide(Slot::Index(index), &value, ctx));
            }
            // Keys have no order, so they say nothing of how far the node is.
            Report::Decide {
                key: Some(Value::String(key)),
                value: Some(value),
                ..
            } => return shared.decide(Slot::Key(key), &value, ctx),
            Report::Decide { .. } => {
                let what = "`decide` needs an `index`, or a text as `key` and a `value` other than null";
                return Err(Objection::Unfit(what.to_owned()));
            }
            // All others are about the log, except that a role may be just a label.
            report => {
                if let Report::Role { role, term, .. } = &report {
                    self.status = Some(NodeStatus {
                        word: shared.words.admit(role, "other"),
                        epoch: term.unwrap_or(0),
                        is_primary: Some(matches!(&**role, "leader" | "primary")),
                    });
                    // Only one of Raft's roles, with a term, is also a report about the log.
                    if term.is_none() || parse_role(role).is_none() {
                        return Ok(());
                    }
                }
                shared.with_logs.insert(ctx.id());
                return self.take_log_report(report, ctx);
            }
        }
        Ok(())
    }

    /// Starts the logbook with what the node has found on its disk.
    fn open_recovered_log<P: Process>(&mut self, found: RecoveredState, ctx: &mut Context<'_, P>) {
        // The checkers may have been told of an empty boot. If there was something to recover, tell them again.
        if found.term > 0 || !found.entries.is_empty() || found.snapshot.index > 0 {
            self.is_announced = false;
        }
        self.book = Some(open_logbook(found, ctx));
    }

    /// Checks a report about the log and enters it into the logbook, from which the checkers learn of it.
    ///
    /// A node numbers its syncs. The report of a write may name the sync that will make it durable, and the write then
    /// waits in `unsynced` until the node reports that number as `Synced`.
    fn take_log_report<P: Process>(&mut self, report: Report, ctx: &mut Context<'_, P>) -> Result<(), Objection> {
        let node_count = ctx.nodes().len() as u16;
        if let Report::Recovered {
            term,
            vote,
            snapshot,
            entries,
        } = report
        {
            if self.book.is_some() {
                return Err(Objection::Unfit("it must be the first report about the log".to_owned()));
            }
            self.snapshot = snapshot.index;
            let first_index = snapshot.index + 1;
            let found = RecoveredState {
                term,
                vote: parse_vote(vote, node_count)?,
                // A node without a snapshot reports index 0.
                snapshot: if snapshot.index == 0 {
                    LogMark::default()
                } else {
                    snapshot.to_last()?
                },
                entries: to_entries(&entries.unwrap_or_default(), first_index..=first_index)?,
                commit: snapshot.index,
            };
            self.open_recovered_log(found, ctx);
            return Ok(());
        }
        if self.book.is_none() && self.owes_recovery {
            let what = "after a restart, the first report about the log must be `recovered`";
            return Err(Objection::Unfit(what.to_owned()));
        }
        let book = self
            .book
            .get_or_insert_with(|| open_logbook(RecoveredState::default(), ctx));
        match report {
            Report::Role { role, term, vote, sync } => {
                let term = term.unwrap_or(0);
                let vote = parse_vote(vote, node_count)?;
                book.set_role(parse_role(&role).unwrap_or(Role::Follower), term, vote, ctx);
                let write = LogWrite {
                    hard: Some((term, vote)),
                    ..LogWrite::default()
                };
                queue_write(&mut self.unsynced, sync, write, book);
            }
            Report::Append { entries, sync } => {
                // They may replace any entries after the snapshot, but must leave no gap at the end of the log.
                let last_index = book.progress().has;
                let entries = to_entries(&entries, self.snapshot + 1..=last_index + 1)?;
                book.appended(&entries, ctx);
                let write = LogWrite {
                    entries,
                    ..LogWrite::default()
                };
                queue_write(&mut self.unsynced, sync, write, book);
            }
            Report::Install { last, sync } => {
                let last = last.to_last()?;
                self.snapshot = last.index;
                book.installed(last, ctx);
                let write = LogWrite {
                    installed: Some(last),
                    ..LogWrite::default()
                };
                queue_write(&mut self.unsynced, sync, write, book);
            }
            Report::Synced { sync } => {
                while let Some((_, synced)) = self.unsynced.pop_front_if(|(number, _)| *number <= sync) {
                    book.durable(synced);
                }
            }
            Report::Commit { index } if index > NUMBER_MAX => {
                return Err(Objection::Unfit(format!("an index is at most {NUMBER_MAX}")));
            }
            Report::Commit { index } => {
                book.committed(index, ctx);
            }
            Report::Apply { entry, state } => {
                book.applied(entry.to_entry()?, hash(&state), ctx);
            }
            Report::Members {
                index,
                voters,
                learners,
            } => {
                let members = Members {
                    voters: parse_nodes(&voters, node_count)?,
                    outgoing: Vec::new(),
                    learners: parse_nodes(&learners.unwrap_or_default(), node_count)?,
                };
                book.configured(index, &members, ctx);
            }
            _ => unreachable!("the other reports are not about a log"),
        }
        Ok(())
    }

    /// Passes the observations on. The checkers hear of a boot at once, unless the node has a log to recover.
    pub(super) fn tell<T: Reporter>(&mut self, tell: &mut T) -> Result<(), T::Stop> {
        let is_announced = &mut self.is_announced;
        let mut once = BootOnce { tell, is_announced };
        match &mut self.book {
            Some(book) => book.tell(&mut once),
            None if self.owes_recovery => Ok(()),
            None => once.observation(&Observation::Booted {
                term: 0,
                voted_for: None,
                snapshot: 0,
                entries: &[],
            }),
        }
    }
}

/// Begins the logbook of a boot. A sole voter elects itself before its term is durable, so its win counts only once it
/// syncs, commits or sends a message.
fn open_logbook<P: Process>(recovered: RecoveredState, ctx: &mut Context<'_, P>) -> Logbook {
    Logbook::new(recovered, ctx).hiding_lone_wins()
}

fn parse_node(name: &str, node_count: u16) -> Result<u32, Objection> {
    let id = parse_name(name, 'n', node_count).map(u32::from);
    id.ok_or_else(|| Objection::Unfit("it names a node that does not exist".to_owned()))
}

fn parse_nodes(names: &[String], node_count: u16) -> Result<Vec<u32>, Objection> {
    names.iter().map(|name| parse_node(name, node_count)).collect()
}

/// An empty name stands for no vote, as a missing one does.
fn parse_vote(vote: Option<String>, node_count: u16) -> Result<Option<u32>, Objection> {
    vote.filter(|name| !name.is_empty())
        .map(|name| parse_node(&name, node_count))
        .transpose()
}

fn parse_role(role: &str) -> Option<Role> {
    Some(match role {
        "follower" => Role::Follower,
        "learner" => Role::Learner,
        "pre-candidate" => Role::PreCandidate,
        "candidate" => Role::Candidate,
        "leader" => Role::Leader,
        _ => return None,
    })
}

/// Passes on everything but a boot that the checkers know of.
struct BootOnce<'a, T> {
    tell: &'a mut T,
    is_announced: &'a mut bool,
}

impl<T: Reporter> Reporter for BootOnce<'_, T> {
    type Stop = T::Stop;

    fn observation(&mut self, observation: &Observation<'_>) -> Result<(), T::Stop> {
        if matches!(observation, Observation::Booted { .. }) && std::mem::replace(self.is_announced, true) {
            Ok(())
        } else {
            self.tell.observation(observation)
        }
    }

    fn fact(&mut self, fact: &Fact) -> Result<(), T::Stop> {
        self.tell.fact(fact)
    }

    fn sometimes(&mut self, name: &str) {
        self.tell.sometimes(name);
    }

    fn signal(&mut self, signal: ServiceSignal) {
        self.tell.signal(signal);
    }
}

impl Shared {
    /// Records that the node of `ctx` has decided on `value` for `slot`. Fails if an earlier decision differs.
    fn decide<P: Process>(&mut self, slot: Slot, value: &Value, ctx: &mut Context<'_, P>) -> Result<(), Objection> {
        ctx.trace("decide", || match &slot {
            Slot::Index(index) => serde_json::json!({ "index": index, "value": value }),
            Slot::Key(key) => serde_json::json!({ "key": key, "value": value }),
        });
        let Some((first, before)) = self.decided.get(&slot) else {
            self.decided.insert(slot, (ctx.id(), value.clone()));
            return Ok(());
        };
        if before == value {
            return Ok(());
        }
        let value = value.to_string();
        let before = before.to_string();
        let common_prefix = value
            .chars()
            .zip(before.chars())
            .take_while(|(one, other)| one == other)
            .count();
        // Long values are shown from shortly before the place where they differ.
        let skipped = common_prefix.saturating_sub(40);
        let value = excerpt(&value, skipped);
        let before = excerpt(&before, skipped);
        let place = match slot {
            Slot::Index(index) => format!("at index {index}"),
            Slot::Key(key) => format!("for the key {}", excerpt(&Value::String(key).to_string(), 0)),
        };
        Err(Objection::Differs(format!(
            "decided {value} {place}, where {first} has decided {before}"
        )))
    }
}

/// Returns some characters of `text` after the first `skipped`, with an ellipsis at each end that is cut.
fn excerpt(text: &str, skipped: usize) -> String {
    const SHOWN: usize = 64;
    let shown: String = text.chars().skip(skipped).take(SHOWN).collect();
    let start = if skipped > 0 { "…" } else { "" };
    let end = if text.chars().count() > skipped + SHOWN {
        "…"
    } else {
        ""
    };
    format!("{start}{shown}{end}")
}

/// Has a write wait for the sync with this number.
fn queue_write(unsynced: &mut VecDeque<(u64, LogWrite)>, sync: Option<u64>, write: LogWrite, book: &mut Logbook) {
    // A write without a sync of its own is durable as soon as all before it are.
    match sync.or_else(|| unsynced.back().map(|(sync, _)| *sync)) {
        Some(sync) => unsynced.push_back((sync, write)),
        None => book.durable(write),
    }
}
