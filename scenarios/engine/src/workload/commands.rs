//! The builder with which a user describes an application.

use super::json;
use super::past::Past;
use serde::Serialize;
use simulator::Stream;
use squall_run::operation::Operation;
use squall_run::operation::own::OwnCommand;
use squall_run::panics::raise;
use squall_run::verdict::{Failure, FailureKind};
use std::fmt::{self, Debug};
use std::sync::Arc;

pub(super) type Draw<C, R> = dyn Fn(&mut Stream, &Past<C, R>) -> C + Send + Sync;
type Apply<S, C, R> = dyn Fn(&mut S, C) -> R + Send + Sync;
type Question<C, T> = dyn Fn(&C) -> T + Send + Sync;
type FinalReads<C, R> = dyn Fn(&Past<C, R>) -> Vec<C> + Send + Sync;

/// An application as one client would see it: a state `S`, and what each command `C` does to it and replies as `R`.
///
/// [`draw`](Self::draw) or `strategy` makes it a workload, and [`check`](Self::check) judges a recorded history.
///
/// The state needs `Clone` and `PartialEq`. Commands and replies need `Clone` and serde's traits, and replies also
/// `PartialEq`. A command's name is the first word of its `Debug`.
pub struct Commands<S, C, R> {
    pub(super) initial: Arc<dyn Fn() -> S + Send + Sync>,
    pub(super) apply: Arc<Apply<S, C, R>>,
    key: Option<Arc<Question<C, serde_json::Result<String>>>>,
    reads: Option<Arc<Question<C, bool>>>,
    pub(super) final_reads: Option<Arc<FinalReads<C, R>>>,
    pub(super) retries: bool,
    pub(super) objects: Option<Arc<Question<C, Option<String>>>>,
}

impl<S, C, R> Commands<S, C, R> {
    /// Describes an application that starts in the state which `initial` returns.
    ///
    /// `apply` must depend on nothing but its arguments, and have a reply to every command in every state: the check
    /// tries orders that did not happen, and the shrinker removes earlier commands. A panic in it fails the run.
    pub fn new(
        initial: impl Fn() -> S + Send + Sync + 'static,
        apply: impl Fn(&mut S, C) -> R + Send + Sync + 'static,
    ) -> Self {
        Self {
            initial: Arc::new(initial),
            apply: Arc::new(apply),
            key: None,
            reads: None,
            final_reads: None,
            retries: false,
            objects: None,
        }
    }

    /// Says that commands with different keys never affect each other's replies. Each key is then checked alone, from
    /// the initial state, which is much faster. If they do affect each other, a correct system fails.
    #[must_use]
    pub fn key<K: Serialize>(mut self, key: impl Fn(&C) -> K + Send + Sync + 'static) -> Self {
        self.key = Some(Arc::new(move |command| json::encode(&key(command))));
        self
    }

    /// Says which commands never change the state. That shortens the check, and clients end a run with such commands.
    #[must_use]
    pub fn reads(mut self, is_read: impl Fn(&C) -> bool + Send + Sync + 'static) -> Self {
        self.reads = Some(Arc::new(is_read));
        self
    }

    /// Gives the commands that each client sends after the faults, until each has a reply. They should show whether an
    /// acknowledged command was lost.
    ///
    /// By default, or if the list is empty, a client sends up to 32 different [reads](Self::reads). If there are none,
    /// it sends its latest command of each kind and key once more.
    #[must_use]
    pub fn final_reads(mut self, list: impl Fn(&Past<C, R>) -> Vec<C> + Send + Sync + 'static) -> Self {
        self.final_reads = Some(Arc::new(list));
        self
    }

    /// Makes a client that has no reply send its command again, with the same session and sequence number. The system
    /// must then execute it at most once. By default each command is sent once.
    #[must_use]
    pub fn retries(mut self) -> Self {
        self.retries = true;
        self
    }

    /// Has `objects` look at each command as it is drawn. What it says reaches the nodes through
    /// [`objection`](super::objection()).
    #[doc(hidden)]
    #[must_use]
    pub fn objecting(mut self, objects: impl Fn(&C) -> Option<String> + Send + Sync + 'static) -> Self {
        self.objects = Some(Arc::new(objects));
        self
    }

    pub(super) fn is_read(&self, command: &C) -> bool {
        self.reads.as_ref().is_some_and(|is_read| is_read(command))
    }

    /// Returns the ways to shorten a search that this description has not taken yet.
    pub(super) fn list_remedies(&self) -> Vec<&'static str> {
        let mut remedies = vec!["use fewer clients or commands"];
        if self.key.is_none() {
            remedies.push("set `Commands::key` if some commands never affect each other");
        }
        if self.reads.is_none() {
            remedies.push("mark those that only read with `Commands::reads`");
        }
        remedies
    }

    /// Returns the key of a command as JSON. Without keys, it is empty.
    pub(super) fn find_key(&self, command: &C) -> serde_json::Result<String> {
        self.key.as_ref().map_or_else(|| Ok(String::new()), |key| key(command))
    }
}

impl<S, C, R> Clone for Commands<S, C, R> {
    fn clone(&self) -> Self {
        Self {
            initial: Arc::clone(&self.initial),
            apply: Arc::clone(&self.apply),
            key: self.key.clone(),
            reads: self.reads.clone(),
            final_reads: self.final_reads.clone(),
            retries: self.retries,
            objects: self.objects.clone(),
        }
    }
}

impl<S, C, R> Debug for Commands<S, C, R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Commands").finish_non_exhaustive()
    }
}

/// Returns the kind of a command: the name of its variant or its struct.
pub(super) fn name(command: &dyn Debug) -> String {
    let mut text = format!("{command:?}");
    let end = text.find(|letter: char| !letter.is_alphanumeric() && letter != '_');
    text.truncate(end.unwrap_or(text.len()));
    // A number, a string or a tuple has no name, and each value must not count as a kind of its own.
    if !text.starts_with(char::is_alphabetic) {
        return "command".to_owned();
    }
    text
}

/// Returns the operation that carries a command.
pub(super) fn to_operation<C: Serialize + Debug>(command: &C) -> serde_json::Result<Operation> {
    Ok(Operation::Own(OwnCommand {
        name: name(command).into(),
        json: json::encode(command)?.into(),
    }))
}

/// Like [`to_operation`], within a run.
pub(super) fn encode_command<C: Serialize + Debug>(command: &C) -> Operation {
    to_operation(command).unwrap_or_else(|error| give_up_on(&name(command), &error))
}

/// Ends the run without a verdict, because serde cannot handle a command. That says nothing about the system.
pub(super) fn give_up_on(command: &str, error: &serde_json::Error) -> ! {
    let message = format!(
        "the command `{command}` does not survive serde: {error}. Make its `Deserialize` read what its `Serialize` \
         writes. Serde itself cannot read a 128-bit integer inside `tag`, `untagged` or `flatten`"
    );
    raise(Failure::new(FailureKind::Inconclusive, "commands", "encoding", message))
}
