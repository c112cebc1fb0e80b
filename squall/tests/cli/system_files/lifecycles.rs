//! How a service is checked and stopped: `health`, `stop_signal`, `stop_grace`, `drains`, and an upgrade's image.

use super::Lab;
use super::images::Root;
use super::processes::TEST;
use serde_json::json;

const STOP: &str = "kind = 'stop', at = '1s', for = '100ms'";
const ROLL: &str = "kind = 'rolling-restart', target = 'web', at = '1s', for = '100ms'";

/// `server` and `patience` are the arguments of `web.c`.
fn open_web(server: &str, keys: &str, patience: u32) -> Lab {
    let lab = Lab::new(&format!(
        "[[process]]\nname = 'web'\ncommand = '{{here}}/web serve {server}'\n{keys}\n\
         [[test]]\nname = 'load'\nphase = 'faults'\nrepeat = true\ncommand = '{{here}}/web load web {patience}'\n"
    ));
    lab.compile("web", &[]);
    lab
}

#[test]
fn a_dropped_request_fails_a_process_that_drains_and_is_counted_otherwise() {
    // It answers in the instant in which it reads, so only a signal that waits for a request can come in between.
    let lab = open_web("drop 0", "drains = true\nreplicas = 2", 5_000);
    let said = [
        "drains/web",
        "after SIGTERM, with 1 request read and not answered: POST /orders/#",
    ];
    lab.squall("run deploys --seed 1 --capsule c.json")
        .assert_ends(100, &said);
    lab.squall("replay c.json").assert_ends(0, &["REPRODUCED", said[1]]);

    let lab = open_web("drop 2000", "", 5_000);
    lab.run_fault("2s", STOP)
        .assert_ends(0, &["dropped 1 request by web as it stopped"]);
}

#[test]
fn an_answer_that_is_cut_short_or_outlasts_the_grace_period_is_dropped() {
    open_web("cut 20", "drains = true", 5_000)
        .run_fault("3s", ROLL)
        .assert_ends(100, &["drains/web"]);
    let lab = open_web("drain 3000", "drains = true\nstop_grace = '500ms'", 5_000);
    lab.run_fault("3s", ROLL)
        .assert_ends(100, &["drains/web", "within its `stop_grace`"]);
}

#[test]
fn nothing_is_dropped_by_a_drain_or_a_kill_or_if_the_client_has_left() {
    let kill = "kind = 'stop', signal = 'KILL', at = '1s', for = '100ms'";
    for (server, keys, patience, fault) in [
        ("drain 2000", "", 5_000, ROLL),
        ("drop 2000", "stop_signal = 'quit'", 5_000, ROLL),
        ("drop 2000", "", 5_000, kill),
        ("drop 2000", "", 500, STOP),
    ] {
        let called = open_web(server, &format!("drains = true\n{keys}"), patience).run_fault("3s", fault);
        called.assert_ends(0, &["PASS"]);
        assert!(!called.words().contains("dropped"), "{server} {keys} {fault}");
    }
}

#[test]
fn a_sweep_warns_if_no_stop_has_put_drains_to_the_test() {
    let lab = Lab::new(&format!(
        "[[process]]\nname = 'idle'\nready = ''\ndrains = true\ncommand = 'sleep 999'\n{TEST}"
    ));
    lab.squall("sweep deploys --seeds 1..2")
        .assert_ends(98, &["idle never obeyed its stop signal with a request"]);
}

/// It saves for 12 s after `SIGQUIT`. As process 1 it ignores `SIGTERM`.
const SAVER: &str = "#!/bin/sh\ntrap 'sleep 12; echo has saved; exit' QUIT\necho $1 is up; : >/up\nsleep 999 & wait\n";

