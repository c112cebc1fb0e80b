//! The calls that make, duplicate, close and control descriptors of any kind.

use super::arguments::{Flags, Ptr};
use super::caller::Caller;
use super::{locks, socket_options};
use crate::fd::eventfd::Eventfd;
use crate::fd::pipe::{Pipe, PipeEnd};
use crate::fd::table::Fd;
use crate::fd::{File, OpenFile};
use crate::fs::regular::Content;
use crate::fs::{Found, Node};
use crate::outcome::{Outcome, fail, require, unsupported};
use libc::{O_CLOEXEC, O_NONBLOCK};
use rustix::io::Errno;

/// The flags that `F_SETFL` changes.
const CHANGEABLE: i32 = libc::O_APPEND | O_NONBLOCK | libc::O_DIRECT | libc::O_NOATIME | libc::O_ASYNC;
const NO_SIGIO: &str = "a descriptor sends no signal when it is ready. Use `poll` or `epoll`";

const F_SETSIG: i32 = 10;
const F_SETOWN_EX: i32 = 15;
const F_GET_RW_HINT: i32 = 1_035;
const F_SET_FILE_RW_HINT: i32 = 1_038;

pub(super) fn pipe(caller: &mut Caller<'_>, fds: Ptr<[i32; 2]>) -> Outcome {
    pipe2(caller, fds, Flags(0))
}

pub(super) fn pipe2(
    caller: &mut Caller<'_>,
    fds: Ptr<[i32; 2]>,
    flags: Flags<{ O_CLOEXEC | O_NONBLOCK | libc::O_DIRECT }>,
) -> Outcome {
    if flags.has(libc::O_DIRECT) {
        return unsupported(Errno::INVAL, "a pipe cannot keep packets apart. Use a pair of sockets");
    }
    let pipe = Pipe::new(caller.make_inode());
    let ends =
        [libc::O_RDONLY, libc::O_WRONLY].map(|access| (File::Pipe(PipeEnd::new(&pipe, access)), access | flags.0));
    caller.install_pair(ends, fds)
}

pub(super) fn eventfd(caller: &mut Caller<'_>, count: u32) -> Outcome {
    eventfd2(caller, count, Flags(0))
}

pub(super) fn eventfd2(
    caller: &mut Caller<'_>,
    count: u32,
    flags: Flags<{ O_CLOEXEC | O_NONBLOCK | libc::EFD_SEMAPHORE }>,
) -> Outcome {
    let eventfd = Eventfd {
        count: count.into(),
        is_semaphore: flags.has(libc::EFD_SEMAPHORE),
    };
    caller.install(File::Eventfd(eventfd), flags.0 & !libc::EFD_SEMAPHORE | libc::O_RDWR)
}

pub(super) fn close(caller: &mut Caller<'_>, fd: Fd) -> Outcome {
    // close(2): a descriptor that is not open gives `EBADF`.
    caller.any_file(fd)?;
    caller.close(fd);
    Ok(0)
}

const CLOSE_RANGE_CLOEXEC: i32 = libc::CLOSE_RANGE_CLOEXEC as i32;
const CLOSE_RANGE_UNSHARE: i32 = libc::CLOSE_RANGE_UNSHARE as i32;

pub(super) fn close_range(
    caller: &mut Caller<'_>,
    first: u32,
    last: u32,
    flags: Flags<{ CLOSE_RANGE_CLOEXEC | CLOSE_RANGE_UNSHARE }>,
) -> Outcome {
    require(first <= last, Errno::INVAL)?;
    // With only one thread there is nothing to unshare, so the flag can be honoured.
    if flags.has(CLOSE_RANGE_UNSHARE) && caller.threads().list_of(caller.pid).count() > 1 {
        return unsupported(Errno::INVAL, "all threads of a process have the same descriptors");
    }
    let open = caller.process().descriptors.list().map(|(fd, _)| fd);
    for fd in open
        .filter(|fd| (first..=last).contains(&(fd.0 as u32)))
        .collect::<Vec<Fd>>()
    {
        if flags.has(CLOSE_RANGE_CLOEXEC) {
            set_close_on_exec(caller, fd, true)?;
        } else {
            caller.close(fd);
        }
    }
    Ok(0)
}

pub(super) fn dup(caller: &mut Caller<'_>, fd: Fd) -> Outcome {
    let open = caller.any_file(fd)?;
    caller.install_from(0, open, false)
}

pub(super) fn dup2(caller: &mut Caller<'_>, old: Fd, new: Fd) -> Outcome {
    // dup2(2): equal numbers do nothing but check the descriptor. `dup3` refuses them.
    if old == new {
        return caller.any_file(old).map(|_| new.0.into());
    }
    dup3(caller, old, new, Flags(0))
}

pub(super) fn dup3(caller: &mut Caller<'_>, old: Fd, new: Fd, flags: Flags<O_CLOEXEC>) -> Outcome {
    require(old != new, Errno::INVAL)?;
    require(
        u64::from(new.0 as u32) < caller.process().limit(libc::RLIMIT_NOFILE),
        Errno::BADF,
    )?;
    // dup2(2): if the old descriptor is bad, the new one is not closed.
    let open = caller.any_file(old)?;
    caller.close(new);
    caller.process().descriptors.replace(new, open, flags.has(O_CLOEXEC));
    Ok(new.0.into())
}

