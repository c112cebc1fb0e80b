//! Queues, stacks and priority queues, which differ only in which element is removed next.

use std::collections::VecDeque;

use super::flow::{Flow, Token};
use super::{Action, Kind, Sequential};
use crate::history::{Atom, History, Op, Operation, Output};
use crate::memory::block_bytes;

/// A collection whose elements are removed one at a time. Removal returns null if it is empty, so null cannot be an
/// element. A `fetch` from `"next"` is a peek: it answers as a removal would, and changes nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Collection {
    /// First in, first out: `enqueue`, `dequeue`.
    Queue,
    /// Last in, first out: `push`, `pop`.
    Stack,
    /// Smallest first: `insert`, `pop-min`. Elements are integers.
    PriorityQueue,
}

/// What an operation does to a collection.
enum CollectionOp {
    Put(Atom),
    Take,
    Peek,
}

impl Collection {
    /// What a peek fetches from.
    #[doc(hidden)]
    pub const NEXT: &'static str = "next";

    /// Returns `None` if `op` is not an operation of this collection.
    fn change(self, op: Op<Atom>) -> Option<CollectionOp> {
        match (self, op) {
            (Collection::Queue, Op::Enqueue { value, .. })
            | (Collection::Stack, Op::Push { value, .. })
            | (Collection::PriorityQueue, Op::Insert { value, .. }) => Some(CollectionOp::Put(value)),
            (Collection::Queue, Op::Dequeue { .. })
            | (Collection::Stack, Op::Pop { .. })
            | (Collection::PriorityQueue, Op::PopMin { .. }) => Some(CollectionOp::Take),
            (_, Op::Fetch { .. }) => Some(CollectionOp::Peek),
            _ => None,
        }
    }

    fn is_element(self, value: Atom) -> bool {
        match self {
            Collection::Queue | Collection::Stack => value != Atom::Null,
            Collection::PriorityQueue => matches!(value, Atom::Integer(_)),
        }
    }
}

impl Sequential for Collection {
    /// The elements. Queues and priority queues remove from the front, stacks from the back.
    type State = VecDeque<Atom>;

    fn name(&self) -> &'static str {
        match self {
            Collection::Queue => "queue",
            Collection::Stack => "stack",
            Collection::PriorityQueue => "priority-queue",
        }
    }

    fn initial(&self) -> VecDeque<Atom> {
        VecDeque::new()
    }

    #[expect(
        clippy::match_same_arms,
        reason = "an arm for each operation reads like the specification"
    )]
    fn mismatch(&self, history: &History, op: Op<Atom>, output: Option<Output<Atom>>) -> Option<&'static str> {
        let is_of_log = matches!(op, Op::Fetch { from, .. } if history.value(from) != Self::NEXT.into());
        let Some(change) = self.change(op).filter(|_| !is_of_log) else {
            return Some(match self {
                Collection::Queue => "a queue has enqueue and dequeue",
                Collection::Stack => "a stack has push and pop",
                Collection::PriorityQueue => "a priority queue has insert and pop-min",
            });
        };
        let is_element = match (change, output) {
            (CollectionOp::Put(value), None | Some(Output::Ok)) => self.is_element(value),
            (CollectionOp::Take | CollectionOp::Peek, None | Some(Output::Value(Atom::Null))) => true,
            (CollectionOp::Take | CollectionOp::Peek, Some(Output::Value(value))) => self.is_element(value),
            (_, Some(_)) => {
                return Some("its output belongs to a different operation");
            }
        };
        match self {
            _ if is_element => None,
            Collection::PriorityQueue => Some("the elements of a priority queue are integers"),
            Collection::Queue | Collection::Stack => {
                Some("null means that the collection is empty; give every element a value")
            }
        }
    }

    fn apply(&self, state: &mut VecDeque<Atom>, _: &History, op: Op<Atom>, output: Option<Output<Atom>>) -> bool {
        let taken = match (self.change(op), self) {
            (Some(CollectionOp::Put(value)), Collection::Queue | Collection::Stack) => {
                state.push_back(value);
                return true;
            }
            (Some(CollectionOp::Put(value)), Collection::PriorityQueue) => {
                state.insert(state.partition_point(|&other| other <= value), value);
                return true;
            }
            (Some(CollectionOp::Take), Collection::Queue | Collection::PriorityQueue) => state.pop_front(),
            (Some(CollectionOp::Take), Collection::Stack) => state.pop_back(),
            (Some(CollectionOp::Peek), Collection::Queue | Collection::PriorityQueue) => state.front().copied(),
            (Some(CollectionOp::Peek), Collection::Stack) => state.back().copied(),
            (None, _) => return false,
        };
        output.is_none_or(|output| output == Output::Value(taken.unwrap_or(Atom::Null)))
    }

    fn is_read_only(&self, op: Op<Atom>, output: Option<Output<Atom>>) -> bool {
        match self.change(op) {
            Some(CollectionOp::Peek) => true,
            Some(CollectionOp::Take) => output == Some(Output::Value(Atom::Null)),
            _ => false,
        }
    }

    fn heap_bytes(&self, state: &VecDeque<Atom>) -> usize {
        block_bytes(state.capacity() * size_of::<Atom>())
    }

    fn flows<'h>(&self, _: &'h History, operation: &Operation, flows: &mut Vec<Flow<'h>>) {
        match (self.change(operation.op), operation.output) {
            (Some(CollectionOp::Put(value)), _) => {
                flows.extend([Flow::Gives(Token::value(value), 1), Flow::Takes(Token::Room, 1)]);
            }
            (Some(CollectionOp::Take), Some(Output::Value(Atom::Null))) => flows.push(Flow::Shows(Token::Room, 0)),
            (Some(CollectionOp::Take), Some(Output::Value(value))) => {
                let element = Token::value(value);
                flows.extend([
                    Flow::Gives(Token::Room, 1),
                    Flow::Takes(element, 1),
                    Flow::Floor(element, 0),
                ]);
            }
            (Some(CollectionOp::Take), _) => flows.push(Flow::Gives(Token::Room, 1)),
            (Some(CollectionOp::Peek) | None, _) => {}
        }
    }

    fn show(&self, state: &VecDeque<Atom>, history: &History) -> String {
        super::shown(history, state.iter().copied())
    }

    fn kind(&self) -> Kind {
        match self {
            Collection::Queue => Kind::Queue,
            Collection::Stack => Kind::Stack,
            Collection::PriorityQueue => Kind::LeastPriorityQueue,
        }
    }

    fn action<'h>(&self, history: &'h History, op: Op<Atom>, output: Option<Output<Atom>>) -> Option<Action<'h>> {
        if self.mismatch(history, op, output).is_some() {
            return None;
        }
        Some(match (self.change(op)?, output) {
            (CollectionOp::Put(value), _) => Action::Insert(value),
            (CollectionOp::Take, Some(Output::Value(Atom::Null))) => Action::RemoveNothing,
            (CollectionOp::Take, Some(Output::Value(value))) => Action::Remove(Some(value)),
            (CollectionOp::Take, _) => Action::Remove(None),
            // The specialized algorithms know no peek, so the general search decides.
            (CollectionOp::Peek, _) => return None,
        })
    }
}
