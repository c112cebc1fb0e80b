//! What follows from all faults of a scenario together, and how some of them are removed.

use crate::spec::fault::description::{DownLimit, Field};
use crate::spec::fault::{Fault, FaultKind};
use crate::spec::limits::small;
use crate::spec::scenario::Scenario;
use crate::spec::sections::PermanentLoss;
use simulator::FaultAim;

impl Scenario {
    /// Returns how many of `nodes` nodes may be down at once. A crash beyond that is skipped.
    #[doc(hidden)]
    pub fn max_down(&self, nodes: u32) -> u32 {
        if self.recovery.lasting != PermanentLoss::None {
            // Permanently lost nodes are already chosen to leave a quorum.
            return nodes;
        }
        let limits = self.faults.iter().map(|fault| find_max_down(fault.kind, nodes));
        limits.max().unwrap_or(nodes)
    }

    /// Iterates over the nodes that faults name for the loss of data.
    pub(crate) fn list_victims(&self) -> impl Iterator<Item = u32> {
        let on_time = self
            .faults
            .iter()
            .filter(|fault| !fault.when.is_late(self.time.chaos_ns));
        let victims = on_time.filter_map(|fault| fault.kind.victims());
        victims
            .flat_map(|named| named.nodes().nodes())
            .map(|node| node.0.into())
    }

    /// Keeps the faults for which `keep` holds. It gets each with its position.
    #[doc(hidden)]
    pub fn retain_faults(&mut self, mut keep: impl FnMut(usize, &Fault) -> bool) {
        let mut positions = 0..;
        self.faults
            .retain(|fault| positions.next().is_some_and(|index| keep(index, fault)));
    }

    /// Removes the fault at `index` from a cluster of one size, and leaves the others doing what they did: they keep
    /// their streams, and as many nodes may be down.
    pub(crate) fn withdraw_fault(&mut self, index: usize) {
        let nodes = self.cluster.nodes.largest() + self.cluster.spares.largest();
        let max_down = self.max_down(nodes);
        for (position, later) in self.faults.iter_mut().enumerate().skip(index + 1) {
            later.stream.get_or_insert(position as u32);
        }
        self.faults.remove(index);
        // If the withdrawn fault had the largest limit, which applies to all, any fault that is limited can carry it.
        if self.max_down(nodes) < max_down
            && let Some((own, _)) = self.faults.iter_mut().find_map(|fault| fault.kind.max_down_mut())
        {
            *own = Some(max_down);
        }
    }
}

/// Returns how many of `nodes` nodes a fault allows to be down at once.
fn find_max_down(mut kind: FaultKind, nodes: u32) -> u32 {
    match kind {
        FaultKind::PowerLoss { .. } => nodes,
        // A stop itself keeps only to its own limit: see `find_aim`.
        FaultKind::Stop { max_down, .. } => max_down.unwrap_or(1),
        _ => match kind.max_down_mut().map(|(own, default)| (*own, default)) {
            // A group that the file names must be able to go down, even if it is more than half of the nodes.
            Some((own, DownLimit::Half)) => own.unwrap_or((nodes / 2).max(1)).max(kind.group().len()),
            Some((own, DownLimit::One)) => own.unwrap_or(1),
            None => 1,
        },
    }
}

/// Returns the aim of the fault at `index`, which may be past the last one.
pub fn find_aim(scenario: &Scenario, index: usize) -> FaultAim {
    let mut aim = FaultAim::default();
    let Some(mut kind) = scenario.faults.get(index).map(|fault| fault.kind) else {
        return aim;
    };
    aim.group = kind.group().mask();
    kind.visit_keys(&mut |_, field| match field {
        Field::File(file, ..) => aim.file = *file,
        Field::Region(region, _) => aim.region = *region,
        _ => {}
    });
    match kind {
        FaultKind::PowerLoss { .. } => aim.cuts_power = true,
        FaultKind::Stop { target, max_down, .. } => {
            // A stopped dependency does not count against the limit, so its stop needs no room.
            let mut processes = scenario.known.processes.unwrap_or_default().iter();
            let is_of_dependency = processes.any(|it| it.is_dependency && target.process == Some(it.name));
            aim.max_stopped = max_down.filter(|_| !is_of_dependency).map(small);
        }
        FaultKind::RollingRestart { max_down, .. } | FaultKind::Upgrade { max_down, .. }
            if scenario.known.processes.is_some() =>
        {
            // Nobody knows beforehand how long a process takes to shut down.
            aim.max_stopped = Some(small(max_down.unwrap_or(1)));
            aim.waits_for_room = true;
        }
        _ => {}
    }
    aim
}
