//! What a user does to a world at a moment of a replay. The run is another one afterwards.

use super::World;
use crate::client::ClientOf;
use crate::id::Endpoint;
use crate::process::Process;

impl<P: Process, C: ClientOf<P>> World<P, C> {
    /// Lets no further fault begin, and none end that would end by an event.
    #[doc(hidden)]
    pub fn freeze_faults(&mut self) {
        self.plan_active = false;
        self.are_faults_frozen = true;
        self.kernel.disarm_crashes();
        for state in &mut self.kernel.nodes {
            state.crash_loop = None;
        }
    }

    /// Makes the timer of a node or a client fire at this instant.
    #[doc(hidden)]
    pub fn expire_timer(&mut self, at: Endpoint) {
        match at {
            Endpoint::Node(node) => {
                let now = self.kernel.local_now(node);
                self.kernel.set_timer(node, Some(now));
            }
            Endpoint::Client(client) => self.kernel.set_client_timer(client, Some(self.kernel.now)),
        }
    }
}
