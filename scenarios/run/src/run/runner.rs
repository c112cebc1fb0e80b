//! Dispatches from a scenario, which names its system, to the run code compiled for that system.
//!
//! The layers above a run (sweeps, shrinking, capsules, the command line) are not generic over the system. Starting a
//! run takes one dynamic call, and everything inside it is monomorphized. This is also where a run shows
//! itself to the [watchdog](crate::watchdog).

use super::branch::{Branch, on_copies};
use super::fork::{Forked, PausedRun};
use super::handlers::{self, Handler};
use super::steady::gaps::{self, Gap};
use super::{Checked, Run, RunInputs, RunOptions, RunReport, Steering, execute, prepared};
use crate::scenario::Scenario;
use crate::system::binding::Origin;
use crate::system::hosting::Sandbox;
use crate::system::own_workload::OwnWorkload;
use crate::system::{self, Info, System};
use crate::verdict::{Failure, FailureKind};
use crate::watchdog::Shift;
use simulator::pulse::Stage;
use simulator::{ConfigError, Process};
use std::sync::{Arc, PoisonError, RwLock};

/// Runs a system.
pub(super) trait Runner: Send + Sync {
    /// Executes one run.
    fn execute(
        &self,
        given: RunInputs<'_>,
        options: RunOptions,
        steering: Steering<'_>,
    ) -> Result<RunReport, ConfigError>;

    /// See [`on_copies`].
    fn futures(
        &self,
        given: RunInputs<'_>,
        options: RunOptions,
        branches: (&[Branch], &[Branch]),
    ) -> Option<Vec<RunReport>>;

    /// Creates a run paused before its first event.
    fn begin<'a>(&self, given: RunInputs<'a>, options: RunOptions) -> Result<Box<dyn Forked<'a> + 'a>, ConfigError>;

    fn list_handlers(&self) -> Vec<Handler>;

    fn list_gaps(&self, scenario: &Scenario, seed: u64) -> Vec<Gap>;

    fn bind(&self, scenario: &mut Scenario, origin: Origin) -> Result<Option<String>, String>;

    fn runs_by_default(&self, scenario: &Scenario) -> bool;

    fn own_workload(&self, scenario: &Scenario) -> Option<Arc<dyn OwnWorkload>>;

    fn list_leaks(&self) -> Option<&'static str>;

    fn sandbox(&self) -> Option<&'static dyn Sandbox>;
}

struct SystemRunner<S: System>(&'static S);

impl<S: System> Runner for SystemRunner<S> {
    fn execute(
        &self,
        given: RunInputs<'_>,
        options: RunOptions,
        steering: Steering<'_>,
    ) -> Result<RunReport, ConfigError> {
        let shift = begin_shift(&given);
        // The constant spares other systems the compilation of this branch.
        if S::Process::POLLS_TIMER
            && let Some(sandbox) = self.0.sandbox()
        {
            return super::hosted::execute_in(sandbox, &shift, self.0, &given, options, steering);
        }
        execute(self.0, &given, options, steering)
    }

    fn futures(
        &self,
        given: RunInputs<'_>,
        options: RunOptions,
        branches: (&[Branch], &[Branch]),
    ) -> Option<Vec<RunReport>> {
        // Such nodes cannot be copied, and must not even boot outside their sandbox.
        if self.0.sandbox().is_some() {
            return None;
        }
        let _shift = begin_shift(&given);
        on_copies(self.0, &given, options, branches)
    }

    fn begin<'a>(&self, given: RunInputs<'a>, options: RunOptions) -> Result<Box<dyn Forked<'a> + 'a>, ConfigError> {
        let _shift = begin_shift(&given);
        let run = prepared(self.0, &given, options, &mut Steering::default())?;
        Ok(Box::new(PausedRun { run }))
    }

    fn list_handlers(&self) -> Vec<Handler> {
        handlers::locate::<S::Process>()
    }

    fn list_gaps(&self, scenario: &Scenario, seed: u64) -> Vec<Gap> {
        gaps::list_gaps(self.0, scenario, seed)
    }

    fn bind(&self, scenario: &mut Scenario, origin: Origin) -> Result<Option<String>, String> {
        self.0.bind(scenario, origin)
    }

    fn runs_by_default(&self, scenario: &Scenario) -> bool {
        self.0.runs_by_default(scenario)
    }

    fn own_workload(&self, scenario: &Scenario) -> Option<Arc<dyn OwnWorkload>> {
        self.0.own_workload(scenario)
    }

    fn list_leaks(&self) -> Option<&'static str> {
        self.0.list_leaks()
    }

    fn sandbox(&self) -> Option<&'static dyn Sandbox> {
        self.0.sandbox()
    }
}

