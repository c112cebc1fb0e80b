//! The calls of kernel AIO. Each request is carried out by the handler of the ordinary call that does the same.

use super::arguments::Ptr;
use super::caller::{Caller, to_iovecs};
use super::{contents, io, memory};
use crate::abi::{IoEvent, Iocb, Timespec};
use crate::fd::table::Fd;
use crate::fd::{File, OpenFile};
use crate::fs::Found;
use crate::fs::aio::{Context, ContextId, REQUESTS_MAX, Request, measure_ring};
use crate::outcome::{Outcome, Restart, SyscallError, fail, require, unsupported};
use crate::signal::SignalSet;
use crate::thread::Wait;
use rustix::io::Errno;
use std::mem::offset_of;
use std::rc::Rc;
use std::time::Duration;

// These are named `IOCB_CMD_PREAD` and so on in `linux/aio_abi.h`.
const PREAD: u16 = 0;
const PWRITE: u16 = 1;
const FSYNC: u16 = 2;
const FDSYNC: u16 = 3;
const POLL: u16 = 5;
const PREADV: u16 = 7;
const PWRITEV: u16 = 8;
/// The flag of a control block that names an `eventfd`.
const HAS_EVENTFD: u32 = 1;
/// What `io_submit` writes into the key of a control block, and `io_cancel` expects there.
const KEY: u32 = 0;
/// Linux takes a ring that is longer than this for a mistake.
const RING_BYTES_MAX: u64 = 256 << 20;

fn find_context(caller: &mut Caller<'_>, address: Ptr<u8>) -> Outcome<ContextId> {
    let id = ContextId {
        pid: caller.pid,
        address: address.0,
    };
    caller.files().aio.get(id).map(|_| id)
}

fn locate_key(block: Ptr<Iocb>) -> Ptr<u32> {
    block.cast::<u8>().at(offset_of!(Iocb, key)).cast()
}

pub(super) fn io_setup(caller: &mut Caller<'_>, wanted: u32, result: Ptr<u64>) -> Outcome {
    let wanted = u64::from(wanted);
    let len = measure_ring(wanted, caller.identity().cores);
    // io_setup(2): the place for the ID must hold zero.
    require(
        caller.load(result)? == 0 && wanted > 0 && len <= RING_BYTES_MAX,
        Errno::INVAL,
    )?;
    require(caller.files().aio.count_wanted() + wanted <= REQUESTS_MAX, Errno::AGAIN)?;
    let ring = caller.vfs().create_memory_file(0, len)?;
    let context = Context::new(Rc::clone(&ring), wanted)?;
    let mapping = memory::Request {
        address: 0,
        len,
        access: libc::PROT_READ | libc::PROT_WRITE,
        flags: libc::MAP_SHARED,
        offset: 0,
    };
    let address = mapping.map_backing(caller, &ring.backing, true)? as u64;
    caller.process().space.note_shared_mapping();
    caller.store(result, address)?;
    let pid = caller.pid;
    caller.files().aio.insert(ContextId { pid, address }, context);
    Ok(0)
}

pub(super) fn io_destroy(caller: &mut Caller<'_>, address: Ptr<u8>) -> Outcome {
    let id = find_context(caller, address)?;
    for (poll, _) in caller.files().aio.list_polls(id) {
        caller.complete_request(poll, Ok(0));
    }
    // io_destroy(2): it waits for the requests that cannot be cancelled. No signal ends that wait.
    let context = caller.files().aio.get(id)?;
    if !context.is_idle() {
        return Err(SyscallError::Blocked(Wait::Aio));
    }
    let len = context.ring_len();
    caller.files().aio.remove(id);
    caller.wake_for_aio();
    caller.inject(libc::SYS_munmap, &[address.0, len])
}

