//! Which socket has bound which port, and which others may have it too.
//!
//! `squall-net` knows only the addresses at which something is received. Sockets that share one have one queue there,
//! from which whichever looks first takes a connection or a datagram.

use super::Network;
use super::options::Options;
use crate::outcome::{Outcome, fail, require};
use rustix::io::Errno;
use std::collections::BTreeMap;
use std::net::{Ipv6Addr, SocketAddr};

/// A socket's claim to an address.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Binding {
    id: u64,
    is_tcp: bool,
    /// What the socket says that it has.
    pub address: SocketAddr,
    pub is_only_v6: bool,
    reuses_address: bool,
    reuses_port: bool,
}

impl Binding {
    /// Returns the address by which `squall-net` knows it.
    pub(super) fn route(self) -> SocketAddr {
        // The loopback is all that a machine has of IPv6.
        if self.is_only_v6 && self.address.ip() == Ipv6Addr::UNSPECIFIED {
            return (Ipv6Addr::LOCALHOST, self.address.port()).into();
        }
        self.address
    }

    fn overlaps(self, other: Self) -> bool {
        // ipv6(7): the wildcard of IPv6 covers IPv4 too, but not the other way round.
        let covers = |one: SocketAddr, other: SocketAddr| {
            one.ip() == other.ip() || one.ip().is_unspecified() && (one.is_ipv6() || other.is_ipv4())
        };
        self.is_tcp == other.is_tcp
            && self.address.port() == other.address.port()
            && (covers(self.route(), other.route()) || covers(other.route(), self.route()))
    }
}

#[derive(Clone, Default)]
pub(super) struct Ports {
    /// By their IDs, each with whether it receives: a TCP socket does so only once it listens.
    bindings: BTreeMap<u64, (Binding, bool)>,
    made: u64,
}

impl Ports {
    fn check_free(&self, wanted: Binding) -> Outcome<()> {
        for (other, receives) in self.bindings.values() {
            // `SO_REUSEADDR` lets TCP sockets have one address only while none of them listens.
            let shares_address = wanted.reuses_address && other.reuses_address && !(other.is_tcp && *receives);
            let may_share = shares_address || wanted.reuses_port && other.reuses_port;
            require(
                other.id == wanted.id || may_share || !wanted.overlaps(*other),
                Errno::ADDRINUSE,
            )?;
        }
        Ok(())
    }

    fn count_receivers(&self, binding: Binding) -> usize {
        let all = self.bindings.values();
        all.filter(|(other, receives)| *receives && other.is_tcp == binding.is_tcp && other.route() == binding.route())
            .count()
    }
}

impl Network {
    /// Claims an address, with any free port if it has none.
    pub(super) fn bind(&mut self, wanted: SocketAddr, is_tcp: bool, options: &Options) -> Outcome<Binding> {
        self.ports.made += 1;
        let mut binding = Binding {
            id: self.ports.made,
            is_tcp,
            address: wanted,
            is_only_v6: options.is_only_v6,
            reuses_address: options.reuses_address,
            reuses_port: options.reuses_port,
        };
        require(!binding.is_only_v6 || wanted.is_ipv6(), Errno::INVAL)?;
        // Each try gets the next port, and only the sockets that exist can be in the way.
        for _ in 0..=self.ports.bindings.len() {
            binding.address = self.sockets.complete(wanted)?;
            if self.ports.check_free(binding).is_ok() {
                self.ports.bindings.insert(binding.id, (binding, false));
                return Ok(binding);
            } else if wanted.port() != 0 {
                break;
            }
        }
        fail(Errno::ADDRINUSE)
    }

    /// Has packets to a claimed address delivered from now on.
    pub(super) fn begin_receiving(&mut self, binding: Binding) -> Outcome<()> {
        self.ports.check_free(binding)?;
        // Sockets that share an address have one queue, which the first of them opens and the last closes.
        if self.ports.count_receivers(binding) == 0 {
            if binding.is_tcp {
                self.sockets.listen(binding.route())?;
            } else {
                self.sockets.open_mailbox(binding.route())?;
            }
            if binding.is_only_v6 {
                self.sockets.keep_to_ipv6(binding.route(), binding.is_tcp);
            }
        }
        self.ports.bindings.insert(binding.id, (binding, true));
        Ok(())
    }

    pub(super) fn stop_receiving(&mut self, binding: Binding) {
        let was_receiving = self.ports.bindings.insert(binding.id, (binding, false));
        if was_receiving.is_some_and(|(_, receives)| receives) && self.ports.count_receivers(binding) == 0 {
            if binding.is_tcp {
                self.sockets.stop_listening(binding.route());
            } else {
                self.sockets.close_mailbox(binding.route());
            }
        }
    }

    pub(super) fn unbind(&mut self, binding: Binding) {
        self.stop_receiving(binding);
        self.ports.bindings.remove(&binding.id);
    }
}
