//! Chooses the commands with which a client ends a run. They show that it is served again, and what was lost.
//!
//! A capsule does not store them. They follow from the client's past alone, so a replay chooses the same.

use super::commands::{Commands, Draw, name};
use super::json;
use super::past::Past;
use serde::Serialize;
use simulator::Stream;
use std::collections::BTreeSet;
use std::fmt::Debug;

/// The most commands that a client sends by default.
const COMMANDS_MAX: usize = 32;

/// How many commands are drawn to find reads that the client has not sent yet.
const DRAWS: usize = 32;

/// Returns at least one command. Reads are followed by a write, since a system that only reads has not recovered.
pub(super) fn choose<S, C, R>(commands: &Commands<S, C, R>, draw: &Draw<C, R>, past: &Past<C, R>) -> Vec<C>
where
    C: Clone + Debug + Serialize,
{
    let mut last = choose_reads(commands, draw, past);
    if last.iter().all(|command| commands.is_read(command)) {
        let mut random = Stream::new(0, "final-write", past.client().into());
        let drawn: Vec<C> = (0..DRAWS).map(|_| draw(&mut random, past)).collect();
        let writes = drawn.iter().filter(|command| !commands.is_read(command));
        last.extend(begin_with_answered(writes, past).into_iter().take(1));
    }
    last
}

/// Returns the commands that show what was lost. They are no reads if the user has declared none.
fn choose_reads<S, C, R>(commands: &Commands<S, C, R>, draw: &Draw<C, R>, past: &Past<C, R>) -> Vec<C>
where
    C: Clone + Debug + Serialize,
{
    let given = commands.final_reads.as_ref().map(|list| list(past));
    if let Some(given) = given.filter(|given| !given.is_empty()) {
        return given;
    }
    let mut random = Stream::new(0, "final-reads", past.client().into());
    let mut drawn: Vec<C> = (0..DRAWS).map(|_| draw(&mut random, past)).collect();
    let sent = past.iter().rev().map(|(command, _)| command);

    // Whatever cannot be encoded is reported once it is sent.
    let key = |command: &C| commands.find_key(command).unwrap_or_default();
    let reads = sent.clone().chain(&drawn).filter(|command| commands.is_read(command));
    let reads = keep_distinct(reads, &|command| json::encode(command).unwrap_or_default());
    if !reads.is_empty() {
        // The first read of each key comes before any second one, so that the limit drops as few keys as it can.
        let mut keys = BTreeSet::new();
        let (first, further): (Vec<&C>, Vec<&C>) = reads.into_iter().partition(|read| keys.insert(key(read)));
        return begin_with_answered(first.into_iter().chain(further), past);
    }
    // A command that is sent again often tells whether the first is still there, as with "exists already".
    let latest = keep_distinct(sent, &|command| name(command) + &key(command));
    if !latest.is_empty() {
        return begin_with_answered(latest.into_iter(), past);
    }
    drawn.truncate(1);
    drawn
}

/// Returns as many of `commands` as a client sends. The kinds to which it has had a reply come first: one that the
/// system never answers would keep the others from showing that it serves again.
fn begin_with_answered<'a, C: Clone + Debug + 'a, R>(
    commands: impl Iterator<Item = &'a C>,
    past: &Past<C, R>,
) -> Vec<C> {
    let answered = past.iter().filter(|(_, reply)| reply.is_some());
    let kinds: BTreeSet<String> = answered.map(|(command, _)| name(command)).collect();
    let commands = commands.take(COMMANDS_MAX).cloned();
    let (mut first, others): (Vec<C>, Vec<C>) = commands.partition(|command| kinds.contains(&name(command)));
    first.extend(others);
    first
}

/// Returns the first command of each identity.
fn keep_distinct<'a, C>(commands: impl Iterator<Item = &'a C>, identify: &dyn Fn(&C) -> String) -> Vec<&'a C> {
    let mut seen = BTreeSet::new();
    commands.filter(|command| seen.insert(identify(command))).collect()
}
