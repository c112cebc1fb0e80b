//! Copies Tokio's source for the patch, with the two edits that cannot be made from outside it.

use super::cargo;
use super::changes::Changes;
use super::document::{read_text, text};
use crate::error::CliError;
use serde_json::Value;
use squall_base::file_error::FileError;
use std::fs;
use std::path::Path;

/// Text that is added to a file. It stays on the anchor's line, so panics and backtraces keep Tokio's line numbers.
struct Edit {
    file: &'static str,
    anchor: &'static str,
    added: &'static str,
}

const EDITS: [Edit; 2] = [
    // The simulation holds a task up by leaving it no cooperative budget. Tokio looks at that only after it has taken
    // a lock, so no task could get between another one's two locks, as it can with several threads. `Mutex`, `RwLock`,
    // `Semaphore` and bounded channels all pass through this line.
    Edit {
        file: "sync/batch_semaphore.rs",
        anchor: "trace_leaf(cx));",
        added: " ready!(crate::task::coop::poll_budget_available(cx));",
    },
    // A node has a `LocalRuntime`, which would take the tasks that `spawn_local` means for the program's `LocalSet`.
    Edit {
        file: "task/local.rs",
        anchor: "if handle.is_local()",
        added: " && CURRENT.with(|local| local.ctx.get().is_none())",
    },
];

/// Copies the source of `tokio` into `folder`, and returns the path of its library from there.
pub(super) fn copy_source(tokio: &Value, folder: &Path, changes: &mut Changes) -> Result<String, CliError> {
    // Backtraces tell Tokio's frames by this name.
    let name = format!("tokio-{}/src", text(&tokio["version"]));
    copy(&cargo::folder_of(tokio).join("src"), &folder.join(&name), changes)?;
    Ok(format!("{name}/lib.rs"))
}

fn copy(from: &Path, to: &Path, changes: &mut Changes) -> Result<(), CliError> {
    if from.is_dir() {
        let entries = fs::read_dir(from).and_then(Iterator::collect::<Result<Vec<_>, _>>);
        for entry in entries.map_err(|error| FileError::unreadable(from, error))? {
            copy(&entry.path(), &to.join(entry.file_name()), changes)?;
        }
        return Ok(());
    }
    let source = read_text(from)?.unwrap_or_default();
    let Some(Edit { anchor, added, .. }) = EDITS.iter().find(|edit| from.ends_with(edit.file)) else {
        return changes.write(to, &source);
    };
    if source.matches(anchor).count() != 1 {
        return Err(CliError::Usage(format!(
            "the patch does not fit {}: upgrade Squall, or run `cargo update tokio --precise 1.55.1` in your crate",
            from.display()
        )));
    }
    changes.write(to, &source.replace(anchor, &format!("{anchor}{added}")))
}
