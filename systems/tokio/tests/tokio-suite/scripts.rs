//! Tests that are written as hosts and clients.

use crate::lab::*;
use squall_tokio::fs::File;
use squall_tokio::io::{AsyncReadExt, AsyncWriteExt};
use squall_tokio::net::TcpStream;
use squall_tokio::sim::{self, Error, Fault, Sim};
use squall_tokio::sync::Notify;
use squall_tokio::time::{Duration, sleep, timeout};
use std::io::ErrorKind;
use std::sync::Arc;

/// Gives each connection the next number, and keeps the count in a file.
async fn serve_tickets(syncs: bool) -> Result<(), Error> {
    let listener = listen().await;
    let mut file = File::options().append(true).create(true).open("count").await?;
    File::open(".").await?.sync_all().await?;
    loop {
        let (mut stream, _) = listener.accept().await?;
        file.write_all(b"x").await?;
        file.flush().await?;
        if syncs {
            file.sync_all().await?;
        }
        _ = stream.write_u64(file.metadata().await?.len()).await;
    }
}

async fn take_ticket() -> std::io::Result<u64> {
    TcpStream::connect("Tickets.example:7").await?.read_u64().await
}

const HOST: &str = "tickets.example";

fn tickets(syncs: bool) -> Sim {
    Sim::new().host(HOST, move || serve_tickets(syncs)).seeds(30)
}

#[test]
fn a_partition_lasts_until_it_is_repaired() {
    let sim = tickets(true).client("alice", || async {
        sim::partition("alice", HOST);
        let mut ticket = squall_tokio::spawn(take_ticket());
        assert!(timeout(Duration::from_secs(2), &mut ticket).await.is_err());
        sim::repair(HOST, "alice");
        assert_eq!(ticket.await??, 2);
        Ok(())
    });
    try_sim(sim.client("bob", || async { Ok(take_ticket().await.map(drop)?) })).unwrap();
}

#[test]
fn a_crashed_host_refuses_until_it_restarts_with_what_it_has_synced() {
    let script = || async {
        assert_eq!(take_ticket().await?, 1);
        sim::crash(HOST);
        sleep(Duration::from_secs(1)).await;
        assert_eq!(take_ticket().await.unwrap_err().kind(), ErrorKind::ConnectionRefused);
        sim::restart(HOST);
        assert_eq!(take_ticket().await?, 2, "a ticket twice");
        Ok(())
    };
    try_sim(tickets(true).client("alice", script)).unwrap();
    assert_fails(
        tickets(false).client("alice", script),
        &["a ticket twice", "crashes tickets.example", "loses what it wrote"],
    );
}

#[test]
fn random_faults_find_what_a_calm_run_does_not() {
    let script = || async {
        let mut last = 0;
        while last < 10 {
            if let Ok(Ok(ticket)) = timeout(Duration::from_millis(100), take_ticket()).await {
                assert!(ticket > last, "a ticket twice");
                last = ticket;
            }
        }
        Ok(())
    };
    let all = [Fault::Crashes, Fault::Partitions, Fault::Pauses, Fault::Loss];
    try_sim(tickets(true).client("alice", script).faults(all)).unwrap();
    try_sim(tickets(false).client("alice", script)).unwrap();
    assert_fails(
        tickets(false).client("alice", script).faults(all),
        &["a ticket twice", "tickets.example crashes"],
    );
}

