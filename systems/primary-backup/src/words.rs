//! The system's own setting, situations and property.

use super::protocol::{Node, Position, ViewNumber};
use squall::prelude::*;
use std::collections::BTreeMap;

pub(super) const COPIES: Setting = Setting::count(
    "copies",
    2,
    (1, 9),
    "the maximum number of nodes that hold the data; the others are only witnesses",
)
.drawn(&[SettingValue::Number(2), SettingValue::Number(3)]);

/// The workloads whose histories the checker can decide without a reported order.
pub(super) const MODELS: [Model; 8] = [
    Model::Kv,
    Model::Register,
    Model::Queue,
    Model::Stack,
    Model::PriorityQueue,
    Model::AppendList,
    Model::Lock,
    Model::Orders,
];

pub(super) const MESSAGE_KINDS: [&str; 8] = [
    "join",
    "joined",
    "adopt",
    "replicate",
    "kept",
    "agree",
    "agreed",
    "superseded",
];

/// In the order of `protocol::Event`.
pub(super) const SOMETIMES: [Sometimes; 3] = [
    Sometimes {
        name: "state-fetched",
        about: "a new primary had not held the data, and got it from a member of the previous view",
    },
    Sometimes {
        name: "member-given-up",
        about: "a primary began a new view because a member did not answer",
    },
    Sometimes {
        name: "view-superseded",
        about: "a node heard of a later view than the one that it had begun",
    },
];

/// For each view that has served: its primary, its starting position, and the last position it answered.
#[derive(Clone, Debug, Default)]
pub(super) struct AnsweredIsKept(BTreeMap<ViewNumber, (NodeId, Position, Position)>);

impl AnsweredIsKept {
    pub(super) const ABOUT: &str =
        "operations answered in a view are in every later view's state, and no earlier view answers anything else";
}

impl Property<Node> for AnsweredIsKept {
    fn judge(&mut self, moment: &Moment<'_, Node>) -> Result<(), Broken> {
        let Some((id, node)) = moment.node() else {
            return Ok(());
        };
        let Some((view, position, answered)) = node.serves() else {
            return Ok(());
        };
        let before = self.0.get(&view).copied();
        let began = before.map_or(position, |(_, began, _)| began);
        if before == Some((id, began, answered)) {
            return Ok(());
        }
        self.0.insert(view, (id, began, answered));
        if let Some((earlier, (other, _, most))) = self.0.range(..view).find(|(_, (_, _, most))| *most > began) {
            let message = format!(
                "{id} begins view {view} with {began} operations, but {other} has answered {most} in view {earlier}"
            );
            return Err(Broken::new("lost", message).of(id).of(*other));
        }
        // An operation in flight when a later view began may still be answered, provided that view includes it.
        if let Some((later, (other, began, _))) = self.0.range(view + 1..).find(|(_, (_, began, _))| *began < answered)
        {
            let message = format!(
                "{id} answers operation {answered} in view {view}, but {other} began view {later} with {began}"
            );
            return Err(Broken::new("two-views", message).of(id).of(*other));
        }
        Ok(())
    }
}
