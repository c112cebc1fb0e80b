//! `workload.chained`: each update of a key is a compare-and-set from the latest value that any client has seen.
//!
//! A plain write hides whatever went wrong before it: it replaces a value that was lost, and it repairs a replica that
//! has diverged. In a chain every update depends on all earlier ones. So a loss shows at the next operation, and a
//! replica that has missed an update stays wrong until a client asks it.
//!
//! A client that knew only its own results would nearly always expect an old value. So the run shows each result to all
//! clients. That only guides their choice of operations, and the history is judged as ever. The clients do not share
//! the values directly, since copies of the world would then share them too.

use crate::operation::{Key, Operation, Reply, Value};
use litemap::LiteMap;

/// What one client knows of the keys.
#[derive(Clone, Debug)]
pub(crate) struct Chains {
    /// The latest value of each key that has had a result, or `None` if that has turned out to be out of date.
    latest: LiteMap<Key, Option<Value>>,
    /// Whether the system has plain writes.
    may_write: bool,
}

impl Chains {
    pub(crate) fn new(may_write: bool) -> Self {
        Self {
            latest: LiteMap::new(),
            may_write,
        }
    }

    /// Makes a compare-and-set that has just been drawn continue its key's chain.
    pub(super) fn apply(&self, operation: &mut Operation) {
        let Operation::Cas { key, from, to } = operation else {
            return;
        };
        match self.find_latest(*key) {
            None => *operation = Operation::Read { key: *key },
            // The model takes an absent key for an empty one, but many stores refuse to swap it.
            Some(value) if value.is_empty() && self.may_write => {
                *operation = Operation::Write {
                    key: *key,
                    value: to.clone(),
                };
            }
            Some(value) => *from = value,
        }
    }

    /// Takes in the result of any client's operation.
    pub(super) fn learn(&mut self, operation: &Operation, reply: &Reply) {
        let (key, latest) = match (operation, reply) {
            (Operation::Read { key }, Reply::Value { value })
            | (Operation::Write { key, value }, Reply::Done)
            | (Operation::Cas { key, to: value, .. }, Reply::Swapped { swapped: true }) => (key, Some(value.clone())),
            // Most swaps fail because a rival's has succeeded, whose value is known by now. If none has been seen,
            // then an operation of unknown outcome has changed the key, or the system is wrong. A read tells which.
            (Operation::Cas { key, from, .. }, Reply::Swapped { swapped: false }) => {
                (key, self.find_latest(*key).filter(|latest| latest != from))
            }
            (Operation::Append { key, value }, Reply::Done) => {
                let longer = self.find_latest(*key).map(|latest| format!("{latest}{value}").into());
                (key, longer)
            }
            _ => return,
        };
        self.latest.insert(*key, latest);
    }

    fn find_latest(&self, key: Key) -> Option<Value> {
        // Every key begins empty.
        self.latest.get(&key).cloned().unwrap_or_else(|| Some("".into()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cas(from: &str, to: &str) -> Operation {
        Operation::Cas {
            key: 0,
            from: from.into(),
            to: to.into(),
        }
    }

    fn next(chains: &Chains) -> Operation {
        let mut operation = cas("drawn", "new");
        chains.apply(&mut operation);
        operation
    }

    #[test]
    fn a_chain_begins_with_a_write_if_the_system_has_one() {
        let value = "new".into();
        assert_eq!(next(&Chains::new(true)), Operation::Write { key: 0, value });
        assert_eq!(next(&Chains::new(false)), cas("", "new"));
    }

    #[test]
    fn a_failed_swap_calls_for_a_read_only_if_no_rival_explains_it() {
        let mut chains = Chains::new(true);
        chains.learn(&cas("a", "b"), &Reply::Swapped { swapped: true });
        chains.learn(&cas("a", "c"), &Reply::Swapped { swapped: false });
        assert_eq!(next(&chains), cas("b", "new"));

        chains.learn(&cas("b", "d"), &Reply::Swapped { swapped: false });
        assert_eq!(next(&chains), Operation::Read { key: 0 });
        chains.learn(&Operation::Read { key: 0 }, &Reply::Value { value: "e".into() });
        let value = "+f".into();
        chains.learn(&Operation::Append { key: 0, value }, &Reply::Done);
        assert_eq!(next(&chains), cas("e+f", "new"));
    }
}
