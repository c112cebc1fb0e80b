//! One configuration change at a time (Raft §6; thesis §4.1 and §4.3).
//!
//! A leader appends a configuration only when
//!
//! - it has committed an entry of its own term, because until then an earlier leader's change that it does not know of
//!   may still win (the single-server membership bug that Ongaro reported in 2015); and
//! - the previous configuration in its log is committed, so a joint configuration is left only once committed, and at
//!   most one is uncommitted.
//!
//! The first entry of a log may also be a configuration, with which the first leader records the founding members.
//!
//! An append may be reported before the commit that permits it within the same event, so the check is deferred to the
//! end of the event. `quorum-overlap` checks the contents of the new configuration. A leader is not responsible for
//! uncommitted configurations that it inherits, however many there are.

use super::PropertyInfo;
use super::configuration::ConfigurationEntry;
use super::ghost::Ghost;
use super::violation::{PropertyResult, Step};

pub const INFO: PropertyInfo = PropertyInfo {
    name: "one-change-at-a-time",
    about: "a leader appends a configuration only after the previous configuration and an entry of its own term are \
            committed",
    source: "Raft section 6; thesis sections 4.1 and 4.3; Ongaro 2015, bug in single-server membership changes",
};

const BEFORE_OWN_TERM: &str = "before-own-term";

/// A configuration that a leader appended before the commit that permits it.
#[derive(Clone, Copy, Debug, Hash)]
struct PendingChange {
    step: Step,
    term: u64,
    index: u64,
    before: ConfigurationEntry,
}

/// The changes in the current event that are not yet permitted.
#[derive(Clone, Debug, Default, Hash)]
pub struct OneChangeAtATime {
    open: Vec<PendingChange>,
}

impl OneChangeAtATime {
    /// Records that the node is appending a configuration at `index`. `before` is the previous one.
    pub fn appended(&mut self, ghost: &Ghost, step: Step, index: u64, before: ConfigurationEntry) {
        let node = ghost.node(step.node);
        if !node.leads() || index == 1 {
            return;
        }
        let change = PendingChange {
            step,
            term: node.role_term,
            index,
            before,
        };
        if missing(ghost, &change).is_some() {
            self.open.push(change);
        }
    }

    /// Runs the checks deferred by events before `event`.
    #[inline]
    pub fn settle(&mut self, ghost: &Ghost, event: u64) -> PropertyResult {
        if self.open.is_empty() {
            return Ok(());
        }
        std::hint::cold_path();
        if self.open[0].step.at.event == event {
            return Ok(());
        }
        let verdict = self.at_rest(ghost);
        self.open.clear();
        verdict
    }

    /// Runs the remaining deferred checks. No event may be in progress.
    #[cold]
    pub fn at_rest(&self, ghost: &Ghost) -> PropertyResult {
        self.open.iter().try_for_each(|change| permitted(ghost, change))
    }
}

/// Returns the rule that the change violates, if any.
fn missing(ghost: &Ghost, change: &PendingChange) -> Option<&'static str> {
    let node = ghost.node(change.step.node);
    let committed_term = node.log.mark(node.commit).map(|mark| mark.term);
    if committed_term.is_none_or(|term| term < change.term) {
        Some(BEFORE_OWN_TERM)
    } else if node.commit >= change.before.index {
        None
    } else if ghost.configurations.get(change.before.id).is_joint() {
        Some("left-uncommitted-joint")
    } else {
        Some("second-uncommitted-change")
    }
}

fn permitted(ghost: &Ghost, change: &PendingChange) -> PropertyResult {
    let Some(rule) = missing(ghost, change) else {
        return Ok(());
    };
    let PendingChange {
        step,
        term,
        index,
        before,
    } = *change;
    let commit = ghost.node(step.node).commit;
    let missing = match rule {
        BEFORE_OWN_TERM => "an entry of its own term".to_owned(),
        _ => format!("the configuration at entry {}", before.index),
    };
    let message = format!(
        "n{}, leader of term {term}, appended a configuration at entry {index} before it had committed {missing}; its \
         commit index is {commit}.",
        step.node
    );
    let violation = step.broken(INFO.name, rule, message).in_term(term);
    Err(violation.at_index(index).about_entries([before.index]))
}
