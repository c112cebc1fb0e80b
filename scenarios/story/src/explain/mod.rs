//! Explains a failure in prose: which nodes violated which property, how it happened, and what each node did last.
//!
//! This module builds the [`Explanation`] of a trace, in these stages:
//!
//! 1. `steps` groups the events into steps, each a trigger with all that a node did in response. `past` queries them.
//! 2. `witnesses` finds the steps that contradict each other.
//! 3. `narrative` ranks them and their past (`causes`, by `novelty` and `takeovers`), the faults (`disturbances`), the
//!    way of the values at fault (`trails`), what repeats in a stall (`standstill`), and the `elections` of rival
//!    leaders.
//!    For the real `servers` of a system file, the ranked facts rest instead on what those have sent and `printed`.
//! 4. `length` keeps the facts of the `selection` that fit, and `telling` makes sentences of them. `sentences`,
//!    `phrases` and `reported` have the words for a whole step.
//! 5. `table`, `remarks` and `columns` show the nodes.
//!
//! None of that knows a protocol. If the nodes report a replicated log, the `ingredients` of the violated property add
//! `evidence` in Raft's terms.
//!
//! A step shows up to two lines of your own state and three log records. A lost write has the path that its file has
//! after the crash, and creating a file counts as a write of one byte.

mod causes;
mod changes;
mod columns;
mod disturbances;
mod elections;
mod evidence;
mod folded;
mod follow;
mod ingredients;
mod length;
mod named_faults;
mod narrative;
mod novelty;
mod origins;
mod past;
mod phrases;
mod printed;
mod progress;
mod reads;
mod remarks;
mod render;
mod reported;
mod selection;
mod sends;
mod sentence;
mod sentences;
mod servers;
mod standstill;
mod steps;
mod table;
mod takeovers;
mod telling;
mod trails;
mod witnesses;
mod word;

pub use changes::Change;
pub use columns::{Columns, Line};
pub use folded::fold_repeats;
pub use length::LINES;
pub use named_faults::{FaultSource, NamedFault};
pub use phrases::span;
pub use render::render_sentences;
pub use reported::{Reported, ReportedEvent, ReportedStep};
pub use sentence::Sentence;
pub use table::IngredientColumn;
pub use witnesses::Witness;

use crate::chronicle::Chronicle;
use crate::chronicle::verdict::is_liveness;
use crate::timeline::Row;
use crate::timeline::operations::{self, Operations, RefusalRole};
use crate::timeline::state::life::Life;
use crate::timeline::state::{self, NodeState, ReportedState};
use checker::properties::PROPERTIES;
use past::Past;
use serde::Serialize;
use simulator::internal::trace::events::Violated;
use squall_base::names;
use steps::Steps;
use witnesses::Witnesses;

/// The most nodes that an explanation tells of one by one.
pub const FEW_NODES: usize = 10;

/// Selects what to explain in a trace.
#[derive(Clone, Copy, Debug)]
pub struct Question {
    /// The sequence number of the event to explain. Defaults to the failure.
    pub at: Option<u64>,
    /// The number of recent events per node to show in the columns.
    pub last: usize,
}

/// The trace has no event with the requested sequence number.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("the trace has no event {seq}: its events are numbered {first} to {last}")]
pub struct NoSuchEvent {
    /// The requested sequence number.
    pub seq: u64,
    /// The lowest sequence number in the trace.
    pub first: u64,
    /// The highest sequence number in the trace.
    pub last: u64,
}

