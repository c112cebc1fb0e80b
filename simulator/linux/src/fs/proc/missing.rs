//! Tells a file that Squall lacks from one that no Linux would have on such a machine. Only the first is a gap.
//!
//! The real machine is not asked, since a verdict must not depend on it. Deep in `/proc/sys` and `/sys`, which have
//! thousands of files, any name counts as one that Linux may have.

use crate::fd::socket::netlink::Interface;
use crate::kernel::Kernel;
use squall_fs::normalize;

const IN_DEV: &str = "console core cpu cpu_dma_latency disk fuse hugepages kmsg kvm log loop-control mapper mem mqueue \
    net pts rtc rtc0 vda";
const IN_PROC: &str = "buddyinfo bus config.gz consoles crypto dma driver execdomains fs interrupts iomem ioports irq \
    kallsyms kcore key-users keys kmsg kpagecount kpageflags locks mdstat misc pagetypeinfo schedstat slabinfo \
    softirqs sysrq-trigger sysvipc timer_list tty vmallocinfo zoneinfo";
const IN_PROCESS: &str = "arch_status attr autogroup auxv clear_refs gid_map map_files mem mountstats ns numa_maps \
    pagemap personality projid_map sched setgroups stack syscall timens_offsets timers timerslack_ns uid_map";
const IN_NET: &str = "anycast6 dev_mcast dev_snmp6 fib_trie fib_triestat icmp icmp6 igmp igmp6 ip6_flowlabel mcfilter \
    netfilter netlink packet protocols psched ptype rt6_stats rt_cache snmp6 softnet_stat stat udplite udplite6";
const IN_SYSCTL: &str = "abi debug dev fs kernel net user vm";
const IN_SYS: &str = "block bus class dev devices firmware fs kernel module power";

fn has(names: &str, name: &str) -> bool {
    names.split(' ').any(|known| known == name)
}

/// A path in the folder of a running process must begin with `/proc/self`.
pub(super) fn is_on_linux(kernel: &Kernel, path: &str) -> bool {
    match normalize(path)[..] {
        ["dev", name, ..] => has(IN_DEV, name),
        // An init does not run here, and so lacks its files. A command that is process 1 has been found earlier.
        ["proc", "1", ..] => true,
        ["proc", "self", name, ..] => has(IN_PROCESS, name),
        ["proc", "net", name, ..] => has(IN_NET, name),
        ["proc", "sys", name, ..] => has(IN_SYSCTL, name),
        ["proc", name, ..] => has(IN_PROC, name),
        ["sys", "class", "net", name, ..] => Interface::list(kernel.network.own_ip())
            .iter()
            .any(|it| it.name == name),
        ["sys", "block", name, ..] | ["sys", "class", "block", name, ..] => name == "vda",
        // Programs count cores, caches and NUMA nodes by trying the next number.
        ["sys", "devices", "system", ref names @ ..] => {
            let counts = [("cpu", kernel.identity.cores), ("index", 1), ("node", 1)];
            !names
                .iter()
                .any(|name| counts.iter().any(|(kind, count)| is_beyond(name, kind, *count)))
        }
        ["sys", name, ..] => has(IN_SYS, name),
        _ => false,
    }
}

/// Returns whether a name such as `cpu7` has a number that a machine with `count` of that kind lacks.
fn is_beyond(name: &str, kind: &str, count: u16) -> bool {
    let number = name.strip_prefix(kind).and_then(|number| number.parse::<u64>().ok());
    number.is_some_and(|number| number >= count.into())
}
