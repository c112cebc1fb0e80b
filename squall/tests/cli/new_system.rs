//! Tests of the files that `new system` writes. `examples/my-store` tests their code, and `make test-install` builds
//! the whole crate.

use super::{BINARY, CallExt, Called, command, folder, start};
use std::fs;
use std::path::Path;
use std::process::Command;

fn new_system(folder: &Path, args: &[&str]) -> Called {
    let mut command = command();
    command.current_dir(folder).args(["new", "system"]).args(args);
    command.call()
}

/// Returns what Cargo makes of the manifests in a folder. It resolves no dependency.
fn read_metadata(folder: &Path) -> serde_json::Value {
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(["metadata", "--format-version", "1", "--no-deps", "--offline"]);
    // Only the manifest may cause a warning, not the caller's settings.
    cargo
        .env_remove("CARGO_LOG")
        .env("CARGO_HOME", Path::new(env!("CARGO_TARGET_TMPDIR")).join("cargo-home"));
    let called = cargo.current_dir(folder).call();
    assert_eq!((called.code, &*called.err), (Some(0), ""));
    called.json()
}

fn read_dependency(folder: &Path) -> String {
    let manifest = fs::read_to_string(folder.join("Cargo.toml")).unwrap();
    manifest
        .lines()
        .find(|line| line.starts_with("squall = "))
        .unwrap()
        .to_owned()
}

#[test]
fn a_new_crate_has_its_own_name_and_workspace_and_depends_on_this_checkout() {
    let folder = folder("new-system");
    let called = new_system(&folder, &["two-phase", "--format", "json"]);
    assert_eq!(called.code, Some(0), "{called:?}");
    let new = folder.join("two-phase");
    for file in called.json()["files"].as_array().unwrap() {
        let text = fs::read_to_string(new.join(file.as_str().unwrap())).unwrap();
        assert!(!text.contains("my-store") && !text.contains("my_store"), "{file}");
    }
    assert!(
        fs::read_to_string(new.join("src/main.rs"))
            .unwrap()
            .contains("two_phase::system()")
    );
    let metadata = read_metadata(&new);
    assert!(metadata["workspace_root"].as_str().unwrap().ends_with("two-phase"));
    let ours = Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("../scenarios")
        .canonicalize()
        .unwrap();
    assert_eq!(read_dependency(&new), format!("squall = {{ path = {ours:?} }}"));

    // Cargo warns of a profile for a package that is not there.
    let manifest: toml::Table = fs::read_to_string(new.join("Cargo.toml")).unwrap().parse().unwrap();
    let lock = fs::read_to_string(ours.join("../Cargo.lock")).unwrap();
    for package in manifest["profile"]["dev"]["package"].as_table().unwrap().keys() {
        assert!(
            package == "*" || lock.contains(&format!("name = \"{package}\"")),
            "{package}"
        );
    }
}

#[test]
fn an_adapter_for_a_library_is_offered_and_has_its_own_name() {
    let folder = folder("new-system-library");
    assert!(new_system(&folder, &["plain"]).out.contains("--library"));
    assert_eq!(new_system(&folder, &["my-raft", "--library"]).code, Some(0));
    let package = &read_metadata(&folder.join("my-raft"))["packages"][0];
    assert_eq!(package["name"], "my-raft");
    assert!(package["dependencies"].to_string().contains("\"raft\""));
    let test = fs::read_to_string(folder.join("my-raft/tests/sweep.rs")).unwrap();
    assert!(test.contains("CARGO_BIN_EXE_my-raft"));
}

#[test]
fn a_workspace_around_the_new_crate_keeps_working() {
    let root = folder("new-system-workspace");
    let manifest = "[workspace]\nresolver = \"3\"\nmembers = [\"./crates/*\"]\nexclude = [\"crates/apart\"]\n";
    fs::write(root.join("Cargo.toml"), manifest).unwrap();
    fs::create_dir(root.join("crates")).unwrap();
    let member = new_system(&root.join("crates"), &["member"]);
    assert!(member.out.contains("[profile.dev]"), "{member:?}");
    for (folder, name) in [(root.join("crates"), "apart"), (root.clone(), "beside")] {
        let alone = new_system(&folder, &[name]);
        assert!(!alone.out.contains("[profile.dev]"), "{alone:?}");
        assert!(
            read_metadata(&folder.join(name))["workspace_root"]
                .as_str()
                .unwrap()
                .ends_with(name)
        );
    }
    assert_eq!(read_metadata(&root)["workspace_members"].as_array().unwrap().len(), 1);
    assert_eq!(fs::read_to_string(root.join("Cargo.toml")).unwrap(), manifest);
}

