//! Tells the faults that real servers have met, the ends and starts of their processes, and their changes of roles.

use super::holds::{self, HELD, OVERTAKES};
use super::{DELAY, ESSENTIAL, FAULT, Fact, ROLE, Teller, crashes, deed, endings};
use crate::explain::past::Past;
use crate::explain::phrases;
use crate::lookup::LookupMap;
use crate::timeline::faults::{self, Band};
use crate::timeline::{Row, strikes};
use checker::internal::sort;
use squall_base::names::{CALL_STRUCK, DISTURBANCE, FUNCTION_ENTERED};

/// The kinds of events that rank with faults.
const TROUBLES: [&str; 12] = [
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
    "unsupported-call",
];
/// How much a trouble ranks behind for each nearer one with the same words, as in a loop of restarts.
const REPEATED: u32 = 10;
/// Up to this many strikes at calls are all leads, since a script has asked for them or shrinking has left them.
const LEADING_STRIKES_MAX: usize = 3;

pub(super) fn add_faults(teller: &mut Teller<'_>) {
    let past = teller.past;
    let mut bands = faults::list_bands(past.scene.timeline);
    // The kernel's own event tells of a held thread, with its name and its place.
    bands.retain(|band| {
        band.row <= past.focus
            && band.kind != faults::HOLD_THREAD
            && !faults::is_plan_of_crash(past.scene.timeline, band)
    });
    // One that is in force at a moment is as near as can be.
    sort::by_any_key(&mut bands, |band| {
        let ends = [band.row].into_iter().chain(band.end);
        let distance = ends.map(|row| teller.measure_distance(row)).min();
        (
            Some(band.row) != teller.own_crash,
            distance.filter(|_| !is_in_force(teller, band)),
            !has_lost_data(past, band.row),
        )
    });
    let nearest = bands.iter().find(|band| !is_of_clients(past, band));
    let start_of_nearest = nearest.map(|band| band.from).filter(|_| teller.has_evidence);
    let leading_strikes = list_leading_strikes(teller, &bands);
    let mut rank = FAULT;
    for band in bands {
        // A partition comes with a cut for each client, and these must not push out the faults of nodes.
        let is_of_clients = is_of_clients(past, &band);
        let is_cause = Some(band.row) == teller.own_crash || leading_strikes.contains(&band.row);
        let own = match band.row {
            // The table of the nodes names what is still in force, so the reader will look for its beginning.
            _ if is_cause || band.is_in_force(past.focus) => ESSENTIAL,
            _ if is_of_clients => rank + DELAY,
            // What a crash has lost may be missed much later.
            row if has_lost_data(past, row) => rank.min(FAULT + rank / 4),
            _ if is_in_force(teller, &band) => rank,
            row => {
                rank + teller
                    .weigh_distance(row)
                    .min(teller.weigh_distance(band.end.unwrap_or(row)))
            }
        };
        teller.facts.push(Fact {
            rank: own,
            is_lead: is_cause || teller.has_evidence && rank == FAULT && !is_of_clients,
            ..deed(band.row, describe(past, band.row, &band))
        });
        // Of the strikes, only a kill ends with an event of its own.
        let has_own_end = band.kind != CALL_STRUCK || strikes::is_kill(past.event(band.row));
        let end = band
            .end
            .filter(|end| has_own_end && *end != band.row && *end <= past.focus);
        for row in end.into_iter().chain(find_function_entry(past, band.row)) {
            teller.facts.push(Fact {
                rank: own,
                ..deed(row, describe(past, row, &band))
            });
        }
        rank += 2 * u32::from(!is_of_clients);
    }
    // A long fault does its harm as it begins, and the evidence may come only at its end.
    teller.moments.extend(start_of_nearest);
    if let Some(healed) = past.scene.find_end_of_faults(past.focus) {
        teller.facts.push(teller.describe_event(healed));
    }
}

/// Returns the events of the strikes at calls that lead the story.
fn list_leading_strikes(teller: &Teller<'_>, bands: &[Band]) -> Vec<Row> {
    let timeline = teller.past.scene.timeline;
    let is_strike = |band: &&Band| {
        band.kind == CALL_STRUCK || band.kind == "crash" && strikes::find_power_cut(timeline, band.row).is_some()
    };
    let rows = Vec::from_iter(bands.iter().filter(is_strike).map(|band| band.row));
    if rows.len() <= LEADING_STRIKES_MAX {
        return rows;
    }
    // A process that dies has most likely died of its last strike, which may be an error and no kill.
    let last = rows.into_iter().max();
    Vec::from_iter(last.filter(|last| teller.own_crash.is_some_and(|crash| crash < *last)))
}

fn is_in_force(teller: &Teller<'_>, band: &Band) -> bool {
    teller.moments.iter().any(|time| (band.from..=band.to).contains(time))
}

fn has_lost_data(past: Past<'_>, row: Row) -> bool {
    let mut members = past.scene.steps.members(row);
    members.any(|it| matches!(&*past.event(it).kind, "lost" | "torn" | "renames-lost"))
}

fn is_of_clients(past: Past<'_>, band: &Band) -> bool {
    // A strike is told where it has its effect, which may be at a client.
    band.kind != CALL_STRUCK && !band.lanes.is_empty() && band.lanes.iter().all(|lane| !past.nodes().contains(lane))
}

/// Returns the entry of a situation's function at which the fault in `row` has struck, if there is one.
fn find_function_entry(past: Past<'_>, row: Row) -> Option<Row> {
    let now = past.event(row).t;
    let mut earlier = (0..row).rev().take_while(|earlier| past.event(*earlier).t == now);
    earlier.find(|earlier| past.event(*earlier).kind == FUNCTION_ENTERED)
}

