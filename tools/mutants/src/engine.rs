//! Trims the copy of the engine to what a run needs. The command line, the shrinker and the viewer would take most of
//! the build.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use anyhow::Result;

/// The engine's crate root.
pub const LIB: &str = "scenarios/src/lib.rs";
/// The engine's manifest.
pub const MANIFEST: &str = "scenarios/Cargo.toml";

/// What the trimmed crate root has besides its modules.
const ITEMS: &str = "pub use {checker, run::register, simulator};\npub const TOOL: &str = \"mutants\";\n";

/// Returns the crate root and the manifest with only what the service and `worker` use, directly or not.
///
/// # Errors
/// Fails if a source file cannot be read.
pub fn trimmed(root: &Path, worker: &str) -> Result<(String, String)> {
    let users = code(&root.join("systems/raft-kv/src"))? + worker;
    let mut wanted = named_after("squall::", &users);
    let (mut modules, mut kept) = (BTreeSet::new(), String::new());
    while let Some(module) = wanted.pop() {
        let path = root.join(LIB).with_file_name(&module);
        let text = code(&path)? + &code(&path.with_extension("rs"))?;
        if !text.is_empty() && modules.insert(module) {
            wanted.extend(named_after("crate::", &text));
            kept += &text;
        }
    }
    let lib: String = modules.iter().map(|module| format!("pub mod {module};\n")).collect();
    let manifest = fs::read_to_string(root.join(MANIFEST))?;
    let mut section = "";
    let lines = manifest.split_inclusive('\n').filter(|line| {
        section = if line.starts_with('[') { line.trim() } else { section };
        let dependency = line.split_once(".workspace").filter(|_| section == "[dependencies]");
        dependency.is_none_or(|(name, _)| kept.contains(&(name.replace('-', "_") + "::")))
    });
    Ok((lib + ITEMS, lines.collect()))
}

/// Returns the Rust code at or below `path`, without comments and tests.
fn code(path: &Path) -> Result<String> {
    if path.file_stem().is_some_and(|stem| stem == "tests") {
        return Ok(String::new());
    }
    if path.is_dir() {
        return fs::read_dir(path)?.map(|entry| code(&entry?.path())).collect();
    }
    if !path.is_file() || path.extension().is_none_or(|extension| extension != "rs") {
        return Ok(String::new());
    }
    let text = fs::read_to_string(path)?;
    let lines = text
        .split_inclusive('\n')
        .take_while(|line| !line.starts_with("mod tests {"));
    Ok(lines.filter(|line| !line.trim_start().starts_with("//")).collect())
}

/// Returns the names that follow `prefix`, alone or in braces.
fn named_after(prefix: &str, code: &str) -> Vec<String> {
    let is_separator = |c: char| !c.is_alphanumeric() && c != '_';
    let paths = code
        .split(prefix)
        .skip(1)
        .filter_map(|rest| match rest.starts_with('{') {
            true => rest.split(';').next(),
            false => rest.split(is_separator).next(),
        });
    let names = paths.flat_map(|path| path.split(is_separator));
    names.filter(|name| !name.is_empty()).map(str::to_owned).collect()
}
