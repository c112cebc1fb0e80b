//! Finds the input of a capsule from which a fault of a story comes, and removes it.
//!
//! A planned fault is known by its time and its place. A random one is among the capsule's decisions, which have no
//! time. So trial runs find the decision without which the run is the same up to that fault, and then lacks it.

use simulator::internal::delays::{HoldDecision, find_hold_length};
use simulator::{
    DecisionScope, DecisionSource, Endpoint, EventLine, FaultAction, Subject, Topic, TraceEvent, TraceSink,
};
use squall_engine::internal::capsule::{Capsule, Recorded, ScheduledFault};
use squall_run::run::{RunOptions, SizeLimit};
use squall_story::explain::{FaultSource, NamedFault};
use squall_story::timeline::place;
use std::sync::{Arc, Mutex, PoisonError};

/// One input of a capsule.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Input {
    /// A position among the faults of the plan.
    Fault(usize),
    /// A position among its permanent losses.
    Loss(usize),
    /// The decisions of one occasion, by its number.
    Occasion(Subject, u32),
}

/// Returns the inputs that cause `fault`, or `None` if it has none of its own.
pub(super) fn find_inputs(capsule: &Capsule, fault: &NamedFault) -> Option<Vec<Input>> {
    let mut found = vec![find_input(capsule, fault)?];
    let event = &fault.event;
    if !matches!(fault.source, FaultSource::Hold(_)) {
        return Some(found);
    }
    // A hold that is drawn for an instruction which has one already does nothing. It would now take that one's place.
    loop {
        let events = Trials { capsule, event }.run_without(&found);
        let is_alike = |it: &&Fingerprint| it.t == event.t && it.kind == event.kind && it.place == place(event);
        let lengths = events.iter().filter(is_alike).filter_map(|it| it.nanoseconds);
        let mut others = lengths.flat_map(|length| list_holds(capsule, event, Topic::Copy, length));
        let is_new = |other: &Input| !found.contains(other) && is_same_instruction(capsule, found[0], *other);
        let Some(other) = others.find(is_new) else { break };
        found.push(other);
    }
    Some(found)
}

fn is_same_instruction(capsule: &Capsule, hold: Input, other: Input) -> bool {
    let find_instruction = |input| match input {
        Input::Occasion(subject, number) => {
            let decision = HoldDecision::decode(capsule.run_plan.decisions.get(subject, number)?);
            Some((decision.tag, decision.offset))
        }
        Input::Fault(_) | Input::Loss(_) => None,
    };
    find_instruction(hold) == find_instruction(other)
}

fn find_input(capsule: &Capsule, fault: &NamedFault) -> Option<Input> {
    let event = &fault.event;
    let trials = Trials { capsule, event };
    let of_place = |topic| Some((topic, DecisionScope::One(place(event)?)));
    match &fault.source {
        FaultSource::Action { earlier } => find_action(capsule, event, *earlier),
        FaultSource::Strike(call, effect) => {
            let is_it = |it: &ScheduledFault| {
                matches!(&it.action, FaultAction::Call(strike) if strike.call == *call && strike.effect == *effect)
                    && it.at.0 <= event.t
            };
            let strikes = capsule.run_plan.faults.iter().enumerate().filter(|(_, it)| is_it(it));
            trials.choose(strikes.map(|(index, _)| Input::Fault(index)).collect())
        }
        FaultSource::Hold(length) => trials.choose(list_holds(capsule, event, Topic::Copy, *length)),
        FaultSource::Delay(length) => {
            let sites = length.map(|length| list_holds(capsule, event, Topic::Behind, length));
            let site = trials.choose(sites.unwrap_or_default());
            site.or_else(|| trials.bisect(of_place(Topic::OwnWork)?))
        }
        FaultSource::Loss(from) => {
            let link = DecisionScope::Link(*from, place(event)?);
            let mut topics = [Topic::Loss, Topic::ImpairedLoss].into_iter();
            topics.find_map(|topic| trials.bisect((topic, link)))
        }
        FaultSource::Duplicate(to) => trials.bisect((Topic::Copy, DecisionScope::Link(place(event)?, *to))),
        FaultSource::SyncError => trials.bisect(of_place(Topic::SyncError)?),
        FaultSource::BrokenConnection => trials.bisect(of_place(Topic::Link)?),
    }
}

