//! A set whose reads show the whole: a sweep over the calls and returns that keeps every configuration worth keeping.
//!
//! As in [`settling`](super::settling), whose rules apply to each element: a configuration is what is in the set, what
//! each operation in flight still *owes*, and which are still *usable*. Two things are new.
//!
//! 1. The configurations agree on nearly all elements, so each keeps only where it differs from a common *base*.
//! 2. An operation on one element concerns others only through a read of the whole. So before a return nothing is
//!    placed but what turns its own element, or all that leads to what some read in flight has shown; everything else
//!    can wait.
//!
//! 3. An element that nothing can turn any more stays as it is, so the next read of the whole tells what it has to be.
//!    That settles what took effect last where many operations returned unseen.
//!
//! Owns the sweep and the way back from its placements to an order of all operations.

use std::collections::VecDeque;

use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;

use super::budget::Budget;
use super::lower::{NEVER, NONE, by_time};
use super::paths::{Paths, Placement, SUPPLY};
use super::sets::{SetOp, Sets};
use super::spare::{CLOSELY, Spare};

/// Most configurations at one moment.
const CONFIGURATIONS_MAX: usize = 1024;

/// Above so many configurations counts are compared less closely.
const CLOSELY_MAX: usize = 64;

/// Most ways to one read of the whole that are followed.
const WAYS_MAX: usize = 32;

/// A set of operations in flight, by slot.
type Slots = u128;

/// What a sweep found.
pub(super) enum Swept {
    Order(Vec<u32>),
    /// This operation cannot return; and an order of all that had returned before, where there is one at hand.
    Stuck(u32, Option<Vec<u32>>),
    GaveUp,
}

/// Sweeps over `sets`; where supplies were not counted to the last one and it got stuck, once more with supplies that
/// have no end.
pub(super) fn sweep(sets: &Sets, budget: &mut Budget<'_>) -> Swept {
    match Sweep::new(sets, true).run(budget) {
        Ok(swept) => swept,
        Err(Inexact) => match Sweep::new(sets, false).run(budget) {
            Ok(stuck @ Swept::Stuck(..)) => stuck,
            Ok(_) | Err(Inexact) => Swept::GaveUp,
        },
    }
}

/// The sweep got stuck, and may have overlooked something.
struct Inexact;

#[derive(Clone, Debug, PartialEq, Eq)]
struct Configuration {
    /// Elements that are not as in the base, ascending.
    differs: Vec<u32>,
    owes: Slots,
    usable: Slots,
    spare: Spare,
    /// How many operations of unknown outcome it used.
    cost: u32,
    path: u32,
}

impl Configuration {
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

/// Changes the counts of what `what` can do to its element and asks of it.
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

/// Puts `element` into an ascending list, or takes it out.
fn turn(list: &mut Vec<u32>, element: u32) {
    match list.binary_search(&element) {
        Ok(place) => drop(list.remove(place)),
        Err(place) => list.insert(place, element),
    }
}

/// Operations in flight on one element: out, and in.
#[derive(Clone, Copy, Debug, Default)]
struct OfElement {
    /// What owes nothing once the element is so.
    content: [Slots; 2],
    /// What can make it so, whatever it was; and what has to.
    puts: [Slots; 2],
    turns: [Slots; 2],
}

/// A read of the whole in flight.
struct Whole {
    slot: Slots,
    /// Where it differs from the base; [`NONE`] is among it where no set is so.
    differs: Vec<u32>,
}

struct Sweep<'a> {
    sets: &'a Sets,
    /// Whether supplies have an end.
    counts: bool,
    base: Vec<bool>,
    /// How many are in the base.
    inside: usize,
    at: Vec<u32>,
    vacant: Vec<u32>,
    elements: HashMap<u32, OfElement, FxBuildHasher>,
    wholes: Vec<Whole>,
    /// Sorts of operations of unknown outcome.
    sorts: HashMap<(u32, bool), u32, FxBuildHasher>,
    /// For each element: operations not called yet that make it out, that make it in, and that ask for it.
    coming: Vec<[u32; 3]>,
    /// Reads of the whole not called yet, the next one last.
    wholes_coming: Vec<u32>,
    configurations: Vec<Configuration>,
    paths: Paths,
    level: u8,
    is_exact: bool,
}

