//! Infers from the responses which versions each transaction read, and finds anomalies that no order can explain.
//!
//! This is Elle's inference (Kingsbury and Alvaro 2020). The version order comes from `lists` and, for registers, from
//! `hints`. Each value must be written to a key only once; otherwise there is no verdict.

use std::borrow::Cow;

use hashbrown::{HashMap, HashSet};
use rustc_hash::FxBuildHasher;

use super::database::{Database, MicroOp, START, Unanalyzable, Writer};
use super::graph::Edge;
use super::hints;
use super::level::Level;
use super::lists::{self, LongestRead, Version};
use super::report::{DirectAnomaly, DirectKind};
use crate::history::Atom;
use crate::sort;

/// An external read: a version that a transaction read but did not write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct View {
    pub(super) txn: u32,
    pub(super) key: u32,
    /// The transaction that wrote the version.
    pub(super) writer: u32,
    /// For a list, the length of the version.
    pub(super) length: u32,
}

/// The position given to items that were never read, and to register writes.
pub(super) const UNREAD: u32 = u32::MAX;

/// The most readers of a register's initial value that are ordered before its writers pair by pair, and only on demand.
pub(super) const INITIAL_READERS_MAX: usize = 8;

/// Dependencies that do not follow from views and versions.
#[derive(Clone, Debug)]
pub(super) enum Dependency {
    One(u32, u32, Edge),
    /// A dependency that holds only at snapshot isolation and above, where no other write to a key comes between a read
    /// of it and the commit.
    UnderSnapshots(u32, u32, Edge),
    /// Every transaction in the first list precedes every one in the second.
    All(Vec<u32>, Vec<u32>, Edge),
}

/// The results of the inference.
#[derive(Default)]
pub(super) struct Inferred {
    /// The anomalies that need no cycle and that the level forbids.
    pub(super) direct: Vec<DirectAnomaly>,
    pub(super) dependencies: Vec<Dependency>,
    /// Sorted by transaction and then by step, followed by the views that hints add.
    pub(super) views: Vec<View>,
    /// Whether a transaction took effect.
    pub(super) is_committed: Vec<bool>,
    /// The writers of each register. Empty for lists.
    pub(super) writers: Vec<Vec<u32>>,
    /// For each append step, the 1-based position of its item in the list, or [`UNREAD`].
    pub(super) positions: Vec<u32>,
    /// For each list, the transactions that appended an item that was never read.
    pub(super) unread: Vec<Vec<u32>>,
    /// The versions of each list, indexed by length. Empty for registers.
    pub(super) versions: Vec<Vec<Version>>,
}

impl Inferred {
    /// Returns whether any register's write order still has to be determined.
    pub(super) fn has_registers(&self) -> bool {
        let reads_start = |view: &View| view.writer == START && !self.writers[view.key as usize].is_empty();
        self.writers.iter().any(|writers| writers.len() > 1) || self.views.iter().any(reads_start)
    }

    /// Returns the position of the last write of `txn` to `key`, which may be [`UNREAD`], or `None` if there is no such
    /// write.
    pub(super) fn last_position(&self, database: &Database<'_>, txn: u32, key: u32) -> Option<u32> {
        database.writes(txn, key).map(|(step, _)| self.positions[step]).max()
    }
}

/// A transaction's local view of one key.
#[derive(Clone, Copy, Default)]
struct Local<'d> {
    txn: u32,
    key: u32,
    /// The last value that the transaction wrote.
    own: Option<Atom>,
    /// The version that the transaction read.
    read: Option<Atom>,
    items: Option<&'d [Atom]>,
}

