//! How the operating system ends the connections of a process that is gone.
//!
//! It closes each as the program would have. So a peer usually reads a clean end, even in the middle of a reply. Unlike
//! Linux, it sends these packets only once.

use super::Sockets;
use crate::connection::Connection;
use crate::packet::{Body, Describe, Link, Packet, Segment, Signal};
use simulator::Endpoint;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

/// What is left of one connection.
#[derive(Debug)]
pub struct Orphan {
    pub peer: Endpoint,
    link: Arc<Link>,
    /// The peer's end.
    to: usize,
    describe: Describe,
    /// What had not arrived when the process ended.
    missing: Vec<Segment>,
    /// The end of the stream, or `None` if the connection is reset.
    end: Option<Segment>,
}

impl Sockets {
    /// Returns what each peer is to be sent if the process ends now.
    pub fn list_orphans(&self) -> Vec<Orphan> {
        // A connection to the process itself has nobody left to tell.
        let open = self
            .connections
            .list()
            .filter(|it| it.peer != self.wiring.me && !it.has_failed);
        open.map(|connection| Orphan {
            peer: connection.peer,
            link: Arc::clone(&connection.link),
            to: 1 - connection.end,
            describe: self.wiring.describe,
            missing: connection.list_missing(),
            end: self.ends_cleanly(connection).then(|| connection.cut_end()),
        })
        .collect()
    }

    /// Returns whether the peer reads the end of the stream, and no reset.
    fn ends_cleanly(&self, connection: &Connection) -> bool {
        let mut unaccepted = self.listeners.sockets().flat_map(|backlog| &backlog.queue);
        let is_unaccepted = unaccepted.any(|(key, _)| key.id() == connection.link.id);
        let loses_bytes = connection.has_unread_input() || connection.is_window_full();
        !(is_unaccepted || connection.is_connecting || loses_bytes)
    }
}

impl Orphan {
    /// Returns the packets for a process that has exited by itself.
    pub fn after_exit(&self) -> Vec<Packet> {
        let Some(end) = &self.end else {
            return vec![self.pack(Signal::Reset)];
        };
        let segments = self.missing.iter().chain([end]);
        segments
            .map(|segment| self.pack(Signal::Data(segment.clone())))
            .collect()
    }

    /// Returns the packet for a process that has crashed. A crash can fall within a turn, and what the tasks wrote
    /// after it must never arrive. So nothing is sent again, and a stream that lacks something is reset.
    pub fn after_crash(&self) -> Packet {
        let arrived = self.link.intakes[self.to].received.load(Relaxed);
        let end = self.end.clone().filter(|end| end.offset <= arrived);
        self.pack(end.map_or(Signal::Reset, Signal::Data))
    }

    fn pack(&self, signal: Signal) -> Packet {
        Packet {
            body: Body::Tcp {
                link: Arc::clone(&self.link),
                to: self.to,
                signal,
            },
            describe: self.describe,
        }
    }
}
