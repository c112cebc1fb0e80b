//! Process lifecycle faults beyond a plain crash: crashes at disk operations, crash loops, wipes and upgrades.

use super::describe;
use crate::client::ClientOf;
use crate::digest::Entry;
use crate::event::Event;
use crate::exposure::FaultClass;
use crate::fault::FaultAction;
use crate::id::NodeId;
use crate::kernel::{ArmedCrash, CrashLoop, Ending, FiredCrash};
use crate::process::Process;
use crate::step::{Step, StepKind};
use crate::time::Duration;
use crate::trace::object;
use crate::world::World;

impl<P: Process, C: ClientOf<P>> World<P, C> {
    pub(super) fn crash_at_disk(
        &mut self,
        node: NodeId,
        (skip, part): (u32, u32),
        restart_after: Option<Duration>,
        action: &FaultAction,
    ) -> Step {
        let crash = ArmedCrash {
            skip,
            part,
            restart_after,
        };
        self.kernel.arm_crash(node, crash);
        self.record(Some(node), "disk", StepKind::DiskFaulted, || describe(action))
    }

    /// Kills a process whose armed crash has fired. This runs before any other event.
    #[cold]
    pub(in crate::world) fn cut_power(&mut self, crash: FiredCrash) -> Step {
        let FiredCrash {
            node, restart_after, ..
        } = crash;
        let (action, ending) = if crash.is_strike {
            ("call", Ending::Decided { keeps_cache: false })
        } else {
            ("crash-at-disk", Ending::Crash)
        };
        self.kernel.exposure.add(FaultClass::Crash);
        self.fold(Entry::PowerCut, Some(node));
        let fields = || object(&[("action", &action), ("restart_after", &restart_after)]);
        let step = self.stop(node, ending, restart_after, fields);
        self.kernel.current = 0;
        step
    }

    pub(super) fn crash_loop(
        &mut self,
        node: NodeId,
        times: u32,
        (up, down): (Duration, Duration),
        action: &FaultAction,
    ) -> Step {
        let left = times.saturating_sub(1);
        self.kernel.nodes[node.index()].crash_loop = (left > 0).then_some(CrashLoop { left, up, down });
        self.crash(node, Ending::Crash, Some(down), action)
    }

    /// Schedules the next crash of a crash loop after a restart.
    pub(super) fn continue_crash_loop(&mut self, node: NodeId) {
        let state = &self.kernel.nodes[node.index()];
        let incarnation = state.incarnation;
        if let Some(crash_loop) = state.crash_loop {
            self.kernel
                .schedule(self.kernel.now + crash_loop.up, Event::LoopCrash { node, incarnation });
        }
    }

    pub(in crate::world) fn take_loop_crash(&mut self, node: NodeId, incarnation: u32) -> Option<Step> {
        let state = &mut self.kernel.nodes[node.index()];
        if state.incarnation != incarnation || !state.up {
            return None;
        }
        let crash_loop = state.crash_loop.take()?;
        let left = crash_loop.left - 1;
        self.kernel.nodes[node.index()].crash_loop = (left > 0).then_some(CrashLoop { left, ..crash_loop });
        self.fold(Entry::LoopCrash, Some(node));
        self.kernel.exposure.add(FaultClass::CrashLoop);
        self.kernel.exposure.add(FaultClass::Crash);
        let fields = || object(&[("action", &"crash-loop"), ("left", &left)]);
        Some(self.stop(node, Ending::Crash, Some(crash_loop.down), fields))
    }

    pub(super) fn wipe(&mut self, node: NodeId, restart_after: Option<Duration>, action: &FaultAction) -> Step {
        let step = if self.is_up(node) {
            self.stop(node, Ending::Wipe, restart_after, || describe(action))
        } else {
            if let Some(after) = restart_after {
                let incarnation = self.kernel.nodes[node.index()].incarnation;
                self.kernel
                    .schedule(self.kernel.now + after, Event::Revival { node, incarnation });
            }
            self.record(Some(node), "disk", StepKind::DiskFaulted, || describe(action))
        };
        // A process that was killed earlier may have left its page cache behind.
        if self.kernel.nodes[node.index()].has_cache() {
            self.kernel.cut_power(node, step.seq);
        }
        let of_volume = self
            .kernel
            .use_volume(node, step.seq, |volume, drive| volume.erase(drive));
        let state = &mut self.kernel.nodes[node.index()];
        state.wiped = true;
        state.retired = restart_after.is_none();
        let others = state.files.erase() || of_volume == Some(true);
        if state.disk.erase() | others {
            self.kernel.exposure.add(FaultClass::Wipe);
        }
        self.kernel.note_damage(node, "wiped", (None, 0));
        step
    }

    pub(super) fn upgrade(
        &mut self,
        node: NodeId,
        version: u32,
        restart_after: Duration,
        action: &FaultAction,
    ) -> Step {
        self.kernel.nodes[node.index()].version = version;
        if self.is_up(node) {
            self.stop(node, Ending::Crash, Some(restart_after), || describe(action))
        } else {
            self.record(Some(node), "settings", StepKind::Reconfigured, || describe(action))
        }
    }
}
