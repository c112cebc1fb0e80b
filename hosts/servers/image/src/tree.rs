//! The files of an image while its layers are applied: see "Image Layer Filesystem Changeset" in the OCI image
//! specification. All of it is in memory, and links are followed as if the image's root were that of the machine.

use crate::error::{ENTRIES_MAX, ImageError, PATH_BYTES_MAX, Result, shorten};
use squall_fs::DIRECTORY;
use std::collections::BTreeMap;

/// path_resolution(7): the most symbolic links in one path.
const LINKS_MAX: usize = 40;
const NAME_BYTES_MAX: usize = 255;
/// The memory that all paths and the targets of all links may take.
const TEXT_BYTES_MAX: usize = 512 << 20;

/// The index of a node.
pub(crate) type NodeId = usize;
pub(crate) const ROOT: NodeId = 0;

/// A node stays when it loses its names, and is then simply not reachable.
pub(crate) struct Tree {
    pub nodes: Vec<Node>,
    /// The number of the layer that is being applied.
    pub layer: usize,
    text_bytes: usize,
}

pub(crate) struct Node {
    /// With the kind of file.
    pub mode: u32,
    /// In seconds since 1970.
    pub modified: u64,
    pub body: Body,
}

pub(crate) enum Body {
    /// With its length.
    File(u64),
    Directory(Directory),
    Link(String),
}

#[derive(Default)]
pub(crate) struct Directory {
    pub entries: BTreeMap<String, Entry>,
    parent: NodeId,
    path_bytes: usize,
}

#[derive(Clone, Copy)]
pub(crate) struct Entry {
    pub node: NodeId,
    /// The latest layer that has this name, or something below it.
    layer: usize,
}

impl Node {
    pub(crate) fn directory(permissions: u32, modified: u64) -> Self {
        Self {
            mode: DIRECTORY | permissions,
            modified,
            body: Body::Directory(Directory::default()),
        }
    }
}

impl Tree {
    pub(crate) fn new() -> Self {
        Self {
            nodes: vec![Node::directory(0o755, 0)],
            layer: 0,
            text_bytes: 0,
        }
    }

    fn directory(&mut self, id: NodeId) -> &mut Directory {
        match &mut self.nodes[id].body {
            Body::Directory(directory) => directory,
            _ => unreachable!("only a directory is walked into"),
        }
    }

    pub(crate) fn look_up(&mut self, directory: NodeId, name: &str) -> Option<NodeId> {
        Some(self.directory(directory).entries.get(name)?.node)
    }

    pub(crate) fn is_directory(&self, id: NodeId) -> bool {
        matches!(self.nodes[id].body, Body::Directory(_))
    }

    /// Returns the directory at a path, or `None` if something else is in the way. If it `creates`, the directories on
    /// the way count as parts of the current layer, and missing ones are made.
    pub(crate) fn walk(&mut self, path: &[&str], creates: bool) -> Result<Option<NodeId>> {
        let mut pending: Vec<String> = path.iter().rev().map(|name| (*name).to_owned()).collect();
        let mut at = ROOT;
        let mut links = 0;
        while let Some(name) = pending.pop() {
            if name == ".." {
                // The root is its own parent.
                at = self.directory(at).parent;
            }
            if matches!(&*name, "" | "." | "..") {
                continue;
            }
            let next = match self.look_up(at, &name) {
                Some(next) => next,
                None if creates => self.add(at, &name, Node::directory(0o755, 0))?,
                None => return Ok(None),
            };
            match &self.nodes[next].body {
                Body::Directory(_) => {
                    if creates {
                        self.bind(at, &name, next)?;
                    }
                    at = next;
                }
                Body::Link(target) if links < LINKS_MAX => {
                    links += 1;
                    pending.extend(target.rsplit('/').map(str::to_owned));
                    if target.starts_with('/') {
                        at = ROOT;
                    }
                }
                Body::Link(_) | Body::File(_) => return Ok(None),
            }
        }
        Ok(Some(at))
    }

