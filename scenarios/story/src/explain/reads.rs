//! What a read or a lease rested on. A leader numbers its heartbeat rounds, and each reply echoes that number.
//! `Past` is the trace up to the explained event, and lists events latest first, by their indices (*rows*). A *step* is
//! a trigger, its *root*, with all that a node did in response. `carried` reads a number from an event's message.

use super::past::{Evidence, Past};
use super::phrases::{ROUND, carried, is_message, span};
use super::steps::listed;
use crate::timeline::Row;
use checker::internal::sort;

/// Returns the event that reported a node's current lease, and the lease's end by the node's own clock.
pub(crate) fn lease(past: Past<'_>, node: usize) -> Option<(Row, u64)> {
    let row = past.since_start(node, &["lease"]).next()?;
    Some((row, past.event(row).fields.number("until")?))
}

/// Returns a node's first message of a round in its current term.
fn round_start(past: Past<'_>, node: usize, round: u64) -> Option<Row> {
    let term = past.state(node).term;
    let sends = past.since_start(node, &["send"]);
    let sends = sends.take_while(|row| past.until(*row).state(node).term == term);
    let requests = sends.filter(|row| is_leader_message(past, *row));
    requests
        .filter(|row| carried(past.event(*row), ROUND) == Some(round))
        .last()
}

fn is_leader_message(past: Past<'_>, row: Row) -> bool {
    is_message(past.event(row), &["heartbeat", "append-entries", "install-snapshot"])
}

/// Finds the reply on which a node got its lease, and the start of the round that the reply echoes.
pub(crate) fn lease_basis(past: Past<'_>, node: usize) -> Option<Evidence> {
    let (row, until) = lease(past, node)?;
    let reply = past.scene.steps.root(row);
    let round = carried(past.event(reply), ROUND)?;
    let start = round_start(past.until(reply), node, round)?;
    let mut remark = format!(
        "{} got its lease when {}'s reply to round {round} arrived, {} after it first sent that round",
        past.name(node),
        past.name(past.peer_of(reply)?),
        past.until(reply).age(start)
    );
    let lease_left_at = |row| until.checked_sub(past.until(row).local_time(node)?).map(span);
    if let (Some(from_start), Some(from_reply)) = (lease_left_at(start), lease_left_at(reply)) {
        remark +=
            &format!("; by its clock the lease ends {from_start} after the send and {from_reply} after the reply");
    }
    let events = [start, reply].into_iter().chain(past.scene.timeline.cause(reply));
    Some(Evidence::new(events, Some(remark)))
}

/// Returns whether an event sends a value to a client.
fn answers_read(past: Past<'_>, row: Row) -> bool {
    let message = past.event(row).fields.value("message").unwrap_or_default();
    past.is_answer(row) && (is_message(past.event(row), &["value"]) || message.pointer("/reply/value").is_some())
}

/// Describes what a node sent and received between a read's arrival and its answer in the explained step.
pub(crate) fn confirmation(past: Past<'_>, node: usize) -> Option<Evidence> {
    let steps = &past.scene.steps;
    let answer = steps
        .members(steps.root(past.focus))
        .find(|row| answers_read(past, *row))?;
    // A request and its answer have the same client and sequence number.
    let id = |row| (past.peer_of(row), carried(past.event(row), "/sequence"));
    let mut arrivals = past.since_start(node, &["request"]);
    let asked = arrivals.find(|row| id(*row) == id(answer))?;
    let sends = || past.latest(node, &["send"]).take_while(|row| *row > asked);
    let requests = sends().filter(|row| is_leader_message(past, *row));
    // A Raft library with other names for its messages shows no rounds, so a few types that it sent are named instead.
    let to_nodes = sends().filter(|row| !past.is_answer(*row));
    let types = sort::distinct(to_nodes.map(|row| past.name_kind(row)));
    let others: Vec<String> = types.into_iter().take(3).collect();
    let sent = match requests.filter_map(|row| carried(past.event(row), ROUND)).max() {
        Some(round) => format!("heartbeat round {round}"),
        None if others.is_empty() => "no heartbeat".to_owned(),
        None => listed(&others),
    };
    let was_heard = |peer: &usize| past.received(node, *peer).next() > Some(asked);
    let senders: Vec<String> = past.nodes().filter(was_heard).map(|peer| past.name(peer)).collect();
    let heard = match &senders[..] {
        [] => "no other node".to_owned(),
        names => listed(names),
    };
    let when = if steps.root(answer) == asked {
        "at once; in that step".to_owned()
    } else {
        format!("{} after it arrived; in between", past.age(asked))
    };
    let remark = format!(
        "{} answered {}'s read {when} it sent {sent} and heard from {heard}",
        past.name(node),
        past.name(past.peer_of(answer)?)
    );
    Some(Evidence::new([asked], Some(remark)))
}
