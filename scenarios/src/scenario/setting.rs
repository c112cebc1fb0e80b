//! Settings of a system: the keys of `[system]`, and those of `[cluster]` that only some systems have, each declared
//! once.
//!
//! A [`Setting`] gives its name, what it does, its bounds and its default, and the values that a swarm draws. From that
//! one declaration come the reader and the writer, `--set system.NAME=VALUE`, lists of values (each seed draws one,
//! from a stream that is named after the setting), the swarm's draw, what shrinking tries, the schema and
//! `squall list settings`. The system asks for the value by the same name:
//! [`Cluster::flag`](crate::system::Cluster::flag) and its like. What replicated logs have in common is declared in
//! [`log`](super::log).

use super::error::Misfit;
use super::quantity::{self, DURATION, Family, RATIO, SIZE};
use super::section::Section;
use super::{Known, OFF, Result, Scenario};
use simulator::Stream;

/// A setting of a system.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Setting {
    /// Its key: lower-case letters, digits and underscores.
    pub name: &'static str,
    /// What it does, in a sentence.
    pub about: &'static str,
    form: Form,
    default: SettingValue,
    drawn: &'static [SettingValue],
    /// For a key of `[cluster]`: how many draws of the stream `setup` come before the one that chooses from a list of
    /// its values.
    in_cluster: Option<u32>,
}

/// What its value may be.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Form {
    Flag,
    Word(&'static [&'static str]),
    Number(Unit, u64, u64),
    /// A number, or `"off"`.
    NumberOrOff(Unit, u64, u64),
}

/// What a number counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Unit {
    Items,
    Bytes,
    Nanoseconds,
    Ppm,
}

impl Unit {
    fn family(self) -> Option<&'static Family> {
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
    /// A count; a size in bytes, a duration in nanoseconds, a ratio in parts per million.
    Number(u64),
    /// `"off"`, for a number that a system can do without.
    Off,
}

impl Setting {
    const fn of(name: &'static str, form: Form, default: SettingValue, about: &'static str) -> Self {
        Self {
            name,
            about,
            form,
            default,
            drawn: &[],
            in_cluster: None,
        }
    }

    /// One that is `true` or `false`.
    pub const fn flag(name: &'static str, default: bool, about: &'static str) -> Self {
        Self::of(name, Form::Flag, SettingValue::Flag(default), about)
    }

    /// One of some words, the default first.
    ///
    /// # Panics
    /// Without a word.
    pub const fn word(name: &'static str, words: &'static [&'static str], about: &'static str) -> Self {
        Self::of(name, Form::Word(words), SettingValue::Word(words[0]), about)
    }

    /// A whole number, bounds included.
    ///
    /// # Panics
    /// When the default is out of bounds.
    pub const fn count(name: &'static str, default: u32, (min, max): (u32, u32), about: &'static str) -> Self {
        Self::number(name, Unit::Items, default as u64, (min as u64, max as u64), about)
    }

    /// A number of bytes, bounds included.
    ///
    /// # Panics
    /// When the default is out of bounds.
    pub const fn size(name: &'static str, default: u64, bounds: (u64, u64), about: &'static str) -> Self {
        Self::number(name, Unit::Bytes, default, bounds, about)
    }

    /// A duration in nanoseconds, bounds included.
    ///
    /// # Panics
    /// When the default is out of bounds.
    pub const fn duration(name: &'static str, default: u64, bounds: (u64, u64), about: &'static str) -> Self {
        Self::number(name, Unit::Nanoseconds, default, bounds, about)
    }

    /// A share in parts per million, bounds included.
    ///
    /// # Panics
    /// When the default is out of bounds.
    pub const fn ratio(name: &'static str, default: u32, (min, max): (u32, u32), about: &'static str) -> Self {
        Self::number(name, Unit::Ppm, default as u64, (min as u64, max as u64), about)
    }

    /// A share in parts per million, bounds included, or `"off"`, which is the default.
    pub const fn ratio_or_off(name: &'static str, (min, max): (u32, u32), about: &'static str) -> Self {
        let form = Form::NumberOrOff(Unit::Ppm, min as u64, max as u64);
        Self::of(name, form, SettingValue::Off, about)
    }

    /// A duration in nanoseconds, bounds included, or `"off"`, which is the default.
    pub const fn duration_or_off(name: &'static str, (min, max): (u64, u64), about: &'static str) -> Self {
        let form = Form::NumberOrOff(Unit::Nanoseconds, min, max);
        Self::of(name, form, SettingValue::Off, about)
    }

    const fn number(name: &'static str, unit: Unit, default: u64, (min, max): (u64, u64), about: &'static str) -> Self {
        assert!(min <= default && default <= max, "a default is within its bounds");
        Self::of(name, Form::Number(unit, min, max), SettingValue::Number(default), about)
    }

    /// The same, of which a swarm draws one of these values, each within the bounds.
    #[must_use]
    pub const fn drawn(self, values: &'static [SettingValue]) -> Self {
        Self { drawn: values, ..self }
    }

    /// The same as a key of `[cluster]`, of whose values a list is drawn from by the draw number `place` of the stream
    /// `setup`: the seeds of scenarios that are older than the streams of settings go on to mean what they did.
    pub(super) const fn in_cluster(self, place: u32) -> Self {
        Self {
            in_cluster: Some(place),
            ..self
        }
    }

    /// Its value where a scenario gives none.
    pub fn default(&self) -> SettingValue {
        self.default
    }

    /// Its place in a scenario file: `system.fast_reads`, `cluster.pre_vote`.
    pub fn path(&self) -> String {
        let table = if self.is_in_cluster() { "cluster" } else { "system" };
        format!("{table}.{}", self.name)
    }

    /// Whether it is a key of `[cluster]` rather than of `[system]`.
    pub fn is_in_cluster(&self) -> bool {
        self.in_cluster.is_some()
    }

    /// Whether its value is a plain number.
    fn counts(&self) -> bool {
        matches!(self.form, Form::Number(Unit::Items, ..))
    }

    /// The values that a swarm draws from.
    pub(crate) fn drawn_values(&self) -> &'static [SettingValue] {
        self.drawn
    }

