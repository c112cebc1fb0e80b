//! The kernel's disk path: volatile writes, sync completion and the effects of a crash.

use super::Kernel;
use super::cache::decide_phantoms;
use crate::decision::Topic;
use crate::digest::Entry;
use crate::disk::{
    Completion, DiskEffect, DiskError, DiskFull, Fate, FileId, Inode, SyncResult, SyncToken, WriteOutcome,
};
use crate::event::{Event, NO_ENDPOINT, SyncFields, WriteFields};
use crate::exposure::FaultClass;
use crate::id::NodeId;
use crate::process::Payload;
use crate::random::Stream;
use crate::step::Halt;
use crate::supervisor::Shutdown;
use crate::time::Duration;
use crate::trace::object;
use serde_json::{Value, json};
use std::hint::cold_path;

impl<M: Payload, Q: Payload, R: Payload> Kernel<M, Q, R> {
    #[inline]
    pub fn write(&mut self, node: NodeId, file: FileId, offset: u64, bytes: &[u8]) {
        let Some(bytes) = self.made(node, bytes) else { return };
        let len = bytes.len();
        let seq = self.note(Some(node.into()), "write", || WriteFields {
            file: (file != FileId::MAIN).then_some(file),
            len,
            offset,
        });
        self.name_file(node, file);
        let mut stamp = self
            .digester
            .entry(Entry::Write, self.now.0, self.ticket, node.0, NO_ENDPOINT);
        stamp.u64(offset);
        stamp.bytes(bytes);
        let (now, max_bytes) = (self.now, self.disk_config.max_bytes);
        let (_, disk) = self.nodes[node.index()].open(file, seq);
        if let Err(DiskFull) = disk.write(offset, bytes, seq, now, max_bytes) {
            let halt = Halt::DiskFull {
                node,
                at: self.now,
                end: offset.saturating_add(len as u64),
                max_bytes,
            };
            self.halt.get_or_insert(halt);
        }
    }

    /// Discards the bytes before `end`.
    pub fn discard(&mut self, node: NodeId, file: FileId, end: u64) {
        if self.is_cut(node) {
            return;
        }
        let seq = self.note(Some(node.into()), "discard", || {
            of_file(file, object(&[("before", &end)]))
        });
        self.name_file(node, file);
        let mut stamp = self
            .digester
            .entry(Entry::Discard, self.now.0, self.ticket, node.0, NO_ENDPOINT);
        stamp.u64(end);
        self.nodes[node.index()].open(file, seq).1.discard(end, seq);
    }

    /// Renames or unlinks a file. Returns false if it does not exist.
    pub fn rename(&mut self, node: NodeId, from: FileId, to: Option<FileId>) -> bool {
        assert!(
            from != FileId::MAIN && to != Some(FileId::MAIN),
            "process: the main file of {node} keeps its name"
        );
        // After an armed crash fires, the process's calls have no effect, and it must not notice.
        if self.fired_crash.is_some() {
            return true;
        }
        if self.nodes[node.index()].files.get(from).is_none() {
            return false;
        }
        if self.is_cut(node) {
            return true;
        }
        let seq = self.note(Some(node.into()), "rename", || object(&[("from", &from), ("to", &to)]));
        let mut stamp = self
            .digester
            .entry(Entry::Rename, self.now.0, self.ticket, node.0, NO_ENDPOINT);
        stamp.u16(from.0);
        stamp.option_u64(to.map(|to| to.0.into()));
        self.nodes[node.index()].files.rename(from, to, seq)
    }

    /// Tags the next digest entry with `file`. The main file needs no tag.
    #[inline]
    fn name_file(&mut self, node: NodeId, file: FileId) {
        if file != FileId::MAIN {
            cold_path();
            let (now, ticket) = (self.now.0, self.ticket);
            self.digester
                .entry(Entry::File, now, ticket, node.0, NO_ENDPOINT)
                .u16(file.0);
        }
    }

    /// Returns whether the power fails at this disk operation or has already failed.
    fn is_cut(&mut self, node: NodeId) -> bool {
        self.fired_crash.is_some()
            || self.armed_crashes > 0 && self.count_operation(node).is_some_and(|crash| crash.part == 0)
    }

