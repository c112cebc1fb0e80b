//! The part of netlink that lists sockets, as `ss` uses it: see sock_diag(7). `filter` runs a request's bytecode.

use super::address::to_octets;
use super::filter::Filter;
use super::listing::{InetEntry, Listing, UnixEntry};
use super::netlink::encode_attribute;
use crate::abi::{InetDiagMsg, InetDiagReq, InetDiagSockid, OldInetDiagReq, UnixDiagMsg, UnixDiagReq};
use crate::kernel::USER;
use bytemuck::Pod;
use libc::{AF_INET, AF_INET6, AF_UNIX, AF_UNSPEC};
use rustix::io::Errno;
use squall_net::state::State;

/// The kinds of requests. The first is from before Linux 3.3, and `ss` still tries it if another fails.
const TCPDIAG_GETSOCK: u16 = 18;
const DCCPDIAG_GETSOCK: u16 = 19;
const SOCK_DIAG_BY_FAMILY: u16 = 20;
const SOCK_DESTROY: u16 = 21;

/// The attributes of a request: its filter, and a protocol whose number does not fit into a byte.
const INET_DIAG_REQ_BYTECODE: u16 = 1;
const INET_DIAG_REQ_PROTOCOL: u16 = 3;
/// The attributes of replies.
const INET_DIAG_INFO: u16 = 2;
const INET_DIAG_SKV6ONLY: u16 = 11;
const UNIX_DIAG_NAME: u16 = 0;
const UNIX_DIAG_PEER: u16 = 2;
const UNIX_DIAG_RQLEN: u16 = 4;
const UNIX_DIAG_UID: u16 = 7;
/// The bits by which a request asks for those of Unix sockets.
const UDIAG_SHOW_NAME: u32 = 0x01;
const UDIAG_SHOW_PEER: u32 = 0x04;
const UDIAG_SHOW_RQLEN: u32 = 0x10;
const UDIAG_SHOW_UID: u32 = 0x40;

/// Returns a message for each socket that a request asks for. Unless it `is_dump`, it names exactly one.
pub(super) fn answer(kind: u16, request: &[u8], is_dump: bool, listing: &Listing) -> Result<Vec<Vec<u8>>, Errno> {
    let family = i32::from(*request.first().ok_or(Errno::INVAL)?);
    let mut messages = match (kind, family) {
        (SOCK_DIAG_BY_FAMILY, AF_INET | AF_INET6) => {
            let (request, attributes) = split(request)?;
            answer_inet(request, attributes, is_dump, &listing.inet)?
        }
        (SOCK_DIAG_BY_FAMILY, AF_UNIX) => answer_unix(request, is_dump, &listing.unix)?,
        (TCPDIAG_GETSOCK, _) => {
            let (old, attributes) = split::<OldInetDiagReq>(request)?;
            let request = InetDiagReq {
                // Its dump has both families.
                family: if is_dump { AF_UNSPEC as u8 } else { old.family },
                protocol: libc::IPPROTO_TCP as u8,
                extensions: old.extensions,
                padding: 0,
                states: old.states,
                id: old.id,
            };
            answer_inet(request, attributes, is_dump, &listing.inet)?
        }
        // This is what a kernel without the right module says. `ss` then reads `/proc/net`.
        (SOCK_DIAG_BY_FAMILY | DCCPDIAG_GETSOCK, _) => return Err(Errno::NOENT),
        // Closing a socket that way needs a privilege.
        (SOCK_DESTROY, _) => return Err(Errno::PERM),
        _ => return Err(Errno::INVAL),
    };
    if !is_dump {
        return Ok(vec![messages.pop().ok_or(Errno::NOENT)?]);
    }
    Ok(messages)
}

/// Returns the structure at the start of a request, and the attributes after it.
fn split<T: Pod>(request: &[u8]) -> Result<(T, &[u8]), Errno> {
    let (head, rest) = request.split_at_checked(size_of::<T>()).ok_or(Errno::INVAL)?;
    Ok((bytemuck::pod_read_unaligned(head), rest))
}

fn find_attribute(mut attributes: &[u8], wanted: u16) -> Option<&[u8]> {
    loop {
        let ([len, kind], _) = split::<[u16; 2]>(attributes).ok()?;
        let value = attributes.get(4..len.into())?;
        if kind == wanted {
            return Some(value);
        }
        attributes = attributes.get(usize::from(len).next_multiple_of(4)..)?;
    }
}

fn has_state(states: u32, state: State) -> bool {
    states & 1 << state as u8 != 0
}

