//! Converts between the core's types and the schema's. Default values (entry id 0, no stamp, no members) are omitted,
//! and read back as the default. A set of more than [`Configuration::MAX_VOTERS`] voters is rejected here, because the
//! core relies on that limit. The core decides whether a message otherwise makes sense.

use super::direct::{self, Direct};
use super::error::WireError;
use super::frame::Kind;
use super::scan::{self, Shape};
use super::schema;
use crate::configuration::Configuration;
use crate::message::{Body, Message, RequestStamp};
use crate::types::{Content, Entry, EntryId, HardState, NodeId, Payload, Snapshot};
use alloc::boxed::Box;
use alloc::vec::Vec;
use bytes::Bytes;

// The per-item bound promised in the module documentation. A list grows by doubling, so an item may take three times
// its size during growth, and exists once more as the core's own type.
const _: () = assert!(3 * size_of::<schema::Entry>() + 2 * size_of::<Entry>() < 1024);

/// How a type is encoded. The trait is private, so that no other crate can implement [`super::Wire`].
pub trait Coded: Sized {
    /// The kind in the header of its frames.
    const KIND: Kind;
    /// The corresponding message type of the schema.
    type Schema: prost::Message + Default;
    /// The shape of that message, for the check before it is decoded.
    fn shape() -> &'static Shape;
    /// Converts without copying the bytes of commands and snapshots.
    fn to_schema(&self) -> Self::Schema;
    /// Copies commands and snapshots into their own allocations, so that they do not keep the buffer alive.
    fn from_schema(schema: Self::Schema) -> Result<Self, WireError>;
    /// The number of entries and node ids, as [`scan::check`] counts them.
    fn items(&self) -> usize;
    /// Returns the value as one that `direct.rs` writes, if it is one.
    fn to_direct(&self) -> Option<Direct<'_>> {
        None
    }
    /// Returns the value in `body`, if it is one that `direct.rs` reads.
    fn from_direct(_body: &[u8], _max_items: usize) -> Option<Self> {
        None
    }
}

impl Coded for Message {
    const KIND: Kind = Kind::Message;
    type Schema = schema::Message;

    fn shape() -> &'static Shape {
        &scan::MESSAGE
    }

    fn to_schema(&self) -> schema::Message {
        schema::Message {
            from: self.from.0,
            to: self.to.0,
            term: self.term,
            body: Some(body_to_schema(&self.body)),
        }
    }

    fn from_schema(message: schema::Message) -> Result<Self, WireError> {
        Ok(Self {
            from: NodeId(message.from),
            to: NodeId(message.to),
            term: message.term,
            body: body_from_schema(message.body.ok_or(missing("Message.body"))?)?,
        })
    }

    fn items(&self) -> usize {
        match &self.body {
            Body::AppendEntries { entries, .. } => entries.iter().map(|entry| 1 + entry.items()).sum(),
            Body::InstallSnapshot { configuration, .. } => ids(configuration),
            _ => 0,
        }
    }

    fn to_direct(&self) -> Option<Direct<'_>> {
        Direct::new(self)
    }

    fn from_direct(body: &[u8], max_items: usize) -> Option<Self> {
        direct::decode(body, max_items)
    }
}

impl Coded for Entry {
    const KIND: Kind = Kind::Entry;
    type Schema = schema::Entry;

    fn shape() -> &'static Shape {
        &scan::ENTRY
    }

    fn to_schema(&self) -> schema::Entry {
        schema::Entry {
            index: self.index,
            term: self.term,
            content: Some(match &self.content {
                Content::Noop => schema::Content::Noop(schema::Nothing {}),
                Content::Command(payload) => schema::Content::Command(share(payload)),
                Content::Configuration(configuration) => {
                    schema::Content::Configuration(configuration_to_schema(configuration))
                }
            }),
        }
    }

    fn from_schema(entry: schema::Entry) -> Result<Self, WireError> {
        let content = match entry.content.ok_or(missing("Entry.content"))? {
            schema::Content::Noop(_) => Content::Noop,
            schema::Content::Command(bytes) => Content::Command(Payload::from(&bytes[..])),
            schema::Content::Configuration(configuration) => {
                Content::Configuration(Box::new(configuration_from_schema(Some(configuration))?))
            }
        };
        Ok(Self {
            index: entry.index,
            term: entry.term,
            content,
        })
    }

    fn items(&self) -> usize {
        match &self.content {
            Content::Configuration(configuration) => ids(configuration),
            Content::Noop | Content::Command(_) => 0,
        }
    }
}

