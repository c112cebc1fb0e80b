//! Every record tells the truth about the node. After damage, any record may be the one from which recovery learns how
//! many entries there were, and whether the node may vote.

use super::super::log_file::record::Metadata;
use super::Verdict;
use raft_core::{Index, Status};

#[derive(Clone, Debug, Default)]
pub struct Recorded {
    /// Whether the file has had the right last index. After a loss it keeps the old one until entries are written.
    has_agreed: bool,
    /// Whether a sync has completed in this event with all lost entries back.
    pub must_lift_fence: bool,
}

impl Recorded {
    /// Checks the `metadata` for the next record. `last` is the log's last index, if the file has all writes.
    #[inline]
    pub fn check(&mut self, metadata: &Metadata, status: &Status, last: Option<Index>) -> Verdict {
        let may_be_fenced = !std::mem::take(&mut self.must_lift_fence);
        let is_fence_right = if metadata.fence.is_some() {
            may_be_fenced
        } else {
            !status.fenced
        };
        require!(
            is_fence_right && metadata.amnesia == status.amnesia,
            "loss-misrecorded",
            "records that it has {}, but it has {}",
            describe_loss(metadata.fence.is_some(), metadata.amnesia),
            describe_loss(status.fenced, status.amnesia)
        );
        if let Some(last) = last {
            require!(
                metadata.last == last || !self.has_agreed,
                "last-index-misrecorded",
                "records that its log ends at entry {} instead of {last}",
                metadata.last
            );
            self.has_agreed = metadata.last == last;
        }
        Ok(())
    }
}

fn describe_loss(is_fenced: bool, has_amnesia: bool) -> &'static str {
    match (is_fenced, has_amnesia) {
        (false, false) => "lost nothing",
        (true, false) => "lost entries",
        (false, true) => "lost its term or vote",
        (true, true) => "lost entries and its term or vote",
    }
}
