use super::*;
use crate::file::tests::{SERVER, read_valid};
use simulator::NodeId;
use squall_run::run::activity::{Activity, Counter};

const DURABLE: &str = "system.durable = true\n";
const CLUSTER: &str = "cluster.nodes = 3\n";

/// Fits the scenarios to a file that has these dotted keys, and one server.
fn fit_to(keys: &str) -> Catalogue {
    fit(&read_valid(&format!("{keys}\n{SERVER}")))
}

fn list_names(catalogue: &Catalogue) -> Vec<&'static str> {
    catalogue.fitted.iter().map(|(name, _)| *name).collect()
}

fn try_load(catalogue: &Catalogue, name: &str, set: &[(&str, &str)]) -> Result<Scenario, String> {
    let (_, text) = catalogue.fitted.iter().find(|(known, _)| *known == name).unwrap();
    let set: Vec<_> = set.iter().map(|&(path, value)| (path.into(), value.into())).collect();
    let mut known = *KNOWN;
    known.situations = [known.situations, &["failover"]].concat().leak();
    known.processes = Some(&[scenario::HostedProcess {
        drains: false,
        name: "store",
        nodes: &[NodeId(0), NodeId(1), NodeId(2), NodeId(3), NodeId(4)],
        is_dependency: false,
        is_fixture: false,
        has_upgrade: false,
        situations: &[],
    }]);
    scenario::parse(name, text, &set, &known).map_err(|error| error.to_string())
}

fn load(catalogue: &Catalogue, name: &str) -> Scenario {
    try_load(catalogue, name, &[]).unwrap_or_else(|error| panic!("{error}"))
}

fn list_kinds(scenario: &Scenario) -> Vec<&'static str> {
    scenario.faults.iter().map(|fault| fault.kind.name()).collect()
}

#[test]
fn every_fitted_scenario_is_valid_and_demands_nothing_of_the_runs() {
    for keys in [
        "",
        DURABLE,
        CLUSTER,
        "cluster = { nodes = 5, election = '1m' }\nsystem.durable = true",
    ] {
        let catalogue = fit_to(keys);
        for name in list_names(&catalogue) {
            let fitted = load(&catalogue, name);
            assert!(fitted.expect.is_generic && fitted.operator.is_none(), "{name}");
            let expect = fitted.expect;
            assert!(
                expect.fired.is_none() && expect.reach.is_empty() && expect.never.is_empty(),
                "{name}"
            );
        }
    }
}

#[test]
fn a_file_gets_only_the_scenarios_that_can_test_it() {
    let single = list_names(&fit_to(""));
    assert!(single.contains(&"first-boot") && !single.contains(&"partitions") && !single.contains(&"situations"));
    let cluster = list_names(&fit_to(CLUSTER));
    assert!(cluster.contains(&"partitions") && cluster.contains(&"leader-pauses") && !cluster.contains(&"steady"));
    assert!(!list_names(&fit_to("system.first_boot_faults = false")).contains(&"first-boot"));
}

#[test]
fn the_scenarios_about_leaders_are_left_out_where_there_is_none() {
    let is_left_out = |process: &str| {
        let other = "[[process]]\nname = 'web'\ncommand = 'true'\nnodes = ['n1']";
        let catalogue = fit(&read_valid(&format!("cluster.nodes = 2\n{SERVER}{process}\n{other}")));
        ABOUT_LEADERS.map(|name| catalogue.left_out.contains(&name))
    };
    assert_eq!(is_left_out("nodes = ['n0']"), [true; 2]);
    assert_eq!(is_left_out("nodes = ['n0']\nleader = 'leads'"), [false; 2]);
    assert_eq!(is_left_out(""), [false; 2]);
}

#[test]
fn calls_follow_calm_and_get_each_shape_at_least_four_times() {
    for (keys, process) in [
        ("", ""),
        (DURABLE, ""),
        (CLUSTER, ""),
        (CLUSTER, "[[process]]\nname = 'db'\ncommand = 'true'\ndependency = true"),
    ] {
        let file = read_valid(&format!("{keys}\n{SERVER}\n{process}"));
        let catalogue = fit(&file);
        let shares = plan::list_shares(&file, &catalogue);
        let (_, calls) = shares.iter().find(|(name, _)| *name == "calls").unwrap();
        assert!(*calls >= 12 && calls.is_multiple_of(3), "{shares:?}");

        let opening = plan::choose_opening(&file);
        assert_eq!(opening[..2], ["calm", "calls"]);
        assert!(opening[..11].iter().filter(|name| **name == "calls").count() >= 3);
        for name in opening.iter().filter(|name| **name != "situations") {
            assert!(list_names(&catalogue).contains(name), "{name}");
        }
    }
}

