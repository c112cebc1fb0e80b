//! Faults and commands whose time lies after the fault phase.
//!
//! In a file that is a mistake, and the reader refuses it. With `--set time.chaos` it is to be expected, since one
//! value is given for many scenarios. They are then kept, so that numbers and random streams stay the same, and never
//! fire. `time.allow_late` says the same in a file, so that journals, traces and capsules can hold such a scenario.

use crate::spec::fault::When;
use crate::spec::scenario::Scenario;

impl When {
    /// Returns the earliest time at which the fault can fire, and the key that sets it.
    pub(crate) fn earliest(self) -> (&'static str, u64) {
        match self {
            Self::At { ns } => ("at", ns),
            Self::Every(pause) => ("every", pause.min_ns),
            Self::Reached(trigger) => ("after", trigger.after.min_ns),
        }
    }

    /// Returns whether the fault never fires in a fault phase of this length.
    pub fn is_late(self, chaos_ns: u64) -> bool {
        self.earliest().1 >= chaos_ns
    }
}

impl Scenario {
    /// Returns whether a fault or a command is due only after the fault phase, and so never happens.
    pub fn has_late_events(&self) -> bool {
        list_starts(self).any(|(_, start_ns)| start_ns >= self.time.chaos_ns)
    }
}

/// Returns the dotted path of the scripted command at `index`. The random operator comes first in a file.
pub fn order_path(scenario: &Scenario, index: usize) -> String {
    format!("operator.{}", index + usize::from(scenario.operator.is_some()))
}

/// Returns the key and the earliest time of each fault and operator.
pub(crate) fn list_starts(scenario: &Scenario) -> impl Iterator<Item = (String, u64)> {
    let faults = scenario.faults.iter().enumerate().map(|(index, fault)| {
        let (key, start_ns) = fault.when.earliest();
        (format!("fault.{index}.{key}"), start_ns)
    });
    let path = if scenario.orders.is_empty() {
        "operator.every"
    } else {
        "operator.0.every"
    };
    let operator = scenario
        .operator
        .map(|operator| (path.to_owned(), operator.every.min_ns));
    let orders = scenario.orders.iter().enumerate();
    let orders = orders.map(|(index, order)| (format!("{}.at", order_path(scenario, index)), order.at_ns));
    faults.chain(operator).chain(orders)
}
