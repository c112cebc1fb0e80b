//! Inodes and their names, as the node's processes see them. Each change goes into the `journal`, which can undo it.

use super::content::Content;
use super::journal::{Binding, Undo};
use super::times::DurableTimes;
use super::transaction::{InodeChange, LastChanges};
use super::{FileSystem, Number, Place, is_lower};
use crate::{
    DIRECTORY, Description, Directory, Entry, FileError, FileTime, Handle, Inode, KIND, LINK, Listed, PAGE_BYTES,
    Result, Status,
};
use simulator::internal::volume::{Drive, FileRule};
use simulator::{LocalTime, Stream, Topic};
use std::collections::BTreeMap;
use std::ops::Bound;
use std::sync::Arc;

/// Roughly the memory of an inode or of a name, without its text.
const NODE_BYTES: u64 = 512;
const NAME_BYTES: u64 = 128;

/// What a new name is for.
pub(crate) enum NewFile {
    /// With its mode.
    Plain(u32),
    Directory(u32),
    /// With its target.
    Link(String),
    Existing(Entry),
}

#[derive(Clone)]
pub(super) struct Node {
    pub body: Body,
    pub mode: u32,
    pub names: u32,
    /// Its latest name.
    pub place: Option<Place>,
    pub accessed: FileTime,
    pub modified: FileTime,
    pub changed: FileTime,
    pub durable_times: Option<DurableTimes>,
    pub pin: Arc<()>,
    /// How many changes in the journal would give it a name again, if they were undone.
    pub claims: u32,
    pub last_changes: LastChanges,
}

#[derive(Clone)]
pub(super) enum Body {
    File(Box<Content>),
    /// A file of an image that has not been copied up, with its length.
    Lower(u64),
    Directory(Listing),
    Link(String),
}

#[derive(Clone, Default)]
pub(super) struct Listing {
    /// Each with its position.
    pub entries: BTreeMap<String, (Inode, u64)>,
    pub by_position: BTreeMap<u64, String>,
    pub subdirectories: u32,
    /// Whether it has entries in an image that are not in `entries` yet.
    pub is_folded: bool,
}

pub(super) fn weigh_name(name: &str) -> u64 {
    NAME_BYTES + 2 * name.len() as u64
}

impl Node {
    pub fn new(body: Body, mode: u32, now: LocalTime) -> Self {
        let now = FileTime::Local(now);
        Self {
            body,
            mode,
            names: 0,
            place: None,
            accessed: now,
            modified: now,
            changed: now,
            durable_times: None,
            pin: Arc::default(),
            claims: 0,
            last_changes: LastChanges::default(),
        }
    }

    pub fn content(&self) -> Option<&Content> {
        match &self.body {
            Body::File(content) => Some(content),
            _ => None,
        }
    }

    pub fn content_mut(&mut self) -> Option<&mut Content> {
        match &mut self.body {
            Body::File(content) => Some(content),
            _ => None,
        }
    }

    pub fn weigh(&self) -> u64 {
        NODE_BYTES
            + match &self.body {
                Body::File(content) => content.weigh(),
                Body::Directory(_) | Body::Lower(_) => 0,
                Body::Link(target) => target.len() as u64,
            }
    }
}

/// Returns the inodes of an empty disk.
pub(super) fn create_top() -> BTreeMap<Inode, Node> {
    let create = |mode: u32, place: Option<Place>| Node {
        names: 1,
        place,
        ..Node::new(Body::Directory(Listing::default()), DIRECTORY | mode, LocalTime::ZERO)
    };
    BTreeMap::from([
        (Directory::ROOT.0, create(0o755, None)),
        (
            Directory::TMP.0,
            create(0o1777, Some(Place::new(Directory::ROOT, "tmp"))),
        ),
    ])
}

/// Looking. A directory that was removed may be gone while a process still has it open, and then holds nothing.
impl FileSystem {
    pub(super) fn listing(&self, directory: Directory) -> Option<&Listing> {
        match &self.nodes.get(&directory.0)?.body {
            Body::Directory(listing) => Some(listing),
            _ => None,
        }
    }

