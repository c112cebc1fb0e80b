//! Multiple files: each is synced separately, writes to different files are unordered, and renames are atomic.

use super::*;
use crate::latency::Latency;

const LOG: FileId = FileId(1);
const SNAPSHOT: FileId = FileId(2);
const DRAFT: FileId = FileId(3);

type Found = Vec<(FileId, Vec<u8>)>;

fn write(file: FileId, byte: u8) -> Op {
    Op::WriteTo(file, 0, vec![byte; 4])
}

/// Returns the additional files that node 0 finds after running `ops`, one per millisecond, and crashing.
fn after_a_crash(mut config: WorldConfig, ops: &[Op]) -> (Found, Scripted) {
    let ops: Vec<[Op; 1]> = ops.iter().cloned().map(|op| [op]).collect();
    let script: Vec<(u64, u16, &[Op])> = (1..).zip(&ops).map(|(time, op)| (time, 0, &op[..])).collect();
    plan(&mut config, 100, crash(0, Some(ms(5))));
    let mut world = world(config, 1, &script);
    world.run_until(at(200));
    (world.process(NodeId(0)).unwrap().found.clone(), world)
}

/// Returns the distinct results over many seeds, with volatile changes lost half of the time.
fn found_under_many_seeds(ops: &[Op]) -> Vec<Found> {
    let one = |seed| {
        let mut config = config(seed);
        config.disk.lost = Ratio::from_percent(50);
        after_a_crash(config, ops).0
    };
    let mut all: Vec<Found> = (0..100).map(one).collect();
    all.sort_unstable();
    all.dedup();
    all
}

#[test]
fn a_sync_vouches_for_its_own_file_and_for_no_other() {
    let ops = [
        write(LOG, 1),
        write(SNAPSHOT, 2),
        Op::Write(0, vec![3]),
        Op::SyncOf(SNAPSHOT, 7),
    ];
    let (found, world) = after_a_crash(config(1), &ops);
    assert_eq!(found, [(SNAPSHOT, vec![2; 4])]);
    assert!(world.process(NodeId(0)).unwrap().booted_from.is_empty());
    assert_eq!(world.file(NodeId(0), SNAPSHOT).unwrap().to_vec(), [2; 4]);
    assert!(world.file(NodeId(0), LOG).is_none());
    assert_eq!(world.exposure().count(FaultClass::LostWrite), 2);
    let (found, world) = after_a_crash(config(1), &[write(LOG, 1), Op::Write(0, vec![3]), Op::Sync(7)]);
    assert_eq!(
        (found, world.process(NodeId(0)).unwrap().booted_from.clone()),
        (vec![], vec![3])
    );
}

#[test]
fn no_order_holds_between_files_that_were_not_synced() {
    let found = found_under_many_seeds(&[write(LOG, 1), write(SNAPSHOT, 2)]);
    let (log, snapshot) = ((LOG, vec![1; 4]), (SNAPSHOT, vec![2; 4]));
    assert_eq!(
        found,
        [vec![], vec![log.clone()], vec![log, snapshot.clone()], vec![snapshot]]
    );
}

#[test]
fn a_file_takes_the_place_of_another_whole_or_not_at_all() {
    let swap = [
        write(SNAPSHOT, 1),
        Op::SyncOf(SNAPSHOT, 1),
        write(DRAFT, 2),
        Op::SyncOf(DRAFT, 2),
        Op::Rename(DRAFT, Some(SNAPSHOT)),
    ];
    let (old, new) = ((SNAPSHOT, vec![1; 4]), (SNAPSHOT, vec![2; 4]));
    assert_eq!(
        found_under_many_seeds(&swap),
        [vec![old, (DRAFT, vec![2; 4])], vec![new.clone()]]
    );
    // Any sync that comes after it makes it durable.
    for sync in [Op::SyncOf(SNAPSHOT, 3), Op::Sync(3)] {
        let synced: Vec<Op> = swap.iter().cloned().chain([sync]).collect();
        assert_eq!(found_under_many_seeds(&synced), [vec![new.clone()]]);
    }
}

