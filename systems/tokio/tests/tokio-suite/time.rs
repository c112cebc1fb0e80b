//! Timers run on the node's clock, and idle time costs next to nothing.

use crate::lab::*;
use serde_json::json;
use squall_tokio::time::{Duration, Instant};

const MS: u64 = 1_000_000;

fn list_times(report: &squall_engine::run::RunReport) -> Vec<u64> {
    list(report, "says")
        .filter(|event| event.node == Some(0))
        .map(|event| event.t / MS)
        .collect()
}

#[test]
fn a_timer_fires_on_time_and_hours_without_one_are_no_events() {
    let scenario = nodes(&[("time.chaos", "3000s")], "", |host| async move {
        let mut ticks = squall_tokio::time::interval(Duration::from_secs(1_400));
        loop {
            ticks.tick().await;
            _ = squall_tokio::time::timeout(Duration::from_millis(77), forever()).await;
            say(&host, ());
        }
    });
    let report = pass(&scenario, 1);
    assert_eq!(list_times(&report), [77, 1_400_077, 2_800_077]);
    assert!(report.events < 20, "{}", report.events);
}

#[test]
fn a_dependencys_timer_and_a_reset_one_are_exact_and_the_clocks_agree() {
    let scenario = nodes(&[("time.chaos", "3000s")], "", |host| async move {
        let start = std::time::Instant::now();
        let mut timer = std::pin::pin!(tokio::time::sleep(Duration::from_secs(9)));
        for at in [10, 1_060, 2_001_060].map(Duration::from_millis) {
            timer.as_mut().reset((start + at).into());
            timer.as_mut().await;
            assert_eq!(start.elapsed(), at);
            assert_eq!(std::time::SystemTime::now(), squall_tokio::wall_clock());
            say(&host, ());
        }
        forever().await
    });
    assert_eq!(list_times(&pass(&scenario, 1)), [10, 1_060, 2_001_060]);
}

#[test]
fn a_task_that_sleeps_or_spins_on_its_thread_takes_simulated_time() {
    let scenario = nodes(&[("time.chaos", "3000s")], "", |host| async move {
        std::thread::sleep(Duration::from_secs(2_000));
        let start = std::time::Instant::now();
        while start.elapsed() < Duration::from_millis(7) {}
        say(&host, ());
        forever().await
    });
    assert_eq!(list_times(&pass(&scenario, 1)), [2_000_007]);
}

/// A runtime is paused only where Squall cannot stand in for the C library.
#[cfg(not(target_os = "linux"))]
#[test]
fn on_a_paused_runtime_tokios_own_timers_are_exact_for_the_task_and_nearly_so_for_the_world() {
    let scenario = nodes(&[("time.chaos", "3000s")], "", |host| async move {
        let start = Instant::now();
        for pause in [10, 50, 1_000, 2_000_000] {
            tokio::time::sleep(Duration::from_millis(pause)).await;
            say(&host, start.elapsed().as_millis() as u64);
        }
        forever().await
    });
    let report = pass(&scenario, 1);
    let mut elapsed = said(&report);
    elapsed.dedup();
    assert_eq!(elapsed, [10, 60, 1_060, 2_001_060]);
    let times = list_times(&report);
    assert_eq!(times[..2], [10, 60]);
    assert!((1_060..=1_060 + 1_000 / 32).contains(&times[2]), "{times:?}");
    assert!(
        (2_001_060..=2_001_060 + 2_000_000 / 32).contains(&times[3]),
        "{times:?}"
    );
    assert!(report.events < 20, "{}", report.events);
}

#[test]
fn a_message_does_not_fire_a_later_timer() {
    let scenario = nodes(&[], "", |host| async move {
        let socket = squall_tokio::net::UdpSocket::bind("0.0.0.0:7").await?;
        if host.id() == 1 {
            tokio::time::sleep(Duration::from_millis(30)).await;
            socket.send_to(b"x", "n0:7").await?;
        } else {
            let start = Instant::now();
            tokio::time::timeout(Duration::from_millis(40), socket.recv(&mut [0])).await??;
            say(&host, start.elapsed().as_millis() as u64);
        }
        forever().await
    });
    assert_eq!(said(&pass(&scenario, 1)), [31]);
}

#[test]
fn a_paused_node_finds_its_timer_overdue() {
    let pause = fault("pause", "50ms", "target = \"n0\"\nfor = \"500ms\"");
    let scenario = nodes(&[], &pause, |host| async move {
        let (start, wall) = (Instant::now(), squall_tokio::wall_clock());
        squall_tokio::time::sleep(Duration::from_millis(100)).await;
        let passed = squall_tokio::wall_clock().duration_since(wall)?;
        say(&host, [start.elapsed(), passed].map(|span| span.as_millis() as u64));
        forever().await
    });
    assert_eq!(said(&pass(&scenario, 1)), [json!([100, 100]), json!([550, 550])]);
}

#[test]
fn a_clock_that_drifts_moves_the_timers() {
    let scenario = nodes(&[("clock.drift", "10%")], "", |host| async move {
        squall_tokio::time::sleep(Duration::from_secs(1)).await;
        say(&host, ());
        forever().await
    });
    let times: Vec<u64> = (0..8).flat_map(|seed| list_times(&pass(&scenario, seed))).collect();
    assert!(times.iter().all(|time| (909..=1_112).contains(time)), "{times:?}");
    assert!(
        times.iter().any(|time| *time < 990) && times.iter().any(|time| *time > 1_010),
        "{times:?}"
    );
}
