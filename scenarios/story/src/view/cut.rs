//! Trims a page that would be too large. Events far from the failure go first, and node state changes go last.
//!
//! As long as they fit, the page keeps role and vote changes, faults, client operations, and the causes of the event
//! that it opens at. The remaining space holds the longest possible stretch of events leading up to the failure.

use super::columns::Data;
use super::contents::Contents;
use crate::timeline::Row;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use flate2::Compression;
use flate2::write::GzEncoder;
use std::io::{BufWriter, IntoInnerError};

/// The number of events sampled to estimate the total size.
const SAMPLE: usize = 20_000;
/// The longest chain of causes that is kept.
const CHAIN_MAX: usize = 5_000;
/// If the important events leave room for fewer others than this, they lose their priority.
const STRETCH_MIN: usize = 200;

/// Encodes the data as base64 in at most `room` bytes. Also returns which events were kept.
pub(crate) fn fit(contents: &Contents<'_>, room: usize) -> (String, Vec<bool>) {
    let total = contents.timeline.events.len();
    // The stretch goes a hundredth of the trace beyond the failure, to show what came of it.
    let end = contents.focus().map_or(total, |row| (row + 1 + total / 100).min(total));
    let mut size = estimate_size(contents, end);
    // The estimate is rough, so try the whole trace unless it is far too large.
    if size <= room.saturating_mul(2) {
        let all = vec![true; total];
        let whole = packed(&Data::new(contents, &all));
        if whole.len() <= room {
            return (whole, all);
        }
        size = whole.len();
    }
    let mut important = flag_important(contents);
    let mut stretch = total;
    loop {
        // Aim slightly below the proportional size, so that few attempts are needed.
        stretch = (stretch as u128 * room as u128 / size as u128 * 9 / 10) as usize;
        if stretch < STRETCH_MIN && important.iter().any(|keep| *keep) {
            // The important events alone nearly fill the page. Start over with nothing but a stretch.
            important = vec![false; total];
            stretch = total / 2;
        }
        let keep = flag_kept(&important, end, stretch);
        let data = packed(&Data::new(contents, &keep));
        if data.len() <= room || stretch == 0 {
            return (data, keep);
        }
        size = data.len().max(room + 1);
    }
}

/// Estimates the encoded size of all events. Returns 0 if there are few enough to simply encode them.
fn estimate_size(contents: &Contents<'_>, end: Row) -> usize {
    let total = contents.timeline.events.len();
    if total <= 5 * SAMPLE {
        return 0;
    }
    let sample = flag_kept(&vec![false; total], end.max(SAMPLE), SAMPLE);
    let size = packed(&Data::new(contents, &sample)).len() as u128;
    usize::try_from(size * total as u128 / SAMPLE as u128).unwrap_or(usize::MAX)
}

/// Flags the events to keep: the important ones, and the last `stretch` before `end`.
fn flag_kept(important: &[bool], end: Row, stretch: usize) -> Vec<bool> {
    let from = end.saturating_sub(stretch);
    let inside = |row: Row| (from..end).contains(&row);
    important
        .iter()
        .enumerate()
        .map(|(row, keep)| *keep || inside(row))
        .collect()
}

/// Flags the events that are kept however far they are from the failure.
fn flag_important(contents: &Contents<'_>) -> Vec<bool> {
    const KINDS: [&str; 22] = [
        squall_base::names::CALL_STRUCK,
        "squall:hold-thread",
        "thread-held",
        "squall:stop",
        "process-restarts",
        "boot",
        "crash",
        "restart",
        "pause",
        "resume",
        "cut",
        "mend",
        "impair-links",
        "restore",
        "network",
        "heal",
        "clock",
        "role",
        "stand",
        "vote",
        "violation",
        "install",
    ];
    let events = &contents.timeline.events;
    let mut keep: Vec<bool> = events.iter().map(|event| KINDS.contains(&&*event.kind)).collect();
    for operation in &contents.operations.list {
        keep[operation.call] = true;
        if let Some(row) = operation.returned {
            keep[row] = true;
        }
    }
    let told = contents.list_told();
    for (row, event) in events.iter().enumerate() {
        // The arrival of a message is kept with its send.
        let cause = contents
            .timeline
            .cause(row)
            .map(|cause| &events[cause])
            .filter(|it| it.kind == "send");
        keep[row] |= told.contains(&event.seq) || cause.is_some_and(|it| told.contains(&it.seq));
    }
    for fault in &contents.bands {
        keep[fault.row] = true;
    }
    let chain = std::iter::successors(contents.focus(), |row| contents.timeline.cause(*row));
    for row in chain.take(CHAIN_MAX) {
        keep[row] = true;
    }
    keep
}

/// Compresses the data and encodes it as base64.
pub(crate) fn packed(data: &Data<'_>) -> String {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
    let mut out = BufWriter::with_capacity(64 << 10, &mut encoder);
    serde_json::to_writer(&mut out, data).expect("numbers and texts are JSON");
    // Flushing would end a block of the compressed stream, and make it longer.
    let written = out.into_inner().map_err(IntoInnerError::into_error).map(drop);
    let compressed = written.and_then(|()| encoder.finish());
    STANDARD.encode(compressed.expect("a vector takes all that is written"))
}
