//! Threads that make runs while their caller watches them, and that can be left behind.
//!
//! A thread cannot be killed. To leave it behind, or abandon it, is to stop waiting for it and to ignore its result.

use super::Position;
use super::progress::{Progress, left_behind, lock};
use squall_base::clock::WallWatch;
use squall_base::{deadlines, threads};
use std::any::Any;
use std::marker::PhantomData;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::mpsc::{Receiver, SyncSender, TrySendError, sync_channel};
use std::sync::{Arc, Mutex};
use std::thread::{JoinHandle, Thread};
use std::time::Duration;

/// The interval between looks at the threads and at the interruption flag.
const TICK: Duration = Duration::from_millis(50);
/// How long the runs under way may go on once time is up.
const OVERTIME: Duration = Duration::from_secs(1);
/// A thread that has had less processor time than this may go on past the time limit, for up to `OVERTIME_MAX`. A
/// short limit on an overloaded machine would otherwise end with no run at all.
const FAIR_SHARE: Duration = OVERTIME;
const OVERTIME_MAX: Duration = Duration::from_secs(10);
/// How many results may wait for the caller.
const BACKLOG: usize = 1024;
/// How many threads may be stuck, beyond a pool's size, before it gets no new ones. Each may keep a processor busy.
const STUCK_MAX: usize = 8;

static MOST_THREADS: AtomicUsize = AtomicUsize::new(1);

/// Returns the size of the largest pool so far. It never falls, so a run that is repeated gets no more memory than it
/// had.
pub(crate) fn count_most_threads() -> usize {
    MOST_THREADS.load(Ordering::Relaxed)
}

/// The size of a pool, and when it stops.
#[derive(Clone, Copy, Debug)]
pub struct PoolOptions<'a> {
    /// The number of threads, at least 1.
    pub jobs: usize,
    /// Once this is set no job starts, and those under way are left after `grace`.
    pub interrupted: &'a AtomicBool,
    /// How long jobs may go on after an interruption.
    pub grace: Duration,
    /// After this much wall time no job starts, and those under way are left a second later.
    pub time: Option<Duration>,
    /// See [`limit`](super::limit).
    pub stuck_after: Duration,
}

impl<'a> PoolOptions<'a> {
    /// Returns the options for one thread without a time limit.
    pub fn new(interrupted: &'a AtomicBool) -> Self {
        Self {
            jobs: 1,
            interrupted,
            grace: Duration::from_millis(300),
            time: None,
            stuck_after: super::limit(),
        }
    }
}

/// A job that has not ended.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Unfinished<J> {
    /// What its thread gave to [`Worker::run_job`].
    pub job: J,
    /// How far its run has come.
    pub position: Position,
    /// The wall time since it began.
    pub lasted: Duration,
}

impl<J> Unfinished<J> {
    /// Describes the job in another way.
    pub fn map<K>(self, describe: impl FnOnce(J) -> K) -> Unfinished<K> {
        Unfinished {
            job: describe(self.job),
            position: self.position,
            lasted: self.lasted,
        }
    }
}

/// What a pool has to tell.
#[derive(Debug)]
pub enum PoolEvent<J, T> {
    /// A thread has sent a result.
    Done(T),
    /// A thread made no progress and was left behind. See [`WorkerPool::replace`].
    Stuck(Unfinished<J>),
    /// Nothing has happened for a moment.
    Nothing,
}

/// Results travel without their type, so that the channel is compiled once and not for each kind of pool.
enum Message {
    Done(Box<dyn Any + Send>),
    /// The thread with this number has returned or panicked.
    Ended(usize),
}

// Not generic, and not inlined into what is: the channel's code stays in this crate.
#[inline(never)]
fn open_channel() -> (Outbox, Inbox) {
    let (sender, receiver) = sync_channel(BACKLOG);
    let caller = std::thread::current();
    (Outbox { sender, caller }, Inbox(receiver))
}

#[derive(Clone)]
struct Outbox {
    sender: SyncSender<Message>,
    /// The thread that has started the pool. It parks instead of waiting on the channel, so a sender can let it sleep.
    caller: Thread,
}

impl Outbox {
    #[inline(never)]
    fn send(&self, message: Message) {
        self.send_quietly(message);
        self.caller.unpark();
    }

    #[inline(never)]
    fn send_quietly(&self, message: Message) {
        if let Err(TrySendError::Full(message)) = self.sender.try_send(message) {
            // Only the caller can make room.
            self.caller.unpark();
            let _ = self.sender.send(message);
        }
    }
}

