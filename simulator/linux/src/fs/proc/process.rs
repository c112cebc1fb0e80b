//! The folder of a process, and those of its threads: see proc_pid(5).

use super::machine::MOUNTS;
use super::{Name, format_core_list, format_core_mask, format_sizes, make_folder, make_text, with_kind};
use crate::abi::PAGE_BYTES;
use crate::container::Ids;
use crate::fd::File;
use crate::fd::table::Fd;
use crate::fs::address_space::list_mappings;
use crate::fs::device::Device;
use crate::fs::real::RealFile;
use crate::fs::regular::Content;
use crate::fs::{Folder, Found, Node};
use crate::job::Channel;
use crate::kernel::Kernel;
use crate::outcome::Outcome;
use crate::pid::Pid;
use crate::process::Process;
use crate::signal::SIGNALS;
use crate::thread::{Thread, ThreadId};
use squall_base::spelling;

/// What each process seems to use. The true amount depends on the real machine.
const RESIDENT_PAGES: u64 = 4_096;
const RESIDENT_KIBIBYTES: u64 = RESIDENT_PAGES * PAGE_BYTES / 1_024;
/// The file systems, in the form of proc_pid_mountinfo(5).
const MOUNT_INFO: &str = "1 1 0:1 / / rw - ext4 /dev/vda rw\n2 1 0:4 / /proc rw - proc proc rw\n\
                          3 1 0:3 / /dev/shm rw - tmpfs tmpfs rw\n";
const IO: &str = "rchar: 0\nwchar: 0\nsyscr: 0\nsyscw: 0\nread_bytes: 0\nwrite_bytes: 0\ncancelled_write_bytes: 0\n";
const FILES: &str = "cgroup cmdline comm coredump_filter cpuset environ io limits loginuid maps mountinfo mounts \
    oom_adj oom_score oom_score_adj schedstat sessionid smaps smaps_rollup stat statm status wchan";
/// The name and the unit of each resource, in the order of their numbers.
const LIMITS: [(&str, &str); 16] = [
    ("cpu time", "seconds"),
    ("file size", "bytes"),
    ("data size", "bytes"),
    ("stack size", "bytes"),
    ("core file size", "bytes"),
    ("resident set", "bytes"),
    ("processes", "processes"),
    ("open files", "files"),
    ("locked memory", "bytes"),
    ("address space", "bytes"),
    ("file locks", "locks"),
    ("pending signals", "signals"),
    ("msgqueue size", "bytes"),
    ("nice priority", ""),
    ("realtime priority", ""),
    ("realtime timeout", "us"),
];

/// `names` lead from the folder of the process `pid` to the file, for which the thread `caller` looks.
pub(super) fn find(
    kernel: &mut Kernel,
    caller: ThreadId,
    pid: Pid,
    names: &[&str],
    follows: bool,
) -> Option<Outcome<Found>> {
    let process = &kernel.processes[pid];
    let path = [&["/proc", &pid.number.to_string()], names].concat().join("/");
    // A thread's own folder has the same files as that of its process, with its own name.
    let (shown, names) = match names {
        ["task", tid, rest @ ..] => (kernel.threads.find(pid.namespace.pid(tid.parse().ok()?))?, rest),
        _ => (process.leader, names),
    };
    let node = match names {
        _ if kernel.threads[shown].pid != pid => return None,
        [] | ["fd" | "fdinfo" | "task"] => make_folder(&path),
        ["fd" | "exe" | "cwd" | "root", ..] => {
            let found = find_link(process, names)?;
            if follows {
                return Some(Ok(found));
            }
            Node::Link(found.path)
        }
        ["net", ..] => return Some(super::find_of_machine(kernel, &format!("/proc/{}", names.join("/")))),
        ["fdinfo", number] => make_text(format_descriptor(kernel, pid, Fd(number.parse().ok()?))?),
        ["cmdline"] => make_text(join_words(&process.program.arguments)),
        ["environ"] => make_text(join_words(&process.program.environment)),
        [name @ ("maps" | "smaps")] => {
            let running = if kernel.threads[caller].pid == pid {
                caller
            } else {
                shown
            };
            let mappings = format_mappings(kernel, &kernel.threads[running], *name == "smaps");
            make_text(spelling::to_bytes(&mappings))
        }
        [name] if let Some(text) = describe(kernel, &kernel.threads[shown], name) => {
            make_text(spelling::to_bytes(&text))
        }
        _ => {
            return Some(super::report_missing(
                kernel,
                &format!("/proc/self/{}", names.join("/")),
            ));
        }
    };
    Some(Ok(Found { node, path }))
}

