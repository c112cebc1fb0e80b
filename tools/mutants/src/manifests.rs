//! The manifests of the mutated workspace. Its own profiles are left out, because their settings for single packages
//! would win over any general setting here.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::{Context, Result};
use toml::{Table, Value, toml};

/// The folders of the mutated packages.
const MUTATED: [&str; 5] = [
    "raft-core",
    "systems/raft-kv",
    "systems/paxos",
    "systems/primary-backup",
    "systems/abd-register",
];

/// The packages in a run's inner loop. No others are optimised.
const HOT: [&str; 23] = [
    "paxos",
    "primary-backup",
    "abd-register",
    "switch",
    "raft-core",
    "raft-kv",
    "simulator",
    "checker",
    "checker-core",
    "checker-history",
    "squall-run",
    "squall-scenario",
    "blake3",
    "bytes",
    "crc32c",
    "lz4_flex",
    "memchr",
    "postcard",
    "ppv-lite86",
    "prost",
    "rand_chacha",
    "twox-hash",
    "xxhash-rust",
];

/// Returns the manifests that differ from those of the workspace at `root`, by path.
///
/// # Errors
/// Fails if one cannot be read.
pub fn rewrite(root: &Path, is_optimised: bool) -> Result<BTreeMap<String, String>> {
    let read = |name: &str| {
        let parsed = || anyhow::Ok(std::fs::read_to_string(root.join(name))?.parse::<Table>()?);
        parsed().with_context(|| name.to_owned())
    };
    let mut manifests = vec![
        ("Cargo.toml".to_owned(), for_worker(read("Cargo.toml")?, is_optimised)?),
        ("switch/Cargo.toml".to_owned(), describe_package("switch")),
    ];
    let mut needed = toml! {
        serde.workspace = true
        serde_json.workspace = true
        squall.workspace = true
        squall-base.workspace = true
        squall-run.workspace = true
        switch.workspace = true
    };
    for folder in MUTATED {
        let name = format!("{folder}/Cargo.toml");
        let mut manifest = read(&name)?;
        table(&mut manifest, "dependencies")?.extend(toml! { switch.workspace = true });
        manifests.push((name, manifest));
        if let Some(system) = folder.strip_prefix("systems/") {
            let path = format!("../{folder}");
            needed.insert(system.to_owned(), toml! { path = (path) }.into());
        }
    }
    let mut worker = describe_package("worker");
    worker.insert("dependencies".to_owned(), needed.into());
    manifests.push(("worker/Cargo.toml".to_owned(), worker));
    Ok(manifests
        .into_iter()
        .map(|(name, one)| (name, one.to_string()))
        .collect())
}

fn describe_package(name: &str) -> Table {
    toml! { package = { name = (name), edition = "2024" } }
}

fn table<'t>(parent: &'t mut Table, key: &str) -> Result<&'t mut Table> {
    let found = parent.get_mut(key).and_then(Value::as_table_mut);
    found.with_context(|| format!("a manifest has no [{key}]"))
}

/// Makes the worker the workspace's only program, with `release` as its profile.
fn for_worker(mut manifest: Table, is_optimised: bool) -> Result<Table> {
    let workspace = table(&mut manifest, "workspace")?;
    workspace.extend(toml! {
        members = ["worker"]
        default-members = ["worker"]
    });
    // The engine has the facade's paths, and builds no command line.
    table(workspace, "dependencies")?.extend(toml! {
        squall = { package = "squall-engine", path = "scenarios/engine" }
        switch = { path = "switch" }
    });
    // As in the `squall` binary, an overflow panics in our crates only.
    let mut packages = toml! { "*" = { overflow-checks = false } };
    for name in HOT.into_iter().filter(|_| is_optimised) {
        packages.insert(name.to_owned(), toml! { opt-level = 2 }.into());
    }
    manifest.extend(toml! {
        [profile.release]
        opt-level = 0
        overflow-checks = true
        codegen-units = 8
        package = (packages)
    });
    Ok(manifest)
}
