//! Files keep what was synced, and may lose the rest.

use crate::lab::*;
use squall_engine::internal::capsule::Capsule;
use squall_engine::run::RunOptions;
use squall_tokio::fs::{self, File};
use squall_tokio::io::{AsyncReadExt, AsyncSeekExt, AsyncWriteExt};
use squall_tokio::sim::{Error, Host};
use squall_tokio::time::{Duration, sleep};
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
            sleep(Duration::from_millis(20)).await;
        }
    });
    let report = pass(&scenario, 1);
    assert_eq!(said(&report), [0, 1, 0]);
    assert_eq!(
        squall_run::run::activity::Counter::Excused.get(&report.activity, "n0 stopped or panicked after a disk error"),
        1
    );
}

#[test]
fn an_index_out_of_range_is_no_answer_to_a_failed_sync() {
    let error = fault("disk-error", "100ms", "target = \"n0\"\nfor = \"100ms\"");
    let scenario = nodes(&[], &error, |host| async move {
        let mut file = File::create("log").await?;
        loop {
            file.write_all(b"x").await?;
            let synced: Vec<bool> = file.sync_data().await.iter().map(|()| true).collect();
            say(&host, synced[0]);
            sleep(Duration::from_millis(20)).await;
        }
    });
    assert_has(&run(&scenario, 1).failure.unwrap().message, &["index out of bounds"]);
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
        log.sync_all().await?;
        forever().await
    });
    assert_eq!(Vec::from_iter(found), ["", "data"]);
}

/// Says what it reads right after a write, and waits for the rest without letting time pass.
async fn read_back<const FLUSHES: bool>(host: Host) -> Result<(), Error> {
    let mut file = File::create("file").await?;
    file.write_all(b"x").await?;
    if FLUSHES {
        file.flush().await?;
    }
    drop(file);
    say(&host, fs::read_to_string("file").await?);
    while fs::read("file").await?.is_empty() {}
    forever().await
}

#[test]
fn a_write_that_is_dropped_without_a_flush_races_with_a_read() {
    let scenario = nodes(&[("cluster.nodes", "1")], "", read_back::<false>);
    let mut stale = 0;
    for seed in 0..20 {
        let report = pass(&scenario, seed);
        if said(&report) == [""] {
            assert_eq!(list(&report, "late-write").count(), 1);
            stale += 1;
        }
    }
    assert!((1..20).contains(&stale), "{stale}");
}

#[test]
fn no_write_is_late_after_a_flush() {
    let scenario = nodes(&[], "", read_back::<true>);
    for seed in 0..10 {
        let report = pass(&scenario, seed);
        assert_eq!(said(&report), ["x", "x"]);
        assert_eq!(list(&report, "late-write").count(), 0);
    }
}

#[test]
fn a_late_write_lands_while_the_node_sleeps() {
    let scenario = nodes(&[], "", |host| async move {
        File::create("file").await?.write_all(b"x").await?;
        fs::try_exists("other").await?;
        sleep(Duration::from_millis(1)).await;
        say(&host, fs::read_to_string("file").await?);
        forever().await
    });
    for seed in 0..10 {
        assert_eq!(said(&pass(&scenario, seed)), ["x", "x"]);
    }
}

#[test]
fn a_sync_through_another_handle_can_miss_an_unflushed_write() {
    let found = survive(|host| async move {
        if let Ok(found) = fs::read_to_string("file").await {
            say(&host, found);
            return forever().await;
        }
        File::create("file").await?.write_all(b"x").await?;
        File::open("file").await?.sync_all().await?;
        File::open(".").await?.sync_all().await?;
        forever().await
    });
    assert_eq!(Vec::from_iter(found), ["", "x"]);
}

#[test]
fn writing_a_whole_file_goes_on_if_it_is_cancelled() {
    let scenario = nodes(&[], "", |host| async move {
        squall_tokio::select! {
            biased;
            _ = fs::write("file", "whole") => {}
            () = async {} => {}
        }
        sleep(Duration::from_millis(500)).await;
        say(&host, fs::read_to_string("file").await?);
        forever().await
    });
    assert_eq!(said(&pass(&scenario, 1)), ["whole", "whole"]);
}

