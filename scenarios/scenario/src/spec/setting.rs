//! System-specific settings: the keys of `[system]`, and the `[cluster]` keys that only some systems have.
//!
//! A [`Setting`] declares a name, a description, bounds, a default and the values that a swarm draws from. This one
//! declaration drives parsing and serialization, `--set system.NAME=VALUE`, lists of values (each seed draws one),
//! swarm draws, shrinking, the schema and `squall list settings`.
//!
//! The system looks the value up by name, with `Cluster::flag` and similar methods.
//! [`log`](crate::scenario::log) declares the settings common to replicated logs.

use crate::syntax::date;
use crate::syntax::quantity::{self, DURATION, Family, RATIO, SIZE};
use crate::syntax::value::{OFF, quoted};
use simulator::Stream;

/// A setting of a system.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Setting {
    /// The key in scenario files: lower-case letters, digits and underscores.
    pub name: &'static str,
    /// A one-sentence description.
    pub about: &'static str,
    pub(crate) form: SettingKind,
    pub(crate) default: SettingValue,
    drawn: &'static [SettingValue],
    /// For a `[cluster]` key, the position in the `setup` stream of the draw that selects from its list of values.
    in_cluster: Option<u32>,
    cluster_wide: bool,
    is_fixed: bool,
    is_noise: bool,
    /// The value in a stored text that does not name the setting.
    pub(crate) former_default: Option<SettingValue>,
    /// The name of the value in `--NAME VALUE`, if the setting has an option of its own.
    option: Option<&'static str>,
}

/// The type and bounds of a setting.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SettingKind {
    Flag,
    /// A flag or one of these words, and [`SettingValue::Off`] unless it is given.
    FlagOr(&'static [&'static str]),
    Word(&'static [&'static str]),
    /// Any text, held as a [`SettingValue::Word`].
    Text,
    /// A date, held as a [`SettingValue::Word`].
    Date,
    /// The text of [`NamedChoices`](crate::scenario::NamedChoices), held as a [`SettingValue::Word`].
    Choices,
    Number(SettingUnit, u64, u64),
    /// A number, or `"off"`.
    NumberOrOff(SettingUnit, u64, u64),
}

/// The unit of a numeric setting.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SettingUnit {
    Items,
    Bytes,
    Nanoseconds,
    Ppm,
}

impl SettingUnit {
    pub(crate) fn family(self) -> Option<&'static Family> {
        match self {
            Self::Items => None,
            Self::Bytes => Some(&SIZE),
            Self::Nanoseconds => Some(&DURATION),
            Self::Ppm => Some(&RATIO),
        }
    }
}

/// The value of a setting.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SettingValue {
    /// `true` or `false`.
    Flag(bool),
    /// One of the words of the setting.
    Word(&'static str),
    /// A count, a size in bytes, a duration in nanoseconds or a ratio in parts per million.
    Number(u64),
    /// `"off"`, for a numeric setting that can be disabled.
    Off,
}

impl Setting {
    /// `system.choices`, for a system whose nodes are programs with arguments.
    #[doc(hidden)]
    pub const CHOICES: Self = Self::of(
        "choices",
        SettingKind::Choices,
        SettingValue::Word(""),
        "lists such as 'batch=64,1,4 snapshot=1000,5'; each seed draws the value that replaces {batch} in the \
         arguments",
    )
    .fixed();

    /// `system.boot`, for a system whose runs can share the boot of their cluster. With it, the
    /// [choices](Self::CHOICES) and all that is [drawn at the boot](Self::drawn_at_boot) follow from that number.
    #[doc(hidden)]
    pub const BOOT: Self = Self::of(
        "boot",
        SettingKind::NumberOrOff(SettingUnit::Items, 0, u32::MAX as u64),
        SettingValue::Off,
        "the seed of the cluster's boot, which consecutive seeds of a sweep share",
    )
    .fixed();

    /// `system.first_boot_faults`, with which a run of such a system has no [boot](Self::BOOT) before its first event.
    #[doc(hidden)]
    pub const FIRST_BOOT_FAULTS: Self = Self::flag(
        "first_boot_faults",
        false,
        "whether the run and its faults begin with the very first start of the servers, as in `first-boot`. \
         A system file that says false is swept without that scenario",
    )
    .fixed();

    const fn of(name: &'static str, form: SettingKind, default: SettingValue, about: &'static str) -> Self {
        Self {
            name,
            about,
            form,
            default,
            drawn: &[],
            in_cluster: None,
            cluster_wide: false,
            is_fixed: false,
            is_noise: false,
            former_default: None,
            option: None,
        }
    }

    /// Declares a boolean setting.
    pub const fn flag(name: &'static str, default: bool, about: &'static str) -> Self {
        Self::of(name, SettingKind::Flag, SettingValue::Flag(default), about)
    }

