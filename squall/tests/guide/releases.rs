//! A release has a number, and the hash of its commit is an alias. All places must pair the two alike.

use super::root;
use regex::Regex;
use std::fs;

fn read(file: &str) -> String {
    fs::read_to_string(root().join(file)).expect("a page is text")
}

/// Returns the number and the hash of each match of `pattern`.
fn find_pairs(pattern: &str, text: &str) -> Vec<(usize, String)> {
    let pattern = Regex::new(pattern).expect("a valid pattern");
    let found = pattern.captures_iter(text);
    found.map(|it| (it[1].parse().unwrap(), it[2].to_owned())).collect()
}

fn list_releases() -> Vec<(usize, String)> {
    find_pairs(r"\| (\d+) \| ([0-9a-f]{7}) \|", &read("docs/reference/formats.md"))
}

#[test]
fn the_changelog_numbers_the_releases_as_the_reference_does() {
    let releases = list_releases();
    assert!(releases.iter().map(|(number, _)| *number).eq(1..=releases.len()));
    let mut headings = find_pairs(r"## Release (\d+) \(([0-9a-f]{7}),", &read("CHANGELOG.md"));
    headings.reverse();
    assert_eq!(headings, releases);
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
