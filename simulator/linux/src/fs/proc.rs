//! The files that the kernel makes up: `/dev`, the parts of `/proc` and `/sys` that programs commonly read, and those
//! of `/etc` that describe a machine.

use super::device::Device;
use super::path::strip_folder;
use super::real::RealFile;
use super::regular::Content;
use super::{Folder, Found, Node, address_space, memory};
use crate::clock::Timeline;
use crate::fd::socket::dns;
use crate::fd::table::Fd;
use crate::job::Channel;
use crate::kernel::{Kernel, USER};
use crate::outcome::{Outcome, fail, lack};
use crate::process::{Pid, Process};
use crate::thread::ThreadId;
use squall_files::normalize;
use std::rc::Rc;
use std::time::Duration;

/// What each process seems to use. The true amount depends on the real machine.
const RESIDENT_PAGES: u64 = 4_096;
/// No process runs as one of these, but programs look them up.
const OTHER_USERS: &str = "root:x:0:0:root:/root:/bin/sh\nnobody:x:65534:65534:nobody:/nonexistent:/bin/false\n";
const OTHER_GROUPS: &str = "root:x:0:\nnogroup:x:65534:\nnobody:x:65534:\n";
/// The file systems, in the two forms of proc_pid_mounts(5) and proc_pid_mountinfo(5).
const MOUNTS: &str = "/dev/vda / ext4 rw 0 0\nproc /proc proc rw 0 0\ntmpfs /dev/shm tmpfs rw 0 0\n";
const MOUNT_INFO: &str = "1 1 0:1 / / rw - ext4 /dev/vda rw\n2 1 0:4 / /proc rw - proc proc rw\n\
                          3 1 0:3 / /dev/shm rw - tmpfs tmpfs rw\n";
const OF_PROCESS: [&str; 13] = [
    "cmdline",
    "comm",
    "cwd",
    "environ",
    "exe",
    "fd",
    "maps",
    "mountinfo",
    "mounts",
    "stat",
    "statm",
    "status",
    "task",
];

/// Returns whether a folder is one in which nobody can create anything.
pub(super) fn is_kernels(folder: &str) -> bool {
    strip_folder(folder, "/proc").is_some()
}

/// Returns `None` if the path is none of these, and an error if a simulated machine lacks what a real one has there.
pub(super) fn find(kernel: &mut Kernel, thread: ThreadId, path: &str, follows: bool) -> Option<Outcome<Found>> {
    let own = kernel.threads[thread].pid;
    let node = match normalize(path)[..] {
        ["dev" | "proc"] | ["dev", "shm"] => make_folder(path),
        ["dev", "shm", name] => Node::File(Content::Memory(kernel.files.memory.find(name)?)),
        ["dev", "antithesis"] if kernel.processes[own].job.is_some() => make_folder(path),
        ["dev", "antithesis", "sdk.jsonl"] if let Some(job) = kernel.processes[own].job => {
            Node::Device(Device::OfJob(job, Channel::Assertions))
        }
        ["dev", "fd", ref rest @ ..] => {
            return find_of_process(kernel, thread, own, &[&["fd"], rest].concat(), follows);
        }
        ["dev", "stdin"] => return find_of_process(kernel, thread, own, &["fd", "0"], follows),
        ["dev", "stdout"] => return find_of_process(kernel, thread, own, &["fd", "1"], follows),
        ["dev", "stderr"] => return find_of_process(kernel, thread, own, &["fd", "2"], follows),
        // That is the answer for a process without a terminal.
        ["dev", "tty"] => return Some(fail(libc::ENXIO)),
        ["dev", "ptmx"] => return Some(lack(libc::ENOENT, "there are no terminals. Use a pipe")),
        ["dev", name] if let Some((_, device)) = Device::NAMES.iter().find(|(known, _)| *known == name) => {
            Node::Device(*device)
        }
        ["proc", "self"] if !follows => Node::Link(own.0.to_string()),
        ["proc", "self" | "thread-self", ref rest @ ..] => return find_of_process(kernel, thread, own, rest, follows),
        ["proc", pid, ref rest @ ..] if let Ok(pid) = pid.parse() => {
            return find_of_process(kernel, thread, Pid(pid), rest, follows);
        }
        // Without these, the time zone is UTC and the resolver has its defaults.
        ["etc", "localtime" | "timezone" | "host.conf" | "gai.conf"] => return Some(fail(libc::ENOENT)),
        [top, ..] => match describe_machine(kernel, path) {
            Some(text) => make_text(text),
            None if matches!(top, "proc" | "sys" | "dev") && !path.starts_with(memory::FOLDER) => {
                return note_missing(kernel, path);
            }
            None => return None,
        },
        [] => return None,
    };
    let path = path.to_owned();
    Some(Ok(Found { node, path }))
}

