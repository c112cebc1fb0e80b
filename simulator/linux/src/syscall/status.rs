//! The calls that ask what a file is, and those that set its mode, owner and times.

use super::arguments::{Flags, Ptr, Text};
use super::caller::Caller;
use crate::abi::{PAGE_BYTES, Stat, Statfs, Statx, Timespec, Timeval};
use crate::clock::Timeline;
use crate::fd::table::Fd;
use crate::fs::regular::Content;
use crate::fs::status::{DISK_BYTES, Status};
use crate::fs::{Found, Node};
use crate::outcome::{Outcome, require};
use bytemuck::Zeroable;
use libc::{AT_EMPTY_PATH, AT_SYMLINK_NOFOLLOW};
use rustix::io::Errno;
use squall_fs::FileTime;

const BLOCKS: u64 = DISK_BYTES / PAGE_BYTES;

type PathFlags = Flags<{ AT_SYMLINK_NOFOLLOW | AT_EMPTY_PATH }>;
/// The further ones concern other kinds of file systems.
type StatFlags = Flags<{ AT_SYMLINK_NOFOLLOW | AT_EMPTY_PATH | libc::AT_NO_AUTOMOUNT | libc::AT_STATX_SYNC_TYPE }>;

fn find_status(caller: &mut Caller<'_>, base: Fd, path: Text, flags: i32) -> Outcome<Status> {
    let node = caller.find(base, path, flags)?.node;
    Ok(caller.vfs().find_status(&node))
}

pub(super) fn stat(caller: &mut Caller<'_>, path: Text, result: Ptr<Stat>) -> Outcome {
    newfstatat(caller, Fd::CWD, path, result, Flags(0))
}

pub(super) fn lstat(caller: &mut Caller<'_>, path: Text, result: Ptr<Stat>) -> Outcome {
    newfstatat(caller, Fd::CWD, path, result, Flags(AT_SYMLINK_NOFOLLOW))
}

pub(super) fn fstat(caller: &mut Caller<'_>, fd: Fd, result: Ptr<Stat>) -> Outcome {
    // `AT_FDCWD` means the working directory only to the calls that end in `at`.
    require(fd != Fd::CWD, Errno::BADF)?;
    newfstatat(caller, fd, Text(0), result, Flags(AT_EMPTY_PATH))
}

pub(super) fn newfstatat(
    caller: &mut Caller<'_>,
    base: Fd,
    path: Text,
    result: Ptr<Stat>,
    flags: StatFlags,
) -> Outcome {
    let status = find_status(caller, base, path, flags.0)?;
    let stat = Stat {
        device: status.key.device.into(),
        inode: status.key.inode,
        links: status.links.into(),
        mode: status.mode,
        user: status.user,
        group: status.group,
        special_device: status.minor.map_or(0, |minor| libc::makedev(1, minor)),
        size: status.len,
        block_size: PAGE_BYTES,
        blocks: status.count_blocks(),
        accessed: status.accessed.into(),
        modified: status.modified.into(),
        changed: status.changed.into(),
        ..Stat::zeroed()
    };
    caller.store(result, stat)
}

pub(super) fn statx(
    caller: &mut Caller<'_>,
    base: Fd,
    path: Text,
    flags: StatFlags,
    _wanted: u32,
    result: Ptr<Statx>,
) -> Outcome {
    let status = find_status(caller, base, path, flags.0)?;
    let statx = Statx {
        mask: libc::STATX_BASIC_STATS | libc::STATX_BTIME,
        block_size: PAGE_BYTES as u32,
        links: status.links,
        user: status.user,
        group: status.group,
        mode: status.mode,
        inode: status.key.inode,
        size: status.len,
        blocks: status.count_blocks(),
        accessed: status.accessed.into(),
        // The simulated disk keeps no time of creation.
        born: status.changed.into(),
        changed: status.changed.into(),
        modified: status.modified.into(),
        special_major: status.minor.is_some().into(),
        special_minor: status.minor.unwrap_or(0),
        minor: status.key.device,
        ..Statx::zeroed()
    };
    caller.store(result, statx)
}

