//! Recording and replaying decisions. Shrinking replays thousands of runs, so an occasion costs one hash lookup.

use super::{DecisionIndex, DecisionScope, DecisionSource, Decisions, Subject, Topic};
use crate::id::Endpoint;
use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;
use std::sync::Arc;

/// The subject currently being decided, and the position within its decisions.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Occasion {
    about: Subject,
    /// The track and position of the next decision. `None` until the first one, which gives the occasion its number.
    next: Option<(usize, DecisionIndex)>,
}

/// Sits between a stream and its callers to record or supply decisions.
#[derive(Clone, Debug)]
pub(crate) struct Tape {
    now: Occasion,
    /// Indexes into `tracks`, by [`key`]. Never iterated.
    track_of: HashMap<u64, usize, FxBuildHasher>,
    tracks: Vec<Track>,
    given: Option<Arc<Decisions>>,
    /// Whether the given decisions are [proposed](DecisionSource::Proposed).
    is_proposal: bool,
    /// Whether given decisions that would be faults are left out.
    is_healed: bool,
}

/// The decisions about one subject.
#[derive(Clone, Debug)]
struct Track {
    subject: Subject,
    occasions: u32,
    /// Sorted by position.
    given: Vec<(DecisionIndex, u64)>,
    /// The first of `given` that is not before the latest lookup.
    cursor: usize,
    recorded: Vec<(DecisionIndex, u64)>,
}

impl Track {
    fn new(subject: Subject, given: Option<&Decisions>) -> Self {
        Self {
            subject,
            occasions: 0,
            given: given.map_or_else(Vec::new, |given| given.list(subject).to_vec()),
            cursor: 0,
            recorded: Vec::new(),
        }
    }

    /// Looks a decision up. Positions ascend, except when an interrupted occasion resumes.
    fn given(&mut self, place: DecisionIndex) -> Option<u64> {
        while self.cursor > 0 && self.given[self.cursor - 1].0 >= place {
            self.cursor -= 1;
        }
        while self.given.get(self.cursor)?.0 < place {
            self.cursor += 1;
        }
        let (found, value) = self.given[self.cursor];
        (found == place).then_some(value)
    }
}

impl Tape {
    /// Creates a tape with `about` as its initial subject. Returns `None` if decisions are neither recorded nor
    /// supplied.
    pub fn new(chance: &DecisionSource, about: Subject) -> Option<Box<Self>> {
        let given = match chance {
            DecisionSource::Drawn => return None,
            DecisionSource::Recorded => None,
            DecisionSource::Given(decisions) | DecisionSource::Proposed(decisions) => Some(Arc::clone(decisions)),
        };
        Some(Box::new(Self {
            now: Occasion { about, next: None },
            track_of: HashMap::default(),
            tracks: Vec::new(),
            given,
            is_proposal: matches!(chance, DecisionSource::Proposed(_)),
            is_healed: false,
        }))
    }

    /// Starts a new occasion for the given subject.
    pub fn about(&mut self, topic: Topic, scope: DecisionScope) {
        let about = Subject { topic, scope };
        self.now = Occasion { about, next: None };
    }

    /// Starts a new occasion for `topic` in the same scope, and returns the interrupted one.
    pub fn topic(&mut self, topic: Topic) -> Occasion {
        let before = self.now;
        self.about(topic, before.about.scope);
        before
    }

    /// Resumes an interrupted occasion.
    pub fn resume(&mut self, occasion: Occasion) {
        self.now = occasion;
    }

    /// Ends the faults among proposed decisions.
    pub fn heal(&mut self) {
        self.is_healed = self.is_proposal;
    }

    /// Takes back the latest decision, which was a fault, if the faults have ended. Returns whether it did.
    pub fn retract_if_healed(&mut self) -> bool {
        let latest = self.now.next.filter(|_| self.is_healed);
        latest.is_some_and(|(track, _)| self.tracks[track].recorded.pop().is_some())
    }

    /// Changes the latest decision from `taken` to `possible`, if it was only proposed. Returns the one that holds.
    pub fn overrule(&mut self, neutral: u64, taken: u64, possible: u64) -> u64 {
        let Some((track, next)) = self.now.next.filter(|_| self.is_proposal && taken != possible) else {
            return taken;
        };
        let recorded = &mut self.tracks[track].recorded;
        if taken != neutral {
            recorded.pop();
        }
        if possible != neutral {
            let index = next.index - 1;
            recorded.push((DecisionIndex { index, ..next }, possible));
        }
        possible
    }

    /// Returns the topic of the current occasion.
    pub fn current_topic(&self) -> Topic {
        self.now.about.topic
    }

    pub fn neutral_bits(&self) -> u64 {
        self.now.about.scope.neutral_bits()
    }

    /// Iterates over the decisions made so far that were not neutral.
    #[cfg(test)]
    pub fn recorded(&self) -> impl Iterator<Item = (Subject, DecisionIndex, u64)> {
        self.tracks.iter().flat_map(|track| {
            track
                .recorded
                .iter()
                .map(|&(place, value)| (track.subject, place, value))
        })
    }

    /// Adds the decisions made so far that were not neutral to `decisions`.
    pub fn add_recorded_to(&self, decisions: &mut Decisions) {
        for track in &self.tracks {
            decisions.insert_all(track.subject, &track.recorded);
        }
    }

    /// Returns the next supplied or neutral decision of the current occasion. If the decision must be drawn instead,
    /// returns `Err` with the key to record it under.
    pub fn next(&mut self, neutral: u64) -> Result<u64, (usize, DecisionIndex)> {
        let (at, place) = self.now.next.unwrap_or_else(|| self.begin_occasion());
        let index = place.index.saturating_add(1);
        self.now.next = Some((at, DecisionIndex { index, ..place }));
        if self.given.is_none() {
            return Err((at, place));
        }
        let topic = self.now.about.topic;
        if self.is_healed && matches!(topic, Topic::Loss | Topic::Behind | Topic::Copy | Topic::SyncError) {
            return Ok(neutral);
        }
        let track = &mut self.tracks[at];
        let value = track.given(place).unwrap_or(neutral);
        if value != neutral {
            track.recorded.push((place, value));
        }
        Ok(value)
    }

    /// Numbers the current occasion, and returns its track and first position.
    #[inline]
    fn begin_occasion(&mut self) -> (usize, DecisionIndex) {
        let about = self.now.about;
        let known = self.track_of.get(&key(about)).copied();
        let at = known.unwrap_or_else(|| self.add_track(about));
        let occasions = &mut self.tracks[at].occasions;
        (at, std::mem::replace(occasions, occasions.saturating_add(1)).into())
    }

    #[cold]
    fn add_track(&mut self, subject: Subject) -> usize {
        self.track_of.insert(key(subject), self.tracks.len());
        self.tracks.push(Track::new(subject, self.given.as_deref()));
        self.tracks.len() - 1
    }

    pub fn record(&mut self, (track, place): (usize, DecisionIndex), value: u64) {
        self.tracks[track].recorded.push((place, value));
    }
}

/// Packs a subject into one word, which is cheaper to hash and compare than its nested enums.
#[inline]
fn key(Subject { topic, scope }: Subject) -> u64 {
    let party = |endpoint| match endpoint {
        Endpoint::Node(node) => 1 << 16 | u64::from(node.0),
        Endpoint::Client(client) => 2 << 16 | u64::from(client.0),
    };
    let scope = match scope {
        DecisionScope::World => 0,
        DecisionScope::One(one) => party(one),
        DecisionScope::Link(from, to) => party(from) << 18 | party(to),
    };
    scope << 8 | topic as u64
}
