//! `/proc/net`: the interfaces, and the sockets that the node's processes have open. See proc_pid_net(5).

use super::Table;
use super::Text::{Fixed, Made};
use crate::fd::socket::address::any_address;
use crate::fd::socket::netlink::Interface;
use crate::fd::socket::{Protocol, Socket};
use crate::fd::{File, OpenFile};
use crate::kernel::{Kernel, USER};
use libc::{AF_INET, AF_INET6, SOCK_DGRAM, SOCK_STREAM};
use squall_net::state::State;
use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::rc::Rc;

const SOCKETS_HEAD: &str =
    "  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode\n";
const INTERFACES_HEAD: &str = "Inter-|   Receive                                                |  Transmit\n \
    face |bytes    packets errs drop fifo frame compressed multicast|bytes    packets errs drop fifo colls carrier \
    compressed\n";
const ARP_HEAD: &str = "IP address       HW type     Flags       HW address            Mask     Device\n";
/// As netlink says, all packets leave through one interface.
const ROUTES: &str = "Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT\n\
    eth0\t00000000\t00000000\t0001\t0\t0\t0\t00000000\t0\t0\t0\n";
const SNMP: [(&str, &str); 3] = [
    (
        "Ip",
        "Forwarding DefaultTTL InReceives InHdrErrors InAddrErrors InDiscards InDelivers OutRequests OutDiscards",
    ),
    (
        "Tcp",
        "RtoAlgorithm RtoMin RtoMax MaxConn ActiveOpens PassiveOpens AttemptFails EstabResets CurrEstab InSegs OutSegs \
         RetransSegs InErrs OutRsts InCsumErrors",
    ),
    (
        "Udp",
        "InDatagrams NoPorts InErrors OutDatagrams RcvbufErrors SndbufErrors InCsumErrors IgnoredMulti MemErrors",
    ),
];
const NETSTAT: [(&str, &str); 2] = [
    (
        "TcpExt",
        "SyncookiesSent SyncookiesRecv SyncookiesFailed ListenOverflows ListenDrops TCPTimeouts TCPSynRetrans",
    ),
    ("IpExt", "InNoRoutes InTruncatedPkts InOctets OutOctets"),
];

pub(super) const FILES: Table = &[
    ("arp", Fixed(ARP_HEAD)),
    ("dev", Made(format_interfaces)),
    // Java turns to IPv6 if this file has a line, but no other machine can be reached that way.
    ("if_inet6", Fixed("")),
    ("ipv6_route", Fixed("")),
    ("netstat", Made(|_| format_counters(&NETSTAT))),
    ("raw", Fixed(SOCKETS_HEAD)),
    ("raw6", Fixed(SOCKETS_HEAD)),
    ("route", Fixed(ROUTES)),
    ("snmp", Made(|_| format_counters(&SNMP))),
    ("sockstat", Made(format_counts)),
    ("sockstat6", Made(format_counts_of_ipv6)),
    ("tcp", Made(|kernel| format_sockets(kernel, AF_INET, SOCK_STREAM))),
    ("tcp6", Made(|kernel| format_sockets(kernel, AF_INET6, SOCK_STREAM))),
    ("udp", Made(|kernel| format_sockets(kernel, AF_INET, SOCK_DGRAM))),
    ("udp6", Made(|kernel| format_sockets(kernel, AF_INET6, SOCK_DGRAM))),
    ("unix", Made(format_unix_sockets)),
];

/// A line of `tcp` or `udp`.
struct Row {
    local: SocketAddr,
    peer: Option<SocketAddr>,
    state: State,
    unsent: u64,
    /// The bytes that can be read, or the connections that can be accepted.
    waiting: usize,
    inode: u64,
}

/// Calls `visit` with each open socket and its inode, in the order in which they were made.
fn visit_sockets(kernel: &mut Kernel, mut visit: impl FnMut(&mut Kernel, &Socket, u64)) {
    let descriptors = kernel.processes.list().flat_map(|process| process.descriptors.list());
    let files: BTreeMap<u64, Rc<OpenFile>> = descriptors.map(|(_, open)| (open.id, Rc::clone(open))).collect();
    for (inode, open) in files {
        // A Unix socket is borrowed while it looks up the path that it was given, which may be one of these files.
        if let Ok(File::Socket(socket)) = open.file.try_borrow().as_deref() {
            visit(kernel, socket, inode);
        }
    }
}

