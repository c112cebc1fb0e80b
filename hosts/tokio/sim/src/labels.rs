//! The node and the time with which a line of a node's own process begins. The user is shown those, but a trace has
//! them already.

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

/// It stands on both sides of a label. No text has this character.
const MARK: char = '\x1f';

static ARE_MARKED: AtomicBool = AtomicBool::new(false);

/// Says that what this process prints from now on is read again, and not shown as it is.
pub(crate) fn begin_marking() {
    ARE_MARKED.store(true, Relaxed);
}

/// Returns what is to be printed before a line.
#[cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]
pub(crate) fn write(label: &str) -> String {
    if ARE_MARKED.load(Relaxed) {
        format!("{MARK}{label}{MARK}")
    } else {
        format!("{label} ")
    }
}

pub(crate) fn remove(text: &str) -> String {
    let of_line = |line: &'_ str| line.rsplit(MARK).next().unwrap_or_default().to_owned();
    text.split_inclusive('\n').map(of_line).collect()
}

pub(crate) fn show(line: &str) -> String {
    line.trim_start_matches(MARK).replace(MARK, " ")
}