/// The output of `squall explain`: a prose account of a trace.
#[derive(Clone, Debug, Serialize)]
pub struct Explanation {
    /// `squall-explain/1`.
    pub schema: &'static str,
    /// `pass`, the signature of the failure, or `cut-short`.
    pub verdict: String,
    /// A sentence saying where the trace ends, if it is truncated.
    pub cut_short: Option<String>,
    /// The scenario's name.
    pub scenario: String,
    /// The seed, as written in the trace header.
    pub seed: String,
    /// The digest of all events.
    pub digest: String,
    /// The violated property, or null if the run passed.
    pub property: Option<PropertyDescription>,
    /// The failure message, in a sentence or two.
    pub message: Option<String>,
    /// The violating event and the nodes, entries and operations involved, or null if the failure is not tied to an
    /// event.
    pub violation: Option<Violated>,
    /// For a client-visible failure, which operations contradict each other and why.
    pub operations: Option<String>,
    /// The planted bug that was enabled.
    pub bug: Option<String>,
    /// The event being explained, or null if the trace is empty.
    pub moment: Option<Sentence>,
    /// The kinds of state that the nodes report in this trace. The explanation omits the others.
    pub tells: ReportedState,
    /// Notable facts about that moment.
    pub remarks: Vec<String>,
    /// The state of every node at that moment.
    pub nodes: Vec<NodeSummary>,
    /// The state of every node that matters to the violated property, in the order of `nodes`.
    pub ingredients: Vec<IngredientColumn>,
    /// How it happened: the first cause, its consequences, and earlier state changes of the nodes involved.
    pub story: Vec<Sentence>,
    /// The number of steps that were selected for `story` and did not fit.
    pub story_left_out: usize,
    /// The causal chain alone, starting with the first cause.
    pub chain: Vec<Sentence>,
    /// The last events of each node.
    pub columns: Columns,
}

/// The name and description of a property.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct PropertyDescription {
    /// The name, as used in failure signatures.
    pub name: String,
    /// What the property guarantees.
    pub about: Option<&'static str>,
    /// The source that defines the property.
    pub source: Option<&'static str>,
}

/// A node at one moment.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct NodeSummary {
    /// The node's name, such as `n0`.
    pub node: String,
    /// The status: the system's own role name, a role such as `follower`, or `up`, `crashed` or `absent`.
    pub stand: String,
    /// Whether the node is paused.
    pub paused: bool,
    /// The term, ballot or view in which the node has that role, if the system reports one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub epoch: Option<u64>,
    /// The election state, if the system reports it.
    #[serde(flatten)]
    pub elected: Option<ElectionSummary>,
    /// The log state, if the system reports it.
    #[serde(flatten)]
    pub log: Option<LogSummary>,
}

/// A node's election state.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize)]
pub struct ElectionSummary {
    /// The current term.
    pub term: u64,
    /// The node it voted for in this term.
    pub vote: Option<u64>,
}

/// A node's log state.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize)]
pub struct LogSummary {
    /// The commit index.
    pub commit: u64,
    /// The index of the last applied entry.
    pub applied: u64,
    /// The index of the last log entry.
    pub last: u64,
    /// The most recent terms in the log, each as (term, first index, last index).
    #[serde(rename = "log")]
    pub spans: Vec<(u64, u64, u64)>,
}

