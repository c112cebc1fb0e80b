//! What the answers of transactions show: whose versions each has read, and what nothing can excuse.
//!
//! This is the inference of Elle (Kingsbury and Alvaro 2020). The order of versions comes from `lists`, and for
//! registers from `hints`. Each value must be written only once to a key; where that is not so, nothing is said.

use super::database::{Database, Did, START, Unfit, Writer};
use super::graph::Edge;
use super::hints;
use super::level::Level;
use super::lists::{self, Longest, Version};
use super::report::{Direct, DirectKind};
use crate::history::Atom;

/// A version that a transaction has read and that it did not write itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct View {
    pub(super) txn: u32,
    pub(super) key: u32,
    /// Who wrote it.
    pub(super) writer: u32,
    /// Of a list: how many items it had.
    pub(super) length: u32,
}

/// The position of an item that nobody has read, and of a write to a register.
pub(super) const UNREAD: u32 = u32::MAX;

/// Dependencies that do not follow from views and versions.
#[derive(Clone, Debug)]
pub(super) enum Dependency {
    One(u32, u32, Edge),
    /// One that holds only from snapshot isolation up, where nobody writes a key between a read of it and a commit.
    UnderSnapshots(u32, u32, Edge),
    /// Each of the first comes before each of the second.
    All(Vec<u32>, Vec<u32>, Edge),
}

/// What is known.
#[derive(Default)]
pub(super) struct Inferred {
    pub(super) direct: Vec<Direct>,
    pub(super) dependencies: Vec<Dependency>,
    /// By transaction, and behind them those that hints add.
    pub(super) views: Vec<View>,
    /// Whether a transaction took effect.
    pub(super) is_committed: Vec<bool>,
    /// Of each register the transactions that wrote it; empty for a list.
    pub(super) writers: Vec<Vec<u32>>,
    /// For each step that appends: where its item stands in the list, from 1, or [`UNREAD`].
    pub(super) positions: Vec<u32>,
    /// Of each list the transactions that appended something that nobody has read.
    pub(super) unread: Vec<Vec<u32>>,
    /// The versions of each list by their length; empty for a register.
    pub(super) versions: Vec<Vec<Version>>,
}

impl Inferred {
    /// Whether there are registers of which the order of the writes has to be found.
    pub(super) fn has_registers(&self, database: &Database<'_>) -> bool {
        let reads_start = |view: &View| view.writer == START && !database.is_list[view.key as usize];
        self.writers.iter().any(|writers| writers.len() > 1) || self.views.iter().any(reads_start)
    }

    /// The position of the last thing that `txn` wrote to `key`, or [`UNREAD`]; `None` if it wrote nothing there.
    pub(super) fn last_position(&self, database: &Database<'_>, txn: u32, key: u32) -> Option<u32> {
        database.writes(txn, key).map(|(step, _)| self.positions[step]).max()
    }
}

/// What is at hand of one key within a transaction.
struct Local<'d> {
    key: u32,
    /// The last value that it wrote.
    own: Option<Atom>,
    /// The version that it has read.
    read: Option<Atom>,
    items: Option<&'d [Atom]>,
}

pub(super) fn infer(database: &Database<'_>, level: Level) -> Result<Inferred, Unfit> {
    let mut inferred = Inferred {
        is_committed: database.txns.iter().map(|txn| txn.is_certain).collect(),
        writers: vec![Vec::new(); database.keys.len()],
        unread: vec![Vec::new(); database.keys.len()],
        versions: vec![Vec::new(); database.keys.len()],
        positions: vec![UNREAD; database.step_count()],
        ..Inferred::default()
    };
    let (mut longest, mut locals) = (vec![Longest::default(); database.keys.len()], Vec::new());
    for txn in 1..database.txns.len() as u32 {
        read(database, txn, &mut inferred, &mut longest, &mut locals)?;
    }
    for (key, longest) in longest.iter().enumerate().filter(|(key, _)| database.is_list[*key]) {
        inferred.versions[key] = longest.versions(database, key as u32, &mut inferred)?;
    }
    lists::resolve(database, &longest, &mut inferred);
    hints::add(database, level, &mut inferred)?;
    list_writers(database, &mut inferred)?;
    lists::order_unread(database, &mut inferred);
    // One bad read disagrees with all others, and must not crowd out what is wrong with it.
    inferred
        .direct
        .sort_by_key(|direct| direct.kind == DirectKind::Orders && direct.value.is_none());
    Ok(inferred)
}

