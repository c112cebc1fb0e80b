//! One node's file system: what its processes see, and what of that is on the disk.
//!
//! | module | what it owns |
//! |---|---|
//! | `tree` | inodes, directories and their names |
//! | `journal` | the changes of names, lengths and modes that are not durable, and which of them a crash undoes |
//! | `transaction` | which of those changes the sync of a file saves with it |
//! | `times` | the times of files, and when a crash undoes a change of them |
//! | `data` | reading, writing and resizing, and a disk that is full |
//! | `content`, `image`, `ranges` | one file's bytes, in the page cache and on the disk |
//! | `fate` | which of a file's unsynced writes survive |
//! | `syncs`, `power` | what a sync covers, and what the end of a process or a power cut does |
//! | `damage`, `fresh` | rot, unreadable sectors and misdirected writes, and which bytes are too young for them |
//! | `spared` | the files that no fault reaches |
//! | `lower` | the files of container images, and those that a volume begins with |
//! | `shared` | the file system of the volumes that several machines use |
//! | `lending` | the volumes of a node that the tests of `setup` use too |

mod content;
mod copy;
mod damage;
mod data;
mod fate;
mod fresh;
mod image;
mod journal;
mod lending;
mod lower;
mod power;
mod ranges;
mod shared;
mod spared;
mod syncs;
mod times;
mod transaction;
mod tree;

pub(crate) use image::Layout;
pub(crate) use tree::NewFile;

pub use copy::VolumeCopy;
pub use lending::{Lenders, is_global};
pub use lower::LOANS_MAX;
pub(crate) use lower::find_loan;
pub use lower::{LowerBody, LowerFile, LowerNode, LowerTree};
pub use shared::is_shared;

use crate::{Directory, Inode};
use content::Content;
use journal::Journal;
use simulator::internal::volume::{Drive, FileRule};
use simulator::{LocalTime, SyncToken, Time};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use syncs::PendingSync;
use tree::Node;

const SECTOR_BYTES: u64 = simulator::internal::disk::SECTOR_BYTES;

/// Linux writes data back when too much of it is dirty. These are the most that wait for a sync here: bytes of a node,
/// and writes to one file. The same number of bytes may be in files whose removal is not durable.
const UNSYNCED_BYTES_MAX: u64 = 64 << 20;
const UNSYNCED_WRITES_MAX: usize = 4_096;

/// How many torn files a report names.
const TORN_MAX: usize = 8;

/// The inodes of images begin here, above [`Directory::TMP`].
const FIRST_LOWER_INODE: Inode = 1 << 30;

fn is_lower(inode: Inode) -> bool {
    inode & FIRST_LOWER_INODE != 0
}

/// Orders all writes, changes and starts of syncs on a node.
type Number = u64;

/// A name in a directory.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Place {
    pub directory: Directory,
    pub name: String,
}

impl Place {
    pub(crate) fn new(directory: Directory, name: &str) -> Self {
        let name = name.to_owned();
        Self { directory, name }
    }

    fn is_tmp(&self) -> bool {
        self.directory == Directory::ROOT && self.name == "tmp"
    }
}

pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The file system of one node. Its host keeps it through all boots of a run.
#[derive(Clone, Debug, Default)]
pub struct Volume(pub(crate) Arc<Mutex<FileSystem>>);

impl Volume {
    /// Returns whether the node has something at `path`, which starts at the root, or has ever had a directory there.
    /// `/` and `/tmp` do not count, since every machine has them.
    pub fn knows(&self, path: &str) -> bool {
        let files = &mut *lock(&self.0);
        files.root = Directory::ROOT;
        files.knows(path)
    }

    /// Returns the paths of the first few files in which a crash or a failed sync has torn a write.
    pub fn list_torn(&self) -> Vec<String> {
        lock(&self.0).torn.iter().cloned().collect()
    }

    /// Lets the files that are created from now on decay even if they are written only once, as snapshots and tables
    /// are. Without this, bytes decay only after a later write to their file.
    pub fn let_new_files_decay(&self) {
        let files = &mut *lock(&self.0);
        files.decays_after = Some(files.last_inode);
    }

    /// Returns it in the form in which the world holds it.
    pub fn share(&self) -> simulator::internal::volume::SharedVolume {
        self.0.clone()
    }
}

