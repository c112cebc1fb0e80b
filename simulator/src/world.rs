//! The event loop, which dispatches the earliest event to its process or client and reports the result.
//!
//! The world owns the processes and the clients. See `boot` for their start, `faults` for fault injection, `view` for
//! inspection, and `kernel` for the handling of effects.

mod boot;
mod condition;
mod faults;
mod fork;
mod harness;
mod intervention;
mod mending;
mod polling;
mod storage;
mod view;

use crate::client::{ClientContext, ClientOf, NoClient};
use crate::config::{ConfigError, WorldConfig};
use crate::digest::Entry;
use crate::disk::{DiskModel, FaultAim};
use crate::event::{Event, InFlightMessage, Message, NO_ENDPOINT, NodeEvent, TimerFields};
use crate::exposure::FaultClass;
use crate::fault::PlannedFault;
use crate::id::{ClientId, Endpoint, NodeId};
use crate::kernel::Kernel;
use crate::network::{DropReason, MessageTag};
use crate::process::{Context, KernelOf, Payload, Process};
use crate::pulse::Pulse;
use crate::queue::Due;
use crate::step::{Halt, SkipReason, Step, StepKind};
use crate::time::Time;
use crate::trace::{Recorder, TraceSink, object};
use faults::Shift;
use litemap::LiteMap;
use serde::Serialize;
use std::mem::ManuallyDrop;
use std::sync::Arc;

/// More events than this at a single instant indicate a livelock.
const EVENTS_PER_INSTANT: u64 = 1 << 24;

struct Host<P: Process> {
    config: P::Config,
    /// None while crashed.
    process: Option<P>,
}

type NodeEventOf<P> = NodeEvent<<P as Process>::Message, <P as Process>::Request, <P as Process>::Response>;
type EventOf<P> = Event<<P as Process>::Message, <P as Process>::Request, <P as Process>::Response>;
type InFlightMessageOf<P> = InFlightMessage<<P as Process>::Message, <P as Process>::Request, <P as Process>::Response>;

/// A simulated world of nodes that run `P`. See the crate's documentation for a complete example.
///
/// A clone continues exactly as the original would, except that it does not inherit the recorded trace.
pub struct World<P: Process, C: ClientOf<P> = NoClient<<P as Process>::Request, <P as Process>::Response>> {
    kernel: KernelOf<P>,
    hosts: Vec<Host<P>>,
    clients: Vec<C>,
    plan: Vec<PlannedFault>,
    /// The aims of the planned faults that have one, by their index.
    aims: LiteMap<usize, FaultAim>,
    /// Whether faults of the plan still fire; healing ends them.
    plan_active: bool,
    /// Whether the faults in force stay as they are.
    are_faults_frozen: bool,
    /// For each planned fault that was due, whether it fired or why it was skipped.
    fired: Vec<Option<Result<(), SkipReason>>>,
    max_down: u16,
    steps: u64,
    /// The number of events popped since time last advanced.
    in_this_instant: u64,
    /// How that number differs in a run that follows the record of the applied faults.
    shift: Shift,
    pulse: Arc<Pulse>,
}

impl<P: Process + Clone, C: ClientOf<P> + Clone> Clone for World<P, C> {
    fn clone(&self) -> Self {
        self.copied(&|process| Some(process.clone()))
            .expect("every process can be cloned")
    }
}

impl<P: Process, C: ClientOf<P>> World<P, C> {
    /// The size of an event in the queue. Each is moved in once and out once.
    #[doc(hidden)]
    pub const EVENT_BYTES: usize = size_of::<Option<EventOf<P>>>();

    /// Creates a world with one node per entry in `nodes`, boots the nodes in order, and starts all clients.
    ///
    /// # Panics
    ///
    /// Panics if [`WorldConfig::check`] rejects the configuration. For user input, call that first or use
    /// [`World::with_disk_model`].
    pub fn new(config: WorldConfig, nodes: Vec<P::Config>, clients: Vec<C>) -> Self {
        match Self::with_disk_model(config, DiskModel::default(), nodes, clients, None) {
            Ok(world) => world,
            Err(error) => panic!("world: {error}"),
        }
    }

