//! The calls that lock files.

use super::arguments::{Flags, Ptr};
use super::caller::Caller;
use crate::abi::Flock;
use crate::fd::table::Fd;
use crate::fd::{File, OpenFile};
use crate::fs::Found;
use crate::fs::locks::{Lock, Owner};
use crate::outcome::{Outcome, Restart, fail, require};
use crate::pid::Namespace;
use crate::thread::Wait;
use libc::{LOCK_EX, LOCK_NB, LOCK_SH, LOCK_UN};
use rustix::io::Errno;
use std::ops::Range;

pub(super) fn flock(
    caller: &mut Caller<'_>,
    fd: Fd,
    operation: Flags<{ LOCK_SH | LOCK_EX | LOCK_UN | LOCK_NB }>,
) -> Outcome {
    require(
        matches!(operation.0 & !LOCK_NB, LOCK_SH | LOCK_EX | LOCK_UN),
        Errno::INVAL,
    )?;
    let open = caller.file(fd)?;
    let lock = Lock {
        file: caller.vfs().identify(&Found::of(&open).node),
        owner: Owner::Description(open.id),
        bytes: None,
        is_exclusive: operation.has(LOCK_EX),
    };
    // A lock is converted by giving it up first, so it is gone even if the new one cannot be had.
    if caller.files().locks.unlock(&lock) {
        caller.wake_for_files();
    }
    if operation.has(LOCK_UN) {
        return Ok(0);
    }
    take(caller, lock, !operation.has(LOCK_NB))
}

/// The commands of `fcntl` that concern locks.
pub(super) fn lock_range(caller: &mut Caller<'_>, open: &OpenFile, command: i32, pointer: Ptr<Flock>) -> Outcome {
    let request = caller.load(pointer)?;
    let kind = i32::from(request.kind);
    let is_classic = command < libc::F_OFD_GETLK;
    // fcntl(2): a lock of an open file description must have 0 in `l_pid`.
    require(
        (libc::F_RDLCK..=libc::F_UNLCK).contains(&kind) && (is_classic || request.pid == 0),
        Errno::INVAL,
    )?;
    let lock = Lock {
        file: caller.vfs().identify(&Found::of(open).node),
        owner: if is_classic {
            Owner::Process(caller.pid)
        } else {
            Owner::Description(open.id)
        },
        bytes: Some(find_range(caller, open, &request)?),
        is_exclusive: kind == libc::F_WRLCK,
    };
    if matches!(command, libc::F_GETLK | libc::F_OFD_GETLK) {
        // fcntl(2): if nothing is in the way, only the type changes, to `F_UNLCK`.
        let unlocked = Flock {
            kind: libc::F_UNLCK as i16,
            ..request
        };
        let namespace = caller.pid.namespace;
        let answer = caller
            .files()
            .locks
            .find_obstacle(&lock)
            .map_or(unlocked, |it| describe(it, namespace));
        return caller.store(pointer, answer);
    } else if kind == libc::F_UNLCK {
        caller.files().locks.unlock(&lock);
        caller.wake_for_files();
        return Ok(0);
    }
    // fcntl(2): a read lock needs a file that is open for reading, and a write lock one that is open for writing.
    require(
        if lock.is_exclusive {
            open.is_writable()
        } else {
            open.is_readable()
        },
        Errno::BADF,
    )?;
    take(caller, lock, matches!(command, libc::F_SETLKW | libc::F_OFD_SETLKW))
}

fn find_range(caller: &mut Caller<'_>, open: &OpenFile, request: &Flock) -> Outcome<Range<u64>> {
    let origin = match (request.whence.into(), &*open.file.borrow()) {
        (libc::SEEK_CUR, File::Regular(regular)) => regular.position,
        (libc::SEEK_END, File::Regular(regular)) => caller.vfs().measure(&regular.content),
        (libc::SEEK_SET | libc::SEEK_CUR | libc::SEEK_END, _) => 0,
        _ => return fail(Errno::INVAL),
    };
    let Some(start) = origin.checked_add_signed(request.start) else {
        return fail(Errno::INVAL);
    };
    // A length of zero reaches to the end, however far the file grows. A negative one reaches back.
    match start.checked_add_signed(request.len) {
        _ if request.len == 0 => Ok(start..u64::MAX),
        Some(end) => Ok(start.min(end)..start.max(end)),
        None => fail(Errno::INVAL),
    }
}

fn describe(lock: &Lock, namespace: Namespace) -> Flock {
    let bytes = lock.bytes.clone().unwrap_or(0..u64::MAX);
    Flock {
        kind: if lock.is_exclusive {
            libc::F_WRLCK
        } else {
            libc::F_RDLCK
        } as i16,
        start: bytes.start as i64,
        len: if bytes.end == u64::MAX {
            0
        } else {
            (bytes.end - bytes.start) as i64
        },
        // fcntl(2): a lock of an open file description belongs to no process, and shows -1.
        pid: match lock.owner {
            Owner::Process(pid) => namespace.show(pid),
            Owner::Elsewhere(_, Some(_)) => 0,
            Owner::Description(_) | Owner::Elsewhere(_, None) => -1,
        },
        ..bytemuck::Zeroable::zeroed()
    }
}

fn take(caller: &mut Caller<'_>, lock: Lock, waits: bool) -> Outcome {
    let locks = &mut caller.files().locks;
    if locks.find_obstacle(&lock).is_none() {
        locks.lock(lock);
        // The new lock may have replaced a stronger one, for which others wait.
        caller.wake_for_files();
        return Ok(0);
    }
    require(waits, Errno::AGAIN)?;
    let awaited: Vec<Lock> = caller.threads().list_awaited_locks().cloned().collect();
    // fcntl(2): Linux detects deadlocks only among classic locks.
    require(!caller.files().locks.would_deadlock(&lock, &awaited), Errno::DEADLK)?;
    caller.block(Wait::Lock(lock), Restart::IfAsked)
}
