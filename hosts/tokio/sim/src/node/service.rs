//! The trait that describes a Tokio program, and the same without its types, so that the engine is compiled only once.

use super::Node;
use super::host::Host;
use crate::error::Error;
use crate::machine::packet::{Describe, Description};
use squall_run::prelude::*;
use squall_run::system::Workload;
use std::any::Any;
use std::ops::RangeInclusive;
use std::panic::RefUnwindSafe;
use std::path::PathBuf;
use std::pin::Pin;

/// A server and its client, both on Tokio.
///
/// Each node runs [`serve`](Self::serve) on a runtime of its own. So does each client with [`call`](Self::call), for
/// the operations that Squall draws, and whose history it checks. No future needs to be `Send`.
///
/// The first six items are required. Of the others, those without a word of their own mean what they do in [`System`].
#[expect(async_fn_in_trait, reason = "the futures stay on one thread")]
pub trait Service: Send + Sync + RefUnwindSafe + 'static {
    /// The program's own client, or just a `TcpStream`.
    type Client: 'static;

    /// Returns the system's kebab-case name.
    fn name(&self) -> &'static str;

    /// Returns the models whose operations [`call`](Self::call) takes, default first.
    ///
    /// With none, every operation is a read of some key that only means "do something". `call` then asserts what it
    /// expects, and returns [`Reply::Done`]. A service with a [`workload`](Self::workload) needs none either.
    fn models(&self) -> &'static [Model];

    /// Runs a node, at its first start and after each crash, as `main` would.
    ///
    /// # Errors
    /// Returning, with an error or without, fails the run, and so does a panic in any task. But within a second of an
    /// error of the disk, `serve` may return or panic, and the node is restarted.
    async fn serve(&self, host: Host) -> Result<(), Error>;

    /// Makes a client for calls to `node`. One that finds its server itself may ignore `node`.
    ///
    /// # Errors
    /// The operation has had no effect, and is tried at another node.
    async fn connect(&self, host: Host, node: NodeId) -> Result<Self::Client, Error>;

    /// Carries out an operation. If that takes too long, the future is dropped.
    ///
    /// # Errors
    /// The operation may or may not take effect. For one that surely has none, return [`Reply::NotLeader`] or
    /// [`Reply::Refused`].
    async fn call(&self, client: &mut Self::Client, operation: Operation, attempt: Attempt) -> Result<Reply, Error>;

    /// Returns your own commands and their model, which take the place of [`models`](Self::models).
    /// [`call`](Self::call) then uses [`workload::command`](squall_engine::workload::command) and
    /// [`workload::reply`](squall_engine::workload::reply).
    fn workload(&self) -> Option<Workload> {
        None
    }

    /// Returns whether the program is one server rather than a cluster. It then gets scenarios of one node.
    fn is_single(&self) -> bool {
        false
    }

    /// Returns what the program is: its sizes, whether it survives a restart, and whether it has clients. Without
    /// clients, [`connect`](Self::connect) and [`call`](Self::call) are never called. See [`System::shape`].
    fn shape(&self) -> SystemShape {
        SystemShape::default()
    }

    /// Returns whether the cluster goes on serving if any minority of its nodes never comes back. By default it needs
    /// them all, and every node that crashes is restarted in the end.
    fn survives_minority(&self) -> bool {
        false
    }

    /// Returns whether each boot of a node is a process of its own, with its own statics, threads and `std::fs`. Only
    /// then can `serve` start a [`Binary`](crate::Binary). Otherwise all nodes share the run's process, which is
    /// faster. The default is whether this crate has its feature `processes`, as it has after `squall new tokio`.
    fn has_own_processes(&self) -> bool {
        cfg!(feature = "processes")
    }

    /// Returns the real files and folders that nodes with processes of their own may read, beside those of the system.
    /// A relative path starts at the folder of the simulation's `Cargo.toml`.
    fn reading(&self) -> Vec<PathBuf> {
        Vec::new()
    }

    /// Returns whether a client is used again after a call that has failed or was dropped. By default a new one is
    /// made. Say yes to test that yours reconnects, and is safe to cancel.
    fn keeps_clients(&self) -> bool {
        false
    }

    /// Returns whether a node is restarted whenever `serve` returns. By default that is a failure.
    fn is_supervised(&self) -> bool {
        false
    }

    /// Returns whether Squall may call again, with the same [`Attempt`], if it does not know the outcome. By default
    /// it repeats only reads.
    fn is_idempotent(&self, operation: &Operation) -> bool {
        matches!(operation, Operation::Read { .. })
    }

    /// Returns whether [`call`](Self::call) takes an operator's command, such as a change of members. None by default.
    fn takes_command(&self, command: &Operation) -> bool {
        let _ = command;
        false
    }

    /// Says what the bytes mean that the program has written to a socket in one go. They may be several messages, or
    /// a part of one. By default, a trace shows text as text, and the rest in hexadecimal.
    fn describe(bytes: &[u8]) -> Option<Description> {
        let _ = bytes;
        None
    }

    /// Returns the node with this host name. The names `n0`, `n1` and so on always work.
    fn resolve(name: &str) -> Option<NodeId> {
        let _ = name;
        None
    }

    /// See [`System::about`].
    fn about(&self) -> &'static str {
        ""
    }

    /// Returns the kinds that [`describe`](Self::describe) names, so that faults can wait for them.
    fn message_kinds(&self) -> &'static [&'static str] {
        &[]
    }

    /// Returns scenarios beside the built-in ones. Each replaces the one of its name.
    fn scenarios(&self) -> Vec<(&'static str, &'static str)> {
        Vec::new()
    }

    /// See [`System::settings`]. [`Host::cluster`] has their values.
    fn settings(&self) -> &'static [Setting] {
        &[]
    }

    /// Returns how long a follower waits for its leader before it seeks another, if that is not `cluster.election`.
    /// The swarm's faults then last long enough to depose a leader, and recovery leaves time for an election. If it is
    /// long, the clients of the other built-in scenarios pause longer too.
    fn election_timeout(&self) -> Option<RangeInclusive<Duration>> {
        None
    }

    /// See [`System::assumptions`]. By default the program syncs its directories, as Linux demands. An override also
    /// takes the place of [`survives_minority`](Self::survives_minority) and
    /// [`election_timeout`](Self::election_timeout).
    fn assumptions(&self, cluster: &Cluster<'_>) -> Assumptions {
        let mut assumptions = Assumptions::usual(cluster.scenario).survive_directory_sync();
        if !self.survives_minority() {
            assumptions = assumptions.lose_at_most(0, (0..cluster.nodes()).map(NodeId));
        }
        if let Some(timeout) = self.election_timeout() {
            assumptions = assumptions.elect_after(timeout);
        }
        assumptions
    }

    /// Returns how much longer than the scenario says the program may need to recover, for example because it waits
    /// before it reconnects.
    fn catch_up(&self, cluster: &Cluster<'_>) -> Duration {
        let _ = cluster;
        Duration::ZERO
    }

    /// See [`System::obstacle`].
    fn obstacle(&self, survivors: &Survivors<'_, Node>) -> Option<Obstacle> {
        let _ = survivors;
        None
    }

    /// See [`System::properties`].
    fn properties(&self) -> Vec<OwnProperty<Node>> {
        Vec::new()
    }

    /// See [`System::log_properties`] and [`Host::log`].
    fn log_properties(&self) -> Vec<&'static str> {
        Vec::new()
    }

    /// See [`System::sometimes`].
    fn sometimes(&self) -> &'static [Sometimes] {
        &[]
    }

    /// See [`System::bugs`]. [`Cluster::has_bug`] tells which one is on.
    fn bugs(&self) -> &'static [PlantedBug] {
        &[]
    }
}

