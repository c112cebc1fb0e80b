//! Verifies the layers of an image, and applies them to its tree. Owners, extended attributes and devices are left out.

use crate::compression::{BUFFER_BYTES, decompress};
use crate::digest::{Digest, Hashing};
use crate::error::{BYTES_MAX, ENTRIES_MAX, ImageError, METADATA_BYTES_MAX, Result, shorten};
use crate::manifest::Blob;
use crate::source::Source;
use crate::stream::{Rationed, copy_sparsely};
use crate::tree::{Body, Node, NodeId, ROOT, Tree};
use squall_base::spelling;
use squall_fs::{LINK, REGULAR};
use std::cell::Cell;
use std::fs::File;
use std::io::{self, BufReader, Read};
use std::path::Path;
use tar::EntryType;

const FIFO: u32 = 0o010_000;
const WHITEOUT: &str = ".wh.";
const OPAQUE: &str = ".wh..wh..opq";
/// symlink(2): the longest target.
const TARGET_BYTES_MAX: usize = 4_095;

/// Applies the layers of one image.
pub(crate) struct Unpacker<'a> {
    pub tree: Tree,
    /// The folder that gets the content of each file, under the number of its node. Without one, layers are only
    /// verified.
    staging: Option<&'a Path>,
    bytes: u64,
    entries: usize,
    /// Such as "layer 2".
    part: String,
}

impl<'a> Unpacker<'a> {
    pub(crate) fn new(staging: Option<&'a Path>) -> Self {
        Self {
            tree: Tree::new(),
            staging,
            bytes: 0,
            entries: 0,
            part: String::new(),
        }
    }

    /// Applies the next layer, which must have the digest `diff_id` after decompression.
    pub(crate) fn apply(&mut self, source: &Source, blob: &Blob, diff_id: &Digest) -> Result<()> {
        self.tree.layer += 1;
        let part = format!("layer {}", self.tree.layer);
        self.part.clone_from(&part);
        let of_reading = |error| ImageError::of_reading(&part, &error);
        let file = source.require(&blob.name)?;
        blob.check_len(file.limit())?;
        if file.limit() > BYTES_MAX {
            return Err(ImageError::too_many_bytes());
        }
        // "Descriptors": content is verified before it is used.
        if let Some(digest) = &blob.digest {
            let mut hashing = Hashing::new(BufReader::with_capacity(BUFFER_BYTES, file), digest.algorithm);
            io::copy(&mut hashing, &mut io::sink()).map_err(of_reading)?;
            digest.verify(&hashing.finish(), &part)?;
        }
        let plain = decompress(source.require(&blob.name)?).map_err(of_reading)?;
        let allowance = &Cell::new(METADATA_BYTES_MAX);
        let source = Hashing::new(plain, diff_id.algorithm);
        let mut archive = tar::Archive::new(Rationed { source, allowance });
        for entry in archive.entries().map_err(of_reading)? {
            let mut entry = match entry {
                Ok(entry) => entry,
                Err(error) if is_unpadded_end(&error) => break,
                Err(error) => return Err(of_reading(error)),
            };
            self.count(METADATA_BYTES_MAX - allowance.get(), entry.size())?;
            allowance.set(entry.size());
            self.apply_entry(&mut entry)?;
            io::copy(&mut entry, &mut io::sink()).map_err(of_reading)?;
            allowance.set(METADATA_BYTES_MAX);
        }
        // The digest covers the padding after the last entry too.
        let mut rest = archive.into_inner();
        io::copy(&mut rest, &mut io::sink()).map_err(of_reading)?;
        diff_id.verify(&rest.source.finish(), &part)
    }

    /// Counts an entry by its header, so that one which is too large is refused before it is read.
    fn count(&mut self, header_bytes: u64, content_bytes: u64) -> Result<()> {
        self.entries += 1;
        self.bytes = (self.bytes + header_bytes).saturating_add(content_bytes);
        if self.entries > ENTRIES_MAX {
            return Err(ImageError::too_many_entries());
        } else if self.bytes > BYTES_MAX {
            return Err(ImageError::too_many_bytes());
        }
        Ok(())
    }

    fn refuse<T>(&self, path: &str, what: &str) -> Result<T> {
        Err(ImageError::Damaged(format!(
            "\"{}\" of {} {what}",
            shorten(path),
            self.part
        )))
    }

