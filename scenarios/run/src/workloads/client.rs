//! A simulated client. It issues the operations that its [`Script`] generates, and records the replies.
//!
//! One operation is in flight at a time. The client tries one node after another with the same sequence number, until
//! it gets a reply or times out. After a timeout the outcome stays *unknown*, and the client continues with a new
//! process ID, as in Jepsen. A refusal does not prove that the operation has no effect, because a copy of the request
//! may still be in flight. Only that of a first attempt over a connection does, and a client may take it as final.
//!
//! A run begins with the *fault phase*, in which faults are injected. Then each client enters the *serve phase*, which
//! shows that the cluster serves again: it reads and changes its part of the keys, and never gives up.

mod aimed;
mod own;
pub(crate) mod writes;

use super::ActorContext;
use super::chains::Chains;
use super::edge_values::EdgeValues;
use super::history::{count_new_bytes, count_read_bytes};
use super::script::{Ctx, Script, Unique};
use super::tasks::Tasks;
use crate::operation::record::OperationRecord;
use crate::operation::{Operation, Reply};
use crate::system::{Answer, Attempt, Runnable};
use serde_json::Value;
use simulator::internal::trace::events::{Invoke, Return};
use simulator::{Duration, NodeId, Ratio, Time, Topic};
use std::hint::cold_path;

/// The configuration of a client.
#[derive(Clone, Debug)]
pub(crate) struct ClientConfig {
    /// The generator of the client's operations.
    pub script: Script,
    /// How many clients share the work.
    pub clients: u16,
    /// Shortest and longest pause between two operations.
    pub think: (Duration, Duration),
    /// How long an operation is tried before its outcome is unknown.
    pub timeout: Duration,
    /// The timeout for a single attempt.
    pub attempt: Duration,
    /// The cap on the attempt timeout, which backs off during recovery once all nodes have been tried.
    pub attempt_max: Duration,
    /// The maximum number of operations in the fault phase.
    pub operations: u32,
    /// Whether the client stays with its node as long as that node responds.
    pub sticky: bool,
    /// When the faults end: the last moment at which an ordinary operation starts.
    pub faults_end: Time,
    /// The operations and pauses of the fault phase, if a stored run is replayed. Nothing is then drawn from the
    /// script.
    pub given: Option<Tasks>,
    /// Whether the refusal of a first attempt ends an operation of the fault phase.
    pub is_refusal_final: bool,
    /// The probability that an attempt in the fault phase is held up on its way.
    pub late_requests: Ratio,
    /// Takes the place of the usual longest pause before a retry, if it is longer.
    pub retry_pause: Duration,
    /// Replaces some of the values that the script draws.
    pub edge_values: EdgeValues,
    /// Present with `workload.chained`.
    pub chains: Option<Chains>,
    /// Whether `workload.aimed` times some of the requests.
    pub is_aimed: bool,
}

/// A simulated client and its history.
#[derive(Clone, Debug)]
pub struct Client {
    config: ClientConfig,
    /// The sequence number of the operation that was last refused, and how often it was.
    refusals: (u64, u64),
    /// Present with `workload.aimed`.
    aimed: Option<Box<aimed::AimedPart>>,
    /// How many operations of `history` the other clients have been shown.
    shared: usize,
    /// The node to send requests to.
    node: NodeId,
    /// The round-robin position, which ignores redirects.
    round_robin: u16,
    /// The ID by which nodes recognise this client's retries. It never changes.
    session: u32,
    /// The client's process ID, as Jepsen counts them. It changes after each unknown outcome.
    process: u32,
    /// The number of the latest operation, counting from 1. All attempts at it carry this number.
    sequence: u64,
    current: Option<InFlight>,
    /// The number of operations begun in the fault phase.
    started: u32,
    /// The operation that the script requested in response to the last reply.
    follow_up: Option<Operation>,
    history: Vec<OperationRecord>,
    /// The size of all values that the client has written or read.
    value_bytes: u64,
    /// When the client gave up each operation of `history` whose outcome is unknown. A record has no field for that.
    gave_up_at: Vec<Time>,
    /// The pauses taken in the fault phase, starting with the one before the first operation.
    pauses: Vec<Duration>,
    /// The remaining operations of the serve phase, with the next one last. `None` before that phase.
    to_serve: Option<Vec<Operation>>,
    /// Whether any operation has completed in the serve phase.
    served_fresh: bool,
    /// The number of operations in the serve phase that got no response and could not be retried.
    serve_timeouts: u32,
    /// Present if the system under test brings its own workload: a generator of operations that takes the place of
    /// `config.script`. Such operations are sent once, unless that workload asks for retries.
    own: Option<Box<own::OwnPart>>,
}

