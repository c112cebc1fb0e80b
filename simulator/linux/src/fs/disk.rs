//! Carries operations to the node's simulated disk, whose files are those of `squall-fs`.
//!
//! All are over at once, except that a sync blocks its thread for a simulated time.

use super::aio::RequestId;
use super::{FileSystem, Vfs};
use crate::host::Host;
use crate::kernel::Kernel;
use crate::outcome::{Outcome, SyscallError};
use crate::thread::{Resumption, ThreadId, Wait};
use rustix::io::Errno;
use simulator::{LocalTime, SyncToken};
use squall_fs::{Device, Extent, FileError, Files};
use std::pin::{Pin, pin};
use std::task::{Context, Poll, Waker};

/// Who gets the result of a sync.
#[derive(Clone, Copy)]
enum Waiter {
    Thread(ThreadId),
    Request(RequestId),
    Nobody,
}

/// A sync that is under way.
pub(super) struct PendingSync {
    waiter: Waiter,
    /// What the call returns if the sync succeeds.
    result: i64,
    /// Whether it returns that in any case, as `sync` does.
    ignores_errors: bool,
    device: Device,
    future: Pin<Box<dyn Future<Output = Result<(), FileError>>>>,
}

impl FileSystem {
    pub(crate) fn failed_at(&self) -> Option<LocalTime> {
        self.controller.failed_at
    }

    pub(crate) fn end_sync(&mut self, token: SyncToken, result: Result<(), FileError>, now: LocalTime) {
        if result.is_err() {
            self.controller.failed_at = Some(now);
        }
        // Only the device that waits for this token takes the result.
        for sync in &self.syncs {
            sync.device.complete(token, result);
        }
        self.has_sync_ended = true;
    }

    /// Lets the sync of a thread go on without it. A new program has the first thread of the old one.
    pub(crate) fn abandon_syncs(&mut self, thread: ThreadId) {
        for sync in &mut self.syncs {
            if matches!(sync.waiter, Waiter::Thread(waiting) if waiting == thread) {
                sync.waiter = Waiter::Nobody;
            }
        }
    }

    /// Works on an operation until it is over or waits.
    fn advance<T>(
        &mut self,
        mut future: Pin<&mut (impl Future<Output = T> + ?Sized)>,
        device: &Device,
        host: &mut dyn Host,
    ) -> Option<T> {
        while !host.has_lost_power() {
            // The future stops at each operation of the device, and the host carries that out. No waker is needed.
            if let Poll::Ready(result) = future.as_mut().poll(&mut Context::from_waker(Waker::noop())) {
                return Some(result);
            }
            if !host.serve_disk(&mut self.controller, device) {
                break;
            }
        }
        None
    }
}

impl Kernel {
    /// Returns a view of the files for one operation.
    pub(crate) fn view_files(&self) -> Files {
        Files::new(&self.files.volume)
            .sharing(self.files.shared_volume())
            .borrowing(self.files.list_lenders())
            .at(self.clock.local())
    }

    /// Carries out an operation that is no sync. If the disk is gone, as after a cut of the power, it fails.
    ///
    /// A change that a call asks for goes through [`Vfs::change_disk`] instead.
    pub(super) fn on_disk<T>(
        &mut self,
        host: &mut dyn Host,
        work: impl AsyncFnOnce(&Files) -> Result<T, FileError>,
    ) -> Outcome<T> {
        let files = self.view_files();
        let result = self.files.advance(pin!(work(&files)), &files.device, host);
        Ok(result.unwrap_or(Err(FileError::Io))?)
    }

    /// Reports the syncs that have ended.
    pub(crate) fn finish_disk_work(&mut self, host: &mut dyn Host) {
        if !std::mem::take(&mut self.files.has_sync_ended) {
            return;
        }
        for mut sync in std::mem::take(&mut self.files.syncs) {
            let answer = match self.files.advance(sync.future.as_mut(), &sync.device, host) {
                // This sync waits for another token, or has begun its next step.
                None => {
                    self.files.syncs.push(sync);
                    continue;
                }
                Some(Err(error)) if !sync.ignores_errors => Err(to_errno(error)),
                Some(_) => Ok(sync.result),
            };
            match sync.waiter {
                // The thread's process may have ended meanwhile.
                Waiter::Thread(id) if self.threads.has(id) => self.threads.make_ready(id, Resumption::Answer(answer)),
                Waiter::Request(id) => self.complete_request(id, answer),
                Waiter::Thread(_) | Waiter::Nobody => {}
            }
        }
    }
}