    /// Returns the part of a write that takes effect: all of it, unless the power fails during or before the write.
    #[inline]
    fn made<'b>(&mut self, node: NodeId, bytes: &'b [u8]) -> Option<&'b [u8]> {
        if self.fired_crash.is_some() {
            return None;
        }
        if self.armed_crashes == 0 {
            return Some(bytes);
        }
        cold_path();
        let Some(crash) = self.count_operation(node) else {
            return Some(bytes);
        };
        let kept = crash.of(bytes.len());
        if kept > 0 && kept < bytes.len() {
            self.exposure.add(FaultClass::CutWrite);
        }
        (kept > 0).then_some(&bytes[..kept])
    }

    #[inline]
    pub fn sync(&mut self, node: NodeId, file: FileId, token: SyncToken) {
        if self.is_cut(node) {
            return;
        }
        let seq = self.note(Some(node.into()), "sync-start", || SyncFields {
            file: (file != FileId::MAIN).then_some(file),
            token,
        });
        let (file, _) = self.nodes[node.index()].open(file, seq);
        self.start_sync(node, file, token, seq);
    }

    pub fn sync_directory(&mut self, node: NodeId, token: SyncToken) {
        if self.is_cut(node) {
            return;
        }
        let fields = || object(&[("token", &token), ("directory", &true)]);
        let seq = self.note(Some(node.into()), "sync-start", fields);
        let state = &mut self.nodes[node.index()];
        state.files.open_queue(Inode::DIRECTORY, state.disk.faults);
        self.start_sync(node, Inode::DIRECTORY, token, seq);
    }

    /// Schedules the end of a sync that event `seq` starts.
    #[inline(always)]
    pub(super) fn start_sync(&mut self, node: NodeId, file: Inode, token: SyncToken, seq: u64) {
        self.disk_stream.about(Topic::Sync, node);
        let (latency, slow) = self.disk_config.sync.draw(&mut self.disk_stream);
        if slow {
            self.exposure.add(FaultClass::SlowSync);
        }
        let (now, state) = (self.now, &mut self.nodes[node.index()]);
        let incarnation = state.incarnation;
        let disk = state
            .file_mut(file)
            .expect("disk: a file is opened before it is synced");
        let at = disk.sync(token, seq, now, latency);
        self.schedule_with(at, || Event::SyncDone {
            node,
            incarnation,
            file,
        });
    }

    /// Schedules a process to exit after the current event.
    pub fn exit(&mut self, node: NodeId, restart_after: Duration) {
        let state = &mut self.nodes[node.index()];
        state.exiting = true;
        let incarnation = state.incarnation;
        let exit = Event::Exit {
            node,
            incarnation,
            restart_after,
        };
        self.schedule(self.now, exit);
    }

    /// Ends a file's oldest in-flight sync, which succeeds, fails or lies. Returns `None` if the power fails at this
    /// point.
    pub fn end_sync(&mut self, node: NodeId, file: Inode) -> Option<Completion> {
        let crash = if self.armed_crashes > 0 {
            self.count_operation(node)
        } else {
            None
        };
        if crash.is_some_and(|crash| crash.part == 0) {
            return None;
        }
        let done = if file.is_queue() {
            self.conclude_volume_sync(node, file)?
        } else {
            self.conclude_sync(node, file)?
        };
        crash.is_none().then_some(done)
    }

    fn conclude_sync(&mut self, node: NodeId, file: Inode) -> Option<Completion> {
        let state = &mut self.nodes[node.index()];
        let name = state.name_of(file);
        let is_lied_to = !state.aimed_lies.is_empty() && state.is_lied_to(file, self.now, false);
        let (disk, config, stream) = (state.file_mut(file)?, &self.disk_config, &mut self.disk_stream);
        stream.about(Topic::SyncError, node);
        let ending = match disk.ending(config, stream, self.now) {
            SyncResult::Durable if is_lied_to => SyncResult::Lie,
            ending => ending,
        };
        let lies = ending == SyncResult::Lie;
        let done = match ending {
            SyncResult::Durable => {
                stream.topic(Topic::Damage);
                let (done, landed) = disk.complete(config, stream, self.now);
                if let Some(place) = landed {
                    cold_path();
                    self.exposure.add(FaultClass::MisdirectedWrite);
                    self.note_damage(node, "misdirected", (name, place));
                }
                done
            }
            SyncResult::Lie => {
                cold_path();
                let (done, promised) = disk.lie();
                self.note_lie(node, done.seq, promised);
                done
            }
            SyncResult::Fail(error) => {
                let mut outcomes = Vec::new();
                let leaves_phantoms = error == DiskError::Io && decide_phantoms(self.disk_model.phantom, stream, node);
                let done = disk.fail(error, leaves_phantoms, config, stream, |outcome| outcomes.push(outcome));
                self.note_failure((node, name), done, error, &outcomes);
                done
            }
        };
        let state = &mut self.nodes[node.index()];
        if !state.files.is_empty() && done.error.is_none() {
            state.files.synced(file, done.seq, lies);
        }
        Some(done)
    }

    #[cold]
    fn note_failure(
        &mut self,
        (node, file): (NodeId, Option<FileId>),
        sync: Completion,
        error: DiskError,
        outcomes: &[WriteOutcome],
    ) {
        self.exposure.add(match error {
            DiskError::Io => FaultClass::SyncError,
            DiskError::NoSpace => FaultClass::DiskFull,
        });
        let fields = || object(&[("token", &sync.token), ("error", &error)]);
        let cause = self.note_caused(Some(node.into()), "sync-fails", Some(sync.seq), fields);
        for outcome in outcomes {
            self.decided((node, file), cause, outcome);
        }
        let writes = outcomes.iter().filter(|outcome| outcome.phantom).count();
        if writes > 0 {
            self.nodes[node.index()].count(DiskEffect::PhantomWrite);
            let fields = of_file(file.unwrap_or(FileId::MAIN), object(&[("writes", &writes)]));
            self.note_cache(node, "squall:phantoms", cause, fields);
        }
    }

    pub(super) fn note_lie(&mut self, node: NodeId, sync: u64, promised: u64) {
        let seq = self.next_seq();
        self.trace
            .record(seq, self.now, Some(node.into()), "sync-lies", Some(sync), || {
                object(&[("writes", &promised)])
            });
    }

    /// Records damage to durable data in the digest and the trace.
    pub fn note_damage(&mut self, node: NodeId, kind: &'static str, (file, place): (Option<FileId>, u64)) {
        let file = file.unwrap_or(FileId::MAIN);
        self.name_file(node, file);
        let mut stamp = self
            .digester
            .entry(Entry::Damage, self.now.0, self.ticket, node.0, NO_ENDPOINT);
        stamp.str(kind);
        stamp.u64(place);
        self.note(Some(node.into()), kind, || of_file(file, object(&[("offset", &place)])));
    }

    /// Decides which of a node's volatile writes survive a power cut, whose trace number is `crash`.
    pub fn cut_power(&mut self, node: NodeId, crash: u64) {
        self.note_restart(node, Shutdown::PowerCut);
        if !self.disk_model.phantom.is_zero() {
            self.lose_phantoms(node, crash);
        }
        let mut disk = std::mem::take(&mut self.nodes[node.index()].disk);
        let (config, mut stream) = (self.disk_config, self.disk_stream.lend());
        stream.about(Topic::Fate, node);
        disk.crash(&config, &mut stream, |outcome| {
            self.decided((node, None), crash, &outcome);
        });
        self.nodes[node.index()].disk = disk;
        if !self.nodes[node.index()].files.is_empty() {
            self.cut_power_of_others(node, crash, &mut stream);
        }
        self.disk_stream = stream;
        self.use_volume(node, crash, |volume, drive| volume.cut_power(drive));
    }

    /// Decides which name changes survive a crash, and then which writes to the additional files do.
    #[cold]
    fn cut_power_of_others(&mut self, node: NodeId, crash: u64, stream: &mut Stream) {
        let mut files = std::mem::take(&mut self.nodes[node.index()].files);
        let config = self.disk_config;
        let (lost, promised) = files.decide_names(&config, stream);
        if lost > 0 {
            let (now, ticket) = (self.now.0, self.ticket);
            self.digester
                .entry(Entry::Rename, now, ticket, node.0, NO_ENDPOINT)
                .u64(lost);
            self.exposure
                .add_many(FaultClass::LyingSync, u32::try_from(promised).unwrap_or(u32::MAX));
            if self.disk_model.directory_sync && lost > promised {
                self.nodes[node.index()].count(DiskEffect::NameLost);
            }
            let cause = Some(crash);
            self.note_caused(Some(node.into()), "renames-lost", cause, || object(&[("count", &lost)]));
        }
        for (name, file) in files.named().collect::<Vec<_>>() {
            stream.about(Topic::Fate, node);
            if let Some(disk) = files.inode_mut(file) {
                disk.crash(&config, stream, |outcome| {
                    self.decided((node, Some(name)), crash, &outcome);
                });
            }
        }
        files.forget_nameless();
        self.nodes[node.index()].files = files;
    }

    /// Counts and records the fate of a volatile write. `cause` is the trace number of the crash or of the failure.
    fn decided(&mut self, (node, file): (NodeId, Option<FileId>), cause: u64, outcome: &WriteOutcome) {
        let file = file.unwrap_or(FileId::MAIN);
        let (kind, class, survived) = match outcome.fate {
            Fate::Kept => ("kept", FaultClass::KeptWrite, outcome.len),
            Fate::Lost => ("lost", FaultClass::LostWrite, 0),
            Fate::Torn(survived) => ("torn", FaultClass::TornWrite, survived),
        };
        // Neither a kept nor a lost discard counts as a fault.
        if !outcome.discards {
            self.exposure.add(class);
            if outcome.overtook {
                self.exposure.add(FaultClass::ReorderedWrite);
            }
            if outcome.promised && outcome.fate != Fate::Kept {
                self.exposure.add(FaultClass::LyingSync);
            } else if outcome.inherited && outcome.fate != Fate::Kept {
                self.nodes[node.index()].count(DiskEffect::CachedDataLost);
            }
        }
        self.name_file(node, file);
        let mut stamp = self
            .digester
            .entry(Entry::Surviving, self.now.0, self.ticket, node.0, NO_ENDPOINT);
        stamp.u64(outcome.offset);
        stamp.u64(outcome.len);
        stamp.u64(survived);
        let seq = self.next_seq();
        self.trace
            .record(seq, self.now, Some(node.into()), kind, Some(cause), || {
                let (offset, len, write) = (outcome.offset, outcome.len, outcome.seq);
                let fields = object(&[
                    ("offset", &offset),
                    ("len", &len),
                    ("survived", &survived),
                    ("write", &write),
                ]);
                of_file(file, fields)
            });
    }
}

/// Adds `file` to an event's fields, unless it is the main file.
pub(super) fn of_file(file: FileId, mut fields: Value) -> Value {
    if file != FileId::MAIN {
        fields["file"] = json!(file);
    }
    fields
}
