//! What stories show of the server's messages and state, and a property of that state.

use raft_core::wire::{Decoder, Limits};
use raft_core::{Body, Message, Role, Status};
use raft_server::protocol::{Command, Request, Response};
use serde::Serialize;
use serde_json::{Value, json};
use squall::prelude::*;
use squall_tokio::sim::{Description, Node};
use std::collections::BTreeMap;

pub(crate) fn describe(bytes: &[u8]) -> Option<Description> {
    // The answer to a greeting lacks its first byte.
    let greeting = serde_json::from_slice::<Value>(bytes.strip_prefix(&[0xFE]).unwrap_or(bytes));
    if let Ok(roster) = greeting
        && let Some(nodes) = roster["nodes"].as_object()
    {
        return Some(Description::new(
            "greeting",
            json!({ "knows": nodes.keys().collect::<Vec<_>>() }),
        ));
    }
    if let Ok(request) = serde_json::from_slice(bytes) {
        return Some(match request {
            Request::Get(key) => Description::new("get", json!({ "key": key })),
            Request::Propose(Command::Open {}) => Description::new("open", ()),
            Request::Propose(put) => Description::new("put", &json!(put)["put"]),
            Request::Members(members) => Description::new("members", members),
        });
    } else if let Ok(response) = serde_json::from_slice::<Response>(bytes) {
        return Some(match response {
            Response::Value(value) => Description::new("value", value),
            Response::Opened(session) => Description::new("opened", json!({ "session": session })),
            Response::Done => Description::new("done", ()),
            Response::Retry(leader) => Description::new("retry", json!({ "leader": leader })),
            other => Description::new("answer", json!({ "is": other })),
        });
    }
    let mut decoder = Decoder::new(Limits::default());
    // Peers send sections: a kind, a length, and either a frame or a note.
    let mut rest = bytes;
    while let Some(([kind @ (0 | 1), len @ ..], more)) = rest.split_first_chunk::<5>() {
        let section;
        (section, rest) = more.split_at_checked(u32::from_le_bytes(*len) as usize)?;
        if *kind == 0 {
            decoder.push(section);
        } else if section.len() + 5 == bytes.len() {
            let names = ["can-read", "read-answer", "fenced", "acknowledged"];
            return Some(Description::new(names.get(usize::from(*section.first()?))?, ()));
        }
    }
    let messages: Vec<Message> = decoder.collect::<Result<_, _>>().ok()?;
    Some(match &messages[..] {
        [] => return None,
        [only] => Description::new(only.body.name(), show(only)),
        several => {
            let name = |message: &Message| json!({ message.body.name(): show(message) });
            Description::new(
                "messages",
                json!({ "all": several.iter().map(name).collect::<Value>() }),
            )
        }
    })
}

fn show(message: &Message) -> Value {
    let mut fields = match &message.body {
        Body::AppendEntries {
            prev, entries, commit, ..
        } => {
            json!({ "after": prev.index, "entries": entries.len(), "commit": commit })
        }
        Body::InstallSnapshot {
            last, offset, total, ..
        } => json!({ "last": last.index, "offset": offset, "total": total }),
        other => json!(other),
    };
    if let Some(fields) = fields.as_object_mut() {
        fields.retain(|name, _| !["kind", "stamp", "amnesia"].contains(&name.as_str()));
        fields.insert("term".to_owned(), message.term.into());
    }
    fields
}

#[derive(Serialize)]
pub(crate) struct State {
    role: Role,
    term: u64,
    last: u64,
    durable: u64,
    commit: u64,
    snapshot: u64,
}

impl From<&Status> for State {
    fn from(status: &Status) -> Self {
        Self {
            role: status.role,
            term: status.term,
            last: status.last_index,
            durable: status.durable_index,
            commit: status.commit,
            snapshot: status.snapshot_index,
        }
    }
}

/// The leader of each term.
#[derive(Clone, Default)]
pub(crate) struct OneLeader(BTreeMap<u64, (NodeId, u64)>);

impl Property<Node> for OneLeader {
    fn judge(&mut self, moment: &Moment<'_, Node>) -> Result<(), Broken> {
        let Some((id, node)) = moment.node() else { return Ok(()) };
        let Some(State {
            role: Role::Leader,
            term,
            ..
        }) = node.state()
        else {
            return Ok(());
        };
        match *self.0.entry(*term).or_insert((id, moment.event())) {
            (first, _) if first == id => Ok(()),
            (first, event) => Err(Broken::new("two", format!("{id} leads term {term}, as {first} did"))
                .of(id)
                .of(first)
                .witness(event, format!("{first} begins to lead term {term}"))),
        }
    }
}