    /// Declares a [fixed](Self::fixed) setting that takes `true`, `false` or one of `words`. It is
    /// [`Off`](SettingValue::Off) unless it is given, and is then left out of a scenario's text.
    #[doc(hidden)]
    pub const fn flag_or(name: &'static str, words: &'static [&'static str], about: &'static str) -> Self {
        let setting = Self::of(name, SettingKind::FlagOr(words), SettingValue::Off, about);
        setting.fixed()
    }

    /// Declares a setting that takes one of `words`. The first is the default.
    ///
    /// # Panics
    /// Panics if `words` is empty.
    pub const fn word(name: &'static str, words: &'static [&'static str], about: &'static str) -> Self {
        Self::of(name, SettingKind::Word(words), SettingValue::Word(words[0]), about)
    }

    /// Declares a [fixed](Self::fixed) setting that takes any text, and is empty by default.
    #[doc(hidden)]
    pub const fn text(name: &'static str, about: &'static str) -> Self {
        Self::text_or(name, "", about)
    }

    /// Like [`text`](Self::text), with another default.
    #[doc(hidden)]
    pub const fn text_or(name: &'static str, default: &'static str, about: &'static str) -> Self {
        Self::of(name, SettingKind::Text, SettingValue::Word(default), about).fixed()
    }

    /// Declares an integer setting with inclusive bounds.
    ///
    /// # Panics
    /// When the default is out of bounds.
    pub const fn count(name: &'static str, default: u32, (min, max): (u32, u32), about: &'static str) -> Self {
        Self::number(
            name,
            SettingUnit::Items,
            default as u64,
            (min as u64, max as u64),
            about,
        )
    }

    /// Declares a [fixed](Self::fixed) date.
    #[doc(hidden)]
    pub const fn date(name: &'static str, default: &'static str, about: &'static str) -> Self {
        Self::of(name, SettingKind::Date, SettingValue::Word(default), about).fixed()
    }

    /// Returns the time since 1970 that the value of a [date](Self::date) stands for, or `None` if it is no date.
    #[doc(hidden)]
    pub fn parse_date(text: &str) -> Option<std::time::Duration> {
        date::parse(text).map(std::time::Duration::from_secs)
    }

    /// Declares a size in bytes, with inclusive bounds.
    ///
    /// # Panics
    /// When the default is out of bounds.
    pub const fn size(name: &'static str, default: u64, bounds: (u64, u64), about: &'static str) -> Self {
        Self::number(name, SettingUnit::Bytes, default, bounds, about)
    }

    /// Declares a duration in nanoseconds, with inclusive bounds.
    ///
    /// # Panics
    /// When the default is out of bounds.
    pub const fn duration(name: &'static str, default: u64, bounds: (u64, u64), about: &'static str) -> Self {
        Self::number(name, SettingUnit::Nanoseconds, default, bounds, about)
    }

    /// Declares a ratio in parts per million, with inclusive bounds.
    ///
    /// # Panics
    /// When the default is out of bounds.
    pub const fn ratio(name: &'static str, default: u32, (min, max): (u32, u32), about: &'static str) -> Self {
        Self::number(name, SettingUnit::Ppm, default as u64, (min as u64, max as u64), about)
    }

    /// Declares an optional ratio in parts per million, with inclusive bounds. The default is `"off"`.
    pub const fn ratio_or_off(name: &'static str, (min, max): (u32, u32), about: &'static str) -> Self {
        let form = SettingKind::NumberOrOff(SettingUnit::Ppm, min as u64, max as u64);
        Self::of(name, form, SettingValue::Off, about)
    }

    /// Declares an optional duration in nanoseconds, with inclusive bounds. The default is `"off"`.
    pub const fn duration_or_off(name: &'static str, (min, max): (u64, u64), about: &'static str) -> Self {
        let form = SettingKind::NumberOrOff(SettingUnit::Nanoseconds, min, max);
        Self::of(name, form, SettingValue::Off, about)
    }

    const fn number(
        name: &'static str,
        unit: SettingUnit,
        default: u64,
        (min, max): (u64, u64),
        about: &'static str,
    ) -> Self {
        assert!(min <= default && default <= max, "a default is within its bounds");
        Self::of(
            name,
            SettingKind::Number(unit, min, max),
            SettingValue::Number(default),
            about,
        )
    }

    /// Sets the values that a swarm draws from. Each must be within the bounds.
    #[must_use]
    pub const fn drawn(self, values: &'static [SettingValue]) -> Self {
        Self { drawn: values, ..self }
    }

    /// Makes a number [fixed](Self::fixed), and has each [boot](Self::BOOT) draw one of `values` unless it is given.
    /// Until then it is [`Off`](SettingValue::Off).
    ///
    /// # Panics
    /// Panics if it is no number.
    #[doc(hidden)]
    #[must_use]
    pub const fn drawn_at_boot(self, values: &'static [SettingValue]) -> Self {
        let SettingKind::Number(unit, min, max) = self.form else {
            panic!("only a number can be drawn at the boot");
        };
        Self {
            form: SettingKind::NumberOrOff(unit, min, max),
            default: SettingValue::Off,
            drawn: values,
            ..self.fixed()
        }
    }

    /// Declares that the setting only disturbs a program's threads, reads or writes. The shrinker sets a number to 0,
    /// and turns a flag off once the run has no holds.
    #[doc(hidden)]
    #[must_use]
    pub const fn noise(self) -> Self {
        Self { is_noise: true, ..self }
    }

    /// Whether the setting is [noise](Self::noise).
    #[doc(hidden)]
    pub fn is_noise(&self) -> bool {
        self.is_noise
    }

    /// Declares that all nodes must have the same value, so that `[[node]]` refuses the setting.
    #[must_use]
    pub const fn cluster_wide(self) -> Self {
        Self {
            cluster_wide: true,
            ..self
        }
    }

    /// Declares the value that the setting has in a stored run that is older than it, and so does not name it. Without
    /// this, such a run gets the default.
    #[must_use]
    pub const fn formerly(self, value: SettingValue) -> Self {
        Self {
            former_default: Some(value),
            ..self
        }
    }

    /// Returns whether a scenario's text can have this `value`. Some settings are off only by being left out.
    pub(crate) fn can_write(&self, value: SettingValue) -> bool {
        value != SettingValue::Off
            || matches!(self.form, SettingKind::NumberOrOff(unit, ..) if unit != SettingUnit::Items)
    }

    /// Declares that the setting says what is tested, or by which rule: it is the same on all nodes, the shrinker
    /// leaves it alone, and it is no feature of a run.
    #[doc(hidden)]
    #[must_use]
    pub const fn fixed(self) -> Self {
        Self {
            is_fixed: true,
            ..self.cluster_wide()
        }
    }

    /// Whether the setting is [fixed](Self::fixed).
    #[doc(hidden)]
    pub fn is_fixed(&self) -> bool {
        self.is_fixed
    }

    /// Gives a text setting the option `--NAME VALUE_NAME` on the command line, which also selects its system. That of
    /// a flag is `--NAME`.
    #[doc(hidden)]
    #[must_use]
    pub const fn with_option(self, value_name: &'static str) -> Self {
        Self {
            option: Some(value_name),
            ..self
        }
    }

    /// Returns the name of the value of the setting's own option, if it has one.
    #[doc(hidden)]
    pub fn option(&self) -> Option<&'static str> {
        self.option
    }

    /// Whether all nodes must have the same value.
    #[doc(hidden)]
    pub fn is_cluster_wide(&self) -> bool {
        self.cluster_wide
    }

    /// Makes this a `[cluster]` key whose list of values is sampled by draw number `place` of the `setup` stream. This
    /// preserves the meaning of seeds that predate per-setting streams.
    pub(crate) const fn in_cluster(self, place: u32) -> Self {
        Self {
            in_cluster: Some(place),
            ..self
        }
    }

    /// Returns the value used when a scenario does not set one.
    pub fn default(&self) -> SettingValue {
        self.default
    }

    /// Returns the dotted path in a scenario file, such as `system.fast_reads` or `cluster.pre_vote`.
    pub fn path(&self) -> String {
        [self.table_prefix(), self.name].concat()
    }

    pub(crate) fn has_path(&self, path: &str) -> bool {
        path.strip_prefix(self.table_prefix()) == Some(self.name)
    }

    fn table_prefix(&self) -> &'static str {
        if self.is_in_cluster() { "cluster." } else { "system." }
    }

