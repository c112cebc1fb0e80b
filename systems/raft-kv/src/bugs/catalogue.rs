//! The catalogue of planted bugs: what each is, the documented bug behind it, what it breaks, what exposes it and what
//! hides it.

mod elections;
mod members;
mod replication;
mod service;
mod storage;

use super::Planted;

/// Every planted bug, in the order of the algorithm: elections, quorums, replication, storage, snapshots, members,
/// reads, applying, clients, flow control, formats.
pub(super) const CATALOGUE: &[&[Planted]] = &[
    elections::BUGS,
    replication::BUGS,
    storage::BUGS,
    members::BUGS,
    service::BUGS,
];
