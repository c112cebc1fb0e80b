//! The protocol: a fixed primary orders all commands in a log, and answers each once a majority has it on disk.
//!
//! A node does no I/O itself. Squall calls it for each event, and it sends, writes and waits through its `Context`.

use crate::Mutant;
use serde::Serialize;
use squall::decided::Decided;
use squall::prelude::*;
use std::collections::BTreeMap;

/// The node that orders the commands. There are no elections, so the others wait while it is down.
pub const PRIMARY: NodeId = NodeId(0);

/// The most entries in one message.
const BATCH: usize = 64;

/// A message between nodes.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Message {
    /// The primary's entries from index `start` on, and the number of entries that are decided.
    Replicate {
        start: usize,
        entries: Vec<Command>,
        decided: usize,
    },
    /// The number of entries that a backup has on disk.
    Stored { entries: usize },
}

/// The answer to a client's command.
#[derive(Clone, Debug, Serialize)]
pub struct Response {
    pub sequence: u64,
    pub reply: Reply,
}

impl Payload for Message {}
impl Payload for Response {}

/// The fields of the trace event `decides`.
#[derive(Serialize)]
struct Decides {
    entry: usize,
}

/// What a node is told each time it boots.
#[derive(Clone, Copy, Debug)]
pub struct Config {
    pub resend: Duration,
    pub mutant: Option<Mutant>,
}

/// One replica. A crash loses all of it but the records that were synced.
#[derive(Clone, Debug)]
pub struct Node {
    config: Config,
    id: NodeId,
    pub log: Vec<Command>,
    records: Records<Command>,
    /// The number of entries that are on disk.
    pub durable: usize,
    /// The number of entries that the sync under way covers.
    syncing: Option<usize>,
    /// The entries that have been applied to `store`, as a chain of hashes.
    pub decided: Decided,
    store: Store,
    /// On the primary: the number of entries that each backup has on disk.
    stored: BTreeMap<NodeId, usize>,
    /// On the primary: when to send to each backup again.
    timers: Timers<NodeId>,
    /// On the primary: the client that waits for each entry.
    waiting: BTreeMap<usize, ClientId>,
}

impl Process for Node {
    type Config = Config;
    type Message = Message;
    type Request = Command;
    type Response = Response;

    fn boot(config: &Config, disk: &DiskImage<'_>, ctx: &mut Context<'_, Self>) -> Self {
        let (records, log) = Records::recover(disk);
        let backups = ctx.nodes().filter(|node| ctx.id() == PRIMARY && *node != PRIMARY);
        let mut node = Self {
            config: *config,
            id: ctx.id(),
            durable: log.len(),
            log,
            records,
            syncing: None,
            decided: Decided::default(),
            store: Store::default(),
            stored: backups.map(|backup| (backup, 0)).collect(),
            timers: Timers::default(),
            waiting: BTreeMap::new(),
        };
        node.replicate_to_all(ctx);
        node
    }

