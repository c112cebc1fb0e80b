//! A socket that accepts connections.

use super::addresses::{ToSocketAddrs, resolve, try_each};
use super::options::{Options, descriptor, options};
use super::simulated::Listener;
use super::{Either, NO_STD, TcpStream, either};
use crate::machine::{Machine, find_current, refuse_call};
use socket2::{SockRef, Type};
use std::future::poll_fn;
use std::io;
use std::net::SocketAddr;
use std::task::{Context, Poll};

#[derive(Debug)]
pub struct TcpListener(pub(super) Either<tokio::net::TcpListener, Listener>);

impl TcpListener {
    pub async fn bind<A: ToSocketAddrs>(address: A) -> io::Result<Self> {
        let addresses = resolve(address.to_target()).await?;
        let Some(machine) = find_current() else {
            return Ok(Self(Either::Real(tokio::net::TcpListener::bind(&*addresses).await?)));
        };
        try_each(&addresses, |address| Self::simulate(&machine, address))
    }

    fn simulate(machine: &Machine, address: SocketAddr) -> io::Result<Self> {
        let listener = Listener::bind(machine, address, Options::new(address, Type::STREAM))?;
        Ok(Self(Either::Simulated(listener)))
    }

    #[track_caller]
    pub fn from_std(listener: std::net::TcpListener) -> io::Result<Self> {
        match find_current() {
            None => tokio::net::TcpListener::from_std(listener).map(Self::from),
            Some(machine) => Self::simulate(&machine, listener.local_addr()?),
        }
    }

    pub fn into_std(self) -> io::Result<std::net::TcpListener> {
        match self.0 {
            Either::Real(real) => real.into_std(),
            Either::Simulated(_) => Err(refuse_call("TcpListener::into_std", NO_STD)),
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
        let listener = match &self.0 {
            Either::Real(real) => return real.poll_accept(context).map_ok(|(stream, peer)| (stream.into(), peer)),
            Either::Simulated(listener) => listener,
        };
        listener
            .poll_accept(context)
            .map_ok(|(stream, peer)| (TcpStream(Either::Simulated(stream)), peer))
    }

    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        either!(self.local_addr(), |listener| Ok(listener.address))
    }

    pub fn take_error(&self) -> io::Result<Option<io::Error>> {
        match &self.0 {
            // An older Tokio lacks this method.
            Either::Real(real) => SockRef::from(real).take_error(),
            Either::Simulated(_) => Ok(None),
        }
    }

    options! { ttl, set_ttl: u32; }
}

descriptor!(TcpListener);

impl From<tokio::net::TcpListener> for TcpListener {
    fn from(real: tokio::net::TcpListener) -> Self {
        Self(Either::Real(real))
    }
}

impl TryFrom<std::net::TcpListener> for TcpListener {
    type Error = io::Error;

    fn try_from(socket: std::net::TcpListener) -> io::Result<Self> {
        Self::from_std(socket)
    }
}
