//! Holds the workspace to its layers. Cargo keeps a crate from using what it does not depend on; this table keeps the
//! dependencies from growing unnoticed.

use serde_json::Value;
use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;

/// Each library, and the packages of this workspace that it may use outside its tests.
const LAYERS: [(&str, &[&str]); 37] = [
    ("raft-core", &[]),
    ("simulator-trace", &[]),
    ("simulator", &["simulator-trace"]),
    ("checker-history", &[]),
    ("checker-core", &["checker-history"]),
    ("checker", &["checker-core"]),
    ("checker-readings", &["checker-core"]),
    ("exhaust", &[]),
    ("squall-queue", &[]),
    ("squall-base", &[]),
    ("squall-scenario", &["squall-base", "simulator"]),
    (
        "squall-run",
        &["squall-base", "squall-scenario", "simulator", "checker"],
    ),
    (
        "squall-engine",
        &["squall-base", "squall-scenario", "squall-run", "simulator", "checker"],
    ),
    // Without the engine, a story knows only what the trace says.
    ("squall-story", &["squall-base", "simulator", "checker"]),
    ("squall-search", &["squall-engine"]),
    ("squall-report", &["squall-engine", "squall-search", "squall-story"]),
    (
        "squall-commands",
        &[
            "squall-engine",
            "squall-search",
            "squall-story",
            "squall-report",
            "squall-queue",
            "checker-readings",
        ],
    ),
    ("squall", &["squall-engine", "squall-report", "squall-commands"]),
    ("raft-kv", &["squall-engine", "raft-core", "exhaust"]),
    ("raft-machine", &["squall-engine", "raft-core"]),
    ("raft-server", &["raft-core", "squall-tokio"]),
    (
        "squall-program",
        &[
            "squall-engine",
            "squall-fs",
            "squall-hosting",
            "squall-linux",
            "squall-net",
        ],
    ),
    (
        "squall-hosting",
        &["squall-engine", "squall-fs", "squall-linux", "squall-net"],
    ),
    (
        "squall-servers",
        &[
            "squall-engine",
            "squall-fs",
            "squall-hosting",
            "squall-image",
            "squall-linux",
            "squall-net",
            "squall-places",
        ],
    ),
    ("squall-image", &["squall-base", "squall-fs", "squall-places"]),
    ("squall-net", &["simulator"]),
    ("squall-fs", &["simulator"]),
    ("squall-places", &["squall-base"]),
    ("squall-tracer", &[]),
    (
        "squall-linux",
        &[
            "squall-base",
            "squall-fs",
            "squall-net",
            "squall-places",
            "squall-tracer",
            "simulator",
        ],
    ),
    ("squall-libc", &[]),
    (
        "squall-tokio-core",
        &["squall-fs", "squall-libc", "squall-net", "simulator"],
    ),
    ("squall-tokio", &["squall-tokio-core", "squall-tokio-sim"]),
    (
        "squall-tokio-sim",
        &[
            "squall-engine",
            "squall-fs",
            "squall-hosting",
            "squall-libc",
            "squall-linux",
            "squall-story",
            "squall-tokio-core",
        ],
    ),
    ("abd-register", &["squall"]),
    ("paxos", &["squall"]),
    ("primary-backup", &["squall"]),
];

/// A library that may use `squall-engine` imports from the crates that define its items too.
const BEHIND_THE_ENGINE: [&str; 5] = ["squall-base", "squall-scenario", "squall-run", "simulator", "checker"];

pub(crate) fn root() -> &'static Path {
    Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/.."))
}

/// Runs Cargo on the workspace and returns what it printed.
pub(crate) fn cargo(arguments: &str) -> String {
    let mut cargo = Command::new(env!("CARGO"));
    let output = cargo
        .args(arguments.split(' '))
        .arg("--color=never")
        .current_dir(root())
        .output()
        .expect("cargo runs");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).expect("cargo prints text")
}

