//! The registry of this program's systems. A system is registered once, by name, and never removed.
//!
//! A scenario or a trace knows its system only by name, and everything else is looked up here. `squall-scenario` and
//! `squall-base` lie below this crate, so a registration hands them the functions with which they ask.

mod info;

pub use info::Info;

use super::handlers::Handler;
use super::runner::Runner;
use super::sandbox::Sandbox;
use crate::system::hooks::{Origin, Traits};
use crate::system::own_workload::OwnWorkload;
use crate::system::shorthands::Shorthands;
use squall_base::names::{self, SystemLookup};
use squall_scenario::scenario::{Scenario, find_untestable_catching_up, find_untestable_progress};
use std::sync::{Arc, PoisonError, RwLock, RwLockReadGuard};

/// In the order of registration, so the default system is first.
static REGISTRY: RwLock<Vec<&'static Info>> = RwLock::new(Vec::new());

fn read_registry() -> RwLockReadGuard<'static, Vec<&'static Info>> {
    REGISTRY.read().unwrap_or_else(PoisonError::into_inner)
}

/// Returns the system of this name. If there is none, adds the one that `describe` returns.
pub(super) fn find_or_add(name: &str, describe: impl FnOnce() -> Info) -> &'static Info {
    let mut registry = REGISTRY.write().unwrap_or_else(PoisonError::into_inner);
    if let Some(known) = registry.iter().find(|known| known.name == name) {
        return known;
    }
    // Lets the crates below this one ask about properties and bugs by name. Only the first call has an effect.
    names::set_lookup(SystemLookup {
        is_conformance,
        describe_bug,
    });
    let info = Box::leak(Box::new(describe()));
    registry.push(info);
    info
}

/// Returns all registered systems, default first.
pub fn all() -> Vec<&'static Info> {
    read_registry().clone()
}

/// Returns the default system, which is the first one registered.
///
/// # Panics
/// Panics if no system is registered.
pub fn default() -> &'static Info {
    let first = all().first().copied();
    first
        .expect("a program registers its systems before it reads a scenario: see `squall::main` and `squall::register`")
}

/// Looks up a system by name.
///
/// # Errors
/// Returns an error if no such system is registered.
pub fn find(name: &str) -> Result<&'static Info, UnknownSystem> {
    look_up(name).ok_or_else(|| UnknownSystem {
        name: name.chars().take(64).collect(),
        known: all().iter().map(|info| info.name).collect(),
    })
}

/// Returns the system that a scenario targets.
///
/// # Panics
/// Panics if that system is not registered, which cannot happen for a scenario parsed by this program.
pub fn of(scenario: &Scenario) -> &'static Info {
    find(scenario.known.system).unwrap_or_else(|error| panic!("{error}"))
}

/// The error returned when no registered system has the requested name.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("this program has no system \"{name}\": it has {}", known.join(", "))]
pub struct UnknownSystem {
    /// The requested name.
    pub name: String,
    /// The names of the registered systems.
    pub known: Vec<&'static str>,
}

fn look_up(system: &str) -> Option<&'static Info> {
    read_registry().iter().copied().find(|info| info.name == system)
}

fn find_runner(scenario: &Scenario) -> Option<&'static dyn Runner> {
    Some(look_up(scenario.known.system)?.runner)
}

/// Returns the runner for the scenario's system.
pub(super) fn runner(scenario: &Scenario) -> &'static dyn Runner {
    let name = scenario.known.system;
    find_runner(scenario)
        .unwrap_or_else(|| panic!("the system `{name}` is not registered in this program: see `squall::register`"))
}

/// Returns whether some system has this property, and all that have it call it a conformance check.
fn is_conformance(property: &str) -> bool {
    let mut is_known = false;
    for info in read_registry().iter() {
        // If two systems disagree about a name, a violation must not be played down.
        if info.conformance.contains(&(property, false)) {
            return false;
        }
        is_known |= info.conformance.contains(&(property, true));
    }
    is_known
}

fn describe_bug(id: &str) -> Option<&'static str> {
    all().iter().find_map(|system| Some(system.bug(id).ok()?.about))
}

pub(crate) fn find_shorthands() -> Option<&'static Shorthands> {
    read_registry().iter().find_map(|info| info.shorthands)
}

/// Returns what the system of this name is like.
pub(crate) fn find_traits(system: &str) -> &'static Traits {
    look_up(system).map_or(&Traits::USUAL, |info| info.traits)
}

/// Returns the sandbox of the scenario's system, if it has one.
pub fn find_sandbox(scenario: &Scenario) -> Option<&'static dyn Sandbox> {
    look_up(scenario.known.system)?.sandbox
}

/// Returns the sandboxes of all registered systems.
pub fn list_sandboxes() -> Vec<&'static dyn Sandbox> {
    read_registry().iter().filter_map(|info| info.sandbox).collect()
}

/// Calls the hook `nondeterminism_causes` of the scenario's system.
pub fn find_nondeterminism_causes(scenario: &Scenario) -> Option<&'static str> {
    find_runner(scenario)?.nondeterminism_causes()
}

/// Calls the hook `bind` of the scenario's system.
pub(crate) fn bind(scenario: &mut Scenario, origin: Origin) -> Result<Option<String>, String> {
    find_runner(scenario).map_or(Ok(None), |runner| runner.bind(scenario, origin))
}

/// Returns whether a built-in scenario runs when the user names none.
pub fn runs_by_default(scenario: &Scenario) -> bool {
    // An override that is meant for all scenarios, such as a short `time.chaos`, may leave this one nothing to test.
    if find_untestable_progress(scenario).is_some() || find_untestable_catching_up(scenario).is_some() {
        return false;
    }
    find_runner(scenario).is_none_or(|runner| runner.runs_by_default(scenario))
}

/// Returns the workload that the scenario's system brings, if any.
pub fn find_own_workload(scenario: &Scenario) -> Option<Arc<dyn OwnWorkload>> {
    find_runner(scenario)?.own_workload(scenario)
}

/// Returns the handlers of the scenario's system.
pub fn list_handlers(scenario: &Scenario) -> Vec<Handler> {
    runner(scenario).list_handlers()
}
