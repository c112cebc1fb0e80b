//! Selects the active mutant, or finds the mutants that a run infects. This file is a crate of the mutated workspace,
//! not a module of the tool.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicBool, AtomicU8, Ordering::Relaxed};

/// An upper bound on the number of mutants.
const MUTANTS_MAX: usize = 1 << 13;
/// The state of a site whose mutants are not all infected yet. Any other state is the result of [`at`].
const PROBED: u8 = u8::MAX;

/// The state of each site, under the number of its first mutant.
static SITES: [AtomicU8; MUTANTS_MAX] = [const { AtomicU8::new(0) }; MUTANTS_MAX];
static INFECTED: [AtomicBool; MUTANTS_MAX] = [const { AtomicBool::new(false) }; MUTANTS_MAX];
static IN_PROBE: AtomicBool = AtomicBool::new(false);

/// Returns the 1-based index of the active mutant among the `count` starting at `first`, or 0 if none is active.
///
/// `differs` tells whether the mutant with a 0-based index would behave differently here and now. It is an `Fn`, so the
/// compiler rejects a probe that would change the run.
#[inline(always)]
pub fn at(first: usize, count: usize, differs: impl Fn(usize) -> bool) -> u8 {
    match SITES[first].load(Relaxed) {
        PROBED => {
            probe(first, count, &differs);
            0
        }
        which => which,
    }
}

#[cold]
#[inline(never)]
fn probe(first: usize, count: usize, differs: &dyn Fn(usize) -> bool) {
    if IN_PROBE.load(Relaxed) {
        return;
    }
    IN_PROBE.store(true, Relaxed);
    let mutants = &INFECTED[first..first + count];
    for (which, infected) in mutants
        .iter()
        .enumerate()
        .filter(|(_, infected)| !infected.load(Relaxed))
    {
        infected.store(
            catch_unwind(AssertUnwindSafe(|| differs(which))).unwrap_or(true),
            Relaxed,
        );
    }
    if mutants.iter().all(|infected| infected.load(Relaxed)) {
        SITES[first].store(0, Relaxed);
    }
    IN_PROBE.store(false, Relaxed);
}

/// Activates a mutant, given as its site and its number. With `is_probed`, the other sites are probed.
pub fn select(mutant: Option<(usize, usize)>, is_probed: bool) {
    let state = if is_probed { PROBED } else { 0 };
    SITES.iter().for_each(|site| site.store(state, Relaxed));
    INFECTED.iter().for_each(|infected| infected.store(false, Relaxed));
    if let Some((first, number)) = mutant {
        SITES[first].store((number - first + 1) as u8, Relaxed);
    }
}

/// Returns the mutants that would have behaved differently since [`select`], in ascending order.
pub fn infected() -> Vec<usize> {
    (0..MUTANTS_MAX)
        .filter(|number| INFECTED[*number].load(Relaxed))
        .collect()
}
