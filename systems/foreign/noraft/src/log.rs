//! The log as it is sent and stored. The library knows a command only by its position; tracking its content is "the
//! user's responsibility", which [`Commands`] fulfils.

use noraft::{ClusterConfig, LogEntries, LogEntry, LogIndex, LogPosition, NodeId, Term};
use serde::{Deserialize, Serialize};
use squall::kit::{self, LogMark};
use squall::{logbook::Members, logbook::digest, prelude::*};
use std::collections::{BTreeMap, BTreeSet};

/// The commands, by log position: "a `LogPosition` uniquely identifies a `LogEntry` stored within a cluster".
pub(crate) type Commands = BTreeMap<LogPosition, Command>;

/// A record that is written atomically.
#[derive(Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Saved {
    /// Term and vote.
    pub hard: Option<(u64, Option<u64>)>,
    pub snapshot: Option<Snapshot>,
    /// Entries that replace everything after their previous position.
    pub entries: Option<Entries>,
}

/// The configuration and state as of a log entry.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Snapshot {
    pub last: LogMark,
    pub members: Configuration,
    pub state: kit::State,
}

/// Consecutive entries, and the position before them.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub struct Entries {
    prev: LogMark,
    entries: Vec<Entry>,
}

#[derive(Clone, PartialEq, Serialize, Deserialize)]
enum Entry {
    Term(u64),
    Members(Configuration),
    Command(Command),
}

/// Voters, new voters while joint, and non-voters.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Configuration([Vec<u64>; 3]);

impl Entries {
    pub(crate) fn pack(entries: &LogEntries, commands: &Commands) -> Self {
        let pack = |(at, entry)| match entry {
            LogEntry::Term(term) => Entry::Term(term.get()),
            LogEntry::ClusterConfig(config) => Entry::Members(Configuration::pack(&config)),
            LogEntry::Command => Entry::Command(commands[&at].clone()),
        };
        let prev = mark(entries.prev_position());
        let entries = entries.iter_with_positions().map(pack).collect();
        Self { prev, entries }
    }

    /// Converts to the library's type, storing the contents in `commands`.
    pub(crate) fn unpack(&self, commands: &mut Commands) -> LogEntries {
        let mut entries = LogEntries::new(position(self.prev));
        for entry in &self.entries {
            entries.push(match entry {
                Entry::Term(term) => LogEntry::Term(Term::new(*term)),
                Entry::Members(members) => LogEntry::ClusterConfig(members.unpack()),
                Entry::Command(_) => LogEntry::Command,
            });
            if let Entry::Command(command) = entry {
                commands.insert(entries.last_position(), command.clone());
            }
        }
        entries
    }
}

impl Configuration {
    pub(crate) fn pack(config: &ClusterConfig) -> Self {
        let lists = [&config.voters, &config.new_voters, &config.non_voters];
        Self(lists.map(|nodes| nodes.iter().map(|node| node.get()).collect()))
    }

    pub(crate) fn unpack(&self) -> ClusterConfig {
        let mut config = ClusterConfig::new();
        let convert = |ids: Vec<u64>| ids.into_iter().map(NodeId::new).collect();
        [config.voters, config.new_voters, config.non_voters] = self.0.clone().map(convert);
        config
    }

    /// Converts to the checkers' type, in which the voters of a joint configuration are the incoming ones.
    pub(crate) fn members(&self) -> Members {
        let mut members = Members::default();
        let convert = |ids: &Vec<u64>| ids.iter().map(|id| *id as u32).collect();
        [members.outgoing, members.voters, members.learners] = self.0.each_ref().map(convert);
        if members.voters.is_empty() {
            members.voters = std::mem::take(&mut members.outgoing);
        }
        members
    }
}

/// Returns the configuration that an operator asks for, or `None` if a change is in progress or nothing would change.
pub(crate) fn plan_change(now: &ClusterConfig, order: &Operation) -> Option<ClusterConfig> {
    let nodes = |ids: &BTreeSet<NodeId>| Vec::from_iter(ids.iter().map(|id| id.get() as u16));
    let ids = |nodes: Vec<u16>| BTreeSet::from_iter(nodes.into_iter().map(|node| NodeId::new(node.into())));
    let (voters, learners) = order.members_after(&nodes(&now.voters), &nodes(&now.non_voters))?;
    let (voters, mut next) = (ids(voters), now.clone());
    if voters != now.voters {
        next.new_voters = voters.clone();
    }
    // "A node is either a voter or a non-voter": a current voter can become a learner only after this change.
    next.non_voters = &ids(learners) - &now.voters;
    (!now.is_joint_consensus() && next != *now && !voters.is_empty()).then_some(next)
}

/// Returns an entry as the checkers see it, with the configuration in it.
pub(crate) fn describe(log: &LogEntries, index: u64, commands: &Commands) -> Option<(EntryMark, Option<Members>)> {
    let term = log.get_term(LogIndex::new(index))?.get();
    let at = position(LogMark { index, term });
    let config = match log.get_entry(at.index)? {
        LogEntry::ClusterConfig(config) => Some(Configuration::pack(&config)),
        _ => None,
    };
    let digest = digest(&kit::encode(&(commands.get(&at), &config)), 0);
    Some((EntryMark { index, term, digest }, config.map(|config| config.members())))
}

pub(crate) fn marks(log: &LogEntries, commands: &Commands) -> Vec<EntryMark> {
    let mark = |(at, _): (LogPosition, _)| Some(describe(log, at.index.get(), commands)?.0);
    log.iter_with_positions().filter_map(mark).collect()
}

pub(crate) fn mark(at: LogPosition) -> LogMark {
    let (index, term) = (at.index.get(), at.term.get());
    LogMark { index, term }
}

pub(crate) fn position(at: LogMark) -> LogPosition {
    LogPosition::new(Term::new(at.term), LogIndex::new(at.index))
}
