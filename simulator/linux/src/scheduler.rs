//! The threads of all processes of a node: which of them wait, and which runs next.
//!
//! By default they run in the order in which they became ready, each until it waits. The seed departs from that in
//! three ways, each a recorded decision that shrinking removes if a failure does not need it: another ready thread goes
//! first, a thread is late when it is woken, or it is held up after a system call.

use crate::clock::KernelTime;
use crate::copy::Copier;
use crate::host::{Host, disturb};
use crate::process::Pid;
use crate::thread::{Resumption, State, Thread, ThreadId, Wait};
use simulator::delays::{Delay, Delays, Moment};
use squall_base::clock::add_delegated_time;
use squall_base::plain;
use squall_base::text::span;
use squall_tracer::Tracee;
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

/// The distance between the IDs of two threads, so that none has that of another node's or boot's first process.
const ID_STEP: u64 = 1 << 16;
/// A futex has 30 bits for the ID of its owner. This is the greatest prime that fits, so no ID comes twice.
const IDS: u64 = (1 << 30) - 35;
/// The most threads and processes of a node together.
pub(crate) const THREADS_MAX: usize = 4_096;

pub(crate) struct Threads {
    all: BTreeMap<ThreadId, Thread>,
    ready: VecDeque<ThreadId>,
    first: Pid,
    started: ThreadId,
    tickets: u64,
    /// Whether a thread has done more than spin, since those that spin last looked.
    pub has_progressed: bool,
    /// The calls in the current event, and apart from those the ones that concern only their caller.
    pub calls: u64,
    pub private_calls: u64,
    /// All stops since the boot, those that depend on the real machine too.
    pub stops: u64,
    /// A delay that has been drawn for whichever thread it hits.
    pub next_delay: Option<Delay>,
}

impl Threads {
    pub(crate) fn new(first: Pid) -> Self {
        Self {
            all: BTreeMap::new(),
            ready: VecDeque::new(),
            first,
            started: 0,
            tickets: 0,
            has_progressed: false,
            calls: 0,
            private_calls: 0,
            stops: 0,
            next_delay: None,
        }
    }

    /// `tracees` has the copy of each real thread.
    pub(crate) fn copy(&self, tracees: BTreeMap<ThreadId, Tracee>, copier: &mut Copier<'_>) -> Self {
        let all = tracees.into_iter();
        Self {
            all: all.map(|(id, tracee)| (id, self[id].copy(tracee, copier))).collect(),
            ready: self.ready.clone(),
            ..*self
        }
    }

    /// Adds a ready thread to the process `pid`, or as the first of a new one.
    pub(crate) fn add(&mut self, tracee: Tracee, pid: Option<Pid>, name: String) -> ThreadId {
        let id = self.started;
        self.started += 1;
        let tid = Pid(((self.first.0 as u64 + ID_STEP * u64::from(id)) % IDS) as i32);
        self.all.insert(id, Thread::new(tracee, tid, pid.unwrap_or(tid), name));
        self.ready.push_back(id);
        id
    }

    pub(crate) fn has(&self, id: ThreadId) -> bool {
        self.all.contains_key(&id)
    }

    pub(crate) fn get(&mut self, id: ThreadId) -> &mut Thread {
        self.all
            .get_mut(&id)
            .expect("a thread is removed only when it has ended")
    }

    /// Returns the thread that programs know by this ID.
    pub(crate) fn find(&self, tid: Pid) -> Option<ThreadId> {
        self.list().find(|(_, thread)| thread.tid == tid).map(|(id, _)| id)
    }

    pub(crate) fn list(&self) -> impl Iterator<Item = (ThreadId, &Thread)> {
        self.all.iter().map(|(id, thread)| (*id, thread))
    }

    pub(crate) fn list_of(&self, pid: Pid) -> impl Iterator<Item = (ThreadId, &Thread)> {
        self.list().filter(move |(_, thread)| thread.pid == pid)
    }

    pub(crate) fn list_tracees(&mut self, pid: Pid) -> impl Iterator<Item = (ThreadId, &mut Tracee)> {
        let of_process = self.all.iter_mut().filter(move |(_, thread)| thread.pid == pid);
        of_process.map(|(id, thread)| (*id, &mut thread.tracee))
    }

    pub(crate) fn count(&self) -> usize {
        self.all.len()
    }

    /// Forgets a thread. The caller must end the real one.
    pub(crate) fn remove(&mut self, id: ThreadId) -> Thread {
        self.ready.retain(|ready| *ready != id);
        self.all.remove(&id).expect("a thread ends once")
    }

    /// Makes the first thread of a process go on in place of another, with that one's signals.
    pub(crate) fn replace_leader(&mut self, leader: ThreadId, other: ThreadId) {
        self.ready.retain(|ready| *ready != leader);
        let mask = self[other].mask;
        let pending = std::mem::take(&mut self.get(other).pending);
        let thread = self.get(leader);
        thread.state = State::Running;
        thread.mask = mask;
        thread.saved_mask = None;
        thread.pending = pending;
    }

