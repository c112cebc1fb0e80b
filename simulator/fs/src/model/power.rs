//! What the world does to a file system: the end of a process, a power cut, a wipe. Also the record of each loss.

use super::content::{Action, Content};
use super::fate::{LostChanges, Outcome};
use super::{FileSystem, Number};
use crate::{Directory, Inode, PAGE_BYTES};
use serde_json::json;
use simulator::internal::volume::{Damage, Drive, FileRule, SyncEnding, Volume};
use simulator::{DiskEffect, DiskFault, FaultAim, FaultClass, SyncToken};
use std::sync::Arc;

impl Volume for FileSystem {
    fn has_cache(&self) -> bool {
        !self.dirty.is_empty() || self.journal.len() > 0
    }

    fn kill(&mut self) -> (u64, u64) {
        self.end_processes();
        let mut writes = 0;
        for content in self.dirty.iter().filter_map(|inode| self.content(*inode)) {
            writes += content
                .unsynced
                .iter()
                .filter(|it| matches!(it.action, Action::Write(_)))
                .count() as u64;
        }
        (writes, self.journal.len())
    }

    fn inherit(&mut self) -> u64 {
        self.inherited_until = self.next;
        let mut bytes = 0;
        for inode in self.dirty.clone() {
            if self.status(inode).links == 0 {
                continue;
            }
            self.change_content(inode, |content| {
                content.are_phantoms_inherited = !content.phantoms.is_empty();
                bytes += content.phantoms.count() * PAGE_BYTES;
                for write in content.list_writes(Number::MAX, &(0..u64::MAX)) {
                    bytes += write.range.end - write.range.start;
                }
            });
        }
        bytes
    }

    fn cut_power(&mut self, drive: &mut dyn Drive) {
        self.end_processes();
        self.close_transaction();
        let unsynced = self.journal.list_before(Number::MAX);
        let numbers = &self.undo_lost(drive);
        let mut last_kept = unsynced.into_iter().rfind(|number| !numbers.contains(number));
        self.free_closed_orphans(drive);
        let first_lost = numbers.first().copied().filter(|_| !drive.model().directory_sync);
        let lost = LostChanges {
            numbers,
            growth_ends: first_lost.unwrap_or(Number::MAX),
        };
        for inode in self.dirty.clone() {
            last_kept = last_kept.max(self.lose_cache(inode, &lost, drive));
        }
        if !drive.config().lost.is_zero() {
            self.undo_times(last_kept);
        }
        self.commits += 1;
        self.tidy(drive);
    }

    fn erase(&mut self, drive: &mut dyn Drive) -> bool {
        if !self.spared.is_empty() {
            self.end_processes();
            return self.erase_unspared(drive);
        }
        let had_files = self.count_stored() > 0;
        *self = Self {
            // A handle that a host has leaked must not come to stand for another file.
            last_inode: self.last_inode,
            last_token: self.last_token,
            applied: std::mem::take(&mut self.applied),
            broken_promises: self.broken_promises + u64::from(had_files),
            ..Self::default()
        };
        self.tidy(drive);
        had_files
    }

    fn end_sync(&mut self, token: SyncToken, ending: SyncEnding, drive: &mut dyn Drive) {
        self.finish_sync(token, ending, drive);
    }

    fn is_hit_by(&self, token: SyncToken, aim: FaultAim) -> bool {
        self.is_sync_hit_by(token, aim)
    }

    fn is_sync_spared(&self, token: SyncToken) -> bool {
        self.syncs.get(&token).is_some_and(|sync| sync.is_spared)
    }

    fn damage(&mut self, fault: DiskFault, aim: FaultAim, drive: &mut dyn Drive) -> Option<Damage> {
        self.decay(fault, aim, drive)
    }

    fn count_stored(&self) -> u64 {
        let top = [Directory::ROOT.0, Directory::TMP.0];
        let named = self
            .nodes
            .iter()
            .filter(|(inode, node)| node.names > 0 && !top.contains(inode) && !self.is_of_image_alone(**inode));
        named
            .map(|(_, node)| node.content().map_or(0, |content| content.disk.len).max(1))
            .sum()
    }

    fn broken_promises(&self) -> u64 {
        self.broken_promises
    }

    fn has_applied(&self, rule: FileRule) -> bool {
        self.applied.contains(&rule)
    }
}

impl Outcome {
    pub fn is_whole(&self) -> bool {
        self.survived == self.write.range.end - self.write.range.start
    }
}

