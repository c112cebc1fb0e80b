//! The calls on file descriptors and paths: the three standard streams, and the node's files below `/`.

use super::descriptor_table::{LIST, Open, READ, ROOT, WRITE};
use super::errors::{AGAIN, BAD_DESCRIPTOR, Failed, INVALID, NOT_SEEKABLE, NOT_SUPPORTED, TOO_MANY_FILES};
use super::host::{Arguments, Host};
use crate::guest::{Ending, OUTPUT_MAX};
use simulator::LocalTime;
use squall_fs::{Directory, Entry, Extent, FileError, FileTime, Files, Opening, Renaming, Status};

const STDIN: u64 = 0;
const STDOUT: u64 = 1;
const STDERR: u64 = 2;
const DESCRIPTORS_MAX: u64 = 1_024;
/// The most bytes that one call reads or writes. Its buffers may overlap, so their sum can be far above the memory.
const TRANSFER_MAX: u64 = 64 << 20;

const APPEND: u16 = 1;
const DSYNC: u16 = 2;
const NONBLOCK: u16 = 4;
const SYNC: u16 = 16;
/// The flags for which a write returns only when it is durable.
const SYNCS: u16 = DSYNC | SYNC;

/// The flags that set the time of the last access: to the given one, or to now. Those of the last change follow.
const SET_TIME: u64 = 1;
const SET_TIME_NOW: u64 = 2;
/// The flag of a lookup that follows a link at the end of its path.
const FOLLOWS: u64 = 1;

// What the offset of `fd_seek` counts from.
const FROM_START: u64 = 0;
const FROM_POSITION: u64 = 1;
const FROM_END: u64 = 2;

/// The work, in instructions, that a module is charged for each byte of a directory's listing.
const LISTING_FUEL: u64 = 16;

/// WASI has no type for a pipe, and calls it unknown.
const PIPE: u8 = 0;
const DIRECTORY: u8 = 3;
const REGULAR: u8 = 4;
const LINK: u8 = 7;

fn find<'h>(host: &'h mut Host<'_>, descriptor: u64) -> Result<&'h mut Open, Failed> {
    host.state().descriptors.open.get_mut(&descriptor).ok_or(BAD_DESCRIPTOR)
}

/// Returns the node's files, with the wall clock as the time of changes.
fn view_files(host: &mut Host<'_>) -> Files {
    let now = LocalTime(host.port().clocks.wall);
    host.state().descriptors.files.clone().at(now)
}

/// Refuses an offset or a size that is negative for Linux.
fn check_offset(offset: u64) -> Result<u64, Failed> {
    if offset.cast_signed() < 0 {
        Err(INVALID)
    } else {
        Ok(offset)
    }
}

fn set_times(host: &mut Host<'_>, entry: &Entry, accessed: u64, modified: u64, flags: u64) {
    let now = host.port().clocks.wall;
    let choose = |time: u64, flags: u64| match flags & (SET_TIME | SET_TIME_NOW) {
        0 => None,
        SET_TIME_NOW => Some(FileTime::Local(LocalTime(now))),
        _ => Some(FileTime::Local(LocalTime(time))),
    };
    view_files(host).set_times(entry, choose(accessed, flags), choose(modified, flags >> 2));
}

fn find_directory(host: &mut Host<'_>, descriptor: u64) -> Result<Directory, Failed> {
    match find(host, descriptor)?.entry {
        Entry::Directory(directory) => Ok(directory),
        Entry::File(_) => Err(FileError::NotADirectory.into()),
    }
}

fn name_type(status: &Status) -> u8 {
    if status.is_directory() {
        DIRECTORY
    } else if status.is_link() {
        LINK
    } else {
        REGULAR
    }
}

/// The arguments of a read or a write.
struct Transfer {
    buffers_at: u64,
    buffer_count: u64,
    /// Where in the file it begins.
    offset: u64,
    /// The address for the number of bytes moved.
    result: u64,
}

