//! What the crashes of a node's processes and threads mean for its run.

use crate::node::run::Run;
use simulator::NodeId;
use squall_hosting::endings::{Cause, Crash, KEEPS_RUNNING, add_gaps, describe_crash, find_excuse};
use squall_hosting::incidents::Excuse;
use squall_linux::Kernel;
use squall_run::verdict::Failure;

/// Takes out the signal that has ended the first process. That is judged with the end of the node.
pub(super) fn take_death(crashes: &mut Vec<Crash>) -> Option<Crash> {
    crashes.pop_if(|crash| crash.child.is_none() && matches!(crash.cause, Cause::Signal(_)))
}

/// Returns the failure of a crash, unless it is excused. If the node `has_ended`, that end is counted in its place.
pub(super) fn judge(
    crash: &Crash,
    kernel: &Kernel,
    run: &Run,
    node: NodeId,
    follows_disk_error: bool,
    has_ended: bool,
) -> Option<Failure> {
    let name = run.network.name_of(node);
    if let Some(excuse) = find_excuse(crash, follows_disk_error) {
        if excuse != Excuse::DiskError || !has_ended {
            run.incidents().excuse(&name, excuse);
        }
        return None;
    }
    let mut failure = describe_crash(crash, &name);
    let checked = &run.cluster.as_cluster().scenario.expect.properties;
    if failure.property == KEEPS_RUNNING && !checked.contains(&failure.property) {
        return None;
    }
    if crash.gap.is_none() {
        add_gaps(&mut failure.details, &name, &kernel.describe_gaps());
    }
    Some(failure)
}
