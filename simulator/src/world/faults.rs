//! Fault injection. Planned faults, faults applied by the harness, and the actions that end them all take this path.
//!
//! This module resolves targets, decides whether to skip a fault, and dispatches it to the submodule for its domain.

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
use crate::fault::{Applied, FaultAction, OneWay, PlannedFault, Target};
use crate::id::{Endpoint, NodeId};
use crate::kernel::Ending;
use crate::latency::Latency;
use crate::network::{CutId, CutKind};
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
    /// # Panics
    ///
    /// Panics if [`FaultAction::check`] rejects the action for this world.
    pub fn apply(&mut self, action: FaultAction) -> Step {
        self.apply_aimed(action, FaultAim::default())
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

    /// Aims the fault at `index` in the plan, as [`apply_aimed`](Self::apply_aimed) would.
    pub fn aim_planned(&mut self, index: usize, aim: FaultAim) {
        self.aims.insert(index, aim);
    }

    /// Like [`apply`](Self::apply), with an aim. If decisions are supplied, the aim among them replaces this one.
    ///
    /// # Panics
    ///
    /// Panics if [`FaultAction::check`] rejects the action for this world.
    #[expect(
        clippy::needless_pass_by_value,
        reason = "an action is spent on the world that it is applied to"
    )]
    pub fn apply_aimed(&mut self, action: FaultAction, aim: FaultAim) -> Step {
        let Shift { skipped, planned, .. } = *self.shift();
        let events = self.in_this_instant - skipped;
        let step = self.apply_action(&action, aim, if events == 0 { 0 } else { events + planned });
        self.shift.planned += u64::from(events == 0 && !matches!(step.kind, StepKind::Skipped { .. }));
        self.kernel.current = 0;
        step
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
        if aim.waits_for_room && !self.has_room(aim) {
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
        let own_order = Order::of(action);
        let node = match action.target().map(|target| self.resolve(target, own_order)) {
            Some(None) => return self.skip(action, None, SkipReason::NoTarget),
            Some(Some(node)) => Some(node),
            None => None,
        };
        // Without a supervisor, an upgrade restarts the whole node.
        let is_supervised = own_order.is_some() || node.is_some_and(|node| self.supervisor(node).is_some());
        let order = node.zip(supervised::to_order(action)).filter(|_| is_supervised);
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
        match order {
            Some((node, Order::HoldThread(hold))) => return self.hold_thread(node, hold),
            Some((node, order)) => return self.stop_processes(node, order),
            None => {}
        }
        match (action, node) {
            (FaultAction::Cut { id, from, to, one_way }, _) => {
                let kind = CutKind {
                    one_way: *one_way,
                    around_primary: false,
                };
                self.cut(*id, from, to, kind, None, action)
            }
            (
                FaultAction::Isolate {
                    id,
                    one_way,
                    with_clients,
                    keeps,
                    ..
                },
                Some(node),
            ) => {
                let others = self.cut_off(node, *with_clients, *keeps);
                if *keeps > 0 {
                    self.log(drawn_cut(*id, node, &others, *one_way), after);
                }
                self.isolate(*id, node, &others, *one_way, action)
            }
            (FaultAction::Mend { id }, _) => {
                self.kernel.network.mend(*id);
                self.record(None, "mend", StepKind::Mended { id: *id }, || object(&[("id", &id)]))
            }
            (
                FaultAction::Hold {
                    id,
                    from,
                    to,
                    one_way,
                    chosen,
                },
                _,
            ) => {
                self.kernel.hold(*id, from, to, *one_way, chosen);
                self.record(None, "hold-links", StepKind::Held { id: *id }, || describe(action))
            }
            (
                FaultAction::HoldAround {
                    id,
                    one_way,
                    with_clients,
                    chosen,
                    ..
                },
                Some(node),
            ) => self.hold_around(*id, node, (*one_way, *with_clients), chosen, action),
            (FaultAction::Release { id }, _) => {
                self.kernel.release(*id);
                self.record(None, "release", StepKind::Released { id: *id }, || {
                    object(&[("id", &id)])
                })
            }
            (
                FaultAction::Impair {
                    id,
                    from,
                    to,
                    one_way,
                    by,
                },
                _,
            ) => {
                self.kernel.impair(*id, (from, to, *one_way), *by);
                self.record(None, "impair-links", StepKind::Impaired { id: *id }, || {
                    describe(action)
                })
            }
            (
                FaultAction::ImpairAround {
                    id,
                    one_way,
                    with_clients,
                    by,
                    ..
                },
                Some(node),
            ) => self.impair_around(*id, node, (*one_way, *with_clients), *by, action),
            (FaultAction::Restore { id }, _) => {
                self.kernel.restore(Some(*id));
                self.record(None, "restore", StepKind::Restored { id: *id }, || {
                    object(&[("id", &id)])
                })
            }
            (FaultAction::Replay { count }, _) => {
                let step = self.record(None, "replay-old", StepKind::NetworkChanged, || describe(action));
                self.kernel.replay(*count);
                step
            }
            (FaultAction::Crash { .. }, Some(node)) if !self.is_up(node) => self.cut_power_while_down(node),
            (FaultAction::Crash { restart_after, .. }, Some(node)) => {
                let ending = if aim.cuts_power {
                    Ending::PowerCut
                } else {
                    Ending::Crash
                };
                if is_supervised {
                    self.crash_machine(node, ending, *restart_after, action)
                } else {
                    self.crash(node, ending, *restart_after, action)
                }
            }
            (
                FaultAction::CrashAtDisk {
                    skip,
                    part,
                    restart_after,
                    ..
                },
                Some(node),
            ) => self.crash_at_disk(node, (*skip, *part), *restart_after, action),
            (FaultAction::CrashLoop { times, up, down, .. }, Some(node)) => {
                self.crash_loop(node, *times, (*up, *down), action)
            }
            (FaultAction::Wipe { after, retires, .. }, Some(node)) => {
                self.wipe(node, (!*retires).then_some(*after), action)
            }
            (
                FaultAction::Upgrade {
                    version, restart_after, ..
                },
                Some(node),
            ) => self.upgrade(node, *version, *restart_after, action),
            (FaultAction::Restart { node }, _) if self.is_up(*node) => self.restart_processes(*node),
            (FaultAction::Restart { node }, _) => self.restart(*node),
            (FaultAction::Pause { resume_after, .. }, Some(node)) => self.pause(node, *resume_after, action),
            (FaultAction::Resume { node }, _) => self.resume(*node),
            (FaultAction::ClockStep { by, .. }, Some(node)) => self.step_clock(node, *by, action),
            (FaultAction::ClockFreeze { lasts, leap, .. }, Some(node)) => {
                self.freeze_clock(node, *lasts, *leap, action)
            }
            (FaultAction::ClockDrift { ppm, lasts, .. }, Some(node)) => self.drift_clock(node, *ppm, *lasts, action),
            (FaultAction::Network { config }, _) => {
                self.kernel.network.configure(*config);
                self.record(None, "network", StepKind::NetworkChanged, || describe(action))
            }
            (FaultAction::ClockThaw { node, leap }, _) => self.thaw_clock(*node, *leap),
            (FaultAction::MendDisk { node }, _) => {
                self.mend_disk(*node);
                self.record(Some(*node), "disk-mended", StepKind::DiskMended, || Value::Null)
            }
            (FaultAction::Disk { fault, .. }, Some(node)) => self.inject_disk_fault(node, *fault, aim, action),
            (FaultAction::Heal, _) => self.end_faults(),
            (_, None) => unreachable!("world: an aimed fault was applied without its target"),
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
    fn resolve(&mut self, target: Target, order: Option<Order>) -> Option<NodeId> {
        if let Target::Node(node) = target {
            return Some(node);
        }
        let live = |world: &Self, node: NodeId| world.is_up(node) && !world.is_paused(node);
        let primary = |world: &Self, node: NodeId| {
            world.process(node).is_some_and(P::is_primary) || world.kernel.presumed_primary == Some(node)
        };
        let mut all: Vec<NodeId> = self.nodes().filter(|node| live(self, *node)).collect();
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
        // Of the crashes of a node that is down, only power cuts are recorded, so a replay takes each for one.
        let cuts_power = aim.cuts_power || self.kernel.is_replay;
        let pointless = match (action, node) {
            (FaultAction::Crash { .. }, Some(node)) if cuts_power && !self.is_up(node) => {
                !self.kernel.nodes[node.index()].has_cache()
            }
            (FaultAction::Crash { .. } | FaultAction::CrashLoop { .. }, Some(node)) if !self.is_up(node) => true,
            (FaultAction::Wipe { .. }, Some(node)) if self.is_retired(node) => true,
            (FaultAction::Wipe { .. } | FaultAction::Upgrade { .. }, Some(node)) if !self.is_up(node) => false,
            (
                FaultAction::Crash { .. }
                | FaultAction::CrashAtDisk { .. }
                | FaultAction::CrashLoop { .. }
                | FaultAction::Wipe { .. }
                | FaultAction::Upgrade { .. },
                _,
            ) if self.count_down(node) + self.count_victims(aim) > usize::from(self.max_down) => {
                return Some(SkipReason::TooManyDown);
            }
            (FaultAction::ClockFreeze { .. }, Some(node)) => self.clock(node).is_frozen(),
            (FaultAction::Pause { .. }, Some(node)) => !self.is_up(node) || self.is_paused(node),
            (FaultAction::Restart { node }, _) => {
                self.is_up(*node) && !self.has_stopped_process(*node) || self.is_retired(*node)
            }
            (FaultAction::Resume { node }, _) => !self.is_paused(*node),
            (FaultAction::ClockThaw { node, .. }, _) => !self.clock(*node).is_frozen(),
            (FaultAction::MendDisk { node }, _) => {
                let (state, now) = (&self.kernel.nodes[node.index()], self.kernel.now);
                !state.disk.faults.last(now) && state.aimed_lies.iter().all(|lie| lie.until <= now)
            }
            (FaultAction::Mend { id }, _) => !self.kernel.network.has_cut(*id),
            (FaultAction::Release { id }, _) => !self.kernel.has_hold(*id),
            (FaultAction::Restore { id }, _) => !self.kernel.network.has_impairment(*id),
            (FaultAction::Replay { .. }, _) => !self.kernel.remembers(),
            _ => false,
        };
        pointless.then_some(SkipReason::AlreadySo)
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

/// Returns the explicit cut that isolates `node` from the randomly chosen `others`.
fn drawn_cut(id: CutId, node: NodeId, others: &[Endpoint], one_way: OneWay) -> FaultAction {
    let (node, others) = (vec![Endpoint::Node(node)], others.to_vec());
    let (from, to) = match one_way {
        OneWay::In => (others, node),
        OneWay::None | OneWay::Out => (node, others),
    };
    let one_way = one_way != OneWay::None;
    FaultAction::Cut { id, from, to, one_way }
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
