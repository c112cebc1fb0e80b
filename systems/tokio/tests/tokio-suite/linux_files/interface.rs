//! Reads Tokio's source, to notice a public item of its `fs` that `uses.rs` lacks.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

const LEFT_OUT: &[&str] = &[
    // Linux does not have these.
    "FileTimes::set_created(",
    "OpenOptions::access_mode(",
    "OpenOptions::attributes(",
    "OpenOptions::security_qos_flags(",
    "OpenOptions::share_mode(",
    "fs::symlink_dir(",
    "fs::symlink_file(",
    "implements!(File: AsHandle)",
    "implements!(File: AsRawHandle)",
    "implements!(File: From<OwnedHandle>)",
    "implements!(File: FromRawHandle)",
];

/// Returns Tokio's `src/fs`, from the newest of the lists of inputs that the compiler has left in its folders.
fn find_source() -> PathBuf {
    let program = std::env::current_exe().unwrap();
    let mut found = Vec::new();
    let builds = program.ancestors().nth(4).unwrap().join("tokio").read_dir().unwrap();
    for entry in builds
        .flat_map(|build| build.unwrap().path().join("out").read_dir())
        .flatten()
        .flatten()
    {
        let name = entry.file_name().to_string_lossy().into_owned();
        if name.starts_with("tokio-") && name.ends_with(".d") {
            let inputs = std::fs::read_to_string(entry.path()).unwrap();
            if let Some(source) = inputs.lines().find_map(|line| line.strip_suffix("/dir_builder.rs:")) {
                found.push((
                    entry.metadata().unwrap().modified().unwrap(),
                    source.replace("\\ ", " "),
                ));
            }
        }
    }
    found.into_iter().max().expect("Tokio was compiled here").1.into()
}

fn first_word(text: &str) -> &str {
    text.split(['<', '(', ' ', ';']).next().unwrap()
}

/// Turns `From<std::os::fd::OwnedFd>` into `From<OwnedFd>`.
fn omit_modules(name: &str) -> String {
    name.split_inclusive('<')
        .flat_map(|part| part.rsplit("::").next())
        .collect()
}

/// Returns the public items of a file, spelled as `uses.rs` does.
fn list_items(path: &Path) -> Vec<String> {
    let source = std::fs::read_to_string(path).unwrap();
    let mut items = Vec::new();
    let mut owner = "fs";
    let mut derived = "";
    for indented in source.lines() {
        let line = indented.trim_start();
        if indented == "}" {
            owner = "fs";
        } else if let Some(traits) = line.strip_prefix("#[derive(") {
            derived = traits.trim_end_matches(")]");
        } else if let Some(rest) = line.strip_prefix("pub struct ").or(line.strip_prefix("pub enum ")) {
            for name in derived.split_terminator(", ").chain(["Debug"]) {
                items.push(format!("implements!({}: {name})", first_word(rest)));
            }
        } else if line.starts_with("impl")
            && let Some((_, rest)) = line.split_once(' ')
        {
            match rest.split_once(" for ") {
                Some((name, rest)) => items.push(format!("implements!({}: {})", first_word(rest), omit_modules(name))),
                None => owner = first_word(rest),
            }
        } else if line.starts_with("pub ") && !line.starts_with("pub use self::") {
            match line.split_once(" fn ") {
                Some((_, rest)) => items.push(format!("{owner}::{}(", first_word(rest))),
                // A kind of item that `fs` has not had before fails the test.
                None => items.push(line.to_owned()),
            }
        }
        if line.is_empty() {
            derived = "";
        }
    }
    items
}

#[test]
fn every_public_item_of_tokios_fs_is_compiled_against_ours() {
    let mut items = BTreeSet::new();
    for entry in find_source().read_dir().unwrap() {
        let path = entry.unwrap().path();
        if path.is_file() && !path.ends_with("mocks.rs") {
            items.extend(list_items(&path));
        }
    }
    let missing: BTreeSet<&str> = items
        .iter()
        .map(String::as_str)
        .filter(|item| !include_str!("uses.rs").contains(item))
        .collect();
    assert_eq!(missing, LEFT_OUT.iter().copied().collect());
}
