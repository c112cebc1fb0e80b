//! Log entries as they are sent and stored. The library knows a command only by its position; tracking its content is
//! "the user's responsibility", which [`Commands`] fulfils.

use noraft::{ClusterConfig, LogEntries, LogEntry, LogIndex, LogPosition, NodeId, Term};
use serde::{Deserialize, Serialize};
use squall::logbook::{Members, digest};
use squall::prelude::{Command, EntryMark};
use squall::simulator::trace::events::LogMark;
use std::collections::BTreeMap;

/// The commands, by log position: "a `LogPosition` uniquely identifies a `LogEntry` stored within a cluster".
pub(crate) type Commands = BTreeMap<LogPosition, Command>;

/// A log entry, including its content.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Entry {
    /// A leader's first entry in its term.
    Term(u64),
    /// A membership change.
    Members(Configuration),
    /// An operation of a client.
    Command(Command),
}

/// Voters, new voters while joint, and non-voters.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Configuration([Vec<u64>; 3]);

/// Consecutive entries, and the position before them.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Entries {
    prev: LogMark,
    entries: Vec<Entry>,
}

impl Entries {
    pub(crate) fn of(entries: &LogEntries, commands: &Commands) -> Self {
        let full = |(at, entry)| match entry {
            LogEntry::Term(term) => Entry::Term(term.get()),
            LogEntry::ClusterConfig(config) => Entry::Members(Configuration::of(&config)),
            LogEntry::Command => Entry::Command(commands[&at].clone()),
        };
        Self {
            prev: mark(entries.prev_position()),
            entries: entries.iter_with_positions().map(full).collect(),
        }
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

    /// Converts to the checkers' type.
    pub(crate) fn marks(&self) -> Vec<EntryMark> {
        let mut term = self.prev.term;
        let marks = (self.prev.index + 1..).zip(&self.entries).map(|(index, entry)| {
            if let Entry::Term(new) = entry {
                term = *new;
            }
            let content = postcard::to_allocvec(entry).expect("texts and numbers can be encoded");
            let digest = digest(&content, 0);
            EntryMark { index, term, digest }
        });
        marks.collect()
    }

    /// Iterates over the configuration entries and their indices.
    pub(crate) fn configurations(&self) -> impl Iterator<Item = (u64, &Configuration)> {
        let entries = (self.prev.index + 1..).zip(&self.entries);
        entries.filter_map(|(index, entry)| match entry {
            Entry::Members(members) => Some((index, members)),
            _ => None,
        })
    }
}

impl Configuration {
    pub(crate) fn of(config: &ClusterConfig) -> Self {
        let lists = [&config.voters, &config.new_voters, &config.non_voters];
        Self(lists.map(|nodes| nodes.iter().map(|node| node.get()).collect()))
    }

    pub(crate) fn unpack(&self) -> ClusterConfig {
        let [voters, new_voters, non_voters] = self
            .0
            .each_ref()
            .map(|nodes| nodes.iter().map(|id| NodeId::new(*id)).collect());
        ClusterConfig {
            voters,
            new_voters,
            non_voters,
        }
    }

    /// Converts to the checkers' type, in which `voters` of a joint configuration are the incoming ones.
    pub(crate) fn told(&self) -> Members {
        let [voters, new_voters, learners] = self
            .0
            .each_ref()
            .map(|nodes| nodes.iter().map(|id| *id as u32).collect::<Vec<_>>());
        match new_voters.is_empty() {
            true => Members {
                voters,
                outgoing: Vec::new(),
                learners,
            },
            false => Members {
                voters: new_voters,
                outgoing: voters,
                learners,
            },
        }
    }
}

pub(crate) fn mark(at: LogPosition) -> LogMark {
    LogMark {
        index: at.index.get(),
        term: at.term.get(),
    }
}

pub(crate) fn position(at: LogMark) -> LogPosition {
    LogPosition::new(Term::new(at.term), LogIndex::new(at.index))
}
