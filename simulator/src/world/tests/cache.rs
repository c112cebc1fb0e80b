//! The disk model: killed processes, writes that stay readable after a failed sync, and the directory.

use super::*;
use crate::decision::DecisionSource;
use crate::disk::DiskEffect;

const NODE: NodeId = NodeId(0);
const LOG: FileId = FileId(1);
const DRAFT: FileId = FileId(2);

const KILLS: DiskModel = DiskModel {
    kill: Ratio::ONE,
    phantom: Ratio::ONE,
    directory_sync: true,
    tear_sectors: false,
    safe_append: false,
    range_sync: false,
    safe_replace: false,
    ordered_listings: false,
};

fn start(config: WorldConfig, model: DiskModel, syncs_at_boot: bool, script: &[(u64, u16, &[Op])]) -> Scripted {
    let setup = Setup {
        ops: syncs_at_boot.then_some(Op::SyncAtBoot).into_iter().collect(),
        ..Setup::default()
    };
    World::with_disk_model(config, model, vec![setup], vec![ScriptedClient::new(script)], None).unwrap()
}

/// Crashes the node at this time, and returns its next process. Whatever a power cut can take, it takes.
fn restart(world: &mut Scripted, millis: u64, cuts_power: bool) -> Probe {
    world.run_until(at(millis));
    let aim = FaultAim {
        cuts_power,
        ..FaultAim::default()
    };
    world.apply(crash(0, Some(ms(1))).with_aim(aim));
    world.run_until(at(millis + 2));
    world.process(NODE).unwrap().clone()
}

fn count_effects(world: &Scripted) -> Vec<(&'static str, u64)> {
    let count = |effect: &DiskEffect| (effect.name(), world.count_disk_effect(NODE, *effect));
    DiskEffect::ALL
        .iter()
        .map(count)
        .filter(|(_, count)| *count > 0)
        .collect()
}

#[test]
fn a_killed_process_leaves_its_writes_to_the_next_until_the_power_is_cut() {
    let ops = [Op::Write(0, vec![1]), Op::Sync(1), Op::Write(1, vec![2])];
    let mut world = start(config(1), KILLS, false, &[(1, 0, &ops)]);
    assert_eq!(restart(&mut world, 10, false).booted_from, [1, 2]);
    assert_eq!(world.disk(NODE).to_vec(), [1]);
    assert_eq!(count_effects(&world), [("restarted-from-cache", 1)]);
    assert_eq!(restart(&mut world, 20, true).booted_from, [1]);
    assert_eq!(
        count_effects(&world),
        [("restarted-from-cache", 1), ("cached-data-lost", 1)]
    );
    assert_eq!(world.broken_promises(NODE), 0);
}

#[test]
fn a_sync_at_boot_or_later_saves_what_the_killed_process_left() {
    let write = [Op::Write(0, vec![1])];
    for (syncs_at_boot, later) in [(true, &[][..]), (false, &[Op::Sync(1)][..])] {
        let mut world = start(config(1), KILLS, syncs_at_boot, &[(1, 0, &write), (15, 0, later)]);
        assert_eq!(restart(&mut world, 10, false).booted_from, [1]);
        assert_eq!(restart(&mut world, 20, true).booted_from, [1]);
        assert_eq!(count_effects(&world), [("restarted-from-cache", 1)]);
    }
}

#[test]
fn a_kill_with_nothing_unsynced_has_no_effect_and_a_sync_at_boot_no_event() {
    let ops = [Op::Write(0, vec![1]), Op::Sync(1)];
    let digests = [false, true].map(|syncs_at_boot| {
        let mut world = start(config(1), KILLS, syncs_at_boot, &[(1, 0, &ops)]);
        restart(&mut world, 10, false);
        assert_eq!(count_effects(&world), []);
        (world.digest(), world.last_event())
    });
    assert_eq!(digests[0], digests[1]);
}

