//! Carries long numbers through `serde_json`, which would round them. An ID of 128 bits is ordinary in Python.
//!
//! Such a number travels as a string with a prefix. The library's own remedy is a feature that would change every crate
//! of the user's build.

const PREFIX: &str = "\"squall-number ";

/// A float keeps this many digits.
const EXACT_DIGITS: usize = 15;

/// Turns each number of valid JSON that might be rounded into a string.
pub(super) fn protect(json: &str) -> String {
    let mut protected = String::with_capacity(json.len());
    let mut rest = json;
    // Strings are tokens too, so that the digits inside them are left alone.
    while let Some(start) = rest.find(|next: char| matches!(next, '"' | '-' | '0'..='9')) {
        protected += &rest[..start];
        let (token, after) = rest[start..].split_at(measure_token(&rest[start..]));
        rest = after;
        if token.starts_with('"')
            || token.len() <= EXACT_DIGITS
            || token.parse::<i64>().is_ok()
            || token.parse::<u64>().is_ok()
        {
            protected += token;
        } else {
            protected.extend([PREFIX, token, "\""]);
        }
    }
    protected + rest
}

/// Returns the length of the string or number with which `json` begins.
fn measure_token(json: &str) -> usize {
    if !json.starts_with('"') {
        return json
            .bytes()
            .take_while(|byte| b"0123456789+-.eE".contains(byte))
            .count();
    }
    let mut end = 1;
    while let Some(byte) = json.as_bytes().get(end) {
        match byte {
            b'"' => return end + 1,
            b'\\' => end += 2,
            _ => end += 1,
        }
    }
    json.len()
}

/// Undoes [`protect`].
pub(super) fn restore(json: &str) -> String {
    let mut parts = json.split(PREFIX);
    let mut restored = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        restored += &part.replacen('"', "", 1);
    }
    restored
}
