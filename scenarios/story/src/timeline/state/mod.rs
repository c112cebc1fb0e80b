//! Reconstructs each node's state over time: status, role, term, vote, configuration, commit and applied index, and log
//! terms. [`ReportedState`] says which of these a trace contains.
//!
//! This takes one pass over the events. [`Node::take`] uses only the node's own reports and the faults applied to it.
//! Unreported state stays unknown, and a message's arrival is never taken to mean that it was accepted.

mod inferred;
pub mod life;

use super::Row;
use crate::chronicle::{Chronicle, Event};
use life::Life;
use serde::Serialize;
use simulator::TraceEvent;
use simulator::internal::trace::events::{
    Append, Apply, Commit, Compact, Configured, Install, Recovered, RetainedLog, RoleChanged, Snapshot, StatusChanged,
    TermSpans, TracedRole, Truncate, Vote,
};
use simulator::trace::events::{LogMark, TypedEvent};

/// A node's lifecycle state or, if it reports one, its Raft role.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum DisplayStatus {
    /// Not started yet.
    #[default]
    Absent,
    /// Running, with no reported role.
    Up,
    /// Running in the role that it last reported.
    Role(TracedRole),
    /// Killed, or exited on its own.
    Crashed,
}

impl DisplayStatus {
    /// Returns the display name.
    pub fn name(self) -> &'static str {
        match self {
            Self::Absent => "absent",
            Self::Up => "up",
            Self::Role(TracedRole::Follower) => "follower",
            Self::Role(TracedRole::PreCandidate) => "pre-candidate",
            Self::Role(TracedRole::Candidate) => "candidate",
            Self::Role(TracedRole::Leader) => "leader",
            Self::Crashed => "crashed",
        }
    }
}

/// A system's own name for a role, truncated to [`RoleName::MAX`] bytes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct RoleName {
    bytes: [u8; Self::MAX],
    length: u8,
}

impl RoleName {
    /// The maximum length, in bytes.
    pub const MAX: usize = 30;

    /// Creates a name, sanitized so that it cannot move the cursor or change the text direction.
    pub fn new(text: &str) -> Self {
        let text = squall_base::plain::line(text);
        let cut = &text[..text.floor_char_boundary(Self::MAX)];
        let mut bytes = [0; Self::MAX];
        bytes[..cut.len()].copy_from_slice(cut.as_bytes());
        Self {
            bytes,
            length: cut.len() as u8,
        }
    }

    /// Returns the name as a string slice.
    pub fn as_str(&self) -> &str {
        str::from_utf8(&self.bytes[..self.length.into()]).unwrap_or_default()
    }
}

impl std::fmt::Display for RoleName {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.as_str())
    }
}

impl std::fmt::Debug for RoleName {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.as_str().fmt(f)
    }
}

/// A node's role in its system's own vocabulary.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct CustomRole {
    /// The role's name, such as `primary`.
    pub word: RoleName,
    /// The term, ballot or view.
    pub epoch: u64,
    /// Whether the role is a leading one.
    pub primary: bool,
}

/// A node's state from a given event onward.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct NodeState {
    /// The lifecycle state or Raft role.
    pub stand: DisplayStatus,
    /// The system-specific role, if the node reports one.
    pub own: Option<CustomRole>,
    /// Whether the node is paused.
    pub paused: bool,
    /// The current term.
    pub term: u64,
    /// The node it voted for in this term.
    pub vote: Option<u64>,
    /// The commit index.
    pub commit: u64,
    /// The index of the last applied entry.
    pub applied: u64,
    /// The index of the last log entry.
    pub last: u64,
    /// The index of the last entry covered by the snapshot.
    pub snapshot: u64,
}

impl NodeState {
    /// Sets the indices to those of a node that has just loaded the snapshot that ends at `index`.
    pub(super) fn reset_to_snapshot(&mut self, index: u64) {
        self.snapshot = index;
        self.commit = index;
        self.applied = index;
    }

