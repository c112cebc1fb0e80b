//! Registers with any values: a sweep over the calls and returns that keeps every configuration worth keeping.
//!
//! A configuration is the value held, what each operation in flight still *owes* (it must take effect by its return),
//! and which of them are still *usable*. As in the search of Lowe (2017), nothing is placed before a return demands it.
//! What keeps the configurations few, each exact:
//!
//! 1. A read or a miss in flight that the value satisfies is taken at once: it changes nothing.
//! 2. A plain write in flight can have taken effect unseen just before another plain write, or while its value is held.
//!    It then owes nothing, and is still usable until it returns, in place of that: it is *free*.
//! 3. One configuration dominates another with the same value when it owes no more and can use no less.
//! 4. Of equal operations the one that returns first is used.
//! 5. A value that a later operation asks for is not left when nothing can bring it back.
//! 6. Operations of unknown outcome are a supply: of equal ones any number may be used. "Impossible" is then final.
//!    Where the order uses more than there were, a second sweep *counts* what each configuration has left ([`Spare`]),
//!    and one dominates another only if it has as much. Where that leaves too many configurations, counts are compared
//!    less closely: an order is still one, and "impossible" is not said any more.
//!
//! Before all that comes a *thrifty* sweep, which uses an operation of unknown outcome only at a return that nothing
//! else explains. It may overlook an order, so it never refuses. But a correct system loses more operations than its
//! history needs, so the stock grows, and after the first returns a poor choice no longer matters.
//!
//! Memory grows with the operations in flight; besides them only the placements of the surviving orders are kept, for
//! the witness.
//!
//! Source: "settling" is this project's; its skeleton is the just-in-time linearization of Lowe (2017, section 5) and
//! of Knossos' `linear`.

use super::budget::Budget;
use super::flight::{Candidate, Flight, Slots};
use super::lower::{Cells, NEVER, NONE, What};
use super::paths::{Paths, SUPPLY};
use super::portfolio::{Contradiction, Decision};
use super::spare::{CLOSELY, Spare};

/// Most configurations at one moment.
const CONFIGURATIONS_MAX: usize = 1024;

/// Above so many configurations counts are compared less closely, also on the way to a return, and below so few more
/// closely again.
const CLOSELY_MAX: usize = 24;
const CLOSELY_OPEN_MAX: usize = 128;
const CLOSELY_AGAIN: usize = 12;

/// Most operations of unknown outcome that a thrifty sweep uses for one return.
const THRIFTY_USES_MAX: u32 = 4;
/// Most returns at the start for which it considers every use, while the stock is small.
const THOROUGH_MAX: usize = 1 << 13;
/// Most steps that it may take for each operation.
const THRIFTY_STEPS: u64 = 128;

/// What may be the case at a moment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Configuration {
    pub(super) owes: Slots,
    pub(super) usable: Slots,
    pub(super) value: u32,
    /// The last placement that led here, in [`Paths`].
    path: u32,
    /// How many operations of unknown outcome it used.
    cost: u32,
    /// How many it has left, where they are counted.
    spare: Spare,
}

/// What matters when configurations are held against each other.
#[derive(Clone, Copy, Debug)]
struct Scale {
    /// The slots whose use matters.
    slots: Slots,
    /// How closely counts are compared; `None`: nothing is counted.
    level: Option<u8>,
}

impl Configuration {
    /// Whether `self` can do all that `other` can.
    fn dominates(&self, other: &Configuration, scale: Scale) -> bool {
        self.value == other.value
            && self.owes & !other.owes == 0
            && other.usable & scale.slots & !self.usable == 0
            && scale.level.is_none_or(|level| self.spare.covers(other.spare, level))
    }

    /// As [`dominates`](Self::dominates), and cheaper where neither can do more.
    fn is_better(&self, other: &Configuration, scale: Scale) -> bool {
        self.dominates(other, scale) && (self.cost <= other.cost || !other.dominates(self, scale))
    }
}

/// What a sweep found.
enum Swept {
    Order(Vec<u32>),
    /// This operation cannot return. An order of what had returned before; none where it was not asked for, or takes
    /// more of a supply than there is.
    Stuck(u32, Option<Vec<u32>>),
    /// The order takes more of a supply than there is.
    Short,
    GaveUp,
}