#[test]
fn a_name_may_be_kept_of_a_file_whose_writes_were_not_synced() {
    let careless = [
        write(SNAPSHOT, 1),
        Op::SyncOf(SNAPSHOT, 1),
        write(DRAFT, 2),
        Op::Rename(DRAFT, Some(SNAPSHOT)),
    ];
    let found = found_under_many_seeds(&careless);
    assert!(
        found.contains(&vec![]),
        "neither the old snapshot nor the new one: {found:?}"
    );
}

#[test]
fn a_file_that_was_removed_comes_back_unless_that_was_synced() {
    let removed = [write(LOG, 1), Op::SyncOf(LOG, 1), Op::Rename(LOG, None)];
    assert_eq!(found_under_many_seeds(&removed), [vec![], vec![(LOG, vec![1; 4])]]);
    let synced: Vec<Op> = removed.iter().cloned().chain([Op::Sync(2)]).collect();
    assert_eq!(found_under_many_seeds(&synced), [vec![]]);
}

#[test]
fn what_is_wrong_with_a_disk_is_wrong_with_all_its_files() {
    let mut config = config(1);
    plan(&mut config, 5, disk_fault(DiskFault::Stall { lasts: ms(20) }));
    plan(&mut config, 50, disk_fault(DiskFault::Error { lasts: ms(20) }));
    let (log, both) = (
        [write(LOG, 1)],
        [Op::SyncOf(LOG, 1), Op::Sync(2), Op::SyncOf(SNAPSHOT, 3)],
    );
    let mut world = world(config, 1, &[(1, 0, &log), (10, 0, &both), (60, 0, &both)]);
    world.run_until(at(100));
    let told = seen(&world, 0).iter().filter(|(_, seen)| !matches!(seen, Seen::Told));
    let told: Vec<(u64, Seen)> = told.map(|(when, seen)| (when.0 / 1_000_000, *seen)).collect();
    // Stalled syncs resume file by file, starting with the main file.
    let freed = [2, 1, 3].map(|token| (25, Seen::Sync(token)));
    let failed = [1, 2, 3].map(|token| (60, Seen::SyncFailed(token, DiskError::Io)));
    assert_eq!(told, [freed, failed].concat());
}

#[test]
fn every_file_may_decay() {
    let struck = |seed| {
        let mut config = config(seed);
        config.disk.settle_age = ms(10);
        plan(&mut config, 80, disk_fault(DiskFault::Rot));
        let of = |file| [Op::WriteTo(file, 0, vec![0; 600]), Op::SyncOf(file, 1)];
        let again = |file| [Op::WriteTo(file, 600, vec![0; 4]), Op::SyncOf(file, 2)];
        let files = [FileId::MAIN, LOG];
        let ops = files
            .iter()
            .map(|file| of(*file))
            .chain(files.iter().map(|file| again(*file)));
        let (found, world) = after_a_crash(config, &ops.flatten().collect::<Vec<_>>());
        let is_whole = |bytes: &[u8]| bytes.iter().all(|byte| *byte == 0);
        assert_eq!(world.broken_promises(NodeId(0)), 1);
        [
            is_whole(&world.process(NodeId(0)).unwrap().booted_from),
            is_whole(&found[0].1),
        ]
    };
    let all: Vec<[bool; 2]> = (0..20).map(struck).collect();
    assert!(all.contains(&[true, false]) && all.contains(&[false, true]), "{all:?}");
}

#[test]
fn an_empty_disk_has_no_files_and_one_that_was_wiped_neither() {
    let mut config = config(1);
    config.disk.sync = Latency::default();
    plan(
        &mut config,
        50,
        FaultAction::Wipe {
            target: Target::Node(NodeId(0)),
            after: ms(1),
            retires: false,
        },
    );
    let (found, world) = after_a_crash(config, &[write(LOG, 1), Op::SyncOf(LOG, 1)]);
    assert_eq!(found, []);
    assert_eq!(world.exposure().count(FaultClass::Wipe), 1);
}

#[test]
#[should_panic(expected = "keeps its name")]
fn the_main_file_keeps_its_name() {
    after_a_crash(config(1), &[write(LOG, 1), Op::Rename(LOG, Some(FileId::MAIN))]);
}
