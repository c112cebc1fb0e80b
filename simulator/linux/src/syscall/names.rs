//! The calls that create, rename, remove and list names, and those about the working directory.

use super::arguments::{Flags, Ptr, Text};
use super::caller::Caller;
use crate::fd::File;
use crate::fd::table::Fd;
use crate::fs::directory::DirectoryEntry;
use crate::fs::memory::MemoryFiles;
use crate::fs::path::Place;
use crate::fs::real::Visibility;
use crate::fs::{Folder, Found, Node};
use crate::intercept::FileOperation;
use crate::outcome::{Outcome, SyscallError, fail, require, unsupported};
use rustix::io::Errno;
use squall_base::spelling;
use squall_fs::{FileError, Files, Renaming};

/// What a `linux_dirent64` has before its name.
const HEADER_BYTES: usize = 19;

pub(super) fn mkdir(caller: &mut Caller<'_>, path: Text, mode: u32) -> Outcome {
    mkdirat(caller, Fd::CWD, path, mode)
}

pub(super) fn mkdirat(caller: &mut Caller<'_>, base: Fd, path: Text, mode: u32) -> Outcome {
    let place = caller.place(base, path)?;
    // Every machine has it, although the disk would let a program create it.
    require(place.absolute != "/tmp", Errno::EXIST)?;
    // mkdir(2): beside the permissions, Linux honours only the sticky bit.
    let mode = caller.apply_umask(mode & 0o1777);
    caller.intercept_new_name(FileOperation::MakeDirectory, &place)?;
    caller.vfs().create_on_disk(&place, async |files| {
        files.create_directory(place.base, &place.path, mode).await
    })?;
    caller.watchers().announce_creation(&place.absolute, libc::IN_ISDIR);
    Ok(0)
}

pub(super) fn unlink(caller: &mut Caller<'_>, path: Text) -> Outcome {
    unlinkat(caller, Fd::CWD, path, Flags(0))
}

pub(super) fn rmdir(caller: &mut Caller<'_>, path: Text) -> Outcome {
    unlinkat(caller, Fd::CWD, path, Flags(libc::AT_REMOVEDIR))
}

pub(super) fn unlinkat(caller: &mut Caller<'_>, base: Fd, path: Text, flags: Flags<{ libc::AT_REMOVEDIR }>) -> Outcome {
    let place = caller.place(base, path)?;
    if matches!(caller.vfs().find_on_disk(&place), Ok(Some(_))) {
        caller.intercept_file(FileOperation::Remove, &place.absolute)?;
    }
    let removed = caller.vfs().change_disk(async |files| match flags.0 {
        0 => files.remove_file(place.base, &place.path).await,
        _ => files.remove_directory(place.base, &place.path).await,
    });
    // The simulated disk lacks the name, but it may be one in `/dev/shm`, or that of a real file.
    if matches!(removed, Err(SyscallError::Failed(Errno::NOENT))) {
        let named = &mut caller.files().memory.named;
        if MemoryFiles::name_of(&place.absolute)
            .and_then(|name| named.remove(name))
            .is_none()
        {
            return explain_absence(caller, &place);
        }
    } else {
        removed?;
    }
    let kind = if flags.has(libc::AT_REMOVEDIR) {
        libc::IN_ISDIR
    } else {
        0
    };
    caller.watchers().announce_removal(&place.absolute, kind);
    note_if_uncovered(caller, &place);
    Ok(0)
}

/// The disk keeps no record of a name that is gone, so it cannot go on hiding a real file that it had replaced.
fn note_if_uncovered(caller: &mut Caller<'_>, place: &Place) {
    if !caller.vfs().sees_real(&place.absolute) {
        return;
    }
    let files = &caller.files().real;
    let is_file = |(_, real): (String, String)| spelling::to_path(&real).is_file();
    if files.classify(&place.absolute) == Visibility::Declared && files.locate(&place.absolute, true).is_ok_and(is_file)
    {
        caller.note_ignored("a real file has that name too, and shows again. Give the host a copy on its disk");
    }
}

