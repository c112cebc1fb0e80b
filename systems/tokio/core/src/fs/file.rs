//! An open file or directory.
//!
//! As in Tokio, a write returns before it is made, and its error is that of the next write or flush. A sync waits for
//! the write but does not report that error.

use super::{Metadata, OpenOptions, measure};
use crate::machine::Machine;
use crate::machine::disk::{Ticket, to_io_error};
use crate::net::Either;
use serde_json::json;
use squall_files::{Entry, FileError, Handle};
use std::io::{self, Error, ErrorKind, SeekFrom};
use std::path::Path;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::task::{Context, Poll, ready};
use tokio::io::{AsyncRead, AsyncSeek, AsyncWrite, ReadBuf};

/// The most that Tokio reads or writes at once.
const BYTES_MAX: usize = 2 << 20;

#[derive(Debug)]
pub struct File(Either<tokio::fs::File, Simulated>);

#[derive(Debug)]
struct Simulated {
    machine: Machine,
    entry: Entry,
    /// The path by which it was opened, for the trace.
    path: Arc<str>,
    options: OpenOptions,
    /// Operations read it when their turn comes.
    position: Arc<AtomicU64>,
    reading: Option<Ticket<Vec<u8>>>,
    writing: Option<Ticket<()>>,
    seeking: Option<Ticket<u64>>,
}

impl File {
    pub(super) fn simulate(machine: Machine, entry: Entry, path: &str, options: OpenOptions) -> Self {
        Self(Either::Simulated(Simulated {
            machine,
            entry,
            path: path.into(),
            options,
            position: Arc::default(),
            reading: None,
            writing: None,
            seeking: None,
        }))
    }

    pub fn options() -> OpenOptions {
        OpenOptions::new()
    }

    pub async fn open(path: impl AsRef<Path>) -> io::Result<Self> {
        Self::options().read(true).open(path).await
    }

    pub async fn create(path: impl AsRef<Path>) -> io::Result<Self> {
        Self::options().write(true).create(true).truncate(true).open(path).await
    }

    pub async fn create_new(path: impl AsRef<Path>) -> io::Result<Self> {
        Self::options().read(true).write(true).create_new(true).open(path).await
    }

    /// The file stays real, and so panics when it is used in a simulation.
    pub fn from_std(file: std::fs::File) -> Self {
        tokio::fs::File::from_std(file).into()
    }

    pub async fn try_clone(&self) -> io::Result<Self> {
        let it = match &self.0 {
            Either::Real(real) => return real.try_clone().await.map(Self::from),
            Either::Simulated(it) => it,
        };
        let mut clone = Self::simulate(it.machine.clone(), it.entry.clone(), &it.path, it.options.clone());
        if let Either::Simulated(clone) = &mut clone.0 {
            clone.position = Arc::clone(&it.position);
        }
        Ok(clone)
    }

    pub async fn sync_all(&self) -> io::Result<()> {
        match &self.0 {
            Either::Real(real) => real.sync_all().await,
            Either::Simulated(Simulated { machine, entry, .. }) => {
                let entry = entry.clone();
                machine
                    .queue(true, |files| async move { files.sync(&entry).await })
                    .await
            }
        }
    }

    pub async fn sync_data(&self) -> io::Result<()> {
        match &self.0 {
            Either::Real(real) => real.sync_data().await,
            Either::Simulated(_) => self.sync_all().await,
        }
    }

    pub async fn set_len(&self, size: u64) -> io::Result<()> {
        match &self.0 {
            Either::Real(real) => real.set_len(size).await,
            Either::Simulated(it) => {
                let file = it.find_handle(it.options.write || it.options.append)?;
                it.machine
                    .submit(move |files| async move { files.resize(&file, size).await })
                    .await
            }
        }
    }

    pub async fn metadata(&self) -> io::Result<Metadata> {
        match &self.0 {
            Either::Real(real) => real.metadata().await.map(Metadata::from),
            Either::Simulated(Simulated { machine, entry, .. }) => {
                let entry = entry.clone();
                machine
                    .submit(|files| async move { Ok(measure(&files, &entry).await) })
                    .await
            }
        }
    }
}

impl From<tokio::fs::File> for File {
    fn from(real: tokio::fs::File) -> Self {
        Self(Either::Real(real))
    }
}

impl Simulated {
    fn find_handle(&self, is_allowed: bool) -> io::Result<Handle> {
        match &self.entry {
            Entry::Directory(_) => Err(to_io_error(FileError::IsDirectory)),
            Entry::File(file) if is_allowed => Ok(file.clone()),
            Entry::File(_) => Err(Error::new(
                ErrorKind::PermissionDenied,
                "the file was not opened for this",
            )),
        }
    }

