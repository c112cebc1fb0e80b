//! `squall new tokio`: writes or refreshes a workspace in which an existing crate and all of its dependencies get the
//! simulated Tokio. `docs/reference/tokio.md` describes the result.
//!
//! It writes nothing outside that workspace, and never lets Cargo resolve the user's.
//!
//! The command refuses a directory that a workspace's `members` match. For a crate with a library, it also refuses
//! `[replace]`, a Tokio that is not from crates.io, and a requirement that allows no Tokio from 1.51 on.
//!
//! The workspace patches Tokio. The patch also makes rustix 1.x and quanta 0.9 to 0.12 call the C library, where Squall
//! sees them.
//!
//! Without the patch, a task is delayed only after it has taken a lock, and the tasks of a `JoinSet` are not delayed
//! individually. On platforms without glibc, a dependency's timers can fire late.
//!
//! A later Tokio than the patch knows is refused if it lacks a line that the patch relies on, and otherwise works
//! without its new socket and file methods.

mod cargo;
mod changes;
mod document;
mod lock;
mod manifest;
mod patch;
mod project;
mod real;
mod sources;
mod starters;
mod tables;

use super::origin::OriginArgs;
use crate::error::{CliError, Done};
use crate::terminal::options::Global;
use crate::terminal::output;
use changes::Changes;
use clap::Args;
use document::{items, text};
use lock::Lock;
use manifest::Manifest;
use project::{Project, relative_path};
use serde::Serialize;
use serde_json::{Value, json};
use sources::Sources;
use squall_base::file_error::FileError;
use squall_base::{exit, shell};
use std::path::{Path, PathBuf};
use tables::Resolved;

/// The folder for the files that have this machine's paths.
const LOCAL: &str = ".squall";

/// Arguments of `squall new tokio`.
#[derive(Args, Debug)]
pub(super) struct TokioArgs {
    /// The crate to simulate, or a simulation to refresh (default: the current folder)
    #[arg(value_name = "CRATE_DIR")]
    folder: Option<PathBuf>,
    /// Write the workspace to this folder (default: `simulation` in the crate)
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    #[command(flatten)]
    origin: OriginArgs,
}

/// The result of the command.
#[derive(Serialize)]
struct Written {
    folder: String,
    /// Whether the simulation was there before.
    refreshed: bool,
    /// The version of the real Tokio.
    tokio: String,
    /// The versions that differ from those of the user's lock file.
    moved: Vec<String>,
}

/// Runs `squall new tokio`.
pub(super) fn write_workspace(args: &TokioArgs, global: &Global) -> Done {
    let project = Project::find(args)?;
    let local = project.out.join(LOCAL);
    let mut changes = Changes::default();
    let existing = Manifest::read(&project.out)?;
    let refreshed = existing.is_some();
    let mut manifest = match existing {
        Some(manifest) if manifest.record["crate"] == project.crate_path() => manifest,
        Some(_) => {
            let what = "it simulates another crate: choose another folder with --out DIR";
            return Err(FileError::bad(&project.out, what).into());
        }
        None => write_starters(&project, &mut changes)?,
    };

    let origin = sources::choose_origin(&args.origin, &manifest.record["origin"], &local)?;
    let production = Lock::read(&project.root)?;
    let lock = choose_lock(&project, &production, &mut manifest)?;
    output::notice(global, &"resolving the dependencies, which Cargo may have to download");
    let demands = tables::derive_demands(&project, &manifest.own, &local.join(sources::PROBE))?;
    let sources = Sources::fetch(origin, &demands, &lock, &local)?;
    let tokio = text(&sources.package("tokio")?["version"]);
    manifest.record["origin"] = sources.portable_origin();
    patch::write_packages(&sources, manifest.date(&project.out)?, &local, &mut changes)?;
    changes.write(&project.out.join("Cargo.lock"), &lock.format_without_tokio())?;

    // The profile, the optional dependencies and quanta follow from the graph, so it takes two rounds.
    let mut resolved = None;
    for _ in 0..2 {
        let mut tables = tables::derive(&project, &manifest.own, resolved.as_ref())?;
        if let Some(resolved) = &resolved {
            patch_quanta(resolved, &mut tables, &local, &mut changes, global)?;
        }
        changes.write(&project.out.join("Cargo.toml"), &manifest.format(&tables))?;
        resolved = Some(resolve(&project, tokio)?);
    }
    let written = Written {
        folder: show_folder(&project),
        refreshed,
        tokio: tokio.to_owned(),
        moved: production.list_moves(&Lock::read(&project.out)?),
    };
    changes.keep();
    output::result(global, &written, || describe(&written, &manifest))?;
    Ok(exit::PASSED)
}

