//! [`raft_server`], under the name that programs written against earlier releases use.

pub use raft_server::*;