/// Fails a call that would change a name which the simulated disk lacks.
fn explain_absence(caller: &mut Caller<'_>, place: &Place) -> Outcome {
    let is_declared = caller.files().real.classify(&place.absolute) == Visibility::Declared;
    if is_declared && caller.vfs().look_beyond_disk(place, false).is_ok() {
        return fail(Errno::ROFS);
    }
    fail(Errno::NOENT)
}

pub(super) fn rename(caller: &mut Caller<'_>, from: Text, to: Text) -> Outcome {
    renameat2(caller, Fd::CWD, from, Fd::CWD, to, Flags(0))
}

pub(super) fn renameat(caller: &mut Caller<'_>, from_base: Fd, from: Text, to_base: Fd, to: Text) -> Outcome {
    renameat2(caller, from_base, from, to_base, to, Flags(0))
}

const NO_REPLACE: i32 = libc::RENAME_NOREPLACE as i32;
const EXCHANGE: i32 = libc::RENAME_EXCHANGE as i32;

pub(super) fn renameat2(
    caller: &mut Caller<'_>,
    from_base: Fd,
    from: Text,
    to_base: Fd,
    to: Text,
    flags: Flags<{ NO_REPLACE | EXCHANGE }>,
) -> Outcome {
    let from = caller.place(from_base, from)?;
    let to = caller.place(to_base, to)?;
    let how = match flags.0 {
        0 => Renaming::Replaces,
        NO_REPLACE => Renaming::Fails,
        EXCHANGE => Renaming::Exchanges,
        _ => return fail(Errno::INVAL),
    };
    let rename = async |files: &Files| files.rename((from.base, &from.path), (to.base, &to.path), how).await;

    if matches!(caller.vfs().find_on_disk(&from), Ok(Some(_))) {
        // rename(2): `/dev/shm` is another file system, so programs get `EXDEV`, and copy instead.
        require(MemoryFiles::name_of(&to.absolute).is_none(), Errno::XDEV)?;
        caller.intercept_file(FileOperation::Rename { to: &to.absolute }, &from.absolute)?;
        caller.vfs().create_on_disk(&to, rename)?;
    } else {
        // Linux looks for both folders before it looks at a name, so the error may be another.
        return match caller.vfs().change_disk(rename) {
            Err(SyscallError::Failed(Errno::NOENT))
                if how == Renaming::Exchanges && caller.look_up(&from, false).is_ok() =>
            {
                unsupported(
                    Errno::INVAL,
                    "only the simulated disk can exchange two names. Rename one after the other",
                )
            }
            Err(SyscallError::Failed(Errno::NOENT)) => {
                rename_in_memory(caller, &from, &to, how == Renaming::Fails, false)
            }
            result => result.map(|()| 0),
        };
    }
    if how == Renaming::Exchanges {
        // No real path has a zero byte.
        let aside = format!("{}\0", to.absolute);
        caller.change_paths(&to.absolute, &aside);
        follow_rename(caller, &from, &to);
        caller.change_paths(&aside, &from.absolute);
    } else {
        follow_rename(caller, &from, &to);
        note_if_uncovered(caller, &from);
    }
    Ok(0)
}

/// Tells all who know a file by its path of the new one.
fn follow_rename(caller: &mut Caller<'_>, from: &Place, to: &Place) {
    caller.change_paths(&from.absolute, &to.absolute);
    if caller.watchers().has_audience() {
        let kind = caller.look_up(to, false).map_or(0, |found| found.kind_for_watchers());
        caller.watchers().announce_renaming(&from.absolute, &to.absolute, kind);
    }
}

