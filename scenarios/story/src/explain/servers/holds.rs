//! Ranks the threads that were held or delayed. A run may have hundreds of holds, of which one has caused its failure.

use super::clues::split_words;
use super::{DELAY, FAULT, FEW, Fact, ROUTINE, Teller, WARNING, deed, endings};
use crate::explain::past::Past;
use crate::explain::phrases::{plain, span};
use crate::lookup::LookupSet;
use crate::timeline::Row;
use checker::internal::sort;
use squall_base::names::DISTURBANCE;
use std::cmp::Reverse;

pub(super) const HELD: &str = "thread-held";
pub(super) const OVERTAKES: &str = "thread-overtakes";

/// The rank of the hold that is most likely the cause.
const DECISIVE: u32 = 3;
/// A hold that ends within so many nanoseconds of a moment of the failure may have led to it directly.
const NEAR: u64 = 20_000_000;
/// A thread that goes on does its next deeds within so many nanoseconds.
const AT_ONCE: u64 = 1_000_000;
/// A delay of more nanoseconds is a fault like a pause.
const LONG: u64 = 50_000_000;

/// A thread that was held or delayed.
struct Hold {
    row: Row,
    /// The thread and its place in the code, as the kernel names them.
    thread: Option<String>,
    place: Option<String>,
    /// When it began and ended.
    from: u64,
    to: u64,
    /// The event that has ended it before its time.
    release: Option<Row>,
    /// The events in which other threads have run past it.
    overtakes: Vec<Row>,
    /// Whether one of them has passed the very instruction at which it is held.
    is_passed: bool,
}

impl Hold {
    fn read(past: Past<'_>, row: Row) -> Self {
        let event = past.event(row);
        let planned = event.fields.number("nanoseconds").unwrap_or(0);
        let release = endings::find_early_release(past, row, planned).filter(|_| event.kind == HELD);
        Self {
            row,
            thread: event.fields.text("thread"),
            place: event.fields.text("place"),
            from: event.t,
            to: release.map_or(event.t.saturating_add(planned), |release| past.event(release).t),
            release,
            overtakes: Vec::new(),
            is_passed: false,
        }
    }

    /// Returns how long before a moment it has ended, or 0 if it was in force then. It cannot cause an earlier one.
    fn measure_distance(&self, moments: &[u64]) -> u64 {
        let later = moments.iter().filter(|moment| **moment >= self.from);
        later
            .map(|moment| moment.saturating_sub(self.to))
            .min()
            .unwrap_or(u64::MAX)
    }
}

/// How well a hold fits a failure. The best comes first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Fit {
    /// The failure names its function, as in a stack, and has come during it or just after.
    Named,
    /// It has ended at the moment of the failure, or of the answer that failed a test. So its thread did the damage.
    EndsAtFailure,
    /// It was in force at that moment. So another thread may have seen its work half done.
    SpansFailure,
    /// It has ended at the moment of other evidence.
    EndsAtEvidence,
    /// Another thread has run the same instruction meanwhile. The damage may show much later.
    Passed,
    Near,
    Far,
}

/// Returns how well a hold fits. `moments` are the times of the evidence, and begin with that of the failure.
fn judge_fit(hold: &Hold, moments: &[u64], is_named: bool) -> Fit {
    let ends_at = |moment: &u64| (hold.to..hold.to.saturating_add(AT_ONCE)).contains(moment);
    let is_near = hold.measure_distance(moments) <= NEAR;
    // A hold during which no other thread has run is only a delay. Of one that is not over, that is not known yet.
    let is_race = is_near && (!hold.overtakes.is_empty() || moments.iter().all(|moment| *moment < hold.to));
    if is_race && is_named {
        Fit::Named
    } else if is_race && ends_at(&moments[0]) {
        Fit::EndsAtFailure
    } else if is_race && hold.measure_distance(&moments[..1]) == 0 {
        Fit::SpansFailure
    } else if is_race && moments.iter().any(ends_at) {
        Fit::EndsAtEvidence
    } else if hold.is_passed {
        Fit::Passed
    } else if is_near {
        Fit::Near
    } else {
        Fit::Far
    }
}

