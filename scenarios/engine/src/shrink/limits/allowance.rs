//! How many faults of one sort a run may have, for how long, and on which nodes.

use crate::shrink::periods::{Period, Sort, is_source_of};
use checker::internal::sort;
use simulator::NodeId;
use squall_scenario::scenario::{Fault, FaultKind, Scenario, Target, When};

/// The limits on one sort of fault. Times are in nanoseconds.
#[derive(Clone, Copy, Debug)]
pub(super) struct Allowance {
    pub sort: Sort,
    count_max: usize,
    pub length_max: u64,
    /// The longest time for which faults of this sort may follow each other without a break.
    outage_max: u64,
    pub reach: Reach,
}

/// The nodes that faults of one sort may hit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::shrink) enum Reach {
    /// Only those that they hit already.
    Same,
    /// Whichever node is the primary.
    Primary,
    /// Any node that is not the primary.
    Backup,
    Any,
}

impl Allowance {
    /// Measures the faults of one sort among the periods of a run with so many nodes.
    pub(super) fn of_run(sort: Sort, periods: &[Period], nodes: u16) -> Self {
        let own: Vec<Period> = periods.iter().filter(|period| period.sort == sort).copied().collect();
        let hit = sort::distinct(own.iter().map(|period| period.node));
        let outages = hit.iter().map(|node| find_longest_outage(&own, *node));
        let has_hit_all = hit.iter().flatten().count() == usize::from(nodes);
        Self {
            sort,
            count_max: own.len(),
            length_max: own.iter().map(Period::length).max().unwrap_or(0),
            outage_max: outages.max().unwrap_or(0),
            reach: if has_hit_all { Reach::Any } else { Reach::Same },
        }
    }

    /// Adds what the faults of a scenario allow. A plan does not say which `[[fault]]` an action came from, so where
    /// there are several of one sort, it adds only what all of them allow.
    pub(super) fn widen(&mut self, scenario: &Scenario) {
        let indexes = (0..scenario.faults.len()).filter(|index| is_source_of(scenario, *index, self.sort));
        let sources: Vec<&Fault> = indexes.map(|index| &scenario.faults[index]).collect();
        let Some(length_max) = sources.iter().map(|fault| find_length_max(fault)).min() else {
            return;
        };
        self.length_max = self.length_max.max(length_max);
        self.outage_max = self.outage_max.max(length_max);
        for fault in &sources {
            match fault.when {
                When::Every(every) => {
                    self.count_max = self.count_max.max((scenario.time.chaos_ns / every.min_ns) as usize);
                    if every.min_ns <= find_length_max(fault) {
                        // The next one may begin before this one has ended.
                        self.outage_max = u64::MAX;
                    }
                }
                When::Reached(trigger) => self.count_max = self.count_max.max(trigger.limit as usize),
                When::At { .. } => {}
            }
        }
        let first = find_reach(&sources[0].kind);
        let is_alike = sources.iter().all(|fault| find_reach(&fault.kind) == first);
        let has_free_source = sources.iter().any(|fault| find_reach(&fault.kind) == Reach::Any);
        if has_free_source {
            self.reach = Reach::Any;
        } else if is_alike && first != Reach::Same {
            self.reach = first;
        }
    }

    pub(super) fn covers(&self, used: &Self) -> bool {
        used.count_max <= self.count_max && used.length_max <= self.length_max && used.outage_max <= self.outage_max
    }
}

/// Returns the longest time for which a fault is sure to be allowed.
fn find_length_max(fault: &Fault) -> u64 {
    match fault.kind.lasts() {
        // The host draws the length, and no edit changes that of a strike.
        Some(lasts) if lasts.max_ns == 0 && matches!(fault.kind, FaultKind::Call { .. }) => u64::MAX,
        // How soon the situation that ends it is reached depends on the code.
        Some(lasts) if fault.until.is_none() => lasts.max_ns,
        _ => 0,
    }
}

fn find_reach(kind: &FaultKind) -> Reach {
    match kind.target() {
        Some(Target::Leader) => Reach::Primary,
        Some(Target::Backup) => Reach::Backup,
        _ if kind.fewest_nodes() > 0 => Reach::Same,
        _ => Reach::Any,
    }
}

/// Returns the longest time for which one fault after another hits `node`.
fn find_longest_outage(periods: &[Period], node: Option<NodeId>) -> u64 {
    let mut longest = 0;
    let mut outage = 0..0;
    for period in periods.iter().filter(|period| period.node == node) {
        if period.from > outage.end {
            outage.start = period.from;
        }
        outage.end = outage.end.max(period.until);
        longest = longest.max(outage.end - outage.start);
    }
    longest
}