impl Content {
    /// Keeps what has survived from decaying, until a write from number `next` on vouches for it.
    pub(super) fn note_survivors(&mut self, outcomes: &[Outcome], next: Number) {
        let ranges = outcomes.iter().map(|outcome| outcome.write.range.clone());
        if let Some(all) = ranges.reduce(|one, other| one.start.min(other.start)..one.end.max(other.end)) {
            self.settling.survived(all);
        }
        self.settling.writes_lost(next);
    }
}

impl FileSystem {
    /// Abandons all syncs and closes all files, even those whose handles a host has leaked.
    fn end_processes(&mut self) {
        self.syncs.clear();
        for node in self.nodes.values_mut().filter(|node| Arc::strong_count(&node.pin) > 1) {
            node.pin = Arc::default();
        }
    }

    /// Returns the last write of which anything has survived.
    fn lose_cache(&mut self, inode: Inode, lost: &LostChanges<'_>, drive: &mut dyn Drive) -> Option<Number> {
        let next = self.next;
        let content = self.content(inode)?;
        if content.are_phantoms_inherited {
            drive.count_effect(DiskEffect::CachedDataLost);
        }
        if !content.phantoms.is_empty() {
            self.note_phantoms_gone(inode, content.phantoms.count(), drive);
        }
        let outcomes = self.change_content(inode, |content| {
            let outcomes = content.decide(Number::MAX, Some(lost), drive);
            content.note_survivors(&outcomes, next);
            content.reload();
            outcomes
        })?;
        self.note_outcomes(inode, &outcomes, None, drive);
        let survivors = outcomes
            .iter()
            .filter(|outcome| outcome.survived > 0 || outcome.zeros > 0);
        survivors.map(|outcome| outcome.number).max()
    }

    /// Counts and traces what has become of a file's writes. `failure` is the event of a failed sync, if one did that.
    pub(super) fn note_outcomes(
        &mut self,
        inode: Inode,
        outcomes: &[Outcome],
        failure: Option<u64>,
        drive: &mut dyn Drive,
    ) {
        for outcome in outcomes {
            let Outcome {
                write, survived, zeros, ..
            } = outcome;
            let (kind, class) = match survived {
                _ if outcome.is_whole() => ("kept", FaultClass::KeptWrite),
                0 => ("lost", FaultClass::LostWrite),
                _ => ("torn", FaultClass::TornWrite),
            };
            drive.count(class);
            let is_torn = class == FaultClass::TornWrite || *zeros > 0;
            if is_torn && self.torn.len() < super::TORN_MAX {
                self.torn.insert(self.name(inode));
            }
            if outcome.overtook {
                drive.count(FaultClass::ReorderedWrite);
            }
            if !outcome.is_whole() && write.is_promised {
                self.broken_promises += 1;
                drive.count(FaultClass::LyingSync);
            } else if !outcome.is_whole() && outcome.number < self.inherited_until {
                drive.count_effect(DiskEffect::CachedDataLost);
            }
            self.note_rules(outcome, failure.is_none());
            let len = write.range.end - write.range.start;
            drive.digest(&[inode.into(), write.range.start, len, *survived, *zeros], &[]);
            drive.note(kind, failure, &|| {
                let mut fields =
                    json!({ "offset": write.range.start, "len": len, "survived": survived, "write": write.seq });
                if *zeros > 0 {
                    fields["zeros"] = (*zeros).into();
                }
                self.add_file(fields, Some(inode))
            });
        }
    }

    fn note_rules(&mut self, outcome: &Outcome, is_power_cut: bool) {
        let is_damaged = !outcome.is_whole();
        let is_torn = is_damaged && outcome.is_torn;
        let rules = [
            (
                FileRule::Unsynced,
                is_damaged && is_power_cut && !is_torn && !outcome.write.is_promised,
            ),
            (FileRule::Torn, is_torn),
            (FileRule::TornSector, is_damaged && outcome.is_torn_in_sector),
            (FileRule::Reordered, outcome.overtook),
            (FileRule::GrownWithoutData, outcome.zeros > 0 && is_power_cut),
            (
                FileRule::ReplacedWithoutData,
                is_damaged && is_power_cut && outcome.write.precedes_replacement,
            ),
            (FileRule::RangeSync, is_damaged && outcome.write.is_written_out),
        ];
        self.applied
            .extend(rules.into_iter().filter(|(_, applies)| *applies).map(|(rule, _)| rule));
    }
}
