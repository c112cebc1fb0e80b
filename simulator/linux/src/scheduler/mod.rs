//! The threads of all processes of a node: which of them wait, and which runs next.
//!
//! By default they run in the order in which they became ready, each until it waits. The seed departs from that in
//! three ways, each a recorded decision that shrinking removes if a failure does not need it: another ready thread goes
//! first, a thread is late when it is woken, or it is held up after a system call.
//!
//! Only this module can change a thread's [`State`] or the queue of ready threads. Its `turn` and `resume` run one,
//! `throttle` slows a busy one, `fast_path` spares it stops, and `short_sleeps` events.
//!
//! At a call, the seed may delay a thread. A delay lasts at most 16 ms, and at most an eighth of the shortest
//! `cluster.election`. Delays go on after the faults.
//!
//! A signal arrives at a call, or while its thread spins or is held.
//!
//! In a long sequence of system calls, each takes at least 50 ns.

mod fast_path;
mod resume;
mod short_sleeps;
mod table;
mod throttle;
mod turn;

pub(crate) use turn::Next;

use crate::clock::KernelTime;
use crate::copy::Copier;
use crate::fd::OpenFile;
use crate::fs::locks::Lock;
use crate::host::{Host, disturb};
use crate::pid::{Namespace, Pid};
use crate::thread::{Resumption, State, Thread, ThreadId, Wait};
use simulator::internal::delays::{Delay, Delays, Moment};
use squall_base::clock::add_delegated_time;
use squall_base::plain;
use squall_base::text::span;
use squall_tracer::Tracee;
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;
use table::ThreadTable;

/// The distance between the IDs of two threads, so that none has that of another node's or boot's first process.
const ID_STEP: u64 = 1 << 16;
/// A futex has 30 bits for the ID of its owner. This is the greatest prime that fits, so no ID comes twice.
const IDS: u64 = (1 << 30) - 35;
/// The most threads and processes of a node together.
pub(crate) const THREADS_MAX: usize = 4_096;

/// A thread that makes this many private calls in one event is in a loop, and must give way like any other.
const PRIVATE_CALLS_MAX: u64 = 200_000;

/// What the scheduler knows of one thread.
#[derive(Clone)]
pub(crate) struct Schedule {
    /// The thread is in the queue `ready` exactly while this is [`State::Ready`].
    state: State,
    /// Threads that wait on one futex are woken in the order of their tickets.
    ticket: u64,
    /// How the thread was spinning at the end of its last turn, if it was.
    spin: Option<u64>,
    /// Since the thread last waited: its calls that others could notice, its readings of CPU time, and its pauses for
    /// too many calls.
    busy_calls: u32,
    cpu_readings: u32,
    overruns: u32,
    /// How many calls in a row have polled and found nothing.
    idle_calls: u32,
    /// Whether the thread is late because it is held at a breakpoint. It still takes signals then.
    is_at_hold: bool,
    /// A fault keeps the thread from running before this time.
    held_until: Option<KernelTime>,
    fast_paths: fast_path::FastPaths,
    short_sleeps: short_sleeps::ShortSleeps,
}

impl Schedule {
    fn new() -> Self {
        Self {
            state: State::Ready(Resumption::Plain),
            ticket: 0,
            spin: None,
            busy_calls: 0,
            cpu_readings: 0,
            overruns: 0,
            idle_calls: 0,
            is_at_hold: false,
            held_until: None,
            fast_paths: fast_path::FastPaths::default(),
            short_sleeps: short_sleeps::ShortSleeps::default(),
        }
    }

    pub(crate) fn copy(&self, copier: &mut Copier<'_>) -> Self {
        let mut copy = self.clone();
        if let State::Waiting(Wait::Events(wanted)) = &mut copy.state {
            for (file, _) in wanted {
                *file = OpenFile::copy(file, copier);
            }
        }
        copy
    }

    pub(crate) fn state(&self) -> &State {
        &self.state
    }

    pub(crate) fn ticket(&self) -> u64 {
        self.ticket
    }
}

