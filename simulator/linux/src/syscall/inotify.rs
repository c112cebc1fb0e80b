//! The calls that watch files for changes.

use super::arguments::{Flags, Text};
use super::caller::Caller;
use crate::fd::File;
use crate::fd::inotify::Inotify;
use crate::fd::table::Fd;
use crate::fs::{Found, Node};
use crate::outcome::{Outcome, fail, require};
use libc::{IN_DONT_FOLLOW, IN_MASK_ADD, IN_MASK_CREATE, IN_ONLYDIR, O_CLOEXEC, O_NONBLOCK};
use rustix::io::Errno;

/// These are only ever reported, but Linux lets a program ask for them.
const WITHOUT_EFFECT: u32 = libc::IN_UNMOUNT | libc::IN_Q_OVERFLOW | libc::IN_IGNORED | libc::IN_ISDIR;
const OPTIONS: u32 =
    IN_ONLYDIR | IN_DONT_FOLLOW | libc::IN_EXCL_UNLINK | IN_MASK_ADD | IN_MASK_CREATE | libc::IN_ONESHOT;

pub(super) fn inotify_init(caller: &mut Caller<'_>) -> Outcome {
    inotify_init1(caller, Flags(0))
}

pub(super) fn inotify_init1(caller: &mut Caller<'_>, flags: Flags<{ O_CLOEXEC | O_NONBLOCK }>) -> Outcome {
    let instance = File::Inotify(Inotify::default());
    let open = caller.open(instance, flags.0);
    caller.files().watchers.add(&open);
    caller.install_from(0, open, flags.has(O_CLOEXEC))
}

pub(super) fn inotify_add_watch(caller: &mut Caller<'_>, fd: Fd, path: Text, mask: u32) -> Outcome {
    let is_known = mask & !(libc::IN_ALL_EVENTS | OPTIONS | WITHOUT_EFFECT) == 0;
    // inotify_add_watch(2): `IN_MASK_ADD` together with `IN_MASK_CREATE` gives `EINVAL`.
    let is_contradictory = mask & IN_MASK_ADD != 0 && mask & IN_MASK_CREATE != 0;
    require(mask != 0 && is_known && !is_contradictory, Errno::INVAL)?;
    let open = caller.file(fd)?;
    require(matches!(*open.file.borrow(), File::Inotify(_)), Errno::INVAL)?;
    let place = caller.place(Fd::CWD, path)?;
    let Found { node, path } = caller.look_up(&place, mask & IN_DONT_FOLLOW == 0)?;
    // Changes are announced by their paths without links.
    let path = if node.entry().is_some() { path } else { place.absolute };
    let path = caller.process().mounts.to_global(&path);
    require(
        mask & IN_ONLYDIR == 0 || matches!(node, Node::Directory(_)),
        Errno::NOTDIR,
    )?;
    match &mut *open.file.borrow_mut() {
        File::Inotify(inotify) => inotify.add_watch(path, mask).map(i64::from),
        _ => unreachable!("that was checked"),
    }
}

pub(super) fn inotify_rm_watch(caller: &mut Caller<'_>, fd: Fd, watch: i32) -> Outcome {
    let open = caller.file(fd)?;
    let File::Inotify(inotify) = &mut *open.file.borrow_mut() else {
        return fail(Errno::INVAL);
    };
    require(inotify.remove_watch(watch), Errno::INVAL)?;
    // inotify_rm_watch(2): the removal queues `IN_IGNORED`, which is an edge for `epoll`.
    open.changes.note();
    Ok(0)
}
