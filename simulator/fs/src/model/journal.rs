//! The changes of names, lengths and modes that are not durable. They are made at once, and a power cut undoes some.
//!
//! Each is atomic. By default they reach the disk in order, as in ext4's journal, and `transaction` says how many of
//! them a sync saves. With `directory_sync`, a sync saves only the changes of its own directory or file, and those that
//! they *need*: without which they would make no sense.

use super::content::Content;
use super::fate::draw_written_back;
use super::{FileSystem, Number, Place};
use crate::Inode;
use serde_json::{Value, json};
use simulator::internal::volume::{Drive, FileRule};
use simulator::{DiskEffect, FaultClass, Ratio, Topic};
use std::collections::{BTreeMap, BTreeSet};

/// The most undone changes that an event lists.
const UNDONE_MAX: usize = 50;
/// Roughly the memory of a change.
const CHANGE_BYTES: u64 = 1_024;

#[derive(Clone, Default)]
pub(super) struct Journal {
    changes: BTreeMap<Number, Change>,
    /// The changes of each directory and file.
    by_owner: BTreeSet<(Inode, Number)>,
    /// The latest change of each name.
    latest: BTreeMap<Place, Number>,
    /// The bytes of the files that the changes have removed.
    removed_bytes: u64,
    /// The syncs so far would have saved what lies before this number in ext4's journal.
    pub synced_until: Number,
}

#[derive(Clone)]
struct Change {
    /// As a trace has it.
    verb: &'static str,
    undo: Undo,
    needs: Vec<Number>,
    removed_bytes: u64,
    /// Whether a lying sync has covered it.
    is_promised: bool,
}

#[derive(Clone)]
pub(super) enum Undo {
    Names(Vec<Binding>),
    /// The file's content has the update, under the same number.
    Layout(Inode),
    Mode {
        inode: Inode,
        before: u32,
    },
}

#[derive(Clone)]
pub(super) struct Binding {
    pub place: Place,
    pub before: Option<Inode>,
}

impl Undo {
    /// Returns the directories or the file whose sync covers the change.
    fn list_owners(&self) -> Vec<Inode> {
        match self {
            Self::Names(bindings) => bindings.iter().map(|binding| binding.place.directory.0).collect(),
            Self::Layout(inode) | Self::Mode { inode, .. } => vec![*inode],
        }
    }

    fn bindings(&self) -> &[Binding] {
        match self {
            Self::Names(bindings) => bindings,
            Self::Layout(_) | Self::Mode { .. } => &[],
        }
    }
}

impl Journal {
    pub fn len(&self) -> u64 {
        self.changes.len() as u64
    }

    pub fn weigh(&self) -> u64 {
        self.len() * CHANGE_BYTES
    }

    /// Returns the oldest change, if those after it keep more than `most` bytes in memory.
    pub fn find_excess(&self, most: u64) -> Option<Number> {
        let (number, oldest) = self.changes.first_key_value()?;
        (self.weigh() + self.removed_bytes - oldest.removed_bytes > most).then_some(*number)
    }

    pub fn find_latest(&self, place: &Place) -> Option<Number> {
        self.latest.get(place).copied()
    }

    /// Returns the changes of a directory or file that were made before `end`.
    pub fn list_of(&self, owner: Inode, end: Number) -> Vec<Number> {
        self.by_owner
            .range((owner, 0)..(owner, end))
            .map(|(_, number)| *number)
            .collect()
    }

    /// Returns the changes from number `start` on, each with the directories or the file that it changes.
    pub fn list_from(&self, start: Number) -> Vec<(Number, Vec<Inode>)> {
        let changes = self.changes.range(start..);
        changes
            .map(|(number, change)| (*number, change.undo.list_owners()))
            .collect()
    }

    pub fn list_before(&self, end: Number) -> Vec<Number> {
        self.changes.range(..end).map(|(number, _)| *number).collect()
    }

    /// Returns the changes that are durable if these are.
    fn close(&self, numbers: &[Number], is_one_journal: bool) -> BTreeSet<Number> {
        if is_one_journal {
            let end = numbers.iter().max().map_or(0, |last| last + 1);
            return self.list_before(end).into_iter().collect();
        }
        let mut closed = BTreeSet::new();
        let mut left = numbers.to_vec();
        while let Some(number) = left.pop() {
            if let Some(change) = self.changes.get(&number)
                && closed.insert(number)
            {
                left.extend(&change.needs);
            }
        }
        closed
    }

