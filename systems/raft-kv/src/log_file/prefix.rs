//! What a node's last boot read of its log file, so that the next boot need not decode it again.
//!
//! The reader's state after a chain of adjacent records depends only on their bytes. If the file still begins with
//! exactly those bytes, reading goes on from there. So this saves time and changes no result. A real node could not
//! keep it across a crash, which is why it is kept outside the node.

use super::record::FileBytes;
use super::{Position, Reader, Rewritten};
use crate::bugs::Mutation;
use raft_core::DurableState;
use std::cell::RefCell;

/// The beginning of a file, and the result of reading it.
pub(crate) struct Prefix {
    start: u64,
    bytes: Vec<u8>,
    bug: Option<Mutation>,
    position: Position,
    epoch: u32,
    state: DurableState,
    rewritten: Rewritten,
}

thread_local! {
    /// By node. The first boot of the next run finds an empty file, and forgets it.
    static PREFIXES: RefCell<Vec<Option<Prefix>>> = const { RefCell::new(Vec::new()) };
}

impl Prefix {
    /// Lends the known prefix of a node's file to `recover`.
    pub(crate) fn with_known<T>(node: simulator::NodeId, recover: impl FnOnce(&mut Option<Self>) -> T) -> T {
        PREFIXES.with_borrow_mut(|prefixes| {
            prefixes.resize_with(prefixes.len().max(node.index() + 1), || None);
            recover(&mut prefixes[node.index()])
        })
    }

    /// Notes how far `reader` has come, without the bytes. Returns `None` if its state depends on later ones: it has
    /// searched past damage, or met a record that does not follow on.
    pub(super) fn new(
        reader: &Reader<'_>,
        state: &DurableState,
        rewritten: Rewritten,
        follows_on: bool,
    ) -> Option<Self> {
        (follows_on && !reader.at_start && reader.holes.is_empty()).then(|| Self {
            start: reader.bytes.start,
            bytes: Vec::new(),
            bug: reader.bug,
            position: reader.position,
            epoch: reader.epoch,
            state: state.clone(),
            rewritten,
        })
    }

    /// Completes `prefix` with the file's `contents`, and makes it the `known` one.
    pub(super) fn keep(prefix: Option<Self>, mut contents: Vec<u8>, known: &mut Option<Self>) {
        *known = prefix.map(|prefix| {
            contents.truncate((prefix.position.end - prefix.start) as usize);
            Self {
                bytes: contents,
                ..prefix
            }
        });
    }

    /// Returns a reader of `file` and what it has read: the `known` prefix if the file has it, and otherwise nothing.
    pub(super) fn resume(
        known: Option<Self>,
        file: FileBytes<'_>,
        bug: Option<Mutation>,
    ) -> (Reader<'_>, DurableState, Rewritten) {
        let mut reader = Reader::new(file, bug);
        let holds =
            |known: &Self| (known.start, known.bug) == (file.start, bug) && file.bytes.starts_with(&known.bytes);
        let Some(known) = known.filter(holds) else {
            return (reader, DurableState::default(), Rewritten::Never);
        };
        (reader.at_start, reader.position, reader.epoch) = (false, known.position, known.epoch);
        (reader, known.state, known.rewritten)
    }
}
