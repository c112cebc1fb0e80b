//! The calls that open and create files.

use super::arguments::{Flags, Text};
use super::caller::Caller;
use crate::fd::pipe::{Pipe, PipeEnd};
use crate::fd::table::Fd;
use crate::fd::{File, OpenFile};
use crate::fs::directory::OpenDirectory;
use crate::fs::path::Place;
use crate::fs::regular::{Content, Regular};
use crate::fs::{Found, Node};
use crate::outcome::{Outcome, Restart, fail, require, unsupported};
use crate::thread::Wait;
use libc::{O_ACCMODE, O_CREAT, O_EXCL, O_PATH, O_RDONLY, O_TRUNC, O_WRONLY};
use rustix::io::Errno;
use std::rc::{Rc, Weak};

/// Linux sets this flag for every file. The C library has 0 for it, since it needs none.
const O_LARGEFILE: i32 = 0o100_000;
/// The flags that mean anything beside `O_PATH`.
const WITH_PATH: i32 = O_PATH | libc::O_CLOEXEC | libc::O_DIRECTORY | libc::O_NOFOLLOW;

pub(super) fn open(caller: &mut Caller<'_>, path: Text, flags: i32, mode: u32) -> Outcome {
    openat(caller, Fd::CWD, path, flags, mode)
}

pub(super) fn creat(caller: &mut Caller<'_>, path: Text, mode: u32) -> Outcome {
    openat(caller, Fd::CWD, path, O_CREAT | O_WRONLY | O_TRUNC, mode)
}

/// Unlike other calls, this one ignores flags that Linux does not know.
pub(super) fn openat(caller: &mut Caller<'_>, base: Fd, path: Text, flags: i32, mode: u32) -> Outcome {
    // The call is being made again, after a wait for the other end of a FIFO. Its own end is open already.
    if let Some((_, fifo)) = caller.thread().progress.file.clone() {
        return finish_opening_fifo(caller, fifo, flags);
    }
    // open(2): with `O_PATH`, all but three other flags are ignored.
    let flags = if flags & O_PATH == 0 {
        flags | O_LARGEFILE
    } else {
        flags & WITH_PATH
    };
    let place = caller.place(base, path)?;
    // Without a free descriptor, the call must fail before it creates or empties a file.
    caller.find_free(0)?;
    // `O_TMPFILE` has two bits, and one of them is `O_DIRECTORY`.
    if flags & libc::O_TMPFILE == libc::O_TMPFILE {
        return open_nameless(caller, &place, flags & !libc::O_TMPFILE, mode);
    }
    caller.intercept_open(&place, flags)?;
    let (found, is_new) = if flags & (O_ACCMODE | O_TRUNC | O_CREAT) == 0 {
        (caller.look_up(&place, flags & libc::O_NOFOLLOW == 0)?, false)
    } else {
        let mode = libc::S_IFREG | caller.apply_umask(mode);
        caller.vfs().find_for_change(&place, flags, mode)?
    };
    open_node(caller, found, flags, is_new)
}

fn open_nameless(caller: &mut Caller<'_>, folder: &Place, flags: i32, mode: u32) -> Outcome {
    // open(2): `O_TMPFILE` needs write access.
    require(flags & O_ACCMODE != O_RDONLY && flags & O_CREAT == 0, Errno::INVAL)?;
    let found = caller.look_up(folder, true)?;
    let Node::Directory(folder) = &found.node else {
        return fail(Errno::NOTDIR);
    };
    let mode = libc::S_IFREG | caller.apply_umask(mode);
    let file = caller.vfs().create_nameless(folder, mode)?;
    let found = Found {
        path: format!("{}/#{} (deleted)", found.path.trim_end_matches('/'), file.inode()),
        node: Node::File(Content::Disk(file)),
    };
    open_node(caller, found, flags, true)
}

/// Creates a file of any kind, which must not exist.
pub(super) fn create_node(caller: &mut Caller<'_>, place: &Place, mode: u32) -> Outcome<Found> {
    let (found, _) = caller.vfs().find_for_change(place, O_CREAT | O_EXCL, mode)?;
    Ok(found)
}