    /// Like [`World::new`], for disks that follow `model`. A `sink` gets the trace from the first boot, and the trace
    /// settings in [`WorldConfig`] are then ignored.
    ///
    /// # Errors
    ///
    /// Returns any error from [`WorldConfig::check`].
    pub fn with_disk_model(
        config: WorldConfig,
        model: DiskModel,
        nodes: Vec<P::Config>,
        clients: Vec<C>,
        sink: Option<Box<dyn TraceSink>>,
    ) -> Result<Self, ConfigError> {
        config.check(nodes.len(), clients.len())?;
        let recorder = sink.map_or_else(|| Recorder::new(config.trace, config.max_trace), Recorder::to);
        let mut kernel = Kernel::new(&config, nodes.len() as u16, clients.len() as u16, recorder);
        kernel.set_disk_model(model);
        let mut fired = vec![None; config.plan.len()];
        for (index, fault) in config.plan.iter().enumerate() {
            if kernel.call_faults.adopt(fault.at, &fault.action) {
                fired[index] = Some(Ok(()));
            } else {
                kernel.schedule(fault.at, Event::Planned { index: index as u32 });
            }
        }
        let hosts = nodes.into_iter().map(|config| Host { config, process: None }).collect();
        let mut world = Self {
            kernel,
            hosts,
            clients,
            fired,
            plan: config.plan,
            aims: LiteMap::new(),
            plan_active: true,
            are_faults_frozen: false,
            max_down: config.max_down,
            steps: 0,
            in_this_instant: 0,
            shift: Shift::default(),
            pulse: Pulse::of_this_thread(),
        };
        for node in world.nodes() {
            world.boot(node, "boot", None);
        }
        for (index, client) in world.clients.iter_mut().enumerate() {
            let id = ClientId(index as u16);
            client.on_start(&mut ClientContext::new(&mut world.kernel, id));
        }
        Ok(world)
    }

    /// Handles one event. Returns `None` if no event is left or the world has halted.
    pub fn step(&mut self) -> Option<Step> {
        self.step_until(Time::MAX)
    }

    /// Handles one event due at or before `until`. If there is none, advances time to `until` (unless that is
    /// [`Time::MAX`]) and returns `None`.
    pub fn step_until(&mut self, until: Time) -> Option<Step> {
        while self.kernel.halt.is_none() {
            // Taking it without the test would write to memory at each event.
            if self.kernel.fired_crash.is_some()
                && let Some(fired_crash) = self.kernel.fired_crash.take()
            {
                std::hint::cold_path();
                self.steps += 1;
                return Some(self.cut_power(fired_crash));
            }
            let Some(due) = self.kernel.queue.pop_until(until) else {
                if until != Time::MAX && until > self.kernel.now {
                    self.kernel.now = until;
                    self.in_this_instant = 0;
                }
                return None;
            };
            self.enter(due.time, due.ticket);
            let step = match self.kernel.queue.get(due) {
                Event::Message(in_flight) if self.is_unhindered(in_flight) => Some(self.deliver_from_queue(due)),
                &Event::Timer { node, generation } if self.is_ready(node) => {
                    self.kernel.queue.release(due);
                    self.handle_timer(node, generation)
                }
                &Event::ClientTimer { client, generation } => {
                    self.kernel.queue.release(due);
                    self.handle_client_timer(client, generation)
                }
                &Event::SyncDone {
                    node,
                    incarnation,
                    file,
                } => {
                    self.kernel.queue.release(due);
                    self.take_sync_done(node, incarnation, file)
                }
                _ => self.take(due),
            };
            self.kernel.current = 0;
            // What happens between events must not depend on which dead events were in the queue.
            self.kernel.ticket = 0;
            self.kernel.trace.end_event();
            if step.is_some() {
                self.steps += 1;
                return step;
            }
        }
        None
    }

    /// Handles all events due at or before `until`, and advances time to `until`. Returns the number of steps.
    pub fn run_until(&mut self, until: Time) -> u64 {
        let before = self.steps;
        while self.step_until(until).is_some() {}
        self.steps - before
    }

    /// Returns the pulse that shows this world's events to other threads.
    #[doc(hidden)]
    pub fn pulse(&self) -> &Pulse {
        &self.pulse
    }

    // --- the loop ---

