//! What the run loop needs of a system. This is no stable interface.
//!
//! A user's [`System`](super::System) is [`Runnable`] as a [`StateMachine`](super::StateMachine). A *host*, which runs
//! other people's programs as its nodes, implements the trait itself.

use super::caller::Caller;
use super::hooks::{HostHooks, ReplicationSizes, Traits};
use super::own_workload::OwnWorkload;
use super::shorthands::Shorthands;
use super::{
    Assumptions, Cluster, Footprint, NodeProgress, NodeStatus, NotPlanted, Obstacle, OwnProperty, PlantedBug, Reporter,
    Steadiness, Survivors, SystemShape,
};
use crate::operation::Operation;
use crate::situations::{Situation, Sometimes};
use serde::Serialize;
use simulator::{ClientId, Duration, LocalTime, NodeId, Process};
use squall_scenario::scenario::{Model, Scenario, Setting};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// A system of any kind, as the run loop sees it.
pub trait Runnable: Sized + Send + Sync + 'static {
    /// The process that runs on each node.
    type Process: Process<Config: Send, Message: 'static, Request: 'static, Response: 'static> + 'static;

    /// What carries out the operations of a client or an operator.
    type Caller: Caller<Self::Process>;

    /// Returns what is known of the system before any run.
    fn description(&self) -> &Description;

    /// Returns the conditions under which the system promises to be safe and to recover.
    fn assumptions(&self, cluster: &Cluster<'_>) -> Assumptions;

    /// Returns the workload that takes the place of `workload.model`, if the system brings its own.
    fn workload(&self, scenario: &Scenario) -> Option<Arc<dyn OwnWorkload>>;

    /// Returns the configurations of all nodes of one run. They may share something that the run owns.
    fn configure(&self, cluster: &Cluster<'_>) -> Vec<Config<Self>>;

    /// Returns the caller of one client or operator, given the configurations of the run's nodes.
    fn connect(&'static self, nodes: &[Config<Self>], id: ClientId) -> Self::Caller;

    /// Returns the means to look into the nodes.
    fn inspector(&self) -> &impl Inspector<Self::Process>;

    /// Returns what the system does beside the events of its nodes.
    fn host_hooks(&self) -> &impl HostHooks<Self::Process>;
}

type Config<S> = <<S as Runnable>::Process as Process>::Config;

/// What is known of a system before any run. Most fields are explained at the method of [`System`](super::System) with
/// the same name.
#[derive(Debug)]
#[expect(missing_docs, reason = "the methods of `System` have them")]
pub struct Description {
    pub name: &'static str,
    pub about: &'static str,
    pub shape: SystemShape,
    /// What it is like, where the engine must treat systems differently.
    pub traits: &'static Traits,
    pub models: &'static [Model],
    /// Whether the user's own commands take the place of whichever model a scenario names.
    pub has_own_commands: bool,
    pub has_client_connections: bool,
    pub settings: &'static [Setting],
    /// The options of another tool that the command line accepts for it.
    pub shorthands: Option<&'static Shorthands>,
    pub scenarios: Vec<(&'static str, &'static str)>,
    pub shares: &'static [(&'static str, u32)],
    pub message_kinds: &'static [&'static str],
    pub situations: Vec<Situation>,
    pub sometimes: &'static [Sometimes],
    pub log_properties: Vec<&'static str>,
    pub defers_facts: bool,
    pub founded_at: (u64, u64),
    pub bugs: &'static [PlantedBug],
    pub ladder: &'static [PlantedBug],
    pub drills: &'static [PlantedBug],
    pub not_planted: &'static [NotPlanted],
}

impl Description {
    /// Returns the description of a host without scenarios, settings, a replicated log or planted bugs.
    pub fn of_host(name: &'static str, about: &'static str) -> Self {
        Self {
            name,
            about,
            shape: SystemShape::default(),
            traits: &Traits::WITH_FILES,
            // A scenario with this model may have any key of `[workload]`, which the host's own workload then reads.
            models: &[Model::Kv],
            has_own_commands: false,
            has_client_connections: true,
            settings: &[],
            shorthands: None,
            scenarios: Vec::new(),
            shares: &[],
            message_kinds: &[],
            situations: Situation::of_the_world().collect(),
            sometimes: &[],
            log_properties: Vec::new(),
            defers_facts: false,
            founded_at: (0, 0),
            bugs: &[],
            ladder: &[],
            drills: &[],
            not_planted: &[],
        }
    }
}

/// Looks into the nodes of a system. Each method is explained at that of [`System`](super::System) with the same name.
/// The defaults suit nodes that tell nothing and promise nothing.
#[expect(missing_docs, reason = "the methods of `System` have them")]
pub trait Inspector<P: Process> {
    fn properties(&self) -> Vec<OwnProperty<P>>;

    fn observe<T: Reporter>(&self, node: &mut P, tell: &mut T) -> Result<(), T::Stop>;

    fn status(&self, node: &P) -> Option<NodeStatus>;

    fn obstacle(&self, survivors: &Survivors<'_, P>) -> Option<Obstacle>;

    fn catch_up(&self, survivors: &Survivors<'_, P>, cluster: &Cluster<'_>) -> Duration;

    fn is_free_of_obstacles(&self, survivors: &Survivors<'_, P>) -> bool {
        self.obstacle(survivors).is_none()
    }

    /// A program may report roles late, or have no leader at all. So by default only the clients tell whether it works.
    fn is_led(&self, _survivors: &Survivors<'_, P>) -> bool {
        true
    }

    fn progress(&self, _node: &P) -> NodeProgress {
        NodeProgress::default()
    }

    fn waits_until(&self, _node: &P) -> Option<LocalTime> {
        None
    }

    /// Returns whether the nodes take this command of an operator.
    fn takes_command(&self, _command: &Operation) -> bool {
        false
    }

    fn can_do_without(
        &self,
        lost: &BTreeSet<NodeId>,
        all: &Survivors<'_, P>,
        orders: (&BTreeSet<Vec<u16>>, &[Operation]),
    ) -> bool {
        all.keeps_quorum_without(lost, orders, &|command| self.takes_command(command))
    }

    fn state(&self, _node: &P) -> BTreeMap<String, String> {
        BTreeMap::new()
    }

    fn inspect(&self, node: &P) -> impl Serialize {
        self.state(node)
    }

    fn footprint(&self, _node: &P, _cluster: &Cluster<'_>) -> Footprint {
        Footprint::default()
    }

    fn steadiness(&self, _cluster: &Cluster<'_>) -> Steadiness {
        Steadiness::default()
    }

    fn replication_sizes(&self, _leader: &P) -> Option<ReplicationSizes> {
        None
    }

    fn copy(&self, _node: &P) -> Option<P> {
        None
    }

    /// Only a system whose description has gated bugs is asked.
    fn plant(&self, _node: &mut P, bug: &PlantedBug) {
        panic!(
            "the bug {} is gated, but its system cannot plant a bug in a running node",
            bug.id
        );
    }
}

/// Returns whether a running node says that it is primary, or no node says either way.
pub fn has_primary<P: Process>(survivors: &Survivors<'_, P>, status: impl Fn(&P) -> Option<NodeStatus>) -> bool {
    let statuses = survivors.up().filter_map(|(_, process)| status(process));
    let mut leads = statuses.filter_map(|status| status.is_primary).peekable();
    leads.peek().is_none() || leads.any(|leads| leads)
}
