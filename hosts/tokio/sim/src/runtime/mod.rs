//! Runs a Tokio runtime from outside: up to a given time, and then until all its tasks wait.
//!
//! An executor written for Squall would be faster, but Tokio's own scheduler and timers are the ones that users ship.
//!
//! Tokio reads the time from the process's [`Os`], and tells it how long it wants to sleep. Where that cannot be done,
//! `paused` takes over. `delays` makes tasks interleave, and `unsupported` words what could not be simulated.
//!
//! The tasks leave their *effects*, such as packets, file operations and reports, in their `Machine`. Whenever they all
//! wait, the harness gets a *turn* to carry those out.

pub(crate) mod delays;
mod paused;
mod turn;
mod unsupported;

pub(crate) use delays::read_delays;
pub(crate) use unsupported::{describe_callers, unsupported};

use super::os::Os;
use crate::machine::chance::Cuts;
use crate::machine::clock::{Clock, TICK};
use crate::machine::late_tasks::{Delayable, LateTasks};
use crate::machine::packet::Packet;
use crate::machine::sockets::{Sockets, Wiring};
use crate::machine::task_name::TaskName;
use crate::machine::task_panics::TaskPanic;
use crate::machine::{Environment, Machine, State};
use paused::PausedDriver;
use serde_json::{Value, json};
use simulator::internal::delays::{Delays, Drawn};
use simulator::{Endpoint, Stream};
use squall_base::names::DISTURBANCE;
use squall_engine::internal::machine::Identity;
use squall_fs::Volume;
use squall_run::panics::{self, FirstPanic, Swallowed};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use tokio::runtime::{Builder, LocalOptions, LocalRuntime, RuntimeMetrics};
use tokio::task::JoinHandle;
use tokio::time::Instant;
use turn::Turn;

/// Later than any time.
const NEVER: u64 = u64::MAX;

/// What a runtime needs of its node or client, beside the network.
pub(crate) trait Owner: Environment {
    /// What the tasks tell it.
    type Report: 'static;

