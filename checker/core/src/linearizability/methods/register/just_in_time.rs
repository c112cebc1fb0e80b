//! The just-in-time sweep for registers with arbitrary values. It passes over calls and returns and keeps every
//! non-dominated configuration.
//!
//! A configuration consists of the register's value, the in-flight operations that still *owe* their effect (which is
//! due by their return), and those that are still *usable*. As in the search of Lowe (2017), nothing is placed until a
//! return requires it. These exact reductions keep the configurations few:
//!
//! 1. A read or a miss in flight that the value satisfies is taken at once: it changes nothing.
//! 2. An in-flight plain write can take effect unobserved, either just before another plain write or while its value is
//!    already held. It then owes nothing, but can still be used later instead, until it returns: it is *free*.
//! 3. One configuration dominates another with the same value when it owes no more and can use no less.
//! 4. Among equal operations, the first to return is used.
//! 5. A value that a later operation needs is not overwritten if nothing can restore it.
//! 6. Operations of unknown outcome form a *supply*, from which any number of equal operations (one *sort*) may be
//!    used. An "impossible" result is then final. If the order uses more than exist, a second sweep *counts* what each
//!    configuration has left ([`Spare`]), and one dominates another only if it has at least as much. If that leaves too
//!    many configurations, counts are compared less precisely; an order is then still valid, but failure is no longer a
//!    proof.
//!
//! A *thrifty* sweep runs first. It uses an operation of unknown outcome only at a return that nothing else explains.
//! It may miss an order, so it never refuses. However, a correct system loses more operations than its history needs,
//! so the supply grows, and after the first few returns a poor choice no longer matters.
//!
//! Memory grows with the number of in-flight operations. Beyond that, only the placements of surviving orders are kept,
//! for the witness.
//!
//! The method, called "settling" in reports, is this project's own. It is built on the just-in-time linearization of
//! Lowe (2017, section 5) and of Knossos' `linear`.

use super::cells::{Cells, RegisterOp};
use super::in_flight::{InFlightSet, WriteCandidate};
use crate::budget::Budget;
use crate::linearizability::methods::decision::{Contradiction, Decision};
use crate::linearizability::methods::lowering::{NEVER, NONE};
use crate::linearizability::methods::paths::{Paths, SUPPLY, Slots};
use crate::linearizability::methods::supply::{CLOSELY, Spare};

/// The maximum number of configurations at one time.
const CONFIGURATIONS_MAX: usize = 1024;

/// Counts are compared less precisely above `CLOSELY_MAX` configurations (`CLOSELY_OPEN_MAX` while processing a
/// return), and more precisely again below `CLOSELY_AGAIN`.
const CLOSELY_MAX: usize = 24;
const CLOSELY_OPEN_MAX: usize = 128;
const CLOSELY_AGAIN: usize = 12;

/// The maximum number of operations of unknown outcome that a thrifty sweep uses for one return.
const THRIFTY_USES_MAX: u32 = 4;
/// The maximum number of initial returns for which a thrifty sweep considers every use, while the supply is still
/// small.
const THOROUGH_MAX: usize = 1 << 13;
/// The step limit of a thrifty sweep, per operation.
const THRIFTY_STEPS: u64 = 128;

/// One possible state of the register and its in-flight operations.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct RegisterConfig {
    pub(crate) owes: Slots,
    pub(crate) usable: Slots,
    pub(crate) value: u32,
    /// The last placement that led here, in [`Paths`].
    path: u32,
    /// The number of operations of unknown outcome used.
    cost: u32,
    /// The number remaining, if supplies are counted.
    spare: Spare,
}

/// The parameters for comparing configurations.
#[derive(Clone, Copy, Debug)]
struct Dominance {
    /// The slots whose use matters.
    slots: Slots,
    /// The precision with which counts are compared, or `None` if nothing is counted.
    level: Option<u8>,
}

