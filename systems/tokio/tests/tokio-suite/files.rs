//! Files keep what was synced, and may lose the rest.

use crate::lab::*;
use squall_tokio::fs::{self, File};
use squall_tokio::io::{AsyncReadExt, AsyncSeekExt, AsyncWriteExt};
use squall_tokio::sim::{Error, Host};
use std::collections::BTreeSet;
use std::io::{self, SeekFrom};
use std::path::Path;

/// Uses most of `fs` in an empty directory, and returns what it saw.
pub(crate) async fn tour(root: &Path) -> io::Result<Vec<String>> {
    let mut seen = Vec::new();
    let mut see = |what: &dyn std::fmt::Debug| seen.push(format!("{what:?}"));
    let kind = |result: io::Result<()>| result.map_err(|error| error.kind());
    let (directory, path) = (root.join("a/b"), root.join("a/b/file"));
    see(&kind(fs::write(&path, "x").await));
    fs::create_dir_all(&directory).await?;
    fs::create_dir_all(&directory).await?;
    see(&kind(fs::create_dir(&directory).await));
    let mut file = File::create_new(&path).await?;
    see(&kind(File::create_new(&path).await.map(drop)));
    file.write_all(b"0123456789").await?;
    see(&file.seek(SeekFrom::End(-4)).await?);
    file.write_all(b"ab").await?;
    let mut rest = String::new();
    file.read_to_string(&mut rest).await?;
    see(&(
        rest,
        file.stream_position().await?,
        kind(file.seek(SeekFrom::Current(-99)).await.map(drop)),
    ));
    file.set_len(7).await?;
    let mut appender = File::options().append(true).open(&path).await?;
    appender.write_all(b"!").await?;
    appender.flush().await?;
    see(&(fs::read_to_string(&path).await?, file.metadata().await?.len()));
    see(&fs::copy(&path, root.join("a/copy")).await?);
    fs::rename(&path, root.join("a/moved")).await?;
    fs::remove_file(root.join("a/moved")).await?;
    file.rewind().await?;
    see(&(file.read_u8().await?, fs::try_exists(&path).await?));
    let (mut entries, mut names) = (fs::read_dir(root.join("a")).await?, BTreeSet::new());
    while let Some(entry) = entries.next_entry().await? {
        names.insert((entry.file_name(), entry.file_type().await?.is_dir()));
    }
    see(&names);
    see(&kind(fs::remove_dir(root.join("a")).await));
    see(&kind(File::create(&directory).await.map(drop)));
    see(&kind(File::open("").await.map(drop)));
    File::open(&directory).await?.sync_all().await?;
    fs::remove_dir_all(root.join("a")).await?;
    see(&fs::try_exists(root.join("a")).await?);
    Ok(seen)
}

#[test]
fn simulated_files_behave_as_real_ones() {
    let root = tempfile::tempdir().unwrap();
    let real = crate::real::block_on(tour(root.path())).unwrap();
    let scenario = nodes(
        &[("cluster.nodes", "1"), ("system.partial_io", "50%")],
        "",
        |host| async move {
            say(&host, tour(Path::new("/tmp")).await?);
            forever().await
        },
    );
    (0..4).for_each(|seed| assert_eq!(said(&pass(&scenario, seed)), [serde_json::json!(real)]));
}

/// Says what it finds. At its first start it replaces `old` by `new`, with these syncs.
async fn replace<const FILE: bool, const DIRECTORY: bool>(host: Host) -> Result<(), Error> {
    if let Ok(found) = fs::read(&"state").await {
        say(&host, String::from_utf8_lossy(&found));
        return forever().await;
    }
    for (text, is_careful) in [("old", true), ("new", false)] {
        let mut draft = File::create("draft").await?;
        draft.write_all(text.as_bytes()).await?;
        if FILE || is_careful {
            draft.sync_all().await?;
        }
        fs::rename("draft", "state").await?;
        if DIRECTORY || is_careful {
            File::open(".").await?.sync_all().await?;
        }
    }
    forever().await
}

fn survive<F: Future<Output = Result<(), Error>> + 'static>(serve: fn(Host) -> F) -> BTreeSet<String> {
    let set = [
        ("disk.directory_sync", "true"),
        ("disk.lost", "50%"),
        ("disk.torn", "0%"),
        ("system.partial_io", "0%"),
    ];
    let scenario = nodes(&set, &fault("power-loss", "1s", "for = \"100ms\""), serve);
    let found = (0..12).flat_map(|seed| said(&pass(&scenario, seed)));
    found.map(|text| text.as_str().unwrap().to_owned()).collect()
}

#[test]
fn a_replaced_file_lasts_only_with_both_syncs() {
    assert_eq!(Vec::from_iter(survive(replace::<true, true>)), ["new"]);
    assert_eq!(Vec::from_iter(survive(replace::<true, false>)), ["new", "old"]);
    assert!(survive(replace::<false, true>).contains(""));
}

#[test]
fn a_node_that_stops_after_a_failed_sync_is_restarted() {
    let error = fault("disk-error", "100ms", "target = \"n0\"\nfor = \"100ms\"");
    let scenario = nodes(&[], &error, |host| async move {
        say(&host, host.id());
        let mut file = File::create("log").await?;
        loop {
            file.write_all(b"x").await?;
            file.sync_data().await.expect("a sync");
            squall_tokio::time::sleep(std::time::Duration::from_millis(20)).await;
        }
    });
    assert_eq!(said(&pass(&scenario, 1)), [0, 1, 0]);
}

#[test]
fn a_read_may_be_short() {
    let scenario = nodes(&[("system.partial_io", "100%")], "", |host| async move {
        fs::write("file", [1; 100]).await?;
        say(
            &host,
            (1..100).contains(&File::open("file").await?.read(&mut [0; 100]).await?),
        );
        assert_eq!(fs::read("file").await?, [1; 100]);
        forever().await
    });
    assert_eq!(said(&pass(&scenario, 1)), [true, true]);
}

#[test]
fn a_log_that_is_emptied_before_its_snapshots_name_is_synced_can_lose_both() {
    let found = survive(|host| async move {
        if let Ok(log) = fs::read_to_string("log").await {
            say(&host, log + &fs::read_to_string("snapshot").await.unwrap_or_default());
            return forever().await;
        }
        let mut log = File::create("log").await?;
        log.write_all(b"data").await?;
        log.sync_all().await?;
        File::open(".").await?.sync_all().await?;
        fs::write("snapshot", "data").await?;
        File::open("snapshot").await?.sync_all().await?;
        log.set_len(0).await?;
        forever().await
    });
    assert_eq!(Vec::from_iter(found), ["", "data"]);
}
