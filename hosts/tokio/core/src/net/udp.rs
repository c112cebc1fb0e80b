//! A UDP socket. Its datagrams suffer whatever their link does.

use super::addresses::{ToSocketAddrs, resolve, try_each};
use super::options::{descriptor, ip_options, options};
use super::simulated::Datagrams;
use super::simulated::Mode::{Peek, Take};
use super::{Either, NO_GROUPS, NO_STD, NO_SYSTEM_CALLS, either};
use crate::machine::sockets::Mailbox;
use crate::machine::{find_current, refuse_call};
use bytes::BufMut;
use std::io::{self, ErrorKind};
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::task::{Context, Poll};
use tokio::io::{Interest, ReadBuf, Ready};

#[derive(Debug)]
pub struct UdpSocket(Either<tokio::net::UdpSocket, Datagrams>);

impl UdpSocket {
    pub async fn bind<A: ToSocketAddrs>(address: A) -> io::Result<Self> {
        let addresses = resolve(address.to_target()).await?;
        let Some(machine) = find_current() else {
            return tokio::net::UdpSocket::bind(&*addresses).await.map(Self::from);
        };
        let socket = try_each(&addresses, |address| Datagrams::bind(&machine, address))?;
        Ok(Self(Either::Simulated(socket)))
    }

    #[track_caller]
    pub fn from_std(socket: std::net::UdpSocket) -> io::Result<Self> {
        let Some(machine) = find_current() else {
            return tokio::net::UdpSocket::from_std(socket).map(Self::from);
        };
        let socket = Datagrams::bind(&machine, socket.local_addr()?)?;
        Ok(Self(Either::Simulated(socket)))
    }

    pub fn into_std(self) -> io::Result<std::net::UdpSocket> {
        match self.0 {
            Either::Real(real) => real.into_std(),
            Either::Simulated(_) => Err(refuse_call("UdpSocket::into_std", NO_STD)),
        }
    }

    pub async fn connect<A: ToSocketAddrs>(&self, address: A) -> io::Result<()> {
        let addresses = resolve(address.to_target()).await?;
        either!(self.connect(&*addresses).await, |socket| {
            socket.connect(try_each(&addresses, Ok)?);
            Ok(())
        })
    }

    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        either!(self.local_addr(), |socket| Ok(socket.with(|it| it.local)))
    }

    pub fn peer_addr(&self) -> io::Result<SocketAddr> {
        either!(self.peer_addr(), |socket| socket
            .with(|it| it.peer)
            .ok_or(ErrorKind::NotConnected.into()))
    }

    pub fn take_error(&self) -> io::Result<Option<io::Error>> {
        either!(self.take_error(), |socket| Ok(socket.with(Mailbox::take_error)))
    }

    pub async fn ready(&self, interest: Interest) -> io::Result<Ready> {
        either!(self.ready(interest).await, |socket| socket.ready(interest).await)
    }

    pub async fn readable(&self) -> io::Result<()> {
        either!(self.readable().await, |socket| socket
            .ready(Interest::READABLE)
            .await
            .map(drop))
    }

    pub async fn writable(&self) -> io::Result<()> {
        either!(self.writable().await, |_| Ok(()))
    }

    pub fn poll_recv_ready(&self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        either!(self.poll_recv_ready(context), |socket| socket
            .poll_ready(context, Interest::READABLE))
    }

    pub fn poll_send_ready(&self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        either!(self.poll_send_ready(context), |socket| socket
            .poll_ready(context, Interest::WRITABLE))
    }

    pub fn try_io<R>(&self, interest: Interest, call: impl FnOnce() -> io::Result<R>) -> io::Result<R> {
        either!(self.try_io(interest, call), |_| Err(refuse_call(
            "UdpSocket::try_io",
            NO_SYSTEM_CALLS
        )))
    }

    pub async fn async_io<R>(&self, interest: Interest, call: impl FnMut() -> io::Result<R>) -> io::Result<R> {
        either!(self.async_io(interest, call).await, |_| Err(refuse_call(
            "UdpSocket::async_io",
            NO_SYSTEM_CALLS
        )))
    }

    pub fn join_multicast_v4(&self, group: Ipv4Addr, interface: Ipv4Addr) -> io::Result<()> {
        either!(self.join_multicast_v4(group, interface), |_| Err(refuse_call(
            "UdpSocket::join_multicast_v4",
            NO_GROUPS
        )))
    }

    pub fn join_multicast_v6(&self, group: &Ipv6Addr, interface: u32) -> io::Result<()> {
        either!(self.join_multicast_v6(group, interface), |_| Err(refuse_call(
            "UdpSocket::join_multicast_v6",
            NO_GROUPS
        )))
    }

    pub fn leave_multicast_v4(&self, group: Ipv4Addr, interface: Ipv4Addr) -> io::Result<()> {
        either!(self.leave_multicast_v4(group, interface), |_| Err(refuse_call(
            "UdpSocket::leave_multicast_v4",
            NO_GROUPS
        )))
    }

    pub fn leave_multicast_v6(&self, group: &Ipv6Addr, interface: u32) -> io::Result<()> {
        either!(self.leave_multicast_v6(group, interface), |_| Err(refuse_call(
            "UdpSocket::leave_multicast_v6",
            NO_GROUPS
        )))
    }

    options! {
        broadcast, set_broadcast: bool;
        multicast_loop_v4, set_multicast_loop_v4: bool;
        multicast_loop_v6, set_multicast_loop_v6: bool;
        multicast_ttl_v4, set_multicast_ttl_v4: u32;
        ttl, set_ttl: u32;
    }
}