/// The operation that a client is waiting for.
#[derive(Clone, Debug)]
struct InFlight {
    /// The event number of the invocation.
    event: u64,
    operation: Operation,
    call: Time,
    /// The time at which the outcome becomes unknown. `None` in the serve phase.
    give_up: Option<Time>,
    /// Whether the last attempt has had no response.
    unanswered: bool,
    /// The number of redirects followed since the client last chose a node itself; at most [`REDIRECTS_MAX`].
    redirects: u16,
    /// The number of refusals since the last attempt; at most [`REFUSALS_MAX`].
    refusals: u16,
    /// The number of attempts that got no response.
    timeouts: u32,
    attempts: u32,
    /// The answers that have left the outcome unknown, since the client last moved on because of those.
    unknowns: u8,
}

impl InFlight {
    /// Counts a new attempt, which has had neither an answer nor a refusal yet.
    #[inline]
    fn begin_attempt(&mut self) {
        self.attempts = self.attempts.saturating_add(1);
        self.unanswered = true;
        self.refusals = 0;
    }
}

/// The maximum number of refusals handled per attempt, including stale duplicates. Further ones are ignored.
const REFUSALS_MAX: u16 = 32;

/// The maximum number of consecutive redirects to follow. Removed nodes can bounce a client between former leaders.
const REDIRECTS_MAX: u16 = 3;

/// The number of times that a node may leave an outcome unknown before the client asks another.
const UNKNOWNS_MAX: u8 = 16;

/// The number of operations that a client abandons in the serve phase before it waits longer for the next.
const ABANDONED_MAX: u32 = 24;

/// The bounds of the random wait between a failed attempt and the next.
const RETRY_DELAY_MIN: Duration = Duration::from_millis(1);
const RETRY_DELAY_MAX: Duration = Duration::from_millis(20);

/// Event handlers.
impl Client {
    /// Spreads the clients over the nodes by their IDs, and pauses before the first operation.
    pub(super) fn start<S: Runnable>(&mut self, ctx: &mut ActorContext<'_, '_, S>) {
        self.session = u32::from(ctx.id().0);
        self.process = self.session;
        self.round_robin = ctx.id().0 % ctx.nodes().len() as u16;
        self.node = NodeId(self.round_robin);
        if let Some(aimed) = &mut self.aimed {
            aimed.home = self.node;
        }
        self.pause(ctx);
    }

    /// Ends the operation in flight with a node's answer, or tries it again.
    pub(super) fn on_answer<S: Runnable>(&mut self, answer: Answer, ctx: &mut ActorContext<'_, '_, S>) {
        // An answer to any operation but the one in flight is late, or a second copy.
        let Some(current) = &self.current else { return };
        if answer.sequence != self.sequence {
            return;
        }
        // After a retry a refusal proves nothing, since an earlier attempt may still take effect. Nor does it end an
        // operation of the serve phase, which has no time to `give_up`.
        let is_final = self.config.is_refusal_final && current.attempts == 1 && current.give_up.is_some();
        if matches!(answer.reply, Reply::NotLeader { .. } | Reply::Refused) {
            self.refusals = (self.sequence, self.count_refusals() + 1);
        }
        if let Some(own) = &self.own {
            cold_path();
            let asks_for_retry = match answer.reply {
                Reply::NotLeader { .. } | Reply::Refused => !is_final,
                Reply::Unknown => true,
                _ => false,
            };
            if !(own.retries && asks_for_retry) {
                return self.take_own_reply(answer, ctx);
            }
        }
        match answer.reply {
            reply @ (Reply::NotLeader { .. } | Reply::Refused) if is_final => self.end_as_refused(reply, ctx),
            // Each refusal resets the timer, and a flood of duplicates must not postpone the next attempt forever.
            Reply::NotLeader { .. } | Reply::Refused if current.refusals >= REFUSALS_MAX => {}
            Reply::NotLeader { leader } => self.retry_soon(leader, ctx),
            Reply::Refused => self.retry_soon(None, ctx),
            // The node cannot tell whether the attempt takes effect, and asks for a retry.
            Reply::Unknown => self.ask_again(ctx),
            // The nodes have forgotten the session, so no retry can find out what happened.
            Reply::Expired => self.abandon(ctx),
            reply => self.end_with_result(reply, answer.applied, ctx),
        }
    }

