//! Carries operations from asynchronous code to the node.
//!
//! Only the node has the simulator's context, and only during an event. So a task leaves its operation in a [`Device`]
//! and waits; the node carries it out and polls the task again.

use crate::model::{FileSystem, Volume, lock};
use crate::{FileError, Result};
use simulator::internal::volume::Drive;
use simulator::{Context, LocalTime, Process, SyncToken};
use std::fmt;
use std::sync::{Arc, Mutex};
use std::task::Poll;

type Work = Box<dyn FnOnce(&mut FileSystem, &mut dyn Drive) -> Result<()> + Send>;

/// One task's connection to the disk. It has one operation under way at a time.
#[derive(Clone, Default)]
pub struct Device(Arc<Mutex<Slot>>);

#[derive(Default)]
struct Slot {
    operation: Option<(Volume, Work)>,
    /// The sync that the task waits for, and then how it has ended.
    sync: Option<SyncToken>,
    synced: Option<Result<()>>,
}

/// A node's side of its devices.
#[derive(Clone, Debug, Default)]
pub struct Controller {
    /// When the disk last reported an error.
    pub failed_at: Option<LocalTime>,
}

impl fmt::Debug for Device {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Device")
    }
}

impl Device {
    /// Has the node call `work`, which takes no simulated time.
    pub(crate) async fn ask<T: Send + 'static>(
        &self,
        volume: &Volume,
        work: impl FnOnce(&mut FileSystem, &mut dyn Drive) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let answer = Arc::new(Mutex::new(None));
        let sender = Arc::clone(&answer);
        let work: Work = Box::new(move |files, drive| {
            let result = work(files, drive);
            let status = result.as_ref().map(drop).map_err(|error| *error);
            *lock(&sender) = Some(result);
            status
        });
        lock(&self.0).operation = Some((volume.clone(), work));
        std::future::poll_fn(|_| lock(&answer).take().map_or(Poll::Pending, Poll::Ready)).await
    }

    /// Waits for a later event, in which the node hands over the end of a sync.
    pub(crate) async fn wait_for(&self, token: SyncToken) -> Result<()> {
        lock(&self.0).sync = Some(token);
        std::future::poll_fn(|_| lock(&self.0).synced.take().map_or(Poll::Pending, Poll::Ready)).await
    }

    /// Hands the end of a sync to the task, if it waits for that one.
    pub fn complete(&self, token: SyncToken, result: Result<()>) {
        let mut slot = lock(&self.0);
        if slot.sync.take_if(|awaited| *awaited == token).is_some() {
            slot.synced = Some(result);
        }
    }
}

impl Controller {
    /// Carries out the operation that waits in `device`, and returns whether there was one. The task must then be
    /// polled again.
    pub fn serve<P: Process>(&mut self, device: &Device, ctx: &mut Context<'_, P>) -> bool {
        let Some((volume, work)) = lock(&device.0).operation.take() else {
            return false;
        };
        let now = ctx.now();
        self.carry_out(&volume, work, now, &mut ctx.mount(|| volume.0.clone()));
        true
    }

    /// The same on a drive of the host's own, which must also end its syncs.
    pub fn serve_on(&mut self, device: &Device, drive: &mut dyn Drive) -> bool {
        let Some((volume, work)) = lock(&device.0).operation.take() else {
            return false;
        };
        self.carry_out(&volume, work, LocalTime::ZERO, drive);
        true
    }

    fn carry_out(&mut self, volume: &Volume, work: Work, now: LocalTime, drive: &mut dyn Drive) {
        let files = &mut *lock(&volume.0);
        let refusals = files.count_refusals();
        let has_failed = matches!(work(files, drive), Err(FileError::Io | FileError::NoSpace));
        // A write that a full disk has cut short has no error, but many programs take it for one.
        if has_failed || files.count_refusals() > refusals {
            self.failed_at = Some(now);
        }
        files.tidy(drive);
    }
}
