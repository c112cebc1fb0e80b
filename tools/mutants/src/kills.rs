//! `kills.tsv`: the run that killed each mutant of the open half in the last pass. The next pass tries it first.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use anyhow::{Context, Result};
use xxhash_rust::xxh3::xxh3_64;

use crate::protocol::{Run, Scenario, View};
use crate::suite;
use crate::tree::Mutant;

const HEADER: &str = "# Written by `make mutants`: hash of the mutant's name, view, scenario, seed.\n";

/// The remembered runs.
#[derive(Default)]
pub struct Kills(BTreeMap<String, Run>);

fn key(mutant: &Mutant, view: View) -> String {
    format!("{:010x}\t{view:?}", xxh3_64(mutant.name.as_bytes()) >> 24)
}

/// Returns a scenario's name in the file. The examples share theirs.
fn qualify(scenario: &Scenario) -> String {
    suite::prefix(&scenario.system) + &scenario.name
}

impl Kills {
    /// Reads the file. Runs of scenarios that no longer exist are forgotten.
    ///
    /// # Errors
    /// Fails if the file is missing or malformed.
    pub fn read(path: &Path, scenarios: &[Scenario]) -> Result<Self> {
        let text = fs::read_to_string(path).with_context(|| path.display().to_string())?;
        let mut kills = BTreeMap::new();
        for (line, number) in text.lines().zip(1..).skip(1) {
            let mut fields = line.rsplitn(3, '\t');
            let mut parsed = || Some((fields.next()?.parse().ok()?, fields.next()?, fields.next()?));
            let (seed, name, key) =
                parsed().with_context(|| format!("{}:{number}: delete this line", path.display()))?;
            if let Some(scenario) = scenarios.iter().position(|scenario| qualify(scenario) == name) {
                kills.insert(key.to_owned(), Run { seed, scenario });
            }
        }
        Ok(Self(kills))
    }

    pub fn get(&self, mutant: &Mutant, view: View) -> Option<Run> {
        self.0.get(&key(mutant, view)).copied()
    }

    pub fn insert(&mut self, mutant: &Mutant, view: View, run: Run) {
        self.0.insert(key(mutant, view), run);
    }

    /// Returns the text of the file.
    pub fn text(&self, scenarios: &[Scenario]) -> String {
        let line =
            |(key, run): (&String, &Run)| format!("{key}\t{}\t{}\n", qualify(&scenarios[run.scenario]), run.seed);
        HEADER.to_owned() + &self.0.iter().map(line).collect::<String>()
    }
}
