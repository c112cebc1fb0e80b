//! Where the errors of a disk arrive, and what damage does.

use crate::lab::{Disk, NODE, ROOT, append, keep, open, sync_file};
use simulator::{DiskFault, Duration, FaultAction, Ratio, Target};
use squall_fs::FileError::{Io, NoSpace};

const LONG: Duration = Duration::from_secs(100);

#[test]
fn a_failed_sync_is_reported_once_to_each_description_that_was_open() {
    let mut lab = Disk::losing_all().start(0);
    let [one, other] = lab.run(async |files| [keep(files, "log", b"").await, append(files, "log", b"x").await]);
    lab.fail_syncs();
    let first = one.clone();
    assert_eq!(lab.run(async move |files| sync_file(files, &first).await), Err(Io));
    let results = lab.run(async move |files| {
        let later = open(files, "log").await;
        let mut results = Vec::new();
        for file in [&one, &other, &other, &later] {
            results.push(sync_file(files, file).await);
        }
        results
    });
    assert_eq!(results, [Ok(()), Err(Io), Ok(()), Ok(())]);
    // The length stays, as on Linux, and no later sync has saved the byte.
    lab.crash();
    assert_eq!(lab.read("log").unwrap(), [0]);
}

#[test]
fn a_failed_sync_with_nothing_to_write_is_reported_only_to_its_caller() {
    let mut lab = Disk::losing_all().start(0);
    let [one, other] = lab.run(async |files| [keep(files, "log", b"x").await, open(files, "log").await]);
    lab.fail_syncs();
    assert_eq!(lab.run(async move |files| sync_file(files, &one).await), Err(Io));
    assert_eq!(lab.run(async move |files| sync_file(files, &other).await), Ok(()));
}

#[test]
fn a_phantom_is_readable_until_it_is_dropped_and_saved_only_if_its_page_is_written_again() {
    for (is_written_again, left) in [(false, 0), (true, 1)] {
        let mut lab = Disk::losing_all().with(|model| model.phantom = Ratio::ONE).start(0);
        let file = lab.run(async |files| {
            keep(files, "log", b"").await;
            append(files, "log", &[1; 1_000]).await
        });
        lab.fail_syncs();
        let failing = file.clone();
        assert_eq!(lab.run(async move |files| sync_file(files, &failing).await), Err(Io));
        assert_eq!(lab.read("log").unwrap(), [1; 1_000]);
        lab.run(async move |files| {
            let offset = if is_written_again { 2_000 } else { 5_000 };
            files.write(&file, Some(offset), vec![2]).await.unwrap();
            sync_file(files, &file).await.unwrap();
            files.drop_cache(&file).await.unwrap();
        });
        assert_eq!(lab.read("log").unwrap()[0], left);
    }
}

#[test]
fn a_full_disk_refuses_at_the_write_and_takes_what_has_room_or_was_freed() {
    let mut lab = Disk::default().start(0);
    let [log, reserved, old] = lab.run(async |files| {
        let reserved = open(files, "reserved").await;
        files.allocate(&reserved, 0..1 << 20, false).await.unwrap();
        [
            keep(files, "log", &[1; 4_000]).await,
            reserved,
            keep(files, "old", &[1; 8_192]).await,
        ]
    });
    lab.inject(DiskFault::Full { lasts: LONG });
    lab.run(async move |files| {
        assert_eq!(files.write(&log, None, vec![2; 200]).await, Ok(4_000..4_096));
        assert_eq!(files.write(&log, None, vec![2]).await, Err(NoSpace));
        assert_eq!(files.allocate(&log, 0..8_192, false).await, Err(NoSpace));
        assert_eq!(files.create_directory(ROOT, "new", 0o755).await, Err(NoSpace));
        assert_eq!(
            files.write(&reserved, Some(5_000), vec![2; 9_000]).await,
            Ok(5_000..14_000)
        );
        assert_eq!(sync_file(files, &log).await, Ok(()));

        files.resize(&old, 4_096).await.unwrap();
        assert_eq!(files.write(&log, None, vec![2; 5_000]).await, Ok(4_096..8_192));
        files.remove_file(ROOT, "old").await.unwrap();
        assert_eq!(files.write(&log, None, vec![2]).await, Err(NoSpace), "it is still open");
        drop(old);
        files.find_room().await.unwrap();
        assert_eq!(files.write(&log, None, vec![2]).await, Ok(8_192..8_193));
    });
}

