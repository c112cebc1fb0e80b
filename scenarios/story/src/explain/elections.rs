//! Explains why there is no leader: how each node campaigned and what the others answered.

use super::phrases::span;
use super::steps::listed;
use super::table::membership;
use super::{Row, Scene};
use crate::chronicle::Event;
use crate::timeline::state::{DisplayStatus, term_at};
use std::collections::{BTreeMap, BTreeSet};

/// Returns one sentence per running voter.
pub(crate) fn elections(scene: &Scene<'_>, focus: Row) -> Vec<String> {
    if !scene.tells.roles {
        return Vec::new();
    }
    let healed = scene.find_end_of_faults(focus);
    let since = healed.map_or("in the whole run", |_| "since the faults ended");
    let of = |node: usize| {
        let state = scene.state(node, focus);
        let is_voter = matches!(membership(scene.past(focus), node), "voter" | "outgoing voter");
        let stands =
            is_voter && !state.paused && !matches!(state.stand, DisplayStatus::Crashed | DisplayStatus::Absent);
        stands.then(|| of_node(scene, node, (healed.unwrap_or(0), focus), since))
    };
    (0..scene.lives.len()).filter_map(of).collect()
}

fn of_node(scene: &Scene<'_>, node: usize, (from, focus): (Row, Row), since: &str) -> String {
    let timeline = scene.timeline;
    let own = |event: &&Event| timeline.lane_of(event) == Some(node);
    let (mut rounds, mut asked, mut answers) = (BTreeSet::new(), BTreeSet::new(), BTreeMap::new());
    for event in timeline.events[from..=focus].iter().filter(own) {
        let sort = event.fields.text("type").unwrap_or_default();
        match (&*event.kind, &*sort) {
            ("send", "pre-vote" | "request-vote") => {
                rounds.insert(event.t);
                asked.extend(timeline.peer_of(event));
            }
            ("deliver", "pre-vote-reply" | "vote-reply") => {
                let message = event.fields.get("message");
                let granted = message.and_then(|message| message["body"]["granted"].as_bool());
                answers.extend(timeline.peer_of(event).zip(granted));
            }
            _ => {}
        }
    }
    let name = timeline.lanes[node].to_string();
    let times = match rounds.len() {
        0 => {
            return format!(
                "{name} has asked nobody for a vote {since}; {}",
                silence(scene, node, (from, focus))
            );
        }
        1 => "once".to_owned(),
        times => format!("{times} times"),
    };
    let names = |which: &dyn Fn(usize) -> bool| -> Vec<String> {
        let those = asked.iter().copied().filter(|voter| which(*voter));
        those.map(|voter| timeline.lanes[voter].to_string()).collect()
    };
    let is_ahead = |voter: usize| last(scene, voter, focus) > last(scene, node, focus);
    let granted = names(&|voter| answers.get(&voter) == Some(&true));
    let ahead = names(&|voter| answers.get(&voter) == Some(&false) && is_ahead(voter));
    let refused = names(&|voter| answers.get(&voter) == Some(&false) && !is_ahead(voter));
    let silent = names(&|voter| !answers.contains_key(&voter));
    let said = [
        (granted, "agreed", ""),
        (ahead, "refused", ", having a more up-to-date log"),
        (refused, "refused", ", without having a more up-to-date log"),
        (silent, "did not answer", ""),
    ];
    let said = said.into_iter().filter(|(names, ..)| !names.is_empty());
    let said: Vec<String> = said
        .map(|(names, did, why)| format!("{} {did}{why}", listed(&names)))
        .collect();
    let gaps = || rounds.iter().zip(rounds.iter().skip(1)).map(|(one, next)| next - one);
    let pace = match (gaps().min().map(span), gaps().max().map(span)) {
        (Some(least), Some(most)) if least != most => format!(", {least} to {most} apart"),
        (Some(gap), _) if rounds.len() > 2 => format!(", always {gap} apart"),
        _ => String::new(),
    };
    format!(
        "{name} has campaigned {times} {since}{pace}; most recently, {}",
        said.join("; ")
    )
}

/// Returns the term and index of a node's last entry, which voters use to compare logs.
pub(crate) fn last(scene: &Scene<'_>, node: usize, focus: Row) -> (u64, u64) {
    let index = scene.state(node, focus).last;
    let term = scene.lives[node].log_at(focus).and_then(|log| term_at(&log, index));
    (term.unwrap_or(0), index)
}

/// Describes the longest gap between messages to a node. A node that is never idle for an election timeout does not
/// campaign.
fn silence(scene: &Scene<'_>, node: usize, (from, focus): (Row, Row)) -> String {
    let events = &scene.timeline.events[from..=focus];
    let reaches =
        |event: &&Event| matches!(&*event.kind, "deliver" | "request") && scene.timeline.lane_of(event) == Some(node);
    let arrivals: Vec<u64> = events.iter().filter(reaches).map(|event| event.t).collect();
    if arrivals.is_empty() {
        return "no message has reached it".to_owned();
    }
    let count = arrivals.len();
    let (begun, end) = (scene.timeline.events[from].t, scene.timeline.events[focus].t);
    let moments: Vec<u64> = std::iter::once(begun).chain(arrivals).chain([end]).collect();
    let longest = moments.windows(2).map(|pair| pair[1].saturating_sub(pair[0])).max();
    let requests = events
        .iter()
        .filter(reaches)
        .filter(|event| event.kind == "request")
        .count();
    format!(
        "it never went without a message for more than {} ({requests} of {count} came from clients)",
        span(longest.unwrap_or(0))
    )
}
