//! `system.durable`, the writes after the faults, and the runs that wait for a late crash.

use super::{CLIENT, Lab, SERVER};
use crate::{Called, command};

const TERM: &str = "kind = 'stop'";
const KILL: &str = "kind = 'stop', signal = 'KILL'";
const POWER_CUT: &str = "kind = 'power-loss'";

/// One workload of each kind, and how it fails for a value that nobody wrote.
const WORKLOADS: [(&str, &str); 7] = [
    ("g-set", "g-set/unexpected"),
    ("g-counter", "g-counter/"),
    ("lin-kv", "linearizable/kv"),
    ("txn-rw-register", "txn-rw-register/unwritten-read"),
    ("txn-list-append", "txn-list-append/unwritten-read"),
    ("kafka", "kafka/unexpected"),
    ("unique-ids", "unique-ids/duplicate"),
];

/// Describes `keeper.py`, which serves in this way.
fn describe(lab: &Lab, way: &str, workload: &str) {
    lab.write("keeper.py", include_str!("keeper.py"));
    lab.describe(&format!(
        "system = {{ workload = '{workload}', commits = false, converge = '11s', isolation = 'strict-serializable' }}\n\
         workload = {{ clients = 2, keys = 1, think = '20ms..100ms' }}\n\
         [[process]]\nname = 'keeper'\ncommand = '/usr/bin/python3 -S {{here}}/keeper.py {way} {workload}'\n\
         [client]\ncommand = '/usr/bin/python3 -S {{here}}/keeper.py client'\n"
    ));
}

/// Writes a scenario of the user's own, with one fault after a second.
fn write_scenario(lab: &Lab, fault: &str) {
    let head = "schema = 'squall-scenario/1'\nname = 'own'\ntime.chaos = '2s'\ndisk.lost = '100%'\n";
    let disk = "disk.torn = '0%'\ndisk.reorder = '0%'\n";
    lab.write(
        "own.toml",
        &format!("{head}{disk}fault = [{{ at = '1s', for = '100ms', {fault} }}]\n"),
    );
}

fn run(lab: &Lab, fault: &str, options: &str) -> Called {
    write_scenario(lab, fault);
    lab.squall(format!("run own.toml --seed 0 {options}").trim())
}

fn claim(durable: &str) -> String {
    format!("--set system.durable={durable}")
}

#[test]
fn a_loss_fails_only_at_a_restart_that_the_claim_covers() {
    let lab = Lab::new("");
    for (way, fault, strongest_kept, broken) in [
        ("memory", TERM, "false", "stop"),
        ("deaf", TERM, "false", "stop"),
        ("saves", KILL, "stop", "kill"),
        ("writes", POWER_CUT, "kill", "true"),
    ] {
        describe(&lab, way, "g-set");
        run(&lab, fault, &claim(strongest_kept)).assert_ends(0, &["as `system.durable` allows"]);
        run(&lab, fault, &claim(broken)).assert_ends(100, &["g-set/lost"]);
    }
}

#[test]
fn without_a_claim_a_loss_at_a_restart_is_inconclusive_also_in_a_replay() {
    let lab = Lab::new("");
    describe(&lab, "memory", "g-set");
    let parts = [
        "durable/unstated",
        "Set `system.durable` to true, \"kill\", \"stop\" or false",
    ];
    run(&lab, KILL, "--capsule run.capsule.json").assert_ends(98, &parts);
    lab.squall("replay run.capsule.json")
        .assert_ends(0, &["REPRODUCED", parts[0]]);
    describe(&lab, "writes", "g-set");
    run(&lab, KILL, "").assert_ends(0, &["PASS"]);
    let wrong = run(&lab, KILL, &claim("crash"));
    wrong.assert_ends(2, &["--set", "true, \"kill\", \"stop\", false"]);
}

#[test]
fn a_grace_period_that_the_scenario_cuts_short_is_a_kill() {
    let lab = Lab::new("");
    describe(&lab, "saves", "g-set");
    let whole = run(&lab, TERM, &claim("stop"));
    assert!(whole.code == Some(0) && !whole.out.contains("allows"), "{}", whole.out);
    let short = run(&lab, TERM, &format!("{} --set time.settle=3s", claim("stop")));
    short.assert_ends(0, &["did not end after its stop signal", "as `system.durable` allows"]);
}

#[test]
fn the_last_operations_wait_for_a_slow_stop_and_so_do_their_deadlines() {
    let lab = Lab::new("");
    let firm = "--set recovery.serve=10 --set recovery.firm=[\"recovery.serve\"]";
    for (workload, loss) in [("g-set", "g-set/lost"), ("lin-kv", "linearizable/kv")] {
        describe(&lab, "deaf", workload);
        let slow = lab
            .read("system.toml")
            .replace("[client]", "stop_grace = '20s'\n[client]");
        lab.write("system.toml", &format!("time.settle = '2m'\n{slow}"));
        run(&lab, TERM, &claim("stop")).assert_ends(100, &[loss]);
        run(&lab, TERM, &format!("{} {firm}", claim("false"))).assert_ends(0, &["PASS"]);
    }
}

#[test]
fn in_every_workload_a_store_in_memory_may_forget_but_not_invent() {
    let lab = Lab::new("");
    for (workload, of_invention) in WORKLOADS {
        describe(&lab, "memory", workload);
        run(&lab, KILL, &claim("false")).assert_ends(0, &["PASS"]);
        describe(&lab, "invents", workload);
        run(&lab, KILL, &claim("false")).assert_ends(100, &[of_invention]);
    }
}