/// Sending.
impl UdpSocket {
    pub async fn send_to<A: ToSocketAddrs>(&self, bytes: &[u8], to: A) -> io::Result<usize> {
        let to = try_each(&resolve(to.to_target()).await?, Ok)?;
        either!(self.send_to(bytes, to).await, |socket| socket
            .send(bytes, Some(to))
            .await)
    }

    pub async fn send(&self, bytes: &[u8]) -> io::Result<usize> {
        either!(self.send(bytes).await, |socket| socket.send(bytes, None).await)
    }

    pub fn try_send(&self, bytes: &[u8]) -> io::Result<usize> {
        either!(self.try_send(bytes), |socket| socket.try_send(bytes, None))
    }

    pub fn try_send_to(&self, bytes: &[u8], to: SocketAddr) -> io::Result<usize> {
        either!(self.try_send_to(bytes, to), |socket| socket.try_send(bytes, Some(to)))
    }

    pub fn poll_send(&self, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        either!(self.poll_send(context, bytes), |socket| socket
            .poll_send(context, bytes, None))
    }

    pub fn poll_send_to(&self, context: &mut Context<'_>, bytes: &[u8], to: SocketAddr) -> Poll<io::Result<usize>> {
        either!(self.poll_send_to(context, bytes, to), |socket| socket.poll_send(
            context,
            bytes,
            Some(to)
        ))
    }
}

/// Receiving.
impl UdpSocket {
    pub async fn recv(&self, buffer: &mut [u8]) -> io::Result<usize> {
        either!(self.recv(buffer).await, |socket| Ok(socket
            .receive(buffer, Take)
            .await?
            .0))
    }

    pub async fn recv_from(&self, buffer: &mut [u8]) -> io::Result<(usize, SocketAddr)> {
        either!(self.recv_from(buffer).await, |socket| socket
            .receive(buffer, Take)
            .await)
    }

    pub fn try_recv(&self, buffer: &mut [u8]) -> io::Result<usize> {
        either!(self.try_recv(buffer), |socket| Ok(socket.try_receive(buffer, Take)?.0))
    }

    pub fn try_recv_from(&self, buffer: &mut [u8]) -> io::Result<(usize, SocketAddr)> {
        either!(self.try_recv_from(buffer), |socket| socket.try_receive(buffer, Take))
    }

