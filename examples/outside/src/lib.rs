//! A store that replicates each write before it responds, and serves reads locally. It is wrong: concurrent writes to
//! one key on two nodes leave two values. `cargo run -- sweep --seeds 0..20` finds the bug and shrinks it.

use serde::Serialize;
use squall::prelude::*;
use std::collections::BTreeMap;

/// A message between nodes.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Message {
    /// Asks the receiver to store a value.
    Copy(u64, Key, Value),
    /// Acknowledges the copy with this number.
    Kept(u64),
}

/// A client request: the sequence number, the key, and the value to write, if any.
#[derive(Clone, Debug, Serialize)]
pub struct Request(pub u64, pub Key, pub Option<Value>);

/// A response: the sequence number and the value read, if any.
#[derive(Clone, Debug, Serialize)]
pub struct Response(pub u64, pub Option<Value>);

impl Payload for Message {}
impl Payload for Request {}
impl Payload for Response {}

/// One replica of the store.
pub struct Node {
    values: BTreeMap<Key, Value>,
    /// Pending writes: the client, its sequence number, and the number of missing acknowledgements.
    waiting: BTreeMap<u64, (ClientId, u64, usize)>,
    copies: u64,
}

impl Process for Node {
    type Config = ();
    type Message = Message;
    type Request = Request;
    type Response = Response;

    fn boot(_: &(), _: &DiskImage<'_>, _: &mut Context<'_, Self>) -> Self {
        Self {
            values: BTreeMap::new(),
            waiting: BTreeMap::new(),
            copies: 0,
        }
    }

    fn on_request(&mut self, client: ClientId, Request(number, key, write): Request, ctx: &mut Context<'_, Self>) {
        let Some(value) = write else {
            let read = self.values.get(&key).cloned().unwrap_or_default();
            return ctx.respond(client, Response(number, Some(read)));
        };
        self.values.insert(key, value.clone());
        let others: Vec<NodeId> = ctx.nodes().filter(|node| *node != ctx.id()).collect();
        if others.is_empty() {
            return ctx.respond(client, Response(number, None));
        }
        self.copies += 1;
        self.waiting.insert(self.copies, (client, number, others.len()));
        for other in others {
            ctx.send(other, Message::Copy(self.copies, key, value.clone()));
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        match message {
            Message::Copy(copy, key, value) => {
                self.values.insert(key, value);
                ctx.send(from, Message::Kept(copy));
            }
            Message::Kept(copy) => {
                let Some((client, number, missing)) = self.waiting.get_mut(&copy) else {
                    return;
                };
                *missing -= 1;
                if *missing == 0 {
                    ctx.respond(*client, Response(*number, None));
                    self.waiting.remove(&copy);
                }
            }
        }
    }
}

/// The adapter that describes the store to Squall.
pub struct CopyingStore;

impl System for CopyingStore {
    type Process = Node;

    fn name(&self) -> &'static str {
        "copying-store"
    }

    fn models(&self) -> &'static [Model] {
        &[Model::Register]
    }

    fn boot(&self, _: &Cluster<'_>, _: NodeId) {}

    fn request(&self, operation: Operation, attempt: Attempt) -> Option<Request> {
        match operation {
            Operation::Read { key } => Some(Request(attempt.sequence, key, None)),
            Operation::Write { key, value } => Some(Request(attempt.sequence, key, Some(value))),
            _ => None,
        }
    }

    fn is_idempotent(&self, operation: &Operation) -> bool {
        matches!(operation, Operation::Read { .. })
    }

    fn answer(&self, Response(number, read): Response) -> Answer {
        Answer::new(number, read.map_or(Reply::Done, |value| Reply::Value { value }))
    }
}
