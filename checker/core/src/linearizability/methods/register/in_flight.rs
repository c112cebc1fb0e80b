//! The in-flight set of the just-in-time sweep: operations that are in flight, that were called and will never return,
//! or that are still to come.
//!
//! This module tracks the slots of in-flight operations by value and kind, the supply of operations of unknown outcome,
//! and the counts of operations not yet called, and it determines which operations can be placed next. The
//! configurations and the numbered rules are in [`just_in_time`](super::just_in_time).

use super::cells::{CellOp, Cells, RegisterOp};
use super::just_in_time::RegisterConfig;
use crate::linearizability::methods::lowering::{NEVER, NONE};
use crate::linearizability::methods::paths::{SUPPLY, Slots};

/// The maximum number of in-flight operations that eventually return.
const WIDTH: u32 = u128::BITS;

/// The operations in flight, and counts of those still to come.
pub(crate) struct InFlightSet<'a> {
    pub(crate) cells: &'a Cells,
    /// Whether to use knowledge of future calls: `wanted`, `asked`, `coming`, `misses_coming`.
    foresight: bool,
    /// Whether supplies are finite.
    counts: bool,
    /// The operation in each slot.
    pub(crate) at: Vec<u32>,
    vacant: Vec<u32>,
    /// For each value, the slots of the operations that read it, miss it, write it, compare-and-set to it, and
    /// compare-and-set from it.
    readers: Vec<Slots>,
    missers: Vec<Slots>,
    writers: Vec<Slots>,
    setters: Vec<Slots>,
    takers: Vec<Slots>,
    misses: Slots,
    pub(crate) plain: Slots,
    /// Slots of plain writes whose value is not in supply.
    pub(crate) scarce: Slots,
    /// The distinct kinds (*sorts*) of operations of unknown outcome called so far, identified by index.
    pub(crate) sorts: Vec<RegisterOp>,
    /// For each value: the sort that writes it, or [`NONE`]; the sorts that expect it; and whether a sort sets it.
    supply: Vec<u32>,
    supply_from: Vec<Vec<u32>>,
    supply_to: Vec<bool>,
    /// The values that a sort writes and that an operation may still ask for, plus at most one other.
    supplied: Vec<u32>,
    /// For each value, the numbers of future operations that must find it, that test for it in any way, and that write
    /// it.
    wanted: Vec<u32>,
    asked: Vec<u32>,
    coming: Vec<u32>,
    /// The number of misses not yet called.
    misses_coming: u32,
}

/// An operation that can be placed, and the resulting value.
#[derive(Clone, Copy, Default)]
pub(crate) struct WriteCandidate {
    pub(crate) value: u32,
    /// Empty if the operation comes from a supply.
    pub(crate) slot: Slots,
    pub(crate) by: u32,
    pub(crate) is_plain: bool,
}

impl<'a> InFlightSet<'a> {
    pub(crate) fn new(cells: &'a Cells, foresight: bool, counts: bool) -> Self {
        let values = cells.values as usize;
        let none = || vec![0; values];
        let mut flight = InFlightSet {
            cells,
            foresight,
            counts,
            at: Vec::new(),
            vacant: Vec::new(),
            readers: none(),
            missers: none(),
            writers: none(),
            setters: none(),
            takers: none(),
            misses: 0,
            plain: 0,
            scarce: Slots::MAX,
            sorts: Vec::new(),
            supply: vec![NONE; values],
            supply_from: vec![Vec::new(); values],
            supply_to: vec![false; values],
            supplied: Vec::new(),
            wanted: vec![0; values],
            asked: vec![0; values],
            coming: vec![0; values],
            misses_coming: 0,
        };
        for op in &cells.ops {
            if let Some(value) = op.what.writes() {
                flight.coming[value as usize] += 1;
            }
            match op.what {
                RegisterOp::Read(value) | RegisterOp::Cas(value, _) | RegisterOp::Miss(value) => {
                    flight.asked[value as usize] += 1;
                }
                RegisterOp::Write(_) => {}
            }
            match op.what {
                RegisterOp::Read(value) | RegisterOp::Cas(value, _) if op.returned != NEVER => {
                    flight.wanted[value as usize] += 1;
                }
                RegisterOp::Miss(_) => flight.misses_coming += 1,
                _ => {}
            }
        }
        flight
    }

