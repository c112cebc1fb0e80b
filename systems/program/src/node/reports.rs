//! What a node may tell `squall`: its role, its state, its events, its decisions and its log.
//!
//! `docs/reference/programs.md` is the specification. The reports about a log go into a [`Logbook`].

use super::Shared;
use super::line::parse_name;
use serde::Deserialize;
use serde_json::{Map, Value};
use simulator::trace::events::LogMark;
use squall_engine::checker::properties::Fact;
use squall_engine::logbook::{self, LogWrite, Logbook, Members, RecoveredState, Role};
use squall_engine::prelude::*;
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
        index: u64,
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

/// Converts entries, which must follow each other from one of the indexes `first`.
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
            Report::Decide { index, value } => {
                self.reached = self.reached.max(index);
                return value.map_or(Ok(()), |value| shared.decide(index, &value, ctx));
            }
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
                return self.take_of_log(report, ctx);
            }
        }
        Ok(())
    }

    /// Checks a report about the log and enters it into the logbook. A write then waits for the report of its sync.
    fn take_of_log<P: Process>(&mut self, report: Report, ctx: &mut Context<'_, P>) -> Result<(), Objection> {
        let count = ctx.nodes().len() as u16;
        let to_id = |name: String| {
            let id = parse_name(&name, 'n', count).map(u32::from);
            id.ok_or_else(|| Objection::Unfit("it names a node that does not exist".to_owned()))
        };
        let to_vote = |vote: Option<String>| vote.filter(|name| !name.is_empty()).map(to_id).transpose();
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
            let found = RecoveredState {
                term,
                vote: to_vote(vote)?,
                snapshot: if snapshot.index == 0 {
                    LogMark::default()
                } else {
                    snapshot.to_last()?
                },
                entries: to_entries(&entries.unwrap_or_default(), snapshot.index + 1..=snapshot.index + 1)?,
                commit: snapshot.index,
            };
            // The checkers may have been told of an empty boot. If there was something to recover, tell them again.
            self.is_announced &= found.term == 0 && found.entries.is_empty() && snapshot.index == 0;
            self.book = Some(Logbook::new(found, ctx).hiding_lone_wins());
            return Ok(());
        }
        if self.book.is_none() && self.owes_recovery {
            let what = "after a restart, the first report about the log must be `recovered`";
            return Err(Objection::Unfit(what.to_owned()));
        }
        let book = self
            .book
            .get_or_insert_with(|| Logbook::new(RecoveredState::default(), ctx).hiding_lone_wins());
        let mut write = LogWrite::default();
        let sync = match report {
            Report::Role { role, term, vote, sync } => {
                let term = term.unwrap_or(0);
                let vote = to_vote(vote)?;
                book.set_role(parse_role(&role).unwrap_or(Role::Follower), term, vote, ctx);
                write.hard = Some((term, vote));
                sync
            }
            Report::Append { entries, sync } => {
                write.entries = to_entries(&entries, self.snapshot + 1..=book.progress().has + 1)?;
                book.appended(&write.entries, ctx);
                sync
            }
            Report::Install { last, sync } => {
                write.installed = Some(last.to_last()?);
                self.snapshot = last.index;
                book.installed(last.to_last()?, ctx);
                sync
            }
            Report::Synced { sync } => {
                while let Some((_, write)) = self.unsynced.pop_front_if(|(number, _)| *number <= sync) {
                    book.durable(write);
                }
                return Ok(());
            }
            Report::Commit { index } if index > NUMBER_MAX => {
                return Err(Objection::Unfit(format!("an index is at most {NUMBER_MAX}")));
            }
            Report::Commit { index } => {
                book.committed(index, ctx);
                return Ok(());
            }
            Report::Apply { entry, state } => {
                book.applied(entry.to_entry()?, hash(&state), ctx);
                return Ok(());
            }
            Report::Members {
                index,
                voters,
                learners,
            } => {
                let members = Members {
                    voters: voters.into_iter().map(to_id).collect::<Result<_, _>>()?,
                    outgoing: Vec::new(),
                    learners: learners.into_iter().flatten().map(to_id).collect::<Result<_, _>>()?,
                };
                book.configured(index, &members, ctx);
                return Ok(());
            }
            _ => unreachable!("the other reports are not about a log"),
        };
        // A write without a sync of its own is durable as soon as all before it are.
        match sync.or_else(|| self.unsynced.back().map(|(sync, _)| *sync)) {
            Some(sync) => self.unsynced.push_back((sync, write)),
            None => book.durable(write),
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
    /// Records that the node of `ctx` has decided on `value` for `index`.
    fn decide<P: Process>(&mut self, index: u64, value: &Value, ctx: &mut Context<'_, P>) -> Result<(), Objection> {
        ctx.trace("decide", || serde_json::json!({ "index": index, "value": value }));
        let (first, before) = self.decided.entry(index).or_insert_with(|| (ctx.id(), value.clone()));
        if before == value {
            return Ok(());
        }
        let value = value.to_string();
        let before = before.to_string();
        let same = value
            .chars()
            .zip(before.chars())
            .take_while(|(one, other)| one == other)
            .count();
        // Long values are shown from shortly before the place where they differ.
        let skipped = same.saturating_sub(40);
        let value = excerpt(&value, skipped);
        let before = excerpt(&before, skipped);
        Err(Objection::Differs(format!(
            "decided {value} at index {index}, where {first} has decided {before}"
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
