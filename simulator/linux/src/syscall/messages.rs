//! Sends and receives on sockets. Writing to a pipe is the same, without a message around the bytes.

use super::arguments::Ptr;
use super::caller::{Caller, measure, to_iovecs};
use super::control;
use super::sockets::{borrow_socket, find_socket, find_unix, load_address, store_address};
use crate::abi::{Iovec, Mmsghdr, Msghdr, Siginfo, Timespec};
use crate::fd::socket::address::Address;
use crate::fd::socket::{Protocol, Received, Socket};
use crate::fd::table::Fd;
use crate::fd::{File, IN, MORE_INPUT, OUT, OpenFile};
use crate::intercept::Traffic;
use crate::outcome::{Outcome, Restart, SyscallError, fail, require, unsupported};
use crate::thread::{Progress, Wait};
use rustix::io::Errno;
use std::rc::Rc;

/// No pipe or socket takes more at once, except for TCP, which says how much room it has.
pub(super) const WRITE_BYTES_MAX: usize = 256 << 10;
/// The most messages in one call, as on Linux.
const MESSAGES_MAX: usize = 1_024;

const PEEK_AT_ALL: i32 = libc::MSG_WAITALL | libc::MSG_PEEK;

const NO_URGENT_DATA: &str = "urgent data stays in the stream, as with `SO_OOBINLINE`";

/// What is sent beside the bytes.
pub(super) struct SendOptions {
    flags: i32,
    to: Option<Address>,
    rights: Vec<Rc<OpenFile>>,
}

impl SendOptions {
    pub(super) fn plain(flags: i32) -> Self {
        Self {
            flags,
            to: None,
            rights: Vec::new(),
        }
    }
}

fn blocks(open: &OpenFile, flags: i32) -> bool {
    open.blocks() && flags & libc::MSG_DONTWAIT == 0
}

/// Returns whether a file carries a stream of bytes, and no messages.
fn is_stream(open: &OpenFile) -> bool {
    !matches!(&*open.file.borrow(), File::Socket(socket) if socket.kind != libc::SOCK_STREAM)
}

/// Returns the buffers without the bytes that the call has moved before it had to wait.
fn skip_moved(caller: &mut Caller<'_>, iovecs: &[Iovec]) -> Vec<Iovec> {
    let mut moved = caller.thread().progress.moved;
    let mut rest = iovecs.to_vec();
    for iovec in &mut rest {
        let skipped = iovec.len.min(moved);
        iovec.address += skipped as u64;
        iovec.len -= skipped;
        moved -= skipped;
    }
    rest
}

/// Ends one try of a call that moves bytes. If it is `insisting` on so many, it waits for the rest.
pub(super) fn conclude(
    caller: &mut Caller<'_>,
    fd: Fd,
    open: &Rc<OpenFile>,
    result: Outcome<usize>,
    insisting: Option<usize>,
    events: u32,
    blocks: bool,
) -> Outcome {
    let timeout = match &*open.file.borrow() {
        File::Socket(socket) if events == IN => socket.options.receive_timeout(),
        File::Socket(socket) => socket.options.send_timeout(),
        _ => None,
    };
    let result = match result {
        // Part of the bytes have moved. The call is made again for the rest, so it must remember how many.
        Ok(len) if len > 0 && insisting.is_some_and(|wanted| len < wanted) => {
            caller.thread().progress.moved += len;
            caller.block_on(fd, open, events, timeout)
        }
        Err(SyscallError::Failed(Errno::AGAIN)) if blocks => caller.block_on(fd, open, events, timeout),
        result => result,
    };
    // The bytes of earlier tries take the place of an error.
    match (result, caller.thread().progress.moved) {
        (Ok(len), moved) => Ok((moved + len) as i64),
        (Err(SyscallError::Failed(_) | SyscallError::Interrupted(_)), moved @ 1..) => Ok(moved as i64),
        (Err(error), _) => Err(error),
    }
}

pub(super) fn sendto(
    caller: &mut Caller<'_>,
    fd: Fd,
    buffer: Ptr<u8>,
    len: usize,
    flags: i32,
    to: Ptr<u8>,
    to_len: u32,
) -> Outcome {
    let open = find_socket(caller, fd)?;
    let options = SendOptions {
        to: load_destination(caller, &open, to, to_len)?,
        ..SendOptions::plain(flags)
    };
    send(caller, fd, &open, &to_iovecs(buffer, len), &options)
}

