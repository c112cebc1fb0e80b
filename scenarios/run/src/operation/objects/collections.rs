//! Collections of numbers: set, queue, stack, priority queue.

use super::{CallResult, ObjectState};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// An operation on a set.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum SetCall {
    /// Add an element. Returns whether it was new.
    Add(i64),
    /// Remove an element. Returns whether it was present.
    Remove(i64),
    /// Test whether an element is present.
    Contains(i64),
    /// Read all elements in ascending order.
    Read,
}

/// An operation on a queue.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum QueueCall {
    /// Add an element at the back.
    Enqueue(i64),
    /// Remove and return the front element.
    Dequeue,
}

/// An operation on a stack.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum StackCall {
    /// Add an element on top.
    Push(i64),
    /// Remove and return the top element.
    Pop,
}

/// An operation on a priority queue.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum PriorityQueueCall {
    /// Insert an element. Its value is its priority.
    Insert(i64),
    /// Remove and return the smallest element.
    PopMin,
}

impl SetCall {
    pub(super) fn is_query(&self) -> bool {
        matches!(self, Self::Contains(_) | Self::Read)
    }

    pub(super) fn name(&self) -> &'static str {
        match self {
            Self::Add(_) => "add",
            Self::Remove(_) => "remove",
            Self::Contains(_) => "contains",
            Self::Read => "read",
        }
    }
}

impl QueueCall {
    pub(super) fn is_query(&self) -> bool {
        false
    }

    pub(super) fn name(&self) -> &'static str {
        match self {
            Self::Enqueue(_) => "enqueue",
            Self::Dequeue => "dequeue",
        }
    }
}

impl StackCall {
    pub(super) fn is_query(&self) -> bool {
        false
    }

    pub(super) fn name(&self) -> &'static str {
        match self {
            Self::Push(_) => "push",
            Self::Pop => "pop",
        }
    }
}

impl PriorityQueueCall {
    pub(super) fn is_query(&self) -> bool {
        false
    }

    pub(super) fn name(&self) -> &'static str {
        match self {
            Self::Insert(_) => "insert",
            Self::PopMin => "pop-min",
        }
    }
}

/// A set of integers.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Set(BTreeSet<i64>);

impl ObjectState for Set {
    type Call = SetCall;

    fn apply(&mut self, call: &SetCall) -> CallResult {
        match call {
            SetCall::Add(element) => CallResult::Done(self.0.insert(*element)),
            SetCall::Remove(element) => CallResult::Done(self.0.remove(element)),
            SetCall::Contains(element) => CallResult::Done(self.0.contains(element)),
            SetCall::Read => CallResult::numbers(self.0.iter().copied()),
        }
    }
}

/// A queue of integers, oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Queue(VecDeque<i64>);

impl ObjectState for Queue {
    type Call = QueueCall;

    fn apply(&mut self, call: &QueueCall) -> CallResult {
        match call {
            QueueCall::Enqueue(element) => {
                self.0.push_back(*element);
                CallResult::Ok
            }
            QueueCall::Dequeue => self.0.pop_front().into(),
        }
    }
}

/// A stack of integers, with the top last.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stack(Vec<i64>);

impl ObjectState for Stack {
    type Call = StackCall;

    fn apply(&mut self, call: &StackCall) -> CallResult {
        match call {
            StackCall::Push(element) => {
                self.0.push(*element);
                CallResult::Ok
            }
            StackCall::Pop => self.0.pop().into(),
        }
    }
}

/// A priority queue, stored as a count per element.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PriorityQueue(BTreeMap<i64, u32>);

impl ObjectState for PriorityQueue {
    type Call = PriorityQueueCall;

    fn apply(&mut self, call: &PriorityQueueCall) -> CallResult {
        match call {
            PriorityQueueCall::Insert(element) => {
                *self.0.entry(*element).or_default() += 1;
                CallResult::Ok
            }
            PriorityQueueCall::PopMin => {
                let least = self.0.first_entry().map(|mut entry| {
                    let element = *entry.key();
                    *entry.get_mut() -= 1;
                    if *entry.get() == 0 {
                        entry.remove();
                    }
                    element
                });
                least.into()
            }
        }
    }
}
