//! Volumes that are mounted into the view of a job, as into a mount namespace.
//!
//! A volume is a tree of its own, on the node's file system or on the shared one. A mount point is only an entry of the
//! view's [`MountTable`], so other views of the same directory see what it hides.

use crate::Directory;
use crate::model::{LowerTree, find_loan, is_shared};
use std::sync::Arc;

/// No real path has a zero byte, so a [global path](MountTable::to_global) that begins with one is no path of a node.
const OF_OWN_TREE: &str = "\0own";
const OF_SHARED_TREE: &str = "\0shared";
const OF_LENT_TREE: &str = "\0lent";

/// What a view has at a path, in place of its own files.
#[derive(Clone, Debug)]
pub struct Mount {
    /// The absolute path of the mount point.
    pub path: String,
    /// All mounts of one file system that have this name show the same files.
    pub volume: String,
    /// What the volume holds when it is first mounted.
    pub tree: Arc<LowerTree>,
    /// The folder or file of the volume that is mounted. It is empty, or begins with a slash.
    pub part: String,
    /// Whether the volume is on the shared file system, and not on the node's.
    pub is_shared: bool,
    /// The number of the volume, if it lies on a disk of the [`Lenders`](crate::Lenders).
    pub loan: Option<u32>,
}

#[derive(Clone, Debug)]
pub(crate) struct Point {
    /// The directory in which it has its name.
    pub(crate) parent: Directory,
    pub(crate) name: String,
    /// The mounted directory and `.`, or the directory and the name of the mounted file.
    pub(crate) directory: Directory,
    pub(crate) last: String,
    /// Its path in the view without links, and the global path of what is mounted.
    pub(crate) path: String,
    pub(crate) global: String,
}

impl Point {
    pub(crate) fn is_of(&self, directory: Directory) -> bool {
        self.directory == directory && self.last == "."
    }
}

/// The root and the mount points of a view. It holds no file, and so is valid in every copy of the file systems.
#[derive(Clone, Debug)]
pub struct MountTable {
    pub(crate) root: Directory,
    /// A mount comes after those that it lies in. Most views have none, and are made for each system call.
    pub(crate) points: Option<Arc<[Point]>>,
}

impl Default for MountTable {
    fn default() -> Self {
        Self::of_root(Directory::ROOT)
    }
}

/// Returns the rest of a path that is `folder` or lies in it. That is empty, or begins with a slash.
pub fn strip_folder<'a>(path: &'a str, folder: &str) -> Option<&'a str> {
    let rest = path.strip_prefix(folder.trim_end_matches('/'))?;
    (rest.is_empty() || rest.starts_with('/')).then_some(rest)
}

pub(crate) fn name_tree(root: Directory) -> String {
    match root {
        Directory::ROOT => String::new(),
        Directory(inode) if is_shared(inode) => format!("{OF_SHARED_TREE}{inode}"),
        Directory(inode) if find_loan(inode).is_some() => format!("{OF_LENT_TREE}{inode}"),
        Directory(inode) => format!("{OF_OWN_TREE}{inode}"),
    }
}

impl MountTable {
    /// Returns the table of a view that has only a root: see [`Volume::mount`](crate::Volume::mount).
    pub fn of_root(root: Directory) -> Self {
        Self { root, points: None }
    }

    pub fn root(&self) -> Directory {
        self.root
    }

    pub(crate) fn points(&self) -> &[Point] {
        self.points.as_deref().unwrap_or_default()
    }

    pub fn has_volumes(&self) -> bool {
        self.points.is_some()
    }

    fn find_holder<'a>(&self, path: &'a str) -> Option<(&Point, &'a str)> {
        let mut points = self.points().iter().rev();
        points.find_map(|point| Some((point, strip_folder(path, &point.path)?)))
    }

    /// Returns whether an absolute path without links is a mount point, or lies below one.
    pub fn is_in_volume(&self, path: &str) -> bool {
        self.find_holder(path).is_some()
    }

    /// Returns the name that all views have for an absolute path without links. For the node's own files that is the
    /// path itself.
    pub fn to_global(&self, path: &str) -> String {
        match self.find_holder(path) {
            Some((point, rest)) => format!("{}{rest}", point.global),
            None if path == "/" && self.root != Directory::ROOT => name_tree(self.root),
            None => name_tree(self.root) + path,
        }
    }

    /// Returns the path that this view has for a [global](Self::to_global) one, if it can reach that.
    pub fn to_local(&self, global: &str) -> Option<String> {
        let points = self.points().iter();
        let of_points = points.filter_map(|it| Some(format!("{}{}", it.path, strip_folder(global, &it.global)?)));
        let of_root = strip_folder(global, &name_tree(self.root)).map(str::to_owned);
        // Another mount may hide it.
        of_points.chain(of_root).find(|path| self.to_global(path) == global)
    }

    /// Returns whether a [global](Self::to_global) path is in a volume that several machines use.
    pub fn is_shared(global: &str) -> bool {
        global.starts_with(OF_SHARED_TREE) || Self::is_lent(global)
    }

    /// Returns whether it is in one that lies on the disk of a node.
    pub fn is_lent(global: &str) -> bool {
        global.starts_with(OF_LENT_TREE)
    }

    pub(crate) fn find_point(&self, parent: Directory, name: &str) -> Option<&Point> {
        self.points().iter().rfind(|it| it.parent == parent && it.name == name)
    }

    pub(crate) fn find_point_of(&self, directory: Directory) -> Option<&Point> {
        self.points().iter().find(|point| point.is_of(directory))
    }

    pub(crate) fn has_point_in(&self, directory: Directory) -> bool {
        self.points().iter().any(|point| point.parent == directory)
    }
}
