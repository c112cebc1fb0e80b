//! Reads a node's files at its start, and says whether they have lost anything that it had acknowledged. Changes none.

use super::files::Folder;
use super::log_file::{self, Contents, Format};
use super::mark::{self, Mark};
use super::witness::Witness;
use super::{Owner, records, snapshot_file};
use crate::options::Mistake;
use raft_core::{DurableState, Index, NodeId};
use std::io::{self, Error, ErrorKind};

/// What the files hold.
pub(crate) struct Found {
    pub(crate) owner: Owner,
    /// After damage, what is left, with a fence.
    pub(crate) state: DurableState,
    pub(crate) damage: Option<Damage>,
    /// Whether there is no log, as at a first start.
    pub(crate) lacks_log: bool,
    /// The highest number that a record has had.
    pub(super) number: u64,
    /// Whether the log is `kv-log 2`, and so the other two files belong to it.
    pub(crate) is_current: bool,
}

impl Found {
    fn nothing(id: NodeId) -> Self {
        let directory = tokio::random();
        Self {
            owner: Owner { id, directory },
            state: DurableState::default(),
            damage: None,
            lacks_log: false,
            number: 0,
            is_current: false,
        }
    }
}

pub(crate) struct Damage {
    /// The file, and what is wrong with it.
    pub(crate) why: String,
    /// Whether the node still knows its term, its vote, and up to which entry it may have lost something.
    pub(crate) is_measured: bool,
}

pub(crate) async fn read(folder: &Folder, id: NodeId) -> io::Result<Found> {
    let log = folder.read(log_file::FILE).await?;
    let bytes = log.as_deref().unwrap_or_default();
    if bytes.starts_with(&Format::First.preamble(id)) {
        return read_first_format(folder, bytes, id);
    }
    let marks = Mark::read(folder).await?;
    let has_preamble = bytes.starts_with(&Format::Second.preamble(id));
    let is_own = marks
        .last()
        .map_or(has_preamble || log.is_none(), |mark| mark.owner.id == id);
    if !is_own {
        let why = "it is no log of this node, or its start is damaged; check `--id` and `--data`";
        return Err(folder.explain(log_file::FILE, &Error::new(ErrorKind::InvalidData, why)));
    }
    // The mark is made first, so a crash at the first start may leave it alone.
    if log.is_none() && marks.iter().all(|mark| mark.number == 0) {
        return Ok(Found {
            lacks_log: true,
            ..Found::nothing(id)
        });
    }
    let owners = [marks.last().map(|mark| mark.owner), log_file::find_owner(bytes)];
    let mut found = Found::nothing(id);
    found.is_current = true;
    found.owner = owners.into_iter().flatten().next().unwrap_or(found.owner);
    if owners[1].is_some_and(|owner| owner != found.owner) {
        return Err(explain_stranger(folder, log_file::FILE));
    }
    // The records have checksums of their own, so they count even if the head is damaged.
    let contents = decode(folder, bytes, Format::Second, id)?;
    let witnesses = Witness::find_all(bytes);
    if marks.len() == 1 || witnesses.len() == 1 {
        let file = name(folder, if marks.len() == 1 { mark::FILE } else { log_file::FILE });
        log::warn!("{file} has a torn or damaged slot, so damage to the log's last record would go unnoticed");
    }
    let lost_up_to = marks.last().map(|mark| find_last_acknowledged(mark, &witnesses));
    let mut found = compare(found, folder, bytes, contents, &marks, witnesses);
    found.lacks_log = log.is_none();
    add_snapshot(folder, &mut found, owners != [None; 2]).await?;
    if let Some(mark) = marks.last() {
        found.state.fence = mark.fence;
        if found.damage.is_some() {
            found.state.fence = mark.fence.max(lost_up_to);
        }
    }
    Ok(found)
}

fn decode(folder: &Folder, bytes: &[u8], format: Format, id: NodeId) -> io::Result<Contents> {
    log_file::decode(bytes, format, id).map_err(|error| folder.explain(log_file::FILE, &error))
}

fn name(folder: &Folder, file: &str) -> String {
    folder.path.join(file).display().to_string()
}

