//! Tests of the things that people try first, in an empty directory and a narrow window.

use super::{CallExt, Called, assert_contains, command, folder};
use std::fs;
use std::path::Path;

fn typed(folder: &Path, line: &str) -> Called {
    let mut command = command();
    command.current_dir(folder).env("COLUMNS", "80").args(line.split(' '));
    command.call()
}

#[test]
fn a_new_scenario_points_to_a_schema_that_exists() {
    let folder = folder("newcomer-schema");
    assert_eq!(typed(&folder, "new scenario mine").code, Some(0));
    let text = fs::read_to_string(folder.join("mine.toml")).unwrap();
    let schema = text.lines().next().unwrap().strip_prefix("#:schema ").unwrap();
    assert_eq!(
        fs::read_to_string(folder.join(schema)).unwrap(),
        typed(&folder, "schema scenario").out
    );
    assert!(text.contains("stops one node's clock"), "{text}");
}

#[test]
fn a_dash_is_standard_output_and_never_a_file() {
    let folder = folder("newcomer-dash");
    let shrunk = typed(&folder, "shrink leader-isolation --seed 1 --bug L2 --attempts 1 -o -");
    fs::write(folder.join("c.json"), shrunk.out).unwrap();
    assert!(typed(&folder, "view c.json -o -").out.trim_end().ends_with("</html>"));
    assert!(
        typed(&folder, "run calm --seed 1 --trace -")
            .err
            .contains("name a file")
    );
    assert!(!folder.join("-").exists());
}

#[test]
fn mistakes_get_a_remedy() {
    let folder = folder("newcomer-mistakes");
    for (line, remedy) in [
        ("run --bug HalfQourum", "did you mean 'HalfQuorum'?"),
        ("corpus verify", "corpus verify DIR"),
        ("sweep --failed", "results.json"),
    ] {
        let called = typed(&folder, line);
        assert!(called.err.contains(remedy), "{called:?}");
    }
}

#[test]
fn lists_and_help_fit_the_window() {
    let folder = folder("newcomer-width");
    let settings = typed(&folder, "list settings").out;
    assert!(settings.lines().all(|line| line.chars().count() <= 80), "{settings}");
    assert!(settings.contains("fault.*.every") && !settings.contains("fault.crash.every"));
    let help = typed(&folder, "-h").out;
    assert!(
        help.contains("--time 60s\n      a minute") && !help.contains("--progress"),
        "{help}"
    );
}

#[test]
fn planted_bugs_cite_sources_that_can_be_looked_up() {
    let bugs = super::squall(&["bugs", "list"]).out;
    assert_contains(&bugs, &["Modelled on:", "hashicorp/raft"]);
}
