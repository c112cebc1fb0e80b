//! The task that makes the core's writes durable.
//!
//! The log is replaced at each start. That makes sure that what was read is on the disk, and not just in the page cache
//! of a process that was killed or whose sync failed. After a snapshot it is replaced too, but then the new file is
//! written beside the old one, which meanwhile takes the writes.

use super::Owner;
use super::files::{Draft, Folder, InPlace, write_in_order};
use super::log_file::{self, Change};
use super::mark::{Mark, MarkFile};
use super::reading::Found;
use super::snapshot_file::{self, SnapshotFile};
use super::witness::{self, Witness};
use crate::event::Event;
use crate::options::Mistake;
use crate::roster::Handle;
use raft_core::{DurableState, Persist};
use std::io;
use tokio::sync::mpsc;
use tokio::task::JoinSet;

/// The most writes of the core that share a record and its syncs.
const BATCH_MAX: usize = 256;
/// The log grows by this many zeros at a time. A sync within them need not store a new length, and so has one block
/// fewer to write.
const GROWTH_BYTES: usize = 64 << 10;

pub(crate) enum Job {
    Write(Persist),
    /// The node has again what it had lost.
    LiftFence,
}

pub(crate) struct Writer {
    folder: Folder,
    owner: Owner,
    log: OpenLog,
    mark: MarkFile,
    snapshots: SnapshotFile,
    /// What the log holds, and the number of its last record.
    state: DurableState,
    number: u64,
    /// Whether the log has entries before its start that no draft is dropping.
    has_compacted_entries: bool,
    /// The task that writes the next log, if one does, and what has changed since it began.
    drafting: JoinSet<io::Result<Draft>>,
    undrafted: Vec<Change>,
}

struct OpenLog {
    file: InPlace,
    /// Where the records end, and where the zeros do.
    end: usize,
    len: usize,
}

impl OpenLog {
    async fn finish(mut draft: Draft, changes: Vec<Change>, number: u64) -> io::Result<Self> {
        log_file::end_draft(&mut draft, changes, number).await?;
        let len = draft.len;
        let file = InPlace::new(draft.finish().await?).await;
        Ok(Self { file, end: len, len })
    }
}

impl Writer {
    /// Stores what was found, in today's format and without its damage.
    pub(crate) async fn begin(folder: &Folder, found: Found) -> io::Result<Self> {
        let owner = found.owner;
        let mut state = found.state;
        let snapshot = state.snapshot.take();
        if found.damage.is_some() {
            folder.keep_copy(log_file::FILE).await?;
            if snapshot.is_none() {
                folder.keep_copy(snapshot_file::FILE).await?;
            }
        }
        // A new log looks whole, so a fence must be durable before it. And a log without a mark looks damaged.
        if found.damage.is_some() || !found.is_current {
            MarkFile::begin(folder, Mark::new(owner, found.number, &state)).await?;
        }
        let stored = snapshot.as_ref().filter(|_| found.is_current);
        let snapshots = SnapshotFile::new(folder.clone(), owner, stored.map_or(0, |it| it.last.index));
        match &snapshot {
            Some(snapshot) => snapshots.keep(snapshot).await?,
            None => folder.remove(snapshot_file::FILE).await?,
        }
        let number = found.number + 1;
        let rewrite = async {
            let draft = log_file::begin_draft(folder.clone(), owner, Change::whole(&state)).await?;
            OpenLog::finish(draft, Vec::new(), number).await
        };
        Ok(Self {
            log: rewrite.await.map_err(|error| folder.explain(log_file::FILE, &error))?,
            mark: MarkFile::begin(folder, Mark::new(owner, number, &state)).await?,
            folder: folder.clone(),
            owner,
            snapshots,
            state,
            number,
            has_compacted_entries: false,
            drafting: JoinSet::new(),
            undrafted: Vec::new(),
        })
    }

    pub(crate) fn snapshots(&self) -> SnapshotFile {
        self.snapshots.clone()
    }

