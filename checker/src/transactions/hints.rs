//! The order of the writes to a register, as far as the database itself has told it.
//!
//! A write may name the value that it replaced (`prev`), or its place among the versions of its key (`revision`). Either
//! orders two writes, and puts the readers of the earlier one before the later one. A write without a hint may still fall
//! anywhere, also between two that have one.

use std::collections::{BTreeMap, BTreeSet};

use super::database::{Database, Hinted, START, Unfit, Writer};
use super::graph::Edge;
use super::infer::{Dependency, Inferred, several};
use super::report::{Direct, DirectKind};
use crate::models::Hint;

/// Writes that are known to follow each other: the key, the earlier transaction and the later one.
type Successions = BTreeSet<(u32, u32, u32)>;

/// Adds the dependencies that hints imply. The views are complete by now.
pub(super) fn add(database: &Database<'_>, inferred: &mut Inferred) -> Result<(), Unfit> {
    if database.hints.is_empty() {
        return Ok(());
    }
    let mut successions = by_previous(database, inferred)?;
    successions.append(&mut by_revision(database)?);
    successions.retain(|(_, earlier, later)| earlier != later);
    for &(key, earlier, later) in &successions {
        inferred
            .dependencies
            .push(Dependency::One(earlier, later, Edge::WriteWrite(key)));
    }
    for view in &inferred.views {
        for &(key, _, later) in successions.range((view.key, view.writer, 0)..=(view.key, view.writer, u32::MAX)) {
            inferred
                .dependencies
                .push(Dependency::One(view.txn, later, Edge::ReadWrite(key)));
        }
    }
    Ok(())
}

fn by_previous(database: &Database<'_>, inferred: &mut Inferred) -> Result<Successions, Unfit> {
    let (mut successions, mut replaced_by) = (Successions::new(), BTreeMap::new());
    for &Hinted { txn, key, hint } in &database.hints {
        let Hint::Previous(value) = hint else { continue };
        let mut direct = |kind, other| {
            inferred.direct.push(Direct {
                kind,
                txn,
                key,
                value: Some(value),
                other,
            });
        };
        let earlier = match (database.writer(key, value), database.is_initial(key, value)) {
            (None | Some(Writer::Failed(_)), true) => START,
            (None | Some(Writer::Failed(_)), false) => {
                direct(DirectKind::ReplacedUncommitted, None);
                continue;
            }
            (Some(Writer::Txn { txn, .. }), false) => txn,
            _ => return Err(several(database, key, value)),
        };
        if earlier == txn {
            continue;
        }
        if let Some(other) = replaced_by.insert((key, value), txn).filter(|other| *other != txn) {
            direct(DirectKind::ReplacedTwice, Some(other));
        }
        inferred.is_committed[earlier as usize] = true;
        successions.insert((key, earlier, txn));
    }
    Ok(successions)
}

fn by_revision(database: &Database<'_>) -> Result<Successions, Unfit> {
    let revision = |&Hinted { txn, key, hint }| match hint {
        Hint::Revision(revision) => Some((key, revision, txn)),
        Hint::Previous(_) => None,
    };
    let writes: BTreeSet<_> = database.hints.iter().filter_map(revision).collect();
    let (mut successions, mut last) = (Successions::new(), None);
    for (key, revision, txn) in writes {
        let earlier = match last.replace((key, revision, txn)) {
            Some((of, same, _)) if (of, same) == (key, revision) => {
                return Err(Unfit(format!(
                    "two transactions wrote revision {revision} of key {}, so revisions do not order its writes",
                    database.name(key)
                )));
            }
            Some((of, _, earlier)) if of == key => earlier,
            _ => START,
        };
        successions.insert((key, earlier, txn));
    }
    Ok(successions)
}
