//! Systems whose nodes and clients are all machines that run other people's programs.
//!
//! The engine's [`System`] describes a state machine, with requests, answers and a model. A hosted system has none of
//! those. It implements [`HostedSystem`] and [`HostedCluster`] instead, and [`register`] makes it runnable.
//!
//! | module | what it owns |
//! |---|---|
//! | `adapter` | the engine's `Runnable`, with its inspector and its hooks |
//! | `node`, `client` | the simulator's process and the engine's client, which pass each event on |
//! | `context` | what a machine can do in the simulator during one event |
//! | `paused` | what a user who looks into a replay can do between two events |

mod adapter;
mod client;
mod context;
mod node;
mod paused;

pub use adapter::register;
pub use context::{ClientMachineContext, MachineContext, Mask, NodeMachineContext};
pub use paused::PausedWorld;

use crate::network::Network;
use serde_json::Value;
use simulator::internal::fault;
use simulator::internal::supervisor::{Order, Restart, StopSignal};
use simulator::{Endpoint, Exposure, TraceEvent};
use squall_fs::{FileError, Volume};
use squall_net::packet::Packet;
use squall_run::prelude::*;
use squall_run::run::activity::Activity;
use squall_run::system::caller::Outcome;
use squall_run::system::hooks::Origin;
use squall_run::system::own_workload::OwnWorkload;
use squall_run::system::runnable::Description;
use squall_run::verdict::Failure;
use squall_scenario::scenario::Scenario;
use std::rc::Rc;
use std::sync::Arc;

/// A packet that has arrived, with its sender.
pub type Arrival = (Endpoint, Packet);