/// Adds the holds, each with the threads that overtook it. `evidence` has the events of the failure's operations or
/// messages, the most telling first, and `failure` is all that the failure says, with its stacks.
pub(super) fn add_holds(teller: &mut Teller<'_>, evidence: &[Row], failure: &str) {
    let past = teller.past;
    let root = past.scene.steps.root(past.focus);
    // A test fails some time after the server has answered it.
    let sent = past
        .scene
        .timeline
        .cause(root)
        .filter(|_| past.event(root).kind == "response");
    let mut rows = evidence.to_vec();
    let is_of_server = past.node_of(root).is_some();
    rows.insert(if is_of_server { 0 } else { rows.len() }, sent.unwrap_or(root));
    let moments: Vec<u64> = rows.iter().map(|row| past.event(*row).t).collect();
    let said: LookupSet<&str> = split_words(failure).collect();
    let mut holds = Vec::new();
    for hold in list_holds(past) {
        // A stack may show `main.(*Store).set` with another path or none.
        let function = past.event(hold.row).fields.text("function").unwrap_or_default();
        let path = function.split(' ').next().unwrap_or_default();
        let is_named = split_words(path).last().is_some_and(|name| said.contains(name));
        holds.push((judge_fit(&hold, &moments, is_named), hold));
    }
    sort::by_any_key(&mut holds, |(fit, hold)| {
        let distance = hold.measure_distance(&moments);
        (*fit, hold.overtakes.is_empty(), distance, Reverse(hold.row))
    });
    for (place, (fit, hold)) in (0_u32..).zip(holds) {
        let is_lead = place == 0 && fit != Fit::Far;
        let rank = if is_lead {
            DECISIVE
        } else {
            FAULT + place.saturating_mul(if fit == Fit::Far { 20 } else { 5 }).min(ROUTINE)
        };
        let mut fact = teller.describe_event(hold.row);
        if let Some((release, thread)) = hold.release.zip(hold.thread) {
            let at = hold.place.map_or_else(String::new, |place| format!(" at {place}"));
            let until = endings::mention_end(past, release);
            fact.text = plain(&format!(
                "{thread} is held for {}{at}{until}",
                span(hold.to - hold.from)
            ));
        }
        teller.facts.push(Fact { rank, is_lead, ..fact });
        for row in hold.overtakes {
            teller.facts.push(Fact {
                rank: if place == 0 { rank } else { rank + DELAY },
                is_lead,
                ..teller.describe_event(row)
            });
        }
    }
}

fn list_holds(past: Past<'_>) -> Vec<Hold> {
    let mut holds: Vec<Hold> = Vec::new();
    for row in 0..=past.scene.steps.end(past.focus) {
        let event = past.event(row);
        if event.kind == HELD {
            holds.push(Hold::read(past, row));
        } else if event.kind == OVERTAKES {
            // The event has a place if another thread has passed that, and otherwise it ends the hold of its thread.
            let place = event.fields.text("place");
            let thread = event.fields.text("thread");
            let is_it = |hold: &&mut Hold| {
                let is_same = if place.is_some() {
                    hold.place == place
                } else {
                    hold.thread == thread
                };
                is_same && past.event(hold.row).place() == event.place()
            };
            if let Some(hold) = holds.iter_mut().rev().find(is_it) {
                hold.overtakes.push(row);
                hold.is_passed |= place.is_some();
            }
        }
    }
    holds
}

/// Adds the other delays that the host has told of, such as a system call that returns late.
pub(super) fn add_delays(teller: &mut Teller<'_>, rows: Vec<Row>) {
    let past = teller.past;
    let mut long = Vec::new();
    let mut near = Vec::new();
    let mut short: Vec<Fact> = Vec::new();
    for row in rows {
        let delay = Hold::read(past, row);
        let facts = match delay.to - delay.from {
            LONG.. => &mut long,
            1.. if delay.measure_distance(&teller.moments) == 0 => &mut near,
            _ => &mut short,
        };
        let mut words = plain(&past.event(row).fields.text(DISTURBANCE).unwrap_or_default());
        // The kernel knows a client only as `c0`.
        if let Some(client) = past
            .peer_of(past.scene.steps.root(row))
            .filter(|_| past.event(row).kind == "hang-up")
        {
            words = format!("sees {} hang up before its answer", past.name(client));
        }
        facts.push(deed(row, words));
    }
    teller.add_by_distance(WARNING, 6, long);
    teller.add_by_distance(WARNING + 4, 8, near);
    let first = if short.len() <= FEW { DELAY } else { ROUTINE };
    teller.add_by_distance(first, 1, short);
}
