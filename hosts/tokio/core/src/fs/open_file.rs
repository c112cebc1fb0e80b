//! A simulated file or directory that is open.
//!
//! As in Tokio, a write returns before it is made, and its error is that of the next write or flush. Every other call
//! on the same `File`, a sync too, waits for the write but does not report that error.
//!
//! Each operation joins the queue of the node's disk, which returns a `Ticket`: the future of its result.

use super::Metadata;
use crate::machine::Machine;
use crate::machine::disk::{BackgroundWrite, Ticket};
use crate::machine::file_failure::Failure;
use serde_json::json;
use squall_fs::{Entry, Extent, FileError, FileTime, Handle};
use std::io::{self, Error, IoSlice, SeekFrom};
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::task::{Context, Poll, ready};
use std::time::Duration;
use tokio::io::ReadBuf;

/// The most that Tokio reads or writes at once, by default.
const BYTES_MAX: usize = 2 << 20;
/// Linux's offsets have a sign.
const OFFSET_MAX: u64 = i64::MAX as u64;

#[derive(Clone, Copy, Debug)]
pub(super) struct Access {
    pub reads: bool,
    pub writes: bool,
    pub appends: bool,
}

/// The place in the file. Operations look at it when their turn comes.
#[derive(Clone, Debug, Default)]
struct Cursor {
    /// Shared with the results of `try_clone`.
    position: Arc<AtomicU64>,
    /// The bytes that a read has passed but the program has not got, for example because it cancelled the read.
    unread: Arc<AtomicU64>,
}

impl Cursor {
    /// Steps back over the unread bytes, and returns the position.
    fn settle(&self) -> u64 {
        let position = self.position.load(Relaxed).saturating_sub(self.unread.swap(0, Relaxed));
        self.position.store(position, Relaxed);
        position
    }
}

#[derive(Debug)]
pub(super) struct OpenFile {
    machine: Machine,
    entry: Entry,
    /// The path by which it was opened, for the trace.
    path: Arc<str>,
    access: Access,
    cursor: Cursor,
    pub bytes_max: usize,
    reading: Option<Ticket<Vec<u8>>>,
    /// Whether `set_len` has made the result of `reading` obsolete.
    is_resized: AtomicBool,
    writing: Option<(Ticket<()>, Arc<BackgroundWrite>)>,
    seeking: Option<Ticket<u64>>,
}

impl OpenFile {
    pub fn new(machine: Machine, entry: Entry, path: &str, access: Access) -> Self {
        Self {
            machine,
            entry,
            path: path.into(),
            access,
            cursor: Cursor::default(),
            bytes_max: BYTES_MAX,
            reading: None,
            is_resized: AtomicBool::new(false),
            writing: None,
            seeking: None,
        }
    }

    /// Puts the last write before all operations that are yet to be asked for.
    fn order_write(&self) {
        if let Some((_, write)) = &self.writing {
            write.is_awaited.store(true, Relaxed);
        }
    }

    fn find_writable(&self) -> Option<Handle> {
        match &self.entry {
            Entry::File(file) if self.access.writes => Some(file.clone()),
            _ => None,
        }
    }

    /// Returns a second handle that shares this one's position, as `try_clone` does.
    pub fn duplicate(&self) -> Self {
        self.order_write();
        let mut clone = Self::new(self.machine.clone(), self.entry.clone(), &self.path, self.access);
        clone.cursor.position = Arc::clone(&self.cursor.position);
        clone.bytes_max = self.bytes_max;
        clone
    }

    pub fn sync(&self) -> Ticket<()> {
        self.submit_sync(Extent::Whole(self.entry.clone()))
    }

    pub fn sync_data(&self) -> Ticket<()> {
        self.submit_sync(Extent::data_of(self.entry.clone()))
    }

    fn submit_sync(&self, extent: Extent) -> Ticket<()> {
        self.order_write();
        self.machine
            .submit(|files| async move { Ok(files.sync(extent).await?) })
    }

    pub fn set_mode(&self, mode: u32) -> Ticket<()> {
        self.order_write();
        let entry = self.entry.clone();
        self.machine
            .submit(move |files| async move { Ok(files.set_mode(&entry, mode).await?) })
    }

    /// The time counts from 1970.
    pub fn set_modified(&self, time: Duration) -> Ticket<()> {
        self.order_write();
        let entry = self.entry.clone();
        self.machine.submit(move |files| async move {
            files.set_times(&entry, None, Some(FileTime::Set(time)));
            Ok(())
        })
    }

    pub fn set_len(&self, size: u64) -> Ticket<()> {
        self.order_write();
        self.is_resized.store(true, Relaxed);
        let file = self.find_writable();
        self.machine.submit(move |files| async move {
            match file {
                Some(file) if size <= OFFSET_MAX => Ok(files.resize(&file, size).await?),
                _ => Err(FileError::Invalid.into()),
            }
        })
    }

    pub fn measure(&self) -> Ticket<Metadata> {
        self.order_write();
        let entry = self.entry.clone();
        self.machine
            .submit(|files| async move { Ok(Metadata::simulate(files.status(&entry))) })
    }

    /// Starts a read, or goes on with one whose future was dropped, and hands its bytes to `buffer`.
    pub fn poll_read(&mut self, context: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        self.order_write();
        self.seeking = None;
        if buffer.remaining() == 0 {
            return Poll::Ready(Ok(()));
        }
        if self.is_resized.swap(false, Relaxed) {
            self.reading = None;
        }
        let ticket = match self.reading.take() {
            Some(ticket) => ticket,
            None => self.start_read(buffer.remaining()).map_err(Failure::to_error)?,
        };
        // The ticket stays in `self` while it is pending, for the next poll.
        let bytes = ready!(Pin::new(self.reading.insert(ticket)).poll(context));
        self.reading = None;
        let bytes = bytes?;
        // After a cancellation, the buffer can be smaller than the one that started the read.
        let len = bytes.len().min(buffer.remaining());
        buffer.put_slice(&bytes[..len]);
        // The read has moved the cursor past all its bytes. Step back over those that the program did not get.
        self.cursor.unread.fetch_sub(len as u64, Relaxed);
        self.cursor.settle();
        Poll::Ready(Ok(()))
    }