fn list_rows(kernel: &mut Kernel, family: i32, kind: i32) -> Vec<Row> {
    let mut rows = Vec::new();
    visit_sockets(kernel, |kernel, socket, inode| {
        let sockets = &mut kernel.network.sockets;
        match &socket.protocol {
            _ if socket.family != family || socket.kind != kind => {}
            Protocol::Tcp(tcp) if tcp.find_state(sockets) != State::Close => rows.push(Row {
                local: tcp.local_address(family, sockets),
                peer: tcp
                    .key()
                    .map(|key| sockets.get(key))
                    .map(|it| it.link.addresses[1 - it.end]),
                state: tcp.find_state(sockets),
                unsent: tcp.key().map_or(0, |key| sockets.get(key).measure_unsent()),
                waiting: tcp.count_unaccepted(sockets) + socket.measure_input(sockets),
                inode,
            }),
            Protocol::Udp(udp) if udp.is_bound() => rows.push(Row {
                local: udp.local_address(family, sockets),
                peer: udp.peer_address(sockets),
                state: udp.peer_address(sockets).map_or(State::Close, |_| State::Established),
                unsent: 0,
                waiting: socket.measure_input(sockets),
                inode,
            }),
            _ => {}
        }
    });
    rows
}

fn format_sockets(kernel: &mut Kernel, family: i32, kind: i32) -> String {
    let mut text = SOCKETS_HEAD.to_owned();
    // These are the references, the kernel's address, and then the timers of TCP or the drops of UDP.
    let rest = if kind == SOCK_STREAM {
        "1 0000000000000000 100 0 0 10 0"
    } else {
        "2 0000000000000000 0"
    };
    for (index, row) in list_rows(kernel, family, kind).into_iter().enumerate() {
        let local = format_address(row.local, family);
        let peer = format_address(row.peer.unwrap_or(any_address(family)), family);
        let queues = format!("{:08X}:{:08X}", row.unsent, row.waiting);
        text += &format!(
            "{index:>4}: {local} {peer} {:02X} {queues} 00:00000000 00000000 {USER:>5}        0 {} {rest}\n",
            row.state as u8, row.inode
        );
    }
    text
}

fn format_address(address: SocketAddr, family: i32) -> String {
    let ip = match address.ip() {
        IpAddr::V4(ip) if family == AF_INET => format_words(&ip.octets()),
        IpAddr::V4(ip) => format_words(&ip.to_ipv6_mapped().octets()),
        IpAddr::V6(ip) => format_words(&ip.octets()),
    };
    format!("{ip}:{:04X}", address.port())
}

/// Linux prints each four bytes of an address as a number in the processor's byte order.
fn format_words(octets: &[u8]) -> String {
    let words = octets.as_chunks().0.iter();
    words.map(|word| format!("{:08X}", u32::from_ne_bytes(*word))).collect()
}

fn format_unix_sockets(kernel: &mut Kernel) -> String {
    const ACCEPTS: u32 = 1 << 16;
    let mut text = "Num       RefCount Protocol Flags    Type St Inode Path\n".to_owned();
    visit_sockets(kernel, |_, socket, inode| {
        let Protocol::Unix(unix) = &socket.protocol else { return };
        let flags = if socket.is_listening() { ACCEPTS } else { 0 };
        // `SS_CONNECTED` or `SS_UNCONNECTED`.
        let state = if unix.peer().is_some() { 3 } else { 1 };
        let name = String::from_utf8_lossy(&unix.name()).replace('\0', "@");
        let line = format!(
            "0000000000000000: 00000002 00000000 {flags:08X} {:04X} {state:02X} {inode:>5} {name}",
            socket.kind
        );
        text += line.trim_end();
        text.push('\n');
    });
    text
}

fn format_counts(kernel: &mut Kernel) -> String {
    let mut all = 0;
    visit_sockets(kernel, |_, _, _| all += 1);
    let tcp = list_rows(kernel, AF_INET, SOCK_STREAM).len();
    let udp = list_rows(kernel, AF_INET, SOCK_DGRAM).len();
    format!(
        "sockets: used {all}\nTCP: inuse {tcp} orphan 0 tw 0 alloc {tcp} mem 0\nUDP: inuse {udp} mem 0\n\
         UDPLITE: inuse 0\nRAW: inuse 0\nFRAG: inuse 0 memory 0\n"
    )
}

fn format_counts_of_ipv6(kernel: &mut Kernel) -> String {
    let tcp = list_rows(kernel, AF_INET6, SOCK_STREAM).len();
    let udp = list_rows(kernel, AF_INET6, SOCK_DGRAM).len();
    format!("TCP6: inuse {tcp}\nUDP6: inuse {udp}\nUDPLITE6: inuse 0\nRAW6: inuse 0\nFRAG6: inuse 0 memory 0\n")
}

fn format_interfaces(kernel: &mut Kernel) -> String {
    let mut text = INTERFACES_HEAD.to_owned();
    for interface in Interface::list(kernel.network.own_ip()) {
        text += &format!("{:>6}:{}\n", interface.name, "       0".repeat(16));
    }
    text
}

/// Each protocol has a line of names, and then a line of values.
fn format_counters(protocols: &[(&str, &str)]) -> String {
    let mut text = String::new();
    for (protocol, names) in protocols {
        text += &format!(
            "{protocol}: {names}\n{protocol}:{}\n",
            " 0".repeat(names.split(' ').count())
        );
    }
    text
}