#[test]
fn a_client_that_hangs_or_fails_fails_the_test_and_so_does_a_host() {
    let with_signal = |is_given: bool| {
        let signal = Arc::new(Notify::new());
        let awaited = Arc::clone(&signal);
        let alice = move || {
            let signal = Arc::clone(&signal);
            async move {
                sleep(Duration::from_secs(1)).await;
                if is_given {
                    signal.notify_one();
                }
                Ok(())
            }
        };
        let bob = move || {
            let signal = Arc::clone(&awaited);
            async move {
                let start = std::time::Instant::now();
                signal.notified().await;
                assert!(start.elapsed() < Duration::from_millis(1_100));
                Ok(())
            }
        };
        try_sim(tickets(true).client("alice", alice).client("bob", bob))
    };
    with_signal(true).unwrap();
    assert_has(
        &with_signal(false).unwrap_err(),
        &["test/bob-hangs", "bob did not finish within 60s"],
    );
    let failing = || async { Err("no luck".into()) };
    assert_fails(
        tickets(true).client("bob", failing),
        &["bob returns the error \"no luck\""],
    );
    assert_fails(
        Sim::new().host("db", failing).client("bob", forever),
        &["test/db-fails"],
    );
}

#[test]
fn a_test_that_could_check_nothing_is_refused() {
    let done = || async { Ok(()) };
    for (sim, words) in [
        (tickets(true), "1 to 64 hosts and 1 to 256 clients"),
        (tickets(true).client("bob", done).seeds(0), "at least one seed"),
        (tickets(true).client(HOST, done), "a name of its own"),
        (
            tickets(true).client("bob", done).faults([Fault::Crashes]),
            "no fault struck",
        ),
        (
            tickets(true).client("bob", done).set("network.latencey", "1ms"),
            "latency",
        ),
    ] {
        assert_fails(sim, &[words]);
    }
    let misspelt = tickets(true).client("bob", || async {
        sim::crash("tickets");
        Ok(())
    });
    assert_fails(misspelt, &["scripts.rs", "the test has tickets.example, bob"]);
}

#[test]
fn a_synced_name_outlives_its_unsynced_content() {
    use squall_tokio::fs;
    let server = || async {
        if fs::read_dir(".").await?.next_entry().await?.is_some() {
            assert!(fs::read("note").await?.len() <= 1);
            fs::rename("note", "old").await?;
            return Ok(fs::remove_file("old").await?);
        }
        fs::write("note", "x").await?;
        Ok(File::open(".").await?.sync_all().await?)
    };
    let client = || async {
        sleep(Duration::from_secs(1)).await;
        sim::restart("server");
        sleep(Duration::from_secs(1)).await;
        Ok(())
    };
    try_sim(Sim::new().host("server", server).client("alice", client)).unwrap();
}

#[test]
fn random_faults_reach_the_end_of_a_long_test() {
    let server = || async {
        let uptime = std::time::UNIX_EPOCH.elapsed()?.as_secs() % 86_400;
        assert!(uptime < 35, "restarted late");
        Ok(())
    };
    let client = || async {
        sleep(Duration::from_secs(45)).await;
        Ok(())
    };
    let sim = Sim::new().host("server", server).client("alice", client);
    assert_fails(sim.faults([Fault::Crashes]), &["restarted late"]);
}

#[test]
fn an_error_is_known_by_the_first_words_of_its_cause() {
    let sim = Sim::new().client("alice", || async { Err("Wrong total: 17".into()) });
    assert_fails(sim, &["test/alice-fails-wrong-total alice returns"]);
}

#[test]
fn a_story_tells_of_a_client_that_hangs_up() {
    let server = || async {
        listen().await.accept().await?.0.read_to_end(&mut Vec::new()).await?;
        Err("cancelled".into())
    };
    let client = || async {
        let mut stream = TcpStream::connect("server:7").await?;
        stream.write_u8(1).await?;
        sleep(Duration::from_secs(1)).await;
        drop(stream);
        forever().await
    };
    assert_fails(
        Sim::new().host("server", server).client("alice", client),
        &["sees alice hang up before its answer"],
    );
}

