//! Tests of the core's public API. They form one binary, because each additional one would have to be linked
//! separately.

mod catching_up;
mod common;
mod drivers;
mod elections;
mod feature_table;
mod interleavings;
mod leadership;
mod liberties;
mod membership;
mod options;
mod quorum;
mod reads;
mod replica;
mod replication;
mod snapshots;
mod stalls;
mod storage;
mod transcripts;
mod versions;
mod wire;
