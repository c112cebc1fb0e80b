//! Identifiers such as `sq02n00017x`, the seventeenth of the client `c2`.
//!
//! One has only lower-case letters and digits, so it needs no quoting and is one word in any message. It ends with a
//! letter, so none is a part of another. All have the same letters, by which a story knows them for one kind.

const START: &str = "sq";
const MIDDLE: char = 'n';
const END: char = 'x';

/// The part of a run in which an identifier is made. A replay takes those of the fault phase from its capsule without
/// counting them, so the later ones have a first digit of their own.
#[derive(Clone, Copy, Debug)]
pub(super) enum Phase {
    Faults,
    Recovery,
}

pub(super) fn make(client: u16, phase: Phase, number: u32) -> String {
    let digit = match phase {
        Phase::Faults => 0,
        Phase::Recovery => 1,
    };
    format!("{START}{client:02}{MIDDLE}{digit}{number:04}{END}")
}

/// Returns whether a text has an identifier of the workload in it.
pub fn has_identifier(text: &str) -> bool {
    find_all(text).next().is_some()
}

/// Lists the identifiers in a text.
pub(super) fn find_all(text: &str) -> impl Iterator<Item = &str> {
    text.match_indices(START).filter_map(|(start, _)| {
        let rest = skip_digits(&text[start + START.len()..])?.strip_prefix(MIDDLE)?;
        let rest = skip_digits(rest)?.strip_prefix(END)?;
        Some(&text[start..text.len() - rest.len()])
    })
}

fn skip_digits(text: &str) -> Option<&str> {
    let rest = text.trim_start_matches(|it: char| it.is_ascii_digit());
    (rest.len() < text.len()).then_some(rest)
}
