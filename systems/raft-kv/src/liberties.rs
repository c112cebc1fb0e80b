//! A driver without habits (`system.liberties`). The contract of `raft-core` leaves a driver much freedom that this one
//! does not need, and what no run exercises, the core may come to rely on. So with this setting a node, at random:
//!
//! - lists the keys of a snapshot in another order, as a hash map would;
//! - takes a snapshot late or unasked, delivers it late, and labels it with the index that the core has named;
//! - reports several durable writes as one, and one write twice;
//! - gives each part of a write its own record and sync, so that a crash can fall between them.
//!
//! It also restarts with the seed that it had before. A slow state machine is `cluster.apply`. The liberties that one
//! input at a time cannot show, and a clock that starts again from zero, are left to the core's own property test.
//!
//! A random number of zero takes no liberty, so a shrunk run keeps only those that matter.

use super::node::{Ctx, KvNode};
use raft_core::{DurableState, Index, Input, Output, Persist, Raft, WriteId};
use squall_run::situations::Sometimes;
use std::collections::VecDeque;

pub(super) const WRITE_COMPLETED: Sometimes = Sometimes {
    name: "write-completed-at-restart",
    about: "a node restarted with only some parts of a write on its disk, and the core completed it",
};

/// What a node that takes liberties must remember.
#[derive(Clone, Debug, Default)]
pub(super) struct Liberties {
    /// The writes whose parts are not all durable, oldest first. The checkers hear of each as a whole.
    writes: VecDeque<Persist>,
    /// Whether the core has asked for a snapshot that was not taken yet.
    owes_snapshot: bool,
}

/// Returns true once in `times` calls, on average.
fn once_in(times: u64, ctx: &mut Ctx<'_>) -> bool {
    ctx.random() % times == times - 1
}

impl Liberties {
    /// Returns the whole write, if this durable `part` is its last.
    pub(super) fn completed_by(&mut self, part: &Persist) -> Option<Persist> {
        self.writes.pop_front_if(|whole| whole.id == part.id)
    }
}

/// Returns whether a core has started from another term or log than `disk` had, and so has a write to complete.
pub(super) fn has_completed_write(raft: &Raft, disk: &DiskEnds) -> bool {
    raft.term() != disk.term || raft.log().start().index != disk.start
}

/// The term on a node's disk, and where its log starts.
pub(super) struct DiskEnds {
    term: u64,
    start: Index,
}

impl DiskEnds {
    pub(super) fn of(state: &DurableState) -> Self {
        Self {
            term: state.hard_state.term,
            start: state.start.index,
        }
    }
}

impl KvNode {
    /// Starts the write with which a restarted core completes one that was cut short.
    #[cold]
    pub(super) fn complete_write(&mut self, ctx: &mut Ctx<'_>) {
        let Some(Output::Persist(repair)) = self.raft.poll_output() else {
            unreachable!("the core's first output completes the write");
        };
        self.observer.sometimes(WRITE_COMPLETED);
        // The checkers were told at the start that the snapshot had replaced the log.
        let news = Persist {
            truncate: None,
            ..repair.clone()
        };
        let Some(liberties) = &mut self.liberties else {
            return self.storage.write(repair, ctx);
        };
        liberties.writes.push_back(news);
        self.write_parts(repair, ctx);
    }

    /// Starts a write of the core, whole or in parts.
    #[cold]
    pub(super) fn write_freely(&mut self, persist: Persist, ctx: &mut Ctx<'_>) {
        if let Some(liberties) = &mut self.liberties {
            liberties.writes.push_back(persist.clone());
        }
        self.write_parts(persist, ctx);
    }

    fn write_parts(&mut self, persist: Persist, ctx: &mut Ctx<'_>) {
        let has_one_part = persist.snapshot.is_none()
            && persist.truncate.is_none()
            && persist.start.is_none()
            && (persist.hard_state.is_none() || persist.entries.is_empty());
        if has_one_part {
            return self.storage.write(persist, ctx);
        }
        for part in split(persist, ctx.random()) {
            self.storage.write(part, ctx);
        }
    }

    /// Returns whether to say nothing of a sync, because the report of a later one will cover it.
    #[cold]
    pub(super) fn skips_report(&self, ctx: &mut Ctx<'_>) -> bool {
        self.storage.has_syncs_in_flight() && once_in(2, ctx)
    }

    /// Handles the core's request for a snapshot, which it says would end at `index`.
    #[cold]
    pub(super) fn snapshot_asked_freely(&mut self, index: Index, ctx: &mut Ctx<'_>) {
        if self.snapshot.is_none() && once_in(2, ctx) {
            self.begin_snapshot(index, ctx);
        } else if let Some(liberties) = &mut self.liberties {
            liberties.owes_snapshot = true;
        }
    }

    /// Ends an event, in which a snapshot may be taken: soon if the core has asked for one, and now and then if not.
    #[cold]
    pub(super) fn take_snapshot_freely(&mut self, ctx: &mut Ctx<'_>) {
        let Some(liberties) = &mut self.liberties else { return };
        let has_news = self.applied > self.raft.status().snapshot_index;
        if self.snapshot.is_some() || !has_news && !liberties.owes_snapshot {
            return;
        }
        if once_in(if liberties.owes_snapshot { 8 } else { 32 }, ctx) {
            liberties.owes_snapshot = false;
            self.begin_snapshot(self.applied, ctx);
        }
    }

    fn begin_snapshot(&mut self, index: Index, ctx: &mut Ctx<'_>) {
        let data = self.store.encode_rotated(ctx.random());
        self.deliver_snapshot_later(Input::SnapshotTaken { index, data }, ctx);
    }
}

/// Splits a write into its parts, in an order that the contract allows: term and vote may come anywhere.
///
/// Only the last part has the write's id and messages. The others repeat the id of the write before, which is durable
/// when they are.
fn split(whole: Persist, random: u64) -> Vec<Persist> {
    let blank = Persist {
        id: WriteId(whole.id.0 - 1),
        hard_state: None,
        snapshot: None,
        truncate: None,
        start: None,
        entries: Vec::new(),
        then: Vec::new(),
    };
    let mut parts = vec![blank.clone(); 4];
    parts[0].snapshot = whole.snapshot;
    parts[1].truncate = whole.truncate;
    parts[2].start = whole.start;
    parts[3].entries = whole.entries;
    let term_and_vote = Persist {
        hard_state: whole.hard_state,
        ..blank.clone()
    };
    parts.insert((random % 5) as usize, term_and_vote);
    parts.retain(|part| *part != blank);
    if let Some(last) = parts.last_mut() {
        last.id = whole.id;
        last.then = whole.then;
    }
    parts
}
