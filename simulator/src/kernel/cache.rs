//! The kernel's side of the page cache and of aimed faults: whether the end of a process cuts the power, what the next
//! process finds, and the decisions, counts and events that go with it. See `disk::cache` for one file's cache.

use super::disk::of_file;
use super::{Kernel, NodeState};
use crate::decision::{DecisionScope, Topic};
use crate::digest::Entry;
use crate::disk::{BootViews, Disk, DiskEffect, DiskModel, FaultAim, FileId, Files, Inode};
use crate::event::NO_ENDPOINT;
use crate::id::NodeId;
use crate::process::Payload;
use crate::random::{Ratio, Stream};
use crate::supervisor::{Restart, Shutdown};
use crate::time::Time;
use crate::trace::object;
use serde_json::Value;

/// Why a process ends, as far as its page cache is concerned.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Ending {
    /// A crash that may or may not cut the power.
    Crash,
    /// A crash that is aimed at the power.
    PowerCut,
    /// A crash for which that has been decided already.
    Decided {
        keeps_cache: bool,
    },
    Exit,
    Wipe,
}

impl<M, Q, R> NodeState<M, Q, R> {
    /// Returns whether anything is only in the page cache.
    pub fn has_cache(&self) -> bool {
        self.disk.has_cache() || self.files.has_cache() || self.ask_volume(|volume| volume.has_cache()) == Some(true)
    }

    /// Returns whether an aimed lie applies to the oldest sync of `file` or, if `at_boot`, to a sync of its inherited
    /// writes.
    #[cold]
    pub(super) fn is_lied_to(&mut self, file: Inode, now: Time, at_boot: bool) -> bool {
        self.aimed_lies.retain(|lie| now < lie.until);
        let (name, disk) = match file {
            Inode::MAIN => (Some(FileId::MAIN), Some(&self.disk)),
            file => (self.files.name_of(file), self.files.inode_mut(file).map(|disk| &*disk)),
        };
        disk.is_some_and(|disk| disk.is_lied_about(&self.aimed_lies, name, at_boot))
    }

    pub(super) fn count(&mut self, effect: DiskEffect) {
        self.disk_effects[effect as usize] += 1;
    }
}

/// Begins an occasion among a node's decisions about its page cache and its aims.
fn begin_occasion(stream: &mut Stream, topic: Topic, node: NodeId) {
    stream.about(topic, DecisionScope::Link(node.into(), node.into()));
}

/// Decides whether the writes that a sync has just lost stay readable. Draws only if they may.
pub(super) fn decide_phantoms(ratio: Ratio, stream: &mut Stream, node: NodeId) -> bool {
    if ratio.is_zero() {
        return false;
    }
    begin_occasion(stream, Topic::SyncError, node);
    let leaves_phantoms = stream.chance(ratio);
    // The fates of the writes follow, and take their scope from here.
    stream.about(Topic::SyncError, node);
    leaves_phantoms
}

impl<M: Payload, Q: Payload, R: Payload> Kernel<M, Q, R> {
    /// Sets the model. No process has run yet.
    pub fn set_disk_model(&mut self, model: DiskModel) {
        self.disk_model = model;
        for state in &mut self.nodes {
            state.files = Files::new(model.directory_sync);
        }
    }

    /// Records the aim of a disk fault, or returns the recorded one in a replay.
    pub fn decide_aim(&mut self, node: NodeId, aim: FaultAim) -> FaultAim {
        begin_occasion(&mut self.disk_stream, Topic::Damage, node);
        aim.decide(&mut self.disk_stream)
    }

    /// Decides whether the end of a process leaves its machine's page cache.
    pub fn decide_to_keep_cache(&mut self, node: NodeId, ending: Ending) -> bool {
        let kill = self.disk_model.kill;
        match ending {
            Ending::Exit => self.disk_model.has_cache(),
            Ending::Decided { keeps_cache } => keeps_cache,
            // A replay cannot tell the two apart, so both make the decision.
            Ending::Crash | Ending::PowerCut if !kill.is_zero() => {
                begin_occasion(&mut self.disk_stream, Topic::Fate, node);
                let draw = |stream: &mut Stream| u64::from(ending == Ending::Crash && stream.chance(kill));
                self.disk_stream.decide(0, draw) != 0
            }
            Ending::Crash | Ending::PowerCut | Ending::Wipe => false,
        }
    }

