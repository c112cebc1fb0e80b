//! Leases are disjoint: while a leader may serve reads locally, no leader of a different term may do so or commit
//! (thesis §6.4.1).
//!
//! All times are true time, which no node can read. The harness converts each lease's expiry from the leader's clock,
//! so this catches clocks that drift more than leases allow. A lease counts from when it is reported until it expires,
//! as long as its node is up and leads the same term. A paused node counts, because it may serve a read as soon as it
//! resumes. `read-freshness` checks what reads actually see.

use super::PropertyInfo;
use super::ghost::Ghost;
use super::violation::{PropertyResult, Step, span};

pub const INFO: PropertyInfo = PropertyInfo {
    name: "lease-disjointness",
    about: "while a leader's lease lasts, nobody else has one and no leader of a later term commits",
    source: "thesis section 6.4.1; Moraru, Andersen and Kaminsky 2014, Paxos quorum leases",
};

/// A node's most recent lease.
#[derive(Clone, Copy, Debug, Default, Hash)]
struct Lease {
    term: u64,
    until: u64,
}

/// The leases of all nodes.
#[derive(Clone, Debug, Default, Hash)]
pub struct LeaseDisjointness {
    /// Indexed by node.
    leases: Vec<Lease>,
    /// The latest expiry of any lease so far. After it, there is nothing to check.
    end: u64,
}

impl LeaseDisjointness {
    /// Records and checks a lease that lets the node serve reads locally until `until`.
    pub fn held(&mut self, ghost: &Ghost, step: Step, until: u64) -> PropertyResult {
        let node = ghost.node(step.node);
        let term = node.role_term;
        let place = step.node as usize;
        if place >= self.leases.len() {
            self.leases.resize(place + 1, Lease::default());
        }
        self.leases[place] = Lease { term, until };
        if until <= step.at.time {
            return Ok(());
        }
        let other = self.valid(ghost, step.at.time).find(|(other, _)| *other != step.node);
        self.end = self.end.max(until);
        let committed = ghost.committed(ghost.committed_last());
        let later = committed
            .map(|committed| committed.leader_term)
            .filter(|later| *later > term);
        let (rule, message) = if !node.leads_now() {
            let (role, now) = (node.role.name(), node.term);
            (
                "not-the-leader",
                format!(
                    "n{}, a {role} in term {now}, holds a lease without being the leader.",
                    step.node
                ),
            )
        } else if let Some((other, lease)) = other {
            let message = format!(
                "n{} holds a lease of term {term} {} while n{other} holds one of term {} {}.",
                step.node,
                describe_end(until),
                lease.term,
                describe_end(lease.until)
            );
            ("two-leases", message)
        } else if let Some(later) = later {
            let message = format!(
                "n{} holds a lease of term {term} {}, although the leader of term {later} has committed entry {}.",
                step.node,
                describe_end(until),
                ghost.committed_last()
            );
            ("lease-after-a-later-commit", message)
        } else {
            return Ok(());
        };
        let violation = step.broken(INFO.name, rule, message).in_term(term);
        Err(violation.with_nodes(other.map(|(other, _)| other)))
    }

    /// Records that the node gave up its lease.
    pub fn dropped(&mut self, step: Step) {
        if let Some(lease) = self.leases.get_mut(step.node as usize) {
            *lease = Lease::default();
        }
    }

    /// Checks that no lease of an earlier term is valid when a leader advances its commit index.
    #[inline]
    pub fn committed(&self, ghost: &Ghost, step: Step) -> PropertyResult {
        if step.at.time >= self.end || !ghost.node(step.node).leads() {
            return Ok(());
        }
        let term = ghost.node(step.node).role_term;
        let earlier = self.valid(ghost, step.at.time).find(|(_, lease)| lease.term < term);
        let Some((holder, lease)) = earlier else {
            return Ok(());
        };
        let message = format!(
            "n{}, leader of term {term}, committed entries at {} while n{holder} held a lease of term {} {}.",
            step.node,
            span(step.at.time),
            lease.term,
            describe_end(lease.until)
        );
        let violation = step.broken(INFO.name, "commit-under-a-lease", message);
        Err(violation.in_term(term).with_nodes([holder]))
    }

    /// Returns the node that holds a valid lease of `term` at `time`, if any.
    pub fn holder(&self, ghost: &Ghost, term: u64, time: u64) -> Option<u32> {
        let (holder, _) = self.valid(ghost, time).find(|(_, lease)| lease.term == term)?;
        Some(holder)
    }

    /// The leases that are valid at `time`.
    fn valid<'a>(&'a self, ghost: &'a Ghost, time: u64) -> impl Iterator<Item = (u32, Lease)> + 'a {
        (0..).zip(self.leases.iter().copied()).filter(move |(holder, lease)| {
            let node = ghost.node(*holder);
            lease.until > time && node.leads_now() && node.role_term == lease.term
        })
    }
}

/// Says when a lease ends. One on a clock that stands still never does.
fn describe_end(until: u64) -> String {
    /// Over a century, in nanoseconds. Only a saturated sum is that late.
    const NEVER: u64 = 1 << 62;
    match until {
        NEVER.. => "that never expires".to_owned(),
        _ => format!("until {}", span(until)),
    }
}
