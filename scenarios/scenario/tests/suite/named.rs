//! Faults that name their nodes, groups and links.

use raft_kv::known;
use squall_engine::scenario::{FaultKind, Scenario, Split, parse};

fn read(body: &str) -> Result<Scenario, String> {
    let text = format!("schema = \"squall-scenario/1\"\nname = \"named\"\n{body}\nat = \"1s\"\nfor = \"1s\"\n");
    parse("named.toml", &text, &[], &known()).map_err(|error| error.to_string())
}

fn apart(nodes: u32, split: &str) -> Result<Vec<(u16, u16)>, String> {
    let body = format!("[cluster]\nnodes = {nodes}\n[[fault]]\nkind = \"partition\"\nsplit = \"{split}\"");
    let scenario = read(&body)?;
    assert_eq!(parse("again", &scenario.to_toml(), &[], &known()).unwrap(), scenario);
    match scenario.faults[0].kind {
        FaultKind::Partition {
            split: Split::Named(groups),
            ..
        } => Ok(groups.apart(nodes as u16)),
        kind => panic!("{kind:?}"),
    }
}

#[test]
fn groups_fall_apart_and_those_that_nobody_names_stay_together() {
    assert_eq!(apart(3, "n0 n1 | n2").unwrap(), [(0, 2), (1, 2)]);
    assert_eq!(apart(3, "n2").unwrap(), [(0, 2), (1, 2)]);
    assert_eq!(apart(4, "n3,n0").unwrap(), [(0, 1), (0, 2), (1, 3), (2, 3)]);
}

#[test]
fn a_node_in_two_groups_is_a_bridge() {
    let cut = apart(5, "n0 n1 n2 | n1 n3 | n2 n4").unwrap();
    assert_eq!(cut, [(0, 3), (0, 4), (1, 4), (2, 3), (3, 4)]);
}

#[test]
fn links_are_cut_both_ways_or_one() {
    let body = "[[fault]]\nkind = \"cut-links\"\nlinks = [\"n0-n1\", \"n2>n1\"]";
    let scenario = read(body).unwrap();
    let FaultKind::CutLinks { links, .. } = scenario.faults[0].kind else {
        panic!("{:?}", scenario.faults[0]);
    };
    assert_eq!(links.names(), ["n0-n1", "n2>n1"]);
    assert_eq!(parse("again", &scenario.to_toml(), &[], &known()).unwrap(), scenario);
}

#[test]
fn names_that_do_not_do_are_refused_with_a_remedy() {
    let says = |result: Result<Vec<(u16, u16)>, String>, what: &str| {
        let error = result.unwrap_err();
        assert!(error.contains(what) && error.contains("fault.0.split"), "{error}");
    };
    says(apart(3, "n0 n1 n2"), "separates no nodes in a cluster of 3 nodes");
    says(apart(3, "n0 | n3"), "only 3 nodes");
    says(apart(3, "n0 || n1"), "empty group");
    says(apart(3, "n0 | x"), "\"x\" is not the name of a node");
    says(apart(3, "evne"), "even");
    let link = |link: &str| read(&format!("[[fault]]\nkind = \"cut-links\"\nlinks = [{link}]")).unwrap_err();
    assert!(link("\"n0\"").contains("is not a link"));
    assert!(link("\"n0-n0\"").contains("with itself"));
    assert!(link("\"n0-n7\"").contains("only 3 nodes"));
    assert!(link("").contains("empty list"));
}
