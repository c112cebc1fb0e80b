//! `/proc/sys`, the settings of the kernel: see proc_sys(5). None can be changed.
//!
//! Where the simulation has a limit or a default, the file shows it. Other values are those of a Linux that is set up
//! for servers, so that no check at a server's start fails or warns.

use super::Table;
use super::Text::{Fixed, Made, Number};
use crate::abi::{RELEASE, VERSION};
use crate::fd::socket::options::{BUFFER_BYTES_MAX, find_default};
use crate::fd::{inotify, pipe};
use crate::fs::{aio, memory};
use crate::kernel::Kernel;
use crate::scheduler::THREADS_MAX;
use libc::{IPPROTO_IP, IPPROTO_TCP};
use squall_net::sockets::EPHEMERAL;

/// Only the limit of each process holds, which is lower.
const FILES_MAX: u64 = 1 << 20;

pub(super) const FILES: Table = &[
    ("fs/aio-max-nr", Number(aio::REQUESTS_MAX)),
    (
        "fs/aio-nr",
        Made(|kernel| format!("{}\n", kernel.files.aio.count_wanted())),
    ),
    ("fs/epoll/max_user_watches", Number(FILES_MAX)),
    ("fs/file-max", Number(FILES_MAX)),
    ("fs/file-nr", Made(format_open_files)),
    ("fs/inotify/max_queued_events", Number(inotify::EVENTS_MAX as u64)),
    ("fs/inotify/max_user_instances", Number(FILES_MAX)),
    ("fs/inotify/max_user_watches", Number(FILES_MAX)),
    ("fs/nr_open", Number(FILES_MAX)),
    ("fs/pipe-max-size", Number(pipe::CAPACITY_MAX as u64)),
    ("fs/protected_hardlinks", Number(0)),
    ("fs/protected_symlinks", Number(0)),
    ("fs/suid_dumpable", Number(0)),
    ("kernel/arch", Fixed("x86_64\n")),
    ("kernel/cap_last_cap", Number(40)),
    ("kernel/core_pattern", Fixed("core\n")),
    ("kernel/core_uses_pid", Number(0)),
    ("kernel/domainname", Fixed("(none)\n")),
    // Its text depends on who asks, so this entry only lists it.
    ("kernel/hostname", Fixed("")),
    ("kernel/ngroups_max", Number(65_536)),
    ("kernel/numa_balancing", Number(0)),
    ("kernel/osrelease", Made(|_| format!("{RELEASE}\n"))),
    ("kernel/ostype", Fixed("Linux\n")),
    ("kernel/overflowgid", Number(65_534)),
    ("kernel/overflowuid", Number(65_534)),
    ("kernel/panic", Number(0)),
    ("kernel/panic_on_oops", Number(0)),
    ("kernel/perf_event_paranoid", Number(4)),
    // The IDs of a node's processes are far higher than a real machine's.
    ("kernel/pid_max", Number(1 << 30)),
    (
        "kernel/random/boot_id",
        Made(|kernel| format_uuid(kernel.identity.process_id.into())),
    ),
    ("kernel/random/entropy_avail", Number(256)),
    ("kernel/random/poolsize", Number(256)),
    ("kernel/random/uuid", Made(draw_uuid)),
    ("kernel/randomize_va_space", Number(0)),
    ("kernel/shmall", Number(u64::MAX - (1 << 24))),
    ("kernel/shmmax", Number(memory::FILE_BYTES_MAX)),
    ("kernel/shmmni", Number(4_096)),
    ("kernel/tainted", Number(0)),
    ("kernel/threads-max", Number(THREADS_MAX as u64)),
    ("kernel/version", Made(|_| format!("{VERSION}\n"))),
    ("net/core/netdev_max_backlog", Number(1_000)),
    ("net/core/optmem_max", Number(20 << 10)),
    ("net/core/rmem_default", Number(BUFFER_BYTES_MAX as u64)),
    ("net/core/rmem_max", Number(BUFFER_BYTES_MAX as u64)),
    ("net/core/somaxconn", Number(libc::SOMAXCONN as u64)),
    ("net/core/wmem_default", Number(BUFFER_BYTES_MAX as u64)),
    ("net/core/wmem_max", Number(BUFFER_BYTES_MAX as u64)),
    (
        "net/ipv4/ip_default_ttl",
        Made(|_| format_default(IPPROTO_IP, libc::IP_TTL)),
    ),
    ("net/ipv4/ip_forward", Number(0)),
    (
        "net/ipv4/ip_local_port_range",
        Made(|_| format!("{}\t{}\n", EPHEMERAL.start(), EPHEMERAL.end())),
    ),
    ("net/ipv4/ip_local_reserved_ports", Fixed("\n")),
    ("net/ipv4/ip_nonlocal_bind", Number(0)),
    ("net/ipv4/ip_unprivileged_port_start", Number(0)),
    ("net/ipv4/tcp_abort_on_overflow", Number(0)),
    ("net/ipv4/tcp_available_congestion_control", Fixed("cubic\n")),
    ("net/ipv4/tcp_congestion_control", Fixed("cubic\n")),
    ("net/ipv4/tcp_fastopen", Number(0)),
    ("net/ipv4/tcp_fin_timeout", Number(60)),
    (
        "net/ipv4/tcp_keepalive_intvl",
        Made(|_| format_default(IPPROTO_TCP, libc::TCP_KEEPINTVL)),
    ),
    (
        "net/ipv4/tcp_keepalive_probes",
        Made(|_| format_default(IPPROTO_TCP, libc::TCP_KEEPCNT)),
    ),
    (
        "net/ipv4/tcp_keepalive_time",
        Made(|_| format_default(IPPROTO_TCP, libc::TCP_KEEPIDLE)),
    ),
    ("net/ipv4/tcp_max_syn_backlog", Number(libc::SOMAXCONN as u64)),
    ("net/ipv4/tcp_max_tw_buckets", Number(32_768)),
    ("net/ipv4/tcp_mem", Fixed("98304\t131072\t196608\n")),
    ("net/ipv4/tcp_retries1", Number(3)),
    // With these two, Linux gives up after about 15 minutes, and after 127 seconds while it connects. So do we.
    ("net/ipv4/tcp_retries2", Number(15)),
    ("net/ipv4/tcp_syn_retries", Number(6)),
    ("net/ipv4/tcp_rmem", Made(|_| format_buffer(libc::SO_RCVBUF))),
    ("net/ipv4/tcp_sack", Number(1)),
    ("net/ipv4/tcp_slow_start_after_idle", Number(0)),
    ("net/ipv4/tcp_synack_retries", Number(5)),
    ("net/ipv4/tcp_syncookies", Number(1)),
    ("net/ipv4/tcp_timestamps", Number(1)),
    ("net/ipv4/tcp_tw_reuse", Number(2)),
    ("net/ipv4/tcp_window_scaling", Number(1)),
    ("net/ipv4/tcp_wmem", Made(|_| format_buffer(libc::SO_SNDBUF))),
    ("net/ipv4/udp_mem", Fixed("196608\t262144\t393216\n")),
    ("net/ipv6/bindv6only", Number(0)),
    ("net/ipv6/conf/all/disable_ipv6", Number(0)),
    ("vm/dirty_background_bytes", Number(0)),
    ("vm/dirty_background_ratio", Number(10)),
    ("vm/dirty_bytes", Number(0)),
    ("vm/dirty_expire_centisecs", Number(3_000)),
    ("vm/dirty_ratio", Number(20)),
    ("vm/dirty_writeback_centisecs", Number(500)),
    // Elasticsearch and its kin refuse to start with less.
    ("vm/max_map_count", Number(262_144)),
    ("vm/min_free_kbytes", Number(67_584)),
    ("vm/mmap_min_addr", Number(65_536)),
    ("vm/nr_hugepages", Number(0)),
    ("vm/nr_overcommit_hugepages", Number(0)),
    ("vm/overcommit_kbytes", Number(0)),
    // A node may reserve more memory than it has.
    ("vm/overcommit_memory", Number(1)),
    ("vm/overcommit_ratio", Number(50)),
    ("vm/panic_on_oom", Number(0)),
    ("vm/swappiness", Number(0)),
    ("vm/vfs_cache_pressure", Number(100)),
    ("vm/zone_reclaim_mode", Number(0)),
];

fn format_default(level: i32, option: i32) -> String {
    format!("{}\n", find_default((level, option)))
}

/// Returns the least, the default and the largest size of a socket's buffer.
fn format_buffer(option: i32) -> String {
    format!(
        "4096\t{}\t{}\n",
        find_default((libc::SOL_SOCKET, option)),
        2 * BUFFER_BYTES_MAX
    )
}

fn format_open_files(kernel: &mut Kernel) -> String {
    let descriptors = kernel.processes.list().flat_map(|process| process.descriptors.list());
    let mut files: Vec<u64> = descriptors.map(|(_, open)| open.id).collect();
    files.sort_unstable();
    files.dedup();
    format!("{}\t0\t{FILES_MAX}\n", files.len())
}

fn draw_uuid(kernel: &mut Kernel) -> String {
    format_uuid(u128::from(kernel.random.next_u64()) << 64 | u128::from(kernel.random.next_u64()))
}

/// Returns a line with a UUID of version 4.
fn format_uuid(bits: u128) -> String {
    let it = format!("{bits:032x}");
    format!(
        "{}-{}-4{}-8{}-{}\n",
        &it[..8],
        &it[8..12],
        &it[13..16],
        &it[17..20],
        &it[20..]
    )
}
