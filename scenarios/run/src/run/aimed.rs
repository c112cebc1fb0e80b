//! Begins the operations of aimed clients (`workload.aimed`), at the moments that [`Aim`] chooses.
//!
//! Such a client does not time its pauses with its timer. Events of one instant run in the order in which they were
//! queued, and a replay knows each pause from its start, so it would queue the timer earlier than the seed did. Instead
//! the run keeps the time, in the same way for a seed and for a replay. A capsule stores only the resulting pauses, so
//! it shrinks like any other.
//!
//! [`Aim`]: crate::workloads::aim::Aim

use super::{Checked, Run};
use crate::system::Runnable;
use crate::workloads::Actor;
use crate::workloads::client::Client;
use simulator::{ClientId, Time};

/// The aimed client whose pause ends first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct NextCall {
    pub at: Time,
    client: ClientId,
}

impl NextCall {
    pub(super) const NEVER: Self = Self {
        at: Time::MAX,
        client: ClientId(0),
    };
}

impl<S: Runnable> Run<'_, S> {
    /// Gives each new prompt to a client that is free to take it, and finds out whose pause now ends first.
    #[inline(never)]
    pub(super) fn schedule_calls(&mut self) {
        while let Some(prompt) = self.aim.as_mut().and_then(|aim| aim.take_prompt()) {
            // If all of a node's clients are busy, it has enough requests, and the prompt is dropped.
            for id in self.world.clients() {
                let client = self.world.client_mut(id).client_mut();
                if client.is_some_and(|client| client.accept(prompt)) {
                    break;
                }
            }
        }
        self.next_call = NextCall::NEVER;
        for client in self.world.clients() {
            if let Some(at) = self.world.client(client).client().and_then(Client::due) {
                self.next_call = self.next_call.min(NextCall { at, client });
            }
        }
    }

    /// Lets the client whose pause ends now begin its operation.
    #[inline(never)]
    pub(super) fn make_call(&mut self) -> Checked {
        let step = self.world.wake_client(self.next_call.client, Actor::end_pause);
        self.check_step(&step)?;
        self.check_steadiness(&step)?;
        self.fire_faults_after(&step)
    }
}
