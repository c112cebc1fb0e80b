//! The trait that a system under test implements, and the types in its methods.
//!
//! Nothing here knows how a run is made. `squall-engine` offers this module together with the registry of systems.

mod bug;
#[doc(hidden)]
pub mod caller;
mod cluster;
mod footprint;
#[doc(hidden)]
pub mod hooks;
#[doc(hidden)]
pub mod own_workload;
pub(crate) mod property;
pub(crate) mod quorums;
#[doc(hidden)]
pub mod runnable;
pub(crate) mod shorthands;
mod state_machine;
mod steadiness;
mod survivors;
mod traits;
mod watched;

pub use bug::{NotPlanted, PlantedBug, UnknownBug};
pub use cluster::Cluster;
pub use footprint::Footprint;
pub use own_workload::Workload;
pub(crate) use property::Judge;
pub use property::{Broken, Moment, OwnProperty, Property};
pub(crate) use runnable::{Inspector, Runnable};
pub use squall_scenario::scenario::{Assumptions, DataLoss, SystemShape};
pub use state_machine::StateMachine;
pub use steadiness::Steadiness;
pub use survivors::{NodeProgress, Obstacle, Survivors};
pub use watched::Watched;

use crate::operation::{Operation, Reply, Value};
use crate::situations::{ServiceSignal, Situation, Sometimes};
use checker::properties::{Fact, Observation};
use hooks::ReplicationSizes;
use serde::Serialize;
use simulator::{Duration, LocalTime, NodeId, Process};
use squall_scenario::scenario::{FaultKind, Model, Scenario, Setting};
use std::collections::{BTreeMap, BTreeSet};

/// The request type that clients send to a system's nodes.
pub type RequestOf<S> = <<S as System>::Process as Process>::Request;
/// The response type that a system's nodes send to clients.
pub type ResponseOf<S> = <<S as System>::Process as Process>::Response;
/// The configuration type that a system's nodes boot with.
pub type ConfigOf<S> = <<S as System>::Process as Process>::Config;

/// The default of [`System::shares`].
pub const GENERIC_SHARES: &[(&str, u32)] = include!("shares.in");

/// The largest of a system's [shares](System::shares). A larger one counts as this.
pub const SHARE_MAX: u32 = 1_000;