    /// Returns the name of the node's status, preferring the system's own role name.
    pub fn name(&self) -> &str {
        self.own.as_ref().map_or(self.stand.name(), |own| own.word.as_str())
    }

    /// Returns the node's term, ballot or view, or 0 if the system has none.
    pub fn epoch(&self) -> u64 {
        self.own.map_or(self.term, |own| own.epoch)
    }

    /// Returns whether the node believes it is the leader.
    pub fn leads(&self) -> bool {
        self.own
            .map_or(self.stand == DisplayStatus::Role(TracedRole::Leader), |own| own.primary)
    }

    /// Returns whether the node is running.
    pub fn is_up(&self) -> bool {
        !matches!(self.stand, DisplayStatus::Absent | DisplayStatus::Crashed)
    }
}

/// The kinds of state that nodes report in a trace. Tools omit the others.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize)]
pub struct ReportedState {
    /// Roles, terms and votes.
    pub roles: bool,
    /// Log appends, commits and applies.
    pub log: bool,
    /// System-specific role names.
    pub words: bool,
    /// Epochs for those roles.
    pub epochs: bool,
    /// A system-specific role that marks a node as the leader.
    pub primaries: bool,
}

impl ReportedState {
    /// Detects which kinds of state the nodes report, from the kinds of their events.
    pub(crate) fn detect(chronicle: &Chronicle) -> Self {
        let mut reported = Self::default();
        for event in &chronicle.events {
            match &*event.kind {
                // The oldest format has no `recovered`. There, nodes with roles have logs too, even if these are still
                // empty.
                "role" if chronicle.header.is_first_schema() => {
                    reported.roles = true;
                    reported.log = true;
                }
                "role" | "vote" => reported.roles = true,
                "recovered" => {
                    reported.roles = true;
                    reported.log = true;
                }
                "append" | "truncate" | "compact" | "snapshot" | "install" | "commit" | "apply" => reported.log = true,
                // A node reports its role in the system's own words.
                "stand" => {
                    if let Some(status) = event.read::<StatusChanged>() {
                        reported.words |= status.word.is_some();
                        reported.epochs |= status.epoch > 0;
                        reported.primaries |= status.primary;
                    }
                }
                _ => {}
            }
        }
        reported
    }

    /// Returns the union of both sets.
    pub fn or(self, other: Self) -> Self {
        Self {
            roles: self.roles || other.roles,
            log: self.log || other.log,
            words: self.words || other.words,
            epochs: self.epochs || other.epochs,
            primaries: self.primaries || other.primaries,
        }
    }

    /// Returns whether nodes can report being the leader.
    pub fn leaders(self) -> bool {
        self.roles || self.primaries
    }
}

/// A node's active membership configuration.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ActiveMembers {
    /// The index of the entry or snapshot that defines the configuration.
    pub index: u64,
    /// The voters; while joint, the incoming ones.
    pub voters: Vec<u64>,
    /// While joint, the outgoing voters.
    pub outgoing: Vec<u64>,
    /// The nodes that receive the log but do not vote.
    pub learners: Vec<u64>,
}

impl From<Configured> for ActiveMembers {
    fn from(configured: Configured) -> Self {
        let Configured {
            index,
            voters,
            outgoing,
            learners,
        } = configured;
        Self {
            index,
            voters,
            outgoing,
            learners,
        }
    }
}

/// The maximum number of terms tracked per log.
const TERMS_MAX: usize = 500;

/// A node's state, reconstructed from the events so far.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Node {
    /// The status, term and indices.
    pub state: NodeState,
    /// The extent and terms of the log.
    pub log: RetainedLog,
    /// The active configuration.
    pub members: ActiveMembers,
}

