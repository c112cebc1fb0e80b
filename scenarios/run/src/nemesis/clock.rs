//! Clock faults and baseline clock drift.

use super::{Planner, translate_target};
use simulator::{FaultAction, NodeId, Target, Time};
use squall_scenario::scenario::{FaultKind, OffsetRange, Thaw};

impl Planner<'_> {
    /// Draws a baseline drift for every clock.
    pub(super) fn start_clocks(&mut self, max_ppm: u32) {
        self.rates = (0..self.draw.all_nodes()).map(|_| self.drift(max_ppm)).collect();
        self.reset_rates(Time(0));
    }

    /// Plans that every clock with a baseline drift takes that rate at the time `at`.
    pub(super) fn reset_rates(&mut self, at: Time) {
        for (node, ppm) in self.rates.clone().into_iter().enumerate().filter(|(_, ppm)| *ppm != 0) {
            self.add_end(
                at,
                FaultAction::ClockDrift {
                    target: Target::Node(NodeId(node as u16)),
                    ppm,
                    lasts: None,
                },
            );
        }
    }

    pub(super) fn drift(&mut self, max_ppm: u32) -> i32 {
        let max = i64::from(max_ppm);
        i32::try_from(self.offset(-max, max)).expect("a drift is at most 10%")
    }

    /// Plans one injection of a clock fault.
    pub(super) fn clock(&mut self, at: Time, kind: &FaultKind) {
        match *kind {
            FaultKind::ClockStep {
                target,
                by: OffsetRange { min_ns, max_ns },
            } => {
                let by = self.offset(min_ns, max_ns);
                self.add(
                    at,
                    FaultAction::ClockStep {
                        target: translate_target(target),
                        by,
                    },
                );
            }
            FaultKind::ClockDrift {
                target,
                drift_max_ppm,
                lasts,
            } => {
                let drift = FaultAction::ClockDrift {
                    target: translate_target(target),
                    ppm: self.drift(drift_max_ppm),
                    lasts: Some(self.draw_duration(lasts)),
                };
                self.add(at, drift);
            }
            FaultKind::ClockFreeze { target, lasts, then } => {
                // Drawn even if `then` decides, so that changing that key shifts no later draw.
                let leaps = self.stream.below(2) == 0;
                let freeze = FaultAction::ClockFreeze {
                    target: translate_target(target),
                    lasts: Some(self.draw_duration(lasts)),
                    // Whether the clock jumps ahead when it thaws, to make up for the time that it stood still.
                    leap: then == Thaw::Leap || (then == Thaw::Any && leaps),
                };
                self.add(at, freeze);
            }
            _ => unreachable!("nemesis: {} is not a clock fault", kind.name()),
        }
    }
}