/// Returns the explanation, and what the system itself reports.
fn tell(scene: &mut Scene<'_>, question: Question, lines: usize) -> Result<(Explanation, Reported), NoSuchEvent> {
    let timeline = scene.timeline;
    // The focus is the last event that the explanation covers. Only an empty trace has none.
    let focus = match question.at {
        // Include the event's immediate effects.
        Some(seq) => Some(scene.steps.end(scene.row_of(seq)?)),
        None => scene.focus(),
    };
    let Chronicle { header, footer, .. } = timeline;
    // A trace that is truncated after the violation still shows the verdict.
    let verdict = match &scene.violated {
        Some(violated) if footer.is_missing() => format!("{}/{}", violated.property, violated.rule),
        _ => footer.verdict.clone(),
    };
    let mut told = selection::Selection::default();
    let mut story = length::Story::default();
    let mut witnesses = Vec::new();
    let mut last_lines = Vec::new();
    if let Some(focus) = focus {
        let found = Witnesses::find(scene.past(focus));
        witnesses = found.list(scene.past(focus));
        if timeline.scenario.is_of_servers() {
            (told, last_lines) = servers::select(scene.past(focus), lines);
        } else {
            scene.steps.values_at_fault = trails::list_values(scene.past(focus), &found);
            // When a cluster fails to recover, the last event is no more to blame than any other.
            told = if question.at.is_none() && is_liveness(&verdict) {
                narrative::select_for_stall(scene.past(focus), &found)
            } else {
                narrative::select(scene.past(focus), &found)
            };
            told.leads.extend(printed::point_to_warnings(scene.past(focus)));
        }
        scene.steps.terse = length::list_terse(&told, lines);
        story = length::fit(scene.past(focus), &told, lines);
    }
    let explanation = Explanation {
        schema: "squall-explain/1",
        verdict: phrases::plain(&verdict),
        cut_short: timeline.cut_short(),
        scenario: phrases::plain(&header.scenario),
        seed: phrases::plain(&header.seed),
        digest: phrases::plain(&footer.digest),
        property: timeline.failed().then(|| property(&verdict)),
        message: scene.message(),
        violation: scene.violated.clone(),
        operations: scene.contradiction(),
        bug: scene.bug(),
        moment: focus.map(|row| scene.steps.sentence(scene.steps.root(row))),
        tells: scene.tells,
        remarks: focus.map(|row| remarks::remarks(scene, row, &told)).unwrap_or_default(),
        ingredients: focus.map(|row| table::columns(scene.past(row))).unwrap_or_default(),
        nodes: (0..scene.lives.len())
            .filter_map(|node| Some(scene.summarize_node(node, focus?)))
            .collect(),
        chain: focus
            .filter(|_| told.has_cause)
            .map(|row| scene.chain(row, false).0)
            .unwrap_or_default(),
        columns: columns::columns(scene, focus, &story.roots, question.last),
        story: story.sentences,
        story_left_out: story.left_out,
    };
    let reported = Reported {
        leads: told.leads,
        witnesses,
        last_lines,
        messages: story.messages,
        story_is_abridged: story.is_abridged,
        lines_allowed: lines,
        hint: reported::suggest_reports(timeline).filter(|_| !scene.tells.log),
        ..reported::collect(&scene.steps, &explanation)
    };
    Ok((explanation, reported))
}

impl Chronicle {
    /// Explains the trace, with a story of the default length.
    pub fn explain(&self, question: Question) -> Result<Explanation, NoSuchEvent> {
        Ok(tell(&mut Scene::new(self), question, LINES)?.0)
    }

    /// Explains the trace with a story of about `lines` lines, and also returns what the system itself reports.
    pub fn explain_within(&self, question: Question, lines: usize) -> Result<(Explanation, Reported), NoSuchEvent> {
        tell(&mut Scene::new(self), question, lines)
    }

    /// Returns an event's causal chain, first cause first, and whether earlier causes were omitted.
    pub fn why(&self, seq: u64) -> Result<(Vec<Sentence>, bool), NoSuchEvent> {
        let scene = Scene::new(self);
        Ok(scene.chain(scene.row_of(seq)?, true))
    }

    /// Returns the true time of the failure in nanoseconds, if the run failed.
    pub fn failed_at(&self) -> Option<u64> {
        let focus = Scene::new(self).focus().filter(|_| self.failed())?;
        Some(self.events[focus].t)
    }

    /// Describes one event, with its place.
    pub(crate) fn describe_event(&self, row: Row) -> String {
        format!(
            "{}: {}",
            phrases::at(&self.events[row]),
            phrases::trigger(self, row, &[])
        )
    }

    /// Describes the changes and faults in `(after, until]`, or every step there if there are none.
    pub fn between(&self, after: u64, until: u64) -> Vec<Sentence> {
        let steps = Steps::new(self);
        let inside = |row: &Row| (after.saturating_add(1)..=until).contains(&self.events[*row].t);
        let mut told: Vec<Row> = columns::changes(self, &steps).into_iter().filter(inside).collect();
        let faults = crate::timeline::faults::list_bands(self).into_iter();
        told.extend(faults.map(|band| steps.root(band.row)).filter(inside));
        told = checker::internal::sort::distinct(told.into_iter());
        if told.is_empty() {
            let begins = |row: &Row| self.events[*row].place().is_some() && steps.root(*row) == *row;
            told = (0..self.events.len()).filter(begins).filter(inside).collect();
        }
        steps.sentences(&told)
    }

