//! The borders between the engine, the hosts and the kernel that no manifest shows. `architecture.rs` has the others.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap()
}

/// Returns the path and the text of each file of Rust below a folder, apart from tests and what is generated.
fn read_sources(folder: &str) -> Vec<(String, String)> {
    let mut sources = Vec::new();
    let mut paths: Vec<PathBuf> = vec![root().join(folder)];
    while let Some(path) = paths.pop() {
        let name = path.file_name().unwrap().to_string_lossy();
        if ["target", "tests", "tests.rs", "released"].contains(&&*name) || name.starts_with('.') {
            continue;
        }
        if path.is_dir() {
            paths.extend(fs::read_dir(&path).unwrap().map(|entry| entry.unwrap().path()));
        } else if name.ends_with(".rs") {
            let relative = path.strip_prefix(root()).unwrap().display().to_string();
            sources.push((relative, fs::read_to_string(&path).unwrap()));
        }
    }
    assert!(!sources.is_empty(), "{folder} has no sources");
    sources.sort();
    sources
}

/// Returns a file's path for each line of code in `folders` that has one of `words`.
fn find(folders: &[&str], words: &[&str]) -> Vec<String> {
    let mut found = Vec::new();
    for (path, text) in folders.iter().flat_map(|folder| read_sources(folder)) {
        for line in text.lines().filter(|line| !line.trim_start().starts_with("//")) {
            if words.iter().any(|word| line.contains(word)) {
                found.push(path.clone());
            }
        }
    }
    found
}

#[test]
fn the_engine_asks_what_a_system_is_like_and_not_whether_it_has_a_system_file() {
    let mut found = find(&["scenarios"], &["system_file", "SystemFile", "SYSTEM_FILE"]);
    // A stored trace is read without its system, so there is nobody to ask.
    found.retain(|path| !path.starts_with("scenarios/story/") && !path.ends_with("/recorded_scenario.rs"));
    assert_eq!(found, [""; 0], "read a field of `Traits`, or add one");
}

#[test]
fn one_host_boots_all_kernels() {
    let folders = ["hosts", "systems", "simulator", "scenarios", "squall"];
    for words in [
        &[" Kernel::boot(", "(Kernel::boot(", "::Kernel::boot("][..],
        &["impl Host for", "> Host for", "squall_linux::Host for"],
    ] {
        let found = find(&folders, words);
        assert!(
            found.len() == 1 && found[0].starts_with("hosts/common/"),
            "{words:?}: {found:?}"
        );
    }
}

#[test]
fn no_host_poses_as_a_state_machine() {
    let found = find(&["hosts", "systems/tokio/src"], &[" System for "]);
    assert_eq!(found, [""; 0], "implement `Runnable`, which needs no stubs");
}

#[test]
fn the_run_loop_knows_no_state_machine() {
    let mut found = find(&["scenarios/run/src"], &["S: System"]);
    found.retain(|path| !path.starts_with("scenarios/run/src/system/"));
    found.dedup();
    // A probe and a registration name the user's type.
    let doors = ["scenarios/run/src/run/mod.rs", "scenarios/run/src/run/registration.rs"];
    assert_eq!(found, doors, "the run loop is generic over `Runnable`");
}

#[test]
fn the_kernel_knows_no_language() {
    let found = find(
        &["simulator/linux"],
        &["panicked at", "Traceback", "goroutine", "Exception in thread"],
    );
    assert_eq!(found, [""; 0], "the parsers of panics are in `squall-hosting`");
}

#[test]
fn no_crate_mounts_a_file_of_another() {
    let package_of = |file: &Path| {
        let found = file.ancestors().find(|it| it.join("Cargo.toml").exists());
        found.map(Path::to_owned)
    };
    let listed = Command::new("grep")
        .args(["-rE", "--include=*.rs", "--exclude-dir=target", r"^ *#\[path = ", "."])
        .current_dir(root())
        .output();
    let listed = String::from_utf8(listed.unwrap().stdout).unwrap();
    assert!(!listed.is_empty());
    for line in listed.lines() {
        let file = root().join(line.split(':').next().unwrap()).canonicalize().unwrap();
        let mounted = file.with_file_name(line.split('"').nth(1).unwrap());
        let mounted = mounted.canonicalize().unwrap();
        // What a release has stored, and the templates of `squall new`, are data that no crate compiles as its own.
        let is_data = mounted.iter().any(|part| part == "released" || part == "template");
        assert!(is_data || package_of(&mounted) == package_of(&file), "{line}");
    }
}

#[test]
fn users_get_lists_of_names_and_no_whole_modules() {
    assert_eq!(find(&["scenarios/engine/src/interface"], &["*"]), [""; 0]);
    let manifest = include_str!("../../../scenarios/Cargo.toml");
    for heavy in ["squall-search", "squall-story", "checker-readings"] {
        assert!(!manifest.contains(heavy), "only the feature `cli` may bring {heavy}");
    }
}

#[test]
fn the_simulator_reaches_up_to_no_system() {
    let workspace: toml::Table = include_str!("../../../Cargo.toml").parse().unwrap();
    let shared = &workspace["workspace"]["dependencies"];
    for folder in ["", "fs", "net", "linux", "linux/places", "linux/tracer", "trace"] {
        let path = root().join("simulator").join(folder).join("Cargo.toml");
        let manifest = fs::read_to_string(&path).unwrap();
        for (name, dependency) in shared.as_table().unwrap() {
            let is_system = dependency.get("path").is_some_and(|it| {
                ["hosts/", "systems/"]
                    .iter()
                    .any(|top| it.as_str().unwrap().starts_with(top))
            });
            let is_used = manifest.lines().any(|line| line.starts_with(name.as_str()));
            assert!(!(is_system && is_used), "{} uses {name}", path.display());
        }
    }
}

#[test]
fn few_items_are_public_but_hidden() {
    let folders = [
        "simulator",
        "scenarios",
        "hosts",
        "systems",
        "checker",
        "raft-core",
        "exhaust",
        "fleet",
        "squall",
    ];
    let count = find(&folders, &["doc(hidden)"]).len();
    assert!(count <= 250, "{count} items are public but hidden: make one private");
}
