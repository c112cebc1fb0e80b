//! The lines of Antithesis's SDKs. `systems/binary/sdks/test` has the real SDKs write them.

use super::processes::script;
use super::{Lab, assert_ends};
use serde_json::json;

fn assertion(kind: &str, id: &str, hit: bool, condition: bool) -> String {
    let fields = json!({
        "assert_type": kind, "id": id, "message": id, "hit": hit, "condition": condition, "must_hit": true,
        "location": {"file": "app.go", "begin_line": 12}, "details": {"stock": -1},
    });
    let line = json!({"antithesis_assert": fields});
    format!("echo '{line}' >>$ANTITHESIS_SDK_LOCAL_OUTPUT\n")
}

fn open_lab(assertions: &[String]) -> Lab {
    Lab::new(&script(&format!("sleep 1\n{}sleep 999", assertions.concat())))
}

#[test]
fn a_false_always_fails_with_its_place_and_details() {
    let lab = open_lab(&[assertion("always", "stock is left", true, false)]);
    assert_ends(
        &lab.run_calm(),
        100,
        &["assertion/", "stock is left", "app.go:12", r#"{"stock":-1}"#],
    );
}

#[test]
fn a_sweep_lists_the_assertions_that_no_run_has_reached() {
    let lab = open_lab(&[
        assertion("always", "holds", true, true),
        assertion("sometimes", "never true", true, false),
        assertion("always", "only announced", false, false),
    ]);
    let swept = lab.squall("sweep calm --seeds 0..2");
    assert_ends(&swept, 0, &["1 of 3 reached", "never true", "only announced"]);
}
