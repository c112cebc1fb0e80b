//! The files of the real machine that a run reads. They are inputs that no seed decides, so a capsule has their hashes.
//!
//! A host [`note`]s each path on the run's thread. Its sandbox [`collect`]s them there, and has the thread that asked
//! for the run [`adopt`](FilesRead::adopt) them. Nothing is hashed until a capsule is sealed or replayed (`hashes`).
//!
//! The programs of a system file see fixed paths. Their host also notes all that they look for (`view`), and a replay
//! that differs is compared by that (`differences`).

mod differences;
mod hashes;
mod record;
mod view;

pub use differences::Differences;
pub(crate) use differences::find_differences;
pub use hashes::{Change, ChangedFile, find_changes};
pub use record::{Found, RealFile, RealView};
pub use view::{NotedPath, NotedView};

use serde::{Deserialize, Serialize};
use squall_base::plain;
use squall_run::binding;
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::io::Write as _;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Mutex, PoisonError};

/// How a test's note on a file that a host may not read begins.
const NOTE_START: &str = "note: a host was kept from the real ";

/// Marks a line of a worker process as a warning for its parent to show.
const WARNING_TAG: &str = "squall-warning:";

static IS_WORKER: AtomicBool = AtomicBool::new(false);
static IS_MUTED: AtomicBool = AtomicBool::new(false);

thread_local! {
    /// `None` while nobody collects them, as on the threads of a sweep.
    static READ: RefCell<Option<FilesRead>> = const { RefCell::new(None) };
}

/// The real files that a run has read.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct FilesRead {
    is_declared: BTreeMap<String, bool>,
    /// The paths that a Tokio host was kept from.
    hidden: BTreeSet<String>,
    /// Only a system file has one, and its runs stay in their process.
    #[serde(skip)]
    view: Option<NotedView>,
}

/// Notes that a node has opened a real file for reading, or has executed it. Call it on the run's thread.
///
/// A file `is_declared` if it is in a system folder, or if the test names it.
pub fn note(path: &str, is_declared: bool) {
    READ.with_borrow_mut(|read| {
        if let Some(read) = read {
            // A file that one host declares may be undeclared for another.
            *read.is_declared.entry(path.to_owned()).or_insert(true) &= is_declared;
        }
    });
}

/// Notes that a Tokio host was kept from a real file or folder. Call it on the run's thread.
pub fn note_hidden(path: &str) {
    READ.with_borrow_mut(|read| {
        if let Some(read) = read {
            read.hidden.insert(path.to_owned());
        }
    });
}

/// Lets a host add to what its programs have seen, if anybody collects that. Call it on the run's thread.
pub fn with_view(add: impl FnOnce(&mut NotedView)) {
    READ.with_borrow_mut(|read| {
        if let Some(read) = read {
            add(read.view.get_or_insert_default());
        }
    });
}

/// Calls `run`, and returns its result with the files that were noted on this thread meanwhile.
pub fn collect<T>(run: impl FnOnce() -> T) -> (T, FilesRead) {
    let outer = READ.replace(Some(FilesRead::default()));
    let result = run();
    (result, READ.replace(outer).unwrap_or_default())
}

impl FilesRead {
    /// Takes over the files of a run that another thread or process has made for this thread, and tells the user of
    /// those that were hidden.
    pub fn adopt(self) {
        for path in &self.hidden {
            print_once(&format!(
                "{NOTE_START}{path}. If it needs that, declare it with `Binary::reading`, `Sim::reading` or \
                 `Service::reading`"
            ));
        }
        self.pass_on();
    }

    /// The same, for a host that has told the user already.
    pub fn pass_on(self) {
        for (path, is_declared) in self.is_declared {
            note(&path, is_declared);
        }
        if let Some(noted) = self.view {
            with_view(|view| *view = noted);
        }
    }

    /// Returns the files with their hashes, in the order of their paths. What has no content to hash, such as a folder
    /// or a device, is left out.
    pub(crate) fn hash(&self) -> Vec<RealFile> {
        let mut files = Vec::new();
        for path in self.is_declared.keys().cloned() {
            if let Ok(Some(blake3)) = hashes::hash_file(&path) {
                files.push(RealFile { path, blake3 });
            }
        }
        files
    }

    /// Returns what the programs of a system file have seen, with the hash of each file that they have read.
    pub(crate) fn hash_view(&self) -> Option<RealView> {
        Some(self.view.as_ref()?.hash(|path| self.is_declared.contains_key(path)))
    }
}

/// Warns that a node may not read a real file or folder. A link beside `place` would declare it.
pub fn warn_of_hidden(path: &str, place: &str) {
    let path = plain::line(path);
    let warning = format!("a node was kept from the real {path}. If it needs that, link to it beside {place}");
    if IS_WORKER.load(Relaxed) {
        print_once(&format!("{WARNING_TAG}{warning}"));
    } else {
        binding::warn_once(&warning);
    }
}

/// Sends this process's warnings of hidden files to its parent, which cannot find them without a run.
pub fn warn_through_parent() {
    IS_WORKER.store(true, Relaxed);
}

/// Prints a line of a child's standard error if it is the note on a file, and returns whether it is. This is for a
/// parent that hides the rest of what its child prints.
pub fn pass_on_note(line: &str) -> bool {
    if let Some(warning) = line.strip_prefix(WARNING_TAG) {
        binding::warn_once(warning);
        return true;
    }
    let is_note = line.starts_with(NOTE_START);
    if is_note {
        print_once(line);
    }
    is_note
}

/// Stops the notes of this process, which only repeats runs of which its parent has told.
pub fn mute_notes() {
    IS_MUTED.store(true, Relaxed);
}

fn print_once(note: &str) {
    static PRINTED: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());
    let mut printed = PRINTED.lock().unwrap_or_else(PoisonError::into_inner);
    if !IS_MUTED.load(Relaxed) && printed.insert(note.to_owned()) {
        // Not `eprintln!`, which the test harness hides if the test passes. One write keeps the line whole.
        _ = std::io::stderr().write_all(format!("{}\n", plain::line(note)).as_bytes());
    }
}