pub(super) fn sendmsg(caller: &mut Caller<'_>, fd: Fd, message: Ptr<Msghdr>, flags: i32) -> Outcome {
    let open = find_socket(caller, fd)?;
    let header = caller.load(message)?;
    let iovecs = caller.load_iovecs(Ptr::new(header.iovecs), header.iovec_count)?;
    let options = SendOptions {
        flags,
        to: load_destination(caller, &open, Ptr::new(header.name), header.name_len)?,
        rights: control::load_rights(caller, &header)?,
    };
    send(caller, fd, &open, &iovecs, &options)
}

pub(super) fn sendmmsg(caller: &mut Caller<'_>, fd: Fd, messages: Ptr<Mmsghdr>, count: u32, flags: i32) -> Outcome {
    for_each_message(caller, messages, count, flags, |caller, message, flags| {
        sendmsg(caller, fd, message, flags)
    })
}

/// Its timeout is only looked at after a message has come, so it is the same whether there is one.
pub(super) fn recvmmsg(
    caller: &mut Caller<'_>,
    fd: Fd,
    messages: Ptr<Mmsghdr>,
    count: u32,
    flags: i32,
    _: Ptr<Timespec>,
) -> Outcome {
    for_each_message(caller, messages, count, flags, |caller, message, flags| {
        recvmsg(caller, fd, message, flags)
    })
}

