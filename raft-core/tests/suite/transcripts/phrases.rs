//! Formats messages and other outputs for transcripts.

use raft_core::{Body, Configuration, Content, Entry, EntryId, Message, NodeId, Outcome, Output, Role};

pub fn role(role: Role) -> &'static str {
    match role {
        Role::Follower => "follower",
        Role::PreCandidate => "pre-candidate",
        Role::Candidate => "candidate",
        Role::Leader => "leader",
    }
}

/// Describes an output. Applied entries are omitted, since their commit has already been reported.
pub fn output(id: u64, output: &Output) -> Option<String> {
    Some(match output {
        Output::Send(sent) => message(sent),
        Output::Persist(write) => {
            let term = write.hard_state.map(|state| format!("term {}", state.term));
            let removed = write.truncate.map(|from| format!("no entries from {from} on"));
            let appended = (!write.entries.is_empty()).then(|| format!("entries {}", entries(&write.entries)));
            let parts: Vec<String> = term.into_iter().chain(removed).chain(appended).collect();
            let text = if parts.is_empty() {
                "nothing new".to_owned()
            } else {
                parts.join(", ")
            };
            format!("n{id} begins write {}: {text}", write.id.0)
        }
        Output::Apply(_) => return None,
        Output::Restore(snapshot) => format!("n{id} restores the snapshot up to {}", snapshot.last.index),
        Output::TakeSnapshot { index } => format!("n{id} asks for a snapshot at {index}"),
        Output::Answer(answer) => {
            let outcome = match answer.outcome {
                Outcome::Committed { index, .. } => format!("committed at {index}"),
                Outcome::Readable { index } => format!("readable at {index}"),
                Outcome::Transferred => "transferred".to_owned(),
                Outcome::Refused(refusal) => format!("refused, {refusal:?}"),
                Outcome::Unknown => "outcome unknown".to_owned(),
            };
            format!("n{id} answers request {}: {outcome}", answer.id.0)
        }
    })
}

pub fn message(message: &Message) -> String {
    let Message { from, to, term, body } = message;
    let text = match body {
        Body::PreVote { last } => format!("PreVote, last entry {}", entry_id(*last)),
        Body::PreVoteReply { granted } => format!("PreVote {}", granted_or_refused(*granted)),
        Body::RequestVote { last, .. } => format!("RequestVote, last entry {}", entry_id(*last)),
        Body::VoteReply { granted } => format!("vote {}", granted_or_refused(*granted)),
        Body::AppendEntries {
            prev,
            entries: new,
            commit,
            ..
        } => {
            let what = if new.is_empty() {
                "heartbeat".to_owned()
            } else {
                format!("AppendEntries {}", entries(new))
            };
            format!("{what} after {}, commit {commit}", entry_id(*prev))
        }
        Body::AppendAccepted { match_index, .. } => format!("accepted up to {match_index}"),
        Body::AppendRejected { prev_index, hint, .. } => {
            format!("rejected after {prev_index}, may agree up to {}", entry_id(*hint))
        }
        Body::InstallSnapshot {
            last,
            offset,
            total,
            chunk,
            ..
        } => {
            let end = offset + chunk.len() as u64;
            format!(
                "InstallSnapshot up to {}, bytes {offset} to {end} of {total}",
                entry_id(*last)
            )
        }
        Body::SnapshotProgress { received, .. } => format!("received {received} bytes"),
        Body::TimeoutNow => "TimeoutNow".to_owned(),
        Body::ReadIndex { .. } => "ReadIndex".to_owned(),
        Body::ReadIndexReply { index, .. } => match index {
            Some(index) => format!("read index {index}"),
            None => "no read index".to_owned(),
        },
    };
    format!("{from} -> {to} in term {term}: {text}")
}

fn granted_or_refused(granted: bool) -> &'static str {
    if granted { "granted" } else { "refused" }
}

fn entry_id(EntryId { term, index }: EntryId) -> String {
    format!("{index} (term {term})")
}

fn entries(entries: &[Entry]) -> String {
    if let [first, .., last] = entries
        && entries.iter().all(|entry| entry.content == Content::Noop)
    {
        let terms: String = entries.iter().map(|entry| format!(" {}", entry.term)).collect();
        return format!("{} to {} (terms{terms})", first.index, last.index);
    }
    let text = |entry: &Entry| {
        let id = entry_id(EntryId {
            term: entry.term,
            index: entry.index,
        });
        match &entry.content {
            Content::Noop => id,
            Content::Command(command) => format!("{id} \"{}\"", String::from_utf8_lossy(command)),
            Content::Configuration(configuration) => format!("{id} {}", members(configuration)),
        }
    };
    entries.iter().map(text).collect::<Vec<_>>().join(", ")
}

fn members(configuration: &Configuration) -> String {
    let list = |ids: &[NodeId]| ids.iter().map(NodeId::to_string).collect::<Vec<_>>().join(" ");
    match configuration.is_joint() {
        true => format!(
            "[{}] and [{}]",
            list(&configuration.voters),
            list(&configuration.outgoing)
        ),
        false => format!("[{}]", list(&configuration.voters)),
    }
}
