//! The first edits of a run of real servers, of which a shrinker can afford only a few dozen.
//!
//! Removing operations by halves would take most of those, and each removal moves the later ones away from their
//! faults: a task has only its pause after the previous one. So these edits begin with the operations that the failure
//! names, and a [`Timetable`] lets each that is kept begin when it did.

use super::change::{Edit, changed, with_decisions};
use crate::capsule::{Capsule, ends_a_fault};
use serde_json::Value;
use simulator::{DecisionScope, Duration, EventLine, Topic, TraceSink};
use squall_run::run::RunOptions;
use squall_scenario::scenario::SettingValue;
use std::sync::{Arc, Mutex, PoisonError};

/// How many of the operations before a fault or a failure are tried alone.
const LAST_COUNTS: [usize; 3] = [1, 4, 16];

/// When the operations of a capsule's run began, in that order.
#[derive(Default)]
pub(super) struct Timetable(Vec<Call>);

#[derive(Clone, Copy, PartialEq, Eq)]
struct Call {
    /// The number of its event.
    seq: u64,
    time: u64,
    client: usize,
    /// Its place among the client's tasks. The last reads come after those.
    task: usize,
}

struct CallSink(Arc<Mutex<Timetable>>);

impl TraceSink for CallSink {
    fn record(&mut self, event: EventLine<'_>) {
        if event.kind == "invoke"
            && let Ok(fields) = serde_json::from_str::<Value>(event.json)
            && let (Some(time), Some(client)) = (fields["t"].as_u64(), fields["client"].as_u64())
        {
            let Timetable(calls) = &mut *self.0.lock().unwrap_or_else(PoisonError::into_inner);
            let client = client as usize;
            let previous = calls.iter().rfind(|call| call.client == client);
            calls.push(Call {
                seq: event.seq,
                time,
                client,
                task: previous.map_or(0, |previous| previous.task + 1),
            });
        }
    }
}

impl Timetable {
    /// Runs the capsule once.
    pub(super) fn measure(capsule: &Capsule) -> Self {
        let timetable = Arc::new(Mutex::new(Self::default()));
        capsule.run_recorded(RunOptions::default(), Some(Box::new(CallSink(Arc::clone(&timetable)))));
        std::mem::take(&mut *timetable.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

/// Switches off the delays of threads, partial reads and their kin. They make each attempt another run.
pub(super) fn without_noise(_: &Capsule) -> Vec<Edit> {
    vec![Box::new(quieten)]
}

fn quieten(capsule: &Capsule) -> Option<Capsule> {
    const OFF: SettingValue = SettingValue::Number(0);
    let mut quiet = with_decisions(capsule, |subject| {
        // On a link, two of these topics are about messages.
        let is_of_machine = matches!(subject.scope, DecisionScope::One(_));
        !(is_of_machine && matches!(subject.topic, Topic::OwnWork | Topic::Replay | Topic::Frame))
    });
    for (at, setting, _) in capsule.scenario.settings.each(&capsule.scenario.known) {
        if setting.is_noise() {
            quiet.scenario.settings.set(at, OFF);
        }
    }
    (quiet.scenario != capsule.scenario).then_some(quiet)
}

/// Keeps only a few likely operations, each at its time. If the run has noise, each choice comes first without that.
pub(super) fn likely_operations(capsule: &Capsule, timetable: &Timetable) -> Vec<Edit> {
    let count_tasks = |client: usize| capsule.run_plan.clients.get(client).map_or(0, |it| it.tasks.len());
    let mut tasks = timetable.0.clone();
    tasks.retain(|call| call.task < count_tasks(call.client));
    let all = Arc::new(timetable.0.clone());
    let mut edits: Vec<Edit> = Vec::new();
    for kept in list_choices(capsule, &tasks, timetable) {
        let all = Arc::clone(&all);
        let keep = move |capsule: &Capsule| keep_only(capsule, &kept, &all);
        let keep_too = keep.clone();
        edits.push(Box::new(move |capsule| quieten(&keep_too(capsule))));
        edits.push(Box::new(move |capsule| Some(keep(capsule))));
    }
    edits
}

/// Returns sets of the `tasks` that may be enough for the failure, the smallest first.
fn list_choices(capsule: &Capsule, tasks: &[Call], timetable: &Timetable) -> Vec<Vec<Call>> {
    let select = |is_kept: &dyn Fn(&Call) -> bool| Vec::from_iter(tasks.iter().copied().filter(is_kept));
    let judged = capsule.outcome.judged.clone().unwrap_or_default();
    let is_named = |call: &Call| judged.operations.contains(&call.seq);
    let named = select(&is_named);
    let mut choices = vec![named.clone()];
    if let Some(first) = named.first() {
        let keys: Vec<Option<Value>> = named.iter().map(|call| find_key(capsule, call)).collect();
        let has_key = |call: &Call| keys.contains(&find_key(capsule, call));
        let end = timetable
            .0
            .iter()
            .rfind(|call| is_named(call))
            .map_or(0, |call| call.time);
        // What the first has found in its key was put there just before.
        let earlier = select(&|call| has_key(call) && call.time < first.time);
        for count in LAST_COUNTS {
            let last = &earlier[earlier.len().saturating_sub(count)..];
            choices.push(select(&|call| is_named(call) || last.contains(call)));
        }
        choices.push(select(&|call| (first.time..=end).contains(&call.time)));
        choices.push(select(&|call| has_key(call) && call.time <= end));
    } else {
        // A panic or a stall names none. It may need a little data, or an operation under way at the last fault.
        let mut onsets = capsule.run_plan.faults.iter().filter(|it| !ends_a_fault(&it.action));
        let end = onsets.next_back().map_or(u64::MAX, |fault| fault.at.0);
        for earlier in [select(&|call| call.time <= end), tasks.to_vec()] {
            choices.extend(LAST_COUNTS.map(|count| earlier[earlier.len().saturating_sub(count)..].to_vec()));
        }
    }
    let middle = tasks.get(tasks.len() / 2).map_or(0, |call| call.time);
    choices.push(select(&|call| is_named(call) || call.time >= middle));
    choices.push(select(&|call| is_named(call) || call.time < middle));
    let mut distinct: Vec<Vec<Call>> = Vec::new();
    for choice in choices {
        if choice.len() < tasks.len() && !distinct.contains(&choice) {
            distinct.push(choice);
        }
    }
    checker::sort::by_any_key(&mut distinct, Vec::len);
    distinct
}

fn find_key(capsule: &Capsule, call: &Call) -> Option<Value> {
    let operation = &capsule.run_plan.clients[call.client].tasks[call.task].operation;
    serde_json::to_value(operation).ok()?.get("key").cloned()
}

/// Removes all operations but `kept`, which begin when they did if each takes as long as it did.
fn keep_only(capsule: &Capsule, kept: &[Call], all: &[Call]) -> Capsule {
    changed(capsule, |capsule| {
        for (client, list) in capsule.run_plan.clients.iter_mut().enumerate() {
            let calls: Vec<&Call> = all.iter().filter(|call| call.client == client).collect();
            let old = std::mem::take(&mut list.tasks);
            let mut free_at = 0;
            for call in kept.iter().filter(|call| call.client == client) {
                let mut task = old[call.task].clone();
                task.pause = Duration(call.time.saturating_sub(free_at));
                list.tasks.push(task);
                // It has ended where the pause of the next began.
                if let (Some(next), Some(next_call)) = (old.get(call.task + 1), calls.get(call.task + 1)) {
                    free_at = next_call.time.saturating_sub(next.pause.0);
                }
            }
        }
    })
}
