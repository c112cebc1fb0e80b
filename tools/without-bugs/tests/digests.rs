//! Compiling out the planted bugs does not change runs. Checks the first seed of every built-in scenario against the
//! stored digests.

use squall::run::{RunOptions, run};
use squall::scenario::parse;

#[test]
fn runs_are_the_same_without_the_planted_bugs() {
    let mut runs = 0;
    for line in include_str!("../../../squall/tests/digests.txt").lines() {
        let fields: Vec<&str> = line.split(' ').collect();
        let [name, "0x0000000000000000", digest] = fields[..] else {
            continue;
        };
        let builtin = raft_kv::find(name).expect("a built-in scenario");
        let scenario = parse(name, builtin.text, &[], &raft_kv::known()).expect("a built-in scenario is valid");
        assert_eq!(run(&scenario, 0, RunOptions::default()).digest.to_string(), digest, "{name}");
        runs += 1;
    }
    assert_eq!(runs, raft_kv::builtin().len());
}
