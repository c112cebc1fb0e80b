//! The story of real servers: their operations, faults and roles, and their own rare lines between those.
//!
//! Their messages are bytes, so a chain of steps would say nothing. Instead, whatever can be told gets a rank by what
//! it is and by how far it lies from the failure, and the story has the best that fit.

use super::length::{Story, count_lines};
use super::past::Past;
use super::printed::{self, Printed};
use super::sentence::{LEADS, Sentence};
use super::steps::listed;
use super::{phrases, witnesses};
use crate::timeline::operations::{OperationStatus, TracedOperation};
use crate::timeline::{Row, faults, seconds};
use checker::sort;
use squall_base::names::{DISTURBANCE, FUNCTION_ENTERED};
use squall_base::text::counted;
use std::collections::BTreeMap;

/// The first rank of each sort of fact. Lower ranks are told first.
const WITNESS: u32 = 0;
const FAULT: u32 = 10;
const ROLE: u32 = 14;
const WARNING: u32 = 16;
const UNUSUAL: u32 = 26;
const DELAY: u32 = 30;
const OPERATION: u32 = 60;
/// From here on, facts are told only if the reader asks for a longer story.
const ROUTINE: u32 = 200;
/// Up to this many delays or operations are all told, since shrinking has left only those that matter.
const FEW: usize = 6;
/// How many of each node's last lines are shown.
const LAST_LINES: usize = 3;
/// For so many nanoseconds before a crash, a node's lines say what it was doing then.
const BEFORE_CRASH: u64 = 50_000_000;
/// The kinds of events that rank with faults.
const TROUBLES: [&str; 13] = [
    "sync-failed",
    "sync-lies",
    "rot",
    "misdirected",
    "unreadable",
    "squall:no-space",
    "process-ready",
    "process-killed",
    "process-ends",
    "process-restarts",
    "child-dies",
    "thread-held",
    "unsupported-call",
];

/// Something that can be told.
struct Fact {
    row: Row,
    rank: u32,
    words: Words,
}

enum Words {
    Deed(String),
    Line(String),
}

/// The story, and what is told beside it.
pub(crate) struct Account {
    pub story: Story,
    pub leads: Vec<String>,
    pub last_lines: Vec<Sentence>,
}

struct Teller<'s> {
    past: Past<'s>,
    /// The times of the operations that the failure is about, and its own.
    moments: Vec<u64>,
    facts: Vec<Fact>,
}

/// Tells what has led to the explained event, in about so many `lines`.
pub(crate) fn tell(past: Past<'_>, lines: usize) -> Account {
    let involved = if past.is_failure() {
        witnesses::list_operations(past)
    } else {
        Vec::new()
    };
    let mut teller = Teller {
        past,
        moments: find_moments(past, &involved),
        facts: Vec::new(),
    };
    let is_of_servers = true;
    let printed = printed::list(past, is_of_servers);
    teller.add_operations(&involved);
    teller.add_faults();
    teller.add_events();
    teller.add_lines(&printed);
    Account {
        leads: list_leads(past, &involved),
        last_lines: list_last_lines(past, &printed),
        story: teller.fit(lines),
    }
}

fn find_moments(past: Past<'_>, involved: &[&TracedOperation]) -> Vec<u64> {
    let healed = past.scene.find_end_of_faults(past.focus);
    let rows = involved.iter().map(|operation| operation.call).chain([past.focus]);
    // Whatever a last read shows, or keeps it from an answer, has happened under the faults.
    let mut rows: Vec<Row> = rows.filter(|row| healed.is_none_or(|healed| *row < healed)).collect();
    if rows.is_empty() {
        rows.extend(healed);
    }
    rows.iter().map(|row| past.event(*row).t).collect()
}