/// A system under test: connects a protocol that runs on the simulator's nodes to the engine.
///
/// You need a [`Process`] and five methods. The front page of `squall` has a complete example.
///
/// | method | returns |
/// |---|---|
/// | [`name`](Self::name) | what scenarios and the command line call the system |
/// | [`models`](Self::models) | what its clients do, and what their history is checked against |
/// | [`boot`](Self::boot) | a node's configuration |
/// | [`request`](Self::request) | your request for a client's operation |
/// | [`answer`](Self::answer) | what your response means to the client |
///
/// All other methods have defaults.
///
/// | to get | implement |
/// |---|---|
/// | scenarios and settings that suit the system | [`about`](Self::about), [`shape`](Self::shape), [`assumptions`](Self::assumptions), [`settings`](Self::settings), [`scenarios`](Self::scenarios), [`shares`](Self::shares), [`runs_by_default`](Self::runs_by_default), [`message_kinds`](Self::message_kinds) |
/// | clients that send your own commands, and a check against your own model | [`workload`](Self::workload) |
/// | clients that retry only where it is safe | [`is_idempotent`](Self::is_idempotent), [`has_client_connections`](Self::has_client_connections) |
/// | roles and state in stories, and forks of a run | [`status`](Self::status), [`state`](Self::state), [`inspect`](Self::inspect), [`copy`](Self::copy), [`nondeterminism_causes`](Self::nondeterminism_causes) |
/// | checks after every event | [`properties`](Self::properties), [`observe`](Self::observe), [`log_properties`](Self::log_properties), [`defers_facts`](Self::defers_facts), [`founded_at`](Self::founded_at) |
/// | coverage, and faults that wait for a situation | [`situations`](Self::situations), [`sometimes`](Self::sometimes) |
/// | a stricter or more patient check of recovery | [`is_led`](Self::is_led), [`obstacle`](Self::obstacle), [`is_free_of_obstacles`](Self::is_free_of_obstacles), [`progress`](Self::progress), [`catch_up`](Self::catch_up), [`waits_until`](Self::waits_until), [`can_do_without`](Self::can_do_without) |
/// | checks of size, and of service without faults | [`footprint`](Self::footprint), [`steadiness`](Self::steadiness) |
/// | planted bugs, which test the tests | [`bugs`](Self::bugs), [`ladder`](Self::ladder), [`plant`](Self::plant), [`drills`](Self::drills), [`not_planted`](Self::not_planted) |
pub trait System: Sized + Send + Sync + 'static {
    /// The process that runs on each node.
    type Process: Process<Config: Send, Message: 'static, Request: 'static, Response: 'static> + 'static;

    // Required.

    /// Returns the system's kebab-case name, used by `--system` and the `system` key in scenario files.
    fn name(&self) -> &'static str;

    /// Returns the supported workload models, default first. There must be at least one, unless the system is
    /// [without clients](SystemShape::without_clients) or has a [`workload`](Self::workload) of its own.
    fn models(&self) -> &'static [Model];

    /// Returns the configuration that `node` receives each time it boots.
    fn boot(&self, cluster: &Cluster<'_>, node: NodeId) -> ConfigOf<Self>;

    /// Translates an operation into a request. All attempts at one operation have the same session and sequence number,
    /// whichever node they go to.
    ///
    /// Return `None` for an unsupported operation, such as an operator command. Every operation of the workloads in
    /// [`models`](Self::models) must be supported.
    fn request(&self, operation: Operation, attempt: Attempt) -> Option<RequestOf<Self>>;

    /// Translates a response into a reply, with the sequence number of the operation that it answers.
    fn answer(&self, response: ResponseOf<Self>) -> Answer;

    // Scenarios and settings.

    /// Returns a one-line description.
    fn about(&self) -> &'static str {
        ""
    }

    /// Returns what the system is: its sizes, whether it survives a restart, and whether it has clients. The built-in
    /// scenarios are fitted to that, and a scenario of your own that goes beyond it gets a warning.
    fn shape(&self) -> SystemShape {
        SystemShape::default()
    }

    /// Returns the conditions under which the system promises to be safe and to recover, given its settings. A swarm
    /// draws within them, a scenario that exceeds them gets a warning, and recovery demands no more than they promise.
    /// Defaults to [`Assumptions::usual`] and, if a write is not [idempotent](Self::is_idempotent), to a network that
    /// delivers no request twice.
    fn assumptions(&self, cluster: &Cluster<'_>) -> Assumptions {
        let Scenario { network, faults, .. } = cluster.scenario;
        let write = Operation::Write {
            key: 0,
            value: Value::default(),
        };
        // Connections never deliver a request twice, and an idempotent write does no harm if it arrives twice.
        let is_idempotent = match self.workload() {
            Some(Workload(own)) => own.retries(),
            None => self.is_idempotent(&write),
        };
        let is_safe = network.client_connections || is_idempotent;
        let replays = faults
            .iter()
            .any(|fault| matches!(fault.kind, FaultKind::ReplayOld { .. }));
        let assumption = "no request arrives twice, since a write is not idempotent";
        let remedy = "set `network.clients` to \"connections\"";
        Assumptions::usual(cluster.scenario)
            .require(
                is_safe || network.duplicate_ppm == 0,
                "network.duplicate",
                assumption,
                remedy,
            )
            .require(is_safe || !replays, "network.clients", assumption, remedy)
    }

    /// Returns the settings that a scenario file may set. Custom settings go in `[system]`, and those taken from
    /// [`scenario::log`](crate::scenario::log) go in `[cluster]`.
    fn settings(&self) -> &'static [Setting] {
        &[]
    }

    /// Returns the name and source text of each built-in scenario. These run when the user names none. Defaults to the
    /// [generic scenarios](crate::scenario::FOR_ANY_SYSTEM). If you add to them, yours replace those of the same name.
    fn scenarios(&self) -> Vec<(&'static str, &'static str)> {
        squall_scenario::scenario::FOR_ANY_SYSTEM.to_vec()
    }

    /// Returns how many seeds the named [scenarios](Self::scenarios) get, from 1 to [`SHARE_MAX`], for each seed of the
    /// others. That holds in a sweep that is given only a time, and for the plain seeds of a search. The default was
    /// measured for the generic scenarios, by the rare bugs that each finds in other systems.
    ///
    /// A share outside that range counts as its nearer end, and of a repeated name the first. Other names are ignored,
    /// so that one table can serve systems with different scenarios.
    fn shares(&self) -> &'static [(&'static str, u32)] {
        GENERIC_SHARES
    }

    /// Returns whether one of the [scenarios](Self::scenarios) runs when the user names none. Say no if `--set` has
    /// turned off something that the scenario needs. Defaults to `true`.
    fn runs_by_default(&self, scenario: &Scenario) -> bool {
        let _ = scenario;
        true
    }

    /// Returns the system's message kinds, as named by [`simulator::Payload::kind`]. These are the valid values for
    /// `message` in a `hold` fault.
    fn message_kinds(&self) -> &'static [&'static str] {
        &[]
    }

    // Clients.

    /// Returns your own commands and their model, made with `squall::workload`. They take the place of
    /// [`models`](Self::models), which may be empty, and of a scenario's `workload.model`, `mix` and `keys`. The
    /// workload, not [`is_idempotent`](Self::is_idempotent), then says whether clients retry.
    fn workload(&self) -> Option<Workload> {
        None
    }

    /// Returns whether a retried operation takes effect only once, because the system deduplicates it by session and
    /// sequence number. Defaults to `true`.
    ///
    /// If this returns `false`, a client that gets no response does not retry, and records the outcome as unknown.
    fn is_idempotent(&self, operation: &Operation) -> bool {
        let _ = operation;
        true
    }

    /// Returns whether clients use TCP-like connections, unless a scenario overrides it. Defaults to `true`. With
    /// datagrams, the network may also lose a request or deliver it twice. Either way, a request that a client has
    /// given up on may arrive after its retry and after later requests (`workload.late_requests`).
    fn has_client_connections(&self) -> bool {
        true
    }

    // Stories.

    /// Returns a node's own view of its role, in the protocol's terms. Defaults to `None`, which suits a system with a
    /// [`Logbook`](crate::logbook::Logbook): that reports roles already.
    fn status(&self, process: &Self::Process) -> Option<NodeStatus> {
        let _ = process;
        None
    }

    /// Returns a node's replicated state as named values, used to show the difference when two nodes diverge. Empty by
    /// default.
    fn state(&self, process: &Self::Process) -> BTreeMap<String, String> {
        let _ = process;
        BTreeMap::new()
    }

    /// Returns what you want to see of a node while debugging: the node itself, a part of it, or any other value.
    /// Traces, stories and the page show what each event changes in it. Defaults to [`state`](Self::state).
    ///
    /// ```ignore
    /// fn inspect(&self, node: &Node) -> impl Serialize {
    ///     node
    /// }
    /// ```
    ///
    /// It is called only in traced runs, after each event that the node handles. Of a long list or map, only the last
    /// 128 items or fewer are looked at. Return `()` to show nothing.
    fn inspect(&self, process: &Self::Process) -> impl Serialize {
        self.state(process)
    }

    /// Returns a copy of a process that behaves exactly like the original. `explain --when` needs this to fork runs.
    /// The default, `None`, means that the process cannot be copied.
    fn copy(&self, process: &Self::Process) -> Option<Self::Process> {
        let _ = process;
        None
    }

    /// Returns the advice that Squall prints if two runs of one seed differ, in place of its own list of usual causes.
    fn nondeterminism_causes(&self) -> Option<&'static str> {
        None
    }

    // Properties.

    /// Returns the system's custom properties, in the order in which they are checked.
    fn properties(&self) -> Vec<OwnProperty<Self::Process>> {
        Vec::new()
    }

    /// Reports what a node has done since the previous call, as observations of a replicated log.
    ///
    /// # Errors
    /// If the reporter returns an error, stop reporting and propagate it.
    fn observe<T: Reporter>(&self, process: &mut Self::Process, tell: &mut T) -> Result<(), T::Stop> {
        let _ = (process, tell);
        Ok(())
    }

    /// Returns the names of the [`checker::properties`] to check the system's observations against. Defaults to none.
    /// With a logbook, start from [`logbook::PROPERTIES`](crate::logbook::PROPERTIES).
    fn log_properties(&self) -> Vec<&'static str> {
        Vec::new()
    }

    /// Returns whether a violation of a property over [`Fact`]s waits for the end of the run, so that the run reports
    /// the harm instead if any comes of it. By default it ends the run at once, which gives the shorter story.
    fn defers_facts(&self) -> bool {
        false
    }

    /// Returns the last index and term of the snapshot that the founding members start with. The default, `(0, 0)`,
    /// means an empty log. Some libraries start after index 0 so that nodes joining later must first receive a
    /// snapshot.
    fn founded_at(&self) -> (u64, u64) {
        (0, 0)
    }

    // Coverage.

    /// Returns the built-in situations that the system can reach. Defaults to the ones that need no observations.
    fn situations(&self) -> Vec<Situation> {
        Situation::of_the_world().collect()
    }

    /// Returns the system's custom situations, which it reports through [`Reporter::sometimes`]. Reports count them,
    /// `[expect] reach` can require them, and a fault's `when` can wait for them.
    fn sometimes(&self) -> &'static [Sometimes] {
        &[]
    }

    // Recovery.

    /// Returns whether the cluster has a leader during recovery. By default, this is true if a running node's
    /// [`NodeStatus`] says that it is primary, or if no node reports either way.
    fn is_led(&self, survivors: &Survivors<'_, Self::Process>) -> bool {
        runnable::has_primary(survivors, |process| self.status(process))
    }

    /// Returns the reason that the surviving nodes have not yet converged after the faults, or `None` if they have. The
    /// default is `None`, so serving the clients is sufficient.
    fn obstacle(&self, survivors: &Survivors<'_, Self::Process>) -> Option<Obstacle> {
        let _ = survivors;
        None
    }

    /// Returns whether there is no [`obstacle`](Self::obstacle). This is asked after most events of a recovery, so a
    /// system may answer it without writing a sentence. The two must agree.
    fn is_free_of_obstacles(&self, survivors: &Survivors<'_, Self::Process>) -> bool {
        self.obstacle(survivors).is_none()
    }

    /// Returns a node's replication progress. As long as it grows on some node, the cluster counts as still recovering.
    /// By default, only served client operations count as progress.
    fn progress(&self, process: &Self::Process) -> NodeProgress {
        let _ = process;
        NodeProgress::default()
    }

    /// Returns the extra time that the most lagging nodes need to catch up when the faults end. It is added to the
    /// scenario's recovery deadlines.
    fn catch_up(&self, survivors: &Survivors<'_, Self::Process>, cluster: &Cluster<'_>) -> Duration {
        let _ = (survivors, cluster);
        Duration::ZERO
    }

    /// Returns the local time until which a node waits for others before acting, such as its election deadline.
    fn waits_until(&self, process: &Self::Process) -> Option<LocalTime> {
        let _ = process;
        None
    }

    /// Returns whether the cluster can tolerate the permanent loss of the `lost` nodes. By default, it can if
    /// the groups in its [assumptions](Assumptions::lose_at_most) allow it. Without groups, a majority must remain of
    /// the founders, of all nodes, and of the voters that operators may have installed. Nodes that have lost durable
    /// data count as lost too.
    ///
    /// `orders` holds every voter set that an operator has requested, and the operator commands that are scheduled at
    /// fixed times.
    fn can_do_without(
        &self,
        lost: &BTreeSet<NodeId>,
        all: &Survivors<'_, Self::Process>,
        orders: (&BTreeSet<Vec<u16>>, &[Operation]),
    ) -> bool {
        all.keeps_quorum_without(lost, orders, &|command| takes_command(self, command))
    }

    /// Returns what this leader's replication takes on the network. Without it, `expect.catch_up` cannot tell whether
    /// a narrow link can carry the load, and demands nothing behind one.
    #[doc(hidden)]
    fn replication_sizes(&self, leader: &Self::Process) -> Option<ReplicationSizes> {
        let _ = leader;
        None
    }

    // Promises beyond safety and recovery.

    /// Returns how large a node's settings allow its log and its disk to be. With `expect.bounded`, which the generic
    /// swarms set, every node must shrink to that after recovery. By default nothing is promised.
    fn footprint(&self, process: &Self::Process, cluster: &Cluster<'_>) -> Footprint {
        let _ = (process, cluster);
        Footprint::default()
    }

    /// Returns what the system promises for as long as nothing goes wrong. `expect.steady`, which the generic scenario
    /// `steady` sets, holds it to that. By default nothing is promised.
    fn steadiness(&self, cluster: &Cluster<'_>) -> Steadiness {
        let _ = cluster;
        Steadiness::default()
    }

    // Planted bugs.

    /// Returns the planted bugs available in this build.
    fn bugs(&self) -> &'static [PlantedBug] {
        &[]
    }

    /// Returns the *ladder*: gated bugs that plain seeds seldom find, for measuring a search.
    fn ladder(&self) -> &'static [PlantedBug] {
        &[]
    }

    /// Enables a [gated](PlantedBug::after) bug in a running node. Nodes boot without such a bug, and this is called
    /// after every event once its situations have been reached.
    ///
    /// # Panics
    /// The default panics, so a system with gated bugs must implement this.
    fn plant(&self, _process: &mut Self::Process, bug: &PlantedBug) {
        panic!("the bug {} is gated: implement `System::plant`", bug.id);
    }

    /// Returns unlisted switches that are enabled like planted bugs. They exist to test Squall itself.
    fn drills(&self) -> &'static [PlantedBug] {
        &[]
    }

    /// Returns the documented bugs that are not planted, each with a reason.
    fn not_planted(&self) -> &'static [NotPlanted] {
        &[]
    }
}

