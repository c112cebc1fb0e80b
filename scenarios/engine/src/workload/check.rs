//! Checks a history of the user's commands for linearizability, with the checker's search.
//!
//! It first tries the orders that the system suggests, and then a `guess`. Either can only show that the history is
//! linearizable. The search comes last, and it alone can prove a violation.
//!
//! The checker sees only numbers. `Typed` applies the commands that they stand for, and all else here is not generic.

use super::calls::Call;
use super::commands::{Commands, to_operation};
use super::explain::{Explanation, Line, Predict, explain};
use super::guess::guess;
use super::json;
use super::states::{Machine, Numbered, States};
use checker::history::{ClientName, Clock, History, Op, OperationId, Output};
use checker::internal::linearizability::{Guide, check_guided};
use checker::linearizability::{self, Options};
use serde::Serialize;
use squall_run::watchdog::is_abandoned;
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::fmt::{self, Debug};
use std::rc::Rc;

/// The search ends after this many steps, and 50 more for each call.
const STEPS_MAX: u64 = 1_000_000;

/// The search ends once it has kept this many copies of the state, and 4 more for each call. Their size is not known.
const STATES_MAX: usize = 30_000;

/// What [`Commands::check`] says of a history.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
#[must_use]
pub enum Verdict {
    /// Some order of the commands respects real time, and gives every reply.
    Linearizable,
    /// No order does. The text names the commands that contradict each other.
    NotLinearizable(String),
    /// The history is neither a pass nor a violation. The text says why, and what to do.
    Unknown(String),
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Linearizable => f.write_str("linearizable"),
            Self::NotLinearizable(why) => write!(f, "not linearizable: {why}"),
            Self::Unknown(why) => write!(f, "no verdict: {why}"),
        }
    }
}

/// The result of a check. Calls are named by their indexes.
pub(super) enum Outcome {
    /// One order for each key.
    Orders(Vec<Vec<usize>>),
    Violation(Box<Explanation>),
    Undecided(String),
}

/// A history with its model, ready to be checked.
pub(super) struct Typed<S, C, R> {
    pub commands: Commands<S, C, R>,
    pub calls: Vec<Call<C, R>>,
    /// The same calls as text.
    pub lines: Vec<Line>,
    /// The call whose command `apply` is working on, or was when it panicked.
    pub applying: Cell<Option<usize>>,
}

impl<S, C, R> Commands<S, C, R>
where
    S: Clone + PartialEq + 'static,
    C: Clone + Debug + Serialize + 'static,
    R: Clone + PartialEq + Serialize + 'static,
{
    /// Checks a recorded history, whose calls may be in any order. [`read_calls`](super::read_calls) reads one from a
    /// file. A history without any reply has no verdict.
    ///
    /// # Panics
    /// Panics if your `apply` does.
    pub fn check(&self, calls: &[Call<C, R>]) -> Verdict {
        let mut lines = Vec::new();
        for (index, call) in calls.iter().enumerate() {
            match self.to_line(call) {
                Ok(line) => lines.push(line),
                Err(flaw) => return Verdict::Unknown(format!("the call at index {index}: {flaw}")),
            }
        }
        if lines.iter().all(|line| line.answer.is_none()) {
            return Verdict::Unknown("no command has a reply, so nothing was checked".to_owned());
        }
        let typed = Rc::new(Typed {
            commands: self.clone(),
            calls: calls.to_vec(),
            lines,
            applying: Cell::new(None),
        });
        match typed.judge(&[], Clock::Counter) {
            Outcome::Orders(_) => Verdict::Linearizable,
            Outcome::Violation(why) => Verdict::NotLinearizable(why.details),
            Outcome::Undecided(why) => Verdict::Unknown(why),
        }
    }

    fn to_line(&self, call: &Call<C, R>) -> Result<Line, String> {
        if let Some(flaw) = call.find_flaw() {
            return Err(flaw.to_owned());
        }
        let unwritable = |error| format!("it cannot be serialized: {error}");
        let reply = call.reply.as_ref().map(json::encode).transpose().map_err(unwritable)?;
        Ok(Line {
            client: call.client,
            client_name: ClientName::Numbered(call.client),
            called: call.called,
            operation: to_operation(&call.command).map_err(unwritable)?,
            key: self.find_key(&call.command).map_err(unwritable)?,
            answer: call.returned.zip(reply),
        })
    }
}

