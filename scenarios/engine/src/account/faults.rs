//! Names the kinds of fault that had no effect in any run. A pass says nothing about them.

use crate::tally::Tally;
use simulator::Domain;
use simulator::FaultClass::{
    self, BitRot, DiskFull, Duplicate, Loss, LostWrite, LyingSync, MisdirectedWrite, OneWayPartition, Partition, Pause,
    Reorder, Replay, Restart, SyncError, TornWrite, UnreadableSector, Wipe,
};
use simulator::internal::call::CallEffect;
use squall_base::names::intern;
use squall_base::plain;
use squall_run::binding::traits_of;
use squall_run::call_table::CallRow;
use squall_run::run::activity::{Basis, Counter};
use squall_scenario::scenario::{FaultKind, Scenario};

/// The kinds, each with the classes that count as it. They are coarse, so that the list stays short.
const KINDS: [(&str, &[FaultClass]); 10] = [
    ("lost messages", &[Loss]),
    ("duplicated messages", &[Duplicate, Replay]),
    ("reordering", &[Reorder]),
    ("partitions", &[Partition, OneWayPartition]),
    ("pauses", &[Pause]),
    ("restarts", &[Restart]),
    ("lost writes", &[LostWrite, TornWrite]),
    ("disk errors", &[SyncError]),
    ("full disks", &[DiskFull]),
    (
        "damaged disks",
        &[LyingSync, BitRot, UnreadableSector, MisdirectedWrite, Wipe],
    ),
];

const OF_CLOCKS: &str = "clock faults";
const AT_CALLS: &str = "faults at calls";

/// Returns the kinds of fault that none of the tallied runs had.
pub fn list_unapplied_faults(tally: &Tally) -> Vec<&'static str> {
    let calls = CallRow::list(&tally.activity);
    let pairs = || calls.iter().flat_map(|row| &row.effects);
    let mut unapplied = Vec::new();
    for (kind, classes) in KINDS {
        let is_struck = pairs().any(|(effect, count)| *count > 0 && is_like(*effect, classes));
        if !is_struck && is_silent(classes, tally) {
            unapplied.push(kind);
        }
    }
    let mut of_clocks = FaultClass::ALL
        .into_iter()
        .filter(|class| class.domain() == Domain::Clock);
    if of_clocks.all(|class| tally.exposure.count(class) == 0) {
        unapplied.push(OF_CLOCKS);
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
    // Only the processes of a system file have pairs.
    if pairs().next().is_some() && is_silent(&[FaultClass::Call], tally) {
        unapplied.push(AT_CALLS);
    }
    for (volume, ..) in Basis::SparedVolume.list(&tally.activity) {
        unapplied.push(intern(&name_volume_faults(volume)));
    }
    unapplied
}

/// Names the faults that cannot reach a volume which several machines use.
pub(super) fn name_volume_faults(volume: &str) -> String {
    format!("disk faults and power cuts on the volume \"{}\"", plain::line(volume))
}

/// Returns the kinds of `[[fault]]` that the scenarios have, and that had no effect in any run. There is one tally for
/// each scenario, and `total` is their sum.
pub fn list_idle_faults(scenarios: &[Scenario], tallies: &[Tally], total: &Tally) -> Vec<FaultKind> {
    let mut idle: Vec<FaultKind> = Vec::new();
    let mut effective = Vec::new();
    let mut draws_faults = false;
    for (scenario, tally) in scenarios.iter().zip(tallies) {
        draws_faults |= scenario.swarm.is_some() || traits_of(scenario.known.system).has_real_servers;
        for (fault, runs) in scenario.faults.iter().zip(&tally.runs_with_effect) {
            if *runs > 0 {
                effective.push(fault.kind.name());
            } else if idle.iter().all(|kind| kind.name() != fault.kind.name()) {
                idle.push(fault.kind);
            }
        }
    }
    // A fault that a swarm or a mix has drawn shows only in the counts of its classes.
    let may_have_been_drawn = |kind: &FaultKind| draws_faults && !is_silent(kind.describe().classes, total);
    idle.retain(|kind| !effective.contains(&kind.name()) && !may_have_been_drawn(kind));
    idle
}

/// Returns the coarse kinds that no run had, and then the name of each of the `idle` faults that is of none of them.
pub fn list_untested_faults(idle: &[FaultKind], total: &Tally) -> Vec<&'static str> {
    let mut untested = list_unapplied_faults(total);
    for kind in idle {
        let class = kind.describe().classes.first().copied();
        if class
            .and_then(find_coarse_kind)
            .is_none_or(|coarse| !untested.contains(&coarse))
        {
            untested.push(kind.name());
        }
    }
    untested
}

fn find_coarse_kind(class: FaultClass) -> Option<&'static str> {
    match class {
        FaultClass::Call => Some(AT_CALLS),
        _ if class.domain() == Domain::Clock => Some(OF_CLOCKS),
        _ => Some(KINDS.iter().find(|(_, classes)| classes.contains(&class))?.0),
    }
}

fn is_silent(classes: &[FaultClass], tally: &Tally) -> bool {
    classes.iter().all(|class| tally.exposure.count(*class) == 0)
}

/// Returns whether a strike at a call does to a process what one of these classes does.
fn is_like(effect: CallEffect, classes: &[FaultClass]) -> bool {
    match effect {
        CallEffect::IoError => classes.contains(&SyncError),
        CallEffect::NoSpace => classes.contains(&DiskFull),
        _ => effect.kills() && classes.contains(&Restart),
    }
}