    pub(crate) fn look_up(&self, directory: Directory, name: &str) -> Option<Inode> {
        Some(self.listing(directory)?.entries.get(name)?.0)
    }

    /// Returns all names of all directories, each with what it stands for.
    pub(super) fn list_names(&self) -> Vec<(Place, Inode)> {
        let mut names = Vec::new();
        for directory in self.nodes.keys().copied().map(Directory) {
            let entries = self.listing(directory).into_iter().flat_map(|listing| &listing.entries);
            names.extend(entries.map(|(name, (inode, _))| (Place::new(directory, name), *inode)));
        }
        names
    }

    pub(crate) fn is_empty(&self, directory: Directory) -> bool {
        self.listing(directory)
            .is_none_or(|listing| listing.entries.is_empty() && !listing.is_folded)
    }

    pub(crate) fn to_directory(&self, inode: Inode) -> Result<Directory> {
        match self.nodes.get(&inode).map(|node| &node.body) {
            Some(Body::Directory(_)) | None => Ok(Directory(inode)),
            Some(_) => Err(FileError::NotADirectory),
        }
    }

    pub(crate) fn target_of(&self, inode: Inode) -> Option<&str> {
        match &self.nodes.get(&inode)?.body {
            Body::Link(target) => Some(target),
            _ => None,
        }
    }

    pub(crate) fn has_made_links(&self) -> bool {
        self.has_made_links
    }

    pub(crate) fn has_had_directory(&self, path: &str) -> bool {
        self.directories_had.contains(&format!("{path}/"))
    }

    pub(crate) fn place_of(&self, inode: Inode) -> Option<&Place> {
        self.nodes.get(&inode)?.place.as_ref()
    }

    /// A root is its own parent.
    pub(crate) fn parent_of(&self, directory: Directory) -> Option<Directory> {
        let place = self.place_of(directory.0).map(|place| place.directory);
        place.or(Some(directory).filter(|it| *it == self.root))
    }

    /// Returns a directory and all above it.
    pub(crate) fn list_ancestors(&self, directory: Directory) -> impl Iterator<Item = Directory> {
        let ancestors = std::iter::successors(Some(directory), |it| Some(self.place_of(it.0)?.directory));
        // While a crash is undoing renames, some may form a circle.
        ancestors.take(self.nodes.len())
    }

    /// Returns a directory's path from the root, with a slash after each name.
    pub(crate) fn name_directory(&self, directory: Directory) -> String {
        let names = self.list_ancestors(directory).filter_map(|it| {
            let own = self.place_of(it.0).map(|place| &*place.name);
            own.or_else(|| self.find_mount_point(it))
        });
        let names: Vec<&str> = names.collect();
        names.into_iter().rev().flat_map(|name| [name, "/"]).collect()
    }

    pub(super) fn name_place(&self, place: &Place) -> String {
        self.name_directory(place.directory) + &place.name
    }

    /// Returns what a trace calls a file or directory.
    pub(super) fn name(&self, inode: Inode) -> String {
        match (self.to_directory(inode), self.place_of(inode)) {
            (Ok(directory), None) if let Some(path) = self.find_mount_point(directory) => format!("{path}/"),
            (Ok(directory), None) if directory == Directory::ROOT || is_lower(inode) => "/".to_owned(),
            (Ok(directory), _) => self.name_directory(directory),
            (Err(_), Some(place)) => self.name_place(place),
            (Err(_), None) => "(no name)".to_owned(),
        }
    }

    pub(crate) fn open_file(&self, inode: Inode) -> Handle {
        // Whoever opens a file is told of an error only if nobody else has been.
        let content = self.content(inode);
        let errors_seen = content.map_or(0, |content| content.errors - u64::from(content.is_error_unseen));
        Handle(Arc::new(Description {
            inode,
            errors_seen: errors_seen.into(),
            _pin: self
                .nodes
                .get(&inode)
                .map(|node| Arc::clone(&node.pin))
                .unwrap_or_default(),
        }))
    }

