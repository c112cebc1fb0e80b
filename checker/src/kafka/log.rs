//! The logs as all sends and polls together show them, and the anomalies that do not depend on who saw what.
//!
//! A message is a value sent to a key. Tests send each value once, but nothing here relies on that: a value that was
//! sent twice may be at two offsets.

use hashbrown::{HashMap, HashSet};
use rustc_hash::FxBuildHasher;

use super::accesses::{Accesses, Action, Record};
use super::{
    ABORTED_READ, DUPLICATE, INCONSISTENT_OFFSETS, LOST_WRITE, NEVER_POLLED, PRECOMMITTED_READ, UNEXPECTED, UNSEEN,
};
use crate::findings::{Tally, cite, cite_failed};
use crate::history::{Atom, History, OperationId};

/// For each key, the latest poll that asked for it and returned none of its messages.
pub(super) type EmptyPolls = HashMap<Atom, OperationId, FxBuildHasher>;

/// An operation's word that a message is at an offset.
#[derive(Clone, Copy)]
struct Claim {
    record: Record,
    by: OperationId,
}

#[derive(Default)]
struct Message {
    /// The number of sends that did not fail.
    sends: usize,
    /// The first of them to be called.
    sender: Option<OperationId>,
    /// The index of a failed send.
    failed: Option<usize>,
    /// The number of different offsets that it was at.
    offsets: usize,
    /// The first of them, and who said so.
    first: Option<(i64, OperationId)>,
    is_polled: bool,
    /// Whether a poll of it was already found to be wrong.
    is_reported: bool,
}

/// An offset that is known to hold a message.
struct Slot {
    value: Atom,
    by: OperationId,
    is_contested: bool,
}

pub(super) struct Log<'h> {
    history: &'h History,
    /// By key and value.
    messages: HashMap<(Atom, Atom), Message, FxBuildHasher>,
    /// By key and offset.
    slots: HashMap<(Atom, i64), Slot, FxBuildHasher>,
    /// The keys of `slots`, sorted.
    offsets: Vec<(Atom, i64)>,
    /// Every record that was claimed, and whether a poll returned it.
    records: HashMap<Record, bool, FxBuildHasher>,
    /// For each key, the highest offset that a poll returned.
    highest: HashMap<Atom, Claim, FxBuildHasher>,
}

impl<'h> Log<'h> {
    /// Gathers the logs, and reports what is wrong with offsets and with polled messages.
    pub(super) fn build(history: &'h History, accesses: &Accesses<'_>, tally: &mut Tally) -> Self {
        let mut log = Log {
            history,
            messages: HashMap::default(),
            slots: HashMap::default(),
            offsets: Vec::new(),
            records: HashMap::default(),
            highest: HashMap::default(),
        };
        for (index, send) in accesses.failed.iter().enumerate() {
            let message = log.messages.entry((send.key, send.value)).or_default();
            message.failed.get_or_insert(index);
        }
        // All sends are counted before any offset is, since a later send may explain a second offset.
        for access in &accesses.all {
            if let Action::Send { key, value, .. } = access.action {
                let message = log.messages.entry((key, value)).or_default();
                message.sends += 1;
                message.sender.get_or_insert(access.id);
                tally.add("sends", 1);
                tally.add("acknowledged", usize::from(access.is_completed));
            }
        }
        for access in &accesses.all {
            if let Action::Send { key, value, offset } = access.action
                && let Some(offset) = offset
            {
                let record = Record { key, offset, value };
                log.place(Claim { record, by: access.id }, false, tally);
            }
        }
        for access in accesses.all.iter().filter(|access| access.is_completed) {
            let Action::Poll { records } = &access.action else {
                continue;
            };
            tally.add("polls", 1);
            for &record in records {
                let claim = Claim { record, by: access.id };
                log.place(claim, true, tally);
                log.judge_polled(claim, accesses, tally);
            }
        }
        log.offsets.sort_unstable();
        let keys: HashSet<_, FxBuildHasher> = log.messages.keys().map(|&(key, _)| key).collect();
        tally.add("keys", keys.len());
        log
    }

    fn place(&mut self, claim: Claim, is_polled: bool, tally: &mut Tally) {
        let history = self.history;
        let Claim { record, by } = claim;
        let Record { key, offset, value } = record;
        let is_new = self.records.insert(record, is_polled).is_none();
        if let Some(slot) = self.slots.get_mut(&(key, offset)) {
            // Sends are placed before polls, so a send that finds its slot taken shares it with another send.
            if (slot.value != value || !is_polled) && !std::mem::replace(&mut slot.is_contested, true) {
                tally.record(INCONSISTENT_OFFSETS, &[slot.by, by], || {
                    let [key, first, second] = [key, slot.value, value].map(|atom| history.value(atom));
                    let (one, other) = (cite(history, slot.by), cite(history, by));
                    format!("Offset {offset} of key {key} holds {first} for {one}, and also {second} for {other}.")
                });
            }
        } else {
            let slot = Slot {
                value,
                by,
                is_contested: false,
            };
            self.slots.insert((key, offset), slot);
            self.offsets.push((key, offset));
        }
        if !is_new {
            return;
        }
        let message = self.messages.entry((key, value)).or_default();
        let (first, first_by) = *message.first.get_or_insert((offset, by));
        message.offsets += 1;
        if message.offsets == message.sends.max(1) + 1 {
            tally.record(DUPLICATE, &[first_by, by], || {
                let (one, other) = (cite(history, first_by), cite(history, by));
                let more = match message.sends {
                    0 | 1 => String::new(),
                    sends => format!(", which makes {} offsets for {sends} sends", sends + 1),
                };
                let name = name_message(history, key, value);
                format!("{name} is at offset {first} for {one}, and at offset {offset} for {other}{more}.")
            });
        }
    }

