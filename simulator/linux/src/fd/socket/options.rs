//! The options of a socket: which exist, their defaults, and which have an effect. Each reads back as it was set.

use super::NO_GROUPS;
use crate::abi::{Linger, Timeval};
use crate::outcome::{Outcome, fail, refuse, require, unsupported};
use bytemuck::Zeroable;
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
        (SOL_SOCKET, libc::SO_LINGER) => size_of::<Linger>(),
        (SOL_SOCKET, libc::SO_BINDTODEVICE) | (IPPROTO_IP, libc::IP_OPTIONS) => 0,
        _ => size_of::<i32>(),
    }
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

/// The options of one socket. Each that has an effect is a field.
#[derive(Clone)]
pub(crate) struct Options {
    pub reuses_address: bool,
    pub reuses_port: bool,
    pub is_only_v6: bool,
    /// Which control messages a receiver wants: `SO_PASSCRED`, `IP_PKTINFO` and `IPV6_RECVPKTINFO`.
    pub wants_credentials: bool,
    pub wants_v4_packet_info: bool,
    pub wants_v6_packet_info: bool,
    /// `SO_SNDBUF` and `SO_RCVBUF`, if the program has set them.
    pub send_bytes: Option<usize>,
    pub receive_bytes: Option<usize>,
    receive_timeout: Timeval,
    send_timeout: Timeval,
    linger: Linger,
    keeps_alive: bool,
    keep_alive_idle: Duration,
    keep_alive_interval: Duration,
    keep_alive_probes: u32,
    /// Zero leaves it to TCP when to give up.
    user_timeout: Duration,
    /// The options without an effect that the program has set, as `getsockopt` returns them. Nothing else reads these.
    inert: BTreeMap<Name, Vec<u8>>,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            reuses_address: false,
            reuses_port: false,
            is_only_v6: false,
            wants_credentials: false,
            wants_v4_packet_info: false,
            wants_v6_packet_info: false,
            send_bytes: None,
            receive_bytes: None,
            receive_timeout: Timeval::zeroed(),
            send_timeout: Timeval::zeroed(),
            linger: Linger::zeroed(),
            keeps_alive: false,
            keep_alive_idle: Duration::from_secs(find_default((IPPROTO_TCP, libc::TCP_KEEPIDLE)) as u64),
            keep_alive_interval: Duration::from_secs(find_default((IPPROTO_TCP, libc::TCP_KEEPINTVL)) as u64),
            keep_alive_probes: find_default((IPPROTO_TCP, libc::TCP_KEEPCNT)) as u32,
            user_timeout: Duration::ZERO,
            inert: BTreeMap::new(),
        }
    }
}

impl Options {
    pub(crate) fn set(&mut self, name: Name, mut value: Vec<u8>) -> Outcome<()> {
        // For historical reasons, the options of IPv4 take a single byte too.
        if let (IPPROTO_IP, 1..4) = (name.0, value.len()) {
            value = i32::from(value[0]).to_ne_bytes().to_vec();
        }
        require(value.len() >= measure(name), Errno::INVAL)?;
        let number = value.first_chunk().map_or(0, |first| i32::from_ne_bytes(*first));
        match name {
            (SOL_SOCKET, libc::SO_REUSEADDR) => self.reuses_address = number != 0,
            (SOL_SOCKET, libc::SO_REUSEPORT) => self.reuses_port = number != 0,
            (SOL_SOCKET, libc::SO_PASSCRED) => self.wants_credentials = number != 0,
            (SOL_SOCKET, libc::SO_KEEPALIVE) => self.keeps_alive = number != 0,
            (SOL_SOCKET, libc::SO_SNDBUF) => self.send_bytes = Some(decode_buffer_size(number)),
            (SOL_SOCKET, libc::SO_RCVBUF) => self.receive_bytes = Some(decode_buffer_size(number)),
            (SOL_SOCKET, libc::SO_RCVTIMEO) => self.receive_timeout = decode_timeout(&value)?,
            (SOL_SOCKET, libc::SO_SNDTIMEO) => self.send_timeout = decode_timeout(&value)?,
            (SOL_SOCKET, libc::SO_LINGER) => self.linger = bytemuck::pod_read_unaligned(&value[..size_of::<Linger>()]),
            (IPPROTO_IP, libc::IP_PKTINFO) => self.wants_v4_packet_info = number != 0,
            (IPPROTO_IPV6, libc::IPV6_RECVPKTINFO) => self.wants_v6_packet_info = number != 0,
            (IPPROTO_IPV6, libc::IPV6_V6ONLY) => self.is_only_v6 = number != 0,
            (IPPROTO_TCP, libc::TCP_KEEPIDLE) => self.keep_alive_idle = decode_keep_alive_time(number)?,
            (IPPROTO_TCP, libc::TCP_KEEPINTVL) => self.keep_alive_interval = decode_keep_alive_time(number)?,
            (IPPROTO_TCP, libc::TCP_KEEPCNT) => self.keep_alive_probes = check_range(number, 1, 127)? as u32,
            (IPPROTO_TCP, libc::TCP_USER_TIMEOUT) => {
                self.user_timeout = Duration::from_millis(check_range(number, 0, i32::MAX)? as u64);
            }
            _ => {
                let adjusted = adjust_inert(name, number)?;
                self.inert
                    .insert(name, adjusted.map_or(value, |number| number.to_ne_bytes().to_vec()));
            }
        }
        Ok(())
    }

