//! What survives a crash, and when a sync is over.

use super::*;
use crate::lab::{assert_fails, try_sim};
use squall_tokio::sim::Binary;
use std::fs::{self, File};
use std::io::Write;
use std::time::Instant;

fn open_tickets() -> Result<File, Error> {
    let file = File::options().append(true).create(true).open("tickets")?;
    File::open(".")?.sync_all()?;
    Ok(file)
}

async fn serve_tickets(syncs: bool) -> Result<(), Error> {
    let mut file = open_tickets()?;
    answer_with(async || {
        file.write_all(b"x")?;
        if syncs {
            file.sync_data()?;
        }
        Ok(file.metadata()?.len())
    })
    .await
}

#[test]
fn a_file_of_std_survives_a_crash_only_if_it_was_synced() {
    let tickets = |syncs| {
        own()
            .host("a", move || serve_tickets(syncs))
            .client("c", count_across_a_crash)
    };
    try_sim(tickets(true)).unwrap();
    assert_fails(tickets(false), &["a ticket was given twice"]);
}

#[test]
fn a_reply_that_is_written_before_a_sync_leaves_before_it() {
    let host = || async {
        let mut file = open_tickets()?;
        let listener = listen().await;
        loop {
            let mut stream = listener.accept().await?.0;
            file.write_all(b"x")?;
            stream.write_all(file.metadata()?.len().to_string().as_bytes()).await?;
            drop(stream);
            file.sync_data()?;
        }
    };
    let sim = own()
        .set("disk.sync", "100ms")
        .host("a", host)
        .client("c", count_across_a_crash);
    assert_fails(sim, &["a ticket was given twice"]);
}

#[test]
fn a_sync_blocks_its_thread_for_simulated_time_while_the_others_go_on() {
    let sim = expect("true true", || {
        let start = Instant::now();
        let other = std::thread::spawn(move || {
            std::thread::sleep(Duration::from_millis(1));
            start.elapsed()
        });
        File::create("file")?.sync_all()?;
        let own = start.elapsed();
        let other = other.join().unwrap();
        Ok(format!(
            "{} {}",
            own >= Duration::from_millis(100),
            other < Duration::from_millis(100)
        ))
    });
    try_sim(sim.set("disk.sync", "100ms")).unwrap();
}

#[test]
fn a_crash_runs_no_destructor() {
    struct Saves(u64);
    impl Drop for Saves {
        fn drop(&mut self) {
            let mut file = open_tickets().unwrap();
            file.write_all(&vec![0; self.0 as usize]).unwrap();
            file.sync_all().unwrap();
        }
    }
    let host = || async {
        let mut count = Saves(open_tickets()?.metadata()?.len());
        answer_with(async || {
            count.0 += 1;
            Ok(count.0)
        })
        .await
    };
    assert_fails(
        own().host("a", host).client("c", count_across_a_crash),
        &["a ticket was given twice"],
    );
}

#[test]
fn a_lock_on_a_file_excludes_others_until_its_process_ends() {
    let host = || async {
        let file = open_tickets()?;
        file.try_lock()?;
        assert!(File::open("tickets")?.try_lock_shared().is_err());
        serve_tickets(true).await
    };
    try_sim(own().host("a", host).client("c", count_across_a_crash)).unwrap();
}

#[test]
fn std_and_tokio_see_one_disk_without_the_real_working_directory() {
    let host = || async {
        assert!(!fs::exists("Cargo.toml")? && !fs::exists("src")?);
        assert!(!fs::exists(env!("CARGO_MANIFEST_DIR"))?);
        squall_tokio::fs::create_dir_all("src/deep").await?;
        squall_tokio::fs::write("src/deep/id", "1").await?;
        answer_with(async || Ok(fs::read_to_string(fs::canonicalize("src/../src/deep/id")?)?)).await
    };
    try_sim(own().host("a", host).client("c", || expect_answer("1"))).unwrap();
}

#[test]
fn room_that_is_only_reserved_costs_nothing() {
    let sim = expect("8589934592", || {
        let file = File::create("huge")?;
        file.set_len(8 << 30)?;
        file.sync_all()?;
        Ok(file.metadata()?.len().to_string())
    });
    try_sim(sim).unwrap();
}

#[test]
fn sync_file_range_is_no_sync_unless_a_setting_says_so() {
    let tickets = || {
        let script = r#"
import ctypes, os, socket
file = os.open("tickets", os.O_WRONLY | os.O_APPEND | os.O_CREAT)
os.sync()
listener = socket.create_server(("", 7))
while True:
    with listener.accept()[0] as client:
        os.write(file, b"x")
        assert ctypes.CDLL(None).sync_file_range(file, ctypes.c_long(0), ctypes.c_long(0), 7) == 0
        client.sendall(b"%d" % os.fstat(file).st_size)
"#;
        let python = Binary::at("/usr/bin/python3").args(["-S", "-c", script]);
        own()
            .set("disk.lost", "100%")
            .binary("a", python)
            .client("c", count_across_a_crash)
    };
    assert_fails(tickets(), &["a ticket was given twice"]);
    try_sim(tickets().set("disk.range_sync", "true")).unwrap();
}
