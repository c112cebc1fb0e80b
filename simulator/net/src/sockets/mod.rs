//! A machine's sockets: it binds ports, routes packets to connections, and keeps their timers.
//!
//! Packets to the machine itself do not go through the simulated network, and suffer no faults.

mod arrivals;
mod connections;
mod copy;
mod errors;
mod keep_alive;
mod orphans;
mod ports;
mod time_wait;
mod timers;
mod udp;

pub use connections::Key;
pub use copy::LinkCopies;
pub use orphans::Orphan;
pub use ports::{Claim, Mailbox, Receiver};
pub use time_wait::Summary;

use super::Environment;
use super::addresses::{Directory, to_endpoint, to_ip};
use super::connection::Connection;
use super::packet::{Body, Describe, Link, Packet, Signal};
use connections::Connections;
use ports::{Backlog, Table};
use simulator::{Endpoint, Ratio};
use std::cmp::Reverse;
use std::collections::{BinaryHeap, VecDeque};
use std::io::{self, Error, ErrorKind};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, OnceLock};
use time_wait::Lingering;

/// The ports that a socket gets if it asks for none.
pub const EPHEMERAL: std::ops::RangeInclusive<u16> = 49_152..=u16::MAX;

/// How a machine is connected.
#[derive(Clone, Debug)]
pub struct Wiring {
    pub me: Endpoint,
    pub directory: Directory,
    /// The number of clients and operators that have started, and of the run's connections.
    pub clients: Arc<AtomicU64>,
    pub connections: Arc<AtomicU64>,
    /// The number of the run's reads and writes that have handled only a part of their bytes.
    pub cuts_made: Arc<AtomicU64>,
    pub describe: Describe,
    /// The first and the longest pause before something is sent again.
    pub retry: u64,
    pub retry_max: u64,
    /// The chances that a read or write is cut short, that a retry breaks its connection, and that `accept` fails.
    pub partial: Ratio,
    pub resets: Ratio,
    pub accept_errors: Ratio,
}

#[derive(Debug)]
pub struct Sockets {
    pub wiring: Wiring,
    listeners: Table<Backlog>,
    mailboxes: Table<Mailbox>,
    connections: Connections,
    /// The connections that the program has touched since the last flush.
    touched: Vec<Key>,
    outbox: VecDeque<(Endpoint, Body)>,
    /// The times of retries, and at which held bytes become readable. Some are outdated, or there twice.
    timers: BinaryHeap<Reverse<(u64, Key)>>,
    last_port: u16,
    lingering: Lingering,
    now: u64,
}

/// The program's side.
impl Sockets {
    pub fn new(wiring: Wiring) -> Self {
        Self {
            wiring,
            listeners: Table::default(),
            mailboxes: Table::default(),
            connections: Connections::default(),
            touched: Vec::new(),
            outbox: VecDeque::new(),
            timers: BinaryHeap::new(),
            last_port: 0,
            lingering: Lingering::default(),
            now: 0,
        }
    }

    /// Returns the next ephemeral port to which no socket is bound.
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
    pub fn complete(&mut self, mut address: SocketAddr) -> io::Result<SocketAddr> {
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
        self.share_listener(address.into(), Claim::exclusive(address));
        Ok(address)
    }

    /// Adds a listener beside any others at its port. The caller has checked that they allow it.
    pub fn share_listener(&mut self, receiver: Receiver, claim: Claim) {
        self.listeners.insert(receiver, claim, Backlog::default());
    }

    pub fn backlog(&mut self, receiver: impl Into<Receiver>) -> &mut Backlog {
        self.listeners.get(receiver.into())
    }

    /// Returns who has the address `to`, and the address from which this machine sends there.
    fn route(&self, to: SocketAddr, port: u16) -> io::Result<(Endpoint, SocketAddr)> {
        let Wiring { me, directory, .. } = self.wiring;
        if to.ip().is_loopback() {
            return Ok((me, SocketAddr::new(to.ip(), port)));
        }
        if let Some(peer) = to_endpoint(to.ip())
            && self.can_reach(peer)
        {
            return Ok((peer, SocketAddr::new(to_ip(me), port)));
        }
        // Only a test that is built with `Sim` names its machines.
        let remedy = if directory.names.is_empty() {
            "take addresses from `Host::address`"
        } else {
            "use a host's name or `sim::lookup`; a client reaches only hosts"
        };
        let why = format!("{me} has no link to {}: {remedy}", to.ip());
        Err(Error::new(ErrorKind::HostUnreachable, why))
    }