    /// Queues a read of up to `room` bytes at the cursor. The seed may cut it short.
    fn start_read(&self, room: usize) -> Result<Ticket<Vec<u8>>, Failure> {
        let file = match &self.entry {
            Entry::Directory(_) => return Err(FileError::IsADirectory.into()),
            Entry::File(_) if !self.access.reads => return Err(Failure::BadHandle),
            Entry::File(file) => file.clone(),
        };
        let most = room.min(self.bytes_max) as u64;
        let cursor = self.cursor.clone();
        let machine = self.machine.clone();
        let path = Arc::clone(&self.path);
        // Reading and moving the cursor are one step, or two clones could get the same bytes.
        Ok(self.machine.submit(move |files| async move {
            let mut bytes = files.read(&file, cursor.settle(), most).await?;
            bytes.truncate(shorten(&machine, &path, "partial-read", bytes.len()));
            cursor.position.fetch_add(bytes.len() as u64, Relaxed);
            cursor.unread.store(bytes.len() as u64, Relaxed);
            Ok(bytes)
        }))
    }

    /// Waits for the previous write, then queues this one and reports it as done. The seed may cut it short.
    pub fn poll_write(&mut self, context: &mut Context<'_>, slices: &[IoSlice<'_>]) -> Poll<io::Result<usize>> {
        ready!(self.poll_flush(context))?;
        let mut bytes = Vec::new();
        for slice in slices {
            let room = self.bytes_max - bytes.len();
            bytes.extend_from_slice(&slice[..slice.len().min(room)]);
        }
        // Tokio and Linux append a buffer in one piece, and tasks that share a log rely on that.
        let len = if self.access.appends {
            bytes.len()
        } else {
            shorten(&self.machine, &self.path, "partial-write", bytes.len())
        };
        bytes.truncate(len);
        // The bytes of a cancelled read are out of date now.
        self.reading = None;
        self.start_write(bytes);
        Poll::Ready(Ok(len))
    }

    /// Queues a write whose result the next write or flush collects.
    fn start_write(&mut self, bytes: Vec<u8>) {
        let file = self.find_writable();
        let appends = self.access.appends;
        let cursor = self.cursor.clone();
        let write = Arc::new(BackgroundWrite {
            path: Arc::clone(&self.path),
            is_awaited: AtomicBool::new(false),
        });
        let ticket = self.machine.queue(Some(Arc::clone(&write)), move |files| async move {
            let position = cursor.settle();
            // Tokio makes no system call for this, so it cannot fail.
            if bytes.is_empty() {
                return Ok(());
            }
            let file = file.ok_or(Failure::BadHandle)?;
            // Without an offset, the bytes go to the end of the file.
            let offset = (!appends).then_some(position);
            let written = files.write_all(&file, offset, bytes).await?;
            cursor.position.store(written.end, Relaxed);
            Ok(())
        });
        self.writing = Some((ticket, write));
    }

    /// Waits for the write that is under way, and returns its error.
    pub fn poll_flush(&mut self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.order_write();
        self.seeking = None;
        let Some((ticket, _)) = &mut self.writing else {
            return Poll::Ready(Ok(()));
        };
        let result = ready!(Pin::new(ticket).poll(context));
        self.writing = None;
        Poll::Ready(result)
    }

    /// Queues a seek. Like Tokio, it refuses while a write is under way for which nobody has waited.
    pub fn start_seek(&mut self, to: SeekFrom) -> io::Result<()> {
        if let Some((_, write)) = &self.writing
            && !write.is_awaited.load(Relaxed)
        {
            return Err(Error::other(
                "other file operation is pending, call poll_complete before start_seek",
            ));
        }
        let entry = self.entry.clone();
        let cursor = self.cursor.clone();
        self.reading = None;
        self.seeking = Some(self.machine.submit(move |files| async move {
            let position = cursor.settle();
            let place = match to {
                SeekFrom::Start(offset) => Some(offset),
                SeekFrom::End(by) => files.status(&entry).len.checked_add_signed(by),
                SeekFrom::Current(by) => position.checked_add_signed(by),
            };
            let place = place.filter(|place| *place <= OFFSET_MAX).ok_or(Failure::BadOffset)?;
            cursor.position.store(place, Relaxed);
            Ok(place)
        }));
        Ok(())
    }

    /// Waits for the seek that is under way, if any, and returns the position.
    pub fn poll_seek(&mut self, context: &mut Context<'_>) -> Poll<io::Result<u64>> {
        self.order_write();
        let Some(seeking) = &mut self.seeking else {
            return Poll::Ready(Ok(self.cursor.position.load(Relaxed)));
        };
        let result = ready!(Pin::new(seeking).poll(context));
        self.seeking = None;
        Poll::Ready(result)
    }
}

/// Returns how many of `len` bytes a read or write handles. If the seed cuts it short, traces an event of this `kind`.
fn shorten(machine: &Machine, path: &str, kind: &'static str, len: usize) -> usize {
    let state = &mut *machine.lock();
    let kept = state.cuts.shorten(len);
    if kept < len {
        state
            .notes
            .push((kind, json!({ "file": path, "bytes": kept, "of": len })));
    }
    kept
}