    pub(crate) fn status(&self, inode: Inode) -> Status {
        let removed;
        let node = if let Some(node) = self.nodes.get(&inode) {
            node
        } else {
            removed = Node::new(Body::Directory(Listing::default()), DIRECTORY | 0o755, self.now);
            &removed
        };
        let (links, len, allocated) = match &node.body {
            Body::File(content) => (node.names, content.cache.len, content.cache.allocated.count()),
            Body::Lower(len) => (node.names, *len, len.div_ceil(PAGE_BYTES)),
            // It has its name, its own `.`, and the `..` of each directory in it.
            Body::Directory(listing) => (node.names * (2 + listing.subdirectories), 0, 1),
            Body::Link(target) => (node.names, target.len() as u64, 0),
        };
        Status {
            inode,
            mode: node.mode,
            links,
            len,
            allocated: allocated * PAGE_BYTES,
            accessed: node.accessed,
            modified: node.modified,
            changed: node.changed,
        }
    }

    pub(crate) fn list(&mut self, directory: Directory, after: u64, most: usize) -> Vec<Listed> {
        self.unfold(directory);
        let Some(listing) = self.listing(directory) else {
            return Vec::new();
        };
        let rest = listing.by_position.range((Bound::Excluded(after), Bound::Unbounded));
        let describe = |(position, name): (&u64, &String)| Listed {
            position: *position,
            name: name.clone(),
            status: self.status(listing.entries[name].0),
        };
        let listed: Vec<Listed> = rest.take(most).map(describe).collect();
        if listed.len() > 1 && self.listing_key != Some(0) {
            self.applied.insert(FileRule::ListingOrder);
        }
        listed
    }
}

/// Changing. `paths` has checked that the change is allowed.
impl FileSystem {
    pub(crate) fn set_mode(&mut self, inode: Inode, permissions: u32, drive: &mut dyn Drive) {
        self.set_times(inode, None, None, self.now);
        let Some(before) = self.nodes.get(&inode).map(|node| node.mode) else {
            return;
        };
        let mode = before & KIND | permissions & !KIND;
        if mode != before && !self.admit(drive).is_zero() {
            self.nodes.entry(inode).and_modify(|node| node.mode = mode);
            self.record("chmod", Undo::Mode { inode, before }, Vec::new(), drive);
            self.join_transaction(inode, InodeChange::Attributes, self.now);
        }
    }

    fn add_node(&mut self, body: Body, mode: u32) -> Inode {
        self.last_inode += 1;
        let node = Node::new(body, mode, self.now);
        self.held_bytes += node.weigh();
        self.nodes.insert(self.last_inode, node);
        // It is freed again unless it gets a name, or is kept open.
        self.orphans.insert(self.last_inode);
        self.claim(self.last_inode);
        self.last_inode
    }

    pub(crate) fn create_nameless(&mut self, mode: u32) -> Handle {
        let inode = self.add_node(Body::File(Box::default()), mode);
        self.open_file(inode)
    }

    pub(crate) fn create(&mut self, place: Place, new: NewFile, drive: &mut dyn Drive) -> Result<Inode> {
        if place.is_tmp() && !self.is_empty(Directory::TMP) {
            return Err(FileError::Exists);
        }
        let is_new_file = matches!(new, NewFile::Plain(_));
        let inode = match new {
            NewFile::Plain(mode) => self.add_node(Body::File(Box::default()), mode),
            // Every machine has it, so a program that makes sure of that need not sync it.
            NewFile::Directory(mode) if place.is_tmp() => return Ok(self.create_old_directory(&place, mode, drive).0),
            NewFile::Directory(mode) => {
                // Unlike an empty file, it needs a block.
                self.take_room(1, &self.name_place(&place), drive)?;
                self.add_node(Body::Directory(Listing::default()), DIRECTORY | mode)
            }
            NewFile::Link(target) => {
                self.has_made_links = true;
                self.add_node(Body::Link(target), LINK | 0o777)
            }
            NewFile::Existing(Entry::Directory(_)) => return Err(FileError::NotPermitted),
            NewFile::Existing(Entry::File(file)) => {
                // Only a file that has never had a name may get one while it has none.
                if self.status(file.inode()).links == 0 && self.place_of(file.inode()).is_some() {
                    return Err(FileError::NotFound);
                }
                file.inode()
            }
        };
        self.change_names("create", vec![(place, Some(inode))], Vec::new(), drive);
        if is_new_file {
            self.join_transaction(inode, InodeChange::Layout, self.now);
        }
        Ok(inode)
    }

