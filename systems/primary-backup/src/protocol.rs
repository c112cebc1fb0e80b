//! Primary and backups: "Vertical Paxos and Primary-Backup Replication" (Lamport, Malkhi and Zhou, 2009), in its second
//! form.
//!
//! The members of a *view* hold the data, and the first is its primary. The primary orders operations and responds once
//! they are durable on every member, so any surviving member has all acknowledged operations. A majority of all nodes,
//! acting as *witnesses*, agrees on the view. A single-node view service would fail with its node, and one based only
//! on timeouts would let two primaries serve at once.
//!
//! A node that hears from no primary starts its own view. A majority joins it, promising to ignore earlier views. One
//! of them must be a member of the latest view they know, and its state is copied to the new members. The new primary
//! serves once all members have the state and a majority has agreed to the view. Safety does not depend on clocks.

use super::mutants::Mutant;
use serde::{Deserialize, Serialize};
use squall::prelude::*;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

/// A view number. Node `i` of `n` uses numbers equal to `i` modulo `n`, so they are unique.
pub type ViewNumber = u64;
/// The number of operations applied to a state.
pub type Position = u64;

/// The set of nodes that hold the data.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct View {
    pub number: ViewNumber,
    /// The members, starting with the primary.
    pub members: Vec<NodeId>,
}

/// A member's copy of the data.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct State {
    /// The view in which the member adopted this state.
    pub view: ViewNumber,
    pub position: Position,
    pub store: Arc<Store>,
}

#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Message {
    /// Asks a node to ignore earlier views, and to report its latest agreed view and its state.
    Join {
        view: ViewNumber,
    },
    Joined {
        view: ViewNumber,
        latest: View,
        state: State,
    },
    /// Makes the receiver a member, with this state.
    Adopt {
        state: State,
    },
    /// Commands to apply, starting at position `first`. An empty list is a heartbeat.
    Replicate {
        view: ViewNumber,
        first: Position,
        commands: Vec<Command>,
    },
    /// Confirms that everything up to `position` is durable.
    Kept {
        view: ViewNumber,
        position: Position,
    },
    /// Asks a witness to agree to the view, once all members have the state.
    Agree {
        view: View,
    },
    Agreed {
        view: ViewNumber,
    },
    /// Reports that the sender has joined a later view.
    Superseded {
        by: ViewNumber,
    },
}

#[derive(Clone, Debug, Serialize)]
#[serde(rename = "response", untagged)]
pub enum Response {
    Reply {
        sequence: u64,
        reply: Reply,
    },
    /// Redirects the client to the primary, if one is known.
    Elsewhere {
        sequence: u64,
        primary: Option<u16>,
    },
}

impl Payload for Message {}
impl Payload for Response {}

/// A durable record, replayed at boot.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Record {
    Joined(ViewNumber),
    Agreed(View),
    Adopted(State),
    CarriedOut(Command),
}

