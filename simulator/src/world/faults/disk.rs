//! Disk faults: temporary failures, and damage to durable data.

use super::describe;
use crate::client::ClientOf;
use crate::decision::Topic;
use crate::disk::{ActiveFaults, Disk, DiskFault, Inode};
use crate::event::Event;
use crate::exposure::FaultClass;
use crate::fault::FaultAction;
use crate::id::NodeId;
use crate::process::Process;
use crate::step::{SkipReason, Step, StepKind};
use crate::time::Duration;
use crate::world::World;

impl<P: Process, C: ClientOf<P>> World<P, C> {
    pub(super) fn inject_disk_fault(&mut self, node: NodeId, fault: DiskFault, action: &FaultAction) -> Step {
        let now = self.kernel.now;
        let state = &mut self.kernel.nodes[node.index()];
        let faults = &mut state.disk.faults;
        match fault {
            DiskFault::Error { lasts } => faults.error_until = faults.error_until.max(now + lasts),
            DiskFault::Full { lasts } => faults.full_until = faults.full_until.max(now + lasts),
            DiskFault::Lie { lasts } => faults.lie_until = faults.lie_until.max(now + lasts),
            DiskFault::Stall { lasts } => self.stall_disk(node, lasts),
            DiskFault::Misdirect => self.misdirect(node),
            DiskFault::Rot | DiskFault::RotTail | DiskFault::Unreadable => return self.decay(node, fault, action),
        }
        self.spread_faults(node);
        self.record(Some(node), "disk", StepKind::DiskFaulted, || describe(action))
    }

    /// Copies the main file's temporary faults to the other files, because they affect the whole disk.
    fn spread_faults(&mut self, node: NodeId) {
        let state = &mut self.kernel.nodes[node.index()];
        let of_main = state.disk.faults;
        for (_, disk) in state.files.all_mut() {
            let ActiveFaults { held, misdirects, .. } = disk.faults;
            disk.faults = ActiveFaults {
                held,
                misdirects,
                ..of_main
            };
        }
    }

    /// The next write of one of the files lands elsewhere.
    fn misdirect(&mut self, node: NodeId) {
        let file = self.any_file(node);
        if let Some(disk) = self.kernel.nodes[node.index()].file_mut(file) {
            disk.faults.misdirects = true;
        }
    }

    /// Picks one of a node's files uniformly. Makes no draw if there is only one.
    fn any_file(&mut self, node: NodeId) -> Inode {
        let kernel = &mut self.kernel;
        let files = &kernel.nodes[node.index()].files;
        if files.is_empty() {
            return Inode::MAIN;
        }
        let all: Vec<Inode> = [Inode::MAIN]
            .into_iter()
            .chain(files.named().map(|(_, file)| file))
            .collect();
        kernel.disk_stream.about(Topic::File, node);
        kernel.disk_stream.pick(&all).copied().unwrap_or(Inode::MAIN)
    }

    /// Stalls a disk, replacing any stall in progress.
    fn stall_disk(&mut self, node: NodeId, lasts: Duration) {
        let faults = &mut self.kernel.nodes[node.index()].disk.faults;
        faults.stalled = true;
        faults.stalls = faults.stalls.wrapping_add(1);
        let stalls = faults.stalls;
        self.kernel
            .schedule(self.kernel.now + lasts, Event::DiskFreed { node, stalls });
    }

    fn decay(&mut self, node: NodeId, fault: DiskFault, action: &FaultAction) -> Step {
        let file = self.any_file(node);
        let kernel = &mut self.kernel;
        let name = kernel.nodes[node.index()].name_of(file);
        let Some(disk) = kernel.nodes[node.index()].file_mut(file) else {
            return self.skip(action, Some(node), SkipReason::NothingSettled);
        };
        let (config, now) = (kernel.disk_config, kernel.now);
        kernel.disk_stream.about(Topic::Damage, node);
        let (place, class) = match fault {
            DiskFault::Rot => (disk.rot(&config, &mut kernel.disk_stream, now), FaultClass::BitRot),
            DiskFault::RotTail => (disk.rot_tail(&config, &mut kernel.disk_stream, now), FaultClass::BitRot),
            _ => (
                disk.lose_sector(&config, &mut kernel.disk_stream, now),
                FaultClass::UnreadableSector,
            ),
        };
        let Some(place) = place else {
            return self.skip(action, Some(node), SkipReason::NothingSettled);
        };
        self.kernel.exposure.add(class);
        let step = self.record(Some(node), "disk", StepKind::DiskFaulted, || describe(action));
        let damage = if fault == DiskFault::RotTail {
            DiskFault::Rot
        } else {
            fault
        };
        self.kernel.note_damage(node, damage.name(), (name, place));
        step
    }

    /// Ends all disk faults. Existing damage remains.
    pub(super) fn mend_disks(&mut self) {
        self.kernel.disk_config = self.kernel.disk_config.healed();
        for node in self.nodes() {
            self.mend_disk(node);
        }
    }

    pub(super) fn mend_disk(&mut self, node: NodeId) {
        let held = self.kernel.nodes[node.index()].each_file(Disk::mend);
        self.release(node, &held);
    }
}
