//! Roles change only along the transitions in the paper (Raft figure 4; pre-vote: thesis §9.6; learners: thesis
//! §4.2.1).
//!
//! ```text
//! follower → pre-candidate → candidate → leader        and from each back to follower
//! ```
//!
//! A candidate whose election times out retries as a pre-candidate. Without pre-vote, a follower becomes a candidate
//! directly, and a candidate campaigns again in a later term. A candidate can only win the term it campaigns in. A
//! learner never campaigns. Every node boots as a follower, never as leader. The target of a leadership transfer
//! (thesis §3.10) becomes a candidate in the next term without a pre-vote.
//!
//! Once a node has reported its active configuration, it may become candidate or leader only if it is a voter in it.
//! Until the node knows that configuration to be committed, it is enough to be a voter in the last committed one or any
//! later one, because a removed node may still be needed to elect a leader (thesis §4.2.2). `election-safety` checks
//! how often a term is won.

use super::PropertyInfo;
use super::ghost::Ghost;
use super::observation::Role;
use super::violation::{PropertyResult, Step};

pub const INFO: PropertyInfo = PropertyInfo {
    name: "legal-roles",
    about: "a node becomes leader only through pre-candidate and candidate, in the term in which it campaigns",
    source: "Raft figure 4; thesis sections 9.6 and 4.2.1; CCF StateTransitionsProp",
};

/// The rules of role changes, with or without pre-vote.
#[derive(Clone, Debug, Hash)]
pub struct LegalRoles {
    pre_vote: bool,
}

impl LegalRoles {
    pub fn new(pre_vote: bool) -> Self {
        Self { pre_vote }
    }

    /// Checks that the node may take `role` in `term`, at least one of which is new.
    pub fn changed(&self, ghost: &Ghost, step: Step, role: Role, term: u64) -> PropertyResult {
        let node = ghost.node(step.node);
        let (before, before_term) = (node.role, node.role_term);
        let rule = match (role, before) {
            (Role::Follower | Role::Learner, _)
            | (Role::PreCandidate, Role::Follower | Role::PreCandidate | Role::Candidate)
            | (Role::Candidate, Role::PreCandidate) => None,
            (Role::PreCandidate | Role::Candidate, Role::Leader) => Some("leader-campaigns"),
            (Role::PreCandidate | Role::Candidate | Role::Leader, Role::Learner) => Some("learner-campaigns"),
            (Role::Candidate, Role::Follower | Role::Candidate) => {
                let told = node
                    .transfer
                    .is_some_and(|transfer| transfer.checked_add(1) == Some(term));
                (self.pre_vote && !told).then_some("skipped-pre-vote")
            }
            (Role::Leader, Role::Candidate) => (term != before_term).then_some("won-another-term"),
            (Role::Leader, Role::Follower) => Some("follower-to-leader"),
            (Role::Leader, Role::PreCandidate) => Some("pre-candidate-to-leader"),
            (Role::Leader, Role::Leader) => Some("leader-changed-term"),
        };
        let Some(rule) = rule else {
            return may_campaign(ghost, step, role, term);
        };
        let message = format!(
            "n{} went straight from {} in term {before_term} to {} in term {term}.",
            step.node,
            before.name(),
            role.name()
        );
        Err(step.broken(INFO.name, rule, message).in_term(term))
    }
}

/// Checks that the node is a voter, if `role` requires that.
fn may_campaign(ghost: &Ghost, step: Step, role: Role, term: u64) -> PropertyResult {
    let node = ghost.node(step.node);
    let (Role::Candidate | Role::Leader, Some(active)) = (role, node.membership.told()) else {
        return Ok(());
    };
    let votes = |id| ghost.configurations.get(id).votes(step.node);
    // The node may consider several configurations uncommitted, especially after a restart.
    let committed = node.membership.at(node.commit).index;
    let mut undecided = node
        .membership
        .placed()
        .iter()
        .filter(|placed| placed.index >= committed);
    if votes(active) || undecided.any(|placed| votes(placed.id)) {
        return Ok(());
    }
    let message = format!(
        "n{} became {} in term {term}, but has no vote in its configuration, which has {}.",
        step.node,
        role.name(),
        ghost.configurations.get(active).named()
    );
    Err(step.broken(INFO.name, "not-a-voter", message).in_term(term))
}
