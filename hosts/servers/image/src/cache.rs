//! Unpacks each image once, into a folder that its digest names.
//!
//! Whoever unpacks holds the lock `HEX.lock`, writes to `HEX.partial`, and renames that when all is verified. So a
//! reader needs no lock, and the next writer removes what a killed one has left. A file in `verified` says that an
//! archive has been read to its end since it was last changed, and which digest it has.
//!
//! An image can have 64 GiB, 2 million entries, and paths of 3,072 bytes.

use crate::config::Config;
use crate::digest::{Algorithm, Digest};
use crate::error::{ImageError, Result};
use crate::index;
use crate::layer::Unpacker;
use crate::manifest::{self, Manifest};
use crate::source::{INDEX, MANIFEST, Source};
use squall_fs::LowerTree;
use std::fmt::Write as _;
use std::fs::{self, DirBuilder, File};
use std::io;
use std::os::unix::fs::{DirBuilderExt, MetadataExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The name changes with the form of the content, so that several versions of Squall can share a cache.
const FOLDER: &str = "squall/images/v1";
const CONFIG: &str = "config.json";
const VERIFIED: &str = "verified";
/// How deep the files of a layout lie, as in `blobs/sha256/HEX`.
const LAYOUT_DEPTH: usize = 3;

/// An unpacked image.
#[derive(Debug)]
#[non_exhaustive]
pub struct Image {
    /// The digest of its configuration, which covers all its layers. It is the same in each form of the image.
    pub digest: String,
    /// What it runs.
    pub config: Config,
    /// Its files.
    pub tree: Arc<LowerTree>,
}

/// The folder of all unpacked images.
#[derive(Debug)]
pub struct Cache(PathBuf);

impl Cache {
    /// Opens the cache in `XDG_CACHE_HOME`, or else in `~/.cache`.
    ///
    /// # Errors
    /// Fails if there is no such folder, and none can be made.
    pub fn of_user() -> Result<Self> {
        let read = |name| {
            std::env::var_os(name)
                .map(PathBuf::from)
                .filter(|path| path.is_absolute())
        };
        let base = read("XDG_CACHE_HOME").or_else(|| Some(read("HOME")?.join(".cache")));
        Self::within(&base.ok_or_else(|| ImageError::Cache("neither XDG_CACHE_HOME nor HOME is set".to_owned()))?)
    }

    /// Opens the cache below `base`.
    ///
    /// # Errors
    /// Fails if it cannot be made.
    pub fn within(base: &Path) -> Result<Self> {
        let folder = base.join(FOLDER);
        let refuse = |error: io::Error| ImageError::Cache(format!("{}: {error}", folder.display()));
        // An image may hold secrets.
        let made = DirBuilder::new()
            .recursive(true)
            .mode(0o700)
            .create(folder.join(VERIFIED));
        // Linux names a mapped file by its path without links.
        let resolved = made.and_then(|()| folder.canonicalize()).map_err(refuse)?;
        if resolved.to_str().is_none() {
            return Err(refuse(io::Error::other("its path is not UTF-8")));
        }
        Ok(Self(resolved))
    }

    /// Returns the image at `PATH` or `PATH:TAG`, and unpacks it unless that is done.
    ///
    /// # Errors
    /// Fails if there is no sound image for this platform, or if the cache cannot take it.
    pub fn open(&self, reference: &str) -> Result<Image> {
        let (path, tag) = split_reference(reference)?;
        let stamp = self.0.join(VERIFIED).join(make_stamp(path, tag));
        let known = fs::read_to_string(&stamp)
            .ok()
            .and_then(|text| Digest::parse(&text).ok());
        if let Some(image) = known.and_then(|digest| self.load(&digest)) {
            return Ok(image);
        }
        let source = Source::open(path, &self.0)?;
        let manifest = manifest::find(&source, tag)?;
        let image = self.unpack(&source, &manifest)?;
        // A stamp that is missing or cut short only costs the next caller some time.
        _ = fs::write(stamp, &image.digest);
        Ok(image)
    }

    fn load(&self, digest: &Digest) -> Option<Image> {
        let folder = self.0.join(&digest.hex);
        let config = fs::read(folder.join(CONFIG)).ok()?;
        Some(Image {
            digest: Some(digest)
                .filter(|it| **it == it.algorithm.hash(&config))?
                .to_string(),
            config: Config::parse(&config).ok()?,
            tree: Arc::new(index::read(&folder)?),
        })
    }

    fn unpack(&self, source: &Source, manifest: &Manifest) -> Result<Image> {
        let text = manifest.config.read(source)?;
        let config = Config::parse(&text)?;
        let digest = Algorithm::Sha256.hash(&text);
        // A damaged archive is refused whether or not a sound one has been unpacked before.
        if let Some(image) = self.load(&digest) {
            return apply_layers(source, manifest, &config, None).map(|_| image);
        }
        let folder = self.0.join(&digest.hex);
        // Linux releases the lock when its holder ends, however that happens.
        let lock = File::create(folder.with_extension("lock")).map_err(ImageError::of_cache)?;
        lock.lock().map_err(ImageError::of_cache)?;
        if let Some(image) = self.load(&digest) {
            return apply_layers(source, manifest, &config, None).map(|_| image);
        }
        let partial = folder.with_extension("partial");
        remove(&partial)
            .and_then(|()| remove(&folder))
            .map_err(ImageError::of_cache)?;
        let staging = partial.join("staging");
        fs::create_dir_all(&staging).map_err(ImageError::of_cache)?;
        let written = apply_layers(source, manifest, &config, Some(&staging)).and_then(|unpacker| {
            index::write(&unpacker.tree, &staging, &partial)
                .and_then(|()| remove(&staging))
                .and_then(|()| fs::write(partial.join(CONFIG), &text))
                .and_then(|()| fs::rename(&partial, &folder))
                .map_err(ImageError::of_cache)
        });
        written.inspect_err(|_| _ = remove(&partial))?;
        let image = self.load(&digest);
        image.ok_or_else(|| ImageError::Cache(format!("{} cannot be read back", folder.display())))
    }
}

fn apply_layers<'a>(
    source: &Source,
    manifest: &Manifest,
    config: &Config,
    staging: Option<&'a Path>,
) -> Result<Unpacker<'a>> {
    if manifest.layers.len() != config.diff_ids.len() {
        let what = "its manifest and its configuration have different numbers of layers";
        return Err(ImageError::Damaged(what.to_owned()));
    }
    // A missing layer is reported before any work is done.
    for blob in &manifest.layers {
        blob.check_len(source.require(&blob.name)?.limit())?;
    }
    let mut unpacker = Unpacker::new(staging);
    for (blob, diff_id) in manifest.layers.iter().zip(&config.diff_ids) {
        unpacker.apply(source, blob, diff_id)?;
    }
    unpacker
        .tree
        .prepare(config.volumes.iter().chain([&config.directory]))?;
    Ok(unpacker)
}