#[test]
fn a_swarm_restarts_a_server_some_twenty_times_at_most() {
    let estimate = |mixed: &Scenario| -> u64 {
        let own = &mixed.faults[..mixed.faults.len() - count_added(mixed)];
        let restarts = own.iter().map(|it| mix::estimate_restarts(it, mixed.time.chaos_ns, 1));
        restarts.sum()
    };
    let most = mix_seeds(DURABLE, "swarm", &[]).iter().map(estimate).max();
    assert!((15..=25).contains(&most.unwrap()), "{most:?}");
}

#[test]
fn a_single_server_is_not_promised_partial_reads() {
    assert_eq!(load(&fit_to(""), "calm").about, "Nothing goes wrong.");
}

#[test]
fn faults_get_longer_with_elections_but_still_strike_twice() {
    let fit_partitions = |keys: &str| load(&fit_to(&format!("{CLUSTER}{keys}")), "partitions");
    // It was written with `every = "1s..2500ms"` and `for = "300ms..2s"`.
    for keys in ["cluster.election = '1s..1200ms'", "cluster.election = ['1s', '1200ms']"] {
        let doubled = fit_partitions(keys);
        assert_eq!(doubled.time.chaos_ns, 12 * SECOND);
        assert_eq!(doubled.faults[0].when, When::Every(millis(2_000, 5_000)));
        assert_eq!(doubled.faults[0].kind.lasts(), Some(millis(600, 4_000)));
        assert_eq!(doubled.workload.think, millis(12, 240));
    }
    let short = fit_partitions("time.chaos = '2s'");
    assert_eq!(short.faults[0].when, When::Every(millis(400, 1_000)));
    assert_eq!(short.faults[0].kind.lasts(), Some(millis(150, 1_000)));
    assert_eq!(short.workload.think, millis(2, 40));

    let rolling = load(
        &fit_to("cluster = { nodes = 3, election = '1200ms' }"),
        "rolling-restart",
    );
    assert!(matches!(rolling.faults[0].kind, FaultKind::RollingRestart { gap, .. } if gap == millis(100, 1_000)));
}

#[test]
fn only_servers_that_claim_to_be_durable_are_restarted_among_other_faults() {
    let durable = fit_to(&format!("{CLUSTER}{DURABLE}"));
    assert_eq!(list_kinds(&load(&durable, "halves")), ["partition", "crash"]);
    assert_eq!(load(&durable, "storm").disk.torn_ppm, 250_000);

    let volatile = fit_to(CLUSTER);
    assert_eq!(list_kinds(&load(&volatile, "halves")), ["partition"]);
    assert_eq!(list_kinds(&load(&volatile, "failing-disks")), ["disk-stall"]);
    assert_eq!(load(&volatile, "storm").disk.lost_ppm, 500_000);
    assert_eq!(list_kinds(&load(&volatile, "crashes")), ["crash"]);
    assert!(volatile.left_out.contains(&"crashes") && !volatile.left_out.contains(&"calm"));
}

#[test]
fn a_fault_keeps_its_list_when_those_before_it_are_removed() {
    let first_boot = load(&fit_to(""), "first-boot");
    assert_eq!(list_kinds(&first_boot), ["pause"]);
    let [list] = &first_boot.alternatives[..] else {
        panic!("{:?}", first_boot.alternatives);
    };
    assert_eq!((list.path.as_str(), list.options.len()), ("fault.0.at", 3));
}

#[test]
fn faults_are_aimed_by_the_patterns_of_the_file() {
    let target = |catalogue: &Catalogue| load(catalogue, "leader-pauses").faults[0].kind.target();
    assert_eq!(target(&fit_to(CLUSTER)), Some(Target::Any));

    let patterns = "leader = 'leads'\nsituations = { failover = 'switch' }";
    let catalogue = fit(&read_valid(&format!("{CLUSTER}{DURABLE}{SERVER}{patterns}")));
    assert_eq!(target(&catalogue), Some(Target::Leader));
    let situations = load(&catalogue, "situations");
    assert_eq!(list_kinds(&situations), ["crash", "crash", "pause"]);
    for fault in &situations.faults[1..] {
        assert!(matches!(fault.when, When::Reached(trigger) if trigger.situation == "failover"));
    }
}

#[test]
fn the_file_wins_over_a_scenario_and_its_deadlines_are_firm() {
    let keys = "disk.sync = '7ms'\nworkload.think = '3ms'\ntime.settle = '30s'";
    let crashes = load(&fit_to(keys), "crashes");
    assert_eq!(crashes.disk.sync, millis(7, 7));
    assert_eq!(crashes.workload.think, millis(3, 3));
    assert_eq!(crashes.recovery.firm_deadlines, ["time.settle"]);
}

#[test]
fn a_default_that_derives_from_another_key_follows_an_override() {
    let slow = try_load(&fit_to(""), "calm", &[("disk.sync", "1s")]).unwrap();
    assert_eq!(slow.disk.slow_max_ns, 10 * SECOND);
}

