//! Turns rustdoc's JSON of a release into Rust source that compiles only while every public item is usable as it was.
//!
//! `released-generator EXCEPTIONS OUT_FOLDER EARLIER_FOLDER… -- BUILD_FOLDER…` writes a `LIBRARY.rs` for each library.
//! The builds of a library stand together, after those of the libraries that it depends on. It then takes out of the
//! lists in OUT_FOLDER what those of the earlier releases have.
//!
//! This file owns the features. `linked` reads a build, `exports` says which paths it offers, `names` says what an item
//! is called, `syntax` prints types, `checks` says what is demanded of each kind of item, and `repeats` what an
//! earlier release demands already.

mod checks;
mod exports;
mod linked;
mod names;
mod repeats;
mod syntax;

use checks::Check;
use exports::Exceptions;
use linked::Build;
use names::Names;
use std::collections::{BTreeMap, BTreeSet};
use std::error::Error;
use std::fs;
use std::path::Path;

fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let groups: Vec<&[String]> = arguments.split(|argument| argument == "--").collect();
    let [[exceptions, to, earlier @ ..], folders] = groups.as_slice() else {
        return Err("usage: released-generator EXCEPTIONS OUT_FOLDER EARLIER_FOLDER… -- BUILD_FOLDER…".into());
    };
    let exceptions = Exceptions::parse(&fs::read_to_string(exceptions)?);
    let mut builds = Vec::new();
    for folder in *folders {
        builds.push(Build::read(Path::new(folder))?);
    }
    let names = Names::assign(&builds, &exceptions);
    for builds in builds.chunk_by(|one, other| one.library == other.library) {
        let file = Path::new(to).join(format!("{}.rs", builds[0].library));
        fs::write(file, render(builds, &exceptions, &names))?;
    }
    repeats::remove(Path::new(to), earlier)
}

/// Returns the source for one library: each check once, under the features with which it held.
fn render(builds: &[Build], exceptions: &Exceptions, names: &Names) -> String {
    let library = &builds[0].library;
    let mut held: BTreeMap<Check, BTreeSet<&str>> = BTreeMap::new();
    for build in builds {
        for check in checks::collect(build, exceptions, names) {
            held.entry(check).or_default().insert(&build.feature);
        }
    }
    let mut lines: BTreeMap<(String, Check), Vec<String>> = BTreeMap::new();
    for (mut check, features) in held {
        let part = std::mem::take(&mut check.part);
        let condition = render_condition(library, builds, &features);
        lines.entry((condition, check)).or_default().push(part);
    }
    let mut source = String::new();
    for (number, ((condition, check), parts)) in lines.iter().enumerate() {
        let line = check.join(parts).replace(checks::FRESH_NAME, &format!("_{number}"));
        source.push_str(&format!("{condition}{line}\n"));
    }
    source
}

/// Returns the `cfg` attribute of a check that held in the builds `features`.
fn render_condition(library: &str, builds: &[Build], features: &BTreeSet<&str>) -> String {
    // A feature can also end a check: it may add a field to a struct that is a literal without it.
    let by_default = features.contains("");
    let differing: Vec<String> = builds
        .iter()
        .map(|build| &build.feature)
        .filter(|feature| features.contains(feature.as_str()) != by_default)
        .map(|feature| format!("feature=\"{}-{feature}\"", library.replace('_', "-")))
        .collect();
    let any = match differing.as_slice() {
        [] => return String::new(),
        [only] => only.clone(),
        several => format!("any({})", several.join(",")),
    };
    if by_default {
        format!("#[cfg(not({any}))] ")
    } else {
        format!("#[cfg({any})] ")
    }
}
