use super::super::RaftKv;
use super::*;
use squall::register;

#[cfg(feature = "bugs")]
#[test]
fn ids_and_names_are_unique_and_most_of_the_collection_is_planted() {
    let mut names: Vec<&str> = planted_bugs().iter().flat_map(|bug| [bug.id, bug.name]).collect();
    names.extend(NOT_PLANTED.iter().flat_map(|bug| [bug.id, bug.name]));
    names.sort_unstable();
    assert!(names.windows(2).all(|pair| pair[0] != pair[1]), "{names:?}");
    let harmful = planted_bugs().iter().filter(|bug| bug.is_harmful()).count();
    assert!(harmful >= 78, "{harmful} bugs that break something");
    assert_eq!(planted_bugs().len() - harmful, 2, "the controls");
}

/// Collects the names in `mutate!(…, Name | Name, …)` from the files in a directory.
#[cfg(feature = "bugs")]
fn planted_in(folder: &std::path::Path, names: &mut std::collections::BTreeSet<String>) {
    for entry in std::fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            planted_in(&path, names);
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            let text = std::fs::read_to_string(&path).unwrap();
            for call in text.split("mutate!(").skip(1) {
                let bugs = call.split(',').nth(1).unwrap_or_default();
                names.extend(bugs.split('|').map(|name| name.trim().to_owned()));
            }
        }
    }
}

/// Rewriting a line may remove the bug planted in it, which would leave a catalogue entry that can never be found.
#[cfg(feature = "bugs")]
#[test]
fn every_bug_of_the_catalogue_stands_somewhere_in_the_code() {
    // Find the workspace root.
    let root = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).ancestors();
    let root = root
        .into_iter()
        .find(|root| root.join("systems/raft-kv").is_dir())
        .unwrap();
    let mut planted = std::collections::BTreeSet::new();
    planted_in(&root.join("systems/raft-kv/src"), &mut planted);
    planted_in(&root.join("raft-core/src"), &mut planted);
    let missing: Vec<&str> = planted_bugs()
        .iter()
        .map(|bug| bug.name)
        .filter(|name| !planted.contains(*name))
        .collect();
    assert_eq!(missing, Vec::<&str>::new());
}

#[cfg(feature = "bugs")]
#[test]
fn a_bug_breaks_a_property_that_there_is() {
    let known = register(RaftKv).known.properties;
    for bug in planted_bugs() {
        assert!(bug.breaks.is_none_or(|property| known.contains(&property)), "{bug:?}");
    }
}

#[test]
fn what_is_not_planted_says_why() {
    let unknown = register(RaftKv)
        .bug("campaignwithunappliedconf")
        .unwrap_err()
        .to_string();
    let expected = if planted_bugs().is_empty() {
        "cargo feature"
    } else {
        "is not planted: ruled out"
    };
    assert!(unknown.contains(expected), "{unknown}");
}

/// A seed finds a planted bug, and the failure is shrunk, saved, and reproduced from the capsule alone.
#[cfg(feature = "bugs")]
#[test]
fn a_failure_is_shrunk_and_kept_and_tried_first_from_then_on() {
    let folder = tempfile::tempdir().unwrap();
    let check = squall::check::Check::new(RaftKv, env!("CARGO_MANIFEST_DIR"), "tests/rolling-isolation.toml");
    let check = check.with_bug("A1").keeping_in(folder.path());
    let failure = squall::check_seeds!(check, 64).unwrap_err();
    assert!(
        failure.contains("linearizable/kv") && failure.contains("squall replay"),
        "{failure}"
    );
    let kept = check.kept().unwrap_err();
    assert!(kept.contains("kept from before"), "{kept}");
    assert_eq!(check.skip_property("linearizable").kept(), Ok(()));
}