impl Teller<'_> {
    /// Adds the facts of one sort. The nearest to the failure gets the rank `first`, and each further one is `gap`
    /// behind. What follows a moment by a second counts as nearer than what precedes it by that.
    fn add_by_distance(&mut self, first: u32, gap: u32, mut facts: Vec<Fact>) {
        sort::by_any_key(&mut facts, |fact| self.measure_distance(fact.row));
        for (place, mut fact) in (0_u32..).zip(facts) {
            fact.rank += first + place.saturating_mul(gap).min(ROUTINE);
            self.facts.push(fact);
        }
    }

    fn measure_distance(&self, row: Row) -> u64 {
        let time = self.past.event(row).t;
        let distances = self.moments.iter().map(|moment| match time.checked_sub(*moment) {
            Some(after) => after,
            None => (moment - time).saturating_mul(2),
        });
        distances.min().unwrap_or(0)
    }

    fn add_operations(&mut self, involved: &[&TracedOperation]) {
        let past = self.past;
        let all = past.scene.operations.list.iter().filter(|it| it.call <= past.focus);
        let (named, others): (Vec<_>, Vec<_>) = all.partition(|operation| involved.contains(operation));
        let describe = |operation: &&TracedOperation| deed(operation.call, describe_operation(past, operation));
        self.add_by_distance(WITNESS, 0, named.iter().map(describe).collect());
        let healed = past.scene.find_end_of_faults(past.focus).unwrap_or(Row::MAX);
        let others: Vec<Fact> = others.iter().filter(|it| it.call < healed).map(describe).collect();
        let first = if others.len() <= FEW { FAULT } else { OPERATION };
        self.add_by_distance(first, 4, others);
    }

    fn add_faults(&mut self) {
        let past = self.past;
        let mut bands = faults::list_bands(past.scene.timeline);
        bands.retain(|band| band.row <= past.focus);
        // One that is in force at a moment is as near as can be.
        sort::by_any_key(&mut bands, |band| {
            let is_in_force = self.moments.iter().any(|time| (band.from..=band.to).contains(time));
            let ends = [band.row].into_iter().chain(band.end);
            let distance = ends.map(|row| self.measure_distance(row)).min();
            distance.filter(|_| !is_in_force)
        });
        // The kernel's own event tells of a held thread, with its name and its place.
        bands.retain(|band| band.kind != faults::HOLD_THREAD);
        let mut rank = FAULT;
        for band in bands {
            // A partition comes with a cut for each client, and these must not push out the faults of nodes.
            let is_of_clients = !band.lanes.is_empty() && band.lanes.iter().all(|lane| !past.nodes().contains(lane));
            let own = if is_of_clients { rank + DELAY } else { rank };
            let ends = band.end.filter(|end| *end != band.row && *end <= past.focus);
            for row in [band.row].into_iter().chain(ends) {
                self.add_step(row, own);
            }
            if let Some(entry) = self.find_function_entry(band.row) {
                self.add_step(entry, own);
            }
            rank += 2 * u32::from(!is_of_clients);
        }
        if let Some(healed) = past.scene.find_end_of_faults(past.focus) {
            self.add_step(healed, WITNESS);
        }
    }

    /// Returns the entry of a situation's function at which the fault in `row` has struck, if there is one.
    fn find_function_entry(&self, row: Row) -> Option<Row> {
        let now = self.past.event(row).t;
        let mut earlier = (0..row).rev().take_while(|earlier| self.past.event(*earlier).t == now);
        earlier.find(|earlier| self.past.event(*earlier).kind == FUNCTION_ENTERED)
    }

    /// Adds what has set off the step of an event, and for a crash what became of the unsynced writes.
    fn add_step(&mut self, row: Row, rank: u32) {
        let steps = &self.past.scene.steps;
        let event = self.past.event(row);
        let words = match &*event.kind {
            "crash" => steps.sentence(row).split_parts()[0].to_owned(),
            // It has had files since before the trace began.
            "restart" => "restarts from its files".to_owned(),
            _ => phrases::trigger(self.past.scene.timeline, row, &steps.ingredients),
        };
        self.facts.push(Fact {
            rank,
            ..deed(row, words)
        });
    }

    /// Adds the roles, the errors of disks, and all that the host has said in words.
    fn add_events(&mut self) {
        let past = self.past;
        let [mut roles, mut troubles, mut delays] = [(); 3].map(|()| Vec::new());
        for row in 0..=past.scene.steps.end(past.focus) {
            let event = past.event(row);
            let facts = match &*event.kind {
                "stand" if event.fields.text("word").is_some() => &mut roles,
                kind if TROUBLES.contains(&kind) => &mut troubles,
                "busy-ends" => continue,
                _ if event.is_own() && event.fields.text(DISTURBANCE).is_some() => &mut delays,
                _ => continue,
            };
            let words = phrases::trigger(past.scene.timeline, row, &past.scene.steps.ingredients);
            facts.push(deed(row, words));
        }
        self.add_by_distance(ROLE, 2, roles);
        // A node's first failed sync may have lost data that it misses only much later.
        let mut hit = Vec::new();
        let (first, later) = troubles.into_iter().partition(|fact: &Fact| {
            let event = past.event(fact.row);
            let is_first = event.kind == "sync-failed" && !hit.contains(&event.place());
            hit.extend(is_first.then(|| event.place()));
            is_first
        });
        self.add_by_distance(WITNESS, 0, first);
        self.add_by_distance(FAULT, 3, later);
        // A thread that is held up for long is a fault like a pause.
        let is_long = |fact: &Fact| past.event(fact.row).fields.number("nanoseconds") > Some(50_000_000);
        let (long, short): (Vec<_>, Vec<_>) = delays.into_iter().partition(is_long);
        self.add_by_distance(WARNING, 6, long);
        let first = if short.len() <= FEW { DELAY } else { ROUTINE };
        self.add_by_distance(first, 1, short);
    }

    /// Adds one line of each kind for each node: the nearest. The rarer its kind is, the better it ranks.
    fn add_lines(&mut self, printed: &[Printed]) {
        let mut nearest: BTreeMap<(usize, usize), (u64, usize)> = BTreeMap::new();
        for (place, line) in printed.iter().enumerate() {
            let candidate = (self.measure_distance(line.row), place);
            let known = nearest.entry((line.kind, line.lane)).or_insert(candidate);
            *known = candidate.min(*known);
        }
        let mut chosen: Vec<(u64, usize)> = nearest.into_values().collect();
        sort::ascending(&mut chosen);
        // How many nearer ones there are of each sort, and of each kind.
        let mut of_sort: BTreeMap<u32, u32> = BTreeMap::new();
        let mut of_kind: BTreeMap<usize, u32> = BTreeMap::new();
        let mut ranks: BTreeMap<usize, u32> = BTreeMap::new();
        for (_, place) in chosen {
            let line = &printed[place];
            let first = match line {
                Printed { is_routine: true, .. } => ROUTINE,
                // A client's errors follow from those of the servers.
                Printed { is_warning: true, .. } if self.past.nodes().contains(&line.lane) => WARNING,
                _ => UNUSUAL,
            };
            let (nearer, alike) = (of_sort.entry(first).or_default(), of_kind.entry(line.kind).or_default());
            ranks.insert(place, first + *nearer + 4 * line.count.ilog2() + 20 * *alike);
            *nearer += u32::from(*alike == 0);
            *alike += 1;
        }
        // What a node was doing when it crashed is told with the crash, however often it does that.
        for crash in self
            .facts
            .iter()
            .filter(|fact| self.past.event(fact.row).kind == "crash")
        {
            let event = self.past.event(crash.row);
            let lane = self.past.scene.timeline.lane_of(event);
            let before = printed
                .iter()
                .enumerate()
                .rev()
                .filter(|(_, line)| line.row <= crash.row);
            let recent = before.take_while(|(_, line)| self.past.event(line.row).t + BEFORE_CRASH >= event.t);
            let own = recent.filter(|(_, line)| Some(line.lane) == lane && !line.is_routine);
            for (place, _) in own.take(LAST_LINES) {
                let rank = ranks.entry(place).or_insert(u32::MAX);
                *rank = (*rank).min(crash.rank + 4);
            }
        }
        for (place, rank) in ranks {
            let line = &printed[place];
            self.facts.push(Fact {
                row: line.row,
                rank,
                words: Words::Line(line.describe_with_count()),
            });
        }
    }

    /// Keeps the facts of the best ranks that fit into `lines`.
    fn fit(self, lines: usize) -> Story {
        let mut ranked: Vec<usize> = (0..self.facts.len()).collect();
        sort::by_any_key(&mut ranked, |place| self.facts[*place].rank);
        let count_below = |rank: u32| ranked.partition_point(|place| self.facts[*place].rank < rank);
        let mut too_many = 1 + if lines <= super::LINES {
            count_below(ROUTINE)
        } else {
            ranked.len()
        };
        let mut fitting = count_below(WITNESS + 1);
        while fitting + 1 < too_many {
            let count = fitting.midpoint(too_many);
            let story = self.put_in_order(&ranked[..count]);
            if story.iter().map(|(_, sentence)| count_lines(sentence)).sum::<usize>() <= lines {
                fitting = count;
            } else {
                too_many = count;
            }
        }
        let (roots, sentences) = self.put_in_order(&ranked[..fitting]).into_iter().unzip();
        Story {
            roots,
            sentences,
            left_out: count_below(OPERATION).saturating_sub(fitting),
            is_abridged: true,
        }
    }

    /// Makes one sentence of these facts for each step.
    fn put_in_order(&self, places: &[usize]) -> Vec<(Row, Sentence)> {
        let mut places = places.to_vec();
        sort::by_any_key(&mut places, |place| (self.facts[*place].row, *place));
        let mut steps: BTreeMap<Row, (Vec<String>, Vec<&str>)> = BTreeMap::new();
        for fact in places.iter().map(|place| &self.facts[*place]) {
            let root = self.past.scene.steps.root(fact.row);
            // A change of roles may be noticed in the step of another node.
            let is_there = self.past.event(root).place() == self.past.event(fact.row).place();
            let (deeds, lines) = steps.entry(if is_there { root } else { fact.row }).or_default();
            match &fact.words {
                Words::Deed(words) if deeds.contains(words) => {}
                Words::Deed(words) => deeds.push(words.clone()),
                Words::Line(line) => lines.push(line),
            }
        }
        let mut story = Vec::new();
        for (row, (deeds, lines)) in steps {
            let [_, log] = LEADS;
            let text = if deeds.is_empty() {
                lines.join(log)
            } else {
                [vec![listed(&deeds).as_str()], lines].concat().join(log)
            };
            story.push((row, place_at(self.past, row, text)));
        }
        story
    }
}