    /// Describes the strike at `call` that was chosen at the time `chosen_at`.
    pub fn describe_strike(&self, call: &str, chosen_at: u64) -> Option<Sentence> {
        let steps = Steps::new(self);
        let is_of_call = |event: &crate::chronicle::Event| {
            event.kind == names::CALL_STRUCK && event.fields.text("call").is_some_and(|it| it == call)
        };
        let strikes =
            (0..self.events.len()).filter(|row| self.events[*row].t >= chosen_at && is_of_call(&self.events[*row]));
        // A strike at a request is chosen when that is sent, but may act only when it arrives or is answered. So the
        // strike at an earlier request may come first.
        let is_its_arrival = |root: Row| self.cause(root).is_some_and(|send| self.events[send].t == chosen_at);
        let roots = strikes.map(|row| steps.root(row));
        let root = roots.min_by_key(|root| !is_its_arrival(*root))?;
        steps.sentences(&[root]).pop()
    }
}

fn property(signature: &str) -> PropertyDescription {
    let name = signature.split('/').next().unwrap_or(signature);
    let known = PROPERTIES.iter().find(|property| property.name == name);
    let about = match name {
        names::LINEARIZABLE => Some("clients see what a single copy of the data would have shown them"),
        names::MUST_NOT_HAPPEN => Some("no situation that the scenario's `[expect] never` names is reached"),
        names::RECOVERS => Some("once no fault is active, the cluster serves every client within a bound"),
        names::PROGRESS => Some("writes succeed within a bound while clients can reach a healthy, connected majority"),
        names::CATCH_UP => Some("a follower catches up within a bound if its link can carry the load"),
        _ if names::is_conformance(name) => Some(
            "behaviour changed; this conformance check pins down one implementation, so the change need not be a bug",
        ),
        _ => known.map(|property| property.about),
    };
    PropertyDescription {
        name: phrases::plain(name),
        about,
        source: known.map(|property| property.source),
    }
}

/// Replaces control characters other than newlines with spaces.
fn printable(text: &str) -> String {
    text.chars()
        .map(|c| if c.is_control() && c != '\n' { ' ' } else { c })
        .collect()
}

/// A trace and the data derived from it.
#[derive(Debug)]
pub(crate) struct Scene<'t> {
    timeline: &'t Chronicle,
    steps: Steps<'t>,
    /// Each node's states over time.
    lives: Vec<Life>,
    /// Which kinds of state the nodes report.
    tells: ReportedState,
    operations: Operations,
    violated: Option<Violated>,
}

impl<'t> Scene<'t> {
    /// Returns the event at which the faults ended. A run without faults has a `heal` too, which is ignored.
    fn find_end_of_faults(&self, focus: Row) -> Option<Row> {
        let events = &self.timeline.events[..=focus];
        let healed = events.iter().rposition(|event| event.kind == "heal")?;
        let has_random_faults = events.iter().any(|event| matches!(&*event.kind, "drop" | "duplicate"));
        (has_random_faults || !crate::timeline::faults::list_bands(self.timeline).is_empty()).then_some(healed)
    }

    fn new(timeline: &'t Chronicle) -> Self {
        Self {
            timeline,
            steps: Steps::new(timeline),
            lives: state::list_lives(timeline),
            tells: ReportedState::detect(timeline),
            operations: operations::list_operations(timeline),
            violated: timeline.violated(),
        }
    }

    fn row_of(&self, seq: u64) -> Result<Row, NoSuchEvent> {
        let events = &self.timeline.events;
        let found = events.iter().position(|event| event.seq == seq);
        let numbers = || events.iter().map(|event| event.seq);
        found.ok_or_else(|| NoSuchEvent {
            seq,
            first: numbers().min().unwrap_or(0),
            last: numbers().max().unwrap_or(0),
        })
    }

