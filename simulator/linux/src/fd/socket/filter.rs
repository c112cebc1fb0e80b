//! The bytecode by which a request of sock_diag(7) selects sockets. `ss` compiles `sport = :80` and the like to it.
//!
//! Each instruction has a condition and two distances, by which to jump forward if that holds and if not. A socket is
//! selected if the jumps lead exactly to the end.

use super::address::to_octets;
use super::listing::InetEntry;
use rustix::io::Errno;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::ops::RangeInclusive;

/// The code, the short distance for yes, and the long one for no.
const HEAD_BYTES: usize = 4;

#[derive(Clone, Copy)]
enum End {
    Local,
    Peer,
}

enum Condition {
    Constant(bool),
    Port(End, RangeInclusive<u16>),
    Host(End, Host),
    /// The kernel has chosen the port.
    Automatic,
}

/// A network, and a port unless that is -1.
struct Host {
    family: i32,
    prefix: usize,
    port: i32,
    octets: Vec<u8>,
}

struct Instruction {
    condition: Condition,
    /// The offsets at which to go on.
    yes: usize,
    no: usize,
}

pub(super) struct Filter {
    /// By their offsets.
    instructions: BTreeMap<usize, Instruction>,
    len: usize,
}

impl Filter {
    /// An empty program selects every socket.
    pub(super) fn parse(code: &[u8]) -> Result<Self, Errno> {
        let mut instructions = BTreeMap::new();
        let mut offset = 0;
        // The jumps for yes lead through all instructions.
        while offset < code.len() {
            let [kind, yes, low, high] = *code[offset..].first_chunk().ok_or(Errno::INVAL)?;
            let next = offset + usize::from(yes);
            let operand = code.get(offset + HEAD_BYTES..next).ok_or(Errno::INVAL)?;
            let instruction = Instruction {
                condition: Condition::parse(kind, operand).ok_or(Errno::INVAL)?,
                yes: next,
                no: offset + usize::from(u16::from_ne_bytes([low, high])),
            };
            instructions.insert(offset, instruction);
            offset = next;
        }
        // A jump to just beyond the end rejects the socket.
        let ends = [code.len(), code.len() + HEAD_BYTES];
        for (offset, Instruction { condition, no, .. }) in &instructions {
            let is_valid = no > offset && (ends.contains(no) || instructions.contains_key(no));
            if !is_valid && !matches!(condition, Condition::Constant(true)) {
                return Err(Errno::INVAL);
            }
        }
        let len = code.len();
        Ok(Self { instructions, len })
    }

    pub(super) fn admits(&self, entry: &InetEntry) -> bool {
        let mut offset = 0;
        while let Some(Instruction { condition, yes, no }) = self.instructions.get(&offset) {
            offset = if condition.holds(entry) { *yes } else { *no };
        }
        offset == self.len
    }
}

impl Condition {
    /// `kind` is one of the `INET_DIAG_BC_…` of `linux/inet_diag.h`.
    fn parse(kind: u8, operand: &[u8]) -> Option<Self> {
        // A port stands where a second instruction would have its distance for no.
        let port = operand
            .first_chunk()
            .map(|[_, _, low, high]| u16::from_ne_bytes([*low, *high]));
        Some(match kind {
            // `NOP` and `JMP`.
            0 => Self::Constant(true),
            1 => Self::Constant(false),
            2 => Self::Port(End::Local, port?..=u16::MAX),
            3 => Self::Port(End::Local, 0..=port?),
            4 => Self::Port(End::Peer, port?..=u16::MAX),
            5 => Self::Port(End::Peer, 0..=port?),
            6 => Self::Automatic,
            7 => Self::Host(End::Local, Host::parse(operand)?),
            8 => Self::Host(End::Peer, Host::parse(operand)?),
            // `DEV_COND`, `MARK_COND` and `CGROUP_COND`: no socket has an interface, a mark or a control group.
            9 | 10 | 13 => Self::Constant(operand.first_chunk()? == &[0; 4]),
            11 => Self::Port(End::Local, port?..=port?),
            12 => Self::Port(End::Peer, port?..=port?),
            _ => return None,
        })
    }

    fn holds(&self, entry: &InetEntry) -> bool {
        match self {
            Self::Constant(holds) => *holds,
            Self::Port(end, ports) => ports.contains(&end.of(entry).port()),
            Self::Host(end, host) => host.contains(end.of(entry), entry.family),
            Self::Automatic => !entry.has_chosen_port,
        }
    }
}

impl End {
    fn of(self, entry: &InetEntry) -> SocketAddr {
        match self {
            Self::Local => entry.local,
            Self::Peer => entry.peer,
        }
    }
}

impl Host {
    /// Reads an `inet_diag_hostcond`.
    fn parse(operand: &[u8]) -> Option<Self> {
        let ([family, prefix, _, _, port @ ..], rest) = operand.split_first_chunk::<8>()?;
        let len = match i32::from(*family) {
            libc::AF_UNSPEC => 0,
            libc::AF_INET => 4,
            libc::AF_INET6 => 16,
            _ => return None,
        };
        let host = Self {
            family: (*family).into(),
            prefix: (*prefix).into(),
            port: i32::from_ne_bytes(*port),
            octets: rest.get(..len)?.to_vec(),
        };
        (host.prefix <= 8 * len).then_some(host)
    }

    fn contains(&self, address: SocketAddr, family: i32) -> bool {
        // A network of IPv4 also contains the mapped addresses of a socket of IPv6.
        let has_family =
            [libc::AF_UNSPEC, family].contains(&self.family) || self.family == libc::AF_INET && address.is_ipv4();
        if !has_family || ![-1, address.port().into()].contains(&self.port) {
            return false;
        }
        let octets = to_octets(address.ip(), self.family);
        (0..self.prefix).all(|bit| (octets[bit / 8] ^ self.octets[bit / 8]) & 0x80 >> (bit % 8) == 0)
    }
}