    /// Makes writes durable until one fails. What a failed sync has left on the disk is unknown, so the server stops.
    pub(crate) async fn run<L>(
        mut self,
        mut jobs: mpsc::UnboundedReceiver<Job>,
        roster: Handle,
        events: mpsc::Sender<Event<L>>,
    ) -> io::Result<()> {
        let mut batch = Vec::new();
        loop {
            tokio::select! {
                biased;
                Some(draft) = self.drafting.join_next() => {
                    let replaced = self.replace_log(draft?).await;
                    replaced.map_err(|error| self.folder.explain(log_file::FILE, &error))?;
                }
                // The writes that come during one sync share the next.
                count = jobs.recv_many(&mut batch, BATCH_MAX) => {
                    if count == 0 {
                        return Ok(());
                    }
                    self.carry_out(&mut batch, &roster, &events).await?;
                }
            }
            if self.has_compacted_entries && self.drafting.is_empty() {
                self.has_compacted_entries = false;
                let whole = Change::whole(&self.state);
                self.drafting
                    .spawn(log_file::begin_draft(self.folder.clone(), self.owner, whole));
            }
        }
    }

    async fn carry_out<L>(
        &mut self,
        batch: &mut Vec<Job>,
        roster: &Handle,
        events: &mpsc::Sender<Event<L>>,
    ) -> io::Result<()> {
        let mut last = None;
        let mut snapshot = None;
        let mut changes = Vec::new();
        let mut then = Vec::new();
        for job in batch.drain(..) {
            let Job::Write(mut write) = job else {
                self.state.fence = None;
                changes.push(Change::default());
                continue;
            };
            last = Some(write.id);
            changes.extend(Change::take(&mut write));
            snapshot = write.snapshot.or(snapshot);
            then.extend(write.then);
        }
        // With its first term a node is bound to a cluster, so it must have settled which that is.
        if self.state.hard_state.term == 0 && !changes.is_empty() {
            roster.bind().await?;
        }
        let mut durable = last.map(|last| Event::Durable(last, then));
        if let Some(early) = durable.take_if(|_| self.folder.mistake == Some(Mistake::ReplyBeforeSync)) {
            early.send(events).await?;
        }
        if let Some(snapshot) = snapshot {
            self.snapshots.keep(&snapshot).await?;
        }
        if !changes.is_empty() {
            let appended = self.append(changes).await;
            appended.map_err(|error| self.folder.explain(log_file::FILE, &error))?;
        }
        match durable {
            Some(durable) => durable.send(events).await,
            None => Ok(()),
        }
    }

    async fn append(&mut self, changes: Vec<Change>) -> io::Result<()> {
        self.number += 1;
        let offset = self.log.end;
        let mut record = log_file::encode_record(self.number, &changes, offset)?;
        self.log.end += record.len();
        if self.log.end > self.log.len {
            self.log.len = self.log.end.next_multiple_of(GROWTH_BYTES);
            record.resize(self.log.len - offset, 0);
        }
        if !self.drafting.is_empty() {
            self.undrafted.extend_from_slice(&changes);
        }
        let copy = (self.log.end - offset <= witness::RECORD_BYTES_MAX).then(|| changes.clone());
        for change in changes {
            self.has_compacted_entries |= change.start.is_some();
            change.apply(&mut self.state);
        }
        let mark = Mark::new(self.owner, self.number, &self.state);
        let mut files = vec![(&mut self.log.file, vec![(offset, record)])];
        if let Some(changes) = copy.filter(|_| self.mark.latest.covers(&mark)) {
            let witness = Witness {
                number: mark.number,
                last_index: mark.last_index,
                changes,
            };
            files[0].1.push(witness.encode()?);
        } else {
            let part = self.mark.advance(mark)?;
            files.push((&mut self.mark.file, vec![part]));
        }
        write_in_order(files, self.folder.mistake).await
    }

    async fn replace_log(&mut self, draft: io::Result<Draft>) -> io::Result<()> {
        // The witnesses go with the old log.
        let part = self.mark.advance(Mark::new(self.owner, self.number, &self.state))?;
        write_in_order(vec![(&mut self.mark.file, vec![part])], self.folder.mistake).await?;
        let new = OpenLog::finish(draft?, std::mem::take(&mut self.undrafted), self.number).await?;
        std::mem::replace(&mut self.log, new).file.close_in_background();
        Ok(())
    }
}
