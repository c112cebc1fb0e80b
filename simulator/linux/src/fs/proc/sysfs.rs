//! `/sys`: the cores, the network interfaces, the disk and the huge pages. What is a link on Linux is a folder here.

use super::machine::{DISK_COUNTERS, HUGE_PAGE_BYTES};
use super::{format_core_list, format_core_mask};
use crate::fd::socket::netlink::Interface;
use crate::fs::path::strip_folder;
use crate::fs::status::DISK_BYTES;
use crate::kernel::Kernel;

const INTERFACE_COUNTERS: &str =
    "collisions multicast rx_bytes rx_dropped rx_errors rx_packets tx_bytes tx_dropped tx_errors tx_packets";

/// Each with its path below `/sys`, and its text without the last line feed.
#[derive(Default)]
struct Files(Vec<(String, String)>);

impl Files {
    fn add(&mut self, folder: &str, files: &[(&str, &str)]) {
        for (name, text) in files {
            self.0.push((format!("{folder}/{name}"), (*text).to_owned()));
        }
    }
}

/// Returns the files of `/sys`. A machine may have many cores, so only the folder of a core in which `wanted` lies is
/// complete.
pub(super) fn list(kernel: &Kernel, wanted: &str) -> Vec<(String, String)> {
    let mut files = Files::default();
    add_cores(&mut files, kernel.identity.cores, wanted);
    for interface in Interface::list(kernel.network.own_ip()) {
        add_interface(&mut files, &interface);
    }
    add_disk(&mut files);
    add_huge_pages(&mut files);
    files.add(
        "devices/system/clocksource/clocksource0",
        &[("available_clocksource", "tsc "), ("current_clocksource", "tsc")],
    );
    files.0
}

/// All cores are in one package and one NUMA node, and each has one thread.
fn add_cores(files: &mut Files, count: u16, wanted: &str) {
    let cores: Vec<u16> = (0..count).collect();
    let list = &*format_core_list(&cores);
    let mask = &*format_core_mask(&cores);
    for name in ["online", "possible", "present"] {
        files.add("devices/system/cpu", &[(name, list)]);
    }
    files.add(
        "devices/system/cpu",
        &[("isolated", ""), ("offline", ""), ("smt/active", "0")],
    );
    files.add("devices/system/cpu", &[("kernel_max", &(count - 1).to_string())]);
    files.add("devices/system/node", &[("online", "0"), ("possible", "0")]);
    files.add(
        "devices/system/node/node0",
        &[("cpulist", list), ("cpumap", mask), ("distance", "10")],
    );
    for core in cores {
        for parent in ["cpu", "node/node0"] {
            let folder = format!("devices/system/{parent}/cpu{core}");
            files.add(&folder, &[("online", "1")]);
            if strip_folder(wanted, &folder).is_some() {
                add_core(files, &folder, core);
                let package = [
                    ("core_siblings", mask),
                    ("core_siblings_list", list),
                    ("package_cpus_list", list),
                ];
                files.add(&format!("{folder}/topology"), &package);
            }
        }
    }
}

fn add_core(files: &mut Files, folder: &str, core: u16) {
    let number = &*core.to_string();
    let mask = &*format_core_mask(&[core]);
    let topology = [
        ("core_cpus", mask),
        ("core_cpus_list", number),
        ("core_id", number),
        ("physical_package_id", "0"),
        ("thread_siblings", mask),
        ("thread_siblings_list", number),
    ];
    files.add(&format!("{folder}/topology"), &topology);
    let cache = [
        ("coherency_line_size", "64"),
        ("level", "1"),
        ("shared_cpu_list", number),
        ("shared_cpu_map", mask),
        ("size", "32K"),
        ("type", "Data"),
    ];
    files.add(&format!("{folder}/cache/index0"), &cache);
}

fn add_interface(files: &mut Files, interface: &Interface) {
    let folder = format!("class/net/{}", interface.name);
    // Linux leaves out the flags that follow from the state of the link.
    let flags = interface.flags & !(libc::IFF_RUNNING | libc::IFF_LOWER_UP);
    let facts = [
        ("addr_len", "6"),
        ("address", &interface.mac.map(|byte| format!("{byte:02x}")).join(":")),
        ("carrier", "1"),
        ("flags", &format!("{flags:#x}")),
        ("ifindex", &interface.index.to_string()),
        ("iflink", &interface.index.to_string()),
        ("mtu", &interface.mtu.to_string()),
        ("operstate", if interface.is_loopback() { "unknown" } else { "up" }),
        ("tx_queue_len", "1000"),
        ("type", &interface.hardware.to_string()),
    ];
    files.add(&folder, &facts);
    if !interface.is_loopback() {
        files.add(&folder, &[("duplex", "full"), ("speed", "10000")]);
    }
    for name in INTERFACE_COUNTERS.split(' ') {
        files.add(&format!("{folder}/statistics"), &[(name, "0")]);
    }
}

fn add_disk(files: &mut Files) {
    let facts = [
        ("dev", "254:0"),
        ("queue/hw_sector_size", "512"),
        ("queue/logical_block_size", "512"),
        ("queue/max_sectors_kb", "1280"),
        ("queue/nr_requests", "256"),
        ("queue/physical_block_size", "512"),
        ("queue/read_ahead_kb", "128"),
        ("queue/rotational", "0"),
        ("queue/scheduler", "[none]"),
        ("queue/write_cache", "write back"),
        ("removable", "0"),
        ("ro", "0"),
        ("size", &(DISK_BYTES / 512).to_string()),
        ("stat", DISK_COUNTERS),
    ];
    files.add("block/vda", &facts);
    files.add("class/block/vda", &facts);
}

/// Huge pages are off, as the manuals of most databases ask.
fn add_huge_pages(files: &mut Files) {
    let transparent = [
        ("defrag", "always defer defer+madvise madvise [never]"),
        ("enabled", "always madvise [never]"),
        ("hpage_pmd_size", &HUGE_PAGE_BYTES.to_string()),
        ("khugepaged/defrag", "0"),
        ("khugepaged/max_ptes_none", "0"),
        ("shmem_enabled", "always within_size advise [never] deny force"),
        ("use_zero_page", "0"),
    ];
    files.add("kernel/mm/transparent_hugepage", &transparent);
    let folder = format!("kernel/mm/hugepages/hugepages-{}kB", HUGE_PAGE_BYTES >> 10);
    files.add(&folder, &[("free_hugepages", "0"), ("nr_hugepages", "0")]);
}
