//! The registry of this program's systems. A system is registered once, by name, and never removed.
//!
//! A scenario or a trace knows its system only by name, and everything else is looked up here. `squall-scenario` and
//! `squall-base` lie below this crate, so a registration hands them the functions with which they ask.

mod info;

pub use info::Info;

use super::handlers::Handler;
use super::runner::Runner;
use super::sandbox::Sandbox;
use crate::system::System;
use crate::system::hooks::{HostHooks, Origin, Traits};
use crate::system::own_workload::OwnWorkload;
use crate::system::shorthands::Shorthands;
use squall_base::names::{self, SystemLookup};
use squall_scenario::harness::{find_untestable_catching_up, find_untestable_progress};
use squall_scenario::scenario::Scenario;
use std::sync::{Arc, PoisonError, RwLock, RwLockReadGuard};

/// All that is known of one system. Users can write an [`Info`] as a literal, so new facts go here.
struct Registration {
    info: &'static Info,
    /// `None` if only the metadata was registered.
    runner: Option<&'static dyn Runner>,
    /// Where its runs are made, if not on the caller's thread.
    sandbox: Option<&'static dyn Sandbox>,
    shares: &'static [(&'static str, u32)],
    /// Its own properties, each with whether it is a conformance check.
    properties: Vec<(&'static str, bool)>,
    shorthands: Option<&'static Shorthands>,
    traits: &'static Traits,
}

/// In the order of registration, so the default system is first.
static REGISTRY: RwLock<Vec<Registration>> = RwLock::new(Vec::new());

fn read_registry() -> RwLockReadGuard<'static, Vec<Registration>> {
    REGISTRY.read().unwrap_or_else(PoisonError::into_inner)
}

/// Adds a system with the runner that `make_runner` returns for it, unless a system of that name has one already.
pub(super) fn add_with_runner<S: System>(
    system: S,
    sandbox: Option<&'static dyn Sandbox>,
    make_runner: fn(&'static S) -> &'static dyn Runner,
) -> &'static Info {
    let mut registry = REGISTRY.write().unwrap_or_else(PoisonError::into_inner);
    let registration = find_or_add(&mut registry, &system);
    if registration.runner.is_none() {
        let system: &'static S = Box::leak(Box::new(system));
        registration.runner = Some(make_runner(system));
        registration.sandbox = sandbox;
    }
    registration.info
}

/// Adds a system whose scenarios can then be read, but not run.
pub(super) fn add_without_runner<S: System>(system: &S) -> &'static Info {
    let mut registry = REGISTRY.write().unwrap_or_else(PoisonError::into_inner);
    find_or_add(&mut registry, system).info
}

/// Returns the registration with the system's name, which is added if there is none. A new one has no runner yet.
fn find_or_add<'a, S: System>(registry: &'a mut Vec<Registration>, system: &S) -> &'a mut Registration {
    if let Some(index) = registry.iter().position(|known| known.info.name == system.name()) {
        return &mut registry[index];
    }
    // Lets the crates below this one ask about properties and bugs by name. Only the first call has an effect.
    names::set_lookup(SystemLookup {
        is_conformance,
        describe_bug,
    });
    let mut properties = Vec::new();
    for property in system.properties() {
        properties.push((property.name, property.is_conformance));
    }
    registry.push(Registration {
        info: Box::leak(Box::new(Info::of(system))),
        runner: None,
        sandbox: None,
        shares: system.shares(),
        properties,
        shorthands: system.host_hooks().shorthands(),
        traits: system.host_hooks().traits(),
    });
    registry.last_mut().expect("one was just added")
}

