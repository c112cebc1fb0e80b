//! The calls that set and read the options of a socket, and those that ask it about the machine's interfaces.

use super::arguments::Ptr;
use super::caller::Caller;
use super::sockets::{borrow_socket, find_socket};
use crate::abi::{Ifconf, Ifreq, Ucred};
use crate::fd::socket::address::Address;
use crate::fd::socket::netlink::Interface;
use crate::fd::socket::options::{BUFFER_BYTES_MAX, check_known, describe_ignored};
use crate::fd::socket::{Protocol, Socket, tcp_info};
use crate::fd::table::Fd;
use crate::outcome::{Outcome, fail, require};
use libc::SOL_SOCKET;
use rustix::io::Errno;
use std::net::Ipv4Addr;

/// No option is longer.
const VALUE_BYTES_MAX: usize = 256;

pub(super) fn setsockopt(caller: &mut Caller<'_>, fd: Fd, level: i32, name: i32, value: Ptr<u8>, len: i32) -> Outcome {
    let open = find_socket(caller, fd)?;
    let socket = &mut *borrow_socket(&open);
    require(len >= 0, Errno::INVAL)?;
    check_known((level, name), socket.family, socket.kind, true)?;
    let is_bound = match &socket.protocol {
        Protocol::Tcp(tcp) => tcp.is_bound(),
        Protocol::Udp(udp) => udp.is_bound(),
        Protocol::Unix(_) | Protocol::Netlink(_) => false,
    };
    // `IPV6_V6ONLY` decides which addresses a socket claims, so it cannot change after `bind`.
    require(
        !is_bound || (level, name) != (libc::IPPROTO_IPV6, libc::IPV6_V6ONLY),
        Errno::INVAL,
    )?;
    let value = caller.load_bytes(value, (len as usize).min(VALUE_BYTES_MAX))?;
    let is_off = value.iter().all(|byte| *byte == 0);
    socket.options.set((level, name), value)?;
    // To turn off an option that has no effect does just what the program wants, and is no gap.
    if let Some(why) = describe_ignored((level, name)).filter(|_| !is_off) {
        caller.note_ignored(why);
    }
    socket.apply_options(caller.network());
    Ok(0)
}

pub(super) fn getsockopt(
    caller: &mut Caller<'_>,
    fd: Fd,
    level: i32,
    name: i32,
    buffer: Ptr<u8>,
    len: Ptr<i32>,
) -> Outcome {
    let open = find_socket(caller, fd)?;
    let socket = &*borrow_socket(&open);
    check_known((level, name), socket.family, socket.kind, false)?;
    let room = usize::try_from(caller.load(len)?).or(fail(Errno::INVAL))?;
    if (level, name) == (libc::IPPROTO_TCP, libc::TCP_INFO) {
        caller.settle_loopback();
    }
    let sockets = &mut caller.network().sockets;
    let number = |value: i32| value.to_ne_bytes().to_vec();
    let value = match ((level, name), &socket.protocol) {
        // socket(7): reading the pending error clears it.
        ((SOL_SOCKET, libc::SO_ERROR), _) => number(socket.take_error(sockets).map_or(0, Errno::raw_os_error)),
        ((SOL_SOCKET, libc::SO_TYPE), _) => number(socket.kind),
        ((SOL_SOCKET, libc::SO_DOMAIN), _) => number(socket.family),
        ((SOL_SOCKET, libc::SO_ACCEPTCONN), _) => number(socket.is_listening().into()),
        ((SOL_SOCKET, libc::SO_PROTOCOL), Protocol::Tcp(_)) => number(libc::IPPROTO_TCP),
        ((SOL_SOCKET, libc::SO_PROTOCOL), Protocol::Udp(_)) => number(libc::IPPROTO_UDP),
        ((SOL_SOCKET, libc::SO_PEERCRED), protocol) => {
            let peer = match protocol {
                Protocol::Unix(unix) => unix.owner(),
                _ => None,
            };
            // Without a peer, Linux gives the process 0 and the user -1.
            let (user, group) = peer.map_or((u32::MAX, u32::MAX), |pid| caller.processes().identify(pid, caller.pid));
            let pid = peer.map_or(0, |pid| caller.show_pid(pid));
            bytemuck::bytes_of(&Ucred { pid, user, group }).to_vec()
        }
        ((SOL_SOCKET, libc::SO_PROTOCOL), Protocol::Netlink(netlink)) => number(netlink.protocol),
        ((libc::IPPROTO_TCP, libc::TCP_INFO), Protocol::Tcp(tcp)) => tcp_info::encode(tcp, sockets),
        ((libc::IPPROTO_TCP, libc::TCP_MAXSEG), Protocol::Tcp(tcp)) if tcp.key().is_some() => {
            number(tcp_info::measure_segment(tcp, sockets) as i32)
        }
        // Only TCP has defaults of its own for the sizes of buffers.
        ((SOL_SOCKET, libc::SO_SNDBUF), Protocol::Udp(_) | Protocol::Unix(_))
            if socket.options.send_bytes.is_none() =>
        {
            number(BUFFER_BYTES_MAX)
        }
        ((SOL_SOCKET, libc::SO_RCVBUF), Protocol::Udp(_) | Protocol::Unix(_))
            if socket.options.receive_bytes.is_none() =>
        {
            number(BUFFER_BYTES_MAX)
        }
        (name, _) => socket.options.get(name),
    };
    // getsockopt(2): a longer value is cut, and the length says how much was stored.
    let stored = caller.store_bytes(buffer, &value[..value.len().min(room)])?;
    caller.store(len, stored as i32)
}