pub(super) fn infer(database: &Database<'_>, level: Level) -> Result<Inferred, Unanalyzable> {
    let mut inferred = Inferred {
        is_committed: database.txns.iter().map(|txn| txn.is_certain).collect(),
        writers: vec![Vec::new(); database.keys.len()],
        unread: vec![Vec::new(); database.keys.len()],
        versions: vec![Vec::new(); database.keys.len()],
        positions: vec![UNREAD; database.step_count()],
        ..Inferred::default()
    };
    let mut longest = vec![LongestRead::default(); database.keys.len()];
    let mut locals = vec![Local::default(); database.keys.len()];
    for txn in 1..database.txns.len() as u32 {
        read(database, level, txn, &mut inferred, &mut longest, &mut locals)?;
    }
    for (key, longest) in longest.iter().enumerate().filter(|(key, _)| database.is_list[*key]) {
        inferred.versions[key] = longest.versions(database, key as u32, &mut inferred)?;
    }
    lists::resolve(database, &longest, &mut inferred);
    inferred.direct.retain(|direct| direct.kind.is_forbidden(level));
    set_aside_anomalies(database, &mut inferred);
    hints::add(database, level, &mut inferred)?;
    inferred.direct.retain(|direct| direct.kind.is_forbidden(level));
    list_writers(database, &mut inferred)?;
    lists::order_unread(database, &mut inferred);
    if level.has_anti_dependencies() {
        order_initial_readers(&mut inferred);
    }
    // One bad read conflicts with all the others. Sort those conflicts last, so that they do not crowd out the root
    // cause.
    sort::by_key(&mut inferred.direct, |direct| {
        u64::from(direct.kind == DirectKind::Orders && direct.value.is_none())
    });
    Ok(inferred)
}

/// Removes what the anomalies found so far make meaningless, so that any cycle that remains is an anomaly of its own:
/// the order of a list whose reads show none, and the views that are anomalies themselves.
fn set_aside_anomalies(database: &Database<'_>, inferred: &mut Inferred) {
    if inferred.direct.is_empty() {
        return;
    }
    let mut anomalous: HashSet<(u32, u32), FxBuildHasher> = HashSet::default();
    for direct in &inferred.direct {
        match direct.kind {
            DirectKind::Orders | DirectKind::Duplicate | DirectKind::Missing | DirectKind::InitialMissing => {
                inferred.versions[direct.key as usize].clear();
            }
            _ => drop(anomalous.insert((direct.txn, direct.key))),
        }
    }
    inferred.views.retain(|view| {
        if database.is_list[view.key as usize] && inferred.versions[view.key as usize].is_empty() {
            return false;
        }
        let is_anomalous = anomalous.contains(&(view.txn, view.key));
        if is_anomalous {
            // Whatever else is wrong with the read, it did see the writer.
            let edge = Edge::WriteRead(view.key);
            inferred.dependencies.push(Dependency::One(view.writer, view.txn, edge));
        }
        !is_anomalous
    });
}

/// Puts the readers of a register's initial value before all its writers, if they are many.
fn order_initial_readers(inferred: &mut Inferred) {
    let is_initial = |view: &&View| view.writer == START && !inferred.writers[view.key as usize].is_empty();
    let reads = inferred.views.iter().filter(is_initial);
    let mut reads: Vec<(u64, u32)> = reads.map(|view| (view.key.into(), view.txn)).collect();
    reads.sort_unstable();
    for of_key in reads.chunk_by(|one, other| one.0 == other.0) {
        if of_key.len() > INITIAL_READERS_MAX {
            let (key, readers) = (of_key[0].0 as u32, of_key.iter().map(|&(_, txn)| txn).collect());
            order_readers(readers, inferred.writers[key as usize].clone(), key, inferred);
        }
    }
}

