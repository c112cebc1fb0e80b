//! The request for a *follow-up*: the run of a seed, in which some pairs of a call and an effect are struck as soon as
//! their call comes by. Until the first of them it is that seed's own run, so it meets the same rare calls.
//!
//! The pairs are a setting of the scenario. So a follow-up has a replay line, and depends on no earlier run.

use serde::{Deserialize, Serialize};
use simulator::Stream;
use simulator::internal::call::CallEffect;
use squall_base::names::intern;
use squall_scenario::scenario::{Scenario, Setting, SettingValue};
use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

/// The setting that has the pairs of a follow-up.
pub const FOLLOW_UP: Setting = Setting::text(
    "follow_up",
    "the pairs of a call and a fault that a run is to try first, as the replay line of a sweep's follow-up has them",
);

/// Stands for the name of a call, which is too long for a command line with dozens of them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct CallHash(u32);

impl CallHash {
    /// Hashes a name as the table of calls has it.
    pub fn of(name: &str) -> Self {
        Self(Stream::new(0, name, 0).below(1 << 24) as u32)
    }
}

/// A set of pairs of a call and an effect. Its text has a word for each call, such as `9f03c1+30`: the hash of the
/// call's name, and a bit for each effect.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct CallPairs(
    /// Each call has at least one effect.
    BTreeMap<CallHash, u32>,
);

/// A word that is not as [`CallPairs`] writes it.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("`{0}` names no call with its faults")]
pub struct BadPairs(pub String);

impl CallPairs {
    /// Returns the pairs that the runs of a scenario are to try first.
    ///
    /// # Errors
    /// Fails if the setting has been edited.
    pub fn read(scenario: &Scenario) -> Result<Self, BadPairs> {
        match scenario.setting(&FOLLOW_UP) {
            SettingValue::Word(text) => text.parse(),
            _ => Ok(Self::default()),
        }
    }

    /// Makes the runs of a scenario follow-ups for these pairs.
    pub fn write(&self, scenario: &mut Scenario) {
        scenario.set(&FOLLOW_UP, SettingValue::Word(intern(&self.to_string())));
    }

    /// Adds a pair.
    pub fn insert(&mut self, call: CallHash, effect: CallEffect) {
        *self.0.entry(call).or_default() |= 1 << effect as u32;
    }

    /// Returns whether it has a pair.
    pub fn contains(&self, call: CallHash, effect: CallEffect) -> bool {
        self.0.get(&call).is_some_and(|bits| bits >> effect as u32 & 1 == 1)
    }

    /// Returns whether it has no pair.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the number of pairs.
    pub fn len(&self) -> usize {
        self.0.values().map(|bits| bits.count_ones() as usize).sum()
    }

    /// Adds the pairs of `other`, but no further call once it has `calls_max`.
    pub fn extend(&mut self, other: &Self, calls_max: usize) {
        for (call, bits) in &other.0 {
            if self.0.len() < calls_max || self.0.contains_key(call) {
                *self.0.entry(*call).or_default() |= bits;
            }
        }
    }

    /// Returns the pairs that `other` lacks.
    #[must_use]
    pub fn difference(&self, other: &Self) -> Self {
        let mut rest = self.clone();
        rest.0.retain(|call, bits| {
            *bits &= !other.0.get(call).copied().unwrap_or(0);
            *bits != 0
        });
        rest
    }

    /// Returns the pairs that `other` has too.
    #[must_use]
    pub fn intersection(&self, other: &Self) -> Self {
        self.difference(&self.difference(other))
    }
}

impl fmt::Display for CallPairs {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let words = self
            .0
            .iter()
            .map(|(CallHash(call), bits)| format!("{call:06x}+{bits:x}"));
        f.write_str(&Vec::from_iter(words).join(","))
    }
}

impl FromStr for CallPairs {
    type Err = BadPairs;

    fn from_str(text: &str) -> Result<Self, BadPairs> {
        let mut pairs = Self::default();
        for word in text.split_terminator(',') {
            let (call, bits) = parse_word(word).ok_or_else(|| BadPairs(word.to_owned()))?;
            *pairs.0.entry(call).or_default() |= bits;
        }
        Ok(pairs)
    }
}

fn parse_word(word: &str) -> Option<(CallHash, u32)> {
    let (call, bits) = word.split_once('+').filter(|(call, _)| call.len() == 6)?;
    let call = CallHash(u32::from_str_radix(call, 16).ok()?);
    let bits = u32::from_str_radix(bits, 16).ok()?;
    (1..1 << CallEffect::ALL.len()).contains(&bits).then_some((call, bits))
}

impl From<CallPairs> for String {
    fn from(pairs: CallPairs) -> Self {
        pairs.to_string()
    }
}

impl TryFrom<String> for CallPairs {
    type Error = BadPairs;

    fn try_from(text: String) -> Result<Self, BadPairs> {
        text.parse()
    }
}
