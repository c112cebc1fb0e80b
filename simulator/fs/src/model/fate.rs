//! What a power cut or a failed sync leaves of one file's unsynced updates.
//!
//! Each write is kept, lost or torn. After the first that is not kept, all later ones are lost, unless the disk
//! reorders. A sector then holds the latest copy that survived, and the file has one of the lengths that it has had, or
//! ends with a sector of an append.

use super::content::{Action, Content, Update, Write};
use super::image::Layout;
use super::ranges::{Ranges, intersect, list_blocks};
use super::{Number, SECTOR_BYTES};
use crate::PAGE_BYTES;
use simulator::internal::volume::Drive;
use simulator::{Ratio, Stream, Topic};
use std::collections::BTreeSet;
use std::iter;
use std::ops::Range;

/// As decisions. Any greater number is a torn write, and the seed of its pattern.
const KEPT: u64 = 0;
const LOST: u64 = 1;
const PATTERNS: u64 = 1 << 16;

/// What is lost of a file's layout, which the journal has decided.
pub(super) struct LostChanges<'a> {
    pub numbers: &'a BTreeSet<Number>,
    /// The length is part of the journal too. No write from this number on can have made the file longer.
    pub growth_ends: Number,
}

/// What has become of a write.
pub(super) struct Outcome {
    pub number: Number,
    pub write: Write,
    /// How many of its bytes are on the disk, or were overwritten there by a later write.
    pub survived: u64,
    /// How many of the others were appended, and read as zeros.
    pub zeros: u64,
    /// Whether any of it was saved after an earlier write was not.
    pub overtook: bool,
    pub is_torn: bool,
    pub is_torn_in_sector: bool,
}

/// The parts of a write that reach the disk by themselves.
#[derive(Default)]
struct Fate {
    parts: Vec<Range<u64>>,
    /// How far the length on the disk has followed it: as far as its end, a sector's end, or not at all.
    reached: u64,
    is_torn: bool,
    overtook: bool,
}

/// Draws how many of `count` things that are not synced have been saved all the same, as Linux does in the background.
/// Without this, a crash would nearly always lose all but the first few.
pub(super) fn draw_written_back(count: usize, stream: &mut Stream) -> usize {
    if count > 2 && stream.below(2) == 0 {
        stream.below(count as u64) as usize
    } else {
        0
    }
}

/// Decides the fate of each write, oldest first.
fn decide_fates(writes: &[&Write], drive: &mut dyn Drive) -> Vec<Fate> {
    let config = drive.config();
    let tears_sectors = drive.model().tear_sectors;
    let keeps_none = config.lost.ppm() + config.torn.ppm() >= Ratio::ONE.ppm();
    // This is decided even if its rate is zero, so that the decisions of a run stay in place when it is turned off.
    drive.begin(Topic::WriteOrder);
    let reorders = drive.decide(&mut |stream| stream.chance(config.reorder).into()) > 0 && !config.reorder.is_zero();
    drive.begin(Topic::Fate);
    let mut written_back = None;
    let mut is_intact = true;
    let mut fates = Vec::new();
    for (index, write) in writes.iter().enumerate() {
        let decision = if is_intact || reorders {
            drive.decide(&mut |stream| {
                if index < *written_back.get_or_insert_with(|| draw_written_back(writes.len(), stream)) && !keeps_none {
                    return KEPT;
                }
                let draw = stream.below(Ratio::ONE.ppm().into()) as u32;
                if draw < config.lost.ppm() {
                    LOST
                } else if draw < config.lost.ppm() + config.torn.ppm() {
                    LOST + 1 + stream.below(PATTERNS)
                } else {
                    KEPT
                }
            })
        } else {
            fates.push(Fate::default());
            continue;
        };
        // The decisions of a shrunk run may ask for what its settings do not allow.
        let is_torn = !config.torn.is_zero() && (decision > LOST || keeps_none && config.lost.is_zero());
        let mut fate = if is_torn {
            tear(write, decision, tears_sectors)
        } else if !config.lost.is_zero() && (decision != KEPT || keeps_none) {
            Fate::default()
        } else {
            Fate {
                parts: vec![write.span()],
                reached: write.range.end,
                ..Fate::default()
            }
        };
        let is_kept = fate.reached > 0 && !fate.is_torn;
        fate.overtook = !is_intact && !fate.parts.is_empty();
        is_intact &= is_kept;
        fates.push(fate);
    }
    fates
}

