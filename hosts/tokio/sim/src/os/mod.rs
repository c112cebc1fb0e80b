//! The operating system of one simulated process, as `std` and the C library see it.
//!
//! `time` is its clocks, `parking` learns when its runtime is idle, and `threads` runs Tokio's blocking threads.
//! `identity` is what it learns about its machine, and `generators` seeds the libraries that do not ask. The sockets
//! and files that tasks get from Tokio are in their [machine](crate::machine).

pub(super) mod generators;
mod identity;
mod parking;
mod threads;
mod time;

pub(super) use parking::keep_a_timer;

use super::lock;
use crate::machine::addresses::Directory;
use crate::machine::refuse_call;
use parking::Parking;
use simulator::Stream;
use squall_engine::internal::machine::Identity;
use squall_fs::Volume;
use squall_libc::{Clock, ClockPage, Escape, Futex, Kernel, Waited};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::future::poll_fn;
use std::net::{IpAddr, SocketAddr};
use std::sync::atomic::{AtomicU16, AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex, OnceLock};
use std::task::Poll;
use std::time::Duration;
use threads::Threads;
use time::ProcessTime;
use tokio::runtime::{Builder, LocalRuntime};

/// The ports that `std` gets for port 0. They lie below those that the simulated sockets pick.
const ANY_PORTS: std::ops::Range<u16> = 32_768..49_152;
/// How long a thread that yields is suspended. If no time passed, one that spins until a timer would never stop.
const YIELD: Duration = Duration::from_micros(100);
/// How long a task may block its thread without a timeout, in nanoseconds.
const BLOCKED_MAX: u64 = 600_000_000_000;
/// How often each thread may still run after the run.
const LAST_TURNS: usize = 8;

static ON_ENDLESS_WAIT: OnceLock<fn()> = OnceLock::new();

/// Has `report` called when the run's thread waits for something that nothing in the run will do.
///
/// This is only for a process with a single run. In any other, the thread may just wait for another run's thread, as
/// for standard output.
#[cfg(unix)]
pub(super) fn on_endless_wait(report: fn()) {
    ON_ENDLESS_WAIT.get_or_init(|| report);
}

pub(super) fn report_endless_wait() {
    if let Some(report) = ON_ENDLESS_WAIT.get() {
        report();
    }
}

thread_local! {
    /// The processes of this thread's run that have ended and left threads behind.
    static ENDED: RefCell<Vec<Arc<Os>>> = const { RefCell::new(Vec::new()) };
}

/// Lets those threads finish, once the run is over. One that does not do so soon stays suspended for ever.
pub(super) fn finish_threads() {
    for os in ENDED.take() {
        for _ in 0..LAST_TURNS {
            let Some(next) = os.threads.deadline() else { break };
            os.time.run_ahead_to(next);
            os.threads.run_due(os.time.now(), &mut || None);
        }
    }
}

pub(super) struct Os {
    pub time: ProcessTime,
    pub threads: Threads,
    parking: Parking,
    identity: squall_libc::Identity,
    seed: u64,
    /// How often the keys of `HashMap` were set.
    turns: AtomicU64,
    random: Mutex<Stream>,
    directory: Directory,
    volume: Option<Volume>,
    /// The addresses to which real sockets pretend to be bound.
    addresses: Mutex<BTreeMap<i32, SocketAddr>>,
    ports_picked: AtomicU16,
}

impl Os {
    /// Starts a process while its machine's simulated clock reads `local`. A client has no disk, so no `volume`.
    pub(super) fn new(
        seed: u64,
        local: u64,
        identity: Identity,
        directory: Directory,
        volume: Option<Volume>,
    ) -> Arc<Self> {
        Arc::new(Self {
            time: ProcessTime::new(&identity, local),
            threads: Threads::default(),
            parking: Parking::default(),
            identity: identity::convert(identity),
            seed,
            turns: AtomicU64::new(0),
            random: Mutex::new(Stream::new(seed, "getrandom", 0)),
            directory,
            volume,
            addresses: Mutex::default(),
            ports_picked: AtomicU16::new(0),
        })
    }

