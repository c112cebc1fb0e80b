//! Explains why there is no leader: how each node campaigned and what the others answered.

use super::phrases::span;
use super::steps::listed;
use super::table::membership;
use super::{Row, Scene};
use crate::chronicle::Event;
use crate::timeline::state::term_at;
use std::collections::{BTreeMap, BTreeSet};

/// Returns one sentence per voter that runs at the event `focus`, or none if the nodes report no Raft roles.
pub(crate) fn elections(scene: &Scene<'_>, focus: Row) -> Vec<String> {
    if !scene.tells.roles {
        return Vec::new();
    }
    let healed = scene.find_end_of_faults(focus);
    let since = healed.map_or("in the whole run", |_| "since the faults ended");
    let mut sentences = Vec::new();
    for node in 0..scene.lives.len() {
        let state = scene.state(node, focus);
        let is_voter = matches!(membership(scene.past(focus), node), "voter" | "outgoing voter");
        if is_voter && state.is_up() && !state.paused {
            sentences.push(describe_campaigns(scene, node, healed.unwrap_or(0), focus, since));
        }
    }
    sentences
}

/// Says how often a node campaigned in the events `from..=focus`, which `since` names, and what each voter last
/// answered.
fn describe_campaigns(scene: &Scene<'_>, node: usize, from: Row, focus: Row, since: &str) -> String {
    let timeline = scene.timeline;
    let own = |event: &&Event| timeline.lane_of(event) == Some(node);
    // The requests of one campaign are sent at one instant, so a round is known by its time.
    let mut rounds = BTreeSet::new();
    let mut asked = BTreeSet::new();
    let mut answers = BTreeMap::new();
    for event in timeline.events[from..=focus].iter().filter(own) {
        let message_type = event.fields.text("type").unwrap_or_default();
        match (&*event.kind, &*message_type) {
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
            let silence = silence(scene, node, from, focus);
            return format!("{name} has asked nobody for a vote {since}; {silence}");
        }
        1 => "once".to_owned(),
        times => format!("{times} times"),
    };
    // The voters by their answer. The number puts the groups in order.
    let mut groups: BTreeMap<(u8, &str), Vec<String>> = BTreeMap::new();
    for voter in asked {
        let is_ahead = || last_entry(scene, voter, focus) > last_entry(scene, node, focus);
        let group = match answers.get(&voter) {
            Some(true) => (0, "agreed"),
            Some(false) if is_ahead() => (1, "refused, having a more up-to-date log"),
            Some(false) => (2, "refused, without having a more up-to-date log"),
            None => (3, "did not answer"),
        };
        groups.entry(group).or_default().push(timeline.lanes[voter].to_string());
    }
    let mut said = Vec::new();
    for ((_, answer), voters) in groups {
        said.push(format!("{} {answer}", listed(&voters)));
    }
    let gaps = || rounds.iter().zip(rounds.iter().skip(1)).map(|(one, next)| next - one);
    let pace = match (gaps().min().map(span), gaps().max().map(span)) {
        (Some(least), Some(most)) if least != most => format!(", {least} to {most} apart"),
        // "Always" takes at least two gaps.
        (Some(gap), _) if rounds.len() > 2 => format!(", always {gap} apart"),
        _ => String::new(),
    };
    format!(
        "{name} has campaigned {times} {since}{pace}; most recently, {}",
        said.join("; ")
    )
}

/// Returns the term and index of a node's last entry, which voters use to compare logs.
pub(crate) fn last_entry(scene: &Scene<'_>, node: usize, focus: Row) -> (u64, u64) {
    let index = scene.state(node, focus).last;
    let term = scene.lives[node].log_at(focus).and_then(|log| term_at(&log, index));
    (term.unwrap_or(0), index)
}

/// Describes the longest gap between messages to a node. A node that is never idle for an election timeout does not
/// campaign.
fn silence(scene: &Scene<'_>, node: usize, from: Row, focus: Row) -> String {
    let events = &scene.timeline.events[from..=focus];
    let is_here = |event: &&Event| scene.timeline.lane_of(event) == Some(node);
    let messages = events
        .iter()
        .filter(|event| matches!(&*event.kind, "deliver" | "request"));
    let arrivals: Vec<&Event> = messages.filter(is_here).collect();
    if arrivals.is_empty() {
        return "no message has reached it".to_owned();
    }
    let count = arrivals.len();
    let mut moments = vec![scene.timeline.events[from].t];
    moments.extend(arrivals.iter().map(|event| event.t));
    moments.push(scene.timeline.events[focus].t);
    let longest = moments.windows(2).map(|pair| pair[1].saturating_sub(pair[0])).max();
    let requests = arrivals.iter().filter(|event| event.kind == "request").count();
    format!(
        "it never went without a message for more than {} ({requests} of {count} came from clients)",
        span(longest.unwrap_or(0))
    )
}