    /// Creates a directory that is durable at once.
    pub(crate) fn create_old_directory(&mut self, place: &Place, mode: u32, drive: &mut dyn Drive) -> Directory {
        let inode = self.add_node(Body::Directory(Listing::default()), DIRECTORY | mode);
        self.draw_listing_key(drive);
        // Otherwise a crash could undo an earlier change of this name, and put back what had it then.
        let earlier = Vec::from_iter(self.journal.find_latest(place));
        self.commit(&earlier, drive);
        self.bind(place, Some(inode));
        Directory(inode)
    }

    /// Creates a directory above a mount point. No crash needs to keep it, since each start of a job makes it again.
    pub(crate) fn create_way_to_mount(&mut self, parent: Directory, name: &str) -> Directory {
        let inode = self.add_node(Body::Directory(Listing::default()), DIRECTORY | 0o755);
        self.bind(&Place::new(parent, name), Some(inode));
        Directory(inode)
    }

    pub(crate) fn remove(&mut self, place: Place, drive: &mut dyn Drive) {
        let needs = self.list_emptying(&place);
        self.change_names("remove", vec![(place, None)], needs, drive);
    }

    pub(crate) fn move_name(&mut self, from: Place, to: Place, exchanges: bool, drive: &mut dyn Drive) {
        let moved = self.look_up(from.directory, &from.name);
        let replaced = self.look_up(to.directory, &to.name).filter(|_| exchanges);
        let mut needs = if exchanges { Vec::new() } else { self.list_emptying(&to) };
        // The rename would not be atomic if it could survive without the directory that it leads into.
        if from.directory != to.directory {
            needs.extend(self.list_founding(to.directory));
            if exchanges {
                needs.extend(self.list_founding(from.directory));
            }
        }
        if !exchanges
            && let Some(inode) = moved
            && self.look_up(to.directory, &to.name).is_some()
        {
            self.prepare_replacement(inode, drive);
        }
        let verb = if exchanges { "exchange" } else { "rename" };
        self.change_names(verb, vec![(from, replaced), (to, moved)], needs, drive);
    }

    /// Returns the unsynced changes that have emptied a directory. It cannot be gone without them.
    fn list_emptying(&self, place: &Place) -> Vec<Number> {
        let inode = self.look_up(place.directory, &place.name);
        let directory = inode.filter(|inode| self.to_directory(*inode).is_ok());
        directory.map_or_else(Vec::new, |inode| self.journal.list_of(inode, Number::MAX))
    }

    /// Returns the unsynced changes that have given a directory, or a file, its path.
    pub(super) fn list_founding(&self, directory: Directory) -> impl Iterator<Item = Number> {
        let places = self.list_ancestors(directory).filter_map(|it| self.place_of(it.0));
        places.filter_map(|place| self.journal.find_latest(place))
    }

    /// Binds one or two names in one step.
    fn change_names(
        &mut self,
        verb: &'static str,
        names: Vec<(Place, Option<Inode>)>,
        needs: Vec<Number>,
        drive: &mut dyn Drive,
    ) {
        if self.admit(drive).is_zero() {
            return;
        }
        self.draw_listing_key(drive);
        let mut bindings = Vec::new();
        let mut changed = Vec::new();
        for (place, inode) in names {
            let before = self.bind(&place, inode);
            self.touch(place.directory.0);
            changed.extend(inode.into_iter().chain(before));
            bindings.push(Binding { place, before });
        }
        self.record(verb, Undo::Names(bindings), needs, drive);
        for inode in changed {
            self.set_times(inode, None, None, self.now);
        }
    }

