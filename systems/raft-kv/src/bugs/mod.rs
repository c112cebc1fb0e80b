//! The planted bugs: documented consensus bugs, each one guard removed or one expression replaced, in the core or in
//! the service. They show that the harness can fail; the two controls show that it does not fail without a reason.
//!
//! This module holds their names, and `catalogue` has the table. In the core and in this service, the buggy code sits
//! next to the correct code, as `mutate!(…, Name, right => wrong)`. `squall bugs` measures how long it takes to find
//! them.

#[cfg(feature = "bugs")]
mod catalogue;
#[cfg(feature = "bugs")]
pub(super) mod ladder;
#[cfg(feature = "bugs")]
pub mod sabotage;
#[cfg(test)]
mod tests;

use squall_run::system::{NotPlanted, PlantedBug};
use std::sync::LazyLock;

/// `mutate!(bug, Name, right => wrong)` evaluates to `right`, or to `wrong` if the `bugs` feature is on and `bug` is
/// the service's planted bug `Name`.
macro_rules! mutate {
    ($bug:expr, $($name:ident)|+, $right:expr => $wrong:expr) => {
        if cfg!(feature = "bugs") && ($($bug == Some(ServiceBug::$name.mutation()))||+) {
            std::hint::cold_path();
            $wrong
        } else {
            $right
        }
    };
}
pub(super) use mutate;

/// An entry in the catalogue of planted bugs.
pub(super) struct Planted {
    id: &'static str,
    name: &'static str,
    about: &'static str,
    origin: &'static str,
    breaks: Option<&'static str>,
    exposed_by: &'static str,
    masked_by: &'static str,
    mutation: Mutation,
}

/// The code that is mutated.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Mutation {
    /// A line of the core.
    #[cfg(feature = "bugs")]
    Core(raft_core::Bug),
    /// A line of the service.
    Service(ServiceBug),
    /// No code is mutated: the node sabotages the process that hosts the run.
    #[cfg(feature = "bugs")]
    Process(sabotage::Harm),
}

/// The planted bugs of the service; the catalogue says what each is.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum ServiceBug {
    TornTermVote,
    LeaderSendsBeforePersist,
    MidLogCorruptionTruncates,
    CompactLosesHardState,
    AmnesiacRejoin,
    AckOnAppend,
    AppliedBeforeApply,
    NondeterministicApply,
    CasAtPropose,
    DedupeAtProposeOnly,
    SnapshotWithoutSessions,
    DedupeReturnsFresh,
    CodecLenWrap,
    ChecksumSkipped,
    CacheTakenForDurable,
    DirectoryNotSynced,
    FailedWriteReadBack,
    DamagedHeadStartsAfresh,
}

impl ServiceBug {
    pub(super) const fn mutation(self) -> Mutation {
        Mutation::Service(self)
    }
}

/// Returns all planted bugs; empty without the `bugs` feature.
pub(super) fn planted_bugs() -> &'static [PlantedBug] {
    static BUGS: LazyLock<Vec<PlantedBug>> = LazyLock::new(|| catalogue().map(Planted::describe).collect());
    &BUGS
}

/// Returns the sabotage bugs used by the tool's drills; empty without the `bugs` feature.
pub(super) fn drills() -> &'static [PlantedBug] {
    static DRILLS: LazyLock<Vec<PlantedBug>> = LazyLock::new(|| harms().iter().map(Planted::describe).collect());
    &DRILLS
}

#[cfg(feature = "bugs")]
fn catalogue() -> impl Iterator<Item = &'static Planted> {
    catalogue::CATALOGUE.iter().copied().flatten()
}

#[cfg(not(feature = "bugs"))]
fn catalogue() -> impl Iterator<Item = &'static Planted> {
    std::iter::empty()
}

#[cfg(feature = "bugs")]
fn harms() -> &'static [Planted] {
    sabotage::SABOTAGE
}

#[cfg(not(feature = "bugs"))]
fn harms() -> &'static [Planted] {
    &[]
}

impl Planted {
    /// Returns the description that the harness sees.
    fn describe(&self) -> PlantedBug {
        PlantedBug {
            id: self.id,
            name: self.name,
            about: self.about,
            origin: self.origin,
            breaks: self.breaks,
            exposed_by: self.exposed_by,
            masked_by: self.masked_by,
            after: &[],
        }
    }
}

/// The code that a planted bug mutates.
pub(super) fn mutation(bug: &PlantedBug) -> Mutation {
    let mut all = catalogue().chain(harms());
    let planted = all.find(|planted| planted.id == bug.id);
    planted.expect("a planted bug comes from the catalogue").mutation
}

/// Bugs that the design rules out, or that are not planted yet.
pub const NOT_PLANTED: &[NotPlanted] = &[
    NotPlanted {
        id: "S15",
        name: "CampaignDuringInstall",
        reason: "ruled out: snapshot chunks never touch the log, and snapshot and log change in one record, so there \
                 is no half-installed state to campaign from",
    },
    NotPlanted {
        id: "M8",
        name: "CampaignWithUnappliedConf",
        reason: "ruled out: a configuration takes effect when it is appended, so none is committed but not yet active",
    },
    NotPlanted {
        id: "W1",
        name: "CompensateByLocalTimer",
        reason: "ruled out: only clients cancel sagas, through the log, so no node has a timer that could do it",
    },
];
