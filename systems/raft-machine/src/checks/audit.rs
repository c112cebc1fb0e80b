//! Checks one replica between two entries: that a snapshot would restore it, and that the user's invariants hold.
//!
//! A property sees a node only after an event, in which it may apply many entries. So the node makes these checks
//! itself, and keeps the first violation for a property to report.

use super::difference::{describe, is_same};
use super::encoding::ENCODING_COMPLETE;
use super::name_entry;
use super::show::show_state;
use crate::machine::Simulated;
use raft_core::replica::decode_snapshot;
use raft_core::{Entry, Index};
use squall::system::{Broken, Watched};
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

pub(crate) const SNAPSHOT_COMPLETE: &str = "snapshot-complete";

/// The bytes that may be encoded and decoded for each entry, on average.
const BYTES_PER_ENTRY: usize = 256;

/// How many of the latest commands the report of a broken invariant lists. A shrunk run seldom has more.
const RECENT_MAX: usize = 12;

/// A rule of the user's that must hold after each entry.
pub(crate) struct Invariant<M> {
    pub name: &'static str,
    pub holds: Box<dyn Fn(&M) -> bool + Send + Sync>,
}

/// One node's checks.
pub(crate) struct Audit<M> {
    invariants: Vec<Arc<Invariant<M>>>,
    /// The first entry after which the state is encoded and decoded again.
    round_trip_due: Index,
    /// The latest entries whose commands this node has executed, oldest first.
    recent: VecDeque<Entry>,
    /// The first violation of each property. A scenario may skip one property, and must still hear of the others.
    pub findings: Watched<BTreeMap<&'static str, Broken>>,
}

impl<M: Simulated> Audit<M> {
    pub(crate) fn new(invariants: Vec<Arc<Invariant<M>>>) -> Self {
        Self {
            invariants,
            round_trip_due: 0,
            recent: VecDeque::new(),
            findings: Watched::default(),
        }
    }

    /// Checks the machine that has just executed the command in `entry`, or with `None` has executed none yet.
    pub(crate) fn check(&mut self, machine: &M, entry: Option<&Entry>) {
        let moment = || match entry {
            Some(entry) => format!("after {}", name_entry::<M>(entry)),
            None => "before the first command".to_owned(),
        };
        self.recent.extend(entry.cloned());
        if self.recent.len() > RECENT_MAX {
            self.recent.pop_front();
        }
        for Invariant { name, holds } in self.invariants.iter().map(Arc::as_ref) {
            if !self.findings.contains_key(name) && !holds(machine) {
                let state = show_state(machine);
                let mut message = format!(
                    "the invariant `{name}` does not hold {}: the state is {state}",
                    moment()
                );
                // A story ranks steps without knowing what they mean, and may leave out the commands that matter.
                if self.recent.len() > 1 {
                    let commands: Vec<String> = self.recent.iter().map(name_entry::<M>).collect();
                    message += &format!(". The last commands that this node executed: {}", commands.join(", "));
                }
                self.findings.insert(name, Broken::new("broken", message));
            }
        }
        // To wait for a real snapshot would miss a field that is empty most of the time, and make for a long story.
        let index = entry.map_or(0, |entry| entry.index);
        if index >= self.round_trip_due {
            let bytes = M::encode(machine);
            self.round_trip_due = index + (bytes.as_ref().map_or(0, Vec::len) / BYTES_PER_ENTRY) as u64;
            self.compare(machine, bytes.and_then(|bytes| M::decode(&bytes)), moment);
        }
    }

    /// Checks the snapshot that the replica has just taken of `machine`.
    pub(crate) fn check_snapshot(&mut self, machine: &M, index: Index, data: &[u8]) {
        let decoded = decode_snapshot::<M>(index, data).map(|(decoded, _)| decoded);
        let moment = || format!("after entry {index}");
        self.compare(machine, decoded.map_err(|error| error.to_string()), moment);
    }

    /// Notes that the replica has stopped, because something that it has encoded does not decode.
    pub(crate) fn note_undecodable(&mut self, why: String) {
        self.keep(SNAPSHOT_COMPLETE, Broken::new("undecodable", why));
    }

    /// Notes that a command, a query or a reply does not survive its encoding. `rule` says which of the three.
    pub(crate) fn note_changed(&mut self, rule: &'static str, how: String) {
        self.keep(ENCODING_COMPLETE, Broken::new(rule, how));
    }

    fn compare(&mut self, live: &M, decoded: Result<M, String>, moment: impl Fn() -> String) {
        match decoded {
            Ok(decoded) if is_same(live, &decoded) => {}
            Ok(decoded) => {
                let message = format!(
                    "a snapshot {} does not restore the state: {}. Is the field `#[serde(skip)]`, or left out of \
                     `Serialize` or `Deserialize`? If it is only a cache, leave it out of `PartialEq` too",
                    moment(),
                    describe((live, "in the live state"), (&decoded, "after decoding")),
                );
                self.keep(SNAPSHOT_COMPLETE, Broken::new("differs", message));
            }
            Err(why) => self.note_undecodable(format!("the state {} makes no snapshot that decodes: {why}", moment())),
        }
    }

    fn keep(&mut self, property: &'static str, broken: Broken) {
        self.findings.entry(property).or_insert(broken);
    }
}
