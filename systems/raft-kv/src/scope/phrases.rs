//! Describes one step as a sentence: first the cause, then the node's reaction.

use super::{Act, Node, Scope};
use exhaust::{PathStep, StepCause};
use raft_core::{Body, Entry, Message, NodeId, Role};

/// Returns one sentence for each step of a path.
pub fn sentences(path: &[PathStep<'_, Scope>]) -> Vec<String> {
    let is_repeated = |at: usize| {
        message(&path[at]).is_some() && path[..at].iter().any(|earlier| message(earlier) == message(&path[at]))
    };
    (0..path.len()).map(|at| sentence(&path[at], is_repeated(at))).collect()
}

fn message<'p>(step: &PathStep<'p, Scope>) -> Option<&'p Message> {
    match step.cause {
        StepCause::Arrival(message) => Some(message),
        StepCause::Act(_) => None,
    }
}

fn sentence(step: &PathStep<'_, Scope>, is_repeated: bool) -> String {
    let mut effects = changes(step.before, step.after);
    effects.extend(sent(step));
    if let Some(panic) = step.notes.and_then(super::Notes::panic) {
        effects = vec![panic.to_owned()];
    }
    let cause = cause(step) + if is_repeated { " again" } else { "" };
    if effects.is_empty() {
        cause
    } else {
        format!("{cause}: it {}", listed(&effects))
    }
}

fn cause(step: &PathStep<'_, Scope>) -> String {
    let node = step.node;
    match &step.cause {
        StepCause::Arrival(message) => format!("n{node} receives {}", named(message)),
        StepCause::Act(Act::Timer) if step.before.raft().role() == Role::Leader => {
            format!("n{node}'s heartbeat timer fires")
        }
        StepCause::Act(Act::Timer) => format!("n{node}'s election timer fires"),
        StepCause::Act(Act::Miss) => {
            format!("n{node} has not heard from a leader for the minimum election timeout")
        }
        StepCause::Act(Act::Written) => format!("n{node} persists {}", oldest_write(step.before)),
        StepCause::Act(Act::WriteError) => format!("n{node} fails to persist {}", oldest_write(step.before)),
        StepCause::Act(Act::Change { voters, learners }) => {
            let learners = match learners.ids()[..] {
                [] => String::new(),
                ref ids => format!(", with {}", members("learner", ids)),
            };
            format!(
                "an operator asks n{node} for a configuration of {}{learners}",
                members("voter", &voters.ids())
            )
        }
        StepCause::Act(Act::Crash { kept }) => {
            let lost = step.before.writes().count() - usize::from(*kept);
            let writes = match (lost, kept) {
                (0, _) => String::new(),
                (lost, 0) => format!(" and loses {lost} {}", plural("write", lost)),
                (lost, kept) => format!(" and loses {lost} of {} writes", lost + usize::from(*kept)),
            };
            format!("n{node} crashes{writes}, and restarts")
        }
        StepCause::Act(Act::Propose) => format!("a client proposes a command to n{node}"),
        StepCause::Act(Act::Read) => format!("a client reads from n{node}"),
        StepCause::Act(Act::Transfer { to }) => format!("an operator tells n{node} to hand over to n{to}"),
    }
}

/// Describes what the node's oldest in-flight write holds.
fn oldest_write(node: &Node) -> String {
    let held = node.writes().next().map_or_else(Vec::new, |write| {
        let hard_state = write.hard_state.map(|state| match state.voted_for {
            Some(candidate) => format!("term {} with the vote for n{}", state.term, candidate.0),
            None => format!("term {}", state.term),
        });
        let snapshot = write.snapshot.as_ref();
        let snapshot = snapshot.map(|snapshot| format!("the snapshot up to entry {}", snapshot.last.index));
        let entries = (!write.entries.is_empty()).then(|| entries(&write.entries));
        hard_state.into_iter().chain(snapshot).chain(entries).collect()
    });
    if held.is_empty() {
        "its oldest write".to_owned()
    } else {
        listed(&held)
    }
}

