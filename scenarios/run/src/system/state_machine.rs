//! Makes a user's [`System`] runnable.

use super::caller::Caller;
use super::hooks::{HostHooks, ReplicationSizes, Traits};
use super::own_workload::OwnWorkload;
use super::runnable::{Description, Inspector, Runnable};
use super::{
    Answer, Assumptions, Attempt, Cluster, ConfigOf, Footprint, NodeProgress, NodeStatus, Obstacle, OwnProperty,
    PlantedBug, Reporter, ResponseOf, Steadiness, Survivors, System,
};
use crate::operation::Operation;
use serde::Serialize;
use simulator::{ClientContext, ClientId, ClientOf, Duration, LocalTime, NodeId};
use squall_scenario::scenario::Scenario;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// A [`System`], as the run loop sees it.
pub struct StateMachine<S> {
    system: S,
    description: Description,
}

impl<S: System> StateMachine<S> {
    pub(crate) fn new(system: S) -> Self {
        let description = Description {
            name: system.name(),
            about: system.about(),
            shape: system.shape(),
            traits: &Traits::USUAL,
            models: system.models(),
            has_own_commands: system.workload().is_some(),
            has_client_connections: system.has_client_connections(),
            settings: system.settings(),
            shorthands: None,
            scenarios: system.scenarios(),
            shares: system.shares(),
            message_kinds: system.message_kinds(),
            situations: system.situations(),
            sometimes: system.sometimes(),
            log_properties: system.log_properties(),
            defers_facts: system.defers_facts(),
            founded_at: system.founded_at(),
            bugs: system.bugs(),
            ladder: system.ladder(),
            drills: system.drills(),
            not_planted: system.not_planted(),
        };
        Self { system, description }
    }
}

impl<S: System> Runnable for StateMachine<S> {
    type Process = S::Process;
    type Caller = &'static S;

    fn description(&self) -> &Description {
        &self.description
    }

    fn assumptions(&self, cluster: &Cluster<'_>) -> Assumptions {
        self.system.assumptions(cluster)
    }

    fn workload(&self, _: &Scenario) -> Option<Arc<dyn OwnWorkload>> {
        self.system.workload().map(Arc::from)
    }

    fn configure(&self, cluster: &Cluster<'_>) -> Vec<ConfigOf<S>> {
        let nodes = (0..cluster.nodes()).map(NodeId);
        nodes.map(|node| self.system.boot(&cluster.at(node), node)).collect()
    }

    fn connect(&'static self, _: &[ConfigOf<S>], _: ClientId) -> &'static S {
        &self.system
    }

    fn inspector(&self) -> &impl Inspector<S::Process> {
        self
    }

    fn host_hooks(&self) -> &impl HostHooks<S::Process> {
        self
    }
}

/// An attempt is one request and one response, which the system translates.
impl<S: System> Caller<S::Process> for &'static S {
    const IS_LIBRARY: bool = false;

    #[inline]
    fn call<C: ClientOf<S::Process>>(
        &mut self,
        node: NodeId,
        operation: Operation,
        attempt: Attempt,
        stall: Duration,
        ctx: &mut ClientContext<'_, C>,
    ) -> bool {
        let Some(request) = self.request(operation, attempt) else {
            return false;
        };
        ctx.send_stalled(node, request, stall);
        true
    }

    #[inline]
    fn receive<C: ClientOf<S::Process>>(
        &mut self,
        _: NodeId,
        response: ResponseOf<S>,
        _: &mut ClientContext<'_, C>,
    ) -> Option<Answer> {
        Some(self.answer(response))
    }

    fn may_repeat(&self, operation: &Operation) -> bool {
        self.is_idempotent(operation)
    }

    fn copied(&self) -> Option<Self> {
        Some(self)
    }
}

impl<S: System> Inspector<S::Process> for StateMachine<S> {
    fn properties(&self) -> Vec<OwnProperty<S::Process>> {
        self.system.properties()
    }

    #[inline]
    fn observe<T: Reporter>(&self, node: &mut S::Process, tell: &mut T) -> Result<(), T::Stop> {
        self.system.observe(node, tell)
    }

    #[inline]
    fn status(&self, node: &S::Process) -> Option<NodeStatus> {
        self.system.status(node)
    }

    fn obstacle(&self, survivors: &Survivors<'_, S::Process>) -> Option<Obstacle> {
        self.system.obstacle(survivors)
    }

    fn catch_up(&self, survivors: &Survivors<'_, S::Process>, cluster: &Cluster<'_>) -> Duration {
        self.system.catch_up(survivors, cluster)
    }

    fn is_free_of_obstacles(&self, survivors: &Survivors<'_, S::Process>) -> bool {
        self.system.is_free_of_obstacles(survivors)
    }

    fn is_led(&self, survivors: &Survivors<'_, S::Process>) -> bool {
        self.system.is_led(survivors)
    }

    fn progress(&self, node: &S::Process) -> NodeProgress {
        self.system.progress(node)
    }

    fn waits_until(&self, node: &S::Process) -> Option<LocalTime> {
        self.system.waits_until(node)
    }

    fn takes_command(&self, command: &Operation) -> bool {
        super::takes_command(&self.system, command)
    }

    fn can_do_without(
        &self,
        lost: &BTreeSet<NodeId>,
        all: &Survivors<'_, S::Process>,
        orders: (&BTreeSet<Vec<u16>>, &[Operation]),
    ) -> bool {
        self.system.can_do_without(lost, all, orders)
    }

    fn state(&self, node: &S::Process) -> BTreeMap<String, String> {
        self.system.state(node)
    }

    fn inspect(&self, node: &S::Process) -> impl Serialize {
        self.system.inspect(node)
    }

    fn footprint(&self, node: &S::Process, cluster: &Cluster<'_>) -> Footprint {
        self.system.footprint(node, cluster)
    }

    fn steadiness(&self, cluster: &Cluster<'_>) -> Steadiness {
        self.system.steadiness(cluster)
    }

    fn replication_sizes(&self, leader: &S::Process) -> Option<ReplicationSizes> {
        self.system.replication_sizes(leader)
    }

    fn copy(&self, node: &S::Process) -> Option<S::Process> {
        self.system.copy(node)
    }

    fn plant(&self, node: &mut S::Process, bug: &PlantedBug) {
        self.system.plant(node, bug);
    }
}

impl<S: System> HostHooks<S::Process> for StateMachine<S> {
    fn runs_by_default(&self, scenario: &Scenario) -> bool {
        self.system.runs_by_default(scenario)
    }

    fn nondeterminism_causes(&self) -> Option<&'static str> {
        self.system.nondeterminism_causes()
    }
}