impl RegisterConfig {
    /// Whether `self` can do all that `other` can.
    fn dominates(&self, other: &RegisterConfig, scale: Dominance) -> bool {
        self.value == other.value
            && self.owes & !other.owes == 0
            && other.usable & scale.slots & !self.usable == 0
            && scale.level.is_none_or(|level| self.spare.covers(other.spare, level))
    }

    /// Like [`dominates`](Self::dominates), with ties broken by cost.
    fn is_better(&self, other: &RegisterConfig, scale: Dominance) -> bool {
        self.dominates(other, scale) && (self.cost <= other.cost || !other.dominates(self, scale))
    }
}

/// The result of a sweep.
enum RegisterOutcome {
    Order(Vec<u32>),
    /// The operation that cannot return, and an order of the earlier returns. The order is `None` if it was not
    /// requested or overdraws a supply.
    Stuck(u32, Option<Vec<u32>>),
    /// The order overdraws a supply.
    Short,
    GaveUp,
}

/// Decides `cells` within `budget`; locating a contradiction may cost as much again. A contradiction consists of the
/// operation that cannot return and all operations called by then.
pub fn decide(cells: &Cells, budget: &mut Budget<'_>) -> Decision {
    let steps = budget.steps;
    let in_partition = |order: Vec<u32>| order.into_iter().map(|op| cells.ops[op as usize].at).collect();
    if let Some(order) = budget.part(THRIFTY_STEPS * cells.ops.len() as u64, |budget| thrifty(cells, budget)) {
        return Decision::Order(in_partition(order));
    }
    // The thrifty sweep takes linear time. Refund its steps so that it cannot starve the exact sweeps.
    budget.steps = steps;
    let (mut swept, mut counts) = (RegisterSweep::new(cells, true, false).run(budget), false);
    if matches!(swept, RegisterOutcome::Short) {
        (swept, counts) = (RegisterSweep::new(cells, true, true).run(budget), true);
    }
    match swept {
        RegisterOutcome::Order(order) => Decision::Order(in_partition(order)),
        RegisterOutcome::GaveUp | RegisterOutcome::Short => Decision::Undecided,
        RegisterOutcome::Stuck(..) => {
            // Lookahead may have detected the contradiction early. Rerun without it to find when it became visible.
            budget.steps = steps;
            let (shown, before) = match RegisterSweep::new(cells, false, counts).run(budget) {
                RegisterOutcome::Stuck(due, before) => (Some(due), before),
                RegisterOutcome::Order(_) | RegisterOutcome::Short | RegisterOutcome::GaveUp => {
                    (cells.by_return().last().copied(), None)
                }
            };
            let due = cells.ops[shown.expect("what is stuck returns") as usize];
            let mut contradiction = Contradiction::everything();
            contradiction.add(due.at, due.returned);
            contradiction.before = before.map(in_partition);
            Decision::Impossible(contradiction)
        }
    }
}

/// Looks for an order that uses few operations of unknown outcome. If it gets stuck early, it restarts and searches
/// thoroughly until well past that return.
fn thrifty(cells: &Cells, budget: &mut Budget<'_>) -> Option<Vec<u32>> {
    cells.ops.iter().find(|op| op.returned == NEVER)?;
    let mut thorough = 0;
    loop {
        let mut sweep = RegisterSweep::new(cells, true, true);
        (sweep.thrifty_from, sweep.is_exact) = (Some(thorough), false);
        match sweep.run(budget) {
            RegisterOutcome::Order(order) => return Some(order),
            RegisterOutcome::GaveUp if budget.spent.is_none() && (thorough..THOROUGH_MAX).contains(&sweep.returns) => {
                thorough = sweep.returns + sweep.returns / 2 + 64;
            }
            _ => return None,
        }
    }
}

