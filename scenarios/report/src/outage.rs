//! The longest time without a successful write, of a run or of a sweep.

use serde::Serialize;
use squall_base::seed::format_seed;
use squall_base::text::span;
use squall_engine::internal::tally::Tally;
use squall_run::run::outage::Outage;

/// The longest outage of one run.
#[derive(Clone, Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct RunOutage {
    /// How long clients tried to write without any success, in nanoseconds.
    ns: u64,
    /// The true time at which they began to try.
    from_ns: u64,
    /// The true time of the next success, or else of the last try.
    until_ns: u64,
}

impl RunOutage {
    pub(crate) fn new(outage: Outage) -> Self {
        Self {
            ns: outage.lasted.0,
            from_ns: outage.from.0,
            until_ns: outage.until.0,
        }
    }

    pub(crate) fn text(&self) -> String {
        let [lasted, from, until] = [self.ns, self.from_ns, self.until_ns].map(|ns| span(ns.into()));
        format!("{lasted} without a successful write, between {from} and {until}")
    }
}

/// The longest outage of any run in a sweep.
#[derive(Clone, Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct SweepOutage {
    /// The scenario of that run.
    scenario: String,
    /// Its seed.
    seed: String,
    #[serde(flatten)]
    outage: RunOutage,
}

impl SweepOutage {
    pub(crate) fn of(scenario: &str, tally: &Tally) -> Option<Self> {
        let (outage, seed) = tally.longest_outage?;
        Some(Self {
            scenario: scenario.to_owned(),
            seed: format_seed(seed),
            outage: RunOutage::new(outage),
        })
    }

    /// Returns the longest, and of equals the last.
    pub(crate) fn find_longest<'a>(all: impl Iterator<Item = &'a Self>) -> Option<Self> {
        all.max_by_key(|one| one.outage.ns).cloned()
    }

    /// Returns the parts of a line.
    pub(crate) fn words(&self) -> Vec<String> {
        vec![
            format!("{} without a successful write", span(self.outage.ns.into())),
            format!("in {} with seed {}", self.scenario, self.seed),
        ]
    }
}
