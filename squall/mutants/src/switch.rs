//! Selects the active mutant. This file is compiled into the mutated core, not into the tool.

extern crate std;

use std::io::Write;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

/// An upper bound on the switch numbers of mutation sites.
const PLACES_MAX: usize = 1 << 14;

static ACTIVE: OnceLock<u32> = OnceLock::new();
static REACHED: [AtomicBool; PLACES_MAX] = [const { AtomicBool::new(false) }; PLACES_MAX];

/// Returns the 1-based index of the active mutant among the `count` starting at `first`, or 0 if none is active.
#[inline]
pub fn at(first: u32, count: u32) -> u32 {
    if !REACHED[first as usize].load(Ordering::Relaxed) {
        reached(first);
    }
    let active = *ACTIVE.get_or_init(|| {
        let number = std::env::var("SQUALL_MUTANT").ok();
        number.and_then(|number| number.parse().ok()).unwrap_or(u32::MAX)
    });
    let which = active.wrapping_sub(first);
    if which < count { which + 1 } else { 0 }
}

/// Records the first visit to a site, if `SQUALL_MUTANTS_REACHED` names a file.
#[cold]
fn reached(first: u32) {
    if REACHED[first as usize].swap(true, Ordering::Relaxed) {
        return;
    }
    if let Some(path) = std::env::var_os("SQUALL_MUTANTS_REACHED") {
        let file = std::fs::OpenOptions::new().append(true).create(true).open(path);
        let line = std::format!("{first}\n");
        file.and_then(|mut file| file.write_all(line.as_bytes())).expect("what is reached can be written down");
    }
}