    /// Kills the real process, and forgets its threads.
    pub(crate) fn kill_process(&mut self, pid: Pid) {
        let ids: Vec<ThreadId> = self.list_of(pid).map(|(id, _)| id).collect();
        let mut threads: Vec<Thread> = ids.into_iter().map(|id| self.remove(id)).collect();
        if let [first, others @ ..] = &mut threads[..] {
            add_delegated_time(first.tracee.kill(others.iter_mut().map(|other| &mut other.tracee)));
        }
    }

    /// Returns how a story calls a thread. Many threads of a pool have one name.
    pub(crate) fn describe(&self, id: ThreadId) -> String {
        let thread = &self[id];
        let name = plain::line(&thread.name);
        // A new thread has the name of the one that has started it.
        let is_named = self
            .find(thread.pid)
            .is_some_and(|leader| self[leader].name != thread.name);
        if id == 0 {
            "its main thread".to_owned()
        } else if thread.tid == thread.pid {
            format!("its process {id} (\"{name}\")")
        } else if is_named {
            format!("its thread {id} (\"{name}\")")
        } else {
            format!("its thread {id}")
        }
    }

    /// Returns when a thread next goes on by itself. The time of the boot means at once.
    pub(crate) fn deadline(&self) -> Option<KernelTime> {
        let deadlines = self.all.values().filter_map(|thread| match thread.state {
            State::Ready(_) => Some(KernelTime::BOOT),
            State::Late(until, _) => Some(until),
            State::Waiting(_) => Some(thread.progress.deadline?.at),
            State::Running | State::Stopped(_) | State::Zombie => None,
        });
        deadlines.min()
    }

    /// Moves the deadlines that follow the wall clock, after a step of that.
    pub(crate) fn follow_step(&mut self, step: i64) {
        for deadline in self.all.values_mut().filter_map(|it| it.progress.deadline.as_mut()) {
            deadline.follow_step(step);
        }
    }

    pub(crate) fn make_ready(&mut self, id: ThreadId, resumption: Resumption) {
        self.get(id).state = State::Ready(resumption);
        self.ready.push_back(id);
    }

    pub(crate) fn make_wait(&mut self, id: ThreadId, wait: Wait) {
        self.tickets += 1;
        let ticket = self.tickets;
        let thread = self.get(id);
        thread.state = State::Waiting(wait);
        thread.ticket = ticket;
    }

    pub(crate) fn has_ready(&self) -> bool {
        !self.ready.is_empty()
    }

    /// Makes the threads that wait for a lock on a file, or for another's operation on the disk, try again.
    pub(crate) fn wake_for_files(&mut self) {
        self.wake_all(|_, wait| matches!(wait, Wait::Lock(_)));
    }

    /// Makes the threads that wait for the other end of a FIFO or a Unix socket try again.
    pub(crate) fn wake_for_peers(&mut self) {
        self.wake_all(|_, wait| matches!(wait, Wait::Peer));
    }

    /// Lets the threads that spin look again, if anything may have changed. Returns whether there were any.
    ///
    /// Each look costs milliseconds of real time, so call this only when no other thread can go on.
    pub(crate) fn wake_spinners(&mut self) -> bool {
        if std::mem::take(&mut self.has_progressed) {
            self.wake_all(|_, wait| matches!(wait, Wait::Memory));
        }
        self.has_ready()
    }

    /// Makes some of the waiting threads try again.
    pub(crate) fn wake_all(&mut self, is_meant: impl Fn(&Thread, &Wait) -> bool) {
        for (id, thread) in &mut self.all {
            if let State::Waiting(wait) = &thread.state
                && is_meant(thread, wait)
            {
                thread.state = State::Ready(match wait {
                    Wait::Memory => Resumption::Plain,
                    _ => Resumption::Retry,
                });
                self.ready.push_back(*id);
            }
        }
    }

    /// Takes the thread whose turn it is.
    pub(crate) fn pick(&mut self, now: KernelTime, delays: Delays, host: &mut dyn Host) -> Option<ThreadId> {
        loop {
            let place = delays.draw_place(self.ready.len(), host.stream());
            let id = self.ready.remove(place)?;
            let State::Ready(resumption) = self[id].state else {
                unreachable!("only a ready thread is in the queue");
            };
            if !self.hold_if_hit(id, Moment::Wake, resumption, now, host) {
                return Some(id);
            }
        }
    }

    /// Counts a moment at which the next delay could hit. If it does, the thread is late, and this returns `true`.
    pub(crate) fn hold_if_hit(
        &mut self,
        id: ThreadId,
        moment: Moment,
        resumption: Resumption,
        now: KernelTime,
        host: &mut dyn Host,
    ) -> bool {
        let Some(delay) = self.next_delay.as_mut().filter(|delay| delay.moment == moment) else {
            return false;
        };
        if delay.steps > 0 {
            delay.steps -= 1;
            return false;
        }
        let length = delay.length;
        self.next_delay = None;
        self.get(id).state = State::Late(now + Duration::from_nanos(length), resumption);
        disturb(host, "thread-late", Some(length), &|| {
            let thread = self.describe(id);
            let length = span(length.into());
            match moment {
                Moment::Wake => format!("{thread} is woken {length} late"),
                Moment::Operation => format!("{thread} is held up after a system call for {length}"),
            }
        });
        true
    }
}

impl std::ops::Index<ThreadId> for Threads {
    type Output = Thread;

    fn index(&self, id: ThreadId) -> &Thread {
        &self.all[&id]
    }
}
