//! The individual random decisions of a run, keyed by subject rather than by draw order. They turn a run into data that
//! is independent of its seed, so it can be recorded, edited in one place, and replayed.
//!
//! This module defines the keys, the collection of decisions with its JSON form, and the tape that sits between a
//! stream and its callers. Decisions are either drawn, drawn and recorded, or all supplied without any draw (see
//! [`DecisionSource`]). A decision that is not supplied takes its neutral default: no message is lost, duplicated or
//! late, every latency is minimal, every sync succeeds immediately, and unsynced writes survive a crash.
//!
//! Occasions (a message, a sync, a boot) are numbered per topic and endpoint or link, so removing one shifts only the
//! later occasions of the same subject. Decisions within an occasion have an index. Adding a draw to the code shifts
//! nothing: under a new topic it is absent from all older lists, and without one it is appended to a finished occasion.

mod tape;

pub(crate) use tape::Tape;

use crate::id::{ClientId, Endpoint, NodeId};
use serde::de::{self, MapAccess, SeqAccess, Unexpected, Visitor};
use serde::ser::SerializeMap;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

/// The maximum number of decisions accepted from JSON.
pub const DECISIONS_MAX: usize = 4_000_000;

macro_rules! topics {
    ($($(#[doc = $about:literal])* $variant:ident = $name:literal,)*) => {
        /// The kind of a decision, which determines the meaning of its value.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum Topic {
            $($(#[doc = $about])* $variant,)*
        }

        impl Topic {
            /// All topics with their names in JSON.
            pub const ALL: &'static [(&'static str, Self)] = &[$(($name, Self::$variant),)*];

            /// Returns the name used in JSON.
            pub const fn name(self) -> &'static str {
                match self {
                    $(Self::$variant => $name,)*
                }
            }
        }
    };
}

topics! {
    /// 1 if a message is lost.
    Loss = "loss",
    /// A message's latency in nanoseconds.
    Delay = "delay",
    /// 0, or 1 + the extra delay in nanoseconds that lets later messages overtake a message.
    Behind = "behind",
    /// 0, or 1 + the nanoseconds after which a message's duplicate arrives.
    Copy = "copy",
    /// The profile, huge delays and overflows of a non-plain link. For a node or a client: 1 if a connection breaks.
    Link = "link",
    /// 1 if an impaired link loses a message.
    ImpairedLoss = "impaired-loss",
    /// The latency that an impaired link adds to a message, in nanoseconds.
    ImpairedDelay = "impaired-delay",
    /// The position of the damage in a corrupted frame. For a node or a client: where a read or a write is cut short.
    Frame = "frame",
    /// Which old messages the network keeps and delivers again.
    Replay = "replay",
    /// A sync's duration in nanoseconds.
    Sync = "sync",
    /// 1 if a sync fails at random. For a node's link to itself: 1 if a failed sync leaves its writes readable.
    SyncError = "sync-error",
    /// The fate of an unsynced write at power loss: 0 if kept, 1 if lost, 2 + N if N of its bytes survive.
    /// For a node's link to itself: 1 if a crash kills only the process.
    Fate = "fate",
    /// 1 if the disk had reordered its writes at a crash or a failed sync.
    WriteOrder = "write-order",
    /// For each unsynced rename at a crash: 1 if it is lost, along with all later ones.
    Rename = "rename",
    /// Which of several files is damaged.
    File = "file",
    /// Where durable bytes are damaged. For a node's link to itself: the file and region that a fault is aimed at.
    Damage = "damage",
    /// The node hit by a fault that does not name one.
    Target = "target",
    /// A node's clock offset, followed by its drift.
    Clock = "clock",
    /// A value that a process drew from its own stream.
    Process = "process",
    /// A client's choice of operations.
    Work = "work",
    /// A client's choice of which node to contact and how long to wait.
    RetryPolicy = "manner",
    /// A client's choices after the faults have ended.
    Serve = "serve",
    /// The duration of a piece of background work, in nanoseconds.
    OwnWork = "own-work",
}

