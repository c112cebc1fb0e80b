//! One short name for each type and trait that the lists mention.

use crate::exports::{Exceptions, list_exports};
use crate::linked::Build;
use rustdoc_types::{Id, ItemKind};
use std::collections::{BTreeMap, BTreeSet};

/// Names that the lists use without importing them: the standard prelude's, and those of `items/src/demands.rs`.
const RESERVED: &str = "AsMut AsRef Auto Box Clone Copy Default Demand DeserializeOwned DoubleEndedIterator Drop Eq \
    ExactSizeIterator Extend Fn FnMut FnOnce From FromIterator Future Into IntoIterator Iterator New Option Ord \
    PartialEq PartialOrd PhantomData Result Send Sized String Sync ToOwned ToString TryFrom TryInto Unpin Vec";

/// What the lists call a type or trait.
pub struct Name {
    pub short: String,
    /// The path to import it from; `None` if it is always in scope.
    pub path: Option<String>,
    /// The library whose list has the type, or `None` for a type of other people's crates.
    pub owner: Option<Owner>,
}

/// The first library that offers a type. Which crate defines the type is no promise.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Owner {
    /// A library's position is greater than those of the libraries that it depends on.
    position: usize,
    pub library: String,
}

/// The names of all libraries, by the path of the definition, which is the same in all builds.
pub struct Names(BTreeMap<Vec<String>, Name>);

impl Names {
    /// Names the offered types of `builds` and the foreign ones that they may mention.
    pub fn assign(builds: &[Build], exceptions: &Exceptions) -> Self {
        let mut paths: BTreeMap<&Vec<String>, String> = BTreeMap::new();
        let mut owners: BTreeMap<&Vec<String>, Owner> = BTreeMap::new();
        for (position, build) in builds.iter().enumerate() {
            for export in list_exports(build, exceptions) {
                if let Some(summary) = build.paths.get(&export.id)
                    && is_type(summary.kind)
                    && build.index.contains_key(&export.id)
                {
                    let library = build.library.clone();
                    paths.entry(&summary.path).or_insert(export.path);
                    owners.entry(&summary.path).or_insert(Owner { position, library });
                }
            }
            let mentioned = list_mentioned(build);
            for (id, summary) in &build.paths {
                if is_type(summary.kind) && !build.crates.contains(&summary.path[0]) && mentioned.contains(&id.0) {
                    paths.insert(&summary.path, guess_public_path(&summary.path));
                }
            }
        }
        let count = |last: &str| {
            paths
                .values()
                .filter(|path| path.rsplit("::").next() == Some(last))
                .count()
        };
        let mut taken: BTreeSet<String> = RESERVED.split(' ').map(String::from).collect();
        let mut names = BTreeMap::new();
        for (&definition, path) in &paths {
            let mut segments = path.rsplit("::");
            let mut short = segments.next().expect("a path is not empty").to_owned();
            let is_standard = path.starts_with("std::") && !["std::fmt::Result", "std::io::Result"].contains(&&**path);
            let is_in_scope = is_standard && RESERVED.split(' ').any(|name| name == short);
            // `Options` of two modules become `shrink_Options` and `linearizability_Options`.
            while !is_in_scope && (count(&short) > 1 || !taken.insert(short.clone())) {
                short = format!("{}_{short}", segments.next().expect("whole paths differ"));
            }
            let name = Name {
                short,
                path: (!is_in_scope).then(|| path.clone()),
                owner: owners.remove(definition),
            };
            names.insert(definition.clone(), name);
        }
        Self(names)
    }

    /// Returns the name of a type or trait, or `None` for another kind of item or one that users cannot name.
    pub fn get(&self, build: &Build, id: Id) -> Option<&Name> {
        let summary = build.paths.get(&id).filter(|summary| is_type(summary.kind))?;
        let name = self.0.get(&summary.path)?;
        // Users of `squall-engine` alone cannot name a type to which only `squall` has a path.
        match &name.owner {
            Some(owner) if !build.crates.contains(&owner.library) => None,
            _ => Some(name),
        }
    }
}

fn is_type(kind: ItemKind) -> bool {
    use ItemKind::{Enum, Struct, Trait, TypeAlias};
    matches!(kind, Struct | Enum | Trait | TypeAlias)
}

/// Returns the ids in our own declarations. `Build::paths` also has thousands that nothing refers to.
fn list_mentioned(build: &Build) -> BTreeSet<u32> {
    let mut ids = BTreeSet::new();
    for item in build.index.values() {
        let json = serde_json::to_string(&item.inner).expect("it was read from JSON");
        let numbers = json.split("\"id\":").skip(1).map(|rest| rest.split([',', '}']).next());
        ids.extend(numbers.filter_map(|number| number?.parse::<u32>().ok()));
    }
    ids
}

/// Returns where a foreign item is exported, given where it is defined. A wrong guess does not compile.
fn guess_public_path(definition: &[String]) -> String {
    let segments: Vec<&str> = definition.iter().map(String::as_str).collect();
    match segments.as_slice() {
        ["core", "sync", "atomic", name] => format!("std::sync::atomic::{name}"),
        ["std", "os", "fd", .., name] => format!("std::os::fd::{name}"),
        ["std", "os", "unix", module, .., name] => format!("std::os::unix::{module}::{name}"),
        ["core" | "alloc" | "std", module, .., name] => format!("std::{module}::{name}"),
        ["serde_core", "de", name @ "DeserializeOwned"] => format!("serde::de::{name}"),
        ["serde_core", .., name] => format!("serde::{name}"),
        ["clap_builder", .., name] => format!("clap::{name}"),
        ["sqlx_core", .., name] => format!("sqlx::{name}"),
        ["proptest", module, .., name] => format!("proptest::{module}::{name}"),
        ["tokio", "runtime", "task", .., name] => format!("tokio::task::{name}"),
        ["tokio", module, inner @ ("error" | "unix"), name] => format!("tokio::{module}::{inner}::{name}"),
        ["tokio", module, .., name] => format!("tokio::{module}::{name}"),
        [library, .., name] => format!("{library}::{name}"),
        _ => unreachable!("a type lies in a crate"),
    }
}
