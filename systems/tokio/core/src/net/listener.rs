//! A socket that accepts connections.

use super::addresses::{ToSocketAddrs, resolve, try_each};
use super::{Either, TcpStream, options, refuse};
use crate::machine::{Machine, find_current};
use std::future::poll_fn;
use std::io;
use std::net::SocketAddr;
use std::task::{Context, Poll};

#[derive(Debug)]
pub struct TcpListener(Either<tokio::net::TcpListener, Listener>);

#[derive(Debug)]
struct Listener {
    machine: Machine,
    address: SocketAddr,
}

impl Drop for Listener {
    fn drop(&mut self) {
        self.machine.lock().sockets.stop_listening(self.address.port());
    }
}

impl TcpListener {
    pub async fn bind<A: ToSocketAddrs>(address: A) -> io::Result<Self> {
        let addresses = resolve(address.to_target()).await?;
        let Some(machine) = find_current() else {
            return Ok(Self(Either::Real(tokio::net::TcpListener::bind(&*addresses).await?)));
        };
        let bind = |address| machine.lock().sockets.bind(address, |sockets| &mut sockets.listeners);
        let address = try_each(&addresses, bind)?;
        Ok(Self(Either::Simulated(Listener { machine, address })))
    }

    pub fn from_std(listener: std::net::TcpListener) -> io::Result<Self> {
        match find_current() {
            None => Ok(Self(Either::Real(tokio::net::TcpListener::from_std(listener)?))),
            Some(_) => refuse("a socket of `std`"),
        }
    }

    pub fn into_std(self) -> io::Result<std::net::TcpListener> {
        match self.0 {
            Either::Real(real) => real.into_std(),
            Either::Simulated(_) => refuse("a socket of `std`"),
        }
    }

    pub async fn accept(&self) -> io::Result<(TcpStream, SocketAddr)> {
        match &self.0 {
            // Unlike a poll, this wakes every task that waits.
            Either::Real(real) => real.accept().await.map(|(stream, peer)| (stream.into(), peer)),
            Either::Simulated(_) => poll_fn(|context| self.poll_accept(context)).await,
        }
    }

    pub fn poll_accept(&self, context: &mut Context<'_>) -> Poll<io::Result<(TcpStream, SocketAddr)>> {
        let Listener { machine, address } = match &self.0 {
            Either::Real(real) => return real.poll_accept(context).map_ok(|(stream, peer)| (stream.into(), peer)),
            Either::Simulated(listener) => listener,
        };
        let mut state = machine.lock();
        let port = state
            .sockets
            .listeners
            .get_mut(&address.port())
            .expect("it is bound until dropped");
        let Some(key) = port.queue.pop_front() else {
            port.waiting.add(context.waker());
            return Poll::Pending;
        };
        let peer = state.sockets.get(key).link.addresses[0];
        Poll::Ready(Ok((TcpStream::adopt(machine.clone(), key), peer)))
    }

    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        match &self.0 {
            Either::Real(real) => real.local_addr(),
            Either::Simulated(listener) => Ok(listener.address),
        }
    }

    options! {
        ttl, set_ttl: u32 = 64;
    }
}

impl From<tokio::net::TcpListener> for TcpListener {
    fn from(real: tokio::net::TcpListener) -> Self {
        Self(Either::Real(real))
    }
}