/// The part of the world that a decision applies to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum DecisionScope {
    /// The world as a whole.
    World,
    /// A node or a client.
    One(Endpoint),
    /// The link from the first endpoint to the second. In a topic of the disk, a node's link to itself holds the
    /// decisions of [`DiskModel`](crate::DiskModel) and [`FaultAim`](crate::FaultAim), so that they shift no others.
    Link(Endpoint, Endpoint),
}

impl DecisionScope {
    /// Returns the neutral default for a draw of 64 bits. It differs between endpoints, so that nodes that derive their
    /// jitter from it do not campaign in lockstep forever.
    fn neutral_bits(self) -> u64 {
        match self {
            Self::One(Endpoint::Node(NodeId(id)) | Endpoint::Client(ClientId(id))) => u64::from(id) + 1,
            Self::World | Self::Link(..) => 0,
        }
    }
}

impl From<NodeId> for DecisionScope {
    fn from(node: NodeId) -> Self {
        Self::One(node.into())
    }
}

impl From<ClientId> for DecisionScope {
    fn from(client: ClientId) -> Self {
        Self::One(client.into())
    }
}

/// The topic and scope of a decision, such as `delay n0>n1`, `process n2` or `replay`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Subject {
    /// The kind of decision.
    pub topic: Topic,
    /// The part of the world it applies to.
    pub scope: DecisionScope,
}

impl fmt::Display for Subject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.topic.name())?;
        match self.scope {
            DecisionScope::World => Ok(()),
            DecisionScope::One(party) => write!(f, " {party}"),
            DecisionScope::Link(from, to) => write!(f, " {from}>{to}"),
        }
    }
}

/// An error from parsing a [`Subject`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("`{0}` is not a kind of decision: write a topic and its scope, as in `delay n0>n1` or `process n2`")]
pub struct SubjectError(String);

impl FromStr for Subject {
    type Err = SubjectError;

    fn from_str(text: &str) -> Result<Self, SubjectError> {
        let refusal = || SubjectError(text.chars().take(60).collect());
        let (name, scope) = text
            .split_once(' ')
            .map_or((text, None), |(name, scope)| (name, Some(scope)));
        let known = Topic::ALL.iter().find(|(known, _)| *known == name);
        let topic = known.ok_or_else(refusal)?.1;
        let party = |text: &str| text.parse::<Endpoint>().map_err(|_| refusal());
        let scope = match scope.map(|scope| scope.split_once('>').ok_or(scope)) {
            None => DecisionScope::World,
            Some(Err(one)) => DecisionScope::One(party(one)?),
            Some(Ok((from, to))) => DecisionScope::Link(party(from)?, party(to)?),
        };
        Ok(Self { topic, scope })
    }
}

/// The position of a decision among those with the same subject.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct DecisionIndex {
    /// The 0-based number of the occasion. Occasions without a decision are not counted.
    pub number: u32,
    /// The 0-based index within the occasion. Most occasions have only one decision.
    pub index: u32,
}

impl From<u32> for DecisionIndex {
    /// The first decision of an occasion.
    fn from(number: u32) -> Self {
        Self { number, index: 0 }
    }
}

/// Decisions, keyed by subject and position. The JSON form is an object of lists of `[number, value]`, or
/// `[number, index, value]` after an occasion's first decision.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Decisions(BTreeMap<Subject, DecisionList>);

/// The decisions about one subject. In [`Decisions`], a list is never empty, and its positions ascend strictly.
type DecisionList = Vec<(DecisionIndex, u64)>;

impl Decisions {
    /// Inserts a decision, replacing any previous value.
    pub fn insert(&mut self, subject: Subject, place: impl Into<DecisionIndex>, value: u64) {
        self.insert_all(subject, &[(place.into(), value)]);
    }

