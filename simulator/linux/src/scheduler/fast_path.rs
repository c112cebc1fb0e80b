//! Tells a thread's [fast paths](squall_tracer::Tracee::add_fast_path) the answers to its likely next calls.
//!
//! A thread that has often made such a call gets one. Before it runs, the kernel looks at the `epoll` that it has last
//! polled, at the stream that it is likely to read, and at the futexes on which others wait. Nothing else
//! runs until its next stop, so they stay as they are. The kernel then catches up with what the thread has used.
//!
//! Counts decide all this. A private call renews no offer and draws no decision, since a log line or a trace of calls
//! must not change the run. A run must also be the same until a [strike](crate::intercept) lands. So a write always
//! stops, and a read does if the host is waiting for it.

use crate::fd::socket::Protocol;
use crate::fd::table::Fd;
use crate::fd::{File, IN, INPUT_ENDED, OpenFile, Poller};
use crate::futex::FutexKey;
use crate::host::{End, Host};
use crate::intercept::StreamEnd;
use crate::kernel::Kernel;
use crate::loops::KnownLoops;
use crate::outcome::{Outcome, SyscallError, lose_control};
use crate::syscall;
use crate::thread::{State, ThreadId, Wait};
use rustix::io::Errno;
use simulator::internal::delays::Moment;
use squall_net::sockets::Key;
use squall_tracer::{Answers, Call, DISCARD_ADDRESS, INPUT_BYTES_MAX, WAITERS_MAX};
use std::rc::Rc;

/// A fast path costs about as much as this many stops.
const CALLS_PER_TRY: u32 = 16;
/// A fast path answers none of these calls, but makes their stops cheaper.
const RELAYED: [i64; 12] = [
    libc::SYS_close,
    libc::SYS_epoll_ctl,
    libc::SYS_futex,
    libc::SYS_ioctl,
    libc::SYS_lseek,
    libc::SYS_nanosleep,
    libc::SYS_newfstatat,
    libc::SYS_openat,
    libc::SYS_poll,
    libc::SYS_recvfrom,
    libc::SYS_sendto,
    libc::SYS_write,
];
/// It is a prime, so that a thread which makes several calls in turns gets a try for each.
const RELAYED_CALLS_PER_TRY: u32 = 37;
/// With more threads, looking for the waiters before each stretch would cost more than it saves.
const SEARCHED_THREADS_MAX: usize = 64;
/// The wakes and the empty polls that a thread may make between two stops. Each that is offered may take a decision.
const WAKES_MAX: u32 = 2;
const POLLS_MAX: u32 = 3;

#[derive(Clone, Copy)]
enum Kind {
    /// A `read` that gets all bytes of a connection or a pipe.
    Receive,
    /// A `read` that finds none.
    Read,
    Poll,
    Wake,
    ProcessId,
}

impl Kind {
    /// The answers of each may rely on those before it.
    const ALL: [Self; 5] = [Self::Receive, Self::Read, Self::Poll, Self::Wake, Self::ProcessId];

    fn of(call: Call, outcome: &Outcome) -> Option<Self> {
        const WAKE: i32 = libc::FUTEX_WAKE | libc::FUTEX_PRIVATE_FLAG;
        match call.number {
            libc::SYS_epoll_wait | libc::SYS_epoll_pwait => Some(Self::Poll),
            libc::SYS_read if outcome.is_ok() => Some(Self::Receive),
            libc::SYS_read => Some(Self::Read),
            libc::SYS_futex if call.arguments[1] as i32 == WAKE => Some(Self::Wake),
            libc::SYS_getpid => Some(Self::ProcessId),
            _ => None,
        }
    }

    /// Returns the moment at which a delay could hit such a call. An empty poll gives way, and is then woken again.
    fn moment(self) -> Moment {
        match self {
            Self::Poll => Moment::Wake,
            Self::Receive | Self::Read | Self::Wake | Self::ProcessId => Moment::Operation,
        }
    }

    /// Returns how many such calls are answered.
    fn count_in(self, answers: &Answers) -> u32 {
        match self {
            Self::Poll => answers.polls,
            Self::Receive => answers.ready_stream.is_some().into(),
            Self::Read => answers.empty_stream.is_some().into(),
            Self::Wake => answers.wakes,
            Self::ProcessId => (answers.process_id != 0).into(),
        }
    }
}