struct Inbox(Receiver<Message>);

impl Inbox {
    /// Returns the next message. If there is none, waits for at most `patience`.
    #[inline(never)]
    fn receive(&self, patience: Duration) -> Option<Message> {
        if let Ok(message) = self.0.try_recv() {
            return Some(message);
        }
        std::thread::park_timeout(patience);
        self.0.try_recv().ok()
    }
}

/// What a thread and its watcher share. Either the thread ends a job or the watcher takes it, never both.
struct WorkerState<J> {
    progress: Option<Arc<Progress>>,
    job: Option<(J, WallWatch)>,
    is_abandoned: bool,
}

/// When the workers take no more jobs: on request, or once `watch` has reached `time`.
struct StopCondition {
    watch: WallWatch,
    time: Option<Duration>,
    is_requested: AtomicBool,
}

/// One thread's end of its pool.
pub struct Worker<J, T> {
    number: usize,
    state: Arc<Mutex<WorkerState<J>>>,
    stop: Arc<StopCondition>,
    sender: Outbox,
    results: PhantomData<fn(T)>,
}

impl<J, T: Send + 'static> Worker<J, T> {
    /// Returns whether the thread should take another job.
    pub fn is_wanted(&self) -> bool {
        let StopCondition {
            watch,
            time,
            is_requested,
        } = &*self.stop;
        let is_over = is_requested.load(Ordering::Relaxed) || time.is_some_and(|time| watch.elapsed() >= time);
        !is_over && !lock(&self.state).is_abandoned
    }

    /// Does `work` under watch. Returns `None` if the thread was left behind meanwhile; it should then return.
    pub fn run_job<R>(&self, job: J, work: impl FnOnce() -> R) -> Option<R> {
        let mut state = lock(&self.state);
        if state.is_abandoned {
            return None;
        }
        state.progress.as_ref()?.reset();
        state.job = Some((job, WallWatch::start()));
        drop(state);
        let result = work();
        // If the job is gone, the pool has reported it as unfinished, and the result must not count too.
        lock(&self.state).job.take().map(|_| result)
    }

    /// Sends a result to the pool's caller, if it still listens.
    pub fn send(&self, result: T) {
        self.sender.send(Message::Done(Box::new(result)));
    }

    /// Like [`send`](Self::send), but the caller sees the result only when it next wakes, within a moment. Waking it
    /// for each result would add much to the cost of short jobs.
    pub fn send_quietly(&self, result: T) {
        self.sender.send_quietly(Message::Done(Box::new(result)));
    }
}

impl<J, T> Drop for Worker<J, T> {
    fn drop(&mut self) {
        self.sender.send(Message::Ended(self.number));
    }
}

/// The pool's end of one thread.
struct WorkerHandle<J> {
    number: usize,
    state: Arc<Mutex<WorkerState<J>>>,
    thread: JoinHandle<()>,
}

impl<J> WorkerState<J> {
    /// Returns how far the thread's job has come, or `None` between two jobs.
    fn sample_position(&self) -> Option<Position> {
        self.job
            .as_ref()
            .and(self.progress.as_deref())
            .map(Progress::sample_position)
    }

    /// Returns whether the thread has had so little processor time that it may go on, `overtime` after time was up.
    fn is_starved(&self, overtime: Duration) -> bool {
        let cpu = self.progress.as_deref().and_then(Progress::cpu);
        overtime < deadlines::after(OVERTIME_MAX) && cpu.is_some_and(|cpu| cpu < FAIR_SHARE)
    }

    /// Gives the thread up, and tells its run to end at the next event. Returns its job, if it has one.
    fn abandon(&mut self, position: Position) -> Option<Unfinished<J>> {
        self.is_abandoned = true;
        if let Some(progress) = &self.progress {
            progress.pulse.abandon();
        }
        let (job, began) = self.job.take()?;
        let lasted = began.elapsed();
        Some(Unfinished { job, position, lasted })
    }
}

type Work<J, T> = Arc<dyn Fn(&Worker<J, T>) + Send + Sync>;

