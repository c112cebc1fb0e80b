//! The calls that make sockets, give them addresses and connect them.

use super::arguments::{Flags, Ptr};
use super::caller::Caller;
use super::open::create_node;
use crate::fd::socket::address::{Address, V6_BYTES};
use crate::fd::socket::netlink::Netlink;
use crate::fd::socket::tcp::Tcp;
use crate::fd::socket::udp::Udp;
use crate::fd::socket::unix::{Key, Unix};
use crate::fd::socket::{Protocol, Socket};
use crate::fd::table::Fd;
use crate::fd::{File, IN, OUT, OpenFile};
use crate::fs::Node;
use crate::host::Contact;
use crate::outcome::{Outcome, Restart, SyscallError, fail, require, unsupported};
use crate::thread::Wait;
use libc::{AF_INET, AF_INET6, AF_NETLINK, AF_UNIX, SOCK_DGRAM, SOCK_RAW, SOCK_SEQPACKET, SOCK_STREAM};
use rustix::io::Errno;
use squall_base::spelling;
use std::cell::RefMut;
use std::rc::Rc;

const OPEN_FLAGS: i32 = libc::SOCK_NONBLOCK | libc::SOCK_CLOEXEC;
/// The bits of a socket's type that are no flags.
const KIND_BITS: i32 = 0xf;

type Kind = Flags<{ KIND_BITS | OPEN_FLAGS }>;

pub(super) fn find_socket(caller: &mut Caller<'_>, fd: Fd) -> Outcome<Rc<OpenFile>> {
    let open = caller.file(fd)?;
    require(matches!(*open.file.borrow(), File::Socket(_)), Errno::NOTSOCK)?;
    Ok(open)
}

/// Returns the socket of a file that [`find_socket`] has given. No path may be looked up meanwhile, since that can
/// lead to this very file.
pub(super) fn borrow_socket(open: &OpenFile) -> RefMut<'_, Socket> {
    open.wake_interests();
    RefMut::map(open.file.borrow_mut(), |file| match file {
        File::Socket(socket) => &mut **socket,
        _ => unreachable!("it was found as a socket"),
    })
}

pub(super) fn load_address(caller: &Caller<'_>, family: i32, address: Ptr<u8>, len: u32) -> Outcome<Address> {
    require(len as usize <= size_of::<libc::sockaddr_storage>(), Errno::INVAL)?;
    Address::decode(&caller.load_bytes(address, len as usize)?, family)
}

/// Fails if a socket of IPv6 is given an address in the form of IPv4. Only that of a datagram's receiver may be so.
fn check_family(caller: &Caller<'_>, family: i32, address: Ptr<u8>, len: u32) -> Outcome<()> {
    if family != AF_INET6 || len < 2 || i32::from(caller.load::<u16>(Ptr::new(address.0))?) != AF_INET {
        return Ok(());
    }
    // Linux looks at the length first.
    require(len as usize >= V6_BYTES, Errno::INVAL)?;
    fail(Errno::AFNOSUPPORT)
}

/// Stores as much of an address as `len` has room for, and there its whole length, unless `buffer` is null.
pub(super) fn store_address(
    caller: &Caller<'_>,
    open: &OpenFile,
    address: Option<&Address>,
    buffer: Ptr<u8>,
    len: Ptr<u32>,
) -> Outcome {
    if buffer.is_null() {
        return Ok(0);
    }
    let bytes = address.map_or_else(Vec::new, |address| address.encode(borrow_socket(open).family));
    let room = caller.load(len)?;
    // Linux reads the length as an `int`, and refuses a negative one.
    require(i32::try_from(room).is_ok(), Errno::INVAL)?;
    caller.store_bytes(buffer, &bytes[..bytes.len().min(room as usize)])?;
    caller.store(len, bytes.len() as u32)
}

