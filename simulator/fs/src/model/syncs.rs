//! What a sync covers, and what is left when one fails or lies.
//!
//! A sync covers what was done before it began. The world decides when and how it ends.

use super::content::{Action, Blocks, Content};
use super::ranges::{intersect, list_blocks, widen};
use super::{FileSystem, Number};
use crate::{Directory, Entry, Extent, FileError, Handle, Inode, PAGE_BYTES, Result};
use serde_json::{Value, json};
use simulator::internal::volume::{Drive, FileRule, SyncEnding};
use simulator::{DiskEffect, DiskError, FaultAim, FaultClass, SyncToken};
use std::ops::Range;
use std::sync::atomic::Ordering::Relaxed;

const WHOLE: Range<u64> = 0..u64::MAX;

#[derive(Clone)]
pub(super) struct PendingSync {
    /// `None` for all files.
    inode: Option<Inode>,
    range: Range<u64>,
    /// What was made before this number is covered.
    end: Number,
    /// The changes of the journal before this number are covered too.
    journal_end: Number,
    /// False for `sync_file_range`.
    is_durable: bool,
    /// Whether it can neither fail nor lie.
    pub is_spared: bool,
    /// The number of its event in the trace.
    seq: u64,
}

impl FileSystem {
    pub(crate) fn start_sync(&mut self, extent: &Extent, drive: &mut dyn Drive) -> SyncToken {
        self.last_token += 1;
        let token = SyncToken(self.last_token);
        // The node has lost its power, so nobody waits for the end.
        if drive.admit().is_zero() {
            return token;
        }
        let (inode, mut range) = match extent {
            Extent::Whole(entry) => (Some(entry.inode()), WHOLE),
            Extent::Part(file, range) | Extent::PartAndInode(file, range) | Extent::WriteOut(file, range) => {
                (Some(file.inode()), widen(range, PAGE_BYTES))
            }
            Extent::All => (None, WHOLE),
        };
        // Otherwise the sync of a later append would save a length, and leave zeros for an earlier one.
        if drive.model().safe_append {
            range.start = 0;
        }
        let fields = || match extent {
            Extent::Whole(Entry::Directory(directory)) => {
                json!({ "token": token, "directory": true, "path": self.name(directory.0) })
            }
            _ => self.add_file(json!({ "token": token }), inode),
        };
        let seq = drive.note("sync-start", None, &fields);
        let is_durable = !matches!(extent, Extent::WriteOut(..)) || drive.model().range_sync;
        let journal_end = if is_durable {
            self.begin_commit(extent, &range)
        } else {
            0
        };
        self.commits += u64::from(journal_end > 0);
        let sync = PendingSync {
            inode,
            range,
            end: self.next,
            journal_end,
            is_durable,
            is_spared: self.is_sparing,
            seq,
        };
        self.syncs.insert(token, sync);
        drive.start_sync(inode.unwrap_or(Directory::ROOT.0), token, seq);
        token
    }

    /// Adds a file's number and path to the fields of an event.
    pub(super) fn add_file(&self, mut fields: Value, inode: Option<Inode>) -> Value {
        if let Some(inode) = inode {
            fields["file"] = inode.into();
            fields["path"] = self.name(inode).into();
        }
        fields
    }

    /// Fails if a sync of the file has failed of which this description has not been told.
    pub(crate) fn take_error(&mut self, file: &Handle) -> Result<()> {
        let errors = self.change_content(file.inode(), |content| {
            content.is_error_unseen = false;
            content.errors
        });
        match errors {
            Some(errors) if file.0.errors_seen.swap(errors, Relaxed) != errors => Err(FileError::Io),
            _ => Ok(()),
        }
    }

    pub(super) fn is_sync_hit_by(&self, token: SyncToken, aim: FaultAim) -> bool {
        let Some(sync @ PendingSync { inode: Some(inode), .. }) = self.syncs.get(&token) else {
            return false;
        };
        let touches = |content: &Content, region: Range<u64>| {
            let mut covered = content.unsynced.iter().take_while(|update| update.number < sync.end);
            // A write that was promised before does not count, or one lie would make all later syncs lie.
            covered.any(|update| match &update.action {
                Action::Write(write) => !write.is_promised && !intersect(&write.range, &region).is_empty(),
                Action::Layout(_) => false,
            })
        };
        let is_in_region = match (aim.region, self.content(*inode)) {
            (None, _) => true,
            (Some(region), Some(content)) => touches(content, region.locate(&(0..content.disk.len))),
            (Some(_), None) => false,
        };
        is_in_region && aim.file.is_none_or(|file| Inode::from(file.0) == *inode)
    }

    pub(super) fn finish_sync(&mut self, token: SyncToken, ending: SyncEnding, drive: &mut dyn Drive) {
        let sync = self.syncs.remove(&token).expect("a sync ends once");
        let files: Vec<Inode> = sync
            .inode
            .map_or_else(|| self.dirty.iter().copied().collect(), |it| vec![it]);
        let changes = match sync.inode {
            Some(inode) if drive.model().directory_sync => self.journal.list_of(inode, sync.journal_end),
            _ => self.journal.list_before(sync.journal_end),
        };
        match ending {
            SyncEnding::Failure { leaves_phantoms } => {
                drive.count(FaultClass::SyncError);
                self.applied.insert(FileRule::FailedSync);
                let fields = || self.add_file(json!({ "token": token, "error": DiskError::Io }), sync.inode);
                let cause = drive.note("sync-fails", Some(sync.seq), &fields);
                for inode in files {
                    self.fail(inode, sync.end, leaves_phantoms, cause, drive);
                }
            }
            _ if !sync.is_durable => {
                self.change_content(files[0], |content| {
                    for write in content.list_writes(sync.end, &sync.range) {
                        write.is_written_out = true;
                    }
                });
            }
            SyncEnding::Lie => {
                self.journal.promise(&changes, drive);
                let mut writes = 0;
                for inode in files {
                    self.change_content(inode, |content| {
                        for write in content.list_writes(sync.end, &sync.range) {
                            write.is_promised = true;
                            writes += 1;
                        }
                    });
                }
                drive.note("sync-lies", Some(sync.seq), &|| json!({ "writes": writes }));
            }
            SyncEnding::Durable => {
                self.journal.synced_until = self.journal.synced_until.max(sync.journal_end);
                self.commit(&changes, drive);
                for inode in files {
                    self.save(inode, &sync, drive);
                }
            }
        }
        self.tidy(drive);
    }

