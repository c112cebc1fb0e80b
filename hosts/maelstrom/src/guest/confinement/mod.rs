//! Keeps a node that runs as a real process, in lock-step or in a wrapper, away from the user's files, sockets and
//! variables. All that the node starts inherits this. `docs/reference/confinement.md` says what is left to it.
//!
//! | module | owns |
//! |---|---|
//! | `linux` | the start of a process under Landlock, which decides on paths |
//! | `calls` | the seccomp filters for what Landlock does not cover |
//! | `scratch` | the one folder in which such a process may write |
//! | `denials` | telling the user what a node was kept from |
//!
//! Which files a command needs is left to [`super::readable`].

#[cfg(target_os = "linux")]
mod calls;
mod denials;
#[cfg(target_os = "linux")]
mod linux;
mod scratch;

pub(super) use scratch::create_scratch;

use super::readable::{self, Readable};
use squall_hosting::programs::SEARCH_PATHS;
use squall_run::binding;
use std::io;
use std::path::Path;
use std::process::{Child, Command};
use std::sync::Arc;

/// The name of the option that lifts the confinement.
pub(crate) const UNCONFINED: &str = "unconfined";

/// What a user is told whose node has failed to start, perhaps because of its confinement.
const REMINDER: &str = "The node is confined: it can use no socket and change none of your files, but with --native it \
                        gets a disk of its own. It has none of your variables, so set those that it needs as in \
                        --program 'env NAME=value ./node'";

/// Returns whether the user has lifted the confinement. Only the command line can: a file may be a stranger's.
pub(crate) fn is_lifted() -> bool {
    binding::find_given(UNCONFINED).is_some()
}

/// Returns a line for the end of an error about a node's start. It is empty for an unconfined node.
pub(super) fn remind() -> String {
    if is_lifted() {
        String::new()
    } else {
        format!("\n{REMINDER}.")
    }
}

/// Checks that this machine can confine a process, unless it need not.
///
/// # Errors
/// Says what the machine lacks, and what the user can do.
pub(crate) fn require() -> Result<(), String> {
    if is_lifted() {
        return Ok(());
    }
    let tried = cfg_select! {
        target_os = "linux" => linux::run_confined(&[], None, || Ok(())),
        _ => Err::<(), _>(io::Error::other("that needs Linux")),
    };
    tried.map_err(|error| {
        format!(
            "it was not started, because this machine cannot keep it from your files and sockets: {error}. On Linux, \
             --native confines it in another way. To run it with all your rights, add --unconfined"
        )
    })
}

/// What the processes of one command may read. It is `None` with `--unconfined`.
#[derive(Clone)]
pub(super) struct Confinement(Option<Arc<Readable>>);

impl Confinement {
    pub(super) fn new(words: &[String]) -> Self {
        Self((!is_lifted()).then(|| Arc::new(readable::for_process(words))))
    }

    /// Starts a process that can write only in `scratch`. It keeps the variables that `command` sets.
    pub(super) fn spawn(&self, command: &mut Command, scratch: &Path) -> io::Result<Child> {
        let Some(readable) = &self.0 else {
            return command.spawn();
        };
        replace_variables(command, scratch);
        cfg_select! {
            target_os = "linux" => linux::run_confined(&readable.paths, Some(scratch), || command.spawn()),
            _ => unreachable!("`require` has refused a command that reads {:?}", readable.paths),
        }
    }

    /// Warns of what a process was kept from, as far as these bytes of its standard error tell.
    pub(super) fn note_denials(&self, stderr: &[u8]) {
        if let Some(readable) = &self.0 {
            denials::note(stderr, readable);
        }
    }
}

/// Leaves a command none of the user's variables but those that say where its code is.
fn replace_variables(command: &mut Command, scratch: &Path) {
    let own = command.get_envs();
    let own: Vec<_> = own
        .filter_map(|(name, value)| Some((name.to_owned(), value?.to_owned())))
        .collect();
    command.env_clear();
    for name in SEARCH_PATHS {
        if let Some(value) = std::env::var_os(name) {
            command.env(name, value);
        }
    }
    // Python would look below the new `HOME` for what `pip install --user` has installed.
    if let Some(base) = readable::find_user_base() {
        command.env("PYTHONUSERBASE", base);
    }
    // Without a locale, Ruby and Java take their input for ASCII.
    command.env("LANG", "C.UTF-8");
    command.env("HOME", scratch).env("TMPDIR", scratch).envs(own);
}
