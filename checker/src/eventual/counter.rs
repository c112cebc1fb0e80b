//! Counters: every read lies within what the adds called so far can sum to, and a final read is the sum of all
//! acknowledged adds and of any that have an unknown outcome.
//!
//! The lower bound of Jepsen's `counter`, that a read includes every add acknowledged before it, does not hold under
//! eventual consistency. A read that breaks it is only stale, unless it is marked as final.
//!
//! The rule for final reads is that of Maelstrom's `pn-counter`, and such a read may be both wrong and impossible. The
//! check lists the sums that the adds of unknown outcome could have, and leaves a read `unsettled` beyond about 130,000
//! ranges of sums, or four million steps in all.

use std::ops::RangeInclusive;

use super::ending::{Ending, Marks, READ_AT_THE_END, Read};
use super::sums::{STEPS_SHARED, Sums};
use crate::findings::{Kind, Report, Tally, cite};
use crate::history::{Atom, History, Op, Operation, OperationId, Output};
use crate::models::{Counter, ModelMismatch, Sequential};

const WRONG_FINAL: Kind = Kind::forbidden("wrong-final-read", "final reads that are not the sum of the adds");
const IMPOSSIBLE: Kind = Kind::forbidden("impossible-read", "totals beyond anything that the adds can sum to");
const UNSETTLED: Kind = Kind::allowed("unsettled", "last reads that are not shown to be the sum of the adds");
const STALE: Kind = Kind::allowed("stale", "totals that leave out an add acknowledged before them");
const FINALS_DIFFER: Kind = Kind::allowed(
    "final-reads-differ",
    "keys whose last reads differ by adds of unknown outcome",
);
const KINDS: &[Kind] = &[WRONG_FINAL, IMPOSSIBLE, UNSETTLED, STALE, FINALS_DIFFER];
const TOTALS: &[&str] = &["keys", "reads", "final-reads", "attempted", "acknowledged"];

pub(super) fn check(history: &History, initial: i64, marks: &Marks) -> Result<Report, ModelMismatch> {
    for id in history.ids() {
        let Operation { op, output, .. } = history.operation(id);
        if let Some(what) = Counter.mismatch(history, op, output) {
            return Err(ModelMismatch::new(history, id, "counter", what));
        }
    }
    let mut tally = Tally::new("counter", KINDS, TOTALS);
    let mut steps = STEPS_SHARED;
    for ids in super::split_by_key(history) {
        let ending = Ending::new(history, &ids, marks);
        ending.tally(history, &mut tally);
        let adds = Adds::new(history, &ids, initial, &mut steps);
        tally.add("attempted", adds.called.times.len());
        tally.add("acknowledged", adds.acknowledged.times.len());
        for read in ending.reads.iter().rev() {
            if read.is_marked || read.is_closing {
                adds.judge_at_the_end(read, &mut tally);
            } else {
                adds.judge_on_the_way(read.id, &mut tally);
            }
        }
        for &id in &ids {
            // The total that an add returns is a read too.
            if matches!(history.operation(id).op, Op::Add { .. }) {
                adds.judge_on_the_way(id, &mut tally);
            }
        }
        adds.compare(&ending.select(|read| read.is_closing), &mut tally);
    }
    if tally.total("acknowledged") == 0 {
        tally.doubt("record a test in which adds succeed and are then read", || {
            "no add was acknowledged".to_owned()
        });
    }
    marks.note_unanswered(history, &mut tally);
    Ok(tally.finish())
}

/// The sums of the negative and of the positive amounts among some adds.
#[derive(Clone, Copy, Default)]
struct Extent {
    down: i128,
    up: i128,
}

/// Running sums of amounts over time.
struct Timeline {
    times: Vec<u64>,
    /// At `n`, the extent of the first `n` amounts.
    extents: Vec<Extent>,
}

impl Timeline {
    fn new(mut amounts: Vec<(u64, i64)>) -> Self {
        amounts.sort_unstable();
        let mut extent = Extent::default();
        let mut extents = vec![extent];
        for &(_, amount) in &amounts {
            extent.down += i128::from(amount.min(0));
            extent.up += i128::from(amount.max(0));
            extents.push(extent);
        }
        let times = amounts.into_iter().map(|(time, _)| time).collect();
        Timeline { times, extents }
    }

    fn sum_before(&self, time: u64) -> Extent {
        self.extents[self.times.partition_point(|&other| other < time)]
    }

    fn sum_through(&self, time: u64) -> Extent {
        self.extents[self.times.partition_point(|&other| other <= time)]
    }
}

/// A total that an operation returned, and its bounds.
struct Observed {
    total: i128,
    /// If it may include any of the adds that were called before it returned.
    possible: RangeInclusive<i128>,
    /// If it must also include those that were acknowledged before it began.
    fresh: RangeInclusive<i128>,
}

/// The adds to one key.
struct Adds<'h> {
    history: &'h History,
    initial: i128,
    /// All adds, at their calls.
    called: Timeline,
    /// The acknowledged adds, at their responses.
    acknowledged: Timeline,
    /// The initial value plus the acknowledged adds.
    certain: i128,
    /// What the adds of unknown outcome can contribute.
    uncertain: Sums,
}

