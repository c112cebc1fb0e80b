//! Finds where two traces, or two lists of digests, diverge.

pub mod digests;
mod states;
pub mod traces;

use serde::Serialize;
use serde_json::Value;

/// The maximum number of characters shown for a value.
const DETAIL: usize = 110;

/// The maximum number of differences listed, whether between digests, headers or two events.
const LISTED: usize = 20;

/// The JSON output of `squall diff`.
#[derive(Debug, Serialize)]
pub struct DiffResult {
    /// `squall-diff/1`.
    schema: &'static str,
    /// Whether the inputs are the same; null if a trace is truncated before any difference, or if the only digests
    /// that differ are by different hash functions.
    pub same: Option<bool>,
    /// The number of equal events before the first difference, or the total number of equal digests.
    equal: usize,
    /// The first differing event of each trace; null for a trace that has ended.
    events: Option<(Value, Value)>,
    /// The fields in which those events differ, or the runs whose digests differ.
    differing: Vec<String>,
    /// The header and footer fields that differ, each with its name and both values.
    described: Vec<(String, Value, Value)>,
    /// The number of differences omitted from `described`.
    described_left_out: usize,
    /// For each truncated trace, a sentence that says where it ends.
    cut_short: [Option<String>; 2],
}

/// Truncates `text` to `most` characters on one line, so that file contents cannot disturb the layout.
fn cut(text: &str, most: usize) -> String {
    let mut shown: String = text
        .chars()
        .take(most)
        .map(|c| if is_layout(c) { ' ' } else { c })
        .collect();
    if text.chars().nth(most).is_some() {
        shown.push('…');
    }
    shown
}

/// Returns whether `c` is a control character or changes the text direction.
fn is_layout(c: char) -> bool {
    c.is_control() || matches!(c, '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}
