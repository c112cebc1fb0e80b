//! Checks that replicas agree by value: in their replies, and in their state after the same entry.
//!
//! The check runs replicas of its own, the *witnesses*, which execute each command when the first node does. Each has
//! its own hashers and reads the clock at its own moment. Three nodes often pick the same key of a small hash map by
//! chance, and a dozen witnesses hardly ever do. So a run fails at the same entry each time, and can be shrunk.
//!
//! A state of more than 128 bytes is compared between replicas less often, and a state of more than 256 bytes gets
//! fewer serialisation round trips. Every real snapshot and every command's reply is checked.
//!
//! A capsule cannot hold a request that its encoding changes, so its replay draws that request again.

use super::difference::{is_same, name_field};
use super::show::show;
use crate::machine::Simulated;
use raft_core::replica::decode_command;
use raft_core::{Entry, Index};
use squall::simulator::NodeId;
use squall::system::Broken;
use std::collections::{BTreeMap, VecDeque};

pub(crate) const REPLICAS_AGREE: &str = "replicas-agree";

const WITNESSES: usize = 12;
/// The witnesses that remain once the state is larger than [`LARGE_STATE_BYTES`].
const WITNESSES_OF_LARGE_STATE: usize = 2;
const LARGE_STATE_BYTES: usize = 1024;
/// The bytes of state that are copied and compared for each entry, on average.
const BYTES_PER_ENTRY: usize = 128;
/// The state is measured at every so many comparisons.
const MEASURED_EVERY: u64 = 16;
/// The states that are kept for nodes that lag.
const STATES_KEPT: usize = 64;

const CAUSES: &str = "The likely cause is that the machine reads the wall clock (`SystemTime`, `Instant`), iterates \
    over a `HashMap` or `HashSet`, or uses a random number or a global. Put such a value into the command, or use a \
    `BTreeMap`";

/// What a node's machine has done.
pub(crate) enum Deed<M: Simulated> {
    /// It has applied an entry. There is a reply if it has executed a command.
    Applied(Entry, Option<M::Reply>),
    Answered(M::Query),
}

/// The witnesses, and what they have done.
#[derive(Clone)]
pub(crate) struct Agreement<M: Simulated> {
    witnesses: Vec<M>,
    /// The last entry that the witnesses have applied.
    applied: Index,
    /// The state from which they began, unless it is the default.
    origin: Option<M>,
    /// The commands that they have executed since, and the replies.
    executed: BTreeMap<Index, (M::Command, M::Reply)>,
    /// Their latest states that were compared, each with the entry that led to it.
    states: VecDeque<(Index, M)>,
    /// The number of commands from one comparison to the next.
    stride: usize,
    comparisons: u64,
    queries: usize,
}

impl<M: Simulated> Agreement<M> {
    /// Starts witnesses that have applied the log up to `applied`.
    pub(crate) fn new(applied: Index, origin: Option<M>) -> Self {
        Self {
            witnesses: start_witnesses(origin.as_ref()),
            applied,
            origin,
            executed: BTreeMap::new(),
            states: VecDeque::new(),
            stride: 1,
            comparisons: 0,
            queries: 0,
        }
    }

    /// Checks what `node` has done in one event, which has left it with `machine` after the entry `applied`.
    pub(crate) fn check(&mut self, node: NodeId, deeds: &[Deed<M>], machine: &M, applied: Index) -> Result<(), Broken> {
        for deed in deeds {
            match deed {
                Deed::Applied(entry, _) if entry.index > self.applied + 1 => {
                    // Properties do not see the event in which a node crashes, so entries can be missed.
                    *self = Self::new(applied, Some(machine.clone()));
                }
                Deed::Applied(entry, reply) => {
                    if entry.index > self.applied {
                        self.apply(entry, reply.is_some())?;
                    }
                    if let Some(reply) = reply {
                        self.compare_reply(node, entry.index, reply)?;
                    }
                }
                Deed::Answered(query) => self.compare_answers(query)?,
            }
        }
        self.compare_state(node, machine, applied)
    }