/// Decides `cells`, within `budget`; when a contradiction shows may cost as much again. A contradiction is the
/// operation that cannot return, and all that had been called.
pub(super) fn decide(cells: &Cells, budget: &mut Budget<'_>) -> Decision {
    let steps = budget.steps;
    let in_partition = |order: Vec<u32>| order.into_iter().map(|op| cells.ops[op as usize].at).collect();
    if let Some(order) = budget.part(THRIFTY_STEPS * cells.ops.len() as u64, |budget| thrifty(cells, budget)) {
        return Decision::Order(in_partition(order));
    }
    // That took linear time, and must not cost the exact sweeps their verdict.
    budget.steps = steps;
    let (mut swept, mut counts) = (Sweep::new(cells, true, false).run(budget), false);
    if matches!(swept, Swept::Short) {
        (swept, counts) = (Sweep::new(cells, true, true).run(budget), true);
    }
    match swept {
        Swept::Order(order) => Decision::Order(in_partition(order)),
        Swept::GaveUp | Swept::Short => Decision::Undecided,
        Swept::Stuck(..) => {
            // What is still to come may have told early. When did it show?
            budget.steps = steps;
            let (shown, before) = match Sweep::new(cells, false, counts).run(budget) {
                Swept::Stuck(due, before) => (Some(due), before),
                Swept::Order(_) | Swept::Short | Swept::GaveUp => (cells.by_return().last().copied(), None),
            };
            let due = cells.ops[shown.expect("what is stuck returns") as usize];
            let mut contradiction = Contradiction::everything();
            contradiction.add(due.at, due.returned);
            contradiction.before = before.map(in_partition);
            Decision::Impossible(contradiction)
        }
    }
}

/// Looks for an order that uses few operations of unknown outcome. Where it gets stuck early, it begins again and is
/// thorough until well past that return.
fn thrifty(cells: &Cells, budget: &mut Budget<'_>) -> Option<Vec<u32>> {
    cells.ops.iter().find(|op| op.returned == NEVER)?;
    let mut thorough = 0;
    loop {
        let mut sweep = Sweep::new(cells, true, true);
        (sweep.thrifty_from, sweep.is_exact) = (Some(thorough), false);
        match sweep.run(budget) {
            Swept::Order(order) => return Some(order),
            Swept::GaveUp if budget.spent.is_none() && (thorough..THOROUGH_MAX).contains(&sweep.returns) => {
                thorough = sweep.returns + sweep.returns / 2 + 64;
            }
            _ => return None,
        }
    }
}

struct Sweep<'a> {
    flight: Flight<'a>,
    foresight: bool,
    configurations: Vec<Configuration>,
    paths: Paths,
    /// Buffers of [`settle`](Self::settle).
    open: Vec<Configuration>,
    settled: Vec<Configuration>,
    candidates: Vec<Candidate>,
    /// Whether a configuration had more alternatives than are tried.
    is_overfull: bool,
    /// How closely the supplies of configurations are compared; `None`: they have no end.
    level: Option<u8>,
    /// Whether every count was kept and compared to the last one.
    is_exact: bool,
    /// How many returns have been explained.
    returns: usize,
    /// The return from which on it is thrifty, if it ever is.
    thrifty_from: Option<usize>,
    /// Most operations of unknown outcome that a configuration may have used.
    cost_max: u32,
    /// Of each sort, what a thrifty sweep has beyond the little that a [`Spare`] can count.
    reserve: Vec<u32>,
}

