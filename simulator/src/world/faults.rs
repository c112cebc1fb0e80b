//! Fault injection. Planned faults, faults applied by the harness, and the actions that end them all take this path.
//!
//! This module resolves targets and records faults. The submodule for a fault's domain says whether to skip it, and
//! applies it.

mod clock;
mod disk;
mod life;
mod network;
mod process;
mod supervised;

use super::World;
use crate::client::ClientOf;
use crate::decision::Topic;
use crate::digest::Entry;
use crate::disk::FaultAim;
use crate::event::{Event, NO_ENDPOINT};
use crate::exposure::Domain;
use crate::fault::{AimedAction, Applied, FaultAction, PlannedFault, Target};
use crate::id::{Endpoint, NodeId};
use crate::latency::Latency;
use crate::process::Process;
use crate::step::{SkipReason, Step, StepKind};
use crate::supervisor::Order;
use crate::time::{Duration, Time};
use crate::trace::object;
use serde_json::Value;

/// How often a fault that waits for room looks again. It is no round number, so that the fault does not come at the
/// instant of another event: a replay would then put it first.
const ROOM_POLL: Duration = Duration(20_000_003);

/// The faults of one instant that are events in this run and not in its replay, or the other way round.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Shift {
    at: Time,
    /// Planned faults that were skipped. They are not recorded.
    skipped: u64,
    /// Faults that were applied directly before any event. A replay plans them.
    planned: u64,
}

impl<P: Process, C: ClientOf<P>> World<P, C> {
    /// Applies a fault immediately, in the same way as a planned one, and returns the resulting step.
    ///
    /// The fault is an action, perhaps [with an aim](FaultAction::with_aim). If decisions are supplied, the aim among
    /// them replaces that one.
    ///
    /// # Panics
    ///
    /// Panics if [`FaultAction::check`] rejects the action for this world.
    pub fn apply(&mut self, fault: impl Into<AimedAction>) -> Step {
        let AimedAction { action, aim } = fault.into();
        if self.kernel.call_faults.adopt(self.kernel.now, &action) {
            let step = self.record(None, "squall:await-call", StepKind::Reconfigured, || describe(&action));
            self.kernel.current = 0;
            return step;
        }
        let Shift { skipped, planned, .. } = *self.shift();
        let events = self.in_this_instant - skipped;
        let step = self.apply_action(&action, aim, if events == 0 { 0 } else { events + planned });
        self.shift.planned += u64::from(events == 0 && !matches!(step.kind, StepKind::Skipped { .. }));
        self.kernel.current = 0;
        step
    }

    /// Like [`apply`](Self::apply), for a fault that the code under test has asked for. It is left out of
    /// [`applied`](Self::applied), because in a replay the code asks for it again.
    #[doc(hidden)]
    pub fn apply_unrecorded(&mut self, action: FaultAction) -> Step {
        let applied = self.kernel.applied.take();
        let step = self.apply(action);
        self.kernel.applied = applied;
        step
    }

    /// Aims the fault at `index` in the plan, as [`FaultAction::with_aim`] would.
    pub fn aim_planned(&mut self, index: usize, aim: FaultAim) {
        self.aims.insert(index, aim);
    }

    /// Ends all faults.
    ///
    /// Cuts are healed, held messages are delivered, and links become plain and unimpaired. Loss, duplication,
    /// reordering, long tails and failures stop, both in the network and on disks. Paused nodes resume. Clocks thaw and
    /// stop drifting, but keep their offsets. Background work becomes instant. Planned faults and armed crashes are
    /// dropped.
    ///
    /// Crashed nodes restart at the same instant, each in its own step. Retired nodes stay down, and upgraded nodes
    /// keep their latest settings.
    pub fn heal(&mut self) {
        self.apply(FaultAction::Heal);
    }

    pub(super) fn take_planned(&mut self, index: u32) -> Option<Step> {
        if !self.plan_active {
            return None;
        }
        let action = self.plan[index as usize].action.clone();
        let aim = self.aims.get(&(index as usize)).copied().unwrap_or_default();
        if aim.waits_for_room && (!self.has_room(aim) || self.is_behind_in_rollout(index as usize)) {
            self.kernel
                .schedule(self.kernel.now + ROOM_POLL, Event::Planned { index });
            self.shift().skipped += 1;
            return None;
        }
        let step = self.apply_action(&action, aim, 0);
        self.fired[index as usize] = Some(match step.kind {
            StepKind::Skipped { reason } => Err(reason),
            _ => Ok(()),
        });
        self.shift().skipped += u64::from(!self.has_fired(index as usize));
        Some(step)
    }

