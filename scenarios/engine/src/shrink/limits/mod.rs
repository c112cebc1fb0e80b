//! The one rule for every run that is made from a capsule: it has no fault that its scenario could not have had.
//!
//! A failure under a harsher fault may be no bug, and its capsule would go on failing the mended code. A user may well
//! mend a bug by raising a timeout above the scenario's longest pause, or may have switched off what the code cannot
//! bear. So the limits come from what is known to be allowed: the given run, and its original scenario if that is at
//! hand. `allowance` limits the plan's faults, `outages` those of real servers, and `settings` the scenario.
//!
//! Not limited: faults may be fewer, shorter, sooner and closer together than the scenario would draw them, and so may
//! operations. A fault of several actions, such as a partition in three, may lose some of them. The cluster may be
//! smaller. A fault that has hit a backup stays on its node, even if an edit makes that node the primary. A fixed
//! delay may vary by a thousandth.
//!
//! The system's settings are kept, apart from lower snapshot thresholds and values that the scenario itself lists. A
//! real server keeps the time that it had to come back before another went down, and a test keeps its deadline.

mod allowance;
mod outages;
mod settings;

pub(super) use allowance::Reach;
pub(super) use settings::{add_jitter, find_settle, restore_environment};

use super::change::end_of;
use super::periods::{Period, Sort, list_periods};
use crate::capsule::{Capsule, ScheduledFault};
use allowance::Allowance;
use checker::internal::sort;
use outages::OutageLimit;
use settings::SettingLimits;
use simulator::{DecisionScope, Decisions, FaultAction, NodeId, Ratio, Subject, Time, Topic};
use squall_base::seed::parse_seed;
use squall_run::binding::traits_of;
use squall_run::setup::Parameters;
use squall_scenario::scenario::{Assumptions, Scenario};
use squall_scenario::swarm;
use std::sync::Arc;

/// What the runs that are made from one capsule may contain.
#[derive(Clone, Debug)]
pub struct Limits {
    settings: SettingLimits,
    /// One for each sort of fault in the given run. No other sort may occur.
    allowances: Vec<Allowance>,
    /// The number of nodes in the given run.
    nodes: u16,
    /// How many of them may be down at once.
    down_max: u16,
    /// Only real servers have one.
    outages: Option<OutageLimit>,
    /// How many of the system's assumptions the given run breaks.
    breaches: usize,
    /// Whether every crash only kills the process, and none cuts the power.
    is_power_safe: bool,
}

impl Limits {
    /// Finds the limits of a capsule. `original` is the scenario from which its seed was drawn.
    ///
    /// To draw from a swarm, this may run the code under test.
    pub fn new(given: &Capsule, original: Option<&Scenario>) -> Self {
        let drawn = original.and_then(|original| draw_again(given, original));
        // The plan says nothing about the time after the failure, not even when a partition would have ended.
        let periods = list_periods(given, end_of(given));
        let nodes = given.size().nodes;
        let mut allowances = Vec::new();
        for sort in sort::distinct(periods.iter().map(|period| period.sort)) {
            let mut allowance = Allowance::of_run(sort, &periods, nodes);
            if let Some(drawn) = &drawn {
                allowance.widen(drawn);
            }
            allowances.push(allowance);
        }
        let budget = drawn.as_ref().map_or(0, |drawn| drawn.max_down(nodes.into()));
        let has_real_servers = traits_of(given.scenario.known.system).has_real_servers;
        Self {
            outages: has_real_servers.then(|| OutageLimit::of_run(&periods, nodes)),
            settings: SettingLimits {
                given: given.scenario.clone(),
                original: original.cloned(),
                drawn,
            },
            allowances,
            nodes,
            down_max: count_most_down(&periods).max(budget.min(nodes.into()) as u16),
            breaches: count_breaches(given),
            is_power_safe: given.scenario.disk.model.kill == Ratio::ONE && !has_power_loss(given),
        }
    }

