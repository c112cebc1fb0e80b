//! Reads the names in a real folder that is mounted as a volume. Like an image, it then is a tree that never changes:
//! what a program writes goes to a simulated disk, and its links are followed in the program's own view.

use super::checkout;
use super::status::number_path;
use squall_base::spelling;
use squall_fs::{DIRECTORY, LINK, LowerBody, LowerNode, LowerTree};
use std::collections::BTreeSet;
use std::io;
use std::time::Duration;

/// The names of a folder are read whenever a system file is.
const NAMES_MAX: usize = 200_000;

/// Returns the tree of a real folder, whose path has no links. With `only`, it has just the entry of that name.
///
/// # Errors
/// Fails if a part cannot be read, or if it has too many names. The message has the path.
pub fn read_real_tree(folder: &str, only: Option<&str>) -> io::Result<LowerTree> {
    let mut tree = LowerTree::empty(0o755);
    tree.contents = folder.trim_end_matches('/').to_owned();
    // The path of each node, from the folder on. A directory is read once its turn has come.
    let mut paths = vec![String::new()];
    let mut next = 0;
    while let Some(path) = paths.get(next).cloned() {
        if matches!(tree.nodes[next].body, LowerBody::Directory(_)) {
            let real = format!("{}{path}/", tree.contents);
            let names = match only.filter(|_| next == 0) {
                Some(name) => vec![name.to_owned()],
                None => list_names(&real).map_err(|error| locate(&real, &error))?,
            };
            let mut entries = Vec::new();
            for name in names {
                let path = format!("{path}/{name}");
                let real = format!("{real}{name}");
                if let Some(node) = read_node(&real, &path).map_err(|error| locate(&real, &error))? {
                    entries.push((name, paths.len() as u32));
                    paths.push(path);
                    tree.nodes.push(node);
                }
            }
            if paths.len() > NAMES_MAX {
                return Err(io::Error::other(format!("{folder}: it has more than 200,000 names")));
            }
            tree.nodes[next].body = LowerBody::Directory(entries);
        }
        next += 1;
    }
    Ok(number_by_paths(tree, &paths))
}

fn locate(path: &str, error: &io::Error) -> io::Error {
    io::Error::other(format!("{path}: {error}"))
}

fn list_names(folder: &str) -> io::Result<Vec<String>> {
    let mut names = Vec::new();
    for entry in std::fs::read_dir(spelling::to_path(folder))? {
        names.push(spelling::of_path(entry?.file_name()));
    }
    // The real order depends on the real file system.
    names.sort();
    Ok(names)
}

/// Returns `None` for what a node never sees of a checkout.
fn read_node(real: &str, path: &str) -> io::Result<Option<LowerNode>> {
    let real = spelling::to_path(real);
    let metadata = match std::fs::symlink_metadata(&real) {
        // Another program has just removed it.
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        _ if checkout::is_cache(path) => return Ok(None),
        metadata => metadata?,
    };
    let (mode, body) = if metadata.is_dir() {
        (DIRECTORY | 0o755, LowerBody::Directory(Vec::new()))
    } else if metadata.is_symlink() {
        let target = std::fs::read_link(real)?;
        (LINK | 0o777, LowerBody::Link(spelling::of_path(target)))
    } else if metadata.is_file() {
        let body = LowerBody::File {
            len: metadata.len(),
            path: path.to_owned(),
        };
        (checkout::show_mode(&metadata), body)
    } else {
        return Ok(None);
    };
    Ok(Some(LowerNode {
        mode,
        modified: Duration::from_secs(checkout::find_time(path, &metadata)),
        links: 1,
        body,
    }))
}

/// Gives each node a number that follows from its path. Inodes go into the digest of a run, which a count would change
/// with each unrelated file, such as the capsule of that very run.
fn number_by_paths(mut tree: LowerTree, paths: &[String]) -> LowerTree {
    let mut taken = BTreeSet::from([0]);
    let mut own_numbers = vec![0];
    for path in &paths[1..] {
        let mut number = (number_path(path) % u64::from(LowerTree::NUMBERS)) as u32;
        while !taken.insert(number) {
            number = (number + 1) % LowerTree::NUMBERS;
        }
        own_numbers.push(number);
    }
    let numbers = Vec::from_iter(taken);
    for node in &mut tree.nodes {
        if let LowerBody::Directory(entries) = &mut node.body {
            for (_, index) in entries {
                *index = numbers.partition_point(|it| *it < own_numbers[*index as usize]) as u32;
            }
        }
    }
    let mut numbered: Vec<(u32, LowerNode)> = own_numbers.into_iter().zip(tree.nodes).collect();
    numbered.sort_by_key(|(number, _)| *number);
    tree.nodes = numbered.into_iter().map(|(_, node)| node).collect();
    tree.numbers = Some(numbers);
    tree
}
