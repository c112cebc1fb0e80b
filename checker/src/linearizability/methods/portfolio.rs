//! The methods, in the order in which they are tried on each partition.
//!
//! | method | decides | based on |
//! |---|---|---|
//! | [`Method::Order`] | any model, when the caller knows an order: replay it | its replay |
//! | [`Method::Zones`] | registers whose observed values are each written once | Gibbons and Korach 1997 |
//! | [`Method::Settling`] | registers with any values, within a budget | Lowe 2017, with reductions |
//! | [`Method::Positions`] | lists with distinct elements | the longest read is the order |
//! | [`Method::Queue`] | queues with distinct elements | Henzinger, Sezgin and Vafeiadis 2013 |
//! | [`Method::Stack`] | stacks with distinct elements | Lee and Mathur 2025 |
//! | [`Method::Priorities`] | priority queues with distinct elements | Lee and Mathur 2025 |
//! | [`Method::Elements`] | sets; within a budget if the whole set is read | Herlihy and Wing 1990: locality; Lowe 2017 |
//! | [`Method::Dependencies`] | transactions that write each value once to a key | Kingsbury and Alvaro 2020; for registers, within a budget |
//! | [`Method::Ledger`] | banks and counters, within a budget | Lowe 2017; postings commute |
//! | [`Method::Search`] | anything, within a budget | Wing and Gong 1993, Lowe 2017 |
//!
//! An order from a fast method is replayed against the model before the verdict is given. A contradiction from a fast
//! method is the starting point of the search for a core, and the refusal is based on that core. If a method cannot
//! decide, the next one is tried.
//!
//! **Why a "no" can be trusted.** Every fast method's "no" is itself a proof: for zones and queues, by the theorems
//! stated in their modules; for stacks and priorities, because the least constraining choice reached a dead end; for
//! dependencies, because they form a cycle; for positions, because the longest read leaves each operation one position;
//! and for the register, set and ledger sweeps, because a configuration is dropped only if another dominates it.
//! Operations of unknown outcome are assumed to do whatever helps. If the search finds neither a core nor an order
//! within its budget, the method's verdict therefore stands, and the refusal claims nothing more. If the search finds
//! an order that passes replay, the method is overruled.
//!
//! This module chooses the method and finds the earliest impossible return by bisection, since a fast method is cheap
//! to rerun.

use super::collection::elements::Elements;
use super::collection::lists::ListOps;
use super::dependencies::Dependencies;
use super::ledger::ledgers::Ledger;
use super::set::sets::Sets;
use crate::history::{History, OperationId};
use crate::models::Kind;
use checker_core::budget::Budget;
use checker_core::internal::DataType;
use checker_core::linearizability::methods::decision::{Contradiction, Decision};
use checker_core::linearizability::methods::lowering::{Lowered, Moment};
use checker_core::linearizability::methods::register::cells::Cells;
use checker_core::linearizability::methods::register::{just_in_time, zones};

/// How a partition was decided.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Method {
    /// The caller's order was replayed.
    Order,
    /// Zones with chains of compare-and-sets.
    Zones,
    /// The just-in-time sweep for registers.
    Settling,
    /// Positions in a list.
    Positions,
    /// The order of elements in a queue.
    Queue,
    /// Recursive search for the bottom element of a stack.
    Stack,
    /// The elements of a priority queue, in priority order.
    Priorities,
    /// The elements of a set, either each as a register or all together in a sweep.
    Elements,
    /// The dependencies between transactions.
    Dependencies,
    /// A sweep over the postings to accounts.
    Ledger,
    /// The general search.
    Search,
}

impl Method {
    /// Every method, in the order in which they are tried.
    pub const ALL: [Method; 11] = [
        Method::Order,
        Method::Zones,
        Method::Settling,
        Method::Positions,
        Method::Queue,
        Method::Stack,
        Method::Priorities,
        Method::Elements,
        Method::Dependencies,
        Method::Ledger,
        Method::Search,
    ];