    /// Decides whether the pause of a machine holds only its threads. Half of them do.
    pub fn decide_to_suspend(&mut self, node: NodeId) -> bool {
        begin_occasion(&mut self.disk_stream, Topic::Process, node);
        self.disk_stream.decide(0, |stream| u64::from(stream.below(2) == 0)) != 0
    }

    /// Does to a node's disk what the end of its process does. `cause` is the trace number of that end.
    pub fn end_process(&mut self, node: NodeId, ending: Ending, cause: u64) {
        if !self.decide_to_keep_cache(node, ending) {
            return self.cut_power(node, cause);
        }
        self.note_restart(node, Shutdown::Kill);
        let state = &mut self.nodes[node.index()];
        state.each_file(Disk::kill);
        let counts = state.each_file(|disk| disk.count_volatile());
        let (mut writes, mut names) = state.ask_volume(|volume| volume.kill()).unwrap_or_default();
        writes += counts.iter().map(|(_, count)| count).sum::<u64>();
        names += state.files.count_changes();
        let fields = object(&[("writes", &writes), ("names", &names)]);
        self.note_cache(node, "squall:cache-kept", cause, fields);
    }

    pub(super) fn note_restart(&mut self, node: NodeId, shutdown: Shutdown) {
        self.restarts.push(Restart {
            at: self.now,
            node,
            shutdown,
            is_of_child: false,
        });
    }

    /// Hands the page cache to a process that starts in event `cause`.
    #[cold]
    pub fn inherit_cache(&mut self, node: NodeId, cause: u64) {
        let state = &mut self.nodes[node.index()];
        let mut bytes: u64 = state.each_file(Disk::inherit).iter().map(|(_, bytes)| bytes).sum();
        bytes += state.ask_volume(|volume| volume.inherit()).unwrap_or(0);
        if bytes > 0 {
            state.count(DiskEffect::RestartedFromCache);
            self.note_cache(node, "squall:cache-found", cause, object(&[("bytes", &bytes)]));
        }
    }

    /// Carries out the sync of the main file that a process may have asked for while it booted.
    #[cold]
    pub fn finish_boot(&mut self, node: NodeId, views: &BootViews) {
        if !views.is_sync_asked() {
            return;
        }
        let (now, state) = (self.now, &mut self.nodes[node.index()]);
        let lies = now < state.disk.faults.lie_until || state.is_lied_to(Inode::MAIN, now, true);
        let writes = state.disk.sync_inherited(lies);
        let (dropped, _) = state.disk.drop_phantoms();
        let fields = object(&[("writes", &writes), ("bytes", &dropped)]);
        let sync = self.note_cache(node, "squall:boot-sync", self.current, fields);
        if lies {
            self.note_lie(node, sync, writes);
        }
    }

    /// Evicts a file's phantoms at the request of the process.
    pub fn drop_cache(&mut self, node: NodeId, file: FileId) {
        let state = &mut self.nodes[node.index()];
        if self.fired_crash.is_some() || file != FileId::MAIN && state.files.get(file).is_none() {
            return;
        }
        if let (bytes @ 1.., _) = state.open(file, self.current).1.drop_phantoms() {
            let fields = of_file(file, object(&[("bytes", &bytes)]));
            self.note_cache(node, "squall:phantoms-gone", self.current, fields);
        }
    }

    /// Evicts all of a node's phantoms at the power cut `cause`.
    #[cold]
    pub(super) fn lose_phantoms(&mut self, node: NodeId, cause: u64) {
        for (file, (bytes, is_inherited)) in self.nodes[node.index()].each_file(Disk::drop_phantoms) {
            let state = &mut self.nodes[node.index()];
            if is_inherited {
                state.count(DiskEffect::CachedDataLost);
            }
            if bytes > 0 {
                let name = state.name_of(file).unwrap_or(FileId::MAIN);
                let fields = of_file(name, object(&[("bytes", &bytes)]));
                self.note_cache(node, "squall:phantoms-gone", cause, fields);
            }
        }
    }

    /// Adds an event of the page cache to the digest and the trace.
    pub(super) fn note_cache(&mut self, node: NodeId, kind: &'static str, cause: u64, fields: Value) -> u64 {
        let (now, ticket) = (self.now.0, self.ticket);
        self.digester
            .entry(Entry::Cache, now, ticket, node.0, NO_ENDPOINT)
            .str(kind);
        self.note_caused(Some(node.into()), kind, Some(cause), || fields)
    }
}