#[derive(Clone)]
pub(crate) struct FileSystem {
    /// The node's time of the current operation.
    pub now: LocalTime,
    /// What [`Directory::ROOT`] and absolute paths mean to the current operation.
    pub root: Directory,
    mounts: Vec<lower::Mount>,
    nodes: BTreeMap<Inode, Node>,
    last_inode: Inode,
    next: Number,
    journal: Journal,
    closed_transactions: u64,
    /// How many syncs have committed any of the journal, and how many power cuts there have been.
    commits: u64,
    /// How often a full disk has had no room for a page.
    refusals: u64,
    syncs: BTreeMap<SyncToken, PendingSync>,
    last_token: u64,
    /// The files with anything that only the page cache has.
    dirty: BTreeSet<Inode>,
    /// Those that have lost their last name, and may still be open.
    orphans: BTreeSet<Inode>,
    /// What has a lower number was in the page cache when the latest process started.
    inherited_until: Number,
    /// The memory that all inodes take, and the part of it that waits for a sync.
    held_bytes: u64,
    unsynced_bytes: u64,
    /// The end of the latest time for which the disk was full, and the pages that were freed in it.
    room: (Time, u64),
    /// Decides the order of listings. It is drawn with the first name, and 0 stands for the order of creation.
    listing_key: Option<u64>,
    names_made: u32,
    has_made_links: bool,
    /// The paths that directories have had.
    directories_had: BTreeSet<String>,
    applied: BTreeSet<FileRule>,
    /// The paths of the first few files in which a write was torn.
    torn: BTreeSet<String>,
    broken_promises: u64,
    /// The files with a higher inode can decay by their age alone.
    decays_after: Option<Inode>,
    /// The exceptions: files that the host has put there later.
    provided: BTreeSet<Inode>,
    /// The files that no fault reaches, and whether the current operation is on behalf of such a file or program.
    spared: BTreeSet<Inode>,
    is_sparing: bool,
}

impl Default for FileSystem {
    fn default() -> Self {
        Self {
            now: LocalTime::ZERO,
            root: Directory::ROOT,
            mounts: Vec::new(),
            nodes: tree::create_top(),
            last_inode: 0,
            next: 0,
            journal: Journal::default(),
            closed_transactions: 0,
            commits: 0,
            refusals: 0,
            syncs: BTreeMap::new(),
            last_token: 0,
            dirty: BTreeSet::new(),
            orphans: BTreeSet::new(),
            inherited_until: 0,
            held_bytes: 0,
            unsynced_bytes: 0,
            room: (Time::ZERO, 0),
            listing_key: None,
            names_made: 0,
            has_made_links: false,
            directories_had: BTreeSet::new(),
            applied: BTreeSet::new(),
            torn: BTreeSet::new(),
            broken_promises: 0,
            decays_after: None,
            provided: BTreeSet::new(),
            spared: BTreeSet::new(),
            is_sparing: false,
        }
    }
}

impl fmt::Debug for FileSystem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "FileSystem({} inodes)", self.nodes.len())
    }
}

impl FileSystem {
    /// Returns how many writes and other changes there have been.
    pub(crate) fn count_changes(&self) -> u64 {
        self.next
    }

    /// Returns how often a full disk has refused a change, or cut a write short.
    pub(crate) fn count_refusals(&self) -> u64 {
        self.refusals
    }

    fn take_number(&mut self) -> Number {
        self.next += 1;
        self.next - 1
    }

    pub(crate) fn content(&self, inode: Inode) -> Option<&Content> {
        self.nodes.get(&inode)?.content()
    }

    /// Calls `change` with a file's content, and keeps the sums over all files right.
    fn change_content<T>(&mut self, inode: Inode, change: impl FnOnce(&mut Content) -> T) -> Option<T> {
        let content = self.nodes.get_mut(&inode)?.content_mut()?;
        self.held_bytes -= content.weigh();
        self.unsynced_bytes -= content.unsynced_bytes;
        let result = change(content);
        self.held_bytes += content.weigh();
        self.unsynced_bytes += content.unsynced_bytes;
        if content.unsynced.is_empty() && content.phantoms.is_empty() {
            self.dirty.remove(&inode);
        } else {
            self.dirty.insert(inode);
        }
        Some(result)
    }

    /// Frees what nobody needs any more, and writes back what is too much. It follows every operation.
    pub(crate) fn tidy(&mut self, drive: &mut dyn Drive) {
        self.free_closed_orphans(drive);
        while self.unsynced_bytes > UNSYNCED_BYTES_MAX {
            let weigh = |inode: &Inode| self.content(*inode).map_or(0, |content| content.unsynced_bytes);
            let Some(dirtiest) = self.dirty.iter().copied().max_by_key(weigh) else {
                break;
            };
            self.write_back_oldest(dirtiest, drive);
        }
        while let Some(oldest) = self.journal.find_excess(UNSYNCED_BYTES_MAX) {
            self.commit(&[oldest], drive);
        }
        drive.hold(self.held_bytes + self.journal.weigh());
    }
}