pub(super) fn socket(caller: &mut Caller<'_>, family: i32, Flags(flags): Kind, protocol: i32) -> Outcome {
    let kind = flags & KIND_BITS;
    let protocol = match (family, kind, protocol) {
        (AF_INET | AF_INET6, SOCK_STREAM, 0 | libc::IPPROTO_TCP) => Protocol::Tcp(Tcp::new(family)),
        (AF_INET | AF_INET6, SOCK_DGRAM, 0 | libc::IPPROTO_UDP) => Protocol::Udp(Udp::default()),
        (AF_UNIX, SOCK_STREAM | SOCK_DGRAM | SOCK_SEQPACKET, 0 | AF_UNIX) => Protocol::Unix(Unix::new(kind)),
        (AF_NETLINK, SOCK_RAW | SOCK_DGRAM, libc::NETLINK_ROUTE | libc::NETLINK_SOCK_DIAG) => {
            Protocol::Netlink(Netlink::new(caller.pid.number as u32, protocol))
        }
        // raw(7), packet(7): these need a privilege, so programs expect `EPERM`.
        (AF_INET | AF_INET6, SOCK_RAW, _) | (libc::AF_PACKET, ..) => {
            return unsupported(Errno::PERM, "there are no raw sockets. Use TCP or UDP");
        }
        (AF_INET | AF_INET6, SOCK_STREAM | SOCK_SEQPACKET, libc::IPPROTO_SCTP)
        | (AF_INET | AF_INET6, SOCK_DGRAM, libc::IPPROTO_ICMP | libc::IPPROTO_ICMPV6 | libc::IPPROTO_UDPLITE)
        | (AF_NETLINK, ..) => {
            return unsupported(Errno::PROTONOSUPPORT, "that protocol is not simulated. Use TCP or UDP");
        }
        (AF_INET | AF_INET6 | AF_UNIX, SOCK_STREAM | SOCK_DGRAM, _) => return fail(Errno::PROTONOSUPPORT),
        (AF_INET | AF_INET6 | AF_UNIX, ..) => return fail(Errno::SOCKTNOSUPPORT),
        _ => {
            return unsupported(
                Errno::AFNOSUPPORT,
                "there are only sockets of the Internet, of Unix and of netlink",
            );
        }
    };
    if matches!(family, AF_INET | AF_INET6) {
        caller.announce_socket();
    }
    let socket = Socket::new(family, kind, protocol);
    caller.install(File::Socket(Box::new(socket)), flags & OPEN_FLAGS | libc::O_RDWR)
}

pub(super) fn socketpair(
    caller: &mut Caller<'_>,
    family: i32,
    Flags(flags): Kind,
    _protocol: i32,
    fds: Ptr<[i32; 2]>,
) -> Outcome {
    let kind = flags & KIND_BITS;
    require(family == AF_UNIX, Errno::OPNOTSUPP)?;
    require(
        matches!(kind, SOCK_STREAM | SOCK_DGRAM | SOCK_SEQPACKET),
        Errno::SOCKTNOSUPPORT,
    )?;
    let ends = Unix::pair(kind, caller.pid).map(|end| {
        let socket = Socket::new(family, kind, Protocol::Unix(end));
        (File::Socket(Box::new(socket)), flags & OPEN_FLAGS | libc::O_RDWR)
    });
    caller.install_pair(ends, fds)
}

fn as_unix(open: &OpenFile) -> Option<Unix> {
    match &borrow_socket(open).protocol {
        Protocol::Unix(unix) => Some(unix.clone()),
        _ => None,
    }
}

fn find_tcp_port(open: &OpenFile, address: &Address) -> Option<u16> {
    match (&borrow_socket(open).protocol, address) {
        (Protocol::Tcp(_), Address::Inet(address)) => Some(address.port()),
        _ => None,
    }
}

