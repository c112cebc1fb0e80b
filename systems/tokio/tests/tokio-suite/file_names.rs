//! A story calls a service's files by their paths.

use crate::lab::*;
use simulator::internal::trace::format::Trace;
use squall_engine::run::{RunOptions, guarded};
use squall_story::chronicle::Chronicle;
use squall_tokio::fs::{self, File};
use squall_tokio::io::AsyncWriteExt;
use squall_tokio::sim::{Error, Host};
use squall_tokio::time::{Duration, sleep};

/// Returns the faults and the syncs of a run with this fault, in which a crash loses whatever is not synced.
fn tell<F: Future<Output = Result<(), Error>> + 'static>(fault: &str, serve: fn(Host) -> F) -> String {
    let set = [
        ("disk.directory_sync", "true"),
        ("disk.lost", "100%"),
        ("disk.torn", "0%"),
        ("system.partial_io", "0%"),
    ];
    let scenario = nodes(&set, fault, serve);
    let report = pass(&scenario, 1);
    assert_eq!(guarded(&scenario, 1, RunOptions::default()).digest, report.digest);
    let trace = Trace {
        header: report.trace_header("lab"),
        footer: report.trace_footer(),
        events: report.trace,
    };
    let chronicle = Chronicle::new(&trace);
    let mut steps = chronicle.between(0, u64::MAX);
    for end in trace
        .events
        .iter()
        .filter(|event| matches!(&*event.kind, "sync" | "sync-failed"))
    {
        steps.extend(chronicle.why(end.seq).unwrap().0);
    }
    let story: String = steps.into_iter().map(|step| step.text + "\n").collect();
    assert!(!story.contains("DEBUG"), "{story}");
    story
}

fn cut_power() -> String {
    fault("power-loss", "1s", "for = \"100ms\"")
}

async fn sync(path: &str) -> std::io::Result<()> {
    File::open(path).await?.sync_all().await
}

#[test]
fn lost_writes_have_the_names_that_their_files_have_after_the_crash() {
    let story = tell(&cut_power(), |_| async {
        if fs::create_dir("staging").await.is_ok() && !fs::try_exists("data").await? {
            fs::write("staging/draft", "x").await?;
            fs::write("staging/wal", "y").await?;
            fs::rename("staging/draft", "staging/db").await?;
            fs::rename("staging", "data").await?;
            sync(".").await?;
            sync("data").await?;
            fs::rename("data", "undone").await?;
        }
        forever().await
    });
    let crash = "crashes: undoes the rename of data/ to undone/ (directory not synced) and loses 2 unsynced writes \
                 (2 bytes) to data/db and data/wal";
    assert_has(&story, &[crash, "synced the directory / and the directory data/"]);
}

#[test]
fn each_undone_change_is_named() {
    let story = tell(&cut_power(), |_| async {
        if !fs::try_exists("old").await? {
            fs::write("old", "some").await?;
            fs::write("db", "long").await?;
            sync(".").await?;
            fs::write("db", "").await?;
            let _open = File::open("old").await?;
            fs::remove_file("old").await?;
            fs::write("/tmp/new", "x").await?;
            fs::rename("/tmp/new", "db").await?;
        }
        forever().await
    });
    let undone = "undoes the new length of db, the removal of old, the creation of tmp/new and the rename of tmp/new \
                  to db (not synced)";
    assert_has(&story, &[undone]);
}

#[test]
fn a_failed_sync_names_its_file() {
    let error = fault("disk-error", "100ms", "target = \"n0\"\nfor = \"100ms\"");
    let story = tell(&error, |_| async {
        let mut file = File::create("my log").await?;
        sleep(Duration::from_millis(150)).await;
        file.write_all(b"x").await?;
        let _ = file.sync_data().await;
        forever().await
    });
    assert_has(&story, &["fails to sync \"my log\"", "failed to write to \"my log\""]);
}
