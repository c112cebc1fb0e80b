//! `/proc/net`: the interfaces, and the node's sockets and connections. See proc_pid_net(5).

use super::Table;
use super::Text::{Fixed, Made};
use crate::fd::socket::address::to_octets;
use crate::fd::socket::listing::{InetEntry, Listing};
use crate::fd::socket::netlink::Interface;
use crate::kernel::Kernel;
use libc::{AF_INET, AF_INET6, SOCK_DGRAM, SOCK_STREAM};
use squall_net::state::State;
use std::net::SocketAddr;

const SOCKETS_HEAD: &str =
    "  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode\n";
/// `lsof` checks the names of the columns, of which IPv6 spells one differently.
const SOCKETS_HEAD_OF_IPV6: &str = "  sl  local_address                         remote_address                        \
    st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode\n";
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
    (
        "packet",
        Fixed("sk       RefCnt Type Proto  Iface R Rmem   User   Inode\n"),
    ),
    ("raw", Fixed(SOCKETS_HEAD)),
    ("raw6", Fixed(SOCKETS_HEAD_OF_IPV6)),
    ("route", Fixed(ROUTES)),
    ("snmp", Made(|_| format_counters(&SNMP))),
    ("sockstat", Made(format_counts)),
    ("sockstat6", Made(format_counts_of_ipv6)),
    ("tcp", Made(|kernel| format_sockets(kernel, AF_INET, SOCK_STREAM))),
    ("tcp6", Made(|kernel| format_sockets(kernel, AF_INET6, SOCK_STREAM))),
    ("udp", Made(|kernel| format_sockets(kernel, AF_INET, SOCK_DGRAM))),
    ("udp6", Made(|kernel| format_sockets(kernel, AF_INET6, SOCK_DGRAM))),
    ("udplite", Fixed(SOCKETS_HEAD)),
    ("udplite6", Fixed(SOCKETS_HEAD_OF_IPV6)),
    ("unix", Made(format_unix_sockets)),
];

fn select(listing: &Listing, family: i32, kind: i32) -> impl Iterator<Item = &InetEntry> {
    listing
        .inet
        .iter()
        .filter(move |it| it.family == family && it.kind == kind)
}

fn format_sockets(kernel: &mut Kernel, family: i32, kind: i32) -> String {
    let mut text = if family == AF_INET {
        SOCKETS_HEAD
    } else {
        SOCKETS_HEAD_OF_IPV6
    }
    .to_owned();
    for (index, entry) in select(&kernel.list_sockets(), family, kind).enumerate() {
        let local = format_address(entry.local, family);
        let peer = format_address(entry.peer, family);
        // Unlike sock_diag, this file does not show a listener's backlog.
        let unsent = if entry.state == State::Listen { 0 } else { entry.unsent };
        let queues = format!("{unsent:08X}:{:08X}", entry.waiting);
        let ticks = entry.time_left.unwrap_or_default().as_millis() / 10;
        let timer = format!("{:02X}:{ticks:08X}", entry.timer());
        // These are the references, the kernel's address, and then the timers of TCP or the drops of UDP.
        let rest = if kind == SOCK_STREAM {
            "1 0000000000000000 100 0 0 10 0".to_owned()
        } else {
            format!("2 0000000000000000 {}", entry.drops)
        };
        text += &format!(
            "{index:>4}: {local} {peer} {:02X} {queues} {timer} 00000000 {:>5}        0 {} {rest}\n",
            entry.state as u8,
            entry.user(),
            entry.inode
        );
    }
    text
}

fn format_address(address: SocketAddr, family: i32) -> String {
    let ip = format_words(&to_octets(address.ip(), family));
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
    for entry in kernel.list_sockets().unix {
        let flags = if entry.state == State::Listen { ACCEPTS } else { 0 };
        // `SS_CONNECTED` or `SS_UNCONNECTED`.
        let state = if entry.peer.is_some() { 3 } else { 1 };
        let name = String::from_utf8_lossy(&entry.name).replace('\0', "@");
        let line = format!(
            "0000000000000000: 00000002 00000000 {flags:08X} {:04X} {state:02X} {:>5} {name}",
            entry.kind, entry.inode
        );
        text += line.trim_end();
        text.push('\n');
    }
    text
}

/// Counts the sockets of a protocol, without the connections that only linger.
fn count_in_use(listing: &Listing, family: i32, kind: i32) -> usize {
    select(listing, family, kind)
        .filter(|it| it.time_left.is_none())
        .count()
}

fn format_counts(kernel: &mut Kernel) -> String {
    let listing = kernel.list_sockets();
    let all = listing.count;
    let tcp = count_in_use(&listing, AF_INET, SOCK_STREAM);
    let udp = count_in_use(&listing, AF_INET, SOCK_DGRAM);
    let allocated = tcp + count_in_use(&listing, AF_INET6, SOCK_STREAM);
    let lingering = listing.inet.iter().filter(|it| it.time_left.is_some()).count();
    format!(
        "sockets: used {all}\nTCP: inuse {tcp} orphan 0 tw {lingering} alloc {allocated} mem 0\n\
         UDP: inuse {udp} mem 0\nUDPLITE: inuse 0\nRAW: inuse 0\nFRAG: inuse 0 memory 0\n"
    )
}

fn format_counts_of_ipv6(kernel: &mut Kernel) -> String {
    let listing = kernel.list_sockets();
    let tcp = count_in_use(&listing, AF_INET6, SOCK_STREAM);
    let udp = count_in_use(&listing, AF_INET6, SOCK_DGRAM);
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