fn find_action(capsule: &Capsule, event: &TraceEvent, earlier: usize) -> Option<Input> {
    let id = event.fields.number("id");
    let is_it = |action: &FaultAction| {
        let is_at_place = id.is_some() || action.node().map(|node| node.0) == event.node;
        is_at_place
            && action.link_id().map(|id| u64::from(id.0)) == id
            && !action.describe().is_end
            && !matches!(action, FaultAction::Call(_))
    };
    let plan = &capsule.run_plan;
    let at_once = plan.faults.iter().enumerate().filter(|(_, it)| it.at.0 == event.t);
    let faults = at_once.filter(|(_, it)| is_it(&it.action));
    let mut found = Vec::from_iter(faults.map(|(index, _)| Input::Fault(index)));
    if event.t >= capsule.scenario.time.chaos_ns {
        let losses = plan.losses.iter().enumerate().filter(|(_, action)| is_it(action));
        found.extend(losses.map(|(index, _)| Input::Loss(index)));
    }
    found.get(if id.is_some() { 0 } else { earlier }).copied()
}

/// Lists the holds or slow sites of the event's machine that last for `length` nanoseconds.
fn list_holds(capsule: &Capsule, event: &TraceEvent, topic: Topic, length: u64) -> Vec<Input> {
    let mut found = Vec::new();
    for (subject, at, value) in capsule.run_plan.decisions.iter() {
        let is_here = subject.topic == topic && Some(subject.scope) == place(event).map(DecisionScope::One);
        if is_here && find_hold_length(subject, value) == Some(length) {
            found.push(Input::Occasion(subject, at.number));
        }
    }
    found
}

/// Returns the capsule without these inputs. Its outcome is still that of the whole.
fn remove(capsule: &Capsule, inputs: &[Input]) -> Capsule {
    let mut gone = inputs.to_vec();
    for input in inputs {
        if let Input::Fault(index) = input {
            gone.extend(find_own_end(&capsule.run_plan.faults, *index).map(Input::Fault));
        }
    }
    let mut rest = capsule.clone();
    let plan = &mut rest.run_plan;
    let faults = std::mem::take(&mut plan.faults).into_iter().enumerate();
    plan.faults = Vec::from_iter(faults.filter(|it| !gone.contains(&Input::Fault(it.0))).map(|it| it.1));
    let losses = std::mem::take(&mut plan.losses).into_iter().enumerate();
    plan.losses = Vec::from_iter(losses.filter(|it| !gone.contains(&Input::Loss(it.0))).map(|it| it.1));
    Arc::make_mut(&mut plan.decisions).retain(|subject, at, _| !gone.contains(&Input::Occasion(subject, at.number)));
    rest
}

/// Returns the position of the action that ends the fault at `index`, unless it may end another fault too.
fn find_own_end(faults: &[ScheduledFault], index: usize) -> Option<usize> {
    let find_end = |fault: &ScheduledFault| fault.action.end(fault.action.node());
    let end = find_end(&faults[index])?;
    let position = index + faults[index..].iter().position(|it| it.action == end)?;
    let since_last_end = faults[..position].iter().rev().take_while(|it| it.action != end);
    let ended = since_last_end.filter(|it| find_end(it).as_ref() == Some(&end));
    (ended.count() == 1).then_some(position)
}

/// Returns the capsule without these inputs, with the outcome of its own run.
pub(super) fn leave_out(capsule: &Capsule, inputs: &[Input]) -> Capsule {
    let mut rest = remove(capsule, inputs);
    // Later decisions now fall to other occasions. As a proposal, none of them becomes a fault after the faults' end.
    let proposal = DecisionSource::Proposed(Arc::clone(&rest.run_plan.decisions));
    let options = RunOptions {
        run_plan: true,
        ..RunOptions::default()
    };
    let report = rest.run_by(&proposal, 0, options);
    rest.outcome = Recorded::of(&report);
    if let Some(used) = report.run_plan {
        rest.run_plan.decisions = used.decisions;
    }
    rest
}

