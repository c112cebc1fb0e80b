//! Why a history is not linearizable, for the person who has to find the bug.
//!
//! This module builds the explanation for one key: the operation that cannot be placed, the core, the longest legal
//! prefix and the time. `sentence` words the reason; `prose` and `picture` render the result.

use super::sentence::{Case, Start};
use crate::history::{ClientName, Clock, Disturbance, History, OperationId, Value};
use crate::linearizability::core::excerpt::{Cut, Excerpt};
use crate::linearizability::core::{Core, CoreOutcome, CoreSearch};
use crate::linearizability::methods::ledger::ledger_core;
use crate::linearizability::methods::ledger::ledgers::Ledger;
use crate::linearizability::methods::portfolio;
use crate::linearizability::methods::portfolio::Impossible;
use crate::linearizability::{Method, Options, items};
use crate::models::{Kind, ModelMismatch};
use crate::sort;
use checker_core::budget::SharedBudget;
use checker_core::linearizability::search::Outcome;
use checker_core::linearizability::search::bits::Bits;
use checker_core::linearizability::search::erased::AnyModel;

/// The maximum number of states named in a sentence.
const STATES_SHOWN_MAX: usize = 4;

/// The maximum number of disturbances listed with a core.
const DISTURBANCES_SHOWN_MAX: usize = 8;

/// The maximum number of trailing operations that an attempt keeps.
const LAST_SHOWN_MAX: usize = 4;

/// The largest ledger, in operations, for which a core is searched with all other operations free.
const LEDGER_SEARCHED_MAX: usize = 48;

/// The number of trailing operations first tried as a core: after a search has proven the history impossible, and after
/// a method has only claimed it.
const WINDOW_SEARCHED: usize = 4;
const WINDOW_SAID: usize = 64;

/// A contradiction with more operations than this is shrunk for at most `NAMED_STEPS_MAX` steps.
const NAMED_MAX: usize = 24;
const NAMED_STEPS_MAX: u64 = 20_000;

/// The step limit for shrinking a core when every other operation is relevant, so that all their possible effects must
/// be tried.
const SHRINK_STEPS_AMONG_ALL: u64 = 200_000;

fn shrink_steps_max(history: &History, model: &dyn AnyModel) -> u64 {
    match model.kind(history) {
        Kind::Ledger | Kind::Other => SHRINK_STEPS_AMONG_ALL,
        _ => u64::MAX,
    }
}

/// One operation in a report. Displays as `client 3  read "x" -> "a"  [21, 25]`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OperationLine {
    /// The operation's ID in the history.
    pub id: OperationId,
    /// The client that invoked the operation.
    pub client: u32,
    /// What reports call that client.
    pub client_name: ClientName,
    /// The request and the response, as text.
    pub described: String,
    /// The call time.
    pub call: u64,
    /// The return time, or `None` if the operation never returned.
    pub returned: Option<u64>,
    /// The unit of the times.
    pub clock: Clock,
}

impl OperationLine {
    pub(crate) fn new(history: &History, id: OperationId) -> Self {
        let operation = history.operation(id);
        OperationLine {
            id,
            client: operation.client,
            client_name: history.name_client(operation.client),
            described: history.describe(id),
            call: operation.call,
            returned: operation.returned,
            clock: history.clock(),
        }
    }

    pub(crate) fn interval(&self) -> String {
        match self.returned {
            Some(_) => self.clock.interval(self.call, self.returned),
            None => format!("[{}, …]", self.clock.time(self.call)),
        }
    }
}

