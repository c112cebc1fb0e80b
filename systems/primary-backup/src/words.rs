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

/// What each view that has served has done.
#[derive(Clone, Debug, Default)]
pub(super) struct AnsweredIsKept(BTreeMap<ViewNumber, Served>);

#[derive(Clone, Copy, Debug)]
struct Served {
    primary: NodeId,
    /// The view's starting position, and the event in which it began.
    began: Position,
    began_in: u64,
    /// The last position that it answered, and the event in which it did.
    answered: Position,
    answered_in: u64,
}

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
        if before.is_some_and(|before| before.primary == id && before.answered == answered) {
            return Ok(());
        }
        let began = before.map_or(position, |before| before.began);
        let served = Served {
            primary: id,
            began,
            began_in: before.map_or(moment.event(), |before| before.began_in),
            answered,
            answered_in: moment.event(),
        };
        self.0.insert(view, served);
        if let Some((earlier, its)) = self.0.range(..view).find(|(_, its)| its.answered > began) {
            let deed = format!("{} has answered {} in view {earlier}", its.primary, its.answered);
            let message = format!("{id} begins view {view} with {began} operations, but {deed}");
            return Err(Broken::new("lost", message)
                .of(id)
                .of(its.primary)
                .witness(its.answered_in, deed));
        }
        // An operation in flight when a later view began may still be answered, provided that view includes it.
        if let Some((later, its)) = self.0.range(view + 1..).find(|(_, its)| its.began < answered) {
            let deed = format!("{} began view {later} with {}", its.primary, its.began);
            let message = format!("{id} answers operation {answered} in view {view}, but {deed}");
            return Err(Broken::new("two-views", message)
                .of(id)
                .of(its.primary)
                .witness(its.began_in, deed));
        }
        Ok(())
    }
}
