//! Commands in lock-step, as scripts for `sh`.

use crate::lab::{Lab, Ran, exit};

const COMMAND: &str = "--program 'sh node.sh' --workload echo";

/// A correct node for `echo`. It calls `hook` in each step. With `--unconfined`, it adds a line to `starts` when it
/// starts.
const NODE: &str = r#"
{ echo started >>starts; } 2>/dev/null
field() { value=${line#*\"$1\":}; value=${value%%[,\}]*}; }
send() { printf '{"src":"n0","dest":%s,"body":{%s}}\n' "$1" "$2"; }
wake_at=null
while read -r line; do
    field type; type=${value#\"}; type=${type%\"}
    hook
    case $type in init | echo)
        field src; client=$value; field msg_id; body="\"type\":\"${type}_ok\",\"in_reply_to\":$value"
        if [ "$type" = echo ]; then field echo; body="$body,\"echo\":$value"; fi
        send "$client" "$body"
    esac
    send '"squall"' "\"type\":\"done\",\"wake_at\":$wake_at"
done
"#;

/// Returns a lab whose `node.sh` has these branches of a `case` on the type of each message.
pub(crate) fn write_node(branches: &str) -> Lab {
    let lab = Lab::new();
    lab.write(
        "node.sh",
        format!("hook() {{ case $type in {branches} ;; esac; }}{NODE}"),
    );
    lab
}

fn run_node(branches: &str, options: &str) -> Ran {
    write_node(branches).run_program(&format!("{COMMAND} {options}"))
}

#[test]
fn children_are_reused_between_runs() {
    let lab = write_node("boot) echo booted >>boots");
    let options = "--seeds 0..5 --set cluster.nodes=3 --verify-determinism off --out out --unconfined";
    lab.squall(&format!("sweep short.toml {COMMAND} {options}")).exits(0);
    assert_eq!(lab.read("starts").lines().count(), 3);
    assert!(lab.read("boots").lines().count() >= 5 * 3);
}

#[test]
fn a_child_is_woken_at_its_deadline() {
    let lab = write_node(
        "boot) field now; start=$value; wake_at=$((start + 123456789)) ;;
         wake) field now; echo $((value - start)) >&2; wake_at=null",
    );
    lab.run_program(COMMAND).passes();
    assert_eq!(lab.read_log(), ["123456789"]);
    assert_eq!(lab.read_logged_events()[0].1["t"], 123_456_789);
}

#[test]
fn a_deadline_may_have_a_fraction() {
    let lab = write_node("boot) field now; wake_at=$((value + 1000)).5 ;; wake) echo woken >&2; wake_at=null");
    lab.run_program(COMMAND).passes();
    assert_eq!(lab.read_logged_events()[0].1["t"], 1_001);
}

#[test]
fn each_node_gets_its_own_seed_and_the_same_in_each_run() {
    let lab = write_node("boot) field seed; echo $value >&2");
    let [first, again] = [(); 2].map(|()| {
        lab.run_program(&format!("{COMMAND} --set cluster.nodes=2")).passes();
        lab.read_log()
    });
    assert_eq!(first, again);
    assert_ne!(first[0], first[1]);
}

#[test]
fn a_child_that_exits_fails_the_run_with_its_last_words() {
    let ran = run_node("echo) echo giving up >&2; exit 9", "");
    ran.fails(exit::PANIC, "program/exit")
        .says("n0 exited with code 9")
        .says("giving up");
}

#[test]
fn a_child_that_hangs_fails_the_run() {
    run_node("echo) sleep 60", "--stuck-after 1s")
        .fails(exit::LIVENESS, "program/endless")
        .says("`done`");
}

#[test]
fn a_child_that_hangs_and_keeps_logging_fails_the_run() {
    let ran = run_node("echo) while sleep 0.05; do echo waiting >&2; done", "--stuck-after 1s");
    ran.fails(exit::LIVENESS, "program/endless").says("waiting");
}

#[test]
fn a_child_that_floods_fails_the_run() {
    run_node("echo) exec cat /dev/zero", "").fails(exit::SAFETY, "line-protocol/flood");
}

#[test]
fn a_deadline_that_is_no_number_is_not_taken_for_a_hang() {
    run_node(r#"echo) wake_at='"soon"'"#, "")
        .exits(exit::SAFETY)
        .says("wake_at");
}

#[test]
fn a_child_that_is_not_deterministic_is_caught_by_the_second_run() {
    // The count outlives a boot, which the protocol forbids.
    let lab = write_node(r#"init) count=$((count + 1)); send '"n0"' "\"count\":$count""#);
    let ran = lab.squall(&format!(
        "sweep short.toml {COMMAND} --seeds 0..2 --verify-determinism all --out out"
    ));
    ran.exits(exit::NOT_DETERMINISTIC).says("+1 --verify-determinism all");
    assert!(!lab.path("out/failures/non-determinism--digest/explained.txt").exists());
}

#[test]
fn a_command_that_does_not_know_the_protocol_is_refused() {
    let ran = run_node("boot) echo what is boot >&2; exit 1", "");
    ran.exits(exit::BAD_FILE)
        .says("lock-step")
        .says("what is boot")
        .says("The node is confined")
        .says("GOOS=wasip1");
    let missing = Lab::new().run_program("--program ./missing --workload echo");
    missing.exits(exit::BAD_FILE).says("cannot be started");
}

#[test]
fn a_file_that_names_a_command_does_not_run_it_without_the_option() {
    let lab = write_node("echo) exit 9");
    lab.squall(&format!(
        "sweep short.toml {COMMAND} --seeds 0..1 --shrink off --out out"
    ))
    .exits(exit::PANIC);
    lab.run_program(&format!("{COMMAND} --capsule bug.capsule.json"))
        .exits(exit::PANIC);
    let named = r#"name = "program", program = "sh node.sh", workload = "echo""#;
    lab.write(
        "named.toml",
        lab.read("short.toml").replace(r#"name = "program""#, named),
    );
    lab.write("starts", "");
    for command in [
        "replay bug.capsule.json",
        "replay trace.jsonl",
        "explain bug.capsule.json",
        "view bug.capsule.json",
        "shrink bug.capsule.json",
        "corpus add bug.capsule.json",
        "sweep --resume out",
        "run named.toml",
    ] {
        lab.squall(&format!("{command} --unconfined"))
            .exits(exit::BAD_FILE)
            .says("add --program 'sh node.sh'");
        assert_eq!(lab.read("starts"), "", "{command}");
    }
    lab.squall("replay bug.capsule.json --program 'sh node.sh'")
        .exits(0)
        .says("REPRODUCED");
}

#[test]
fn the_hash_of_a_command_covers_its_script() {
    let lab = write_node("echo) exit 9");
    lab.run_program(&format!("{COMMAND} --capsule bug.capsule.json"))
        .exits(exit::PANIC);
    lab.write("node.sh", lab.read("node.sh") + "# changed\n");
    let ran = lab.squall("replay bug.capsule.json --program 'sh node.sh'");
    ran.exits(0).says("is not the program that this was recorded with");
}

#[test]
fn a_command_that_ignores_boot_is_refused_long_before_it_counts_as_stuck() {
    let ran = Lab::new().run_program("--program cat --workload echo --stuck-after 1h");
    ran.exits(exit::BAD_FILE)
        .says("did not answer with `done`")
        .says("--native");
}

#[test]
fn a_child_that_starts_slowly_is_not_taken_for_one_that_ignores_boot() {
    run_node("boot) [ -n \"$slept\" ] || sleep 3; slept=yes", "").passes();
}

#[test]
fn rules_about_elections_do_not_apply_to_a_program() {
    for options in [
        "--set network.latency=200ms",
        "--set disk.sync=1s --set time.settle=5s --set recovery.elect=1",
        "--set cluster.heartbeat=1s",
    ] {
        run_node("none) ", options).passes();
    }
}

#[test]
fn a_node_that_stalls_behind_slow_links_still_misses_its_deadline() {
    let options = "--set network.latency=200ms --set cluster.nodes=2 --set time.max_time=10m";
    run_node("echo) type=ignored", options).exits(exit::LIVENESS);
}

#[test]
fn a_deadline_in_a_file_is_firm_unless_the_file_says_otherwise() {
    let lab = write_node("echo) type=ignored");
    let measure_end = || {
        let ran = lab.run_program(COMMAND);
        ran.exits(exit::LIVENESS).json()["end_ns"].as_u64().unwrap() / 1_000_000_000
    };
    assert!(measure_end() > 60);
    lab.write(
        "short.toml",
        lab.read("short.toml").replace("recovery = { firm = [] }", ""),
    );
    assert!(measure_end() <= 30);
}