impl<S, C, R> Typed<S, C, R>
where
    S: Clone + PartialEq + 'static,
    C: Clone + 'static,
    R: PartialEq + Serialize + 'static,
{
    /// Judges the history. The `suggested` orders are tried before any search, and then guide the guess.
    pub(super) fn judge(self: &Rc<Self>, suggested: &[Vec<usize>], clock: Clock) -> Outcome {
        let mut exact = suggested.iter().map(|order| split_by_key(&self.lines, order));
        if let Some(orders) = exact.find(|orders| self.is_explained_by(orders)) {
            return Outcome::Orders(orders);
        }
        let suspect = match guess_orders(&self.lines, suggested, &|| self.number_states()) {
            Ok(orders) if self.is_explained_by(&orders) => return Outcome::Orders(orders),
            // The guess has relied on a wrong `reads`, which the search reports.
            Ok(_) => None,
            Err(call) => Some(call),
        };
        let predict = |order: &[usize], call| self.predict(order, call);
        search(&self.lines, self.number_states(), clock, &predict).unwrap_or_else(|| {
            Outcome::Undecided(describe_budget(
                &self.lines,
                suspect,
                clock,
                &self.commands.list_remedies(),
            ))
        })
    }

    /// Returns a numbering that has only the initial state so far.
    fn number_states(self: &Rc<Self>) -> States {
        let machine = Copies {
            typed: Rc::clone(self),
            states: vec![(self.commands.initial)()],
            candidate: None,
        };
        States::new(Box::new(machine))
    }

    fn is_explained_by(&self, orders: &[Vec<usize>]) -> bool {
        is_in_real_time(&self.lines, orders) && orders.iter().all(|order| self.gives_replies(order))
    }

    fn apply(&self, state: &mut S, call: usize) -> R {
        self.applying.set(Some(call));
        let reply = (self.commands.apply)(state, self.calls[call].command.clone());
        self.applying.set(None);
        reply
    }

    /// Returns whether the client of a call may have seen `reply`.
    fn is_reply_of(&self, call: usize, reply: &R) -> bool {
        let (Some(seen), Some((_, text))) = (&self.calls[call].reply, &self.lines[call].answer) else {
            return true;
        };
        // What serde drops, such as a skipped field, never reaches a client and must not count.
        seen == reply || json::encode(reply).is_ok_and(|encoded| encoded == *text)
    }

    fn gives_replies(&self, order: &[usize]) -> bool {
        let mut state = (self.commands.initial)();
        order
            .iter()
            .all(|&call| self.is_reply_of(call, &self.apply(&mut state, call)))
    }

    /// Returns what `apply` replies to a call after the calls of `order`, unless that is what the client saw.
    fn predict(&self, order: &[usize], call: usize) -> Option<String> {
        let mut state = (self.commands.initial)();
        for &earlier in order {
            self.apply(&mut state, earlier);
        }
        let reply = self.apply(&mut state, call);
        json::encode(&reply).ok().filter(|_| !self.is_reply_of(call, &reply))
    }
}

/// The states that a search has reached.
struct Copies<S, C, R> {
    typed: Rc<Typed<S, C, R>>,
    states: Vec<S>,
    candidate: Option<S>,
}

impl<S, C, R> Machine for Copies<S, C, R>
where
    S: Clone + PartialEq + 'static,
    C: Clone + 'static,
    R: PartialEq + Serialize + 'static,
{
    fn try_command(&mut self, state: u32, command: usize, reply: Option<usize>) -> bool {
        let candidate = self.candidate.insert(self.states[state as usize].clone());
        let given = self.typed.apply(candidate, command);
        reply.is_none_or(|call| self.typed.is_reply_of(call, &given))
    }

    fn is_read(&self, command: usize) -> bool {
        self.typed.commands.is_read(&self.typed.calls[command].command)
    }

    fn is_candidate(&self, state: u32) -> bool {
        self.candidate.as_ref() == Some(&self.states[state as usize])
    }

    fn store_candidate(&mut self) {
        self.states.extend(self.candidate.take());
    }
}

