//! The connections that occupy a port, among them those that linger after their socket was closed.
//!
//! The end that closes first stays in `FIN_WAIT2` until its peer closes too, and then in `TIME_WAIT`, for up to a
//! minute each. Neither state sends anything when it ends, so they have no timers, and cost a run no events.

use super::{Key, Sockets};
use crate::connection::Connection;
use crate::packet::Link;
use crate::state::{State, StreamOptions};
use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddr;

/// Linux's `TCP_TIMEWAIT_LEN` and its default of `tcp_fin_timeout`, in nanoseconds.
const LINGER_TIME: u64 = 60_000_000_000;

/// One end of a connection, as `netstat` lists it.
#[derive(Clone, Copy, Debug)]
pub struct Summary {
    pub key: Key,
    pub local: SocketAddr,
    pub peer: SocketAddr,
    pub state: State,
    pub options: StreamOptions,
    pub unsent: u64,
    pub unread: usize,
    /// When it disappears, if it only lingers.
    pub ends_at: Option<u64>,
}

impl Summary {
    fn of(key: Key, connection: &Connection) -> Self {
        let state = connection.find_state();
        Self {
            key,
            local: connection.link.addresses[connection.end],
            peer: connection.link.addresses[1 - connection.end],
            state,
            options: connection.options(),
            unsent: connection.measure_unsent(),
            unread: connection.measure_readable(),
            // The last packet that has arrived was the end of the peer's stream.
            ends_at: (state == State::TimeWait).then(|| connection.heard_at + LINGER_TIME),
        }
    }

    fn exists_at(&self, now: u64) -> bool {
        self.state != State::Close && self.ends_at.is_none_or(|end| now < end)
    }
}

/// The local port, and the connection's serial number.
type Place = (u16, u64);

fn locate(link: &Link, end: usize) -> Place {
    (link.addresses[end].port(), Key::of(link, end).serial)
}

/// The connections in `FIN_WAIT2` and `TIME_WAIT` that have left the table of connections.
#[derive(Clone, Debug, Default)]
pub(super) struct Lingering {
    ends: BTreeMap<Place, Summary>,
    /// When to look whether an end can be forgotten, in order. Those that have expired are ignored until then.
    sweeps: VecDeque<(u64, Place)>,
}

impl Lingering {
    /// Keeps a connection that leaves the table, if its end has closed first.
    pub fn keep(&mut self, key: Key, connection: &Connection, now: u64) {
        while let Some((_, place)) = self.sweeps.pop_front_if(|(at, _)| *at <= now) {
            self.ends.remove(&place);
        }
        let mut summary = Summary::of(key, connection);
        if matches!(summary.state, State::FinWait2 | State::TimeWait) {
            summary.ends_at.get_or_insert(now + LINGER_TIME);
            let place = locate(&connection.link, connection.end);
            self.ends.insert(place, summary);
            // By then it has passed through both states.
            self.sweeps.push_back((now + 2 * LINGER_TIME, place));
        }
    }

    pub fn has(&self, link: &Link, end: usize, now: u64) -> bool {
        self.ends.get(&locate(link, end)).is_some_and(|it| it.exists_at(now))
    }

    /// Takes the end of the peer's stream, which starts `TIME_WAIT`.
    pub fn receive_end(&mut self, link: &Link, end: usize, now: u64) {
        let summary = self.ends.get_mut(&locate(link, end));
        if let Some(summary) = summary.filter(|it| it.state == State::FinWait2 && it.exists_at(now)) {
            summary.state = State::TimeWait;
            summary.ends_at = Some(now + LINGER_TIME);
        }
    }

    /// Frees the port at once, as a reset in either direction does.
    pub fn remove(&mut self, link: &Link, end: usize) {
        self.ends.remove(&locate(link, end));
    }
}

impl Sockets {
    /// Returns the connections that have a local port, or those of all ports.
    pub fn summarize(&self, port: Option<u16>) -> impl Iterator<Item = Summary> {
        let ports = port.map_or(0..=u16::MAX, |port| port..=port);
        let lingering = self
            .lingering
            .ends
            .range((*ports.start(), 0)..=(*ports.end(), u64::MAX));
        let open = self.connections.list_by_slot();
        open.filter(move |(_, it)| ports.contains(&it.link.addresses[it.end].port()))
            .map(|(key, connection)| Summary::of(*key, connection))
            .chain(lingering.map(|(_, summary)| *summary))
            .filter(|summary| summary.exists_at(self.now))
    }
}