    /// Adds an event to the trace. It makes the fields only if the run is traced.
    fn trace(&mut self, kind: &'static str, fields: impl FnOnce() -> Value);
    fn report(&mut self, report: Self::Report);
    /// Carries out file operations, and returns whether that may have woken a task. `has_jobs` tells of new ones.
    fn serve_disk(&mut self, machine: &Machine, has_jobs: bool) -> bool;
    /// Returns whether nothing has an effect any more.
    fn has_lost_power(&self) -> bool;

    /// Traces a disturbance. A failure's explanation shows its `words`, and what the process did during its `length`.
    fn disturb(&mut self, kind: &'static str, length: Option<u64>, words: impl FnOnce() -> String) {
        self.trace(kind, || match length {
            Some(length) => json!({ DISTURBANCE: words(), "nanoseconds": length }),
            None => json!({ DISTURBANCE: words() }),
        });
    }
}

/// What a machine starts with.
pub(crate) struct Start {
    pub wiring: Wiring,
    pub identity: Identity,
    /// The reading of its clock.
    pub local: u64,
    pub random: Stream,
    pub delays: Delays,
    /// The pause between the looks of [`Runtime::plan_look`] is the age of the process, divided by this.
    pub uptime_per_look: u64,
    /// See [`Runtime::timer_events`].
    pub timer_events: u32,
    /// The paths on its disk, if it has one.
    pub volume: Option<Volume>,
    /// Whether a timer that only Tokio knows of, such as a dependency's, has had an effect.
    pub has_hidden_timers: Arc<AtomicBool>,
}

/// The tasks of one process. Dropping it drops them wherever they wait, as a crash does.
pub(crate) struct Runtime {
    /// `None` once the process has ended.
    tokio: Option<LocalRuntime>,
    metrics: RuntimeMetrics,
    pub machine: Machine,
    os: Arc<Os>,
    /// Moves Tokio's clock by hand, if the simulator cannot see how long the runtime wants to sleep.
    paused: Option<PausedDriver>,
    uptime_per_look: u64,
    delays: Delays,
    /// How many more timers become events even if their tasks then have no effect. Only an event can draw a delay, so
    /// tasks that use no socket and no file would otherwise run in one order only.
    timer_events: u32,
    /// When Tokio's timers must next be looked at. Like all times here, it counts from the start of the process.
    planned: Option<u64>,
    /// No task runs before this.
    busy_until: Option<u64>,
    has_started: bool,
    /// Whether the tasks have just run in a poll, and only their effects are left.
    is_polled: bool,
    panics: FirstPanic,
    /// The first panic of a task.
    pub panic: Option<Swallowed>,
}

impl Runtime {
    /// Builds a runtime of one thread, whose time, randomness and blocking threads come from a simulated [`Os`].
    pub(crate) fn new(mut start: Start) -> Self {
        let seed = start.random.next_u64();
        let epoch = start.identity.epoch;
        let os = Os::new(seed, start.local, start.identity, start.wiring.directory, start.volume);
        // Waits are seen by standing in for the C library.
        let sees_waits = squall_libc::is_available();
        // The builder seeds Tokio from the keys of `HashMap`, which inside `enter` follow from the seed.
        let mut builder = os.enter(Builder::new_current_thread);
        builder.enable_time();
        #[cfg(tokio_unstable)]
        builder.rng_seed(tokio::runtime::RngSeed::from_bytes(&seed.to_le_bytes()));
        let paused = (!sees_waits).then(|| PausedDriver::new(&mut builder));
        if sees_waits {
            os.attach(&mut builder);
        }
        let (tokio, started_at) = os.enter(|| {
            let tokio = builder.build_local(LocalOptions::default());
            let tokio = tokio.expect("a runtime without I/O needs nothing of the system");
            let entered = tokio.enter();
            let started_at = Instant::now();
            drop(entered);
            (tokio, started_at)
        });
        if sees_waits {
            // Without any timer, an idle runtime would sleep with no timeout, and never hand control back.
            tokio.spawn_local(super::os::keep_a_timer());
        }
        let state = State {
            clock: Clock::new(started_at, epoch, start.local, start.has_hidden_timers),
            random: start.random,
            cuts: Cuts::new(&start.wiring),
            late_tasks: LateTasks::default(),
            // Only a node has a disk, and so a queue of file operations.
            jobs: start.wiring.me.node().map(|_| Default::default()),
            sockets: Sockets::new(start.wiring),
            reports: Vec::new(),
            refusal: None,
            panic: None,
            notes: Vec::new(),
            late_notes: Vec::new(),
        };
        Self {
            metrics: tokio.metrics(),
            tokio: Some(tokio),
            machine: Machine::new(state, sees_waits),
            os,
            paused,
            delays: start.delays,
            uptime_per_look: start.uptime_per_look,
            timer_events: if sees_waits { start.timer_events } else { 0 },
            // The tasks are to start at once.
            planned: Some(0),
            busy_until: None,
            has_started: false,
            is_polled: false,
            panics: FirstPanic::of_this_thread(),
            panic: None,
        }
    }

    pub(crate) fn spawn<T: 'static>(&self, task: impl Future<Output = T> + 'static) -> JoinHandle<T> {
        let tokio = self.tokio.as_ref().expect("the process runs");
        tokio.spawn_local(Delayable::new(task, TaskName::Main))
    }

    /// Returns when to [poll](Self::poll), on the simulator's clock.
    pub(crate) fn deadline(&self) -> Option<u64> {
        let state = self.machine.lock();
        let of_tasks = match self.busy_until {
            Some(until) => until,
            None => self.plan_look(state.clock.now).min(self.find_end_of_delay(&state)),
        };
        let next = of_tasks.min(state.sockets.deadline().unwrap_or(NEVER));
        (next != NEVER).then(|| state.clock.to_local(next))
    }

    /// Returns when to look at the runtime: for its next timer, or for tasks that another machine has woken.
    ///
    /// A test can let machines share a channel or a barrier, of which the simulator hears nothing. The looks for that
    /// grow rarer with time, so that idle hours stay cheap.
    fn plan_look(&self, now: u64) -> u64 {
        let timer = self.planned.unwrap_or(NEVER);
        // This spares most events a division.
        let is_timer_first = timer.saturating_sub(now).saturating_mul(self.uptime_per_look) <= now;
        // A paused runtime is polled anyway.
        if is_timer_first || self.paused.is_some() || self.tokio.is_none() {
            return timer;
        }
        timer.min((now + now / self.uptime_per_look + 1).next_multiple_of(TICK))
    }

    /// Returns whether a task was woken while its runtime was not running, as by a channel from another machine.
    fn is_woken_from_outside(&self) -> bool {
        self.paused.is_none() && self.tokio.is_some() && self.metrics.global_queue_depth() > 0
    }

    /// Returns when a held task or a thread is next to run.
    #[inline]
    fn find_end_of_delay(&self, state: &State) -> u64 {
        let of_task = state.late_tasks.deadline().unwrap_or(NEVER);
        of_task.min(self.os.threads.deadline().unwrap_or(NEVER))
    }

