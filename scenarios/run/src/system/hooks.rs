//! What a system does beside the events of its nodes. This is no stable interface.
//!
//! Most of this is for the *hosts*, which run other people's programs as their nodes: `squall-servers`,
//! `squall-program` and `squall-tokio`.

pub use super::traits::{Declaration, Traits};

use super::own_workload::FinishedRun;
use crate::activity::Activity;
use crate::verdict::Failure;
use simulator::internal::supervisor::Restart;
use simulator::{ClientOf, Duration, Exposure, FaultAction, NodeId, Process, Time, World};
use squall_scenario::scenario::Scenario;
use std::sync::Arc;

/// The hooks of a system whose nodes are `P`, in the order in which the engine calls them. No default has an effect.
pub trait HostHooks<P: Process> {
    /// Finds what the runs of a scenario need from outside, and records it in the scenario: see [`crate::binding`].
    /// Returns a warning, if there is one.
    ///
    /// # Errors
    /// Returns what is wrong, with a remedy.
    fn bind(&self, _scenario: &mut Scenario, _origin: Origin) -> Result<Option<String>, String> {
        Ok(None)
    }

    /// Returns whether a built-in scenario is among those that run when the user names none.
    fn runs_by_default(&self, _scenario: &Scenario) -> bool {
        true
    }

    /// Brings the nodes up, if that takes a time of its own. The world has been built, and has handled no event yet.
    fn boot_cluster<C: ClientOf<P>>(&self, _world: &mut World<P, C>) {}

    /// Shows the world to a user who looks into the run: before the first step, and after the checks of each.
    ///
    /// # Errors
    /// Returns the end of a run that the user has left.
    #[inline(always)]
    fn show_world<C: ClientOf<P>>(&self, _world: &mut World<P, C>) -> Result<(), Box<Failure>> {
        Ok(())
    }

    /// Returns the test that directs the run in which a node boots with this configuration, if one does.
    fn test_script(&self, _config: &P::Config) -> Option<Arc<dyn TestScript>> {
        None
    }

    /// Returns whether a node must be restarted when the faults end, because it need not work again without that.
    fn needs_restart(&self, _node: &P) -> bool {
        false
    }

    /// Returns how long a run goes on once the cluster has recovered.
    fn soak(&self, _scenario: &Scenario) -> Duration {
        Duration::ZERO
    }

    /// Returns the restarts of single processes, which the world does not see, given a node's configuration.
    fn list_restarts(&self, _config: &P::Config) -> Vec<Restart> {
        Vec::new()
    }

    /// Holds a run of the system's own workload to what is demanded beside a correct history, such as availability. The
    /// node is any that is up.
    fn grade(&self, _node: &P, _run: &FinishedRun<'_>) -> Option<Failure> {
        None
    }

    /// Lets a node that is up add what only its host knows to the run's failure. Returns whether it has, in which case
    /// no further node is asked.
    fn explain_failure(&self, _id: NodeId, _node: &P, _failure: &mut Failure) -> bool {
        false
    }

    /// Adds what only the host has counted to a run's [activity](crate::run::activity), given a node's configuration.
    fn count_activity(&self, _config: &P::Config, _faults: &Exposure, _counts: &mut Activity) {}

    /// Returns whether a node, at the end of a run, is still in the middle of a script that holds the only checks.
    fn is_mid_script(&self, _node: &P) -> bool {
        false
    }

    /// Returns what usually makes two runs of one seed differ, if that is not what it is for a state machine.
    fn nondeterminism_causes(&self) -> Option<&'static str> {
        None
    }
}

/// Upper bounds on what a leader sends a follower, in the bytes that the network counts.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct ReplicationSizes {
    /// A message without entries.
    pub message: u64,
    /// What one entry adds to a message.
    pub entry: u64,
    /// The whole snapshot, or 0 if there is none.
    pub snapshot: u64,
}

impl ReplicationSizes {
    /// Returns the sizes.
    pub fn new(message: u64, entry: u64, snapshot: u64) -> Self {
        Self {
            message,
            entry,
            snapshot,
        }
    }
}

/// A test whose own code asks for faults, and decides when its run is over. Such a run has no phase of recovery.
pub trait TestScript {
    /// Returns the next fault that the test has asked for.
    fn take_fault(&self) -> Option<FaultAction>;

    /// Returns the verdict, once there is one.
    fn find_verdict(&self) -> Option<Result<(), Box<Failure>>>;

    /// Returns when the test must be over.
    fn deadline(&self) -> Time;

    /// Returns the failure of a test that is not over by then.
    fn time_out(&self) -> Failure;
}

/// Where a scenario comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Origin {
    /// It is built in, or a file that the user has named.
    Scenario,
    /// A capsule or a trace, which may be replayed with changed code.
    StoredRun,
    /// A sweep that has begun, whose further runs must be of the same code.
    Sweep,
}