    pub fn promise(&mut self, numbers: &[Number], drive: &dyn Drive) {
        for number in self.close(numbers, !drive.model().directory_sync) {
            self.changes
                .entry(number)
                .and_modify(|change| change.is_promised = true);
        }
    }

    fn take(&mut self, number: Number) -> Change {
        let change = self.changes.remove(&number).expect("the change is in the journal");
        self.removed_bytes -= change.removed_bytes;
        for owner in change.undo.list_owners() {
            self.by_owner.remove(&(owner, number));
        }
        for Binding { place, .. } in change.undo.bindings() {
            if self.find_latest(place) == Some(number) {
                self.latest.remove(place);
            }
        }
        change
    }

    /// Decides which changes a power cut undoes.
    fn decide(&self, drive: &mut dyn Drive) -> BTreeSet<Number> {
        let config = drive.config();
        drive.begin(Topic::Rename);
        let reorders =
            drive.decide(&mut |stream| stream.chance(config.reorder).into()) > 0 && !config.reorder.is_zero();
        // The newest come first, so that their decisions stay in place if a setting has made older ones durable.
        let mut written_back = None;
        let mut chosen = BTreeSet::new();
        for (index, number) in self.changes.keys().enumerate().rev() {
            let decision = drive.decide(&mut |stream| {
                let written_back = *written_back.get_or_insert_with(|| draw_written_back(self.changes.len(), stream));
                (index >= written_back && stream.chance(config.lost)).into()
            });
            if config.lost == Ratio::ONE || decision > 0 && !config.lost.is_zero() {
                chosen.insert(*number);
            }
        }
        let is_one_journal = !drive.model().directory_sync;
        let mut lost = BTreeSet::new();
        let mut behind = BTreeSet::new();
        for (number, change) in &self.changes {
            let owners = change.undo.list_owners();
            // Like the writes of one file, the changes of one directory are in order unless the disk reorders.
            let follows_loss = is_one_journal && !lost.is_empty()
                || !reorders && owners.iter().any(|owner| behind.contains(owner))
                || change.needs.iter().any(|needed| lost.contains(needed));
            if follows_loss || chosen.contains(number) {
                lost.insert(*number);
                behind.extend(owners);
            }
        }
        lost
    }
}

/// Returns whether a change has survived without an earlier one of the same directory or file.
fn has_overtaken(changes: &[(Number, Change)], lost: &BTreeSet<Number>) -> bool {
    let mut behind = BTreeSet::new();
    for (number, change) in changes {
        let owners = change.undo.list_owners();
        if lost.contains(number) {
            behind.extend(owners);
        } else if owners.iter().any(|owner| behind.contains(owner)) {
            return true;
        }
    }
    false
}

impl FileSystem {
    /// Enters a change that has just been made, and returns its number.
    pub(super) fn record(
        &mut self,
        verb: &'static str,
        undo: Undo,
        mut needs: Vec<Number>,
        drive: &mut dyn Drive,
    ) -> Number {
        let number = self.take_number();
        let owners = undo.list_owners();
        if undo.bindings().is_empty() {
            let earlier = self.journal.by_owner.range((owners[0], 0)..(owners[0], number));
            needs.extend(earlier.map(|(_, earlier)| *earlier).next_back());
            drive.digest(&[owners[0].into()], verb.as_bytes());
        }
        let mut removed_bytes = 0;
        for Binding { place, before } in undo.bindings() {
            needs.extend(self.journal.latest.insert(place.clone(), number));
            let now = self.look_up(place.directory, &place.name).unwrap_or(0);
            drive.digest(&[place.directory.0.into(), now.into()], place.name.as_bytes());
            if let Some(node) = before.and_then(|inode| self.nodes.get_mut(&inode)) {
                node.claims += 1;
                removed_bytes += node.content().filter(|_| node.names == 0).map_or(0, Content::weigh);
            }
        }
        let change = Change {
            verb,
            undo,
            needs,
            removed_bytes,
            is_promised: false,
        };
        drive.note("squall:change", None, &|| self.describe(&change));
        self.journal.removed_bytes += removed_bytes;
        self.journal
            .by_owner
            .extend(owners.into_iter().map(|owner| (owner, number)));
        self.journal.changes.insert(number, change);
        number
    }

