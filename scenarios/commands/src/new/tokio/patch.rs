//! Writes the packages in `.squall`, and checks that the patch among them is in effect.
//!
//! | folder | package |
//! |---|---|
//! | `tokio` | the patch: the source of `squall-tokio-core` under Tokio's name |
//! | `real-tokio` | a [copy](super::real) of Tokio. Taken from the registry, it would be patched too |
//! | `quanta-VERSION` | a copy of quanta that reads the simulated clock, if the crate has that |
//! | `squall`, `squall-tokio` | links that re-export those crates, so that no committed file has their paths |

use super::cargo;
use super::changes::Changes;
use super::document::{self, add, entries, items, text};
use super::real::{self, Edit, QUANTA_EDITS, TOKIO_EDITS};
use super::sources::Sources;
use crate::error::CliError;
use serde_json::{Value, json};
use std::path::Path;

/// The newest Tokio with which the patch was tested.
const TESTED_TOKIO: &str = "1.55.1";

/// Packages, versions and features that the command line adds below the patch or below common libraries. If the tests
/// lacked them, `--features cli` would compile all that depends on Tokio a second time.
const SHARED_FEATURES: [(&str, &str, &[&str]); 7] = [
    ("chrono", "0.4", &["clock"]),
    ("memchr", "2", &["default"]),
    ("num-traits", "0.2", &["std"]),
    // Without `use-libc` its system calls are raw, and would get past the simulation.
    ("rustix", "1", &["process", "system", "termios", "use-libc"]),
    ("serde_json", "1", &["alloc"]),
    ("twox-hash", "2", &["xxhash64"]),
    ("unicode-width", "0.2", &["default"]),
];

/// Writes the packages that every simulation has into the folder `local`. Its runs begin at `date` by default.
pub(super) fn write_packages(
    sources: &Sources,
    date: Option<&str>,
    local: &Path,
    changes: &mut Changes,
) -> Result<(), CliError> {
    let real = sources.package("tokio")?;
    if let Some(file) = real::find_misfit(real, TOKIO_EDITS)? {
        return Err(CliError::Usage(format!(
            "the patch does not fit Tokio {}, which has changed {}: upgrade Squall, or run `cargo update tokio \
             --precise {TESTED_TOKIO}` in your crate",
            text(&real["version"]),
            file.display()
        )));
    }
    write_copy(real, TOKIO_EDITS, &local.join("real-tokio"), changes)?;
    let mut patch = describe_patch(sources.package("squall-tokio-core")?, real);
    patch["package"]["build"] = false.into();
    // Compiled in, the date reaches every test, however it is started. `Manifest::date` has checked its characters.
    if let Some(date) = date {
        let script = format!("fn main() {{\n    println!(\"cargo::rustc-env=SQUALL_DATE_OF_PATCH={date}\");\n}}\n");
        changes.write(&local.join("tokio/build.rs"), &script)?;
        patch["package"]["build"] = "build.rs".into();
    }
    write_manifest(&local.join("tokio"), &patch, changes)?;
    for name in ["squall", "squall-tokio"] {
        let folder = local.join(name);
        write_manifest(&folder, &describe_link(sources, name)?, changes)?;
        changes.write(
            &folder.join("lib.rs"),
            &format!("pub use {}::*;\n", name.replace('-', "_")),
        )?;
    }
    Ok(())
}

/// Writes a copy of a package of quanta into `local`, and returns its folder's name. Returns `None` for a version that
/// the edit does not fit.
pub(super) fn write_quanta(quanta: &Value, local: &Path, changes: &mut Changes) -> Result<Option<String>, CliError> {
    if real::find_misfit(quanta, QUANTA_EDITS)?.is_some() {
        return Ok(None);
    }
    let name = format!("quanta-{}", text(&quanta["version"]));
    write_copy(quanta, QUANTA_EDITS, &local.join(&name), changes)?;
    Ok(Some(name))
}

fn write_copy(package: &Value, edits: &[Edit], folder: &Path, changes: &mut Changes) -> Result<(), CliError> {
    let mut copy = describe_copy(package);
    copy["lib"]["path"] = real::copy_source(package, edits, folder, changes)?.into();
    write_manifest(folder, &copy, changes)
}

