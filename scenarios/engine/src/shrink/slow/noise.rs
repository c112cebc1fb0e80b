//! Removes the *noise* of a slow run: the decisions about delays, losses and partial reads, and the busy mode.

use super::Evidence;
use super::stretches::add_slack;
use crate::capsule::Capsule;
use crate::shrink::change::{Edit, edits_of, with_decisions};
use simulator::internal::delays::find_hold_interval;
use simulator::{DecisionIndex, DecisionScope, NodeId, Subject, Topic};
use squall_scenario::scenario::SettingValue;
use std::sync::Arc;

/// For how many files, and for how many unsynced changes of each, a loss is proposed.
const LOSSES_MAX: u32 = 32;
/// For how many syncs of a node a duration is proposed.
const SYNCS_MAX: u32 = 256;

/// Removes all noise, or else only that of threads.
pub(in crate::shrink) fn less_noise(evidence: &Evidence<'_>) -> Vec<Edit> {
    let capsule = evidence.capsule;
    let mut candidates = vec![without_noise(capsule), without_noise_of_threads(capsule)];
    candidates.retain(|candidate| candidate != capsule);
    for candidate in &mut candidates {
        add_slack(candidate);
    }
    edits_of(candidates)
}

/// Keeps only the holds, and the decisions that are made once for a crash, a fault or a process.
pub(super) fn without_noise(capsule: &Capsule) -> Capsule {
    with_decisions(&without_noise_of_threads(capsule), |subject| {
        use Topic::{Clock, Damage, Fate, File, Process, Rename, SyncError, Target, WriteOrder};
        let is_rare = matches!(
            subject.topic,
            Clock | Damage | Fate | File | Process | Rename | SyncError | Target | WriteOrder
        );
        is_rare || find_hold_interval(subject).is_some()
    })
}

/// Switches off the delays of threads, partial reads and their kin.
fn without_noise_of_threads(capsule: &Capsule) -> Capsule {
    let mut quiet = with_decisions(capsule, |subject| {
        // On a link, two of these topics are about messages.
        let is_of_machine = matches!(subject.scope, DecisionScope::One(_));
        !(is_of_machine && matches!(subject.topic, Topic::OwnWork | Topic::Replay | Topic::Frame))
    });
    for (at, setting, value) in capsule.scenario.settings.each(&capsule.scenario.known) {
        if setting.is_noise() && matches!(value, SettingValue::Number(_)) {
            quiet.scenario.settings.set(at, SettingValue::Number(0));
        }
    }
    quiet
}

/// Lets every sync take its longest usual time, so that a crash most surely comes while data is unsynced.
pub(super) fn slow_down_syncs(capsule: &mut Capsule) {
    let longest = capsule.scenario.disk.sync.max_ns;
    let nodes = capsule.size().nodes;
    let decisions = Arc::make_mut(&mut capsule.run_plan.decisions);
    for node in (0..nodes).map(NodeId) {
        let subject = Subject {
            topic: Topic::Sync,
            scope: node.into(),
        };
        decisions.extend((0..SYNCS_MAX).map(|number| (subject, number, longest)));
    }
}

/// Lists the subjects under which a power cut has lost unsynced writes or changes of directories.
pub(super) fn list_losses(capsule: &Capsule) -> Vec<Subject> {
    let subjects = capsule.run_plan.decisions.iter().map(|(subject, ..)| subject);
    let is_loss = |subject: &Subject| {
        matches!(subject.topic, Topic::Fate | Topic::Rename) && matches!(subject.scope, DecisionScope::One(_))
    };
    checker::internal::sort::distinct(subjects.filter(is_loss))
}

/// Lets every power cut lose all unsynced writes, if one has lost any, and likewise the changes of directories.
///
/// The recorded losses are numbered by file and by crash, so they miss their writes once an earlier crash is gone.
pub(super) fn lose_unsynced_data(capsule: &mut Capsule) {
    let losses = list_losses(capsule);
    let decisions = Arc::make_mut(&mut capsule.run_plan.decisions);
    for subject in losses {
        for number in 0..LOSSES_MAX {
            decisions.extend((0..LOSSES_MAX).map(|index| (subject, DecisionIndex { number, index }, 1)));
        }
    }
}