/// Returns whether a system can translate an operator's command. The request is never sent, so any attempt will do.
fn takes_command(system: &impl System, command: &Operation) -> bool {
    let attempt = Attempt {
        session: 0,
        sequence: 1,
    };
    system.request(command.clone(), attempt).is_some()
}

/// One attempt at an operation.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Attempt {
    /// The sender's session ID, unique to each client and operator.
    pub session: u32,
    /// The operation's sequence number within the session. It starts at 1 and increases.
    pub sequence: u64,
}

/// A system's response, translated for the engine.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Answer {
    /// The sequence number of the operation being answered.
    pub sequence: u64,
    /// The result of the operation.
    pub reply: Reply,
    /// The reply's position in the system's own total order of operations, if known. The checker uses it as a hint when
    /// searching for a linearization.
    pub applied: Option<u64>,
}

impl Answer {
    /// Creates an answer to operation `sequence`, with no ordering hint.
    pub fn new(sequence: u64, reply: Reply) -> Self {
        Self {
            sequence,
            reply,
            applied: None,
        }
    }
}

/// A node's own view of its role.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct NodeStatus {
    /// The protocol's name for the role, such as `primary` or `acceptor`.
    pub word: &'static str,
    /// The current term, ballot or view, or 0 if the protocol has none.
    pub epoch: u64,
    /// Whether the node considers itself the leader, or `None` in a leaderless protocol.
    pub is_primary: Option<bool>,
}

