//! One boot of a node: all that its processes have in common, and what happens at each event of the simulator.

use crate::clock::{Clock, KernelTime, Reading, Timeline};
use crate::fd::socket::Network;
use crate::fd::table::Descriptors;
use crate::fd::{ClosedFile, File, OpenFiles};
use crate::fs::FileSystem;
use crate::fs::mounts::Mounts;
use crate::gaps::Gaps;
use crate::host::{End, Host, disturb};
use crate::job::Jobs;
use crate::launcher::Launcher;
use crate::loops::KnownLoops;
use crate::pid::{Namespace, Pid};
use crate::places::Places;
use crate::process::{Process, Processes};
use crate::scheduler::Threads;
use crate::signal::Actions;
use crate::timer::Timers;
use simulator::internal::delays::{Delay, Delays, Drawn, draw_is_for_thread};
use simulator::{Endpoint, LocalTime, Stream, SyncToken};
use squall_base::text::span;
use squall_fs::{FileError, Volume};
use squall_net::chance::Cuts;
use squall_net::packet::Packet;
use squall_net::sockets::{Sockets, Wiring};
use squall_tracer::{ClockPage, ForkAdvice, Memory};

use std::io;
use std::sync::Arc;
use std::time::Duration;

/// The memory that a node usually has.
pub const MEMORY_BYTES: u64 = 8 << 30;
/// The user and the group of every process.
pub(crate) const USER: u32 = 1_000;

/// What a node can learn about itself.
#[derive(Clone, Debug)]
pub struct Identity {
    /// The wall clock when the run began, since 1970.
    pub epoch: Duration,
    /// The monotonic clock at that time.
    pub uptime: Duration,
    /// The ID of the node's first process.
    pub process_id: u32,
    /// The host name, of which Linux shows 64 bytes.
    pub host_name: String,
    /// At least 1.
    pub cores: u16,
    /// What its processes may use together.
    pub memory_bytes: u64,
}

/// How a kernel simulates, where there is a choice.
#[derive(Clone, Copy, Debug, Default)]
pub struct Rules {
    /// The nanoseconds that a sleep lasts at least, and by which a timeout may be late. Go's runtime sleeps for
    /// microseconds all the time, and each of those sleeps would be an event.
    pub timer_slack: u64,
    /// Whether many readings of the clock in a row take time, so that code can measure its own work.
    ///
    /// Such a nudge may cost a stop, and a boot of Node.js has about 700. So only hosts that start their runs from a
    /// snapshot of a boot ask for it.
    pub has_clock_nudges: bool,
    /// For a first process that schedules tasks in user space: writes a delay into its memory, for one of those tasks.
    /// Without this, every delay holds up a whole thread.
    pub user_scheduler: Option<fn(Delay, Memory<'_>)>,
}

/// What a kernel starts with.
pub struct Boot {
    /// The number of the node in its run.
    pub node: u16,
    /// What its programs see of it.
    pub identity: Identity,
    /// Its place in the network.
    pub wiring: Wiring,
    /// Its clock at the boot.
    pub reading: Reading,
    /// The source of the bytes that its programs take for random.
    pub random: Stream,
    /// How often its threads are held up.
    pub delays: Delays,
    /// How it simulates.
    pub rules: Rules,
    /// The names on its disk, which outlive a boot.
    pub volume: Volume,
    /// The real files and folders that it may read, beside the system's.
    pub declared: Vec<String>,
    /// Whether it has a first process. Otherwise it only refuses connections, until the host starts a job.
    pub has_program: bool,
}

/// Dropping it kills all its processes, which run no destructor and flush no buffer.
pub struct Kernel {
    pub(crate) node: u16,
    pub(crate) identity: Identity,
    pub(crate) clock: Clock,
    pub(crate) timers: Timers,
    pub(crate) processes: Processes,
    pub(crate) threads: Threads,
    pub(crate) open_files: OpenFiles,
    pub(crate) network: Network,
    pub(crate) files: FileSystem,
    pub(crate) random: Stream,
    pub(crate) gaps: Gaps,
    pub(crate) rules: Rules,
    pub(crate) clock_page: Arc<ClockPage>,
    pub(crate) loops: KnownLoops,
    pub(crate) places: Places,
    pub(crate) traces_calls: bool,
    pub(crate) jobs: Jobs,
    pub(crate) events: Events,
    /// Of each process that was found fit to be copied, since a thread has last run.
    pub(crate) fork_advice: Vec<(Pid, ForkAdvice)>,
}

/// Whether the threads may run in the current event.
#[derive(Clone, Copy, Default)]
pub(crate) struct Events {
    /// Whether the kernel has had its first event.
    has_started: bool,
    /// No thread runs before this time, as on a machine that is overloaded.
    busy_until: Option<KernelTime>,
    /// No thread runs until the host says so.
    is_suspended: bool,
    is_cut_short: bool,
}

impl Events {
    /// Lets no more code run in this event. The threads that are ready go on in the next.
    pub(crate) fn cut_short(&mut self) {
        self.is_cut_short = true;
    }