    pub(crate) fn record_call(&mut self, what: RegisterOp) {
        if let Some(value) = what.writes() {
            self.coming[value as usize] -= 1;
        }
        if let RegisterOp::Read(value) | RegisterOp::Cas(value, _) | RegisterOp::Miss(value) = what {
            self.asked[value as usize] -= 1;
        }
    }

    /// Returns whether no operation can ever distinguish `value` from another value that none asks for.
    fn is_dead(&self, value: u32) -> bool {
        let value = value as usize;
        let asks = self.readers[value] | self.takers[value] | self.missers[value];
        self.foresight && self.asked[value] == 0 && asks == 0 && self.supply_from[value].is_empty()
    }

    /// Keeps only the supplied values that are worth writing.
    pub(crate) fn prune_supply(&mut self) {
        if self.counts {
            return;
        }
        let mut supplied = std::mem::take(&mut self.supplied);
        let mut dead = 0;
        supplied.retain(|&value| {
            dead += u32::from(self.is_dead(value));
            !self.is_dead(value) || dead == 1
        });
        self.supplied = supplied;
    }

    /// Adds an operation of unknown outcome. Returns the index of its sort if it can have an effect.
    pub(crate) fn supply_more(&mut self, what: RegisterOp) -> Option<usize> {
        let sort = SUPPLY + self.sorts.len() as u32;
        match what {
            RegisterOp::Write(value) => {
                let known = self.supply[value as usize];
                if known != NONE {
                    return Some((known - SUPPLY) as usize);
                }
                self.supply[value as usize] = sort;
                self.supplied.push(value);
                if !self.counts {
                    self.scarce &= !self.writers[value as usize];
                }
            }
            RegisterOp::Cas(from, to) => {
                let is_known = |&&sort: &&u32| self.sorts[(sort - SUPPLY) as usize] == what;
                if let Some(&known) = self.supply_from[from as usize].iter().find(is_known) {
                    return Some((known - SUPPLY) as usize);
                }
                self.supply_from[from as usize].push(sort);
                self.supply_to[to as usize] = true;
            }
            RegisterOp::Read(_) | RegisterOp::Miss(_) => return None,
        }
        self.sorts.push(what);
        Some(self.sorts.len() - 1)
    }

    pub(crate) fn enter(&mut self, index: u32) -> Option<Slots> {
        let place = match self.vacant.pop() {
            Some(place) => place,
            None if self.at.len() as u32 == WIDTH => return None,
            None => {
                self.at.push(NONE);
                self.at.len() as u32 - 1
            }
        };
        self.at[place as usize] = index;
        let slot = 1 << place;
        self.scarce |= slot;
        match self.cells.ops[index as usize].what {
            RegisterOp::Read(value) => {
                self.wanted[value as usize] -= 1;
                self.readers[value as usize] |= slot;
            }
            RegisterOp::Miss(value) => {
                self.misses_coming -= 1;
                self.misses |= slot;
                self.missers[value as usize] |= slot;
            }
            RegisterOp::Write(value) => {
                self.plain |= slot;
                self.writers[value as usize] |= slot;
                if self.supply[value as usize] != NONE && !self.counts {
                    self.scarce &= !slot;
                }
            }
            RegisterOp::Cas(from, to) => {
                self.wanted[from as usize] -= 1;
                self.takers[from as usize] |= slot;
                self.setters[to as usize] |= slot;
            }
        }
        Some(slot)
    }

    pub(crate) fn leave(&mut self, index: u32, slot: Slots) {
        self.vacant.push(slot.trailing_zeros());
        match self.cells.ops[index as usize].what {
            RegisterOp::Read(value) => self.readers[value as usize] &= !slot,
            RegisterOp::Miss(value) => {
                self.misses &= !slot;
                self.missers[value as usize] &= !slot;
            }
            RegisterOp::Write(value) => {
                self.plain &= !slot;
                self.writers[value as usize] &= !slot;
            }
            RegisterOp::Cas(from, to) => {
                self.takers[from as usize] &= !slot;
                self.setters[to as usize] &= !slot;
            }
        }
    }

    pub(crate) fn slot_of(&self, index: u32) -> Slots {
        let place = self.at.iter().position(|&at| at == index);
        1 << place.expect("an operation that returns is in flight")
    }

    fn first_to_return(&self, candidates: Slots) -> Slots {
        let mut first = candidates.isolate_lowest_one();
        let mut rest = candidates & !first;
        let returned = |slot| (self.op_in(slot).returned, self.op_in(slot).at);
        while rest != 0 {
            let slot = rest.isolate_lowest_one();
            rest &= !slot;
            if returned(slot) < returned(first) {
                first = slot;
            }
        }
        first
    }

