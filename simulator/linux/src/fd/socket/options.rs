//! The options of a socket: which exist, their defaults, and which have an effect. Each reads back as it was set.

use super::NO_GROUPS;
use crate::abi::Timeval;
use crate::outcome::{Outcome, fail, refuse, require, unsupported};
use libc::{IPPROTO_IP, IPPROTO_IPV6, IPPROTO_TCP, IPPROTO_UDP, SOL_NETLINK, SOL_SOCKET};
use rustix::io::Errno;
use squall_net::connection::KeepAlive;
use std::collections::BTreeMap;
use std::time::Duration;

/// The level and the name of an option.
pub(crate) type Name = (i32, i32);

/// What Linux lets a user without privileges ask for. It then doubles that, for its own bookkeeping.
pub(crate) const BUFFER_BYTES_MAX: i32 = 208 << 10;

/// Returns the size of an option's value.
fn measure(name: Name) -> usize {
    match name {
        (SOL_SOCKET, libc::SO_RCVTIMEO | libc::SO_SNDTIMEO) => size_of::<Timeval>(),
        (SOL_SOCKET, libc::SO_LINGER) => size_of::<libc::linger>(),
        (SOL_SOCKET, libc::SO_BINDTODEVICE) | (IPPROTO_IP, libc::IP_OPTIONS) => 0,
        _ => size_of::<i32>(),
    }
}

/// Returns whether an option reads back as 0 or 1.
fn is_switch(name: Name) -> bool {
    use libc::{SO_BROADCAST, SO_KEEPALIVE, SO_OOBINLINE, SO_PASSCRED, SO_REUSEADDR, SO_REUSEPORT};
    matches!(
        name,
        (
            SOL_SOCKET,
            SO_REUSEADDR | SO_REUSEPORT | SO_KEEPALIVE | SO_BROADCAST | SO_OOBINLINE | SO_PASSCRED
        ) | (IPPROTO_TCP, libc::TCP_NODELAY | libc::TCP_CORK)
            | (IPPROTO_IPV6, libc::IPV6_V6ONLY)
    )
}

pub(crate) fn find_default(name: Name) -> i32 {
    match name {
        (SOL_SOCKET, libc::SO_RCVBUF) => 128 << 10,
        (SOL_SOCKET, libc::SO_SNDBUF) => 16 << 10,
        (SOL_SOCKET, libc::SO_RCVLOWAT | libc::SO_SNDLOWAT)
        | (IPPROTO_IP, libc::IP_MULTICAST_TTL | libc::IP_MULTICAST_LOOP)
        | (IPPROTO_IPV6, libc::IPV6_MULTICAST_HOPS | libc::IPV6_MULTICAST_LOOP)
        | (IPPROTO_TCP, libc::TCP_QUICKACK) => 1,
        (IPPROTO_IP, libc::IP_TTL) | (IPPROTO_IPV6, libc::IPV6_UNICAST_HOPS) => 64,
        (IPPROTO_IP, libc::IP_MTU) | (IPPROTO_IPV6, libc::IPV6_MTU) => 1_500,
        (IPPROTO_TCP, libc::TCP_MAXSEG) => 536,
        (IPPROTO_TCP, libc::TCP_KEEPIDLE) => 7_200,
        (IPPROTO_TCP, libc::TCP_KEEPINTVL) => 75,
        (IPPROTO_TCP, libc::TCP_KEEPCNT) => 9,
        _ => 0,
    }
}

/// Fails unless a socket of this family and kind has such an option. The ranges are those of Linux 6.1.
pub(crate) fn check_known(name: Name, family: i32, kind: i32, is_for_setting: bool) -> Outcome<()> {
    let is_inet = matches!(family, libc::AF_INET | libc::AF_INET6);
    let is_known = match name {
        (SOL_SOCKET, number) => (1..=75).contains(&number),
        _ if family == libc::AF_UNIX => return fail(Errno::OPNOTSUPP),
        (SOL_NETLINK, _) if family == libc::AF_NETLINK => true,
        (IPPROTO_IP, number) if is_inet => matches!(number, 1..=26 | 32..=50),
        (IPPROTO_IPV6, number) if family == libc::AF_INET6 => (1..=78).contains(&number),
        (IPPROTO_TCP, number) if is_inet && kind == libc::SOCK_STREAM => (1..=37).contains(&number),
        (IPPROTO_UDP, number) if is_inet && kind == libc::SOCK_DGRAM => matches!(number, 1 | 100..=104),
        // Linux has another error for reading at a level that IPv4 lacks.
        _ if family == libc::AF_INET && !is_for_setting => return fail(Errno::OPNOTSUPP),
        _ => false,
    };
    require(is_known, Errno::NOPROTOOPT)
}