fn answer_inet(
    request: InetDiagReq,
    attributes: &[u8],
    is_dump: bool,
    entries: &[InetEntry],
) -> Result<Vec<Vec<u8>>, Errno> {
    let protocol = match find_attribute(attributes, INET_DIAG_REQ_PROTOCOL) {
        Some(value) => split::<i32>(value)?.0,
        None => request.protocol.into(),
    };
    let kind = match protocol {
        libc::IPPROTO_TCP => libc::SOCK_STREAM,
        libc::IPPROTO_UDP => libc::SOCK_DGRAM,
        _ => return Err(Errno::NOENT),
    };
    let filter = Filter::parse(find_attribute(attributes, INET_DIAG_REQ_BYTECODE).unwrap_or_default())?;
    let mut wanted = request.id;
    // For historical reasons, Linux takes the two ends of a single UDP socket the other way round.
    if kind == libc::SOCK_DGRAM && !is_dump {
        wanted.ports.reverse();
        wanted.addresses.reverse();
    }
    let mut messages = Vec::new();
    for entry in entries
        .iter()
        .filter(|it| it.kind == kind && [AF_UNSPEC, it.family].contains(&request.family.into()))
    {
        let id = identify(entry);
        let is_wanted = if is_dump {
            let has_ports = (0..2).all(|end| [[0; 2], id.ports[end]].contains(&wanted.ports[end]));
            has_ports && has_state(request.states, entry.state) && filter.admits(entry)
        } else {
            would_receive(entry, id, wanted)
        };
        if is_wanted {
            messages.push(encode_inet(entry, id, request.extensions));
        }
    }
    Ok(messages)
}

/// Returns whether a socket would get the packets of a pair of addresses. A connection is listed after its listener,
/// and so wins over that.
fn would_receive(entry: &InetEntry, id: InetDiagSockid, wanted: InetDiagSockid) -> bool {
    let len = if entry.family == AF_INET { 4 } else { 16 };
    let has_address = |end: usize| id.addresses[end][..len] == wanted.addresses[end][..len];
    id.ports[0] == wanted.ports[0]
        && (entry.local.ip().is_unspecified() || has_address(0))
        && (entry.peer.port() == 0 || id.ports[1] == wanted.ports[1] && has_address(1))
}

fn identify(entry: &InetEntry) -> InetDiagSockid {
    let ends = [entry.local, entry.peer];
    InetDiagSockid {
        ports: ends.map(|end| end.port().to_be_bytes()),
        addresses: ends.map(|end| {
            let mut address = [0; 16];
            let octets = to_octets(end.ip(), entry.family);
            address[..octets.len()].copy_from_slice(&octets);
            address
        }),
        interface: 0,
        cookie: [entry.inode as u32, 0],
    }
}

fn encode_inet(entry: &InetEntry, id: InetDiagSockid, extensions: u8) -> Vec<u8> {
    let message = InetDiagMsg {
        family: entry.family as u8,
        state: entry.state as u8,
        timer: entry.timer(),
        retransmits: 0,
        id,
        expires: entry.time_left.unwrap_or_default().as_millis() as u32,
        waiting: entry.waiting as u32,
        unsent: entry.unsent as u32,
        user: entry.user(),
        inode: entry.inode as u32,
    };
    let mut bytes = bytemuck::bytes_of(&message).to_vec();
    if entry.family == AF_INET6 && entry.peer.port() == 0 {
        bytes.extend(encode_attribute(INET_DIAG_SKV6ONLY, &[entry.is_only_v6.into()]));
    }
    if let Some(info) = entry
        .info
        .as_ref()
        .filter(|_| extensions & 1 << (INET_DIAG_INFO - 1) != 0)
    {
        bytes.extend(encode_attribute(INET_DIAG_INFO, info));
    }
    bytes
}

fn answer_unix(request: &[u8], is_dump: bool, entries: &[UnixEntry]) -> Result<Vec<Vec<u8>>, Errno> {
    let (request, _) = split::<UnixDiagReq>(request)?;
    let wanted = entries.iter().filter(|entry| {
        if is_dump {
            has_state(request.states, entry.state)
        } else {
            entry.inode == u64::from(request.inode)
        }
    });
    Ok(wanted.map(|entry| encode_unix(entry, request.shown)).collect())
}

fn encode_unix(entry: &UnixEntry, shown: u32) -> Vec<u8> {
    let message = UnixDiagMsg {
        family: AF_UNIX as u8,
        kind: entry.kind as u8,
        state: entry.state as u8,
        padding: 0,
        inode: entry.inode as u32,
        cookie: [entry.inode as u32, 0],
    };
    let mut bytes = bytemuck::bytes_of(&message).to_vec();
    if let Some(first) = entry.name.first().filter(|_| shown & UDIAG_SHOW_NAME != 0) {
        // A path ends with a zero, and an abstract name does not.
        let end: &[u8] = if *first == 0 { &[] } else { &[0] };
        bytes.extend(encode_attribute(UNIX_DIAG_NAME, &[&entry.name, end].concat()));
    }
    if let Some(peer) = entry.peer.filter(|_| shown & UDIAG_SHOW_PEER != 0) {
        bytes.extend(encode_attribute(UNIX_DIAG_PEER, &(peer as u32).to_ne_bytes()));
    }
    if shown & UDIAG_SHOW_RQLEN != 0 {
        let queues = [entry.waiting as u32, entry.unsent as u32];
        bytes.extend(encode_attribute(UNIX_DIAG_RQLEN, bytemuck::bytes_of(&queues)));
    }
    if shown & UDIAG_SHOW_UID != 0 {
        bytes.extend(encode_attribute(UNIX_DIAG_UID, &USER.to_ne_bytes()));
    }
    bytes
}
