//! Renders a whole history as an HTML page: clients are lanes, and operations are bars marked with their linearization
//! points.
//!
//! This module selects and limits the data. Styling and navigation are in `page.html`, which loads no external
//! resources. Its axis counts calls and returns, or real time on request.

use hashbrown::{HashMap, HashSet};
use rustc_hash::FxBuildHasher;
use serde::Serialize;

use crate::history::{Clock, History, Operation, OperationId};
use crate::linearizability::{Refusal, Report, Verdict};
use crate::sort;

/// The maximum number of operations on a page. A refusal shows its core and those leading up to the impossible
/// return; other verdicts show the first ones.
pub const PAGE_OPERATIONS_MAX: usize = 20_000;

/// The maximum lengths, in characters, of an operation's label and of the reason.
const LABEL_CHARS_MAX: usize = 160;
const REASON_CHARS_MAX: usize = 20_000;

/// The page template, with a placeholder for the data.
const PAGE: &str = include_str!("page.html");
const MARK: &str = "\"DATA\"";

/// Lane, call, return (−1 if never), linearization point (−1 if unknown), 1-based position in the order (0 if none),
/// kind, label and client. The kinds are 0 ordinary, 1 core, 2 context and 3 unplaceable.
type Bar = (u32, u64, i64, i64, usize, u8, String, u32);

/// The data embedded in the page. Times are relative to `start`.
#[derive(Serialize)]
struct Data {
    title: String,
    verdict: &'static str,
    reason: String,
    /// The total number of operations in the history.
    operations: usize,
    /// The earliest time on the page, as a string because it may not fit a JavaScript number. `length` is the duration
    /// shown.
    start: String,
    length: u64,
    /// Clock ticks per second, or 0 for a logical clock.
    second: u64,
    lanes: Vec<String>,
    bars: Vec<Bar>,
    /// The name, start and end of each disturbance.
    bands: Vec<(String, u64, u64)>,
}

/// Renders `history` and its `report` as a self-contained HTML file of bounded size with the given `title`.
pub fn page(history: &History, report: &Report, title: &str) -> String {
    let refusal = report.refusal();
    let kinds = refusal.map(classify).unwrap_or_default();
    let ids = select(history, refusal, &kinds);
    let start = ids.first().map_or(0, |&id| history.call(id));
    let end = ids
        .iter()
        .map(|&id| history.returned(id).unwrap_or(history.call(id)))
        .max()
        .unwrap_or(0);
    let (lanes, of_client) = lanes(history, &ids);
    let shown: HashSet<OperationId, FxBuildHasher> = ids.iter().copied().collect();
    let effects = effects(history, report, &shown);
    let kind = |id: OperationId| kinds.get(&id).copied().unwrap_or(0);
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
        (
            of_client[&client],
            since(call),
            returned,
            at,
            place,
            kind(id),
            label,
            client,
        )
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
    // Only `<` could end the script element early.
    let data = serde_json::to_string(&data)
        .expect("texts and numbers are JSON")
        .replace('<', "\\u003c");
    PAGE.replacen(MARK, &data, 1)
}

/// The kind of each operation that a refusal names, as in a [`Bar`].
type Kinds = HashMap<OperationId, u8, FxBuildHasher>;

fn classify(refusal: &Refusal) -> Kinds {
    let core = refusal.core.iter().map(|line| (line.id, 1));
    let context = refusal.context.iter().map(|line| (line.id, 2));
    core.chain(context).chain([(refusal.stuck.id, 3)]).collect()
}

/// Returns the operations to draw, sorted by call.
fn select(history: &History, refusal: Option<&Refusal>, kinds: &Kinds) -> Vec<OperationId> {
    let mut ids: Vec<OperationId> = history.ids().collect();
    sort::by_key(&mut ids, |&id| history.call(id));
    if ids.len() <= PAGE_OPERATIONS_MAX {
        return ids;
    }
    let until = refusal.and_then(|refusal| refusal.stuck.returned);
    // Include some later operations too.
    let called = until.map_or(0, |until| ids.partition_point(|&id| history.call(id) <= until));
    let end = (called + PAGE_OPERATIONS_MAX / 10).clamp(PAGE_OPERATIONS_MAX, ids.len());
    // The core may begin long before the window, so room is kept for it.
    let mut room = PAGE_OPERATIONS_MAX - kinds.len().min(PAGE_OPERATIONS_MAX / 2);
    let is_shown = |id: &OperationId| {
        let is_plain = !kinds.contains_key(id);
        let fits = room > 0;
        room -= usize::from(is_plain && fits);
        !is_plain || fits
    };
    let latest_first = ids[..end].iter().rev().copied().filter(is_shown);
    let mut shown: Vec<OperationId> = latest_first.take(PAGE_OPERATIONS_MAX).collect();
    shown.reverse();
    shown
}

fn cut(text: &str, most: usize) -> String {
    match text.char_indices().nth(most) {
        None => text.to_owned(),
        Some((end, _)) => format!("{}…", &text[..end]),
    }
}

/// Returns the lane names and each client's lane. A client that starts after another has finished reuses its lane,
/// because Jepsen renumbers a process after a lost response.
fn lanes(history: &History, ids: &[OperationId]) -> (Vec<String>, HashMap<u32, u32, FxBuildHasher>) {
    let mut spans: HashMap<u32, (u64, u64), FxBuildHasher> = HashMap::default();
    for &id in ids {
        let operation = history.operation(id);
        let span = spans.entry(operation.client).or_insert((operation.call, 0));
        span.1 = span.1.max(operation.returned.unwrap_or(operation.call));
    }
    let mut clients: Vec<(u64, u32, u64)> = spans
        .iter()
        .map(|(&client, &(from, until))| (from, client, until))
        .collect();
    sort::by(&mut clients, &Ord::cmp);
    let (mut free_from, mut names): (Vec<u64>, Vec<String>) = (Vec::new(), Vec::new());
    let mut of_client = HashMap::default();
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

/// Returns each operation's linearization point and position in the witness or the longest legal prefix.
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
