//! `survivors.toml`: why mutants of the open half survive, found out by reading.

use std::path::Path;

use anyhow::{Context, Result};
use serde::Deserialize;

use crate::tree::Mutant;

/// Why a mutant survives.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Class {
    /// The mutant meets the same specification at the same cost.
    Equivalent,
    /// The mutant only changes the time, messages, memory or disk space that something takes.
    Performance,
    /// The mutant only changes what a node reports to the harness, such as the hash of its state.
    Reporting,
    /// The mutant is wrong, or may be, and the harness does not notice.
    Missed,
}

/// One argument, and the mutants that it covers.
#[derive(Clone, PartialEq, Eq, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Reason {
    pub class: Class,
    pub because: String,
    /// Their names, exactly as the report prints them.
    pub mutants: Vec<String>,
}

/// The contents of the file.
#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Survivors {
    #[serde(default, rename = "reason")]
    pub reasons: Vec<Reason>,
}

impl Survivors {
    /// Reads the file.
    ///
    /// # Errors
    /// Fails if it is missing or malformed.
    pub fn read(path: &Path) -> Result<Self> {
        let read = || anyhow::Ok(toml::from_str(&std::fs::read_to_string(path)?)?);
        read().with_context(|| path.display().to_string())
    }

    /// Returns a mutant's class, if somebody has read it.
    pub fn class(&self, mutant: &Mutant) -> Option<Class> {
        let reason = self.reasons.iter().find(|reason| reason.mutants.contains(&mutant.name));
        reason.map(|reason| reason.class)
    }
}