    pub async fn recv_buf<B: BufMut>(&self, buffer: &mut B) -> io::Result<usize> {
        either!(self.recv_buf(buffer).await, |socket| Ok(socket
            .receive(buffer, Take)
            .await?
            .0))
    }

    pub async fn recv_buf_from<B: BufMut>(&self, buffer: &mut B) -> io::Result<(usize, SocketAddr)> {
        either!(self.recv_buf_from(buffer).await, |socket| socket
            .receive(buffer, Take)
            .await)
    }

    pub fn try_recv_buf<B: BufMut>(&self, buffer: &mut B) -> io::Result<usize> {
        either!(self.try_recv_buf(buffer), |socket| Ok(socket
            .try_receive(buffer, Take)?
            .0))
    }

    pub fn try_recv_buf_from<B: BufMut>(&self, buffer: &mut B) -> io::Result<(usize, SocketAddr)> {
        either!(self.try_recv_buf_from(buffer), |socket| socket
            .try_receive(buffer, Take))
    }

    pub fn poll_recv(&self, context: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        either!(self.poll_recv(context, buffer), |socket| socket
            .poll_receive(context, buffer, Take)
            .map_ok(drop))
    }

    pub fn poll_recv_from(&self, context: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<SocketAddr>> {
        either!(self.poll_recv_from(context, buffer), |socket| socket
            .poll_receive(context, buffer, Take)
            .map_ok(|(_, from)| from))
    }

    pub async fn peek(&self, buffer: &mut [u8]) -> io::Result<usize> {
        either!(self.peek(buffer).await, |socket| Ok(socket
            .receive(buffer, Peek)
            .await?
            .0))
    }

    pub async fn peek_from(&self, buffer: &mut [u8]) -> io::Result<(usize, SocketAddr)> {
        either!(self.peek_from(buffer).await, |socket| socket
            .receive(buffer, Peek)
            .await)
    }

    pub fn try_peek(&self, buffer: &mut [u8]) -> io::Result<usize> {
        either!(self.try_peek(buffer), |socket| Ok(socket.try_receive(buffer, Peek)?.0))
    }

    pub fn try_peek_from(&self, buffer: &mut [u8]) -> io::Result<(usize, SocketAddr)> {
        either!(self.try_peek_from(buffer), |socket| socket.try_receive(buffer, Peek))
    }

    pub fn poll_peek(&self, context: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        either!(self.poll_peek(context, buffer), |socket| socket
            .poll_receive(context, buffer, Peek)
            .map_ok(drop))
    }

    pub fn poll_peek_from(&self, context: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<SocketAddr>> {
        either!(self.poll_peek_from(context, buffer), |socket| socket
            .poll_receive(context, buffer, Peek)
            .map_ok(|(_, from)| from))
    }

    pub async fn peek_sender(&self) -> io::Result<SocketAddr> {
        either!(self.peek_sender().await, |_| Ok(self.peek_from(&mut []).await?.1))
    }

    pub fn try_peek_sender(&self) -> io::Result<SocketAddr> {
        either!(self.try_peek_sender(), |_| Ok(self.try_peek_from(&mut [])?.1))
    }

    pub fn poll_peek_sender(&self, context: &mut Context<'_>) -> Poll<io::Result<SocketAddr>> {
        either!(self.poll_peek_sender(context), |_| self
            .poll_peek_from(context, &mut ReadBuf::new(&mut [])))
    }
}

ip_options!(UdpSocket);
descriptor!(UdpSocket);

impl From<tokio::net::UdpSocket> for UdpSocket {
    fn from(real: tokio::net::UdpSocket) -> Self {
        Self(Either::Real(real))
    }
}

impl TryFrom<std::net::UdpSocket> for UdpSocket {
    type Error = io::Error;

    fn try_from(socket: std::net::UdpSocket) -> io::Result<Self> {
        Self::from_std(socket)
    }
}