    pub(crate) fn is_cut_short(&self) -> bool {
        self.is_cut_short
    }
}

impl Kernel {
    /// Boots a node. The code of its first process runs in the next event.
    ///
    /// # Errors
    /// Fails if the system refuses another process.
    pub fn boot(boot: Boot, launcher: &Launcher) -> io::Result<Self> {
        let first = Namespace::NODE.pid(boot.identity.process_id as i32);
        let mut kernel = Self {
            node: boot.node,
            clock: Clock::new(&boot.identity, boot.reading, boot.rules.has_clock_nudges),
            timers: Timers::default(),
            processes: Processes::new(first),
            threads: Threads::new(first, boot.delays),
            open_files: OpenFiles::default(),
            network: Network::new(boot.wiring),
            files: FileSystem::new(boot.volume, launcher.backings.clone()),
            identity: boot.identity,
            random: boot.random,
            gaps: Gaps::default(),
            rules: boot.rules,
            clock_page: Arc::clone(&launcher.clock_page),
            loops: KnownLoops::default(),
            places: Places::default(),
            traces_calls: launcher.traces_calls,
            jobs: Jobs::default(),
            events: Events::default(),
            fork_advice: Vec::new(),
        };
        for path in &boot.declared {
            kernel.files.real.declare(path);
        }
        if boot.has_program {
            kernel.copy_template(launcher, Namespace::NODE)?;
        }
        Ok(kernel)
    }

    /// Shows real folders at fixed paths, and hides how their files differ between checkouts. Call it before any job.
    pub fn mount(&mut self, mounts: Arc<Mounts>) {
        self.files.real.mounts = mounts;
    }

    /// Hides all real files but those of the system and the [declared](Boot::declared) ones.
    pub fn confine_reads(&mut self) {
        self.files.real.is_confined = true;
    }

    /// Starts a child of init that runs the launcher's `main`.
    pub(crate) fn copy_template(&mut self, launcher: &Launcher, namespace: Namespace) -> io::Result<Pid> {
        let mut template = launcher.template();
        let copy = template.spawn()?;
        let leader = self.threads.add(copy.tracee, namespace, None, "main".to_owned());
        let pid = self.threads[leader].pid;
        let descriptors = Descriptors::of_first_process(&mut self.open_files, template.inherited_descriptors());
        let actions = Actions::of_first_process(|signal| template.inherited_action(signal));
        let space = self.processes.make_address_space(None);
        let now = self.clock.read(Timeline::Monotonic);
        self.processes
            .insert(Process::first(pid, leader, descriptors, actions, space, now));
        // The C library has stored the real ID there, and would put it into each mutex.
        let thread = self.threads.get(leader);
        thread.exit_word = copy.thread_id_at;
        thread
            .tracee
            .memory()
            .write(copy.thread_id_at, &pid.number.to_ne_bytes())?;
        Ok(pid)
    }

    /// Ends the node as [stuck](End::Stuck) if a thread uses this much real CPU time without a call.
    pub fn limit_computing(&mut self, most: Duration) {
        self.threads.limit_computing(most);
    }

    /// Changes how often the sockets and the threads of a running node are disturbed.
    pub fn rewire(&mut self, wiring: Wiring, delays: Delays) {
        self.network.cuts = Cuts::new(&wiring);
        self.network.sockets.wiring = wiring;
        self.threads.set_delays(delays);
    }

    /// Lets a program bind a port that old connections still occupy, as it can in a new container.
    pub fn free_lingering_ports(&mut self) {
        self.network.ignore_connections_at_bind();
    }

    /// Changes the source of the bytes that its programs take for random from now on.
    pub fn reseed(&mut self, random: Stream) {
        self.random = random;
    }

