//! Counts the anomalies of each kind, ranks the kinds, and picks the examples to report.

use super::database::Database;
use super::level::Level;
use super::report::{self, Anomaly, Cycle, DirectAnomaly, DirectKind};
use crate::history::OperationId;
use crate::sort;

/// The number of examples in a report, unless it has more kinds than that.
const EXAMPLES_MAX: usize = 8;

/// The longest cycle that is shown besides the shortest of its kind.
const FURTHER_CYCLE_MAX: usize = 8;

/// The kinds, worst first: corrupt data, then what the weakest level forbids, and so on. A cycle that needs session
/// order or real time is milder than any that does not.
const RANKS: [&str; 30] = [
    "unwritten-read",
    "duplicate-elements",
    "missing-element",
    "G0",
    "G1a",
    "dirty-update",
    "incompatible-order",
    "G1b",
    "future-read",
    "G1c",
    "internal",
    "non-monotonic-read",
    "fractured-read",
    "missed-own-write",
    "causal",
    "G-single",
    "G-nonadjacent",
    "G2-item",
    "write-order",
    "G0-process",
    "G1c-process",
    "G-single-process",
    "G-nonadjacent-process",
    "G2-item-process",
    "G0-realtime",
    "G1c-realtime",
    "G-single-realtime",
    "G-nonadjacent-realtime",
    "G2-item-realtime",
    "no-order",
];

/// How often one kind of anomaly was found.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct AnomalyCount {
    /// The [`Anomaly::name`] of this kind.
    pub name: &'static str,
    /// The number of offending reads or writes, or of different cycles.
    pub count: usize,
    /// Whether there may be more. Not every cycle is listed, and only the longest read of a list is examined item by
    /// item.
    pub is_lower_bound: bool,
    /// How many of them the verdict shows; at least one.
    pub examples: usize,
}

/// Formats the count and the name, as in `8 internal` or `at least 2 G1c`.
impl std::fmt::Display for AnomalyCount {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let bound = if self.is_lower_bound { "at least " } else { "" };
        write!(f, "{bound}{} {}", self.count, self.name)
    }
}

/// A cycle of transactions that a level forbids.
pub(super) struct FoundCycle {
    pub(super) cycle: Cycle,
    pub(super) is_shortest: bool,
}

/// Everything that was found against a level, not yet put into words.
#[derive(Default)]
pub(super) struct Tally {
    pub(super) direct: Vec<DirectAnomaly>,
    /// No two of one name have the same transactions.
    pub(super) cycles: Vec<FoundCycle>,
    /// Whether every order of the writes failed, with no cycle to show for it.
    pub(super) has_no_order: bool,
}

#[derive(Clone, Copy)]
enum Finding<'t> {
    Direct(&'t DirectAnomaly),
    Cycle(&'t FoundCycle),
    NoOrder,
}

impl Tally {
    /// Returns the transactions of one anomaly, preferring one that needs no cycle.
    pub(super) fn pick_transactions(&self, database: &Database<'_>, level: Level) -> Vec<OperationId> {
        let by_name = |found: &&FoundCycle| (report::name_of(database, level, &found.cycle).0, found.cycle.len());
        let txns: Vec<u32> = match (self.direct.first(), self.cycles.iter().min_by_key(by_name)) {
            (Some(direct), _) => std::iter::once(direct.txn).chain(direct.other).collect(),
            (None, Some(found)) => found.cycle.iter().map(|&(txn, _)| txn).collect(),
            (None, None) => Vec::new(),
        };
        txns.iter().filter_map(|&txn| database.txns[txn as usize].id).collect()
    }

    /// Returns the count of each kind, and the examples. Both lists have the worst kind first.
    pub(super) fn report(&self, database: &Database<'_>, level: Level) -> (Vec<AnomalyCount>, Vec<Anomaly>) {
        let mut cycles: Vec<&FoundCycle> = self.cycles.iter().collect();
        sort::by_key(&mut cycles, |found| found.cycle.len() as u64);
        let mut kinds: Vec<Vec<Finding<'_>>> = vec![Vec::new(); RANKS.len()];
        let mut add = |name, finding| {
            let rank = RANKS.iter().position(|known| *known == name);
            kinds[rank.expect("every name has a rank")].push(finding);
        };
        for direct in &self.direct {
            add(direct.kind.name(), Finding::Direct(direct));
        }
        for found in cycles {
            add(report::name_of(database, level, &found.cycle).0, Finding::Cycle(found));
        }
        if self.has_no_order {
            add("no-order", Finding::NoOrder);
        }
        let has_lists = database.is_list.contains(&true);
        let is_exact = |finding: &Finding<'_>| match finding {
            Finding::Direct(direct) => !has_lists || matches!(direct.kind, DirectKind::Internal | DirectKind::Changed),
            Finding::Cycle(_) => false,
            Finding::NoOrder => true,
        };
        let present = || RANKS.iter().zip(&kinds).filter(|(_, findings)| !findings.is_empty());
        let mut counts: Vec<AnomalyCount> = present()
            .map(|(&name, findings)| AnomalyCount {
                name,
                count: findings.len(),
                is_lower_bound: !findings.iter().all(is_exact),
                examples: 1,
            })
            .collect();
        let is_short =
            |finding: &&Finding<'_>| !matches!(finding, Finding::Cycle(found) if found.cycle.len() > FURTHER_CYCLE_MAX);
        let showable: Vec<usize> = present()
            .map(|(_, findings)| findings.iter().filter(is_short).count())
            .collect();
        share_examples(&mut counts, &showable);
        let shown = present().zip(&counts);
        let examples = shown.flat_map(|((_, findings), kind)| &findings[..kind.examples]);
        let explain = |finding: &Finding<'_>| match *finding {
            Finding::Direct(direct) => direct.anomaly(database),
            Finding::Cycle(found) => report::anomaly_of(database, level, &found.cycle, found.is_shortest),
            Finding::NoOrder => report::no_order(),
        };
        let examples = examples.map(explain).collect();
        (counts, examples)
    }
}

/// Deals the examples beyond each kind's first to the kinds in turn, up to the number that each can show.
fn share_examples(counts: &mut [AnomalyCount], showable: &[usize]) {
    let mut left = EXAMPLES_MAX.saturating_sub(counts.len());
    for _ in 0..EXAMPLES_MAX {
        let open = counts
            .iter_mut()
            .zip(showable)
            .filter(|(kind, most)| kind.examples < **most);
        for (kind, _) in open.take(left) {
            kind.examples += 1;
            left -= 1;
        }
    }
}
