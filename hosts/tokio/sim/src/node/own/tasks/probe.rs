//! Finds what a task waits for, and where.
//!
//! Whatever a task waits for keeps a clone of its waker. So the task is polled with a waker that takes a backtrace when
//! it is cloned. Tokio's frames in that tell the kind of the wait, and the next frame after them tells the place.

use crate::machine::own_process;
use std::backtrace::Backtrace;
use std::cell::RefCell;
use std::task::Context;

/// The most waits of one task that are looked up.
const WAITS_MAX: usize = 6;

/// Parts of the name of one of Tokio's modules, each with what a task waits for there. The first that fits counts.
const KINDS: [(&str, &str); 15] = [
    ("sync/mutex", "a Mutex"),
    ("sync/rwlock", "an RwLock"),
    ("sync/semaphore", "a Semaphore"),
    ("sync/barrier", "a Barrier"),
    ("sync/mpsc", "an mpsc channel"),
    ("sync/oneshot", "a oneshot channel"),
    ("sync/watch", "a watch channel"),
    ("sync/broadcast", "a broadcast channel"),
    ("sync/notify", "a Notify"),
    ("sync/batch_semaphore", "a lock"),
    ("net/tcp/listener", "a new connection"),
    ("runtime/io", "a socket"),
    ("runtime/task/join", "another task"),
    ("runtime/time", "a timer"),
    ("time/sleep", "a timer"),
];

/// Parts of the paths of files that are not the program's.
const FOREIGN: [&str; 8] = [
    "/rustc/",
    "/rustlib/",
    "/registry/",
    "/.squall/",
    "/linux/tracer/",
    "/tokio/core/",
    "/tokio/libc/",
    "/tokio/sim/src/",
];

thread_local! {
    static FOUND: RefCell<Vec<(Backtrace, Option<String>)>> = const { RefCell::new(Vec::new()) };
}

/// Polls a task by `poll`, and returns each thing that it waits for.
pub(super) fn find_waits(poll: &mut dyn FnMut(&mut Context<'_>)) -> Vec<String> {
    let probe = squall_libc::make_probe(|| {
        FOUND.with_borrow_mut(|found| {
            if found.len() < WAITS_MAX {
                found.push((Backtrace::force_capture(), own_process::describe_socket()));
            }
        });
    });
    poll(&mut Context::from_waker(&probe));
    let found = FOUND.take().into_iter();
    let mut waits: Vec<String> = found
        .map(|(backtrace, socket)| describe(&backtrace.to_string(), socket))
        .collect();
    waits.dedup();
    waits
}

fn describe(backtrace: &str, socket: Option<String>) -> String {
    let mut inner = String::new();
    let mut place = None;
    // A frame is a line such as `3: my_crate::run`, which may be followed by `at src/lib.rs:7:5`.
    for line in backtrace.lines().map(str::trim) {
        if let Some(file) = line.strip_prefix("at ")
            && !FOREIGN.iter().any(|part| file.contains(part))
        {
            place = file.rsplit_once(':').map(|(file_and_line, _)| file_and_line);
            break;
        }
        // The frames from here on have only called the task.
        if line.contains("late_tasks") {
            break;
        }
        inner += &line.replace("::", "/");
    }
    let kind = KINDS
        .iter()
        .find(|(part, _)| inner.contains(part))
        .map_or("something", |(_, kind)| kind);
    let what = socket.unwrap_or_else(|| kind.to_owned());
    match place {
        Some(place) => {
            // The folders above the crate's own differ between machines.
            let own = ["/src/", "/tests/"]
                .into_iter()
                .filter_map(|folder| place.rfind(folder))
                .max();
            format!("{what} at {}", &place[own.map_or(0, |slash| slash + 1)..])
        }
        None => what,
    }
}