pub(super) fn bind(caller: &mut Caller<'_>, fd: Fd, address: Ptr<u8>, len: u32) -> Outcome {
    let open = find_socket(caller, fd)?;
    let family = borrow_socket(&open).family;
    check_family(caller, family, address, len)?;
    let address = load_address(caller, family, address, len)?;
    if family != AF_NETLINK {
        // Nobody can tell who calls a port that the kernel chooses.
        let port = find_tcp_port(&open, &address).filter(|port| *port != 0);
        caller.announce_contact(port.map_or(Contact::Other, Contact::Binds));
    }
    if let Some(unix) = as_unix(&open) {
        let Address::Unix(name) = address else {
            return fail(Errno::INVAL);
        };
        return bind_unix(caller, &unix, name, open.id);
    }
    // A connection that both ends have just closed may have freed the port.
    caller.settle_loopback();
    let socket = &mut *borrow_socket(&open);
    let network = caller.network();
    match &mut socket.protocol {
        Protocol::Tcp(tcp) => tcp.bind(address.into_inet()?, &socket.options, network)?,
        Protocol::Udp(udp) => udp.bind(address.into_inet()?, &socket.options, network)?,
        // No interface ever changes, so a socket that listens for that rightly hears nothing.
        Protocol::Netlink(_) | Protocol::Unix(_) => {}
    }
    // An `epoll` that watches the socket already must look again, to register with its new queue.
    open.changes.note();
    Ok(0)
}

/// Unless the name is abstract, it becomes a file.
fn bind_unix(caller: &mut Caller<'_>, unix: &Unix, mut name: Vec<u8>, id: u64) -> Outcome {
    // bind(2): a socket that has an address already gives `EINVAL`.
    require(unix.name().is_empty(), Errno::INVAL)?;
    // unix(7): a bind without a name gets an abstract one of five hexadecimal digits.
    if name.is_empty() {
        name = format!("\0{:05x}", id & 0xf_ffff).into_bytes();
    }
    let key = if name[0] == 0 {
        Key::Abstract(name.clone())
    } else {
        let place = caller.place_of(Fd::CWD, &spelling::to_text(&name))?;
        let mode = libc::S_IFSOCK | caller.apply_umask(0o777);
        match create_node(caller, &place, mode) {
            // unix(7): any file at the path is in the way, also that of a socket which was closed long ago.
            Err(SyscallError::Failed(Errno::EXIST)) => return fail(Errno::ADDRINUSE),
            created => make_key(caller, &created?.node)?,
        }
    };
    unix.bind(name, key, &mut caller.network().unix_names)?;
    Ok(0)
}

fn make_key(caller: &mut Caller<'_>, node: &Node) -> Outcome<Key> {
    let status = caller.vfs().find_status(node);
    if status.is(libc::S_IFSOCK) {
        caller.vfs().claim_endpoint(status.key, "Unix socket")?;
    }
    Ok(Key::Inode(status.key.inode))
}

/// Returns the socket that has a name.
pub(super) fn find_unix(caller: &mut Caller<'_>, name: &[u8]) -> Outcome<Unix> {
    let key = match name {
        [] => return fail(Errno::INVAL),
        [0, ..] => Key::Abstract(name.to_vec()),
        path => {
            let place = caller.place_of(Fd::CWD, &spelling::to_text(path))?;
            let node = caller.look_up(&place, true)?.node;
            // unix(7): a path that is no listening socket gives `ECONNREFUSED`.
            require(node.entry().is_some(), Errno::CONNREFUSED)?;
            make_key(caller, &node)?
        }
    };
    caller
        .network()
        .unix_names
        .find(&key)
        .map_or(fail(Errno::CONNREFUSED), Ok)
}

pub(super) fn listen(caller: &mut Caller<'_>, fd: Fd, backlog: u32) -> Outcome {
    let open = find_socket(caller, fd)?;
    let socket = &mut *borrow_socket(&open);
    // Linux lets one more wait than it was asked to, and takes a negative number for its limit.
    let room = backlog.min(libc::SOMAXCONN as u32) as usize + 1;
    match &mut socket.protocol {
        Protocol::Tcp(tcp) => {
            tcp.listen(socket.family, room, &socket.options, caller.network())?;
            caller.announce_listening();
        }
        Protocol::Unix(unix) => {
            unix.listen(room, caller.pid)?;
            caller.announce_socket();
        }
        Protocol::Udp(_) | Protocol::Netlink(_) => return fail(Errno::OPNOTSUPP),
    }
    open.changes.note();
    Ok(0)
}