    /// Stops all threads or lets them go on, as the freezer of a cgroup does. The sockets still work.
    pub fn suspend(&mut self, is_suspended: bool) {
        self.events.is_suspended = is_suspended;
    }

    /// Returns whether a thread waits for a sync.
    pub fn is_syncing(&self) -> bool {
        self.files.is_syncing()
    }

    /// Returns the node's sockets.
    pub fn sockets(&self) -> &Sockets {
        &self.network.sockets
    }

    pub(crate) fn timer_slack(&self) -> Duration {
        Duration::from_nanos(self.rules.timer_slack)
    }

    /// Returns when the node next has something to do, on its own clock.
    pub fn deadline(&self) -> Option<LocalTime> {
        let of_threads = self.threads.deadline(self.timer_slack());
        let of_programs = [of_threads, self.timers.deadline(), self.find_next_look()];
        // While the node is busy, no deadline of a program can make a thread run earlier.
        let of_programs = self.events.busy_until.or(of_programs.into_iter().flatten().min());
        let of_programs = of_programs.filter(|_| !self.events.is_suspended);
        let of_sockets = self.sockets().deadline().map(KernelTime::from_nanos);
        let next = [of_programs, of_sockets].into_iter().flatten().min()?;
        Some(self.clock.to_local(next))
    }

    /// Returns when each of its connections that has backed off will have tried again.
    pub fn stalled_until(&self) -> Option<LocalTime> {
        Some(
            self.clock
                .to_local(KernelTime::from_nanos(self.sockets().stalled_until()?)),
        )
    }

    /// Takes the result of a sync. The thread that waits for it goes on in the next [`run`](Self::run).
    pub fn end_sync(&mut self, token: SyncToken, result: Result<(), FileError>, now: LocalTime) {
        self.files.end_sync(token, result, now);
    }

    /// Returns when its disk last reported an error.
    pub fn disk_failed_at(&self) -> Option<LocalTime> {
        self.files.failed_at()
    }

    /// Handles an event: lets time pass, delivers the packet if there is one, and runs the threads until all wait.
    ///
    /// # Errors
    /// Says why the node cannot go on. Call [`shut_down`](Self::shut_down) then.
    pub fn run(
        &mut self,
        reading: Reading,
        packet: Option<(Endpoint, Packet)>,
        host: &mut dyn Host,
    ) -> Result<(), End> {
        let step = self.clock.follow(reading);
        // clock_nanosleep(2): a step of the wall clock moves the absolute deadlines on that clock, and no others.
        if step != 0 {
            self.threads.follow_step(step);
            self.timers.follow_step(step);
        }
        self.catch_up()?;
        let result = self.handle_event(packet, host);
        self.publish(host);
        result.and_then(|()| self.check_shared_disk())
    }

    fn handle_event(&mut self, packet: Option<(Endpoint, Packet)>, mut host: &mut dyn Host) -> Result<(), End> {
        let now = self.clock.now().as_nanos();
        self.network.cuts.refill(host.stream());
        self.kill_doomed_jobs(host);
        self.advance_places(host);
        if self.events.is_suspended {
            // No thread runs, so none can be delayed.
        } else if std::mem::replace(&mut self.events.has_started, true) {
            self.draw_delay(packet.is_some(), host);
        } else {
            // Let a server begin to listen, without delays, before its first packet is delivered.
            self.run_threads(host)?;
        }
        let sockets = &mut self.network.sockets;
        sockets.expire(now, &mut host);
        if let Some((from, packet)) = packet {
            // A server such as hyper drops the request's handler, and no packet would show that.
            if from.node().is_none() && sockets.is_hang_up(&packet) {
                disturb(host, "hang-up", None, &|| {
                    format!("sees {from} hang up before its answer")
                });
            }
            sockets.receive(from, packet, now, &mut host);
        }
        if self.events.busy_until.is_some() || self.events.is_suspended {
            // The operating system answers packets, although no thread runs.
            self.flush_sockets(host);
            return Ok(());
        }
        self.run_threads(host)
    }

