//! The handle of a UDP socket.

use super::{Mode, select_flags, spend_budget, to_tokio, would_block};
use crate::machine::readiness::Readiness;
use crate::machine::sockets::Mailbox;
use crate::machine::{Machine, refuse_call};
use crate::net::NO_GROUPS;
use crate::net::options::Options;
use bytes::BufMut;
use socket2::Type;
use std::future::poll_fn;
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::task::{Context, Poll};
use tokio::io::{Interest, Ready};

/// The number of bytes that fitted into the buffer, and their sender.
type Received = io::Result<(usize, SocketAddr)>;

#[derive(Debug)]
pub(in crate::net) struct Datagrams {
    machine: Machine,
    address: SocketAddr,
    pub options: Options,
}

impl Datagrams {
    pub fn bind(machine: &Machine, address: SocketAddr) -> io::Result<Self> {
        let address = machine.lock().sockets.open_mailbox(address)?;
        Ok(Self {
            machine: machine.clone(),
            address,
            options: Options::new(address, Type::DGRAM),
        })
    }

    pub fn with<T>(&self, act: impl FnOnce(&mut Mailbox) -> T) -> T {
        act(self.machine.lock().sockets.mailbox(self.address))
    }

    pub fn connect(&self, peer: SocketAddr) {
        self.machine.lock().sockets.connect_mailbox(self.address, peer);
    }

    /// Like Tokio's `ready`, this spends no budget.
    pub async fn ready(&self, interest: Interest) -> io::Result<Ready> {
        Ok(poll_fn(|context| self.poll_flags(context, interest)).await)
    }

    pub fn poll_ready(&self, context: &mut Context<'_>, interest: Interest) -> Poll<io::Result<()>> {
        spend_budget(context, |context| self.poll_flags(context, interest)).map(|_| Ok(()))
    }

    fn poll_flags(&self, context: &Context<'_>, interest: Interest) -> Poll<Ready> {
        self.with(|mailbox| {
            let flags = to_tokio(mailbox.readiness & select_flags(interest));
            if flags.is_empty() {
                mailbox.waiting.add(context.waker());
                return Poll::Pending;
            }
            Poll::Ready(flags)
        })
    }

    /// Sends to the connected peer if `to` is `None`.
    pub fn try_send(&self, bytes: &[u8], to: Option<SocketAddr>) -> io::Result<usize> {
        let is_for_many = to.is_some_and(|to| to.ip().is_multicast() || to.ip() == Ipv4Addr::BROADCAST);
        if is_for_many {
            return Err(refuse_call("UdpSocket::send_to", NO_GROUPS));
        }
        self.machine.lock().sockets.send_datagram(self.address, to, bytes)?;
        Ok(bytes.len())
    }

    pub fn poll_send(
        &self,
        context: &mut Context<'_>,
        bytes: &[u8],
        to: Option<SocketAddr>,
    ) -> Poll<io::Result<usize>> {
        spend_budget(context, |_| Poll::Ready(self.try_send(bytes, to)))
    }

    pub async fn send(&self, bytes: &[u8], to: Option<SocketAddr>) -> io::Result<usize> {
        poll_fn(|context| self.poll_send(context, bytes, to)).await
    }

    pub fn try_receive(&self, buffer: impl BufMut, mode: Mode) -> Received {
        let (from, bytes) = self.with(|mailbox| mailbox.read(Readiness::READABLE, mode == Mode::Take))?;
        Ok((copy(&bytes, buffer), from))
    }

    pub fn poll_receive(&self, context: &mut Context<'_>, buffer: impl BufMut, mode: Mode) -> Poll<Received> {
        self.poll_receive_on(Readiness::READABLE, context, buffer, mode)
    }

    /// In Tokio an error wakes the `async` methods, but not the others.
    pub async fn receive(&self, mut buffer: impl BufMut, mode: Mode) -> Received {
        poll_fn(|context| self.poll_receive_on(Readiness::READABLE | Readiness::ERROR, context, &mut buffer, mode))
            .await
    }

    /// Copies the next datagram to `buffer`, or makes the task wait. It reads only while one of `flags` is set.
    fn poll_receive_on(
        &self,
        flags: Readiness,
        context: &mut Context<'_>,
        buffer: impl BufMut,
        mode: Mode,
    ) -> Poll<Received> {
        let polled = spend_budget(context, |context| {
            self.with(|mailbox| {
                let result = mailbox.read(flags, mode == Mode::Take);
                if would_block(&result) {
                    mailbox.waiting.add(context.waker());
                    return Poll::Pending;
                }
                Poll::Ready(result)
            })
        });
        polled.map_ok(|(from, bytes)| (copy(&bytes, buffer), from))
    }
}

/// Copies a datagram as far as it fits. As in Tokio, a `Vec` does not grow to hold it.
fn copy(bytes: &[u8], mut buffer: impl BufMut) -> usize {
    let len = bytes.len().min(buffer.chunk_mut().len());
    buffer.put_slice(&bytes[..len]);
    len
}

impl Drop for Datagrams {
    fn drop(&mut self) {
        self.machine.lock().sockets.close_mailbox(self.address);
    }
}
