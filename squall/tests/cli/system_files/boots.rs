//! Seeds share a booted cluster, which changes no run.

use super::processes::{TEST, script};
use super::{CLIENT, Lab, SERVER};
use crate::{Called, unsaved_command};
use std::collections::BTreeSet;

/// Returns a lab of two nodes, each with a shell, its child and a pipe between them beside the store.
fn describe_cluster() -> Lab {
    let beside = script("echo boots; while :; do sleep 2; date; done | while read line; do echo $line >>dates; done");
    let short = "[cluster]\nnodes = 2\n[workload]\noperations = 5\n[time]\nchaos = '4s'\n";
    Lab::new(&format!("{CLIENT}{SERVER}{beside}{short}"))
}

/// Also returns how often the cluster has booted.
fn count_boots(lab: &Lab, line: &str) -> (Called, usize) {
    let mut squall = unsaved_command();
    squall.env("SQUALL_PRINT", "all");
    let called = lab.call_with(squall, &format!("{line} --system system.toml"));
    let is_of_boot = |line: &&str| line.starts_with("n0 boot+") && line.ends_with("app: boots");
    let count = called.err.lines().filter(is_of_boot).count();
    (called, count)
}

#[test]
fn a_run_from_a_copy_is_the_run_from_nothing() {
    let lab = describe_cluster();
    let sweep = "sweep crashes broken-connections --seeds 32..35 -j1 --format json --verify-determinism";
    let (copied, boots) = count_boots(&lab, &format!("{sweep} off"));
    assert_eq!((copied.code, boots), (Some(0), 1), "{copied:?}");
    // Each is repeated from nothing. Had one differed, it would have been made a third time.
    let (repeated, boots) = count_boots(&lab, &format!("{sweep} all"));
    assert_eq!((repeated.code, boots), (Some(0), 1 + 6), "{repeated:?}");
    assert_eq!(copied.json()["total"]["digests"], repeated.json()["total"]["digests"]);
}

#[test]
fn a_failure_of_a_copy_is_confirmed_from_nothing_once() {
    let lab = describe_cluster();
    lab.write(
        "system.toml",
        &(lab.read("system.toml") + &TEST.replace("true", "false")),
    );
    let sweep = "sweep calm --seeds 32..36 -j1 --max-fail 0 --shrink off --verify-determinism off";
    let (found, boots) = count_boots(&lab, sweep);
    found.assert_ends(100, &["4 of 4 runs failed", "test/any"]);
    assert_eq!(boots, 2, "the second run is confirmed, and the others fail as it did");
}

#[test]
fn one_run_in_twenty_is_repeated_whatever_the_number_of_scenarios() {
    let lab = describe_cluster();
    let sweep = "sweep calm crashes pauses --seeds 160..180 -j1 --format json";
    let (swept, boots) = count_boots(&lab, sweep);
    let json = swept.json();
    assert_eq!(json["total"]["verified"], 3, "{swept:?}");
    assert_eq!(boots, 1 + 1, "only the first repeat boots by itself");
    let (later, boots) = count_boots(
        &lab,
        "sweep calm --seeds 160..166 -j1 --verify-determinism 1/2 --format json",
    );
    assert_eq!(later.json()["total"]["verified"], 3, "{later:?}");
    assert_eq!(boots, 1 + 3, "after the first period, each repeat boots");
    // Seed 160 is a multiple of 20, and still is not repeated in each scenario.
    let (opening, _) = count_boots(&lab, &sweep.replace("180", "161"));
    assert_eq!(opening.json()["total"]["verified"], 1, "{opening:?}");
}

#[test]
fn a_sweep_of_one_run_compares_a_copy_with_a_run_from_nothing() {
    let (swept, boots) = count_boots(&describe_cluster(), "sweep calm --seeds 7..8");
    swept.assert_ends(0, &["PASS 1 run of 1 scenario, 1 repeated"]);
    let first_line = swept.err.lines().find(|line| line.starts_with("n0 t=")).unwrap();
    let runs = swept.err.lines().filter(|line| *line == first_line).count();
    assert_eq!((runs, boots), (3, 2));
}

