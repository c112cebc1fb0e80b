//! Sets and broadcast: the fate of each element, in the terms of Jepsen's `set-full`.
//!
//! An element is *known* once an add of it is acknowledged or a read returns it. A read *misses* an element if it lacks
//! it although it began after the element was known. Only the latest read that lacks an element matters, and that read
//! follows from how many reads in a row, counted from the end, hold the element. So the work is linear in what the
//! reads returned, and not in reads times elements.
//!
//! The last read is *final* if it is marked. If it is quiet but unmarked, it counts as final in two cases: the file has
//! no marks at all, or some marked read of the same key has completed. In a file without marks, `lost` therefore
//! assumes that the test waited before its last read, and the report says so.
//!
//! `lost`, `stale` and `never-read` follow Jepsen's `set-full`. Unlike `set-full`, Squall does not take a read as final
//! while writes go on, does not accept final reads that disagree, and looks for unexpected elements.
//!
//! An element that was removed is never lost or stale. The last reads must agree on such an element. They must contain
//! it if an add followed every remove, and lack it if a remove followed every add. Otherwise the element is
//! `unsettled`.

use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;

use super::ending::{Ending, Marks, READ_AT_THE_END, Read};
use crate::findings::{Kind, Report, Tally, cite, cite_failed};
use crate::history::{Atom, History, Op, Operation, OperationId, Output, OwnedValue, Value};
use crate::models::{ModelMismatch, Sequential, Set};

const LOST: Kind = Kind::forbidden("lost", "elements that were known, and that the last read lacks");
const DIVERGED: Kind = Kind::forbidden("diverged", "acknowledged elements that a read marked as final lacks");
const UNEXPECTED: Kind = Kind::forbidden("unexpected", "elements that were read, but that no add explains");
const DUPLICATED: Kind = Kind::allowed("duplicated", "elements that one read holds more than once");
const UNSETTLED: Kind = Kind::allowed("unsettled", "elements whose fate the last reads leave open");
const STALE: Kind = Kind::allowed("stale", "elements that a read missed and a later read holds");
const NEVER_READ: Kind = Kind::allowed("never-read", "elements that no read holds, and none had to");
const KINDS: &[Kind] = &[LOST, DIVERGED, UNEXPECTED, DUPLICATED, UNSETTLED, STALE, NEVER_READ];
const TOTALS: &[&str] = &[
    "keys",
    "reads",
    "final-reads",
    "attempted",
    "acknowledged",
    "stable",
    "removed",
];

/// The adds that failed, by key and element.
type FailedAdds<'h> = HashMap<(Atom, Atom), &'h Operation, FxBuildHasher>;

pub(super) fn check(history: &History, initial: &[OwnedValue], marks: &Marks) -> Result<Report, ModelMismatch> {
    for id in history.ids() {
        let Operation { op, output, .. } = history.operation(id);
        let mismatch = match op {
            Op::Add { .. } | Op::Remove { .. } | Op::Read { .. } => Set.mismatch(history, op, output),
            _ => Some("an eventually consistent set has add, remove and read"),
        };
        if let Some(what) = mismatch {
            return Err(ModelMismatch::new(history, id, "set", what));
        }
    }
    let mut failed = FailedAdds::default();
    for operation in &history.import().failed {
        if let Op::Add { key, value } = operation.op {
            failed.entry((key, value)).or_insert(operation);
        }
    }
    let mut initial: Vec<_> = initial.iter().map(OwnedValue::as_value).collect();
    initial.sort_unstable();
    initial.dedup();

    let mut tally = Tally::new("set", KINDS, TOTALS);
    for ids in super::split_by_key(history) {
        let ending = Ending::new(history, &ids, marks);
        ending.tally(history, &mut tally);
        let mut elements = Elements::new(history, &initial);
        elements.note_writes(&ids);
        elements.note_reads(&ending.reads);
        let marked = ending.select(|read| read.is_marked);
        // A test that marks its final reads thereby says that the reads before them are not final.
        let is_last_final = |last: &Read| last.is_marked || last.is_quiet && (marks.is_empty() || !marked.is_empty());
        let judge = Judge {
            history,
            failed: &failed,
            key: history.operation(ids[0]).op.key(),
            reads: &ending.reads,
            is_last_final: ending.reads.first().is_some_and(is_last_final),
            closing: ending.select(|read| read.is_closing),
            marked,
        };
        for element in &elements.all {
            judge.judge(element, &mut tally);
        }
    }
    if tally.total("stable") + tally.total("removed") == 0 {
        tally.doubt("record a test in which adds succeed and are then read", || {
            "no element was added and then read".to_owned()
        });
    }
    if marks.is_empty() {
        tally.note(
            "No read is marked as final, so the last read of a key counts as final if it began after the last write.",
        );
    }
    marks.note_unanswered(history, &mut tally);
    Ok(tally.finish())
}

