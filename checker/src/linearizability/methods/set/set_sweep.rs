//! Decides sets that are read as a whole, with a sweep over calls and returns that keeps every non-dominated
//! configuration.
//!
//! The rules of `just_in_time` apply to each element. A
//! configuration consists of the set's contents, the effects that in-flight operations still *owe*, and the operations
//! that are still *usable*. There are three additions.
//!
//! 1. Configurations agree on nearly all elements, so each stores only its difference from a common *base*.
//! 2. An operation on one element interacts with other elements only through a full read. At a return, the sweep
//!    therefore places only operations that toggle the returning operation's element or that lead to the result of an
//!    in-flight read. Everything else can wait.
//!
//! 3. If nothing can toggle an element any more, the next full read determines its membership. This decides which
//!    operation took effect last when many returned unobserved.
//!
//! This module also reconstructs an order of all operations from the sweep's placements.

use std::collections::VecDeque;

use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;

use super::sets::{SetOp, Sets};
use crate::linearizability::methods::sweep_outcome::SweepOutcome;
use checker_core::budget::Budget;
use checker_core::linearizability::methods::lowering::{NEVER, NONE, by_return};
use checker_core::linearizability::methods::paths::{Paths, Placement, SUPPLY, Slots};
use checker_core::linearizability::methods::supply::{CLOSELY, Spare};
use checker_core::memory::vec_bytes;

/// The maximum number of configurations at one time.
const CONFIGURATIONS_MAX: usize = 1024;

/// Above this many configurations, counts are compared less precisely.
const CLOSELY_MAX: usize = 64;

/// The maximum number of paths followed to one full read.
const WAYS_MAX: usize = 32;

/// Sweeps over `sets`. If the sweep gets stuck with inexact supply counts, it runs again with unlimited supplies.
pub(crate) fn sweep(sets: &Sets, budget: &mut Budget<'_>) -> SweepOutcome {
    match SetSweep::new(sets, true).run(budget) {
        Ok(swept) => swept,
        Err(Inexact) => match SetSweep::new(sets, false).run(budget) {
            Ok(stuck @ SweepOutcome::Stuck(..)) => stuck,
            Ok(_) | Err(Inexact) => SweepOutcome::GaveUp,
        },
    }
}

/// The sweep got stuck, and may have overlooked something.
struct Inexact;

#[derive(Clone, Debug, PartialEq, Eq)]
struct SetConfig {
    /// The elements that differ from the base, ascending.
    differs: Vec<u32>,
    owes: Slots,
    usable: Slots,
    spare: Spare,
    /// How many operations of unknown outcome it used.
    cost: u32,
    path: u32,
}

impl SetConfig {
    fn dominates(&self, other: &Self, level: u8) -> bool {
        self.owes & !other.owes == 0
            && other.usable & !self.usable == 0
            && self.spare.covers(other.spare, level)
            && self.differs == other.differs
    }

    fn is_better(&self, other: &Self, level: u8) -> bool {
        self.dominates(other, level) && (self.cost <= other.cost || !other.dominates(self, level))
    }

    fn turn(&mut self, element: u32) {
        turn(&mut self.differs, element);
    }
}

/// Applies `change` to the counters for the ways in which `what` modifies or observes its element.
fn count(coming: &mut [[u32; 3]], what: SetOp, change: impl Fn(&mut u32)) {
    let (element, makes, asks) = match what {
        SetOp::Find(element, _) => (element, None, true),
        SetOp::Put(element, to) | SetOp::Offer(element, to) => (element, Some(to), false),
        SetOp::Turn(element, to) => (element, Some(to), true),
        SetOp::FindAll(_) => return,
    };
    let counts = &mut coming[element as usize];
    if let Some(to) = makes {
        change(&mut counts[usize::from(to)]);
    }
    if asks {
        change(&mut counts[2]);
    }
}

