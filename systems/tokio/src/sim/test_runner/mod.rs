//! Runs a [`Sim`]: registers it as a service, and runs its seeds.
//!
//! A run that fails is saved as a *capsule*, a file that the test replays from then on. `story` tells the failure in
//! the test's own names.

mod story;

use super::error::{Error, explain_missing_file};
use super::node::host::Host;
use super::node::service::Service;
use super::sandbox::TokioSandbox;
use super::script::{Plan, Script, Sim};
use super::system;
use squall_engine::check::Check;
use squall_engine::prelude::*;
use squall_engine::run::sandbox::Sandbox;
use squall_engine::scenario::Scenario;

impl Sim {
    /// Replays the failures that this test has saved, and then runs its seeds.
    ///
    /// # Panics
    /// Panics with the first failure, shrunk, and its story.
    #[track_caller]
    pub fn run(self) {
        if let Err(failure) = self.try_run() {
            panic!("{failure}");
        }
    }

    /// Like [`run`](Self::run), without the panic, for Squall's own tests. It is not offered, because the result is
    /// that of the test's other process, which may have reached its simulations in another order.
    #[doc(hidden)]
    pub fn try_run(self) -> Result<(), String> {
        let plan = Plan::new(self)?;
        TokioSandbox.run_test(&|| plan.check())
    }
}

impl Plan {
    /// Runs the test: its saved capsules, and then its seeds. Returns the first failure as text.
    fn check(&'static self) -> Result<(), String> {
        // The names, such as those of settings, that a scenario of this system may use.
        let known = system::register(self, Some(self)).info().known;
        let calm = self.describe(&known, None)?;
        let mut check = self.prepare(self.calm.get_or_init(|| calm).clone());
        // Failures are to be explained with this test's names, those of the saved capsules too, which `kept` replays.
        story::tell_of(self);
        check.kept()?;
        if !self.sim.faults.is_empty() {
            // The timing of the faults follows from the length of a run without them, which must pass too.
            run_seed(&check, 0)?;
            let length_ms = (check.tally().simulated_ns / 1_000_000) as u64;
            check = self.prepare(self.describe(&known, Some(length_ms))?);
        }
        for seed in 0..self.sim.seeds {
            run_seed(&check, seed)?;
        }
        if !self.sim.faults.is_empty() && check.tally().exposure.is_zero() {
            return Err("inconclusive: no fault struck before the clients were done; let them do more".to_owned());
        }
        eprintln!("{}", check.conclude()?);
        Ok(())
    }

    fn prepare(&self, scenario: Scenario) -> Check {
        Check::of_scenario(&self.name, scenario)
            .keeping_in(self.sim.folder.join(&self.name))
            .without_binary()
            .explained_by(story::explain)
    }
}

/// Runs one seed. If it fails, shrinks and saves it.
fn run_seed(check: &Check, seed: u64) -> Result<(), String> {
    let Err(mut failure) = check.seed(seed) else {
        return Ok(());
    };
    if let Some(hint) = explain_missing_file(&failure) {
        failure += &format!("\n{hint}");
    }
    Err(format!("seed {seed}: {failure}\n{}", check.keep(seed)))
}

/// The hosts are its nodes. The engine's clients draw no operations, and run the test's clients instead.
impl Service for Plan {
    type Client = ();

    fn name(&self) -> &'static str {
        squall_base::names::intern(&self.name)
    }

    fn models(&self) -> &'static [Model] {
        &[]
    }

    fn shape(&self) -> SystemShape {
        SystemShape::default().nodes([self.count_hosts()]).without_clients()
    }

    async fn serve(&self, host: Host) -> Result<(), Error> {
        Script::current().run_host(NodeId(host.id())).await;
        // The tasks that it has spawned go on.
        std::future::pending().await
    }

    async fn connect(&self, _: Host, _: NodeId) -> Result<(), Error> {
        unreachable!("a system without clients draws no operation")
    }

    async fn call(&self, (): &mut (), _: Operation, _: Attempt) -> Result<Reply, Error> {
        unreachable!("a system without clients draws no operation")
    }
}