pub(super) fn io_submit(caller: &mut Caller<'_>, address: Ptr<u8>, count: i64, blocks: Ptr<u64>) -> Outcome {
    require(count >= 0, Errno::INVAL)?;
    let id = find_context(caller, address)?;
    for index in 0..count {
        let block = caller.load(blocks.at(index as usize));
        match block.and_then(|block| submit(caller, id, Ptr::new(block))) {
            Ok(()) => {}
            // io_submit(2): an error is reported only for the first request. The program offers the rest again.
            Err(SyscallError::Failed(_) | SyscallError::Unsupported(..)) if index > 0 => return Ok(index),
            Err(error) => return Err(error),
        }
    }
    Ok(count)
}

/// Fails if the request is malformed. What goes wrong while it is carried out is the result of its event.
fn submit(caller: &mut Caller<'_>, context: ContextId, address: Ptr<Iocb>) -> Outcome<()> {
    let block = caller.load(address)?;
    require(block.reserved == 0 && i64::try_from(block.len).is_ok(), Errno::INVAL)?;
    require(caller.files().aio.get(context)?.has_room(), Errno::AGAIN)?;
    let open = caller.file(Fd(block.fd))?;
    let mut request = Request {
        event: IoEvent {
            data: block.data,
            block: address.0,
            result: 0,
            second_result: 0,
        },
        eventfd: None,
        poll: None,
    };
    if block.flags & HAS_EVENTFD != 0 {
        let eventfd = caller.file(Fd(block.eventfd))?;
        require(matches!(*eventfd.file.borrow(), File::Eventfd(_)), Errno::INVAL)?;
        request.eventfd = Some(eventfd);
    }
    caller.store(locate_key(address), KEY)?;
    let has_no_range = block.offset == 0 && block.len == 0 && block.rw_flags == 0;
    let outcome = match block.command {
        PREAD | PREADV | PWRITE | PWRITEV => transfer(caller, &open, &block)?,
        FSYNC | FDSYNC => {
            require(has_no_range && block.buffer == 0, Errno::INVAL)?;
            Found::of(&open).sync_entry()?;
            if block.command == FSYNC {
                contents::fsync(caller, Fd(block.fd))
            } else {
                contents::fdatasync(caller, Fd(block.fd))
            }
        }
        POLL => {
            require(has_no_range && u16::try_from(block.buffer).is_ok(), Errno::INVAL)?;
            let wanted = block.buffer as u32;
            match caller.poller().find_events(&open, wanted) {
                0 => {
                    request.poll = Some((open, wanted));
                    caller.files().aio.begin(context, request);
                    return Ok(());
                }
                events => Ok(events.into()),
            }
        }
        _ => return fail(Errno::INVAL),
    };
    let result = match outcome {
        Ok(result) => Ok(result),
        Err(SyscallError::Failed(errno)) => Err(errno),
        // The request waits for the sync in place of the thread.
        Err(SyscallError::Blocked(Wait::Disk)) => {
            let id = caller.files().aio.begin(context, request);
            caller.vfs().hand_sync_to(id);
            return Ok(());
        }
        Err(other) => return Err(other),
    };
    let id = caller.files().aio.begin(context, request);
    caller.complete_request(id, result);
    Ok(())
}

