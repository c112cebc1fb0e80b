//! What is closed stays the same from run to run, and the double run points at what is not.

use crate::lab::*;
use squall_engine::internal::divergence::compare_reports;
use squall_engine::scenario::Scenario;
use squall_tokio::net::UdpSocket;
use squall_tokio::sim::Error;
use std::collections::HashSet;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::{Duration, SystemTime};

async fn send(text: String) -> Result<(), Error> {
    UdpSocket::bind("0.0.0.0:7")
        .await?
        .send_to(text.as_bytes(), "n1:8")
        .await?;
    forever().await
}

fn compare(scenario: &Scenario) -> Option<String> {
    compare_reports(scenario, None, &pass(scenario, 1), &pass(scenario, 1)).map(|failure| failure.details)
}

fn assert_follows_seed(scenario: &Scenario) {
    assert_eq!(compare(scenario), None);
    let sent = |seed| {
        list(&pass(scenario, seed), "send")
            .next()
            .unwrap()
            .fields
            .get("message")
            .cloned()
    };
    assert_ne!(sent(1), sent(2));
}

macro_rules! toss {
    ($select:path) => {
        |_| async {
            let mut tosses = String::new();
            for _ in 0..64 {
                $select! { () = async {} => tosses.push('a'), () = async {} => tosses.push('b') }
            }
            assert!(tosses.contains("ab") && tosses.contains("ba"));
            send(tosses).await
        }
    };
}

#[test]
fn select_and_random_follow_the_seed() {
    for scenario in [
        nodes(&[], "", toss!(squall_tokio::select)),
        nodes(&[], "", |_| {
            send(format!("{} {:?}", squall_tokio::random(), squall_tokio::wall_clock()))
        }),
    ] {
        assert_follows_seed(&scenario);
    }
}

#[test]
fn maps_random_numbers_and_the_clock_of_std_follow_the_seed() {
    for scenario in [
        nodes(&[], "", |_| send(format!("{:?}", HashSet::<u8>::from_iter(0..40)))),
        nodes(&[], "", |_| send(rand::random::<u64>().to_string())),
        nodes(&[("clock.offset", "1s")], "", |_| {
            send(format!("{:?}", SystemTime::now()))
        }),
    ] {
        assert_follows_seed(&scenario);
    }
}

#[test]
fn the_maps_that_a_trace_makes_change_no_run() {
    struct Mapping;
    impl serde::Serialize for Mapping {
        fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
            HashSet::from([1]).serialize(serializer)
        }
    }
    let scenario = nodes(&[], "", |host| async move {
        host.set_state(Mapping);
        squall_tokio::time::sleep(Duration::from_millis(5)).await;
        send(format!("{:?}", HashSet::<u8>::from_iter(0..40))).await
    });
    let untraced = squall_engine::run::guarded(&scenario, 1, Default::default());
    assert_eq!(untraced.digest, pass(&scenario, 1).digest);
}

#[test]
fn the_double_run_names_the_likely_cause() {
    static RUNS: AtomicU64 = AtomicU64::new(0);
    let scenario = nodes(&[], "", |_| send(RUNS.fetch_add(1, Relaxed).to_string()));
    assert_has(&compare(&scenario).unwrap(), &["only a number differs", "a static"]);
}

/// Without a fork, Tokio's seed depends on how many runtimes the process has had.
#[test]
fn forked_runs_agree_in_tokios_own_select() {
    let scenario = nodes(&[], "", toss!(tokio::select));
    crate::sandbox::forked(&scenario, || compare(&scenario).map_or(Ok(()), Err)).unwrap();
}
