//! One node: the core, a disk with asynchronous writes, and a state machine that hashes its commands in order.

use super::super::observe::Observer;
use super::super::tracker::CoreState;
use super::{Act, CHANGES, CRASHES, ENTRIES, HEARTBEATS, READS, Scope, TRANSFERS, WRITE_ERRORS};
use checker::properties::{At, Observation, Properties, Violation};
use exhaust::{Quota, Step};
use raft_core::{
    Content, DurableState, Entry, Input, Members, Message, NodeId, Outcome, Output, Persist, Raft, RequestId, Role,
    Snapshot, Time,
};
use squall_run::panics::caught;
use squall_run::situations::ServiceSignal;
use squall_run::system::Reporter;
use squall_run::verdict::Failure;
use std::collections::VecDeque;
use std::convert::Infallible;
use std::hash::{Hash, Hasher};
use xxhash_rust::xxh3::{Xxh3, xxh3_64_with_seed};

/// A node, in memory and on its disk.
#[derive(Clone, Debug)]
pub struct Node {
    raft: Raft,
    now: Time,
    /// The durable state.
    disk: DurableState,
    /// Writes that were submitted but are not known to be durable.
    writes: VecDeque<Persist>,
    /// The state machine: a hash of all applied commands, in order.
    machine: u64,
    /// The number of reads requested so far, which also provides their ids.
    reads: u64,
    observer: Observer,
    reported: CoreState,
}

/// Nodes with equal hashes agree in everything that can affect their behaviour.
impl Hash for Node {
    fn hash<H: Hasher>(&self, state: &mut H) {
        let Self {
            raft,
            now: _,
            disk,
            writes,
            machine,
            reads,
            // It has no pending observations here, and its other state follows from the core.
            observer: _,
            reported: _,
        } = self;
        let DurableState {
            hard_state,
            snapshot,
            start,
            entries,
            fence,
            amnesia,
        } = disk;
        (raft.config().id, raft, hard_state, snapshot, start, entries).hash(state);
        (fence, amnesia, machine, reads, writes.len()).hash(state);
        for write in writes {
            let Persist {
                id: _,
                hard_state,
                snapshot,
                truncate,
                start,
                entries,
                then,
            } = write;
            (hard_state, snapshot, truncate, start, entries, then).hash(state);
        }
    }
}

impl Node {
    /// Returns the node's Raft core.
    pub fn raft(&self) -> &Raft {
        &self.raft
    }

    /// Returns the writes that are not yet known to be durable, oldest first.
    pub fn writes(&self) -> impl ExactSizeIterator<Item = &Persist> {
        self.writes.iter()
    }

    pub(super) fn boot(scope: &Scope, node: usize) -> Step<Scope> {
        let mut booted = Self::start(scope, node, DurableState::default(), Time(0));
        let notes = booted.notes(false, None);
        Step {
            node: booted,
            sent: Vec::new(),
            notes,
        }
    }

    fn start(scope: &Scope, node: usize, disk: DurableState, now: Time) -> Self {
        let mut observer = Observer::new(true, scope.pre_vote, &disk);
        let raft = scope.start(node, disk.clone(), now);
        observer.clock(now.0);
        observer.booted(&raft);
        Self {
            now,
            machine: disk.snapshot.as_ref().map_or(0, machine_of),
            disk,
            writes: VecDeque::new(),
            reads: 0,
            observer,
            reported: CoreState::of(&raft),
            raft,
        }
    }

    pub(super) fn acts(&self, scope: &Scope) -> Vec<(Act, Option<Quota>)> {
        let leads = self.raft.role() == Role::Leader;
        let mut acts = Vec::new();
        let deadline = self.raft.next_deadline();
        if deadline.is_some() {
            acts.push((Act::Timer, leads.then_some(HEARTBEATS)));
        }
        // Time passes for a learner too, which has no timer.
        let watches = scope.pre_vote || scope.check_quorum;
        if watches && !leads && deadline.is_none_or(|deadline| deadline > self.after_missing()) {
            acts.push((Act::Miss, None));
        }
        if !self.writes.is_empty() {
            acts.push((Act::Written, None));
            acts.extend((scope.write_errors > 0).then_some((Act::WriteError, Some(WRITE_ERRORS))));
        }
        if self.raft.term() > 0 {
            let kept = 0..=u8::try_from(self.writes.len()).unwrap_or(u8::MAX);
            acts.extend(kept.map(|kept| (Act::Crash { kept }, Some(CRASHES))));
        }
        if leads {
            // Not at followers: each copy of a forwarded read begins a new round, so the states would never end.
            acts.extend([(Act::Propose, Some(ENTRIES)), (Act::Read, Some(READS))]);
            let others = (0..scope.nodes).filter(|node| *node as u64 != self.raft.config().id.0);
            acts.extend(others.map(|to| (Act::Transfer { to: to as u8 }, Some(TRANSFERS))));
            if scope.changes > 0 {
                acts.extend(Act::changes(scope.nodes).map(|change| (change, Some(CHANGES))));
            }
        }
        acts
    }

