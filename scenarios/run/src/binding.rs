//! Connects a scenario to what its system needs from outside, such as a file with the code under test.
//!
//! The system declares a text setting [with an option](crate::scenario::Setting::with_option). The command line records
//! here what the user gave for it, and whoever loads a scenario or a stored run calls [`bind`]. The system then writes
//! its findings into the scenario, from where they reach journals, traces and capsules. This is no stable interface.

pub use crate::system::hooks::Origin;

use crate::run::registry::{self, Info};
use crate::system::hooks::{Declaration, Traits};
use squall_scenario::scenario::{Scenario, SettingValue};
use std::collections::BTreeMap;
use std::ffi::OsString;
use std::sync::{Mutex, OnceLock, PoisonError};

/// What an option without a value counts as.
pub const SWITCHED_ON: &str = "true";

/// What the command line says.
#[derive(Debug)]
struct Given {
    options: Vec<(&'static str, String)>,
    /// The value of `--system`, if it names a file.
    declaration: Option<String>,
    /// The values of `--set`.
    overrides: Vec<(String, String)>,
    warn: fn(&str),
}

/// Registers the system that a file describes, given its path and its text. The error has its place and a remedy.
pub type ReadDeclaration = fn(&str, &str) -> Result<(), String>;

/// Makes the JSON Schema of the files that describe a system. Only a program that can read those has it.
pub static DECLARATION_SCHEMA: OnceLock<fn() -> serde_json::Value> = OnceLock::new();

/// Makes the file that describes a system from the JSON of a Compose project, given the system's name and that JSON.
/// Returns its text, and the shell commands that save its images in a folder of that name.
pub type ConvertCompose = fn(&str, &str) -> Result<(String, Vec<String>), String>;

/// Only a program that can read those files has it.
pub static COMPOSE_CONVERTER: OnceLock<ConvertCompose> = OnceLock::new();

static GIVEN: OnceLock<Given> = OnceLock::new();

/// Only a program that can run the servers of a system file has one.
pub static DECLARATION_READER: OnceLock<ReadDeclaration> = OnceLock::new();

/// Returns what the system of this name is like.
pub fn traits_of(system: &str) -> &'static Traits {
    registry::find_traits(system)
}

/// Returns the file that describes the system of this name, if one does.
pub fn find_declaration(system: &str) -> Option<&'static Declaration> {
    traits_of(system).declaration.as_ref()
}

/// Returns the system that the file at `path` describes, once that has been read.
pub fn find_declared_in(path: &str) -> Option<&'static Info> {
    let is_declared = |system: &&Info| find_declaration(system.name).is_some_and(|file| file.path == path);
    registry::all().into_iter().find(is_declared)
}

/// Records the systems' own options that the user gave, the file that `--system` names, the values of `--set`, and
/// where warnings go. The first call wins.
pub fn give(
    options: Vec<(&'static str, String)>,
    declaration: Option<String>,
    overrides: Vec<(String, String)>,
    warn: fn(&str),
) {
    GIVEN.get_or_init(|| Given {
        options,
        declaration,
        overrides,
        warn,
    });
}

/// Returns the file that the user gave with `--system`, which a further command must name again.
pub fn find_given_declaration() -> Option<&'static str> {
    GIVEN.get()?.declaration.as_deref()
}

/// Returns the values of `--set`. A file that describes a system is read as if it had them.
pub fn list_given_overrides() -> &'static [(String, String)] {
    GIVEN.get().map_or(&[], |given| &given.overrides)
}

/// Returns the value that the user gave on the command line for the setting `name`.
pub fn find_given(name: &str) -> Option<&'static str> {
    let (_, value) = GIVEN.get()?.options.iter().find(|(given, _)| *given == name)?;
    Some(value)
}

/// Returns whether the option of the setting `name` takes no value.
pub fn is_switch(name: &str) -> bool {
    let mut settings = registry::all().into_iter().flat_map(|system| system.known.settings);
    settings.any(|setting| setting.name == name && setting.option() == Some(""))
}

/// Returns the arguments that give a child process the same options.
pub fn pass_on() -> impl Iterator<Item = OsString> {
    let options = GIVEN.get().into_iter().flat_map(|given| &given.options);
    let file = find_given_declaration().map(|path| format!("--system={path}"));
    let options = options.map(|(name, value)| {
        if is_switch(name) {
            format!("--{name}")
        } else {
            format!("--{name}={value}")
        }
    });
    options.chain(file).map(OsString::from)
}

/// Returns the system of which the user gave an option.
pub fn find_chosen_system() -> Option<&'static Info> {
    registry::all().into_iter().find(|system| {
        let mut settings = system.known.settings.iter();
        settings.any(|setting| setting.option().is_some() && find_given(setting.name).is_some())
    })
}

/// Returns the name and value of each option that would give the scenario its settings.
pub fn list_options(scenario: &Scenario) -> impl Iterator<Item = (&'static str, &'static str)> {
    let settings = scenario.known.settings.iter();
    settings.filter_map(|setting| match scenario.setting(setting) {
        SettingValue::Word(value) if setting.option().is_some() && !value.is_empty() => Some((setting.name, value)),
        SettingValue::Flag(true) if setting.option().is_some() => Some((setting.name, SWITCHED_ON)),
        _ => None,
    })
}

/// Returns the names of the processes on each node, if the scenario's system has any.
#[inline]
pub fn list_processes(scenario: &Scenario) -> BTreeMap<String, Vec<String>> {
    let mut names: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for process in scenario.known.processes.unwrap_or_default() {
        for node in process.nodes {
            names.entry(node.to_string()).or_default().push(process.name.to_owned());
        }
    }
    names
}

/// Lets the scenario's system [bind](crate::system::hooks::HostHooks::bind) it.
///
/// # Errors
/// Returns what is wrong, with a remedy.
pub fn bind(scenario: &mut Scenario, origin: Origin) -> Result<(), String> {
    if let Some(warning) = registry::bind(scenario, origin)? {
        warn_once(&warning);
    }
    Ok(())
}

/// Shows a warning on the command line, unless this process has shown it before.
pub fn warn_once(warning: &str) {
    static SHOWN: Mutex<Vec<String>> = Mutex::new(Vec::new());
    let mut shown = SHOWN.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(given) = GIVEN.get()
        && !shown.iter().any(|earlier| earlier == warning)
    {
        shown.push(warning.to_owned());
        (given.warn)(warning);
    }
}
