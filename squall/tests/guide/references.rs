//! Generates the manual's tables of keys and options from the binary. A page asks for one with a line such as
//! `<!-- table: settings disk -->`, and that page's test fails when the table below the line is stale.
//!
//! Properties and environment variables are described by hand, so these tests only check that none is missing.

use super::{environment, links, root};
use regex_lite::Regex;
use serde_json::{Map, Value};
use std::collections::{BTreeMap, BTreeSet};
use std::fs;

/// The sections of a system file that are no sections of a scenario, as JSON pointers into its schema.
const SECTIONS: [(&str, &str); 5] = [
    ("process", "/properties/process/items"),
    ("test", "/properties/test/items"),
    ("client", "/properties/client"),
    ("effect", "/properties/effect/items"),
    (
        "request",
        "/properties/client/properties/requests/additionalProperties/anyOf/1",
    ),
];

/// Options that many commands take. The page lists each group once, and a command's row names the group.
const OPTION_GROUPS: [(&str, &[&str]); 3] = [
    ("changes", &["--set", "--skip-property", "--generic-only", "--bug"]),
    ("isolation", &["--isolate", "--run-time", "--run-memory"]),
    ("reports", &["--junit", "--markdown", "--step-summary"]),
];

/// The subcommands of `fleet` that every build has. The others depend on the feature `queue`, and a page must not.
const FLEET_COMMANDS: [&str; 2] = ["slurm", "kubernetes"];

/// A key's name and its description.
type Key = (String, String);

fn run_squall(arguments: &[&str]) -> String {
    let mut squall = environment::command(super::squall());
    let output = squall.args(arguments).output().expect("the binary starts");
    assert!(output.status.success(), "squall {arguments:?}");
    String::from_utf8(output.stdout).expect("the output is text")
}

/// Returns what `squall list TOPIC` prints for a system.
fn list(topic: &str, system: &str) -> Vec<Key> {
    let json = run_squall(&["list", topic, "--system", system, "--format", "json"]);
    let items: Vec<Value> = serde_json::from_str(&json).expect("a list in JSON");
    assert!(!items.is_empty(), "no {topic} are listed");
    let items = items.iter();
    items.map(|item| (text(&item["name"]), text(&item["about"]))).collect()
}

fn text(value: &Value) -> String {
    value.as_str().expect("a text").to_owned()
}

/// Returns a Markdown table.
fn render(header: &[&str], rows: impl IntoIterator<Item = Vec<String>>) -> String {
    let mut table = format!("| {} |\n{}|\n", header.join(" | "), "|---".repeat(header.len()));
    let mut rows = rows.into_iter().peekable();
    assert!(rows.peek().is_some(), "the table of {header:?} is empty");
    for row in rows {
        table += &format!("| {} |\n", row.join(" | "));
    }
    table
}

fn quote_all<'a>(names: impl IntoIterator<Item = &'a str>) -> String {
    Vec::from_iter(names.into_iter().map(|name| format!("`{name}`"))).join(", ")
}

/// Returns the table of some keys. It leaves plain bounds to `squall list settings`, since a default shows the unit.
fn render_keys(keys: impl IntoIterator<Item = Key>) -> String {
    let bounds = Regex::new(r"; (true \| false|-?\d\S* to \d[^\s,;]*|a list of names)(;|$)").expect("a valid pattern");
    // A default such as `1ms..5ms` or `off` shows by itself that the key takes such a value.
    let shown_by_default =
        Regex::new(r#"; \d\S* to \d\S*, or (?:a range A\.\.B(; default \S+\.\.)|"off"(; default off))"#);
    let shown_by_default = shown_by_default.expect("a valid pattern");
    let wider_bounds = Regex::new(r"; \d\S* to \d\S*, or ").expect("a valid pattern");
    let rows = keys.into_iter().map(|(name, about)| {
        let about = shown_by_default.replace(&about, "$1$2");
        let about = wider_bounds.replace(&about, "; may be ");
        let about = bounds.replace(&about, "$2").replace(" | ", ", ").replace('*', "\\*");
        vec![format!("`{name}`"), about]
    });
    render(&["key", "meaning"], rows)
}

/// Returns the keys of a section that every scenario has, by their paths within it. The top level is called `top`.
fn list_settings(section: &str) -> Vec<Key> {
    // `raft-kv` serves all models, but has keys of its own under `[cluster]`.
    let system = if section == "cluster" { "program" } else { "raft-kv" };
    let all = list("settings", system).into_iter();
    all.filter_map(|(path, about)| {
        let (own, key) = path.split_once('.').unwrap_or(("top", &path));
        (own == section).then(|| (key.to_owned(), about))
    })
    .collect()
}

/// Returns a table that only names the keys with these paths, with their defaults.
fn render_names(keys: impl IntoIterator<Item = Key>) -> String {
    let mut sections = BTreeMap::<String, Vec<String>>::new();
    for (path, about) in keys {
        let (section, key) = path.rsplit_once('.').expect("the key is in a section");
        let default = about.rsplit_once("; default ").map(|(_, default)| default);
        // Any further words of a default are a remark, as in "3, or 0 if `mix` is given".
        let default = default.and_then(|words| words.split(", ").next());
        let named = default.map_or_else(|| format!("`{key}`"), |default| format!("`{key}` ({default})"));
        sections.entry(section.to_owned()).or_default().push(named);
    }
    let rows = sections
        .iter()
        .map(|(section, keys)| vec![format!("`{section}`"), keys.join(", ")]);
    render(&["section", "keys and defaults"], rows)
}

/// Returns the keys that only this system has.
fn list_own_settings(system: &str) -> Vec<Key> {
    let described = list_described_paths();
    let mut keys = list("settings", system);
    keys.retain(|(path, _)| (path.starts_with("cluster.") || path.starts_with("system.")) && !described.contains(path));
    keys
}

/// Returns the paths of the keys that the tables of the sections describe.
fn list_described_paths() -> BTreeSet<String> {
    let common = list_settings("cluster")
        .into_iter()
        .map(|(key, _)| format!("cluster.{key}"));
    let of_servers = list_system_keys("system").into_iter().map(|(key, _)| key);
    let of_system = of_servers.chain(["name".to_owned()]).map(|key| format!("system.{key}"));
    common.chain(of_system).collect()
}

fn find_properties<'a>(schema: &'a Value, pointer: &str) -> &'a Map<String, Value> {
    let section = schema.pointer(pointer).and_then(|it| it["properties"].as_object());
    section.unwrap_or_else(|| panic!("the schema has no section at {pointer}"))
}

