//! Leaderless replicated registers: the multi-writer variant of the algorithm by Attiya, Bar-Noy and Dolev ("Sharing
//! Memory Robustly in Message-Passing Systems", 1995).
//!
//! Any node can coordinate an operation, in two rounds. First it queries all replicas and waits for a majority. Then it
//! stores a value on a majority: the newest it has seen for a read, or a still newer one for a write. Any two
//! majorities intersect, so no operation misses the result of an earlier one.

use super::mutants::Mutant;
use serde::{Deserialize, Serialize};
use squall::prelude::*;
use std::collections::BTreeMap;
use std::sync::Arc;

/// A value's version, ordered by number and then by writer. Each write has a unique tag.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Tag {
    /// One more than the highest number that the writer had seen.
    pub number: u64,
    /// The node that coordinated the write.
    pub node: u16,
    /// That node's boot count.
    pub boot: u32,
    /// The operation's number within that boot.
    pub operation: u64,
}

/// A replica's copy of a register.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Versioned {
    /// The version of the value.
    pub tag: Tag,
    /// The value; empty at first.
    pub value: Arc<str>,
}

/// A message between replicas. `operation` is the number that the coordinator assigned to the operation.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Message {
    /// Asks for a replica's current value.
    Query { operation: u64, key: u16 },
    /// The reply to a query.
    Found {
        operation: u64,
        found: Versioned,
        /// Whether the value is durable on this replica.
        durable: bool,
    },
    /// Asks a replica to store a value, unless it has a newer one.
    Store {
        operation: u64,
        key: u16,
        newest: Versioned,
    },
    /// Confirms that the value, or a newer one, is durable.
    Stored { operation: u64 },
}

/// A client request. `write` is the value to write, or `None` for a read.
#[derive(Clone, Debug, Serialize)]
pub struct Request {
    pub sequence: u64,
    pub key: u16,
    pub write: Option<Arc<str>>,
}

/// The response to a client.
#[derive(Clone, Debug, Serialize)]
pub struct Response {
    pub sequence: u64,
    /// The value read, or `None` for a write.
    pub read: Option<Arc<str>>,
}

impl Payload for Message {}
impl Payload for Request {}
impl Payload for Response {}

/// The configuration passed to each boot.
#[derive(Clone, Debug)]
pub struct ReplicaConfig {
    /// The number of replicas.
    pub replicas: u16,
    /// Whether a read skips the second round when a majority agrees.
    pub fast_reads: bool,
    /// The planted bug to enable, if any.
    pub mutant: Option<Mutant>,
}

/// A node that stores the registers and coordinates operations.
#[derive(Clone, Debug, Serialize)]
pub struct Replica {
    #[serde(skip)]
    config: ReplicaConfig,
    boot: u32,
    pub(crate) registers: Watched<BTreeMap<u16, Versioned>>,
    /// The durable log of register updates.
    #[serde(skip)]
    disk: Records<(u16, Versioned)>,
    /// The acknowledgements waiting for a sync.
    #[serde(skip)]
    waiting: Vec<(SyncToken, NodeId, u64)>,
    operations: BTreeMap<u64, Operation>,
    next_operation: u64,
    /// The number of reads that found replicas in disagreement.
    #[serde(skip)]
    repairs: u32,
}

/// An operation that this node coordinates for a client.
#[derive(Clone, Debug, Serialize)]
struct Operation {
    client: ClientId,
    request: Request,
    /// The newest value seen so far.
    newest: Versioned,
    /// Whether the replies so far disagree.
    differs: bool,
    /// Whether the second round has begun.
    stores: bool,
    /// The replicas that have replied in this round.
    answered: Vec<NodeId>,
}

type Ctx<'a> = Context<'a, Replica>;

impl Process for Replica {
    type Config = ReplicaConfig;
    type Message = Message;
    type Request = Request;
    type Response = Response;