impl Node {
    /// Applies the node's next event.
    pub fn take(&mut self, event: &TraceEvent) {
        let now = &mut self.state;
        match &*event.kind {
            // The node reports its recovered state in a separate event.
            "boot" | "restart" => {
                *self = Self {
                    state: NodeState {
                        stand: DisplayStatus::Up,
                        ..NodeState::default()
                    },
                    ..Self::default()
                };
            }
            "crash" | "exit" => {
                now.stand = DisplayStatus::Crashed;
                now.own = None;
                now.paused = false;
            }
            "pause" => now.paused = true,
            "resume" => now.paused = false,
            _ => self.apply_report(event),
        }
        self.state.last = self.log.last();
    }

    /// Applies an event in which the node reports a change of its own. Any other event is ignored.
    fn apply_report(&mut self, event: &TraceEvent) {
        let now = &mut self.state;
        let log = &mut self.log;
        if let Some(recovered) = Recovered::read(event) {
            *now = NodeState {
                // A node always restarts as a follower.
                stand: DisplayStatus::Role(TracedRole::Follower),
                term: recovered.term,
                vote: recovered.vote,
                commit: recovered.commit,
                applied: recovered.applied,
                snapshot: recovered.snapshot.index,
                ..*now
            };
            *log = sanitize(recovered.log);
        } else if let Some(RoleChanged { role, term }) = RoleChanged::read(event) {
            // A vote holds for one term.
            if term != now.term {
                now.vote = None;
            }
            now.stand = DisplayStatus::Role(role);
            now.term = term;
        } else if let Some(StatusChanged { word, epoch, primary }) = StatusChanged::read(event) {
            now.own = word.map(|word| CustomRole {
                word: RoleName::new(&word),
                epoch,
                primary,
            });
        } else if let Some(Vote { candidate, .. }) = Vote::read(event) {
            now.vote = candidate;
        } else if let Some(Append { was, terms, .. }) = Append::read(event) {
            append(log, was, terms);
        } else if let Some(Truncate { last, .. }) = Truncate::read(event) {
            truncate(log, last);
        } else if let Some(Compact { index, term }) = Compact::read(event) {
            compact(log, LogMark { index, term });
        } else if let Some(Snapshot { index, .. }) = Snapshot::read(event) {
            now.snapshot = index;
        } else if let Some(installed) = Install::read(event) {
            now.reset_to_snapshot(installed.index);
            *log = sanitize(installed.log);
        } else if let Some(Commit { index, .. }) = Commit::read(event) {
            now.commit = index;
        } else if let Some(Apply { index, .. }) = Apply::read(event) {
            now.applied = index;
        } else if let Some(configured) = Configured::read(event) {
            self.members = configured.into();
        }
    }
}

/// Returns whether an event is of one of the common kinds that never change a [`Node`], and so need not be unpacked.
fn is_traffic(event: &Event) -> bool {
    event.is_own()
        || matches!(
            &*event.kind,
            "send"
                | "deliver"
                | "request"
                | "response"
                | "drop"
                | "timer"
                | "write"
                | "squall:change"
                | "sync-start"
                | "sync"
        )
}

/// Adds `now` to a list of changes, unless it equals the last. An empty list stands for the default value.
fn note<T: Clone + PartialEq + Default>(noted: &mut Vec<(Row, T)>, row: Row, now: &T) {
    match noted.last() {
        Some((_, last)) if last == now => {}
        None if *now == T::default() => {}
        _ => noted.push((row, now.clone())),
    }
}

/// Returns the value that a list of changes gives for the moment just after `row`.
fn at<T>(noted: &[(Row, T)], row: Row) -> Option<&T> {
    let after = noted.partition_point(|(from, _)| *from <= row);
    after.checked_sub(1).map(|at| &noted[at].1)
}

/// Returns the term of the entry at `index`, if it is in the log or immediately precedes it.
pub fn term_at(log: &RetainedLog, index: u64) -> Option<u64> {
    // Entries count from 1, and those before the start have been compacted away.
    if index == 0 || index < log.start.index {
        return None;
    }
    if index == log.start.index {
        return Some(log.start.term);
    }
    let (term, _) = log.terms.iter().find(|(_, last)| index <= *last)?;
    Some(*term)
}