#[test]
fn a_node_that_is_down_can_still_lose_its_power_or_its_disk() {
    let wipe = FaultAction::Wipe {
        target: Target::Node(NODE),
        after: ms(1),
        retires: false,
    };
    for (action, cuts_power, left) in [
        (crash(0, None), false, &[1][..]),
        (crash(0, None), true, &[]),
        (wipe, false, &[]),
    ] {
        let mut config = config(1);
        plan(&mut config, 10, crash(0, Some(ms(10))));
        plan(&mut config, 15, action);
        let mut world = start(config, KILLS, false, &[(1, 0, &[Op::Write(0, vec![1])])]);
        let aim = FaultAim {
            cuts_power,
            ..FaultAim::default()
        };
        world.aim_planned(1, aim);
        world.run_until(at(30));
        assert_eq!(world.process(NODE).unwrap().booted_from, left);
    }
}

#[test]
fn a_write_that_found_no_space_is_not_in_the_cache() {
    let mut config = config(1);
    plan(&mut config, 2, disk_fault(DiskFault::Full { lasts: ms(2) }));
    let writes = [0, 1, 2].map(|offset| [Op::Write(offset, vec![7])]);
    let script = [(1, 0, &writes[0][..]), (3, 0, &writes[1]), (5, 0, &writes[2])];
    assert_eq!(
        restart(&mut start(config, KILLS, true, &script), 10, false).booted_from,
        [7]
    );
}

#[test]
fn a_lying_disk_lies_about_the_sync_at_boot() {
    let mut config = config(1);
    plan(&mut config, 2, disk_fault(DiskFault::Lie { lasts: ms(15) }));
    let mut world = start(config, KILLS, true, &[(1, 0, &[Op::Write(0, vec![1])])]);
    assert_eq!(restart(&mut world, 10, false).booted_from, [1]);
    assert_eq!(restart(&mut world, 20, true).booted_from, [0_u8; 0]);
    assert_eq!(
        (
            world.broken_promises(NODE),
            world.exposure().count(FaultClass::LyingSync)
        ),
        (1, 1)
    );
}

/// Returns a world in which the sync of a write to each of two files fails, after which the process does `then`.
fn fail_syncs(syncs_at_boot: bool, then: &[Op]) -> Scripted {
    let mut config = config(1);
    plan(&mut config, 2, disk_fault(DiskFault::Error { lasts: ms(2) }));
    let create = [Op::SyncOf(LOG, 1), Op::SyncDirectory(2)];
    let fail = [
        Op::Write(0, vec![1]),
        Op::Sync(3),
        Op::WriteTo(LOG, 0, vec![2]),
        Op::SyncOf(LOG, 4),
    ];
    start(
        config,
        KILLS,
        syncs_at_boot,
        &[(1, 0, &create), (3, 0, &fail), (5, 0, then)],
    )
}

#[test]
fn after_a_failed_sync_reads_show_what_no_later_sync_saves() {
    let mut world = fail_syncs(false, &[Op::Sync(5), Op::SyncOf(LOG, 6), Op::Restart(ms(1))]);
    world.run_until(at(10));
    let second = world.process(NODE).unwrap();
    assert_eq!((&second.booted_from, &second.found), (&vec![1], &vec![(LOG, vec![2])]));
    let third = restart(&mut world, 20, true);
    assert_eq!((third.booted_from, third.found), (vec![], vec![(LOG, vec![])]));
    let effects = [
        ("restarted-from-cache", 1),
        ("cached-data-lost", 2),
        ("phantom-write", 2),
    ];
    assert_eq!(count_effects(&world), effects);
}

#[test]
fn phantoms_go_with_the_cache_or_become_real_when_they_are_written_again() {
    let next = restart(&mut fail_syncs(true, &[Op::DropCache(LOG)]), 10, false);
    assert_eq!((next.booted_from, next.found), (vec![], vec![(LOG, vec![])]));
    let next = restart(&mut fail_syncs(false, &[Op::Write(0, vec![1]), Op::Sync(5)]), 10, true);
    assert_eq!(next.booted_from, [1]);
}

