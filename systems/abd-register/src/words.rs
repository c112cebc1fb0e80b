//! The register's own setting, situation and property.

use super::protocol::{Replica, Tag};
use squall::prelude::*;
use std::collections::BTreeMap;

pub(super) const FAST_READS: Setting = Setting::flag(
    "fast_reads",
    true,
    "whether a read skips the second round when a majority agrees",
)
.drawn(&[SettingValue::Flag(true), SettingValue::Flag(false)]);

pub(super) const READ_REPAIRED: Sometimes = Sometimes {
    name: "read-repaired",
    about: "a read found replicas that differ, and wrote the newest value to a majority",
};

/// The last tag seen for each replica and register.
#[derive(Clone, Debug, Default)]
pub(super) struct TagsGrow(BTreeMap<NodeId, BTreeMap<u16, Tag>>);

impl Property<Replica> for TagsGrow {
    fn judge(&mut self, moment: &Moment<'_, Replica>) -> Result<(), Broken> {
        let Some((node, replica)) = moment.node() else {
            return Ok(());
        };
        let seen = self.0.entry(node).or_default();
        // A crash may lose a value that was not yet durable, and so not yet acknowledged, or all values of a register.
        if moment.has_restarted() {
            seen.clear();
        }
        for (key, kept) in replica.registers() {
            let before = seen.insert(*key, kept.tag).unwrap_or_default();
            if kept.tag < before {
                let message = format!(
                    "{node} replaces {} in k{key} by the older {}",
                    describe(before),
                    describe(kept.tag)
                );
                return Err(Broken::new("older", message).of(node));
            }
        }
        Ok(())
    }
}

/// Names the write that a tag stands for, with all that orders it.
fn describe(tag: Tag) -> String {
    let Tag {
        number,
        node,
        boot,
        operation,
    } = tag;
    if number == 0 {
        return "initial value".to_owned();
    }
    // The upper half repeats the boot.
    let operation = operation as u32;
    format!("version {number} (operation {operation} of n{node} in its boot {boot})")
}