impl Transfer {
    /// `fd_pread` and `fd_pwrite` have an offset among their arguments. The others begin at the file's `position`.
    fn read(name: &str, arguments: Arguments, position: u64) -> Result<Self, Failed> {
        if matches!(name, "fd_pread" | "fd_pwrite") {
            let [_, buffers_at, buffer_count, offset, result, ..] = arguments;
            Ok(Self {
                buffers_at,
                buffer_count,
                offset: check_offset(offset)?,
                result,
            })
        } else {
            let [_, buffers_at, buffer_count, result, ..] = arguments;
            Ok(Self {
                buffers_at,
                buffer_count,
                offset: position,
                result,
            })
        }
    }
}

/// Carries out one of WASI's `fd_` functions. An argument called `result` is the address in the guest's memory to which
/// the result is written.
pub(super) async fn call_on_descriptor(host: &mut Host<'_>, name: &str, arguments: Arguments) -> Result<(), Failed> {
    let descriptor = arguments[0];
    if descriptor < ROOT {
        return call_on_stream(host, name, arguments).await;
    }
    let files = view_files(host);
    let open = find(host, descriptor)?.clone();
    match name {
        "fd_read" | "fd_pread" => {
            let Transfer {
                buffers_at,
                buffer_count,
                offset,
                result,
            } = Transfer::read(name, arguments, open.position)?;
            let file = open.file(READ)?;
            let buffers = list_buffers(host, buffers_at, buffer_count)?;
            let bytes = files
                .read(file, offset, TRANSFER_MAX.min(buffers.iter().map(|(_, len)| len).sum()))
                .await?;
            // Reading counts towards the module's limit on work.
            host.charge(bytes.len() as u64)?;
            scatter(host, &buffers, &bytes)?;
            if name == "fd_read" {
                find(host, descriptor)?.position = offset + bytes.len() as u64;
            }
            host.put_u32(result, bytes.len())
        }
        "fd_write" | "fd_pwrite" => {
            let Transfer {
                buffers_at,
                buffer_count,
                offset,
                result,
            } = Transfer::read(name, arguments, open.position)?;
            // In append mode, Linux writes at the end (`None`) even if the call gives an offset.
            let offset = (open.flags & APPEND == 0).then_some(offset);
            let file = open.file(WRITE)?;
            let bytes = gather(host, buffers_at, buffer_count)?;
            let written = files.write(file, offset, bytes).await?;
            let count = (written.end - written.start) as usize;
            if name == "fd_write" && count > 0 {
                find(host, descriptor)?.position = written.end;
            }
            if open.flags & SYNC != 0 && count > 0 {
                files.sync(Extent::PartAndInode(file.clone(), written)).await?;
            } else if open.flags & DSYNC != 0 && count > 0 {
                files.sync(Extent::Part(file.clone(), written)).await?;
            }
            host.put_u32(result, count)
        }
        "fd_sync" => Ok(files.sync(Extent::Whole(open.entry)).await?),
        "fd_datasync" => Ok(files.sync(Extent::data_of(open.entry)).await?),
        "fd_seek" => {
            let [_, offset, whence, result, ..] = arguments;
            let base = match whence {
                FROM_START => 0,
                FROM_POSITION => open.position,
                FROM_END => files.status(&open.entry).len,
                _ => return Err(INVALID),
            };
            let position = check_offset(base.checked_add_signed(offset as i64).ok_or(INVALID)?)?;
            find(host, descriptor)?.position = position;
            host.put(result, &position.to_le_bytes())
        }
        "fd_tell" => {
            let [_, result, ..] = arguments;
            host.put(result, &open.position.to_le_bytes())
        }
        "fd_close" => {
            host.state().descriptors.open.remove(&descriptor);
            Ok(())
        }
        "fd_filestat_get" => {
            let [_, result, ..] = arguments;
            describe_entry(host, &files.status(&open.entry), result)
        }
        "fd_filestat_set_size" => {
            let [_, size, ..] = arguments;
            // Unlike a write, Linux's `ftruncate` answers a read-only descriptor with `EINVAL`.
            let file = open.file(WRITE).map_err(|_| INVALID)?;
            Ok(files.resize(file, check_offset(size)?).await?)
        }
        "fd_allocate" => {
            let [_, offset, length, ..] = arguments;
            let keeps_length = false;
            Ok(files
                .allocate(open.file(WRITE)?, offset..offset.saturating_add(length), keeps_length)
                .await?)
        }
        "fd_fdstat_get" => {
            let [_, result, ..] = arguments;
            describe_descriptor(
                host,
                result,
                name_type(&files.status(&open.entry)),
                open.flags,
                open.rights,
            )
        }
        "fd_fdstat_set_flags" => {
            let [_, flags, ..] = arguments;
            // Whether writes are synced is settled when a file is opened.
            find(host, descriptor)?.flags = open.flags & SYNCS | flags as u16 & !SYNCS;
            Ok(())
        }
        "fd_filestat_set_times" => {
            let [_, accessed, modified, flags, ..] = arguments;
            set_times(host, &open.entry, accessed, modified, flags);
            Ok(())
        }
        "fd_readdir" => list(host, &files, arguments),
        // A directory that is open from the start, with a name of one byte.
        "fd_prestat_get" if descriptor == ROOT => {
            let [_, result, ..] = arguments;
            host.put(result, &[0, 0, 0, 0, 1, 0, 0, 0])
        }
        "fd_prestat_dir_name" if descriptor == ROOT => {
            let [_, result, room, ..] = arguments;
            if room == 0 {
                return Err(BAD_DESCRIPTOR);
            }
            host.put(result, b"/")
        }
        "fd_prestat_get" | "fd_prestat_dir_name" => Err(BAD_DESCRIPTOR),
        // These are accepted, and have no effect.
        "fd_advise" | "fd_fdstat_set_rights" => Ok(()),
        _ => Err(NOT_SUPPORTED),
    }
}