/// Appends entries after index `was`. Each span is a term with the index of its last entry, so after index 4,
/// `[(2, 5), (3, 7)]` adds entry 5 of term 2, and entries 6 and 7 of term 3.
fn append(log: &mut RetainedLog, was: u64, terms: TermSpans) {
    truncate(log, was);
    for (term, last) in terms {
        // A trace may be damaged, and the spans must stay sorted.
        if last <= log.last() {
            continue;
        }
        match log.terms.last_mut() {
            Some((last_term, end)) if *last_term == term => *end = last,
            _ => log.terms.push((term, last)),
        }
    }
    limit_terms(log);
}

/// Keeps the entries up to `last`.
fn truncate(log: &mut RetainedLog, last: u64) {
    if last >= log.last() {
        return;
    }
    // The span that contains `last` stays, and now ends there.
    let keep = log.terms.partition_point(|(_, end)| *end < last);
    log.terms.truncate(keep + 1);
    if let Some((_, end)) = log.terms.last_mut() {
        *end = last;
    }
    // The entries up to the start have been compacted away, so none is left.
    if last <= log.start.index {
        log.terms.clear();
    }
}

/// Keeps the entries after `start`.
fn compact(log: &mut RetainedLog, start: LogMark) {
    log.terms.retain(|(_, last)| *last > start.index);
    log.start = start;
}

/// Drops the oldest terms beyond `TERMS_MAX`. No real run has that many.
fn limit_terms(log: &mut RetainedLog) {
    while log.terms.len() > TERMS_MAX {
        let (term, index) = log.terms[0];
        compact(log, LogMark { index, term });
    }
}

/// Sanitizes a reported log, keeping only spans whose indices increase.
fn sanitize(reported: RetainedLog) -> RetainedLog {
    let mut log = RetainedLog {
        start: reported.start,
        terms: TermSpans::new(),
    };
    append(&mut log, reported.start.index, reported.terms);
    log
}

