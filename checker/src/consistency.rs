//! Optional guarantees that are weaker than linearizability: sequential consistency and bounded staleness.
//!
//! *Sequential consistency* (Lamport 1979) requires a single order of all operations that agrees with the model and
//! preserves each client's program order; real time does not matter. Unlike linearizability it is not local: every key
//! may be consistent while the whole history is not, so the search covers all keys at once. A linearizable history is
//! sequentially consistent, so only other histories are searched. The worst case is exponential in the number of
//! clients.
//!
//! *Bounded staleness* lets a read-only operation observe a state from up to a given bound before its call, as a
//! follower with bounded lag would. It is checked as linearizability of the history with those calls moved earlier.
//!
//! An operation of unknown outcome may take effect at any time after its client's earlier operations, or never.

use std::collections::BTreeMap;
use std::fmt;

use hashbrown::HashSet;
use rustc_hash::FxBuildHasher;

use crate::budget::Budget;
use crate::history::{Atom, History, Op, OperationId};
use crate::linearizability::{Guide, Options, Spent, Verdict, check_guided};
use crate::models::{self, Compiled, Model, ModelError, ModelMismatch, Specification, Visitor};
use crate::sort;

/// Returns whether `op` is read-only regardless of its response.
fn is_read(op: Op<Atom>) -> bool {
    matches!(op, Op::Read { .. } | Op::Contains { .. } | Op::Fetch { .. })
}

/// Returns a copy of `history` in which every read may take effect up to `bound` before its call. Operation IDs are
/// unchanged. If the history's times are indices of events that carry their own timestamps, as in Jepsen files, `bound`
/// is in nanoseconds.
pub fn with_stale_reads(history: &History, bound: u64) -> History {
    let mut stale = history.clone();
    let has_event_times = history.has_event_times();
    for id in history.ids() {
        let operation = history.operation(id);
        if is_read(operation.op) {
            stale.call_earlier(id, bound, has_event_times);
        }
    }
    stale
}

/// The result of a sequential consistency check.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SequentialVerdict {
    /// This order explains every response.
    Consistent(Vec<OperationId>),
    /// No valid order exists.
    Inconsistent(DeadEnd),
    /// The budget was exhausted.
    Unknown {
        /// The step limit, from [`Options::steps_max`].
        steps_max: u64,
        /// The resource that ran out.
        spent: Spent,
    },
}

/// The furthest point that any order reaches.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeadEnd {
    /// The key that is inconsistent on its own, or `None` if the inconsistency involves several keys.
    pub key: Option<String>,
    /// The number of completed operations in the longest order.
    pub explained: usize,
    /// The total number of completed operations.
    pub completed: usize,
    /// Each client's next operation, none of which can extend that order.
    pub next: Vec<OperationId>,
    /// A description of each operation in `next`.
    pub described: Vec<String>,
}

impl fmt::Display for DeadEnd {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.key {
            Some(key) if key != "null" => {
                writeln!(f, "key {key} alone has no order that its clients could have seen;")?;
            }
            Some(_) => writeln!(f, "there is no order that all clients could have seen;")?,
            None => writeln!(
                f,
                "each key alone has an order, but together they have none that all clients could have seen;"
            )?,
        }
        writeln!(
            f,
            "the longest order explains {} of {} completed operations, and then none of these can come next:",
            self.explained, self.completed
        )?;
        for (place, line) in self.described.iter().enumerate() {
            let end = if place + 1 < self.described.len() { "\n" } else { "" };
            write!(f, "  {line}{end}")?;
        }
        Ok(())
    }
}

/// Checks `history` against `model` for sequential consistency.
///
/// # Errors
///
/// Fails if an operation does not fit the model.
pub fn check_sequential<M: Model>(
    history: &History,
    model: &M,
    options: &Options,
) -> Result<SequentialVerdict, ModelMismatch> {
    check_sequential_until(history, model, options, None)
}

