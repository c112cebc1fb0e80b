//! Sockets of all families, and what those of one node have in common.
//!
//! `tcp` and `udp` are on the sockets of `squall-net`, as are those of a node that shares the run's process. `unix` and
//! `netlink` never leave the machine. `address`, `options` and `ports` serve them, and `dns` is the name server.
//! `listing` describes all sockets of a node, and `diag` tells that to programs that ask by netlink.

pub(crate) mod address;
mod diag;
pub(crate) mod dns;
mod filter;
pub(crate) mod listing;
pub(crate) mod netlink;
pub(crate) mod options;
mod ports;
pub(crate) mod tcp;
pub(crate) mod tcp_info;
pub(crate) mod udp;
pub(crate) mod unix;

use super::{Changes, OpenFile, Wakers};
use crate::copy::Copier;
use crate::outcome::to_errno;
use crate::pid::Pid;
use address::Address;
use netlink::Netlink;
use options::Options;
use ports::Ports;
use rustix::io::Errno;
use squall_net::chance::Cuts;
use squall_net::sockets::{LinkCopies, Sockets, Wiring};
use std::net::IpAddr;
use std::rc::Rc;
use std::sync::Arc;
use tcp::Tcp;
use udp::Udp;
use unix::Unix;

pub(crate) const NO_GROUPS: &str = "the simulated network has no broadcast or multicast. Send to each peer's address";

pub(crate) struct Network {
    pub sockets: Sockets,
    pub cuts: Cuts,
    ports: Ports,
    pub unix_names: unix::Names,
}

impl Network {
    pub(crate) fn copy(&self, links: &mut LinkCopies, copier: &mut Copier<'_>) -> Self {
        Self {
            unix_names: self.unix_names.copy(copier),
            sockets: self.sockets.copy(links, &|waker| copier.find_waker(waker)),
            cuts: self.cuts.clone(),
            ports: self.ports.clone(),
        }
    }

    pub(crate) fn new(wiring: Wiring) -> Self {
        let sockets = Sockets::new(wiring);
        Self {
            cuts: Cuts::new(&sockets.wiring),
            sockets,
            ports: Ports::default(),
            unix_names: unix::Names::default(),
        }
    }

    /// Returns the address at which other machines reach this one.
    pub(crate) fn own_ip(&self) -> IpAddr {
        squall_net::addresses::to_ip(self.sockets.wiring.me)
    }
}

pub(crate) struct Socket {
    pub family: i32,
    /// Such as `SOCK_STREAM`.
    pub kind: i32,
    pub options: Options,
    pub protocol: Protocol,
}

pub(crate) enum Protocol {
    Tcp(Tcp),
    Udp(Udp),
    Unix(Unix),
    Netlink(Netlink),
}

/// What one call has got from a socket.
#[derive(Default)]
pub(crate) struct Received {
    /// A datagram is whole here, even if the caller has no room for it.
    pub bytes: Vec<u8>,
    pub from: Option<Address>,
    /// The address of this machine to which a datagram was sent.
    pub to: Option<IpAddr>,
    /// The files that were sent along, and the process that has sent it all.
    pub rights: Vec<Rc<OpenFile>>,
    pub sender: Option<Pid>,
}

impl Socket {
    pub(super) fn copy(&self, copier: &mut Copier<'_>) -> Self {
        let protocol = match &self.protocol {
            Protocol::Tcp(tcp) => Protocol::Tcp(tcp.clone()),
            Protocol::Udp(udp) => Protocol::Udp(udp.clone()),
            Protocol::Unix(unix) => Protocol::Unix(unix.copy(copier)),
            Protocol::Netlink(netlink) => Protocol::Netlink(netlink.clone()),
        };
        Self {
            protocol,
            options: self.options.clone(),
            ..*self
        }
    }

    pub(crate) fn new(family: i32, kind: i32, protocol: Protocol) -> Self {
        Self {
            family,
            kind,
            options: Options::default(),
            protocol,
        }
    }

    pub(super) fn changes(&self) -> Arc<Changes> {
        match &self.protocol {
            Protocol::Unix(unix) => unix.changes(),
            _ => Arc::default(),
        }
    }

    /// Returns its events of `poll`, and has `wakers` woken when they may have changed.
    pub(super) fn find_events(&self, sockets: &mut Sockets, wakers: &Wakers) -> u32 {
        match &self.protocol {
            Protocol::Tcp(tcp) => tcp.find_events(sockets, wakers),
            Protocol::Udp(udp) => udp.find_events(sockets, &wakers.input),
            Protocol::Unix(unix) => unix.find_events(),
            Protocol::Netlink(netlink) => netlink.find_events(),
        }
    }

    /// Returns how many bytes the next read could get.
    pub(crate) fn measure_input(&self, sockets: &mut Sockets) -> usize {
        match &self.protocol {
            Protocol::Tcp(tcp) => tcp.key().map_or(0, |key| sockets.get(key).measure_readable()),
            Protocol::Udp(udp) => udp.mailbox(sockets).and_then(|it| it.measure_first()).unwrap_or(0),
            Protocol::Unix(unix) => unix.measure_input(),
            Protocol::Netlink(_) => 0,
        }
    }

    /// Returns the error that the next call would get, and forgets it.
    pub(crate) fn take_error(&self, sockets: &mut Sockets) -> Option<Errno> {
        let error = match &self.protocol {
            Protocol::Tcp(tcp) => tcp.key().and_then(|key| sockets.get(key).take_error()),
            Protocol::Udp(udp) => udp.mailbox(sockets).and_then(squall_net::sockets::Mailbox::take_error),
            Protocol::Unix(unix) => return unix.take_error(),
            Protocol::Netlink(_) => None,
        };
        error.as_ref().map(to_errno)
    }

    /// Puts the options into effect that have just been set or inherited.
    pub(crate) fn apply_options(&mut self, network: &mut Network) {
        match &mut self.protocol {
            Protocol::Tcp(tcp) => tcp.apply(&self.options, network),
            Protocol::Udp(udp) => udp.apply(&self.options, network),
            Protocol::Unix(unix) => {
                unix.set_capacity(self.options.send_bytes.unwrap_or(unix::CAPACITY));
            }
            Protocol::Netlink(_) => {}
        }
    }

    pub(crate) fn is_listening(&self) -> bool {
        match &self.protocol {
            Protocol::Tcp(tcp) => tcp.is_listening(),
            Protocol::Unix(unix) => unix.is_listening(),
            Protocol::Udp(_) | Protocol::Netlink(_) => false,
        }
    }

    /// Says what a socket of the Internet is, for the explanation of a wait.
    pub(crate) fn describe(&self, sockets: &mut Sockets) -> Option<String> {
        match &self.protocol {
            Protocol::Tcp(tcp) => tcp.describe(sockets),
            Protocol::Udp(udp) => Some(format!("the UDP port {}", udp.mailbox(sockets)?.local.port())),
            Protocol::Unix(_) | Protocol::Netlink(_) => None,
        }
    }

    pub(crate) fn close(&mut self, network: &mut Network) {
        match &mut self.protocol {
            Protocol::Tcp(tcp) => tcp.close(&self.options, network),
            Protocol::Udp(udp) => udp.close(network),
            Protocol::Unix(unix) => unix.close(),
            Protocol::Netlink(_) => {}
        }
    }
}