impl<'a> Sweep<'a> {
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
        Sweep {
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
            configurations: vec![Configuration {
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

    fn run(mut self, budget: &mut Budget<'_>) -> Result<Swept, Inexact> {
        let ops = &self.sets.ops;
        let mut by_return = by_time(ops.len() as u32, |op| ops[op as usize].returned);
        by_return.retain(|&op| ops[op as usize].returned != NEVER);
        by_return.sort_by_key(|&op| ops[op as usize].moment());
        let mut called = 0;
        for (event, &due) in (0..).zip(&by_return) {
            let end = ops[due as usize].returned;
            while ops.get(called).is_some_and(|op| op.call <= end) {
                if !self.call(called as u32) {
                    return Ok(Swept::GaveUp);
                }
                called += 1;
            }
            match self.settle(due, event, budget) {
                None => return Ok(Swept::GaveUp),
                Some(false) if self.is_exact => return Ok(Swept::Stuck(due, self.order(&by_return[..event as usize]))),
                Some(false) => return Err(Inexact),
                Some(true) => {}
            }
            let configurations = self.configurations.iter_mut();
            self.paths
                .collect(configurations.map(|configuration| &mut configuration.path));
        }
        Ok(self.order(&by_return).map_or(Swept::GaveUp, Swept::Order))
    }

    /// The order of a configuration that is left once these have returned.
    fn order(&self, by_return: &[u32]) -> Option<Vec<u32>> {
        let best = self
            .configurations
            .iter()
            .min_by_key(|configuration| configuration.cost)?;
        let path = self.paths.of(best.path);
        order(self.sets, by_return, &self.sorts, &path)
    }

    fn holds(&self, configuration: &Configuration, element: u32) -> bool {
        self.base[element as usize] ^ configuration.differs.binary_search(&element).is_ok()
    }

    /// `false` when too many operations are in flight.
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
                self.wholes.push(Whole { slot, differs });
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

    /// Where a read differs from the base, ascending.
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

    /// Every configuration to one in which `due` owes nothing; as in [`settling`](super::settling).
    fn settle(&mut self, due: u32, event: u32, budget: &mut Budget<'_>) -> Option<bool> {
        let place = self.at.iter().position(|&at| at == due);
        let slot: Slots = 1 << place.expect("an operation that returns is in flight");
        budget.step(self.configurations.len() as u64)?;
        let mut settled: Vec<Configuration> = Vec::with_capacity(self.configurations.len());
        let mut open: Vec<Configuration> = Vec::new();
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
                    // It is its last chance to take effect.
                    let mut used = configuration.clone();
                    used.owes |= slot;
                    used.usable |= slot;
                    if self.holds(&configuration, element) == to {
                        // It can make good what another does just before.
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
            // Their orders say what could be explained.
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

    /// What `from` can become on the way to the return of `due`, which owes something.
    fn expand(&mut self, from: &Configuration, due: u32, slot: Slots, event: u32) -> Vec<Configuration> {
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
                    // Nobody else can do it for one that need not happen: it is used, or it is not.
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

    /// All ways from `from` to what a read of the whole has shown.
    fn lead_to(&mut self, from: &Configuration, whole: usize, event: u32) -> Vec<Configuration> {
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

    /// Whether something in flight has yet to find or to make `element` so, or to show the whole.
    fn waits_for(&self, configuration: &Configuration, element: u32, to: bool) -> bool {
        let of = self.elements.get(&element).copied().unwrap_or_default();
        let wholes = self.wholes.iter().fold(0, |slots, whole| slots | whole.slot);
        configuration.owes & (of.content[usize::from(to)] | of.turns[usize::from(to)] | wholes) != 0
    }

    /// Whether anybody can still tell whether `element` is in, besides the operation in `slot`.
    fn matters(&self, configuration: &Configuration, element: u32, slot: Slots) -> bool {
        let owes_whole = |whole: &Whole| configuration.owes & whole.slot != 0;
        let of = self.elements.get(&element).copied().unwrap_or_default();
        let asks = (of.content[0] | of.content[1] | of.turns[0] | of.turns[1]) & !slot;
        !self.wholes_coming.is_empty()
            || self.coming[element as usize][2] > 0
            || asks != 0
            || self.wholes.iter().any(owes_whole)
    }

    /// Whether `element`, if it is so from now on, is not as a later read shows it, and nothing can turn it again.
    fn is_wrong(&self, configuration: &Configuration, element: u32, is_in: bool) -> bool {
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

    fn can_turn(&self, from: &Configuration, element: u32) -> bool {
        let to = !self.holds(from, element);
        let of = self.elements.get(&element);
        let usable = of.is_some_and(|of| from.usable & (of.puts[usize::from(to)] | of.turns[usize::from(to)]) != 0);
        usable || self.sorts.contains_key(&(element, to))
    }

    /// `from` with `element` turned: by what must turn it, or by what makes it so, if that returns before; by one of
    /// unknown outcome only where there is neither.
    fn turned(&mut self, from: &Configuration, element: u32, event: u32) -> Vec<Configuration> {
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

    /// `from` with `element` turned by `by`, an operation in flight or one of a supply.
    fn turn_by(&mut self, from: &Configuration, element: u32, by: u32, event: u32) -> Configuration {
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
fn insert(kept: &mut Vec<Configuration>, configuration: Configuration, level: u8) {
    if !kept.iter().any(|other| other.is_better(&configuration, level)) {
        kept.retain(|other| !configuration.is_better(other, level));
        kept.push(configuration);
    }
}

/// The order in which the elements are turned as `placements` say until those of `by_return` have returned; what
/// changes nothing gets its place as soon as it fits. `None` when more of a sort were used than had been called.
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
    let mut state = State {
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

/// The set along an order.
struct State<'a> {
    sets: &'a Sets,
    is_in: Vec<bool>,
    inside: usize,
    /// Operations that change nothing where they get their place, and of a read of the whole in how many elements it
    /// differs.
    waiting: Vec<(u32, usize)>,
    order: Vec<u32>,
}

impl State<'_> {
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
