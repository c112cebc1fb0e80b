//! A UDP socket. Its datagrams suffer whatever their link does.

use super::addresses::{ToSocketAddrs, resolve, try_each};
use super::{Either, options, poll_with, refuse};
use crate::machine::sockets::{Bound, Datagram};
use crate::machine::{Machine, find_current};
use std::future::poll_fn;
use std::io::{self, Error, ErrorKind};
use std::net::SocketAddr;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll};
use tokio::io::ReadBuf;

const DATAGRAM_BYTES_MAX: usize = 65_507;

#[derive(Debug)]
pub struct UdpSocket(Either<tokio::net::UdpSocket, Socket>);

#[derive(Debug)]
struct Socket {
    machine: Machine,
    address: SocketAddr,
    peer: Mutex<Option<SocketAddr>>,
}

impl Socket {
    fn peer(&self) -> MutexGuard<'_, Option<SocketAddr>> {
        self.peer.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Calls `act` with the mailbox, whose first datagram is one that this socket takes.
    fn with<T>(&self, act: impl FnOnce(&mut Bound<Datagram>) -> T) -> T {
        let (peer, sockets) = (*self.peer(), &mut self.machine.lock().sockets);
        let mailbox = sockets
            .mailboxes
            .get_mut(&self.address.port())
            .expect("it is bound until dropped");
        while mailbox
            .queue
            .pop_front_if(|(from, _)| peer.is_some_and(|peer| peer != *from))
            .is_some()
        {}
        act(mailbox)
    }

    /// Copies the first datagram, as far as it fits.
    fn peek(&self, buffer: &mut ReadBuf<'_>) -> io::Result<SocketAddr> {
        let (from, bytes) = self.with(|it| it.queue.front().cloned()).ok_or(ErrorKind::WouldBlock)?;
        buffer.put_slice(&bytes[..bytes.len().min(buffer.remaining())]);
        Ok(from)
    }

    fn receive(&self, buffer: &mut ReadBuf<'_>) -> io::Result<SocketAddr> {
        self.peek(buffer).inspect(|_| _ = self.with(|it| it.queue.pop_front()))
    }
}

impl Drop for Socket {
    fn drop(&mut self) {
        self.machine.lock().sockets.mailboxes.remove(&self.address.port());
    }
}

impl UdpSocket {
    pub async fn bind<A: ToSocketAddrs>(address: A) -> io::Result<Self> {
        let addresses = resolve(address.to_target()).await?;
        let Some(machine) = find_current() else {
            return Ok(Self(Either::Real(tokio::net::UdpSocket::bind(&*addresses).await?)));
        };
        let bind = |address| machine.lock().sockets.bind(address, |sockets| &mut sockets.mailboxes);
        let (address, peer) = (try_each(&addresses, bind)?, Mutex::default());
        Ok(Self(Either::Simulated(Socket { machine, address, peer })))
    }

    pub fn from_std(socket: std::net::UdpSocket) -> io::Result<Self> {
        match find_current() {
            None => Ok(Self(Either::Real(tokio::net::UdpSocket::from_std(socket)?))),
            Some(_) => refuse("a socket of `std`"),
        }
    }