/// The requests of `ioctl` that only a socket has: see netdevice(7).
pub(super) fn ioctl(caller: &mut Caller<'_>, socket: &Socket, request: u64, argument: Ptr<i32>) -> Outcome {
    let interfaces = Interface::list(caller.network().own_ip());
    match (request, &socket.protocol) {
        (libc::TIOCOUTQ, Protocol::Tcp(tcp)) => {
            let unsent = tcp
                .key()
                .map_or(0, |key| caller.network().sockets.get(key).measure_unsent());
            caller.store(argument, unsent as i32)
        }
        (libc::TIOCOUTQ, _) => caller.store(argument, 0),
        (libc::SIOCGIFCONF, _) => list_interfaces(caller, &interfaces, argument.cast()),
        (libc::SIOCGIFNAME..=libc::SIOCGIFINDEX, _) => {
            describe_interface(caller, &interfaces, request, argument.cast())
        }
        _ => fail(Errno::NOTTY),
    }
}

fn encode_ip(ip: Ipv4Addr) -> Vec<u8> {
    Address::Inet((ip, 0).into()).encode(libc::AF_INET)
}

fn make_ifreq(interface: &Interface, value: &[u8]) -> Ifreq {
    let mut ifreq: Ifreq = bytemuck::Zeroable::zeroed();
    ifreq.name[..interface.name.len()].copy_from_slice(interface.name.as_bytes());
    ifreq.value[..value.len()].copy_from_slice(value);
    ifreq
}

fn list_interfaces(caller: &Caller<'_>, interfaces: &[Interface], pointer: Ptr<Ifconf>) -> Outcome {
    let list = caller.load(pointer)?;
    let mut all: Vec<Ifreq> = interfaces.iter().map(|it| make_ifreq(it, &encode_ip(it.ip))).collect();
    // Without a buffer, the program only asks how long one must be.
    if list.address != 0 {
        all.truncate(list.len.max(0) as usize / size_of::<Ifreq>());
        caller.store_bytes(Ptr::new(list.address), bytemuck::cast_slice(&all))?;
    }
    let len = size_of_val(&all[..]) as i32;
    caller.store(pointer, Ifconf { len, ..list })
}

fn describe_interface(caller: &Caller<'_>, interfaces: &[Interface], request: u64, pointer: Ptr<Ifreq>) -> Outcome {
    let asked = caller.load(pointer)?;
    let name = asked.name.split(|byte| *byte == 0).next().unwrap_or_default();
    let found = interfaces.iter().find(|it| match request {
        libc::SIOCGIFNAME => asked.value.starts_with(&it.index.to_ne_bytes()),
        _ => it.name.as_bytes() == name,
    });
    let Some(interface) = found else {
        return fail(Errno::NODEV);
    };
    let value = match request {
        libc::SIOCGIFNAME | libc::SIOCGIFINDEX => interface.index.to_ne_bytes().to_vec(),
        libc::SIOCGIFFLAGS => (interface.flags as u16).to_ne_bytes().to_vec(),
        libc::SIOCGIFADDR | libc::SIOCGIFDSTADDR => encode_ip(interface.ip),
        libc::SIOCGIFBRDADDR => encode_ip(Ipv4Addr::UNSPECIFIED),
        libc::SIOCGIFNETMASK => encode_ip(interface.netmask()),
        libc::SIOCGIFMTU => interface.mtu.to_ne_bytes().to_vec(),
        libc::SIOCGIFHWADDR => [&interface.hardware.to_ne_bytes()[..], &interface.mac].concat(),
        libc::SIOCGIFMETRIC => Vec::new(),
        // The others in that range change the interface.
        _ => return fail(Errno::PERM),
    };
    caller.store(pointer, make_ifreq(interface, &value))
}