/// The bytes that one element takes, in tables that may be half empty.
pub(super) const ELEMENT_BYTES: usize = 2 * (size_of::<Element<'_>>() + size_of::<(Atom, usize)>());

/// The adds of an element, or its removes.
#[derive(Clone, Copy, Default)]
struct Writes {
    /// The first to be called.
    first: Option<OperationId>,
    /// The first to be acknowledged.
    acknowledged: Option<OperationId>,
    /// The latest call of an acknowledged one.
    last_call: Option<u64>,
    /// When all were over: never, if an outcome is unknown.
    end: u64,
}

impl Writes {
    fn note(&mut self, history: &History, id: OperationId) {
        let Operation { call, returned, .. } = history.operation(id);
        if self.first.is_none_or(|first| call < history.call(first)) {
            self.first = Some(id);
        }
        if returned.is_some() {
            if self.acknowledged.is_none_or(|other| returned < history.returned(other)) {
                self.acknowledged = Some(id);
            }
            self.last_call = self.last_call.max(Some(call));
        }
        self.end = self.end.max(returned.unwrap_or(u64::MAX));
    }

    /// Returns whether one of these was acknowledged, and began after all of `others` were over.
    fn follow(&self, others: &Writes) -> bool {
        self.last_call
            .is_some_and(|call| others.first.is_none() || call > others.end)
    }
}

/// What happened to one element of one key.
struct Element<'h> {
    value: Value<'h>,
    is_initial: bool,
    adds: Writes,
    removes: Writes,
    /// Of the reads that hold it, the first to return.
    first_seen: Option<OperationId>,
    /// Of the reads that hold it, the last to begin.
    last_seen: Option<OperationId>,
    /// The read that was last found to hold it.
    visited: Option<OperationId>,
    /// The earliest read that holds it twice.
    duplicated: Option<OperationId>,
    /// How many reads in a row hold it, counted from the last. That is the index of the latest read that lacks it.
    streak: usize,
    /// The same among the marked reads.
    streak_marked: usize,
    /// The same among the closing reads.
    streak_closing: usize,
    is_in_a_closing_read: bool,
}

/// The elements of one key, in the order in which they were met.
struct Elements<'h> {
    history: &'h History,
    all: Vec<Element<'h>>,
    places: HashMap<Atom, usize, FxBuildHasher>,
}

impl<'h> Element<'h> {
    fn new(value: Value<'h>, is_initial: bool) -> Self {
        Element {
            value,
            is_initial,
            adds: Writes::default(),
            removes: Writes::default(),
            first_seen: None,
            last_seen: None,
            visited: None,
            duplicated: None,
            streak: 0,
            streak_marked: 0,
            streak_closing: 0,
            is_in_a_closing_read: false,
        }
    }
}