#[derive(Clone, Copy, Default)]
pub(super) struct FastPaths {
    of_kinds: [FastPath; Kind::ALL.len()],
    /// The descriptor of the thread's latest poll.
    epoll: i32,
    /// The descriptor that the thread is likely to read next.
    stream: i32,
    /// The waiters that it has been offered. A new list after a private call could have others.
    futexes: [u64; WAITERS_MAX],
    /// How many of the [`RELAYED`] calls it has made.
    relayed_calls: u32,
}

impl FastPaths {
    fn expects_no_input(&self) -> bool {
        let FastPath { exists, offer, .. } = self.of_kinds[Kind::Receive as usize];
        exists && offer.answers == 0 && !offer.then_switches
    }
}

#[derive(Clone, Copy, Default)]
struct FastPath {
    exists: bool,
    /// The calls that have stopped although a fast path could have answered them.
    stops: u32,
    offer: Offer,
}

/// What becomes of the next calls of one kind, until the thread stops at a call that is not private.
#[derive(Clone, Copy, Default)]
struct Offer {
    /// How many are answered in the process.
    answers: u32,
    /// Whether a switch to another thread has been drawn for the call after those.
    then_switches: bool,
}

impl Kernel {
    /// Notes a call that is not private, and gives it a fast path if it was one of many. Returns whether a switch has
    /// been drawn for it beforehand.
    pub(super) fn note_for_fast_path(&mut self, id: ThreadId, call: Call, outcome: &Outcome) -> Result<bool, End> {
        if !self.threads.has(id) {
            return Ok(false);
        }
        let Some(kind) = Kind::of(call, outcome) else {
            // After a request or a reply, a thread looks for the next message, unless it has one to read elsewhere.
            if call.number == libc::SYS_write && self.threads[id].schedule.fast_paths.expects_no_input() {
                self.expect_read(id, Fd(call.arguments[0] as i32));
            }
            if RELAYED.contains(&call.number) {
                let calls = &mut self.threads.get(id).schedule.fast_paths.relayed_calls;
                *calls = calls.wrapping_add(1);
                if calls.is_multiple_of(RELAYED_CALLS_PER_TRY) && self.may_patch(id) {
                    self.add_fast_path(id, call)?;
                }
            }
            return Ok(false);
        };
        let descriptor = call.arguments[0] as i32;
        let could_be_answered = match kind {
            Kind::Poll => matches!(outcome, Err(SyscallError::Yielded(_))),
            Kind::Receive => self
                .find_open(id, descriptor)
                .is_some_and(|open| is_polled_stream(open)),
            Kind::Read => matches!(outcome, Err(SyscallError::Failed(Errno::AGAIN))),
            Kind::Wake => matches!(outcome, Ok(1)),
            Kind::ProcessId => outcome.is_ok(),
        };
        let counts = could_be_answered && self.may_patch(id);
        let paths = &mut self.threads.get(id).schedule.fast_paths;
        match kind {
            Kind::Poll => paths.epoll = descriptor,
            Kind::Receive | Kind::Read => paths.stream = descriptor,
            Kind::Wake | Kind::ProcessId => {}
        }
        let path = &mut paths.of_kinds[kind as usize];
        let offer = std::mem::take(&mut path.offer);
        path.stops = path.stops.wrapping_add(counts.into());
        let is_due = path.stops.is_multiple_of(CALLS_PER_TRY);
        // The threads of a pool share their code, so most find a fast path that another has paid for.
        let is_shared = counts && !path.exists && self.is_at_fast_path(id);
        if is_shared || counts && is_due && self.add_fast_path(id, call)? {
            self.threads.get(id).schedule.fast_paths.of_kinds[kind as usize].exists = true;
        }
        Ok(offer.then_switches)
    }

    /// A hold or a known loop may have stopped a thread between the instructions that the jump replaces. Until its
    /// `execve`, a process is a copy of Squall.
    fn may_patch(&self, id: ThreadId) -> bool {
        !self.places.is_active()
            && self.loops == KnownLoops::default()
            && self.processes[self.threads[id].pid].program.content.is_some()
    }

    fn is_at_fast_path(&self, id: ThreadId) -> bool {
        let thread = &self.threads[id];
        let patches = &self.processes[thread.pid].space.code.borrow().patches;
        thread.tracee.is_at_fast_path(patches)
    }

    /// Returns whether the place of the thread's call has a fast path now.
    fn add_fast_path(&mut self, id: ThreadId, call: Call) -> Result<bool, End> {
        let thread = self.threads.get(id);
        let patches = &mut self.processes[thread.pid].space.code.borrow_mut().patches;
        thread.tracee.add_fast_path(call.number, patches).map_err(lose_control)
    }