    /// Inserts decisions in any order. Of several at one position, the last stays.
    fn insert_all(&mut self, subject: Subject, decisions: &[(DecisionIndex, u64)]) {
        if decisions.is_empty() {
            return;
        }
        let list = self.0.entry(subject).or_default();
        let last_known = list.len().saturating_sub(1);
        list.extend_from_slice(decisions);
        // Nearly all decisions come in order.
        if !list[last_known..].is_sorted_by(|one, next| one.0 < next.0) {
            // The sort is stable and `dedup` keeps the first, so the newest goes to the front.
            list.reverse();
            list.sort_by_key(|(place, _)| *place);
            list.dedup_by_key(|(place, _)| *place);
        }
    }

    /// Returns the decisions about one subject, by position.
    fn list(&self, subject: Subject) -> &[(DecisionIndex, u64)] {
        self.0.get(&subject).map_or(&[], Vec::as_slice)
    }

    /// Returns the value of a decision, if present.
    pub fn get(&self, subject: Subject, place: impl Into<DecisionIndex>) -> Option<u64> {
        let list = self.list(subject);
        let found = list.binary_search_by_key(&place.into(), |(place, _)| *place);
        found.ok().map(|position| list[position].1)
    }

    /// Iterates over the decisions, ordered by subject and position.
    pub fn iter(&self) -> impl Iterator<Item = (Subject, DecisionIndex, u64)> + '_ {
        let lists = self.0.iter();
        lists.flat_map(|(subject, list)| list.iter().map(|&(place, value)| (*subject, place, value)))
    }

    /// Returns the number of decisions.
    pub fn len(&self) -> usize {
        self.0.values().map(Vec::len).sum()
    }

    /// Returns whether there are no decisions.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Retains only the decisions for which `keep` returns true.
    pub fn retain(&mut self, mut keep: impl FnMut(Subject, DecisionIndex, u64) -> bool) {
        for (subject, list) in &mut self.0 {
            list.retain(|&(place, value)| keep(*subject, place, value));
        }
        self.0.retain(|_, list| !list.is_empty());
    }

    fn extend_with(&mut self, decisions: &mut dyn Iterator<Item = (Subject, DecisionIndex, u64)>) {
        // Each subject's decisions are collected first, so that they are sorted at most once.
        let mut added: BTreeMap<Subject, DecisionList> = BTreeMap::new();
        let mut decisions = decisions.peekable();
        while let Some(&(subject, ..)) = decisions.peek() {
            let list = added.entry(subject).or_default();
            while let Some((_, place, value)) = decisions.next_if(|(next, ..)| *next == subject) {
                list.push((place, value));
            }
        }
        for (subject, list) in &added {
            self.insert_all(*subject, list);
        }
    }
}

impl<P: Into<DecisionIndex>> Extend<(Subject, P, u64)> for Decisions {
    fn extend<I: IntoIterator<Item = (Subject, P, u64)>>(&mut self, decisions: I) {
        let convert = |(subject, place, value): (Subject, P, u64)| (subject, place.into(), value);
        self.extend_with(&mut decisions.into_iter().map(convert));
    }
}

impl<P: Into<DecisionIndex>> FromIterator<(Subject, P, u64)> for Decisions {
    fn from_iter<I: IntoIterator<Item = (Subject, P, u64)>>(decisions: I) -> Self {
        let mut all = Self::default();
        all.extend(decisions);
        all
    }
}

/// One decision in JSON.
#[derive(Serialize)]
#[serde(untagged)]
enum Listed {
    Later(u32, u32, u64),
    First(u32, u64),
}

impl<'de> Deserialize<'de> for Listed {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Numbers;
        impl<'de> Visitor<'de> for Numbers {
            type Value = Listed;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a decision: [number, value] or [number, index, value]")
            }

            fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<Listed, A::Error> {
                let (mut numbers, mut count) = ([0_u64; 3], 0);
                while let Some(number) = list.next_element()? {
                    *numbers
                        .get_mut(count)
                        .ok_or_else(|| de::Error::invalid_length(count + 1, &self))? = number;
                    count += 1;
                }
                let small = |number: u64| {
                    u32::try_from(number).map_err(|_| de::Error::invalid_value(Unexpected::Unsigned(number), &SMALL))
                };
                match (count, numbers) {
                    (2, [number, value, _]) => Ok(Listed::First(small(number)?, value)),
                    (3, [number, index, value]) => Ok(Listed::Later(small(number)?, small(index)?, value)),
                    _ => Err(de::Error::invalid_length(count, &self)),
                }
            }
        }
        const SMALL: &str = "the number of a decision below 4294967296";
        deserializer.deserialize_seq(Numbers)
    }
}

impl Listed {
    fn new(DecisionIndex { number, index }: DecisionIndex, value: u64) -> Self {
        match index {
            0 => Self::First(number, value),
            _ => Self::Later(number, index, value),
        }
    }

    fn parts(self) -> (DecisionIndex, u64) {
        match self {
            Self::First(number, value) => (number.into(), value),
            Self::Later(number, index, value) => (DecisionIndex { number, index }, value),
        }
    }
}

impl Serialize for Decisions {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut map = serializer.serialize_map(Some(self.0.len()))?;
        for (subject, list) in &self.0 {
            let listed: Vec<_> = list.iter().map(|&(place, value)| Listed::new(place, value)).collect();
            map.serialize_entry(&subject.to_string(), &listed)?;
        }
        map.end()
    }
}

/// Returns a position that occurs twice in `known` and `added` together. Those in `known` ascend.
fn find_repeat(known: &[(DecisionIndex, u64)], added: &[(DecisionIndex, u64)]) -> Option<DecisionIndex> {
    let places = known.last().into_iter().chain(added).map(|(place, _)| place);
    if places.is_sorted_by(|one, next| one < next) {
        return None;
    }
    let mut all = [known, added].concat();
    all.sort_unstable();
    let mut pairs = all.array_windows();
    pairs.find_map(|[(one, _), (next, _)]| (one == next).then_some(*one))
}

impl<'de> Deserialize<'de> for Decisions {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Lists;
        impl<'de> Visitor<'de> for Lists {
            type Value = Decisions;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("an object of lists of [number, value] or [number, index, value], by kind of decision")
            }

            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Decisions, A::Error> {
                let mut all = Decisions::default();
                let mut count = 0;
                while let Some(key) = map.next_key::<String>()? {
                    let subject: Subject = key.parse().map_err(de::Error::custom)?;
                    let listed = map.next_value::<Vec<Listed>>()?;
                    let list: DecisionList = listed.into_iter().map(Listed::parts).collect();
                    if let Some(DecisionIndex { number, .. }) = find_repeat(all.list(subject), &list) {
                        return Err(de::Error::custom(format!("`{key}` decides number {number} twice")));
                    }
                    all.insert_all(subject, &list);
                    count += list.len();
                    if count > DECISIONS_MAX {
                        return Err(de::Error::custom(format!("more than {DECISIONS_MAX} decisions")));
                    }
                }
                Ok(all)
            }
        }
        deserializer.deserialize_map(Lists)
    }
}

/// The source of a world's random decisions.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum DecisionSource {
    /// Drawn from the seed's named streams.
    #[default]
    Drawn,
    /// Drawn from the seed's named streams and recorded for [`crate::World::decisions`].
    Recorded,
    /// Taken from this set, with neutral defaults for the rest. The seed is ignored, and [`crate::World::decisions`]
    /// returns the decisions that were used.
    Given(Arc<Decisions>),
    /// Like `Given`, but once the world is healed, losses, duplicates, reorderings, sync errors and unusually long
    /// latencies are left out. Decisions are not tied to a time, so in an edited run they may otherwise fall after the
    /// end of the faults. A chance of 0% or 100% also overrules a decision, or its absence, except that a listed loss
    /// stays. Given the decisions that were used, the run is the same again.
    Proposed(Arc<Decisions>),
}

#[cfg(test)]
mod tests;
