//! Prepares what programs have written for traces and failures: it gets real paths, and loses its secrets.
//!
//! A signature gets no real path, so that a failure has the same one in every checkout.

use crate::file::File;
use crate::secrets;
use squall_run::verdict::Failure;
use std::borrow::Cow;
use std::cell::Cell;

thread_local! {
    /// The system file of this thread's latest run. The mask of a trace is a plain function, which cannot hold it.
    static FILE: Cell<Option<&'static File>> = const { Cell::new(None) };
}

pub(crate) fn begin_run(file: &'static File) {
    FILE.set(Some(file));
}

pub(crate) fn text(text: &str) -> Cow<'_, str> {
    let masked = secrets::mask(text);
    match FILE.get().map(|file| file.mounts.show_real_paths(&masked)) {
        Some(Cow::Owned(real)) => Cow::Owned(real),
        _ => masked,
    }
}

/// Returns a text in which each fixed path begins at its mounted folder. The rest would only crowd a signature.
pub(crate) fn without_mounts(text: &str) -> String {
    let mut text = text.to_owned();
    for (seen, _) in FILE.get().into_iter().flat_map(|file| file.mounts.list()) {
        text = text.replace(&seen, ".");
    }
    text
}

/// Prepares all that a failure says, except its signature.
pub(crate) fn failure(failure: &mut Failure) {
    failure.message = text(&failure.message).into_owned();
    failure.details = text(&failure.details).into_owned();
    failure.line = failure.line.take().map(|line| text(&line).into_owned());
    for other in &mut failure.others {
        self::failure(other);
    }
}