    /// Returns the shift of the current instant.
    fn shift(&mut self) -> &mut Shift {
        let at = self.kernel.now;
        if self.shift.at != at {
            self.shift = Shift { at, ..Shift::default() };
        }
        &mut self.shift
    }

    fn apply_action(&mut self, action: &FaultAction, aim: FaultAim, after: u64) -> Step {
        if let Err(error) = action.check(self.kernel.nodes.len() as u16, self.kernel.client_count()) {
            panic!("world: {error}");
        }
        let order = supervised::to_order(action);
        // Without a supervisor, an upgrade of a whole node restarts it. The other orders have no meaning then.
        let own_order = order.filter(|order| !matches!(order, Order::Upgrade { process: None, .. }));
        let node = match action.target().map(|target| self.resolve(target, action, own_order)) {
            Some(None) => return self.skip(action, None, SkipReason::NoTarget),
            Some(Some(node)) if self.is_spared(node, action) => {
                return self.skip(action, Some(node), SkipReason::NoTarget);
            }
            Some(Some(node)) => Some(node),
            None => None,
        };
        let is_supervised = own_order.is_some() || node.is_some_and(|node| self.supervisor(node).is_some());
        let order = node.zip(order).filter(|_| is_supervised);
        let reason_to_skip = match order {
            Some((node, order)) => self.find_reason_to_skip(node, &order, aim),
            None => self.skip_reason(action, node, aim),
        };
        if let Some(reason) = reason_to_skip {
            return self.skip(action, node, reason);
        }
        if !matches!(action, FaultAction::Isolate { keeps: 1.., .. }) {
            let done = |node| action.clone().aimed(node);
            self.log(node.map_or_else(|| action.clone(), done), after);
        }
        let (now, ticket) = (self.kernel.now.0, self.kernel.ticket);
        let to = node.map_or(NO_ENDPOINT, |node| node.0);
        action.stamp(&mut self.kernel.digester.entry(Entry::Fault, now, ticket, to, NO_ENDPOINT));
        if order.is_none() {
            self.announce(action, node);
        }
        match (order, action.describe().domain) {
            (Some((node, Order::HoldThread(hold))), _) => self.hold_thread(node, hold),
            (Some((node, order)), _) => self.stop_processes(node, order),
            (None, Domain::Network) => self.apply_to_network(action, node, after),
            (None, Domain::Process) => self.apply_to_process(action, node, aim),
            (None, Domain::Disk) => self.apply_to_disk(action, node, aim),
            (None, Domain::Clock) => self.apply_to_clock(action, node),
        }
    }

    /// Records an applied action, if recording is on.
    fn log(&mut self, action: FaultAction, after: u64) {
        let at = self.kernel.now;
        if let Some(applied) = &mut self.kernel.applied {
            let fault = PlannedFault { at, action };
            applied.push(Applied { fault, after });
        }
    }

    /// Resolves a target to a node. For an `order`, only the nodes on which it would hit something count.
    fn resolve(&mut self, target: Target, action: &FaultAction, order: Option<Order>) -> Option<NodeId> {
        if let Target::Node(node) = target {
            return Some(node);
        }
        let live = |world: &Self, node: NodeId| world.is_up(node) && !world.is_paused(node);
        let primary = |world: &Self, node: NodeId| {
            world.process(node).is_some_and(P::is_primary) || world.kernel.presumed_primary == Some(node)
        };
        let mut all: Vec<NodeId> = self.nodes().filter(|node| live(self, *node)).collect();
        all.retain(|node| !self.is_spared(*node, action));
        if let Some(order) = order {
            all.retain(|node| self.has_victim(*node, &order));
        }
        let (primaries, backups): (Vec<NodeId>, Vec<NodeId>) = all.iter().partition(|node| primary(self, **node));
        let candidates = match target {
            Target::Primary if !primaries.is_empty() => &primaries,
            Target::RandomBackup => &backups,
            _ => &all,
        };
        self.kernel.fault_stream.topic(Topic::Target);
        self.kernel.fault_stream.pick(candidates).copied()
    }