/// Puts the `readers` of a version before the several writers that follow it (`later`, ascending), with a number of
/// edges that is linear in both.
pub(super) fn order_readers(readers: Vec<u32>, later: Vec<u32>, key: u32, inferred: &mut Inferred) {
    let edge = Edge::ReadWrite(key);
    let (both, only_read): (Vec<u32>, Vec<u32>) = readers.into_iter().partition(|txn| later.binary_search(txn).is_ok());
    // Any two transactions that read the version and also follow it conflict, so the edges of two are enough.
    let second = both.iter().find(|&&txn| txn != both[0]);
    for &txn in both.first().into_iter().chain(second) {
        inferred
            .dependencies
            .extend(later.iter().map(|&other| Dependency::One(txn, other, edge)));
    }
    inferred.dependencies.push(Dependency::All(only_read, later, edge));
}

/// Fills in [`Inferred::writers`] and [`Inferred::unread`], once it is known which transactions took effect.
fn list_writers(database: &Database<'_>, inferred: &mut Inferred) -> Result<(), Unanalyzable> {
    for txn in 1..database.txns.len() as u32 {
        for (step, micro_op) in database.range(txn).zip(database.steps(txn)) {
            let writers = match micro_op {
                MicroOp::Write(key, _) if database.is_list[key as usize] => {
                    return Err(Unanalyzable(format!(
                        "key {} is both written and appended to",
                        database.name(key)
                    )));
                }
                MicroOp::Write(key, _) => &mut inferred.writers[key as usize],
                MicroOp::Append(key) if inferred.positions[step] == UNREAD => &mut inferred.unread[key as usize],
                MicroOp::Read(..) | MicroOp::Append(..) => continue,
            };
            if inferred.is_committed[txn as usize] && writers.last() != Some(&txn) {
                writers.push(txn);
            }
        }
    }
    Ok(())
}

/// Processes the reads of one transaction. `locals` has an entry for each key.
fn read<'d>(
    database: &'d Database<'_>,
    level: Level,
    txn: u32,
    inferred: &mut Inferred,
    longest: &mut [LongestRead<'d>],
    locals: &mut [Local<'d>],
) -> Result<(), Unanalyzable> {
    // At this level, a read that repeats an earlier one must also agree with what was seen in between.
    let counts_repeats = level == Level::MonotonicReadCommitted;
    for (step, micro_op) in database.range(txn).zip(database.steps(txn)) {
        let (MicroOp::Read(key, _) | MicroOp::Write(key, _) | MicroOp::Append(key)) = micro_op;
        let local = &mut locals[key as usize];
        if local.txn != txn || counts_repeats {
            let own = local.own.filter(|_| local.txn == txn);
            *local = Local {
                txn,
                key,
                own,
                ..Local::default()
            };
        }
        match micro_op {
            MicroOp::Write(_, value) => local.own = Some(value),
            MicroOp::Append(..) => {}
            MicroOp::Read(_, value) if database.is_list[key as usize] => {
                let items = match value {
                    Atom::List(list) => database.history.list(list),
                    Atom::Null => &[],
                    _ => {
                        return Err(Unanalyzable(format!(
                            "key {} is a list, and was read as {}",
                            database.name(key),
                            database.history.value(value)
                        )));
                    }
                };
                let own: Vec<Atom> = database.writes_before(txn, key, step).map(|(_, item)| item).collect();
                if let Some(item) = find_duplicate(database, key, items, &own) {
                    inferred.direct.push(DirectAnomaly {
                        kind: DirectKind::Duplicate,
                        txn,
                        key,
                        value: Some(item),
                        other: None,
                    });
                } else if let Some(outside) = read_list(txn, local, items, &own, inferred) {
                    let outside = match level {
                        Level::ReadUncommitted => Cow::Owned(lists::keep_committed(database, key, outside)),
                        _ => Cow::Borrowed(outside),
                    };
                    longest[key as usize].read(txn, key, outside, inferred);
                }
            }
            MicroOp::Read(_, value) => read_register(database, txn, step, local, value, inferred)?,
        }
    }
    Ok(())
}

/// Returns one of a transaction's `own` appends that is twice among the `items` it read.
fn find_duplicate(database: &Database<'_>, key: u32, items: &[Atom], own: &[Atom]) -> Option<Atom> {
    /// The most items that are looked for one by one.
    const SCANNED_MAX: usize = 16;
    let appended = items.iter().skip(database.initial_items(key));
    let mut counts: HashMap<Atom, usize, FxBuildHasher> = HashMap::default();
    if own.len() > SCANNED_MAX {
        appended.clone().for_each(|&item| *counts.entry(item).or_default() += 1);
    }
    own.iter().copied().find(|&item| {
        let count = if own.len() > SCANNED_MAX {
            counts.get(&item).copied().unwrap_or(0)
        } else {
            appended.clone().filter(|read| **read == item).count()
        };
        count > 1 && database.writer(key, item) != Some(Writer::Several)
    })
}

/// Returns the items of a read without the transaction's `own` appends, or `None` if it already read the same items.
fn read_list<'d>(
    txn: u32,
    local: &mut Local<'d>,
    items: &'d [Atom],
    own: &[Atom],
    inferred: &mut Inferred,
) -> Option<&'d [Atom]> {
    let is_own_kept = items.ends_with(own);
    let outside = if is_own_kept {
        &items[..items.len() - own.len()]
    } else {
        let rest = items
            .iter()
            .rposition(|item| !own.contains(item))
            .map_or(0, |place| place + 1);
        &items[..rest]
    };
    if !is_own_kept || local.items.is_some_and(|before| before != outside) {
        inferred.direct.push(DirectAnomaly {
            kind: if is_own_kept {
                DirectKind::Changed
            } else {
                DirectKind::Internal
            },
            txn,
            key: local.key,
            value: None,
            other: None,
        });
    }
    (local.items.replace(outside) != Some(outside)).then_some(outside)
}

