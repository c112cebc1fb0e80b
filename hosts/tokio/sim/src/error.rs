//! The errors that a program returns, and how a failure shows them.

/// Any error. `?` converts most to it.
///
/// A `Box<dyn Error + Send + Sync>` needs `.map_err(|error| error as Error)`.
pub type Error = Box<dyn std::error::Error>;

/// Returns an error with its causes, on one line.
pub(crate) fn format_error(error: &dyn std::error::Error) -> String {
    let mut text = error.to_string();
    for cause in std::iter::successors(error.source(), |cause| cause.source()) {
        text += &format!(": {cause}");
    }
    squall_base::plain::line(&text).to_string()
}

/// Returns a hint if a failure's text has this error, which names no path.
pub(crate) fn explain_missing_file(text: &str) -> Option<&'static str> {
    text.contains("No such file or directory").then_some(
        "A simulated disk starts empty: real files and folders are not on it, temporary ones included. Create what \
         the program needs before it starts, with `tokio::fs` or `Binary::file`.",
    )
}
