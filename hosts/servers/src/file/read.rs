//! Reads a system file, and finds each mistake that shows without running anything.

use super::braces::find_strays;
use super::keys::{Form, RESERVED, SCHEMA, TOP};
use super::layout::Layout;
use super::neighbours::read_command;
use super::placement::Placement;
use super::section::{Mistake, Result, Section, shown};
use super::{Client, File, Observer, ObserverCommand, Phase, Test, after, client, process};
use simulator::NodeId;
use squall_scenario::scenario::{SCHEMA as OF_SCENARIO, ScenarioError, nearest};
use std::collections::BTreeMap;
use std::sync::Arc;
use toml::{Table, Value};

/// Reads the text of the file at `path`. The error has its line and a remedy.
pub(crate) fn read(path: &str, text: &str) -> std::result::Result<File, String> {
    read_with(path, text, &[])
}

/// Returns whether a system file can have the key at a dotted path, if scenarios have it.
pub(crate) fn can_override(path: &str) -> bool {
    let Some((section, name)) = path.split_once('.') else {
        return false;
    };
    let mut sections = TOP.iter().filter(|key| matches!(key.form, Form::OfScenario(_)));
    sections.any(|key| key.name == section) && !name.contains('.') && !RESERVED.contains(&path)
}

/// Reads the file as if it had these values, for keys that it [can have](can_override). They go into its table before
/// anything is read, so nothing can tell them from its own.
pub(crate) fn read_with(path: &str, text: &str, overrides: &[(String, String)]) -> std::result::Result<File, String> {
    // TOML keeps the line ends of Windows in a long text, where they would break a script or a configuration.
    let text = &text.replace("\r\n", "\n");
    if let Some(error) = ScenarioError::of_syntax(path, text) {
        return Err(error.to_string());
    }
    let locate = |Mistake {
                      path: key,
                      what,
                      remedy,
                  }| ScenarioError::at(path, text, &key, what, &remedy).to_string();
    let mut table: Table = text.parse().map_err(|error: toml::de::Error| {
        let what = format!("this is not TOML: {}", shown(error.message()));
        ScenarioError::at(path, text, "", what, "check its numbers and dates").to_string()
    })?;
    for (key, value) in overrides {
        if let Some((section, key)) = key.split_once('.')
            && let Value::Table(section) = table.entry(section).or_insert_with(|| Table::new().into())
        {
            // As in any override, what is not TOML is a string.
            section.insert(key.to_owned(), value.parse().unwrap_or_else(|_| value.as_str().into()));
        }
    }
    let read = read_top(&table, path, text).and_then(|file| {
        // The same override would give the scenario another size than the file has.
        if overrides.iter().any(|(key, _)| key == "cluster.nodes") && file.processes.iter().any(|it| it.has_replicas) {
            return Err(Mistake {
                path: "cluster.nodes".to_owned(),
                what: "the size of this system follows from its `replicas`".to_owned(),
                remedy: "change those in the file".to_owned(),
            });
        }
        Ok(file)
    });
    read.map_err(
        |mistake| match overrides.iter().rfind(|(key, _)| *key == mistake.path) {
            Some((key, value)) => format!("--set {key}={}: {}\n  {}", shown(value), mistake.what, mistake.remedy),
            None => locate(mistake),
        },
    )
}

fn read_top(table: &Table, path: &str, text: &str) -> Result<File> {
    check_kind(table)?;
    let top = &Section::top(table)?;
    let mut placement = Placement::new(top)?;
    let nodes = placement.total;
    let mut layout = Layout::new(path, table);
    let mut file = File {
        path: path.to_owned(),
        text: text.to_owned(),
        name: top.text("name").to_owned(),
        about: squall_base::plain::fold(top.text("about")),
        seen_here: layout.seen_here.clone(),
        mounts: Arc::default(),
        programs: BTreeMap::new(),
        readable: layout.list_readable(),
        confines_reads: top.table.get("confine_reads") != Some(&Value::Boolean(false)),
        nodes,
        defaults: read_defaults(top, nodes)?,
        processes: Vec::new(),
        client: None,
        effects: Vec::new(),
        observers: Vec::new(),
        tests: Vec::new(),
        strays: Vec::new(),
    };
    for section in top.list_sections("process") {
        let process = process::read(&section, &file, &mut placement, &mut layout)?;
        file.processes.push(process);
        note_strays(&section, &mut file);
    }
    if let Some(node) = (0..nodes)
        .map(NodeId)
        .find(|node| file.list_processes(*node).next().is_none())
    {
        let remedy = "add a [[process]] with a `name` and a `command`, or lower `cluster.nodes`";
        return top.refuse("cluster.nodes", format!("no process runs on {node}"), remedy);
    }
    if let Some(section) = top.find_section("client") {
        read_client(&section, &mut file, &mut layout)?;
    }
    for section in top.list_sections("effect") {
        read_effect(&section, &mut file, &mut layout)?;
    }
    for section in top.list_sections("test") {
        let test = read_test(&section, &file, &mut layout)?;
        file.tests.push(test);
        note_strays(&section, &mut file);
    }
    after::read(top, &mut file)?;
    check_spelling_of_workload(top, &file)?;
    file.mounts = Arc::new(layout.mounts);
    file.programs = layout.programs;
    Ok(file)
}

