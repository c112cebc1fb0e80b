//! Raft's persistent state on disk, and the reports of it that the checkers need.

use super::journal::NO_SYNC;
use super::{Acknowledgement, Change, Journal, MemoryLog, Mistake, Options, Storable, Vote, encode};
use crate::logbook::{LogWrite, Logbook, RecoveredState, Role};
use checker::properties::Observation;
use simulator::{Context, DiskImage, NodeId, SyncToken};

const NO_ENTRY_COVERED: &str = "a snapshot covers no entry: implement `Storable::last_covered`";

/// A [`Journal`] of [`Change`]s, which tells its [`Logbook`] what the node holds in memory, what has become durable,
/// and which votes leave. `T` is the receipt of a batch, as in a journal.
#[derive(Clone)]
pub struct DurableLog<P: Storable, T = ()> {
    /// The node's logbook. Roles, the commit index and configurations are the caller's to report.
    pub book: Logbook,
    journal: Journal<Change<P>, P::Message, (Vec<LogWrite>, T)>,
    /// The changes that are not written yet.
    staged: Vec<Change<P>>,
    /// What to tell the logbook once the next batch is durable. A batch is the messages that wait for one flush.
    reports: Vec<LogWrite>,
    /// The bug that is planted on purpose in this run, to see whether the checkers find it.
    mistake: Option<Mistake>,
}

impl<P: Storable, T> DurableLog<P, T> {
    /// Opens the log at boot, and returns it with the state that survived. `founding` is the snapshot that this node's
    /// log begins with, if the library needs one: see [`System::founded_at`](crate::system::System::founded_at).
    #[track_caller]
    pub fn recover(
        image: &DiskImage<'_>,
        founding: Option<P::Snapshot>,
        options: &Options,
        ctx: &mut Context<'_, P>,
    ) -> (Self, MemoryLog<P>) {
        let (journal, changes) = Journal::recover(image, options);
        let mut memory = MemoryLog::new(founding);
        for change in &changes {
            memory.apply(change);
        }
        let hard = memory.hard();
        let snapshot = memory.covered();
        let entries = memory.entries_from(snapshot.index + 1).unwrap_or_default();
        let found = RecoveredState {
            term: hard.term,
            vote: hard.vote.map(|node| node.0.into()),
            snapshot,
            entries: entries.iter().map(P::mark).collect(),
            commit: hard.commit,
        };
        let log = Self {
            // The only voter of a cluster wins its election before it has written or sent anything. A crash would undo
            // that win without trace, so the logbook holds back its report.
            book: Logbook::new(found, ctx)
                .with_founders(options.founders)
                .hiding_lone_wins(),
            journal,
            staged: Vec::new(),
            reports: Vec::new(),
            mistake: options.mistake,
        };
        (log, memory)
    }

    /// Reports that the node's log has changed in memory, and keeps the change for the next [`flush`](Self::flush).
    /// Report the role and term first. If the library reads from a [`MemoryLog`], apply the change there too.
    ///
    /// # Panics
    /// Panics if the change comes before the report of its term, or after that of its commit.
    #[track_caller]
    pub fn stage(&mut self, mut change: Change<P>, ctx: &mut Context<'_, P>) {
        let mut report = LogWrite {
            hard: change
                .hard()
                .map(|hard| (hard.term, hard.vote.map(|node| node.0.into()))),
            installed: change.snapshot.as_ref().map(P::last_covered),
            entries: change.entries.iter().map(P::mark).collect(),
        };
        self.check_order(&report);
        if let Some(last) = report.installed {
            self.book.installed(last, ctx);
        }
        // A library may hand over entries again that its snapshot already covers.
        let covered = 1..=self.book.start();
        report.entries.retain(|entry| !covered.contains(&entry.index));
        self.book.rewritten(&report.entries, ctx);
        self.reports.push(report);
        self.limit_stored_commit(&mut change, ctx.id());
        // This comes after the report, because a node with such a bug believes that it has stored everything.
        self.omit_by_mistake(&mut change);
        if change.hard.is_some() || change.snapshot.is_some() || !change.entries.is_empty() {
            self.staged.push(change);
        }
    }

    /// Keeps a leader that is the only voter from storing a commit index that the logbook has not reported.
    ///
    /// If its library takes writes for durable at once, such a leader stores an entry and its commit in one write,
    /// while the commit is reported only after the sync. If that write survived a crash before the sync, the node would
    /// recover a commit that the checkers have never heard of.
    fn limit_stored_commit(&self, change: &mut Change<P>, node: NodeId) {
        if let Some((_, _, commit)) = &mut change.hard
            && *commit > self.book.durable_index()
            && self.book.role() == Role::Leader
            && self.book.is_sole_voter(node)
        {
            let reported_commit = self.book.progress().decided;
            *commit = reported_commit.min(*commit);
        }
    }

    /// Removes from `change` what the planted bug, if there is one, forgets to write.
    fn omit_by_mistake(&self, change: &mut Change<P>) {
        match self.mistake {
            Some(Mistake::TermForgotten) => change.hard = None,
            // A stored vote of 0 means none.
            Some(Mistake::VoteForgotten) => change.hard = change.hard.map(|(term, _, commit)| (term, 0, commit)),
            Some(Mistake::OwnEntriesForgotten) if self.book.role() == Role::Leader => change.entries.clear(),
            Some(Mistake::SnapshotNotWritten) => change.snapshot = None,
            _ => {}
        }
    }

