//! The last events of all nodes side by side, with one line per event and one column per node.
//!
//! A *step* is a trigger, its *root*, with all that a node did in response. A *row* is the index of an event, and a
//! *lane* that of a node or client. `scene.tells` says which kinds of state the nodes report.

use super::steps::{Steps, listed};
use super::{FEW_NODES, Row, Scene, phrases};
use crate::chronicle::{Chronicle, Event};
use crate::timeline::state::life::Life;
use crate::timeline::state::{DisplayStatus, NodeState, ReportedState, RoleName};
use checker::internal::sort;
use litemap::LiteMap;
use serde::Serialize;
use simulator::NodeId;
use simulator::internal::trace::events::TracedRole;
use std::collections::BTreeSet;

/// The marks and their meanings.
const MARKS: [(char, &str); 10] = [
    ('^', "role"),
    ('v', "vote"),
    ('+', "append"),
    ('-', "truncation"),
    ('=', "commit"),
    ('@', "snapshot"),
    ('~', "change of its data"),
    ('o', "start"),
    ('!', "failure"),
    ('*', "anything else"),
];

/// The last events of each node.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize)]
pub struct Columns {
    /// The node names, one per column. Of a large cluster, only the nodes that matter most.
    pub nodes: Vec<String>,
    /// The lines, oldest first.
    pub lines: Vec<Line>,
    /// The lines of the legend, covering only the symbols in use.
    pub legend: Vec<String>,
}

/// One step of one node.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Line {
    /// The event's sequence number.
    pub seq: u64,
    /// True time, in nanoseconds.
    pub t: u64,
    /// The index of the node's column.
    pub node: usize,
    /// The node's status, followed by a mark for each thing it did.
    pub cell: String,
    /// A description of the step.
    pub text: String,
}

/// Builds the columns from each node's `last` changes up to `focus`, and from the changes among the story's steps
/// (`told`).
pub(crate) fn columns(scene: &Scene<'_>, focus: Option<Row>, told: &[Row], last: usize) -> Columns {
    let timeline = scene.timeline;
    let shown = choose_nodes(scene, focus, told);
    let is_change = |row: Row| mark(&timeline.events[row], scene.tells).is_some();
    // Walk back from the focus until no node with a column is missing any of its last steps.
    let mut roots = BTreeSet::new();
    let mut missing = vec![0; scene.lives.len()];
    for node in &shown {
        missing[*node] = last;
    }
    for row in (0..focus.map_or(0, |row| row + 1)).rev() {
        if missing.iter().all(|count| *count == 0) {
            break;
        }
        let lane = timeline.lane_of(&timeline.events[row]);
        let Some(node) = lane.filter(|lane| *lane < missing.len()) else {
            continue;
        };
        if missing[node] > 0 && is_change(row) && roots.insert(scene.steps.root(row)) {
            missing[node] -= 1;
        }
    }
    for &root in told {
        let lane = timeline.lane_of(&timeline.events[root]);
        if lane.is_some_and(|lane| shown.contains(&lane)) && scene.steps.rows(root).any(is_change) {
            roots.insert(root);
        }
    }
    let letters = Letters::of(scene);
    let mut used = UsedSymbols::default();
    let mut lines = Vec::new();
    for root in roots {
        lines.extend(line(scene, &letters, &shown, root, &mut used));
    }
    Columns {
        nodes: shown.iter().map(|node| timeline.lanes[*node].to_string()).collect(),
        legend: legend(scene.tells, &used),
        lines,
    }
}

/// Returns the nodes that get a column. In a large cluster they are those that the verdict names, and then those that
/// act last in the story.
fn choose_nodes(scene: &Scene<'_>, focus: Option<Row>, told: &[Row]) -> Vec<usize> {
    const COLUMNS: usize = 5;
    let timeline = scene.timeline;
    let all = 0..scene.lives.len();
    if all.len() <= FEW_NODES {
        return all.collect();
    }
    let named = scene.violated.iter().flat_map(|violated| &violated.nodes);
    let named = named.filter_map(|node| timeline.lane(NodeId(u16::try_from(*node).ok()?).into()));
    let rows = focus.iter().chain(told.iter().rev());
    let acting = rows.filter_map(|row| timeline.lane_of(&timeline.events[*row]));
    let mut chosen = BTreeSet::new();
    for lane in named.chain(acting).chain(all.clone()) {
        if all.contains(&lane) && chosen.len() < COLUMNS {
            chosen.insert(lane);
        }
    }
    chosen.into_iter().collect()
}

