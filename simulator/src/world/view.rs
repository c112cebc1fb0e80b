//! Methods for inspecting a world between steps.

use super::World;
use crate::call::CallFaults;
use crate::client::ClientOf;
use crate::clock::Clock;
use crate::decision::Decisions;
use crate::digest::Digest;
use crate::disk::{Disk, DiskEffect, DiskImage, FileId};
use crate::event::{Event, Message};
use crate::exposure::Exposure;
use crate::fault::Applied;
use crate::id::{ClientId, ClientIds, Endpoint, NodeId, NodeIds};
use crate::network::{CutId, NetworkConfig};
use crate::process::{Payload, Process};
use crate::step::{Halt, SkipReason};
use crate::time::{LocalTime, Time};
use crate::trace::TraceEvent;
use serde::Serialize;
use simulator_trace::events::TypedEvent;

impl<P: Process, C: ClientOf<P>> World<P, C> {
    /// Returns the true time.
    pub fn now(&self) -> Time {
        self.kernel.now
    }

    /// Returns the time of the next queued event. The next step may be later, because some events turn out to be stale.
    pub fn next_time(&self) -> Option<Time> {
        self.kernel.queue.next_time()
    }

    /// Returns the reason the world halted, if it has.
    pub fn halted(&self) -> Option<Halt> {
        self.kernel.halt
    }

    /// Returns the number of steps taken.
    pub fn steps(&self) -> u64 {
        self.steps
    }

    /// Returns the number of events popped since time last advanced.
    pub fn events_of_instant(&self) -> u64 {
        self.in_this_instant
    }

    /// Returns whether the planned fault at `index` has fired without being skipped.
    pub fn has_fired(&self, index: usize) -> bool {
        self.fired.get(index) == Some(&Some(Ok(())))
    }

    /// Returns why the planned fault at `index` was skipped, if it was.
    pub fn why_skipped(&self, index: usize) -> Option<SkipReason> {
        (*self.fired.get(index)?)?.err()
    }

    /// Returns the number of temporary drifts that a node's clock is under.
    pub fn count_drifts(&self, node: NodeId) -> usize {
        let drifts = &self.kernel.nodes[node.index()].drifts;
        drifts.iter().filter(|(end, _)| end.is_some()).count()
    }

    /// Returns the true time at which a clock that was set back passes its highest reading again, or `None` if it is
    /// not behind. A timer that was set before the step may wait until then.
    pub fn clock_behind_until(&self, node: NodeId) -> Option<Time> {
        let highest = self.kernel.nodes[node.index()].highest_reading;
        (self.local_now(node) < highest).then(|| self.world_time_of(node, highest))
    }

    /// Returns whether the cut, hold or impairment with this ID has affected a message.
    pub fn is_effective(&self, id: CutId) -> bool {
        self.kernel.network.effective().contains(&id) || self.kernel.holds.effective().contains(&id)
    }

    /// Returns a count that grows whenever [`is_effective`](Self::is_effective) comes to hold for one more fault.
    #[doc(hidden)]
    pub fn count_effective(&self) -> usize {
        self.kernel.network.effective().len() + self.kernel.holds.effective().len()
    }

