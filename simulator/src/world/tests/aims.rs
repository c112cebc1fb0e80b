//! Lies and decay that are aimed at a file and a region.

use super::*;
use crate::disk::FileRegion;

const NODE: NodeId = NodeId(0);
const LOG: FileId = FileId(1);

fn strike(world: &mut Scripted, fault: DiskFault, file: FileId, region: Option<FileRegion>) -> Step {
    let aim = FaultAim {
        file: Some(file),
        region,
        ..FaultAim::default()
    };
    let target = Target::Node(NODE);
    world.apply(FaultAction::Disk { target, fault }.with_aim(aim))
}

/// Returns a world with two files whose first 2,000 bytes, all zero, have settled.
fn settle(seed: u64) -> Scripted {
    let fill = |offset, len| {
        let write = |file| [Op::WriteTo(file, offset, vec![0; len]), Op::SyncOf(file, 1)];
        [write(FileId::MAIN), write(LOG)].concat()
    };
    let mut world = world(config(seed), 1, &[(1, 0, &fill(0, 2_000)), (2_000, 0, &fill(2_000, 1))]);
    world.run_until(at(2_100));
    world
}

#[test]
fn aimed_bits_flip_in_their_file_and_region_and_nowhere_else() {
    let share = FileRegion::Share {
        start: Ratio::from_percent(50),
        end: Ratio::from_percent(60),
    };
    for (region, bytes) in [
        (FileRegion::Bytes { start: 100, end: 103 }, 100..103),
        (share, 1_000..1_200),
    ] {
        for seed in 0..20 {
            let mut world = settle(seed);
            let fault = [DiskFault::Rot, DiskFault::RotTail][seed as usize % 2];
            strike(&mut world, fault, LOG, Some(region));
            let find_flips = |file| {
                let held = world.file(NODE, file).unwrap().to_vec();
                (0..held.len()).filter(|at| held[*at] != 0).collect::<Vec<_>>()
            };
            let flips = find_flips(LOG);
            assert!(
                !flips.is_empty() && flips.iter().all(|at| bytes.contains(at)),
                "{flips:?}"
            );
            assert!(find_flips(FileId::MAIN).is_empty());
        }
    }
}

#[test]
fn decay_is_skipped_and_not_counted_if_its_file_or_region_is_not_there() {
    let beyond = FileRegion::Bytes {
        start: 5_000,
        end: 6_000,
    };
    let mut world = settle(1);
    for fault in [DiskFault::Rot, DiskFault::RotTail, DiskFault::Unreadable] {
        for (file, region) in [(FileId(9), None), (LOG, Some(beyond))] {
            let reason = SkipReason::NothingSettled;
            assert_eq!(
                strike(&mut world, fault, file, region).kind,
                StepKind::Skipped { reason }
            );
        }
    }
    assert!(world.exposure().is_zero());
}

#[test]
fn an_aimed_lie_spares_other_files_and_regions_and_ends_when_the_disk_is_mended() {
    let head = Some(FileRegion::Bytes { start: 0, end: 4 });
    for (offset, region, is_mended, is_lost) in [
        (0, None, false, true),
        (3, head, false, true),
        (4, head, false, false),
        (0, None, true, false),
    ] {
        let write = |file| [Op::WriteTo(file, offset, vec![1]), Op::SyncOf(file, 1)];
        let mut config = config(1);
        plan(&mut config, 10, crash(0, Some(ms(1))));
        let mut world = world(config, 1, &[(5, 0, &[write(FileId::MAIN), write(LOG)].concat())]);
        strike(&mut world, DiskFault::Lie { lasts: ms(50) }, LOG, region);
        if is_mended {
            assert_eq!(
                world.apply(FaultAction::MendDisk { node: NODE }).kind,
                StepKind::DiskMended
            );
        }
        world.run_until(at(20));
        assert_eq!(world.disk(NODE).read(offset, 1), [1]);
        assert_eq!(world.file(NODE, LOG).is_none(), is_lost);
        assert_eq!(world.exposure().count(FaultClass::LyingSync), u64::from(is_lost));
    }
}
