//! Tells a thread's [fast paths](squall_tracer::Tracee::add_fast_path) the answers to its likely next calls.
//!
//! A thread that has often made such a call gets one. Before it runs, the kernel looks at the `epoll` that it has last
//! polled, at the socket that it has last read, and at the futexes on which others wait. Nothing else runs until its
//! next stop, so they stay as they are.
//!
//! Counts decide all this, and a trace of calls changes nothing: it lacks the calls that were answered so. No call that
//! a host [can strike](crate::intercept) has a fast path, since a run must be the same until a strike lands.

use crate::fd::socket::Protocol;
use crate::fd::table::Fd;
use crate::fd::{File, IN, OpenFile, Poller};
use crate::futex::FutexKey;
use crate::host::{End, Host};
use crate::kernel::Kernel;
use crate::loops::KnownLoops;
use crate::outcome::{Outcome, SyscallError, lose_control};
use crate::thread::{State, ThreadId, Wait};
use rustix::io::Errno;
use simulator::internal::delays::Moment;
use squall_tracer::{Answers, Call, WAITERS_MAX};

/// A fast path costs about as much as this many stops.
const CALLS_PER_TRY: u32 = 16;
/// With more threads, looking for the waiters before each stretch would cost more than it saves.
const SEARCHED_THREADS_MAX: usize = 64;

#[derive(Clone, Copy)]
enum Kind {
    Poll,
    Read,
    Wake,
    ProcessId,
}

impl Kind {
    const ALL: [Self; 4] = [Self::Poll, Self::Read, Self::Wake, Self::ProcessId];

    fn of(call: Call) -> Option<Self> {
        const WAKE: i32 = libc::FUTEX_WAKE | libc::FUTEX_PRIVATE_FLAG;
        match call.number {
            libc::SYS_epoll_wait | libc::SYS_epoll_pwait => Some(Self::Poll),
            libc::SYS_read => Some(Self::Read),
            libc::SYS_futex if call.arguments[1] as i32 == WAKE => Some(Self::Wake),
            libc::SYS_getpid => Some(Self::ProcessId),
            _ => None,
        }
    }

    /// Returns whether a fast path could have given this outcome.
    fn can_answer(self, outcome: &Outcome) -> bool {
        match self {
            Self::Poll => matches!(outcome, Err(SyscallError::Yielded(_))),
            Self::Read => matches!(outcome, Err(SyscallError::Failed(Errno::AGAIN))),
            Self::Wake => matches!(outcome, Ok(1)),
            Self::ProcessId => outcome.is_ok(),
        }
    }

    /// Returns the moment at which a delay could hit such a call. An empty poll gives way, and is then woken again.
    fn moment(self) -> Moment {
        match self {
            Self::Poll => Moment::Wake,
            Self::Read | Self::Wake | Self::ProcessId => Moment::Operation,
        }
    }
}

/// What a thread has for each [`Kind`].
#[derive(Clone, Copy, Default)]
pub(super) struct FastPaths([FastPath; Kind::ALL.len()]);

#[derive(Clone, Copy, Default)]
struct FastPath {
    exists: bool,
    /// The first argument of the latest such call.
    descriptor: i32,
    /// The calls that have stopped although a fast path could have answered them.
    stops: u32,
    /// Whether a switch to another thread has been drawn for such a call in this stretch.
    must_switch: bool,
}

impl Kernel {
    /// Notes a call that has been carried out, and gives it a fast path if it was one of many. Returns whether a switch
    /// has been drawn for it beforehand.
    pub(super) fn note_for_fast_path(&mut self, id: ThreadId, call: Call, outcome: &Outcome) -> Result<bool, End> {
        let Some(kind) = Kind::of(call).filter(|_| self.threads.has(id)) else {
            return Ok(false);
        };
        // A hold or a known loop may have stopped a thread between the instructions that the jump replaces. Until its
        // `execve`, a process is a copy of Squall.
        let counts = kind.can_answer(outcome)
            && !self.places.is_active()
            && self.loops == KnownLoops::default()
            && self.processes[self.threads[id].pid].program.content.is_some();
        let thread = self.threads.get(id);
        let path = &mut thread.schedule.fast_paths.0[kind as usize];
        path.descriptor = call.arguments[0] as i32;
        if counts {
            path.stops = path.stops.wrapping_add(1);
            if path.stops.is_multiple_of(CALLS_PER_TRY) {
                let patches = &mut self.processes[thread.pid].space.code.borrow_mut().patches;
                path.exists |= thread
                    .tracee
                    .add_fast_path(call.number, patches)
                    .map_err(lose_control)?;
            }
        }
        Ok(std::mem::take(&mut path.must_switch))
    }

