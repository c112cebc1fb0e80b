//! Writes a [`Scenario`] as TOML with explicit values, so that the text does not depend on defaults.
//!
//! This module owns the order of the sections. `keys` declares what each has.

use crate::keys::fault::declare_fault;
use crate::keys::operator::{declare_command, declare_operator};
use crate::keys::pass::{Declarations, Keys, Line};
use crate::keys::sections::{
    BUDGET, CLOCK, CLUSTER, DISK, EXPECT, NETWORK, RECOVERY, SWARM, SectionKeys, TIME, WORKLOAD,
};
use crate::keys::system::{declare_nodes, declare_setting, declare_system_name};
use crate::keys::top::declare_top;
use crate::spec::late::order_path;
use crate::spec::scenario::{Alternatives, Scenario};
use crate::syntax::error::Result;

const FAULT: &str = "[[fault]]";

/// Returns the text of a scenario, including the keys whose defaults derive from others.
pub(crate) fn write_every_key(scenario: &Scenario) -> String {
    let mut text = String::new();
    for table in list_tables(scenario) {
        if !table.heading.is_empty() {
            text.extend(["\n", &table.heading, "\n"]);
        }
        for (name, value) in &table.lines {
            text.extend([name, " = ", value, "\n"]);
        }
    }
    text
}

/// The keys under one heading of a scenario's text. The keys at the top have an empty heading and prefix.
#[derive(Default)]
pub(crate) struct Table {
    heading: String,
    /// What the paths of its keys start with, such as `fault.0.`.
    pub(crate) prefix: String,
    pub(crate) lines: Vec<Line>,
}

impl Table {
    pub(crate) fn is_fault(&self) -> bool {
        self.heading == FAULT
    }
}

/// Returns every key of a scenario with its value, in the order of the text.
pub(crate) fn list_tables(scenario: &Scenario) -> Vec<Table> {
    let mut out = Writer {
        tables: vec![Table::default()],
        lists: &scenario.alternatives,
    };
    // A declaration borrows its field mutably, since the reader uses it too. So the writer gives it a copy.
    let copy = &mut scenario.clone();
    out.lines("", &mut |keys| declare_top(keys, copy));
    out.heading("[system]");
    out.lines("system.", &mut |keys| {
        declare_system_name(keys, &mut copy.known)?;
        declare_settings(keys, scenario, false)
    });
    out.section(&CLUSTER, copy);
    out.lines("cluster.", &mut |keys| declare_settings(keys, scenario, true));
    out.nodes(scenario);
    for section in &[&TIME, &NETWORK, &DISK, &BUDGET, &CLOCK, &WORKLOAD] {
        out.section(section, copy);
    }
    out.operators(scenario);
    for (index, fault) in copy.faults.iter_mut().enumerate() {
        out.heading(FAULT);
        out.lines(&format!("fault.{index}."), &mut |keys| {
            declare_fault(keys, fault, scenario, u64::MAX)
        });
    }
    out.section(&RECOVERY, copy);
    if scenario.swarm.is_some() {
        out.section(&SWARM, copy);
    }
    out.section(&EXPECT, copy);
    out.tables
}

/// Declares the system's settings that are written in `[cluster]`, or those in `[system]`.
fn declare_settings(keys: &mut Keys<'_>, scenario: &Scenario, in_cluster: bool) -> Result<()> {
    for (_, setting, value) in scenario.settings.each(&scenario.known) {
        let has_list = scenario
            .alternatives
            .iter()
            .any(|list| list.path.ends_with(setting.name));
        if setting.is_in_cluster() == in_cluster && (has_list || setting.can_write(value)) {
            declare_setting(keys, setting, value)?;
        }
    }
    Ok(())
}

struct Writer<'a> {
    tables: Vec<Table>,
    lists: &'a [Alternatives],
}

impl Writer<'_> {
    fn heading(&mut self, title: &str) {
        self.tables.push(Table {
            heading: title.to_owned(),
            ..Table::default()
        });
    }

    /// Writes the keys that `declare` declares. Their paths start with `prefix`.
    fn lines(&mut self, prefix: &str, declare: &mut Declarations<'_>) {
        let table = self.tables.last_mut().expect("there is always the top");
        prefix.clone_into(&mut table.prefix);
        table.lines.extend(Keys::write(prefix, self.lists, declare));
    }

    fn section(&mut self, section: &SectionKeys, scenario: &mut Scenario) {
        self.heading(&section.title());
        self.lines(&section.prefix(), &mut |keys| (section.declare)(keys, scenario));
    }

    fn nodes(&mut self, scenario: &Scenario) {
        for (index, overrides) in scenario.apart.iter().enumerate() {
            self.heading("[[node]]");
            self.lines(&format!("node.{index}."), &mut |keys| {
                declare_nodes(keys, &mut overrides.nodes.clone(), scenario)?;
                for (at, value) in &overrides.values {
                    declare_setting(keys, &scenario.known.settings[*at], *value)?;
                }
                Ok(())
            });
        }
    }

    fn operators(&mut self, scenario: &Scenario) {
        if let Some(mut operator) = scenario.operator {
            // A list draws from a stream that is named after its path, so the path must keep its number.
            let has_numbered_lists = self.lists.iter().any(|list| list.path.starts_with("operator.0."));
            let is_numbered = has_numbered_lists || !scenario.orders.is_empty();
            self.heading(if is_numbered { "[[operator]]" } else { "[operator]" });
            let prefix = if is_numbered { "operator.0." } else { "operator." };
            self.lines(prefix, &mut |keys| declare_operator(keys, &mut operator));
        }
        for (index, command) in scenario.orders.iter().enumerate() {
            self.heading("[[operator]]");
            self.lines(&format!("{}.", order_path(scenario, index)), &mut |keys| {
                declare_command(keys, &mut command.clone(), &scenario.cluster, u64::MAX)
            });
        }
    }
}