    fn apply(&mut self, entry: &Entry, is_executed: bool) -> Result<(), Broken> {
        self.applied = entry.index;
        let Ok(Some((_, _, command))) = decode_command::<M>(entry) else {
            return Ok(());
        };
        // A retry is in the log too, but its session keeps it from the machine.
        if !is_executed {
            return Ok(());
        }
        let mut replies = execute(&mut self.witnesses, &command);
        let of_replies = find_differing_field(&replies);
        self.executed.insert(entry.index, (command, replies.swap_remove(0)));
        if let Some(field) = of_replies {
            return Err(self.blame_first("reply", entry.index, &field));
        }
        if self.executed.len().is_multiple_of(self.stride) {
            if let Some(field) = find_differing_field(&self.witnesses) {
                return Err(self.blame_first("state", entry.index, &field));
            }
            self.keep_state();
        }
        Ok(())
    }

    /// Keeps the witnesses' state for the nodes to be compared with, and fits the effort to its size.
    fn keep_state(&mut self) {
        if self.states.len() == STATES_KEPT {
            self.states.pop_front();
        }
        self.states.push_back((self.applied, self.witnesses[0].clone()));
        if self.comparisons.is_multiple_of(MEASURED_EVERY) {
            // A state that cannot be encoded is the audit's to report.
            let bytes = M::encode(&self.witnesses[0]).map_or(0, |bytes| bytes.len());
            self.stride = 1 + bytes / BYTES_PER_ENTRY;
            if bytes > LARGE_STATE_BYTES {
                self.witnesses.truncate(WITNESSES_OF_LARGE_STATE);
            }
        }
        self.comparisons += 1;
    }

    fn compare_answers(&mut self, query: &M::Query) -> Result<(), Broken> {
        // A query may walk the whole state.
        self.queries += 1;
        if !self.queries.is_multiple_of(self.stride) {
            return Ok(());
        }
        let answers = self.witnesses.iter().map(|witness| witness.query(query.clone()));
        let Some(field) = find_differing_field(&answers.collect::<Vec<_>>()) else {
            return Ok(());
        };
        let message = format!(
            "replicas answer the query {} differently after entry {}: the reply differs in {field}. {CAUSES}",
            show(query),
            self.applied
        );
        Err(Broken::new("query", message))
    }

    fn compare_reply(&self, node: NodeId, index: Index, reply: &M::Reply) -> Result<(), Broken> {
        match self.executed.get(&index) {
            Some((_, first)) if !is_same(first, reply) => {
                let field = name_field(reply, first);
                Err(self.blame("reply", index, &field).of(node))
            }
            _ => Ok(()),
        }
    }

    fn compare_state(&self, node: NodeId, machine: &M, applied: Index) -> Result<(), Broken> {
        // Entries without a command leave the state as it was.
        let Some((&index, _)) = self.executed.range(..=applied).next_back() else {
            return Ok(());
        };
        match self.states.iter().rfind(|(kept, _)| *kept == index) {
            Some((_, state)) if applied <= self.applied && !is_same(state, machine) => {
                let field = name_field(machine, state);
                Err(self.blame_first("state", index, &field).of(node))
            }
            _ => Ok(()),
        }
    }

    /// Blames the first entry at which new witnesses part, since a large state is not compared after each. If they do
    /// not part, as with a clock that counts seconds, it blames the entry at which the difference has shown.
    fn blame_first(&self, part: &'static str, shown_at: Index, field: &str) -> Broken {
        let mut witnesses = start_witnesses(self.origin.as_ref());
        for (index, (command, _)) in self.executed.range(..shown_at) {
            execute(&mut witnesses, command);
            if let Some(field) = find_differing_field(&witnesses) {
                return self.blame("state", *index, &field);
            }
        }
        self.blame(part, shown_at, field)
    }

    fn blame(&self, part: &'static str, index: Index, field: &str) -> Broken {
        let command = show(&self.executed[&index].0);
        let message =
            format!("replicas part at entry {index} ({command}), where the {part} differs in {field}. {CAUSES}");
        Broken::new(part, message)
    }
}

fn start_witnesses<M: Simulated>(origin: Option<&M>) -> Vec<M> {
    // The clone of a hash map keeps its order, so each witness is made anew if it can be.
    (0..WITNESSES).map(|_| origin.cloned().unwrap_or_default()).collect()
}

fn execute<M: Simulated>(witnesses: &mut [M], command: &M::Command) -> Vec<M::Reply> {
    let replies = witnesses.iter_mut().map(|witness| witness.apply(command.clone()));
    replies.collect()
}

fn find_differing_field<T: PartialEq + std::fmt::Debug>(values: &[T]) -> Option<String> {
    let (first, others) = values.split_first()?;
    let other = others.iter().find(|other| !is_same(first, other))?;
    Some(name_field(first, other))
}
