//! What becomes of a call that fails, is cancelled, or never waits.

use crate::lab::*;
use squall_engine::prelude::*;
use squall_tokio::sim::{Error, Host, Service};

/// A client whose calls fail, hang and succeed in turn. It says how many it has made.
struct Fickle {
    is_kept: bool,
}

impl Service for Fickle {
    type Client = (Host, u64);

    fn name(&self) -> &'static str {
        if self.is_kept { "kept" } else { "fickle" }
    }

    fn models(&self) -> &'static [Model] {
        &[]
    }

    async fn serve(&self, _: Host) -> Result<(), Error> {
        forever().await
    }

    async fn connect(&self, host: Host, _: NodeId) -> Result<Self::Client, Error> {
        Ok((host, 0))
    }

    async fn call(&self, (host, calls): &mut Self::Client, _: Operation, attempt: Attempt) -> Result<Reply, Error> {
        *calls += 1;
        say(host, *calls);
        match attempt.sequence {
            2 => Err("broken".into()),
            4 => std::future::pending().await,
            _ => Ok(Reply::Done),
        }
    }

    fn keeps_clients(&self) -> bool {
        self.is_kept
    }
}

#[test]
fn a_client_is_replaced_after_an_error_or_a_cancellation_unless_it_is_kept() {
    let count = |is_kept| {
        let set = [("cluster.nodes", "1"), ("workload.timeout", "200ms")];
        let report = pass(&describe(Fickle { is_kept }, &set, ""), 1);
        let unknown = list(&report, "return").filter(|event| event.fields.get("reply").unwrap() == "unknown");
        assert_eq!(unknown.count(), 2);
        said(&report)[..6].to_vec()
    };
    assert_eq!(count(false), [1, 2, 1, 2, 1, 2]);
    assert_eq!(count(true), [1, 2, 3, 4, 5, 6]);
}

#[test]
fn calls_that_always_fail_at_once_are_a_failure_to_recover() {
    let scenario = with_client(
        &[("workload.think", "0ms")],
        "",
        |_| forever(),
        |_| async { Err("no".into()) },
    );
    let failure = run(&scenario, 1).failure.unwrap();
    assert_eq!(failure.property, "recovers");
    assert_has(&failure.message, &["c0's calls keep failing with \"no\""]);
}
