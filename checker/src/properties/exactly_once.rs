//! Exactly once: each command of a session is executed at one log index and always gets the same reply (Raft §8; thesis
//! §6.3).
//!
//! For each command, one map entry records its reply and the index at which any node first executed it. All nodes apply
//! the same log (`state-machine-safety`), so a second index means a second effect, on whichever node. A node that
//! restarts and replays its log executes the command at the same index. `state-determinism` checks the effect itself.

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
#[derive(Clone, Copy, Debug, Hash)]
pub(super) struct Command {
    /// The index at which it was executed, or `None` if only duplicates have been seen.
    effect: Option<u64>,
    reply: u64,
}

/// One command of a session, as a node processed it.
#[derive(Clone, Copy, Debug)]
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
    pub fn processed(&mut self, ghost: &Ghost, step: Step, processed: SessionCommand) -> PropertyResult {
        let index = ghost.node(step.node).applied;
        let SessionCommand {
            session,
            sequence,
            effect,
            reply,
        } = processed;
        let command = self
            .commands
            .entry((session, sequence))
            .or_insert(Command { effect: None, reply });
        if effect {
            command.effect.get_or_insert(index);
        }
        let answer = command.reply;
        let (rule, what) = match command.effect {
            Some(first) if effect && first != index => (
                "carried-out-twice",
                format!("executed the command, which was already executed at entry {first}"),
            ),
            Some(first) if !effect && first == index => (
                "effect-lost",
                "treated the command as a duplicate, but another node executed it".to_owned(),
            ),
            _ if reply != answer => ("answer-differs", "gave a different answer than before".to_owned()),
            _ => return Ok(()),
        };
        let message = format!(
            "node {} processed command {sequence} of session {session} at entry {index}: it {what}.",
            step.node
        );
        let first = command.effect;
        let violation = step.broken(INFO.name, rule, message).at_index(index);
        Err(violation.about_entries(first).with_command(session, sequence))
    }
}
