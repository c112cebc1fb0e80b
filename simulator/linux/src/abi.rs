//! The structures that Linux on x86-64 exchanges with a process. Each is named as in C, and its padding is a field.

use crate::outcome::{Outcome, require};
use bytemuck::{Pod, Zeroable};
use rustix::io::Errno;
use std::time::Duration;

macro_rules! structures {
    ($($(#[$about:meta])* struct $name:ident { $($field:ident: $type:ty),* $(,)? })*) => {$(
        $(#[$about])*
        #[derive(Clone, Copy, Pod, Zeroable)]
        #[repr(C)]
        pub(crate) struct $name { $(pub $field: $type),* }
    )*};
}

pub(crate) const PAGE_BYTES: u64 = 4_096;
/// What `uname` and `/proc` say of the simulated kernel.
pub(crate) const RELEASE: &str = "6.1.0";
pub(crate) const VERSION: &str = "#1 SMP";

structures! {
    struct Timespec { seconds: i64, nanoseconds: i64 }
    struct Timeval { seconds: i64, microseconds: i64 }
    struct Itimerspec { interval: Timespec, value: Timespec }
    struct Itimerval { interval: Timeval, value: Timeval }

    struct Iovec { address: u64, len: usize }
    struct Pollfd { fd: i32, events: u16, returned: u16 }
    /// It has no padding, so the program's own word is not aligned.
    struct EpollEvent { events: u32, data: [u8; 8] }
    struct Flock { kind: i16, whence: i16, padding: u32, start: i64, len: i64, pid: i32, padding_2: u32 }

    struct Stat {
        device: u64, inode: u64, links: u64, mode: u32, user: u32, group: u32, padding: u32, special_device: u64,
        size: u64, block_size: u64, blocks: u64, accessed: Timespec, modified: Timespec, changed: Timespec,
        unused: [u64; 3],
    }
    /// Its times have 32 bits of nanoseconds and 32 of padding, which is the same.
    struct Statx {
        mask: u32, block_size: u32, attributes: u64, links: u32, user: u32, group: u32, mode: u32, inode: u64,
        size: u64, blocks: u64, attributes_mask: u64, accessed: Timespec, born: Timespec, changed: Timespec,
        modified: Timespec, special_major: u32, special_minor: u32, major: u32, minor: u32, unused: [u64; 14],
    }
    struct Statfs {
        kind: u64, block_size: u64, blocks: u64, free_blocks: u64, available_blocks: u64, files: u64, free_files: u64,
        id: u64, name_max: u64, fragment_size: u64, flags: u64, unused: [u64; 4],
    }

    struct Msghdr {
        name: u64, name_len: u32, padding: u32, iovecs: u64, iovec_count: usize, control: u64, control_len: usize,
        flags: i32, padding_2: u32,
    }
    struct Mmsghdr { header: Msghdr, len: u32, padding: u32 }
    struct Cmsghdr { len: usize, level: i32, kind: i32 }
    struct Linger { is_on: i32, seconds: i32 }
    struct Ucred { pid: i32, user: u32, group: u32 }
    struct Ifreq { name: [u8; 16], value: [u8; 24] }
    struct Ifconf { len: i32, padding: u32, address: u64 }
    struct Nlmsghdr { len: u32, kind: u16, flags: u16, sequence: u32, port: u32 }
    /// The local end comes first, and then the peer. Ports are in the network's byte order.
    struct InetDiagSockid { ports: [[u8; 2]; 2], addresses: [[u8; 16]; 2], interface: u32, cookie: [u32; 2] }
    struct InetDiagReq { family: u8, protocol: u8, extensions: u8, padding: u8, states: u32, id: InetDiagSockid }
    struct OldInetDiagReq { family: u8, lengths: [u8; 2], extensions: u8, id: InetDiagSockid, states: u32, tables: u32 }
    struct InetDiagMsg {
        family: u8, state: u8, timer: u8, retransmits: u8, id: InetDiagSockid, expires: u32, waiting: u32, unsent: u32,
        user: u32, inode: u32,
    }
    struct UnixDiagReq { family: u8, protocol: u8, padding: u16, states: u32, inode: u32, shown: u32, cookie: [u32; 2] }
    struct UnixDiagMsg { family: u8, kind: u8, state: u8, padding: u8, inode: u32, cookie: [u32; 2] }

    struct Iocb {
        data: u64, key: u32, rw_flags: i32, command: u16, priority: i16, fd: i32, buffer: u64, len: u64, offset: i64,
        reserved: u64, flags: u32, eventfd: i32,
    }
    struct IoEvent { data: u64, block: u64, result: i64, second_result: i64 }
    struct AioRing {
        id: u32, places: u32, head: u32, tail: u32, magic: u32, compatible_features: u32, incompatible_features: u32,
        header_len: u32,
    }

    struct Sigaction { handler: u64, flags: u64, restorer: u64, mask: u64 }
    /// A timer has its ID and its overrun in place of `pid` and `user`, and a child its status in `value`.
    struct Siginfo {
        signal: i32, errno: i32, code: i32, padding: u32, pid: i32, user: u32, value: u64, rest: [u64; 12]
    }
    struct SignalfdSiginfo {
        signal: i32, errno: i32, code: i32, pid: i32, user: u32, fd: i32, timer: i32, band: u32, overrun: u32,
        trap: u32, status: i32, int: i32, pointer: u64, rest: [u64; 9],
    }
    struct Sigevent { value: u64, signal: i32, notify: i32, thread: i32, padding: u32 }

    struct CloneArgs {
        flags: u64, pidfd: u64, child_tid: u64, parent_tid: u64, exit_signal: u64, stack: u64, stack_size: u64,
        tls: u64,
    }
    struct RobustListHead { first: u64, futex_offset: i64, pending: u64 }
    struct Rlimit { soft: u64, hard: u64 }
    struct Rusage { user: Timeval, system: Timeval, resident_max: u64, counts: [u64; 13] }
    struct Tms { user: u64, system: u64, children_user: u64, children_system: u64 }
    struct Sysinfo {
        uptime: u64, loads: [u64; 3], total_memory: u64, free_memory: u64, shared_memory: u64, buffers: u64,
        total_swap: u64, free_swap: u64, processes: u16, padding: [u16; 3], total_high: u64, free_high: u64, unit: u32,
        padding_2: u32,
    }
    struct ShmidDs {
        key: i32, user: u32, group: u32, creator_user: u32, creator_group: u32, mode: u32, padding: [u64; 3], size: u64,
        times: [u64; 3], creator: i32, last_user: i32, attached: u64, unused: [u64; 2],
    }
}

impl Timespec {
    pub(crate) fn to_duration(self) -> Outcome<Duration> {
        require(
            self.seconds >= 0 && (0..1_000_000_000).contains(&self.nanoseconds),
            Errno::INVAL,
        )?;
        Ok(Duration::new(self.seconds as u64, self.nanoseconds as u32))
    }
}

impl Timeval {
    pub(crate) fn to_duration(self) -> Outcome<Duration> {
        let time = Timespec {
            seconds: self.seconds,
            nanoseconds: self.microseconds.saturating_mul(1_000),
        };
        time.to_duration()
    }
}

impl From<Duration> for Timespec {
    fn from(time: Duration) -> Self {
        Self {
            seconds: time.as_secs() as i64,
            nanoseconds: time.subsec_nanos().into(),
        }
    }
}

impl From<Duration> for Timeval {
    fn from(time: Duration) -> Self {
        Self {
            seconds: time.as_secs() as i64,
            microseconds: time.subsec_micros().into(),
        }
    }
}
