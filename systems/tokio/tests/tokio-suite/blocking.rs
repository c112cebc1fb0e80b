//! Blocking work runs on threads that take turns, and gives what it does on the real Tokio.

use crate::lab::*;
use squall_tokio::runtime::Handle;
use squall_tokio::sync::{mpsc, oneshot};
use squall_tokio::task::{JoinSet, spawn_blocking};
use squall_tokio::time::{Duration, sleep};
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

const LATE: [(&str, &str); 2] = [("cluster.nodes", "1"), ("system.task_delays", "10%")];

/// Waits in each way that Tokio allows blocking work.
async fn wait_in_every_way() -> Vec<u32> {
    let (sender, mut receiver) = mpsc::channel(1);
    let (answer, answered) = oneshot::channel();
    let shared = Arc::new(Mutex::new(0));
    let theirs = Arc::clone(&shared);
    let mut threads = JoinSet::new();
    threads.spawn_blocking(move || answered.blocking_recv().unwrap());
    spawn_blocking(move || {
        let mut held = theirs.lock().unwrap();
        for number in 0..3 {
            sender.blocking_send(number).unwrap();
        }
        Handle::current().block_on(sleep(Duration::from_millis(2)));
        drop(sender);
        std::thread::sleep(Duration::from_millis(30));
        *held = 3;
    });
    let mut seen = Vec::new();
    while let Some(number) = receiver.recv().await {
        seen.push(number);
    }
    // This blocks the runtime's own thread.
    seen.push(*shared.lock().unwrap());
    answer.send(4).unwrap();
    seen.extend(threads.join_all().await);
    seen
}

#[test]
fn blocking_work_can_wait_for_tasks_and_they_for_it() {
    let real = serde_json::json!(crate::real::block_on(wait_in_every_way()));
    let scenario = nodes(&LATE, "", |host| async move {
        say(&host, wait_in_every_way().await);
        forever().await
    });
    for seed in 0..20 {
        let report = pass(&scenario, seed);
        assert_eq!(said(&report), std::slice::from_ref(&real));
        assert_eq!(report.digest, pass(&scenario, seed).digest);
    }
}

#[test]
fn one_piece_of_work_can_overtake_another() {
    let scenario = nodes(&LATE, "", |host| async move {
        for name in ["first", "second"] {
            let host = host.clone();
            spawn_blocking(move || say(&host, name));
        }
        forever().await
    });
    let winners: BTreeSet<String> = (0..20)
        .map(|seed| said(&pass(&scenario, seed))[0].to_string())
        .collect();
    assert_eq!(winners.len(), 2);
}

#[test]
fn a_crash_silences_a_thread_and_its_log_is_in_the_trace() {
    let crash = fault("crash", "100ms", "target = \"n0\"\nfor = \"100ms\"");
    let scenario = nodes(&[("cluster.nodes", "1")], &crash, |host| async move {
        spawn_blocking(move || {
            std::thread::sleep(Duration::from_millis(150));
            log::warn!("from a thread");
            say(&host, ());
        });
        forever().await
    });
    let report = pass(&scenario, 1);
    assert_eq!(
        Vec::from_iter(list(&report, "says").map(|event| event.t / 1_000_000)),
        [350]
    );
    let logged = report.trace.iter().filter(|event| !event.log_records().is_empty());
    assert_eq!(Vec::from_iter(logged.map(|event| event.t / 1_000_000)), [350]);
}