struct RegisterSweep<'a> {
    flight: InFlightSet<'a>,
    foresight: bool,
    configurations: Vec<RegisterConfig>,
    paths: Paths,
    /// Buffers of [`settle`](Self::settle).
    open: Vec<RegisterConfig>,
    settled: Vec<RegisterConfig>,
    candidates: Vec<WriteCandidate>,
    /// Whether a configuration had more alternatives than are tried.
    is_overfull: bool,
    /// The precision with which supplies are compared, or `None` if they are unlimited.
    level: Option<u8>,
    /// Whether all counts were tracked and compared exactly.
    is_exact: bool,
    /// How many returns have been explained.
    returns: usize,
    /// The return at which the sweep becomes thrifty, if any.
    thrifty_from: Option<usize>,
    /// The maximum number of operations of unknown outcome that a configuration may use.
    cost_max: u32,
    /// For each sort, a thrifty sweep's surplus beyond what a [`Spare`] can count.
    reserve: Vec<u32>,
}

impl<'a> RegisterSweep<'a> {
    /// `foresight` enables lookahead at future calls; `counts` makes supplies finite.
    fn new(cells: &'a Cells, foresight: bool, counts: bool) -> Self {
        RegisterSweep {
            flight: InFlightSet::new(cells, foresight, counts),
            foresight,
            level: counts.then_some(CLOSELY),
            is_exact: true,
            returns: 0,
            thrifty_from: None,
            cost_max: u32::MAX,
            reserve: Vec::new(),
            configurations: vec![RegisterConfig {
                owes: 0,
                usable: 0,
                value: cells.initial,
                path: NONE,
                cost: 0,
                spare: Spare::default(),
            }],
            paths: Paths::default(),
            open: Vec::new(),
            settled: Vec::new(),
            candidates: Vec::new(),
            is_overfull: false,
        }
    }

    fn run(&mut self, budget: &mut Budget<'_>) -> RegisterOutcome {
        let cells = self.flight.cells;
        let by_return = cells.by_return();
        let mut called = 0;
        for (event, &due) in by_return.iter().enumerate() {
            let end = cells.ops[due as usize].returned;
            while cells.ops.get(called).is_some_and(|op| op.call <= end) {
                if !self.call(called as u32) {
                    return RegisterOutcome::GaveUp;
                }
                called += 1;
            }
            if budget.step(self.configurations.len() as u64).is_none() || budget.holds(|| self.paths.bytes()).is_none()
            {
                return RegisterOutcome::GaveUp;
            }
            self.returns = event;
            let mut settled = match self.thrifty_from {
                Some(from) if from <= event => self.settle_thriftily(due, event as u32, budget),
                _ => self.settle(due, event as u32, budget),
            };
            while settled.is_none() && budget.spent.is_none() && self.reduce_precision() {
                settled = self.settle(due, event as u32, budget);
            }
            match settled {
                None => return RegisterOutcome::GaveUp,
                Some(false) if !self.is_exact => return RegisterOutcome::GaveUp,
                Some(false) => {
                    let before = || self.order(&by_return[..event]);
                    return RegisterOutcome::Stuck(due, if self.foresight { None } else { before() });
                }
                Some(true) => {}
            }
            self.paths.collect(
                self.configurations
                    .iter_mut()
                    .map(|configuration| &mut configuration.path),
            );
        }
        self.order(&by_return)
            .map_or(RegisterOutcome::Short, RegisterOutcome::Order)
    }

    /// Like [`settle`](Self::settle), using as few operations of unknown outcome as possible.
    fn settle_thriftily(&mut self, due: u32, event: u32, budget: &mut Budget<'_>) -> Option<bool> {
        let least = self
            .configurations
            .iter()
            .map(|configuration| configuration.cost)
            .min()?;
        self.level = Some(0);
        for uses in 0..=THRIFTY_USES_MAX {
            self.cost_max = least + uses;
            if self.settle(due, event, budget)? {
                return Some(true);
            }
            self.restock();
        }
        Some(false)
    }

    /// Distributes the reserve while some configuration has room to count it.
    fn restock(&mut self) {
        for (sort, left) in self.reserve.iter_mut().enumerate() {
            while *left > 0
                && self
                    .configurations
                    .iter_mut()
                    .fold(false, |any, one| one.spare.add(sort) | any)
            {
                *left -= 1;
            }
        }
    }

