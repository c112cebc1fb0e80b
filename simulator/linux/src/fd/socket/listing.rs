//! Lists the sockets of a node, for `/proc/net` and for sock_diag(7).

use super::address::any_address;
use super::ports::Binding;
use super::unix::Unix;
use super::{Protocol, Socket, tcp_info};
use crate::fd::{File, OpenFile};
use crate::kernel::{Kernel, USER};
use squall_net::sockets::{Key, Sockets};
use squall_net::state::State;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::Duration;

/// A socket of TCP or UDP, or a connection without one.
pub(crate) struct InetEntry {
    pub family: i32,
    /// `SOCK_STREAM` or `SOCK_DGRAM`.
    pub kind: i32,
    pub local: SocketAddr,
    /// The wildcard without a port, if there is no peer.
    pub peer: SocketAddr,
    pub state: State,
    /// The bytes that have not arrived, or the size of a listener's backlog.
    pub unsent: usize,
    /// The bytes that can be read, or the connections that can be accepted.
    pub waiting: usize,
    /// It is 0 for a connection that has not been accepted, or whose socket is closed.
    pub inode: u64,
    /// How much longer it stays in `FIN_WAIT2` or `TIME_WAIT`, if it only lingers.
    pub time_left: Option<Duration>,
    pub drops: u32,
    pub is_only_v6: bool,
    /// Whether the program has asked for the very port that it has.
    pub has_chosen_port: bool,
    /// Its `tcp_info`, if it is a socket of TCP.
    pub info: Option<Vec<u8>>,
}

impl InetEntry {
    fn new(family: i32, kind: i32, local: SocketAddr, state: State) -> Self {
        Self {
            family,
            kind,
            local,
            peer: any_address(family),
            state,
            unsent: 0,
            waiting: 0,
            inode: 0,
            time_left: None,
            drops: 0,
            is_only_v6: false,
            has_chosen_port: false,
            info: None,
        }
    }

    fn set_socket(&mut self, socket: &Socket, binding: Option<Binding>, inode: u64, sockets: &mut Sockets) {
        self.inode = inode;
        self.is_only_v6 = socket.options.is_only_v6;
        self.has_chosen_port = binding.is_some_and(|binding| binding.has_chosen_port);
        if let Protocol::Tcp(tcp) = &socket.protocol {
            self.info = Some(tcp_info::encode(tcp, sockets));
        }
    }

    /// Returns its owner. What only lingers has none, and shows as root's.
    pub(crate) fn user(&self) -> u32 {
        if self.time_left.is_some() { 0 } else { USER }
    }

    /// Returns Linux's number for the timer that runs: that of `TIME_WAIT`, or none.
    pub(crate) fn timer(&self) -> u8 {
        if self.time_left.is_some() { 3 } else { 0 }
    }
}

pub(crate) struct UnixEntry {
    pub kind: i32,
    pub name: Vec<u8>,
    pub state: State,
    pub inode: u64,
    /// The inode of its peer, if it has one. That is 0 if the peer is closed or has not been accepted.
    pub peer: Option<u64>,
    /// As for [`InetEntry`].
    pub unsent: usize,
    pub waiting: usize,
}

#[derive(Default)]
pub(crate) struct Listing {
    /// As on Linux, listeners come before connections.
    pub inet: Vec<InetEntry>,
    pub unix: Vec<UnixEntry>,
    /// The number of open sockets, of any family and state.
    pub count: usize,
}

impl Kernel {
    pub(crate) fn list_sockets(&mut self) -> Listing {
        let descriptors = self.processes.list().flat_map(|process| process.descriptors.list());
        let files: BTreeMap<u64, &Rc<OpenFile>> = descriptors.map(|(_, open)| (open.id, open)).collect();
        let sockets = &mut self.network.sockets;
        let mut listing = Listing::default();
        let mut connections = list_connections(sockets);
        let mut of_unix = Vec::new();
        for (inode, open) in files {
            // The netlink socket that asks is borrowed. So is a Unix socket while it looks up a path in `/proc`.
            let Ok(file) = open.file.try_borrow() else { continue };
            let File::Socket(socket) = &*file else { continue };
            listing.count += 1;
            match &socket.protocol {
                Protocol::Tcp(tcp) if let Some(key) = tcp.key() => {
                    if let Some(entry) = connections.get_mut(&key).filter(|it| it.time_left.is_none()) {
                        entry.set_socket(socket, tcp.binding(), inode, sockets);
                    }
                }
                Protocol::Tcp(tcp) if let Some((waiting, backlog)) = tcp.measure_backlog(sockets) => {
                    let local = tcp.local_address(socket.family, sockets);
                    let mut entry = InetEntry::new(socket.family, socket.kind, local, State::Listen);
                    entry.waiting = waiting;
                    entry.unsent = backlog;
                    entry.set_socket(socket, tcp.binding(), inode, sockets);
                    listing.inet.push(entry);
                }
                Protocol::Udp(udp) => {
                    let local = udp.local_address(socket.family, sockets);
                    let Some(mailbox) = udp.mailbox(sockets) else { continue };
                    // Linux uses two of TCP's states for UDP, which say whether the socket is connected.
                    let state = mailbox.peer.map_or(State::Close, |_| State::Established);
                    let mut entry = InetEntry::new(socket.family, socket.kind, local, state);
                    entry.peer = mailbox.peer.unwrap_or(entry.peer);
                    entry.waiting = mailbox.measure_queued();
                    entry.drops = mailbox.drops;
                    entry.set_socket(socket, udp.binding(), inode, sockets);
                    listing.inet.push(entry);
                }
                Protocol::Unix(unix) => of_unix.push((unix.clone(), socket.kind, inode)),
                Protocol::Tcp(_) | Protocol::Netlink(_) => {}
            }
        }
        listing.inet.extend(connections.into_values());
        listing.unix = list_unix(&of_unix);
        listing
    }
}

/// Returns all connections, as yet without their sockets.
fn list_connections(sockets: &Sockets) -> BTreeMap<Key, InetEntry> {
    let mut entries = BTreeMap::new();
    for it in sockets.summarize(None) {
        let family = if it.options.is_ipv6 {
            libc::AF_INET6
        } else {
            libc::AF_INET
        };
        let entry = InetEntry {
            peer: it.peer,
            unsent: it.unsent as usize,
            waiting: it.unread,
            time_left: it.ends_at.map(|end| Duration::from_nanos(end - sockets.now())),
            ..InetEntry::new(family, libc::SOCK_STREAM, it.local, it.state)
        };
        entries.insert(it.key, entry);
    }
    entries
}

/// Takes each socket with its kind and its inode.
fn list_unix(all: &[(Unix, i32, u64)]) -> Vec<UnixEntry> {
    let find_inode = |peer: Unix| all.iter().find(|(it, ..)| it.is(&peer)).map_or(0, |(.., inode)| *inode);
    let mut entries = Vec::new();
    for (unix, kind, inode) in all {
        let (waiting, unsent) = unix.measure_queues();
        entries.push(UnixEntry {
            kind: *kind,
            name: unix.name(),
            state: match unix.peer() {
                _ if unix.is_listening() => State::Listen,
                Some(_) => State::Established,
                None => State::Close,
            },
            inode: *inode,
            peer: unix.peer().map(find_inode),
            unsent,
            waiting,
        });
    }
    entries
}
