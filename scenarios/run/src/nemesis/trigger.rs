//! Faults that start or end when a situation is reached. A triggered fault behaves like one planned for that moment.
//!
//! This module decides which actions are due and when. The watchers detect situations and cues, and the run's driver
//! applies the actions. Each trigger draws from its own stream.
//!
//! A situation is a state of the cluster, such as a split vote. A cue is an event that shows in any system, such as a
//! restart or a message of some kind.

use super::cues::is_same_kind;
use super::exclusive::Exclusive;
use super::lasting::Lasting;
use super::until::{ActiveFault, Awaited, Until, find_expiry};
use super::{FaultOrigin, Planner, Sign, depends_on_run, find_stream};
use crate::run_plan;
use crate::situations::{Situation, Watcher};
use litemap::LiteMap;
use simulator::{FaultAction, NodeId, Ratio, Stream, Time};
use squall_scenario::parameters::Parameters;
use squall_scenario::scenario::{Cue, Fault, FaultKind, Scenario, Target, Trigger, When};
use std::collections::BTreeMap;

/// The first cut ID for triggered faults, well clear of the IDs of planned faults.
const FIRST_CUT: u32 = 1 << 24;

/// A fault action queued during the run, typically in response to a situation.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PendingAction {
    /// The action to apply.
    pub action: FaultAction,
    /// The index of its `[[fault]]` in the scenario.
    pub fault: usize,
    /// The origin for effect tracking, or `None` if the action ends a fault.
    pub origin: Option<FaultOrigin>,
    /// The situation that triggered the action, or `None` if its time was known in advance.
    pub situation: Option<Situation>,
    /// The number of events at the same instant that run first.
    pub after: u64,
}

/// The faults of a run that wait for situations, and their pending actions.
#[derive(Clone)]
pub struct Triggers<'a> {
    planner: Planner<'a>,
    armed: Vec<Armed>,
    /// The places in `armed` by what they wait for. A cue may come with every message, and an `Armed` is large.
    waiting: Vec<(Awaited, Vec<usize>)>,
    /// For each `[[fault]]`, the situation that ends it, if any.
    until: Vec<Option<Until>>,
    active: Vec<ActiveFault>,
    exclusive: Exclusive,
    /// Decides how long faults outlast their `until`.
    linger_stream: Stream,
    /// When the fault phase ends.
    end: Time,
    /// The pending actions, ordered by time and then by draw order.
    queue: BTreeMap<(Time, u64), PendingAction>,
    /// The second part of the next key in `queue`.
    next_ticket: u64,
    /// Present until the majority of `time.heal_majority` is healed.
    lasting: Option<Lasting>,
}