/// Returns the sandbox of the scenario's system, if it has one.
pub fn find_sandbox(scenario: &Scenario) -> Option<&'static dyn Sandbox> {
    find_runner(scenario)?.sandbox()
}

/// Returns the sandboxes of all registered systems.
pub fn list_sandboxes() -> Vec<&'static dyn Sandbox> {
    let runners = RUNNERS.read().unwrap_or_else(PoisonError::into_inner);
    runners.iter().filter_map(|(_, runner)| runner.sandbox()).collect()
}

/// Calls [`System::list_leaks`] of the scenario's system.
pub fn list_leaks(scenario: &Scenario) -> Option<&'static str> {
    find_runner(scenario)?.list_leaks()
}

/// Calls [`System::bind`] of the scenario's system.
pub(crate) fn bind(scenario: &mut Scenario, origin: Origin) -> Result<Option<String>, String> {
    find_runner(scenario).map_or(Ok(None), |runner| runner.bind(scenario, origin))
}

/// Returns whether a built-in scenario runs when the user names none.
#[doc(hidden)]
pub fn runs_by_default(scenario: &Scenario) -> bool {
    find_runner(scenario).is_none_or(|runner| runner.runs_by_default(scenario))
}

/// Returns the workload that the scenario's system brings, if any.
#[doc(hidden)]
pub fn find_own_workload(scenario: &Scenario) -> Option<Arc<dyn OwnWorkload>> {
    find_runner(scenario)?.own_workload(scenario)
}

fn begin_shift(given: &RunInputs<'_>) -> Shift {
    Shift::begin(&given.scenario.name, given.run_plan.is_none().then_some(given.seed))
}

impl<S: System> Run<'_, S> {
    /// Tells the watchdog that an event is over. Ends the run if nobody waits for its result any longer.
    #[inline(always)]
    pub(super) fn begin_checks(&self) -> Checked {
        let pulse = self.world.pulse();
        pulse.enter(Stage::Checking);
        if pulse.is_abandoned() { Err(abandon()) } else { Ok(()) }
    }

    /// Tells the watchdog that the time until the next event is the harness's own, and may be long.
    pub(super) fn begin_long_work(&self) {
        self.world.pulse().enter(Stage::Concluding);
    }
}

#[cold]
fn abandon() -> Box<Failure> {
    let message = "nobody waits for this run any longer".to_owned();
    Box::new(Failure::new(FailureKind::Inconclusive, "run", "abandoned", message))
}

static RUNNERS: RwLock<Vec<(&'static str, &'static dyn Runner)>> = RwLock::new(Vec::new());

/// Registers a system under its name and returns its metadata. The first system registered is the default. If the name
/// is already taken, this ignores `system` and returns the existing metadata.
pub fn register<S: System>(system: S) -> &'static Info {
    let mut runners = RUNNERS.write().unwrap_or_else(PoisonError::into_inner);
    let info = system::register(&system);
    if runners.iter().all(|(name, _)| *name != info.name) {
        let system: &'static S = Box::leak(Box::new(system));
        runners.push((info.name, Box::leak(Box::new(SystemRunner(system)))));
        super::assumed::register(system);
        super::pace::install();
    }
    info
}

/// Returns the runner for the scenario's system.
pub(super) fn runner(scenario: &Scenario) -> &'static dyn Runner {
    let name = scenario.known.system;
    find_runner(scenario)
        .unwrap_or_else(|| panic!("the system `{name}` is not registered in this program: see `squall::register`"))
}

fn find_runner(scenario: &Scenario) -> Option<&'static dyn Runner> {
    let runners = RUNNERS.read().unwrap_or_else(PoisonError::into_inner);
    let (_, runner) = runners.iter().find(|(known, _)| *known == scenario.known.system)?;
    Some(*runner)
}
