//! A UDP socket, on top of a mailbox of `squall-net`.

use super::address::{Address, any_address, check_route};
use super::options::{BUFFER_BYTES_MAX, Options};
use super::ports::Binding;
use super::{NO_GROUPS, Network, Received, dns};
use crate::fd::{ERROR, HUNG_UP, IN, INPUT_ENDED, OUT, flag};
use crate::host::{Host, disturb};
use crate::outcome::{Outcome, fail, refuse, require};
use rustix::io::Errno;
use squall_net::readiness::Readiness;
use squall_net::sockets::{Mailbox, Sockets};
use std::io::ErrorKind;
use std::net::{Ipv4Addr, SocketAddr};
use std::task::Waker;

#[derive(Clone, Default)]
pub(crate) struct Udp {
    binding: Option<Binding>,
    /// Whether the program has shut down its reading, and its writing.
    is_read_shut: bool,
    is_shut: bool,
}

impl Udp {
    pub(super) fn mailbox<'a>(&self, sockets: &'a mut Sockets) -> Option<&'a mut Mailbox> {
        Some(sockets.mailbox(self.binding?.receiver()))
    }

    pub(super) fn find_events(&self, sockets: &mut Sockets, waker: &Waker) -> u32 {
        let mut events =
            OUT | flag(self.is_read_shut, IN | INPUT_ENDED) | flag(self.is_read_shut && self.is_shut, HUNG_UP);
        if let Some(mailbox) = self.mailbox(sockets) {
            mailbox.waiting.add(waker);
            events |= flag(mailbox.measure_first().is_some(), IN) | flag(mailbox.has_error(), ERROR);
        }
        events
    }

    pub(super) fn binding(&self) -> Option<Binding> {
        self.binding
    }

    pub(crate) fn is_bound(&self) -> bool {
        self.binding.is_some()
    }

    pub(crate) fn bind(&mut self, address: SocketAddr, options: &Options, network: &mut Network) -> Outcome<()> {
        require(self.binding.is_none(), Errno::INVAL)?;
        let binding = network.bind(address, false, options)?;
        network
            .begin_receiving(binding)
            .inspect_err(|_| network.unbind(binding))?;
        self.binding = Some(binding);
        self.apply(options, network);
        Ok(())
    }

    /// Tells its port and its mailbox of the options that concern them.
    pub(super) fn apply(&mut self, options: &Options, network: &mut Network) {
        if let Some(binding) = &mut self.binding {
            network.update_binding(binding, options);
            let capacity = options.receive_bytes.unwrap_or(BUFFER_BYTES_MAX as usize);
            network.sockets.mailbox(binding.receiver()).capacity = Some(capacity);
        }
    }

    /// Returns its binding. A socket gets one when it is first used.
    fn bind_if_needed(&mut self, family: i32, options: &Options, network: &mut Network) -> Outcome<Binding> {
        if self.binding.is_none() {
            self.bind(any_address(family), options, network)?;
        }
        Ok(self.binding.expect("it was just bound"))
    }

    pub(crate) fn connect(
        &mut self,
        family: i32,
        to: SocketAddr,
        options: &Options,
        network: &mut Network,
    ) -> Outcome<()> {
        let binding = self.bind_if_needed(family, options, network)?;
        check_route(to, binding.is_only_v6)?;
        network.sockets.mailbox(binding.receiver()).local = binding.route();
        network.sockets.connect_mailbox(binding.receiver(), to);
        Ok(())
    }

    /// Forgets its peer, and as much of its own address as the program has not chosen.
    pub(crate) fn disconnect(&mut self, network: &mut Network) {
        let Some(binding) = self.binding else { return };
        let mailbox = network.sockets.mailbox(binding.receiver());
        mailbox.peer = None;
        mailbox.local = binding.route();
        if !binding.has_chosen_port && binding.address.ip().is_unspecified() {
            self.close(network);
        }
    }

    pub(crate) fn send(
        &mut self,
        family: i32,
        bytes: &[u8],
        to: Option<SocketAddr>,
        options: &Options,
        network: &mut Network,
        host: &mut dyn Host,
    ) -> Outcome<usize> {
        if to.is_some_and(|to| to.ip().is_multicast() || to.ip() == Ipv4Addr::BROADCAST) {
            return refuse(NO_GROUPS);
        }
        let binding = self.bind_if_needed(family, options, network)?;
        if let Some(to) = to {
            require(to.port() != 0, Errno::INVAL)?;
            check_route(to, binding.is_only_v6)?;
        }
        require(!self.is_shut, Errno::PIPE)?;
        let from = binding.receiver();
        let sockets = &mut network.sockets;
        // The name server is no machine. A query to it is answered here, and never meets the network's faults.
        if to.or(sockets.mailbox(from).peer) != Some(dns::SERVER) {
            match sockets.send_datagram(from, to, bytes) {
                // Linux hands it to the router, and never learns that there is no such machine.
                Err(error) if error.kind() == ErrorKind::HostUnreachable => {
                    disturb(host, "unknown-address", None, &|| format!("sends in vain: {error}"));
                }
                sent => sent?,
            }
        } else if let Some(answer) = dns::answer(bytes, &sockets.wiring.directory) {
            sockets
                .mailbox(from)
                .deliver((dns::SERVER, answer.bytes.into()), Ipv4Addr::LOCALHOST.into());
            if let Some(name) = answer.unknown {
                host.note_unknown_name(&name);
                let directory = sockets.wiring.directory;
                disturb(host, "unknown-name", None, &|| {
                    format!("looks in vain: {}", directory.describe_unknown(&name))
                });
            }
        }
        Ok(bytes.len())
    }

    pub(crate) fn receive(&self, peeks: bool, blocks: bool, sockets: &mut Sockets) -> Outcome<Received> {
        let mailbox = self.mailbox(sockets);
        let Some(mailbox) = mailbox.filter(|it| it.measure_first().is_some() || it.has_error()) else {
            // Only a call that would have waited is told of a shutdown.
            require(self.is_read_shut && blocks, Errno::AGAIN)?;
            return Ok(Received::default());
        };
        // A mailbox caches its readiness for the simulated Tokio. A program on this kernel does that itself.
        mailbox.readiness |= Readiness::READABLE;
        let to = mailbox.find_first_destination();
        let (from, bytes) = mailbox.read(Readiness::READABLE, !peeks)?;
        Ok(Received {
            bytes: bytes.to_vec(),
            from: Some(Address::Inet(from)),
            to,
            ..Received::default()
        })
    }

    /// Linux wakes those who wait even if the call fails, and programs stop their threads that way.
    pub(crate) fn shut_down(&mut self, reading: bool, writing: bool, sockets: &mut Sockets) -> Outcome<()> {
        self.is_read_shut |= reading;
        self.is_shut |= writing;
        match self.peer_address(sockets) {
            Some(_) => Ok(()),
            None => fail(Errno::NOTCONN),
        }
    }

    pub(crate) fn local_address(&self, family: i32, sockets: &mut Sockets) -> SocketAddr {
        match self.mailbox(sockets).filter(|mailbox| mailbox.peer.is_some()) {
            Some(mailbox) => mailbox.local,
            None => self.binding.map_or(any_address(family), |binding| binding.address),
        }
    }

    pub(crate) fn peer_address(&self, sockets: &mut Sockets) -> Option<SocketAddr> {
        self.mailbox(sockets)?.peer
    }

    pub(super) fn close(&mut self, network: &mut Network) {
        if let Some(binding) = self.binding.take() {
            network.unbind(binding);
        }
    }
}
