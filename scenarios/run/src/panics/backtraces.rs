//! Keeps the backtraces of caught panics, if `RUST_BACKTRACE` asks for them.
//!
//! They stay in this process, apart from the failure, so no result depends on the variable. Only the first few panics
//! of each place are captured, and symbols are looked up only for one that is shown: shrinking stays as fast.

use super::file_and_text;
use crate::verdict::Failure;
use std::backtrace::Backtrace;
use std::collections::BTreeMap;
use std::fmt::Display;
use std::path::Path;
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
    backtrace: Arc<dyn Display + Send + Sync>,
    /// Whether it is the copy of one that another process has captured.
    is_copy: bool,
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
            is_copy: false,
        });
    }
}

/// Returns the whole backtrace of a failure, if this process has captured it and is to pass it on to its parent. A
/// forked process inherits the copies that its parent has, so symbols are looked up once for each place.
pub fn find_new_backtrace(failure: &Failure) -> Option<String> {
    // Only a panic has a file and a text.
    file_and_text(&failure.signature, &failure.message)?;
    let by_place = BY_PLACE.lock().unwrap_or_else(PoisonError::into_inner);
    let first = by_place.get(failure.rule())?.first()?;
    (!first.is_copy).then(|| first.backtrace.to_string())
}

/// Keeps what [`find_new_backtrace`] has returned in the process that made a run.
pub fn add_backtrace(failure: &Failure, backtrace: String) {
    let mut by_place = BY_PLACE.lock().unwrap_or_else(PoisonError::into_inner);
    by_place.entry(failure.rule().to_owned()).or_default().push(Captured {
        message: String::new(),
        backtrace: Arc::new(backtrace),
        is_copy: true,
    });
}

/// Returns the backtrace of a failure as text, if it is a panic of this process and `RUST_BACKTRACE` asks for one. It
/// is that of the first panic with the same place and message, or else with the same place.
#[inline]
pub fn find_backtrace(failure: &Failure) -> Option<String> {
    let (_, text) = file_and_text(&failure.signature, &failure.message)?;
    // The rule of a panic's failure is its `FILE:LINE`.
    let place = failure.rule();
    let backtrace = {
        let by_place = BY_PLACE.lock().unwrap_or_else(PoisonError::into_inner);
        let captured = by_place.get(place)?;
        let same = captured.iter().find(|one| one.message == text);
        Arc::clone(&same.or(captured.first())?.backtrace)
    };
    let whole = backtrace.to_string();
    let frames = if *STYLE == Style::Full { whole } else { trim(&whole) };
    // The standard library's frames may have lines even if the user's code was built without them.
    let has_lines = |line: &str| line.trim_start().starts_with("at ") && !line.contains("/library/");
    let hint = if frames.lines().any(has_lines) {
        ""
    } else {
        "\nnote: for files and lines, build with debug information, as with CARGO_PROFILE_DEV_DEBUG=1"
    };
    Some(format!(
        "backtrace of the panic at {place}:\n{}{hint}",
        frames.trim_end()
    ))
}

/// The crates of the standard library, of Squall and of Tokio, as they begin the name of a function.
const OTHERS_CRATES: [&str; 18] = [
    "std",
    "core",
    "alloc",
    "simulator",
    "simulator_trace",
    "checker",
    "checker_core",
    "checker_history",
    "squall_base",
    "squall_engine",
    "squall_run",
    "squall_libc",
    "squall_linux",
    "squall_net",
    "squall_tokio",
    "squall_tokio_core",
    "squall_tokio_sim",
    "tokio",
];

/// One frame of a backtrace: a line with a name, and maybe one with a file.
struct Frame<'a> {
    lines: String,
    name: &'a str,
    file: Option<&'a str>,
}

