//! Which socket has bound which port, and which others may have it too.
//!
//! A connection occupies its local port too, also after its socket is closed. `squall-net` keeps those, and chooses
//! which of the sockets at a port gets a packet.

use super::Network;
use super::options::Options;
use crate::outcome::{Outcome, fail, require};
use rustix::io::Errno;
use squall_net::sockets::{Claim, EPHEMERAL, Receiver, Summary};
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
    /// Whether the program has asked for the very port that it has.
    pub has_chosen_port: bool,
    reuses_address: bool,
    reuses_port: bool,
}

impl Binding {
    /// Returns the claim of a connection to its local address.
    fn of_connection(connection: Summary) -> Self {
        Self {
            id: 0,
            is_tcp: true,
            address: connection.local,
            is_only_v6: false,
            has_chosen_port: false,
            reuses_address: connection.options.reuses_address,
            reuses_port: connection.options.reuses_port,
        }
    }

    /// Returns the address at which `squall-net` has it.
    pub(super) fn route(self) -> SocketAddr {
        // The loopback is all that a machine has of IPv6.
        if self.is_only_v6 && self.address.ip() == Ipv6Addr::UNSPECIFIED {
            return (Ipv6Addr::LOCALHOST, self.address.port()).into();
        }
        self.address
    }

    /// Returns the name by which `squall-net` knows it.
    pub(super) fn receiver(self) -> Receiver {
        Receiver {
            address: self.route(),
            member: self.id,
        }
    }

    /// Returns whether it may be bound beside `other`, which `receives` if it listens or is of UDP.
    fn tolerates(self, other: Self, receives: bool) -> bool {
        // `SO_REUSEADDR` lets TCP sockets have one address only while none of them listens.
        let shares_address = self.reuses_address && other.reuses_address && !(other.is_tcp && receives);
        other.id == self.id || shares_address || self.reuses_port && other.reuses_port || !self.overlaps(other)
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
    /// Whether a port can be bound although connections still have it.
    ignores_connections: bool,
}

impl Network {
    fn is_free(&self, wanted: Binding) -> bool {
        let mut bound = self.ports.bindings.values();
        let mut connections = self.sockets.summarize(Some(wanted.address.port()));
        let is_lenient = self.ports.ignores_connections && wanted.has_chosen_port;
        bound.all(|(other, receives)| wanted.tolerates(*other, *receives))
            && (is_lenient || connections.all(|it| wanted.tolerates(Binding::of_connection(it), false)))
    }

    pub(crate) fn ignore_connections_at_bind(&mut self) {
        self.ports.ignores_connections = true;
    }

    /// Follows `SO_REUSEADDR` and `SO_REUSEPORT`, which a program may still change after `bind`.
    pub(super) fn update_binding(&mut self, binding: &mut Binding, options: &Options) {
        if let Some((known, _)) = self.ports.bindings.get_mut(&binding.id) {
            binding.reuses_address = options.reuses_address;
            binding.reuses_port = options.reuses_port;
            *known = *binding;
        }
    }

    /// Claims an address, with any free port if it has none.
    pub(super) fn bind(&mut self, wanted: SocketAddr, is_tcp: bool, options: &Options) -> Outcome<Binding> {
        self.ports.made += 1;
        let mut binding = Binding {
            id: self.ports.made,
            is_tcp,
            address: wanted,
            is_only_v6: options.is_only_v6,
            has_chosen_port: wanted.port() != 0,
            reuses_address: options.reuses_address,
            reuses_port: options.reuses_port,
        };
        require(!binding.is_only_v6 || wanted.is_ipv6(), Errno::INVAL)?;
        // Each try gets the next port.
        for _ in EPHEMERAL {
            binding.address = self.sockets.complete(wanted)?;
            if self.is_free(binding) {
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
        require(self.is_free(binding), Errno::ADDRINUSE)?;
        let was_receiving = self.ports.bindings.insert(binding.id, (binding, true));
        if !was_receiving.is_some_and(|(_, receives)| receives) {
            let claim = Claim {
                is_wildcard: binding.address.ip().is_unspecified(),
                is_only_v6: binding.is_only_v6,
                reuses_port: binding.reuses_port,
            };
            if binding.is_tcp {
                self.sockets.share_listener(binding.receiver(), claim);
            } else {
                self.sockets.share_mailbox(binding.receiver(), claim);
            }
        }
        Ok(())
    }

    pub(super) fn stop_receiving(&mut self, binding: Binding) {
        let was_receiving = self.ports.bindings.insert(binding.id, (binding, false));
        if was_receiving.is_some_and(|(_, receives)| receives) {
            if binding.is_tcp {
                self.sockets.stop_listening(binding.receiver());
            } else {
                self.sockets.close_mailbox(binding.receiver());
            }
        }
    }

    pub(super) fn unbind(&mut self, binding: Binding) {
        self.stop_receiving(binding);
        self.ports.bindings.remove(&binding.id);
    }
}
