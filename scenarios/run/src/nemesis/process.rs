//! Process faults: crashes of all kinds, pauses, power loss and disk wipes.

use super::rollout::Rollout;
use super::{Planner, translate_target};
use simulator::internal::call::{CallOrder, CallPattern};
use simulator::internal::supervisor::ThreadHold;
use simulator::{FaultAction, NodeId, Ratio, Target, Time};
use squall_scenario::scenario::{self, DurationRange, FaultKind, Identity};

impl Planner<'_> {
    /// Plans one injection of a process fault at the time `at`. The fault phase lasts until `end`.
    pub(super) fn process(&mut self, at: Time, kind: &FaultKind, end: Time) {
        match *kind {
            FaultKind::Stop { target, lasts, .. } => self.stop(at, target, lasts),
            FaultKind::Crash { target, lasts, .. } => {
                let restart_after = Some(self.draw_duration(lasts));
                self.add(
                    at,
                    FaultAction::Crash {
                        target: translate_target(target),
                        restart_after,
                    },
                );
            }
            FaultKind::HoldThread { target, lasts } => {
                let (target, process) = match target {
                    scenario::Target::Process { name, .. } => {
                        let position = self.processes.unwrap_or_default().iter().position(|it| it.name == name);
                        let node = self.observed.map_or(scenario::Target::Any, scenario::Target::Node);
                        (node, position.map(|position| position as u16))
                    }
                    other => (other, None),
                };
                let hold = ThreadHold {
                    target: translate_target(target),
                    process,
                    resume_after: Some(self.draw_duration(lasts)),
                };
                self.add(at, FaultAction::HoldThread(hold));
            }
            FaultKind::Call {
                from,
                to,
                path,
                text,
                effect,
                lasts,
            } => {
                let order = CallOrder {
                    fault: self.origin.unwrap_or_default(),
                    pattern: CallPattern {
                        from: from.map(str::to_owned),
                        to: to.map(str::to_owned),
                        path: path.map(str::to_owned),
                        text: text.map(str::to_owned),
                    },
                    effect,
                    lasts: (lasts.max_ns > 0).then(|| self.draw_duration(lasts)),
                    seed: self.seed,
                };
                self.add(at, FaultAction::AwaitCall(Box::new(order)));
            }
            FaultKind::Pause { target, lasts } => {
                let resume_after = Some(self.draw_duration(lasts));
                self.add(
                    at,
                    FaultAction::Pause {
                        target: translate_target(target),
                        resume_after,
                    },
                );
            }
            FaultKind::RollingRestart { rolled, lasts, gap, .. } | FaultKind::Upgrade { rolled, lasts, gap, .. } => {
                let is_upgrade = matches!(kind, FaultKind::Upgrade { .. });
                self.roll(
                    at,
                    Rollout {
                        rolled,
                        is_upgrade,
                        lasts,
                        gap,
                    },
                    end,
                );
            }
            FaultKind::PowerLoss { lasts } => {
                for node in 0..self.draw.all_nodes() {
                    let restart_after = Some(self.draw_duration(lasts));
                    self.add(
                        at,
                        FaultAction::Crash {
                            target: Target::Node(NodeId(node)),
                            restart_after,
                        },
                    );
                }
            }
            FaultKind::CrashAtDisk {
                target,
                lasts,
                within,
                middle_ppm,
                ..
            } => {
                // The crash lets `skip` disk operations pass. If it comes in the middle of the next, `part` millionths
                // of that one take effect.
                let skip = self.stream.below(within.into()) as u32;
                let is_middle = self.stream.chance(Ratio::from_ppm(middle_ppm));
                // Stay below 100%, so that the write is really truncated.
                let part = self.stream.range(1, u64::from(Ratio::ONE.ppm()) - 1) as u32;
                let crash = FaultAction::CrashAtDisk {
                    target: translate_target(target),
                    skip,
                    part: if is_middle { part } else { 0 },
                    restart_after: Some(self.draw_duration(lasts)),
                };
                self.add(at, crash);
            }
            FaultKind::CrashLoop {
                target,
                lasts,
                up,
                times,
                ..
            } => {
                let down = self.draw_duration(lasts);
                let up = self.draw_duration(up);
                let target = translate_target(target);
                self.add(
                    at,
                    FaultAction::CrashLoop {
                        target,
                        times,
                        up,
                        down,
                    },
                );
            }
            FaultKind::Wipe {
                lasts,
                identity,
                victims,
                ..
            } => self.wipe(at, lasts, identity, victims),
            _ => unreachable!("nemesis: {} is not a process fault", kind.name()),
        }
    }

    /// Wipes the disk of a node within the damage budget.
    fn wipe(&mut self, at: Time, lasts: DurationRange, identity: Identity, victims: scenario::Target) {
        let after = self.draw_duration(lasts);
        let Some(target) = self.choose_victim(victims) else {
            return;
        };
        let wipe = FaultAction::Wipe {
            target,
            after,
            retires: identity == Identity::New,
        };
        self.add(at, wipe);
    }
}
