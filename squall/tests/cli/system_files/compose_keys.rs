//! `squall new server --from` drops no key of the Compose specification in silence. `compose_keys.txt` lists them.

use super::Lab;
use serde_json::{Value, json};
use std::fs;
use std::process::Command;

/// Compose 5.5 replaces these by what they stand for, or drops them.
const NOT_PRINTED: [&str; 6] = [
    "env_file",
    "extends",
    "label_file",
    "pull_refresh_after",
    "/include",
    "/version",
];
/// These are in the specification, but newer than that version.
const TOO_NEW: [&str; 3] = ["networks.net.use_service_name_alias", "umask", "/jobs.nightly"];

/// A project with one key, and what its conversion must say.
struct Case {
    path: &'static str,
    project: Value,
    expected: Option<&'static str>,
}

fn list_cases() -> Vec<Case> {
    let mut cases = Vec::new();
    let mut base = Value::Null;
    for line in include_str!("compose_keys.txt").lines() {
        let Some((path, rest)) = line.split_once(' ').filter(|_| !line.starts_with('#')) else {
            continue;
        };
        let (value, expected) = rest.split_once(" => ").map_or((rest, None), |(a, b)| (a, Some(b)));
        let value: Value = serde_json::from_str(value).expect(line);
        if path == "=" {
            base = value;
            continue;
        }
        let mut project = make_project(&base);
        let whole = path
            .strip_prefix('/')
            .map_or(format!("services.it.{path}"), str::to_owned);
        let mut place = &mut project;
        for key in whole.split('.') {
            place = if key == "0" { &mut place[0] } else { &mut place[key] };
        }
        *place = value;
        cases.push(Case {
            path,
            project,
            expected,
        });
    }
    cases
}

fn make_project(keys: &Value) -> Value {
    let mut service = json!({ "image": "box" }).as_object().unwrap().clone();
    service.extend(keys.as_object().unwrap().clone());
    service.retain(|_, value| !value.is_null());
    let other = json!({ "image": "box", "volumes": [{ "type": "volume", "source": "data", "target": "/of-other" }] });
    json!({
        "name": "shop", "services": { "it": service, "other": other }, "networks": { "net": {} },
        "volumes": { "data": {} }, "configs": { "text": { "content": "words" } },
        "secrets": { "key": { "file": "key" } }, "models": { "model": { "model": "m" } },
    })
}

fn make_lab() -> Lab {
    let lab = Lab::new("");
    fs::create_dir(lab.0.join("conf")).unwrap();
    lab.write("conf/site", "");
    lab.write("key", "hidden");
    lab.write("variables", "A=b\n");
    lab.write("other.json", r#"{"services": {"other": {"image": "box"}}}"#);
    lab
}

/// Converts `compose.json`, and returns a complaint unless the result accounts for the key.
fn check(lab: &Lab, case: &Case) -> Option<String> {
    let called = lab.call("new server made --from compose.json");
    called.assert_ends(0, &[]);
    let text = lab.read("made/system.toml");
    fs::remove_dir_all(lab.0.join("made")).unwrap();
    text.parse::<toml::Table>().unwrap();
    let unwrapped = text.replace("\n# ", " ") + &called.out;
    let is_told = match case.expected {
        Some(expected) => unwrapped.contains(expected),
        None => names_key(&unwrapped, case.path),
    };
    (!is_told || text.contains("hidden")).then(|| format!("{}:\n{text}", case.path))
}

/// Returns whether a comment names a key or one above it: in backticks, or in the list of those without effect.
fn names_key(text: &str, path: &str) -> bool {
    let keys: Vec<&str> = path
        .trim_start_matches('/')
        .split('.')
        .filter(|it| *it != "0")
        .collect();
    let lists = text.split("Without effect here: ").skip(1);
    let listed = lists.flat_map(|it| it.lines().next().unwrap().split(". ").next().unwrap().split(", "));
    let quoted = text
        .split("TODO: ")
        .filter_map(|it| it.split('`').nth(1).filter(|_| it.contains("is left out")));
    listed.chain(quoted).any(|named| {
        let parts: Vec<&str> = named
            .split(':')
            .next()
            .unwrap()
            .trim_end_matches('.')
            .split('.')
            .collect();
        parts.len() <= keys.len() && parts.iter().zip(&keys).all(|(part, key)| *part == "*" || part == key)
    })
}

#[test]
fn each_key_is_carried_over_or_named_in_a_comment() {
    let lab = make_lab();
    let mut complaints = Vec::new();
    for case in list_cases() {
        lab.write("compose.json", &case.project.to_string());
        complaints.extend(check(&lab, &case));
    }
    assert!(complaints.is_empty(), "{}", complaints.join("\n"));
}

/// Returns what the real Compose makes of a file in a lab, or its complaint.
pub(super) fn call_compose(lab: &Lab, file: &str, options: &[&str]) -> Result<String, String> {
    let mut compose = Command::new("docker-compose");
    compose.current_dir(&lab.0).env_remove("MISTAKE");
    compose.args(["--file", file, "--profile", "all", "config", "--format", "json"]);
    let output = compose.args(options).output().expect("docker-compose is installed");
    if !output.status.success() {
        return Err(String::from_utf8_lossy(&output.stderr).into_owned());
    }
    Ok(String::from_utf8(output.stdout).unwrap())
}

#[test]
#[ignore = "needs docker-compose 5.5"]
fn slowly_each_key_is_also_accounted_for_as_the_real_compose_prints_it() {
    let lab = make_lab();
    let mut complaints = Vec::new();
    let is_printed = |case: &&Case| !NOT_PRINTED.contains(&case.path) && !TOO_NEW.contains(&case.path);
    for case in list_cases().iter().filter(is_printed) {
        lab.write("given.json", &case.project.to_string());
        match call_compose(&lab, "given.json", &[]) {
            Ok(json) => {
                lab.write("compose.json", &json);
                complaints.extend(check(&lab, case));
            }
            Err(error) => complaints.push(format!("{}: {error}", case.path)),
        }
    }
    assert!(complaints.is_empty(), "{}", complaints.join("\n"));
}
