//! Exactly once: each command of a session is executed at one log index and always gets the same reply (Raft §8; thesis
//! §6.3).
//!
//! For each command, one map entry records its reply and the index at which any node first executed it. All nodes apply
//! the same log (`state-machine-safety`), so a second index means a second effect, on whichever node. A node that
//! restarts and replays its log executes the command at the same index. `state-determinism` checks the effect itself.

use std::hash::{Hash, Hasher};

use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;

use super::PropertyInfo;
use super::ghost::Ghost;
use super::violation::{PropertyResult, Step};

pub const INFO: PropertyInfo = PropertyInfo {
    name: "exactly-once",
    about: "a session's command is executed at one log index, and always gets the same answer",
    source: "Raft section 8; thesis section 6.3",
};

/// The outcome of a command.
#[derive(Clone, Copy, Debug)]
pub(super) struct Command {
    /// The index at which it was executed, or `None` if only duplicates have been seen.
    effect: Option<u64>,
    reply: u64,
    /// The node that processed it first, for messages.
    node: u32,
}

impl Hash for Command {
    /// Leaves out the node, which no verdict depends on.
    fn hash<H: Hasher>(&self, state: &mut H) {
        (self.effect, self.reply).hash(state);
    }
}

/// One command of a session, as a node processed it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SessionCommand {
    pub session: u32,
    pub sequence: u64,
    pub effect: bool,
    pub reply: u64,
}

/// Tracks the outcome of every command.
#[derive(Clone, Debug, Default)]
pub struct ExactlyOnce {
    /// Keyed by (session, sequence). Used only for lookups.
    pub(super) commands: HashMap<(u32, u64), Command, FxBuildHasher>,
}

impl ExactlyOnce {
    /// Checks a command that the node's state machine processed in its last applied entry.
    #[inline(never)]
    pub fn processed(&mut self, ghost: &Ghost, step: Step, processed: SessionCommand) -> PropertyResult {
        let index = ghost.node(step.node).applied;
        let SessionCommand {
            session,
            sequence,
            effect,
            reply,
        } = processed;
        let command = self.commands.entry((session, sequence)).or_insert(Command {
            effect: None,
            reply,
            node: step.node,
        });
        if effect {
            command.effect.get_or_insert(index);
        }
        let (answer, other) = (command.reply, command.node);
        let (rule, what) = match command.effect {
            Some(first) if effect && first != index => (
                "carried-out-twice",
                format!("executed it, although it had been executed at entry {first}"),
            ),
            Some(first) if !effect && first == index => (
                "effect-lost",
                format!("took it for a duplicate, although that entry has executed it; n{other} processed it first"),
            ),
            _ if reply != answer && other == step.node => (
                "answer-differs",
                "gave a different answer than the first time".to_owned(),
            ),
            _ if reply != answer => (
                "answer-differs",
                format!("gave a different answer than n{other} gave the first time"),
            ),
            _ => return Ok(()),
        };
        let message = format!(
            "n{} processed command {sequence} of session {session} at entry {index} and {what}.",
            step.node
        );
        let first = command.effect;
        let violation = step.broken(INFO.name, rule, message).at_index(index);
        Err(violation.about_entries(first).with_command(session, sequence))
    }
}