/// A fault that waits for a situation or a cue.
#[derive(Clone)]
struct Armed {
    fault: usize,
    awaited: Awaited,
    trigger: Trigger,
    kind: FaultKind,
    /// How often the trigger has fired. At a cue about messages each kind has its own count, so that a frequent kind
    /// does not use up the limit.
    fired: Vec<(Option<&'static str>, u32)>,
    stream: Stream,
    /// The number of that stream.
    stream_number: u64,
}

impl Armed {
    /// Returns the count for this kind of message, or for no message.
    fn count_fired(&mut self, message: Option<&'static str>) -> &mut u32 {
        let is_same = |other: Option<&str>| match (other, message) {
            (Some(other), Some(message)) => is_same_kind(other, message),
            (other, message) => other == message,
        };
        let known = self.fired.iter().position(|(other, _)| is_same(*other));
        let place = known.unwrap_or_else(|| {
            self.fired.push((message, 0));
            self.fired.len() - 1
        });
        &mut self.fired[place].1
    }
}

fn group_by_awaited(armed: &[Armed]) -> Vec<(Awaited, Vec<usize>)> {
    let mut groups: Vec<(Awaited, Vec<usize>)> = Vec::new();
    for (place, armed) in armed.iter().enumerate() {
        match groups.iter_mut().find(|(awaited, _)| *awaited == armed.awaited) {
            Some((_, places)) => places.push(place),
            None => groups.push((armed.awaited, vec![place])),
        }
    }
    groups
}

/// Arms those of `faults` that wait for a situation. They are numbered from `first`.
fn arm(faults: &[Fault], first: usize, seed: u64) -> Vec<Armed> {
    let mut armed = Vec::new();
    for (number, fault) in (first..).zip(faults) {
        if let When::Reached(trigger) = fault.when
            && let Some(awaited) = Awaited::from_name(trigger.situation)
        {
            armed.push(Armed {
                fault: number,
                awaited,
                trigger,
                kind: fault.kind,
                fired: Vec::new(),
                stream: Stream::new(seed, "trigger", find_stream(fault, number)),
                stream_number: find_stream(fault, number),
            });
        }
    }
    armed
}

impl<'a> Triggers<'a> {
    /// Creates the triggers of one run and registers their situations with `watcher`.
    pub fn new(scenario: &Scenario, draw: &'a Parameters, seed: u64, watcher: &mut Watcher) -> Self {
        let mut planner = Planner::new(scenario, draw, seed);
        // A new planner begins with each clock's baseline drift, which the world's own plan already has.
        planner.plan.clear();
        planner.next_cut = FIRST_CUT;
        let armed = arm(&scenario.faults, 0, seed);
        let exclusive = (0..scenario.faults.len()).filter(|fault| scenario.faults[*fault].is_exclusive);
        let mut triggers = Self {
            planner,
            waiting: group_by_awaited(&armed),
            armed,
            until: scenario.faults.iter().map(Until::of).collect(),
            active: Vec::new(),
            exclusive: Exclusive::new(exclusive.collect()),
            linger_stream: Stream::new(seed, "linger", 0),
            end: Time(scenario.time.chaos_ns),
            queue: BTreeMap::new(),
            next_ticket: 0,
            lasting: Lasting::of(scenario),
        };
        if let Some(lasting) = triggers.lasting {
            // It holds the place of the healing, whose actions depend on the run. Its ticket is the first, so that it
            // precedes the end of any fault at the same instant.
            let healing = PendingAction {
                action: FaultAction::Heal,
                fault: scenario.faults.len(),
                origin: None,
                situation: None,
                after: 0,
            };
            triggers.queue.insert((lasting.from, 0), healing);
            triggers.next_ticket = 1;
        }
        for (number, fault) in scenario.faults.iter().enumerate() {
            // Such a fault is queued here and not in the world even if it is timed, so that its end can be moved.
            if depends_on_run(fault) {
                triggers.planner.plan_fault_number(number, fault, seed, triggers.end);
                triggers.take_planned(number, None);
            }
        }
        triggers.subscribe(watcher);
        triggers
    }

    fn list_awaited(&self) -> impl Iterator<Item = Awaited> {
        let starts = self.armed.iter().map(|armed| armed.awaited);
        starts.chain(self.until.iter().flatten().map(|until| until.awaited))
    }

    fn subscribe(&self, watcher: &mut Watcher) {
        let situations = self.list_awaited().filter_map(Awaited::situation);
        for situation in situations {
            watcher.want(situation);
        }
    }

    /// Returns the cues that faults wait for.
    pub(crate) fn list_cues(&self) -> Vec<Cue> {
        self.list_awaited().filter_map(Awaited::cue).collect()
    }

    /// Returns the name of the situation or cue that set off an action, if one did.
    pub(crate) fn name_cause(&self, action: &PendingAction) -> Option<&'static str> {
        let armed = self.armed.iter().find(|armed| armed.fault == action.fault);
        let cue = armed
            .filter(|_| action.origin.is_some())
            .and_then(|armed| armed.awaited.cue());
        action.situation.map(Situation::name).or_else(|| cue.map(Cue::name))
    }

    /// Moves the planner's actions for `fault` into the pending queue.
    fn take_planned(&mut self, fault: usize, situation: Option<Situation>) {
        for (planned, origin) in self.planner.plan.drain(..) {
            let pending = PendingAction {
                action: planned.action,
                fault,
                origin,
                situation,
                after: 0,
            };
            self.queue.insert((planned.at, self.next_ticket), pending);
            self.next_ticket += 1;
        }
    }