impl Frame<'_> {
    /// Returns whether the frame is of the standard library, of Tokio, or of Squall, whose sources are under `root`.
    fn is_of_others(&self, root: &Path) -> bool {
        // The file is the better guide: in a build that has only line tables, most names lack their crate. A build
        // without debug information has no files, and there the name must do.
        let Some(file) = self.file else {
            let name = self.name.trim_start_matches(['<', '&']);
            return name
                .split_once("::")
                .is_none_or(|(first, _)| OTHERS_CRATES.contains(&first));
        };
        let std_folders = ["std", "core", "alloc"].map(|name| format!("/library/{name}/src/"));
        // A file below the working directory is printed relative to it.
        let path = std::path::absolute(file).unwrap_or_else(|_| file.into());
        let folders = [
            "simulator/src",
            "simulator/trace/src",
            "simulator/linux/src",
            "simulator/net/src",
            "checker/src",
            "checker/core/src",
            "checker/history/src",
            "scenarios/base/src",
            "scenarios/run/src",
            "scenarios/engine/src",
            "hosts/tokio/sim/src",
            "hosts/tokio/core/src",
            "hosts/tokio/libc/src",
        ];
        std_folders.iter().any(|part| file.contains(part))
            || file.contains("/tokio-1.")
            || folders.iter().any(|folder| path.starts_with(root.join(folder)))
    }

    /// Returns whether the frame is the engine's, around a whole run. What lies beyond only started that run.
    fn is_of_run(&self) -> bool {
        self.name.trim_start_matches('<').starts_with("squall_run::run::")
            || self.file.is_some_and(|file| file.contains("scenarios/run/src/run/"))
    }
}

/// Parses a backtrace as the standard library prints it: `3: name`, and perhaps `at file:line` below.
#[inline]
fn split_frames(backtrace: &str) -> Vec<Frame<'_>> {
    let mut frames: Vec<Frame<'_>> = Vec::new();
    for line in backtrace.split_inclusive('\n') {
        match (line.trim().strip_prefix("at "), frames.last_mut()) {
            (Some(file), Some(frame)) => {
                frame.lines += line;
                frame.file = Some(file);
            }
            _ => frames.push(Frame {
                lines: line.to_owned(),
                name: line.split_once(": ").map_or(line, |(_, name)| name).trim(),
                file: None,
            }),
        }
    }
    frames
}

/// Keeps the frames of the code under test and of its libraries. If there are none, the panic is Squall's own, and
/// only the panic's machinery is left out.
#[inline]
fn trim(backtrace: &str) -> String {
    // This crate is `scenarios/run`, two levels below the root of Squall's sources.
    let root = Path::new(env!("CARGO_MANIFEST_DIR"))
        .ancestors()
        .nth(2)
        .unwrap_or(Path::new("/"));
    let frames = split_frames(backtrace);
    let is_machinery = |frame: &Frame<'_>| {
        frame.name.contains("__rust_end_short_backtrace") || frame.name.contains("rust_begin_unwind")
    };
    // The innermost frame comes first, so the code that panicked follows the last frame of the machinery.
    let frames = &frames[frames.iter().rposition(is_machinery).map_or(0, |last| last + 1)..];
    // The frames above the run loop only say how the run was started.
    let inside = frames.iter().take_while(|frame| !frame.is_of_run());
    let own: String = inside
        .filter(|frame| !frame.is_of_others(root))
        .map(|frame| &*frame.lines)
        .collect();
    if own.is_empty() {
        frames.iter().map(|frame| &*frame.lines).collect()
    } else {
        format!(
            "{}\nnote: RUST_BACKTRACE=full adds the frames of Squall and std",
            own.trim_end()
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn frames_are_told_apart_by_their_files_or_else_by_their_names() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR"))
            .ancestors()
            .nth(2)
            .unwrap()
            .display();
        let machinery = "0: hook\n1: __rust_end_short_backtrace<F>\n at /rustc/1/library/std/src/sys.rs:1\n";
        let with_files = format!(
            "2: panic_fmt\n at /rustc/1/library/core/src/panicking.rs:1\n3: handle\n at /vsr/src/node.rs:2\n\
             4: apply<vsr::Node>\n at {root}/scenarios/run/src/kit/mod.rs:3\n\
             5: on_message\n at /vsr/src/node.rs:4\n6: with_process<vsr::Node>\n at {root}/simulator/src/world.rs:5\n\
             7: resume\n at {root}/scenarios/run/src/run/phases.rs:6\n8: main\n at /vsr/src/main.rs:7\n"
        );
        let with_names = "2: core::panicking::panic_fmt\n3: vsr::handle\n4: squall_run::kit::apply\n\
                          5: <vsr::Node as simulator::Process>::on_message\n6: simulator::World<P>::step\n\
                          7: squall_run::run::execute\n8: vsr::main\n";
        let kept = |frames: &str| -> String {
            let trimmed = trim(&format!("{machinery}{frames}"));
            trimmed
                .lines()
                .filter_map(|line| line.chars().next().filter(char::is_ascii_digit))
                .collect()
        };
        assert_eq!([kept(&with_files), kept(with_names)], ["35", "35"]);
        assert_eq!(
            kept("2: checker::judge\n3: squall_run::run::execute\n"),
            "23",
            "Squall's own"
        );
    }
}
