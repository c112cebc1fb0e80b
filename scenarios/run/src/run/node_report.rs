//! Routes node reports to the properties, the situation watcher and the linearizability check.

use crate::situations::{ServiceSignal, Situation, Watcher};
use crate::system::Reporter;
use crate::workloads::history::EffectIndexes;
use crate::workloads::online::Online;
use checker::properties::{At, EntryMark, Fact, Observation, Properties, Violation};
use simulator::{Clock, LocalTime};
use std::hint::cold_path;

/// Receives one node's reports for one event.
pub(super) struct NodeReport<'a> {
    pub at: At,
    pub node: u32,
    /// Converts the node's local time to the true time that the checkers use.
    pub clock: &'a Clock,
    pub properties: &'a mut Properties,
    pub watcher: &'a mut Watcher,
    pub effects: &'a mut EffectIndexes,
    pub online: Option<&'a mut Online>,
}

impl Reporter for NodeReport<'_> {
    type Stop = Box<Violation>;

    /// Passes an observation to all checks. Leases of different nodes can be compared only in true time.
    #[inline(always)]
    fn observation(&mut self, observation: &Observation<'_>) -> Result<(), Box<Violation>> {
        let in_true_time;
        let observation = match observation {
            Observation::LeaseHeld { until } => {
                cold_path();
                let until = self.clock.true_time(LocalTime(*until)).0;
                in_true_time = Observation::LeaseHeld { until };
                &in_true_time
            }
            observation => observation,
        };
        self.watcher.observe(self.node, observation);
        self.effects.observe(observation);
        if let Some(online) = &mut self.online {
            cold_path();
            online.observe(observation);
        }
        self.properties.observe(self.at, self.node, observation)
    }

    #[inline]
    fn fact(&mut self, fact: &Fact) -> Result<(), Box<Violation>> {
        self.properties.observe_fact(self.at, self.node, fact)
    }

    /// Tells the linearizability check where an operation stands in the system's order. That check reads the order from
    /// log observations, so this makes up a log entry at index `place`, with zeros for what is not known.
    fn took_effect(&mut self, (session, sequence): (u32, u64), place: u64) {
        let entry = EntryMark {
            index: place,
            term: 0,
            digest: 0,
        };
        let applied = Observation::Applied { entry, state_hash: 0 };
        let effect = Observation::SessionApplied {
            session,
            sequence,
            effect: true,
            reply: 0,
        };
        // The system reports no log, so only the linearizability check may see these synthetic observations.
        for observation in [applied, effect] {
            self.effects.observe(&observation);
            if let Some(online) = &mut self.online {
                online.observe(&observation);
            }
        }
    }

    #[track_caller]
    fn sometimes(&mut self, name: &str) {
        let Some(situation) = Situation::from_name(name) else {
            panic!("the system declares no situation `{name}`")
        };
        self.watcher.reached(situation, self.node as usize);
    }

    fn signal(&mut self, signal: ServiceSignal) {
        self.watcher.signal(self.node, signal);
    }
}