/// Returns the keys of a section of a system file. Those that all commands share are a section of their own.
fn list_system_keys(section: &str) -> Vec<Key> {
    let schema: Value = serde_json::from_str(&run_squall(&["schema", "system"])).expect("a schema in JSON");
    let [process, _, client, ..] = SECTIONS.map(|(_, pointer)| find_properties(&schema, pointer));
    let is_of_command = |key: &str| process.contains_key(key) && client.contains_key(key);
    let pointer = match section {
        "top" => "",
        "command" => SECTIONS[0].1,
        "system" => "/properties/system",
        _ => SECTIONS.iter().find(|(name, _)| *name == section).expect(section).1,
    };
    let keys = find_properties(&schema, pointer).iter();
    let shown = keys.filter(|(key, value)| match section {
        "top" => !["object", "array"].iter().any(|form| value["type"] == *form),
        "command" => is_of_command(key),
        _ => !is_of_command(key),
    });
    let shown = shown.map(|(key, value)| (key.clone(), text(&value["description"])));
    let mut shown: Vec<Key> = shown.collect();
    // The order of a JSON object depends on the features of `serde_json`.
    shown.sort();
    shown.sort_by_key(|(key, _)| key != "name");
    shown
}

/// Returns the lines that are indented below a heading of a help.
fn lines_under<'a>(help: &'a str, heading: &str) -> impl Iterator<Item = &'a str> {
    let title = format!("{heading}:");
    let below = help.lines().skip_while(move |line| *line != title).skip(1);
    below.take_while(|line| line.is_empty() || line.starts_with(' '))
}

fn list_headings(help: &str) -> impl Iterator<Item = &str> {
    let unindented = help.lines().filter(|line| !line.starts_with(' '));
    unindented.filter_map(|line| line.strip_suffix(':'))
}

/// Returns the names and descriptions of the commands below a heading.
fn list_commands(help: &str, heading: &str) -> Vec<Key> {
    let mut commands: Vec<Key> = Vec::new();
    for line in lines_under(help, heading).filter_map(|line| line.strip_prefix("  ")) {
        match (line.split_once(' '), commands.last_mut()) {
            (Some(("", more)), Some((_, about))) => *about += &format!(" {}", more.trim()),
            (Some((name, about)), _) => commands.push((name.to_owned(), about.trim().to_owned())),
            (None, _) => {}
        }
    }
    commands.retain(|(name, _)| name != "help");
    commands
}

fn list_options<'a>(help: &'a str, heading: &str) -> Vec<&'a str> {
    let option = Regex::new(r"^  (?:-\w, |    )(--[\w-]+)").expect("a valid pattern");
    let options = lines_under(help, heading).filter_map(|line| Some(option.captures(line)?.get(1)?.as_str()));
    options.filter(|name| *name != "--help").collect()
}

/// Returns the options of a command's own, with the name of each group in place of its members.
fn describe_options(help: &str) -> String {
    let mut options = list_options(help, "Options");
    let mut groups = Vec::new();
    for (name, members) in OPTION_GROUPS {
        if members.iter().all(|member| options.contains(member)) {
            options.retain(|option| !members.contains(option));
            groups.push(format!("*{name}*"));
        }
    }
    let own = Some(quote_all(options)).filter(|own| !own.is_empty());
    Vec::from_iter(own.into_iter().chain(groups)).join(", ")
}