/// Gives a file of `/dev/shm` another name there, and takes its old one unless it `keeps` that.
fn rename_in_memory(caller: &mut Caller<'_>, from: &Place, to: &Place, must_be_new: bool, keeps: bool) -> Outcome {
    let named = &mut caller.files().memory.named;
    let Some((old, file)) =
        MemoryFiles::name_of(&from.absolute).and_then(|name| Some((name, named.get(name)?.clone())))
    else {
        return explain_absence(caller, from);
    };
    let Some(new) = MemoryFiles::name_of(&to.absolute) else {
        return fail(Errno::XDEV);
    };
    require(!must_be_new || !named.contains_key(new), Errno::EXIST)?;
    if !keeps {
        named.remove(old);
    }
    named.insert(new.to_owned(), file);
    if keeps {
        caller.watchers().announce_creation(&to.absolute, 0);
    } else {
        follow_rename(caller, from, to);
    }
    Ok(0)
}

pub(super) fn link(caller: &mut Caller<'_>, from: Text, to: Text) -> Outcome {
    linkat(caller, Fd::CWD, from, Fd::CWD, to, Flags(0))
}

pub(super) fn linkat(
    caller: &mut Caller<'_>,
    from_base: Fd,
    from: Text,
    to_base: Fd,
    to: Text,
    flags: Flags<{ libc::AT_SYMLINK_FOLLOW | libc::AT_EMPTY_PATH }>,
) -> Outcome {
    // Unlike other calls, this one follows a link only on request.
    let following = if flags.has(libc::AT_SYMLINK_FOLLOW) {
        0
    } else {
        libc::AT_SYMLINK_NOFOLLOW
    };
    let found = caller.find(from_base, from, flags.0 & libc::AT_EMPTY_PATH | following)?;
    let to = caller.place(to_base, to)?;
    let is_to_memory = MemoryFiles::name_of(&to.absolute).is_some();
    match found.node.entry() {
        Some(entry) if !is_to_memory => {
            create_name(caller, &to, async |files| files.link(&entry, to.base, &to.path).await)?;
            caller.watchers().announce(&found.path, libc::IN_ATTRIB);
            Ok(0)
        }
        // link(2): a directory cannot have a second name.
        _ if matches!(found.node, Node::Directory(_)) => fail(Errno::PERM),
        // `sem_open` needs this.
        None if MemoryFiles::name_of(&found.path).is_some() => {
            rename_in_memory(caller, &Place::new(&Folder::root(), &found.path)?, &to, true, true)
        }
        _ => fail(Errno::XDEV),
    }
}

pub(super) fn symlink(caller: &mut Caller<'_>, target: Text, path: Text) -> Outcome {
    symlinkat(caller, target, Fd::CWD, path)
}

pub(super) fn symlinkat(caller: &mut Caller<'_>, target: Text, base: Fd, path: Text) -> Outcome {
    let target = caller.load_text(target)?;
    // symlink(2): the target need not exist, but must not be empty.
    require(!target.is_empty(), Errno::NOENT)?;
    let place = caller.place(base, path)?;
    if MemoryFiles::name_of(&place.absolute).is_some() {
        return unsupported(Errno::PERM, "`/dev/shm` has no symbolic links. Make it on the disk");
    }
    create_name(caller, &place, async |files| {
        files.create_link(place.base, &place.path, &target).await
    })
}

/// Makes a link of either kind.
fn create_name(caller: &mut Caller<'_>, place: &Place, work: impl AsyncFn(&Files) -> Result<(), FileError>) -> Outcome {
    // The disk does not know of the real files and the kernel's.
    require(caller.look_up(place, false).is_err(), Errno::EXIST)?;
    caller.intercept_new_name(FileOperation::Link, place)?;
    caller.vfs().create_on_disk(place, work)?;
    caller.watchers().announce_creation(&place.absolute, 0);
    Ok(0)
}

pub(super) fn readlink(caller: &mut Caller<'_>, path: Text, buffer: Ptr<u8>, room: i32) -> Outcome {
    readlinkat(caller, Fd::CWD, path, buffer, room)
}