    /// Notes the descriptor that a thread is likely to read next.
    pub(crate) fn expect_read(&mut self, id: ThreadId, fd: Fd) {
        self.threads.get(id).schedule.fast_paths.stream = fd.0;
    }

    /// Offers its answers to a thread that is about to run. Unless `is_renewed`, it gets only those that it has left.
    ///
    /// Returns the `read` that the kernel must make if the thread takes its input.
    pub(super) fn offer_answers(&mut self, id: ThreadId, is_renewed: bool, host: &mut dyn Host) -> Option<Call> {
        let mut paths = self.threads[id].schedule.fast_paths;
        if paths.of_kinds.iter().all(|path| !path.exists) {
            return None;
        }
        if is_renewed && paths.of_kinds[Kind::Wake as usize].exists {
            paths.futexes = self.list_awaited_futexes(id);
        }
        let mut answers = Answers::default();
        for kind in Kind::ALL {
            let FastPath { exists, mut offer, .. } = paths.of_kinds[kind as usize];
            // A hold, a slow site or a delay may hit at any call, so each must stop.
            let is_delayed = self.threads.next_delay.is_some_and(|it| it.moment == kind.moment());
            let mut more = answers;
            if exists && !is_delayed && !self.places.is_active() && (is_renewed || offer.answers > 0) {
                self.add_answers(id, kind, &paths, &mut more);
            }
            if is_renewed {
                offer = self.draw_offer(kind, kind.count_in(&more), host);
            }
            if offer.answers > 0 {
                answers = more;
            }
            paths.of_kinds[kind as usize].offer = offer;
        }
        answers.readings = self.clock.count_free_readings();
        answers.polls = answers.polls.min(paths.of_kinds[Kind::Poll as usize].offer.answers);
        answers.wakes = answers.wakes.min(paths.of_kinds[Kind::Wake as usize].offer.answers);
        self.threads.get(id).schedule.fast_paths = paths;
        let mut read = None;
        if answers.ready_stream.is_some() {
            read = self.offer_input(id, paths.stream, host);
            // This comes after all draws, which must not depend on whether a strike is waiting.
            if read.is_none() {
                answers.ready_stream = None;
                answers.empty_stream = None;
                answers.polls = 0;
            }
        }
        self.clock_page.offer(&answers);
        read
    }

    /// Another thread may run after any call. For the calls that need not stop, that is drawn beforehand.
    fn draw_offer(&self, kind: Kind, most: u32, host: &mut dyn Host) -> Offer {
        let has_other = self.threads.has_ready() || matches!(kind, Kind::Wake);
        let switch = (0..most).find(|_| has_other && self.threads.delays.draw_switch(host.stream()));
        Offer {
            answers: switch.unwrap_or(most),
            then_switches: switch.is_some(),
        }
    }

    /// Withdraws the answers from the page that all processes of a run share, and does what the used ones stand for.
    pub(super) fn withdraw_answers(&mut self, id: ThreadId, read: Option<Call>, host: &mut dyn Host) {
        let mut left = self.clock_page.withdraw();
        let thread = self.threads.get(id);
        for (kind, path) in Kind::ALL.into_iter().zip(&mut thread.schedule.fast_paths.of_kinds) {
            // A program can write to the page, so the number there may be any.
            path.offer.answers = path.offer.answers.min(kind.count_in(&left));
        }
        while let Some(address) = left.take_woken() {
            self.wake_futex(self.find_futex(id, address, false), u32::MAX, 1);
        }
        self.threads.get(id).schedule.fast_paths.futexes = left.futexes;
        if let Some(read) = read.filter(|_| left.ready_stream.is_none()) {
            // The thread has its result already. The call fails only if the real machine has killed the process.
            _ = syscall::dispatch(self, id, read, host);
            self.note_caught_up(id, read);
        }
    }

    /// Adds the answers that are known now for the thread's next calls of one kind.
    fn add_answers(&mut self, id: ThreadId, kind: Kind, paths: &FastPaths, answers: &mut Answers) {
        let stream = paths.stream.cast_unsigned();
        match kind {
            Kind::Poll => {
                let drained = answers.ready_stream.and(answers.empty_stream).map(|_| Fd(paths.stream));
                if self.is_empty_epoll(id, paths.epoll, drained) {
                    answers.empty_epoll = paths.epoll.cast_unsigned();
                    answers.polls = POLLS_MAX;
                }
            }
            Kind::Receive => {
                let len = self.measure_input(id, paths.stream).unwrap_or(0);
                answers.ready_stream = (1..=INPUT_BYTES_MAX).contains(&len).then_some(stream);
            }
            Kind::Read => {
                // After its input, a stream is empty unless it has an end or an error to report.
                let taken = if answers.ready_stream.is_some() { IN } else { 0 };
                let is_empty = self.poll_stream(id, paths.stream) == Some(taken);
                answers.empty_stream = is_empty.then_some(stream);
            }
            Kind::Wake => {
                answers.futexes = paths.futexes;
                answers.wakes = WAKES_MAX.min(answers.futexes.iter().filter(|it| **it != 0).count() as u32);
            }
            Kind::ProcessId => answers.process_id = self.threads[id].pid.number.cast_unsigned(),
        }
    }