/// Toggles `element` in a sorted list.
fn turn(list: &mut Vec<u32>, element: u32) {
    match list.binary_search(&element) {
        Ok(place) => drop(list.remove(place)),
        Err(place) => list.insert(place, element),
    }
}

/// The in-flight operations on one element, indexed by membership: absent, then present.
#[derive(Clone, Copy, Debug, Default)]
struct ElementSlots {
    /// The operations that are satisfied once the element has this membership.
    content: [Slots; 2],
    /// The operations that set this membership unconditionally; those in `turns` must change it.
    puts: [Slots; 2],
    turns: [Slots; 2],
}

/// An in-flight read of the whole set.
struct FullRead {
    slot: Slots,
    /// The elements in which the result differs from the base. Contains [`NONE`] if no set can match.
    differs: Vec<u32>,
}

struct SetSweep<'a> {
    sets: &'a Sets,
    /// Whether supplies are finite.
    counts: bool,
    base: Vec<bool>,
    /// The number of elements in the base.
    inside: usize,
    at: Vec<u32>,
    vacant: Vec<u32>,
    elements: HashMap<u32, ElementSlots, FxBuildHasher>,
    wholes: Vec<FullRead>,
    /// Sorts of operations of unknown outcome.
    sorts: HashMap<(u32, bool), u32, FxBuildHasher>,
    /// For each element, the numbers of future operations that remove it, add it and observe it.
    coming: Vec<[u32; 3]>,
    /// The full reads not yet called, in reverse order.
    wholes_coming: Vec<u32>,
    configurations: Vec<SetConfig>,
    paths: Paths,
    level: u8,
    is_exact: bool,
}

impl<'a> SetSweep<'a> {
    fn new(sets: &'a Sets, counts: bool) -> Self {
        let mut coming = vec![[0; 3]; sets.elements as usize];
        let mut wholes_coming = Vec::new();
        for op in &sets.ops {
            match op.what {
                SetOp::FindAll(read) => wholes_coming.push(read),
                what => count(&mut coming, what, |count| *count += 1),
            }
        }
        wholes_coming.reverse();
        SetSweep {
            sets,
            counts,
            base: vec![false; sets.elements as usize],
            inside: 0,
            at: Vec::new(),
            vacant: Vec::new(),
            elements: HashMap::default(),
            wholes: Vec::new(),
            sorts: HashMap::default(),
            coming,
            wholes_coming,
            configurations: vec![SetConfig {
                differs: Vec::new(),
                owes: 0,
                usable: 0,
                spare: Spare::default(),
                cost: 0,
                path: NONE,
            }],
            paths: Paths::default(),
            level: if counts { CLOSELY } else { 0 },
            is_exact: true,
        }
    }

    fn run(mut self, budget: &mut Budget<'_>) -> Result<SweepOutcome, Inexact> {
        let ops = &self.sets.ops;
        let by_return = by_return(ops);
        let mut called = 0;
        for (event, &due) in (0..).zip(&by_return) {
            let end = ops[due as usize].returned;
            while ops.get(called).is_some_and(|op| op.call <= end) {
                if !self.call(called as u32) {
                    return Ok(SweepOutcome::GaveUp);
                }
                called += 1;
            }
            match self.settle(due, event, budget) {
                None => return Ok(SweepOutcome::GaveUp),
                Some(false) if self.is_exact => {
                    return Ok(SweepOutcome::Stuck(due, self.order(&by_return[..event as usize])));
                }
                Some(false) => return Err(Inexact),
                Some(true) => {}
            }
            let configurations = self.configurations.iter_mut();
            self.paths
                .collect(configurations.map(|configuration| &mut configuration.path));
        }
        Ok(self.order(&by_return).map_or(SweepOutcome::GaveUp, SweepOutcome::Order))
    }

    /// Returns the order of a configuration that survives the returns `by_return`.
    fn order(&self, by_return: &[u32]) -> Option<Vec<u32>> {
        let best = self
            .configurations
            .iter()
            .min_by_key(|configuration| configuration.cost)?;
        let path = self.paths.of(best.path);
        order(self.sets, by_return, &self.sorts, &path)
    }

