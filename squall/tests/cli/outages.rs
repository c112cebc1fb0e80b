//! Runs and sweeps report the longest time without a successful write.

use super::{file, folder, squall_unsaved};
use serde_json::{Value, json};

/// Runs a line of arguments, of which `OUT` stands for the folder `out`, and returns the JSON.
fn ask(line: &str, out: &str) -> Value {
    let words = line.split(' ').chain(["--format", "json"]);
    let words: Vec<String> = words.map(|word| word.replace("OUT", out)).collect();
    let called = squall_unsaved(&words.iter().map(String::as_str).collect::<Vec<_>>());
    assert_eq!(called.code, Some(0), "{called:?}");
    called.json()
}

#[test]
fn a_sweep_names_its_longest_outage_also_when_merged_or_resumed() {
    let out = folder("outage");
    let out = out.to_str().unwrap();
    let mut runs = Vec::new();
    for scenario in ["power-loss", "pauses"] {
        for seed in 0..3 {
            let run = ask(&format!("run {scenario} --seed {seed}"), out);
            let mut outage = run["outage"].clone();
            outage["scenario"] = json!(scenario);
            outage["seed"] = run["seed"].clone();
            runs.push(outage);
        }
    }
    let longest = runs.iter().max_by_key(|outage| outage["ns"].as_u64().unwrap()).unwrap();

    let sweep = "sweep power-loss pauses --seeds 0..3";
    ask(&format!("{sweep} --shard 1/2 --out OUT/1"), out);
    ask(&format!("{sweep} --shard 2/2 --out OUT/2"), out);
    for line in [
        &format!("{sweep} --out OUT/whole"),
        "sweep --resume OUT/whole",
        "merge OUT/2 OUT/1 --out OUT/merged",
    ] {
        assert_eq!(&ask(line, out)["total"]["outage"], longest, "{line}");
    }
}

#[test]
fn reads_that_fail_are_no_outage() {
    let run = ask("run power-loss --seed 0 --set workload.mix={read=1}", "");
    // The only writes are those that show the cluster to have recovered.
    let faults_end_ns = 20_000_000_000;
    assert!(run["outage"]["from_ns"].as_u64().unwrap() >= faults_end_ns, "{run}");
}

#[test]
fn a_demand_for_progress_that_no_run_has_tested_is_no_pass() {
    let text = "schema = 'squall-scenario/1'\nname = 'frozen'\n[cluster]\nnodes = 5\n[time]\nchaos = '4s'\n\
                [expect]\nprogress = '2s'\n[[fault]]\nkind = 'pause'\ntarget = 'n0 n1 n2'\nat = '500ms'\nfor = '4s'";
    let path = file("untested-progress", "frozen.toml", text);
    let sweep = |setting| squall_unsaved(&["sweep", &path, "--seeds", "0..2", "--set", setting]);
    let without_majority = sweep("fault.0.for=4s");
    without_majority.assert_out(98, &["not-exercised/progress"]);
    let with_majority = sweep("fault.0.for=100ms");
    with_majority.assert_out(0, &["tested in 2 of 2 runs"]);

    let run = squall_unsaved(&["run", &path, "--seed", "0"]);
    assert!(run.out.contains("unchecked   progress"), "{run:?}");
}
