//! Every key is described.

use raft_kv::known;
use squall_engine::scenario::{keys, parse};

const TABLE: &str = include_str!("../../src/format/descriptions.txt");

/// Returns whether the table's `path`, in which `fault.*` stands for every kind of fault, names `key`.
fn names(path: &str, key: &str) -> bool {
    let of_any_kind = key.strip_prefix("fault.").and_then(|rest| rest.split_once('.'));
    key == path || of_any_kind.is_some_and(|(_, name)| path.strip_prefix("fault.*.") == Some(name))
}

#[test]
fn every_key_has_a_sentence_and_every_sentence_a_key() {
    let keys = keys(&known());
    for key in &keys {
        assert!(!key.about.is_empty(), "describe {} in descriptions.txt", key.path);
    }
    for line in TABLE.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        let path = line.split([':', ' ']).next().unwrap();
        assert!(keys.iter().any(|key| names(path, &key.path)), "there is no key {path}");
    }
}

#[test]
fn writing_out_a_default_changes_nothing() {
    // The slow network and disk expose defaults that depend on other keys.
    let text = "schema = \"squall-scenario/1\"\nname = \"plain\"\n[operator]\n\
                    [network]\nlatency = \"20ms\"\n[disk]\nsync = \"3ms\"\n";
    let read = |set: &[(String, String)]| parse("plain", text, set, &known()).unwrap().to_toml();
    let skipped = [
        "fault.",
        "node.",
        "operator.N.",
        "operator.mix.",
        "swarm.",
        "network.latency",
        "disk.sync",
    ];
    for key in keys(&known()) {
        let mut in_words = TABLE.lines().filter_map(|line| line.split_once(" = "));
        let is_literal = !key.default.is_empty() && !in_words.any(|(path, _)| names(path, &key.path));
        if is_literal && !skipped.iter().any(|prefix| key.path.starts_with(prefix)) {
            assert_eq!(read(&[(key.path.clone(), key.default)]), read(&[]), "{}", key.path);
        }
    }
}
