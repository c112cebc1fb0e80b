//! Multi-decree Paxos: Leslie Lamport, "Paxos Made Simple" (2001). Every node is a proposer, an acceptor and a learner.
//!
//! The state machine applies the chosen values in slot order. A proposer that hears from no other prepares a ballot for
//! all slots from its first unknown one (phase 1, section 2.2), adopts the values reported by a majority of acceptors,
//! and fills the gaps with no-ops (section 3). It is then the distinguished proposer until another prepares a higher
//! ballot. A value is chosen when a majority accepts it in one ballot. Safety does not depend on clocks.

use super::mutants::Mutant;
use serde::{Deserialize, Serialize};
use squall::prelude::*;
use std::collections::BTreeMap;
use std::fmt;

/// A ballot number. Node `i` of `n` uses numbers equal to `i` modulo `n`, so they are unique. 0 is below all.
pub type Ballot = u64;
/// The 1-based number of a decree.
pub type Slot = u64;

/// The content of a slot.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Value {
    /// Fills a gap.
    NoOp,
    /// A client's command.
    Command(Command),
}

impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NoOp => write!(f, "a no-op"),
            Self::Command(Command { session, sequence, .. }) => write!(f, "operation {sequence} of c{session}"),
        }
    }
}

/// The last proposal that an acceptor accepted in a slot.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Vote {
    pub ballot: Ballot,
    pub value: Value,
}

#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Message {
    /// Phase 1a: asks for a promise to ignore lower ballots, and for the votes from slot `first` on.
    Prepare { ballot: Ballot, first: Slot },
    /// Phase 1b: the promise, with the acceptor's votes.
    Promise {
        ballot: Ballot,
        accepted: BTreeMap<Slot, Vote>,
    },
    /// Phase 2a: asks an acceptor to accept a value.
    Accept { ballot: Ballot, slot: Slot, value: Value },
    /// Phase 2b: confirms the acceptance.
    Accepted { ballot: Ballot, slot: Slot },
    /// Refuses a ballot below `promised`.
    Refused { promised: Ballot },
    /// The distinguished proposer's heartbeat. All slots before `first` are chosen.
    Present { ballot: Ballot, first: Slot },
    /// Requests the chosen values from slot `first` on.
    Ask { first: Slot },
    /// The chosen values from slot `first` on.
    Chosen { first: Slot, values: Vec<Value> },
}

#[derive(Clone, Debug, Serialize)]
#[serde(rename = "response", untagged)]
pub enum Response {
    Reply {
        sequence: u64,
        reply: Reply,
    },
    /// Redirects the client to the proposer, if one is known.
    Elsewhere {
        sequence: u64,
        proposer: Option<u16>,
    },
}

impl Payload for Message {}
impl Payload for Response {}

/// A durable record, replayed at boot.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Record {
    Promised(Ballot),
    Accepted(Slot, Vote),
    Chosen(Slot, Value),
}

#[derive(Clone, Debug)]
pub struct NodeConfig {
    /// The number of nodes.
    pub nodes: u16,
    pub mutant: Option<Mutant>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Timer {
    /// No proposer has been heard from.
    Silence,
    /// Retransmit unanswered messages.
    Again,
}

const RETRANSMIT_INTERVAL: Duration = Duration::from_millis(70);
/// The minimum and maximum wait for a distinguished proposer before a node starts its own ballot.
pub const SILENCE_MS: (u64, u64) = (250, 500);
/// The maximum number of chosen values per message.
const CHOSEN_MAX: usize = 64;

/// The state of a node's proposer.
#[derive(Clone, Debug, Serialize)]
enum Proposer {
    Idle,
    /// Phase 1 of `ballot`.
    Preparing {
        first: Slot,
        promises: BTreeMap<NodeId, BTreeMap<Slot, Vote>>,
    },
    /// Phase 2, for one slot after another.
    Distinguished {
        proposals: BTreeMap<Slot, Proposal>,
        next: Slot,
    },
}

#[derive(Clone, Debug, Serialize)]
struct Proposal {
    value: Value,
    accepted_by: Vec<NodeId>,
}

#[derive(Clone, Debug, Serialize)]
pub struct Node {
    #[serde(skip)]
    config: NodeConfig,
    #[serde(skip)]
    id: NodeId,
    #[serde(skip)]
    disk: Records<Record>,
    /// Messages that may be sent only once the preceding writes are durable.
    #[serde(skip)]
    outbox: Vec<(SyncToken, NodeId, Message)>,
    #[serde(skip)]
    timers: Timers<Timer>,