/// Checks a read or a write, and returns how the ordinary call has ended.
fn transfer(caller: &mut Caller<'_>, open: &OpenFile, block: &Iocb) -> Outcome<Outcome> {
    let is_read = matches!(block.command, PREAD | PREADV);
    require(
        if is_read {
            open.is_readable()
        } else {
            open.is_writable()
        },
        Errno::BADF,
    )?;
    require(!matches!(*open.file.borrow(), File::Directory(_)), Errno::INVAL)?;
    let buffers = match block.command {
        PREAD | PWRITE => to_iovecs(Ptr::new(block.buffer), block.len as usize).to_vec(),
        _ => caller.load_iovecs(Ptr::new(block.buffer), block.len as usize)?,
    };
    io::check_offset(block.offset)?;
    // A pipe or a socket ignores the offset. The thread must not wait for one, since it may have submitted others.
    let is_stream = open.file.borrow().is_pollable();
    let request = if is_stream {
        io::Request::of_vector(Fd(block.fd), buffers, -1, block.rw_flags | libc::RWF_NOWAIT)?
    } else {
        io::Request::of_vector(Fd(block.fd), buffers, block.offset, block.rw_flags)?
    };
    let outcome = if is_read {
        io::read_into(caller, &request)
    } else {
        io::write_from(caller, &request)
    };
    let would_wait = open.blocks() && block.rw_flags & libc::RWF_NOWAIT == 0;
    if would_wait && matches!(outcome, Err(SyscallError::Failed(Errno::AGAIN))) {
        return unsupported(
            Errno::INVAL,
            "a request cannot wait for a pipe or a socket. Poll that first",
        );
    }
    Ok(outcome)
}

pub(super) fn io_cancel(caller: &mut Caller<'_>, address: Ptr<u8>, block: Ptr<Iocb>, _: Ptr<IoEvent>) -> Outcome {
    require(caller.load(locate_key(block))? == KEY, Errno::INVAL)?;
    let id = find_context(caller, address)?;
    // Linux can cancel only a poll. That still gets its event in the ring, which is why the call seems to fail.
    let polls = caller.files().aio.list_polls(id);
    let Some((poll, _)) = polls.into_iter().find(|(_, address)| *address == block.0) else {
        return fail(Errno::INVAL);
    };
    caller.complete_request(poll, Ok(0));
    fail(Errno::INPROGRESS)
}

pub(super) fn io_getevents(
    caller: &mut Caller<'_>,
    address: Ptr<u8>,
    least: i64,
    most: i64,
    events: Ptr<IoEvent>,
    timeout: Ptr<Timespec>,
) -> Outcome {
    // Unlike other calls, this takes any timeout. A negative one has passed.
    let timeout = caller.load_unless_null(timeout)?.map(|time| {
        let nanoseconds = time
            .seconds
            .saturating_mul(1_000_000_000)
            .saturating_add(time.nanoseconds);
        Duration::from_nanos(nanoseconds.try_into().unwrap_or(0))
    });
    let id = find_context(caller, address)?;
    require((0..=most).contains(&least), Errno::INVAL)?;
    caller.complete_polls();
    // Events leave the ring as they come, so that other threads have room for more requests.
    let before = caller.thread().progress.moved;
    let found = caller.files().aio.get(id)?.peek(most as u64 - before as u64);
    caller.store_bytes(events.at(before).cast(), bytemuck::cast_slice(&found))?;
    caller.files().aio.get(id)?.consume(found.len() as u64);
    caller.thread().progress.moved += found.len();
    let count = (before + found.len()) as i64;
    let is_over = count >= least || caller.has_timed_out(timeout);
    let has_signal = caller.has_signal();
    if count > 0 && (is_over || has_signal) {
        Ok(count)
    } else if is_over && !has_signal {
        // An event loop may ask again and again. The other threads must run meanwhile.
        Err(SyscallError::Yielded(Ok(0)))
    } else {
        // signal(7): the call is never restarted, whatever `SA_RESTART` says.
        caller.block(Wait::Aio, Restart::Never)
    }
}

/// `mask` leads to the address and the size of the mask.
pub(super) fn io_pgetevents(
    caller: &mut Caller<'_>,
    address: Ptr<u8>,
    least: i64,
    most: i64,
    events: Ptr<IoEvent>,
    timeout: Ptr<Timespec>,
    mask: Ptr<[u64; 2]>,
) -> Outcome {
    if let Some([set, size]) = caller.load_unless_null(mask)? {
        caller.use_mask(Ptr::<SignalSet>::new(set), size as usize)?;
    }
    io_getevents(caller, address, least, most, events, timeout)
}
