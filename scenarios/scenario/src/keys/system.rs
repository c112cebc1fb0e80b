//! `system.name`, the settings that a system declares, and `[[node]]`, which overrides settings on single nodes.
//!
//! A setting can differ between nodes unless it is [`Setting::cluster_wide`]. The keys that all systems have, such as
//! `election`, cannot, because properties and recovery depend on them.

use crate::keys::form::Form;
use crate::keys::pass::{Keys, Pass};
use crate::spec::known::KnownNames;
use crate::spec::named::{node_names, parse_node};
use crate::spec::scenario::Scenario;
use crate::spec::setting::{Setting, SettingKind, SettingValue};
use crate::syntax::choices::NamedChoices;
use crate::syntax::date;
use crate::syntax::document::{TomlNode, TomlValue};
use crate::syntax::error::{ReadError, Result, shown};
use crate::syntax::section::{Section, numbered};
use crate::syntax::value::quoted;
use squall_base::{names, program};

/// Declares `system.name`. Reading it replaces `known` with the names of that system.
pub(crate) fn declare_system_name(keys: &mut Keys<'_>, known: &mut KnownNames) -> Result<()> {
    let given = keys
        .key("name", "the system under test")
        .default_in_words("the one given by --system, or else the program's first")
        .text(Some(known.system), &format!("\"{}\"", known.system))?;
    if let Some((name, mark)) = given
        && name != known.system
    {
        *known = (known.systems)(name).ok_or_else(|| {
            let what = format!("this program has no system \"{}\"", shown(name));
            let remedy = "see `squall list systems`. Name its system file with --system FILE.toml, or run it with the \
                          program that was built for that system";
            ReadError::unfit(mark, what, program::named(remedy))
        })?;
    }
    Ok(())
}

/// Declares a setting as a key. It writes `current`, and returns the value that it reads.
pub(crate) fn declare_setting(keys: &mut Keys<'_>, setting: &Setting, current: SettingValue) -> Result<SettingValue> {
    let key = keys.key(setting.name, setting.about);
    if key.pass() == Pass::Write {
        key.write(setting.written(current));
        return Ok(current);
    }
    Ok(match (setting.form, setting.default) {
        (SettingKind::Flag, SettingValue::Flag(default)) => {
            let mut flag = default;
            key.flag(&mut flag, default)?;
            SettingValue::Flag(flag)
        }
        (SettingKind::FlagOr(words), default) if key.pass() == Pass::Describe => {
            key.describe(Form::FlagOr(words.to_vec()), "");
            default
        }
        (SettingKind::FlagOr(words), default) => key.read(default, &|node, path| read_flag_or(node, path, words))?,
        (SettingKind::Word(words), SettingValue::Word(default)) => {
            let mut word = default;
            key.one_of(&mut word, default, words)?;
            SettingValue::Word(word)
        }
        (SettingKind::Text, default) => match key.text(None, "\"text\"")? {
            Some((text, _)) => SettingValue::Word(names::intern(text)),
            None => default,
        },
        (SettingKind::Choices, default) => {
            let example = "\"batch=64,1,4 snapshot=1000,5\"";
            let Some((text, mark)) = key.text(None, example)? else {
                return Ok(default);
            };
            let text = names::intern(text);
            if let Err(what) = NamedChoices::parse(text) {
                let what = format!("`{}` {what}", setting.path());
                return Err(ReadError::unfit(mark, what, format!("write lists such as {example}")));
            }
            SettingValue::Word(text)
        }
        (SettingKind::Date, SettingValue::Word(default)) if key.pass() == Pass::Describe => {
            key.describe(Form::Text, default);
            SettingValue::Word(default)
        }
        (SettingKind::Date, SettingValue::Word(default)) => {
            SettingValue::Word(key.read(default, &|node, path| date::read(node, path).map(names::intern))?)
        }
        (SettingKind::Number(unit, min, max), SettingValue::Number(default)) => {
            if let Some(family) = unit.family() {
                let mut number = default;
                key.quantity(family, &mut number, default, &(min..=max))?;
                SettingValue::Number(number)
            } else {
                // `Setting::count` took these as `u32`.
                let mut count = 0;
                key.count(&mut count, default as u32, min as u32..=max as u32)?;
                SettingValue::Number(count.into())
            }
        }
        (SettingKind::NumberOrOff(unit, min, max), SettingValue::Off) => {
            let mut number = None;
            // Such a count is always drawn at the boot, unless it is given.
            let is_drawn = unit.family().is_none() || (setting.is_fixed() && setting.draw(0).is_some());
            let key = if is_drawn { key.default_in_words("drawn") } else { key };
            if let Some(family) = unit.family() {
                key.quantity_or_off(family, &mut number, min..=max)?;
            } else {
                let mut count = None;
                key.optional_count(&mut count, min as u32, min as u32..=max as u32)?;
                number = count.map(u64::from);
            }
            number.map_or(SettingValue::Off, SettingValue::Number)
        }
        _ => unreachable!("the constructors give a setting a default of its own type"),
    })
}

fn read_flag_or(node: &TomlNode, path: &str, words: &'static [&'static str]) -> Result<SettingValue> {
    match &node.value {
        TomlValue::Flag(flag) => Ok(SettingValue::Flag(*flag)),
        TomlValue::Text(text) if let Some(word) = words.iter().find(|word| *word == text) => {
            Ok(SettingValue::Word(word))
        }
        _ => {
            let words: Vec<String> = words.iter().map(|word| quoted(word)).collect();
            let remedy = format!("write one of true, {}, false", words.join(", "));
            let what = format!("`{}` cannot have this value", shown(path));
            Err(ReadError::unfit(node.mark, what, remedy))
        }
    }
}

/// Reads a setting from `section`.
pub(crate) fn read_setting(section: Section<'_>, setting: &Setting) -> Result<SettingValue> {
    declare_setting(&mut Keys::reader(section), setting, setting.default)
}

/// Declares the key `nodes` of a `[[node]]`. While it is read, `scenario` has only the earlier such sections.
pub(crate) fn declare_nodes(keys: &mut Keys<'_>, nodes: &mut Vec<u16>, scenario: &Scenario) -> Result<()> {
    let key = keys.key(
        "nodes",
        "the nodes that this [[node]] section applies to, such as [\"n2\"] (required)",
    );
    let key = key.required("nodes = [\"n2\"], the nodes that these settings apply to")?;
    let path = key.path();
    for (name, mark) in key.texts(Some(&node_names(nodes)), "[\"n2\"]")?.unwrap_or_default() {
        let node = parse_node(mark, &path, name, &scenario.cluster)? as u16;
        if let Some(other) = scenario.apart.iter().position(|other| other.nodes.contains(&node)) {
            return Err(ReadError::unfit(
                mark,
                format!("`{path}` names {name}, and so does {}", numbered("node", other)),
                "put all of a node's overrides in one section",
            ));
        }
        nodes.push(node);
    }
    Ok(())
}