    /// Returns an option as `getsockopt` does.
    pub(crate) fn get(&self, name: Name) -> Vec<u8> {
        let number = match name {
            (SOL_SOCKET, libc::SO_REUSEADDR) => self.reuses_address.into(),
            (SOL_SOCKET, libc::SO_REUSEPORT) => self.reuses_port.into(),
            (SOL_SOCKET, libc::SO_PASSCRED) => self.wants_credentials.into(),
            (SOL_SOCKET, libc::SO_KEEPALIVE) => self.keeps_alive.into(),
            (SOL_SOCKET, libc::SO_SNDBUF) if let Some(bytes) = self.send_bytes => bytes as i32,
            (SOL_SOCKET, libc::SO_RCVBUF) if let Some(bytes) = self.receive_bytes => bytes as i32,
            (SOL_SOCKET, libc::SO_RCVTIMEO) => return bytemuck::bytes_of(&self.receive_timeout).to_vec(),
            (SOL_SOCKET, libc::SO_SNDTIMEO) => return bytemuck::bytes_of(&self.send_timeout).to_vec(),
            (SOL_SOCKET, libc::SO_LINGER) => return bytemuck::bytes_of(&self.linger).to_vec(),
            (IPPROTO_IP, libc::IP_PKTINFO) => self.wants_v4_packet_info.into(),
            (IPPROTO_IPV6, libc::IPV6_RECVPKTINFO) => self.wants_v6_packet_info.into(),
            (IPPROTO_IPV6, libc::IPV6_V6ONLY) => self.is_only_v6.into(),
            (IPPROTO_TCP, libc::TCP_KEEPIDLE) => self.keep_alive_idle.as_secs() as i32,
            (IPPROTO_TCP, libc::TCP_KEEPINTVL) => self.keep_alive_interval.as_secs() as i32,
            (IPPROTO_TCP, libc::TCP_KEEPCNT) => self.keep_alive_probes as i32,
            (IPPROTO_TCP, libc::TCP_USER_TIMEOUT) => self.user_timeout.as_millis() as i32,
            _ if let Some(value) = self.inert.get(&name) => return value.clone(),
            (IPPROTO_TCP, libc::TCP_CONGESTION) => return b"cubic\0".to_vec(),
            _ => find_default(name),
        };
        // An option of variable length is empty by default.
        number.to_ne_bytes()[..measure(name)].to_vec()
    }

    pub(crate) fn receive_timeout(&self) -> Option<Duration> {
        to_timeout(self.receive_timeout)
    }

    pub(crate) fn send_timeout(&self) -> Option<Duration> {
        to_timeout(self.send_timeout)
    }

    pub(super) fn user_timeout(&self) -> Option<Duration> {
        Some(self.user_timeout).filter(|timeout| !timeout.is_zero())
    }

    pub(super) fn keep_alive(&self) -> Option<KeepAlive> {
        self.keeps_alive.then_some(KeepAlive {
            idle: self.keep_alive_idle.as_nanos() as u64,
            interval: self.keep_alive_interval.as_nanos() as u64,
            probes_max: self.keep_alive_probes,
        })
    }

    /// Returns whether `close` resets the connection, as it does with a linger time of zero.
    pub(super) fn resets_on_close(&self) -> bool {
        self.linger.is_on != 0 && self.linger.seconds == 0
    }
}

/// Checks an option without an effect. Returns the number that reads back, unless that is simply what was given.
fn adjust_inert(name: Name, number: i32) -> Outcome<Option<i32>> {
    Ok(Some(match name {
        // A program that joins a group would wait for ever for its peers, and be blamed for that.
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
        // socket(7): these options are read-only.
        (SOL_SOCKET, libc::SO_TYPE | libc::SO_ERROR | libc::SO_ACCEPTCONN | libc::SO_DOMAIN | libc::SO_PROTOCOL) => {
            return fail(Errno::NOPROTOOPT);
        }
        // ipv6(7): -1 asks for the default.
        (IPPROTO_IP, libc::IP_TTL) | (IPPROTO_IPV6, libc::IPV6_UNICAST_HOPS) if number == -1 => find_default(name),
        (IPPROTO_IP, libc::IP_TTL) => check_range(number, 1, 255)?,
        (IPPROTO_IP, libc::IP_MULTICAST_TTL) | (IPPROTO_IPV6, libc::IPV6_UNICAST_HOPS | libc::IPV6_MULTICAST_HOPS) => {
            check_range(number, -1, 255)?
        }
        // A switch reads back as 0 or 1.
        (SOL_SOCKET, libc::SO_BROADCAST | libc::SO_OOBINLINE) | (IPPROTO_TCP, libc::TCP_NODELAY | libc::TCP_CORK) => {
            (number != 0).into()
        }
        _ => return Ok(None),
    }))
}

/// socket(7): Linux doubles the size, and `getsockopt` returns the doubled value.
fn decode_buffer_size(bytes: i32) -> usize {
    2 * bytes.clamp(2_304, BUFFER_BYTES_MAX) as usize
}

fn decode_timeout(value: &[u8]) -> Outcome<Timeval> {
    let time: Timeval = bytemuck::pod_read_unaligned(&value[..size_of::<Timeval>()]);
    require((0..1_000_000).contains(&time.microseconds), Errno::DOM)?;
    Ok(time)
}

fn to_timeout(time: Timeval) -> Option<Duration> {
    match time.to_duration() {
        // socket(7): with a timeout of zero, the call never times out.
        Ok(time) => Some(time).filter(|time| !time.is_zero()),
        // A negative timeout is over at once.
        Err(_) => Some(Duration::ZERO),
    }
}

fn decode_keep_alive_time(seconds: i32) -> Outcome<Duration> {
    Ok(Duration::from_secs(check_range(seconds, 1, 32_767)? as u64))
}

fn check_range(number: i32, least: i32, most: i32) -> Outcome<i32> {
    require((least..=most).contains(&number), Errno::INVAL)?;
    Ok(number)
}