pub(super) fn accept(caller: &mut Caller<'_>, fd: Fd, address: Ptr<u8>, len: Ptr<u32>) -> Outcome {
    accept4(caller, fd, address, len, Flags(0))
}

pub(super) fn accept4(
    caller: &mut Caller<'_>,
    fd: Fd,
    address: Ptr<u8>,
    len: Ptr<u32>,
    flags: Flags<OPEN_FLAGS>,
) -> Outcome {
    let open = find_socket(caller, fd)?;
    // Without a free descriptor, the connection stays in the queue.
    caller.find_free(0)?;
    let listener = borrow_socket(&open);
    let accepted = match &listener.protocol {
        Protocol::Tcp(tcp) => tcp
            .accept(&open.wakers.input, &mut caller.network().sockets)
            .map(|(tcp, peer)| (Protocol::Tcp(tcp), Address::Inet(peer))),
        Protocol::Unix(unix) => unix.accept().map(|unix| {
            // A client may wait for room in the backlog.
            caller.wake_for_peers();
            let peer = Address::Unix(unix.peer().map(|peer| peer.name()).unwrap_or_default());
            (Protocol::Unix(unix), peer)
        }),
        Protocol::Udp(_) | Protocol::Netlink(_) => fail(Errno::OPNOTSUPP),
    };
    let (protocol, peer) = match accepted {
        Err(SyscallError::Failed(Errno::AGAIN)) if open.blocks() => {
            return caller.block_on(fd, &open, IN, listener.options.receive_timeout());
        }
        accepted => accepted?,
    };
    let mut socket = Socket {
        // The new socket inherits the listener's options, but not its `O_NONBLOCK`: see accept(2).
        options: listener.options.clone(),
        ..Socket::new(listener.family, listener.kind, protocol)
    };
    drop(listener);
    if let Protocol::Tcp(_) = socket.protocol {
        socket.apply_options(caller.network());
    }
    let accepted = caller.open(File::Socket(Box::new(socket)), flags.0 | libc::O_RDWR);
    store_address(caller, &open, Some(&peer), address, len)?;
    caller.install_from(0, accepted, flags.has(libc::SOCK_CLOEXEC))
}

pub(super) fn connect(caller: &mut Caller<'_>, fd: Fd, address: Ptr<u8>, len: u32) -> Outcome {
    let open = find_socket(caller, fd)?;
    let family = borrow_socket(&open).family;
    let timeout = borrow_socket(&open).options.send_timeout();
    if borrow_socket(&open).kind == SOCK_STREAM {
        check_family(caller, family, address, len)?;
    }
    let address = load_address(caller, family, address, len)?;
    if let Some(unix) = as_unix(&open) {
        let Address::Unix(name) = address else {
            // connect(2): `AF_UNSPEC` dissolves the association with the peer.
            return unix.disconnect().map(|()| 0);
        };
        let listener = find_unix(caller, &name)?;
        caller.announce_contact(Contact::Other);
        return match unix.connect(&listener, caller.pid) {
            // A Unix listener with a full backlog makes a client wait, where TCP would drop the request.
            Err(SyscallError::Failed(Errno::AGAIN)) if open.blocks() && !caller.has_timed_out(timeout) => {
                caller.block(Wait::Peer, Restart::IfAsked)
            }
            connected => connected.inspect(|()| open.changes.note()).map(|()| 0),
        };
    }
    if let Some(port) = find_tcp_port(&open, &address) {
        caller.announce_contact(Contact::Calls(port));
    }
    let socket = &mut *borrow_socket(&open);
    if let (Protocol::Tcp(tcp), Address::Inet(to)) = (&socket.protocol, &address)
        && tcp.key().is_none()
    {
        caller.intercept_connect(*to)?;
    }
    let network = caller.network();
    match (&mut socket.protocol, address) {
        (Protocol::Tcp(tcp), Address::Unspecified) => tcp.disconnect(&mut network.sockets),
        (Protocol::Udp(udp), Address::Unspecified) => udp.disconnect(network),
        (Protocol::Tcp(tcp), address) => {
            let before = tcp.key();
            let connected = tcp.connect(address.into_inet()?, &socket.options, &open.wakers.room, network);
            if tcp.key() != before {
                open.changes.note();
            }
            return match connected {
                // A blocking call waits until the socket is writable. It is then made again, and learns the result.
                Err(SyscallError::Failed(Errno::INPROGRESS | Errno::ALREADY)) if open.blocks() => {
                    // After its timeout, the socket goes on connecting.
                    require(!caller.has_timed_out(timeout), Errno::INPROGRESS)?;
                    caller.block_on(fd, &open, OUT, timeout)
                }
                connected => connected.map(|()| 0),
            };
        }
        (Protocol::Udp(udp), address) => {
            if !udp.is_bound() {
                open.changes.note();
            }
            udp.connect(family, address.into_inet()?, &socket.options, network)?;
        }
        (Protocol::Netlink(_) | Protocol::Unix(_), _) => {}
    }
    Ok(0)
}