/// The same for an [init](crate::Container::has_init), which has started `command`. It is no real process.
pub(super) fn find_of_init(
    kernel: &mut Kernel,
    caller: ThreadId,
    command: Pid,
    names: &[&str],
    follows: bool,
) -> Option<Outcome<Found>> {
    let path = [&["/proc/1"], names].concat().join("/");
    let job = kernel.processes[command].job?;
    let node = match names {
        [] | ["fd"] => make_folder(&path),
        ["comm"] => make_text("docker-init\n"),
        ["cmdline"] => make_text("/sbin/docker-init\0"),
        // The command may have redirected its own output.
        ["fd", number @ ("1" | "2")] => {
            let channel = if *number == "1" {
                Channel::Output
            } else {
                Channel::Errors
            };
            let device = Device::OfJob(job, channel);
            if follows {
                Node::Device(device)
            } else {
                Node::Link(device.path().to_owned())
            }
        }
        [
            "cgroup" | "cpuset" | "environ" | "limits" | "mountinfo" | "mounts" | "net" | "root",
            ..,
        ] => {
            return find(kernel, caller, command, names, follows);
        }
        _ => return Some(super::report_missing(kernel, &path)),
    };
    Some(Ok(Found { node, path }))
}

/// Returns the names in the folder to which `names` lead from that of the process.
pub(super) fn list(kernel: &Kernel, pid: Pid, names: &[&str]) -> Vec<Name> {
    let descriptors = kernel.processes[pid].descriptors.list().map(|(fd, _)| fd.0);
    match names {
        [] => [
            with_kind(FILES.split(' '), libc::DT_REG),
            with_kind(["cwd", "exe", "root"], libc::DT_LNK),
            with_kind(["fd", "fdinfo", "net", "task"], libc::DT_DIR),
        ]
        .concat(),
        ["fd"] => with_kind(descriptors, libc::DT_LNK),
        ["fdinfo"] => with_kind(descriptors, libc::DT_REG),
        ["task"] => with_kind(kernel.threads.list_of(pid).map(|(_, it)| it.tid.number), libc::DT_DIR),
        ["task", _, rest @ ..] => {
            let mut names = list(kernel, pid, rest);
            names.retain(|(name, _)| name != "task");
            names
        }
        _ => Vec::new(),
    }
}

fn describe(kernel: &Kernel, thread: &Thread, file: &str) -> Option<String> {
    let process = &kernel.processes[thread.pid];
    Some(match file {
        // The root of the hierarchy has no limits.
        "cgroup" => "0::/\n".to_owned(),
        "comm" => format!("{}\n", thread.name),
        "coredump_filter" => "00000033\n".to_owned(),
        "cpuset" => "/\n".to_owned(),
        "io" => IO.to_owned(),
        "limits" => format_limits(process),
        // Nobody has logged in.
        "loginuid" | "sessionid" => u32::MAX.to_string(),
        "mountinfo" => MOUNT_INFO.to_owned(),
        "mounts" => MOUNTS.to_owned(),
        "oom_adj" | "oom_score" | "oom_score_adj" => "0\n".to_owned(),
        "schedstat" => format!("{} 0 0\n", thread.cpu_time.as_nanos()),
        "smaps_rollup" => {
            let usage = format_usage(RESIDENT_KIBIBYTES);
            format!("00400000-7ffffffff000 ---p 00000000 00:00 0 [rollup]\n{usage}")
        }
        "stat" => format_stat(kernel, process, thread),
        "statm" => format!("{RESIDENT_PAGES} {RESIDENT_PAGES} 0 0 0 {RESIDENT_PAGES} 0\n"),
        "status" => format_status(kernel, process, thread),
        "wchan" => "0".to_owned(),
        _ => return None,
    })
}

