//! The last events of all nodes side by side, with one line per event and one column per node.

use super::phrases;
use super::steps::{Steps, listed};
use super::{FEW_NODES, Row, Scene};
use crate::chronicle::{Chronicle, Event};
use crate::timeline::life::Life;
use crate::timeline::state::{DisplayStatus, NodeState, ReportedState, RoleName};
use checker::sort;
use serde::Serialize;
use simulator::NodeId;
use simulator::trace::events::TracedRole;
use std::collections::{BTreeMap, BTreeSet};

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

/// Builds the columns up to `focus` from each node's last state changes and the node steps in the story.
pub(crate) fn columns(scene: &Scene<'_>, focus: Option<Row>, told: &[Row], last: usize) -> Columns {
    let timeline = scene.timeline;
    let nodes = scene.lives.len();
    let shown = choose_nodes(scene, focus, told);
    let mut chosen: BTreeSet<Row> = told
        .iter()
        .copied()
        .filter(|row| {
            timeline
                .lane_of(&timeline.events[*row])
                .is_some_and(|lane| shown.contains(&lane))
        })
        .filter(|root| {
            scene
                .steps
                .rows(*root)
                .any(|row| mark(&timeline.events[row], scene.tells).is_some())
        })
        .collect();
    let mut missing = vec![0; nodes];
    for node in &shown {
        missing[*node] = last;
    }
    let mut seen = BTreeSet::new();
    let until = focus.map_or(0, |row| row + 1);
    for row in (0..until).rev() {
        if missing.iter().all(|count| *count == 0) {
            break;
        }
        let Some(node) = timeline.lane_of(&timeline.events[row]).filter(|lane| *lane < nodes) else {
            continue;
        };
        let root = scene.steps.root(row);
        if missing[node] > 0 && mark(&timeline.events[row], scene.tells).is_some() && seen.insert(root) {
            chosen.insert(root);
            missing[node] -= 1;
        }
    }
    let letters = Letters::of(scene);
    let mut used = BTreeSet::new();
    let cells = chosen
        .into_iter()
        .filter_map(|root| line(scene, &letters, &shown, root, &mut used));
    let lines: Vec<Line> = cells.collect();
    Columns {
        nodes: shown.iter().map(|node| timeline.lanes[*node].to_string()).collect(),
        legend: legend(scene.tells, &letters, &used),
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
    own: BTreeMap<RoleName, String>,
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
    fn of(scene: &Scene<'_>) -> Self {
        let mut words: BTreeMap<RoleName, bool> = BTreeMap::new();
        for own in scene.lives.iter().flat_map(Life::own_roles) {
            *words.entry(own.word).or_default() |= own.primary;
        }
        let of = |(word, leads): (&RoleName, &bool)| {
            let text = word.as_str().to_lowercase();
            let is_taken = |beginning: &str| {
                let others = words.keys().filter(|other| *other != word);
                // The letters of the built-in roles are free if no node reports such a role.
                let of_roles = |status| matches!(status, DisplayStatus::Role(_));
                let reserved = STATUSES
                    .iter()
                    .filter(|(stand, _)| scene.tells.roles || !of_roles(*stand));
                let mut reserved = reserved.map(|(_, letter)| *letter).chain([PAUSED]);
                reserved.any(|letter| letter.eq_ignore_ascii_case(beginning))
                    || others
                        .map(|other| other.as_str().to_lowercase())
                        .any(|other| other.starts_with(beginning))
            };
            let ends = text.char_indices().map(|(at, c)| at + c.len_utf8());
            let beginning = ends.map(|end| &text[..end]).find(|beginning| !is_taken(beginning));
            let mut beginning = beginning.unwrap_or(&text).to_owned();
            if *leads {
                beginning = beginning.to_uppercase();
            }
            (*word, beginning)
        };
        Self {
            own: words.iter().map(of).collect(),
        }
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

    /// Returns a letter's position in the legend: built-in statuses first, then the system's own.
    fn place(&self, letter: &str) -> usize {
        let place = STATUSES.iter().position(|(_, of)| *of == letter);
        place.unwrap_or(STATUSES.len() + usize::from(letter == PAUSED))
    }
}

/// Returns a two-line legend of the letters and marks in use.
fn legend(tells: ReportedState, letters: &Letters, used: &BTreeSet<(String, String)>) -> Vec<String> {
    let mut stands: Vec<&(String, String)> = used.iter().filter(|(_, about)| !about.is_empty()).collect();
    sort::by_any_key(&mut stands, |(letter, _)| {
        (letters.place(letter), letter.to_lowercase())
    });
    let number = match tells {
        ReportedState {
            roles: true,
            words: false,
            ..
        } => "; the number is the term",
        ReportedState { epochs: true, .. } => "; the number is the epoch",
        _ => "",
    };
    let stands: Vec<String> = stands
        .iter()
        .map(|(letter, about)| format!("{letter} {about}"))
        .collect();
    let marks = MARKS
        .iter()
        .filter(|(mark, _)| used.contains(&(mark.to_string(), String::new())));
    let marks = marks.map(|(mark, about)| match mark {
        '^' if !tells.roles => format!("{mark} state"),
        _ => format!("{mark} {about}"),
    });
    let marks: Vec<String> = marks.collect();
    let lines = [format!("{}{number}", stands.join("   ")), marks.join("   ")];
    lines
        .into_iter()
        .filter(|line| !stands.is_empty() && !line.is_empty())
        .collect()
}

/// Returns the steps that changed a node, and the faults.
pub(crate) fn changes(timeline: &Chronicle, steps: &Steps<'_>) -> BTreeSet<Row> {
    let (events, tells) = (timeline.events.iter().enumerate(), ReportedState::detect(timeline));
    let changing = events.filter(|(_, event)| {
        mark(event, tells).is_some() || matches!(&*event.kind, "cut" | "mend" | "impair-links" | "restore")
    });
    changing.map(|(row, _)| steps.root(row)).collect()
}

fn line(
    scene: &Scene<'_>,
    letters: &Letters,
    shown: &[usize],
    root: Row,
    used: &mut BTreeSet<(String, String)>,
) -> Option<Line> {
    let timeline = scene.timeline;
    let node = timeline.lane_of(&timeline.events[root])?;
    let rows: Vec<Row> = scene.steps.rows(root).collect();
    let last = rows.iter().rev().find(|row| timeline.events[**row].kind != "violation");
    let state = scene.state(node, last.copied().unwrap_or(root));
    let stand = letters.of_state(&state);
    let letter = stand.0.clone();
    used.insert(stand);
    let number = match state.own {
        Some(own) if scene.tells.epochs => own.epoch.to_string(),
        None if scene.tells.roles => state.term.to_string(),
        _ => String::new(),
    };
    let kinds: BTreeMap<char, ()> = rows
        .iter()
        .filter_map(|row| Some((mark(&timeline.events[*row], scene.tells)?, ())))
        .collect();
    let marks: String = kinds.keys().collect();
    let marks = if marks.is_empty() { "*".to_owned() } else { marks };
    // Marks are stored with an empty meaning, which is looked up in `MARKS` later.
    used.extend(marks.chars().map(|mark| (mark.to_string(), String::new())));
    let sentence = scene.steps.sentence(root);
    // There is little room beside the columns, and the effect is more informative than the cause.
    let effects = scene.steps.effects(root);
    let text = if effects.is_empty() {
        scene.steps.describe_changes(root).unwrap_or(sentence.text)
    } else {
        listed(&effects)
    };
    Some(Line {
        seq: sentence.seq,
        t: sentence.t,
        node: shown.iter().position(|other| *other == node)?,
        cell: format!("{letter}{number}{marks}"),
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
        _ if event.is_own() && event.node.is_some() => '*',
        // The state of a replicated log changes with its commits, which have a mark already.
        _ if !tells.log && event.state_update().is_some_and(|update| !update.changes.is_empty()) => '~',
        _ => return None,
    })
}
