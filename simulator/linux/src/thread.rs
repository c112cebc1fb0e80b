//! A thread: its state, what it waits for, and how far its current call has come.

use crate::clock::{Deadline, KernelTime};
use crate::copy::Copier;
use crate::crash::ending::Mistake;
use crate::fd::OpenFile;
use crate::fd::table::Fd;
use crate::fs::locks::Lock;
use crate::futex::FutexKey;
use crate::intercept::Interference;
use crate::loops::Looping;
use crate::outcome::Answer;
use crate::pid::Pid;
use crate::scheduler::Schedule;
use crate::signal::{Pending, SignalSet};
use squall_tracer::{Call, Tracee};
use std::rc::Rc;
use std::time::Duration;

/// The number of a thread among all of its node, in the order in which they have started. The first has 0.
pub(crate) type ThreadId = u32;

/// What a thread waits for, beside its deadline. Unless it says otherwise, its call is made again when that comes.
#[derive(Clone)]
pub(crate) enum Wait {
    /// A wake-up of this futex that has one of these bits, which is the call's result. Every lock ends in one.
    Futex { key: FutexKey, bits: u32 },
    /// Only the deadline, which is the call's result.
    Time,
    /// One of these files having one of its events of `poll`.
    Events(Vec<(Rc<OpenFile>, u32)>),
    /// One of these signals being pending, or any having a handler.
    Signal(SignalSet),
    /// A child's end or change of state.
    Child,
    /// That it can take this lock on a file.
    Lock(Lock),
    /// The other end of a FIFO or of a Unix socket: that it opens, accepts or reads.
    Peer,
    /// The end of its sync.
    Disk,
    /// That a request of AIO completes.
    Aio,
    /// That its child by `vfork` starts a program or ends, which is the call's result.
    Vfork,
    /// Anything that another thread does, since it spins on memory. It has no call.
    Memory,
}

impl Wait {
    /// Returns whether a signal ends it.
    pub(crate) fn is_interruptible(&self) -> bool {
        !matches!(self, Self::Disk | Self::Vfork)
    }
}

/// How a thread goes on.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Resumption {
    /// It has no open call.
    Plain,
    /// Its call has this result.
    Answer(Answer),
    /// Its call is to be made again.
    Retry,
}

#[derive(Clone)]
pub(crate) enum State {
    Ready(Resumption),
    Running,
    Waiting(Wait),
    /// It could go on, but only does at this time.
    Late(KernelTime, Resumption),
    /// It could go on, but a signal has stopped its process.
    Stopped(Resumption),
    /// The first thread of a process has ended before the others. The real one stays, as its end would be theirs.
    Zombie,
}

/// What a call keeps while it waits and is made again.
#[derive(Default)]
pub(crate) struct Progress {
    pub deadline: Option<Deadline>,
    /// How many bytes it has moved so far.
    pub moved: usize,
    /// The file on which it waits. As on Linux, closing the descriptor does not take that away from it.
    pub file: Option<(Fd, Rc<OpenFile>)>,
    /// What its host has done to it, if that matters when it returns.
    pub interference: Option<Interference>,
}

/// What a thread has asked of the scheduler. It only reads back.
#[derive(Clone, Default)]
pub(crate) struct Scheduling {
    pub policy: i32,
    pub priority: i32,
    /// A set of bits, or `None` for all.
    pub cores: Option<Vec<u8>>,
}

pub(crate) struct Thread {
    pub tracee: Tracee,
    pub tid: Pid,
    pub pid: Pid,
    pub name: String,
    pub schedule: Schedule,
    /// The call at which it has last stopped.
    pub call: Option<Call>,
    pub progress: Progress,

    /// The signals that it blocks. The real thread blocks none.
    pub mask: SignalSet,
    /// Its own mask, while a call such as `ppoll` has set another.
    pub saved_mask: Option<SignalSet>,
    /// The signals that were sent to it alone.
    pub pending: Pending,
    /// Whether it was chosen to take the signals of its process.
    pub is_signalled: bool,
    /// The signal of a crash whose handler it may be in.
    pub mistake: Option<Mistake>,

    /// The address of the word that is cleared when it ends, or 0. `join` waits there.
    pub exit_word: u64,
    /// The address of its list of robust mutexes, or 0.
    pub robust_list: u64,
    pub cpu_time: Duration,
    pub scheduling: Scheduling,
    pub looping: Looping,
    /// How often its stack has been searched for the functions that it is in.
    pub stack_searches: u32,
}

impl Thread {
    pub(crate) fn new(tracee: Tracee, tid: Pid, pid: Pid, name: String, schedule: Schedule) -> Self {
        Self {
            tracee,
            tid,
            pid,
            name,
            schedule,
            call: None,
            progress: Progress::default(),
            mask: SignalSet::EMPTY,
            saved_mask: None,
            pending: Pending::default(),
            is_signalled: false,
            mistake: None,
            exit_word: 0,
            robust_list: 0,
            cpu_time: Duration::ZERO,
            scheduling: Scheduling::default(),
            looping: Looping::default(),
            stack_searches: 0,
        }
    }

    /// Returns whether its call ends when its process is stopped by a signal. signal(7) lists those that do. Any other
    /// goes on waiting after `SIGCONT`.
    pub(crate) fn is_interrupted_by_stop(&self) -> bool {
        use libc::{
            SYS_accept, SYS_accept4, SYS_connect, SYS_epoll_pwait, SYS_epoll_pwait2, SYS_epoll_wait, SYS_io_getevents,
            SYS_preadv2, SYS_pwritev2, SYS_read, SYS_readv, SYS_recvfrom, SYS_recvmmsg, SYS_recvmsg,
            SYS_rt_sigtimedwait, SYS_sendfile, SYS_sendmmsg, SYS_sendmsg, SYS_sendto, SYS_splice, SYS_write,
            SYS_writev,
        };
        let always = [
            SYS_epoll_wait,
            SYS_epoll_pwait,
            SYS_epoll_pwait2,
            SYS_rt_sigtimedwait,
            SYS_io_getevents,
        ];
        // These have a deadline only on a socket with `SO_RCVTIMEO` or `SO_SNDTIMEO`.
        let receiving = [
            SYS_read,
            SYS_readv,
            SYS_preadv2,
            SYS_recvfrom,
            SYS_recvmsg,
            SYS_recvmmsg,
        ];
        let sending = [
            SYS_write,
            SYS_writev,
            SYS_pwritev2,
            SYS_sendto,
            SYS_sendmsg,
            SYS_sendmmsg,
        ];
        let others = [SYS_accept, SYS_accept4, SYS_connect, SYS_sendfile, SYS_splice];
        self.call.is_some_and(|Call { number, .. }| {
            let is_of_socket = receiving.contains(&number) || sending.contains(&number) || others.contains(&number);
            always.contains(&number) || is_of_socket && self.progress.deadline.is_some()
        })
    }

    /// `tracee` is the copy of the real one.
    pub(crate) fn copy(&self, tracee: Tracee, copier: &mut Copier<'_>) -> Self {
        let file = self.progress.file.as_ref();
        Self {
            tracee,
            name: self.name.clone(),
            schedule: self.schedule.copy(copier),
            progress: Progress {
                file: file.map(|(fd, file)| (*fd, OpenFile::copy(file, copier))),
                ..self.progress
            },
            pending: self.pending.clone(),
            scheduling: self.scheduling.clone(),
            looping: self.looping.clone(),
            ..*self
        }
    }
}
