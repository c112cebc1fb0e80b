//! Threads that make runs while their caller watches them, and that can be left behind.

use super::Position;
use super::post::{Post, left_behind, lock};
use squall_base::clock::WallWatch;
use squall_base::{deadlines, threads};
use std::any::Any;
use std::marker::PhantomData;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;
use std::time::Duration;

/// The interval between looks at the threads and at the interruption flag.
const TICK: Duration = Duration::from_millis(50);
/// How long the runs under way may go on once time is up.
const OVERTIME: Duration = Duration::from_secs(1);
/// The processor time that a thread gets in all before time is up for it, unless that takes `OVERTIME_MAX` longer. A
/// short limit on an overloaded machine would otherwise end with no run at all.
const FAIR_SHARE: Duration = OVERTIME;
const OVERTIME_MAX: Duration = Duration::from_secs(10);
/// How many results may wait for the caller.
const BACKLOG: usize = 1024;
/// How many threads may be stuck, beyond a crew's size, before it gets no new ones. Each may keep a processor busy.
const LOST_MAX: usize = 8;

/// The size of a crew, and when it stops.
#[derive(Clone, Copy, Debug)]
pub struct Orders<'a> {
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

impl<'a> Orders<'a> {
    /// Returns the orders for one thread without a time limit.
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
    /// What its thread gave to [`Hand::attend`].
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

/// What a crew has to tell.
#[derive(Debug)]
pub enum News<J, T> {
    /// A thread has sent a result.
    Done(T),
    /// A thread made no progress and was left behind. See [`Crew::replace`].
    Stuck(Unfinished<J>),
    /// Nothing has happened for a moment.
    Nothing,
}

/// Results travel without their type, so that the channel is compiled once and not for each kind of crew.
enum Message {
    Done(Box<dyn Any + Send>),
    /// The thread with this number has returned or panicked.
    Ended(usize),
}

// Not generic, and not inlined into what is: the channel's code stays in this crate.
#[inline(never)]
fn open_channel() -> (Outbox, Inbox) {
    let (sender, receiver) = sync_channel(BACKLOG);
    (Outbox(sender), Inbox(receiver))
}

#[derive(Clone)]
struct Outbox(SyncSender<Message>);

impl Outbox {
    #[inline(never)]
    fn send(&self, message: Message) {
        let _ = self.0.send(message);
    }
}

struct Inbox(Receiver<Message>);

impl Inbox {
    #[inline(never)]
    fn receive(&self, patience: Duration) -> Option<Message> {
        self.0.recv_timeout(patience).ok()
    }
}

/// What a thread and its watcher share. Either the thread ends a job or the watcher takes it, never both.
struct Desk<J> {
    post: Option<Arc<Post>>,
    job: Option<(J, WallWatch)>,
    is_left: bool,
}

/// Whether jobs may start.
struct Gate {
    watch: WallWatch,
    time: Option<Duration>,
    is_closed: AtomicBool,
}

/// One thread's end of its crew.
pub struct Hand<J, T> {
    number: usize,
    desk: Arc<Mutex<Desk<J>>>,
    gate: Arc<Gate>,
    sender: Outbox,
    results: PhantomData<fn(T)>,
}

impl<J, T: Send + 'static> Hand<J, T> {
    /// Returns whether the thread should take another job.
    pub fn is_wanted(&self) -> bool {
        let Gate { watch, time, is_closed } = &*self.gate;
        let is_over = is_closed.load(Ordering::Relaxed) || time.is_some_and(|time| watch.elapsed() >= time);
        !is_over && !lock(&self.desk).is_left
    }

    /// Does `work` under watch. Returns `None` if the thread was left behind meanwhile; it should then return.
    pub fn attend<R>(&self, job: J, work: impl FnOnce() -> R) -> Option<R> {
        let mut desk = lock(&self.desk);
        desk.post.as_ref().filter(|_| !desk.is_left)?.reset();
        desk.job = Some((job, WallWatch::start()));
        drop(desk);
        let result = work();
        lock(&self.desk).job.take().map(|_| result)
    }

    /// Sends a result to the crew's caller, if it still listens.
    pub fn send(&self, result: T) {
        self.sender.send(Message::Done(Box::new(result)));
    }
}

