//! The files of container images. As in overlayfs, an image is a *lower* tree that never changes.
//!
//! Each mounted tree has a root directory of its own, which no path of another root reaches. Its names become ordinary
//! names of this file system when their directory is first used. So renames, removals and crashes need no whiteouts,
//! and links are followed here, where they cannot lead to a real file. The content of a file stays on the real machine
//! until the file is *copied up*.
//!
//! A volume is such a tree too. It begins empty, as a part of an image, or as a real folder.

use super::content::Content;
use super::shared::SHARED_BIT;
use super::tree::{Body, Listing, Node, weigh_name};
use super::{FIRST_LOWER_INODE, FileSystem, Place, Volume, is_lower, lock};
use crate::{DIRECTORY, Directory, FileTime, Inode};
use simulator::LocalTime;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

/// How many volumes of a run can be lent. Their ranges end below [`Directory::TMP`](crate::Directory).
pub const LOANS_MAX: u32 = 120;
pub(super) const CREATED_PER_LOAN: Inode = 1 << 23;
/// This lies above the images and the real folders of any disk.
const FIRST_LENT_LOWER: Inode = FIRST_LOWER_INODE + (3 << 28);

/// Returns the inode of the root of a lent volume.
pub(super) fn find_root(loan: u32) -> Inode {
    FIRST_LENT_LOWER + loan * LowerTree::NUMBERS
}

/// Returns the number of the lent volume in whose ranges an inode is.
pub(crate) fn find_loan(inode: Inode) -> Option<u32> {
    let loan = match inode.checked_sub(FIRST_LENT_LOWER) {
        Some(offset) => offset / LowerTree::NUMBERS,
        None => (inode / CREATED_PER_LOAN).checked_sub(1)?,
    };
    (loan < LOANS_MAX).then_some(loan)
}

/// The names of a lower tree are listed from this position on, which lies above those of the names that programs make.
const FIRST_POSITION: u64 = 1 << 61;

/// The files of an image. The first node is its root directory.
#[derive(Debug)]
pub struct LowerTree {
    /// The real folder that has the content of each regular file, under the file's `path`.
    pub contents: String,
    /// The same for the copies of its programs that Linux can start: see `squall_places::loader`.
    /// A real folder has none.
    pub programs: Option<String>,
    pub nodes: Vec<LowerNode>,
    /// The number of each node, from which its inode follows. They ascend from 0, and are below [`Self::NUMBERS`].
    /// Without them, a node has its index as its number.
    pub numbers: Option<Vec<u32>>,
}

impl LowerTree {
    pub const NUMBERS: u32 = 1 << 21;

    /// Returns a tree that has only its root, with these permissions.
    pub fn empty(permissions: u32) -> Self {
        let root = LowerNode {
            mode: DIRECTORY | permissions,
            modified: Duration::ZERO,
            links: 1,
            body: LowerBody::Directory(Vec::new()),
        };
        Self {
            contents: String::new(),
            programs: None,
            nodes: vec![root],
            numbers: None,
        }
    }

    /// Returns the part that begins at the directory with this index.
    fn cut(&self, top: u32) -> Self {
        let mut indices = BTreeMap::from([(top, 0)]);
        let mut pending = VecDeque::from([top]);
        let mut links = vec![1];
        let mut nodes = Vec::new();
        while let Some(index) = pending.pop_front() {
            let mut node = self.nodes[index as usize].clone();
            if let LowerBody::Directory(entries) = &mut node.body {
                for (_, index) in entries {
                    *index = *indices.entry(*index).or_insert_with(|| {
                        pending.push_back(*index);
                        links.push(0);
                        links.len() as u32 - 1
                    });
                    // The hard links outside the part do not count.
                    links[*index as usize] += 1;
                }
            }
            nodes.push(node);
        }
        for (node, links) in nodes.iter_mut().zip(links) {
            node.links = links;
        }
        Self {
            contents: self.contents.clone(),
            programs: self.programs.clone(),
            nodes,
            numbers: None,
        }
    }
}

#[derive(Clone, Debug)]
pub struct LowerNode {
    /// With the kind of file.
    pub mode: u32,
    pub modified: Duration,
    /// How many names it has.
    pub links: u32,
    pub body: LowerBody,
}

#[derive(Clone, Debug)]
pub enum LowerBody {
    /// `path` is absolute. A file without content has no real file.
    File {
        len: u64,
        path: String,
    },
    /// Each name with the index of its node.
    Directory(Vec<(String, u32)>),
    Link(String),
}

/// A regular file whose content is still that of its image.
#[derive(Clone, Debug)]
pub struct LowerFile {
    /// The real path of its content.
    pub content: String,
    /// The real path of the copy that Linux can start, if it has a loader. A file of a real folder has none.
    pub program: Option<String>,
    pub len: u64,
}

#[derive(Clone)]
pub(super) struct Mount {
    tree: Arc<LowerTree>,
    /// The inode of its root. Those of its other nodes follow.
    first: Inode,
    /// If it is a volume: its name, and the path of its first mount point, by which a trace calls its files.
    volume: Option<(String, String)>,
    /// Tells the containers of one image apart.
    generation: u32,
}

