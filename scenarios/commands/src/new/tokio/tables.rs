//! Derives the generated tables of the simulation's manifest: the crate's dependencies, its patches, and the profile.

use super::cargo;
use super::document::{self, entries, items, text};
use super::lock::Lock;
use super::project::{Project, relative_path};
use crate::new::system::make_profile;
use serde_json::{Value, json};
use squall_base::file_error::FileError;
use std::path::Path;

/// The profile leaves these unoptimised because only `proptest` and the reports use them. A service may use them too.
const KEPT_OPTIMISED: [&str; 5] = ["indexmap", "rand", "regex-syntax", "uuid", "zerocopy"];

/// Only a simulation on Tokio compiles these, so the template cannot name them. Its runs hardly ever execute them.
const NOT_OPTIMISED: [&str; 2] = ["gimli", "iced-x86"];

/// What Cargo has made of a first version of the manifest.
pub(super) struct Resolved {
    pub(super) metadata: Value,
    pub(super) lock: Lock,
}

/// Returns the tables that go with the user's part `own`. Without `resolved`, they are only good for resolving.
pub(super) fn derive(project: &Project, own: &Value, resolved: Option<&Resolved>) -> Result<Value, FileError> {
    let mut tables = json!({});
    if let Some(resolved) = resolved {
        tables["profile"]["dev"]["package"] = derive_profile(project, &resolved.lock);
    }
    if !project.has_library() {
        return Ok(tables);
    }
    tables["patch"] = derive_patches(project, resolved, &project.out)?;
    for dependency in items(&project.package["dependencies"]) {
        let is_used = dependency["optional"] == false
            || resolved.is_some_and(|resolved| is_enabled(dependency, project, &resolved.metadata));
        if is_used && is_wanted(dependency, project, own) {
            let mut dependency = dependency.clone();
            rebase_path(&mut dependency, project, &project.out);
            cargo::add_dependency(&mut tables, &dependency);
        }
    }
    Ok(tables)
}

/// Returns the tables of a manifest in `folder` that requires of Tokio what the crate and its dependencies do.
pub(super) fn derive_demands(project: &Project, own: &Value, folder: &Path) -> Result<Value, FileError> {
    if !project.has_library() {
        return Ok(Value::Null);
    }
    let mut tables = json!({ "patch": derive_patches(project, None, folder)? });
    let name = text(&project.package["name"]);
    let chosen = &own["dependencies"][name];
    tables["dependencies"]["simulated-crate"] = json!({
        "package": name,
        "path": relative_path(folder, cargo::folder_of(&project.package)),
        "features": chosen["features"],
        "default-features": chosen["default-features"],
    });
    // The crate may have Tokio only for its tests, and the user's part may narrow the choice.
    let mut requirements = vec![own["dependencies"]["tokio"]["version"].as_str().unwrap_or("1")];
    for dependency in items(&project.package["dependencies"]) {
        let requirement = text(&dependency["req"]);
        let is_before_1 = requirement.trim_start_matches(['^', '~', '=']).starts_with("0.");
        if dependency["name"] == "tokio" && !is_before_1 && requirement != "*" {
            requirements.push(requirement);
        }
    }
    tables["dependencies"]["tokio"] = requirements.join(", ").into();
    Ok(tables)
}

fn is_wanted(dependency: &Value, project: &Project, own: &Value) -> bool {
    let key = cargo::key_of(dependency);
    // The user's part has these two, and Cargo refuses one package under two names.
    let is_present =
        dependency["name"] == "tokio" || dependency["path"].as_str() == cargo::folder_of(&project.package).to_str();
    let is_skipped = items(&own["package"]["metadata"]["squall"]["skip"]).contains(&key.into());
    dependency["kind"] != "build" && own["dependencies"][key].is_null() && !is_present && !is_skipped
}

/// Returns whether one of the crate's active features turns on an optional dependency.
fn is_enabled(dependency: &Value, project: &Project, metadata: &Value) -> bool {
    let nodes = items(&metadata["resolve"]["nodes"]);
    let Some(node) = nodes.iter().find(|node| node["id"] == project.package["id"]) else {
        return false;
    };
    let key = cargo::key_of(dependency);
    for feature in items(&node["features"]) {
        for implied in items(&project.package["features"][text(feature)]) {
            if *implied == format!("dep:{key}") || text(implied).starts_with(&format!("{key}/")) {
                return true;
            }
        }
    }
    false
}

/// Makes an entry's path relative to `folder`, so that it holds in every clone.
fn rebase_path(entry: &mut Value, project: &Project, folder: &Path) {
    if let Some(path) = entry["path"].as_str() {
        entry["path"] = relative_path(folder, &project.root.join(path)).into();
    }
}

fn derive_patches(project: &Project, resolved: Option<&Resolved>, folder: &Path) -> Result<Value, FileError> {
    let path = project.root.join("Cargo.toml");
    let root = document::read(&path)?;
    if !entries(&root["replace"]).is_empty() {
        return Err(FileError::bad(
            &path,
            "Cargo allows no patch beside [replace]: write its entries as [patch]",
        ));
    }
    let mut patches = Value::Null;
    for (source, table) in entries(&root["patch"]) {
        for (key, entry) in entries(table) {
            let name = entry["package"].as_str().unwrap_or(key);
            if name == "tokio" && source == "crates-io" {
                let what = "it patches Tokio already, and Squall's patch is made for the Tokio of crates.io: \
                            remove that entry while you run this command";
                return Err(FileError::bad(&path, what));
            }
            // A patch may be meant for another member of the workspace, and Cargo warns of an unused one.
            if resolved.is_none_or(|resolved| resolved.lock.has(name)) {
                patches[source][key] = entry.clone();
                rebase_path(&mut patches[source][key], project, folder);
            }
        }
    }
    Ok(patches)
}

/// Returns the settings of single packages. It names only those in `lock`, since Cargo warns of any other.
fn derive_profile(project: &Project, lock: &Lock) -> Value {
    let profile = make_profile(lock.has("squall-simulator"));
    let template: Value = toml::from_str(&profile).expect("the template is TOML");
    let mut packages = Value::Null;
    for (name, settings) in entries(&template["profile"]["dev"]["package"]) {
        if name == "*" || (lock.has(name) && !KEPT_OPTIMISED.contains(&name.as_str())) {
            packages[name] = settings.clone();
        }
    }
    for name in NOT_OPTIMISED.into_iter().filter(|name| lock.has(name)) {
        packages[name] = json!({ "opt-level": 0 });
    }
    // The user's crates are no members here, so "*" would treat them as code that nobody edits or debugs.
    for member in &project.members {
        let name = text(&member["name"]);
        if lock.has(name) {
            packages[name] = json!({ "codegen-units": 256, "debug": "line-tables-only", "incremental": true });
        }
    }
    packages
}
