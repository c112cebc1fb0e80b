//! The kernel of a world: everything but the processes and the clients themselves.
//!
//! The kernel owns virtual time, the queue, and the clocks, timers, disks and streams of nodes and clients. It turns
//! their effects into future events, each tagged with the event that caused it. See `network` for sending, `disk` for
//! writing, and [`crate::world`] for dispatching events.

mod armed_crash;
mod arrival;
mod cache;
mod client_timer;
mod disk;
mod hold;
mod late;
mod memory;
mod network;
mod streams;
mod volume;
mod work;

use crate::call::CallFaults;
use crate::clock::Clock;
use crate::config::WorldConfig;
use crate::decision::{DecisionScope, DecisionSource, Decisions, Topic};
use crate::digest::{Digester, Entry};
use crate::disk::{AimedLie, Disk, DiskConfig, DiskEffect, DiskModel, FileId, Files, Inode};
use crate::event::{Event, NO_ENDPOINT, NodeEvent, party};
use crate::exposure::{Exposure, FaultClass};
use crate::fault::Applied;
use crate::id::{ClientId, Endpoint, NodeId, NodeIds};
use crate::latency::Latency;
use crate::network::Network;
use crate::process::Payload;
use crate::queue::Queue;
use crate::random::Stream;
use crate::step::{Departure, Halt, Traffic};
use crate::supervisor::Restart;
use crate::time::{Duration, LocalTime, Time};
use crate::timer::{Fired, Timer};
use crate::trace::Recorder;
use crate::volume::SharedVolume;
pub(crate) use armed_crash::{ArmedCrash, FiredCrash};
pub(crate) use cache::Ending;
use client_timer::ClientTimer;
use hold::Holds;
use late::LateMessages;
use memory::Memory;
use serde::Serialize;
use std::collections::VecDeque;
use std::hint::cold_path;
use streams::StreamName;

/// The kernel's side of one node.
#[derive(Clone, Debug)]
pub(crate) struct NodeState<M, Q, R> {
    pub up: bool,
    pub paused: bool,
    /// Whether a pause holds only the threads of a machine. Its events are then handled as usual.
    pub is_suspended: bool,
    /// Whether the process has asked to exit. It then receives no further events.
    pub exiting: bool,
    /// The crash and pause generations. Events scheduled for an earlier generation are ignored.
    pub incarnation: u32,
    pub pauses: u32,
    /// The number of times a process has started on this node.
    pub boots: u32,
    pub clock: Clock,
    /// Whether the clock started ahead of true time.
    clock_ahead: bool,
    /// The highest reading that the clock had before any step.
    pub highest_reading: LocalTime,
    /// The nanoseconds by which all steps together have moved the clock.
    pub stepped: i64,
    /// Whether its timer fires at each step, because its process keeps a clock that steps do not move.
    pub watches_steps: bool,
    pub timer: Timer,
    timer_cause: u64,
    /// The main file. The others are in `files`.
    pub disk: Disk,
    pub files: Files,
    /// The file system that the node's host uses in place of those, and the memory that it takes.
    pub volume: Option<SharedVolume>,
    pub volume_bytes: u64,
    /// The lies that are confined to a file or a region. Some may be over.
    pub aimed_lies: Vec<AimedLie>,
    /// The count of each [`DiskEffect`].
    pub disk_effects: [u64; DiskEffect::ALL.len()],
    pub stream: Stream,
    /// The events that arrived during a pause, in order. Empty unless the node is paused or catching up.
    pub waiting: VecDeque<NodeEvent<M, Q, R>>,
    /// The trace number of its last crash.
    pub crash_seq: Option<u64>,
    /// A crash that waits for a disk operation.
    armed_crash: Option<ArmedCrash>,
    pub crash_loop: Option<CrashLoop>,
    /// Whether the disk was ever wiped, and whether the node was permanently retired.
    pub wiped: bool,
    pub retired: bool,
    /// The version for the next boot, and the version of the last boot.
    pub version: u32,
    pub booted_version: u32,
    /// The clock freeze generation, used to ignore the end of an earlier freeze.
    pub freezes: u32,
    /// The end and rate of each temporary clock drift, oldest first, on top of the lasting rate, which has no end.
    pub drifts: Vec<(Option<Time>, i32)>,
    /// The time at which the latest piece of background work finishes.
    work_until: Time,
}

