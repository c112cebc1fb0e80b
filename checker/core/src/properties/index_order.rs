//! The order of a node's indices, `snapshot ≤ applied ≤ commit ≤ last`, over a log without holes (Raft figure 2, §7).
//!
//! The check is stateless, and tests each part where it could break: `commit ≤ last` on commit, the snapshot on boot
//! and install, and holes on boot and append. `apply-order` checks `applied ≤ commit`, and `committed-immutable`
//! rejects truncation below the commit index.

use super::PropertyInfo;
use super::ghost::{Ghost, Log};
use super::names::ends_at;
use super::observation::EntryMark;
use super::violation::{PropertyResult, Step, Violation};

pub const INFO: PropertyInfo = PropertyInfo {
    name: "index-order",
    about: "snapshot <= applied <= commit <= last on every node, and no log has a hole",
    source: "Raft figure 2 and section 7; the log panics of etcd; openraft state ordering",
};

/// Checks that the node's new commit index is within its log.
pub fn committed(ghost: &Ghost, step: Step, index: u64) -> PropertyResult {
    let last = ghost.node(step.node).log.last();
    if index <= last {
        return Ok(());
    }
    let message = format!(
        "n{} moved its commit index to {index}, but its log {}.",
        step.node,
        ends_at(last)
    );
    let violation = step.broken(INFO.name, "commit-beyond-log", message);
    Err(violation.at_index(index).about_entries([last]))
}

/// Checks that `index` is the next index of `log`.
pub fn appended(step: Step, log: &Log, index: u64) -> PropertyResult {
    follows(step, log.last(), index)
}

/// Checks the snapshot and entries that the node is about to boot from.
pub fn booted(ghost: &Ghost, step: Step, snapshot: u64, entries: &[EntryMark]) -> PropertyResult {
    let committed = ghost.committed_last();
    if snapshot > committed {
        return Err(beyond_commit(step, "restarted from", snapshot, committed));
    }
    (snapshot..)
        .zip(entries)
        .try_for_each(|(last, entry)| follows(step, last, entry.index))
}

/// Checks that a snapshot about to be installed, in memory or on disk, covers only committed entries.
pub fn installed(ghost: &Ghost, step: Step, index: u64) -> PropertyResult {
    let committed = ghost.committed_last();
    if index <= committed {
        return Ok(());
    }
    Err(beyond_commit(step, "installed", index, committed))
}

#[cold]
fn beyond_commit(step: Step, how: &str, snapshot: u64, committed: u64) -> Box<Violation> {
    let node = step.node;
    let message = format!(
        "n{node} {how} a snapshot up to entry {snapshot}, but no node has committed entry {}.",
        committed + 1
    );
    step.broken(INFO.name, "snapshot-beyond-commit", message)
        .at_index(snapshot)
}

fn follows(step: Step, last: u64, index: u64) -> PropertyResult {
    if index == last + 1 {
        return Ok(());
    }
    let message = format!(
        "n{} has entry {index} where entry {} belongs, in memory or on disk.",
        step.node,
        last + 1
    );
    Err(step.broken(INFO.name, "hole-or-overlap", message).at_index(index))
}