    /// Offers its answers to a thread that is about to run.
    pub(super) fn offer_answers(&mut self, id: ThreadId, host: &mut dyn Host) {
        let mut paths = self.threads[id].schedule.fast_paths;
        // A hold or a slow site may hit at any call, so each must stop.
        if paths.0.iter().all(|path| !path.exists) || self.places.is_active() {
            return;
        }
        let mut answers = Answers::default();
        for (kind, path) in Kind::ALL.into_iter().zip(&mut paths.0) {
            path.must_switch = false;
            // So must a call that a delay could hit.
            let is_delayed = self.threads.next_delay.is_some_and(|it| it.moment == kind.moment());
            let mut more = answers;
            if !path.exists || is_delayed || !self.add_answer(id, kind, Fd(path.descriptor), &mut more) {
                continue;
            }
            // Another thread may run after any call. For one that does not stop, that is drawn beforehand.
            let has_other = self.threads.has_ready() || matches!(kind, Kind::Wake);
            path.must_switch = has_other && self.threads.delays.draw_switch(host.stream());
            if !path.must_switch {
                answers = more;
            }
        }
        self.threads.get(id).schedule.fast_paths = paths;
        self.clock_page.offer(&answers);
    }

    /// Withdraws the answers from the page that all processes of a run share, and wakes whom the thread has woken.
    pub(super) fn withdraw_answers(&mut self, id: ThreadId) {
        if let Some(address) = self.clock_page.withdraw() {
            self.wake_futex(self.find_futex(id, address, false), u32::MAX, 1);
        }
    }

    /// Returns whether the thread's next call of this kind has an answer that is known now.
    fn add_answer(&mut self, id: ThreadId, kind: Kind, fd: Fd, answers: &mut Answers) -> bool {
        match kind {
            Kind::Poll => {
                answers.empty_epoll = self.find_empty(id, fd, |open| matches!(*open.file.borrow(), File::Epoll(_)));
                answers.empty_epoll.is_some()
            }
            Kind::Read => {
                answers.empty_socket = self.find_empty(id, fd, is_polled_connection);
                answers.empty_socket.is_some()
            }
            Kind::Wake => {
                answers.futexes = self.list_awaited_futexes(id);
                answers.futexes[0] != 0
            }
            Kind::ProcessId => {
                answers.process_id = self.threads[id].pid.number.cast_unsigned();
                true
            }
        }
    }

    /// Returns the descriptor if its file `fits`, and has nothing to read.
    fn find_empty(&mut self, id: ThreadId, fd: Fd, fits: fn(&OpenFile) -> bool) -> Option<u32> {
        let thread = &self.threads[id];
        let open = self.processes[thread.pid].descriptors.find(fd)?;
        let mut poller = Poller::new(&mut self.network.sockets, &self.processes, thread);
        (fits(open) && poller.find_events(open, IN) == 0).then_some(fd.0.cast_unsigned())
    }

    /// Returns the addresses of some private futexes of a thread's process on which others wait, and zeros after them.
    fn list_awaited_futexes(&self, id: ThreadId) -> [u64; WAITERS_MAX] {
        let own = self.processes[self.threads[id].pid].space.id;
        let mut addresses = [0; WAITERS_MAX];
        let mut free = addresses.iter_mut();
        for (_, thread) in self.threads.list().take(SEARCHED_THREADS_MAX) {
            if let State::Waiting(Wait::Futex { key, .. }) = thread.schedule.state
                && let FutexKey::Private { space, address } = key
                && space == own
                && let Some(place) = free.next()
            {
                *place = address;
            }
        }
        addresses
    }
}

/// Returns whether a read of the file fails with `EAGAIN`, and has no effect, whenever the file has no event.
fn is_polled_connection(open: &OpenFile) -> bool {
    match &*open.file.borrow() {
        File::Socket(socket) if let Protocol::Tcp(tcp) = &socket.protocol => {
            !open.blocks() && tcp.key().is_some() && !tcp.is_bypassed()
        }
        _ => false,
    }
}
