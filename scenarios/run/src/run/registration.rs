//! Registers a system, together with the run code that is compiled for it.
//!
//! That code is generic, so it is compiled in each crate that registers the system. A system's library should therefore
//! offer a function `system` that does it. Otherwise its binary and each of its test files compile the run loop again.

use super::branch::Branch;
use super::fork::PausedRun;
use super::handlers::{self, Handler};
use super::prepare::prepare;
use super::registry::{self, Info};
use super::runner::{Forked, Runner};
use super::sandbox::Sandbox;
use super::steady::gaps::{self, Gap};
use super::{RunInputs, RunReport, Steering, assumed, pace};
use crate::panics;
use crate::system::hooks::{HostHooks, Origin};
use crate::system::own_workload::OwnWorkload;
use crate::system::{Inspector, Runnable, StateMachine, System};
use simulator::ConfigError;
use squall_scenario::scenario::Scenario;
use std::sync::Arc;

/// Registers a system under its name and returns its metadata. The first system registered is the default. If the name
/// is already taken, this ignores `system` and returns the existing metadata.
pub fn register<S: System>(system: S) -> &'static Info {
    Registered::from(system).info()
}

/// A handle to a registered system, for passing to `squall::main`. Converting a system into one registers it.
#[derive(Clone, Copy, Debug)]
pub struct Registered(&'static Info);

impl<S: System> From<S> for Registered {
    fn from(system: S) -> Self {
        Self::of_runnable(StateMachine::new(system), None)
    }
}

impl Registered {
    /// Registers a system of any kind. If there is a `sandbox`, it makes all runs of the system.
    #[doc(hidden)]
    pub fn of_runnable<S: Runnable>(system: S, sandbox: Option<&'static dyn Sandbox>) -> Self {
        Self(registry::find_or_add(system.description().name, || {
            let system: &'static S = Box::leak(Box::new(system));
            let mut properties = Vec::new();
            for property in system.inspector().properties() {
                properties.push((property.name, property.about, property.is_conformance));
            }
            let runner = Box::leak(Box::new(SystemRunner(system)));
            let info = Info::of(system.description(), &properties, runner, sandbox);
            // The crate that reads scenarios lies below this one, and must be told how to ask about the system.
            assumed::register(system);
            pace::install();
            info
        }))
    }

    /// Returns the system's metadata.
    pub fn info(self) -> &'static Info {
        self.0
    }
}

struct SystemRunner<S: Runnable>(&'static S);

impl<S: Runnable> Runner for SystemRunner<S> {
    fn execute(&self, inputs: &RunInputs<'_>, steering: Steering<'_>) -> Result<RunReport, ConfigError> {
        let mut run = prepare(self.0, inputs, steering.sink)?;
        run.probe = steering.probe;
        // A panic ends the run like a violation, so that the report keeps all that happened before it.
        let ended = panics::caught(|| match inputs.future {
            Some((from, number)) => run.follow_future(from, number),
            None => run.drive(steering.branches),
        });
        Ok(run.conclude(inputs, ended.flatten()))
    }

    fn run_on_copies(&self, inputs: &RunInputs<'_>, trunk: &[Branch], futures: &[Branch]) -> Option<Vec<RunReport>> {
        // Copying at once finds out whether that is possible before any time is spent on the trunk.
        let mut run = prepare(self.0, inputs, None).ok()?.copied()?;
        run.observe_all().ok()?;
        for branch in trunk {
            run.take_branch(branch).ok()?;
        }
        run.advance_to(futures.first()?.at).ok()?;

        let mut reports = Vec::new();
        for future in futures {
            let mut copy = run.copied()?;
            let ended = copy.take_branch(future).and_then(|()| copy.resume());
            reports.push(copy.conclude(inputs, ended));
        }
        Some(reports)
    }

    fn begin<'a>(&self, inputs: &RunInputs<'a>) -> Result<Box<dyn Forked<'a> + 'a>, ConfigError> {
        let _watched = inputs.show_to_watchdog();
        let run = prepare(self.0, inputs, None)?;
        Ok(Box::new(PausedRun { run }))
    }

    fn list_handlers(&self) -> Vec<Handler> {
        handlers::locate::<S::Process>()
    }

    fn list_gaps(&self, scenario: &Scenario, seed: u64) -> Vec<Gap> {
        gaps::list_gaps(self.0, scenario, seed)
    }

    fn bind(&self, scenario: &mut Scenario, origin: Origin) -> Result<Option<String>, String> {
        self.0.host_hooks().bind(scenario, origin)
    }

    fn runs_by_default(&self, scenario: &Scenario) -> bool {
        self.0.host_hooks().runs_by_default(scenario)
    }

    fn own_workload(&self, scenario: &Scenario) -> Option<Arc<dyn OwnWorkload>> {
        self.0.workload(scenario)
    }

    fn nondeterminism_causes(&self) -> Option<&'static str> {
        self.0.host_hooks().nondeterminism_causes()
    }
}
