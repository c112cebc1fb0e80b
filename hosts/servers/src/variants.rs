//! A system file as `--set` has changed it.
//!
//! An override of a key that the file can have is written into the file's table before that is read. So it has the
//! same effect on all that follows from the file: the built-in scenarios, their mix, the boot and the commands. Each
//! scenario records those overrides, and gets the same variant again in a replay, a worker or a resumed sweep.

use crate::file::{self, File};
use crate::scenarios::mix::Mixer;
use crate::scenarios::{self, Catalogue};
use crate::settings::{KNOWN, OVERRIDES};
use simulator::{Endpoint, NodeId};
use squall_base::names::intern;
use squall_hosting::workload::settings::read_word;
use squall_run::prelude::SystemShape;
use squall_scenario::scenario::{self, Scenario, SettingValue};
use std::sync::{Mutex, OnceLock, PoisonError};

/// The file with one list of overrides.
pub(crate) struct Variant {
    pub overrides: Vec<(String, String)>,
    pub file: File,
    pub catalogue: Catalogue,
    /// The host names, each with a node that has it.
    pub names: Vec<(String, Endpoint)>,
    mixer: OnceLock<Mixer>,
}

/// The variants of one file. Like a registered system, they are never freed.
pub(crate) struct Variants {
    /// That of the command line.
    pub given: &'static Variant,
    of_stored_runs: Mutex<Vec<&'static Variant>>,
}

impl Variant {
    fn read(path: &str, text: &str, overrides: Vec<(String, String)>) -> Result<&'static Self, String> {
        let file = file::read_with(path, text, &overrides)?;
        Ok(Box::leak(Box::new(Self {
            overrides,
            catalogue: scenarios::fit(&file),
            names: list_host_names(&file),
            file,
            mixer: OnceLock::new(),
        })))
    }

    pub(crate) fn is_overridden(&self, path: &str) -> bool {
        self.overrides.iter().any(|(key, _)| key == path)
    }

    pub(crate) fn mixer(&'static self) -> &'static Mixer {
        self.mixer.get_or_init(|| {
            // The engine fits the scenarios of a system like this when it registers it.
            let mut shape = SystemShape::default().nodes([self.file.nodes]);
            if self.file.client.is_none() {
                shape = shape.without_clients();
            }
            Mixer::new(&self.file, &self.catalogue.fitted, shape)
        })
    }
}

impl Variants {
    /// Reads the file with those of the overrides that it could have itself.
    pub(crate) fn read(path: &str, text: &str, overrides: &[(String, String)]) -> Result<Self, String> {
        Ok(Self {
            given: Variant::read(path, text, keep_keys_of_file(overrides.to_vec()))?,
            of_stored_runs: Mutex::default(),
        })
    }

    /// Records the overrides of the command line in a scenario that it has named.
    pub(crate) fn record_in(&self, scenario: &mut Scenario) {
        if !self.given.overrides.is_empty() {
            let text = serde_json::to_string(&self.given.overrides).expect("strings are JSON");
            scenario.set(&OVERRIDES, SettingValue::Word(intern(&text)));
        }
    }

    /// Returns the variant that a scenario has recorded.
    pub(crate) fn find(&self, scenario: &Scenario) -> Result<&'static Variant, String> {
        let overrides: Vec<(String, String)> = match read_word(scenario, &OVERRIDES) {
            "" => Vec::new(),
            text => serde_json::from_str(text)
                .map_err(|_| "`system.overrides` is not as Squall writes it: remove it".to_owned())?,
        };
        let mut stored = self.of_stored_runs.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(known) = stored.iter().chain([&self.given]).find(|it| it.overrides == overrides) {
            return Ok(known);
        }
        if keep_keys_of_file(overrides.clone()) != overrides {
            return Err("`system.overrides` has a key that no system file can have: remove it".to_owned());
        }
        let variant = Variant::read(&self.given.file.path, &self.given.file.text, overrides)?;
        stored.push(variant);
        Ok(variant)
    }

    /// Like [`find`](Self::find), for a scenario that has been bound. That has refused any mistake.
    pub(crate) fn of(&self, scenario: &Scenario) -> &'static Variant {
        self.find(scenario).unwrap_or(self.given)
    }
}

/// A misspelt key is left to the reader of scenarios, which says that it comes from `--set`.
fn keep_keys_of_file(mut overrides: Vec<(String, String)>) -> Vec<(String, String)> {
    overrides
        .retain(|(path, _)| file::can_override(path) && scenario::keys(&KNOWN).iter().any(|key| key.path == *path));
    overrides
}

fn list_host_names(file: &File) -> Vec<(String, Endpoint)> {
    // The first name of a machine is the one that messages use.
    let mut names: Vec<_> = (0..file.nodes)
        .map(NodeId)
        .map(|node| (node.to_string(), node.into()))
        .collect();
    for process in &file.processes {
        for name in std::iter::once(&process.name).chain(&process.hosts) {
            names.extend(process.nodes.iter().map(|node| (name.clone(), Endpoint::from(*node))));
        }
    }
    names
}