pub(crate) struct Threads {
    all: ThreadTable,
    ready: VecDeque<ThreadId>,
    first: Pid,
    /// The number of the latest thread in each container that runs.
    last_numbers: BTreeMap<Namespace, i32>,
    started: ThreadId,
    tickets: u64,
    /// Whether a thread has done more than spin, since those that spin last looked.
    has_progressed: bool,
    /// The calls in the current event, and apart from those the ones that concern only their caller.
    calls: u64,
    private_calls: u64,
    overruns: throttle::Overruns,
    /// All stops since the boot, those that depend on the real machine too.
    stops: u64,
    /// A delay that has been drawn for whichever thread it hits.
    next_delay: Option<Delay>,
    /// How often the seed departs from the default order.
    delays: Delays,
    /// The real CPU time for which a thread may compute without a call.
    computing_max: Option<Duration>,
}

impl Threads {
    pub(crate) fn new(first: Pid, delays: Delays) -> Self {
        Self {
            all: ThreadTable::default(),
            ready: VecDeque::new(),
            first,
            last_numbers: BTreeMap::new(),
            started: 0,
            tickets: 0,
            has_progressed: false,
            calls: 0,
            private_calls: 0,
            overruns: throttle::Overruns::default(),
            stops: 0,
            next_delay: None,
            delays,
            computing_max: None,
        }
    }

    pub(crate) fn delays(&self) -> Delays {
        self.delays
    }

    pub(crate) fn set_delays(&mut self, delays: Delays) {
        self.delays = delays;
    }

    /// Has a delay hit whichever thread comes to its moment. `None` cancels a delay that has not hit yet.
    pub(crate) fn set_next_delay(&mut self, delay: Option<Delay>) {
        self.next_delay = delay;
    }

    pub(crate) fn limit_computing(&mut self, most: Duration) {
        self.computing_max = Some(most);
    }

    /// Keeps a thread from running before a time, even if its wait ends earlier.
    pub(crate) fn hold_from_now(&mut self, id: ThreadId, until: KernelTime) {
        self.get(id).schedule.held_until = Some(until);
    }

    /// Lets all held threads go on.
    pub(crate) fn release_held(&mut self, now: KernelTime) {
        for schedule in self.all.iter_mut().map(|(_, thread)| &mut thread.schedule) {
            if (schedule.held_until.take().is_some() || schedule.is_at_hold)
                && let State::Late(until, _) = &mut schedule.state
            {
                *until = now;
            }
        }
    }

    /// Renews the budgets of calls.
    pub(crate) fn begin_event(&mut self) {
        self.calls = 0;
        self.private_calls = 0;
    }

    /// Counts a call that is to take no time and no decision. Returns `false` if this event has had too many.
    pub(crate) fn admit_private_call(&mut self) -> bool {
        let is_admitted = self.private_calls < PRIVATE_CALLS_MAX;
        self.private_calls += u64::from(is_admitted);
        is_admitted
    }

    /// Counts a reading of CPU time, and returns how many the thread has made since it last waited.
    pub(crate) fn count_cpu_reading(&mut self, id: ThreadId) -> u32 {
        let readings = &mut self.get(id).schedule.cpu_readings;
        *readings = readings.saturating_add(1);
        *readings
    }

    /// `tracees` has the copy of each real thread.
    pub(crate) fn copy(&self, tracees: Vec<(ThreadId, Tracee)>, copier: &mut Copier<'_>) -> Self {
        let mut all = ThreadTable::default();
        for (id, tracee) in tracees {
            all.insert(id, self[id].copy(tracee, copier));
        }
        Self {
            all,
            ready: self.ready.clone(),
            last_numbers: self.last_numbers.clone(),
            ..*self
        }
    }

    /// Returns a namespace that no thread has had. A thread must be added to it next.
    pub(crate) fn make_namespace(&mut self, has_init: bool) -> Namespace {
        let namespace = Namespace(self.started + 1);
        self.last_numbers.insert(namespace, has_init.into());
        namespace
    }