impl<'a> Sweep<'a> {
    /// `foresight`: whether what is still to come may be used; `counts`: whether supplies have an end.
    fn new(cells: &'a Cells, foresight: bool, counts: bool) -> Self {
        Sweep {
            flight: Flight::new(cells, foresight, counts),
            foresight,
            level: counts.then_some(CLOSELY),
            is_exact: true,
            returns: 0,
            thrifty_from: None,
            cost_max: u32::MAX,
            reserve: Vec::new(),
            configurations: vec![Configuration {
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

    fn run(&mut self, budget: &mut Budget<'_>) -> Swept {
        let cells = self.flight.cells;
        let by_return = cells.by_return();
        let mut called = 0;
        for (event, &due) in by_return.iter().enumerate() {
            let end = cells.ops[due as usize].returned;
            while cells.ops.get(called).is_some_and(|op| op.call <= end) {
                if !self.call(called as u32) {
                    return Swept::GaveUp;
                }
                called += 1;
            }
            if budget.step(self.configurations.len() as u64).is_none() {
                return Swept::GaveUp;
            }
            self.returns = event;
            let mut settled = match self.thrifty_from {
                Some(from) if from <= event => self.settle_thriftily(due, event as u32, budget),
                _ => self.settle(due, event as u32, budget),
            };
            while settled.is_none() && budget.spent.is_none() && self.is_less_close() {
                settled = self.settle(due, event as u32, budget);
            }
            match settled {
                None => return Swept::GaveUp,
                Some(false) if !self.is_exact => return Swept::GaveUp,
                Some(false) => {
                    let before = || self.order(&by_return[..event]);
                    return Swept::Stuck(due, if self.foresight { None } else { before() });
                }
                Some(true) => {}
            }
            self.paths.collect(
                self.configurations
                    .iter_mut()
                    .map(|configuration| &mut configuration.path),
            );
        }
        self.order(&by_return).map_or(Swept::Short, Swept::Order)
    }

    /// As [`settle`](Self::settle), with as few operations of unknown outcome as will do.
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

    /// Hands out the reserve, as far as some configuration can count it.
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

    /// Compares supplies less closely from now on, if there are any and it can.
    fn is_less_close(&mut self) -> bool {
        let Some(level) = self.level.filter(|&level| level > 0) else {
            return false;
        };
        self.level = Some(level - 1);
        (self.is_exact, self.is_overfull) = (false, false);
        self.settled.clone_from(&self.configurations);
        self.keep_settled(self.scale());
        true
    }

    fn scale(&self) -> Scale {
        Scale {
            slots: self.flight.scarce,
            level: self.level,
        }
    }

    /// The order of a configuration that is left once these have returned.
    fn order(&self, by_return: &[u32]) -> Option<Vec<u32>> {
        let best = self
            .configurations
            .iter()
            .min_by_key(|configuration| configuration.cost)
            .expect("a sweep keeps the configurations from which it goes on");
        let path = self.paths.of(best.path);
        super::settle_replay::order(self.flight.cells, by_return, &self.flight.sorts, &path)
    }

    /// `false` when too many operations are in flight.
    fn call(&mut self, index: u32) -> bool {
        let flight = &mut self.flight;
        let op = flight.cells.ops[index as usize];
        flight.leaves_the_future(op.what);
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
                What::Read(value) => (!holds(value), false),
                What::Miss(value) => (holds(value), false),
                What::Write(value) => (!holds(value), true),
                What::Cas(..) => (true, true),
            };
            configuration.owes |= if owes { slot } else { 0 };
            configuration.usable |= if usable { slot } else { 0 };
        }
        true
    }

    /// Every configuration to one in which `due` owes nothing. `Some(false)`: there is none, and all are as they were;
    /// `None`: the budget is spent.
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
            // To hold one configuration against the others is work, too.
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
        while self.configurations.len() > CLOSELY_MAX && self.is_less_close() {}
        if self.configurations.len() < CLOSELY_AGAIN {
            self.level = self.level.map(|level| CLOSELY.min(level + 1));
        }
        Some(true)
    }

    /// Goes on from the settled configurations.
    fn keep_settled(&mut self, scale: Scale) {
        self.configurations.clear();
        for &configuration in &self.settled {
            insert(&mut self.configurations, configuration, scale);
        }
    }

    /// Places one more operation in `from`, each that can be: settled where `due` owes nothing any more, else still
    /// open.
    fn expand(&mut self, from: &Configuration, due: Slots, event: u32) {
        let flight = &self.flight;
        let asked = flight.asked_for(from);
        if asked == Slots::MAX {
            return;
        }
        let mut candidates = std::mem::take(&mut self.candidates);
        candidates.clear();
        let mut add = |candidate: Candidate| {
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

    fn place(&mut self, from: &Configuration, candidate: &Candidate, due: Slots, event: u32) {
        let &Candidate {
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
        let to = Configuration {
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
            // What the due operation can still do does not matter once it has returned.
            let settled = Configuration {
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

/// Most alternatives in one configuration.
const CANDIDATES_MAX: usize = 96;

impl Paths {
    /// Adds `to`, which `by` led to, unless one in `kept` is better. `path` is its placement once there is one.
    fn add(
        &mut self,
        kept: &mut Vec<Configuration>,
        mut to: Configuration,
        scale: Scale,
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
fn insert(kept: &mut Vec<Configuration>, configuration: Configuration, scale: Scale) {
    if !kept.iter().any(|other| other.is_better(&configuration, scale)) {
        kept.retain(|other| !configuration.is_better(other, scale));
        kept.push(configuration);
    }
}
