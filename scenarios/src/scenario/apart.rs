//! `[[node]]`: settings that some nodes have apart from the others.
//!
//! What a system declares, each of its nodes may have in its own way: a node with a window of one message in a cluster
//! of wide ones, say. Settings that every system has (`election`, `heartbeat`) are those of the whole cluster, because
//! properties and recovery go by them.

use super::document::{Mark, Value};
use super::error::Misfit;
use super::section::{Section, wrong_type};
use super::setting::{Setting, SettingValue, Settings};
use super::spec::Cluster;
use super::{Known, Result, Scenario, named};

/// Most `[[node]]` sections of a scenario.
const MOST: usize = 10;

/// Settings that some nodes have apart from the others.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Apart {
    /// `nodes`: whose they are, by number; at least one, and none in two sections.
    pub nodes: Vec<u16>,
    /// The settings that they have in their own way, by their place among the system's, with their values.
    pub(crate) values: Vec<(usize, SettingValue)>,
}

/// Reads the `[[node]]` sections.
pub(super) fn nodes(top: &Section<'_>, cluster: &Cluster, known: &Known) -> Result<Vec<Apart>> {
    let Some(node) = top.get("node") else {
        return Ok(Vec::new());
    };
    let Value::List(items) = &node.value else {
        return Err(wrong_type(
            node,
            "node",
            "a list of sections",
            "[[node]] above the keys of each",
        ));
    };
    if items.len() > MOST {
        let what = format!("there are {} [[node]] sections", items.len());
        return Err(Misfit::unfit(
            node.mark,
            what,
            format!("keep at most {MOST}, and name several nodes in one"),
        ));
    }
    let mut all: Vec<Apart> = Vec::new();
    for (index, item) in items.iter().enumerate() {
        let (prefix, title) = (format!("node.{index}."), format!("[[node]] {index}"));
        let section = Section::of(item, &prefix, &title, "[[node]] above the keys of each")?;
        section.only(known.node_keys)?;
        let path = section.path("nodes");
        let Some(words) = section.words("nodes", "[\"n2\"]")? else {
            return Err(section.missing("nodes", "nodes = [\"n2\"], whose settings these are"));
        };
        let number = |(name, mark): &(&str, Mark)| {
            let number = named::number(*mark, &path, name, cluster)? as u16;
            match all.iter().position(|other| other.nodes.contains(&number)) {
                None => Ok(number),
                Some(other) => Err(Misfit::unfit(
                    *mark,
                    format!("`{path}` names {name}, and so does [[node]] {other}"),
                    "write all that a node has apart in one section",
                )),
            }
        };
        let nodes: Vec<u16> = words.iter().map(number).collect::<Result<_>>()?;
        let given = known.settings.iter().enumerate();
        let given = given.filter(|(_, setting)| section.is_observed() || section.get(setting.name).is_some());
        let values: Result<Vec<_>> = given.map(|(at, setting)| Ok((at, setting.read(&section)?))).collect();
        let apart = Apart { nodes, values: values? };
        if apart.nodes.is_empty() || apart.values.is_empty() {
            return Err(Misfit::unfit(
                section.mark_of(&["nodes"]),
                format!("{title} sets nothing apart"),
                "name at least one node, and at least one setting of the system",
            ));
        }
        all.push(apart);
    }
    Ok(all)
}

/// A setting as each group of nodes has it: those that nothing is said of, and those that have it apart.
pub(super) fn everywhere<'a>(
    setting: &'a Setting,
    (known, settings, apart): (&'a Known, &Settings, &'a [Apart]),
) -> impl Iterator<Item = SettingValue> + 'a {
    let at = known.settings.iter().position(|own| own.name == setting.name);
    let usual = settings.get(known, setting.name).unwrap_or(setting.default());
    let own = apart.iter().flat_map(|apart| &apart.values);
    let own = own.filter(move |(of, _)| Some(*of) == at).map(|(_, value)| *value);
    std::iter::once(usual).chain(own)
}

impl Scenario {
    /// The value that a node has of a setting; `None` if the system declares none of that name.
    pub fn setting_of(&self, node: u16, name: &str) -> Option<SettingValue> {
        let at = self.known.settings.iter().position(|own| own.name == name)?;
        let apart = self.apart.iter().find(|apart| apart.nodes.contains(&node));
        let own = apart.and_then(|apart| apart.values.iter().find(|(of, _)| *of == at));
        own.map(|(_, value)| *value)
            .or_else(|| self.settings.get(&self.known, name))
    }
}