    /// Returns the kind of each in-flight message between nodes, in arbitrary order. Excludes messages that are held or
    /// waiting at a paused node.
    pub fn kinds_in_flight(&self) -> impl Iterator<Item = &'static str> {
        let queued = self.kernel.queue.iter().filter_map(|event| match event {
            Event::Message(in_flight) => Some(in_flight),
            _ => None,
        });
        queued
            .chain(self.kernel.late.iter())
            .filter_map(|in_flight| match &in_flight.message {
                Message::Peer { message, .. } => Some(message.kind()),
                Message::Request { .. } | Message::Response { .. } => None,
            })
    }

    /// Reads a node's local clock.
    pub fn local_now(&self, node: NodeId) -> LocalTime {
        self.kernel.local_now(node)
    }

    /// Returns the first true time at which a node's clock, at its current rate, reads `local` or later.
    pub fn world_time_of(&self, node: NodeId, local: LocalTime) -> Time {
        self.clock(node).true_time(local)
    }

    /// Returns a node's clock.
    pub fn clock(&self, node: NodeId) -> &Clock {
        &self.kernel.nodes[node.index()].clock
    }

    /// Returns the IDs of all nodes.
    pub fn nodes(&self) -> NodeIds {
        self.kernel.node_ids()
    }

    /// Returns the IDs of all clients.
    pub fn clients(&self) -> ClientIds {
        ClientIds::new(self.kernel.client_count())
    }

    /// Returns a node's process, or `None` while the node is down.
    pub fn process(&self, node: NodeId) -> Option<&P> {
        self.hosts[node.index()].process.as_ref()
    }

    /// Returns a node's process mutably. The digest does not record changes made this way.
    pub fn process_mut(&mut self, node: NodeId) -> Option<&mut P> {
        self.hosts[node.index()].process.as_mut()
    }

    /// The configuration that a node boots with.
    pub fn node_config(&self, node: NodeId) -> &P::Config {
        &self.hosts[node.index()].config
    }

    /// Returns the client with this ID.
    pub fn client(&self, client: ClientId) -> &C {
        &self.clients[client.index()]
    }

    /// Returns a client mutably. The digest does not record changes made this way.
    pub fn client_mut(&mut self, client: ClientId) -> &mut C {
        &mut self.clients[client.index()]
    }

    /// Returns whether a node is up. A paused node counts as up.
    pub fn is_up(&self, node: NodeId) -> bool {
        self.kernel.nodes[node.index()].up
    }

    /// Returns whether a node is paused.
    pub fn is_paused(&self, node: NodeId) -> bool {
        let state = &self.kernel.nodes[node.index()];
        state.paused || state.is_suspended
    }

    /// Returns whether a node has permanently lost its disk and will never restart.
    pub fn is_retired(&self, node: NodeId) -> bool {
        self.kernel.nodes[node.index()].retired
    }

    /// Returns the version that a node runs, or will run at its next start.
    pub fn version(&self, node: NodeId) -> u32 {
        self.kernel.nodes[node.index()].version
    }

    /// Returns whether a cut currently blocks messages from `from` to `to`.
    pub fn is_cut(&self, from: impl Into<Endpoint>, to: impl Into<Endpoint>) -> bool {
        self.kernel.network.is_cut(from.into(), to.into())
    }

    /// Returns the time until which messages and syncs in flight hold up later ones, or the present if none does.
    /// Links and files keep their order, so a long delay outlasts [`heal`](Self::heal).
    pub fn backlog_until(&self) -> Time {
        let syncs = self.kernel.nodes.iter().flat_map(|node| {
            node.files
                .list_awaited()
                .chain([&node.disk])
                .filter_map(Disk::busy_until)
        });
        syncs
            .chain(self.kernel.network.busy_until())
            .fold(self.now(), Time::max)
    }

    /// Returns the durable contents of a node's main file, whether or not the node is up.
    pub fn disk(&self, node: NodeId) -> DiskImage<'_> {
        self.kernel.nodes[node.index()].disk.image()
    }

    /// Returns the durable contents of one of a node's files, or `None` if it does not exist.
    pub fn file(&self, node: NodeId, file: FileId) -> Option<DiskImage<'_>> {
        let state = &self.kernel.nodes[node.index()];
        match file {
            FileId::MAIN => Some(state.disk.image()),
            file => state.files.get(file).map(Disk::image),
        }
    }

    /// Returns the number of times that a node's disk has lost or changed data covered by a completed sync.
    pub fn broken_promises(&self, node: NodeId) -> u64 {
        let state = &self.kernel.nodes[node.index()];
        let of_volume = state.ask_volume(|volume| volume.broken_promises());
        state.disk.broken_promises() + state.files.broken_promises() + of_volume.unwrap_or(0)
    }

    /// Returns how often the [`DiskModel`](crate::DiskModel) has had this effect on a node.
    pub fn count_disk_effect(&self, node: NodeId, effect: DiskEffect) -> u64 {
        self.kernel.nodes[node.index()].disk_effects[effect as usize]
    }

    /// Returns the current network configuration.
    pub fn network(&self) -> &NetworkConfig {
        &self.kernel.network.config
    }

    /// Returns the random decisions so far that differ from their neutral default. Empty with
    /// [`DecisionSource::Drawn`](crate::DecisionSource::Drawn).
    pub fn decisions(&self) -> Decisions {
        self.kernel.decisions()
    }

    /// Returns the faults that wait for calls of real programs, and those that have hit one.
    #[doc(hidden)]
    pub fn call_faults(&self) -> &CallFaults {
        &self.kernel.call_faults
    }

    /// Returns the faults applied so far, in order, excluding skipped ones. Empty with
    /// [`DecisionSource::Drawn`](crate::DecisionSource::Drawn).
    pub fn applied(&self) -> &[Applied] {
        self.kernel.applied.as_deref().unwrap_or_default()
    }

    /// Returns how often each class of fault has had an effect.
    pub fn exposure(&self) -> &Exposure {
        &self.kernel.exposure
    }

    /// Returns the digest of the run so far. This hashes the pending buffer, at most a few tens of kilobytes.
    pub fn digest(&self) -> Digest {
        self.kernel.digester.digest()
    }

    /// Returns whether a trace is being recorded that keeps remarks, so that [`World::show_state`] has an effect.
    #[inline]
    pub fn keeps_remarks(&self) -> bool {
        self.kernel.trace.wants_remarks()
    }

    /// Attaches what has changed in a node's state to the event that the node has just handled, as a
    /// [`StateUpdate`](crate::trace::StateUpdate). Call this after a step and before the trace is taken; `state` is
    /// called only if there is such an event. It takes no event number and does not change the digest.
    pub fn show_state<'a, S: Serialize>(&'a mut self, node: NodeId, state: impl FnOnce(&'a P) -> S) {
        if let Some(process) = &self.hosts[node.index()].process {
            let boots = self.kernel.nodes[node.index()].boots;
            self.kernel.trace.show_state(node, boots, || state(process));
        }
    }

    /// Takes the events recorded since the last call. Empty if tracing is off or goes to a sink.
    pub fn take_trace(&mut self) -> Vec<TraceEvent> {
        self.kernel.trace.take()
    }

    /// Returns the total number of recorded events, including those already taken.
    pub fn trace_events(&self) -> u64 {
        self.kernel.trace.recorded
    }

    /// Returns the number of events dropped because the buffer had reached [`crate::WorldConfig::max_trace`].
    pub fn trace_left_out(&self) -> u64 {
        self.kernel.trace.left_out
    }

    /// Adds a harness event to the trace and returns its number. `fields` is called only when tracing is on. Call this
    /// method even when tracing is off, because each call consumes an event number.
    pub fn note<F: Serialize>(&mut self, at: Option<Endpoint>, kind: &'static str, fields: impl FnOnce() -> F) -> u64 {
        self.kernel.note(at, kind, fields)
    }

    /// Like [`World::note`], for an event of the standard [vocabulary](simulator_trace::events) caused by event number
    /// `cause`.
    pub fn tell<M: TypedEvent>(&mut self, at: Option<Endpoint>, cause: Option<u64>, event: impl FnOnce() -> M) -> u64 {
        self.kernel.note_caused(at, M::KIND, cause, event)
    }

    /// Returns the trace number of the last event, whether or not it was recorded.
    pub fn last_event(&self) -> u64 {
        self.kernel.last_seq()
    }
}
