//! A first adapter: a key-value service on tikv's raft-rs, with fixed members and no snapshots.

mod node;
mod storage;

use squall::kit::{self, Options};
use squall::prelude::*;

struct Adapter;

impl System for Adapter {
    type Process = node::Server;

    kit::defaults! {
        service,
        inspect(service),
        logbook(log.book),
        properties("one-durable-vote", "read-freshness"),
        peers,
        bugs(
            SentBeforeSync, SyncFailureIgnored, TermForgotten, VoteForgotten, OwnEntriesForgotten,
            AnsweredBeforeCommit, ReadOnLeadersWord, ReadBeforeApplied
        ),
    }

    fn name(&self) -> &'static str {
        env!("CARGO_PKG_NAME")
    }

    fn boot(&self, cluster: &Cluster<'_>, _: NodeId) -> Options {
        Options::of(cluster)
    }
}

fn main() -> std::process::ExitCode {
    squall::main([Adapter.into()])
}
