//! The options of Raft were off by default, and stored text left them out. A stored run keeps them off.

use super::{FIFTH, RELEASES, Stored};
use serde_json::Value;

fn list_options(run: &Value) -> [Option<bool>; 2] {
    ["core_options", "flow_control"].map(|name| run["draw"]["settings"][name].as_bool())
}

#[test]
fn a_stored_run_has_the_options_that_it_ran_with() {
    for stored in RELEASES.map(Stored::copy) {
        // What this version writes of them must say the same.
        let line = "replay capsules/pass.capsule.json --capsule copy.capsule.json --trace copy.jsonl";
        for line in [
            line,
            "replay copy.capsule.json",
            "replay copy.jsonl",
            "replay traces/e1.jsonl",
        ] {
            let replayed = stored.call(&format!("{line} --format json")).json();
            let run = replayed.get("run").unwrap_or(&replayed);
            assert_eq!(list_options(run), [Some(false); 2], "{line}");
        }
    }
    let replayed = Stored::copy(FIFTH).call("replay capsules/healed.capsule.json --format json");
    assert_eq!(list_options(&replayed.json()["run"]), [Some(true), Some(false)]);
}

#[test]
fn a_stored_finding_is_retried_with_the_options_that_it_ran_with() {
    let stored = Stored::copy(FIFTH);
    stored.run("sweep --failed --out sweep", 100);
    let trace = "sweep/failures/one-durable-vote--vote-not-durable/trace.jsonl.zst";
    let replayed = stored.call(&format!("replay {trace} --format json")).json();
    assert_eq!(list_options(&replayed), [Some(false); 2]);
}

#[test]
fn a_new_run_has_the_options_on_also_once_it_is_stored() {
    let stored = Stored::copy(FIFTH);
    let line = "run scenarios/small.toml --seed 1 --capsule new.capsule.json --trace new.jsonl";
    for line in [line, "replay new.capsule.json", "replay new.jsonl"] {
        let result = stored.ask(line, 0);
        let run = result.get("run").unwrap_or(&result);
        assert_eq!(list_options(run), [Some(true); 2], "{line}");
    }
}