/// Returns the names of all crates that `cargo tree` lists for these arguments.
fn compiled_for(arguments: &str) -> BTreeSet<String> {
    let tree = cargo(&format!("tree --prefix none {arguments}"));
    tree.lines()
        .filter_map(|line| Some(line.split_once(' ')?.0.to_owned()))
        .collect()
}

#[test]
fn each_library_uses_only_the_layers_below_it() {
    let metadata: Value = serde_json::from_str(&cargo("metadata --format-version 1 --no-deps")).unwrap();
    let mut checked = 0;
    for package in metadata["packages"].as_array().unwrap() {
        let name = package["name"].as_str().unwrap();
        let Some((_, allowed)) = LAYERS.iter().find(|(library, _)| *library == name) else {
            let folder = Path::new(package["manifest_path"].as_str().unwrap()).parent().unwrap();
            let is_library = folder
                .parent()
                .is_some_and(|above| ["scenarios", "hosts", "systems"].iter().any(|top| above.ends_with(top)));
            assert!(!is_library, "add {name} to the table");
            continue;
        };
        checked += 1;
        for dependency in package["dependencies"].as_array().unwrap() {
            let used = dependency["name"].as_str().unwrap();
            if dependency["kind"] == "dev" {
                continue;
            }
            let is_behind = allowed.contains(&"squall-engine") && BEHIND_THE_ENGINE.contains(&used);
            assert!(
                dependency["path"].is_null() || allowed.contains(&used) || is_behind,
                "{name} must not depend on {used}"
            );
            assert!(
                name != "raft-core" || dependency["optional"] == true,
                "raft-core must do without {used}"
            );
            // The facade re-exports `clap` for custom commands, and the server has a command line of its own.
            let is_exempt = used == "clap" && ["squall", "raft-server"].contains(&name);
            let is_terminal = ["clap", "indicatif", "signal-hook"].contains(&used) && !is_exempt;
            assert!(
                !is_terminal || name == "squall-commands",
                "{name} must leave {used} to the commands"
            );
        }
    }
    assert_eq!(checked, LAYERS.len(), "the table names a package that is gone");
}

#[test]
fn a_property_test_compiles_no_importer_page_schema_generator_compressor_or_argument_parser() {
    let crates = compiled_for("-p squall-engine -e normal");
    assert!(crates.contains("simulator"), "{crates:?}");
    for heavy in ["clap", "flate2", "ruzstd", "schemars", "sha2", "squall-story"] {
        assert!(!crates.contains(heavy), "the engine must do without {heavy}");
    }
    let tree = cargo("tree -p squall-engine -e normal --prefix none --format {p}|{f}");
    for name in ["checker ", "checker-core ", "checker-history "] {
        let checker = tree.lines().find(|line| line.starts_with(name)).unwrap();
        assert!(
            checker.ends_with('|'),
            "the engine must ask for no feature of {checker}"
        );
    }
}

#[test]
fn a_build_without_the_command_line_compiles_no_search_story_or_readings() {
    let with = compiled_for("-p squall -e normal");
    let without = compiled_for("-p squall --no-default-features -e normal");
    for name in ["squall-search", "squall-story", "checker-readings"] {
        assert!(with.contains(name) && !without.contains(name), "{name}");
    }
}

#[test]
fn a_new_crate_compiles_no_schema_generator() {
    let crates = compiled_for("-p my-store -e normal,dev");
    assert!(crates.contains("squall-report"), "{crates:?}");
    assert!(!crates.contains("schemars"), "derive schemas only for tests");
}

#[test]
fn adding_proptest_changes_no_feature_of_a_crate_under_squall() {
    let with_features = |arguments: &str| -> BTreeSet<String> {
        let tree = cargo(&format!(
            "tree --prefix none --no-dedupe --format {{p}}|{{f}} {arguments}"
        ));
        tree.lines()
            .filter(|line| !line.is_empty())
            .map(str::to_owned)
            .collect()
    };
    // Both packages have `proptest` for their tests.
    for package in ["squall", "squall-engine"] {
        let alone = with_features(&format!("-p {package} -e normal"));
        let tested = with_features(&format!("-p {package} -e normal,dev"));
        assert!(tested.iter().any(|line| line.starts_with("proptest ")), "{package}");
        let changed: Vec<_> = alone.difference(&tested).collect();
        assert!(changed.is_empty(), "{package}: the tests add features to {changed:?}");
    }
}

