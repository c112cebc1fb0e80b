//! Translates between `sockaddr` and the addresses of each family.

use crate::outcome::{Outcome, fail, require};
use rustix::io::Errno;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

const V4_BYTES: usize = size_of::<libc::sockaddr_in>();
/// Without the scope, which old programs leave out.
pub(crate) const V6_BYTES: usize = size_of::<libc::sockaddr_in6>() - 4;
const UNIX_BYTES: usize = size_of::<libc::sockaddr_un>();

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Address {
    /// `AF_UNSPEC`, by which a socket forgets its peer.
    Unspecified,
    /// An address of IPv4 is always in that form here, even if a socket of IPv6 has it.
    Inet(SocketAddr),
    /// A path, an abstract name that begins with a zero, or nothing.
    Unix(Vec<u8>),
    /// With its port. That of the kernel is 0.
    Netlink(u32),
}

impl Address {
    /// Reads an address that was given to a socket of this family.
    pub(crate) fn decode(bytes: &[u8], family: i32) -> Outcome<Self> {
        let Some((given, rest)) = bytes.split_first_chunk() else {
            return fail(Errno::INVAL);
        };
        let port = rest.first_chunk().map_or(0, |port| u16::from_be_bytes(*port));
        match (family, u16::from_ne_bytes(*given).into()) {
            (_, libc::AF_UNSPEC) => Ok(Self::Unspecified),
            // A socket of IPv6 may send a datagram to an address in the form of IPv4.
            (libc::AF_INET | libc::AF_INET6, libc::AF_INET) => {
                require(bytes.len() >= V4_BYTES, Errno::INVAL)?;
                Ok(Self::Inet(
                    (Ipv4Addr::new(bytes[4], bytes[5], bytes[6], bytes[7]), port).into(),
                ))
            }
            (libc::AF_INET6, libc::AF_INET6) => {
                require(bytes.len() >= V6_BYTES, Errno::INVAL)?;
                let ip = Ipv6Addr::from_octets(*bytes[8..].first_chunk().expect("its length was checked"));
                Ok(Self::Inet((ip.to_canonical(), port).into()))
            }
            (libc::AF_UNIX, libc::AF_UNIX) => {
                require(bytes.len() <= UNIX_BYTES, Errno::INVAL)?;
                // Every byte of an abstract name counts, but a path ends at its first zero.
                let is_abstract = rest.first() == Some(&0);
                let len = rest.iter().position(|byte| *byte == 0 && !is_abstract);
                Ok(Self::Unix(rest[..len.unwrap_or(rest.len())].to_vec()))
            }
            (libc::AF_NETLINK, libc::AF_NETLINK) => Ok(Self::Netlink(0)),
            (libc::AF_UNIX | libc::AF_NETLINK, _) => fail(Errno::INVAL),
            _ => fail(Errno::AFNOSUPPORT),
        }
    }

    /// Returns it as a socket of this family shows it.
    pub(crate) fn encode(&self, family: i32) -> Vec<u8> {
        let mut bytes = (family as u16).to_ne_bytes().to_vec();
        match self {
            Self::Unspecified => {}
            Self::Inet(address) => {
                bytes.extend(address.port().to_be_bytes());
                bytes.extend(match address.ip() {
                    IpAddr::V4(ip) if family == libc::AF_INET => [&ip.octets()[..], &[0; 8]].concat(),
                    // The flow comes before the address, and the scope after it.
                    IpAddr::V4(ip) => [&[0; 4][..], &ip.to_ipv6_mapped().octets(), &[0; 4]].concat(),
                    IpAddr::V6(ip) => [&[0; 4][..], &ip.octets(), &[0; 4]].concat(),
                });
            }
            Self::Unix(name) => {
                bytes.extend(name);
                // unix(7): the length of a path includes its final zero. An abstract name has none.
                bytes.extend(name.first().filter(|first| **first != 0).map(|_| 0));
            }
            Self::Netlink(port) => bytes.extend([&[0; 2][..], &port.to_ne_bytes(), &[0; 4]].concat()),
        }
        bytes
    }

    pub(crate) fn into_inet(self) -> Outcome<SocketAddr> {
        match self {
            Self::Inet(address) => Ok(address),
            _ => fail(Errno::AFNOSUPPORT),
        }
    }
}

/// Returns the bytes of an address as a socket of this family shows them.
pub(crate) fn to_octets(ip: IpAddr, family: i32) -> Vec<u8> {
    match ip {
        IpAddr::V4(ip) if family == libc::AF_INET => ip.octets().to_vec(),
        IpAddr::V4(ip) => ip.to_ipv6_mapped().octets().to_vec(),
        IpAddr::V6(ip) => ip.octets().to_vec(),
    }
}

/// Returns the wildcard address of a family, without a port.
pub(crate) fn any_address(family: i32) -> SocketAddr {
    if family == libc::AF_INET6 {
        (Ipv6Addr::UNSPECIFIED, 0).into()
    } else {
        (Ipv4Addr::UNSPECIFIED, 0).into()
    }
}

/// Fails if a socket cannot send to `to`. A machine's only address of IPv6 is that of its loopback.
pub(crate) fn check_route(to: SocketAddr, is_only_v6: bool) -> Outcome<()> {
    let is_local = to.ip().is_loopback() || to.ip().is_unspecified();
    require(if to.is_ipv4() { !is_only_v6 } else { is_local }, Errno::NETUNREACH)
}
