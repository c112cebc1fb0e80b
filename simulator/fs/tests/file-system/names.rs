//! What a power cut leaves of names, against a plain enumeration of what the rules allow.

use crate::lab::{Disk, Lab, NODE, ROOT, append, keep, open, rename, sync};
use proptest::prelude::*;
use simulator::internal::volume::FileRule;
use squall_fs::{Directory, Entry, Extent, Files, Renaming};
use std::collections::{BTreeMap, BTreeSet};

/// At first, `a/x` is a file.
const PATHS: [&str; 4] = ["a/x", "a/y", "b/x", "b/y"];

/// With indexes into `PATHS`.
#[derive(Clone, Copy, Debug)]
enum Step {
    Create(usize),
    Remove(usize),
    Rename(usize, usize),
    Link(usize, usize),
    SyncDirectoryOf(usize),
}

/// Each name's inode.
type Names = BTreeMap<usize, u32>;

/// What a step has done: the names that it has changed, each with what it then stood for.
#[derive(Debug)]
struct Done {
    changed: Vec<(usize, Option<u32>)>,
    /// The directory.
    synced: Option<usize>,
}

fn read_names(files: &Files) -> Names {
    let find = |index: usize| Some((index, files.find(ROOT, PATHS[index], false).ok()?.inode()));
    (0..PATHS.len()).filter_map(find).collect()
}

/// Returns the names at first, what the steps have done, and the names after a power cut. A step may fail.
fn crash_after(steps: &[Step], disk: Disk, seed: u64) -> (Names, Vec<Done>, Names) {
    let mut lab = disk.start(seed);
    let steps = steps.to_vec();
    let (first, done) = lab.run(async move |files| {
        for directory in ["a", "b"] {
            files.create_directory(ROOT, directory, 0o755).await.unwrap();
        }
        keep(files, PATHS[0], b"").await;
        let first = read_names(files);
        let mut done = Vec::new();
        for step in steps {
            let before = read_names(files);
            let synced = carry_out(step, files).await;
            let after = read_names(files);
            let changed = (0..PATHS.len()).filter(|name| before.get(name) != after.get(name));
            let changed = changed.map(|name| (name, after.get(&name).copied())).collect();
            done.push(Done { changed, synced });
        }
        (first, done)
    });
    lab.crash();
    (first, done, read_names(&lab.files))
}

async fn carry_out(step: Step, files: &Files) -> Option<usize> {
    match step {
        Step::Create(path) => _ = open(files, PATHS[path]).await,
        Step::Remove(path) => _ = files.remove_file(ROOT, PATHS[path]).await,
        Step::Rename(from, to) => _ = rename(files, PATHS[from], PATHS[to]).await,
        Step::Link(from, to) => {
            _ = files
                .link(&files.find(ROOT, PATHS[from], false).ok()?, ROOT, PATHS[to])
                .await;
        }
        Step::SyncDirectoryOf(path) => {
            sync(files, &PATHS[path][..1]).await;
            return Some(path / 2);
        }
    }
    None
}

/// Tries each subset of the steps.
fn list_allowed(first: &Names, done: &[Done], is_one_journal: bool) -> BTreeSet<Names> {
    let mut allowed = BTreeSet::new();
    for subset in 0..1_u32 << done.len() {
        let is_kept = |index: usize| subset >> index & 1 == 1;
        // Whether a later step is there only if an earlier one is.
        let needs = |later: &Done, earlier: &Done| {
            let touches = |name: usize| later.synced == Some(name / 2) || later.changed.iter().any(|it| it.0 == name);
            let is_something = later.synced.is_some() || !later.changed.is_empty();
            earlier
                .changed
                .iter()
                .any(|(name, _)| is_one_journal && is_something || touches(*name))
        };
        let is_possible = (0..done.len()).all(|later| {
            let has_needs = (0..later).all(|earlier| is_kept(earlier) || !needs(&done[later], &done[earlier]));
            if is_kept(later) {
                has_needs
            } else {
                done[later].synced.is_none()
            }
        });
        if is_possible {
            let mut names = first.clone();
            for (name, inode) in (0..done.len())
                .filter(|it| is_kept(*it))
                .flat_map(|it| &done[it].changed)
            {
                match inode {
                    Some(inode) => names.insert(*name, *inode),
                    None => names.remove(name),
                };
            }
            allowed.insert(names);
        }
    }
    allowed
}

