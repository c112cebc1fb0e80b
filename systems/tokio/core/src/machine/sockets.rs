//! A machine's sockets: it binds ports, routes packets to connections, and keeps their timers.
//!
//! Packets to the machine itself do not go through the simulated network, and suffer no faults.

use super::Port;
use super::addresses::{Directory, to_endpoint, to_ip};
use super::chance::{draw_break, draw_cut};
use super::connection::{Connection, Retry};
use super::packet::{Body, Describe, Link, Packet, Signal};
use super::ports::{Backlog, Mailbox, Table};
use serde_json::json;
use simulator::{Endpoint, Ratio};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io::{self, Error, ErrorKind};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

/// The longest pause before something is sent again. Linux waits longer, which would only make runs longer.
pub const RETRY_MAX: u64 = 400_000_000;
/// When TCP gives up, as Linux does.
const PATIENCE: u64 = 900_000_000_000;
const DATAGRAM_BYTES_MAX: usize = 65_507;
const EPHEMERAL: std::ops::RangeInclusive<u16> = 49_152..=u16::MAX;

/// A connection's number, and which end it is.
pub type Key = (u64, usize);

/// How a machine is connected.
#[derive(Clone, Debug)]
pub struct Wiring {
    pub me: Endpoint,
    pub directory: Directory,
    /// The number of clients and operators that have started, and of the run's connections.
    pub clients: Arc<AtomicU64>,
    pub connections: Arc<AtomicU64>,
    pub describe: Describe,
    /// The first pause before something is sent again.
    pub retry: u64,
    pub partial: Ratio,
    pub resets: Ratio,
    /// Whether the run follows `system.tokio_edition = 1`, as the capsules of 1f7a410 do.
    pub is_first_edition: bool,
}

#[derive(Debug)]
pub struct Sockets {
    pub wiring: Wiring,
    listeners: Table<Backlog>,
    mailboxes: Table<Mailbox>,
    connections: BTreeMap<Key, Connection>,
    /// The connections that the program has touched since the last flush.
    touched: Vec<Key>,
    outbox: VecDeque<(Endpoint, Body)>,
    /// The times of retries, and at which held bytes become readable. Some are outdated.
    timers: BTreeSet<(u64, Key)>,
    last_port: u16,
}

/// The program's side.
impl Sockets {
    pub fn new(wiring: Wiring) -> Self {
        Self {
            wiring,
            listeners: Table::default(),
            mailboxes: Table::default(),
            connections: BTreeMap::new(),
            touched: Vec::new(),
            outbox: VecDeque::new(),
            timers: BTreeSet::new(),
            last_port: 0,
        }
    }

    fn pick_port(&mut self) -> io::Result<u16> {
        for _ in EPHEMERAL {
            self.last_port = self.last_port.wrapping_add(1).max(*EPHEMERAL.start());
            let mut bound = self
                .listeners
                .list(self.last_port)
                .chain(self.mailboxes.list(self.last_port));
            if bound.next().is_none() {
                return Ok(self.last_port);
            }
        }
        Err(ErrorKind::AddrInUse.into())
    }

    /// Checks that `address` is one of this machine's, and gives it a port if it has none.
    fn complete(&mut self, mut address: SocketAddr) -> io::Result<SocketAddr> {
        let ip = address.ip();
        let me = self.wiring.me;
        if !ip.is_unspecified() && !ip.is_loopback() && ip != to_ip(me) {
            let why = format!("{me} has the address {}, not {ip}: bind to 0.0.0.0", to_ip(me));
            return Err(Error::new(ErrorKind::AddrNotAvailable, why));
        } else if address.port() == 0 {
            address.set_port(self.pick_port()?);
        }
        Ok(address)
    }

    /// Returns where a TCP socket could listen that asks for `address`.
    pub fn find_tcp_address(&mut self, address: SocketAddr) -> io::Result<SocketAddr> {
        let address = self.complete(address)?;
        self.listeners.check_free(address)?;
        Ok(address)
    }

    pub fn listen(&mut self, address: SocketAddr) -> io::Result<SocketAddr> {
        let address = self.find_tcp_address(address)?;
        self.listeners.insert(address, Backlog::default());
        Ok(address)
    }

    pub fn backlog(&mut self, address: SocketAddr) -> &mut Backlog {
        self.listeners.get(address)
    }

