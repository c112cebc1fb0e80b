//! Per-node overrides of settings.

use crate::read_body;
use raft_kv::{RaftKv, known};
use simulator::NodeId;
use squall_engine::system::{Cluster, System};
use squall_scenario::parameters::Parameters;
use squall_scenario::scenario::{json_schema, log, parse};

fn refused(text: &str) -> String {
    read_body(text).expect_err("it does not fit").to_string()
}

#[test]
fn a_node_boots_with_what_it_has_apart() {
    let text = "[cluster]\nmax_inflight = 8\n[[node]]\nnodes = [\"n1\", \"n2\"]\nmax_inflight = 1\nquiesce = \"1s\"\n";
    let scenario = read_body(text).unwrap();
    let draw = Parameters::new(&scenario, 0);
    let booted = |node| {
        let node = NodeId(node);
        let config = RaftKv.boot(&Cluster::new(&scenario, &draw).at(node), node).raft;
        (config.max_inflight, config.quiesce_after)
    };
    assert_eq!(
        [0, 1, 2].map(booted),
        [(8, None), (1, Some(1_000_000_000)), (1, Some(1_000_000_000))]
    );
    let again = parse("again.toml", &scenario.to_toml(), &[], &known());
    assert_eq!(again, Ok(scenario));
}

#[test]
fn what_nodes_have_apart_is_held_against_the_rest() {
    let lease = "[cluster]\nlease = \"1%\"\n[[node]]\nnodes = [\"n1\"]\ncheck_quorum = false\n";
    assert!(refused(lease).contains("`check_quorum` may be false"));
    let rules = read_body("[[node]]\nnodes = [\"n1\"]\npre_vote = false\n")
        .unwrap()
        .log_rules();
    assert!(!rules.pre_vote && rules.some_pre_vote);
}

#[test]
fn mistakes_in_it_have_their_place() {
    let of = |keys: &str| refused(&format!("[[node]]\n{keys}\n"));
    assert!(of("max_inflight = 1").contains("the 1st [[node]] lacks `nodes`"));
    assert!(of("nodes = [\"n1\"]").contains("overrides nothing"));
    assert!(of("nodes = []\nmax_inflight = 1").contains("overrides nothing"));
    assert!(of("nodes = [\"n7\"]\nmax_inflight = 1").contains("mine.toml:4:10: `node.0.nodes` names \"n7\""));
    assert!(of("nodes = [\"n1\"]\nelection = \"1s\"").contains("the 1st [[node]] has no key `election`"));
    let twice = "nodes = [\"n1\"]\nmax_inflight = 1\n[[node]]\nnodes = [\"n0\", \"n1\"]\nmax_inflight = 2";
    assert!(of(twice).contains("names n1, and so does the 1st [[node]]"));
}

#[test]
fn the_schema_has_every_setting_of_the_system() {
    let node = &json_schema(&known())["properties"]["node"]["items"]["properties"];
    assert!(
        log::ALL.iter().all(|setting| node.get(setting.name).is_some()),
        "{node}"
    );
}

#[test]
fn a_cluster_wide_setting_is_refused_and_not_offered() {
    let error = refused("[[node]]\nnodes = [\"n1\"]\nsession_lifetime = 8\n");
    assert!(
        error.contains("mine.toml:5:20") && error.contains("set `system.session_lifetime`"),
        "{error}"
    );
    let node = &json_schema(&known())["properties"]["node"]["items"]["properties"];
    assert_eq!(node.get("session_lifetime"), None);
}
