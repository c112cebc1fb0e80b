//! The job of `replay --exec`, whose output and end are the user's and no part of the run.

use squall_base::plain;
use squall_linux::{Channel, End, JobId};
use squall_run::verdict::Failure;
use std::cell::RefCell;
use std::io::{self, Write};

/// No process, check, test or observer has this number.
pub(crate) const JOB: JobId = JobId::MAX - 1;
const SIGPIPE: i32 = 13;

thread_local! {
    static CONSOLE: RefCell<Option<Console>> = const { RefCell::new(None) };
}

#[derive(Default)]
struct Console {
    end: Option<Result<End, String>>,
    /// The first failure of the run since the job began.
    failure: Option<String>,
}

/// Calls `run`, during which the job runs. Also returns the first failure that the run has had meanwhile.
pub(crate) fn open<T>(run: impl FnOnce() -> T) -> (T, Option<String>) {
    CONSOLE.set(Some(Console::default()));
    let result = run();
    (result, CONSOLE.take().and_then(|console| console.failure))
}

/// Returns whether the job runs. No fault begins then.
pub(crate) fn is_open() -> bool {
    CONSOLE.with_borrow(Option::is_some)
}

/// Passes on what the job has written.
pub(crate) fn print(channel: Channel, bytes: &[u8]) {
    let written = match channel {
        Channel::Output => io::stdout().write_all(bytes).and_then(|()| io::stdout().flush()),
        Channel::Errors => io::stderr().write_all(bytes),
        Channel::Assertions => Ok(()),
    };
    match written {
        Ok(()) => {}
        // As in `--exec yes | head`.
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => end(Ok(End::Killed(SIGPIPE))),
        Err(error) => end(Err(format!("the output of the command cannot be written: {error}"))),
    }
}

/// Notes how the job has ended, or why it cannot go on. It does nothing unless the job runs.
pub(crate) fn end(how: Result<End, String>) {
    CONSOLE.with_borrow_mut(|console| {
        if let Some(console) = console {
            console.end.get_or_insert(how);
        }
    });
}

pub(crate) fn take_end() -> Option<Result<End, String>> {
    CONSOLE.with_borrow_mut(|console| console.as_mut()?.end.take())
}

/// Returns whether a failure must not end the run, because the job runs.
pub(crate) fn absorb(failure: &Failure) -> bool {
    CONSOLE.with_borrow_mut(|console| {
        let Some(console) = console else { return false };
        console
            .failure
            .get_or_insert_with(|| plain::line(&failure.message).into_owned());
        true
    })
}
