//! Notes a task's panic on its way to Tokio, which would swallow it.
//!
//! The engine's panic hook knows more, but many programs replace the hook with one of their own.

use super::task_name::TaskName;
use super::with_current;
use std::any::Any;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};

#[derive(Debug)]
pub struct TaskPanic {
    pub task: TaskName,
    pub message: String,
}

/// Calls code of a task.
#[inline]
pub(crate) fn watch<T>(task: TaskName, work: impl FnOnce() -> T) -> T {
    catch_unwind(AssertUnwindSafe(work)).unwrap_or_else(|panic| pass_on(task, panic))
}

#[cold]
fn pass_on(task: TaskName, panic: Box<dyn Any + Send>) -> ! {
    let message = read_message(&*panic).to_owned();
    if let Some(supervisor) = super::own_process::find_supervisor() {
        supervisor.note_panic(task, &message);
    }
    with_current(|machine| {
        machine.lock().panic.get_or_insert(TaskPanic { task, message });
    });
    resume_unwind(panic)
}

pub(crate) fn read_message(panic: &dyn Any) -> &str {
    let formatted = panic.downcast_ref::<String>().map(String::as_str);
    formatted
        .or(panic.downcast_ref::<&str>().copied())
        .unwrap_or("a non-string payload")
}
