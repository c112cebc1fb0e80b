//! Runs the threads of Tokio's blocking pool one at a time, so that the real scheduler decides nothing.
//!
//! They are real threads, since `blocking_send` and `Handle::block_on` need one of their own. But each runs only while
//! the run's thread waits for it, and only until it would wait itself: for a lock, a channel or a sleep.

use super::Os;
use crate::lock;
use crate::machine::{Entered, Machine, find_current};
use simulator::logs::Destination;
use squall_libc::{Futex, SharedFutex, Waited, outside};
use squall_run::panics::FirstPanic;
use std::cell::RefCell;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::runtime::Builder;

thread_local! {
    /// Set on a blocking thread.
    static CURRENT: RefCell<Option<(Arc<Thread>, Option<Entered>)>> = const { RefCell::new(None) };
}

#[derive(Default)]
pub(crate) struct Threads {
    live: Mutex<Vec<Arc<Thread>>>,
    started: AtomicU64,
    /// Whether Tokio has said that it will start a thread, and has not done so yet.
    is_announced: AtomicBool,
}

struct Thread {
    name: String,
    state: Mutex<ThreadState>,
    changed: Condvar,
    inheritance: Mutex<Option<Inheritance>>,
}

/// The thread-local state that a thread takes over from the one that starts it.
struct Inheritance {
    machine: Option<Machine>,
    logs: Destination,
    panics: FirstPanic,
}

enum ThreadState {
    Waiting {
        futex: Option<SharedFutex>,
        deadline: Option<u64>,
    },
    /// Its wait is over, but it is to run only at this time.
    Late(u64),
    Running,
    Ended,
}

impl ThreadState {
    /// Returns when the thread can run, if nothing else happens. The time 0 means at once.
    fn deadline(&self) -> Option<u64> {
        match self {
            Self::Waiting { futex: Some(futex), .. } if futex.has_changed() => Some(0),
            Self::Waiting { deadline, .. } => *deadline,
            Self::Late(until) => Some(*until),
            Self::Running | Self::Ended => None,
        }
    }
}

impl Thread {
    fn set(&self, state: ThreadState) {
        *lock(&self.state) = state;
        self.changed.notify_all();
    }

    /// Blocks until the thread has been given its turn (`true`), or has given it back (`false`).
    fn wait_until_running_is(&self, wanted: bool) -> MutexGuard<'_, ThreadState> {
        let waited = self.changed.wait_while(lock(&self.state), |state| {
            matches!(state, ThreadState::Running) != wanted
        });
        waited.unwrap_or_else(PoisonError::into_inner)
    }
}

/// Has the runtime's blocking threads run under `os`.
pub(super) fn attach(os: &Arc<Os>, builder: &mut Builder) {
    // Each thread ends with its work. An idle one would wake for each new piece, whether or not it gets it.
    builder.thread_keep_alive(Duration::ZERO);
    // Tokio asks for the name just before it starts a thread, which then finds its entry by that name.
    let weak = Arc::downgrade(os);
    builder.thread_name_fn(move || outside(|| weak.upgrade().map(|os| os.threads.announce()).unwrap_or_default()));
    let weak = Arc::downgrade(os);
    builder.on_thread_start(move || {
        // A thread whose process has ended before its first turn must not do its work for real.
        if weak.upgrade().and_then(begin).is_none() {
            loop {
                std::thread::park();
            }
        }
    });
    builder.on_thread_stop(|| {
        squall_libc::leave_thread();
        if let Some((thread, _)) = CURRENT.take() {
            thread.set(ThreadState::Ended);
        }
    });
}

/// Waits for the calling thread's first turn, and makes it a part of the simulated process. Returns `None` if `os`
/// does not expect this thread.
fn begin(os: Arc<Os>) -> Option<()> {
    let me = std::thread::current();
    let thread = lock(&os.threads.live)
        .iter()
        .find(|thread| Some(&*thread.name) == me.name())
        .cloned()?;
    drop(thread.wait_until_running_is(true));
    let inheritance = lock(&thread.inheritance).take()?;
    inheritance.logs.adopt();
    inheritance.panics.watch_this_thread();
    CURRENT.set(Some((thread, inheritance.machine.as_ref().map(Machine::enter))));
    os.seed_thread();
    squall_libc::enter_thread(os);
    Some(())
}

/// Gives up the calling thread's turn until its wait is over. Returns `None` if it is no blocking thread.
#[cold]
pub(super) fn suspend(futex: Option<&Futex<'_>>, deadline: Option<u64>) -> Option<Waited> {
    let thread = CURRENT.with_borrow(|current| Some(Arc::clone(&current.as_ref()?.0)))?;
    thread.set(ThreadState::Waiting {
        futex: futex.map(Futex::share),
        deadline,
    });
    drop(thread.wait_until_running_is(true));
    // A lock's word may have changed back while the thread was late. Its caller looks again after any wake-up.
    let is_woken = deadline.is_none() || futex.is_some_and(Futex::has_changed);
    Some(if is_woken { Waited::Woken } else { Waited::TimedOut })
}

impl Threads {
    /// Adds the thread that is about to start, and returns its name.
    fn announce(&self) -> String {
        let name = format!("blocking-{}", self.started.fetch_add(1, Relaxed));
        lock(&self.live).push(Arc::new(Thread {
            name: name.clone(),
            state: Mutex::new(ThreadState::Waiting {
                futex: None,
                // It can run at once.
                deadline: Some(0),
            }),
            changed: Condvar::new(),
            inheritance: Mutex::new(Some(Inheritance {
                machine: find_current(),
                logs: Destination::current(),
                panics: FirstPanic::of_this_thread(),
            })),
        }));
        self.is_announced.store(true, Relaxed);
        name
    }

    pub(super) fn take_announcement(&self) -> bool {
        self.is_announced.swap(false, Relaxed)
    }

    /// Returns when the next thread can run.
    #[inline]
    pub(crate) fn deadline(&self) -> Option<u64> {
        // Most processes never start one.
        if self.started.load(Relaxed) == 0 {
            return None;
        }
        self.find_first_deadline()
    }

    #[cold]
    fn find_first_deadline(&self) -> Option<u64> {
        lock(&self.live)
            .iter()
            .filter_map(|thread| lock(&thread.state).deadline())
            .min()
    }

    /// Gives a turn to each thread that can run, unless `draw_delay` makes it late. Returns whether any has run.
    #[inline]
    pub(crate) fn run_due(&self, now: u64, draw_delay: &mut dyn FnMut() -> Option<u64>) -> bool {
        self.deadline().is_some_and(|next| next <= now) && self.give_turns(now, draw_delay)
    }

    #[cold]
    fn give_turns(&self, now: u64, draw_delay: &mut dyn FnMut() -> Option<u64>) -> bool {
        let mut has_run = false;
        // A copy, because a thread may start others.
        let threads = lock(&self.live).clone();
        for thread in threads {
            let mut state = lock(&thread.state);
            if state.deadline().is_none_or(|next| next > now) {
                continue;
            }
            // A thread is delayed at most once for each wake-up.
            if !matches!(*state, ThreadState::Late(_))
                && let Some(delay) = draw_delay()
            {
                *state = ThreadState::Late(now + delay);
                continue;
            }
            drop(state);
            thread.set(ThreadState::Running);
            drop(thread.wait_until_running_is(false));
            has_run = true;
        }
        lock(&self.live).retain(|thread| !matches!(*lock(&thread.state), ThreadState::Ended));
        has_run
    }

    pub(super) fn is_empty(&self) -> bool {
        lock(&self.live).is_empty()
    }
}