    /// Returns how many of `len` bytes a call handles.
    fn shorten(&self, kind: &'static str, len: usize) -> usize {
        let state = &mut *self.machine.lock();
        let kept = state.cuts.shorten(len);
        if kept < len {
            state
                .notes
                .push((kind, json!({ "file": &*self.path, "bytes": kept, "of": len })));
        }
        kept
    }

    fn poll_read(&mut self, context: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let (file, position) = (self.find_handle(self.options.read)?, Arc::clone(&self.position));
        let most = buffer.remaining().min(BYTES_MAX) as u64;
        let read =
            move |files: squall_files::Files| async move { files.read(&file, position.load(Relaxed), most).await };
        let bytes = ready!(Pin::new(self.reading.get_or_insert_with(|| self.machine.submit(read))).poll(context));
        self.reading = None;
        let bytes = bytes?;
        let len = self.shorten("partial-read", bytes.len().min(buffer.remaining()));
        buffer.put_slice(&bytes[..len]);
        self.position.fetch_add(len as u64, Relaxed);
        Poll::Ready(Ok(()))
    }

    fn poll_write(&mut self, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        ready!(self.poll_flush(context))?;
        let (appends, position) = (self.options.append, Arc::clone(&self.position));
        let file = self.find_handle(self.options.write || appends)?;
        let len = self.shorten("partial-write", bytes.len().min(BYTES_MAX));
        let bytes = bytes[..len].to_vec();
        self.reading = None;
        self.writing = Some(self.machine.submit(move |files| async move {
            let offset = (!appends).then(|| position.load(Relaxed));
            files
                .write(&file, offset, bytes)
                .await
                .map(|end| position.store(end, Relaxed))
        }));
        Poll::Ready(Ok(len))
    }

    fn poll_flush(&mut self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let Some(writing) = &mut self.writing else {
            return Poll::Ready(Ok(()));
        };
        let result = ready!(Pin::new(writing).poll(context));
        self.writing = None;
        Poll::Ready(result)
    }

    fn start_seek(&mut self, to: SeekFrom) {
        let (entry, position) = (self.entry.clone(), Arc::clone(&self.position));
        self.reading = None;
        self.seeking = Some(self.machine.submit(move |files| async move {
            let place = match to {
                SeekFrom::Start(offset) => Some(offset),
                SeekFrom::End(by) => files.measure(&entry).await.checked_add_signed(by),
                SeekFrom::Current(by) => position.load(Relaxed).checked_add_signed(by),
            };
            place
                .inspect(|place| position.store(*place, Relaxed))
                .ok_or(FileError::BadName)
        }));
    }

    fn poll_seek(&mut self, context: &mut Context<'_>) -> Poll<io::Result<u64>> {
        let Some(seeking) = &mut self.seeking else {
            return Poll::Ready(Ok(self.position.load(Relaxed)));
        };
        let result = ready!(Pin::new(seeking).poll(context));
        self.seeking = None;
        Poll::Ready(result.map_err(|_| Error::new(ErrorKind::InvalidInput, "that is before the start of the file")))
    }
}

impl Drop for Simulated {
    /// The last handle of a removed file frees its space.
    fn drop(&mut self) {
        let entry = std::mem::replace(&mut self.entry, Entry::Directory(super::ROOT));
        drop(self.machine.submit(|files| async move {
            files.close(entry).await;
            Ok(())
        }));
    }
}

impl AsyncRead for File {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        match &mut self.0 {
            Either::Real(real) => Pin::new(real).poll_read(context, buffer),
            Either::Simulated(file) => file.poll_read(context, buffer),
        }
    }
}

impl AsyncWrite for File {
    fn poll_write(mut self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        match &mut self.0 {
            Either::Real(real) => Pin::new(real).poll_write(context, bytes),
            Either::Simulated(file) => file.poll_write(context, bytes),
        }
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        match &mut self.0 {
            Either::Real(real) => Pin::new(real).poll_flush(context),
            Either::Simulated(file) => file.poll_flush(context),
        }
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.poll_flush(context)
    }
}

impl AsyncSeek for File {
    fn start_seek(mut self: Pin<&mut Self>, to: SeekFrom) -> io::Result<()> {
        match &mut self.0 {
            Either::Real(real) => return Pin::new(real).start_seek(to),
            Either::Simulated(file) => file.start_seek(to),
        }
        Ok(())
    }

    fn poll_complete(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<u64>> {
        match &mut self.0 {
            Either::Real(real) => Pin::new(real).poll_complete(context),
            Either::Simulated(file) => file.poll_seek(context),
        }
    }
}
