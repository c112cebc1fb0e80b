//! The calls that copy from one file to another, without the program's memory.
//!
//! If one thread closes a descriptor on which another waits in `sendfile` or `splice`, that call may fail with `EBADF`,
//! where Linux would finish it.

use super::arguments::{Flags, Ptr};
use super::caller::{BYTES_MAX, Caller};
use super::io::{check_offset, sync_if_asked, write_regular};
use super::messages::{self, SendOptions};
use crate::fd::table::Fd;
use crate::fd::{File, IN, OUT, OpenFile};
use crate::outcome::{Outcome, SyscallError, fail, require};
use rustix::io::Errno;
use std::rc::Rc;

/// One end of a copy.
struct Side {
    fd: Fd,
    open: Rc<OpenFile>,
    /// Where the program keeps the offset, if the file's own position is not meant, and what it has there.
    offset_at: Ptr<i64>,
    offset: Option<u64>,
}

impl Side {
    fn new(caller: &mut Caller<'_>, fd: Fd, offset_at: Ptr<i64>) -> Outcome<Self> {
        let open = caller.file(fd)?;
        let offset = caller.load_unless_null(offset_at)?.map(check_offset).transpose()?;
        // splice(2): an offset for a file that cannot seek gives `ESPIPE`.
        require(
            offset.is_none() || matches!(*open.file.borrow(), File::Regular(_) | File::Device(_)),
            Errno::SPIPE,
        )?;
        Ok(Self {
            fd,
            open,
            offset_at,
            offset,
        })
    }

    fn is_regular(&self) -> bool {
        matches!(*self.open.file.borrow(), File::Regular(_))
    }

    fn is_pipe(&self) -> bool {
        matches!(*self.open.file.borrow(), File::Pipe(_))
    }

    /// Returns the next bytes, which stay until the side is [advanced](Self::advance).
    fn peek(&self, caller: &mut Caller<'_>, most: usize) -> Outcome<Vec<u8>> {
        match &mut *self.open.file.borrow_mut() {
            File::Regular(it) => caller
                .vfs()
                .read_content(&it.content, self.offset.unwrap_or(it.position), most),
            File::Pipe(end) => end.pipe.borrow().peek(most),
            File::Socket(socket) if socket.kind == libc::SOCK_STREAM => {
                messages::take(caller, socket, most, libc::MSG_PEEK).map(|received| received.bytes)
            }
            File::Device(device) => Ok(caller.vfs().read_device(*device, most)),
            _ => fail(Errno::INVAL),
        }
    }

    fn advance(&self, caller: &mut Caller<'_>, len: usize) -> Outcome<()> {
        match (&mut *self.open.file.borrow_mut(), self.offset) {
            // sendfile(2): with an offset, that is updated, and the file's own position stays.
            (_, Some(offset)) => _ = caller.store(self.offset_at, (offset + len as u64) as i64)?,
            (File::Regular(regular), None) => regular.position += len as u64,
            (File::Pipe(end), _) => end.pipe.borrow_mut().consume(len),
            (File::Socket(socket), _) => _ = messages::take(caller, socket, len, 0)?,
            _ => {}
        }
        Ok(())
    }
}

pub(super) fn sendfile(caller: &mut Caller<'_>, to: Fd, from: Fd, offset: Ptr<i64>, len: usize) -> Outcome {
    let from = Side::new(caller, from, offset)?;
    let to = Side::new(caller, to, Ptr::NULL)?;
    require(from.open.is_readable() && to.open.is_writable(), Errno::BADF)?;
    // sendfile(2): the source must be like a file unless the target is a pipe, and the target must not append.
    let has_pages = matches!(*from.open.file.borrow(), File::Regular(_) | File::Device(_));
    require(
        (has_pages || to.is_pipe()) && !to.open.has_flag(libc::O_APPEND),
        Errno::INVAL,
    )?;
    require(isize::try_from(len).is_ok(), Errno::INVAL)?;
    copy(caller, &from, &to, len, to.open.blocks())
}