    /// Writes the staged changes, syncs them, and queues a batch behind them, as [`Journal::flush`] does.
    #[track_caller]
    pub fn flush(&mut self, messages: Vec<(NodeId, P::Message)>, receipt: T, ctx: &mut Context<'_, P>) {
        self.write(ctx);
        let until = self.journal.sync(ctx);
        self.queue(until, messages, receipt, ctx);
    }

    /// Like [`flush`](Self::flush), for changes of which the library says that they need no sync. They are reported as
    /// durable with the batches before them, so the checkers notice if a crash loses something that mattered.
    #[track_caller]
    pub fn defer(&mut self, messages: Vec<(NodeId, P::Message)>, receipt: T, ctx: &mut Context<'_, P>) {
        self.write(ctx);
        self.queue(NO_SYNC, messages, receipt, ctx);
    }

    /// Reports that the changes of the oldest batch are durable, sends its messages and returns its receipt, unless it
    /// must still wait. Call this until it returns `None`, as with [`Journal::release`].
    pub fn release(&mut self, ctx: &mut Context<'_, P>) -> Option<T> {
        let batch = self.journal.pop()?;
        let (reports, receipt) = batch.receipt;
        for report in reports {
            self.book.durable(report);
        }
        self.send(batch.messages, ctx);
        Some(receipt)
    }

    /// Sends messages that need not wait, and reports the votes and acknowledgements among them.
    pub fn send(&mut self, messages: Vec<(NodeId, P::Message)>, ctx: &mut Context<'_, P>) {
        for (to, message) in messages {
            // The logbook holds back the election of a cluster's only voter while nobody else can know of it. Once a
            // message leaves, others may know, and so must the checkers.
            self.book.reveal_win();
            if let Some(vote) = P::find_vote(&message) {
                let (term, candidate) = match vote {
                    Vote::Requested(term) => (term, ctx.id().0.into()),
                    Vote::Granted(term) => (term, to.0.into()),
                };
                self.book.note(Observation::VoteCast { term, candidate });
            }
            if let Some(Acknowledgement { term, index }) = P::find_acknowledgement(&message) {
                self.book.acknowledged(to, term, index);
            }
            ctx.send(to, message);
        }
    }

    /// Writes a snapshot that the node took itself. It needs no sync, because the entries are on the disk too. If the
    /// library reads from a [`MemoryLog`], compact that as well.
    ///
    /// # Panics
    /// Panics if the snapshot covers entries that the node never held.
    #[track_caller]
    pub fn compact(&mut self, snapshot: &P::Snapshot, ctx: &mut Context<'_, P>) {
        // Only the trace shows the size, so a run without one saves the encoding.
        let bytes = if ctx.tracing() { encode(snapshot).len() } else { 0 };
        let last = P::last_covered(snapshot);
        let held = self.book.progress().has;
        assert!(last.index > 0, "{NO_ENTRY_COVERED}");
        assert!(
            last.index <= held,
            "`compact` got a snapshot up to entry {}, and the log ends at {held}: `stage` a leader's snapshot",
            last.index
        );
        if last.index == self.book.start() {
            // The reported log already starts here, so this is a leader's snapshot, which the caller has reported with
            // `Logbook::installed_before`. The disk may lack the entries that it covers, so the checkers must learn
            // when it is durable.
            self.reports.push(LogWrite {
                installed: Some(last),
                ..LogWrite::default()
            });
        }
        self.book.snapshot(last, bytes as u64, ctx);
        let mut change = Change::new(None, Some(snapshot.clone()), Vec::new());
        change.is_own = true;
        self.staged.push(change);
        self.write(ctx);
    }

    /// Returns whether no batch is left to release.
    pub fn is_idle(&self) -> bool {
        self.journal.is_idle()
    }

    /// Iterates over the receipts of the batches that are not released yet.
    pub fn receipts(&self) -> impl Iterator<Item = &T> {
        self.journal.receipts().map(|(_, receipt)| receipt)
    }

    /// Call this from `Process::on_sync`.
    pub fn synced(&mut self, token: SyncToken) {
        self.journal.synced(token);
    }

    /// Call this from `Process::on_sync_failed`. It restarts the node.
    pub fn sync_failed(&mut self, token: SyncToken, ctx: &mut Context<'_, P>) {
        self.journal.sync_failed(token, ctx);
    }

    /// Panics if the caller of `stage` reports things in the wrong order. The checkers would otherwise blame the
    /// library under test for that.
    #[track_caller]
    fn check_order(&self, report: &LogWrite) {
        let installed = report.installed.map(|last| last.index);
        assert!(installed != Some(0), "{NO_ENTRY_COVERED}");
        // A change of the term or vote alone may come in any order.
        let Some(last) = report.entries.last().map(|entry| entry.index).or(installed) else {
            return;
        };
        let term = report.hard.map_or(0, |(term, _)| term);
        let progress = self.book.progress();
        let new_indexes = progress.has + 1..=last;
        assert!(
            term <= self.book.term(),
            "`stage` got a change of term {term} before `set_role` reported that term: call `set_role` first"
        );
        assert!(
            !new_indexes.contains(&progress.decided),
            "entry {} was reported as committed or applied before `stage` got it: call `stage` first",
            progress.decided
        );
    }

    #[track_caller]
    fn write(&mut self, ctx: &mut Context<'_, P>) {
        for change in self.staged.drain(..) {
            self.journal.append(&change, ctx);
        }
    }

    fn queue(&mut self, until: SyncToken, messages: Vec<(NodeId, P::Message)>, receipt: T, ctx: &mut Context<'_, P>) {
        let reports = std::mem::take(&mut self.reports);
        let early = self.journal.queue(until, messages, (reports, receipt));
        self.send(early, ctx);
    }
}
