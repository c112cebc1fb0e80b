//! The rates that a swarm is expected to reach follow its overrides.

use crate::to_overrides;
use squall_engine::scenario::parse;
use squall_scenario::scenario::*;

const FILE: &str = "schema = \"squall-scenario/1\"\nname = \"few\"\n[swarm]\nshare = \"20%\"\n[expect]\n\
                        fired = [{ name = \"crash\", rate = \"1/4\" }, \"loss\"]\n\
                        reach = [{ name = \"two-leaders\", rate = \"1/1000\" }]\n";

fn read(overrides: &[(&str, &str)]) -> Scenario {
    let overrides = to_overrides(overrides);
    let read = parse("few", FILE, &overrides, &raft_kv::known()).unwrap();
    // The scenario survives a round trip through TOML, as in a journal.
    assert_eq!(
        parse("few", &read.to_toml(), &overrides, &raft_kv::known()).unwrap(),
        read
    );
    read
}

fn rates(scenario: &Scenario) -> Vec<(&str, Option<Rate>)> {
    let all = scenario.expect.fired.iter().flatten().chain(&scenario.expect.reach);
    all.map(|expected| (&*expected.name, expected.rate)).collect()
}

fn millionths(of: u32) -> Option<Rate> {
    Some(Rate { of, runs: 1_000_000 })
}

#[test]
fn rates_are_those_of_the_share_that_is_drawn_with() {
    let own = [
        ("crash", Some(Rate::one_in(4))),
        ("loss", None),
        ("two-leaders", Some(Rate::one_in(1_000))),
    ];
    for same in [&[("swarm.share", "20%")][..], &[("cluster.nodes", "5")]] {
        assert_eq!(rates(&read(same)), own);
    }
    // Halving the share divides the rates by eight.
    assert_eq!(
        rates(&read(&[("swarm.share", "10%")])),
        [
            ("crash", millionths(31_250)),
            ("loss", millionths(17_857)),
            ("two-leaders", millionths(125))
        ]
    );
    // Halving the probability of being off has the same effect.
    assert_eq!(
        rates(&read(&[("swarm.share", "60%")])),
        [
            ("crash", millionths(31_250)),
            ("loss", millionths(17_857)),
            ("two-leaders", millionths(125))
        ]
    );
    assert_eq!(rates(&read(&[("swarm.share", "100%")])), []);
    assert_eq!(rates(&read(&[("swarm.share", "1ppm")])), []);
}

#[test]
fn of_other_classes_nothing_is_expected_but_what_the_same_overrides_name() {
    let crash = ("swarm.classes", "[\"crash\"]");
    assert_eq!(rates(&read(&[crash])), []);
    let named = ("expect.fired", "[{ name = \"crash\", rate = \"1/9\" }]");
    assert_eq!(rates(&read(&[crash, named])), [("crash", Some(Rate::one_in(9)))]);
    assert_eq!(
        rates(&read(&[("swarm.share", "10%"), named]))[0],
        ("crash", Some(Rate::one_in(9)))
    );
}