    /// Acceptor state: the highest promised ballot, and the last vote in each slot.
    promised: Ballot,
    accepted: BTreeMap<Slot, Vote>,

    proposer: Proposer,
    /// This proposer's ballot, the highest ballot seen, and the presumed distinguished proposer.
    ballot: Ballot,
    highest: Ballot,
    distinguished: Option<NodeId>,

    /// Learner state: the chosen values, and the first unapplied slot.
    chosen: BTreeMap<Slot, Value>,
    next: Slot,
    store: Store,
    /// The pending sequence number and waiting client of each session.
    waiting: BTreeMap<u32, (u64, ClientId)>,
    #[serde(skip)]
    events: Vec<Event>,
    #[serde(skip)]
    applied: Vec<(Slot, u32, u64)>,
}

/// A situation that occurs only in some runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Event {
    GapFilled,
    TakenOver,
    Outbid,
}

type Ctx<'a> = Context<'a, Node>;

impl Process for Node {
    type Config = NodeConfig;
    type Message = Message;
    type Request = Command;
    type Response = Response;

    fn boot(config: &NodeConfig, image: &DiskImage<'_>, ctx: &mut Ctx<'_>) -> Self {
        let (disk, records) = Records::recover(image);
        let mut node = Self {
            config: config.clone(),
            id: ctx.id(),
            disk,
            outbox: Vec::new(),
            timers: Timers::default(),
            promised: 0,
            accepted: BTreeMap::new(),
            proposer: Proposer::Idle,
            ballot: 0,
            highest: 0,
            distinguished: None,
            chosen: BTreeMap::new(),
            next: 1,
            store: Store::default(),
            waiting: BTreeMap::new(),
            events: Vec::new(),
            applied: Vec::new(),
        };
        for record in records {
            match record {
                Record::Promised(ballot) => node.promised = ballot,
                Record::Accepted(slot, vote) => {
                    // Accepting in a ballot implies promising it.
                    node.promised = node.promised.max(vote.ballot);
                    node.accepted.insert(slot, vote);
                }
                Record::Chosen(slot, value) => _ = node.chosen.insert(slot, value),
            }
        }
        node.highest = node.promised;
        if node.is(Mutant::PromiseForgotten) {
            node.promised = 0;
        }
        node.carry_out(ctx);
        node.wait_for_proposer(ctx);
        node.timers.arm(ctx);
        node
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Ctx<'_>) {
        match message {
            Message::Prepare { ballot, first } => self.prepare(from, ballot, first, ctx),
            Message::Promise { ballot, accepted } => self.promise(from, ballot, accepted, ctx),
            Message::Accept { ballot, slot, value } => self.accept(from, ballot, slot, value, ctx),
            Message::Accepted { ballot, slot } => self.accepted(from, ballot, slot, ctx),
            Message::Refused { promised } => self.hear_of(promised),
            Message::Present { ballot, first } => {
                self.hear_of(ballot);
                match ballot < self.promised {
                    true => ctx.send(
                        from,
                        Message::Refused {
                            promised: self.promised,
                        },
                    ),
                    false => {
                        self.distinguished = Some(from);
                        self.wait_for_proposer(ctx);
                    }
                }
                if first > self.next {
                    ctx.send(from, Message::Ask { first: self.next });
                }
            }
            Message::Ask { first } => {
                let known = (first..).map_while(|slot| self.chosen.get(&slot).cloned());
                let values = known.take(CHOSEN_MAX).collect();
                ctx.send(from, Message::Chosen { first, values });
            }
            Message::Chosen { first, values } => {
                for (slot, value) in (first..).zip(values) {
                    self.learn(slot, value, ctx);
                }
                self.carry_out(ctx);
            }
        }
        self.timers.arm(ctx);
    }

    fn on_request(&mut self, client: ClientId, command: Command, ctx: &mut Ctx<'_>) {
        let sequence = command.sequence;
        let Proposer::Distinguished { proposals, next } = &mut self.proposer else {
            let proposer = self.distinguished.map(|node| node.0);
            return ctx.respond(client, Response::Elsewhere { sequence, proposer });
        };
        if self.config.mutant == Some(Mutant::ReadsAlone) && matches!(command.operation, Operation::Read { .. }) {
            let reply = self.store.carry_out(&command.operation);
            return ctx.respond(client, Response::Reply { sequence, reply });
        }
        self.waiting.insert(command.session, (sequence, client));
        let value = Value::Command(command);
        if !proposals.values().any(|proposal| proposal.value == value) {
            let slot = *next;
            *next += 1;
            self.propose(slot, value, ctx);
        }
    }