    /// Has a runtime report when it is idle and when it starts a thread.
    pub(super) fn attach(self: &Arc<Self>, builder: &mut Builder) {
        self.parking.attach(builder);
        threads::attach(self, builder);
        self.seed_thread();
    }

    fn seed_thread(&self) {
        let mut seed = [0; 8];
        self.fill_random(&mut seed);
        generators::seed_thread(u64::from_le_bytes(seed));
    }

    /// Calls code of this process.
    #[inline]
    pub(super) fn enter<T>(&self, work: impl FnOnce() -> T) -> T {
        self.set_hash_keys();
        squall_libc::inside(self, work)
    }

    /// Calls code of the harness from within [`enter`](Self::enter).
    #[inline]
    pub(super) fn leave<T>(&self, work: impl FnOnce() -> T) -> T {
        let result = squall_libc::outside(work);
        self.set_hash_keys();
        result
    }

    /// Each turn gets new keys, so they do not depend on how many maps anybody has made before.
    #[inline]
    fn set_hash_keys(&self) {
        let turn = self.turns.load(Relaxed);
        self.turns.store(turn + 1, Relaxed);
        squall_libc::set_hash_keys([self.seed, turn]);
    }

    /// Runs a runtime and the harness in turns, and returns when the runtime must next look at its timers.
    ///
    /// `turn` is called once before the tasks run. Then it is called each time that the runtime parks, until it returns
    /// that it has woken no task.
    #[inline]
    pub(super) fn take_turns(&self, tokio: &LocalRuntime, mut turn: impl FnMut() -> bool) -> u64 {
        let mut is_first_turn = true;
        let harness = poll_fn(|context| {
            let next_timer = match self.parking.parked_until() {
                // That parking was in an earlier event. A timer may be due, so the tasks run whatever the turn does.
                _ if is_first_turn => None,
                Some(until) => Some(until),
                None => return Poll::Pending,
            };
            is_first_turn = false;
            // The harness needs the real C library, since it may write a trace to a file.
            // The new hash keys matter after the last turn too: the user's properties run next, and may make maps.
            let may_have_woken_task = self.leave(&mut turn);
            if !may_have_woken_task && let Some(next_timer) = next_timer {
                return Poll::Ready(next_timer);
            }
            self.parking.watch(context.waker());
            Poll::Pending
        });
        self.enter(|| tokio.block_on(harness))
    }

    /// Ends the process. As in a real crash, its threads stop wherever they are.
    pub(super) fn shut_down(self: &Arc<Self>) {
        if !self.threads.is_empty() {
            ENDED.with_borrow_mut(|ended| ended.push(Arc::clone(self)));
        }
    }

    /// Serves a task that blocks the runtime's thread, such as for a lock that blocking work holds. The simulator
    /// cannot go on meanwhile, so the process's clock runs ahead of it.
    ///
    /// The blocking threads run, without random delays, until one changes `futex` or the `deadline` has come.
    #[cold]
    fn block_runtime(&self, futex: Option<&Futex<'_>>, deadline: Option<u64>) -> Waited {
        let limit = deadline.unwrap_or(self.time.now() + BLOCKED_MAX);
        while !futex.is_some_and(Futex::has_changed) {
            if let Some(next) = self.threads.deadline().filter(|next| *next <= limit) {
                self.time.run_ahead_to(next);
                self.threads.run_due(self.time.now(), &mut || None);
            } else if deadline.is_some() {
                self.time.run_ahead_to(limit);
                return Waited::TimedOut;
            } else {
                // No simulated thread will end this wait, so it is left to the real kernel.
                report_endless_wait();
                return Waited::Declined;
            }
        }
        Waited::Woken
    }
}

impl Kernel for Os {
    fn read_clock(&self, clock: Clock) -> Duration {
        self.time.read(clock)
    }

    #[inline]
    fn clock_page(&self) -> Option<&ClockPage> {
        Some(&self.time.page)
    }

