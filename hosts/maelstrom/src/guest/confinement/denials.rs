//! Tells the user what a confined process was kept from.
//!
//! The kernel tells only the process, with `EACCES`. So this reads what the process has logged, and decides no verdict.
//! The wrappers log each such file themselves, in case the node catches the error.

use super::REMINDER;
use crate::guest::readable::{self, Readable};
use checker::internal::sort;
use squall_run::binding;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

/// The text of `EACCES`, whose first letter differs between languages.
const DENIED: &str = "ermission denied";

/// What may stand before or after a path in a message.
const AROUND_PATH: [char; 7] = [' ', '\'', '"', ':', '(', ')', ','];

/// A node may log such errors for ever, and each line costs many system calls.
const LINES_MAX: usize = 200;
const CUTS_MAX: usize = 48;

pub(super) fn note(stderr: &[u8], readable: &Readable) {
    static EXAMINED: AtomicUsize = AtomicUsize::new(0);
    if memchr::memmem::find(stderr, DENIED.as_bytes()).is_none() {
        return;
    }
    let text = String::from_utf8_lossy(stderr);
    for line in text.lines().filter(|line| line.contains(DENIED)) {
        if EXAMINED.fetch_add(1, Relaxed) >= LINES_MAX {
            return;
        }
        match find_hidden(line, readable) {
            Some(hidden) => readable::warn_of_hidden(&hidden.to_string_lossy()),
            None => binding::warn_once(&format!("a node has logged that it was denied something. {REMINDER}")),
        }
    }
}

/// Returns the hidden file that a line names. A path may itself have spaces and quotes, so each stretch is tried.
fn find_hidden(line: &str, readable: &Readable) -> Option<PathBuf> {
    let cuts: Vec<usize> = line
        .match_indices(AROUND_PATH)
        .map(|(at, _)| at)
        .take(CUTS_MAX)
        .collect();
    let mut stretches = Vec::new();
    for start in [0].into_iter().chain(cuts.iter().map(|cut| cut + 1)) {
        let ends = cuts.iter().copied().chain([line.len()]);
        stretches.extend(ends.filter(|end| *end > start).map(|end| &line[start..end]));
    }
    sort::by_any_key(&mut stretches, |stretch| std::cmp::Reverse(stretch.len()));
    let mut paths = stretches.iter().filter_map(|it| Path::new(it).canonicalize().ok());
    // No link would open a device, or the variables of another process.
    paths.find(|path| !readable.has(path) && !path.starts_with("/proc") && !path.starts_with("/dev"))
}
