//! How a trace shows the bytes that real servers exchange. No protocol is decoded.

use crate::secrets;
use serde_json::json;
use squall_net::packet::Description;

const SHOWN_BYTES_MAX: usize = 100;
/// As the simulated network calls any packet with bytes.
const DATA: &str = "data";

/// Shows the words of Redis's protocol, the first line of any other text, and else only the length.
#[expect(clippy::unnecessary_wraps, reason = "the network asks for a function of this type")]
pub(crate) fn describe(bytes: &[u8]) -> Option<Description> {
    let start = String::from_utf8_lossy(&bytes[..bytes.len().min(4 * SHOWN_BYTES_MAX)]);
    let mut lines = start.lines();
    let text = if start.starts_with(['*', '$']) && start.contains("\r\n") {
        // The other lines give the number and the lengths of the words.
        let words: Vec<&str> = lines.clone().filter(|line| !line.starts_with(['*', '$'])).collect();
        Some(words.join(" ")).filter(|words| !words.is_empty())
    } else {
        None
    };
    let text = text.or(lines.next().map(str::to_owned)).unwrap_or_default();
    let shown = &text[..text.floor_char_boundary(SHOWN_BYTES_MAX)];
    let is_binary = shown.is_empty() || shown.contains(|it: char| it.is_control() || it == char::REPLACEMENT_CHARACTER);
    let fields = if is_binary {
        json!({ "bytes": bytes.len() })
    } else {
        json!({ "text": secrets::mask_start(&text, shown.len()) })
    };
    Some(Description::new(DATA, fields))
}