#[test]
fn the_tests_build_no_database_and_no_compiler() {
    let apart = [
        "squall-queue",
        "squall-program",
        "squall-tokio",
        "squall-libc",
        "squall-tokio-core",
        "squall-tokio-sim",
        "raft-server",
        "kv-server",
        "kv-server-simulated",
        "notes",
    ];
    let crates = compiled_for(&format!(
        "--workspace --exclude {} -e normal,dev",
        apart.join(" --exclude ")
    ));
    assert!(crates.contains("proptest"), "{crates:?}");
    for heavy in ["sqlx", "ring", "rustls", "tokio", "wasmtime"] {
        assert!(!crates.contains(heavy), "`make test` must do without {heavy}");
    }
}

/// `cargo install` warns of any other, in whichever profile it stands.
#[test]
fn the_profiles_name_only_crates_of_the_installed_binary() {
    let installed = compiled_for("-p squall-cli -e normal,build");
    let manifest: toml::Table = include_str!("../../../Cargo.toml").parse().unwrap();
    let profiles = manifest["profile"].as_table().unwrap().values();
    let packages = profiles.filter_map(|profile| profile.get("package")?.as_table());
    let named: BTreeSet<String> = packages.flat_map(toml::Table::keys).cloned().collect();
    let others: Vec<_> = named.difference(&installed).collect();
    assert_eq!(others, ["*"], "move the others to .cargo/config.toml");
}

/// Returns the packages for which the profile `dev` of a manifest has settings of their own.
fn list_named_packages(manifest: &str) -> toml::Table {
    let manifest: toml::Table = manifest.parse().unwrap();
    let mut packages = manifest["profile"]["dev"]["package"].as_table().unwrap().clone();
    packages.remove("*");
    packages
}

/// A name that matches no package would make Cargo warn in a user's first build.
#[test]
fn the_profile_for_users_names_only_crates_that_they_build() {
    let template = list_named_packages(include_str!("../../../scenarios/commands/template/profile.toml"));
    let built = compiled_for("-p my-store -e normal,dev");
    for name in template.keys() {
        assert!(built.contains(name), "a new crate does not build {name}");
    }
}

#[test]
fn a_real_server_compiles_nothing_of_the_simulation() {
    let crates = compiled_for("-p kv-server -e normal");
    assert!(crates.contains("tokio") && !crates.contains("simulator"), "{crates:?}");
}

/// Stable `rustfmt` does not wrap comments. Table rows and example lines cannot be wrapped, so they are exempt.
#[test]
fn comments_keep_within_the_width_of_the_code() {
    const WIDTH: usize = 120;
    let mut paths = vec![root().to_owned()];
    let mut wide = Vec::new();
    while let Some(path) = paths.pop() {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        if path.is_dir() && name != "target" && !name.starts_with('.') && !path.join("CACHEDIR.TAG").exists() {
            paths.extend(std::fs::read_dir(&path).unwrap().map(|entry| entry.unwrap().path()));
        } else if name.ends_with(".rs") {
            let mut is_example = false;
            for (number, line) in (1..).zip(std::fs::read_to_string(&path).unwrap().lines()) {
                let Some(comment) = line.trim_start().strip_prefix("//") else {
                    continue;
                };
                let text = comment.trim_start_matches(['/', '!', ' ']);
                is_example ^= text.starts_with("```");
                if line.chars().count() > WIDTH && !is_example && !text.starts_with('|') {
                    wide.push(format!("{}:{number}", path.display()));
                }
            }
        }
    }
    assert!(wide.is_empty(), "wrap these comments at {WIDTH} columns: {wide:#?}");
}
