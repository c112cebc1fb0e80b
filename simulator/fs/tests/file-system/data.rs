//! What a power cut leaves of one file, against a plain enumeration of what the rules allow.

use crate::lab::{Disk, NODE, append, keep, open, rename, sync, sync_file};
use proptest::prelude::*;
use simulator::internal::volume::FileRule;
use simulator::{Duration, FaultAction, Target};
use squall_fs::Extent;
use std::collections::BTreeSet;

const SECTOR: usize = 512;

#[derive(Clone, Copy, Debug)]
enum Step {
    Write { offset: usize, len: usize },
    Resize(usize),
    Sync,
}

use Step::{Resize, Sync, Write};

/// A state of the file in the page cache, and whether a resizing has led to it.
struct State {
    bytes: Vec<u8>,
    is_resized: bool,
}

/// Returns the state at the last sync, and each one since. Each write has bytes of its own.
fn list_states(steps: &[Step]) -> Vec<State> {
    let mut bytes = Vec::new();
    let mut states = vec![State {
        bytes: Vec::new(),
        is_resized: false,
    }];
    for (mark, step) in (1..).zip(steps) {
        match *step {
            Write { offset, len } => {
                bytes.resize(bytes.len().max(offset + len), 0);
                bytes[offset..offset + len].fill(mark);
            }
            Resize(len) => bytes.resize(len, 0),
            Sync => states.clear(),
        }
        states.push(State {
            bytes: bytes.clone(),
            is_resized: matches!(step, Resize(_)),
        });
    }
    states
}

/// Returns all contents that the file may have after a power cut.
fn list_allowed(steps: &[Step]) -> BTreeSet<Vec<u8>> {
    let states = list_states(steps);
    let mut allowed = BTreeSet::new();
    // The resizings survive in order. `kept` is the last that does, or the sync, and `lost` the first that does not.
    for kept in (0..states.len()).filter(|index| *index == 0 || states[*index].is_resized) {
        let lost = (kept + 1..states.len()).find(|index| states[*index].is_resized);
        let lost = lost.unwrap_or(states.len());
        let mut lengths: BTreeSet<usize> = states[kept..lost].iter().map(|state| state.bytes.len()).collect();
        let grown = states[kept].bytes.len()..states[lost - 1].bytes.len();
        lengths.extend(grown.filter(|len| len % SECTOR == 0));
        for len in lengths {
            let mut files = vec![Vec::new()];
            for start in (0..len).step_by(SECTOR) {
                let sectors = list_sectors(&states, kept, start, SECTOR.min(len - start));
                let longer = files
                    .iter()
                    .flat_map(|file| sectors.iter().map(|it| [&file[..], it].concat()));
                files = longer.collect();
            }
            allowed.extend(files);
        }
    }
    allowed
}

/// Returns what the first `len` bytes of a sector may hold: any state that it has had.
fn list_sectors(states: &[State], kept: usize, start: usize, len: usize) -> BTreeSet<Vec<u8>> {
    let mut sectors = BTreeSet::new();
    for (index, state) in states.iter().enumerate() {
        if index > kept && state.is_resized {
            // That truncation is lost, and with it the blocks that were written beyond it.
            if state.bytes.len() <= start {
                break;
            }
            continue;
        }
        let later = states[..=kept].iter().skip(index + 1).filter(|it| it.is_resized);
        let shortest = later.fold(state.bytes.len(), |least, it| least.min(it.bytes.len()));
        let byte = |offset: usize| if offset < shortest { state.bytes[offset] } else { 0 };
        sectors.insert((start..start + len).map(byte).collect());
    }
    sectors
}

fn crash_after(steps: &[Step], disk: Disk, seed: u64) -> Vec<u8> {
    let mut lab = disk.start(seed);
    let steps = steps.to_vec();
    lab.run(async move |files| {
        let file = keep(files, "file", b"").await;
        for (mark, step) in (1..).zip(steps) {
            match step {
                Write { offset, len } => _ = files.write(&file, Some(offset as u64), vec![mark; len]).await.unwrap(),
                Resize(len) => files.resize(&file, len as u64).await.unwrap(),
                Sync => sync_file(files, &file).await.unwrap(),
            }
        }
    });
    lab.crash();
    lab.read("file").unwrap()
}

