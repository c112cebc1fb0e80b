//! Heartbeats may back off but never stop. An active leader never leaves a member without a message for so long that it
//! could presume the leader dead (Raft §5.2), however long that member has been unresponsive. A responsive member gets
//! a message in every heartbeat interval.
//!
//! Checked whenever the leader acts, on its own clock: a stalled process cannot send, but must send anything overdue
//! once it runs again. The bounds allow for a leader that reads its clock once per interval, and that skips a heartbeat
//! within a quarter interval of another message.

use super::ghost::Ghost;
use super::violation::{PropertyResult, Step, span};
use super::{PropertyInfo, Timing};

pub const INFO: PropertyInfo = PropertyInfo {
    name: "heartbeat-pause",
    about: "an active leader sends each member a message at least once per election timeout, and within two heartbeat \
            intervals of that member's reply",
    source: "Raft section 5.2; thesis section 3.4; exponential back-off with a cap",
};

/// Checks a leader that has just acted and last sent to `member` `silence` ns ago. If the member has replied since,
/// `answered` says how many ns ago.
pub fn silent(
    ghost: &Ghost,
    step: Step,
    timing: Option<Timing>,
    member: u32,
    silence: u64,
    answered: Option<u64>,
) -> PropertyResult {
    let Some(timing) = timing.filter(|_| ghost.node(step.node).leads_now()) else {
        return Ok(());
    };
    let two = timing.heartbeat_interval.saturating_mul(2);
    let (longest, usual) = (
        timing.election_timeout_min.max(two),
        two - timing.heartbeat_interval / 4,
    );
    let (rule, bound, since, cause) = if silence >= longest {
        ("silent-for-an-election-timeout", longest, silence, "")
    } else if let Some(answered) = answered.filter(|answered| *answered >= usual) {
        (
            "back-off-from-one-that-answers",
            usual,
            answered,
            " since its last reply",
        )
    } else {
        return Ok(());
    };
    let message = format!(
        "n{}, an active leader, has sent n{member} nothing for {}{cause}; the pause must be shorter than {}.",
        step.node,
        span(since),
        span(bound)
    );
    Err(step
        .broken(INFO.name, rule, message)
        .in_term(ghost.node(step.node).term)
        .with_nodes([member]))
}