    /// Returns who has the address `to`, and the address from which this machine sends there.
    fn route(&self, to: SocketAddr, port: u16) -> io::Result<(Endpoint, SocketAddr)> {
        let Wiring { me, directory, .. } = self.wiring;
        if to.ip().is_loopback() {
            return Ok((me, SocketAddr::new(to.ip(), port)));
        }
        let is_reachable = |peer: &Endpoint| match peer {
            Endpoint::Node(node) => node.0 < directory.nodes,
            Endpoint::Client(id) => {
                *peer == me || me.node().is_some() && u64::from(id.0) < self.wiring.clients.load(Relaxed)
            }
        };
        let why = || format!("{me} has no link to {}: take addresses from `Host::address`", to.ip());
        let peer = to_endpoint(to.ip()).filter(is_reachable);
        let peer = peer.ok_or_else(|| Error::new(ErrorKind::HostUnreachable, why()))?;
        Ok((peer, SocketAddr::new(to_ip(me), port)))
    }

    pub fn open_mailbox(&mut self, address: SocketAddr) -> io::Result<SocketAddr> {
        let address = self.complete(address)?;
        self.mailboxes.check_free(address)?;
        self.mailboxes.insert(address, Mailbox::new(address));
        Ok(address)
    }

    pub fn mailbox(&mut self, address: SocketAddr) -> &mut Mailbox {
        self.mailboxes.get(address)
    }

    pub fn close_mailbox(&mut self, address: SocketAddr) {
        self.mailboxes.remove(address);
    }

    pub fn connect_mailbox(&mut self, address: SocketAddr, peer: SocketAddr) {
        let peer = specify(peer);
        let source = if peer.ip().is_loopback() {
            peer.ip()
        } else {
            to_ip(self.wiring.me)
        };
        let mailbox = self.mailbox(address);
        mailbox.peer = Some(peer);
        // Programs learn their own address this way, with a peer to which they never send.
        if mailbox.local.ip().is_unspecified() {
            mailbox.local.set_ip(source);
        }
    }

    /// Sends from the socket at `address`, to its connected peer if `to` is `None`.
    pub fn send_datagram(&mut self, address: SocketAddr, to: Option<SocketAddr>, bytes: &[u8]) -> io::Result<()> {
        let mailbox = self.mailbox(address);
        let to = specify(to.or(mailbox.peer).ok_or(ErrorKind::NotConnected)?);
        if bytes.len() > DATAGRAM_BYTES_MAX {
            return Err(ErrorKind::InvalidInput.into());
        }
        if let Some(error) = mailbox.take_error() {
            return Err(error);
        }
        let (peer, from) = self.route(to, address.port())?;
        let bytes = bytes.into();
        self.outbox.push_back((peer, Body::Udp { from, to, bytes }));
        Ok(())
    }

    /// Begins to connect from `port`, or from any port if that is 0.
    pub fn connect(&mut self, port: u16, to: SocketAddr) -> io::Result<Key> {
        let port = if port == 0 { self.pick_port()? } else { port };
        let to = specify(to);
        let (peer, from) = self.route(to, port)?;
        let link = Arc::new(Link {
            id: self.wiring.connections.fetch_add(1, Relaxed) + 1,
            addresses: [from, to],
            intakes: Default::default(),
            is_accepted: false.into(),
        });
        let key = (link.id, 0);
        self.connections.insert(key, Connection::new(link, 0, peer));
        self.signal(key, Signal::Connect);
        self.touch(key);
        Ok(key)
    }

    /// Returns a connection that the program holds. It stays in the table until the program drops it.
    pub fn get(&mut self, key: Key) -> &mut Connection {
        self.connections
            .get_mut(&key)
            .expect("a connection outlives its socket")
    }

    /// Like [`get`](Self::get), for a change that the network must hear of.
    pub fn touch(&mut self, key: Key) -> &mut Connection {
        if self.touched.last() != Some(&key) {
            self.touched.push(key);
        }
        self.get(key)
    }

    pub fn signal(&mut self, key: Key, signal: Signal) {
        let Connection { link, peer, .. } = self.get(key);
        let (peer, link, to) = (*peer, Arc::clone(link), 1 - key.1);
        self.outbox.push_back((peer, Body::Tcp { link, to, signal }));
    }

    pub fn close(&mut self, key: Key) {
        let connection = self.touch(key);
        connection.is_dropped = true;
        match connection.is_connecting {
            true => connection.fail(ErrorKind::ConnectionAborted),
            false => connection.shut(),
        }
    }

    pub fn stop_listening(&mut self, address: SocketAddr) {
        for (key, _) in self.listeners.remove(address).queue {
            self.signal(key, Signal::Reset);
            self.connections.remove(&key);
        }
    }

