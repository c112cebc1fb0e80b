//! What a server's tasks share, and how they reach the world. A task cannot keep a `Context` across an `await`, so it
//! queues its effects, and the server carries them out in order before the event ends.

use crate::log::{Record, Stored};
use crate::machine::State;
use crate::network::{Calls, Message};
use crate::node::{Ctx, ServerConfig};
use crate::observer;
use crate::settings::Mutant;
use crate::types::LogId;
use squall::kit::Journal;
use squall::logbook::Logbook;
use squall::prelude::*;
use std::cell::RefCell;
use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;
use tokio::sync::oneshot;

/// The library's log store, state machine and network factory.
#[derive(Clone)]
pub(crate) struct Host {
    pub(crate) id: u16,
    pub(crate) config: Rc<ServerConfig>,
    pub(crate) stored: Rc<RefCell<Stored>>,
    pub(crate) state: Rc<RefCell<State>>,
    pub(crate) calls: Rc<RefCell<Calls>>,
    /// The last entry that the library was told each server has stored, this one included.
    pub(crate) acknowledged: Rc<RefCell<BTreeMap<u16, LogId>>>,
    pub(crate) effects: Rc<RefCell<Vec<Effect>>>,
}

type Effect = Box<dyn FnOnce(&mut Io, &mut Ctx<'_>)>;

/// The part of a server that effects act on.
pub(crate) struct Io {
    pub(crate) journal: Journal<Record, Message, PendingSync>,
    pub(crate) book: Logbook,
    /// The commit index that was reported when this server last stepped down. The library may save lower ones after it.
    pub(crate) final_commit: u64,
    /// What to report once the writes since the latest sync request are durable.
    pub(crate) unsynced: Vec<Observation<'static>>,
    /// The tasks that wait for `Context::work`.
    pub(crate) working: VecDeque<oneshot::Sender<()>>,
}

pub(crate) struct PendingSync {
    pub(crate) covers: Vec<Observation<'static>>,
    pub(crate) then: Box<dyn FnOnce()>,
}

impl Host {
    pub(crate) fn has(&self, mutant: Mutant) -> bool {
        self.config.mutant == Some(mutant)
    }

    pub(crate) fn effect(&self, effect: impl FnOnce(&mut Io, &mut Ctx<'_>) + 'static) {
        self.effects.borrow_mut().push(Box::new(effect));
    }

    /// Makes a change readable at once, and writes it. "All write-IO must be serialized": there is one file, and a
    /// crash keeps a prefix of its records.
    pub(crate) fn write(&self, record: Record) {
        self.stored.borrow_mut().replay(record.clone());
        let is_skipped = match record {
            Record::Vote(_) => self.has(Mutant::VoteForgotten),
            Record::Truncate(_) => self.has(Mutant::TruncationNotWritten),
            Record::Snapshot(_) => self.has(Mutant::SnapshotNotWritten),
            Record::Committed(_) => !self.config.settings.saves_committed,
            _ => false,
        };
        self.effect(move |io, ctx| {
            observer::written(&record, io, ctx);
            if !is_skipped {
                io.journal.append(&record, ctx);
            }
        });
    }

    /// Calls `then` once all writes so far are durable.
    pub(crate) fn sync(&self, then: impl FnOnce() + 'static) {
        self.effect(|io, ctx| {
            let (covers, then) = (std::mem::take(&mut io.unsynced), Box::new(then));
            io.journal.flush(Vec::new(), PendingSync { covers, then }, ctx);
        });
    }

    /// Waits until all writes so far are durable.
    pub(crate) async fn synced(&self) {
        let (done, waiting) = oneshot::channel();
        self.sync(|| _ = done.send(()));
        _ = waiting.await;
    }

    /// Waits for as long as the world says that the state machine takes.
    pub(crate) async fn worked(&self) {
        let (done, waiting) = oneshot::channel();
        self.effect(|io, ctx| {
            if ctx.work_takes_time() {
                ctx.work(0);
                io.working.push_back(done);
            }
        });
        _ = waiting.await;
    }
}