    /// Returns whether `peer` exists, and this machine has a link to it. Clients have none to each other.
    fn can_reach(&self, peer: Endpoint) -> bool {
        let me = self.wiring.me;
        match peer {
            Endpoint::Node(node) => node.0 < self.wiring.directory.nodes,
            Endpoint::Client(id) => {
                peer == me || me.node().is_some() && u64::from(id.0) < self.wiring.clients.load(Relaxed)
            }
        }
    }

    /// Begins to connect from `port`, or from any port if that is 0.
    pub fn connect(&mut self, port: u16, to: SocketAddr) -> io::Result<Key> {
        self.connect_from((Ipv4Addr::UNSPECIFIED, port).into(), to)
    }

    /// Begins to connect from a socket's address. The route fills in what that leaves open.
    pub fn connect_from(&mut self, bound: SocketAddr, to: SocketAddr) -> io::Result<Key> {
        let port = match bound.port() {
            0 => self.pick_port()?,
            port => port,
        };
        let to = specify(to);
        let (peer, mut from) = self.route(to, port)?;
        from.set_ip(self.choose_source(bound.ip(), from.ip(), peer)?);
        // connect(2): two open connections cannot have the same pair of addresses.
        let is_same = |it: Summary| it.local == from && it.peer == to && it.ends_at.is_none();
        if bound.port() != 0 && self.summarize(Some(port)).any(is_same) {
            return Err(ErrorKind::AddrNotAvailable.into());
        }
        let link = Arc::new(Link {
            id: self.wiring.connections.fetch_add(1, Relaxed) + 1,
            addresses: [from, to],
            intakes: Default::default(),
            slots: Default::default(),
            is_accepted: false.into(),
            first_to_leave: OnceLock::new(),
        });
        let connecting_end = 0;
        let connection = Connection::new(link, connecting_end, peer);
        let key = self.connections.insert(connection);
        self.signal(key, Signal::Connect);
        self.touch(key);
        Ok(key)
    }

    /// Returns the source address of a socket that is `bound` to an address, if its route suggests another.
    fn choose_source(&self, bound: IpAddr, routed: IpAddr, peer: Endpoint) -> io::Result<IpAddr> {
        if bound.is_loopback() && peer != self.wiring.me {
            // Linux sends no packet from a loopback address to another machine.
            Err(ErrorKind::InvalidInput.into())
        } else if !bound.is_unspecified() && bound.is_ipv4() == routed.is_ipv4() {
            Ok(bound)
        } else if routed.is_loopback() && routed.is_ipv4() {
            Ok(Ipv4Addr::LOCALHOST.into())
        } else {
            Ok(routed)
        }
    }

    /// Returns a connection that the program holds. It stays in the table until the program drops it.
    #[inline]
    pub fn get(&mut self, key: Key) -> &mut Connection {
        self.connections.get_mut(key).expect("a connection outlives its socket")
    }

    /// Returns a connection, and marks it so that the next flush sends its new bytes and sets its retry timer.
    #[inline]
    pub fn touch(&mut self, key: Key) -> &mut Connection {
        if self.touched.last() != Some(&key) {
            self.touched.push(key);
        }
        self.get(key)
    }

    /// Queues a packet for the other end of a connection.
    pub fn signal(&mut self, key: Key, signal: Signal) {
        let packet = self.get(key).make_packet(signal);
        self.outbox.push_back(packet);
    }

    /// Returns the other end of a connection within this machine.
    ///
    /// Linux's loopback delivers within the call that sends, and this one only at the next flush. So what the other end
    /// has done since then must count as known here.
    fn find_local_peer(&self, key: Key) -> Option<&Connection> {
        let connection = self.connections.get(key)?;
        self.connections.get(Key::of(&connection.link, 1 - connection.end))
    }

    /// Ends the outgoing direction of a connection.
    pub fn shut(&mut self, key: Key) {
        let has_peer_shut = self.find_local_peer(key).is_some_and(Connection::is_shut);
        let connection = self.touch(key);
        // A client may end its own direction, and still wait for the answer.
        if connection.end == 1 {
            connection.leave();
        }
        if !connection.is_shut() {
            connection.shut();
            connection.has_shut_first &= !has_peer_shut;
        }
    }

