//! Sends messages to the other nodes, over one connection to each. Their replies come over connections of their own.
//!
//! Raft survives the loss of any message. So a message is dropped if its peer is slow or cannot be reached.

use crate::notes::{self, NOTE_BYTES_MAX, Note, add_section};
use crate::options::{Addresses, Mistake, Options};
use crate::{greeting, roster};
use raft_core::wire::{Encoder, Limits};
use raft_core::{Message, NodeId};
use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::{Duration, sleep, timeout};

/// The largest frame has room for the longest line of a client.
pub(crate) const LIMITS: Limits = Limits {
    max_body_bytes: 2 << 20,
    max_items: 1 << 12,
};
/// During an upgrade, each client's command may be in the queue as a note.
const QUEUE_MAX: usize = 1_024;
const WRITE_MAX: Duration = Duration::from_secs(5);
#[cfg(target_os = "linux")]
const UNACKNOWLEDGED_MAX: Duration = Duration::from_secs(2);
const PAUSE: Duration = Duration::from_millis(20);

enum Outgoing {
    Message(Message),
    Note(Note),
}

pub(crate) struct Peers {
    queues: BTreeMap<NodeId, mpsc::Sender<Outgoing>>,
    /// Dropping this ends the tasks.
    tasks: JoinSet<()>,
    roster: roster::Handle,
    mistake: Option<Mistake>,
}

impl Peers {
    pub(crate) fn start(options: &Options, addresses: &Addresses, roster: roster::Handle) -> Self {
        let mut peers = Self {
            queues: BTreeMap::new(),
            tasks: JoinSet::new(),
            roster,
            mistake: options.mistake,
        };
        for (peer, address) in addresses.iter().filter(|(peer, _)| **peer != options.raft.id) {
            peers.add(*peer, *address);
        }
        peers
    }

    /// If the peer had another address, the task for that one ends with its queue.
    pub(crate) fn add(&mut self, peer: NodeId, address: SocketAddr) {
        while self.tasks.try_join_next().is_some() {}
        let (queue, messages) = mpsc::channel(QUEUE_MAX);
        self.queues.insert(peer, queue);
        self.tasks
            .spawn(keep_sending(address, messages, self.roster.clone(), self.mistake));
    }

    pub(crate) fn knows(&self, peer: NodeId) -> bool {
        self.queues.contains_key(&peer)
    }

    pub(crate) fn send(&self, message: Message) {
        match self.queues.get(&message.to) {
            Some(queue) => _ = queue.try_send(Outgoing::Message(message)),
            None => log::warn!("{} has no address here: start it with this node's address", message.to),
        }
    }

    pub(crate) fn tell(&self, peer: NodeId, note: Note) {
        if let Some(queue) = self.queues.get(&peer) {
            _ = queue.try_send(Outgoing::Note(note));
        }
    }
}

async fn keep_sending(
    address: SocketAddr,
    mut messages: mpsc::Receiver<Outgoing>,
    roster: roster::Handle,
    mistake: Option<Mistake>,
) {
    let mut batch = Vec::new();
    while messages.recv_many(&mut batch, QUEUE_MAX).await > 0 {
        if let Ok(stream) = greeting::connect(address, &roster).await
            && let Err(error) = send_all(stream, &mut batch, &mut messages).await
        {
            log::debug!("the connection to {address} has ended: {error}");
            if mistake == Some(Mistake::NoReconnect) {
                return;
            }
        }
        // What has piled up meanwhile is stale.
        batch.clear();
        while messages.try_recv().is_ok() {}
        sleep(PAUSE).await;
    }
}

/// Sends `batch` and all later messages, until the connection fails.
async fn send_all(
    mut stream: TcpStream,
    batch: &mut Vec<Outgoing>,
    messages: &mut mpsc::Receiver<Outgoing>,
) -> io::Result<()> {
    stream.set_nodelay(true)?;
    // Writes to a silent peer succeed until the buffer is full, while TCP doubles its pause up to two minutes. A
    // connection that outlived a long cut would stay silent long after it.
    #[cfg(target_os = "linux")]
    socket2::SockRef::from(&stream).set_tcp_user_timeout(Some(UNACKNOWLEDGED_MAX))?;
    let (mut encoder, mut bytes) = (Encoder::new(LIMITS), Vec::new());
    loop {
        bytes.clear();
        for outgoing in batch.drain(..) {
            encode(&outgoing, &mut encoder, &mut bytes)?;
        }
        // A write that is cancelled leaves half a frame, so the connection ends with it.
        timeout(WRITE_MAX, stream.write_all(&bytes)).await??;
        tokio::select! {
            count = messages.recv_many(batch, QUEUE_MAX) => if count == 0 { return Ok(()) },
            // The peer never writes, so this is the end of the connection. Unnoticed, it would cost a message.
            _ = stream.read_u8() => return Err(ErrorKind::ConnectionAborted.into()),
        }
    }
}

fn encode(outgoing: &Outgoing, encoder: &mut Encoder, bytes: &mut Vec<u8>) -> io::Result<()> {
    match outgoing {
        Outgoing::Message(message) => add_section(bytes, notes::FRAMES, |bytes| {
            encoder.encode(message, bytes).map_err(io::Error::other)
        }),
        Outgoing::Note(note) => {
            let note = postcard::to_vec(note).map_err(io::Error::other)?;
            if note.len() > NOTE_BYTES_MAX {
                return Ok(());
            }
            add_section(bytes, notes::NOTE, |bytes| io::Write::write_all(bytes, &note))
        }
    }
}
