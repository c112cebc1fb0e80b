//! A node's writes on its simulated disk, and the state with which a cluster is founded.
//!
//! A record on the disk holds only the number of a write, whose content is kept beside the disk. The disk thus decides
//! which writes survive a crash, but never sees their bytes. Those follow the order of the user's hash maps, and would
//! make the digests of two runs of one seed differ. So no file format is under test here.

use crate::machine::Simulated;
use raft_core::sessions::Sessions;
use raft_core::{Configuration, DurableState, EntryId, NodeId, Persist, Snapshot};
use serde::Serialize;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// The last entry of the snapshot with which the founders start.
pub(crate) const FOUNDED_AT: EntryId = EntryId { term: 1, index: 1 };

/// The contents of all writes that one node has begun in a run. It outlives the node's crashes.
#[derive(Clone, Default)]
pub(crate) struct Writes(Arc<Mutex<Vec<Persist>>>);

impl Writes {
    /// Keeps a write, and returns the number to put on the disk.
    pub(crate) fn keep(&self, write: Persist) -> usize {
        let mut writes = self.lock();
        writes.push(write);
        writes.len() - 1
    }

    /// Applies the writes whose numbers have survived on the disk.
    pub(crate) fn replay(&self, numbers: &[usize], state: &mut DurableState) {
        let writes = self.lock();
        for number in numbers {
            state.apply(&writes[*number]);
        }
    }

    fn lock(&self) -> MutexGuard<'_, Vec<Persist>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The layout of a replica's snapshot. Servers store it, so it does not change.
#[derive(Serialize)]
#[serde(bound = "")]
struct State<M: Simulated> {
    machine: M,
    sessions: Sessions<M::Reply>,
}

/// Returns the disk of a founder: a snapshot of the new machine, in which each client has a session under its number.
///
/// Squall's clients bring their session with them, and cannot ask for one.
pub(crate) fn found<M: Simulated>(voters: Vec<NodeId>, clients: u16) -> Result<DurableState, String> {
    let mut sessions = Sessions::new(Some(M::SESSION_LIFETIME));
    for client in 0..clients {
        sessions.open(client.into(), FOUNDED_AT.index);
    }
    let machine = M::default();
    let snapshot = Snapshot {
        last: FOUNDED_AT,
        configuration: Configuration::of(voters),
        data: M::encode(&State { machine, sessions })?.into(),
    };
    let mut state = DurableState::default();
    state.hard_state.term = FOUNDED_AT.term;
    state.start = FOUNDED_AT;
    state.snapshot = Some(snapshot);
    Ok(state)
}