    fn judge_polled(&mut self, claim: Claim, accesses: &Accesses<'_>, tally: &mut Tally) {
        let history = self.history;
        let Record { key, offset, value } = claim.record;
        let highest = self.highest.entry(key).or_insert(claim);
        if offset > highest.record.offset {
            *highest = claim;
        }
        let message = self.messages.get_mut(&(key, value)).expect("it was placed");
        if !std::mem::replace(&mut message.is_polled, true) {
            tally.add("polled", 1);
        }
        if message.is_reported {
            return;
        }
        let tell = |but: &str| {
            let (name, poll) = (name_message(history, key, value), cite(history, claim.by));
            format!("{name} was polled at offset {offset} by {poll}, {but}.")
        };
        match (message.sender, message.failed) {
            (None, None) => tally.record(UNEXPECTED, &[claim.by], || tell("but nobody sent it")),
            (None, Some(index)) => tally.record(ABORTED_READ, &[claim.by], || {
                let send = cite_failed(history, &accesses.failed[index].operation);
                tell(&format!("but every send of it failed, such as {send}"))
            }),
            (Some(send), _) if history.returned(claim.by) < Some(history.call(send)) => {
                tally.record(UNEXPECTED, &[claim.by, send], || {
                    tell(&format!("before it was sent by {}", cite(history, send)))
                });
            }
            (Some(send), _) if send == claim.by && message.sends == 1 => {
                tally.record(PRECOMMITTED_READ, &[claim.by], || {
                    tell("which sent it itself and had not committed yet")
                });
            }
            _ => return,
        }
        message.is_reported = true;
    }

    /// Returns the offset of a message, if it was sent once and seen at one offset.
    pub(super) fn find_offset(&self, key: Atom, value: Atom) -> Option<i64> {
        let message = self.messages.get(&(key, value))?;
        let (offset, _) = message.first?;
        (message.sends == 1 && message.offsets == 1).then_some(offset)
    }

    /// Returns the known offsets of `key` strictly between `from` and `to`, which is the greater.
    pub(super) fn list_between(&self, key: Atom, from: i64, to: i64) -> &[(Atom, i64)] {
        if from + 1 == to {
            return &[];
        }
        let start = self.offsets.partition_point(|&other| other <= (key, from));
        let end = self.offsets.partition_point(|&other| other < (key, to));
        &self.offsets[start..end]
    }

    /// Returns the operation that saw what is at a known offset.
    pub(super) fn find_witness(&self, key: Atom, offset: i64) -> OperationId {
        self.slots[&(key, offset)].by
    }

    /// Says what is at a known offset, and who saw it there.
    pub(super) fn describe_slot(&self, key: Atom, offset: i64) -> String {
        let slot = &self.slots[&(key, offset)];
        let (value, by) = (self.history.value(slot.value), cite(self.history, slot.by));
        format!("offset {offset} holds {value} for {by}")
    }

    /// Reports the acknowledged sends that no poll returned.
    pub(super) fn judge_sends(&self, accesses: &Accesses<'_>, empty_polls: &EmptyPolls, tally: &mut Tally) {
        let history = self.history;
        for access in accesses.all.iter().filter(|access| access.is_completed) {
            let Action::Send { key, value, offset } = access.action else {
                continue;
            };
            let message = &self.messages[&(key, value)];
            let is_polled = match offset {
                // Only the offset tells the sends of one value apart.
                Some(offset) if message.sends > 1 => self.records[&Record { key, offset, value }],
                _ => message.is_polled,
            };
            if is_polled {
                continue;
            }
            let tell = || {
                let at = offset.map_or(String::new(), |offset| format!(" at offset {offset}"));
                let ([key, value], send) = ([key, value].map(|atom| history.value(atom)), cite(history, access.id));
                format!("poll returned message {value}{at} of key {key}, which {send} sent")
            };
            let passes = |highest: &&Claim| offset.is_some_and(|offset| offset <= highest.record.offset);
            let is_later = |poll: &&OperationId| history.returned(access.id) < Some(history.call(**poll));
            if accesses.unrecorded.is_some() {
                // That poll may have returned it.
                tally.record(NEVER_POLLED, &[access.id], || format!("No recorded {}.", tell()));
            } else if let Some(highest) = self.highest.get(&key).filter(passes) {
                tally.record(LOST_WRITE, &[access.id, highest.by], || {
                    let (poll, reached) = (cite(history, highest.by), highest.record.offset);
                    format!("No {}, although {poll} reached offset {reached}.", tell())
                });
            } else if let Some(&poll) = empty_polls.get(&key).filter(is_later) {
                tally.record(UNSEEN, &[access.id, poll], || {
                    let poll = cite(history, poll);
                    format!("No {}; the later {poll} found nothing more in that key.", tell())
                });
            } else {
                let reason = || {
                    format!(
                        "no {}, and no later poll is known to have reached that key's end",
                        tell()
                    )
                };
                tally.record(NEVER_POLLED, &[access.id], || format!("N{}.", &reason()[1..]));
                tally.doubt(
                    "end the test by assigning every key from its beginning and polling until nothing more comes",
                    reason,
                );
            }
        }
    }
}

fn name_message(history: &History, key: Atom, value: Atom) -> String {
    format!("Message {} of key {}", history.value(value), history.value(key))
}
