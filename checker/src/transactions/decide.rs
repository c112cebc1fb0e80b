//! Runs the stages of a check in turn, and arrives at an order of the transactions or at their anomalies.

use hashbrown::HashSet;
use rustc_hash::FxBuildHasher;

use super::allowance::Allowance;
use super::database::{Database, START, Unanalyzable};
use super::dependencies::{self, Nodes};
use super::graph::{Edge, Edges, Graph, UnlabeledGraph};
use super::infer::{self, Inferred};
use super::level::Level;
use super::polygraph::{self, OrderOutcome};
use super::tally::{FoundCycle, Tally};
use super::{cycles, report};
use crate::sort;
use checker_core::budget::Budget;

/// The number of components in which the shortest cycle is looked for.
const COMPONENTS_MAX: usize = 8;

/// The steps for each transaction, and in addition, with which a history that is already refused is searched for more.
const FURTHER_STEPS_PER_TXN: u64 = 20;
const FURTHER_STEPS: u64 = 1_000_000;

/// How much a caller wants to know about a history that violates the level.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Scope {
    OneAnomaly,
    EveryKind,
}

pub(super) enum Resolution {
    /// An order of the transactions that respects all known dependencies.
    Order(Vec<u32>),
    Impossible(Tally),
    Unknown(String),
    OutOfMemory,
}

pub(super) fn decide(
    database: &Database<'_>,
    level: Level,
    scope: Scope,
    budget: &mut Budget<'_>,
    memory: Allowance,
) -> Resolution {
    let mut inferred = match infer::infer(database, level) {
        Ok(inferred) => inferred,
        Err(Unanalyzable(why)) => return Resolution::Unknown(why),
    };
    let direct = std::mem::take(&mut inferred.direct);
    let check = Check {
        database,
        inferred: &inferred,
        level,
        nodes: Nodes::of(level),
        memory,
    };
    if direct.is_empty() {
        return check.find_order(scope, budget);
    }
    let mut tally = Tally::default();
    let steps = FURTHER_STEPS + FURTHER_STEPS_PER_TXN * database.txns.len() as u64;
    // The verdict stands whatever becomes of this search, which only keeps one kind of anomaly from hiding another.
    if scope == Scope::EveryKind
        && let Resolution::Impossible(further) = budget.part(steps, |budget| check.find_order(scope, budget))
    {
        tally = further;
    }
    Resolution::Impossible(Tally { direct, ..tally })
}

/// A check whose inference is done.
struct Check<'c> {
    database: &'c Database<'c>,
    inferred: &'c Inferred,
    level: Level,
    nodes: Nodes,
    memory: Allowance,
}

impl Check<'_> {
    fn find_order(&self, scope: Scope, budget: &mut Budget<'_>) -> Resolution {
        let Check {
            database,
            inferred,
            level,
            nodes,
            memory,
        } = *self;
        let has_registers = level.has_anti_dependencies() && inferred.has_registers();
        if !has_registers {
            let Some(mut graph) = dependencies::graph::<UnlabeledGraph>(database, inferred, level, memory) else {
                return self.report_size();
            };
            if nodes.is_snapshot {
                self.guess_unread(&mut graph);
            }
            if graph.is_full() {
                return Resolution::OutOfMemory;
            }
            if let Some(order) = graph.order() {
                return self.list_transactions(order);
            }
        }
        let Some(mut graph) = dependencies::graph::<Graph>(database, inferred, level, memory) else {
            return self.report_size();
        };
        let has_unordered_appends = nodes.is_snapshot && inferred.unread.iter().any(|unread| unread.len() > 1);
        if !has_registers && !has_unordered_appends {
            return self.find_cycles(&graph, scope);
        }
        match polygraph::decide(database, inferred, &mut graph, nodes, budget, memory) {
            OrderOutcome::Order(order) => Resolution::Order(order.into_iter().filter(|&txn| txn != START).collect()),
            OrderOutcome::Cycle => self.find_cycles(&graph, scope),
            // Some of these edges are one of two bad choices, so the other cycles through them prove nothing more.
            OrderOutcome::DeducedCycle => self.find_cycles(&graph, Scope::OneAnomaly),
            OrderOutcome::None => Resolution::Impossible(Tally {
                has_no_order: true,
                ..Tally::default()
            }),
            OrderOutcome::Unknown if budget.spent.is_none() => Resolution::OutOfMemory,
            OrderOutcome::Unknown => Resolution::Unknown("the budget was spent before an order was found".to_owned()),
        }
    }

    /// Says why the graph could not be built.
    fn report_size(&self) -> Resolution {
        if self.level == Level::Causal && super::visibility::outgrows_clocks(self.memory) {
            let why = "there are too many clients for the clocks of causal consistency; check a part of the history";
            return Resolution::Unknown(why.to_owned());
        }
        Resolution::OutOfMemory
    }

    /// Orders the transactions that took effect by the position of their end nodes in `order`.
    fn list_transactions(&self, order: Vec<u32>) -> Resolution {
        let is_committed = &self.inferred.is_committed;
        let ends = order.into_iter().filter_map(|node| {
            let txn = self.nodes.txn(node, is_committed.len())?;
            let counts = self.nodes.end(txn) == node && txn != START && is_committed[txn as usize];
            counts.then_some(txn)
        });
        Resolution::Order(ends.collect())
    }

    /// Returns an order if `graph` is acyclic, and its cycles otherwise.
    fn find_cycles(&self, graph: &Graph, scope: Scope) -> Resolution {
        let (sorted, txns) = (graph.sorted(), self.database.txns.len());
        let components = match sorted.order() {
            Ok(order) => return self.list_transactions(order),
            Err(components) => components,
        };
        let find_shortest = |component: &Vec<u32>| {
            let (cycle, is_shortest) = cycles::shortest(&sorted, component, self.nodes, txns);
            FoundCycle { cycle, is_shortest }
        };
        let mut cycles: Vec<FoundCycle> = components.iter().take(COMPONENTS_MAX).map(find_shortest).collect();
        if scope == Scope::EveryKind {
            let others = cycles::survey(&sorted, components.concat(), self.nodes, txns);
            cycles.extend(others.into_iter().map(|cycle| FoundCycle {
                is_shortest: cycle.len() == 2,
                cycle,
            }));
            let mut known: HashSet<(Option<&str>, Vec<u32>), FxBuildHasher> = HashSet::default();
            cycles.retain(|found| {
                let mut txns: Vec<u32> = found.cycle.iter().map(|&(txn, _)| txn).collect();
                txns.sort_unstable();
                // The same transactions often have cycles with more and with fewer anti-dependencies, for one fault.
                let has_anti = found.cycle.iter().any(|(_, edge)| matches!(edge, Edge::ReadWrite(_)));
                let name = (!has_anti).then(|| report::name_of(self.database, self.level, &found.cycle).0);
                known.insert((name, txns))
            });
        }
        Resolution::Impossible(Tally {
            cycles,
            ..Tally::default()
        })
    }

    /// Under snapshot isolation, even unread appends need an order. Tries the order in which they returned.
    fn guess_unread(&self, graph: &mut UnlabeledGraph) {
        for (key, unread) in (0..).zip(&self.inferred.unread) {
            let mut order = unread.clone();
            sort::by_key(&mut order, |&txn| {
                let txn = &self.database.txns[txn as usize];
                (txn.returned.unwrap_or(u64::MAX), txn.call)
            });
            for pair in order.windows(2) {
                graph.add(
                    self.nodes.end(pair[0]),
                    self.nodes.begin(pair[1]),
                    Edge::WriteWrite(key),
                );
            }
        }
    }
}
