//! Catches panics in the code under test and converts them to failures.
//!
//! The panic hook captures the message and location instead of printing them. The location determines the signature and
//! the blame: a panic in the harness says nothing about the code under test. A panic outside [`caught`] is printed as
//! usual.

use crate::verdict::{Failure, FailureKind};
use std::cell::{Cell, RefCell};
use std::panic::{AssertUnwindSafe, Location, PanicHookInfo};
use std::sync::Once;

/// The property that the code under test does not panic.
pub const PANIC: &str = "panic";
/// The property name under which harness panics are reported.
pub const HARNESS: &str = "harness-panic";

/// The path prefix of code under test that is compiled into this crate's unit tests.
const UNDER_TEST: &str = "scenarios/src/../../systems/";
/// The path prefixes of the harness crates.
const JUDGES: [&str; 3] = ["scenarios/src/", "simulator/src/", "checker/src/"];

thread_local! {
    static DEPTH: Cell<u32> = const { Cell::new(0) };
    static LAST: RefCell<Option<(String, String)>> = const { RefCell::new(None) };
}

/// Calls `code` and converts a panic into a [`Failure`] with the signature `panic/FILE:LINE`.
///
/// After a panic, the state that `code` was modifying may be inconsistent. You can inspect it, but do not continue to
/// run with it.
///
/// # Errors
/// Returns the failure if `code` panics.
pub fn caught<T>(code: impl FnOnce() -> T) -> Result<T, Box<Failure>> {
    static HOOK: Once = Once::new();
    HOOK.call_once(|| {
        let printing = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |info| {
            if DEPTH.get() == 0 {
                printing(info);
            } else {
                LAST.set(Some((
                    message(info),
                    info.location().map_or_else(|| "unknown".to_owned(), place),
                )));
            }
        }));
    });
    DEPTH.set(DEPTH.get() + 1);
    let result = std::panic::catch_unwind(AssertUnwindSafe(code));
    DEPTH.set(DEPTH.get() - 1);
    result.map_err(|_payload| {
        let (message, place) = LAST
            .take()
            .unwrap_or_else(|| ("no message".to_owned(), "unknown".to_owned()));
        Box::new(failure_at(&place, &message))
    })
}

fn failure_at(place: &str, message: &str) -> Failure {
    if is_ours(place) {
        let message = format!(
            "the harness itself panicked at {place}: {message}; this is a bug in Squall and says nothing about the code under test"
        );
        return Failure::new(FailureKind::Harness, HARNESS, place, message);
    }
    let message = format!("the code under test panicked at {place}: {message}");
    Failure::new(FailureKind::Panic, PANIC, place, message)
}

/// Returns the file and the text of a panic, given its failure's signature and message. Unlike the line, they survive
/// unrelated edits. Returns `None` for other failures.
pub(crate) fn file_and_text<'a>(signature: &'a str, message: &'a str) -> Option<(&'a str, &'a str)> {
    let (PANIC | HARNESS, place) = signature.split_once('/')? else {
        return None;
    };
    Some((place.rsplit_once(':')?.0, message.split_once(&format!("{place}: "))?.1))
}

/// Returns whether a location is in the harness. Paths are anchored at this file's workspace, so a project under test
/// may use the same directory names.
fn is_ours(place: &str) -> bool {
    let root = file!().strip_suffix("scenarios/src/panics.rs").unwrap_or_default();
    let Some(place) = place.strip_prefix(root) else {
        return false;
    };
    JUDGES.iter().any(|judge| place.starts_with(judge)) && !place.starts_with(UNDER_TEST)
}

fn message(info: &PanicHookInfo<'_>) -> String {
    info.payload_as_str().unwrap_or("a non-string payload").to_owned()
}

/// Formats the file and line without machine-specific prefixes (the registry and standard library directories).
fn place(location: &Location<'_>) -> String {
    format!("{}:{}", portable(location.file()), location.line())
}

fn portable(file: &str) -> &str {
    let after = |marker: &str| file.split_once(marker)?.1.split_once('/').map(|(_, rest)| rest);
    after("/registry/src/").or_else(|| after("/rustc/")).unwrap_or(file)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_panic_is_a_failure_that_names_its_place() {
        let failure = caught(|| panic!("index {} out of bounds", 7)).unwrap_err();
        assert_eq!(failure.kind, FailureKind::Harness);
        assert!(
            failure.signature.starts_with("harness-panic/scenarios/src/panics.rs:"),
            "{}",
            failure.signature
        );
        assert!(
            failure
                .message
                .contains("index 7 out of bounds; this is a bug in Squall"),
            "{}",
            failure.message
        );
        assert_eq!(caught(|| 5), Ok(5));
    }

    #[test]
    fn who_is_to_blame_follows_from_the_place() {
        let under_test = [
            "raft-core/src/raft.rs:7",
            "systems/raft-kv/src/node.rs:7",
            "scenarios/src/../../systems/raft-kv/src/node.rs:7",
            "bytes-1.1/src/a.rs:7",
            "src/mine.rs:7",
        ];
        let ours = [
            "simulator/src/world.rs:7",
            "scenarios/src/workloads/client.rs:7",
            "checker/src/models/mod.rs:7",
        ];
        for place in under_test {
            let failure = failure_at(place, "oops");
            assert_eq!(
                (failure.kind, failure.signature),
                (FailureKind::Panic, format!("panic/{place}"))
            );
        }
        for place in ours {
            let failure = failure_at(place, "oops");
            assert_eq!(
                (failure.kind, failure.signature),
                (FailureKind::Harness, format!("harness-panic/{place}"))
            );
            assert!(!failure.message.contains("the code under test panicked"));
        }
    }

    #[test]
    fn a_place_is_the_same_on_every_machine() {
        assert_eq!(
            portable("/home/me/.cargo/registry/src/index.crates.io-1/toml-1.0/src/a.rs"),
            "toml-1.0/src/a.rs"
        );
        assert_eq!(portable("/rustc/abc/library/core/src/a.rs"), "library/core/src/a.rs");
        assert_eq!(portable("raft-core/src/raft.rs"), "raft-core/src/raft.rs");
    }
}
