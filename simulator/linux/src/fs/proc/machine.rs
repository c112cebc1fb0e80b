//! The files at the top of `/proc`, which describe the whole machine: see proc(5).

use super::Text::{Fixed, Made};
use super::{Table, format_sizes};
use crate::abi::{PAGE_BYTES, RELEASE, VERSION};
use crate::clock::Timeline;
use crate::fs::status::DISK_BYTES;
use crate::kernel::Kernel;

/// The file systems, in the form of proc_pid_mounts(5).
pub(super) const MOUNTS: &str = "/dev/vda / ext4 rw 0 0\nproc /proc proc rw 0 0\ntmpfs /dev/shm tmpfs rw 0 0\n";
/// The counters of the disk: see `Documentation/block/stat.rst` of Linux.
pub(super) const DISK_COUNTERS: &str = "0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0";
pub(super) const HUGE_PAGE_BYTES: u64 = 2 << 20;

const NO_PRESSURE: &str =
    "some avg10=0.00 avg60=0.00 avg300=0.00 total=0\nfull avg10=0.00 avg60=0.00 avg300=0.00 total=0\n";
/// The lines of `meminfo` that are always 0.
const UNUSED_MEMORY: &str = "Buffers Cached SwapCached Active Inactive Active(anon) Inactive(anon) Active(file) \
    Inactive(file) Unevictable Mlocked SwapTotal SwapFree Dirty Writeback AnonPages Mapped Shmem KReclaimable Slab \
    SReclaimable SUnreclaim KernelStack PageTables Committed_AS VmallocTotal VmallocUsed AnonHugePages";
/// The lines of `vmstat` that are always 0.
const VM_COUNTERS: &str = "nr_inactive_anon nr_active_anon nr_inactive_file nr_active_file nr_anon_pages nr_mapped \
    nr_file_pages nr_dirty nr_writeback nr_shmem pgpgin pgpgout pswpin pswpout pgfree pgfault pgmajfault oom_kill \
    compact_stall thp_fault_alloc";

pub(super) const FILES: Table = &[
    ("cgroups", Fixed("#subsys_name\thierarchy\tnum_cgroups\tenabled\n")),
    ("cmdline", Fixed("root=/dev/vda rw\n")),
    ("cpuinfo", Made(format_cores)),
    (
        "devices",
        Fixed("Character devices:\n  1 mem\n\nBlock devices:\n254 virtblk\n"),
    ),
    ("diskstats", Made(|_| format!(" 254       0 vda {DISK_COUNTERS}\n"))),
    (
        "filesystems",
        Fixed("nodev\tsysfs\nnodev\ttmpfs\nnodev\tproc\n\text4\n"),
    ),
    ("loadavg", Fixed("0.00 0.00 0.00 1/1 1\n")),
    ("meminfo", Made(format_memory)),
    ("modules", Fixed("")),
    ("mounts", Fixed(MOUNTS)),
    ("partitions", Made(format_partitions)),
    ("pressure/cpu", Fixed(NO_PRESSURE)),
    ("pressure/io", Fixed(NO_PRESSURE)),
    ("pressure/memory", Fixed(NO_PRESSURE)),
    ("stat", Made(format_statistics)),
    ("swaps", Fixed("Filename\t\t\t\tType\t\tSize\t\tUsed\t\tPriority\n")),
    ("uptime", Made(format_uptime)),
    (
        "version",
        Made(|_| format!("Linux version {RELEASE} (node@squall) (gcc) {VERSION}\n")),
    ),
    ("vmstat", Made(format_vm_counters)),
];

fn format_uptime(kernel: &mut Kernel) -> String {
    format!("{0}.00 {0}.00\n", kernel.clock.read(Timeline::Monotonic).as_secs())
}

fn format_partitions(_: &mut Kernel) -> String {
    format!(
        "major minor  #blocks  name\n\n 254        0 {:>10} vda\n",
        DISK_BYTES >> 10
    )
}

/// Half of the memory is free, as `sysinfo` says.
fn format_memory(kernel: &mut Kernel) -> String {
    let total = kernel.identity.memory_bytes >> 10;
    let mut sizes = vec![("MemTotal", total), ("MemFree", total / 2), ("MemAvailable", total / 2)];
    sizes.extend(UNUSED_MEMORY.split(' ').map(|name| (name, 0)));
    sizes.push(("CommitLimit", total / 2));
    let mut text = format_sizes(&sizes);
    for name in ["Total:", "Free:", "Rsvd:", "Surp:"] {
        text += &format!("HugePages_{name:<13}0\n");
    }
    text + &format_sizes(&[("Hugepagesize", HUGE_PAGE_BYTES >> 10), ("Hugetlb", 0)])
}

fn format_vm_counters(kernel: &mut Kernel) -> String {
    let free = kernel.identity.memory_bytes / 2 / PAGE_BYTES;
    let others: String = VM_COUNTERS.split(' ').map(|name| format!("{name} 0\n")).collect();
    format!("nr_free_pages {free}\n{others}")
}

/// See proc_stat(5). Runtimes count the cores by its lines.
fn format_statistics(kernel: &mut Kernel) -> String {
    let uptime = kernel.clock.read(Timeline::Monotonic);
    let booted_at = kernel.clock.read(Timeline::Wall).saturating_sub(uptime).as_secs();
    let times = " 0".repeat(10);
    let cores: String = (0..kernel.identity.cores)
        .map(|core| format!("cpu{core}{times}\n"))
        .collect();
    let processes = kernel.threads.count();
    format!(
        "cpu {times}\n{cores}intr 0\nctxt 0\nbtime {booted_at}\nprocesses {processes}\nprocs_running 1\n\
         procs_blocked 0\nsoftirq 0{times}\n"
    )
}

/// The flags are only those that every processor of x86-64 has. A program learns of others from `cpuid`.
fn format_cores(kernel: &mut Kernel) -> String {
    let cores = kernel.identity.cores;
    let mut text = String::new();
    for core in 0..cores {
        text += &format!(
            "processor\t: {core}\nvendor_id\t: Simulated\ncpu family\t: 6\nmodel\t\t: 0\nmodel name\t: Simulated\n\
             stepping\t: 0\ncpu MHz\t\t: 1000.000\ncache size\t: 32 KB\nphysical id\t: 0\nsiblings\t: {cores}\n\
             core id\t\t: {core}\ncpu cores\t: {cores}\nflags\t\t: fpu tsc cx8 cmov mmx fxsr sse sse2 syscall lm\n\
             bogomips\t: 2000.00\ncache_alignment\t: 64\n\n"
        );
    }
    text
}
