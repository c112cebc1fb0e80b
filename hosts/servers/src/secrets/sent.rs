//! Learns the credentials with which the programs of one run log in. A password that a client has in its code or in a
//! file is then masked too, if a program prints it later.
//!
//! Every run does this, traced or not, so that a failure has one signature.

use super::MASK;
use super::compile;
use super::credentials::{self, Origin};
use super::heads::Heads;
use super::known::KnownSecrets;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use regex_lite::Regex;
use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

/// How much of a packet is searched. A login comes first.
const READ_BYTES_MAX: usize = 2 << 10;
/// How many bytes are kept of each connection, since a program may write a login in pieces.
const TAIL_BYTES_MAX: usize = 128;
/// How many of a connection's first bytes are searched in any case. Later, only those of HTTP are, which logs in with
/// each request.
const LOGIN_BYTES_MAX: u64 = 4 << 10;
const CONNECTIONS_MAX: usize = 64;
/// A program may get a new token for each request. Those beyond this count are masked only by their place.
const CREDENTIALS_MAX: usize = 256;

/// Stands for a space within an argument of RESP, so that only spaces part the arguments.
const SPACE_IN_ARGUMENT: &str = "\x1f";

/// Matches what RESP puts before an argument, and before a command's first.
static RESP_LENGTH: LazyLock<Regex> = LazyLock::new(|| compile(r"\r\n\$\d+\r\n"));
static RESP_COUNT: LazyLock<Regex> = LazyLock::new(|| compile(r"(?m)^\*\d+ "));

/// The credentials that a run has sent so far.
#[derive(Clone, Default)]
pub(crate) struct SentCredentials {
    pub(super) known: KnownSecrets,
    pub(super) heads: Heads,
    values: BTreeSet<String>,
    /// The last bytes that the latest connections have sent, by the connection's number.
    tails: BTreeMap<u64, Vec<u8>>,
}

impl SentCredentials {
    /// Searches the bytes that the connecting end of a connection sends at `offset`.
    pub(super) fn read(&mut self, connection: u64, offset: u64, bytes: &[u8]) {
        let start = &bytes[..bytes.len().min(READ_BYTES_MAX)];
        if offset > LOGIN_BYTES_MAX && memchr::memmem::find(start, b" HTTP/1.").is_none() {
            self.tails.remove(&connection);
            return;
        }
        if let Some(password) = read_postgres_password(start) {
            self.add(password);
        }
        let tail = self.tails.remove(&connection).unwrap_or_default();
        let joined = [&tail, start].concat();
        let begun = LazyCell::new(|| list_credentials(&tail));
        for credential in list_credentials(&joined) {
            // The packet shows the rest of a credential without its beginning.
            for rest in begun.iter().filter_map(|begun| credential.strip_prefix(begun)) {
                self.add(rest);
            }
            self.add_with_parts(&credential);
        }
        if start.len() == bytes.len() {
            let kept = joined.len().saturating_sub(TAIL_BYTES_MAX);
            // A tail that is cut begins no line. The end of `Idempotency-Key` would pass for the name of a credential.
            let is_cut = kept > 0 && joined[kept - 1] != b'\n';
            let margin: &[u8] = if is_cut { b" " } else { b"" };
            self.tails.insert(connection, [margin, &joined[kept..]].concat());
        }
        if self.tails.len() > CONNECTIONS_MAX {
            self.tails.pop_first();
        }
    }

    fn add_with_parts(&mut self, credential: &str) {
        // Of several cookies, any may be that of the session. A plain word is a preference.
        if credential.contains("; ") {
            let values = credential
                .split("; ")
                .filter_map(|cookie| Some(cookie.split_once('=')?.1));
            for value in values.filter(|value| !value.bytes().all(|byte| byte.is_ascii_lowercase())) {
                self.add(value);
            }
            return;
        }
        // Only the last word is surely secret in `Bearer TOKEN` and in Redis's `USER PASSWORD`.
        let last_word = credential.rsplit(' ').next().unwrap_or_default();
        self.add(last_word);
        let decoded = STANDARD
            .decode(last_word)
            .ok()
            .and_then(|it| String::from_utf8(it).ok());
        if let Some((_, password)) = decoded.as_deref().and_then(|basic| basic.split_once(':')) {
            self.add(password);
        }
    }

    fn add(&mut self, credential: &str) {
        if self.values.len() < CREDENTIALS_MAX && self.values.insert(credential.to_owned()) {
            self.known.add(&credential.replace(SPACE_IN_ARGUMENT, " "), MASK);
        }
    }
}

fn list_credentials(bytes: &[u8]) -> Vec<String> {
    if !credentials::has_clue(bytes) {
        return Vec::new();
    }
    let mut text = String::from_utf8_lossy(bytes);
    // The search for a few bytes is far cheaper than the pattern.
    if text.contains("\r\n$") && RESP_LENGTH.is_match(&text) {
        let arguments = text.replace(' ', SPACE_IN_ARGUMENT);
        let commands = RESP_LENGTH.replace_all(&arguments, " ");
        text = RESP_COUNT.replace_all(&commands, "").into_owned().into();
    }
    let found = credentials::find(&text, Origin::Packet).into_iter();
    found.map(|range| text[range].to_owned()).collect()
}

/// Returns the text of PostgreSQL's PasswordMessage, if the packet is one. Those of SASL do not end with a zero.
fn read_postgres_password(bytes: &[u8]) -> Option<&str> {
    let [b'p', 0, 0, high, low, password @ .., 0] = bytes else {
        return None;
    };
    // The length counts all but the letter.
    let is_whole = usize::from(u16::from_be_bytes([*high, *low])) == bytes.len() - 1;
    str::from_utf8(password).ok().filter(|_| is_whole)
}
