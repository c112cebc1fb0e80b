//! Turns what a program gives as an address into addresses.

use crate::machine::find_current;
use std::io::{self, Error, ErrorKind};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, SocketAddrV4, SocketAddrV6};

/// An address, or a host name with a port. Tokio's trait of this name can be used only by Tokio.
pub trait ToSocketAddrs {
    #[doc(hidden)]
    fn to_target(&self) -> Target;
}

#[doc(hidden)]
#[derive(Debug)]
#[non_exhaustive]
pub enum Target {
    Addresses(Vec<SocketAddr>),
    /// `host:port`.
    Text(String),
}

macro_rules! addresses {
    ($($type:ty),*) => {$(
        impl ToSocketAddrs for $type {
            fn to_target(&self) -> Target {
                Target::Addresses(vec![SocketAddr::from(*self)])
            }
        }
    )*};
}

addresses!(
    SocketAddr,
    SocketAddrV4,
    SocketAddrV6,
    (IpAddr, u16),
    (Ipv4Addr, u16),
    (Ipv6Addr, u16)
);

impl ToSocketAddrs for [SocketAddr] {
    fn to_target(&self) -> Target {
        Target::Addresses(self.to_vec())
    }
}

impl ToSocketAddrs for str {
    fn to_target(&self) -> Target {
        self.parse().map_or_else(
            |_| Target::Text(self.to_owned()),
            |address| Target::Addresses(vec![address]),
        )
    }
}

impl ToSocketAddrs for String {
    fn to_target(&self) -> Target {
        self.as_str().to_target()
    }
}

impl ToSocketAddrs for (&str, u16) {
    fn to_target(&self) -> Target {
        match self.0.parse::<IpAddr>() {
            Ok(ip) => (ip, self.1).to_target(),
            Err(_) => Target::Text(format!("{}:{}", self.0, self.1)),
        }
    }
}

impl ToSocketAddrs for (String, u16) {
    fn to_target(&self) -> Target {
        (self.0.as_str(), self.1).to_target()
    }
}

impl<T: ToSocketAddrs + ?Sized> ToSocketAddrs for &T {
    fn to_target(&self) -> Target {
        (**self).to_target()
    }
}

pub async fn lookup_host<T: ToSocketAddrs>(host: T) -> io::Result<impl Iterator<Item = SocketAddr>> {
    Ok(resolve(host.to_target()).await?.into_iter())
}

/// Looks a host name up among the simulated machines, or outside a simulation with the real resolver.
pub(super) async fn resolve(target: Target) -> io::Result<Vec<SocketAddr>> {
    let (text, machine) = match (target, find_current()) {
        (Target::Addresses(addresses), _) => return Ok(addresses),
        (Target::Text(text), None) => return Ok(tokio::net::lookup_host(text).await?.collect()),
        (Target::Text(text), Some(machine)) => (text, machine),
    };
    let parts = text
        .rsplit_once(':')
        .and_then(|(name, port)| Some((name, port.parse().ok()?)));
    let (name, port) = parts.ok_or_else(|| Error::new(ErrorKind::InvalidInput, "invalid socket address"))?;
    let directory = machine.lock().sockets.wiring.directory;
    let Some(ip) = directory.look_up(name) else {
        return Err(Error::new(ErrorKind::NotFound, directory.describe_unknown(name)));
    };
    Ok(vec![SocketAddr::new(ip, port)])
}

/// Returns what `attempt` makes of the first address for which it succeeds, or else its last error.
pub(super) fn try_each<T>(addresses: &[SocketAddr], attempt: impl FnMut(SocketAddr) -> io::Result<T>) -> io::Result<T> {
    let mut last = Err(lack_address());
    for result in addresses.iter().copied().map(attempt) {
        last = result;
        if last.is_ok() {
            break;
        }
    }
    last
}

pub(super) fn lack_address() -> Error {
    Error::new(ErrorKind::InvalidInput, "could not resolve to any address")
}
