//! The files that the kernel makes up: `/dev`, the parts of `/proc` and `/sys` that programs commonly read, and those
//! of `/etc` that describe a machine. This module finds and lists them, and its children write their text.
//!
//! A value agrees with what the system calls say, and never comes from the real machine. A counter that the simulation
//! does not keep is 0. A file keeps the text that it had when it was opened.
//!
//! | module | what it owns |
//! |---|---|
//! | `etc`, `machine` | `/etc`, and the files at the top of `/proc` |
//! | `process`, `net`, `sysctl` | `/proc/PID`, `/proc/net` and `/proc/sys` |
//! | `sysfs` | `/sys` |
//! | `missing` | which other files a real Linux would have |

mod etc;
mod machine;
mod missing;
mod net;
mod process;
mod sysctl;
mod sysfs;

use super::device::Device;
use super::path::strip_folder;
use super::regular::Content;
use super::{Folder, Found, Node};
use crate::job::Channel;
use crate::kernel::Kernel;
use crate::outcome::{Outcome, fail, unsupported};
use crate::pid::Pid;
use crate::thread::ThreadId;
use rustix::io::Errno;
use squall_fs::normalize;

/// The text of a file.
#[derive(Clone, Copy)]
enum Text {
    Fixed(&'static str),
    Number(u64),
    Made(fn(&mut Kernel) -> String),
}

/// Files by their paths below one folder. The folders between follow from the paths.
type Table = &'static [(&'static str, Text)];

const TABLES: [(&str, Table); 3] = [
    ("/proc", machine::FILES),
    ("/proc/net", net::FILES),
    ("/proc/sys", sysctl::FILES),
];

/// A name in a folder, with its kind as `getdents` gives it.
type Name = (String, u8);

/// Returns whether a folder is one in which nobody can create anything.
pub(super) fn is_kernels(folder: &str) -> bool {
    strip_folder(folder, "/proc").or(strip_folder(folder, "/sys")).is_some()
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
        ["dev", "fd", ref rest @ ..] => return process::find(kernel, thread, own, &[&["fd"], rest].concat(), follows),
        ["dev", "stdin"] => return process::find(kernel, thread, own, &["fd", "0"], follows),
        ["dev", "stdout"] => return process::find(kernel, thread, own, &["fd", "1"], follows),
        ["dev", "stderr"] => return process::find(kernel, thread, own, &["fd", "2"], follows),
        // A process without a controlling terminal gets `ENXIO`.
        ["dev", "tty"] => return Some(fail(Errno::NXIO)),
        ["dev", "ptmx"] => return Some(unsupported(Errno::NOENT, "there are no terminals. Use a pipe")),
        ["dev", name] if let Some((_, device)) = Device::NAMES.iter().find(|(known, _)| *known == name) => {
            Node::Device(*device)
        }
        ["proc", "self"] if !follows => Node::Link(own.number.to_string()),
        ["proc", "self", ref rest @ ..] => return process::find(kernel, thread, own, rest, follows),
        ["proc", "thread-self", ref rest @ ..] => {
            let tid = kernel.threads[thread].tid.number.to_string();
            if rest.is_empty() && !follows {
                Node::Link(format!("{}/task/{tid}", own.number))
            } else {
                return process::find(kernel, thread, own, &[&["task", &tid], rest].concat(), follows);
            }
        }
        ["proc", pid, ref rest @ ..] if let Some(pid) = find_process(kernel, own, pid) => {
            return process::find(kernel, thread, pid, rest, follows);
        }
        ["proc", "1", ref rest @ ..] if let Some(command) = kernel.find_child_of_init(own.namespace) => {
            return process::find_of_init(kernel, thread, command, rest, follows);
        }
        // Without these, the time zone is UTC and the resolver has its defaults.
        ["etc", "localtime" | "timezone" | "host.conf" | "gai.conf"] => return Some(fail(Errno::NOENT)),
        ["etc", name] => make_text(etc::describe(kernel, own, name)?),
        ["proc", "sys", "kernel", "hostname"] => make_text(etc::describe(kernel, own, "hostname")?),
        ["proc" | "sys" | "dev", ..] => return Some(find_of_machine(kernel, path)),
        _ => return None,
    };
    let path = path.to_owned();
    Some(Ok(Found { node, path }))
}

/// Finds the process that `own` knows by a name in `/proc`.
fn find_process(kernel: &Kernel, own: Pid, name: &str) -> Option<Pid> {
    Some(kernel.processes.find(own.namespace.pid(name.parse().ok()?))?.pid)
}