/// Replays each node's events and returns its state changes, indexed by lane: its position among the nodes.
pub fn list_lives(chronicle: &Chronicle) -> Vec<Life> {
    if chronicle.header.is_first_schema() {
        // The oldest format of traces reports less, so some of the state must be inferred.
        return inferred::lives(chronicle);
    }
    let mut lives = vec![Life::default(); chronicle.nodes()];
    let mut nodes = vec![Node::default(); lives.len()];
    for (row, event) in chronicle.events.iter().enumerate() {
        if is_traffic(event) {
            continue;
        }
        // The lanes beyond the nodes belong to clients.
        let Some(lane) = chronicle.lane_of(event).filter(|lane| *lane < lives.len()) else {
            continue;
        };
        nodes[lane].take(&event.restore());
        lives[lane].note(row, &nodes[lane]);
    }
    lives
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::traced;

    #[test]
    fn the_logs_of_a_run_that_passed_agree_as_far_as_they_are_committed() {
        let (trace, report) = traced("storm", 3, None);
        assert_eq!(report.failure, None);
        let lives = list_lives(&Chronicle::new(&trace));
        let last: Vec<(NodeState, RetainedLog)> = lives
            .iter()
            .map(|life| (life.state_at(Row::MAX), life.log_at(Row::MAX).expect("it has a log")))
            .collect();
        let highest = last.iter().map(|(state, _)| state.commit).max();
        assert_eq!(highest, Some(report.committed));
        assert!(
            last.iter()
                .any(|(state, _)| state.stand == DisplayStatus::Role(TracedRole::Leader)),
            "{last:?}"
        );
        for (state, log) in &last {
            assert_eq!(log.last(), state.last, "{state:?} {log:?}");
            for index in log.start.index.max(1)..=state.commit {
                for (_, other) in last.iter().filter(|(other, _)| other.commit >= index) {
                    let (own, others) = (term_at(log, index), term_at(other, index));
                    assert!(own == others || others.is_none(), "entry {index}\n{last:?}");
                }
            }
        }
    }

    fn log(start: (u64, u64), terms: &[(u64, u64)]) -> RetainedLog {
        let (term, index) = start;
        RetainedLog {
            start: LogMark { index, term },
            terms: terms.to_vec(),
        }
    }

    #[test]
    fn a_node_is_called_by_the_word_of_its_system_until_it_is_down() {
        let lines = [
            r#"{"seq":1,"t":0,"node":0,"kind":"boot"}"#,
            r#"{"seq":2,"t":1,"node":0,"kind":"stand","word":"primary","epoch":3,"primary":true}"#,
            r#"{"seq":3,"t":2,"node":0,"kind":"crash"}"#,
            r#"{"seq":4,"t":3,"node":0,"kind":"restart","cause":3}"#,
            r#"{"seq":5,"t":4,"node":0,"kind":"stand","word":"a word of a good many more bytes than one","epoch":4,"primary":false}"#,
            r#"{"seq":6,"t":5,"node":0,"kind":"stand","word":null,"epoch":0,"primary":false}"#,
        ];
        let trace = crate::tests::written(&lines, "pass");
        let timeline = Chronicle::new(&trace);
        let reported = ReportedState::detect(&timeline);
        assert!(
            !reported.roles && !reported.log && reported.words && reported.epochs && reported.primaries,
            "{reported:?}"
        );
        let life = &list_lives(&timeline)[0];
        let said = |row: Row| {
            let state = life.state_at(row);
            (state.name().to_owned(), state.leads(), state.epoch())
        };
        let words = |text: &str, leads, epoch| (text.to_owned(), leads, epoch);
        assert_eq!(said(0), words("up", false, 0));
        assert_eq!(said(1), words("primary", true, 3));
        assert_eq!(said(2), words("crashed", false, 0));
        assert_eq!(
            said(3),
            words("up", false, 0),
            "what it was before its crash it is no more"
        );
        assert_eq!(said(4), words("a word of a good many more byt", false, 4));
        assert_eq!(said(5), words("up", false, 0));
    }

    #[test]
    fn entries_are_added_removed_and_given_up_as_told() {
        let mut held = log((0, 0), &[(1, 3), (2, 7)]);
        truncate(&mut held, 9);
        assert_eq!(held.last(), 7, "there is nothing to remove");
        truncate(&mut held, 4);
        assert_eq!(held.terms, [(1, 3), (2, 4)]);
        append(&mut held, 4, vec![(2, 5), (3, 6)]);
        assert_eq!(held.terms, [(1, 3), (2, 5), (3, 6)]);
        compact(&mut held, LogMark { index: 3, term: 1 });
        assert_eq!(held, log((1, 3), &[(2, 5), (3, 6)]));
        let at = |index| term_at(&held, index);
        assert_eq!(
            [at(0), at(2), at(3), at(4), at(6), at(7)],
            [None, None, Some(1), Some(2), Some(3), None]
        );
        truncate(&mut held, 3);
        assert_eq!((held.terms.len(), held.last()), (0, 3));
        truncate(&mut held, 0);
        assert_eq!(held.last(), 3, "what a snapshot stands for is not removed");
    }

    #[test]
    fn what_makes_no_sense_is_taken_as_far_as_it_does() {
        let mut held = log((1, 5), &[]);
        append(&mut held, 2, vec![(3, 4), (3, 6), (2, 6), (2, u64::MAX)]);
        assert_eq!(held.terms, [(3, 6), (2, u64::MAX)]);
        for term in 0..2 * TERMS_MAX as u64 {
            append(&mut held, 5 + term, vec![(term, 6 + term)]);
        }
        assert_eq!(held.terms.len(), TERMS_MAX);
    }
}