    /// Returns whether `candidate` is within the limits up to the time `horizon`, in nanoseconds.
    pub fn admits(&self, candidate: &Capsule, horizon: u64) -> bool {
        let periods = list_periods(candidate, horizon);
        let nodes = candidate.size().nodes;
        let is_allowed = |sort| {
            let used = Allowance::of_run(sort, &periods, nodes);
            self.find_allowance(sort).is_some_and(|allowed| allowed.covers(&used))
        };
        let sorts = sort::distinct(periods.iter().map(|period| period.sort));
        self.admits_scenario(candidate)
            && sorts.into_iter().all(is_allowed)
            && count_most_down(&periods) <= self.find_down_max(nodes)
            && self.outages.is_none_or(|limit| limit.admits(&periods))
            && count_breaches(candidate) <= self.breaches
            && !(self.is_power_safe && has_power_loss(candidate))
    }

    /// Checks only the part of the rule that does not depend on how far the candidate's run gets.
    pub(super) fn admits_scenario(&self, candidate: &Capsule) -> bool {
        self.settings.admit(&candidate.scenario)
    }

    /// Gives the tests of `capsule` the time that its fault phase has lost. Returns whether that has changed it.
    pub(super) fn keep_deadline(&self, capsule: &mut Capsule) -> bool {
        let settle_ns = find_settle(&self.settings.given, capsule.scenario.time.chaos_ns);
        std::mem::replace(&mut capsule.scenario.time.settle_ns, settle_ns) != settle_ns
    }

    /// Returns the decisions to propose for a run of `candidate`, which are usually just its own.
    ///
    /// A run overrules the proposals that its scenario makes impossible, with one exception. A crash without a decision
    /// cuts the power, and the run cannot tell whether that was meant.
    pub fn propose_decisions(&self, candidate: &Capsule) -> Arc<Decisions> {
        let mut decisions = Arc::clone(&candidate.run_plan.decisions);
        if self.is_power_safe {
            decide_to_kill(Arc::make_mut(&mut decisions), candidate);
        }
        decisions
    }

    /// Returns the original scenario as the capsule's seed draws it, if that is known.
    pub(super) fn drawn(&self) -> Option<&Scenario> {
        self.settings.drawn.as_ref()
    }

    /// Returns whether the user's scenario is known to treat all nodes alike, so that two may trade their parts.
    pub(super) fn may_swap_nodes(&self) -> bool {
        self.settings.original.as_ref().is_some_and(|original| {
            let names_node = original.faults.iter().any(|fault| fault.kind.fewest_nodes() > 0);
            !names_node && original.apart.is_empty() && original.orders.is_empty()
        })
    }

    fn find_allowance(&self, sort: Sort) -> Option<&Allowance> {
        self.allowances.iter().find(|allowance| allowance.sort == sort)
    }

    pub(super) fn find_reach(&self, sort: Sort) -> Reach {
        self.find_allowance(sort)
            .map_or(Reach::Same, |allowance| allowance.reach)
    }

    /// Ends each fault that would last too long at the latest time allowed.
    pub(super) fn shorten_faults(&self, capsule: &mut Capsule) {
        let periods = list_periods(capsule, u64::MAX);
        let faults = &mut capsule.run_plan.faults;
        for period in periods {
            let allowance = self.find_allowance(period.sort);
            let Some(allowance) = allowance.filter(|allowance| period.length() > allowance.length_max) else {
                continue;
            };
            let onset = &mut faults[period.index].action;
            if let Some(span) = onset.length_mut() {
                span.0 = allowance.length_max;
            } else if let Some(action) = onset.end(onset.node()) {
                let at = Time(period.from + allowance.length_max);
                // An end at the fault's own instant must not overtake it.
                let after = if allowance.length_max == 0 { u64::MAX } else { 0 };
                faults.push(ScheduledFault { at, after, action });
            }
        }
        sort::by_any_key(faults, |fault| fault.at);
    }

