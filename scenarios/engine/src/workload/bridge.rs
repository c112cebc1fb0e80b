//! Presents the user's commands to a run as a system's own workload, and turns their check into the run's verdict.

use super::calls::Call;
use super::check::{Outcome, Typed};
use super::commands::{Commands, Draw, give_up_on};
use super::explain::Line;
use super::json;
use super::past::Past;
use super::script::{Script, carried, decode_command};
use checker::history::{Clock, History, Op, Output, Value};
use serde::Serialize;
use serde::de::DeserializeOwned;
use simulator::internal::trace::events::{HistoryChecked, HistoryVerdict};
use simulator::{ClientId, Stream};
use squall_run::operation::{Operation, Reply};
use squall_run::panics::caught;
use squall_run::system::Workload;
use squall_run::system::own_workload::{Figures, MeasuredRun, OperationRecord, OrderClue, OwnScript, OwnWorkload};
use squall_run::verdict::{Failure, FailureKind, LINEARIZABLE};
use squall_scenario::parameters::Parameters;
use std::cell::Cell;
use std::collections::BTreeSet;
use std::fmt::Debug;
use std::rc::Rc;
use std::sync::Arc;

/// The name of the model in signatures and traces.
const MODEL: &str = "commands";

struct Bridge<S, C, R> {
    commands: Commands<S, C, R>,
    draw: Arc<Draw<C, R>>,
}

impl<S, C, R> Commands<S, C, R>
where
    S: Clone + PartialEq + 'static,
    C: Clone + Debug + Serialize + DeserializeOwned + Send + Sync + 'static,
    R: Clone + PartialEq + Serialize + DeserializeOwned + Send + Sync + 'static,
{
    /// Returns the workload whose clients get each command from `draw`. It must depend only on its arguments: the
    /// client's random stream, and the client's earlier commands and replies.
    pub fn draw(self, draw: impl Fn(&mut Stream, &Past<C, R>) -> C + Send + Sync + 'static) -> Workload {
        Workload::from_own(Arc::new(Bridge {
            commands: self,
            draw: Arc::new(draw),
        }))
    }

    fn read_records(&self, records: &[&OperationRecord], history: &History) -> Typed<S, C, R> {
        let mut calls = Vec::new();
        let mut lines = Vec::new();
        for record in records {
            let mut call = Call::new(record.client(), record.call.0, decode_command(&record.operation));
            let answer = find_answer(record);
            if let Some((returned, text)) = answer {
                call = call.answered(returned, json::decode(text).expect("the client has decoded it before"));
            }
            let key = self.find_key(&call.command);
            lines.push(Line {
                client: call.client,
                client_name: history.name_client(call.client),
                called: call.called,
                operation: record.operation.clone(),
                key: key.unwrap_or_else(|error| give_up_on(&record.operation.to_string(), &error)),
                answer: answer.map(|(returned, text)| (returned, text.to_owned())),
            });
            calls.push(call);
        }
        Typed {
            commands: self.clone(),
            calls,
            lines,
            applying: Cell::new(None),
        }
    }
}

impl<S, C, R> OwnWorkload for Bridge<S, C, R>
where
    S: Clone + PartialEq + 'static,
    C: Clone + Debug + Serialize + DeserializeOwned + Send + Sync + 'static,
    R: Clone + PartialEq + Serialize + DeserializeOwned + Send + Sync + 'static,
{
    fn script(&self, client: ClientId, draw: &Parameters) -> Box<dyn OwnScript> {
        Box::new(Script {
            commands: self.commands.clone(),
            draw: Arc::clone(&self.draw),
            past: Past::new(client.0, draw.clients),
            last: None,
        })
    }

    fn follows_model(&self) -> bool {
        false
    }

    fn carries_commands(&self) -> bool {
        true
    }

    fn retries(&self) -> bool {
        self.commands.retries
    }

    fn find_unfit_command(&self, operation: &Operation) -> Option<String> {
        let why = match operation.as_own() {
            Some(command) => json::decode::<C>(&command.json).err()?.to_string(),
            None => "it is an operation of a built-in model".to_owned(),
        };
        Some(format!(
            "`{operation}` no longer decodes as a `{}`: {why}. Let the type read its old form, with \
             `#[serde(alias)]` or `#[serde(default)]`, or edit the command here, or delete the capsule and sweep again",
            std::any::type_name::<C>()
        ))
    }

    fn record(&self, records: &[&OperationRecord]) -> History {
        record(records)
    }

    fn judge(&self, records: &[&OperationRecord], history: &History) -> Option<Failure> {
        self.judge_with_clues(records, history, &[]).0
    }

    fn judge_with_clues(
        &self,
        records: &[&OperationRecord],
        history: &History,
        clues: &[OrderClue],
    ) -> (Option<Failure>, Option<HistoryChecked>) {
        // The run is over, so nothing else would catch a panic in the user's functions.
        let typed = match caught(|| Rc::new(self.commands.read_records(records, history))) {
            Ok(typed) => typed,
            Err(failure) => return (Some(*failure), None),
        };
        let outcome = caught(|| {
            let is_read = |call: usize| self.commands.is_read(&typed.calls[call].command);
            typed.judge(&suggest_orders(records, clues, &is_read), Clock::Nanoseconds)
        });
        match outcome {
            Ok(outcome) => (
                to_failure(&outcome, records),
                Some(to_event(outcome, records, &typed.lines)),
            ),
            Err(mut failure) => {
                if let Some(call) = typed.applying.get() {
                    blame_apply(&mut failure, records[call], &typed.lines[call]);
                }
                (Some(*failure), None)
            }
        }
    }

    fn needs_whole_run(&self) -> bool {
        false
    }

    fn measure(&self, _: &MeasuredRun<'_>) -> Option<Figures> {
        None
    }
}