    fn on_timer(&mut self, ctx: &mut Ctx<'_>) {
        while let Some(timer) = self.timers.take_due(ctx.now()) {
            match timer {
                Timer::Silence if self.is_primary() => self.wait_for_proposer(ctx),
                Timer::Silence => self.start_ballot(ctx),
                Timer::Again => self.retransmit(ctx),
            }
        }
        self.timers.arm(ctx);
    }

    fn on_sync(&mut self, token: SyncToken, ctx: &mut Ctx<'_>) {
        self.disk.synced(token);
        let durable = |(waits, ..): &mut (SyncToken, NodeId, Message)| *waits <= token;
        for (_, to, message) in self.outbox.extract_if(.., durable) {
            ctx.send(to, message);
        }
    }

    fn on_sync_failed(&mut self, _: SyncToken, _: DiskError, ctx: &mut Ctx<'_>) {
        // The disk's contents are now unknown, so restart and recover from it.
        ctx.restart(Duration::from_millis(10));
    }

    fn is_primary(&self) -> bool {
        matches!(self.proposer, Proposer::Distinguished { .. })
    }
}

/// The acceptor.
impl Node {
    fn prepare(&mut self, from: NodeId, ballot: Ballot, first: Slot, ctx: &mut Ctx<'_>) {
        self.hear_of(ballot);
        if ballot < self.promised {
            return ctx.send(
                from,
                Message::Refused {
                    promised: self.promised,
                },
            );
        }
        if ballot > self.promised {
            self.promised = ballot;
            self.disk.append(&Record::Promised(ballot), ctx);
            // Give the new proposer time to finish.
            self.wait_for_proposer(ctx);
        }
        let mut accepted = self
            .accepted
            .range(first..)
            .map(|(slot, vote)| (*slot, vote.clone()))
            .collect();
        if self.is(Mutant::PromiseSaysNothing) {
            accepted = BTreeMap::new();
        }
        self.send_when_durable(from, Message::Promise { ballot, accepted }, ctx);
    }

    fn accept(&mut self, from: NodeId, ballot: Ballot, slot: Slot, value: Value, ctx: &mut Ctx<'_>) {
        self.hear_of(ballot);
        if ballot < self.promised && !self.is(Mutant::PromiseBroken) {
            return ctx.send(
                from,
                Message::Refused {
                    promised: self.promised,
                },
            );
        }
        self.promised = self.promised.max(ballot);
        let vote = Vote { ballot, value };
        if self.accepted.get(&slot) != Some(&vote) {
            self.disk.append(&Record::Accepted(slot, vote.clone()), ctx);
            self.accepted.insert(slot, vote);
        }
        match self.is(Mutant::AcceptedBeforeDurable) {
            true => ctx.send(from, Message::Accepted { ballot, slot }),
            false => self.send_when_durable(from, Message::Accepted { ballot, slot }, ctx),
        }
    }

    fn send_when_durable(&mut self, to: NodeId, message: Message, ctx: &mut Ctx<'_>) {
        let token = self.disk.sync(ctx);
        match self.disk.is_durable(token) {
            true => ctx.send(to, message),
            false => self.outbox.push((token, to, message)),
        }
    }
}

/// The proposer.
impl Node {
    /// Starts phase 1 of a new ballot, because no proposer seems active.
    fn start_ballot(&mut self, ctx: &mut Ctx<'_>) {
        let nodes = u64::from(self.config.nodes);
        self.ballot = match self.is(Mutant::BallotUsedAgain)
            && self.ballot == 0
            && self.promised > 0
            && self.promised % nodes == u64::from(self.id.0)
        {
            true => self.promised,
            false => (self.highest / nodes + 1) * nodes + u64::from(self.id.0),
        };
        self.highest = self.highest.max(self.ballot);
        self.distinguished = None;
        self.proposer = Proposer::Preparing {
            first: self.next,
            promises: BTreeMap::new(),
        };
        // The node's own promise is durable before others see the ballot, so no ballot is reused after a crash.
        if self.ballot > self.promised {
            self.promised = self.ballot;
            self.disk.append(&Record::Promised(self.ballot), ctx);
        }
        let prepare = Message::Prepare {
            ballot: self.ballot,
            first: self.next,
        };
        (0..self.config.nodes).for_each(|node| self.send_when_durable(NodeId(node), prepare.clone(), ctx));
        self.wait_for_proposer(ctx);
        self.timers.set(Timer::Again, ctx.now() + RETRANSMIT_INTERVAL);
    }

