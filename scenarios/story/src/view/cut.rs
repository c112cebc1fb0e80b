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

/// Encodes the data as base64 in at most `room` bytes. Also returns which events were kept.
pub(crate) fn fit(contents: &Contents<'_>, room: usize) -> (String, Vec<bool>) {
    let total = contents.timeline.events.len();
    let end = contents.focus().map_or(total, |row| (row + 1 + total / 100).min(total));
    let mut size = guessed(contents, end);
    if size <= room.saturating_mul(2) {
        let all = vec![true; total];
        let whole = packed(&Data::new(contents, &all));
        if whole.len() <= room {
            return (whole, all);
        }
        size = whole.len();
    }
    let mut important = important(contents);
    let mut stretch = total;
    loop {
        // Aim slightly below the proportional size, so that few attempts are needed.
        stretch = (stretch as u128 * room as u128 / size as u128 * 9 / 10) as usize;
        if stretch < 200 && important.iter().any(|keep| *keep) {
            important = vec![false; total];
            stretch = total / 2;
        }
        let keep = kept(&important, end, stretch);
        let data = packed(&Data::new(contents, &keep));
        if data.len() <= room || stretch == 0 {
            return (data, keep);
        }
        size = data.len().max(room + 1);
    }
}

/// Estimates the encoded size of all events. Returns 0 if there are few enough to simply encode them.
fn guessed(contents: &Contents<'_>, end: Row) -> usize {
    let total = contents.timeline.events.len();
    if total <= 5 * SAMPLE {
        return 0;
    }
    let sample = kept(&vec![false; total], end.max(SAMPLE), SAMPLE);
    let size = packed(&Data::new(contents, &sample)).len() as u128;
    usize::try_from(size * total as u128 / SAMPLE as u128).unwrap_or(usize::MAX)
}

fn kept(important: &[bool], end: Row, stretch: usize) -> Vec<bool> {
    let from = end.saturating_sub(stretch);
    let inside = |row: Row| (from..end).contains(&row);
    important
        .iter()
        .enumerate()
        .map(|(row, keep)| *keep || inside(row))
        .collect()
}

fn important(contents: &Contents<'_>) -> Vec<bool> {
    const KINDS: [&str; 17] = [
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
        operation.returned.into_iter().for_each(|row| keep[row] = true);
    }
    contents.bands.iter().for_each(|band| keep[band.row] = true);
    let chain = std::iter::successors(contents.focus(), |row| contents.timeline.cause(*row));
    chain.take(CHAIN_MAX).for_each(|row| keep[row] = true);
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
