//! The calls on file descriptors and paths: the three standard streams, and the node's files below `/`.

use super::calls::Arguments;
use super::host::{AGAIN, BAD_DESCRIPTOR, Failed, Host, INVALID, NOT_SEEKABLE, NOT_SUPPORTED, TOO_MANY_FILES};
use crate::guest::{Ending, OUTPUT_MAX};
use squall_files::{Directory, Entry, FILE_BYTES_MAX, FileError, Files, Handle, Opening};
use std::collections::BTreeMap;

/// The descriptor of `/`, the only directory that is open from the start.
const ROOT: u64 = 3;
const DESCRIPTORS_MAX: u64 = 1_024;

const APPEND: u16 = 1;
const NONBLOCK: u16 = 4;
/// The flags for which a write returns only when it is durable.
const SYNCS: u16 = 2 | 16;

const DEVICE: u8 = 2;
const DIRECTORY: u8 = 3;
const REGULAR: u8 = 4;

pub(super) struct Descriptors {
    files: Files,
    open: BTreeMap<u64, Open>,
    /// Whether reading an empty standard input fails instead of waiting.
    ///
    /// A read that waits would stop all of Go's goroutines. Go asks first whether the stream blocks, and is told that
    /// it does not. A program that never asks expects that it does.
    pub is_stdin_nonblocking: bool,
}

#[derive(Clone)]
struct Open {
    entry: Entry,
    position: u64,
    flags: u16,
}

impl Descriptors {
    pub(super) fn new(files: Files) -> Self {
        let root = Open {
            entry: Entry::Directory(Directory::ROOT),
            position: 0,
            flags: 0,
        };
        Self {
            files,
            open: BTreeMap::from([(ROOT, root)]),
            is_stdin_nonblocking: false,
        }
    }
}

fn find<'h>(host: &'h mut Host<'_>, descriptor: u64) -> Result<&'h mut Open, Failed> {
    host.state().descriptors.open.get_mut(&descriptor).ok_or(BAD_DESCRIPTOR)
}

fn find_file(host: &mut Host<'_>, descriptor: u64) -> Result<Handle, Failed> {
    match &find(host, descriptor)?.entry {
        Entry::File(file) => Ok(file.clone()),
        Entry::Directory(_) => Err(FileError::IsDirectory.into()),
    }
}

fn find_directory(host: &mut Host<'_>, descriptor: u64) -> Result<Directory, Failed> {
    match find(host, descriptor)?.entry {
        Entry::Directory(directory) => Ok(directory),
        Entry::File(_) => Err(FileError::NoDirectory.into()),
    }
}

fn name_type(entry: &Entry) -> u8 {
    match entry {
        Entry::Directory(_) => DIRECTORY,
        Entry::File(_) => REGULAR,
    }
}

pub(super) async fn call_on_descriptor(host: &mut Host<'_>, name: &str, arguments: Arguments) -> Result<(), Failed> {
    let [descriptor, second, third, fourth, fifth, ..] = arguments;
    if descriptor < ROOT {
        return call_on_stream(host, name, arguments).await;
    }
    let files = host.state().descriptors.files.clone();
    let open = find(host, descriptor)?.clone();
    match name {
        "fd_read" | "fd_pread" => {
            let (offset, result) = if name == "fd_read" {
                (open.position, fourth)
            } else {
                (fourth, fifth)
            };
            let (file, buffers) = (find_file(host, descriptor)?, list_buffers(host, second, third)?);
            let bytes = files
                .read(&file, offset, buffers.iter().map(|(_, len)| len).sum())
                .await?;
            host.charge(bytes.len() as u64)?;
            scatter(host, &buffers, &bytes)?;
            if name == "fd_read" {
                find(host, descriptor)?.position = offset + bytes.len() as u64;
            }
            host.put_u32(result, bytes.len())
        }
        "fd_write" | "fd_pwrite" => {
            let (offset, result) = match name {
                "fd_write" => ((open.flags & APPEND == 0).then_some(open.position), fourth),
                _ => (Some(fourth), fifth),
            };
            let (file, bytes) = (find_file(host, descriptor)?, gather(host, second, third)?);
            let count = bytes.len();
            let end = files.write(&file, offset, bytes).await?;
            if name == "fd_write" {
                find(host, descriptor)?.position = end;
            }
            if open.flags & SYNCS != 0 {
                files.sync(&open.entry).await?;
            }
            host.put_u32(result, count)
        }
        "fd_sync" | "fd_datasync" => Ok(files.sync(&open.entry).await?),
        "fd_seek" => {
            let base = match third {
                0 => 0,
                1 => open.position,
                2 => files.measure(&open.entry).await,
                _ => return Err(INVALID),
            };
            let position = base
                .checked_add_signed(second as i64)
                .filter(|it| *it < 1 << 63)
                .ok_or(INVALID)?;
            find(host, descriptor)?.position = position;
            host.put(fourth, &position.to_le_bytes())
        }
        "fd_tell" => host.put(second, &open.position.to_le_bytes()),
        "fd_close" => {
            host.state().descriptors.open.remove(&descriptor);
            files.close(open.entry).await;
            Ok(())
        }
        "fd_filestat_get" => describe_entry(host, &files, &open.entry, second).await,
        "fd_filestat_set_size" => Ok(files.resize(&find_file(host, descriptor)?, second).await?),
        "fd_allocate" => {
            let size = second.saturating_add(third).max(files.measure(&open.entry).await);
            Ok(files.resize(&find_file(host, descriptor)?, size).await?)
        }
        "fd_fdstat_get" => describe_descriptor(host, second, name_type(&open.entry), open.flags),
        "fd_fdstat_set_flags" => find(host, descriptor).map(|open| open.flags = second as u16),
        "fd_readdir" => list(host, &files, arguments).await,
        "fd_prestat_get" if descriptor == ROOT => host.put(second, &[0, 0, 0, 0, 1, 0, 0, 0]),
        "fd_prestat_dir_name" if descriptor == ROOT && third > 0 => host.put(second, b"/"),
        "fd_prestat_get" | "fd_prestat_dir_name" => Err(BAD_DESCRIPTOR),
        "fd_advise" | "fd_fdstat_set_rights" | "fd_filestat_set_times" => Ok(()),
        _ => Err(NOT_SUPPORTED),
    }
}