    pub async fn connect<A: ToSocketAddrs>(&self, address: A) -> io::Result<()> {
        let addresses = resolve(address.to_target()).await?;
        match &self.0 {
            Either::Real(real) => real.connect(&*addresses).await,
            Either::Simulated(socket) => try_each(&addresses, Ok).map(|peer| *socket.peer() = Some(peer)),
        }
    }

    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        match &self.0 {
            Either::Real(real) => real.local_addr(),
            Either::Simulated(socket) => Ok(socket.address),
        }
    }

    pub fn peer_addr(&self) -> io::Result<SocketAddr> {
        match &self.0 {
            Either::Real(real) => real.peer_addr(),
            Either::Simulated(socket) => socket.peer().ok_or(ErrorKind::NotConnected.into()),
        }
    }

    options! {
        broadcast, set_broadcast: bool = false;
        ttl, set_ttl: u32 = 64;
    }

    pub fn poll_send_ready(&self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        match &self.0 {
            Either::Real(real) => real.poll_send_ready(context),
            Either::Simulated(_) => Poll::Ready(Ok(())),
        }
    }

    pub async fn writable(&self) -> io::Result<()> {
        match &self.0 {
            Either::Real(real) => real.writable().await,
            Either::Simulated(_) => Ok(()),
        }
    }

    pub fn try_send_to(&self, bytes: &[u8], to: SocketAddr) -> io::Result<usize> {
        match &self.0 {
            Either::Real(real) => real.try_send_to(bytes, to),
            Either::Simulated(_) if bytes.len() > DATAGRAM_BYTES_MAX => Err(Error::new(
                ErrorKind::InvalidInput,
                "a datagram holds at most 65,507 bytes",
            )),
            Either::Simulated(Socket { machine, address, .. }) => {
                machine.lock().sockets.send_datagram(address.port(), to, bytes)?;
                Ok(bytes.len())
            }
        }
    }

    pub fn try_send(&self, bytes: &[u8]) -> io::Result<usize> {
        match &self.0 {
            Either::Real(real) => real.try_send(bytes),
            Either::Simulated(_) => self.try_send_to(bytes, self.peer_addr()?),
        }
    }

    pub fn poll_send_to(&self, context: &mut Context<'_>, bytes: &[u8], to: SocketAddr) -> Poll<io::Result<usize>> {
        poll_with(
            context,
            |context| self.poll_send_ready(context),
            || self.try_send_to(bytes, to),
        )
    }

    pub fn poll_send(&self, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        poll_with(
            context,
            |context| self.poll_send_ready(context),
            || self.try_send(bytes),
        )
    }

    pub async fn send_to<A: ToSocketAddrs>(&self, bytes: &[u8], to: A) -> io::Result<usize> {
        let to = try_each(&resolve(to.to_target()).await?, Ok)?;
        match &self.0 {
            Either::Real(real) => real.send_to(bytes, to).await,
            Either::Simulated(_) => self.try_send_to(bytes, to),
        }
    }

    pub async fn send(&self, bytes: &[u8]) -> io::Result<usize> {
        match &self.0 {
            Either::Real(real) => real.send(bytes).await,
            Either::Simulated(_) => self.try_send(bytes),
        }
    }

    pub fn poll_recv_ready(&self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        match &self.0 {
            Either::Real(real) => real.poll_recv_ready(context),
            Either::Simulated(socket) => socket.with(|mailbox| {
                if !mailbox.queue.is_empty() {
                    return Poll::Ready(Ok(()));
                }
                mailbox.waiting.add(context.waker());
                Poll::Pending
            }),
        }
    }

    pub async fn readable(&self) -> io::Result<()> {
        match &self.0 {
            Either::Real(real) => real.readable().await,
            Either::Simulated(_) => poll_fn(|context| self.poll_recv_ready(context)).await,
        }
    }

    pub fn try_recv_from(&self, buffer: &mut [u8]) -> io::Result<(usize, SocketAddr)> {
        match &self.0 {
            Either::Real(real) => real.try_recv_from(buffer),
            Either::Simulated(socket) => {
                let mut buffer = ReadBuf::new(buffer);
                socket.receive(&mut buffer).map(|from| (buffer.filled().len(), from))
            }
        }
    }

    pub fn try_recv(&self, buffer: &mut [u8]) -> io::Result<usize> {
        self.try_recv_from(buffer).map(|(len, _)| len)
    }

    pub fn poll_recv_from(&self, context: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<SocketAddr>> {
        match &self.0 {
            Either::Real(real) => real.poll_recv_from(context, buffer),
            Either::Simulated(socket) => poll_with(context, |it| self.poll_recv_ready(it), || socket.receive(buffer)),
        }
    }

    pub fn poll_recv(&self, context: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        self.poll_recv_from(context, buffer).map_ok(drop)
    }

    pub async fn recv_from(&self, buffer: &mut [u8]) -> io::Result<(usize, SocketAddr)> {
        if let Either::Real(real) = &self.0 {
            return real.recv_from(buffer).await;
        }
        self.readable().await?;
        self.try_recv_from(buffer)
    }

    pub async fn recv(&self, buffer: &mut [u8]) -> io::Result<usize> {
        self.recv_from(buffer).await.map(|(len, _)| len)
    }

    pub async fn peek_from(&self, buffer: &mut [u8]) -> io::Result<(usize, SocketAddr)> {
        let socket = match &self.0 {
            Either::Real(real) => return real.peek_from(buffer).await,
            Either::Simulated(socket) => socket,
        };
        self.readable().await?;
        let mut buffer = ReadBuf::new(buffer);
        socket.peek(&mut buffer).map(|from| (buffer.filled().len(), from))
    }
}