    /// Returns the name used in reports.
    pub fn name(self) -> &'static str {
        match self {
            Method::Order => "order",
            Method::Zones => "zones",
            Method::Settling => "settling",
            Method::Positions => "positions",
            Method::Queue => "queue",
            Method::Stack => "stack",
            Method::Priorities => "priorities",
            Method::Elements => "elements",
            Method::Dependencies => "dependencies",
            Method::Ledger => "ledger",
            Method::Search => "search",
        }
    }
}

/// A decided partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Decided {
    Order(Vec<OperationId>),
    Impossible(Impossible),
    /// The method refuted the partition, but could not decide the prefixes that would show its first impossible return.
    Unlocated(Impossible),
}

/// The earliest moment at which a partition became impossible, according to a fast method. A refusal backs this up with
/// a core from the search and a replay of the prefix.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Impossible {
    /// The contradicting operations, in history order. Empty if the method identifies only the moment.
    pub(crate) contradiction: Vec<OperationId>,
    /// An order that explains every operation that had returned before.
    pub(crate) prefix: Vec<OperationId>,
    /// The operation that could not return.
    pub(crate) stuck: OperationId,
    /// Whether the method ran on exactly this moment, without knowledge of later responses. Otherwise the moment was
    /// inferred from the contradiction's returns, and later responses may have contributed.
    pub(crate) is_proven: bool,
}

/// Runs the fast methods on the partition `ids`. Returns `None` if none of them can decide.
pub(crate) fn decide(
    history: &History,
    model: &dyn DataType,
    ids: &[OperationId],
    budget: &mut Budget<'_>,
) -> Option<(Method, Decided)> {
    decide_from(history, model, ids, Question::First, budget)
}

/// Like [`decide`], for a partition that was possible before `impossible` but may have become impossible only later.
/// Finds that moment, testing each candidate without knowledge of later responses. Returns `None` if the methods cannot
/// decide.
pub(crate) fn decide_later(
    history: &History,
    model: &dyn DataType,
    ids: &[OperationId],
    impossible: &Impossible,
    budget: &mut Budget<'_>,
) -> Option<Impossible> {
    match decide_from(history, model, ids, Question::After(impossible), budget)? {
        (_, Decided::Impossible(impossible)) => Some(impossible),
        (_, Decided::Order(_) | Decided::Unlocated(_)) => None,
    }
}

/// Returns whether a fast method finds `ids` impossible as they were known when `stuck` returned.
pub(crate) fn is_impossible_at(
    history: &History,
    model: &dyn DataType,
    ids: &[OperationId],
    stuck: OperationId,
    budget: &mut Budget<'_>,
) -> bool {
    let Some(moment) = moment(history, ids, stuck) else {
        return false;
    };
    let decided = decide_from(history, model, ids, Question::At(moment), budget);
    matches!(decided, Some((_, Decided::Impossible(_))))
}

/// The return of `stuck`, one of `ids`.
pub(crate) fn moment(history: &History, ids: &[OperationId], stuck: OperationId) -> Option<Moment> {
    let (returned, place) = history.returned(stuck).zip(ids.binary_search(&stuck).ok())?;
    // Lowered times are the recorded times plus one.
    Some((returned.saturating_add(1), place as u32))
}

/// A query for the fast methods.
#[derive(Clone, Copy)]
enum Question<'a> {
    /// Is there an order, and if not, from which moment on?
    First,
    /// From which moment on, no earlier than this one, is there no order?
    After(&'a Impossible),
    /// Is there an order of the operations as known at this moment?
    At(Moment),
}

