//! Queries about the events up to the explained moment. A *row* is the index of an event, and a *lane* that of a node
//! or a client. A *step* is a trigger, its *root*, with all that a node did in response.

use super::Scene;
use super::ingredients::Ingredient;
use super::phrases::{carried, is_message, span};
use super::steps::is_from_leader;
use crate::chronicle::Event;
use crate::timeline::Row;
use crate::timeline::state::NodeState;
use simulator::internal::fault::{Description, Hazard};
use std::ops::Range;

/// A trace up to and including one event.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Past<'s> {
    /// The whole trace.
    pub scene: &'s Scene<'s>,
    /// The last event that counts.
    pub focus: Row,
}

impl<'s> Past<'s> {
    /// Returns the past of another event.
    pub(crate) fn until(self, focus: Row) -> Self {
        Self { focus, ..self }
    }

    /// Returns whether the failure is about this topic.
    pub(crate) fn is_about(self, ingredient: Ingredient) -> bool {
        self.scene.steps.ingredients.contains(&ingredient)
    }

    /// Returns whether the explained step is the one at which the run failed.
    pub(crate) fn is_failure(self) -> bool {
        let root = |row| self.scene.steps.root(row);
        self.scene.timeline.failed() && self.scene.focus().map(root) == Some(root(self.focus))
    }