    fn apply_entry(&mut self, entry: &mut tar::Entry<'_, impl Read>) -> Result<()> {
        let kind = entry.header().entry_type();
        if kind == EntryType::XGlobalHeader {
            return Ok(());
        }
        let path = spelling::to_text(&entry.path_bytes());
        let Some(names) = split(&path) else {
            return self.refuse(&path, "lies outside the image's root");
        };
        let permissions = entry.header().mode().unwrap_or(0) & 0o7777;
        let modified = self.read_time(entry, &path)?;
        // Before POSIX, a directory was a regular file whose name ends in a slash.
        let is_directory = kind.is_dir() || kind.is_file() && path.ends_with('/');
        let Some((name, above)) = names.split_last() else {
            if !is_directory {
                return self.refuse(&path, "is the root, but no directory");
            }
            self.tree.nodes[ROOT].mode = squall_fs::DIRECTORY | permissions;
            return Ok(());
        };
        // These hold the metadata of AUFS.
        if above.iter().any(|name| name.starts_with(WHITEOUT)) {
            return Ok(());
        }
        if let Some(hidden) = name.strip_prefix(WHITEOUT) {
            match self.tree.walk(above, *name == OPAQUE)? {
                Some(directory) if *name == OPAQUE => self.tree.white_out_all(directory),
                Some(directory) => self.tree.white_out(directory, hidden),
                None => {}
            }
            return Ok(());
        }
        let Some(directory) = self.tree.walk(above, true)? else {
            return self.refuse(&path, "lies below a file, or below a loop of links");
        };
        let target = spelling::to_text(&entry.link_name_bytes().unwrap_or_default());
        let (mode, body) = match kind {
            _ if is_directory => {
                return self
                    .tree
                    .add(directory, name, Node::directory(permissions, modified))
                    .map(drop);
            }
            EntryType::Link => {
                let original = self.find_original(&target)?;
                let Some(original) = original else {
                    return self.refuse(&path, "is a hard link to no file of the image");
                };
                return self.tree.bind(directory, name, original);
            }
            EntryType::Symlink if target.is_empty() || target.len() > TARGET_BYTES_MAX || target.contains('\0') => {
                return self.refuse(&path, "is a link without a valid target");
            }
            EntryType::Symlink => (LINK | 0o777, Body::Link(target)),
            EntryType::Fifo => (FIFO | permissions, Body::File(0)),
            // A device becomes an empty file, so that a hard link to it still finds something.
            EntryType::Char | EntryType::Block => (REGULAR | permissions, Body::File(0)),
            // POSIX: an unknown type is a regular file.
            _ => (REGULAR | permissions, Body::File(entry.size())),
        };
        let len = if let Body::File(len) = body { len } else { 0 };
        let id = self.tree.add(directory, name, Node { mode, modified, body })?;
        if let Some(staging) = self.staging.filter(|_| len > 0) {
            let file = File::create_new(staging.join(id.to_string())).map_err(ImageError::of_cache)?;
            if copy_sparsely(entry, &file, &self.part)? != len {
                return self.refuse(&path, "is cut short");
            }
        }
        Ok(())
    }

    /// Returns the time of an entry's last change, in whole seconds.
    fn read_time(&self, entry: &mut tar::Entry<'_, impl Read>, path: &str) -> Result<u64> {
        let mut seconds = entry.header().mtime().unwrap_or(0);
        let extensions = entry
            .pax_extensions()
            .map_err(|error| ImageError::of_reading(&self.part, &error))?;
        for extension in extensions.into_iter().flatten().flatten() {
            if extension.key_bytes().starts_with(b"GNU.sparse.") {
                let what = format!("\"{}\" of {} is a sparse file in PAX format", shorten(path), self.part);
                return Err(ImageError::Unsupported(what));
            } else if extension.key_bytes() == b"mtime" {
                let whole = extension.value().ok().and_then(|value| value.split('.').next());
                seconds = whole.and_then(|whole| whole.parse().ok()).unwrap_or(0);
            }
        }
        // A time before 1970 arrives as a huge one.
        Ok(if seconds > u32::MAX.into() { 0 } else { seconds })
    }

    /// Returns the file that a hard link names.
    fn find_original(&mut self, target: &str) -> Result<Option<NodeId>> {
        let names = split(target).unwrap_or_default();
        let Some((name, above)) = names.split_last() else {
            return Ok(None);
        };
        let original = self.tree.walk(above, false)?.and_then(|it| self.tree.look_up(it, name));
        Ok(original.filter(|it| !self.tree.is_directory(*it)))
    }
}

/// Returns whether a layer ends right after the content of its last file, as those of `umoci insert` do. The digest
/// tells that from a layer which is cut short.
fn is_unpadded_end(error: &io::Error) -> bool {
    error.to_string() == "unexpected EOF during skip"
}

/// Returns the names in the path of an entry, or `None` if it climbs above the root. An absolute one starts there too.
fn split(path: &str) -> Option<Vec<&str>> {
    let mut names = Vec::new();
    for name in path.split('/') {
        match name {
            "" | "." => {}
            ".." => _ = names.pop()?,
            _ if name.contains('\0') => return None,
            _ => names.push(name),
        }
    }
    Some(names)
}