/// Shows bytes as runs, such as `512×1 88×0`.
fn show(bytes: &[u8]) -> String {
    let runs = bytes.chunk_by(|one, other| one == other);
    runs.map(|run| format!("{}×{}", run.len(), run[0]))
        .collect::<Vec<_>>()
        .join(" ")
}

fn any_step() -> impl Strategy<Value = Step> {
    let place = || prop_oneof![0..3 * SECTOR, (0..4_usize).prop_map(|sector| sector * SECTOR)];
    prop_oneof![
        5 => (place(), 1..2 * SECTOR).prop_map(|(offset, len)| Write { offset, len }),
        2 => place().prop_map(Resize),
        1 => Just(Sync),
    ]
}

proptest! {
    #[test]
    fn a_power_cut_leaves_only_what_the_rules_allow(steps in prop::collection::vec(any_step(), 1..6), first: u32, strict: bool) {
        let allowed = list_allowed(&steps);
        let disk = Disk::doing_anything().with(|model| model.directory_sync = strict);
        for seed in u64::from(first)..u64::from(first) + 20 {
            let left = crash_after(&steps, disk, seed);
            prop_assert!(allowed.contains(&left), "seed {seed} leaves {}", show(&left));
        }
    }
}

#[test]
fn a_power_cut_leaves_each_state_that_the_rules_allow() {
    let write = |offset, len| Write { offset, len };
    let scripts: [&[Step]; 5] = [
        &[write(0, 1_536), Sync, write(0, 1_536)],
        &[write(0, 100), Sync, write(100, 1_000)],
        &[write(0, 600), Sync, write(500, 200), write(700, 10)],
        &[write(0, 1_024), Sync, write(0, 1), write(600, 1), write(8, 1)],
        &[write(0, 1_024), Sync, Resize(100), write(100, 500)],
    ];
    for steps in scripts {
        let mut unseen = list_allowed(steps);
        assert!(unseen.len() >= 6, "{steps:?}");
        for seed in 0..20_000 {
            unseen.remove(&crash_after(steps, Disk::doing_anything(), seed));
            if unseen.is_empty() {
                break;
            }
        }
        assert_eq!(Vec::from_iter(unseen.iter().map(|it| show(it))), [""; 0], "{steps:?}");
    }
}

#[test]
fn a_sector_tears_only_on_request() {
    let steps = [Write { offset: 0, len: 128 }, Sync, Write { offset: 0, len: 128 }];
    let count_torn = |disk: Disk| {
        let all = (0..50).map(|seed| crash_after(&steps, disk, seed));
        all.filter(|left| left[0] != left[127]).count()
    };
    assert_eq!(count_torn(Disk::doing_anything()), 0);
    assert!(count_torn(Disk::doing_anything().with(|model| model.tear_sectors = true)) > 10);
}

#[test]
fn with_safe_append_a_log_is_always_a_prefix() {
    let write = |offset, len| Write { offset, len };
    let steps = [
        write(0, 100),
        Sync,
        write(100, 1_000),
        write(1_100, 50),
        write(1_150, 2_000),
    ];
    let whole = list_states(&steps).pop().unwrap().bytes;
    let is_prefix = |disk, seed| {
        let left = crash_after(&steps, disk, seed);
        left.len() >= 100 && whole.starts_with(&left)
    };
    let safe = Disk::doing_anything().with(|model| model.safe_append = true);
    assert!((0..300).all(|seed| is_prefix(safe, seed)));
    assert!(!(0..20).all(|seed| is_prefix(Disk::doing_anything(), seed)));
}

