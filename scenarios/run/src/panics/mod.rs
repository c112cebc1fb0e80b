//! Catches panics in the code under test and converts them to failures.
//!
//! The panic hook captures the message and location instead of printing them. The location determines the signature and
//! the blame: a panic in the harness says nothing about the code under test. A panic outside [`caught`] is printed as
//! usual.

mod backtraces;

pub use backtraces::{add_backtrace, find_backtrace, find_new_backtrace};

use crate::verdict::{Failure, FailureKind};
use squall_base::names::portable_path;
use std::cell::{Cell, RefCell};
use std::panic::{AssertUnwindSafe, Location, PanicHookInfo};
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Arc, Mutex, Once, PoisonError};

/// The property that the code under test does not panic.
pub const PANIC: &str = "panic";
/// The property name under which harness panics are reported.
pub const HARNESS: &str = "harness-panic";

/// The crates of the harness whose folders differ from this crate's only in this word.
const SIBLINGS: [&str; 8] = [
    "base", "scenario", "run", "engine", "story", "search", "report", "commands",
];

thread_local! {
    /// How many calls of [`caught`] this thread is inside.
    static DEPTH: Cell<u32> = const { Cell::new(0) };
    /// The message and place of its latest panic. Only the hook sees the place.
    static LAST: RefCell<Option<(String, String)>> = const { RefCell::new(None) };
    /// Where this thread's first panic is kept, if something watches the thread.
    static FIRST: RefCell<Option<FirstPanic>> = const { RefCell::new(None) };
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
    HOOK.call_once(install_hook);
    DEPTH.set(DEPTH.get() + 1);
    let result = std::panic::catch_unwind(AssertUnwindSafe(code));
    DEPTH.set(DEPTH.get() - 1);
    result.map_err(|payload| {
        // This is no panic, but a call of `raise`.
        if let Ok(failure) = payload.downcast::<Failure>() {
            return failure;
        }
        let (message, place) = LAST
            .take()
            .unwrap_or_else(|| ("no message".to_owned(), "unknown".to_owned()));
        Box::new(failure_at(&place, &message))
    })
}

/// Makes the process record a panic inside `caught` or on a thread that a `FirstPanic` watches, and print any other.
fn install_hook() {
    let printing = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |info| {
        // A thread may panic while its thread-locals are being destroyed.
        let first = FIRST.try_with(|first| first.borrow().clone()).ok().flatten();
        if DEPTH.get() == 0 && first.is_none() {
            return printing(info);
        }
        let message = message(info);
        let place = info.location().map_or_else(|| "unknown".to_owned(), place);
        backtraces::capture(&place, &message);
        if let Some(first) = first {
            first.keep(Swallowed((message.clone(), place.clone())));
        }
        LAST.set(Some((message, place)));
    }));
}

/// Ends a run from within one of its events: unwinds to [`caught`], which returns `failure`.
pub fn raise(failure: Failure) -> ! {
    std::panic::resume_unwind(Box::new(failure))
}

/// Keeps the first panic of some threads, even if they catch it. Later ones usually follow from it.
#[derive(Clone, Debug, Default)]
pub struct FirstPanic(Arc<KeptPanic>);

#[derive(Debug, Default)]
struct KeptPanic {
    panic: Mutex<Option<Swallowed>>,
    /// Whether there is one. It changes under the lock, and spares that lock after nearly every event.
    is_there: AtomicBool,
}

impl FirstPanic {
    /// Keeps the panics of the calling thread from now on, instead of printing them.
    pub fn watch_this_thread(&self) {
        FIRST.set(Some(self.clone()));
    }

    /// Returns the one that watches the calling thread. If there is none, the result never has a panic.
    pub fn of_this_thread() -> Self {
        FIRST.with_borrow(Clone::clone).unwrap_or_default()
    }

    /// Returns the first panic since the last call.
    pub fn take(&self) -> Option<Swallowed> {
        let mut kept = self.0.panic.lock().unwrap_or_else(PoisonError::into_inner);
        self.0.is_there.store(false, Relaxed);
        kept.take()
    }

    /// Returns whether there is a panic to [take](Self::take).
    #[inline]
    pub fn is_there(&self) -> bool {
        self.0.is_there.load(Relaxed)
    }

    fn keep(&self, panic: Swallowed) {
        let mut kept = self.0.panic.lock().unwrap_or_else(PoisonError::into_inner);
        kept.get_or_insert(panic);
        self.0.is_there.store(true, Relaxed);
    }
}

/// A panic that the code under test has caught, as an asynchronous runtime does with those of its tasks.
#[derive(Debug)]
pub struct Swallowed((String, String));

impl Swallowed {
    /// Stands for a panic that the hook has not seen, because the code under test has replaced it.
    pub fn unseen(message: String, near: Option<&Location<'_>>) -> Self {
        Self((message, near.map_or_else(|| "unknown".to_owned(), place)))
    }

    /// Returns the latest panic of this thread that has not reached [`caught`], and forgets it.
    pub fn take() -> Option<Self> {
        LAST.take().map(Self)
    }

    /// Returns the panic's message, and its file and line.
    pub fn message_and_place(&self) -> &(String, String) {
        &self.0
    }

