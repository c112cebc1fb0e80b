//! Sends and delivers datagrams, and tells a sender when nobody is at the port.

use super::ports::Datagram;
use super::{Claim, Mailbox, Receiver, Sockets, errors, specify};
use crate::addresses::to_ip;
use crate::packet::Body;
use simulator::Endpoint;
use std::io;
use std::net::SocketAddr;

const DATAGRAM_BYTES_MAX: usize = 65_507;

impl Sockets {
    /// Binds a UDP socket, and returns its address.
    pub fn open_mailbox(&mut self, address: SocketAddr) -> io::Result<SocketAddr> {
        let address = self.complete(address)?;
        self.mailboxes.check_free(address)?;
        self.share_mailbox(address.into(), Claim::exclusive(address));
        Ok(address)
    }

    /// Adds a UDP socket beside any others at its port. The caller has checked that they allow it.
    pub fn share_mailbox(&mut self, receiver: Receiver, claim: Claim) {
        let mailbox = Mailbox::new(receiver.address);
        self.mailboxes.insert(receiver, claim, mailbox);
    }

    pub fn mailbox(&mut self, receiver: impl Into<Receiver>) -> &mut Mailbox {
        self.mailboxes.get(receiver.into())
    }

    pub fn close_mailbox(&mut self, receiver: impl Into<Receiver>) {
        self.mailboxes.remove(receiver.into());
    }

    /// Gives a UDP socket its only peer.
    pub fn connect_mailbox(&mut self, receiver: impl Into<Receiver>, peer: SocketAddr) {
        let peer = specify(peer);
        let source = if peer.ip().is_loopback() {
            peer.ip()
        } else {
            to_ip(self.wiring.me)
        };
        let mailbox = self.mailbox(receiver);
        mailbox.peer = Some(peer);
        // Programs learn their own address this way, with a peer to which they never send.
        if mailbox.local.ip().is_unspecified() {
            mailbox.local.set_ip(source);
        }
    }

    /// Sends from a socket, to its connected peer if `to` is `None`.
    pub fn send_datagram(
        &mut self,
        socket: impl Into<Receiver>,
        to: Option<SocketAddr>,
        bytes: &[u8],
    ) -> io::Result<()> {
        let socket = socket.into();
        let address = socket.address;
        let mailbox = self.mailbox(socket);
        let to = specify(to.or(mailbox.peer).ok_or_else(errors::no_destination)?);
        if bytes.len() > DATAGRAM_BYTES_MAX {
            return Err(errors::message_too_long());
        }
        // As on Linux, this call gets the error of an earlier datagram that found the peer's port closed.
        if let Some(error) = mailbox.take_error() {
            return Err(error);
        }
        let (peer, mut from) = self.route(to, address.port())?;
        // A machine has several addresses of its own, and the answer must find this socket.
        if peer == self.wiring.me && !address.ip().is_unspecified() {
            from = address;
        } else if peer != self.wiring.me {
            from.set_ip(self.choose_source(address.ip(), from.ip(), peer)?);
        }
        let bytes = bytes.into();
        self.outbox.push_back((peer, Body::Udp { from, to, bytes }));
        Ok(())
    }

    /// Hands a datagram to its socket, or answers that the port is unreachable.
    pub(super) fn receive_datagram(&mut self, sender: Endpoint, to: SocketAddr, datagram: Datagram) {
        let from = datagram.0;
        if let Some(mailbox) = self.mailboxes.find_receiver(from, to) {
            mailbox.deliver(datagram, to.ip());
        } else {
            self.outbox.push_back((sender, Body::Unreachable { from, to }));
        }
    }

    /// Only a socket that is connected to the closed port hears of it.
    pub(super) fn receive_unreachable(&mut self, from: SocketAddr, to: SocketAddr) {
        if let Some(mailbox) = self.mailboxes.find_receiver(to, from).filter(|it| it.peer == Some(to)) {
            mailbox.refuse();
        }
    }
}