#[test]
fn the_stop_signal_comes_from_the_image_or_the_file_and_the_grace_period_decides() {
    let lab = Lab::new("");
    let root = Root::new(&lab);
    root.write("/bin/saver", SAVER);
    root.save(&lab, "image", &json!({ "StopSignal": "SIGQUIT" }));
    for (keys, signal, has_saved) in [
        ("stop_grace = '13s'", "QUIT", true),
        ("", "QUIT", false),
        ("stop_grace = '13s'\nstop_signal = 'SIGRTMIN+3'", "RTMIN+3", false),
    ] {
        lab.describe(&format!(
            "[[process]]\nname = 'db'\nimage = 'image'\ncommand = 'saver'\nready = 'is up'\n{keys}\n{TEST}"
        ));
        let called = lab.run_fault("20s", STOP);
        called.assert_ends(0, &[&format!("sig{} 1", signal.to_lowercase())]);
        assert_eq!(
            called.words().contains("did not end after its stop signal"),
            !has_saved,
            "{keys}"
        );
        assert_eq!(lab.list_lines("has saved").len(), usize::from(has_saved), "{keys}");
        lab.call("explain t.jsonl --lines 100")
            .assert_ends(0, &[&format!("db gets SIG{signal}")]);
    }
}

#[test]
fn a_long_grace_period_holds_beyond_the_end_of_the_faults() {
    let command = "sh -c \"trap \\\"sleep 80; echo has saved; exit\\\" TERM; sleep 999 & wait\"";
    let lab = Lab::new(&format!(
        "[[process]]\nname = 'db'\nready = ''\nstop_grace = '90s'\ncommand = '{command}'\n{TEST}"
    ));
    lab.run_fault("2s", STOP).assert_ends(0, &["PASS"]);
    assert_eq!(lab.list_lines("has saved"), ["has saved"]);
}

#[test]
fn a_health_check_runs_in_the_container_and_an_upgrade_brings_its_own() {
    let lab = Lab::new(&format!(
        "[[process]]\nname = 'db'\nimage = 'one'\nenv.SECRET = 'x'\nupgrade = {{ image = 'two' }}\n\
         [[process]]\nname = 'app'\nafter = ['db']\nready = ''\ncommand = 'sh -c \"echo app is up; sleep 999\"'\n{TEST}"
    ));
    let root = Root::new(&lab);
    root.write(
        "/bin/db",
        "#!/bin/sh\ntrap exit TERM\nsleep 6; echo $1 is up; : >/up\nsleep 999 & wait\n",
    );
    for name in ["one", "two"] {
        let check = format!("[ -e /up ] && [ $SECRET = x ] && [ $$ != 1 ] && echo check of {name} is up");
        let changes = json!({ "Entrypoint": ["db"], "Cmd": [name], "Healthcheck": { "Test": ["CMD-SHELL", check] } });
        root.save(&lab, name, &changes);
    }
    lab.run_fault("10s", "kind = 'upgrade', target = 'db', at = '1s', for = '100ms'")
        .assert_ends(0, &["PASS"]);
    let expected = ["one", "check of one", "app", "two", "check of two", "check of two"];
    assert_eq!(lab.list_lines(" is up"), expected.map(|it| format!("{it} is up")));
}

#[test]
fn a_health_check_must_pass_in_the_boot_and_again_after_the_faults() {
    let process = "[[process]]\nname = 'db'\nready = ''\ncommand = 'sh -c \"sleep 1; : >/sick; sleep 999\"'\n";
    let check = |test: &str| format!("{process}health = 'sh -c \"{test} || ! echo no answer\"'\n");
    let lab = Lab::new(&format!("time.settle = '5s'\n{}", check("false")));
    let said = [
        "system.toml:8:",
        "its health check did not pass",
        "code 1: no answer",
        "health = \"\"",
    ];
    lab.run_calm().assert_ends(3, &said);

    lab.describe(&format!("time.settle = '5s'\n{}", check("[ ! -e /sick ]")));
    lab.run_calm().assert_ends(
        102,
        &["health/db", "the health check of db on n0 has exited with code 1"],
    );
    lab.describe(&check("true"));
    lab.run_calm().assert_ends(0, &["PASS"]);
}

#[test]
#[ignore = "needs /usr/bin/python3"]
fn python_may_end_with_a_keyboard_interrupt_if_sigint_is_its_stop_signal() {
    let lab = Lab::new(&format!(
        "[[process]]\nname = 'app'\nready = ''\nstop_signal = 'INT'\n\
         command = '/usr/bin/python3 -S -c \"import time; time.sleep(999)\"'\n{TEST}"
    ));
    lab.run_fault("2s", STOP).assert_ends(0, &["sigint 1"]);
    assert!(!lab.list_lines("KeyboardInterrupt").is_empty());
}