#[test]
fn a_lying_sync_saves_nothing_and_counts_as_a_broken_promise() {
    let mut lab = Disk::losing_all().start(0);
    lab.run(async |files| keep(files, "log", b"old").await);
    lab.inject(DiskFault::Lie { lasts: LONG });
    lab.run(async |files| keep(files, "log", b" new").await);
    lab.crash();
    assert_eq!(lab.read("log").unwrap(), b"old");
    assert_eq!(lab.world.broken_promises(NODE), 1);
}

#[test]
fn damage_hits_only_what_a_later_write_vouches_for() {
    for fault in [
        DiskFault::Rot,
        DiskFault::RotTail,
        DiskFault::Unreadable,
        DiskFault::Misdirect,
    ] {
        let mut lab = Disk::default().start(0);
        let file = lab.run(async |files| keep(files, "log", &[1; 4_096]).await);
        lab.wait();
        lab.inject(fault);
        lab.run(async |files| keep(files, "log", &[2; 100]).await);
        assert_eq!(lab.world.broken_promises(NODE), 0, "{fault:?}");
        lab.wait();
        lab.inject(fault);
        lab.run(async |files| keep(files, "log", &[3; 100]).await);
        assert_eq!(lab.world.broken_promises(NODE), 1, "{fault:?}");
        let read = lab.run(async move |files| files.read(&file, 0, 4_096).await);
        assert_eq!(read.is_err(), fault == DiskFault::Unreadable);
        assert_ne!(read, Ok(vec![1; 4_096]), "{fault:?}");
    }
}

#[test]
fn a_file_that_is_written_once_decays_by_age_if_the_host_allows_it() {
    for fault in [DiskFault::Rot, DiskFault::RotTail, DiskFault::Unreadable] {
        let mut lab = Disk::default().start(0);
        lab.run(async |files| keep(files, "settings", &[1; 4_096]).await);
        lab.volume.let_new_files_decay();
        let file = lab.run(async |files| keep(files, "snapshot", &[2; 700]).await);
        lab.inject(fault);
        assert_eq!(lab.world.broken_promises(NODE), 0, "{fault:?} has hit young data");
        lab.wait();
        lab.inject(fault);
        assert_eq!(lab.world.broken_promises(NODE), 1, "{fault:?}");
        let read = lab.run(async move |files| files.read(&file, 0, 700).await);
        assert_ne!(read, Ok(vec![2; 700]), "{fault:?}");
        assert_eq!(lab.read("settings"), Some(vec![1; 4_096]));
    }
}

#[test]
fn decay_by_age_finds_the_only_old_sector_between_young_ones() {
    for fault in [DiskFault::Rot, DiskFault::RotTail, DiskFault::Unreadable] {
        let mut lab = Disk::default().start(0);
        lab.volume.let_new_files_decay();
        let file = lab.run(async |files| keep(files, "pages", &[1; 65_536]).await);
        lab.wait();
        let written = file.clone();
        lab.run(async move |files| {
            files.write(&written, Some(0), vec![2; 1_000]).await.unwrap();
            files.write(&written, Some(1_600), vec![2; 63_936]).await.unwrap();
            sync_file(files, &written).await.unwrap();
        });
        lab.inject(fault);
        assert_eq!(lab.world.broken_promises(NODE), 1, "{fault:?}");
        let young = lab.run(async move |files| {
            (
                files.read(&file, 0, 1_000).await,
                files.read(&file, 1_600, 63_936).await,
            )
        });
        assert_eq!(young, (Ok(vec![2; 1_000]), Ok(vec![2; 63_936])), "{fault:?}");
    }
}

#[test]
fn a_wipe_erases_all_files() {
    let mut lab = Disk::default().start(0);
    lab.run(async |files| keep(files, "log", b"old").await);
    lab.world.apply(FaultAction::Wipe {
        target: Target::Node(NODE),
        after: Duration::ZERO,
        retires: false,
    });
    assert_eq!(lab.read("log"), None);
    assert_eq!(lab.world.count_stored_bytes(NODE), 0);
}