#[test]
fn a_sync_covers_no_other_file_and_shortening_is_none() {
    let mut lab = Disk::losing_all().needing_directory_syncs().start(0);
    lab.run(async |files| {
        let cut = keep(files, "cut", b"old").await;
        keep(files, "other", b"old").await;
        files.write(&cut, Some(0), b"new".to_vec()).await.unwrap();
        files.resize(&cut, 2).await.unwrap();
        append(files, "other", b" and new").await;
        sync(files, "other").await;
        sync(files, "/").await;
    });
    lab.crash();
    assert_eq!(lab.read("cut").unwrap(), b"old");
    assert_eq!(lab.read("other").unwrap(), b"old and new");
    assert!(lab.world.has_applied(NODE, FileRule::OwnSync));
}

#[test]
fn a_sync_of_a_range_covers_its_pages_and_sync_file_range_none_unless_set() {
    let read_marks = |disk: Disk, extent: fn(squall_fs::Handle, std::ops::Range<u64>) -> Extent| {
        let mut lab = disk.start(0);
        lab.run(async move |files| {
            let file = keep(files, "file", &[0; 8_192]).await;
            for offset in [0, 5_000, 8_192] {
                files.write(&file, Some(offset), vec![1]).await.unwrap();
            }
            files.sync(extent(file, 6_000..8_193)).await.unwrap();
        });
        lab.crash();
        let left = lab.read("file").unwrap();
        let marks = [0, 5_000, 8_192].map(|offset| left.get(offset) == Some(&1));
        (marks, lab.world.has_applied(NODE, FileRule::RangeSync))
    };
    let disk = Disk::losing_all();
    assert_eq!(read_marks(disk, Extent::Part), ([false, true, true], false));
    assert_eq!(read_marks(disk, Extent::WriteOut), ([false; 3], true));
    let safe = disk.with(|model| model.safe_append = true);
    assert_eq!(read_marks(safe, Extent::Part), ([true; 3], false));
    let trusted = disk.with(|model| model.range_sync = true);
    assert_eq!(read_marks(trusted, Extent::WriteOut), ([false, true, true], false));
}

#[test]
fn a_rename_saves_no_data_unless_it_replaces_a_file_as_on_ext4() {
    let read_renamed = |disk: Disk, target: &'static str| {
        let mut lab = disk.start(0);
        lab.run(async move |files| {
            keep(files, "old", b"old").await;
            let draft = keep(files, "draft", b"").await;
            files.write(&draft, None, b"new".to_vec()).await.unwrap();
            rename(files, "draft", target).await.unwrap();
            sync(files, "/").await;
        });
        lab.crash();
        let has_applied = lab.world.has_applied(NODE, FileRule::ReplacedWithoutData);
        (lab.read(target).unwrap(), has_applied)
    };
    let disk = Disk::losing_all();
    assert_eq!(read_renamed(disk, "old"), (Vec::new(), true));
    let ext4 = disk.with(|model| model.safe_replace = true);
    assert_eq!(read_renamed(ext4, "old"), (b"new".to_vec(), false));
    assert_eq!(read_renamed(ext4, "fresh"), (Vec::new(), false));
}

#[test]
fn a_crash_interrupts_a_write_only_between_pages() {
    for (part, left) in [(0, 0), (1, 4_096), (500_000, 8_192), (990_000, 10_000)] {
        let mut lab = Disk::default().start(0);
        lab.run(async |files| keep(files, "file", b"").await);
        lab.world.apply(FaultAction::CrashAtDisk {
            target: Target::Node(NODE),
            skip: 0,
            part,
            restart_after: Some(Duration::ZERO),
        });
        let write = async |files: &_| _ = append(files, "file", &[1; 10_000]).await;
        assert_eq!(lab.try_run(write), None);
        assert_eq!(lab.read("file").unwrap().len(), left);
    }
}

#[test]
fn a_killed_process_leaves_its_writes_for_the_next_to_sync() {
    let mut lab = Disk::losing_all()
        .with(|model| model.kill = simulator::Ratio::ONE)
        .start(0);
    lab.run(async |files| _ = append(files, "log", b"one").await);
    lab.crash();
    assert_eq!(lab.read("log").unwrap(), b"one");
    lab.run(async |files| {
        sync_file(files, &open(files, "log").await).await.unwrap();
        append(files, "log", b" two").await;
    });
    lab.cut_power();
    assert_eq!(lab.read("log").unwrap(), b"one");
}