    fn on_request(&mut self, client: ClientId, command: Command, ctx: &mut Context<'_, Self>) {
        if !self.is_primary() {
            let (sequence, leader) = (command.sequence, Some(PRIMARY.0));
            let reply = Reply::NotLeader { leader };
            return ctx.respond(client, Response { sequence, reply });
        }
        self.waiting.insert(self.log.len(), client);
        self.append([command], ctx);
        if self.config.mutant == Some(Mutant::SendBeforeSync) {
            self.replicate_to_all(ctx);
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        match message {
            Message::Replicate {
                start,
                entries,
                decided,
            } => {
                // A message may come twice or late. Only entries that continue the log are taken.
                if let Some(known) = self.log.len().checked_sub(start) {
                    self.append(entries.into_iter().skip(known), ctx);
                }
                self.apply(decided.min(self.durable), ctx);
                // Otherwise the end of the sync answers.
                if self.syncing.is_none() {
                    ctx.send(PRIMARY, Message::Stored { entries: self.durable });
                }
            }
            Message::Stored { entries } if entries > self.stored[&from] => {
                self.stored.insert(from, entries);
                self.decide(ctx);
                // A backup that is far behind gets the next batch at once.
                if entries + BATCH <= self.durable {
                    self.replicate(from, ctx);
                }
            }
            Message::Stored { .. } => {}
        }
    }

    fn on_timer(&mut self, ctx: &mut Context<'_, Self>) {
        while let Some(backup) = self.timers.take_due(ctx.now()) {
            self.replicate(backup, ctx);
        }
        self.timers.arm(ctx);
    }

    fn on_sync(&mut self, token: SyncToken, ctx: &mut Context<'_, Self>) {
        self.records.synced(token);
        self.durable = self.syncing.take().expect("a sync is under way");
        if self.is_primary() {
            self.decide(ctx);
            if self.config.mutant != Some(Mutant::WaitForTimer) {
                self.replicate_to_all(ctx);
            }
        } else {
            ctx.send(PRIMARY, Message::Stored { entries: self.durable });
        }
        self.sync(ctx);
    }

    fn on_sync_failed(&mut self, _: SyncToken, _: DiskError, ctx: &mut Context<'_, Self>) {
        // Nobody knows which of the writes reached the disk, so start again from what is there.
        ctx.restart(Duration::from_millis(10));
    }

    fn is_primary(&self) -> bool {
        self.id == PRIMARY
    }
}

impl Node {
    /// Adds entries to the log, and begins to make them durable.
    fn append(&mut self, entries: impl IntoIterator<Item = Command>, ctx: &mut Context<'_, Self>) {
        for entry in entries {
            self.records.append(&entry, ctx);
            self.log.push(entry);
        }
        self.sync(ctx);
    }

    /// Syncs the new entries, unless a sync is under way.
    fn sync(&mut self, ctx: &mut Context<'_, Self>) {
        if self.syncing.is_none() && self.durable < self.log.len() {
            self.syncing = Some(self.log.len());
            self.records.sync(ctx);
        }
    }

    fn replicate_to_all(&mut self, ctx: &mut Context<'_, Self>) {
        for node in ctx.nodes() {
            if self.stored.contains_key(&node) {
                self.replicate(node, ctx);
            }
        }
    }

    /// Sends a backup the entries that it lacks, and sets the timer that does so again.
    fn replicate(&mut self, backup: NodeId, ctx: &mut Context<'_, Self>) {
        // A crash could take an entry that is not durable from the primary, and leave it on a backup.
        let end = match self.config.mutant {
            Some(Mutant::SendBeforeSync) => self.log.len(),
            _ => self.durable,
        };
        let start = self.stored[&backup];
        let message = Message::Replicate {
            start,
            entries: self.log[..end].iter().skip(start).take(BATCH).cloned().collect(),
            decided: self.decided.len() as usize,
        };
        ctx.send(backup, message);
        self.timers.set(backup, ctx.now() + self.config.resend);
        self.timers.arm(ctx);
    }

    /// Applies the entries that the primary and enough backups for a majority have on disk.
    fn decide(&mut self, ctx: &mut Context<'_, Self>) {
        let mut lengths: Vec<usize> = self.stored.values().copied().chain([self.durable]).collect();
        lengths.sort_unstable();
        let on_majority = lengths[(lengths.len() - 1) / 2];
        self.apply(on_majority.min(self.durable), ctx);
    }

    /// Applies the entries before index `end`, and answers the clients that wait for them.
    fn apply(&mut self, end: usize, ctx: &mut Context<'_, Self>) {
        for entry in self.decided.len() as usize..end {
            let command = &self.log[entry];
            let (session, sequence) = (command.session, command.sequence);
            ctx.trace("decides", || Decides { entry });
            // The session and the sequence number identify a command.
            let identity = [u64::from(session).to_le_bytes(), sequence.to_le_bytes()];
            self.decided.push_named(identity.as_flattened(), command.clone());
            // A retry is in the log twice. The store applies it once, and repeats its reply.
            let reply = self.store.apply(command);
            if let (Some(client), Some(reply)) = (self.waiting.remove(&entry), reply) {
                ctx.respond(client, Response { sequence, reply });
            }
        }
    }
}

impl AsRef<Decided> for Node {
    fn as_ref(&self) -> &Decided {
        &self.decided
    }
}
