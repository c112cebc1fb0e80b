//! Asks a manager of versions or of environments which interpreter it would start.
//!
//! pyenv, `uv run` and their like read the user's variables and write to the user's caches, which no node may do. So
//! they run once as the user, with a line of our own in place of the node. Squall then starts that interpreter itself.

use super::invocation::{Invocation, Language, MANAGERS, count_prefix, file_name};
use crate::guest::confinement;
use squall_base::plain;
use squall_hosting::programs;
use std::process::{Command, Stdio};

impl Invocation {
    /// Puts the interpreter itself in the place of a shim or a manager of environments, which cannot run confined.
    ///
    /// # Errors
    /// Says why that has named no interpreter.
    pub(crate) fn resolve(mut self) -> Result<Self, String> {
        if !confinement::is_lifted() {
            self.interpreter = resolve(&self.interpreter, self.language)?;
        }
        Ok(self)
    }
}

/// Takes the words up to the interpreter's name, and returns words that start the same interpreter without a manager.
fn resolve(words: &[String], language: Language) -> Result<Vec<String>, String> {
    let (name, before) = words.split_last().expect("the interpreter is among them");
    // A path may be that of the node itself, such as `./node`, which must never run unconfined.
    if name.contains('/') {
        return Ok(words.to_vec());
    }
    let (kept, asked) = match before {
        // A word that is no option may be a program of the user's.
        [manager, run, options @ ..]
            if MANAGERS.contains(&file_name(manager))
                && run == "run"
                && options.iter().all(|word| word.starts_with('-')) =>
        {
            (&[][..], words)
        }
        _ if count_prefix(words) == before.len() && !before.iter().any(|word| chooses_version(word)) => {
            if !programs::finds_shim(name) {
                return Ok(words.to_vec());
            }
            (before, std::slice::from_ref(name))
        }
        _ => return Ok(words.to_vec()),
    };
    Ok([kept, &[ask(asked, language)?]].concat())
}

/// Returns whether a word such as `PYENV_VERSION=3.9` decides what a shim runs.
fn chooses_version(word: &str) -> bool {
    word.split_once('=')
        .is_some_and(|(name, _)| name == "PATH" || name.ends_with("_VERSION"))
}

fn ask(words: &[String], language: Language) -> Result<String, String> {
    // With these options, and without `NODE_OPTIONS`, the interpreter loads none of the user's code.
    let question: &[&str] = match language {
        Language::Python => &["-I", "-S", "-c", "import sys; print(sys.executable)"],
        Language::JavaScript => &["-p", "process.execPath"],
    };
    let manager = plain::line(&words.join(" ")).into_owned();
    let output = Command::new(&words[0])
        .args(&words[1..])
        .args(question)
        .env_remove("NODE_OPTIONS")
        .stdin(Stdio::null())
        .output()
        .map_err(|error| format!("`{manager}` could not be started: {error}"))?;
    match String::from_utf8_lossy(&output.stdout).lines().last() {
        Some(path) if output.status.success() && path.starts_with('/') => Ok(path.to_owned()),
        _ => Err(format!(
            "`{manager}` starts no interpreter: {}",
            plain::line(String::from_utf8_lossy(&output.stderr).trim())
        )),
    }
}
