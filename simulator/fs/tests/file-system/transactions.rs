//! Which syncs save an earlier rename. The first two tests have the cases that were measured on ext4.

use crate::lab::{Disk, Lab, NODE, ROOT, append, keep, open, rename, sync};
use simulator::internal::volume::FileRule;
use squall_fs::{Entry, Extent, FileTime, Files, Handle, PAGE_BYTES};

const PAGE: usize = PAGE_BYTES as usize;

/// What a program does to the file `b/wal`, or to another.
#[derive(Clone, Copy, Debug)]
enum Step {
    Rename,
    Overwrite,
    Append,
    /// A store to a mapping.
    Store,
    /// The first write to a page from `fallocate`.
    FillReserved,
    Fsync,
    Fdatasync,
    /// `msync`, or the end of a write with `O_DSYNC`.
    SyncRange,
    /// The end of a write with `O_SYNC`.
    SyncRangeAndInode,
    FsyncOf(&'static str),
    FdatasyncOf(&'static str),
}
use Step::{
    Append, Fdatasync, FdatasyncOf, FillReserved, Fsync, FsyncOf, Overwrite, Rename, Store, SyncRange,
    SyncRangeAndInode,
};

async fn carry_out(step: Step, files: &Files, wal: &Handle) {
    let entry = Entry::File(wal.clone());
    let result = match step {
        Rename => rename(files, "a/new", "a/old").await,
        Overwrite => files.write(wal, Some(0), vec![2; 8]).await.map(drop),
        Append => files.write(wal, None, vec![2; 8]).await.map(drop),
        Store => files.store(wal, 0, vec![2; 8]).await,
        FillReserved => files.write(wal, Some(PAGE_BYTES), vec![2; 8]).await.map(drop),
        Fsync => files.sync(Extent::Whole(entry)).await,
        Fdatasync => files.sync(Extent::data_of(entry)).await,
        SyncRange => files.sync(Extent::Part(wal.clone(), 0..8)).await,
        SyncRangeAndInode => files.sync(Extent::PartAndInode(wal.clone(), 0..8)).await,
        FsyncOf(path) => return sync(files, path).await,
        FdatasyncOf(path) => files.sync(Extent::data_of(files.find(ROOT, path, true).unwrap())).await,
    };
    result.unwrap();
}

fn crash_after(disk: Disk, steps: &'static [Step]) -> Lab {
    let mut lab = disk.start(0);
    lab.run(async move |files| {
        for directory in ["a", "b"] {
            files.create_directory(ROOT, directory, 0o755).await.unwrap();
        }
        let wal = append(files, "b/wal", &[1; PAGE]).await;
        files.allocate(&wal, 0..2 * PAGE_BYTES, false).await.unwrap();
        keep(files, "a/old", b"old").await;
        keep(files, "a/new", b"new").await;
        for step in steps {
            carry_out(*step, files, &wal).await;
        }
    });
    lab.crash();
    lab
}

#[track_caller]
fn assert_rename(is_kept: bool, steps: &'static [Step]) {
    let content = crash_after(Disk::losing_all(), steps).read("a/old").unwrap();
    assert_eq!(content, if is_kept { b"new" } else { b"old" }, "{steps:?}");
    // A report blames `directory_sync` only for a loss that ext4 does not have.
    let mut strict = crash_after(Disk::losing_all().needing_directory_syncs(), steps);
    let is_lost = strict.read("a/old").unwrap() == b"old";
    assert!(is_lost || is_kept, "{steps:?}");
    assert_eq!(
        strict.world.has_applied(NODE, FileRule::OwnSync),
        is_lost && is_kept,
        "{steps:?}"
    );
}

#[test]
fn a_sync_that_changes_no_inode_saves_no_rename() {
    assert_rename(false, &[Rename, Overwrite, Fdatasync]);
    assert_rename(false, &[Rename, Overwrite, SyncRange]);
    assert_rename(false, &[Rename, Store, SyncRange]);
    assert_rename(false, &[Rename, Fsync]);
}

#[test]
fn a_sync_that_commits_the_journal_saves_a_rename() {
    assert_rename(true, &[Rename, FsyncOf("b")]);
    assert_rename(true, &[Rename, Overwrite, Fsync]);
    assert_rename(true, &[Rename, Append, Fdatasync]);
    assert_rename(true, &[Rename, FsyncOf("a/old")]);
    assert_rename(true, &[Rename, FsyncOf("a")]);
}

#[test]
fn only_a_change_of_length_or_blocks_counts_for_fdatasync() {
    assert_rename(false, &[Rename, FdatasyncOf("a/old")]);
    assert_rename(true, &[Rename, FdatasyncOf("a")]);
    assert_rename(true, &[Rename, Overwrite, SyncRangeAndInode]);
    assert_rename(true, &[Rename, FillReserved, Fdatasync]);
    assert_rename(false, &[FillReserved, Fdatasync, Rename, FillReserved, Fdatasync]);
}

#[test]
fn a_later_rename_is_saved_only_if_it_is_in_the_transaction_of_the_inode() {
    assert_rename(true, &[Overwrite, Rename, Fsync]);
    assert_rename(false, &[Overwrite, FsyncOf("b"), Rename, Fsync]);

    let mut lab = Disk::losing_all().start(0);
    lab.run(async |files| {
        keep(files, "new", b"").await;
        let wal = keep(files, "wal", b"old").await;
        files.write(&wal, Some(0), b"new".to_vec()).await.unwrap();
        let later = files.clone().at(simulator::LocalTime(6_000_000_000));
        rename(&later, "new", "renamed").await.unwrap();
        sync(&later, "wal").await;
    });
    lab.crash();
    assert_eq!(lab.read("wal").unwrap(), b"new");
    assert_eq!(lab.read("renamed"), None);
}

#[test]
fn a_new_file_is_saved_by_its_own_fdatasync() {
    let mut lab = Disk::losing_all().start(0);
    lab.run(async |files| {
        files.create_directory(ROOT, "data", 0o755).await.unwrap();
        let file = open(files, "data/log").await;
        files.sync(Extent::data_of(Entry::File(file))).await.unwrap();
    });
    lab.crash();
    assert_eq!(lab.read("data/log").unwrap(), b"");
}

#[test]
fn ext4_does_not_write_back_a_replacement_that_has_its_blocks() {
    let mut lab = Disk::losing_all().start(0);
    lab.run(async |files| {
        keep(files, "old", b"old").await;
        let draft = open(files, "draft").await;
        files.allocate(&draft, 0..3, false).await.unwrap();
        files.write(&draft, Some(0), b"new".to_vec()).await.unwrap();
        rename(files, "draft", "old").await.unwrap();
        sync(files, "/").await;
    });
    lab.crash();
    assert_eq!(lab.read("old").unwrap(), [0; 3]);
    assert!(!lab.world.has_applied(NODE, FileRule::ReplacedWithoutData));
}

#[test]
fn a_dependency_saves_no_rename_of_another_program() {
    let mut lab = Disk::losing_all().start(0);
    lab.run(async |files| {
        keep(files, "new", b"").await;
        files.create_directory(ROOT, "db", 0o755).await.unwrap();
        rename(files, "new", "renamed").await.unwrap();
        let spared = files.clone().spared(true);
        let log = append(&spared, "db/log", b"one two").await;
        spared.resize(&log, 3).await.unwrap();
    });
    lab.crash();
    assert_eq!(lab.read("db/log").unwrap(), b"one");
    assert_eq!(lab.read("renamed"), None);
}

/// Returns whether a time that is set on a synced file survives a power cut, after `then` has followed.
fn keeps_time(disk: Disk, then: impl AsyncFnOnce(&Files) + 'static) -> bool {
    const TIME: FileTime = FileTime::Set(std::time::Duration::from_secs(7));
    let mut lab = disk.start(0);
    lab.run(async |files| {
        let stamp = Entry::File(keep(files, "stamp", b"x").await);
        files.set_times(&stamp, None, Some(TIME));
        then(files).await;
    });
    lab.cut_power();
    lab.run(async |files| files.status(&Entry::File(open(files, "stamp").await)).modified == TIME)
}

#[test]
fn a_time_is_lost_unless_something_has_committed_it() {
    assert!(!keeps_time(Disk::losing_all(), async |_| {}));
    assert!(!keeps_time(Disk::losing_all(), async |files| _ = append(files, "other", b"y").await));
    assert!(keeps_time(Disk::losing_all(), async |files| sync(files, "stamp").await));
    assert!(keeps_time(Disk::losing_all(), async |files| _ = keep(files, "other", b"y").await));
}