    pub(crate) fn forget_namespace(&mut self, namespace: Namespace) {
        self.last_numbers.remove(&namespace);
    }

    /// Adds a ready thread to the process `pid`, or as the first of a new one.
    pub(crate) fn add(&mut self, tracee: Tracee, namespace: Namespace, pid: Option<Pid>, name: String) -> ThreadId {
        let id = self.started;
        self.started += 1;
        let tid = namespace.pid(if namespace == Namespace::NODE {
            ((self.first.number as u64 + ID_STEP * u64::from(id)) % IDS) as i32
        } else {
            let last = self.last_numbers.entry(namespace).or_default();
            *last += 1;
            *last
        });
        self.all
            .insert(id, Thread::new(tracee, tid, pid.unwrap_or(tid), name, Schedule::new()));
        self.ready.push_back(id);
        id
    }

    pub(crate) fn has(&self, id: ThreadId) -> bool {
        self.all.get(id).is_some()
    }

    pub(crate) fn get(&mut self, id: ThreadId) -> &mut Thread {
        self.all
            .get_mut(id)
            .expect("a thread is removed only when it has ended")
    }

    /// Returns the thread that programs know by this ID.
    pub(crate) fn find(&self, tid: Pid) -> Option<ThreadId> {
        self.list().find(|(_, thread)| thread.tid == tid).map(|(id, _)| id)
    }

    pub(crate) fn list(&self) -> impl Iterator<Item = (ThreadId, &Thread)> {
        self.all.iter()
    }

    pub(crate) fn list_of(&self, pid: Pid) -> impl Iterator<Item = (ThreadId, &Thread)> {
        self.list().filter(move |(_, thread)| thread.pid == pid)
    }

    pub(crate) fn list_tracees(&mut self, pid: Pid) -> impl Iterator<Item = (ThreadId, &mut Tracee)> {
        let of_process = self.all.iter_mut().filter(move |(_, thread)| thread.pid == pid);
        of_process.map(|(id, thread)| (id, &mut thread.tracee))
    }

    /// Returns the locks on files for which threads wait.
    pub(crate) fn list_awaited_locks(&self) -> impl Iterator<Item = &Lock> {
        self.list().filter_map(|(_, thread)| match &thread.schedule.state {
            State::Waiting(Wait::Lock(lock)) => Some(lock),
            _ => None,
        })
    }

    pub(crate) fn count(&self) -> usize {
        self.all.iter().len()
    }

    /// Forgets a thread. The caller must end the real one.
    pub(crate) fn remove(&mut self, id: ThreadId) -> Thread {
        self.ready.retain(|ready| *ready != id);
        self.all.remove(id).expect("a thread ends once")
    }

    /// Makes the first thread of a process go on in place of another, with that one's signals.
    pub(crate) fn replace_leader(&mut self, leader: ThreadId, other: ThreadId) {
        // The leader runs from now on, and a running thread must not be in the queue.
        self.ready.retain(|ready| *ready != leader);
        // execve(2): the new program keeps the mask and the pending signals of the thread that has called.
        let mask = self[other].mask;
        let pending = std::mem::take(&mut self.get(other).pending);
        let thread = self.get(leader);
        thread.schedule.state = State::Running;
        thread.mask = mask;
        thread.saved_mask = None;
        thread.pending = pending;
    }