/// Why the operations of one key have no order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refusal {
    /// The key as text; empty for a history without keys.
    pub key: String,
    /// The operation whose return made the history impossible. If the history is cut there, with in-flight operations
    /// treated as having unknown outcomes, no order explains it.
    pub stuck: OperationLine,
    /// Whether everything that had returned before `stuck` can be explained, so that no earlier return is impossible.
    /// `false` only when the budget was spent before the first such return was found.
    pub is_first: bool,
    /// Operations that are impossible together, in the order of their calls, `stuck` among them.
    ///
    /// They stay impossible when every other operation on the key is *set free*: its response is ignored, and it may or
    /// may not have taken effect between its call and its return (a free compare-and-set writes unconditionally).
    /// Nothing outside the core can therefore resolve the contradiction. A core operation that had not returned when
    /// `stuck` did is treated as having an unknown outcome.
    ///
    /// Empty if `said_by` is set.
    pub core: Vec<OperationLine>,
    /// The method whose proof the verdict relies on, if no core was found within the budget.
    pub said_by: Option<Method>,
    /// Whether it was proven that freeing any single core operation makes the rest explainable, and that no context
    /// operation can be omitted. `false` only if the budget for this ran out.
    pub is_core_minimal: bool,
    /// The free operations that close the core, sorted by call. With these and no others, the rest of the core is
    /// explainable whenever one core operation is set free. An example is the write whose value a stale read returns.
    /// Empty if unknown.
    pub context: Vec<OperationLine>,
    /// A longest order that explains every operation that returned before `stuck` did, treating operations still in
    /// flight as having unknown outcomes. If `is_first` is false, this is an order for some earlier moment, or empty.
    pub legal_prefix: Vec<OperationId>,
    /// Up to four values that the key has after orders like `legal_prefix`, none of which `stuck` accepts. Excludes
    /// orders in which `stuck` took effect, while in flight, in a way that contradicts its response.
    pub states: Vec<String>,
    /// The order that leads to each of `states`.
    pub attempts: Vec<Attempt>,
    /// The last disturbances, at most eight, between the first call of the core (or of `stuck`) and the return of
    /// `stuck`.
    pub disturbances: Vec<Disturbance>,
    /// The number of calls and returns up to the unexplainable return of `stuck`.
    pub event: usize,
    /// The total number of calls and returns in the history.
    pub events: usize,
    /// The reason in a sentence or two.
    pub sentence: String,
}

/// An order that explains everything before the stuck operation, but which that operation cannot follow.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Attempt {
    /// The last operations of the order, at most four.
    pub last: Vec<OperationId>,
    /// A description of each operation in `last`.
    pub described: Vec<String>,
    /// The number of operations in the order.
    pub length: usize,
    /// The key's value after the order.
    pub state: String,
}

/// The result of trying to explain a refusal.
pub(crate) enum Explained {
    Refusal(Box<Refusal>),
    /// An order exists after all at the moment that the method named.
    Later,
    /// Nothing was proven within the budget.
    Unknown,
}

/// Returns whether a core of `ids` is searched with all other operations free. This is false for long ledgers.
pub(crate) fn is_searched(history: &History, model: &dyn AnyModel, ids: &[OperationId]) -> bool {
    ids.len() <= LEDGER_SEARCHED_MAX || model.kind(history) != Kind::Ledger
}

/// Explains a fast method's claim that `ids` are impossible. Every statement is proven by search or replay; the method
/// only indicates where to look.
pub(crate) fn explain(
    history: &History,
    model: &dyn AnyModel,
    ids: &[OperationId],
    known: &Impossible,
    options: &Options,
    shared_budget: &SharedBudget<'_>,
) -> Result<Explained, ModelMismatch> {
    let cut = Cut::at(history, known.stuck);
    if !explains_before(history, model, ids, &known.prefix, cut) {
        return Ok(Explained::Unknown);
    }
    let evidence = CutEvidence {
        cut,
        is_first: true,
        orders: vec![known.prefix.clone()],
    };
    find_core(history, model, ids, known, evidence, options, shared_budget)
}

