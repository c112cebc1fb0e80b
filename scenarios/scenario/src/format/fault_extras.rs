//! The keys of a `[[fault]]` that [`Fault`] has no field for, and the removal of faults, which must keep them in step.
//!
//! Users can write `Fault` and `Scenario` as literals, so neither can grow. These keys are kept in the scenario's
//! [`Settings`](super::Settings), whose fields are private.

use super::{DiskKind, DurationRange, Fault, FaultKind, Scenario};
use simulator::{FileId, FileRegion};
use std::collections::BTreeMap;

/// More keys of one `[[fault]]`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct FaultExtras {
    /// `target` of a fault that destroys data: the node. By default the seed draws one within the budget.
    pub victim: Option<u32>,
    /// `stream`: the number of the fault's random stream. By default it is the fault's position.
    pub stream: Option<u32>,
    /// `max_down` of a kind other than `crash`, which has a field for it.
    pub max_down: Option<u32>,
    /// `linger`: how long the fault goes on after its `until`. By default it ends at once.
    pub linger: Option<DurationRange>,
    /// `file` of `disk-lie` and `disk-rot`. By default a lie hits all files, and rot any one.
    pub file: Option<FileId>,
    /// `region` of `disk-lie` and `disk-rot`.
    pub region: Option<FileRegion>,
}

/// The extras by the position of their fault. The kind guards against a program that has edited the list of faults.
pub(super) type ExtrasTable = BTreeMap<usize, (&'static str, FaultExtras)>;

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
        matches!(self, Self::Crash { .. } | Self::PowerLoss { .. }) || self.has_extra_max_down()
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
        match (self.settings.extras.get(&index), self.faults.get(index)) {
            (Some((kind, extras)), Some(fault)) if *kind == fault.kind.name() => *extras,
            _ => FaultExtras::default(),
        }
    }

    /// Iterates over the nodes that faults name for the loss of data.
    pub(crate) fn list_victims(&self) -> impl Iterator<Item = u32> {
        let fires = |index: &&usize| {
            self.faults
                .get(**index)
                .is_some_and(|fault| !fault.when.is_late(self.time.chaos_ns))
        };
        let indexes = self.settings.extras.keys().filter(fires);
        indexes.filter_map(|index| self.extras(*index).victim)
    }

    pub(crate) fn set_extras(&mut self, index: usize, extras: FaultExtras) {
        if extras == FaultExtras::default() {
            self.settings.extras.remove(&index);
        } else {
            let kind = self.faults[index].kind.name();
            self.settings.extras.insert(index, (kind, extras));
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
        self.settings.extras.clear();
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
                FaultKind::Crash { max_down: own, .. } => return *own = max_down,
                kind if kind.has_extra_max_down() => return self.set_extras(index, FaultExtras { max_down, ..extras }),
                _ => {}
            }
        }
    }
}