    /// Leaves out the crashes that would take too many nodes down, as the run of a seed does.
    pub(super) fn skip_excess_crashes(&self, capsule: &mut Capsule) {
        let down_max = self.find_down_max(capsule.size().nodes);
        let mut down = Vec::new();
        let mut skipped = Vec::new();
        for period in list_periods(capsule, u64::MAX) {
            if period.is_down && take_down(&mut down, period) > down_max {
                down.pop();
                skipped.push(period.index);
            }
        }
        for index in skipped.into_iter().rev() {
            capsule.run_plan.faults.remove(index);
        }
    }

    /// Returns how many nodes of a cluster that has shrunk to `nodes` may be down at once.
    fn find_down_max(&self, nodes: u16) -> u16 {
        // A system that keeps its data in memory is safe only while a majority, or at least one node, stays up.
        let needed = match self.nodes - self.down_max.min(self.nodes) {
            0 => 0,
            up if up > self.nodes / 2 => nodes / 2 + 1,
            _ => 1,
        };
        self.down_max.min(nodes - needed)
    }
}

/// Returns what the capsule's seed draws from `original`.
fn draw_again(capsule: &Capsule, original: &Scenario) -> Option<Scenario> {
    // A search may have added to what the seed draws from a swarm, and not all ingredients go together.
    if capsule.origin.steered && original.swarm.is_some() {
        return None;
    }
    let seed = parse_seed(&capsule.origin.seed).ok()?;
    Some(swarm::resolve(original, seed).ok()?.into_owned())
}

/// Returns the most nodes that are down at once.
fn count_most_down(periods: &[Period]) -> u16 {
    let mut down = Vec::new();
    let onsets = periods.iter().filter(|period| period.is_down);
    onsets.map(|period| take_down(&mut down, *period)).max().unwrap_or(0)
}

/// Advances the list of the nodes that are `down` to the start of `period`, adds that, and returns their number.
fn take_down(down: &mut Vec<Period>, period: Period) -> u16 {
    down.retain(|earlier| earlier.until > period.from);
    down.push(period);
    let named = sort::distinct(down.iter().filter_map(|period| period.node));
    // A target that the run chooses may be any node, so it counts as one more.
    let chosen = down.iter().filter(|period| period.node.is_none());
    (named.len() + chosen.count()) as u16
}

/// Counts what the system does not claim to survive. That may depend on its settings and on the number of nodes.
fn count_breaches(capsule: &Capsule) -> usize {
    let scenario = &capsule.scenario;
    let sizes = Parameters::new(scenario, 0);
    let actions: Vec<&FaultAction> = capsule.run_plan.faults.iter().map(|fault| &fault.action).collect();
    let assumptions = Assumptions::find(scenario, &sizes);
    assumptions.find_breaches_by(&actions, scenario, &sizes).len()
}

/// Returns whether several nodes crash at one instant, which the run of a plan takes for a power loss.
fn has_power_loss(capsule: &Capsule) -> bool {
    let is_crash = |fault: &ScheduledFault| matches!(fault.action, FaultAction::Crash { .. });
    let mut pairs = capsule.run_plan.faults.windows(2);
    pairs.any(|pair| pair[0].at == pair[1].at && pair.iter().all(is_crash))
}

/// Decides that each crash that the capsule may have kills only the process.
fn decide_to_kill(decisions: &mut Decisions, capsule: &Capsule) {
    let mut crashes = 0;
    for period in list_periods(capsule, u64::MAX) {
        crashes += match capsule.run_plan.faults[period.index].action {
            FaultAction::CrashLoop { times, .. } => times,
            _ => u32::from(period.is_down),
        };
    }
    crashes += capsule.run_plan.losses.len() as u32;
    for node in (0..capsule.size().nodes).map(NodeId) {
        let subject = Subject {
            topic: Topic::Fate,
            scope: DecisionScope::Link(node.into(), node.into()),
        };
        decisions.extend((0..crashes).map(|number| (subject, number, 1)));
    }
}