/// Threads that all do the same work, on jobs `J` with results `T`. Iterating is what watches them, and ends when all
/// have returned or were left. A thread's panic is passed on. Dropping the pool leaves its threads behind.
pub struct WorkerPool<'a, J, T> {
    options: PoolOptions<'a>,
    work: Work<J, T>,
    stop: Arc<StopCondition>,
    sender: Outbox,
    receiver: Inbox,
    workers: Vec<WorkerHandle<J>>,
    spawned: usize,
    /// When to look at the threads next, and when to leave them all, by the watch of `stop`.
    next_check: Duration,
    abandon_at: Option<Duration>,
    unfinished: Vec<Unfinished<J>>,
}

impl<'a, J: Clone + Send + 'static, T: Send + 'static> WorkerPool<'a, J, T> {
    /// Starts the threads.
    ///
    /// # Panics
    /// Panics if not even one can be started.
    pub fn start(options: PoolOptions<'a>, work: impl Fn(&Worker<J, T>) + Send + Sync + 'static) -> Self {
        MOST_THREADS.fetch_max(options.jobs, Ordering::Relaxed);
        let (sender, receiver) = open_channel();
        let stop = StopCondition {
            watch: WallWatch::start(),
            time: options.time,
            is_requested: AtomicBool::new(options.interrupted.load(Ordering::Relaxed)),
        };
        let mut pool = Self {
            options,
            work: Arc::new(work),
            stop: Arc::new(stop),
            sender,
            receiver,
            workers: Vec::new(),
            spawned: 0,
            next_check: TICK,
            abandon_at: None,
            unfinished: Vec::new(),
        };
        pool.spawn_worker().expect("cannot start any thread");
        // One thread is enough to continue.
        for _ in 1..options.jobs {
            if pool.spawn_worker().is_err() {
                break;
            }
        }
        pool
    }

    /// Starts one more thread, which does the pool's work until that returns.
    fn spawn_worker(&mut self) -> std::io::Result<()> {
        let number = self.spawned;
        let work = Arc::clone(&self.work);
        self.spawned += 1;
        let state = Arc::new(Mutex::new(WorkerState {
            progress: None,
            job: None,
            is_abandoned: false,
        }));
        let shared = Arc::clone(&state);
        let stop = Arc::clone(&self.stop);
        let sender = self.sender.clone();
        let thread = threads::start(number, move || {
            let worker = Worker {
                number,
                state: shared,
                stop,
                sender,
                results: PhantomData,
            };
            // Its progress is a thread-local, so only the thread itself can hand it over.
            lock(&worker.state).progress = Some(Progress::join_pool());
            work(&worker);
        })?;
        self.workers.push(WorkerHandle { number, state, thread });
        Ok(())
    }

    /// Starts a thread in place of a stuck one. If too many are stuck, [stops](Self::stop) instead and returns `false`.
    pub fn replace(&mut self) -> bool {
        let is_replaced = left_behind().len() <= self.options.jobs + STUCK_MAX && self.spawn_worker().is_ok();
        if !is_replaced {
            self.stop();
        }
        is_replaced
    }

    /// Stops as after an interruption.
    pub fn stop(&mut self) {
        self.stop.is_requested.store(true, Ordering::Relaxed);
        if self.abandon_at.is_none() {
            self.abandon_at = Some(self.stop.watch.elapsed() + self.options.grace);
        }
    }

    /// Returns the jobs that have been under way for `least` or longer.
    pub fn under_way(&self, least: Duration) -> Vec<Unfinished<J>> {
        let describe = |worker: &WorkerHandle<J>| {
            let state = lock(&worker.state);
            let (job, began) = state.job.as_ref().filter(|(_, began)| began.elapsed() >= least)?;
            Some(Unfinished {
                job: job.clone(),
                position: state.sample_position()?,
                lasted: began.elapsed(),
            })
        };
        self.workers.iter().filter_map(describe).collect()
    }

    /// Returns the jobs that were left because the pool stopped or its time ran out.
    pub fn into_unfinished(mut self) -> Vec<Unfinished<J>> {
        std::mem::take(&mut self.unfinished)
    }

