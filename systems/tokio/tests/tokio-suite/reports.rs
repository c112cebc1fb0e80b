//! What a node reports reaches the properties and the trace.

use crate::lab::*;
use squall_engine::logbook::{RecoveredState, Role};
use squall_engine::prelude::*;
use squall_tokio::sim::{Error, Host, Service};
use squall_tokio::time::sleep;

/// Each node leads term 1.
struct Rivals;

impl Service for Rivals {
    type Client = ();

    fn name(&self) -> &'static str {
        "rivals"
    }

    fn models(&self) -> &'static [Model] {
        &[]
    }

    async fn serve(&self, host: Host) -> Result<(), Error> {
        let id = host.id();
        host.open_logbook(RecoveredState::default());
        sleep(std::time::Duration::from_millis(10 + u64::from(id))).await;
        host.set_state(("term", 1));
        host.log(move |book, ctx| book.set_role(Role::Leader, 1, Some(id.into()), ctx));
        forever().await
    }

    async fn connect(&self, _: Host, _: NodeId) -> Result<(), Error> {
        Ok(())
    }

    async fn call(&self, (): &mut (), _: Operation, _: Attempt) -> Result<Reply, Error> {
        Ok(Reply::Done)
    }

    fn log_properties(&self) -> Vec<&'static str> {
        vec!["election-safety"]
    }
}

#[test]
fn a_logbook_is_judged_and_a_state_is_shown() {
    let report = run(&describe(Rivals, &[], ""), 1);
    assert_eq!(report.failure.unwrap().property, "election-safety");
    let updates = report.trace.iter().filter_map(simulator::TraceEvent::state_update);
    assert!(
        updates
            .flat_map(|update| update.changes)
            .any(|change| change.after == Some(serde_json::json!(["term", 1])))
    );
}

#[test]
fn what_is_logged_between_events_goes_with_the_nodes_next_one() {
    let scenario = nodes(&[], "", |host| async move {
        for word in ["first", "second"] {
            sleep(std::time::Duration::from_millis(100 + u64::from(host.id()))).await;
            log::warn!("{word} of n{}", host.id());
        }
        say(&host, ());
        forever().await
    });
    let report = pass(&scenario, 1);
    let show = |event: &simulator::TraceEvent| {
        let (node, records) = (event.node, event.log_records().into_iter());
        records.map(move |record| format!("{node:?} {}", record.text))
    };
    let logged: Vec<String> = report.trace.iter().flat_map(show).collect();
    assert_eq!(
        logged,
        [
            "Some(0) first of n0",
            "Some(0) second of n0",
            "Some(1) first of n1",
            "Some(1) second of n1"
        ]
    );
}
