//! Sync completions, and the process exits they can cause.

use super::World;
use crate::client::ClientOf;
use crate::digest::Entry;
use crate::disk::{Disk, DiskError, Inode, SyncToken};
use crate::event::{Event, NO_ENDPOINT, NodeEvent, SyncFields};
use crate::exposure::FaultClass;
use crate::id::NodeId;
use crate::kernel::Ending;
use crate::process::Process;
use crate::step::{Step, StepKind};
use crate::time::Duration;
use crate::trace::object;

impl<P: Process, C: ClientOf<P>> World<P, C> {
    /// Handles a sync that is due. A stalled disk delays it, but a paused process does not.
    #[inline(never)]
    pub(super) fn take_sync_done(&mut self, node: NodeId, incarnation: u32, file: Inode) -> Option<Step> {
        let state = &mut self.kernel.nodes[node.index()];
        if state.incarnation != incarnation {
            return None;
        }
        let faults = &mut state.file_mut(file)?.faults;
        if faults.stalled {
            faults.held += 1;
            self.kernel.exposure.add(FaultClass::DiskStall);
            return None;
        }
        let done = self.kernel.end_sync(node, file)?;
        if self.is_ready(node) {
            return Some(self.handle_synced(node, done.token, done.error, done.seq));
        }
        let event = NodeEvent::Synced {
            token: done.token,
            error: done.error,
            cause: done.seq,
        };
        self.admit(node, event)
    }

    /// Ends a disk stall. The stalled syncs become due now, in order.
    pub(super) fn take_disk_freed(&mut self, node: NodeId, stalls: u32) -> Option<Step> {
        let state = &mut self.kernel.nodes[node.index()];
        if state.disk.faults.stalls == stalls {
            let resume = |disk: &mut Disk| {
                disk.faults.stalled = false;
                std::mem::take(&mut disk.faults.held)
            };
            let held = state.each_file(resume);
            self.release(node, &held);
        }
        None
    }

    /// Reschedules the given number of stalled syncs for each file.
    pub(super) fn release(&mut self, node: NodeId, held: &[(Inode, u32)]) {
        let incarnation = self.kernel.nodes[node.index()].incarnation;
        for &(file, held) in held {
            let done = || Event::SyncDone {
                node,
                incarnation,
                file,
            };
            (0..held).for_each(|_| self.kernel.schedule(self.kernel.now, done()));
        }
    }

    pub(super) fn handle_synced(
        &mut self,
        node: NodeId,
        token: SyncToken,
        error: Option<DiskError>,
        cause: u64,
    ) -> Step {
        let kernel = &mut self.kernel;
        let entry = error.map_or(Entry::Sync, |_| Entry::SyncFailed);
        let mut stamp = kernel
            .digester
            .entry(entry, kernel.now.0, kernel.ticket, node.0, NO_ENDPOINT);
        stamp.u64(token.0);
        if let Some(error) = error {
            stamp.u8(error as u8);
        }
        let state = &mut kernel.nodes[node.index()];
        if state.waiting.is_empty() {
            state.disk.notified();
            state.files.all_mut().for_each(|(_, disk)| disk.notified());
        }
        let Some(error) = error else {
            let seq = self.begin(Some(node.into()), "sync", Some(cause), || SyncFields {
                file: None,
                token,
            });
            self.with_process(node, |process, ctx| process.on_sync(token, ctx));
            return self.step_at(seq, Some(node), StepKind::Synced { token });
        };
        let fields = || object(&[("token", &token), ("error", &error)]);
        let seq = self.begin(Some(node.into()), "sync-failed", Some(cause), fields);
        self.with_process(node, |process, ctx| process.on_sync_failed(token, error, ctx));
        self.step_at(seq, Some(node), StepKind::SyncFailed { token, error })
    }

    /// Handles a process's voluntary exit.
    pub(super) fn take_exit(&mut self, node: NodeId, incarnation: u32, restart_after: Duration) -> Option<Step> {
        let state = &self.kernel.nodes[node.index()];
        (state.incarnation == incarnation && state.up).then(|| {
            self.fold(Entry::Exit, Some(node));
            self.stop(node, Ending::Exit, Some(restart_after), || {
                object(&[("restart_after", &restart_after)])
            })
        })
    }
}