    /// Advances time to an event.
    #[inline(always)]
    fn enter(&mut self, time: Time, ticket: u64) {
        let kernel = &mut self.kernel;
        assert!(
            time >= kernel.now,
            "world: an event of {time} comes up at {}",
            kernel.now
        );
        if time > kernel.now {
            self.in_this_instant = 0;
        }
        self.in_this_instant += 1;
        if self.in_this_instant > EVENTS_PER_INSTANT {
            kernel.halt = Some(Halt::Livelock {
                at: time,
                events: self.in_this_instant,
            });
        }
        kernel.now = time;
        kernel.ticket = ticket;
    }

    /// Dispatches a popped event. Returns `None` if the event is stale or must wait.
    #[inline(never)]
    fn take(&mut self, due: Due) -> Option<Step> {
        match self.kernel.queue.take(due) {
            Event::DriftOver { .. }
            | Event::Thaw { .. }
            | Event::DiskFreed { .. }
            | Event::Revival { .. }
            | Event::Wakeup { .. }
                if self.are_faults_frozen =>
            {
                None
            }
            Event::Message(in_flight) => self.take_message(in_flight),
            Event::LateMessage { link, number } => {
                let in_flight = self.kernel.late.take(link, number)?;
                self.take_message(in_flight)
            }
            Event::Timer { node, generation } => self.admit(node, NodeEvent::Timer { generation }),
            Event::SyncDone { .. } | Event::ClientTimer { .. } => unreachable!("`step_until` handles these"),
            Event::Drain { node } => self.drain(node),
            Event::Planned { index } => self.take_planned(index),
            Event::LoopCrash { node, incarnation } => self.take_loop_crash(node, incarnation),
            Event::DriftOver { node } => self.take_drift_end(node),
            Event::Thaw { node, freezes, leap } => self.take_thaw(node, freezes, leap),
            Event::Worked {
                node,
                incarnation,
                token,
                cause,
            } => {
                let current = self.kernel.nodes[node.index()].incarnation == incarnation;
                current
                    .then(|| self.admit(node, NodeEvent::Worked { token, cause }))
                    .flatten()
            }
            Event::DiskFreed { node, stalls } => self.take_disk_freed(node, stalls),
            Event::Exit {
                node,
                incarnation,
                restart_after,
            } => self.take_exit(node, incarnation, restart_after),
            Event::Revival { node, incarnation } => self.take_revival(node, incarnation),
            Event::Wakeup { node, pauses } => self.take_wakeup(node, pauses),
        }
    }

    /// Returns whether no fault can affect a message that arrives now. Most are like that, and skip `take_message`.
    #[inline(always)]
    fn is_unhindered(&self, in_flight: &InFlightMessageOf<P>) -> bool {
        let (from, to) = in_flight.message.ends();
        in_flight.tag != MessageTag::Damaged
            && (self.kernel.holds.is_empty() || !self.kernel.may_hold(&in_flight.message))
            && self.kernel.network.is_open(from, to)
            && to
                .node()
                .is_none_or(|node| self.kernel.nodes[node.index()].up && self.is_ready(node))
    }

    #[inline(never)]
    fn take_message(&mut self, in_flight: InFlightMessageOf<P>) -> Option<Step> {
        let (from, to) = in_flight.message.ends();
        let Kernel { network, exposure, .. } = &mut self.kernel;
        if let Some(reason) = network.arrive(from, to, in_flight.order, in_flight.tag, exposure) {
            return Some(self.drop_in_flight(&in_flight, reason));
        }
        let mut in_flight = in_flight;
        if !self.kernel.holds.is_empty() {
            match self.kernel.try_hold(in_flight) {
                Ok(()) => return None,
                Err(passes) => in_flight = passes,
            }
        }
        if in_flight.tag == MessageTag::Damaged {
            match self.kernel.read_damaged(in_flight) {
                Ok(read) => in_flight = read,
                Err(refused) => return Some(self.drop_in_flight(&refused, DropReason::Corrupt)),
            }
        }
        match to {
            Endpoint::Node(node) if !self.kernel.nodes[node.index()].listens() => {
                Some(self.drop_in_flight(&in_flight, DropReason::Crash))
            }
            Endpoint::Node(node) if !self.is_ready(node) => self.admit(node, NodeEvent::Message(in_flight)),
            // Bypass `admit`, which would copy the message twice.
            Endpoint::Node(_) | Endpoint::Client(_) => Some(self.handle_message(in_flight)),
        }
    }

