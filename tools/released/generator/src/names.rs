//! The public paths of a library, and one short name for each type and trait that the lists mention.

use rustdoc_types::{Crate, Id, ItemEnum, ItemKind};
use std::collections::{BTreeMap, BTreeSet};

/// Names that the lists use without importing them: the standard prelude's, and those of `items/src/demands.rs`.
const RESERVED: &str = "AsMut AsRef Auto Box Clone Copy Default Demand DeserializeOwned DoubleEndedIterator Drop Eq \
    ExactSizeIterator Extend Fn FnMut FnOnce From FromIterator Future Into IntoIterator Iterator New Option Ord \
    PartialEq PartialOrd PhantomData Result Send Sized String Sync ToOwned ToString TryFrom TryInto Unpin Vec";

/// One way for a user to name an item.
pub struct Export {
    pub path: String,
    pub id: Id,
}

/// Returns every public path of a library. An item's usual path comes before its others.
pub fn list_exports(build: &Crate) -> Vec<Export> {
    let mut exports = Vec::new();
    let root = build.index[&build.root].name.as_deref().expect("a crate has a name");
    visit_module(build, build.root, root, &mut exports);
    exports.sort_by_key(|export| {
        (
            export.path.contains("::prelude::"),
            export.path.len(),
            export.path.clone(),
        )
    });
    exports
}

fn visit_module(build: &Crate, module: Id, prefix: &str, exports: &mut Vec<Export>) {
    let Some(ItemEnum::Module(module)) = build.index.get(&module).map(|item| &item.inner) else {
        panic!("{prefix}: only the items of a module of the same crate can be listed after `pub use …::*`");
    };
    for item in module.items.iter().map(|id| &build.index[id]) {
        let (name, id) = match &item.inner {
            ItemEnum::Use(import) => {
                let id = import.id.expect("no primitive type is re-exported");
                if import.is_glob {
                    visit_module(build, id, prefix, exports);
                    continue;
                }
                (&import.name, id)
            }
            ItemEnum::Module(inner) if inner.is_stripped => continue,
            _ => (item.name.as_ref().expect("an item of a module has a name"), item.id),
        };
        let path = format!("{prefix}::{name}");
        if let Some(ItemEnum::Module(_)) = build.index.get(&id).map(|item| &item.inner) {
            visit_module(build, id, &path, exports);
        }
        exports.push(Export { path, id });
    }
}

/// What the lists call a type or trait.
pub struct Name {
    pub short: String,
    /// The path to import it from; `None` if it is always in scope.
    pub path: Option<String>,
    /// Whether a crate other than the listed libraries defines it.
    pub is_foreign: bool,
}

/// The names of all libraries, by the path of the definition, which is all that rustdoc says of another crate's item.
pub struct Names(BTreeMap<Vec<String>, Name>);

impl Names {
    /// Names the public types of `builds` and the foreign ones that they may mention.
    pub fn assign<'a>(builds: impl Iterator<Item = &'a Crate> + Clone) -> Self {
        let ours: BTreeSet<&String> = builds.clone().map(|build| &build.paths[&build.root].path[0]).collect();
        let mut paths: BTreeMap<&Vec<String>, String> = BTreeMap::new();
        for build in builds {
            for export in list_exports(build) {
                let summary = build.paths.get(&export.id);
                if let Some(own) = summary.filter(|summary| summary.crate_id == 0 && is_type(summary.kind)) {
                    paths.entry(&own.path).or_insert(export.path);
                }
            }
            let mentioned = list_mentioned(build);
            for (id, summary) in &build.paths {
                if is_type(summary.kind) && !ours.contains(&summary.path[0]) && mentioned.contains(&id.0) {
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
                is_foreign: !ours.contains(&definition[0]),
            };
            names.insert(definition.clone(), name);
        }
        Self(names)
    }

    /// Returns the name of a type or trait, or `None` for another kind of item or one that users cannot name.
    pub fn get(&self, build: &Crate, id: Id) -> Option<&Name> {
        let summary = build.paths.get(&id).filter(|summary| is_type(summary.kind))?;
        self.0.get(&summary.path)
    }
}

fn is_type(kind: ItemKind) -> bool {
    use ItemKind::{Enum, Struct, Trait, TypeAlias};
    matches!(kind, Struct | Enum | Trait | TypeAlias)
}

/// Returns the ids in the library's own declarations. `Crate::paths` also has thousands that nothing refers to.
fn list_mentioned(build: &Crate) -> BTreeSet<u32> {
    let own = build.index.values().filter(|item| match &item.inner {
        ItemEnum::Impl(block) => block.blanket_impl.is_none(),
        _ => item.crate_id == 0,
    });
    let mut ids = BTreeSet::new();
    for item in own {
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
        ["core" | "alloc" | "std", module, .., name] => format!("std::{module}::{name}"),
        ["serde_core", "de", name @ "DeserializeOwned"] => format!("serde::de::{name}"),
        ["serde_core", .., name] => format!("serde::{name}"),
        ["clap_builder", .., name] => format!("clap::{name}"),
        ["sqlx_core", .., name] => format!("sqlx::{name}"),
        [library, .., name] => format!("{library}::{name}"),
        _ => unreachable!("a type lies in a crate"),
    }
}