    fn holds(&self, configuration: &SetConfig, element: u32) -> bool {
        self.base[element as usize] ^ configuration.differs.binary_search(&element).is_ok()
    }

    /// Returns `false` if too many operations are in flight.
    fn call(&mut self, index: u32) -> bool {
        let op = self.sets.ops[index as usize];
        match op.what {
            SetOp::FindAll(_) => drop(self.wholes_coming.pop()),
            what => count(&mut self.coming, what, |count| *count -= 1),
        }
        if op.returned == NEVER {
            let (SetOp::Put(element, to) | SetOp::Turn(element, to)) = op.what else {
                return true;
            };
            let next = self.sorts.len() as u32;
            let sort = *self.sorts.entry((element, to)).or_insert(next);
            for configuration in &mut self.configurations {
                self.is_exact &= !self.counts || configuration.spare.add(sort as usize);
            }
            return true;
        }
        let place = match self.vacant.pop() {
            Some(place) => place as usize,
            None if self.at.len() == Slots::BITS as usize => return false,
            None => {
                self.at.push(NONE);
                self.at.len() - 1
            }
        };
        self.at[place] = index;
        let slot: Slots = 1 << place;
        let mut configurations = std::mem::take(&mut self.configurations);
        match op.what {
            SetOp::FindAll(read) => {
                let differs = self.beyond_base(read);
                for configuration in &mut configurations {
                    configuration.owes |= if configuration.differs == differs { 0 } else { slot };
                }
                self.wholes.push(FullRead { slot, differs });
            }
            SetOp::Find(element, to)
            | SetOp::Put(element, to)
            | SetOp::Turn(element, to)
            | SetOp::Offer(element, to) => {
                for configuration in &mut configurations {
                    let is_so = self.holds(configuration, element) == to;
                    let (owes, usable) = match op.what {
                        SetOp::Find(..) => (!is_so, false),
                        SetOp::Put(..) => (!is_so, true),
                        SetOp::Offer(..) => (false, true),
                        _ => (true, true),
                    };
                    configuration.owes |= if owes { slot } else { 0 };
                    configuration.usable |= if usable { slot } else { 0 };
                }
                let of = self.elements.entry(element).or_default();
                match op.what {
                    SetOp::Turn(..) => of.turns[usize::from(to)] |= slot,
                    SetOp::Find(..) => of.content[usize::from(to)] |= slot,
                    SetOp::Offer(..) => of.puts[usize::from(to)] |= slot,
                    _ => {
                        of.content[usize::from(to)] |= slot;
                        of.puts[usize::from(to)] |= slot;
                    }
                }
            }
        }
        self.configurations = configurations;
        true
    }

    /// Returns the elements in which `read` differs from the base, ascending.
    fn beyond_base(&self, read: u32) -> Vec<u32> {
        let Some(read) = &self.sets.reads[read as usize] else {
            return vec![NONE];
        };
        let is_in = |element: &&u32| self.base[**element as usize];
        let mut differs: Vec<u32> = read.iter().filter(|element| !is_in(element)).copied().collect();
        if read.len() - differs.len() < self.inside {
            let mut shown = read.iter().peekable();
            let missing = (0..)
                .zip(&self.base)
                .filter(|&(element, &is_in)| shown.next_if_eq(&&element).is_none() && is_in);
            differs.extend(missing.map(|(element, _)| element));
            differs.sort_unstable();
        }
        differs
    }