pub(super) fn statfs(caller: &mut Caller<'_>, path: Text, result: Ptr<Statfs>) -> Outcome {
    let found = caller.find(Fd::CWD, path, 0)?;
    store_file_system(caller, &found, result)
}

pub(super) fn fstatfs(caller: &mut Caller<'_>, fd: Fd, result: Ptr<Statfs>) -> Outcome {
    let found = Found::of(&*caller.any_file(fd)?);
    store_file_system(caller, &found, result)
}

/// Every disk is large and nearly empty. A fault that fills it shows only at a sync.
fn store_file_system(caller: &mut Caller<'_>, found: &Found, result: Ptr<Statfs>) -> Outcome {
    let kind = match found.node.entry() {
        None if found.path.starts_with("/proc") => libc::PROC_SUPER_MAGIC,
        None if found.path.starts_with("/sys") => libc::SYSFS_MAGIC,
        None if found.path.starts_with("/dev") => libc::TMPFS_MAGIC,
        _ => libc::EXT4_SUPER_MAGIC,
    };
    let room = caller.vfs().find_room()?;
    // A fault that fills the disk does not concern `/proc`, `/sys` or `/dev`.
    let room = room.filter(|_| kind == libc::EXT4_SUPER_MAGIC);
    let free = room.map_or(BLOCKS - BLOCKS / 16, |bytes| bytes / PAGE_BYTES);
    let facts = Statfs {
        kind: kind as u64,
        block_size: PAGE_BYTES,
        blocks: BLOCKS,
        free_blocks: free,
        available_blocks: free,
        files: BLOCKS,
        free_files: free,
        name_max: 255,
        fragment_size: PAGE_BYTES,
        // Without this flag, the C library looks for the others in `/proc/mounts`.
        flags: 0x20,
        ..Statfs::zeroed()
    };
    caller.store(result, facts)
}

type Access = Flags<{ libc::R_OK | libc::W_OK | libc::X_OK }>;

pub(super) fn access(caller: &mut Caller<'_>, path: Text, access: Access) -> Outcome {
    faccessat2(caller, Fd::CWD, path, access, Flags(0))
}

pub(super) fn faccessat(caller: &mut Caller<'_>, base: Fd, path: Text, access: Access) -> Outcome {
    faccessat2(caller, base, path, access, Flags(0))
}

pub(super) fn faccessat2(
    caller: &mut Caller<'_>,
    base: Fd,
    path: Text,
    access: Access,
    flags: Flags<{ AT_SYMLINK_NOFOLLOW | AT_EMPTY_PATH | libc::AT_EACCESS }>,
) -> Outcome {
    require(
        find_status(caller, base, path, flags.0)?.allows(access.0),
        Errno::ACCESS,
    )?;
    Ok(0)
}

/// Also for the calls that list them. Tools ask this of every file, and expect that answer of some file systems.
pub(super) fn getxattr(_: &mut Caller<'_>) -> Outcome {
    crate::outcome::fail(Errno::OPNOTSUPP)
}

pub(super) fn umask(caller: &mut Caller<'_>, mask: u32) -> Outcome {
    Ok(std::mem::replace(&mut caller.process().umask, mask & 0o777).into())
}

pub(super) fn chmod(caller: &mut Caller<'_>, path: Text, mode: u32) -> Outcome {
    fchmodat2(caller, Fd::CWD, path, mode, Flags(0))
}

pub(super) fn fchmod(caller: &mut Caller<'_>, fd: Fd, mode: u32) -> Outcome {
    // open(2): `fchmod` refuses a descriptor of `O_PATH`, which `AT_EMPTY_PATH` would accept.
    caller.file(fd)?;
    fchmodat2(caller, fd, Text(0), mode, Flags(AT_EMPTY_PATH))
}

pub(super) fn fchmodat(caller: &mut Caller<'_>, base: Fd, path: Text, mode: u32) -> Outcome {
    fchmodat2(caller, base, path, mode, Flags(0))
}