impl Mount {
    fn end(&self) -> Inode {
        match self.tree.numbers {
            Some(_) => self.first + LowerTree::NUMBERS,
            None => self.first + self.tree.nodes.len() as Inode,
        }
    }

    fn to_inode(&self, index: u32) -> Inode {
        self.first + self.tree.numbers.as_ref().map_or(index, |all| all[index as usize])
    }

    fn to_index(&self, inode: Inode) -> u32 {
        let number = inode - self.first;
        let numbers = self.tree.numbers.as_ref();
        numbers.map_or(number, |all| all.partition_point(|it| *it < number) as u32)
    }

    fn find_node(&self, inode: Inode) -> &LowerNode {
        &self.tree.nodes[self.to_index(inode) as usize]
    }

    fn name(&self) -> Option<&str> {
        Some(&self.volume.as_ref()?.0)
    }
}

impl Volume {
    /// Returns the root directory that this disk has for a tree, and makes one if there is none.
    pub fn mount(&self, tree: &Arc<LowerTree>) -> Directory {
        self.mount_generation(tree, 0)
    }

    /// The same for one of several containers of an image. Each generation has its own changes.
    pub fn mount_generation(&self, tree: &Arc<LowerTree>, generation: u32) -> Directory {
        let files = &mut *lock(&self.0);
        let mut images = files.mounts.iter().filter(|it| it.volume.is_none());
        match images.find(|it| it.tree.contents == tree.contents && it.generation == generation) {
            Some(mount) => Directory(mount.first),
            None => files.add_tree(Mount {
                tree: Arc::clone(tree),
                first: files.find_free_lower(),
                volume: None,
                generation,
            }),
        }
    }

    /// The same for a volume, which is about to be mounted at `path`.
    pub(crate) fn add_volume(&self, name: &str, path: &str, tree: &Arc<LowerTree>, loan: Option<u32>) -> Directory {
        let files = &mut *lock(&self.0);
        match files.mounts.iter().find(|it| it.name() == Some(name)) {
            Some(mount) => Directory(mount.first),
            None => files.add_tree(Mount {
                tree: Arc::clone(tree),
                first: loan.map_or_else(|| files.find_free_lower(), find_root),
                volume: Some((name.to_owned(), path[1..].to_owned())),
                generation: 0,
            }),
        }
    }

    /// Returns the name and the root directory of each volume.
    pub fn list_volumes(&self) -> Vec<(String, Directory)> {
        let files = lock(&self.0);
        let mounts = files.mounts.iter();
        mounts
            .filter_map(|it| Some((it.name()?.to_owned(), Directory(it.first))))
            .collect()
    }

    /// Empties a volume of the [shared](Self::for_sharing) file system, if that has one of this name.
    pub fn clear_volume(&self, name: &str) {
        let files = &mut *lock(&self.0);
        if let Some(mount) = files.mounts.iter().find(|it| it.name() == Some(name)) {
            files.clear(Directory(mount.first));
        }
    }

    /// Returns the root directories of the mounted images.
    pub fn list_mounts(&self) -> Vec<Directory> {
        let files = lock(&self.0);
        let images = files.mounts.iter().filter(|it| it.volume.is_none());
        images.map(|it| Directory(it.first)).collect()
    }
}

impl FileSystem {
    /// Returns the first inode for a further tree that is not lent.
    fn find_free_lower(&self) -> Inode {
        let lowest = FIRST_LOWER_INODE | self.last_inode & SHARED_BIT;
        let last = self.mounts.iter().rfind(|it| find_loan(it.first).is_none());
        last.map_or(lowest, Mount::end)
    }

    fn add_tree(&mut self, mount: Mount) -> Directory {
        let root = Directory(mount.first);
        self.has_made_links = true;
        self.add_lower(&mount, 0, None);
        self.mounts.push(mount);
        root
    }

    /// Returns the path at which a directory was first mounted, if it is the root of a volume.
    pub(super) fn find_mount_point(&self, directory: Directory) -> Option<&str> {
        let mount = self.mounts.iter().find(|it| it.first == directory.0)?;
        Some(&mount.volume.as_ref()?.1)
    }

    pub(crate) fn cut_lower(&self, directory: Directory) -> Option<LowerTree> {
        let mount = self.find_mount(directory.0)?;
        Some(mount.tree.cut(mount.to_index(directory.0)))
    }

    fn find_mount(&self, inode: Inode) -> Option<&Mount> {
        self.mounts.iter().find(|it| (it.first..it.end()).contains(&inode))
    }

    /// Returns the entries that a directory has in its tree, as long as they have not been brought in.
    fn find_folded(&self, directory: Directory) -> Option<(&Mount, &[(String, u32)])> {
        if !is_lower(directory.0) || !self.listing(directory)?.is_folded {
            return None;
        }
        let mount = self.find_mount(directory.0)?;
        match &mount.find_node(directory.0).body {
            LowerBody::Directory(entries) => Some((mount, entries)),
            _ => None,
        }
    }

