//! Keeps the backtraces of caught panics, if `RUST_BACKTRACE` asks for them.
//!
//! They stay in this process, apart from the failure, so no result depends on the variable. Only the first few panics
//! of each place are captured, and symbols are looked up only for one that is shown: shrinking stays as fast.

use super::panics::file_and_text;
use crate::verdict::Failure;
use std::backtrace::Backtrace;
use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock, Mutex, PoisonError};

/// How many panics of one place are captured, each with another message.
const PER_PLACE_MAX: usize = 8;

/// What `RUST_BACKTRACE` asks for.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Style {
    Off,
    Short,
    Full,
}

static STYLE: LazyLock<Style> = LazyLock::new(|| match std::env::var_os("RUST_BACKTRACE") {
    Some(value) if value == "full" => Style::Full,
    Some(value) if value != "0" => Style::Short,
    _ => Style::Off,
});

struct Captured {
    message: String,
    backtrace: Arc<Backtrace>,
}

static BY_PLACE: Mutex<BTreeMap<String, Vec<Captured>>> = Mutex::new(BTreeMap::new());

/// Captures the calling thread's backtrace, from the panic hook.
pub(super) fn capture(place: &str, message: &str) {
    if *STYLE == Style::Off {
        return;
    }
    let mut by_place = BY_PLACE.lock().unwrap_or_else(PoisonError::into_inner);
    let captured = by_place.entry(place.to_owned()).or_default();
    if captured.len() < PER_PLACE_MAX && captured.iter().all(|earlier| earlier.message != message) {
        captured.push(Captured {
            message: message.to_owned(),
            backtrace: Arc::new(Backtrace::force_capture()),
        });
    }
}

/// Returns the backtrace of a failure as text, if it is a panic of this process and `RUST_BACKTRACE` asks for one. It
/// is that of the first panic with the same place and message, or else with the same place.
pub fn find_backtrace(failure: &Failure) -> Option<String> {
    let (_, text) = file_and_text(&failure.signature, &failure.message)?;
    let place = failure.rule();
    let backtrace = {
        let by_place = BY_PLACE.lock().unwrap_or_else(PoisonError::into_inner);
        let captured = by_place.get(place)?;
        let same = captured.iter().find(|one| one.message == text);
        Arc::clone(&same.or(captured.first())?.backtrace)
    };
    let whole = backtrace.to_string();
    let frames = if *STYLE == Style::Full { &whole } else { trim(&whole) };
    let has_lines = |line: &str| line.trim_start().starts_with("at ") && !line.contains("/library/");
    let hint = match frames.lines().any(has_lines) {
        true => "",
        false => "\nnote: for files and lines, build with debug information, as with CARGO_PROFILE_DEV_DEBUG=1",
    };
    Some(format!(
        "backtrace of the panic at {place}:\n{}{hint}",
        frames.trim_end()
    ))
}

/// Leaves out the frames of the panic's own machinery, and those of Squall around the code under test.
fn trim(backtrace: &str) -> &str {
    let (mut start, mut at) = (0, 0);
    let mut is_in_machinery = true;
    let mut has_begun = false;
    for line in backtrace.split_inclusive('\n') {
        // A frame is a line with a name, and maybe one with a file.
        if let Some((_, name)) = line.split_once(": ").filter(|_| !line.trim_start().starts_with("at ")) {
            let name = name.trim_start_matches('<');
            let is_ours = name.starts_with("simulator::world::") || name.starts_with("squall_engine::running::run::");
            if !has_begun {
                has_begun = name.contains("__rust_end_short_backtrace");
            } else if is_in_machinery {
                is_in_machinery = name.contains("rust_begin_unwind") || name.starts_with("core::panicking::");
                start = at;
            } else if is_ours {
                return &backtrace[start..at];
            }
        }
        at += line.len();
    }
    &backtrace[start..]
}