    /// What a swarm draws of it, from a stream of its own.
    pub(crate) fn draw(&self, seed: u64) -> Option<SettingValue> {
        let path = format!("swarm.{}", self.path());
        Stream::new(seed, &path, 0).pick(self.drawn).copied()
    }

    /// The stream of which the next draw chooses from a list of its values.
    pub(super) fn list_stream(&self, seed: u64) -> Stream {
        let Some(place) = self.in_cluster else {
            return Stream::new(seed, &self.path(), 0);
        };
        let mut setup = Stream::new(seed, "setup", 0);
        for _ in 0..place {
            setup.next_u64();
        }
        setup
    }

    /// A value as [`Setting::written`] gives it, read again.
    pub(super) fn read_again(&self, written: &str) -> Result<SettingValue> {
        let table = super::document::read(&format!("{} = {written}\n", self.name))?;
        self.read(&Section::top(&table))
    }

    pub(super) fn read(&self, section: &Section<'_>) -> Result<SettingValue> {
        let narrow = |number: u64| u32::try_from(number).unwrap_or(u32::MAX);
        Ok(match (self.form, self.default) {
            (Form::Flag, SettingValue::Flag(default)) => SettingValue::Flag(section.flag(self.name, default)?),
            (Form::Word(words), SettingValue::Word(default)) => {
                let known: Vec<(&'static str, &'static str)> = words.iter().map(|word| (*word, *word)).collect();
                SettingValue::Word(section.word(self.name, default, &known)?)
            }
            (Form::Number(unit, min, max), SettingValue::Number(default)) => {
                let small = || (narrow(default), narrow(min)..=narrow(max));
                SettingValue::Number(match unit {
                    Unit::Items => {
                        let (default, bounds) = small();
                        section.count(self.name, default, bounds)?.into()
                    }
                    Unit::Ppm => {
                        let (default, bounds) = small();
                        section.ratio(self.name, default, bounds)?.into()
                    }
                    Unit::Bytes => section.size(self.name, default, min..=max)?,
                    Unit::Nanoseconds => section.duration(self.name, default, min..=max)?,
                })
            }
            (Form::NumberOrOff(unit, min, max), SettingValue::Off) => {
                let value = match unit {
                    Unit::Ppm => section
                        .ratio_or_off(self.name, narrow(min)..=narrow(max))?
                        .map(u64::from),
                    Unit::Nanoseconds => section.duration_or_off(self.name, min..=max)?,
                    Unit::Items | Unit::Bytes => unreachable!("no constructor makes one"),
                };
                value.map_or(SettingValue::Off, SettingValue::Number)
            }
            _ => unreachable!("a setting's default is of its own form: the constructors see to it"),
        })
    }