    /// Handles an attempt that has ended in an error, and may still take effect.
    pub(super) fn lose_attempt<S: Runnable>(&mut self, ctx: &mut ActorContext<'_, '_, S>) {
        match &self.current {
            None => {}
            Some(current) if self.may_repeat(&current.operation, ctx) => self.retry_soon(None, ctx),
            Some(_) => self.abandon(ctx),
        }
    }

    /// Begins the next operation after a pause, or else retries or gives up the one in flight.
    pub(super) fn on_timer<S: Runnable>(&mut self, ctx: &mut ActorContext<'_, '_, S>) {
        let Some(current) = &self.current else {
            return self.next_operation(ctx);
        };
        if current.give_up.is_some_and(|give_up| ctx.now() >= give_up) {
            return self.end_as_unknown(ctx);
        }
        if self.gives_up_early(current) {
            return self.end_as_unknown(ctx);
        }
        if !current.unanswered {
            // The short wait after a failed attempt is over, and `retry_soon` has chosen the node.
            return self.send_attempt(ctx);
        }
        if self.may_repeat(&current.operation, ctx) {
            self.count_timeout();
            self.move_on(ctx);
            return self.send_attempt(ctx);
        }
        // The attempt has timed out, but may still be in flight, and a retry could make it take effect twice.
        match current.give_up {
            Some(give_up) => ctx.set_timer(Some(give_up)),
            // The serve phase has no deadline to wait for.
            None => {
                self.serve_timeouts += 1;
                self.abandon(ctx);
            }
        }
    }
}

impl Client {
    /// Creates a client that has not started yet.
    pub(crate) fn new(config: ClientConfig) -> Self {
        Self {
            aimed: config.is_aimed.then(|| Box::new(aimed::AimedPart::NEW)),
            config,
            refusals: (0, 0),
            shared: 0,
            node: NodeId(0),
            round_robin: 0,
            session: 0,
            process: 0,
            sequence: 0,
            current: None,
            started: 0,
            follow_up: None,
            history: Vec::new(),
            value_bytes: 0,
            gave_up_at: Vec::new(),
            pauses: Vec::new(),
            to_serve: None,
            served_fresh: false,
            serve_timeouts: 0,
            own: None,
        }
    }

    /// Returns the next operation that has ended since the last call, for all clients to [`learn`](Self::learn).
    pub(crate) fn take_news(&mut self) -> Option<OperationRecord> {
        let record = self.history.get(self.shared)?;
        self.shared += 1;
        Some(record.clone())
    }

    /// Takes in how an operation of any client has ended.
    pub(crate) fn learn(&mut self, record: &OperationRecord) {
        if let (Some(chains), Some((_, reply))) = (&mut self.config.chains, &record.returned) {
            chains.learn(&record.operation, reply);
        }
    }

    /// Leaves the client nothing to do, in either phase. A world always has a client, even if its system has none.
    pub(crate) fn make_idle(&mut self) {
        self.config.operations = 0;
        self.to_serve = Some(Vec::new());
    }