impl Coded for Snapshot {
    const KIND: Kind = Kind::Snapshot;
    type Schema = schema::Snapshot;

    fn shape() -> &'static Shape {
        &scan::SNAPSHOT
    }

    fn to_schema(&self) -> schema::Snapshot {
        schema::Snapshot {
            last: entry_id_to_schema(self.last),
            configuration: some_configuration(&self.configuration),
            data: share(&self.data),
        }
    }

    fn from_schema(snapshot: schema::Snapshot) -> Result<Self, WireError> {
        Ok(Self {
            last: entry_id_from_schema(snapshot.last),
            configuration: configuration_from_schema(snapshot.configuration)?,
            data: Payload::from(&snapshot.data[..]),
        })
    }

    fn items(&self) -> usize {
        ids(&self.configuration)
    }
}

impl Coded for HardState {
    const KIND: Kind = Kind::HardState;
    type Schema = schema::HardState;

    fn shape() -> &'static Shape {
        &scan::HARD_STATE
    }

    fn to_schema(&self) -> schema::HardState {
        schema::HardState {
            term: self.term,
            voted_for: self.voted_for.map(|id| id.0),
        }
    }

    fn from_schema(state: schema::HardState) -> Result<Self, WireError> {
        Ok(Self {
            term: state.term,
            voted_for: state.voted_for.map(NodeId),
        })
    }

    fn items(&self) -> usize {
        0
    }
}

fn body_to_schema(body: &Body) -> schema::Body {
    match body {
        Body::PreVote { last } => schema::Body::PreVote(schema::PreVote {
            last: entry_id_to_schema(*last),
        }),
        Body::PreVoteReply { granted } => schema::Body::PreVoteReply(schema::VoteReply { granted: *granted }),
        Body::RequestVote { last, transfer } => schema::Body::RequestVote(schema::RequestVote {
            last: entry_id_to_schema(*last),
            transfer: *transfer,
        }),
        Body::VoteReply { granted } => schema::Body::VoteReply(schema::VoteReply { granted: *granted }),
        Body::AppendEntries {
            prev,
            entries,
            commit,
            quiesce,
            stamp,
        } => schema::Body::AppendEntries(schema::AppendEntries {
            prev: entry_id_to_schema(*prev),
            entries: entries.iter().map(Coded::to_schema).collect(),
            commit: *commit,
            quiesce: *quiesce,
            stamp: stamp_to_schema(*stamp),
        }),
        Body::AppendAccepted {
            match_index,
            amnesia,
            stamp,
        } => schema::Body::AppendAccepted(schema::AppendAccepted {
            match_index: *match_index,
            amnesia: *amnesia,
            stamp: stamp_to_schema(*stamp),
        }),
        Body::AppendRejected {
            prev_index,
            hint,
            lost,
            stamp,
        } => schema::Body::AppendRejected(schema::AppendRejected {
            prev_index: *prev_index,
            hint: entry_id_to_schema(*hint),
            lost: *lost,
            stamp: stamp_to_schema(*stamp),
        }),
        Body::InstallSnapshot {
            last,
            configuration,
            offset,
            total,
            chunk,
            stamp,
        } => schema::Body::InstallSnapshot(schema::InstallSnapshot {
            last: entry_id_to_schema(*last),
            configuration: some_configuration(configuration),
            offset: *offset,
            total: *total,
            chunk: share(chunk),
            stamp: stamp_to_schema(*stamp),
        }),
        Body::SnapshotProgress { last, received, stamp } => schema::Body::SnapshotProgress(schema::SnapshotProgress {
            last: entry_id_to_schema(*last),
            received: *received,
            stamp: stamp_to_schema(*stamp),
        }),
        Body::TimeoutNow => schema::Body::TimeoutNow(schema::Nothing {}),
        Body::ReadIndex { read } => schema::Body::ReadIndex(schema::ReadIndex { read: *read }),
        Body::ReadIndexReply { read, index } => schema::Body::ReadIndexReply(schema::ReadIndexReply {
            read: *read,
            index: *index,
        }),
    }
}