/// Describes a message from the receiver's point of view.
fn named(message: &Message) -> String {
    let (from, term) = (message.from.0, message.term);
    let what = match &message.body {
        Body::PreVote { .. } => "pre-vote request".to_owned(),
        Body::PreVoteReply { granted: true } => "pre-vote".to_owned(),
        Body::PreVoteReply { granted: false } => "pre-vote rejection".to_owned(),
        Body::RequestVote { .. } => "vote request".to_owned(),
        Body::VoteReply { granted: true } => "vote".to_owned(),
        Body::VoteReply { granted: false } => "vote rejection".to_owned(),
        Body::AppendEntries { entries, commit, .. } if entries.is_empty() => {
            format!("heartbeat with commit index {commit}")
        }
        Body::AppendEntries { entries: new, .. } => entries(new),
        Body::AppendAccepted { match_index, .. } => format!("acknowledgement up to entry {match_index}"),
        Body::AppendRejected { prev_index, .. } => format!("report of a log mismatch at entry {prev_index}"),
        Body::InstallSnapshot { last, .. } => format!("snapshot up to entry {}", last.index),
        Body::SnapshotProgress { received, .. } => format!("acknowledgement of {received} bytes of the snapshot"),
        Body::TimeoutNow => "request to campaign".to_owned(),
        Body::ReadIndex { .. } => "read index request".to_owned(),
        Body::ReadIndexReply { .. } => "read index reply".to_owned(),
    };
    format!("n{from}'s {what} (term {term})")
}

/// Describes how a step changed a node.
fn changes(before: &Node, after: &Node) -> Vec<String> {
    let (before, after) = (before.raft(), after.raft());
    let mut changes = Vec::new();
    let (role, term) = (after.role(), after.term());
    if (role, term) != (before.role(), before.term()) {
        let role = match role {
            Role::Follower => "follower",
            Role::PreCandidate => "pre-candidate",
            Role::Candidate => "candidate",
            Role::Leader => "leader",
        };
        changes.push(format!("is {role} in term {term}"));
    }
    let (old, new) = (before.log().last(), after.log().last());
    if old != new {
        changes.push(match new.index {
            0 => "has an empty log".to_owned(),
            index => format!("has a log up to entry {index} of term {}", new.term),
        });
    }
    if after.commit_index() > before.commit_index() {
        changes.push(format!("considers entry {} committed", after.commit_index()));
    }
    changes
}

/// Describes the messages sent: each kind once, with all its recipients.
fn sent(step: &PathStep<'_, Scope>) -> Vec<String> {
    let mut kinds: Vec<((&str, &str), Vec<usize>)> = Vec::new();
    for (to, message) in &step.sent {
        let is_question = matches!(message.body, Body::PreVote { .. } | Body::RequestVote { .. });
        let verb = if is_question { "asks" } else { "sends" };
        let kind = match &message.body {
            Body::PreVote { .. } => "for a pre-vote from",
            Body::RequestVote { .. } => "for a vote from",
            Body::VoteReply { granted: true } => "its vote to",
            Body::VoteReply { granted: false } => "a vote rejection to",
            Body::PreVoteReply { granted: true } => "its pre-vote to",
            Body::PreVoteReply { granted: false } => "a pre-vote rejection to",
            Body::AppendEntries { entries, .. } if entries.is_empty() => "heartbeats to",
            Body::AppendEntries { .. } => "entries to",
            Body::AppendAccepted { .. } => "an acknowledgement to",
            Body::AppendRejected { .. } => "a report of a log mismatch to",
            Body::InstallSnapshot { .. } => "a snapshot to",
            Body::SnapshotProgress { .. } => "its progress to",
            Body::TimeoutNow => "a request to campaign to",
            Body::ReadIndex { .. } => "a read to",
            Body::ReadIndexReply { .. } => "a read index reply to",
        };
        match kinds.iter_mut().find(|(known, _)| *known == (verb, kind)) {
            Some((_, all)) if !all.contains(to) => all.push(*to),
            Some(_) => {}
            None => kinds.push(((verb, kind), vec![*to])),
        }
    }
    let sentence = |((verb, kind), to): ((&str, &str), Vec<usize>)| {
        let nodes: Vec<String> = to.iter().map(|node| format!("n{node}")).collect();
        format!("{verb} {kind} {}", listed(&nodes))
    };
    kinds.into_iter().map(sentence).collect()
}

fn members(role: &str, ids: &[NodeId]) -> String {
    let names: Vec<String> = ids.iter().map(NodeId::to_string).collect();
    format!("{} {}", plural(role, ids.len()), listed(&names))
}

fn entries(entries: &[Entry]) -> String {
    match entries {
        [] => "no entry".to_owned(),
        [one] => format!("entry {} of term {}", one.index, one.term),
        [first, .., last] => format!("entries {} to {}", first.index, last.index),
    }
}

fn plural(word: &str, count: usize) -> String {
    if count == 1 {
        word.to_owned()
    } else {
        format!("{word}s")
    }
}

fn listed(parts: &[String]) -> String {
    match parts {
        [] => String::new(),
        [one] => one.clone(),
        [first @ .., last] => format!("{} and {last}", first.join(", ")),
    }
}
