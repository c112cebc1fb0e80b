//! The builder with which a user describes the simulation of a machine.

use crate::checks::audit::Invariant;
use crate::checks::encoding::check_request;
use crate::machine::{Past, Request, Simulated};
use crate::system::MachineSystem;
use squall::Registered;
use squall::simulator::Stream;
use squall::workload::{Commands, Workload};
use std::fmt;
use std::sync::Arc;

/// A cluster of replicas of `M`, with its clients and invariants. `into` makes it a system.
#[must_use]
pub struct Simulation<M: Simulated>(MachineSystem<M>);

impl<M: Simulated> Simulation<M> {
    /// Describes the system `name`, whose clients get each request from `draw`.
    ///
    /// `draw` must depend only on its arguments: the client's random stream, and its earlier requests and replies.
    pub fn new(name: &'static str, draw: impl Fn(&mut Stream, &Past<M>) -> Request<M> + Send + Sync + 'static) -> Self {
        Self::with_workload(name, describe_model().draw(draw))
    }

    /// Like [`new`](Self::new), but takes each request from the strategy that `make` returns for the client's past. It
    /// needs the feature `proptest`.
    #[cfg(feature = "proptest")]
    pub fn with_strategy<T: proptest::strategy::Strategy<Value = Request<M>>>(
        name: &'static str,
        make: impl Fn(&Past<M>) -> T + Send + Sync + 'static,
    ) -> Self {
        Self::with_workload(name, describe_model().strategy(make))
    }

    fn with_workload(name: &'static str, workload: Workload) -> Self {
        Self(MachineSystem {
            name,
            workload,
            invariants: Vec::new(),
        })
    }

    /// Adds a property under a kebab-case `name`: `holds` is true of the new machine, and after each command.
    ///
    /// Only an invariant can find a wrong rule. Linearizability cannot, since the machine is its own model.
    pub fn invariant(mut self, name: &'static str, holds: impl Fn(&M) -> bool + Send + Sync + 'static) -> Self {
        let holds = Box::new(holds);
        self.0.invariants.push(Arc::new(Invariant { name, holds }));
        self
    }
}

/// Returns the machine as the model of its own cluster.
fn describe_model<M: Simulated>() -> Commands<M, Request<M>, M::Reply> {
    let commands = Commands::new(M::default, |machine: &mut M, request| match request {
        Request::<M>::Command(command) => machine.apply(command),
        Request::Query(query) => machine.query(query),
    });
    let commands = commands.reads(|request| matches!(request, Request::Query(_)));
    commands.retries().objecting(check_request)
}

impl<M: Simulated> From<Simulation<M>> for Registered {
    fn from(simulation: Simulation<M>) -> Self {
        simulation.0.into()
    }
}

impl<M: Simulated> fmt::Debug for Simulation<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Simulation").field(&self.0.name).finish()
    }
}
