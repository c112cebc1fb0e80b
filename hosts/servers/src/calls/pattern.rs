//! Whether a scripted fault `call` is for a call.
//!
//! A pattern may have the values of one call, as a trace shows them, or be copied from the table of a report.

use super::call::{Action, Call, CoarseNames, name_operation};
use crate::identifiers::generalize_path;
use crate::packets;
use simulator::internal::call::CallPattern;
use squall_linux::FileOperation;

pub(super) fn is_for(pattern: &CallPattern, call: &Call<'_>) -> bool {
    let CallPattern { from, to, path, text } = pattern;
    if from.as_ref().is_some_and(|from| from != call.caller.name) {
        return false;
    }
    if to.is_some() && to.as_deref() != call.callee().map(|callee| callee.name) {
        return false;
    }
    if path.is_none() && text.as_ref().is_some_and(|text| is_name_of(text, call)) {
        return true;
    }
    match call.action {
        Action::File {
            operation, path: own, ..
        } => {
            let is_of_new_name = |path| matches!(operation, FileOperation::Rename { to } if has_path(to, path));
            path.as_ref()
                .is_none_or(|path| has_path(own, path) || is_of_new_name(path))
                && text.as_ref().is_none_or(|text| is_operation(text, operation, own))
        }
        _ if path.is_some() => false,
        // Whoever asks for any request between two processes does not mean the handshake.
        Action::Connect(_) => text
            .as_ref()
            .is_some_and(|text| text.trim_matches(['(', ')']) == "connect"),
        Action::Send { bytes, .. } => text
            .as_ref()
            .is_none_or(|text| has_part(call.describe_message(), text) || has_part(&packets::read(bytes), text)),
    }
}

/// Returns whether a text is the whole name of a call, as a report has it.
fn is_name_of(text: &str, call: &Call<'_>) -> bool {
    // This saves naming each call for a pattern that is no name.
    if !text.starts_with(call.caller.name) {
        return false;
    }
    let CoarseNames { of_group, of_rest } = call.name_coarsely();
    // Few keyboards have the arrow.
    [call.name(), of_group, of_rest].contains(&text.replacen(" -> ", " → ", 1))
}

/// Returns whether a text is the word for an operation, perhaps followed by a part of the path.
fn is_operation(text: &str, operation: FileOperation<'_>, path: &str) -> bool {
    let (verb, rest) = text.split_once(' ').unwrap_or((text, ""));
    let of_old_name = rest.split(' ').next().unwrap_or_default();
    verb == name_operation(operation) && has_path(path, of_old_name)
}

fn has_path(path: &str, pattern: &str) -> bool {
    has_part(path, pattern) || has_part(&generalize_path(path), pattern)
}

/// Returns whether a text has the pattern anywhere. `*` stands for any text.
pub(super) fn has_part(text: &str, pattern: &str) -> bool {
    let mut rest = text;
    for part in pattern.split('*') {
        match rest.split_once(part) {
            Some((_, after)) => rest = after,
            None => return false,
        }
    }
    true
}
