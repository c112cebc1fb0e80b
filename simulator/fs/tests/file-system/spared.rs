//! No fault reaches the files of a program that is not under test, while those beside them still suffer.

use crate::lab::{Disk, Lab, NODE, ROOT, append, keep, rename, sync_file};
use simulator::{DiskFault, Duration, FaultAction, FaultClass, Target};
use squall_fs::FileError::{Io, NoSpace};
use squall_fs::Files;

fn spare(files: &Files) -> Files {
    files.clone().spared(true)
}

/// Returns a disk with the spared file `db/log`, and the other file `db/other`. Both are durable.
fn start_with_files(disk: Disk) -> Lab {
    let mut lab = disk.start(0);
    lab.run(async |files| {
        files.create_directory(ROOT, "db", 0o700).await.unwrap();
        append(&spare(files), "db/log", b"one").await;
        keep(files, "db/other", b"one").await;
    });
    lab
}

#[test]
fn a_power_cut_loses_only_the_writes_of_others() {
    for disk in [Disk::losing_all(), Disk::losing_all().needing_directory_syncs()] {
        let mut lab = start_with_files(disk);
        lab.run(async |files| {
            files.create_directory(ROOT, "unsynced", 0o700).await.unwrap();
            append(&spare(files), "db/log", b" two").await;
            rename(&spare(files), "db/log", "unsynced/log").await.unwrap();
            append(files, "db/other", b" two").await;
        });
        lab.cut_power();
        assert_eq!(lab.read("unsynced/log").unwrap(), b"one two");
        assert_eq!(lab.read("db/other").unwrap(), b"one");
    }
}

#[test]
fn a_store_to_a_spared_file_is_spared_whoever_makes_it() {
    let mut lab = Disk::losing_all().start(0);
    lab.run(async |files| {
        let file = append(&spare(files), "map", b"old").await;
        files.store(&file, 0, b"new".to_vec()).await.unwrap();
    });
    lab.cut_power();
    assert_eq!(lab.read("map").unwrap(), b"new");
}

#[test]
fn only_the_syncs_of_others_fail() {
    let mut lab = start_with_files(Disk::losing_all());
    lab.fail_syncs();
    let results = lab.run(async |files| {
        let log = append(&spare(files), "db/log", b" two").await;
        let other = append(files, "db/other", b" two").await;
        [sync_file(&spare(files), &log).await, sync_file(files, &other).await]
    });
    assert_eq!(results, [Ok(()), Err(Io)]);
}

#[test]
fn the_disk_is_full_only_for_others() {
    let mut lab = start_with_files(Disk::default());
    let lasts = Duration::from_secs(100);
    lab.inject(DiskFault::Full { lasts });
    let results = lab.run(async |files| {
        let spared = spare(files).create_directory(ROOT, "one", 0o700).await;
        append(&spare(files), "db/log", &[1; 10_000]).await;
        [spared, files.create_directory(ROOT, "other", 0o700).await]
    });
    assert_eq!(results, [Ok(()), Err(NoSpace)]);
}

#[test]
fn only_the_files_of_others_rot() {
    let mut lab = Disk::default().start(0);
    for _ in 0..3 {
        lab.run(async |files| {
            keep(&spare(files), "log", &[1; 2_000]).await;
            keep(files, "other", &[1; 2_000]).await;
        });
    }
    lab.world.run_until(lab.world.now() + Duration::from_secs(100));
    for _ in 0..20 {
        lab.inject(DiskFault::Rot);
    }
    assert!(lab.world.exposure().count(FaultClass::BitRot) > 0);
    assert_eq!(lab.read("log").unwrap(), [1; 6_000]);
}

#[test]
fn a_wipe_takes_only_the_files_of_others() {
    let mut lab = start_with_files(Disk::default());
    lab.world.apply(FaultAction::Wipe {
        target: Target::Node(NODE),
        after: Duration::ZERO,
        retires: false,
    });
    assert_eq!(lab.read("db/log").unwrap(), b"one");
    assert_eq!(lab.read("db/other"), None);
}