    fn after_missing(&self) -> Time {
        self.now.after(self.raft.config().election_timeout_min)
    }

    pub(super) fn act(&self, scope: &Scope, act: Act) -> Step<Scope> {
        if let Act::Crash { kept } = act {
            return self.crash(scope, kept.into());
        }
        self.step(|node, sent| {
            let input = match act {
                Act::Timer => {
                    node.now = node.raft.next_deadline().expect("a timer that ends was running");
                    Input::Timeout
                }
                Act::Miss => {
                    node.now = node.after_missing();
                    Input::Timeout
                }
                Act::Written => {
                    let write = node.writes.pop_front().expect("a completed write was in flight");
                    node.observer.durable(&write);
                    node.disk.apply(&write);
                    for message in write.then {
                        node.send(message, sent);
                    }
                    Input::Persisted(write.id)
                }
                Act::WriteError => Input::WriteFailed(node.writes.front().expect("a failed write was in flight").id),
                Act::Change { voters, learners } => Input::ChangeMembership {
                    id: RequestId(0),
                    members: Members {
                        voters: voters.ids(),
                        learners: learners.ids(),
                    },
                },
                Act::Crash { .. } => unreachable!("a crash is not an input"),
                Act::Propose => {
                    // No other entry in a run has this index and term, so all commands are distinct.
                    let next = (node.raft.term(), node.raft.log().last_index() + 1);
                    let payload = [next.0.to_le_bytes(), next.1.to_le_bytes()].concat();
                    Input::Propose {
                        id: RequestId(0),
                        payload: payload.into(),
                    }
                }
                Act::Read => {
                    node.reads += 1;
                    let id = RequestId(node.reads);
                    node.observer.read_asked(id);
                    Input::Read { id }
                }
                Act::Transfer { to } => {
                    let id = RequestId(u64::MAX);
                    node.observer.transfer_asked(id);
                    Input::Transfer {
                        id,
                        to: NodeId(to.into()),
                    }
                }
            };
            node.input(input, sent);
        })
    }

    pub(super) fn deliver(&self, message: &Message) -> Step<Scope> {
        self.step(|node, sent| {
            node.observer.received(message, &node.raft);
            node.input(Input::Message(message.clone()), sent);
        })
    }

    /// Crashes the node and restarts it from its disk plus the first `kept` writes.
    fn crash(&self, scope: &Scope, kept: usize) -> Step<Scope> {
        let mut disk = self.disk.clone();
        self.writes.iter().take(kept).for_each(|write| disk.apply(write));
        let id = usize::try_from(self.raft.config().id.0).expect("nodes are numbered from 0");
        let started = caught(|| Self::start(scope, id, disk, self.now));
        let (mut node, panic) = started.map_or_else(|panic| (self.clone(), Some(panic)), |node| (node, None));
        let notes = node.notes(true, panic);
        Step {
            node,
            sent: Vec::new(),
            notes,
        }
    }

    /// Applies an event to a copy of the node. A panic is reported in the step's notes.
    fn step(&self, happen: impl FnOnce(&mut Self, &mut Vec<(usize, Message)>)) -> Step<Scope> {
        let (mut node, mut sent) = (self.clone(), Vec::new());
        let panic = caught(|| happen(&mut node, &mut sent)).err();
        if panic.is_some() {
            node = self.clone();
        }
        let notes = node.notes(false, panic);
        Step { node, sent, notes }
    }

    fn send(&mut self, message: Message, sent: &mut Vec<(usize, Message)>) {
        self.observer.sent(&message);
        let to = usize::try_from(message.to.0).expect("nodes are numbered from 0");
        sent.push((to, message));
    }