    /// Calls `code`, and forgets the panics that it catches.
    pub fn forget_those_of(code: impl FnOnce()) {
        let before = LAST.take();
        code();
        LAST.set(before);
    }

    /// Unwinds to [`caught`], which reports the panic with its own message and place.
    pub fn resume(self) -> ! {
        LAST.set(Some(self.0));
        std::panic::resume_unwind(Box::new(()))
    }
}

/// Returns the failure for a panic at `place`, which decides whether Squall or the code under test is blamed.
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
pub fn file_and_text<'a>(signature: &'a str, message: &'a str) -> Option<(&'a str, &'a str)> {
    let (PANIC | HARNESS, place) = signature.split_once('/')? else {
        return None;
    };
    let (file, rest) = place.rsplit_once(':')?;
    // In a system file, the name of the process follows.
    let line = rest.split('/').next()?;
    Some((file, message.split_once(&format!("{file}:{line}: "))?.1))
}

/// Returns whether a location is in the harness.
///
/// The folders come from the paths that this build gave to the harness's own files. They therefore hold for a checkout,
/// a git dependency and a package alike, and a project under test may use the same directory names.
fn is_ours(place: &str) -> bool {
    let mut libraries = [
        simulator::internal::SOURCE,
        simulator::internal::TRACE_SOURCE,
        checker::internal::SOURCE,
        checker::internal::CORE_SOURCE,
        checker::internal::HISTORY_SOURCE,
    ]
    .into_iter()
    .filter_map(crate_folder);
    crate_folder(place).is_some_and(|folder| {
        libraries.any(|library| library == folder) || crate_folder(file!()).is_some_and(|own| is_sibling(folder, own))
    })
}

/// Returns the folder of the crate that a source file belongs to.
fn crate_folder(file: &str) -> Option<&str> {
    let file = portable_path(file);
    Some(&file[..file.rfind("/src/").or_else(|| file.rfind("\\src\\"))?])
}

/// Returns whether `folder` is one of the [`SIBLINGS`] of this crate's `own` folder: `scenarios/story` beside
/// `scenarios/run` in a checkout, or `squall-story-0.1.0` beside `squall-run-0.1.0` among packages.
fn is_sibling(folder: &str, own: &str) -> bool {
    let Some((before, after)) = own.rsplit_once("run") else {
        return false;
    };
    let word = folder.strip_prefix(before).and_then(|rest| rest.strip_suffix(after));
    word.is_some_and(|word| SIBLINGS.contains(&word))
}

fn message(info: &PanicHookInfo<'_>) -> String {
    info.payload_as_str().unwrap_or("a non-string payload").to_owned()
}

/// Formats the file and line without machine-specific prefixes (the registry and standard library directories).
fn place(location: &Location<'_>) -> String {
    format!("{}:{}", portable_path(location.file()), location.line())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_panic_is_a_failure_that_names_its_place() {
        let failure = caught(|| panic!("index {} out of bounds", 7)).unwrap_err();
        assert_eq!(failure.kind, FailureKind::Harness);
        assert!(
            failure
                .signature
                .starts_with("harness-panic/scenarios/run/src/panics/mod.rs:"),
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
            "/home/me/mine/scenarios/run/src/node.rs:7",
            "scenarios/engine/tests/suite/fork.rs:7",
            "bytes-1.1/src/a.rs:7",
            "src/mine.rs:7",
        ];
        let ours = [
            "simulator/src/world.rs:7",
            "simulator/trace/src/own.rs:7",
            "scenarios/run/src/workloads/client.rs:7",
            "checker/src/findings.rs:7",
            "checker/core/src/models/mod.rs:7",
            "checker/history/src/record.rs:7",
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
    fn a_panic_in_any_crate_of_the_harness_is_blamed_on_the_harness() {
        let in_scenario = caught(|| squall_scenario::scenario::Builtin::new("broken", "not TOML")).unwrap_err();
        assert_eq!(in_scenario.kind, FailureKind::Harness, "{}", in_scenario.message);

        // A crate that is added beside this one must be added to `SIBLINGS`.
        let beside = std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/..")).unwrap();
        let beside = beside.map(|entry| entry.unwrap().path());
        let crates: Vec<_> = beside.filter(|path| path.join("Cargo.toml").exists()).collect();
        assert_eq!(crates.len(), SIBLINGS.len(), "{crates:?}");
        for path in crates {
            let place = format!("scenarios/{}/src/lib.rs:7", path.file_name().unwrap().display());
            assert_eq!(failure_at(&place, "oops").kind, FailureKind::Harness, "{place}");
        }
    }

    #[test]
    fn the_harness_is_recognised_among_packages_and_in_a_git_checkout() {
        let registry = "/home/me/.cargo/registry/src/index-1";
        let own = format!("{registry}/squall-run-0.1.0/src/panics.rs");
        let own = crate_folder(&own).unwrap();
        assert!(is_sibling("squall-story-0.1.0", own));
        assert!(!is_sibling("squall-raft-kv-0.1.0", own));
        assert!(is_sibling(
            "/run/git/1a2b/scenarios/base",
            "/run/git/1a2b/scenarios/run"
        ));
        assert!(!is_sibling("scenarios/base", "/run/git/1a2b/scenarios/run"));
    }
}
