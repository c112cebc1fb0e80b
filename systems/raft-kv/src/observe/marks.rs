//! Reduces a log entry to what the checkers see of it: its index, its term and a digest of its content.

use checker::properties::EntryMark;
use raft_core::{Content, Entry};
use std::sync::Arc;
use twox_hash::XxHash3_64;

/// The number of commands whose digests are kept.
const RECENT: usize = 16;
/// Shorter commands are hashed in less time than it takes to keep them.
const LONG_BYTES: usize = 240;

/// The digests of a node's latest long commands. Each is needed three times: when it is appended, durable and applied.
#[derive(Clone, Debug, Default)]
pub(super) struct RecentMarks {
    /// By index modulo [`RECENT`]. While a command is kept here, no other can have its address.
    digests: [Option<(Arc<[u8]>, u64)>; RECENT],
}

impl RecentMarks {
    /// Returns the same as [`mark`].
    #[inline(never)]
    pub(super) fn mark(&mut self, entry: &Entry) -> EntryMark {
        let command = match &entry.content {
            Content::Command(command) if command.len() > LONG_BYTES => command,
            _ => return mark(entry),
        };
        let slot = &mut self.digests[entry.index as usize % RECENT];
        slot.take_if(|(kept, _)| !Arc::ptr_eq(kept, command));
        let (_, digest) = slot.get_or_insert_with(|| (Arc::clone(command), mark(entry).digest));
        EntryMark {
            index: entry.index,
            term: entry.term,
            digest: *digest,
        }
    }
}

pub(super) fn mark(entry: &Entry) -> EntryMark {
    let digest = match &entry.content {
        Content::Noop => 0,
        Content::Command(bytes) => XxHash3_64::oneshot(bytes),
        Content::Configuration(configuration) => {
            let bytes = postcard::to_allocvec(configuration).expect("a configuration can be encoded");
            XxHash3_64::oneshot_with_seed(2, &bytes)
        }
    };
    EntryMark {
        index: entry.index,
        term: entry.term,
        digest,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn another_command_at_the_same_index_has_its_own_digest() {
        let mut recent = RecentMarks::default();
        for byte in [1, 2] {
            let content = Content::Command(vec![byte; 2 * LONG_BYTES].into());
            let entry = Entry {
                index: 7,
                term: 1,
                content,
            };
            assert_eq!([recent.mark(&entry), recent.mark(&entry)], [mark(&entry); 2]);
        }
    }
}