    fn boot(config: &ReplicaConfig, image: &DiskImage<'_>, ctx: &mut Ctx<'_>) -> Self {
        // The last record for a register is its newest value.
        let (disk, kept) = Records::recover(image);
        Self {
            config: config.clone(),
            boot: ctx.boots(),
            registers: kept.into_iter().collect(),
            disk,
            waiting: Vec::new(),
            operations: BTreeMap::new(),
            // This keeps a late reply from an earlier boot from matching a new operation.
            next_operation: u64::from(ctx.boots()) << 32,
            repairs: 0,
        }
    }

    fn on_request(&mut self, client: ClientId, request: Request, ctx: &mut Ctx<'_>) {
        let (operation, key) = (self.next_operation, request.key);
        self.next_operation += 1;
        let counts_alone = request.write.is_some() && self.config.mutant == Some(Mutant::WriteWithoutQuery);
        let newest = self.registers.get(&key).cloned().unwrap_or_default();
        let begun = Operation {
            client,
            request,
            newest: if counts_alone { newest } else { Versioned::default() },
            differs: false,
            stores: false,
            answered: Vec::new(),
        };
        self.operations.insert(operation, begun);
        self.arm_retry(ctx);
        match counts_alone {
            true => self.store(operation, ctx),
            false => self.send_to_all(&Message::Query { operation, key }, ctx),
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Ctx<'_>) {
        match message {
            Message::Query { operation, key } => {
                let found = self.registers.get(&key).cloned().unwrap_or_default();
                let token = self.disk.sync(ctx);
                let durable = self.disk.is_durable(token) || self.config.mutant == Some(Mutant::VolatileIsKept);
                let answer = Message::Found {
                    operation,
                    found,
                    durable,
                };
                ctx.send(from, answer);
            }
            Message::Found {
                operation,
                found,
                durable,
            } => {
                if let Some(of) = self.operations.get_mut(&operation).filter(|of| !of.stores) {
                    // A value that a crash could still lose does not count as stored.
                    of.differs |= !durable || !of.answered.is_empty() && found.tag != of.newest.tag;
                    if found.tag > of.newest.tag {
                        of.newest = found;
                    }
                    if self.is_majority(operation, from) {
                        self.store(operation, ctx);
                    }
                }
            }
            Message::Store { operation, key, newest } => self.keep(from, operation, key, newest, ctx),
            Message::Stored { operation } => {
                let is_second_round = self.operations.get(&operation).is_some_and(|of| of.stores);
                if is_second_round && self.is_majority(operation, from) {
                    self.answer(operation, ctx);
                }
            }
        }
    }

    fn on_timer(&mut self, ctx: &mut Ctx<'_>) {
        // Retransmit, because the request may have been lost.
        let asked: Vec<(NodeId, Message)> = self
            .operations
            .iter()
            .flat_map(|(number, of)| of.unanswered(*number, self.config.replicas))
            .collect();
        asked
            .into_iter()
            .for_each(|(replica, message)| ctx.send(replica, message));
        if !self.operations.is_empty() {
            self.arm_retry(ctx);
        }
    }

    fn on_sync(&mut self, token: SyncToken, ctx: &mut Ctx<'_>) {
        self.disk.synced(token);
        let durable = |(waited, ..): &mut (SyncToken, NodeId, u64)| *waited <= token;
        for (_, to, operation) in self.waiting.extract_if(.., durable) {
            ctx.send(to, Message::Stored { operation });
        }
    }

    fn on_sync_failed(&mut self, _: SyncToken, _: DiskError, ctx: &mut Ctx<'_>) {
        // The disk's contents are now unknown, so restart and recover from it.
        ctx.restart(Duration::from_millis(10));
    }
}

/// The retransmission timeout.
const RETRY_TIMEOUT: Duration = Duration::from_millis(80);

impl Operation {
    /// Returns the current round's message for each replica that has not replied.
    fn unanswered(&self, operation: u64, replicas: u16) -> impl Iterator<Item = (NodeId, Message)> {
        let key = self.request.key;
        let message = match self.stores {
            true => Message::Store {
                operation,
                key,
                newest: self.newest.clone(),
            },
            false => Message::Query { operation, key },
        };
        let waits = |replica: &NodeId| !self.answered.contains(replica);
        (0..replicas)
            .map(NodeId)
            .filter(waits)
            .map(move |replica| (replica, message.clone()))
    }
}

impl Replica {
    fn arm_retry(&self, ctx: &mut Ctx<'_>) {
        ctx.set_timer(Some(ctx.now() + RETRY_TIMEOUT));
    }