    /// Advances every configuration until `due` owes nothing, as in
    /// `just_in_time`.
    fn settle(&mut self, due: u32, event: u32, budget: &mut Budget<'_>) -> Option<bool> {
        let place = self.at.iter().position(|&at| at == due);
        let slot: Slots = 1 << place.expect("an operation that returns is in flight");
        budget.step(self.configurations.len() as u64)?;
        let mut settled: Vec<SetConfig> = Vec::with_capacity(self.configurations.len());
        let mut open: Vec<SetConfig> = Vec::new();
        let turns = match self.sets.ops[due as usize].what {
            SetOp::Put(element, to) | SetOp::Offer(element, to) => Some((element, to)),
            _ => None,
        };
        for mut configuration in std::mem::take(&mut self.configurations) {
            if configuration.owes & slot == 0 {
                let is_usable = configuration.usable & slot != 0;
                configuration.usable &= !slot;
                if let Some((element, to)) = turns
                    && is_usable
                {
                    // This is the operation's last chance to take effect.
                    let mut used = configuration.clone();
                    used.owes |= slot;
                    used.usable |= slot;
                    if self.holds(&configuration, element) == to {
                        // The operation can undo a change that another makes just before it.
                        if self.can_turn(&configuration, element) && self.waits_for(&configuration, element, !to) {
                            open.push(used);
                        }
                        insert(&mut settled, configuration, self.level);
                        continue;
                    }
                    if self.matters(&configuration, element, slot) && !self.is_wrong(&configuration, element, to) {
                        open.push(used);
                    }
                    if self.is_wrong(&configuration, element, !to) {
                        continue;
                    }
                }
                insert(&mut settled, configuration, self.level);
            } else {
                open.push(configuration);
            }
        }
        let (mut next, before) = (0, open.len());
        while next < open.len() {
            let configuration = open[next].clone();
            next += 1;
            budget.step(1 + open.len() as u64 / 32)?;
            let each = size_of::<SetConfig>() + 2 * vec_bytes(&configuration.differs);
            budget.holds(|| self.paths.bytes() + (open.len() + settled.len()) * each)?;
            for mut to in self.expand(&configuration, due, slot, event) {
                if to.owes & slot == 0 {
                    to.usable &= !slot;
                    insert(&mut settled, to, self.level);
                } else if !open.iter().any(|other| other.is_better(&to, self.level)) {
                    open.push(to);
                }
            }
            if open.len().max(settled.len()) > CONFIGURATIONS_MAX {
                return None;
            }
        }
        if settled.is_empty() {
            // Keep the configurations, since their orders give the explainable prefix.
            open.truncate(before);
            self.configurations = open;
            return Some(false);
        }
        while self.level > 0 && settled.len() > CLOSELY_MAX {
            self.level -= 1;
            self.is_exact = false;
            for configuration in std::mem::take(&mut settled) {
                insert(&mut settled, configuration, self.level);
            }
        }
        if self.counts && settled.len() < CLOSELY_MAX / 4 {
            self.level = CLOSELY.min(self.level + 1);
        }
        self.configurations = settled;
        self.leave(due, slot);
        self.agree();
        Some(true)
    }

    /// Returns the successors of `from` on the way to the return of `due`, which is still owed.
    fn expand(&mut self, from: &SetConfig, due: u32, slot: Slots, event: u32) -> Vec<SetConfig> {
        let mut found = Vec::new();
        match self.sets.ops[due as usize].what {
            SetOp::FindAll(_) => {}
            SetOp::Turn(element, to) => {
                let mut ready = vec![from.clone()];
                if self.holds(from, element) == to {
                    ready = self.turned(from, element, event);
                }
                for one in ready {
                    found.push(self.turn_by(&one, element, due, event));
                }
            }
            SetOp::Put(element, to) | SetOp::Offer(element, to) if self.holds(from, element) == to => {
                found = self.turned(from, element, event);
            }
            SetOp::Find(element, _) | SetOp::Put(element, _) | SetOp::Offer(element, _) => {
                found = self.turned(from, element, event);
                if let SetOp::Offer(..) = self.sets.ops[due as usize].what {
                    // No other operation can stand in for an optional one: it is either used or not.
                    found.retain(|one| one.usable & slot == 0);
                    found.iter_mut().for_each(|one| one.owes &= !slot);
                }
            }
        }
        for index in 0..self.wholes.len() {
            if from.owes & self.wholes[index].slot != 0 {
                found.extend(self.lead_to(from, index, event));
            }
        }
        found
    }