/// Draws which sectors of a write survive, and how far the file has grown for it. Something is always missing.
fn tear(write: &Write, pattern: u64, tears_sectors: bool) -> Fate {
    let stream = &mut Stream::new(pattern, "torn-write", 0);
    let Range { start, end } = write.range;
    let span = write.span();
    let sectors = (span.end - span.start) / SECTOR_BYTES;
    let mut parts = if tears_sectors && end - start > 1 && (sectors == 1 || stream.below(2) == 0) {
        iter::once(span.start..stream.range(start + 1, end - 1)).collect()
    } else {
        draw_sectors(&span, stream)
    };
    parts.retain(|part| !part.is_empty());
    let mut reached = match stream.below(8) {
        0..4 => end,
        4..7 => parts.last().map_or(end, |part| part.end.min(end)),
        _ => end.min(span.start + SECTOR_BYTES * stream.below(sectors + 1)),
    };
    // The data is written before the length, so a write that overwrites and appends may lack only that.
    if start < write.old_len && write.old_len < end && stream.below(4) == 0 {
        reached = end.min(span.start + SECTOR_BYTES * stream.below(sectors));
        parts = vec![span];
    }
    Fate {
        parts,
        reached,
        is_torn: true,
        overtook: false,
    }
}

/// Draws some of the sectors of `span`, but never all. So one sector does not tear: it is lost.
fn draw_sectors(span: &Range<u64>, stream: &mut Stream) -> Vec<Range<u64>> {
    let gap = span.start + SECTOR_BYTES * stream.below((span.end - span.start) / SECTOR_BYTES);
    match stream.below(4) {
        0 if gap > span.start => iter::once(span.start..gap).collect(),
        0 | 1 => vec![span.start..gap, gap + SECTOR_BYTES..span.end],
        // Linux sends pages to the disk in any order, and the disk may do so with their sectors.
        shape => {
            let size = if shape == 2 && span.end - span.start > PAGE_BYTES {
                PAGE_BYTES
            } else {
                SECTOR_BYTES
            };
            let others = list_blocks(span, size).filter(|block| *block != gap / size);
            let kept = others.filter(|_| stream.below(3) > 0);
            kept.map(|block| intersect(span, &(block * size..(block + 1) * size)))
                .collect()
        }
    }
}

fn to_write(update: &Update) -> Option<&Write> {
    match &update.action {
        Action::Write(write) => Some(write),
        Action::Layout(_) => None,
    }
}

impl Content {
    /// Decides the updates before `end`, and puts what survives on the disk. The cache stays as it is.
    ///
    /// `lost` is `None` after a failed sync. The machine then runs on, and saves the file's length and layout.
    pub(super) fn decide(
        &mut self,
        end: Number,
        lost: Option<&LostChanges<'_>>,
        drive: &mut dyn Drive,
    ) -> Vec<Outcome> {
        let updates: Vec<Update> = iter::from_fn(|| self.pop_before(end)).collect();
        let writes: Vec<&Write> = updates.iter().filter_map(to_write).collect();
        let mut fates = if writes.is_empty() {
            Vec::new()
        } else {
            decide_fates(&writes, drive)
        };
        let durable_len = self.disk.len;
        self.save_survivors(&updates, &mut fates, lost);
        let steps = assess(updates, fates, lost);
        if lost.is_some() && drive.model().safe_append {
            self.cut_at_first_gap(&steps, durable_len);
        }
        self.disk.clear(&(self.disk.len..u64::MAX / 2));
        let mut outcomes = Vec::new();
        for step in steps {
            let Step::Write {
                mut outcome,
                needed,
                saved,
            } = step
            else {
                continue;
            };
            let Write { range, old_len, .. } = &outcome.write;
            let missing = count(&needed) - saved.count_within(0..self.disk.len);
            outcome.survived = count(range) - missing;
            let appended = intersect(&needed, &(*old_len..self.disk.len));
            outcome.zeros = count(&appended) - saved.count_within(appended);
            outcomes.push(outcome);
        }
        outcomes
    }