    /// Returns the reason to skip an action, if any.
    fn skip_reason(&self, action: &FaultAction, node: Option<NodeId>, aim: FaultAim) -> Option<SkipReason> {
        let is_pointless = match action.describe().domain {
            Domain::Network => self.is_pointless_for_network(action),
            Domain::Process => return self.find_reason_to_spare_process(action, node, aim),
            Domain::Disk => self.is_pointless_for_disk(action),
            Domain::Clock => self.is_pointless_for_clock(action, node),
        };
        is_pointless.then_some(SkipReason::AlreadySo)
    }

    /// Returns the number of nodes that are down but not retired. A stopped process counts too, unless it is on the
    /// `victim` of the fault, which is counted anyway.
    fn count_down(&self, victim: Option<NodeId>) -> usize {
        let is_down = |node: NodeId| !self.is_up(node) && !self.is_retired(node);
        let is_stopped = |node: NodeId| Some(node) != victim && self.lacks_own_process(node);
        self.nodes().filter(|node| is_down(*node) || is_stopped(*node)).count()
    }

    /// Returns how many more nodes a fault takes down. Each crash of a group moves one node from this count to that
    /// of [`count_down`](Self::count_down), so the limit gives the same answer for all of them.
    fn count_victims(&self, aim: FaultAim) -> usize {
        let is_in_group = |node: NodeId| aim.group.unbounded_shr(node.0.into()) & 1 == 1;
        let running = self.nodes().filter(|node| is_in_group(*node) && self.is_up(*node));
        running.count().max(1)
    }

    fn skip(&mut self, action: &FaultAction, node: Option<NodeId>, reason: SkipReason) -> Step {
        self.kernel.exposure.add_skipped();
        let (now, ticket) = (self.kernel.now.0, self.kernel.ticket);
        let to = node.map_or(NO_ENDPOINT, |node| node.0);
        let mut stamp = self.kernel.digester.entry(Entry::Skip, now, ticket, to, NO_ENDPOINT);
        stamp.u8(reason as u8);
        action.stamp(&mut stamp);
        self.record(node, "skip", StepKind::Skipped { reason }, || {
            describe_skipped(action, reason)
        })
    }

    fn end_faults(&mut self) -> Step {
        let step = self.record(None, "heal", StepKind::Healed, || Value::Null);
        self.plan_active = false;
        self.kernel.network.heal();
        self.kernel.heal_streams();
        self.kernel.release_all();
        self.kernel.restore(None);
        self.kernel.forget();
        self.mend_disks();
        self.kernel.disarm_crashes();
        self.kernel.work = Latency::default();
        for node in self.nodes() {
            self.kernel.nodes[node.index()].crash_loop = None;
            self.kernel.nodes[node.index()].drifts.clear();
            if self.clock(node).is_frozen() {
                self.kernel.change_clock(node, |clock, now| clock.thaw(now, false));
            }
            self.kernel.change_clock(node, |clock, now| clock.set_drift(now, 0));
            if self.is_paused(node) {
                self.resume(node);
            }
            // A process whose child was killed may stop later, so each supervisor learns that the faults are over.
            if self.supervisor(node).is_some() {
                self.give_order(node, Order::Heal);
            }
            if !self.is_up(node) && !self.is_retired(node) {
                let incarnation = self.kernel.nodes[node.index()].incarnation;
                self.kernel
                    .schedule(self.kernel.now, Event::Revival { node, incarnation });
            }
        }
        step
    }

    pub(in crate::world) fn fold(&mut self, entry: Entry, node: Option<NodeId>) {
        let (now, ticket) = (self.kernel.now.0, self.kernel.ticket);
        self.kernel
            .digester
            .entry(entry, now, ticket, node.map_or(NO_ENDPOINT, |node| node.0), NO_ENDPOINT);
    }

    /// Numbers and records the result of a fault.
    fn record(
        &mut self,
        node: Option<NodeId>,
        kind: &'static str,
        step: StepKind,
        fields: impl FnOnce() -> Value,
    ) -> Step {
        let seq = self.begin(node.map(Endpoint::from), kind, None, fields);
        self.step_at(seq, node, step)
    }
}

/// Returns the trace fields of an action that was skipped.
fn describe_skipped(action: &FaultAction, reason: SkipReason) -> Value {
    object(&[("reason", &reason.name()), ("action", &action)])
}

/// Converts an action to trace fields, renaming `kind` to `action`.
pub(super) fn describe(action: &FaultAction) -> Value {
    let mut value = serde_json::to_value(action).unwrap_or(Value::Null);
    if let Some(kind) = value.as_object_mut().and_then(|fields| fields.remove("kind")) {
        value["action"] = kind;
    }
    value
}