/// Fills in [`Inferred::writers`] and [`Inferred::unread`], once it is known which transactions took effect.
fn list_writers(database: &Database<'_>, inferred: &mut Inferred) -> Result<(), Unfit> {
    for txn in 1..database.txns.len() as u32 {
        for (step, did) in database.range(txn).zip(database.steps(txn)) {
            let writers = match did {
                Did::Write(key, _) if database.is_list[key as usize] => {
                    return Err(Unfit(format!(
                        "key {} is both written and appended to",
                        database.name(key)
                    )));
                }
                Did::Write(key, _) => &mut inferred.writers[key as usize],
                Did::Append(key) if inferred.positions[step] == UNREAD => &mut inferred.unread[key as usize],
                Did::Read(..) | Did::Append(..) => continue,
            };
            if inferred.is_committed[txn as usize] && writers.last() != Some(&txn) {
                writers.push(txn);
            }
        }
    }
    Ok(())
}

/// Takes in what one transaction has read. `locals` is a buffer.
fn read<'d>(
    database: &'d Database<'_>,
    txn: u32,
    inferred: &mut Inferred,
    longest: &mut [Longest<'d>],
    locals: &mut Vec<Local<'d>>,
) -> Result<(), Unfit> {
    locals.clear();
    for (step, did) in database.range(txn).zip(database.steps(txn)) {
        let (Did::Read(key, _) | Did::Write(key, _) | Did::Append(key)) = did;
        let place = locals.iter().position(|local| local.key == key).unwrap_or_else(|| {
            locals.push(Local {
                key,
                own: None,
                read: None,
                items: None,
            });
            locals.len() - 1
        });
        let local = &mut locals[place];
        match did {
            Did::Write(_, value) => local.own = Some(value),
            Did::Append(..) => {}
            Did::Read(_, value) if database.is_list[key as usize] => {
                let items = match value {
                    Atom::List(list) => database.history.list(list),
                    Atom::Null => &[],
                    _ => {
                        return Err(Unfit(format!(
                            "key {} is a list, and was read as {}",
                            database.name(key),
                            database.history.value(value)
                        )));
                    }
                };
                let before = database.writes(txn, key).take_while(|(other, _)| *other < step);
                let own: Vec<Atom> = before.map(|(_, item)| item).collect();
                let appended = items.iter().skip(database.initial_items(key));
                let is_twice = |&&item: &&Atom| {
                    appended.clone().filter(|read| **read == item).count() > 1
                        && database.writer(key, item) != Some(Writer::Several)
                };
                if let Some(&item) = own.iter().find(is_twice) {
                    inferred.direct.push(Direct {
                        kind: DirectKind::Duplicate,
                        txn,
                        key,
                        value: Some(item),
                        other: None,
                    });
                } else if let Some(outside) = read_list(txn, local, items, &own, inferred) {
                    longest[key as usize].read(txn, key, outside, inferred);
                }
            }
            Did::Read(_, value) => read_register(database, txn, step, local, value, inferred)?,
        }
    }
    Ok(())
}

/// The items of a read without the transaction's `own`; `None` if it has read the same before.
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
        inferred.direct.push(Direct {
            kind: DirectKind::Internal,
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
) -> Result<(), Unfit> {
    let key = local.key;
    let mut direct = |kind, other| {
        inferred.direct.push(Direct {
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
    if local.own.is_some() || local.read.is_some() {
        direct(DirectKind::Internal, None);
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
                .writes(txn, key)
                .any(|(at, written)| at < step && written == value);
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

pub(super) fn several(database: &Database<'_>, key: u32, value: Atom) -> Unfit {
    Unfit(format!(
        "several transactions may have written {} to key {}; whose was read is not known, so write each value once",
        database.history.value(value),
        database.name(key)
    ))
}