    /// Applies the updates in order, and leaves in each fate the parts that it has applied.
    fn save_survivors(&mut self, updates: &[Update], fates: &mut [Fate], lost: Option<&LostChanges<'_>>) {
        let mut growth_ends = lost.map_or(Number::MAX, |lost| lost.growth_ends);
        // What is written beyond the end after a truncation goes to new blocks. Without the truncation, nothing leads
        // to those.
        let mut reach = 0..u64::MAX;
        let mut fates = fates.iter_mut();
        for update in updates {
            let write = match &update.action {
                Action::Write(write) => write,
                Action::Layout(layout) if lost.is_some_and(|lost| lost.numbers.contains(&update.number)) => {
                    growth_ends = growth_ends.min(update.number);
                    if let Layout::Resize(len) = layout {
                        reach.end = reach.end.min(len.next_multiple_of(SECTOR_BYTES));
                    }
                    continue;
                }
                Action::Layout(layout) => {
                    self.disk.apply(layout);
                    continue;
                }
            };
            let fate = fates.next().expect("each write has a fate");
            fate.parts.push(write.synced.clone());
            fate.parts.retain_mut(|part| {
                *part = intersect(part, &reach);
                !part.is_empty()
            });
            for part in &fate.parts {
                write.copy_to(&mut self.disk, part);
            }
            let reached = fate.reached.max(write.synced.end.min(write.range.end));
            if lost.is_none() || reached > self.disk.len && update.number < growth_ends {
                // Its end may lie within an earlier append that was lost, and is then no length that the file has had.
                let len = if lost.is_none() || reached == write.range.end {
                    write.new_len
                } else {
                    reached
                };
                self.disk.len = self.disk.len.max(len);
            }
        }
    }

    /// Shortens the file to its first appended byte that was not saved, but by nothing that a sync has covered.
    fn cut_at_first_gap(&mut self, steps: &[Step], durable_len: u64) {
        let mut least = durable_len;
        let mut gap = u64::MAX;
        for step in steps {
            match step {
                Step::Write { outcome, needed, saved } => {
                    let write = &outcome.write;
                    let appended = intersect(needed, &(write.old_len..u64::MAX));
                    gap = gap.min(saved.find_gap(appended).unwrap_or(u64::MAX));
                    least = least.max(write.synced.end.min(write.new_len));
                }
                // A length that was asked for comes with its zeros.
                Step::Layout(Layout::Resize(len)) => least = *len,
                Step::Layout(Layout::Allocate {
                    range,
                    keeps_length: false,
                }) => least = least.max(range.end),
                Step::Layout(_) => {}
            }
        }
        self.disk.len = self.disk.len.min(gap.max(least));
    }
}

fn count(range: &Range<u64>) -> u64 {
    range.end.saturating_sub(range.start)
}

/// A write that has been decided, or a change of the layout that has survived.
enum Step {
    Write {
        outcome: Outcome,
        /// Its bytes, without those that a truncation has since taken on purpose.
        needed: Range<u64>,
        /// Those of them that it or a later write has saved.
        saved: Ranges,
    },
    Layout(Layout),
}

/// Finds out what was saved of each write. A later write saves what an earlier one has put into the same sector.
fn assess(updates: Vec<Update>, mut fates: Vec<Fate>, lost: Option<&LostChanges<'_>>) -> Vec<Step> {
    let mut saved_later = Ranges::default();
    let mut shortest_later = u64::MAX;
    let mut steps = Vec::new();
    for Update { number, action } in updates.into_iter().rev() {
        let write = match action {
            Action::Write(write) => write,
            Action::Layout(_) if lost.is_some_and(|lost| lost.numbers.contains(&number)) => continue,
            Action::Layout(layout) => {
                if let Layout::Resize(len) = layout {
                    shortest_later = shortest_later.min(len);
                }
                steps.push(Step::Layout(layout));
                continue;
            }
        };
        let fate = fates.pop().expect("each write has a fate");
        let is_torn_in_sector = fate.parts.iter().any(|part| !part.end.is_multiple_of(SECTOR_BYTES));
        for part in fate.parts {
            saved_later.insert(part);
        }
        let needed = intersect(&write.range, &(0..shortest_later));
        let mut saved = Ranges::default();
        for part in saved_later.within(needed.clone()) {
            saved.insert(part);
        }
        let outcome = Outcome {
            number,
            write,
            survived: 0,
            zeros: 0,
            overtook: fate.overtook,
            is_torn: fate.is_torn,
            is_torn_in_sector,
        };
        steps.push(Step::Write { outcome, needed, saved });
    }
    steps.reverse();
    steps
}
