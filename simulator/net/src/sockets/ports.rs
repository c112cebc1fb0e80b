//! A machine's bound ports, and the connections and datagrams that wait there for the program.

use super::{Key, errors};
use crate::connection::Waiting;
use crate::readiness::Readiness;
use std::collections::VecDeque;
use std::io::{self, ErrorKind};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::task::{Poll, Waker};

/// The most connections or datagrams that wait at a port.
const QUEUE_MAX: usize = 1_024;

/// The sender and the bytes.
pub type Datagram = (SocketAddr, Arc<[u8]>);

/// The bound sockets of one protocol. A machine has few, so they are searched in order.
#[derive(Clone, Debug)]
pub struct Table<T> {
    bound: Vec<(SocketAddr, T)>,
    only_v6: Vec<SocketAddr>,
}

impl<T> Default for Table<T> {
    fn default() -> Self {
        Self {
            bound: Vec::new(),
            only_v6: Vec::new(),
        }
    }
}

impl<T> Table<T> {
    pub(super) fn list_mut(&mut self) -> impl Iterator<Item = &mut T> {
        self.bound.iter_mut().map(|(_, bound)| bound)
    }

    /// Returns the addresses that are bound with this port.
    pub fn list(&self, port: u16) -> impl Iterator<Item = SocketAddr> {
        self.bound
            .iter()
            .map(|(address, _)| *address)
            .filter(move |address| address.port() == port)
    }

    pub fn sockets(&self) -> impl Iterator<Item = &T> {
        self.bound.iter().map(|(_, socket)| socket)
    }

    /// Fails if a socket has the same port at an address that overlaps, as `0.0.0.0` does with any other.
    pub fn check_free(&self, address: SocketAddr) -> io::Result<()> {
        let mut bound = self.list(address.port());
        if bound.any(|other| covers(other.ip(), address.ip()) || covers(address.ip(), other.ip())) {
            return Err(ErrorKind::AddrInUse.into());
        }
        Ok(())
    }

    pub fn insert(&mut self, address: SocketAddr, socket: T) {
        self.bound.push((address, socket));
    }

    pub fn keep_to_ipv6(&mut self, address: SocketAddr) {
        self.only_v6.push(address);
    }

    fn locate(&self, address: SocketAddr) -> usize {
        self.bound
            .iter()
            .position(|(bound, _)| *bound == address)
            .expect("a socket is bound until it is dropped")
    }

    pub fn get(&mut self, address: SocketAddr) -> &mut T {
        let index = self.locate(address);
        &mut self.bound[index].1
    }

    pub fn remove(&mut self, address: SocketAddr) -> T {
        self.only_v6.retain(|other| *other != address);
        self.bound.remove(self.locate(address)).1
    }

    /// Returns the socket that gets what is sent to `to`.
    pub fn find_receiver(&mut self, to: SocketAddr) -> Option<&mut T> {
        // `localhost` stands for the loopback addresses of both families, but resolves to only one here.
        let is_localhost = to.ip() == Ipv4Addr::LOCALHOST;
        let exact = self
            .list(to.port())
            .find(|bound| covers(bound.ip(), to.ip().to_canonical()));
        let bound = exact.or_else(|| {
            self.list(to.port()).find(|bound| {
                is_localhost && bound.is_ipv6() && bound.ip().is_loopback() && !self.only_v6.contains(bound)
            })
        })?;
        Some(self.get(bound))
    }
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
    pub waiting: Waiting,
}

impl Default for Backlog {
    fn default() -> Self {
        Self {
            capacity: QUEUE_MAX,
            failures: 0,
            queue: VecDeque::new(),
            waiting: Waiting::default(),
        }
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
    /// The error that the next call gets.
    error: Option<ErrorKind>,
    is_first_edition: bool,
}

impl Mailbox {
    pub fn new(local: SocketAddr, is_first_edition: bool) -> Self {
        Self {
            local,
            peer: None,
            readiness: Readiness::WRITABLE,
            waiting: Waiting::default(),
            queue: VecDeque::new(),
            error: None,
            is_first_edition,
        }
    }

    pub fn admits(&self, from: SocketAddr) -> bool {
        self.peer.is_none_or(|peer| peer == from)
    }

    /// Queues a datagram, or drops it if the queue is full.
    pub fn deliver(&mut self, datagram: Datagram, to: IpAddr) {
        if self.queue.len() < QUEUE_MAX {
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
            self.queue.pop_front()
        } else {
            self.queue.front().cloned()
        };
        // Tokio clears the flags only once a read finds nothing. The first edition of the simulation, which is kept
        // for old saved runs, clears them as soon as the queue is empty.
        if first.is_none() || self.is_first_edition && self.queue.is_empty() {
            self.readiness = self.readiness - flags;
        }
        first.map(|(datagram, _)| datagram).ok_or(ErrorKind::WouldBlock.into())
    }
}
