//! Clients of the system under test: seeded state machines that send requests and wait for responses.
//!
//! A client never crashes and reads true time, so its records form a history. When a client times out, the outcome of
//! its operation is *unknown*. The client must record this itself, because the world has no notion of operations.

use crate::call::CallFaults;
use crate::decision::Topic;
use crate::exposure::Exposure;
use crate::id::{ClientId, Endpoint, NodeId, NodeIds};
use crate::kernel::Kernel;
use crate::process::{Never, Payload, Polled, Process};
use crate::random::{Ratio, Stream};
use crate::time::{Duration, Time};
use crate::trace::LogLevel;
use serde_json::Value;
use simulator_trace::events::TypedEvent;
use simulator_trace::internal::choose_kind;
use std::marker::PhantomData;

/// A client as a state machine.
pub trait Client: Sized {
    /// The requests this client sends.
    type Request: Payload;
    /// The responses this client receives.
    type Response: Payload;

    /// Called when the world starts.
    fn on_start(&mut self, ctx: &mut ClientContext<'_, Self>);

    /// Called when a response arrives. Responses may be late or duplicated.
    fn on_response(&mut self, from: NodeId, response: Self::Response, ctx: &mut ClientContext<'_, Self>);

    /// Called when the timer set by [`ClientContext::set_timer`] fires. The timer is then unset.
    fn on_timer(&mut self, ctx: &mut ClientContext<'_, Self>);

    /// Whether [`poll_timer`](Self::poll_timer) is called.
    #[doc(hidden)]
    const POLLS_TIMER: bool = false;

    /// As [`Process::poll_timer`].
    #[doc(hidden)]
    fn poll_timer(&mut self, now: Time) -> Polled<Time> {
        let _ = now;
        Polled::Due
    }
}

/// A client whose request and response types match the process `P`.
pub trait ClientOf<P: Process>: Client<Request = P::Request, Response = P::Response> {}

impl<P: Process, C: Client<Request = P::Request, Response = P::Response>> ClientOf<P> for C {}

/// The part of the kernel that a client uses. It hides the type of the messages between nodes.
pub(crate) trait ClientHost<Request> {
    fn now(&self) -> Time;
    fn nodes(&self) -> NodeIds;
    fn exposure(&self) -> &Exposure;
    fn call_faults(&mut self) -> (&mut CallFaults, &mut Exposure);
    fn send(&mut self, from: ClientId, to: NodeId, request: Request, stall: Duration);
    fn set_timer(&mut self, client: ClientId, at: Option<Time>);
    fn stream(&mut self, client: ClientId) -> &mut Stream;
    fn tracing(&self) -> bool;
    fn log(&mut self, level: LogLevel, target: &str, text: &str);
    fn note(&mut self, client: ClientId, kind: &'static str, fields: &mut dyn FnMut() -> Value) -> u64;
    fn digest_outcome(&mut self, client: ClientId, outcome: &[u8]);
}

impl<M: Payload, Q: Payload, R: Payload> ClientHost<Q> for Kernel<M, Q, R> {
    fn now(&self) -> Time {
        self.now
    }

    fn nodes(&self) -> NodeIds {
        self.node_ids()
    }

    fn exposure(&self) -> &Exposure {
        &self.exposure
    }

    fn call_faults(&mut self) -> (&mut CallFaults, &mut Exposure) {
        (&mut self.call_faults, &mut self.exposure)
    }

    fn send(&mut self, from: ClientId, to: NodeId, request: Q, stall: Duration) {
        self.send_request(from, to, request, stall);
    }

    fn set_timer(&mut self, client: ClientId, at: Option<Time>) {
        self.set_client_timer(client, at);
    }

    fn stream(&mut self, client: ClientId) -> &mut Stream {
        self.client_stream(client)
    }

    fn tracing(&self) -> bool {
        self.trace.on
    }

    fn log(&mut self, level: LogLevel, target: &str, text: &str) {
        self.trace.log(level, target, text);
    }

    fn note(&mut self, client: ClientId, kind: &'static str, fields: &mut dyn FnMut() -> Value) -> u64 {
        Kernel::note(self, Some(Endpoint::Client(client)), kind, fields)
    }

    fn digest_outcome(&mut self, client: ClientId, outcome: &[u8]) {
        Kernel::digest_outcome(self, Some(Endpoint::Client(client)), outcome);
    }
}

/// A client's interface to the world while it handles an event.
pub struct ClientContext<'a, C: Client> {
    host: &'a mut dyn ClientHost<C::Request>,
    client: ClientId,
    /// The true time, which stands still during an event.
    now: Time,
}

impl<'a, C: Client> ClientContext<'a, C> {
    #[inline(always)]
    pub(crate) fn new(host: &'a mut dyn ClientHost<C::Request>, client: ClientId) -> Self {
        let now = host.now();
        Self { host, client, now }
    }

    /// Returns this client's ID.
    pub fn id(&self) -> ClientId {
        self.client
    }

    /// Returns the IDs of all nodes.
    pub fn nodes(&self) -> NodeIds {
        self.host.nodes()
    }

    /// Returns the true time.
    pub fn now(&self) -> Time {
        self.now
    }

    /// Returns the faults that have fired so far. That is for a host's reports, and must decide nothing in the run.
    #[doc(hidden)]
    pub fn exposure(&self) -> &Exposure {
        self.host.exposure()
    }

    /// Returns the faults that wait for calls, and the counts to which a host adds their effects.
    #[doc(hidden)]
    pub fn call_faults(&mut self) -> (&mut CallFaults, &mut Exposure) {
        self.host.call_faults()
    }

    /// Sends a request to a node.
    ///
    /// # Panics
    ///
    /// Panics if the node does not exist.
    pub fn send(&mut self, to: NodeId, request: C::Request) {
        self.send_stalled(to, request, Duration::ZERO);
    }

    /// Sends a request that arrives `stall` later than it would, even over a connection. Later requests overtake it, as
    /// they do when a client has given up on one connection and opened another.
    #[doc(hidden)]
    pub fn send_stalled(&mut self, to: NodeId, request: C::Request, stall: Duration) {
        self.host.send(self.client, to, request, stall);
    }

    /// Returns a time of up to `longest` with the probability `share`, and otherwise zero. That is one decision, so
    /// that a shrinker can drop it without shifting the later ones.
    #[doc(hidden)]
    pub fn draw_stall(&mut self, share: Ratio, longest: Duration) -> Duration {
        Duration(self.stream().on(Topic::Behind, |stream| {
            stream.decide(0, |stream| {
                if stream.chance(share) {
                    stream.range(1, longest.0)
                } else {
                    0
                }
            })
        }))
    }

    /// Sets, moves or clears this client's single timer. A time in the past fires immediately, as a separate event.
    pub fn set_timer(&mut self, at: Option<Time>) {
        self.host.set_timer(self.client, at);
    }

    /// Returns this client's random stream, which is its share of the workload's randomness.
    pub fn stream(&mut self) -> &mut Stream {
        self.host.stream(self.client)
    }

    /// Returns 64 random bits from this client's stream.
    pub fn random(&mut self) -> u64 {
        self.stream().next_u64()
    }

    /// Returns a uniform number in `min..=max` from this client's stream.
    ///
    /// # Panics
    ///
    /// Panics if `min > max`.
    pub fn range(&mut self, min: u64, max: u64) -> u64 {
        self.stream().range(min, max)
    }

    /// Like [`range`](Self::range), but files the decision under `topic` instead of the client's work. The neutral
    /// default is `min`.
    ///
    /// # Panics
    ///
    /// Panics if `min > max`.
    pub fn range_about(&mut self, topic: Topic, min: u64, max: u64) -> u64 {
        self.stream().on(topic, |stream| stream.range(min, max))
    }

    /// Returns whether a trace is being recorded. The client's behaviour must not depend on this.
    pub fn tracing(&self) -> bool {
        self.host.tracing()
    }

    /// Attaches a line of a log to the current event, as [`Context::log`](crate::Context::log) does.
    #[doc(hidden)]
    pub fn log(&mut self, level: LogLevel, target: &str, text: &str) {
        self.host.log(level, target, text);
    }

    /// Adds your own event to the trace, as [`Context::trace`](crate::Context::trace) does, and returns its number.
    ///
    /// `fields` returns an object and is called only when tracing is on. Call this method even when tracing is off,
    /// because each call consumes an event number.
    pub fn trace(&mut self, kind: &'static str, fields: impl FnOnce() -> Value) -> u64 {
        let kind = if self.tracing() { choose_kind(kind) } else { kind };
        self.note(kind, fields)
    }

    /// Adds to the digest how a hosted program has ended, which no message shows.
    #[doc(hidden)]
    pub fn digest_outcome(&mut self, outcome: &[u8]) {
        self.host.digest_outcome(self.client, outcome);
    }

    fn note(&mut self, kind: &'static str, fields: impl FnOnce() -> Value) -> u64 {
        let mut fields = Some(fields);
        self.host.note(self.client, kind, &mut || {
            fields.take().map_or(Value::Null, |fields| fields())
        })
    }

    /// Like [`ClientContext::trace`], for an event of the standard [vocabulary](simulator_trace::events).
    pub fn tell<M: TypedEvent>(&mut self, event: impl FnOnce() -> M) -> u64 {
        self.note(M::KIND, || event().fields())
    }
}

/// An uninhabited client type, for protocols without clients.
#[derive(Debug)]
pub struct NoClient<Request = Never, Response = Never> {
    never: Never,
    payloads: PhantomData<fn() -> (Request, Response)>,
}

impl<Request, Response> Clone for NoClient<Request, Response> {
    fn clone(&self) -> Self {
        match self.never {}
    }
}

impl<Request: Payload, Response: Payload> Client for NoClient<Request, Response> {
    type Request = Request;
    type Response = Response;

    fn on_start(&mut self, _ctx: &mut ClientContext<'_, Self>) {
        match self.never {}
    }

    fn on_response(&mut self, _from: NodeId, _response: Response, _ctx: &mut ClientContext<'_, Self>) {
        match self.never {}
    }

    fn on_timer(&mut self, _ctx: &mut ClientContext<'_, Self>) {
        match self.never {}
    }
}
