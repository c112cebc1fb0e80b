//! What the programs of a system file have seen of the real machine, while their run is under way.

use super::hashes::hash_file;
use super::record::{RealFile, RealView, SeenPath};
use squall_base::spelling;
use std::collections::BTreeMap;

/// A [`RealView`] that has real paths in place of hashes.
#[derive(Debug, Default)]
pub struct NotedView {
    /// The processor that the programs are shown, in words.
    pub processor: String,
    /// The real program that the `PATH` has for each name.
    pub programs: BTreeMap<String, String>,
    pub(super) paths: BTreeMap<String, NotedPath>,
}

/// What programs have learnt of one path.
#[derive(Debug)]
pub struct NotedPath {
    /// The facts, except the hash.
    pub seen: SeenPath,
    /// The real path, without links, of the file that it leads to.
    pub content: Option<String>,
    /// The path that the user knows it by.
    pub(super) real: String,
}

impl NotedView {
    /// Returns the entry for a path that a program has used, and that stands for `real`.
    pub fn enter(&mut self, seen: &str, real: &str) -> &mut NotedPath {
        self.paths.entry(seen.to_owned()).or_insert_with(|| NotedPath {
            seen: SeenPath::default(),
            content: None,
            real: real.to_owned(),
        })
    }

    /// Hashes only the files that were read. To look at a large one must not cost the time to read it.
    pub(super) fn hash(&self, is_read: impl Fn(&str) -> bool) -> RealView {
        let hash_if_read = |path: &str| is_read(path).then(|| hash_file(path).ok()?).flatten();
        let mut view = RealView::default();
        view.processor.clone_from(&self.processor);
        for (name, path) in &self.programs {
            // A program that was never started, such as that of an upgrade, has no part in the run.
            let content = std::fs::canonicalize(spelling::to_path(path)).unwrap_or_default();
            if let Some(blake3) = hash_if_read(&spelling::of_path(content)) {
                let path = path.clone();
                view.programs.insert(name.clone(), RealFile { path, blake3 });
            }
        }
        for (path, noted) in &self.paths {
            let mut seen = noted.seen.clone();
            seen.blake3 = noted.content.as_deref().and_then(hash_if_read);
            view.paths.insert(path.clone(), seen);
        }
        view
    }
}