impl<M, Q, R> NodeState<M, Q, R> {
    /// Returns whether a process is there to receive events.
    #[inline]
    pub fn listens(&self) -> bool {
        self.up && !self.exiting
    }

    /// Opens a file. If necessary, event `seq` creates it.
    #[inline]
    pub fn open(&mut self, file: FileId, seq: u64) -> (Inode, &mut Disk) {
        if file == FileId::MAIN {
            return (Inode::MAIN, &mut self.disk);
        }
        cold_path();
        let inode = self.files.open(file, self.disk.faults, seq);
        (
            inode,
            self.files.inode_mut(inode).expect("files: a name stands for a file"),
        )
    }

    /// Returns a file by inode, or `None` if it was removed.
    #[inline]
    pub fn file_mut(&mut self, file: Inode) -> Option<&mut Disk> {
        if file == Inode::MAIN {
            return Some(&mut self.disk);
        }
        cold_path();
        self.files.inode_mut(file)
    }

    /// Applies `act` to each file and returns the results.
    pub fn each_file<T>(&mut self, mut act: impl FnMut(&mut Disk) -> T) -> Vec<(Inode, T)> {
        let main = [(Inode::MAIN, act(&mut self.disk))];
        let others = self.files.all_mut().map(|(file, disk)| (file, act(disk)));
        main.into_iter().chain(others).collect()
    }

    /// Returns a file's name, or `None` for the main file or an unlinked file.
    pub fn name_of(&self, file: Inode) -> Option<FileId> {
        (file != Inode::MAIN).then(|| self.files.name_of(file)).flatten()
    }

    /// Drops the pending background work at a crash.
    pub fn forget_work(&mut self) {
        self.work_until = Time::ZERO;
    }
}

/// The remainder of a crash loop.
#[derive(Clone, Copy, Debug)]
pub(crate) struct CrashLoop {
    /// The number of crashes left. Always positive.
    pub left: u32,
    pub up: Duration,
    pub down: Duration,
}

#[derive(Clone, Debug)]
struct ClientState {
    timer: ClientTimer,
    stream: Stream,
}

/// Everything in a world but processes, clients and plan.
#[derive(Clone)]
pub(crate) struct Kernel<M, Q, R> {
    pub now: Time,
    /// The number of the last trace event, recorded or not.
    pub seq: u64,
    /// The trace number of the event being handled, which is the cause of any new effect. Zero between events.
    pub current: u64,
    /// The ticket of the queue event being handled, or zero between events.
    pub ticket: u64,
    pub queue: Queue<Event<M, Q, R>>,
    pub nodes: Vec<NodeState<M, Q, R>>,
    clients: Vec<ClientState>,
    pub network: Network,
    /// Held messages, grouped by hold.
    pub holds: Holds<M, Q, R>,
    /// The messages between nodes that set out since the harness last asked, if it watches them.
    pub departures: Option<Vec<Departure>>,
    /// The nodes' traffic since the harness last asked, if it watches that. Unlike `departures`, this
    /// includes messages that were dropped at once.
    pub traffic: Option<Traffic>,
    /// The node that faults take for the primary while none says that it is.
    pub presumed_primary: Option<NodeId>,
    /// The crashes and power cuts of whole nodes.
    pub restarts: Vec<Restart>,
    /// Messages delayed by impaired links.
    pub late: LateMessages<M, Q, R>,
    /// Old messages retained for redelivery.
    memory: Memory<M, Q, R>,
    /// How many nodes have an armed crash, and the crash that has just fired.
    armed_crashes: u32,
    pub fired_crash: Option<FiredCrash>,
    pub disk_config: DiskConfig,
    pub disk_model: DiskModel,
    /// The most memory that the volumes of all nodes may take together.
    pub volumes_bytes_max: u64,
    /// Whether the decisions are supplied, as in a replay.
    pub is_replay: bool,
    /// The duration of background work.
    pub work: Latency,
    work_stream: Stream,
    network_stream: Stream,
    damage_stream: Stream,
    pub disk_stream: Stream,
    pub fault_stream: Stream,
    /// The decisions drawn at startup, if decisions are recorded.
    clock_decisions: Decisions,
    /// The faults applied so far, if decisions are recorded.
    pub applied: Option<Vec<Applied>>,
    pub call_faults: Box<CallFaults>,
    pub exposure: Exposure,
    pub digester: Digester,
    pub trace: Recorder,
    pub halt: Option<Halt>,
}

