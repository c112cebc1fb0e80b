//! A machine's bound ports, and the connections and datagrams that wait there for the program.

use super::{Key, errors};
use crate::connection::Waiting;
use crate::readiness::Readiness;
use crate::state::StreamOptions;
use std::collections::VecDeque;
use std::io::{self, ErrorKind};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::Arc;
use std::task::{Poll, Waker};

/// The most connections or datagrams that wait at a port.
const QUEUE_MAX: usize = 1_024;

/// The sender and the bytes.
pub type Datagram = (SocketAddr, Arc<[u8]>);

/// Names a listener or a UDP socket.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Receiver {
    pub address: SocketAddr,
    /// Tells the sockets apart that share an address.
    pub member: u64,
}

impl From<SocketAddr> for Receiver {
    fn from(address: SocketAddr) -> Self {
        Self { address, member: 0 }
    }
}

/// What decides which of the sockets at a port gets a packet.
#[derive(Clone, Copy, Debug)]
pub struct Claim {
    /// Whether the program has bound all addresses of a family.
    pub is_wildcard: bool,
    /// `IPV6_V6ONLY`: the socket gets nothing that is sent to an address of IPv4.
    pub is_only_v6: bool,
    /// `SO_REUSEPORT`: the sockets at one address share its peers among them.
    pub reuses_port: bool,
}

impl Claim {
    pub(super) fn exclusive(address: SocketAddr) -> Self {
        Self {
            is_wildcard: address.ip().is_unspecified(),
            is_only_v6: false,
            reuses_port: false,
        }
    }
}

/// A listener's backlog, or a UDP socket's mailbox.
pub trait Socket {
    /// Returns the only sender that the socket listens to, if it is connected.
    fn peer(&self) -> Option<SocketAddr>;
}

#[derive(Clone, Debug)]
struct Bound<T> {
    receiver: Receiver,
    claim: Claim,
    socket: T,
}

impl<T: Socket> Bound<T> {
    /// Returns how well the socket matches a packet, or `None` if it does not. As on Linux, the most specific wins.
    fn rank(&self, from: SocketAddr, to: SocketAddr) -> Option<[bool; 4]> {
        let address = self.receiver.address;
        if address.port() != to.port() || self.socket.peer().is_some_and(|peer| peer != from) {
            return None;
        }
        let is_covered = covers(address.ip(), to.ip().to_canonical());
        // `localhost` stands for the loopback addresses of both families, but resolves to only one here.
        let is_localhost =
            to.ip() == Ipv4Addr::LOCALHOST && address.ip() == Ipv6Addr::LOCALHOST && !self.claim.is_only_v6;
        let is_connected = self.socket.peer().is_some();
        (is_covered || is_localhost).then_some([is_covered, is_connected, !self.claim.is_wildcard, address.is_ipv4()])
    }
}

/// The bound sockets of one protocol. A machine has few, so they are searched in order.
#[derive(Clone, Debug)]
pub struct Table<T>(Vec<Bound<T>>);

impl<T> Default for Table<T> {
    fn default() -> Self {
        Self(Vec::new())
    }
}

impl<T: Socket> Table<T> {
    pub(super) fn list_mut(&mut self) -> impl Iterator<Item = &mut T> {
        self.0.iter_mut().map(|bound| &mut bound.socket)
    }

    /// Returns the addresses that are bound with this port.
    pub fn list(&self, port: u16) -> impl Iterator<Item = SocketAddr> {
        let addresses = self.0.iter().map(|bound| bound.receiver.address);
        addresses.filter(move |address| address.port() == port)
    }

    pub fn sockets(&self) -> impl Iterator<Item = &T> {
        self.0.iter().map(|bound| &bound.socket)
    }

    /// Fails if a socket has the same port at an address that overlaps, as `0.0.0.0` does with any other.
    pub fn check_free(&self, address: SocketAddr) -> io::Result<()> {
        let mut bound = self.list(address.port());
        if bound.any(|other| covers(other.ip(), address.ip()) || covers(address.ip(), other.ip())) {
            return Err(ErrorKind::AddrInUse.into());
        }
        Ok(())
    }