/// Describes an event of the fault `band`. For a crash, it says what became of the unsynced writes.
fn describe(past: Past<'_>, row: Row, band: &Band) -> String {
    let steps = &past.scene.steps;
    match &*past.event(row).kind {
        "crash" => crashes::describe(past, row),
        // It has had files since before the trace began.
        "restart" => "restarts from its files".to_owned(),
        "cut" if row == band.row => format!("the network is cut {}", faults::name_cut(past.scene.timeline, row)),
        "mend" => format!("the cut {} ends", faults::name_cut(past.scene.timeline, band.row)),
        _ => match read_length_of_disk_fault(past, row).and_then(|it| endings::find_early_heal(past, row, it)) {
            Some(end) => {
                let lasted = past.event(end).t - past.event(row).t;
                phrases::describe_disk_fault(&past.event(row).restore(), Some(lasted)) + endings::mention_end(past, end)
            }
            None => phrases::trigger(past.scene.timeline, row, &steps.ingredients),
        },
    }
}

fn read_length_of_disk_fault(past: Past<'_>, row: Row) -> Option<u64> {
    let event = Some(past.event(row)).filter(|event| event.kind == "disk")?;
    event.fields.value("fault")?.as_object()?.values().next()?["lasts"].as_u64()
}

/// Adds the roles, the errors of disks, and all that the host has said in words. `evidence` has the events of the
/// failure's operations or messages.
pub(super) fn add_events(teller: &mut Teller<'_>, evidence: &[Row]) {
    let past = teller.past;
    let mut roles = Vec::new();
    let mut troubles = Vec::new();
    let mut delays = Vec::new();
    let failure = past.scene.steps.root(past.focus);
    let mut failed_syncs = Vec::new();
    for row in 0..=past.scene.steps.end(past.focus) {
        let event = past.event(row);
        match &*event.kind {
            "stand" if event.fields.text("word").is_some() => roles.push(teller.describe_event(row)),
            "test-ends" | "process-ends" if past.scene.steps.root(row) == failure => {
                teller.facts.push(teller.describe_event(row));
            }
            // A node's first failed sync may have lost data that it misses only much later.
            "sync-failed" if !failed_syncs.contains(&event.place()) => {
                failed_syncs.push(event.place());
                teller.facts.push(teller.describe_event(row));
            }
            kind if TROUBLES.contains(&kind) => troubles.push(teller.describe_event(row)),
            "busy-ends" | HELD | OVERTAKES | CALL_STRUCK => {}
            _ if event.is_own() && event.fields.text(DISTURBANCE).is_some() => delays.push(row),
            _ => {}
        }
    }
    add_roles(teller, roles, evidence);
    // A process that is killed ends at once, which needs no sentence of its own.
    troubles.retain(|fact| !is_end_at_sigkill(past, fact.row));
    sort::by_any_key(&mut troubles, |fact| teller.measure_distance(fact.row));
    let mut counts: LookupMap<(Option<usize>, String), u32> = LookupMap::default();
    for fact in &mut troubles {
        let count = counts.entry((past.node_of(fact.row), fact.text.clone())).or_default();
        fact.rank = count.saturating_mul(REPEATED).min(super::ROUTINE) + teller.weigh_distance(fact.row);
        *count += 1;
    }
    teller.add_by_distance(FAULT, 3, troubles);
    holds::add_delays(teller, delays);
}

/// Adds the changes of roles. A node that has part in the evidence may undo it with its next change, however late.
fn add_roles(teller: &mut Teller<'_>, roles: Vec<Fact>, evidence: &[Row]) {
    let past = teller.past;
    let mut around = Vec::new();
    for &row in evidence {
        let own = roles
            .iter()
            .map(|role| role.row)
            .filter(|it| past.node_of(*it) == past.node_of(row));
        around.extend(own.clone().rfind(|role| *role < row));
        around.extend(own.clone().find(|role| *role > row));
    }
    let (mut near, mut others): (Vec<_>, Vec<_>) = roles.into_iter().partition(|role| around.contains(&role.row));
    // Between a write and the read that misses it, such a change is likely to be the reason.
    let between = evidence
        .iter()
        .min()
        .zip(evidence.iter().max())
        .map(|(first, last)| *first..*last);
    for role in near.iter_mut().filter(|_| teller.has_operations) {
        role.is_lead = between.as_ref().is_some_and(|between| between.contains(&role.row));
    }
    // What the servers say at such a change is as telling as what they say at the evidence.
    let leads = near.iter().filter(|role| role.is_lead);
    teller.moments.extend(leads.map(|role| past.event(role.row).t));
    teller.add_by_distance(FAULT, 1, near);
    // That a node has begun as a follower is no news.
    for role in others.iter_mut().filter(|role| past.event(role.row).t == 0) {
        role.rank = ROLE;
    }
    teller.add_by_distance(ROLE - 2, 2, others);
}

fn is_end_at_sigkill(past: Past<'_>, row: Row) -> bool {
    let end = past.event(row);
    let mut at_once = (0..row).rev().map(|it| past.event(it)).take_while(|it| it.t == end.t);
    end.kind == "process-ends"
        && at_once.any(|stop| {
            let is_sigkill = stop.kind == faults::STOP
                && stop.fields.value("child").is_none()
                && stop.fields.text("signal").is_some_and(|signal| signal == "KILL");
            stop.node == end.node && (is_sigkill || strikes::is_kill(stop))
        })
}