impl<'h> Elements<'h> {
    fn new(history: &'h History, initial: &[Value<'h>]) -> Self {
        // An initial element that the history never mentions has no atom, and is never looked up.
        let place = |(place, &value)| Some((history.atom(value)?, place));
        Elements {
            history,
            all: initial.iter().map(|&value| Element::new(value, true)).collect(),
            places: initial.iter().enumerate().filter_map(place).collect(),
        }
    }

    fn find_or_insert(&mut self, atom: Atom) -> &mut Element<'h> {
        let place = *self.places.entry(atom).or_insert(self.all.len());
        if place == self.all.len() {
            self.all.push(Element::new(self.history.value(atom), false));
        }
        &mut self.all[place]
    }

    fn note_writes(&mut self, ids: &[OperationId]) {
        let history = self.history;
        for &id in ids {
            let operation = history.operation(id);
            match operation.op {
                // An add that answers "not new" also vouches for its element.
                Op::Add { value, .. } => self.find_or_insert(value).adds.note(history, id),
                // A remove that found nothing changed nothing.
                Op::Remove { value, .. } if operation.output != Some(Output::Done(false)) => {
                    self.find_or_insert(value).removes.note(history, id);
                }
                _ => {}
            }
        }
    }

    /// Notes what `reads` hold, which come latest first.
    fn note_reads(&mut self, reads: &[Read]) {
        let history = self.history;
        let (mut marked, mut closing) = (0, 0);
        for (index, read) in reads.iter().enumerate() {
            let atoms = match history.operation(read.id).output {
                Some(Output::Value(Atom::List(list))) => history.list(list),
                _ => &[],
            };
            for &atom in atoms {
                let element = self.find_or_insert(atom);
                if element.visited.replace(read.id) == Some(read.id) {
                    element.duplicated = Some(read.id);
                    continue;
                }
                element.last_seen.get_or_insert(read.id);
                let is_earlier = |first| Some(read.returned) <= history.returned(first);
                if element.first_seen.is_none_or(is_earlier) {
                    element.first_seen = Some(read.id);
                }
                element.streak += usize::from(element.streak == index);
                element.streak_marked += usize::from(read.is_marked && element.streak_marked == marked);
                element.streak_closing += usize::from(read.is_closing && element.streak_closing == closing);
                element.is_in_a_closing_read |= read.is_closing;
            }
            marked += usize::from(read.is_marked);
            closing += usize::from(read.is_closing);
        }
    }
}

/// Judges the elements of one key. Each list of reads has the latest first.
struct Judge<'a> {
    history: &'a History,
    failed: &'a FailedAdds<'a>,
    key: Atom,
    reads: &'a [Read],
    marked: Vec<Read>,
    closing: Vec<Read>,
    /// Whether what the last read misses is lost.
    is_last_final: bool,
}

