//! The paths that a library offers: those that are public, and not hidden from its documentation.

use crate::linked::Build;
use rustdoc_types::{Attribute, Id, Item, ItemEnum, ItemKind};
use std::collections::{BTreeMap, BTreeSet};

/// One way for a user to name an item.
pub struct Export {
    pub path: String,
    pub id: Id,
}

/// The paths that are offered although they are hidden.
pub struct Exceptions(BTreeSet<String>);

impl Exceptions {
    /// Reads one path from each line that is no comment.
    pub fn parse(text: &str) -> Self {
        let paths = text.lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
        Self(paths.map(String::from).collect())
    }
}

/// Returns every offered path of a library. An item's usual path comes before its others.
pub fn list_exports(build: &Build, exceptions: &Exceptions) -> Vec<Export> {
    let mut exports = Vec::new();
    let mut modules = vec![(build.library.clone(), build.roots[&build.library])];
    while let Some((prefix, module)) = modules.pop() {
        for ((name, _), member) in list_members(build, module) {
            let path = format!("{prefix}::{name}");
            if member.is_hidden && !exceptions.0.contains(&path) {
                continue;
            }
            let is_module = matches!(build.find(member.id).map(|item| &item.inner), Some(ItemEnum::Module(_)));
            // A whole library, such as `squall::checker`, has a list of its own.
            let is_library = build.roots.values().any(|root| *root == member.id);
            if is_module && !is_library {
                modules.push((path.clone(), member.id));
            }
            exports.push(Export { path, id: member.id });
        }
    }
    exports.sort_by_key(|export| {
        (
            export.path.contains("::prelude::"),
            export.path.len(),
            export.path.clone(),
        )
    });
    exports
}

pub fn is_hidden(item: &Item) -> bool {
    has_attribute(item, "#[doc(hidden)]")
}

fn has_attribute(item: &Item, text: &str) -> bool {
    item.attrs.contains(&Attribute::Other(text.into()))
}

/// A name in a module.
struct Member {
    id: Id,
    is_hidden: bool,
}

/// A module may have one name in each of these.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Namespace {
    Type,
    Value,
    Macro,
}

fn find_namespace(build: &Build, id: Id) -> Namespace {
    match build.paths.get(&id).map(|summary| summary.kind) {
        Some(ItemKind::Function | ItemKind::Constant | ItemKind::Static) => Namespace::Value,
        Some(ItemKind::Macro | ItemKind::ProcAttribute | ItemKind::ProcDerive) => Namespace::Macro,
        _ => Namespace::Type,
    }
}

fn list_members(build: &Build, module: Id) -> BTreeMap<(String, Namespace), Member> {
    let Some(ItemEnum::Module(module)) = build.find(module).map(|item| &item.inner) else {
        let path = build.paths[&module].path.join("::");
        panic!("`pub use {path}::*` names no module of a crate that `add` documents");
    };
    let mut named = BTreeMap::new();
    let mut globbed = BTreeMap::new();
    for item in module.items.iter().filter_map(|id| build.find(*id)) {
        match &item.inner {
            ItemEnum::Use(import) => {
                let id = import.id.expect("no primitive type is re-exported");
                if import.is_glob {
                    for (key, mut member) in list_members(build, id) {
                        member.is_hidden |= is_hidden(item);
                        globbed.insert(key, member);
                    }
                    continue;
                }
                // `#[doc(inline)]` shows a hidden definition, as `kit::settings!` shows `__kit_settings!`.
                let stays_hidden = build.find(id).is_some_and(is_hidden) && !has_attribute(item, "#[doc(inline)]");
                let is_hidden = is_hidden(item) || stays_hidden;
                let key = (import.name.clone(), find_namespace(build, id));
                named.insert(key, Member { id, is_hidden });
            }
            // It is private, and documented only because something in it is re-exported.
            ItemEnum::Module(inner) if inner.is_stripped => {}
            _ => {
                let name = item.name.clone().expect("an item of a module has a name");
                let member = Member {
                    id: item.id,
                    is_hidden: is_hidden(item),
                };
                named.insert((name, find_namespace(build, item.id)), member);
            }
        }
    }
    // A module's own names shadow those of a glob. That is how `squall-tokio` replaces items of Tokio.
    globbed.extend(named);
    globbed
}
