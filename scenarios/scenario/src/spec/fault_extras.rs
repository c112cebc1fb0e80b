//! Finds the [`FaultExtras`] of a fault. They are kept by position, so faults must be removed through this module.

use crate::spec::disk_fault::DiskKind;
use crate::spec::extensions::FaultExtras;
use crate::spec::fault::{Fault, FaultKind};
use crate::spec::group::NodeGroup;
use crate::spec::limits::small;
use crate::spec::scenario::Scenario;
use crate::spec::sections::PermanentLoss;
use crate::spec::target::Target;
use simulator::FaultAim;

impl FaultKind {
    /// Returns whether the fault destroys durable data, and so may hit only the nodes that `[budget]` allows.
    pub(crate) fn destroys_data(&self) -> bool {
        matches!(
            self,
            Self::Wipe { .. } | Self::Disk(DiskKind::Lie { .. } | DiskKind::Rot { .. } | DiskKind::Misdirect)
        )
    }

    /// Returns whether the fault ends processes and starts them again.
    pub(crate) fn restarts_nodes(&self) -> bool {
        // Every kind is named, so that a new one does not compile until it says which it is.
        match self {
            Self::Crash { .. }
            | Self::PowerLoss { .. }
            | Self::RollingRestart { .. }
            | Self::Upgrade { .. }
            | Self::CrashAtDisk { .. }
            | Self::CrashLoop { .. }
            | Self::Wipe { .. } => true,
            Self::Partition { .. }
            | Self::CutClients { .. }
            | Self::CutLinks { .. }
            | Self::Isolate { .. }
            | Self::OneWay { .. }
            | Self::Impair { .. }
            | Self::Clog { .. }
            | Self::ClogLink { .. }
            | Self::SwizzleClog { .. }
            | Self::Hold { .. }
            | Self::ReplayOld { .. }
            | Self::Pause { .. }
            | Self::ClockStep { .. }
            | Self::ClockDrift { .. }
            | Self::ClockFreeze { .. }
            | Self::Disk(_) => false,
        }
    }

    /// Returns whether the fault takes nodes down within a limit that [`FaultExtras::max_down`] may set.
    pub(crate) fn has_extra_max_down(&self) -> bool {
        matches!(
            self,
            Self::RollingRestart { .. }
                | Self::Upgrade { .. }
                | Self::CrashAtDisk { .. }
                | Self::CrashLoop { .. }
                | Self::Wipe { .. }
        )
    }
}

impl Scenario {
    /// Returns the extras of the fault at `index`.
    #[doc(hidden)]
    pub fn extras(&self, index: usize) -> FaultExtras {
        match (self.settings.extensions.faults.get(&index), self.faults.get(index)) {
            (Some((kind, extras)), Some(fault)) if *kind == fault.kind.name() => {
                let mut extras = *extras;
                // A program may have aimed the fault at something else since its group was read.
                if let (Some(last), Some(target)) = (extras.group.last(), fault.kind.target())
                    && target != Target::Node(last)
                {
                    extras.group = NodeGroup::default();
                }
                extras
            }
            _ => FaultExtras::default(),
        }
    }

    /// Returns how many of `nodes` nodes may be down at once. A crash beyond that is skipped.
    #[doc(hidden)]
    pub fn max_down(&self, nodes: u32) -> u32 {
        if self.recovery.lasting != PermanentLoss::None {
            // Permanently lost nodes are already chosen to leave a quorum.
            return nodes;
        }
        let limit = |(index, fault): (usize, &Fault)| match fault.kind {
            // A stop itself keeps only to its own limit: see `find_aim`.
            FaultKind::Crash { max_down, .. } if self.extras(index).stop.is_some() => max_down.unwrap_or(1),
            // A group that the file names must be able to go down, even if it is more than half of the nodes.
            FaultKind::Crash { max_down, .. } => {
                FaultKind::max_down_of(max_down, nodes).max(self.extras(index).group.len())
            }
            FaultKind::CrashAtDisk { .. } | FaultKind::CrashLoop { .. } | FaultKind::Wipe { .. } => {
                let extras = self.extras(index);
                FaultKind::max_down_of(extras.max_down, nodes).max(extras.group.len())
            }
            FaultKind::PowerLoss { .. } => nodes,
            _ => self.extras(index).max_down.unwrap_or(1),
        };
        self.faults.iter().enumerate().map(limit).max().unwrap_or(nodes)
    }

