//! Every key is described.

use raft_kv::known;
use squall_engine::scenario::{Model, parse};
use squall_scenario::scenario::{CLUSTER_KEYS, keys};

#[test]
fn every_key_has_a_sentence() {
    for key in keys(&known()) {
        assert!(!key.about.is_empty(), "{}", key.path);
    }
}

#[test]
fn the_released_list_of_cluster_keys_has_those_that_are_declared() {
    let mut known = known();
    known.settings = &[];
    let keys = keys(&known);
    let declared: Vec<&str> = keys
        .iter()
        .filter_map(|key| key.path.strip_prefix("cluster."))
        .collect();
    assert_eq!(declared, CLUSTER_KEYS);
}

#[test]
fn a_system_without_a_mix_or_a_leader_has_every_key_described() {
    let mut counter = known();
    counter.models = &[Model::Counter];
    counter.situations = &[];
    let paths = |known| keys(&known).into_iter().map(|key| key.path).collect::<Vec<_>>();
    assert_eq!(paths(counter), paths(known()));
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
        let is_in_words = key.default.contains(' ') || key.default == "all";
        let is_literal = !key.default.is_empty() && !is_in_words;
        if is_literal && !skipped.iter().any(|prefix| key.path.starts_with(prefix)) {
            assert_eq!(read(&[(key.path.clone(), key.default)]), read(&[]), "{}", key.path);
        }
    }
}