pub(super) fn readlinkat(caller: &mut Caller<'_>, base: Fd, path: Text, buffer: Ptr<u8>, room: i32) -> Outcome {
    require(room > 0, Errno::INVAL)?;
    // An empty path stands for a link that was opened with `O_PATH`.
    let is_empty = caller.load_text(path)?.is_empty();
    require(!is_empty || base != Fd::CWD, Errno::NOENT)?;
    let node = caller
        .find(base, path, libc::AT_SYMLINK_NOFOLLOW | libc::AT_EMPTY_PATH)?
        .node;
    let on_disk = node.entry().and_then(|entry| caller.vfs().read_link(&entry));
    let ((Node::Link(target), _) | (_, Some(target))) = (node, on_disk) else {
        // readlink(2): a file that is no link gives `EINVAL`.
        return fail(if is_empty { Errno::NOENT } else { Errno::INVAL });
    };
    let target = spelling::to_bytes(&target);
    // readlink(2): the target is cut silently, and gets no final zero.
    caller.store_bytes(buffer, &target[..target.len().min(room as usize)])
}

pub(super) fn getdents64(caller: &mut Caller<'_>, fd: Fd, buffer: Ptr<u8>, room: u32) -> Outcome {
    let open = caller.file(fd)?;
    let File::Directory(directory) = &mut *open.file.borrow_mut() else {
        return fail(Errno::NOTDIR);
    };
    let mut bytes = Vec::new();
    // One more than can fit, so that none is skipped.
    let most = room as usize / HEADER_BYTES + 1;
    for entry in caller.vfs().list_directory(directory, most) {
        let record = encode_entry(&entry);
        if bytes.len() + record.len() > room as usize {
            // getdents(2): a result of 0 means the end, so a buffer that is too small for one entry gives `EINVAL`.
            require(!bytes.is_empty(), Errno::INVAL)?;
            break;
        }
        bytes.extend(record);
        directory.position = entry.number + 1;
    }
    let event = libc::IN_ACCESS | libc::IN_ISDIR;
    caller.watchers().announce(&directory.folder.path, event);
    caller.store_bytes(buffer, &bytes)
}

/// Returns a `linux_dirent64`.
fn encode_entry(entry: &DirectoryEntry) -> Vec<u8> {
    let name = spelling::to_bytes(&entry.name);
    let len = (HEADER_BYTES + name.len() + 1).next_multiple_of(8);
    let mut record = Vec::with_capacity(len);
    record.extend(entry.inode.to_ne_bytes());
    // `d_off` is the position of the next entry, to which `seekdir` returns.
    record.extend((entry.number + 1).to_ne_bytes());
    record.extend((len as u16).to_ne_bytes());
    record.push(entry.kind);
    record.extend(name);
    record.resize(len, 0);
    record
}

pub(super) fn chdir(caller: &mut Caller<'_>, path: Text) -> Outcome {
    let found = caller.find(Fd::CWD, path, 0)?;
    enter(caller, found)
}

pub(super) fn fchdir(caller: &mut Caller<'_>, fd: Fd) -> Outcome {
    let found = Found::of(&*caller.any_file(fd)?);
    enter(caller, found)
}

fn enter(caller: &mut Caller<'_>, found: Found) -> Outcome {
    let Node::Directory(folder) = found.node else {
        return fail(Errno::NOTDIR);
    };
    caller.process().working_directory = folder;
    Ok(0)
}

pub(super) fn getcwd(caller: &mut Caller<'_>, buffer: Ptr<u8>, room: usize) -> Outcome {
    let folder = caller.process().working_directory.clone();
    let path = spelling::to_bytes(&format!("{}\0", folder.path));
    // A directory that has been removed has no path.
    require(
        caller.vfs().find_status(&Node::Directory(folder)).links > 0,
        Errno::NOENT,
    )?;
    require(path.len() <= room, Errno::RANGE)?;
    caller.store_bytes(buffer, &path)
}
