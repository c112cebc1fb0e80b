//! The shrinking passes: which edits are tried, with which decisions, and how hard.
//!
//! An edit shifts the events that a run's random *decisions* apply to. So most edits have two passes. One keeps the
//! capsule's own decisions, which carries the failure through a small edit. The other draws *fresh* ones, and hopes to
//! find the failure again in the smaller run.

use super::change::Edit;
use super::cuts;
use super::excerpt::excerpts;
use super::large::{far_fewer_clients, far_fewer_nodes};
use super::limits::Limits;
use super::remix::Mixer;
use super::slow::{self, Evidence};
use crate::capsule::Capsule;

/// One way to look for a smaller run.
#[derive(Clone, Copy)]
pub(super) struct Pass {
    /// What the progress bar calls it.
    pub label: &'static str,
    pub source: Source,
    pub demand: Demand,
    /// The number of attempts that it may make in vain on a short run. This is also its share of the attempts.
    pub patience: u64,
}

/// Where the candidates of a pass come from.
#[derive(Clone, Copy)]
pub(super) enum Source {
    /// Edits that keep the capsule's decisions. Each is tried once, and all are tried before the search ends.
    Own(fn(&Capsule) -> Vec<Edit>),
    /// Edits that get fresh decisions. They are tried in turn, again and again, while the pass has patience.
    Fresh(fn(&Capsule) -> Vec<Edit>),
    /// Edits of a slow run that keep the decisions which they leave. Each is tried once, like those of `Own`.
    SlowOwn(fn(&Evidence<'_>) -> Vec<Edit>),
    /// Edits of a slow run that get fresh decisions, like those of `Fresh`.
    SlowFresh(fn(&Evidence<'_>) -> Vec<Edit>),
    /// Short new runs that are made of the capsule's faults.
    Remixes,
}

impl Source {
    pub(super) fn keeps_decisions(self) -> bool {
        matches!(self, Self::Own(_) | Self::SlowOwn(_))
    }

    pub(super) fn is_slow(self) -> bool {
        matches!(self, Self::SlowOwn(_) | Self::SlowFresh(_))
    }
}

/// How cheap a candidate must be. Costs are in tenths of an event.
#[derive(Clone, Copy)]
pub(super) enum Demand {
    /// It costs less than the current run.
    Less,
    /// It costs less than this many per cent of the current run.
    Percent(u64),
    /// It costs less than the current run plus this. A simplification may cost the same, and an edit that makes others
    /// possible may cost more.
    Slack(u64),
    /// It fails about as soon as its edit suggests. An attempt that takes longer is given up.
    AsEstimated,
}

/// The passes of the search. Of two that are equally due, the first goes first.
pub(super) const PASSES: &[Pass] = &[
    own("nodes", far_fewer_nodes, 400),
    own("clients", far_fewer_clients, 30),
    fresh("nodes", far_fewer_nodes, 100),
    own("time", cuts::until_failure, 400),
    own("clients", cuts::without_idle_clients, 100),
    own("operations", cuts::without_any_operation, 30),
    own("clients", cuts::one_client, 20),
    fresh("excerpts", excerpts, 50).demanding(Demand::AsEstimated),
    own("crashes", cuts::crashes_at_disk, 150).demanding(Demand::Slack(1_000)),
    own("faults", cuts::fewer_faults, 60),
    own("nodes", cuts::three_nodes, 15),
    own("nodes", cuts::fewer_nodes, 15),
    own("clients", cuts::fewer_clients, 30),
    own("decisions", cuts::without_any_decision, 60),
    own("operations", cuts::fewer_operations, 30),
    own("time", cuts::shorter, 10),
    own("time", cuts::sooner, 10),
    Pass {
        label: "remixes",
        source: Source::Remixes,
        demand: Demand::Percent(75),
        patience: 60,
    },
    fresh("nodes", cuts::three_nodes, 40),
    fresh("nodes", cuts::fewer_nodes, 6),
    fresh("time", cuts::sooner, 10),
    fresh("quiet", cuts::quieter, 5),
    fresh("snapshots", cuts::sooner_snapshots, 20),
    fresh("chance", cuts::unchanged, 25),
    own("decisions", cuts::fewer_topics, 5),
    // These gain little, so they wait until all others are done.
    own("decisions", cuts::fewer_subjects, 0),
    own("decisions", cuts::fewer_decisions, 0),
    own("settings", cuts::plainer, 0).demanding(Demand::Slack(1)),
];

/// The passes that come first for a *stall*, where the cluster never recovers.
///
/// Most events of a stall only wait for the deadline, and their number varies by more than a fault or an operation
/// costs. So these passes remove what comes before the stall, even if the stall then gets a little busier. Each removes
/// something that none adds, so they come to an end. Clients that retry without end cause most of the events.
pub(super) const BEFORE_STALL: &[Pass] = &[
    own("quiet", cuts::quieter, 200),
    fresh("quiet", cuts::quieter, 2),
    own("clients", cuts::one_client, 200),
    own("time", cuts::shorter, 30).demanding(LENIENT),
    own("operations", cuts::far_fewer_operations, 30).demanding(LENIENT),
    own("faults", cuts::far_fewer_faults, 30).demanding(LENIENT),
    own("nodes", cuts::three_nodes, 30).demanding(LENIENT),
    own("nodes", cuts::fewer_nodes, 30).demanding(LENIENT),
];

/// The passes that come first for a run of real servers, which takes a second where others take a millisecond.
pub(super) const BEFORE_SLOW: &[Pass] = &[
    slow_own("strikes", slow::strikes::sooner_strikes, 16),
    slow_own("episodes", slow::episodes::steady_excerpts, 12),
    slow_own("episodes", slow::episodes::aimed_excerpts, 5),
    slow_own("noise", slow::noise::less_noise, 6).demanding(Demand::Slack(100)),
    slow_own("holds", slow::holds::fewer_holds, 6),
    slow_own("operations", slow::operations::likely_operations, 4),
    own("faults", cuts::fewer_faults, 4),
    own("operations", cuts::fewer_operations, 3),
    slow_fresh("episodes", slow::episodes::excerpts, 4),
    slow_own("time", slow::time::shorter_gaps, 2),
    own("clients", cuts::without_idle_clients, 1),
];

const fn slow_own(label: &'static str, edits: fn(&Evidence<'_>) -> Vec<Edit>, patience: u64) -> Pass {
    Pass {
        label,
        source: Source::SlowOwn(edits),
        demand: Demand::Less,
        patience,
    }
}

const fn slow_fresh(label: &'static str, edits: fn(&Evidence<'_>) -> Vec<Edit>, patience: u64) -> Pass {
    Pass {
        source: Source::SlowFresh(edits),
        ..slow_own(label, edits, patience)
    }
}

const LENIENT: Demand = Demand::Percent(125);

const fn own(label: &'static str, edits: fn(&Capsule) -> Vec<Edit>, patience: u64) -> Pass {
    Pass {
        label,
        source: Source::Own(edits),
        demand: Demand::Less,
        patience,
    }
}

const fn fresh(label: &'static str, edits: fn(&Capsule) -> Vec<Edit>, patience: u64) -> Pass {
    Pass {
        label,
        source: Source::Fresh(edits),
        demand: Demand::Less,
        patience,
    }
}

impl Pass {
    const fn demanding(self, demand: Demand) -> Self {
        Self { demand, ..self }
    }
}

/// Returns a few candidates of every pass, whether or not they are within the limits. Only tests need this.
pub fn sample_candidates(capsule: &Capsule, limits: &Limits) -> Vec<Capsule> {
    let mut all = Vec::new();
    for pass in PASSES {
        let (Source::Own(edits) | Source::Fresh(edits)) = pass.source else {
            let mixer = Mixer::new(capsule, limits);
            all.extend((0..6).map(|number| mixer.mix(number)));
            continue;
        };
        // Every change of a setting is another case, but the edits of a run plan are much alike.
        let count = if matches!(pass.label, "settings" | "snapshots") {
            usize::MAX
        } else {
            3
        };
        for edit in edits(capsule).iter().take(count) {
            let edited = edit(capsule).filter(|edited| !all.contains(edited));
            all.extend(edited);
        }
    }
    all
}