impl<'h> Adds<'h> {
    fn new(history: &'h History, ids: &[OperationId], initial: i64, steps: &mut usize) -> Self {
        let (mut called, mut acknowledged, mut unknown) = (Vec::new(), Vec::new(), Vec::new());
        for operation in ids.iter().map(|&id| history.operation(id)) {
            if let Some(Atom::Integer(amount)) = operation.op.arguments().next() {
                called.push((operation.call, amount));
                match operation.returned {
                    Some(returned) => acknowledged.push((returned, amount)),
                    None => unknown.push(amount),
                }
            }
        }
        let (initial, acknowledged) = (i128::from(initial), Timeline::new(acknowledged));
        let all = acknowledged.sum_through(u64::MAX);
        Adds {
            history,
            initial,
            called: Timeline::new(called),
            acknowledged,
            certain: initial + all.down + all.up,
            uncertain: Sums::new(&unknown, steps),
        }
    }

    fn observe(&self, id: OperationId) -> Option<Observed> {
        let operation = self.history.operation(id);
        let Output::Value(Atom::Integer(total)) = operation.output? else {
            return None;
        };
        let may = self.called.sum_through(operation.returned?);
        let must = self.acknowledged.sum_before(operation.call);
        Some(Observed {
            total: i128::from(total),
            possible: self.initial + may.down..=self.initial + may.up,
            fresh: self.initial + may.down + must.up..=self.initial + may.up + must.down,
        })
    }

    /// Judges an operation that may lag. Returns whether what it returned is possible.
    fn judge_on_the_way(&self, id: OperationId, tally: &mut Tally) -> bool {
        let Some(observed) = self.observe(id) else { return true };
        let cited = || cite(self.history, id);
        if !observed.possible.contains(&observed.total) {
            tally.record(IMPOSSIBLE, &[id], || {
                let possible = show(&observed.possible);
                format!(
                    "{} is impossible: whichever of the adds called by then took effect, the total is {possible}.",
                    cited()
                )
            });
            return false;
        }
        if !observed.fresh.contains(&observed.total) {
            tally.record(STALE, &[id], || {
                let fresh = show(&observed.fresh);
                format!(
                    "{} is stale: with every add acknowledged before it, the total is {fresh}.",
                    cited()
                )
            });
        }
        true
    }

    /// Judges a marked or closing read.
    fn judge_at_the_end(&self, read: &Read, tally: &mut Tally) {
        let observed = self.observe(read.id).expect("a completed read returns an integer");
        let cited = || cite(self.history, read.id);
        // A marked read that writes overlap or follow is held only to the adds that were acknowledged before it.
        let is_right = if read.is_quiet {
            self.uncertain.contains(observed.total - self.certain)
        } else {
            Some(observed.fresh.contains(&observed.total))
        };
        let expected = || {
            let certain = self.certain;
            if !read.is_quiet {
                let fresh = show(&observed.fresh);
                format!("with every add acknowledged before it, the total is {fresh}")
            } else if self.called.times.len() == self.acknowledged.times.len() {
                format!("the acknowledged adds make the total {certain}")
            } else {
                let rest = observed.total - certain;
                format!(
                    "the acknowledged adds make the total {certain}, and no choice of the adds of unknown outcome \
                     sums to the remaining {rest}"
                )
            }
        };
        match is_right {
            Some(true) => {}
            Some(false) if read.is_marked => {
                tally.record(WRONG_FINAL, &[read.id], || {
                    format!("{} is marked as final, but {}.", cited(), expected())
                });
                // A total that no adds can make is another bug than a lost add.
                if !observed.possible.contains(&observed.total) {
                    self.judge_on_the_way(read.id, tally);
                }
            }
            Some(false) => {
                if self.judge_on_the_way(read.id, tally) {
                    let reason = || format!("{} is a last read but not marked as final, and {}", cited(), expected());
                    tally.record(UNSETTLED, &[read.id], || reason() + ".");
                    tally.doubt(READ_AT_THE_END, reason);
                }
            }
            None => {
                let reason = || {
                    format!(
                        "the adds of unknown outcome have too many different sums to tell whether one explains {}",
                        cited()
                    )
                };
                tally.record(UNSETTLED, &[read.id], || {
                    format!("It is undecided, because {}.", reason())
                });
                tally.doubt("add smaller amounts, or spread the adds over more keys", reason);
            }
        }
    }

    /// Notes if two of `closing` are right but differ: an add of unknown outcome may take effect between them.
    fn compare(&self, closing: &[Read], tally: &mut Tally) {
        let mut right = closing.iter().filter_map(|read| {
            let total = self.observe(read.id)?.total;
            (self.uncertain.contains(total - self.certain)?).then_some((read.id, total))
        });
        if let Some((last, total)) = right.next()
            && let Some((other, _)) = right.find(|&(_, other)| other != total)
        {
            tally.record(FINALS_DIFFER, &[other, last], || {
                let (other, last) = (cite(self.history, other), cite(self.history, last));
                format!("{other} and {last} differ, which adds of unknown outcome can explain.")
            });
        }
    }
}

fn show(range: &RangeInclusive<i128>) -> String {
    match (range.start(), range.end()) {
        (least, most) if least == most => least.to_string(),
        (least, most) => format!("between {least} and {most}"),
    }
}