fn split_by_key(lines: &[Line], order: &[usize]) -> Vec<Vec<usize>> {
    let mut orders: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
    for &call in order {
        orders.entry(&lines[call].key).or_default().push(call);
    }
    orders.into_values().collect()
}

/// Returns whether the orders have every answered call, and none after one that began when it had returned.
fn is_in_real_time(lines: &[Line], orders: &[Vec<usize>]) -> bool {
    let mut missing = lines.iter().filter(|line| line.answer.is_some()).count();
    for order in orders {
        let mut latest_call = 0;
        for line in order.iter().map(|&call| &lines[call]) {
            latest_call = line.called.max(latest_call);
            match line.answer {
                Some((returned, _)) if returned < latest_call => return false,
                Some(_) => missing -= 1,
                None => {}
            }
        }
    }
    missing == 0
}

/// Returns an order for each key, or else a call that the guess could not get past.
fn guess_orders(
    lines: &[Line],
    suggested: &[Vec<usize>],
    number_states: &dyn Fn() -> States,
) -> Result<Vec<Vec<usize>>, usize> {
    let all: Vec<usize> = (0..lines.len()).collect();
    let keys = split_by_key(lines, &all);
    keys.iter()
        .map(|calls| guess(lines, calls, suggested, &mut number_states()))
        .collect()
}

/// Runs the checker's search. Returns `None` if that gives up.
fn search(lines: &[Line], states: States, clock: Clock, predict: &Predict<'_>) -> Option<Outcome> {
    let history = number(lines, clock);
    let model = Numbered(Rc::new(RefCell::new(states)));
    let options = Options {
        steps_max: STEPS_MAX + 50 * lines.len() as u64,
        ..Options::default()
    };
    // A run that nobody waits for any longer would otherwise keep a processor busy.
    let should_stop = || model.0.borrow().count() > STATES_MAX + 4 * lines.len() || is_abandoned();
    let guide = Guide {
        should_stop: Some(&should_stop),
        ..Guide::default()
    };
    let report = check_guided(&history, &model, &options, guide).expect("the model takes every operation");
    if let Some(call) = model.0.borrow().false_read {
        // The search has ignored that change, so its verdict may be wrong either way.
        return Some(Outcome::Undecided(format!(
            "`Commands::reads` says that `{}` only reads, but `apply` changes the state for it: correct one of the two",
            lines[call].show_command()
        )));
    }
    let to_indexes = |order: &[OperationId]| order.iter().map(|id| id.index()).collect();
    Some(match &report.verdict {
        linearizability::Verdict::Linearizable(witness) => Outcome::Orders(witness.orders().map(to_indexes).collect()),
        linearizability::Verdict::NotLinearizable(refusal) => {
            Outcome::Violation(Box::new(explain(lines, refusal, predict)))
        }
        linearizability::Verdict::Unknown(_) => return None,
    })
}

/// Says that the search has given up. `suspect` is the call that the guess could not get past.
fn describe_budget(lines: &[Line], suspect: Option<usize>, clock: Clock, remedies: &[&str]) -> String {
    let unknown = lines.iter().filter(|line| line.answer.is_none()).count();
    let mut why = format!(
        "the history may be right or wrong: the search for an order of its {} commands, {unknown} of them of unknown \
         outcome, ran out of its budget. To get a verdict, {}",
        lines.len(),
        remedies.join(", or ")
    );
    if let Some(call) = suspect {
        let row = lines[call].show_row(clock);
        why += &format!(". The likeliest orders got as far as `{}`", row.trim_start());
    }
    why
}

/// Returns the history that [`Numbered`] checks. Equal texts get equal numbers, since the search need not try both
/// orders of two operations that it knows to be the same.
fn number(lines: &[Line], clock: Clock) -> History {
    let mut history = History::new();
    history.set_clock(clock);
    let mut commands = BTreeMap::new();
    let mut replies = BTreeMap::new();
    for (index, line) in (0_i64..).zip(lines) {
        let command = *commands.entry(&*line.command().json).or_insert(index);
        let id = history.invoke(line.client, line.called, Op::add(&line.key, command));
        if let Some((returned, reply)) = &line.answer {
            history.complete(id, *returned, Output::value(*replies.entry(reply).or_insert(index)));
        }
    }
    history
}
