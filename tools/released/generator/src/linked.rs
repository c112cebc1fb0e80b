//! One build of a library, with the crates behind it joined into one.
//!
//! rustdoc describes one crate at a time. Of another crate's item it gives only the path of the definition, and an id
//! that means nothing in that crate's own file. Here each definition gets one id for all files. So the rest of the
//! generator follows a re-export without knowing which crate defines the item.

use rustdoc_types::{Crate, FORMAT_VERSION, Id, Item, ItemEnum, ItemSummary};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::error::Error;
use std::fs;
use std::path::{Path, PathBuf};

/// Other people's crates that a library re-exports whole. Their paths are listed, and their signatures are not.
const FOREIGN_CRATES: [&str; 1] = ["tokio"];

pub struct Build {
    pub library: String,
    /// The feature that was on, or `""`.
    pub feature: String,
    /// The library, and all our crates that it depends on.
    pub crates: BTreeSet<String>,
    /// The root module of each crate that was read.
    pub roots: BTreeMap<String, Id>,
    /// The items of our crates.
    pub index: BTreeMap<Id, Item>,
    /// The items of `FOREIGN_CRATES`.
    pub foreign: BTreeMap<Id, Item>,
    /// Where each item that a crate mentions is defined.
    pub paths: BTreeMap<Id, ItemSummary>,
}

impl Build {
    /// Reads a folder `LIBRARY` or `LIBRARY+FEATURE`, which has a file `CRATE.json` for each crate.
    pub fn read(folder: &Path) -> Result<Self, Box<dyn Error>> {
        let name = folder.file_name().unwrap_or_default().to_string_lossy();
        let (library, feature) = name.split_once('+').unwrap_or((&name, ""));
        let mut build = Self {
            library: library.into(),
            feature: feature.into(),
            crates: BTreeSet::new(),
            roots: BTreeMap::new(),
            index: BTreeMap::new(),
            foreign: BTreeMap::new(),
            paths: BTreeMap::new(),
        };
        let mut ids = SharedIds::default();
        for file in list_files(folder)? {
            let documented = read_crate(&file)
                .map_err(|error| format!("{}: {error}; match rustdoc-types to the toolchain", file.display()))?;
            build.add_crate(documented, &mut ids)?;
        }
        Ok(build)
    }

    /// Returns an item of ours or of `FOREIGN_CRATES`.
    pub fn find(&self, id: Id) -> Option<&Item> {
        self.index.get(&id).or(self.foreign.get(&id))
    }

    fn add_crate(&mut self, documented: Crate, ids: &mut SharedIds) -> serde_json::Result<()> {
        let name = documented.paths[&documented.root].path[0].clone();
        ids.enter(&documented);
        self.roots.insert(name.clone(), ids.translate(documented.root));
        for (id, summary) in documented.paths {
            self.paths.insert(ids.translate(id), summary);
        }
        let items = if FOREIGN_CRATES.contains(&name.as_str()) {
            &mut self.foreign
        } else {
            self.crates.insert(name);
            &mut self.index
        };
        for mut item in documented.index.into_values().filter(|item| !is_copy(item)) {
            let mut inner = serde_json::to_value(&item.inner)?;
            ids.translate_within(&mut inner);
            item.inner = serde_json::from_value(inner)?;
            item.id = ids.translate(item.id);
            items.insert(item.id, item);
        }
        Ok(())
    }
}

/// Returns whether rustdoc has copied an item: from another crate than the documented one, whose number is 0, or from a
/// blanket impl, which it repeats for every type that it covers.
fn is_copy(item: &Item) -> bool {
    item.crate_id != 0 || matches!(&item.inner, ItemEnum::Impl(block) if block.blanket_impl.is_some())
}

fn list_files(folder: &Path) -> std::io::Result<Vec<PathBuf>> {
    fs::read_dir(folder)?.map(|entry| Ok(entry?.path())).collect()
}

fn read_crate(file: &Path) -> Result<Crate, Box<dyn Error>> {
    let documented: Crate = serde_json::from_slice(&fs::read(file)?)?;
    if documented.format_version != FORMAT_VERSION {
        return Err(format!("format {}, not {FORMAT_VERSION}", documented.format_version).into());
    }
    Ok(documented)
}

/// Translates the ids of one file after another into those of the build.
#[derive(Default)]
struct SharedIds {
    /// The kind is part of the key, because a module, a function and a macro may have the same path.
    by_definition: BTreeMap<String, Id>,
    of_this_file: BTreeMap<Id, Id>,
    count: u32,
}

impl SharedIds {
    fn enter(&mut self, documented: &Crate) {
        self.of_this_file.clear();
        for (&id, summary) in &documented.paths {
            let fresh = self.make_fresh();
            let definition = format!("{:?} {}", summary.kind, summary.path.join("::"));
            let shared = *self.by_definition.entry(definition).or_insert(fresh);
            self.of_this_file.insert(id, shared);
        }
    }

    /// An item without a path, such as an `impl`, occurs in one file only.
    fn translate(&mut self, id: Id) -> Id {
        let fresh = self.make_fresh();
        *self.of_this_file.entry(id).or_insert(fresh)
    }

    /// In the JSON of a declaration, every number is an id: rustdoc writes lengths and constants as text.
    fn translate_within(&mut self, value: &mut Value) {
        match value {
            Value::Number(number) => {
                let id = number.as_u64().and_then(|id| id.try_into().ok());
                *value = self.translate(Id(id.expect("an id has 32 bits"))).0.into();
            }
            Value::Array(elements) => {
                for element in elements {
                    self.translate_within(element);
                }
            }
            Value::Object(members) => {
                for member in members.values_mut() {
                    self.translate_within(member);
                }
            }
            _ => {}
        }
    }

    fn make_fresh(&mut self) -> Id {
        self.count += 1;
        Id(self.count)
    }
}