    fn identity(&self) -> Option<&squall_libc::Identity> {
        Some(&self.identity)
    }

    fn read_system_file(&self, path: &str) -> Option<String> {
        identity::read_file(&self.identity, self.time.read(Clock::Monotonic), path)
    }

    fn fill_random(&self, bytes: &mut [u8]) {
        let mut random = lock(&self.random);
        for chunk in bytes.chunks_mut(8) {
            chunk.copy_from_slice(&random.next_u64().to_le_bytes()[..chunk.len()]);
        }
    }

    /// Serves a thread that would sleep. It is the idle runtime, a blocking thread, or a task that blocks the runtime.
    fn wait(&self, futex: Option<&Futex<'_>>, timeout: Option<Duration>) -> Waited {
        let deadline = timeout.map(|timeout| self.time.after(timeout));
        if self.parking.end_park(deadline) || timeout == Some(Duration::ZERO) {
            return Waited::TimedOut;
        }
        threads::suspend(futex, deadline).unwrap_or_else(|| self.block_runtime(futex, deadline))
    }

    fn yield_thread(&self) {
        threads::suspend(None, Some(self.time.after(YIELD)));
    }

    fn expects_thread(&self) -> bool {
        self.threads.take_announcement()
    }

    fn look_up(&self, name: &str) -> Option<IpAddr> {
        let found = self.directory.look_up(name);
        if found.is_none() {
            refuse_call("getaddrinfo", &self.directory.describe_unknown(name));
        }
        found
    }

    /// Records the address to which a real socket pretends to be bound, or forgets it.
    fn set_address(&self, socket: i32, address: Option<SocketAddr>) {
        let Some(mut address) = address else {
            lock(&self.addresses).remove(&socket);
            return;
        };
        if address.port() == 0 {
            let picked = self.ports_picked.fetch_add(1, Relaxed);
            address.set_port(ANY_PORTS.start + picked % (ANY_PORTS.end - ANY_PORTS.start));
        }
        lock(&self.addresses).insert(socket, address);
    }

    fn find_address(&self, socket: i32) -> Option<SocketAddr> {
        lock(&self.addresses).get(&socket).copied()
    }

    fn has_file(&self, path: &str) -> bool {
        self.volume.as_ref().is_some_and(|volume| volume.knows(path))
    }

    fn refuse(&self, call: &'static str, escape: Escape<'_>) {
        let mut advice = advise(escape);
        // A client, which has no disk, always shares the run's process.
        if self.volume.is_some() && !matches!(escape, Escape::Lookup | Escape::Process) {
            advice += ". Or give each host a process of its own, with `Sim::own_processes(true)` or \
                       `Service::has_own_processes`";
        }
        refuse_call(call, &advice);
    }
}

/// Says why a call would leave the simulation, and what to use in its place.
fn advise(escape: Escape<'_>) -> String {
    // With this feature, the dependencies already get the simulated Tokio.
    let patch = if cfg!(feature = "patched") {
        ""
    } else {
        "; to give it to dependencies too, run `squall new tokio`"
    };
    match escape {
        Escape::Socket(Some(to)) => format!("it would reach {to} through a real socket. Use `tokio::net`{patch}"),
        Escape::Socket(None) => format!("it would use a real socket. Use the TCP or UDP of `tokio::net`{patch}"),
        Escape::Lookup => "it would ask a real name server. Use `tokio::net::lookup_host`".to_owned(),
        Escape::Thread => "it would start a real thread. Use `tokio::task::spawn_blocking`".to_owned(),
        Escape::EventLoop => "it would start a second runtime. Call the `async fn` that this would run".to_owned(),
        Escape::Process => "it would start a real process. Replace that step in simulation".to_owned(),
        Escape::Write(path) => format!("it would change \"{path}\" on the real disk. Use `tokio::fs`{patch}"),
        Escape::Read(path) => {
            format!("it would look for the simulated file \"{path}\" on the real disk. Use `tokio::fs`{patch}")
        }
    }
}