/// Returns all registered systems, default first.
pub fn all() -> Vec<&'static Info> {
    read_registry().iter().map(|registration| registration.info).collect()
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
    let systems = all();
    let found = systems.iter().find(|info| info.name == name).copied();
    found.ok_or_else(|| UnknownSystem {
        name: name.chars().take(64).collect(),
        known: systems.iter().map(|info| info.name).collect(),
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

/// Copies a part of the named system's registration, so that the lock is free again while the caller uses it.
fn look_up<T>(system: &str, part: fn(&Registration) -> Option<T>) -> Option<T> {
    for registration in read_registry().iter() {
        if registration.info.name == system {
            return part(registration);
        }
    }
    None
}

fn find_runner(scenario: &Scenario) -> Option<&'static dyn Runner> {
    look_up(scenario.known.system, |registration| registration.runner)
}

/// Returns the runner for the scenario's system.
pub(super) fn runner(scenario: &Scenario) -> &'static dyn Runner {
    let name = scenario.known.system;
    find_runner(scenario)
        .unwrap_or_else(|| panic!("the system `{name}` is not registered in this program: see `squall::register`"))
}

/// Returns the share of a sweep's seeds that a system has declared for one of its scenarios.
pub(super) fn find_share(system: &str, scenario: &str) -> Option<u32> {
    let shares = look_up(system, |registration| Some(registration.shares))?;
    let (_, share) = shares.iter().find(|(name, _)| *name == scenario)?;
    Some(*share)
}

/// Returns whether some system has this property, and all that have it call it a conformance check.
fn is_conformance(property: &str) -> bool {
    let mut is_known = false;
    for registration in read_registry().iter() {
        // If two systems disagree about a name, a violation must not be played down.
        if registration.properties.contains(&(property, false)) {
            return false;
        }
        is_known |= registration.properties.contains(&(property, true));
    }
    is_known
}

fn describe_bug(id: &str) -> Option<&'static str> {
    all().iter().find_map(|system| Some(system.bug(id).ok()?.about))
}

pub(crate) fn find_shorthands() -> Option<&'static Shorthands> {
    read_registry().iter().find_map(|registration| registration.shorthands)
}

/// Returns what the system of this name is like.
pub(crate) fn find_traits(system: &str) -> &'static Traits {
    look_up(system, |registration| Some(registration.traits)).unwrap_or(&Traits::USUAL)
}

/// Returns the sandbox of the scenario's system, if it has one.
#[doc(hidden)]
pub fn find_sandbox(scenario: &Scenario) -> Option<&'static dyn Sandbox> {
    look_up(scenario.known.system, |registration| registration.sandbox)
}

/// Returns the sandboxes of all registered systems.
#[doc(hidden)]
pub fn list_sandboxes() -> Vec<&'static dyn Sandbox> {
    read_registry()
        .iter()
        .filter_map(|registration| registration.sandbox)
        .collect()
}

/// Calls [`HostHooks::nondeterminism_causes`] of the scenario's system.
#[doc(hidden)]
pub fn find_nondeterminism_causes(scenario: &Scenario) -> Option<&'static str> {
    find_runner(scenario)?.nondeterminism_causes()
}

/// Calls [`HostHooks::bind`] of the scenario's system.
pub(crate) fn bind(scenario: &mut Scenario, origin: Origin) -> Result<Option<String>, String> {
    find_runner(scenario).map_or(Ok(None), |runner| runner.bind(scenario, origin))
}

/// Returns whether a built-in scenario runs when the user names none.
#[doc(hidden)]
pub fn runs_by_default(scenario: &Scenario) -> bool {
    // An override that is meant for all scenarios, such as a short `time.chaos`, may leave this one nothing to test.
    if find_untestable_progress(scenario).is_some() || find_untestable_catching_up(scenario).is_some() {
        return false;
    }
    find_runner(scenario).is_none_or(|runner| runner.runs_by_default(scenario))
}

/// Returns the workload that the scenario's system brings, if any.
#[doc(hidden)]
pub fn find_own_workload(scenario: &Scenario) -> Option<Arc<dyn OwnWorkload>> {
    find_runner(scenario)?.own_workload(scenario)
}

/// Returns the handlers of the scenario's system.
#[doc(hidden)]
pub fn list_handlers(scenario: &Scenario) -> Vec<Handler> {
    runner(scenario).list_handlers()
}
