//! Says what the threads and tasks of a node wait for, after a run in which it has stopped making progress.
//!
//! Its kernel knows the threads. For its tasks, Squall's code in the process runs once more, and reports on each. The
//! run is over by then, so nothing that the process does has an effect.

use super::tasks;
use crate::message::Message;
use squall_hosting::linux::HostedKernel;
use std::collections::BTreeMap;

/// The most lines of each sort.
const LINES_MAX: usize = 12;

/// Returns a line for each task and thread that waits, and one with the sockets. The node cannot go on after it.
pub(super) fn describe_waits(kernel: &mut HostedKernel) -> Vec<String> {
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

fn ask_tasks(kernel: &mut HostedKernel) -> Vec<String> {
    let Some(memory) = kernel.first_memory() else {
        return Vec::new();
    };
    tasks::ask_for_waits(memory);
    let mut waits = Vec::new();
    for message in kernel.run_once_more(tasks::ASSISTANT) {
        if let Ok(Message::Waits(task)) = serde_json::from_slice(&message) {
            waits.push(task);
        }
    }
    waits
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
