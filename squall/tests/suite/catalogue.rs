//! Tests the combined coverage of the built-in scenarios.

use crate::load_text;
use raft_kv::builtin;
use simulator::FaultClass;

#[test]
fn every_class_of_faults_must_fire_in_some_scenario() {
    // Only a system file has this class, and `cli/system_files/scripted_calls.rs` shows that it fires.
    let mut fired = vec![FaultClass::Call.name().to_owned()];
    for builtin in builtin() {
        let scenario = load_text(builtin.name, builtin.text, &[]);
        fired.extend(
            scenario
                .expect
                .fired
                .into_iter()
                .flatten()
                .map(|expected| expected.name),
        );
    }
    let forgotten = FaultClass::ALL.iter().map(|class| class.name());
    let forgotten: Vec<&str> = forgotten
        .filter(|name| !fired.iter().any(|fired| fired == name))
        .collect();
    assert!(
        forgotten.is_empty(),
        "in no scenario's `[expect] fired`, so that nobody would notice if they did nothing: {forgotten:?}"
    );
}

#[test]
fn there_are_thirty_scenarios_or_more() {
    assert!(builtin().len() >= 30, "{}", builtin().len());
}
