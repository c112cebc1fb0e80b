//! Carries operations from asynchronous code to the simulated disk.
//!
//! Only the node has the simulator's context, and only during an event. So a task leaves its operation in a [`Device`]
//! and waits; the node carries it out and polls the task again.

use crate::FileError;
use simulator::{Context, FileId, FileLabel, LocalTime, Process, SyncToken};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::Poll;

#[derive(Debug)]
pub(crate) enum Operation {
    /// Asks which files exist.
    List,
    /// Is refused if the file does not exist.
    Measure(FileId),
    /// With an offset and a length.
    Read(FileId, u64, u64),
    /// With an offset.
    Write(FileId, u64, Vec<u8>),
    Rename(FileId, FileId),
    /// Gives the second file the content of the first, which is shorter. Is refused while either is being synced.
    Exchange(FileId, FileId),
    Remove(FileId),
    /// Forgets the writes that are readable although their sync has failed.
    DropCache(FileId),
    /// Syncs a file, or the names of all.
    Sync(Option<FileId>),
    /// Tells the trace which name a number stands for.
    Label(FileId, FileLabel),
    /// Tells the trace that the first file is a copy of the second.
    LabelCopy(FileId, FileId),
}

#[derive(Debug)]
pub(crate) enum Outcome {
    Done,
    Refused,
    Files(BTreeSet<FileId>),
    Length(u64),
    Bytes(Vec<u8>),
}

/// One task's connection to the disk. It has one operation under way at a time.
#[derive(Clone, Debug, Default)]
pub struct Device(Arc<Mutex<Slot>>);

#[derive(Debug, Default)]
struct Slot {
    operation: Option<Operation>,
    outcome: Option<Result<Outcome, FileError>>,
    /// The sync that the task waits for.
    sync: Option<SyncToken>,
}

/// A node's side of its devices.
#[derive(Debug, Default)]
pub struct Controller {
    tokens: u64,
    /// When the disk last reported an error.
    pub failed_at: Option<LocalTime>,
    has_written: bool,
}

impl Device {
    fn slot(&self) -> MutexGuard<'_, Slot> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) async fn ask(&self, operation: Operation) -> Result<Outcome, FileError> {
        self.slot().operation = Some(operation);
        std::future::poll_fn(|_| self.slot().outcome.take().map_or(Poll::Pending, Poll::Ready)).await
    }

    /// Hands the end of a sync to the task, if it waits for that one.
    pub fn complete(&self, token: SyncToken, result: Result<(), FileError>) {
        let mut slot = self.slot();
        if slot.sync.take_if(|awaited| *awaited == token).is_some() {
            slot.outcome = Some(result.map(|()| Outcome::Done));
        }
    }
}

impl Controller {
    /// Returns whether any file has been written.
    pub fn has_written(&self) -> bool {
        self.has_written
    }

    /// Carries out the operation that waits in `device`, and returns whether the task can go on at once.
    pub fn serve<P: Process>(&mut self, device: &Device, ctx: &mut Context<'_, P>) -> bool {
        let mut slot = device.slot();
        let Some(operation) = slot.operation.take() else {
            return false;
        };
        let mut outcome = Ok(Outcome::Done);
        match operation {
            Operation::List => outcome = Ok(Outcome::Files(ctx.files().collect())),
            Operation::Measure(file) if !ctx.file(file).exists() => outcome = Ok(Outcome::Refused),
            Operation::Measure(file) => outcome = Ok(Outcome::Length(ctx.file(file).len())),
            Operation::Read(file, offset, len) => {
                let file = ctx.file(file);
                let end = (offset + len).min(file.len());
                // A read fails as a whole if it overlaps a damaged range.
                outcome = if file.unreadable().iter().any(|bad| bad.start < end && offset < bad.end) {
                    Err(FileError::Io)
                } else {
                    Ok(Outcome::Bytes(file.read(offset, len as usize)))
                };
            }
            Operation::Write(file, offset, bytes) => {
                self.has_written = true;
                ctx.file(file).write(offset, &bytes);
            }
            Operation::Rename(from, to) => _ = ctx.file(from).rename(to),
            Operation::Exchange(one, other) => {
                if ctx.file(one).exchange(other) {
                    ctx.trace("truncation", || BTreeMap::from([("file", other.0)]));
                } else {
                    outcome = Ok(Outcome::Refused);
                }
            }
            Operation::Remove(file) => _ = ctx.file(file).remove(),
            Operation::Label(file, label) => ctx.file(file).label(label),
            Operation::LabelCopy(copy, original) => ctx.file(copy).label_as_copy(original),
            Operation::DropCache(file) => ctx.file(file).drop_cache(),
            Operation::Sync(file) => {
                self.tokens += 1;
                let token = SyncToken(self.tokens);
                match file {
                    Some(file) => ctx.file(file).sync(token),
                    None => ctx.sync_directory(token),
                }
                // Only a sync takes simulated time. `Device::complete` delivers its outcome in a later event.
                slot.sync = Some(token);
                return false;
            }
        }
        if outcome.is_err() {
            self.failed_at = Some(ctx.now());
        }
        slot.outcome = Some(outcome);
        true
    }
}
