//! Large files cost the pages that were written, and too many of those halt the world.

use crate::lab::{Disk, ROOT, append, keep, open, sync_file};
use simulator::Halt;
use squall_fs::{Entry, FILE_BYTES_MAX, FileError};

const MIB: u64 = 1 << 20;

#[test]
fn holes_reserved_room_and_zeros_take_no_memory() {
    let mut lab = Disk::losing_all().start(0);
    let file = lab.run(async |files| {
        let file = keep(files, "large", &vec![0; 8 << 20]).await;
        files.allocate(&file, 0..8 << 30, false).await.unwrap();
        files.write(&file, Some(1 << 40), b"far".to_vec()).await.unwrap();
        sync_file(files, &file).await.unwrap();
        assert_eq!(files.resize(&file, FILE_BYTES_MAX + 1).await, Err(FileError::TooLarge));
        file
    });
    lab.crash();
    let status = lab.files.status(&Entry::File(file.clone()));
    assert_eq!((status.len, status.allocated), ((1 << 40) + 3, (8 << 30) + 4_096));
    assert_eq!(lab.files.find_data(&file, 8 << 30), Some(1 << 40..(1 << 40) + 3));
    assert!(lab.world.count_held_bytes() < 20_000);
}

#[test]
fn what_is_overwritten_or_removed_without_a_sync_takes_bounded_memory() {
    let mut lab = Disk::losing_all().needing_directory_syncs().start(0);
    lab.world.limit_volumes(300 * MIB);
    lab.run(async |files| {
        let file = open(files, "overwritten").await;
        for _ in 0..100 {
            files.write(&file, Some(0), vec![1; 4 << 20]).await.unwrap();
            append(files, "temporary", &vec![1; 4 << 20]).await;
            files.remove_file(ROOT, "temporary").await.unwrap();
        }
    });
    assert_eq!(lab.world.halted(), None);
}

#[test]
fn the_world_halts_within_the_event_that_writes_too_much() {
    let mut lab = Disk::default().start(0);
    lab.world.limit_volumes(10 * MIB);
    let endless = async |files: &_| {
        loop {
            append(files, "log", &vec![1; 1 << 20]).await;
        }
    };
    assert_eq!(lab.try_run(endless), None::<()>);
    assert!(matches!(lab.world.halted(), Some(Halt::DiskFull { end, .. }) if end < 14 * MIB));
}
