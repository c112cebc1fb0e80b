//! Describes the end of a run in which the program did what cannot be simulated. That is inconclusive, and no bug.

use super::paused::NO_THREADS;
use crate::machine::Machine;
use squall_base::names::UNSUPPORTED;
use squall_base::plain;
use squall_run::panics::Swallowed;
use squall_run::verdict::{Failure, FailureKind};
use std::backtrace::Backtrace;

/// How many callers are shown.
const CALLERS_MAX: usize = 8;

/// The crates that only pass a call on.
const GO_BETWEENS: [&str; 13] = [
    "std",
    "core",
    "alloc",
    "mio",
    "socket2",
    "tokio",
    "parking_lot",
    "parking_lot_core",
    "lock_api",
    "squall_libc",
    "squall_tokio",
    "squall_tokio_core",
    "squall_tokio_sim",
];

/// Parts of the messages with which the real Tokio panics in a simulated runtime, each with what was used.
const PANICS: [(&str, &str); 4] = [
    ("but IO is disabled", "real-io"),
    ("there is no signal driver running", "signal"),
    (
        "can call blocking only when running on the multi-threaded runtime",
        "block_in_place",
    ),
    (NO_THREADS, "spawn_blocking"),
];

pub(crate) fn unsupported(what: &str, message: String) -> Failure {
    Failure::new(FailureKind::Inconclusive, UNSUPPORTED, what, message)
}

/// Returns the machine's refused call, or its panic if that is only the simulation's doing. The call comes first,
/// because its error often leads to a panic.
pub(super) fn find(machine: &Machine, panic: Option<&Swallowed>) -> Option<Failure> {
    let mut state = machine.lock();
    let wiring = &state.sockets.wiring;
    // Call the machine by the name that a test has given it, or else `n0`, `c0` and so on.
    let named = wiring
        .directory
        .names
        .iter()
        .find(|(_, endpoint)| *endpoint == wiring.me);
    let me = named.map_or_else(|| wiring.me.to_string(), |(name, _)| name.clone());
    if let Some(refusal) = state.refusal.take() {
        let advice = plain::line(&refusal.advice);
        let message = format!("{me}'s call of `{}` was refused: {advice}", refusal.call);
        return Some(Failure {
            details: describe_callers(&refusal.backtrace),
            ..unsupported(refusal.call, message)
        });
    }
    let (message, place) = panic?.message_and_place();
    // Any other panic is the program's own, and is reported as such elsewhere.
    let (_, what) = PANICS.iter().find(|(part, _)| message.contains(part))?;
    // With this feature, the dependencies already get the simulated Tokio.
    let remedy = if cfg!(feature = "patched") {
        "Of Tokio's I/O, only TCP, UDP and files are simulated"
    } else {
        "If that is a dependency, give it the simulated Tokio with `squall new tokio`"
    };
    let message = format!("{me} has used a part of the real Tokio that a simulation lacks, at {place}. {remedy}");
    Some(unsupported(what, message))
}

/// Lists the nearest functions of the program and its dependencies, with their files if the build has them.
pub(crate) fn describe_callers(backtrace: &Backtrace) -> String {
    let text = backtrace.to_string();
    let mut lines = text.lines().map(str::trim).peekable();
    let mut callers = Vec::new();
    while let Some(line) = lines.next() {
        // A frame is a line such as `3: my_crate::run`, which may be followed by `at src/lib.rs:7:5`.
        let name = line.split_once(": ").map_or(line, |(_, name)| name);
        let file = lines.next_if(|next| next.starts_with("at "));
        let package = find_package(name, file);
        // The frames from here on are the harness's own, which has called the program.
        if matches!(package.as_deref(), Some("simulator" | "squall_run")) || callers.len() == CALLERS_MAX {
            break;
        }
        if package.is_some_and(|package| !GO_BETWEENS.contains(&&*package)) {
            let name = name.replace("::{{closure}}", "");
            callers.push(
                format!("called by {name} {}", file.unwrap_or_default())
                    .trim_end()
                    .to_owned(),
            );
        }
    }
    callers.dedup();
    callers.join("\n")
}

/// Returns the crate of a frame, or an empty name if its file does not tell. Returns `None` if the frame is not Rust,
/// or has neither a file nor a crate in its name.
fn find_package(name: &str, file: Option<&str>) -> Option<String> {
    // With line tables alone, a function is named without its crate. With no debug information, it has no file.
    let Some(file) = file else {
        let (package, _) = name.trim_start_matches(['<', '&']).split_once("::")?;
        // A name such as `<T as std::io::Read>::read` begins with no crate.
        return (!package.contains(' ') && !package.starts_with("__")).then(|| package.to_owned());
    };
    let (path, _) = file.rsplit_once(".rs:")?;
    let folder = path.rsplit_once("/src/").map_or("", |(folder, _)| folder);
    // The folders of these crates are not named after them.
    if folder.ends_with("tokio/libc") {
        return Some("squall_libc".to_owned());
    }
    if folder.ends_with("tokio/sim") {
        return Some("squall_tokio_sim".to_owned());
    }
    // The folder of a package from a registry ends in its version.
    let package = folder.rsplit('/').next()?;
    let package = package
        .rsplit_once('-')
        .filter(|(_, end)| end.contains('.'))
        .map_or(package, |(name, _)| name);
    Some(package.replace('-', "_"))
}