pub(super) fn fchmodat2(caller: &mut Caller<'_>, base: Fd, path: Text, mode: u32, flags: PathFlags) -> Outcome {
    let found = caller.find(base, path, flags.0)?;
    announce_attributes(caller, &found);
    let node = found.node;
    let permissions = mode & 0o7777;
    if let Some(entry) = node.entry() {
        caller
            .vfs()
            .change_disk(async |files| files.set_mode(&entry, permissions).await)?;
    } else if let Node::File(Content::Memory(file)) = node {
        file.mode.set(permissions);
    }
    Ok(0)
}

fn announce_attributes(caller: &mut Caller<'_>, found: &Found) {
    let event = libc::IN_ATTRIB | found.kind_for_watchers();
    caller.watchers().announce(&found.path, event);
}

pub(super) fn chown(caller: &mut Caller<'_>, path: Text, user: u32, group: u32) -> Outcome {
    fchownat(caller, Fd::CWD, path, user, group, Flags(0))
}

pub(super) fn fchown(caller: &mut Caller<'_>, fd: Fd, user: u32, group: u32) -> Outcome {
    caller.file(fd)?;
    fchownat(caller, fd, Text(0), user, group, Flags(AT_EMPTY_PATH))
}

pub(super) fn fchownat(
    caller: &mut Caller<'_>,
    base: Fd,
    path: Text,
    user: u32,
    group: u32,
    flags: PathFlags,
) -> Outcome {
    let found = caller.find(base, path, flags.0)?;
    super::users::allow_ids(caller, &[user, group]).inspect(|_| announce_attributes(caller, &found))
}

pub(super) fn utime(caller: &mut Caller<'_>, path: Text, seconds: Ptr<[i64; 2]>) -> Outcome {
    let times = caller.load_unless_null(seconds)?.map(|both| {
        both.map(|seconds| Timespec {
            seconds,
            nanoseconds: 0,
        })
    });
    set_times(caller, Fd::CWD, path, times, 0)
}

pub(super) fn utimes(caller: &mut Caller<'_>, path: Text, times: Ptr<[Timeval; 2]>) -> Outcome {
    futimesat(caller, Fd::CWD, path, times)
}

pub(super) fn futimesat(caller: &mut Caller<'_>, base: Fd, path: Text, times: Ptr<[Timeval; 2]>) -> Outcome {
    let convert = |time: Timeval| Timespec {
        seconds: time.seconds,
        nanoseconds: time.microseconds.saturating_mul(1_000),
    };
    let times = caller.load_unless_null(times)?.map(|both| both.map(convert));
    set_times(caller, base, path, times, 0)
}

pub(super) fn utimensat(
    caller: &mut Caller<'_>,
    base: Fd,
    path: Text,
    times: Ptr<[Timespec; 2]>,
    flags: PathFlags,
) -> Outcome {
    let times = caller.load_unless_null(times)?;
    set_times(caller, base, path, times, flags.0)
}

/// `times` are those of the last access and of the last change, or `None` for now.
fn set_times(caller: &mut Caller<'_>, base: Fd, path: Text, times: Option<[Timespec; 2]>, flags: i32) -> Outcome {
    // A null path stands for the descriptor itself.
    let flags = if path.0 == 0 { flags | AT_EMPTY_PATH } else { flags };
    let found = caller.find(base, path, flags)?;
    let now = caller.clock().read(Timeline::Wall);
    let choose = |index: usize| match times.map(|both| both[index]) {
        // utimensat(2): two special values of the nanoseconds mean "leave it" and "now". The seconds are then ignored.
        Some(time) if time.nanoseconds == libc::UTIME_OMIT => Ok(None),
        Some(time) if time.nanoseconds != libc::UTIME_NOW => {
            let seconds = time.seconds.max(0);
            Timespec { seconds, ..time }.to_duration().map(Some)
        }
        _ => Ok(Some(now)),
    };
    let accessed = choose(0)?.map(FileTime::Set);
    let modified = choose(1)?.map(FileTime::Set);
    announce_attributes(caller, &found);
    if let Some(entry) = found.node.entry() {
        caller.vfs().set_times(&entry, accessed, modified);
    }
    Ok(0)
}
