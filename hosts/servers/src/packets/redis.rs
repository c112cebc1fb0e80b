//! Reads RESP 2 and 3, the protocol of Redis, as `SADD jobs 7` and `1`.
//!
//! The parsers of client libraries return nothing for a message that the packet holds only in part.

use super::{GAP, shorten, show_value};

/// How much is shown of an item that others follow. The script of an `EVAL` would hide its keys.
const INNER_BYTES_MAX: usize = 200;
/// The deepest nesting of arrays that is followed.
const DEPTH_MAX: usize = 8;

/// Returns each command or reply, if the packet begins with one.
pub(super) fn read(bytes: &[u8]) -> Option<Vec<String>> {
    let mut rest = bytes;
    let mut messages = vec![read_value(&mut rest, 0)?];
    while let Some(message) = read_value(&mut rest, 0) {
        messages.push(message);
    }
    // Other protocols have lines such as `+OK` too, and go on in their own way.
    let is_other = !rest.is_empty() && !matches!(bytes[0], b'*' | b'$');
    (!is_other).then_some(messages)
}

/// Takes one value from the front of `rest`.
fn read_value(rest: &mut &[u8], depth: usize) -> Option<String> {
    let end = rest.windows(2).position(|pair| pair == b"\r\n")?;
    let (&kind, line) = rest[..end].split_first()?;
    let after = &rest[end + 2..];
    let number = str::from_utf8(line).ok().and_then(|line| line.parse::<i64>().ok());
    match (kind, number) {
        (b'$' | b'*', Some(-1)) | (b'_', _) if number.is_some() || line.is_empty() => {
            *rest = after;
            Some("(nil)".to_owned())
        }
        (b'+' | b'-' | b',' | b'#' | b'(', _) | (b':', Some(_)) => {
            *rest = after;
            let mark = if kind == b'-' { "(error) " } else { "" };
            Some(format!("{mark}{}", show_value(line)))
        }
        (b'$' | b'=' | b'!', Some(length)) => {
            let length = usize::try_from(length).ok()?.min(after.len());
            *rest = after.get(length + 2..).unwrap_or_default();
            Some(match length {
                0 => "\"\"".to_owned(),
                _ => show_value(&after[..length]),
            })
        }
        (b'*' | b'~' | b'>' | b'%', Some(count @ 0..)) if depth < DEPTH_MAX => {
            *rest = after;
            // A map counts its pairs.
            let count = if kind == b'%' { count.saturating_mul(2) } else { count };
            let mark = if kind == b'>' { "(push) " } else { "" };
            Some(format!("{mark}{}", read_items(rest, count, depth)))
        }
        _ => None,
    }
}

fn read_items(rest: &mut &[u8], count: i64, depth: usize) -> String {
    let mut items = Vec::new();
    for place in 1..=count {
        let Some(item) = read_value(rest, depth + 1) else {
            items.push(GAP.to_owned());
            break;
        };
        items.push(if place < count {
            shorten(&item, INNER_BYTES_MAX)
        } else {
            item
        });
    }
    match (count, depth) {
        (0, _) => "(empty)".to_owned(),
        (_, 0) => items.join(" "),
        _ => format!("[{}]", items.join(" ")),
    }
}
