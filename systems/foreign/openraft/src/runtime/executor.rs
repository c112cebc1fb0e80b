//! A single-threaded executor with a virtual clock and a seeded order of tasks. It knows nothing of openraft.
//!
//! On each event, advance the executor's clock and poll until all tasks wait, in an order that the seed draws. A task
//! cannot keep the `Context`, so it queues its sends and writes for the handler to carry out. Then set the node's timer
//! to the executor's earliest deadline.

use futures_util::future::LocalBoxFuture;
use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::pin::Pin;
use std::rc::{Rc, Weak};
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, Wake, Waker};
use std::time::Duration;

/// Tasks that are still busy after this many polls at one instant are taken to spin.
const POLLS_MAX: u32 = 100_000;

thread_local! {
    /// The executor that is running. A runtime's functions take no `self`, so they find it here.
    static CURRENT: RefCell<Weak<RefCell<State>>> = const { RefCell::new(Weak::new()) };
}

/// The tasks of one process. Dropping it drops them wherever they wait, as a crash does.
pub(crate) struct Executor(Rc<RefCell<State>>);

struct State {
    now: Duration,
    random: ChaCha8Rng,
    /// The latest ID given to a task or a timer.
    last_id: u64,
    tasks: BTreeMap<u64, (LocalBoxFuture<'static, ()>, Waker)>,
    timers: BTreeMap<(Duration, u64), Waker>,
    /// The woken tasks. The lock is there only because a `Waker` must be `Send`.
    ready: Arc<Mutex<Vec<u64>>>,
}

struct TaskWaker(u64, Arc<Mutex<Vec<u64>>>);

impl Wake for TaskWaker {
    fn wake(self: Arc<Self>) {
        let mut ready = self.1.lock().expect("nothing panics under this lock");
        if !ready.contains(&self.0) {
            ready.push(self.0);
        }
    }
}

impl State {
    fn spawn(&mut self, task: LocalBoxFuture<'static, ()>) {
        self.last_id += 1;
        let waker = Waker::from(Arc::new(TaskWaker(self.last_id, self.ready.clone())));
        waker.wake_by_ref();
        self.tasks.insert(self.last_id, (task, waker));
    }

    /// Draws the next task, since a runtime with several threads promises no order either.
    fn next_ready(&mut self) -> Option<u64> {
        let mut ready = self.ready.lock().expect("nothing panics under this lock");
        let drawn = (self.random.next_u32() as usize).checked_rem(ready.len())?;
        Some(ready.swap_remove(drawn))
    }
}

impl Executor {
    pub(crate) fn new(seed: u64) -> Self {
        Self(Rc::new(RefCell::new(State {
            // Libraries subtract timeouts from the present.
            now: Duration::from_secs(86_400),
            random: ChaCha8Rng::seed_from_u64(seed),
            last_id: 0,
            tasks: BTreeMap::new(),
            timers: BTreeMap::new(),
            ready: Arc::default(),
        })))
    }

    pub(crate) fn spawn(&self, task: impl Future<Output = ()> + 'static) {
        self.0.borrow_mut().spawn(Box::pin(task));
    }

    /// Advances the clock, then polls tasks until all wait. A task's panic is passed on.
    pub(crate) fn run(&self, elapsed: Duration) {
        CURRENT.set(Rc::downgrade(&self.0));
        with(|state| {
            state.now += elapsed;
            while let Some(timer) = state.timers.first_entry().filter(|timer| timer.key().0 <= state.now) {
                timer.remove().wake();
            }
        });
        for _ in 0..POLLS_MAX {
            let Some(id) = with(State::next_ready) else { return };
            if let Some((mut task, waker)) = with(|state| state.tasks.remove(&id))
                && task.as_mut().poll(&mut Context::from_waker(&waker)).is_pending()
            {
                with(|state| state.tasks.insert(id, (task, waker)));
            }
        }
        panic!("tasks keep waking each other while no time passes");
    }

    /// Returns the time until the next timer is due.
    pub(crate) fn next_timer(&self) -> Option<Duration> {
        let state = self.0.borrow();
        state.timers.keys().next().map(|(deadline, _)| *deadline - state.now)
    }
}

fn with<T>(action: impl FnOnce(&mut State) -> T) -> T {
    let state = CURRENT.with_borrow(Weak::upgrade).expect("only tasks use the runtime");
    action(&mut state.borrow_mut())
}

pub(super) fn now() -> Duration {
    with(|state| state.now)
}

pub(super) fn spawn(task: LocalBoxFuture<'static, ()>) {
    with(|state| state.spawn(task));
}

/// Returns a new generator, seeded from the executor's.
pub(super) fn random() -> ChaCha8Rng {
    with(|state| ChaCha8Rng::from_rng(&mut state.random))
}

/// Waits for a deadline. Dropping it cancels its timer.
pub struct Sleep {
    timer: (Duration, u64),
    executor: Weak<RefCell<State>>,
}

impl Sleep {
    pub(super) fn until(deadline: Duration) -> Self {
        let timer = with(|state| {
            state.last_id += 1;
            (deadline, state.last_id)
        });
        let executor = CURRENT.with_borrow(Weak::clone);
        Self { timer, executor }
    }
}

impl Future for Sleep {
    type Output = ();

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        if self.timer.0 <= now() {
            return Poll::Ready(());
        }
        with(|state| state.timers.insert(self.timer, context.waker().clone()));
        Poll::Pending
    }
}

impl Drop for Sleep {
    fn drop(&mut self) {
        if let Some(state) = self.executor.upgrade() {
            state.borrow_mut().timers.remove(&self.timer);
        }
    }
}