#[test]
fn the_source_of_squall_is_the_one_named_or_the_one_installed_from() {
    let folder = folder("new-system-source");
    new_system(&folder, &["named", "--git", "file:///a \"b\"", "--rev", "1a2b"]);
    let named = r#"squall = { git = "file:///a \"b\"", rev = "1a2b" }"#;
    assert_eq!(read_dependency(&folder.join("named")), named);

    fs::create_dir(folder.join("bin")).unwrap();
    fs::hard_link(BINARY, folder.join("bin/squall")).unwrap();
    let package = concat!(
        "squall-cli ",
        env!("CARGO_PKG_VERSION"),
        " (git+file:///repository#3c4d)"
    );
    let record = serde_json::json!({ "installs": { package: { "bins": ["squall"] } } });
    fs::write(folder.join(".crates2.json"), record.to_string()).unwrap();
    let mut installed = start(folder.join("bin/squall"));
    installed
        .current_dir(&folder)
        .args(["new", "system", "found"])
        .output()
        .unwrap();
    let found = r#"squall = { git = "file:///repository", rev = "3c4d" }"#;
    assert_eq!(read_dependency(&folder.join("found")), found);
}

#[test]
fn mistakes_get_a_remedy_and_change_nothing() {
    let folder = folder("new-system-mistakes");
    fs::create_dir(folder.join("taken")).unwrap();
    fs::write(folder.join("taken/Cargo.toml"), "mine").unwrap();
    let cases: [(&[&str], i32, &str); 11] = [
        (&["taken"], 3, "exists already"),
        (&["My_Store"], 2, "as in my-store"),
        (&["2pc"], 2, "begin with a letter"),
        (&[""], 2, "begin with a letter"),
        (&["a\u{1b}b"], 2, "a\\u{1b}b"),
        (&["../up"], 2, "it is a path"),
        (&["loop"], 2, "try my-loop"),
        (&["simulator"], 2, "try my-simulator"),
        (&["chrono"], 2, "try my-chrono"),
        (&["fine", "--path", "taken"], 3, "no checkout of Squall"),
        (&["fine", "--git", "me@host:squall"], 2, "URL with a scheme"),
    ];
    for (args, code, remedy) in cases {
        let called = new_system(&folder, args);
        let said = called.err.split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(called.code == Some(code) && said.contains(remedy), "{called:?}");
    }
    #[cfg(feature = "bugs")]
    assert_eq!(new_system(&folder, &["fine", "--inject", "full:9"]).code, Some(1));
    assert_eq!(fs::read_dir(&folder).unwrap().count(), 1);
    assert_eq!(fs::read_to_string(folder.join("taken/Cargo.toml")).unwrap(), "mine");
}

#[test]
fn a_new_machine_has_its_own_name_and_finds_each_of_our_packages() {
    let folder = folder("new-machine");
    let new_machine = |name: &str| {
        let mut command = command();
        command
            .current_dir(&folder)
            .args(["new", "machine", name, "--format", "json"]);
        command.call()
    };
    assert_eq!(new_machine("raft-core").code, Some(2));
    let called = new_machine("lease-table");
    assert_eq!(called.code, Some(0), "{called:?}");
    let new = folder.join("lease-table");
    for file in called.json()["files"].as_array().unwrap() {
        let text = fs::read_to_string(new.join(file.as_str().unwrap())).unwrap();
        assert!(!text.contains("my-machine") && !text.contains("my_machine"), "{file}");
    }
    let mut ours = Vec::new();
    for dependency in read_metadata(&new)["packages"][0]["dependencies"].as_array().unwrap() {
        let Some(path) = dependency["path"].as_str() else {
            continue;
        };
        let name = dependency["name"].as_str().unwrap();
        let manifest = fs::read_to_string(Path::new(path).join("Cargo.toml")).unwrap();
        assert!(manifest.contains(&format!("[package]\nname = \"{name}\"")), "{path}");
        ours.push(name.to_owned());
    }
    assert_eq!(ours, ["raft-core", "raft-machine", "raft-server", "squall"]);
}
