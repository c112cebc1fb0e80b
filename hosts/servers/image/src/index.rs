//! An unpacked image, as a folder of the cache has it.
//!
//! | name | what it holds |
//! |---|---|
//! | `config.json` | the configuration, whose digest names the folder |
//! | `index.json` | all names, links, modes and times |
//! | `files` | the content of each regular file that has any, under its first path |
//! | `programs` | for each program with a loader, a copy that Linux can start |

use crate::tree::{Body, NodeId, ROOT, Tree};
use serde::{Deserialize, Serialize};
use squall_fs::{DIRECTORY, LowerBody, LowerNode, LowerTree};
use squall_places::loader::Loader;
use std::collections::{BTreeMap, VecDeque};
use std::fs::{self, File, Permissions};
use std::io;
use std::os::unix::fs::{FileExt, PermissionsExt};
use std::path::Path;
use std::time::Duration;

const INDEX: &str = "index.json";
const FILES: &str = "files";
const PROGRAMS: &str = "programs";

/// Linux must be able to start and map any of the files, and nobody is to change one. The index has the image's modes.
const REAL_MODE: u32 = 0o555;

/// A node: its mode, its time, and its body.
#[derive(Serialize, Deserialize)]
struct Row(u32, u64, RowBody);

#[derive(Serialize, Deserialize)]
enum RowBody {
    File(u64, String),
    Directory(Vec<(String, u32)>),
    Link(String),
}

/// Writes what is reachable in a tree to `folder`, and moves the contents there from `staging`.
pub(crate) fn write(tree: &Tree, staging: &Path, folder: &Path) -> io::Result<()> {
    let mut rows = Vec::new();
    let mut numbers: BTreeMap<NodeId, u32> = BTreeMap::from([(ROOT, 0)]);
    let mut pending = VecDeque::from([(ROOT, String::new())]);
    while let Some((id, path)) = pending.pop_front() {
        let node = &tree.nodes[id];
        let body = match &node.body {
            Body::Link(target) => RowBody::Link(target.clone()),
            Body::File(0) => RowBody::File(0, String::new()),
            Body::File(len) => {
                store(&staging.join(id.to_string()), folder, &path[1..])?;
                RowBody::File(*len, path)
            }
            Body::Directory(directory) => {
                let mut entries = Vec::new();
                for (name, entry) in &directory.entries {
                    let next = numbers.len() as u32;
                    let number = *numbers.entry(entry.node).or_insert(next);
                    // Otherwise it is a further hard link.
                    if number == next {
                        pending.push_back((entry.node, format!("{path}/{name}")));
                    }
                    entries.push((name.clone(), number));
                }
                RowBody::Directory(entries)
            }
        };
        rows.push(Row(node.mode, node.modified, body));
    }
    fs::write(folder.join(INDEX), serde_json::to_vec(&rows)?)
}

fn store(staged: &Path, folder: &Path, path: &str) -> io::Result<()> {
    let prepare = |top: &str| {
        let target = folder.join(top).join(path);
        fs::create_dir_all(target.parent().expect("it lies in a folder")).map(|()| target)
    };
    let file = File::open(staged)?;
    let len = file.metadata()?.len();
    // Without a bit for execution it gets a copy too, since an entry script may set that.
    let loader = Loader::find(|offset, most| {
        let mut bytes = vec![0; len.saturating_sub(offset).min(most as u64) as usize];
        file.read_exact_at(&mut bytes, offset).map(|()| bytes)
    })?;
    if let Some(loader) = loader {
        let program = prepare(PROGRAMS)?;
        fs::copy(staged, &program)?;
        let copy = File::options().write(true).open(program)?;
        loader.redirect(&copy)?;
        copy.set_permissions(Permissions::from_mode(REAL_MODE))?;
    }
    file.set_permissions(Permissions::from_mode(REAL_MODE))?;
    fs::rename(staged, prepare(FILES)?)
}

/// Returns the tree of a folder, or `None` if it has no sound index.
pub(crate) fn read(folder: &Path) -> Option<LowerTree> {
    let rows: Vec<Row> = serde_json::from_slice(&fs::read(folder.join(INDEX)).ok()?).ok()?;
    let mut links = vec![0; rows.len()];
    *links.first_mut().filter(|_| rows[0].0 & !0o7777 == DIRECTORY)? = 1;
    for Row(_, _, body) in &rows {
        if let RowBody::Directory(entries) = body {
            for (_, number) in entries {
                *links.get_mut(*number as usize)? += 1;
            }
        }
    }
    let nodes = rows
        .into_iter()
        .zip(links)
        .map(|(Row(mode, modified, body), links)| LowerNode {
            mode,
            modified: Duration::from_secs(modified),
            links,
            body: match body {
                RowBody::File(len, path) => LowerBody::File { len, path },
                RowBody::Directory(entries) => LowerBody::Directory(entries),
                RowBody::Link(target) => LowerBody::Link(target),
            },
        });
    Some(LowerTree {
        contents: folder.join(FILES).to_str()?.to_owned(),
        programs: Some(folder.join(PROGRAMS).to_str()?.to_owned()),
        numbers: None,
        nodes: nodes.collect(),
    })
}