impl Judge<'_> {
    fn judge(&self, element: &Element<'_>, tally: &mut Tally) {
        let (history, value) = (self.history, element.value);
        tally.add("attempted", usize::from(element.adds.first.is_some()));
        tally.add("acknowledged", usize::from(element.adds.acknowledged.is_some()));
        if let Some(read) = element.duplicated {
            tally.record(DUPLICATED, &[read], || {
                format!("{value} is more than once in {}.", cite(history, read))
            });
        }
        if let Some(read) = element.first_seen
            && !element.is_initial
            && (element.adds.first).is_none_or(|add| history.returned(read) < Some(history.call(add)))
        {
            tally.record(UNEXPECTED, &[read, element.adds.first.unwrap_or(read)], || {
                self.explain_unexpected(element, read)
            });
            let first = &mut tally.finding(UNEXPECTED).element;
            *first = first.or_else(|| history.atom(value));
        } else if element.removes.first.is_some() {
            self.judge_removed(element, tally);
        } else {
            self.judge_added(element, tally);
        }
    }

    fn explain_unexpected(&self, element: &Element<'_>, read: OperationId) -> String {
        let history = self.history;
        let atom = history.atom(element.value).expect("a read holds it");
        let but = match (self.failed.get(&(self.key, atom)), element.adds.first) {
            (Some(failed), None) => format!("every add of it failed, such as {}", cite_failed(history, failed)),
            (Some(_), Some(add)) => format!("its first add that did not fail began later: {}", cite(history, add)),
            (None, Some(add)) => format!("its first add began later: {}", cite(history, add)),
            (None, None) => "nobody added it".to_owned(),
        };
        format!("{} is in {}, but {but}.", element.value, cite(history, read))
    }

    fn judge_added(&self, element: &Element<'_>, tally: &mut Tally) {
        let (history, value) = (self.history, element.value);
        let witnesses = [element.adds.acknowledged, element.first_seen];
        let known = witnesses.into_iter().flatten().min_by_key(|&id| history.returned(id));
        let follows = |witness: Option<OperationId>, read: &Read| {
            element.is_initial || witness.is_some_and(|id| history.returned(id) < Some(read.call))
        };
        let tell = |witness: Option<OperationId>, read: &Read| {
            let since = match witness.filter(|_| !element.is_initial) {
                None => "is in the initial value".to_owned(),
                Some(id) if witness == element.first_seen => format!("was seen by {}", cite(history, id)),
                Some(id) => format!("was added by {}", cite(history, id)),
            };
            format!("{value} {since}, but is missing from {}", cite(history, read.id))
        };
        let list_cited = |witness: Option<OperationId>, read: &Read| {
            [read.id, witness.filter(|_| !element.is_initial).unwrap_or(read.id)]
        };

        let missed = self.reads.get(element.streak).filter(|read| follows(known, read));
        let seen_call = element.last_seen.map(|id| history.call(id));
        // Whether a read that stands at the end misses the element, without proving it lost.
        let mut open = (self.closing.get(element.streak_closing)).filter(|read| follows(known, read));
        match (missed, element.last_seen) {
            (Some(read), _) if seen_call < Some(read.call) && self.is_last_final => {
                return tally.record(LOST, &list_cited(known, read), || {
                    format!("{}, the last read.", tell(known, read))
                });
            }
            (Some(read), Some(later)) if seen_call > Some(read.call) => {
                tally.add("stable", 1);
                tally.record(STALE, &[known.unwrap_or(later), read.id, later], || {
                    format!("{}; the later {} holds it.", tell(known, read), cite(history, later))
                });
            }
            // The last read is not final, or two reads began last and disagree.
            (Some(read), _) => open = Some(read),
            (None, Some(_)) => tally.add("stable", 1),
            (None, None) => tally.record(NEVER_READ, element.adds.first.as_slice(), || match element.adds.first {
                Some(add) => format!("No read holds {value}, the element of {}.", cite(history, add)),
                None => format!("No read holds {value}, which is in the initial value."),
            }),
        }

        // An add of unknown outcome may take effect between two final reads, so only an acknowledgement binds them all.
        let acknowledged = element.adds.acknowledged;
        if let Some(read) = (self.marked.get(element.streak_marked)).filter(|read| follows(acknowledged, read)) {
            tally.record(DIVERGED, &list_cited(acknowledged, read), || {
                format!("{}, which is marked as final.", tell(acknowledged, read))
            });
        } else if let Some(read) = open {
            let reason = || format!("{}, and nothing shows whether it would have arrived", tell(known, read));
            tally.record(UNSETTLED, &list_cited(known, read), || reason() + ".");
            tally.doubt(READ_AT_THE_END, reason);
        }
    }

    /// Replicated sets differ in whether an add or a remove wins, even if one follows the other: a replica may ignore
    /// the remove of an element that has not reached it, or never take an element back. So no outcome is forbidden, but
    /// only one on which the closing reads agree, and which respects real time, counts as convergence.
    fn judge_removed(&self, element: &Element<'_>, tally: &mut Tally) {
        let (history, value) = (self.history, element.value);
        let Some(last) = self.closing.first() else { return };
        let is_held = element.is_in_a_closing_read;
        let lacking = self.closing.get(element.streak_closing);
        let (read, what) = match lacking {
            Some(read) if is_held => (read, "is in another of the last reads, but not in"),
            Some(read) if element.adds.follow(&element.removes) => {
                (read, "was added after every remove of it, but is missing from")
            }
            None if element.removes.follow(&element.adds) => (last, "was removed after every add of it, but is in"),
            _ => return tally.add("removed", 1),
        };
        let reason = || {
            format!(
                "{value} {what} {}; whether that is wrong depends on how the set resolves adds and removes",
                cite(history, read.id)
            )
        };
        tally.record(UNSETTLED, &[read.id], || reason() + ".");
        tally.doubt(
            "compare that element with the set's own rule, or record a test without removes",
            reason,
        );
    }
}
