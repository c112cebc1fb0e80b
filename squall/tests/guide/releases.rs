//! A release has a number, and the hash of its commit is an alias. The changelog's headings pair the two.

use super::root;
use regex_lite::Regex;
use std::fs;

/// Returns the number and the hash of each release, latest first.
fn list_releases() -> Vec<(usize, String)> {
    let changelog = fs::read_to_string(root().join("CHANGELOG.md")).expect("a page is text");
    let heading = Regex::new(r"## Release (\d+) \(([0-9a-f]{7,}),").expect("a valid pattern");
    let found = heading.captures_iter(&changelog);
    found.map(|it| (it[1].parse().unwrap(), it[2].to_owned())).collect()
}

#[test]
fn the_changelog_numbers_the_releases_without_a_gap() {
    let numbers = Vec::from_iter(list_releases().into_iter().rev().map(|(number, _)| number));
    assert!(numbers.len() >= 7, "{numbers:?}");
    assert_eq!(numbers, Vec::from_iter(1..=numbers.len()));
}

/// The tests of `cli/released` open these files.
#[test]
fn each_folder_of_stored_files_has_the_hash_of_a_release() {
    let releases = list_releases();
    for entry in fs::read_dir(root().join("squall/tests/released")).expect("the folder is there") {
        let path = entry.expect("it can be read").path();
        let is_listed = releases.iter().any(|(_, hash)| path.ends_with(hash));
        assert!(is_listed || path.is_file(), "{}", path.display());
    }
}