    /// Abandons the threads that are stuck, or are still busy after a stop or the time limit. Returns the job of the
    /// first stuck one at once. `next_check` then stays due, so that the others are checked next.
    fn check_workers(&mut self, now: Duration) -> Option<Unfinished<J>> {
        let is_stopped = self.abandon_at.is_some_and(|at| now >= at);
        let overtime = now.saturating_sub(self.options.time.unwrap_or(Duration::MAX));
        // Backwards, so that removing a worker moves none that is still to be checked.
        for index in (0..self.workers.len()).rev() {
            let mut state = lock(&self.workers[index].state);
            // A thread between two jobs stops by itself.
            let Some(position) = state.sample_position() else {
                continue;
            };
            // Whether a run in another process is stuck is decided by the thread that waits for it.
            let is_local = state.progress.as_ref().is_some_and(|progress| !progress.is_remote());
            let is_stuck = is_local && position.still >= self.options.stuck_after;
            // A run that has only just begun to stand still may have paused or may loop. Wait until that shows.
            let is_undecided = !position.still.is_zero() && !position.is_suspect();
            // A stalled cluster may be about to miss its deadline, or to move again.
            let may_end_stall = position.beat.is_stalled && overtime < deadlines::after(OVERTIME_MAX);
            let is_late = overtime >= OVERTIME && !state.is_starved(overtime) && !may_end_stall;
            let must_abandon = is_stuck || is_stopped || (is_late && !is_undecided);
            if !must_abandon {
                continue;
            }
            let left = state.abandon(position);
            drop(state);
            self.workers.remove(index);
            if is_stuck {
                return left;
            }
            self.unfinished.extend(left);
        }
        self.next_check = now + TICK;
        None
    }
}

impl<J: Clone + Send + 'static, T: Send + 'static> Iterator for WorkerPool<'_, J, T> {
    type Item = PoolEvent<J, T>;

    fn next(&mut self) -> Option<PoolEvent<J, T>> {
        loop {
            if self.options.interrupted.load(Ordering::Relaxed) {
                self.stop();
            }
            let now = self.stop.watch.elapsed();
            if now >= self.next_check
                && let Some(stuck) = self.check_workers(now)
            {
                return Some(PoolEvent::Stuck(stuck));
            }
            let message = if self.workers.is_empty() {
                // Abandoned threads may have sent results earlier. The iteration ends when none of those remains.
                Some(self.receiver.receive(Duration::ZERO)?)
            } else {
                self.receiver.receive(TICK)
            };
            match message {
                Some(Message::Done(result)) => {
                    return Some(PoolEvent::Done(
                        *result.downcast().expect("a worker sends its pool's type"),
                    ));
                }
                Some(Message::Ended(number)) => {
                    // An abandoned thread is no longer in the list, and its panic is ignored.
                    if let Some(index) = self.workers.iter().position(|worker| worker.number == number)
                        && let Err(panic) = self.workers.remove(index).thread.join()
                    {
                        std::panic::resume_unwind(panic);
                    }
                }
                None => return Some(PoolEvent::Nothing),
            }
        }
    }
}

impl<J, T> Drop for WorkerPool<'_, J, T> {
    fn drop(&mut self) {
        for worker in &self.workers {
            lock(&worker.state).abandon(Position::default());
        }
    }
}

/// Why work under [`watch`] has no result.
#[derive(Clone, Debug)]
pub enum Cut {
    /// A run made no progress.
    Stuck(Box<crate::verdict::Failure>),
    /// It was interrupted, or its time ran out.
    Stopped(Position),
}

/// Does `work` on another thread, and shows it to `tick` many times a second while it lasts. Work that is already
/// interrupted still gets its grace.
///
/// # Errors
/// Fails if the work was left behind.
pub fn watch<T: Send + 'static>(
    options: PoolOptions<'_>,
    work: impl FnOnce() -> T + Send + 'static,
    mut tick: impl FnMut(&Unfinished<()>),
) -> Result<T, Cut> {
    // A pool's work can be called many times, so its only worker takes this out of an `Option`.
    let work = Mutex::new(Some(work));
    let mut pool = WorkerPool::start(PoolOptions { jobs: 1, ..options }, move |worker| {
        let work = lock(&work).take();
        if let Some(result) = work.and_then(|work| worker.run_job((), work)) {
            worker.send(result);
        }
    });
    let mut done = None;
    while let Some(event) = pool.next() {
        match event {
            PoolEvent::Done(result) => done = Some(result),
            PoolEvent::Stuck(stuck) => {
                return Err(Cut::Stuck(Box::new(stuck.position.to_failure(options.stuck_after))));
            }
            PoolEvent::Nothing => pool.under_way(Duration::ZERO).iter().for_each(&mut tick),
        }
    }
    let left = pool.into_unfinished().pop();
    done.ok_or_else(|| Cut::Stopped(left.map(|left| left.position).unwrap_or_default()))
}
