//! What a host or a client learns about its machine is simulated, and a capsule repeats it.

use crate::lab::*;
use crate::sandbox::forked;
use futures_util::future::ready;
use serde_json::{Value, json};
use squall_engine::scenario::Scenario;
use squall_tokio::sim::{Error, Host, Sim};
use std::collections::BTreeSet;
use std::io::{IsTerminal, Read};
use std::time::{SystemTime, UNIX_EPOCH};

fn list_different(scenario: &Scenario) -> BTreeSet<String> {
    said(&pass(scenario, 1)).iter().map(Value::to_string).collect()
}

/// The C library's own functions need `unsafe`, so `make test-patch` tries them through other crates.
fn read_host_name() -> String {
    let line = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap();
    line.trim_end().to_owned()
}

#[test]
fn all_clocks_and_files_have_the_date_of_the_setting() {
    async fn tell_dates(host: Host) -> Result<(), Error> {
        squall_tokio::fs::write("file", "").await?;
        let modified = squall_tokio::fs::metadata("file").await?.modified()?;
        let linked = squall_tokio::fs::symlink_metadata("file").await?.modified()?;
        for time in [SystemTime::now(), squall_tokio::wall_clock(), modified, linked] {
            say(&host, time.duration_since(UNIX_EPOCH)?.as_secs());
        }
        forever().await
    }
    // The numbers are those of `date -u -d DATE +%s`.
    let later = nodes(&[("system.date", "2100-03-01")], "", tell_dates);
    assert_eq!(said(&pass(&later, 1)), [4_107_542_400_u64; 8]);
    assert_eq!(said(&pass(&nodes(&[], "", tell_dates), 1)), [1_735_689_600; 8]);
    assert!(later.to_toml().contains("date = \"2100-03-01\""));
}

#[test]
fn machines_differ_in_their_clocks_and_lives_in_their_ids() {
    async fn tell_start(host: Host) -> Result<(), Error> {
        say(&host, format!("{:?}", SystemTime::now()));
        say(&host, format!("{:?}", std::time::Instant::now()));
        forever().await
    }
    assert_eq!(list_different(&nodes(&[], "", tell_start)).len(), 4);

    async fn tell_id(host: Host) -> Result<(), Error> {
        say(&host, std::process::id());
        forever().await
    }
    let crash = fault("crash", "100ms", "target = \"n1\"\nfor = \"100ms\"");
    assert_eq!(list_different(&nodes(&[], &crash, tell_id)).len(), 3);
}

#[test]
fn the_uptime_is_that_of_the_monotonic_clock() {
    let scenario = nodes(&[], "", |host| async move {
        squall_tokio::time::sleep(std::time::Duration::from_millis(1_250)).await;
        if host.id() == 0 {
            say(&host, std::fs::read_to_string("/proc/uptime")?);
        }
        forever().await
    });
    assert_eq!(said(&pass(&scenario, 1)), ["2592001.25 0.00\n"]);
}

#[test]
fn hosts_and_clients_have_the_names_that_the_test_gives_them() {
    async fn expect_name(name: &str) -> Result<(), Error> {
        assert_eq!(read_host_name(), name);
        assert_eq!(std::env::var("HOSTNAME")?, name);
        assert_eq!(std::fs::read_to_string("/etc/hostname")?, format!("{name}\n"));
        Ok(())
    }
    let hosts = Sim::new()
        .host("a", || expect_name("a"))
        .host("db-1", || expect_name("db-1"));
    try_sim(hosts.client("alice", || expect_name("alice")).seeds(2)).unwrap();
}

#[test]
fn a_node_sees_its_own_name_and_cores() {
    fn describe_machine() -> Value {
        json!([read_host_name(), std::thread::available_parallelism().unwrap()])
    }
    async fn tell(host: Host) -> Result<(), Error> {
        say(&host, squall_tokio::task::spawn_blocking(describe_machine).await?);
        forever().await
    }
    let many = nodes(&[("system.cores", "77")], "", tell);
    assert_eq!(said(&pass(&many, 1)), [json!(["n0", 77]), json!(["n1", 77])]);
}

/// The real input of a test's process is a pipe that stays open.
#[test]
fn standard_input_is_empty() {
    async fn read_input() -> Result<(), Error> {
        assert!(!std::io::stdin().is_terminal());
        assert_eq!(std::io::stdin().read(&mut [0])?, 0);
        assert_eq!(std::fs::read_to_string("/dev/stdin")?, "");
        Ok(())
    }
    try_sim(Sim::new().host("a", read_input).client("c", read_input).seeds(1)).unwrap();
}

/// Returns what the nodes say in forked runs of these seeds.
fn ask_forks(scenario: &Scenario, seeds: [u64; 3]) -> Vec<String> {
    let ask = |seed| json!(said(&pass(scenario, seed))).to_string();
    let answers = forked(scenario, || Err(seeds.map(ask).join("\n"))).unwrap_err();
    answers.lines().map(str::to_owned).collect()
}

#[test]
fn the_order_of_ahash_follows_the_seed() {
    let scenario = nodes(&[], "", |host| async move {
        // With fixed keys, the order depends only on what ahash would take from an address.
        let hasher = ahash::RandomState::generate_with(1, 2, 3, 4);
        say(&host, hasher.hash_one(0));
        say(&host, Vec::from_iter(ahash::AHashSet::<u8>::from_iter(0..40)));
        forever().await
    });
    let answers = ask_forks(&scenario, [1, 2, 1]);
    assert_eq!(answers[0], answers[2]);
    assert_ne!(answers[0].split(',').next(), answers[1].split(',').next());
}

#[test]
fn the_select_of_futures_follows_the_seed() {
    async fn toss(host: Host) -> Result<(), Error> {
        for _ in 0..32 {
            say(
                &host,
                futures_util::select! { () = ready(()) => 0, () = ready(()) => 1 },
            );
        }
        forever().await
    }
    let answers = ask_forks(&nodes(&[], "", toss), [1, 2, 1]);
    assert_eq!(answers[0], answers[2]);
    assert_ne!(answers[0], answers[1]);
}

#[test]
fn only_a_host_is_advised_to_take_a_process_of_its_own() {
    async fn start_thread() -> Result<(), Error> {
        Ok(std::thread::Builder::new().spawn(|| ()).map(drop)?)
    }
    assert_fails(
        Sim::new().host("a", start_thread).client("c", forever),
        &["a real thread", "`Sim::own_processes(true)`"],
    );
    let of_client = try_sim(Sim::new().client("c", start_thread)).unwrap_err();
    assert_has(&of_client, &["a real thread"]);
    assert!(!of_client.contains("own_processes"), "{of_client}");
}
