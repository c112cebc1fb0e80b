//! Process faults: crashes, restarts, pauses and resumptions.

use super::describe;
use crate::client::ClientOf;
use crate::digest::Entry;
use crate::disk::FaultAim;
use crate::event::{Event, NodeEvent};
use crate::exposure::FaultClass;
use crate::fault::{FaultAction, Target};
use crate::id::NodeId;
use crate::kernel::Ending;
use crate::network::DropReason;
use crate::process::Process;
use crate::step::{SkipReason, Step, StepKind};
use crate::supervisor::{Order, Stop, StopSignal};
use crate::time::Duration;
use crate::world::World;
use serde_json::Value;

impl<P: Process, C: ClientOf<P>> World<P, C> {
    /// Applies a process fault. `node` is its resolved target.
    pub(super) fn apply_to_process(&mut self, action: &FaultAction, node: Option<NodeId>, aim: FaultAim) -> Step {
        match (action, node) {
            (FaultAction::Crash { .. }, Some(node)) if !self.is_up(node) => self.cut_power_while_down(node),
            (FaultAction::Crash { restart_after, .. }, Some(node)) => {
                let ending = if aim.cuts_power {
                    Ending::PowerCut
                } else {
                    Ending::Crash
                };
                if self.supervisor(node).is_some() {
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
            (FaultAction::Heal, _) => self.end_faults(),
            _ => unreachable!("world: {action:?} is no process fault, or lacks its target"),
        }
    }

    /// Returns the reason to skip a process fault, if any.
    pub(super) fn find_reason_to_spare_process(
        &self,
        action: &FaultAction,
        node: Option<NodeId>,
        aim: FaultAim,
    ) -> Option<SkipReason> {
        // Of the crashes of a node that is down, only power cuts are recorded, so a replay takes each for one.
        let cuts_power = aim.cuts_power || self.kernel.is_replay;
        let is_pointless = match (action, node) {
            (FaultAction::Crash { .. }, Some(node)) if cuts_power && !self.is_up(node) => {
                !self.kernel.nodes[node.index()].has_cache()
            }
            (FaultAction::Crash { .. } | FaultAction::CrashLoop { .. }, Some(node)) if !self.is_up(node) => true,
            (FaultAction::Wipe { .. }, Some(node)) if self.is_retired(node) => true,
            (FaultAction::Wipe { .. } | FaultAction::Upgrade { .. }, Some(node)) if !self.is_up(node) => false,
            _ if action.describe().takes_node_down
                && self.count_down(node) + self.count_victims(aim) > usize::from(self.max_down) =>
            {
                return Some(SkipReason::TooManyDown);
            }
            (FaultAction::Pause { .. }, Some(node)) => !self.is_up(node) || self.is_paused(node),
            (FaultAction::Restart { node }, _) => {
                self.is_up(*node) && !self.has_stopped_process(*node) || self.is_retired(*node)
            }
            (FaultAction::Resume { node }, _) => !self.is_paused(*node),
            _ => false,
        };
        is_pointless.then_some(SkipReason::AlreadySo)
    }

    pub(in crate::world) fn take_revival(&mut self, node: NodeId, incarnation: u32) -> Option<Step> {
        let state = &self.kernel.nodes[node.index()];
        (state.incarnation == incarnation && !state.up && !state.retired).then(|| self.restart(node))
    }

    pub(in crate::world) fn take_wakeup(&mut self, node: NodeId, pauses: u32) -> Option<Step> {
        let is_current = self.kernel.nodes[node.index()].pauses == pauses;
        (is_current && self.is_paused(node)).then(|| {
            self.fold(Entry::Resume, Some(node));
            self.resume(node)
        })
    }

    pub(super) fn crash(
        &mut self,
        node: NodeId,
        ending: Ending,
        restart_after: Option<Duration>,
        action: &FaultAction,
    ) -> Step {
        self.kernel.exposure.add(FaultClass::Crash);
        self.stop(node, ending, restart_after, || describe(action))
    }

    /// Crashes a node with a supervisor. If the page cache is to survive, so does the machine: only its processes die.
    /// A machine with a fixture always survives.
    fn crash_machine(
        &mut self,
        node: NodeId,
        ending: Ending,
        restart_after: Option<Duration>,
        action: &FaultAction,
    ) -> Step {
        let keeps_cache = self.has_fixture(node) || self.kernel.decide_to_keep_cache(node, ending);
        let kill = Order::Stop(Stop::of_all(Target::Node(node), StopSignal::Kill, restart_after));
        if keeps_cache && self.has_victim(node, &kill) {
            self.stop_processes(node, kill)
        } else {
            self.crash(node, Ending::Decided { keeps_cache }, restart_after, action)
        }
    }

    /// Cuts the power of a node whose process was killed before. Its restart stays as scheduled.
    fn cut_power_while_down(&mut self, node: NodeId) -> Step {
        let step = self.record(Some(node), "squall:power-cut", StepKind::DiskFaulted, || Value::Null);
        self.kernel.cut_power(node, step.seq);
        step
    }

    /// Ends a process, and cuts its disk's power unless the page cache outlives it.
    pub(in crate::world) fn stop(
        &mut self,
        node: NodeId,
        ending: Ending,
        restart_after: Option<Duration>,
        fields: impl FnOnce() -> Value,
    ) -> Step {
        let kind = if ending == Ending::Exit { "exit" } else { "crash" };
        let step = self.record(Some(node), kind, StepKind::Crashed, fields);
        self.hosts[node.index()].process = None;
        let state = &mut self.kernel.nodes[node.index()];
        state.up = false;
        state.paused = false;
        state.is_suspended = false;
        state.exiting = false;
        state.incarnation = state.incarnation.wrapping_add(1);
        state.timer.clear();
        state.forget_work();
        state.crash_seq = Some(step.seq);
        let (incarnation, waiting) = (state.incarnation, std::mem::take(&mut state.waiting));
        for event in waiting {
            if let NodeEvent::Message(in_flight) = event {
                self.kernel
                    .drop_message(&in_flight.message, in_flight.cause, DropReason::Crash);
            }
        }
        self.kernel.end_process(node, ending, step.seq);
        if let Some(after) = restart_after {
            self.kernel
                .schedule(self.kernel.now + after, Event::Revival { node, incarnation });
        }
        step
    }

    pub(super) fn restart(&mut self, node: NodeId) -> Step {
        self.kernel.exposure.add(FaultClass::Restart);
        let cause = self.kernel.nodes[node.index()].crash_seq;
        let seq = self.boot(node, "restart", cause);
        self.continue_crash_loop(node);
        self.step_at(seq, Some(node), StepKind::Restarted)
    }

    fn pause(&mut self, node: NodeId, resume_after: Option<Duration>, action: &FaultAction) -> Step {
        let is_of_threads = self.supervisor(node).is_some() && self.kernel.decide_to_suspend(node);
        let state = &mut self.kernel.nodes[node.index()];
        state.paused = !is_of_threads;
        state.is_suspended = is_of_threads;
        state.pauses = state.pauses.wrapping_add(1);
        let pauses = state.pauses;
        if let Some(after) = resume_after {
            self.kernel
                .schedule(self.kernel.now + after, Event::Wakeup { node, pauses });
        }
        let step = self.record(Some(node), "pause", StepKind::Paused, || {
            let mut fields = describe(action);
            if is_of_threads {
                fields["only_threads"] = true.into();
            }
            fields
        });
        if is_of_threads {
            // No event will wait for this node, and be counted then.
            self.kernel.exposure.add(FaultClass::Pause);
            self.give_order(node, Order::Suspend);
        }
        step
    }

    pub(super) fn resume(&mut self, node: NodeId) -> Step {
        let state = &mut self.kernel.nodes[node.index()];
        state.paused = false;
        let was_suspended = std::mem::take(&mut state.is_suspended);
        if !state.waiting.is_empty() {
            self.kernel.schedule(self.kernel.now, Event::Drain { node });
        }
        let step = self.record(Some(node), "resume", StepKind::Resumed, || Value::Null);
        if was_suspended {
            self.give_order(node, Order::Resume);
        }
        step
    }
}
