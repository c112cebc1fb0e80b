//! Counters, sets, queues, stacks and priority queues. Elements are distinct, as the checker's fast algorithms require.

use super::{Ctx, Unique, call, key};
use crate::operation::objects::{
    Call, CallResult, CounterCall, Datum, PriorityQueueCall, QueueCall, SetCall, StackCall,
};
use crate::operation::{Key, Operation, Reply};
use squall_scenario::scenario::Model;

/// Generates operations on one type of collection.
#[derive(Clone, Debug)]
pub struct CollectionScript {
    model: Model,
    keys: u16,
    /// A recently seen element for each key.
    seen: Vec<Option<i64>>,
}

impl CollectionScript {
    pub(super) fn new(model: Model, keys: u16) -> Self {
        Self {
            model,
            keys,
            seen: vec![None; keys.into()],
        }
    }

    pub(super) fn keys(&self) -> u16 {
        self.keys
    }

    /// Draws an operation on a random key. An element that it adds comes from `unique`, and so occurs once in the run.
    pub(super) fn draw(&mut self, unique: Unique, ctx: &mut Ctx<'_>) -> Operation {
        let key = key(self.keys, ctx);
        let number = unique.number();
        // This chooses the kind of operation. Each of its ten values has a chance of 10%.
        let roll = ctx.range(0, 9);
        call(
            key,
            match self.model {
                // An amount from 1 to 9.
                Model::Counter if roll < 6 => Call::Counter(CounterCall::Add(1 + number % 9)),
                Model::Counter => Call::Counter(CounterCall::Read),
                Model::Set => Call::Set(self.choose_set_call(key, number, roll)),
                // Insertions and removals are equally likely.
                Model::Queue if roll < 5 => Call::Queue(QueueCall::Enqueue(number)),
                Model::Queue => Call::Queue(QueueCall::Dequeue),
                Model::Stack if roll < 5 => Call::Stack(StackCall::Push(number)),
                Model::Stack => Call::Stack(StackCall::Pop),
                // The only model left is the priority queue.
                _ if roll < 5 => {
                    // The high bits are a random priority. `number` fits below them, and keeps elements distinct.
                    let priority = ctx.range(0, 99) as i64;
                    Call::PriorityQueue(PriorityQueueCall::Insert(priority << 40 | number))
                }
                _ => Call::PriorityQueue(PriorityQueueCall::PopMin),
            },
        )
    }

    /// Chooses a call on a set. Removals and look-ups name an element that was seen, so that they often find it.
    fn choose_set_call(&self, key: Key, number: i64, roll: u64) -> SetCall {
        match (roll, self.seen[usize::from(key)]) {
            (0..4, _) | (4..8, None) => SetCall::Add(number),
            (4..6, Some(element)) => SetCall::Remove(element),
            (6..8, Some(element)) => SetCall::Contains(element),
            _ => SetCall::Read,
        }
    }

    /// Remembers an element of a set for later calls. No collection needs a follow-up operation.
    pub(super) fn answered(&mut self, operation: &Operation, reply: &Reply) -> Option<Operation> {
        let (Operation::Call { key, call: asked }, Reply::Answer { answer }) = (operation, reply) else {
            return None;
        };
        match (asked, answer) {
            (Call::Set(SetCall::Add(element)), _) => self.seen[usize::from(*key)] = Some(*element),
            (Call::Set(SetCall::Read), CallResult::Value(Datum::List(elements))) => {
                if let Some(Datum::Number(element)) = elements.last() {
                    self.seen[usize::from(*key)] = Some(*element);
                }
            }
            _ => {}
        }
        None
    }

    /// Returns operations that observe the state left by the faults, change it, and observe the change.
    pub(super) fn serve(&self, key: Key, unique: Unique) -> Vec<Operation> {
        let number = unique.number();
        let calls = match self.model {
            Model::Counter => [CounterCall::Read, CounterCall::Add(1), CounterCall::Read].map(Call::Counter),
            Model::Set => [SetCall::Read, SetCall::Add(number), SetCall::Read].map(Call::Set),
            Model::Queue => [QueueCall::Dequeue, QueueCall::Enqueue(number), QueueCall::Dequeue].map(Call::Queue),
            Model::Stack => [StackCall::Pop, StackCall::Push(number), StackCall::Pop].map(Call::Stack),
            // The only model left is the priority queue.
            _ => [
                PriorityQueueCall::PopMin,
                PriorityQueueCall::Insert(number),
                PriorityQueueCall::PopMin,
            ]
            .map(Call::PriorityQueue),
        };
        calls.into_iter().map(|asked| call(key, asked)).collect()
    }
}