    /// Returns all operations in order. An operation in flight is included with an unknown outcome.
    pub fn history(&self) -> impl Iterator<Item = OperationRecord> + '_ {
        let current = self.current.iter().map(|current| self.record(current.clone(), None));
        self.history.iter().cloned().chain(current)
    }

    /// Returns the completed and abandoned operations, in order.
    pub fn recorded(&self) -> &[OperationRecord] {
        &self.history
    }

    /// Returns whether an operation that may have changed something has had its result after this event.
    pub(crate) fn has_updated_since(&self, event: u64) -> bool {
        let Some(last) = self.history.last().filter(|last| last.end > Some(event)) else {
            return false;
        };
        match (&last.operation, &last.returned) {
            (Operation::Read { .. }, _) | (_, None | Some((_, Reply::Swapped { swapped: false }))) => false,
            _ => !last.is_refused(),
        }
    }

    /// Returns the operation in flight, if any.
    pub fn in_flight(&self) -> Option<OperationRecord> {
        self.current.as_ref().map(|current| self.record(current.clone(), None))
    }

    /// Returns the operations and pauses of the fault phase.
    pub fn tasks(&self) -> Tasks {
        let firsts = self.history().enumerate().filter(|(place, _)| !self.is_repeat(*place));
        let done = firsts.take(self.started as usize);
        Tasks::new(&self.pauses, done.map(|(_, recorded)| recorded.operation))
    }

    #[inline]
    fn is_in_serve_phase(&self) -> bool {
        self.to_serve.is_some()
    }

    /// Returns whether the client has finished the serve phase.
    pub fn has_served(&self) -> bool {
        self.left_to_serve() == 0
    }

    /// Returns whether the client has completed an operation in the serve phase, or has none left.
    pub fn is_being_served(&self) -> bool {
        self.served_fresh || self.has_served()
    }

    /// Returns the number of operations left in the serve phase, including the one in flight, or `usize::MAX` before
    /// that phase.
    pub fn left_to_serve(&self) -> usize {
        let in_flight = usize::from(self.current.is_some()) + usize::from(self.follow_up.is_some());
        match (&self.to_serve, &self.own) {
            (None, _) => usize::MAX,
            (Some(_), Some(own)) => own.script.count_left(),
            (Some(left), None) => left.len() + in_flight,
        }
    }

    /// Returns whether an attempt of unknown outcome may be followed by another.
    #[inline]
    fn may_repeat<S: Runnable>(&self, operation: &Operation, ctx: &ActorContext<'_, '_, S>) -> bool {
        match &self.own {
            Some(own) => own.retries,
            None => ctx.may_repeat(operation),
        }
    }

    /// Returns the operation that the client is still waiting for.
    pub fn waits_for(&self) -> Option<&Operation> {
        self.current.as_ref().map(|current| &current.operation)
    }

    /// Begins the next operation of either phase. A client that has none left waits for the faults to end.
    fn next_operation<S: Runnable>(&mut self, ctx: &mut ActorContext<'_, '_, S>) {
        if ctx.now() >= self.config.faults_end {
            return match self.own {
                Some(_) => self.serve_own(ctx),
                None => self.serve_next(ctx),
            };
        }
        if let Some(operation) = self.take_repeat() {
            return self.invoke(operation, Some(ctx.now() + self.config.timeout), ctx);
        }
        let Some(operation) = self.draw(ctx) else {
            return self.wake(self.config.faults_end, ctx);
        };
        // A system's own workload may tie each client to one node.
        if let Some(home) = self.own.as_ref().and_then(|own| own.script.home()) {
            self.node = home;
        }
        self.started += 1;
        let give_up = ctx.now() + self.config.timeout;
        self.invoke(operation, Some(give_up), ctx);
    }

    /// Returns the next operation of the fault phase, or `None` once the client has begun them all. It comes from the
    /// stored run that is replayed, or else from the system's own workload, or else from the script.
    fn draw<S: Runnable>(&mut self, ctx: &mut ActorContext<'_, '_, S>) -> Option<Operation> {
        if let Some(given) = &self.config.given {
            let task = given.tasks.get(self.started as usize)?;
            return Some(match &self.own {
                Some(own) => own.script.renew(&task.operation),
                None => task.operation.clone(),
            });
        }
        if self.started >= self.config.operations {
            return None;
        }
        if let Some(read) = self.take_prompted_read()
            && self.own.as_ref().is_none_or(|own| !own.carries_commands)
        {
            return Some(read);
        }
        if let Some(own) = &mut self.own {
            let operation = own.script.draw(ctx.stream());
            return Some(self.continue_chain(operation));
        }
        if let Some(follow_up) = self.follow_up.take() {
            return Some(follow_up);
        }
        let unique = Unique::new(ctx.id(), self.started + 1);
        let now = ctx.now();
        let mut operation = self.config.script.draw(unique, &mut Ctx::new(now, ctx.stream()));
        // The script writes values that are unique in the run. The scenario may want some to be zero or empty instead.
        self.config.edge_values.apply(&mut operation, ctx.id(), ctx.stream());
        Some(self.continue_chain(operation))
    }

    #[inline]
    fn continue_chain(&self, mut operation: Operation) -> Operation {
        if let Some(chains) = &self.config.chains {
            chains.apply(&mut operation);
        }
        operation
    }

    /// Starts the next operation of the serve phase, if one is left. The first call enters that phase.
    fn serve_next<S: Runnable>(&mut self, ctx: &mut ActorContext<'_, '_, S>) {
        if !self.is_in_serve_phase() {
            // Drop any follow-up left over from the fault phase.
            self.follow_up = None;
            // A stored run lists the operations of the fault phase in place of the draws that made them. The draws from
            // here on must be stored, so they are recorded under another topic.
            ctx.stream().topic(Topic::Serve);
            let operations = self.config.script.share(ctx.id(), self.config.clients);
            // Reversed, so that `pop` yields them in order.
            self.to_serve = Some(operations.into_iter().rev().collect());
        }
        let next = self
            .follow_up
            .take()
            .or_else(|| self.to_serve.as_mut().and_then(Vec::pop));
        if let Some(operation) = next {
            self.invoke(operation, None, ctx);
        }
    }

    /// Begins an operation, whose outcome becomes unknown at the time `give_up` if there is one.
    fn invoke<S: Runnable>(&mut self, operation: Operation, give_up: Option<Time>, ctx: &mut ActorContext<'_, '_, S>) {
        self.sequence += 1;
        self.value_bytes += count_new_bytes(&operation) as u64;
        if let Some(own) = &mut self.own {
            cold_path();
            own.script.note_invoked(&operation);
        }
        let process = self.process.into();
        // `tell` adds an event to the run's trace, and returns its number.
        let event = ctx.tell(|| Invoke {
            process,
            operation: self.show_operation(&operation),
        });
        self.current = Some(InFlight {
            event,
            operation,
            call: ctx.now(),
            give_up,
            unanswered: false,
            redirects: 0,
            refusals: 0,
            timeouts: 0,
            attempts: 0,
            unknowns: 0,
        });
        self.send_attempt(ctx);
    }

    /// Sends the operation in flight to `self.node`, for the first time or again, and sets the timer for the answer.
    fn send_attempt<S: Runnable>(&mut self, ctx: &mut ActorContext<'_, '_, S>) {
        let current = self.current.as_mut().expect("an operation is in flight");
        current.begin_attempt();
        let earlier_timeouts = current.timeouts;
        let operation = current.operation.clone();

        // All attempts at one operation carry the same ID, by which a node can recognise a retry.
        let id = Attempt {
            session: self.session,
            sequence: self.sequence,
        };
        let extra_delay = self.draw_stall(ctx);
        let is_supported = ctx.ask_with_delay(self.node, operation, id, extra_delay);
        assert!(is_supported, "a system must support every operation of its workloads");

        // In the serve phase the operation must complete in the end, so there the timeout grows.
        let timeout = if self.is_in_serve_phase() {
            self.back_off(earlier_timeouts, ctx.nodes().len() as u32, ctx.has_client_library())
        } else {
            self.config.attempt
        };
        self.wake(ctx.now() + timeout, ctx);
    }

    /// Returns how long a request is held up on its way: zero, unless it is drawn as one of the `late_requests`.
    #[inline]
    fn draw_stall<S: Runnable>(&self, ctx: &mut ActorContext<'_, '_, S>) -> Duration {
        if self.config.late_requests.is_zero() || ctx.now() >= self.config.faults_end {
            return Duration::ZERO;
        }
        cold_path();
        // Long enough that the client may give up, and complete a few more operations, before the request arrives.
        // An aimed client's pauses are long, but seldom taken in full.
        let think_max = if self.aimed.is_some() {
            Duration::ZERO
        } else {
            self.config.think.1
        };
        let longest = Duration(2 * (self.config.timeout.0 + think_max.0));
        // Like any other fault, the stall ends with the fault phase.
        let left = Duration(self.config.faults_end.0 - ctx.now().0);
        ctx.draw_stall(self.config.late_requests, longest).min(left)
    }

    /// Returns how long an attempt of the serve phase waits, after `timeouts` earlier ones have had no answer.
    /// With `has_client_library`, an attempt is a call of the system's client library, and not a single request.
    fn back_off(&self, timeouts: u32, nodes: u32, has_client_library: bool) -> Duration {
        // Back off once every node has been tried. The operation may just be queued behind others in the log, and
        // retries would lengthen that queue.
        let doublings_for_timeouts = timeouts.saturating_sub(nodes);
        // An operation that cannot be retried never has earlier timeouts, and its one attempt may be too short for any
        // answer. So also back off once too many such operations have been abandoned.
        let tolerated = if has_client_library { 0 } else { ABANDONED_MAX };
        let doublings_for_abandoned = self.serve_timeouts.saturating_sub(tolerated);
        // A client library may need several round trips for one attempt, to connect and to find the leader.
        let round_trips = if has_client_library { 4 } else { 1 };

        // The cap keeps the shift from overflowing.
        let doublings = doublings_for_timeouts.max(doublings_for_abandoned).min(20);
        let longer = Duration(self.config.attempt.0.saturating_mul(1 << doublings));
        let longest = Duration(self.config.attempt_max.0.saturating_mul(round_trips));
        longer.min(longest).max(self.config.attempt)
    }

    /// Sets the timer to `at` or the operation's deadline, whichever is earlier.
    fn wake<S: Runnable>(&mut self, at: Time, ctx: &mut ActorContext<'_, '_, S>) {
        let give_up = self.current.as_ref().and_then(|current| current.give_up);
        ctx.set_timer(Some(give_up.map_or(at, |give_up| at.min(give_up))));
    }

    /// Records the result of the operation in flight, shows it to the script, and pauses.
    fn end_with_result<S: Runnable>(&mut self, reply: Reply, applied: Option<u64>, ctx: &mut ActorContext<'_, '_, S>) {
        let current = self.current.take().expect("an operation is in flight");
        let process = self.process.into();
        let end = ctx.tell(|| Return {
            process,
            reply: reply_to_json(&reply),
        });
        self.value_bytes += count_read_bytes(&reply) as u64;
        self.served_fresh = self.is_in_serve_phase();
        let now = ctx.now();
        let draws = &mut Ctx::new(now, ctx.stream());
        self.follow_up = self.config.script.answered(&current.operation, &reply, draws);
        self.history.push(OperationRecord {
            applied,
            end: Some(end),
            ..self.record(current, Some((ctx.now(), reply)))
        });
        self.pause(ctx);
    }

    /// Ends an operation whose only attempt was refused. The next one goes where a retry would have gone.
    fn end_as_refused<S: Runnable>(&mut self, reply: Reply, ctx: &mut ActorContext<'_, '_, S>) {
        let current = self.current.take().expect("an operation is in flight");
        let process = self.process.into();
        let end = ctx.tell(|| Return {
            process,
            reply: reply_to_json(&reply),
        });
        // Former leaders may name each other for a long time, so every few operations the client picks a node itself.
        let follows_redirect = !self.sequence.is_multiple_of(u64::from(REDIRECTS_MAX) + 1);
        let is_leader_named = matches!(reply, Reply::NotLeader { leader: Some(_) });
        if !self.stays_after_refusal(is_leader_named, ctx.nodes().len()) {
            match reply {
                Reply::NotLeader { leader: Some(leader) } if follows_redirect => self.node = NodeId(leader),
                _ => self.next_node(ctx),
            }
        }
        self.history.push(OperationRecord {
            end: Some(end),
            ..self.record(current, Some((ctx.now(), reply)))
        });
        self.pause(ctx);
    }

    /// Abandons an operation that timed out. Its outcome will never be known, so the client takes a new process ID.
    fn end_as_unknown<S: Runnable>(&mut self, ctx: &mut ActorContext<'_, '_, S>) {
        let current = self.current.take().expect("an operation is in flight");
        let process = self.process.into();
        let end = ctx.tell(|| Return {
            process,
            reply: reply_to_json(&Reply::Unknown),
        });
        self.history.push(OperationRecord {
            end: Some(end),
            ..self.record(current, None)
        });
        self.gave_up_at.push(ctx.now());
        // Stepping by the number of clients keeps the IDs of different clients apart.
        self.process += u32::from(self.config.clients);
        self.move_on(ctx);
        self.pause(ctx);
    }

    /// Handles an operation that cannot be retried: records its outcome as unknown and, in the serve phase, queues a
    /// replacement.
    fn abandon<S: Runnable>(&mut self, ctx: &mut ActorContext<'_, '_, S>) {
        let operation = self.current.as_ref().map(|current| current.operation.clone());
        if let Some(left) = self.to_serve.as_mut().filter(|_| self.own.is_none()) {
            left.extend(operation);
        }
        self.end_as_unknown(ctx);
    }

    /// Returns the number of operations that the client has invoked.
    pub(crate) fn invoked(&self) -> u64 {
        self.sequence
    }

    /// Returns how often nodes have refused its latest operation.
    pub(crate) fn count_refusals(&self) -> u64 {
        let (sequence, count) = self.refusals;
        if sequence == self.sequence { count } else { 0 }
    }

    /// Returns the size of all values that the client has written or read.
    pub(crate) fn count_value_bytes(&self) -> u64 {
        self.value_bytes
    }

    /// Makes the record of an operation. The caller fills in `end` and `applied` if it knows them.
    fn record(&self, current: InFlight, returned: Option<(Time, Reply)>) -> OperationRecord {
        let InFlight {
            event, operation, call, ..
        } = current;
        OperationRecord {
            process: self.process,
            call,
            event,
            operation,
            returned,
            end: None,
            command: (self.session, self.sequence),
            applied: None,
        }
    }

    fn count_timeout(&mut self) {
        if let Some(current) = &mut self.current {
            current.timeouts = current.timeouts.saturating_add(1);
        }
    }

    /// Chooses the node for the next attempt after one that failed, and sets the timer for it. The client follows a
    /// redirect to `leader`, but after a few in a row it picks the next node itself.
    fn retry_soon<S: Runnable>(&mut self, leader: Option<u16>, ctx: &mut ActorContext<'_, '_, S>) {
        let stays = self.stays_after_refusal(leader.is_some(), ctx.nodes().len());
        let current = self.current.as_mut().expect("an operation is in flight");
        current.unanswered = false;
        current.refusals += 1;
        if !stays {
            match leader {
                Some(leader) if current.redirects < REDIRECTS_MAX => {
                    current.redirects += 1;
                    self.node = NodeId(leader);
                }
                _ => {
                    current.redirects = 0;
                    self.next_node(ctx);
                }
            }
        }
        let longest = if leader == Some(self.node.0) {
            RETRY_DELAY_MAX
        } else {
            RETRY_DELAY_MAX.max(self.config.retry_pause)
        };
        let soon = ctx.now() + Duration(ctx.range_about(Topic::RetryPolicy, RETRY_DELAY_MIN.0, longest.0));
        self.wake(soon, ctx);
    }

    /// Repeats the operation in flight, whose outcome a node has said to be unknown. A deposed leader will name its
    /// successor next time. But a node that is no member may never know more, so the client does not stay for ever.
    fn ask_again<S: Runnable>(&mut self, ctx: &mut ActorContext<'_, '_, S>) {
        let current = self.current.as_mut().expect("an operation is in flight");
        // In the fault phase the client gives the operation up in time, and moves on then.
        current.unknowns += u8::from(current.give_up.is_none());
        if current.unknowns == UNKNOWNS_MAX {
            current.unknowns = 0;
            self.move_on(ctx);
        }
        self.send_attempt(ctx);
    }

    /// Returns whether a sticky client stays with a node that has refused it. In a large cluster it would hardly ever
    /// meet the leader, and the run would test nothing, so there every fourth operation follows a redirect.
    fn stays_after_refusal(&self, is_leader_named: bool, nodes: usize) -> bool {
        const FEW_NODES: usize = 10;
        let follows = nodes > FEW_NODES && is_leader_named && self.sequence % 4 == 1;
        self.config.sticky && !self.is_in_serve_phase() && !follows
    }

    /// Switches away from an unresponsive node. In the fault phase, a sticky client does so only one time in four.
    fn move_on<S: Runnable>(&mut self, ctx: &mut ActorContext<'_, '_, S>) {
        let leaves = !self.config.sticky || self.is_in_serve_phase() || ctx.range_about(Topic::RetryPolicy, 0, 3) == 0;
        if leaves {
            self.next_node(ctx);
        }
    }

    /// Moves to the next node in round-robin order, regardless of redirects.
    fn next_node<S: Runnable>(&mut self, ctx: &mut ActorContext<'_, '_, S>) {
        self.round_robin = (self.round_robin + 1) % ctx.nodes().len() as u16;
        self.node = NodeId(self.round_robin);
    }

    /// Sets the timer for the next operation. In the serve phase that follows at once.
    fn pause<S: Runnable>(&mut self, ctx: &mut ActorContext<'_, '_, S>) {
        let mut think = Duration::ZERO;
        if ctx.now() < self.config.faults_end {
            if let Some(pause) = self.find_pause_before_repeat() {
                return ctx.set_timer(Some(ctx.now() + pause));
            }
            think = self.think(ctx);
            self.pauses.push(think);
            if let Some(aimed) = &mut self.aimed {
                // The run ends this pause, unless the faults end first.
                aimed.due = Some(ctx.now() + think);
                return ctx.set_timer(Some(self.config.faults_end));
            }
        }
        let wake = ctx.now() + think;
        ctx.set_timer(Some(wake));
    }

    /// Returns the pause before the next operation: that of the stored run that is replayed, or else the one that the
    /// system's own workload asks for, or else a random one. After its last operation, a stored run has the pause
    /// `rest`.
    fn think<S: Runnable>(&mut self, ctx: &mut ActorContext<'_, '_, S>) -> Duration {
        let (min, max) = self.config.think;
        match &self.config.given {
            None => {
                let own = self.own.as_mut();
                let pause = own.and_then(|own| own.script.draw_pause(ctx.now(), ctx.stream()));
                pause.unwrap_or_else(|| Duration(ctx.range(min.0, max.0)))
            }
            Some(given) => {
                let next = given.tasks.get(self.started as usize);
                next.map_or(given.rest, |task| task.pause)
            }
        }
    }
}

/// Converts an operation to JSON for the trace. It is not generic, so that no system's crate compiles it again.
pub(super) fn operation_to_json(operation: &Operation) -> Value {
    serde_json::to_value(operation).expect("operations serialize to JSON")
}

/// Like [`operation_to_json`], for a reply.
pub(super) fn reply_to_json(reply: &Reply) -> Value {
    serde_json::to_value(reply).expect("replies serialize to JSON")
}
