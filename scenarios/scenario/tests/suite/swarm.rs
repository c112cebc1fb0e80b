//! Tests that drawn scenarios are valid, determined by the seed, varied and overridable.

use crate::to_overrides;
use raft_kv::find;
use squall_run::verdict::RECOVERS;
use squall_scenario::scenario::{self, Choice, FaultKind, Flip, Operator, Scenario, SettingValue, log, parse};
use squall_scenario::swarm::*;

fn swarm(overrides: &[(&str, &str)]) -> Scenario {
    builtin("swarm", overrides)
}

fn builtin(name: &str, overrides: &[(&str, &str)]) -> Scenario {
    let overrides = to_overrides(overrides);
    parse(name, find(name).unwrap().text, &overrides, &raft_kv::known()).unwrap_or_else(|error| panic!("{error}"))
}

fn drawn(scenario: &Scenario, seed: u64) -> Scenario {
    resolve(scenario, seed)
        .unwrap_or_else(|error| panic!("{error}"))
        .into_owned()
}

#[test]
fn a_draw_is_a_scenario_like_any_other() {
    let scenario = swarm(&[]);
    for seed in 0..300 {
        let drawn = drawn(&scenario, seed);
        assert_eq!(drawn.swarm, None);
        let again = parse("drawn", &drawn.to_toml(), &[], &raft_kv::known());
        assert_eq!(again.as_ref(), Ok(&drawn), "seed {seed}");
    }
}

#[test]
fn every_class_is_drawn_by_some_seeds_and_not_by_others() {
    let scenario = swarm(&[]);
    let none = swarm(&[("swarm.share", "1ppm")]);
    let plain: Vec<String> = (0..40).map(|seed| drawn(&none, seed).to_toml()).collect();
    for class in CLASSES {
        let only = swarm(&[("swarm.classes", &format!("[\"{}\"]", class.name))]);
        let is_on = |seed: u64| drawn(&only, seed).to_toml() != plain[seed as usize];
        let on = (0..40).filter(|seed| is_on(*seed)).count();
        assert!((1..40).contains(&on), "{} is on in {on} of 40 seeds", class.name);
    }
    let sizes: std::collections::BTreeSet<u32> = (0..200)
        .map(|seed| drawn(&scenario, seed).cluster.nodes.smallest())
        .collect();
    assert_eq!(sizes.into_iter().collect::<Vec<_>>(), [1, 2, 3, 4, 5, 6, 7]);
}

#[test]
fn leases_and_membership_are_drawn_only_within_what_raft_promises() {
    let scenario = swarm(&[]);
    let (mut leases, mut changes) = (0, 0);
    for seed in 0..300 {
        let drawn = drawn(&scenario, seed);
        if let SettingValue::Number(bound) = drawn.setting(&log::LEASE) {
            leases += 1;
            assert!(drawn.log_rules().check_quorum);
            let drift = drawn.clock.drift_max_ppm;
            let (fastest, slowest) = (1_000_000 + u64::from(drift), 1_000_000 - u64::from(drift));
            assert!(fastest * 1_000_000 <= slowest * (1_000_000 + bound), "seed {seed}");
            let of_clocks = |fault: &scenario::Fault| fault.kind.name().starts_with("clock");
            assert!(!drawn.faults.iter().any(of_clocks), "seed {seed}");
        }
        let mix = drawn.operator.map(|operator| operator.mix);
        if mix.is_some_and(|mix| mix.change + mix.replace + mix.single > 0) {
            changes += 1;
            assert!(drawn.log_rules().pre_vote, "seed {seed}");
        }
    }
    assert!(leases > 20 && changes > 20, "{leases} {changes}");
}

#[test]
fn overrides_have_the_last_word_and_shift_nothing() {
    let (plain, set) = (swarm(&[]), swarm(&[("cluster.nodes", "5"), ("network.loss", "7%")]));
    for seed in 0..20 {
        let mut expected = drawn(&plain, seed);
        expected.cluster.nodes = Choice::one(5);
        expected.network.loss_ppm = 70_000;
        assert_eq!(drawn(&set, seed), expected, "seed {seed}");
    }
}

#[test]
fn where_an_override_takes_pre_vote_away_members_are_removed_under_the_quorum_check() {
    let set = swarm(&[("cluster.pre_vote", "false"), ("swarm.share", "60%")]);
    let (mut removals, mut upgrades) = (0, 0);
    for seed in 0..100 {
        let drawn = drawn(&set, seed);
        if drawn.operator.is_some() {
            removals += 1;
            assert!(drawn.log_rules().check_quorum, "seed {seed}");
            for fault in &drawn.faults {
                if let FaultKind::Upgrade { flips, .. } = fault.kind {
                    upgrades += 1;
                    assert!(!flips.has(Flip::CheckQuorum), "seed {seed}");
                }
            }
        }
    }
    assert!(removals > 10 && upgrades > 5, "{removals} {upgrades}");
}

