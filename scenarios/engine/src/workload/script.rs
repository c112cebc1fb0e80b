//! One client of the user's commands: it draws them, remembers their replies, and shows both in the trace.

use super::commands::{Commands, Draw, encode_command, give_up_on};
use super::objection::{Objection, draw_operation};
use super::past::Past;
use super::{json, last};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use simulator::{Duration, NodeId, Stream};
use squall_run::operation::own::{OwnCommand, show};
use squall_run::operation::{Operation, Reply};
use squall_run::system::own_workload::OwnScript;
use std::collections::VecDeque;
use std::fmt::{self, Debug};
use std::panic::{RefUnwindSafe, UnwindSafe};
use std::sync::Arc;

pub(super) struct Script<S, C, R> {
    pub commands: Commands<S, C, R>,
    pub draw: Arc<Draw<C, R>>,
    pub past: Past<C, R>,
    /// The commands after the faults that have no reply yet. `None` until the first is sent.
    pub last: Option<VecDeque<C>>,
}

// A run ends at its first panic, and nothing uses the script after that.
impl<S, C, R> UnwindSafe for Script<S, C, R> {}
impl<S, C, R> RefUnwindSafe for Script<S, C, R> {}

impl<S, C, R> Debug for Script<S, C, R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Script").finish_non_exhaustive()
    }
}

/// Returns the command of an operation that a client has drawn, or that a capsule was found to have.
pub(super) fn carried(operation: &Operation) -> &OwnCommand {
    operation
        .as_own()
        .expect("a client of the user's commands has no other operations")
}

pub(super) fn decode_command<C: DeserializeOwned>(operation: &Operation) -> C {
    json::decode(&carried(operation).json).unwrap_or_else(|error| give_up_on(&operation.to_string(), &error))
}

impl<S, C, R> OwnScript for Script<S, C, R>
where
    S: 'static,
    C: Clone + Debug + Serialize + DeserializeOwned + Send + Sync + 'static,
    R: Clone + DeserializeOwned + Send + Sync + 'static,
{
    fn draw(&mut self, stream: &mut Stream) -> Operation {
        draw_operation(&self.commands, &*self.draw, stream, &self.past)
    }

    fn renew(&self, stored: &Operation) -> Operation {
        match Objection::of(stored) {
            Some(objection) => draw_operation(&self.commands, &*self.draw, &mut objection.rewind(), &self.past),
            None => stored.clone(),
        }
    }

    fn note_invoked(&mut self, operation: &Operation) {
        self.past.begin(decode_command(operation));
    }

    fn wait(&self) -> Duration {
        Duration::ZERO
    }

    fn draw_last(&mut self) -> Option<(Operation, Option<NodeId>)> {
        let choose = || last::choose(&self.commands, &*self.draw, &self.past).into();
        let command = self.last.get_or_insert_with(choose).front()?;
        Some((encode_command(command), None))
    }

    fn count_left(&self) -> usize {
        self.last.as_ref().map_or(1, VecDeque::len)
    }

    fn read_reply(&mut self, _: &Operation, reply: Reply) -> Result<Reply, String> {
        match &reply {
            Reply::Unknown | Reply::Expired => {}
            Reply::NotLeader { .. } | Reply::Refused => self.past.forget_latest(),
            Reply::Value { value } => {
                let decoded = json::decode(value).map_err(|error| describe_misfit::<R>(&reply, &error.to_string()))?;
                self.past.answer_latest(decoded);
                if let Some(last) = &mut self.last {
                    last.pop_front();
                }
            }
            _ => return Err(describe_misfit::<R>(&reply, "it belongs to a built-in model")),
        }
        Ok(reply)
    }

    fn is_write(&self, operation: &Operation) -> bool {
        // The report of a run that has ended at a command which does not decode asks about that command too.
        !json::decode(&carried(operation).json).is_ok_and(|command| self.commands.is_read(&command))
    }

    fn name_kind(&self, operation: &Operation) -> String {
        carried(operation).name.to_string()
    }

    fn show_operation(&self, operation: &Operation) -> Value {
        show_command(carried(operation))
    }

    fn show_reply(&self, reply: &Reply) -> Value {
        show_reply(reply)
    }

    fn copy(&self) -> Box<dyn OwnScript> {
        Box::new(Self {
            commands: self.commands.clone(),
            draw: Arc::clone(&self.draw),
            past: self.past.clone(),
            last: self.last.clone(),
        })
    }
}

fn describe_misfit<R>(reply: &Reply, why: &str) -> String {
    let expected = std::any::type_name::<R>();
    format!("{reply} is no `{expected}`: {why}. Make it with `workload::reply`, from what `apply` returns")
}

fn show_command(command: &OwnCommand) -> Value {
    match command.find_arguments() {
        Some(arguments) => json!({ "op": command.name, "value": arguments }),
        None => json!({ "op": command.name }),
    }
}

/// The user's reply may be `null` or `"unknown"`, which mean something else in a trace, so it gets a field of its own.
fn show_reply(reply: &Reply) -> Value {
    match reply {
        Reply::Value { value } => json!({ "own-reply": show(value) }),
        _ => json!(reply),
    }
}