    /// Returns every way to get from `from` to the result of a full read.
    fn lead_to(&mut self, from: &SetConfig, whole: usize, event: u32) -> Vec<SetConfig> {
        let mut elements = self.wholes[whole].differs.clone();
        for &element in &from.differs {
            turn(&mut elements, element);
        }
        if elements.last() == Some(&NONE) || elements.iter().any(|&element| !self.can_turn(from, element)) {
            return Vec::new();
        }
        let mut ways = vec![from.clone()];
        for element in elements {
            ways = ways.iter().flat_map(|way| self.turned(way, element, event)).collect();
            if ways.len() > WAYS_MAX {
                ways.truncate(WAYS_MAX);
                self.is_exact = false;
            }
        }
        ways
    }

    /// Returns whether an in-flight operation still has to observe or set membership `to` of `element`, or read the
    /// whole set.
    fn waits_for(&self, configuration: &SetConfig, element: u32, to: bool) -> bool {
        let of = self.elements.get(&element).copied().unwrap_or_default();
        let wholes = self.wholes.iter().fold(0, |slots, whole| slots | whole.slot);
        configuration.owes & (of.content[usize::from(to)] | of.turns[usize::from(to)] | wholes) != 0
    }

    /// Returns whether any operation other than the one in `slot` can still observe `element`.
    fn matters(&self, configuration: &SetConfig, element: u32, slot: Slots) -> bool {
        let owes_whole = |whole: &FullRead| configuration.owes & whole.slot != 0;
        let of = self.elements.get(&element).copied().unwrap_or_default();
        let asks = (of.content[0] | of.content[1] | of.turns[0] | of.turns[1]) & !slot;
        !self.wholes_coming.is_empty()
            || self.coming[element as usize][2] > 0
            || asks != 0
            || self.wholes.iter().any(owes_whole)
    }

    /// Returns whether membership `is_in` of `element` contradicts the next full read, with nothing left to toggle it
    /// back.
    fn is_wrong(&self, configuration: &SetConfig, element: u32, is_in: bool) -> bool {
        let Some(&read) = self.wholes_coming.last() else {
            return false;
        };
        let of = self.elements.get(&element).copied().unwrap_or_default();
        let back = usize::from(!is_in);
        let can_turn = configuration.usable & (of.puts[back] | of.turns[back]) != 0
            || self.coming[element as usize][back] > 0
            || self.sorts.contains_key(&(element, !is_in));
        let shows = |read: &Vec<u32>| read.binary_search(&element).is_ok() == is_in;
        !can_turn && !self.sets.reads[read as usize].as_ref().is_some_and(shows)
    }

    fn can_turn(&self, from: &SetConfig, element: u32) -> bool {
        let to = !self.holds(from, element);
        let of = self.elements.get(&element);
        let usable = of.is_some_and(|of| from.usable & (of.puts[usize::from(to)] | of.turns[usize::from(to)]) != 0);
        usable || self.sorts.contains_key(&(element, to))
    }

    /// Toggles `element` in `from`, using an operation that must toggle it, or an unconditional one if that returns
    /// earlier. Uses an operation of unknown outcome only if neither exists.
    fn turned(&mut self, from: &SetConfig, element: u32, event: u32) -> Vec<SetConfig> {
        let to = !self.holds(from, element);
        let of = self.elements.get(&element).copied().unwrap_or_default();
        let put = self.first_to_return(from.usable & of.puts[usize::from(to)]);
        let turn = self.first_to_return(from.usable & of.turns[usize::from(to)]);
        let mut found = Vec::new();
        let returned = |op: u32| self.sets.ops[op as usize].moment();
        let by = match (put, turn) {
            (Some(put), Some(turn)) if returned(put) < returned(turn) => [Some(put), Some(turn)],
            (Some(_), turn @ Some(_)) => [turn, None],
            (put, turn) => [put, turn],
        };
        for op in by.into_iter().flatten() {
            found.push(self.turn_by(from, element, op, event));
        }
        if found.is_empty()
            && let Some(&sort) = self.sorts.get(&(element, to))
        {
            let mut spare = from.spare;
            if !self.counts || spare.take(sort as usize) {
                let mut one = self.turn_by(from, element, SUPPLY + sort, event);
                (one.spare, one.cost) = (spare, from.cost + 1);
                found.push(one);
            }
        }
        found
    }

