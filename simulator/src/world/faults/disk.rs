//! Disk faults: temporary failures, and damage to durable data.

use super::describe;
use crate::client::ClientOf;
use crate::decision::Topic;
use crate::disk::{ANYWHERE, ActiveFaults, AimedLie, Decay, Disk, DiskFault, FaultAim, FileId, Inode};
use crate::event::Event;
use crate::exposure::FaultClass;
use crate::fault::FaultAction;
use crate::id::NodeId;
use crate::process::Process;
use crate::step::{SkipReason, Step, StepKind};
use crate::time::Duration;
use crate::world::World;
use serde_json::{Value, json};

impl<P: Process, C: ClientOf<P>> World<P, C> {
    /// Applies a disk fault. `node` is its resolved target.
    pub(super) fn apply_to_disk(&mut self, action: &FaultAction, node: Option<NodeId>, aim: FaultAim) -> Step {
        match (action, node) {
            (FaultAction::MendDisk { node }, _) => {
                self.mend_disk(*node);
                self.record(Some(*node), "disk-mended", StepKind::DiskMended, || Value::Null)
            }
            (FaultAction::Disk { fault, .. }, Some(node)) => self.inject_disk_fault(node, *fault, aim, action),
            _ => unreachable!("world: {action:?} is no disk fault, or lacks its target"),
        }
    }

    pub(super) fn is_pointless_for_disk(&self, action: &FaultAction) -> bool {
        let FaultAction::MendDisk { node } = action else {
            return false;
        };
        let state = &self.kernel.nodes[node.index()];
        let now = self.kernel.now;
        !state.disk.faults.last(now) && state.aimed_lies.iter().all(|lie| lie.until <= now)
    }

    fn inject_disk_fault(&mut self, node: NodeId, fault: DiskFault, aim: FaultAim, action: &FaultAction) -> Step {
        let now = self.kernel.now;
        let can_be_aimed = fault.destroys() && fault != DiskFault::Misdirect;
        let aim = if can_be_aimed {
            self.kernel.decide_aim(node, aim)
        } else {
            FaultAim::default()
        };
        let FaultAim { file, region, .. } = aim;
        let state = &mut self.kernel.nodes[node.index()];
        let faults = &mut state.disk.faults;
        match fault {
            DiskFault::Error { lasts } => faults.error_until = faults.error_until.max(now + lasts),
            DiskFault::Full { lasts } => faults.full_until = faults.full_until.max(now + lasts),
            DiskFault::Lie { lasts } if file.is_some() || region.is_some() => {
                let until = now + lasts;
                state.aimed_lies.push(AimedLie { until, file, region });
            }
            DiskFault::Lie { lasts } => faults.lie_until = faults.lie_until.max(now + lasts),
            DiskFault::Stall { lasts } => self.stall_disk(node, lasts),
            DiskFault::Misdirect => self.misdirect(node),
            DiskFault::Rot | DiskFault::RotTail | DiskFault::Unreadable => return self.decay(node, fault, aim, action),
        }
        self.spread_faults(node);
        self.record(Some(node), "disk", StepKind::DiskFaulted, || {
            describe_aimed(action, aim)
        })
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

    fn decay(&mut self, node: NodeId, fault: DiskFault, aim: FaultAim, action: &FaultAction) -> Step {
        if self.kernel.nodes[node.index()].volume.is_some() {
            return self.decay_volume(node, fault, aim, action);
        }
        let file = match aim.file {
            None => Some(self.any_file(node)),
            Some(FileId::MAIN) => Some(Inode::MAIN),
            Some(file) => self.kernel.nodes[node.index()].files.find(file),
        };
        let kernel = &mut self.kernel;
        let state = &mut kernel.nodes[node.index()];
        let name = file.and_then(|file| state.name_of(file));
        let Some(disk) = file.and_then(|file| state.file_mut(file)) else {
            return self.skip(action, Some(node), SkipReason::NothingSettled);
        };
        kernel.disk_stream.about(Topic::Damage, node);
        let decay = &mut Decay {
            config: &kernel.disk_config,
            stream: &mut kernel.disk_stream,
            now: kernel.now,
            within: aim.region.map_or(ANYWHERE, |region| region.locate(&disk.held())),
        };
        let (place, class) = match fault {
            DiskFault::Rot => (disk.rot(decay), FaultClass::BitRot),
            DiskFault::RotTail => (disk.rot_tail(decay), FaultClass::BitRot),
            _ => (disk.lose_sector(decay), FaultClass::UnreadableSector),
        };
        let Some(place) = place else {
            return self.skip(action, Some(node), SkipReason::NothingSettled);
        };
        self.kernel.exposure.add(class);
        let step = self.record(Some(node), "disk", StepKind::DiskFaulted, || {
            describe_aimed(action, aim)
        });
        let damage = if fault == DiskFault::RotTail {
            DiskFault::Rot
        } else {
            fault
        };
        self.kernel.note_damage(node, damage.name(), (name, place));
        step
    }

    fn decay_volume(&mut self, node: NodeId, fault: DiskFault, aim: FaultAim, action: &FaultAction) -> Step {
        let damage = self
            .kernel
            .use_volume(node, 0, |volume, drive| volume.damage(fault, aim, drive));
        let Some(damage) = damage.flatten() else {
            return self.skip(action, Some(node), SkipReason::NothingSettled);
        };
        let step = self.record(Some(node), "disk", StepKind::DiskFaulted, || {
            describe_aimed(action, aim)
        });
        let kind = if fault == DiskFault::Unreadable {
            "unreadable"
        } else {
            "rot"
        };
        let fields = || json!({ "file": damage.file, "offset": damage.offset, "path": damage.path });
        self.kernel.note(Some(node.into()), kind, fields);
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
        self.kernel.nodes[node.index()].aimed_lies.clear();
        let held = self.kernel.nodes[node.index()].each_file(Disk::mend);
        self.release(node, &held);
    }
}

/// Converts an action and its aim to trace fields.
fn describe_aimed(action: &FaultAction, aim: FaultAim) -> Value {
    let mut fields = describe(action);
    if let Some(file) = aim.file {
        fields["file"] = json!(file);
    }
    if let Some(region) = aim.region {
        fields["region"] = json!(region.to_string());
    }
    fields
}