impl<M: Payload, Q: Payload, R: Payload> Kernel<M, Q, R> {
    pub fn new(config: &WorldConfig, nodes: u16, clients: u16, trace: Recorder) -> Self {
        let stream = |name: StreamName| name.of(config.seed, &config.chance);
        // This stream is used only at startup.
        let mut clocks =
            Stream::new(config.seed, "clocks", 0).taped(&config.chance, Topic::Clock, DecisionScope::World);
        let node = |index: u16| {
            clocks.about(Topic::Clock, NodeId(index));
            let clock = Clock::draw(&config.clocks, &mut clocks);
            NodeState {
                up: false,
                paused: false,
                is_suspended: false,
                exiting: false,
                incarnation: 0,
                pauses: 0,
                boots: 0,
                clock_ahead: clock.local(Time::ZERO) > LocalTime::ZERO,
                clock,
                highest_reading: LocalTime::ZERO,
                stepped: 0,
                watches_steps: false,
                timer: Timer::default(),
                timer_cause: 0,
                disk: Disk::default(),
                files: Files::default(),
                volume: None,
                volume_bytes: 0,
                aimed_lies: Vec::new(),
                disk_effects: Default::default(),
                stream: stream(StreamName::Node(NodeId(index))),
                waiting: VecDeque::new(),
                crash_seq: None,
                armed_crash: None,
                crash_loop: None,
                wiped: false,
                retired: false,
                version: 0,
                booted_version: 0,
                freezes: 0,
                drifts: Vec::new(),
                work_until: Time::ZERO,
            }
        };
        let client = |index: u16| ClientState {
            timer: ClientTimer::default(),
            stream: stream(StreamName::Client(ClientId(index))),
        };
        let states = (0..nodes).map(node).collect();
        let mut clock_decisions = Decisions::default();
        clocks.add_recorded_to(&mut clock_decisions);
        Self {
            now: Time::ZERO,
            seq: 0,
            current: 0,
            ticket: 0,
            queue: Queue::new(config.max_queued),
            nodes: states,
            clients: (0..clients).map(client).collect(),
            network: Network::new(
                config.network,
                nodes,
                clients,
                stream(StreamName::Links),
                stream(StreamName::ImpairedLinks),
            ),
            holds: Holds::default(),
            departures: None,
            traffic: None,
            presumed_primary: None,
            restarts: Vec::new(),
            late: LateMessages::default(),
            memory: Memory::new(stream(StreamName::Replay)),
            armed_crashes: 0,
            fired_crash: None,
            disk_config: config.disk,
            disk_model: DiskModel::default(),
            volumes_bytes_max: u64::MAX,
            is_replay: matches!(config.chance, DecisionSource::Given(_) | DecisionSource::Proposed(_)),
            work: config.work,
            work_stream: stream(StreamName::OwnWork),
            network_stream: stream(StreamName::Network),
            damage_stream: stream(StreamName::Damage),
            disk_stream: stream(StreamName::Disk),
            fault_stream: stream(StreamName::Faults),
            clock_decisions,
            applied: (config.chance != DecisionSource::Drawn).then(Vec::new),
            call_faults: Box::default(),
            exposure: Exposure::default(),
            digester: Digester::new(),
            trace,
            halt: None,
        }
    }

    // --- numbers, trace ---

    #[inline]
    pub fn next_seq(&mut self) -> u64 {
        self.seq += 1;
        self.seq
    }

    #[inline]
    fn cause(&self) -> Option<u64> {
        (self.current > 0).then_some(self.current)
    }

    /// Adds an event to the trace, caused by the event being handled.
    #[inline(always)]
    pub fn note<F: Serialize>(&mut self, at: Option<Endpoint>, kind: &'static str, fields: impl FnOnce() -> F) -> u64 {
        let cause = self.cause();
        self.note_caused(at, kind, cause, fields)
    }

    /// Adds an event to the trace with an explicit cause.
    #[inline(always)]
    pub fn note_caused<F: Serialize>(
        &mut self,
        at: Option<Endpoint>,
        kind: &'static str,
        cause: Option<u64>,
        fields: impl FnOnce() -> F,
    ) -> u64 {
        let seq = self.next_seq();
        self.trace.record(seq, self.now, at, kind, cause, fields);
        seq
    }