/// Returns where one of the links of a process leads.
fn find_link(process: &Process, names: &[&str]) -> Option<Found> {
    let (node, path) = match names {
        ["fd", number] => return Some(Found::of(process.descriptors.find(Fd(number.parse().ok()?))?)),
        ["root"] => (Node::Directory(Folder::root()), "/"),
        ["cwd"] => {
            let folder = &process.working_directory;
            (Node::Directory(folder.clone()), &*folder.path)
        }
        ["exe"] => {
            let program = &process.program;
            let content = program.content.clone();
            let content = content.or_else(|| RealFile::of_own_program(&program.path).ok())?;
            let path = match &program.content {
                Some(Content::Real(real)) => &real.path,
                _ => &program.path,
            };
            (Node::File(content), &**path)
        }
        _ => return None,
    };
    let path = path.to_owned();
    Some(Found { node, path })
}

fn join_words(words: &[Vec<u8>]) -> Vec<u8> {
    words.iter().flat_map(|word| [word, &b"\0"[..]].concat()).collect()
}

/// See proc_pid_fdinfo(5).
fn format_descriptor(kernel: &mut Kernel, pid: Pid, fd: Fd) -> Option<String> {
    let descriptor = kernel.processes.get(pid).descriptors.get(fd).ok()?;
    let position = match descriptor.open.file.try_borrow().as_deref() {
        Ok(File::Regular(regular)) => regular.position,
        _ => 0,
    };
    let flags = descriptor.open.flags.get() | if descriptor.closes_on_exec { libc::O_CLOEXEC } else { 0 };
    Some(format!("pos:\t{position}\nflags:\t0{flags:o}\nmnt_id:\t1\n"))
}

/// Some parsers cut these lines at fixed columns, so the widths are those of Linux.
fn format_limits(process: &Process) -> String {
    let mut text = format!(
        "{:<25} {:<20} {:<20} {:<10}\n",
        "Limit", "Soft Limit", "Hard Limit", "Units"
    );
    for ((name, unit), limit) in LIMITS.iter().zip(process.limits) {
        let [soft, hard] = [limit.soft, limit.hard].map(|value| match value {
            libc::RLIM_INFINITY => "unlimited".to_owned(),
            value => value.to_string(),
        });
        let width = if unit.is_empty() { 0 } else { 10 };
        text += &format!("Max {name:<21} {soft:<20} {hard:<20} {unit:<width$}\n");
    }
    text
}

/// Returns `maps`, or `smaps` if it `has_usage`. Neither shows the real devices and inodes.
fn format_mappings(kernel: &Kernel, thread: &Thread, has_usage: bool) -> String {
    let mut text = String::new();
    // The first accessible mappings get all that the process seems to use.
    let mut left = RESIDENT_KIBIBYTES;
    for mut mapping in list_mappings(&thread.tracee) {
        let simulated = kernel.processes[thread.pid].space.find_path(&mapping);
        mapping.path = simulated.unwrap_or_else(|| kernel.files.real.show_path(&mapping.path));
        text += &mapping.show();
        if has_usage {
            let size = (mapping.addresses.end - mapping.addresses.start) >> 10;
            let resident = if mapping.access.starts_with('r') {
                size.min(left)
            } else {
                0
            };
            left -= resident;
            text += &format_sizes(&[("Size", size), ("KernelPageSize", 4), ("MMUPageSize", 4)]);
            text += &format_usage(resident);
            let flags = mapping.access.chars().zip(["rd ", "wr ", "ex ", "sh "]);
            let flags: String = flags
                .filter(|(it, _)| !"-p".contains(*it))
                .map(|(_, flag)| flag)
                .collect();
            text += &format!("VmFlags: {flags}mr mw me \n");
        }
    }
    text
}

/// See proc_pid_smaps(5).
fn format_usage(resident: u64) -> String {
    format_sizes(&[
        ("Rss", resident),
        ("Pss", resident),
        ("Shared_Clean", 0),
        ("Shared_Dirty", 0),
        ("Private_Clean", resident),
        // Redis takes this for what a child has copied on write, and reports that to its parent.
        ("Private_Dirty", 0),
        ("Referenced", resident),
        ("Anonymous", resident),
        ("LazyFree", 0),
        ("AnonHugePages", 0),
        ("Swap", 0),
        ("SwapPss", 0),
        ("Locked", 0),
    ])
}