    /// Lets time pass until the simulator's clock reads `local`. Returns whether that has left anything to do.
    ///
    /// A poll is no event: it draws nothing and leaves no trace. Most timers wake a task that only sleeps again, and
    /// then need none. If this returns `true`, the simulator makes an event and calls [`run`](Self::run).
    pub(crate) fn poll(&mut self, local: u64) -> bool {
        let mut state = self.machine.lock();
        state.clock.follow(local);
        let now = state.clock.now;
        // The timers of TCP are the operating system's, so they fire even while the process is busy.
        if !self.has_started || state.sockets.is_due(now) {
            return true;
        }
        if let Some(until) = self.busy_until {
            return until <= now;
        }
        if self.find_end_of_delay(&state) <= now {
            return true;
        }
        let is_timer_due = self.planned.is_some_and(|planned| planned <= now);
        if !is_timer_due && !self.is_woken_from_outside() {
            return false;
        }
        // A test's first timers become events in any case, because only an event can draw a delay.
        if self.timer_events > 0 {
            self.timer_events -= 1;
            return true;
        }
        // A task may be ready. Run the tasks, and ask for an event only if they have had an effect.
        let is_known_timer_due = state.clock.is_due();
        drop(state);
        self.os.time.set(now, local);
        self.run_tasks(now);
        let state = self.machine.lock();
        // The cause must be a timer that only Tokio knows of. A paused runtime is polled more often from now on.
        if state.has_effects() && !is_known_timer_due {
            state.clock.note_hidden_timer();
        }
        let has_trouble = self.has_trouble(&state);
        self.is_polled = state.has_effects() || has_trouble;
        drop(state);
        if has_trouble {
            self.take_panic();
        }
        self.is_polled
    }

    /// Handles an event: lets time pass, delivers the packet if there is one, and carries out what the tasks then do.
    /// If they have done what cannot be simulated, this ends the run.
    pub(crate) fn run(&mut self, local: u64, packet: &mut Option<(Endpoint, Packet)>, owner: &mut impl Owner) {
        let now = self.begin_event(local, packet.is_some(), owner);
        // Trace a client's hang-up. A server such as hyper drops the request's handler, and no packet would show that.
        if let Some((Endpoint::Client(client), packet)) = &packet
            && self.machine.lock().sockets.is_hang_up(packet)
        {
            owner.disturb("hang-up", None, || format!("sees {client} hang up before its answer"));
        }
        if !std::mem::replace(&mut self.has_started, true) {
            // Let a server begin to listen before its first packet is delivered.
            self.run_tasks(now);
        }
        let have_tasks_run = std::mem::take(&mut self.is_polled);
        if self.busy_until.is_some() {
            self.receive_while_busy(now, packet, owner);
        } else if have_tasks_run {
            // They ran in the poll that led to this event, and their effects are still to be carried out.
            let may_have_woken_task = self.turn_at(now).flush(owner);
            if may_have_woken_task {
                self.deliver_and_run(now, packet, owner);
            } else if self.paused.is_some() {
                // Nothing is left to run, but a paused runtime must be told when to look at its timers next.
                self.planned = self.machine.lock().clock.plan();
            }
        } else {
            self.deliver_and_run(now, packet, owner);
        }
        if self.has_trouble(&self.machine.lock()) {
            self.take_panic();
            if let Some(failure) = unsupported::find(&self.machine, self.panic.as_ref()) {
                panics::raise(failure);
            }
        }
    }

    /// Wakes the tasks that an event is for. Then runs them and carries out their effects, in turns, until all wait.
    #[inline]
    fn deliver_and_run(&mut self, now: u64, packet: &mut Option<(Endpoint, Packet)>, owner: &mut impl Owner) {
        let mut is_first_turn = true;
        self.drive(now, &mut |turn| {
            if !is_first_turn {
                return turn.flush(owner);
            }
            is_first_turn = false;
            turn.deliver(packet, owner);
            // The delivery may have woken a task.
            true
        });
    }