/// Like [`check_sequential`], but polls `should_stop`. Once that returns `true`, the verdict is unknown.
///
/// # Errors
///
/// See [`check_sequential`].
pub fn check_sequential_until<M: Model>(
    history: &History,
    model: &M,
    options: &Options,
    should_stop: Option<&dyn Fn() -> bool>,
) -> Result<SequentialVerdict, ModelMismatch> {
    let guide = Guide {
        should_stop,
        ..Guide::default()
    };
    let linearizability = check_guided(history, model, options, guide)?.verdict;
    let compile = |ids: &[OperationId]| model.compile(history, ids, &|_| true);
    let mut budget = Budget::new(options.steps_max, options.configurations_max, should_stop);
    check_by(history, &linearizability, &mut |ids| {
        search(
            InterleavingSearch::new(history, &compile, ids)?,
            history,
            &mut budget,
            options,
        )
    })
}

/// Compiles the operations of one key.
type Compile<'a, S> = dyn Fn(&[OperationId]) -> Result<Compiled<S>, ModelMismatch> + 'a;

/// Checks a subset of the operations.
type Judge<'a> = dyn FnMut(&[OperationId]) -> Result<SequentialVerdict, ModelMismatch> + 'a;

fn check_by(
    history: &History,
    linearizability: &Verdict,
    search: &mut Judge<'_>,
) -> Result<SequentialVerdict, ModelMismatch> {
    if let Verdict::Linearizable(witness) = linearizability {
        let order = by_time(history, witness.orders());
        // In real-time order, a call made at the same instant as the client's previous response is concurrent with that
        // operation.
        if preserves_program_order(history, &order) {
            return Ok(SequentialVerdict::Consistent(order));
        }
    }
    let all: Vec<OperationId> = history.ids().collect();
    let mut keys: Vec<Atom> = history.operations().map(|operation| operation.op.key()).collect();
    keys.sort_unstable();
    keys.dedup();
    if keys.len() > 1 {
        for &key in &keys {
            let of_key: Vec<OperationId> = all
                .iter()
                .copied()
                .filter(|&id| history.operation(id).op.key() == key)
                .collect();
            if let SequentialVerdict::Inconsistent(dead) = search(&of_key)? {
                let key = Some(history.value(key).to_string());
                return Ok(SequentialVerdict::Inconsistent(DeadEnd { key, ..dead }));
            }
        }
    }
    let verdict = search(&all)?;
    Ok(match verdict {
        SequentialVerdict::Inconsistent(dead) if keys.len() == 1 => SequentialVerdict::Inconsistent(DeadEnd {
            key: Some(history.value(keys[0]).to_string()),
            ..dead
        }),
        verdict => verdict,
    })
}

/// Runs [`check_sequential_until`] against the model named `model`, with the initial state from `options`.
///
/// # Errors
///
/// Fails if the model does not exist, the initial state is invalid for it, or an operation does not fit it.
pub fn check_sequential_history(
    history: &History,
    model: &str,
    options: &Options,
    should_stop: Option<&dyn Fn() -> bool>,
) -> Result<Result<SequentialVerdict, ModelMismatch>, ModelError> {
    struct Check<'a>(&'a History, &'a Options, Option<&'a dyn Fn() -> bool>);
    impl Visitor for Check<'_> {
        type Output = Result<SequentialVerdict, ModelMismatch>;
        fn visit<M: Model>(self, model: &M) -> Self::Output {
            check_sequential_until(self.0, model, self.1, self.2)
        }
    }
    models::visit(model, options.initial.as_ref(), Check(history, options, should_stop))
}