fn any_step() -> impl Strategy<Value = Step> {
    let path = || 0..PATHS.len();
    prop_oneof![
        path().prop_map(Step::Create),
        path().prop_map(Step::Remove),
        (path(), path()).prop_map(|(from, to)| Step::Rename(from, to)),
        (0..2_usize, path()).prop_map(|(from, to)| Step::Rename(from, to)),
        (path(), path()).prop_map(|(from, to)| Step::Link(from, to)),
        path().prop_map(Step::SyncDirectoryOf),
    ]
}

/// Returns the paths of all regular files below a directory.
fn list_files(files: &Files, directory: Directory, path: &str) -> Vec<String> {
    let mut paths = Vec::new();
    for listed in files.list(directory, 0, usize::MAX) {
        let path = format!("{path}/{}", listed.name);
        match files.find(directory, &listed.name, false).unwrap() {
            Entry::Directory(inner) => paths.extend(list_files(files, inner, &path)),
            Entry::File(_) => paths.push(path),
        }
    }
    paths
}

proptest! {
    #[test]
    fn a_power_cut_leaves_the_names_that_the_rules_allow_and_no_others(
        steps in prop::collection::vec(any_step(), 1..7),
        is_one_journal: bool,
    ) {
        let disk = Disk { lost: 40, reorder: 100, ..Disk::default() };
        let disk = disk.with(|model| model.directory_sync = !is_one_journal);
        let (first, done, _) = crash_after(&steps, disk, 0);
        let allowed = list_allowed(&first, &done, is_one_journal);
        let mut seen = BTreeSet::new();
        for seed in 0..5_000 {
            let (.., left) = crash_after(&steps, disk, seed);
            prop_assert!(allowed.contains(&left), "seed {seed} leaves {left:?}");
            seen.insert(left);
            if seed >= 20 && seen == allowed {
                break;
            }
        }
        prop_assert_eq!(seen, allowed);
    }

    #[test]
    fn however_directories_are_made_moved_and_removed_a_synced_file_has_one_name(
        steps in prop::collection::vec((0..6, "[pq](/[pqf]){0,2}", "[pq](/[pqf]){0,2}"), 1..40),
        seed: u64,
    ) {
        let mut lab = Disk::doing_anything().needing_directory_syncs().start(seed);
        lab.run(async move |files| {
            files.create_directory(ROOT, "p", 0o755).await.unwrap();
            keep(files, "p/f", b"precious").await;
            for (kind, one, other) in steps {
                let file = list_files(files, ROOT, "").remove(0);
                _ = match kind {
                    0 | 1 => files.create_directory(ROOT, &one, 0o755).await,
                    2 => files.remove_directory(ROOT, &one).await,
                    3 => rename(files, &file, &one).await,
                    4 => rename(files, &one, &other).await,
                    _ => match files.find(ROOT, &one, false) {
                        Ok(entry) if other.len() == 1 => files.sync(Extent::Whole(entry)).await,
                        _ => files.rename((ROOT, &one), (ROOT, &other), Renaming::Exchanges).await,
                    },
                };
            }
        });
        lab.crash();
        let paths = list_files(&lab.files, ROOT, "");
        prop_assert_eq!(paths.len(), 1, "{:?}", paths);
        prop_assert_eq!(lab.read(&paths[0]).unwrap(), b"precious");
    }
}