    fn draw_delay(&mut self, is_packet: bool, host: &mut dyn Host) {
        let now = self.clock.now();
        if self.events.busy_until.take_if(|until| *until <= now).is_some() {
            disturb(host, "busy-ends", None, &|| "runs its tasks again".to_owned());
        }
        // A node that is still busy draws no further delay.
        if self.events.busy_until.is_some() {
            return;
        }
        let first = self.processes.find(self.processes.first);
        match self.threads.delays().draw_for_event(is_packet, host.stream()) {
            Some(Drawn::Busy(length)) => {
                self.events.busy_until = Some(now + Duration::from_nanos(length));
                disturb(host, "busy", Some(length), &|| {
                    format!("is busy, and runs no task for {}", span(length.into()))
                });
            }
            Some(Drawn::LateTask(delay)) => {
                // `execve` replaces the scheduler with the rest of the program.
                let has_executed = first.is_some_and(|first| first.has_executed);
                match self.rules.user_scheduler.filter(|_| !has_executed) {
                    Some(hand_over) if !draw_is_for_thread(host.stream()) => {
                        if let Some(memory) = self.first_memory() {
                            hand_over(delay, memory);
                        }
                    }
                    _ => self.threads.set_next_delay(Some(delay)),
                }
            }
            None => {}
        }
    }

    /// Gives turns to the threads until none can go on.
    pub(crate) fn run_threads(&mut self, host: &mut dyn Host) -> Result<(), End> {
        let mut has_run = false;
        self.threads.begin_event();
        self.events.is_cut_short = false;
        loop {
            self.finish_disk_work(host);
            // A disk operation may have cut the power. No code may run after that: it could see its writes vanish.
            if host.has_lost_power() {
                return Ok(());
            }
            if self.events.is_cut_short {
                // The threads that are ready go on in another event of this instant.
                self.flush_sockets(host);
                return Ok(());
            }
            self.expire_timers();
            self.complete_polls();
            self.wake_threads();
            if let Some(thread) = self.threads.pick(self.clock.now(), host) {
                // All nodes share one page of clocks, so another node's time may be on it.
                if !std::mem::replace(&mut has_run, true) {
                    self.clock.publish(&self.clock_page);
                }
                self.give_turn(thread, host)?;
                continue;
            }
            // No thread is ready. A thread that spins may have been waiting for what the others have just done.
            if self.threads.wake_spinners() {
                continue;
            } else if has_run {
                // Stores to mappings make no call, so they must be found before a crash can strike.
                self.write_back_mappings(host);
                self.check_shared_memory()?;
            }
            // A packet that the node has sent to itself may wake a thread.
            if !self.flush_sockets(host) {
                return Ok(());
            }
        }
    }

    /// Sends what the threads have written, and returns whether any of that was for this machine.
    pub(crate) fn flush_sockets(&mut self, mut host: &mut dyn Host) -> bool {
        self.network.sockets.flush(self.clock.now().as_nanos(), &mut host)
    }

    /// Finishes closing the files to which nothing refers any more. That may close others, which were sent to them.
    pub(crate) fn release_files(&mut self) {
        while let Some(ClosedFile { id, file, was_writable }) = self.open_files.take_closed() {
            // flock(2): the lock ends when the last descriptor of its open file is closed.
            if self.files.locks.release_description(id) {
                self.threads.wake_for_files();
            }
            let event = if was_writable {
                libc::IN_CLOSE_WRITE
            } else {
                libc::IN_CLOSE_NOWRITE
            };
            match file {
                File::Regular(regular) => self
                    .files
                    .watchers
                    .seen_from(&regular.mounts)
                    .announce(&regular.path, event),
                File::Directory(it) => self
                    .files
                    .watchers
                    .seen_from(&it.mounts)
                    .announce(&it.folder.path, event | libc::IN_ISDIR),
                File::Socket(mut socket) => {
                    socket.close(&mut self.network);
                    // A thread may wait to connect or send to this socket, and must now get its error.
                    self.threads.wake_for_peers();
                }
                _ => {}
            }
        }
    }

    /// Does what Linux does for programs that end by themselves: their stores and their last bytes are not lost.
    pub fn shut_down(&mut self, host: &mut dyn Host) {
        self.write_back_mappings(host);
        self.flush_sockets(host);
    }

    pub(crate) fn draw_bytes(&mut self, len: usize) -> Vec<u8> {
        let words = std::iter::repeat_with(|| self.random.next_u64().to_le_bytes());
        words.flatten().take(len).collect()
    }
}

impl Drop for Kernel {
    fn drop(&mut self) {
        for process in self.processes.list() {
            self.threads.kill_process(process.pid);
        }
    }
}
