//! Recovery tells a loss from a crash (Alagappan et al., FAST 2018). A node that restarts without entries that were
//! durable is fenced up to them, and one without its term or vote has amnesia, for good. A node whose disk no fault
//! may damage is neither.
//!
//! This fails at the restart, whether or not an election follows in which the loss matters.

use super::KvNode;
use crate::observe::OnDisk;
use raft_core::{HardState, Index};
use simulator::{NodeId, StepKind};
use squall_run::system::{Broken, Cluster, Moment, Property};
use std::fmt;

#[derive(Clone)]
pub struct LossDetected {
    /// For each node: whether faults may damage its disk, and what that disk has promised.
    nodes: Vec<(bool, Disk)>,
    /// Whether any node has restarted. Until then, none can have found damage.
    has_restarts: bool,
}

/// What a node's disk holds.
#[derive(Clone, Copy, Debug, Default)]
struct Disk {
    hard_state: HardState,
    last: Index,
    fence: Option<Index>,
    amnesia: bool,
}

impl fmt::Display for Disk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let HardState { term, voted_for } = self.hard_state;
        let vote = voted_for.map_or_else(|| "no vote".to_owned(), |node| format!("a vote for n{}", node.0));
        match self.last {
            0 => write!(f, "term {term}, {vote} and an empty log")?,
            last => write!(f, "term {term}, {vote} and a log up to entry {last}")?,
        }
        if let Some(fence) = self.fence {
            write!(f, " (known to have reached entry {fence})")?;
        }
        if self.amnesia {
            write!(f, " (known to have lost its promises)")?;
        }
        Ok(())
    }
}

impl LossDetected {
    pub fn new(cluster: &Cluster<'_>) -> Self {
        let node = |id| (cluster.draw.damageable.contains(id), Disk::default());
        Self {
            nodes: (0..cluster.nodes()).map(node).collect(),
            has_restarts: false,
        }
    }
}

impl Disk {
    /// Returns the rule that a node breaks by recovering `found` from this disk.
    fn broken_by(&self, found: &Self, is_damageable: bool) -> Option<&'static str> {
        let (was, is) = (self.hard_state, found.hard_state);
        let has_vote = is.term > was.term || is.term == was.term && (was.voted_for.is_none() || is == was);
        if !is_damageable && (found.amnesia || found.fence.is_some()) {
            Some("sound-disk-distrusted")
        } else if found.amnesia {
            None
        } else if self.amnesia || !has_vote {
            Some("vote-lost")
        } else {
            (found.last.max(found.fence.unwrap_or(0)) < self.last).then_some("entries-lost")
        }
    }
}

impl Property<KvNode> for LossDetected {
    #[inline(always)]
    fn judge(&mut self, moment: &Moment<'_, KvNode>) -> Result<(), Broken> {
        let Some((id, node)) = moment.node() else {
            return Ok(());
        };
        if moment.has_restarted() || node.raft.has_lost_data() {
            return self.judge_recovery(moment, id, node);
        }
        let (_, promised) = &mut self.nodes[id.index()];
        *promised = Disk {
            hard_state: node.observer.on_disk.hard_state,
            last: node.raft.durable_index(),
            fence: None,
            amnesia: false,
        };
        Ok(())
    }
}

impl LossDetected {
    /// Judges a node that has just restarted, or has not made up for a loss yet.
    #[cold]
    #[inline(never)]
    fn judge_recovery(&mut self, moment: &Moment<'_, KvNode>, id: NodeId, node: &KvNode) -> Result<(), Broken> {
        let (status, OnDisk { hard_state, fence }) = (node.raft.status(), node.observer.on_disk);
        let fence = fence.filter(|_| status.fenced || moment.has_restarted());
        let (is_damageable, promised) = &mut self.nodes[id.index()];
        let found = Disk {
            hard_state,
            last: status.durable_index,
            fence,
            amnesia: status.amnesia,
        };
        self.has_restarts |= moment.has_restarted();
        if (moment.has_restarted() || found.amnesia)
            && let Some(rule) = promised.broken_by(&found, *is_damageable && self.has_restarts)
        {
            return Err(Broken::new(
                rule,
                format!("{id} restarts with {found}, but its disk had held {promised}."),
            )
            .of(id));
        }
        if found.amnesia {
            promised.amnesia |= !status.failed
                && moment
                    .step()
                    .is_some_and(|step| matches!(step.kind, StepKind::Synced { .. }));
        } else if fence.is_none() {
            *promised = found;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::{Disk, HardState};

    #[test]
    fn a_loss_must_be_known_and_real() {
        let voted = |voted_for| HardState { term: 3, voted_for };
        let had = Disk {
            hard_state: voted(Some(raft_core::NodeId(1))),
            last: 9,
            ..Disk::default()
        };
        let fenced = |fence| Disk { last: 4, fence, ..had };
        let amnesiac = Disk {
            amnesia: true,
            ..Disk::default()
        };
        for found in [had, fenced(Some(9)), amnesiac] {
            assert_eq!(had.broken_by(&found, true), None);
        }
        assert_eq!(had.broken_by(&fenced(Some(8)), true), Some("entries-lost"));
        assert_eq!(
            had.broken_by(
                &Disk {
                    hard_state: voted(None),
                    ..had
                },
                true
            ),
            Some("vote-lost")
        );
        assert_eq!(amnesiac.broken_by(&had, true), Some("vote-lost"));
        assert_eq!(had.broken_by(&fenced(Some(9)), false), Some("sound-disk-distrusted"));
    }
}
