//! Histories from and to text.

use checker::history::History;
use checker::internal::history::jsonl;

/// Returns `history` as JSON Lines.
pub fn written(history: &History) -> String {
    let mut bytes = Vec::new();
    jsonl::write(history, &mut bytes).expect("memory does not fail");
    String::from_utf8(bytes).expect("JSON is text")
}

/// Describes each operation of `history`.
pub fn described(history: &History) -> Vec<String> {
    history.ids().map(|id| history.describe(id)).collect()
}

/// Returns why `text` is no history.
#[track_caller]
pub fn refused(text: &str) -> String {
    let read = History::read(text.as_bytes()).map(|history| described(&history));
    read.expect_err("the text is not a history").to_string()
}