pub(super) fn shutdown(caller: &mut Caller<'_>, fd: Fd, how: i32) -> Outcome {
    let open = find_socket(caller, fd)?;
    require((libc::SHUT_RD..=libc::SHUT_RDWR).contains(&how), Errno::INVAL)?;
    let reading = how != libc::SHUT_WR;
    let writing = how != libc::SHUT_RD;
    if reading {
        // Bytes that were written before this call must not reset the connection, as later ones do.
        caller.settle_loopback();
    }
    let network = caller.network();
    match &mut borrow_socket(&open).protocol {
        Protocol::Tcp(tcp) => tcp.shut_down(reading, writing, network)?,
        Protocol::Udp(udp) => {
            open.changes.note();
            udp.shut_down(reading, writing, &mut network.sockets)?;
        }
        Protocol::Unix(unix) => unix.shut_down(reading, writing),
        Protocol::Netlink(_) => return fail(Errno::OPNOTSUPP),
    }
    open.changes.note();
    Ok(0)
}

pub(super) fn getsockname(caller: &mut Caller<'_>, fd: Fd, buffer: Ptr<u8>, len: Ptr<u32>) -> Outcome {
    let open = find_socket(caller, fd)?;
    let sockets = &mut caller.network().sockets;
    let socket = borrow_socket(&open);
    let address = match &socket.protocol {
        Protocol::Tcp(tcp) => Address::Inet(tcp.local_address(socket.family, sockets)),
        Protocol::Udp(udp) => Address::Inet(udp.local_address(socket.family, sockets)),
        Protocol::Unix(unix) => Address::Unix(unix.name()),
        Protocol::Netlink(netlink) => Address::Netlink(netlink.port),
    };
    drop(socket);
    store_address(caller, &open, Some(&address), buffer, len)
}

pub(super) fn getpeername(caller: &mut Caller<'_>, fd: Fd, buffer: Ptr<u8>, len: Ptr<u32>) -> Outcome {
    let open = find_socket(caller, fd)?;
    let sockets = &mut caller.network().sockets;
    let address = match &borrow_socket(&open).protocol {
        Protocol::Tcp(tcp) => tcp.peer_address(sockets).map(Address::Inet),
        Protocol::Udp(udp) => udp.peer_address(sockets).map(Address::Inet),
        Protocol::Unix(unix) => unix.peer().map(|peer| Address::Unix(peer.name())),
        Protocol::Netlink(_) => Some(Address::Netlink(0)),
    };
    require(address.is_some(), Errno::NOTCONN)?;
    store_address(caller, &open, address.as_ref(), buffer, len)
}