    /// Returns the operations that are satisfied while the register holds `value`.
    pub(crate) fn satisfied_by(&self, value: u32) -> Slots {
        let value = value as usize;
        self.readers[value] | self.misses & !self.missers[value] | self.writers[value]
    }

    /// Yields the plain writes that can be placed in `from`. Among equal writes it picks the first to return, and uses
    /// a supply only if there is none.
    pub(crate) fn plain_writes(&self, from: &RegisterConfig, add: &mut impl FnMut(WriteCandidate)) {
        let mut rest = from.usable & self.plain;
        while rest != 0 {
            let one = rest.isolate_lowest_one();
            let value = self.op_in(one).what.writes().expect("a write writes");
            let equal = from.usable & self.writers[value as usize];
            rest &= !equal;
            if value != from.value {
                let slot = self.first_to_return(equal);
                let by = self.at[slot.trailing_zeros() as usize];
                add(WriteCandidate {
                    value,
                    slot,
                    by,
                    is_plain: true,
                });
            }
        }
        for &value in &self.supplied {
            if value != from.value && from.usable & self.writers[value as usize] == 0 {
                let by = self.supply[value as usize];
                add(WriteCandidate {
                    value,
                    slot: 0,
                    by,
                    is_plain: true,
                });
            }
        }
    }

    /// Likewise yields the compare-and-sets that can be placed in `from`, unless a different operation in `asked` still
    /// needs the current value.
    pub(crate) fn compare_and_sets(&self, from: &RegisterConfig, asked: Slots, add: &mut impl FnMut(WriteCandidate)) {
        let takers = from.usable & self.takers[from.value as usize];
        let mut rest = takers;
        while rest != 0 {
            let one = rest.isolate_lowest_one();
            let value = self.op_in(one).what.writes().expect("a compare-and-set writes");
            let equal = takers & self.setters[value as usize];
            rest &= !equal;
            let slot = self.first_to_return(equal);
            if asked & !slot == 0 {
                let by = self.at[slot.trailing_zeros() as usize];
                add(WriteCandidate {
                    value,
                    slot,
                    by,
                    is_plain: false,
                });
            }
        }
        for &by in &self.supply_from[from.value as usize] {
            let value = self.sorts[(by - SUPPLY) as usize]
                .writes()
                .expect("a compare-and-set writes");
            let is_there =
                takers & self.setters[value as usize] != 0 || !self.counts && self.supply[value as usize] != NONE;
            if asked == 0 && !is_there {
                add(WriteCandidate {
                    value,
                    slot: 0,
                    by,
                    is_plain: false,
                });
            }
        }
    }

    fn op_in(&self, slot: Slots) -> &'a CellOp {
        &self.cells.ops[self.at[slot.trailing_zeros() as usize] as usize]
    }

    /// Returns whether `configuration` may have a use for the plain write `due`, which is free and about to return.
    pub(crate) fn is_last_chance(&self, configuration: &RegisterConfig, due: Slots) -> bool {
        if configuration.usable & self.plain & self.scarce & due == 0 {
            return false;
        }
        let value = self.op_in(due).what.writes().expect("a write writes") as usize;
        let asks = self.readers[value] | self.takers[value];
        let is_wanted = !self.foresight
            || self.wanted[value] > 0
            || configuration.owes & asks != 0
            || self.supply_from_now_on(value);
        let is_missed = self.misses != 0 || self.misses_coming > 0;
        is_wanted || is_missed
    }

    /// Returns whether a current or future operation of unknown outcome may expect `value`.
    fn supply_from_now_on(&self, value: usize) -> bool {
        !self.supply_from[value].is_empty() || self.asked[value] > self.wanted[value]
    }

    /// Returns the in-flight operations that prevent `configuration` from overwriting its value, because nothing could
    /// restore it. Returns all slots if a future operation needs the value.
    pub(crate) fn asked_for(&self, configuration: &RegisterConfig) -> Slots {
        let value = configuration.value as usize;
        let can_return = !self.foresight
            || self.coming[value] > 0
            || self.supply[value] != NONE
            || self.supply_to[value]
            || configuration.usable & (self.writers[value] | self.setters[value]) != 0;
        if can_return {
            0
        } else if self.wanted[value] > 0 {
            Slots::MAX
        } else {
            configuration.owes & self.takers[value]
        }
    }
}
