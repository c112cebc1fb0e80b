//! What a process has for itself, and what it learns of its machine.

use super::*;
use crate::lab::{assert_fails, assert_has, own_nodes, pass, said, say, try_sim};
use squall_tokio::sim::Host;
use std::collections::HashSet;
use std::io::Read;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::{Instant, SystemTime};

#[test]
fn a_crash_clears_a_static() {
    static COUNT: AtomicU64 = AtomicU64::new(0);
    let sim = own().host("a", || answer_with(async || Ok(COUNT.fetch_add(1, Relaxed) + 1)));
    assert_fails(sim.client("c", count_across_a_crash), &["a ticket was given twice"]);
}

#[test]
fn no_host_sees_the_statics_of_another_or_of_a_client() {
    static NAME: OnceLock<&str> = OnceLock::new();
    let host = |name| move || answer_with(async move || Ok(NAME.get_or_init(|| name)));
    let client = || async {
        NAME.set("c")?;
        sim::restart("b");
        assert_eq!([ask("a").await?, ask("b").await?], ["a", "b"]);
        Ok(())
    };
    try_sim(own().host("a", host("a")).host("b", host("b")).client("c", client)).unwrap();
}

#[test]
fn the_c_library_finds_the_names_of_hosts_and_blocking_sockets_reach_them() {
    let sim = expect("b false", || {
        let mut text = String::new();
        std::net::TcpStream::connect("other.example:7")?.read_to_string(&mut text)?;
        Ok(format!("{text} {}", std::net::TcpStream::connect("nobody:7").is_ok()))
    });
    try_sim(sim.host("other.example", || answer_with(async || Ok("b")))).unwrap();
}

#[test]
fn code_that_spins_on_the_clock_or_yields_gets_to_its_end() {
    let sim = expect("done", || {
        let start = Instant::now();
        while start.elapsed() < Duration::from_millis(20) {}
        while start.elapsed() < Duration::from_millis(40) {
            std::thread::yield_now();
        }
        Ok("done")
    });
    try_sim(sim.seeds(2)).unwrap();
}

/// Tells the trace all that could differ between two runs.
async fn be_curious(host: Host) -> Result<(), Error> {
    let mut random = [0; 8];
    std::fs::File::open("/dev/urandom")?.read_exact(&mut random)?;
    let order = |_| format!("{:?}", (0..20).collect::<HashSet<u8>>());
    let in_thread = std::thread::spawn(move || (order(()), rand::random::<u64>()))
        .join()
        .unwrap();
    say(
        &host,
        format!("{random:?} {} {in_thread:?} {}", order(()), squall_tokio::random()),
    );
    let name = std::fs::read_to_string("/etc/hostname")?;
    let cores = std::thread::available_parallelism()?;
    let days = SystemTime::UNIX_EPOCH.elapsed()?.as_secs() / 86_400;
    say(&host, format!("{} {cores} {days} {}", name.trim(), std::process::id()));
    std::future::pending().await
}

#[test]
fn randomness_follows_the_seed_and_the_machine_its_settings() {
    let set = [("system.cores", "3"), ("system.date", "1980-01-01")];
    let scenario = own_nodes(&set, be_curious);
    let [first, again, other] = [1, 1, 2].map(|seed| said(&pass(&scenario, seed)));
    assert_eq!(first, again);
    assert_ne!(first[0], other[0]);
    assert_ne!(first[0], first[2]);
    assert_has(first[1].as_str().unwrap(), &["n0 3 3652 5000"]);
    assert_has(first[3].as_str().unwrap(), &["n1 3 3652 5010"]);
}