impl<J, T> Drop for Hand<J, T> {
    fn drop(&mut self) {
        self.sender.send(Message::Ended(self.number));
    }
}

struct Member<J> {
    number: usize,
    desk: Arc<Mutex<Desk<J>>>,
    thread: JoinHandle<()>,
}

impl<J> Desk<J> {
    fn look(&self) -> Option<Position> {
        self.job.as_ref().and(self.post.as_deref()).map(Post::look)
    }

    fn leave(&mut self, position: Position) -> Option<Unfinished<J>> {
        self.is_left = true;
        self.post.iter().for_each(|post| post.pulse.abandon());
        let (job, began) = self.job.take()?;
        let lasted = began.elapsed();
        Some(Unfinished { job, position, lasted })
    }
}

type Work<J, T> = Arc<dyn Fn(&Hand<J, T>) + Send + Sync>;

/// Threads that all do the same work, on jobs `J` with results `T`. Iterating is what watches them, and ends when all
/// have returned or were left. A thread's panic is passed on. Dropping the crew leaves its threads behind.
pub struct Crew<'a, J, T> {
    orders: Orders<'a>,
    work: Work<J, T>,
    gate: Arc<Gate>,
    sender: Outbox,
    receiver: Inbox,
    members: Vec<Member<J>>,
    hired: usize,
    /// When to look at the threads next, and when to leave them all, by the gate's watch.
    next_look: Duration,
    leave_at: Option<Duration>,
    unfinished: Vec<Unfinished<J>>,
}

impl<'a, J: Clone + Send + 'static, T: Send + 'static> Crew<'a, J, T> {
    /// Starts the threads.
    ///
    /// # Panics
    /// Panics if not even one can be started.
    pub fn start(orders: Orders<'a>, work: impl Fn(&Hand<J, T>) + Send + Sync + 'static) -> Self {
        let (sender, receiver) = open_channel();
        let gate = Gate {
            watch: WallWatch::start(),
            time: orders.time,
            is_closed: AtomicBool::new(orders.interrupted.load(Ordering::Relaxed)),
        };
        let mut crew = Self {
            orders,
            work: Arc::new(work),
            gate: Arc::new(gate),
            sender,
            receiver,
            members: Vec::new(),
            hired: 0,
            next_look: TICK,
            leave_at: None,
            unfinished: Vec::new(),
        };
        crew.hire().expect("cannot start any thread");
        // One thread is enough to continue.
        let _ = (1..orders.jobs).try_for_each(|_| crew.hire());
        crew
    }

    fn hire(&mut self) -> std::io::Result<()> {
        let (number, work) = (self.hired, Arc::clone(&self.work));
        self.hired += 1;
        let desk = Arc::new(Mutex::new(Desk {
            post: None,
            job: None,
            is_left: false,
        }));
        let (shared, gate, sender) = (Arc::clone(&desk), Arc::clone(&self.gate), self.sender.clone());
        let thread = threads::start(number, move || {
            let hand = Hand {
                number,
                desk: shared,
                gate,
                sender,
                results: PhantomData,
            };
            lock(&hand.desk).post = Some(Post::enlist());
            work(&hand);
        })?;
        self.members.push(Member { number, desk, thread });
        Ok(())
    }

    /// Starts a thread in place of a stuck one. If too many are stuck, [stops](Self::stop) instead and returns `false`.
    pub fn replace(&mut self) -> bool {
        let is_replaced = left_behind().len() <= self.orders.jobs + LOST_MAX && self.hire().is_ok();
        if !is_replaced {
            self.stop();
        }
        is_replaced
    }

    /// Stops as after an interruption.
    pub fn stop(&mut self) {
        self.gate.is_closed.store(true, Ordering::Relaxed);
        if self.leave_at.is_none() {
            self.leave_at = Some(self.gate.watch.elapsed() + self.orders.grace);
        }
    }

    /// Returns the jobs that have been under way for `least` or longer.
    pub fn under_way(&self, least: Duration) -> Vec<Unfinished<J>> {
        let describe = |member: &Member<J>| {
            let desk = lock(&member.desk);
            let (job, began) = desk.job.as_ref().filter(|(_, began)| began.elapsed() >= least)?;
            Some(Unfinished {
                job: job.clone(),
                position: desk.look()?,
                lasted: began.elapsed(),
            })
        };
        self.members.iter().filter_map(describe).collect()
    }

