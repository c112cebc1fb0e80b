//! The situations and the agreement property of Paxos.

use super::protocol::{Node, Slot, Value};
use squall::prelude::*;
use std::collections::BTreeMap;

pub(super) const MESSAGE_KINDS: [&str; 8] = [
    "prepare", "promise", "accept", "accepted", "refused", "present", "ask", "chosen",
];

/// In the order of `protocol::Event`.
pub(super) const SOMETIMES: [Sometimes; 3] = [
    Sometimes {
        name: "gap-filled",
        about: "a new proposer found a slot with no accepted value, and proposed a no-op",
    },
    Sometimes {
        name: "value-taken-over",
        about: "a new proposer proposed a value accepted in an earlier ballot",
    },
    Sometimes {
        name: "outbid",
        about: "a proposer heard of a higher ballot than its own",
    },
];

/// The value chosen in each slot, and each learner's progress.
#[derive(Clone, Debug, Default)]
pub(super) struct Agreement {
    /// With the node that learned it first, and the event in which it did.
    chosen: BTreeMap<Slot, (NodeId, u64, Value)>,
    next: BTreeMap<NodeId, Slot>,
}

impl Agreement {
    pub(super) const ABOUT: &str = "no two learners learn different values for the same slot";
}

impl Property<Node> for Agreement {
    fn judge(&mut self, moment: &Moment<'_, Node>) -> Result<(), Broken> {
        let Some((id, node)) = moment.node() else {
            return Ok(());
        };
        // After a crash a learner may have fewer slots, and relearns them.
        let before = self.next.insert(id, node.next()).unwrap_or(1);
        for slot in before..node.next() {
            let Some(value) = node.chosen().get(&slot) else {
                continue;
            };
            let (first, event, chosen) = self
                .chosen
                .entry(slot)
                .or_insert_with(|| (id, moment.event(), value.clone()));
            if chosen != value {
                let message = format!("{id} learns {value} in slot {slot}, but {first} learned {chosen}");
                return Err(Broken::new("two-values", message)
                    .of(id)
                    .of(*first)
                    .witness(*event, format!("{first} learns {chosen} in slot {slot}")));
            }
        }
        Ok(())
    }
}
