//! Selects which properties are enforced.
//!
//! Either all properties are enabled, or a subset chosen by name. The order of the checks is defined in `dispatch`.

use super::PROPERTIES;
use super::violation::PropertyResult;

/// The error returned for a name that matches no property.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("no property is called `{name}`; the properties are {}", names())]
pub struct UnknownProperty {
    /// The name as it was given.
    pub name: String,
}

fn names() -> String {
    let names: Vec<&str> = PROPERTIES.iter().map(|property| property.name).collect();
    names.join(", ")
}

/// The set of enabled properties. Bit `i` stands for `PROPERTIES[i]`.
#[derive(Clone, Copy, Debug, Hash)]
pub struct EnabledProperties(u64);

impl EnabledProperties {
    pub const ALL: Self = Self(u64::MAX);

    pub fn of(names: &[&str]) -> Result<Self, UnknownProperty> {
        let mut bits = 0;
        for name in names {
            bits |= bit(name).ok_or_else(|| UnknownProperty {
                name: (*name).to_owned(),
            })?;
        }
        Ok(Self(bits))
    }

    /// Returns whether the named property is enabled.
    #[cold]
    #[inline(never)]
    pub fn holds(self, name: &str) -> bool {
        bit(name).is_some_and(|bit| self.0 & bit != 0)
    }

    /// Passes on a violation only if its property is enabled.
    #[inline(always)]
    pub fn pass(self, verdict: PropertyResult) -> PropertyResult {
        match verdict {
            Err(violation) if self.holds(violation.property) => Err(violation),
            _ => Ok(()),
        }
    }
}

fn bit(name: &str) -> Option<u64> {
    const { assert!(PROPERTIES.len() <= 64, "the properties fit the bits") };
    PROPERTIES
        .iter()
        .position(|property| property.name == name)
        .map(|place| 1 << place)
}