#[test]
fn only_a_sync_of_the_directory_makes_names_durable() {
    let create = [Op::WriteTo(DRAFT, 0, vec![1]), Op::SyncOf(DRAFT, 1)];
    let (rename, remove) = (Op::Rename(DRAFT, Some(LOG)), Op::Rename(DRAFT, None));
    let (directory, others) = (Op::SyncDirectory(2), Op::Sync(3));
    let cases = [
        (vec![others.clone()], None, 1),
        (vec![directory.clone()], Some(DRAFT), 0),
        (
            vec![directory.clone(), rename.clone(), Op::SyncOf(LOG, 4)],
            Some(DRAFT),
            1,
        ),
        (vec![rename, directory.clone()], Some(LOG), 0),
        (vec![directory.clone(), remove.clone(), others], Some(DRAFT), 1),
        (vec![directory.clone(), remove, directory], None, 0),
    ];
    for (ops, survivor, lost) in cases {
        let mut world = start(config(1), KILLS, false, &[(1, 0, &create), (2, 0, &ops)]);
        world.run_until(at(5));
        let before: Vec<bool> = [LOG, DRAFT].map(|file| world.file(NODE, file).is_some()).into();
        restart(&mut world, 10, false);
        let after_kill: Vec<bool> = [LOG, DRAFT].map(|file| world.file(NODE, file).is_some()).into();
        assert_eq!(before, after_kill, "{ops:?}");
        let expected: Vec<_> = survivor.map(|file| (file, vec![1])).into_iter().collect();
        assert_eq!(restart(&mut world, 20, true).found, expected, "{ops:?}");
        assert_eq!(world.count_disk_effect(NODE, DiskEffect::NameLost), lost, "{ops:?}");
    }
}

#[test]
fn a_sync_of_the_directory_stalls_and_fails_like_any_other() {
    let mut config = config(1);
    plan(&mut config, 2, disk_fault(DiskFault::Stall { lasts: ms(3) }));
    plan(&mut config, 4, disk_fault(DiskFault::Error { lasts: ms(3) }));
    let create = [Op::WriteTo(LOG, 0, vec![1]), Op::SyncOf(LOG, 1)];
    let mut world = start(
        config,
        KILLS,
        false,
        &[(1, 0, &create), (3, 0, &[Op::SyncDirectory(2)])],
    );
    world.run_until(at(9));
    let failure = (LocalTime(at(5).0), Seen::SyncFailed(2, DiskError::Io));
    assert_eq!(seen(&world, 0).last(), Some(&failure));
    assert_eq!(restart(&mut world, 10, true).found, []);
}

#[test]
fn the_applied_faults_and_the_decisions_replay_a_run_without_its_aims() {
    let half = Ratio::from_percent(50);
    let model = DiskModel {
        kill: half,
        phantom: half,
        ..KILLS
    };
    let babble = |config| {
        let setup = Setup {
            ops: vec![Op::Babble],
            ..Setup::default()
        };
        World::with_disk_model(config, model, vec![setup], vec![ScriptedClient::new(&[])], None).unwrap()
    };
    let mut first = config(7);
    (first.chance, first.disk.error, first.disk.lost) = (DecisionSource::Recorded, Ratio::from_percent(30), half);
    first.disk.settle_age = ms(1);
    let mut second = first.clone();
    for round in 1..=20 {
        plan(&mut first, 50 * round - 9, disk_fault(DiskFault::Rot));
        plan(&mut first, 50 * round, crash(0, Some(ms(5))));
    }
    let mut world = babble(first);
    let aim = FaultAim {
        file: Some(FileId::MAIN),
        region: Some(crate::disk::FileRegion::Bytes {
            start: 1_024,
            end: 4_000,
        }),
        cuts_power: true,
        ..FaultAim::default()
    };
    (0..40).step_by(3).for_each(|index| world.aim_planned(index, aim));
    world.run_until(at(1_100));
    assert_eq!(count_effects(&world).len(), DiskEffect::ALL.len());
    assert!(world.exposure().count(FaultClass::BitRot) > 0);
    second.plan = world.applied().iter().map(|applied| applied.fault.clone()).collect();
    (second.seed, second.chance) = (8, DecisionSource::Given(world.decisions().into()));
    let mut replay = babble(second);
    replay.run_until(at(1_100));
    assert_eq!(
        (replay.digest(), count_effects(&replay)),
        (world.digest(), count_effects(&world))
    );
}