    pub(crate) fn event(self, row: Row) -> &'s Event {
        &self.scene.timeline.events[row]
    }

    /// Returns the first event of each step, in order.
    pub(crate) fn roots(self) -> impl DoubleEndedIterator<Item = Row> {
        (0..=self.focus).filter(move |row| self.scene.steps.root(*row) == *row)
    }

    pub(crate) fn nodes(self) -> Range<usize> {
        0..self.scene.lives.len()
    }

    pub(crate) fn name(self, lane: usize) -> String {
        self.scene.timeline.name_lane(lane)
    }

    pub(crate) fn state(self, node: usize) -> NodeState {
        self.scene.state(node, self.focus)
    }

    /// Returns the node where an event happened.
    pub(crate) fn node_of(self, row: Row) -> Option<usize> {
        let lane = self.scene.timeline.lane_of(self.event(row));
        lane.filter(|lane| self.nodes().contains(lane))
    }

    /// Returns whether an event is a node's message to a client.
    pub(crate) fn is_answer(self, row: Row) -> bool {
        let is_to_client = || self.peer_of(row).is_some_and(|lane| !self.nodes().contains(&lane));
        self.event(row).kind == "send" && is_to_client()
    }

    /// Returns the explained step or, if that is a response's arrival, the step that sent the response.
    pub(crate) fn deciding_step(self) -> Row {
        let root = self.scene.steps.root(self.focus);
        match self.scene.timeline.cause(root) {
            Some(sent) if self.event(root).kind == "response" => self.scene.steps.root(sent),
            _ => root,
        }
    }

    /// Returns the kind of an event's message.
    pub(crate) fn name_kind(self, row: Row) -> String {
        super::phrases::name_type(self.event(row))
    }

    /// Returns whether an event's message is a packet that TCP has sent again.
    pub(crate) fn is_resent(self, row: Row) -> bool {
        self.event(row)
            .fields
            .value("message")
            .is_some_and(|message| message["resent"] == true)
    }

    /// Returns the lane at the other end of a message.
    pub(crate) fn peer_of(self, row: Row) -> Option<usize> {
        self.scene.timeline.peer_of(self.event(row))
    }

    /// Formats the time since an event.
    pub(crate) fn age(self, row: Row) -> String {
        span(self.event(self.focus).t.saturating_sub(self.event(row).t))
    }

    /// Says how long ago an event happened.
    pub(crate) fn ago(self, row: Row) -> String {
        if self.event(row).t == self.event(self.focus).t {
            return "just now".to_owned();
        }
        format!("{} ago", self.age(row))
    }

    /// Returns a node's events of these kinds, latest first.
    pub(crate) fn latest(self, node: usize, kinds: &'static [&'static str]) -> impl Iterator<Item = Row> {
        let fits = move |row: &Row| kinds.contains(&&*self.event(*row).kind) && self.node_of(*row) == Some(node);
        (0..=self.focus).rev().filter(fits)
    }

    /// Returns a node's events of these kinds since it last stopped, latest first.
    pub(crate) fn since_start(self, node: usize, kinds: &'static [&'static str]) -> impl Iterator<Item = Row> {
        let stopped = self.latest(node, &["crash", "exit"]).next();
        self.latest(node, kinds).take_while(move |row| Some(*row) > stopped)
    }

    /// Returns the last arrival of a leader's message since the node started.
    pub(crate) fn last_from_leader(self, node: usize) -> Option<Row> {
        self.since_start(node, &["deliver"])
            .find(|row| is_from_leader(self.event(*row)))
    }

    /// Returns the arrivals of a peer's messages at a node, latest first.
    pub(crate) fn received(self, node: usize, peer: usize) -> impl Iterator<Item = Row> {
        let arrivals = self.since_start(node, &["deliver"]);
        arrivals.filter(move |row| self.peer_of(*row) == Some(peer))
    }

    /// Returns the highest number at the JSON `pointer` in a peer's acknowledgements of a node's current term, and the
    /// first arrival that carried it.
    pub(crate) fn highest_ack(self, node: usize, peer: usize, pointer: &str) -> Option<(u64, Row)> {
        self.received(node, peer)
            .filter(|row| is_message(self.event(*row), &["append-accepted"]))
            .filter(|row| carried(self.event(*row), "/term") == Some(self.state(node).term))
            .filter_map(|row| Some((carried(self.event(row), pointer)?, row)))
            .max_by_key(|(number, _)| *number)
    }

    /// Returns the arrivals and losses of messages between two nodes, latest first.
    pub(crate) fn exchange(self, one: usize, other: usize) -> impl Iterator<Item = Row> {
        (0..=self.focus).rev().filter(move |row| {
            matches!(&*self.event(*row).kind, "deliver" | "drop")
                && [Some((one, other)), Some((other, one))].contains(&self.node_of(*row).zip(self.peer_of(*row)))
        })
    }

    /// Returns a step, the fate of the messages that it sent, and the fate of the immediate replies.
    pub(crate) fn round_trips(self, root: Row) -> impl Iterator<Item = Row> {
        let with_replies = move |arrival| self.outcomes(arrival).chain([arrival]);
        self.outcomes(root).flat_map(with_replies).chain([root])
    }

    /// Returns the arrivals and losses of the messages that a step sent.
    fn outcomes(self, root: Row) -> impl Iterator<Item = Row> {
        (root..=self.focus).filter(move |row| {
            let sender = self.scene.timeline.cause(*row).map(|sent| self.scene.steps.root(sent));
            matches!(&*self.event(*row).kind, "deliver" | "drop") && sender == Some(root)
        })
    }

    /// Returns the node of the explained step if it led when the step began, else the leader with the highest term.
    pub(crate) fn leader(self) -> Option<usize> {
        let before = self.until(self.scene.steps.root(self.focus));
        let own = self.node_of(self.focus).filter(|node| before.state(*node).leads());
        let leaders = self.nodes().filter(|node| self.state(*node).leads());
        own.or_else(|| leaders.max_by_key(|node| self.state(*node).term))
    }

    /// If a node leads, returns the event with which its unbroken leadership of this epoch began.
    pub(crate) fn find_election(self, node: usize) -> Option<Row> {
        let epoch = self.state(node).epoch();
        let states = self.scene.lives[node].states_until(self.focus).rev();
        let (row, _) = states
            .take_while(|(_, then)| then.leads() && then.epoch() == epoch)
            .last()?;
        Some(row)
    }

    /// Returns the drift of a node's clock in parts per million. Drift ends when all faults end.
    pub(crate) fn drift(self, node: usize) -> i64 {
        let healed = (0..=self.focus).rfind(|row| self.event(*row).kind == "heal");
        let mut changes = self.latest(node, &["clock"]).take_while(|row| Some(*row) > healed);
        let ppm = changes.find_map(|row| self.event(row).fields.value("ppm")?.as_i64());
        ppm.unwrap_or(0)
    }

    /// Returns whether a node's clock is frozen.
    pub(crate) fn is_frozen(self, node: usize) -> bool {
        let healed = (0..=self.focus).rfind(|row| self.event(*row).kind == "heal");
        let changes = self.latest(node, &["clock"]).take_while(|row| Some(*row) > healed);
        let mut actions = changes.filter_map(|row| self.event(row).fields.text("action"));
        let stops = |action: &str| Description::find(action).is_some_and(|it| it.hazard == Some(Hazard::ClockStop));
        let last = actions.find(|action| stops(action) || action == "clock-thaw");
        last.is_some_and(|action| stops(&action))
    }

    /// Returns the reading of a node's clock, extrapolated from its last timer, unless a fault may have changed the
    /// clock since.
    pub(crate) fn local_time(self, node: usize) -> Option<u64> {
        let timer = self.since_start(node, &["timer", "clock"]).next()?;
        let local = self.event(timer).fields.number("local")?;
        let is_healed_since = (timer..=self.focus).any(|row| self.event(row).kind == "heal");
        if is_healed_since || self.is_frozen(node) {
            return None;
        }
        let elapsed = i128::from(self.event(self.focus).t.saturating_sub(self.event(timer).t));
        u64::try_from(i128::from(local) + elapsed + elapsed * i128::from(self.drift(node)) / 1_000_000).ok()
    }
}

/// Events that the story must include, and remarks that sum them up.
#[derive(Debug, Default)]
pub(crate) struct Evidence {
    /// The events, in any order.
    pub events: Vec<Row>,
    /// The remarks, in the order they are shown.
    pub remarks: Vec<String>,
}

impl Evidence {
    pub(crate) fn new(events: impl IntoIterator<Item = Row>, remark: Option<String>) -> Self {
        Self {
            events: events.into_iter().collect(),
            remarks: remark.into_iter().collect(),
        }
    }

    pub(crate) fn add(&mut self, more: impl IntoIterator<Item = Self>) {
        for one in more {
            self.events.extend(one.events);
            self.remarks.extend(one.remarks);
        }
    }
}