fn decide_from(
    history: &History,
    model: &dyn DataType,
    ids: &[OperationId],
    question: Question<'_>,
    budget: &mut Budget<'_>,
) -> Option<(Method, Decided)> {
    match model.kind(history) {
        Kind::Register { initial } => {
            let lower = |until| Cells::new(history, model, ids, initial, until);
            ask(ids, question, lower, |cells| match zones::decide(cells) {
                Decision::Undecided => (Method::Settling, just_in_time::decide(cells, budget)),
                decision => (Method::Zones, decision),
            })
        }
        Kind::List => {
            let lower = |until| ListOps::new(history, model, ids, until);
            ask(ids, question, lower, |lists| (Method::Positions, lists.decide()))
        }
        Kind::Queue => {
            let lower = |until| Elements::new(history, model, ids, until);
            ask(ids, question, lower, |queue| {
                (Method::Queue, queue.decide(Elements::as_queue))
            })
        }
        Kind::Stack => {
            let lower = |until| Elements::new(history, model, ids, until);
            ask(ids, question, lower, |stack| {
                (Method::Stack, stack.decide(Elements::as_stack))
            })
        }
        kind @ (Kind::PriorityQueue | Kind::LeastPriorityQueue) => {
            let lower = |until| Elements::new(history, model, ids, until);
            let greatest_first = kind == Kind::PriorityQueue;
            ask(ids, question, lower, |queue| {
                (
                    Method::Priorities,
                    queue.decide(|queue| queue.by_priority(greatest_first)),
                )
            })
        }
        Kind::Set => {
            let lower = |until| Sets::new(history, model, ids, until);
            ask(ids, question, lower, |sets| (Method::Elements, sets.decide(budget)))
        }
        Kind::Transactions => {
            let initial = model.registers();
            let lower = |until| Dependencies::new(history, &initial, ids, until);
            ask(ids, question, lower, |known| {
                (Method::Dependencies, known.decide(budget))
            })
        }
        Kind::Ledger => {
            let lower = |until| Ledger::new(history, model, ids, until);
            ask(ids, question, lower, |ledger| (Method::Ledger, ledger.decide(budget)))
        }
        Kind::Other => None,
    }
}

/// Runs `method` on the lowered partition, as known at the question's moment if it has one. For other questions, a "no"
/// is followed by a search for the earliest impossible return.
fn ask<L: Lowered>(
    ids: &[OperationId],
    question: Question<'_>,
    lower: impl Fn(Option<Moment>) -> Option<L>,
    mut method: impl FnMut(&L) -> (Method, Decision),
) -> Option<(Method, Decided)> {
    let at = match question {
        Question::At(moment) => Some(moment),
        Question::First | Question::After(_) => None,
    };
    let known = lower(at)?;
    let answer = method(&known);
    let mut ask_at = |moment| Some(method(&lower(Some(moment))?));
    conclude(ids, question, answer, &|| known.returns(), &mut ask_at)
}

/// Asks a method about the partition as it was known at a moment. Returns `None` if it cannot be lowered.
type AskAt<'a> = dyn FnMut(Moment) -> Option<(Method, Decision)> + 'a;

