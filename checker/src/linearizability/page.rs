//! A whole history as a page: clients as lanes, operations as bars with the moment at which each took effect.
//!
//! Owns what of a history a page holds, and how much. How it looks, and moving about in it, is in `page.html`, which
//! loads nothing from anywhere. Times are true to scale.

use std::collections::BTreeMap;

use hashbrown::{HashMap, HashSet};
use rustc_hash::FxBuildHasher;
use serde::Serialize;

use super::{Report, Verdict};
use crate::history::{Clock, History, Operation, OperationId};

/// Most operations in a page; of a refusal those before the return that is impossible, else the first.
pub const PAGE_OPERATIONS_MAX: usize = 20_000;

/// Most characters of an operation, and of a reason.
const LABEL_CHARS_MAX: usize = 160;
const REASON_CHARS_MAX: usize = 20_000;

/// The page, with a mark where the data go.
const PAGE: &str = include_str!("page.html");
const MARK: &str = "\"DATA\"";

/// What the page is made of. Times are relative to `start`.
#[derive(Serialize)]
struct Data {
    title: String,
    verdict: &'static str,
    reason: String,
    /// How many operations there are in all.
    operations: usize,
    /// The first time in the page, as a text since it may be more than a number of JavaScript holds; and how long the
    /// page goes on.
    start: String,
    length: u64,
    /// How many steps of the clock are a second; 0: they are none of time.
    second: u64,
    lanes: Vec<String>,
    /// Lane, call, return (−1: never), the moment of effect (−1: none is known), its place in the order from 1 (0:
    /// none), kind and label. Kinds: 0 any, 1 core, 2 context, 3 what cannot be placed.
    bars: Vec<(u32, u64, i64, i64, usize, u8, String)>,
    /// What was done to the system: name, from, until.
    bands: Vec<(String, u64, u64)>,
}

/// The page of `history`, of which `report` was made, under a `title`: a whole HTML file of bounded size.
pub fn page(history: &History, report: &Report, title: &str) -> String {
    let refusal = report.refusal();
    let mut ids: Vec<OperationId> = history.ids().collect();
    ids.sort_by_key(|&id| (history.call(id), id));
    if ids.len() > PAGE_OPERATIONS_MAX {
        let until = refusal.and_then(|refusal| refusal.stuck.returned);
        // A little of what came after it, too.
        let called = until.map_or(0, |until| ids.partition_point(|&id| history.call(id) <= until));
        let end = (called + PAGE_OPERATIONS_MAX / 10).clamp(PAGE_OPERATIONS_MAX, ids.len());
        ids = ids[end - PAGE_OPERATIONS_MAX..end].to_vec();
    }
    let start = ids.first().map_or(0, |&id| history.call(id));
    let end = ids
        .iter()
        .map(|&id| history.returned(id).unwrap_or(history.call(id)))
        .max()
        .unwrap_or(0);
    let (lanes, of_client) = lanes(history, &ids);
    let shown: HashSet<OperationId, FxBuildHasher> = ids.iter().copied().collect();
    let effects = effects(history, report, &shown);
    let is_of = |lines: &[super::OperationLine], id| lines.iter().any(|line| line.id == id);
    let kind = |id: OperationId| match refusal {
        Some(refusal) if refusal.stuck.id == id => 3,
        Some(refusal) if is_of(&refusal.core, id) => 1,
        Some(refusal) if is_of(&refusal.context, id) => 2,
        _ => 0,
    };
    let since = |time: u64| time.saturating_sub(start).min(end - start);
    let bar = |&id: &OperationId| {
        let Operation {
            client, call, returned, ..
        } = history.operation(id);
        let (at, place) = effects
            .get(&id)
            .map_or((-1, 0), |&(at, place)| (since(at) as i64, place));
        let returned = returned.map_or(-1, |returned| since(returned) as i64);
        let label = cut(&history.describe(id), LABEL_CHARS_MAX);
        (of_client[&client], since(call), returned, at, place, kind(id), label)
    };
    let bands = history.disturbances().iter().filter(|one| one.touches(start, end));
    let (verdict, reason) = match &report.verdict {
        Verdict::Linearizable(_) => ("linearizable", String::new()),
        Verdict::NotLinearizable(refusal) => ("not linearizable", refusal.to_string()),
        Verdict::Unknown(why) => ("unknown", why.to_string()),
    };
    let data = Data {
        title: cut(title, LABEL_CHARS_MAX),
        verdict,
        reason: cut(&reason, REASON_CHARS_MAX),
        operations: history.len(),
        start: start.to_string(),
        length: end - start,
        second: match history.clock() {
            Clock::Counter => 0,
            Clock::Milliseconds => 1_000,
            Clock::Microseconds => 1_000_000,
            Clock::Nanoseconds => 1_000_000_000,
        },
        lanes,
        bars: ids.iter().map(bar).collect(),
        bands: bands
            .map(|one| (one.name.clone(), since(one.from), since(one.until.unwrap_or(end))))
            .collect(),
    };
    // Within a script nothing but `<` could end it.
    let data = serde_json::to_string(&data)
        .expect("texts and numbers are JSON")
        .replace('<', "\\u003c");
    PAGE.replacen(MARK, &data, 1)
}

fn cut(text: &str, most: usize) -> String {
    match text.char_indices().nth(most) {
        None => text.to_owned(),
        Some((end, _)) => format!("{}…", &text[..end]),
    }
}

/// The names of the lanes, and that of each client. A client that comes after another has gone for good takes over its
/// lane: Jepsen gives a process that has lost an answer a new number.
fn lanes(history: &History, ids: &[OperationId]) -> (Vec<String>, BTreeMap<u32, u32>) {
    let mut spans: BTreeMap<u32, (u64, u64)> = BTreeMap::new();
    for &id in ids {
        let operation = history.operation(id);
        let span = spans.entry(operation.client).or_insert((operation.call, 0));
        span.1 = span.1.max(operation.returned.unwrap_or(operation.call));
    }
    let mut clients: Vec<(u64, u32, u64)> = spans
        .iter()
        .map(|(&client, &(from, until))| (from, client, until))
        .collect();
    clients.sort_unstable();
    let (mut free_from, mut names): (Vec<u64>, Vec<String>) = (Vec::new(), Vec::new());
    let mut of_client = BTreeMap::new();
    for (from, client, until) in clients {
        let lane = match free_from.iter().position(|&free| free < from) {
            Some(lane) => {
                names[lane] = cut(&format!("{}, {client}", names[lane]), 18);
                lane
            }
            None => {
                free_from.push(0);
                names.push(format!("client {client}"));
                names.len() - 1
            }
        };
        free_from[lane] = until;
        of_client.insert(client, lane as u32);
    }
    (names, of_client)
}

/// When each operation took effect in the order that was found, or in the longest legal prefix, and its place in that.
fn effects(
    history: &History,
    report: &Report,
    shown: &HashSet<OperationId, FxBuildHasher>,
) -> HashMap<OperationId, (u64, usize), FxBuildHasher> {
    let orders: Vec<&[OperationId]> = match &report.verdict {
        Verdict::Linearizable(witness) => witness.orders().collect(),
        Verdict::NotLinearizable(refusal) => vec![&refusal.legal_prefix],
        Verdict::Unknown(_) => Vec::new(),
    };
    let mut effects = HashMap::default();
    for order in orders {
        let mut latest_call = 0;
        for (place, id) in (1..).zip(order) {
            latest_call = history.call(*id).max(latest_call);
            if shown.contains(id) {
                effects.insert(*id, (latest_call, place));
            }
        }
    }
    effects
}