    /// Lowers the precision with which supplies are compared. Returns `false` if they are not counted or it is already
    /// lowest.
    fn reduce_precision(&mut self) -> bool {
        let Some(level) = self.level.filter(|&level| level > 0) else {
            return false;
        };
        self.level = Some(level - 1);
        (self.is_exact, self.is_overfull) = (false, false);
        self.settled.clone_from(&self.configurations);
        self.keep_settled(self.scale());
        true
    }

    fn scale(&self) -> Dominance {
        Dominance {
            slots: self.flight.scarce,
            level: self.level,
        }
    }

    /// Returns the order of a configuration that survives the returns `by_return`.
    fn order(&self, by_return: &[u32]) -> Option<Vec<u32>> {
        let best = self
            .configurations
            .iter()
            .min_by_key(|configuration| configuration.cost)
            .expect("a sweep keeps the configurations from which it goes on");
        let path = self.paths.of(best.path);
        super::just_in_time_replay::order(self.flight.cells, by_return, &self.flight.sorts, &path)
    }

    /// Returns `false` if too many operations are in flight.
    fn call(&mut self, index: u32) -> bool {
        let flight = &mut self.flight;
        let op = flight.cells.ops[index as usize];
        flight.record_call(op.what);
        if op.returned == NEVER {
            let sort = flight.supply_more(op.what);
            if let Some(sort) = sort.filter(|_| self.level.is_some()) {
                let counted: usize = self
                    .configurations
                    .iter_mut()
                    .map(|one| usize::from(one.spare.add(sort)))
                    .sum();
                self.is_exact &= counted == self.configurations.len();
                if counted == 0 {
                    self.reserve.resize(self.reserve.len().max(sort + 1), 0);
                    self.reserve[sort] += 1;
                }
            }
            return true;
        }
        let Some(slot) = flight.enter(index) else { return false };
        for configuration in &mut self.configurations {
            let holds = |value: u32| configuration.value == value;
            let (owes, usable) = match op.what {
                RegisterOp::Read(value) => (!holds(value), false),
                RegisterOp::Miss(value) => (holds(value), false),
                RegisterOp::Write(value) => (!holds(value), true),
                RegisterOp::Cas(..) => (true, true),
            };
            configuration.owes |= if owes { slot } else { 0 };
            configuration.usable |= if usable { slot } else { 0 };
        }
        true
    }

    /// Advances every configuration until `due` owes nothing. Returns `Some(false)`, leaving them unchanged, if none
    /// gets there, and `None` if the budget runs out.
    fn settle(&mut self, due: u32, event: u32, budget: &mut Budget<'_>) -> Option<bool> {
        let slot = self.flight.slot_of(due);
        let scale = self.scale();
        let is_close = self.level.is_some_and(|level| level > 0);
        let most = if is_close { CLOSELY_OPEN_MAX } else { CONFIGURATIONS_MAX };
        self.settled.clear();
        self.open.clear();
        for &configuration in &self.configurations {
            if configuration.owes & slot != 0 {
                self.open.push(configuration);
            } else {
                insert(&mut self.settled, configuration, scale);
                if self.flight.is_last_chance(&configuration, slot) {
                    self.open.push(configuration);
                }
            }
        }
        if !self.open.is_empty() {
            self.flight.prune_supply();
        }
        let mut next = 0;
        while let Some(&configuration) = self.open.get(next) {
            next += 1;
            // Also charge for comparing the configuration with the others.
            budget.step(1 + self.open.len() as u64 / 32)?;
            self.expand(&configuration, slot, event);
            if self.open.len().max(self.settled.len()) > most || self.is_overfull {
                return None;
            }
        }
        if self.settled.is_empty() {
            return Some(false);
        }
        self.flight.leave(due, slot);
        for configuration in &mut self.settled {
            configuration.usable &= !slot;
        }
        self.keep_settled(scale);
        while self.configurations.len() > CLOSELY_MAX && self.reduce_precision() {}
        if self.configurations.len() < CLOSELY_AGAIN {
            self.level = self.level.map(|level| CLOSELY.min(level + 1));
        }
        Some(true)
    }

