//! Leaving a property out by name.

use super::{file, folder, squall, squall_unsaved};

/// With this bug, `read-freshness` fails first, and the clients notice later.
const STALE: [&str; 6] = ["run", "leader-isolation", "--bug", "L2", "--seed", "1"];

const BRIEF: &str = "schema = \"squall-scenario/1\"\nname = \"brief\"\n[time]\nchaos = \"300ms\"\n";

#[test]
fn the_replay_line_and_the_capsule_keep_a_property_left_out() {
    let signature = |json: &serde_json::Value| json["failure"]["signature"].as_str().unwrap().to_owned();
    let whole = squall(&[&STALE[..], &["--format", "json"]].concat()).json();
    assert!(signature(&whole).starts_with("read-freshness/") && whole.get("unchecked").is_none());

    let capsule = folder("skip-capsule").join("stale.capsule.json");
    let capsule = capsule.to_str().unwrap();
    let more = [
        "--skip-property",
        "read-freshness",
        "--capsule",
        capsule,
        "--format",
        "json",
    ];
    let ran = squall(&[&STALE[..], &more].concat()).json();
    assert_eq!(signature(&ran), "linearizable/kv");
    assert_eq!(ran["unchecked"], serde_json::json!(["read-freshness"]));
    let line = ran["replay"].as_str().unwrap();
    assert!(line.contains(" --skip-property read-freshness"), "{line}");

    let replayed = squall(&["replay", capsule]);
    let said = ["REPRODUCED", "linearizable/kv", "not checked: read-freshness"];
    assert!(said.iter().all(|words| replayed.out.contains(words)), "{replayed:?}");
    assert_eq!(
        squall(&["replay", capsule, "--skip-property", "contract"]).code,
        Some(2)
    );
}

#[test]
fn the_option_adds_to_the_file_and_every_verdict_says_so() {
    let path = file(
        "skip-adds",
        "brief.toml",
        format!("{BRIEF}[expect]\nskip = [\"recovers\"]\n"),
    );
    let commands: [&[&str]; 3] = [
        &["run", &path, "--seed", "1"],
        &["sweep", &path, "--seeds", "0..2", "--isolate"],
        &["explore", &path, "--runs", "2"],
    ];
    for command in commands {
        let called = squall(&[command, &["--skip-property", "contract,recovers"]].concat());
        let verdict = called.out.lines().find(|line| line.starts_with("PASS"));
        assert!(
            verdict.is_some_and(|line| line.ends_with("; not checked: contract, recovers")),
            "{called:?}"
        );
        let called = squall(&[command, &["--skip-property", "contract"]].concat());
        assert!(called.out.contains("; not checked: contract, recovers"), "{called:?}");
    }
}

#[test]
fn a_worker_process_leaves_it_out_too() {
    let sweep = [
        "sweep",
        "leader-isolation",
        "--bug",
        "L2",
        "--seeds",
        "1..2",
        "--isolate",
        "--format",
        "json",
    ];
    let swept = squall_unsaved(&[&sweep[..], &["--skip-property", "read-freshness"]].concat()).json();
    assert_eq!(swept["failures"][0]["signature"], "linearizable/kv", "{swept}");
}

#[test]
fn a_swarm_draws_the_same_whatever_is_checked() {
    let swarm = |overrides: &[(&str, &str)]| {
        let overrides: Vec<_> = overrides
            .iter()
            .map(|(key, value)| (key.to_string(), value.to_string()))
            .collect();
        let text = raft_kv::find("gusts").unwrap().text;
        squall::scenario::parse("gusts", text, &overrides, &raft_kv::known()).unwrap()
    };
    let skip = (squall_scenario::scenario::SKIP_ALSO, "contract");
    let (whole, skipping) = (swarm(&[]), swarm(&[skip]));
    for seed in 0..20 {
        let mut drawn = squall::swarm::resolve(&whole, seed).unwrap().into_owned();
        drawn.skip_property("contract").unwrap();
        assert_eq!(drawn, *squall::swarm::resolve(&skipping, seed).unwrap());
    }
    let listing = swarm(&[("expect.properties", r#"["contract", "linearizable"]"#), skip]);
    assert_eq!(
        squall::swarm::resolve(&listing, 0).unwrap().expect.properties,
        ["linearizable"]
    );
}

#[test]
fn a_misspelt_property_gets_the_nearest_one() {
    for command in [&["run", "calm"][..], &["bugs", "run", "E1"]] {
        let called = squall(&[command, &["--skip-property", "contrat"]].concat());
        called.assert_err(2, &["--skip-property contrat", "did you mean"]);
    }
}