/// Returns the table of all commands with their options, in the order of `squall --help`.
fn render_commands() -> String {
    let top = run_squall(&["--help"]);
    let groups = list_headings(&top).take_while(|heading| *heading != "Options");
    let mut rows = Vec::new();
    for (name, about) in groups.flat_map(|group| list_commands(&top, group)) {
        let help = run_squall(&[&name, "--help"]);
        let mut options = vec![describe_options(&help)];
        for (below, _) in list_commands(&help, "Commands") {
            if name != "fleet" || FLEET_COMMANDS.contains(&below.as_str()) {
                let own = describe_options(&run_squall(&[&name, &below, "--help"]));
                options.push(format!("**`{below}`** {own}").trim_end().to_owned());
            }
        }
        options.retain(|text| !text.is_empty());
        rows.push(vec![format!("`{name}`"), about, options.join("; ")]);
    }
    render(&["command", "does", "options"], rows)
}

/// Returns the table of the options that several commands share.
fn render_shared_options() -> String {
    let help = run_squall(&["sweep", "--help"]);
    let named = OPTION_GROUPS.map(|(name, members)| (format!("*{name}*"), members.to_vec()));
    let headings = list_headings(&help).filter(|heading| *heading != "Options");
    let headed = headings.map(|heading| (heading.to_owned(), list_options(&help, heading)));
    let groups = named.into_iter().chain(headed).filter(|(_, all)| !all.is_empty());
    render(
        &["group", "options"],
        groups.map(|(name, all)| vec![name, quote_all(all)]),
    )
}

/// Returns the table that a page asks for by this name.
pub(super) fn generate_table(name: &str) -> String {
    match name.split_once(' ').unwrap_or((name, "")) {
        ("settings", "operator") => {
            let keys = list("settings", "raft-kv").into_iter();
            render_names(keys.filter(|(path, _)| path.starts_with("operator.")))
        }
        ("settings", section) => render_keys(list_settings(section)),
        ("own-settings", system) => render_names(list_own_settings(system)),
        ("system-file", section) => render_keys(list_system_keys(section)),
        ("commands", "") => render_commands(),
        ("shared-options", "") => render_shared_options(),
        _ => panic!("there is no table `{name}`"),
    }
}

#[test]
fn every_section_has_its_table_on_some_page() {
    let mut tables = BTreeSet::from(["commands", "shared-options"].map(str::to_owned));
    for (path, _) in list("settings", "raft-kv") {
        let section = path.split_once('.').map_or("top", |(section, _)| section);
        // `faults.md` is generated as a whole, a `[[node]]` repeats other keys, and `[system]` differs by system.
        if !["fault", "node", "system"].contains(&section) {
            tables.insert(format!("settings {section}"));
        }
    }
    tables.extend(
        list("systems", "raft-kv")
            .iter()
            .map(|(name, _)| format!("own-settings {name}")),
    );
    let schema: Value = serde_json::from_str(&run_squall(&["schema", "system"])).expect("a schema in JSON");
    for (key, value) in find_properties(&schema, "") {
        let is_section = value["type"] == "object" || value["type"] == "array";
        if is_section && !tables.contains(&format!("settings {key}")) {
            tables.insert(format!("system-file {key}"));
        }
    }
    tables.extend(["top", "command", "request"].map(|section| format!("system-file {section}")));
    let pages = links::pages("docs").into_iter();
    let manual: String = pages
        .map(|page| fs::read_to_string(page).expect("a page is text"))
        .collect();
    tables.retain(|name| !manual.contains(&format!("\n<!-- table: {name} -->\n")));
    assert!(tables.is_empty(), "no page has the tables {tables:?}");
}

fn read_reference(page: &str) -> String {
    fs::read_to_string(root().join("docs/reference").join(page)).expect("a page is text")
}

#[test]
fn every_property_is_named() {
    let page = read_reference("properties.md");
    let mut missing = Vec::from_iter(list("properties", "raft-kv").into_iter().map(|(name, _)| name));
    missing.retain(|name| !page.contains(&format!("`{name}`")));
    assert!(missing.is_empty(), "add to docs/reference/properties.md: {missing:?}");
}

#[test]
fn every_variable_of_the_help_is_named() {
    let page = read_reference("formats.md");
    let variable = Regex::new(r"SQUALL_[A-Z_]+").expect("a valid pattern");
    for command in ["run", "sweep", "explore", "replay", "check"] {
        let help = run_squall(&[command, "--help"]);
        assert!(variable.is_match(&help), "{help}");
        for name in variable.find_iter(&help).map(|found| found.as_str()) {
            assert!(page.contains(&format!("`{name}`")), "add {name} to formats.md");
        }
    }
}