/// Like [`explain`], but does not claim that the return which the method names is the first impossible one.
pub(crate) fn explain_unlocated(
    history: &History,
    model: &dyn AnyModel,
    ids: &[OperationId],
    known: &Impossible,
    options: &Options,
    shared_budget: &SharedBudget<'_>,
) -> Result<Explained, ModelMismatch> {
    let evidence = CutEvidence {
        cut: Cut::at(history, known.stuck),
        is_first: false,
        orders: Vec::new(),
    };
    find_core(history, model, ids, known, evidence, options, shared_budget)
}

/// Searches for a core at the return that a method names, starting from the method's contradiction.
fn find_core(
    history: &History,
    model: &dyn AnyModel,
    ids: &[OperationId],
    known: &Impossible,
    evidence: CutEvidence,
    options: &Options,
    shared_budget: &SharedBudget<'_>,
) -> Result<Explained, ModelMismatch> {
    if !is_searched(history, model, ids) {
        let moment = portfolio::moment(history, ids, known.stuck).expect("what is stuck has returned");
        let ledger = Ledger::new(history, model, ids, Some(moment));
        let core =
            ledger.and_then(|ledger| ledger_core::find(&ledger, ids, moment.1, options.core_steps_max, shared_budget));
        return Ok(core.map_or(Explained::Unknown, |core| {
            Explained::Refusal(Box::new(refusal(history, model, known.stuck, core, evidence)))
        }));
    }
    let shrink_steps = if known.contradiction.len() > NAMED_MAX {
        // The contradiction is already small, or necessarily large, such as every item that a list read returned.
        options.core_steps_max.min(NAMED_STEPS_MAX)
    } else {
        options.core_steps_max
    };
    let core_search = CoreSearch {
        history,
        model,
        ids,
        cut: evidence.cut,
        hint: &known.contradiction,
        is_proven: false,
        trusts_hint: !known.is_proven,
        window: match model.kind(history) {
            Kind::Set => WINDOW_SEARCHED,
            _ => WINDOW_SAID,
        },
        steps: options.steps_max,
        shrink_steps: shrink_steps.min(shrink_steps_max(history, model)),
        shared_budget,
    };
    match core_search.run()? {
        CoreOutcome::Core(core) if core.core.contains(&known.stuck) => Ok(Explained::Refusal(Box::new(refusal(
            history,
            model,
            known.stuck,
            core,
            evidence,
        )))),
        CoreOutcome::Possible => Ok(Explained::Later),
        CoreOutcome::Core(_) | CoreOutcome::Unknown => Ok(Explained::Unknown),
    }
}

/// Explains why `ids` are impossible, after a search that knew all responses could not get past the return of `due`.
pub(crate) fn explain_searched(
    history: &History,
    model: &dyn AnyModel,
    ids: &[OperationId],
    due: OperationId,
    options: &Options,
    shared_budget: &SharedBudget<'_>,
) -> Result<Refusal, ModelMismatch> {
    let (stuck, evidence) = first_impossible(history, model, ids, due, options, shared_budget)?;
    let core_search = CoreSearch {
        history,
        model,
        ids,
        cut: evidence.cut,
        hint: &[],
        is_proven: true,
        trusts_hint: false,
        window: WINDOW_SEARCHED,
        steps: options.core_steps_max,
        shrink_steps: options.core_steps_max.min(shrink_steps_max(history, model)),
        shared_budget,
    };
    match core_search.run()? {
        CoreOutcome::Core(core) => {
            let (stuck, core, evidence) = at_last_of_core(history, stuck, core, evidence);
            Ok(refusal(history, model, stuck, core, evidence))
        }
        CoreOutcome::Possible | CoreOutcome::Unknown => {
            unreachable!("everything together is a core, as a search has shown")
        }
    }
}