    pub fn insert(&mut self, receiver: Receiver, claim: Claim, socket: T) {
        self.0.push(Bound {
            receiver,
            claim,
            socket,
        });
    }

    fn locate(&self, receiver: Receiver) -> usize {
        let index = self.0.iter().position(|bound| bound.receiver == receiver);
        index.expect("a socket is bound until it is dropped")
    }

    pub fn get(&mut self, receiver: Receiver) -> &mut T {
        let index = self.locate(receiver);
        &mut self.0[index].socket
    }

    pub fn remove(&mut self, receiver: Receiver) -> T {
        self.0.remove(self.locate(receiver)).socket
    }

    /// Returns the socket that gets what `from` sends to `to`.
    pub fn find_receiver(&mut self, from: SocketAddr, to: SocketAddr) -> Option<&mut T> {
        // Among equals this is the one that was bound last, which is also Linux's choice for UDP with `SO_REUSEADDR`.
        let ranked = self.0.iter().enumerate();
        let (rank, mut index) = ranked
            .filter_map(|(index, it)| Some((it.rank(from, to)?, index)))
            .max()?;
        if self.0[index].claim.reuses_port {
            let is_member = |it: &Bound<T>| it.claim.reuses_port && it.rank(from, to) == Some(rank);
            let group: Vec<usize> = (0..self.0.len()).filter(|index| is_member(&self.0[*index])).collect();
            index = group[choose_member(from, group.len())];
        }
        Some(&mut self.0[index].socket)
    }
}

/// Returns which socket of a group serves a peer. Like Linux's, the choice is a hash of the peer's address and port.
fn choose_member(peer: SocketAddr, members: usize) -> usize {
    /// 2^64 divided by the golden ratio.
    const MULTIPLIER: u64 = 0x9e37_79b9_7f4a_7c15;
    let ip = match peer.ip() {
        IpAddr::V4(ip) => ip.to_bits(),
        IpAddr::V6(_) => 0,
    };
    let hash = (u64::from(ip) << 16 | u64::from(peer.port())).wrapping_mul(MULTIPLIER);
    // Without a second round, ports that follow each other would take turns too regularly.
    let hash = (hash ^ hash >> 32).wrapping_mul(MULTIPLIER);
    (hash >> 32) as usize % members
}

/// Returns whether a socket that is bound to `bound` also has the address `other`. `[::]` has those of both families.
fn covers(bound: IpAddr, other: IpAddr) -> bool {
    bound == other || bound.is_unspecified() && (bound.is_ipv6() || other.is_ipv4())
}

/// The connections of a listener that the program has not accepted yet.
#[derive(Clone, Debug)]
pub struct Backlog {
    pub capacity: usize,
    /// Each with the address of its peer.
    pub queue: VecDeque<(Key, SocketAddr)>,
    /// How many of the next calls of `accept` fail.
    pub failures: usize,
    /// What its connections inherit.
    pub options: StreamOptions,
    pub waiting: Waiting,
}

impl Default for Backlog {
    fn default() -> Self {
        Self {
            capacity: QUEUE_MAX,
            failures: 0,
            options: StreamOptions::default(),
            queue: VecDeque::new(),
            waiting: Waiting::default(),
        }
    }
}

impl Socket for Backlog {
    fn peer(&self) -> Option<SocketAddr> {
        None
    }
}

impl Backlog {
    pub fn poll_accept(&mut self, waker: &Waker) -> Poll<io::Result<(Key, SocketAddr)>> {
        if self.failures > 0 {
            self.failures -= 1;
            // The connection stays in the queue.
            return Poll::Ready(Err(errors::too_many_files()));
        }
        let Some(first) = self.queue.pop_front() else {
            self.waiting.add(waker);
            return Poll::Pending;
        };
        Poll::Ready(Ok(first))
    }
}

