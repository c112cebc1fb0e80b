//! The search for a sequentially consistent order in any model: depth first through the interleavings of the clients.
//!
//! A read is placed as soon as it can be, since it blocks nothing, so only the other operations are choices. They are
//! tried in the order of their returns. The worst case is exponential in the number of clients.

use hashbrown::{HashMap, HashSet};
use rustc_hash::FxBuildHasher;

use crate::history::{History, OperationId};
use crate::models::{Compiled, Model, ModelMismatch, Specification};
use crate::sort;
use crate::transactions::allowance::Allowance;
use checker_core::budget::Budget;
use checker_core::memory::estimate_heap_bytes;

/// The bytes for a remembered configuration or state besides its contents.
const ENTRY_BYTES: u64 = 64;

/// The numbers of a configuration that cost as much as one step to compare and copy.
const NUMBERS_PER_STEP: usize = 16;

/// The orders that a search tries.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Orders {
    /// Those in which all operations but the reads respect real time, as with a leader whose followers lag.
    TimelyWrites,
    All,
}

pub(super) enum Outcome {
    Order(Vec<OperationId>),
    /// None of the orders is valid.
    Impossible(Furthest),
    /// The budget or the memory ran out.
    Unknown,
}

/// The longest order that a search found.
pub(super) struct Furthest {
    /// The number of completed operations in it, and in all.
    pub(super) explained: usize,
    pub(super) completed: usize,
    /// The next operation of each client.
    pub(super) next: Vec<OperationId>,
}

/// Searches some operations of a history. It hides the model's type from the callers.
pub(super) type Search<'s> =
    dyn Fn(&[OperationId], Orders, &mut Budget<'_>, Allowance) -> Result<Outcome, ModelMismatch> + 's;

pub(super) fn search<M: Model>(
    history: &History,
    model: &M,
    ids: &[OperationId],
    orders: Orders,
    budget: &mut Budget<'_>,
    memory: Allowance,
) -> Result<Outcome, ModelMismatch> {
    let mut by_key = ids.to_vec();
    sort::by_key(&mut by_key, |&id| u64::from(history.key_place(id)));
    let mut machine = Interned {
        objects: Vec::new(),
        steps: Vec::new(),
        states: Vec::new(),
        numbers: HashMap::default(),
    };
    let mut operations = Vec::with_capacity(ids.len());
    for of_key in by_key.chunk_by(|&one, &other| history.key_place(one) == history.key_place(other)) {
        let Compiled { specification, steps } = model.compile(history, of_key, &|_| true)?;
        for (&id, step) in of_key.iter().zip(steps) {
            operations.push(CompiledOp {
                id,
                object: machine.objects.len(),
                step: machine.steps.len(),
                is_read: specification.is_read_only(&step),
            });
            machine.steps.push(step);
        }
        machine.objects.push(specification);
    }
    Ok(Interleaving::new(history, &mut machine, operations, memory).run(orders, budget))
}

/// The objects of a model, with their states as numbers.
trait Machine {
    fn count_objects(&self) -> usize;

    fn number_initial(&mut self, object: usize) -> u32;

    /// Returns the state after `op`, with the bytes that it newly takes, or `None` if `op` is impossible in `state`.
    fn apply(&mut self, state: u32, op: &CompiledOp) -> Option<(u32, u64)>;
}

struct Interned<S: Specification> {
    objects: Vec<S>,
    steps: Vec<S::Step>,
    states: Vec<S::State>,
    numbers: HashMap<S::State, u32, FxBuildHasher>,
}

impl<S: Specification> Interned<S> {
    fn intern(&mut self, state: S::State) -> (u32, u64) {
        let mut bytes = 0;
        let number = *self.numbers.entry(state).or_insert_with_key(|state| {
            // It is stored twice, in a list and a table that may have as much room again.
            bytes = ENTRY_BYTES + (4 * size_of::<S::State>() + 2 * estimate_heap_bytes(state)) as u64;
            self.states.push(state.clone());
            self.states.len() as u32 - 1
        });
        (number, bytes)
    }
}

impl<S: Specification> Machine for Interned<S> {
    fn count_objects(&self) -> usize {
        self.objects.len()
    }

    fn number_initial(&mut self, object: usize) -> u32 {
        self.intern(self.objects[object].initial()).0
    }

    fn apply(&mut self, state: u32, op: &CompiledOp) -> Option<(u32, u64)> {
        let after = self.objects[op.object].step(&self.states[state as usize], &self.steps[op.step])?;
        Some(if op.is_read { (state, 0) } else { self.intern(after) })
    }
}

#[derive(Clone, Copy)]
struct CompiledOp {
    id: OperationId,
    object: usize,
    step: usize,
    is_read: bool,
}

/// An operation of unknown outcome that is no read.
struct LostOp {
    op: CompiledOp,
    client: usize,
    /// The number of its client's earlier completed operations.
    after: u32,
}

/// The operation that could come next: that of a client, or a lost one.
#[derive(Clone, Copy)]
enum Move {
    Client(u32),
    Lost(u32),
}

/// A configuration on the current path.
struct Frame {
    /// The length of the order in it.
    placed: usize,
    /// The moves that have not been tried, with the first to try last.
    moves: Vec<Move>,
    /// The number of [`Interleaving::returns`] that are all placed.
    returned: usize,
}

struct Interleaving<'s> {
    history: &'s History,
    machine: &'s mut dyn Machine,
    /// Each client's completed operations in order.
    clients: Vec<Vec<CompiledOp>>,
    lost: Vec<LostOp>,
    /// The completed operations that are no reads, by return: each with its client and its index there.
    returns: Vec<(u64, usize, u32)>,
    /// How many operations of each client are placed.
    placed: Vec<u32>,
    is_used: Vec<bool>,
    states: Vec<u32>,
    /// The order so far, with the state that each operation found.
    order: Vec<(Move, CompiledOp, u32)>,
    explained: usize,
    memory: Allowance,
}