    /// Draws from `seed` from now on, and replaces the faults of the previous branch with `faults`.
    pub fn branch(&mut self, scenario: &Scenario, seed: u64, faults: &[Fault], watcher: &mut Watcher) {
        // A branch is a moment at which a search makes the run leave its seed. Its faults are numbered after the
        // scenario's.
        let first = scenario.faults.len();
        self.armed.retain(|armed| armed.fault < first);
        for armed in &mut self.armed {
            armed.stream = Stream::new(seed, "trigger", armed.stream_number);
        }
        self.armed.extend(arm(faults, first, seed));
        self.waiting = group_by_awaited(&self.armed);
        self.linger_stream = Stream::new(seed, "linger", 0);
        self.subscribe(watcher);
        for (number, fault) in (first..).zip(faults) {
            self.planner.plan_fault_number(number, fault, seed, self.end);
            self.take_planned(number, None);
        }
    }

    /// Creates a queue that replays the given faults, with no armed triggers.
    pub fn given<'b>(
        scenario: &Scenario,
        draw: &'a Parameters,
        faults: impl Iterator<Item = &'b run_plan::ScheduledFault>,
    ) -> Self {
        Self::replay(scenario, draw, &faults.collect::<Vec<_>>())
    }

    /// The part of [`given`](Self::given) that is not generic, and so is compiled only once.
    fn replay(scenario: &Scenario, draw: &'a Parameters, faults: &[&run_plan::ScheduledFault]) -> Self {
        let mut queue = BTreeMap::new();
        for (number, given) in faults.iter().enumerate() {
            let pending = PendingAction {
                action: given.action.clone(),
                fault: number,
                origin: None,
                situation: None,
                after: given.after,
            };
            queue.insert((given.at, number as u64), pending);
        }
        // With no triggers, nothing that these streams draw is used, so any seed will do.
        Self {
            planner: Planner::new(scenario, draw, 0),
            armed: Vec::new(),
            waiting: Vec::new(),
            until: Vec::new(),
            active: Vec::new(),
            exclusive: Exclusive::default(),
            linger_stream: Stream::new(0, "linger", 0),
            end: Time(scenario.time.chaos_ns),
            queue,
            next_ticket: 0,
            lasting: None,
        }
    }

    /// Returns whether `pending` stands for the healing of a majority. If so, no fault begins or ends any more.
    pub(crate) fn stop_for_healing(&mut self, pending: &PendingAction) -> bool {
        if pending.action != FaultAction::Heal || self.lasting.take().is_none() {
            return false;
        }
        self.armed.clear();
        self.waiting.clear();
        self.active.clear();
        self.queue.clear();
        true
    }

    /// Prolongs a fault that begins `now`, if it would still be on when a majority is healed.
    pub(crate) fn prolong(&self, now: Time, action: &mut FaultAction) {
        if let Some(lasting) = self.lasting {
            lasting.keep_on(now, action);
        }
    }

    /// Handles a situation being reached. `node` is the node on which it was observed, if any.
    pub fn reached(&mut self, now: Time, situation: Situation, node: Option<u32>) {
        self.react(now, Awaited::Situation(situation), node, None);
    }

    /// Handles an occurrence of a cue.
    pub(crate) fn take_sign(&mut self, now: Time, sign: Sign) {
        self.react(now, Awaited::Cue(sign.cue), Some(sign.node.0.into()), sign.kind);
    }

    /// Ends and starts the faults that wait for `awaited`. `message` is the kind of message that it is about, if any.
    fn react(&mut self, now: Time, awaited: Awaited, node: Option<u32>, message: Option<&'static str>) {
        if self.active.iter().any(|active| active.is_ended_by(awaited, node)) {
            self.end_until(now, awaited, node);
        }
        let Some(group) = self.waiting.iter().position(|(other, _)| *other == awaited) else {
            return;
        };
        let mut has_exclusive_fired = false;
        for place in 0..self.waiting[group].1.len() {
            let armed = &mut self.armed[self.waiting[group].1[place]];
            // Another process may have a situation of the same name. On other nodes, it must not use up the limit.
            if let FaultKind::HoldThread {
                target: Target::Process { nodes, .. },
                ..
            } = armed.kind
                && node.is_some_and(|node| !nodes.contains(node))
            {
                continue;
            }
            let is_exclusive = self.exclusive.contains(armed.fault);
            if is_exclusive && has_exclusive_fired || self.exclusive.is_repeat(armed.fault, node) {
                continue;
            }
            let probability = Ratio::from_ppm(armed.trigger.probability_ppm);
            if *armed.count_fired(message) >= armed.trigger.limit || !armed.stream.chance(probability) {
                continue;
            }
            *armed.count_fired(message) += 1;
            let after = armed.trigger.after;
            let at = now + simulator::Duration(armed.stream.range(after.min_ns, after.max_ns));
            let mut kind = match (armed.kind.target(), node) {
                (Some(Target::Observed), Some(node)) => armed.kind.aimed(Target::Node(node)),
                _ => armed.kind,
            };
            // A hold keeps messages back. If it names no kind of message, it takes the kind that triggered it. Messages
            // are held on arrival, so it can still catch that very message.
            if let FaultKind::Hold { message: held, .. } = &mut kind {
                *held = held.or(message);
            }
            // The planner borrows this trigger's stream, so that its draws shift no other fault.
            std::mem::swap(&mut self.planner.stream, &mut armed.stream);
            self.planner.origin = Some(armed.fault);
            self.planner.observed = node;
            self.planner.plan_injection(at, &kind, self.end);
            self.planner.observed = None;
            std::mem::swap(&mut self.planner.stream, &mut armed.stream);
            let fault = armed.fault;
            if is_exclusive {
                has_exclusive_fired = true;
                self.exclusive.note_triggered(fault, node);
                // A fault that still waits for its delay was aimed at a state of affairs that is over.
                while let Some(key) = self.find_waiting_exclusive() {
                    self.cancel(key);
                }
            }
            self.take_planned(fault, awaited.situation());
        }
    }

    /// Returns the key in `queue` of the start of an exclusive fault that has been triggered, and has not begun yet.
    fn find_waiting_exclusive(&self) -> Option<(Time, u64)> {
        let mut starts = self.queue.iter().filter(|(_, pending)| self.starts_exclusive(pending));
        let waiting = starts.find(|(_, pending)| !self.is_timed(pending.fault));
        waiting.map(|(key, _)| *key)
    }

    pub(crate) fn starts_exclusive(&self, pending: &PendingAction) -> bool {
        pending.origin.is_some() && self.exclusive.contains(pending.fault)
    }

    fn is_timed(&self, fault: usize) -> bool {
        self.armed.iter().all(|armed| armed.fault != fault)
    }

    /// Removes the start of an exclusive fault from the queue, together with its end.
    fn cancel(&mut self, key: (Time, u64)) {
        if let Some(end) = self.queue.remove(&key).and_then(|start| start.action.end(None)) {
            self.queue.retain(|_, pending| pending.action != end);
        }
    }

    /// Moves an action that ends a fault forward to `now`.
    fn bring_forward(&mut self, end: &FaultAction, now: Time) {
        let planned = self.queue.iter().find(|(_, pending)| pending.action == *end);
        let key = planned.map(|(key, _)| *key);
        if let Some(pending) = key.and_then(|key| self.queue.remove(&key)) {
            self.queue.insert((now, self.next_ticket), pending);
            self.next_ticket += 1;
        }
    }

    /// Records that an action was applied. `node` is the node that it hit, if any.
    pub fn applied(&mut self, now: Time, fault: usize, action: &FaultAction, node: Option<NodeId>) {
        if self.exclusive.contains(fault) {
            for end in self.exclusive.note_applied(now, fault, action) {
                self.bring_forward(&end, now);
            }
        }
        // Once the plan has ended a fault, a situation must not end it again.
        // The same goes for one that has expired on its own.
        self.active
            .retain(|active| active.end != *action && active.over.is_none_or(|over| over > now));
        let Some(until) = self.until.get(fault).copied().flatten() else {
            return;
        };
        self.active.extend(action.end(node).map(|end| ActiveFault {
            fault,
            until,
            only_on: node.filter(|_| until.is_on_target),
            end,
            over: find_expiry(action, now),
        }));
    }

    /// Returns `action` unchanged, unless it ends the only drift of a clock early. That becomes an action which sets
    /// the clock to its baseline rate for good.
    pub(crate) fn resolve(&self, action: &FaultAction, count_drifts: impl Fn(NodeId) -> usize) -> FaultAction {
        let FaultAction::ClockDrift { target, lasts, .. } = *action else {
            return action.clone();
        };
        // A drift of zero duration stands for an early end. In a replay `until` is empty, and no action is changed.
        let is_early_end = lasts == Some(simulator::Duration::ZERO) && !self.until.is_empty();
        match target {
            simulator::Target::Node(node) if is_early_end && count_drifts(node) <= 1 => FaultAction::ClockDrift {
                target,
                ppm: self.planner.rates[node.index()],
                lasts: None,
            },
            _ => action.clone(),
        }
    }

    /// Ends the active faults that last until `awaited`: now, or after a random delay if they have a `linger`.
    #[inline(never)]
    fn end_until(&mut self, now: Time, awaited: Awaited, node: Option<u32>) {
        // Forget the faults that have already expired on their own.
        self.active.retain(|active| active.over.is_none_or(|over| over > now));
        let ended = self.active.extract_if(.., |active| active.is_ended_by(awaited, node));
        // The nodes of a group come back together, so their fault draws only once.
        let mut lingering_groups: LiteMap<usize, Time> = LiteMap::new();
        for ActiveFault {
            fault,
            end,
            over,
            until,
            ..
        } in ended
        {
            let mut at = now;
            if let Some(linger) = until.linger {
                at = match lingering_groups.get(&fault) {
                    Some(drawn) => *drawn,
                    None => now + simulator::Duration(self.linger_stream.range(linger.min_ns, linger.max_ns)),
                };
                if !until.group.is_empty() {
                    lingering_groups.insert(fault, at);
                }
                let planned = self.queue.iter().find(|(_, pending)| pending.action == end);
                let regular_end = over.or(planned.map(|((due, _), _)| *due));
                // If the fault's own duration runs out before the delay does, that end stands.
                if regular_end.is_some_and(|regular_end| regular_end <= at) {
                    continue;
                }
            }
            // The early end replaces the planned one.
            self.queue.retain(|_, pending| pending.action != end);
            let pending = PendingAction {
                action: end,
                fault,
                origin: None,
                situation: awaited.situation(),
                after: 0,
            };
            self.queue.insert((at, self.next_ticket), pending);
            self.next_ticket += 1;
        }
    }

    /// Returns the time at which the next action is due.
    #[inline(always)]
    pub fn next(&self) -> Option<Time> {
        self.queue.first_key_value().map(|((at, _), _)| *at)
    }

    /// Pops the next action if it is due, given that `events` events have already run at `now`.
    pub fn due(&mut self, now: Time, events: u64) -> Option<PendingAction> {
        loop {
            let (&(at, ticket), pending) = self.queue.first_key_value()?;
            let is_due = at < now || at == now && pending.after <= events;
            if !is_due {
                return None;
            }
            if !self.must_give_way(pending, now) {
                return self.queue.remove(&(at, ticket));
            }
            self.cancel((at, ticket));
        }
    }

    /// Returns whether an action starts a timed exclusive fault during the turn of another. A triggered fault has a
    /// reason for its moment, and a timed one only fills the gaps.
    fn must_give_way(&self, pending: &PendingAction, now: Time) -> bool {
        if !self.starts_exclusive(pending) || !self.is_timed(pending.fault) {
            return false;
        }
        let ends = self.exclusive.list_rival_ends(pending.fault, now);
        // A rival that ends at this very time is no obstacle, even if its end comes later in the queue.
        let mut later = self.queue.iter().filter(|((at, _), _)| *at > now);
        later.any(|(_, other)| ends.contains(&other.action)) || self.find_waiting_exclusive().is_some()
    }
}
