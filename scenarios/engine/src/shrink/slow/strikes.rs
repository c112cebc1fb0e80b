//! Keeps one strike at a call, or a few, and lets it hit the first such call of the run.
//!
//! An excerpt keeps the few hundred milliseconds around a fault. But a program makes a call when its own work has come
//! that far, which may take seconds from the start. So these edits leave the run enough time for that, and leave the
//! operations where they are.

use super::episodes::{Episode, list_episodes, rank_suspects};
use super::{Evidence, holds, noise, timeline};
use crate::capsule::Capsule;
use crate::shrink::change::{Edit, MILLISECOND, changed};
use crate::shrink::periods::Period;
use checker::internal::sort;
use simulator::FaultAction;

/// So many strikes are tried alone, and fewer together with their neighbours.
const SUSPECTS_MAX: usize = 12;
const CHAIN_LENGTHS: [usize; 3] = [1, 2, 4];
/// The time that a run gets beyond the recorded waits of its strikes, in nanoseconds.
const MARGIN: u64 = 1_000 * MILLISECOND;

/// Keeps only the likeliest strikes. The best guess is also tried where it was, since it may need a long past.
pub(in crate::shrink) fn sooner_strikes(evidence: &Evidence<'_>) -> Vec<Edit> {
    let mut episodes = list_episodes(evidence);
    for episode in &mut episodes {
        episode.periods.retain(Period::is_strike);
    }
    episodes.retain(|episode| !episode.periods.is_empty());
    let suspects = rank_suspects(evidence.capsule, &episodes, &evidence.list_named());
    let mut chains: Vec<(usize, &[Episode])> = Vec::new();
    for (rank, &suspect) in suspects.iter().enumerate() {
        for length in CHAIN_LENGTHS
            .into_iter()
            .filter(|length| (rank + 1) * length <= SUSPECTS_MAX)
        {
            // A kill leads to the calls of a recovery, and so to the strike after it. Or the suspect is that strike.
            let firsts = [Some(suspect), (suspect + 1).checked_sub(length).filter(|_| length > 1)];
            for chain in firsts
                .into_iter()
                .flatten()
                .filter_map(|it| episodes.get(it..it + length))
            {
                chains.push(((rank + 1) * length, chain));
            }
        }
    }
    sort::by_any_key(&mut chains, |(rank, _)| *rank);
    let mut edits: Vec<Edit> = Vec::new();
    for (place, (_, chain)) in chains.into_iter().enumerate() {
        let kept = Vec::from_iter(chain.iter().flat_map(|episode| episode.periods.clone()));
        let in_place = kept.clone();
        edits.push(Box::new(move |capsule| Some(move_to_start(capsule, &kept))));
        if place == 0 {
            edits.push(Box::new(move |capsule| {
                Some(changed(capsule, |capsule| timeline::keep_faults(capsule, &in_place)))
            }));
        }
    }
    edits
}

/// `kept` is in the order of the hits.
fn move_to_start(capsule: &Capsule, kept: &[Period]) -> Capsule {
    let saved = capsule.run_plan.faults[kept[0].index].at.0;
    let end = kept.iter().map(|period| period.until).max().unwrap_or(saved) - saved;
    let moved = changed(capsule, |capsule| {
        timeline::keep_faults(capsule, kept);
        for fault in &mut capsule.run_plan.faults {
            if let FaultAction::Call(_) = fault.action {
                fault.at.0 = fault.at.0.saturating_sub(saved);
            }
        }
        sort::by_any_key(&mut capsule.run_plan.faults, |fault| fault.at);
        // A strike has waited from one occurrence of its call to the next. The first often takes longer, as when a file
        // must be created before it can be truncated.
        let chaos = capsule.scenario.time.chaos_ns.min(2 * end + MARGIN);
        capsule.scenario.end_faults_at(chaos);
    });
    let mut steady = holds::without_holds(&noise::without_noise(&moved));
    noise::lose_unsynced_data(&mut steady);
    steady
}
