//! Names the kinds of fault that had no effect in any run. A pass says nothing about them.

use crate::tally::Tally;
use simulator::Domain;
use simulator::FaultClass::{
    self, BitRot, DiskFull, Duplicate, Loss, LostWrite, LyingSync, MisdirectedWrite, OneWayPartition, Partition, Pause,
    Reorder, Replay, Restart, SyncError, TornWrite, UnreadableSector, Wipe,
};
use squall_run::run::activity::Counter;

/// The kinds, each with the classes that count as it. They are coarse, so that the list stays short.
const KINDS: [(&str, &[FaultClass]); 9] = [
    ("lost messages", &[Loss]),
    ("duplicated messages", &[Duplicate, Replay]),
    ("reordering", &[Reorder]),
    ("partitions", &[Partition, OneWayPartition]),
    ("pauses", &[Pause]),
    ("restarts", &[Restart]),
    ("lost writes", &[LostWrite, TornWrite]),
    ("disk errors", &[SyncError, DiskFull]),
    (
        "damaged disks",
        &[LyingSync, BitRot, UnreadableSector, MisdirectedWrite, Wipe],
    ),
];

/// Returns the kinds of fault that none of the tallied runs had.
pub fn list_unapplied_faults(tally: &Tally) -> Vec<&'static str> {
    let mut unapplied = Vec::new();
    for (kind, classes) in KINDS {
        if classes.iter().all(|class| tally.exposure.count(*class) == 0) {
            unapplied.push(kind);
        }
    }
    let mut of_clocks = FaultClass::ALL
        .into_iter()
        .filter(|class| class.domain() == Domain::Clock);
    if of_clocks.all(|class| tally.exposure.count(class) == 0) {
        unapplied.push("clock faults");
    }
    // Results stored by an older release lack the counts both of requests and of sizes. So a zero for requests
    // can be trusted only if every run has counted its size.
    let runs_with_counts: u64 = Counter::Size.list(&tally.activity).map(|(_, runs)| runs).sum();
    let of_requests = [
        ("late requests", tally.exposure.late_requests),
        ("duplicated requests", tally.exposure.duplicated_requests),
    ];
    for (kind, count) in of_requests {
        if runs_with_counts == tally.runs && count == 0 {
            unapplied.push(kind);
        }
    }
    unapplied
}
