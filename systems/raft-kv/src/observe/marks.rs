//! Reduces a log entry to what the checkers see of it: its index, its term and a digest of its content.

use crate::shared;
use checker::properties::EntryMark;
use raft_core::{Configuration, Content, Entry};
use twox_hash::XxHash3_64;

#[inline(always)]
pub(super) fn mark(entry: &Entry) -> EntryMark {
    EntryMark {
        index: entry.index,
        term: entry.term,
        digest: hash_content(entry),
    }
}

#[inline(never)]
fn hash_content(entry: &Entry) -> u64 {
    match &entry.content {
        Content::Noop => 0,
        Content::Command(bytes) => shared::hash(entry.index, bytes),
        Content::Configuration(configuration) => hash_configuration(configuration),
    }
}

#[cold]
fn hash_configuration(configuration: &Configuration) -> u64 {
    // Room for a few dozen members, so that the list seldom grows.
    let mut bytes = Vec::with_capacity(64);
    squall_run::kit::encode_into(configuration, &mut bytes);
    XxHash3_64::oneshot_with_seed(2, &bytes)
}
