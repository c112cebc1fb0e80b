//! Carries what a system has against a command as it was drawn, before any encoding has changed it.
//!
//! An operation holds only a command's JSON, so a field that serde drops is gone before a node sees it. The system
//! therefore looks at each command when it is drawn. If it objects, the operation also carries its words, for a node to
//! report, and the place in the random stream at which the draw began.
//!
//! A capsule cannot hold the command as drawn either. So a replay draws it again from that place, and asks the system
//! anew. The capsule then fails for as long as the user's type is wrong, and no longer.

use super::commands::{Commands, Draw, encode_command};
use super::past::Past;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use simulator::Stream;
use squall_run::operation::Operation;
use squall_run::operation::own::{OBJECTION, OwnCommand};
use std::fmt::Debug;

/// What stands under the key [`OBJECTION`] in the JSON of an operation.
#[derive(Serialize, Deserialize)]
pub(super) struct Objection {
    command: Value,
    pub words: String,
    /// What [`Stream::position`] returned before the draw.
    drawn_at: ([u8; 32], u32),
}

impl Objection {
    /// Returns the objection that `operation` carries, if any.
    pub(super) fn of(operation: &Operation) -> Option<Self> {
        let json = &*operation.as_own()?.json;
        // This is asked of every operation, and nearly none needs to be parsed for it.
        if !json.strip_prefix("{\"")?.starts_with(OBJECTION) {
            return None;
        }
        let whole: Value = serde_json::from_str(json).ok()?;
        Self::deserialize(&whole[OBJECTION]).ok()
    }

    /// Returns a stream from which the command is drawn again.
    pub(super) fn rewind(&self) -> Stream {
        let (key, words) = self.drawn_at;
        Stream::at_position(key, words)
    }
}

/// Draws a command and returns its operation, with the system's objection if there is one.
pub(super) fn draw_operation<S, C: Serialize + Debug, R>(
    commands: &Commands<S, C, R>,
    draw: &Draw<C, R>,
    stream: &mut Stream,
    past: &Past<C, R>,
) -> Operation {
    let Some(objects) = &commands.objects else {
        return encode_command(&draw(stream, past));
    };
    let drawn_at = stream.position();
    let command = draw(stream, past);
    let operation = encode_command(&command);
    match objects(&command) {
        Some(words) => attach(&operation, words, drawn_at),
        None => operation,
    }
}

fn attach(operation: &Operation, words: String, drawn_at: ([u8; 32], u32)) -> Operation {
    let OwnCommand { name, json } = operation.as_own().expect("a command has just been encoded into it");
    let objection = Objection {
        // A command that is nested too deep to parse ends the run when its client decodes it.
        command: serde_json::from_str(json).unwrap_or_default(),
        words,
        drawn_at,
    };
    Operation::Own(OwnCommand {
        name: name.clone(),
        json: json!({ OBJECTION: objection }).to_string().into(),
    })
}
