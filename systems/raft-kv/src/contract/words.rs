//! The core's values in English, for the messages of breaches. Nothing here runs until a clause is broken.

use raft_core::{Body, Configuration, EntryId, Members, NodeId, Outcome, Refusal, RequestStamp, Role};
use simulator::Duration;

/// A value that can stand in a sentence, as a noun phrase.
pub trait Words {
    fn words(&self) -> String;
}

impl<T: Words + ?Sized> Words for &T {
    fn words(&self) -> String {
        T::words(self)
    }
}

impl<T: Words> Words for Option<T> {
    fn words(&self) -> String {
        self.as_slice().words()
    }
}

impl<T: Words> Words for [T] {
    fn words(&self) -> String {
        let all: Vec<String> = self.iter().map(T::words).collect();
        match &all[..] {
            [] => "nothing".to_owned(),
            [one] => one.clone(),
            [others @ .., last] => format!("{} and {last}", others.join(", ")),
        }
    }
}

impl Words for NodeId {
    fn words(&self) -> String {
        self.to_string()
    }
}

impl Words for EntryId {
    fn words(&self) -> String {
        match self.index {
            0 => "the start of the log".to_owned(),
            index => format!("entry {index} of term {}", self.term),
        }
    }
}

impl Words for Role {
    fn words(&self) -> String {
        let role = match self {
            Self::Follower => "a follower",
            Self::PreCandidate => "a pre-candidate",
            Self::Candidate => "a candidate",
            Self::Leader => "the leader",
        };
        role.to_owned()
    }
}

impl Words for Members {
    fn words(&self) -> String {
        group("voter", &self.voters) + &mention("with", "learner", &self.learners)
    }
}

impl Words for Configuration {
    fn words(&self) -> String {
        group("voter", &self.voters)
            + &mention("jointly with", "old voter", &self.outgoing)
            + &mention("with", "learner", &self.learners)
            + &mention("with", "future learner", &self.learners_next)
    }
}

impl Words for Outcome {
    fn words(&self) -> String {
        match *self {
            Self::Committed { index, term } => format!("\"committed as {}\"", EntryId { term, index }.words()),
            Self::Readable { index } => format!("\"readable at entry {index}\""),
            Self::Transferred => "\"transferred\"".to_owned(),
            Self::Refused(refusal) => refusal.words(),
            Self::Unknown => "\"outcome unknown\"".to_owned(),
        }
    }
}

impl Words for Refusal {
    fn words(&self) -> String {
        let reason = match self {
            Self::NotLeader { leader: Some(leader) } => &format!("{leader} is the leader"),
            Self::NotLeader { leader: None } => "no leader is known",
            Self::Transferring => "a leadership transfer is under way",
            Self::TooLarge => "the command is too large",
            Self::TooManyUncommitted => "too much is uncommitted",
            Self::TooManyUnapplied => "too much is unapplied",
            Self::NotReady => "the leader has committed nothing in its term",
            Self::ChangeInProgress => "another change is under way",
            Self::BadMembers => "the members are invalid",
            Self::NotCaughtUp => "a learner has not caught up",
            Self::BadTarget => "the target is the leader or no voter",
            Self::TransferTimedOut => "the transfer timed out",
            Self::NoAnswer => "the leader did not answer",
            Self::StorageFailed => "a write has failed",
        };
        format!("\"refused: {reason}\"")
    }
}

impl Words for Body {
    /// A reply has all its fields, since it may differ from the right one in any. A request has its kind and place.
    fn words(&self) -> String {
        let granted = |granted: bool| if granted { "granted" } else { "refused" };
        let aside =
            |stamp: RequestStamp, loss: &str| format!("(round {}, session {}{loss})", stamp.round, stamp.session);
        match *self {
            Self::PreVoteReply { granted: is } => format!("a {} pre-vote", granted(is)),
            Self::VoteReply { granted: is } => format!("a {} vote", granted(is)),
            Self::AppendAccepted {
                match_index,
                amnesia,
                stamp,
            } => {
                let aside = aside(stamp, if amnesia { ", with amnesia" } else { "" });
                format!("an acknowledgement up to entry {match_index} {aside}")
            }
            Self::AppendRejected {
                prev_index,
                hint,
                lost,
                stamp,
            } => {
                let aside = aside(stamp, if lost { ", after a loss of data" } else { "" });
                format!(
                    "a rejection at entry {prev_index} that points to {} {aside}",
                    hint.words()
                )
            }
            Self::SnapshotProgress { last, received, stamp } => {
                let (last, aside) = (last.words(), aside(stamp, ""));
                format!("a receipt for {received} bytes of the snapshot up to {last} {aside}")
            }
            Self::PreVote { .. } => "a pre-vote request".to_owned(),
            Self::RequestVote { .. } => "a vote request".to_owned(),
            Self::AppendEntries { prev, .. } => format!("an append after {}", prev.words()),
            Self::InstallSnapshot { last, offset, .. } => {
                format!("the chunk at byte {offset} of the snapshot up to {}", last.words())
            }
            Self::TimeoutNow => "an order to campaign".to_owned(),
            Self::ReadIndex { .. } => "a forwarded read".to_owned(),
            Self::ReadIndexReply { .. } => "the reply to a forwarded read".to_owned(),
        }
    }
}

/// Names nodes, or `nobody`.
pub fn name_nodes(nodes: impl IntoIterator<Item = NodeId>) -> String {
    let nodes: Vec<NodeId> = nodes.into_iter().collect();
    if nodes.is_empty() {
        "nobody".to_owned()
    } else {
        nodes.words()
    }
}

/// Says when a timer ends, seen from `now` on the same clock: `in 30ms`, `2ms ago` or `never`.
pub fn describe_deadline(deadline: Option<u64>, now: u64) -> String {
    match deadline {
        None | Some(u64::MAX) => "never".to_owned(),
        Some(deadline) if deadline < now => format!("{} ago", Duration(now - deadline)),
        Some(deadline) => format!("in {}", Duration(deadline - now)),
    }
}

fn group(role: &str, nodes: &[NodeId]) -> String {
    match nodes {
        [] => format!("no {role}s"),
        [one] => format!("the {role} {one}"),
        _ => format!("the {role}s {}", nodes.words()),
    }
}

/// Continues a phrase with a group of nodes, if it has any.
fn mention(link: &str, role: &str, nodes: &[NodeId]) -> String {
    match nodes {
        [] => String::new(),
        _ => format!(" {link} {}", group(role, nodes)),
    }
}