    /// Brings in the names that a directory has in its tree. No program can notice when that happens.
    pub(crate) fn unfold(&mut self, directory: Directory) {
        let Some((mount, entries)) = self.find_folded(directory) else {
            return;
        };
        let mount = mount.clone();
        let entries = entries.to_vec();
        for (name, index) in &entries {
            self.add_lower(&mount, *index, Some(Place::new(directory, name)));
            self.held_bytes += weigh_name(name);
        }
        let Some(Body::Directory(listing)) = self.nodes.get_mut(&directory.0).map(|node| &mut node.body) else {
            unreachable!("it has just been found as a directory");
        };
        listing.is_folded = false;
        for (position, (name, index)) in (FIRST_POSITION..).zip(entries) {
            listing.by_position.insert(position, name.clone());
            listing.entries.insert(name, (mount.to_inode(index), position));
        }
    }

    fn add_lower(&mut self, mount: &Mount, index: u32, place: Option<Place>) {
        let inode = mount.to_inode(index);
        // Another hard link has brought it in already.
        if self.nodes.contains_key(&inode) {
            return;
        }
        let nodes = &mount.tree.nodes;
        let lower = &nodes[index as usize];
        let body = match &lower.body {
            LowerBody::File { len: 0, .. } => Body::File(Box::default()),
            LowerBody::File { len, .. } => Body::Lower(*len),
            LowerBody::Link(target) => Body::Link(target.clone()),
            LowerBody::Directory(entries) => {
                let bodies = entries.iter().map(|(_, index)| &nodes[*index as usize].body);
                Body::Directory(Listing {
                    is_folded: !entries.is_empty(),
                    subdirectories: bodies.filter(|it| matches!(it, LowerBody::Directory(_))).count() as u32,
                    ..Listing::default()
                })
            }
        };
        let time = FileTime::Set(lower.modified);
        let node = Node {
            // The names in folded directories count too, or the removal of one hard link would free the file.
            names: lower.links,
            place,
            accessed: time,
            modified: time,
            changed: time,
            ..Node::new(body, lower.mode, LocalTime::ZERO)
        };
        self.held_bytes += node.weigh();
        self.nodes.insert(inode, node);
    }

    pub(crate) fn find_lower(&self, inode: Inode) -> Option<LowerFile> {
        let mount = self.find_mount(inode)?;
        let tree = &mount.tree;
        let lower = mount.find_node(inode);
        match (&self.nodes.get(&inode)?.body, &lower.body) {
            (Body::Lower(len), LowerBody::File { path, .. }) => Some(LowerFile {
                content: format!("{}{path}", tree.contents),
                program: tree.programs.as_ref().map(|programs| format!("{programs}{path}")),
                len: *len,
            }),
            _ => None,
        }
    }

    /// Returns whether it comes from an image, and holds nothing that a program has written.
    pub(crate) fn is_pristine(&self, inode: Inode) -> bool {
        is_lower(inode)
            && match self.nodes.get(&inode).map(|node| &node.body) {
                Some(Body::File(content)) => content.cache.len == 0,
                Some(Body::Directory(listing)) => listing.entries.is_empty(),
                _ => true,
            }
    }

    /// Returns whether it comes from an image, and has no data on this disk.
    pub(super) fn is_of_image_alone(&self, inode: Inode) -> bool {
        is_lower(inode) && self.content(inode).is_none_or(|content| content.disk.len == 0)
    }

    /// Gives a lower file these bytes, as if the disk had always had them. Any other file stays as it is.
    pub(crate) fn copy_up(&mut self, inode: Inode, bytes: &[u8]) {
        let Some(node) = self.nodes.get_mut(&inode) else { return };
        if matches!(node.body, Body::Lower(_)) {
            let mut content = Content::default();
            content.cache.write(0, bytes);
            content.cache.len = bytes.len() as u64;
            content.disk = content.cache.clone();
            self.held_bytes += content.weigh();
            node.body = Body::File(Box::new(content));
        }
    }

    /// Makes each mounted tree as it was at first, unless its root is `kept`. The names that programs have made in it
    /// must have been removed.
    pub(super) fn reset_mounts(&mut self, kept: &BTreeSet<Inode>) {
        for mount in self.mounts.clone().iter().filter(|it| !kept.contains(&it.first)) {
            let inodes: Vec<Inode> = self.nodes.range(mount.first..mount.end()).map(|(it, _)| *it).collect();
            for inode in inodes {
                self.change_content(inode, |content| *content = Content::default());
                let names = self.listing(Directory(inode)).into_iter();
                let of_names: u64 = names.flat_map(|it| it.entries.keys()).map(|it| weigh_name(it)).sum();
                self.held_bytes -= of_names + self.nodes.remove(&inode).map_or(0, |node| node.weigh());
            }
            self.add_lower(mount, 0, None);
        }
    }
}