/// Receives the events that a node reports from [`System::observe`].
pub trait Reporter {
    /// The error that tells the caller to stop reporting.
    type Stop;

    /// Reports an observation to the property checkers. Give leases in the node's local time.
    ///
    /// # Errors
    /// Returns an error if the observation violates a property.
    fn observation(&mut self, observation: &Observation<'_>) -> Result<(), Self::Stop>;

    /// Reports a fact to the property checkers, in order with the observations. Does nothing by default.
    ///
    /// # Errors
    /// Returns an error if the fact violates a property.
    fn fact(&mut self, fact: &Fact) -> Result<(), Self::Stop> {
        let _ = fact;
        Ok(())
    }

    /// Reports that a client operation, identified by `(session, sequence)`, took effect at position `place` in the
    /// system's total order, such as a log slot. The checker tries that order first, which lets it decide histories
    /// that are too expensive to search. Only the first position reported for an operation counts.
    fn took_effect(&mut self, operation: (u32, u64), place: u64) {
        let _ = (operation, place);
    }

    /// Reports that the custom situation `name`, declared in [`System::sometimes`], has occurred.
    fn sometimes(&mut self, name: &str);

    /// Reports a replicated-log event that is used only to count situations.
    fn signal(&mut self, signal: ServiceSignal);
}
