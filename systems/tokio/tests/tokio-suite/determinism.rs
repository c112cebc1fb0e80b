//! What is closed stays the same from run to run, and the double run points at what is not.

use crate::lab::*;
use squall_engine::divergence::compare_reports;
use squall_engine::scenario::Scenario;
use squall_tokio::net::UdpSocket;
use squall_tokio::sim::Error;
use std::collections::HashSet;
use std::time::Duration;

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
        assert_eq!(compare(&scenario), None);
        let sent = |seed| {
            list(&pass(&scenario, seed), "send")
                .next()
                .unwrap()
                .fields
                .get("message")
                .cloned()
        };
        assert_ne!(sent(1), sent(2));
    }
}

#[test]
fn tokios_own_select_needs_the_flag_that_the_double_run_names() {
    match compare(&nodes(&[], "", toss!(tokio::select))) {
        None if cfg!(tokio_unstable) => {}
        Some(details) if !cfg!(tokio_unstable) => assert!(details.contains("--cfg tokio_unstable"), "{details}"),
        other => panic!("{other:?}"),
    }
}

#[test]
fn the_double_run_names_the_likely_cause() {
    let in_a_set = nodes(&[], "", |_| send(format!("{:?}", HashSet::<u8>::from_iter(0..40))));
    let in_a_number = nodes(&[], "", |_| send(format!("{:?}", std::time::SystemTime::now())));
    let in_a_delay = nodes(&[("time.chaos", "3000s")], "", |_| async {
        let jitter = std::hash::BuildHasher::hash_one(&std::hash::RandomState::new(), ()) % 2_000_000;
        squall_tokio::time::sleep(Duration::from_millis(jitter)).await;
        send(String::new()).await
    });
    for (scenario, cause) in [
        (in_a_set, "the likely cause is iterating over a HashMap or HashSet"),
        (in_a_number, "the likely cause is the real clock"),
        (in_a_delay, "the likely cause is a delay taken from the real clock"),
    ] {
        let details = compare(&scenario).expect(cause);
        assert!(
            details.contains(cause) && details.contains("squall_tokio::random"),
            "{details}"
        );
    }
}

/// Each receiver of a `watch` sends to a port of its own.
#[test]
fn the_order_in_which_a_watch_wakes_its_receivers_needs_that_flag_too() {
    let scenario = nodes(&[], "", |_| async {
        let (sender, receiver) = squall_tokio::sync::watch::channel(());
        for port in 10..40 {
            let (mut receiver, socket) = (receiver.clone(), UdpSocket::bind(("0.0.0.0", port)).await?);
            squall_tokio::spawn(async move {
                _ = receiver.changed().await;
                socket.send_to(&[], ("n1", port)).await
            });
        }
        squall_tokio::time::sleep(Duration::from_millis(5)).await;
        sender.send(())?;
        forever().await
    });
    assert_eq!(compare(&scenario).is_none(), cfg!(tokio_unstable));
}