/// The abbreviations for node statuses in cells.
struct Letters {
    /// The system's own role names, each with its shortest unique prefix.
    own: LiteMap<RoleName, String>,
}

/// The built-in statuses and their letters, in legend order.
const STATUSES: [(DisplayStatus, &str); 7] = [
    (DisplayStatus::Absent, "."),
    (DisplayStatus::Up, "u"),
    (DisplayStatus::Role(TracedRole::Follower), "f"),
    (DisplayStatus::Role(TracedRole::PreCandidate), "p"),
    (DisplayStatus::Role(TracedRole::Candidate), "c"),
    (DisplayStatus::Role(TracedRole::Leader), "L"),
    (DisplayStatus::Crashed, "x"),
];
const PAUSED: &str = "z";

impl Letters {
    /// Abbreviates each of the system's own role names. That of a leading role is in capitals.
    fn of(scene: &Scene<'_>) -> Self {
        let mut leads: LiteMap<RoleName, bool> = LiteMap::new();
        for own in scene.lives.iter().flat_map(Life::own_roles) {
            *leads.entry(own.word).or_default() |= own.primary;
        }
        let mut reserved = vec![PAUSED];
        for (status, letter) in STATUSES {
            // The letters of the built-in roles are free if no node reports such a role.
            if scene.tells.roles || !matches!(status, DisplayStatus::Role(_)) {
                reserved.push(letter);
            }
        }
        let mut own = LiteMap::new();
        for (&role, &is_leading) in &leads {
            let is_free = |prefix: &&str| {
                let mut others = leads.keys().filter(|other| **other != role);
                !reserved.iter().any(|letter| letter.eq_ignore_ascii_case(prefix))
                    && !others.any(|other| other.as_str().to_lowercase().starts_with(*prefix))
            };
            let name = role.as_str().to_lowercase();
            let mut prefixes = name.char_indices().map(|(at, c)| &name[..at + c.len_utf8()]);
            let short = prefixes.find(is_free).unwrap_or(&name);
            own.insert(role, if is_leading { short.to_uppercase() } else { short.into() });
        }
        Self { own }
    }

    /// Returns the abbreviation for a node's state, and its meaning.
    fn of_state(&self, state: &NodeState) -> (String, String) {
        let stand = STATUSES.iter().find(|(stand, _)| *stand == state.stand);
        match state.own {
            _ if state.paused => (PAUSED.to_owned(), "paused".to_owned()),
            Some(own) => (
                self.own.get(&own.word).cloned().unwrap_or_default(),
                own.word.as_str().to_owned(),
            ),
            None => (
                stand.map_or("?", |(_, letter)| letter).to_owned(),
                state.stand.name().to_owned(),
            ),
        }
    }
}

/// The symbols that the legend has to explain.
#[derive(Default)]
struct UsedSymbols {
    /// Each abbreviation of a status, with its meaning. Both lists have repetitions.
    statuses: Vec<(String, String)>,
    marks: Vec<char>,
}