/// Moves the cut to the core's last return if `stuck` is not in the core, which can happen when the first impossible
/// return was not determined. The core was already impossible then, since the other operations could do no more by that
/// time than later.
pub(super) fn at_last_of_core(
    history: &History,
    stuck: OperationId,
    mut core: Core,
    mut evidence: CutEvidence,
) -> (OperationId, Core, CutEvidence) {
    let returned = |id: &&OperationId| evidence.cut.known(history.operation(**id), **id).returned.is_some();
    let last = core
        .core
        .iter()
        .filter(returned)
        .max_by_key(|&&id| (history.returned(id), id));
    let Some(&last) = last.filter(|_| !core.core.contains(&stuck)) else {
        return (stuck, core, evidence);
    };
    evidence.cut = Cut::at(history, last);
    let size = core.core.len() + core.context.len();
    let was_called = |id: &OperationId| evidence.cut.was_called(history, *id);
    core.core.retain(was_called);
    core.context.retain(was_called);
    core.is_minimal &= size == core.core.len() + core.context.len();
    (last, core, evidence)
}

/// Builds a refusal of `ids` that has no core and relies on the proof of `method`. Given a `prefix`, which may explain
/// the earlier returns, it claims impossibility at the return of `stuck`; otherwise at the last return.
pub(crate) fn unexplained(
    history: &History,
    model: &dyn AnyModel,
    ids: &[OperationId],
    method: Method,
    stuck: OperationId,
    prefix: Option<&[OperationId]>,
) -> Box<Refusal> {
    let last = || ids.iter().copied().max_by_key(|&id| (history.returned(id), id));
    let stuck = match prefix {
        Some(_) => stuck,
        None => last().expect("what is impossible has an operation"),
    };
    let cut = Cut::at(history, stuck);
    let prefix = prefix.filter(|prefix| explains_before(history, model, ids, prefix, cut));
    let evidence = CutEvidence {
        cut,
        is_first: prefix.is_some(),
        orders: prefix.map(<[OperationId]>::to_vec).into_iter().collect(),
    };
    let none = Core {
        core: Vec::new(),
        context: Vec::new(),
        is_minimal: false,
    };
    let mut refusal = refusal(history, model, stuck, none, evidence);
    refusal.said_by = Some(method);
    refusal.sentence = word_unexplained(history, method, stuck);
    Box::new(refusal)
}

/// Returns the sentence of a refusal that has no core.
pub(crate) fn word_unexplained(history: &History, method: Method, stuck: OperationId) -> String {
    format!(
        "No order of the operations begun by time {} explains the answers known by then, as the method \"{}\" proves; which few operations \
         contradict each other could not be shown within the budget.",
        history.clock().time(history.returned(stuck).unwrap_or(u64::MAX)),
        method.name(),
    )
}

/// Facts about the moment at which a history became impossible.
pub(super) struct CutEvidence {
    pub(super) cut: Cut,
    pub(super) is_first: bool,
    /// Orders of the operations that returned earlier, each ending in a different state.
    pub(super) orders: Vec<Vec<OperationId>>,
}

/// The result of searching `ids` as they were known at one return.
pub(super) enum Probe {
    /// The operation whose return no order gets past, and orders that lead up to it.
    Impossible(OperationId, Vec<Vec<OperationId>>),
    Possible(Vec<OperationId>),
    Exhausted,
}

pub(super) fn probe(
    history: &History,
    model: &dyn AnyModel,
    ids: &[OperationId],
    cut: Cut,
    options: &Options,
    shared_budget: &SharedBudget<'_>,
) -> Result<Probe, ModelMismatch> {
    let mut called = ids.to_vec();
    called.retain(|&id| cut.was_called(history, id));
    let excerpt = Excerpt::new(history, called, cut);
    let all: Vec<OperationId> = excerpt.history.ids().collect();
    let compiled = model.compile(&excerpt.history, &all, &|_| true)?;
    let items = items(&excerpt.history, &all, &*compiled);
    let mut budget = shared_budget.budget(options.steps_max, options.configurations_max);
    let most = budget.steps;
    let outcome = compiled.search(&items, &mut budget, STATES_SHOWN_MAX);
    shared_budget.pay(most - budget.steps);
    let id = |item: u32| excerpt.of[items[item as usize].step as usize];
    let whole = |order: Vec<u32>| -> Vec<OperationId> { order.into_iter().map(id).collect() };
    Ok(match outcome {
        Outcome::Order(order) => Probe::Possible(whole(order)),
        Outcome::Impossible { due, tails, .. } => Probe::Impossible(id(due), tails.into_iter().map(whole).collect()),
        Outcome::Exhausted { .. } => Probe::Exhausted,
    })
}

