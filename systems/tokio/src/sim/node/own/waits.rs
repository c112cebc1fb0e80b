//! Says what the threads and tasks of a node wait for, after a run in which it has stopped making progress.
//!
//! Its kernel knows the threads. For its tasks, Squall's code in the process runs once more, and reports on each. The
//! run is over by then, so nothing that the process does has an effect.

use super::tasks;
use crate::machine::packet::Packet;
use crate::sim::message::Message;
use serde_json::Value;
use simulator::{Endpoint, Stream};
use squall_fs::{Controller, Device};
use squall_linux::{Heard, Host, Kernel};
use std::collections::BTreeMap;

/// The most lines of each sort.
const LINES_MAX: usize = 12;

/// The world after the run, which only listens.
struct NullWorld {
    stream: Stream,
    tasks: Vec<String>,
}

impl Host for NullWorld {
    fn send(&mut self, _: Endpoint, _: Packet) {}

    fn trace(&mut self, _: &'static str, _: &dyn Fn() -> Value) {}

    fn stream(&mut self) -> &mut Stream {
        &mut self.stream
    }

    fn serve_disk(&mut self, _: &mut Controller, _: &Device) -> bool {
        false
    }

    fn has_lost_power(&self) -> bool {
        false
    }

    fn print(&mut self, _: &[u8]) {}

    fn hear(&mut self, message: &[u8]) -> Heard {
        if let Ok(Message::Waits(task)) = serde_json::from_slice(message) {
            self.tasks.push(task);
        }
        Heard::Reply(Vec::new())
    }
}

/// Returns a line for each task and thread that waits, and one with the sockets. The node cannot go on after it.
pub(super) fn describe_waits(kernel: &mut Kernel) -> Vec<String> {
    let mut threads = kernel.list_waiting_threads();
    let has_assistant = threads.extract_if(.., |thread| thread.name == tasks::ASSISTANT).count() > 0;
    let mut sockets = kernel.describe_sockets();
    sockets.truncate(LINES_MAX);
    let mut lines = if has_assistant {
        summarize(&ask_tasks(kernel))
    } else {
        Vec::new()
    };
    // That is how Tokio's workers idle, and the main thread around them. If the tasks have spoken, those add nothing.
    threads.retain(|it| !(it.is_idle && (it.is_main || it.name.starts_with("tokio-"))) || lines.is_empty());
    lines.extend(summarize(&threads.into_iter().map(|it| it.line).collect::<Vec<_>>()));
    lines.extend((!sockets.is_empty()).then(|| format!("it has {}", sockets.join(", "))));
    lines
}

fn ask_tasks(kernel: &mut Kernel) -> Vec<String> {
    let mut world = NullWorld {
        stream: Stream::new(0, "afterlife", 0),
        tasks: Vec::new(),
    };
    if let Some(memory) = kernel.first_memory() {
        tasks::ask_for_waits(memory);
        kernel.run_once_more(tasks::ASSISTANT, &mut world);
    }
    world.tasks
}

/// Counts equal lines in place of repeating them, and keeps the first.
fn summarize(lines: &[String]) -> Vec<String> {
    let mut counts: BTreeMap<&String, usize> = BTreeMap::new();
    for line in lines {
        *counts.entry(line).or_default() += 1;
    }
    let mut summary = Vec::new();
    for line in lines {
        match counts.remove(line) {
            Some(1) => summary.push(line.clone()),
            Some(count) => summary.push(format!("{line} ({count} times)")),
            None => {}
        }
    }
    if summary.len() > LINES_MAX {
        let more = summary.split_off(LINES_MAX).len();
        summary.push(format!("and {more} more"));
    }
    summary
}