pub(super) fn fcntl(caller: &mut Caller<'_>, fd: Fd, command: i32, argument: u64) -> Outcome {
    let open = caller.any_file(fd)?;
    let number = argument as i32;
    match command {
        // fcntl(2): a number beyond the limit gives `EINVAL` here, and `EBADF` in `dup2`.
        libc::F_DUPFD | libc::F_DUPFD_CLOEXEC => {
            require(
                u64::from(number as u32) < caller.process().limit(libc::RLIMIT_NOFILE),
                Errno::INVAL,
            )?;
            caller.install_from(number, open, command == libc::F_DUPFD_CLOEXEC)
        }
        libc::F_GETFD => Ok(caller.process().descriptors.get(fd)?.closes_on_exec.into()),
        libc::F_SETFD => set_close_on_exec(caller, fd, number & libc::FD_CLOEXEC != 0),
        libc::F_GETFL => Ok(open.flags.get().into()),
        // open(2): a descriptor of `O_PATH` allows only the commands above.
        _ if open.has_flag(libc::O_PATH) => fail(Errno::BADF),
        // fcntl(2): the access mode and the flags of creation are ignored.
        libc::F_SETFL => set_flags(caller, &open, CHANGEABLE, number),
        libc::F_GETLK..=libc::F_SETLKW | libc::F_OFD_GETLK..=libc::F_OFD_SETLKW => {
            locks::lock_range(caller, &open, command, Ptr::new(argument))
        }
        libc::F_GETPIPE_SZ | libc::F_SETPIPE_SZ => {
            let File::Pipe(end) = &*open.file.borrow() else {
                return fail(Errno::BADF);
            };
            let pipe = &mut *end.pipe.borrow_mut();
            if command == libc::F_SETPIPE_SZ {
                pipe.set_capacity(number as u32 as usize)?;
            }
            // fcntl(2): both commands return the capacity, which may have been rounded up.
            Ok(pipe.capacity() as i64)
        }
        // An owner and a signal matter only with `O_ASYNC`, and the other commands are hints for the disk.
        libc::F_SETOWN | libc::F_GETOWN | F_SETSIG | F_SETOWN_EX | F_GET_RW_HINT..=F_SET_FILE_RW_HINT => Ok(0),
        libc::F_ADD_SEALS | libc::F_GET_SEALS => {
            let Node::File(Content::Memory(file)) = Found::of(&open).node else {
                return fail(Errno::INVAL);
            };
            if command == libc::F_GET_SEALS {
                return Ok(file.seals.get().into());
            }
            // fcntl(2): seals can only be added, and not even that after `F_SEAL_SEAL`.
            file.check_seals(libc::F_SEAL_SEAL)?;
            file.seals.update(|seals| seals | number);
            Ok(0)
        }
        libc::F_SETLEASE | libc::F_GETLEASE | libc::F_NOTIFY => {
            unsupported(Errno::INVAL, "files have no leases or notices. Use inotify")
        }
        _ => fail(Errno::INVAL),
    }
}

fn set_close_on_exec(caller: &mut Caller<'_>, fd: Fd, closes: bool) -> Outcome {
    caller.process().descriptors.get(fd)?.closes_on_exec = closes;
    Ok(0)
}

/// Gives the flags in `mask` the values that they have in `flags`.
fn set_flags(caller: &mut Caller<'_>, open: &OpenFile, mask: i32, flags: i32) -> Outcome {
    if mask & flags & libc::O_ASYNC != 0 {
        caller.note_ignored(NO_SIGIO);
    }
    open.flags.update(|old| old & !mask | flags & mask);
    Ok(0)
}

pub(super) fn ioctl(caller: &mut Caller<'_>, fd: Fd, request: u32, argument: Ptr<i32>) -> Outcome {
    let open = caller.file(fd)?;
    let request = u64::from(request);
    match request {
        libc::FIOCLEX | libc::FIONCLEX => set_close_on_exec(caller, fd, request == libc::FIOCLEX),
        libc::FIONBIO | libc::FIOASYNC => {
            let flag = if request == libc::FIONBIO {
                O_NONBLOCK
            } else {
                libc::O_ASYNC
            };
            let is_on = caller.load(argument)? != 0;
            set_flags(caller, &open, flag, if is_on { flag } else { 0 })
        }
        libc::FIONREAD => {
            let waiting = match &*open.file.borrow() {
                File::Socket(socket) => {
                    // tcp(7): a listening socket gives `EINVAL`.
                    require(!socket.is_listening(), Errno::INVAL)?;
                    socket.measure_input(&mut caller.network().sockets) as u64
                }
                File::Pipe(end) => end.pipe.borrow().measure_input() as u64,
                File::Inotify(inotify) => inotify.measure_input() as u64,
                File::Regular(it) => caller.vfs().measure(&it.content).saturating_sub(it.position),
                _ => return fail(Errno::NOTTY),
            };
            caller.store(argument, waiting as i32)
        }
        _ => match &*open.file.borrow() {
            File::Socket(socket) => socket_options::ioctl(caller, socket, request, argument),
            // glibc asks for a terminal's settings, and musl for its size. The kernel's `termios` has 36 bytes.
            File::Device(device) if device.seems_terminal() => match request {
                libc::TCGETS => caller.store(Ptr::new(argument.0), [0_u32; 9]),
                libc::TIOCGWINSZ => caller.store(Ptr::new(argument.0), [0_u16; 4]),
                _ => fail(Errno::NOTTY),
            },
            // Nothing else is a terminal, and no file can be cloned.
            _ => fail(Errno::NOTTY),
        },
    }
}