fn remove(folder: &Path) -> io::Result<()> {
    match fs::remove_dir_all(folder) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        result => result,
    }
}

/// Both a path and a tag may have colons, so the longest path that exists counts.
fn split_reference(reference: &str) -> Result<(&Path, Option<&str>)> {
    let with_tags = reference
        .rmatch_indices(':')
        .map(|(at, _)| (&reference[..at], Some(&reference[at + 1..])));
    for (path, tag) in [(reference, None)].into_iter().chain(with_tags) {
        match fs::metadata(path) {
            Ok(_) => return Ok((Path::new(path), tag)),
            Err(error) if error.kind() == io::ErrorKind::PermissionDenied => return Err(ImageError::Unreadable(error)),
            Err(_) => {}
        }
    }
    Err(ImageError::NotFound)
}

/// Returns a name that changes whenever a file of the layout does. No program can set the time of the last change.
fn make_stamp(path: &Path, tag: Option<&str>) -> String {
    let mut facts = format!("{tag:?}");
    let is_layout = path.join(INDEX).exists() || path.join(MANIFEST).exists();
    let mut pending = vec![(path.to_owned(), if is_layout { LAYOUT_DEPTH } else { 0 })];
    while let Some((path, depth)) = pending.pop() {
        if let Ok(it) = fs::metadata(&path) {
            _ = write!(
                facts,
                " {:?}",
                (it.dev(), it.ino(), it.len(), it.ctime(), it.ctime_nsec())
            );
        }
        if depth > 0 {
            let entries = fs::read_dir(&path).into_iter().flatten().flatten();
            pending.extend(entries.map(|entry| (entry.path(), depth - 1)));
        }
    }
    Algorithm::Sha256.hash(facts.as_bytes()).hex
}
