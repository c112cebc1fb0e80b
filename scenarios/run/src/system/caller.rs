//! How an operation reaches the nodes. This is no stable interface.
//!
//! The engine draws the operations, paces and retries them, and records the history. A state machine makes one request
//! of each attempt. A client library exchanges whatever it likes with the nodes, until it has an [`Outcome`].

use super::{Answer, Attempt};
use crate::operation::Operation;
use simulator::{ClientContext, ClientOf, Duration, NodeId, Process, Time};

/// Carries out the operations of one client or operator, on nodes that are `P`. The timer of its context belongs to
/// the engine.
pub trait Caller<P: Process>: Sized + 'static {
    /// Whether it runs code of its own, with timers. Only then are the methods from [`deadline`](Self::deadline) on
    /// called, and `P` must [poll](Process::POLLS_TIMER) its timers.
    const IS_LIBRARY: bool;

    /// Begins an attempt at an operation, and returns `true`, unless the system does not support that. A library must
    /// never give an earlier attempt an outcome afterwards. What the attempt sends first is to arrive `stall` late.
    fn call<C: ClientOf<P>>(
        &mut self,
        node: NodeId,
        operation: Operation,
        attempt: Attempt,
        stall: Duration,
        ctx: &mut ClientContext<'_, C>,
    ) -> bool;

    /// Handles what a node has sent, and returns the answer in it. A library has an [outcome](Self::take_outcome)
    /// instead.
    fn receive<C: ClientOf<P>>(
        &mut self,
        from: NodeId,
        response: P::Response,
        ctx: &mut ClientContext<'_, C>,
    ) -> Option<Answer>;

    /// Returns whether an operation may be retried while its outcome is unknown. A program is not trusted with that.
    fn may_repeat(&self, _operation: &Operation) -> bool {
        false
    }

    /// Returns a copy for a fork of the run. It must have one if the nodes can be copied.
    fn copied(&self) -> Option<Self> {
        None
    }

    /// Returns when the library wants to be [polled](Self::poll).
    fn deadline(&self) -> Option<Time> {
        None
    }

    /// Lets time pass, and returns whether the library must be [woken](Self::wake).
    fn poll(&mut self, _now: Time) -> bool {
        true
    }

    /// Does what is due.
    fn wake<C: ClientOf<P>>(&mut self, _ctx: &mut ClientContext<'_, C>) {}

    /// Returns how the attempt has ended, once. It must not end at the instant at which it began.
    fn take_outcome(&mut self, _now: Time) -> Option<Outcome> {
        None
    }

    /// Returns whether a process that a fault has stopped has yet to be started again, or may yet get ready.
    fn awaits_stopped_process(&self) -> bool {
        false
    }

    /// Returns whether a process of the cluster has yet to come back from a restart, if the library can tell.
    fn is_cluster_restarting(&self) -> bool {
        false
    }

    /// Returns the error with which the latest attempts have ended, if several in a row have failed.
    fn find_lasting_error(&self) -> Option<String> {
        None
    }
}

/// How an attempt has ended.
#[derive(Clone, Debug)]
pub enum Outcome {
    /// With an answer of the node that was called.
    Answered(NodeId, Answer),
    /// With an error, after which it may still take effect.
    Lost,
}