fn deed(row: Row, words: String) -> Fact {
    Fact {
        row,
        rank: 0,
        words: Words::Deed(words),
    }
}

fn place_at(past: Past<'_>, row: Row, text: String) -> Sentence {
    let event = past.event(row);
    Sentence {
        seq: event.seq,
        t: event.t,
        place: phrases::at(event),
        text,
    }
}

fn describe_operation(past: Past<'_>, operation: &TracedOperation) -> String {
    let asked = phrases::plain(&operation.asked);
    let end = operation
        .returned
        .filter(|_| operation.outcome == OperationStatus::Answered);
    let Some(end) = end else {
        return format!("asks for {asked}, and gets no result");
    };
    let server = find_server(past, operation).map_or_else(String::new, |node| format!(" from {}", past.name(node)));
    let took = phrases::span(past.event(end).t - past.event(operation.call).t);
    let answer = phrases::plain(&operation.answer);
    format!("asks for {asked}, and {took} later gets{server}: {answer}")
}

/// Returns the node from which the client has last heard during an operation.
fn find_server(past: Past<'_>, operation: &TracedOperation) -> Option<usize> {
    let timeline = past.scene.timeline;
    let mut events = (operation.call..operation.returned?).map(|row| past.event(row));
    let response = events.rfind(|it| it.kind == "response" && timeline.lane_of(it) == Some(operation.lane))?;
    timeline.peer_of(response)
}