    /// Returns the violating event, else the impossible response, else the last event.
    fn focus(&self) -> Option<Row> {
        let stuck = self.operations.list.iter().find(|one| one.part == RefusalRole::Stuck);
        // These are the notes of the checks, and nothing that happened in the run.
        let mut events = self.timeline.events.iter();
        let last = events.rposition(|event| !matches!(&*event.kind, "verdict" | "history" | "violation"));
        self.timeline.failing().or(stuck.and_then(|one| one.returned)).or(last)
    }

    /// Returns the failure message that the run recorded.
    fn message(&self) -> Option<String> {
        let mut events = self.timeline.events.iter();
        let noted = events.rfind(|event| matches!(&*event.kind, "violation" | "verdict"));
        let message = noted.and_then(|event| event.fields.text("message"));
        let refusal = self.operations.refusal.as_ref().map(|(sentence, _)| sentence);
        Some(printable(message.as_ref().or(refusal)?))
    }

    /// Returns the run's account of which operations contradict each other.
    fn contradiction(&self) -> Option<String> {
        if let Some((_, whole)) = &self.operations.refusal {
            return Some(printable(whole));
        }
        let verdict = self.timeline.events.iter().rfind(|event| event.kind == "verdict")?;
        let details = verdict.fields.text("details").filter(|text| !text.is_empty())?;
        Some(printable(&details))
    }

    fn bug(&self) -> Option<String> {
        let id = self.timeline.header.run.as_ref()?.get("bug")?.as_str()?;
        let about = names::describe_bug(id);
        Some(match about {
            Some(about) => format!("{}: {about}", phrases::plain(id)),
            None => phrases::plain(id),
        })
    }

    fn past(&self, focus: Row) -> Past<'_> {
        Past { scene: self, focus }
    }

    /// Returns a node's state just after an event.
    fn state(&self, node: usize, row: Row) -> NodeState {
        self.lives[node].state_at(row)
    }

    fn summarize_node(&self, node: usize, row: Row) -> NodeSummary {
        let state = self.state(node, row);
        // The oldest traces do not say what a node recovered, and it may not be what it held before its crash.
        let is_known = !crate::timeline::first_schema::is_unknown(self.timeline, node, row);
        let has_processes = self.timeline.scenario.is_of_servers();
        let ended = has_processes.then(|| servers::describe_ended(self.past(row), node));
        let stand = match ended.flatten() {
            // Another process may still give the node a role.
            Some(ended) if state.own.is_some() && state.name() != "up" => format!("{}, but {ended}", state.name()),
            Some(ended) => ended,
            None => state.name().to_owned(),
        };
        NodeSummary {
            node: self.timeline.lanes[node].to_string(),
            stand,
            paused: state.paused,
            epoch: state.own.filter(|_| self.tells.epochs).map(|own| own.epoch),
            elected: (self.tells.roles && is_known).then_some(ElectionSummary {
                term: state.term,
                vote: state.vote,
            }),
            log: (self.tells.log && is_known).then(|| LogSummary {
                commit: state.commit,
                applied: state.applied,
                last: state.last,
                spans: self.log(node, row),
            }),
        }
    }

    /// Returns the most recent terms in a node's log, each as (term, first index, last index).
    fn log(&self, node: usize, row: Row) -> Vec<(u64, u64, u64)> {
        const TERMS: usize = 3;
        let Some(log) = self.lives[node].log_at(row) else {
            return Vec::new();
        };
        let starts = std::iter::once(log.start.index).chain(log.terms.iter().map(|(_, last)| *last));
        let all = starts.zip(&log.terms);
        let all = all.map(|(before, (term, last))| (*term, before.saturating_add(1), *last));
        all.skip(log.terms.len().saturating_sub(TERMS)).collect()
    }

    fn chain(&self, row: Row, whole: bool) -> (Vec<Sentence>, bool) {
        let (roots, more) = self.steps.chain(row, whole);
        (self.steps.sentences(&roots), more)
    }
}