/// Returns a two-line legend of the letters and marks in use.
fn legend(tells: ReportedState, used: &UsedSymbols) -> Vec<String> {
    let mut statuses = sort::distinct(used.statuses.iter().filter(|(_, about)| !about.is_empty()));
    // The built-in statuses come first, then the system's own, and a pause last.
    sort::by_any_key(&mut statuses, |(letter, _)| {
        let built_in = STATUSES.iter().position(|(_, other)| other == letter);
        let rank = built_in.unwrap_or(STATUSES.len() + usize::from(letter == PAUSED));
        (rank, letter.to_lowercase())
    });
    // A cell has Raft's term, unless the system has its own names for roles (`words`).
    let number = match tells {
        ReportedState {
            roles: true,
            words: false,
            ..
        } => "; the number is the term",
        ReportedState { epochs: true, .. } => "; the number is the epoch",
        _ => "",
    };
    let statuses: Vec<String> = statuses
        .iter()
        .map(|(letter, about)| format!("{letter} {about}"))
        .collect();
    let marks = MARKS.iter().filter(|(mark, _)| used.marks.contains(mark));
    let marks = marks.map(|(mark, about)| match mark {
        '^' if !tells.roles => format!("{mark} state"),
        _ => format!("{mark} {about}"),
    });
    let marks: Vec<String> = marks.collect();
    let lines = [format!("{}{number}", statuses.join("   ")), marks.join("   ")];
    lines
        .into_iter()
        .filter(|line| !statuses.is_empty() && !line.is_empty())
        .collect()
}

/// Returns the steps that changed a node, and the faults.
pub(crate) fn changes(timeline: &Chronicle, steps: &Steps<'_>) -> BTreeSet<Row> {
    let tells = ReportedState::detect(timeline);
    let changing = timeline.events.iter().enumerate().filter(|(_, event)| {
        mark(event, tells).is_some() || matches!(&*event.kind, "cut" | "mend" | "impair-links" | "restore")
    });
    changing.map(|(row, _)| steps.root(row)).collect()
}

/// Builds the line of the step at `root`, with a cell such as `L3+=`, and adds the cell's symbols to `used`.
fn line(scene: &Scene<'_>, letters: &Letters, shown: &[usize], root: Row, used: &mut UsedSymbols) -> Option<Line> {
    let timeline = scene.timeline;
    let node = timeline.lane_of(&timeline.events[root])?;
    let rows: Vec<Row> = scene.steps.rows(root).collect();
    // The cell has the state after the step. A violation is the checker's note on it, not something the node did.
    let last = rows.iter().rev().find(|row| timeline.events[**row].kind != "violation");
    let state = scene.state(node, last.copied().unwrap_or(root));
    let (letter, meaning) = letters.of_state(&state);
    used.statuses.push((letter.clone(), meaning));
    let number = match state.own {
        Some(own) if scene.tells.epochs => own.epoch.to_string(),
        None if scene.tells.roles => state.term.to_string(),
        _ => String::new(),
    };
    let events = rows.iter().map(|row| &timeline.events[*row]);
    let mut marks = sort::distinct(events.filter_map(|event| mark(event, scene.tells)));
    if marks.is_empty() {
        marks.push('*');
    }
    used.marks.extend(&marks);
    let sentence = scene.steps.sentence(root);
    // There is little room beside the columns, and the effect is more informative than the cause.
    let effects = scene.steps.effects(root);
    let text = if effects.is_empty() {
        scene
            .steps
            .describe_changes(root)
            .unwrap_or_else(|| sentence.to_string())
    } else {
        listed(&effects)
    };
    Some(Line {
        seq: sentence.seq,
        t: sentence.t,
        node: shown.iter().position(|other| *other == node)?,
        cell: format!("{letter}{number}{}", String::from_iter(marks)),
        text: phrases::plain(&text),
    })
}

/// Returns the mark for an event that changes a node.
fn mark(event: &Event, tells: ReportedState) -> Option<char> {
    Some(match &*event.kind {
        "role" | "stand" => '^',
        "vote" => 'v',
        "append" => '+',
        "truncate" => '-',
        "commit" => '=',
        "install" | "snapshot" => '@',
        "boot" | "restart" | "resume" => 'o',
        "violation" => '!',
        "crash" | "exit" | "pause" | "torn" | "lost" => '*',
        // An event that the system named itself.
        _ if event.is_own() && event.node.is_some() => '*',
        // The state of a replicated log changes with its commits, which have a mark already.
        _ if !tells.log && event.state_update().is_some_and(|update| !update.changes.is_empty()) => '~',
        _ => return None,
    })
}
