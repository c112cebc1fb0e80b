//! Names the code that made some runs, since a seed repeats only with the same code.

use crate::commit;
use serde::Serialize;
use squall_base::{TOOL, plain, program};
use squall_scenario::scenario::{Scenario, SettingValue};
use std::cell::LazyCell;
use std::fmt;
use std::fs::File;
use std::io::{self, Read as _};
use std::sync::OnceLock;
use xxhash_rust::xxh3::Xxh3Default;

/// The setting in which a system whose code lies outside this binary records the hash of that code.
pub(crate) const PROGRAM_HASH: &str = "sha256";

/// The code that made some runs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Code {
    /// Git's commit in the directory in which the runs began, with `+` if tracked files were modified; null outside a
    /// repository.
    pub commit: Option<String>,
    /// The SHA-256 of the files that `--program` names.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub program: Option<String>,
    /// The hash of the binary, which has Squall and any system in Rust.
    pub build: String,
    /// The name and version of Squall in that binary.
    pub tool: String,
    /// The commit of Squall; null if the binary is not Squall's own.
    pub tool_commit: Option<String>,
}

/// Code that is named only if a report asks for it, since that hashes the binary and runs Git.
pub type LazyCode = LazyCell<Code, Box<dyn FnOnce() -> Code>>;

impl Code {
    /// Names the code that this process runs for `scenario`.
    pub fn here(scenario: Option<&Scenario>) -> LazyCode {
        let program = scenario.and_then(find_program);
        LazyCell::new(Box::new(|| Code {
            commit: commit::here(),
            program,
            build: build(),
            tool: TOOL.to_owned(),
            tool_commit: program::commit().map(str::to_owned),
        }))
    }

    /// Wraps code that is named already.
    pub fn into_lazy(self) -> LazyCode {
        LazyCell::new(Box::new(|| self))
    }
}

impl fmt::Display for Code {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut parts = Vec::new();
        parts.extend(self.commit.as_deref().map(|it| format!("commit {}", commit::short(it))));
        parts.extend(self.program.as_deref().map(|it| format!("program {it:.16}")));
        parts.push(format!("build {}", self.build));
        parts.push(match &self.tool_commit {
            Some(it) => format!("{} (commit {})", self.tool, commit::short(it)),
            None => self.tool.clone(),
        });
        // A journal may say anything.
        f.write_str(&plain::line(&parts.join(", ")))
    }
}

pub(crate) fn find_program(scenario: &Scenario) -> Option<String> {
    match scenario.settings.get(&scenario.known, PROGRAM_HASH)? {
        SettingValue::Word(hash) if !hash.is_empty() => Some(hash.to_owned()),
        _ => None,
    }
}

/// Returns the hash of this binary, or `unknown` if it cannot be read.
pub fn build() -> String {
    static BUILD: OnceLock<String> = OnceLock::new();
    BUILD
        .get_or_init(|| hash_this_binary().unwrap_or_else(|_| "unknown".to_owned()))
        .clone()
}

/// Hashes the running executable in chunks, since it may be large.
fn hash_this_binary() -> io::Result<String> {
    let mut binary = File::open(std::env::current_exe()?)?;
    let mut hasher = Xxh3Default::new();
    let mut chunk = vec![0; 1 << 16];
    loop {
        match binary.read(&mut chunk)? {
            0 => return Ok(format!("{:016x}", hasher.digest())),
            length => hasher.update(&chunk[..length]),
        }
    }
}
