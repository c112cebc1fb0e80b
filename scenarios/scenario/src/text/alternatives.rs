//! Lists in place of single values. Each seed draws one element, from a stream named after the setting.
//!
//! Settings of type [`Choice`](crate::scenario::Choice) store their own list. For any other setting, a list makes the
//! file describe several scenarios, and [`Scenario::of_seed`] picks one per seed. Every combination is validated up
//! front, so no contradiction can surface in the middle of a sweep. System settings that are not checked against other
//! settings are left out of the combinations.
//!
//! This module finds the lists and checks their combinations, and `choose` draws from them. `syntax/section` decides
//! which keys may be lists.

use crate::keys::system::read_setting;
use crate::spec::known::KnownNames;
use crate::spec::log;
use crate::spec::scenario::{Alternatives, Scenario};
use crate::spec::setting::{Setting, SettingValue};
use crate::syntax::document::{self, ListPaths, TomlNode, TomlTable, TomlValue};
use crate::syntax::error::{ReadError, Result, SourceMark};
use crate::syntax::section::Section;
use crate::syntax::value::quoted;
use crate::text::read::read_scenario;
use std::rc::Rc;

/// The maximum number of value combinations across the lists that are checked together. The other lists cost nothing
/// to check, and do not count.
const MAX_COMBINATIONS: usize = 4_096;

/// Reads a document in which lists may replace single values. The returned scenario uses the first value of each list
/// and stores the lists in `alternatives`.
pub(crate) fn read(document: &mut TomlTable, known: &KnownNames) -> Result<Scenario> {
    let lists = ListPaths::default();
    allow_lists(document, &lists);
    let mut scenario = read_scenario(document, known)?;
    let paths = lists.take();
    if paths.is_empty() {
        return Ok(scenario);
    }
    let settings = scenario.known.settings;
    let all: Result<Vec<Alternatives>> = paths
        .into_iter()
        .map(|path| alternatives(document, path, settings))
        .collect();
    scenario.alternatives = all?;
    let is_cross_checked = |list: &&Alternatives| {
        let name = list.path.rsplit('.').next().unwrap_or_default();
        !list.is_system_setting() || log::RELATED.contains(&name)
    };
    let related: Vec<&Alternatives> = scenario.alternatives.iter().filter(is_cross_checked).collect();
    check_combinations(document, &related, known)?;
    Ok(scenario)
}

fn allow_lists(table: &mut TomlTable, lists: &ListPaths) {
    table.lists = Some(Rc::clone(lists));
    for entry in &mut table.entries {
        allow_lists_within(&mut entry.node, lists);
    }
}

fn allow_lists_within(node: &mut TomlNode, lists: &ListPaths) {
    match &mut node.value {
        TomlValue::Table(table) => allow_lists(table, lists),
        TomlValue::List(items) => items.iter_mut().for_each(|item| allow_lists_within(item, lists)),
        _ => {}
    }
}

fn alternatives(document: &mut TomlTable, path: String, settings: &[Setting]) -> Result<Alternatives> {
    let options: Vec<String> = list(document, &path)
        .iter()
        .map(|item| match &item.value {
            TomlValue::Text(text) => quoted(text),
            TomlValue::Integer(number) => number.to_string(),
            TomlValue::Flag(flag) => flag.to_string(),
            TomlValue::List(_) | TomlValue::Table(_) | TomlValue::Unsupported(..) => {
                unreachable!("`{path}` was read, and has {}", item.described())
            }
        })
        .collect();
    let values: Result<Vec<SettingValue>> = match settings.iter().find(|setting| setting.has_path(&path)) {
        Some(setting) => options.iter().map(|option| parse_setting(setting, option)).collect(),
        None => Ok(Vec::new()),
    };
    Ok(Alternatives {
        values: values?,
        options,
        path,
    })
}

fn list<'t>(document: &'t mut TomlTable, path: &str) -> &'t [TomlNode] {
    match document::find(document, path).map(|node| &node.value) {
        Some(TomlValue::List(items)) => items,
        _ => unreachable!("`{path}` was noted as a list"),
    }
}

/// Reads every combination of values, so that contradictory ones are rejected up front.
fn check_combinations(document: &mut TomlTable, alternatives: &[&Alternatives], known: &KnownNames) -> Result<()> {
    let sizes = || alternatives.iter().map(|setting| setting.options.len());
    let count = sizes().try_fold(1_usize, |count, size| {
        count.checked_mul(size).filter(|count| *count <= MAX_COMBINATIONS)
    });
    let Some(count) = count else {
        let last = alternatives.last().expect("without lists there is one combination");
        let mark = document::find(document, &last.path).map_or(SourceMark::Whole, |node| node.mark);
        let paths: Vec<String> = alternatives
            .iter()
            .map(|setting| format!("`{}`", setting.path))
            .collect();
        return Err(ReadError::unfit(
            mark,
            format!(
                "the lists of {} have more than {MAX_COMBINATIONS} combinations, and each is checked",
                paths.join(", ")
            ),
            "shorten the lists, or split the scenario",
        ));
    };
    // The caller has already read combination 0.
    for number in 1..count {
        let mut rest = number;
        let mut chosen = document.clone();
        for (setting, size) in alternatives.iter().zip(sizes()) {
            let node = document::find(&mut chosen, &setting.path).expect("it was found before");
            if let TomlValue::List(items) = &mut node.value {
                *node = items.swap_remove(rest % size);
            }
            rest /= size;
        }
        read_scenario(&chosen, known)?;
    }
    Ok(())
}

/// Parses one value of a setting, given in TOML syntax.
fn parse_setting(setting: &Setting, written: &str) -> Result<SettingValue> {
    let table = document::read(&format!("{} = {written}\n", setting.name))?;
    read_setting(Section::top(&table), setting)
}