#[test]
fn a_key_that_contradicts_one_scenario_leaves_the_others_valid() {
    let catalogue = fit_to("system.durable = true\ndisk.torn = '45%'");
    assert_eq!(load(&catalogue, "crashes").disk.torn_ppm, 450_000);
    let error = try_load(&catalogue, "unsynced-names", &[]).unwrap_err();
    assert!(error.contains("add up to more than 100%"), "{error}");
}

#[test]
fn a_wrong_duration_is_left_to_the_reader_of_scenarios() {
    for keys in ["cluster.election = 'soon'", "time.chaos = 7", "time.chaos = []"] {
        let error = try_load(&fit_to(keys), "calm", &[]).unwrap_err();
        assert!(error.contains(keys.split(' ').next().unwrap()), "{error}");
    }
}

/// Returns what the first seeds draw from a built-in scenario of a file with these keys.
fn mix_seeds(keys: &str, name: &str, set: &[(&str, &str)]) -> Vec<Scenario> {
    let patterns = "leader = 'leads'\nsituations = { failover = 'switch' }";
    let file = Box::leak(Box::new(read_valid(&format!("{keys}\n{SERVER}{patterns}"))));
    let catalogue = fit(file);
    let mixer = mix::Mixer::new(file, &catalogue.fitted, Default::default());
    let mut given = try_load(&catalogue, name, set).unwrap();
    // The engine does this for a real system.
    given.cluster.nodes = Choice::one(file.nodes.into());
    let draw = |seed| {
        let mut drawn = squall_scenario::swarm::resolve(&given, seed).unwrap().into_owned();
        mixer.mix(&given, &mut drawn, seed);
        drawn
    };
    (0..24).map(draw).collect()
}

fn count_added(scenario: &Scenario) -> usize {
    squall_scenario::mixing::list_added(scenario).count()
}

#[test]
fn every_mixed_scenario_can_be_written_and_read_again() {
    for keys in [
        DURABLE,
        "cluster = { nodes = 5, election = '150ms..300ms' }\nsystem.durable = true",
    ] {
        for name in list_names(&fit_to(keys)) {
            for mixed in mix_seeds(keys, name, &[]).into_iter().take(8) {
                let text = mixed.to_toml();
                let read = scenario::parse(name, &text, &[], &mixed.known);
                assert_eq!(read.unwrap_or_else(|error| panic!("{error}")).faults, mixed.faults);
            }
        }
    }
}

#[test]
fn a_few_seeds_of_a_scenario_have_every_ingredient_and_calm_has_none() {
    let keys = format!("{CLUSTER}{DURABLE}");
    let seeds = mix_seeds(&keys, "partitions", &[]);
    let mut counts = Activity::default();
    seeds.iter().for_each(|mixed| mix::count(mixed, &mut counts));
    let list_if = |has_effect| {
        let list =
            |mixed: &Scenario| squall_scenario::mixing::list_effects(mixed, &vec![has_effect; mixed.faults.len()]);
        std::collections::BTreeSet::from_iter(seeds.iter().flat_map(list))
    };
    assert_eq!(list_if(true), ["chain", "last-restart", "long-stall"].into());
    assert_eq!(list_if(false), [].into());
    assert_eq!(Counter::Injected.get(&counts, "busy-server"), 6);
    let long = seeds.iter().filter(|mixed| mixed.time.chaos_ns == 20 * SECOND);
    assert_eq!(long.count(), 3);
    assert!(
        mix_seeds(&keys, "calm", &[])
            .iter()
            .all(|mixed| mixed.faults.is_empty())
    );
}

#[test]
fn some_seeds_have_one_node_away_at_all_times() {
    let is_relay = |mixed: &Scenario| {
        let outages = squall_scenario::mixing::list_added(mixed).map(|(index, _)| &mixed.faults[index]);
        let spans = outages.filter_map(|fault| match (fault.when, &fault.kind) {
            (When::At { ns }, FaultKind::Isolate { lasts, .. } | FaultKind::Pause { lasts, .. }) => {
                Some(ns..ns + lasts.max_ns)
            }
            _ => None,
        });
        let spans: Vec<_> = spans.collect();
        spans.len() >= 4 && spans.windows(2).all(|pair| pair[1].start <= pair[0].end)
    };
    assert!(mix_seeds(CLUSTER, "partitions", &[]).iter().any(is_relay));
}

#[test]
fn half_the_runs_of_calls_leave_a_replica_behind_if_all_may_be_killed() {
    let count = |keys: &str| {
        let seeds = mix_seeds(keys, "calls", &[]);
        let late = seeds.iter().filter(|it| it.faults[0].when != When::At { ns: 0 });
        late.count()
    };
    assert_eq!(count(&format!("{CLUSTER}{DURABLE}")), 11);
    assert_eq!([count(CLUSTER), count(DURABLE)], [0, 0]);
}