/// What tells an event from its neighbours. Its number does not, as a capsule's run may number it otherwise.
#[derive(PartialEq, Eq)]
struct Fingerprint {
    t: u64,
    kind: String,
    place: Option<Endpoint>,
    message: [Option<String>; 2],
    nanoseconds: Option<u64>,
}

impl Fingerprint {
    fn of(event: &TraceEvent) -> Self {
        Self {
            t: event.t,
            kind: event.kind.to_string(),
            place: place(event),
            nanoseconds: event.fields.number("nanoseconds"),
            message: ["from", "type"].map(|field| event.fields.get(field).map(ToString::to_string)),
        }
    }
}

/// Keeps the events up to the time `until`.
struct Beginning {
    until: u64,
    events: Arc<Mutex<Vec<Fingerprint>>>,
}

impl TraceSink for Beginning {
    fn record(&mut self, line: EventLine<'_>) {
        let event = line.parsed();
        if event.t <= self.until {
            let mut events = self.events.lock().unwrap_or_else(PoisonError::into_inner);
            events.push(Fingerprint::of(&event));
        }
    }
}

/// Runs of a capsule up to the `event` of a fault.
struct Trials<'a> {
    capsule: &'a Capsule,
    event: &'a TraceEvent,
}

impl Trials<'_> {
    fn run_without(&self, inputs: &[Input]) -> Vec<Fingerprint> {
        let events = Arc::default();
        let sink = Beginning {
            until: self.event.t,
            events: Arc::clone(&events),
        };
        let options = RunOptions {
            // A trace numbers more than the events, so this is always enough.
            limit: Some(SizeLimit {
                events: self.event.seq + 100,
                per_fault: 0,
            }),
            ..RunOptions::default()
        };
        remove(self.capsule, inputs).run_recorded(options, Some(Box::new(sink)));
        std::mem::take(&mut *events.lock().unwrap_or_else(PoisonError::into_inner))
    }

    fn count_fault(&self, events: &[Fingerprint]) -> usize {
        let fault = Fingerprint::of(self.event);
        events.iter().filter(|it| **it == fault).count()
    }

    /// Returns the candidate without which the fault is gone. An earlier one would do that too, by changing all that
    /// follows it, so the one that keeps the most events is taken.
    fn choose(&self, candidates: Vec<Input>) -> Option<Input> {
        if candidates.len() < 2 {
            return candidates.first().copied();
        }
        let whole = self.run_without(&[]);
        let mut best = None;
        for candidate in candidates.into_iter().rev() {
            let events = self.run_without(&[candidate]);
            let same = count_same(&whole, &events);
            if self.count_fault(&events) < self.count_fault(&whole) && best.is_none_or(|(most, _)| same > most) {
                best = Some((same, candidate));
                if self.is_same_before(&whole, same) {
                    break;
                }
            }
        }
        best.map(|(_, candidate)| candidate)
    }

    /// Returns the occasion of this subject that decides the fault. Occasions take effect in their order, so it is the
    /// last one that the fault needs.
    fn bisect(&self, (topic, scope): (Topic, DecisionScope)) -> Option<Input> {
        let subject = Subject { topic, scope };
        let decisions = self.capsule.run_plan.decisions.iter().filter(|it| it.0 == subject);
        let mut occasions = Vec::from_iter(decisions.map(|(_, at, _)| Input::Occasion(subject, at.number)));
        occasions.dedup();
        occasions.first()?;
        let whole = self.run_without(&[]);
        let is_gone = |events: &[Fingerprint]| self.count_fault(events) < self.count_fault(&whole);
        let starts = Vec::from_iter(0..occasions.len());
        let needed = starts.partition_point(|start| is_gone(&self.run_without(&occasions[*start..])));
        let last = occasions[needed.checked_sub(1)?];
        let events = self.run_without(&[last]);
        (is_gone(&events) && self.is_same_before(&whole, count_same(&whole, &events))).then_some(last)
    }

    /// Returns whether the first `same` events of the `whole` run are all those before the instant of the fault.
    fn is_same_before(&self, whole: &[Fingerprint], same: usize) -> bool {
        whole.get(same).is_none_or(|event| event.t == self.event.t)
    }
}

fn count_same(one: &[Fingerprint], other: &[Fingerprint]) -> usize {
    one.iter().zip(other).take_while(|(one, other)| one == other).count()
}
