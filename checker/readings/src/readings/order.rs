//! Readings of what came first: by the lines or by the times, across joined logs, and within one tick of the clock.
//!
//! If several clients each end one operation and begin the next at the same timestamp on one key, their orders are
//! checked separately, for at most four clients.

use std::rc::Rc;

use super::survey::{Map, Survey};
use super::{Outcome, Reading};
use checker_core::history::{Clock, History, OperationId};
use checker_core::sort;

/// The most clients whose own order is checked within one tick on one key.
const TURNS_MAX: u32 = 4;

pub(super) fn list(survey: &Survey<'_>) -> Vec<Reading> {
    let history = survey.history;
    let mut readings = Vec::new();
    if survey.context.ignores_real_time {
        return readings;
    }
    if !history.import().by_time.is_empty() {
        let mut reading = Reading::new("order", "time", |history| {
            if let Some(other) = history.in_order_of_times() {
                *history = other;
            }
        });
        reading.line = Some(history.import().evidence.disordered_line);
        reading.is_last = true;
        let reading = reading.worded(
            "events were written as they happened",
            "only their times tell their order",
        );
        readings.push(reading.chosen_by("--order file", "--order time"));
    }
    if history.import().evidence.is_untimed {
        readings.extend(read_as_joined(survey));
    } else if history.import().evidence.may_have_ties && survey.may_be(Outcome::Passes) && !survey.context.is_stale {
        readings.extend(list_ties(history));
    }
    readings
}

/// A file without times that has each client's events together may be their logs in a row.
fn read_as_joined(survey: &Survey<'_>) -> Option<Reading> {
    let history = survey.history;
    let logs: Vec<_> = history
        .packed()
        .chunk_by(|one, next| one.client == next.client)
        .collect();
    let clients = sort::distinct(logs.iter().map(|log| log[0].client));
    let is_serial = history
        .packed()
        .windows(2)
        .all(|pair| pair[0].returned() < Some(pair[1].call));
    // Short examples are written so too, above all in Jepsen's syntax, which has one log by design.
    let length_min = if history.import().evidence.has_foreign_events {
        2
    } else {
        3
    };
    let long = logs.iter().filter(|log| log.len() >= length_min).count();
    // Jepsen gives a process a new number after an unknown outcome.
    let is_one_worker = logs
        .iter()
        .rev()
        .skip(1)
        .all(|log| log[log.len() - 1].returned().is_none());
    let is_long = long > 1 || survey.may_be(Outcome::Fails) && (long == 1 || logs.iter().all(|log| log.len() > 1));
    if clients.len() < logs.len() || !is_serial || !is_long || is_one_worker {
        return None;
    }
    // A failure stands if no real time could excuse it. A pass must not rest on the order of the logs.
    let mut reading = Reading::new("logs", "joined", |history| {
        let mut time = 0;
        for log in history
            .packed_mut()
            .chunk_by_mut(|one, next| one.client == next.client)
            .rev()
        {
            for record in log {
                record.set_times(time, time + 1);
                time += 2;
            }
        }
    });
    reading.variation.lacks_real_time = survey.may_be(Outcome::Fails);
    reading.is_last = true;
    let reading = reading.worded(
        "events were written as they happened",
        "the file joins the logs of its clients, whose real time is then unknown",
    );
    let level = if survey.shapes.arguments("txn") == 0 {
        "sequential"
    } else {
        "strong-session-serializable"
    };
    Some(
        reading
            .chosen_by("--order file", &format!("--consistency {level}"))
            .at(history, history.id(logs[0].len())?),
    )
}

/// Two operations of one client on one key, of which the second is called in the tick in which the first returned.
/// Several in a row form a chain.
#[derive(Clone, Copy)]
struct Tie {
    before: OperationId,
    after: OperationId,
    /// Its place in its chain, from 1.
    step: u32,
    /// The number of its chain among those of its tick and key, and the index of their count.
    chain: u32,
    tick: usize,
}

