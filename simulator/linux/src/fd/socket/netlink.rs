//! Netlink sockets, and the interfaces of a machine that they list: see rtnetlink(7). `diag` lists its sockets.

use super::address::Address;
use super::listing::Listing;
use super::{Received, diag};
use crate::abi::Nlmsghdr;
use crate::fd::{IN, OUT, flag};
use crate::outcome::{Outcome, fail, require, unsupported};
use rustix::io::Errno;
use std::collections::VecDeque;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

/// The numbers of the two interfaces.
pub(crate) const LOOPBACK: i32 = 1;
pub(crate) const ETHERNET: i32 = 2;
pub(super) const LOOPBACK_MTU: i32 = 65_536;
pub(super) const ETHERNET_MTU: i32 = 1_500;

const HEADER_BYTES: usize = size_of::<Nlmsghdr>();
/// netlink(7): programs count on a reply's datagrams to fit into a page.
const DATAGRAM_BYTES_MAX: usize = 3_776;
/// The attribute of a route that names its interface.
const RTA_OIF: u16 = 4;

pub(crate) struct Interface {
    pub index: i32,
    pub name: &'static str,
    pub flags: i32,
    pub hardware: u16,
    pub mac: [u8; 6],
    pub mtu: i32,
    pub ip: Ipv4Addr,
    pub prefix: u8,
}

impl Interface {
    /// Returns the interfaces of the machine that others reach at `own`.
    pub(crate) fn list(own: IpAddr) -> [Self; 2] {
        let IpAddr::V4(own) = own else {
            unreachable!("the simulated network has only IPv4");
        };
        let [a, b, c, d] = own.octets();
        let up = libc::IFF_UP | libc::IFF_RUNNING | libc::IFF_LOWER_UP;
        let loopback = Self {
            index: LOOPBACK,
            name: "lo",
            flags: up | libc::IFF_LOOPBACK,
            hardware: libc::ARPHRD_LOOPBACK,
            mac: [0; 6],
            mtu: LOOPBACK_MTU,
            ip: Ipv4Addr::LOCALHOST,
            prefix: 8,
        };
        // The interface claims neither broadcast nor multicast, so that programs try neither.
        let ethernet = Self {
            index: ETHERNET,
            name: "eth0",
            flags: up,
            hardware: libc::ARPHRD_ETHER,
            // The first byte says that nobody has registered it.
            mac: [2, 0, a, b, c, d],
            mtu: ETHERNET_MTU,
            ip: own,
            prefix: 15,
        };
        [loopback, ethernet]
    }

    pub(crate) fn netmask(&self) -> Ipv4Addr {
        Ipv4Addr::from_bits(u32::MAX << (32 - self.prefix))
    }

    pub(crate) fn is_loopback(&self) -> bool {
        self.flags & libc::IFF_LOOPBACK != 0
    }

    /// Returns an `ifinfomsg` with its attributes.
    fn encode_link(&self) -> Vec<u8> {
        [
            &[0; 2][..],
            &self.hardware.to_ne_bytes(),
            &self.index.to_ne_bytes(),
            &self.flags.to_ne_bytes(),
            &[0; 4],
            &encode_attribute(libc::IFLA_IFNAME, format!("{}\0", self.name).as_bytes()),
            &encode_attribute(libc::IFLA_MTU, &self.mtu.to_ne_bytes()),
            &encode_attribute(libc::IFLA_ADDRESS, &self.mac),
        ]
        .concat()
    }

    /// Returns an `ifaddrmsg` with its attributes.
    fn encode_address(&self, family: i32, ip: &[u8], prefix: u8) -> Vec<u8> {
        let scope = if self.is_loopback() {
            libc::RT_SCOPE_HOST
        } else {
            libc::RT_SCOPE_UNIVERSE
        };
        let mut bytes = vec![family as u8, prefix, libc::IFA_F_PERMANENT as u8, scope];
        bytes.extend(self.index.to_ne_bytes());
        bytes.extend(encode_attribute(libc::IFA_ADDRESS, ip));
        if family == libc::AF_INET {
            bytes.extend(encode_attribute(libc::IFA_LOCAL, ip));
            bytes.extend(encode_attribute(libc::IFA_LABEL, format!("{}\0", self.name).as_bytes()));
        }
        bytes
    }

    /// Returns an `rtmsg` that leads all packets through this interface.
    fn encode_default_route(&self) -> Vec<u8> {
        let family_and_lengths = [libc::AF_INET as u8, 0, 0, 0];
        let kind = [
            libc::RT_TABLE_MAIN,
            libc::RTPROT_BOOT,
            libc::RT_SCOPE_LINK,
            libc::RTN_UNICAST,
        ];
        let interface = encode_attribute(RTA_OIF, &self.index.to_ne_bytes());
        [&family_and_lengths[..], &kind, &[0; 4], &interface].concat()
    }
}

pub(super) fn encode_attribute(kind: u16, value: &[u8]) -> Vec<u8> {
    let len = 4 + value.len() as u16;
    let mut bytes = [&len.to_ne_bytes()[..], &kind.to_ne_bytes(), value].concat();
    bytes.resize(bytes.len().next_multiple_of(4), 0);
    bytes
}

#[derive(Clone)]
pub(crate) struct Netlink {
    pub port: u32,
    /// `NETLINK_ROUTE` or `NETLINK_SOCK_DIAG`.
    pub protocol: i32,
    replies: VecDeque<Vec<u8>>,
}