/// The part of [`ask`] that is the same for every method, and so is compiled once. `returns` lists the partition's
/// returns in any order.
fn conclude(
    ids: &[OperationId],
    question: Question<'_>,
    answer: (Method, Decision),
    returns: &dyn Fn() -> Vec<Moment>,
    ask_at: &mut AskAt<'_>,
) -> Option<(Method, Decided)> {
    let id = |op: u32| ids[op as usize];
    let (by, contradiction) = match answer {
        (by, Decision::Order(order)) => return Some((by, Decided::Order(order.into_iter().map(id).collect()))),
        (_, Decision::Undecided) => return None,
        (by, Decision::Impossible(contradiction)) => (by, contradiction),
    };
    let mut earliest = Earliest {
        by,
        stuck: contradiction.latest(),
        contradiction,
        prefix: Vec::new(),
        is_proven: false,
    };
    let moments = || {
        let mut moments = returns();
        moments.sort_unstable();
        moments
    };
    let mut is_located = true;
    if matches!(question, Question::At(_)) {
        earliest.is_proven = true;
    } else if let Question::After(from) = question {
        let moments = moments();
        let place = moments.iter().position(|&moment| id(moment.1) == from.stuck)?;
        let hint = place + 1;
        let prefix = from.prefix.iter();
        // Convert to indices into the partition, which is in history order.
        earliest.prefix = prefix
            .filter_map(|id| ids.binary_search(id).ok().map(|at| at as u32))
            .collect();
        earliest.approach(&moments, (place, moments.len()), hint, ask_at)?;
    } else if let Some(prefix) = earliest.contradiction.before.take() {
        earliest.prefix = prefix;
    } else if let Some(before) = returns().into_iter().filter(|&other| other < earliest.stuck).max() {
        // Usually everything earlier can be explained.
        match ask_at(before)? {
            (_, Decision::Order(prefix)) => earliest.prefix = prefix,
            (_, Decision::Undecided) => is_located = false,
            (by, Decision::Impossible(contradiction)) => {
                let moments = moments();
                let rank = |last: Moment| moments.partition_point(|&moment| moment <= last);
                let (impossible, hint) = (rank(before), rank(contradiction.latest()));
                (earliest.by, earliest.contradiction) = (by, contradiction);
                if earliest.approach(&moments, (0, impossible), hint, ask_at).is_none() {
                    (earliest.stuck, is_located) = (earliest.contradiction.latest(), false);
                }
            }
        }
    }
    let Earliest {
        by,
        contradiction,
        stuck,
        prefix,
        is_proven,
    } = earliest;
    let mut ops: Vec<OperationId> = contradiction.into_culprits().into_iter().map(id).collect();
    ops.sort_unstable();
    let impossible = Impossible {
        contradiction: ops,
        stuck: id(stuck.1),
        prefix: prefix.into_iter().map(id).collect(),
        is_proven,
    };
    let decided = if is_located {
        Decided::Impossible
    } else {
        Decided::Unlocated
    };
    Some((by, decided(impossible)))
}

/// The earliest return found impossible so far, its contradiction, and an order of the operations completed up to some
/// earlier return.
struct Earliest {
    by: Method,
    contradiction: Contradiction,
    stuck: Moment,
    prefix: Vec<u32>,
    /// Whether the method was asked about `stuck` itself.
    is_proven: bool,
}

impl Earliest {
    /// Narrows down the moment at which the partition became impossible. The first `possible` of `moments` can be
    /// explained, and the first `impossible` cannot. Tries `hint`, which comes from the last contradiction and is
    /// usually right, then gallops, and then bisects.
    fn approach(
        &mut self,
        moments: &[Moment],
        (mut possible, mut impossible): (usize, usize),
        mut hint: usize,
        ask_at: &mut AskAt<'_>,
    ) -> Option<()> {
        let rank = |last: Moment| moments.partition_point(|&moment| moment <= last);
        let (mut back, mut ahead) = (1, 1);
        let mut is_hinted = true;
        while impossible - possible > 1 {
            let middle = possible + (impossible - possible) / 2;
            let by_hint = if hint > possible + 1 { hint - 1 } else { hint };
            let next = if is_hinted && (possible + 1..impossible).contains(&by_hint) {
                by_hint
            } else if possible > 0 {
                (possible + ahead).min(middle)
            } else {
                impossible.saturating_sub(back).max(middle)
            };
            is_hinted = !is_hinted;
            match ask_at(moments[next - 1])? {
                (_, Decision::Order(order)) => {
                    self.prefix = order;
                    possible = next;
                    ahead = ahead.saturating_mul(2);
                }
                (by, Decision::Impossible(contradiction)) => {
                    impossible = next;
                    hint = rank(contradiction.latest());
                    (self.by, self.contradiction) = (by, contradiction);
                    back = back.saturating_mul(2);
                    is_hinted = true;
                }
                (_, Decision::Undecided) => return None,
            }
        }
        self.stuck = moments[impossible - 1];
        self.is_proven = true;
        Some(())
    }
}