    #[cold]
    fn drop_in_flight(&mut self, in_flight: &InFlightMessageOf<P>, reason: DropReason) -> Step {
        let (from, to) = in_flight.message.ends();
        let seq = self.kernel.drop_message(&in_flight.message, in_flight.cause, reason);
        self.step_at(seq, to.node(), StepKind::Dropped { from, to, reason })
    }

    /// Returns whether a node can handle an event immediately.
    #[inline(always)]
    fn is_ready(&self, node: NodeId) -> bool {
        let state = &self.kernel.nodes[node.index()];
        !state.exiting && !state.paused && state.waiting.is_empty()
    }

    /// Handles a node's event, or adds it to the backlog if the node is paused or still catching up.
    #[inline(never)]
    fn admit(&mut self, node: NodeId, event: NodeEventOf<P>) -> Option<Step> {
        if self.is_ready(node) {
            return self.handle(node, event);
        }
        let state = &mut self.kernel.nodes[node.index()];
        if !state.exiting {
            state.waiting.push_back(event);
            self.kernel.exposure.add(FaultClass::Pause);
        }
        None
    }

    /// Handles the first event in a node's backlog, and schedules the next.
    #[inline(never)]
    fn drain(&mut self, node: NodeId) -> Option<Step> {
        let state = &mut self.kernel.nodes[node.index()];
        if state.paused || state.exiting {
            return None;
        }
        let event = state.waiting.pop_front()?;
        if !state.waiting.is_empty() {
            self.kernel.schedule(self.kernel.now, Event::Drain { node });
        }
        self.handle(node, event)
    }

    #[inline(never)]
    fn handle(&mut self, node: NodeId, event: NodeEventOf<P>) -> Option<Step> {
        match event {
            NodeEvent::Message(in_flight) => Some(self.handle_message(in_flight)),
            NodeEvent::Timer { generation } => self.handle_timer(node, generation),
            NodeEvent::Synced { token, error, cause } => Some(self.handle_synced(node, token, error, cause)),
            NodeEvent::Worked { token, cause } => Some(self.handle_worked(node, token, cause)),
        }
    }

    /// Records the arrival of a message while it is still in the queue, so that it is moved only once: to its receiver.
    #[inline(always)]
    fn deliver_from_queue(&mut self, due: Due) -> Step {
        let (queue, mut arrival) = self.kernel.split_for_arrival();
        let Event::Message(in_flight) = queue.get(due) else {
            unreachable!("it was just seen")
        };
        let seq = arrival.record(in_flight, &self.pulse);
        let Event::Message(in_flight) = self.kernel.queue.take(due) else {
            unreachable!("it was just seen")
        };
        self.hand_over(in_flight.message, seq)
    }

    #[inline(never)]
    fn handle_message(&mut self, in_flight: InFlightMessageOf<P>) -> Step {
        let seq = self.kernel.split_for_arrival().1.record(&in_flight, &self.pulse);
        self.hand_over(in_flight.message, seq)
    }

    #[inline(always)]
    fn hand_over(&mut self, message: Message<P::Message, P::Request, P::Response>, seq: u64) -> Step {
        match message {
            Message::Peer { from, to, message } => {
                // If a panic on the way had to drop the payload, the compiler would copy it at each step.
                let message = ManuallyDrop::new(message);
                if message.is_from_transport()
                    && let Some(traffic) = &mut self.kernel.traffic
                {
                    traffic.is_arrival_from_transport = true;
                }
                let (process, mut ctx) = self.split_for_process(to);
                process.on_message(from, ManuallyDrop::into_inner(message), &mut ctx);
                self.step_at(seq, Some(to), StepKind::Delivered { from })
            }
            Message::Request { from, to, request } => {
                let request = ManuallyDrop::new(request);
                let (process, mut ctx) = self.split_for_process(to);
                process.on_request(from, ManuallyDrop::into_inner(request), &mut ctx);
                self.step_at(seq, Some(to), StepKind::Request { from })
            }
            Message::Response { from, to, response } => {
                let ctx = &mut ClientContext::new(&mut self.kernel, to);
                self.clients[to.index()].on_response(from, response, ctx);
                self.step_at(seq, None, StepKind::Response { from, client: to })
            }
        }
    }