/// Only the first message is waited for. The caller is told how many there were, and comes back for the rest.
fn for_each_message(
    caller: &mut Caller<'_>,
    messages: Ptr<Mmsghdr>,
    count: u32,
    flags: i32,
    transfer: impl Fn(&mut Caller<'_>, Ptr<Msghdr>, i32) -> Outcome,
) -> Outcome {
    let count = (count as usize).min(MESSAGES_MAX);
    for index in 0..count {
        let flags = if index == 0 { flags } else { flags | libc::MSG_DONTWAIT };
        let message: Ptr<Msghdr> = messages.at(index).cast();
        match transfer(caller, message, flags) {
            // The field `msg_len` lies right behind the header.
            Ok(len) => caller.store(message.at(1).cast(), len as u32)?,
            // sendmmsg(2): an error is returned only if no message was sent.
            Err(SyscallError::Failed(_)) if index > 0 => return Ok(index as i64),
            Err(error) => return Err(error),
        };
        // The count of moved bytes belongs to one message, and the next must not skip any.
        caller.thread().progress = Progress::default();
    }
    Ok(count as i64)
}

fn load_destination(caller: &Caller<'_>, open: &OpenFile, to: Ptr<u8>, len: u32) -> Outcome<Option<Address>> {
    match &*open.file.borrow() {
        // Linux ignores a destination on a TCP socket.
        File::Socket(socket) if !to.is_null() && len > 0 && !matches!(socket.protocol, Protocol::Tcp(_)) => {
            load_address(caller, socket.family, to, len).map(Some)
        }
        _ => Ok(None),
    }
}

pub(super) fn send(
    caller: &mut Caller<'_>,
    fd: Fd,
    open: &Rc<OpenFile>,
    iovecs: &[Iovec],
    options: &SendOptions,
) -> Outcome {
    let blocks = blocks(open, options.flags);
    let rest = skip_moved(caller, iovecs);
    let offered = measure(&rest);
    let room = match &*open.file.borrow() {
        File::Socket(socket) if let Protocol::Tcp(tcp) = &socket.protocol => tcp
            .key()
            .map_or(0, |key| caller.network().sockets.get(key).measure_room()),
        _ => 0,
    };
    let bytes = caller.gather(&rest, room.max(WRITE_BYTES_MAX))?;
    let result = put(caller, open, &bytes, offered, options);
    // The sender's own events say nothing of a receiver that is not its peer.
    if matches!(
        (&result, &options.to),
        (Err(SyscallError::Failed(Errno::AGAIN)), Some(Address::Unix(_)))
    ) && blocks
    {
        return caller.block(Wait::Peer, Restart::IfAsked);
    }
    conclude(
        caller,
        fd,
        open,
        result,
        (blocks && is_stream(open)).then_some(offered),
        OUT,
        blocks,
    )
}

/// Writes as many of the bytes as there is room for. The program has `offered` so many, which may be more.
pub(super) fn put(
    caller: &mut Caller<'_>,
    open: &OpenFile,
    bytes: &[u8],
    offered: usize,
    options: &SendOptions,
) -> Outcome<usize> {
    let flags = options.flags;
    if flags & libc::MSG_OOB != 0 {
        require(is_stream(open), Errno::OPNOTSUPP)?;
        caller.note_ignored(NO_URGENT_DATA);
    } else if flags & libc::MSG_FASTOPEN != 0 {
        return unsupported(Errno::OPNOTSUPP, "there is no fast open. Call `connect` first");
    } else if flags & libc::MSG_MORE != 0 && !is_stream(open) {
        caller.note_ignored("each call sends a datagram of its own, even with `MSG_MORE`");
    }
    let is_stream = is_stream(open);
    let receiver = match &options.to {
        Some(Address::Unix(_)) if is_stream => return fail(Errno::ISCONN),
        Some(Address::Unix(name)) => Some(find_unix(caller, name)?),
        _ => None,
    };
    // The files go with the first bytes.
    let rights = if caller.thread().progress.moved == 0 {
        &options.rights[..]
    } else {
        &[]
    };

    let result = match &mut *open.file.borrow_mut() {
        File::Pipe(end) => end.pipe.borrow_mut().write(bytes),
        File::Device(device) => caller.vfs().write_device(*device, bytes).map(|()| bytes.len()),
        File::Socket(socket) => match &mut socket.protocol {
            Protocol::Tcp(tcp) => {
                if caller.intercept_send(tcp, bytes)? {
                    return Ok(bytes.len());
                }
                let (network, host) = caller.network_and_host();
                let sent = tcp.send(bytes, offered, blocks(open, flags), open, network, host);
                if let Ok(len) = sent {
                    tcp.is_mid_send = len < bytes.len();
                    caller.report_traffic(tcp, Traffic::Written(&bytes[..len]));
                }
                sent
            }
            Protocol::Udp(udp) => {
                // Sending binds the socket, after which `epoll` has something to watch.
                if !udp.is_bound() {
                    open.changes.note();
                }
                let to = options.to.clone().map(Address::into_inet).transpose()?;
                let (network, host) = caller.network_and_host();
                udp.send(socket.family, bytes, to, &socket.options, network, host)
            }
            Protocol::Unix(unix) => unix.send(bytes, rights, receiver, caller.pid),
            Protocol::Netlink(netlink) => {
                match netlink.protocol {
                    libc::NETLINK_SOCK_DIAG => netlink.ask_for_sockets(bytes, &caller.list_sockets()),
                    _ => netlink.ask_for_interfaces(bytes, caller.network().own_ip())?,
                }
                open.changes.note();
                Ok(bytes.len())
            }
        },
        _ => fail(Errno::INVAL),
    };
    // send(2): a broken stream raises `SIGPIPE` too, unless `MSG_NOSIGNAL` is set.
    if matches!(result, Err(SyscallError::Failed(Errno::PIPE))) && is_stream && flags & libc::MSG_NOSIGNAL == 0 {
        let info = Siginfo::new(libc::SIGPIPE, libc::SI_USER, caller.pid.number);
        caller.signal_thread(caller.id, info);
    }
    result
}

/// Takes the next message, or up to `most` bytes of a stream.
pub(super) fn take(caller: &mut Caller<'_>, socket: &mut Socket, most: usize, flags: i32) -> Outcome<Received> {
    let peeks = flags & libc::MSG_PEEK != 0;
    if let Protocol::Tcp(tcp) = &mut socket.protocol {
        caller.intercept_receive(tcp)?;
    }
    let sockets = &mut caller.network().sockets;
    match &mut socket.protocol {
        Protocol::Tcp(tcp) => {
            let bytes = tcp.receive(most, peeks, sockets)?;
            if !peeks {
                caller.report_traffic(tcp, Traffic::Read(&bytes));
            }
            Ok(Received {
                bytes,
                ..Received::default()
            })
        }
        Protocol::Udp(udp) => udp.receive(peeks, flags & libc::MSG_DONTWAIT == 0, sockets),
        Protocol::Unix(unix) => {
            let received = unix.receive(most, peeks)?;
            // A sender that is not connected may wait for the room that this has made.
            caller.wake_for_peers();
            Ok(received)
        }
        Protocol::Netlink(netlink) => netlink.receive(peeks),
    }
}

/// Returns the call's result, and what has come with the last bytes.
pub(super) fn receive(caller: &mut Caller<'_>, fd: Fd, iovecs: &[Iovec], flags: i32) -> Outcome<(i64, Received)> {
    let open = find_socket(caller, fd)?;
    if flags & libc::MSG_OOB != 0 {
        return unsupported(Errno::INVAL, NO_URGENT_DATA);
    }
    if flags & libc::MSG_ERRQUEUE != 0 {
        caller.note_ignored("a socket's queue of errors stays empty, whatever `IP_RECVERR` says");
        return fail(Errno::AGAIN);
    }
    let blocks = blocks(&open, flags);
    let flags = if blocks { flags } else { flags | libc::MSG_DONTWAIT };
    let is_stream = is_stream(&open);
    let rest = skip_moved(caller, iovecs);
    let room = measure(&rest);
    let taken = match &mut *open.file.borrow_mut() {
        File::Socket(socket) => take(caller, socket, room, flags),
        _ => unreachable!("it was found as a socket"),
    };
    let mut received = Received::default();
    let result = taken.and_then(|taken| {
        received = taken;
        let stored = caller.scatter(&rest, &received.bytes)? as usize;
        // With this flag, the program learns how long a datagram really was.
        Ok(if flags & libc::MSG_TRUNC == 0 {
            stored
        } else {
            received.bytes.len()
        })
    });
    if let Ok(len @ 1..) = result
        && len < room
        && blocks
        && flags & PEEK_AT_ALL == PEEK_AT_ALL
    {
        wait_to_peek_more(caller, fd, &open, len)?;
    }
    // recv(2): `MSG_WAITALL` waits for the whole length. Files that have come along end the read, or they would be
    // lost.
    let wants_all = flags & PEEK_AT_ALL == libc::MSG_WAITALL && received.rights.is_empty();
    let insisting = (blocks && is_stream && wants_all).then_some(room);
    let len = conclude(caller, fd, &open, result, insisting, IN, blocks)?;
    Ok((len, received))
}

/// Makes the thread wait until a TCP socket has more than it has `peeked` at. Linux's Unix sockets do not wait.
fn wait_to_peek_more(caller: &mut Caller<'_>, fd: Fd, open: &Rc<OpenFile>, peeked: usize) -> Outcome<()> {
    let socket = &mut *borrow_socket(open);
    let timeout = socket.options.receive_timeout();
    if let Protocol::Tcp(tcp) = &mut socket.protocol
        && tcp.expect_more(peeked, &mut caller.network().sockets)
        // After a timeout or a signal, the call returns the bytes that are there.
        && let blocked @ Err(SyscallError::Blocked(_)) = caller.block_on(fd, open, MORE_INPUT, timeout)
    {
        return blocked;
    }
    Ok(())
}

pub(super) fn recvfrom(
    caller: &mut Caller<'_>,
    fd: Fd,
    buffer: Ptr<u8>,
    len: usize,
    flags: i32,
    from: Ptr<u8>,
    from_len: Ptr<u32>,
) -> Outcome {
    let (len, received) = receive(caller, fd, &to_iovecs(buffer, len), flags)?;
    let open = find_socket(caller, fd)?;
    store_address(caller, &open, received.from.as_ref(), from, from_len)?;
    Ok(len)
}

pub(super) fn recvmsg(caller: &mut Caller<'_>, fd: Fd, message: Ptr<Msghdr>, flags: i32) -> Outcome {
    let open = find_socket(caller, fd)?;
    let mut header = caller.load(message)?;
    let iovecs = caller.load_iovecs(Ptr::new(header.iovecs), header.iovec_count)?;
    let (len, mut received) = receive(caller, fd, &iovecs, flags)?;
    header.flags = flags & libc::MSG_CMSG_CLOEXEC;
    // recvmsg(2): `MSG_TRUNC` says that the end of a datagram was dropped.
    if received.bytes.len() > measure(&iovecs) {
        header.flags |= libc::MSG_TRUNC;
    }
    control::store(caller, &open, &mut received, &mut header)?;
    caller.store(message, header)?;
    let name_len = Ptr::new(message.0 + std::mem::offset_of!(Msghdr, name_len) as u64);
    store_address(caller, &open, received.from.as_ref(), Ptr::new(header.name), name_len)?;
    Ok(len)
}