/// Finds a file or a folder that is the same for all processes.
fn find_of_machine(kernel: &mut Kernel, path: &str) -> Outcome<Found> {
    let node = match describe(kernel, path) {
        Some(text) => make_text(text),
        None if !list_of_machine(kernel, path).is_empty() => make_folder(path),
        None => return report_missing(kernel, path),
    };
    let path = path.to_owned();
    Ok(Found { node, path })
}

fn describe(kernel: &mut Kernel, path: &str) -> Option<String> {
    if let Some(rest) = path.strip_prefix("/sys/") {
        let (_, text) = sysfs::list(kernel, rest).into_iter().find(|(name, _)| name == rest)?;
        return Some(text + "\n");
    }
    let (_, text) = TABLES.iter().find_map(|(folder, table)| {
        let rest = strip_folder(path, folder)?.strip_prefix('/')?;
        table.iter().find(|(name, _)| *name == rest)
    })?;
    Some(match text {
        Text::Fixed(text) => (*text).to_owned(),
        Text::Number(number) => format!("{number}\n"),
        Text::Made(make) => make(kernel),
    })
}

fn report_missing(kernel: &mut Kernel, path: &str) -> Outcome<Found> {
    // A program that looks for what no Linux has must not be excused by a gap of ours.
    if missing::is_on_linux(kernel, path) {
        kernel.gaps.note_missing(path);
    }
    fail(Errno::NOENT)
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

/// Returns the names in one of these folders.
pub(super) fn list(kernel: &Kernel, thread: ThreadId, folder: &str) -> Vec<Name> {
    let own = kernel.threads[thread].pid;
    let pids = kernel.processes.list().map(|it| it.pid);
    match normalize(folder)[..] {
        ["dev"] => with_kind(Device::NAMES.map(|(name, _)| name), libc::DT_CHR),
        ["dev", "shm"] => with_kind(kernel.files.memory.list(), libc::DT_REG),
        ["proc"] => [
            with_kind(
                pids.filter(|it| it.namespace == own.namespace).map(|it| it.number),
                libc::DT_DIR,
            ),
            with_kind(["self", "thread-self"], libc::DT_LNK),
            list_of_machine(kernel, folder),
        ]
        .concat(),
        ["proc", pid, ref rest @ ..] if let Some(pid) = find_process(kernel, own, pid) => {
            process::list(kernel, pid, rest)
        }
        ["proc" | "sys", ..] => list_of_machine(kernel, folder),
        _ => Vec::new(),
    }
}

fn with_kind(names: impl IntoIterator<Item: ToString>, kind: u8) -> Vec<Name> {
    names.into_iter().map(|name| (name.to_string(), kind)).collect()
}

fn list_of_machine(kernel: &Kernel, folder: &str) -> Vec<Name> {
    let mut paths = Vec::new();
    if let Some(rest) = strip_folder(folder, "/sys") {
        let files = sysfs::list(kernel, rest.trim_start_matches('/'));
        paths.extend(files.iter().map(|(name, _)| format!("/sys/{name}")));
    } else if strip_folder(folder, "/proc").is_some() {
        for (top, table) in TABLES {
            paths.extend(table.iter().map(|(name, _)| format!("{top}/{name}")));
        }
    }
    let mut names = Vec::new();
    for rest in paths
        .iter()
        .filter_map(|it| strip_folder(it, folder)?.strip_prefix('/'))
    {
        names.push(match rest.split_once('/') {
            Some((name, _)) => (name.to_owned(), libc::DT_DIR),
            None => (rest.to_owned(), libc::DT_REG),
        });
    }
    names.sort();
    names.dedup();
    names
}

/// Returns a set of cores in the list format of cpuset(7), such as `0-3,6`. The cores must be in order.
fn format_core_list(cores: &[u16]) -> String {
    let ranges = cores.chunk_by(|one, next| one + 1 == *next).map(|range| match range {
        [first, .., last] => format!("{first}-{last}"),
        _ => range[0].to_string(),
    });
    ranges.collect::<Vec<_>>().join(",")
}

/// Returns a set of cores in the mask format of cpuset(7), such as `1,0000004f`.
fn format_core_mask(cores: &[u16]) -> String {
    let mut words = vec![0_u32; usize::from(cores.last().unwrap_or(&0) / 32) + 1];
    for core in cores {
        words[usize::from(core / 32)] |= 1 << (core % 32);
    }
    let highest = words.pop().unwrap_or_default();
    let lower: String = words.iter().rev().map(|word| format!(",{word:08x}")).collect();
    format!("{highest:x}{lower}")
}

/// Returns lines such as `MemTotal:        8388608 kB`.
fn format_sizes(sizes: &[(&str, u64)]) -> String {
    let lines = sizes
        .iter()
        .map(|(name, size)| format!("{:<15} {size:>8} kB\n", format!("{name}:")));
    lines.collect()
}
