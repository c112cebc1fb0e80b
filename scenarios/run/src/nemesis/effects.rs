//! Tracks which `[[fault]]` sections had an effect in a run.
//!
//! Planning or even applying a fault is not enough: a cut must stop a message, and a crash at a disk operation must
//! reach that operation. Cuts, holds and impairments are tracked individually by ID, and a `call` by its position. For
//! other kinds, we only know which injections were applicable and whether the run counted any effect of their class.

use litemap::LiteMap;
use simulator::{ClientOf, CutId, FaultAction, FaultClass, Process, SkipReason, World};
use std::collections::BTreeSet;

/// The `[[fault]]` that an action belongs to, and how to detect its effect.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct FaultOrigin {
    /// The index of the `[[fault]]` in the scenario.
    pub fault: usize,
    /// How to detect the effect.
    pub shows_as: EffectEvidence,
}

/// The evidence that an injection had an effect.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum EffectEvidence {
    /// Applying the action successfully is enough.
    AtOnce,
    /// The cut, hold or impairment with this ID hit a message.
    Link(CutId),
    /// The fault has struck a call.
    Strike,
    /// The run counted a fault of one of these classes.
    Class(&'static [FaultClass]),
}

impl EffectEvidence {
    /// Returns the evidence required for `action`.
    pub fn of(action: &FaultAction) -> Self {
        match (action.link_id(), action.describe().evidence) {
            _ if matches!(action, FaultAction::AwaitCall(_)) => Self::Strike,
            (Some(id), _) => Self::Link(id),
            (None, []) => Self::AtOnce,
            (None, classes) => Self::Class(classes),
        }
    }
}

/// Records the injections of a run, to determine which faults had an effect.
#[derive(Clone, Debug, Default)]
pub struct FaultEffects {
    /// The successful injections, deduplicated by fault and evidence.
    struck: BTreeSet<FaultOrigin>,
    /// For each fault with skipped injections, their number and the reason for the first.
    skipped: LiteMap<usize, (usize, SkipReason)>,
}

impl FaultEffects {
    /// Records a successful injection.
    pub fn struck(&mut self, origin: FaultOrigin) {
        self.struck.insert(origin);
    }

    /// Records an injection that was skipped.
    pub(crate) fn skip(&mut self, origin: FaultOrigin, reason: SkipReason) {
        self.skipped.entry(origin.fault).or_insert((0, reason)).0 += 1;
    }

    /// Returns how many injections of a fault were skipped and why the first was, if any was.
    pub(crate) fn skips_of(&self, fault: usize) -> Option<(usize, SkipReason)> {
        self.skipped.get(&fault).copied()
    }

    /// Returns, for each of the `count` faults, whether it has had an effect so far.
    pub fn of_faults<P: Process, C: ClientOf<P>>(&self, count: usize, world: &World<P, C>) -> Vec<bool> {
        let mut had = vec![false; count];
        for FaultOrigin { fault, shows_as } in &self.struck {
            had[*fault] |= match shows_as {
                EffectEvidence::AtOnce => true,
                EffectEvidence::Link(id) => world.is_effective(*id),
                EffectEvidence::Strike => world.call_faults().has_struck(*fault),
                EffectEvidence::Class(classes) => classes.iter().any(|class| world.exposure().count(*class) > 0),
            };
        }
        had
    }
}
