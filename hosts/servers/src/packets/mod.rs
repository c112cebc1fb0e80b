//! How a trace shows the bytes that real servers exchange: as text, with one line for each message of a packet.
//!
//! A packet holds what a program has written to one connection in one turn. Each is read by itself, so its protocol is
//! told from its first bytes, and its last message may be incomplete. What cannot be read is left out.
//! Only a packet that begins within a head of HTTP is marked as that when it is sent.

mod http;
mod postgres;
mod redis;
pub(crate) mod requests;
#[cfg(test)]
mod tests;

use crate::secrets::{self, InHead};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::json;
use squall_net::packet::{Description, Packet};

/// How much of a packet is read.
const READ_BYTES_MAX: usize = 16 << 10;
/// How much is shown of a packet, and of one value in it, so that a large value does not hide those after it.
const SHOWN_BYTES_MAX: usize = 2_000;
const VALUE_BYTES_MAX: usize = 1_200;
/// In an unknown binary protocol, fewer printable bytes in a row are taken for chance.
const STRING_BYTES_MIN: usize = 4;
/// The fewest bytes of Base64 without padding.
const BASE64_BYTES_MIN: usize = 8;
/// What stands for bytes that are left out.
const GAP: &str = "…";
/// As the simulated network calls any packet with bytes.
const DATA: &str = "data";

/// Learns the secrets of a packet that a program sends, and chooses how a trace is to show it.
pub(crate) fn prepare(packet: &mut Packet) {
    packet.describe = match secrets::learn_from_packet(packet) {
        Some(InHead::AtLine) => |bytes| Some(describe_rest(bytes, InHead::AtLine)),
        Some(InHead::WithinLine) => |bytes| Some(describe_rest(bytes, InHead::WithinLine)),
        None => return,
    };
}

/// Shows the text of a packet's messages with any headers of HTTP, or else only its length.
#[expect(clippy::unnecessary_wraps, reason = "the network asks for a function of this type")]
pub(crate) fn describe(bytes: &[u8]) -> Option<Description> {
    let headers = http::read_headers(&bytes[..bytes.len().min(READ_BYTES_MAX)]);
    Some(to_description(bytes, &read(bytes), headers))
}

/// Like [`describe`], for a packet that goes on with a head of HTTP.
fn describe_rest(bytes: &[u8], start: InHead) -> Description {
    let (mut lines, after) = http::read_rest_of_head(&bytes[..bytes.len().min(READ_BYTES_MAX)], start);
    lines.push(read(after));
    let text = shorten(lines.join("\n").trim_end(), SHOWN_BYTES_MAX);
    to_description(bytes, &text, http::read_headers(after))
}

fn to_description(bytes: &[u8], text: &str, headers: Vec<String>) -> Description {
    let mut fields = if text.is_empty() {
        json!({ "bytes": bytes.len() })
    } else {
        json!({ "text": text })
    };
    if !headers.is_empty() {
        fields["headers"] = headers.into();
    }
    Description::new(DATA, fields)
}

/// Returns the text of a packet, which is empty if nothing in it can be read.
pub(crate) fn read(bytes: &[u8]) -> String {
    let bytes = &bytes[..bytes.len().min(READ_BYTES_MAX)];
    let messages = http::read(bytes)
        .or_else(|| http::read_chunks(bytes))
        .or_else(|| redis::read(bytes))
        .or_else(|| postgres::read(bytes))
        .unwrap_or_else(|| read_lines(bytes));
    shorten(&secrets::mask_messages(&messages.join("\n")), SHOWN_BYTES_MAX)
}

/// Reads a protocol of text, in which each line is a message, or finds the strings in any other.
fn read_lines(bytes: &[u8]) -> Vec<String> {
    if let Some(text) = to_text(bytes) {
        let text = secrets::mask_headers(text);
        let lines = text.lines().map(|line| show_value(line.as_bytes()));
        return lines.filter(|line| !line.is_empty()).collect();
    }
    // A command of text may be followed by a binary value, as in memcached and NATS.
    if let Some(end) = bytes.windows(2).position(|pair| pair == b"\r\n")
        && let Some(command) = to_text(&bytes[..end]).filter(|it| it.is_ascii() && it.len() >= STRING_BYTES_MIN)
    {
        let command = format!("{command}\r\n");
        return vec![format!(
            "{} {}",
            join_words(&secrets::mask_headers(&command)),
            show_value(&bytes[end + 2..])
        )];
    }
    Vec::from_iter(find_strings(bytes))
}