impl<'s> Interleaving<'s> {
    fn new(history: &'s History, machine: &'s mut dyn Machine, mut all: Vec<CompiledOp>, memory: Allowance) -> Self {
        let client_of = |op: &CompiledOp| history.operation(op.id).client;
        sort::by_key(&mut all, |op| op.id.index() as u64);
        sort::by_key(&mut all, |op| (u64::from(client_of(op)), history.call(op.id)));
        let (mut clients, mut lost, mut returns) = (Vec::new(), Vec::new(), Vec::new());
        for (client, ops) in all
            .chunk_by(|one, other| client_of(one) == client_of(other))
            .enumerate()
        {
            let mut own = Vec::new();
            for &op in ops {
                let after = own.len() as u32;
                match history.returned(op.id) {
                    Some(returned) => {
                        returns.extend((!op.is_read).then_some((returned, client, after)));
                        own.push(op);
                    }
                    None => lost.extend((!op.is_read).then_some(LostOp { op, client, after })),
                }
            }
            clients.push(own);
        }
        sort::by_key(&mut returns, |&(returned, ..)| returned);
        Interleaving {
            history,
            placed: vec![0; clients.len()],
            is_used: vec![false; lost.len()],
            states: (0..machine.count_objects())
                .map(|object| machine.number_initial(object))
                .collect(),
            machine,
            clients,
            lost,
            returns,
            order: Vec::new(),
            explained: 0,
            memory,
        }
    }

    fn run(&mut self, orders: Orders, budget: &mut Budget<'_>) -> Outcome {
        let completed = self.clients.iter().map(Vec::len).sum();
        let mut furthest = (0, self.placed.clone());
        match self.explore(orders, completed, &mut furthest, budget) {
            Some(true) => Outcome::Order(self.order.iter().map(|(_, op, _)| op.id).collect()),
            Some(false) => {
                let next = self.clients.iter().zip(furthest.1);
                Outcome::Impossible(Furthest {
                    explained: furthest.0,
                    completed,
                    next: next
                        .filter_map(|(ops, placed)| Some(ops.get(placed as usize)?.id))
                        .collect(),
                })
            }
            None => Outcome::Unknown,
        }
    }

    /// Returns whether there is an order, or `None` if the budget or the memory runs out.
    fn explore(
        &mut self,
        orders: Orders,
        completed: usize,
        furthest: &mut (usize, Vec<u32>),
        budget: &mut Budget<'_>,
    ) -> Option<bool> {
        let mut known: HashSet<Box<[u32]>, FxBuildHasher> = HashSet::default();
        let (mut frames, mut numbers) = (Vec::<Frame>::new(), Vec::new());
        let width = self.placed.len() + self.states.len() + self.lost.len();
        let mut most_moves = 0;
        loop {
            self.place_reads();
            if self.explained == completed {
                return Some(true);
            }
            if self.explained > furthest.0 {
                *furthest = (self.explained, self.placed.clone());
            }
            budget.step((width / NUMBERS_PER_STEP) as u64)?;
            numbers.clear();
            numbers.extend(self.placed.iter().chain(&self.states));
            numbers.extend(
                (0..)
                    .zip(&self.is_used)
                    .filter_map(|(lost, &is_used)| is_used.then_some(lost)),
            );
            if !known.contains(&numbers[..]) {
                budget.keeps(known.len()).then_some(())?;
                self.memory.take(1, ENTRY_BYTES + 4 * numbers.len() as u64)?;
                known.insert(numbers[..].into());
                let frame = self.list_moves(orders, frames.last().map_or(0, |frame| frame.returned));
                frames.push(frame);
                if frames.len() > most_moves {
                    // Each depth is paid for once, as if all moves were possible there.
                    most_moves = frames.len();
                    self.memory
                        .take(1, 2 * ENTRY_BYTES + 16 * (self.placed.len() + self.lost.len()) as u64)?;
                }
            }
            if !self.advance(&mut frames, budget)? {
                return Some(false);
            }
        }
    }