/// Refuses a file of another format, and the parts of one, with better advice than for any wrong value or key.
fn check_kind(table: &Table) -> Result<()> {
    let refuse = |key: &str, what: String, remedy: &str| {
        Err(Mistake {
            path: key.to_owned(),
            what,
            remedy: remedy.to_owned(),
        })
    };
    match table.get("schema").and_then(Value::as_str) {
        // `Section::top` says what is missing.
        None => return Ok(()),
        Some(SCHEMA) => {}
        Some(OF_SCENARIO) => {
            let what = "this is a scenario, and no system file".to_owned();
            return refuse("schema", what, "name it without --system, as in `squall run FILE`");
        }
        Some(other) => {
            let what = format!("the schema \"{}\" is not supported", shown(other));
            return refuse("schema", what, &format!("this version reads \"{SCHEMA}\""));
        }
    }
    for key in ["fault", "swarm", "node", "operator"] {
        if table.contains_key(key) {
            let remedy = "put it into a scenario file, and name both: squall run SCENARIO.toml --system FILE";
            return refuse(
                key,
                format!("`{key}` belongs to a scenario, and not to a system"),
                remedy,
            );
        }
    }
    Ok(())
}

/// Only collects them. The reader of scenarios checks them, once the system is registered.
fn read_defaults(top: &Section<'_>, nodes: u16) -> Result<Vec<(String, Value)>> {
    let mut defaults = Vec::new();
    let of_scenario = TOP.iter().filter(|key| matches!(key.form, Form::OfScenario(_)));
    for name in of_scenario.map(|key| key.name) {
        let Some(section) = top.find_section(name) else {
            continue;
        };
        for (key, value) in section.table {
            let path = format!("{name}.{key}");
            if RESERVED.contains(&path.as_str()) || key.contains(['.', '=']) {
                return section.refuse(key, format!("a system file cannot set `{}`", shown(&path)), "remove it");
            }
            defaults.push((path, value.clone()));
        }
    }
    // A scenario counts the nodes of `replicas` too.
    match defaults.iter_mut().find(|(path, _)| path == "cluster.nodes") {
        Some((_, stated)) => *stated = i64::from(nodes).into(),
        None => defaults.push(("cluster.nodes".to_owned(), i64::from(nodes).into())),
    }
    Ok(defaults)
}

fn note_strays(section: &Section<'_>, file: &mut File) {
    let strays = find_strays(section, file.find_choices());
    file.strays.extend(strays);
}

fn read_client(section: &Section<'_>, file: &mut File, layout: &mut Layout) -> Result<()> {
    if !client::is_builtin(section, "requests")? {
        let command = read_command(section, "command", file, layout, std::iter::empty())?;
        file.client = Some(Client::Program(Box::new(command)));
        note_strays(section, file);
        return Ok(());
    }
    let client = client::read_requests(section, file.find_choices())?;
    let is_of_keys = file.find_default("system.workload") == Some(&"lin-kv".into());
    if is_of_keys && client.find_request("cas").is_none() && file.find_default("system.cas").is_none() {
        file.defaults.push(("system.cas".to_owned(), false.into()));
    }
    file.client = Some(client);
    Ok(())
}

fn read_effect(section: &Section<'_>, file: &mut File, layout: &mut Layout) -> Result<()> {
    file.effects.push(client::read_effect(section, &file.effects)?);
    let observer = if client::is_builtin(section, "request")? {
        client::read_observer(section, file.find_choices())?
    } else {
        let command = read_command(section, "command", file, layout, file.list_commands_of_clients())?;
        note_strays(section, file);
        let key = section.path_of(if section.table.contains_key("command") {
            "command"
        } else {
            "image"
        });
        Observer::Command(Box::new(ObserverCommand { key, command }))
    };
    file.observers.push(observer);
    Ok(())
}

fn read_test(section: &Section<'_>, file: &File, layout: &mut Layout) -> Result<Test> {
    let name = section.text("name").to_owned();
    if file.tests.iter().any(|other| other.name == name) {
        return section.refuse("name", format!("two tests are called \"{name}\""), "rename one");
    }
    let phase = match section.text("phase") {
        "setup" => Phase::Setup,
        "faults" => Phase::Faults,
        "end" => Phase::End,
        other => unreachable!("the phase {other} is declared, but not read"),
    };
    for key in ["copies", "repeat"] {
        if phase != Phase::Faults && section.table.contains_key(key) {
            let what = format!("only a test of the phase \"faults\" has `{key}`");
            return section.refuse(key, what, "remove it, or change `phase`");
        }
    }
    let has_own_order = section.table.contains_key("after");
    if has_own_order && phase != Phase::Setup {
        let what = "only a test of the phase \"setup\" has `after`".to_owned();
        return section.refuse(
            "after",
            what,
            "remove it: the other tests begin when the whole boot is over",
        );
    }
    Ok(Test {
        name,
        command: read_command(section, "command", file, layout, file.list_commands_of_clients())?,
        phase,
        has_own_order,
        after: Vec::new(),
        copies: section.count("copies"),
        repeats: section.flag("repeat"),
    })
}

/// The reader of scenarios names other misspelt keys.
fn check_spelling_of_workload(top: &Section<'_>, file: &File) -> Result<()> {
    match find_misspelt_workload(file) {
        Some(key) if file.client.is_some() && file.find_default("system.workload").is_none() => {
            let what = format!("[system] has no key `{}`", shown(key));
            top.refuse(&format!("system.{key}"), what, "did you mean `workload`?")
        }
        _ => Ok(()),
    }
}

fn find_misspelt_workload(file: &File) -> Option<&str> {
    let mut keys = file
        .defaults
        .iter()
        .filter_map(|(path, _)| path.strip_prefix("system."));
    keys.find(|key| nearest(key, &["workload"]).is_some())
}