#[test]
fn a_capsule_brings_no_fault_that_the_test_has_given_up() {
    let sim = || {
        let server = || async { Ok(File::create_new("once").await?.sync_all().await?) };
        let client = || async {
            sleep(Duration::from_secs(1)).await;
            Ok(())
        };
        Sim::new().host("server", server).client("alice", client)
    };
    let failure = try_sim(sim().faults([Fault::Crashes])).unwrap_err();
    let capsule = failure.lines().find_map(|line| line.strip_prefix("capsule: ")).unwrap();
    // Each simulation of a test has a name of its own, so the capsule is given that of the next.
    let folder = std::path::Path::new(capsule).parent().unwrap();
    let name = folder.file_name().unwrap().to_str().unwrap();
    let next = format!("{name}-sim2");
    let text = std::fs::read_to_string(capsule).unwrap().replace(name, &next);
    std::fs::create_dir_all(folder.with_file_name(&next)).unwrap();
    std::fs::write(folder.with_file_name(&next).join("old.capsule.json"), text).unwrap();
    let failure = sim().keeping_in(folder.parent().unwrap()).try_run().unwrap_err();
    assert_has(&failure, &["capsule/misfit"]);
}

#[test]
fn a_real_file_is_missing_with_a_reason() {
    let server = || async { Ok(File::open("Cargo.toml").await.map(drop)?) };
    assert_fails(
        Sim::new().host("server", server).client("alice", forever),
        &["disk starts empty"],
    );
}

#[test]
fn a_story_leaves_out_the_chatter_of_transport_libraries() {
    let sim = Sim::new().client("alice", || async {
        log::trace!(target: "hyper_util::client", "polling");
        log::warn!(target: "hyper_util::client", "broken");
        log::trace!(target: "hyperion", "mine");
        panic!("failed")
    });
    let failure = try_sim(sim).unwrap_err();
    assert_has(&failure, &["broken", "mine"]);
    assert!(!failure.contains("polling"), "{failure}");
}

#[test]
fn a_test_has_up_to_64_hosts() {
    let with_hosts = |count: u16| {
        let mut sim = Sim::new().seeds(2);
        for number in 1..count {
            sim = sim.host(format!("other-{number}"), || serve_tickets(true));
        }
        sim.host(HOST, || serve_tickets(true)).client("alice", || async {
            assert_eq!(take_ticket().await?, 1);
            sim::partition("alice", HOST);
            assert!(timeout(Duration::from_secs(1), take_ticket()).await.is_err());
            assert_eq!(TcpStream::connect("other-63:7").await?.read_u64().await?, 1);
            Ok(())
        })
    };
    try_sim(with_hosts(64)).unwrap();
    assert_fails(with_hosts(65), &["1 to 64 hosts", "has 65"]);
}

#[test]
fn shrinking_keeps_a_fault_switched_off() {
    let host = || async {
        let mut stream = listen().await.accept().await?.0;
        while let Ok(round) = stream.read_u64().await {
            stream.write_all(if round == 59 { b"oops" } else { b"pong" }).await?;
        }
        forever().await
    };
    // This client relies on whole reads. With the default of `partial_io` it would fail long before the wrong answer.
    let client = || async {
        let mut stream = TcpStream::connect("a:7").await?;
        for round in 0..80 {
            let mut answer = [0; 4];
            stream.write_u64(round).await?;
            _ = stream.read(&mut answer).await?;
            assert_eq!(&answer, b"pong", "in round {round}");
        }
        Ok(())
    };
    let sim = Sim::new().set("system.partial_io", "0%").host("a", host);
    assert_fails(sim.client("c", client), &["shrunk:", "text oops), and panics"]);
}

#[test]
fn a_restart_by_the_test_counts_as_a_crash() {
    let write = || async {
        for name in ["a", "b", "c", "d"] {
            squall_tokio::fs::write(name, "unsynced").await?;
        }
        forever().await
    };
    let test = |restarts: bool| {
        let client = move || async move {
            sleep(Duration::from_millis(100)).await;
            if restarts {
                sim::restart("server");
            }
            sleep(Duration::from_millis(100)).await;
            Ok(())
        };
        let sim = Sim::new().host("server", write).client("alice", client);
        try_sim(sim.set("disk.reorder", "100%").seeds(3))
    };
    test(true).unwrap();
    assert_has(&test(false).unwrap_err(), &["nothing crashes a node"]);
}