type Work<'a, T> = Pin<Box<dyn Future<Output = Result<T, Error>> + 'a>>;

/// Declares [`AnyService`] with these methods of [`Service`], which it passes on as they are.
macro_rules! any_service {
    ($(fn $name:ident($($argument:ident: $type:ty),*) -> $result:ty;)*) => {
        pub(crate) trait AnyService: Send + Sync + RefUnwindSafe {
            fn serve(&self, host: Host) -> Work<'_, ()>;
            fn connect(&self, host: Host, node: NodeId) -> Work<'_, Box<dyn Any>>;
            fn call<'a>(&'a self, client: &'a mut dyn Any, operation: Operation, attempt: Attempt) -> Work<'a, Reply>;
            fn describer(&self) -> Describe;
            fn resolver(&self) -> fn(&str) -> Option<NodeId>;
            $(fn $name(&self, $($argument: $type),*) -> $result;)*
        }

        impl<S: Service> AnyService for S {
            fn serve(&self, host: Host) -> Work<'_, ()> {
                Box::pin(Service::serve(self, host))
            }

            fn connect(&self, host: Host, node: NodeId) -> Work<'_, Box<dyn Any>> {
                Box::pin(async move { Ok(Box::new(Service::connect(self, host, node).await?) as Box<dyn Any>) })
            }

            fn call<'a>(&'a self, client: &'a mut dyn Any, operation: Operation, attempt: Attempt) -> Work<'a, Reply> {
                let client = client.downcast_mut().expect("`connect` has made it");
                Box::pin(Service::call(self, client, operation, attempt))
            }

            fn describer(&self) -> Describe {
                S::describe
            }

            fn resolver(&self) -> fn(&str) -> Option<NodeId> {
                S::resolve
            }

            $(fn $name(&self, $($argument: $type),*) -> $result {
                Service::$name(self, $($argument),*)
            })*
        }
    };
}

any_service! {
    fn name() -> &'static str;
    fn models() -> &'static [Model];
    fn workload() -> Option<Workload>;
    fn is_single() -> bool;
    fn shape() -> SystemShape;
    fn election_timeout() -> Option<RangeInclusive<Duration>>;
    fn has_own_processes() -> bool;
    fn reading() -> Vec<PathBuf>;
    fn keeps_clients() -> bool;
    fn is_supervised() -> bool;
    fn is_idempotent(operation: &Operation) -> bool;
    fn takes_command(command: &Operation) -> bool;
    fn about() -> &'static str;
    fn message_kinds() -> &'static [&'static str];
    fn scenarios() -> Vec<(&'static str, &'static str)>;
    fn settings() -> &'static [Setting];
    fn assumptions(cluster: &Cluster<'_>) -> Assumptions;
    fn catch_up(cluster: &Cluster<'_>) -> Duration;
    fn obstacle(survivors: &Survivors<'_, Node>) -> Option<Obstacle>;
    fn properties() -> Vec<OwnProperty<Node>>;
    fn log_properties() -> Vec<&'static str>;
    fn sometimes() -> &'static [Sometimes];
    fn bugs() -> &'static [PlantedBug];
}