    /// Makes the next move that has not been tried, going back as far as needed. Returns `false` if there is none.
    fn advance(&mut self, frames: &mut Vec<Frame>, budget: &mut Budget<'_>) -> Option<bool> {
        while let Some(frame) = frames.last_mut() {
            self.undo(frame.placed);
            let Some(next) = frame.moves.pop() else {
                frames.pop();
                continue;
            };
            let op = self.find_op(next);
            let before = self.states[op.object];
            let Some((after, bytes)) = self.machine.apply(before, &op) else {
                continue;
            };
            self.memory.take(1, bytes)?;
            if matches!(next, Move::Client(_)) || after != before {
                budget.step(1)?;
                self.place(next, op, after);
                return Some(true);
            }
        }
        Some(false)
    }

    fn find_op(&self, next: Move) -> CompiledOp {
        match next {
            Move::Client(client) => self.clients[client as usize][self.placed[client as usize] as usize],
            Move::Lost(lost) => self.lost[lost as usize].op,
        }
    }

    /// Returns the frame of the current configuration, given that the first `returned` of `returns` are placed.
    fn list_moves(&self, orders: Orders, mut returned: usize) -> Frame {
        while self
            .returns
            .get(returned)
            .is_some_and(|&(_, client, index)| index < self.placed[client])
        {
            returned += 1;
        }
        let deadline = match (orders, self.returns.get(returned)) {
            (Orders::TimelyWrites, Some(&(time, ..))) => time,
            _ => u64::MAX,
        };
        let is_due = |op: &CompiledOp| !op.is_read && self.history.call(op.id) <= deadline;
        let has_move = |&client: &usize| {
            self.clients[client]
                .get(self.placed[client] as usize)
                .is_some_and(is_due)
        };
        let is_open = |&index: &usize| {
            let LostOp { op, client, after } = &self.lost[index];
            !self.is_used[index] && self.placed[*client] >= *after && is_due(op)
        };
        let mut moves: Vec<Move> = (0..self.clients.len())
            .filter(has_move)
            .map(|client| Move::Client(client as u32))
            .collect();
        sort::by_key(&mut moves, |&next| {
            self.history.returned(self.find_op(next).id).unwrap_or(u64::MAX)
        });
        // Completed operations are tried before those that may never have happened.
        moves.extend(
            (0..self.lost.len())
                .filter(is_open)
                .map(|index| Move::Lost(index as u32)),
        );
        moves.reverse();
        Frame {
            placed: self.order.len(),
            moves,
            returned,
        }
    }

    fn place_reads(&mut self) {
        for client in 0..self.clients.len() {
            while let Some(&op) = self.clients[client].get(self.placed[client] as usize)
                && op.is_read
                && let Some((state, _)) = self.machine.apply(self.states[op.object], &op)
            {
                self.place(Move::Client(client as u32), op, state);
            }
        }
    }

    fn place(&mut self, next: Move, op: CompiledOp, state: u32) {
        match next {
            Move::Client(client) => {
                self.placed[client as usize] += 1;
                self.explained += 1;
            }
            Move::Lost(lost) => self.is_used[lost as usize] = true,
        }
        self.order
            .push((next, op, std::mem::replace(&mut self.states[op.object], state)));
    }

    /// Takes back all but the first `length` operations of the order.
    fn undo(&mut self, length: usize) {
        for (undone, op, state) in self.order.drain(length..).rev() {
            self.states[op.object] = state;
            match undone {
                Move::Client(client) => {
                    self.placed[client as usize] -= 1;
                    self.explained -= 1;
                }
                Move::Lost(lost) => self.is_used[lost as usize] = false,
            }
        }
    }
}