#[test]
fn runs_with_offset_clocks_leave_the_shared_boot_in_the_cache() {
    let lab = describe_cluster();
    for (name, offset) in [("a", "0s"), ("b", "5s"), ("c", "9s"), ("d", "0s")] {
        let scenario = format!("schema = 'squall-scenario/1'\nname = '{name}'\nclock.offset = '{offset}'\n");
        lab.write(&format!("{name}.toml"), &scenario);
    }
    let sweep = "sweep a.toml b.toml c.toml d.toml --seeds 0..1 -j1 --verify-determinism off";
    let (swept, boots) = count_boots(&lab, sweep);
    assert_eq!((swept.code, boots), (Some(0), 3), "{swept:?}");
}

#[test]
fn a_boot_draws_the_cores_and_the_slack_unless_they_are_given() {
    let lab = Lab::new(&format!("time.chaos = '1s'\n{}{TEST}", script("sleep 999")));
    let draw = |options: String| {
        let run = lab.squall(&format!("run calm --format json {options}")).json();
        ["boot", "cores", "timer_slack"].map(|key| run["draw"]["settings"][key].as_str().unwrap().to_owned())
    };
    let drawn: Vec<_> = (0..10).map(|seed| draw(format!("--seed {seed}"))).collect();
    assert_eq!(drawn[0], drawn[8]);
    let cheap = drawn[..6].iter().filter(|it| it[1..] == ["1", "2ms"]);
    assert_eq!(cheap.count(), 3, "{drawn:?}");
    for key in 0..3 {
        assert!(drawn.iter().any(|other| other[key] != drawn[0][key]), "{drawn:?}");
    }
    let given = draw("--seed 0 --set system.boot=5 --set system.cores=3".to_owned());
    assert_eq!(given, ["5", "3", "2ms"]);
}

#[test]
fn the_first_seeds_share_three_boots_in_any_order() {
    let lab = Lab::new(&format!("time.chaos = '1s'\n{}{TEST}", script("echo boots; sleep 999")));
    let (swept, boots) = count_boots(&lab, "sweep calm --seeds 0..32 -j1 --verify-determinism off");
    assert_eq!(boots, 3, "{swept:?}");
}

#[test]
fn shared_boots_try_each_value_that_a_boot_draws() {
    let server = script("echo boots {size}; sleep 999");
    let lab = Lab::new(&format!(
        "time.chaos = '1s'\nsystem.choices = 'size=s,m,l'\n{server}{TEST}"
    ));
    let mut values = BTreeSet::new();
    for seed in 0..6 {
        let run = lab.squall(&format!("run calm --format json --seed {seed}")).json();
        for key in ["choices", "cores", "timer_slack"] {
            values.insert(run["draw"]["settings"][key].as_str().unwrap().to_owned());
        }
    }
    assert_eq!(values.len(), 3 + 3 + 3, "{values:?}");
}

#[test]
fn only_one_scenario_has_faults_in_the_first_boot() {
    let start =
        "[ -e begun ] && [ ! -e done ] && exit 1; touch begun; sync; sleep 1; touch done; sync; echo up; sleep 999";
    let text = script(start).replace("ready = ''", "ready = 'up'");
    let lab = Lab::new(&format!("system.durable = true\n{text}{TEST}"));
    lab.squall("run crashes --seed 0").assert_ends(0, &["PASS"]);
    let found = lab.squall_unsaved("sweep first-boot --seeds 0..8 -j1");
    found.assert_ends(100, &["keeps-running/stops"]);
}

#[test]
fn a_first_boot_passes_although_its_setup_outlasts_the_faults() {
    let setup = "[[test]]\nname = 'create'\nphase = 'setup'\ncommand = 'sleep 4'\n";
    let lab = Lab::new(&format!("{CLIENT}{SERVER}{setup}"));
    // The one request that waits for the setup may be a read.
    let swept = lab.squall_unsaved("sweep first-boot --seeds 0..4 -j1 --set workload.clients=1");
    swept.assert_ends(0, &["PASS"]);
}

