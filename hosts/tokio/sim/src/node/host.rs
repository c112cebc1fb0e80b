//! What a simulated node or client knows of its run, and what it can report.

use super::Node;
use crate::machine::Machine;
use crate::machine::addresses::to_ip;
use crate::message::{Message, tell};
use serde::Serialize;
use serde_json::Value;
use simulator::{Context, Endpoint, NodeId};
use squall_base::names::intern;
use squall_run::logbook::{Logbook, RecoveredState};
use squall_run::system::{Cluster, NodeProgress, NodeStatus, PlantedBug};
use squall_scenario::parameters::Parameters;
use squall_scenario::scenario::{Flips, Scenario};
use std::any::Any;
use std::net::SocketAddr;
use std::sync::Arc;

/// The remedy for what needs the node in the run's own process.
pub(super) const SHARE: &str = "Return `false` from `Service::has_own_processes`";

type Entry = Box<dyn FnOnce(&mut Logbook, &mut Context<'_, Node>) + Send>;

/// What a task tells the simulator.
pub(crate) enum Report {
    /// The node's `serve` or the client's call is over.
    End,
    Status(NodeStatus),
    Progress(NodeProgress),
    State(Arc<dyn State>),
    Sometimes(&'static str),
    Event(&'static str, Value),
    Recovered(Box<RecoveredState>),
    Logged(Entry),
}

/// A value that a node has published.
pub(crate) trait State: Any + Send + Sync {
    fn show(&self) -> Value;
}

impl<T: Serialize + Any + Send + Sync> State for T {
    fn show(&self) -> Value {
        serde_json::to_value(self).unwrap_or_else(|error| error.to_string().into())
    }
}

/// A copy of what a [`Cluster`] borrows, which tasks can keep.
pub(crate) struct OwnedCluster {
    scenario: Scenario,
    draw: Parameters,
    flips: Option<Flips>,
    bug: Option<&'static PlantedBug>,
}

impl OwnedCluster {
    pub(crate) fn new(cluster: &Cluster<'_>) -> Self {
        Self {
            scenario: cluster.scenario.clone(),
            draw: *cluster.draw,
            flips: cluster.flips,
            bug: cluster.bug,
        }
    }

    pub(crate) fn as_cluster(&self) -> Cluster<'_> {
        Cluster {
            flips: self.flips,
            bug: self.bug,
            ..Cluster::new(&self.scenario, &self.draw)
        }
    }
}

/// Who takes the reports of a [`Host`].
#[derive(Clone)]
pub(crate) enum Listener {
    Machine(Machine),
    /// The node has a process of its own.
    Kernel,
}

impl Report {
    /// Returns the report as one process can tell it to another.
    fn into_message(self) -> Option<Message> {
        Some(match self {
            Self::End => return None,
            Self::Status(NodeStatus {
                word,
                epoch,
                is_primary,
            }) => Message::Status {
                word: word.to_owned(),
                epoch,
                is_primary,
            },
            Self::Progress(it) => Message::Progress([it.has, it.applied, it.decided, it.receiving.0, it.receiving.1]),
            Self::State(state) => Message::State(state.show()),
            Self::Sometimes(name) => Message::Sometimes(name.to_owned()),
            Self::Event(kind, fields) => Message::Event(kind.to_owned(), fields),
            Self::Recovered(_) | Self::Logged(_) => Message::Refused {
                call: "open_logbook".to_owned(),
                advice: format!("a logbook takes closures, which cannot leave the node's process. {SHARE}"),
            },
        })
    }

    /// Returns the report that a message stands for, if it does.
    pub(crate) fn from_message(message: Message) -> Option<Self> {
        Some(match message {
            Message::Status {
                word,
                epoch,
                is_primary,
            } => Self::Status(NodeStatus {
                word: intern(&word),
                epoch,
                is_primary,
            }),
            Message::Progress([has, applied, decided, index, bytes]) => Self::Progress(NodeProgress {
                has,
                applied,
                decided,
                receiving: (index, bytes),
            }),
            Message::State(state) => Self::State(Arc::new(state)),
            Message::Sometimes(name) => Self::Sometimes(intern(&name)),
            Message::Event(kind, fields) => Self::Event(intern(&kind), fields),
            _ => return None,
        })
    }
}

/// A simulated node or client, as its own tasks see it.
///
/// Only the [`Service`](crate::Service) knows this type. To report from inside the program, hand it a callback
/// that holds a clone. A client's reports, except its [events](Self::trace), are ignored.
#[derive(Clone)]
pub struct Host {
    pub(crate) cluster: Arc<OwnedCluster>,
    pub(crate) listener: Listener,
    pub(crate) me: Endpoint,
    pub(crate) is_wiped: bool,
}

impl Host {
    /// Returns the number of this node or client. Nodes and clients each count from 0.
    pub fn id(&self) -> u16 {
        match self.me {
            Endpoint::Node(node) => node.0,
            Endpoint::Client(client) => client.0,
        }
    }

    /// Returns the size of the cluster, its settings and its planted bug.
    pub fn cluster(&self) -> Cluster<'_> {
        let cluster = self.cluster.as_cluster();
        self.me.node().map_or(cluster, |node| cluster.at(node))
    }

    /// Returns the address of a node's port. The name `n0:7000` leads to the same place.
    pub fn address(&self, node: NodeId, port: u16) -> SocketAddr {
        SocketAddr::new(to_ip(node.into()), port)
    }

    /// Returns the address of that port on each node, spares included.
    pub fn addresses(&self, port: u16) -> Vec<SocketAddr> {
        let nodes = (0..self.cluster().nodes()).map(NodeId);
        nodes.map(|node| self.address(node, port)).collect()
    }

    /// Returns whether this node's disk was replaced, as [`Context::wiped`] does.
    pub fn is_wiped(&self) -> bool {
        self.is_wiped
    }

    pub(crate) fn report(&self, report: Report) {
        match &self.listener {
            Listener::Machine(machine) => machine.lock().reports.push(Box::new(report)),
            Listener::Kernel => {
                if let Some(message) = report.into_message() {
                    tell(&message);
                }
            }
        }
    }

    /// Reports the node's role. Faults can then aim at the primary, and stories show roles.
    pub fn set_status(&self, status: NodeStatus) {
        self.report(Report::Status(status));
    }

    /// Reports how far the node has got. As long as that grows, the cluster counts as still recovering.
    pub fn set_progress(&self, progress: NodeProgress) {
        self.report(Report::Progress(progress));
    }

    /// Publishes the node's state. Stories and the page show what each event changes in it, and the service's
    /// [properties](crate::Service::properties) read it with [`Node::state`].
    pub fn set_state(&self, state: impl Serialize + Send + Sync + 'static) {
        self.report(Report::State(Arc::new(state)));
    }

    /// Reports one of the service's [situations](crate::Service::sometimes). Only those of nodes are counted.
    pub fn sometimes(&self, name: &'static str) {
        self.report(Report::Sometimes(name));
    }

    /// Adds an event of your own to the trace.
    pub fn trace(&self, kind: &'static str, fields: impl Serialize) {
        let fields = serde_json::to_value(fields).unwrap_or_else(|error| error.to_string().into());
        self.report(Report::Event(kind, fields));
    }

    /// Starts the node's [`Logbook`] with what it has found on its disk.
    pub fn open_logbook(&self, found: RecoveredState) {
        self.report(Report::Recovered(Box::new(found)));
    }

    /// Has `write` make an entry in that logbook, once all tasks wait. The service's
    /// [`log_properties`](crate::Service::log_properties) judge it. The run panics if the logbook is not open.
    pub fn log(&self, write: impl FnOnce(&mut Logbook, &mut Context<'_, Node>) + Send + 'static) {
        self.report(Report::Logged(Box::new(write)));
    }
}
