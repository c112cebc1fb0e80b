//! Panics and exits are findings, with their place.

use crate::lab::*;
use squall_engine::scenario::Scenario;
use squall_tokio::time::{Duration, sleep};

#[track_caller]
fn assert_fails(scenario: &Scenario, signature: &str, message: &str) {
    let failure = run(scenario, 1).failure.expect("a failure");
    assert!(failure.signature.starts_with(signature), "{}", failure.signature);
    assert!(failure.message.contains(message), "{}", failure.message);
}

const HERE: &str = "panic/systems/tokio/tests/tokio-suite/failures.rs:";

#[test]
fn a_panic_of_any_task_is_found_although_tokio_catches_it() {
    let in_task = nodes(&[], "", |_| async {
        squall_tokio::spawn(async {
            sleep(Duration::from_millis(300)).await;
            panic!("in a task");
        });
        forever().await
    });
    assert_fails(&in_task, HERE, "in a task");
    assert_fails(&nodes(&[], "", |_| async { panic!("in main") }), HERE, "in main");
    let in_client = with_client(&[], "", |_| forever(), |_| async { panic!("in a call") });
    assert_fails(&in_client, HERE, "in a call");
}

#[test]
fn a_server_that_stops_is_a_failure_with_its_error() {
    let scenario = nodes(&[], "", |_| async {
        sleep(Duration::from_millis(5)).await;
        Err("out of ideas".into())
    });
    assert_fails(&scenario, "keeps-running/stops", "returned the error \"out of ideas\"");
}

#[test]
fn a_crash_drops_the_tasks_and_a_destructors_panic_is_no_finding() {
    struct Grumpy;
    impl Drop for Grumpy {
        fn drop(&mut self) {
            panic!("a real crash does not get here");
        }
    }
    let crash = fault("crash", "100ms", "target = \"n0\"\nfor = \"100ms\"");
    let scenario = nodes(&[("cluster.nodes", "1")], &crash, |host| async move {
        let _held = (Grumpy, listen().await);
        sleep(Duration::from_millis(150)).await;
        say(&host, ());
        forever().await
    });
    let report = pass(&scenario, 1);
    assert_eq!(
        Vec::from_iter(list(&report, "says").map(|event| event.t / 1_000_000)),
        [350]
    );
}

#[test]
fn the_first_panic_is_reported_and_not_one_that_follows_from_it() {
    let in_task = nodes(&[], "", |_| async {
        squall_tokio::spawn(async { panic!("the cause") })
            .await
            .expect("the effect");
        forever().await
    });
    let in_thread = nodes(&[], "", |_| async {
        squall_tokio::task::spawn_blocking(|| panic!("the cause"))
            .await
            .expect("the effect");
        forever().await
    });
    for scenario in [in_task, in_thread] {
        let message = run(&scenario, 1).failure.unwrap().message;
        assert!(message.ends_with(": the cause"), "{message}");
    }
}

#[test]
fn a_server_that_waits_for_a_signal_keeps_running() {
    use squall_tokio::signal::{ctrl_c, unix};
    let scenario = nodes(&[], "", |_| async {
        let mut terminate = unix::signal(unix::SignalKind::terminate())?;
        squall_tokio::select! { _ = ctrl_c() => {}, _ = terminate.recv() => {} }
        Ok(())
    });
    pass(&scenario, 1);
}