fn note_missing(kernel: &mut Kernel, path: &str) -> Option<Outcome<Found>> {
    kernel.gaps.note_missing(path);
    Some(fail(libc::ENOENT))
}

fn make_folder(path: &str) -> Node {
    Node::Directory(Folder {
        path: path.to_owned(),
        on_disk: None,
    })
}

fn make_text(text: impl Into<Vec<u8>>) -> Node {
    Node::File(Content::Text(text.into().into()))
}

fn describe_machine(kernel: &mut Kernel, path: &str) -> Option<String> {
    let name = &kernel.identity.host_name;
    let cores = kernel.identity.cores;
    let uptime = kernel.clock.read(Timeline::Monotonic);
    let kibibytes = kernel.identity.memory_bytes >> 10;
    Some(match path {
        "/etc/hosts" => format!("127.0.0.1 localhost\n{} {name}\n", kernel.network.own_ip()),
        // Without a list to search, resolvers take the domain of the host's name. But c-ares 1.18, and so gRPC, cannot
        // read the empty list, so it is there only where the name has a domain.
        "/etc/resolv.conf" if name.contains('.') => format!("nameserver {}\nsearch .\n", dns::SERVER.ip()),
        "/etc/resolv.conf" => format!("nameserver {}\n", dns::SERVER.ip()),
        "/etc/nsswitch.conf" => "passwd: files\ngroup: files\nhosts: files dns\n".to_owned(),
        "/etc/passwd" => format!("{OTHER_USERS}node:x:{USER}:{USER}::/:/bin/sh\n"),
        "/etc/group" => format!("{OTHER_GROUPS}node:x:{USER}:\n"),
        "/etc/hostname" | "/proc/sys/kernel/hostname" => format!("{name}\n"),
        "/etc/machine-id" => format!("{:032x}\n", kernel.node + 1),
        "/proc/uptime" => format!("{0}.00 {0}.00\n", uptime.as_secs()),
        "/proc/stat" => format_statistics(cores.into(), kernel.clock.read(Timeline::Wall).saturating_sub(uptime)),
        "/proc/mounts" | "/etc/mtab" => MOUNTS.to_owned(),
        "/proc/loadavg" => "0.00 0.00 0.00 1/1 1\n".to_owned(),
        "/proc/meminfo" => format!(
            "MemTotal: {kibibytes} kB\nMemFree: {0} kB\nMemAvailable: {0} kB\n",
            kibibytes / 2
        ),
        "/proc/cpuinfo" => (0..cores.into())
            .map(|core| describe_core(core, cores.into()))
            .collect(),
        "/proc/sys/net/core/somaxconn" => format!("{}\n", libc::SOMAXCONN),
        "/proc/sys/kernel/random/boot_id" => format_uuid(kernel.identity.process_id.into()),
        "/proc/sys/kernel/random/uuid" => {
            format_uuid(u128::from(kernel.random.next_u64()) << 64 | u128::from(kernel.random.next_u64()))
        }
        "/sys/devices/system/cpu/online" | "/sys/devices/system/cpu/possible" => format!("0-{}\n", cores - 1),
        _ => return None,
    })
}

/// See proc_stat(5). Runtimes count the cores by its lines.
fn format_statistics(cores: u64, booted_at: Duration) -> String {
    let times = " 0".repeat(10);
    let mut lines = vec![format!("cpu {times}")];
    lines.extend((0..cores).map(|core| format!("cpu{core}{times}")));
    lines.push(format!("btime {}\n", booted_at.as_secs()));
    lines.join("\n")
}