async fn call_on_stream(host: &mut Host<'_>, name: &str, arguments: Arguments) -> Result<(), Failed> {
    let [descriptor, second, third, fourth, ..] = arguments;
    match (name, descriptor) {
        ("fd_write", 1 | 2) => {
            let bytes = gather(host, second, third)?;
            let written = {
                let mut port = host.port();
                let output = &mut port.output;
                let stream = if descriptor == 1 {
                    &mut output.stdout
                } else {
                    &mut output.stderr
                };
                stream.extend(&bytes);
                port.written += bytes.len();
                port.written
            };
            if written > OUTPUT_MAX {
                return Err(host.end(Ending::flood()));
            }
            host.put_u32(fourth, bytes.len())
        }
        ("fd_read", 0) => {
            if !host.state().descriptors.is_stdin_nonblocking {
                host.wait(None, true).await;
            } else if host.port().stdin.is_empty() {
                return Err(AGAIN);
            }
            let buffers = list_buffers(host, second, third)?;
            let room: u64 = buffers.iter().map(|(_, len)| len).sum();
            let count = host.port().stdin.len().min(room as usize);
            let bytes: Vec<u8> = host.port().stdin.drain(..count).collect();
            scatter(host, &buffers, &bytes)?;
            host.put_u32(fourth, count)
        }
        ("fd_fdstat_get", _) => {
            host.state().descriptors.is_stdin_nonblocking |= descriptor == 0;
            describe_descriptor(host, second, 0, if descriptor == 0 { NONBLOCK } else { 0 })
        }
        ("fd_fdstat_set_flags", 0) => {
            host.state().descriptors.is_stdin_nonblocking = second as u16 & NONBLOCK != 0;
            Ok(())
        }
        ("fd_filestat_get", _) => put_filestat(host, second, DEVICE, (0, 0)),
        ("fd_fdstat_set_flags" | "fd_sync" | "fd_datasync" | "fd_close", _) => Ok(()),
        ("fd_seek" | "fd_tell" | "fd_pread" | "fd_pwrite", _) => Err(NOT_SEEKABLE),
        _ => Err(BAD_DESCRIPTOR),
    }
}