    /// Closes a connection that the program has dropped. `is_abrupt` stands for a linger of zero.
    pub fn close(&mut self, key: Key, is_abrupt: bool) {
        let is_input_due = self.find_local_peer(key).is_some_and(|peer| peer.measure_unsent() > 0);
        let connection = self.touch(key);
        connection.leave();
        connection.is_dropped = true;
        connection.probing = None;
        // The peer must learn that some of its bytes were never read (RFC 2525, section 2.17).
        let resets = is_abrupt || is_input_due || connection.has_unread_input();
        if connection.is_connecting {
            connection.fail(ErrorKind::ConnectionAborted);
        } else if resets && !connection.is_closed() {
            // What the program has written goes out once, ahead of the reset. If it is lost, it stays lost.
            while let Some(segment) = self.get(key).take_unsent() {
                self.signal(key, Signal::Data(segment));
            }
            self.get(key).fail(ErrorKind::ConnectionAborted);
            self.signal(key, Signal::Reset);
        } else {
            self.shut(key);
        }
    }

    /// Resets a connection at both ends, as a firewall or a proxy between them may. What was not sent yet is lost.
    pub fn reset(&mut self, key: Key) {
        self.get(key).fail(ErrorKind::ConnectionReset);
        self.signal(key, Signal::Reset);
    }

    /// Keeps the bytes that arrive on a connection from its program until a time.
    pub fn hold_input(&mut self, key: Key, until: u64) {
        self.get(key).held_until = Some(until);
        self.timers.push(Reverse((until, key)));
    }

    /// Frees a listener's port, and resets the connections that it has not accepted.
    pub fn stop_listening(&mut self, receiver: impl Into<Receiver>) {
        for (key, _) in self.listeners.remove(receiver.into()).queue {
            self.signal(key, Signal::Reset);
            self.connections.remove(key);
        }
    }
}

/// The network's side.
impl Sockets {
    /// Returns the time of the last flush or expiry.
    pub fn now(&self) -> u64 {
        self.now
    }

    pub fn has_output(&self) -> bool {
        !self.touched.is_empty() || !self.outbox.is_empty()
    }

    /// Forgets a connection that the program has dropped, once nothing of it is on its way.
    #[cold]
    fn remove_if_over(&mut self, key: Key) {
        // One that was touched may still have something to send.
        let is_over = |it: &&Connection| it.is_dropped && it.is_settled() && !self.touched.contains(&key);
        if let Some(connection) = self.connections.get(key).filter(is_over) {
            connection.ours().is_closed.store(!connection.has_failed, Relaxed);
            self.lingering.keep(key, connection, self.now);
            self.connections.remove(key);
        }
    }

    /// Sends what the program has written. Returns whether the machine has sent anything to itself.
    #[inline]
    pub fn flush(&mut self, now: u64, env: &mut impl Environment) -> bool {
        self.now = now;
        let has_delivered = self.has_output() && self.send_output(now, env);
        self.prune();
        has_delivered
    }

    /// Queues the new bytes of the connections that were touched, and sets their timers.
    fn queue_written(&mut self, now: u64) {
        let mut touched = std::mem::take(&mut self.touched);
        for &key in &touched {
            let Some(connection) = self.connections.get_mut(key) else {
                continue;
            };
            while let Some(segment) = connection.take_unsent() {
                self.outbox.push_back(connection.make_packet(Signal::Data(segment)));
            }
            // A connection that waits for its peer needs a retry timer, unless it has one.
            if connection.retry.is_none() && !connection.is_settled() {
                let retry = connection.begin_retry(now, self.wiring.retry);
                self.timers.push(Reverse((retry.at, key)));
            }
            if connection.is_dropped {
                self.remove_if_over(key);
            } else if let Some(probing) = connection.probing.as_ref().filter(|probing| probing.at.is_none()) {
                let at = now + probing.settings.idle;
                connection.heard_at = now;
                self.schedule_probe(key, at);
            }
        }
        // The list keeps its memory for the next flush.
        touched.clear();
        self.touched = touched;
    }

    fn send_output(&mut self, now: u64, env: &mut impl Environment) -> bool {
        self.queue_written(now);
        let mut has_delivered = false;
        let describe = self.wiring.describe;
        while let Some((to, body)) = self.outbox.pop_front() {
            has_delivered |= to == self.wiring.me;
            if to == self.wiring.me {
                self.receive(to, Packet { body, describe }, now, env);
            } else {
                env.send(to, Packet { body, describe });
            }
        }
        has_delivered
    }
}

/// Replaces an unspecified destination by the loopback address, as Linux does.
fn specify(to: SocketAddr) -> SocketAddr {
    match to.ip() {
        IpAddr::V4(Ipv4Addr::UNSPECIFIED) => (Ipv4Addr::LOCALHOST, to.port()).into(),
        IpAddr::V6(Ipv6Addr::UNSPECIFIED) => (Ipv6Addr::LOCALHOST, to.port()).into(),
        _ => to,
    }
}
