//! Tells which headers of HTTP may be shown.
//!
//! Each API has its own names for credentials, so a value is hidden unless its name or its form says that it is none.

use super::clues::Clues;
use super::{MASK, compile};
use regex_lite::Regex;
use sha2::{Digest as _, Sha256};
use squall_hosting::workload::effects::has_identifier;
use std::borrow::Cow;
use std::ops::Range;
use std::sync::LazyLock;

/// A name with one of these is that of a credential.
const STEMS: [&str; 13] = [
    "auth",
    "cookie",
    "token",
    "secret",
    "pass",
    "pwd",
    "key",
    "credential",
    "signature",
    "session",
    "jwt",
    "assertion",
    "access",
];

/// The names of harmless headers, without any `x-`. A `*` at the end stands for any text.
const HARMLESS: &str = "accept accept-* access-control-* age allow b3 b3-* cache-control connection content-* \
                        correlation-id date etag expect expires forwarded forwarded-for forwarded-host forwarded-port \
                        forwarded-proto host if-* keep-alive last-modified link location origin pragma prefer range \
                        ratelimit* real-ip referer request-id retry-after server te traceparent tracestate trailer \
                        transfer-encoding upgrade user-agent vary via";

/// A key of idempotency and the token of a lock let nobody in, and may be the very bug.
const HARMLESS_ENDS: [&str; 5] = [
    "idempotency-key",
    "idempotency-token",
    "idempotence-key",
    "fencing-token",
    "fence-token",
];

/// Matches a count, a switch, or a name such as `job-17`.
static IS_PLAIN: LazyLock<Regex> = LazyLock::new(|| compile(r"^(?:\d{0,5}|true|false|[a-z]+[-_:/]\d{1,3})$"));

/// What the name of a header says about its value.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Harmless,
    Credential,
    /// Such as `X-Order-Id`.
    Identifier,
    Unknown,
}

pub(super) fn classify(name: &str) -> Kind {
    let lower_case = name.to_ascii_lowercase().replace('_', "-");
    let name = lower_case.strip_prefix("x-").unwrap_or(&lower_case);
    let before_end = HARMLESS_ENDS.iter().find_map(|end| name.strip_suffix(end));
    let before_end = before_end.filter(|before| before.is_empty() || before.ends_with('-'));
    // The stem `access` is in the headers of CORS too. Any other stem outweighs a harmless beginning.
    let rest = before_end.or(name.strip_prefix("access-control-")).unwrap_or(name);
    if has_stem(rest.as_bytes()) {
        Kind::Credential
    } else if before_end.is_some() || is_listed(name) {
        Kind::Harmless
    } else if name.ends_with("-id") {
        Kind::Identifier
    } else {
        Kind::Unknown
    }
}

fn is_listed(name: &str) -> bool {
    static PATTERNS: LazyLock<Vec<&str>> = LazyLock::new(|| HARMLESS.split(' ').collect());
    PATTERNS.iter().any(|pattern| match pattern.as_bytes() {
        [start @ .., b'*'] => name.as_bytes().starts_with(start),
        whole => name.as_bytes() == whole,
    })
}

/// Returns whether a text may have the name of a credential.
pub(super) fn has_stem(lower_case: &[u8]) -> bool {
    static CLUES: LazyLock<Clues> = LazyLock::new(|| Clues::new(&STEMS));
    CLUES.occur_in(lower_case)
}

/// Returns a header as `Name: value`, without its value if that may be a credential.
pub(crate) fn show_header(name: &str, value: &str) -> String {
    // `eyJ` begins every JSON Web Token.
    let is_token = value.contains("eyJ") || value.to_ascii_lowercase().contains("bearer");
    let masked = super::mask(value);
    match classify(name) {
        _ if is_token => format!("{name}: {MASK}"),
        Kind::Harmless | Kind::Identifier => format!("{name}: {masked}"),
        Kind::Unknown if IS_PLAIN.is_match(value) || has_identifier(value) => format!("{name}: {masked}"),
        // One byte of a hash shows that a retry has another value, and is too little to confirm a guess.
        Kind::Unknown if masked == value => format!("{name}: <hidden {:02x}>", Sha256::digest(value)[0]),
        Kind::Unknown | Kind::Credential => format!("{name}: {MASK}"),
    }
}

/// Returns the name and the value of a line that is spelt as a header, unlike `session:12` or `key: 7`.
fn split_header(line: &str) -> Option<(&str, &str)> {
    let (name, value) = line.split_once(':')?;
    let is_name = name.bytes().all(|it| it.is_ascii_alphanumeric() || b"-_".contains(&it));
    let is_usual = name.starts_with(|it: char| it.is_ascii_uppercase())
        || name.starts_with("x-")
        || name.contains('-') && value.starts_with(' ')
        || matches!(name, "authorization" | "cookie" | "apikey");
    (is_name && is_usual).then(|| (name, value.trim_start_matches(' ')))
}

/// Returns where the lines of a text have the value of a header whose name is that of a credential.
pub(super) fn find_credentials(text: &str) -> Vec<Range<usize>> {
    let mut found = Vec::new();
    let mut start = 0;
    for whole in text.split_inclusive('\n') {
        let line = whole.trim_end_matches(['\r', '\n']);
        if let Some((name, value)) = split_header(line)
            && !value.is_empty()
            && classify(name) == Kind::Credential
        {
            let end = start + line.len();
            found.push(end - value.len()..end);
        }
        start += whole.len();
    }
    found
}

/// Masks the headers in a text that does not begin with their message, such as the second write of a head.
pub(crate) fn mask_headers(text: &str) -> Cow<'_, str> {
    if !text.contains("\r\n") {
        return Cow::Borrowed(text);
    }
    let end_of_heads = text.rfind("\r\n\r\n").unwrap_or(0);
    let mut masked = String::new();
    let mut start = 0;
    for whole in text.split_inclusive('\n') {
        let line = whole.trim_end_matches(['\r', '\n']);
        // `Error: no such job` of another protocol has neither a hyphen in its name nor an empty line after it.
        let is_header = |name: &str| {
            start < end_of_heads
                || name.starts_with("x-")
                || name.contains('-') && name.starts_with(char::is_uppercase)
                || classify(name) == Kind::Credential
        };
        match split_header(line).filter(|(name, _)| is_header(name)) {
            Some((name, value)) => masked.extend([&show_header(name, value), &whole[line.len()..]]),
            None => masked += whole,
        }
        start += whole.len();
    }
    Cow::Owned(masked)
}