fn find_answer(record: &OperationRecord) -> Option<(u64, &str)> {
    match &record.returned {
        Some((time, Reply::Value { value })) => Some((time.0, value)),
        _ => None,
    }
}

/// Returns the history for the run's report, with each command and reply as its JSON.
fn record(records: &[&OperationRecord]) -> History {
    let mut history = History::new();
    history.set_clock(Clock::Nanoseconds);
    for record in records {
        let command = &*carried(&record.operation).json;
        let id = history.invoke(record.client(), record.call.0, Op::append(Value::Null, command));
        if let Some((returned, reply)) = find_answer(record) {
            history.complete(id, returned, Output::value(reply));
        }
    }
    history
}

/// Returns the orders in which the calls may well have taken effect, the likeliest first. Each may lack some calls.
fn suggest_orders(
    records: &[&OperationRecord],
    clues: &[OrderClue],
    is_read: &dyn Fn(usize) -> bool,
) -> Vec<Vec<usize>> {
    // Most systems execute requests as they arrive. Of several attempts, the first counts if only its reply was lost,
    // and the last if the others were refused. A command without a reply may have been dropped.
    let by_last = sort_by_arrival(clues.iter().map(|clue| clue.last_arrival));
    let by_first = sort_by_arrival(clues.iter().map(|clue| clue.first_arrival));
    let mut answered = by_last.clone();
    answered.retain(|call| find_answer(records[*call]).is_some());
    let mut orders = Vec::new();
    for order in [sort_by_place(records, clues, is_read), by_first, by_last, answered] {
        if !order.is_empty() && !orders.contains(&order) {
            orders.push(order);
        }
    }
    orders
}

/// Returns the calls that have arrived, in that order. There is one item for each call.
fn sort_by_arrival(arrivals: impl Iterator<Item = Option<u64>>) -> Vec<usize> {
    let numbered = arrivals.enumerate();
    let mut arrived: Vec<_> = numbered.filter_map(|(call, event)| Some((event?, call))).collect();
    arrived.sort_unstable();
    arrived.into_iter().map(|(_, call)| call).collect()
}

/// Returns the calls whose place in the system's own order is known, in that order.
fn sort_by_place(records: &[&OperationRecord], clues: &[OrderClue], is_read: &dyn Fn(usize) -> bool) -> Vec<usize> {
    let mut placed = Vec::new();
    for (call, record) in records.iter().enumerate() {
        let reported = clues.get(call).and_then(|clue| clue.place);
        // A read may bypass the log. It then follows the last entry that its node had applied.
        let is_after = is_read(call) && record.applied.is_some();
        let place = if is_after {
            record.applied
        } else {
            reported.or(record.applied)
        };
        placed.extend(place.map(|place| (place, is_after, call)));
    }
    placed.sort_unstable();
    placed.into_iter().map(|(_, _, call)| call).collect()
}

fn blame_apply(failure: &mut Failure, record: &OperationRecord, line: &Line) {
    failure.operations = vec![record.event];
    failure.details = format!(
        "your `apply` panicked at `{}` of {}, while the history was checked. The check also tries orders that \
         did not happen, so `apply` needs a reply to every command in every state",
        line.show_command(),
        line.client_name
    );
}

fn to_failure(outcome: &Outcome, records: &[&OperationRecord]) -> Option<Failure> {
    match outcome {
        Outcome::Orders(_) => None,
        Outcome::Undecided(why) => Some(Failure::new(
            FailureKind::Inconclusive,
            LINEARIZABLE,
            "budget",
            why.clone(),
        )),
        Outcome::Violation(why) => {
            let stuck = records[why.stuck];
            let others = why.core.iter().filter(|call| **call != why.stuck);
            let message = "what the clients saw has no linearization".to_owned();
            Some(Failure {
                event: stuck.end,
                time: find_answer(stuck).map(|(returned, _)| returned),
                operations: [&why.stuck]
                    .into_iter()
                    .chain(others)
                    .map(|call| records[*call].event)
                    .collect(),
                details: why.details.clone(),
                ..Failure::new(FailureKind::Safety, LINEARIZABLE, MODEL, message)
            })
        }
    }
}

/// Returns the verdict for the trace, which names each call by the event of its invocation.
fn to_event(outcome: Outcome, records: &[&OperationRecord], lines: &[Line]) -> HistoryChecked {
    let to_events = |calls: &Vec<usize>| calls.iter().map(|call| records[*call].event).collect();
    let keys: BTreeSet<&str> = lines.iter().map(|line| &*line.key).collect();
    let checked = HistoryChecked {
        model: MODEL.to_owned(),
        verdict: HistoryVerdict::Linearizable,
        operations: records.len() as u64,
        objects: keys.len() as u64,
        orders: Vec::new(),
        stuck: None,
        core: Vec::new(),
        context: Vec::new(),
        sentence: String::new(),
        details: String::new(),
    };
    match outcome {
        Outcome::Orders(orders) => HistoryChecked {
            orders: orders.iter().map(to_events).collect(),
            ..checked
        },
        Outcome::Undecided(sentence) => HistoryChecked {
            verdict: HistoryVerdict::Undecided,
            sentence,
            ..checked
        },
        Outcome::Violation(why) => HistoryChecked {
            verdict: HistoryVerdict::NotLinearizable,
            orders: vec![to_events(&why.prefix)],
            stuck: Some(records[why.stuck].event),
            core: to_events(&why.core),
            context: to_events(&why.context),
            sentence: why.sentence,
            details: why.details,
            ..checked
        },
    }
}