#[test]
fn unusual_calls_are_struck_only_in_runs_with_restarts() {
    let seeds = mix_seeds(&format!("{CLUSTER}{DURABLE}"), "pauses", &[]);
    let has = |mixed: &Scenario, is_it: fn(&FaultKind) -> bool| mixed.faults.iter().any(|it| is_it(&it.kind));
    let (struck, spared): (Vec<_>, Vec<_>) = seeds.iter().partition(|it| has(it, |kind| kind.name() == "call"));
    assert!(!struck.is_empty() && !spared.is_empty());
    assert!(struck.iter().all(|it| has(it, FaultKind::restarts_nodes)));
}

#[test]
fn no_mix_restarts_servers_that_do_not_claim_to_be_durable() {
    for keys in ["", CLUSTER] {
        let seeds = mix_seeds(keys, "pauses", &[]);
        assert!(seeds.iter().any(|mixed| count_added(mixed) > 0));
        let mut faults = seeds.iter().flat_map(|mixed| &mixed.faults);
        assert!(faults.all(|fault| Durability::needed_for(&fault.kind).is_none()));
    }
}

#[test]
fn a_mix_leaves_the_keys_of_the_file_and_of_overrides_alone() {
    let of_file = mix_seeds(
        &format!("{CLUSTER}disk.sync = '3ms'\ntime.chaos = '30s'"),
        "pauses",
        &[],
    );
    let overridden = mix_seeds(CLUSTER, "pauses", &[("disk.sync", "3ms"), ("time.chaos", "30s")]);
    for mixed in of_file.iter().chain(&overridden) {
        assert_eq!((mixed.disk.sync, mixed.time.chaos_ns), (millis(3, 3), 30 * SECOND));
    }
}

#[test]
fn a_scenario_of_the_user_is_not_mixed_even_with_a_built_in_name() {
    let own = mix_seeds(CLUSTER, "pauses", &[("about", "Mine.")]);
    assert!(own.iter().all(|mixed| count_added(mixed) == 0));
}

#[test]
fn an_override_holds_even_if_it_has_the_default_value() {
    let has_holds = |mixed: &Scenario| crate::races::are_drawn(&read_valid(SERVER), mixed);
    assert!(mix_seeds("", "pauses", &[]).iter().any(has_holds));
    assert!(
        !mix_seeds("", "pauses", &[("system.holds", "false")])
            .iter()
            .any(has_holds)
    );
}

#[test]
fn the_scenarios_and_their_mix_keep_to_a_weaker_claim() {
    for (claim, allowed) in [
        ("stop", &["stop", "rolling-restart"][..]),
        (
            "kill",
            &[
                "stop",
                "rolling-restart",
                "crash",
                "crash-at-disk",
                "crash-loop",
                "disk-full",
            ],
        ),
    ] {
        for size in ["", CLUSTER] {
            let keys = format!("{size}system.durable = '{claim}'");
            let catalogue = fit_to(&keys);
            let mut names = list_names(&catalogue);
            // Any server must come back in `kills`, and the claim of a swarm comes from the registered system.
            names.retain(|name| !catalogue.left_out.contains(name) && !["kills", "deploys", "swarm"].contains(name));
            let mut restarts = 0;
            for mixed in names.iter().flat_map(|name| mix_seeds(&keys, name, &[])) {
                let faults = mixed.faults.iter().enumerate();
                for (index, _) in faults.filter(|(_, fault)| Durability::needed_for(&fault.kind).is_some()) {
                    let kind = mixed.faults[index].kind.name();
                    assert!(allowed.contains(&kind), "{kind} in {}", mixed.name);
                    assert!(!kind.starts_with("crash") || mixed.disk.model.kill == Ratio::ONE);
                    restarts += 1;
                }
                assert!(claim == "kill" || !mixed.to_toml().contains("KILL"), "{}", mixed.name);
            }
            assert!(restarts > 0);
        }
    }
}

#[test]
fn one_of_the_first_three_seeds_of_each_kind_of_restart_has_a_soak() {
    use squall_hosting::settings::SOAK;
    use squall_hosting::workload::settings::read_number;
    for keys in [DURABLE, "cluster.nodes = 3\ntime.chaos = '2s'\nsystem.durable = true"] {
        for name in ["kills", "deploys", "crashes"] {
            let seeds = mix_seeds(keys, name, &[]);
            let has_soak = |mixed: &&Scenario| read_number(mixed, &SOAK) > 60 * SECOND;
            assert_eq!(seeds[..3].iter().filter(has_soak).count(), 1, "{name}");
            assert_eq!(seeds.iter().filter(has_soak).count(), 3, "{name}");
        }
    }
}
