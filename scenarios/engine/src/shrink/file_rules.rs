//! Finds out which rules of the file system a failure needs.
//!
//! A failing run's report lists the rules that had an effect in it, and most of those are bystanders. So each is turned
//! off in turn, with the setting that a user would take, and stays off if the run still fails in the same way. The
//! least common go first: a run that fails without them shows a bug that ext4 would bring out too.
//!
//! No rule is named if a server itself has crashed, since no file system excuses that.

use crate::capsule::{Capsule, is_same_failure};
use simulator::internal::volume::FileRule;
use simulator::{DiskFault, FaultAction, Ratio};
use squall_run::binding::traits_of;
use squall_run::run::{RunOptions, RunReport, describe_file_rule};
use squall_run::verdict::{Failure, FailureKind, UNDECIDED};
use squall_run::watchdog::{self, PoolOptions};
use std::sync::atomic::AtomicBool;

/// Returns the lines of a report on the rules that a capsule's failure needs. There are none if its run has met no
/// rule, or if the check is interrupted.
pub fn describe_needed_rules(capsule: &Capsule, interrupted: &AtomicBool) -> Vec<String> {
    // No rule explains that a check was too hard, and each run would use up its whole budget.
    if capsule.signature() == Some(UNDECIDED) {
        return Vec::new();
    }
    let traits = traits_of(capsule.scenario.known.system);
    let capsule = capsule.clone();
    let found = watchdog::watch(PoolOptions::new(interrupted), move || find_needed(capsule), |_| {});
    let Ok(Some((needed, failure))) = found else {
        return Vec::new();
    };
    if needed.is_empty() {
        return vec!["it needs no rule of the file system: it also fails with those turned off".to_owned()];
    }
    // The report of a server's crash names no setting that would hide it, and these lines follow suit.
    let names_settings = !(failure.is_crash() && traits.must_survive_any_disk);
    let mut lines: Vec<String> = needed
        .iter()
        .map(|rule| format!("it needs: {}", describe_file_rule(*rule, names_settings)))
        .collect();
    lines.push(if needed.iter().all(|rule| rule.is_of_ext4()) {
        "so it can happen on ext4 with its default options".to_owned()
    } else if !names_settings {
        "so this run is unlikely on ext4 with its default options, but another may not be".to_owned()
    } else {
        "so this run is unlikely on ext4 with its default options, but another may not be: turn off the rules that \
         ext4 lacks, and sweep again"
            .to_owned()
    });
    lines
}

/// Returns the rules with the failure that needs them, or `None` if the run has met no rule.
fn find_needed(mut capsule: Capsule) -> Option<(Vec<FileRule>, Failure)> {
    let report = capsule.run(RunOptions::default());
    let mut met = report.file_rules;
    let failure = report.failure?;
    // No rule can excuse a failure of another kind.
    let is_bug = matches!(
        failure.kind,
        FailureKind::Safety | FailureKind::Liveness | FailureKind::Panic
    );
    if met.is_empty() || !is_bug {
        return None;
    }
    let mut needed = Vec::new();
    for rule in FileRule::ALL {
        // Turning one rule off may bring in a later one, as when a write is lost in place of torn.
        if !met.contains(&rule) {
            continue;
        }
        let unneeded = FileRule::ALL
            .into_iter()
            .filter(|other| *other < rule && !needed.contains(other));
        match fail_without(turn_off(capsule.clone(), rule), unneeded.collect(), &failure) {
            Some(milder) => (capsule, met) = milder,
            None => needed.push(rule),
        }
    }
    Some((needed, failure))
}

/// Returns the capsule and the rules that it meets, if it fails like `original` without any in `unneeded`. The run
/// goes on past the original failure, and may meet one of them for the first time there.
fn fail_without(
    mut capsule: Capsule,
    mut unneeded: Vec<FileRule>,
    original: &Failure,
) -> Option<(Capsule, Vec<FileRule>)> {
    loop {
        let RunReport {
            failure, file_rules, ..
        } = capsule.run(RunOptions::default());
        let failure = failure?;
        if !is_same_failure(
            (&failure.signature, &failure.message),
            (&original.signature, &original.message),
        ) {
            return None;
        }
        let Some(index) = unneeded.iter().position(|rule| file_rules.contains(rule)) else {
            return Some((capsule, file_rules));
        };
        capsule = turn_off(capsule, unneeded.remove(index));
    }
}

fn turn_off(mut capsule: Capsule, rule: FileRule) -> Capsule {
    let disk = &mut capsule.scenario.disk;
    let model = &mut disk.model;
    match rule {
        FileRule::TornSector => model.tear_sectors = false,
        FileRule::OwnSync => model.directory_sync = false,
        FileRule::ReplacedWithoutData => model.safe_replace = true,
        FileRule::ListingOrder => model.ordered_listings = true,
        FileRule::RangeSync => model.range_sync = true,
        FileRule::Phantom => model.phantom = Ratio::ZERO,
        FileRule::GrownWithoutData => model.safe_append = true,
        FileRule::Reordered => disk.reorder_ppm = 0,
        FileRule::Torn => disk.torn_ppm = 0,
        FileRule::Unsynced => disk.lost_ppm = 0,
        FileRule::FailedSync => {
            disk.error_ppm = 0;
            shorten_faults(&mut capsule, |fault| matches!(fault, DiskFault::Error { .. }));
        }
        FileRule::NoSpace => shorten_faults(&mut capsule, |fault| matches!(fault, DiskFault::Full { .. })),
    }
    capsule
}

/// Makes the `chosen` faults last for no time. To remove them would shift the faults that follow an event by count.
fn shorten_faults(capsule: &mut Capsule, chosen: fn(&DiskFault) -> bool) {
    for scheduled in &mut capsule.run_plan.faults {
        if let FaultAction::Disk { fault, .. } = &mut scheduled.action
            && chosen(fault)
            && let DiskFault::Error { lasts } | DiskFault::Full { lasts } = fault
        {
            lasts.0 = 0;
        }
    }
}