fn write_manifest(folder: &Path, manifest: &Value, changes: &mut Changes) -> Result<(), CliError> {
    let header = "# `squall new tokio` writes this file for this machine. Do not edit or commit it.\n";
    changes.write(
        &folder.join("Cargo.toml"),
        &format!("{header}{}", document::format(manifest)),
    )
}

/// Returns a manifest that compiles the library of `package` where it lies.
fn describe_copy(package: &Value) -> Value {
    let mut manifest = json!({
        "package": { "name": package["name"], "version": package["version"], "edition": package["edition"] },
        "lib": { "path": cargo::find_library(package).map(|library| &library["src_path"]) },
        "features": package["features"],
        // Cargo shows the warnings of a package that comes by path.
        "lints": { "rust": { "warnings": "allow" } },
    });
    for dependency in items(&package["dependencies"]) {
        if dependency["kind"].is_null() {
            cargo::add_dependency(&mut manifest, dependency)["optional"] = dependency["optional"].clone();
        }
    }
    manifest
}

fn describe_patch(core: &Value, real: &Value) -> Value {
    let mut manifest = describe_copy(core);
    manifest["package"]["name"] = "tokio".into();
    // The suffix meets every requirement that the real version does, and tells the two apart in the lock file.
    manifest["package"]["version"] = format!("{}+squall", text(&real["version"])).into();
    manifest["dependencies"]["tokio"]["path"] = "../real-tokio".into();
    let features = &mut manifest["features"];
    for (name, implied) in entries(&real["features"]) {
        add(&mut features[name], format!("tokio/{name}").into());
        // Build scripts get a Tokio of their own, without the features that the simulation asks for.
        add(&mut features[name], "patch".into());
        // `full` must turn on our `signal` as well as Tokio's.
        for other in items(implied) {
            if real["features"][text(other)].is_array() {
                add(&mut features[name], other.clone());
            }
        }
    }
    if features["patch"].is_null() {
        features["patch"] = json!([]);
    }
    if !cargo::folder_of(real).join("src/fs/file_times.rs").exists() {
        add(&mut features["patch"], "lacks-file-times".into());
    }
    manifest
}

fn describe_link(sources: &Sources, name: &str) -> Result<Value, CliError> {
    let mut manifest = json!({
        "package": { "name": format!("{name}-link"), "edition": "2024" },
        "lib": { "path": "lib.rs" },
        "dependencies": { name: sources.dependency(name) },
    });
    manifest["dependencies"][name]["default-features"] = false.into();
    for (feature, _) in entries(&sources.package(name)?["features"]) {
        add(&mut manifest["features"][feature], format!("{name}/{feature}").into());
    }
    for (package, version, features) in SHARED_FEATURES {
        manifest["dependencies"][package] =
            json!({ "version": version, "default-features": false, "features": features });
    }
    Ok(manifest)
}

/// Says what a dependency on Tokio must be like for the patch of `version` to replace it.
pub(super) fn remedy(version: &str) -> String {
    format!(
        "every crate must take Tokio from crates.io, not from Git or a path, and all must allow one \
         version from 1.51 on, such as {version}"
    )
}

/// Checks that the resolved graph has no Tokio 1.x but the two in `local`.
pub(super) fn verify(metadata: &Value, local: &Path, version: &str) -> Result<(), CliError> {
    let packages = items(&metadata["packages"]);
    let mut tokios = packages.iter().filter(|package| cargo::is_tokio(package));
    let Some(stray) = tokios.find(|package| !cargo::folder_of(package).starts_with(local)) else {
        return Ok(());
    };
    let mut users = Vec::new();
    for node in items(&metadata["resolve"]["nodes"]) {
        if items(&node["dependencies"]).contains(&stray["id"])
            && let Some(user) = packages.iter().find(|package| package["id"] == node["id"])
        {
            users.push(text(&user["name"]));
        }
    }
    Err(CliError::Usage(format!(
        "the patch does not reach {}, which would use the real network through {}: {}",
        users.join(", "),
        text(&stray["id"]),
        remedy(version)
    )))
}
