//! The command line of the last release is still there: its commands, flags, exit codes and JSON fields.
//!
//! Each test turns what the binary prints into facts, and requires those that `tests/interface/` holds. More facts are
//! welcome. Wording and the values of fields are left to the other tests. Remove a fact from a list only together with
//! its upgrade step in the changelog.
//!
//! After a release, run these tests with `SQUALL_FREEZE` set to the path of its binary, which writes the lists again.
//! The test of the queue needs a binary with that feature.

#[cfg(unix)]
mod calls;
mod help;
#[cfg(unix)]
mod programs;
mod schemas;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

/// What is true of each subject, such as `-j` of `sweep --jobs`.
/// A list has lines `SUBJECT & SUBJECT… | FACT FACT…`.
#[derive(Default)]
struct Facts(BTreeMap<String, BTreeSet<String>>);

impl Facts {
    fn add(&mut self, subject: &str, fact: &str) {
        self.0.entry(subject.into()).or_default().insert(fact.replace(' ', "_"));
    }

    /// A field's bare name is a fact wherever `name:type` or `name=value` is.
    fn has(&self, subject: &str, fact: &str) -> bool {
        let is_implied = |known: &String| {
            known
                .strip_prefix(fact)
                .is_some_and(|rest| rest.starts_with([':', '=']))
        };
        let facts = self.0.get(subject);
        facts.is_some_and(|facts| facts.contains(fact) || facts.iter().any(is_implied))
    }

    fn to_list(&self) -> String {
        let mut subjects: BTreeMap<String, Vec<&str>> = BTreeMap::new();
        for (subject, facts) in &self.0 {
            let facts: Vec<&str> = facts.iter().map(String::as_str).collect();
            subjects.entry(facts.join(" ")).or_default().push(subject);
        }
        let line = |(facts, subjects): (&String, &Vec<&str>)| format!("{} | {facts}\n", subjects.join(" & "));
        subjects.iter().map(line).collect::<BTreeSet<_>>().into_iter().collect()
    }
}

fn locate(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/interface").join(name)
}

/// Returns a command for `binary` that no setting of the caller's reaches.
fn start(binary: &Path) -> Command {
    let mut command = Command::new(binary);
    command
        .env_clear()
        .envs(std::env::var_os("PATH").map(|path| ("PATH", path)));
    command.env("SQUALL_SHRINK", "off");
    command
}

/// Requires the facts in the file `list` of the binary under test.
fn require(list: &str, observe: impl Fn(&Path) -> Facts) {
    require_of(Path::new(super::BINARY), list, observe);
}

/// Requires the facts in the file `list` of any binary.
fn require_of(binary: &Path, list: &str, observe: impl Fn(&Path) -> Facts) {
    let path = locate(list);
    if let Some(released) = std::env::var_os("SQUALL_FREEZE") {
        fs::write(&path, observe(Path::new(&released)).to_list()).expect("the checkout can be written");
    }
    let frozen = fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    assert!(!frozen.is_empty(), "{} is empty", path.display());
    let now = observe(binary);
    let mut lost = Facts::default();
    for line in frozen.lines() {
        let (subjects, facts) = line.split_once(" | ").expect("a line has subjects and facts");
        for subject in subjects.split(" & ") {
            for fact in facts.split(' ').filter(|fact| !now.has(subject, fact)) {
                lost.add(subject, fact);
            }
        }
    }
    assert!(
        lost.0.is_empty(),
        "{} has these, and scripts may rely on them:\n{}",
        path.display(),
        lost.to_list()
    );
}

#[test]
fn every_released_command_and_flag_is_there() {
    require("flags.txt", |binary| help::observe(binary, &[]));
}

#[test]
fn every_field_of_the_released_schemas_is_there() {
    require("schemas.txt", schemas::observe);
}

#[cfg(all(unix, feature = "bugs"))]
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "the fields of CPU time are null without /proc")]
fn calls_end_with_the_released_exit_codes_and_json_fields() {
    require("outputs.txt", |binary| calls::observe(binary, "calls.txt"));
}

#[cfg(all(unix, feature = "bugs", feature = "queue"))]
#[test]
fn the_queue_has_its_released_commands_exit_codes_and_json_fields() {
    require("queue.txt", |binary| {
        let mut facts = help::observe(binary, &["fleet"]);
        facts.0.extend(calls::observe(binary, "queue-calls.txt").0);
        facts
    });
}