/// Points to the operations that the failure is about, and to each crash that has lost what was written during one.
fn list_leads(past: Past<'_>, involved: &[&TracedOperation]) -> Vec<String> {
    let mut leads: BTreeMap<Row, String> = BTreeMap::new();
    for operation in involved {
        let client = past.name(operation.lane);
        leads.insert(
            operation.call,
            format!("{client} {}", describe_operation(past, operation)),
        );
        let Some(end) = operation
            .returned
            .filter(|_| operation.outcome == OperationStatus::Answered)
        else {
            continue;
        };
        for (crash, loss) in list_losses(past, operation.call, end) {
            let lost = past.event(loss);
            let file = phrases::name_file(&lost.restore()).unwrap_or_else(|| "its disk".to_owned());
            let confirmed = seconds(past.event(end).t);
            let lead = format!(
                "{}'s crash at {} loses what it wrote to {file} during {client}'s {}, which was answered at {confirmed}",
                phrases::at(lost),
                seconds(lost.t),
                operation.asked
            );
            leads.entry(crash).or_insert_with(|| phrases::plain(&lead));
        }
    }
    let healed = past.scene.find_end_of_faults(past.focus);
    if let Some(healed) = healed.filter(|_| super::is_liveness(&past.scene.timeline.footer.verdict)) {
        let since: Vec<_> = past
            .scene
            .operations
            .list
            .iter()
            .filter(|it| it.call > healed)
            .collect();
        let answered = since
            .iter()
            .filter(|it| it.outcome == OperationStatus::Answered)
            .count();
        let begun = counted(since.len() as u64, "operation");
        leads.insert(
            healed,
            format!("the faults end. Of {begun} since, {answered} got an answer"),
        );
    }
    let leads = leads.into_iter();
    leads
        .map(|(row, lead)| format!("#{}: {lead}", past.event(row).seq))
        .collect()
}

/// Returns each crash that has lost or torn a write from between two events, with the event of that loss.
fn list_losses(past: Past<'_>, from: Row, to: Row) -> Vec<(Row, Row)> {
    let during = past.event(from).seq..past.event(to).seq;
    let losses = (from..=past.focus).filter(|row| {
        let event = past.event(*row);
        matches!(&*event.kind, "lost" | "torn") && event.fields.number("write").is_some_and(|it| during.contains(&it))
    });
    losses.map(|row| (past.scene.steps.root(row), row)).collect()
}

fn list_last_lines(past: Past<'_>, printed: &[Printed]) -> Vec<Sentence> {
    let mut sentences = Vec::new();
    for lane in past.nodes().take(super::FEW_NODES) {
        let mut last: Vec<&Printed> = Vec::new();
        for line in printed.iter().rev().filter(|line| line.lane == lane) {
            // A server that is stuck says one thing again and again.
            if last.len() < LAST_LINES && last.iter().all(|later| later.kind != line.kind) {
                last.push(line);
            }
        }
        if last.is_empty() {
            sentences.push(Sentence {
                place: past.name(lane).to_owned(),
                ..place_at(past, past.focus, "has no line in this trace".to_owned())
            });
        }
        let lines = last.iter().rev();
        sentences.extend(lines.map(|line| place_at(past, line.row, line.describe_with_count())));
    }
    sentences
}