    /// Gives a name to a new node. "Changeset over existing files": that replaces whatever has the name, except that a
    /// directory only takes the attributes of another.
    pub(crate) fn add(&mut self, directory: NodeId, name: &str, mut node: Node) -> Result<NodeId> {
        let id = match (self.look_up(directory, name), &mut node.body) {
            (Some(old), Body::Directory(_)) if self.is_directory(old) => {
                self.nodes[old].mode = node.mode;
                self.nodes[old].modified = node.modified;
                old
            }
            _ if self.nodes.len() > ENTRIES_MAX => return Err(ImageError::too_many_entries()),
            (_, body) => {
                match body {
                    Body::Directory(new) => {
                        new.parent = directory;
                        new.path_bytes = self.directory(directory).path_bytes + 1 + name.len();
                    }
                    Body::Link(target) => self.text_bytes += target.len(),
                    Body::File(_) => {}
                }
                self.nodes.push(node);
                self.nodes.len() - 1
            }
        };
        self.bind(directory, name, id)?;
        Ok(id)
    }

    pub(crate) fn bind(&mut self, directory: NodeId, name: &str, node: NodeId) -> Result<()> {
        let layer = self.layer;
        let directory = self.directory(directory);
        let path_bytes = directory.path_bytes + 1 + name.len();
        if name.len() > NAME_BYTES_MAX {
            return Err(ImageError::Damaged(format!("the name {} is too long", shorten(name))));
        } else if path_bytes > PATH_BYTES_MAX {
            return Err(ImageError::TooLarge(format!("{PATH_BYTES_MAX} bytes in a path")));
        }
        if directory
            .entries
            .insert(name.to_owned(), Entry { node, layer })
            .is_none()
        {
            self.text_bytes += path_bytes;
        }
        if self.text_bytes > TEXT_BYTES_MAX {
            return Err(ImageError::TooLarge(format!("{} MiB of paths", TEXT_BYTES_MAX >> 20)));
        }
        Ok(())
    }

    pub(crate) fn remove(&mut self, directory: NodeId, name: &str) {
        self.directory(directory).entries.remove(name);
    }

    /// Applies a whiteout. It hides only what lower layers have, wherever it stands in its own.
    pub(crate) fn white_out(&mut self, directory: NodeId, name: &str) {
        let mut pending = vec![(directory, name.to_owned())];
        while let Some((directory, name)) = pending.pop() {
            let Some(entry) = self.directory(directory).entries.get(&name).copied() else {
                continue;
            };
            if entry.layer < self.layer {
                self.remove(directory, &name);
            } else if let Body::Directory(inner) = &self.nodes[entry.node].body {
                pending.extend(inner.entries.keys().map(|name| (entry.node, name.clone())));
            }
        }
    }

    /// Applies an opaque whiteout.
    pub(crate) fn white_out_all(&mut self, directory: NodeId) {
        for name in self.directory(directory).entries.keys().cloned().collect::<Vec<_>>() {
            self.white_out(directory, &name);
        }
    }

    /// Does what a container's runtime does before the start. `folders` are its working directory and its volumes.
    pub(crate) fn prepare<'a>(&mut self, folders: impl Iterator<Item = &'a String>) -> Result<()> {
        for folder in folders {
            self.walk(&squall_fs::normalize(folder), true)?;
        }
        if self.look_up(ROOT, "tmp").is_none() {
            self.add(ROOT, "tmp", Node::directory(0o1777, 0))?;
        }
        // The simulated kernel provides these.
        for name in ["dev", "proc", "sys"] {
            self.remove(ROOT, name);
        }
        if let Some(etc) = self.walk(&["etc"], true)? {
            for name in ["hosts", "hostname", "resolv.conf"] {
                self.remove(etc, name);
            }
        }
        Ok(())
    }
}
