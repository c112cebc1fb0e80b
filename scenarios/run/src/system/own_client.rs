//! A client that a system brings along, such as its own client library. This is no stable interface.
//!
//! The engine still draws the operations, paces and retries them, and records the history. But in place of one request
//! and one response, the system's client exchanges whatever it likes with the nodes, until it has an [`Outcome`].

use super::{Answer, Attempt};
use crate::operation::Operation;
use simulator::{Client, ClientContext, Duration, NodeId, Time};
use std::fmt::Debug;
use std::panic::{RefUnwindSafe, UnwindSafe};

/// Carries out the operations of one client or operator.
///
/// `C` is the engine's `Actor`, which holds this client and so has only these auto traits. The timer of its context
/// belongs to the engine.
pub trait OwnClient<C: Client>: Debug + Send + Sync + UnwindSafe + RefUnwindSafe {
    /// Begins an attempt at an operation. An earlier attempt that has no outcome yet must never get one. What
    /// the attempt sends first is to arrive `stall` late.
    fn call(
        &mut self,
        node: NodeId,
        operation: Operation,
        attempt: Attempt,
        stall: Duration,
        ctx: &mut ClientContext<'_, C>,
    );

    /// Handles what a node has sent.
    fn receive(&mut self, from: NodeId, response: C::Response, ctx: &mut ClientContext<'_, C>);

    /// Returns when the client wants to be [polled](Self::poll).
    fn deadline(&self) -> Option<Time>;

    /// Lets time pass, and returns whether the client must be [woken](Self::wake).
    fn poll(&mut self, now: Time) -> bool;

    /// Does what is due.
    fn wake(&mut self, ctx: &mut ClientContext<'_, C>);

    /// Returns how the attempt has ended, once. It must not end at the instant at which it began.
    fn take_outcome(&mut self, now: Time) -> Option<Outcome>;

    /// Returns the error with which the latest attempts have ended, if several in a row have failed.
    fn find_lasting_error(&self) -> Option<String>;
}

/// How an attempt has ended.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum Outcome {
    /// With an answer of the node that was called.
    Answered(NodeId, Answer),
    /// With an error, after which it may still take effect.
    Lost,
}