/// Merges per-key orders, sorting each operation by the latest call so far in its own order.
fn by_time<'o>(history: &History, orders: impl Iterator<Item = &'o [OperationId]>) -> Vec<OperationId> {
    let mut merged: Vec<(u64, OperationId)> = Vec::new();
    for order in orders {
        let mut latest = 0;
        for &id in order {
            latest = latest.max(history.operation(id).call);
            merged.push((latest, id));
        }
    }
    // The sort is stable, so equal times stay in the order of their keys and places.
    sort::by_key(&mut merged, |&(latest, _)| latest);
    merged.into_iter().map(|(_, id)| id).collect()
}

/// Returns whether `order` places no operation after a later completed operation of the same client.
fn preserves_program_order(history: &History, order: &[OperationId]) -> bool {
    let mut first_behind: BTreeMap<u32, (u64, OperationId)> = BTreeMap::new();
    order.iter().rev().all(|&id| {
        let operation = history.operation(id);
        let own = (operation.call, id);
        let is_kept = first_behind.get(&operation.client).is_none_or(|&first| own < first);
        if operation.returned.is_some() {
            let first = first_behind.entry(operation.client).or_insert(own);
            *first = own.min(*first);
        }
        is_kept
    })
}

/// One operation, ready to be searched.
struct CompiledOp<T> {
    id: OperationId,
    object: usize,
    step: T,
}

/// The state of the search after a prefix of an order.
#[derive(Clone, PartialEq, Eq, Hash)]
struct Interleaving<S> {
    /// How many operations of each client are placed.
    placed: Vec<u32>,
    /// Operations of unknown outcome that took effect, ascending.
    used: Vec<u32>,
    states: Vec<S>,
}

struct InterleavingSearch<S: Specification> {
    objects: Vec<S>,
    /// Each client's completed operations in order.
    clients: Vec<Vec<CompiledOp<S::Step>>>,
    /// Operations of unknown outcome, each with its client and the number of that client's earlier completed
    /// operations.
    lost: Vec<(usize, u32, CompiledOp<S::Step>)>,
}

fn search<S: Specification>(
    mut search: InterleavingSearch<S>,
    history: &History,
    budget: &mut Budget<'_>,
    options: &Options,
) -> Result<SequentialVerdict, ModelMismatch> {
    let completed: usize = search.clients.iter().map(Vec::len).sum();
    let start = Interleaving {
        placed: vec![0; search.clients.len()],
        used: Vec::new(),
        states: search.objects.iter().map(Specification::initial).collect(),
    };
    let mut known: HashSet<Interleaving<_>, FxBuildHasher> = HashSet::default();
    let mut furthest = (0, start.placed.clone());
    let mut frames = vec![(start, Vec::new())];
    while let Some((mut configuration, mut order)) = frames.pop() {
        search.take_reads(&mut configuration, &mut order);
        let explained = configuration.placed.iter().map(|&placed| placed as usize).sum();
        if explained == completed {
            return Ok(SequentialVerdict::Consistent(order));
        }
        if explained > furthest.0 {
            furthest = (explained, configuration.placed.clone());
        }
        if known.contains(&configuration) {
            continue;
        }
        if !budget.keeps(known.len()) {
            return Ok(unknown(budget, options));
        }
        known.insert(configuration.clone());
        // The last frame pushed is tried first, so completed operations are tried before those that may never have
        // happened.
        for next in search
            .lost_steps(&configuration)
            .chain(search.client_steps(&configuration))
        {
            if budget.step(1).is_none() {
                return Ok(unknown(budget, options));
            }
            let (id, after) = next;
            let mut longer = order.clone();
            longer.push(id);
            frames.push((after, longer));
        }
    }
    let next: Vec<OperationId> = search
        .clients
        .iter_mut()
        .zip(furthest.1)
        .filter_map(|(steps, placed)| steps.get(placed as usize).map(|step| step.id))
        .collect();
    let describe = |&id: &OperationId| format!("client {}  {}", history.operation(id).client, history.describe(id));
    Ok(SequentialVerdict::Inconsistent(DeadEnd {
        key: None,
        explained: furthest.0,
        completed,
        described: next.iter().map(describe).collect(),
        next,
    }))
}

