//! Runs a paused Tokio runtime from outside: up to a given time, and then until all its tasks wait.

use super::host::Report;
use crate::machine::chance::Cuts;
use crate::machine::clock::{Clock, TICK};
use crate::machine::packet::Packet;
use crate::machine::sockets::{Sockets, Wiring};
use crate::machine::{Machine, Port, State};
use simulator::{Endpoint, Stream};
use squall_engine::panics::Swallowed;
use std::future::poll_fn;
use std::pin::pin;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, Waker};
use tokio::runtime::{Builder, LocalOptions, LocalRuntime};
use tokio::task::JoinHandle;
use tokio::time::{Duration, Instant, advance, sleep_until};

const NO_THREADS: &str = "a simulation has no threads, but Tokio's own `fs`, `spawn_blocking`, `stdin` or `lookup_host` \
                          wants one: take it from `squall_tokio`, also in dependencies";

/// What a runtime needs of its node or client, beside the network.
pub(crate) trait Owner: Port {
    fn report(&mut self, report: Report);
    /// Carries out file operations, and returns whether that may have woken a task.
    fn serve_disk(&mut self, machine: &Machine) -> bool;
    /// Returns whether nothing has an effect any more.
    fn has_lost_power(&self) -> bool;
}

/// What a machine starts with.
pub(crate) struct Start {
    pub wiring: Wiring,
    /// The reading of its clock.
    pub local: u64,
    pub random: Stream,
    pub is_surprised: Arc<AtomicBool>,
}

/// The tasks of one process. Dropping it drops them wherever they wait, as a crash does.
pub(crate) struct Runtime {
    /// `None` once the process has ended.
    tokio: Option<LocalRuntime>,
    pub machine: Machine,
    idle: Arc<Idle>,
    /// Tokio's clock, as the time since the start.
    reached: u64,
    /// When the tasks must next run.
    planned: Option<u64>,
    has_started: bool,
    /// Whether the tasks have just run in a poll, and only their effects are left.
    is_polled: bool,
    /// The first panic of a task.
    pub panic: Option<Swallowed>,
}

/// Holds the waker of the future that waits for all tasks to wait. Without one, an idle runtime advances its clock.
#[derive(Default)]
struct Idle(Mutex<Option<Waker>>);

impl Idle {
    fn waker(&self) -> MutexGuard<'_, Option<Waker>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    async fn wait(&self) {
        let mut has_asked = false;
        poll_fn(|context| match &mut *self.waker() {
            None if has_asked => Poll::Ready(()),
            waker => {
                (*waker, has_asked) = (Some(context.waker().clone()), true);
                Poll::Pending
            }
        })
        .await;
    }
}

impl Runtime {
    pub(crate) fn new(start: Start) -> Self {
        let (idle, mut builder, mut random) = (Arc::<Idle>::default(), Builder::new_current_thread(), start.random);
        let parked = Arc::clone(&idle);
        builder.enable_time().start_paused(true);
        builder.on_thread_park(move || parked.waker().take().into_iter().for_each(Waker::wake));
        // Tokio asks for the name before it starts the thread, which therefore never touches the real machine.
        builder.thread_name_fn(|| panic!("{NO_THREADS}"));
        let _seed = random.next_u64().to_le_bytes();
        #[cfg(tokio_unstable)]
        builder.rng_seed(tokio::runtime::RngSeed::from_bytes(&_seed));
        let tokio = builder.build_local(LocalOptions::default());
        let tokio = tokio.expect("a runtime without I/O needs nothing of the system");
        let origin = {
            let _entered = tokio.enter();
            Instant::now()
        };
        drop(Swallowed::take());
        Self {
            tokio: Some(tokio),
            machine: Machine::new(State {
                clock: Clock::new(origin, start.local, start.is_surprised),
                random,
                cuts: Cuts::new(start.wiring.partial),
                jobs: start.wiring.me.node().map(|_| Default::default()),
                sockets: Sockets::new(start.wiring),
                reports: Vec::new(),
                refusal: None,
                notes: Vec::new(),
                blocked_reads: 0,
            }),
            idle,
            reached: 0,
            planned: Some(0),
            has_started: false,
            is_polled: false,
            panic: None,
        }
    }

