//! A leader's view of its members' progress is accurate (Raft figure 2: `matchIndex`, `nextIndex`).
//!
//! - The match index never decreases, unless the leader resets its tracking because the member was removed and added
//!   again or lost its disk.
//! - The next index is above the match index.
//! - The member's disk holds the leader's log up to the match index.
//!
//! The last rule exempts a member in a later term than the leader, which may have truncated entries it acknowledged. It
//! also exempts a member whose disk was damaged until the leader starts tracking it anew.

use super::PropertyInfo;
use super::ghost::{Ghost, Log};
use super::names::{describe_entry, ends_at};
use super::violation::{PropertyResult, Step};

pub const INFO: PropertyInfo = PropertyInfo {
    name: "leader-progress",
    about: "a leader's match index of a member only rises, is below the next index, and is what the member's disk holds",
    source: "Raft figure 2; CCF MonotonicMatchIndexProp; Schultz 2022, AsyncRaft H_LeaderMatchIndexValid",
};

/// A leader's view of one member's progress.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct ProgressView {
    pub member: u32,
    pub acquaintance: u64,
    pub match_index: u64,
    pub next_index: u64,
}

/// Tracks each leader's latest view of each member.
#[derive(Clone, Debug, Default, Hash)]
pub struct LeaderProgress {
    /// Indexed by leader: its term and its view of its members.
    beliefs: Vec<(u64, Vec<ProgressView>)>,
    /// The nodes whose disks were damaged.
    damaged: Vec<u32>,
    /// The leaders that have started tracking a damaged member anew since its last damage, each with that member.
    met_anew: Vec<(u32, u32)>,
}

impl LeaderProgress {
    /// Records that the node's disk lost or corrupted durable data.
    pub fn damaged(&mut self, step: Step) {
        self.damaged.push(step.node);
        self.met_anew.retain(|(_, member)| *member != step.node);
    }

    /// Checks the leader's updated view of a member.
    pub fn believed(&mut self, ghost: &Ghost, step: Step, belief: ProgressView) -> PropertyResult {
        let node = ghost.node(step.node);
        if !node.leads_now() {
            return Ok(());
        }
        let ProgressView {
            member,
            match_index,
            next_index,
            ..
        } = belief;
        let before = self.replace(step.node, node.role_term, belief);
        if before.is_none() && match_index == 0 && self.is_exempt(step.node, member) {
            self.met_anew.push((step.node, member));
        }
        let fell = before.filter(|before| before.match_index > match_index);
        let (rule, message) = if let Some(before) = fell {
            let message = format!(
                "lowered its match index for n{member} from {} to {match_index}.",
                before.match_index
            );
            ("match-fell", message)
        } else if next_index <= match_index {
            let message = format!(
                "would send n{member} entry {next_index} next, although it has acknowledged entry {match_index}."
            );
            ("next-not-above-match", message)
        } else if !self.holds(ghost, step, member, match_index) {
            let disk = ghost.nodes().nth(member as usize).map(|(_, peer)| &peer.durable_log);
            let held = match (disk, node.log.mark(match_index)) {
                (Some(disk), Some(mark)) => describe_entry(disk, match_index, mark),
                (Some(disk), None) if disk.last() >= match_index => "is not the leader's".to_owned(),
                _ => ends_at(disk.map_or(0, Log::last)),
            };
            let message = format!(
                "believes that n{member} has its log on disk up to entry {match_index}, but the log on that disk {held}."
            );
            ("match-not-durable", message)
        } else {
            return Ok(());
        };
        let message = format!("n{}, leader of term {}, {message}", step.node, node.role_term);
        let violation = step.broken(INFO.name, rule, message);
        let violation = violation.in_term(node.role_term).at_index(match_index);
        Err(violation.with_nodes([member]))
    }

    /// Returns whether the leader may still rely on what `member` acknowledged before its disk was damaged.
    fn is_exempt(&self, leader: u32, member: u32) -> bool {
        self.damaged.contains(&member) && !self.met_anew.contains(&(leader, member))
    }

    /// Stores `belief`, and returns the previous one if it has the same term and `acquaintance`.
    fn replace(&mut self, leader: u32, term: u64, belief: ProgressView) -> Option<ProgressView> {
        let place = leader as usize;
        if place >= self.beliefs.len() {
            self.beliefs.resize(place + 1, (0, Vec::new()));
        }
        let (known_term, beliefs) = &mut self.beliefs[place];
        if *known_term != term {
            *known_term = term;
            beliefs.clear();
        }
        match beliefs.iter_mut().find(|known| known.member == belief.member) {
            Some(known) => {
                let before = std::mem::replace(known, belief);
                Some(before).filter(|before| before.acquaintance == belief.acquaintance)
            }
            None => {
                beliefs.push(belief);
                None
            }
        }
    }

    /// Returns whether the disk of `member` holds the leader's log up to `index`. Always true for a member in a later
    /// term, which may have truncated acknowledged entries, and for one whose damage the leader cannot know of.
    pub fn holds(&self, ghost: &Ghost, step: Step, member: u32, index: u64) -> bool {
        let leader = ghost.node(step.node);
        let Some((_, peer)) = ghost.nodes().nth(member as usize) else {
            return index == 0;
        };
        let moved_on = peer.term.max(peer.durable.term) > leader.role_term;
        if index == 0 || moved_on || self.is_exempt(step.node, member) {
            return true;
        }
        let mark = leader.log.mark(index);
        let below = index < leader.snapshot;
        let mark = mark.or_else(|| ghost.committed_mark(index).filter(|_| below));
        mark.is_some_and(|mark| peer.durable_log.holds(index, mark))
    }
}