    /// Returns the packets with which an operating system ends the connections of a process that is gone.
    pub fn list_resets(&self) -> Vec<(Endpoint, Packet)> {
        let (me, describe) = (self.wiring.me, self.wiring.describe);
        let open = self.connections.values();
        let reset = |it: &Connection| {
            let (link, to, signal) = (Arc::clone(&it.link), 1 - it.end, Signal::Reset);
            let body = Body::Tcp { link, to, signal };
            (it.peer, Packet { body, describe })
        };
        open.filter(|it| it.peer != me && it.error.is_none())
            .map(reset)
            .collect()
    }
}

/// The network's side.
impl Sockets {
    pub fn has_output(&self) -> bool {
        !self.touched.is_empty() || !self.outbox.is_empty()
    }

    pub fn deadline(&self) -> Option<u64> {
        self.timers.first().map(|(at, _)| *at)
    }

    /// Returns whether [`expire`](Self::expire) has anything to do.
    pub fn is_due(&mut self, now: u64) -> bool {
        self.prune();
        self.deadline().is_some_and(|at| at <= now)
    }

    /// Forgets the first timers as long as they have nothing to do, and the connections that only waited for them.
    fn prune(&mut self) {
        while let Some(&(at, key)) = self.timers.first() {
            if let Some(connection) = self.connections.get_mut(&key) {
                let is_retry = connection.retry.is_some_and(|retry| retry.at == at);
                if connection.held_until == Some(at) || is_retry && !connection.is_settled() {
                    return;
                }
                connection.retry.take_if(|_| is_retry);
                self.remove_if_over(key);
            }
            self.timers.pop_first();
        }
    }

    fn remove_if_over(&mut self, key: Key) {
        // One that was touched may still have something to send.
        let is_over = |it: &&Connection| it.is_dropped && it.is_settled() && !self.touched.contains(&key);
        if let Some(connection) = self.connections.get(&key).filter(is_over) {
            connection.ours().is_closed.store(connection.error.is_none(), Relaxed);
            self.connections.remove(&key);
        }
    }

    /// Sends what the program has written. Returns whether the machine has sent anything to itself.
    pub fn flush(&mut self, now: u64, port: &mut impl Port) -> bool {
        let mut touched = std::mem::take(&mut self.touched);
        for key in touched.drain(..) {
            while let Some(segment) = self.connections.get_mut(&key).and_then(Connection::take_unsent) {
                self.signal(key, Signal::Data(segment));
            }
            let is_unwatched = |it: &&mut Connection| it.retry.is_none() && !it.is_settled();
            if let Some(connection) = self.connections.get_mut(&key).filter(is_unwatched) {
                self.timers
                    .insert((connection.begin_retry(now, self.wiring.retry).at, key));
            }
            self.remove_if_over(key);
        }
        self.touched = touched;
        let (mut has_delivered, describe) = (false, self.wiring.describe);
        while let Some((to, body)) = self.outbox.pop_front() {
            has_delivered |= to == self.wiring.me;
            match to == self.wiring.me {
                true => self.receive(to, Packet { body, describe }, now, port),
                false => port.send(to, Packet { body, describe }),
            }
        }
        self.prune();
        has_delivered
    }

    pub fn expire(&mut self, now: u64, port: &mut impl Port) {
        while self.is_due(now) {
            let Some((at, key)) = self.timers.pop_first() else {
                return;
            };
            let connection = self.get(key);
            if connection.held_until == Some(at) {
                connection.release();
            }
            if let Some(retry) = connection.retry.take_if(|retry| retry.at == at) {
                self.retry(key, retry, now, port);
            }
        }
    }

    fn retry(&mut self, key: Key, retry: Retry, now: u64, port: &mut impl Port) {
        let (first, resets) = (self.wiring.retry, self.wiring.resets);
        let connection = self.touch(key);
        let Some(missing) = connection.find_missing(retry) else {
            return;
        };
        // A peer that only reads slowly has lost nothing.
        let is_lost = !matches!(missing, Signal::Window);
        if is_lost && (now - retry.since > PATIENCE || draw_break(resets, port.stream())) {
            port.note("connection-breaks", json!({ "tcp": key.0, "to": connection.peer }));
            let is_connecting = connection.is_connecting;
            connection.fail(if is_connecting {
                ErrorKind::TimedOut
            } else {
                ErrorKind::ConnectionReset
            });
            // If this is lost too, the connection stays half open.
            return self.signal(key, Signal::Reset);
        }
        let pause = (2 * retry.pause).min(RETRY_MAX.max(first));
        let at = now + pause;
        connection.retry = Some(Retry { at, pause, ..retry });
        self.timers.insert((at, key));
        self.signal(key, missing);
    }