fn body_from_schema(body: schema::Body) -> Result<Body, WireError> {
    Ok(match body {
        schema::Body::PreVote(body) => Body::PreVote {
            last: entry_id_from_schema(body.last),
        },
        schema::Body::PreVoteReply(body) => Body::PreVoteReply { granted: body.granted },
        schema::Body::RequestVote(body) => Body::RequestVote {
            last: entry_id_from_schema(body.last),
            transfer: body.transfer,
        },
        schema::Body::VoteReply(body) => Body::VoteReply { granted: body.granted },
        schema::Body::AppendEntries(body) => Body::AppendEntries {
            prev: entry_id_from_schema(body.prev),
            entries: entries_from_schema(body.entries)?,
            commit: body.commit,
            quiesce: body.quiesce,
            stamp: stamp_from_schema(body.stamp),
        },
        schema::Body::AppendAccepted(body) => Body::AppendAccepted {
            match_index: body.match_index,
            amnesia: body.amnesia,
            stamp: stamp_from_schema(body.stamp),
        },
        schema::Body::AppendRejected(body) => Body::AppendRejected {
            prev_index: body.prev_index,
            hint: entry_id_from_schema(body.hint),
            lost: body.lost,
            stamp: stamp_from_schema(body.stamp),
        },
        schema::Body::InstallSnapshot(body) => Body::InstallSnapshot {
            last: entry_id_from_schema(body.last),
            configuration: Box::new(configuration_from_schema(body.configuration)?),
            offset: body.offset,
            total: body.total,
            chunk: Payload::from(&body.chunk[..]),
            stamp: stamp_from_schema(body.stamp),
        },
        schema::Body::SnapshotProgress(body) => Body::SnapshotProgress {
            last: entry_id_from_schema(body.last),
            received: body.received,
            stamp: stamp_from_schema(body.stamp),
        },
        schema::Body::TimeoutNow(_) => Body::TimeoutNow,
        schema::Body::ReadIndex(body) => Body::ReadIndex { read: body.read },
        schema::Body::ReadIndexReply(body) => Body::ReadIndexReply {
            read: body.read,
            index: body.index,
        },
    })
}

fn entries_from_schema(entries: Vec<schema::Entry>) -> Result<Vec<Entry>, WireError> {
    // `collect` would convert in place, and then reallocate for the smaller type.
    let mut converted = Vec::with_capacity(entries.len());
    for entry in entries {
        converted.push(Entry::from_schema(entry)?);
    }
    Ok(converted)
}

fn entry_id_to_schema(id: EntryId) -> Option<schema::EntryId> {
    let EntryId { term, index } = id;
    (id != EntryId::default()).then_some(schema::EntryId { term, index })
}

fn entry_id_from_schema(id: Option<schema::EntryId>) -> EntryId {
    id.map_or_else(EntryId::default, |schema::EntryId { term, index }| EntryId {
        term,
        index,
    })
}

fn stamp_to_schema(stamp: RequestStamp) -> Option<schema::RequestStamp> {
    let RequestStamp { round, session } = stamp;
    (stamp != RequestStamp::default()).then_some(schema::RequestStamp { round, session })
}

fn stamp_from_schema(stamp: Option<schema::RequestStamp>) -> RequestStamp {
    stamp.map_or_else(RequestStamp::default, |schema::RequestStamp { round, session }| {
        RequestStamp { round, session }
    })
}

fn some_configuration(configuration: &Configuration) -> Option<schema::Configuration> {
    (ids(configuration) > 0).then(|| configuration_to_schema(configuration))
}

fn configuration_to_schema(configuration: &Configuration) -> schema::Configuration {
    let list = |ids: &[NodeId]| ids.iter().map(|id| id.0).collect();
    schema::Configuration {
        voters: list(&configuration.voters),
        outgoing: list(&configuration.outgoing),
        learners: list(&configuration.learners),
        learners_next: list(&configuration.learners_next),
    }
}

fn configuration_from_schema(configuration: Option<schema::Configuration>) -> Result<Configuration, WireError> {
    let configuration = configuration.unwrap_or_default();
    let found = configuration.voters.len().max(configuration.outgoing.len());
    if found > Configuration::MAX_VOTERS {
        return Err(WireError::TooManyVoters { found });
    }
    let list = |ids: Vec<u64>| ids.into_iter().map(NodeId).collect();
    Ok(Configuration {
        voters: list(configuration.voters),
        outgoing: list(configuration.outgoing),
        learners: list(configuration.learners),
        learners_next: list(configuration.learners_next),
    })
}

fn ids(configuration: &Configuration) -> usize {
    let Configuration {
        voters,
        outgoing,
        learners,
        learners_next,
    } = configuration;
    voters.len() + outgoing.len() + learners.len() + learners_next.len()
}

fn share(payload: &Payload) -> Bytes {
    Bytes::from_owner(payload.clone())
}

fn missing(field: &'static str) -> WireError {
    WireError::Missing { field }
}