    fn first_to_return(&self, mut slots: Slots) -> Option<u32> {
        let mut first: Option<u32> = None;
        while slots != 0 {
            let op = self.at[slots.trailing_zeros() as usize];
            slots &= slots - 1;
            let returned = |op: u32| self.sets.ops[op as usize].moment();
            if first.is_none_or(|first| returned(op) < returned(first)) {
                first = Some(op);
            }
        }
        first
    }

    /// Returns `from` with `element` toggled by `by`, an in-flight operation or a supply.
    fn turn_by(&mut self, from: &SetConfig, element: u32, by: u32, event: u32) -> SetConfig {
        let to = !self.holds(from, element);
        let mut turned = from.clone();
        turned.turn(element);
        if let Some(place) = self.at.iter().position(|&at| at == by) {
            turned.owes &= !(1 << place);
            turned.usable &= !(1 << place);
        }
        if let Some(of) = self.elements.get(&element) {
            turned.owes &= !of.content[usize::from(to)];
        }
        for whole in &self.wholes {
            if turned.owes & whole.slot != 0 && whole.differs == turned.differs {
                turned.owes &= !whole.slot;
            }
        }
        turned.path = self.paths.push(from.path, by, event);
        turned
    }

    fn leave(&mut self, due: u32, slot: Slots) {
        let place = slot.trailing_zeros();
        self.at[place as usize] = NONE;
        self.vacant.push(place);
        match self.sets.ops[due as usize].what {
            SetOp::FindAll(_) => self.wholes.retain(|whole| whole.slot != slot),
            SetOp::Find(element, _) | SetOp::Put(element, _) | SetOp::Turn(element, _) | SetOp::Offer(element, _) => {
                let of = self.elements.get_mut(&element).expect("it was called");
                for slots in of.content.iter_mut().chain(&mut of.puts).chain(&mut of.turns) {
                    *slots &= !slot;
                }
                let is_idle = |slots: &Slots| *slots == 0;
                if of.content.iter().chain(&of.puts).chain(&of.turns).all(is_idle) {
                    self.elements.remove(&element);
                }
            }
        }
    }

    /// Moves what all configurations have in common into the base.
    fn agree(&mut self) {
        let Some((first, others)) = self.configurations.split_first() else {
            return;
        };
        let is_common = |element: &u32| others.iter().all(|other| other.differs.binary_search(element).is_ok());
        let common: Vec<u32> = first.differs.iter().copied().filter(is_common).collect();
        for element in common {
            let is_in = !self.base[element as usize];
            self.base[element as usize] = is_in;
            self.inside = if is_in { self.inside + 1 } else { self.inside - 1 };
            self.configurations.iter_mut().for_each(|one| one.turn(element));
            self.wholes
                .iter_mut()
                .for_each(|whole| turn(&mut whole.differs, element));
        }
    }
}

/// Adds `configuration` unless one in `kept` is better, and drops those that are worse.
fn insert(kept: &mut Vec<SetConfig>, configuration: SetConfig, level: u8) {
    if !kept.iter().any(|other| other.is_better(&configuration, level)) {
        kept.retain(|other| !configuration.is_better(other, level));
        kept.push(configuration);
    }
}