#[derive(Clone, Debug)]
pub struct NodeConfig {
    /// The number of nodes, all of which are witnesses.
    pub nodes: u16,
    /// The maximum number of nodes that hold the data.
    pub copies: u16,
    pub mutant: Option<Mutant>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Timer {
    /// No primary has been heard from.
    Silence,
    /// Retransmit unanswered messages.
    Again,
}

const RETRANSMIT_INTERVAL: Duration = Duration::from_millis(60);
/// The minimum and maximum wait for a primary before a node starts its own view.
pub const SILENCE_MS: (u64, u64) = (250, 500);
/// The number of unanswered sends before a member is dropped from the view, and the number of join rounds that wait for
/// all nodes before a majority suffices.
const RETRIES_MAX: u32 = 6;
const GATHER: u32 = 2;

/// A node's progress in leading its own view.
#[derive(Clone, Debug, Serialize)]
enum Role {
    None,
    /// Collecting joins.
    Beginning {
        joined: BTreeMap<NodeId, (View, State)>,
        asked: u32,
    },
    /// It hands its state over to the members, and asks the witnesses to agree.
    Primary(Primary),
}

#[derive(Clone, Debug, Serialize)]
struct Primary {
    view: View,
    /// Each member's durable position, once it has the initial state, and its count of unanswered sends.
    kept: BTreeMap<NodeId, (Option<Position>, u32)>,
    agreed: Vec<NodeId>,
    serves: bool,
    /// The operations from `first` on. All members have the earlier ones.
    commands: VecDeque<Command>,
    first: Position,
    unanswered: VecDeque<(Position, ClientId, Response)>,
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
    /// The latest view that it has joined, and the latest one that it has agreed to.
    joined: ViewNumber,
    latest: View,
    state: State,
    role: Role,
    /// The highest view seen, and the presumed primary.
    highest: ViewNumber,
    primary: Option<NodeId>,
    #[serde(skip)]
    events: Vec<Event>,
}

/// A situation that occurs only in some runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Event {
    StateFetched,
    MemberGivenUp,
    Superseded,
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
            joined: 0,
            // Initially all nodes hold the same empty state.
            latest: View {
                number: 0,
                members: (0..config.nodes).map(NodeId).collect(),
            },
            state: State::default(),
            role: Role::None,
            highest: 0,
            primary: None,
            events: Vec::new(),
        };
        for record in records {
            match record {
                Record::Joined(view) => node.joined = view,
                Record::Agreed(view) => (node.joined, node.latest) = (node.joined.max(view.number), view),
                Record::Adopted(state) => (node.joined, node.state) = (node.joined.max(state.view), state),
                Record::CarriedOut(command) => _ = node.carry_out(&command),
            }
        }
        node.highest = node.joined;
        if node.is(Mutant::JoinedForgotten) {
            node.joined = 0;
        }
        node.wait_for_primary(ctx);
        node.timers.arm(ctx);
        node
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Ctx<'_>) {
        match message {
            Message::Join { view } => self.join(from, view, ctx),
            Message::Joined { view, latest, state } => self.joined(from, view, latest, state, ctx),
            Message::Adopt { state } => self.adopt(from, state, ctx),
            Message::Replicate { view, first, commands } => self.replicate(from, view, first, commands, ctx),
            Message::Kept { view, position } => self.kept(from, view, position, ctx),
            Message::Agree { view } => self.agree(from, view, ctx),
            Message::Agreed { view } => self.agreed(from, view, ctx),
            Message::Superseded { by } => self.hear_of(by),
        }
        self.timers.arm(ctx);
    }

    fn on_request(&mut self, client: ClientId, command: Command, ctx: &mut Ctx<'_>) {
        let sequence = command.sequence;
        if !self.is_primary() {
            let primary = self.primary.map(|node| node.0);
            return ctx.respond(client, Response::Elsewhere { sequence, primary });
        }
        if self.is(Mutant::ReadsAlone) && matches!(command.operation, Operation::Read { .. }) {
            let reply = Arc::make_mut(&mut self.state.store).carry_out(&command.operation);
            return ctx.respond(client, Response::Reply { sequence, reply });
        }
        let reply = self.carry_out(&command);
        self.disk.append(&Record::CarriedOut(command.clone()), ctx);
        let position = self.state.position;
        if let Role::Primary(primary) = &mut self.role {
            primary.commands.push_back(command.clone());
            let response = reply.map(|reply| Response::Reply { sequence, reply });
            primary
                .unanswered
                .extend(response.map(|response| (position, client, response)));
            let (view, first, commands) = (primary.view.number, position, vec![command]);
            let replicate = Message::Replicate { view, first, commands };
            primary.backups().for_each(|backup| ctx.send(backup, replicate.clone()));
            self.send_when_durable(self.id, Message::Kept { view, position }, ctx);
        }
    }

    fn on_timer(&mut self, ctx: &mut Ctx<'_>) {
        while let Some(timer) = self.timers.take_due(ctx.now()) {
            match timer {
                Timer::Silence if self.is_primary() => self.wait_for_primary(ctx),
                Timer::Silence => self.begin(ctx),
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
        matches!(&self.role, Role::Primary(primary) if primary.serves)
    }
}

/// A witness.
impl Node {
    fn join(&mut self, from: NodeId, view: ViewNumber, ctx: &mut Ctx<'_>) {
        self.hear_of(view);
        if view < self.joined {
            return ctx.send(from, Message::Superseded { by: self.joined });
        }
        if view > self.joined {
            self.joined = view;
            self.disk.append(&Record::Joined(view), ctx);
            // Give the new view time to form.
            self.wait_for_primary(ctx);
        }
        let (latest, state) = (self.latest.clone(), self.state.clone());
        self.send_when_durable(from, Message::Joined { view, latest, state }, ctx);
    }

    fn agree(&mut self, from: NodeId, view: View, ctx: &mut Ctx<'_>) {
        self.hear_of(view.number);
        if view.number < self.joined {
            return ctx.send(from, Message::Superseded { by: self.joined });
        }
        let number = view.number;
        self.joined = number;
        if self.latest != view {
            self.disk.append(&Record::Agreed(view.clone()), ctx);
            self.latest = view;
        }
        self.send_when_durable(from, Message::Agreed { view: number }, ctx);
    }

    fn send_when_durable(&mut self, to: NodeId, message: Message, ctx: &mut Ctx<'_>) {
        let token = self.disk.sync(ctx);
        match self.disk.is_durable(token) {
            true => ctx.send(to, message),
            false => self.outbox.push((token, to, message)),
        }
    }
}

/// A backup.
impl Node {
    fn adopt(&mut self, from: NodeId, mut state: State, ctx: &mut Ctx<'_>) {
        let view = state.view;
        self.hear_of(view);
        if view < self.joined {
            return ctx.send(from, Message::Superseded { by: self.joined });
        }
        self.joined = view;
        // A late duplicate must not undo the operations applied since.
        if self.state.view < view || self.is(Mutant::AdoptedAgain) {
            if self.is(Mutant::SessionsLeftBehind) {
                Arc::make_mut(&mut state.store).forget_sessions();
            }
            self.disk.append(&Record::Adopted(state.clone()), ctx);
            self.state = state;
        }
        let position = self.state.position;
        self.send_when_durable(from, Message::Kept { view, position }, ctx);
    }

    fn replicate(
        &mut self,
        from: NodeId,
        view: ViewNumber,
        first: Position,
        commands: Vec<Command>,
        ctx: &mut Ctx<'_>,
    ) {
        self.hear_of(view);
        if view < self.joined && !self.is(Mutant::OldViewGoesOn) {
            return ctx.send(from, Message::Superseded { by: self.joined });
        }
        self.primary = Some(from);
        self.wait_for_primary(ctx);
        if view != self.state.view {
            return; // no member, or not yet
        }
        for (position, command) in (first..).zip(commands) {
            let is_next = position == self.state.position + 1;
            if is_next || position > self.state.position && self.is(Mutant::GapIgnored) {
                self.carry_out(&command);
                self.state.position = position;
                self.disk.append(&Record::CarriedOut(command), ctx);
            }
        }
        let kept = Message::Kept {
            view,
            position: self.state.position,
        };
        match self.is(Mutant::KeptBeforeDurable) {
            true => ctx.send(from, kept),
            false => self.send_when_durable(from, kept, ctx),
        }
    }

    fn carry_out(&mut self, command: &Command) -> Option<Reply> {
        self.state.position += 1;
        let store = Arc::make_mut(&mut self.state.store);
        match self.config.mutant {
            Some(Mutant::CarriedOutTwice) => Some(store.carry_out(&command.operation)),
            _ => store.apply(command),
        }
    }
}

/// A primary or prospective primary.
impl Node {
    fn begin(&mut self, ctx: &mut Ctx<'_>) {
        let nodes = u64::from(self.config.nodes);
        let before = self.highest.max(self.joined);
        let view = (before / nodes + 1) * nodes + u64::from(self.id.0);
        (self.highest, self.joined, self.primary) = (view, view, None);
        // The node's own join is durable before others see the view, so no number is reused after a crash.
        self.disk.append(&Record::Joined(view), ctx);
        self.role = Role::Beginning {
            joined: BTreeMap::new(),
            asked: 0,
        };
        self.wait_for_primary(ctx);
        self.retransmit(ctx);
    }

    fn joined(&mut self, from: NodeId, view: ViewNumber, latest: View, state: State, ctx: &mut Ctx<'_>) {
        if let Role::Beginning { joined, .. } = &mut self.role
            && view == self.joined
        {
            joined.insert(from, (latest, state));
            self.form(ctx);
        }
    }

    /// Forms the view, if enough have joined and one of them has the state.
    fn form(&mut self, ctx: &mut Ctx<'_>) {
        let Role::Beginning { joined, asked } = &self.role else {
            return;
        };
        let enough = if *asked > GATHER {
            self.quorum()
        } else {
            self.config.nodes.into()
        };
        if joined.len() < enough {
            return;
        }
        let views = joined.values().map(|(latest, _)| latest);
        let latest = match self.is(Mutant::EarliestViewCounts) {
            true => views.min_by_key(|view| view.number),
            false => views.max_by_key(|view| view.number),
        };
        let holds = |node: &&NodeId| {
            latest.is_some_and(|latest| latest.members.contains(node)) || self.is(Mutant::StateOfAnybody)
        };
        // Every member of that view has all acknowledged operations. If this node is one, it need not fetch the state.
        let sources = std::iter::once(&self.id).chain(joined.keys());
        let Some((source, (_, state))) = sources.filter(holds).find_map(|node| joined.get_key_value(node)) else {
            return;
        };
        let number = self.joined;
        let others = joined.keys().filter(|node| **node != self.id);
        let members = std::iter::once(&self.id)
            .chain(others)
            .take(self.config.copies.into())
            .copied()
            .collect();
        if *source != self.id {
            self.events.push(Event::StateFetched);
        }
        let (view, state) = (
            View { number, members },
            State {
                view: number,
                ..state.clone()
            },
        );
        self.role = Role::Primary(Primary {
            kept: view.members.iter().map(|member| (*member, (None, 0))).collect(),
            view,
            agreed: Vec::new(),
            serves: false,
            commands: VecDeque::new(),
            first: state.position + 1,
            unanswered: VecDeque::new(),
        });
        self.adopt(self.id, state, ctx);
        self.retransmit(ctx);
    }

    fn kept(&mut self, from: NodeId, view: ViewNumber, position: Position, ctx: &mut Ctx<'_>) {
        let Role::Primary(primary) = &mut self.role else { return };
        let Some((kept, silent)) = primary.kept.get_mut(&from).filter(|_| view == primary.view.number) else {
            return;
        };
        (*kept, *silent) = ((*kept).max(Some(position)), 0);
        let all = match self.config.mutant {
            Some(Mutant::OneCopyIsEnough) => primary.kept.values().map(|(kept, _)| *kept).max().flatten(),
            _ => primary.kept.values().map(|(kept, _)| *kept).min().flatten(),
        };
        let Some(all) = all else { return };
        if !primary.serves && self.config.mutant != Some(Mutant::ServesUnagreed) {
            return self.ask_to_agree(ctx);
        }
        primary.serves = true;
        while primary.first <= all {
            primary.commands.pop_front();
            primary.first += 1;
        }
        while let Some((_, client, response)) = primary.unanswered.pop_front_if(|(position, ..)| *position <= all) {
            ctx.respond(client, response);
        }
    }

    fn ask_to_agree(&mut self, ctx: &mut Ctx<'_>) {
        let Role::Primary(primary) = &self.role else { return };
        let silent = (0..self.config.nodes)
            .map(NodeId)
            .filter(|node| !primary.agreed.contains(node));
        silent.for_each(|node| {
            let view = primary.view.clone();
            ctx.send(node, Message::Agree { view });
        });
    }

    fn agreed(&mut self, from: NodeId, view: ViewNumber, ctx: &mut Ctx<'_>) {
        let quorum = self.quorum();
        let Role::Primary(primary) = &mut self.role else { return };
        if view != primary.view.number || primary.agreed.contains(&from) {
            return;
        }
        primary.agreed.push(from);
        if primary.agreed.len() >= quorum && !primary.serves {
            primary.serves = true;
            self.primary = Some(self.id);
            self.retransmit(ctx);
        }
    }

    /// Retransmits unanswered messages and sends a heartbeat.
    fn retransmit(&mut self, ctx: &mut Ctx<'_>) {
        self.timers.set(Timer::Again, ctx.now() + RETRANSMIT_INTERVAL);
        let all = (0..self.config.nodes).map(NodeId);
        match &mut self.role {
            Role::None => self.timers.clear(Timer::Again),
            Role::Beginning { joined, asked } => {
                *asked += 1;
                let silent: Vec<NodeId> = all.filter(|node| !joined.contains_key(node)).collect();
                let join = Message::Join { view: self.joined };
                silent
                    .into_iter()
                    .for_each(|node| self.send_when_durable(node, join.clone(), ctx));
                self.form(ctx);
            }
            Role::Primary(primary) => {
                let view = primary.view.number;
                for (member, (kept, silent)) in &mut primary.kept {
                    *silent += 1;
                    let message = match kept {
                        None => Message::Adopt {
                            state: self.state.clone(),
                        },
                        Some(kept) => {
                            let first = (*kept + 1).max(primary.first);
                            let commands = primary.commands.iter().skip((first - primary.first) as usize);
                            Message::Replicate {
                                view,
                                first,
                                commands: commands.cloned().collect(),
                            }
                        }
                    };
                    ctx.send(*member, message);
                }
                if primary.serves {
                    // Send a heartbeat to the nodes that hold no data.
                    let there = Message::Replicate {
                        view,
                        first: self.state.position + 1,
                        commands: Vec::new(),
                    };
                    all.filter(|node| !primary.kept.contains_key(node))
                        .for_each(|node| ctx.send(node, there.clone()));
                }
                if primary.kept.values().any(|(_, silent)| *silent > RETRIES_MAX) {
                    self.events.push(Event::MemberGivenUp);
                    self.begin(ctx);
                } else if !primary.serves && primary.kept.values().all(|(kept, _)| kept.is_some()) {
                    self.ask_to_agree(ctx);
                }
            }
        }
    }

    /// Records a view seen in a message, and abandons this node's own view if it is older.
    fn hear_of(&mut self, view: ViewNumber) {
        if view > self.highest {
            self.highest = view;
            if !matches!(std::mem::replace(&mut self.role, Role::None), Role::None) {
                self.events.push(Event::Superseded);
            }
        }
    }

    /// Restarts the timeout for hearing from a primary.
    fn wait_for_primary(&mut self, ctx: &mut Ctx<'_>) {
        // A spare has no view numbers of its own, and no primary ever tells it that it is there.
        if ctx.id().0 >= self.config.nodes {
            return;
        }
        let (least, most) = SILENCE_MS;
        let silence = Duration::from_millis(least + ctx.random() % (most - least));
        self.timers.set(Timer::Silence, ctx.now() + silence);
    }
}

impl Primary {
    fn backups(&self) -> impl Iterator<Item = NodeId> + '_ {
        self.view.members.iter().copied().skip(1)
    }
}

