//! The facts of real servers: their requests, operations, faults and roles, and their own rare lines between those.
//!
//! A chain of causes would be a chain of packets and timers, which says nothing. Instead, whatever can be told is a
//! *fact*, and gets a rank by what it is and by how far it lies from the *moments* of the failure. The story has the
//! best facts that fit. The moments are those of the failure's operations, or of the messages that have its words.
//!
//! | module | owns |
//! |---|---|
//! | `traffic`, `clues` | the requests with their answers, and the words of the failure |
//! | `requests`, `quotes` | which requests matter, and their sentences |
//! | `links` | receipts, the headers of retries, and the other side of a race |
//! | `follow` | all that has one word, for `explain --follow` |
//! | `repeats` | what a failing program has received twice |
//! | `crashes` | the sentence for a crash |
//! | `endings` | faults that were cut short, and processes that are gone |
//! | `operations`, `faults`, `holds`, `connections`, `lines` | the facts of each other sort |
//!
//! The story of a system file has as much of these as fits:
//!
//! - The failure's operations, and up to three others on their keys. A stale read comes with the write that it missed.
//! - Their requests and answers. Others are shown if a fault hit them, if they were a node's last before it went down,
//!   if they ended a loop or repeated a delivery, or if they were a rare large transfer.
//! - Requests that share a word with the failing program's last lines. So make a failing test print the name of what is
//!   wrong, with at least three characters. A long number matches in decimal and in hexadecimal.
//! - Requests that go on with a receipt of those, that repeat one with other headers, or that race with one.
//! - The nearest faults, changes of role, failed connections and held threads. A crash names the files that it tore or
//!   lost.
//! - The failure's log lines, rare lines, and those around a crash or a large transfer, unless the boot printed a
//!   similar line.

mod clues;
mod connections;
mod crashes;
mod endings;
mod faults;
pub(super) mod follow;
mod holds;
mod lines;
mod links;
mod operations;
mod quotes;
mod repeats;
mod requests;
mod traffic;

use super::past::Past;
use super::printed::{self, Printed};
use super::selection::{Fact, Selection};
use super::sentence::Sentence;
use super::telling::find_step;
use super::{phrases, witnesses};
use crate::lookup::LookupMap;
use crate::timeline::Row;
use checker::internal::sort;
use clues::Clues;
use requests::Ranking;
use std::collections::BTreeMap;

pub(super) use endings::describe_ended;

/// The first rank of each sort of fact. Lower ranks are told first. Requests with a word of the failure come before
/// faults.
const WITNESS: u32 = 0;
const ESSENTIAL: u32 = 1;
const FAULT: u32 = 10;
const ROLE: u32 = 14;
const WARNING: u32 = 16;
const UNUSUAL: u32 = 26;
const DELAY: u32 = 30;
const OPERATION: u32 = 60;
/// From here on, facts are told only if the reader asks for a longer story.
const ROUTINE: u32 = 200;
/// How much a fact ranks behind for each doubling of its distance from the evidence.
const FAR: u32 = 6;
/// Up to this many delays or operations are all told, since shrinking has left only those that matter.
const FEW: usize = 6;

struct Teller<'s> {
    past: Past<'s>,
    /// The times of the failure and of its evidence.
    moments: Vec<u64>,
    /// Whether there is any evidence from the time of the faults. If not, any of them may be the cause.
    has_evidence: bool,
    /// Whether the failure is about operations of clients.
    has_operations: bool,
    /// The last crash or stop of the node that has died.
    own_crash: Option<Row>,
    /// The large transfers among the facts: the event of the send, the receiving lane, and the rank.
    transfers: Vec<(Row, usize, u32)>,
    facts: Vec<Fact>,
    /// The leads that are more than a fact, by their events.
    leads: BTreeMap<Row, String>,
    /// For each connection that has a disturbed request among the facts, the best rank of those.
    disturbed: LookupMap<u64, u32>,
}

