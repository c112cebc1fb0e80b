//! The files of a layout, which lie in a folder or in a tar archive. No name leads outside of that.

use crate::compression::{Compression, decompress};
use crate::error::{BYTES_MAX, ENTRIES_MAX, ImageError, METADATA_BYTES_MAX, Result, shorten};
use crate::stream::{Rationed, copy_sparsely};
use squall_base::regular_file;
use squall_fs::normalize;
use std::cell::Cell;
use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom, Take};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use tar::EntryType;

/// The file at the top of an OCI layout, and that of the older layout of `docker save`.
pub(crate) const INDEX: &str = "index.json";
pub(crate) const MANIFEST: &str = "manifest.json";

const LINKS_MAX: usize = 8;
const BLOCK_BYTES: usize = 512;
const ARCHIVE: &str = "the archive";

pub(crate) enum Source {
    /// Without links.
    Folder(PathBuf),
    Archive(File, BTreeMap<String, Member>),
}

pub(crate) enum Member {
    File {
        start: u64,
        len: u64,
    },
    /// `docker save` links a layer that it has written already.
    Link(String),
}

impl Source {
    /// A compressed archive is first decompressed into a file without a name, in the folder `scratch`.
    pub(crate) fn open(path: &Path, scratch: &Path) -> Result<Self> {
        if path.is_dir() {
            return Ok(Self::Folder(path.canonicalize().map_err(ImageError::Unreadable)?));
        }
        let opened = regular_file::open(path).map_err(ImageError::Unreadable)?;
        let mut file = opened.ok_or(ImageError::NotAnImage("it is neither a file nor a folder"))?;
        let of_reading = |error| ImageError::of_reading(ARCHIVE, &error);
        if Compression::detect(&read_start(&file)?).map_err(of_reading)? != Compression::None {
            let plain = tempfile::tempfile_in(scratch).map_err(ImageError::of_cache)?;
            let mut source = decompress(file).map_err(of_reading)?;
            // Whatever else is compressed is refused before it fills the disk.
            copy_sparsely(&mut source.by_ref().take(BLOCK_BYTES as u64), &plain, ARCHIVE)?;
            let start = read_start(&plain)?;
            require_tar(&start)?;
            if copy_sparsely(&mut start.chain(source).take(BYTES_MAX + 1), &plain, ARCHIVE)? > BYTES_MAX {
                return Err(ImageError::too_many_bytes());
            }
            file = plain;
        }
        require_tar(&read_start(&file)?)?;
        let members = list_members(&file)?;
        Ok(Self::Archive(file, members))
    }

    /// Returns a reader of one file, which is valid until the next call. Its limit is the file's length.
    pub(crate) fn find(&self, name: &str) -> Result<Option<Take<File>>> {
        let mut name = normalize(name).join("/");
        match self {
            Self::Folder(folder) => {
                let path = match folder.join(&name).canonicalize() {
                    Ok(path) if path.starts_with(folder) => path,
                    Ok(_) => return Err(ImageError::Damaged(format!("{} leads outside of it", shorten(&name)))),
                    Err(error) if error.kind() == io::ErrorKind::PermissionDenied => {
                        return Err(ImageError::Unreadable(error));
                    }
                    Err(_) => return Ok(None),
                };
                let Some(file) = regular_file::open(&path).map_err(ImageError::Unreadable)? else {
                    return Ok(None);
                };
                let len = file.metadata().map_err(ImageError::Unreadable)?.len();
                Ok(Some(file.take(len)))
            }
            Self::Archive(file, members) => {
                for _ in 0..LINKS_MAX {
                    match members.get(&name) {
                        Some(Member::Link(target)) => name.clone_from(target),
                        Some(Member::File { start, len }) => {
                            let mut file = file.try_clone().map_err(ImageError::Unreadable)?;
                            file.seek(SeekFrom::Start(*start)).map_err(ImageError::Unreadable)?;
                            return Ok(Some(file.take(*len)));
                        }
                        None => break,
                    }
                }
                Ok(None)
            }
        }
    }

    /// The same for a file that the image needs.
    pub(crate) fn require(&self, name: &str) -> Result<Take<File>> {
        let found = self.find(name)?;
        found.ok_or_else(|| ImageError::Damaged(format!("{} is missing", shorten(name))))
    }

    /// Reads a file that holds JSON.
    pub(crate) fn read(&self, name: &str) -> Result<Vec<u8>> {
        let mut file = self.require(name)?;
        if file.limit() > METADATA_BYTES_MAX {
            let limit = format!("{} MiB in a JSON document", METADATA_BYTES_MAX >> 20);
            return Err(ImageError::TooLarge(limit));
        }
        let mut bytes = Vec::new();
        file.read_to_end(&mut bytes).map_err(ImageError::Unreadable)?;
        Ok(bytes)
    }
}

fn read_start(file: &File) -> Result<Vec<u8>> {
    let mut start = vec![0; BLOCK_BYTES];
    let len = file.read_at(&mut start, 0).map_err(ImageError::Unreadable)?;
    start.truncate(len);
    Ok(start)
}

fn require_tar(start: &[u8]) -> Result<()> {
    // Of the formats of tar, only that of Unix V7 lacks this magic.
    let has_header = start.len() == BLOCK_BYTES
        && (start[257..].starts_with(b"ustar") || tar::Header::from_byte_slice(start).cksum().is_ok());
    if has_header {
        return Ok(());
    }
    Err(ImageError::NotAnImage("it is no tar archive"))
}

fn list_members(file: &File) -> Result<BTreeMap<String, Member>> {
    let of_reading = |error| ImageError::of_reading(ARCHIVE, &error);
    let end = file.metadata().map_err(ImageError::Unreadable)?.len();
    let allowance = &Cell::new(METADATA_BYTES_MAX);
    let mut archive = tar::Archive::new(Rationed {
        source: file,
        allowance,
    });
    let mut members = BTreeMap::new();
    let mut name_bytes = 0;
    for (count, entry) in archive.entries_with_seek().map_err(of_reading)?.enumerate() {
        let entry = entry.map_err(of_reading)?;
        allowance.set(METADATA_BYTES_MAX);
        let name = normalize(&String::from_utf8_lossy(&entry.path_bytes())).join("/");
        let target = String::from_utf8_lossy(&entry.link_name_bytes().unwrap_or_default()).into_owned();
        name_bytes += (name.len() + target.len()) as u64;
        if count >= ENTRIES_MAX {
            return Err(ImageError::too_many_entries());
        } else if name_bytes > METADATA_BYTES_MAX {
            return Err(ImageError::NotAnImage("it has far more files than a layout"));
        }
        let member = match entry.header().entry_type() {
            EntryType::Regular | EntryType::Continuous => {
                let start = entry.raw_file_position();
                let len = entry.size();
                if start.saturating_add(len) > end {
                    return Err(of_reading(io::ErrorKind::UnexpectedEof.into()));
                }
                Member::File { start, len }
            }
            EntryType::Symlink => Member::Link(normalize(&format!("{name}/../{target}")).join("/")),
            EntryType::Link => Member::Link(normalize(&target).join("/")),
            _ => continue,
        };
        members.insert(name, member);
    }
    Ok(members)
}