/// Finds the first return at which `ids` are impossible without knowledge of later responses, trying the return of
/// `due` first.
fn first_impossible(
    history: &History,
    model: &dyn AnyModel,
    ids: &[OperationId],
    due: OperationId,
    options: &Options,
    shared_budget: &SharedBudget<'_>,
) -> Result<(OperationId, CutEvidence), ModelMismatch> {
    let mut returns: Vec<(u64, OperationId)> = ids
        .iter()
        .filter_map(|&id| history.returned(id).map(|returned| (returned, id)))
        .collect();
    sort::by_key(&mut returns, |&(returned, id)| (returned, id.index() as u64));
    let place = |due| returns.partition_point(|&(returned, id)| (Some(returned), id) < (history.returned(due), due));
    let first = place(due);
    // At the last return all responses are known, so the history is impossible there. Everything before return
    // `possible` can be explained, once the first probe confirms it.
    let (mut possible, mut impossible) = (first, returns.len() - 1);
    let (mut ahead, mut next) = (1, first);
    let (mut orders, mut before, mut is_first) = (None, None, true);
    loop {
        let cut = Cut::at(history, returns[next].1);
        match probe(history, model, ids, cut, options, shared_budget)? {
            Probe::Impossible(reached, tails) => {
                (impossible, orders) = (next, Some(tails));
                if before.is_none() && place(reached) < possible {
                    (possible, ahead) = (place(reached), 1);
                }
            }
            Probe::Possible(order) => (possible, before) = (next + 1, Some(order)),
            Probe::Exhausted => {
                is_first = false;
                break;
            }
        }
        if possible >= impossible && orders.is_some() {
            break;
        }
        next = (possible + ahead - 1).min(possible + (impossible - possible) / 2);
        ahead *= 2;
    }
    let stuck = returns[impossible].1;
    // If later responses stopped the last search early, its orders end early too.
    let orders = match (before, orders) {
        (Some(before), _) => vec![before],
        (None, Some(orders)) if is_first => orders,
        (None, _) => Vec::new(),
    };
    let cut = Cut::at(history, stuck);
    // Claim that this return is the first only if the orders pass replay.
    is_first &= orders
        .iter()
        .all(|order| explains_before(history, model, ids, order, cut));
    Ok((stuck, CutEvidence { cut, is_first, orders }))
}

/// Returns whether `order` explains every return before `cut`, according to both the model and real time.
pub(super) fn explains_before(
    history: &History,
    model: &dyn AnyModel,
    ids: &[OperationId],
    order: &[OperationId],
    cut: Cut,
) -> bool {
    let mut placed = <Box<[u64]> as Bits>::empty(history.len());
    let (mut state, mut latest_call) = (model.start(history), 0);
    for &id in order {
        let operation = cut.known_before(history.at_hand(id), id);
        latest_call = operation.call.max(latest_call);
        if placed.contains(id.index() as u32)
            || operation.call > cut.end()
            || operation.returned.is_some_and(|returned| returned < latest_call)
            || !state.apply(&operation)
        {
            return false;
        }
        placed.insert(id.index() as u32);
    }
    let is_missing = |&id: &OperationId| {
        !placed.contains(id.index() as u32) && cut.known_before(history.at_hand(id), id).returned.is_some()
    };
    !ids.iter().any(is_missing)
}

