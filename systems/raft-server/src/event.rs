//! What the other tasks tell the driver.

use crate::notes::Note;
use crate::protocol::{Answer, Asked};
use raft_core::{Message, NodeId, Snapshot, WriteId};
use std::io;
use std::net::SocketAddr;
use tokio::sync::{mpsc, oneshot};

/// `L` is a line of a client.
pub(crate) enum Event<L> {
    Message(Message),
    Note(NodeId, Note),
    Request(Asked<L>, oneshot::Sender<Answer>),
    /// This write and all before it are durable, and these messages have waited for that.
    Durable(WriteId, Vec<Message>),
    /// A node is new, or has moved.
    Address(NodeId, SocketAddr),
    /// The snapshot that was being made is durable, or the machine makes none, or the disk has failed.
    Snapshot(io::Result<Result<Snapshot, String>>),
}

impl<L> Event<L> {
    pub(crate) async fn send(self, events: &mpsc::Sender<Self>) -> io::Result<()> {
        events
            .send(self)
            .await
            .map_err(|_| io::Error::other("the server has stopped"))
    }
}
