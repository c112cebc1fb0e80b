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
use squall_base::names::UNSUPPORTED;
use squall_base::seed::parse_seed;
use squall_engine::check::Check;
use squall_engine::internal::judge::Policy;
use squall_hosting::endings::KEEPS_RUNNING;
use squall_run::prelude::*;
use squall_run::run::sandbox::Sandbox;
use squall_run::verdict::Failure;
use squall_scenario::scenario::Scenario;

/// The variable that sets the first seed of every test.
const FIRST_SEED: &str = "SQUALL_FIRST_SEED";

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
        let calm = self.prepare(self.calm.get_or_init(|| calm).clone());
        let first_seed = self.choose_first_seed()?;
        // Failures are to be explained with this test's names, those of the saved capsules too, which `kept` replays.
        story::tell_of(self);
        let check = if self.sim.faults.is_empty() {
            calm
        } else {
            // The timing of the faults follows from the length of a run without them, which must pass too. It is always
            // that of seed 0, so that another seed is the same run wherever the test begins to count.
            if let Err(failure) = calm.seed_with_hint(0, find_hint) {
                // If this failure has been saved before, it is not saved again.
                calm.kept()?;
                return Err(keep_seed(&calm, 0, &failure));
            }
            let length_ms = (calm.tally().simulated_ns / 1_000_000) as u64;
            self.prepare(self.describe(&known, Some(length_ms))?)
                .judged_by(Policy::Script)
        };
        check.kept()?;
        for number in 0..self.sim.seeds {
            let seed = first_seed.wrapping_add(number);
            check
                .seed_with_hint(seed, find_hint)
                .map_err(|failure| keep_seed(&check, seed, &failure))?;
        }
        eprintln!("{}", check.conclude()?);
        Ok(())
    }

    fn choose_first_seed(&self) -> Result<u64, String> {
        let given = std::env::var_os(FIRST_SEED).map(|text| text.to_string_lossy().into_owned());
        let chosen = match given.filter(|text| !text.is_empty()) {
            None => self.sim.first_seed,
            Some(text) if text == "fresh" => None,
            Some(text) => Some(parse_seed(&text).map_err(|what| format!("{FIRST_SEED}: {what}; or write `fresh`"))?),
        };
        Ok(chosen.unwrap_or_else(|| {
            let seed = squall_base::clock::fresh_seed();
            eprintln!("{}: {FIRST_SEED}={seed} repeats these seeds", self.name);
            seed
        }))
    }

    fn prepare(&self, scenario: Scenario) -> Check {
        Check::of_scenario(&self.name, scenario)
            .keeping_in(self.sim.folder.join(&self.name))
            .without_binary()
            .explained_by(story::explain)
    }
}

fn find_hint(failure: &Failure) -> Option<&'static str> {
    // A refusal has its own remedy, and a host that has stopped gives the hint itself.
    if failure.property == UNSUPPORTED || failure.property == KEEPS_RUNNING && failure.rule() == "stops" {
        return None;
    }
    explain_missing_file(&failure.message).or_else(|| explain_missing_file(&failure.details))
}

/// Shrinks and saves a seed that has failed, and returns all that there is to say of it.
fn keep_seed(check: &Check, seed: u64, failure: &str) -> String {
    format!("seed {seed}: {failure}\n{}", check.keep(seed))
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

    fn has_own_processes(&self) -> bool {
        self.sim.has_own_processes
    }

    fn reading(&self) -> Vec<std::path::PathBuf> {
        self.sim.declared.clone()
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
