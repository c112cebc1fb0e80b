//! The properties that runs left out, and the isolation that they were held to. Every verdict names both.

use serde::{Serialize, Serializer};
use squall_run::run::find_own_workload;
use squall_scenario::scenario::Scenario;

/// The properties of a system that at least one of some scenarios does not check. In JSON, their names.
#[derive(Clone, Debug, Default)]
pub struct Unchecked {
    names: Vec<&'static str>,
    /// The properties that all of the scenarios check.
    checked: Vec<&'static str>,
    /// Whether the scenarios differ in what they check.
    is_mixed: bool,
    /// The levels that transactions were held to. A weak one leaves anomalies unchecked.
    levels: Vec<&'static str>,
}

impl Unchecked {
    /// Collects what these scenarios leave out.
    pub fn new<'a>(scenarios: impl IntoIterator<Item = &'a Scenario>) -> Self {
        let mut all = Self::default();
        for (number, scenario) in scenarios.into_iter().enumerate() {
            let level = find_own_workload(scenario).and_then(|own| own.find_isolation());
            all.levels.extend(level.filter(|level| !all.levels.contains(level)));
            let names = scenario.unchecked_properties();
            all.is_mixed |= number > 0 && names != all.names;
            let new: Vec<_> = names.into_iter().filter(|name| !all.names.contains(name)).collect();
            all.names.extend(new);
            let known = scenario.known.properties.iter().copied();
            all.checked = known.filter(|name| !all.names.contains(name)).collect();
        }
        all
    }

    /// Returns whether every property is checked.
    pub fn is_empty(&self) -> bool {
        self.names.is_empty()
    }

    /// Returns the levels of isolation, if any scenario has transactions.
    pub fn isolation(&self) -> Option<String> {
        (!self.levels.is_empty()).then(|| self.levels.join(" or "))
    }

    /// Returns the clauses that end a verdict, each with its semicolon, or nothing.
    pub fn clause(&self) -> String {
        self.describe().map(|text| format!("; {text}")).unwrap_or_default()
    }

    /// Returns the same as [`clause`](Self::clause), to stand on its own.
    pub(crate) fn describe(&self) -> Option<String> {
        let isolation = self.isolation().map(|levels| format!("isolation: {levels}"));
        let parts = isolation.into_iter().chain(self.describe_properties());
        parts.reduce(|first, second| format!("{first}; {second}"))
    }

    /// Lists the shorter side.
    fn describe_properties(&self) -> Option<String> {
        let (names, checked) = (self.names.join(", "), self.checked.join(", "));
        Some(match self.names.len() {
            0 => return None,
            _ if self.is_mixed => format!("not checked in every scenario: {names}"),
            _ if self.checked.is_empty() => "no property checked".to_owned(),
            count if count > self.checked.len() => format!("checked only: {checked}"),
            _ => format!("not checked: {names}"),
        })
    }
}

impl Serialize for Unchecked {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.names.serialize(serializer)
    }
}