    /// Moves the clocks, makes the event's draws, and returns the time.
    fn begin_event(&mut self, local: u64, is_packet: bool, owner: &mut impl Owner) -> u64 {
        let mut state = self.machine.lock();
        state.clock.follow(local);
        state.clock.note_activity();
        state.cuts.refill(owner.stream());
        let now = state.clock.now;
        self.os.time.set(now, local);
        if self.busy_until.take_if(|until| *until <= now).is_some() {
            owner.disturb("busy-ends", None, || "runs its tasks again".to_owned());
        }
        // A node is not delayed before it listens, or each client would need to try again.
        let is_client = state.sockets.wiring.me.node().is_none();
        if (self.has_started || is_client) && self.busy_until.is_none() {
            match self.delays.draw_for_event(is_packet, owner.stream()) {
                Some(Drawn::Busy(length)) => {
                    self.busy_until = Some(now + length);
                    delays::tell_busy(length, owner);
                }
                Some(Drawn::LateTask(delay)) => state.late_tasks.next = Some(delay),
                None => {}
            }
        }
        now
    }

    /// The operating system takes packets and answers them, although no task runs.
    #[cold]
    fn receive_while_busy(&self, now: u64, packet: &mut Option<(Endpoint, Packet)>, owner: &mut impl Owner) {
        let sockets = &mut self.machine.lock().sockets;
        sockets.expire(now, owner);
        if let Some((from, packet)) = packet.take() {
            sockets.receive(from, packet, now, owner);
        }
        if !self.os.time.is_ahead_of(now) {
            sockets.flush(now, owner);
        }
    }

    fn turn_at(&self, now: u64) -> Turn<'_> {
        Turn {
            machine: &self.machine,
            os: &self.os,
            delays: self.delays,
            now,
        }
    }

    /// Runs the tasks until they all wait, and leaves their effects in the machine.
    fn run_tasks(&mut self, now: u64) {
        self.drive(now, &mut |_| false);
    }

    /// Runs the tasks, and notes in `planned` when they must run next.
    ///
    /// `take_turn` is called first, and then each time that all tasks wait. It returns whether it may have woken one,
    /// and the tasks go on until it has not.
    fn drive(&mut self, now: u64, take_turn: &mut dyn FnMut(&Turn<'_>) -> bool) {
        let Some(tokio) = &self.tokio else { return };
        let turn = Turn {
            machine: &self.machine,
            os: &self.os,
            delays: self.delays,
            now,
        };
        let _entered = self.machine.enter();
        self.planned = match &mut self.paused {
            Some(paused) => self.os.enter(|| {
                paused.drive(tokio, &self.machine, self.planned, &mut || {
                    self.os.leave(|| take_turn(&turn))
                })
            }),
            None => Some(self.os.take_turns(tokio, || take_turn(&turn))),
        };
        // A task has blocked its thread, so the process is busy until the world's time has caught up.
        if self.os.time.is_ahead_of(now) {
            self.busy_until = Some(self.os.time.now());
        }
    }

    /// Returns whether anything has panicked, or has done what cannot be simulated.
    #[inline]
    fn has_trouble(&self, state: &State) -> bool {
        self.panic.is_some() || self.panics.is_there() || state.panic.is_some() || state.refusal.is_some()
    }

    /// Notes the first panic, before another machine runs on this thread.
    #[cold]
    fn take_panic(&mut self) {
        let of_task = self.machine.lock().panic.take();
        if let Some(panic) = self.panics.take().or_else(|| of_task.map(describe_unseen)) {
            self.panic.get_or_insert(panic);
        }
    }

    /// Drops all tasks.
    pub(crate) fn stop(&mut self) {
        let Some(tokio) = self.tokio.take() else { return };
        let _entered = self.machine.enter();
        // Ignore panics of the tasks' destructors: a real crash runs none, and they could hide an earlier panic.
        Swallowed::forget_those_of(|| self.os.enter(|| tokio.shutdown_background()));
        self.os.shut_down();
        drop(self.panics.take());
        self.planned = None;
        self.busy_until = None;
        // These can hold the machine, which would then never be freed. Their destructors may lock it, so unlock first.
        let mut state = self.machine.lock();
        let left = (
            state.jobs.take(),
            std::mem::take(&mut state.reports),
            std::mem::take(&mut state.late_tasks),
        );
        drop(state);
        drop(left);
    }
}

impl Drop for Runtime {
    fn drop(&mut self) {
        self.stop();
    }
}

/// Stands in for a task's panic that the engine's hook has not seen. Its place is where the task was spawned.
fn describe_unseen(TaskPanic { task, message }: TaskPanic) -> Swallowed {
    let place = match task {
        TaskName::Main => None,
        TaskName::SpawnedAt(place) => Some(place),
    };
    Swallowed::unseen(
        format!("{message} (in {task}; the program's own panic hook hides the line)"),
        place,
    )
}