    /// Passes one input to the core and executes all resulting outputs, in the same order as the service.
    fn input(&mut self, input: Input, sent: &mut Vec<(usize, Message)>) {
        self.observer.clock(self.now.0);
        self.raft.handle(self.now, input);
        loop {
            let outputs: Vec<Output> = std::iter::from_fn(|| self.raft.poll_output()).collect();
            let transition = self.reported.advance(&self.raft);
            self.observer.handled(&transition, &self.raft, &outputs);
            let mut next = None;
            for output in outputs {
                match output {
                    Output::Send(message) => self.send(message, sent),
                    Output::Persist(write) => self.writes.push_back(write),
                    Output::Apply(entry) => next = Some(Input::Applied(self.apply(&entry))),
                    Output::Restore(snapshot) => {
                        self.machine = machine_of(&snapshot);
                        next = Some(Input::Applied(snapshot.last.index));
                    }
                    Output::TakeSnapshot { index } => {
                        let data = self.machine.to_le_bytes().as_slice().into();
                        next = next.or(Some(Input::SnapshotTaken { index, data }));
                    }
                    Output::Answer(answer) => {
                        if let Outcome::Readable { index } = answer.outcome {
                            self.observer.read_served(answer.id, index);
                        }
                    }
                }
            }
            let Some(next) = next else { break };
            self.raft.handle(self.now, next);
        }
        self.observer.acted(&mut self.raft);
    }

    fn apply(&mut self, entry: &Entry) -> u64 {
        if let Content::Command(payload) = &entry.content {
            self.machine = xxh3_64_with_seed(payload, self.machine);
        }
        self.observer.applied(entry, self.machine);
        entry.index
    }

    /// Drains the node's observations. Returns `None` if none is relevant to a property.
    fn notes(&mut self, crashed: bool, panic: Option<Box<Failure>>) -> Option<Notes> {
        let seen = self.observer.clone();
        let mut digest = Digest(Xxh3::new(), crashed || panic.is_some());
        (crashed, panic.as_ref().map(|panic| &panic.signature)).hash(&mut digest.0);
        let Ok(()) = self.observer.tell(&mut digest);
        digest.1.then(|| Notes {
            fingerprint: digest.0.digest128(),
            crashed,
            panic,
            seen,
        })
    }
}

/// The state machine that a snapshot holds.
fn machine_of(snapshot: &Snapshot) -> u64 {
    u64::from_le_bytes(snapshot.data[..].try_into().expect("snapshots here are eight bytes"))
}

/// The observations from one step of a node.
#[derive(Clone, Debug)]
pub struct Notes {
    fingerprint: u128,
    crashed: bool,
    panic: Option<Box<Failure>>,
    seen: Observer,
}

impl Hash for Notes {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.fingerprint.hash(state);
    }
}

impl Notes {
    /// Returns the message of the panic that ended the step, if any.
    pub fn panic(&self) -> Option<&str> {
        self.panic.as_ref().map(|panic| panic.message.as_str())
    }

    pub(super) fn tell(&self, judge: &mut Properties, event: u64, node: usize) -> Result<(), Box<Violation>> {
        let (at, node) = (At { event, time: event }, node as u32);
        if let Some(panic) = &self.panic {
            return Err(Box::new(Violation {
                property: "panic",
                rule: "core",
                at,
                node,
                term: None,
                index: None,
                nodes: vec![node],
                entries: Vec::new(),
                commands: Vec::new(),
                message: panic.message.clone(),
            }));
        }
        if self.crashed {
            judge.observe(at, node, &Observation::Crashed)?;
        }
        let mut sink = PropertySink { judge, at, node };
        self.seen.clone().tell(&mut sink)?;
        judge.event_over()
    }
}

/// Returns whether an observation concerns more than timing or retry counts.
fn counts(observation: &Observation<'_>) -> bool {
    !matches!(
        observation,
        Observation::LeaderHeard { .. }
            | Observation::VoteAsked { .. }
            | Observation::PreVoteGranted { .. }
            | Observation::PreVoteReceived { .. }
            | Observation::MemberSilent { .. }
            | Observation::MemberUnheard { .. }
            | Observation::MemberLost { .. }
            | Observation::MemberRefused { .. }
            | Observation::LeaseHeld { .. }
            | Observation::LeaseDropped
    )
}

/// A hash of the notes, and whether there are any.
struct Digest(Xxh3, bool);

impl Reporter for Digest {
    type Stop = Infallible;

    fn observation(&mut self, observation: &Observation<'_>) -> Result<(), Infallible> {
        if counts(observation) {
            self.1 = true;
            observation.hash(&mut self.0);
        }
        Ok(())
    }

    fn sometimes(&mut self, _: &str) {}

    fn signal(&mut self, _: ServiceSignal) {}
}

/// Feeds notes to the property checker.
struct PropertySink<'j> {
    judge: &'j mut Properties,
    at: At,
    node: u32,
}

impl Reporter for PropertySink<'_> {
    type Stop = Box<Violation>;

    fn observation(&mut self, observation: &Observation<'_>) -> Result<(), Box<Violation>> {
        if counts(observation) {
            self.judge.observe(self.at, self.node, observation)?;
        }
        Ok(())
    }

    fn sometimes(&mut self, _: &str) {}

    fn signal(&mut self, _: ServiceSignal) {}
}
