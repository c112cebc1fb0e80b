//! What the programs of a node have asked for and the simulation lacks. A report names these, so that a gap of ours is
//! not taken for their bug.

use squall_base::plain;
use std::fmt;
use std::path::Path;

/// A program that ends within this many calls after a gap has probably ended because of it. Printing does not count.
const CALLS_AFTER_MAX: u64 = 32;
/// How many paths of each sort are remembered.
const PATHS_MAX: usize = 4;

/// A call that has failed, or has had no effect, only because the simulation lacks something.
#[derive(Clone, Debug)]
pub struct Gap {
    /// The name of the system call.
    pub call: &'static str,
    /// What is lacking, with a remedy if there is one.
    pub why: &'static str,
    /// How many calls the node had made when this one last failed. It is `None` if it has succeeded without effect.
    failed_at: Option<u64>,
}

impl fmt::Display for Gap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let what = if self.failed_at.is_some() { "failed" } else { "ignored" };
        write!(f, "Squall {what} its call of `{}`: {}", self.call, self.why)
    }
}

#[derive(Clone, Default)]
pub(crate) struct Gaps {
    /// The latest is the last.
    met: Vec<Gap>,
    pub calls: u64,
    /// The real folders, and the files of `/proc`, `/sys` and `/dev`, at which a program has looked in vain.
    hidden: Vec<String>,
    missing: Vec<String>,
}

impl Gaps {
    /// Notes a gap, and returns it if it is new.
    pub(crate) fn note(&mut self, call: &'static str, why: &'static str, has_failed: bool) -> Option<&Gap> {
        let before = self.met.len();
        self.met.retain(|gap| gap.call != call || gap.why != why);
        self.met.push(Gap {
            call,
            why,
            failed_at: has_failed.then_some(self.calls),
        });
        self.met.get(before)
    }

    pub(crate) fn note_hidden(&mut self, path: &str) {
        // Every machine has these, and a program that looks for them usually means to create its own.
        if path.matches('/').count() > 1 {
            remember(&mut self.hidden, path);
        }
    }

    pub(crate) fn note_missing(&mut self, path: &str) {
        // Runtimes look for the limits of a container there, and a node rightly has none.
        if !path.contains("/cgroup") {
            remember(&mut self.missing, path);
        }
    }

    /// Returns the call that has just failed, if there is one.
    pub(crate) fn find_recent(&self) -> Option<&Gap> {
        let mut latest_first = self.met.iter().rev();
        latest_first.find(|gap| {
            gap.failed_at
                .is_some_and(|at| self.calls.saturating_sub(at) <= CALLS_AFTER_MAX)
        })
    }

    pub(crate) fn describe(&self) -> Vec<String> {
        let mut lines: Vec<String> = self.met.iter().rev().map(Gap::to_string).collect();
        if !self.hidden.is_empty() {
            let folders = plain::line(&self.hidden.join(", ")).to_string();
            lines.push(format!(
                "Squall hid real folders from it: {folders}. If it needs one, declare that as readable, or link \
                 to it beside the system file. What it writes there goes to its simulated disk"
            ));
        }
        if !self.missing.is_empty() {
            let files = plain::line(&self.missing.join(", ")).to_string();
            lines.push(format!(
                "Squall lacks most of /proc, /sys and /dev. It last looked in vain for {files}"
            ));
        }
        lines
    }
}

/// Adds a path to the latest few.
fn remember(paths: &mut Vec<String>, path: &str) {
    // Programs look at each folder on the way to a path, so only the deepest says anything.
    if paths.iter().any(|known| Path::new(known).starts_with(path)) {
        return;
    }
    paths.retain(|known| !Path::new(path).starts_with(known));
    if paths.len() == PATHS_MAX {
        paths.remove(0);
    }
    paths.push(path.to_owned());
}
