//! Stored results of `squall-findings/1`, with the histories of sets, counters and logs that they judge.

use super::{FIFTH, FOURTH, Stored, THIRD};
use serde_json::Value;

/// Returns the name, the count and the weight of each finding, without its wording.
fn list_findings(result: &Value) -> Vec<[&Value; 3]> {
    let findings = result["findings"].as_array().unwrap().iter();
    findings
        .map(|finding| [&finding["name"], &finding["count"], &finding["is_forbidden"]])
        .collect()
}

#[test]
fn a_stored_history_has_the_stored_findings() {
    for stored in [THIRD, FOURTH, FIFTH].map(Stored::copy) {
        assert_same_findings(&stored);
    }
}

fn assert_same_findings(stored: &Stored) {
    for (name, options) in [
        ("set", " --consistency eventual"),
        ("counter", " --consistency eventual"),
        ("kafka", ""),
    ] {
        let then = stored.read_json(&format!("json/findings-{name}.json"));
        let now = stored.ask(&format!("check histories/{name}.edn{options}"), 100);
        for field in ["schema", "model", "verdict", "exit_code", "operations"] {
            assert!(!then[field].is_null() && now[field] == then[field], "{field} of {name}");
        }
        assert_eq!(list_findings(&now), list_findings(&then), "{name}");
        for (total, count) in then["totals"].as_object().unwrap() {
            assert_eq!(&now["totals"][total], count, "{total} of {name}");
        }
        let mut lost = Vec::new();
        super::results::find_lost(name, &then, Some(&now), &mut lost);
        assert!(lost.is_empty(), "{lost:#?}");
    }
}