/// Says what is missing if an option that a program could notice has no effect.
pub(crate) fn describe_ignored(name: Name) -> Option<&'static str> {
    use libc::{IP_RECVORIGDSTADDR, IP_RECVTOS, IP_RECVTTL, IPV6_RECVHOPLIMIT, IPV6_RECVTCLASS};
    // `IP_RECVERR` is not among them, since glibc sets it for each name that it resolves, and never reads the queue of
    // errors. A read of that queue is noted instead.
    Some(match name {
        (SOL_SOCKET, libc::SO_RCVLOWAT) => "a socket is readable from its first byte on, whatever `SO_RCVLOWAT` says",
        (SOL_SOCKET, libc::SO_BINDTODEVICE) => "a socket cannot be kept to one interface. Bind it to an address",
        (SOL_SOCKET, libc::SO_ATTACH_FILTER | libc::SO_ATTACH_BPF) => "sockets have no filters",
        (SOL_SOCKET, libc::SO_TIMESTAMP | libc::SO_TIMESTAMPNS | libc::SO_TIMESTAMPING)
        | (IPPROTO_IP, IP_RECVORIGDSTADDR | IP_RECVTOS | IP_RECVTTL)
        | (IPPROTO_IPV6, IPV6_RECVHOPLIMIT | IPV6_RECVTCLASS) => {
            "`IP_RECVTOS`, `SO_TIMESTAMP` and their kin add no control messages. Only `IP_PKTINFO` does"
        }
        _ => return None,
    })
}

#[derive(Clone, Default)]
pub(crate) struct Options(BTreeMap<Name, Vec<u8>>);

impl Options {
    pub(crate) fn set(&mut self, name: Name, mut value: Vec<u8>) -> Outcome<()> {
        // For historical reasons, the options of IPv4 take a single byte too.
        if let (IPPROTO_IP, 1..4) = (name.0, value.len()) {
            value = i32::from(value[0]).to_ne_bytes().to_vec();
        }
        require(value.len() >= measure(name), Errno::INVAL)?;
        let number = value.first_chunk().map_or(0, |first| i32::from_ne_bytes(*first));
        let kept = match name {
            (IPPROTO_IP, libc::IP_ADD_MEMBERSHIP | libc::IP_ADD_SOURCE_MEMBERSHIP | libc::MCAST_JOIN_GROUP)
            | (IPPROTO_IPV6, libc::IPV6_ADD_MEMBERSHIP | libc::MCAST_JOIN_GROUP) => return refuse(NO_GROUPS),
            (IPPROTO_UDP, libc::UDP_SEGMENT | libc::UDP_GRO) => {
                return unsupported(Errno::NOPROTOOPT, "datagrams are neither split nor joined");
            }
            (SOL_SOCKET, libc::SO_ZEROCOPY) | (IPPROTO_TCP, libc::TCP_ULP) => {
                return unsupported(
                    Errno::NOPROTOOPT,
                    "the kernel neither encrypts, nor sends without a copy",
                );
            }
            (
                SOL_SOCKET,
                libc::SO_TYPE | libc::SO_ERROR | libc::SO_ACCEPTCONN | libc::SO_DOMAIN | libc::SO_PROTOCOL,
            ) => {
                return fail(Errno::NOPROTOOPT);
            }
            (SOL_SOCKET, libc::SO_RCVTIMEO | libc::SO_SNDTIMEO) => {
                let time: Timeval = bytemuck::pod_read_unaligned(&value[..size_of::<Timeval>()]);
                require((0..1_000_000).contains(&time.microseconds), Errno::DOM)?;
                None
            }
            (SOL_SOCKET, libc::SO_RCVBUF | libc::SO_SNDBUF) => Some(2 * number.clamp(2_304, BUFFER_BYTES_MAX)),
            (IPPROTO_TCP, libc::TCP_KEEPIDLE | libc::TCP_KEEPINTVL) => Some(check_range(number, 1, 32_767)?),
            (IPPROTO_TCP, libc::TCP_KEEPCNT) => Some(check_range(number, 1, 127)?),
            (IPPROTO_TCP, libc::TCP_USER_TIMEOUT) => Some(check_range(number, 0, i32::MAX)?),
            (IPPROTO_IP, libc::IP_TTL) | (IPPROTO_IPV6, libc::IPV6_UNICAST_HOPS) if number == -1 => Some(64),
            (IPPROTO_IP, libc::IP_TTL) => Some(check_range(number, 1, 255)?),
            (IPPROTO_IP, libc::IP_MULTICAST_TTL)
            | (IPPROTO_IPV6, libc::IPV6_UNICAST_HOPS | libc::IPV6_MULTICAST_HOPS) => {
                Some(check_range(number, -1, 255)?)
            }
            _ if is_switch(name) => Some((number != 0).into()),
            _ => None,
        };
        self.0
            .insert(name, kept.map_or(value, |kept| kept.to_ne_bytes().to_vec()));
        Ok(())
    }

