//! Tells a thread's [fast paths](squall_tracer::Tracee::add_fast_path) which of its next calls would find nothing.
//!
//! A thread that has often called in vain gets one. Before it runs, the kernel looks at the `epoll` that it has last
//! polled and at the socket that it has last read. Nothing else runs until its next stop, so they stay as they are.
//! Counts decide all this, and a trace of calls changes nothing: it lacks the calls that were answered so.

use crate::fd::socket::Protocol;
use crate::fd::table::Fd;
use crate::fd::{File, IN, Poller};
use crate::host::{End, Host};
use crate::kernel::Kernel;
use crate::loops::KnownLoops;
use crate::outcome::{Outcome, SyscallError, lose_control};
use crate::thread::ThreadId;
use rustix::io::Errno;
use squall_tracer::{Call, Empty};

/// A fast path costs about as much as this many stops.
const VAIN_CALLS_PER_TRY: u32 = 16;

/// What a thread has lately polled and read.
#[derive(Clone, Copy, Default)]
pub(super) struct FastPaths {
    epoll: FastPath,
    socket: FastPath,
    /// Whether the switch that may follow the thread's next call has been drawn already, and is due.
    pub must_switch: bool,
}

#[derive(Clone, Copy, Default)]
struct FastPath {
    last: Option<Fd>,
    vain_calls: u32,
    exists: bool,
}

impl Kernel {
    /// Notes a call that has been carried out, and gives it a fast path if it was one of many in vain.
    pub(super) fn note_for_fast_path(&mut self, id: ThreadId, call: Call, outcome: &Outcome) -> Result<(), End> {
        if ![libc::SYS_read, libc::SYS_epoll_wait, libc::SYS_epoll_pwait].contains(&call.number) {
            return Ok(());
        }
        // A hold or a known loop may have stopped a thread between the instructions that the jump replaces. Until its
        // `execve`, a process is a copy of Squall.
        let may_add = !self.places.is_active()
            && self.loops == KnownLoops::default()
            && self.processes[self.threads[id].pid].program.content.is_some();
        let thread = self.threads.get(id);
        let paths = &mut thread.schedule.fast_paths;
        let (path, is_vain) = if call.number == libc::SYS_read {
            (
                &mut paths.socket,
                matches!(outcome, Err(SyscallError::Failed(Errno::AGAIN))),
            )
        } else {
            (&mut paths.epoll, matches!(outcome, Err(SyscallError::Yielded(_))))
        };
        path.last = Some(Fd(call.arguments[0] as i32));
        if is_vain && may_add {
            path.vain_calls = path.vain_calls.wrapping_add(1);
            if path.vain_calls.is_multiple_of(VAIN_CALLS_PER_TRY) {
                path.exists |= thread.tracee.add_fast_path(call.number).map_err(lose_control)?;
            }
        }
        Ok(())
    }

    /// Returns the descriptors for which a thread that is about to run may answer its own call.
    pub(super) fn find_empty(&mut self, id: ThreadId, host: &mut dyn Host) -> Empty {
        let thread = &self.threads[id];
        let FastPaths {
            epoll,
            socket,
            must_switch,
        } = thread.schedule.fast_paths;
        // A delay, a hold or a slow site may hit at any call, so each must stop.
        let is_disturbed = must_switch || self.threads.next_delay.is_some() || self.places.is_active();
        if !(epoll.exists || socket.exists) || is_disturbed {
            return Empty::default();
        }
        let descriptors = &self.processes[thread.pid].descriptors;
        let mut poller = Poller::new(&mut self.network.sockets, &self.processes, thread);
        let mut find = |path: FastPath, is_of_kind: fn(&File) -> bool, needs_flag: bool| {
            let fd = path.last.filter(|_| path.exists)?;
            let open = descriptors.find(fd)?;
            let fits = is_of_kind(&open.file.borrow()) && !(needs_flag && open.blocks());
            (fits && poller.find_events(&open, IN) == 0).then_some(fd.0.cast_unsigned())
        };
        let empty = Empty {
            epoll: find(epoll, |file| matches!(file, File::Epoll(_)), false),
            socket: find(socket, is_connection, true),
        };
        // Another thread may run after any call. For one that does not stop, that is drawn beforehand.
        if empty != Empty::default() && self.threads.has_ready() && self.threads.delays.draw_switch(host.stream()) {
            self.threads.get(id).schedule.fast_paths.must_switch = true;
            return Empty::default();
        }
        empty
    }
}

/// Returns whether a read of the file fails with `EAGAIN`, and has no effect, whenever the file has no event.
fn is_connection(file: &File) -> bool {
    match file {
        File::Socket(socket) if let Protocol::Tcp(tcp) = &socket.protocol => tcp.key().is_some() && !tcp.is_bypassed(),
        _ => false,
    }
}