/// Ranks what has led to the explained event, for a story of about so many `lines`. Also returns the last lines of each
/// node.
pub(crate) fn select(past: Past<'_>, lines: usize) -> (Selection, Vec<Sentence>) {
    let involved = if past.is_failure() {
        witnesses::list_operations(past)
    } else {
        Vec::new()
    };
    let is_of_servers = true;
    let mut printed = printed::list(past, is_of_servers);
    let mut exchanges = traffic::list_exchanges(past);
    // A history is checked when the run is over, so the trace goes on after the step that has made it impossible.
    let failure = past.scene.steps.root(past.focus);
    let is_of_history = !involved.is_empty() && !super::is_liveness(&past.scene.timeline.footer.verdict);
    let is_too_late = |row: Row| is_of_history && past.event(row).t > past.event(failure).t;
    printed.retain(|line| !is_too_late(line.row));
    exchanges.retain(|exchange| !is_of_history || exchange.first.row <= failure);
    let final_indices = clues::list_final_lines(past, &printed);
    let final_lines: Vec<&Printed> = final_indices.iter().map(|index| &printed[*index]).collect();
    let clues = Clues::find(past, &involved, &final_lines, &printed);
    let own_crash = endings::find_own_crash(past);
    let bystanders = operations::list_bystanders(past, &involved);
    let mut requests = Ranking::new(past, &exchanges, &involved, &clues, own_crash.is_some());
    requests.rank_bystanders(&bystanders);
    let mut evidence = operations::list_moments(past, &involved);
    if evidence.is_empty() {
        evidence = requests.list_moments();
    }
    evidence.extend(own_crash);
    let all_evidence = evidence.clone();
    // Whatever a last read shows, or keeps it from an answer, has happened under the faults.
    let healed = past.scene.find_end_of_faults(past.focus);
    evidence.retain(|row| healed.is_none_or(|healed| *row < healed));
    let mut teller = Teller {
        past,
        moments: list_moments(past, &evidence, healed),
        has_evidence: !evidence.is_empty(),
        has_operations: !involved.is_empty(),
        own_crash,
        transfers: Vec::new(),
        facts: Vec::new(),
        leads: BTreeMap::new(),
        disturbed: LookupMap::default(),
    };
    operations::add(&mut teller, &involved, &bystanders);
    faults::add_faults(&mut teller);
    requests.add_to(&mut teller, &clues, lines > super::LINES);
    faults::add_events(&mut teller, &all_evidence);
    holds::add_holds(&mut teller, &all_evidence, &quote_failure(past, &final_lines));
    connections::add(&mut teller);
    lines::add(&mut teller, &printed, &final_indices, &clues);
    let is_witness = |fact: &Fact| fact.rank == WITNESS && fact.is_lead;
    teller.facts.retain(|fact| is_witness(fact) || !is_too_late(fact.row));
    let mut selection = Selection::new(OPERATION, ROUTINE);
    selection.leads = teller.list_leads();
    selection.facts = teller.facts;
    (selection, lines::list_last(past, &printed))
}

fn list_moments(past: Past<'_>, evidence: &[Row], healed: Option<Row>) -> Vec<u64> {
    let end = match healed {
        None => Some(past.focus),
        Some(healed) => evidence.is_empty().then_some(healed),
    };
    evidence
        .iter()
        .copied()
        .chain(end)
        .map(|row| past.event(row).t)
        .collect()
}

/// Returns all that a failure says.
fn quote_failure(past: Past<'_>, final_lines: &[&Printed]) -> String {
    let mut texts = Vec::from_iter([past.scene.message(), past.scene.contradiction()].into_iter().flatten());
    texts.extend(final_lines.iter().map(|line| line.text.clone()));
    // The frames of a stack are no lines of a story.
    let steps = &past.scene.steps;
    let records = steps
        .rows(steps.root(past.focus))
        .flat_map(|row| past.event(row).log_records());
    texts.extend(records.map(|record| record.text));
    texts.join("\n")
}

/// Returns whether two lanes are members of one cluster: nodes that run the same programs.
fn are_peers(past: Past<'_>, one: usize, other: usize) -> bool {
    let programs = &past.scene.timeline.programs;
    [one, other].iter().all(|lane| past.nodes().contains(lane))
        && programs[one] == programs[other]
        && !programs[one].is_empty()
}

impl Teller<'_> {
    /// Adds the facts of one sort. The nearest to the failure gets the rank `first`, and each further one is `gap`
    /// behind.
    fn add_by_distance(&mut self, first: u32, gap: u32, mut facts: Vec<Fact>) {
        sort::by_any_key(&mut facts, |fact| self.measure_distance(fact.row));
        for (place, mut fact) in (0_u32..).zip(facts) {
            fact.rank += first + place.saturating_mul(gap).min(ROUTINE);
            self.facts.push(fact);
        }
    }

    /// Returns how far an event is from the nearest moment. What follows a moment by a second counts as nearer than
    /// what precedes it by that.
    fn measure_distance(&self, row: Row) -> u64 {
        let time = self.past.event(row).t;
        let distances = self.moments.iter().map(|moment| match time.checked_sub(*moment) {
            Some(after) => after,
            None => (moment - time).saturating_mul(2),
        });
        distances.min().unwrap_or(0)
    }

    /// Returns how much a fact ranks behind for being seconds away from all evidence.
    fn weigh_distance(&self, row: Row) -> u32 {
        let seconds = self.measure_distance(row) / 1_000_000_000;
        if self.has_evidence {
            FAR * (seconds + 1).ilog2()
        } else {
            0
        }
    }

    fn describe_event(&self, row: Row) -> Fact {
        let scene = self.past.scene;
        deed(row, phrases::trigger(scene.timeline, row, &scene.steps.ingredients))
    }

    /// Returns the sentences of "Where to look first".
    fn list_leads(&self) -> Vec<String> {
        let mut leads = self.leads.clone();
        for fact in self.facts.iter().filter(|fact| fact.is_lead) {
            let place = phrases::at(self.past.event(fact.row));
            let lead = match self.past.scene.timeline.name_place(&place) {
                name if name == "world" => fact.text.clone(),
                name => format!("{name}: {}", fact.text),
            };
            leads.entry(find_step(self.past, fact.row)).or_insert(lead);
        }
        let number = |(row, lead): (Row, String)| format!("#{}: {lead}", self.past.event(row).seq);
        let first = self
            .own_crash
            .and_then(|row| leads.remove_entry(&find_step(self.past, row)));
        first.into_iter().chain(leads).map(number).collect()
    }
}

fn deed(row: Row, text: String) -> Fact {
    Fact {
        row,
        text,
        ..Fact::default()
    }
}