impl Vfs<'_> {
    /// Sends the node's pending packets, once in a call. Each method that changes or syncs the disk begins with this.
    ///
    /// The power may be cut at that very operation. A reply that was written before it must have left by then, or a
    /// server that acknowledges too early would go unnoticed.
    pub(crate) fn begin_changing(&mut self) {
        if !std::mem::replace(self.has_flushed, true) {
            self.kernel.flush_sockets(self.host);
        }
    }

    /// Carries out an operation that changes the disk.
    pub(crate) fn change_disk<T>(&mut self, work: impl AsyncFnOnce(&Files) -> Result<T, FileError>) -> Outcome<T> {
        self.begin_changing();
        self.on_disk(work)
    }

    /// As [`Kernel::on_disk`], on behalf of the calling process.
    pub(super) fn on_disk<T>(&mut self, work: impl AsyncFnOnce(&Files) -> Result<T, FileError>) -> Outcome<T> {
        let is_spared = self.is_spared();
        let mounts = self.mounts().clone();
        self.kernel.on_disk(self.host, async |files| {
            work(&files.clone().spared(is_spared).with_mounts(mounts)).await
        })
    }

    fn is_spared(&self) -> bool {
        self.kernel.is_spared(self.kernel.threads[self.thread].pid)
    }

    /// Blocks the thread until `extent` is durable, and then gives its call `result`.
    pub(crate) fn sync(&mut self, extent: Extent, result: i64) -> Outcome {
        self.begin_sync(extent, result, false)
    }

    /// Syncs all files, and tells the thread of no error: sync(2) is always successful.
    pub(crate) fn sync_blindly(&mut self) -> Outcome {
        self.begin_sync(Extent::All, 0, true)
    }

    /// Has a request of AIO wait for the sync that the thread has just begun, so that the thread can go on.
    pub(crate) fn hand_sync_to(&mut self, request: RequestId) {
        let sync = self.kernel.files.syncs.last_mut().expect("a sync has just begun");
        sync.waiter = Waiter::Request(request);
    }

    fn begin_sync(&mut self, extent: Extent, result: i64, ignores_errors: bool) -> Outcome {
        self.begin_changing();
        // A sync covers the stores to shared mappings too, since those are in the same page cache.
        self.kernel.write_back_mappings(self.host);
        if self.kernel.view_files().is_remote(&extent) {
            return Ok(result);
        }
        let files = self.kernel.view_files().spared(self.is_spared());
        let mut sync = PendingSync {
            waiter: Waiter::Thread(self.thread),
            result,
            ignores_errors,
            device: files.device.clone(),
            future: Box::pin(async move { files.sync(extent).await }),
        };
        let ended = self.kernel.files.advance(sync.future.as_mut(), &sync.device, self.host);
        assert!(ended.is_none(), "a sync ends in a later event");
        self.kernel.files.syncs.push(sync);
        Err(SyscallError::Blocked(Wait::Disk))
    }
}

impl From<FileError> for SyscallError {
    fn from(error: FileError) -> Self {
        Self::Failed(to_errno(error))
    }
}

fn to_errno(error: FileError) -> Errno {
    match error {
        FileError::NotFound => Errno::NOENT,
        FileError::Exists => Errno::EXIST,
        FileError::IsADirectory => Errno::ISDIR,
        FileError::NotADirectory => Errno::NOTDIR,
        FileError::NotEmpty => Errno::NOTEMPTY,
        FileError::NameTooLong => Errno::NAMETOOLONG,
        FileError::TooLarge => Errno::FBIG,
        FileError::NoSpace => Errno::NOSPC,
        FileError::Io => Errno::IO,
        FileError::Busy => Errno::BUSY,
        FileError::Invalid => Errno::INVAL,
        FileError::Loop => Errno::LOOP,
        FileError::NotPermitted => Errno::PERM,
        FileError::CrossesMounts => Errno::XDEV,
    }
}
