//! A node whose disk has lost data does nothing for which it would need that data (Alagappan et al., FAST 2018).
//!
//! - Until it has as many entries again as it had acknowledged, it votes for no candidate whose log is behind them.
//!   That includes its vote for itself. `election-restriction` compares only with what is left.
//! - If it has forgotten a term in which it voted, it acknowledges no leader of an earlier term.
//!
//! The loss is taken from what the node had reported and what it recovers, never from what it believes. A second vote
//! in a forgotten term breaks `one-durable-vote`.

use super::PropertyInfo;
use super::acknowledged_durable::Acknowledgement;
use super::election_restriction::{ElectionRestriction, LogEnd};
use super::fact::slot;
use super::ghost::Ghost;
use super::one_durable_vote::OneDurableVote;
use super::violation::{PropertyResult, Step};

pub const INFO: PropertyInfo = PropertyInfo {
    name: "fit-after-loss",
    about: "a node that has lost acknowledged entries votes for no candidate that lacks them, not even itself; a node \
            that has forgotten its vote helps no leader of an earlier term",
    source: "Alagappan et al. 2018, protocol-aware recovery; Michael et al. 2017, diskless recovery",
};

#[derive(Clone, Copy, Debug, Default, Hash)]
struct Vouched {
    /// The index up to which the node has acknowledged the entries that are in its log.
    index: u64,
    /// The last acknowledged entry that its disk has lost, until the log is that long again.
    lost: Option<LogEnd>,
}

/// What each node has vouched for.
#[derive(Clone, Debug, Default, Hash)]
pub struct FitAfterLoss {
    /// Indexed by node. It is empty unless the system reports acknowledgements.
    nodes: Vec<Vouched>,
}

impl FitAfterLoss {
    /// Records and checks an acknowledgement that the node sent.
    #[inline]
    pub fn acknowledged(
        &mut self,
        ghost: &Ghost,
        votes: &OneDurableVote,
        step: Step,
        sent: Acknowledgement,
    ) -> PropertyResult {
        let node = ghost.node(step.node);
        let vouched = slot(&mut self.nodes, step.node);
        // One that leaves in a later term may be about entries that were replaced since.
        if sent.term == node.term {
            vouched.index = vouched.index.max(sent.index);
        }
        if node.forfeited.is_empty() || sent.index == 0 {
            return Ok(());
        }
        let Some(voted) = votes.latest(step.node).filter(|voted| *voted > node.term) else {
            return Ok(());
        };
        let although = format!("it had voted in term {voted} before its disk lost data");
        sent.refute(step, INFO.name, "forgotten-vote", &although)
    }

    /// Records that the node's log is about to keep no more than the entries up to `kept`.
    pub fn shortens(&mut self, ghost: &Ghost, step: Step, kept: u64) {
        if let Some(vouched) = self.nodes.get_mut(step.node as usize) {
            vouched
                .lost
                .take_if(|lost| lost.index <= ghost.node(step.node).log.last());
            vouched.index = vouched.index.min(kept);
        }
    }

    /// Records that the node is about to boot with the entries up to `last`, from a disk that may be damaged.
    pub fn boots(&mut self, ghost: &Ghost, step: Step, last: u64, is_damaged: bool) {
        let Some(index) = self.nodes.get(step.node as usize).map(|vouched| vouched.index) else {
            return;
        };
        self.shortens(ghost, step, last);
        if is_damaged && index > last {
            let held = ghost.node(step.node).durable_log.mark(index);
            let lost = &mut self.nodes[step.node as usize].lost;
            *lost = held.map(|mark| LogEnd { term: mark.term, index }).max(*lost);
        }
    }

    /// Checks a vote that the node sent.
    pub fn voted(
        &self,
        ghost: &Ghost,
        ends: &ElectionRestriction,
        step: Step,
        term: u64,
        candidate: u32,
    ) -> PropertyResult {
        let lost = self.nodes.get(step.node as usize).and_then(|vouched| vouched.lost);
        let lost = lost.filter(|lost| lost.index > ghost.node(step.node).log.last());
        let Some((lost, its)) = lost.zip(ends.stood(candidate, term)).filter(|(lost, its)| its < lost) else {
            return Ok(());
        };
        let (rule, act) = match candidate == step.node {
            true => ("unfit-candidate", format!("campaigned in term {term} with a log that")),
            false => (
                "unfit-voter",
                format!("voted in term {term} for n{candidate}, whose log"),
            ),
        };
        let message = format!(
            "n{} {act} {}, although it had acknowledged entry {} of term {} before its disk lost it.",
            step.node,
            its.describe(),
            lost.index,
            lost.term
        );
        let violation = step.broken(INFO.name, rule, message);
        Err(violation.in_term(term).at_index(lost.index).with_nodes([candidate]))
    }
}
