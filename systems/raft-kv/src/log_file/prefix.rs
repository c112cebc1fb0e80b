//! What a node's last boot read of its log file, so that the next boot need not decode it again.
//!
//! The reader's state after a chain of adjacent records depends only on their bytes. If the file still begins with
//! exactly those bytes, reading goes on from there. So this saves time and changes no result. A real node could not
//! keep it across a crash, which is why it is kept outside the node.

use super::record::FileBytes;
use super::{Position, Reader, Rewritten};
use crate::bugs::Mutation;
use raft_core::DurableState;
use simulator::internal::disk::SavedImage;
use std::cell::RefCell;

/// The beginning of a file, and the result of reading it.
pub(crate) struct Prefix {
    image: SavedImage,
    bug: Option<Mutation>,
    position: Position,
    epoch: u32,
    state: DurableState,
    rewritten: Rewritten,
}

thread_local! {
    /// By node.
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

    /// Frees the prefixes of earlier runs on this thread, which may have had more nodes than the next.
    pub(crate) fn forget_all() {
        PREFIXES.with_borrow_mut(Vec::clear);
    }

    /// Notes how far `reader` has come in `image`. Returns `None` if its state depends on later ones: it has
    /// searched past damage, or met a record that does not follow on.
    pub(super) fn new(
        image: SavedImage,
        reader: &Reader<'_>,
        state: &DurableState,
        rewritten: Rewritten,
        follows_on: bool,
    ) -> Option<Self> {
        (follows_on && !reader.at_start && reader.holes.is_empty()).then(|| Self {
            image,
            bug: reader.bug,
            position: reader.position,
            epoch: reader.epoch,
            state: state.clone(),
            rewritten,
        })
    }

    /// Returns whether `image` still begins with this prefix, and would be read in the same way.
    pub(super) fn is_start_of(&self, image: &SavedImage, bug: Option<Mutation>) -> bool {
        self.bug == bug && self.image.agrees_up_to(image, self.end())
    }

    /// Returns the offset at which reading goes on.
    pub(super) fn end(&self) -> u64 {
        self.position.end
    }

    /// Returns a reader of the `rest` of the file, and what the prefix holds.
    pub(super) fn resume(self, rest: FileBytes<'_>) -> (Reader<'_>, DurableState, Rewritten) {
        let reader = Reader {
            at_start: false,
            position: self.position,
            epoch: self.epoch,
            ..Reader::new(rest, self.bug)
        };
        (reader, self.state, self.rewritten)
    }
}