    /// Iterates over the nodes that faults name for the loss of data.
    pub(crate) fn list_victims(&self) -> impl Iterator<Item = u32> {
        let fires = |index: &&usize| {
            self.faults
                .get(**index)
                .is_some_and(|fault| !fault.when.is_late(self.time.chaos_ns))
        };
        let indexes = self.settings.extensions.faults.keys().filter(fires);
        let mut victims = Vec::new();
        for extras in indexes.map(|index| self.extras(*index)) {
            if let Some(victim) = extras.victim {
                let group = extras.group.nodes().map(|node| u32::from(node.0));
                victims.extend(group.filter(|node| *node != victim));
                victims.push(victim);
            }
        }
        victims.into_iter()
    }

    pub(crate) fn set_extras(&mut self, index: usize, extras: FaultExtras) {
        if extras == FaultExtras::default() {
            self.settings.extensions.faults.remove(&index);
        } else {
            let kind = self.faults[index].kind.name();
            self.settings.extensions.faults.insert(index, (kind, extras));
        }
    }

    /// Keeps the faults for which `keep` holds, as if the others had been deleted from the file.
    #[doc(hidden)]
    pub fn retain_faults(&mut self, mut keep: impl FnMut(usize, &Fault) -> bool) {
        let all = self.faults.iter().enumerate();
        let kept: Vec<(Fault, FaultExtras)> = all
            .filter(|(index, fault)| keep(*index, fault))
            .map(|(index, fault)| (*fault, self.extras(index)))
            .collect();
        self.settings.extensions.faults.clear();
        self.faults = kept.iter().map(|(fault, _)| *fault).collect();
        for (index, (_, extras)) in kept.into_iter().enumerate() {
            self.set_extras(index, extras);
        }
    }

    /// Removes the fault at `index` from a cluster of one size, and leaves the others doing what they did: they keep
    /// their streams, and as many nodes may be down.
    pub(crate) fn withdraw_fault(&mut self, index: usize) {
        let nodes = self.cluster.nodes.largest() + self.cluster.spares.largest();
        let max_down = self.max_down(nodes);
        for later in index + 1..self.faults.len() {
            let extras = self.extras(later);
            let stream = extras.stream.or(Some(later as u32));
            self.set_extras(later, FaultExtras { stream, ..extras });
        }
        self.retain_faults(|other, _| other != index);
        if self.max_down(nodes) >= max_down {
            return;
        }
        // The withdrawn fault had the largest limit, which applies to all. Any fault that is limited can carry it.
        let max_down = Some(max_down);
        for index in 0..self.faults.len() {
            let extras = self.extras(index);
            match &mut self.faults[index].kind {
                FaultKind::Crash { max_down: own, .. } if extras.stop.is_none() => return *own = max_down,
                kind if kind.has_extra_max_down() => return self.set_extras(index, FaultExtras { max_down, ..extras }),
                _ => {}
            }
        }
    }
}

/// Returns the aim of the fault at `index`, which may be past the last one.
pub fn find_aim(scenario: &Scenario, index: usize) -> FaultAim {
    let extras = scenario.extras(index);
    let kind = scenario.faults.get(index).map(|fault| fault.kind);
    let mut aim = FaultAim::default();
    aim.file = extras.file;
    aim.region = extras.region;
    aim.cuts_power = matches!(kind, Some(FaultKind::PowerLoss { .. }));
    aim.group = extras.group.mask();
    match kind {
        Some(FaultKind::Crash { max_down, .. }) if let Some(stop) = extras.stop => {
            // A stopped dependency does not count against the limit, so its stop needs no room.
            let mut processes = scenario.known.processes.unwrap_or_default().iter();
            let is_of_dependency = processes.any(|it| it.is_dependency && stop.process == Some(it.name));
            aim.max_stopped = max_down.filter(|_| !is_of_dependency).map(small);
        }
        Some(FaultKind::RollingRestart { .. } | FaultKind::Upgrade { .. }) if scenario.known.processes.is_some() => {
            // Nobody knows beforehand how long a process takes to shut down.
            aim.max_stopped = Some(small(extras.max_down.unwrap_or(1)));
            aim.waits_for_room = true;
        }
        _ => {}
    }
    aim
}

/// Returns the `kind` of the fault at `index`.
pub fn name_fault(scenario: &Scenario, index: usize) -> &'static str {
    scenario.extras(index).name_kind(&scenario.faults[index].kind)
}
