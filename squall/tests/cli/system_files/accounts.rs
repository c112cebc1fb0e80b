//! What the results of a system file say was tried, and that they say nothing of what the system lacks.

use super::{CLIENT, Lab, SERVER};
use serde_json::Value;

/// A test that writes only after the faults.
const TEST: &str = "[[test]]\nname = 'late'\nphase = 'end'\ncommand = '{here}/store add 1'\n";

/// Writes `short.toml`, a scenario with one second of faults.
fn write_scenario(lab: &Lab, fault: &str) {
    let head = "schema = 'squall-scenario/1'\nname = 'short'\ntime.chaos = '1s'\nexpect.generic = true";
    lab.write("short.toml", &format!("{head}\n[[fault]]\n{fault}\n"));
}

fn read_results(lab: &Lab, folder: &str) -> Value {
    serde_json::from_str(&lab.read(&format!("{folder}/results.json"))).unwrap()
}

#[track_caller]
fn assert_lacks(text: &str, words: &[&str]) {
    for word in words {
        assert!(!text.contains(word), "{word} in {text}");
    }
}

#[test]
fn a_sweep_lists_its_calls_and_a_merge_adds_them_up() {
    let lab = Lab::new(&format!("{SERVER}{CLIENT}"));
    write_scenario(
        &lab,
        "kind = 'call'\nat = '0s'\npath = 'log'\nmatch = 'write'\ndo = 'hold'",
    );
    lab.squall("sweep short.toml --seeds 0..2 --out all")
        .assert_ends(0, &["tried 1 of", "never tried:"]);
    let calls = &read_results(&lab, "all")["calls"];
    let mut rows = calls["rows"].as_array().unwrap().iter();
    let struck = rows.find(|row| row["faults"]["hold"] == 2).unwrap();
    assert_eq!(struck["faults"]["kill"], 0);
    assert!(lab.read("all/report.html").contains(struck["name"].as_str().unwrap()));

    for shard in [1, 2] {
        lab.squall(&format!(
            "sweep short.toml --seeds 0..2 --shard {shard}/2 --out {shard}"
        ))
        .assert_ends(0, &[]);
    }
    lab.squall("merge 1 2 --out merged").assert_ends(0, &[]);
    assert_eq!(&read_results(&lab, "merged")["calls"], calls);
    let page = lab.read("merged/report.html");
    for part in [
        "System: store",
        "Seeds: 2 from 0x0000000000000000 on<",
        "Properties: keeps-running",
    ] {
        assert!(page.contains(part), "{part} in {page}");
    }
    assert_lacks(&page, &["leader", "election", "quorum", "every key"]);
}

#[test]
fn a_fault_without_an_effect_is_not_tested() {
    let lab = Lab::new(&format!("{SERVER}{TEST}"));
    for (kind, untested) in [("disk-full", "full disks"), ("disk-stall", "disk-stall")] {
        write_scenario(&lab, &format!("kind = '{kind}'\nat = '100ms'\nfor = '500ms'"));
        lab.squall("sweep short.toml --seeds 0..1")
            .assert_ends(0, &[&format!("never: {kind}")]);
        let not_applied = &read_results(&lab, "out")["not_applied"];
        assert!(
            not_applied.as_array().unwrap().contains(&untested.into()),
            "{not_applied}"
        );
        lab.squall("run short.toml --seed 0")
            .assert_ends(0, &["scripted", "had no effect"]);
    }
}

#[test]
fn a_file_with_only_tests_has_no_clients_keys_or_operations() {
    let lab = Lab::new(&format!("{SERVER}{TEST}"));
    let run = lab.squall("run calm --seed 0 --format json").json();
    assert_eq!(run["draw"]["nodes"], 1);
    for absent in [
        &run["draw"]["clients"],
        &run["draw"]["keys"],
        &run["operations"],
        &run["recovery"]["elect"],
    ] {
        assert!(absent.is_null(), "{run}");
    }
    assert_lacks(&lab.run_calm().out, &["1 client", "keys", "operations"]);
    lab.squall("sweep calm --seeds 0..1").assert_ends(0, &[]);
    assert_lacks(
        &lab.read("out/report.html"),
        &[
            "client operations",
            "<th>operations",
            "leader",
            "election",
            "linearizable",
        ],
    );
    assert_lacks(&lab.read("out/results.json"), &["\"operations\"", "\"elect\""]);
}

#[test]
fn the_page_names_each_situation_that_was_never_reached() {
    let lab = Lab::new("");
    lab.call("sweep calm --seeds 0..1").assert_ends(0, &[]);
    let page = lab.read("out/report.html");
    let (_, never) = page.split_once("Never reached").unwrap();
    let (never, _) = never.split_once("</details>").unwrap();
    assert!(
        never.contains("whole-cluster-down</code> all nodes were down at once"),
        "{never}"
    );
    assert_lacks(never, &["leader-elected"]);
    assert_lacks(&lab.read("out/results.json"), &["\"call", "faults at calls"]);
}