/// See proc_pid_stat(5).
fn format_stat(kernel: &Kernel, process: &Process, thread: &Thread) -> String {
    let family = process.family;
    let ids = [family.parent, family.group, family.session].map(|id| process.pid.namespace.show(id).to_string());
    let state = if process.is_stopped { 'T' } else { 'S' };
    let ticks = process.cpu_time.as_millis() / 10;
    let threads = kernel.threads.list_of(process.pid).count();
    let started = process.started_at.as_millis() / 10;
    let priority = format!("{} {}", 20 + process.nice, process.nice);
    let memory = format!("{} {RESIDENT_PAGES} {}", RESIDENT_PAGES * PAGE_BYTES, u64::MAX);
    let rest = " 0".repeat(27);
    format!(
        "{} ({}) {state} {} 0 -1 0 0 0 0 0 {ticks} 0 0 0 {priority} {threads} 0 {started} {memory}{rest}\n",
        thread.tid.number,
        thread.name,
        ids.join(" ")
    )
}

/// See proc_pid_status(5).
fn format_status(kernel: &Kernel, process: &Process, thread: &Thread) -> String {
    let state = if process.is_stopped {
        "T (stopped)"
    } else {
        "S (sleeping)"
    };
    let credentials = &process.credentials;
    // The fourth is the ID for file systems.
    let [users, groups] = [credentials.user, credentials.group]
        .map(|Ids { real, effective, saved }| format!("{real}\t{effective}\t{saved}\t{effective}"));
    let others = credentials
        .groups
        .iter()
        .map(u32::to_string)
        .collect::<Vec<_>>()
        .join(" ");
    let highest = process
        .descriptors
        .list()
        .last()
        .map_or(0, |(fd, _)| fd.0.unsigned_abs());
    let mut text = format!(
        "Name:\t{}\nUmask:\t{:04o}\nState:\t{state}\nTgid:\t{}\nNgid:\t0\nPid:\t{tid}\nPPid:\t{}\nTracerPid:\t0\n\
         Uid:\t{users}\nGid:\t{groups}\nFDSize:\t{}\nGroups:\t{others} \nNSpid:\t{tid}\n",
        thread.name,
        process.umask,
        process.pid.number,
        process.pid.namespace.show(process.family.parent),
        (highest + 1).next_power_of_two().max(64),
        tid = thread.tid.number,
    );
    for name in ["VmPeak", "VmSize", "VmHWM", "VmRSS", "RssAnon", "VmData"] {
        text += &format!("{name}:\t{RESIDENT_KIBIBYTES} kB\n");
    }
    for name in [
        "VmLck", "VmPin", "RssFile", "RssShmem", "VmStk", "VmExe", "VmLib", "VmPTE", "VmSwap",
    ] {
        text += &format!("{name}:\t0 kB\n");
    }
    text += &format!("Threads:\t{}\n", kernel.threads.list_of(process.pid).count());
    text += &format_signals(process, thread);
    for name in ["CapInh", "CapPrm", "CapEff", "CapBnd", "CapAmb"] {
        text += &format!("{name}:\t{:016x}\n", 0);
    }
    let mut cores: Vec<u16> = (0..kernel.identity.cores).collect();
    if let Some(bits) = &thread.scheduling.cores {
        cores.retain(|core| bits[usize::from(core / 8)] >> (core % 8) & 1 == 1);
    }
    text + &format!(
        "NoNewPrivs:\t0\nSeccomp:\t0\nCpus_allowed:\t{}\nCpus_allowed_list:\t{}\nMems_allowed:\t00000001\n\
         Mems_allowed_list:\t0\nvoluntary_ctxt_switches:\t0\nnonvoluntary_ctxt_switches:\t0\n",
        format_core_mask(&cores),
        format_core_list(&cores)
    )
}

fn format_signals(process: &Process, thread: &Thread) -> String {
    let mut ignored = 0_u64;
    let mut caught = 0_u64;
    for signal in 1..=SIGNALS {
        let action = process.actions.get(signal);
        ignored |= u64::from(action.handler == libc::SIG_IGN as u64) << (signal - 1);
        caught |= u64::from(action.has_handler()) << (signal - 1);
    }
    format!(
        "SigPnd:\t{:016x}\nShdPnd:\t{:016x}\nSigBlk:\t{:016x}\nSigIgn:\t{ignored:016x}\nSigCgt:\t{caught:016x}\n",
        thread.pending.to_set().0,
        process.pending.to_set().0,
        thread.mask.0
    )
}