    /// Puts on the disk what a sync covers of a file.
    fn save(&mut self, inode: Inode, sync: &PendingSync, drive: &mut dyn Drive) {
        let next = self.next;
        let landed = self.change_content(inode, |content| {
            let end = content.sync_range(sync.end, &sync.range);
            let mut landed = None;
            while let Some(update) = content.pop_before(end) {
                match content.misdirect(&update, drive) {
                    Some(offset) => landed = Some(offset),
                    None => content.save(&update, drive),
                }
            }
            if landed.is_some() {
                content.reload();
            }
            // From now on, the program knows that this is durable.
            content.settling.notified(next);
            landed
        });
        if let Some(offset) = landed.flatten() {
            self.broken_promises += 1;
            drive.count(FaultClass::MisdirectedWrite);
            drive.digest(&[inode.into(), offset], b"misdirected");
            drive.note("misdirected", None, &|| {
                self.add_file(json!({ "offset": offset }), Some(inode))
            });
        }
    }

    /// Saves a file's oldest update, although nobody has asked for it.
    pub(super) fn write_back_oldest(&mut self, inode: Inode, drive: &mut dyn Drive) {
        let saved = self.change_content(inode, |content| {
            let update = content.pop_before(Number::MAX)?;
            content.save(&update, drive);
            matches!(update.action, Action::Layout(_)).then_some(update.number)
        });
        if self.spared.contains(&inode) {
            self.commit_apart(saved.flatten().as_slice());
        } else {
            self.commit(saved.flatten().as_slice(), drive);
        }
    }

    /// ext4 writes a file back when it is about to replace another (`auto_da_alloc`), which hides a missing sync. By
    /// default this only marks the writes, so that a report can say that ext4 would have kept them.
    pub(super) fn prepare_replacement(&mut self, inode: Inode, drive: &mut dyn Drive) {
        let unsynced = self.change_content(inode, |content| {
            // `ext4_alloc_da_blocks` does nothing for a file that was overwritten in place, or after `fallocate`.
            let is_written_back = content
                .list_writes(Number::MAX, &WHOLE)
                .any(|write| write.blocks == Blocks::Delayed);
            for write in content.list_writes(Number::MAX, &WHOLE) {
                write.precedes_replacement |= is_written_back;
            }
            content.unsynced.len()
        });
        if drive.model().safe_replace {
            for _ in 0..unsynced.unwrap_or(0) {
                self.write_back_oldest(inode, drive);
            }
        }
    }

    /// Does what a failed sync does to a file. Its pages count as clean, whether or not they were written.
    fn fail(&mut self, inode: Inode, end: Number, leaves_phantoms: bool, cause: u64, drive: &mut dyn Drive) {
        let next = self.next;
        let Some(outcomes) = self.change_content(inode, |content| {
            let outcomes = content.decide(end, None, drive);
            // Linux tells the other descriptions only of pages that it failed to write.
            if !outcomes.is_empty() {
                content.errors += 1;
                content.is_error_unseen = true;
            }
            content.note_survivors(&outcomes, next);
            let mut damaged = outcomes.iter().filter(|outcome| !outcome.is_whole()).peekable();
            if leaves_phantoms {
                for outcome in damaged {
                    content.phantoms.insert(list_blocks(&outcome.write.range, PAGE_BYTES));
                }
            } else if damaged.peek().is_some() {
                content.reload();
            }
            outcomes
        }) else {
            return;
        };
        // The layout is on the disk now, so a crash cannot undo it.
        self.commit(&self.journal.list_of(inode, end), drive);
        self.note_outcomes(inode, &outcomes, Some(cause), drive);
        let writes = outcomes.iter().filter(|outcome| !outcome.is_whole()).count();
        if leaves_phantoms && writes > 0 {
            self.applied.insert(FileRule::Phantom);
            drive.count_effect(DiskEffect::PhantomWrite);
            let fields = || self.add_file(json!({ "writes": writes }), Some(inode));
            drive.note("squall:phantoms", Some(cause), &fields);
        }
    }

    /// Evicts the pages that a failed sync has left readable.
    pub(crate) fn drop_cache(&mut self, inode: Inode, drive: &mut dyn Drive) {
        let pages = self.content(inode).map_or(0, |content| content.phantoms.count());
        if pages > 0 {
            self.change_content(inode, Content::reload);
            self.note_phantoms_gone(inode, pages, drive);
        }
    }

    pub(super) fn note_phantoms_gone(&self, inode: Inode, pages: u64, drive: &mut dyn Drive) {
        drive.digest(&[inode.into(), pages], b"phantoms");
        let fields = || self.add_file(json!({ "bytes": pages * PAGE_BYTES }), Some(inode));
        drive.note("squall:phantoms-gone", None, &fields);
    }
}