    /// Begins the second round.
    fn store(&mut self, operation: u64, ctx: &mut Ctx<'_>) {
        let boot = self.boot;
        let Some(of) = self.operations.get_mut(&operation) else {
            return;
        };
        of.stores = true;
        of.answered.clear();
        if let Some(value) = &of.request.write {
            let mut tag = Tag {
                number: of.newest.tag.number + 1,
                node: ctx.id().0,
                boot,
                operation,
            };
            if self.config.mutant == Some(Mutant::TagsRepeated) {
                (tag.boot, tag.operation) = (0, 0);
            }
            let value = value.clone();
            of.newest = Versioned { tag, value };
        } else if of.differs {
            self.repairs += 1;
        }
        let is_over = match self.config.mutant {
            Some(Mutant::ReadWithoutWriteBack) => true,
            _ => self.config.fast_reads && !of.differs,
        };
        if of.request.write.is_none() && is_over {
            return self.answer(operation, ctx);
        }
        let (key, newest) = (of.request.key, of.newest.clone());
        self.send_to_all(&Message::Store { operation, key, newest }, ctx);
    }

    /// Stores a value if it is newer, and acknowledges once it is durable.
    fn keep(&mut self, from: NodeId, operation: u64, key: u16, newest: Versioned, ctx: &mut Ctx<'_>) {
        let held = self.registers.get(&key).map(|register| register.tag);
        if newest.tag > held.unwrap_or_default() || self.config.mutant == Some(Mutant::OlderOverwrites) {
            self.registers.insert(key, newest.clone());
            self.disk.append(&(key, newest), ctx);
        } else if held.is_none() {
            self.registers.insert(key, Versioned::default());
        }
        // A newer value may still be unsynced, so the acknowledgement waits for all writes.
        let token = self.disk.sync(ctx);
        if self.disk.is_durable(token) || self.config.mutant == Some(Mutant::StoredBeforeSync) {
            ctx.send(from, Message::Stored { operation });
        } else {
            self.waiting.push((token, from, operation));
        }
    }

    /// Counts a reply, and returns whether a majority has replied in this round.
    fn is_majority(&mut self, operation: u64, from: NodeId) -> bool {
        let replicas = usize::from(self.config.replicas);
        let quorum = match self.config.mutant {
            Some(Mutant::HalfQuorum) => (replicas / 2).max(1),
            _ => replicas / 2 + 1,
        };
        let Some(of) = self.operations.get_mut(&operation) else {
            return false;
        };
        if !of.answered.contains(&from) {
            of.answered.push(from);
        }
        of.answered.len() >= quorum
    }

    fn answer(&mut self, operation: u64, ctx: &mut Ctx<'_>) {
        if let Some(Operation {
            client,
            request,
            newest,
            ..
        }) = self.operations.remove(&operation)
        {
            let read = request.write.is_none().then_some(newest.value);
            let sequence = request.sequence;
            ctx.respond(client, Response { sequence, read });
        }
    }

    fn send_to_all(&self, message: &Message, ctx: &mut Ctx<'_>) {
        for replica in (0..self.config.replicas).map(NodeId) {
            ctx.send(replica, message.clone());
        }
    }

    /// Returns this replica's registers.
    pub fn registers(&self) -> &BTreeMap<u16, Versioned> {
        &self.registers
    }

    /// Returns the number of reads that found replicas in disagreement since the last call.
    pub fn take_repairs(&mut self) -> u32 {
        std::mem::take(&mut self.repairs)
    }
}
