//! Clock faults.

use super::describe;
use crate::client::ClientOf;
use crate::clock::Clock;
use crate::digest::Entry;
use crate::event::Event;
use crate::exposure::FaultClass;
use crate::fault::FaultAction;
use crate::id::NodeId;
use crate::process::Process;
use crate::step::{Step, StepKind};
use crate::time::{Duration, Time};
use crate::trace::object;
use crate::world::World;

impl<P: Process, C: ClientOf<P>> World<P, C> {
    /// Applies a clock fault. `node` is its resolved target.
    pub(super) fn apply_to_clock(&mut self, action: &FaultAction, node: Option<NodeId>) -> Step {
        match (action, node) {
            (FaultAction::ClockStep { by, .. }, Some(node)) => self.step_clock(node, *by, action),
            (FaultAction::ClockFreeze { lasts, leap, .. }, Some(node)) => {
                self.freeze_clock(node, *lasts, *leap, action)
            }
            (FaultAction::ClockDrift { ppm, lasts, .. }, Some(node)) => self.drift_clock(node, *ppm, *lasts, action),
            (FaultAction::ClockThaw { node, leap }, _) => self.thaw_clock(*node, *leap),
            _ => unreachable!("world: {action:?} is no clock fault, or lacks its target"),
        }
    }

    pub(super) fn is_pointless_for_clock(&self, action: &FaultAction, node: Option<NodeId>) -> bool {
        match (action, node) {
            (FaultAction::ClockFreeze { .. }, Some(node)) => self.clock(node).is_frozen(),
            (FaultAction::ClockThaw { node, .. }, _) => !self.clock(*node).is_frozen(),
            _ => false,
        }
    }

    fn step_clock(&mut self, node: NodeId, by: i64, action: &FaultAction) -> Step {
        let before = self.local_now(node);
        let highest = &mut self.kernel.nodes[node.index()].highest_reading;
        *highest = before.max(*highest);
        self.kernel.change_clock(node, |clock, now| clock.step(now, by));
        let after = self.local_now(node);
        if after != before {
            self.kernel.exposure.add(FaultClass::ClockStep);
            let is_up = self.process(node).is_some();
            let state = &mut self.kernel.nodes[node.index()];
            state.stepped = state.stepped.wrapping_add(after.0.wrapping_sub(before.0) as i64);
            // Its deadline is a reading from before the step, which no longer stands for the time that it meant.
            if state.watches_steps && is_up {
                self.kernel.set_timer(node, Some(after));
            }
        }
        self.record(Some(node), "clock", StepKind::ClockChanged, || describe(action))
    }

    fn drift_clock(&mut self, node: NodeId, ppm: i32, lasts: Option<Duration>, action: &FaultAction) -> Step {
        if lasts == Some(Duration::ZERO) {
            return self.cut_drift_short(node, ppm);
        }
        let end = lasts.map(|lasts| self.kernel.now + lasts);
        let state = &mut self.kernel.nodes[node.index()];
        if let Some(end) = end {
            if state.drifts.is_empty() {
                state.drifts.push((None, state.clock.drift_ppm()));
            }
            state.drifts.push((Some(end), ppm));
            self.kernel.schedule(end, Event::DriftOver { node });
        } else {
            state.drifts.clear();
        }
        self.kernel.change_clock(node, |clock, now| clock.set_drift(now, ppm));
        self.record(Some(node), "clock", StepKind::ClockChanged, || describe(action))
    }

    /// Ends the latest temporary drift with this rate, and returns the clock to the latest one that remains.
    fn cut_drift_short(&mut self, node: NodeId, ppm: i32) -> Step {
        let state = &mut self.kernel.nodes[node.index()];
        let is_meant = |(end, rate): &(Option<Time>, i32)| end.is_some() && *rate == ppm;
        if let Some(place) = state.drifts.iter().rposition(is_meant) {
            state.drifts.remove(place);
        }
        let ppm = state.drifts.last().map_or(state.clock.drift_ppm(), |(_, ppm)| *ppm);
        self.return_to_drift(node, ppm)
    }

    /// Ends the drift that is due, and returns the clock to the latest one that remains.
    pub(in crate::world) fn take_drift_end(&mut self, node: NodeId) -> Option<Step> {
        let now = self.kernel.now;
        let drifts = &mut self.kernel.nodes[node.index()].drifts;
        drifts.remove(drifts.iter().position(|(end, _)| *end == Some(now))?);
        let (_, ppm) = *drifts.last()?;
        self.fold(Entry::DriftOver, Some(node));
        Some(self.return_to_drift(node, ppm))
    }

    fn return_to_drift(&mut self, node: NodeId, ppm: i32) -> Step {
        self.kernel.change_clock(node, |clock, now| clock.set_drift(now, ppm));
        let fields = || object(&[("action", &"clock-drift"), ("ppm", &ppm)]);
        self.record(Some(node), "clock", StepKind::ClockChanged, fields)
    }

    fn freeze_clock(&mut self, node: NodeId, lasts: Option<Duration>, leap: bool, action: &FaultAction) -> Step {
        if self.kernel.change_clock(node, Clock::freeze) {
            self.kernel.exposure.add(FaultClass::ClockFreeze);
        }
        let state = &mut self.kernel.nodes[node.index()];
        state.freezes = state.freezes.wrapping_add(1);
        let freezes = state.freezes;
        if let Some(lasts) = lasts {
            let thaw = Event::Thaw { node, freezes, leap };
            self.kernel.schedule(self.kernel.now + lasts, thaw);
        }
        self.record(Some(node), "clock", StepKind::ClockChanged, || describe(action))
    }

    /// Thaws a frozen clock, unless the faults have already ended.
    pub(in crate::world) fn take_thaw(&mut self, node: NodeId, freezes: u32, leap: bool) -> Option<Step> {
        let state = &self.kernel.nodes[node.index()];
        if state.freezes != freezes || !state.clock.is_frozen() {
            return None;
        }
        self.fold(Entry::Thaw, Some(node));
        Some(self.thaw_clock(node, leap))
    }

    fn thaw_clock(&mut self, node: NodeId, leap: bool) -> Step {
        let before = self.local_now(node);
        self.kernel.change_clock(node, |clock, now| clock.thaw(now, leap));
        if self.local_now(node) != before {
            self.kernel.exposure.add(FaultClass::ClockLeap);
        }
        let fields = || object(&[("action", &"clock-thaw"), ("leap", &leap)]);
        self.record(Some(node), "clock", StepKind::ClockChanged, fields)
    }
}
