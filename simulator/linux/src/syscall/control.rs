//! The control messages of `sendmsg` and `recvmsg`: see cmsg(3).

use super::arguments::Ptr;
use super::caller::Caller;
use crate::abi::{Cmsghdr, Msghdr, Ucred};
use crate::fd::socket::Received;
use crate::fd::socket::netlink::{ETHERNET, LOOPBACK};
use crate::fd::socket::options::Options;
use crate::fd::table::Fd;
use crate::fd::{File, OpenFile};
use crate::outcome::{Outcome, require, unsupported};
use rustix::io::Errno;
use std::net::IpAddr;
use std::rc::Rc;

/// The most files in one message, as on Linux.
const RIGHTS_MAX: usize = 253;
const CONTROL_BYTES_MAX: usize = 20 << 10;
const HEADER_BYTES: usize = size_of::<Cmsghdr>();

/// Returns the files that a message's control messages name.
pub(super) fn load_rights(caller: &mut Caller<'_>, header: &Msghdr) -> Outcome<Vec<Rc<OpenFile>>> {
    require(header.control_len <= CONTROL_BYTES_MAX, Errno::NOBUFS)?;
    let control = caller.load_bytes(Ptr::new(header.control), header.control_len)?;
    let mut rest = &control[..];
    let mut rights = Vec::new();
    while rest.len() >= HEADER_BYTES {
        let Cmsghdr { len, level, kind } = bytemuck::pod_read_unaligned(&rest[..HEADER_BYTES]);
        require((HEADER_BYTES..=rest.len()).contains(&len), Errno::INVAL)?;
        match (level, kind) {
            (libc::SOL_SOCKET, libc::SCM_RIGHTS) => {
                for number in rest[HEADER_BYTES..len].as_chunks().0 {
                    rights.push(caller.any_file(Fd(i32::from_ne_bytes(*number)))?);
                }
            }
            // These can only claim what is true anyway: the user has no privileges, and a machine has one address for
            // each peer.
            (libc::SOL_SOCKET, libc::SCM_CREDENTIALS)
            | (libc::IPPROTO_IP, libc::IP_PKTINFO)
            | (libc::IPPROTO_IPV6, libc::IPV6_PKTINFO) => {}
            (libc::IPPROTO_UDP, libc::UDP_SEGMENT) => {
                return unsupported(Errno::IO, "datagrams are neither split nor joined");
            }
            _ => caller.note_ignored("a control message cannot set the options of one datagram"),
        }
        // cmsg(3): each message is padded to the alignment of a `size_t`. The last may lack its padding.
        rest = rest.get(len.next_multiple_of(8)..).unwrap_or_default();
    }
    require(rights.len() <= RIGHTS_MAX, Errno::INVAL)?;
    Ok(rights)
}

/// Stores what has come beside the bytes where `header` has room for it, and gives that its new length and flags.
pub(super) fn store(
    caller: &mut Caller<'_>,
    open: &OpenFile,
    received: &mut Received,
    header: &mut Msghdr,
) -> Outcome<()> {
    let mut control = Control {
        bytes: Vec::new(),
        room: if header.control == 0 { 0 } else { header.control_len },
        is_cut: false,
    };
    if let File::Socket(socket) = &*open.file.borrow() {
        if let Some(to) = received.to {
            control.add_destination(to, &socket.options);
        }
        if let Some(sender) = received.sender
            && socket.options.wants_credentials
        {
            let (user, group) = caller.processes().identify(sender, caller.pid);
            let credentials = Ucred {
                pid: caller.show_pid(sender),
                user,
                group,
            };
            control.add(
                libc::SOL_SOCKET,
                libc::SCM_CREDENTIALS,
                bytemuck::bytes_of(&credentials),
            );
        }
    }
    let rights = std::mem::take(&mut received.rights);
    control.add_rights(caller, rights, header.flags & libc::MSG_CMSG_CLOEXEC != 0);
    header.control_len = caller.store_bytes(Ptr::new(header.control), &control.bytes)? as usize;
    // recvmsg(2): `MSG_CTRUNC` says that control data was dropped for lack of room.
    header.flags |= if control.is_cut { libc::MSG_CTRUNC } else { 0 };
    Ok(())
}

/// The control messages that a receiver gets.
struct Control {
    bytes: Vec<u8>,
    room: usize,
    /// Whether any has not fitted.
    is_cut: bool,
}

impl Control {
    fn add(&mut self, level: i32, kind: i32, data: &[u8]) {
        let len = (HEADER_BYTES + data.len()).min(self.room - self.bytes.len());
        self.is_cut |= len < HEADER_BYTES + data.len();
        // A message that does not fit is cut, as long as its header fits.
        if len >= HEADER_BYTES {
            self.bytes.extend(bytemuck::bytes_of(&Cmsghdr { len, level, kind }));
            self.bytes.extend(&data[..len - HEADER_BYTES]);
            self.bytes
                .resize(self.bytes.len().next_multiple_of(8).min(self.room), 0);
        }
    }

    /// Says to which address and interface a datagram has come, in each form that the socket has asked for.
    fn add_destination(&mut self, to: IpAddr, options: &Options) {
        let interface = if to.is_loopback() { LOOPBACK } else { ETHERNET }.to_ne_bytes();
        if options.wants_v6_packet_info {
            // A socket of IPv6 sees an address of IPv4 in its mapped form.
            let address = match to {
                IpAddr::V4(to) => to.to_ipv6_mapped(),
                IpAddr::V6(to) => to,
            };
            let in6_pktinfo = [&address.octets()[..], &interface].concat();
            self.add(libc::IPPROTO_IPV6, libc::IPV6_PKTINFO, &in6_pktinfo);
        }
        if let IpAddr::V4(to) = to
            && options.wants_v4_packet_info
        {
            // ip(7): the interface, the local address, and the destination in the packet's header.
            let in_pktinfo = [interface, to.octets(), to.octets()].concat();
            self.add(libc::IPPROTO_IP, libc::IP_PKTINFO, &in_pktinfo);
        }
    }

    /// Gives the caller descriptors for as many of the files as fit. The others are closed.
    fn add_rights(&mut self, caller: &mut Caller<'_>, rights: Vec<Rc<OpenFile>>, closes_on_exec: bool) {
        let count = rights.len();
        let room = (self.room - self.bytes.len()).saturating_sub(HEADER_BYTES) / size_of::<i32>();
        let installed = rights
            .into_iter()
            .take(room)
            .map_while(|open| caller.install_from(0, open, closes_on_exec).ok());
        let numbers: Vec<i32> = installed.map(|number| number as i32).collect();
        self.is_cut |= numbers.len() < count;
        if !numbers.is_empty() {
            self.add(libc::SOL_SOCKET, libc::SCM_RIGHTS, bytemuck::cast_slice(&numbers));
        }
    }
}
