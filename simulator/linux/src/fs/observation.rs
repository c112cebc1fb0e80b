//! What a node has learnt of real files. A replay that differs compares these facts with the recorded ones.

use std::collections::BTreeMap;
use std::mem::{Discriminant, discriminant};

/// A program may look for any number of names.
const PATHS_MAX: usize = 20_000;

/// One fact about a real path, as a node with [mounts](crate::Mounts) sees it.
#[derive(Clone, Debug)]
pub struct Observation {
    /// The path that the node has used.
    pub seen: String,
    /// The path on the real machine.
    pub real: String,
    /// What the node has learnt.
    pub fact: Fact,
}

/// What a node has learnt of a real path.
#[derive(Clone, Debug)]
pub enum Fact {
    /// It has looked for it in vain.
    Missing,
    /// It is a folder.
    Folder,
    /// It is a file, of which `stat` says this.
    File {
        /// Its real path without links, by which the host [learns](crate::Host::note_real_file) that it is read.
        real: String,
        /// Its size.
        bytes: u64,
        /// Its permissions.
        mode: u32,
        /// In seconds since 1970.
        modified: u64,
    },
    /// It is a symbolic link with this target.
    Link(String),
    /// It has opened or executed the file.
    Read,
    /// It has listed the folder, which has these names.
    Listed(Vec<String>),
}

/// The facts of which the host has been told.
#[derive(Clone, Default)]
pub(super) struct Observed(BTreeMap<String, Vec<Discriminant<Fact>>>);

impl Observed {
    /// Returns whether the host must be told, since it does not know this kind of fact about the path.
    pub(super) fn note(&mut self, path: &str, fact: &Fact) -> bool {
        if self.0.len() >= PATHS_MAX && !matches!(fact, Fact::Read) {
            return false;
        }
        let known = self.0.entry(path.to_owned()).or_default();
        let is_new = !known.contains(&discriminant(fact));
        if is_new {
            known.push(discriminant(fact));
        }
        is_new
    }
}