/// Carries out an `fd_` function on a standard stream, which behaves like a pipe.
async fn call_on_stream(host: &mut Host<'_>, name: &str, arguments: Arguments) -> Result<(), Failed> {
    let descriptor = arguments[0];
    match (name, descriptor) {
        ("fd_write", STDOUT | STDERR) => {
            let [_, buffers_at, buffer_count, result, ..] = arguments;
            let bytes = gather(host, buffers_at, buffer_count)?;
            let written = {
                let mut port = host.port();
                let output = &mut port.output;
                let stream = if descriptor == STDOUT {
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
            host.put_u32(result, bytes.len())
        }
        ("fd_read", STDIN) => {
            let [_, buffers_at, buffer_count, result, ..] = arguments;
            let buffers = list_buffers(host, buffers_at, buffer_count)?;
            let room: u64 = buffers.iter().map(|(_, len)| len).sum();
            if room > 0 && host.port().stdin.is_empty() {
                if host.state().descriptors.is_stdin_nonblocking {
                    return Err(AGAIN);
                }
                let is_reading = true;
                host.wait(None, is_reading).await;
            }
            let count = host.port().stdin.len().min(room as usize);
            let bytes: Vec<u8> = host.port().stdin.drain(..count).collect();
            scatter(host, &buffers, &bytes)?;
            host.put_u32(result, count)
        }
        ("fd_fdstat_get", STDIN) => {
            let [_, result, ..] = arguments;
            let is_nonblocking = host.state().descriptors.is_stdin_nonblocking;
            describe_descriptor(host, result, PIPE, if is_nonblocking { NONBLOCK } else { 0 }, !WRITE)
        }
        ("fd_fdstat_get", _) => {
            let [_, result, ..] = arguments;
            describe_descriptor(host, result, PIPE, 0, !(READ | LIST))
        }
        ("fd_fdstat_set_flags", STDIN) => {
            let [_, flags, ..] = arguments;
            host.state().descriptors.is_stdin_nonblocking = flags as u16 & NONBLOCK != 0;
            Ok(())
        }
        ("fd_filestat_get", _) => {
            let [_, result, ..] = arguments;
            // The streams are on a device of their own, so that none is the same as a file.
            let stat = Stat {
                device: 1,
                inode: descriptor + 1,
                kind: PIPE,
                links: 1,
                ..Stat::default()
            };
            stat.put(host, result)
        }
        ("fd_sync" | "fd_datasync" | "fd_filestat_set_size", _) => Err(INVALID),
        ("fd_fdstat_set_flags" | "fd_close", _) => Ok(()),
        ("fd_seek" | "fd_tell" | "fd_pread" | "fd_pwrite", _) => Err(NOT_SEEKABLE),
        _ => Err(BAD_DESCRIPTOR),
    }
}

/// Carries out one of WASI's `path_` functions. A path is an address and a length, and starts at the directory
/// `descriptor`.
pub(super) async fn call_on_path(host: &mut Host<'_>, name: &str, arguments: Arguments) -> Result<(), Failed> {
    let files = view_files(host);
    if name == "path_symlink" {
        let [target_at, target_len, descriptor, path_at, path_len, ..] = arguments;
        let base = find_directory(host, descriptor)?;
        let target = host.get_path(target_at, target_len)?;
        return Ok(files
            .create_link(base, &host.get_path(path_at, path_len)?, &target)
            .await?);
    }
    let base = find_directory(host, arguments[0])?;
    // These have flags for the lookup before their path.
    let has_lookup_flags = matches!(
        name,
        "path_open" | "path_link" | "path_filestat_get" | "path_filestat_set_times"
    );
    let follows = has_lookup_flags && arguments[1] & FOLLOWS != 0;
    let path_index = if has_lookup_flags { 2 } else { 1 };
    let path = host.get_path(arguments[path_index], arguments[path_index + 1])?;
    match name {
        "path_open" => {
            let [_, _, _, _, open_flags, rights, _inherited_rights, flags, result] = arguments;
            let in_use = &host.state().descriptors.open;
            let free = (ROOT + 1..DESCRIPTORS_MAX)
                .find(|it| !in_use.contains_key(it))
                .ok_or(TOO_MANY_FILES)?;
            let opening = Opening {
                creates: open_flags & 1 != 0,
                needs_directory: open_flags & 2 != 0,
                is_exclusive: open_flags & 4 != 0,
                truncates: open_flags & 8 != 0,
                stops_at_link: !follows,
                mode: None,
            };
            let entry = files.open(base, &path, opening).await?;
            if files.status(&entry).is_link() {
                return Err(FileError::Loop.into());
            }
            let changes = rights & WRITE != 0 || opening.creates || opening.truncates;
            if changes && matches!(entry, Entry::Directory(_)) {
                return Err(FileError::IsADirectory.into());
            }
            let open = Open {
                entry,
                position: 0,
                flags: flags as u16,
                rights,
            };
            host.state().descriptors.open.insert(free, open);
            host.put_u32(result, free as usize)
        }
        "path_filestat_get" => {
            let [_, _, _, _, result, ..] = arguments;
            let entry = files.find(base, &path, follows)?;
            describe_entry(host, &files.status(&entry), result)
        }
        "path_create_directory" => Ok(files.create_directory(base, &path, 0o755).await?),
        "path_remove_directory" => Ok(files.remove_directory(base, &path).await?),
        "path_unlink_file" => Ok(files.remove_file(base, &path).await?),
        "path_rename" => {
            let [_, _, _, new_descriptor, new_path_at, new_path_len, ..] = arguments;
            let new_base = find_directory(host, new_descriptor)?;
            let new_path = host.get_path(new_path_at, new_path_len)?;
            Ok(files
                .rename((base, &path), (new_base, &new_path), Renaming::Replaces)
                .await?)
        }
        "path_link" => {
            let [_, _, _, _, new_descriptor, new_path_at, new_path_len, ..] = arguments;
            let new_base = find_directory(host, new_descriptor)?;
            let new_path = host.get_path(new_path_at, new_path_len)?;
            Ok(files
                .link(&files.find(base, &path, follows)?, new_base, &new_path)
                .await?)
        }
        "path_filestat_set_times" => {
            let [_, _, _, _, accessed, modified, flags, ..] = arguments;
            let entry = files.find(base, &path, follows)?;
            set_times(host, &entry, accessed, modified, flags);
            Ok(())
        }
        // This is `path_readlink`.
        _ => {
            let [_, _, _, at, room, result, ..] = arguments;
            let target = files.read_link(&files.find(base, &path, false)?)?;
            let len = target.len().min(room as usize);
            host.put(at, &target.as_bytes()[..len])?;
            host.put_u32(result, len)
        }
    }
}

/// Reads an array of buffers, each with its address and its length.
fn list_buffers(host: &mut Host<'_>, at: u64, count: u64) -> Result<Vec<(u64, u64)>, Failed> {
    if count > 1_024 {
        return Err(INVALID);
    }
    (0..count)
        .map(|number| Ok((host.get(at + 8 * number, 4)?, host.get(at + 8 * number + 4, 4)?)))
        .collect()
}

/// Collects the bytes of a write. Buffers may overlap, so one that is too large is cut short.
fn gather(host: &mut Host<'_>, at: u64, count: u64) -> Result<Vec<u8>, Failed> {
    let mut bytes = Vec::new();
    for (at, len) in list_buffers(host, at, count)? {
        let room = TRANSFER_MAX - bytes.len() as u64;
        bytes.extend_from_slice(host.bytes(at, len.min(room))?);
    }
    Ok(bytes)
}

/// Copies `bytes` into the guest's buffers, filling one after the other.
fn scatter(host: &mut Host<'_>, buffers: &[(u64, u64)], mut bytes: &[u8]) -> Result<(), Failed> {
    for (at, len) in buffers {
        let (part, rest) = bytes.split_at(bytes.len().min(*len as usize));
        host.put(*at, part)?;
        bytes = rest;
    }
    Ok(())
}

/// Writes an `fdstat`. What is opened through the descriptor may have all rights.
fn describe_descriptor(host: &mut Host<'_>, at: u64, kind: u8, flags: u16, rights: u64) -> Result<(), Failed> {
    let stat = [u64::from(flags) << 16 | u64::from(kind), rights, u64::MAX];
    host.put(at, stat.map(u64::to_le_bytes).as_flattened())
}

/// Writes an entry's `filestat` to the address `at`.
fn describe_entry(host: &mut Host<'_>, status: &Status, at: u64) -> Result<(), Failed> {
    // This host gives the wall clock as the node's time.
    let to_nanoseconds = |time: FileTime| match time {
        FileTime::Local(time) => time.0,
        FileTime::Set(time) => time.as_nanos() as u64,
    };
    let stat = Stat {
        device: 0,
        inode: show_inode(status),
        kind: name_type(status),
        links: status.links.into(),
        size: status.len,
        times: [status.accessed, status.modified, status.changed].map(to_nanoseconds),
    };
    stat.put(host, at)
}

/// The root has the number 0, which to the C library means a removed entry.
fn show_inode(status: &Status) -> u64 {
    u64::from(status.inode) + 1
}

/// A `filestat`.
#[derive(Default)]
struct Stat {
    device: u64,
    inode: u64,
    kind: u8,
    links: u64,
    size: u64,
    times: [u64; 3],
}

impl Stat {
    fn put(&self, host: &mut Host<'_>, at: u64) -> Result<(), Failed> {
        let [accessed, modified, changed] = self.times;
        let kind = self.kind.into();
        let fields = [
            self.device,
            self.inode,
            kind,
            self.links,
            self.size,
            accessed,
            modified,
            changed,
        ];
        host.put(at, fields.map(u64::to_le_bytes).as_flattened())
    }
}

/// Does `fd_readdir`. The last entry may be cut off, which tells the guest to ask again.
fn list(host: &mut Host<'_>, files: &Files, arguments: Arguments) -> Result<(), Failed> {
    let [descriptor, at, room, cookie, result, ..] = arguments;
    let mut bytes = Vec::new();
    // One more than can fit. `cookie` is the position of the last entry that the guest has got.
    let most = room as usize / size_of::<[u64; 3]>() + 1;
    for entry in files.list(find_directory(host, descriptor)?, cookie, most) {
        // A `dirent`: where to go on, the inode, and the name's length and the type in one word. The name follows.
        let sizes = u64::from(name_type(&entry.status)) << 32 | entry.name.len() as u64;
        bytes.extend(
            [entry.position, show_inode(&entry.status), sizes]
                .map(u64::to_le_bytes)
                .as_flattened(),
        );
        bytes.extend(entry.name.as_bytes());
    }
    // All of it was built, so all of it counts as work, even what does not fit.
    host.charge(bytes.len() as u64 * LISTING_FUEL)?;
    bytes.truncate(room as usize);
    host.put(at, &bytes)?;
    host.put_u32(result, bytes.len())
}