/// A system that is made of real programs.
pub trait HostedSystem: Send + Sync + 'static {
    /// The machines of one run.
    type Cluster: HostedCluster;

    /// The name and the meaning of each property whose [violations](HostedCluster::take_violation) it finds.
    const PROPERTIES: &'static [(&'static str, &'static str)];

    /// What usually makes two runs of one seed differ.
    const NONDETERMINISM_CAUSES: &'static str;

    /// Returns what is known of it before any run.
    fn description(&self) -> &Description;

    /// Checks a scenario before its first run, and records in it what the runs depend on. May return a warning.
    ///
    /// # Errors
    /// Returns what is wrong, with a remedy.
    fn bind(&self, scenario: &mut Scenario, origin: Origin) -> Result<Option<String>, String>;

    /// Returns whether a built-in scenario is among those that run when the user names none.
    fn runs_by_default(&self, scenario: &Scenario) -> bool;

    /// Returns the faults that it claims to survive.
    fn assumptions(&self, cluster: &Cluster<'_>) -> Assumptions;

    /// Returns the workload of its clients, if it has any.
    fn workload(&self, scenario: &Scenario) -> Option<Arc<dyn OwnWorkload>>;

    /// Returns how long the cluster may take to serve again once the faults have ended.
    fn recovery_time(&self, scenario: &Scenario) -> Duration;

    /// Returns the machines of a new run, none of which has booted.
    fn create_cluster(&self, cluster: &Cluster<'_>) -> Rc<Self::Cluster>;
}

/// All machines of one run. Its nodes and clients share it, on one thread.
///
/// The methods are in the order of a run: the boot, the events of nodes and of clients, and the verdict.
pub trait HostedCluster: 'static {
    /// Hides secrets in whatever goes into a trace.
    const MASK: Mask;

    /// Returns the network between the machines.
    fn network(&self) -> &Network;

    /// Returns a node's files, which outlive its crashes.
    fn volume(&self, node: NodeId) -> &Volume;

    /// Returns whether the nodes first [start](Self::start_node) in the run, in place of a [boot](Self::boot).
    fn starts_under_faults(&self) -> bool;

    /// Brings the cluster up without faults, or copies one that is up. A failure [halts](Self::take_halt) the run.
    fn boot(&self, request: BootRequest<'_>) -> BootReport;

    /// Starts a node in the run, as after a crash.
    fn start_node(&self, node: NodeId, start: NodeStart, context: &mut dyn MachineContext);

    /// Runs a node for one event. Returns when it must run next.
    fn run_node(&self, node: NodeId, arrival: Option<Arrival>, context: &mut dyn MachineContext) -> Option<LocalTime>;

    /// Tells a node that a sync is over. It [runs](Self::run_node) right after.
    fn end_sync(&self, node: NodeId, token: SyncToken, result: Result<(), FileError>, now: LocalTime);

    /// Kills all processes of a node.
    fn crash_node(&self, node: NodeId);

    /// As [`Supervisor::list_victims`](simulator::internal::supervisor::Supervisor::list_victims), for a node.
    fn list_victims(&self, node: NodeId, order: &Order) -> Vec<&'static str>;

    /// Returns whether a fault has stopped a process of a node, which has not been started again.
    fn has_stopped_process(&self, node: NodeId) -> bool;

    /// As `Supervisor::lacks_own_process`, for a node.
    fn lacks_own_process(&self, node: NodeId) -> bool;

    /// As `Supervisor::has_fixture`, for a node.
    fn has_fixture(&self, node: NodeId) -> bool;

    /// As `Supervisor::find_signal`, for a node.
    fn find_signal(&self, node: NodeId, order: &Order) -> Option<StopSignal>;

    /// As `Supervisor::note_fault`, for a node.
    fn note_fault(&self, node: NodeId, fault: &'static fault::Description);

    /// Returns the ends of single processes on all nodes.
    fn list_restarts(&self) -> Vec<Restart>;

    /// As `Caller::awaits_stopped_process`.
    fn awaits_stopped_process(&self) -> bool;

    /// Returns whether a process of a node has been started again, and may yet get ready.
    fn has_starting_process(&self, node: NodeId) -> bool;

    /// Gives a node the order of a fault. It [runs](Self::run_node) at the same instant.
    fn take_order(&self, node: NodeId, order: Order);

    /// Returns whether a node leads, if that is known.
    fn is_leader(&self, node: NodeId) -> Option<bool>;

    /// Returns the situations that a node has reached since the last call.
    fn take_situations(&self, node: NodeId) -> Vec<&'static str>;

    /// Returns until when a fault holds up a node's threads.
    fn stalled_until(&self, node: NodeId) -> Option<LocalTime>;

    /// Gives a client an operation. It [runs](Self::run_client) right after.
    fn call(&self, client: ClientId, call: Call, context: &mut dyn MachineContext);

    /// Runs a client for one event.
    fn run_client(&self, client: ClientId, arrival: Option<Arrival>, context: &mut dyn MachineContext);

    /// Returns when a client must run next.
    fn client_deadline(&self, client: ClientId) -> Option<Time>;

    /// Returns how a client's call has ended, once.
    fn take_outcome(&self, client: ClientId, now: Time) -> Option<Outcome>;

    /// Returns the error with which a client's latest calls have ended, if several in a row have failed.
    fn find_lasting_error(&self, client: ClientId) -> Option<String>;

    /// Shows the world to a user who looks into the run, between two steps.
    ///
    /// # Errors
    /// Returns the end of a run that the user has left.
    fn show_world(&self, world: &mut dyn PausedWorld) -> Result<(), Box<Failure>>;

    /// Returns what ends the run at once, if anything does. It is asked before and after each event.
    fn take_halt(&self) -> Option<Failure>;

    /// Returns the violation of a property, once.
    fn take_violation(&self, property: &str) -> Option<Failure>;

    /// Says why the run must go on although the faults have ended and the clients are served.
    fn find_obstacle(&self) -> Option<Obstacle>;

    /// Looks at the recovered cluster for the last time. Returns why the run is no pass, although nothing has failed.
    fn find_doubt(&self) -> Option<Failure>;

    /// Adds what a node knows to the run's failure. Returns whether no further node need be asked.
    fn explain(&self, node: NodeId, failure: &mut Failure) -> bool;

    /// Adds what only the cluster has counted to the run's activity.
    fn count_activity(&self, faults: &Exposure, counts: &mut Activity);
}

/// What a cluster boots with.
pub struct BootRequest<'a> {
    /// What the clock of each node shows when the run begins.
    pub offsets: &'a [LocalTime],
    /// The source of the random bytes that programs get after the boot. It decides nothing in the boot.
    pub seed: u64,
    /// Takes each event of the boot, if the run is traced.
    pub trace: Option<&'a mut dyn FnMut(TraceEvent)>,
}

/// How a boot has gone.
#[derive(Clone, Debug, Default)]
pub struct BootReport {
    /// The number of its last event, whether or not it was traced.
    pub events: u64,
    /// The simulated time that it has taken, or `None` if something has failed in it.
    pub took: Option<Duration>,
    /// How its programs have ended, for the run's digest.
    pub outcomes: String,
}

/// What a node starts with in a run.
#[derive(Clone, Copy, Debug)]
pub struct NodeStart {
    /// How often it has started, this time included.
    pub boots: u32,
    /// The source of its programs' random bytes.
    pub seed: u64,
    /// The version of the latest upgrade that has reached it, or 0.
    pub version: u32,
    /// Whether its disk is empty.
    pub is_new: bool,
}

/// One attempt at an operation.
pub struct Call {
    /// The node that the client is to ask.
    pub node: NodeId,
    /// The operation, as the client's program reads it.
    pub body: Value,
    /// The number of the attempt.
    pub sequence: u64,
}
