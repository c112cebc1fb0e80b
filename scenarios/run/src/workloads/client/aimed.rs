//! What a client does differently under `workload.aimed`: it begins each operation at one node, its *home*, and a
//! [`Prompt`] can cut its pause short.
//!
//! A stored run needs nothing new for that. The home follows from the client's ID, and the pause is recorded as it was
//! really taken.

use super::{ActorContext, Client, InFlight};
use crate::operation::{Key, Operation};
use crate::system::Runnable;
use crate::workloads::aim::Prompt;
use simulator::{Duration, NodeId, Time};

#[derive(Clone, Copy, Debug)]
pub(super) struct AimedPart {
    pub home: NodeId,
    /// When the current pause ends, or `None` if the client is not pausing.
    pub due: Option<Time>,
    /// The prompt that has set that time, if one has.
    prompt: Option<Prompt>,
}

impl AimedPart {
    pub(super) const NEW: Self = Self {
        home: NodeId(0),
        due: None,
        prompt: None,
    };
}

impl Client {
    /// Returns when the run must call [`end_pause`](Self::end_pause). From the end of the faults, the timer does that.
    pub(crate) fn due(&self) -> Option<Time> {
        self.aimed.as_ref()?.due.filter(|due| *due < self.config.faults_end)
    }

    /// Brings the end of the pause forward to the time of `prompt`. Returns `false` if this client cannot take it.
    pub(crate) fn accept(&mut self, prompt: Prompt) -> bool {
        let (Some(aimed), Some(pause)) = (&mut self.aimed, self.pauses.last_mut()) else {
            return false;
        };
        let Some(due) = aimed.due else { return false };
        if aimed.home != prompt.node || aimed.prompt.is_some() || due < prompt.at {
            return false;
        }
        let began = due.0 - pause.0;
        *pause = Duration(prompt.at.0 - began);
        aimed.due = Some(prompt.at);
        aimed.prompt = Some(prompt);
        true
    }

    /// Begins the next operation.
    pub(in crate::workloads) fn end_pause<S: Runnable>(&mut self, ctx: &mut ActorContext<'_, '_, S>) {
        if let Some(aimed) = &mut self.aimed {
            aimed.due = None;
            self.node = aimed.home;
        }
        self.next_operation(ctx);
    }

    /// Returns whether an operation is given up instead of being tried again. An aimed read was meant for one node at
    /// one moment, and its retries would be most of a run's requests. Those of an update may still show a bug.
    #[inline]
    pub(super) fn gives_up_early(&self, current: &InFlight) -> bool {
        // A read that has had no answer may yet get a stale one, so the client waits for that as usual.
        let has_failed = !current.unanswered;
        self.aimed.is_some()
            && has_failed
            && !self.is_in_serve_phase()
            && matches!(current.operation, Operation::Read { .. })
    }

    /// Uses up the prompt, and returns the read that it asks for, if any.
    pub(super) fn take_prompted_read(&mut self) -> Option<Operation> {
        let key: Key = self.aimed.as_mut()?.prompt.take()?.read?;
        Some(Operation::Read { key })
    }
}
