//! Cues: what a fault's `when` or `until` can wait for in any system, because the engine sees it without being told.
//!
//! A cue stands wherever the name of a situation may. Unlike a situation it is neither counted nor declared, and the
//! colon in its name keeps the two apart. This module owns the names; the nemesis detects the cues.

use crate::spec::known::KnownNames;
use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};

/// Something that happens in any system.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cue {
    /// `sent:…`: a node sends such a message to other nodes. The sender is observed, once for each event.
    Sent(Kinds),
    /// `incoming:…`: such a message sets out for a node. The receiver is observed.
    Incoming(Kinds),
    /// `message:held`: a `hold` or a `clog` has caught its first message. Its target is observed.
    Held,
    /// `node:restarted`: a node starts again.
    Restarted,
    /// `node:damaged`: a node starts again, and has lost durable data since its last start.
    Damaged,
    /// `leader:new`: a node begins to consider itself the primary.
    NewLeader,
    /// `epoch:new`: a node enters a higher term, ballot or view than any node has had.
    NewEpoch,
    /// `leader:answered`: a client learns from a primary that its update has succeeded. The primary is observed.
    Answered,
    /// `leader:candidate`: a node that does not lead addresses its peers after a long silence.
    Candidate,
}

/// The messages that a cue is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kinds {
    /// `any`: all of them.
    Any,
    /// `rare`: those of a kind that makes up little of the run's traffic so far. They belong to the exchanges that
    /// interrupt the steady state, such as elections and transfers of state.
    Rare,
    /// Those of one of the system's kinds.
    Named(&'static str),
}

const SENT: &str = "sent:";
const INCOMING: &str = "incoming:";

/// The cues that are not about kinds of messages.
const PLAIN: [(&str, Cue); 7] = [
    ("message:held", Cue::Held),
    ("node:restarted", Cue::Restarted),
    ("node:damaged", Cue::Damaged),
    ("leader:new", Cue::NewLeader),
    ("epoch:new", Cue::NewEpoch),
    ("leader:answered", Cue::Answered),
    ("leader:candidate", Cue::Candidate),
];

impl Cue {
    /// Returns the cues that a scenario of this system may name.
    pub fn list(known: &KnownNames) -> impl Iterator<Item = Self> {
        let named = known.message_kinds.iter().copied().map(Kinds::Named);
        let kinds = [Kinds::Any, Kinds::Rare].into_iter().chain(named);
        let of_messages = kinds.flat_map(|kinds| [Self::Sent(kinds), Self::Incoming(kinds)]);
        PLAIN.into_iter().map(|(_, cue)| cue).chain(of_messages)
    }

    /// Looks up a cue. Whether the system has the kind of message is for the reader to check.
    pub fn from_name(name: &'static str) -> Option<Self> {
        let read_kinds = |word| match word {
            "any" => Kinds::Any,
            "rare" => Kinds::Rare,
            kind => Kinds::Named(kind),
        };
        let plain = PLAIN.into_iter().find(|(known, _)| *known == name).map(|(_, cue)| cue);
        plain
            .or_else(|| Some(Self::Sent(read_kinds(name.strip_prefix(SENT)?))))
            .or_else(|| Some(Self::Incoming(read_kinds(name.strip_prefix(INCOMING)?))))
    }

    /// Returns the name in a scenario file.
    pub fn name(self) -> &'static str {
        let (prefix, kinds) = match self {
            Self::Sent(kinds) => (SENT, kinds),
            Self::Incoming(kinds) => (INCOMING, kinds),
            _ => return PLAIN.iter().find(|(_, cue)| *cue == self).expect("it is listed").0,
        };
        let word = match kinds {
            Kinds::Any => "any",
            Kinds::Rare => "rare",
            Kinds::Named(kind) => kind,
        };
        intern([prefix, word].concat())
    }
}

/// Returns a name that lives as long as a `Trigger` needs it to. There are two for each kind of message.
fn intern(name: String) -> &'static str {
    static NAMES: Mutex<BTreeSet<&str>> = Mutex::new(BTreeSet::new());
    let mut names = NAMES.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(known) = names.get(name.as_str()) {
        return known;
    }
    let name = name.leak();
    names.insert(name);
    name
}

impl KnownNames {
    /// Returns whether a fault of this system can wait for `name`.
    pub(crate) fn can_await(&self, name: &'static str) -> bool {
        self.situations.contains(&name) || Cue::from_name(name).is_some()
    }
}