#[test]
fn clones_that_read_at_once_get_different_bytes() {
    let scenario = nodes(&[], "", |host| async move {
        fs::write("file", [1, 2]).await?;
        let mut file = File::open("file").await?;
        let mut clone = file.try_clone().await?;
        let (first, second) = squall_tokio::try_join!(file.read_u8(), clone.read_u8())?;
        say(&host, first + second);
        forever().await
    });
    assert_eq!(said(&pass(&scenario, 1)), [3, 3]);
}

#[test]
fn a_files_time_is_that_of_its_last_write_on_the_nodes_clock() {
    let scenario = nodes(&[], "", |host| async move {
        fs::write("draft", "").await?;
        sleep(Duration::from_millis(100)).await;
        let before = squall_tokio::wall_clock();
        fs::write("draft", "x").await?;
        let writing = before..=squall_tokio::wall_clock();
        sleep(Duration::from_millis(100)).await;
        fs::rename("draft", "file").await?;
        say(&host, writing.contains(&fs::metadata("file").await?.modified()?));
        forever().await
    });
    assert_eq!(said(&pass(&scenario, 1)), [true, true]);
}

#[test]
fn a_mode_and_a_time_that_were_set_read_back() {
    use std::os::unix::fs::PermissionsExt;
    let scenario = nodes(&[], "", |_| async {
        let file = File::options()
            .write(true)
            .create(true)
            .mode(0o660)
            .open("file")
            .await?;
        let time = std::time::UNIX_EPOCH + Duration::from_secs(77);
        file.set_modified(time).await?;
        let metadata = fs::metadata("file").await?;
        assert_eq!((metadata.permissions().mode(), metadata.modified()?), (0o100_640, time));
        forever().await
    });
    pass(&scenario, 1);
}

#[test]
fn a_full_disk_fails_the_write_and_not_the_sync() {
    let full = fault("disk-full", "100ms", "target = \"n0\"\nfor = \"1s\"");
    let scenario = nodes(&[("cluster.nodes", "1")], &full, |host| async move {
        let mut file = File::options().create(true).append(true).open("log").await?;
        file.write_all(b"first").await?;
        sleep(Duration::from_millis(200)).await;
        file.write_all(&[1; 5_000]).await?;
        say(
            &host,
            file.flush().await.unwrap_err().kind() == io::ErrorKind::StorageFull,
        );
        file.sync_all().await?;
        assert_eq!(file.metadata().await?.len(), 4_096);
        forever().await
    });
    assert_eq!(said(&pass(&scenario, 1)), [true]);
}

/// Returns the name of the call that has just been refused, and lets the run go on.
fn take_refusal<T>(result: io::Result<T>) -> &'static str {
    assert_eq!(result.err().unwrap().kind(), io::ErrorKind::Unsupported);
    let machine = squall_tokio_core::machine::find_current().unwrap();
    machine.lock().refusal.take().unwrap().call
}

#[test]
fn what_cannot_be_simulated_is_refused_by_name() {
    static REAL: std::sync::Mutex<Option<std::fs::File>> = std::sync::Mutex::new(None);
    *REAL.lock().unwrap() = Some(tempfile::tempfile().unwrap());
    let scenario = nodes(&[("cluster.nodes", "1")], "", |host| async move {
        let file = File::create("file").await?;
        let mut real = File::from_std(REAL.lock().unwrap().take().unwrap());
        let options = fs::OpenOptions::from(std::fs::OpenOptions::new());
        say(&host, take_refusal(file.set_times(fs::FileTimes::new()).await));
        say(&host, take_refusal(real.write_all(b"x").await));
        say(&host, take_refusal(options.open("file").await));
        forever().await
    });
    let calls = ["fs::File::set_times", "fs::File::from_std", "fs::OpenOptions::from"];
    assert_eq!(said(&pass(&scenario, 1)), calls);
}

#[test]
fn a_capsule_replays_late_writes() {
    let scenario = nodes(&[], "", read_back::<false>);
    for seed in 0..6 {
        let capsule = Capsule::of_seed("lab", &scenario, seed, None).unwrap();
        let options = RunOptions {
            trace: true,
            ..RunOptions::default()
        };
        assert_eq!(said(&capsule.run(options)), said(&pass(&scenario, seed)));
    }
}

#[test]
fn an_append_is_never_partial() {
    let scenario = nodes(&[("system.partial_io", "100%")], "", |_| async {
        let mut log = File::options().create(true).append(true).open("log").await?;
        assert_eq!(log.write(b"a record").await?, 8);
        assert!(File::create("other").await?.write(b"a record").await? < 8);
        forever().await
    });
    pass(&scenario, 1);
}