#[test]
fn a_known_failure_that_keeps_the_setup_from_passing_leaves_the_exit_code_alone() {
    let lab = Lab::new(
        r#"system.durable = true
        expect.known = ['keeps-running/stops']
        [[process]]
        name = 'store'
        command = """sh -c '[ -e begun ] && [ ! -e done ] && exit 1
            touch begun; sync; sleep 1; touch done; sync; echo up; exec "{here}/store" serve sync'"""
        ready = 'up'
        [[test]]
        name = 'add'
        phase = 'setup'
        command = '"{here}/store" add 7'
        [[test]]
        name = 'has'
        phase = 'end'
        command = '"{here}/store" has 7'
        "#,
    );
    let swept = lab.squall_unsaved("sweep calm first-boot --seeds 0..4 -j1");
    swept.assert_ends(0, &["known keeps-running/stops", "excused add"]);
}

#[test]
fn the_futures_of_a_failure_start_from_copies() {
    let lab = super::failures::lose_a_write("--shrink off");
    let mut squall = unsaved_command();
    squall.env("SQUALL_PRINT", "all");
    let line = "explain out/failures/g-set--lost --when --futures 4 -j1 --system system.toml";
    let explained = lab.call_with(squall, line);
    assert_eq!(explained.code, Some(0), "{explained:?}");
    let boots = explained.err.matches("n0 boot+").count();
    assert!((1..=4).contains(&boots), "{boots} boots");
}

#[test]
fn a_node_restarts_although_a_client_that_connected_in_the_boot_is_not_in_the_run() {
    let connects = r#"'''bash -c 'exec 3<>/dev/tcp/n0/7000; exec "$0" client' "{here}/store"'''"#;
    let client = CLIENT.replace("\"{here}/store client\"", connects);
    let lab = Lab::new(&format!("{client}{SERVER}"));
    lab.write(
        "kill.toml",
        r#"schema = "squall-scenario/1"
name = "kill"
time.chaos = "1s"
workload = { clients = 1, operations = 20 }
fault = [{ kind = "crash", target = "n0", max_down = 1, at = "10ms", for = "100ms" }]
"#,
    );
    // A coin decides whether the peers of a crashed node are told.
    let swept = lab.squall_unsaved("sweep kill.toml --seeds 0..6 --verify-determinism off");
    swept.assert_ends(0, &["PASS"]);
}

#[test]
fn a_signature_names_its_first_seed_in_each_other_scenario() {
    let lab = describe_cluster();
    lab.write(
        "system.toml",
        &(lab.read("system.toml") + &TEST.replace("true", "false")),
    );
    let swept = lab.squall_unsaved("sweep calm pauses one-way --seeds 16..18 --max-fail 0");
    swept.assert_ends(100, &["6 with this signature", "other causes: pauses 16, one-way 16"]);
}

#[test]
fn a_sweep_counts_the_mixed_faults_that_have_had_an_effect() {
    let swept = describe_cluster().squall_unsaved("sweep pauses --seeds 16..32");
    swept.assert_ends(0, &["busy-server 4", "chain ", "long-stall "]);
}

#[test]
fn the_tests_of_a_first_boot_get_other_random_bytes_with_each_seed() {
    let test = "[[test]]\nname = 'draw'\nphase = 'end'\ncommand = 'od -An -N8 -tx8 /dev/urandom'\n";
    let lab = Lab::new(&format!("{}{test}", script("sleep 999")));
    let draw = |seed: u64| {
        let called = lab.call_printing(&format!("run first-boot --seed {seed} --system system.toml"));
        let line = called.err.lines().find_map(|line| line.split_once(" draw: "));
        line.unwrap_or_else(|| panic!("{called:?}")).1.to_owned()
    };
    assert_ne!(draw(1), draw(2));
}