    pub(crate) fn get(&self, name: Name) -> Vec<u8> {
        if let Some(value) = self.0.get(&name) {
            return value.clone();
        } else if name == (IPPROTO_TCP, libc::TCP_CONGESTION) {
            return b"cubic\0".to_vec();
        }
        // The options that are structures are all zeros by default.
        let mut value = find_default(name).to_ne_bytes().to_vec();
        value.resize(measure(name), 0);
        value
    }

    fn get_number(&self, level: i32, name: i32) -> u32 {
        let value = self.0.get(&(level, name)).and_then(|value| value.first_chunk());
        value.map_or(find_default((level, name)) as u32, |first| u32::from_ne_bytes(*first))
    }

    pub(crate) fn is_on(&self, level: i32, name: i32) -> bool {
        self.get_number(level, name) != 0
    }

    /// Returns the value of `SO_RCVTIMEO` or `SO_SNDTIMEO`.
    pub(crate) fn timeout(&self, name: i32) -> Option<Duration> {
        let value = self.0.get(&(SOL_SOCKET, name))?;
        let time: Timeval = bytemuck::pod_read_unaligned(&value[..size_of::<Timeval>()]);
        // A negative one is over at once, and zero is none.
        time.to_duration()
            .map_or(Some(Duration::ZERO), |time| Some(time).filter(|time| !time.is_zero()))
    }

    pub(super) fn user_timeout(&self) -> Option<Duration> {
        let milliseconds = self.get_number(IPPROTO_TCP, libc::TCP_USER_TIMEOUT);
        (milliseconds != 0).then(|| Duration::from_millis(milliseconds.into()))
    }

    pub(super) fn keep_alive(&self) -> Option<KeepAlive> {
        let nanoseconds = |name: i32| u64::from(self.get_number(IPPROTO_TCP, name)) * 1_000_000_000;
        self.is_on(SOL_SOCKET, libc::SO_KEEPALIVE).then(|| KeepAlive {
            idle: nanoseconds(libc::TCP_KEEPIDLE),
            interval: nanoseconds(libc::TCP_KEEPINTVL),
            probes_max: self.get_number(IPPROTO_TCP, libc::TCP_KEEPCNT),
        })
    }

    pub(super) fn resets_on_close(&self) -> bool {
        let linger = self.0.get(&(SOL_SOCKET, libc::SO_LINGER));
        matches!(linger.map(|it| it.as_chunks::<4>().0), Some([is_on, [0, 0, 0, 0], ..]) if *is_on != [0; 4])
    }
}

fn check_range(number: i32, least: i32, most: i32) -> Outcome<i32> {
    require((least..=most).contains(&number), Errno::INVAL)?;
    Ok(number)
}