#[test]
fn a_synced_name_survives_without_its_data() {
    let mut lab = Disk::losing_all().needing_directory_syncs().start(0);
    lab.run(async |files| {
        append(files, "log", b"unsynced").await;
        sync(files, "/").await;
    });
    lab.crash();
    assert_eq!(lab.read("log").unwrap(), b"");
    assert!(!lab.world.has_applied(NODE, FileRule::OwnSync));
}

#[test]
fn a_new_directory_needs_a_sync_of_its_parent_unless_there_is_one_journal() {
    for (disk, survives) in [
        (Disk::losing_all(), true),
        (Disk::losing_all().needing_directory_syncs(), false),
    ] {
        let mut lab = disk.start(0);
        lab.run(async |files| {
            files.create_directory(ROOT, "data", 0o755).await.unwrap();
            append(files, "data/log", b"synced").await;
            sync(files, "data/log").await;
            sync(files, "data").await;
        });
        lab.crash();
        assert_eq!(lab.read("data/log").is_some(), survives);
        assert_eq!(lab.world.has_applied(NODE, FileRule::OwnSync), !survives);
    }
}

#[test]
fn a_directory_that_replaces_another_leaves_one_of_the_two() {
    let mut seen = BTreeSet::new();
    for seed in 0..40 {
        let mut lab = Disk::doing_anything().needing_directory_syncs().start(seed);
        lab.run(async |files| {
            for directory in ["live", "staged"] {
                files.create_directory(ROOT, directory, 0o755).await.unwrap();
            }
            keep(files, "staged/file", b"").await;
            rename(files, "staged", "live").await.unwrap();
        });
        lab.crash();
        assert!(lab.files.find(ROOT, "live", false).is_ok());
        seen.extend(list_files(&lab.files, ROOT, ""));
    }
    assert_eq!(Vec::from_iter(seen), ["/live/file", "/staged/file"]);
}

#[test]
fn a_name_that_survives_without_an_earlier_one_counts_as_reordered() {
    let mut seen = BTreeSet::new();
    for seed in 0..60 {
        let mut lab = Disk::doing_anything().needing_directory_syncs().start(seed);
        lab.run(async |files| {
            for path in ["first", "second"] {
                append(files, path, b"").await;
            }
        });
        lab.crash();
        let has_overtaken = list_files(&lab.files, ROOT, "").into_iter().eq(["/second"]);
        assert_eq!(lab.world.has_applied(NODE, FileRule::Reordered), has_overtaken);
        seen.insert(has_overtaken);
    }
    assert_eq!(seen.len(), 2);
}

#[test]
fn a_crash_undoes_a_mode_unless_its_file_was_synced() {
    let mut lab = Disk::losing_all().needing_directory_syncs().start(0);
    lab.run(async |files| {
        for path in ["synced", "unsynced"] {
            keep(files, path, b"").await;
        }
        for path in ["synced", "unsynced"] {
            files
                .set_mode(&files.find(ROOT, path, true).unwrap(), 0o400)
                .await
                .unwrap();
        }
        sync(files, "synced").await;
    });
    lab.crash();
    let mode = |path| lab.files.status(&lab.files.find(ROOT, path, true).unwrap()).mode;
    assert_eq!([mode("synced"), mode("unsynced")], [0o100_400, 0o100_644]);
}

#[test]
fn the_seed_draws_the_order_of_listings_which_then_stays() {
    let list = |lab: &Lab| -> String { lab.files.list(ROOT, 0, 9).into_iter().map(|it| it.name).collect() };
    let order_of = |disk: Disk, seed| {
        let mut lab = disk.start(seed);
        lab.run(async |files| {
            for name in ["c", "a", "b"] {
                keep(files, name, b"").await;
            }
        });
        let order = list(&lab);
        lab.crash();
        assert_eq!(list(&lab), order);
        order
    };
    assert_eq!(
        BTreeSet::from_iter((0..60).map(|seed| order_of(Disk::default(), seed))).len(),
        6
    );
    let ordered = Disk::default().with(|model| model.ordered_listings = true);
    assert!((0..10).all(|seed| order_of(ordered, seed) == "cab"));
}