pub(super) async fn call_on_path(host: &mut Host<'_>, name: &str, arguments: Arguments) -> Result<(), Failed> {
    let [descriptor, second, third, fourth, fifth, sixth, _, flags, result] = arguments;
    if matches!(name, "path_link" | "path_symlink") {
        return Err(NOT_SUPPORTED);
    }
    let (files, base) = (
        host.state().descriptors.files.clone(),
        find_directory(host, descriptor)?,
    );
    // These have flags for the lookup before their path.
    let path = match name {
        "path_open" | "path_filestat_get" | "path_filestat_set_times" => host.get_path(third, fourth)?,
        _ => host.get_path(second, third)?,
    };
    match name {
        "path_open" => {
            let open = &host.state().descriptors.open;
            let free = (ROOT + 1..DESCRIPTORS_MAX)
                .find(|it| !open.contains_key(it))
                .ok_or(TOO_MANY_FILES)?;
            let opening = Opening {
                creates: fifth & 1 != 0,
                needs_directory: fifth & 2 != 0,
                is_exclusive: fifth & 4 != 0,
                truncates: fifth & 8 != 0,
            };
            let (entry, position, flags) = (files.open(base, &path, opening).await?, 0, flags as u16);
            host.state()
                .descriptors
                .open
                .insert(free, Open { entry, position, flags });
            host.put_u32(result, free as usize)
        }
        "path_filestat_get" => {
            let entry = files.open(base, &path, Opening::default()).await?;
            describe_entry(host, &files, &entry, fifth).await
        }
        "path_create_directory" => Ok(files.create_directory(base, &path).await?),
        "path_remove_directory" => Ok(files.remove(base, &path, true).await?),
        "path_unlink_file" => Ok(files.remove(base, &path, false).await?),
        "path_rename" => {
            let (other_base, other) = (find_directory(host, fourth)?, host.get_path(fifth, sixth)?);
            Ok(files.rename((base, &path), (other_base, &other)).await?)
        }
        _ => {
            files.open(base, &path, Opening::default()).await?;
            // There are no symbolic links, and files have no times.
            if name == "path_readlink" { Err(INVALID) } else { Ok(()) }
        }
    }
}

/// Reads an array of buffers, each with its address and its length.
fn list_buffers(host: &mut Host<'_>, at: u64, count: u64) -> Result<Vec<(u64, u64)>, Failed> {
    if count > 1_024 {
        return Err(INVALID);
    }
    let read = |number| Ok((host.get(at + 8 * number, 4)?, host.get(at + 8 * number + 4, 4)?));
    (0..count).map(read).collect()
}

/// Collects the bytes of a write. Buffers may overlap, so one that is too large is cut short.
fn gather(host: &mut Host<'_>, at: u64, count: u64) -> Result<Vec<u8>, Failed> {
    let mut bytes = Vec::new();
    for (at, len) in list_buffers(host, at, count)? {
        let room = FILE_BYTES_MAX - bytes.len() as u64;
        bytes.extend_from_slice(host.bytes(at, len.min(room))?);
    }
    Ok(bytes)
}

fn scatter(host: &mut Host<'_>, buffers: &[(u64, u64)], mut bytes: &[u8]) -> Result<(), Failed> {
    for (at, len) in buffers {
        let (part, rest) = bytes.split_at(bytes.len().min(*len as usize));
        host.put(*at, part)?;
        bytes = rest;
    }
    Ok(())
}

/// Writes an `fdstat` with all rights.
fn describe_descriptor(host: &mut Host<'_>, at: u64, kind: u8, flags: u16) -> Result<(), Failed> {
    let mut stat = [0xff; 24];
    stat[..8].copy_from_slice(&(u64::from(flags) << 16 | u64::from(kind)).to_le_bytes());
    host.put(at, &stat)
}

async fn describe_entry(host: &mut Host<'_>, files: &Files, entry: &Entry, at: u64) -> Result<(), Failed> {
    let size = files.measure(entry).await;
    put_filestat(host, at, name_type(entry), (entry.inode(), size))
}

fn put_filestat(host: &mut Host<'_>, at: u64, kind: u8, (inode, size): (u64, u64)) -> Result<(), Failed> {
    let stat = [0, inode, kind.into(), 1, size, 0, 0, 0];
    host.put(at, stat.map(u64::to_le_bytes).as_flattened())
}

/// Does `fd_readdir`. The last entry may be cut off, which tells the guest to ask again.
async fn list(host: &mut Host<'_>, files: &Files, arguments: Arguments) -> Result<(), Failed> {
    let [descriptor, at, room, cookie, result, ..] = arguments;
    let mut bytes = Vec::new();
    for (next, name, entry) in files.list(find_directory(host, descriptor)?).await {
        if next > cookie {
            let sizes = u64::from(name_type(&entry)) << 32 | name.len() as u64;
            bytes.extend([next, entry.inode(), sizes].map(u64::to_le_bytes).as_flattened());
            bytes.extend(name.as_bytes());
        }
    }
    host.charge(bytes.len() as u64 * 16)?;
    bytes.truncate(room as usize);
    host.put(at, &bytes)?;
    host.put_u32(result, bytes.len())
}
