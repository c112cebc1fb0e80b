//! Timers that are polled before they fire: see `Process::poll_timer`.
//!
//! A poll that finds nothing to do is no event. It has no number, and is neither in the trace nor a step.

use super::World;
use crate::client::ClientOf;
use crate::id::{ClientId, Endpoint, NodeId};
use crate::process::{Polled, Process};
use crate::pulse::Stage;

impl<P: Process, C: ClientOf<P>> World<P, C> {
    /// Polls a node whose timer event `cause` has set, and sets the timer again if the node is idle.
    pub(super) fn is_node_idle(&mut self, node: NodeId, cause: u64) -> bool {
        let now = self.kernel.local_now(node);
        let Polled::Idle(next) = self.poll(node.into(), |world| {
            let process = world.hosts[node.index()].process.as_mut();
            process.map_or(Polled::Due, |process| process.poll_timer(now))
        }) else {
            return false;
        };
        self.kernel.current = cause;
        self.kernel.set_timer(node, next);
        true
    }

    pub(super) fn is_client_idle(&mut self, client: ClientId, cause: u64) -> bool {
        let now = self.kernel.now;
        let Polled::Idle(next) = self.poll(client.into(), |world| world.clients[client.index()].poll_timer(now)) else {
            return false;
        };
        self.kernel.current = cause;
        self.kernel.set_client_timer(client, next);
        true
    }

    /// Code under test runs in a poll. So the watchdog must know whose it is, and what it logs must be kept.
    fn poll<T>(&mut self, at: Endpoint, poll: impl FnOnce(&mut Self) -> T) -> T {
        self.pulse.begin_event(self.kernel.seq, self.kernel.now, Some(at));
        self.kernel.trace.begin_poll();
        let found = poll(self);
        self.kernel.trace.end_poll(at);
        self.pulse.enter(Stage::Checking);
        found
    }
}