fn unknown(budget: &Budget<'_>, options: &Options) -> SequentialVerdict {
    SequentialVerdict::Unknown {
        steps_max: options.steps_max,
        spent: budget.spent.expect("a search gives up when something is spent"),
    }
}

impl<S: Specification> InterleavingSearch<S> {
    fn new(history: &History, compile: &Compile<'_, S>, ids: &[OperationId]) -> Result<Self, ModelMismatch> {
        let operation = |id: OperationId| history.operation(id);
        let mut by_key: Vec<OperationId> = ids.to_vec();
        sort::by(&mut by_key, &|&one, &other| {
            history.keys()[history.key_place(one) as usize].cmp(&history.keys()[history.key_place(other) as usize])
        });
        let mut objects = Vec::new();
        let mut all: Vec<CompiledOp<S::Step>> = Vec::with_capacity(ids.len());
        for of_key in by_key.chunk_by(|&one, &other| operation(one).op.key() == operation(other).op.key()) {
            let Compiled { specification, steps } = compile(of_key)?;
            let object = objects.len();
            objects.push(specification);
            all.extend(
                of_key
                    .iter()
                    .zip(steps)
                    .map(|(&id, step)| CompiledOp { id, object, step }),
            );
        }
        sort::by_key(&mut all, |step| step.id.index() as u64);
        sort::by_key(&mut all, |step| {
            (u64::from(operation(step.id).client), history.call(step.id))
        });
        let (mut clients, mut lost) = (Vec::new(), Vec::new());
        let mut last = None;
        for step in all {
            let client = operation(step.id).client;
            if last != Some(client) {
                clients.push(Vec::new());
                last = Some(client);
            }
            let place = clients.len() - 1;
            let own: &mut Vec<CompiledOp<S::Step>> = &mut clients[place];
            if operation(step.id).returned.is_some() {
                own.push(step);
            } else if !objects[step.object].is_read_only(&step.step) {
                lost.push((place, own.len() as u32, step));
            }
        }
        Ok(InterleavingSearch { objects, clients, lost })
    }

    /// Places every read that can come next. Reads change no state, so they cannot block another operation.
    fn take_reads(&self, configuration: &mut Interleaving<S::State>, order: &mut Vec<OperationId>) {
        for (client, steps) in self.clients.iter().enumerate() {
            while let Some(step) = steps.get(configuration.placed[client] as usize)
                && self.objects[step.object].is_read_only(&step.step)
                && self.after(configuration, step).is_some()
            {
                configuration.placed[client] += 1;
                order.push(step.id);
            }
        }
    }

    fn after(&self, configuration: &Interleaving<S::State>, step: &CompiledOp<S::Step>) -> Option<S::State> {
        self.objects[step.object].step(&configuration.states[step.object], &step.step)
    }

    fn client_steps<'s>(
        &'s self,
        from: &'s Interleaving<S::State>,
    ) -> impl Iterator<Item = (OperationId, Interleaving<S::State>)> + 's {
        self.clients.iter().enumerate().filter_map(move |(client, steps)| {
            let step = steps.get(from.placed[client] as usize)?;
            let state = self.after(from, step)?;
            let mut to = from.clone();
            to.placed[client] += 1;
            to.states[step.object] = state;
            Some((step.id, to))
        })
    }

    fn lost_steps<'s>(
        &'s self,
        from: &'s Interleaving<S::State>,
    ) -> impl Iterator<Item = (OperationId, Interleaving<S::State>)> + 's {
        (0..).zip(&self.lost).filter_map(move |(index, (client, after, step))| {
            let place = from.used.binary_search(&index).err()?;
            if from.placed[*client] < *after {
                return None;
            }
            let state = self.after(from, step)?;
            if state == from.states[step.object] {
                return None;
            }
            let mut to = from.clone();
            to.used.insert(place, index);
            to.states[step.object] = state;
            Some((step.id, to))
        })
    }
}
