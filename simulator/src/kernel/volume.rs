//! The kernel's side of a node's [`Volume`]: the [`Drive`] below it, and the ends of its syncs.

use super::cache::decide_phantoms;
use super::{Kernel, NodeState};
use crate::decision::Topic;
use crate::digest::Entry;
use crate::disk::{Completion, DiskConfig, DiskEffect, DiskError, DiskModel, FaultAim, Inode, SyncResult, SyncToken};
use crate::event::NO_ENDPOINT;
use crate::exposure::FaultClass;
use crate::id::NodeId;
use crate::process::Payload;
use crate::random::{Ratio, Stream};
use crate::step::Halt;
use crate::time::Time;
use crate::volume::{Drive, SyncEnding, VOLUME_BYTES_MAX, Volume};
use serde_json::Value;
use std::sync::PoisonError;

impl<M, Q, R> NodeState<M, Q, R> {
    /// Calls `ask` with the node's volume, if it has one.
    pub fn ask_volume<T>(&self, ask: impl FnOnce(&mut dyn Volume) -> T) -> Option<T> {
        let volume = self.volume.as_ref()?;
        Some(ask(&mut *volume.lock().unwrap_or_else(PoisonError::into_inner)))
    }
}

impl<M: Payload, Q: Payload, R: Payload> Kernel<M, Q, R> {
    /// Calls `act` with the node's volume and its drive, if it has one. Its events have the cause `cause`.
    pub fn use_volume<T>(
        &mut self,
        node: NodeId,
        cause: u64,
        act: impl FnOnce(&mut dyn Volume, &mut dyn Drive) -> T,
    ) -> Option<T> {
        let volume = self.nodes[node.index()].volume.clone()?;
        let volume = &mut *volume.lock().unwrap_or_else(PoisonError::into_inner);
        Some(act(volume, &mut self.drive(node, cause)))
    }

    pub fn drive(&mut self, node: NodeId, cause: u64) -> impl Drive {
        NodeDrive {
            kernel: self,
            node,
            cause,
        }
    }

    /// Ends the oldest sync in one of the queues of a volume.
    #[cold]
    pub(super) fn conclude_volume_sync(&mut self, node: NodeId, queue: Inode) -> Option<Completion> {
        let state = &mut self.nodes[node.index()];
        let token = state.files.inode_mut(queue)?.oldest_sync()?;
        let is_spared = state.ask_volume(|volume| volume.is_sync_spared(token)) == Some(true);
        let disk = state.files.inode_mut(queue)?;
        self.disk_stream.about(Topic::SyncError, node);
        let result = if is_spared {
            SyncResult::Durable
        } else {
            disk.ending(&self.disk_config, &mut self.disk_stream, self.now)
        };
        let has_failed = matches!(result, SyncResult::Fail(_));
        let done = disk.end_without_writes(has_failed.then_some(DiskError::Io));
        state.files.close_queue(queue);
        let ending = if has_failed {
            let leaves_phantoms = decide_phantoms(self.disk_model.phantom, &mut self.disk_stream, node);
            SyncEnding::Failure { leaves_phantoms }
        } else if result == SyncResult::Lie || !is_spared && self.is_volume_lied_to(node, done.token) {
            SyncEnding::Lie
        } else {
            SyncEnding::Durable
        };
        self.use_volume(node, done.seq, |volume, drive| {
            volume.end_sync(done.token, ending, drive);
        });
        Some(done)
    }

    fn is_volume_lied_to(&self, node: NodeId, token: SyncToken) -> bool {
        let state = &self.nodes[node.index()];
        state.aimed_lies.iter().any(|lie| {
            let aim = FaultAim {
                file: lie.file,
                region: lie.region,
                ..FaultAim::default()
            };
            self.now < lie.until && state.ask_volume(|volume| volume.is_hit_by(token, aim)) == Some(true)
        })
    }
}

struct NodeDrive<'a, M, Q, R> {
    kernel: &'a mut Kernel<M, Q, R>,
    node: NodeId,
    /// The trace number of what causes its events, or 0.
    cause: u64,
}

impl<M: Payload, Q: Payload, R: Payload> Drive for NodeDrive<'_, M, Q, R> {
    fn now(&self) -> Time {
        self.kernel.now
    }

    fn config(&self) -> DiskConfig {
        self.kernel.disk_config
    }

    fn model(&self) -> DiskModel {
        self.kernel.disk_model
    }

    fn full_until(&self) -> Option<Time> {
        let until = self.kernel.nodes[self.node.index()].disk.faults.full_until;
        (self.kernel.now < until).then_some(until)
    }

    fn misdirects(&mut self) -> &mut bool {
        // The world sets it on the main file, which a node with a volume does not use.
        &mut self.kernel.nodes[self.node.index()].disk.faults.misdirects
    }

    fn admit(&mut self) -> Ratio {
        if self.kernel.fired_crash.is_some() {
            return Ratio::ZERO;
        }
        let crash = self.kernel.count_operation(self.node);
        crash.map_or(Ratio::ONE, |crash| Ratio::from_ppm(crash.part))
    }

    fn start_sync(&mut self, queue: u32, token: SyncToken, seq: u64) {
        let state = &mut self.kernel.nodes[self.node.index()];
        let queue = Inode::of_queue(queue);
        state.files.open_queue(queue, state.disk.faults);
        self.kernel.start_sync(self.node, queue, token, seq);
    }

    fn begin(&mut self, topic: Topic) {
        self.kernel.disk_stream.about(topic, self.node);
    }

    fn decide(&mut self, draw: &mut dyn FnMut(&mut Stream) -> u64) -> u64 {
        self.kernel.disk_stream.decide(0, draw)
    }

    fn digest(&mut self, numbers: &[u64], bytes: &[u8]) {
        let Kernel {
            digester, now, ticket, ..
        } = self.kernel;
        let mut stamp = digester.entry(Entry::Volume, now.0, *ticket, self.node.0, NO_ENDPOINT);
        for number in numbers {
            stamp.u64(*number);
        }
        stamp.bytes(bytes);
    }

    fn note(&mut self, kind: &'static str, cause: Option<u64>, fields: &dyn Fn() -> Value) -> u64 {
        let cause = cause.or((self.cause > 0).then_some(self.cause));
        self.kernel.note_caused(Some(self.node.into()), kind, cause, fields)
    }

    fn count(&mut self, class: FaultClass) {
        self.kernel.exposure.add(class);
    }

    fn count_effect(&mut self, effect: DiskEffect) {
        self.kernel.nodes[self.node.index()].count(effect);
    }

    fn hold(&mut self, bytes: u64) {
        let kernel = &mut *self.kernel;
        kernel.nodes[self.node.index()].volume_bytes = bytes;
        // One event can write without end, so the harness cannot wait for it to be over.
        let of_all: u64 = kernel.nodes.iter().map(|state| state.volume_bytes).sum();
        if bytes > VOLUME_BYTES_MAX || of_all > kernel.volumes_bytes_max {
            kernel.halt.get_or_insert(Halt::DiskFull {
                node: self.node,
                at: kernel.now,
                end: bytes,
                max_bytes: VOLUME_BYTES_MAX.min(kernel.volumes_bytes_max),
            });
        }
    }
}
