//! The references of settings and properties are not generated, so check that they name all that the binary lists.

use super::{environment, root};
use serde_json::Value;
use std::fs;

/// Returns the names that `squall list TOPIC` prints.
fn list_names(topic: &str) -> Vec<String> {
    let output = environment::command(env!("CARGO_BIN_EXE_squall"))
        .args(["list", topic, "--format", "json"])
        .output()
        .expect("the binary starts");
    let items: Vec<Value> = serde_json::from_slice(&output.stdout).expect("a list in JSON");
    assert!(!items.is_empty(), "no {topic} are listed");
    items
        .iter()
        .map(|item| item["name"].as_str().expect("an item has a name").to_owned())
        .collect()
}

fn read_reference(page: &str) -> String {
    fs::read_to_string(root().join("docs/reference").join(page)).expect("a page is text")
}

fn has_name(text: &str, name: &str) -> bool {
    text.contains(&format!("`{name}`")) || text.contains(&format!("`{name} = "))
}

/// Returns whether `key` is named under the heading of its section. Several sections have a key such as `clients`.
fn is_in_section(page: &str, section: &str, key: &str) -> bool {
    page.split("\n## ")
        .filter_map(|part| part.split_once('\n'))
        .any(|(heading, body)| heading.eq_ignore_ascii_case(section) && has_name(body, key))
}

/// Returns whether the table of faults has `key` in an entry such as `kind: pause [for, target = "any"]`.
fn is_in_fault_table(table: &str, kind: &str, key: &str) -> bool {
    table.split(&format!("kind: {kind} [")).skip(1).any(|rest| {
        let cell = rest.split_once(" | ").map_or(rest, |(cell, _)| cell);
        let entry = cell.split_once("kind: ").map_or(cell, |(entry, _)| entry);
        key == "kind" || entry.split([' ', ',', ';', ']']).any(|word| word == key)
    })
}

fn is_documented(path: &str, page: &str, faults: &str) -> bool {
    let parts: Vec<&str> = path.split('.').collect();
    match parts[..] {
        // The page leaves the kinds of fault, and the keys that they do not share, to the table of faults.
        ["fault", kind, "kind"] => is_in_fault_table(faults, kind, "kind"),
        ["fault", kind, key] => is_in_section(page, "fault", key) || is_in_fault_table(faults, kind, key),
        // A node overrides keys of the other two sections.
        ["node", _, key] => ["node", "cluster", "system"]
            .iter()
            .any(|section| is_in_section(page, section, key)),
        [section, .., key] => is_in_section(page, section, key) || has_name(page, path),
        _ => has_name(page, path),
    }
}

#[test]
fn every_setting_is_named() {
    let page = read_reference("settings.md");
    let faults = read_reference("faults.md");
    let mut missing = list_names("settings");
    missing.retain(|path| !is_documented(path, &page, &faults));
    assert!(missing.is_empty(), "add to docs/reference/settings.md: {missing:?}");
}

#[test]
fn every_property_is_named() {
    let page = read_reference("properties.md");
    let mut missing = list_names("properties");
    missing.retain(|name| !has_name(&page, name));
    assert!(missing.is_empty(), "add to docs/reference/properties.md: {missing:?}");
}

#[test]
fn every_variable_of_the_help_is_named() {
    let page = read_reference("formats.md");
    let variable = regex::Regex::new(r"SQUALL_[A-Z_]+").expect("a valid pattern");
    for command in ["run", "sweep", "explore", "replay", "check"] {
        let mut squall = environment::command(env!("CARGO_BIN_EXE_squall"));
        let help = squall.args([command, "--help"]).output().expect("the binary starts");
        let help = String::from_utf8(help.stdout).expect("the help is text");
        assert!(variable.is_match(&help), "{help}");
        for name in variable.find_iter(&help).map(|found| found.as_str()) {
            assert!(has_name(&page, name), "add {name} to docs/reference/formats.md");
        }
    }
}