    fn describe(&self, change: &Change) -> Value {
        let bindings = change.undo.bindings();
        // A directory's path ends in a slash.
        let name = |binding: &Binding| {
            let inode = bindings[0]
                .before
                .or(self.look_up(binding.place.directory, &binding.place.name));
            let is_directory = inode.is_some_and(|inode| self.to_directory(inode).is_ok());
            self.name_place(&binding.place) + if is_directory { "/" } else { "" }
        };
        let (from, to) = match bindings {
            [] => (None, Some(self.name(change.undo.list_owners()[0]))),
            [created @ Binding { before: None, .. }] => (None, Some(name(created))),
            [removed] => (Some(name(removed)), None),
            [from, to, ..] => (Some(name(from)), Some(name(to))),
        };
        json!({ "change": change.verb, "from": from, "to": to })
    }

    /// Makes changes durable, with all that they need.
    pub(super) fn commit(&mut self, numbers: &[Number], drive: &dyn Drive) {
        self.save_changes(self.journal.close(numbers, !drive.model().directory_sync));
    }

    /// The same, but it saves no other change only because that is earlier.
    pub(super) fn commit_apart(&mut self, numbers: &[Number]) {
        let is_one_journal = false;
        self.save_changes(self.journal.close(numbers, is_one_journal));
    }

    fn save_changes(&mut self, numbers: BTreeSet<Number>) {
        for number in numbers {
            let change = self.journal.take(number);
            self.release(&change);
        }
    }

    /// Lets go of what a change has replaced or removed.
    fn release(&mut self, change: &Change) {
        for inode in change.undo.bindings().iter().filter_map(|binding| binding.before) {
            self.nodes.entry(inode).and_modify(|node| node.claims -= 1);
            self.free(inode);
        }
    }

    /// Undoes the changes that a power cut loses, and returns their numbers. It leaves lost layouts to their files.
    pub(super) fn undo_lost(&mut self, drive: &mut dyn Drive) -> BTreeSet<Number> {
        let lost = self.journal.decide(drive);
        let all = self.journal.list_before(Number::MAX);
        let last_kept = all.iter().rfind(|number| !lost.contains(number)).copied();
        let changes: Vec<(Number, Change)> = all.into_iter().map(|it| (it, self.journal.take(it))).collect();
        if has_overtaken(&changes, &lost) {
            self.applied.insert(FileRule::Reordered);
        }
        let mut undone = Vec::new();
        let mut has_lost_name = false;
        for (index, (number, change)) in changes.iter().filter(|(it, _)| lost.contains(it)).rev().enumerate() {
            if lost.len() - index <= UNDONE_MAX {
                undone.insert(0, self.describe(change));
            }
            self.undo(&change.undo);
            if change.is_promised {
                self.broken_promises += 1;
                drive.count(FaultClass::LyingSync);
                continue;
            }
            has_lost_name |= !change.undo.bindings().is_empty();
            self.applied.insert(FileRule::Unsynced);
            if *number < self.journal.synced_until || Some(*number) < last_kept {
                self.applied.insert(FileRule::OwnSync);
            }
        }
        for (_, change) in &changes {
            self.release(change);
        }
        if has_lost_name && drive.model().directory_sync {
            drive.count_effect(DiskEffect::NameLost);
        }
        if !lost.is_empty() {
            drive.digest(&Vec::from_iter(lost.iter().copied()), b"undone");
            drive.note(
                "renames-lost",
                None,
                &|| json!({ "count": lost.len(), "undone": undone }),
            );
        }
        lost
    }

    fn undo(&mut self, undo: &Undo) {
        for binding in undo.bindings().iter().rev() {
            self.bind(&binding.place, binding.before);
        }
        if let Undo::Mode { inode, before } = undo {
            self.nodes.entry(*inode).and_modify(|node| node.mode = *before);
        }
    }
}