const SPLICE_NONBLOCK: i32 = libc::SPLICE_F_NONBLOCK as i32;
/// The others are hints.
type SpliceFlags =
    Flags<{ SPLICE_NONBLOCK | (libc::SPLICE_F_MOVE | libc::SPLICE_F_MORE | libc::SPLICE_F_GIFT) as i32 }>;

pub(super) fn splice(
    caller: &mut Caller<'_>,
    from: Fd,
    from_offset: Ptr<i64>,
    to: Fd,
    to_offset: Ptr<i64>,
    len: usize,
    flags: SpliceFlags,
) -> Outcome {
    let from = Side::new(caller, from, from_offset)?;
    let to = Side::new(caller, to, to_offset)?;
    require(from.open.is_readable() && to.open.is_writable(), Errno::BADF)?;
    // splice(2): one side must be a pipe, and the target must not append.
    require(
        (from.is_pipe() || to.is_pipe()) && !to.open.has_flag(libc::O_APPEND),
        Errno::INVAL,
    )?;
    copy(caller, &from, &to, len, !flags.has(SPLICE_NONBLOCK))
}

pub(super) fn copy_file_range(
    caller: &mut Caller<'_>,
    from: Fd,
    from_offset: Ptr<i64>,
    to: Fd,
    to_offset: Ptr<i64>,
    len: usize,
    _: Flags<0>,
) -> Outcome {
    let from = Side::new(caller, from, from_offset)?;
    let to = Side::new(caller, to, to_offset)?;
    require(from.is_regular() && to.is_regular(), Errno::INVAL)?;
    // copy_file_range(2): here `O_APPEND` gives `EBADF`.
    require(
        from.open.is_readable() && to.open.is_writable() && !to.open.has_flag(libc::O_APPEND),
        Errno::BADF,
    )?;
    copy(caller, &from, &to, len, true)
}

/// Moves up to `len` bytes. It waits only if it `blocks` and the file in question does too.
fn copy(caller: &mut Caller<'_>, from: &Side, to: &Side, len: usize, blocks: bool) -> Outcome {
    let moved = caller.thread().progress.moved;
    let most = if to.is_regular() {
        BYTES_MAX
    } else {
        messages::WRITE_BYTES_MAX
    };
    let wanted = len - moved;
    // The bytes are only peeked, because the target may take fewer, and the rest must stay in the source.
    let bytes = match from.peek(caller, wanted.min(most)) {
        Err(SyscallError::Failed(Errno::AGAIN)) if blocks && from.open.blocks() => {
            return caller.block_on(from.fd, &from.open, IN, None);
        }
        bytes => bytes?,
    };
    if bytes.is_empty() {
        return Ok(moved as i64);
    }
    if to.is_regular() {
        return copy_to_regular(caller, from, to, bytes);
    }
    let blocks = blocks && to.open.blocks();
    let options = SendOptions::plain(if blocks { 0 } else { libc::MSG_DONTWAIT });
    let result = messages::put(caller, &to.open, &bytes, bytes.len(), &options);
    if let Ok(len) = result {
        from.advance(caller, len)?;
    }
    // Only from a file does a call go on until it has moved all that was asked for.
    let is_last = bytes.len() < most && result.as_ref().is_ok_and(|len| *len == bytes.len());
    let wants_more = blocks && from.is_regular() && !to.is_pipe() && !is_last;
    messages::conclude(
        caller,
        to.fd,
        &to.open,
        result,
        wants_more.then_some(wanted),
        OUT,
        blocks,
    )
}

fn copy_to_regular(caller: &mut Caller<'_>, from: &Side, to: &Side, bytes: Vec<u8>) -> Outcome {
    let mode = to.open.flags.get();
    let written = match &mut *to.open.file.borrow_mut() {
        File::Regular(regular) => write_regular(caller, regular, mode, bytes, to.offset)?,
        _ => unreachable!("the caller has checked that"),
    };
    let len = (written.end - written.start) as i64;
    from.advance(caller, len as usize)?;
    // Without an offset, the write has moved the file's own position already.
    if to.offset.is_some() {
        to.advance(caller, len as usize)?;
    }
    match &*to.open.file.borrow() {
        File::Regular(regular) => sync_if_asked(caller, regular, mode, written),
        _ => Ok(len),
    }
}
