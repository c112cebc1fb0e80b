//! Messages between servers.

use super::Entry;
use super::disk::Checkpoint;
use omnipaxos::messages::Message;
use serde::Serialize;
use squall::prelude::*;

/// The place of a message among those to one receiver: the sender's boot count, and the message's number.
pub(crate) type Position = (u32, u64);

/// A message with its position on a connection.
#[derive(Clone, Debug, Serialize)]
pub struct PaxosMessage {
    /// The sender's boot count.
    pub(crate) boot: u32,
    /// The 1-based sequence number among the messages to this receiver.
    pub(crate) number: u64,
    /// The sender's configuration, and the number of entries that it knows to be decided in it.
    pub(crate) configuration: u32,
    pub(crate) decided: usize,
    /// The position of the last message that the sender had received from the receiver. Only the workarounds read it.
    #[serde(skip)]
    pub(crate) heard: Position,
    pub(crate) body: Body,
}

#[derive(Clone, Debug, Serialize)]
pub(crate) enum Body {
    Paxos(Message<Entry>),
    /// Tells only the sender's configuration.
    Hello,
    /// The state at the beginning of the sender's configuration.
    Start(Checkpoint),
}

impl Payload for PaxosMessage {
    fn kind(&self) -> &'static str {
        use omnipaxos::messages::ballot_leader_election::HeartbeatMsg;
        use omnipaxos::messages::sequence_paxos::PaxosMsg;
        match &self.body {
            Body::Hello => "hello",
            Body::Start(_) => "start",
            Body::Paxos(Message::BLE(message)) => match message.msg {
                HeartbeatMsg::Request(_) => "heartbeat",
                HeartbeatMsg::Reply(_) => "heartbeat-reply",
            },
            Body::Paxos(Message::SequencePaxos(message)) => match message.msg {
                PaxosMsg::PrepareReq(_) => "prepare-request",
                PaxosMsg::Prepare(_) => "prepare",
                PaxosMsg::Promise(_) => "promise",
                PaxosMsg::AcceptSync(_) => "accept-sync",
                PaxosMsg::AcceptDecide(_) => "accept-decide",
                PaxosMsg::Accepted(_) => "accepted",
                PaxosMsg::NotAccepted(_) => "not-accepted",
                PaxosMsg::Decide(_) => "decide",
                PaxosMsg::ProposalForward(_) => "proposals",
                PaxosMsg::Compaction(_) => "compaction",
                PaxosMsg::AcceptStopSign(_) | PaxosMsg::ForwardStopSign(_) => "stop-sign",
            },
        }
    }
}

/// The message kinds that a `hold` fault can select.
pub const KINDS: [&str; 15] = [
    "hello",
    "start",
    "heartbeat",
    "heartbeat-reply",
    "prepare-request",
    "prepare",
    "promise",
    "accept-sync",
    "accept-decide",
    "accepted",
    "not-accepted",
    "decide",
    "proposals",
    "compaction",
    "stop-sign",
];