    fn draw_listing_key(&mut self, drive: &mut dyn Drive) {
        if self.listing_key.is_none() {
            drive.begin(Topic::File);
            let key = drive.decide(&mut |stream| stream.range(1, u32::MAX.into()));
            self.listing_key = Some(if drive.model().ordered_listings { 0 } else { key });
        }
    }

    /// Like ext4, this orders names by a hash whose key is the same for the life of the file system.
    fn choose_position(&mut self, name: &str) -> u64 {
        self.names_made += 1;
        let rank = match self.listing_key {
            None | Some(0) => 0,
            Some(key) => Stream::new(key, name, 0).below(1 << 29),
        };
        rank << 32 | u64::from(self.names_made)
    }

    /// Makes a name stand for an inode or for nothing, and returns what it stood for.
    pub(super) fn bind(&mut self, place: &Place, inode: Option<Inode>) -> Option<Inode> {
        let old = self.listing(place.directory)?.entries.get(&place.name).copied();
        let new = inode.map(|inode| {
            (
                inode,
                old.map_or_else(|| self.choose_position(&place.name), |old| old.1),
            )
        });
        let is_directory = |entry: Option<(Inode, u64)>| entry.is_some_and(|it| self.to_directory(it.0).is_ok());
        let [was_directory, is_directory] = [old, new].map(is_directory);
        let Body::Directory(listing) = &mut self.nodes.get_mut(&place.directory.0)?.body else {
            return None;
        };
        listing.subdirectories = listing.subdirectories + u32::from(is_directory) - u32::from(was_directory);
        let weight = weigh_name(&place.name);
        if let Some((_, position)) = old {
            listing.entries.remove(&place.name);
            listing.by_position.remove(&position);
            self.held_bytes -= weight;
        }
        if let Some((inode, position)) = new {
            listing.entries.insert(place.name.clone(), (inode, position));
            listing.by_position.insert(position, place.name.clone());
            self.held_bytes += weight;
            let node = self.nodes.get_mut(&inode).expect("what gets a name exists");
            node.names += 1;
            node.place = Some(place.clone());
        }
        if is_directory {
            let path = self.name_place(place) + "/";
            let weight = NAME_BYTES + path.len() as u64;
            self.held_bytes += if self.directories_had.insert(path) { weight } else { 0 };
        }
        let (old, _) = old?;
        self.nodes.get_mut(&old).expect("what has a name exists").names -= 1;
        self.orphans.insert(old);
        Some(old)
    }

    /// Frees the files that have no name and are no longer open.
    pub(super) fn free_closed_orphans(&mut self, drive: &mut dyn Drive) {
        let mut open = Vec::new();
        while let Some(inode) = self.orphans.pop_first() {
            match self.nodes.get(&inode) {
                Some(node) if node.names == 0 && Arc::strong_count(&node.pin) > 1 => open.push(inode),
                Some(node) if node.names == 0 => {
                    let pages = node.content().map_or(0, |content| content.cache.allocated.count());
                    self.give_room(pages, drive);
                    self.free(inode);
                }
                _ => {}
            }
        }
        self.orphans.extend(open);
    }

    /// Frees an inode, unless something may still need it.
    pub(super) fn free(&mut self, inode: Inode) {
        let is_needed = |node: &Node| node.names > 0 || node.claims > 0 || self.orphans.contains(&inode);
        if self.nodes.get(&inode).is_none_or(is_needed) {
            return;
        }
        // Only a crash leaves names in a directory that has none itself.
        let names = self
            .listing(Directory(inode))
            .map(|listing| listing.entries.keys().cloned());
        for name in names.into_iter().flatten().collect::<Vec<_>>() {
            self.bind(&Place::new(Directory(inode), &name), None);
        }
        self.change_content(inode, |content| *content = Content::default());
        self.spared.remove(&inode);
        // Those who read a lower file do not pin it, and may still ask for its status.
        if is_lower(inode) {
            return;
        }
        self.held_bytes -= self.nodes.remove(&inode).map_or(0, |node| node.weigh());
    }
}