    /// Kills the real process, and forgets its threads.
    pub(crate) fn kill_process(&mut self, pid: Pid) {
        let ids: Vec<ThreadId> = self.list_of(pid).map(|(id, _)| id).collect();
        let mut threads: Vec<Thread> = ids.into_iter().map(|id| self.remove(id)).collect();
        // The first thread is the oldest, and Linux reports the end of the process by its ID.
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
    pub(crate) fn deadline(&self, timer_slack: Duration) -> Option<KernelTime> {
        let deadlines = self.list().filter_map(|(_, thread)| match thread.schedule.state {
            State::Ready(_) => Some(KernelTime::BOOT),
            State::Late(until, _) => Some(until),
            // prctl(2), `PR_SET_TIMERSLACK`: such a timeout ends with any other event within its slack, or else at the
            // end of that. An event loop that rounds its timeouts down then needs no second wait for the remainder.
            State::Waiting(Wait::Events(_) | Wait::Futex { .. }) => Some(thread.progress.deadline?.at + timer_slack),
            State::Waiting(Wait::Time) => Some(thread.progress.deadline?.at + thread.schedule.short_sleeps.oversleep),
            // A wait without a deadline ends only by another event.
            State::Waiting(_) => Some(thread.progress.deadline?.at),
            State::Running | State::Stopped(_) | State::Zombie => None,
        });
        deadlines.min()
    }

    /// Moves the deadlines that follow the wall clock, after a step of that.
    pub(crate) fn follow_step(&mut self, step: i64) {
        for deadline in self.all.iter_mut().filter_map(|(_, it)| it.progress.deadline.as_mut()) {
            deadline.follow_step(step);
        }
    }

    pub(crate) fn make_ready(&mut self, id: ThreadId, resumption: Resumption) {
        self.get(id).schedule.state = State::Ready(resumption);
        self.ready.push_back(id);
    }

    pub(crate) fn make_wait(&mut self, id: ThreadId, wait: Wait) {
        self.tickets += 1;
        let ticket = self.tickets;
        let thread = self.get(id);
        thread.schedule.state = State::Waiting(wait);
        thread.schedule.ticket = ticket;
    }

    /// Keeps the running thread from going on until it is [made ready](Self::make_ready) again.
    pub(crate) fn stop(&mut self, id: ThreadId, later: Resumption) {
        self.leave_running(id, State::Stopped(later));
    }

    /// Ends the running thread, which is the first of a process that has others.
    pub(crate) fn make_zombie(&mut self, id: ThreadId) {
        self.leave_running(id, State::Zombie);
    }

    fn leave_running(&mut self, id: ThreadId, state: State) {
        let before = std::mem::replace(&mut self.get(id).schedule.state, state);
        // A ready thread would stay in the queue, and a waiting one would lose its wait.
        assert!(
            matches!(before, State::Running),
            "only the running thread can be taken off the processor"
        );
    }

    fn has_ready(&self) -> bool {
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
        for (id, thread) in self.all.iter_mut() {
            if let State::Waiting(wait) = &thread.schedule.state
                && is_meant(thread, wait)
            {
                thread.schedule.state = State::Ready(match wait {
                    // A thread that spins has no call that could be made again.
                    Wait::Memory => Resumption::Plain,
                    _ => Resumption::Retry,
                });
                self.ready.push_back(id);
            }
        }
    }

    /// Takes the thread whose turn it is.
    pub(crate) fn pick(&mut self, now: KernelTime, host: &mut dyn Host) -> Option<ThreadId> {
        loop {
            // Place 0 is the default, the thread that has been ready for longest. An empty queue has no such place.
            let place = self.delays.draw_place(self.ready.len(), host.stream());
            let id = self.ready.remove(place)?;
            let State::Ready(resumption) = self[id].schedule.state else {
                unreachable!("only a ready thread is in the queue");
            };
            let schedule = &mut self.get(id).schedule;
            schedule.held_until.take_if(|until| *until <= now);
            if let Some(until) = schedule.held_until {
                schedule.state = State::Late(until, resumption);
            } else if !self.hold_if_hit(id, Moment::Wake, resumption, now, host) {
                return Some(id);
            }
        }
    }

    /// Counts a moment at which the next delay could hit. If it does, the thread is late, and this returns `true`.
    fn hold_if_hit(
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
        // A delay lets a drawn number of moments pass first, so that it can hit in the middle of a piece of work.
        if delay.steps > 0 {
            delay.steps -= 1;
            return false;
        }
        let length = delay.length;
        self.next_delay = None;
        self.get(id).schedule.state = State::Late(now + Duration::from_nanos(length), resumption);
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
        self.all.get(id).expect("a thread is removed only when it has ended")
    }
}