    fn promise(&mut self, from: NodeId, ballot: Ballot, accepted: BTreeMap<Slot, Vote>, ctx: &mut Ctx<'_>) {
        let quorum = self.quorum();
        let Proposer::Preparing { first, promises } = &mut self.proposer else {
            return;
        };
        if ballot != self.ballot {
            return;
        }
        promises.insert(from, accepted);
        if promises.len() < quorum {
            return;
        }
        let (first, promises) = (*first, std::mem::take(promises));
        self.distinguished = Some(self.id);
        let last = promises.values().filter_map(|accepted| accepted.keys().last()).max();
        let next = last
            .copied()
            .max(self.chosen.keys().last().copied())
            .map_or(first, |last| (last + 1).max(first));
        let mut proposals = BTreeMap::new();
        for slot in first..next {
            if self.chosen.contains_key(&slot) {
                continue;
            }
            let votes = promises.values().filter_map(|accepted| accepted.get(&slot));
            let vote = match self.is(Mutant::LowestBallotWins) {
                true => votes.min_by_key(|vote| vote.ballot),
                false => votes.max_by_key(|vote| vote.ballot),
            };
            let (value, event) = match vote {
                Some(vote) => (vote.value.clone(), Event::TakenOver),
                None => (Value::NoOp, Event::GapFilled),
            };
            self.events.push(event);
            let had_one = promises.values().filter(|accepted| accepted.contains_key(&slot));
            if self.is(Mutant::BallotsMixed) && had_one.count() >= quorum {
                self.learn(slot, value, ctx);
                continue;
            }
            let accepted_by = Vec::new();
            proposals.insert(slot, Proposal { value, accepted_by });
        }
        self.proposer = Proposer::Distinguished { proposals, next };
        self.carry_out(ctx);
        self.retransmit(ctx);
    }

    /// Phase 2 for one slot.
    fn propose(&mut self, slot: Slot, value: Value, ctx: &mut Ctx<'_>) {
        let accept = Message::Accept {
            ballot: self.ballot,
            slot,
            value: value.clone(),
        };
        (0..self.config.nodes).for_each(|node| ctx.send(NodeId(node), accept.clone()));
        if let Proposer::Distinguished { proposals, .. } = &mut self.proposer {
            let accepted_by = Vec::new();
            proposals.insert(slot, Proposal { value, accepted_by });
        }
    }

    fn accepted(&mut self, from: NodeId, ballot: Ballot, slot: Slot, ctx: &mut Ctx<'_>) {
        let (quorum, counts_twice) = (self.quorum(), self.is(Mutant::CountedTwice));
        let Proposer::Distinguished { proposals, .. } = &mut self.proposer else {
            return;
        };
        if ballot != self.ballot {
            return;
        }
        let Some(proposal) = proposals.get_mut(&slot) else {
            return;
        };
        if counts_twice || !proposal.accepted_by.contains(&from) {
            proposal.accepted_by.push(from);
        }
        if proposal.accepted_by.len() >= quorum
            && let Some(Proposal { value, .. }) = proposals.remove(&slot)
        {
            let chosen = Message::Chosen {
                first: slot,
                values: vec![value.clone()],
            };
            self.others().for_each(|node| ctx.send(node, chosen.clone()));
            self.learn(slot, value, ctx);
            self.carry_out(ctx);
        }
    }

    /// Retransmits unanswered messages and sends a heartbeat.
    fn retransmit(&mut self, ctx: &mut Ctx<'_>) {
        let ballot = self.ballot;
        match &self.proposer {
            Proposer::Idle => return,
            Proposer::Preparing { first, promises } => {
                let silent = (0..self.config.nodes)
                    .map(NodeId)
                    .filter(|node| !promises.contains_key(node));
                let (first, silent) = (*first, silent.collect::<Vec<_>>());
                let prepare = Message::Prepare { ballot, first };
                silent
                    .into_iter()
                    .for_each(|node| self.send_when_durable(node, prepare.clone(), ctx));
            }
            Proposer::Distinguished { proposals, .. } => {
                for (slot, Proposal { value, accepted_by }) in proposals {
                    let silent = (0..self.config.nodes)
                        .map(NodeId)
                        .filter(|node| !accepted_by.contains(node));
                    let accept = Message::Accept {
                        ballot,
                        slot: *slot,
                        value: value.clone(),
                    };
                    silent.for_each(|node| ctx.send(node, accept.clone()));
                }
                let present = Message::Present {
                    ballot,
                    first: self.next,
                };
                self.others().for_each(|node| ctx.send(node, present.clone()));
            }
        }
        self.timers.set(Timer::Again, ctx.now() + RETRANSMIT_INTERVAL);
    }