fn open_node(caller: &mut Caller<'_>, Found { node, path }: Found, flags: i32, is_new: bool) -> Outcome {
    let writes = flags & (O_ACCMODE | O_TRUNC) != 0;
    let content = match node {
        Node::Directory(_) if writes || flags & O_CREAT != 0 => return fail(Errno::ISDIR),
        Node::Directory(folder) => {
            caller.watchers().announce(&path, libc::IN_OPEN | libc::IN_ISDIR);
            let mounts = caller.process().mounts.clone();
            return caller.install(File::Directory(OpenDirectory::new(folder, mounts)), flags);
        }
        _ if flags & libc::O_DIRECTORY != 0 => return fail(Errno::NOTDIR),
        // Through `/proc`, this may be what another descriptor has open. Each is told of errors by itself.
        Node::File(Content::Disk(file)) => Content::Disk(caller.vfs().reopen(&file)),
        Node::File(content) => content,
        Node::Device(device) => {
            device.prepare_opener(&caller.thread().tracee);
            return caller.install(File::Device(device), flags);
        }
        _ if flags & O_PATH != 0 => return caller.install(File::Blank, flags),
        Node::Pipe(pipe) => return caller.install(File::Pipe(PipeEnd::new(&pipe, flags)), flags),
        // open(2): a link is found here only with `O_NOFOLLOW`, which gives `ELOOP`.
        Node::Link(_) => return fail(Errno::LOOP),
        Node::Anonymous { .. } => return fail(Errno::NXIO),
    };
    if flags & O_PATH == 0 {
        let status = caller.vfs().find_status(&Node::File(content.clone()));
        require(!status.is(libc::S_IFLNK), Errno::LOOP)?;
        let reading = if flags & O_ACCMODE == O_WRONLY { 0 } else { libc::R_OK };
        let writing = if writes { libc::W_OK } else { 0 };
        // Linux lets a process raise these. The other files of `/proc` that servers write need privileges.
        if writes && matches!(content, Content::Text(_)) && path.contains("/oom_") {
            return unsupported(
                Errno::ACCESS,
                "a process cannot change its score for the OOM killer. Turn that option off",
            );
        }
        // Whoever creates a file may use it, whatever its mode says.
        require(is_new || status.allows(reading | writing), Errno::ACCESS)?;
        // open(2): a Unix socket cannot be opened by its path.
        require(!status.is(libc::S_IFSOCK), Errno::NXIO)?;
        if status.is(libc::S_IFIFO) {
            caller.vfs().claim_endpoint(status.key, "FIFO")?;
            return open_fifo(caller, status.key.inode, flags);
        }
        caller.vfs().open_content(&content, flags)?;
    }
    caller.watchers().announce(&path, libc::IN_OPEN);

    if flags & O_TRUNC != 0 {
        caller.vfs().truncate_opened(&content, &path, is_new)?;
    }
    let regular = Regular {
        content,
        path,
        mounts: caller.process().mounts.clone(),
        position: 0,
    };
    caller.install(File::Regular(regular), flags)
}

fn open_fifo(caller: &mut Caller<'_>, inode: u64, flags: i32) -> Outcome {
    let fifos = &mut caller.files().fifos;
    // fifo(7): all who have a FIFO open share one pipe, whose bytes end with the last of them.
    let pipe = fifos
        .get(&inode)
        .and_then(Weak::upgrade)
        .unwrap_or_else(|| Pipe::new(inode));
    fifos.insert(inode, Rc::downgrade(&pipe));
    let may_wait = flags & libc::O_NONBLOCK == 0;
    // fifo(7): an open for writing that may not wait fails with `ENXIO` unless there is a reader.
    require(
        may_wait || flags & O_ACCMODE != O_WRONLY || pipe.borrow().readers > 0,
        Errno::NXIO,
    )?;
    let open = caller.open(File::Pipe(PipeEnd::new(&pipe, flags)), flags);
    caller.wake_for_peers();
    finish_opening_fifo(caller, open, flags)
}

/// Waits until the other end has been opened. Meanwhile this end counts as open, although it has no descriptor.
fn finish_opening_fifo(caller: &mut Caller<'_>, open: Rc<OpenFile>, flags: i32) -> Outcome {
    let has_met_other = match (&*open.file.borrow(), flags & O_ACCMODE) {
        (File::Pipe(end), O_RDONLY) => end.has_met_writer(),
        (File::Pipe(end), O_WRONLY) => end.has_met_reader(),
        // fifo(7): on Linux, an open for both reading and writing never waits.
        _ => true,
    };
    if has_met_other || !open.blocks() {
        return caller.install_from(0, open, flags & libc::O_CLOEXEC != 0);
    }
    caller.thread().progress.file = Some((Fd::CWD, open));
    caller.block(Wait::Peer, Restart::IfAsked)
}

pub(super) fn mknod(caller: &mut Caller<'_>, path: Text, mode: u32) -> Outcome {
    mknodat(caller, Fd::CWD, path, mode)
}

pub(super) fn mknodat(caller: &mut Caller<'_>, base: Fd, path: Text, mode: u32) -> Outcome {
    let kind = match mode & libc::S_IFMT {
        // mknod(2): a type of zero means a regular file.
        0 => libc::S_IFREG,
        kind @ (libc::S_IFREG | libc::S_IFIFO | libc::S_IFSOCK) => kind,
        // mknod(2): a device needs a privilege, and a directory needs `mkdir`.
        libc::S_IFCHR | libc::S_IFBLK | libc::S_IFDIR => return fail(Errno::PERM),
        _ => return fail(Errno::INVAL),
    };
    let place = caller.place(base, path)?;
    let mode = kind | caller.apply_umask(mode);
    create_node(caller, &place, mode).map(|_| 0)
}

const MFD_CLOEXEC: i32 = libc::MFD_CLOEXEC as i32;
const MFD_ALLOW_SEALING: i32 = libc::MFD_ALLOW_SEALING as i32;

pub(super) fn memfd_create(
    caller: &mut Caller<'_>,
    name: Text,
    flags: Flags<{ MFD_CLOEXEC | MFD_ALLOW_SEALING }>,
) -> Outcome {
    let file = caller.vfs().create_memory_file(0o777, 0)?;
    // memfd_create(2): without this flag, the file starts with `F_SEAL_SEAL`.
    if flags.has(MFD_ALLOW_SEALING) {
        file.seals.set(0);
    }
    let regular = Regular {
        path: format!("/memfd:{} (deleted)", caller.load_text(name)?),
        content: Content::Memory(file),
        mounts: caller.process().mounts.clone(),
        position: 0,
    };
    let closing = if flags.has(MFD_CLOEXEC) { libc::O_CLOEXEC } else { 0 };
    caller.install(File::Regular(regular), libc::O_RDWR | O_LARGEFILE | closing)
}