fn read_register(
    database: &Database<'_>,
    txn: u32,
    step: usize,
    local: &mut Local<'_>,
    value: Atom,
    inferred: &mut Inferred,
) -> Result<(), Unanalyzable> {
    let key = local.key;
    let mut direct = |kind, other| {
        inferred.direct.push(DirectAnomaly {
            kind,
            txn,
            key,
            value: Some(value),
            other,
        });
    };
    if local.own == Some(value) || local.own.is_none() && local.read == Some(value) {
        return Ok(());
    }
    if local.own.is_some() {
        direct(DirectKind::Internal, None);
    } else if local.read.is_some() {
        direct(DirectKind::Changed, None);
    }
    if local.own.is_none() {
        local.read = Some(value);
    }
    let writer = match (database.writer(key, value), database.is_initial(key, value)) {
        (None | Some(Writer::Failed(_)), true) => START,
        (None, false) => {
            direct(DirectKind::Unwritten, None);
            return Ok(());
        }
        (Some(Writer::Failed(source)), false) => {
            direct(DirectKind::Aborted(source), None);
            return Ok(());
        }
        (Some(Writer::Txn { txn: writer, .. }), false) if writer == txn => {
            let was_written = database
                .writes_before(txn, key, step)
                .any(|(_, written)| written == value);
            direct(
                if was_written {
                    DirectKind::OwnOverwritten
                } else {
                    DirectKind::Future
                },
                None,
            );
            return Ok(());
        }
        (
            Some(Writer::Txn {
                txn: writer, is_last, ..
            }),
            false,
        ) => {
            if !is_last {
                direct(DirectKind::Intermediate, Some(writer));
            }
            writer
        }
        _ => return Err(several(database, key, value)),
    };
    inferred.is_committed[writer as usize] = true;
    inferred.views.push(View {
        txn,
        key,
        writer,
        length: 0,
    });
    Ok(())
}

pub(super) fn several(database: &Database<'_>, key: u32, value: Atom) -> Unanalyzable {
    Unanalyzable(format!(
        "several transactions may have written {} to key {}; it is not known which write was read, so write each value once",
        database.history.value(value),
        database.name(key)
    ))
}
