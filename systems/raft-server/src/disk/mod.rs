//! The files that hold what a node must not forget.
//!
//! | file | holds | module |
//! |---|---|---|
//! | `log` | term, vote and entries | `log_file`, `witness` |
//! | `mark` | how far the log was acknowledged | `mark` |
//! | `snapshot` | the machine and its sessions | `snapshot_file` |
//!
//! `reading` judges them at a start, and `writer` is the task that keeps them. `records` frames and checks their
//! contents, and `files` knows what a power cut does to a write.

mod files;
mod log_file;
mod mark;
mod reading;
mod records;
mod snapshot_file;
mod witness;
mod writer;

pub(crate) use files::Folder;
pub(crate) use reading::{Damage, Found, explain_stranger, read};
pub(crate) use snapshot_file::SnapshotFile;
pub(crate) use writer::{Job, Writer};

/// Every file names its owner, so that one from another directory is noticed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub(crate) struct Owner {
    id: raft_core::NodeId,
    /// Drawn with the first file.
    directory: u64,
}