    fn measure_input(&mut self, id: ThreadId, descriptor: i32) -> Option<usize> {
        let open = self.processes[self.threads[id].pid].descriptors.find(Fd(descriptor));
        match &*open.filter(|open| is_polled_stream(open))?.file.borrow() {
            // A read of a full pipe makes its other end ready, which the answer to a poll would not show.
            File::Pipe(end) if end.pipe.borrow().is_full() => None,
            File::Pipe(end) => Some(end.pipe.borrow().measure_input()),
            file => Some(self.network.sockets.get(find_connection(file)?).measure_readable()),
        }
    }

    /// Copies the bytes of a stream to the page, unless the host would interfere with their reading.
    fn offer_input(&mut self, id: ThreadId, descriptor: i32, host: &mut dyn Host) -> Option<Call> {
        let job = self.processes[self.threads[id].pid].job;
        // Bytes must not be read before the time of their arrival.
        if self.clock.is_set_back() || job.is_some_and(|job| self.is_struck(job)) {
            return None;
        }
        let open = Rc::clone(self.find_open(id, descriptor)?);
        let bytes = match &*open.file.borrow() {
            File::Pipe(end) => end.pipe.borrow().peek(INPUT_BYTES_MAX).ok()?,
            file => {
                let connection = self.network.sockets.get(find_connection(file)?);
                if job.is_some_and(|job| host.awaits_receive(job, StreamEnd::of(connection))) {
                    return None;
                }
                let mut bytes = Vec::new();
                connection.peek(INPUT_BYTES_MAX, |part| bytes.extend(part)).ok()?;
                bytes
            }
        };
        self.clock_page.offer_input(&bytes);
        let arguments = [descriptor as u64, DISCARD_ADDRESS, bytes.len() as u64];
        Some(Call::new(libc::SYS_read, &arguments))
    }

    /// Returns the events of a stream's input.
    fn poll_stream(&mut self, id: ThreadId, descriptor: i32) -> Option<u32> {
        let thread = &self.threads[id];
        let open = self.processes[thread.pid].descriptors.find(Fd(descriptor))?;
        let mut poller = Poller::new(&mut self.network.sockets, &self.processes, thread);
        is_polled_stream(open).then(|| poller.find_events(open, IN | INPUT_ENDED))
    }

    /// Returns whether an `epoll` has nothing to report, once all input of `drained` has been read.
    fn is_empty_epoll(&mut self, id: ThreadId, descriptor: i32, drained: Option<Fd>) -> bool {
        let thread = &self.threads[id];
        let descriptors = &self.processes[thread.pid].descriptors;
        let drained = drained.and_then(|fd| descriptors.find(fd)).map(|open| open.id);
        let mut poller = Poller::new(&mut self.network.sockets, &self.processes, thread);
        descriptors
            .find(Fd(descriptor))
            .is_some_and(|open| match &*open.file.borrow() {
                File::Epoll(epoll) => !epoll.has_events(drained, &mut poller),
                _ => false,
            })
    }

    fn find_open(&self, id: ThreadId, descriptor: i32) -> Option<&Rc<OpenFile>> {
        self.processes[self.threads[id].pid].descriptors.find(Fd(descriptor))
    }

    /// Returns the private futex of each of some waiters in a thread's process, and zeros after them.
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

/// Returns whether a read of the file takes its bytes, and fails with `EAGAIN` whenever it has no event.
fn is_polled_stream(open: &OpenFile) -> bool {
    let file = &*open.file.borrow();
    !open.blocks() && open.is_readable() && (matches!(file, File::Pipe(_)) || find_connection(file).is_some())
}

fn find_connection(file: &File) -> Option<Key> {
    match file {
        File::Socket(socket) if let Protocol::Tcp(tcp) = &socket.protocol => tcp.key().filter(|_| !tcp.is_bypassed()),
        _ => None,
    }
}