    /// The number of the last event.
    pub fn last_seq(&self) -> u64 {
        self.seq
    }

    // --- nodes and clients ---

    pub fn digest_outcome(&mut self, at: Option<Endpoint>, outcome: &[u8]) {
        let at = at.map_or(NO_ENDPOINT, party);
        let mut stamp = self
            .digester
            .entry(Entry::Outcome, self.now.0, self.ticket, at, NO_ENDPOINT);
        stamp.bytes(outcome);
    }

    #[inline]
    pub fn node_ids(&self) -> NodeIds {
        NodeIds::new(self.nodes.len() as u16)
    }

    pub fn client_count(&self) -> u16 {
        self.clients.len() as u16
    }

    #[inline(always)]
    pub fn local_now(&self, node: NodeId) -> LocalTime {
        self.nodes[node.index()].clock.local(self.now)
    }

    #[inline]
    pub fn node_stream(&mut self, node: NodeId) -> &mut Stream {
        &mut self.nodes[node.index()].stream
    }

    pub fn client_stream(&mut self, client: ClientId) -> &mut Stream {
        &mut self.clients[client.index()].stream
    }

    /// Returns all decisions recorded so far.
    pub fn decisions(&self) -> Decisions {
        let mut decisions = self.clock_decisions.clone();
        for name in self.stream_names() {
            self.stream(name).add_recorded_to(&mut decisions);
        }
        decisions
    }

    // --- scheduling ---

    /// Schedules an event, or halts the world when the queue is full.
    #[inline(never)]
    pub fn schedule(&mut self, at: Time, event: Event<M, Q, R>) {
        self.schedule_with(at, || event);
    }

    /// Like [`schedule`](Self::schedule), but saves copying a large event.
    #[inline(always)]
    fn schedule_with(&mut self, at: Time, event: impl FnOnce() -> Event<M, Q, R>) {
        if !self.queue.push(at, event) {
            self.halt_for_full_queue();
        }
    }

    #[cold]
    fn halt_for_full_queue(&mut self) {
        self.halt.get_or_insert(Halt::QueueFull {
            at: self.now,
            queued: self.queue.len(),
        });
    }

    // --- timers and clocks ---

    #[inline]
    pub fn set_timer(&mut self, node: NodeId, deadline: Option<LocalTime>) {
        let cause = self.current;
        let state = &mut self.nodes[node.index()];
        state.timer_cause = cause;
        if let Some(generation) = state.timer.set(deadline.map(|deadline| deadline.0)) {
            self.schedule_timer(node, deadline.unwrap_or(LocalTime::MAX), generation);
        }
    }

    #[inline(never)]
    fn schedule_timer(&mut self, node: NodeId, deadline: LocalTime, generation: u32) {
        let at = self.nodes[node.index()].clock.true_time(deadline).max(self.now);
        // `Time::MAX` means never.
        if at < Time::MAX {
            self.schedule_with(at, || Event::Timer { node, generation });
        }
    }

    /// Handles a node's timer event. If the process must be called, returns the trace number of the event that set the
    /// timer.
    pub fn fire_timer(&mut self, node: NodeId, generation: u32) -> Option<u64> {
        let local = self.local_now(node);
        let state = &mut self.nodes[node.index()];
        match state.timer.fire(generation, local.0) {
            Fired::Nothing => None,
            Fired::Early { deadline, generation } => {
                self.schedule_timer(node, LocalTime(deadline), generation);
                None
            }
            Fired::Due => {
                if state.clock.drift_ppm() != 0 {
                    self.exposure.add(FaultClass::ClockDrift);
                }
                if state.clock_ahead {
                    self.exposure.add(FaultClass::ClockOffset);
                }
                Some(state.timer_cause)
            }
        }
    }

    /// Changes a node's clock and reschedules its timer. Returns whether the timer is set.
    pub fn change_clock(&mut self, node: NodeId, change: impl FnOnce(&mut Clock, Time)) -> bool {
        let now = self.now;
        let state = &mut self.nodes[node.index()];
        change(&mut state.clock, now);
        let requeued = state.timer.requeue();
        if let Some((deadline, generation)) = requeued {
            self.schedule_timer(node, LocalTime(deadline), generation);
        }
        requeued.is_some()
    }
}
