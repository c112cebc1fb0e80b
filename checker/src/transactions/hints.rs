//! Derives the order of a register's writes from hints that the database reported.
//!
//! A write may report the value it replaced (`prev`) or its position among the key's versions (`revision`). Either hint
//! orders two writes, and puts the readers of the earlier one before the later one. At snapshot isolation and above,
//! the replaced value also counts as read, so no other write can come in between.

use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;

use super::database::{Database, START, Unanalyzable, WriteHint, Writer};
use super::graph::Edge;
use super::infer::{Dependency, Inferred, View, order_readers, several};
use super::level::Level;
use super::report::{DirectAnomaly, DirectKind};
use crate::history::Atom;
use crate::sort;
use checker_core::internal::Hint;

/// Writes that are known to follow each other: the key, the earlier transaction and the later one. Complete
/// lists are ascending and have no duplicates.
type Successions = Vec<(u32, u32, u32)>;

fn normalize(mut successions: Successions) -> Successions {
    sort::by_key(&mut successions, |&(key, earlier, later)| {
        (u64::from(key) << 32 | u64::from(earlier), u64::from(later))
    });
    successions.dedup();
    successions
}

/// Adds the dependencies that hints imply. The views must already be complete.
pub(super) fn add(database: &Database<'_>, level: Level, inferred: &mut Inferred) -> Result<(), Unanalyzable> {
    if database.hints.is_empty() {
        return Ok(());
    }
    let (replacements, revisions) = (by_previous(database, inferred)?, by_revision(database)?);
    let mut successions = [&replacements[..], &revisions].concat();
    for &(key, writer, txn) in &replacements {
        // Any write that follows a version cannot precede the write that replaced it.
        let later = after(&revisions, key, writer).filter(|later| *later != writer);
        successions.extend(later.map(|later| (key, txn, later)));
        if level.has_anti_dependencies() {
            inferred.views.push(View {
                txn,
                key,
                writer,
                length: 0,
            });
        }
    }
    successions.retain(|(_, earlier, later)| earlier != later);
    let successions = normalize(successions);
    for &(key, earlier, later) in &successions {
        inferred
            .dependencies
            .push(Dependency::One(earlier, later, Edge::WriteWrite(key)));
    }
    let mut readers: Vec<Vec<u32>> = vec![Vec::new(); successions.len()];
    for view in &inferred.views {
        let first = successions.partition_point(|&succession| succession < (view.key, view.writer, 0));
        let mut later = after(&successions, view.key, view.writer);
        match (later.next(), later.next()) {
            (None, _) => {}
            (Some(later), None) => {
                let edge = Edge::ReadWrite(view.key);
                inferred.dependencies.push(Dependency::One(view.txn, later, edge));
            }
            (Some(_), Some(_)) => readers[first].push(view.txn),
        }
    }
    for (&(key, writer, _), readers) in successions.iter().zip(readers) {
        if !readers.is_empty() {
            order_readers(readers, after(&successions, key, writer).collect(), key, inferred);
        }
    }
    Ok(())
}

/// The transactions that are known to have written `key` after `writer`.
fn after(successions: &Successions, key: u32, writer: u32) -> impl Iterator<Item = u32> {
    let first = successions.partition_point(|&succession| succession < (key, writer, 0));
    successions[first..]
        .iter()
        .take_while(move |&&(of, earlier, _)| (of, earlier) == (key, writer))
        .map(|(.., later)| *later)
}

fn by_previous(database: &Database<'_>, inferred: &mut Inferred) -> Result<Successions, Unanalyzable> {
    let mut successions = Successions::new();
    let mut replaced_by: HashMap<(u32, Atom), u32, FxBuildHasher> = HashMap::default();
    for &WriteHint { txn, key, step, hint } in &database.hints {
        let Hint::Previous(value) = hint else { continue };
        let own = database.writes_before(txn, key, step).next_back();
        if own.is_some_and(|(_, written)| written == value) {
            continue;
        }
        let mut direct = |kind, other| {
            inferred.direct.push(DirectAnomaly {
                kind,
                txn,
                key,
                value: Some(value),
                other,
            });
        };
        let earlier = match (database.writer(key, value), database.is_initial(key, value)) {
            (None | Some(Writer::Failed(_)), true) => START,
            (
                Some(Writer::Txn {
                    txn: writer, is_last, ..
                }),
                false,
            ) if is_last && writer != txn => writer,
            (None | Some(Writer::Failed(_) | Writer::Txn { .. }), false) => {
                direct(DirectKind::ReplacedUncommitted, None);
                continue;
            }
            _ => return Err(several(database, key, value)),
        };
        if let Some(other) = replaced_by.insert((key, value), txn).filter(|other| *other != txn) {
            direct(DirectKind::ReplacedTwice, Some(other));
            // Only one of them can be the next version, so nothing follows from the others.
            continue;
        }
        inferred.is_committed[earlier as usize] = true;
        successions.push((key, earlier, txn));
    }
    Ok(normalize(successions))
}

fn by_revision(database: &Database<'_>) -> Result<Successions, Unanalyzable> {
    let revision = |&WriteHint { txn, key, step, hint }| match hint {
        Hint::Revision(revision) => Some((key, revision, txn, step)),
        Hint::Previous(_) => None,
    };
    let mut writes: Vec<_> = database.hints.iter().filter_map(revision).collect();
    sort::by(&mut writes, &Ord::cmp);
    writes.dedup();
    let (mut successions, mut last) = (Successions::new(), None);
    for (key, revision, txn, step) in writes {
        let earlier = match last.replace((key, revision, txn, step)) {
            Some((of, before, other, at))
                if of == key && (other != txn && before == revision || other == txn && at > step) =>
            {
                return Err(Unanalyzable(format!(
                    "the revisions of key {} do not order its writes: two transactions have {revision}, or one goes back from it",
                    database.name(key)
                )));
            }
            Some((of, _, earlier, _)) if of == key => earlier,
            _ => START,
        };
        successions.push((key, earlier, txn));
    }
    Ok(normalize(successions))
}