    /// Whether it is a key of `[cluster]` rather than of `[system]`.
    pub fn is_in_cluster(&self) -> bool {
        self.in_cluster.is_some()
    }

    /// Whether its value is a plain number.
    pub(crate) fn counts(&self) -> bool {
        matches!(self.form, SettingKind::Number(SettingUnit::Items, ..))
    }

    /// The values that a swarm draws from.
    pub(crate) fn drawn_values(&self) -> &'static [SettingValue] {
        self.drawn
    }

    /// Draws a value for a swarm, from the setting's own stream.
    pub(crate) fn draw(&self, seed: u64) -> Option<SettingValue> {
        let path = format!("swarm.{}", self.path());
        Stream::new(seed, &path, 0).pick(self.drawn).copied()
    }

    /// Returns the stream whose next draw selects from the setting's list of values.
    pub(crate) fn list_stream(&self, seed: u64) -> Stream {
        let Some(place) = self.in_cluster else {
            return Stream::new(seed, &self.path(), 0);
        };
        let mut setup = Stream::new(seed, "setup", 0);
        for _ in 0..place {
            setup.next_u64();
        }
        setup
    }

    /// Formats a value in scenario file syntax.
    pub(crate) fn written(&self, value: SettingValue) -> String {
        match (self.form, value) {
            (_, SettingValue::Flag(flag)) => flag.to_string(),
            // What compares two scenarios takes each line for a key. JSON's escapes are TOML's too.
            (_, SettingValue::Word(word)) if word.contains('\n') && !word.contains('\x7f') => {
                serde_json::Value::from(word).to_string()
            }
            (_, SettingValue::Word(word)) => quoted(word),
            (_, SettingValue::Off) => format!("\"{OFF}\""),
            (SettingKind::Number(unit, ..) | SettingKind::NumberOrOff(unit, ..), SettingValue::Number(number)) => {
                match unit.family() {
                    None => number.to_string(),
                    Some(family) => format!("\"{}\"", quantity::format(family, number.into())),
                }
            }
            (_, SettingValue::Number(number)) => number.to_string(),
        }
    }
}