#[test]
fn no_restart_explains_the_loss_of_a_later_write() {
    let lab = Lab::new("");
    for (workload, _) in WORKLOADS {
        describe(&lab, "drops", workload);
        run(&lab, KILL, "").assert_ends(100, &["No restart explains this"]);
    }
}

#[test]
fn beside_another_process_a_store_may_forget_at_a_restart_but_not_after_the_faults() {
    let lab = Lab::new("");
    for (way, code, said) in [
        ("memory", 0, "as `system.durable` allows"),
        ("drops", 100, "g-set/lost"),
    ] {
        describe(&lab, way, "g-set");
        let idle = "[[process]]\nname = 'idle'\nready = ''\ncommand = 'sleep 9999'\n";
        lab.write("system.toml", &(lab.read("system.toml") + idle));
        let fault = format!("{KILL}, target = 'keeper'");
        run(&lab, &fault, &claim("false")).assert_ends(code, &[said]);
    }
}

#[test]
fn in_every_workload_a_store_that_only_reads_has_not_recovered() {
    let lab = Lab::new("");
    for (workload, _) in WORKLOADS {
        describe(&lab, "read-only", workload);
        run(&lab, KILL, "--set time.settle=2s").assert_ends(102, &["recovers/"]);
    }
}

#[test]
fn a_store_may_stay_read_only_after_a_failed_sync_but_not_after_a_full_disk() {
    let lab = Lab::new("");
    describe(&lab, "sulks", "g-set");
    let options = "--set system.durable=true --set time.settle=5s --set fault.0.for=500ms";
    run(&lab, "kind = 'disk-error', target = 'n0'", options).assert_ends(0, &["sync-error", "sigkill"]);
    run(&lab, "kind = 'disk-full', target = 'n0'", options).assert_ends(102, &["recovers/"]);
}

#[test]
fn a_maelstrom_node_is_held_to_the_same_rules() {
    let lab = Lab::new("");
    lab.write("keeper.py", include_str!("keeper.py"));
    for (way, fault, durable, code, said) in [
        ("memory", POWER_CUT, None, 98, "durable/unstated"),
        ("memory", POWER_CUT, Some("false"), 0, "as `system.durable` allows"),
        ("read-only", POWER_CUT, Some("false"), 102, "recovers/"),
        (
            "sulks",
            "kind = 'disk-error', target = 'n0'",
            Some("true"),
            0,
            "sync-error",
        ),
    ] {
        write_scenario(&lab, fault);
        let mut squall = command();
        squall.args([
            "run",
            "--program",
            &format!("/usr/bin/python3 -S keeper.py {way} g-set node"),
        ]);
        let mut line = "own.toml --seed 0 --native -w g-set --set cluster.nodes=1 --set workload.think=30ms \
                        --set network.clients=connections"
            .to_owned();
        line.extend(durable.map(|durable| format!(" {}", claim(durable))));
        lab.call_with(squall, &line).assert_ends(code, &[said]);
    }
}

#[test]
fn current_reads_fail_a_read_that_lags_and_so_does_the_check_of_its_history() {
    let lab = Lab::new("");
    let calm = "run calm --seed 0 --set time.chaos=1s --history h.jsonl";
    let current = format!("{calm} --set system.current_reads=true");
    for (workload, model) in [("g-set", "--model set"), ("g-counter", "--model counter")] {
        let check = format!("check h.jsonl {model}");
        describe(&lab, "lags", workload);
        lab.squall(calm).assert_ends(0, &[]);
        lab.squall(&current).assert_ends(100, &["/stale-read", model]);
        lab.call(&check).assert_ends(100, &[]);
        describe(&lab, "memory", workload);
        lab.squall(&current).assert_ends(0, &[]);
        lab.call(&check).assert_ends(0, &[]);
    }
}

#[test]
fn the_first_run_of_kills_waits_for_a_late_crash() {
    let lab = Lab::new("");
    describe(&lab, "dies", "lin-kv");
    let called = lab.squall("run kills --seed 0 --set time.chaos=2s --set time.settle=5s");
    called.assert_ends(100, &["keeps-running/dies"]);
}

#[test]
fn the_limit_of_a_stop_counts_and_a_stopped_dependency_does_not() {
    let lab = Lab::new("");
    let run_both = |is_dependency: bool, first: &str, second: &str| {
        let other = SERVER.replace("name = \"store\"", "name = 'other'");
        lab.describe(&format!(
            "cluster.nodes = 2\n{CLIENT}{SERVER}nodes = ['n0']\n{other}nodes = ['n1']\ndependency = {is_dependency}\n"
        ));
        lab.write(
            "both.toml",
            &format!(
                "schema = 'squall-scenario/1'\nname = 'both'\ntime.chaos = '1s'\nfault = [\n\
             {{ kind = 'stop', target = 'other', at = '100ms', for = '800ms', {first} }},\n\
             {{ target = 'n0', at = '500ms', for = '100ms', {second} }}]\n"
            ),
        );
        let called = lab.squall("run both.toml --seed 0");
        called.assert_ends(0, &[]);
        !called.out.contains("was skipped")
    };
    assert!(!run_both(false, "max_down = 1", "kind = 'crash'"));
    assert!(run_both(false, "max_down = 2", "kind = 'crash'"));
    assert!(run_both(true, "max_down = 1", "kind = 'crash'"));
    assert!(run_both(true, "max_down = 1", "kind = 'stop', max_down = 1"));
}
