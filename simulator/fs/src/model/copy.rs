//! Copies a volume with its open files, for a run that goes on in several ways. Pages are shared until they change.

use super::{Volume, is_shared, lock};
use crate::{Description, Handle};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

impl Volume {
    /// Makes it as a new one is.
    pub fn erase(&self) {
        VolumeCopy::new(&Self::default(), self);
    }
}

/// A copy of a volume, and of those of its handles that have been asked for.
#[derive(Debug)]
pub struct VolumeCopy {
    volume: Volume,
    /// The copy of the shared file system, in which some of the handles may be.
    shared: Option<Volume>,
    /// By the addresses of their originals, which are only looked up.
    handles: BTreeMap<usize, Handle>,
}

impl VolumeCopy {
    /// Makes `target` a copy of a volume. No file of that is open yet.
    pub fn new(original: &Volume, target: &Volume) -> Self {
        let mut files = lock(&original.0).clone();
        for node in files.nodes.values_mut() {
            node.pin = Arc::default();
        }
        *lock(&target.0) = files;
        Self {
            volume: target.clone(),
            shared: None,
            handles: BTreeMap::new(),
        }
    }

    /// Has the handles of shared files stand for those of `shared`, which must be a copy already.
    pub fn share(&mut self, shared: &Volume) {
        self.shared = Some(shared.clone());
    }

    /// Returns the copy.
    pub fn volume(&self) -> Volume {
        self.volume.clone()
    }

    /// Returns the handle that stands for one of the original's.
    pub fn copy_handle(&mut self, Handle(original): &Handle) -> Handle {
        let copy = self.handles.entry(Arc::as_ptr(original).addr()).or_insert_with(|| {
            let shared = self.shared.as_ref().filter(|_| is_shared(original.inode));
            let files = lock(&shared.unwrap_or(&self.volume).0);
            let node = files.nodes.get(&original.inode);
            Handle(Arc::new(Description {
                inode: original.inode,
                errors_seen: original.errors_seen.load(Relaxed).into(),
                _pin: node.map(|node| Arc::clone(&node.pin)).unwrap_or_default(),
            }))
        });
        copy.clone()
    }
}
