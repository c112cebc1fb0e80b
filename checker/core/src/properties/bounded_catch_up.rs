//! A leader needs few messages to find where a member's log matches its own (Raft §5.3, backtracking by term).
//!
//! - The leader acts on a rejection by backing up past the entry that the member lacks.
//! - It backs up a whole term at a time. Between two advances of the match index, rejections move the next index to a
//!   new low at most once per term in either log above the match index, plus once for the end of the log.
//!
//! A leader that does neither still brings the member up to date, through timeouts or one entry at a time. The log
//! stays correct, but the member lags for a long time. Bounding the catch-up time after the faults end is left to the
//! driver of the run. The count resets when the member restarts, because its log may have become shorter.

use super::PropertyInfo;
use super::ghost::{Ghost, Log};
use super::names::counted;
use super::violation::{PropertyResult, Step};

pub const INFO: PropertyInfo = PropertyInfo {
    name: "bounded-catch-up",
    about: "a leader backs up when a member rejects an append, and skips a whole term per rejection until their logs \
            match",
    source: "Raft §5.3; openraft 50f7269d; ClickHouse NuRaft #657",
};

/// A rejected append that the leader has processed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AppendRejection {
    pub member: u32,
    pub acquaintance: u64,
    pub prev_index: u64,
    pub match_index: u64,
    pub next_index: u64,
}

/// Tracks how far each leader has backtracked for each member since the match index last advanced.
#[derive(Clone, Debug, Default, Hash)]
pub struct BoundedCatchUp {
    searches: Vec<Backtrack>,
}

#[derive(Clone, Copy, Debug, Hash)]
struct Backtrack {
    leader: u32,
    member: u32,
    term: u64,
    acquaintance: u64,
    match_index: u64,
    /// The lowest next index so far.
    lowest: u64,
    /// The number of times the next index reached a new low.
    moves: u64,
    moves_max: u64,
}

impl BoundedCatchUp {
    /// Resets the counts for a restarted node, whose log may now be shorter.
    pub fn restarted(&mut self, step: Step) {
        self.searches
            .retain(|search| search.member != step.node && search.leader != step.node);
    }

    /// Checks how the leader reacted to a member's rejection.
    pub fn refused(&mut self, ghost: &Ghost, step: Step, refused: AppendRejection) -> PropertyResult {
        let node = ghost.node(step.node);
        if !node.leads_now() {
            return Ok(());
        }
        let AppendRejection {
            member,
            prev_index,
            next_index,
            ..
        } = refused;
        let (rule, message) = if next_index > prev_index {
            let message = format!(
                "learnt that n{member} lacks entry {prev_index}, but would still send it entry {next_index} next."
            );
            ("refusal-unheeded", message)
        } else if let Some(search) = self.moved(ghost, step, refused) {
            let message = format!(
                "has gone back {} times, now to entry {next_index}, to find where the log of n{member} agrees with its \
                 own; the terms of the two logs after entry {} need at most {}.",
                search.moves,
                search.match_index,
                counted(search.moves_max, "step")
            );
            ("walks-back", message)
        } else {
            return Ok(());
        };
        let message = format!("n{}, leader of term {}, {message}", step.node, node.role_term);
        let violation = step.broken(INFO.name, rule, message);
        let violation = violation.in_term(node.role_term).at_index(prev_index);
        Err(violation.with_nodes([member]))
    }

    /// Records the rejection, and returns the search if it has now exceeded its bound.
    fn moved(&mut self, ghost: &Ghost, step: Step, refused: AppendRejection) -> Option<Backtrack> {
        let AppendRejection {
            member,
            acquaintance,
            match_index,
            next_index,
            ..
        } = refused;
        let term = ghost.node(step.node).role_term;
        let same = |search: &Backtrack| search.leader == step.node && search.member == member;
        let at = self.searches.iter().position(same);
        let goes_on = at.map(|at| self.searches[at]).filter(|search| {
            (search.term, search.acquaintance, search.match_index) == (term, acquaintance, match_index)
        });
        let search = match goes_on {
            Some(search) if next_index >= search.lowest => return None,
            Some(search) => Backtrack {
                lowest: next_index,
                moves: search.moves + 1,
                ..search
            },
            None => Backtrack {
                leader: step.node,
                member,
                term,
                acquaintance,
                match_index,
                lowest: next_index,
                moves: 1,
                moves_max: moves_max(ghost, step.node, member, match_index),
            },
        };
        match at {
            Some(at) => self.searches[at] = search,
            None => self.searches.push(search),
        }
        Some(search).filter(|search| search.moves > search.moves_max)
    }
}

/// Each rejection skips a term of either log, except that the first may only report where the member's log ends.
fn moves_max(ghost: &Ghost, leader: u32, member: u32, match_index: u64) -> u64 {
    let of = |node: u32| {
        let log = ghost.nodes().nth(node as usize).map(|(_, node)| &node.log);
        log.map_or(0, |log| terms_above(log, match_index))
    };
    of(leader) + of(member) + 1
}

/// Counts the terms of the entries after `index`.
fn terms_above(log: &Log, index: u64) -> u64 {
    let mut terms = 0;
    let mut last = None;
    for index in index + 1..=log.last() {
        let term = log.mark(index).map(|mark| mark.term);
        terms += u64::from(term != last);
        last = term;
    }
    terms
}
