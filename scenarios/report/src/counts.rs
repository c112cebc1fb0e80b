//! Counters and recovery times, as the results of runs and of sweeps show them.

use serde::Serialize;
use serde::ser::{SerializeMap as _, Serializer};
use simulator::Exposure;
use squall_base::names::intern;
use squall_base::text::grouped;
use squall_run::run::RunReport;
use squall_run::run::activity::Counter;
use squall_run::situations::Situations;

/// Counters by name, in the order in which reports show them.
#[derive(Clone, Debug)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Counts(
    #[cfg_attr(test, schemars(with = "std::collections::BTreeMap<String, u64>"))] pub Vec<(&'static str, u64)>,
);

impl Counts {
    /// Collects the count of each fault class.
    pub fn of_faults(exposure: &Exposure) -> Self {
        Self(exposure.iter().map(|(class, count)| (class.name(), count)).collect())
    }

    /// The same for one run, with the faults that its host has injected itself.
    pub(crate) fn of_faults_in_run(report: &RunReport) -> Self {
        let mut counts = Self::of_faults(&report.exposure);
        let injected = Counter::Injected.list(&report.activity);
        counts.0.extend(injected.map(|(name, count)| (intern(name), count)));
        counts
    }

    /// Collects the count of each situation.
    pub fn of_situations(situations: &Situations) -> Self {
        Self(
            situations
                .iter()
                .map(|(situation, count)| (situation.name(), count))
                .collect(),
        )
    }

    /// Returns the count of `name`, or 0 if it is not listed.
    pub fn get(&self, name: &str) -> u64 {
        let listed = self.0.iter().find(|(listed, _)| *listed == name);
        listed.map_or(0, |(_, count)| *count)
    }

    /// Formats each name with its count. Zero counts are included only with `all`.
    pub(crate) fn words(&self, all: bool) -> Vec<String> {
        let shown = self.0.iter().filter(|(_, count)| all || *count > 0);
        let words: Vec<_> = shown
            .map(|(name, count)| format!("{name} {}", grouped(*count)))
            .collect();
        if words.is_empty() {
            vec!["none".to_owned()]
        } else {
            words
        }
    }
}

impl Serialize for Counts {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut map = serializer.serialize_map(Some(self.0.len()))?;
        self.0
            .iter()
            .try_for_each(|(name, count)| map.serialize_entry(name, count))?;
        map.end()
    }
}

/// The time to each recovery milestone in election timeouts, rounded up; 0 if it was not reached.
#[derive(Clone, Copy, Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Recovered {
    #[serde(skip_serializing_if = "Option::is_none")]
    elect: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    converge: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    serve: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    durable: Option<u64>,
}

impl Recovered {
    /// Converts from thousandths of an election timeout. `None` stands for a milestone that the system lacks.
    pub fn of(thousandths: [Option<u64>; 4]) -> Self {
        let [elect, converge, serve, durable] = thousandths.map(|of| Some(of?.div_ceil(1_000)));
        Self {
            elect,
            converge,
            serve,
            durable,
        }
    }

    /// Returns the time of the last milestone reached, in election timeouts, or 0 if none was.
    pub fn last(&self) -> u64 {
        let last = self.elect.max(self.converge).max(self.serve).max(self.durable);
        last.unwrap_or(0)
    }
}