/// The state of a UDP socket.
#[derive(Clone, Debug)]
pub struct Mailbox {
    /// Its own address, which `connect` makes specific.
    pub local: SocketAddr,
    pub peer: Option<SocketAddr>,
    /// What Tokio believes. It clears a flag only when a call would block.
    pub readiness: Readiness,
    pub waiting: Waiting,
    /// Each with the address to which it was sent.
    queue: VecDeque<(Datagram, IpAddr)>,
    /// The size of the receive buffer, and how much of it is in use. Without a size, datagrams are only counted.
    pub capacity: Option<usize>,
    queued: usize,
    /// How many datagrams have found the queue full.
    pub drops: u32,
    /// The error that the next call gets.
    error: Option<ErrorKind>,
}

impl Socket for Mailbox {
    fn peer(&self) -> Option<SocketAddr> {
        self.peer
    }
}

/// Returns about how much of a receive buffer Linux charges for a datagram, which includes its bookkeeping.
fn measure_cost(len: usize) -> usize {
    match len {
        // The bytes and their headers lie in one block, whose size is a power of two.
        0..16_000 => (len + 384).next_power_of_two().max(576) + 256,
        _ => len + 832,
    }
}

impl Mailbox {
    pub fn new(local: SocketAddr) -> Self {
        Self {
            local,
            peer: None,
            readiness: Readiness::WRITABLE,
            waiting: Waiting::default(),
            queue: VecDeque::new(),
            capacity: None,
            queued: 0,
            drops: 0,
            error: None,
        }
    }

    /// Returns how much of its receive buffer is in use.
    pub fn measure_queued(&self) -> usize {
        self.queued
    }

    /// Queues a datagram, or drops it if the queue is full.
    pub fn deliver(&mut self, datagram: Datagram, to: IpAddr) {
        let cost = measure_cost(datagram.1.len());
        let fits = match self.capacity {
            // A datagram that is larger than the whole buffer still gets into an empty one.
            Some(capacity) => self.queue.is_empty() || self.queued + cost <= capacity,
            None => self.queue.len() < QUEUE_MAX,
        };
        if !fits {
            self.drops += 1;
        } else {
            self.queued += cost;
            self.queue.push_back((datagram, to));
            self.readiness |= Readiness::READABLE;
            self.waiting.wake();
        }
    }

    /// Notes that a datagram has found no socket at the peer's port.
    pub fn refuse(&mut self) {
        self.error = Some(ErrorKind::ConnectionRefused);
        // mio takes an error on a writable socket for a closed one.
        self.readiness |= Readiness::ERROR | Readiness::WRITE_CLOSED;
        self.waiting.wake();
    }

    pub fn take_error(&mut self) -> Option<io::Error> {
        self.error.take().map(io::Error::from)
    }

    pub fn has_error(&self) -> bool {
        self.error.is_some()
    }

    /// Returns the length of the first datagram, if there is one.
    pub fn measure_first(&self) -> Option<usize> {
        self.queue.front().map(|((_, bytes), _)| bytes.len())
    }

    /// Returns the address to which the first datagram was sent, if there is one.
    pub fn find_first_destination(&self) -> Option<IpAddr> {
        self.queue.front().map(|(_, to)| *to)
    }

    /// Returns the first datagram. Tokio asks the system for it only while one of `flags` is set.
    pub fn read(&mut self, flags: Readiness, removes: bool) -> io::Result<Datagram> {
        if !self.readiness.has(flags) {
            return Err(ErrorKind::WouldBlock.into());
        }
        if let Some(error) = self.take_error() {
            return Err(error);
        }
        let first = if removes {
            let first = self.queue.pop_front();
            first.inspect(|((_, bytes), _)| self.queued -= measure_cost(bytes.len()))
        } else {
            self.queue.front().cloned()
        };
        // Tokio clears the flags only once a read finds nothing.
        if first.is_none() {
            self.readiness = self.readiness - flags;
        }
        first.map(|(datagram, _)| datagram).ok_or(ErrorKind::WouldBlock.into())
    }
}