    /// Returns the jobs that were left because the crew stopped or its time ran out.
    pub fn into_unfinished(mut self) -> Vec<Unfinished<J>> {
        std::mem::take(&mut self.unfinished)
    }

    /// Leaves the threads that are not to be waited for any longer. Returns at the first one that is stuck.
    fn look(&mut self, now: Duration) -> Option<Unfinished<J>> {
        let is_stopped = self.leave_at.is_some_and(|at| now >= at);
        let overtime = now.saturating_sub(self.orders.time.unwrap_or(Duration::MAX));
        for index in (0..self.members.len()).rev() {
            let mut desk = lock(&self.members[index].desk);
            // A thread between two jobs sees the closed gate by itself.
            let Some(position) = desk.look() else { continue };
            let is_local = desk.post.as_ref().is_some_and(|post| !post.is_remote());
            let is_stuck = is_local && position.still >= self.orders.stuck_after;
            // A run that has just begun to stand still gets the moment that tells a pause from a likely loop.
            let is_clear = position.still.is_zero() || position.is_suspect();
            let is_starved = || {
                let cpu = desk.post.as_deref().and_then(Post::cpu);
                overtime < deadlines::after(OVERTIME_MAX) && cpu.is_some_and(|cpu| cpu < FAIR_SHARE)
            };
            let is_late = overtime >= OVERTIME && !is_starved();
            if !(is_stuck || is_stopped || is_late && is_clear) {
                continue;
            }
            let left = desk.leave(position);
            drop(desk);
            self.members.remove(index);
            if is_stuck {
                return left;
            }
            self.unfinished.extend(left);
        }
        self.next_look = now + TICK;
        None
    }
}

impl<J: Clone + Send + 'static, T: Send + 'static> Iterator for Crew<'_, J, T> {
    type Item = News<J, T>;

    fn next(&mut self) -> Option<News<J, T>> {
        loop {
            if self.orders.interrupted.load(Ordering::Relaxed) {
                self.stop();
            }
            let now = self.gate.watch.elapsed();
            if now >= self.next_look
                && let Some(stuck) = self.look(now)
            {
                return Some(News::Stuck(stuck));
            }
            let message = match self.members.is_empty() {
                // A thread that was left may have sent results before.
                true => Some(self.receiver.receive(Duration::ZERO)?),
                false => self.receiver.receive(TICK),
            };
            match message {
                Some(Message::Done(result)) => {
                    return Some(News::Done(*result.downcast().expect("a hand sends its crew's type")));
                }
                Some(Message::Ended(number)) => {
                    let index = self.members.iter().position(|member| member.number == number);
                    if let Some(Err(panic)) = index.map(|index| self.members.remove(index).thread.join()) {
                        std::panic::resume_unwind(panic);
                    }
                }
                None => return Some(News::Nothing),
            }
        }
    }
}

impl<J, T> Drop for Crew<'_, J, T> {
    fn drop(&mut self) {
        for member in &self.members {
            lock(&member.desk).leave(Position::default());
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
    orders: Orders<'_>,
    work: impl FnOnce() -> T + Send + 'static,
    mut tick: impl FnMut(&Unfinished<()>),
) -> Result<T, Cut> {
    let work = Mutex::new(Some(work));
    let mut crew = Crew::start(Orders { jobs: 1, ..orders }, move |hand| {
        let work = lock(&work).take();
        if let Some(result) = work.and_then(|work| hand.attend((), work)) {
            hand.send(result);
        }
    });
    let mut done = None;
    while let Some(news) = crew.next() {
        match news {
            News::Done(result) => done = Some(result),
            News::Stuck(stuck) => return Err(Cut::Stuck(Box::new(stuck.position.to_failure(orders.stuck_after)))),
            News::Nothing => crew.under_way(Duration::ZERO).iter().for_each(&mut tick),
        }
    }
    let left = crew.into_unfinished().pop();
    done.ok_or_else(|| Cut::Stopped(left.map(|left| left.position).unwrap_or_default()))
}