    fn handle_timer(&mut self, node: NodeId, generation: u32) -> Option<Step> {
        let cause = self.kernel.fire_timer(node, generation)?;
        if P::POLLS_TIMER && self.is_node_idle(node, cause) {
            return None;
        }
        let kernel = &mut self.kernel;
        kernel
            .digester
            .entry(Entry::Timer, kernel.now.0, kernel.ticket, node.0, NO_ENDPOINT);
        let local = kernel.local_now(node);
        let seq = self.begin(Some(node.into()), "timer", (cause > 0).then_some(cause), || {
            TimerFields { local }
        });
        self.with_process(node, P::on_timer);
        Some(self.step_at(seq, Some(node), StepKind::Timer))
    }

    fn handle_worked(&mut self, node: NodeId, token: u64, cause: u64) -> Step {
        let kernel = &mut self.kernel;
        let (now, ticket) = (kernel.now.0, kernel.ticket);
        kernel
            .digester
            .entry(Entry::Worked, now, ticket, node.0, NO_ENDPOINT)
            .u64(token);
        let seq = self.begin(Some(node.into()), "worked", Some(cause), || {
            object(&[("token", &token)])
        });
        self.with_process(node, |process, ctx| process.on_worked(token, ctx));
        self.step_at(seq, Some(node), StepKind::Worked)
    }

    #[inline(never)]
    fn handle_client_timer(&mut self, client: ClientId, generation: u32) -> Option<Step> {
        let cause = self.kernel.fire_client_timer(client, generation)?;
        if C::POLLS_TIMER && self.is_client_idle(client, cause) {
            return None;
        }
        let kernel = &mut self.kernel;
        kernel
            .digester
            .entry(Entry::ClientTimer, kernel.now.0, kernel.ticket, client.0, NO_ENDPOINT);
        let seq = self.begin(Some(client.into()), "timer", (cause > 0).then_some(cause), || ());
        self.clients[client.index()].on_timer(&mut ClientContext::new(&mut self.kernel, client));
        Some(self.step_at(seq, None, StepKind::ClientTimer { client }))
    }

    /// Calls `wake` for a client, as an event like its timer's but without a place in the queue.
    #[doc(hidden)]
    pub fn wake_client(&mut self, client: ClientId, wake: fn(&mut C, &mut ClientContext<'_, C>)) -> Step {
        const NO_TICKET: u64 = u64::MAX;
        let now = self.kernel.now;
        self.enter(now, NO_TICKET);
        let kernel = &mut self.kernel;
        kernel
            .digester
            .entry(Entry::ClientTimer, now.0, NO_TICKET, client.0, NO_ENDPOINT);
        let seq = self.begin(Some(client.into()), "timer", None, || ());
        wake(
            &mut self.clients[client.index()],
            &mut ClientContext::new(&mut self.kernel, client),
        );
        self.kernel.current = 0;
        self.kernel.trace.end_event();
        self.steps += 1;
        self.step_at(seq, None, StepKind::ClientTimer { client })
    }

    // --- shared by events and faults ---

    /// Numbers and records an event, and makes it the current one.
    #[inline(always)]
    fn begin<F: Serialize>(
        &mut self,
        at: Option<Endpoint>,
        kind: &'static str,
        cause: Option<u64>,
        fields: impl FnOnce() -> F,
    ) -> u64 {
        let kernel = &mut self.kernel;
        let seq = kernel.next_seq();
        self.pulse.begin_event(seq, kernel.now, at);
        kernel.trace.record(seq, kernel.now, at, kind, cause, fields);
        kernel.current = seq;
        seq
    }

    #[inline(always)]
    fn step_at(&self, seq: u64, node: Option<NodeId>, kind: StepKind) -> Step {
        Step {
            time: self.kernel.now,
            seq,
            node,
            kind,
        }
    }

    #[inline(always)]
    fn with_process(&mut self, node: NodeId, call: impl FnOnce(&mut P, &mut Context<'_, P>)) {
        let (process, mut ctx) = self.split_for_process(node);
        call(process, &mut ctx);
    }

    #[inline(always)]
    fn split_for_process(&mut self, node: NodeId) -> (&mut P, Context<'_, P>) {
        let process = self.hosts[node.index()].process.as_mut();
        let process = process.expect("world: an event is handled by a process that is down");
        (process, Context::new(&mut self.kernel, node))
    }
}

#[cfg(test)]
mod tests;
