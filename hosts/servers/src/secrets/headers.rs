//! Tells the headers of HTTP that hold a credential by their names.
//!
//! Each API has its own names, so this masks too much rather than too little.

use super::credentials::MASK;

/// A name with one of these is that of a credential.
const STEMS: [&str; 12] = [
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
];

/// Returns a header as `Name: value`, without its value if that may be a credential.
pub(crate) fn show_header(name: &str, value: &str) -> String {
    let lower_case = name.to_ascii_lowercase();
    // A key of idempotency and the token of a lock let nobody in, and may be the very bug.
    let is_harmless = lower_case.contains("idempoten") || lower_case.contains("fenc");
    let is_named = !is_harmless && STEMS.iter().any(|stem| lower_case.contains(stem));
    // `eyJ` begins every JSON Web Token.
    if is_named || value.contains("eyJ") || value.to_ascii_lowercase().contains("bearer") {
        return format!("{name}: {MASK}");
    }
    format!("{name}: {}", super::mask(value))
}