    /// The value as a scenario file has it.
    pub(super) fn written(&self, value: SettingValue) -> String {
        match (self.form, value) {
            (_, SettingValue::Flag(flag)) => flag.to_string(),
            (_, SettingValue::Word(word)) => format!("\"{word}\""),
            (_, SettingValue::Off) => format!("\"{OFF}\""),
            (Form::Number(unit, ..) | Form::NumberOrOff(unit, ..), SettingValue::Number(number)) => match unit.family()
            {
                None => number.to_string(),
                Some(family) => format!("\"{}\"", quantity::format(family, number.into())),
            },
            (_, SettingValue::Number(number)) => number.to_string(),
        }
    }
}

/// The settings of a scenario's system, in the order in which the system declares them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Settings(Vec<SettingValue>);

/// The first key of `[system]`: which system it is.
pub(super) const NAME: &str = "name";

/// Reads which system it is, and its settings.
pub(super) fn system(top: &Section<'_>, known: &Known) -> Result<(Known, Settings)> {
    let section = top.child("system", "system.", "[system]")?;
    let known = named(&section, known)?;
    section.only(known.system_keys)?;
    let cluster = top.child("cluster", "cluster.", "[cluster]")?;
    cluster.only(known.cluster_keys)?;
    let read = |setting: &Setting| setting.read(if setting.is_in_cluster() { &cluster } else { &section });
    let values: Result<Vec<SettingValue>> = known.settings.iter().map(read).collect();
    Ok((known, Settings(values?)))
}

/// What the system that is named admits.
fn named(section: &Section<'_>, known: &Known) -> Result<Known> {
    let example = format!("\"{}\"", known.system);
    let Some((name, mark)) = section.text(NAME, &example)? else {
        return Ok(*known);
    };
    if name == known.system {
        return Ok(*known);
    }
    (known.systems)(name).ok_or_else(|| {
        let what = format!("this program has no system \"{}\"", super::error::shown(name));
        let remedy = "see `squall list systems`, or run it with the program that was built for that system";
        Misfit::unfit(mark, what, remedy)
    })
}

impl Settings {
    /// The value of a setting; `None` if the system declares none of that name.
    pub fn get(&self, known: &Known, name: &str) -> Option<SettingValue> {
        let at = known.settings.iter().position(|setting| setting.name == name)?;
        self.0.get(at).copied()
    }

    /// Gives a setting, by its place among the system's, another value.
    pub(crate) fn set(&mut self, at: usize, value: SettingValue) {
        self.0[at] = value;
    }

    /// Each with its place and its value.
    pub(crate) fn each<'k>(&self, known: &'k Known) -> impl Iterator<Item = (usize, &'k Setting, SettingValue)> {
        let values = self.0.clone();
        known
            .settings
            .iter()
            .zip(values)
            .enumerate()
            .map(|(at, (setting, value))| (at, setting, value))
    }
}

impl Scenario {
    /// The value of a setting; its default where the system has none of that name.
    pub fn setting(&self, setting: &Setting) -> SettingValue {
        let value = self.settings.get(&self.known, setting.name);
        value.unwrap_or(setting.default)
    }

    /// The values of a setting of which a seed draws one, in the order of the file; one where there is nothing to draw.
    pub fn options(&self, setting: &Setting) -> Vec<SettingValue> {
        let path = setting.path();
        match self.alternatives.iter().find(|list| list.path == path) {
            Some(list) => list.values.clone(),
            None => vec![self.setting(setting)],
        }
    }

    /// The settings of the system by name, as a file has them, in JSON.
    pub(crate) fn told_settings(&self) -> impl Iterator<Item = (String, serde_json::Value)> {
        let told = |setting: &Setting, value| match value {
            SettingValue::Flag(flag) => flag.into(),
            SettingValue::Number(number) if setting.counts() => number.into(),
            value => setting.written(value).trim_matches('"').into(),
        };
        self.settings
            .each(&self.known)
            .map(move |(_, setting, value)| (setting.name.to_owned(), told(setting, value)))
    }

    /// Gives a setting another value, if the system has it.
    pub(crate) fn set(&mut self, setting: &Setting, value: SettingValue) {
        let at = self.known.settings.iter().position(|own| own.name == setting.name);
        if let Some(at) = at {
            self.settings.set(at, value);
            let path = setting.path();
            self.alternatives.retain(|list| list.path != path);
        }
    }
}