fn describe_core(core: u64, cores: u64) -> String {
    format!(
        "processor\t: {core}\nmodel name\t: Simulated\ncpu MHz\t\t: 1000.000\nphysical id\t: 0\n\
         core id\t\t: {core}\ncpu cores\t: {cores}\n\n"
    )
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

/// `names` lead from the folder of the process `pid` to the file.
fn find_of_process(
    kernel: &mut Kernel,
    thread: ThreadId,
    pid: Pid,
    names: &[&str],
    follows: bool,
) -> Option<Outcome<Found>> {
    let process = kernel.processes.find(pid)?;
    let path = [&["/proc", &pid.0.to_string()], names].concat().join("/");
    // A thread's own folder has the same files as that of its process, with its own name.
    let (shown, names) = match names {
        ["task", tid, rest @ ..] => (kernel.threads.find(Pid(tid.parse().ok()?))?, rest),
        _ => (process.leader, names),
    };
    let name = &kernel.threads[shown].name;
    let threads = kernel.threads.list_of(pid).count();
    let node = match names {
        [] | ["fd" | "task"] => make_folder(&path),
        ["fd" | "exe" | "cwd", ..] => {
            let found = find_link(process, names)?;
            if follows {
                return Some(Ok(found));
            }
            Node::Link(found.path)
        }
        ["cmdline"] => make_text(join_words(&process.program.arguments)),
        ["environ"] => make_text(join_words(&process.program.environment)),
        ["mounts"] => make_text(MOUNTS),
        ["mountinfo"] => make_text(MOUNT_INFO),
        ["comm"] => make_text(format!("{name}\n")),
        ["stat"] => make_text(format_stat(process, name, threads)),
        ["statm"] => make_text(format!("{RESIDENT_PAGES} {RESIDENT_PAGES} 0 0 0 {RESIDENT_PAGES} 0\n")),
        ["status"] => make_text(format_status(process, name, threads)),
        ["maps"] => {
            // The C library finds the main thread's stack there.
            kernel.files.has_used_real = true;
            let shown = if kernel.threads[thread].pid == pid {
                thread
            } else {
                shown
            };
            make_text(address_space::show_mappings(&kernel.threads[shown].tracee))
        }
        _ => return note_missing(kernel, &[&["/proc/self"], names].concat().join("/")),
    };
    Some(Ok(Found { node, path }))
}

/// Returns where one of the links of a process leads.
fn find_link(process: &Process, names: &[&str]) -> Option<Found> {
    let (node, path) = match names {
        ["fd", number] => return Some(Found::of(process.descriptors.find(Fd(number.parse().ok()?))?)),
        ["cwd"] => {
            let folder = &process.working_directory;
            (Node::Directory(folder.clone()), &folder.path)
        }
        ["exe"] => {
            let program = &process.program;
            let content = program.content.clone();
            let content = content.or_else(|| RealFile::of_own_program(&program.path).ok())?;
            (Node::File(content), &program.path)
        }
        _ => return None,
    };
    let path = path.clone();
    Some(Found { node, path })
}

fn join_words(words: &[Vec<u8>]) -> Vec<u8> {
    words.iter().flat_map(|word| [word, &b"\0"[..]].concat()).collect()
}

/// See proc_pid_stat(5).
fn format_stat(process: &Process, name: &str, threads: usize) -> String {
    let family = process.family;
    let ids = [family.parent, family.group, family.session].map(|id| id.0.to_string());
    let state = if process.is_stopped { 'T' } else { 'S' };
    let ticks = process.cpu_time / 10_000_000;
    let started = process.started_at.as_millis() / 10;
    let priority = format!("{} {}", 20 + process.nice, process.nice);
    let memory = format!("{} {RESIDENT_PAGES} {}", RESIDENT_PAGES * 4_096, u64::MAX);
    let rest = " 0".repeat(27);
    format!(
        "{} ({name}) {state} {} 0 -1 0 0 0 0 0 {ticks} 0 0 0 {priority} {threads} 0 {started} {memory}{rest}\n",
        process.pid.0,
        ids.join(" ")
    )
}

fn format_status(process: &Process, name: &str, threads: usize) -> String {
    let pid = process.pid.0;
    let users = format!("{USER}\t{USER}\t{USER}\t{USER}");
    let size = format!("{} kB", RESIDENT_PAGES * 4);
    format!(
        "Name:\t{name}\nUmask:\t{:04o}\nState:\tS (sleeping)\nTgid:\t{pid}\nPid:\t{pid}\nPPid:\t{}\nTracerPid:\t0\n\
         Uid:\t{users}\nGid:\t{users}\nVmSize:\t{size}\nVmHWM:\t{size}\nVmRSS:\t{size}\nThreads:\t{threads}\n",
        process.umask, process.family.parent.0
    )
}

/// Returns the names in one of these folders, each with its kind as `getdents` gives it.
pub(super) fn list(kernel: &Kernel, folder: &str) -> Vec<(String, u8)> {
    let find_process = |pid: &str| kernel.processes.find(Pid(pid.parse().ok()?));
    let (names, kind): (Vec<String>, u8) = match normalize(folder)[..] {
        ["dev"] => (Device::NAMES.map(|(name, _)| name.to_owned()).into(), libc::DT_CHR),
        _ if folder == memory::FOLDER => (kernel.files.memory.list(), libc::DT_REG),
        ["proc"] => (
            kernel.processes.list().map(|it| it.pid.0.to_string()).collect(),
            libc::DT_DIR,
        ),
        ["proc", _] => (OF_PROCESS.map(str::to_owned).into(), libc::DT_UNKNOWN),
        ["proc", pid, "fd"] if let Some(process) = find_process(pid) => {
            let descriptors: Vec<(Fd, &Rc<_>)> = process.descriptors.list().collect();
            (
                descriptors.iter().map(|(fd, _)| fd.0.to_string()).collect(),
                libc::DT_LNK,
            )
        }
        ["proc", pid, "task"] if let Some(process) = find_process(pid) => {
            let threads = kernel.threads.list_of(process.pid);
            (
                threads.map(|(_, thread)| thread.tid.0.to_string()).collect(),
                libc::DT_DIR,
            )
        }
        _ => return Vec::new(),
    };
    names.into_iter().map(|name| (name, kind)).collect()
}