/// Intervals that touch are concurrent, but a client knows which of its own operations came first.
///
/// Finer times can order one chain of a tick and leave all else concurrent. They cannot order two without inventing an
/// order between the clients, so the chains of a tick take turns. A failure in any turn is a true one.
fn list_ties(history: &History) -> Vec<Reading> {
    let record = |id: OperationId| &history.packed()[id.index()];
    let mut ids: Vec<OperationId> = history.ids().collect();
    sort::by_key(&mut ids, |&id| {
        (record(id).call, record(id).returned().unwrap_or(u64::MAX))
    });
    let mut latest: Map<(u32, u32), (OperationId, Option<Tie>)> = Map::default();
    let mut ties: Vec<Tie> = Vec::new();
    let mut chain_counts: Vec<u32> = Vec::new();
    // For each key, its latest tick with a tie, and the index of that in `chain_counts`.
    let mut ticks: Vec<Option<(u64, usize)>> = vec![None; history.keys().len()];
    // Only the order of the lines tells apart operations with the same two times.
    let mut is_by_lines = false;
    let mut are_lines_in_order = true;
    for id in ids {
        let own = record(id);
        let entry = latest.entry((own.client, own.key)).or_insert((id, None));
        let (before, last_tie) = std::mem::replace(entry, (id, None));
        if before == id {
            continue;
        }
        are_lines_in_order &= before < id;
        // An operation of unknown outcome that was called in this tick may have been the earlier one.
        let is_unclear = record(before).call == own.call && own.returned().is_none() && id < before;
        if record(before).returned() != Some(own.call) || is_unclear {
            continue;
        }

        is_by_lines |= own.returned().is_none_or(|end| end == own.call) && record(before).call == own.call;
        let tick = &mut ticks[own.key as usize];
        tick.take_if(|(time, _)| *time != own.call);
        let tick = tick.get_or_insert((own.call, chain_counts.len())).1;
        chain_counts.resize(chain_counts.len().max(tick + 1), 0);
        let (chain, step) = match last_tie.filter(|tie| tie.tick == tick) {
            Some(tie) => (tie.chain, tie.step + 1),
            None if chain_counts[tick] == TURNS_MAX => continue,
            None => {
                chain_counts[tick] += 1;
                (chain_counts[tick] - 1, 1)
            }
        };
        entry.1 = Some(Tie {
            before,
            after: id,
            step,
            chain,
            tick,
        });
        ties.extend(entry.1);
    }
    let Some(first) = ties.first().map(|tie| tie.after) else {
        return Vec::new();
    };
    let turns = chain_counts.iter().copied().max().unwrap_or(0);
    let shared = Rc::new((ties, chain_counts));
    let readings = (0..turns).map(|turn| {
        let shared = Rc::clone(&shared);
        let says = "a client's operations keep their order within one tick; times are shown on a finer scale";
        Reading::new("ties", "ordered", move |history| {
            let (ties, counts) = &*shared;
            order_ties(history, ties, &|tie| tie.chain == turn % counts[tie.tick]);
        })
        .worded("operations that share a tick are concurrent", says)
        .at(history, first)
        .against(Outcome::Passes)
        .certain_if(!is_by_lines || are_lines_in_order)
    });
    readings.collect()
}

fn order_ties(history: &mut History, ties: &[Tie], has_turn: &dyn Fn(&Tie) -> bool) {
    let steps = ties.iter().map(|tie| u64::from(tie.step)).max().unwrap_or(0);
    // A power of ten leaves the file's times legible.
    let scale = 10u64.pow((2 * steps + 2).ilog10() + 1);
    if history
        .packed()
        .iter()
        .any(|it| it.returned().unwrap_or(it.call) >= u64::MAX / scale)
    {
        let mut times: Vec<u64> = history.events().collect();
        times.sort_unstable();
        history.retime(&|time| times.partition_point(|&other| other < time) as u64);
    }
    history.retime(&|time| time.saturating_mul(scale));
    // Within a tick, calls come first and returns last, and the steps of a chain lie between them.
    let records = history.packed_mut();
    for record in records.iter_mut() {
        record.set_times(record.call, record.returned().unwrap_or(0) + scale - 1);
    }
    for tie in ties.iter().filter(|tie| has_turn(tie)) {
        let time = records[tie.after.index()].call + 2 * u64::from(tie.step);
        let before = &mut records[tie.before.index()];
        before.set_times(before.call, time);
        let after = &mut records[tie.after.index()];
        after.set_times(time + 1, after.returned().unwrap_or(0));
    }
    history.set_clock(Clock::Counter);
    history.import_mut().times.clear();
    history.import_mut().by_time.clear();
}