impl Node {
    fn is(&self, mutant: Mutant) -> bool {
        self.config.mutant == Some(mutant)
    }

    fn quorum(&self) -> usize {
        let nodes = usize::from(self.config.nodes);
        match self.is(Mutant::HalfAgrees) {
            true => (nodes / 2).max(1),
            false => nodes / 2 + 1,
        }
    }

    /// Returns this node's role and view.
    pub fn stand(&self) -> (&'static str, ViewNumber) {
        match &self.role {
            Role::None if self.latest.members.contains(&self.id) && self.state.view == self.latest.number => {
                ("backup", self.latest.number)
            }
            Role::None => ("witness", self.latest.number),
            Role::Beginning { .. } => ("beginning", self.joined),
            Role::Primary(Primary { serves: false, .. }) => ("installing", self.joined),
            Role::Primary(_) => ("primary", self.joined),
        }
    }

    /// The latest view that it has agreed to.
    pub fn latest(&self) -> &View {
        &self.latest
    }

    /// For a serving primary, returns its view, its position, and the last position it has answered.
    pub fn serves(&self) -> Option<(ViewNumber, Position, Position)> {
        match &self.role {
            Role::Primary(primary) if primary.serves => {
                Some((primary.view.number, self.state.position, primary.first - 1))
            }
            _ => None,
        }
    }

    /// Takes the events recorded since the last call.
    pub fn take_events(&mut self) -> Vec<Event> {
        std::mem::take(&mut self.events)
    }
}