/// Returns an entry after which the node has acknowledged none.
fn find_last_acknowledged(mark: &Mark, witnesses: &[Witness]) -> Index {
    match witnesses {
        // The newest record may have cut the log without having been acknowledged, so the one before it counts too.
        [older, newer] => mark.last_index.max(older.last_index).max(newer.last_index),
        _ => mark.reach(),
    }
}

pub(crate) fn explain_stranger(folder: &Folder, file: &str) -> Error {
    let why = "it is from another directory than the files beside it; put back the right one, or replace this node";
    folder.explain(file, &Error::new(ErrorKind::InvalidData, why))
}

fn compare(
    mut found: Found,
    folder: &Folder,
    bytes: &[u8],
    contents: Contents,
    marks: &[Mark],
    witnesses: Vec<Witness>,
) -> Found {
    let Contents { state, number, end } = contents;
    found.state = state;
    found.number = number;
    let Some(mark) = marks.last() else {
        found.damage = Some(Damage {
            why: format!("{} is damaged or gone", name(folder, mark::FILE)),
            is_measured: false,
        });
        return found;
    };
    let log = name(folder, log_file::FILE);
    let has_head = !witnesses.is_empty();
    let synced = mark.number.max(witnesses.last().map_or(0, |witness| witness.number));
    for witness in witnesses {
        // A damaged beginning has the number 0, but no witness has the number 1.
        if witness.number == found.number + 1 {
            log::warn!("{log} has a torn or damaged record at byte {end}, which is taken from its second copy");
            found.number = witness.number;
            for change in witness.changes {
                change.apply(&mut found.state);
            }
        }
    }
    if (has_head && found.number >= synced) || folder.mistake == Some(Mistake::DamageAsTorn) {
        if found.number == number && bytes.iter().skip(end).any(|byte| *byte != 0) {
            log::warn!("{log} ends in a torn write at byte {end}, which was never acknowledged and is dropped");
        }
        return found;
    }
    // What the log has beyond the mark has the same term, unless it was never acknowledged.
    if found.number < mark.number {
        found.state.hard_state = mark.hard_state;
    }
    found.number = found.number.max(synced);
    found.damage = Some(Damage {
        why: format!("{log} is damaged at byte {}", if has_head { end } else { 0 }),
        // A slot that is damaged too may have been the newer.
        is_measured: marks.len() > 1,
    });
    found
}

async fn add_snapshot(folder: &Folder, found: &mut Found, is_owner_known: bool) -> io::Result<()> {
    let bytes = folder.read(snapshot_file::FILE).await?;
    let state = &mut found.state;
    if let Some((owner, snapshot)) = bytes.as_deref().and_then(snapshot_file::decode) {
        if is_owner_known && owner != found.owner {
            return Err(explain_stranger(folder, snapshot_file::FILE));
        }
        found.owner = owner;
        state.snapshot = Some(snapshot);
    }
    let covered = state.snapshot.as_ref().map_or(0, |snapshot| snapshot.last.index);
    let file = name(folder, snapshot_file::FILE);
    if covered < state.start.index {
        // The entries are of no use without what comes before them.
        state.entries.clear();
        state.start = state.snapshot.as_ref().map(|it| it.last).unwrap_or_default();
        found.damage.get_or_insert(Damage {
            why: format!("{file} is damaged or gone"),
            is_measured: true,
        });
    } else if bytes.is_some() && state.snapshot.is_none() && found.damage.is_none() {
        log::warn!("{file} is damaged, but the log still has all that it held");
    }
    Ok(())
}

/// Such a log has no mark. A bad record is taken for a torn write if it is the last, as its own server did.
fn read_first_format(folder: &Folder, bytes: &[u8], id: NodeId) -> io::Result<Found> {
    let Contents { state, end, .. } = decode(folder, bytes, Format::First, id)?;
    let mut found = Found {
        state,
        ..Found::nothing(id)
    };
    let log = name(folder, log_file::FILE);
    // The first record was synced before the file got its name, so it cannot be torn.
    let is_first = end == Format::First.preamble(id).len();
    if is_first || (end..bytes.len()).any(|later| records::find(bytes, later).is_some()) {
        found.damage = Some(Damage {
            why: format!("{log} is damaged at byte {end}"),
            is_measured: false,
        });
    } else if end < bytes.len() {
        log::warn!(
            "{log} ends in a torn write at byte {end}, which is dropped; its format cannot tell that from damage"
        );
    }
    Ok(found)
}
