//! `--set` has the same effect as a key in the system file. `hosts/servers/src/file/tests.rs` tries every key.

use super::{Lab, SERVER};

const CLIENT: &str = "[client]\ncommand = '{here}/store client'\n";

/// Keys from which the scenarios, their mix, the boot or the commands follow.
const KEYS: [(&str, &str); 9] = [
    ("cluster.nodes", "2"),
    ("cluster.election", "'300ms..700ms'"),
    ("system.workload", "'g-set'"),
    ("system.durable", "'kill'"),
    ("system.holds", "false"),
    ("system.choices", "'flush=sync'"),
    ("network.latency", "'3ms'"),
    ("workload.clients", "2"),
    ("workload.operations", "3"),
];

#[test]
fn a_run_is_the_same_with_its_keys_in_the_file_or_on_the_command_line() {
    let bare = format!("{CLIENT}{}", SERVER.replace("serve sync", "serve {flush}"));
    let lab = Lab::new("");
    let in_file: String = KEYS.map(|(key, value)| format!("{key} = {value}\n")).concat();
    let set: String = KEYS.map(|(key, value)| format!(" --set {key}={value}")).concat();
    for scenario in ["halves", "swarm"] {
        let run = |options: &str| {
            let called = lab.squall(&format!("run {scenario} --seed 1 --format json{options}"));
            called.assert_ends(0, &[]);
            called.json()["digest"].as_str().unwrap().to_owned()
        };
        lab.describe(&format!("{in_file}{bare}"));
        let of_file = run("");
        lab.describe(&bare);
        assert_eq!(
            run(&format!("{set} --capsule {scenario}.capsule.json")),
            of_file,
            "{scenario}"
        );
        // The capsule brings the overrides along.
        lab.squall(&format!("replay {scenario}.capsule.json"))
            .assert_ends(0, &["REPRODUCED"]);
    }
}

#[test]
fn a_mistake_in_an_override_is_not_blamed_on_the_file() {
    let lab = Lab::new(&format!("system.workload = 'g-set'\n{CLIENT}{SERVER}"));
    for (mistake, code) in [
        ("cluster.nodes=0", 3),
        ("cluster.election=soon", 2),
        ("disk.snyc=1ms", 2),
    ] {
        let called = lab.squall(&format!("run calm --seed 0 --set {mistake}"));
        called.assert_ends(code, &[&format!("--set {mistake}")]);
    }
}