/// The refusal of a key that is impossible at the return of `stuck`, because of `core`.
pub(super) fn refusal(
    history: &History,
    model: &dyn AnyModel,
    stuck: OperationId,
    core: Core,
    evidence: CutEvidence,
) -> Refusal {
    let Core {
        core,
        context,
        is_minimal,
    } = core;
    let CutEvidence { cut, is_first, orders } = evidence;
    let of_order = |order: &Vec<OperationId>| attempt(history, model, order, stuck, cut);
    let mut attempts: Vec<Attempt> = if is_first {
        orders.iter().filter_map(of_order).collect()
    } else {
        Vec::new()
    };
    sort::by(&mut attempts, &|one, other| one.state.cmp(&other.state));
    attempts.dedup_by(|one, other| one.state == other.state);
    let states: Vec<String> = attempts.iter().map(|attempt| attempt.state.clone()).collect();
    let legal_prefix = orders.into_iter().max_by_key(Vec::len).unwrap_or_default();
    let key = match history.value(history.operation(stuck).op.key()) {
        Value::Null => String::new(),
        key => key.to_string(),
    };
    let called = |id: &OperationId| cut.was_called(history, *id);
    let of_key = history.key_place(stuck);
    let mut others = history
        .ids()
        .filter(called)
        .filter(|&id| history.key_place(id) == of_key);
    let mut others = others.by_ref().map(|id| cut.known(history.at_hand(id), id));
    let remark = model.remark(history, &history.operation(stuck), &mut others);
    let sentence = Case {
        history,
        remark,
        stuck,
        cut,
        core: &core,
        context: &context,
        states: &states,
        start: Start::new(history, model, stuck),
    }
    .sentence();
    let (event, events) = events(history, stuck);
    let disturbances = disturbances(history, &core, stuck);
    let line = |&id: &OperationId| OperationLine::new(history, id);
    Refusal {
        key,
        stuck: line(&stuck),
        is_first,
        core: core.iter().map(line).collect(),
        said_by: None,
        is_core_minimal: is_minimal,
        context: context.iter().map(line).collect(),
        legal_prefix,
        states,
        attempts,
        disturbances,
        event,
        events,
        sentence,
    }
}

/// The last disturbances between the first call of `core` and the return of `stuck`.
pub(crate) fn disturbances(history: &History, core: &[OperationId], stuck: OperationId) -> Vec<Disturbance> {
    let from = core
        .iter()
        .chain([&stuck])
        .map(|&id| history.call(id))
        .min()
        .unwrap_or(0);
    let until = history.returned(stuck).unwrap_or(u64::MAX);
    let touching = |one: &&Disturbance| one.touches(from, until);
    let mut last: Vec<Disturbance> = history
        .disturbances()
        .iter()
        .rev()
        .filter(touching)
        .take(DISTURBANCES_SHOWN_MAX)
        .cloned()
        .collect();
    last.reverse();
    last
}

/// Returns the number of calls and returns up to the return of `stuck`, and the total.
pub(crate) fn events(history: &History, stuck: OperationId) -> (usize, usize) {
    let end = history.returned(stuck).unwrap_or(u64::MAX);
    let (mut until, mut all) = (0, 0);
    for time in history.events() {
        until += usize::from(time <= end);
        all += 1;
    }
    (until, all)
}

/// Describes the state after `order`. Returns `None` if `stuck` could follow, as when it took effect in flight in a way
/// that contradicts its response.
fn attempt(
    history: &History,
    model: &dyn AnyModel,
    order: &[OperationId],
    stuck: OperationId,
    cut: Cut,
) -> Option<Attempt> {
    let known = |id: OperationId| cut.known_before(history.at_hand(id), id);
    let mut state = model.start(history);
    for &id in order {
        if !state.apply(&known(id)) {
            return None;
        }
    }
    if state.accepts(&history.at_hand(stuck)) {
        return None;
    }
    let last = order[order.len().saturating_sub(LAST_SHOWN_MAX)..].to_vec();
    Some(Attempt {
        described: last.iter().map(|&id| history.describe_as(&known(id))).collect(),
        last,
        length: order.len(),
        state: state.show(),
    })
}
