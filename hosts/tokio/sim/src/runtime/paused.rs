//! Drives a runtime whose waits the simulator cannot see, because it cannot stand in for the C library.
//!
//! Tokio's clock is paused and moved by hand. The machine's [clock](crate::machine::clock) says when to look at it.

use crate::machine::Machine;
use crate::machine::clock::TICK;
use std::future::poll_fn;
use std::pin::pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, Waker};
use tokio::runtime::{Builder, LocalRuntime};
use tokio::time::{Duration, advance, sleep_until};

pub(super) const NO_THREADS: &str = "this simulation has no threads";

pub(super) struct PausedDriver {
    idle: Arc<Idle>,
    /// Tokio's clock, as the time since the start.
    reached: u64,
}

/// Holds the waker of the future that waits for all tasks to wait. Without one, an idle runtime advances its clock.
#[derive(Default)]
struct Idle(Mutex<Option<Waker>>);

impl Idle {
    fn waker(&self) -> MutexGuard<'_, Option<Waker>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits until the runtime has parked, which takes the waker.
    async fn wait(&self) {
        let mut has_asked = false;
        poll_fn(|context| match &mut *self.waker() {
            None if has_asked => Poll::Ready(()),
            waker => {
                *waker = Some(context.waker().clone());
                has_asked = true;
                Poll::Pending
            }
        })
        .await;
    }
}

impl PausedDriver {
    pub(super) fn new(builder: &mut Builder) -> Self {
        let idle = Arc::<Idle>::default();
        let parked = Arc::clone(&idle);
        builder.start_paused(true);
        builder.on_thread_park(move || {
            if let Some(waker) = parked.waker().take() {
                waker.wake();
            }
        });
        // Tokio asks for the name before it starts the thread, which therefore never touches the real machine.
        builder.thread_name_fn(|| panic!("{NO_THREADS}"));
        Self { idle, reached: 0 }
    }

    /// Moves Tokio's clock to the machine's, and runs the tasks until all wait and `turn` wakes none.
    ///
    /// `turn` is the harness's work between the tasks, and returns whether it may have woken one. `planned` is when the
    /// runtime was to run next, and the result is its new value.
    #[inline(never)]
    pub(super) fn drive(
        &mut self,
        tokio: &LocalRuntime,
        machine: &Machine,
        planned: Option<u64>,
        turn: &mut dyn FnMut() -> bool,
    ) -> Option<u64> {
        let state = machine.lock();
        let now = state.clock.now;
        // The latest tick of Tokio's timers, which have a resolution of `TICK`.
        let tick = now - now % TICK;
        let planned = planned.unwrap_or(u64::MAX);
        // Our `time` module announces its timers to the clock. A hidden timer is one that only Tokio knows, such as a
        // dependency's. A planned run for which no announced timer is due serves only to find those.
        let expects_hidden_timers = state.clock.has_hidden_timers() || (now >= planned && !state.clock.is_due());
        let started_at = state.clock.origin;
        drop(state);

        // 1. Move the clock. While the runtime sleeps, a paused clock stops at each hidden timer in turn, so tasks see
        //    them fire on time. But a process that was paused, or whose clock has jumped, comes later than planned.
        //    It finds them all overdue at once, as a real one would.
        let passes_several_ticks = tick > self.reached + TICK;
        let is_on_time = now < planned.saturating_add(TICK);
        let fires_timers_in_order = expects_hidden_timers && passes_several_ticks && is_on_time;
        if !fires_timers_in_order {
            let _entered = tokio.enter();
            advance_clock(now - self.reached);
        }
        tokio.block_on(async {
            if fires_timers_in_order {
                sleep_until(started_at + Duration::from_nanos(tick)).await;
                advance_clock(now - tick);
            }
            // 2. Let the harness deliver what has arrived.
            turn();
            // 3. Run the tasks and the harness in turns. Tokio looks at its timers only once all tasks wait. If that
            //    may have woken some, they run once more before the harness does.
            let may_have_passed_hidden_timer = expects_hidden_timers && tick > self.reached;
            let mut may_be_due = may_have_passed_hidden_timer || now >= planned;
            loop {
                self.idle.wait().await;
                let has_passed_deadline = machine.lock().clock.pass_deadlines();
                let may_have_fired = std::mem::take(&mut may_be_due) || has_passed_deadline;
                if !may_have_fired && !turn() {
                    break;
                }
            }
        });
        self.reached = now;
        machine.lock().clock.plan()
    }
}

/// Advances the clock of the current runtime. Tokio does that at the first poll, and would then only yield.
fn advance_clock(nanoseconds: u64) {
    if nanoseconds > 0 {
        _ = pin!(advance(Duration::from_nanos(nanoseconds))).poll(&mut Context::from_waker(Waker::noop()));
    }
}