    pub(crate) fn spawn<T: 'static>(&self, task: impl Future<Output = T> + 'static) -> JoinHandle<T> {
        self.tokio.as_ref().expect("the process runs").spawn_local(task)
    }

    /// Returns when to [poll](Self::poll), on the simulator's clock.
    pub(crate) fn deadline(&self) -> Option<u64> {
        let state = self.machine.lock();
        let next = self.planned.into_iter().chain(state.sockets.deadline()).min();
        next.map(|at| state.clock.to_local(at))
    }

    /// Lets time pass until the simulator's clock reads `local`. Returns whether that has left anything to do.
    pub(crate) fn poll(&mut self, local: u64) -> bool {
        let mut state = self.machine.lock();
        state.clock.follow(local);
        let now = state.clock.now;
        if !self.has_started || state.sockets.is_due(now) {
            return true;
        } else if self.planned.is_none_or(|planned| planned > now) {
            return false;
        }
        let is_announced = state.clock.is_due();
        drop(state);
        self.drive(now, |_| false);
        let state = self.machine.lock();
        if state.has_effects() && !is_announced {
            state.clock.note_surprise();
        }
        self.is_polled = state.has_effects() || self.panic.is_some();
        self.is_polled
    }

    /// Handles an event: lets time pass, delivers the packet if there is one, and carries out what the tasks then do.
    pub(crate) fn run(&mut self, local: u64, packet: Option<(Endpoint, Packet)>, port: &mut impl Owner) {
        let mut state = self.machine.lock();
        state.clock.follow(local);
        state.clock.note_activity();
        state.cuts.refill(port.stream());
        let now = state.clock.now;
        drop(state);
        if !std::mem::replace(&mut self.has_started, true) {
            // It listens before the first packet arrives.
            self.drive(now, |_| false);
        }
        if std::mem::take(&mut self.is_polled) && !flush(&self.machine, now, port) {
            self.planned = self.machine.lock().clock.plan();
            return;
        }
        let mut arrival = Some(packet);
        self.drive(now, |machine| match arrival.take() {
            Some(packet) => {
                let sockets = &mut machine.lock().sockets;
                sockets.expire(now, port);
                packet
                    .into_iter()
                    .for_each(|(from, packet)| sockets.receive(from, packet, now, port));
                true
            }
            None => flush(machine, now, port),
        });
    }

    /// Brings Tokio's clock to `now`. Then calls `turn` before the tasks run, and each time that they all wait, until
    /// it has woken none.
    fn drive(&mut self, now: u64, mut turn: impl FnMut(&Machine) -> bool) {
        let (Some(tokio), machine, idle) = (&self.tokio, &self.machine, &self.idle) else {
            return;
        };
        let _entered = machine.enter();
        let (tick, planned) = (now - now % TICK, self.planned.unwrap_or(u64::MAX));
        let state = machine.lock();
        let is_watching = state.clock.is_surprised() || now >= planned && !state.clock.is_due();
        let origin = state.clock.origin;
        drop(state);
        // Tokio walks through the timers that it alone knows. But a process that was paused, or whose clock has leapt,
        // finds them all overdue at once.
        let walks = is_watching && tick > self.reached + TICK && now < planned.saturating_add(TICK);
        if !walks {
            let _entered = tokio.enter();
            leap(now - self.reached);
        }
        tokio.block_on(async {
            if walks {
                sleep_until(origin + Duration::from_nanos(tick)).await;
                leap(now - tick);
            }
            turn(machine);
            // Tokio looks at its timers once all tasks wait. If that may have woken some, they must run too.
            let mut may_be_due = is_watching && tick > self.reached || now >= planned;
            loop {
                idle.wait().await;
                let is_due = machine.lock().clock.pass_deadlines();
                if !std::mem::take(&mut may_be_due) && !is_due && !turn(machine) {
                    break;
                }
            }
        });
        (self.reached, self.planned) = (now, machine.lock().clock.plan());
        self.panic = self.panic.take().or(Swallowed::take());
    }

    /// Drops all tasks.
    pub(crate) fn stop(&mut self) {
        let _entered = self.machine.enter();
        // A real crash runs no destructors, so their panics are no finding. Nor may they hide the one that unwinds.
        Swallowed::forget_those_of(|| drop(self.tokio.take()));
        self.planned = None;
        // These can hold the machine, which would then never be freed.
        let mut state = self.machine.lock();
        let left = (state.jobs.take(), std::mem::take(&mut state.reports));
        drop(state);
        drop(left);
    }
}

impl Drop for Runtime {
    fn drop(&mut self) {
        self.stop();
    }
}

/// Advances the clock of the current runtime. Tokio does that at the first poll, and would then only yield.
fn leap(nanoseconds: u64) {
    if nanoseconds > 0 {
        _ = pin!(advance(Duration::from_nanos(nanoseconds))).poll(&mut Context::from_waker(Waker::noop()));
    }
}

/// Carries out the tasks' effects, and returns whether they may have more to do.
fn flush(machine: &Machine, now: u64, port: &mut impl Owner) -> bool {
    let reports = std::mem::take(&mut machine.lock().reports);
    reports
        .into_iter()
        .for_each(|report| port.report(*report.downcast().expect("only a host reports")));
    let mut state = machine.lock();
    state.notes.drain(..).for_each(|(kind, fields)| port.note(kind, fields));
    state.cuts.refill(port.stream());
    let has_delivered = state.sockets.flush(now, port);
    drop(state);
    // After a cut of the power its writes would vanish, and a task that saw that might rightly fail.
    (port.serve_disk(machine) || has_delivered) && !port.has_lost_power()
}
