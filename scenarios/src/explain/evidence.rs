//! Evidence for a verdict outside the causal chain. A decisive event need not have caused anything: the leader's
//! message just before a vote was promised, a vote that was counted twice, or the last message before a silence.

use super::Scene;
use super::steps::is_from_leader;
use crate::timeline::Row;
use simulator::TraceEvent;

/// The maximum number of votes reported.
const VOTES_MAX: usize = 8;

/// Returns the events that decide the verdict, or none if the causal chain is enough for this property.
pub fn evidence(scene: &Scene<'_, '_>, focus: Row) -> Vec<Row> {
    let events = &scene.timeline.events[..focus];
    let Some(violated) = &scene.violated else {
        return Vec::new();
    };
    let node = scene.timeline.events[focus].node;
    let last = |fits: &dyn Fn(&TraceEvent) -> bool| events.iter().rposition(|event| fits(event));
    match &*violated.property {
        "no-disruption" => last(&|event| event.node == node && is_from_leader(event))
            .into_iter()
            .collect(),
        "heartbeat-pause" => {
            let others = violated
                .nodes
                .iter()
                .filter(|other| Some(**other) != node.map(u64::from));
            let heard = |other: &u64| last(&|event| event.node.map(u64::from) == Some(*other) && is_from_leader(event));
            others.filter_map(heard).collect()
        }
        "elected-by-quorum" => {
            let stands =
                |event: &TraceEvent| event.kind == "role" && event.fields.text("role").as_deref() == Some("candidate");
            let stood = last(&|event| event.node == node && stands(event));
            let since = stood.unwrap_or(focus);
            let is_vote = |row: &Row| events[*row].node == node && is_granted_vote(events[*row]);
            let votes = (since..focus).filter(is_vote).take(VOTES_MAX);
            stood.into_iter().chain(votes).collect()
        }
        _ => Vec::new(),
    }
}

/// Returns whether the event delivers a granted vote to a candidate.
fn is_granted_vote(event: &TraceEvent) -> bool {
    let granted = || {
        let body = event.fields.get("message")?.get("body")?;
        body.get("granted")?.as_bool()
    };
    event.kind == "deliver" && event.fields.text("type").as_deref() == Some("vote-reply") && granted() == Some(true)
}