    pub fn receive(&mut self, from: Endpoint, packet: Packet, now: u64, port: &mut impl Port) {
        let (link, end, signal) = match packet.body {
            Body::Tcp { link, to, signal } => (link, to, signal),
            Body::Udp { from, to, bytes } => {
                if let Some(mailbox) = self.mailboxes.find_receiver(to).filter(|it| it.admits(from)) {
                    mailbox.deliver((from, bytes));
                }
                return;
            }
        };
        let key = (link.id, end);
        let Some(connection) = self.connections.get_mut(&key).filter(|it| it.error.is_none()) else {
            return self.receive_stray(from, Stray { link, end, signal }, port);
        };
        let was_connecting = connection.is_connecting;
        match signal {
            Signal::Connect => return self.signal(key, Signal::Accept),
            Signal::Refuse | Signal::Reset if was_connecting => return connection.fail(ErrorKind::ConnectionRefused),
            Signal::Reset => return connection.fail(ErrorKind::ConnectionReset),
            // The answer to an earlier try, which has been overtaken.
            Signal::Refuse | Signal::Accept => {}
            Signal::Window => connection.writers.wake(),
            Signal::Data(segment)
                if connection.is_dropped
                    && segment.offset + segment.bytes.len() as u64 > link.intakes[end].received.load(Relaxed) =>
            {
                connection.fail(ErrorKind::ConnectionReset);
                return self.signal(key, Signal::Reset);
            }
            Signal::Data(segment) => {
                let (len, held_until) = (segment.bytes.len(), connection.held_until);
                let cut = (len > 1)
                    .then(|| draw_cut(self.wiring.partial, port.stream()))
                    .flatten();
                if !connection.receive(segment, cut, now) {
                    port.note("waits-for-earlier-bytes", json!({ "tcp": key.0 }));
                } else if let (None, Some(at)) = (held_until, connection.held_until) {
                    port.note(
                        "partial-read",
                        json!({ "tcp": key.0, "bytes_late": connection.count_held() }),
                    );
                    self.timers.insert((at, key));
                }
            }
        }
        if was_connecting {
            connection.is_connecting = false;
            connection.writers.wake();
        }
    }

    /// Answers a packet for a connection that this machine does not have, or no longer has.
    fn receive_stray(&mut self, from: Endpoint, Stray { link, end, signal }: Stray, port: &mut impl Port) {
        let (intake, address) = (&link.intakes[end], link.addresses[1]);
        let signal = match signal {
            Signal::Reset | Signal::Refuse => return,
            Signal::Connect if !link.is_accepted.load(Relaxed) => match self.listeners.find_receiver(address) {
                Some(listener) if listener.queue.len() >= listener.capacity => return,
                Some(listener) => {
                    link.is_accepted.store(true, Relaxed);
                    listener.queue.push_back(((link.id, end), link.addresses[0]));
                    listener.waiting.wake();
                    self.connections
                        .insert((link.id, end), Connection::new(Arc::clone(&link), end, from));
                    Signal::Accept
                }
                None => {
                    if let Some(bound) = self.listeners.list(address.port()).next() {
                        port.note("listens-only-at", json!({ "address": bound.to_string() }));
                    }
                    Signal::Refuse
                }
            },
            // A program that has closed its end needs neither a copy nor the end of the stream.
            Signal::Data(segment)
                if intake.is_closed.load(Relaxed)
                    && segment.offset + segment.bytes.len() as u64 <= intake.received.load(Relaxed) =>
            {
                intake.received.fetch_max(segment.end(), Relaxed);
                return;
            }
            Signal::Connect | Signal::Accept if intake.is_closed.load(Relaxed) => return,
            _ => Signal::Reset,
        };
        let to = 1 - end;
        self.outbox.push_back((from, Body::Tcp { link, to, signal }));
    }
}

struct Stray {
    link: Arc<Link>,
    end: usize,
    signal: Signal,
}

/// Replaces an unspecified destination by the loopback address, as Linux does.
fn specify(to: SocketAddr) -> SocketAddr {
    match to.ip() {
        IpAddr::V4(Ipv4Addr::UNSPECIFIED) => (Ipv4Addr::LOCALHOST, to.port()).into(),
        IpAddr::V6(Ipv6Addr::UNSPECIFIED) => (Ipv6Addr::LOCALHOST, to.port()).into(),
        _ => to,
    }
}