/// Builds an order from `placements`, up to the last return in `by_return`, placing each operation that changes nothing
/// as soon as it fits. Returns `None` if more operations of a sort were used than had been called.
fn order(
    sets: &Sets,
    by_return: &[u32],
    sorts: &HashMap<(u32, bool), u32, FxBuildHasher>,
    placements: &[Placement],
) -> Option<Vec<u32>> {
    let mut supplies: Vec<VecDeque<u32>> = vec![VecDeque::new(); sorts.len()];
    let mut is_placed = vec![false; sets.ops.len()];
    for placement in placements {
        if let Some(placed) = is_placed.get_mut(placement.by as usize) {
            *placed = true;
        }
    }
    let mut state = SetReplay {
        sets,
        is_in: vec![false; sets.elements as usize],
        inside: 0,
        waiting: Vec::new(),
        order: Vec::with_capacity(sets.ops.len()),
    };
    let (mut called, mut next) = (0, 0);
    for (event, &due) in (0..).zip(by_return) {
        let end = sets.ops[due as usize].returned;
        while let Some(op) = sets.ops.get(called).filter(|op| op.call <= end) {
            let index = called as u32;
            called += 1;
            match op.what {
                SetOp::Put(element, to) | SetOp::Turn(element, to) if op.returned == NEVER => {
                    supplies[sorts[&(element, to)] as usize].push_back(index);
                }
                _ if !is_placed[index as usize] && sets.is_required(index) => state.wait(index),
                _ => {}
            }
        }
        while let Some(placement) = placements.get(next).filter(|placement| placement.event == event) {
            next += 1;
            let by = match placement.by.checked_sub(SUPPLY) {
                None => placement.by,
                Some(sort) => supplies[sort as usize].pop_front()?,
            };
            state.turn(by);
        }
    }
    let last = by_return.last().map(|&last| sets.ops[last as usize].moment());
    let is_late = |&(index, _): &(u32, usize)| Some(sets.ops[index as usize].moment()) <= last;
    (!state.waiting.iter().any(is_late)).then_some(state.order)
}

/// The state of the set while an order is being built.
struct SetReplay<'a> {
    sets: &'a Sets,
    is_in: Vec<bool>,
    inside: usize,
    /// Unplaced operations that will change nothing, each with the number of elements in which it differs from the
    /// current set.
    waiting: Vec<(u32, usize)>,
    order: Vec<u32>,
}

impl SetReplay<'_> {
    fn wait(&mut self, index: u32) {
        let far = match self.sets.ops[index as usize].what {
            SetOp::FindAll(read) => match &self.sets.reads[read as usize] {
                None => usize::MAX,
                Some(read) => {
                    let common = read.iter().filter(|&&element| self.is_in[element as usize]).count();
                    read.len() - common + self.inside - common
                }
            },
            SetOp::Find(element, to) | SetOp::Put(element, to) => usize::from(self.is_in[element as usize] != to),
            SetOp::Turn(..) | SetOp::Offer(..) => usize::MAX,
        };
        if far == 0 {
            self.order.push(index);
        } else {
            self.waiting.push((index, far));
        }
    }

    fn turn(&mut self, by: u32) {
        self.order.push(by);
        let sets = self.sets;
        let (SetOp::Put(element, to) | SetOp::Turn(element, to) | SetOp::Offer(element, to)) =
            sets.ops[by as usize].what
        else {
            unreachable!("what is placed turns an element")
        };
        self.is_in[element as usize] = to;
        self.inside = if to { self.inside + 1 } else { self.inside - 1 };
        let order = &mut self.order;
        self.waiting.retain_mut(|(index, far)| {
            match sets.ops[*index as usize].what {
                SetOp::FindAll(read) => {
                    if let Some(read) = &sets.reads[read as usize] {
                        let is_shown = read.binary_search(&element).is_ok();
                        *far = if is_shown == to { *far - 1 } else { *far + 1 };
                    }
                }
                SetOp::Find(other, wanted) | SetOp::Put(other, wanted) if other == element => {
                    *far = usize::from(wanted != to);
                }
                _ => {}
            }
            let is_content = *far == 0;
            if is_content {
                order.push(*index);
            }
            !is_content
        });
    }
}