/// Returns bytes that are UTF-8 without control characters as text. A packet may end within a character.
fn to_text(bytes: &[u8]) -> Option<&str> {
    let text = match str::from_utf8(bytes) {
        Ok(text) => text,
        Err(error) if error.error_len().is_none() => str::from_utf8(&bytes[..error.valid_up_to()]).ok()?,
        Err(_) => return None,
    };
    let is_binary = |letter: char| letter.is_control() && !matches!(letter, '\t' | '\r' | '\n');
    (!text.contains(is_binary)).then_some(text)
}

/// Returns the strings in a binary format such as Protocol Buffers, with gaps between them.
fn find_strings(bytes: &[u8]) -> Option<String> {
    // A secret with a letter beyond ASCII would not be recognised in pieces.
    let lossy = String::from_utf8_lossy(bytes);
    let lossy = secrets::mask_headers(&lossy);
    let masked = secrets::mask(&lossy);
    let runs = masked
        .as_bytes()
        .split(|byte| !byte.is_ascii_graphic() && *byte != b' ');
    let strings: Vec<&str> = runs.filter(|run| looks_written(run)).filter_map(to_text).collect();
    // Encrypted and compressed bytes have a few such runs too. Binary numbers are mostly zeros, which do not count.
    let found: usize = strings.iter().map(|string| string.len()).sum();
    let all = bytes.iter().filter(|byte| **byte != 0).count();
    (found > 0 && found * 3 >= all).then(|| strings.join(&format!(" {GAP} ")))
}

/// Returns whether printable bytes look like a name or a sentence, in which small letters and digits come in rows.
fn looks_written(run: &[u8]) -> bool {
    let is_usual = |byte: &u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || b" -_/.:".contains(byte);
    let mut windows = run.windows(STRING_BYTES_MIN);
    windows.any(|window| window.iter().all(is_usual) || run.len() > 5 && window.iter().all(u8::is_ascii_uppercase))
}

/// Shows a value of a message on one line.
fn show_value(bytes: &[u8]) -> String {
    match to_text(bytes) {
        Some(text) => shorten(
            &decode_base64(&join_words(&secrets::mask_headers(text))),
            VALUE_BYTES_MAX,
        ),
        None => match find_strings(bytes) {
            Some(strings) => format!("{GAP} {} {GAP}", shorten(&strings, VALUE_BYTES_MAX)),
            None => GAP.to_owned(),
        },
    }
}

/// Replaces each value of JSON that is a text in Base64, as in `"key": base64("order/7")`. That is how JSON holds
/// bytes, such as the keys of etcd and the arguments of Celery's tasks.
fn decode_base64(text: &str) -> String {
    // A short word may be valid Base64 by chance, but hardly beside a value that is.
    if decode_values(text, BASE64_BYTES_MIN) == text {
        return text.to_owned();
    }
    decode_values(text, 1)
}

/// Decodes the values that have padding, or at least `bytes_min` bytes.
fn decode_values(text: &str, bytes_min: usize) -> String {
    let mut decoded = String::new();
    let mut rest = text;
    while let Some((before, after)) = rest.split_once('"')
        && let Some((string, after)) = after.split_once('"')
    {
        decoded += before;
        let is_likely = before.trim_end().ends_with(':') && (string.len() >= bytes_min || string.ends_with('='));
        let bytes = is_likely.then(|| STANDARD.decode(string).ok()).flatten();
        decoded += &match bytes.as_deref().filter(|bytes| bytes.is_ascii()).and_then(to_text) {
            Some(inner) => format!("base64(\"{}\")", join_words(inner)),
            None => format!("\"{string}\""),
        };
        rest = after;
    }
    decoded + rest
}

/// Returns a text on one line, without its secrets.
fn join_words(text: &str) -> String {
    // A secret is recognised only with its own spaces.
    secrets::mask(text).split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Masks the secrets in a text, and cuts it. The order matters: the beginning of a secret would not be recognised.
fn shorten(text: &str, bytes_max: usize) -> String {
    let end = text.floor_char_boundary(bytes_max);
    let gap = if end < text.len() { GAP } else { "" };
    format!("{}{gap}", secrets::mask_start(text, end))
}
