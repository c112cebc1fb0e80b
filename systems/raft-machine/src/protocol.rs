//! What clients and operators exchange with a node, and its translation for the replica.

use crate::machine::{self, Simulated};
use crate::report::in_world;
use raft_core::{Members, NodeId, Raft, Refusal, replica};
use serde::ser::SerializeMap;
use serde::{Serialize, Serializer};
use squall::operation::{Operation, Reply};
use squall::simulator::{Payload, Stamp};
use squall::verdict::{Failure, FailureKind};
use squall::workload;
use squall_run::operation::own;
use squall_run::panics::raise;

/// One attempt at an operation.
#[derive(Clone, Serialize)]
pub(crate) struct Request {
    pub session: u32,
    pub sequence: u64,
    #[serde(serialize_with = "show_operation")]
    pub operation: Operation,
}

/// The answer to a [`Request`].
#[derive(Clone, Serialize)]
pub(crate) struct Response {
    pub sequence: u64,
    #[serde(serialize_with = "show_reply")]
    pub reply: Reply,
    /// The last entry in the state that answered.
    pub applied: u64,
}

// The user's values are JSON inside a text. A trace gets them as the values that they are, in the form that they have
// in the clients' own events, so that a story can shorten their long parts and keep the rest.

fn show_operation<S: Serializer>(operation: &Operation, serializer: S) -> Result<S::Ok, S::Error> {
    let Some(command) = operation.as_own() else {
        return operation.serialize(serializer);
    };
    let mut fields = serializer.serialize_map(None)?;
    fields.serialize_entry("op", &command.name)?;
    if let Some(arguments) = command.find_arguments() {
        fields.serialize_entry("value", &arguments)?;
    }
    fields.end()
}

fn show_reply<S: Serializer>(reply: &Reply, serializer: S) -> Result<S::Ok, S::Error> {
    match reply {
        Reply::Value { value } => serializer.collect_map([("own-reply", own::show(value))]),
        _ => reply.serialize(serializer),
    }
}

// The stamps leave out the user's values, in which a hash set has another order in each run.
impl Payload for Request {
    fn kind(&self) -> &'static str {
        if self.operation.is_order() { "order" } else { "request" }
    }

    fn stamp(&self, stamp: &mut Stamp<'_>) {
        stamp.words(&[self.session.into(), self.sequence]);
    }
}

impl Payload for Response {
    fn kind(&self) -> &'static str {
        match self.reply {
            Reply::NotLeader { .. } => "not-leader",
            Reply::Unknown => "unknown",
            Reply::Refused => "refused",
            Reply::Expired => "expired",
            _ => "reply",
        }
    }

    fn stamp(&self, stamp: &mut Stamp<'_>) {
        stamp.bytes(self.kind().as_bytes());
        stamp.words(&[self.sequence, self.applied]);
    }
}

impl Request {
    /// Returns what to ask of the replica, or `None` for the order to campaign, which gets no answer there.
    pub(crate) fn translate<M: Simulated>(&self, raft: &Raft) -> Option<replica::Request<M>> {
        match workload::command::<machine::Request<M>>(&self.operation) {
            Some(machine::Request::Command(command)) => Some(replica::Request::Command {
                session: self.session.into(),
                sequence: self.sequence,
                command,
            }),
            Some(machine::Request::Query(query)) => Some(replica::Request::Query(query)),
            None => match self.operation {
                Operation::Transfer { to } => Some(replica::Request::Transfer(NodeId(to.into()))),
                _ => find_members_after(&self.operation, raft).map(replica::Request::Members),
            },
        }
    }

    /// Returns what the replica's response means to the client.
    pub(crate) fn read_response<R: Serialize>(&self, response: replica::Response<R>) -> Reply {
        match response {
            replica::Response::Reply { reply, .. } => workload::reply(&reply),
            replica::Response::Done => Reply::Done,
            replica::Response::Refused(Refusal::NotLeader { leader }) => Reply::NotLeader {
                leader: leader.map(|leader| in_world(leader).0),
            },
            replica::Response::Refused(Refusal::TooLarge) => self.give_up("it is too large for an entry"),
            replica::Response::BadCommand(why) => self.give_up(&format!("its encoding does not decode: {why}")),
            replica::Response::Refused(_) => Reply::Refused,
            replica::Response::Expired | replica::Response::Superseded => Reply::Expired,
            _ => Reply::Unknown,
        }
    }

    /// Ends the run without a verdict. The client would otherwise retry for ever, and the cluster be blamed for that.
    fn give_up(&self, why: &str) -> ! {
        let message = format!("no replica takes the command `{}`, because {why}", self.operation);
        raise(Failure::new(FailureKind::Inconclusive, "commands", "rejected", message))
    }
}

fn find_members_after(order: &Operation, raft: &Raft) -> Option<Members> {
    let numbers = |ids: &[NodeId]| ids.iter().map(|id| in_world(*id).0).collect::<Vec<_>>();
    let ids = |numbers: Vec<u16>| numbers.into_iter().map(|number| NodeId(number.into())).collect();
    let (_, now) = raft.configuration();
    let (voters, learners) = order.members_after(&numbers(&now.voters), &numbers(&now.learners))?;
    Some(Members {
        voters: ids(voters),
        learners: ids(learners),
    })
}