impl Netlink {
    pub(crate) fn new(port: u32, protocol: i32) -> Self {
        Self {
            port,
            protocol,
            replies: VecDeque::new(),
        }
    }

    pub(super) fn find_events(&self) -> u32 {
        OUT | flag(!self.replies.is_empty(), IN)
    }

    /// Takes requests for sockets, and queues the replies. An error is a reply too.
    pub(crate) fn ask_for_sockets(&mut self, requests: &[u8], listing: &Listing) {
        let mut rest = requests;
        while let Some(header) = rest.get(..HEADER_BYTES).map(bytemuck::pod_read_unaligned::<Nlmsghdr>)
            && let Some(body) = rest.get(HEADER_BYTES..header.len as usize)
        {
            let is_dump = i32::from(header.flags) & libc::NLM_F_DUMP != 0;
            let request = &rest[..header.len as usize];
            match diag::answer(header.kind, body, is_dump, listing) {
                Ok(bodies) if is_dump => self.queue_list(header.kind, header.sequence, &bodies),
                Ok(bodies) => {
                    let reply = self.encode_message(header.kind, 0, header.sequence, &bodies.concat());
                    self.replies.push_back(reply);
                    if i32::from(header.flags) & libc::NLM_F_ACK != 0 {
                        self.queue_error(0, header.sequence, &request[..HEADER_BYTES]);
                    }
                }
                Err(errno) => self.queue_error(errno.raw_os_error(), header.sequence, request),
            }
            rest = rest.get(request.len().next_multiple_of(4)..).unwrap_or_default();
        }
    }

    /// Takes a request for interfaces, addresses or routes, and queues the reply.
    pub(crate) fn ask_for_interfaces(&mut self, request: &[u8], own: IpAddr) -> Outcome<()> {
        require(request.len() > HEADER_BYTES, Errno::INVAL)?;
        let header: Nlmsghdr = bytemuck::pod_read_unaligned(&request[..HEADER_BYTES]);
        let wants = |family: i32| [libc::AF_UNSPEC, family].contains(&request[HEADER_BYTES].into());
        let is_list = i32::from(header.flags) & libc::NLM_F_DUMP != 0;
        let interfaces = Interface::list(own);
        let [loopback, ethernet] = &interfaces;
        let mut bodies = Vec::new();
        let kind = match header.kind {
            libc::RTM_GETLINK if is_list => {
                bodies.extend(interfaces.iter().map(Interface::encode_link));
                libc::RTM_NEWLINK
            }
            libc::RTM_GETADDR if is_list => {
                let of_ipv4 = interfaces.iter().filter(|_| wants(libc::AF_INET));
                bodies.extend(of_ipv4.map(|it| it.encode_address(libc::AF_INET, &it.ip.octets(), it.prefix)));
                if wants(libc::AF_INET6) {
                    bodies.push(loopback.encode_address(libc::AF_INET6, &Ipv6Addr::LOCALHOST.octets(), 128));
                }
                libc::RTM_NEWADDR
            }
            libc::RTM_GETROUTE if is_list => {
                bodies.extend(wants(libc::AF_INET).then(|| ethernet.encode_default_route()));
                libc::RTM_NEWROUTE
            }
            _ => return unsupported(Errno::OPNOTSUPP, "netlink only lists interfaces, addresses and routes"),
        };
        self.queue_list(kind, header.sequence, &bodies);
        Ok(())
    }

    fn queue_list(&mut self, kind: u16, sequence: u32, bodies: &[Vec<u8>]) {
        let mut datagram = Vec::new();
        for body in bodies {
            if datagram.len() + HEADER_BYTES + body.len() > DATAGRAM_BYTES_MAX {
                self.replies.push_back(std::mem::take(&mut datagram));
            }
            datagram.extend(self.encode_message(kind, libc::NLM_F_MULTI, sequence, body));
        }
        // netlink(7): a reply of several parts ends with `NLMSG_DONE`.
        let done = self.encode_message(libc::NLMSG_DONE as u16, libc::NLM_F_MULTI, sequence, &[0; 4]);
        self.replies
            .extend([datagram, done].into_iter().filter(|it| !it.is_empty()));
    }

    /// Queues an `nlmsgerr`, which quotes the request. With 0 it is an acknowledgement.
    fn queue_error(&mut self, errno: i32, sequence: u32, request: &[u8]) {
        let body = [&(-errno).to_ne_bytes(), request].concat();
        let reply = self.encode_message(libc::NLMSG_ERROR as u16, 0, sequence, &body);
        self.replies.push_back(reply);
    }

    fn encode_message(&self, kind: u16, flags: i32, sequence: u32, body: &[u8]) -> Vec<u8> {
        let header = Nlmsghdr {
            len: (HEADER_BYTES + body.len()) as u32,
            kind,
            flags: flags as u16,
            sequence,
            port: self.port,
        };
        [bytemuck::bytes_of(&header), body].concat()
    }

    pub(crate) fn receive(&mut self, peeks: bool) -> Outcome<Received> {
        let first = if peeks {
            self.replies.front().cloned()
        } else {
            self.replies.pop_front()
        };
        let Some(bytes) = first else {
            return fail(Errno::AGAIN);
        };
        Ok(Received {
            bytes,
            from: Some(Address::Netlink(0)),
            ..Received::default()
        })
    }
}