/// Begins a simulation in a folder that is new or empty.
fn write_starters(project: &Project, changes: &mut Changes) -> Result<Manifest, CliError> {
    if project.out.read_dir().is_ok_and(|mut files| files.next().is_some()) {
        let what = "it has files, but no Cargo.toml that this command wrote: choose another folder with --out DIR";
        return Err(FileError::bad(&project.out, what).into());
    }
    // If this process is killed while Cargo downloads, the manifest lets the next one finish the work.
    let crate_name = text(&project.package["name"]);
    let manifest = Manifest::new(&project.out, crate_name, &project.crate_path(), project.has_library())?;
    changes.write(&project.out.join("Cargo.toml"), &manifest.format(&Value::Null))?;
    starters::write(project, changes)?;
    Ok(manifest)
}

/// Returns the versions to start from: the simulation's own, until the user's lock file changes.
fn choose_lock(project: &Project, production: &Lock, manifest: &mut Manifest) -> Result<Lock, FileError> {
    let previous = Lock::read(&project.out)?;
    let Some(file) = document::read_text(&project.root.join("Cargo.lock"))? else {
        return Ok(previous);
    };
    let checksum = manifest::checksum(&file);
    if manifest.record["lock"] == checksum && previous.has("tokio") {
        // The entry of quanta is that of our copy, which would not hold the registry's to that version.
        return Ok(previous.without("quanta").completed_by(production));
    }
    manifest.record["lock"] = checksum.into();
    Ok(production.completed_by(&previous))
}

/// Adds a patch to `tables` for each version of quanta in the graph, so that it reads the simulated clock.
fn patch_quanta(
    resolved: &Resolved,
    tables: &mut Value,
    local: &Path,
    changes: &mut Changes,
    global: &Global,
) -> Result<(), CliError> {
    for package in items(&resolved.metadata["packages"]) {
        if package["name"] != "quanta" {
            continue;
        }
        if cargo::is_from_crates_io(package)
            && let Some(folder) = patch::write_quanta(package, local, changes)?
        {
            // The key of a patch cannot have a dot.
            let key = folder.replace(['.', '+'], "-");
            tables["patch"]["crates-io"][key] = json!({ "package": "quanta", "path": format!("{LOCAL}/{folder}") });
        } else {
            let version = text(&package["version"]);
            let remedy = "take 0.9 to 0.12 from crates.io, or use std's clock in its place";
            output::notice(
                global,
                &format_args!("quanta {version} is not covered, and reads real time: {remedy}"),
            );
        }
    }
    Ok(())
}

/// Resolves the simulation, and checks that the patch for this version of Tokio is in effect.
fn resolve(project: &Project, tokio: &str) -> Result<Resolved, CliError> {
    let failure = format!(
        "the simulation's dependencies do not resolve; for the patch, {}",
        patch::remedy(tokio)
    );
    let metadata = cargo::resolve(&project.out, &failure)?;
    patch::verify(&metadata, &project.out.join(LOCAL), tokio)?;
    let lock = Lock::read(&project.out)?;
    Ok(Resolved { metadata, lock })
}

fn show_folder(project: &Project) -> String {
    match std::env::current_dir() {
        Ok(current) if current == project.out => ".".to_owned(),
        Ok(current) if project.out.starts_with(&current) => relative_path(&current, &project.out),
        _ => project.out.display().to_string(),
    }
}

fn describe(written: &Written, manifest: &Manifest) -> String {
    let Written { folder, tokio, .. } = written;
    let verb = if written.refreshed { "refreshed" } else { "wrote" };
    let mut text = format!("{verb} the workspace `{folder}`, in which every crate gets the simulated Tokio {tokio}\n");
    if !written.moved.is_empty() {
        text += "these versions differ from those of your Cargo.lock, which is unchanged:\n";
        text += &format!("  {}\n", written.moved.join("\n  "));
    }
    if !written.refreshed {
        text += "comments in its tests/simulate.rs and src/main.rs say where your server goes\n";
    }
    text += "try:\n  ";
    if folder != "." {
        text += &format!("cd {} && ", shell::quote(folder));
    }
    let features = if manifest.has_cli_by_default() {
        ""
    } else {
        " --features cli"
    };
    text + &format!("cargo test\n  cargo run{features} -- sweep\n")
}