    /// Records a ballot seen in a message, and stops proposing if it is higher than this node's.
    fn hear_of(&mut self, ballot: Ballot) {
        self.highest = self.highest.max(ballot);
        if ballot > self.ballot && !matches!(self.proposer, Proposer::Idle) {
            self.proposer = Proposer::Idle;
            self.distinguished = None;
            self.events.push(Event::Outbid);
        }
    }

    /// Restarts the timeout for hearing from a distinguished proposer.
    fn wait_for_proposer(&mut self, ctx: &mut Ctx<'_>) {
        // A spare has no ballot numbers of its own, and no proposer ever tells it that it is there.
        if self.id.0 >= self.config.nodes {
            return;
        }
        let (least, most) = SILENCE_MS;
        let silence = Duration::from_millis(least + ctx.random() % (most - least));
        self.timers.set(Timer::Silence, ctx.now() + silence);
    }
}

/// The learner.
impl Node {
    fn learn(&mut self, slot: Slot, value: Value, ctx: &mut Ctx<'_>) {
        if !self.chosen.contains_key(&slot) {
            // This only speeds up recovery: a lost record can be learned again.
            self.disk.append(&Record::Chosen(slot, value.clone()), ctx);
            self.chosen.insert(slot, value);
        }
    }

    /// Applies the chosen values in slot order, up to the first gap.
    fn carry_out(&mut self, ctx: &mut Ctx<'_>) {
        while let Some(slot) = self.next_known() {
            self.next = slot + 1;
            let Value::Command(command) = &self.chosen[&slot] else {
                continue;
            };
            let reply = match self.is(Mutant::CarriedOutTwice) {
                true => Some(self.store.carry_out(&command.operation)),
                false => self.store.apply(command),
            };
            let Command { session, sequence, .. } = *command;
            self.applied.push((slot, session, sequence));
            if let Some((waits_for, client)) = self.waiting.get(&session).copied()
                && waits_for == sequence
                && let Some(reply) = reply
            {
                self.waiting.remove(&session);
                ctx.respond(client, Response::Reply { sequence, reply });
            }
        }
    }

    fn next_known(&self) -> Option<Slot> {
        match self.is(Mutant::GapSkipped) {
            true => self.chosen.range(self.next..).next().map(|(slot, _)| *slot),
            false => self.chosen.contains_key(&self.next).then_some(self.next),
        }
    }
}

impl Node {
    fn is(&self, mutant: Mutant) -> bool {
        self.config.mutant == Some(mutant)
    }

    fn quorum(&self) -> usize {
        let nodes = usize::from(self.config.nodes);
        match self.is(Mutant::HalfQuorum) {
            true => (nodes / 2).max(1),
            false => nodes / 2 + 1,
        }
    }

    fn others(&self) -> impl Iterator<Item = NodeId> + use<> {
        let own = self.id;
        (0..self.config.nodes).map(NodeId).filter(move |node| *node != own)
    }

    /// Returns this node's role and ballot.
    pub fn stand(&self) -> (&'static str, Ballot) {
        match self.proposer {
            Proposer::Idle => ("acceptor", self.promised),
            Proposer::Preparing { .. } => ("preparing", self.ballot),
            Proposer::Distinguished { .. } => ("proposer", self.ballot),
        }
    }

    /// Returns the values that this node knows are chosen.
    pub fn chosen(&self) -> &BTreeMap<Slot, Value> {
        &self.chosen
    }

    /// Returns the first unapplied slot.
    pub fn next(&self) -> Slot {
        self.next
    }

    /// Takes the events recorded since the last call.
    pub fn take_events(&mut self) -> Vec<Event> {
        std::mem::take(&mut self.events)
    }

    /// Takes the slot, session and sequence number of each command applied since the last call.
    pub fn take_applied(&mut self) -> Vec<(Slot, u32, u64)> {
        std::mem::take(&mut self.applied)
    }
}
