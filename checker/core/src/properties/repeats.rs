//! Remembers what has passed the checks at each applied index, so that a repeat costs one comparison.
//!
//! Every node applies every entry, and does so again after each restart that has no snapshot. A report that equals one
//! which has passed would pass again, since the first commit, state and answer of an index are final. Any other report
//! gets the full checks. So this changes no verdict. It takes 48 bytes for each index.

use std::hash::{Hash, Hasher};

use super::exactly_once::SessionCommand;
use super::observation::EntryMark;

/// What a node has reported of one applied entry.
#[derive(Clone, Copy, Debug)]
struct Passed {
    term: u64,
    digest: u64,
    state_hash: u64,
    /// The last of the entry's commands that was checked in full.
    command: Option<SessionCommand>,
}

/// The reports that have passed, by index.
#[derive(Clone, Debug, Default)]
pub struct Repeats(Vec<Option<Passed>>);

impl Hash for Repeats {
    /// Hashes nothing, because no verdict depends on it.
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

impl Repeats {
    #[inline(always)]
    fn get(&self, index: u64) -> Option<&Passed> {
        self.0.get(usize::try_from(index).ok()?)?.as_ref()
    }

    /// If `entry` is known to be the committed one, returns the hash of the state after it.
    #[inline(always)]
    pub fn find_state_after(&self, entry: &EntryMark) -> Option<u64> {
        let passed = self.get(entry.index)?;
        (passed.term == entry.term && passed.digest == entry.digest).then_some(passed.state_hash)
    }

    /// Records a committed entry, and the state that follows it.
    pub fn remember_applied(&mut self, entry: &EntryMark, state_hash: u64) {
        let place = usize::try_from(entry.index).expect("a log that is held in memory has an index that fits it");
        if place >= self.0.len() {
            self.0.resize(place + 1, None);
        }
        self.0[place] = Some(Passed {
            term: entry.term,
            digest: entry.digest,
            state_hash,
            command: None,
        });
    }

    #[inline(always)]
    pub fn has_command(&self, index: u64, command: SessionCommand) -> bool {
        self.get(index).is_some_and(|passed| passed.command == Some(command))
    }

    /// Records a command of the entry at `index`. It replaces the one before, which might no longer pass: a command
    /// that one node took for a duplicate may now have been executed by another.
    pub fn remember_command(&mut self, index: u64, command: SessionCommand) {
        if let Some(Some(passed)) = self.0.get_mut(index as usize) {
            passed.command = Some(command);
        }
    }
}
