//! Reduces a log entry to what the checkers see of it: its index, its term and a digest of its content.

use checker::properties::EntryMark;
use raft_core::{Configuration, Content, Entry};
use std::cell::RefCell;
use std::sync::Arc;
use twox_hash::XxHash3_64;

/// The number of commands whose digests are kept.
const RECENT: usize = 64;
/// Shorter commands are hashed in less time than it takes to keep them.
const LONG_BYTES: usize = 240;

/// A long command and its digest. While it is kept, no other command can have its address.
struct Hashed {
    command: Arc<[u8]>,
    digest: u64,
}

thread_local! {
    /// The latest long commands, by their index modulo [`RECENT`]. The nodes of a run share a command's bytes, and each
    /// needs the digest three times: when the entry is appended, durable and applied.
    static HASHED: RefCell<[Option<Hashed>; RECENT]> = const { RefCell::new([const { None }; RECENT]) };
}

#[inline(never)]
fn hash_long(index: u64, command: &Arc<[u8]>) -> u64 {
    HASHED.with_borrow_mut(|recent| {
        let slot = &mut recent[index as usize % RECENT];
        slot.take_if(|kept| !Arc::ptr_eq(&kept.command, command));
        let hashed = slot.get_or_insert_with(|| Hashed {
            command: Arc::clone(command),
            digest: XxHash3_64::oneshot(command),
        });
        hashed.digest
    })
}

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
        Content::Command(bytes) if bytes.len() > LONG_BYTES => hash_long(entry.index, bytes),
        Content::Command(bytes) => XxHash3_64::oneshot(bytes),
        Content::Configuration(configuration) => hash_configuration(configuration),
    }
}

#[cold]
fn hash_configuration(configuration: &Configuration) -> u64 {
    let bytes = postcard::to_allocvec(configuration).expect("a configuration can be encoded");
    XxHash3_64::oneshot_with_seed(2, &bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn another_command_at_the_same_index_has_its_own_digest() {
        for byte in [1, 2] {
            let content = Content::Command(vec![byte; 2 * LONG_BYTES].into());
            let entry = Entry {
                index: 7,
                term: 1,
                content,
            };
            let expected = XxHash3_64::oneshot(&[byte; 2 * LONG_BYTES]);
            assert_eq!([mark(&entry).digest, mark(&entry).digest], [expected; 2]);
        }
    }
}
