//! Checks the page cache against a reference of plain byte vectors, over arbitrary writes, syncs, kills and power cuts.

use super::*;
use crate::random::Ratio;
use proptest::prelude::*;

#[derive(Clone, Debug)]
enum Act {
    Write(u64, Vec<u8>),
    /// Discards this share of what is durable, in per cent.
    Discard(u64),
    Sync,
    FailedSync {
        leaves_phantoms: bool,
    },
    /// Kills the process during a sync, and starts the next.
    Kill {
        syncs_at_boot: bool,
    },
    DropCache,
    PowerCut,
}

/// What the disk holds, what the clean pages show, and the dirty pages, each as an act.
#[derive(Default)]
struct Reference {
    disk: Vec<u8>,
    clean: Vec<u8>,
    dirty: Vec<Act>,
}

/// Applies the first `len` bytes of a write, or a discard of the bytes before its offset.
fn apply(file: &mut Vec<u8>, act: &Act, len: usize) {
    match act {
        Act::Write(offset, bytes) => {
            let (start, end) = (*offset as usize, *offset as usize + len.min(bytes.len()));
            file.resize(file.len().max(end), 0);
            file[start..end].copy_from_slice(&bytes[..end - start]);
        }
        Act::Discard(end) => file[..*end as usize].fill(0),
        _ => unreachable!("only writes and discards are dirty"),
    }
}

impl Reference {
    fn overlay(&self, base: &[u8]) -> Vec<u8> {
        let mut file = base.to_vec();
        self.dirty.iter().for_each(|act| apply(&mut file, act, usize::MAX));
        file
    }

    fn sync(&mut self) {
        (self.disk, self.clean) = (self.overlay(&self.disk), self.overlay(&self.clean));
        self.dirty.clear();
    }

    /// Gives each dirty page the fate that the disk has drawn for it.
    fn lose(&mut self, fates: &[Fate], leaves_phantoms: bool) {
        assert_eq!(fates.len(), self.dirty.len());
        for (act, fate) in self.dirty.drain(..).zip(fates) {
            let survives = match fate {
                Fate::Kept => Some(usize::MAX),
                Fate::Torn(len) => Some(*len as usize),
                Fate::Lost => None,
            };
            if let Some(len) = survives {
                apply(&mut self.disk, &act, len);
                apply(&mut self.clean, &act, len);
            }
            if leaves_phantoms && matches!(act, Act::Write(..)) {
                apply(&mut self.clean, &act, usize::MAX);
            }
        }
    }
}

fn small_write() -> impl Strategy<Value = Act> {
    (0..200_u64, prop::collection::vec(1..=255_u8, 1..60)).prop_map(|(at, bytes)| Act::Write(at, bytes))
}

/// Writes on both sides of the size from which they have a block of their own. No two pages of one are equal.
fn write_of_pages() -> impl Strategy<Value = Act> {
    let pattern: Vec<u8> = (1..=251).cycle().take(21_000).collect();
    let len = prop_oneof![1..60_usize, 8_190..8_195_usize, 8_195..20_000_usize];
    (0..60_000_u64, len, 0..251_usize).prop_map(move |(at, len, skip)| Act::Write(at, pattern[skip..][..len].to_vec()))
}

fn acts(write: impl Strategy<Value = Act>) -> impl Strategy<Value = Vec<Act>> {
    let act = prop_oneof![
        8 => write,
        1 => (0..50_u64).prop_map(Act::Discard),
        2 => Just(Act::Sync),
        3 => any::<bool>().prop_map(|leaves_phantoms| Act::FailedSync { leaves_phantoms }),
        3 => any::<bool>().prop_map(|syncs_at_boot| Act::Kill { syncs_at_boot }),
        1 => Just(Act::DropCache),
        1 => Just(Act::PowerCut),
    ];
    prop::collection::vec(act, 1..40)
}

/// Does `act` to both.
fn perform(act: Act, disk: &mut Disk, reference: &mut Reference, stream: &mut Stream) {
    let config = DiskConfig {
        lost: Ratio::from_percent(40),
        torn: Ratio::from_percent(30),
        reorder: Ratio::from_percent(50),
        ..DiskConfig::default()
    };
    let mut fates = Vec::new();
    if matches!(act, Act::Sync | Act::FailedSync { .. } | Act::Kill { .. }) {
        disk.sync(SyncToken(1), 0, Time::ZERO, Duration::ZERO);
    }
    match act {
        Act::Write(offset, ref bytes) => {
            disk.write(offset, bytes, 0, Time::ZERO, 1 << 20).unwrap();
            reference.dirty.push(act);
        }
        Act::Discard(share) => {
            let end = reference.disk.len() as u64 * share / 100;
            disk.discard(end, 0);
            reference.dirty.push(Act::Discard(end));
        }
        Act::Sync => {
            disk.complete(&config, stream, Time::ZERO);
            reference.sync();
        }
        Act::FailedSync { leaves_phantoms } => {
            disk.fail(DiskError::Io, leaves_phantoms, &config, stream, |one| {
                fates.push(one.fate);
            });
            reference.lose(&fates, leaves_phantoms);
        }
        Act::Kill { syncs_at_boot } => {
            disk.kill();
            assert!(!disk.is_syncing());
            disk.inherit();
            let views = disk.build_views();
            let image = DiskImage::of_cache(&views);
            assert_eq!(image.read(0, usize::MAX), reference.overlay(&reference.clean));
            if syncs_at_boot {
                reference.sync();
                reference.clean = reference.disk.clone();
                assert_eq!(image.synced().read(0, usize::MAX), reference.disk);
                disk.sync_inherited(false);
                disk.drop_phantoms();
            }
            assert_eq!(views.is_sync_asked(), syncs_at_boot);
        }
        Act::DropCache => {
            disk.drop_phantoms();
            reference.clean = reference.disk.clone();
        }
        Act::PowerCut => {
            disk.drop_phantoms();
            disk.crash(&config, stream, |one| fates.push(one.fate));
            reference.lose(&fates, false);
            reference.clean = reference.disk.clone();
        }
    }
}

proptest! {
    #[test]
    fn reads_and_the_disk_agree_with_the_reference_after_every_act(
        seed: u64, acts in acts(small_write()), from in 0..250_usize,
    ) {
        let (mut disk, mut reference) = (Disk::default(), Reference::default());
        let mut stream = Stream::new(seed, "disk", 0);
        for act in acts {
            perform(act, &mut disk, &mut reference, &mut stream);
            let shown = reference.overlay(&reference.clean);
            prop_assert_eq!(&disk.image().read(0, usize::MAX), &reference.disk);
            prop_assert_eq!(&disk.read(0, usize::MAX), &shown);
            prop_assert_eq!(disk.read(from as u64, 30), shown.iter().copied().skip(from).take(30).collect::<Vec<_>>());
            prop_assert_eq!(disk.end(), shown.len() as u64);
            prop_assert_eq!(disk.broken_promises(), 0);
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn pages_that_share_a_large_write_agree_with_the_reference_and_leave_a_clone_alone(
        seed: u64, acts in acts(write_of_pages()),
    ) {
        let mut disk = Disk::default();
        let mut reference = Reference::default();
        let mut stream = Stream::new(seed, "disk", 0);
        for act in acts {
            let clone = disk.clone();
            let before = clone.read(0, usize::MAX);
            perform(act, &mut disk, &mut reference, &mut stream);
            prop_assert!(disk.image().read(0, usize::MAX) == reference.disk);
            prop_assert!(disk.read(0, usize::MAX) == reference.overlay(&reference.clean));
            prop_assert!(clone.read(0, usize::MAX) == before);
        }
    }
}