#[test]
fn an_override_of_a_drawn_fault_reaches_it_and_one_of_a_fault_that_was_not_drawn_is_an_error() {
    let none = swarm(&[("swarm.share", "1ppm"), ("fault.0.target", "any")]);
    let error = resolve(&none, 3).unwrap_err().to_string();
    assert!(error.contains("fault.0.target"), "{error}");
    let crashes = swarm(&[
        ("swarm.share", "100%"),
        ("swarm.classes", "[\"crash\"]"),
        ("fault.0.target", "n0"),
    ]);
    assert_eq!(
        drawn(&crashes, 3).faults[0].kind.target(),
        Some(scenario::Target::Node(0))
    );
}

#[test]
fn what_was_drawn_can_be_said() {
    let scenario = swarm(&[("swarm.share", "100%"), ("swarm.classes", "[\"loss\", \"crash\"]")]);
    let said = difference(&scenario, &drawn(&scenario, 3));
    assert!(said.iter().any(|line| line.starts_with("network.loss = ")), "{said:?}");
    assert!(
        said.iter()
            .any(|line| line.starts_with("fault kind = \"crash\", every = ")),
        "{said:?}"
    );
}

#[test]
fn of_lists_only_what_they_drew_is_told() {
    let text = "schema = \"squall-scenario/1\"\nname = \"lists\"\n[cluster]\nmax_inflight = [1, 1]\n[[fault]]\nkind = \"crash\"\nat = \"1s\"\n\
                for = \"1s\"\n[[fault]]\nkind = \"replay-old\"\nat = \"2s\"\nmessages = [7, 7]\n";
    let scenario = parse("lists.toml", text, &[], &raft_kv::known()).unwrap();
    let told = difference(&scenario, &resolve(&scenario, 3).unwrap());
    assert_eq!(told, ["cluster.max_inflight = 1", "fault.1.messages = 7"]);
}

fn pairwise() -> Scenario {
    builtin("pairwise", &[])
}

#[test]
fn recovery_is_demanded_unless_members_are_removed_without_pre_vote() {
    let recovers = |drawn: &Scenario| drawn.expect.properties.iter().any(|name| name == RECOVERS);
    let scenario = pairwise();
    let with_pre_vote = builtin("pairwise", &[("cluster.pre_vote", "true")]);
    let demanding = builtin("pairwise", &[("expect.properties", "[\"recovers\"]")]);
    let mut exempt = 0;
    for seed in 0..132 {
        let plain = drawn(&scenario, seed);
        let removes = plain
            .operator
            .is_some_and(|Operator { mix, .. }| mix.total() > mix.transfer + mix.campaign);
        assert_eq!(recovers(&plain), plain.log_rules().pre_vote || !removes, "seed {seed}");
        if !recovers(&plain) {
            exempt += 1;
            assert_eq!(plain.expect.properties.len() + 1, scenario.expect.properties.len());
            assert!(difference(&scenario, &plain).concat().contains("is not checked"));
            assert!(recovers(&drawn(&with_pre_vote, seed)) && recovers(&drawn(&demanding, seed)));
        }
    }
    assert!(exempt > 0);
}

#[test]
fn the_drawn_operator_fits_a_short_heartbeat_and_a_small_cluster() {
    for set in [("cluster.heartbeat", "1ms"), ("cluster.nodes", "1")] {
        let scenario = builtin("pairwise", &[set]);
        for seed in 0..132 {
            drawn(&scenario, seed);
        }
    }
}

#[test]
fn a_pairwise_draw_is_a_scenario_like_any_other() {
    let scenario = pairwise();
    for seed in 0..300 {
        let drawn = drawn(&scenario, seed);
        let again = parse("drawn", &drawn.to_toml(), &[], &raft_kv::known());
        assert_eq!(again.as_ref(), Ok(&drawn), "seed {seed}");
    }
}

#[test]
fn every_two_ingredients_that_do_not_conflict_meet_in_a_few_rounds() {
    let scenario = pairwise();
    let swarm = scenario.swarm.as_ref().unwrap();
    let all = ingredients::all(&scenario, swarm);
    let mut met = vec![vec![false; all.len()]; all.len()];
    for seed in 0..1_000 {
        let drawn = drawn(&scenario, seed);
        let features = squall_scenario::features::Feature::of_run(
            &drawn,
            &squall_scenario::parameters::Parameters::new(&drawn, seed),
        );
        let chosen = ingredients::choose(&all, swarm, seed, &[]);
        // A feature counts only if the drawn scenario really has it.
        let is_on = |at: &usize| match all[*at].feature {
            Some(feature) => features.contains(&feature),
            None => ingredients::has_any(&chosen, &[&all[*at].name]),
        };
        let on: Vec<usize> = (0..all.len()).filter(is_on).collect();
        on.iter()
            .for_each(|one| on.iter().for_each(|other| met[*one][*other] = true));
    }
    for (at, one) in all.iter().enumerate() {
        for (other, met) in all[..at].iter().zip(&met[at]) {
            let (one, other) = (&one.name, &other.name);
            assert_ne!(*met, ingredients::conflict(one, other), "{one} and {other}");
        }
    }
}