    /// Makes the settled configurations the current ones.
    fn keep_settled(&mut self, scale: Dominance) {
        self.configurations.clear();
        for &configuration in &self.settled {
            insert(&mut self.configurations, configuration, scale);
        }
    }

    /// Places each possible next operation in `from`. A result is settled if `due` owes nothing in it, and open
    /// otherwise.
    fn expand(&mut self, from: &RegisterConfig, due: Slots, event: u32) {
        let flight = &self.flight;
        let asked = flight.asked_for(from);
        if asked == Slots::MAX {
            return;
        }
        let mut candidates = std::mem::take(&mut self.candidates);
        candidates.clear();
        let mut add = |candidate: WriteCandidate| {
            if candidate.slot != 0 || from.cost < self.cost_max {
                candidates.push(candidate);
            }
        };
        if asked == 0 {
            flight.plain_writes(from, &mut add);
        }
        flight.compare_and_sets(from, asked, &mut add);
        self.is_overfull |= candidates.len() > CANDIDATES_MAX;
        for candidate in candidates.iter().take(CANDIDATES_MAX) {
            self.place(from, candidate, due, event);
        }
        self.candidates = candidates;
    }

    fn place(&mut self, from: &RegisterConfig, candidate: &WriteCandidate, due: Slots, event: u32) {
        let &WriteCandidate {
            value,
            slot,
            by,
            is_plain,
        } = candidate;
        // A plain write lets the others in flight take effect just before it.
        let mut spare = from.spare;
        if slot == 0 && self.level.is_some() && !spare.take((by - SUPPLY) as usize) {
            return;
        }
        let scale = self.scale();
        let owes = from.owes & !slot & if is_plain { !self.flight.plain } else { Slots::MAX };
        let to = RegisterConfig {
            owes: owes & !self.flight.satisfied_by(value),
            usable: from.usable & !slot,
            value,
            path: from.path,
            cost: from.cost + u32::from(slot == 0),
            spare,
        };
        let was_owed = from.owes & due != 0;
        let is_settled = if was_owed { to.owes & due == 0 } else { slot == due };
        let mut path = NONE;
        if is_settled {
            // Once the due operation has returned, it no longer matters whether it is usable.
            let settled = RegisterConfig {
                usable: to.usable & !due,
                ..to
            };
            self.paths.add(&mut self.settled, settled, scale, by, event, &mut path);
        }
        if !is_settled || slot != due && self.flight.is_last_chance(&to, due) {
            self.paths.add(&mut self.open, to, scale, by, event, &mut path);
        }
    }
}

/// The maximum number of alternatives in one configuration.
const CANDIDATES_MAX: usize = 96;

impl Paths {
    /// Adds `to`, reached by placing `by`, unless one in `kept` is better. `path` caches the placement once it has been
    /// created.
    fn add(
        &mut self,
        kept: &mut Vec<RegisterConfig>,
        mut to: RegisterConfig,
        scale: Dominance,
        by: u32,
        event: u32,
        path: &mut u32,
    ) {
        if kept.iter().any(|other| other.is_better(&to, scale)) {
            return;
        }
        if *path == NONE {
            *path = self.push(to.path, by, event);
        }
        to.path = *path;
        kept.push(to);
    }
}

/// Adds `configuration` unless one in `kept` dominates it, and drops those that it dominates.
fn insert(kept: &mut Vec<RegisterConfig>, configuration: RegisterConfig, scale: Dominance) {
    if !kept.iter().any(|other| other.is_better(&configuration, scale)) {
        kept.retain(|other| !configuration.is_better(other, scale));
        kept.push(configuration);
    }
}
