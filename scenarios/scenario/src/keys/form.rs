//! What the schema and the documentation say about a key.

use crate::syntax::quantity::{self, Family};
use std::ops::RangeInclusive;

/// One key of the format.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SchemaKey {
    /// The dotted path, such as `cluster.nodes`. Fault keys start with `fault.KIND.`.
    pub path: String,
    /// The type and bounds of the value.
    pub form: Form,
    /// The default, as a value or in words; empty if there is none.
    pub default: String,
    /// Whether the value may be a list from which each seed draws one element.
    pub is_choice: bool,
    /// What the key means. For a fault's `kind`, what that fault does.
    pub about: &'static str,
}

/// The type of a value, with inclusive bounds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Form {
    /// Any string.
    Text,
    /// One of these words.
    Word(Vec<&'static str>),
    /// One of the listed words, or a free-form string like the given example.
    WordOr(Vec<&'static str>, &'static str),
    /// A list of names.
    Names,
    /// A list of names, each alone or with its rate.
    Expected,
    /// A share of the runs, or "off".
    Rate,
    /// `true` or `false`.
    Flag,
    /// `true`, `false` or one of these words.
    FlagOr(Vec<&'static str>),
    /// A whole number.
    Count {
        /// The inclusive lower bound.
        min: u32,
        /// The inclusive upper bound.
        max: u32,
    },
    /// A number with a unit, or a range of two.
    Quantity {
        /// The accepted units, smallest first.
        units: Vec<&'static str>,
        /// The lower bound, with its unit.
        min: String,
        /// The upper bound, with its unit.
        max: String,
        /// Whether a range is accepted as well as a single value.
        is_range: bool,
        /// Whether "off" is accepted.
        or_off: bool,
    },
}

impl Form {
    /// Describes the accepted values, such as "1us to 1h, or a range A..B".
    pub fn described(&self) -> String {
        match self {
            Self::Text => "a string".to_owned(),
            Self::Word(words) => words.join(" | "),
            Self::WordOr(words, example) => format!("{} | {example:?}", words.join(" | ")),
            Self::Names => "a list of names".to_owned(),
            Self::Expected => "a list of names, or of { name = ..., rate = \"1/50\" }".to_owned(),
            Self::Rate => "a share of the runs such as \"1/50\" or \"2%\", or \"off\"".to_owned(),
            Self::Flag => "true | false".to_owned(),
            Self::FlagOr(words) => format!("true | {} | false", words.join(" | ")),
            Self::Count { min, max } => format!("{min} to {max}"),
            Self::Quantity {
                min,
                max,
                is_range,
                or_off,
                ..
            } => {
                let range = if *is_range { ", or a range A..B" } else { "" };
                let off = if *or_off { ", or \"off\"" } else { "" };
                format!("{min} to {max}{range}{off}")
            }
        }
    }
}

impl SchemaKey {
    /// Describes the key in full: its meaning, the accepted values and the default.
    pub fn described(&self) -> String {
        let mut parts = vec![self.about.to_owned()];
        if self.form != Form::Text {
            parts.push(self.form.described());
        }
        if !self.default.is_empty() {
            parts.push(format!("default {}", self.default));
        }
        parts.join("; ")
    }

    /// Returns the kind of fault and the key's name within it, if this is a key of `[[fault]]`.
    pub fn of_fault(&self) -> Option<(&str, &str)> {
        self.path.strip_prefix("fault.")?.split_once('.')
    }
}

/// What a key with a unit accepts.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Accepts {
    One,
    OneOrOff,
    Range,
}

pub(super) fn quantity_form<T: Copy + Into<i128>>(
    family: &'static Family,
    bounds: &RangeInclusive<T>,
    accepts: Accepts,
) -> Form {
    Form::Quantity {
        units: family.unit_spellings(),
        min: quantity::format(family, (*bounds.start()).into()),
        max: quantity::format(family, (*bounds.end()).into()),
        is_range: accepts == Accepts::Range,
        or_off: accepts == Accepts::OneOrOff,
    }
}

pub(super) fn count_form(bounds: &RangeInclusive<u32>) -> Form {
    Form::Count {
        min: *bounds.start(),
        max: *bounds.end(),
    }
}
